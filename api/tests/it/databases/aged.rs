//! The work of a statement follows the rows that it handles, however old the database is and
//! whatever its statistics say.
//!
//! The same steps run on a small database, and on one with ten times the settled rows and ten times
//! each backlog. PostgreSQL counts the rows that each step reads. For SQLite, Linux counts the bytes
//! that the process reads from files, which shows a scan but not a reread from the cache.
//! `--nocapture` prints all counts.

use std::ops::Range;
use std::time::Instant;

use crate::common::aged::{EventState, FUTURE_MS, KeyKind, Reads, id};
use crate::common::database::Database;
use crate::common::lists::ListShape;
use crate::common::postgres::{Programs, Server};
use crate::support::Engine;
use crate::support::client::Request;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::service::Setup;

tests!(both [
    reads_follow_the_work_and_not_the_age: "slow",
    a_shortened_call_log_shows_the_same,
    an_order_with_a_reservation_and_an_unsettled_request_is_ambiguous,
    a_cleanup_counts_keys_and_names_other_rows,
] sqlite [
    a_failed_sweep_fails_the_run_after_its_later_steps,
] postgres [
    statistics_of_three_keys_make_no_batch_read_its_table,
]);

/// The sizes of the small database. Its settled rows fill the largest batch of any statement.
const SETTLED: usize = 2000;
const BACKLOG: usize = 40;

/// Otherwise a step might copy the write-ahead log of earlier steps, and read all of it.
const CHECKPOINT: &str = "PRAGMA wal_checkpoint(TRUNCATE)";

async fn reads_follow_the_work_and_not_the_age(case: &Case) {
    // The transactions of other tests would keep dead index entries alive, and these count as read.
    let server = match case.engine {
        Engine::Postgres => Some(private_server().await),
        Engine::Sqlite => None,
    };
    let measure = async |scale: usize| {
        let folder = tempfile::tempdir().unwrap();
        let database = match &server {
            Some((server, _)) => {
                Database::create_on(format!("postgres://postgres@{}", server.address())).await
            }
            None => Database::create(Engine::Sqlite, folder.path()).await,
        };
        Box::pin(AgedService::measure(case, database, scale)).await
    };
    let (small, large) = (measure(1).await, measure(10).await);
    let noise = if case.engine == Engine::Postgres { 150 } else { 400_000 };
    let mut excessive = Vec::new();
    for (small, large) in small.iter().zip(&large) {
        let allowed = match large.growth {
            Growth::None => small.read + noise,
            Growth::WithBacklog { polling } => 15 * small.read + polling,
        };
        let line = format!("{}: {}, then {} of {allowed}", large.step, small.read, large.read);
        eprintln!("{line}");
        excessive.extend((large.read > allowed).then_some(line));
    }
    assert!(excessive.is_empty(), "these steps read too much: {excessive:#?}");
}

pub(super) async fn private_server() -> (Server, tempfile::TempDir) {
    let programs = Programs::find().expect("PostgreSQL is installed");
    let folder = programs.owned_folder("reservation-aged-");
    let server = Server::new(&programs, folder.path(), "data", free_port(), 50);
    server.init().await;
    server.start().await;
    (server, folder)
}

struct Count {
    step: String,
    read: i64,
    growth: Growth,
}

/// How the reads of a step may grow with the database.
#[derive(Clone, Copy)]
enum Growth {
    None,
    /// A job also searches its backlog once per second. `polling` allows for that, so that a slow
    /// machine cannot fail the test.
    WithBacklog {
        polling: i64,
    },
}

struct AgedService<'a> {
    case: &'a Case,
    database: Database,
    upstream: Upstream,
    backlog: usize,
    next_number: usize,
    counts: Vec<Count>,
}

