//! The shipped files for Microsoft 365, Google Calendar and Garoon, each against its mock.

use crate::support::calendars::{Calendar, InjectedFault, RoomResponse, Vendor};
use crate::support::client::Request;
use crate::support::prelude::*;

tests!("needs openssl": sqlite [
    microsoft,
    microsoft_the_awkward_way,
    google,
    google_the_awkward_way,
    garoon,
    garoon_the_awkward_way,
    garoon_waits_for_approval,
    garoon_waits_for_approval_the_awkward_way,
    an_event_without_its_transaction_id_is_not_absent,
    the_first_examples_fit_the_file,
    each_file_passes_the_check_unless_it_ignores_the_rooms_answer,
    a_colleagues_copy_is_not_ours,
    without_a_stored_id_every_copy_counts,
    a_postponed_event_is_still_cancelled,
    garoons_header_names_an_error_without_its_body,
    google_names_its_quota_and_shows_an_all_day_event,
]);

/// One hour of a day of its own.
fn period(day: u8) -> Value {
    let at = |hour| format!("2031-07-{day:02}T{hour}:00:00Z");
    json!({"starts_at": at(10), "ends_at": at(11)})
}

struct Office<'a> {
    case: &'a Case,
    vendor: Vendor,
    calendar: Calendar,
    service: Service,
}

impl<'a> Office<'a> {
    async fn open(case: &'a Case, vendor: Vendor, calendar: Calendar) -> Self {
        // A request that is not decided gets its response only after this time.
        let setup = calendar.program(case, "api").set("ANSWER_WITHIN", "2s");
        let setup = setup.set("BOOKING_TIMEOUT", "2s").set("BOOKING_CONNECT_TIMEOUT", "1500ms");
        let service = setup.start().await;
        Self { case, vendor, calendar, service }
    }

    fn request(&self, period: Value) -> Request {
        let body = json!({
            "item_code": "ROOM-1", "quantity": 1, "reserved_by": "山田 花子", "note": "<b>R&D\n2"
        });
        self.service.post(&self.case.key(), &changed(&body, period))
    }

    async fn make_lookups_due(&self) {
        let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE next_look_at_ms > 1";
        self.case.database.execute(due).await;
    }

    /// The final response, before `absent_after` has passed.
    async fn outcome(&self, request: &Request) -> Reply {
        eventually("the response is final", async || {
            self.make_lookups_due().await;
            Some(request.clone().await).filter(Reply::is_final)
        })
        .await
    }

    /// The final response, as if `absent_after` had passed.
    async fn late_outcome(&self, request: &Request) -> Reply {
        eventually("the response is final", async || {
            let in_flight = "state <> 'completed' AND maybe_sent_until_ms > 1";
            self.case.end_in_flight_window(in_flight).await;
            self.make_lookups_due().await;
            Some(request.clone().await).filter(Reply::is_final)
        })
        .await
    }

    /// Two more lookups settle nothing.
    async fn stays_open(&self, request: &Request) {
        let before = self.calendar.state().lookups;
        eventually("the service has looked twice", async || {
            self.make_lookups_due().await;
            let has_looked = self.calendar.state().lookups >= before + 2;
            let reply = request.clone().await;
            assert!(!reply.is_final(), "{reply:?}");
            has_looked.then_some(())
        })
        .await;
    }

    async fn booked(&self, day: u8) -> String {
        let id = self.outcome(&self.request(period(day))).await.expect_reserved().id();
        assert_eq!(self.calendar.state().newest().answer, RoomResponse::Accepted);
        id
    }

    async fn refreshed(&self, id: &str) -> Value {
        self.case.age_reservations().await;
        let target = format!("/reservations/{id}/refresh?follow=changes");
        self.service.request("POST", &target).await.json()["result"].take()
    }

    /// Cancels twice. Nothing else is active.
    async fn cancel(&self, id: &str) {
        for _ in 0..2 {
            self.outcome(&self.service.delete(id)).await.expect_no_content();
            assert_eq!(self.calendar.state().standing(), 0);
        }
    }

