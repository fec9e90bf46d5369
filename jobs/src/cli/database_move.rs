//! `reservation-ctl database move`

use std::error::Error;

use entity::crash_point::{self, Moment};
use migration::move_to_postgres::{Move, Moved, Plan, Progress};
use program::StopSignal;
use program::terminal::show_progress;

use super::operator_name;
use crate::config::DatabaseArgs;

/// Move the SQLite database to PostgreSQL; first stop api, jobs, and their cron lines and timers
#[derive(Debug, clap::Args)]
pub struct DatabaseMove {
    /// An empty database, as `postgres://OWNER@HOST/NAME`; keep its password in the file that PGPASSFILE names
    #[arg(long, value_name = "URL")]
    to: String,
}

pub(super) async fn run(
    database: &DatabaseArgs,
    command: &DatabaseMove,
    stop: &mut StopSignal,
) -> Result<String, Box<dyn Error>> {
    let work = Move {
        source_url: &database.database_url,
        target_url: &command.to,
        connect_timeout: database.database_acquire_timeout,
        operator: &operator_name(),
        report: &report,
    };
    let awaited = "the move; run the same command again to finish it";
    let moved = stop.unless(awaited, Box::pin(work.run())).await;
    show_progress("");
    Ok(summary(&moved?))
}

fn report(progress: Progress<'_>) {
    match progress {
        Progress::Step(step) => {
            crash_point::reach(step, Moment::Before);
            show_progress(step);
        }
        Progress::Rows { step, table, done, total } => {
            crash_point::reach(step, Moment::After);
            show_progress(&format!("{step} {table}: {done} of {total} rows"));
        }
    }
}

fn summary(Moved { target, counts, retired_file, plan }: &Moved) -> String {
    let mut lines = vec![format!("{:>10}  TABLE", "ROWS")];
    lines.extend(counts.iter().map(|(table, rows)| format!("{rows:>10}  {table}")));
    lines.push(match plan {
        Plan::Copy => format!("the database has moved to {target}"),
        Plan::AlreadyMoved => format!("the database has already moved to {target}"),
        Plan::CopyAgain => format!(
            "the database has moved to {target}, from the file that an earlier run retired\n\
             if the service has booked since that run, first follow \"After a restore\" in \
             docs/operate/restore.md"
        ),
    });
    lines.push(
        "next, set DATABASE_URL for every process and cron line, in single quotes and with all \
         parameters of --to, and check it with `keys list`\nthen replace the backup's cron line, and start the service \
         (docs/operate/scaling.md#move-from-sqlite)"
            .into(),
    );
    if retired_file.exists() {
        lines.push(format!(
            "the retired file {} holds personal data: delete it once PostgreSQL has a backup",
            retired_file.display()
        ));
    }
    lines.join("\n")
}
