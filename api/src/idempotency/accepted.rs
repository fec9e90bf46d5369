//! The response 202.

use entity::key::{Record, StoredResponse};
use jobs::engine::representation;

use super::keyed::KeyedRequest;
use super::problems::{self, after_claim};
use super::response::{Content, KeyedResponse};
use super::wait_policy::WaitPolicy;
use crate::found::{Found, unreadable};
use crate::problem::Problem;
use crate::state::Service;

/// Shows the reservation as it is now.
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
            match Found::find(service, &request.account, id)
                .await
                .map_err(|problem| after_claim(problem, record, &request.intent))?
            {
                Found::Permanent(reservation) => representation::represent(&reservation),
                Found::KeyOnly(_) => return Err(problems::reservation_busy(None)),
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
    let content = Content::new(&response, &service.public_base);
    Ok(KeyedResponse {
        preference_applied: policy.applied(true),
        retry_after_s: Some(retry_after_s),
        ..content.into()
    })
}
