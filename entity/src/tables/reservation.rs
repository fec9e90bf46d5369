//! The table `reservation`: what the booking system has confirmed or cancelled. Only `finalize`
//! writes it, together with the response.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{ExprTrait as _, SelectStatement};
use sea_orm::{Condition, FromQueryResult, QueryOrder as _, QuerySelect as _, QueryTrait as _};
use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};
use uuid::Uuid;

use crate::database::batch::Kind;
use crate::database::{Database, StoreError};
use crate::extras::Extras;
use crate::timestamp::Timestamp;

/// Times end with their unit: milliseconds or microseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "reservation")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub id: String,
    pub account: String,
    pub status: Status,
    pub item_code: String,
    pub quantity: i64,
    pub reserved_by: String,
    pub starts_at_us: Option<i64>,
    pub ends_at_us: Option<i64>,
    pub note: Option<String>,
    /// Empty if an earlier release wrote the row. The database then takes the reference from the
    /// key.
    pub client_reference: Option<String>,
    /// [`Extras`] as JSON, if there are any.
    pub extras: Option<String>,
    pub booking_id: String,
    pub version: i64,
    pub busy_until_ms: Option<i64>,
    pub created_at_ms: i64,
    pub updated_at_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// The permanent statuses. A reservation in any other status is read from its key.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, EnumIter, DeriveActiveEnum, EnumString, IntoStaticStr,
)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Status {
    Confirmed,
    Cancelled,
}

/// The members of a reservation that the caller decides. Adapters construct this struct, so it gets
/// no new field: see [`Extras`].
///
/// They stand in sorted order and leave out absent members, so their JSON is the canonical form
/// (RFC 8785) that a key stores and that its fingerprint covers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The caller's own reference, such as an order number: 1..=255 Unicode characters, no control
    /// characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub client_reference: Option<String>,
    /// After `starts_at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_at: Option<Timestamp>,
    /// 1..=64 Unicode characters.
    pub item_code: String,
    /// Up to 1000 Unicode characters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// 1..=2147483647.
    pub quantity: i32,
    /// 1..=128 Unicode characters.
    pub reserved_by: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
}

/// Checks a caller's own reference.
///
/// # Errors
/// What it must be, as the end of a sentence.
pub fn client_reference(text: &str) -> Result<String, String> {
    let fits = (1..=255).contains(&text.chars().count()) && !text.contains(char::is_control);
    if fits {
        Ok(text.to_owned())
    } else {
        Err("must be a string of 1 to 255 characters, none of them a control character".into())
    }
}

/// A confirmed or cancelled reservation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reservation {
    /// A UUIDv7, made at the claim. The booking system knows it as the reference.
    pub id: String,
    pub account: String,
    pub status: Status,
    pub details: Details,
    pub extras: Extras,
    /// The booking system's id.
    pub booking_id: String,
    /// The latest reference of the booking. `None`: it is still the reservation's id.
    pub booked_as: Option<String>,
    /// 1, and one more with every change.
    pub version: i64,
    /// How long another change has to wait, because an earlier request to the booking system could
    /// still undo it.
    pub busy_for_ms: Option<i64>,
    /// Milliseconds since the Unix epoch.
    pub created_at_ms: i64,
    /// Milliseconds since the Unix epoch.
    pub updated_at_ms: i64,
}

#[derive(FromQueryResult)]
struct Row {
    #[sea_orm(nested)]
    reservation: Model,
    booked_as: Option<String>,
    now_ms: i64,
}

const LATEST_REFERENCE: &str = "(SELECT booking_reference.reference \
     FROM booking_reference WHERE booking_reference.reservation_id = reservation.id \
     ORDER BY booking_reference.id DESC LIMIT 1)";

/// Adds what a [`Row`] has besides its table. So a change need not ask for the reference of its
/// booking.
fn whole(db: &Database, reservations: Select<Entity>) -> SelectStatement {
    reservations
        .expr_as(Expr::cust(LATEST_REFERENCE), "booked_as")
        .expr_as(db.now(), "now_ms")
        .into_query()
}

/// The columns that a new reservation takes from its request and its booking, in the order of
/// [`Reservation::fields`]. Every insert uses this list.
pub(crate) const FIELDS: [(&str, Kind); 9] = [
    ("booking_id", Kind::Text),
    ("item_code", Kind::Text),
    ("quantity", Kind::Number),
    ("reserved_by", Kind::Text),
    ("starts_at_us", Kind::Number),
    ("ends_at_us", Kind::Number),
    ("note", Kind::Text),
    ("client_reference", Kind::Text),
    ("extras", Kind::Text),
];

