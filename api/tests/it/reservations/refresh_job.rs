//! The refresh job notices what staff do, without a request from anybody. Each of its lookups takes
//! a second.

use std::time::{Duration, Instant};

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::rooms::{MAPPING, Rooms, ScriptedAction};
use crate::support::service::{Exit, Setup};

tests!(both [
    it_follows_a_cancellation_and_lists_a_reactivation: "slow",
    a_finding_stays_until_it_is_dismissed_or_a_lookup_agrees: "slow",
    a_run_ends_with_its_budget_and_the_next_goes_on: "slow",
] sqlite [
    it_writes_nothing_but_a_cancellation_into_a_reservation,
    it_follows_changes_on_request_and_lists_the_rest,
    it_stops_at_a_429_and_begins_there_again_once,
    it_skips_what_has_ended_or_a_caller_has_cancelled,
    a_second_process_leaves_the_run_to_the_first,
    a_system_that_is_down_refuses_us_or_hangs_fails_the_run: "slow",
    it_asks_no_other_booking_system,
    a_search_that_may_lag_gives_no_finding,
    it_runs_hourly_by_default_but_once_only_on_request,
    it_is_overdue_only_after_it_has_run_and_while_it_is_on,
    every_refresh_compares_the_item_but_no_name,
]);

/// A server that runs no job by itself.
struct Desk<'a> {
    case: &'a Case,
    upstream: Upstream,
    service: Service,
}

impl<'a> Desk<'a> {
    async fn open(case: &'a Case) -> Self {
        let (upstream, service) = case.start_without_scheduler().await;
        Self { case, upstream, service }
    }

    /// Returns the ids, newest first, as a run takes them.
    async fn book<const N: usize>(&self) -> [String; N] {
        let mut ids = Vec::new();
        for _ in 0..N {
            ids.push(self.service.post(&self.case.key(), &self.case.body()).await.id());
        }
        ids.sort_unstable_by(|one, other| other.cmp(one));
        ids.try_into().unwrap()
    }

    fn staff_set(&self, id: &str, fields: Value) {
        self.upstream.edit(id, |booking| booking.details = changed(&booking.details, fields));
    }

    fn job(&self) -> Setup {
        once(self.case.jobs(&self.upstream))
    }

    async fn run(&self) -> String {
        self.job().run().await.expect_success().stdout.clone()
    }

    async fn ctl(&self, words: &str) -> Exit {
        self.case.jobs(&self.upstream).arguments(words.split(' ')).run().await
    }

    /// The reservations that were looked up, in order.
    fn lookups(&self) -> Vec<String> {
        let requests = self.upstream.requests("GET");
        requests.iter().map(|it| it.path.rsplit('/').next().unwrap().to_owned()).collect()
    }

    async fn status(&self, id: &str) -> Value {
        self.service.reservation(id).await.json()["status"].clone()
    }

    /// Lets the in-flight window of every cancellation pass.
    async fn wait_an_hour(&self) {
        let pass = "UPDATE reservation SET updated_at_ms = updated_at_ms - 3600000, \
             created_at_ms = created_at_ms - 3600000; \
             UPDATE idempotency_key SET completed_at_ms = completed_at_ms - 3600000; \
             UPDATE operator_action SET at_ms = at_ms - 3600000";
        self.case.database.execute(pass).await;
    }
}

fn once(program: Setup) -> Setup {
    program.arguments(["--once", "--job", "refresh"])
}

/// The kind, the reservation and the fields of each entry.
async fn findings(service: &Service) -> Vec<String> {
    let list = service.get("/operator/attention").unchecked().await.json();
    let line = |entry: &Value| {
        let parts = [&entry["kind"], &entry["reservation_id"], &entry["cause"]["value"]];
        Vec::from_iter(parts.into_iter().filter_map(Value::as_str)).join(" ")
    };
    list["items"].as_array().unwrap().iter().map(line).collect()
}

