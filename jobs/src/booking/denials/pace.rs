//! Limits the samples of a system that never finds a booking to one per minute.

use std::collections::HashMap;
use std::ops::Range;
use std::time::Duration;

use entity::tables::reservation::Reservation;

use crate::process::boot_clock::BootInstant;

const FIRST_PAUSE_MS: i64 = 3000;
const MAX_PAUSE_MS: i64 = 60_000;

/// The samples so far, by the beginning of their period.
#[derive(Debug, Default)]
pub(super) struct SamplePace(HashMap<i64, LastSample>);

#[derive(Debug)]
struct LastSample {
    next_at: BootInstant,
    pause_ms: i64,
    newest: Reservation,
}

impl SamplePace {
    pub(super) fn has_begun(&self, period: &Range<i64>) -> bool {
        self.0.contains_key(&period.start)
    }

    /// Returns the time until every period may have its next sample.
    pub(super) fn left(&self) -> Duration {
        self.0.values().map(|last| last.next_at.left()).max().unwrap_or_default()
    }

    /// Returns at most `size` reservations to look up, unless the pause after the last sample still
    /// lasts. It begins with one from that sample, because in a traffic spike all the `latest` may
    /// be too new for a search that lags.
    pub(super) fn next_sample(
        &mut self,
        period: &Range<i64>,
        mut latest: Vec<Reservation>,
        size: usize,
    ) -> Option<Vec<Reservation>> {
        let last = self.0.get(&period.start);
        if last.is_some_and(|last| !last.next_at.left().is_zero()) {
            return None;
        }
        let newest = latest.first()?.clone();
        if let Some(last) = last {
            latest.retain(|reservation| reservation.id != last.newest.id);
            latest.insert(0, last.newest.clone());
            latest.truncate(size);
        }
        let pause_ms = last.map_or(FIRST_PAUSE_MS, |last| (last.pause_ms * 3).min(MAX_PAUSE_MS));
        let next_at = BootInstant::now().plus_ms(pause_ms);
        self.0.insert(period.start, LastSample { next_at, pause_ms, newest });
        Some(latest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::booking::sample_details;
    use crate::process::boot_clock::skip_for_test;

    const PERIOD: Range<i64> = 0..i64::MAX;

    fn next(pace: &mut SamplePace, ids: &str) -> Option<String> {
        let details = || sample_details("i").unwrap();
        let reservation =
            |id: char| Reservation::new(id.into(), "a".into(), details(), "b".into(), 0);
        let sample = pace.next_sample(&PERIOD, ids.chars().map(reservation).collect(), 5)?;
        Some(sample.into_iter().map(|reservation| reservation.id).collect())
    }

    #[test]
    fn the_pauses_grow_to_a_minute() {
        let mut pace = SamplePace::default();
        let has_sample = |_: &u32| {
            let sample = next(&mut pace, "a");
            skip_for_test(Duration::from_secs(3));
            sample.is_some()
        };
        let seconds: Vec<_> = (0..180).step_by(3).filter(has_sample).collect();
        assert_eq!(seconds, [0, 3, 12, 39, 99, 159]);
    }

    #[test]
    fn a_sample_begins_with_a_booking_from_the_last_one() {
        let mut pace = SamplePace::default();
        assert_eq!(next(&mut pace, ""), None);
        assert_eq!(next(&mut pace, "ba").as_deref(), Some("ba"));
        skip_for_test(pace.left());
        assert_eq!(next(&mut pace, "zyxwv").as_deref(), Some("bzyxw"));
    }
}