impl<'a> AgedService<'a> {
    async fn measure(case: &'a Case, database: Database, scale: usize) -> Vec<Count> {
        let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
        let mut aged = Self {
            case,
            database,
            upstream: Upstream::start(true, true).await,
            backlog: BACKLOG * scale,
            next_number: SETTLED * scale,
            counts: Vec::new(),
        };
        let api = aged.program("api").set("API_TOKENS", "local:local-token-1").start().await;
        let create = "token create --account ops --role operator".split(' ');
        let created = aged.program("api").arguments(create).run().await;
        let operator = created.expect_success().stdout.trim();
        aged.database.age(SETTLED * scale, &receiver.url()).await;

        aged.count_command("jobs with nothing to do", "--once").await;
        aged.refresh_among_ended_reservations().await;
        aged.requests_that_read_unsettled_keys(&api, operator).await;
        aged.commands_that_need_no_scan(&api).await;
        if case.engine == Engine::Postgres {
            aged.burst_of_events().await;
            aged.queued_requests(&api).await;
            aged.backlogs_of_the_release_job().await;
            aged.expired_keys().await;
        }
        aged.requests_beside_backlogs(&api, operator).await;
        aged.long_call_logs(&api, operator).await;
        aged.search_for_proof(&api).await;
        aged.order_whose_key_has_expired().await;
        aged.undelivered_events(&api, operator).await;
        aged.counts
    }

    /// No index has the reservations that have not ended, so a round reads each row of the table.
    async fn refresh_among_ended_reservations(&mut self) {
        let read = self.read_by_command("--once --job refresh", Reads::All).await;
        self.note("a round of the refresh job", read, Growth::WithBacklog { polling: 0 });
    }

    async fn requests_that_read_unsettled_keys(&mut self, api: &Service, operator: &str) {
        for path in [
            "/metrics",
            "/operator/summary",
            "/operator/attention",
            "/operator/keys?state=outcome_unknown",
            "/operator/keys?state=in_progress&older_than_s=30",
            &format!("/operator/keys?state=in_progress&after={}", id(0)),
        ] {
            self.count_request(path, api, api.get(path).token(operator), 200).await;
        }
        let shown = json!({"ids": [id(0), id(1)]});
        let erased = api.request("POST", "/operator/erased").token(operator).json(&shown);
        self.count_request("find erased guests", api, erased, 200).await;
        let order = json!({"client_reference": "cancelled"});
        let booking = api.post(&self.case.key(), &changed(&self.case.body(), order.clone()));
        assert_eq!(booking.unchecked().await.status, 201);
        let cancel = api.request("POST", "/reservations/cancel").json(&order);
        self.count_request("cancel an order", api, cancel, 204).await;
    }

    async fn commands_that_need_no_scan(&mut self, api: &Service) {
        let key = self.case.key();
        assert_eq!(api.post(&key, &self.case.body()).unchecked().await.status, 201);
        self.count_command("show a caller's key", &format!("keys show {key}")).await;
        self.count_command("a token for a new account", "token create --account new").await;
    }

    async fn burst_of_events(&mut self) {
        let numbers = self.take_numbers(self.backlog);
        self.database.add_due_events(numbers).await;
        self.count_job("a burst of events", "webhooks").await;
        assert_eq!(self.database.waiting_events().await, 0);
    }

    async fn queued_requests(&mut self, api: &Service) {
        let body = self.case.body();
        self.upstream.on_post(&body, [vec![Barrier("queued"), Answer]]);
        let before = self.read_by_server(api).await;
        let mut last_key = String::new();
        for _ in 0..self.backlog {
            last_key = self.case.key();
            let reply = api.post(&last_key, &body).prefer("respond-async").unchecked().await;
            assert_eq!(reply.status, 202);
        }
        self.upstream.open_barrier("queued");
        eventually("all are booked", async || {
            (self.upstream.bookings_of(&body).len() == self.backlog).then_some(())
        })
        .await;
        api.wait_for_state(&last_key, "completed").await;
        let read = self.read_by_server(api).await - before;
        self.note("queued requests with a 202", read, Growth::WithBacklog { polling: 0 });
    }