async fn it_follows_a_cancellation_and_lists_a_reactivation(case: &Case) {
    let desk = Desk::open(case).await;
    let [id] = desk.book().await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    desk.ctl(&format!("webhook create --account local {}", receiver.url())).await.expect_success();
    desk.staff_set(&id, json!({"status": "cancelled"}));
    let server = case.api(&desk.upstream).set("REFRESH_SCHEDULE", "* * * * * *").start().await;
    let (_, event) = eventually("the event arrives", async || receiver.accepted().pop()).await;
    assert_eq!(event["type"], "reservation.cancelled");
    assert_eq!(desk.status(&id).await, "cancelled");

    desk.wait_an_hour().await;
    desk.staff_set(&id, json!({"status": "confirmed"}));
    let listed = async || findings(&server).await.pop();
    let finding = eventually("it is listed", listed).await;
    assert_eq!(finding, format!("cancelled_but_active {id}"));
    assert!(desk.ctl("attention list").await.stdout.contains("cancelled here, but active"));
    assert_eq!(desk.status(&id).await, "cancelled");

    desk.staff_set(&id, json!({"status": "cancelled"}));
    eventually("the entry goes", async || listed().await.is_none().then_some(())).await;
    assert!(desk.upstream.requests("DELETE").is_empty());
}

async fn a_finding_stays_until_it_is_dismissed_or_a_lookup_agrees(case: &Case) {
    let desk = Desk::open(case).await;
    let [edited, deleted] = desk.book().await;
    desk.staff_set(&edited, json!({"quantity": 3, "item_code": "SUITE", "note": "Hanako_s"}));
    desk.upstream.edit(&deleted, |booking| booking.cancelled = true);
    assert!(desk.run().await.contains("0 same, 0 cancelled, 1 differ, 1 not found"));
    let differs = format!("booking_differs {edited} quantity, item_code");
    let not_found = format!("booking_not_found {deleted}");
    assert_eq!(findings(&desk.service).await, [&*differs, &*not_found]);
    assert!(desk.ctl("attention list").await.stdout.contains("differs in: quantity, item_code"));
    assert!(desk.service.get("/metrics").await.text().contains("_refresh_findings 2\n"));
    assert_eq!(case.database.rows_with("Hanako_s").await, 0, "an erasure would miss it");

    let dismiss = async |options: &str| {
        desk.ctl(&format!("attention dismiss {edited} --reason told{options}")).await
    };
    dismiss(" --kind booking_not_found").await.expect_refusal();
    dismiss(" --kind not_cancelled").await.expect_refusal();
    dismiss(" --dry-run").await.expect_success();
    dismiss(" --kind booking_differs").await.expect_success();
    let audited = "SELECT reference AS name FROM operator_action WHERE said = 'dismissed'";
    assert_eq!(case.database.texts(audited).await, [&*edited]);
    desk.ctl(&format!("reservations cancel {deleted} --here-only --reason gone"))
        .await
        .expect_success();
    assert_eq!(findings(&desk.service).await, [""; 0]);
    desk.run().await;
    assert_eq!(findings(&desk.service).await, [""; 0], "the same edit stays dismissed");
    assert_eq!(case.database.number("SELECT count(*) AS n FROM refresh_finding").await, 1);

    desk.staff_set(&edited, json!({"quantity": 5}));
    desk.run().await;
    assert_eq!(findings(&desk.service).await, [&*differs]);
    let ours = desk.service.reservation(&edited).await.json();
    desk.staff_set(&edited, json!({"quantity": 1, "item_code": ours["item_code"]}));
    desk.ctl("bookings refresh --dry-run").await.expect_success();
    assert_eq!(findings(&desk.service).await, [&*differs]);
    desk.service.request("POST", &format!("/reservations/{edited}/refresh")).await;
    assert_eq!(findings(&desk.service).await, [""; 0]);
}

