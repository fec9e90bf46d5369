//! The table `standing_booking`: the bookings that closed orders and withdrawn reservations still
//! have, and those that a cancellation could not find.
//!
//! A row counts only while its reservation is confirmed. So an entry goes in the commit that
//! cancels the reservation, whoever makes it, and the cleanup job deletes the row later.

use sea_orm::entity::prelude::*;

use super::failed_cancellation::{CancellationFailure, DENIED, REFUSED};
use super::operator_action::{AuditSubject, OperatorAction};
use super::reservation::Reservation;
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::lifecycle::OrderCheck;

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "standing_booking")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub reservation_id: String,
    /// How often its order had been closed at the check that left it.
    pub closings: i64,
    /// 1 if asking the booking system again would not help.
    pub is_refused: i64,
    /// When the booking appears in `GET /operator/attention`, in milliseconds since the Unix epoch.
    /// `None` if an operator has dismissed it.
    pub listed_at_ms: Option<i64>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// A booking on the list for a person.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UncancelledBooking {
    pub reservation_id: String,
    pub account: String,
    pub client_reference: Option<String>,
    pub item_code: String,
    pub listed_at_ms: i64,
    /// Asking the booking system again would not help.
    pub is_refused: bool,
    /// Once it `is_refused`, the last refusal or denial: release 0.5.0 notes none, and an operator's later
    /// request may have failed otherwise.
    pub last_failure: Option<CancellationFailure>,
}

impl UncancelledBooking {
    fn read(row: &QueryResult) -> Result<Self, StoreError> {
        let (cause, detail): (Option<String>, _) =
            (row.try_get("", "cause")?, row.try_get("", "detail")?);
        Ok(Self {
            reservation_id: row.try_get("", "reservation_id")?,
            account: row.try_get("", "account")?,
            client_reference: row.try_get("", "client_reference")?,
            item_code: row.try_get("", "item_code")?,
            listed_at_ms: row.try_get("", "listed_at_ms")?,
            is_refused: row.try_get::<i64>("", "is_refused")? == 1,
            last_failure: cause.map(|cause| CancellationFailure { cause, detail }),
        })
    }
}

/// A column of the row's reservation. With a join, PostgreSQL might begin with the reservations.
pub(super) fn reservation_column(column: &str) -> String {
    format!("(SELECT {column} FROM reservation WHERE id{{by_bytes}} = reservation_id)")
}

fn needs_attention_sql() -> String {
    format!("listed_at_ms <= {{now}} AND {} = 'confirmed'", reservation_column("status"))
}

/// A row keeps the earlier time. A dismissed one comes back only if its order is closed again.
const OR_UPDATE: &str = "ON CONFLICT (reservation_id) DO UPDATE SET closings = excluded.closings, \
     is_refused = excluded.is_refused, listed_at_ms = CASE \
     WHEN standing_booking.listed_at_ms < excluded.listed_at_ms THEN standing_booking.listed_at_ms \
     WHEN standing_booking.listed_at_ms IS NOT NULL \
     OR standing_booking.closings < excluded.closings THEN excluded.listed_at_ms END \
     WHERE standing_booking.closings <= excluded.closings";
const INSERT: &str =
    "INSERT INTO standing_booking (reservation_id, closings, is_refused, listed_at_ms)";

statement!(
    NOTE = "note standing booking",
    "{INSERT} VALUES ($1, $2, $3, {{now}} + $4) {OR_UPDATE}"
);

// The job repeats the cancellation of a closed order or of a withdrawal, so their rows stay dismissed.
statement!(
    LIST_NOW = "list standing booking now",
    "UPDATE standing_booking SET listed_at_ms = {{now}} WHERE reservation_id = $1 \
     AND (listed_at_ms > {{now}} OR (listed_at_ms IS NULL AND closings = 0 AND is_refused = 1))"
);

statement!(
    WAS_REFUSED = "find refused booking",
    "SELECT 1 FROM standing_booking WHERE is_refused = 1 AND reservation_id = $1 AND closings = $2"
);