    async fn backlogs_of_the_release_job(&mut self) {
        for kind in [KeyKind::Unsent, KeyKind::Released, KeyKind::Unknown, KeyKind::Stale] {
            self.add_keys(self.backlog, kind).await;
            let calls = self.upstream.request_count();
            self.count_job(&format!("{kind:?} keys"), "release").await;
            assert!(self.upstream.request_count() >= calls + self.backlog, "{kind:?}");
            // On a slow machine, their final checks would be due in a later step.
            self.database.execute("DELETE FROM idempotency_key WHERE state = 'released'").await;
        }
    }

    async fn expired_keys(&mut self) {
        let keys = self.add_keys(self.backlog * 10, KeyKind::Expired).await;
        self.database.add_calls(keys, 1, 0).await;
        self.count_job("expired keys", "cleanup").await;
        assert_eq!(self.old_calls().await, 0);
    }

    async fn requests_beside_backlogs(&mut self, api: &Service, operator: &str) {
        self.add_keys(self.backlog, KeyKind::Running).await;
        let unknown = self.add_keys(self.backlog, KeyKind::Unknown).await;
        self.database.add_due_events(unknown.clone()).await;
        let (case, key, body) = (self.case, self.case.key(), self.case.body());

        let made = self.count_request("create", api, api.post(&key, &body), 201).await;
        self.count_request("replay", api, api.post(&key, &body), 201).await;
        let change = api.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2}));
        self.count_request("change", api, change, 200).await;
        let order = changed(&case.body(), json!({"client_reference": "new"}));
        let ensure = api.request("POST", "/reservations/ensure").json(&order);
        let ordered = self.count_request("ensure", api, ensure, 201).await;
        let refresh = api.request("POST", &format!("/reservations/{}/refresh", ordered.id()));
        self.count_request("refresh", api, refresh, 200).await;
        self.count_request("cancel", api, api.delete(&made.id()), 204).await;
        let unsent = id(self.add_keys(1, KeyKind::Unsent).await.start);
        self.count_request("cancel before the call", api, api.delete(&unsent), 204).await;
        for (step, answer, status) in [("refused", 409, 422), ("unclaimed", 401, 502)] {
            let body = case.body();
            self.upstream.on_post(&body, [vec![Status(answer)]]);
            self.count_request(step, api, api.post(&case.key(), &body), status).await;
        }
        for path in [
            "/health/ready",
            &format!("/idempotency-keys/{key}?operation=createReservation"),
            &format!("/reservations/{}", id(7)),
            "/reservations?limit=10",
            "/reservations?status=cancelled",
            "/reservations?client_reference=order-7",
            "/reservations?starts_from=1970-01-01T00:00:00Z&limit=10",
        ] {
            self.count_request(path, api, api.get(path), 200).await;
        }
        for path in [
            "/operator/reservations?limit=10",
            "/operator/deliveries?limit=10",
            "/operator/keys?newest_first=true&limit=10",
            &format!("/operator/keys?newest_first=true&limit=10&after={}", id(700)),
        ] {
            self.count_request(path, api, api.get(path).token(operator), 200).await;
        }
        let again = api.request("POST", "/operator/deliveries/900/send-again").token(operator);
        self.count_request("send an event again", api, again, 200).await;
        let resolve =
            format!("keys resolve {} --booking-id BK-9 --force --reason asked", id(unknown.start));
        self.count_command("resolve a key", &resolve).await;
        std::fs::write(case.folder().join("list.csv"), ListShape::Csv.list(0..10)).unwrap();
        self.count_command("compare a list", "bookings compare list.csv").await;
        self.database.execute("DELETE FROM idempotency_key WHERE state <> 'completed'").await;
    }

    async fn long_call_logs(&mut self, api: &Service, operator: &str) {
        let forgotten = self.add_keys(2, KeyKind::Unknown).await;
        self.database.add_calls(forgotten, self.backlog * 25, 0).await;
        let show = api.get(&format!("/operator/keys/{}", id(7))).token(operator);
        self.count_request("a key beside long call logs", api, show, 200).await;
        self.count_job("long call logs", "cleanup").await;
        if self.case.engine == Engine::Postgres {
            self.database.execute("VACUUM attempt_journal, idempotency_key").await;
        }
        self.count_command("the next cleanup", "--once --job cleanup").await;
    }

    /// Operators have adopted every reservation since the statistics were taken, so none is proof.
    async fn search_for_proof(&mut self, api: &Service) {
        let adopt = "INSERT INTO operator_action (at_ms, reference, account, attempt, said, reason, \
             operator) SELECT 1, id, account, 0, 'adopted', 'restored', 'root' FROM reservation";
        self.database.execute(adopt).await;
        let body = self.case.body();
        self.upstream.on_post(&body, [vec![Book, Page(200)]]);
        let request = api.post(&self.case.key(), &body);
        self.count_request("an unreadable success", api, request, 201).await;
    }

    /// The history of a reservation scans the keys, and the search for an unsent order scans the
    /// call log and the closed orders.
    async fn order_whose_key_has_expired(&mut self) {
        let empty = if self.case.engine == Engine::Postgres { "TRUNCATE" } else { "DELETE FROM" };
        for table in ["idempotency_key", "attempt_journal", "closed_order"] {
            self.database.execute(&format!("{empty} {table}")).await;
        }
        self.count_command("show an order", "reservations show order-7").await;
    }

    /// A disabled webhook has old events in both states, and a new webhook has one that waits.
    async fn undelivered_events(&mut self, api: &Service, operator: &str) {
        let events = 0..self.backlog * 50;
        self.database.add_old_events(events.clone(), 400, EventState::GivenUp).await;
        self.database.add_old_events(events.clone(), 300, EventState::Due).await;
        let add_another = format!(
            "UPDATE webhook SET disabled_at_ms = 1; INSERT INTO webhook (account, url, secret, \
             allows_private, created_at_ms) SELECT 'new', url, secret, 1, 1 FROM webhook; \
             INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
             created_at_ms, next_attempt_at_ms) VALUES (2, '', '', '', '', 1, {FUTURE_MS})"
        );
        self.database.execute(&add_another).await;
        for job in ["cleanup", "webhooks"] {
            let step = format!("{job} beside undelivered events");
            self.count_command(&step, &format!("--once --job {job}")).await;
        }
        for path in ["/metrics", "/operator/deliveries?undelivered=true&limit=10"] {
            let step = format!("{path} beside undelivered events");
            self.count_request(&step, api, api.get(path).token(operator), 200).await;
        }
        self.database.execute("UPDATE webhook SET disabled_at_ms = NULL").await;
        let last = "SELECT max(id) - 1 AS n FROM webhook_event";
        let path = format!("/operator/deliveries/{}/send-again", self.database.number(last).await);
        let again = api.request("POST", &path).token(operator);
        self.count_request("send the last of a backlog again", api, again, 200).await;

        let all = "SELECT count(*) AS n FROM webhook_event";
        let kept = self.database.number(all).await;
        self.database.add_old_events(events, 8, EventState::Delivered).await;
        self.count_job("old events behind undelivered ones", "cleanup").await;
        assert_eq!(self.database.number(all).await, kept);
    }

    /// No call times out and no lease is renewed, because those reads would follow the time.
    fn program(&self, name: &'static str) -> Setup {
        self.case
            .program(name)
            .set("DATABASE_URL", self.database.url(None))
            .set("DATABASE_POOL", 2)
            .set("BOOKING_URL", self.upstream.url())
            .set("BOOKING_PARTIAL_PATCH", true)
            .set("BOOKING_CONNECT_TIMEOUT", "30s")
            .set("BOOKING_TIMEOUT", "2m")
            .set("ANSWER_WITHIN", "2m")
            .set("LEASE", "30m")
            .set("BOOKING_CONCURRENCY", 4)
            .set("RECOVERY_CALLS", 4)
            .set("ANSWER_CACHE", "off")
            .set("SCHEDULER", "off")
    }

    fn take_numbers(&mut self, count: usize) -> Range<usize> {
        self.next_number += count;
        self.next_number - count..self.next_number
    }

    async fn add_keys(&mut self, count: usize, kind: KeyKind) -> Range<usize> {
        let numbers = self.take_numbers(count);
        self.database.add_keys(numbers.clone(), kind).await;
        numbers
    }

    async fn old_calls(&self) -> i64 {
        self.database.number("SELECT count(*) AS n FROM attempt_journal WHERE at_ms < 1e9").await
    }

    fn note(&mut self, step: &str, read: i64, growth: Growth) {
        self.counts.push(Count { step: step.to_owned(), read, growth });
    }

    async fn count_request(
        &mut self,
        step: &str,
        api: &Service,
        request: Request,
        status: u16,
    ) -> Reply {
        let before = self.read_by_server(api).await;
        let reply = request.unchecked().await;
        assert_eq!(reply.status, status, "{step}: {}", reply.text());
        let read = self.read_by_server(api).await - before;
        self.note(step, read, Growth::None);
        reply
    }

    async fn count_command(&mut self, step: &str, arguments: &str) {
        let read = self.read_by_command(arguments, Reads::All).await;
        self.note(step, read, Growth::None);
    }

    async fn count_job(&mut self, step: &str, job: &str) {
        let began = Instant::now();
        let read = self.read_by_command(&format!("--once --job {job}"), Reads::LiveRows).await;
        let polling = 3 * self.backlog as i64 * began.elapsed().as_secs() as i64;
        // SQLite's cache hides the small backlog, so the two counts are not comparable.
        if self.case.engine == Engine::Postgres {
            self.note(step, read, Growth::WithBacklog { polling });
        }
    }

    async fn read_by_server(&self, api: &Service) -> i64 {
        if self.case.engine == Engine::Sqlite {
            self.database.execute(CHECKPOINT).await;
            return bytes_read(&std::fs::read_to_string(format!("/proc/{}/io", api.id())).unwrap());
        }
        let read = self.database.rows_read(Reads::All).await;
        // The count has ended the server's sessions. A read notices that, and a write would fail.
        assert_eq!(api.reservation(&id(0)).unchecked().await.status, 200);
        read
    }

    async fn read_by_command(&self, arguments: &str, reads: Reads) -> i64 {
        let command = self.program("jobs").arguments(arguments.split(' '));
        if self.case.engine == Engine::Sqlite {
            self.database.execute(CHECKPOINT).await;
            // The counts of a process include those of its finished children.
            let exit = command.wrapped_by(r#""$@" && exec cat /proc/self/io"#).run().await;
            return bytes_read(&exit.expect_success().stdout);
        }
        let before = self.database.rows_read(reads).await;
        command.run().await.expect_success();
        self.database.rows_read(reads).await - before
    }
}

