//! An adapter learns about the booking of a call.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use entity::tables::reservation::Details;
use jobs::booking::adapter::{Adapter, AppliedChange, Fault, Lookup, WriteReply};
use jobs::booking::shown::Shown;
use jobs::booking::{Booking, Context, Created, NewBooking, Standing};
use jobs::operator::Operator;

use super::world::{BOTH, JOB, World, is_completed, start_worker};

fn found() -> Lookup {
    Lookup::Found(Booking { booking_id: "BK-2".into(), shown: Shown::default() })
}

/// Records the context of each call.
#[derive(Debug, Default)]
struct ContextRecorder(Mutex<Vec<String>>);

impl ContextRecorder {
    fn note(&self, call: &str, context: &Context<'_>) {
        let quantity = |details: Option<&Details>| details.map(|details| details.quantity);
        self.0.lock().unwrap().push(format!(
            "{call} {:?} {:?} {:?}",
            context.booking_id,
            quantity(context.details),
            quantity(context.changed_to)
        ));
    }
}

#[async_trait]
impl Adapter for ContextRecorder {
    async fn create(&self, _: &NewBooking<'_>, _: &Context<'_>) -> WriteReply<Created> {
        panic!("the lookup found the booking")
    }

    async fn change(&self, context: &Context<'_>, _: &str, _: &Details) -> WriteReply {
        self.note("change", context);
        WriteReply::Done { status: 200, result: AppliedChange::default() }
    }

    async fn cancel(&self, context: &Context<'_>, _: &str) -> WriteReply {
        self.note("cancel", context);
        WriteReply::Done { status: 200, result: AppliedChange::default() }
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        self.note("look up", context);
        found()
    }

    async fn standing(&self, _: &Context<'_>) -> Result<Standing, Fault> {
        panic!("an unexpected refresh")
    }
}

/// The release job settles a creation, a change and a cancellation, so no claim has read the
/// reservation. During the change, an operator looks the booking up.
#[tokio::test]
async fn an_adapter_learns_what_was_booked_and_its_id() {
    let adapter = Arc::new(ContextRecorder::default());
    let world = World::new().await;
    let settler = world.settler_for(Arc::clone(&adapter) as _, BOTH, |_| {});
    let settle = async |leased, status| {
        assert!(is_completed(&start_worker(settler.clone(), leased, JOB).await.unwrap(), status))
    };
    let creation = world.claim_and_take_over(0).await;
    let id = creation.record.reservation_id.clone();
    settle(creation, 201).await;

    let change = world.claim_change(&world.reservation(&id).await.unwrap(), 7).await;
    assert_eq!(Operator::of(&settler).look_up(&id).await.unwrap(), found());
    settle(change, 200).await;

    settle(world.claim_cancellation(&world.reservation(&id).await.unwrap()).await, 204).await;
    let expected = [
        "look up None Some(1) None",
        r#"look up Some("BK-2") Some(1) Some(7)"#,
        r#"change Some("BK-2") Some(1) Some(7)"#,
        r#"cancel Some("BK-2") Some(7) None"#,
    ];
    assert_eq!(*adapter.0.lock().unwrap(), expected);
}
