//! A call whose end nobody has seen may still be running, so it counts as having begun later.

use sea_orm::Value;

use super::fragments::approval_column;
use crate::key::{Operation, Record};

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
    /// Returns the key with the call time that the takeover of its crashed recheck would store. An
    /// operator may settle it before any takeover.
    pub fn after_crashed_recheck(self, key: &Record) -> Record {
        let from_age_ms = match key.operation {
            Operation::Create => self.creation_from_age_ms,
            Operation::Change => self.change_from_age_ms,
            Operation::Cancel => i64::MAX,
        };
        let sent_ms = key
            .recheck_until_ms
            .filter(|end_ms| *end_ms <= key.now_ms && end_ms - key.created_at_ms >= from_age_ms)
            .map(|end_ms| end_ms + self.delay_ms);
        Record { maybe_sent_until_ms: key.maybe_sent_until_ms.max(sent_ms), ..key.clone() }
    }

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
        approval_column("since_ms")
    )
}
