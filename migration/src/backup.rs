//! Backup and restore of a SQLite database.
//!
//! SQLite keeps its newest commits in a write-ahead log beside the file. So a plain copy of the
//! file lacks them, and a log that stays behind when the file is replaced damages the new one.

use std::ffi::OsString;
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _, chown};
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::{FlockOperation, fcntl_lock};
use sea_orm_migration::sea_orm::sqlx::sqlite::{SqliteConnectOptions, SqliteConnection};
use sea_orm_migration::sea_orm::sqlx::{self, ConnectOptions as _, Connection as _, Row as _};

use crate::connect::{self, ConnectError, DatabaseLocation};
use crate::retired::notice_text;
use crate::sqlite_files::{any_lock_pids, identity, side_file, with_temporary_folder};
use crate::sqlite_path::refuse_new_unexpanded;

/// Why there is no backup, or why the database is as it was before the restore.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    #[error(transparent)]
    Url(#[from] ConnectError),
    #[error(
        "DATABASE_URL names a PostgreSQL database: use its own tools, such as pg_dump and \
         pg_restore"
    )]
    Postgres,
    #[error("there is no database {}; set DATABASE_URL as for the server", .0.display())]
    NoDatabase(PathBuf),
    #[error("{} exists already; a backup needs a new file", .0.display())]
    Exists(PathBuf),
    #[error("{} is in use{}: stop api and jobs first", .0.display(), .1)]
    InUse(PathBuf, String),
    #[error("{} is the database itself", .0.display())]
    Itself(PathBuf),
    #[error("{} cannot be used: {}", .0.display(), .1)]
    Damaged(PathBuf, String),
    #[error("{}: {}", .0.display(), .1)]
    File(PathBuf, #[source] io::Error),
}

/// What lies beside a database: the write-ahead log, its index, and the journal of a database
/// without such a log.
pub(crate) const SIDE_FILES: [&str; 3] = ["-wal", "-shm", "-journal"];
const PART: &str = ".part";
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Saves the database as it is now in the new file `to`, and checks it. Other processes read and
/// write meanwhile. A crash leaves no file `to`, but may leave its part.
///
/// # Errors
/// [`BackupError`]; there is no file `to`, or it is as it was.
pub async fn backup(database_url: &str, to: &Path) -> Result<(), BackupError> {
    let database = sqlite_file(database_url)?;
    if !database.exists() {
        return Err(BackupError::NoDatabase(database));
    }
    if let Some(text) = notice_text(&database) {
        return Err(BackupError::Damaged(database, text));
    }
    if to.exists() {
        return Err(BackupError::Exists(to.to_owned()));
    }
    let at = |error| BackupError::File(to.to_owned(), error);
    let folder = parent_dir(to);
    // Only its owner may read this file, as it holds personal data.
    let part = tempfile::Builder::new().prefix(&part_prefix(to)).suffix(PART).tempfile_in(folder);
    let part = part.map_err(at)?;
    let path = part
        .path()
        .to_str()
        .ok_or_else(|| at(io::Error::other("its name is not UTF-8")))?
        .to_owned();
    // `VACUUM INTO` reads one state of the database. The online backup of SQLite begins again with
    // every write of another process.
    let copy = async {
        let mut source = open(&database).await?;
        sqlx::query("VACUUM INTO $1").bind(path).execute(&mut source).await?;
        source.close().await
    };
    copy.await.map_err(|error| {
        let reason = connect::message(&error);
        if is_failed_write(&error) {
            at(io::Error::other(format!(
                "it cannot be written ({reason}); is there room for it? The database is unchanged"
            )))
        } else {
            BackupError::Damaged(database.clone(), reason)
        }
    })?;
    check_integrity(part.path()).await.map_err(|reason| BackupError::Damaged(database, reason))?;
    part.as_file().sync_all().map_err(at)?;
    part.persist_noclobber(to).map_err(|error| at(error.error))?;
    sync_folder(folder).map_err(at)
}

