//! Records what a worker does for every combination of the facts that the rule for reported bookings
//! reads. A change of `reports.txt` is a change of that rule. `UPDATE_EXPECT=1` rewrites the file.

use std::fmt::Write as _;

use entity::key::{Doubt, State};
use entity::lifecycle::LeasedKey;
use jobs::engine::settle::policy::{Capabilities, Trigger};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;

use super::booking::{NO_BOOKING, Request, respond, respond_with_headers};
use super::world::{BOTH, DEDUPLICATION, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, start_worker};

/// The response to the booking. Every lookup gets "not found".
#[derive(Clone, Copy)]
enum Response {
    Whole(u16, &'static str),
    /// The connection closes in the middle of the body.
    CutOff(u16),
    UnknownCoding(u16),
    /// The previous attempt got a refusal with this status, and left it to be checked.
    InheritedRefusal(u16),
}

const RESPONSES: [(&str, Response); 19] = [
    ("200 with a foreign id", Response::Whole(200, r#"{"bookingId":1}"#)),
    ("200 with an id", Response::Whole(200, r#"{"id":1}"#)),
    ("201 pending", Response::Whole(201, r#"{"booking_id":1,"status":"pending"}"#)),
    ("200 with a warning", Response::Whole(200, r#"Warning {"booking_id":"1"}"#)),
    ("200 cut off", Response::CutOff(200)),
    ("200 in an unknown coding", Response::UnknownCoding(200)),
    ("201 without an id", Response::Whole(201, "{}")),
    ("201 with HTML", Response::Whole(201, "<html>")),
    ("201 cut off", Response::CutOff(201)),
    ("201 in an unknown coding", Response::UnknownCoding(201)),
    ("202", Response::Whole(202, "{}")),
    ("204", Response::Whole(204, "")),
    ("302", Response::Whole(302, "")),
    ("303", Response::Whole(303, "")),
    ("401", Response::Whole(401, "{}")),
    ("409", Response::Whole(409, "{}")),
    ("500", Response::Whole(500, "{}")),
    ("inherited 200", Response::InheritedRefusal(200)),
    ("inherited 409", Response::InheritedRefusal(409)),
];

/// What earlier attempts have left on the key.
#[derive(Clone, Copy)]
struct History {
    has_call_in_doubt: bool,
    has_mark: bool,
}

const HISTORIES: [(&str, History); 4] = [
    ("no earlier call", History { has_call_in_doubt: false, has_mark: false }),
    ("a call in doubt", History { has_call_in_doubt: true, has_mark: false }),
    ("a report", History { has_call_in_doubt: true, has_mark: true }),
    ("a report, but no call in doubt", History { has_call_in_doubt: false, has_mark: true }),
];

const CAPABILITIES: [(&str, Capabilities); 4] =
    [("both", BOTH), ("lookups", LOOKUP), ("deduplication", DEDUPLICATION), ("neither", NEITHER)];

async fn send(mut request: Request, response: Response) {
    match response {
        Response::Whole(status, body) => respond(request, status, body).await,
        Response::CutOff(status) => {
            let half = format!("HTTP/1.1 {status} Scripted\r\nContent-Length: 99\r\n\r\n{{");
            request.stream.write_all(half.as_bytes()).await.unwrap();
        }
        Response::UnknownCoding(status) => {
            respond_with_headers(request, status, "Content-Encoding: UTF-8\r\n", "{}").await;
        }
        Response::InheritedRefusal(_) => respond(request, 500, "{}").await,
    }
}

/// Returns a key that the release job has taken over. No earlier call can still take effect.
async fn key_with(world: &World, history: History, response: Response) -> LeasedKey {
    let first = world.claim().await;
    let sent_ms_ago = history.has_call_in_doubt.then_some(SETTLES_AFTER_MS + 1000);
    if history.has_mark {
        world.keys.store_doubt(&first.lease, &Doubt::ReportedCreated).await.unwrap();
    }
    if let Response::InheritedRefusal(status) = response {
        let refusal = json!({
            "attempt": 1, "ended_ms": 0, "unknown_send_age_ms": sent_ms_ago,
            "status": status, "detail": null, "reason": null,
        });
        world.keys.store_unchecked_refusal(&first.lease, &refusal.to_string()).await.unwrap();
    }
    world.take_over(&first, sent_ms_ago).await
}

/// Runs one attempt, and describes its calls and what it left.
async fn describe_attempt(
    world: &mut World,
    capabilities: Capabilities,
    history: History,
    response: Response,
) -> String {
    let leased = key_with(world, history, response).await;
    let settler = world.settler_with(capabilities, |_| {});
    let earlier_calls = world.booking.seen().len();
    let mut worker = start_worker(settler, leased.clone(), Trigger::Recovery { rebook: true });
    loop {
        tokio::select! {
            ended = &mut worker => { ended.unwrap(); break; }
            request = world.booking.next_request() => {
                match world.booking.methods().last().map(String::as_str) {
                    Some("GET") => respond(request, 404, NO_BOOKING).await,
                    _ => send(request, response).await,
                }
            }
        }
    }
    let calls = world.booking.methods().split_off(earlier_calls);
    let state = describe_key(world, &leased).await;
    world.execute(&format!("DELETE FROM idempotency_key WHERE {}", by_reference(&leased))).await;
    format!("[{}] {state}", calls.join(" "))
}

fn by_reference(leased: &LeasedKey) -> String {
    format!("reference = '{}'", leased.record.reference)
}

async fn describe_key(world: &World, leased: &LeasedKey) -> String {
    let Some(record) = world.record(leased).await else { return "unclaimed".into() };
    let state = match record.state {
        State::InProgress { .. } => "lease ended",
        State::OutcomeUnknown { next_check_at_ms: Some(_) } => "recheck",
        State::OutcomeUnknown { next_check_at_ms: None } => "operator",
        State::Completed { .. } => return "rejected".into(),
        State::Released { .. } => "released",
    };
    let has_mark = world.keys.marks(&record).await.unwrap().doubt == Some(Doubt::ReportedCreated);
    format!("{state}{}", if has_mark { " with report" } else { "" })
}

/// Responses with the same result share a line.
#[tokio::test]
#[ignore = "slow"]
async fn every_combination_of_facts_has_its_recorded_action() {
    let mut world = World::new().await;
    let mut text = String::new();
    for (system, capabilities) in CAPABILITIES {
        for (earlier, history) in HISTORIES {
            let mut results: Vec<(String, Vec<&str>)> = Vec::new();
            for (name, response) in RESPONSES {
                let result = describe_attempt(&mut world, capabilities, history, response).await;
                match results.iter_mut().find(|(known, _)| *known == result) {
                    Some((_, names)) => names.push(name),
                    None => results.push((result, vec![name])),
                }
            }
            writeln!(text, "{system}, after {earlier}").unwrap();
            for (result, names) in results {
                writeln!(text, "  {}\n    {result}", names.join(", ")).unwrap();
            }
        }
    }
    expect_test::expect_file!["reports.txt"].assert_eq(&text);
}
