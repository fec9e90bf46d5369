//! Which intents `resume` continues, and in which order.

use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::{IntentRecord, State};

/// Our wall clock, but always later than for the last intent. The server's has only seconds, and
/// may be out of reach.
pub(crate) fn next_time_us() -> u64 {
    static LAST: Mutex<u64> = Mutex::new(0);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let mut last = LAST.lock().unwrap_or_else(PoisonError::into_inner);
    *last = u64::try_from(now.as_micros()).unwrap_or(0).max(*last + 1);
    *last
}

/// Leaves out the intents that were given up. `None` stands for a record that cannot be read, which
/// comes last.
pub(crate) fn oldest_first(mut listed: Vec<(String, Option<IntentRecord>)>) -> Vec<String> {
    // Releases up to 0.19.0 keep the mark when they send the request again.
    let is_given_up = |record: &IntentRecord| record.state == State::Correctable && record.given_up;
    listed.retain(|(_, record)| !record.as_ref().is_some_and(is_given_up));
    listed.sort_by_key(|(_, record)| match record {
        Some(record) => (record.begun_at_us, record.created_at_ms == 0, record.created_at_ms),
        None => (u64::MAX, true, 0),
    });
    listed.into_iter().map(|(intent, _)| intent).collect()
}
