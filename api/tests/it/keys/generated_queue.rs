//! A seeded mix of accounts, failing orders and outages. `CHAOS_SEED` chooses another one.
//!
//! One account floods the queue with more orders than the rate allows in a minute. The others have
//! a few orders each, of which some always fail. Their calls need about half of their minute, so the
//! system has the capacity, and each good order must be booked.

use crate::common::seeded_rng::{SeededRng, seed};
use crate::support::prelude::*;

tests!(both [a_good_order_is_booked_by_its_deadline_if_the_system_has_the_capacity: "slow"]);

const ACCOUNTS: [&str; 4] = ["anna", "flood", "kenji", "zoe"];
/// Each needs a lookup and a booking, so they take 75 seconds at the rate.
const FLOOD: usize = 300;
const RATE: &str = "8/s";

struct Order {
    account: &'static str,
    body: Value,
    is_good: bool,
}

fn draw_orders(case: &Case, upstream: &Upstream, dice: &mut SeededRng) -> Vec<Order> {
    let others = Vec::from_iter(ACCOUNTS.into_iter().filter(|account| *account != "flood"));
    let draw = |_| {
        let (scripts, is_good) = match dice.between(1, 12) {
            1..=3 => (vec![vec![Status(*dice.one_of(&[401, 403]))]], false),
            4 => (vec![vec![Status(500)]], false),
            5 | 6 => (vec![vec![Status(403)], vec![Answer]], true),
            7 => (vec![vec![Busy(429, "1")], vec![Answer]], true),
            _ => (Vec::new(), true),
        };
        let body = case.body();
        upstream.on_post(&body, scripts);
        Order { account: dice.one_of(&others), body, is_good }
    };
    (0..24).map(draw).collect()
}

async fn a_good_order_is_booked_by_its_deadline_if_the_system_has_the_capacity(case: &Case) {
    let mut dice = SeededRng::of(seed(), "queue");
    let upstream = case.upstream().await;
    let tokens = ACCOUNTS.map(|account| format!("{account}:{account}-token-1")).join(",");
    let api = case.api(&upstream).set("API_TOKENS", tokens).set("BOOKING_RATE", RATE);
    let service = api.set("BOOKING_TIMEOUT", "5s").start().await;
    let hand_over = async |account: &str, body: &Value, preference: &str| {
        let post = service.post(&case.key(), body).token(&format!("{account}-token-1"));
        assert_eq!(post.prefer(preference).await.status, 202);
    };

    upstream.close().await;
    let flood = case.body();
    for _ in 0..FLOOD / 20 {
        together((0..20).map(|_| hand_over("flood", &flood, "respond-async"))).await;
    }
    // Each third of the orders arrives in an outage of its own.
    let orders = draw_orders(case, &upstream, &mut dice);
    for arrivals in orders.chunks(8) {
        upstream.close().await;
        for Order { account, body, .. } in arrivals {
            hand_over(account, body, "respond-async, retry-for=60").await;
        }
        // The workers of the requests leave them to the queue after a second.
        sleep_ms(dice.between(1500, 2500)).await;
        // Sometimes the system comes back with another token.
        let has_new_token = dice.percent(40);
        upstream.on_lookup(has_new_token.then(|| vec![Status(401)]));
        upstream.open().await;
        sleep_ms(dice.between(500, 1500)).await;
        upstream.on_lookup([]);
    }

    let good = orders.iter().filter(|order| order.is_good);
    let items = Vec::from_iter(
        good.map(|order| format!("'{}'", order.body["item_code"].as_str().unwrap())),
    );
    let booked =
        format!("SELECT count(*) AS n FROM reservation WHERE item_code IN ({})", items.join(", "));
    let given_up = format!(
        "SELECT unsent_item AS name FROM idempotency_key WHERE state = 'released' AND unsent_item IN ({})",
        items.join(", ")
    );
    eventually("every good order is booked", async || {
        assert_eq!(case.database.texts(&given_up).await, [""; 0], "CHAOS_SEED={}", seed());
        (usize::try_from(case.database.number(&booked).await) == Ok(items.len())).then_some(())
    })
    .await;
    assert!(!upstream.bookings_of(&flood).is_empty(), "the flood has its turns too");
}
