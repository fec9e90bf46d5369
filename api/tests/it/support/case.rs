//! One test: its database, the processes that it starts, and the checks at its end.

use super::Engine;
use super::database::Database;
use super::ledger::Ledger;
use super::service::{Service, Setup};
use super::upstream::Upstream;
use super::wait::eventually;
use futures_util::FutureExt;
use futures_util::future::LocalBoxFuture;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::{Value, json};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tempfile::TempDir;

/// No test may take longer, however slow the machine is. `MINUTES=60` gives a long one more time.
fn limit() -> Duration {
    let minutes = std::env::var("MINUTES").map_or(10, |minutes| minutes.parse().expect("a number"));
    Duration::from_secs(60 * minutes)
}

/// These modules test first starts and upgrades, so their databases begin empty. Every other test
/// gets a copy of a migrated one.
const FIRST_STARTS: [&str; 3] = ["::databases::", "::processes::", "::command_line::"];

pub struct Case {
    pub engine: Engine,
    pub database: Database,
    pub ledger: Arc<Ledger>,
    folder: TempDir,
    upstreams: Mutex<Vec<Upstream>>,
    items: AtomicU32,
    has_short_timeouts: AtomicBool,
}

/// The tests share one process, and some open hundreds of connections. A shell of macOS allows 256.
fn raise_open_file_limit() {
    /// macOS reports no maximum, but may refuse more than this.
    const OPEN_MAX: u64 = 10_240;
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = maximum.or(Some(OPEN_MAX));
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current, maximum }) {
        eprintln!("cannot raise the limit of open files: {error}");
    }
}

/// Runs one test function on one engine.
pub fn run(engine: Engine, name: &str, test: impl AsyncFnOnce(&Case) + 'static) {
    run_boxed(engine, name, Box::new(|case| Box::pin(async move { test(case).await })));
}

/// If [`run_boxed`] were generic, the compiler would build tokio's runtime once per test.
type Test = Box<dyn for<'a> FnOnce(&'a Case) -> LocalBoxFuture<'a, ()>>;

fn run_boxed(engine: Engine, name: &str, test: Test) {
    raise_open_file_limit();
    super::programs::build_once();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .expect("a runtime");
    runtime.block_on(async {
        let begins_empty = FIRST_STARTS.iter().any(|module| name.contains(module));
        let case = Case::create(engine, begins_empty).await;
        let outcome = AssertUnwindSafe(async {
            tokio::time::timeout(limit(), test(&case))
                .await
                .unwrap_or_else(|_| panic!("{name} takes longer than {:?}", limit()));
            case.ledger.verify(&case.upstreams.lock().unwrap());
        })
        .catch_unwind()
        .await;
        if outcome.is_err() {
            case.show_logs();
        }
        case.database.remove().await;
        case.keep_logs(name);
        if let Err(failure) = outcome {
            std::panic::resume_unwind(failure);
        }
    });
    // A task may still be writing to a connection that nobody reads. Do not wait for it.
    runtime.shutdown_background();
}

impl Case {
    /// A further case, with a migrated database.
    pub async fn new(engine: Engine) -> Self {
        Self::create(engine, false).await
    }

    /// A further case, with a database that no program has opened.
    pub async fn empty(engine: Engine) -> Self {
        Self::create(engine, true).await
    }

    async fn create(engine: Engine, begins_empty: bool) -> Self {
        // The programs print paths without their symbolic links, and macOS has one in `TMPDIR`.
        let parent = std::env::temp_dir().canonicalize().expect("TMPDIR exists");
        let folder = TempDir::with_prefix_in("reservation-test-", parent).expect("a folder");
        let database = match begins_empty {
            true => Database::create(engine, folder.path()).await,
            false => Database::create_migrated(engine, folder.path()).await,
        };
        Self {
            engine,
            database,
            ledger: Arc::default(),
            folder,
            upstreams: Mutex::default(),
            items: AtomicU32::new(0),
            has_short_timeouts: AtomicBool::new(false),
        }
    }

