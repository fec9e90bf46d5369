//! Each test sets up the worst history in which a message appears, does what the message says, and
//! counts the bookings. If a text offers a risky way without naming its harm, the test takes it.

mod callers;
mod causes;
mod databases;
mod failing_change;
mod given_up;
mod long_stop;
mod operators;
mod orphans;

use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

/// Whether a reader could take one of these risky ways without having read of its harm.
pub(crate) fn offers_without_warning(text: &str, ways: &[&str], harm: &str) -> bool {
    ways.iter().any(|way| text.contains(way)) && !text.contains(harm)
}

/// Returns the text between two marks, as a reader would copy it.
#[track_caller]
pub(crate) fn between<'a>(text: &'a str, start: &str, end: &str) -> &'a str {
    let found = text.split_once(start).and_then(|(_, rest)| rest.split_once(end));
    found.unwrap_or_else(|| panic!("no {start:?} and {end:?} in {text}")).0
}

fn detail(reply: &Reply) -> String {
    reply.json()["detail"].as_str().unwrap().to_owned()
}

fn active_bookings(upstream: &Upstream) -> usize {
    upstream.bookings().iter().filter(|booking| !booking.cancelled).count()
}

/// Returns the id of the reservation that the 202 names.
async fn accept(request: Request) -> String {
    let reply = request.prefer("respond-async").unchecked().await;
    assert_eq!(reply.status, 202, "{reply:?}");
    reply.id()
}

async fn run(program: Setup, words: &str) -> Exit {
    program.arguments(words.split(' ')).run().await
}

async fn expire_keys(case: &Case, upstream: &Upstream) {
    let expire = "UPDATE idempotency_key SET expires_at_ms = 1 WHERE expires_at_ms IS NOT NULL";
    case.database.execute(expire).await;
    run(case.jobs(upstream), "--once --job cleanup").await.expect_success();
}
