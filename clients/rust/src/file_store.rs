//! Keeps intents in files of a folder, for any number of processes on one machine.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::record::{check, damaged};
use crate::{IntentRecord, IntentStore, State};

const LEFTOVER_AFTER: Duration = Duration::from_secs(3600);

/// Keeps intents in files of a folder. Any number of processes on one machine may share the folder.
///
/// No file ever changes: each save adds one, and the last one is the record.
/// A link creates it, so it is complete, and of two processes only one succeeds.
#[derive(Debug, Clone)]
pub struct FileStore {
    folder: PathBuf,
}

impl FileStore {
    /// Creates the folder if it does not exist.
    ///
    /// # Errors
    /// If the folder cannot be created or read.
    pub fn new(folder: impl Into<PathBuf>) -> io::Result<Self> {
        // the program may change its working directory
        let folder = std::path::absolute(folder.into())?;
        create(&folder)?;
        remove_leftovers(&folder)?;
        Ok(Self { folder })
    }

    fn path(&self, digest: &str, number: u32) -> PathBuf {
        self.folder.join(if number == 0 {
            format!("{digest}.json")
        } else {
            format!("{digest}.{number}.json")
        })
    }

    /// A digest is short enough for any file system, and safe on those that ignore upper and lower
    /// case.
    ///
    /// The path of a damaged file leads to that file, because `unfinished` may list it.
    fn digest(&self, intent: &str) -> String {
        let listed = Path::new(intent)
            .strip_prefix(&self.folder)
            .ok()
            .and_then(|name| own_file(name.to_str()?, "json"));
        listed.map_or_else(
            || Sha256::digest(intent).iter().map(|byte| format!("{byte:02x}")).collect(),
            str::to_owned,
        )
    }

    /// Returns the name of the intent, and its record unless it is damaged.
    fn look(&self, path: &Path) -> io::Result<(String, Option<IntentRecord>)> {
        use io::ErrorKind::{IsADirectory, NotFound, PermissionDenied};
        let value: Value = match fs::read(path) {
            Ok(content) => serde_json::from_slice(&content).unwrap_or_default(),
            Err(error) if matches!(error.kind(), NotFound | PermissionDenied | IsADirectory) => {
                Value::Null
            }
            // The next read may succeed, for example with fewer open files.
            Err(error) => return Err(error),
        };
        let is_own = |intent: &&str| {
            path.file_name()
                .is_some_and(|name| name.to_string_lossy().starts_with(&self.digest(intent)))
        };
        let name = value["intent"]
            .as_str()
            .filter(is_own)
            .map_or_else(|| path.display().to_string(), str::to_owned);
        let record = read(path, &name).ok();
        Ok((name, record))
    }

    fn last(&self, digest: &str) -> io::Result<u32> {
        let mut number = 0;
        while self.path(digest, number + 1).try_exists()? {
            number += 1;
        }
        Ok(number)
    }

    /// Returns false if another process was faster.
    fn add(&self, digest: &str, number: u32, record: &IntentRecord) -> io::Result<bool> {
        let temporary = self.folder.join(format!("{digest}.{}.tmp", uuid::Uuid::new_v4()));
        let linked = write(&temporary, record).and_then(|()| {
            match fs::hard_link(&temporary, self.path(digest, number)) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => Ok(false),
                Err(error) if lacks_links(&error) => {
                    let message = format!(
                        "the file system of {} has no hard links; choose a folder on another \
                         disk, and move these files there, because an intent without its record \
                         books again",
                        self.folder.display()
                    );
                    Err(io::Error::new(error.kind(), message))
                }
                linked => linked.map(|()| true),
            }
        });
        let removed = fs::remove_file(&temporary);
        let added = linked?; // report the first error, not that of the removal
        removed?;
        // Also needed if the record existed: its writer may have crashed before syncing the folder.
        sync(&self.folder)?;
        Ok(added)
    }
}

impl IntentStore for FileStore {
    fn begin_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord> {
        let digest = self.digest(&record.intent);
        if self.add(&digest, 0, record)? {
            return Ok(record.clone());
        }
        read(&self.path(&digest, self.last(&digest)?), &record.intent)
    }

