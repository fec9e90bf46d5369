//! Sessions of PostgreSQL that an error has made useless.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use sea_orm::{DbErr, RuntimeErr, sqlx};

/// Remembers when a session was last lost, and treats all older sessions as lost too. A server that
/// was demoted to a standby still answers the reads of its old sessions but refuses every write,
/// even after its address leads to the new primary. Clones share this memory.
#[derive(Debug, Clone, Default)]
pub(super) struct LostSessionTracker(Arc<Mutex<Option<Instant>>>);

/// The state of a session after an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum SessionState {
    Usable,
    /// The session cannot be used again. It is unknown whether the statement took effect.
    Lost,
    /// The session can only read. The statement had no effect, so another session may repeat it.
    ReadOnly,
}

impl LostSessionTracker {
    /// A session was lost just now.
    pub(super) fn record_loss(&self) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some(Instant::now());
    }

    pub(super) fn predates_last_loss(&self, age: Duration) -> bool {
        let since = *self.0.lock().unwrap_or_else(PoisonError::into_inner);
        since.is_some_and(|since| age >= since.elapsed())
    }
}

impl SessionState {
    /// Only statements say something about their session. Errors of opening a connection do not.
    pub(super) fn from_error(error: &DbErr) -> Self {
        let (DbErr::Exec(RuntimeErr::SqlxError(error))
        | DbErr::Query(RuntimeErr::SqlxError(error))) = error
        else {
            return Self::Usable;
        };
        // A proxy that restarts closes all its connections at the same time.
        if matches!(**error, sqlx::Error::Io(_) | sqlx::Error::Tls(_) | sqlx::Error::Protocol(_)) {
            return Self::Lost;
        }
        // SQLite's codes are short numbers and match none of these.
        match error.as_database_error().and_then(sqlx::error::DatabaseError::code).as_deref() {
            Some("25006") => Self::ReadOnly,
            // The transaction failed or timed out, the server is stopping, or the prepared
            // statements are not ours.
            Some("25P02" | "25P03" | "57P01" | "57P02" | "57P03" | "57P05" | "26000" | "42P05") => {
                Self::Lost
            }
            Some(code) if code.starts_with("08") => Self::Lost,
            _ => Self::Usable,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sessions_older_than_a_lost_one_are_outdated() {
        let outdated = LostSessionTracker::default();
        assert!(!outdated.predates_last_loss(Duration::from_secs(3600)));
        outdated.record_loss();
        assert!(outdated.predates_last_loss(Duration::from_secs(3600)));
        assert!(!outdated.predates_last_loss(Duration::ZERO));
    }
}
