//! The private PostgreSQL server of a run, which faults can stop and restart.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;
use tokio::sync::Mutex;

use super::common::clock::Clock;
use super::common::ports::free_port;
use super::common::postgres::{Programs, Server};

/// The shortest time between restarts. With less, there would be little data that a restart could
/// lose.
const UP: Duration = Duration::from_secs(1);
/// Enough for four worlds of at most five processes with four connections each, and for the test
/// itself.
const CONNECTIONS: u16 = 300;

pub struct PrivateServer {
    server: Server,
    /// Its clock, if there are faults of the clock.
    pub clock: Option<Clock>,
    /// The time of the last start. The lock is held during a restart.
    up_since: Mutex<Instant>,
    _guard: Child,
    _folder: TempDir,
}

impl PrivateServer {
    /// Starts the server. Returns `None` if the server programs are missing.
    pub async fn start(has_clock: bool) -> Option<Self> {
        let programs = Programs::find()?;
        let folder = programs.owned_folder("reservation-chaos-postgres-");
        let mut server = Server::new(&programs, folder.path(), "server", free_port(), CONNECTIONS);
        server.init().await;
        let clock = has_clock.then(|| Clock::new(folder.path(), "clock"));
        server.wrapper =
            clock.as_ref().map(|clock| clock.wrapper_of(&programs.path_of("postgres")));
        let guard = guard(&programs, &server.data(), folder.path());
        server.start().await;
        Some(Self {
            server,
            clock,
            up_since: Mutex::new(Instant::now()),
            _guard: guard,
            _folder: folder,
        })
    }

    /// The address in the form of `TEST_DATABASE_URL`.
    pub fn url(&self) -> String {
        format!("postgres://postgres@{}", self.server.address())
    }

    /// Stops the server normally, so that it leaves no shared memory behind.
    pub async fn stop(&self) {
        self.server.stop("fast").await;
    }

    /// Stops the server (see `Server::stop` for the modes), waits, and starts it again. Returns
    /// false if a restart is in progress or has just ended.
    pub async fn restart(&self, mode: &str, length: Duration) -> bool {
        let Ok(mut up_since) = self.up_since.try_lock() else { return false };
        if up_since.elapsed() < UP {
            return false;
        }
        self.server.stop(mode).await;
        tokio::time::sleep(length).await;
        self.server.start().await;
        *up_since = Instant::now();
        true
    }
}

/// Starts a shell that stops the server and removes its folder when this program ends. Long runs
/// are often interrupted, and the server would keep running. The shell notices the end of the
/// program because its input is closed.
fn guard(programs: &Programs, data: &str, folder: &Path) -> Child {
    let mut stop = programs.command("pg_ctl");
    stop.args(["-D", data, "-m", "immediate", "-w", "stop"]);
    let line = "trap '' INT TERM HUP; read -r _; \"$@\"; rm -rf \"$0\"";
    let mut guard = Command::new("sh");
    guard
        .args(["-c", line])
        .arg(folder)
        .arg(stop.get_program())
        .args(stop.get_args())
        .current_dir("/");
    guard
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .expect("a shell")
}