async fn it_writes_nothing_but_a_cancellation_into_a_reservation(case: &Case) {
    let desk = Desk::open(case).await;
    let mut ids = Vec::new();
    // The system has adjusted each to 4. Staff then leave one so, put one back, and raise one.
    for quantity in [4, 1, 6] {
        let body = case.body();
        desk.upstream.on_post(&body, [vec![Showing(json!({"quantity": 4}))]]);
        let id = desk.service.post(&case.key(), &body).await.id();
        desk.staff_set(&id, json!({"quantity": quantity, "note": "window", "reserved_by": "Kim"}));
        ids.push(id);
    }
    let mut tables = case.database.columns().await;
    tables.retain(|(table, _)| table == "reservation");
    let before = case.database.rows_of(&tables).await;
    desk.run().await;
    assert_eq!(case.database.rows_of(&tables).await, before);
    let differs = |at: usize| format!("booking_differs {} quantity", ids[at]);
    assert_eq!(findings(&desk.service).await, [differs(2), differs(1)]);
    desk.service.request("POST", &format!("/reservations/{}/refresh", ids[1])).await;
    assert_eq!(findings(&desk.service).await, [differs(2)]);
    desk.run().await;
    assert_eq!(findings(&desk.service).await, [differs(2)]);
}

async fn it_follows_changes_on_request_and_lists_the_rest(case: &Case) {
    let desk = Desk::open(case).await;
    let [id] = desk.book().await;
    desk.staff_set(&id, json!({"quantity": 3, "item_code": "SUITE"}));
    let run = desk.job().set("REFRESH_FOLLOWS_CHANGES", true).run().await;
    assert!(run.expect_success().stdout.contains("1 changed"), "{run:?}");
    assert_eq!(desk.service.reservation(&id).await.json()["quantity"], 3);
    assert_eq!(findings(&desk.service).await, [format!("booking_differs {id} item_code")]);
}

async fn a_run_ends_with_its_budget_and_the_next_goes_on(case: &Case) {
    let desk = Desk::open(case).await;
    let [a, b, c] = desk.book().await;
    desk.upstream.on_lookup([vec![Barrier("first"), Answer], vec![Answer]]);
    let job = desk.job().spawn();
    eventually("the run begins", async || desk.lookups().pop()).await;
    case.database.execute("UPDATE refresh_run SET lookups = lookups + 298").await;
    desk.upstream.open_barrier("first");
    assert_eq!(job.wait_for_exit().await, Some(0));
    assert!(job.output().contains("at the end of its budget"), "{}", job.output());
    assert_eq!(desk.lookups(), [&*a, &*b]);

    let began = Instant::now();
    desk.run().await;
    assert_eq!(desk.lookups()[2..], [c, a, b], "it comes round once");
    assert!(began.elapsed() >= Duration::from_secs(3));
}

async fn it_stops_at_a_429_and_begins_there_again_once(case: &Case) {
    let desk = Desk::open(case).await;
    let [a, b, c] = desk.book().await;
    desk.upstream.on_lookup([vec![Answer], vec![Busy(429, "1")]]);
    assert!(desk.run().await.contains("stopped at a 429"));
    // A run without any answer is no success.
    desk.job().run().await.expect_refusal();
    desk.job().run().await.expect_refusal();
    assert_eq!(desk.lookups(), [&*a, &*b, &*b, &*c]);
}

async fn it_skips_what_has_ended_or_a_caller_has_cancelled(case: &Case) {
    let desk = Desk::open(case).await;
    let [cancelled, long_cancelled] = desk.book().await;
    desk.service.delete(&cancelled).await.expect_no_content();
    desk.staff_set(&long_cancelled, json!({"status": "cancelled"}));
    desk.service.request("POST", &format!("/reservations/{long_cancelled}/refresh")).await;
    let past = changed(&case.body(), json!({"starts_at": "2020-01-01T10:00:00Z"}));
    desk.service.post(&case.key(), &past).await.expect_reserved();
    desk.wait_an_hour().await;
    let age = format!("UPDATE reservation SET updated_at_ms = 1 WHERE id = '{long_cancelled}'");
    case.database.execute(&age).await;
    let before = desk.lookups();
    assert_eq!(desk.run().await, "refresh-reservations: nothing was due\n");
    assert_eq!(desk.lookups(), before);
}

