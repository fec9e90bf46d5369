//! A world consists of a database, a booking system, several processes of the service, and callers.
//! It goes through a period of faults, a quiet time, and the final checks.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use super::booking::{BookingSystem, SystemCapabilities};
use super::common::clock::Clock;
use super::common::database::Engine;
use super::common::ports::free_port;
use super::common::process::{self, Program};
use super::common::proxy::Proxy;
use super::common::seeded_rng::SeededRng;
use super::database::Database;
use super::faults::{self, Fault};
use super::ledger::{Intent, Ledger};
use super::process::{Commits, Process};
use super::shared::SharedResources;
use super::{caller, operator, oracle, settings};

/// How long callers and jobs may take to settle everything after the faults end. This is a multiple
/// of their period, because the pauses between rechecks grow and the machine may be slow.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(150);
const CALLERS: u64 = 16;

pub struct World {
    pub seed: u64,
    pub booking: BookingSystem,
    pub database: Arc<Database>,
    pub processes: Vec<Process>,
    pub ledger: Arc<Ledger>,
    pub shared: Arc<SharedResources>,
    /// Held during a fault of the disk, so that there is only one at a time.
    disk: tokio::sync::Mutex<()>,
    /// The wall clock of the processes, if it can be changed and is not that of the database.
    pub wall_clock: Option<Clock>,
    /// The environment of the commands that an operator runs.
    pub settings_of_operator: BTreeMap<String, String>,
    mode: SystemCapabilities,
    calm_since: OnceLock<Instant>,
    settled_after: OnceLock<Duration>,
    longest_stall_ms: AtomicU64,
    folder: TempDir,
}

impl World {
    /// Starts everything. The faults begin later.
    pub async fn create(
        engine: Engine,
        mode: SystemCapabilities,
        seed: u64,
        ledger: &Arc<Ledger>,
        shared: &Arc<SharedResources>,
        has_clocks: bool,
    ) -> Self {
        let folder = TempDir::with_prefix("reservation-chaos-").expect("a folder");
        let (ledger, shared) = (Arc::clone(ledger), Arc::clone(shared));
        let database = Arc::new(
            Database::create(engine, folder.path(), shared.server.as_deref(), has_clocks).await,
        );
        let booking = BookingSystem::new(mode, seed, Arc::clone(&ledger), Arc::clone(&database));
        let mut rng = SeededRng::of(seed, "world");
        let (servers, jobs) = (rng.between(2, 3), rng.between(1, 2));
        let rebooks = rng.percent(50);
        let wall_clock = (has_clocks && engine == Engine::Postgres)
            .then(|| Clock::new(folder.path(), "wall-clock"));
        let mut processes = Vec::new();
        for (program, count) in [("api", servers), ("jobs", jobs)] {
            for number in 1..=count {
                processes.push(
                    start(
                        program,
                        number,
                        (mode, rebooks),
                        &database,
                        &booking,
                        wall_clock.as_ref(),
                        folder.path(),
                    )
                    .await,
                );
            }
        }
        let link = booking.listen("operator").await;
        let mut settings_of_operator = settings::for_process(
            mode,
            rebooks,
            link.rsplit(':').next().and_then(|port| port.parse().ok()).unwrap_or_default(),
        );
        settings_of_operator.insert("DATABASE_URL".into(), database.url(None));
        if let Some(clock) = &database.clock {
            settings_of_operator
                .extend(clock.environment().map(|(name, value)| (name.to_owned(), value)));
        }
        let (calm_since, settled_after, longest_stall_ms) =
            (OnceLock::new(), OnceLock::new(), AtomicU64::default());
        let disk = tokio::sync::Mutex::default();
        Self {
            seed,
            booking,
            database,
            processes,
            ledger,
            shared,
            disk,
            wall_clock,
            settings_of_operator,
            mode,
            calm_since,
            settled_after,
            longest_stall_ms,
            folder,
        }
    }

