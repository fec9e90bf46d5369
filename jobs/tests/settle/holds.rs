//! A booking system that first makes a hold and then waits for a confirmation. It gives the results
//! that a test has written down.

use std::assert_matches;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use entity::key::State;
use entity::lifecycle::{Caller, LeasedKey};
use entity::tables::booking_reference;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::Details;
use jobs::booking::adapter::{
    Adapter, AdapterProperties, AppliedChange, Fault, Lookup, WriteReply,
};
use jobs::booking::shown::Shown;
use jobs::booking::{Booking, Context, Created, NewBooking, Reason, Refusal, Standing};
use jobs::engine::settle::policy::Trigger;
use jobs::engine::settle::{Outcome, Settler};
use jobs::operator::adoption::{Adopter, Adoption, Source};
use jobs::operator::{Finding, Operator, OperatorError};
use jobs::process::boot_clock::skip_for_test;
use jobs::scheduled::release_stale_leases::{QueueMemory, ReleaseStaleLeases};
use sea_orm::ConnectionTrait as _;
use tokio_util::sync::CancellationToken;

use super::replies::status_fault;
use super::world::{BOTH, JOB, SETTLES_AFTER_MS, World, ends_in, is_completed, start_worker};

/// The next call and its result.
#[derive(Debug)]
enum ScriptedCall {
    Create(WriteReply<Created>),
    /// Under a reference that an earlier attempt may have used.
    CreateAgain(WriteReply<Created>),
    /// Like the other late writes, it runs [`outlast_the_lease`].
    CreateLate,
    Confirm(WriteReply<Booking>),
    ConfirmLate,
    Change(WriteReply),
    ChangeLate,
    Cancel(WriteReply),
    CancelLate,
    LookUp(Lookup),
    /// Takes [`LATE`].
    LookUpLate(Lookup),
}

const LATE: Duration = Duration::from_millis(19_500);

/// Asks something before a write, which takes [`LATE`]. Then the worker may no longer send.
async fn outlast_the_lease<T>(context: &Context<'_>) -> WriteReply<T> {
    skip_for_test(LATE);
    assert_eq!(context.before_write.check().await, Err(Fault::LeaseTooShort));
    WriteReply::NoEffect(Fault::NoConnection(None))
}

#[derive(Debug, Default)]
struct Supplier {
    script: Mutex<VecDeque<ScriptedCall>>,
    /// The reference of each call.
    references: Mutex<Vec<String>>,
}

impl Supplier {
    fn new(script: impl IntoIterator<Item = ScriptedCall>) -> Arc<Self> {
        Arc::new(Self {
            script: Mutex::new(script.into_iter().collect()),
            references: Mutex::default(),
        })
    }

    fn next(&self, reference: &str) -> ScriptedCall {
        self.references.lock().unwrap().push(reference.to_owned());
        self.script.lock().unwrap().pop_front().expect("a call that the test does not expect")
    }

    /// All calls were made. Returns their references.
    fn references(&self) -> Vec<String> {
        assert!(self.script.lock().unwrap().is_empty(), "never called: {:?}", self.script);
        self.references.lock().unwrap().clone()
    }
}

#[async_trait]
impl Adapter for Supplier {
    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        match (self.next(new.reference), new.used_before) {
            (ScriptedCall::Create(result), false) | (ScriptedCall::CreateAgain(result), true) => {
                result
            }
            (ScriptedCall::CreateLate, false) => outlast_the_lease(context).await,
            (scripted, used_before) => {
                panic!("an unexpected hold: {scripted:?}, used before: {used_before}")
            }
        }
    }

    async fn confirm(&self, held: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Booking> {
        match self.next(held.reference) {
            ScriptedCall::Confirm(result) => result,
            ScriptedCall::ConfirmLate => outlast_the_lease(context).await,
            scripted => panic!("an unexpected confirmation: {scripted:?}"),
        }
    }

    async fn change(&self, context: &Context<'_>, _: &str, _: &Details) -> WriteReply {
        match self.next(context.reference) {
            ScriptedCall::Change(result) => result,
            ScriptedCall::ChangeLate => outlast_the_lease(context).await,
            scripted => panic!("an unexpected change: {scripted:?}"),
        }
    }

    async fn cancel(&self, context: &Context<'_>, _: &str) -> WriteReply {
        match self.next(context.reference) {
            ScriptedCall::Cancel(result) => result,
            ScriptedCall::CancelLate => outlast_the_lease(context).await,
            scripted => panic!("an unexpected cancellation: {scripted:?}"),
        }
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        match self.next(context.reference) {
            ScriptedCall::LookUp(result) => result,
            ScriptedCall::LookUpLate(result) => {
                skip_for_test(LATE);
                result
            }
            scripted => panic!("an unexpected lookup: {scripted:?}"),
        }
    }

    async fn standing(&self, _: &Context<'_>) -> Result<Standing, Fault> {
        panic!("an unexpected refresh")
    }

    fn properties(&self) -> AdapterProperties {
        let mut properties = AdapterProperties::default();
        (properties.holds, properties.asks_first, properties.repeats_changes) = (true, true, true);
        properties
    }
}

