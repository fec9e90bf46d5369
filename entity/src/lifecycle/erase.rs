//! Erase: removes a person's data from reservations, stored requests and stored responses.
//!
//! No index leads from a name to its rows, so an erasure reads both tables. PostgreSQL locks only
//! the rows that match. SQLite has one lock for all bookings, so an erasure scans without it, and
//! then locks and reads only the matches and the keys that were claimed meanwhile.

use std::collections::BTreeSet;

use sea_orm::{DbErr, QueryResult, Value};

use super::Keys;
use crate::database::scan::TableScan;
use crate::database::sql::{Sql, statement};
use crate::database::{StoreError, Transaction};
use crate::key::{KeyDigest, StoredResponse};
use crate::tables::failed_cancellation;
use crate::tables::operator_action::{AuditSubject, OperatorAction};
use crate::tables::reservation::Details;
use crate::tables::reservation_versions::KEEP_VERSION;

/// Whose data to erase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Person {
    /// Exactly this `reserved_by`.
    Name(String),
    /// The guest of the reservation with this id.
    OfReservation(String),
}

/// How many rows an erasure has found.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ErasureCounts {
    pub reservations: u64,
    pub keys: u64,
    /// Keys whose outcome is still open. Their request may have to be sent again, so nothing is
    /// erased while there are any.
    pub unsettled: u64,
}

/// The text that replaces an erased name.
pub const ERASED_NAME: &str = "(erased)";

/// The longest time that we assume between a key's `created_at_ms` and the commit of its claim.
const MAX_COMMIT_DELAY_MS: i64 = 30_000;

/// Builds the query for a person's reservations. Here and in [`person_keys_sql`], `$3` is a
/// reservation id and `$4` a name, and one of them is null.
fn person_reservations_sql(among: &str) -> String {
    format!("SELECT id, account FROM reservation WHERE {among} AND (id = $3 OR reserved_by = $4)")
}

/// Builds the query for a person's keys. A search for bytes is enough, because canonical JSON has
/// only one spelling for each name.
fn person_keys_sql(name: &'static str, [postgres, sqlite]: [&str; 2], lock: &str) -> Sql {
    let select = "SELECT reference, digest, state, request, change_to, reservation_id, account, \
         next_look_at_ms FROM idempotency_key WHERE";
    Sql::per_backend(
        name,
        &format!(
            "{select} {postgres} AND (reservation_id = $3 OR position($4::bytea in request) > 0 \
             OR position($4::bytea in change_to) > 0) {lock}"
        ),
        &format!(
            "{select} {sqlite} AND (reservation_id = $3 OR instr(request, $4) > 0 \
             OR instr(change_to, $4) > 0)"
        ),
    )
}

statement!(
    SCAN_RESERVATIONS = "find person",
    "{}",
    person_reservations_sql("id{by_bytes} >= $1 AND id{by_bytes} < $2")
);
statement!(SCAN_KEYS as Sql, {
    person_keys_sql(
        "find keys of person",
        ["reference{by_bytes} >= $1 AND reference{by_bytes} < $2"; 2],
        "",
    )
});
statement!(LOCK_RESERVATIONS as Sql, {
    let seen = person_reservations_sql("id IN (SELECT value FROM json_each($1))");
    Sql::per_backend(
        "lock person",
        &format!("{} FOR UPDATE", person_reservations_sql("true")),
        &seen,
    )
});
// Locks the person's keys. SQLite reads only the keys that the scan found (`$1`) and those claimed
// since `$2`. It finds the latter without a scan, because new rows get the highest `rowid`.
statement!(LOCK_KEYS as Sql, {
    let seen_or_new = "rowid IN (SELECT rowid FROM idempotency_key \
         WHERE reference IN (SELECT value FROM json_each($1)) UNION ALL SELECT rowid \
         FROM idempotency_key WHERE rowid > coalesce((SELECT rowid FROM idempotency_key \
         WHERE created_at_ms < $2 ORDER BY rowid DESC LIMIT 1), 0))";
    person_keys_sql("lock keys of person", ["true", seen_or_new], "FOR UPDATE")
});
// Increments the version, so that a change that still has the old name cannot be stored. It skips a
// reservation that is erased already, because `ensure` would mistake the extra version for a
// change.
statement!(
    ERASE_RESERVATION = "erase reservation",
    "UPDATE reservation SET reserved_by = $2, note = NULL, extras = NULL, version = version + 1, \
     differences_version = coalesce(differences_version, 1) + 1, \
     {KEEP_VERSION} WHERE id{{by_bytes}} = $1 \
     AND (reserved_by <> $2 OR note IS NOT NULL OR extras IS NOT NULL)"
);
statement!(
    ERASE_KEY = "erase key",
    "UPDATE idempotency_key SET request = $2, change_to = $3, answer_status = $4, \
     answer_content_type = $5, answer_location = NULL, answer_etag = NULL, answer_body = $6, \
     refusal_words = NULL, found_booking = NULL WHERE digest = $1 AND state = 'completed'"
);
statement!(
    DELETE_KEY = "delete key",
    "DELETE FROM idempotency_key WHERE digest = $1 AND state = 'released' \
     AND next_look_at_ms IS NULL"
);

