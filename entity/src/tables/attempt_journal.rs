//! The table `attempt_journal`: the calls to the booking system and the end of each attempt, for
//! operators. It holds no personal data.
//!
//! The call log is evidence, not state: no decision depends on it. It is written in batches beside
//! the work, so the last moments before a crash may be missing.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::ExprTrait as _;
use sea_orm::{Condition, QueryOrder as _, QuerySelect as _, QueryTrait as _};

use crate::database::batch::{BatchSql, ColumnType};
use crate::database::sql::{ROW_ID, statement, tie_breaker};
use crate::database::{Database, StoreError};
use crate::key::KeyDigest;

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "attempt_journal")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    pub reference: String,
    pub attempt: i64,
    /// `book`, `confirm`, `look up`, `change` or `cancel` for a call; `attempt` for its end.
    pub what: String,
    /// Class of the response, or how the attempt ended.
    pub result: String,
    /// The booking system's HTTP status, if it says more than `result`.
    pub status: Option<i64>,
    pub duration_ms: i64,
    /// When it ended; milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The process in which the worker ran.
    pub worker: String,
    /// The `Request-Id` of the request whose attempt this was; only in the entry of its end.
    pub request_id: Option<String>,
    /// The [`KeyDigest`] of an attempt that had no effect. Its key is deleted, so nothing else
    /// could tell a caller what became of it.
    pub unclaimed: Option<Vec<u8>>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// An entry to write. The fields are those of [`Model`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub reference: String,
    pub attempt: i64,
    pub what: &'static str,
    pub result: String,
    pub status: Option<u16>,
    pub duration_ms: i64,
    /// The time between the end of the call or attempt and the write of this entry. The statement
    /// subtracts it from the database's clock to get `at_ms`.
    pub ended_ms_ago: i64,
    pub request_id: Option<String>,
    pub unclaimed: Option<KeyDigest>,
}

/// The result of a call that has shown the request as pending.
pub const SHOWN_PENDING: &str = "waits for approval";
/// The result of a change that the booking system has taken, without showing what became of it.
pub const UNCONFIRMED: &str = "not confirmed yet";

/// Entries in one statement at most: SQLite takes 32766 parameters.
pub const BATCH: usize = 500;

statement!(WRITE as BatchSql<11>, {
    let columns = [
        ("tie", ColumnType::Number),
        ("reference", ColumnType::Text),
        ("attempt", ColumnType::Number),
        ("what", ColumnType::Text),
        ("result", ColumnType::Text),
        ("status", ColumnType::Number),
        ("duration_ms", ColumnType::Number),
        ("ended_ms_ago", ColumnType::Number),
        ("worker", ColumnType::Text),
        ("request", ColumnType::Text),
        ("unclaimed_digest", ColumnType::Bytes),
    ];
    let template = format!(
        " INSERT INTO attempt_journal (id, reference, attempt, what, result, \
         status, duration_ms, at_ms, worker, request_id, unclaimed) {{with_id}} \
         SELECT {ROW_ID} + tie, reference, attempt, what, result, status, duration_ms, \
         {{now}} - ended_ms_ago, worker, request, unclaimed_digest FROM batch"
    );
    BatchSql::new("write journal", columns, &template, &template)
});

/// Writes at most [`BATCH`] entries in one statement.
pub async fn write(db: &Database, worker: &str, entries: &[Entry]) -> Result<(), StoreError> {
    if entries.is_empty() {
        return Ok(());
    }
    let rows = || {
        let row = |(tie, entry): (i64, &Entry)| -> [Value; 11] {
            [
                tie.into(),
                entry.reference.as_str().into(),
                entry.attempt.into(),
                entry.what.into(),
                entry.result.as_str().into(),
                entry.status.map(i64::from).into(),
                entry.duration_ms.into(),
                entry.ended_ms_ago.into(),
                worker.into(),
                entry.request_id.clone().into(),
                entry.unclaimed.map(|digest| digest.as_bytes().to_vec()).into(),
            ]
        };
        tie_breaker().zip(entries.iter().take(BATCH)).map(row).collect()
    };
    match db.write_batch_uncounted(&WRITE, rows()).await {
        // Another process has written at the same moment and got the same ids.
        Err(error) if error.is_row_error() => db.write_batch_uncounted(&WRITE, rows()).await,
        done => done,
    }
}

/// Returns the newest `limit` entries for this reference, oldest first.
pub async fn of_reference(
    db: &Database,
    reference: &str,
    limit: u64,
) -> Result<Vec<Model>, StoreError> {
    let query = Entity::find()
        .filter(Column::Reference.eq(reference))
        // The sum keeps PostgreSQL from reading the whole call log in the order of its ids.
        .order_by_desc(Expr::col(Column::Id).add(0_i64))
        .limit(limit)
        .into_query();
    let mut entries: Vec<Model> = db.select_as("list journal", &query).await?;
    // Entries are written in batches, so a later id may have ended earlier.
    entries.sort_by_key(|entry| (entry.at_ms, entry.id));
    Ok(entries)
}

/// Whether a logged call has shown the request with this reference as pending.
pub async fn has_shown_pending(db: &Database, reference: &str) -> Result<bool, StoreError> {
    let query = Entity::find()
        .filter(Column::Reference.eq(reference))
        .filter(Column::Result.eq(SHOWN_PENDING))
        .limit(1)
        .into_query();
    Ok(!db.select_as::<Model>("find pending call", &query).await?.is_empty())
}

/// Finds the reference of the latest request that a caller knows by this `Request-Id`, or that had
/// one of these keys and no effect. It reads the whole call log.
pub async fn find(
    db: &Database,
    request_id: Option<&str>,
    keys: &[KeyDigest],
) -> Result<Option<String>, StoreError> {
    Ok(find_last_entry(db, request_id, keys).await?.map(|entry| entry.reference))
}

/// Like [`find`], but returns the whole entry.
pub async fn find_last_entry(
    db: &Database,
    request_id: Option<&str>,
    keys: &[KeyDigest],
) -> Result<Option<Model>, StoreError> {
    let digests = keys.iter().map(|digest| digest.as_bytes().to_vec());
    let known = Condition::any()
        .add(Column::Unclaimed.is_in(digests))
        .add_option(request_id.map(|id| Column::RequestId.eq(id)));
    let query = Entity::find().filter(known).order_by_desc(Column::Id).limit(1).into_query();
    let own = db.clone();
    let mut found = db
        .with_scan_permit(async move { own.select_as::<Model>("find in journal", &query).await })
        .await?;
    Ok(found.pop())
}
