//! The callers of the drill. After the restore, they do what the page's message says.

use super::day::Story;
use super::operator::Notices;
use super::system::Staff;
use crate::common::seeded_rng::SeededRng;
use crate::support::client::Request;
use crate::support::prelude::*;

pub const ACCOUNTS: [&str; 2] = ["acme", "globex"];
pub const CHANGEABLE: [&str; 4] = ["quantity", "starts_at", "ends_at", "note"];

pub struct Order {
    pub story: Story,
    pub rng: SeededRng,
    pub is_ensure: bool,
    pub key: String,
    pub request: Value,
    /// The request with all later changes, also those that never arrived.
    pub wanted: Value,
    pub is_cancelled: bool,
    /// The id from a final response, or from the operator.
    pub id: Option<String>,
    /// The id of an earlier request, which the caller has cancelled after its 202.
    pub replaced_id: Option<String>,
    /// Without lookups, the service never learns of this booking again.
    pub is_left_to_staff: bool,
    account: usize,
    takes_id: bool,
}

impl Order {
    pub fn new(story: Story, is_ensure: bool, request: Value, mut rng: SeededRng) -> Self {
        Self {
            account: usize::from(rng.percent(50)),
            takes_id: rng.percent(50) && !matches!(story, Story::RetriedAfterRelease { .. }),
            key: uuid::Uuid::new_v4().to_string(),
            wanted: request.clone(),
            is_cancelled: false,
            id: None,
            replaced_id: None,
            is_left_to_staff: false,
            story,
            rng,
            is_ensure,
            request,
        }
    }

    pub fn guest(&self) -> String {
        self.request["reserved_by"].as_str().unwrap().to_owned()
    }

    fn path(&self) -> String {
        format!("/reservations/{}", self.id.as_deref().unwrap_or("none"))
    }
}

/// What a caller tells the operator about one request.
#[expect(clippy::struct_excessive_bools, reason = "each is the answer to one question")]
pub struct Record {
    pub account: &'static str,
    pub key: String,
    /// `None`: the request is unanswered.
    pub id: Option<String>,
    pub request: Value,
    pub is_ensure: bool,
    pub takes_id: bool,
    pub is_wanted: bool,
    pub is_from_before_backup: bool,
}

pub fn records(orders: &[Order]) -> Vec<Record> {
    let record = |order: &Order| Record {
        account: ACCOUNTS[order.account],
        key: order.key.clone(),
        id: order.id.clone(),
        request: order.request.clone(),
        is_ensure: order.is_ensure,
        takes_id: order.takes_id || order.is_cancelled,
        is_wanted: !order.is_cancelled,
        is_from_before_backup: matches!(
            order.story,
            Story::Early(_) | Story::NeverSettled(_) | Story::RetriedAfterRelease { .. }
        ),
    };
    orders.iter().map(record).collect()
}

pub struct Callers {
    pub service: Service,
    pub tokens: [String; 2],
}

/// Retries as long as the service asks for it.
pub async fn send(request: Request) -> Reply {
    eventually("a final response", async || {
        Some(request.clone().await).filter(|reply| !matches!(reply.status, 202 | 409 | 502 | 503))
    })
    .await
}

impl Callers {
    /// The ledger expects one response per key, which no restored database can promise.
    fn request(&self, order: &Order, method: &str, path: &str) -> Request {
        self.service.request(method, path).token(&self.tokens[order.account]).unchecked()
    }

    pub fn creation(&self, order: &Order) -> Request {
        let path = if order.is_ensure { "/reservations/ensure" } else { "/reservations" };
        self.request(order, "POST", path).raw_key(&order.key).json(&order.request)
    }

    pub fn change(&self, order: &Order, change: &Value) -> Request {
        let request = self.request(order, "PATCH", &order.path()).header("If-Match", "*");
        request.raw_key(uuid::Uuid::new_v4().to_string()).json(change)
    }

    pub fn cancellation(&self, order: &Order) -> Request {
        match order.is_ensure {
            true => self.cancellation_by_number(order),
            false => self.request(order, "DELETE", &order.path()),
        }
    }

    pub fn cancellation_by_number(&self, order: &Order) -> Request {
        let number = json!({"client_reference": order.request["client_reference"]});
        self.request(order, "POST", "/reservations/cancel").json(&number)
    }

    pub async fn read(&self, order: &Order) -> Value {
        send(self.request(order, "GET", &order.path())).await.json()
    }

    pub async fn book(&self, order: &mut Order) {
        order.id = send(self.creation(order)).await.json()["id"].as_str().map(str::to_owned);
    }

    pub async fn cancel_replaced(&self, order: &Order) {
        if let Some(id) = &order.replaced_id {
            send(self.request(order, "DELETE", &format!("/reservations/{id}"))).await;
        }
    }

    /// What "Limits" adds to the message without lookups.
    pub async fn leave_forgotten_orders_to(&self, staff: &Staff<'_>, orders: &mut [Order]) {
        for order in orders {
            let Some(id) = &order.id else { continue };
            order.is_left_to_staff = self.read(order).await["code"] == "not-found";
            match (order.is_left_to_staff, order.is_cancelled) {
                (true, true) => staff.cancel(id),
                (true, false) => staff.change(id, &order.wanted),
                (false, _) => {}
            }
        }
    }

    /// Steps 9 and 10.
    pub async fn repair_and_resume(&self, orders: &mut [Order], notices: &Notices) {
        let goes_on = |it: &&mut Order| !notices.held.contains(&it.key) && !it.is_left_to_staff;
        let mut orders = Vec::from_iter(orders.iter_mut().filter(goes_on));
        for order in &mut orders {
            order.id = order.id.take().or_else(|| notices.ids_by_key.get(&order.key).cloned());
        }
        together(orders.iter().map(|order| self.repair(order, notices))).await;
        let unanswered =
            orders.into_iter().filter(|order| order.id.is_none() && !order.is_cancelled);
        together(unanswered.map(|order| self.book(order))).await;
    }

    async fn repair(&self, order: &Order, notices: &Notices) {
        if let Some(times) = order.id.as_ref().and_then(|id| notices.moved.get(id)) {
            send(self.change(order, times)).await;
        }
        self.cancel_replaced(order).await;
        if order.is_cancelled {
            send(self.cancellation(order)).await;
        } else if order.wanted != order.request {
            let stored = self.read(order).await;
            let missing = CHANGEABLE.into_iter().filter(|name| stored[name] != order.wanted[name]);
            let change = Value::from_iter(missing.map(|name| (name, order.wanted[name].clone())));
            if change != json!({}) {
                send(self.change(order, &change)).await;
            }
        }
    }
}
