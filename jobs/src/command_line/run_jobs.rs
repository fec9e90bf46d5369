//! Runs the scheduled jobs in a process without the API: by their schedules, or once.

use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use entity::lifecycle::Keys;
use program::StopSignal;
use program::terminal::say;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::{Arguments, JobName, once};
use crate::booking::rest::check_continuity;
use crate::config;
use crate::engine::settle::Settler;
use crate::engine::settle::journal::Journal;
use crate::process::drain::drain;
use crate::process::metrics::{Exposition, Metrics};
use crate::process::monitor::{self, Monitor};
use crate::scheduled::delete_expired_keys::DeleteExpiredKeys;
use crate::scheduled::scheduler::ScheduledJob;
use crate::scheduled::{self, Patience};

pub(super) async fn run(arguments: &Arguments) -> Result<ExitCode, Box<dyn Error>> {
    config::check(&arguments.booking, &arguments.keys)?;
    let mut stop_signal = StopSignal::receive()?;
    // A service may start before `api`. Cron starts in another folder than the server.
    let db = if arguments.once {
        config::open_existing(&arguments.database, &mut stop_signal).await?
    } else {
        config::open(&arguments.database, &mut stop_signal).await?
    };
    let keys = Keys::new(db.clone());
    let settings = config::settle_settings(&arguments.booking, &arguments.keys);
    let stop = CancellationToken::new();
    let worker = crate::process::telemetry::worker_id();
    let grace = arguments.schedule.shutdown_grace;
    let mut cleanup = DeleteExpiredKeys::new(keys.clone(), arguments.keys.key_retention);
    if arguments.once {
        cleanup.time_limit = Duration::MAX;
    }
    let cleanup = ScheduledJob::cleanup(cleanup, db.clone(), worker.clone(), stop.clone());
    let webhooks =
        |metrics| scheduled::webhook_job(db.clone(), metrics, worker.clone(), stop.clone());
    match arguments.job {
        Some(JobName::Cleanup) => {
            return once::until_stopped(once::run(&[cleanup], &db), &stop, &mut stop_signal, grace)
                .await;
        }
        Some(JobName::Webhooks) => {
            return once::until_stopped(
                once::run(&[webhooks(Metrics::default())], &db),
                &stop,
                &mut stop_signal,
                grace,
            )
            .await;
        }
        Some(JobName::Release) | None => {}
    }
    let Some(url) = arguments.booking.booking_url.clone() else {
        // The sandbox knows none of the real bookings, so the release job would release their keys.
        if let Some(used) =
            stop_signal.unless("the database", entity::tables::booking_system::used(&db)).await?
        {
            return Err(format!(
                "BOOKING_URL is not set, but this database was used with {used}. Set \
                     BOOKING_URL as for the server"
            )
            .into());
        }
        return Err("BOOKING_URL is not set. Set it to the address of your booking system, or to \
             http://127.0.0.1:8001 if api runs \
             its sandbox. Without it, only commands work that do not call the booking system"
            .into());
    };
    let booking = config::booking_system(&arguments.booking, url, None)?;
    stop_signal
        .unless(
            "the booking system",
            check_continuity(&keys, &*booking, arguments.booking.rest.mapping().map(AsRef::as_ref)),
        )
        .await?;
    stop_signal.unless("the booking system", config::check_booking_system(&*booking)).await?;
    let tasks = TaskTracker::new();
    let journal = Journal::start(db.clone(), worker.clone());
    let settler = Settler::with_gate(
        keys,
        booking,
        config::gate(&arguments.booking),
        settings,
        journal.clone(),
        tasks.clone(),
    );
    let exposition = Exposition::new(settler.keys().clone(), settler.metrics().clone());
    let release = scheduled::release_job(
        settler.clone(),
        arguments.booking.recovery_calls as usize,
        worker.clone(),
        stop.clone(),
    );
    let webhooks = webhooks(settler.metrics().clone());

    if arguments.once {
        // The cleanup comes last, because it may take long and no caller waits for it.
        let jobs =
            if arguments.job.is_some() { vec![release] } else { vec![release, webhooks, cleanup] };
        let runs = async {
            let succeeded = once::run(&jobs, &db).await;
            journal.close().await;
            succeeded
        };
        return once::until_stopped(runs, &stop, &mut stop_signal, grace).await;
    }

    if let Some(address) = arguments.listen {
        let patience = Patience::new(&arguments.schedule);
        let monitor =
            Monitor { health: settler.health().clone(), patience, exposition, stop: stop.clone() };
        let bound = monitor::start(address, monitor)
            .await
            .map_err(|error| format!("cannot listen on {address} (--listen): {error}"))?;
        say(format_args!("jobs: health and metrics on http://{bound}"));
    }
    let scheduler = scheduled::start(&arguments.schedule, release, cleanup, webhooks).await?;
    say("jobs: the scheduler runs; stop it with SIGTERM or Ctrl-C");
    program::tell_systemd_ready();
    stop_signal.requested().await;
    stop.cancel();
    settler.gate().close();
    tasks.close();
    let work = async {
        scheduler.stop().await;
        tasks.wait().await;
    };
    if !drain(grace, &mut stop_signal, work, journal.close()).await {
        say("jobs: unfinished work is left to its lease");
    }
    Ok(ExitCode::SUCCESS)
}
