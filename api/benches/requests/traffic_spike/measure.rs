//! Runs one case against one build of `api`.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior};

use super::callers::{self, Callers, exchange};
use super::case::SpikeCase;
use crate::BenchResult;
use crate::arguments::Arguments;
use crate::common::booking_system::{self as system, System, SystemCapabilities};
use crate::common::database::Database;
use crate::common::process::Program;
use crate::process::{Process, program};

pub struct SpikeResult {
    pub took: Duration,
    pub callers: callers::CallerCounts,
    pub system: system::CallCounts,
    pub unknown_keys: i64,
    pub keys_in_progress: i64,
    /// Of the largest process, before the traffic spike and at most.
    pub memory_mib: (f64, f64),
    pub kill: Option<StateAtKill>,
    pub seconds: Vec<TimelineEntry>,
}

/// What had happened when the process was killed.
pub struct StateAtKill {
    pub sends: usize,
    pub confirmed: usize,
    pub accepted: usize,
}

/// One line of the timeline.
pub struct TimelineEntry {
    pub at: Duration,
    pub confirmed: usize,
    pub being_served: usize,
    pub queued: usize,
    pub booked: usize,
    pub lookups: usize,
    pub refused_with_429: usize,
    /// The limit of the concurrency limiter and its waiting calls, as sums over the processes that
    /// show them.
    pub limiter: [Option<f64>; 2],
}

impl SpikeResult {
    /// Fails if a guarantee was broken. With `all_served`, every caller must also have its final
    /// response.
    pub fn check(&self, case: &SpikeCase, all_served: bool) -> BenchResult<()> {
        let (confirmed, booked) = (self.callers.confirmed_at.len(), self.system.booked_at.len());
        if self.system.booked_twice > 0 || confirmed > booked {
            return Err(format!(
                "{confirmed} confirmed, {booked} booked, {} of them twice",
                self.system.booked_twice
            )
            .into());
        }
        let served = confirmed + if case.kills { self.callers.gave_up } else { 0 };
        if all_served && served != case.callers {
            return Err(format!("only {served} of {} callers were served", case.callers).into());
        }
        Ok(())
    }
}

pub async fn run(
    case: &SpikeCase,
    arguments: &Arguments,
    api: &Path,
    database: &Database,
    folder: &Path,
) -> BenchResult<SpikeResult> {
    let listener = system::listen()?;
    let mut settings = settings(case);
    settings.extend([
        ("ALLOW_ANONYMOUS".into(), "true".into()),
        ("DATABASE_URL".into(), database.url(None)),
        ("BOOKING_URL".into(), format!("http://{}", listener.local_addr()?)),
    ]);
    settings.extend(arguments.set.iter().cloned());
    let api = || program(api.to_owned(), settings.clone(), folder);
    let mut processes =
        (0..case.processes).map(|_| Process::start(api())).collect::<BenchResult<Vec<_>>>()?;
    let memory_before = peak_mib(&processes);

    let began = Instant::now();
    let system = System::new(case.kind, case.limits.clone(), began);
    let callers =
        Callers::new(processes.iter().map(|process| process.port), arguments.respond_async, began);
    let mut calling: JoinSet<_> =
        (0..case.callers).map(|number| Arc::clone(&callers).call(number, case.repeats)).collect();
    let (mut kill, mut seconds, mut memory_of_killed) = (None, Vec::new(), 0.0);
    let spike = async {
        while let Some(ended) = calling.join_next().await {
            ended??;
            if case.kills
                && kill.is_none()
                && callers.counts().confirmed_at.len() >= case.callers / 6
            {
                memory_of_killed = peak_mib(&processes);
                kill = Some(kill_and_restart(&mut processes, api(), &callers, &system).await?);
            }
        }
        BenchResult::Ok(())
    };
    tokio::select! {
        ended = spike => ended?,
        () = tokio::time::sleep(case.limit) => {}
        error = system.serve(listener) => return Err(
            format!("the booking system stopped: {error}").into()
        ),
        () = watch(case, began, &callers, &system, &mut seconds), if arguments.timeline => {}
    }
    // In this order, every confirmation has its booking.
    let (took, callers) = (began.elapsed(), callers.counts().clone());
    let system = system.counts();
    let memory_mib = (memory_before, peak_mib(&processes).max(memory_of_killed));
    drop((calling, processes));
    let keys = async |state: &str| {
        database
            .number(&format!("SELECT count(*) AS n FROM idempotency_key WHERE state = '{state}'"))
            .await
    };
    let (unknown_keys, keys_in_progress) =
        (keys("outcome_unknown").await, keys("in_progress").await);
    Ok(SpikeResult {
        took,
        callers,
        system,
        unknown_keys,
        keys_in_progress,
        memory_mib,
        kill,
        seconds,
    })
}

