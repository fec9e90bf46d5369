//! The booking system. The dice of each request decide how it misbehaves, but it keeps the
//! guarantees of its mode.

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use serde_json::json;

use super::behaviour::{Behaviour, EffectTiming, ResponseKind};
use super::booking_request::BookingRequest;
use super::bookings::{Booking, BookingStore, Response};
use super::calls::BookingCall;
use super::capacity::Capacity;
use super::common::seeded_rng::SeededRng;
use super::common::wire::{HttpConnection, UnframedBody, response};
use super::database::Database;
use super::forgotten;
use super::lease;
use super::ledger::Ledger;
use super::traps::{FaultPoint, FaultTraps};
use crate::common::mock;

/// The guarantees of a booking system.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SystemCapabilities {
    /// A repeated POST, PATCH or DELETE with the same key changes nothing.
    pub deduplicates: bool,
    /// Lookups find bookings. Otherwise every lookup gets 404.
    pub looks_up: bool,
    /// It guarantees to remember a key for `settings::REMEMBERED_MS` only.
    pub forgets: bool,
}

/// The booking system. Clones share it.
#[derive(Clone)]
pub struct BookingSystem(Arc<Inner>);

struct Inner {
    mode: SystemCapabilities,
    seed: u64,
    ledger: Arc<Ledger>,
    memory: Mutex<BookingStore>,
    capacity: Mutex<Capacity>,
    /// The period of faults has not begun or is over, so it responds normally.
    calm: AtomicBool,
    /// How it turns calls away, the pause after each one that it takes, and the end of that pause.
    rejects: Mutex<Option<(Behaviour, Duration, Instant)>>,
    /// The number of effects that are still pending.
    pending_effects: AtomicUsize,
    traps: FaultTraps,
    database: Arc<Database>,
}

impl BookingSystem {
    pub fn new(
        mode: SystemCapabilities,
        seed: u64,
        ledger: Arc<Ledger>,
        database: Arc<Database>,
    ) -> Self {
        let (memory, calm, pending_effects, traps) = (
            Mutex::default(),
            AtomicBool::new(true),
            AtomicUsize::default(),
            FaultTraps::default(),
        );
        let capacity = Mutex::new(Capacity::roll(&mut SeededRng::of(seed, "capacity")));
        Self(Arc::new(Inner {
            mode,
            seed,
            ledger,
            memory,
            capacity,
            calm,
            rejects: Mutex::default(),
            pending_effects,
            traps,
            database,
        }))
    }

    pub fn describe_capacity(&self) -> String {
        self.0.capacity.lock().unwrap().to_string()
    }

    pub fn traps(&self) -> &FaultTraps {
        &self.0.traps
    }

    /// Opens a separate port for one process, so that each call can be assigned to its process.
    /// Returns the address.
    pub async fn listen(&self, process: &str) -> String {
        let state = (self.clone(), process.to_owned());
        let port = mock::serve(&state, |(system, process), wire| async move {
            system.serve(wire, &process).await
        })
        .await;
        format!("127.0.0.1:{port}")
    }

    pub fn begin_faults(&self) {
        self.0.calm.store(false, Ordering::SeqCst);
    }

    /// Responds normally to everything from now on.
    pub fn calm_down(&self) {
        self.0.calm.store(true, Ordering::SeqCst);
    }

    pub fn bookings(&self) -> Vec<Booking> {
        self.memory().bookings.clone()
    }

    /// While `out` is set, bookings under this reference have no effect and their outcome stays
    /// unknown.
    pub fn set_out_of_order(&self, reference: &str, out: bool) {
        let mut memory = self.memory();
        if out {
            memory.out_of_order.insert(reference.to_owned());
        } else {
            memory.out_of_order.remove(reference);
        }
    }

    /// For `length`, it takes only one call after each `pause`. Returns false if it does so
    /// already.
    pub async fn reject(&self, how: Behaviour, pause: Duration, length: Duration) -> bool {
        let rejects = || self.0.rejects.lock().unwrap();
        if rejects().is_some() {
            return false;
        }
        *rejects() = Some((how, pause, Instant::now() + pause));
        tokio::time::sleep(length).await;
        *rejects() = None;
        true
    }

    /// An operator has said that nothing was booked under this reference, so it may be sent again.
    pub fn allow_another_send(&self, reference: &str) {
        self.memory().sends.record_not_found(reference);
    }

    /// While `behind` is set, lookups of this reference get the page of a gateway.
    pub fn set_behind_gateway(&self, reference: &str, behind: bool) {
        let mut memory = self.memory();
        if behind {
            memory.behind_gateway.insert(reference.to_owned());
        } else {
            memory.behind_gateway.remove(reference);
        }
    }

    /// Whether a POST with this reference or item got a response that, without proof, needs an
    /// operator.
    pub fn gave_unreadable_success(&self, name: &str) -> bool {
        self.memory()
            .unreadable_successes
            .iter()
            .any(|(reference, item)| reference == name || item == name)
    }

