//! The final checks: the bookings, the database and all responses must agree.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::Value;

use super::bookings::Booking;
use super::caller::exchange;
use super::database::Reservation;
use super::fault_periods::FaultEffect;
use super::ledger::{Intent, ReplayedParts, show};
use super::world::World;
use super::{operator, settings};

pub async fn check(world: &World) {
    wait_until_settled(world).await;
    let open = world.database.open_keys().await;
    for (state, reference) in &open {
        // If only an operator can settle a key, it may stay unknown.
        if !(state == "outcome_unknown" && world.needs_operator()) {
            world
                .ledger
                .violation(format!("a key stays {state} and no job settles it: {reference}"));
        }
    }
    let unknown: Vec<&str> = open
        .iter()
        .filter(|(state, _)| state == "outcome_unknown")
        .map(|(_, reference)| reference.as_str())
        .collect();
    check_reservations(world, &unknown).await;
    count_finalize_retries(world, &unknown);
    check_sends(world);
    check_final_responses(world);
    check_given_up(world);
    check_guarantees(world, &unknown).await;
    check_replays(world).await;
    check_cancelled(world).await;
    for process in &world.processes {
        for line in process.process.log().lines().filter(|line| line.contains("panicked at")) {
            world.ledger.violation(format!("{}: {line}", process.name));
        }
    }
}

