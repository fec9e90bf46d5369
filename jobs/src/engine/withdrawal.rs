//! Cancels a reservation whose booking or change waits for approval.
//!
//! Only the holder of the undecided key's lease may cancel its booking. So the withdrawal is
//! committed first, and whoever holds the lease carries it out. If the booking is confirmed before,
//! the withdrawal becomes an ordinary cancellation.

use std::time::Duration;

use entity::database::StoreError;
use entity::key::Record;
use entity::lifecycle::OrderId;
use entity::tables::reservation::{self, Status};
use entity::tables::standing_booking::NotCancelledReason;
use entity::tables::{standing_booking, withdrawal};
use futures_util::future::join_all;
use uuid::Uuid;

use super::cancel::CancellationOutcome;
use super::cancel::WithdrawnBy;
use super::closed_order::ESCALATE_AFTER_MS;
use super::settle::Settler;
use super::settle::policy::{Trigger, pause_ms};
use crate::process::boot_clock::{BootInstant, millis};

impl Settler {
    /// Whether a booking can wait for approval with this protocol. That is true of every mapping,
    /// because any of its expressions may yield `pending`.
    pub fn supports_approvals(&self) -> bool {
        let properties = self.raw_adapter().properties();
        properties.decides_later || properties.is_mapping
    }

    /// Withdraws a request that waits for approval, and cancels its reservation. It tries for
    /// `ANSWER_WITHIN`, and returns `Busy` if the booking system refuses while it still decides.
    /// Run it in a task of its own, like [`Settler::run`].
    ///
    /// # Errors
    /// [`StoreError`]: the withdrawal may be stored. Then the release job carries it out.
    pub async fn withdraw_and_cancel(
        &self,
        key: &Record,
        by: WithdrawnBy,
    ) -> Result<CancellationOutcome, StoreError> {
        let keys = self.keys();
        let settings = self.settings();
        let within_ms = millis(settings.answer_within);
        let lease_ms = millis(settings.lease);
        let ends_request = by == WithdrawnBy::Client
            || withdrawal::find(keys.db(), &key.reservation_id).await?.is_none();
        let request = withdrawal::request(keys.db(), key, within_ms).await?;
        let began = BootInstant::now();
        let mut pauses = 0;
        while let Some(key) = keys.find_awaiting_approval(&request.reservation_id).await? {
            let refused_ms =
                keys.find_approval_row(&key).await?.and_then(|row| row.refused_wish_ms);
            if refused_ms >= Some(request.wished_at_ms) {
                if ends_request {
                    withdrawal::delete_unless_renewed(keys.db(), &request).await?;
                }
                return Ok(CancellationOutcome::Busy);
            }
            if pauses > 0 {
                let pause = Duration::from_millis(pause_ms(1, pauses));
                if began.elapsed() + pause >= settings.answer_within {
                    return Ok(CancellationOutcome::Pending);
                }
                tokio::time::sleep(pause).await;
            }
            pauses += 1;
            let token = Uuid::new_v4().to_string();
            let sent_at = BootInstant::now();
            if let Some(leased) = keys.lease_now(&key, token, lease_ms).await? {
                Box::pin(self.run(leased, sent_at, Trigger::Recovery { rebook: false })).await;
            }
        }
        Ok(match self.finish_withdrawal(&request).await? {
            CancellationOutcome::Busy | CancellationOutcome::NotSent(_) => {
                CancellationOutcome::Pending
            }
            end => end,
        })
    }

    /// Withdraws the closed order's creations that wait for approval, without waiting for their
    /// next recheck.
    pub async fn withdraw_pending_approvals(&self, order: &OrderId) -> Result<(), StoreError> {
        let withdraw = async |key: Record| {
            if self.keys().awaits_approval(&key).await? {
                self.withdraw_and_cancel(&key, WithdrawnBy::Service).await?;
            }
            Ok(())
        };
        let keys = self.keys().unsettled_keys_of_order(order).await?;
        join_all(keys.into_iter().map(withdraw)).await.into_iter().collect()
    }

    /// Whether a change of this reservation still waits for approval, and the booking system has
    /// refused to withdraw it since the order was last closed.
    pub(super) async fn was_withdrawal_refused(
        &self,
        order: &OrderId,
        id: &str,
    ) -> Result<bool, StoreError> {
        let Some(key) = self.keys().find_awaiting_approval(id).await? else { return Ok(false) };
        let refused_ms =
            self.keys().find_approval_row(&key).await?.and_then(|row| row.refused_wish_ms);
        let closed = self.keys().closed_order(order).await?;
        Ok(closed.is_some_and(|it| refused_ms >= it.last_closed_at_ms.or(Some(it.closed_at_ms))))
    }

    /// Finishes a stored withdrawal for the release job. It does nothing while the key waits for
    /// approval, because the key's worker withdraws it then.
    pub(crate) async fn finish_withdrawal_after_decision(
        &self,
        request: &withdrawal::Model,
    ) -> Result<(), StoreError> {
        if self.keys().find_awaiting_approval(&request.reservation_id).await?.is_none() {
            self.finish_withdrawal(request).await?;
        }
        Ok(())
    }

    /// Finishes a withdrawal whose key no longer waits, by cancelling its booking if there is one.
    /// If the booking system refuses, the booking is listed for an operator before the withdrawal
    /// is deleted, so a crash cannot hide it.
    async fn finish_withdrawal(
        &self,
        request: &withdrawal::Model,
    ) -> Result<CancellationOutcome, StoreError> {
        let db = self.keys().db();
        let id = &request.reservation_id;
        // Read the key before the reservation, so that a booking that completes in between shows in
        // at least one read.
        let may_book = match self.keys().find_creation(&request.account, id).await? {
            Some(creation) => !self.try_withdraw_creation(&creation).await?,
            None => false,
        };
        let end = match reservation::find(db, &request.account, id).await? {
            Some(booked) if booked.status == Status::Confirmed => {
                self.cancel_confirmed(&booked).await?
            }
            None if may_book => return Ok(CancellationOutcome::Pending),
            Some(_) | None => CancellationOutcome::Done,
        };
        match end {
            CancellationOutcome::Done => withdrawal::delete_unless_renewed(db, request).await?,
            CancellationOutcome::Refused(_) => {
                standing_booking::store(db, None, id, NotCancelledReason::Refused).await?;
                withdrawal::delete_unless_renewed(db, request).await?;
            }
            CancellationOutcome::NotSent(_)
            | CancellationOutcome::Busy
            | CancellationOutcome::Pending => {
                let why = NotCancelledReason::Retrying { list_in_ms: ESCALATE_AFTER_MS };
                standing_booking::store(db, None, id, why).await?;
            }
        }
        Ok(end)
    }
}
