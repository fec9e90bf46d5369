//! Finds reservations of all accounts by what a guest knows: a name, an e-mail address, a telephone
//! number, an order number or an id.
//!
//! A search reads every reservation and every key in batches, and compares them here. An index
//! would make each booking dearer, and a stored folded name would outlast an erasure by a process
//! of an earlier version. Only ids and order numbers have indexes, which [`exact`] asks.

mod booking_id;
mod fold;
mod kanji;
mod query;

use std::sync::Arc;

use sea_orm::{DbErr, QueryResult, Value};
use serde::Deserialize;

use crate::database::scan::{TableScan, keys_without_reservation_sql};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::extras::Extras;
use crate::tables::reservation_list::ACCOUNTS;
pub use booking_id::look_alike_form;
use query::MatchQuality;
pub use query::SearchQuery;

/// Separates the values of a batch. Ids, order numbers and JSON have no control characters.
const SEPARATOR: char = '\u{1f}';

/// The values of [`SearchQuery::order_number_spellings`].
const ORDER_NUMBERS: &str = "$1, $2, $3, $4, $5, $6, $7, $8";

// The index of order numbers begins with the account. The `||` keeps the statement away from the
// indexes of ids, which would give the rows in their order.
statement!(EXACT as Sql, {
    let select = |of_orders: String| {
        format!(
            "SELECT id FROM ({of_orders} UNION SELECT id FROM reservation WHERE id{{by_bytes}} = $9 \
             UNION SELECT reference FROM idempotency_key WHERE reference{{by_bytes}} = $9 \
             AND operation = 'createReservation') AS found ORDER BY id{{by_bytes}} DESC LIMIT $10"
        )
    };
    let of_orders = |account: &str, number: &str| {
        format!(
            "SELECT id || '' AS id FROM reservation WHERE account{{by_bytes}} {account} \
             AND client_reference{{by_bytes}} {number} AND client_reference <> ''"
        )
    };
    let accounts = format!("{ACCOUNTS} SELECT name FROM known");
    // With a list of numbers, PostgreSQL may read all orders of an account and test each.
    let one_by_one = format!(
        "SELECT unnest(ARRAY({})) AS id FROM ({accounts}) AS accounts, \
         (SELECT DISTINCT unnest(ARRAY[{ORDER_NUMBERS}]::text[]) AS number) AS numbers",
        of_orders("= name", "= number")
    );
    Sql::per_backend(
        "search exactly",
        &select(one_by_one),
        &select(of_orders(&format!("IN ({accounts})"), &format!("IN ({ORDER_NUMBERS})"))),
    )
});

// A batch is one text, because the drivers take longer for a row than the comparison does.
statement!(
    RESERVATIONS = "search reservations",
    "SELECT string_agg(id || $3 || coalesce(client_reference, '') || $3 \
     || replace(booking_id, $3, ' ') || $3 || replace(reserved_by, $3, ' ') || $3 \
     || replace(coalesce(note, ''), $3, ' ') || $3 || coalesce(extras, ''), $3) \
     FROM reservation WHERE id{{by_bytes}} >= $1 AND id{{by_bytes}} < $2"
);
// Pending, rejected and released reservations exist only in their key.
statement!(KEYS as Sql, {
    let has_not_booked = "coalesce(answer_status, 0) <> 201 AND operation = 'createReservation'";
    keys_without_reservation_sql("search keys", "reference, request", "''", has_not_booked)
});
statement!(CLOSED as Sql, {
    let select =
        |is_it: &str| format!("SELECT DISTINCT account FROM closed_order WHERE {is_it} ORDER BY 1");
    Sql::per_backend(
        "search closed orders",
        &select(&format!("lower(client_reference COLLATE \"C\") IN ({ORDER_NUMBERS})")),
        &select(&format!("client_reference COLLATE NOCASE IN ({ORDER_NUMBERS})")),
    )
});

/// The best is the least. A name in `metadata` comes last, because it may be that of an agent or a
/// room, which thousands of reservations share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum MatchRank {
    Guest(MatchQuality),
    Metadata(MatchQuality),
}

type RankedMatches = Vec<(MatchRank, String)>;

/// Returns those matches of [`search`] that indexes find, newest first: the reservation with this
/// id, and those that were booked under a likely spelling of this order number.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn exact(db: &Database, text: &str, limit: usize) -> Result<Vec<String>, StoreError> {
    let wanted = SearchQuery::new(text);
    let mut values: Vec<Value> = wanted.order_number_spellings().map(Into::into).into();
    values.extend([wanted.id().into(), i64::try_from(limit).unwrap_or(i64::MAX).into()]);
    let own = db.clone();
    let rows = db.read_with_timeout(None, async move { own.read(&EXACT, values).await }).await?;
    Ok(rows.iter().map(|row| row.try_get_by_index(0)).collect::<Result<_, DbErr>>()?)
}

