//! `DELETE /reservations/{id}` and `POST /reservations/cancel`.

use entity::lifecycle::OrderId;
use poem::Request;

use super::fields::OrderNumber;
use crate::auth::Caller;
use crate::entity_tag::IfMatch;
use crate::idempotency::approval;
use crate::idempotency::cancel_order::close_and_cancel;
use crate::idempotency::keyed::KeyedRequest;
use crate::idempotency::response::KeyedResponse;
use crate::problem::Problem;
use crate::query::check_parameters;
use crate::state::Service;

pub(super) async fn cancel(
    request: &Request,
    caller: Caller,
    id: &str,
    if_match: IfMatch,
) -> Result<KeyedResponse, Problem> {
    check_parameters(request, &[])?;
    let service = Service::of(request)?;
    let cancellation = KeyedRequest::cancel(caller.principal.account, id.to_owned(), if_match);
    approval::cancel_or_withdraw(&service, &cancellation).await
}

pub(super) async fn cancel_order(
    request: &Request,
    caller: Caller,
    OrderNumber(number): OrderNumber,
) -> Result<KeyedResponse, Problem> {
    check_parameters(request, &[])?;
    let order = OrderId { account: caller.principal.account, number };
    close_and_cancel(&Service::of(request)?, order).await
}
