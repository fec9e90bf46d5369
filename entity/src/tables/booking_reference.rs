//! The table `booking_reference`: later references of a booking, for booking systems in which a
//! reference can be spent. The first reference is the reservation's id and has no row.

use sea_orm::entity::prelude::*;
use sea_orm::{QueryOrder as _, QuerySelect as _, QueryTrait as _};

use crate::database::cleanup::delete_by_ids_sql;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError, Transaction};
use crate::key::Record;
use crate::lifecycle::Lease;

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "booking_reference")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    /// A UUID.
    pub reference: String,
    pub reservation_id: String,
    /// Milliseconds since the Unix epoch.
    pub created_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The latest reference has the highest id. The database must not count alone: PostgreSQL begins at
/// 1 again in a copy that logical replication has made.
const INSERT: &str = "INSERT INTO booking_reference (id, reference, reservation_id, \
     created_at_ms) {with_id} SELECT (SELECT coalesce(max(id), 0) + 1 FROM booking_reference)";

// Only the owner of the lease may book under another reference.
statement!(NOTE as Sql, {
    let of_lease =
        "digest = $3 AND lease_token = $4 AND lease_ended_at_ms IS NULL AND lease_until_ms > {now}";
    Sql::new(
        "note reference",
        &format!("{INSERT}, $1, $2, {{now}} FROM idempotency_key WHERE {of_lease}"),
    )
});

// The lock makes a claim of the key wait, so its worker reads the new reference.
statement!(NOTE_RELEASED as Sql, {
    let seen = "reference{by_bytes} = $2 AND attempt = $3 AND state = 'released' {for_update}";
    Sql::new(
        "note reference",
        &format!("{INSERT}, $1, reservation_id, {{now}} FROM idempotency_key WHERE {seen}"),
    )
});

statement!(NOTE_ADOPTED = "note reference", "{INSERT}, $1, $2, {{now}}");

const IS_ORPHANED: &str = "(SELECT 1 FROM reservation \
     WHERE reservation.id{by_bytes} = booking_reference.reservation_id) IS NULL \
     AND (SELECT 1 FROM idempotency_key \
     WHERE idempotency_key.reference{by_bytes} = booking_reference.reservation_id) IS NULL";

statement!(
    ORPHANS = "find orphaned references",
    "SELECT id FROM booking_reference WHERE created_at_ms <= {{now}} - $1 AND {IS_ORPHANED} LIMIT $2"
);

// A new row can get the id of a deleted one, so the condition is tested again.
statement!(DELETE as Sql, delete_by_ids_sql("delete references", "booking_reference", IS_ORPHANED));

/// Records the reference that the owner of the lease will use next. Returns false if the lease is
/// over.
///
/// # Errors
/// [`StoreError`]: it may or may not be recorded. Do not use it; the next worker may.
pub async fn note(
    db: &Database,
    lease: &Lease,
    reservation_id: &str,
    reference: &str,
) -> Result<bool, StoreError> {
    insert(
        db,
        &NOTE,
        vec![
            reference.into(),
            reservation_id.into(),
            lease.digest.into(),
            lease.token.clone().into(),
        ],
    )
    .await
}

/// Records the reference that the next worker of a released key will use. Returns false if somebody
/// has claimed the key.
///
/// # Errors
/// [`StoreError`]: it may or may not be recorded.
pub async fn note_released(
    db: &Database,
    seen: &Record,
    reference: &str,
) -> Result<bool, StoreError> {
    insert(
        db,
        &NOTE_RELEASED,
        vec![reference.into(), seen.reference.clone().into(), seen.attempt.into()],
    )
    .await
}

/// Workers that note a reference at the same moment get the same id. One of them succeeds, and the
/// others try again.
const MAX_TRIES: usize = 64;

async fn insert(db: &Database, sql: &Sql, values: Vec<sea_orm::Value>) -> Result<bool, StoreError> {
    for _ in 1..MAX_TRIES {
        match db.execute(sql, values.clone()).await {
            Err(error) if error.is_row_error() => {}
            done => return Ok(done? > 0),
        }
    }
    Ok(db.execute(sql, values).await? > 0)
}

/// Records the reference of a reservation that an operator adds.
pub(crate) async fn store_adopted(
    tx: &Transaction<'_>,
    reservation_id: &str,
    reference: &str,
) -> Result<(), StoreError> {
    tx.execute(&NOTE_ADOPTED, vec![reference.into(), reservation_id.into()]).await.map(|_| ())
}

/// Finds the latest reference of this reservation's booking.
pub async fn latest(db: &Database, reservation_id: &str) -> Result<Option<String>, StoreError> {
    let query = Entity::find()
        .filter(Column::ReservationId.eq(reservation_id))
        .order_by_desc(Column::Id)
        .limit(1)
        .into_query();
    Ok(db.select_as::<Model>("find reference", &query).await?.pop().map(|found| found.reference))
}

/// Deletes at most `limit` references older than `retention_ms` that have neither a reservation nor
/// a key, and returns their number.
pub async fn delete_orphaned(
    db: &Database,
    retention_ms: i64,
    limit: u64,
) -> Result<u64, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let rows = db.read(&ORPHANS, vec![retention_ms.into(), limit.into()]).await?;
    let ids: Result<Vec<i64>, DbErr> = rows.iter().map(|row| row.try_get("", "id")).collect();
    db.delete_by_ids(&DELETE, &ids?).await
}
