//! A booking system with limits. It serves its queue in order, even if the sender has gone.

use std::collections::{HashMap, HashSet, VecDeque};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::net::{TcpListener, TcpSocket};
use tokio::time::Instant;

use crate::common::wire::{Message, Unframed, Wire, response};

/// What the booking system promises.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// It deduplicates and answers lookups.
    Both,
    Lookup,
    Neither,
}

#[derive(Clone, Copy)]
pub enum Trouble {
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

/// Times count from the start of the rush.
#[derive(Clone)]
pub struct Limits {
    /// `None`: it serves any number of calls at once.
    pub workers: Option<usize>,
    pub takes: Duration,
    pub trouble: Option<(Trouble, Range<Duration>)>,
    pub quota: Option<Quota>,
}

impl Limits {
    /// The time that these calls need if none is wasted and none comes late.
    pub fn least_time(&self, calls: usize) -> Duration {
        let mut schedule = Schedule::default();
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
            Some((Trouble::Tenth, during)) if during.contains(&start) => start + self.takes * 10,
            Some((Trouble::Hang, during)) if during.contains(&start) => during.end + self.takes,
            _ => start + self.takes,
        }
    }
}

/// Decides at its arrival when a call ends. So a late timer on a busy machine does not lower the
/// capacity.
#[derive(Default)]
struct Schedule {
    /// When each worker that has had a call is free again.
    free_at: Vec<Duration>,
    /// The arrivals that count against the quota.
    accepted: VecDeque<Duration>,
}

impl Schedule {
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
pub struct Counts {
    pub sends: usize,
    pub lookups: usize,
    pub refused_with_429: usize,
    /// Calls that a worker has, or that wait for one.
    pub under_way: usize,
    pub booked_at: Vec<Duration>,
    /// Bookings for a guest who had one already. Each key has a guest of its own.
    pub booked_twice: usize,
}

#[derive(Default)]
struct State {
    schedule: Schedule,
    counts: Counts,
    /// The id of each booking, by its reference.
    bookings: HashMap<String, usize>,
    guests: HashSet<String>,
}

pub struct System {
    kind: Kind,
    limits: Limits,
    began: Instant,
    state: Mutex<State>,
}

/// Opens a port whose backlog takes a whole rush: connections must wait in the simulated queue, not
/// be dropped before it.
pub fn listen() -> std::io::Result<TcpListener> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(([127, 0, 0, 1], 0).into())?;
    socket.listen(4096)
}

impl System {
    pub fn new(kind: Kind, limits: Limits, began: Instant) -> Arc<Self> {
        Arc::new(Self { kind, limits, began, state: Mutex::default() })
    }

    pub fn counts(&self) -> Counts {
        self.state().counts.clone()
    }

    /// Serves until it cannot accept a connection.
    pub async fn serve(self: &Arc<Self>, listener: TcpListener) -> std::io::Error {
        loop {
            let mut wire = match listener.accept().await {
                Ok((stream, _)) => Wire::new(stream),
                Err(error) => return error,
            };
            let system = Arc::clone(self);
            tokio::spawn(async move {
                // Nothing reads from the connection during a call, so the call goes on if its
                // sender hangs up.
                while let Ok(request) = wire.read(Unframed::Empty).await {
                    if wire.write(&system.answer(&request).await).await.is_err() {
                        break;
                    }
                }
            });
        }
    }

    async fn answer(&self, request: &Message) -> Vec<u8> {
        let looked_up = request
            .start_line
            .strip_prefix("GET /bookings/")
            .and_then(|rest| rest.split(' ').next());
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
        state.counts.under_way -= 1;
        let (status, body) = match looked_up {
            None => (
                201,
                self.book(&mut state, &serde_json::from_slice(&request.body).unwrap_or_default()),
            ),
            Some(reference) => {
                match state.bookings.get(reference).filter(|_| self.kind != Kind::Neither) {
                    Some(id) => (200, booking(*id, reference)),
                    None => (404, json!({})),
                }
            }
        };
        response(status, "application/json", &[], body.to_string().as_bytes())
    }

    fn arrive(&self, is_lookup: bool) -> Result<Duration, Duration> {
        let State { schedule, counts, .. } = &mut *self.state();
        *(if is_lookup { &mut counts.lookups } else { &mut counts.sends }) += 1;
        let accepted = schedule.accept(&self.limits, self.began.elapsed());
        *(if accepted.is_ok() { &mut counts.under_way } else { &mut counts.refused_with_429 }) += 1;
        accepted
    }

    fn book(&self, state: &mut State, request: &Value) -> Value {
        let [reference, guest] =
            ["reference", "reserved_by"].map(|name| request[name].as_str().unwrap_or_default());
        if let Some(id) = state.bookings.get(reference).filter(|_| self.kind == Kind::Both) {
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

fn booking(id: usize, reference: &str) -> Value {
    json!({"booking_id": format!("BK-{id}"), "reference": reference})
}