/// Returns the ids of at most `limit` reservations, also of those that exist only in their key.
/// Closer matches come first, and of equally close ones the newest.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn search(db: &Database, text: &str, limit: usize) -> Result<Vec<String>, StoreError> {
    let keys = TableScan::keys(db, &KEYS, Vec::new());
    let reservations =
        TableScan::reservations(db, &RESERVATIONS, vec![SEPARATOR.to_string().into()]);
    // The keys first: one that is finalized meanwhile then has its reservation.
    best_matches(vec![(keys, match_keys), (reservations, match_reservations)], text, limit).await
}

/// Returns the matches of [`exact`], and those of [`search`] that exist only in their key, at most
/// `limit` of each. It scans the keys, but not the reservations.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn exact_or_unbooked(
    db: &Database,
    text: &str,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    // The keys come first, as in `search`.
    let keys = TableScan::keys(db, &KEYS, Vec::new());
    let mut unbooked = best_matches(vec![(keys, match_keys)], text, limit).await?;
    let booked = exact(db, text, limit).await?;
    unbooked.retain(|id| !booked.contains(id));
    Ok([booked, unbooked].concat())
}

type Compare = fn(&SearchQuery, &[QueryResult]) -> Result<RankedMatches, DbErr>;

async fn best_matches(
    scans: Vec<(TableScan, Compare)>,
    text: &str,
    limit: usize,
) -> Result<Vec<String>, StoreError> {
    let wanted = Arc::new(SearchQuery::new(text));
    let mut best = RankedMatches::new();
    for (mut scan, compare) in scans {
        let mut batch = scan.next().await?;
        while let Some(rows) = batch {
            let wanted = Arc::clone(&wanted);
            let (next, found) = scan.next_while_running(move || compare(&wanted, &rows)).await?;
            batch = next;
            let mut found = found?;
            found.retain(|(_, id)| best.iter().all(|(_, known)| known != id));
            best.append(&mut found);
            best.sort_unstable_by(|one, other| one.0.cmp(&other.0).then(other.1.cmp(&one.1)));
            best.truncate(limit);
        }
    }
    Ok(best.into_iter().map(|(_, id)| id).collect())
}

/// Returns the accounts that have closed the order with this number.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn accounts_with_closed_order(
    db: &Database,
    number: &str,
) -> Result<Vec<String>, StoreError> {
    let numbers =
        SearchQuery::new(number).order_number_spellings().map(|it| it.to_ascii_lowercase().into());
    let own = db.clone();
    let numbers = numbers.into();
    let rows = db.with_scan_permit(async move { own.read(&CLOSED, numbers).await }).await?;
    let accounts = rows.iter().map(|row| row.try_get_by_index(0));
    Ok(accounts.collect::<Result<Vec<String>, DbErr>>()?)
}

fn match_reservations(wanted: &SearchQuery, rows: &[QueryResult]) -> Result<RankedMatches, DbErr> {
    let mut found = RankedMatches::new();
    for row in rows {
        let batch = row.try_get_by_index::<Option<String>>(0)?.unwrap_or_default();
        let values: Vec<_> = batch.split(SEPARATOR).collect();
        for &[id, order, booking_id, name, note, extras] in values.as_chunks::<6>().0 {
            let extras = Some(extras).filter(|json| !json.is_empty());
            let extras = extras.and_then(|json| serde_json::from_str(json).ok());
            let numbers = [order, booking_id];
            let rank = rank_match(wanted, id, &numbers, name, note, &extras.unwrap_or_default());
            found.extend(rank.map(|rank| (rank, id.to_owned())));
        }
    }
    Ok(found)
}

fn match_keys(wanted: &SearchQuery, rows: &[QueryResult]) -> Result<RankedMatches, DbErr> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Request {
        client_reference: String,
        reserved_by: String,
        note: String,
        #[serde(flatten)]
        extras: Extras,
    }
    let mut found = RankedMatches::new();
    for row in rows {
        let (id, request): (String, Vec<u8>) = row.try_get_many_by_index()?;
        // An unreadable request matches only by its id.
        let Request { client_reference, reserved_by, note, extras } =
            serde_json::from_slice(&request).unwrap_or_default();
        let rank = rank_match(wanted, &id, &[&client_reference], &reserved_by, &note, &extras);
        found.extend(rank.map(|rank| (rank, id)));
    }
    Ok(found)
}

fn rank_match(
    wanted: &SearchQuery,
    id: &str,
    numbers: &[&str],
    name: &str,
    note: &str,
    extras: &Extras,
) -> Option<MatchRank> {
    if id == wanted.id() || numbers.iter().any(|number| wanted.matches_id(number)) {
        return Some(MatchRank::Guest(MatchQuality::Exact));
    }
    let with_address = extras.texts().chain([note]).filter(|text| text.contains(['@', '＠']));
    let addresses = with_address.filter_map(|text| wanted.match_email(text));
    let phone = extras.phone().and_then(|phone| wanted.match_phone(phone));
    let of_guest = addresses.chain(phone).chain(wanted.match_name(name)).min();
    let of_metadata = extras.metadata.values().filter_map(|value| wanted.match_name(value));
    of_guest.map(MatchRank::Guest).or_else(|| of_metadata.min().map(MatchRank::Metadata))
}
