//! The conformance suite. Every adapter talks to a simulator of its protocol through a gateway that
//! breaks one call of each booking, with and without a crash of the service. Every guest still ends
//! with exactly one booking, and no hold is left behind.
//!
//! A new adapter needs a simulator and a line in [`SYSTEMS`]. The mappings run against the real
//! programs: json-server here, pretix in `pretix.rs`.

use crate::common::seeded_rng::SeededRng;
use crate::support::gateway::{Call, FAULTS, Fault, Gateway};
use crate::support::prelude::*;
use crate::support::real_systems::JsonServer;
use crate::support::service::Setup;
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::path::Path;

tests!(
    both [
        every_adapter_books_once_whatever_breaks,
        every_adapter_books_once_after_a_crash: "slow",
        every_adapter_survives_a_chaos_run: "slow",
        json_server_books_once_whatever_breaks: "needs json-server",
        json_server_books_once_after_a_crash: "needs json-server",
        json_server_survives_a_chaos_run: "needs json-server",
    ]
);

/// A booking system that an adapter talks to.
#[derive(Clone, Copy, Debug)]
pub struct System {
    protocol: &'static str,
    /// Appended to the address of the sandbox.
    path: &'static str,
    calls: &'static [Call],
}

pub const SYSTEMS: [System; 3] = [
    System { protocol: "http", path: "", calls: &[Call::Create] },
    System { protocol: "octo", path: "", calls: &[Call::Create, Call::Confirm] },
    // Another reading of the standard, as real suppliers have it.
    System { protocol: "octo", path: "/variant", calls: &[Call::Create, Call::Confirm] },
];

/// A simulator, and a gateway before it.
pub struct Supplier {
    system: System,
    port: u16,
    pub gateway: Gateway,
    _sandbox: Service,
}

impl Supplier {
    pub async fn start(case: &Case, system: System) -> Self {
        Self::start_on(free_port(), case, system).await
    }

    pub async fn start_on(port: u16, case: &Case, system: System) -> Self {
        // It keeps its bookings in memory, whatever the database of the test is.
        let sandbox = case
            .program("api")
            .set("DATABASE_URL", "postgres://unused")
            .set("SANDBOX_LISTEN", format!("127.0.0.1:{port}"));
        let sandbox = sandbox.arguments(["sandbox", "--protocol", system.protocol]).spawn();
        let supplier = Self { system, port, gateway: Gateway::to(port).await, _sandbox: sandbox };
        eventually("the sandbox listens", async || {
            tokio::net::TcpStream::connect(("127.0.0.1", port)).await.ok()
        })
        .await;
        supplier
    }

    /// The service that books there.
    pub fn api(&self, case: &Case) -> Setup {
        self.program(case, "api")
    }

    pub fn program(&self, case: &Case, program: &'static str) -> Setup {
        let items = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/sandbox/octo/items.toml");
        let setup = case.program(program).set(
            "BOOKING_URL",
            format!("http://127.0.0.1:{}{}", self.gateway.port, self.system.path),
        );
        setup.set("BOOKING_PROTOCOL", self.system.protocol).set("OCTO_ITEMS", items.display())
    }

    /// The number of live bookings and of live holds of each guest.
    pub async fn guests(&self, service: &Service) -> BTreeMap<String, (usize, usize)> {
        let listed = service.get("/bookings").via_port(self.port).unchecked().await.json();
        let mut guests = BTreeMap::<_, (usize, usize)>::new();
        for booking in listed.as_array().or(listed["items"].as_array()).expect("a list") {
            let name = booking["reserved_by"]
                .as_str()
                .or(booking["contact"]["fullName"].as_str())
                .expect("a guest");
            let count = guests.entry(name.to_owned()).or_default();
            match (booking["status"].as_str(), booking["cancelled"].as_bool()) {
                (Some("CONFIRMED"), _) | (None, Some(false)) => count.0 += 1,
                (Some("ON_HOLD" | "PENDING"), _) => count.1 += 1,
                _ => {}
            }
        }
        guests
    }
}