/// Waits until the jobs and the operator have settled all keys. No caller sends requests any more.
async fn wait_until_settled(world: &World) {
    while world.has_time() {
        if !world.booking.has_pending_effects()
            && world.database.unsettled().await == 0
            && (world.needs_operator() || world.database.open_keys().await.is_empty())
            // This comes last, because the operator may just have settled a closed order.
            && left_to_cancel(world).await.is_empty()
        {
            return;
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
}

/// Closed orders whose booking is active, without those that only an operator can settle.
async fn left_to_cancel(world: &World) -> Vec<String> {
    let mut orders = world.database.closed_orders().await;
    let unknown = world.database.unknown_keys().await;
    let needs_operator =
        |id: &str| world.needs_operator() && unknown.iter().any(|key| key.reference == id);
    orders.retain(|item| world.standing(item).is_some_and(|id| !needs_operator(&id)));
    orders
}

/// No booking is active after a 204, nor for a closed order whose caller has left.
async fn check_cancelled(world: &World) {
    for item in world.ledger.cancelled().into_iter().chain(left_to_cancel(world).await) {
        if let Some(reference) = world.standing(&item) {
            world.ledger.violation(format!("{item} was cancelled, but {reference} stands"));
        }
    }
}

/// Each booking must have a reservation with the same values, and each reservation a booking. Each
/// reservation must be as its caller last got it.
async fn check_reservations(world: &World, unknown: &[&str]) {
    let reservations = world.database.reservations().await;
    let mut here: BTreeMap<&str, &Reservation> =
        reservations.iter().map(|r| (r.id.as_str(), r)).collect();
    for booking in &world.booking.bookings() {
        match here.remove(booking.reference.as_str()) {
            Some(reservation) => {
                compare(world, booking, reservation);
                world.ledger.count(
                    "final states",
                    if booking.cancelled { "cancelled" } else { "confirmed" },
                );
            }
            None if unknown.contains(&booking.reference.as_str()) => {
                world.ledger.count("final states", "booked, outcome unknown");
            }
            None => world.ledger.violation(format!(
                "a booking without a reservation: {} ({})",
                booking.reference, booking.item_code
            )),
        }
    }
    for (id, reservation) in here {
        world.ledger.violation(format!(
            "a reservation without a booking: {id}, {}",
            reservation.booking_id
        ));
    }
    let here: BTreeMap<&str, &Reservation> =
        reservations.iter().map(|r| (r.id.as_str(), r)).collect();
    for (id, last) in world.ledger.last() {
        let status = if last.cancelled { "cancelled" } else { "confirmed" };
        let found = here.get(id.as_str()).map(|r| (r.status.as_str(), r.quantity));
        if found != Some((status, last.quantity)) {
            world.ledger.violation(format!(
                "{id}: its caller got {last:?}, but the database has {found:?}"
            ));
        }
    }
}

fn compare(world: &World, booking: &Booking, reservation: &Reservation) {
    let status = if booking.cancelled { "cancelled" } else { "confirmed" };
    let there = (status, booking.booking_id.as_str(), booking.details["quantity"].as_i64());
    let here =
        (reservation.status.as_str(), reservation.booking_id.as_str(), Some(reservation.quantity));
    // The other values of a cancelled booking do not matter.
    if there != here && !(booking.cancelled && (there.0, there.1) == (here.0, here.1)) {
        world.ledger.violation(format!(
            "{}: the booking system has {there:?}, the database has {here:?}",
            booking.reference
        ));
    }
}

/// Counts workers that lost their database connections just before they learned that they had
/// booked, and that no other fault hit. Such a worker retries its finalize while it has its lease,
/// so it should have stored the response. If the booking system offers neither lookup nor
/// deduplication, an unknown key shows that it did not. In rare cases the worker runs out of time,
/// for example if all connections of the pool have ended. So this only counts, and `main.rs` judges
/// the sums.
fn count_finalize_retries(world: &World, unknown: &[&str]) {
    // From the claim until the end of the lease.
    const BEFORE: Duration = Duration::from_millis(300);
    const AFTER: Duration = Duration::from_millis(700);
    if !world.needs_operator() {
        return;
    }
    for reference in world.ledger.all_cut_when_booked() {
        let Some(sent) = world.booking.only_send(&reference) else { continue };
        let Some(answered) = sent.answered.filter(|at| at.duration_since(sent.arrived) < BEFORE)
        else {
            continue;
        };
        let from = sent.arrived.checked_sub(BEFORE).unwrap_or(sent.arrived);
        if !world.ledger.troubles.hit(
            &[FaultEffect::Sending, FaultEffect::Storing],
            &sent.process,
            from,
            answered + AFTER,
        ) {
            let stored = !unknown.contains(&reference.as_str());
            world.ledger.count("finalize retries", if stored { "stored" } else { "not stored" });
        }
    }
}

/// A server without jobs sends only because of a request, and not for a request whose caller got
/// `storage-unavailable`, because that means that nothing was sent.
fn check_sends(world: &World) {
    for sent in world.booking.sends() {
        let only_serves = world.servers().any(|(name, _)| name == sent.process)
            && sent.process != settings::WITH_EMBEDDED_JOBS;
        if only_serves && !world.ledger.explains_send(&sent.process, &sent.item, sent.arrived) {
            let (process, item) = (&sent.process, &sent.item);
            world.ledger.violation(format!(
                "{item} was sent by {process} without a request that explains it"
            ));
        }
    }
}

/// A caller that got 201 must have that booking, and a caller that got 422 must have none.
fn check_final_responses(world: &World) {
    let bookings = world.booking.bookings();
    for (intent, response) in
        world.ledger.intents().into_iter().filter(|(intent, _)| intent.method == "POST")
    {
        let Some((status, _, body)) = response else { continue };
        let (request, response) = (parsed(intent.body.as_bytes()), parsed(&body));
        let there = bookings.iter().find(|b| request["item_code"] == b.item_code.as_str());
        let is_true = match (status, there) {
            (201, Some(b)) => {
                response["id"] == b.reference.as_str()
                    && response["booking_id"] == b.booking_id.as_str()
            }
            (422, None) => true,
            _ => false,
        };
        if !is_true {
            world.ledger.violation(format!(
                "{intent:?} got {status} {response}, but the booking system has {there:?}"
            ));
        }
    }
}

/// What was told "nothing was sent" is never booked unless somebody asks again. Changes are
/// compared with what their caller last got.
fn check_given_up(world: &World) {
    let bookings = world.booking.bookings();
    for intent in world.ledger.given_up().iter().filter(|intent| intent.method == "POST") {
        let item = &parsed(intent.body.as_bytes())["item_code"];
        if bookings.iter().any(|booking| *item == booking.item_code.as_str()) {
            world.ledger.violation(format!(
                "{item} was booked although its caller was told that nothing was sent, and did \
                     not ask again"
            ));
        }
    }
}

/// A request with a 202 is booked or refused without its caller, or a person is told. An `unknown`
/// key is listed after ten minutes.
async fn check_guarantees(world: &World, unknown: &[&str]) {
    let (completed, listed) = (world.database.completed().await, operator::list(world).await);
    for id in world.ledger.accepted() {
        if !completed.contains(&id) && !unknown.contains(&id.as_str()) && !listed.contains(&id) {
            world.ledger.violation(format!("{id} got a 202, and is neither settled nor listed"));
        }
    }
}

fn parsed(body: &[u8]) -> Value {
    serde_json::from_slice(body).unwrap_or_default()
}

/// Each key must still return its first final response. Only an unknown outcome has none.
async fn check_replays(world: &World) {
    for (at, (intent, response)) in world.ledger.intents().into_iter().enumerate() {
        let ports = world.ports();
        match send_again(&intent, &ports, at).await {
            None => world.ledger.violation(format!("no server responds to {intent:?}")),
            Some((stored, _, true)) => {
                if let Some(first) = response.filter(|first| *first != stored) {
                    let (first, now) = (show(&first), show(&stored));
                    world.ledger.violation(format!(
                        "a different response than before, {intent:?}: first {first}, now {now}"
                    ));
                }
            }
            // There is no stored response: the key needs an operator, or the booking system was
            // busy at the last attempt.
            Some((stored, _, false)) => {
                // An operator may have said that nothing was booked. Then this request has just got
                // its first response.
                if response.is_some() || !world.needs_operator() {
                    world.ledger.violation(format!(
                        "the stored response is gone or missing, {intent:?}: now {}",
                        show(&stored)
                    ));
                }
            }
        }
    }
}

/// Returns the response, its problem code, and whether it is a replay.
async fn send_again(
    intent: &Intent,
    ports: &[u16],
    at: usize,
) -> Option<(ReplayedParts, Option<String>, bool)> {
    for attempt in 0..100 {
        if let Ok(reply) = exchange(ports[(at + attempt) % ports.len()], intent, "").await {
            return Some((reply.stored_part(), reply.code(), reply.is_replay()));
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    None
}