    /// Injects the faults, waits until everything is settled, and makes the final checks.
    pub async fn run(self: &Arc<Self>, chaos_run: Duration, kinds: &[(u64, &'static str, Fault)]) {
        tokio::select! {
            () = self.run_chaos_test(chaos_run, kinds) => {}
            () = self.keep_alive() => {}
            () = operator::run(self) => {}
            () = self.ledger.troubles.watch_for_stalls(|late| {
                self.longest_stall_ms.fetch_max(
                    u64::try_from(late.as_millis()).unwrap_or(u64::MAX), Ordering::Relaxed
                );
            }) => {}
        }
        let _ = self.settled_after.set(self.ledger.started.elapsed());
    }

    async fn run_chaos_test(
        self: &Arc<Self>,
        chaos_run: Duration,
        kinds: &[(u64, &'static str, Fault)],
    ) {
        if let Some(unready) = self.find_unready_server(SETTLE_TIMEOUT).await {
            panic!("the world did not start: {unready}");
        }
        // Before the first booking, a gateway's 200 would leave its key to an operator.
        let (name, port) = self.servers().next().expect("a server");
        caller::expect_new_reservation(self, name, port).await;
        self.booking.begin_faults();
        self.shared.wait_for_all().await;
        let callers = futures_util::future::join_all((0..CALLERS).map(|n| {
            let world = Arc::clone(self);
            tokio::spawn(async move { caller::run(&world, &n.to_string()).await })
        }));
        let clock = async {
            tokio::select! {
                () = tokio::time::sleep(chaos_run) => {}
                () = self.shared.fault_limit.reached() => {}
            }
            let _ = self.calm_since.set(Instant::now());
            self.booking.calm_down();
        };
        tokio::join!(clock, faults::run(self, kinds));
        self.shared.wait_for_all().await;
        futures_util::future::join_all(
            self.servers().map(|(name, port)| caller::expect_new_reservation(self, name, port)),
        )
        .await;
        for ended in callers.await {
            ended.expect("a caller does not panic");
        }
        if let Some(unready) = self.find_unready_server(self.time_left()).await {
            self.ledger.violation(format!("after the storm, {unready}"));
        }
        oracle::check(self).await;
    }

    /// The ledgers of all worlds that a fault hits.
    pub fn ledgers_of(&self, fault: Fault) -> &[Arc<Ledger>] {
        if fault.hits_all_worlds(self.database.engine) {
            &self.shared.ledgers
        } else {
            std::slice::from_ref(&self.ledger)
        }
    }

    /// The clock of the database, if it can be changed.
    pub fn clock(&self) -> Option<&Clock> {
        self.database.clock.as_ref().or_else(|| self.shared.server.as_ref()?.clock.as_ref())
    }

    /// Reserves the disk for a fault. `None` if another one has it.
    pub fn take_disk(&self) -> Option<tokio::sync::MutexGuard<'_, ()>> {
        self.disk.try_lock().ok()
    }

    /// Whether the period of faults is over.
    pub fn is_calm(&self) -> bool {
        self.calm_since.get().is_some()
    }

    pub fn has_time(&self) -> bool {
        !self.time_left().is_zero()
    }

    fn time_left(&self) -> Duration {
        self.calm_since
            .get()
            .map_or(SETTLE_TIMEOUT, |since| SETTLE_TIMEOUT.saturating_sub(since.elapsed()))
    }

    /// Whether only an operator could settle an unknown outcome. The test has no operator.
    pub fn needs_operator(&self) -> bool {
        !self.mode.deduplicates && !self.mode.looks_up
    }

    /// A caller got 204 for this item, so no booking of it may be active, now or later.
    pub fn record_cancelled(&self, item: &str, kind: &str) {
        self.ledger.count("checks", kind);
        self.ledger.record_cancelled(item);
        if self.standing(item).is_some() {
            self.ledger.violation(format!("{item} got 204 while its booking stood"));
        }
    }

    /// The reference of this item's booking, unless it is cancelled.
    pub fn standing(&self, item: &str) -> Option<String> {
        let mut bookings = self.booking.bookings().into_iter();
        bookings.find(|b| b.item_code == item && !b.cancelled).map(|booking| booking.reference)
    }

    pub fn looks_up(&self) -> bool {
        self.mode.looks_up
    }

    /// Whether the booking system forgets keys after a while.
    pub fn forgets(&self) -> bool {
        self.mode.forgets
    }

    /// The ports of the servers.
    pub fn ports(&self) -> Vec<u16> {
        self.servers().map(|(_, port)| port).collect()
    }

    /// Names and ports of the servers.
    pub fn servers(&self) -> impl Iterator<Item = (&str, u16)> {
        self.processes.iter().filter_map(|process| Some((process.name.as_str(), process.port?)))
    }

    /// Stops and removes everything. It keeps the logs after a violation or if `KEEP_LOGS` is set.
    pub async fn remove(&self) {
        self.processes.iter().for_each(Process::shut_down);
        self.database.remove().await;
        if std::env::var_os("KEEP_LOGS").is_some() || !self.ledger.violations().is_empty() {
            let kept = std::env::temp_dir().join(format!(
                "chaos-logs-{}-{}",
                std::process::id(),
                self.seed
            ));
            if std::fs::rename(self.folder.path(), &kept).is_ok() {
                println!("  logs: {}", kept.display());
            }
        }
    }

    pub fn report(&self) -> String {
        let SystemCapabilities { deduplicates, looks_up, forgets } = self.mode;
        let names: Vec<_> = self.processes.iter().map(|process| process.name.as_str()).collect();
        let counted = |what| format!("  {what}: {}", self.ledger.summary(what));
        let mut lines = vec![format!(
            "BOOKING_IDEMPOTENT={deduplicates}{} BOOKING_LOOKUP={looks_up}, processes {}, settled \
             after {:.1} s, longest stall {} ms",
            if forgets { " (forgets)" } else { "" },
            names.join(" "),
            self.settled_after.get().map_or(f64::NAN, Duration::as_secs_f64),
            self.longest_stall_ms.load(Ordering::Relaxed),
        )];
        lines.push(format!("  capacity: {}", self.booking.describe_capacity()));
        lines.extend(
            ["faults", "checks", "responses", "booking system", "final states", "finalize retries"]
                .map(counted),
        );
        for violation in self.ledger.violations() {
            lines.push(format!("  VIOLATION {violation}"));
        }
        lines.join("\n")
    }

    /// Waits until every server is ready. Otherwise returns the name and the last log lines of one
    /// that is not.
    async fn find_unready_server(&self, timeout: Duration) -> Option<String> {
        let end = Instant::now() + timeout;
        for process in &self.processes {
            let Some(port) = process.port else { continue };
            while !is_ready(port).await {
                if Instant::now() >= end {
                    return Some(format!("{} is not ready: {}", process.name, process.log_tail()));
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        }
        None
    }

    /// Restarts processes that could not start because the database was down, as a supervisor
    /// would.
    async fn keep_alive(&self) {
        loop {
            for process in &self.processes {
                if let Some(control) = process.take()
                    && control.has_exited()
                {
                    self.ledger.count("checks", "failed starts");
                    control.restart();
                }
            }
            tokio::time::sleep(Duration::from_millis(300)).await;
        }
    }
}

pub async fn is_ready(port: u16) -> bool {
    let ask = Intent {
        method: "GET",
        target: "/health/ready".into(),
        key: None,
        if_match: None,
        body: String::new(),
    };
    let reply =
        tokio::time::timeout(Duration::from_secs(5), caller::exchange(port, &ask, "")).await;
    matches!(reply, Ok(Ok(reply)) if reply.status == 200)
}

async fn start(
    program: &'static str,
    number: u64,
    (mode, rebooks): (SystemCapabilities, bool),
    database: &Database,
    booking: &BookingSystem,
    wall_clock: Option<&Clock>,
    folder: &Path,
) -> Process {
    let name = format!("{program}-{number}");
    let commits = Commits::default();
    let database_link = match database.engine {
        Engine::Postgres => Some(commits.proxy_to(database.address()).await),
        Engine::Sqlite => None,
    };
    let booking_link = Proxy::to(booking.listen(&name).await).await;
    let mut settings = settings::for_process(mode, rebooks, booking_link.port());
    settings.insert("DATABASE_URL".into(), database.url(database_link.as_ref().map(Proxy::port)));
    if let Some(clock) = database.clock.as_ref().or(wall_clock) {
        settings.extend(clock.environment().map(|(name, value)| (name.to_owned(), value)));
    }
    if name == settings::WITH_A_QUEUE {
        settings.insert("BOOKING_CONCURRENCY".into(), "1".into());
    }
    let port = (program == "api").then(free_port);
    if let Some(port) = port {
        settings.insert("LISTEN".into(), format!("127.0.0.1:{port}"));
        settings.insert(
            "SCHEDULER".into(),
            if name == settings::WITH_EMBEDDED_JOBS { "embedded" } else { "off" }.into(),
        );
    }
    let program = Program::new(process::binary(program), settings, folder, &name);
    Process {
        name,
        process: process::Process::start(program),
        port,
        database_link,
        commits,
        booking_link,
        is_taken: AtomicBool::default(),
    }
}
