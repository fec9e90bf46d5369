//! Stores that a request was accepted, and builds its 202 response.

use entity::key::{Record, StoredResponse};
use entity::lifecycle::{Lease, Transition};
use jobs::engine::representation;
use tokio::time::timeout;

use super::keyed::KeyedRequest;
use super::problems::{self, pending_if_storage_failed};
use super::response::{KeyedResponse, ResponseContent};
use super::wait_policy::WaitPolicy;
use crate::found::{FoundReservation, unreadable};
use crate::problem::Problem;
use crate::state::Service;

/// Stores that the caller of this claim gets a 202, so that no worker gives its key up in
/// silence. Returns false if that is not stored in time: then the caller gets no 202.
pub(super) async fn store_202(service: &Service, claimed: &Record) -> bool {
    let stored = timeout(service.storage_timeout, service.keys.accept(&lease_of(claimed))).await;
    matches!(stored, Ok(Ok(Transition::Applied)))
}

/// Like [`store_202`], for a duplicate, whose original request may not have asked for a 202. It
/// reads first, so that a client that polls causes no further commits.
pub(super) async fn store_202_for_duplicate(service: &Service, found: &Record) -> bool {
    let read = timeout(service.storage_timeout, service.keys.marks(found)).await;
    match read {
        Ok(Ok(marks)) => marks.is_accepted || store_202(service, found).await,
        Ok(Err(_)) | Err(_) => false,
    }
}

fn lease_of(record: &Record) -> Lease {
    Lease { digest: record.digest, token: record.lease_token.clone().unwrap_or_default() }
}

/// Builds the 202 response, which shows the reservation as it is now.
pub(super) async fn respond(
    service: &Service,
    request: &KeyedRequest,
    policy: &WaitPolicy,
    record: &Record,
    retry_after_s: u64,
) -> Result<KeyedResponse, Problem> {
    let shown = match request.intent.path_id() {
        None => representation::represent_unsettled(record).map_err(|error| unreadable(&error))?,
        Some(id) => {
            match FoundReservation::find(service, &request.account, id)
                .await
                .map_err(|problem| pending_if_storage_failed(problem, record, &request.intent))?
            {
                FoundReservation::Permanent(reservation) => representation::represent(&reservation),
                FoundReservation::KeyOnly(_) => return Err(problems::reservation_busy(None)),
            }
        }
    };
    let response = StoredResponse {
        status: 202,
        content_type: Some(representation::JSON.into()),
        location: Some(representation::location(&service.public_base, &record.reservation_id)),
        etag: Some(shown.etag),
        body: shown.body,
    };
    let content = ResponseContent::new(&response, &service.public_base);
    Ok(KeyedResponse {
        preference_applied: policy.preference_applied_by_202(),
        retry_after_s: Some(retry_after_s),
        ..content.into()
    })
}