const HELD: WriteReply<Created> = WriteReply::Done { status: 200, result: Created::Held };

fn booking() -> Booking {
    Booking { booking_id: "BK-1".into(), shown: Shown::default() }
}

fn held() -> ScriptedCall {
    ScriptedCall::Create(HELD)
}

fn confirmed() -> ScriptedCall {
    ScriptedCall::Confirm(WriteReply::Done { status: 200, result: booking() })
}

fn refused<T>() -> WriteReply<T> {
    WriteReply::Refused(Refusal::with_status(400))
}

fn settler(world: &World, supplier: &Arc<Supplier>) -> Settler {
    world.settler_for(Arc::clone(supplier) as _, BOTH, |_| {})
}

/// Runs one worker. Returns its outcome and the reference of each call.
async fn run(
    world: &World,
    leased: LeasedKey,
    trigger: Trigger,
    script: impl IntoIterator<Item = ScriptedCall>,
) -> (Outcome, Vec<String>) {
    let supplier = Supplier::new(script);
    let outcome = start_worker(settler(world, &supplier), leased, trigger).await.unwrap();
    (outcome, supplier.references())
}

#[tokio::test]
async fn a_hold_is_confirmed_by_its_worker_or_by_the_next_one() {
    let world = World::new().await;
    let leased = world.claim().await;
    let id = leased.record.reservation_id.clone();
    let (outcome, references) = run(&world, leased, Trigger::Request, [held(), confirmed()]).await;
    assert!(is_completed(&outcome, 201));
    assert_eq!(references, [id.clone(), id]);
    for trigger in [Trigger::Request, JOB] {
        let world = World::new().await;
        let leased = world.claim_and_take_over(0).await;
        let (outcome, _) =
            run(&world, leased, trigger, [ScriptedCall::LookUp(Lookup::Held), confirmed()]).await;
        assert!(is_completed(&outcome, 201), "{outcome:?}");
    }
}

#[tokio::test]
async fn a_key_with_a_hold_is_never_unclaimed() {
    let world = World::new().await;
    let leased = world.claim().await;
    let busy = ScriptedCall::Confirm(WriteReply::NoEffect(Fault::Busy { retry_after_s: 1 }));
    let (outcome, _) = run(
        &world,
        leased,
        Trigger::Request,
        [held(), busy, ScriptedCall::LookUp(Lookup::Held), confirmed()],
    )
    .await;
    assert!(is_completed(&outcome, 201), "{outcome:?}");
}

#[tokio::test]
async fn a_spent_reference_is_replaced_once_no_confirmation_can_revive_its_hold() {
    let world = World::new().await;
    let leased = world.claim_and_take_over(SETTLES_AFTER_MS - 5000).await;
    let (outcome, _) =
        run(&world, leased, Trigger::Request, [ScriptedCall::LookUp(Lookup::Spent)]).await;
    assert_eq!(outcome, Outcome::Pending);

    let world = World::new().await;
    let leased = world.claim_and_take_over(SETTLES_AFTER_MS + 1000).await;
    let id = leased.record.reservation_id.clone();
    let (outcome, references) = run(
        &world,
        leased,
        Trigger::Request,
        [ScriptedCall::LookUp(Lookup::Spent), held(), confirmed()],
    )
    .await;
    assert!(is_completed(&outcome, 201), "{outcome:?}");
    let noted = booking_reference::latest(world.keys.db(), &id).await.unwrap().unwrap();
    assert_eq!(references, [id, noted.clone(), noted]);
}