    async fn books_and_refuses_a_clash(&self) {
        let id = self.booked(1).await;
        let sent = self.calendar.state().newest().sent.to_string();
        let note = if self.vendor == Vendor::Google { "&lt;b>R&amp;D\\n2" } else { "<b>R&D\\n2" };
        assert!(sent.contains(note) && sent.contains("山田 花子"), "{sent}");
        assert_eq!(self.refreshed(&id).await, "same");
        let with_seconds = changed(&period(2), json!({"ends_at": "2031-07-02T11:00:30Z"}));
        for refused in [period(1), with_seconds] {
            self.outcome(&self.request(refused)).await.expect_problem(422, "booking-rejected");
        }
        let moved = |day| self.service.patch(&id, &self.case.key(), "*", &period(day));
        if self.vendor == Vendor::Garoon {
            let other = self.booked(2).await;
            self.outcome(&moved(2)).await.expect_problem(422, "booking-rejected");
            assert_eq!(self.outcome(&moved(20)).await.status, 200);
            self.outcome(&self.service.delete(&other)).await.expect_no_content();
            let far =
                json!({"starts_at": "2040-01-02T10:00:00Z", "ends_at": "2040-01-02T11:00:00Z"});
            self.outcome(&self.request(far)).await.expect_problem(422, "booking-rejected");
        } else {
            self.outcome(&moved(2)).await.expect_problem(422, "booking-rejected");
        }
        assert_eq!(self.refreshed(&id).await, "same");
        self.cancel(&id).await;
    }

    async fn books_once_through_troubles(&self) {
        let events = self.calendar.state().events.len();
        let request = self.request(period(3));
        self.calendar.state().troubles.push_back(InjectedFault::ResponseLost);
        self.calendar.state().lags = true;
        self.stays_open(&request).await;
        self.calendar.state().lags = false;
        let id = self.outcome(&request).await.expect_reserved().id();
        self.calendar.state().troubles.push_back(InjectedFault::StaffWereFaster);
        self.cancel(&id).await;

        for trouble in [InjectedFault::RequestLost, InjectedFault::Throttled] {
            self.calendar.state().troubles.push_back(trouble);
            let id = self.late_outcome(&self.request(period(4))).await.expect_reserved().id();
            self.case.age_reservations().await;
            self.calendar.state().troubles.push_back(trouble);
            self.cancel(&id).await;
        }
        assert_eq!(self.calendar.state().events.len(), events + 3);
    }

    async fn survives_an_expired_login(&self) {
        let logins = self.calendar.state().logins;
        self.calendar.state().has_expired = true;
        if self.vendor == Vendor::Garoon {
            // A person has to renew the password.
            let request = self.request(period(5));
            let told = eventually("it fails", async || {
                Some(request.clone().await).filter(|reply| ![409, 503].contains(&reply.status))
            });
            told.await.expect_problem(502, "booking-system-misconfigured");
            self.calendar.state().has_expired = false;
        }
        self.cancel(&self.booked(5).await).await;
        assert_eq!(
            self.calendar.state().logins,
            logins + usize::from(self.vendor != Vendor::Garoon)
        );
    }

    async fn follows_staff(&self, shows_deleted: bool) {
        let id = self.booked(6).await;
        self.calendar.state().newest().sent["end"]["dateTime"] = "2031-07-06T12:00:00Z".into();
        assert_eq!(self.refreshed(&id).await, "changed");
        self.calendar.state().newest().answer = RoomResponse::Replaced;
        assert_eq!(self.refreshed(&id).await, "differs");
        self.calendar.state().newest().is_deleted = true;
        let result = if shows_deleted { "cancelled" } else { "not_found" };
        assert_eq!(self.refreshed(&id).await, result);
        self.cancel(&id).await;
    }

    async fn waits_for_a_manager(&self) {
        self.calendar.state().has_manager = true;
        let request = self.request(period(7));
        self.stays_open(&request).await;
        self.calendar.state().newest().answer = RoomResponse::Replaced;
        self.stays_open(&request).await;
        self.calendar.state().newest().answer = RoomResponse::Declined;
        self.outcome(&request).await.expect_problem(422, "booking-rejected");

        let request = self.request(period(7));
        self.stays_open(&request).await;
        self.calendar.state().newest().answer = RoomResponse::Accepted;
        let id = self.outcome(&request).await.expect_reserved().id();
        self.calendar.state().newest().answer = RoomResponse::Declined;
        assert_eq!(self.refreshed(&id).await, "cancelled");

        let request = self.request(period(7));
        let id = request.clone().prefer("respond-async").await.id();
        self.stays_open(&request).await;
        self.cancel(&id).await;
    }
}

async fn a_day_at_the_office(case: &Case, vendor: Vendor, is_awkward: bool) {
    let office = Office::open(case, vendor, Calendar::start(case, vendor, is_awkward).await).await;
    office.books_and_refuses_a_clash().await;
    office.books_once_through_troubles().await;
    office.follows_staff(vendor == Vendor::Google && !is_awkward).await;
    office.survives_an_expired_login().await;
    if vendor != Vendor::Garoon {
        office.waits_for_a_manager().await;
    }
    let log = office.service.log();
    assert!(["s3cret", "token-number", "expression"].iter().all(|it| !log.contains(it)), "{log}");
}

