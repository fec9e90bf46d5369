//! Finds a late booking soon (`docs/reference/recovery.md`).
//!
//! Inside the in-flight window, "not found" proves nothing, but "found" settles the key. So the
//! release job keeps looking. These *early rechecks* leave the key's count of rechecks at 0, so they
//! do not lengthen later pauses. They only decide when to look, and never what to believe.

use entity::key::Record;

use super::policy::{KeySituation, Timing};

const MIN_PAUSE_MS: i64 = 10_000;
/// In a long window, the pause grows to this fraction of the call's age. Otherwise a key would get
/// hundreds of lookups, and each would make an operator's decision about it outdated.
const AGE_PER_PAUSE: i64 = 10;
/// By then the recheck at the end of the window has usually run, in spite of its jitter and the
/// schedule of the release job.
const RETRY_AFTER_WINDOW_MS: i64 = 8000;

/// Returns the pause before an early recheck, after an attempt that ended with "not found". `None`
/// means that the usual recheck follows.
pub(super) fn pause_ms(
    situation: &KeySituation,
    timing: &Timing,
    recheck_count: i64,
) -> Option<i64> {
    let call_age_ms = situation.unknown_send_age_ms?;
    let pause_ms = MIN_PAUSE_MS.max(call_age_ms / AGE_PER_PAUSE);
    let window_left_ms = timing.in_flight_window_ms() - call_age_ms;
    // Allow for the jitter. A later recheck would delay the one at the end of the window.
    (recheck_count == 0 && window_left_ms > pause_ms + pause_ms / 4).then_some(pause_ms)
}

/// Returns when the caller of an unknown key should retry, if the key has had only early rechecks.
/// That is the middle of the window, and then its end. A caller who followed each recheck would use
/// up its retries.
#[must_use]
pub fn retry_after_ms(record: &Record, timing: &Timing) -> Option<i64> {
    let last_call_ms = record.maybe_sent_until_ms.filter(|_| record.recheck_count == 0)?;
    Some(until_middle_or_end_ms(record.now_ms - last_call_ms, timing))
}

const fn until_middle_or_end_ms(call_age_ms: i64, timing: &Timing) -> i64 {
    let until_middle_ms = timing.in_flight_window_ms() / 2 - call_age_ms;
    if until_middle_ms >= MIN_PAUSE_MS {
        until_middle_ms
    } else {
        (timing.in_flight_window_ms() - call_age_ms).saturating_add(RETRY_AFTER_WINDOW_MS)
    }
}

#[cfg(test)]
mod tests {
    use super::super::policy::Capabilities;
    use super::*;

    const DEFAULTS: Timing = Timing {
        booking_timeout_ms: 10_000,
        absent_after_ms: 60_000,
        booking_key_retention_ms: i64::MAX,
    };

    #[test]
    fn an_early_recheck_never_falls_after_the_end_of_the_window() {
        let pause = |call_age_ms, count| {
            let lookups = Capabilities { idempotent: false, lookup: true };
            pause_ms(&KeySituation::new(lookups, &DEFAULTS, 0, call_age_ms), &DEFAULTS, count)
        };
        assert_eq!(pause(Some(0), 0), Some(10_000));
        assert_eq!(pause(Some(57_499), 0), Some(10_000));
        assert_eq!(pause(Some(57_500), 0), None);
        assert_eq!(pause(Some(0), 1), None);
        assert_eq!(pause(None, 0), None);
    }

    #[test]
    fn a_long_window_gets_few_lookups() {
        let timing = Timing { absent_after_ms: 7_200_000, ..DEFAULTS };
        let pause = |call_age_ms| {
            let lookups = Capabilities { idempotent: false, lookup: true };
            pause_ms(&KeySituation::new(lookups, &timing, 0, Some(call_age_ms)), &timing, 0)
        };
        assert_eq!([100_000, 600_000, 6_500_000].map(pause), [Some(10_000), Some(60_000), None]);
        let ages = std::iter::successors(Some(0), |age_ms| Some(age_ms + pause(*age_ms)?));
        assert_eq!(ages.count(), 55);
    }

    #[test]
    fn the_caller_returns_in_the_middle_of_the_window_and_after_its_end() {
        let waits = [11_000, 25_000, 25_001, 35_000, 69_000]
            .map(|call_age_ms| until_middle_or_end_ms(call_age_ms, &DEFAULTS));
        assert_eq!(waits, [24_000, 10_000, 52_999, 43_000, 9000]);
    }
}
