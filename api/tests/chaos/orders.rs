//! A shop that keeps nothing but its order numbers. It calls `ensure` again and again while the
//! keys of its orders expire.
//!
//! The booking system reports a second booking of an item, and each order has an item of its own.

use std::time::Duration;

use serde_json::{Value, json};

use super::caller::{
    RequestOutcome, attempt, attempt_with, new_key, retry, retry_until_final, text,
};
use super::common::seeded_rng::SeededRng;
use super::ledger::Intent;
use super::world::World;

fn post(target: &str, body: &Value) -> Intent {
    let (target, body) = (target.into(), body.to_string());
    Intent { method: "POST", target, key: None, if_match: None, body }
}

fn order(number: &str, item_code: &str) -> Intent {
    let mut body = json!({"item_code": item_code, "quantity": 1, "reserved_by": "hanako"});
    body["client_reference"] = json!(number);
    post("/reservations/ensure", &body)
}

/// Cancels an order before, during or after its `ensure`, or after the 202 of a keyed request.
pub async fn cancel(world: &World, rng: &mut SeededRng, item: &str) {
    let ensure = order(item, item);
    let mut other = SeededRng::of(world.seed, &format!("cancel {item}"));
    let cancelling = close(world, &mut other, item);
    if rng.percent(40) {
        // After its 202 nobody repeats it, not even the oracle: a later claim may still book.
        let keyed = Intent { target: "/reservations".into(), key: Some(new_key()), ..ensure };
        let reply = attempt_with(world, rng, &keyed, "Prefer: respond-async\r\n").await;
        if reply.is_some_and(|reply| reply.status == 202) {
            world.ledger.count("checks", "keyed orders closed after their 202");
            cancelling.await;
        } else {
            retry(world, rng, &keyed, false).await;
        }
        return;
    }
    // A caller that has given up must not ask again.
    if let ((), RequestOutcome::Final(_)) =
        tokio::join!(cancelling, retry_until_final(world, rng, &ensure))
    {
        attempt(world, rng, &ensure).await;
    }
}

/// The shop may leave before it has its 204: then the server must cancel the booking by itself.
async fn close(world: &World, rng: &mut SeededRng, item: &str) {
    let cancel = post("/reservations/cancel", &json!({"client_reference": item}));
    let latest_ms = *rng.one_of(&[1, 20, 200, 2000]);
    tokio::time::sleep(Duration::from_millis(rng.between(0, latest_ms))).await;
    for _ in 0..rng.between(1, 4) {
        if attempt(world, rng, &cancel).await.is_some_and(|reply| reply.status == 204) {
            return world.record_cancelled(item, "cancelled orders");
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

pub async fn ensure(world: &World, rng: &mut SeededRng, item: &str) {
    let intent = |item_code: &str| order(item, item_code);
    let mut item_code = item.to_owned();
    let RequestOutcome::Final(mut first) = retry_until_final(world, rng, &intent(&item_code)).await
    else {
        return;
    };
    if first.status == 422 {
        world.ledger.count("checks", "refused orders");
        // Only this item is refused every time. Another one could still be booked by a late copy of
        // its request.
        if !item.starts_with("SOLD-OUT") {
            return;
        }
        item_code = format!("ITEM-instead-of-{item}");
        let RequestOutcome::Final(corrected) =
            retry_until_final(world, rng, &intent(&item_code)).await
        else {
            return;
        };
        first = corrected;
    }
    let Some(id) = text(&first, "id") else { return };
    if !world
        .booking
        .bookings()
        .iter()
        .any(|booking| booking.reference == id && booking.item_code == item_code)
    {
        world.ledger.violation(format!("the order {item} has no booking, but got {first:?}"));
    }
    for _ in 0..2 {
        // The cleanup jobs and the next claim race for the expired key. This fails while the
        // database is away.
        let expire = format!(
            "UPDATE idempotency_key SET expires_at_ms = 1 WHERE reservation_id = '{id}' \
             AND state = 'completed'"
        );
        let has_expired = world.database.try_rows(&expire).await.is_ok();
        tokio::time::sleep(Duration::from_millis(rng.between(0, 700))).await;
        let RequestOutcome::Final(again) = retry(world, rng, &intent(&item_code), false).await
        else {
            return;
        };
        if (again.status, again.body()) != (200, first.body()) {
            world.ledger.violation(format!("the order {item} got {first:?}, and then {again:?}"));
        }
        world.ledger.count(
            "checks",
            if has_expired { "orders after their key expired" } else { "orders again" },
        );
    }
}
