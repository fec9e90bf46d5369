//! Resolve: an operator settles an `outcome_unknown` key. Each resolution stores an audit entry in
//! the same commit.

use super::approval::FORGET;
use super::finalize::{KeyToFinalize, ReservationEffect};
use super::fragments::UNKNOWN_AND_IDLE;
use super::outcomes::run_and_list_if_accepted;
use super::{Keys, Transition};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{COLUMNS, Event, REPORTED_CREATED, Record, StoredResponse};
use crate::tables::operator_action::OperatorAction;

statement!(
    RELEASE = Event::Release.as_str(),
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, looks = 0, \
     parked_at_ms = NULL, unchecked_refusal = NULL, unsent_cause = NULL, \
     doubted_reference = NULLIF(doubted_reference, '{REPORTED_CREATED}'), \
     maybe_sent_until_ms = NULL, next_look_at_ms = {{now}} + $3, expires_at_ms = {{now}} + $4 \
     WHERE {UNKNOWN_AND_IDLE} AND {} RETURNING {}",
    Event::Release.state_filter(),
    *COLUMNS
);

statement!(
    LOOK_AGAIN = "look again",
    "UPDATE idempotency_key SET next_look_at_ms = {{now}} WHERE {UNKNOWN_AND_IDLE}"
);

impl Keys {
    /// Makes the key's recheck due now, at an operator's request.
    ///
    /// # Errors
    /// [`StoreError`]: read the key again to see what happened.
    pub async fn look_again(
        &self,
        seen: &Record,
        action: &OperatorAction,
    ) -> Result<Transition, StoreError> {
        let tx = self.db.begin().await?;
        if tx.execute(&LOOK_AGAIN, vec![seen.reference.clone().into(), seen.attempt.into()]).await?
            == 0
        {
            tx.rollback().await?;
            return Ok(Transition::NotApplied);
        }
        action.write(&tx, seen).await?;
        tx.commit().await?;
        Ok(Transition::Applied)
    }

    /// The operator says "not booked": the key is released, and earlier requests to the booking
    /// system no longer count. With `final_check_in_ms` the release becomes final only after a
    /// final check, otherwise immediately.
    ///
    /// # Errors
    /// [`StoreError`]: read the key again to see what happened.
    pub async fn resolve_not_booked(
        &self,
        seen: &Record,
        final_check_in_ms: Option<i64>,
        retention_ms: i64,
        action: &OperatorAction,
    ) -> Result<Transition, StoreError> {
        let expires_in_ms = if final_check_in_ms.is_some() { None } else { Some(retention_ms) };
        let values = vec![
            seen.reference.clone().into(),
            seen.attempt.into(),
            final_check_in_ms.into(),
            expires_in_ms.into(),
        ];
        let tx = self.db.begin().await?;
        let released = run_and_list_if_accepted(&tx, &RELEASE, values).await?;
        tx.execute(&FORGET, vec![seen.digest.into()]).await?;
        action.write(&tx, seen).await?;
        released.commit_if_applied(tx).await
    }

    /// The operator says what the booking system has done. The response is stored as if the booking
    /// system had given it.
    ///
    /// # Errors
    /// [`StoreError`]: read the key again to see what happened.
    pub async fn resolve_with_response(
        &self,
        seen: &Record,
        response: &StoredResponse,
        effect: &ReservationEffect,
        retention_ms: i64,
        action: &OperatorAction,
    ) -> Result<Transition, StoreError> {
        self.complete(&KeyToFinalize::Operator(seen, action), response, effect, retention_ms).await
    }
}
