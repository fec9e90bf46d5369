//! `--once`: runs jobs one after the other, and says what each did.

use std::error::Error;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use entity::database::Database;
use program::StopSignal;
use program::terminal::{print_error, say, show_progress};
use tokio_util::sync::CancellationToken;

use crate::scheduled::scheduler::{CLEANUP, ScheduledJob};

const PROGRESS_EVERY: Duration = Duration::from_millis(500);

/// Returns whether every job did all that was due.
pub(super) async fn run(jobs: &[ScheduledJob], db: &Database) -> bool {
    let mut succeeded = true;
    for job in jobs {
        let mut run = pin!(job.run_with_summary());
        let told = loop {
            match job.name() {
                CLEANUP => show_progress(&format!(
                    "{CLEANUP}: {} deleted so far",
                    db.statistics().deleted_keys.get()
                )),
                name => show_progress(&format!("{name}: running")),
            }
            if let Ok(told) = tokio::time::timeout(PROGRESS_EVERY, &mut run).await {
                break told;
            }
        };
        show_progress("");
        succeeded &= told.is_ok();
        match told {
            Ok(sentence) => say(format_args!("{}: {sentence}", job.name())),
            // A crontab line drops the standard output.
            Err(sentence) => {
                let holder = db.find_lock_holder().await.map(|holder| format!("; {holder}"));
                let holder = holder.unwrap_or_default();
                print_error(format_args!("{}: {sentence}{holder}", job.name()));
            }
        }
    }
    succeeded
}

/// Waits for the end of the runs. After a signal they take no more keys and have the grace to
/// finish; the exit status then says that not everything was done.
pub(super) async fn run_with_graceful_shutdown(
    runs: impl Future<Output = bool>,
    stop: &CancellationToken,
    stop_signal: &mut StopSignal,
    grace: Duration,
) -> Result<ExitCode, Box<dyn Error>> {
    let mut runs = pin!(runs);
    tokio::select! {
        succeeded = &mut runs => return Ok(
            if succeeded { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        ),
        () = stop_signal.requested() => stop.cancel(),
    }
    tokio::select! {
        _ = tokio::time::timeout(grace, runs) => {}
        () = stop_signal.requested() => {}
    }
    Err("stopped before all was done; unfinished work is left to its lease".into())
}
