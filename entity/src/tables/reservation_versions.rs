//! The quantity and the times that a reservation had before. They outlive the keys, and name no
//! person.

use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::tables::reservation::Reservation;
use crate::timestamp::Timestamp;

/// Keeps the version that a statement replaces, as one more JSON array. Every statement that raises
/// the version has it, so a gap in the numbers shows what is missing: the changes of an earlier
/// release, or those beyond about a thousand, for which each change would rewrite too much.
pub(crate) const KEEP_VERSION: &str = "earlier_versions = CASE \
     WHEN length(earlier_versions) > 60000 THEN earlier_versions \
     ELSE coalesce(earlier_versions, '') || '[' || version || ',' || updated_at_ms || ',' \
     || quantity || ',' || coalesce(CAST(starts_at_us AS text), 'null') || ',' \
     || coalesce(CAST(ends_at_us AS text), 'null') || ']' END";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReservationVersion {
    pub number: i64,
    /// The `updated_at` that the reservation had. An erasure leaves it as it is.
    pub at_ms: i64,
    pub quantity: i32,
    pub starts_at: Option<Timestamp>,
    pub ends_at: Option<Timestamp>,
}

statement!(
    READ = "read versions",
    "SELECT coalesce(earlier_versions, '') FROM reservation WHERE id{{by_bytes}} = $1"
);

/// Returns the known versions, oldest first, up to the one that was read as `now`.
pub async fn of(db: &Database, now: &Reservation) -> Result<Vec<ReservationVersion>, StoreError> {
    let row = db.read(&READ, vec![now.id.clone().into()]).await?.pop();
    let text = row.map(|row| row.try_get_by_index::<String>(0)).transpose()?.unwrap_or_default();
    let time = |micros: Option<i64>| Timestamp::from_micros(micros?).ok();
    let mut versions = Vec::new();
    for kept in serde_json::Deserializer::from_str(&text).into_iter() {
        let (number, at_ms, quantity, start, end): (i64, i64, i32, Option<i64>, Option<i64>) =
            kept.map_err(|_| StoreError::Unreadable("reservation.earlier_versions".into()))?;
        versions.push(ReservationVersion {
            number,
            at_ms,
            quantity,
            starts_at: time(start),
            ends_at: time(end),
        });
    }
    versions.retain(|version| version.number < now.version);
    versions.push(ReservationVersion {
        number: now.version,
        at_ms: now.updated_at_ms,
        quantity: now.details.quantity,
        starts_at: now.details.starts_at,
        ends_at: now.details.ends_at,
    });
    Ok(versions)
}
