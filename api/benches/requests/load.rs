//! Runs the load of one cell on one thread. Each connection stays open and has one request in
//! flight at any time.

use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use tokio::task::JoinSet;

use crate::BenchResult;
use crate::connection::Connection;
use crate::process::{Process, cpu_seconds};
use crate::workload::{RequestPicker, Workload, new_key};

/// How long a cell may take beyond its planned time before it counts as stuck.
const PATIENCE: Duration = Duration::from_secs(60);

pub struct Load {
    pub workload: Workload,
    pub connections: usize,
    pub prepared_keys: u64,
    /// Connections are opened and pools fill before anything is counted.
    pub warm_up: Duration,
    pub length: Duration,
}

/// Result of one cell in one round. Values that do not apply are NaN.
#[derive(Clone, Copy)]
pub struct LoadResult {
    pub per_second: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    /// Processor time of the measured process per request.
    pub cpu_us: f64,
    pub peak_mib: f64,
    /// Processor time of the load generator, as a share of what the machine has.
    pub load_share: f64,
}

impl LoadResult {
    pub const fn of_rate(per_second: f64) -> Self {
        Self {
            per_second,
            p50_ms: f64::NAN,
            p99_ms: f64::NAN,
            cpu_us: f64::NAN,
            peak_mib: f64::NAN,
            load_share: f64::NAN,
        }
    }
}

impl Load {
    pub async fn run(&self, process: &Process) -> BenchResult<LoadResult> {
        match tokio::time::timeout(
            (self.warm_up + self.length) * 3 + PATIENCE,
            self.measure(process),
        )
        .await
        {
            Ok(figures) => figures,
            Err(_elapsed) => {
                Err(format!("a request was still without a response {PATIENCE:?} after the end")
                    .into())
            }
        }
    }

    /// Opens a connection. For changes and cancellations it first books, for longer than they take.
    async fn connect(&self, port: u16) -> BenchResult<Connection> {
        let (mut connection, began) = (Connection::open(port).await?, Instant::now());
        let time = self.warm_up + self.length * 3 / 2;
        while self.workload.needs_reservations()
            && (began.elapsed() < time || !connection.has_reservations())
        {
            connection.book_for_later().await?;
        }
        Ok(connection)
    }

    async fn measure(&self, process: &Process) -> BenchResult<LoadResult> {
        let held_key = new_key();
        if matches!(self.workload, Workload::Conflict | Workload::Mixed) {
            Connection::open(process.port).await?.hold(held_key).await?;
        }
        let connections = (0..self.connections).map(|_| self.connect(process.port));
        let connections = try_join_all(connections).await?;
        let begin = Instant::now() + self.warm_up;
        let end = begin + self.length;
        let mut callers = JoinSet::new();
        for (number, connection) in (1_u64..).zip(connections) {
            let random = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
            let choice = RequestPicker {
                workload: self.workload,
                prepared_keys: self.prepared_keys,
                held_key,
                random,
            };
            callers.spawn(call(connection, choice, begin, end));
        }
        let pid = process.pid();
        let cpu = tokio::spawn(async move {
            tokio::time::sleep_until(begin.into()).await;
            let before = (cpu_seconds(pid), cpu_seconds(std::process::id()));
            tokio::time::sleep_until(end.into()).await;
            (cpu_seconds(pid) - before.0, cpu_seconds(std::process::id()) - before.1)
        });
        let mut latencies = Vec::new();
        while let Some(caller) = callers.join_next().await {
            latencies.extend(caller??);
        }
        let (server_cpu, load_cpu) = cpu.await?;
        latencies.sort_unstable();
        let count = latencies.len() as f64;
        let cores = std::thread::available_parallelism()?.get() as f64;
        Ok(LoadResult {
            per_second: count / self.length.as_secs_f64(),
            p50_ms: percentile_ms(&latencies, 0.5),
            p99_ms: percentile_ms(&latencies, 0.99),
            cpu_us: server_cpu * 1e6 / count,
            peak_mib: process.peak_mib(),
            load_share: load_cpu / self.length.as_secs_f64() / cores,
        })
    }
}

/// The latency that this share of the requests stayed below, or NaN without requests.
pub fn percentile_ms(sorted: &[Duration], share: f64) -> f64 {
    let latency = sorted.get((sorted.len() as f64 * share) as usize);
    latency.map_or(f64::NAN, |latency| latency.as_secs_f64() * 1e3)
}

/// Latencies of the requests of one caller that were answered in time.
async fn call(
    mut connection: Connection,
    mut choice: RequestPicker,
    begin: Instant,
    end: Instant,
) -> BenchResult<Vec<Duration>> {
    let mut latencies = Vec::new();
    let mut sent = Instant::now();
    loop {
        let (key, expected) = choice.next();
        connection.exchange(key, expected).await?;
        let answered = Instant::now();
        if (begin..end).contains(&answered) {
            latencies.push(answered - sent);
        }
        if answered >= end
            || (choice.workload.needs_reservations() && !connection.has_reservations())
        {
            return Ok(latencies);
        }
        sent = answered;
    }
}
