//! Cancellations that no `DELETE` carries: those of a request that was never booked, of an
//! operator, and of a closed order.

use std::sync::Arc;

use entity::database::StoreError;
use entity::key::{Fingerprint, KeyDigest, Operation, Record, State};
use entity::lifecycle::{
    ClaimMode, ClaimResult, CommitDecision, Effect, NewKey, OrderCheck, OrderId, Precondition,
    Transition,
};
use entity::tables::reservation::{self, Reservation};
use futures_util::future::join_all;
use tokio::time::timeout;
use uuid::Uuid;

use super::representation;
use super::settle::policy::Trigger;
use super::settle::{Outcome, Promise, SHORT_PAUSE, Settler};
use crate::booking::Refusal;
use crate::booking::adapter::Fault;
use crate::gate::{Kind, Lane, Priority};
use crate::process::boot_clock::{BootInstant, millis};

/// The cancellations of one order that are under way at once.
const AT_ONCE: u64 = 32;

/// How a cancellation ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Cancelled {
    Done,
    Refused(Refusal),
    /// No cancellation reached the booking system.
    NotSent(Fault),
    /// The reservation has changed since it was read, or a change of it is not settled.
    Busy,
    /// The outcome is not known yet. The release job goes on.
    Pending,
}

/// What a closed order still has.
#[derive(Debug)]
pub struct LeftOfOrder {
    /// Its confirmed reservations, or some of them.
    pub confirmed: Vec<Reservation>,
    /// Its key may still book, or it has more reservations.
    pub has_more: bool,
}

#[doc(hidden)]
impl Settler {
    /// Makes sure that the key of this `creation` books nothing any more. Returns false if it still
    /// may.
    ///
    /// A key that is finally released, or marked as not sent, gets a stored refusal. Otherwise a
    /// late retry or its worker would book what the caller has cancelled.
    ///
    /// # Errors
    /// [`StoreError`]: the refusal may be stored.
    pub async fn withdraw(&self, creation: &Record) -> Result<bool, StoreError> {
        let (keys, settings) = (self.keys(), self.settings());
        let detail = Some("The reservation was cancelled before it was booked.".into());
        let refusal = Refusal { detail, ..Refusal::default() };
        let response = representation::refusal_of(creation, &settings.public_base, &refusal);
        let retention_ms = millis(settings.retention);
        let stored = match creation.state {
            State::Completed { .. } => return Ok(true),
            State::Released { next_check_at_ms: None, .. } => {
                keys.find_late(creation, &response, &Effect::Refused, retention_ms).await?
            }
            State::InProgress { .. } => {
                keys.refuse_unsent(creation, &response, retention_ms).await?
            }
            State::Released { .. } | State::OutcomeUnknown { .. } => Transition::NotApplied,
        };
        Ok(stored == Transition::Applied)
    }

    /// Cancels a confirmed reservation as `DELETE` does, under the same key. Run it in a task of its
    /// own, as [`Settler::run`].
    ///
    /// # Errors
    /// [`StoreError`]: the claim may be stored. Then the release job sends the cancellation.
    pub async fn cancel(&self, reservation: &Reservation) -> Result<Cancelled, StoreError> {
        let Reservation { account, id, version, .. } = reservation;
        // As for a request, the turn comes before the claim. So no key waits without a send.
        let lane = Lane::new(account, &reservation.details.item_code, Kind::Send);
        let mut ticket = self.gate().line_up(lane, Priority::Settling);
        if timeout(self.settings().answer_within, ticket.wait()).await != Ok(true) {
            let retry_after_s = self.gate().retry_after_s();
            return Ok(Cancelled::NotSent(Fault::NoTurn { retry_after_s }));
        }
        let request = b"null".to_vec();
        let key = Arc::new(NewKey {
            digest: KeyDigest::of(account, Operation::Cancel, id),
            account: account.clone(),
            operation: Operation::Cancel,
            fingerprints: Fingerprint::all(Operation::Cancel, Some(id), &request),
            request,
            reservation_id: id.clone(),
            reference: Uuid::now_v7().to_string(),
            lease_token: Uuid::new_v4().to_string(),
            lease_ms: millis(self.settings().lease),
            precondition: Some(Precondition::Cancel { version: Some(*version) }),
            trace: None,
        });
        let (sent_at, decision) = (BootInstant::now(), CommitDecision::default());
        let leased = match self.keys().claim_key(&key, None, ClaimMode::Insert, &decision).await? {
            ClaimResult::Leased(leased) => leased,
            ClaimResult::Completed { response, .. } if response.status == 204 => {
                return Ok(Cancelled::Done);
            }
            ClaimResult::PreconditionFailed => return Ok(Cancelled::Busy),
            _ => return Ok(Cancelled::Pending),
        };
        let ended = self
            .run_claim(leased, sent_at, Trigger::Request, Some(ticket), Promise::default())
            .await;
        Ok(match ended.outcome {
            Outcome::Completed(_) => Cancelled::Done,
            Outcome::CancellationRefused(refusal) => Cancelled::Refused(refusal),
            Outcome::Unclaimed(why) => {
                Cancelled::NotSent(ended.unclaimed_for.unwrap_or(why.into()))
            }
            Outcome::Released | Outcome::Pending | Outcome::LeaseLost => Cancelled::Pending,
        })
    }

    /// Withdraws the key of an order that is closed already, and finds what is left to cancel.
    pub async fn left_of_order(&self, order: &OrderId) -> Result<LeftOfOrder, StoreError> {
        // The key is read first. If it books between the two reads, it still counts as open.
        let may_book = match self.keys().find(&order.digest()).await? {
            Some(key) if !key.is_expired() => !self.withdraw(&key).await?,
            Some(_) | None => false,
        };
        let (db, OrderId { account, number }) = (self.keys().db(), order);
        let confirmed = reservation::confirmed_of_order(db, account, number, AT_ONCE).await?;
        Ok(LeftOfOrder { has_more: may_book || confirmed.len() as u64 == AT_ONCE, confirmed })
    }

    /// The release job's part for a closed order. It comes again until each booking is cancelled,
    /// or the booking system has refused that.
    pub(crate) async fn cancel_order(&self, check: &OrderCheck) -> Result<(), StoreError> {
        let LeftOfOrder { mut confirmed, has_more } = self.left_of_order(&check.order).await?;
        let count = confirmed.len();
        confirmed.retain(|Reservation { account, details, .. }| {
            let lane = Lane::new(account, &details.item_code, Kind::Send);
            self.gate().item_held_for(lane) <= SHORT_PAUSE
        });
        let has_more = has_more || confirmed.len() < count;
        let ends = join_all(confirmed.iter().map(|reservation| self.cancel(reservation))).await;
        let is_refused = |end: &_| matches!(end, Ok(Cancelled::Refused(_)));
        let is_final = |end: &_| is_refused(end) || matches!(end, Ok(Cancelled::Done));
        // A full batch of refusals would come up for ever.
        let is_stuck = ends.len() as u64 == AT_ONCE && ends.iter().all(is_refused);
        if (!has_more && ends.iter().all(is_final)) || is_stuck {
            self.keys().end_order_checks(check).await?;
        }
        ends.into_iter().try_for_each(|end| end.map(drop))
    }
}
