//! The rule of adoption: afterwards the original `ensure` gets 200, and `PATCH` and `DELETE` work.
//! It must hold for every text that the API accepts, with each protocol and each way to adopt.
//! `CHAOS_SEED` chooses other orders.

use super::adopt::restore_as_released;
use super::adopt_list::{APPLY, command_for_text, ensure};
use super::adopt_mapped::{START, write_mapping};
use super::adopt_octo;
use super::adopt_times::NO_APPROVALS;
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::common::seeded_rng::{SeededRng, seed};
use crate::support::prelude::*;
use crate::support::rooms::Rooms;
use crate::support::service::{Exit, Setup};

tests!(
    both [adopted_orders_work_with_a_mapping]
    sqlite [adopted_orders_work_with_our_protocol, adopted_orders_work_with_octo]
);

const ORDERS: usize = 30;
const END: &str = "2099-01-05T11:00:00Z";
const COLUMNS: [&str; 7] =
    ["id", "client_reference", "item_code", "reserved_by", "quantity", "starts_at", "ends_at"];

/// Texts consist of these. They mean something to a list, a spreadsheet, a shell or Unicode.
const PIECES: [&str; 30] = [
    "Taro",
    "山田太郎",
    "O'Brien",
    "007",
    "1042.0",
    "1,042",
    "NULL",
    "\\N",
    "(3 rows)",
    "--",
    " ",
    "\u{3000}",
    "\u{a0}",
    "\"",
    "'",
    "=",
    "=\"",
    ",",
    ";",
    "|",
    "{",
    "e\u{301}",
    "ｈ",
    "゛",
    "😀",
    "\u{202e}",
    "\t",
    "\n",
    "\r\n",
    "\u{1b}",
];

/// One protocol, with a booking system that speaks it.
enum System {
    Own(Upstream),
    Octo(Supplier),
    Mapped(Rooms),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Way {
    Csv,
    Json,
    KeysAdopt,
}

#[derive(Debug)]
struct LostOrder {
    request: Value,
    /// The 201.
    booked: Value,
    /// The times that the booking system shows, and so its export.
    shown_times: Value,
    way: Way,
}

async fn adopted_orders_work_with_our_protocol(case: &Case) {
    check_rule(case, System::Own(case.upstream().await)).await;
}

async fn adopted_orders_work_with_octo(case: &Case) {
    check_rule(case, System::Octo(Supplier::start(case, SYSTEMS[1]).await)).await;
}

async fn adopted_orders_work_with_a_mapping(case: &Case) {
    let items = "[items.TOUR]\nmax_quantity = 9\nforbids = ['ends_at']\n\
         [items.TICKET]\nmax_quantity = 9\nforbids = ['starts_at', 'ends_at']\n[items.ROOM]";
    write_mapping(case, &[NO_APPROVALS, ("[items.ROOM]", items)]);
    check_rule(case, System::Mapped(Rooms::start().await)).await;
}

async fn check_rule(case: &Case, system: System) {
    let service = system.program(case, "api").set("SCHEDULER", "off").start().await;
    let mut rng = SeededRng::of(seed(), "orders");
    let mut orders = Vec::<LostOrder>::new();
    while orders.len() < ORDERS {
        let request = system.random_request(&mut rng);
        if orders.iter().any(|it| it.request["client_reference"] == request["client_reference"]) {
            continue;
        }
        let booked = ensure(&service, &request).await.expect_created();
        let shown_times = system.show_in_its_own_way(&service, &booked, &mut rng).await;
        let way = *rng.one_of(&[Way::Csv, Way::Csv, Way::Csv, Way::Json, Way::KeysAdopt]);
        orders.push(LostOrder { request, booked, shown_times, way });
    }

    // The backup has the request of some orders, and nothing of the others.
    restore_as_released(case).await;
    for order in orders.iter().filter(|_| rng.percent(75)) {
        let id = order.cell("id");
        case.database
            .execute(&format!("DELETE FROM idempotency_key WHERE reference = '{id}'"))
            .await;
    }
    adopt_all(case, &system, &orders).await;

    for order in &orders {
        let id = order.cell("id");
        let again = ensure(&service, &order.request).await;
        assert_eq!((again.status, &again.json()["id"]), (200, &json!(id)), "{order:?} {again:?}");
        let change = service.patch(&id, &case.key(), &again.etag(), &json!({"quantity": 3})).await;
        assert_eq!(change.status, 200, "{order:?} {change:?}");
        service.delete(&id).await.expect_no_content();
    }
    assert_eq!(system.cancellations(&service).await, [true; ORDERS]);
}

async fn adopt_all(case: &Case, system: &System, orders: &[LostOrder]) {
    let by = |way| orders.iter().filter(move |order| order.way == way);
    let adopt_list = async |list: String| {
        command_for_text(case, system.program(case, "jobs"), &list, APPLY).run().await
    };
    if by(Way::Json).next().is_some() {
        let list = Value::from_iter(by(Way::Json).map(|order| order.booked.clone()));
        adopt_list(list.to_string()).await.expect_success();
    }

    // The caller marks an order number as exact only once the command has asked for that.
    let csv = |refusal: Option<&Exit>| {
        let rows = by(Way::Csv).map(|order| {
            let names_order = |line: &str| {
                line.contains("write it as =\"...\"") && line.ends_with(&order.cell("id"))
            };
            order.csv_row(refusal.is_some_and(|exit| exit.stdout.lines().any(names_order)))
        });
        format!("{}\r\n{}", COLUMNS.join(","), String::from_iter(rows))
    };
    let first = adopt_list(csv(None)).await;
    adopt_list(csv(Some(&first))).await.expect_success();

    for order in by(Way::KeysAdopt) {
        let flags = order.flags();
        let arguments = ["keys", "adopt", "--account=local", "--reason=restored"];
        let arguments = arguments.into_iter().chain(flags.iter().map(String::as_str));
        system.program(case, "jobs").arguments(arguments).run().await.expect_success();
    }
}

impl LostOrder {
    fn cell(&self, name: &str) -> String {
        match &self.booked[name] {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            number => number.to_string(),
        }
    }

