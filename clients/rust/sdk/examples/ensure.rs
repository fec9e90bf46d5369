//! The loop for progenitor. `clients/sdk/loops.py` runs it.

use std::time::{Duration, Instant};

use futures_util::TryStreamExt as _;
use reqwest::header::HeaderMap;
use reservation_sdk::types::{
    EnsureReservation, Problem, ProblemCode, Reservation, ReservationStatus, RetryAdvice,
};
use reservation_sdk::{ByteStream, Client, Error};

enum Outcome {
    Booked(Box<Reservation>),
    /// The order was booked and then cancelled. Its number never books again.
    Cancelled,
    /// The order was not booked.
    Refused(String),
    /// The request or the token is wrong, but an earlier attempt may have booked.
    Open(String),
    /// The next attempt would begin after the deadline. An earlier one may have booked.
    Unknown,
}

async fn ensure(api: &Client, order: EnsureReservation, deadline: Instant) -> Outcome {
    loop {
        let (wait, body) = match api.ensure_reservation().body(order.clone()).send().await {
            Ok(accepted) if accepted.status() == 202 => (retry_after(accepted.headers()), None),
            Ok(found) => {
                let reservation = found.into_inner();
                return match reservation.status {
                    ReservationStatus::Cancelled => Outcome::Cancelled,
                    _ => Outcome::Booked(Box::new(reservation)),
                };
            }
            Err(Error::ErrorResponse(it)) => (retry_after(it.headers()), Some(it.into_inner())),
            Err(Error::UnexpectedResponse(it)) => {
                (retry_after(it.headers()), Some(ByteStream::new(Box::pin(it.bytes_stream()))))
            }
            Err(Error::InvalidRequest(reason)) => return Outcome::Open(reason),
            Err(_) => (Duration::from_secs(1), None), // no response, or an unreadable one
        };
        if let Some(outcome) = final_outcome(body).await {
            return outcome;
        }
        let jitter = (wait / 2).min(Duration::from_secs(5)).mul_f64(fastrand::f64());
        let pause = wait.saturating_add(jitter);
        if pause >= deadline.saturating_duration_since(Instant::now()) {
            return Outcome::Unknown;
        }
        tokio::time::sleep(pause).await;
    }
}

/// An error without our problem body comes from a gateway, and says nothing about the order.
async fn final_outcome(body: Option<ByteStream>) -> Option<Outcome> {
    let bytes = body?.into_inner().map_ok(|chunk| chunk.to_vec()).try_concat().await.ok()?;
    let problem: Problem = serde_json::from_slice(&bytes).ok()?;
    match (problem.code, problem.retry) {
        (ProblemCode::BookingRejected, _) => Some(Outcome::Refused(explain(&problem))),
        (_, RetryAdvice::SameKey | RetryAdvice::Ask) => None,
        (code, _) => Some(Outcome::Open(format!("{code}: {}", explain(&problem)))),
    }
}

/// Adds the words of the booking system, and each invalid field.
fn explain(problem: &Problem) -> String {
    let mut parts = vec![problem.detail.clone()];
    parts.extend(problem.reason_text.clone().map(String::from));
    parts.extend(problem.errors.iter().map(|error| format!("{} {}", error.pointer, error.detail)));
    parts.join(" | ")
}

fn retry_after(headers: &HeaderMap) -> Duration {
    let seconds = headers.get("retry-after").and_then(|it| it.to_str().ok()?.parse().ok());
    Duration::from_secs(seconds.unwrap_or(1))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let [_, url, token, number, seconds] = &std::env::args().collect::<Vec<_>>()[..] else {
        return Err("usage: ensure URL TOKEN NUMBER SECONDS".into());
    };
    let headers = [(reqwest::header::AUTHORIZATION, format!("Bearer {token}").parse()?)];
    let http = reqwest::Client::builder().default_headers(headers.into_iter().collect());
    let api = Client::new_with_client(url, http.timeout(Duration::from_secs(40)).build()?);
    let order = serde_json::json!({
        "item_code": "ROOM", "quantity": 1, "reserved_by": number, "client_reference": number
    });
    let deadline = Instant::now() + Duration::from_secs(seconds.parse()?);
    let failure = match ensure(&api, serde_json::from_value(order)?, deadline).await {
        Outcome::Booked(reservation) => {
            println!("{}", reservation.id.as_str());
            return Ok(());
        }
        Outcome::Cancelled => "the order is cancelled".to_owned(),
        Outcome::Refused(detail) => format!("the order was refused: {detail}"),
        Outcome::Open(reason) => format!("the order may be booked, so keep it open: {reason}"),
        Outcome::Unknown => "the order may be booked: send it again later, or cancel it".to_owned(),
    };
    Err(failure.into())
}
