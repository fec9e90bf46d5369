//! The real server in front of a simulated booking system that remembers every state it had. So
//! each final response can be compared with the bookings at the moment of its commit.

mod bookings;
mod caller;
mod network;
mod oracle;
mod profile;
mod protocols;
mod system;

use std::sync::{Arc, Mutex, MutexGuard};

pub use bookings::{StaffAction, Status, Values};
pub use caller::{Caller, CancelRoute, Change, KeyedRequest};
pub use profile::{IdBehaviour, Profile, Protocol, SearchBehaviour};
pub use system::{CallKind, Fault, System};

use crate::common::mock;
use crate::support::prelude::*;
use crate::support::service::Setup;

pub struct Simulation<'a> {
    pub case: &'a Case,
    pub servers: Vec<Service>,
    system: Arc<Mutex<System>>,
    port: u16,
}

impl<'a> Simulation<'a> {
    pub async fn start(case: &'a Case, profile: Profile) -> Self {
        let system = Arc::new(Mutex::new(System::new(profile)));
        let port = mock::serve(&system, network::serve).await;
        let mut simulation = Self { case, servers: Vec::new(), system, port };
        simulation.add_server().await;
        simulation
    }

    pub async fn add_server(&mut self) {
        let server = self.program("api").start().await;
        self.servers.push(server);
    }

    /// One of our programs, with settings that describe the system truthfully.
    pub fn program(&self, name: &'static str) -> Setup {
        let url = format!("http://127.0.0.1:{}", self.port);
        let setup = self.case.program(name).set("BOOKING_URL", url);
        self.system().profile.configure(setup, self.case.folder())
    }

    pub fn system(&self) -> MutexGuard<'_, System> {
        self.system.lock().unwrap()
    }

    /// The lines of the metrics that count calls which the alerts take for failures.
    pub async fn failed_calls(&self) -> Vec<String> {
        let reply = self.servers[0].get("/metrics").unchecked().await;
        let metrics = reply.text();
        let mut calls = Vec::from_iter(metrics.lines().map(str::to_owned));
        calls.retain(|line| line.starts_with("reservation_api_booking_calls_total"));
        assert!(!calls.is_empty(), "{metrics}");
        let failures = ["unknown", "no connection", "busy", "not accepted"];
        calls.retain(|line| !line.ends_with(" 0") && failures.iter().any(|it| line.contains(it)));
        calls
    }

    pub fn caller(&self, order: &str) -> Caller<'_> {
        Caller::new(self, order)
    }
}