async fn a_second_process_leaves_the_run_to_the_first(case: &Case) {
    let desk = Desk::open(case).await;
    let [id] = desk.book().await;
    desk.upstream.on_lookup([vec![Silence], vec![Answer]]);
    let patient = desk.job().set("BOOKING_TIMEOUT", "2m").set("ANSWER_WITHIN", "2m");
    let first = patient.set("LEASE", "30m").spawn();
    eventually("the run begins", async || desk.lookups().pop()).await;
    assert!(desk.run().await.contains("skipped: another process has this run"));
    assert_eq!(case.database.number("SELECT count(*) AS n FROM job_run").await, 0);

    first.kill_9();
    case.database.execute("UPDATE refresh_run SET lease_until_ms = 1").await;
    assert!(desk.run().await.contains("1 same"));
    assert_eq!(desk.lookups(), [&*id, &*id]);
}

async fn a_system_that_is_down_refuses_us_or_hangs_fails_the_run(case: &Case) {
    let desk = Desk::open(case).await;
    let [id] = desk.book().await;
    desk.staff_set(&id, json!({"quantity": 3}));
    desk.run().await;
    case.database.execute("DELETE FROM job_run").await;
    for (step, cause) in [(Reset, "connection"), (Status(401), "401"), (Silence, "in time")] {
        let job = if matches!(step, Silence) {
            desk.job().set("BOOKING_TIMEOUT", "1s").set("BOOKING_CONNECT_TIMEOUT", "900ms")
        } else {
            desk.job()
        };
        // The job would take the server's longer timeout.
        case.database.execute("UPDATE server_settings SET booking_timeout_ms = 1000").await;
        desk.upstream.on_lookup([vec![step]]);
        let run = job.run().await;
        assert!(run.status == Some(1) && run.stderr.contains(cause), "{run:?}");
    }
    assert_eq!(case.database.number("SELECT count(*) AS n FROM job_run").await, 0);
    assert_eq!(findings(&desk.service).await, [format!("booking_differs {id} quantity")]);
    assert_eq!(desk.status(&id).await, "confirmed");
}

async fn it_asks_no_other_booking_system(case: &Case) {
    let desk = Desk::open(case).await;
    desk.book::<1>().await;
    let refused = once(case.jobs(&case.upstream().await)).run().await;
    assert!(refused.stderr.contains("has none of our latest bookings"), "{refused:?}");
    assert_eq!(case.database.number("SELECT count(*) AS n FROM refresh_run").await, 0);
}

async fn a_search_that_may_lag_gives_no_finding(case: &Case) {
    let rooms = Rooms::start().await;
    let program = |name| rooms.program(case, name).set("BOOKING_TIMEOUT", "20s");
    let service = program("api").set("SCHEDULER", "off").start().await;
    let body = json!({"item_code": "ROOM", "quantity": 1, "reserved_by": "hanako"});
    for method in ["POST", "PATCH", "POST"] {
        rooms.on(method, ScriptedAction::Set(json!({"state": "booked"})));
    }
    let changed = service.post(&case.key(), &body).await;
    let before_the_change = rooms.state().rows.clone();
    let change = json!({"quantity": 2});
    assert_eq!(service.patch(&changed.id(), &case.key(), "*", &change).await.status, 200);
    let new = service.post(&case.key(), &body).await.id();
    rooms.state().search = Some(before_the_change);
    // This system sends `Age`, so no lookup counts within a second of a write.
    sleep_ms(1100).await;
    once(program("jobs")).run().await.expect_success();
    assert_eq!(findings(&service).await, [""; 0]);

    case.age_reservations().await;
    once(program("jobs")).run().await.expect_success();
    let differs = format!("booking_differs {} quantity", changed.id());
    assert_eq!(findings(&service).await, [format!("booking_not_found {new}"), differs]);
}