pub(super) struct KeyToErase {
    digest: KeyDigest,
    reference: String,
    pub(super) reservation_id: String,
    account: String,
    is_completed: bool,
    pub(super) is_settled: bool,
    request: Vec<u8>,
    change_to: Option<Vec<u8>>,
}

impl KeyToErase {
    pub(super) fn read(row: &QueryResult) -> Result<Self, DbErr> {
        let (digest, state): (Vec<u8>, String) =
            (row.try_get("", "digest")?, row.try_get("", "state")?);
        let next_look: Option<i64> = row.try_get("", "next_look_at_ms")?;
        Ok(Self {
            digest: KeyDigest::from_bytes(&digest)
                .ok_or_else(|| DbErr::Type("a digest has 32 bytes".into()))?,
            is_completed: state == "completed",
            is_settled: state == "completed" || (state == "released" && next_look.is_none()),
            reference: row.try_get("", "reference")?,
            reservation_id: row.try_get("", "reservation_id")?,
            account: row.try_get("", "account")?,
            request: row.try_get("", "request")?,
            change_to: row.try_get("", "change_to")?,
        })
    }

    /// Erases the personal data of a completed key, or deletes a released one. The key must be
    /// settled, and must have been locked when it was read.
    pub(super) async fn erase(
        &self,
        tx: &Transaction<'_>,
        response: &StoredResponse,
    ) -> Result<u64, StoreError> {
        if !self.is_completed {
            return tx.execute(&DELETE_KEY, vec![self.digest.into()]).await;
        }
        let values = vec![
            self.digest.into(),
            without_personal_data(&self.request).into(),
            self.change_to.as_deref().map(without_personal_data).into(),
            i64::from(response.status).into(),
            response.content_type.clone().into(),
            response.body.clone().into(),
        ];
        tx.execute(&ERASE_KEY, values).await
    }

    /// Whether the request really is for `name`. The SQL search also matches a `reserved_by` inside
    /// another person's `metadata`. An unreadable request counts as a match.
    fn is_reserved_by(&self, name: &str) -> bool {
        let details =
            serde_json::from_slice::<Details>(self.change_to.as_ref().unwrap_or(&self.request));
        details.ok().is_none_or(|details| details.reserved_by == name)
    }
}

/// Removes the name, the note and the extras from a stored request. An unreadable request becomes
/// `{}`.
fn without_personal_data(json: &[u8]) -> Vec<u8> {
    let details = serde_json::from_slice(json).map(|details| {
        let Details {
            reserved_by: _,
            note: _,
            client_reference,
            item_code,
            quantity,
            starts_at,
            ends_at,
        } = details;
        Details {
            reserved_by: ERASED_NAME.into(),
            note: None,
            client_reference,
            item_code,
            quantity,
            starts_at,
            ends_at,
        }
    });
    details
        .ok()
        .and_then(|details| serde_json::to_vec(&details).ok())
        .unwrap_or_else(|| b"{}".to_vec())
}

/// Erases the personal data of one reservation. It must be locked, and have no unsettled change.
pub(super) async fn erase_reservation(
    tx: &Transaction<'_>,
    account: &str,
    id: &str,
) -> Result<(), StoreError> {
    failed_cancellation::erase(tx, account, id).await?;
    tx.execute(&ERASE_RESERVATION, vec![id.into(), ERASED_NAME.into()]).await.map(drop)
}

impl Person {
    fn name(&self) -> Option<&str> {
        if let Self::Name(name) = self { Some(name) } else { None }
    }

    fn id(&self) -> Value {
        if let Self::OfReservation(id) = self { Some(id.clone()) } else { None }.into()
    }

    fn reservation_parameters(&self) -> Vec<Value> {
        vec![self.id(), self.name().map(str::to_owned).into()]
    }

    fn key_parameters(&self) -> Vec<Value> {
        let field = |name| format!("\"reserved_by\":{}", serde_json::Value::from(name));
        vec![self.id(), self.name().map(|name| field(name).into_bytes()).into()]
    }
}

/// The rows of one person.
#[derive(Default)]
struct PersonRows {
    /// Pairs of reservation id and account.
    reservations: Vec<(String, String)>,
    keys: Vec<KeyToErase>,
}

