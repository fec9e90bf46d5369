//! Runs the scripts of the booking system.

use super::coding;
use super::upstream::{Booking, Request, Step, Upstream};
use crate::common::wire::{HttpConnection, response};
use serde_json::{Value, json};
use std::io::Result;
use std::time::Duration;

/// The fields of a booking that a PATCH can change.
const CHANGEABLE: [&str; 4] = ["quantity", "starts_at", "ends_at", "note"];

/// Runs a script and responds. Returns whether the connection stays open.
pub(super) async fn play(
    upstream: &Upstream,
    wire: &mut HttpConnection,
    request: &Request,
    script: Vec<Step>,
) -> Result<bool> {
    let mut made = None;
    // A lookup reports the state at its arrival, even if the response is delayed.
    let at_arrival = find(upstream, request);
    for step in script.into_iter().chain([Step::Answer]) {
        match step {
            Step::Delay(milliseconds) => {
                tokio::time::sleep(Duration::from_millis(milliseconds)).await
            }
            Step::Barrier(name) => upstream.pass_barrier(name).await,
            Step::Book if request.method == "POST" => made = Some(book(upstream, request)),
            Step::Book => change(upstream, request),
            Step::EraseAbsent => erase_absent_fields(upstream, request),
            Step::Answer | Step::Answer200 => {
                let (status, body) = carry_out(upstream, request, made, at_arrival);
                let status =
                    if matches!(step, Step::Answer200) && status == 201 { 200 } else { status };
                return send_json(wire, status, &body, &[]).await;
            }
            Step::Coded(name) => {
                let (status, body) = carry_out(upstream, request, made, at_arrival);
                let body = coding::encode(name, body.to_string().as_bytes());
                return send(
                    wire,
                    status,
                    "application/json",
                    &[("Content-Encoding", name)],
                    &body,
                )
                .await;
            }
            Step::Packed(name, body) => {
                let (status, _) = carry_out(upstream, request, made, at_arrival);
                return send(
                    wire,
                    status,
                    "application/json",
                    &[("Content-Encoding", name)],
                    &body,
                )
                .await;
            }
            Step::Showing(fields) => {
                let (status, mut body) = carry_out(upstream, request, made, at_arrival);
                for name in CHANGEABLE {
                    if let Some(booking) = body.as_object_mut() {
                        let _ = booking.remove(name);
                        booking
                            .extend(fields.get(name).map(|value| (name.to_owned(), value.clone())));
                    }
                }
                return send_json(wire, status, &body, &[]).await;
            }
            Step::Status(status) => {
                return send_json(wire, status, &json!({"error": "scripted"}), &[]).await;
            }
            Step::Absent(status) => {
                return send_json(wire, status, &no_such_booking(request), &[]).await;
            }
            Step::Refuse(status, words) => {
                return send_json(wire, status, &json!({"message": words}), &[]).await;
            }
            Step::Busy(status, after) => {
                return send_json(
                    wire,
                    status,
                    &json!({"error": "scripted"}),
                    &[("Retry-After", after)],
                )
                .await;
            }
            Step::Page(status) => {
                return send(wire, status, "text/html", &[], b"<html><body>gateway</body></html>")
                    .await;
            }
            Step::Raw(status, media_type, headers, body) => {
                return send(wire, status, media_type, headers, body.as_bytes()).await;
            }
            Step::Redirect(status, to) => {
                return send_json(wire, status, &json!({}), &[("Location", &to)]).await;
            }
            Step::Silence => {
                tokio::time::sleep(Duration::from_secs(120)).await;
                return Ok(false);
            }
            Step::Close => return Ok(false),
            Step::Reset => {
                let _ = wire.stream.set_zero_linger();
                return Ok(false);
            }
            Step::Half => {
                let body = to_json(&made.unwrap_or_else(|| book(upstream, request)))
                    .to_string()
                    .into_bytes();
                let response = response(201, "application/json", &[], &body);
                wire.write(&response[..response.len() - body.len() / 2]).await?;
                return Ok(false);
            }
            Step::Garbage => {
                let _ = made.unwrap_or_else(|| book(upstream, request));
                return send(wire, 201, "application/json", &[], b"{\"booking_id\": \xff").await;
            }
            Step::Nameless => {
                let booking = made.unwrap_or_else(|| book(upstream, request));
                return send_json(wire, 201, &json!({"reference": booking.reference}), &[]).await;
            }
            Step::Endless => {
                let _ = made.unwrap_or_else(|| book(upstream, request));
                wire.write(
                    b"HTTP/1.1 201 Created\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
                ).await?;
                wire.write(b"10\r\n{\"booking_id\": \"\r\n").await?;
                // Stop after 64 MiB in case the reader never hangs up.
                for _ in 0..64 {
                    wire.write(b"100000\r\n").await?;
                    wire.write(&vec![b'x'; 1 << 20]).await?;
                    wire.write(b"\r\n").await?;
                }
                return Ok(false);
            }
            Step::Drip => {
                let body = to_json(&made.unwrap_or_else(|| book(upstream, request)))
                    .to_string()
                    .into_bytes();
                let response = response(201, "application/json", &[], &body);
                let (head, body) = response.split_at(response.len() - body.len());
                wire.write(head).await?;
                for byte in body {
                    wire.write(&[*byte]).await?;
                    tokio::time::sleep(Duration::from_millis(400)).await;
                }
                return Ok(true);
            }
            Step::Chatty => {
                let body = to_json(&made.unwrap_or_else(|| book(upstream, request)))
                    .to_string()
                    .into_bytes();
                return send(
                    wire,
                    201,
                    "application/json",
                    &[("Set-Cookie", "session=secret"), ("X-Internal", "secret")],
                    &body,
                )
                .await;
            }
        }
    }
    Ok(false)
}

