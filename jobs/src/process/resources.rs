//! What this process takes from the machine, as Linux counts it, and the limits that it sets
//! itself.

use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};

/// Prepares the process for many connections and for a full disk.
///
/// # Errors
/// Signals cannot be received.
pub fn prepare() -> std::io::Result<()> {
    // Each connection needs a file descriptor, and many systems allow 1024 unless a process asks
    // for more.
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::debug!(%error, "cannot raise the limit of open files");
    }
    // Beyond `ulimit -f` a write then fails like one to a full disk. Otherwise the signal would end
    // the process.
    signal(SignalKind::from_raw(Signal::XFSZ.as_raw())).map(drop)
}

/// Processor time and memory.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Usage {
    pub(crate) cpu_seconds: f64,
    pub(crate) resident_bytes: i64,
}

/// `None` where `/proc` cannot be read.
pub(crate) fn usage() -> Option<Usage> {
    let memory = std::fs::read_to_string("/proc/self/statm").ok()?;
    let pages: i64 = memory.split(' ').nth(1)?.parse().ok()?;
    let page = i64::try_from(rustix::param::page_size()).ok()?;
    let cpu = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    let cpu = std::time::Duration::try_from(cpu).ok()?;
    Some(Usage { cpu_seconds: cpu.as_secs_f64(), resident_bytes: pages * page })
}