/// A booking system behind a gateway, as the suite sees it.
pub trait SystemUnderTest {
    fn name(&self) -> String;
    fn gateway(&self) -> &Gateway;
    /// The service that books `ROOM-101` there.
    fn service(&self, case: &Case) -> Setup;
    /// Like [`Supplier::guests`], counted in the system's own data.
    async fn bookings(&self, service: &Service) -> BTreeMap<String, (usize, usize)>;

    fn calls(&self) -> &'static [Call] {
        &[Call::Create]
    }

    fn faults(&self) -> Vec<Fault> {
        FAULTS.to_vec()
    }
}

impl SystemUnderTest for Supplier {
    fn name(&self) -> String {
        format!("{:?}", self.system)
    }

    fn gateway(&self) -> &Gateway {
        &self.gateway
    }

    fn service(&self, case: &Case) -> Setup {
        self.api(case)
    }

    async fn bookings(&self, service: &Service) -> BTreeMap<String, (usize, usize)> {
        self.guests(service).await
    }

    fn calls(&self) -> &'static [Call] {
        self.system.calls
    }
}

struct Guest {
    key: String,
    body: Value,
}

/// One guest for each call and fault, and one whose calls are left alone.
fn guests(case: &Case, supplier: &impl SystemUnderTest) -> BTreeMap<String, Guest> {
    let faults = supplier
        .calls()
        .iter()
        .flat_map(|call| supplier.faults().into_iter().map(move |fault| (*call, fault)));
    let mut names = vec!["nobody breaks anything".to_owned()];
    for (call, fault) in faults {
        let name = format!("{call:?} {fault:?}");
        supplier.gateway().on(&name, call, fault);
        names.push(name);
    }
    let guest = |name: String| {
        (
            name.clone(),
            Guest {
                key: case.key(),
                body: json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": name}),
            },
        )
    };
    names.into_iter().map(guest).collect()
}

async fn expect_one_booking_each(
    supplier: &impl SystemUnderTest,
    service: &Service,
    guests: &BTreeMap<String, Guest>,
) {
    let replies =
        join_all(guests.values().map(|guest| service.settle(&guest.key, &guest.body))).await;
    for (name, reply) in guests.keys().zip(&replies) {
        assert_eq!(reply.status, 201, "{}, {name}: {reply:?}", supplier.name());
    }
    eventually("every guest has one booking and no hold", async || {
        let found = supplier.bookings(service).await;
        let wrong: Vec<_> =
            guests.keys().filter(|name| found.get(*name) != Some(&(1, 0))).collect();
        assert!(
            found.values().all(|(bookings, _)| *bookings <= 1),
            "{}: {found:?}",
            supplier.name()
        );
        wrong.is_empty().then_some(())
    })
    .await;
}

pub async fn books_once_whatever_breaks(case: &Case, supplier: &impl SystemUnderTest) {
    case.use_short_timeouts();
    let service = supplier.service(case).start().await;
    let guests = guests(case, supplier);
    expect_one_booking_each(supplier, &service, &guests).await;
    assert_eq!(supplier.gateway().pending(), 0, "{}: every fault happens", supplier.name());
}

/// The process is killed while all calls are in flight, several times at another moment.
pub async fn books_once_after_a_crash(case: &Case, supplier: &impl SystemUnderTest) {
    case.use_short_timeouts();
    let guests = guests(case, supplier);
    for pause_ms in [30, 120, 400] {
        let service = supplier.service(case).set("LEASE", "1s").start().await;
        let requests: Vec<_> = guests
            .values()
            .map(|guest| tokio::spawn(service.post(&guest.key, &guest.body).attempt()))
            .collect();
        sleep_ms(pause_ms).await;
        service.kill_9();
        for request in requests {
            // Most connections break.
            let _ = request.await.expect("no panic");
        }
    }
    let service = supplier.service(case).set("LEASE", "1s").start().await;
    expect_one_booking_each(supplier, &service, &guests).await;
    assert_eq!(supplier.gateway().pending(), 0, "{}: every fault happens", supplier.name());
}