/// Replaces the database by the backup `from`, after a check. Returns where the replaced one is
/// now.
///
/// # Errors
/// [`BackupError`]; the database is as it was.
pub async fn restore(database_url: &str, from: &Path) -> Result<Option<PathBuf>, BackupError> {
    let database = sqlite_file(database_url)?;
    refuse_new_unexpanded(&database)?;
    let at = |file: &Path| {
        let file = file.to_owned();
        move |error| BackupError::File(file, error)
    };
    let size = std::fs::metadata(from).map_err(at(from))?;
    if !size.is_file() || size.len() == 0 {
        return Err(BackupError::Damaged(from.to_owned(), "it is not a database".into()));
    }
    if identity(from) == identity(&database) {
        return Err(BackupError::Itself(from.to_owned()));
    }
    let folder = parent_dir(&database);
    std::fs::create_dir_all(folder).map_err(at(folder))?;

    // The backup is copied into the same file system, so that one rename puts it in place.
    let part =
        tempfile::Builder::new().prefix(&part_prefix(&database)).suffix(PART).tempdir_in(folder);
    let part = part.map_err(at(folder))?;
    let new = part.path().join("new.db");
    // A copy of the files of a database that was running has its newest commits in the log.
    let backup = resolve_symlinks(from);
    for suffix in ["", "-wal"].into_iter().filter(|suffix| side_file(&backup, suffix).exists()) {
        let from = side_file(&backup, suffix);
        let mut source = File::open(&from).map_err(at(&from))?;
        let to = side_file(&new, suffix);
        // Only the bytes are copied, because a backup may be read-only.
        let copied = tokio::task::spawn_blocking(move || {
            io::copy(
                &mut source,
                &mut File::options().write(true).create_new(true).mode(0o600).open(to)?,
            )
        });
        let copied = copied.await;
        copied.map_err(io::Error::other).flatten().map_err(at(folder))?;
    }
    checkpoint_and_remove_wal(&new)
        .await
        .map_err(|error| BackupError::Damaged(from.to_owned(), connect::message(&error)))?;
    check_integrity(&new).await.map_err(|reason| BackupError::Damaged(from.to_owned(), reason))?;
    let (owner, group, mode) = match std::fs::metadata(&database) {
        Ok(replaced) => (replaced.uid(), replaced.gid(), replaced.mode()),
        Err(_) => std::fs::metadata(folder)
            .map(|folder| (folder.uid(), folder.gid(), 0o600))
            .map_err(at(folder))?,
    };
    std::fs::set_permissions(&new, Permissions::from_mode(mode)).map_err(at(&new))?;
    // Only root may give a file away. Everybody else keeps it.
    if rustix::process::geteuid().is_root() {
        chown(&new, Some(owner), Some(group)).map_err(at(&new))?;
    }
    File::open(&new).and_then(|file| file.sync_all()).map_err(at(&new))?;

    let (_lock, replaced) = if database.exists() {
        let lock = lock(&database).await?;
        let replaced = (1..)
            .map(|n| side_file(&database, &format!(".replaced-{n}")))
            .find(|file| !file.exists())
            .unwrap_or_default();
        // There is a database at every moment: otherwise a server that starts now would make an
        // empty one.
        if std::fs::hard_link(&database, &replaced).is_err() {
            // This file system has no links. The end of the copy also ends our lock.
            std::fs::copy(&database, &replaced).map_err(at(&replaced))?;
            try_lock_exclusive(&lock, &database)?;
        }
        (Some(lock), Some(replaced))
    } else {
        (None, None)
    };
    // Only a damaged or a missing database still has these files. They must never meet the new one.
    for suffix in SIDE_FILES.into_iter().filter(|suffix| side_file(&database, suffix).exists()) {
        let file = side_file(&database, suffix);
        let aside = replaced.as_ref().map_or_else(
            || side_file(&database, &format!(".stray{suffix}")),
            |replaced| side_file(replaced, suffix),
        );
        std::fs::rename(&file, aside).map_err(at(&file))?;
    }
    std::fs::rename(&new, &database).map_err(at(&database))?;
    sync_folder(folder).map_err(at(folder))?;
    Ok(replaced)
}

/// Names an unfinished copy after its file. A killed command leaves it behind with guests' names,
/// so the operator must see it. Nothing deletes old parts, because their command may be running.
fn part_prefix(file: &Path) -> OsString {
    let mut prefix = file.file_name().unwrap_or_default().to_owned();
    prefix.push(".");
    prefix
}

