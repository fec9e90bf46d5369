//! Withdraws requests that were never sent, and cancels reservations for operators and the release
//! job.

use std::sync::Arc;

use entity::database::StoreError;
use entity::key::{Fingerprint, KeyDigest, Operation, Record, State, StoredResponse};
use entity::lifecycle::{
    ClaimMode, ClaimResult, CommitDecision, NewKey, Precondition, ReservationEffect, Transition,
};
use entity::tables::change_history;
use entity::tables::reservation::{self, Reservation};
use serde::Deserialize;
use tokio::time::timeout;
use uuid::Uuid;

use super::representation;
pub use super::settle::CancellationOutcome;
use super::settle::policy::Trigger;
use super::settle::{AttemptSetup, Settler};
use crate::booking::adapter::Fault;
use crate::booking::{Reason, Refusal};
use crate::limiter::{Lane, Priority};
use crate::process::boot_clock::{BootInstant, millis};

/// Who asks to withdraw a request that waits for approval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WithdrawnBy {
    /// The client's `DELETE`. After a refusal it hears that nothing was done, so an earlier
    /// withdrawal is deleted too.
    Client,
    /// An operator or the check of a closed order. A refusal leaves an earlier withdrawal stored.
    Service,
}

/// The key under which a reservation is cancelled, whoever asks for it. `DELETE` is idempotent by
/// itself, so the reservation's id serves as its key.
#[derive(Debug)]
pub struct CancelKey {
    pub digest: KeyDigest,
    /// The canonical form (RFC 8785) of a request without a body: `null`.
    pub body: Vec<u8>,
    pub fingerprints: Vec<Fingerprint>,
}

impl CancelKey {
    pub fn of(account: &str, id: &str) -> Self {
        let body = b"null".to_vec();
        let fingerprints = Fingerprint::all(Operation::Cancel, Some(id), &body);
        Self { digest: KeyDigest::of(account, Operation::Cancel, id), body, fingerprints }
    }
}

/// Returns the refusal in the stored response to a cancellation, or `None` for a 204.
pub fn parse_cancellation_refusal(status: u16, body: &[u8]) -> Option<Refusal> {
    #[derive(Default, Deserialize)]
    struct Stored {
        reason: Option<Reason>,
        reason_text: Option<String>,
    }
    (status != StoredResponse::CANCELLED).then(|| {
        let Stored { reason, reason_text } = serde_json::from_slice(body).unwrap_or_default();
        Refusal { reason, reason_text, ..Refusal::default() }
    })
}

fn stored_status(key: &Record) -> Option<u16> {
    match &key.state {
        State::Completed { response, .. } => Some(response.status),
        State::InProgress { .. } | State::Released { .. } | State::OutcomeUnknown { .. } => None,
    }
}

impl Settler {
    /// Stops this `creation` from booking later. Returns false if it may still book.
    ///
    /// A key that is finally released, or marked as not sent, gets a stored refusal. Otherwise a
    /// late retry or its worker would book what the caller has cancelled.
    ///
    /// # Errors
    /// [`StoreError`]: the refusal may be stored.
    pub async fn try_withdraw_creation(&self, creation: &Record) -> Result<bool, StoreError> {
        let keys = self.keys();
        let settings = self.settings();
        let response = representation::rejected_for_key(
            creation,
            &settings.public_base,
            &Refusal::withdrawn(),
        );
        let retention_ms = millis(settings.retention);
        let stored = match &creation.state {
            State::Completed { response, .. } if response.status == StoredResponse::BOOKED => {
                return Ok(true);
            }
            State::Completed { .. } => return self.has_durable_refusal(creation).await,
            State::Released { next_check_at_ms: None, .. } => {
                keys.find_late(creation, &response, &ReservationEffect::Refused, retention_ms)
                    .await?
            }
            State::InProgress { .. } => {
                keys.refuse_unsent(creation, &response, retention_ms).await?
            }
            State::Released { .. } | State::OutcomeUnknown { .. } => return Ok(false),
        };
        if stored == Transition::Applied {
            return Ok(true);
        }
        // Another cancellation may have stored its refusal first.
        match keys.find_by_reference(&creation.reference).await? {
            Some(now) if stored_status(&now) == Some(StoredResponse::REFUSED) => {
                self.has_durable_refusal(&now).await
            }
            Some(_) | None => Ok(false),
        }
    }

    /// Whether a promotion can no longer undo the response that was read in `completed`. A standby
    /// that lacks the refusal would book the request.
    async fn has_durable_refusal(&self, completed: &Record) -> Result<bool, StoreError> {
        self.keys().wait_for_standby().await?;
        // Read again, because that write may have reached a standby that was promoted meanwhile.
        let now = self.keys().find_by_reference(&completed.reference).await?;
        Ok(now.is_some_and(|now| stored_status(&now) == stored_status(completed)))
    }

