//! An operator who settles unknown keys by what the booking system shows, and never uses `--force`.

use std::process::Stdio;
use std::time::Duration;

use super::bookings::Booking;
use super::common::process::{binary, command_without_settings};
use super::common::seeded_rng::SeededRng;
use super::database::UnknownKey;
use super::world::World;

/// Settles one key per second, and after the period of faults only [`reports_without_proof`]. Never
/// returns.
pub async fn run(world: &World) {
    let mut rng = SeededRng::of(world.seed, "operator");
    loop {
        tokio::time::sleep(Duration::from_secs(1)).await;
        let keys = if world.is_calm() {
            reports_without_proof(world).await
        } else {
            world.database.unknown_keys().await
        };
        if !keys.is_empty() {
            // Cancellations are rare, and the release job soon settles them.
            let cancellation = keys.iter().find(|key| key.operation == "cancelReservation");
            settle(world, cancellation.unwrap_or_else(|| rng.one_of(&keys))).await;
        }
    }
}

/// The keys whose unreadable response came without proof, so that no job settles them. The faults
/// can take the proof away: its read may fail, and each server has a URL of its own, so a restart
/// changes the origin.
async fn reports_without_proof(world: &World) -> Vec<UnknownKey> {
    // Any key may stay unknown in this world.
    if world.needs_operator() {
        return Vec::new();
    }
    let mut keys = world.database.unknown_keys().await;
    let reported = world.database.reported_keys().await;
    keys.retain(|key| {
        reported.contains(&key.reference) && world.booking.gave_unreadable_success(&key.reference)
    });
    keys
}

async fn settle(world: &World, key: &UnknownKey) {
    let bookings = world.booking.bookings();
    let booking = bookings.iter().find(|booking| booking.reference == key.reservation_id);
    let Some(done) = booking.filter(|booking| was_done(key, booking)) else {
        // A lookup of a cancellation that was not made finds the booking. Somebody in a hurry then
        // says "booked".
        let found = booking.filter(|_| key.operation == "cancelReservation" && world.looks_up());
        if let Some(found) = found
            && say(world, key, &["--booking-id", &found.booking_id]).await
        {
            // It may have been cancelled since.
            if world
                .booking
                .bookings()
                .iter()
                .any(|booking| booking.reference == found.reference && !booking.cancelled)
            {
                world.ledger.violation(format!(
                    "an operator's word cancelled a reservation whose booking exists: {}",
                    found.reference
                ));
            }
            return;
        }
        if !world.booking.has_pending_effects() && say(world, key, &["--not-booked"]).await {
            world.booking.allow_another_send(&key.reference);
        }
        return;
    };
    say(world, key, &["--booking-id", &done.booking_id]).await;
}

fn was_done(key: &UnknownKey, booking: &Booking) -> bool {
    match key.operation.as_str() {
        "createReservation" => true,
        "cancelReservation" => booking.cancelled,
        _ => !booking.cancelled && key.change_to["quantity"] == booking.details["quantity"],
    }
}

/// Returns whether the service believed it.
async fn say(world: &World, key: &UnknownKey, finding: &[&str]) -> bool {
    let mut command = command_without_settings(binary("jobs"));
    command
        .args(["keys", "resolve", &key.reference, "--reason", "storm"])
        .args(finding)
        .envs(&world.settings_of_operator);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let status = tokio::task::spawn_blocking(move || command.status()).await;
    let believed = status.is_ok_and(|status| status.is_ok_and(|status| status.success()));
    world.ledger.count(
        "checks",
        if believed { "settled by the operator" } else { "the operator was not believed" },
    );
    believed
}

/// What needs a person.
pub async fn list(world: &World) -> String {
    let mut command = command_without_settings(binary("jobs"));
    command.args(["attention", "list"]).envs(&world.settings_of_operator);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}
