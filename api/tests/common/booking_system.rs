//! The booking system of all benchmarks. It serves its queue in order, even if the sender has gone.

use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde_json::{Map, Value, json};
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::Instant;

use super::wire::{HttpConnection, Message, UnframedBody, response};

/// With [`SystemCapabilities::Instant`], a call for this item gets no response.
pub const HELD_ITEM: &str = "HELD-101";
/// With [`SystemCapabilities::Instant`], a call for this item takes [`SLOW_TAKES`].
pub const SLOW_ITEM: &str = "SLOW-101";
pub const SLOW_TAKES: Duration = Duration::from_secs(1);

/// What the booking system guarantees.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SystemCapabilities {
    /// It deduplicates and answers lookups.
    Both,
    Lookup,
    Neither,
    /// It answers all routes immediately, so that its own work is not what is measured.
    Instant,
}

#[derive(Clone, Copy)]
pub enum Slowdown {
    /// Each call takes ten times as long.
    Tenth,
    /// No call ends.
    Hang,
}

/// At most so many calls are accepted in any period of this length. Refused calls do not count.
#[derive(Clone, Copy)]
pub struct Quota {
    pub calls: usize,
    pub per: Duration,
}

/// Times count from the start of the traffic spike.
#[derive(Clone, Default)]
pub struct Limits {
    /// `None`: it serves any number of calls at the same time.
    pub workers: Option<usize>,
    pub takes: Duration,
    pub trouble: Option<(Slowdown, Range<Duration>)>,
    pub quota: Option<Quota>,
}

impl Limits {
    /// The time that these calls need if none is wasted and none comes late.
    pub fn least_time(&self, calls: usize) -> Duration {
        let mut schedule = CallScheduler::default();
        let (mut now, mut last_end, mut left) = (Duration::ZERO, Duration::ZERO, calls);
        while left > 0 {
            match schedule.accept(self, now) {
                Ok(end) => (last_end, left) = (last_end.max(end), left - 1),
                Err(wait) => now += wait,
            }
        }
        last_end
    }

    fn end_of_call(&self, start: Duration) -> Duration {
        match &self.trouble {
            Some((Slowdown::Tenth, during)) if during.contains(&start) => start + self.takes * 10,
            Some((Slowdown::Hang, during)) if during.contains(&start) => during.end + self.takes,
            _ => start + self.takes,
        }
    }
}

/// Decides at its arrival when a call ends. So a late timer on a busy machine does not lower the
/// capacity.
#[derive(Default)]
struct CallScheduler {
    /// When each worker that has had a call is free again.
    free_at: Vec<Duration>,
    /// The arrivals that count against the quota.
    accepted: VecDeque<Duration>,
}

impl CallScheduler {
    /// Returns when the call ends, or how long the quota is still used up.
    fn accept(&mut self, limits: &Limits, now: Duration) -> Result<Duration, Duration> {
        if let Some(Quota { calls, per }) = limits.quota {
            self.accepted.retain(|arrived| *arrived + per > now);
            if self.accepted.len() >= calls {
                return Err(self.accepted[0] + per - now);
            }
            self.accepted.push_back(now);
        }
        self.free_at.resize(limits.workers.unwrap_or(0), Duration::ZERO);
        let Some(free_at) = self.free_at.iter_mut().min() else {
            return Ok(limits.end_of_call(now));
        };
        *free_at = limits.end_of_call(now.max(*free_at));
        Ok(*free_at)
    }
}

/// What the booking system has seen.
#[derive(Clone, Default)]
pub struct CallCounts {
    pub sends: usize,
    pub lookups: usize,
    pub refused_with_429: usize,
    /// Calls that a worker has, or that wait for one.
    pub in_flight: usize,
    pub lookups_in_flight: usize,
    pub max_concurrent_lookups: usize,
    pub booked_at: Vec<Duration>,
    /// Bookings for a guest who had one already. Each key has a guest of its own.
    pub booked_twice: usize,
}

#[derive(Default)]
struct State {
    schedule: CallScheduler,
    counts: CallCounts,
    /// The id of each booking, by its reference.
    bookings: HashMap<String, usize>,
    guests: HashSet<String>,
    /// With [`SystemCapabilities::Instant`]: each booking as JSON, by its reference.
    shown: HashMap<String, Vec<u8>>,
    is_down: bool,
}

pub struct System {
    kind: SystemCapabilities,
    limits: Limits,
    began: Instant,
    state: Mutex<State>,
}

/// Opens a port whose backlog takes a whole traffic spike: connections must wait in the simulated
/// queue, not be dropped before it.
pub fn listen() -> std::io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(([127, 0, 0, 1], 0).into())?;
    socket.listen(4096)
}

impl System {
    pub fn new(kind: SystemCapabilities, limits: Limits, began: Instant) -> Arc<Self> {
        Arc::new(Self { kind, limits, began, state: Mutex::default() })
    }

    pub fn counts(&self) -> CallCounts {
        self.state().counts.clone()
    }

    /// Starts a system whose calls take this long, however many there are. Returns it and its URL.
    pub fn start(takes: Duration) -> (Arc<Self>, String) {
        Self::start_as(SystemCapabilities::Both, takes)
    }

    pub fn start_as(kind: SystemCapabilities, takes: Duration) -> (Arc<Self>, String) {
        let system = Self::new(kind, Limits { takes, ..Limits::default() }, Instant::now());
        let (serving, listener) = (Arc::clone(&system), listen().expect("a port"));
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        tokio::spawn(async move { serving.serve(listener).await });
        (system, url)
    }

