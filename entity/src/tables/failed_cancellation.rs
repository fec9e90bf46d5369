//! The table `failed_cancellation`: why a cancellation did not succeed. Its key cannot tell,
//! because that is deleted immediately, so that the next cancellation is a new request.
//!
//! A failure replaces the one before, unless an operator has acted on the reservation in between.
//! So each request of an operator keeps its result, and retries add no rows.

use sea_orm::FromQueryResult as _;
use sea_orm::entity::prelude::*;

use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError, Transaction};
use crate::key::{KeyDigest, Operation};
use crate::lifecycle::ERASED_NAME;

/// Times are milliseconds since the Unix epoch by the database's clock.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "failed_cancellation")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub reservation_id: String,
    /// The time of the last operator action on the reservation before this failure, or 0.
    #[sea_orm(primary_key, auto_increment = false)]
    pub after_action_ms: i64,
    pub at_ms: i64,
    /// As in [`CancellationFailure`].
    pub cause: String,
    pub detail: Option<String>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The cause of a refusal. Its detail has the words of the booking system, which may name the
/// guest.
pub const REFUSED: &str = "cancellation_refused";
/// The cause of a "no such booking" that the service does not believe.
pub const DENIED: &str = "booking_denied";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CancellationFailure {
    /// A code, such as [`REFUSED`] or `no_connection`.
    pub cause: String,
    pub detail: Option<String>,
}

// The lock keeps an erasure from passing between the read of the name and the insert.
statement!(
    NOTE = "note failed cancellation",
    "INSERT INTO failed_cancellation (reservation_id, after_action_ms, at_ms, cause, detail) \
     SELECT id, coalesce((SELECT max(at_ms) FROM operator_action WHERE reference = $1), 0), \
     {{now}}, $2, CASE WHEN $2 = '{REFUSED}' AND reserved_by = '{ERASED_NAME}' THEN NULL ELSE $3 END \
     FROM (SELECT id, reserved_by FROM reservation WHERE id{{by_bytes}} = $1 \
     AND status = 'confirmed' {{for_update}}) AS reservation WHERE true \
     ON CONFLICT (reservation_id, after_action_ms) DO UPDATE \
     SET at_ms = excluded.at_ms, cause = excluded.cause, detail = excluded.detail"
);

statement!(
    READ = "read failed cancellations",
    "SELECT reservation_id, after_action_ms, at_ms, cause, detail FROM failed_cancellation \
     WHERE reservation_id = $1 ORDER BY at_ms"
);

statement!(
    ERASE = "erase refusals",
    "UPDATE failed_cancellation SET detail = NULL WHERE reservation_id = $1 AND cause = '{REFUSED}'"
);
// It has expired, and waits for the cleanup job.
statement!(
    ERASE_KEY = "erase refusals",
    "DELETE FROM idempotency_key WHERE digest = $1 AND answer_status = 422"
);

/// Stores a failure, unless the reservation is cancelled by now.
pub async fn store(
    db: &Database,
    id: &str,
    failure: CancellationFailure,
) -> Result<(), StoreError> {
    db.execute(&NOTE, vec![id.into(), failure.cause.into(), failure.detail.into()]).await.map(drop)
}

/// The failures of a reservation with their times, oldest first.
pub async fn of(db: &Database, id: &str) -> Result<Vec<(i64, CancellationFailure)>, StoreError> {
    let mut failures = Vec::new();
    for row in db.read(&READ, vec![id.into()]).await? {
        let Model { at_ms, cause, detail, .. } = Model::from_query_result(&row, "")?;
        failures.push((at_ms, CancellationFailure { cause, detail }));
    }
    Ok(failures)
}

/// Removes the words with which the booking system refused to cancel this reservation.
pub(crate) async fn erase(tx: &Transaction<'_>, account: &str, id: &str) -> Result<(), StoreError> {
    tx.execute(&ERASE, vec![id.into()]).await?;
    let key = KeyDigest::of(account, Operation::Cancel, id);
    tx.execute(&ERASE_KEY, vec![key.into()]).await.map(drop)
}