    fn save_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord> {
        let digest = self.digest(&record.intent);
        loop {
            let last = self.last(&digest)?;
            let stored = unless_missing(read(&self.path(&digest, last), &record.intent))?;
            let number = if stored.is_some() { last + 1 } else { 0 };
            match stored {
                Some(stored) if stored.state == State::Final => return Ok(stored),
                _ if self.add(&digest, number, record)? => return Ok(record.clone()),
                _ => {}
            }
        }
    }

    fn find_intent(&self, intent: &str) -> io::Result<Option<IntentRecord>> {
        let digest = self.digest(intent);
        unless_missing(read(&self.path(&digest, self.last(&digest)?), intent))
    }

    /// Lists damaged records too. A file that does not name its own intent is listed by its path.
    fn unfinished(&self) -> io::Result<Vec<String>> {
        let mut digests = BTreeSet::new();
        for entry in fs::read_dir(&self.folder)? {
            let name = entry?.file_name().into_string().unwrap_or_default();
            digests.extend(own_file(&name, "json").map(str::to_owned));
        }
        let found = digests.iter().map(|digest| self.look(&self.path(digest, self.last(digest)?)));
        let mut open = found.collect::<io::Result<Vec<(String, Option<IntentRecord>)>>>()?;
        open.retain(|(_, record)| {
            record.as_ref().is_none_or(|record| record.state != State::Final)
        });
        Ok(open.into_iter().map(|(name, _)| name).collect())
    }
}

/// Returns the digest if the name is one of ours: `DIGEST.json`, `DIGEST.1.json` or
/// `DIGEST.RANDOM.tmp`.
fn own_file<'a>(name: &'a str, extension: &str) -> Option<&'a str> {
    let (digest, rest) = name.split_once('.')?;
    let is_digest =
        digest.len() == 64 && digest.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    (is_digest && rest.rsplit('.').next() == Some(extension)).then_some(digest)
}

/// What file systems without hard links respond.
fn lacks_links(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::PermissionDenied | io::ErrorKind::Unsupported | io::ErrorKind::InvalidInput
    )
}

fn read(path: &Path, intent: &str) -> io::Result<IntentRecord> {
    let content = fs::read(path)?;
    let record =
        serde_json::from_slice(&content).map_err(damaged).and_then(|record| check(intent, record));
    record.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}

fn unless_missing(read: io::Result<IntentRecord>) -> io::Result<Option<IntentRecord>> {
    match read {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        found => found.map(Some),
    }
}

/// Only the owner may read the file, because it holds names and notes.
fn write(path: &Path, record: &IntentRecord) -> io::Result<()> {
    let content = serde_json::to_vec(record)?;
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let mut file = options.open(path)?;
    file.write_all(&content)?;
    file.sync_all()
}

/// Creates missing parents too. Each new folder is durable only after its parent is synced.
fn create(folder: &Path) -> io::Result<()> {
    let Some(parent) = folder.parent().filter(|_| !folder.is_dir()) else { return Ok(()) };
    create(parent)?;
    match fs::create_dir(folder) {
        Err(_) if folder.is_dir() => {} // another process created it first
        created => created?,
    }
    sync(parent)
}

/// Removes temporary files of processes that were killed while writing. Young files may still be in
/// use.
fn remove_leftovers(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_name().to_str().and_then(|name| own_file(name, "tmp")).is_none() {
            continue;
        }
        // Ignore errors: another process may have removed the file first.
        let age = entry
            .metadata()
            .and_then(|file| file.modified())
            .ok()
            .and_then(|written| written.elapsed().ok());
        if age.is_some_and(|age| age > LEFTOVER_AFTER) {
            let _ = fs::remove_file(entry.path());
        }
    }
    Ok(())
}

#[cfg(unix)]
fn sync(folder: &Path) -> io::Result<()> {
    File::open(folder)?.sync_all()
}

/// Windows cannot open a folder for syncing.
#[cfg(not(unix))]
fn sync(_: &Path) -> io::Result<()> {
    Ok(())
}
