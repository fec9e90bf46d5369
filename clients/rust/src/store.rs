//! Stores for intents and their keys. After a crash, the next call finds the same key there.

use std::collections::HashMap;
use std::io;
use std::sync::{Mutex, PoisonError};

use crate::{IntentRecord, State};

/// Implement it on your own database, or use [`FileStore`](crate::FileStore).
///
/// `begin_intent` and `save_intent` must not return before the record is committed.
/// Otherwise a crash could lose the key, and a retry could book twice.
/// So they need a connection of their own, outside the transactions of your program.
///
/// The client calls these methods from asynchronous code, so a slow store blocks the thread.
pub trait IntentStore: Send + Sync {
    /// Adds the record unless its intent has one, in one atomic step. Returns the record that is
    /// now stored.
    ///
    /// # Errors
    /// If the record cannot be written or read. The client then sends nothing.
    fn begin_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord>;

    /// Replaces the intent's record unless the stored one is final, in one atomic step. Returns the
    /// record that is now stored.
    ///
    /// # Errors
    /// If the record cannot be written. The request may already have been sent.
    fn save_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord>;

    /// Returns the intent's record, or `None` if it has none.
    ///
    /// Without this method the client cannot look up or resume an intent. It also takes a UUID in
    /// the other letter case for a new intent, and books again.
    ///
    /// # Errors
    /// If the record cannot be read.
    fn find_intent(&self, _intent: &str) -> io::Result<Option<IntentRecord>> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "the store has no method find_intent"))
    }

    /// Returns the intents whose record is not final.
    ///
    /// # Errors
    /// If the records cannot be read.
    fn unfinished(&self) -> io::Result<Vec<String>> {
        Err(io::Error::new(io::ErrorKind::Unsupported, "the store has no method unfinished"))
    }
}

/// Keeps intents in memory only, so a crash loses their keys.
///
/// Use it for tests, or if nobody would repeat the operation after a crash.
#[derive(Debug, Default)]
pub struct MemoryStore(Mutex<HashMap<String, IntentRecord>>);

impl IntentStore for MemoryStore {
    fn begin_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord> {
        let mut records = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(records.entry(record.intent.clone()).or_insert_with(|| record.clone()).clone())
    }

    fn save_intent(&self, record: &IntentRecord) -> io::Result<IntentRecord> {
        let mut records = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let stored = records.entry(record.intent.clone()).or_insert_with(|| record.clone());
        if stored.state != State::Final {
            stored.clone_from(record);
        }
        Ok(stored.clone())
    }

    fn find_intent(&self, intent: &str) -> io::Result<Option<IntentRecord>> {
        Ok(self.0.lock().unwrap_or_else(PoisonError::into_inner).get(intent).cloned())
    }

    fn unfinished(&self) -> io::Result<Vec<String>> {
        let records = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(records
            .values()
            .filter(|record| record.state != State::Final)
            .map(|record| record.intent.clone())
            .collect())
    }
}

/// Refuses every record, so that nothing is sent under a key that a crash would lose.
pub(crate) struct NoStore;

impl IntentStore for NoStore {
    fn begin_intent(&self, _: &IntentRecord) -> io::Result<IntentRecord> {
        no_store()
    }

    fn save_intent(&self, _: &IntentRecord) -> io::Result<IntentRecord> {
        no_store()
    }

    fn find_intent(&self, _: &str) -> io::Result<Option<IntentRecord>> {
        no_store()
    }

    fn unfinished(&self) -> io::Result<Vec<String>> {
        no_store()
    }
}

fn no_store<T>() -> io::Result<T> {
    Err(io::Error::new(
        io::ErrorKind::Unsupported,
        "this client has no store; create it with Client::new, or use ensure for a new order",
    ))
}
