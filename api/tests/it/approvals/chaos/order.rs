//! What a caller and staff do to one order in a chaos test, and what must hold in the end.

use std::time::{Duration, Instant};

use super::FAULTS_LAST;
use crate::approvals::simulation::{
    CallKind, Caller, CancelRoute, Change, Fault, KeyedRequest, SearchBehaviour, StaffAction,
    Status, Values,
};
use crate::common::seeded_rng::SeededRng;
use crate::support::prelude::*;

/// Moves that follow each other while a search lags. Single draws would rarely line them up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Series {
    /// Staff move the booking to 10:00, and the caller then asks for these hours.
    Edited(&'static [u64]),
    /// Staff decline the second move, which goes back to the first times.
    Declined,
    /// The system rounds the second move to the first times.
    Rounded,
}

/// Returns the number of responses that were judged.
pub async fn run(caller: Caller<'_>, seed: u64) -> usize {
    let rng = |purpose: &str| SeededRng::of(seed, &format!("{} {purpose}", caller.order));
    let calm = Instant::now() + FAULTS_LAST;
    // Withdrawals need slow decisions, and a series of changes needs quick ones.
    let is_slow = SeededRng::of(seed, "pace").percent(40);
    let is_ignored = rng("silence").percent(5);
    let series = draw_series(&caller, rng("series"));
    sleep_ms(rng("start").between(0, 4000)).await;
    let decides_later = caller.simulation.system().profile.decides_later;
    let life = async {
        if decides_later && series.is_none() && rng("capacity").percent(12) {
            return exceed_capacity(&caller).await;
        }
        if let Some(series) = series {
            if move_in_series(&caller, series, calm).await && series == Series::Rounded {
                return move_rounded(&caller).await;
            }
        } else {
            tokio::join!(call(&caller, rng("caller"), is_slow, calm), edit(&caller, rng("edits")));
        }
        settle(&caller).await;
        compare(&caller).await;
    };
    tokio::select! {
        () = life => {}
        () = left_to_an_operator(&caller, is_ignored, calm) => {}
        () = decide(&caller, rng("decisions"), is_slow && series.is_none(), series), if !is_ignored => {}
    }
    let is_back = caller.has_ended.get() && status(&caller).is_some();
    caller.require(!is_back, "the order has ended, but its booking is active");
    caller.judged.get()
}

/// The status of the active booking.
fn status(caller: &Caller<'_>) -> Option<Status> {
    caller.simulation.system().order(&caller.order).active().map(|booking| booking.status)
}

/// Half of the pauses are so short that a search may still lag behind the last step.
async fn pause(rng: &mut SeededRng) {
    let longest = *rng.one_of(&[50, 300, 2000, 4000]);
    sleep_ms(rng.between(0, longest)).await;
}

async fn call(caller: &Caller<'_>, mut rng: SeededRng, is_slow: bool, calm: Instant) {
    let way = *rng.one_of(&[CancelRoute::ById, CancelRoute::ByOrder]);
    let (mut keyed, mut moves) = (KeyedRequest::creation(), rng.percent(65));
    for _ in 0..rng.between(3, 6) {
        if rng.percent(if is_slow { 55 } else { 8 }) {
            return withdraw(caller, &keyed, way, &mut rng).await;
        }
        match rng.between(1, 10) {
            1 => {
                caller.hand_in(&keyed).await;
                caller.watch(&keyed).await;
            }
            2 => {
                caller.send(&keyed, None).await;
                if !caller.watch(&keyed).await && rng.percent(50) {
                    return;
                }
            }
            _ => {}
        }
        caller.finish(&keyed).await;
        // With a mapping, the move of a booking that is pending already waits for no decision.
        if caller.has_ended.get() || status(caller) == Some(Status::Pending) {
            return;
        }
        if Instant::now() > calm {
            break;
        }
        // A caller who regrets a change does so promptly, while a search may still lag behind it.
        if caller.values.get() == Values::first() {
            sleep_ms(rng.between(0, 3000)).await;
        } else if rng.percent(25) {
            pause(&mut rng).await;
        }
        if rng.percent(15) {
            caller.refresh().await;
        }
        moves ^= rng.percent(20);
        keyed = KeyedRequest::change(next_change(caller, moves, &mut rng));
    }
    if rng.percent(50) {
        caller.cancel(way).await;
    }
}

