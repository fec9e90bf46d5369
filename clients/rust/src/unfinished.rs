//! Which intents `resume` continues, and in which order.

use std::io;
use std::sync::{Mutex, PoisonError};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::intents::is_unsent;
use crate::request::is_same;
use crate::server::to_ms;
use crate::{Error, IntentRecord, SavedRequest, State};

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
    listed.retain(|(_, record)| !record.as_ref().is_some_and(is_given_up));
    listed.sort_by_key(|(_, record)| match record {
        Some(record) => (record.begun_at_us, record.created_at_ms == 0, record.created_at_ms),
        None => (u64::MAX, true, 0),
    });
    listed.into_iter().map(|(intent, _)| intent).collect()
}

/// Whether the store may work at the next call. It will not for a damaged record or a missing method.
pub(crate) fn is_store_failure(error: &Error) -> bool {
    let Error::Store { source, .. } = error else { return false };
    !matches!(source.kind(), io::ErrorKind::InvalidData | io::ErrorKind::Unsupported)
}

/// Releases up to 0.19.0 keep the mark when they send the request again.
pub(crate) fn is_given_up(record: &IntentRecord) -> bool {
    record.state == State::Correctable && record.given_up
}

/// A change as `resume` must find it after another call of the program, even if that call never
/// reaches the server.
pub(crate) fn renewed(
    record: &IntentRecord,
    wanted: &SavedRequest,
    until_ms: Option<u64>,
) -> IntentRecord {
    let mut latest = record.clone();
    if record.method != "PATCH" || record.state == State::Final {
        return latest;
    }
    if record.state == State::Open {
        // As at the server, a call can only shorten a limit that still runs.
        let [stored, until] = [record.retry_until_ms, until_ms].map(|end| end.unwrap_or(u64::MAX));
        let now = to_ms(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default());
        if until < stored || (stored..until).contains(&now) {
            latest.retry_until_ms = until_ms;
        }
        return latest;
    }
    if !is_same(&record.intent, &record.request, wanted) {
        latest.request = wanted.clone();
        if !is_unsent(record) {
            latest.replaced.push(record.request.clone());
        }
    }
    (latest.retry_until_ms, latest.given_up) = (until_ms, false);
    latest
}
