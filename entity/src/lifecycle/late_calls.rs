//! A call without a response is probably still running, so it counts as having begun later.

use sea_orm::Value;

use super::fragments::waiting_key_column;
use crate::key::Operation;

/// The delay for a call whose end nobody has seen, because its worker has crashed or its key is
/// parked. The default is no delay.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LateCallDelay {
    pub delay_ms: i64,
    /// A creation gets the delay if its key had this age at the call.
    pub creation_from_age_ms: i64,
    pub change_from_age_ms: i64,
}

impl LateCallDelay {
    /// The parameters of [`late_call_time_sql`].
    pub(super) fn values(self) -> Vec<Value> {
        [self.delay_ms, self.creation_from_age_ms, self.change_from_age_ms].map(Value::from).into()
    }
}

/// Returns SQL for the time at which a call at `sent_ms` counts as having begun. Its three
/// parameters begin with the number `first`. A key that waits for approval gets no delay, because a
/// worker has seen its request arrive.
pub(super) fn late_call_time_sql(sent_ms: &str, first: usize) -> String {
    let is_delayed = |operation: Operation, from_age: usize| {
        format!("operation = '{}' AND {sent_ms} - created_at_ms >= ${from_age}", operation.as_str())
    };
    format!(
        "{sent_ms} + CASE WHEN ({} OR {}) AND {} IS NULL THEN ${first} ELSE 0 END",
        is_delayed(Operation::Create, first + 1),
        is_delayed(Operation::Change, first + 2),
        waiting_key_column("since_ms")
    )
}
