//! Describes keys with their marks, which tell a key that waits from one that is stuck.

use std::collections::HashMap;

use entity::key::{KeyMarks, KeyState, Record};
use jobs::engine::accepted_request::AcceptedRequest;

use super::schemas::KeyBody;
use crate::problem::Problem;
use crate::state::Service;

/// Describes the keys, in their order. That takes one statement, or none if all are completed.
pub(super) async fn describe_keys(
    service: &Service,
    keys: &[Record],
) -> Result<Vec<KeyBody>, Problem> {
    let uncompleted = keys.iter().filter(|key| key.key_state() != KeyState::Completed);
    let marks = read_marks(service, uncompleted.map(|key| key.reference.clone()).collect()).await?;
    let (operator, no_marks) = (service.operator(), KeyMarks::default());
    let describe = |key: &Record| {
        let marks = marks.get(&key.reference).unwrap_or(&no_marks);
        let accepted = AcceptedRequest::of(key, marks, operator.settings.retry_accepted_for);
        KeyBody::new(key, marks, accepted, operator.wait_ends_at_ms(key))
    };
    Ok(keys.iter().map(describe).collect())
}

async fn read_marks(
    service: &Service,
    references: Vec<String>,
) -> Result<HashMap<String, KeyMarks>, Problem> {
    if references.is_empty() {
        return Ok(HashMap::new());
    }
    let keys = service.keys.clone();
    let read = async move {
        let references: Vec<_> = references.iter().map(String::as_str).collect();
        keys.find_uncompleted(&references).await
    };
    let found = service.storage(read).await?;
    Ok(found.into_iter().map(|(key, marks)| (key.reference, marks)).collect())
}
