//! Books for minutes while all jobs run, and says whether the call log and the cleanup keep up.
//! A round of seconds ends before its keys expire, so it leaves that work out.

mod callers;
mod observer;
mod report;
mod steal;
mod verdict;

use std::collections::HashMap;
use std::num::NonZeroU32;
use std::time::{Duration, Instant};

use crate::arguments::{Arguments, WithWebhook};
use crate::process::{Process, cpu_seconds, family_cpu_seconds};
use crate::server::{Server, Servers};
use crate::{BenchResult, webhook};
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
        "{connections} callers book {rate} for {:?}; KEY_RETENTION={:?}, a cleanup every {:?}",
        plan.length, plan.retention, plan.period
    );
    let retention = format!("{}s", plan.retention.as_secs());
    let settings = [plan.settings, &[("KEY_RETENTION", &retention)]].concat();
    let runs: &[bool] = match arguments.webhook {
        None => &[false],
        Some(WithWebhook::Too) => &[false, true],
        Some(WithWebhook::Only) => &[true],
    };
    // The name and the processor time of the first server on each database.
    let mut first = HashMap::new();
    for server in &servers.all {
        let mut cpu_us = Vec::new();
        for &has_webhook in runs {
            let with = if has_webhook { "with" } else { "without" };
            let product = server.database.product();
            println!("\n{product}, {}, {with} a webhook\n\n{}", server.name, report::HEAD);
            if has_webhook {
                webhook::create(&server.database, servers).await?;
            }
            let mut summary = measure(&plan, server, &servers.start(server, &settings)?).await?;
            summary.print(&plan);
            if arguments.check && (summary.cleanups.is_empty() || summary.logs.checked == 0) {
                return Err("the benchmark saw no cleanup, or checked no call log".into());
            }
            if summary.logs.checked > summary.latencies.len() as i64 {
                return Err("the benchmark checked the call logs of an earlier run".into());
            }
            cpu_us.push(summary.cpu_us());
        }
        if let [without, with] = cpu_us[..] {
            println!("\nprocessor time with a webhook ÷ without: {:.2}", with / without);
        }
        let last_us = cpu_us.last().copied().unwrap_or(f64::NAN);
        let (name, first_us) =
            *first.entry(server.database.product()).or_insert((&server.name, last_us));
        if *name != server.name {
            println!("\nprocessor time of {} ÷ {name}: {:.2}", server.name, last_us / first_us);
        }
    }
    Ok(())
}

async fn measure(plan: &Plan, server: &Server, process: &Process) -> BenchResult<Summary> {
    let mut observer = Observer::connect(&server.database, plan).await?;
    let postgres = observer.postgres_pid().await?;
    let cpu = || (cpu_seconds(process.pid()), postgres.map_or(0.0, family_cpu_seconds));
    let (began, cpu_before) = (Instant::now(), cpu());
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
    let cpu_after = cpu();
    summary.api_cpu_seconds = cpu_after.0 - cpu_before.0;
    summary.cpu_seconds = summary.api_cpu_seconds + cpu_after.1 - cpu_before.1;
    summary.waiting_events = webhook::waiting_events(&server.database).await?;
    observer.check_logs(&mut summary.logs).await?;
    observer.close().await?;
    Ok(summary)
}