    /// Stores a refusal for a `change` that is marked as not sent, so that a cancellation can claim
    /// its reservation. Returns false if the change lacks that mark, because it may have been sent.
    ///
    /// # Errors
    /// [`StoreError`]: the refusal may be stored.
    pub async fn try_withdraw_unsent_change(&self, change: &Record) -> Result<bool, StoreError> {
        let refusal = Refusal::change_withdrawn();
        let response =
            representation::rejected_for_key(change, &self.settings().public_base, &refusal);
        let kept_ms = millis(self.settings().retention);
        Ok(self.keys().refuse_unsent(change, &response, kept_ms).await? == Transition::Applied)
    }

    /// Cancels a confirmed reservation as `DELETE` does, under the same key. Run it in a task of
    /// its own, as [`Settler::run`].
    ///
    /// # Errors
    /// [`StoreError`]: the claim may be stored. Then the release job sends the cancellation.
    pub(crate) async fn cancel_or_withdraw(
        &self,
        reservation: &Reservation,
    ) -> Result<CancellationOutcome, StoreError> {
        if let Some(change) = self.keys().find_awaiting_approval(&reservation.id).await? {
            return self.withdraw_and_cancel(&change, WithdrawnBy::Service).await;
        }
        self.cancel_confirmed(reservation).await
    }

    /// Lets the stored refusal of a cancellation expire if the reservation has changed since. A
    /// booking that was too late to cancel may have moved to next month. Returns whether it has.
    ///
    /// # Errors
    /// [`StoreError`]: the refusal may still be stored.
    pub async fn end_outdated_refusal(&self, digest: &KeyDigest) -> Result<bool, StoreError> {
        let Some(key) = self.keys().find(digest).await? else { return Ok(false) };
        let State::Completed { response, .. } = &key.state else { return Ok(false) };
        let history = change_history::of(self.keys().db(), &key.reservation_id).await?;
        let is_outdated =
            response.status == StoredResponse::REFUSED && history.changed_at_ms > key.created_at_ms;
        if is_outdated {
            self.keys().expire_refused_cancellation(digest).await?;
        }
        Ok(is_outdated)
    }

    pub(super) async fn cancel_confirmed(
        &self,
        reservation: &Reservation,
    ) -> Result<CancellationOutcome, StoreError> {
        let Reservation { account, id, version, .. } = reservation;
        // Withdraw an unsent change only if the reservation still has the expected version. Read
        // the version after the key, because it cannot change while that key is unsettled.
        if let Some(change) = self.keys().find_unsettled_change(id).await?
            && self.keys().is_unsent_change(&change).await?
            && let Some(current) = reservation::find(self.keys().db(), account, id).await?
            && current.version == *version
        {
            self.try_withdraw_unsent_change(&change).await?;
        }
        // Wait for the slot before the claim, as a request does, so that a crash during the wait
        // leaves no key.
        let lane = Lane::of_cancellations(account, &reservation.details.item_code);
        let mut place = self.limiter().enqueue(lane, Priority::Settling);
        if timeout(self.settings().answer_within, place.wait()).await != Ok(true) {
            let retry_after_s = self.limiter().retry_after_s();
            return Ok(self
                .record_cancellation_if_failed(
                    id,
                    CancellationOutcome::NotSent(Fault::NoTurn { retry_after_s }),
                )
                .await);
        }
        let CancelKey { digest, body, fingerprints } = CancelKey::of(account, id);
        self.end_outdated_refusal(&digest).await?;
        let key = Arc::new(NewKey {
            digest,
            other_case: None,
            order: None,
            account: account.clone(),
            operation: Operation::Cancel,
            fingerprints,
            request: body,
            reservation_id: id.clone(),
            reference: Uuid::now_v7().to_string(),
            lease_token: Uuid::new_v4().to_string(),
            lease_ms: millis(self.settings().lease),
            precondition: Some(Precondition::Cancel { version: Some(*version) }),
            trace: None,
        });
        let sent_at = BootInstant::now();
        let decision = CommitDecision::default();
        let leased = match self.keys().claim(&key, None, ClaimMode::Insert, &decision).await? {
            ClaimResult::Leased(leased) => leased,
            ClaimResult::Completed { response, .. } => {
                let refusal = parse_cancellation_refusal(response.status, &response.body);
                return Ok(self
                    .record_cancellation_if_failed(
                        id,
                        refusal.map_or(CancellationOutcome::Done, CancellationOutcome::Refused),
                    )
                    .await);
            }
            ClaimResult::PreconditionFailed => {
                return Ok(self.record_cancellation_if_failed(id, CancellationOutcome::Busy).await);
            }
            _ => return Ok(CancellationOutcome::Pending),
        };
        let ended = self
            .run_attempt(leased, sent_at, Trigger::Request, Some(place), AttemptSetup::default())
            .await;
        Ok(CancellationOutcome::of(&ended.outcome))
    }
}
