//! Books for minutes while all jobs run, and says whether the call log and the cleanup keep up.
//! A round of seconds ends before its keys expire, so it leaves that work out.

mod callers;
mod observer;
mod report;
mod steal;
mod verdict;

use std::num::NonZeroU32;
use std::time::{Duration, Instant};

use crate::BenchResult;
use crate::arguments::Arguments;
use crate::process::Process;
use crate::server::{Server, Servers};
use callers::Callers;
use observer::Observer;
use report::Summary;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

struct Plan {
    length: Duration,
    /// Bookings per second. Without it, each caller sends as soon as it has its response.
    rate: Option<NonZeroU32>,
    /// Each has one request at a time, so few connections cap the rows of a group commit.
    connections: usize,
    retention: Duration,
    /// The time between two cleanups.
    period: Duration,
    settings: &'static [(&'static str, &'static str)],
}

impl Plan {
    fn new(arguments: &Arguments, length: Duration, connections: usize) -> Self {
        if arguments.check {
            return Self {
                length: Duration::from_secs(8),
                rate: NonZeroU32::new(20),
                connections,
                retention: Duration::from_secs(5),
                period: Duration::from_secs(1),
                settings: &[
                    ("CLEANUP_SCHEDULE", "* * * * * *"),
                    ("LEASE", "3s"),
                    ("BOOKING_TIMEOUT", "2s"),
                    ("BOOKING_CONNECT_TIMEOUT", "1s"),
                ],
            };
        }
        Self {
            length,
            rate: arguments.rate,
            connections,
            // The default lease and timeout allow no shorter one.
            retention: Duration::from_secs(40),
            period: Duration::from_secs(60),
            // These are the defaults, which `Servers` would raise.
            settings: &[("BOOKING_TIMEOUT", "10s"), ("ANSWER_WITHIN", "25s")],
        }
    }

    /// A call log entry counts as lost if it is not stored this long after its booking. The check
    /// must come well before the key expires, because the cleanup then deletes both.
    fn log_deadline(&self) -> Duration {
        self.retention / 4
    }
}

pub async fn run(arguments: &Arguments, length: Duration, servers: &Servers) -> BenchResult<()> {
    let [connections] = arguments.connections[..] else {
        return Err("--sustained takes one number for --connections".into());
    };
    let plan = Plan::new(arguments, length, connections);
    let rate = plan.rate.map_or("at full speed".into(), |rate| format!("{rate} times per second"));
    println!("{}", servers.describe().await?);
    println!(
        "{connections} callers book {rate} for {:?}; KEY_RETENTION={:?}, a cleanup every {:?}, no \
         webhook",
        plan.length, plan.retention, plan.period
    );
    let retention = format!("{}s", plan.retention.as_secs());
    let settings = [plan.settings, &[("KEY_RETENTION", &retention)]].concat();
    for server in &servers.all {
        println!("\n{}, {}\n\n{}", server.database.product(), server.name, report::HEAD);
        let mut summary = measure(&plan, server, &servers.start(server, &settings)?).await?;
        summary.print(&plan);
        if arguments.check && (summary.cleanups.is_empty() || summary.logs.checked == 0) {
            return Err("the benchmark saw no cleanup, or checked no call log".into());
        }
    }
    Ok(())
}

async fn measure(plan: &Plan, server: &Server, process: &Process) -> BenchResult<Summary> {
    let mut observer = Observer::connect(&server.database, plan).await?;
    let began = Instant::now();
    let mut callers = Callers::start(process.port, plan, began);
    let mut summary = Summary::default();
    let mut row_began = began;
    while began.elapsed() < plan.length {
        summary.steal.sample(began.elapsed());
        tokio::time::sleep(POLL_INTERVAL).await;
        callers.check()?;
        observer.check_logs(&mut summary.logs).await?;
        if let Some(cleanup) = observer.new_cleanup().await? {
            let row_length = std::mem::replace(&mut row_began, Instant::now()).elapsed();
            summary.add_row(cleanup, callers.take_latencies(), row_length, process.peak_mib());
        }
    }
    callers.finish().await?;
    // The last requests end late, but belong to the last minute.
    summary.steal.sample(plan.length.saturating_sub(POLL_INTERVAL));
    summary.latencies.extend(callers.take_latencies());
    summary.peak_mib = process.peak_mib();
    tokio::time::sleep(plan.log_deadline()).await;
    observer.check_logs(&mut summary.logs).await?;
    observer.close().await?;
    Ok(summary)
}
