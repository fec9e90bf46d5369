//! Booking systems that take a request first and decide afterwards.
//!
//! In an [`Office`], the wait after a call lasts ten minutes, and the tests run the release job. So
//! whatever ends without [`Office::let_the_wait_pass`] has ended immediately.

mod bookings;
mod chaos;
mod check;
mod lookups;
mod moves;
mod ordinary_day;
mod simulation;
mod unheard_refusals;
mod unread_states;
mod withdrawals;

use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};

const HOUR: [&str; 3] = ["2099-01-05T10:00:00Z", "2099-01-05T11:00:00Z", "2099-01-05T12:00:00Z"];

fn room() -> Value {
    json!({
        "item_code": "ROOM", "quantity": 1, "reserved_by": "hanako", "client_reference": "17",
        "starts_at": HOUR[0], "ends_at": HOUR[1]
    })
}

fn later() -> Value {
    json!({"starts_at": HOUR[1], "ends_at": HOUR[2]})
}

struct Office<'a> {
    case: &'a Case,
    rooms: Rooms,
    service: Service,
    /// Of the request under test.
    key: String,
}

impl<'a> Office<'a> {
    async fn open(case: &'a Case) -> Self {
        let rooms = Rooms::start().await;
        let setup = rooms.program(case, "api").set("SCHEDULER", "off");
        let service = setup.set("ANSWER_WITHIN", "2s").start().await;
        Self { case, rooms, service, key: case.key() }
    }

    fn book(&self) -> Request {
        self.service.post(&self.key, &room())
    }

    fn change(&self, id: &str, change: &Value) -> Request {
        self.service.patch(id, &self.key, "*", change)
    }

    /// Sends a `DELETE` that the room refuses, through a server that waits for that refusal. A retry
    /// after a 503 would begin anew, and might never see it on a slow disk.
    async fn refused_delete(&self, id: &str) -> Reply {
        (0..20).for_each(|_| self.rooms.on("DELETE", ScriptedAction::Fail(409)));
        let setup = self.rooms.program(self.case, "api").set("SCHEDULER", "off");
        let patient = setup.start().await;
        let refused = async || Some(patient.delete(id).await).filter(|it| it.status != 503);
        eventually("it is refused", refused).await
    }

    /// Repeats the request until it is told that it waits, and returns its reservation's id.
    async fn until_it_waits(&self, request: impl Fn() -> Request) -> String {
        self.until_told("waits for approval", request).await
    }

    /// Like [`Office::until_it_waits`], for a change that no call shows as pending.
    async fn until_unconfirmed(&self, request: impl Fn() -> Request) -> String {
        self.until_told("no lookup has confirmed it yet", request).await
    }

    async fn until_told(&self, words: &str, request: impl Fn() -> Request) -> String {
        eventually("the request waits", async || {
            let reply = request().await;
            assert!(!reply.is_final(), "{reply:?}");
            reply.json()["detail"].as_str()?.contains(words).then_some(())
        })
        .await;
        self.until_idle().await;
        let newest = "SELECT reservation_id AS name FROM idempotency_key ORDER BY reference DESC";
        self.case.database.texts(newest).await.remove(0)
    }

    async fn waiting(&self) -> String {
        self.until_it_waits(|| self.book()).await
    }

    /// A reservation that the room has accepted immediately.
    async fn confirmed(&self) -> String {
        self.rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
        let made = self.service.post(&self.case.key(), &room()).until_final().await;
        made.expect_reserved().id()
    }

    async fn until_idle(&self) {
        self.case.wait_for_workers().await;
    }

    async fn ctl(&self, words: &str) -> String {
        let setup = self.rooms.program(self.case, "jobs").set("ON_ABSENT", "rebook");
        let exit = setup.arguments(words.split(' ')).run().await;
        assert!(!exit.expect_success().stderr.contains("WARN"), "{}", exit.stderr);
        exit.stdout
    }

    /// One run of the release job, for which everything is due. It must not warn.
    async fn look(&self) {
        self.make_due().await;
        self.ctl("--once").await;
    }

    async fn look_despite_warnings(&self) {
        self.make_due().await;
        self.rooms.program(self.case, "jobs").arguments(["--once"]).run().await;
    }

    async fn make_due(&self) {
        self.until_idle().await;
        let due =
            "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE next_look_at_ms IS NOT NULL";
        self.case.database.execute(due).await;
    }

    async fn let_the_wait_pass(&self) {
        self.until_idle().await;
        self.case.end_in_flight_window("state <> 'completed'").await;
        let rows = "UPDATE waiting_key SET absent_since_ms = absent_since_ms - 3600000, \
             withdrawn_at_ms = withdrawn_at_ms - 3600000";
        self.case.database.execute(rows).await;
    }

    async fn status(&self, id: &str) -> String {
        self.service.reservation(id).await.json()["status"].as_str().unwrap().to_owned()
    }

    /// The causes on the list for a person.
    async fn listed(&self) -> Vec<String> {
        let list = self.service.get("/operator/attention").unchecked().await.json();
        let items = list["items"].as_array().unwrap().iter();
        items.map(|item| item["cause"]["code"].as_str().unwrap().to_owned()).collect()
    }
}