    /// While it is down, it responds to everything with 503, but still makes every second booking.
    pub fn set_down(&self, is_down: bool) {
        let mut state = self.state();
        (state.is_down, state.counts.max_concurrent_lookups) = (is_down, 0);
    }

    /// Serves until it cannot accept a connection.
    pub async fn serve(self: &Arc<Self>, listener: TcpListener) -> std::io::Error {
        loop {
            match listener.accept().await {
                Ok((stream, _)) => {
                    tokio::spawn(Arc::clone(self).serve_one(HttpConnection::new(stream)))
                }
                Err(error) => return error,
            };
        }
    }

    /// Nothing reads from the connection during a call, so the call goes on if its sender hangs up.
    pub async fn serve_one(self: Arc<Self>, mut wire: HttpConnection) {
        while let Ok(request) = wire.read(UnframedBody::Empty).await {
            let answer = match self.kind {
                SystemCapabilities::Instant => self.instant_answer(&request).await,
                _ => self.answer(&request).await,
            };
            if wire.write(&answer).await.is_err() {
                break;
            }
        }
    }

    pub async fn answer(&self, request: &Message) -> Vec<u8> {
        let looked_up = looked_up(request);
        let new = serde_json::from_slice(&request.body).unwrap_or_default();
        if self.state().is_down {
            let mut state = self.state();
            state.counts.sends += usize::from(looked_up.is_none());
            if looked_up.is_none() && state.counts.sends.is_multiple_of(2) {
                self.book(&mut state, &new);
            }
            return response(503, "application/json", &[], b"{}");
        }
        match self.arrive(looked_up.is_some()) {
            Ok(end) => tokio::time::sleep_until(self.began + end).await,
            Err(wait) => {
                return response(
                    429,
                    "application/json",
                    &[("Retry-After", &wait.as_secs_f64().ceil().to_string())],
                    b"{}",
                );
            }
        }
        let mut state = self.state();
        state.counts.in_flight -= 1;
        state.counts.lookups_in_flight -= usize::from(looked_up.is_some());
        let (status, body) = match looked_up {
            None => (201, self.book(&mut state, &new)),
            Some(reference) => {
                match state
                    .bookings
                    .get(reference)
                    .filter(|_| self.kind != SystemCapabilities::Neither)
                {
                    Some(id) => (200, booking(*id, reference)),
                    None => (404, json!({"reference": reference})),
                }
            }
        };
        response(status, "application/json", &[], body.to_string().as_bytes())
    }

    /// Any other path gets 201, so it can also stand for a receiver or a collector.
    async fn instant_answer(&self, request: &Message) -> Vec<u8> {
        let json = |status, body: &[u8]| response(status, "application/json", &[], body);
        let mut words = request.start_line.split(' ');
        let (method, path) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        let Some(reference) = path.strip_prefix("/bookings") else { return json(201, b"") };
        let sent: Map<String, Value> = serde_json::from_slice(&request.body).unwrap_or_default();
        match sent.get("item_code").and_then(Value::as_str) {
            Some(HELD_ITEM) => return Vec::new(),
            Some(SLOW_ITEM) => tokio::time::sleep(SLOW_TAKES).await,
            _ => {}
        }
        let reference =
            reference.strip_prefix('/').or(sent.get("reference").and_then(Value::as_str));
        let reference = reference.unwrap_or_default().to_owned();
        let shown = &mut self.state().shown;
        let mut booking: Map<String, Value> = match (method, shown.get(&reference)) {
            ("POST", _) => {
                Map::from_iter([("booking_id".into(), format!("BK-{}", shown.len()).into())])
            }
            ("GET", Some(booking)) => return json(200, booking),
            (_, Some(booking)) => serde_json::from_slice(booking).unwrap_or_default(),
            (_, None) => return json(404, json!({"reference": reference}).to_string().as_bytes()),
        };
        booking.extend(sent);
        booking.insert(
            "status".into(),
            if method == "DELETE" { "cancelled" } else { "confirmed" }.into(),
        );
        let body = Value::from(booking).to_string().into_bytes();
        let answer = json(if method == "POST" { 201 } else { 200 }, &body);
        shown.insert(reference, body);
        answer
    }

    fn arrive(&self, is_lookup: bool) -> Result<Duration, Duration> {
        let State { schedule, counts, .. } = &mut *self.state();
        *(if is_lookup { &mut counts.lookups } else { &mut counts.sends }) += 1;
        let accepted = schedule.accept(&self.limits, self.began.elapsed());
        *(if accepted.is_ok() { &mut counts.in_flight } else { &mut counts.refused_with_429 }) += 1;
        counts.lookups_in_flight += usize::from(is_lookup && accepted.is_ok());
        counts.max_concurrent_lookups = counts.max_concurrent_lookups.max(counts.lookups_in_flight);
        accepted
    }

    fn book(&self, state: &mut State, request: &Value) -> Value {
        let [reference, guest] =
            ["reference", "reserved_by"].map(|name| request[name].as_str().unwrap_or_default());
        if let Some(id) =
            state.bookings.get(reference).filter(|_| self.kind == SystemCapabilities::Both)
        {
            return booking(*id, reference);
        }
        state.counts.booked_at.push(self.began.elapsed());
        let id = state.counts.booked_at.len();
        state.bookings.insert(reference.to_owned(), id);
        if !state.guests.insert(guest.to_owned()) {
            state.counts.booked_twice += 1;
        }
        booking(id, reference)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

/// The reference that this request looks up, if it is a lookup.
fn looked_up(request: &Message) -> Option<&str> {
    request.start_line.strip_prefix("GET /bookings/")?.split(' ').next()
}

fn booking(id: usize, reference: &str) -> Value {
    json!({"booking_id": format!("BK-{id}"), "reference": reference})
}
