//! The caller of one order. It hands each final response to the oracle, and fails with the order's
//! history.

use std::cell::{Cell, RefCell};
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};

use super::oracle::{Answer, values_of};
use super::{Simulation, StaffAction, System, Values};
use crate::support::client::Request;
use crate::support::prelude::*;

/// A wait ends after so many questions and not after some time, so a slow machine gets longer. The
/// pauses alone take more than a minute.
const MOST_POLLS: u32 = 50;
/// The database rounds its times to milliseconds.
const ROUNDING: Duration = Duration::from_millis(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// To this hour.
    Move(u64),
    /// To this quantity.
    Resize(u64),
}

impl Change {
    pub(super) fn by_staff(self) -> StaffAction {
        match self {
            Self::Move(hour) => StaffAction::Move(hour),
            Self::Resize(quantity) => StaffAction::Resize(quantity),
        }
    }

    pub fn shows_in(self, values: Values) -> bool {
        match self {
            Self::Move(hour) => values.start == Values::rounded(Values::hour(hour)),
            Self::Resize(quantity) => values.quantity == quantity,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub enum CancelRoute {
    ById,
    ByOrder,
}

/// A creation or a change, with its idempotency key.
pub struct KeyedRequest {
    key: String,
    change: Option<Change>,
}

impl KeyedRequest {
    pub fn creation() -> Self {
        Self { key: uuid::Uuid::new_v4().to_string(), change: None }
    }

    pub fn change(change: Change) -> Self {
        Self { change: Some(change), ..Self::creation() }
    }

    fn name(&self) -> String {
        self.change.map_or_else(|| "POST".to_owned(), |change| format!("PATCH {change:?}"))
    }
}

pub struct Caller<'a> {
    pub simulation: &'a Simulation<'a>,
    pub order: String,
    /// The values of the reservation, as the last response showed them.
    pub values: Cell<Values>,
    /// How many responses the oracle has judged.
    pub judged: Cell<usize>,
    /// A response has said that the order has no booking.
    pub has_ended: Cell<bool>,
    id: RefCell<String>,
    has_waited: Cell<bool>,
    requests: Cell<usize>,
}

impl<'a> Caller<'a> {
    pub(super) fn new(simulation: &'a Simulation<'a>, order: &str) -> Self {
        Self {
            simulation,
            order: order.to_owned(),
            values: Cell::new(Values::first()),
            judged: Cell::default(),
            has_ended: Cell::default(),
            id: RefCell::default(),
            has_waited: Cell::default(),
            requests: Cell::default(),
        }
    }

    /// Empty until a response has named the reservation.
    pub fn id(&self) -> String {
        self.id.borrow().clone()
    }

    pub fn staff(&self, act: StaffAction) {
        self.simulation.system().staff(&self.order, act);
    }

    #[track_caller]
    pub fn fail(&self, what: &str) -> ! {
        let system = self.simulation.system();
        let (profile, history) = (system.profile, system.history(&self.order));
        drop(system);
        panic!("{}: {what}\n{profile:?}\nreservation {}\n{history}\n", self.order, self.id());
    }

    /// Also fails if the system has got a write that it must never get.
    #[track_caller]
    pub fn require(&self, holds: bool, otherwise: &str) {
        let violation = self.simulation.system().order(&self.order).violation;
        if let Some(what) = violation.or((!holds).then_some(otherwise)) {
            self.fail(what);
        }
    }

    /// Asks, with growing pauses, until `ask` returns `Some`.
    pub async fn until<T>(&self, what: &str, mut ask: impl AsyncFnMut() -> Option<T>) -> T {
        let began = Instant::now();
        for _ in 0..MOST_POLLS {
            if let Some(value) = ask().await {
                return value;
            }
            sleep_ms((began.elapsed().as_millis() as u64 / 3).clamp(400, 2000)).await;
        }
        self.fail(&format!("waited in vain until {what}"))
    }

    /// Sends the request once. `None`: the connection broke.
    pub async fn send(&self, keyed: &KeyedRequest, prefer: Option<&str>) -> Option<Reply> {
        let period = |start: chrono::DateTime<chrono::Utc>| {
            let end = Values { start, ..Values::first() }.end();
            json!({"starts_at": start.to_rfc3339(), "ends_at": end.to_rfc3339()})
        };
        let patch = |body| self.server().patch(&self.id(), &keyed.key, "*", &body);
        let request = match keyed.change {
            Some(Change::Move(hour)) => patch(period(Values::hour(hour))),
            Some(Change::Resize(quantity)) => patch(json!({"quantity": quantity})),
            None => {
                let body = json!({
                    "item_code": "ROOM", "quantity": Values::first().quantity,
                    "reserved_by": self.order, "client_reference": self.order
                });
                self.server().post(&keyed.key, &changed(&body, period(Values::first().start)))
            }
        };
        let request = prefer.into_iter().fold(request, Request::prefer);
        let reply = self.exchange(&keyed.name(), request).await?;
        if reply.text().contains("waits for approval") {
            self.has_waited.set(true);
        }
        if self.id().is_empty() && !reply.is_final() {
            self.record(keyed).await;
        }
        Some(reply)
    }

    /// Repeats the request until it has a 202 or a final response.
    pub async fn hand_in(&self, keyed: &KeyedRequest) {
        self.until("the request is accepted", async || {
            let reply = self.send(keyed, Some("respond-async")).await?;
            (reply.status == 202 || reply.is_final()).then_some(())
        })
        .await;
        if self.id().is_empty() {
            self.record(keyed).await;
        }
    }

    /// Repeats the request until its response is final, and returns the status if that was true.
    pub async fn finish(&self, keyed: &KeyedRequest) -> u16 {
        let what = format!("{} has a final response", keyed.name());
        let ask = async || self.send(keyed, None).await.filter(Reply::is_final);
        let reply = self.until(&what, ask).await;
        self.judge_final(keyed, &reply).await
    }

    /// Sends the request once, and returns its status if it is final and true.
    pub async fn try_once(&self, keyed: &KeyedRequest) -> Option<u16> {
        let reply = self.send(keyed, None).await.filter(Reply::is_final)?;
        Some(self.judge_final(keyed, &reply).await)
    }

    async fn judge_final(&self, keyed: &KeyedRequest, reply: &Reply) -> u16 {
        // The response may be a replay. It had to be true when it was stored.
        let stored = self.record(keyed).await["completed_at"].as_str().map(|at| {
            let at = chrono::DateTime::parse_from_rfc3339(at).unwrap();
            Duration::from_millis(at.timestamp_millis().unsigned_abs())
        });
        let answer = match (keyed.change, reply.status) {
            (None, 201) => Answer::Booked { has_waited: self.has_waited.get() },
            (None, _) => Answer::NotBooked,
            (Some(change), 200) => Answer::Changed(change),
            (Some(change), _) => Answer::NotChanged(change),
        };
        let at = stored.unwrap_or_else(System::now);
        self.judge(answer, at - ROUNDING..=at + ROUNDING);
        if reply.status == 200 {
            self.values.set(values_of(&reply.json()));
        } else if reply.text().contains("The reservation is cancelled") {
            self.judge(Answer::Cancelled, at - ROUNDING..=at + ROUNDING);
        }
        reply.status
    }

    /// Waits until the service has settled the key by itself. Returns whether it has a response.
    pub async fn watch(&self, keyed: &KeyedRequest) -> bool {
        self.until(&format!("the key of {} is settled", keyed.name()), async || {
            match self.record(keyed).await["state"].as_str() {
                Some("in_progress" | "outcome_unknown") => None,
                state => Some(state == Some("completed")),
            }
        })
        .await
    }

    /// Sends a cancellation once, and returns its status if it is final.
    pub async fn try_cancel(&self, way: CancelRoute) -> Option<u16> {
        let order = json!({"client_reference": self.order});
        let request = match way {
            CancelRoute::ById => self.server().delete(&self.id()),
            CancelRoute::ByOrder => {
                self.server().request("POST", "/reservations/cancel").json(&order)
            }
        };
        let sent = System::now();
        let reply = self.exchange(&format!("cancel {way:?}"), request).await;
        let (status, now) = (reply.filter(Reply::is_final)?.status, System::now());
        match status {
            204 => self.judge(Answer::Cancelled, now..=now),
            _ => self.judge(Answer::NotCancelled, sent..=now),
        }
        Some(status)
    }

    pub async fn cancel(&self, way: CancelRoute) -> u16 {
        let what = "the cancellation has a final response";
        self.until(what, async || self.try_cancel(way).await).await
    }

    /// Asks once for a refresh that follows changes, and returns its result.
    pub async fn refresh(&self) -> Option<String> {
        let target = format!("/reservations/{}/refresh?follow=changes", self.id());
        let sent = System::now();
        let reply = self.exchange("refresh", self.server().request("POST", &target)).await;
        let body = reply.filter(|reply| reply.status == 200)?.json();
        self.values.set(values_of(&body["reservation"]));
        match body["result"].as_str()? {
            "changed" => self.judge(Answer::Refreshed(self.values.get()), sent..=System::now()),
            "cancelled" => self.judge(Answer::Cancelled, sent..=System::now()),
            _ => {}
        }
        body["result"].as_str().map(str::to_owned)
    }

    /// Asks once for the booking, and returns it if the response is a 200.
    pub async fn read_booking(&self) -> Option<Value> {
        let request = self.server().get(&format!("/reservations/{}/booking", self.id()));
        let reply = self.exchange("read the booking", request).await?;
        (reply.status == 200).then(|| reply.json())
    }

    /// Whether the reservation is what the system holds now.
    pub async fn agrees(&self) -> bool {
        let reservation = self.read(&format!("/reservations/{}", self.id())).await;
        let [status, quantity, start] =
            ["status", "quantity", "starts_at"].map(|name| &reservation[name]);
        let mut system = self.simulation.system();
        system.note(&self.order, format!("caller  GET: {status} {quantity} at {start}"));
        system.order(&self.order).agrees_with(&reservation)
    }

    /// Why the reservation is on the operator's list, if it is.
    pub async fn listed(&self) -> Option<String> {
        let id = Some(self.id()).filter(|id| !id.is_empty())?;
        let list = self.read("/operator/attention").await;
        let item = list["items"].as_array()?.iter().find(|item| item.to_string().contains(&id))?;
        item["cause"]["code"].as_str().map(str::to_owned)
    }

    /// The record of the key, or the problem that says that there is none.
    pub async fn record(&self, keyed: &KeyedRequest) -> Value {
        let operation = if keyed.change.is_some() { "change" } else { "create" };
        let target = format!("/idempotency-keys/{}?operation={operation}Reservation", keyed.key);
        let record = self.read(&target).await;
        if let Some(id) = record["reservation_id"].as_str() {
            self.id.replace(id.to_owned());
            self.simulation.system().assign(id, &self.order);
        }
        record
    }

    fn judge(&self, answer: Answer, period: RangeInclusive<Duration>) {
        let mut system = self.simulation.system();
        system.note_at(*period.end(), &self.order, format!("answer  {answer:?}"));
        system.order(&self.order).judged_at = System::now();
        let protocol = system.profile.protocol;
        let is_true = system.order(&self.order).bears_out(answer, period, protocol);
        drop(system);
        self.require(is_true, &format!("the answer {answer:?} was not true"));
        self.judged.set(self.judged.get() + 1);
        if matches!(answer, Answer::NotBooked | Answer::Cancelled) {
            self.has_ended.set(true);
        }
    }

    /// The servers take turns.
    fn server(&self) -> &Service {
        let servers = &self.simulation.servers;
        &servers[self.requests.replace(self.requests.get() + 1) % servers.len()]
    }

    async fn read(&self, target: &str) -> Value {
        self.until("a server responds", async || {
            let reply = self.server().get(target).unchecked().attempt().await.ok()?;
            matches!(reply.status, 200 | 404).then(|| reply.json())
        })
        .await
    }

    async fn exchange(&self, name: &str, request: Request) -> Option<Reply> {
        let began = Instant::now();
        self.simulation.system().order(&self.order).requests.push(System::now());
        let reply = request.attempt().await.ok();
        let got = reply.as_ref().map_or_else(
            || "no response".to_owned(),
            |reply| format!("{} {}", reply.status, reply.code().unwrap_or_default()),
        );
        let event = format!("caller  {name}, sent {:.2?} ago: {got}", began.elapsed());
        self.simulation.system().note(&self.order, event);
        self.require(reply.as_ref().is_none_or(|reply| reply.status != 500), "a request got 500");
        reply
    }
}
