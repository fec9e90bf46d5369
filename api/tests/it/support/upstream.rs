//! A scripted booking system that records every request and booking.

use super::upstream_responses as answers;
use super::wait::{eventually, sleep_ms};
use crate::common::mock;
use crate::common::ports::free_port;
use crate::common::wire::{HttpConnection, Message, UnframedBody};
use serde_json::Value;
use std::collections::{HashMap, HashSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use tokio::sync::watch;

/// One step in handling a request. A script is a list of steps, and the first step that responds
/// ends it.
#[derive(Clone, Debug)]
pub enum Step {
    /// Waits this many milliseconds.
    Delay(u64),
    /// Waits until the test opens the barrier with this name.
    Barrier(&'static str),
    /// Carries out the request without responding yet.
    Book,
    /// Writes null into each field that a PATCH leaves out, without responding yet.
    EraseAbsent,
    /// Carries out the request and responds.
    Answer,
    /// Like `Answer`, but with 200 instead of 201.
    Answer200,
    /// Like `Answer`, but in this content coding.
    Coded(&'static str),
    /// Carries out the request but responds with this body, labelled with this content coding.
    Packed(&'static str, Arc<Vec<u8>>),
    /// Responds with the booking. Of the fields that a PATCH can change, it shows only these.
    Showing(Value),
    /// Responds with this status, and with JSON that says nothing. So a 404 is bare.
    Status(u16),
    /// Says with this status that there is no such booking, and names the reference.
    Absent(u16),
    /// Responds with this status and these words.
    Refuse(u16, &'static str),
    /// Responds with this status and `Retry-After`.
    Busy(u16, &'static str),
    /// Responds with this status and an HTML page, like a gateway.
    Page(u16),
    /// Responds with this status, media type, further headers and body.
    Raw(u16, &'static str, &'static [(&'static str, &'static str)], String),
    /// Redirects to this address.
    Redirect(u16, String),
    /// Never responds.
    Silence,
    Close,
    Reset,
    /// Books, but sends only half of the response.
    Half,
    /// Books, but responds with invalid JSON.
    Garbage,
    /// Books, but responds without a `booking_id`.
    Nameless,
    /// Books, but the response never ends.
    Endless,
    /// Books, but sends the response one byte at a time.
    Drip,
    /// Books and responds with headers that our callers must not see.
    Chatty,
}

/// A server looks this up once after its start, at a moment that no test controls.
pub const START_CHECK: &str = "/bookings/00000000-0000-7000-8000-000000000000";

/// One script per request, in turn. The last one is used for all further requests.
type Scripts = VecDeque<Vec<Step>>;

#[derive(Clone, Debug)]
pub struct Booking {
    pub booking_id: String,
    pub reference: String,
    pub item_code: String,
    pub key: String,
    pub details: Value,
    pub cancelled: bool,
}

#[derive(Clone, Debug)]
pub struct Request {
    pub method: String,
    pub path: String,
    pub head: Message,
    pub body: Value,
}

#[derive(Default)]
pub(super) struct UpstreamState {
    requests: Vec<Request>,
    pub(super) bookings: Vec<Booking>,
    posts: HashMap<String, Scripts>,
    lookups: Scripts,
    changes: Scripts,
    /// The keys of the PATCH requests that were applied. `None`: the system ignores these keys.
    pub(super) change_keys: Option<HashSet<String>>,
    start_check: Vec<Step>,
    start_checks: usize,
    barriers: HashMap<&'static str, watch::Sender<bool>>,
}

/// The booking system. Clones share it.
#[derive(Clone)]
pub struct Upstream(Arc<Inner>);

pub(super) struct Inner {
    port: u16,
    /// Whether repeated POSTs with one key book only once.
    pub(super) deduplicates: bool,
    /// Whether lookups find bookings. If not, every lookup gets 404.
    pub(super) looks_up: bool,
    server: mock::Server,
    not_reading: watch::Sender<bool>,
    memory: Mutex<UpstreamState>,
}

impl Upstream {
    pub async fn start(deduplicates: bool, looks_up: bool) -> Self {
        let memory = Mutex::new(UpstreamState::default());
        let upstream = Self(Arc::new(Inner {
            port: free_port(),
            deduplicates,
            looks_up,
            server: mock::Server::default(),
            not_reading: watch::Sender::new(false),
            memory,
        }));
        upstream.open().await;
        upstream
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.0.port)
    }

    pub fn deduplicates(&self) -> bool {
        self.0.deduplicates
    }

    pub fn looks_up(&self) -> bool {
        self.0.looks_up
    }

    /// Sets the scripts for successive POSTs of this item. Without scripts they book normally.
    pub fn on_post(&self, item: &Value, scripts: impl IntoIterator<Item = Vec<Step>>) {
        let item = item["item_code"].as_str().expect("a body with an item_code").to_owned();
        self.memory().posts.insert(item, scripts.into_iter().collect());
    }

    /// Sets the scripts for successive lookups.
    pub fn on_lookup(&self, scripts: impl IntoIterator<Item = Vec<Step>>) {
        self.memory().lookups = scripts.into_iter().collect();
    }

    /// Sets the script for the lookup after a server's start, which counts as no request.
    pub fn on_start_check(&self, script: Vec<Step>) {
        self.memory().start_check = script;
    }

    /// Sets the scripts for successive PATCH and DELETE requests.
    pub fn on_change(&self, scripts: impl IntoIterator<Item = Vec<Step>>) {
        self.memory().changes = scripts.into_iter().collect();
    }

    /// From now on, a PATCH with a known key has no effect, and one of a cancelled booking gets 404.
    pub fn apply_each_change_once(&self) {
        self.memory().change_keys = Some(HashSet::new());
    }

    pub fn open_barrier(&self, name: &'static str) {
        self.barrier(name).send_replace(true);
    }

    /// Waits for the lookup after a server's start, which has a connection of its own.
    pub async fn wait_for_start_check(&self) {
        eventually("the server checks the 404", async || {
            (self.memory().start_checks > 0).then_some(())
        })
        .await;
    }

    /// Accepts connections but reads nothing from them.
    pub fn stop_reading(&self) {
        self.0.not_reading.send_replace(true);
    }

    /// Reads again. Requests that were sent in the meantime are lost.
    pub fn resume_reading(&self) {
        self.0.server.cut_connections();
        self.0.not_reading.send_replace(false);
    }

    /// Cuts open connections and refuses new ones.
    pub async fn close(&self) {
        self.0.server.close().await;
        // A service that has not noticed yet would send a request on a closed connection, and not
        // know its outcome.
        sleep_ms(100).await;
    }

    pub async fn open(&self) {
        self.0.server.open(self.0.port, self, Self::serve).await;
    }

    /// The number of connections accepted so far.
    pub fn connections(&self) -> usize {
        self.0.server.accepted()
    }

    pub fn requests(&self, method: &str) -> Vec<Request> {
        self.memory().requests.iter().filter(|r| r.method == method).cloned().collect()
    }

    /// The number of requests received so far.
    pub fn request_count(&self) -> usize {
        self.memory().requests.len()
    }

    /// The POSTs received for the item of this body.
    pub fn posts(&self, item: &Value) -> Vec<Request> {
        self.requests("POST")
            .into_iter()
            .filter(|r| r.body["item_code"] == item["item_code"])
            .collect()
    }

    pub fn bookings(&self) -> Vec<Booking> {
        self.memory().bookings.clone()
    }

    /// Changes a booking without a request, as staff do.
    pub fn edit(&self, reference: &str, edit: impl FnOnce(&mut Booking)) {
        edit(self.memory().bookings.iter_mut().find(|b| b.reference == reference).unwrap());
    }

    /// Commits the first `POST` for this item, whose response was sent long ago.
    pub fn book_late(&self, item: &Value) {
        answers::book(self, &self.posts(item)[0]);
    }

    pub fn bookings_of(&self, item: &Value) -> Vec<Booking> {
        self.bookings()
            .into_iter()
            .filter(|b| Some(b.item_code.as_str()) == item["item_code"].as_str())
            .collect()
    }

    pub async fn wait_for_post(&self, item: &Value) -> Request {
        eventually("a POST arrives at the booking system", async || {
            self.posts(item).into_iter().next()
        })
        .await
    }

    pub async fn wait_for_booking(&self, item: &Value) -> Booking {
        eventually("the booking system books", async || self.bookings_of(item).into_iter().next())
            .await
    }

    pub(super) fn memory(&self) -> MutexGuard<'_, UpstreamState> {
        self.0.memory.lock().unwrap()
    }

    pub(super) fn inner(&self) -> &Inner {
        &self.0
    }

    fn barrier(&self, name: &'static str) -> watch::Sender<bool> {
        self.memory().barriers.entry(name).or_insert_with(|| watch::Sender::new(false)).clone()
    }

    pub(super) async fn pass_barrier(&self, name: &'static str) {
        let _ = self.barrier(name).subscribe().wait_for(|open| *open).await;
    }

    async fn serve(self, mut wire: HttpConnection) {
        loop {
            let _ = self.0.not_reading.subscribe().wait_for(|not_reading| !*not_reading).await;
            let Ok(head) = wire.read(UnframedBody::Empty).await else { return };
            let mut words = head.start_line.split(' ').map(str::to_owned);
            let (method, path) =
                (words.next().unwrap_or_default(), words.next().unwrap_or_default());
            let body = serde_json::from_slice(&head.body).unwrap_or_default();
            let request = Request { method, path, head, body };
            let script = self.memory().arrived(&request);
            if !answers::play(&self, &mut wire, &request, script).await.unwrap_or(false) {
                return;
            }
        }
    }
}

impl UpstreamState {
    /// Records the request and returns its script.
    fn arrived(&mut self, request: &Request) -> Vec<Step> {
        if request.path.ends_with(START_CHECK) {
            self.start_checks += 1;
            return self.start_check.clone();
        }
        self.requests.push(request.clone());
        let scripts = match request.method.as_str() {
            "POST" => self.posts.get_mut(request.body["item_code"].as_str().unwrap_or_default()),
            "GET" => Some(&mut self.lookups),
            _ => Some(&mut self.changes),
        };
        match scripts {
            Some(scripts) if scripts.len() > 1 => scripts.pop_front().unwrap_or_default(),
            Some(scripts) => scripts.front().cloned().unwrap_or_default(),
            None => Vec::new(),
        }
    }
}