    /// Makes the checks at the end of a test, for a further case that a test has created itself.
    pub async fn verify_and_remove(self) {
        self.ledger.verify(&self.upstreams.lock().unwrap());
        self.database.remove().await;
    }

    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Gives each process that the test starts from now on a `BOOKING_TIMEOUT` of a second, so the
    /// in-flight window is short too. Only a test that waits for the end of either calls this: on
    /// a busy machine, any of its calls may time out.
    pub fn use_short_timeouts(&self) {
        self.has_short_timeouts.store(true, Ordering::Relaxed);
    }

    /// Ends the in-flight window of the keys that meet this SQL condition, as if their last calls
    /// were long ago.
    pub async fn end_in_flight_window(&self, condition: &str) {
        let sql = format!("UPDATE idempotency_key SET maybe_sent_until_ms = 1 WHERE {condition}");
        self.database.execute(&sql).await;
    }

    /// A booking system that deduplicates by key and answers lookups.
    pub async fn upstream(&self) -> Upstream {
        self.upstream_with(true, true).await
    }

    pub async fn upstream_with(&self, deduplicates: bool, looks_up: bool) -> Upstream {
        let upstream = Upstream::start(deduplicates, looks_up).await;
        self.upstreams.lock().unwrap().push(upstream.clone());
        upstream
    }

    /// The server. Its settings describe the booking system truthfully.
    pub fn api(&self, upstream: &Upstream) -> Setup {
        self.process("api", upstream)
    }

    /// The scheduler as a separate process.
    pub fn jobs(&self, upstream: &Upstream) -> Setup {
        self.process("jobs", upstream)
    }

    fn process(&self, program: &'static str, upstream: &Upstream) -> Setup {
        let mut setup = self.program(program);
        // Without these, nobody finds out what became of a call that a slow machine could not
        // answer in time.
        let can_ask = upstream.deduplicates() || upstream.looks_up();
        if !can_ask && self.has_short_timeouts.load(Ordering::Relaxed) {
            setup = setup.set("BOOKING_TIMEOUT", "3s");
        }
        setup
            .set("BOOKING_URL", upstream.url())
            .set("BOOKING_IDEMPOTENT", upstream.deduplicates())
            .set("BOOKING_LOOKUP", upstream.looks_up())
            .set("BOOKING_PARTIAL_PATCH", true)
    }

    /// Any of our programs, with the database but without a booking system.
    pub fn program(&self, program: &'static str) -> Setup {
        let setup = Setup::new(program, self.folder(), &self.ledger)
            .set("DATABASE_URL", self.database.url());
        match self.has_short_timeouts.load(Ordering::Relaxed) {
            true => setup.with_short_timeouts(),
            false => setup,
        }
    }

    /// A booking system and a server with the usual settings.
    pub async fn start_service(&self) -> (Upstream, Service) {
        let upstream = self.upstream().await;
        let service = self.api(&upstream).start().await;
        (upstream, service)
    }

    /// The same, for a test of an order's cancellation. The release job would join one that takes
    /// two seconds, and make a call of its own.
    pub async fn start_without_scheduler(&self) -> (Upstream, Service) {
        let upstream = self.upstream().await;
        let service = self.api(&upstream).set("SCHEDULER", "off").start().await;
        (upstream, service)
    }

    pub fn key(&self) -> String {
        uuid::Uuid::new_v4().to_string()
    }

    /// A valid body. Each call uses another item.
    pub fn body(&self) -> Value {
        let number = self.items.fetch_add(1, Ordering::Relaxed);
        json!({"item_code": format!("ITEM-{number}"), "quantity": 1, "reserved_by": "hanako"})
    }

    /// Waits until no worker holds a key. A caller gets 503 at its deadline, which may be before
    /// its worker has ended the lease.
    pub async fn wait_for_workers(&self) {
        let leased = "SELECT count(*) AS n FROM idempotency_key \
             WHERE lease_until_ms IS NOT NULL AND lease_ended_at_ms IS NULL";
        eventually("no worker has a key", async || {
            (self.database.number(leased).await == 0).then_some(())
        })
        .await;
    }

