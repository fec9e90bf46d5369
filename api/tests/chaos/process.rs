//! A process of the service that the faults kill, pause and restart.

use std::ops::Deref;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::sync::oneshot;

use super::common::process;
use super::common::proxy::{Proxy, ProxyAction};

pub struct Process {
    pub name: String,
    pub process: process::Process,
    /// The port of an `api` process.
    pub port: Option<u16>,
    /// The proxy to the database (PostgreSQL).
    pub database_link: Option<Proxy>,
    pub commits: Commits,
    pub booking_link: Proxy,
    /// Set while a fault or the supervisor controls the process.
    pub is_taken: AtomicBool,
}

impl Process {
    /// Gives exclusive control over the process until the result is dropped. `None` if it is taken.
    pub fn take(&self) -> Option<ProcessControl<'_>> {
        (!self.is_taken.swap(true, Ordering::SeqCst)).then(|| ProcessControl(self))
    }

    /// The last lines of its log.
    pub fn log_tail(&self) -> String {
        let log = self.process.log();
        let lines: Vec<_> = log.lines().collect();
        lines[lines.len().saturating_sub(5)..].join(" | ")
    }

    /// Stops the process and its proxies permanently, which frees their ports for later worlds.
    pub fn shut_down(&self) {
        self.process.kill();
        self.booking_link.end();
        if let Some(link) = &self.database_link {
            link.end();
        }
    }
}

/// Exclusive control over a process.
pub struct ProcessControl<'a>(&'a Process);

impl Deref for ProcessControl<'_> {
    type Target = process::Process;

    fn deref(&self) -> &process::Process {
        &self.0.process
    }
}

impl Drop for ProcessControl<'_> {
    fn drop(&mut self) {
        self.0.is_taken.store(false, Ordering::SeqCst);
    }
}

impl ProcessControl<'_> {
    /// Sends SIGTERM, and SIGKILL if the process has not ended in time.
    pub async fn terminate(&self, timeout: Duration) {
        self.signal("TERM");
        let end = Instant::now() + timeout;
        while !self.has_exited() && Instant::now() < end {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        self.kill();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.shut_down();
    }
}

/// What a process commits through its proxy.
#[derive(Clone, Default)]
pub struct Commits(Arc<Mutex<Option<oneshot::Sender<()>>>>);

impl Commits {
    /// Waits until the process wants to commit a transaction, and keeps this from the server.
    /// Returns false if it does not in time.
    pub async fn stop_next(&self, timeout: Duration) -> bool {
        let (sender, stopped) = oneshot::channel();
        *self.0.lock().unwrap() = Some(sender);
        let stopped = tokio::time::timeout(timeout, stopped).await;
        self.0.lock().unwrap().take();
        matches!(stopped, Ok(Ok(())))
    }

    pub async fn proxy_to(&self, database: String) -> Proxy {
        let all = self.clone();
        let inspect = move |is_request: bool, piece: &[u8]| {
            let commits = is_request && piece.windows(6).any(|word| word == b"COMMIT");
            let stopped = if commits { all.0.lock().unwrap().take() } else { None };
            if stopped.is_some_and(|stopped| stopped.send(()).is_ok()) {
                ProxyAction::Keep
            } else {
                ProxyAction::Pass
            }
        };
        Proxy::inspected(database, move || Box::new(inspect.clone())).await
    }
}
