//! Tells the keys that wait for approval from those whose outcome is really unknown.

use std::collections::HashSet;

use entity::key::{KeyState, Record};

use super::schemas::KeyBody;
use crate::problem::Problem;
use crate::state::Service;

/// Describes the keys, and says for each whether it waits for approval. That takes one statement,
/// or none if all are settled.
pub(super) async fn describe_keys(
    service: &Service,
    keys: &[Record],
) -> Result<Vec<KeyBody>, Problem> {
    let unsettled: Vec<_> = keys
        .iter()
        .filter(|key| matches!(key.key_state(), KeyState::InProgress | KeyState::OutcomeUnknown))
        .map(|key| key.reference.clone())
        .collect();
    let waiting = find_awaiting_approval(service, unsettled).await?;
    let operator = service.operator();
    let describe = |key: &Record| {
        KeyBody::new(key, operator.wait_ends_at_ms(key))
            .with_approval(waiting.contains(&key.reference))
    };
    Ok(keys.iter().map(describe).collect())
}

/// Leaves out a key that is parked or has an obstacle, because the summary counts it as unknown.
async fn find_awaiting_approval(
    service: &Service,
    references: Vec<String>,
) -> Result<HashSet<String>, Problem> {
    if references.is_empty() {
        return Ok(HashSet::new());
    }
    let keys = service.keys.clone();
    let read = async move {
        let references: Vec<_> = references.iter().map(String::as_str).collect();
        keys.find_uncompleted(&references).await
    };
    let found = service.storage(read).await?;
    Ok(found
        .into_iter()
        .filter(|(_, marks)| marks.awaits_approval && !marks.is_parked && marks.obstacle.is_none())
        .map(|(key, _)| key.reference)
        .collect())
}
