//! In-house booking APIs, connected with the files of `docs/connect/rest.md`. The mock here has the
//! routes of that page's practice system, and two rows per page.

mod entered_ids;
mod health;
mod pace;
mod page_size;
mod paging;
mod refused_checks;
mod requests;
mod responses;
mod searches;
mod without_find;

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use crate::common::mock;
use crate::common::wire::{HttpConnection, Message, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::real_systems::Edits;
use crate::support::service::{Exit, Setup};

const TUTORIAL: &str = include_str!("../../../../../docs/connect/rest.md");
pub(super) const COMPLETE: &str = "body.results | length <= 1 and not (body.next | default(none))";
pub(super) const COMPLETE_FIELD: &str =
    "complete = \"= body.results | length <= 1 and not (body.next | default(none))\"";
pub(super) const LITERAL: (&str, &str) =
    ("\"= body.results | length <= 1 and not (body.next | default(none))\"", "true");
pub(super) const LISTED: (&str, &str) = ("[items.\"*\"]", "[items.A]");
pub(super) const BY_ROOM: (&str, &str) =
    ("query.reference = \"= reference\"", "query.room = \"= item_code\"");

/// The whole files of the page, in its order.
#[derive(Clone, Copy)]
pub(super) enum TutorialFile {
    Search,
    Deduplication,
    CancelById,
}

impl TutorialFile {
    pub(super) fn program(
        self,
        case: &Case,
        name: &'static str,
        port: u16,
        edits: Edits<'_>,
    ) -> Setup {
        let blocks = TUTORIAL.split("```");
        let files = blocks.filter_map(|block| block.strip_prefix("toml\n"));
        let mut text =
            files.filter(|it| it.starts_with("format")).nth(self as usize).unwrap().to_owned();
        for (old, new) in edits {
            assert!(text.contains(old), "the file has no {old}");
            text = text.replacen(old, new, 1);
        }
        let file = case.folder().join(format!("{}.toml", case.key()));
        std::fs::write(&file, text).unwrap();
        case.program(name)
            .unset("ABSENT_AFTER")
            .set("BOOKING_PROTOCOL", "rest")
            .set("BOOKING_MAPPING", file.display())
            .set("BOOKING_URL", format!("http://127.0.0.1:{port}"))
            .set("BOOKING_TOKEN", "practice")
            .set("BOOKING_TIMEOUT", "10s")
            .set("BOOKING_CONNECT_TIMEOUT", "8s")
            .set("ANSWER_WITHIN", "10s")
    }
}

pub(super) fn request() -> Value {
    json!({"item_code": "A", "quantity": 1, "reserved_by": "taro"})
}

#[track_caller]
pub(super) fn expect_failure(exit: &Exit, says: &str) {
    assert!(exit.status != Some(0) && exit.stderr.contains(says), "{says}: {exit:?}");
}

/// The line with the measured page size, exactly as the check has printed it. It must be the only
/// expression that the check advises.
pub(super) fn advised_line(checked: &Exit) -> Option<&str> {
    let line = checked.stdout.lines().find(|line| line.starts_with("complete = "))?;
    let output = format!("{}{}", checked.stdout, checked.stderr).replace("\"= true\"", "");
    assert_eq!(output.matches("complete = \"").count(), 1, "{output}");
    Some(line)
}

/// Moves the calls of all unknown keys before the in-flight window, and makes their rechecks due.
async fn end_in_flight_window(case: &Case) {
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let sql = "UPDATE idempotency_key SET next_look_at_ms = next_look_at_ms * 0 + 1 \
         WHERE state = 'outcome_unknown'";
    case.database.execute(sql).await;
}

/// Sends a request whose response gets lost. Rechecks after the in-flight window and a retry must
/// leave it unsettled.
pub(super) async fn expect_unsettled(case: &Case, service: &Service, key: &str) {
    expect_unsettled_request(case, service, key, &request()).await;
}

async fn expect_unsettled_request(case: &Case, service: &Service, key: &str, body: &Value) {
    assert!(!service.post(key, body).await.is_final());
    eventually("the key was rechecked twice", async || {
        end_in_flight_window(case).await;
        let record = service.key_record(key).await?;
        assert!(record["state"] != "released" && record["state"] != "completed", "{record}");
        (record["attempt"].as_u64()? > 4).then_some(())
    })
    .await;
    assert!(!service.post(key, body).await.is_final());
}

async fn expect_log(service: &Service, text: &str) {
    eventually(text, async || service.log().contains(text).then_some(())).await;
}

/// What goes wrong with a write.
enum Trouble {
    /// It takes effect, and gets no response.
    Hangs,
    /// It takes effect, and gets this status.
    StatusAfterEffect(u16),
    /// It has no effect, and gets this status.
    Status(u16),
    /// It has no effect, and gets this status and body.
    Responds(u16, Value),
}

#[derive(Default)]
struct MockState {
    rows: Vec<Value>,
    last_id: usize,
    reuses_ids: bool,
    /// The list has only `results`, without `count`.
    hides_count: bool,
    /// Further fields of the list.
    paging: Option<Value>,
    link: &'static str,
    troubles: VecDeque<Trouble>,
    /// The statuses of the next health checks. `None` gets no response.
    health: VecDeque<Option<u16>>,
    health_checks: usize,
    /// The method and the target of each other call.
    calls: Vec<String>,
}

impl MockState {
    fn respond(&mut self, request: &Message) -> Option<(u16, Value)> {
        let call = request.start_line.rsplit_once(' ').unwrap().0;
        if call == "GET /health/" {
            self.health_checks += 1;
            return Some((self.health.pop_front().unwrap_or(Some(200))?, json!({})));
        }
        self.calls.push(call.to_owned());
        if request.header("authorization") != Some("Token practice") {
            return Some((401, json!({"detail": "Invalid token."})));
        }
        // The list ignores every filter.
        if call.starts_with("GET") {
            let page = json!({"results": Vec::from_iter(self.rows.iter().take(2))});
            let count = (!self.hides_count).then_some(self.rows.len());
            let mut page = changed(&page, json!({"count": count}));
            for (name, value) in self.paging.iter().flat_map(|it| it.as_object().unwrap()) {
                page[name] = value.clone();
            }
            return Some((200, page));
        }
        let trouble = self.troubles.pop_front();
        if let Some(Trouble::Status(status)) = trouble {
            return Some((status, json!({})));
        }
        if let Some(Trouble::Responds(status, body)) = trouble {
            return Some((status, body));
        }
        let reply = if call.starts_with("POST") { self.book(request) } else { self.cancel(call) };
        match trouble {
            Some(Trouble::Hangs) => None,
            Some(Trouble::StatusAfterEffect(status)) => Some((status, json!({}))),
            _ => Some(reply),
        }
    }

    fn book(&mut self, request: &Message) -> (u16, Value) {
        let key = request.header("idempotency-key");
        if let Some(first) = self.rows.iter().find(|row| key.is_some_and(|key| row["key"] == key)) {
            return (201, first.clone());
        }
        self.last_id = 1 + if self.reuses_ids { self.rows.len() } else { self.last_id };
        let sent = serde_json::from_slice(&request.body).unwrap();
        let row = changed(&sent, json!({"id": self.last_id, "key": key}));
        self.rows.push(row.clone());
        (201, row)
    }

    fn cancel(&mut self, call: &str) -> (u16, Value) {
        match self.rows.iter().position(|row| call == format!("DELETE /bookings/{}/", row["id"])) {
            Some(at) => (200, self.rows.remove(at)),
            None => (404, json!({"detail": "No Booking matches the given query."})),
        }
    }
}

async fn serve(state: Arc<Mutex<MockState>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let Some((status, body)) = state.lock().unwrap().respond(&request) else { continue };
        let count = state.lock().unwrap().rows.len();
        let link = state.lock().unwrap().link;
        let headers = [
            ("Link", link),
            ("X-Has-More", if count > 2 { "True" } else { "false" }),
            ("X-More", if count > 2 { "yes" } else { "no" }),
            ("X-Offset", "1"),
            ("X-Limit", "2"),
            ("X-Total", &count.to_string()),
        ];
        let reply = response(status, "application/json", &headers, body.to_string().as_bytes());
        let _ = wire.write(&reply).await;
    }
}

