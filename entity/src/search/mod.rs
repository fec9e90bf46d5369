//! Finds reservations of all accounts by what a guest knows: a name, an e-mail address, a telephone
//! number, an order number or an id.
//!
//! A search reads every reservation and every key in batches, and compares them here. An index
//! would make each booking dearer, and a stored folded name would outlast an erasure by a process
//! of an earlier version.

mod fold;
mod kanji;
mod wanted;

use std::sync::Arc;

use sea_orm::{DbErr, QueryResult};
use serde::Deserialize;

use crate::database::scan::{Scan, other_keys};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::extras::Extras;
use wanted::Closeness;
pub use wanted::Wanted;

/// Stands between the values of a batch. Ids, order numbers and JSON have no control characters.
const SEPARATOR: char = '\u{1f}';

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
    other_keys("search keys", "reference, request", "''", has_not_booked)
});
statement!(CLOSED as Sql, {
    let select =
        |is_it: &str| format!("SELECT DISTINCT account FROM closed_order WHERE {is_it} ORDER BY 1");
    Sql::for_each(
        "search closed orders",
        &select("lower(client_reference COLLATE \"C\") IN ($1, $2)"),
        &select("client_reference COLLATE NOCASE IN ($1, $2)"),
    )
});

type Found = Vec<(Closeness, String)>;

/// Returns the ids of at most `limit` reservations, also of those that exist only in their key.
/// Closer matches come first, and of equally close ones the newest.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn search(db: &Database, text: &str, limit: usize) -> Result<Vec<String>, StoreError> {
    type Compare = fn(&Wanted, &[QueryResult]) -> Result<Found, DbErr>;
    let wanted = Arc::new(Wanted::new(text));
    let mut best = Found::new();
    // The keys first: one that is finalized meanwhile then has its reservation.
    for (mut scan, compare) in [
        (Scan::keys(db, &KEYS, Vec::new()), in_keys as Compare),
        (
            Scan::reservations(db, &RESERVATIONS, vec![SEPARATOR.to_string().into()]),
            in_reservations,
        ),
    ] {
        let mut batch = scan.next().await?;
        while let Some(rows) = batch {
            let wanted = Arc::clone(&wanted);
            let (next, found) = scan.next_beside(move || compare(&wanted, &rows)).await?;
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
pub async fn closed_in(db: &Database, number: &str) -> Result<Vec<String>, StoreError> {
    let [typed, folded, ..] = Wanted::new(number).order_numbers();
    let (own, numbers) = (db.clone(), vec![typed.to_ascii_lowercase().into(), folded.into()]);
    let rows = db.in_turn(async move { own.read(&CLOSED, numbers).await }).await?;
    let accounts = rows.iter().map(|row| row.try_get_by_index(0));
    Ok(accounts.collect::<Result<Vec<String>, DbErr>>()?)
}

fn in_reservations(wanted: &Wanted, rows: &[QueryResult]) -> Result<Found, DbErr> {
    let mut found = Found::new();
    for row in rows {
        let batch = row.try_get_by_index::<Option<String>>(0)?.unwrap_or_default();
        let values: Vec<_> = batch.split(SEPARATOR).collect();
        for &[id, order, booking_id, name, note, extras] in values.as_chunks::<6>().0 {
            let extras = Some(extras).filter(|json| !json.is_empty());
            let extras = extras.and_then(|json| serde_json::from_str(json).ok());
            let ids = [id, order, booking_id];
            let closeness = compare(wanted, &ids, name, note, &extras.unwrap_or_default());
            found.extend(closeness.map(|closeness| (closeness, id.to_owned())));
        }
    }
    Ok(found)
}

fn in_keys(wanted: &Wanted, rows: &[QueryResult]) -> Result<Found, DbErr> {
    #[derive(Default, Deserialize)]
    #[serde(default)]
    struct Request {
        client_reference: String,
        reserved_by: String,
        note: String,
        #[serde(flatten)]
        extras: Extras,
    }
    let mut found = Found::new();
    for row in rows {
        let (id, request): (String, Vec<u8>) = row.try_get_many_by_index()?;
        // An unreadable request matches only by its id.
        let Request { client_reference, reserved_by, note, extras } =
            serde_json::from_slice(&request).unwrap_or_default();
        let closeness = compare(wanted, &[&id, &client_reference], &reserved_by, &note, &extras);
        found.extend(closeness.map(|closeness| (closeness, id)));
    }
    Ok(found)
}

fn compare(
    wanted: &Wanted,
    ids: &[&str],
    name: &str,
    note: &str,
    extras: &Extras,
) -> Option<Closeness> {
    if ids.iter().any(|id| wanted.is_id(id)) {
        return Some(Closeness::Exact);
    }
    let with_address = extras.texts().chain([note]).filter(|text| text.contains(['@', '＠']));
    let addresses = with_address.filter_map(|text| wanted.in_address(text));
    let phone = extras.phone().and_then(|phone| wanted.in_phone(phone));
    addresses.chain(phone).chain(wanted.in_name(name)).min()
}
