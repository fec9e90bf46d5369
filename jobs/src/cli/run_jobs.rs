//! Runs the scheduled jobs in a process without the API: by their schedules, or once.

use std::error::Error;
use std::future::ready;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use entity::lifecycle::Keys;
use entity::tables::booking_system;
use program::terminal::{print_error, say};
use program::{StopSignal, Stopped};
use tokio_util::sync::CancellationToken;

use super::once;
use super::programs::{Arguments, JobName};
use crate::config::{self, EffectiveSettings, ServerSettingsReader};
use crate::process::metrics::Metrics;
use crate::process::monitor::{self, Monitor};
use crate::process::telemetry::worker_id;
use crate::scheduled::delete_expired_keys::DeleteExpiredKeys;
use crate::scheduled::scheduler::ScheduledJob;
use crate::scheduled::{self, JobDeadlines};
use crate::wiring::{self, WorkerRuntime};

type RunError = Box<dyn Error>;

pub(super) async fn run(arguments: &Arguments) -> Result<ExitCode, RunError> {
    config::check(&arguments.booking, &arguments.keys)?;
    config::require_named_database(&arguments.booking)?;
    let stop_signal = &mut StopSignal::receive()?;
    // A service may start before `api`. Cron starts in another folder than the server.
    if arguments.once {
        let db = config::open_existing(&arguments.database, stop_signal).await?;
        run_once(arguments, Keys::new(db), stop_signal).await
    } else {
        let db = config::open(&arguments.database, stop_signal).await?.db;
        run_by_schedule(arguments, Keys::new(db), stop_signal).await
    }
}

async fn run_by_schedule(
    arguments: &Arguments,
    keys: Keys,
    stop_signal: &mut StopSignal,
) -> Result<ExitCode, RunError> {
    let settings_reader = Arc::new(ServerSettingsReader::new(&arguments.booking, &arguments.keys));
    let effective = stop_signal.unless("the database", settings_reader.read(keys.db())).await?;
    let mut work =
        start_worker_runtime(arguments, (settings_reader, effective), keys, stop_signal).await?;
    if let Some(address) = arguments.listen {
        let settler = &work.settler;
        let monitor = Monitor {
            health: settler.health().clone(),
            patience: JobDeadlines::new(&arguments.schedule),
            exposition: settler.exposition(),
            stop: work.stop.clone(),
        };
        let bound = monitor::start(address, monitor)
            .await
            .map_err(|error| format!("cannot listen on {address} (--listen): {error}"))?;
        say(format_args!("jobs: health and metrics on http://{bound}"));
    }
    work.start_scheduler(&arguments.schedule).await?;
    say("jobs: the scheduler runs; stop it with SIGTERM or Ctrl-C");
    program::tell_systemd_ready();
    stop_signal.requested().await;
    if !work.drain(ready(()), arguments.schedule.shutdown_grace, stop_signal).await {
        say("jobs: unfinished work is left to its lease");
    }
    Ok(ExitCode::SUCCESS)
}

/// Only the release job and the refresh need a booking system. The refresh runs only on request,
/// because cron may run `--once` every minute.
async fn run_once(
    arguments: &Arguments,
    keys: Keys,
    stop_signal: &mut StopSignal,
) -> Result<ExitCode, RunError> {
    let db = keys.db().clone();
    let settings_reader = Arc::new(ServerSettingsReader::new(&arguments.booking, &arguments.keys));
    let effective = stop_signal.unless("the database", settings_reader.read(&db)).await?;
    let mut cleanup = DeleteExpiredKeys::new(keys.clone(), effective.keys.key_retention);
    cleanup.time_limit = Duration::MAX;
    let cleanup = |worker, stop| ScheduledJob::cleanup(cleanup, db.clone(), worker, stop);
    let mut stop = CancellationToken::new();
    let mut call_log = None;
    let proxy = arguments.booking.webhook_proxy.clone();
    let webhooks =
        scheduled::webhook_job(db.clone(), proxy, Metrics::default(), worker_id(), stop.clone());
    let mut is_refused = false;
    let jobs = match (arguments.job, effective.check_protocol()) {
        (Some(JobName::Cleanup), _) => vec![cleanup(worker_id(), stop.clone())],
        (Some(JobName::Webhooks), _) => vec![webhooks],
        (Some(job @ (JobName::Release | JobName::Refresh)), _) => {
            let work =
                start_worker_runtime(arguments, (settings_reader, effective), keys, stop_signal)
                    .await?;
            let jobs = vec![match job {
                JobName::Refresh => {
                    work.refresh_job(arguments.schedule.refresh_follows_changes, None)
                }
                _ => work.release_job(),
            }];
            stop = work.stop;
            call_log = Some(work.call_log);
            jobs
        }
        (None, protocol) => {
            let started = match protocol {
                Ok(()) => {
                    start_worker_runtime(arguments, (settings_reader, effective), keys, stop_signal)
                        .await
                }
                Err(why) => Err(why.into()),
            };
            match started {
                Ok(work) => {
                    // The cleanup comes last, because it may take long and no caller waits for it.
                    let cleanup = cleanup(work.worker.clone(), work.stop.clone());
                    let jobs = vec![work.release_job(), work.webhook_job(), cleanup];
                    stop = work.stop;
                    call_log = Some(work.call_log);
                    jobs
                }
                Err(why) if why.is::<Stopped>() => return Err(why),
                // Wrong settings of the booking system stop only the release job.
                Err(why) => {
                    print_error(why);
                    is_refused = true;
                    vec![webhooks, cleanup(worker_id(), stop.clone())]
                }
            }
        }
    };
    let runs = async {
        let succeeded = once::run(&jobs, &db).await;
        if let Some(call_log) = call_log {
            call_log.close().await;
        }
        succeeded && !is_refused
    };
    once::run_with_graceful_shutdown(runs, &stop, stop_signal, arguments.schedule.shutdown_grace)
        .await
}

async fn start_worker_runtime(
    arguments: &Arguments,
    (settings_reader, effective): (Arc<ServerSettingsReader>, EffectiveSettings),
    keys: Keys,
    stop_signal: &mut StopSignal,
) -> Result<WorkerRuntime, RunError> {
    let Some(url) = arguments.booking.booking_url.clone() else {
        // The sandbox knows none of the real bookings, so the release job would release their keys.
        if let Some(used) =
            stop_signal.unless("the database", booking_system::used(keys.db())).await?
        {
            return Err(format!(
                "BOOKING_URL is not set, but this database was used with {used}. Set BOOKING_URL \
                 as for the server"
            )
            .into());
        }
        return Err("BOOKING_URL is not set. Set it to the address of your booking system, or to \
             http://127.0.0.1:8001 if api runs its sandbox, and set DATABASE_URL too. Without it, \
             only commands work that do not call the booking system"
            .into());
    };
    effective.check_protocol()?;
    let EffectiveSettings { booking, keys: key_settings, protocol_of_server, .. } = &effective;
    if protocol_of_server.is_none() {
        tracing::warn!(
            "no server has noted its settings in this database yet; until `api` of this version \
             starts, the release job relies on its own"
        );
    }
    let system = wiring::prepare_booking_system(&keys, booking, url, stop_signal).await?;
    let mut work = WorkerRuntime::start(keys, system, booking, key_settings, stop_signal).await?;
    work.settings_reader = Some(settings_reader);
    Ok(work)
}
