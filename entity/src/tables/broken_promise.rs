//! The table `broken_promise`: the requests with a 202 that were given up. Their callers may never
//! ask again, and their keys expire.
//!
//! A row counts only while it `is_unresolved_sql`. So an entry goes in the commit that books the
//! request or closes its order, and no booking pays for that. The cleanup job deletes the row
//! later. A delivered `not_booked` event deletes it too (`webhook/delivery.rs`).

use sea_orm::entity::prelude::*;
use sea_orm::{QueryOrder as _, QuerySelect as _, QueryTrait as _};

use super::idempotency_key as key;
use super::operator_action::{AuditSubject, OperatorAction};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError, Transaction};
use crate::key::{KeyDigest, Operation, Record};
use crate::spelling::other_case_sql;

/// The first columns are those of the key. Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "broken_promise")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub digest: Vec<u8>,
    pub account: String,
    pub operation: Operation,
    pub reference: String,
    pub attempt: i64,
    pub reservation_id: String,
    /// This and the next two are those of a creation. A change has its reservation.
    pub item_code: Option<String>,
    pub client_reference: Option<String>,
    /// The digest of the order. It equals `digest` for `ensure`.
    pub order_digest: Option<Vec<u8>>,
    pub claimed_at_ms: i64,
    pub broken_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

impl Model {
    pub fn key_digest(&self) -> Option<KeyDigest> {
        KeyDigest::from_bytes(&self.digest)
    }
}

/// The caller still lacks the result of its 202. That ends when its key has a final response, its
/// order is closed after the claim, the order of an `ensure` has a reservation, or the reservation
/// is adopted, or cancelled before its change. The refusal by which we give a change up does not count.
fn is_unresolved_sql() -> String {
    let has_reservation = |number: &str| {
        format!(
            "reservation WHERE broken_promise.order_digest = broken_promise.digest \
             AND account{{by_bytes}} = broken_promise.account AND client_reference <> '' \
             AND client_reference{{by_bytes}} = {number}"
        )
    };
    let ends = [
        "idempotency_key WHERE digest = broken_promise.digest AND state = 'completed' \
         AND (operation = 'createReservation' OR reference <> broken_promise.reference)",
        "closed_order WHERE digest = broken_promise.order_digest \
         AND coalesce(last_closed_at_ms, closed_at_ms) >= broken_promise.claimed_at_ms",
        &has_reservation("broken_promise.client_reference"),
        &has_reservation(&other_case_sql("broken_promise.client_reference")),
        "reservation WHERE id{by_bytes} = broken_promise.reservation_id \
         AND (status = 'cancelled' OR broken_promise.operation = 'createReservation')",
    ];
    // PostgreSQL may turn `NOT EXISTS` into a scan of the table, but runs this form once per row.
    ends.map(|rows| format!("(SELECT 1 FROM {rows} LIMIT 1) IS NULL")).join(" AND ")
}

statement!(IS_OPEN = "find broken promises", "{}", is_unresolved_sql());

statement!(
    NOTE = "note broken promise",
    "INSERT INTO broken_promise (digest, account, operation, reference, attempt, reservation_id, \
     item_code, client_reference, order_digest, claimed_at_ms, broken_at_ms) \
     VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, {{now}}) ON CONFLICT (digest) DO UPDATE \
     SET reference = $4, attempt = $5, reservation_id = $6, item_code = $7, client_reference = $8, \
     order_digest = $9, claimed_at_ms = $10, broken_at_ms = excluded.broken_at_ms"
);

statement!(
    DISMISS = "dismiss broken promise",
    "DELETE FROM broken_promise WHERE (reference = $1 OR reservation_id = $1) AND {} \
     RETURNING account, reservation_id",
    is_unresolved_sql()
);

statement!(
    ANY_ENDED = "find an ended broken promise",
    "SELECT 1 FROM broken_promise WHERE NOT ({}) LIMIT 1",
    is_unresolved_sql()
);

statement!(
    DELETE_ENDED = "delete broken promises",
    "DELETE FROM broken_promise WHERE NOT ({})",
    is_unresolved_sql()
);

/// Follows the statement that gives this key up, in its transaction. A key without a
/// 202 leaves no row.
pub(crate) async fn store_if_accepted(
    tx: &Transaction<'_>,
    key: key::Model,
) -> Result<(), StoreError> {
    if key.accepted_at_ms.is_none() {
        return Ok(());
    }
    let request: serde_json::Value = serde_json::from_slice(&key.request).unwrap_or_default();
    let [item_code, order] =
        ["item_code", "client_reference"].map(|name| request[name].as_str().map(str::to_owned));
    let order_digest = order.as_ref().map(|order| KeyDigest::of_order(&key.account, order));
    let values = vec![
        key.digest.into(),
        key.account.into(),
        key.operation.into(),
        key.reference.into(),
        key.attempt.into(),
        key.reservation_id.into(),
        item_code.into(),
        order.into(),
        order_digest.map(|digest| digest.as_bytes().to_vec()).into(),
        key.created_at_ms.into(),
    ];
    tx.execute(&NOTE, values).await.map(drop)
}

fn select_unresolved(db: &Database) -> Select<Entity> {
    Entity::find().filter(Expr::cust(IS_OPEN.text(db.backend())))
}

/// Whether this attempt of the key has given up an accepted request that is still open.
pub async fn is_unresolved_for(db: &Database, key: &Record) -> Result<bool, StoreError> {
    let found = select_unresolved(db)
        .filter(Column::Digest.eq(key.digest))
        .filter(Column::Reference.eq(&key.reference))
        .filter(Column::Attempt.eq(key.attempt));
    Ok(!db.select("find broken promise", &found.into_query()).await?.is_empty())
}

/// The oldest first.
pub async fn list(db: &Database, limit: u64) -> Result<Vec<Model>, StoreError> {
    let query = select_unresolved(db).order_by_asc(Column::BrokenAtMs).limit(limit).into_query();
    db.select_as("list broken promises", &query).await
}

pub async fn count(db: &Database) -> Result<i64, StoreError> {
    let query = select_unresolved(db).select_only().expr(Expr::cust("count(*)")).into_query();
    let row = db.select("count broken promises", &query).await?.pop();
    Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.unwrap_or_default())
}

/// Takes the given-up requests of a key or a reservation off the list, and writes the audit log in
/// the same commit. Returns false if the list has none. Without an `action` it only checks that.
pub async fn dismiss(
    db: &Database,
    id: &str,
    action: Option<&OperatorAction>,
) -> Result<bool, StoreError> {
    let tx = db.begin().await?;
    let dismissed = tx.query(&DISMISS, vec![id.into()]).await?.pop();
    match dismissed.as_ref().zip(action) {
        Some((row, action)) => {
            let (account, reference): (String, String) = row.try_get_many_by_index()?;
            let subject = AuditSubject { reference: &reference, account: &account, attempt: 0 };
            action.write(&tx, subject).await?;
            tx.commit().await?;
        }
        None => tx.rollback().await?,
    }
    Ok(dismissed.is_some())
}

/// Deletes the rows that count no more. Call it before keys expire: a row whose completed key is
/// gone would count again.
pub async fn delete_resolved(db: &Database) -> Result<(), StoreError> {
    if db.can_skip_write(&ANY_ENDED, Vec::new()).await? {
        return Ok(());
    }
    db.execute(&DELETE_ENDED, Vec::new()).await.map(drop)
}
