//! Erase: removes a person's data from reservations, stored requests and stored responses.

use std::collections::BTreeSet;

use sea_orm::{DbErr, QueryResult};

use super::Keys;
use crate::database::sql::{Sql, statement};
use crate::database::{StoreError, Transaction};
use crate::key::{KeyDigest, StoredResponse};
use crate::tables::failed_cancellation;
use crate::tables::operator_action::{OperatorAction, Subject};
use crate::tables::reservation::Details;
use crate::tables::reservation_versions::KEEP_VERSION;

/// Whose data to erase.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Person {
    /// Exactly this `reserved_by`.
    Name(String),
    /// Whoever this reservation is for. It is named by its id.
    OfReservation(String),
}

/// Numbers of rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Erased {
    pub reservations: u64,
    pub keys: u64,
    /// Keys whose outcome is still open. Their request may have to be sent again, so nothing is
    /// erased while there are any.
    pub unsettled: u64,
}

/// Stands in the place of a name.
pub const ERASED_NAME: &str = "(erased)";

statement!(
    RESERVATIONS = "find person",
    "SELECT id, account FROM reservation WHERE id = $1 OR reserved_by = $2 {{for_update}}"
);
// The request is canonical JSON, so a name has exactly one spelling in it.
statement!(KEYS as Sql, {
    let select = "SELECT digest, state, request, change_to, reservation_id, account, \
         next_look_at_ms FROM idempotency_key WHERE ";
    Sql::for_each(
        "find keys of person",
        &format!(
            "{select} reservation_id = $1 OR position($2::bytea in request) > 0 \
             OR position($2::bytea in change_to) > 0 FOR UPDATE"
        ),
        &format!(
            "{select} reservation_id = $1 OR instr(request, $2) > 0 OR instr(change_to, $2) > 0"
        ),
    )
});
// The new version makes a change fail that was claimed with the old name. A repeated erasure makes
// none: `ensure` would take it for a change.
statement!(
    ERASE_RESERVATION = "erase reservation",
    "UPDATE reservation SET reserved_by = $2, note = NULL, extras = NULL, version = version + 1, \
     {KEEP_VERSION} WHERE id{{by_bytes}} = $1 \
     AND (reserved_by <> $2 OR note IS NOT NULL OR extras IS NOT NULL)"
);
statement!(
    ERASE_KEY = "erase key",
    "UPDATE idempotency_key SET request = $2, change_to = $3, answer_status = $4, \
     answer_content_type = $5, answer_location = NULL, answer_etag = NULL, answer_body = $6 \
     WHERE digest = $1 AND state = 'completed'"
);
statement!(
    DELETE_KEY = "delete key",
    "DELETE FROM idempotency_key WHERE digest = $1 AND state = 'released' \
     AND next_look_at_ms IS NULL"
);

pub(super) struct Found {
    digest: KeyDigest,
    pub(super) reservation_id: String,
    account: String,
    is_completed: bool,
    pub(super) is_settled: bool,
    request: Vec<u8>,
    change_to: Option<Vec<u8>>,
}

impl Found {
    pub(super) fn read(row: &QueryResult) -> Result<Self, DbErr> {
        let (digest, state): (Vec<u8>, String) =
            (row.try_get("", "digest")?, row.try_get("", "state")?);
        let next_look: Option<i64> = row.try_get("", "next_look_at_ms")?;
        Ok(Self {
            digest: KeyDigest::from_bytes(&digest)
                .ok_or_else(|| DbErr::Type("a digest has 32 bytes".into()))?,
            is_completed: state == "completed",
            is_settled: state == "completed" || (state == "released" && next_look.is_none()),
            reservation_id: row.try_get("", "reservation_id")?,
            account: row.try_get("", "account")?,
            request: row.try_get("", "request")?,
            change_to: row.try_get("", "change_to")?,
        })
    }