/// Some suppliers show an expired hold as if there was none, and refuse its reference permanently.
/// Repeating it proves nothing new, so a caller who retries must not postpone the replacement.
#[tokio::test]
async fn repeating_a_spent_reference_does_not_postpone_its_replacement() {
    let world = World::new().await;
    let leased = world.claim_and_take_over(5000).await;
    let sent_until = leased.record.maybe_sent_until_ms;
    let script =
        [ScriptedCall::LookUp(Lookup::NotFound), ScriptedCall::CreateAgain(WriteReply::Spent)];
    assert_eq!(run(&world, leased.clone(), Trigger::Request, script).await.0, Outcome::Pending);
    assert_eq!(world.record(&leased).await.unwrap().maybe_sent_until_ms, sent_until);

    let world = World::new().await;
    let leased = world.claim_and_take_over(SETTLES_AFTER_MS + 1000).await;
    let script = [
        ScriptedCall::LookUp(Lookup::NotFound),
        ScriptedCall::CreateAgain(WriteReply::Spent),
        held(),
        confirmed(),
    ];
    assert!(is_completed(&run(&world, leased, Trigger::Request, script).await.0, 201));
}

/// Only our own protocol has reports. Here, one would overwrite the mark of a doubted reference.
#[tokio::test]
async fn an_unreadable_response_of_another_protocol_is_no_report() {
    let world = World::new().await;
    let leased = world.claim().await;
    let script = [
        ScriptedCall::Create(WriteReply::Unknown(Fault::Unreadable(None))),
        ScriptedCall::LookUp(Lookup::NotFound),
        held(),
        confirmed(),
    ];
    assert!(is_completed(&run(&world, leased, Trigger::Request, script).await.0, 201));
}

/// The request may still take effect, or the supplier answers every used reference that way.
#[tokio::test]
async fn a_repeated_reference_that_gets_5xx_is_replaced_only_once_that_request_cannot_arrive() {
    let absent = || ScriptedCall::LookUp(Lookup::NotFound);
    let rebook = Trigger::Recovery { rebook: true };
    let world = World::new().await;
    let first = world.claim_and_take_over(SETTLES_AFTER_MS + 1000).await;
    let id = first.record.reservation_id.clone();
    let script =
        [absent(), ScriptedCall::CreateAgain(WriteReply::Unknown(status_fault(504))), absent()];
    assert_eq!(run(&world, first.clone(), Trigger::Request, script).await.0, Outcome::Pending);

    let early = world.take_over(&first, None).await;
    assert_eq!(run(&world, early.clone(), Trigger::Request, [absent()]).await.0, Outcome::Pending);
    assert_eq!(booking_reference::latest(world.keys.db(), &id).await.unwrap(), None);

    let age = format!("maybe_sent_until_ms = maybe_sent_until_ms - {SETTLES_AFTER_MS}");
    world.execute(&format!("UPDATE idempotency_key SET {age}")).await;
    let late = world.take_over(&early, None).await;
    let (outcome, references) = run(&world, late, rebook, [absent(), held(), confirmed()]).await;
    assert!(is_completed(&outcome, 201), "{outcome:?}");
    assert!(references[0] == id && references[1] != id, "{references:?}");
}

/// A request under the spent reference may still be in flight, so "not found" proves nothing soon
/// after the replacement.
#[tokio::test]
async fn under_a_replaced_reference_nothing_is_sent_twice() {
    let world = World::new().await;
    let leased = world.claim().await;
    let lost = ScriptedCall::Create(WriteReply::Unknown(Fault::TimedOut));
    let script =
        [ScriptedCall::Create(WriteReply::Spent), lost, ScriptedCall::LookUp(Lookup::NotFound)];
    assert_eq!(run(&world, leased, Trigger::Request, script).await.0, Outcome::Pending);
}

#[tokio::test]
async fn only_the_owner_of_the_lease_replaces_a_reference() {
    let world = World::new().await;
    let leased = world.claim().await;
    let id = leased.record.reservation_id.clone();
    let note = async |reference: &str| {
        booking_reference::note(world.keys.db(), &leased.lease, &id, reference).await.unwrap()
    };
    assert!(note("first").await);
    let other = world.take_over(&leased, Some(0)).await;
    assert!(!note("second").await);
    assert_eq!(
        booking_reference::latest(world.keys.db(), &id).await.unwrap().as_deref(),
        Some("first")
    );
    let (_, references) =
        run(&world, other, JOB, [ScriptedCall::LookUp(Lookup::Unknown(Fault::Undecided))]).await;
    assert_eq!(references, ["first"]);
}

