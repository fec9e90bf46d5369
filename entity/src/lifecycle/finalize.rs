//! Finalize: store the response and what it says about the reservation in one commit. After a crash
//! both are stored or neither.

use std::sync::Arc;

use sea_orm::Value;
use sea_orm::sea_query::{Expr, OnConflict, Query};

use super::fragments::{SAME_ATTEMPT, UNKNOWN_AND_IDLE, UNSENT};
use super::outcomes::run_and_list_if_accepted;
use super::read::FIND;
use super::shared_write::{BatchedWrite, CompletionRow};
use super::{Keys, Lease, Transition};
use crate::database::sql::{Sql, guard, id_in_sql, statement};
use crate::database::{StoreError, Transaction};
use crate::key::{Event, Record, State, StoredResponse};
use crate::tables::change_history::NOTE_CHANGE;
use crate::tables::operator_action::OperatorAction;
use crate::tables::reservation::Details;
use crate::tables::reservation::{self, FIELDS, Reservation, Status};
use crate::tables::reservation_versions::KEEP_VERSION;
use crate::tables::webhook::event;

/// The change to the reservation that is committed together with a response.
#[derive(Debug, Clone, PartialEq)]
pub enum ReservationEffect {
    /// The booking system refused: there is no reservation, or it stays as it is.
    Refused,
    /// A reservation as [`Reservation::new`] makes it.
    Create(Reservation),
    Change {
        /// The reservation with its new values, version and booking id.
        after: Reservation,
        /// How long another change has to wait, because an earlier request to the booking system
        /// could still undo it.
        busy_for_ms: Option<i64>,
        /// Nothing has a new value, and the caller gets the response. Webhooks then get no event,
        /// unless a duplicate of the request got a 202.
        is_silent: bool,
    },
    Cancel {
        /// The reservation's id.
        id: String,
        /// When the caller asked for the cancellation.
        at_ms: i64,
    },
    /// The reservation stays as it is, but a copy of the refused change may still arrive. So
    /// another change has to wait.
    Delay {
        /// The reservation's id.
        id: String,
        busy_for_ms: i64,
    },
}