    /// Ends the leases of all workers, as time would.
    pub async fn expire_leases(&self) {
        self.database
            .execute(
                "UPDATE idempotency_key SET lease_until_ms = created_at_ms \
             WHERE lease_until_ms IS NOT NULL",
            )
            .await;
    }

    /// Waits until the key is completed, and meanwhile ends the in-flight window of each call with
    /// an unknown outcome. The call ages by only a minute, because the service would no longer trust
    /// the deduplication of a much older one.
    pub async fn complete_after_the_window(&self, service: &Service, key: &str) {
        let sql = "UPDATE idempotency_key SET maybe_sent_until_ms = created_at_ms - 60000, \
             next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
        eventually("the key is completed", async || {
            self.database.execute(sql).await;
            (service.key_state(key).await? == "completed").then_some(())
        })
        .await;
    }

    /// Makes all reservations so old that no search can lag behind them.
    pub async fn age_reservations(&self) {
        let reservations = "UPDATE reservation SET created_at_ms = 1, updated_at_ms = 1, \
             changed_at_ms = changed_at_ms * 0 + 1";
        self.database.execute(reservations).await;
        let keys = "UPDATE idempotency_key SET completed_at_ms = 1 WHERE state = 'completed'";
        self.database.execute(keys).await;
    }

    /// Hides the closed orders from this request. Releases up to 0.18.0 claimed a `POST` for such an
    /// order, and their keys and reservations remain.
    pub async fn despite_closed_orders<T>(&self, request: impl IntoFuture<Output = T>) -> T {
        let hide = "CREATE TABLE hidden AS SELECT * FROM closed_order; DELETE FROM closed_order";
        self.database.execute(hide).await;
        let reply = request.await;
        let show = "INSERT INTO closed_order SELECT * FROM hidden; DROP TABLE hidden";
        self.database.execute(show).await;
        reply
    }

    /// Pauses the process at a moment at which it locks no SQLite file.
    pub async fn pause(&self, service: &Service) {
        service.pause();
        while self.engine == Engine::Sqlite
            && self.database.refuses("PRAGMA busy_timeout = 0; BEGIN IMMEDIATE; ROLLBACK").await
        {
            service.resume();
            service.pause();
        }
    }

    /// Waits until each scheduled job has succeeded once more.
    pub async fn wait_for_jobs(&self) {
        self.database.execute("DELETE FROM job_run").await;
        eventually("all jobs run", async || {
            (self.database.number("SELECT count(*) AS n FROM job_run").await == 3).then_some(())
        })
        .await;
    }

    /// Waits until every booking in the booking system is a confirmed reservation here.
    pub async fn expect_no_orphans(&self, upstream: &Upstream, service: &Service) {
        for booking in upstream.bookings().into_iter().filter(|b| !b.cancelled) {
            eventually("a booking is a confirmed reservation", async || {
                let reply = service.reservation(&booking.reference).await;
                let reservation = (reply.status == 200).then(|| reply.json())?;
                (reservation["status"] == "confirmed"
                    && reservation["booking_id"] == booking.booking_id.as_str())
                .then_some(())
            })
            .await;
        }
    }

    fn show_logs(&self) {
        for entry in std::fs::read_dir(self.folder()).into_iter().flatten().flatten() {
            if entry.path().extension().is_some_and(|e| e == "log" || e == "out") {
                let text = std::fs::read_to_string(entry.path()).unwrap_or_default();
                let from = text.char_indices().rev().nth(4000).map_or(0, |(at, _)| at);
                eprintln!("--- {} ends with:\n{}", entry.file_name().display(), &text[from..]);
            }
        }
    }

    /// Keeps the test's folder if `KEEP_LOGS` is set.
    fn keep_logs(self, name: &str) {
        if std::env::var_os("KEEP_LOGS").is_some() {
            eprintln!("{name}: {}", self.folder.keep().display());
        }
    }
}

/// A copy of the body with some fields changed. Null removes a field.
pub fn changed(body: &Value, change: Value) -> Value {
    let mut changed = body.clone();
    for (name, value) in change.as_object().expect("an object") {
        match value {
            Value::Null => drop(changed.as_object_mut().expect("an object").remove(name)),
            value => changed[name] = value.clone(),
        }
    }
    changed
}