fn draw_series(caller: &Caller<'_>, mut rng: SeededRng) -> Option<Series> {
    use Series::{Declined, Edited, Rounded};
    let profile = caller.simulation.system().profile;
    let series = *rng.one_of(&[Edited(&[10]), Edited(&[12, 10]), Declined, Declined, Rounded]);
    let has_replicas = matches!(profile.search, SearchBehaviour::Replicas(_));
    (profile.decides_later && has_replicas && rng.percent(50)).then_some(series)
}

/// Returns whether the last move got 200.
async fn move_in_series(caller: &Caller<'_>, series: Series, calm: Instant) -> bool {
    caller.finish(&KeyedRequest::creation()).await;
    // Both replicas show the approval by then.
    let lag = caller.simulation.system().profile.absent_after;
    tokio::time::sleep(lag).await;
    let hours: &[u64] = match series {
        Series::Edited(hours) => {
            caller.staff(StaffAction::Move(10));
            hours
        }
        Series::Declined => &[10, 8, 12],
        Series::Rounded => &[10],
    };
    let mut has_moved = false;
    for change in hours.iter().copied().map(Change::Move) {
        if status(caller) != Some(Status::Accepted) || Instant::now() > calm {
            return false;
        }
        if !change.shows_in(caller.values.get()) {
            has_moved = caller.finish(&KeyedRequest::change(change)).await == 200;
        }
    }
    has_moved
}

/// Only the system's response tells the service of the rounding, and without it the key needs an
/// operator. So this judges an early 200, and leaves the order as it is.
async fn move_rounded(caller: &Caller<'_>) {
    let keyed = KeyedRequest::change(Change::Move(7));
    for _ in 0..3 {
        if caller.send(&keyed, None).await.is_some_and(|reply| reply.status == 200) {
            caller.finish(&keyed).await;
            return;
        }
        sleep_ms(400).await;
    }
}

/// Asks for more places than the system has, so it offers fewer. The request must get a true final
/// response, or be listed for an operator.
async fn exceed_capacity(caller: &Caller<'_>) {
    if caller.finish(&KeyedRequest::creation()).await != 201 {
        return;
    }
    let keyed = KeyedRequest::change(Change::Resize(Values::CAPACITY + 2));
    caller
        .until("the change has a final response or is listed", async || {
            let is_final = caller.try_once(&keyed).await.is_some();
            (is_final || caller.listed().await.is_some()).then_some(())
        })
        .await;
}

/// Most changes go back to the first values, if the reservation has others.
fn next_change(caller: &Caller<'_>, moves: bool, rng: &mut SeededRng) -> Change {
    let mut changes = match moves {
        true => [8, 8, 8, 10, 12].map(Change::Move).to_vec(),
        false => [2, 2, 2, 3, 4].map(Change::Resize).to_vec(),
    };
    changes.retain(|change| !change.shows_in(caller.values.get()));
    *rng.one_of(&changes)
}

/// Cancels while the request is in flight. Repeating a released one would book anew.
async fn withdraw(
    caller: &Caller<'_>,
    keyed: &KeyedRequest,
    way: CancelRoute,
    rng: &mut SeededRng,
) {
    caller.hand_in(keyed).await;
    pause(rng).await;
    tokio::join!(caller.cancel(way), async {
        if caller.watch(keyed).await {
            caller.finish(keyed).await;
        }
    });
}