async fn microsoft(case: &Case) {
    a_day_at_the_office(case, Vendor::Microsoft, false).await;
}

async fn microsoft_the_awkward_way(case: &Case) {
    a_day_at_the_office(case, Vendor::Microsoft, true).await;
}

async fn google(case: &Case) {
    a_day_at_the_office(case, Vendor::Google, false).await;
}

async fn google_the_awkward_way(case: &Case) {
    a_day_at_the_office(case, Vendor::Google, true).await;
}

async fn garoon(case: &Case) {
    a_day_at_the_office(case, Vendor::Garoon, false).await;
}

async fn garoon_the_awkward_way(case: &Case) {
    a_day_at_the_office(case, Vendor::Garoon, true).await;
}

async fn a_facility_with_approval(case: &Case, is_awkward: bool) {
    let calendar = Calendar::start(case, Vendor::Garoon, is_awkward).await;
    calendar.edit_mapping(|file| file.replace("needs_approval = false", "needs_approval = true"));
    let office = Office::open(case, Vendor::Garoon, calendar).await;
    office.waits_for_a_manager().await;

    let request = office.request(period(8));
    office.stays_open(&request).await;
    office.calendar.state().newest().answer = RoomResponse::Accepted;
    let id = office.outcome(&request).await.expect_reserved().id();
    let change = office.service.patch(&id, &case.key(), "*", &period(9));
    if !is_awkward {
        office.stays_open(&change).await;
        office.calendar.state().newest().answer = RoomResponse::Accepted;
    }
    assert_eq!(office.outcome(&change).await.status, 200);
    assert_eq!(office.refreshed(&id).await, "same");
}

async fn garoon_waits_for_approval(case: &Case) {
    a_facility_with_approval(case, false).await;
}

async fn garoon_waits_for_approval_the_awkward_way(case: &Case) {
    a_facility_with_approval(case, true).await;
}

async fn an_event_without_its_transaction_id_is_not_absent(case: &Case) {
    let calendar = Calendar::start(case, Vendor::Microsoft, false).await;
    let office = Office::open(case, Vendor::Microsoft, calendar).await;
    let id = office.booked(1).await;
    case.age_reservations().await;
    office.calendar.state().newest().sent["transactionId"] = Value::Null;
    assert!(!office.service.delete(&id).await.is_final());
    assert_eq!(office.refreshed(&id).await, Value::Null);
}

async fn the_first_examples_fit_the_file(case: &Case) {
    let calendar = Calendar::start(case, Vendor::Garoon, false).await;
    calendar.edit_mapping(|file| {
        let file = file.replace("items.ROOM-1", "items.'<A&\"B>'");
        file.replace("requires = [", "requires = ['contact.email', 'metadata.desk', ")
    });
    let of_page = async |service: &Service| -> Value {
        let page = service.get("/docs").await.text();
        let text = page.split("data-example=\"").nth(1).unwrap().split('"').next().unwrap();
        let text = text.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">");
        serde_json::from_str(&text.replace("&amp;", "&")).unwrap()
    };
    let of_start = |service: &Service| -> Value {
        let output = service.output();
        let body = output.split(" -d '").nth(1).unwrap().split('\'').next().unwrap();
        serde_json::from_str(body).unwrap()
    };
    let open = calendar.program(case, "api").start().await;
    for body in [of_start(&open), of_page(&open).await] {
        let id = open.settle(&case.key(), &body).await.expect_reserved().id();
        open.delete(&id).until_final().await.expect_no_content();
    }

    let tokens = "acme:a-token-for-this-run-only";
    let closed = calendar.program(case, "api").set("API_TOKENS", tokens).start().await;
    assert_eq!(of_start(&closed)["item_code"], "<A&\"B>");
    let public = of_page(&closed).await;
    assert_eq!((&public["item_code"], &public["metadata"]), (&json!("YOUR-ITEM"), &Value::Null));
}

async fn each_file_passes_the_check_unless_it_ignores_the_rooms_answer(case: &Case) {
    for vendor in [Vendor::Microsoft, Vendor::Google, Vendor::Garoon] {
        let calendar = Calendar::start(case, vendor, false).await;
        let words = ["booking", "check", "--book", "ROOM-1", "--clash"];
        let check = || calendar.program(case, "reservation-ctl").arguments(words).run();
        assert!(!check().await.expect_success().stdout.contains("keeps_cancelled"));
        assert_eq!(calendar.state().standing(), 0);
        if vendor == Vendor::Garoon {
            continue;
        }
        calendar.edit_mapping(|file| {
            // Google's deleted events now read as booked, and the check would wait for them to end.
            let file = file.replace("\"2m\"", "\"1s\"");
            let (head, rest) = file.split_once("state = \"\"\"").unwrap();
            format!("{head}state = \"booked\"{}", rest.split_once("\"\"\"").unwrap().1)
        });
        let failed = check().await;
        assert_eq!(failed.status, Some(1), "{failed:?}");
        assert!(failed.stderr.contains("under two references"), "{failed:?}");
    }
}

