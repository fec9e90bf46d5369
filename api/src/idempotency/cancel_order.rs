//! `POST /reservations/cancel` (`docs/reference/http-api.md#cancel-an-order`).
//!
//! The order is closed first, in a commit of its own. From then on the release job finishes what
//! this request cannot, even if its caller never returns.

use std::sync::Arc;

use entity::lifecycle::{OrderCheck, OrderId};
use entity::tables::reservation::Reservation;
use futures_util::future::join_all;
use jobs::engine::cancel::{CancelKey, parse_cancellation_refusal};
use jobs::engine::closed_order::{CancellationProgress, FIRST_CHECK_DELAY_MS, OrderRemainder};
use jobs::engine::representation;

use super::keyed::KeyedRequest;
use super::problems::{cancellation_refused, outcome_pending_retry_soon};
use super::response::{KeyedResponse, ResponseContent};
use super::{approval, unheard_refusal};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// Closes the order and cancels its bookings. Responds with 204 once no booking is active and
/// no request can make one.
pub(crate) async fn close_and_cancel(
    service: &Arc<Service>,
    order: OrderId,
) -> Result<KeyedResponse, Problem> {
    // Apply the rate limit for new keys, because a closed order is stored permanently.
    service.admit(&order.account, order.digest())?;
    let settler = service.settler.clone();
    let closed = service.storage(async move {
        let mut spellings = Vec::new();
        for check in settler.keys().close_order(&order, FIRST_CHECK_DELAY_MS).await? {
            let left = settler.withdraw_and_find_remainder(&check.order).await?;
            spellings.push((check, left));
        }
        Ok(spellings)
    });
    let checks = closed.await?.into_iter().map(|(check, left)| run_check(service, check, left));
    respond(service, join_all(checks).await).await
}

/// What became of the bookings under one spelling of the order's number.
struct CheckResult {
    order: CancellationProgress,
    cancellations: Vec<CancelKey>,
    ends: Vec<Result<(), Problem>>,
}

async fn run_check(
    service: &Arc<Service>,
    check: OrderCheck,
    mut left: OrderRemainder,
) -> CheckResult {
    if left.may_book && service.settler.supports_approvals() {
        let settler = service.settler.clone();
        let order = check.order.clone();
        let withdrawn = approval::spawn_with_timeout(service, async move {
            settler.withdraw_pending_approvals(&order).await?;
            settler.withdraw_and_find_remainder(&order).await
        });
        left = withdrawn.await.unwrap_or(left);
    }

    let ends = join_all(left.confirmed.iter().map(|booked| cancel(service, booked))).await;
    let bookings: Vec<_> = ends.iter().map(progress).collect();
    let order = CancellationProgress::of_order(&bookings, left.may_book);
    let cancellations: Vec<_> =
        left.confirmed.iter().map(|booked| CancelKey::of(&booked.account, &booked.id)).collect();
    let settler = service.settler.clone();
    // If this fails, the release job checks the order once more.
    let stored = async move { settler.store_order_check_result(&check, &left, &bookings).await };
    let _ = service.storage(stored).await;
    CheckResult { order, cancellations, ends }
}

async fn respond(service: &Service, checks: Vec<CheckResult>) -> Result<KeyedResponse, Problem> {
    let is_cancelled = checks.iter().all(|check| check.order == CancellationProgress::Cancelled);
    let (cancellations, ends): (Vec<_>, Vec<_>) = checks
        .into_iter()
        .flat_map(|check| check.cancellations.into_iter().zip(check.ends))
        .unzip();
    let (refusals, others): (Vec<_>, Vec<_>) =
        ends.into_iter().filter_map(Result::err).partition(is_refusal);
    // Stored refusals stay while another problem hides them. Otherwise two refused bookings could
    // begin new cancellations alternately, and the caller would never get its 422.
    if others.is_empty() && !refusals.is_empty() {
        for key in cancellations {
            unheard_refusal::end(service, key.digest).await.map_err(with_order_closed_detail)?;
        }
    }
    let refusals = refusals.into_iter().map(|refusal| {
        refusal.detail_ends_with(
            "The order is closed, and its other bookings may be cancelled. List its reservations \
             by client_reference.",
        )
    });
    match others.into_iter().map(with_order_closed_detail).chain(refusals).next() {
        Some(problem) => Err(problem),
        None if is_cancelled => {
            Ok(ResponseContent::new(&representation::cancelled(), &service.public_base).into())
        }
        None => Err(with_order_closed_detail(outcome_pending_retry_soon())),
    }
}

/// Cancels one booking as its `DELETE` would.
async fn cancel(service: &Arc<Service>, booked: &Reservation) -> Result<(), Problem> {
    let request = KeyedRequest::cancel(booked.account.clone(), booked.id.clone(), Ok(None));
    let request = KeyedRequest { skips_rate_limit: true, keeps_refusal: true, ..request };
    let response = approval::cancel_or_withdraw(service, &request).await?;
    let (status, body) = response.content.status_and_body();
    parse_cancellation_refusal(status, body)
        .map_or(Ok(()), |refusal| Err(cancellation_refused(service, &booked.id, refusal)))
}

fn progress(end: &Result<(), Problem>) -> CancellationProgress {
    match end {
        Ok(()) => CancellationProgress::Cancelled,
        Err(problem) if is_refusal(problem) => CancellationProgress::Refused,
        Err(_) => CancellationProgress::InProgress,
    }
}

fn is_refusal(problem: &Problem) -> bool {
    problem.code() == Code::BookingRejected
}

/// Replaces the `detail` of a failed `DELETE`. It says that nothing was done, but this request has
/// closed the order.
fn with_order_closed_detail(problem: Problem) -> Problem {
    problem.detail_is(
        "The order is closed, but a booking of it may still be active. The service goes on to \
         cancel it. Send the same request again to learn the result.",
    )
}
