//! A gateway before the booking system of `accepted.rs`. It has outages, serves cancellations, and
//! knows whose bookings are active.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::Instant;

use super::common::booking_system::System;
use super::common::wire::{HttpConnection, Message, UnframedBody, response};

#[derive(Debug, Clone, Copy)]
pub enum Outage {
    /// 502. Every second booking is made all the same.
    BadGateway,
    /// 503 with `Retry-After`.
    Unavailable,
    Hang,
    /// One call in half a second passes, and the others get 429.
    RateLimit,
}

pub struct Gateway {
    system: Arc<System>,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    outage: Option<Outage>,
    calls: usize,
    last_passed: Option<Instant>,
    /// The guest of each booking that is active, by its reference.
    guests: HashMap<String, String>,
    /// The system behind the gateway would still show these bookings.
    deleted: HashSet<String>,
}

impl Gateway {
    pub fn to(system: &Arc<System>) -> Arc<Self> {
        Arc::new(Self { system: Arc::clone(system), state: Mutex::default() })
    }

    pub fn set_outage(&self, outage: Option<Outage>) {
        self.state().outage = outage;
    }

    pub fn guests(&self) -> BTreeSet<String> {
        self.state().guests.values().cloned().collect()
    }

    pub async fn serve_one(self: Arc<Self>, mut wire: HttpConnection) {
        while let Ok(request) = wire.read(UnframedBody::Empty).await {
            if wire.write(&self.answer(&request).await).await.is_err() {
                break;
            }
        }
    }

    async fn answer(&self, request: &Message) -> Vec<u8> {
        let page =
            |status, headers: &[(&str, &str)]| response(status, "text/html", headers, b"<p>");
        let (outage, is_even) = {
            let mut state = self.state();
            state.calls += 1;
            (state.outage, state.calls.is_multiple_of(2))
        };
        match outage {
            Some(Outage::BadGateway) => {
                if is_even {
                    self.forward(request).await;
                }
                page(502, &[])
            }
            Some(Outage::Unavailable) => page(503, &[("Retry-After", "10")]),
            Some(Outage::Hang) => std::future::pending().await,
            Some(Outage::RateLimit) if !self.may_pass() => page(429, &[("Retry-After", "1")]),
            Some(Outage::RateLimit) | None => self.forward(request).await,
        }
    }

    fn may_pass(&self) -> bool {
        let last_passed = &mut self.state().last_passed;
        let may_pass = last_passed.is_none_or(|at| at.elapsed() >= Duration::from_millis(500));
        if may_pass {
            *last_passed = Some(Instant::now());
        }
        may_pass
    }

    async fn forward(&self, request: &Message) -> Vec<u8> {
        if let Some((method, rest)) = request.start_line.split_once(" /bookings/") {
            let reference = rest.split(' ').next().unwrap_or_default();
            let mut state = self.state();
            if method == "DELETE" {
                state.guests.remove(reference);
                state.deleted.insert(reference.to_owned());
                return response(204, "application/json", &[], b"");
            }
            if state.deleted.contains(reference) {
                let absent = json!({"reference": reference}).to_string();
                return response(404, "application/json", &[], absent.as_bytes());
            }
        }
        let answer = self.system.answer(request).await;
        // That system books whatever it is sent.
        if let Ok(body) = serde_json::from_slice::<Value>(&request.body) {
            let text = |name: &str| body[name].as_str().unwrap_or_default().to_owned();
            self.state().guests.insert(text("reference"), text("reserved_by"));
        }
        answer
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}