/// Others count refusals by their reason.
#[tokio::test]
async fn the_outcome_of_a_refusal_says_why() {
    let sold_out = || Refusal::said(409, Some("sold_out"), Some("Sorry"));
    let world = World::new().await;
    let leased = world.claim().await;
    let script = [
        ScriptedCall::Create(WriteReply::Refused(sold_out())),
        ScriptedCall::LookUp(Lookup::NotFound),
    ];
    assert_eq!(
        run(&world, leased, Trigger::Request, script).await.0.reason(),
        Some(Reason::SoldOut)
    );

    let before = world.confirmed_reservation().await;
    let leased = world.claim_cancellation(&before).await;
    let script = [
        ScriptedCall::Cancel(WriteReply::Refused(sold_out())),
        ScriptedCall::LookUp(Lookup::Found(booking())),
    ];
    assert_eq!(
        run(&world, leased, Trigger::Request, script).await.0.reason(),
        Some(Reason::SoldOut)
    );
}

#[tokio::test]
async fn a_hold_whose_confirmation_is_refused_is_cancelled() {
    let world = World::new().await;
    let leased = world.claim().await;
    let cancelled =
        ScriptedCall::Cancel(WriteReply::Done { status: 200, result: AppliedChange::default() });
    let script =
        [held(), ScriptedCall::Confirm(refused()), ScriptedCall::LookUp(Lookup::Held), cancelled];
    assert!(is_completed(&run(&world, leased, Trigger::Request, script).await.0, 422));

    // The refusal answered a copy of our request.
    let world = World::new().await;
    let leased = world.claim().await;
    let script =
        [held(), ScriptedCall::Confirm(refused()), ScriptedCall::LookUp(Lookup::Found(booking()))];
    assert!(is_completed(&run(&world, leased, Trigger::Request, script).await.0, 201));
}

/// Leaves a key whose confirmation was refused, and whose cancellation has an unknown outcome.
async fn lose_the_cancellation(world: &World) -> LeasedKey {
    let leased = world.claim().await;
    let script = [
        held(),
        ScriptedCall::Confirm(WriteReply::Refused(Refusal::said(409, Some("sold_out"), None))),
        ScriptedCall::LookUp(Lookup::Held),
        ScriptedCall::Cancel(WriteReply::Unknown(Fault::TimedOut)),
    ];
    assert_eq!(run(world, leased.clone(), Trigger::Request, script).await.0, Outcome::Pending);
    leased
}

#[tokio::test]
async fn no_call_goes_out_while_the_cancellation_of_a_hold_may_arrive() {
    let world = World::new().await;
    let mut leased = lose_the_cancellation(&world).await;
    for trigger in [Trigger::Request, JOB] {
        leased = world.take_over(&leased, None).await;
        assert_eq!(run(&world, leased.clone(), trigger, []).await.0, Outcome::Pending);
    }
}

#[tokio::test]
async fn a_lookup_tells_what_the_lost_cancellation_of_a_hold_has_done() {
    let found = || ScriptedCall::LookUp(Lookup::Found(booking()));
    let cancelled =
        ScriptedCall::Cancel(WriteReply::Done { status: 200, result: AppliedChange::default() });
    for (script, status) in [
        (vec![ScriptedCall::LookUp(Lookup::Held), cancelled], 422),
        (vec![ScriptedCall::LookUp(Lookup::HoldCancelled)], 422),
        (vec![ScriptedCall::LookUp(Lookup::NotFound)], 422),
        (vec![ScriptedCall::LookUp(Lookup::Spent)], 422),
        (vec![found(), found()], 201),
    ] {
        let world = World::new().await;
        let first = lose_the_cancellation(&world).await;
        let age = format!("maybe_sent_until_ms = maybe_sent_until_ms - 2 * {SETTLES_AFTER_MS}");
        world.execute(&format!("UPDATE idempotency_key SET {age}")).await;
        let (outcome, _) = run(&world, world.take_over(&first, None).await, JOB, script).await;
        assert!(is_completed(&outcome, status), "{outcome:?}");
        assert_eq!(outcome.reason(), (status == 422).then_some(Reason::SoldOut));
    }
}