    fn csv_row(&self, marks_number: bool) -> String {
        let cells = COLUMNS.map(|name| {
            let mut cell = self.cell(name);
            if (marks_number && name == "client_reference") || is_lost_by_trimming(&cell) {
                cell = format!("=\"{cell}\"");
            }
            format!("\"{}\"", cell.replace('"', "\"\""))
        });
        cells.join(",") + "\r\n"
    }

    /// The operator takes the times from the export.
    fn flags(&self) -> Vec<String> {
        let known = ["booking_id", "client_reference", "item_code", "reserved_by", "quantity"]
            .map(|name| (name, self.cell(name)));
        let times = ["starts_at", "ends_at"]
            .into_iter()
            .filter_map(|name| Some((name, self.shown_times[name].as_str()?.to_owned())));
        let flag = |(name, value): (&str, String)| format!("--{}={value}", name.replace('_', "-"));
        known.into_iter().chain(times).map(flag).chain([self.cell("id")]).collect()
    }
}

/// "Limits" says that CSV needs `="..."` around a text that is blank, or in quotation marks itself.
fn is_lost_by_trimming(text: &str) -> bool {
    let inner = text.trim();
    let opened = inner.strip_prefix("=\"").or_else(|| inner.strip_prefix('"'));
    (inner.is_empty() && !text.is_empty()) || opened.is_some_and(|rest| rest.ends_with('"'))
}

fn random_text(rng: &mut SeededRng) -> String {
    (0..rng.between(1, 4)).map(|_| *rng.one_of(&PIECES)).collect()
}

impl System {
    fn program(&self, case: &Case, name: &'static str) -> Setup {
        match self {
            Self::Own(upstream) => case
                .program(name)
                .set("BOOKING_URL", upstream.url())
                .set("BOOKING_PARTIAL_PATCH", true),
            Self::Octo(supplier) => adopt_octo::program(case, supplier, name),
            Self::Mapped(rooms) => rooms.program(case, name),
        }
        .set("BOOKING_TIMEOUT", "20s")
    }

    fn random_request(&self, rng: &mut SeededRng) -> Value {
        let (start, end) = (rng.percent(70).then_some(START), rng.percent(50).then_some(END));
        let day = format!("2099-01-{:02}", rng.between(1, 28));
        let (item_code, starts_at, ends_at) = match (self, rng.between(0, 3)) {
            (Self::Own(_), _) => (json!(random_text(rng)), json!(start), end),
            (Self::Octo(_), 0) => (json!("ROOM-101"), Value::Null, end),
            (Self::Octo(_), 1) => (json!("SUITE"), Value::Null, None),
            (Self::Octo(_), 2) => (json!("WALKING-TOUR"), json!(format!("{day}T10:00:00Z")), None),
            (Self::Octo(_), _) => (json!("MUSEUM"), json!(format!("{day}T02:30:00Z")), None),
            (Self::Mapped(_), 0) => (json!("TOUR"), json!(START), None),
            (Self::Mapped(_), 1) => (json!("TICKET"), Value::Null, None),
            (Self::Mapped(_), _) => (json!("ROOM"), json!(start), end),
        };
        json!({
            "item_code": item_code,
            "quantity": rng.between(1, 2),
            "reserved_by": random_text(rng),
            "client_reference": random_text(rng).replace(char::is_control, "-"),
            "starts_at": starts_at,
            "ends_at": ends_at,
            "note": rng.percent(30).then(|| random_text(rng)),
        })
    }

    /// Lets the system rewrite the guest, or choose the missing times. Returns the times that it
    /// shows afterwards.
    async fn show_in_its_own_way(
        &self,
        service: &Service,
        booked: &Value,
        rng: &mut SeededRng,
    ) -> Value {
        let text = |name: &str| booked[name].as_str();
        match self {
            Self::Own(_) => json!({"starts_at": text("starts_at"), "ends_at": text("ends_at")}),
            Self::Octo(supplier) => {
                let (id, guest) = (text("id").unwrap(), text("reserved_by").unwrap());
                if rng.percent(50) {
                    adopt_octo::compose_name(supplier, service, id, guest).await;
                }
                json!({"starts_at": text("starts_at")})
            }
            Self::Mapped(rooms) => {
                // A day ticket ends when it starts.
                let end = text("ends_at").unwrap_or(*rng.one_of(&[START, END]));
                let row = text("booking_id").unwrap().parse().unwrap();
                rooms.set(row, json!({"from": START, "until": end}));
                json!({"starts_at": START, "ends_at": end})
            }
        }
    }

    /// Says of each booking whether it is cancelled.
    async fn cancellations(&self, service: &Service) -> Vec<bool> {
        match self {
            Self::Own(upstream) => upstream.bookings().iter().map(|it| it.cancelled).collect(),
            Self::Mapped(rooms) => rooms.states().iter().map(|it| it == "cancelled").collect(),
            Self::Octo(supplier) => {
                let list = service.get("/bookings").via_port(supplier.gateway.port).unchecked();
                let list = list.await.json();
                list.as_array().unwrap().iter().map(|it| it["status"] == "CANCELLED").collect()
            }
        }
    }
}
