//! The table `booking_system`: where the bookings of this database are. It keeps a process without
//! `BOOKING_URL` from faking them in the sandbox.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::OnConflict;
use sea_orm::{ActiveValue::Set, Condition, QuerySelect as _, QueryTrait as _};

use super::operator_action::{AuditSubject, OperatorAction};
use super::{origin_change, origin_period, reservation};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "booking_system")]
pub struct Model {
    /// Always 1.
    #[sea_orm(primary_key, auto_increment = false)]
    pub id: i32,
    /// Scheme, host and port of the latest `BOOKING_URL`. Its path may hold a secret.
    pub origin: String,
    /// With a mapping: a sample of the form of its references. Without `[find]`, a hash of
    /// `BOOKING_URL` follows.
    pub mapping: Option<String>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The booking ids of the two sandboxes, as patterns of `LIKE`. Each `_` is a lowercase hexadecimal
/// digit.
const SANDBOX_IDS: [&str; 2] = ["BK-____________", "OC-____________"];

/// Records that a server books at `origin`. A usual restart writes nothing.
///
/// # Errors
/// [`StoreError`]: it may or may not be recorded.
pub async fn note(db: &Database, origin: &str, mapping: Option<String>) -> Result<(), StoreError> {
    let before = noted(db).await?;
    if before.as_ref().is_some_and(|noted| noted.origin == origin && noted.mapping == mapping) {
        return Ok(());
    }
    // The time comes first. After a crash in between, the next start still sees a change.
    if before.is_some_and(|noted| noted.origin != origin) {
        db.execute(&origin_period::KEEP_BEGINNING, Vec::new()).await?;
        db.execute_uncounted("note origin change", &origin_change::upsert(db, origin)).await?;
    }
    let insert = Entity::insert(ActiveModel {
        id: Set(1),
        origin: Set(origin.to_owned()),
        mapping: Set(mapping),
    });
    let upsert = insert.on_conflict(
        OnConflict::column(Column::Id).update_columns([Column::Origin, Column::Mapping]).to_owned(),
    );
    db.execute_uncounted("note booking system", &upsert.into_query()).await.map(|_| ())
}

statement!(MOVE as Sql, {
    Sql::new(
        "move booking system",
        "INSERT INTO booking_system (id, origin, mapping) VALUES (1, $1, $2) ON CONFLICT (id) \
         DO UPDATE SET origin = excluded.origin, mapping = excluded.mapping \
         WHERE booking_system.origin = $3 AND coalesce(booking_system.mapping, '') = $4",
    )
});

/// Replaces the row, and writes the audit log in the same commit. Returns false if the row is no
/// longer the one from `before`.
pub async fn store_move(
    db: &Database,
    before: Option<Model>,
    after: Model,
    action: &OperatorAction,
) -> Result<bool, StoreError> {
    let (old_origin, old_mapping) =
        before.map(|row| (row.origin, row.mapping.unwrap_or_default())).unwrap_or_default();
    let values = vec![
        after.origin.as_str().into(),
        after.mapping.into(),
        old_origin.as_str().into(),
        old_mapping.into(),
    ];
    let tx = db.begin().await?;
    let is_moved = tx.execute(&MOVE, values).await? == 1;
    if is_moved {
        if old_origin != after.origin {
            tx.execute(&origin_period::KEEP_BEGINNING, Vec::new()).await?;
            tx.execute_built("note origin change", &origin_change::upsert(db, &after.origin))
                .await?;
        }
        action
            .write(&tx, AuditSubject { reference: "BOOKING_URL", account: "", attempt: 0 })
            .await?;
    }
    tx.commit().await?;
    Ok(is_moved)
}

/// Names the booking system that this database was used with. `None`: it has seen the built-in
/// sandbox at most.
///
/// Releases before 0.4.0 recorded nothing, so without a record this searches the reservations for a
/// real booking.
pub async fn used(db: &Database) -> Result<Option<String>, StoreError> {
    if let Some(Model { origin, .. }) = noted(db).await? {
        return Ok(Some(format!("the booking system at {origin}")));
    }
    let real = find_real_booking(db).await?;
    Ok(real.map(|id| format!("a booking system (see the reservation {id})")))
}

/// Returns the id of a reservation whose booking id no sandbox makes. The search has no index but
/// stops at the first match, so it reads the whole table only in a database that has seen nothing
/// but the sandbox.
pub async fn find_real_booking(db: &Database) -> Result<Option<String>, StoreError> {
    let other_shape = SANDBOX_IDS
        .iter()
        .fold(Condition::all(), |all, id| all.add(reservation::Column::BookingId.not_like(*id)));
    let not_hexadecimal = Expr::cust("ltrim(substr(booking_id, 4), '0123456789abcdef') <> ''");
    let real =
        reservation::Entity::find().filter(Condition::any().add(other_shape).add(not_hexadecimal));
    let found = db
        .select_as::<reservation::Model>("find real booking", &real.limit(1).into_query())
        .await?;
    Ok(found.into_iter().next().map(|real| real.id))
}

/// Reads the note of the latest server.
pub async fn noted(db: &Database) -> Result<Option<Model>, StoreError> {
    Ok(db.select_as::<Model>("read booking system", &Entity::find().into_query()).await?.pop())
}
