//! A booking system that takes a request first, and decides when the test says so. It makes its own
//! ids, and books a repeated request again.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};

use super::prelude::*;
use super::service::Setup;
use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};

pub const MAPPING: &str = r#"
format = 1
deduplicates = false
keeps_cancelled = false
absent_after = "10m"

[items.ROOM]
max_quantity = 9

[create]
method = "POST"
path = "/bookings"
json.reference = "= reference"
json.people = "= quantity"
json.from = "= starts_at"
json.until = "= ends_at"
json.note = "= note"
rules = [{ status = 200, is = "booked" }, { status = 202, is = "undecided" }, { status = 409, when = "= body.error", is = "refused" }]

[find]
method = "GET"
path = "/bookings"
query.reference = "= reference"
rules = [{ status = 200, is = "list", rows = "= body", complete = true }]

[booking]
reference = "= row.reference"
id = "= row.id"
state = "= row.state"
quantity = "= row.people"
starts_at = "= row.from"
ends_at = "= row.until"
note = "= row.note"

[change]
members = ["quantity", "starts_at", "ends_at", "note"]
method = "PATCH"
path = "/bookings/{booking_id}"
json.people = "= quantity"
json.from = "= starts_at"
json.until = "= ends_at"
json.note = "= note"
rules = [{ status = [200, 204], is = "done" }, { status = 409, when = "= body.error", is = "refused" }]

[cancel]
method = "DELETE"
path = "/bookings/{booking_id}"
rules = [{ status = 200, is = "done" }, { status = 409, when = "= body.error", is = "refused" }, { status = 403, is = "misconfigured" }]
"#;

/// How the system treats one request, instead of as usual.
#[derive(Clone, Debug)]
pub enum ScriptedAction {
    /// The row gets these fields too.
    Set(Value),
    /// The request has its effect, and gets this status without a body.
    Empty(u16),
    /// The request has no effect, and gets this status.
    Fail(u16),
    /// Another replica answers this search, with these rows.
    Show(Vec<Value>),
}

#[derive(Default)]
pub struct State {
    /// The id of a row is its index.
    pub rows: Vec<Value>,
    /// What the search shows instead.
    pub search: Option<Vec<Value>>,
    /// After so many more searches that find a row, none does.
    pub finds_left: Option<u8>,
    /// The header `Age` of every response.
    pub age: u64,
    /// After the next [`ScriptedAction::Fail`], a cache answers searches with this `Age` and these
    /// rows.
    pub cache_after_failure: Option<(u64, Vec<Value>)>,
    script: BTreeMap<&'static str, VecDeque<ScriptedAction>>,
    methods: Vec<String>,
}

/// Clones share the state.
#[derive(Clone)]
pub struct Rooms(Arc<Mutex<State>>, u16);

impl Rooms {
    pub async fn start() -> Self {
        let state = Arc::default();
        let port = mock::serve(&state, serve).await;
        Self(state, port)
    }

    pub fn program(&self, case: &Case, program: &'static str) -> Setup {
        let file = case.folder().join("rooms.toml");
        if !file.exists() {
            std::fs::write(&file, MAPPING).unwrap();
        }
        let setup = case.program(program).unset("ABSENT_AFTER").set("BOOKING_PROTOCOL", "rest");
        let setup = setup.set("BOOKING_MAPPING", file.display()).set("BOOKING_TIMEOUT", "2s");
        setup.set("BOOKING_URL", format!("http://127.0.0.1:{}", self.1))
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.1)
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap()
    }

    pub fn on(&self, method: &'static str, then: ScriptedAction) {
        self.state().script.entry(method).or_default().push_back(then);
    }

    pub fn forget_script(&self) {
        self.state().script.clear();
    }

    /// Staff change the row with this id.
    pub fn set(&self, id: usize, fields: Value) {
        merge(&mut self.state().rows[id], &fields);
    }

    pub fn decide(&self, id: usize, state: &str) {
        self.set(id, json!({"state": state}));
    }

    /// From now on the search shows the rows as they are now.
    pub fn lag(&self) {
        let mut state = self.state();
        state.search = Some(state.rows.clone());
    }

    pub fn calls(&self, method: &str) -> usize {
        self.state().methods.iter().filter(|one| *one == method).count()
    }

    /// The state of each row.
    pub fn states(&self) -> Vec<String> {
        self.state().rows.iter().map(|row| row["state"].as_str().unwrap().to_owned()).collect()
    }
}

fn merge(row: &mut Value, fields: &Value) {
    row.as_object_mut().unwrap().extend(fields.as_object().cloned().unwrap_or_default());
}

async fn serve(state: Arc<Mutex<State>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let words = Vec::from_iter(request.start_line.split(' '));
        let body = serde_json::from_slice(&request.body).unwrap_or_default();
        let (status, body) = state.lock().unwrap().answer(words[0], words[1], &body);
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let age = state.lock().unwrap().age.to_string();
        let _ = wire
            .write(&response(status, "application/json", &[("Age", &age)], body.as_bytes()))
            .await;
    }
}

impl State {
    fn answer(&mut self, method: &str, target: &str, body: &Value) -> (u16, Value) {
        self.methods.push(method.into());
        let then = self.script.get_mut(method).and_then(VecDeque::pop_front);
        if let Some(ScriptedAction::Fail(status)) = then {
            if let Some((age, rows)) = self.cache_after_failure.take() {
                (self.age, self.search) = (age, Some(rows));
            }
            return (status, json!({"error": true}));
        }
        if let Some(ScriptedAction::Show(rows)) = then {
            // A program that starts looks up an unused reference.
            if !target.ends_with(rows[0]["reference"].as_str().unwrap()) {
                self.script.entry("GET").or_default().push_front(ScriptedAction::Show(rows));
                return (200, json!([]));
            }
            return (200, rows.into());
        }
        let last = target.rsplit(['/', '=']).next().unwrap();
        let row = match method {
            "GET" => {
                let rows = self.search.as_ref().unwrap_or(&self.rows).iter();
                let shown =
                    rows.filter(|row| row["reference"] == last && row["state"] != "deleted");
                let mut shown = Vec::from_iter(shown.cloned());
                match &mut self.finds_left {
                    Some(0) => shown.clear(),
                    Some(left) if !shown.is_empty() => *left -= 1,
                    Some(_) | None => {}
                }
                return (200, shown.into());
            }
            "POST" => {
                self.rows.push(json!({"id": self.rows.len(), "state": "pending"}));
                self.rows.last_mut().unwrap()
            }
            _ => &mut self.rows[last.parse::<usize>().unwrap()],
        };
        if method == "DELETE" {
            row["state"] = "cancelled".into();
        } else if ["people", "from", "until"].iter().any(|name| row[name] != body[name]) {
            row["state"] = "pending".into();
        }
        merge(row, body);
        match then {
            Some(ScriptedAction::Empty(status)) => return (status, Value::Null),
            Some(ScriptedAction::Set(fields)) => merge(row, &fields),
            Some(ScriptedAction::Fail(_) | ScriptedAction::Show(_)) | None => {}
        }
        (200, row.clone())
    }
}
