//! Moves a SQLite database to PostgreSQL while the service is stopped.
//!
//! The data must never be live in both places, because each would send the accepted requests. So
//! the source is retired before the target commits:
//!
//! | a crash leaves | the data is live in | the next run |
//! |---|---|---|
//! | the database | SQLite | begins again |
//! | a notice, and an empty target | neither | copies from the retired file |
//! | a notice, and its id in the target | PostgreSQL | reports success |

mod compare;
mod copy;
mod error;
mod packed_row;
mod retire;
mod source;
mod table;
mod target;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub use error::MoveError;
use source::Source;
use table::Table;
use target::{ExistingRows, Target};

use crate::backup::{BackupError, resolve_symlinks};
use crate::connect::DatabaseLocation;
use crate::retired::Notice;

/// PostgreSQL's clock will judge the times that this machine has stored. If it is ahead, a worker
/// would believe too early that a call can no longer book.
const MAX_CLOCK_DIFFERENCE_MS: i64 = 5000;

pub struct Move<'a> {
    pub source_url: &'a str,
    pub target_url: &'a str,
    pub connect_timeout: Duration,
    /// The name for the audit log.
    pub operator: &'a str,
    pub report: Report<'a>,
}

pub type Report<'a> = &'a (dyn Fn(Progress<'_>) + Sync);

#[derive(Debug, Clone, Copy)]
pub enum Progress<'a> {
    /// The step with this description begins.
    Step(&'a str),
    /// A step has come so far in a table.
    Rows { step: &'a str, table: &'a str, done: usize, total: usize },
}

#[derive(Debug)]
pub struct Moved {
    /// The server, the database and the schema, without a login.
    pub target: String,
    /// The number of rows that each table of the target has.
    pub counts: Vec<(String, i64)>,
    pub retired_file: PathBuf,
    pub plan: Plan,
}

/// What a run has to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Plan {
    Copy,
    /// An earlier run has retired the source, but the target is empty.
    CopyAgain,
    AlreadyMoved,
}

fn plan(
    notice: Option<&Notice>,
    target: &str,
    existing_rows: ExistingRows,
) -> Result<Plan, MoveError> {
    match (notice, existing_rows) {
        (_, ExistingRows::OfThisMove) => Ok(Plan::AlreadyMoved),
        // The data may be live in the target that the notice names.
        (Some(notice), _) if notice.target != target => {
            Err(MoveError::OtherTarget(notice.target.clone()))
        }
        (_, ExistingRows::InTable(table)) => {
            Err(MoveError::NotEmpty { target: target.into(), table })
        }
        (Some(_), ExistingRows::None) => Ok(Plan::CopyAgain),
        (None, ExistingRows::None) => Ok(Plan::Copy),
    }
}

impl Move<'_> {
    /// The source may stay locked until the process ends.
    ///
    /// # Errors
    /// The error says so if the source is retired. Otherwise it is as usable as before.
    pub async fn run(&self) -> Result<Moved, MoveError> {
        let DatabaseLocation::Sqlite(file) = DatabaseLocation::of(self.source_url)? else {
            return Err(MoveError::SourceIsPostgres);
        };
        let path = resolve_symlinks(&file);
        self.move_file(&path).await.map_err(|error| match error {
            _ if Notice::read(&path).is_none() => error,
            MoveError::OtherTarget(_) => error,
            // Repeating the command does not help in these two cases.
            MoveError::NotEmpty { .. } => MoveError::TargetUsedMeanwhile(Box::new(error)),
            MoveError::SourceFile(BackupError::NoDatabase(file)) => {
                MoveError::RetiredFileMissing(file)
            }
            _ => MoveError::Unfinished(Box::new(error)),
        })
    }

    async fn move_file(&self, path: &Path) -> Result<Moved, MoveError> {
        self.step("checking the target");
        let notice = Notice::read(path);
        let _notice_lock = notice.as_ref().map(|_| retire::lock_notice(path)).transpose()?;
        let tables = table::of_this_release().await?;
        let mut target = Target::connect(self.target_url, self.connect_timeout).await?;
        // This takes no lock, so a mistaken run does not stop a service that uses the target.
        let existing_rows = target.existing_rows(&tables, notice.as_ref()).await?;
        let mut plan = plan(notice.as_ref(), &target.name, existing_rows)?;

        let retired_file = match &notice {
            Some(notice) => path.with_file_name(&notice.data_file),
            None => retire::new_name(path),
        };
        if plan != Plan::AlreadyMoved {
            target.check_owner_and_schema_version(&tables).await?;
            self.step("checking the source");
            let file = if notice.is_some() { &retired_file } else { path };
            let source = Source::lock_and_check(file, &tables).await?;
            if plan == Plan::Copy {
                retire::try_link(&source, &retired_file)?;
            }
            check_clocks(&source, &mut target).await?;
            self.step("migrating the target");
            target.migrate().await?;
            self.step("migrating the source");
            source.migrate_to(&tables).await?;
            plan = self.transfer(&source, &mut target, &tables, notice, &retired_file).await?;
        }
        self.step("analysing the tables");
        let counts = target.analyze_and_count(&tables).await?;
        Ok(Moved { target: target.name, counts, retired_file, plan })
    }

    /// Runs the target's one transaction.
    async fn transfer(
        &self,
        source: &Source,
        target: &mut Target,
        tables: &[Table],
        notice: Option<Notice>,
        retired_file: &Path,
    ) -> Result<Plan, MoveError> {
        self.step("locking the target");
        target.begin_and_lock(tables).await?;
        // A server may have started meanwhile, or the commit of an earlier run may have arrived.
        let locked_rows = target.existing_rows(tables, notice.as_ref()).await?;
        let plan = plan(notice.as_ref(), &target.name, locked_rows)?;
        if plan == Plan::AlreadyMoved {
            return target.commit().await.map(|()| plan);
        }
        self.step("copying");
        copy::all(source, target, tables, self.report).await?;
        self.step("comparing");
        for table in tables {
            compare::table(source, target, table, self.report).await?;
        }

        let notice = notice.unwrap_or_else(|| Notice {
            target: target.name.clone(),
            id: uuid::Uuid::new_v4().to_string(),
            data_file: retired_file.file_name().unwrap_or_default().display().to_string(),
        });
        target.write_audit_log(&notice, self.operator).await?;
        let _notice_lock = match plan {
            Plan::Copy => Some(retire::replace_by_notice(source, &notice, self.report)?),
            Plan::CopyAgain | Plan::AlreadyMoved => None,
        };
        // Otherwise a power failure could undo the rename, also that of an earlier run.
        self.step("saving the folder");
        retire::sync_folder_of(retired_file)?;
        self.step("committing");
        target.commit().await?;
        Ok(plan)
    }

    fn step(&self, description: &str) {
        (self.report)(Progress::Step(description));
    }
}

async fn check_clocks(source: &Source, target: &mut Target) -> Result<(), MoveError> {
    // With a reading on either side, a slow response does not count as a difference.
    let before = source.now_ms().await?;
    let theirs = target.now_ms().await?;
    let after = source.now_ms().await?;
    let difference_ms = (before - theirs).max(theirs - after);
    if difference_ms > MAX_CLOCK_DIFFERENCE_MS && source.has_unsettled_keys().await? {
        return Err(MoveError::Clocks { seconds: (difference_ms + 500) / 1000 });
    }
    Ok(())
}