impl Reservation {
    /// A reservation that the booking system has just confirmed. `created_at_ms` is when its key
    /// was claimed.
    #[must_use]
    pub const fn new(
        id: String,
        account: String,
        details: Details,
        booking_id: String,
        created_at_ms: i64,
    ) -> Self {
        let (status, updated_at_ms) = (Status::Confirmed, created_at_ms);
        Self {
            id,
            account,
            status,
            details,
            extras: Extras::NONE,
            booking_id,
            booked_as: None,
            version: 1,
            busy_for_ms: None,
            created_at_ms,
            updated_at_ms,
        }
    }

    /// The values of [`FIELDS`].
    pub(crate) fn fields(&self) -> [Value; FIELDS.len()] {
        let Details {
            client_reference,
            ends_at,
            item_code,
            note,
            quantity,
            reserved_by,
            starts_at,
        } = self.details.clone();
        [
            self.booking_id.clone().into(),
            item_code.into(),
            i64::from(quantity).into(),
            reserved_by.into(),
            starts_at.map(Timestamp::micros).into(),
            ends_at.map(Timestamp::micros).into(),
            note.into(),
            client_reference.into(),
            (!self.extras.is_empty()).then(|| serde_json::json!(self.extras).to_string()).into(),
        ]
    }

    /// The reference under which the booking system knows its booking.
    #[must_use]
    pub fn reference(&self) -> &str {
        self.booked_as.as_deref().unwrap_or(&self.id)
    }

    fn read(row: &QueryResult) -> Result<Self, StoreError> {
        let Row { reservation: model, booked_as, now_ms } = Row::from_query_result(row, "")?;
        let unreadable = |column: &str| StoreError::Unreadable(format!("reservation.{column}"));
        let time = |column: &str, micros: Option<i64>| {
            micros.map(|us| Timestamp::from_micros(us).map_err(|_| unreadable(column))).transpose()
        };
        Ok(Self {
            details: Details {
                client_reference: model.client_reference.filter(|reference| !reference.is_empty()),
                item_code: model.item_code,
                quantity: i32::try_from(model.quantity).map_err(|_| unreadable("quantity"))?,
                reserved_by: model.reserved_by,
                starts_at: time("starts_at_us", model.starts_at_us)?,
                ends_at: time("ends_at_us", model.ends_at_us)?,
                note: model.note,
            },
            extras: model
                .extras
                .map_or(Ok(Extras::default()), |json| serde_json::from_str(&json))
                .map_err(|_| unreadable("extras"))?,
            id: model.id,
            account: model.account,
            status: model.status,
            booking_id: model.booking_id,
            booked_as,
            version: model.version,
            busy_for_ms: model.busy_until_ms.map(|until| until - now_ms).filter(|left| *left > 0),
            created_at_ms: model.created_at_ms,
            updated_at_ms: model.updated_at_ms,
        })
    }
}

/// Finds a reservation of `account`.
///
/// # Errors
/// [`StoreError`]
pub async fn find(
    db: &Database,
    account: &str,
    id: &str,
) -> Result<Option<Reservation>, StoreError> {
    let query = whole(
        db,
        Entity::find().filter(db.bytewise(Column::Id).eq(id)).filter(Column::Account.eq(account)),
    );
    db.select("find reservation", &query).await?.first().map(Reservation::read).transpose()
}

/// Finds the reservation that stands for an order of `account`: of several, the oldest confirmed
/// one, or else the oldest.
///
/// # Errors
/// [`StoreError`]
pub async fn of_order(
    db: &Database,
    account: &str,
    client_reference: &str,
) -> Result<Option<Reservation>, StoreError> {
    let found = with_order_number(db, account, client_reference)
        .order_by_asc(Expr::cust("status = 'cancelled'"))
        .order_by_asc(Column::CreatedAtMs)
        .order_by_asc(db.bytewise(Column::Id));
    db.select("find order", &whole(db, found.limit(1)))
        .await?
        .first()
        .map(Reservation::read)
        .transpose()
}

/// Finds at most `limit` confirmed reservations of an order, from either route.
#[doc(hidden)]
pub async fn confirmed_of_order(
    db: &Database,
    account: &str,
    number: &str,
    limit: u64,
) -> Result<Vec<Reservation>, StoreError> {
    let found = with_order_number(db, account, number).filter(Column::Status.eq(Status::Confirmed));
    let rows = db.select("find order", &whole(db, found.limit(limit))).await?;
    rows.iter().map(Reservation::read).collect()
}

fn with_order_number(db: &Database, account: &str, number: &str) -> sea_orm::Select<Entity> {
    Entity::find()
        .filter(db.bytewise(Column::Account).eq(account))
        .filter(db.bytewise(Column::ClientReference).eq(number))
        // The index has only rows with a number, and is used only if the statement says so as well.
        .filter(Expr::cust("client_reference <> ''"))
}