fn bytes_read(io: &str) -> i64 {
    io.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap()
}

/// A session keeps the plans that it made while the tables had a single page.
async fn statistics_of_three_keys_make_no_batch_read_its_table(case: &Case) {
    const CALLERS: usize = 8;
    const BOOKINGS: usize = 800;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
    let (upstream, first) = case.start_service().await;
    first.kill_9();
    case.database.age(3, &receiver.url()).await;
    let before = case.database.rows_read_by_table().await;

    let patient = case.api(&upstream).set("BOOKING_TIMEOUT", "2m").set("ANSWER_WITHIN", "2m");
    // Each cleanup would read a batch of events, so the reads would follow the time.
    let api = patient.set("LEASE", "30m").set("CLEANUP_SCHEDULE", "0 0 0 1 1 *").start().await;
    let caller = async |number: usize| {
        for _ in 0..BOOKINGS / CALLERS {
            let (key, body) = (case.key(), case.body());
            let request = match number {
                0 | 1 => api
                    .request("POST", "/reservations/ensure")
                    .json(&changed(&body, json!({"client_reference": key}))),
                _ => api.post(&key, &body),
            };
            assert_eq!(request.unchecked().await.status, 201);
        }
    };
    together((0..CALLERS).map(caller)).await;
    eventually("all events arrive", async || {
        (receiver.accepted_ids().len() == BOOKINGS).then_some(())
    })
    .await;
    api.kill_9();
    let after = case.database.rows_read_by_table().await;
    for table in ["idempotency_key", "reservation", "webhook_event"] {
        let read = after[table] - before[table];
        eprintln!("{table}: {read}");
        assert!(read < 25 * BOOKINGS as i64, "{read} rows of {table}");
    }
}

