//! Finds a late booking soon (`docs/reference/recovery.md`).
//!
//! Inside the in-flight window, "not found" proves nothing, but "found" settles the key. So the
//! release job keeps looking. These *early rechecks* leave the key's count of rechecks as it is, so
//! they do not lengthen later pauses. They only decide when to look, and never what to believe.

use entity::key::Record;
use entity::lifecycle::NextRecheck;

use super::policy::{KeySituation, Timing};
use crate::engine::retry::max_jitter_ms;

const MIN_PAUSE_MS: i64 = 10_000;
/// While lookups fail, a key comes back sooner, so that it asks soon after the system's return. The
/// circuit breaker lets only its probes through, however many keys wait.
const MIN_PAUSE_IN_OUTAGE_MS: i64 = 4000;
/// In a long window, the pause grows to this fraction of the call's age. Otherwise a key would get
/// hundreds of lookups, and each would make an operator's decision about it outdated.
const AGE_PER_PAUSE: i64 = 10;
/// By then the recheck at the end of the window has usually run, in spite of its jitter and the
/// schedule of the release job.
const RETRY_AFTER_WINDOW_MS: i64 = 8000;

/// What an inconclusive attempt of a creation knows at its end.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct RecheckFacts {
    pub(super) recheck_count: i64,
    /// This attempt has made a call with an unknown outcome.
    pub(super) has_sent: bool,
    /// The last lookup has failed, or their circuit breaker is open.
    pub(super) lookups_are_down: bool,
}

/// Returns the early recheck after an inconclusive attempt. `None` means that the usual one follows.
pub(super) fn next(
    situation: &KeySituation,
    timing: &Timing,
    facts: RecheckFacts,
    add_jitter: fn(i64) -> i64,
) -> Option<NextRecheck> {
    if !situation.capabilities.lookup {
        return None;
    }
    let min_ms = if facts.lookups_are_down { MIN_PAUSE_IN_OUTAGE_MS } else { MIN_PAUSE_MS };
    let pause_ms = add_jitter(pause_ms(situation.unknown_send_age_ms?, min_ms, timing)?);
    match (situation.capabilities.idempotent, facts.recheck_count) {
        (false, _) => Some(NextRecheck::Early(pause_ms)),
        // With deduplication, a recheck may repeat the call, which starts a new window. So this one
        // counts, or a call that always fails would never back off.
        (true, 0) if facts.has_sent => Some(NextRecheck::Counted(Some(pause_ms))),
        (true, 0) => Some(NextRecheck::Early(pause_ms)),
        (true, _) => None,
    }
}

fn pause_ms(call_age_ms: i64, min_ms: i64, timing: &Timing) -> Option<i64> {
    let pause_ms = min_ms.max(call_age_ms / AGE_PER_PAUSE);
    let window_left_ms = timing.in_flight_window_ms() - call_age_ms;
    // Allow for the jitter. A later recheck would delay the one at the end of the window.
    (window_left_ms > pause_ms + max_jitter_ms(pause_ms)).then_some(pause_ms)
}

/// Returns when the caller of an unknown key should retry, if the key has had only early rechecks.
/// That is the middle of the window, and then its end. A caller who followed each recheck would use
/// up its retries.
pub fn retry_after_ms(record: &Record, timing: &Timing) -> Option<i64> {
    let last_call_ms = record.maybe_sent_until_ms.filter(|_| record.recheck_count == 0)?;
    // A call may count as beginning in the future (`late_calls.rs`), but its booking may come sooner.
    // Until then, the caller returns after every half window.
    let age_ms = match record.now_ms - last_call_ms {
        age_ms @ ..0 => age_ms.rem_euclid((timing.in_flight_window_ms() / 2).max(1)),
        age_ms => age_ms,
    };
    Some(until_middle_or_end_ms(age_ms, timing))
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
        let pauses =
            [0, 57_499, 57_500].map(|call_age_ms| pause_ms(call_age_ms, MIN_PAUSE_MS, &DEFAULTS));
        assert_eq!(pauses, [Some(10_000), Some(10_000), None]);
    }

    #[test]
    fn an_early_recheck_needs_lookups_and_never_defeats_the_backoff() {
        let first = RecheckFacts::default();
        let sent = RecheckFacts { has_sent: true, ..first };
        let down = RecheckFacts { lookups_are_down: true, ..first };
        let early = Some(NextRecheck::Early(10_000));
        for (idempotent, lookup, call_age_ms, facts, expected) in [
            (false, true, Some(0), first, early),
            (false, true, Some(0), RecheckFacts { recheck_count: 1, ..sent }, early),
            (false, true, Some(-200_000), first, early),
            (false, true, Some(0), down, Some(NextRecheck::Early(4000))),
            (false, true, None, first, None),
            (false, false, Some(0), first, None),
            (true, false, Some(0), first, None),
            (true, true, Some(0), first, early),
            (true, true, Some(0), sent, Some(NextRecheck::Counted(Some(10_000)))),
            (true, true, Some(0), RecheckFacts { recheck_count: 1, ..sent }, None),
        ] {
            let situation =
                KeySituation::new(Capabilities { idempotent, lookup }, &DEFAULTS, 0, call_age_ms);
            assert_eq!(
                next(&situation, &DEFAULTS, facts, |ms| ms),
                expected,
                "{situation:?} {facts:?}"
            );
        }
    }

    #[test]
    fn a_long_window_gets_few_lookups() {
        let timing = Timing { absent_after_ms: 7_200_000, ..DEFAULTS };
        let pause = |call_age_ms| pause_ms(call_age_ms, MIN_PAUSE_MS, &timing);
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