/// Finds a reservation of any account.
///
/// # Errors
/// [`StoreError`]
pub async fn find_any(db: &Database, id: &str) -> Result<Option<Reservation>, StoreError> {
    let query = whole(db, Entity::find().filter(db.bytewise(Column::Id).eq(id)));
    db.select("find any reservation", &query).await?.first().map(Reservation::read).transpose()
}

/// Returns the id and the booking id of at most `limit` confirmed reservations of all accounts, in
/// the order of their ids. These are greater than `after` and no greater than `until`.
///
/// # Errors
/// [`StoreError`]
pub async fn confirmed(
    db: &Database,
    after: &str,
    until: &str,
    limit: u64,
) -> Result<Vec<(String, String)>, StoreError> {
    let id = || db.bytewise(Column::Id);
    let query = Entity::find()
        .filter(id().gt(after))
        .filter(id().lte(until))
        .filter(Column::Status.eq(Status::Confirmed));
    let found = db
        .all::<Model>("list bookings", &query.order_by_asc(id()).limit(limit).into_query())
        .await?;
    Ok(found.into_iter().map(|reservation| (reservation.id, reservation.booking_id)).collect())
}

/// Returns at most `limit` confirmed reservations of all accounts, newest first.
///
/// # Errors
/// [`StoreError`]
pub async fn latest_confirmed(db: &Database, limit: u64) -> Result<Vec<Reservation>, StoreError> {
    let found = Entity::find()
        .filter(Column::Status.eq(Status::Confirmed))
        .order_by_desc(db.bytewise(Column::Id))
        .limit(limit);
    db.select("read reservations", &whole(db, found)).await?.iter().map(Reservation::read).collect()
}

/// Finds the reservation of any account that has this booking. It reads the whole table.
///
/// # Errors
/// [`StoreError`]
pub async fn find_by_booking(
    db: &Database,
    booking_id: &str,
) -> Result<Option<Reservation>, StoreError> {
    let query = whole(db, Entity::find().filter(Column::BookingId.eq(booking_id)).limit(1));
    db.select("find booking", &query).await?.first().map(Reservation::read).transpose()
}

/// Returns at most `limit` reservations of all accounts in the order of their ids, which are
/// greater than `after`.
///
/// # Errors
/// [`StoreError`]
pub async fn page(db: &Database, after: &str, limit: u64) -> Result<Vec<Reservation>, StoreError> {
    let id = || db.bytewise(Column::Id);
    let query = whole(db, Entity::find().filter(id().gt(after)).order_by_asc(id()).limit(limit));
    db.select("read reservations", &query).await?.iter().map(Reservation::read).collect()
}

/// As [`page`], but only confirmed reservations that have not ended. One without an end lasts for a
/// day from its start, and one without times forever.
pub async fn current(
    db: &Database,
    after: &str,
    limit: u64,
) -> Result<Vec<Reservation>, StoreError> {
    const DAY_US: i64 = 86_400_000_000;
    let id = || db.bytewise(Column::Id);
    let end_us = || Expr::col(Column::EndsAtUs).if_null(Expr::col(Column::StartsAtUs).add(DAY_US));
    let lasts = end_us().is_null().or(end_us().gt(db.now().mul(1000_i64)));
    let found = Entity::find()
        .filter(id().gt(after))
        .filter(Column::Status.eq(Status::Confirmed))
        .filter(lasts);
    db.select("read current reservations", &whole(db, found.order_by_asc(id()).limit(limit)))
        .await?
        .iter()
        .map(Reservation::read)
        .collect()
}

/// What to list, newest first. An absent filter matches every reservation of the account.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    pub status: Option<Status>,
    pub client_reference: Option<String>,
    /// Only ids below this one.
    pub before: Option<String>,
    pub limit: u64,
}

/// Lists reservations of `account`.
///
/// Ids are never reused and never change, so pages neither repeat nor skip a reservation that
/// existed when the first page was read.
///
/// # Errors
/// [`StoreError`]
pub async fn list(
    db: &Database,
    account: &str,
    filter: Filter,
) -> Result<Vec<Reservation>, StoreError> {
    let Filter { status, client_reference, before, limit } = filter;
    let (account, after) = (Some(account.into()), before.map(|id| Cursor { start: None, id }));
    let selection = Selection { account, status, client_reference, after, ..Selection::default() };
    Ok(select(db, selection, limit).await?.0)
}

/// What to list: newest first, or in the order of their starts if a time is given. An absent filter
/// matches every reservation.
#[doc(hidden)]
#[derive(Debug, Clone, Default)]
pub struct Selection {
    pub account: Option<String>,
    pub status: Option<Status>,
    pub client_reference: Option<String>,
    pub item_code: Option<String>,
    pub starts_from: Option<Timestamp>,
    pub starts_before: Option<Timestamp>,
    pub after: Option<Cursor>,
}

impl Selection {
    const fn is_by_start(&self) -> bool {
        self.starts_from.is_some() || self.starts_before.is_some()
    }

