//! The table `refresh_finding`: where the refresh job has found a booking at odds with its
//! reservation. A row has no text of a guest, so an erasure need not touch it.
//!
//! Findings stay out of the reservation's `differences`. Those count as the booking system's
//! adjustments, and the next change would move the booking back.
//!
//! A row counts only while its reservation has the status for which it was found. So an entry goes
//! in the commit that cancels the reservation, and the next run deletes the row.

use sea_orm::FromQueryResult;
use sea_orm::entity::prelude::*;
use strum::IntoStaticStr;

use super::operator_action::{AuditSubject, OperatorAction};
use super::reservation::Reservation;
use super::standing_booking::reservation_column;
use crate::database::sql::{Sql, guard, statement};
use crate::database::{Database, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "refresh_finding")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub reservation_id: String,
    pub kind: FindingKind,
    /// This and the next are as in [`RefreshFinding`].
    pub fields: String,
    pub shown: String,
    /// When it was first found, in milliseconds since the Unix epoch. `None` if an operator has
    /// dismissed it.
    pub listed_at_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The stored words are also the kinds of the list *Needs a person*.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, DeriveActiveEnum, IntoStaticStr)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum FindingKind {
    BookingDiffers,
    BookingNotFound,
    CancelledButActive,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefreshFinding {
    pub kind: FindingKind,
    /// The names of the fields that differ, joined by a comma and a space.
    pub fields: String,
    /// The booking's quantity, times and id, where they differ. They only tell a further edit from
    /// the one that an operator has dismissed.
    pub shown: String,
}

impl From<FindingKind> for RefreshFinding {
    fn from(kind: FindingKind) -> Self {
        Self { kind, fields: String::new(), shown: String::new() }
    }
}

/// A finding on the list for a person.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct ListedFinding {
    pub reservation_id: String,
    pub kind: FindingKind,
    pub fields: String,
    pub listed_at_ms: i64,
    pub account: String,
    pub client_reference: Option<String>,
    pub item_code: String,
}

/// The condition that the reservation still has the status for which the row was found.
fn holds_sql() -> String {
    let active: &str = FindingKind::CancelledButActive.into();
    format!(
        "{} = CASE WHEN kind = '{active}' THEN 'cancelled' ELSE 'confirmed' END",
        reservation_column("status")
    )
}

// The same finding again changes nothing, so a dismissed one stays off the list.
statement!(
    STORE = "note refresh finding",
    "INSERT INTO refresh_finding (reservation_id, kind, fields, shown, listed_at_ms) \
     SELECT id, $3, $4, $5, {{now}} FROM reservation WHERE id{{by_bytes}} = $1 AND version = $2 \
     ON CONFLICT (reservation_id) DO UPDATE SET kind = excluded.kind, fields = excluded.fields, \
     shown = excluded.shown, listed_at_ms = excluded.listed_at_ms \
     WHERE (refresh_finding.kind, refresh_finding.fields, refresh_finding.shown) \
     <> (excluded.kind, excluded.fields, excluded.shown)"
);

statement!(
    FIND = "find refresh finding",
    "SELECT 1 FROM refresh_finding WHERE reservation_id = $1"
);
statement!(
    DELETE = "delete refresh finding",
    "DELETE FROM refresh_finding WHERE reservation_id = $1"
);

statement!(LIST as Sql, {
    let of_reservation = ["account", "client_reference", "item_code"]
        .map(|column| format!("{} AS {column}", reservation_column(column)));
    let template = format!(
        "SELECT reservation_id, kind, fields, listed_at_ms, {} FROM refresh_finding \
         WHERE listed_at_ms IS NOT NULL AND {} ORDER BY listed_at_ms LIMIT $1",
        of_reservation.join(", "),
        holds_sql()
    );
    Sql::new("list refresh findings", &template).in_index_order()
});

statement!(
    COUNT = "count refresh findings",
    "SELECT count(*) FROM refresh_finding WHERE listed_at_ms IS NOT NULL AND {}",
    holds_sql()
);

statement!(
    DISMISS = "dismiss refresh finding",
    "UPDATE refresh_finding SET listed_at_ms = NULL WHERE reservation_id = $1 AND {} \
     RETURNING kind",
    guard(&format!("listed_at_ms IS NOT NULL AND {}", holds_sql()))
);

statement!(
    DELETE_OBSOLETE = "delete obsolete refresh findings",
    "DELETE FROM refresh_finding WHERE listed_at_ms IS NOT NULL AND ({}) IS NOT TRUE",
    holds_sql()
);

/// Lists the finding, unless the reservation has another `version` than the one that was compared.
pub async fn store(
    db: &Database,
    id: &str,
    version: i64,
    RefreshFinding { kind, fields, shown }: RefreshFinding,
) -> Result<(), StoreError> {
    let values = vec![id.into(), version.into(), kind.into(), fields.into(), shown.into()];
    db.execute(&STORE, values).await.map(drop)
}

/// Forgets the finding of a reservation whose booking agrees, also a dismissed one.
pub async fn clear(db: &Database, id: &str) -> Result<(), StoreError> {
    if db.can_skip_write(&FIND, vec![id.into()]).await? {
        return Ok(());
    }
    db.execute(&DELETE, vec![id.into()]).await.map(drop)
}

/// The oldest first.
pub async fn list(db: &Database, limit: u32) -> Result<Vec<ListedFinding>, StoreError> {
    let rows = db.read(&LIST, vec![i64::from(limit).into()]).await?;
    rows.iter().map(|row| Ok(ListedFinding::from_query_result(row, "")?)).collect()
}

pub async fn count(db: &Database) -> Result<i64, StoreError> {
    let row = db.read(&COUNT, Vec::new()).await?.pop();
    Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.unwrap_or_default())
}

/// Takes a finding off the list, and writes the audit log in the same commit. Returns false if the
/// list has none for this reservation, or one of another kind than was `seen`. Without an `action`
/// it only checks that.
pub async fn dismiss(
    db: &Database,
    reservation: &Reservation,
    seen: Option<FindingKind>,
    action: Option<&OperatorAction>,
) -> Result<bool, StoreError> {
    let Reservation { id: reference, account, .. } = reservation;
    let tx = db.begin().await?;
    let row = tx.query(&DISMISS, vec![reference.clone().into()]).await?.pop();
    let kind = row.map(|row| row.try_get_by_index::<FindingKind>(0)).transpose()?;
    let is_listed = kind.is_some() && (seen.is_none() || seen == kind);
    match action.filter(|_| is_listed) {
        Some(action) => {
            action.write(&tx, AuditSubject { reference, account, attempt: 0 }).await?;
            tx.commit().await?;
        }
        None => tx.rollback().await?,
    }
    Ok(is_listed)
}

/// Deletes the rows that count no more, so that the list need not pass over them.
pub async fn delete_obsolete(db: &Database) -> Result<(), StoreError> {
    db.execute(&DELETE_OBSOLETE, Vec::new()).await.map(drop)
}