#[tokio::test]
async fn an_operator_waits_for_the_cancellation_of_a_hold_and_a_released_key_books_again() {
    let world = World::new().await;
    let leased = world.take_over(&lose_the_cancellation(&world).await, None).await;
    run(&world, leased.clone(), JOB, []).await;
    let seen = world.record(&leased).await.unwrap();
    let operator = Operator::of(&settler(&world, &Supplier::new([])));
    let action = OperatorAction { said: "s".into(), reason: "r".into(), operator: "o".into() };
    let early = operator.settle(&seen, &Finding::Booked("BK-1".into()), Some(&action), false).await;
    assert_matches!(early, Err(OperatorError::MayStillArrive { .. }));
    world.execute("UPDATE idempotency_key SET parked_at_ms = 1").await;
    let source = Source::Operator { booking_id: "BK-1".into(), booked_as: None };
    let id = seen.reference.clone();
    let adoption = Adoption { id, order_number: None, values: None.into(), source };
    let adopter = Adopter::prepare(&operator, "local", &[&adoption]).await.unwrap();
    let early = adopter.adopt(&adoption, Some(&action)).await.err().unwrap();
    assert!(early.to_string().contains("our cancellation may still arrive"), "{early}");

    operator.settle(&seen, &Finding::NotBooked, Some(&action), true).await.unwrap();
    let script =
        [ScriptedCall::LookUp(Lookup::NotFound), ScriptedCall::CreateAgain(HELD), confirmed()];
    assert!(is_completed(&run(&world, world.claim().await, Trigger::Request, script).await.0, 201));
}

#[tokio::test]
async fn only_the_owner_of_the_lease_cancels_a_hold() {
    let world = World::new().await;
    let leased = world.claim().await;
    world.take_over(&leased, None).await;
    let script = [held(), ScriptedCall::Confirm(refused()), ScriptedCall::LookUp(Lookup::Held)];
    assert_eq!(run(&world, leased, Trigger::Request, script).await.0, Outcome::LeaseLost);
}

/// A worker in between may have sent the request again.
#[tokio::test]
async fn only_the_next_attempt_checks_the_refusal_that_a_worker_has_left() {
    for takeovers in [1, 2] {
        let world = World::new().await;
        let mut leased = world.claim().await;
        let refusal = r#"{"attempt":1,"ended_ms":0,"status":409}"#;
        world.keys.store_unchecked_refusal(&leased.lease, refusal).await.unwrap();
        for _ in 0..takeovers {
            leased = world.take_over(&leased, Some(0)).await;
        }
        let (outcome, _) = run(&world, leased, JOB, [ScriptedCall::LookUp(Lookup::NotFound)]).await;
        assert_eq!(is_completed(&outcome, 422), takeovers == 1, "{outcome:?}");
    }
}

/// Runs a script in which a question outlasts most of the lease, while the locked database prevents
/// its renewal. The next worker may soon write, so this one must stop.
async fn expect_stop_at_end_of_lease(
    world: &World,
    leased: LeasedKey,
    trigger: Trigger,
    script: Vec<ScriptedCall>,
) {
    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    let (outcome, _) = run(world, ends_in(leased, 20_000), trigger, script).await;
    assert_eq!(outcome, Outcome::Pending);
}

#[tokio::test]
async fn nothing_is_sent_after_a_question_that_outlasts_the_lease() {
    let late_lookup = ScriptedCall::LookUpLate(Lookup::Held);
    for script in [
        vec![ScriptedCall::CreateLate],
        vec![held(), ScriptedCall::Confirm(refused()), late_lookup],
    ] {
        let world = World::with_short_lock_timeout().await;
        expect_stop_at_end_of_lease(&world, world.claim().await, Trigger::Request, script).await;
    }
}

#[tokio::test]
async fn no_confirmation_is_sent_after_a_question_that_outlasts_the_lease() {
    let world = World::with_short_lock_timeout().await;
    let leased = world.claim().await;
    // The worker of a request might still make a lookup, depending on its backoff.
    let job = Trigger::Recovery { rebook: true };
    expect_stop_at_end_of_lease(&world, leased, job, vec![held(), ScriptedCall::ConfirmLate]).await;
}

#[tokio::test]
async fn no_change_is_sent_after_a_question_that_outlasts_the_lease() {
    let world = World::with_short_lock_timeout().await;
    let leased = world.claim_change(&world.confirmed_reservation().await, 7).await;
    expect_stop_at_end_of_lease(&world, leased, Trigger::Request, vec![ScriptedCall::ChangeLate])
        .await;
}

