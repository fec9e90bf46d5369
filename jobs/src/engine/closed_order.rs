//! The check of a closed order: it withdraws what may still book, and cancels what is booked.
//!
//! The request that closes the order makes the first check, and the release job the later ones.
//! [`CancellationProgress::of_order`] decides for both whether another check follows.
//!
//! 1. The request closes the order, in a commit of its own. From then on no creation with its
//!    number is claimed, and the release job takes steps 2 to 5 if the request does not finish them.
//! 2. It reads the order's own key, and the unsettled keys of `POST /reservations` with its number.
//!    A key that was not sent gets a stored refusal. Any other unsettled key may still book.
//! 3. It reads the confirmed reservations. They come after the keys, so a booking that is stored
//!    meanwhile shows in one of the two reads.
//! 4. It cancels each reservation under the key that its `DELETE` would use.
//! 5. `CancellationProgress::of_order` decides whether another check follows. The caller gets 204
//!    only if no key may book and every booking is cancelled.
//!
//! A booking that is left gets a row in `standing_booking` before the checks end. The list *Needs a
//! person* and its gauge begin with that small table, so they read no finished order.
//! Why a cancellation failed is in `failed_cancellation`, because its key does not stay.

use entity::database::StoreError;
use entity::lifecycle::{OrderCheck, OrderId};
use entity::tables::reservation::{self, Reservation};
use entity::tables::standing_booking;
use entity::tables::standing_booking::NotCancelledReason;
use futures_util::future::join_all;

use super::cancel::CancellationOutcome;
use super::settle::{MAX_PROBE_WAIT, Settler};
use crate::booking::adapter::Fault;
use crate::limiter::Lane;

/// The most bookings of one order that a check cancels concurrently.
const BATCH_SIZE: usize = 32;

/// The release job waits this long before its first check of an order, so that whoever has closed
/// it can finish first.
pub const FIRST_CHECK_DELAY_MS: i64 = 2000;

/// A cancellation that has not succeeded after this time is listed for an operator. The retries go
/// on.
pub(super) const ESCALATE_AFTER_MS: i64 = 60_000;

/// The bookings and keys of a closed order that remain to be cancelled.
#[derive(Debug)]
pub struct OrderRemainder {
    /// The order's confirmed reservations, up to one batch.
    pub confirmed: Vec<Reservation>,
    /// A key of the order may still book.
    pub may_book: bool,
}

/// How far the cancellation of a booking, or of a whole order, has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CancellationProgress {
    Cancelled,
    /// The booking system refused, so a booking stays active and retries would not help.
    Refused,
    /// The release job checks again.
    InProgress,
}

impl CancellationProgress {
    /// Combines the results of an order's cancellations. `bookings` has one for each of
    /// [`OrderRemainder::confirmed`].
    pub fn of_order(bookings: &[Self], may_book: bool) -> Self {
        // After a full batch, check again for more bookings. If all were refused, stop, because the
        // next check would read the same batch.
        let has_more = bookings.len() == BATCH_SIZE && bookings.contains(&Self::Cancelled);
        if may_book || has_more || bookings.contains(&Self::InProgress) {
            Self::InProgress
        } else if bookings.contains(&Self::Refused) {
            Self::Refused
        } else {
            Self::Cancelled
        }
    }
}

impl Settler {
    /// Withdraws the keys of a closed order, and finds what is left to cancel.
    ///
    /// This includes every `POST /reservations` with the order's number.
    pub async fn withdraw_and_find_remainder(
        &self,
        order: &OrderId,
    ) -> Result<OrderRemainder, StoreError> {
        // Read the keys before the reservations, so that a booking that completes in between shows
        // in at least one read.
        let digest = order.digest();
        let own = self.keys().find(&digest).await?.filter(|key| !key.is_expired());
        let mut keyed = self.keys().unsettled_keys_of_order(order).await?;
        keyed.retain(|key| key.digest != digest);
        let mut may_book = false;
        for key in own.iter().chain(&keyed) {
            may_book |= !self.try_withdraw_creation(key).await?;
        }
        let db = self.keys().db();
        let OrderId { account, number } = order;
        let confirmed =
            reservation::confirmed_of_order(db, account, number, BATCH_SIZE as u64).await?;
        Ok(OrderRemainder { confirmed, may_book })
    }

