//! State that follows from an append-only list of events, kept in a file of JSON lines or in
//! memory.
//!
//! Each call locks the file, reads the events that other processes appended, and appends its own.
//! So processes that share the file see one state. A process that is killed while it writes leaves
//! an incomplete last line. The next call removes that line, because no caller got a response for
//! it. The file is not flushed to disk, so a power failure may lose events.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use serde::Serialize;
use serde::de::DeserializeOwned;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Storage {
    /// Every call reads and writes the file, so processes can share it, and the events survive a
    /// restart.
    File(PathBuf),
    Memory,
}

/// The result of all events so far.
pub(super) trait EventState: Default {
    type Event: Serialize + DeserializeOwned;

    fn apply(&mut self, event: Self::Event);
}

#[derive(Debug, Default)]
struct ReplayedState<S> {
    state: S,
    read_bytes: u64,
    /// Inode of the file. If the file was removed and created again, it is read from its start.
    inode: Option<u64>,
}

/// Its methods block on the lock of the file and on reading and writing it.
#[derive(Debug)]
pub(super) struct EventLog<S> {
    storage: Storage,
    known: Mutex<ReplayedState<S>>,
}

impl<S: EventState> EventLog<S> {
    pub(super) fn new(storage: Storage) -> Self {
        Self { storage, known: Mutex::default() }
    }

    /// Shows the state to `decide`, and appends the event that it returns. Other processes wait
    /// until then.
    pub(super) fn transact<T>(
        &self,
        decide: impl FnOnce(&S) -> (T, Option<S::Event>),
    ) -> io::Result<T> {
        // After a panic, an event of the file may be unread, but none is half applied.
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let mut file = match &self.storage {
            Storage::Memory => None,
            Storage::File(path) => {
                if let Some(folder) = path.parent() {
                    std::fs::create_dir_all(folder)?;
                }
                // Only the owner may read a new file, because bookings have names and notes.
                let file = OpenOptions::new()
                    .read(true)
                    .append(true)
                    .create(true)
                    .mode(0o600)
                    .open(path)?;
                // The lock ends when the file is closed, at the end of this call or of the process.
                file.lock()?;
                Some(file)
            }
        };
        if let Some(file) = &mut file {
            known.catch_up(file)?;
        }
        let (result, event) = decide(&known.state);
        if let Some(event) = event {
            if let Some(file) = &mut file {
                let mut line = serde_json::to_vec(&event)?;
                line.push(b'\n');
                file.write_all(&line)?;
                known.read_bytes += line.len() as u64;
            }
            known.state.apply(event);
        }
        Ok(result)
    }
}

impl<S: EventState> ReplayedState<S> {
    /// Applies the new events of the file, and removes an incomplete last line. The caller holds
    /// the lock.
    fn catch_up(&mut self, file: &mut File) -> io::Result<()> {
        let metadata = file.metadata()?;
        let inode = Some(metadata.ino());
        if inode != self.inode || metadata.len() < self.read_bytes {
            *self = Self { inode, ..Self::default() };
        }
        if metadata.len() == self.read_bytes {
            return Ok(());
        }
        file.seek(SeekFrom::Start(self.read_bytes))?;
        let mut appended = Vec::new();
        file.read_to_end(&mut appended)?;
        let whole = appended.iter().rposition(|&byte| byte == b'\n').map_or(0, |end| end + 1);
        for line in appended[..whole].split_inclusive(|&byte| byte == b'\n') {
            // An unreadable event is an error: if it were skipped, its booking could be made twice.
            let event = serde_json::from_slice(line).map_err(|error| {
                io::Error::new(
                    io::ErrorKind::InvalidData,
                    format!("byte {}: {error}", self.read_bytes),
                )
            })?;
            self.state.apply(event);
            self.read_bytes += line.len() as u64;
        }
        if whole < appended.len() {
            tracing::warn!(
                bytes = appended.len() - whole,
                "removed an incomplete last line from the bookings of the sandbox"
            );
            file.set_len(self.read_bytes)?;
        }
        Ok(())
    }
}
