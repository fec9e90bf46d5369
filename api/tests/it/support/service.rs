//! The service as a black box: its settings, its port, its signals and its end.

use super::document::DOCUMENT;
use super::ledger::Ledger;
use super::schedules;
use super::wait::eventually;
use crate::common::clock::Clock;
use crate::common::ports::free_port;
use crate::common::process::{Process, Program, binary};
use humantime::{format_duration, parse_duration};
use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The timeouts are long, so that a busy machine does not look like a dead worker, a silent booking
/// system or an outage. A test that waits for the end of one sets a short one, or calls
/// [`Case::use_short_timeouts`](super::case::Case::use_short_timeouts).
const SETTINGS: &[(&str, &str)] = &[
    ("LEASE", "60s"),
    ("DATABASE_ACQUIRE_TIMEOUT", "30s"),
    ("BOOKING_TIMEOUT", "20s"),
    ("BOOKING_CONNECT_TIMEOUT", "4s"),
    ("ABSENT_AFTER", "500ms"),
    ("KEY_RETENTION", "1h"),
    ("SHUTDOWN_GRACE", "5s"),
];

// The first two are the values in `SETTINGS`.
const LONG_TIMEOUT: Duration = Duration::from_secs(20);
const LONG_CONNECT_TIMEOUT: Duration = Duration::from_secs(4);
const SHORT_CONNECT_TIMEOUT: Duration = Duration::from_millis(300);

fn shared_settings() -> impl Iterator<Item = (&'static str, &'static str)> {
    SETTINGS.iter().copied().chain(schedules::settings())
}

/// A process to start.
pub struct Setup {
    name: &'static str,
    program: Program,
    ledger: Arc<Ledger>,
}

impl Setup {
    pub(super) fn new(name: &'static str, folder: &Path, ledger: &Arc<Ledger>) -> Self {
        // Most tests have a booking system and no token.
        // The hourly refresh would add its lookups to any test that runs at its minute.
        let settings =
            shared_settings().chain([("ALLOW_ANONYMOUS", "true"), ("REFRESH_SCHEDULE", "off")]);
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        Self {
            name,
            program: Program::new(binary(name), settings, folder, name),
            ledger: Arc::clone(ledger),
        }
    }

    pub fn set(mut self, name: &str, value: impl ToString) -> Self {
        self.program.settings.insert(name.to_owned(), value.to_string());
        self
    }

    pub fn unset(mut self, name: &str) -> Self {
        self.program.settings.remove(name);
        self
    }

    pub(super) fn with_short_timeouts(self) -> Self {
        self.set("BOOKING_TIMEOUT", "1s")
    }

    /// Shortens a long timeout that does not fit into the test's `ANSWER_WITHIN` or `LEASE`, with
    /// which the program would refuse to start.
    fn with_fitting_timeouts(mut self) -> Self {
        if self.duration("BOOKING_TIMEOUT") == Some(LONG_TIMEOUT)
            && self.duration("ANSWER_WITHIN").is_some_and(|limit| limit < LONG_TIMEOUT)
        {
            self = self.with_short_timeouts();
        }
        if self.duration("BOOKING_CONNECT_TIMEOUT") == Some(LONG_CONNECT_TIMEOUT)
            && let Some(lease) = self.duration("LEASE")
        {
            // A worker calls only while its lease outlasts the connect timeout, so leave it room.
            let fitting = (lease / 5).clamp(SHORT_CONNECT_TIMEOUT, LONG_CONNECT_TIMEOUT);
            self = self.set("BOOKING_CONNECT_TIMEOUT", format_duration(fitting));
        }
        self
    }

    fn duration(&self, setting: &str) -> Option<Duration> {
        parse_duration(self.program.settings.get(setting)?).ok()
    }

    /// Removes the settings that all tests share.
    pub fn with_default_settings(self) -> Self {
        shared_settings().fold(self, |setup, (name, _)| setup.unset(name))
    }

    pub fn arguments<'a>(mut self, arguments: impl IntoIterator<Item = &'a str>) -> Self {
        self.program.arguments = arguments.into_iter().map(str::to_owned).collect();
        self
    }

    pub const fn program(&self) -> &'static str {
        self.name
    }

    pub fn clock(mut self, clock: &Clock) -> Self {
        self.program
            .settings
            .extend(clock.environment().map(|(name, value)| (name.to_owned(), value)));
        self
    }

    /// Runs this line of shell first. It must end with `exec "$@"`.
    pub fn wrapped_by(mut self, shell: &str) -> Self {
        self.program.shell = Some(shell.to_owned());
        self
    }

    /// Gives the program a terminal, whose text becomes its standard output. A shell reads the
    /// arguments again, so they must be plain words.
    pub fn on_a_terminal(self) -> Self {
        self.wrapped_by(
            r#"export program="$1"; shift; exec script -qec "\"\$program\" $*" /dev/null"#,
        )
    }

    /// Starts the server and waits until it is ready.
    pub async fn start(self) -> Service {
        self.create_first_token_if_needed().await;
        let service = self.spawn();
        service.wait_until_started().await;
        if DOCUMENT.get().is_none() {
            let document = service.get("/openapi.json").await;
            let _ = DOCUMENT.set(document.json());
        }
        service
    }

    /// With a real booking system, `API_TOKENS` needs a database that has a token. So this does what
    /// a first installation does. Its token is for `local`, which every database allows.
    async fn create_first_token_if_needed(&self) {
        let setting = |name: &str| self.program.settings.get(name);
        let url = setting("BOOKING_URL");
        if setting("API_TOKENS").is_none() || url.is_none() || url == setting("BOOKING_SANDBOX_URL")
        {
            return;
        }
        let token = |words: &'static str| {
            let command = Self::new("reservation-ctl", &self.program.folder, &self.ledger);
            let database = setting("DATABASE_URL").expect("a real system needs a database");
            command.set("DATABASE_URL", database).arguments(words.split(' ')).run()
        };
        // The first line of the list is its heading.
        if token("token list").await.stdout.lines().count() < 2 {
            token("token create --account local").await.expect_success();
        }
    }

    /// Starts the process without waiting until it is ready.
    pub fn spawn(mut self) -> Service {
        self = self.with_fitting_timeouts();
        let (port, program) = (free_port(), &mut self.program);
        if self.name == "api" {
            program
                .settings
                .entry("LISTEN".to_owned())
                .or_insert_with(|| format!("127.0.0.1:{port}"));
        }
        let listens_on: Option<u16> =
            program.settings.get("LISTEN").and_then(|l| l.rsplit_once(':')?.1.parse().ok());
        // Ports repeat during a long test, and a command must not inherit an earlier one's output.
        let label =
            listens_on.map_or_else(|| uuid::Uuid::now_v7().to_string(), |it| it.to_string());
        program.log = program.folder.join(format!("{}-{label}.log", self.name));
        let port = listens_on.unwrap_or(port);
        Service(Arc::new(Running {
            port,
            ledger: self.ledger,
            process: Process::start(self.program),
        }))
    }

    /// Runs the process and waits for its exit.
    pub async fn run(self) -> Exit {
        let service = self.spawn();
        let status = service.wait_for_exit().await;
        // On a busy machine, any start may take so long that the program says what it waits for.
        let log = service.log();
        let stderr =
            log.split_inclusive('\n').filter(|line| !line.contains(": still waiting for "));
        Exit { status, stdout: service.output(), stderr: stderr.collect() }
    }
}