#[tokio::test]
async fn no_cancellation_is_sent_after_a_question_that_outlasts_the_lease() {
    let world = World::with_short_lock_timeout().await;
    let leased = world.claim_cancellation(&world.confirmed_reservation().await).await;
    expect_stop_at_end_of_lease(&world, leased, Trigger::Request, vec![ScriptedCall::CancelLate])
        .await;
}

#[tokio::test]
async fn a_refused_confirmation_proves_nothing_while_an_earlier_one_may_arrive() {
    let world = World::new().await;
    let leased = world.claim_and_take_over(0).await;
    let script = [ScriptedCall::LookUp(Lookup::Held), ScriptedCall::Confirm(refused())];
    assert_eq!(run(&world, leased, JOB, script).await.0, Outcome::Pending);
}

/// The next worker has to wait until it can take effect no more.
#[tokio::test]
async fn what_may_have_reached_the_supplier_is_remembered() {
    let unclear = || ScriptedCall::LookUp(Lookup::Unknown(Fault::Undecided));
    let lost = || ScriptedCall::Cancel(WriteReply::Unknown(Fault::TimedOut));
    for script in [
        vec![held(), ScriptedCall::Confirm(WriteReply::Unknown(Fault::TimedOut))],
        vec![held(), ScriptedCall::Confirm(refused()), unclear()],
        vec![held(), ScriptedCall::Confirm(refused()), ScriptedCall::LookUp(Lookup::Held), lost()],
        vec![
            held(),
            ScriptedCall::Confirm(refused()),
            ScriptedCall::LookUp(Lookup::Held),
            ScriptedCall::Cancel(refused()),
        ],
        vec![held(), ScriptedCall::Confirm(WriteReply::Spent), unclear()],
    ] {
        let world = World::new().await;
        let leased = world.claim().await;
        let calls = format!("{script:?}");
        let job = Trigger::Recovery { rebook: true };
        assert_eq!(run(&world, leased.clone(), job, script).await.0, Outcome::Pending, "{calls}");
        assert!(world.record(&leased).await.unwrap().maybe_sent_until_ms.is_some(), "{calls}");
    }
}

#[tokio::test]
async fn an_accepted_change_that_the_booking_does_not_show_is_remembered() {
    let world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    let (outcome, _) = run(
        &world,
        leased.clone(),
        JOB,
        [ScriptedCall::Change(WriteReply::Unknown(Fault::NotShown))],
    )
    .await;
    assert_eq!(outcome, Outcome::Pending);
    assert!(world.record(&leased).await.unwrap().maybe_sent_until_ms.is_some());
}

/// An earlier recheck would send the change again, and so postpone the moment from which a lookup
/// decides.
#[tokio::test]
async fn an_accepted_change_that_the_booking_does_not_show_is_rechecked_once_no_copy_can_arrive() {
    let world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    run(&world, leased.clone(), JOB, [ScriptedCall::Change(WriteReply::Unknown(Fault::NotShown))])
        .await;
    let record = world.record(&leased).await.unwrap();
    let State::OutcomeUnknown { next_check_at_ms: Some(next_check_at_ms) } = record.state else {
        panic!("{record:?}")
    };
    assert!(next_check_at_ms >= record.created_at_ms + SETTLES_AFTER_MS, "{record:?}");
}