    /// Whether the cursor comes from a list in the same order. Another one would skip reservations.
    #[must_use]
    pub fn fits_its_cursor(&self) -> bool {
        self.after.as_ref().is_none_or(|after| after.start.is_some() == self.is_by_start())
    }
}

/// The place of the last reservation of a page. It holds its values, so it stays valid whatever
/// becomes of that reservation.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cursor {
    start: Option<Timestamp>,
    id: String,
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.id)?;
        self.start.map_or(Ok(()), |start| write!(f, "_{}", start.micros()))
    }
}

impl std::str::FromStr for Cursor {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (id, start) = text.split_once('_').unwrap_or((text, ""));
        let start = start.parse().ok().and_then(|micros| Timestamp::from_micros(micros).ok());
        let cursor = Uuid::parse_str(id).ok().map(|id| Self { start, id: id.to_string() });
        cursor
            .filter(|cursor| cursor.to_string() == text)
            .ok_or("must be the `next_cursor` of a page")
    }
}

/// The indexes begin with the account. This takes each account from there in one step.
const ACCOUNTS: &str = "WITH RECURSIVE known (name) AS (SELECT min(account{c}) FROM reservation \
     UNION ALL SELECT (SELECT min(account{c}) FROM reservation WHERE account{c} > name) FROM known \
     WHERE name IS NOT NULL) SELECT name FROM known";

/// Returns at most `limit` reservations, and the cursor for the next ones if there are more.
#[doc(hidden)]
pub async fn select(
    db: &Database,
    selection: Selection,
    limit: u64,
) -> Result<(Vec<Reservation>, Option<Cursor>), StoreError> {
    let is_by_start = selection.is_by_start();
    let Selection {
        account,
        status,
        client_reference,
        item_code,
        starts_from,
        starts_before,
        after,
    } = selection;
    let (id, account_column) = (|| db.bytewise(Column::Id), || db.bytewise(Column::Account));
    // The index has only rows with a reference, and is used only if the statement says so as well.
    let has_reference = client_reference.is_some().then(|| Expr::cust("client_reference <> ''"));
    // The same holds for the index of cancelled ones.
    let has_status =
        |status: Status| Column::Status.into_expr().eq(Expr::Constant(status.to_value().into()));
    let of_account = match account.as_deref() {
        // For a single account, PostgreSQL may read all ids downwards instead, past the
        // reservations of all others. From two accounts, even if they are the same, only the index
        // of the account gives the rows in this order.
        Some(account) if db.is_postgres() && !is_by_start => {
            Some(account_column().is_in([account, account]))
        }
        Some(account) => Some(account_column().eq(account)),
        None => is_by_start.then(|| {
            let by_bytes = if db.is_postgres() { " COLLATE \"C\"" } else { "" };
            Expr::cust(format!("account{{c}} IN ({ACCOUNTS})").replace("{c}", by_bytes))
        }),
    };
    let filter = Condition::all()
        .add_option(of_account)
        .add_option(status.map(has_status))
        .add_option(has_reference)
        .add_option(
            client_reference.as_ref().map(|order| db.bytewise(Column::ClientReference).eq(order)),
        )
        .add_option(item_code.as_ref().map(|code| Column::ItemCode.eq(code)));
    let found = Entity::find().filter(filter);
    let found = if is_by_start {
        // With two lower bounds, the database may begin to read at the earlier one.
        let from = match after {
            Some(Cursor { start: Some(start), id: last }) if Some(start) >= starts_from => {
                let place = Expr::tuple([Expr::col(Column::StartsAtUs), id()]);
                Some(place.gt(Expr::tuple([Expr::val(start.micros()), Expr::val(last)])))
            }
            _ => starts_from.map(|from| Column::StartsAtUs.gte(from.micros())),
        };
        let before = starts_before.map(|before| Column::StartsAtUs.lt(before.micros()));
        let starts = Condition::all().add(Column::StartsAtUs.is_not_null());
        found
            .filter(starts.add_option(from).add_option(before))
            .order_by_asc(Column::StartsAtUs)
            .order_by_asc(id())
    } else {
        found
            .apply_if(after, |found, after| found.filter(id().lt(after.id)))
            .apply_if(account.as_ref(), |found, _| found.order_by_desc(account_column()))
            .order_by_desc(id())
    };
    // One more reservation shows whether there is a next page.
    let query = whole(db, found.limit(limit.saturating_add(1)));
    let rows = db.select("list reservations", &query).await?;
    let page = rows.iter().zip(0..limit).map(|(row, _)| Reservation::read(row));
    let page = page.collect::<Result<Vec<_>, _>>()?;
    let next = page.last().filter(|_| rows.len() > page.len()).map(|last| Cursor {
        start: last.details.starts_at.filter(|_| is_by_start),
        id: last.id.clone(),
    });
    Ok((page, next))
}