/// Everything else keeps its default.
fn settings(case: &SpikeCase) -> BTreeMap<String, String> {
    let mut settings = vec![
        ("LISTEN", "127.0.0.1:0".to_owned()),
        ("REFRESH_SCHEDULE", "off".to_owned()),
        ("BOOKING_IDEMPOTENT", (case.kind == SystemCapabilities::Both).to_string()),
        ("BOOKING_LOOKUP", (case.kind != SystemCapabilities::Neither).to_string()),
    ];
    if let Some(quota) = case.limits.quota.filter(|_| case.sets_rate) {
        settings.push((
            "BOOKING_RATE",
            format!("{}/{}", quota.calls, if quota.per.as_secs() == 1 { "s" } else { "m" }),
        ));
    }
    settings.extend(case.settings.iter().map(|&(name, value)| (name, value.to_owned())));
    settings.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

fn peak_mib(processes: &[Process]) -> f64 {
    processes.iter().map(Process::peak_mib).fold(f64::NAN, f64::max)
}

async fn kill_and_restart(
    processes: &mut Vec<Process>,
    api: Program,
    callers: &Callers,
    system: &System,
) -> BenchResult<StateAtKill> {
    *callers.ports() = vec![None];
    processes.clear();
    // The booking system and the callers go on meanwhile, and read what the process had sent before
    // it died.
    let process = tokio::task::spawn_blocking(move || Process::start(api)).await??;
    let seen = callers.counts().clone();
    let kill = StateAtKill {
        sends: system.counts().sends,
        confirmed: seen.confirmed_at.len(),
        accepted: seen.accepted,
    };
    *callers.ports() = vec![Some(process.port)];
    processes.push(process);
    Ok(kill)
}

/// Adds a line every second, and never ends.
async fn watch(
    case: &SpikeCase,
    began: Instant,
    callers: &Callers,
    system: &System,
    seconds: &mut Vec<TimelineEntry>,
) {
    let second = Duration::from_secs(1);
    let mut ticks = tokio::time::interval_at(began + second, second);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        ticks.tick().await;
        let (at, confirmed, counts) =
            (began.elapsed(), callers.counts().confirmed_at.len(), system.counts());
        let served = counts.in_flight.min(case.limits.workers.unwrap_or(usize::MAX));
        let ports = callers.ports().clone();
        seconds.push(TimelineEntry {
            at,
            confirmed,
            being_served: served,
            queued: counts.in_flight - served,
            booked: counts.booked_at.len(),
            lookups: counts.lookups,
            refused_with_429: counts.refused_with_429,
            limiter: tokio::time::timeout(second * 9 / 10, limiter(&ports))
                .await
                .unwrap_or_default(),
        });
    }
}

async fn limiter(ports: &[Option<u16>]) -> [Option<f64>; 2] {
    let mut metrics = String::new();
    for port in ports {
        metrics.extend(
            exchange(*port, "GET /metrics HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                .await
                .map(|reply| reply.text()),
        );
    }
    ["reservation_api_booking_gate_limit", "reservation_api_booking_gate_waiting"].map(|name| {
        let samples = metrics.lines().filter(|line| line.split([' ', '{']).next() == Some(name));
        samples
            .filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok())
            .reduce(|sum, value| sum + value)
    })
}