async fn garoon_office(case: &Case, is_awkward: bool) -> Office<'_> {
    Office::open(case, Vendor::Garoon, Calendar::start(case, Vendor::Garoon, is_awkward).await)
        .await
}

fn copy_newest(calendar: &Calendar) {
    let copy = calendar.state().newest().clone();
    calendar.state().events.push(copy);
}

async fn a_colleagues_copy_is_not_ours(case: &Case) {
    let office = garoon_office(case, false).await;
    for (day, is_deleted, result) in [(1, true, "not_found"), (2, false, "same")] {
        let id = office.booked(day).await;
        let ours = office.calendar.state().events.len() - 1;
        copy_newest(&office.calendar);
        office.calendar.state().events[ours].is_deleted = is_deleted;
        let refreshed = office.refreshed(&id).await;
        office.outcome(&office.service.delete(&id)).await.expect_no_content();
        let deleted = [ours, ours + 1].map(|at| office.calendar.state().events[at].is_deleted);
        assert_eq!((deleted, refreshed), ([true, false], result.into()));
    }
}

async fn without_a_stored_id_every_copy_counts(case: &Case) {
    let office = garoon_office(case, false).await;
    let request = office.request(period(1));
    office.calendar.state().troubles.push_back(InjectedFault::ResponseLost);
    office.calendar.state().lags = true;
    office.stays_open(&request).await;
    copy_newest(&office.calendar);
    office.calendar.state().lags = false;
    office.stays_open(&request).await;
    office.calendar.state().newest().is_deleted = true;
    assert_eq!(office.late_outcome(&request).await.expect_reserved().json()["booking_id"], "1");
}

async fn a_postponed_event_is_still_cancelled(case: &Case) {
    let office = garoon_office(case, false).await;
    for day in ["2031-07-08", "2030-01-01", "2037-12-01"] {
        let id = office.booked(1).await;
        for (name, hour) in [("start", 10), ("end", 11)] {
            let at = format!("{day}T{hour}:00:00Z");
            office.calendar.state().newest().sent[name]["dateTime"] = at.into();
        }
        case.age_reservations().await;
        office.cancel(&id).await;
    }
}

async fn garoons_header_names_an_error_without_its_body(case: &Case) {
    let office = garoon_office(case, true).await;
    let id = office.booked(1).await;
    let change = || office.service.patch(&id, &case.key(), "*", &period(3));
    for (request, theirs, ours) in [
        (office.request(period(2)), 404, 502),
        (office.request(period(2)), 400, 422),
        (change(), 400, 422),
        (change(), 404, 422),
    ] {
        case.age_reservations().await;
        office.calendar.state().troubles.push_back(InjectedFault::Error(theirs, "GRN_ANY"));
        let reply = request.await;
        assert_eq!((reply.status, reply.text().contains("GRN_ANY")), (ours, ours == 422));
    }
    let is_logged = async || office.service.log().contains("does not accept our").then_some(());
    eventually("the 404 is logged", is_logged).await;
    assert!(!office.service.log().contains("BOOKING_TOKEN"), "the file does not use it");
}

async fn google_names_its_quota_and_shows_an_all_day_event(case: &Case) {
    let calendar = Calendar::start(case, Vendor::Google, false).await;
    calendar.edit_mapping(|file| file.replace("zone = \"UTC\"", "zone = \"Asia/Tokyo\""));
    let office = Office::open(case, Vendor::Google, calendar).await;
    office.calendar.state().troubles.push_back(InjectedFault::Error(403, "quotaExceeded"));
    let id = office.booked(1).await;
    office.calendar.state().newest().sent["end"]["dateTime"] = "2031-07-02T00:00:00Z".into();
    office.calendar.state().is_all_day = true;
    assert_eq!(office.refreshed(&id).await, "changed");
    let now = office.service.reservation(&id).await.json();
    assert_eq!(
        [&now["starts_at"], &now["ends_at"]],
        ["2031-06-30T15:00:00Z", "2031-07-01T15:00:00Z"]
    );
    let is_logged = async || office.service.log().contains("quotaExceeded").then_some(());
    eventually("the log names the quota", is_logged).await;
}
