//! Records what a worker does for every combination of the facts that the rule for reported bookings
//! reads. A change of `reports.txt` is a change of that rule. `UPDATE_EXPECT=1` rewrites the file.

use std::fmt::Write as _;
use std::sync::Arc;

use async_trait::async_trait;
use entity::key::{Doubt, State};
use entity::lifecycle::LeasedKey;
use entity::tables::reservation::Details;
use jobs::booking::adapter::{Adapter, Lookup, WriteReply};
use jobs::booking::http::HttpBookingSystem;
use jobs::booking::{Context, Created, NewBooking, Standing};
use jobs::engine::settle::policy::{Capabilities, Trigger};
use serde_json::json;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;

use super::booking::{respond, respond_with_headers};
use super::world::{
    BOTH, DEDUPLICATION, LOOKUP, NEITHER, SETTLES_AFTER_MS, World, http_settings, start_worker,
};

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

const RESPONSES: [(&str, Response); 18] = [
    ("200 with a foreign id", Response::Whole(200, r#"{"bookingId":1}"#)),
    ("200 with an id", Response::Whole(200, r#"{"id":1}"#)),
    ("200 garbled", Response::Whole(200, r#"Warning {"booking_id":"1"}"#)),
    ("200 cut off", Response::CutOff(200)),
    ("200 in an unknown coding", Response::UnknownCoding(200)),
    ("201 without an id", Response::Whole(201, "{}")),
    ("201 garbled", Response::Whole(201, "<html>")),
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

/// Gives the same results as the adapter of our protocol, but has the properties of any other.
#[derive(Debug)]
struct OtherAdapter(HttpBookingSystem);

#[async_trait]
impl Adapter for OtherAdapter {
    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        Adapter::create(&self.0, new, context).await
    }

    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply {
        Adapter::change(&self.0, context, key, details).await
    }

    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply {
        Adapter::cancel(&self.0, context, key).await
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        Adapter::look_up(&self.0, context).await
    }

    async fn standing(
        &self,
        context: &Context<'_>,
    ) -> Result<Standing, jobs::booking::adapter::Fault> {
        Adapter::standing(&self.0, context).await
    }
}

async fn send(mut request: TcpStream, response: Response) {
    match response {
        Response::Whole(status, body) => respond(request, status, body).await,
        Response::CutOff(status) => {
            let half = format!("HTTP/1.1 {status} Scripted\r\nContent-Length: 99\r\n\r\n{{");
            request.write_all(half.as_bytes()).await.unwrap();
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

/// Runs one attempt, and describes its calls and what it left. The number of its statements shows
/// whether it has read the proof, which takes two.
async fn describe_attempt(
    world: &mut World,
    adapter: &Arc<dyn Adapter>,
    capabilities: Capabilities,
    history: History,
    response: Response,
) -> String {
    let leased = key_with(world, history, response).await;
    let settler = world.settler_for_adapter(Arc::clone(adapter), capabilities, |_| {});
    let (earlier_calls, earlier_statements) =
        (world.booking.seen().len(), world.keys.db().statements());
    let mut worker = start_worker(settler, leased.clone(), Trigger::Recovery { rebook: true });
    loop {
        tokio::select! {
            ended = &mut worker => { ended.unwrap(); break; }
            request = world.booking.next_request() => {
                match world.booking.methods().last().map(String::as_str) {
                    Some("GET") => respond(request, 404, "{}").await,
                    _ => send(request, response).await,
                }
            }
        }
    }
    let statements = world.keys.db().statements() - earlier_statements;
    let calls = world.booking.methods().split_off(earlier_calls);
    let state = describe_key(world, &leased).await;
    world.execute(&format!("DELETE FROM idempotency_key WHERE {}", by_reference(&leased))).await;
    format!("[{}] {state}, {statements} statements", calls.join(" "))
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

/// Describes every case for one adapter. Responses with the same result share a line.
async fn describe_all(adapter_of: fn(HttpBookingSystem) -> Arc<dyn Adapter>) -> String {
    let (mut unproven, mut proven) = (World::new().await, World::new().await);
    proven.confirmed_reservation().await;
    let adapter_for = |world: &World| {
        adapter_of(HttpBookingSystem::new(&http_settings(&world.booking.url)).unwrap())
    };
    let adapters = (adapter_for(&unproven), adapter_for(&proven));
    let mut text = String::new();
    for (system, capabilities) in CAPABILITIES {
        for (earlier, history) in HISTORIES {
            let mut results: Vec<(String, Vec<&str>)> = Vec::new();
            for (name, response) in RESPONSES {
                let (without, with) = tokio::join!(
                    describe_attempt(&mut unproven, &adapters.0, capabilities, history, response),
                    describe_attempt(&mut proven, &adapters.1, capabilities, history, response),
                );
                let result =
                    if without == with { with } else { format!("{without}; with proof: {with}") };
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
    text
}

#[tokio::test]
#[ignore = "slow"]
async fn every_combination_of_facts_has_its_recorded_action() {
    let (own, other) = tokio::join!(
        describe_all(|system| Arc::new(system)),
        describe_all(|system| Arc::new(OtherAdapter(system))),
    );
    let text = format!("# Our protocol\n{own}\n# Another adapter\n{other}");
    expect_test::expect_file!["reports.txt"].assert_eq(&text);
}
