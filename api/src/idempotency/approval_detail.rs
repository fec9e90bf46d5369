//! Lets a problem say that its request waits for approval.

use super::keyed::KeyedRequest;
use crate::problem::{Code, Problem};
use crate::state::Service;

const WAITS: &str = "The booking system has the request, and it waits for approval there.";

/// Lets the problem say that the request waits, if it does. Its code stays.
pub(super) async fn tell(service: &Service, request: &KeyedRequest, problem: Problem) -> Problem {
    match (problem.code(), request.intent.path_id()) {
        _ if !service.settler.may_wait() => problem,
        (Code::OutcomeUnknown | Code::OutcomePending | Code::KeyInProgress, _) => {
            let (keys, digest) = (service.keys.clone(), request.digest);
            let is_waiting = service.storage(async move {
                let Some(key) = keys.find(&digest).await? else { return Ok(false) };
                keys.is_waiting(&key).await
            });
            match is_waiting.await {
                Ok(true) => problem.detail_is(format!(
                    "{WAITS} Send the same request again to learn the decision; another one could \
                     book twice."
                )),
                Ok(false) | Err(_) => problem,
            }
        }
        (Code::ReservationBusy, Some(id)) => tell_busy(service, id, problem).await,
        _ => problem,
    }
}

/// As [`tell`], for `reservation-busy` about a reservation of the caller.
pub(crate) async fn tell_busy(service: &Service, id: &str, busy: Problem) -> Problem {
    let (keys, id) = (service.keys.clone(), id.to_owned());
    match service.storage(async move { keys.find_waiting(&id).await }).await {
        Ok(Some(_)) => busy.detail_is(
            "This reservation, or another change of it, waits for approval in the booking system. \
             Nothing was done.",
        ),
        Ok(None) | Err(_) => busy,
    }
}