/// Staff decide about whatever is pending, until the order is over.
async fn decide(caller: &Caller<'_>, mut rng: SeededRng, is_slow: bool, series: Option<Series>) {
    loop {
        sleep_ms(100).await;
        if status(caller) == Some(Status::Pending) {
            if series == Some(Series::Declined) && caller.judged.get() == 2 {
                // The 422 comes after the in-flight window, and a replica must still lag then.
                sleep_ms(rng.between(2000, 6000)).await;
                caller.staff(StaffAction::Restore);
                continue;
            }
            let is_prompt = !is_slow && rng.percent(50);
            let longest = if is_prompt { 0 } else { *rng.one_of(&[2000, 4000, 7000]) };
            sleep_ms(rng.between(0, longest)).await;
            // A declined creation leaves little to test.
            let outcomes = if caller.judged.get() == 0 { 50 } else { 20 };
            caller.staff(match rng.between(1, outcomes) {
                1 => StaffAction::End(Status::Expired),
                2..=3 => StaffAction::End(Status::Refused),
                4..=5 => StaffAction::Restore,
                _ => StaffAction::Approve,
            });
        }
    }
}

/// Staff edit some bookings, also to values that the caller may ask for.
async fn edit(caller: &Caller<'_>, mut rng: SeededRng) {
    use StaffAction::{Move, Resize};
    if rng.percent(20) {
        sleep_ms(rng.between(100, 10_000)).await;
        caller.staff(*rng.one_of(&[Move(9), Move(10), Resize(1), Resize(3), StaffAction::Cancel]));
    }
}

/// Returns once the order is on the operator's list for a reason that the service cannot remove.
/// An approval is no such reason.
async fn left_to_an_operator(caller: &Caller<'_>, is_ignored: bool, calm: Instant) {
    tokio::time::sleep_until(calm.into()).await;
    loop {
        tokio::time::sleep(Duration::from_secs(8)).await;
        let waits_forever = is_ignored && status(caller) == Some(Status::Pending);
        if waits_forever {
            let a_day_passes = format!(
                "UPDATE waiting_key SET list_at_ms = 1 WHERE reference = '{}'",
                caller.id()
            );
            caller.simulation.case.database.execute(&a_day_passes).await;
        }
        let has_reason = {
            let mut system = caller.simulation.system();
            let order = system.order(&caller.order);
            let is_refusal = |call| matches!(call, &(CallKind::Cancel, Some(Fault::Refused(_))));
            order.acts().any(|act| act != StaffAction::Approve)
                || (order.active().is_some() && order.calls.iter().any(is_refusal))
        };
        if (waits_forever || has_reason) && caller.listed().await.is_some() {
            return;
        }
    }
}

/// Waits until no late write can arrive, and the service has nothing left to do.
async fn settle(caller: &Caller<'_>) {
    let (simulation, id) = (caller.simulation, caller.id());
    let delay = simulation.system().profile.longest_delay();
    tokio::time::sleep(delay).await;
    let open = format!(
        "SELECT (SELECT count(*) FROM withdrawal WHERE reservation_id = '{id}') + count(*) AS n \
         FROM idempotency_key WHERE reservation_id = '{id}' \
         AND (state IN ('in_progress', 'outcome_unknown') OR next_look_at_ms IS NOT NULL)"
    );
    caller
        .until("every key, final check and withdrawal has ended", async || {
            let is_decided = status(caller) != Some(Status::Pending);
            (is_decided && simulation.case.database.number(&open).await == 0).then_some(())
        })
        .await;
}

/// Only an edit by staff needs a refresh before both sides agree.
async fn compare(caller: &Caller<'_>) {
    if caller.agrees().await {
        return;
    }
    let was_edited = caller.simulation.system().order(&caller.order).was_edited();
    caller.require(was_edited, "the reservation is not what the system holds");
    caller
        .until("a refresh has followed staff", async || {
            // A refresh only reports a booking that is deleted, or has ended under another id.
            let is_reported = matches!(&*caller.refresh().await?, "not_found" | "differs");
            ((is_reported && status(caller).is_none()) || caller.agrees().await).then_some(())
        })
        .await;
}