/// No key waits forever for a value that will not come.
#[tokio::test]
async fn an_accepted_change_that_is_never_made_is_refused_once_no_copy_can_arrive() {
    let found = |quantity: i32| {
        let shown = Shown::read(format!(r#"{{"quantity":{quantity}}}"#).as_bytes());
        ScriptedCall::LookUp(Lookup::Found(Booking { shown, ..booking() }))
    };
    for (quantity, status) in [(1, 422), (7, 200)] {
        let world = World::new().await;
        let before = world.confirmed_reservation().await;
        let leased = world.claim_change(&before, 7).await;
        let leased = world.take_over(&leased, Some(SETTLES_AFTER_MS + 1000)).await;
        let script = [ScriptedCall::Change(WriteReply::Unknown(Fault::NotShown)), found(quantity)];
        let (outcome, _) = run(&world, leased, JOB, script).await;
        assert!(is_completed(&outcome, status), "{outcome:?}");
    }
}

#[tokio::test]
async fn a_change_names_the_latest_reference_of_its_booking() {
    let world = World::new().await;
    let before = world.confirmed_reservation().await;
    let leased = world.claim_change(&before, 7).await;
    assert!(
        booking_reference::note(world.keys.db(), &leased.lease, &before.id, "latest")
            .await
            .unwrap()
    );
    let applied =
        ScriptedCall::Change(WriteReply::Done { status: 200, result: AppliedChange::default() });
    let (outcome, references) = run(&world, leased, Trigger::Request, [applied]).await;
    assert!(is_completed(&outcome, 200), "{outcome:?}");
    assert_eq!(references, ["latest"]);
}

#[tokio::test]
async fn a_hold_that_the_supplier_cancelled_is_a_refusal_once_nothing_can_revive_it() {
    for (sent_ms_ago, status) in [(0, None), (SETTLES_AFTER_MS + 1000, Some(422))] {
        let world = World::new().await;
        let leased = world.claim_and_take_over(sent_ms_ago).await;
        let (outcome, _) =
            run(&world, leased, JOB, [ScriptedCall::LookUp(Lookup::HoldCancelled)]).await;
        assert!(
            status.map_or(outcome == Outcome::Pending, |status| is_completed(&outcome, status)),
            "{outcome:?}"
        );
    }
}

#[tokio::test]
async fn the_final_check_cancels_a_late_hold() {
    let world = World::new().await;
    let leased = world.claim().await;
    world.keys.release(&leased.lease, Some(0), Some(0), 60_000, Caller::HasLeft).await.unwrap();
    let cancelled =
        ScriptedCall::Cancel(WriteReply::Done { status: 200, result: AppliedChange::default() });
    let supplier = Supplier::new([ScriptedCall::LookUp(Lookup::Held), cancelled]);
    let job = ReleaseStaleLeases {
        queue: QueueMemory::default(),
        settler: settler(&world, &supplier),
        calls: 1,
        backlog_calls: 1,
        time_limit: Duration::from_secs(60),
    };
    job.run_once(&CancellationToken::new()).await.unwrap();
    assert_eq!(supplier.references().len(), 2);
    let State::Released { expires_at_ms: Some(_), .. } = world.state(&leased).await else {
        panic!("the release is not final")
    };
}

/// Otherwise the cancellation could hit the booking that a retry has just confirmed.
#[tokio::test]
async fn a_retry_never_uses_a_hold_that_the_final_check_cancels() {
    let world = World::new().await;
    let leased = world.claim().await;
    world
        .keys
        .release(&leased.lease, Some(SETTLES_AFTER_MS + 1000), Some(0), 60_000, Caller::HasLeft)
        .await
        .unwrap();
    let released = world.record(&leased).await.unwrap();
    let id = released.reservation_id.clone();
    assert!(booking_reference::note_released(world.keys.db(), &released, "next").await.unwrap());
    let again = world.claim().await;
    assert!(
        !booking_reference::note_released(world.keys.db(), &released, "late").await.unwrap(),
        "the key is claimed"
    );
    let (outcome, references) = run(
        &world,
        again,
        Trigger::Request,
        [ScriptedCall::LookUp(Lookup::NotFound), ScriptedCall::CreateAgain(HELD), confirmed()],
    )
    .await;
    assert!(is_completed(&outcome, 201), "{outcome:?}");
    assert_eq!(references, ["next", "next", "next"], "{id}");
}

#[tokio::test]
async fn a_supplier_that_refuses_every_reference_gets_only_one_more() {
    let world = World::new().await;
    let leased = world.claim().await;
    let script = [ScriptedCall::Create(WriteReply::Spent), ScriptedCall::Create(WriteReply::Spent)];
    assert_eq!(run(&world, leased, Trigger::Request, script).await.0, Outcome::Pending);
}

#[tokio::test]
async fn the_job_cancels_the_hold_of_a_closed_order_once_no_confirmation_can_arrive() {
    let done =
        || ScriptedCall::Cancel(WriteReply::Done { status: 200, result: AppliedChange::default() });
    for (sent_ms_ago, cancellation) in [(0, None), (SETTLES_AFTER_MS, Some(done()))] {
        let world = World::new().await;
        let leased = world.take_over(&world.claim_order(false).await, Some(sent_ms_ago)).await;
        world.close_order().await;
        let is_cancelled = cancellation.is_some();
        let script = [ScriptedCall::LookUp(Lookup::Held)].into_iter().chain(cancellation);
        let (outcome, _) = run(&world, leased, JOB, script).await;
        assert_eq!(is_completed(&outcome, 422), is_cancelled, "{outcome:?}");
    }
}