    /// Stores the result of a check. It first lists the bookings that are still active, so that a
    /// crash cannot end the checks and hide them from operators.
    ///
    /// # Errors
    /// [`StoreError`]: the release job checks the order once more.
    pub async fn store_order_check_result(
        &self,
        check: &OrderCheck,
        left: &OrderRemainder,
        bookings: &[CancellationProgress],
    ) -> Result<(), StoreError> {
        let db = self.keys().db();
        for (Reservation { id, .. }, progress) in left.confirmed.iter().zip(bookings) {
            match progress {
                CancellationProgress::Cancelled => {}
                CancellationProgress::InProgress => {
                    let why = NotCancelledReason::Retrying { list_in_ms: ESCALATE_AFTER_MS };
                    standing_booking::store(db, Some(check), id, why).await?
                }
                CancellationProgress::Refused
                    if standing_booking::was_refused(db, check, id).await? => {}
                CancellationProgress::Refused => {
                    tracing::warn!(
                        reservation = id,
                        "the booking system refused to cancel a closed order, so its booking \
                         stands; see `reservation-ctl attention list`"
                    );
                    standing_booking::store(db, Some(check), id, NotCancelledReason::Refused)
                        .await?;
                }
            }
        }
        match CancellationProgress::of_order(bookings, left.may_book) {
            CancellationProgress::Cancelled => self.keys().store_order_cancelled(check).await,
            CancellationProgress::Refused => self.keys().end_order_checks(check).await,
            CancellationProgress::InProgress => {
                // An order without a booking has the short pause already.
                let is_failing = bookings.contains(&CancellationProgress::InProgress);
                if bookings.is_empty() || is_failing {
                    return Ok(());
                }
                self.keys().shorten_order_pause(check).await
            }
        }
    }

    /// Checks a closed order for the release job, and cancels its remaining bookings. Returns
    /// what became of each.
    pub(crate) async fn cancel_order(
        &self,
        check: &OrderCheck,
    ) -> Result<Vec<CancellationProgress>, StoreError> {
        let left = self.withdraw_and_find_remainder(&check.order).await?;
        self.cancel_remainder(check, &left).await
    }

    /// Closes an order for an operator, and makes its first check.
    ///
    /// # Errors
    /// [`StoreError`]: the order may be closed. Then the release job checks it.
    pub(crate) async fn close_and_cancel_order(
        &self,
        order: &OrderId,
    ) -> Result<CancellationProgress, StoreError> {
        let mut spellings = Vec::new();
        for check in self.keys().close_order(order, FIRST_CHECK_DELAY_MS).await? {
            let left = self.withdraw_and_find_remainder(&check.order).await?;
            let bookings = self.cancel_remainder(&check, &left).await?;
            spellings.push(CancellationProgress::of_order(&bookings, left.may_book));
        }
        Ok(CancellationProgress::of_order(&spellings, false))
    }

    async fn cancel_remainder(
        &self,
        check: &OrderCheck,
        left: &OrderRemainder,
    ) -> Result<Vec<CancellationProgress>, StoreError> {
        let ends =
            join_all(left.confirmed.iter().map(|one| self.cancel_unless_blocked(check, one))).await;
        let bookings = ends.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.store_order_check_result(check, left, &bookings).await?;
        Ok(bookings)
    }

    async fn cancel_unless_blocked(
        &self,
        check: &OrderCheck,
        booked: &Reservation,
    ) -> Result<CancellationProgress, StoreError> {
        // Do not repeat a refused cancellation. Another key may keep the checks going for days, and
        // each refusal sends a webhook event.
        if standing_booking::was_refused(self.keys().db(), check, &booked.id).await? {
            return Ok(CancellationProgress::Refused);
        }
        if self.was_withdrawal_refused(&check.order, &booked.id).await? {
            return Ok(CancellationProgress::InProgress);
        }
        let lane = Lane::of_cancellations(&booked.account, &booked.details.item_code);
        if self.limiter().item_blocked_for(lane) > MAX_PROBE_WAIT {
            let retry_after_s = self.limiter().retry_after_s();
            self.record_cancellation_if_failed(
                &booked.id,
                CancellationOutcome::NotSent(Fault::NoTurn { retry_after_s }),
            )
            .await;
            return Ok(CancellationProgress::InProgress);
        }
        Ok(match self.cancel_or_withdraw(booked).await? {
            CancellationOutcome::Done => CancellationProgress::Cancelled,
            CancellationOutcome::Refused(_) => CancellationProgress::Refused,
            CancellationOutcome::NotSent(_)
            | CancellationOutcome::Busy
            | CancellationOutcome::Pending => CancellationProgress::InProgress,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::BATCH_SIZE;
    use super::CancellationProgress::{self, Cancelled, InProgress, Refused};

    #[test]
    fn the_checks_end_when_another_one_could_do_nothing() {
        let full = |first, others| [vec![first], vec![others; BATCH_SIZE - 1]].concat();
        for (bookings, expected) in [
            (vec![], Cancelled),
            (vec![Cancelled, Cancelled], Cancelled),
            (vec![Cancelled, Refused], Refused),
            (vec![Cancelled, InProgress], InProgress),
            (vec![Refused, InProgress], InProgress),
            (full(Cancelled, Cancelled), InProgress),
            (full(Cancelled, Refused), InProgress),
            (full(InProgress, Refused), InProgress),
            (full(Refused, Refused), Refused),
        ] {
            assert_eq!(CancellationProgress::of_order(&bookings, false), expected, "{bookings:?}");
            assert_eq!(CancellationProgress::of_order(&bookings, true), InProgress, "{bookings:?}");
        }
    }
}