/// Up to four random calls break for each guest, while two processes that share the database are
/// killed at random.
pub async fn survives_a_chaos_run(case: &Case, supplier: &impl SystemUnderTest, chaos_run: u64) {
    case.use_short_timeouts();
    let mut rng = SeededRng::of(chaos_run, &supplier.name());
    let mut guests = BTreeMap::new();
    for number in 0..20 {
        let name = format!("guest {number} of storm {chaos_run}");
        for _ in 0..rng.between(1, 4) {
            supplier.gateway().on(
                &name,
                *rng.one_of(supplier.calls()),
                *rng.one_of(&supplier.faults()),
            );
        }
        let body = json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": name});
        guests.insert(name, Guest { key: case.key(), body });
    }
    let planned = supplier.gateway().pending();
    let services = [
        supplier.service(case).set("LEASE", "1s").start().await,
        supplier.service(case).set("LEASE", "1s").start().await,
    ];
    for _ in 0..4 {
        let send = |guest: &Guest| {
            tokio::spawn(rng.one_of(&services).post(&guest.key, &guest.body).attempt())
        };
        let requests: Vec<_> = guests.values().map(send).collect();
        sleep_ms(rng.between(10, 1500)).await;
        let killed = rng.one_of(&services);
        killed.kill_9();
        for request in requests {
            // Many connections break.
            let _ = request.await.expect("no panic");
        }
        killed.restart().await;
    }
    expect_one_booking_each(supplier, &services[0], &guests).await;
    let faults = planned - supplier.gateway().pending();
    eprintln!(
        "{}: {faults} faults and 4 kills in storm {chaos_run}: one booking per guest, no hold left",
        supplier.name()
    );
}

/// `STORMS=20` runs more chaos tests, each with other faults.
pub fn chaos_runs() -> std::ops::Range<u64> {
    0..std::env::var("STORMS").map_or(1, |text| text.parse().expect("STORMS is a number"))
}

async fn every_adapter_books_once_whatever_breaks(case: &Case) {
    for system in SYSTEMS {
        books_once_whatever_breaks(case, &Supplier::start(case, system).await).await;
    }
}

async fn every_adapter_books_once_after_a_crash(case: &Case) {
    for system in SYSTEMS {
        books_once_after_a_crash(case, &Supplier::start(case, system).await).await;
    }
}

async fn every_adapter_survives_a_chaos_run(case: &Case) {
    for (chaos_run, system) in
        chaos_runs().flat_map(|chaos_run| SYSTEMS.map(|system| (chaos_run, system)))
    {
        survives_a_chaos_run(case, &Supplier::start(case, system).await, chaos_run).await;
    }
}

/// Counts the bookings of a system that has no holds, from the name on each.
pub fn count_by_guest<'a>(
    names: impl Iterator<Item = &'a Value>,
) -> BTreeMap<String, (usize, usize)> {
    let mut guests = BTreeMap::<_, (usize, usize)>::new();
    for name in names {
        guests.entry(name.as_str().expect("a guest").to_owned()).or_default().0 += 1;
    }
    guests
}

impl SystemUnderTest for JsonServer {
    fn name(&self) -> String {
        "json-server".into()
    }

    fn gateway(&self) -> &Gateway {
        &self.gateway
    }

    fn service(&self, case: &Case) -> Setup {
        self.program(case, "api", &[])
    }

    async fn bookings(&self, _: &Service) -> BTreeMap<String, (usize, usize)> {
        count_by_guest(self.rows().await.iter().map(|row| &row["guest"]))
    }

    /// Nothing can keep a system without deduplication from booking both copies of a request.
    fn faults(&self) -> Vec<Fault> {
        FAULTS.into_iter().filter(|fault| *fault != Fault::Duplicated).collect()
    }
}

async fn json_server_books_once_whatever_breaks(case: &Case) {
    books_once_whatever_breaks(case, &JsonServer::start(case).await).await;
}

async fn json_server_books_once_after_a_crash(case: &Case) {
    books_once_after_a_crash(case, &JsonServer::start(case).await).await;
}

async fn json_server_survives_a_chaos_run(case: &Case) {
    for chaos_run in chaos_runs() {
        survives_a_chaos_run(case, &JsonServer::start(case).await, chaos_run).await;
    }
}