async fn a_cleanup_counts_keys_and_names_other_rows(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    case.database.age(10, "http://127.0.0.1:1/never-called").await;
    let cleanup = async || {
        let run = case.program("jobs").arguments(["--once", "--job", "cleanup"]).run().await;
        run.expect_success().stdout.replace("delete-expired-keys: ", "")
    };
    assert_eq!(cleanup().await, "nothing was due\n");
    case.database.execute("UPDATE webhook_event SET created_at_ms = 1").await;
    assert_eq!(cleanup().await, "no key was due; removed old webhook events (10)\n");
    case.database.add_calls(10..13, 1, 0).await;
    assert_eq!(cleanup().await, "no key was due; removed old call log entries (3)\n");
    case.database.add_keys(20..22, KeyKind::Expired).await;
    case.database.add_calls(20..22, 5, 0).await;
    assert_eq!(cleanup().await, "2 deleted\n");
}

async fn a_shortened_call_log_shows_the_same(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    case.database.add_keys(0..1, KeyKind::Unknown).await;
    case.database.add_calls(0..1, 1500, FUTURE_MS).await;
    let one_per_attempt = "UPDATE attempt_journal SET what = 'attempt', attempt = duration_ms + 1; \
         UPDATE idempotency_key SET attempt = 1500, next_look_at_ms = NULL";
    case.database.execute(one_per_attempt).await;
    let run = async |arguments: [&str; 3]| {
        case.program("jobs").arguments(arguments).run().await.expect_success().stdout.clone()
    };
    let before = run(["keys", "show", &id(0)]).await;
    assert_eq!(
        run(["--once", "--job", "cleanup"]).await,
        "delete-expired-keys: no key was due; removed old call log entries (1250)\n"
    );
    assert_eq!(case.database.number("SELECT count(*) AS n FROM attempt_journal").await, 250);
    assert_eq!(run(["keys", "show", &id(0)]).await, before);
}

