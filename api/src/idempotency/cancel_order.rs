//! `POST /reservations/cancel` (contract, section 3, "Cancel an order").
//!
//! The order is closed first, in a commit of its own. From then on the release job finishes what
//! this request cannot, even if its caller never returns.

use std::sync::Arc;

use entity::lifecycle::OrderId;
use futures_util::future::join_all;
use jobs::engine::cancel::LeftOfOrder;
use jobs::engine::representation;

use super::flow;
use super::keyed::KeyedRequest;
use super::prefer::Preference;
use super::problems::outcome_pending_soon;
use super::response::{Content, KeyedResponse};
use crate::problem::{Code, Problem};
use crate::state::Service;

/// The release job leaves the order to this request for so long.
const HEAD_START_MS: i64 = 2000;

/// 204 if no booking of the order stands, and `ensure` can never make one.
pub(crate) async fn answer(
    service: &Arc<Service>,
    order: OrderId,
) -> Result<KeyedResponse, Problem> {
    // A closed order is stored for good, so it counts like a new key.
    service.admit(&order.account, order.digest())?;
    let settler = service.settler.clone();
    let closed = service.storage(async move {
        let check = settler.keys().close_order(&order, HEAD_START_MS).await?;
        Ok((check, settler.left_of_order(&order).await?))
    });
    let (check, LeftOfOrder { confirmed, has_more }) = closed.await?;

    let ends = join_all(confirmed.into_iter().map(async |reservation| {
        let request = KeyedRequest::cancel(reservation.account, reservation.id, Ok(None));
        flow::answer(service, &request, Preference::default()).await
    }));
    let (refusals, others): (Vec<_>, Vec<_>) = (ends.await.into_iter())
        .filter_map(Result::err)
        .partition(|problem| problem.code() == Code::BookingRejected);
    if let Some(problem) = others.into_iter().next() {
        return Err(goes_on(problem));
    }
    if !has_more {
        // If this fails, the release job checks the order once more.
        let keys = service.keys.clone();
        let _ = service.storage(async move { keys.end_order_checks(&check).await }).await;
    }
    match refusals.into_iter().next() {
        Some(refusal) => Err(refusal),
        None if has_more => Err(goes_on(outcome_pending_soon())),
        None => Ok(Content::new(&representation::cancelled(), &service.public_base).into()),
    }
}

/// The problem of a `DELETE` says that nothing was done, which is not true of this request.
fn goes_on(problem: Problem) -> Problem {
    problem.detail_is(
        "The order is closed, but a booking of it may still stand. The service goes on to cancel \
         it. Send the same request again to learn the result.",
    )
}
