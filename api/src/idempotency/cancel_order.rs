//! `POST /reservations/cancel` (`docs/reference/http-api.md#cancel-an-order`).
//!
//! The order is closed first, in a commit of its own. From then on the release job finishes what
//! this request cannot, even if its caller never returns.

use std::sync::Arc;

use entity::lifecycle::OrderId;
use entity::tables::reservation::Reservation;
use futures_util::future::join_all;
use jobs::engine::cancel::{CancelKey, refusal_in};
use jobs::engine::closed_order::Progress;
use jobs::engine::representation;

use super::keyed::KeyedRequest;
use super::problems::{outcome_pending_soon, refused};
use super::response::{Content, KeyedResponse};
use super::{approval, unheard_refusal};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// The release job waits this long before its first check of the order, so that this request can
/// finish first.
const HEAD_START_MS: i64 = 2000;

/// Closes the order and cancels its bookings. Responds with 204 once no booking is active and
/// `ensure` can never make one.
pub(crate) async fn close_and_cancel(
    service: &Arc<Service>,
    order: OrderId,
) -> Result<KeyedResponse, Problem> {
    // Apply the rate limit for new keys, because a closed order is stored permanently.
    service.admit(&order.account, order.digest())?;
    let settler = service.settler.clone();
    let closed = service.storage(async move {
        let check = settler.keys().close_order(&order, HEAD_START_MS).await?;
        Ok((check, settler.left_of_order(&order).await?))
    });
    let (check, mut left) = closed.await?;
    if left.may_book && service.settler.may_wait() {
        let settler = service.settler.clone();
        let order = check.order.clone();
        let withdrawn = approval::in_time(service, async move {
            settler.withdraw_order(&order).await?;
            settler.left_of_order(&order).await
        });
        left = withdrawn.await.unwrap_or(left);
    }

    let ends = join_all(left.confirmed.iter().map(|booked| cancel(service, booked))).await;
    let bookings: Vec<_> = ends.iter().map(progress).collect();
    let order = Progress::of_order(&bookings, left.may_book);
    let cancellations: Vec<_> =
        left.confirmed.iter().map(|booked| CancelKey::of(&booked.account, &booked.id)).collect();
    let settler = service.settler.clone();
    // If this fails, the release job checks the order once more.
    let stored = async move { settler.end_order_check(&check, &left, &bookings).await };
    let _ = service.storage(stored).await;

    let (refusals, others): (Vec<_>, Vec<_>) =
        ends.into_iter().filter_map(Result::err).partition(is_refusal);
    // Stored refusals stay while another problem hides them. Otherwise two refused bookings could
    // begin new cancellations alternately, and the caller would never get its 422.
    if others.is_empty() && !refusals.is_empty() {
        for key in cancellations {
            unheard_refusal::end(service, key.digest).await.map_err(goes_on)?;
        }
    }
    match others.into_iter().map(goes_on).chain(refusals).next() {
        Some(problem) => Err(problem),
        None if order == Progress::Cancelled => {
            Ok(Content::new(&representation::cancelled(), &service.public_base).into())
        }
        None => Err(goes_on(outcome_pending_soon())),
    }
}

/// Cancels one booking as its `DELETE` would.
async fn cancel(service: &Arc<Service>, booked: &Reservation) -> Result<(), Problem> {
    let request = KeyedRequest::cancel(booked.account.clone(), booked.id.clone(), Ok(None));
    let request = KeyedRequest { is_admitted: true, keeps_refusal: true, ..request };
    let response = approval::cancel(service, &request).await?;
    let (status, body) = response.content.status_and_body();
    refusal_in(status, body).map_or(Ok(()), |refusal| Err(refused(service, &booked.id, refusal)))
}

fn progress(end: &Result<(), Problem>) -> Progress {
    match end {
        Ok(()) => Progress::Cancelled,
        Err(problem) if is_refusal(problem) => Progress::Refused,
        Err(_) => Progress::GoesOn,
    }
}

fn is_refusal(problem: &Problem) -> bool {
    problem.code() == Code::BookingRejected
}

/// Replaces the `detail` of a failed `DELETE`. It says that nothing was done, but this request has
/// closed the order.
fn goes_on(problem: Problem) -> Problem {
    problem.detail_is(
        "The order is closed, but a booking of it may still stand. The service goes on to cancel \
         it. Send the same request again to learn the result.",
    )
}
