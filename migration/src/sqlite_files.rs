//! The file of a SQLite database, and the files that SQLite keeps beside it.

use std::ffi::OsString;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::fs::{Access, Dev, access, major, minor};
use rustix::io::Errno;
use sea_orm_migration::sea_orm::sqlx::sqlite::SqliteConnectOptions;

use crate::backup::{parent_dir, resolve_symlinks};

/// Device and inode of the file that has this name now.
pub fn identity(file: &Path) -> Option<Identity> {
    std::fs::metadata(file).ok().map(|file| (file.dev(), file.ino()))
}

pub type Identity = (u64, u64);

/// The file that the connections of a pool have open. Somebody may put another one in its place.
#[derive(Debug, Default)]
pub(crate) struct OpenedFile(Mutex<ObservedFile>);

#[derive(Debug, Default)]
struct ObservedFile {
    file: Option<Identity>,
    /// When another file was noticed. Older connections may have the earlier one open.
    replaced_at: Option<Instant>,
}

impl OpenedFile {
    pub(crate) fn set(&self, file: Option<Identity>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) =
            ObservedFile { file, replaced_at: None };
    }

    /// Whether a connection of this age has the file open that is there now.
    pub(crate) fn is_current(&self, now: Option<Identity>, age: Duration) -> bool {
        let mut seen = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if seen.file != now {
            *seen = ObservedFile { file: now, replaced_at: Some(Instant::now()) };
        }
        seen.replaced_at.is_none_or(|at| age < at.elapsed())
    }
}

/// Creates a missing database as an empty file that only its owner may read. SQLite would let
/// everybody read it. The files beside a database get its mode.
///
/// It never opens an existing file, because closing that would release the locks of this process.
pub(crate) fn create_private(database: &Path) -> io::Result<()> {
    let file = resolve_symlinks(database);
    match File::options().write(true).create_new(true).mode(0o600).open(file) {
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(()),
        created => created.map(drop),
    }
}

/// Finds a file that keeps SQLite from working, and the reason: a database that we may only read,
/// or a file beside it that SQLite cannot use, or that it would overwrite although it belongs to
/// another program. SQLite's own errors do not name such a file.
pub(crate) fn find_unusable_file(database: &Path) -> Option<(PathBuf, String)> {
    // The database is checked first, because SQLite gives the files beside it the same permissions.
    if access_error(database, Access::READ_OK).is_none()
        && access_error(database, Access::WRITE_OK).is_some()
    {
        return Some((database.to_owned(), "it is read-only for this user".into()));
    }
    ["-wal", "-shm", "-journal"].iter().find_map(|suffix| {
        let file = side_file(database, suffix);
        let metadata = std::fs::metadata(&file).ok()?;
        let reason = if !metadata.is_file() {
            "it is not a file".into()
        } else if let Some(error) = access_error(&file, Access::READ_OK | Access::WRITE_OK) {
            error.to_string()
        } else if *suffix == "-wal" && metadata.len() > 0 && !is_write_ahead_log(&file) {
            "it is not a write-ahead log of SQLite".into()
        } else {
            return None;
        };
        Some((file, reason))
    })
}

/// The reason why we may not use a file. One that is gone by now is no obstacle: another process
/// deletes its journal after each commit.
fn access_error(file: &Path, wanted: Access) -> Option<io::Error> {
    access(file, wanted).err().filter(|error| *error != Errno::NOENT).map(io::Error::from)
}

/// Puts SQLite's temporary files beside the database if it can write to none of its usual folders,
/// as on a read-only root file system. Savepoints and large sorts need such files. With
/// `temp_store = MEMORY`, a migration would need memory in proportion to the database.
///
/// The pragma holds for the whole process. The alternative, `SQLITE_TMPDIR`, cannot be set safely
/// once threads run.
pub(crate) fn with_temporary_folder(options: SqliteConnectOptions) -> SqliteConnectOptions {
    let is_writable = |folder: &Path| {
        folder.is_dir() && access(folder, Access::WRITE_OK | Access::EXEC_OK).is_ok()
    };
    let named = ["SQLITE_TMPDIR", "TMPDIR"].into_iter().filter_map(std::env::var_os);
    let mut usual = named.chain(["/var/tmp", "/usr/tmp", "/tmp", "."].map(OsString::from));
    if usual.any(|folder| is_writable(folder.as_ref())) {
        return options;
    }
    let database = resolve_symlinks(options.get_filename());
    match parent_dir(&database).to_str().filter(|own| is_writable(own.as_ref())) {
        Some(own) => {
            options.pragma("temp_store_directory", format!("'{}'", own.replace('\'', "''")))
        }
        None => options,
    }
}

pub(crate) fn side_file(database: &Path, suffix: &str) -> PathBuf {
    let mut name = OsString::from(database);
    name.push(suffix);
    name.into()
}

/// Checks the first bytes (sqlite.org/fileformat2.html, section 4.1). After a power failure they
/// may be zero. Never open the other files this way: closing one of them would release the locks
/// that this process holds on it.
fn is_write_ahead_log(file: &Path) -> bool {
    let mut magic = [0; 4];
    let read = File::open(file).and_then(|mut file| file.read_exact(&mut magic));
    read.is_err() || matches!(u32::from_be_bytes(magic), 0 | 0x377f_0682 | 0x377f_0683)
}