/// The confirmed reservations of an order, as the end of a `SELECT`.
fn confirmed_of_order_sql(account: &str, number: &str) -> String {
    format!(
        "FROM reservation WHERE reservation.account{{by_bytes}} = {account} \
         AND reservation.client_reference{{by_bytes}} = {number} \
         AND reservation.client_reference <> '' AND status = 'confirmed'"
    )
}

/// The condition that the row of `closed_order` has a cancellation that failed and is repeated.
pub(crate) fn has_failing_cancellation_sql() -> String {
    format!(
        "(SELECT 1 {} AND (SELECT is_refused FROM standing_booking \
         WHERE reservation_id = reservation.id) = 0 LIMIT 1) IS NOT NULL",
        confirmed_of_order_sql("closed_order.account", "closed_order.client_reference")
    )
}

const UNREVIEWED: &str = "SELECT digest FROM closed_order WHERE next_check_at_ms IS NULL \
     AND reviewed_closings < closings ORDER BY closed_at_ms";

statement!(ANY_UNREVIEWED = "find a closed order to review", "{UNREVIEWED} LIMIT 1");

// MATERIALIZED: as in `lifecycle/lease.rs`.
statement!(
    REVIEW = "review closed orders",
    "WITH due AS MATERIALIZED ({UNREVIEWED} LIMIT $1 {{skip_locked}}) \
     UPDATE closed_order SET reviewed_closings = closings WHERE digest {{in_due}} \
     RETURNING account, client_reference, closings, (SELECT id {} LIMIT 1)",
    confirmed_of_order_sql("closed_order.account", "closed_order.client_reference")
);
statement!(
    NOTE_ORDER = "note standing bookings",
    "{INSERT} SELECT id, $3, 1, {{now}} {} {OR_UPDATE}",
    confirmed_of_order_sql("$1", "$2")
);

statement!(LIST as Sql, {
    let of_reservation = ["account", "client_reference", "item_code"]
        .map(|column| format!("{} AS {column}", reservation_column(column)));
    let of_failure = ["cause", "detail"].map(|column| {
        format!(
            "(SELECT {column} FROM failed_cancellation AS failed WHERE failed.reservation_id = \
             standing_booking.reservation_id \
             AND (is_refused = 0 OR cause IN ('{REFUSED}', '{DENIED}')) \
             ORDER BY at_ms DESC LIMIT 1) AS {column}"
        )
    });
    let template = format!(
        "SELECT reservation_id, listed_at_ms, is_refused, {}, {} FROM standing_booking WHERE {} \
         ORDER BY is_refused DESC, listed_at_ms, reservation_id LIMIT $1",
        of_reservation.join(", "),
        of_failure.join(", "),
        needs_attention_sql()
    );
    Sql::new("list standing bookings", &template)
});

statement!(
    COUNT = "count standing bookings",
    "SELECT count(*) FROM standing_booking WHERE {}",
    needs_attention_sql()
);

statement!(
    DISMISS = "dismiss standing booking",
    "UPDATE standing_booking SET listed_at_ms = NULL WHERE reservation_id = $1 AND {} \
     RETURNING is_refused",
    needs_attention_sql()
);

fn cancelled_sql() -> String {
    format!(
        "SELECT reservation_id FROM standing_booking \
         WHERE listed_at_ms IS NOT NULL AND {} = 'cancelled'",
        reservation_column("status")
    )
}

statement!(ANY_CANCELLED = "find a cancelled standing booking", "{} LIMIT 1", cancelled_sql());

statement!(
    DELETE_CANCELLED = "delete standing bookings",
    "WITH gone AS MATERIALIZED ({} LIMIT $1 {{skip_locked}}) \
     DELETE FROM standing_booking WHERE reservation_id IN (SELECT reservation_id FROM gone)",
    cancelled_sql()
);

fn limit_value(limit: u64) -> sea_orm::Value {
    i64::try_from(limit).unwrap_or(i64::MAX).into()
}

/// Why a booking that should be cancelled is still active.
#[derive(Debug, Clone, Copy)]
pub enum NotCancelledReason {
    /// The booking system has refused, or denies the booking. An operator sees it immediately.
    Refused,
    /// The service keeps trying, and lists the booking only after this time.
    Retrying { list_in_ms: i64 },
}

