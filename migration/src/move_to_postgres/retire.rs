//! Gives the database's file a new name, and puts a notice in its place.
//!
//! The path is never missing or empty, because a server would create a new database there. A
//! process that already waits for our lock has the old file open. It must write to switch that file
//! back to a write-ahead log, and SQLite refuses such a write once the path names another file.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use super::source::Source;
use super::{MoveError, Progress, Report};
use crate::backup::{BackupError, SIDE_FILES, parent_dir, sync_folder, try_lock_exclusive};
use crate::retired::Notice;
use crate::sqlite_files::{identity, side_file};

/// Returns an unused name, or the link that an interrupted run has left.
pub(super) fn new_name(database: &Path) -> PathBuf {
    (1..)
        .map(|n| side_file(database, &format!(".retired-{n}")))
        .find(|file| !file.exists() || identity(file) == identity(database))
        .unwrap_or_default()
}

/// Keeps a restore and another move out until the returned file is closed.
pub(super) fn lock_notice(path: &Path) -> Result<File, BackupError> {
    let file = File::options().write(true).open(path).map_err(at(path))?;
    try_lock_exclusive(&file, path).map(|()| file)
}

/// Some file systems have no hard links, and the operator should learn that before the copy. A
/// crash may leave the link, which the next run uses.
pub(super) fn try_link(source: &Source, retired: &Path) -> Result<(), MoveError> {
    link(source, retired)?;
    Ok(fs::remove_file(retired).map_err(at(retired))?)
}

fn link(source: &Source, retired: &Path) -> Result<(), MoveError> {
    if identity(retired) == source.identity {
        return Ok(());
    }
    let failed = |error| MoveError::NoHardLink(retired.to_owned(), error);
    fs::hard_link(&source.file, retired).map_err(failed)
}

/// Returns the lock of the notice. After an error, the database is still in its place.
pub(super) fn replace_by_notice(
    source: &Source,
    notice: &Notice,
    report: Report<'_>,
) -> Result<File, MoveError> {
    let draft = side_file(&source.file, ".notice");
    replace_by_draft(source, notice, &draft, report).inspect_err(|_| {
        // The draft would call a live database retired. The first error is the one to report.
        let _ = fs::remove_file(&draft);
    })
}

fn replace_by_draft(
    source: &Source,
    notice: &Notice,
    draft: &Path,
    report: Report<'_>,
) -> Result<File, MoveError> {
    let database = &source.file;
    report(Progress::Step("writing the notice"));
    write_notice(draft, notice, database).map_err(at(draft))?;
    let lock = lock_notice(draft)?;

    report(Progress::Step("linking the retired file"));
    // Beside a write-ahead log, SQLite would take the notice for a database.
    let has_log = fs::metadata(side_file(database, "-wal")).is_ok_and(|log| log.len() > 0);
    if has_log || identity(database) != source.identity {
        return Err(MoveError::SourceChanged(database.clone()));
    }
    for file in SIDE_FILES.map(|suffix| side_file(database, suffix)) {
        remove_if_present(&file).map_err(at(&file))?;
    }
    link(source, &database.with_file_name(&notice.data_file))?;
    // The new name must be on the disk before the old one goes.
    sync_folder_of(database)?;

    report(Progress::Step("retiring the source"));
    fs::rename(draft, database).map_err(at(database))?;
    Ok(lock)
}

pub(super) fn sync_folder_of(file: &Path) -> Result<(), BackupError> {
    let folder = parent_dir(file);
    sync_folder(folder).map_err(at(folder))
}

/// The notice gets the database's owner and mode: the service must read it, and a restore passes
/// them on.
fn write_notice(path: &Path, notice: &Notice, database: &Path) -> io::Result<()> {
    let database = fs::metadata(database)?;
    remove_if_present(path)?;
    let mut file = File::create_new(path)?;
    file.set_permissions(database.permissions())?;
    if rustix::process::geteuid().is_root() {
        fchown(&file, Some(database.uid()), Some(database.gid()))?;
    }
    file.write_all(notice.to_string().as_bytes())?;
    file.sync_all()
}

fn remove_if_present(file: &Path) -> io::Result<()> {
    match fs::remove_file(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}

fn at(file: &Path) -> impl FnOnce(io::Error) -> BackupError {
    |error| BackupError::File(file.to_owned(), error)
}