async fn it_runs_hourly_by_default_but_once_only_on_request(case: &Case) {
    let desk = Desk::open(case).await;
    desk.book::<1>().await;
    let defaults = |setup: Setup| setup.unset("REFRESH_SCHEDULE");
    let run = defaults(case.jobs(&desk.upstream)).arguments(["--once"]).run().await;
    assert!(!run.expect_success().stdout.contains("refresh") && desk.lookups().is_empty());
    let server = defaults(case.api(&desk.upstream)).start().await;
    assert!(server.output().contains("refreshes reservations at '0 17 * * * *'"));
}

async fn it_is_overdue_only_after_it_has_run_and_while_it_is_on(case: &Case) {
    let upstream = case.upstream().await;
    let server = case.api(&upstream).unset("REFRESH_SCHEDULE").set("SCHEDULER", "off");
    let server = server.start().await;
    let is_named = async || server.get("/health/ready").await.text().contains("refresh");
    assert!(!is_named().await);
    once(case.jobs(&upstream)).run().await.expect_success();
    case.database.execute("UPDATE job_run SET last_success_ms = 1").await;
    let job = &server.get("/health/ready").await.json()["jobs"][0];
    assert_eq!((&job["job"], &job["overdue"]), (&json!("refresh-reservations"), &json!(true)));

    let _switched_off = case.api(&upstream).start().await;
    eventually("the job is forgotten", async || (!is_named().await).then_some(())).await;
}

async fn every_refresh_compares_the_item_but_no_name(case: &Case) {
    let differences = async |service: &Service, id: &str| {
        let refresh = service.request("POST", &format!("/reservations/{id}/refresh"));
        refresh.await.json()["differences"].clone()
    };
    let desk = Desk::open(case).await;
    let [id] = desk.book().await;
    let ours = desk.service.reservation(&id).await.json()["item_code"].to_string().to_lowercase();
    for (item, expected) in [
        (ours.parse().unwrap(), json!([])),
        (Value::Null, json!([])),
        (json!(""), json!([])),
        (json!("SUITE"), json!(["item_code"])),
    ] {
        desk.staff_set(&id, json!({"item_code": item, "reserved_by": "Kim"}));
        assert_eq!(differences(&desk.service, &id).await, expected);
    }

    let mapped = Case::new(case.engine).await;
    let mapping = MAPPING.replace("[items.ROOM]", "[items.ROOM]\nroom = 7").replace(
        "[booking]",
        "[booking]\nsame_item = \"= item.room in (row.positions | pluck('item'))\"",
    );
    std::fs::write(mapped.folder().join("rooms.toml"), mapping).unwrap();
    let rooms = Rooms::start().await;
    rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
    let service = rooms.program(&mapped, "api").set("BOOKING_TIMEOUT", "20s").start().await;
    let body = json!({"item_code": "ROOM", "quantity": 1, "reserved_by": "hanako"});
    let id = service.post(&case.key(), &body).await.id();
    // This system sends `Age`, so no difference counts within a second of the booking.
    mapped.age_reservations().await;
    for (room, expected) in [(7, json!([])), (8, json!(["item_code"]))] {
        rooms.set(0, json!({"positions": [{"item": room}, {"item": room}]}));
        assert_eq!(differences(&service, &id).await, expected);
    }
    // An expression that fails does not hide that the booking is active.
    rooms.set(0, json!({"positions": 7}));
    let here_only = ["reservations", "cancel", &id, "--here-only", "--reason", "gone"];
    rooms.program(&mapped, "jobs").arguments(here_only).run().await.expect_refusal();
    assert_eq!(differences(&service, &id).await, json!([]));
    mapped.verify_and_remove().await;

    let octo = Case::new(case.engine).await;
    let supplier = Supplier::start(&octo, SYSTEMS[1]).await;
    let service = supplier.api(&octo).start().await;
    let body = json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako"});
    let id = service.post(&case.key(), &body).await.id();
    assert_eq!(differences(&service, &id).await, json!([]));
    // The simulator has no staff, so the reservation moves in place of the booking.
    octo.database.execute("UPDATE reservation SET item_code = 'MUSEUM'").await;
    assert_eq!(differences(&service, &id).await, json!(["item_code"]));
}