fn sqlite_file(database_url: &str) -> Result<PathBuf, BackupError> {
    match DatabaseLocation::of(database_url)? {
        DatabaseLocation::Sqlite(file) => Ok(resolve_symlinks(&file)),
        DatabaseLocation::Postgres(_) => Err(BackupError::Postgres),
    }
}

/// Follows symbolic links, also to a file that is missing. SQLite keeps its log beside that file,
/// and a rename would replace the link itself.
pub(crate) fn resolve_symlinks(file: &Path) -> PathBuf {
    // As many as Linux follows.
    const MAX_LINKS: usize = 40;
    let target =
        |link: &PathBuf| std::fs::read_link(link).ok().map(|target| parent_dir(link).join(target));
    std::iter::successors(Some(file.to_owned()), target).take(MAX_LINKS).last().unwrap_or_default()
}

/// SQLITE_FULL, SQLITE_IOERR_WRITE and SQLITE_IOERR_FSYNC. A backup writes only to its new file.
fn is_failed_write(error: &sqlx::Error) -> bool {
    matches!(
        error.as_database_error().and_then(|error| error.code()).as_deref(),
        Some("13" | "778" | "1034")
    )
}

pub(crate) fn parent_dir(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

pub(crate) fn sync_folder(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

async fn open(file: &Path) -> Result<SqliteConnection, sqlx::Error> {
    with_temporary_folder(SqliteConnectOptions::new().filename(file))
        .busy_timeout(LOCK_TIMEOUT)
        .disable_statement_logging()
        .connect()
        .await
}

/// Puts the write-ahead log into the file and removes it. SQLite refuses while another process has
/// the database open.
async fn checkpoint_and_remove_wal(file: &Path) -> Result<(), sqlx::Error> {
    let mut database = open(file).await?;
    let done = sqlx::query("PRAGMA journal_mode = DELETE").fetch_one(&mut database).await;
    database.close().await?;
    done.map(|_| ())
}

/// Returns why this is no database of the service.
async fn check_integrity(file: &Path) -> Result<(), String> {
    let checked = async {
        let mut database = open(file).await?;
        let damage = find_damage(&mut database).await?;
        database.close().await.map(|()| damage)
    };
    checked.await.map_err(|error| connect::message(&error))?.map_or(Ok(()), Err)
}

pub(crate) async fn find_damage(
    database: &mut SqliteConnection,
) -> Result<Option<String>, sqlx::Error> {
    let found: String =
        sqlx::query("PRAGMA integrity_check(1)").fetch_one(&mut *database).await?.try_get(0)?;
    if found != "ok" {
        return Ok(Some(found));
    }
    let tables = "SELECT count(*) FROM sqlite_master \
         WHERE name IN ('seaql_migrations', 'idempotency_key', 'reservation')";
    let tables: i64 = sqlx::query(tables).fetch_one(database).await?.try_get(0)?;
    Ok((tables < 3).then(|| "it is not a database of this service".into()))
}

/// Makes sure that nobody has the database open, and keeps everybody out until the returned file is
/// closed. The database is then a single file, unless it is damaged.
pub(crate) async fn lock(database: &Path) -> Result<File, BackupError> {
    if checkpoint_and_remove_wal(database).await.is_err_and(|error| connect::is_locked_file(&error))
    {
        return Err(in_use_error(database));
    }
    let file = File::options()
        .read(true)
        .write(true)
        .open(database)
        .map_err(|error| BackupError::File(database.to_owned(), error))?;
    try_lock_exclusive(&file, database)?;
    Ok(file)
}

/// SQLite's own locks are of the same kind, and every process that has the database open holds one.
pub(crate) fn try_lock_exclusive(file: &File, database: &Path) -> Result<(), BackupError> {
    fcntl_lock(file, FlockOperation::NonBlockingLockExclusive).map_err(|_| in_use_error(database))
}

fn in_use_error(database: &Path) -> BackupError {
    let processes: Vec<_> = any_lock_pids(database).iter().map(u32::to_string).collect();
    let processes = if processes.is_empty() {
        String::new()
    } else {
        format!(" by process {}", processes.join(" and "))
    };
    BackupError::InUse(database.to_owned(), processes)
}