struct OwnSystem<'a> {
    case: &'a Case,
    file: TutorialFile,
    state: Arc<Mutex<MockState>>,
    port: u16,
}

impl<'a> OwnSystem<'a> {
    async fn start(case: &'a Case, file: TutorialFile) -> Self {
        let state = Arc::default();
        Self { case, file, port: mock::serve(&state, serve).await, state }
    }

    /// The same system under a second URL.
    async fn moved(&self) -> Self {
        Self {
            port: mock::serve(&self.state, serve).await,
            state: Arc::clone(&self.state),
            ..*self
        }
    }

    fn state(&self) -> MutexGuard<'_, MockState> {
        self.state.lock().unwrap()
    }

    fn count(&self) -> usize {
        self.state().rows.len()
    }

    fn calls(&self) -> Vec<String> {
        self.state().calls.clone()
    }

    fn set_other_bookings(&self, count: usize) {
        self.state().rows = vec![json!({"id": 99, "reference": "theirs"}); count];
    }

    fn program(&self, name: &'static str, edits: Edits<'_>) -> Setup {
        self.file.program(self.case, name, self.port, edits)
    }

    async fn run(&self, command: &str, edits: Edits<'_>) -> Exit {
        self.program("reservation-ctl", edits).arguments(command.split(' ')).run().await
    }

    /// Kills the server after its call has taken effect, and ends its lease.
    async fn kill_during(&self, service: &Service, request: crate::support::client::Request) {
        self.state().troubles.push_back(Trouble::Hangs);
        let waiting = tokio::spawn(request.attempt());
        eventually("the call arrives", async || self.state().troubles.is_empty().then_some(()))
            .await;
        service.kill_9();
        let _ = waiting.await;
        self.case.expire_leases().await;
    }

    /// Runs the release job as cron does, and returns the states of all keys, oldest first.
    async fn cron(&self, edits: Edits<'_>) -> Vec<String> {
        self.program("jobs", edits).arguments(["--once", "--job", "release"]).run().await;
        let states = "SELECT state AS name FROM idempotency_key ORDER BY created_at_ms";
        self.case.database.texts(states).await
    }
}