    /// Whether a request may still take effect.
    pub fn has_pending_effects(&self) -> bool {
        self.0.pending_effects.load(Ordering::SeqCst) > 0
            || self.memory().sends.has_pending_effects()
    }

    /// All POSTs received so far.
    pub fn sends(&self) -> Vec<BookingCall> {
        self.memory().sends.all().cloned().collect()
    }

    /// The call for this reference, or `None` if there were several.
    pub fn only_send(&self, reference: &str) -> Option<BookingCall> {
        self.memory().sends.only_one(reference)
    }

    fn memory(&self) -> MutexGuard<'_, BookingStore> {
        self.0.memory.lock().unwrap()
    }

    async fn serve(&self, mut wire: HttpConnection, process: &str) {
        while let Ok(message) = wire.read(UnframedBody::Empty).await {
            let request = BookingRequest::new(&message);
            let behaviour = self.behaviour(&request);
            self.0.ledger.count("booking system", format!("{} {}", request.method, behaviour.name));
            if !self.respond(&mut wire, &request, behaviour, process).await.unwrap_or(false) {
                return;
            }
        }
    }

    /// Depends on the item and on the number of earlier requests for it. So a seed gives the same
    /// behaviour on a slow machine, unless the queue is full.
    fn behaviour(&self, request: &BookingRequest) -> Behaviour {
        let (what, times) = self.memory().count_request(request);
        // This fault may outlast the period of faults. It ends by itself.
        if request.method == "GET" && self.memory().behind_gateway.contains(&request.reference) {
            return Behaviour::BEHIND_GATEWAY;
        }
        if self.0.calm.load(Ordering::SeqCst) {
            return Behaviour::GOOD;
        }
        if let Some((how, pause, until)) = &mut *self.0.rejects.lock().unwrap() {
            if Instant::now() < *until {
                return *how;
            }
            *until = Instant::now() + *pause;
        }
        let keeps_outcome_unknown = |memory: &BookingStore| {
            request.is_to_be_forgotten() && !memory.forgotten.contains(&request.text("reference"))
        };
        if request.method == "POST"
            && (self.memory().out_of_order.contains(&request.text("reference"))
                || keeps_outcome_unknown(&self.memory()))
        {
            return Behaviour::OUT_OF_ORDER;
        }
        let behaviour = Behaviour::roll(
            &mut SeededRng::of(self.0.seed, &format!("{what} {times}")),
            &request.method,
        );
        // `delay_until_forgotten` aims at a moment, which a queue would make it miss.
        if self.memory().to_be_forgotten.contains(&request.reference) {
            behaviour
        } else {
            self.queue(behaviour)
        }
    }

    /// Adds the time in the queue and with a worker, or refuses the request.
    fn queue(&self, behaviour: Behaviour) -> Behaviour {
        let Some((waits, in_all)) = self.0.capacity.lock().unwrap().accept() else {
            return Behaviour::QUEUE_FULL;
        };
        if !waits.is_zero() {
            self.0.ledger.count("checks", "calls that waited for a worker");
        }
        Behaviour { wait_ms: behaviour.wait_ms + in_all.as_millis() as u64, ..behaviour }
    }

    /// Records an arriving request. Returns the true response, whether the request will take
    /// effect, and, for a POST, whether its sender may assume that no earlier call is still in
    /// flight.
    fn record_arrival(
        &self,
        request: &BookingRequest,
        behaviour: Behaviour,
        process: &str,
    ) -> (Response, bool, bool) {
        let mut memory = self.memory();
        let refused = request.is_refused(behaviour) && !memory.is_repeated(self.0.mode, request);
        // A lookup reports the state at its arrival, even if the response is delayed.
        let truth = if refused {
            (409, json!({"error": "sold out"}))
        } else {
            memory.truth(self.0.mode, request)
        };
        let has_effect =
            request.method != "GET" && !refused && behaviour.effect != EffectTiming::None;
        let is_conclusive = memory.sends.is_conclusive(&request.text("reference"));
        match request.method.as_str() {
            "POST" => {
                if request.is_to_be_forgotten() {
                    memory.to_be_forgotten.insert(request.text("reference"));
                }
                let may_need_operator = match behaviour.response {
                    ResponseKind::Page(200) => true,
                    ResponseKind::Garbage => !self.0.mode.looks_up,
                    _ => false,
                };
                if may_need_operator {
                    memory
                        .unreadable_successes
                        .push((request.text("reference"), request.text("item_code")));
                }
                let outcome_unknown = !refused && !behaviour.reports_no_effect();
                if let Some(violation) = memory.sends.record_send(
                    self.0.mode,
                    request,
                    process,
                    has_effect,
                    outcome_unknown,
                    behaviour.reports_no_effect(),
                ) {
                    self.0.ledger.violation(violation);
                }
            }
            "GET"
                if self.0.mode.looks_up
                    && truth.0 == 404
                    && behaviour.response == ResponseKind::Truthful =>
            {
                memory.sends.record_not_found(&request.reference)
            }
            _ => {}
        }
        (truth, has_effect, is_conclusive)
    }

    /// Handles a request. Returns whether the connection stays open.
    async fn respond(
        &self,
        wire: &mut HttpConnection,
        request: &BookingRequest,
        behaviour: Behaviour,
        process: &str,
    ) -> std::io::Result<bool> {
        let (mut truth, has_effect, is_conclusive) =
            self.record_arrival(request, behaviour, process);
        if request.method != "GET" {
            let lease = lease::check_send(&self.0.database, &self.0.ledger, request, process).await;
            if self.0.mode.forgets && request.method == "POST" && !is_conclusive {
                forgotten::check_send(&self.0.ledger, request, process, lease.as_ref());
            }
        }
        let reference = request.text("reference");
        if request.method == "GET" && self.memory().to_be_forgotten.contains(&request.reference) {
            self.delay_until_forgotten(&request.reference).await;
        }
        if request.method == "POST" {
            self.0
                .traps
                .reach(&FaultPoint::Sent { reference: reference.clone() }, &reference, process)
                .await;
            if behaviour.fails_silently() && self.0.mode.deduplicates {
                self.0.traps.reach(&FaultPoint::Unknown, &reference, process).await;
            }
            if behaviour.loses_response() && self.0.mode.looks_up {
                self.0.traps.reach(&FaultPoint::Lost, &reference, process).await;
            }
        }
        tokio::time::sleep(Duration::from_millis(behaviour.wait_ms)).await;
        match behaviour.effect {
            EffectTiming::Late(ms) if has_effect => self.carry_out_later(request.clone(), ms),
            EffectTiming::Now if has_effect => truth = self.carry_out(request),
            EffectTiming::Late(_) | EffectTiming::Now | EffectTiming::None => {}
        }
        if request.method == "POST" && behaviour.response == ResponseKind::Truthful {
            match truth.0 {
                200 | 201 => self.0.traps.reach(&FaultPoint::Booked, &reference, process).await,
                _ if request.is_scarce() => {
                    self.0.traps.reach(&FaultPoint::Refused, &reference, process).await
                }
                _ => {}
            }
        }
        let body = truth.1.to_string().into_bytes();
        let (status, media_type, body) = match behaviour.response {
            ResponseKind::Truthful => (truth.0, "application/json", body),
            ResponseKind::Half => {
                let whole = response(truth.0, "application/json", &[], &body);
                wire.write(&whole[..whole.len() - body.len() / 2]).await?;
                return Ok(false);
            }
            ResponseKind::Garbage => {
                (truth.0, "application/json", b"{\"booking_id\": \xff".to_vec())
            }
            ResponseKind::Status(status) => {
                (status, "application/json", b"{\"error\": \"chaos\"}".to_vec())
            }
            ResponseKind::Page(status) => (status, "text/html", b"<html>gateway</html>".to_vec()),
            ResponseKind::Silence => {
                // This is longer than any caller waits. It still ends, so that the connection is
                // closed.
                tokio::time::sleep(Duration::from_secs(5)).await;
                return Ok(false);
            }
            ResponseKind::Close => return Ok(false),
            ResponseKind::Reset => {
                let _ = wire.stream.set_zero_linger();
                return Ok(false);
            }
        };
        let headers: &[_] = if matches!(behaviour.response, ResponseKind::Status(_)) {
            &[("Retry-After", "1")]
        } else {
            &[]
        };
        wire.write(&response(status, media_type, headers, &body)).await?;
        if request.method == "POST" && behaviour.response == ResponseKind::Truthful {
            self.memory().sends.answered(&reference);
        }
        Ok(true)
    }

    /// Delays the response to a lookup until the service may no longer rely on the key being
    /// remembered.
    async fn delay_until_forgotten(&self, reference: &str) {
        let age_ms =
            self.0.database.lease(reference).await.ok().flatten().map(|lease| lease.age_ms);
        if let Some(pause) = age_ms.and_then(forgotten::delay_for) {
            self.memory().forgotten.insert(reference.to_owned());
            tokio::time::sleep(pause).await;
        }
    }

    fn carry_out_later(&self, request: BookingRequest, ms: u64) {
        self.0.pending_effects.fetch_add(1, Ordering::SeqCst);
        let system = self.clone();
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_millis(ms)).await;
            system.carry_out(&request);
            system.0.pending_effects.fetch_sub(1, Ordering::SeqCst);
        });
    }

    fn carry_out(&self, request: &BookingRequest) -> Response {
        let (response, violation) = self.memory().carry_out(self.0.mode, request);
        if let Some(violation) = violation {
            self.0.ledger.violation(violation);
        }
        response
    }
}
