//! Warns about a booking system that has our protocol, but does not write its times in RFC 3339.
//!
//! We ignore such a time, even in a spelling that callers may use. If we compared it, a system that
//! cuts the seconds would seem to contradict the changes that it has made.

use std::sync::Once;

use entity::timestamp::Timestamp;
use serde_json::{Map, Value};

use super::transcript;

/// Names the first ignored time that this process meets, in `booking check` or else in the log.
pub(super) fn report_once(booking: &Map<String, Value>) {
    static REPORTED: Once = Once::new();
    for field in ["starts_at", "ends_at"] {
        let Some(value) = booking.get(field).filter(|value| is_ignored(value)) else { continue };
        REPORTED.call_once(|| {
            let warning = format!(
                "the booking system shows `{field}` as {:.64}, which is not RFC 3339, so the \
                 service ignores it. A refresh misses a move by staff, and the next change undoes \
                 that move. Let the system write times such as 2031-05-01T10:00:00+09:00",
                value.to_string()
            );
            if !transcript::record_unproven(&warning) {
                tracing::warn!("{warning}");
            }
        });
    }
}

fn is_ignored(time: &Value) -> bool {
    match time {
        Value::Null => false,
        Value::String(text) => !text.is_empty() && Timestamp::parse(text).is_err(),
        _ => true,
    }
}