/// Identifies the key to finalize.
pub(super) enum KeyToFinalize<'a> {
    Lease(&'a Lease),
    FinalCheck(&'a Record),
    Unsent(&'a Record),
    Operator(&'a Record, &'a OperatorAction),
}

impl KeyToFinalize<'_> {
    /// Stores the response in the key. Returns false if somebody else has changed the key.
    pub(super) async fn store(
        &self,
        tx: &Transaction<'_>,
        response: &StoredResponse,
        retention_ms: i64,
    ) -> Result<bool, StoreError> {
        let (complete, [first, second]) = self.statement();
        let values = vec![
            first,
            second,
            i64::from(response.status).into(),
            response.content_type.clone().into(),
            response.location.clone().into(),
            response.etag.clone().into(),
            response.body.clone().into(),
            retention_ms.into(),
        ];
        Ok(tx.execute(complete, values).await? > 0)
    }

    /// Returns the statement that completes the key, and the two parameters that identify the lease
    /// or the attempt.
    fn statement(&self) -> (&'static Sql, [Value; 2]) {
        let seen = |record: &Record| [record.reference.clone().into(), record.attempt.into()];
        match self {
            Self::Lease(lease) => {
                (&COMPLETE_LEASED, [lease.digest.into(), lease.token.clone().into()])
            }
            Self::FinalCheck(record) => (&COMPLETE_LATE, seen(record)),
            Self::Unsent(record) => {
                (&COMPLETE_UNSENT, [record.digest.into(), record.reference.clone().into()])
            }
            Self::Operator(record, _) => (&COMPLETE_RESOLVED, seen(record)),
        }
    }
}

/// Whether a completed key keeps the token by which its worker recognises its own response.
#[derive(Clone, Copy)]
enum LeaseToken {
    Kept,
    Cleared,
}

fn complete_key_sql(event: Event, token: LeaseToken, owner: &str) -> String {
    let token = match token {
        LeaseToken::Kept => "",
        LeaseToken::Cleared => "lease_token = NULL, ",
    };
    format!(
        "UPDATE idempotency_key SET {token}state = 'completed', lease_until_ms = NULL, \
         lease_ended_at_ms = NULL, next_look_at_ms = NULL, answer_status = $3, \
         answer_content_type = $4, answer_location = $5, answer_etag = $6, answer_body = $7, \
         completed_at_ms = {{now}}, expires_at_ms = {{now}} + $8 WHERE {owner} AND {}",
        event.state_filter()
    )
}

// Completes one key in a transaction of its own, as a change or a cancellation needs. A new booking
// runs `COMPLETE_BATCH` in `shared_write/completion.rs`.
statement!(
    COMPLETE_LEASED = Event::Finalize.as_str(),
    "{}",
    complete_key_sql(Event::Finalize, LeaseToken::Kept, "digest = $1 AND lease_token = $2")
);
statement!(
    COMPLETE_LATE = Event::FindLate.as_str(),
    "{}",
    complete_key_sql(Event::FindLate, LeaseToken::Kept, SAME_ATTEMPT)
);
// Completes a key that is still marked as not sent. This races with the worker's removal of that
// mark, and only one of them succeeds. The lease token is cleared, so that the worker cannot
// mistake this response for its own.
statement!(
    COMPLETE_UNSENT = Event::Finalize.as_str(),
    "{}",
    complete_key_sql(
        Event::Finalize,
        LeaseToken::Cleared,
        &format!("digest = $1 AND reference{{by_bytes}} = $2 AND {}", guard(UNSENT))
    )
);
statement!(
    COMPLETE_RESOLVED = Event::Finalize.as_str(),
    "{}",
    complete_key_sql(Event::Finalize, LeaseToken::Kept, UNKNOWN_AND_IDLE)
);

impl Keys {
    /// Stores the final response under the lease. Repeating it after a lost acknowledgement is safe
    /// and returns the same result.
    ///
    /// # Errors
    /// [`StoreError`]: the commit may or may not have happened. Finalize again to find out.
    pub async fn finalize(
        &self,
        lease: &Lease,
        response: &Arc<StoredResponse>,
        effect: &ReservationEffect,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let shared = async |booked| {
            let completion = CompletionRow {
                lease: lease.clone(),
                response: Arc::clone(response),
                retention_ms,
                booked,
            };
            Ok::<_, StoreError>(
                self.write_batched(BatchedWrite::Complete(completion.into())).await?.transition(),
            )
        };
        let done = match effect {
            ReservationEffect::Refused => shared(None).await?,
            ReservationEffect::Create(new) => shared(Some(new.clone())).await?,
            // These effects update an existing reservation, so each gets its own transaction
            // instead of a batch.
            ReservationEffect::Change { .. }
            | ReservationEffect::Cancel { .. }
            | ReservationEffect::Delay { .. } => {
                self.complete(&KeyToFinalize::Lease(lease), response, effect, retention_ms).await?
            }
        };
        if done == Transition::Applied {
            return Ok(done);
        }
        self.has_completed(lease).await
    }

    /// Stores the refusal of a change and cancels the reservation, because its booking is gone too.
    /// It writes a `reservation.cancelled` event for `operation` after the key's own event. Like
    /// [`Keys::finalize`], it is safe to repeat.
    pub async fn finalize_and_cancel(
        &self,
        lease: &Lease,
        response: &StoredResponse,
        (lost, at_ms): (&Reservation, i64),
        operation: &str,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let tx = self.db.begin().await?;
        if apply_effect(&tx, &ReservationEffect::Cancel { id: lost.id.clone(), at_ms }).await?
            && KeyToFinalize::Lease(lease).store(&tx, response, retention_ms).await?
        {
            let events =
                event::insert_for_reservation(&self.db, lost, "reservation.cancelled", operation)?;
            tx.execute_built("write events", &events).await?;
            return Transition::Applied.commit_if_applied(tx).await;
        }
        tx.rollback().await?;
        self.has_completed(lease).await
    }

    /// Stores the refusal of an accepted change that was not sent by its deadline, and lists it for
    /// operators in the same commit. Like [`Keys::finalize`], it is safe to repeat.
    pub async fn give_up_change(
        &self,
        lease: &Lease,
        response: &StoredResponse,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let tx = self.db.begin().await?;
        if KeyToFinalize::Lease(lease).store(&tx, response, retention_ms).await? {
            let listed = run_and_list_if_accepted(&tx, &FIND, vec![lease.digest.into()]).await?;
            return listed.commit_if_applied(tx).await;
        }
        tx.rollback().await?;
        self.has_completed(lease).await
    }

    async fn has_completed(&self, lease: &Lease) -> Result<Transition, StoreError> {
        // Perhaps an earlier try succeeded, and only its acknowledgement was lost.
        let record = self.find(&lease.digest).await?;
        let ours = record.is_some_and(|r| {
            matches!(r.state, State::Completed { .. })
                && r.lease_token.as_ref() == Some(&lease.token)
        });
        Ok(if ours { Transition::Applied } else { Transition::NotApplied })
    }

    /// Stores the response for a late booking that the final check found, or the refusal of a
    /// released reservation that is cancelled. A key that has moved since it was `seen` stays as it
    /// is.
    ///
    /// # Errors
    /// [`StoreError`]: the final check comes up again.
    pub async fn find_late(
        &self,
        seen: &Record,
        response: &StoredResponse,
        effect: &ReservationEffect,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        self.complete(&KeyToFinalize::FinalCheck(seen), response, effect, retention_ms).await
    }

    /// Stores the refusal of a request that is cancelled while it is marked as not sent. A key
    /// without the mark stays as it is.
    ///
    /// # Errors
    /// [`StoreError`]: read the key again to see what happened.
    pub async fn refuse_unsent(
        &self,
        seen: &Record,
        response: &StoredResponse,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        self.complete(
            &KeyToFinalize::Unsent(seen),
            response,
            &ReservationEffect::Refused,
            retention_ms,
        )
        .await
    }

    /// Completes one key in a transaction of its own.
    pub(super) async fn complete(
        &self,
        target: &KeyToFinalize<'_>,
        response: &StoredResponse,
        effect: &ReservationEffect,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let tx = self.db.begin().await?;
        // Lock the reservation before the key. The claim of a change uses the same order, so the
        // two cannot deadlock.
        let done =
            apply_effect(&tx, effect).await? && target.store(&tx, response, retention_ms).await?;
        if !done {
            tx.rollback().await?;
            return Ok(Transition::NotApplied);
        }
        if let (
            ReservationEffect::Change { after, is_silent: true, .. },
            KeyToFinalize::Lease(lease),
        ) = (effect, target)
        {
            let values =
                vec![after.account.clone().into(), after.id.clone().into(), lease.digest.into()];
            tx.execute(&DROP_EVENTS, values).await?;
        }
        if let KeyToFinalize::Operator(record, action) = target {
            action.write(&tx, *record).await?;
        }
        tx.commit().await?;
        Ok(Transition::Applied)
    }
}

// The version and the status are compared again, so a change is never stored over one that the
// claim did not see.
statement!(
    CHANGE = WRITE_RESERVATION,
    "UPDATE reservation SET quantity = $2, starts_at_us = $3, ends_at_us = $4, \
     note = $5, version = $6, updated_at_ms = $7, booking_id = $9, {NOTE_CHANGE}, {KEEP_VERSION}, \
     differences = $10, differences_version = $6, \
     busy_until_ms = {{now}} + $8 WHERE id{{by_bytes}} = $1 AND version = $6 - 1 \
     AND status = 'confirmed'"
);
statement!(
    CANCEL = WRITE_RESERVATION,
    "UPDATE reservation SET status = 'cancelled', version = version + 1, updated_at_ms = $2, \
     {KEEP_VERSION} WHERE id{{by_bytes}} = $1 AND status = 'confirmed'"
);
statement!(
    DELAY = WRITE_RESERVATION,
    "UPDATE reservation SET busy_until_ms = {{now}} + $2 WHERE id{{by_bytes}} = $1"
);
const WRITE_RESERVATION: &str = "write reservation";

// The trigger cannot know whether the caller still waits, so the transaction that completes a silent
// change deletes its events again. Nobody sees them.
// The `ORDER BY` names the index of reservations.
statement!(DROP_EVENTS as Sql, {
    let webhooks = "SELECT id FROM webhook WHERE account = $1";
    let delete = |is_of_account: String, form: usize| {
        let pending = format!(
            "SELECT id FROM webhook_event WHERE webhook_id {is_of_account} \
             AND reservation_id{{by_bytes}} = $2 AND next_attempt_at_ms IS NOT NULL \
             ORDER BY webhook_id, id"
        );
        format!(
            "DELETE FROM webhook_event WHERE {} AND key_id = \
             (SELECT reference FROM idempotency_key WHERE digest = $3 AND accepted_at_ms IS NULL)",
            id_in_sql(&pending)[form]
        )
    };
    let postgres = delete(format!("= ANY (ARRAY({webhooks}))"), 0);
    let sqlite = delete(format!("IN ({webhooks})"), 1);
    Sql::per_backend("drop events of change", &postgres, &sqlite).in_index_order()
});

/// Writes the effect to the reservation. Returns false if the reservation has changed since the
/// claim.
async fn apply_effect(
    tx: &Transaction<'_>,
    effect: &ReservationEffect,
) -> Result<bool, StoreError> {
    match effect {
        ReservationEffect::Refused => Ok(true),
        ReservationEffect::Create(new) => {
            insert_reservation(tx, new).await?;
            Ok(true)
        }
        ReservationEffect::Change { after, busy_for_ms, .. } => {
            // List every field, so that a new one fails to compile until somebody decides whether a
            // change stores it.
            let Details {
                quantity,
                starts_at,
                ends_at,
                note,
                item_code: _,
                reserved_by: _,
                client_reference: _,
            } = &after.details;
            let values = vec![
                after.id.clone().into(),
                i64::from(*quantity).into(),
                starts_at.map(|t| t.micros()).into(),
                ends_at.map(|t| t.micros()).into(),
                note.clone().into(),
                after.version.into(),
                after.updated_at_ms.into(),
                (*busy_for_ms).into(),
                after.booking_id.clone().into(),
                after.differences.stored().into(),
            ];
            Ok(tx.execute(&CHANGE, values).await? > 0)
        }
        ReservationEffect::Cancel { id, at_ms } => {
            Ok(tx.execute(&CANCEL, vec![id.clone().into(), (*at_ms).into()]).await? > 0)
        }
        ReservationEffect::Delay { id, busy_for_ms } => {
            Ok(tx.execute(&DELAY, vec![id.clone().into(), (*busy_for_ms).into()]).await? > 0)
        }
    }
}

/// Inserts a reservation. Returns false if it exists: another worker was faster, and completing the
/// key fails as well.
pub(super) async fn insert_reservation(
    tx: &Transaction<'_>,
    new: &Reservation,
) -> Result<bool, StoreError> {
    let of_key: [(&str, Value); 5] = [
        ("id", new.id.clone().into()),
        ("account", new.account.clone().into()),
        ("status", Status::Confirmed.into()),
        ("created_at_ms", new.created_at_ms.into()),
        ("updated_at_ms", new.created_at_ms.into()),
    ];
    let (columns, values): (Vec<_>, Vec<_>) = of_key
        .into_iter()
        .chain(FIELDS.map(|(name, _)| name).into_iter().zip(new.fields()))
        .unzip();
    let mut insert = Query::insert();
    insert
        .into_table(reservation::Entity)
        .columns(columns.into_iter().chain(["confirmed_at_ms"]))
        .values_panic(values.into_iter().map(Expr::val).chain([tx.now()]));
    insert.on_conflict(OnConflict::new().do_nothing().to_owned());
    Ok(tx.execute_built(WRITE_RESERVATION, &insert).await? > 0)
}