async fn a_failed_sweep_fails_the_run_after_its_later_steps(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    case.database.age(1, "http://127.0.0.1:1/never-called").await;
    case.database.add_keys(1..2, KeyKind::Unknown).await;
    case.database.add_calls(1..2, 300, FUTURE_MS).await;
    case.database.add_calls(2..3, 1, 0).await;
    let fail_two_steps = "CREATE TRIGGER fail BEFORE DELETE ON attempt_journal WHEN old.at_ms = 0 \
         BEGIN SELECT raise(ABORT, 'timed out'); END; UPDATE webhook_event SET created_at_ms = 1; \
         CREATE TRIGGER fail_too BEFORE DELETE ON webhook_event \
         BEGIN SELECT raise(ABORT, 'another cause'); END";
    case.database.execute(fail_two_steps).await;
    let run = case.program("jobs").arguments(["--once", "--job", "cleanup"]).run().await;
    for error in ["timed out", "another cause"] {
        assert!(run.expect_refusal().stderr.contains(error), "{run:?}");
    }
    // The long log has shrunk to 250 entries.
    assert_eq!(case.database.number("SELECT count(*) AS n FROM attempt_journal").await, 252);
}

async fn an_order_with_a_reservation_and_an_unsettled_request_is_ambiguous(case: &Case) {
    let (upstream, api) = case.start_service().await;
    let order = || changed(&case.body(), json!({"client_reference": "A-17"}));
    let booked = api.post(&case.key(), &order()).await.id();
    let show = || case.program("jobs").arguments(["reservations", "show", "A-17"]).run();
    assert!(show().await.expect_success().stdout.contains(&booked));

    let second = order();
    upstream.on_post(&second, [vec![Silence]]);
    let pending = api.post(&case.key(), &second).prefer("respond-async").await.id();
    let shown = show().await;
    let both = format!("several have this order number; show one of {pending}, {booked}");
    assert!(shown.expect_refusal().stderr.contains(&both), "{shown:?}");
}
