//! Compares what the callers want, what the service says and what the booking system has.

use super::callers::{CHANGEABLE, Callers, Order, send};
use super::system::{Protocol, STARTS, System};
use crate::support::prelude::*;

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    pub second_bookings: Vec<String>,
    /// Bookings that stay after every caller has cancelled all that it knows of.
    pub orphans: Vec<String>,
    lost_orders: Vec<String>,
    untrue_answers: Vec<String>,
    /// What the last `bookings compare` has reported.
    differences: Vec<String>,
}

pub async fn judge(
    orders: &[Order],
    callers: &Callers,
    system: &System,
    mut differences: Vec<String>,
) -> Verdict {
    let wanted = || orders.iter().filter(|order| !order.is_cancelled);
    let is_lost = |guest: &String| {
        system.active_bookings(guest).len() < wanted().filter(|it| it.guest() == *guest).count()
    };
    let lost_orders = wanted().map(Order::guest).filter(is_lost).collect();
    let (with_staff, with_service): (Vec<_>, Vec<_>) =
        orders.iter().partition(|order| order.is_left_to_staff);
    for id in with_staff.iter().flat_map(|order| &order.id) {
        differences.retain(|line| !line.starts_with(&format!("missing  {id}")));
        system.staff().cancel(id);
    }
    let answers = together(with_service.iter().map(async |order| {
        let checked = match order.is_cancelled {
            true => check_cancelled(order, callers, system).await,
            false => check_wanted(order, callers, system).await,
        };
        checked.err().map(|why| format!("{} ({:?}): {why}", order.guest(), order.story))
    }));
    let untrue_answers = answers.await.into_iter().flatten().collect();
    let cancel = |order: &Order| match order.request["client_reference"] {
        Value::Null => send(callers.cancellation(order)),
        _ => send(callers.cancellation_by_number(order)),
    };
    together(wanted().filter(|order| !order.is_left_to_staff).map(cancel)).await;
    let state = system.state();
    let active = state.bookings.iter().filter(|booking| booking.is_active());
    let orphans = active.map(|booking| booking.guest.clone()).collect();
    let second_bookings = state.second_bookings.clone();
    Verdict { second_bookings, orphans, lost_orders, untrue_answers, differences }
}

async fn check_cancelled(order: &Order, callers: &Callers, system: &System) -> Result<(), String> {
    if order.is_ensure {
        send(callers.creation(order)).await;
    }
    let stored = callers.read(order).await;
    let bookings = system.active_bookings(&order.guest());
    if stored["status"] == "confirmed" || !bookings.is_empty() {
        return Err(format!("it is cancelled, but has {stored} and {bookings:?}"));
    }
    Ok(())
}

async fn check_wanted(order: &Order, callers: &Callers, system: &System) -> Result<(), String> {
    let stored = callers.read(order).await;
    if order.is_ensure {
        let again = send(callers.creation(order)).await.json();
        // The page names this limit for a changed booking that only step 6 finds.
        let is_beyond_search =
            system.state().protocol == Protocol::ByPeriod && order.wanted["starts_at"] == STARTS[2];
        let needed_step_6 =
            is_beyond_search || order.story == super::day::Story::LateWithSecondUuid;
        let may_differ = needed_step_6 && order.wanted != order.request;
        if again != stored && !(may_differ && again["reservation"] == stored) {
            return Err(format!("`ensure` gets {again} for {stored}"));
        }
    }
    expect_same(&order.wanted, &stored, system)?;
    let note = json!({"note": "late arrival"});
    let stored = send(callers.change(order, &note)).await.json();
    expect_same(&changed(&order.wanted, note), &stored, system)
}

fn expect_same(wanted: &Value, stored: &Value, system: &System) -> Result<(), String> {
    let protocol = system.state().protocol;
    let bookings = system.active_bookings(wanted["reserved_by"].as_str().unwrap());
    let booking = bookings.iter().find(|booking| stored["booking_id"] == booking.id);
    let is_stored = |name: &str| stored[name] == wanted[name];
    let is_booked = |name: &str| booking.is_some_and(|it| it.values[name] == wanted[name]);
    let agrees = |name| match (name, protocol) {
        // OCTO has no end, and no adoption takes the note of a mapping.
        ("ends_at", Protocol::Octo) => is_stored(name) || stored[name].is_null(),
        ("note", Protocol::ByPeriod | Protocol::Hashed) if stored[name].is_null() => {
            is_booked(name)
        }
        _ => is_stored(name) && is_booked(name),
    };
    let is_true = stored["status"] == "confirmed"
        && ["client_reference", "reserved_by"].into_iter().all(is_stored)
        && CHANGEABLE.into_iter().all(agrees);
    if is_true {
        Ok(())
    } else {
        Err(format!("it wants {wanted}, reads {stored}, has {bookings:?}"))
    }
}