/// Returns the ids of other processes that hold a write lock on the database. Only Linux has this
/// information.
pub(crate) fn write_lock_pids(database: &Path) -> Vec<u32> {
    lock_holder_pids(database, &["WRITE"])
}

/// Returns the ids of other processes that have the database open.
pub(crate) fn any_lock_pids(database: &Path) -> Vec<u32> {
    lock_holder_pids(database, &["READ", "WRITE"])
}

fn lock_holder_pids(database: &Path, locks: &[&str]) -> Vec<u32> {
    let files: Vec<_> = [database.to_owned(), side_file(database, "-shm")]
        .iter()
        .filter_map(|file| identity(file))
        .collect();
    let lines = std::fs::read_to_string("/proc/locks").unwrap_or_default();
    let mut holders: Vec<_> = filter_locks_by_device(&lines, &files)
        .into_iter()
        .filter_map(|line| parse_holder_pid(line, &files, locks))
        .filter(|id| *id != std::process::id())
        .collect();
    holders.sort_unstable();
    holders.dedup();
    holders
}

/// A file of another device may have the same inode. But some file systems, such as Btrfs, show
/// another device here than `stat` does, and then the inode has to do.
fn filter_locks_by_device<'a>(lines: &'a str, files: &[Identity]) -> Vec<&'a str> {
    let name = |(device, inode): &Identity| {
        format!(" {:02x}:{:02x}:{inode} ", major(*device as Dev), minor(*device as Dev))
    };
    let names: Vec<_> = files.iter().map(name).collect();
    let ours = Vec::from_iter(lines.lines().filter(|line| names.iter().any(|n| line.contains(n))));
    if ours.is_empty() { lines.lines().collect() } else { ours }
}

/// Reads a line such as `1: POSIX  ADVISORY  WRITE 1234 fd:01:131090 120 120`, and returns the
/// process if it has one of these locks on one of these files. Lines of waiting processes have an
/// arrow after the first number, so they do not match.
fn parse_holder_pid(line: &str, files: &[Identity], locks: &[&str]) -> Option<u32> {
    let mut words = line.split_whitespace().skip(1);
    let _kind = words.next()?;
    let _mode = words.next()?;
    let access = words.next()?;
    let process = words.next()?;
    let file = words.next()?;
    let inode: u64 = file.rsplit(':').next()?.parse().ok()?;
    (locks.contains(&access) && files.iter().any(|(_, own)| *own == inode))
        .then(|| process.parse().ok())?
}

#[cfg(test)]
mod tests {
    #![allow(clippy::disallowed_methods, reason = "nothing else runs on the thread of a test")]
    use super::*;

    #[test]
    fn a_replaced_file_makes_only_older_connections_useless() {
        let opened = OpenedFile::default();
        opened.set(Some((1, 1)));
        assert!(opened.is_current(Some((1, 1)), Duration::from_secs(3600)));
        for file in [None, Some((1, 2))] {
            assert!(!opened.is_current(file, Duration::from_secs(3600)));
            std::thread::sleep(Duration::from_millis(2));
            assert!(opened.is_current(file, Duration::ZERO));
        }
        assert!(!opened.is_current(Some((1, 2)), Duration::from_secs(3600)));
    }

    /// Another process that creates the database still has a journal beside it, and deletes it at
    /// any moment.
    #[test]
    fn a_journal_that_vanishes_during_the_check_is_no_obstacle() {
        let folder = tempfile::tempdir().unwrap();
        let database = folder.path().join("reservations.db");
        let journal = side_file(&database, "-journal");
        std::thread::scope(|scope| {
            let checks = scope.spawn(|| (0..100_000).find_map(|_| find_unusable_file(&database)));
            while !checks.is_finished() {
                File::create(&journal).unwrap();
                std::fs::remove_file(&journal).unwrap();
            }
            assert_eq!(checks.join().unwrap(), None);
        });
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    fn the_same_inode_on_another_device_is_another_file() {
        let ours = "1: POSIX  ADVISORY  WRITE 1234 fd:01:7 120 120";
        let other = "2: FLOCK  ADVISORY  WRITE 99 00:2a:7 0 EOF";
        assert_eq!(filter_locks_by_device(&format!("{ours}\n{other}"), &[(0xfd01, 7)]), [ours]);
        assert_eq!(filter_locks_by_device(ours, &[(0x2b, 7)]), [ours]);
    }

    #[test]
    fn only_a_write_lock_on_the_database_names_its_process() {
        let files = [(64769, 131_090)];
        assert_eq!(
            parse_holder_pid(
                "1: POSIX  ADVISORY  WRITE 1234 fd:01:131090 120 120",
                &files,
                &["WRITE"]
            ),
            Some(1234)
        );
        assert_eq!(
            parse_holder_pid(
                "1: POSIX  ADVISORY  READ 1234 fd:01:131090 120 120",
                &files,
                &["WRITE"]
            ),
            None
        );
        assert_eq!(
            parse_holder_pid(
                "2: POSIX  ADVISORY  WRITE 1234 fd:01:131091 120 120",
                &files,
                &["WRITE"]
            ),
            None
        );
        assert_eq!(
            parse_holder_pid(
                "1: -> POSIX  ADVISORY  WRITE 99 fd:01:131090 120 120",
                &files,
                &["WRITE"]
            ),
            None
        );
    }
}
