//! What this process takes from the machine, as Linux counts it, and the limits that it sets
//! itself.

use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};

/// Prepares the process for many connections and for a full disk.
///
/// # Errors
/// Signals cannot be received.
pub(crate) fn configure_process_limits() -> std::io::Result<()> {
    if let Err(error) = raise_open_file_limit() {
        tracing::debug!(%error, "cannot raise the limit of open files");
    }
    // Beyond `ulimit -f` a write then fails like one to a full disk. Otherwise the signal would end
    // the process.
    signal(SignalKind::from_raw(Signal::XFSZ.as_raw())).map(drop)
}

/// Asks for as many open files as the system allows. Each connection needs one, and a process
/// usually starts with a limit of 1024, or 256 on macOS.
fn raise_open_file_limit() -> rustix::io::Result<()> {
    /// macOS reports no maximum, but may refuse more than this.
    const OPEN_MAX: u64 = 10_240;
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let set_limit = |current| setrlimit(Resource::Nofile, Rlimit { current, maximum });
    let raised = set_limit(maximum);
    if raised.is_err() && current.is_some_and(|limit| limit < OPEN_MAX) {
        return set_limit(Some(OPEN_MAX));
    }
    raised
}

/// Processor time and memory.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct ResourceUsage {
    pub(crate) cpu_seconds: f64,
    pub(crate) resident_bytes: i64,
}

/// `None` where `/proc` cannot be read.
pub(crate) fn usage() -> Option<ResourceUsage> {
    let memory = std::fs::read_to_string("/proc/self/statm").ok()?;
    let pages: i64 = memory.split(' ').nth(1)?.parse().ok()?;
    let page = i64::try_from(rustix::param::page_size()).ok()?;
    let cpu = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    let cpu = std::time::Duration::try_from(cpu).ok()?;
    Some(ResourceUsage { cpu_seconds: cpu.as_secs_f64(), resident_bytes: pages * page })
}