/// The result of a process.
#[derive(Debug)]
pub struct Exit {
    /// `None` if a signal ended it.
    pub status: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Exit {
    #[track_caller]
    pub fn expect_success(&self) -> &Self {
        assert_eq!(self.status, Some(0), "{self:?}");
        self
    }

    /// Expects an error status and a short message that a person can use.
    #[track_caller]
    pub fn expect_refusal(&self) -> &Self {
        assert!(self.status.is_some_and(|status| status > 0), "{self:?}");
        let stderr = self.stderr.trim();
        assert!(
            !stderr.is_empty() && !stderr.contains("panicked") && stderr.lines().count() <= 4,
            "{self:?}"
        );
        self
    }
}

/// A running process. Clones share it, and dropping the last one kills it.
#[derive(Clone)]
pub struct Service(Arc<Running>);

pub struct Running {
    port: u16,
    ledger: Arc<Ledger>,
    process: Process,
}

impl Deref for Service {
    type Target = Process;

    fn deref(&self) -> &Process {
        &self.0.process
    }
}

impl Service {
    pub fn port(&self) -> u16 {
        self.0.port
    }

    pub fn ledger(&self) -> &Arc<Ledger> {
        &self.0.ledger
    }

    /// The tokens with which the process was started, each with its account. Empty if the server
    /// runs open.
    pub fn tokens(&self) -> Vec<(String, String)> {
        let tokens = self.program().settings.get("API_TOKENS").map_or("", String::as_str);
        tokens
            .split(',')
            .filter_map(|pair| pair.split_once(':'))
            .map(|(account, token)| (token.to_owned(), account.to_owned()))
            .collect()
    }

    pub async fn wait_until_ready(&self) {
        eventually("the service is ready", async || self.is_ready().await.then_some(())).await;
    }

    async fn is_ready(&self) -> bool {
        if let Some(status) = self.exit_status() {
            panic!("the service ended ({status}) instead of becoming ready: {}", self.log());
        }
        let reply = self.get("/health/ready").unchecked().attempt().await;
        reply.is_ok_and(|reply| reply.status == 200)
    }

    /// Kills the process with SIGKILL and waits until it is gone. A command may have done its work
    /// already.
    pub fn kill_9(&self) {
        assert!(
            self.exit_status().is_none_or(|status| status.success()),
            "it had failed already: {}",
            self.log()
        );
        self.kill();
    }

    /// Starts the program again with the same settings and port.
    pub async fn restart(&self) {
        self.0.process.restart();
        self.wait_until_started().await;
    }

    /// On a busy machine, a short `DATABASE_ACQUIRE_TIMEOUT` can end a start. This repeats such a
    /// start, as a supervisor would.
    async fn wait_until_started(&self) {
        let timeout = self.0.process.program().settings.get("DATABASE_ACQUIRE_TIMEOUT");
        let timeout = timeout.and_then(|timeout| parse_duration(timeout).ok());
        let mut repeats = if timeout.is_some_and(|it| it < Duration::from_secs(5)) { 4 } else { 0 };
        eventually("the service has started", async || {
            if repeats > 0 && self.has_exited() {
                repeats -= 1;
                self.0.process.restart();
            }
            self.is_ready().await.then_some(())
        })
        .await;
    }

    pub fn terminate(&self) {
        self.signal("TERM");
    }

    pub fn pause(&self) {
        self.signal("STOP");
    }

    pub fn resume(&self) {
        self.signal("CONT");
    }

    fn signal(&self, name: &str) {
        assert!(self.0.process.signal(name), "no process to send {name} to: {}", self.log());
    }

    pub fn set_disk_full(&self, full: bool) {
        assert!(
            self.0.process.set_disk_full(full),
            "cannot set the file size limit: {}",
            self.log()
        );
    }

    /// Returns the exit status, or `None` if a signal ended the process.
    pub async fn wait_for_exit(&self) -> Option<i32> {
        eventually("the process exits", async || self.exit_status()).await.code()
    }
}