impl PersonRows {
    fn add_keys(&mut self, person: &Person, rows: &[QueryResult]) -> Result<(), DbErr> {
        for row in rows {
            let key = KeyToErase::read(row)?;
            if person.name().is_none_or(|name| key.is_reserved_by(name)) {
                self.keys.push(key);
            }
        }
        Ok(())
    }

    fn add_reservations(&mut self, rows: &[QueryResult]) -> Result<(), DbErr> {
        for row in rows {
            self.reservations.push(row.try_get_many_by_index()?);
        }
        Ok(())
    }

    fn count(&self) -> ErasureCounts {
        ErasureCounts {
            reservations: self.reservations.len() as u64,
            keys: self.keys.len() as u64,
            unsettled: self.keys.iter().filter(|key| !key.is_settled).count() as u64,
        }
    }

    /// Locks and returns the person's rows. On SQLite, it reads only the rows in `self`, which an
    /// earlier scan found, and the keys claimed since that scan began at `began_ms`.
    async fn lock(
        &self,
        tx: &Transaction<'_>,
        person: &Person,
        began_ms: i64,
    ) -> Result<Self, StoreError> {
        let values = |among: Vec<&String>, own: Vec<Value>| {
            let since = began_ms - MAX_COMMIT_DELAY_MS;
            [vec![serde_json::json!(among).to_string().into(), since.into()], own].concat()
        };
        let mut locked = Self::default();
        // Lock the reservations before the keys, as a worker does that stores a change. Otherwise
        // the two could wait for each other.
        tx.query(&LOCK_RESERVATIONS, values(Vec::new(), person.reservation_parameters())).await?;
        let seen = self.keys.iter().map(|key| &key.reference).collect();
        locked.add_keys(
            person,
            &tx.query(&LOCK_KEYS, values(seen, person.key_parameters())).await?,
        )?;
        // Read the reservations again: a worker may have stored a new one since the scan, or while
        // we waited for its key.
        let of_keys = locked.keys.iter().map(|key| &key.reservation_id);
        let ids = self.reservations.iter().map(|(id, _)| id).chain(of_keys).collect();
        let rows =
            tx.query(&LOCK_RESERVATIONS, values(ids, person.reservation_parameters())).await?;
        locked.add_reservations(&rows)?;
        Ok(locked)
    }
}

impl Keys {
    async fn scan_for(&self, person: &Person) -> Result<PersonRows, StoreError> {
        let mut seen = PersonRows::default();
        // Scan the keys first. If one is finalized meanwhile, the second scan finds its
        // reservation.
        let mut scan = TableScan::keys(&self.db, &SCAN_KEYS, person.key_parameters());
        while let Some(rows) = scan.next().await? {
            seen.add_keys(person, &rows)?;
        }
        let mut scan =
            TableScan::reservations(&self.db, &SCAN_RESERVATIONS, person.reservation_parameters());
        while let Some(rows) = scan.next().await? {
            seen.add_reservations(&rows)?;
        }
        Ok(seen)
    }

    /// Erases the person from all reservations and keys in one transaction. Replays then get
    /// `response`. It erases nothing while one of these keys is unsettled. Without an `action` it
    /// only counts, and locks nothing. It reads every stored request, which takes a while in a
    /// large database.
    ///
    /// # Errors
    /// [`StoreError`]: nothing was erased, unless the acknowledgement was lost. Repeating it is
    /// safe.
    pub async fn erase(
        &self,
        person: &Person,
        response: &StoredResponse,
        action: Option<&OperatorAction>,
    ) -> Result<ErasureCounts, StoreError> {
        let Some(action) = action else { return Ok(self.scan_for(person).await?.count()) };
        let began_ms = self.backlog().await?.now_ms;
        let seen = if self.db.is_postgres() {
            PersonRows::default()
        } else {
            self.scan_for(person).await?
        };
        let tx = self.db.begin().await?;
        let locked = seen.lock(&tx, person, began_ms).await?;
        let erased = locked.count();
        if erased.unsettled > 0 {
            tx.rollback().await?;
            return Ok(erased);
        }
        let PersonRows { reservations, keys } = locked;
        for (id, account) in &reservations {
            erase_reservation(&tx, account, id).await?;
        }
        // Write audit entries for the keys too, because a refused request has no reservation.
        let of_keys = keys.iter().map(|key| (&key.reservation_id, &key.account));
        let changed: BTreeSet<_> =
            reservations.iter().map(|(id, account)| (id, account)).chain(of_keys).collect();
        for (id, account) in changed {
            action.write(&tx, AuditSubject { reference: id, account, attempt: 0 }).await?;
        }
        for key in &keys {
            key.erase(&tx, response).await?;
        }
        tx.commit().await?;
        Ok(erased)
    }
}