/// Stores that the `check` of a closed order, or else a withdrawal or a cancellation, has left this
/// booking active.
pub async fn store(
    db: &Database,
    check: Option<&OrderCheck>,
    reservation_id: &str,
    why: NotCancelledReason,
) -> Result<(), StoreError> {
    let (is_refused, list_in_ms) = match why {
        NotCancelledReason::Refused => (true, 0),
        NotCancelledReason::Retrying { list_in_ms } => (false, list_in_ms),
    };
    let closings = check.map_or(0, |check| check.closings).into();
    let is_refused = i64::from(is_refused).into();
    let values = vec![reservation_id.into(), closings, is_refused, list_in_ms.into()];
    db.execute(&NOTE, values).await.map(drop)
}

/// Stores that the system has denied the booking of a cancellation. An operator sees it
/// immediately, even after dismissing an earlier one.
pub async fn store_denial(db: &Database, reservation_id: &str) -> Result<(), StoreError> {
    db.execute(&LIST_NOW, vec![reservation_id.into()]).await?;
    store(db, None, reservation_id, NotCancelledReason::Refused).await
}

/// Whether a check has recorded a refusal since the order was last closed.
pub async fn was_refused(
    db: &Database,
    check: &OrderCheck,
    reservation_id: &str,
) -> Result<bool, StoreError> {
    let values = vec![reservation_id.into(), check.closings.into()];
    Ok(!db.read(&WAS_REFUSED, values).await?.is_empty())
}

/// Lists the bookings of at most `limit` orders whose checks have ended without saying that nothing
/// is left, and returns the number of these orders. Release 0.5.0 ends every check so. No check
/// begins again.
pub async fn review_closed_orders(db: &Database, limit: u64) -> Result<u64, StoreError> {
    if db.can_skip_write(&ANY_UNREVIEWED, Vec::new()).await? {
        return Ok(0);
    }
    let tx = db.begin().await?;
    let orders = tx.query(&REVIEW, vec![limit_value(limit)]).await?;
    for order in &orders {
        let (account, number, closings, booked): (String, String, i64, Option<String>) =
            order.try_get_many_by_index()?;
        if booked.is_some() {
            tx.execute(&NOTE_ORDER, vec![account.into(), number.into(), closings.into()]).await?;
        }
    }
    tx.commit().await?;
    Ok(orders.len() as u64)
}

/// The refused ones first, then the oldest.
pub async fn list(db: &Database, limit: u64) -> Result<Vec<UncancelledBooking>, StoreError> {
    db.read(&LIST, vec![limit_value(limit)]).await?.iter().map(UncancelledBooking::read).collect()
}

pub async fn count(db: &Database) -> Result<i64, StoreError> {
    let row = db.read(&COUNT, Vec::new()).await?.pop();
    Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.unwrap_or_default())
}

/// Takes a cancellation off the list, and writes the audit log in the same commit. Returns false if
/// the list has none for this reservation, or if its [`UncancelledBooking::is_refused`] differs
/// from `seen_as_refused`. Without an `action` it only checks that.
pub async fn dismiss(
    db: &Database,
    reservation: &Reservation,
    seen_as_refused: Option<bool>,
    action: Option<&OperatorAction>,
) -> Result<bool, StoreError> {
    let reference = &reservation.id;
    let account = &reservation.account;
    let tx = db.begin().await?;
    let is_listed = match tx.query(&DISMISS, vec![reference.clone().into()]).await?.pop() {
        Some(row) => {
            let is_refused = row.try_get::<i64>("", "is_refused")? == 1;
            seen_as_refused.is_none_or(|seen| seen == is_refused)
        }
        None => false,
    };
    match action.filter(|_| is_listed) {
        Some(action) => {
            action.write(&tx, AuditSubject { reference, account, attempt: 0 }).await?;
            tx.commit().await?;
        }
        None => tx.rollback().await?,
    }
    Ok(is_listed)
}

/// Deletes at most `limit` rows whose reservations are cancelled, and returns their number.
pub async fn delete_cancelled(db: &Database, limit: u64) -> Result<u64, StoreError> {
    if db.can_skip_write(&ANY_CANCELLED, Vec::new()).await? {
        return Ok(0);
    }
    db.execute(&DELETE_CANCELLED, vec![limit_value(limit)]).await
}