/// Carries out the request and returns the status and body of the response.
fn carry_out(
    upstream: &Upstream,
    request: &Request,
    made: Option<Booking>,
    at_arrival: Option<Booking>,
) -> (u16, Value) {
    match request.method.as_str() {
        "POST" => return (201, to_json(&made.unwrap_or_else(|| book(upstream, request)))),
        "PATCH" | "DELETE" => change(upstream, request),
        _ => {}
    }
    let found = match request.method.as_str() {
        "GET" => at_arrival.filter(|b| upstream.inner().looks_up && !b.cancelled),
        "DELETE" => at_arrival.filter(|b| !b.cancelled),
        _ => {
            let is_strict = upstream.memory().change_keys.is_some();
            find(upstream, request).filter(|b| !(is_strict && b.cancelled))
        }
    };
    found.map_or_else(|| (404, no_such_booking(request)), |booking| (200, to_json(&booking)))
}

fn no_such_booking(request: &Request) -> Value {
    json!({"error": "no such booking", "reference": request.path.rsplit('/').next()})
}

/// Creates a booking, or returns the earlier one if keys are deduplicated and this key was used.
pub(super) fn book(upstream: &Upstream, request: &Request) -> Booking {
    let key = request.head.header("idempotency-key").unwrap_or_default().to_owned();
    let deduplicates = upstream.inner().deduplicates;
    let mut memory = upstream.memory();
    if let Some(earlier) =
        memory.bookings.iter().find(|b| deduplicates && !key.is_empty() && b.key == key)
    {
        return earlier.clone();
    }
    let text = |name: &str| request.body[name].as_str().unwrap_or_default().to_owned();
    let booking = Booking {
        booking_id: format!("BK-{}", uuid::Uuid::new_v4().simple()),
        reference: text("reference"),
        item_code: text("item_code"),
        key,
        details: request.body.clone(),
        cancelled: false,
    };
    memory.bookings.push(booking.clone());
    booking
}

fn find(upstream: &Upstream, request: &Request) -> Option<Booking> {
    let reference = request.path.rsplit('/').next().unwrap_or_default();
    upstream.memory().bookings.iter().find(|b| b.reference == reference).cloned()
}

fn change(upstream: &Upstream, request: &Request) {
    let reference = request.path.rsplit('/').next().unwrap_or_default();
    let key = request.head.header("idempotency-key").unwrap_or_default();
    let mut memory = upstream.memory();
    if request.method == "PATCH"
        && memory.change_keys.as_mut().is_some_and(|keys| !keys.insert(key.to_owned()))
    {
        return;
    }
    for booking in memory.bookings.iter_mut().filter(|b| b.reference == reference) {
        if request.method == "DELETE" {
            booking.cancelled = true;
            continue;
        }
        for name in CHANGEABLE {
            if let Some(value) = request.body.get(name) {
                booking.details[name] = value.clone();
            }
        }
    }
}

fn erase_absent_fields(upstream: &Upstream, request: &Request) {
    if let Some(reference) = request.body["reference"].as_str() {
        upstream.edit(reference, |booking| {
            for name in CHANGEABLE.into_iter().chain(["item_code", "reserved_by"]) {
                booking.details[name] = request.body[name].clone();
            }
        });
    }
}

fn to_json(booking: &Booking) -> Value {
    let mut value = booking.details.clone();
    value["booking_id"] = json!(booking.booking_id);
    value["reference"] = json!(booking.reference);
    value
}

async fn send_json(
    wire: &mut HttpConnection,
    status: u16,
    body: &Value,
    more: &[(&str, &str)],
) -> Result<bool> {
    send(wire, status, "application/json", more, body.to_string().as_bytes()).await
}

async fn send(
    wire: &mut HttpConnection,
    status: u16,
    media_type: &str,
    more: &[(&str, &str)],
    body: &[u8],
) -> Result<bool> {
    wire.write(&response(status, media_type, more, body)).await?;
    Ok(true)
}