    /// The key must be settled, and locked since it was read.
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
            without_person(&self.request).into(),
            self.change_to.as_deref().map(without_person).into(),
            i64::from(response.status).into(),
            response.content_type.clone().into(),
            response.body.clone().into(),
        ];
        tx.execute(&ERASE_KEY, values).await
    }

    /// The statement also finds the request of another person whose `metadata` has a `reserved_by`.
    /// An unreadable request counts.
    fn is_for(&self, name: &str) -> bool {
        let details =
            serde_json::from_slice::<Details>(self.change_to.as_ref().unwrap_or(&self.request));
        details.ok().is_none_or(|details| details.reserved_by == name)
    }
}

/// The details without the person and without the extras; an unreadable text is removed completely.
fn without_person(json: &[u8]) -> Vec<u8> {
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

/// The reservation must be locked, and have no unsettled change.
pub(super) async fn erase_reservation(
    tx: &Transaction<'_>,
    account: &str,
    id: &str,
) -> Result<(), StoreError> {
    failed_cancellation::erase(tx, account, id).await?;
    tx.execute(&ERASE_RESERVATION, vec![id.into(), ERASED_NAME.into()]).await.map(drop)
}

impl Keys {
    /// Erases the person from all reservations and keys in one transaction. Replays then get
    /// `response`. Without an `action` it only counts.
    /// It reads every stored request, which takes a while in a large database.
    ///
    /// # Errors
    /// [`StoreError`]: nothing was erased, unless the acknowledgement was lost. Repeating it is
    /// safe.
    pub async fn erase(
        &self,
        person: &Person,
        response: &StoredResponse,
        action: Option<&OperatorAction>,
    ) -> Result<Erased, StoreError> {
        // An absent value matches nothing.
        let (id, name) = match person {
            Person::Name(name) => (None, Some(name.clone())),
            Person::OfReservation(id) => (Some(id.clone()), None),
        };
        let in_request = name.as_ref().map(|name| {
            format!("\"reserved_by\":{}", serde_json::Value::from(name.as_str())).into_bytes()
        });

        let tx = self.db.begin().await?;
        // Lock the reservations before the keys, as a worker does that stores a change. Otherwise
        // the two could wait for each other.
        tx.query(&RESERVATIONS, vec![id.clone().into(), name.clone().into()]).await?;
        let mut keys = Vec::new();
        for row in tx.query(&KEYS, vec![id.clone().into(), in_request.into()]).await? {
            keys.push(Found::read(&row)?);
        }
        keys.retain(|key| name.as_ref().is_none_or(|name| key.is_for(name)));
        // Read them again: a worker may have stored a new one while we waited for its key.
        let rows = tx.query(&RESERVATIONS, vec![id.into(), name.into()]).await?;
        let reservations: Vec<(String, String)> = rows
            .iter()
            .map(|row| Ok::<_, DbErr>((row.try_get("", "id")?, row.try_get("", "account")?)))
            .collect::<Result<_, _>>()?;
        let erased = Erased {
            reservations: reservations.len() as u64,
            keys: keys.len() as u64,
            unsettled: keys.iter().filter(|key| !key.is_settled).count() as u64,
        };
        let Some(action) = action.filter(|_| erased.unsettled == 0) else {
            tx.rollback().await?;
            return Ok(erased);
        };
        for (id, account) in &reservations {
            erase_reservation(&tx, account, id).await?;
        }
        // A refused request has a key but no reservation.
        let of_keys = keys.iter().map(|key| (&key.reservation_id, &key.account));
        let changed: BTreeSet<_> =
            reservations.iter().map(|(id, account)| (id, account)).chain(of_keys).collect();
        for (id, account) in changed {
            action.write(&tx, Subject { reference: id, account, attempt: 0 }).await?;
        }
        for key in &keys {
            key.erase(&tx, response).await?;
        }
        tx.commit().await?;
        Ok(erased)
    }
}
