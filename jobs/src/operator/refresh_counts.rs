//! Counts the results of many refreshes, for `bookings refresh` and for the refresh job.

use super::outage::OutageDetector;
use super::refresh::{RefreshOutcome, RefreshReport};

#[derive(Debug, Default)]
pub(crate) struct RefreshCounts {
    pub(crate) same: u64,
    cancelled: u64,
    /// Without `--follow-changes`, the summary does not name it.
    changed: Option<u64>,
    pub(crate) differ: u64,
    not_found: u64,
    busy: u64,
    pub(crate) unanswered: u64,
    /// The summary counts these as unanswered, although the booking system was not asked.
    pub(crate) without_item: u64,
    pub(crate) outage: OutageDetector,
}

/// Continues the sentence that counts the failed lookups.
pub(crate) const fn remark_on_rest(outage: &OutageDetector) -> &'static str {
    if outage.should_give_up() { ", and the rest was not asked about" } else { "" }
}

impl RefreshCounts {
    pub(crate) fn new(follows_changes: bool) -> Self {
        Self { changed: follows_changes.then_some(0), ..Self::default() }
    }

    /// Whether any lookup got a clear answer.
    pub(crate) fn has_answers(&self) -> bool {
        self.same + self.cancelled + self.changed.unwrap_or(0) + self.differ + self.not_found > 0
    }

    pub(crate) fn is_empty(&self) -> bool {
        !self.has_answers() && self.busy + self.unanswered + self.without_item == 0
    }

    /// Returns the words for a finding that a person should see.
    pub(crate) fn count_and_describe(
        &mut self,
        found: RefreshReport,
        would: &str,
    ) -> Option<String> {
        self.outage.record(found.fault());
        let (count, words) = match found.result {
            RefreshOutcome::Same => (&mut self.same, None),
            RefreshOutcome::Cancelled => (&mut self.cancelled, Some(format!("{would}cancelled"))),
            RefreshOutcome::Changed(fields) => {
                let words = format!("{would}changed: {}", fields.join(", "));
                (self.changed.get_or_insert(0), Some(words))
            }
            RefreshOutcome::Differs(fields) => {
                (&mut self.differ, Some(format!("differs: {}", fields.join(", "))))
            }
            RefreshOutcome::NotFound => (&mut self.not_found, Some("not found".into())),
            RefreshOutcome::Busy => {
                (&mut self.busy, Some("skipped: its caller is changing it".into()))
            }
            RefreshOutcome::Unanswered(why) => {
                (&mut self.unanswered, Some(format!("no clear answer: {why}")))
            }
        };
        *count += 1;
        words
    }

    /// Returns one sentence per cause for which confirmed reservations were not refreshed.
    pub(crate) fn failures(&self) -> Vec<String> {
        let mut failures = Vec::new();
        if self.unanswered > 0 {
            failures.push(format!(
                "the booking system gave no clear answer for {} reservations{}",
                self.unanswered,
                remark_on_rest(&self.outage)
            ));
        }
        if self.without_item > 0 {
            failures.push(format!(
                "{} confirmed reservations cannot be looked up until you put their items back into \
                 BOOKING_MAPPING",
                self.without_item
            ));
        }
        failures
    }

    pub(crate) fn summary(&self, would: &str) -> String {
        let Self { same, cancelled, differ, not_found, busy, .. } = self;
        let unanswered = self.unanswered + self.without_item;
        let changed = self.changed.map(|n| format!("{n} {would}changed, ")).unwrap_or_default();
        format!(
            "{same} same, {cancelled} {would}cancelled, {changed}{differ} differ, {not_found} not \
             found, {busy} skipped, {unanswered} unanswered"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::booking::adapter::Fault;

    #[test]
    fn only_an_outage_ends_a_run() {
        for (why, gives_up) in [
            (Fault::TimedOut, true),
            (Fault::Status { status: 503, retry_after: None }, true),
            (Fault::Status { status: 404, retry_after: None }, false),
            (Fault::Unreadable(None), false),
        ] {
            let mut counts = RefreshCounts::default();
            for _ in 0..10 {
                counts.count_and_describe(RefreshReport::inconclusive(why.clone()), "");
            }
            assert_eq!(counts.outage.should_give_up(), gives_up, "{why}");
        }
    }
}
