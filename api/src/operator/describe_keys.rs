//! Describes keys with their marks, which tell a key that waits from one that is stuck.

use std::collections::HashMap;

use entity::key::{KeyMarks, KeyState, Record};
use jobs::engine::accepted_request::AcceptedRequest;

use super::schemas::KeyBody;
use crate::problem::Problem;
use crate::state::Service;

/// Describes the keys, in their order. That takes one statement, or none if all are completed. Only
/// an order that was given up needs further reads.
pub(super) async fn describe_keys(
    service: &Service,
    keys: &[Record],
) -> Result<Vec<KeyBody>, Problem> {
    let (operator, keys) = (service.operator(), keys.to_vec());
    let describe = async move {
        let uncompleted = keys.iter().filter(|key| key.key_state() != KeyState::Completed);
        let references = Vec::from_iter(uncompleted.map(|key| key.reference.as_str()));
        let mut marks = HashMap::new();
        if !references.is_empty() {
            let found = operator.keys.find_uncompleted(&references).await?;
            marks.extend(found.into_iter().map(|(key, marks)| (key.reference, marks)));
        }
        let limit = operator.settings.retry_accepted_for;
        let mut bodies = Vec::new();
        for key in &keys {
            let marks: KeyMarks = marks.get(&key.reference).cloned().unwrap_or_default();
            let accepted = AcceptedRequest::of(&operator.keys, key, &marks, limit).await?;
            bodies.push(KeyBody::new(key, &marks, accepted, operator.wait_ends_at_ms(key)));
        }
        Ok(bodies)
    };
    service.storage(describe).await
}
