//! What can go wrong with the database, in two kinds that callers treat differently.

use sea_orm::{DbErr, RuntimeErr, sqlx};

/// A statement that did not do its work.
#[derive(Debug, Clone, thiserror::Error)]
pub enum StoreError {
    /// The database did not answer or refused the statement. Unless it refused, the statement may
    /// have taken effect.
    #[error("a database statement failed: {0}")]
    Unavailable(#[source] DbErr),
    /// A stored row cannot be read. This version of the service did not write it.
    #[error("a stored row is unreadable: {0}")]
    Unreadable(String),
}

impl From<DbErr> for StoreError {
    fn from(error: DbErr) -> Self {
        match error {
            DbErr::Type(what) | DbErr::Json(what) => Self::Unreadable(what),
            DbErr::TryIntoErr { source, .. } => Self::Unreadable(source.to_string()),
            other => Self::Unavailable(other),
        }
    }
}

impl StoreError {
    /// The database did not answer within the caller's time.
    pub fn timed_out() -> Self {
        Self::Unavailable(DbErr::Custom("no answer in time".into()))
    }

    /// A claim was read, but was gone at the next write.
    pub fn claim_lost() -> Self {
        Self::Unavailable(DbErr::Custom("a repeated claim lost its lease".into()))
    }

    pub(super) fn no_result() -> Self {
        Self::Unavailable(DbErr::Custom("the statement ended without a result".into()))
    }

    /// Whether the database refused the statement because of a single row: bad data, a lock held
    /// too long, or a deadlock. The statement changed nothing, and the other rows may well succeed
    /// without that one.
    pub(crate) fn is_row_error(&self) -> bool {
        let Self::Unavailable(
            DbErr::Exec(RuntimeErr::SqlxError(error)) | DbErr::Query(RuntimeErr::SqlxError(error)),
        ) = self
        else {
            return false;
        };
        let sqlx::Error::Database(error) = &**error else { return false };
        let code = error.code().unwrap_or_default();
        match code.parse::<u32>() {
            // SQLite: too big, constraint, mismatch. Its extended codes have the primary code in
            // their last byte.
            Ok(number) if code.len() < 5 => matches!(number & 0xff, 18..=20),
            // PostgreSQL: data exception, integrity constraint violation, transaction rollback,
            // lock timeout.
            _ => ["22", "23", "40", "55P03"].iter().any(|class| code.starts_with(class)),
        }
    }
}
