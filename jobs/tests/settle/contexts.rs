//! An adapter learns about the booking of a call, and one of 0.3.0 works without that.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use entity::reservation::Details;
use jobs::booking::shown::Shown;
use jobs::booking::{
    Booking, BookingSystem, Context, Created, LeaseLasts, LookupResult, NewBooking, SendResult,
};
use jobs::operator::Operator;

use super::world::{BOTH, JOB, World, is_completed, start_worker};

const DONE: SendResult = SendResult::Done { status: 200, result: () };

/// Has only the methods that 0.3.0 asked for. It records each call.
#[derive(Debug, Default)]
struct MinimalAdapter(Mutex<Vec<String>>);

impl MinimalAdapter {
    fn note(&self, call: String) {
        self.0.lock().unwrap().push(call);
    }
}

fn found() -> LookupResult {
    LookupResult::Found(Booking { booking_id: "BK-2".into(), shown: Shown::default() })
}

#[async_trait]
impl BookingSystem for MinimalAdapter {
    async fn create(&self, _: &NewBooking<'_>) -> SendResult<Created> {
        panic!("the lookup found the booking")
    }

    async fn change(
        &self,
        reference: &str,
        _: &str,
        details: &Details,
        lease_lasts: LeaseLasts<'_>,
    ) -> SendResult {
        self.note(format!("change {reference} to {}, lease: {}", details.quantity, lease_lasts()));
        DONE
    }

    async fn cancel(&self, reference: &str, _: &str) -> SendResult {
        self.note(format!("cancel {reference}"));
        DONE
    }

    async fn look_up(&self, reference: &str) -> LookupResult {
        self.note(format!("look up {reference}"));
        found()
    }
}

/// Records the context of each call.
#[derive(Debug, Default)]
struct ContextRecorder(MinimalAdapter);

impl ContextRecorder {
    fn note(&self, call: &str, context: &Context<'_>) {
        let quantity = |details: Option<&Details>| details.map(|details| details.quantity);
        self.0.note(format!(
            "{call} {:?} {:?} {:?}",
            context.booking_id,
            quantity(context.details),
            quantity(context.changed_to)
        ));
    }
}

#[async_trait]
impl BookingSystem for ContextRecorder {
    async fn create(&self, new: &NewBooking<'_>) -> SendResult<Created> {
        self.0.create(new).await
    }

    async fn change(&self, _: &str, _: &str, _: &Details, _: LeaseLasts<'_>) -> SendResult {
        panic!("a change without its context")
    }

    async fn cancel(&self, _: &str, _: &str) -> SendResult {
        panic!("a cancellation without its context")
    }

    async fn look_up(&self, _: &str) -> LookupResult {
        panic!("a lookup without its context")
    }

    async fn look_up_with(&self, context: &Context<'_>) -> LookupResult {
        self.note("look up", context);
        found()
    }

    async fn change_with(&self, context: &Context<'_>, _: &str, _: &Details) -> SendResult {
        self.note("change", context);
        DONE
    }

    async fn cancel_with(&self, context: &Context<'_>, _: &str) -> SendResult {
        self.note("cancel", context);
        DONE
    }
}

/// The release job settles a creation, a change and a cancellation, so no claim has read the
/// reservation. During the change, an operator looks the booking up. Returns the reservation's id.
async fn settle_all(adapter: Arc<dyn BookingSystem>) -> String {
    let world = World::new().await;
    let settler = world.settler_for(Arc::clone(&adapter), BOTH, |_| {});
    let settle = async |leased, status| {
        assert!(is_completed(&start_worker(settler.clone(), leased, JOB).await.unwrap(), status))
    };
    let creation = world.claim_and_take_over(0).await;
    let id = creation.record.reservation_id.clone();
    settle(creation, 201).await;

    let change = world.claim_change(&world.reservation(&id).await.unwrap(), 7).await;
    let limited =
        settler.limiter().before(adapter, jobs::gate::Priority::Settling, Duration::from_secs(60));
    let operator = Operator {
        keys: world.keys.clone(),
        booking: Some(limited),
        settings: settler.settings().clone(),
    };
    assert_eq!(operator.look_up(&id).await.unwrap(), found());
    settle(change, 200).await;

    settle(world.claim_cancellation(&world.reservation(&id).await.unwrap()).await, 204).await;
    id
}

#[tokio::test]
async fn an_adapter_learns_what_was_booked_and_its_id() {
    let adapter = Arc::new(ContextRecorder::default());
    settle_all(Arc::clone(&adapter) as _).await;
    let expected = [
        "look up None Some(1) None",
        r#"look up Some("BK-2") Some(1) Some(7)"#,
        r#"change Some("BK-2") Some(1) Some(7)"#,
        r#"cancel Some("BK-2") Some(7) None"#,
    ];
    assert_eq!(*adapter.0.0.lock().unwrap(), expected);
}

#[tokio::test]
async fn an_adapter_of_0_3_0_gets_the_same_calls_as_before() {
    let adapter = Arc::new(MinimalAdapter::default());
    let id = settle_all(Arc::clone(&adapter) as _).await;
    let expected = [
        format!("look up {id}"),
        format!("look up {id}"),
        format!("change {id} to 7, lease: true"),
        format!("cancel {id}"),
    ];
    assert_eq!(*adapter.0.lock().unwrap(), expected);
    assert_eq!(adapter.form_of(&id), id);
}
