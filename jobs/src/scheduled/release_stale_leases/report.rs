//! Counts what a run of the release job has done.

use crate::engine::settle::{AttemptResult, Outcome};

/// How many keys a run took, and how they ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ReleaseReport {
    pub taken_over: u64,
    pub rechecked: u64,
    pub final_checks: u64,
    /// Keys that got a final response, including late bookings that a final check found.
    pub completed: u64,
    pub released: u64,
    pub unclaimed: u64,
    /// Keys whose outcome is still unknown.
    pub unknown: u64,
    /// Those of the `unknown` keys that only wait for the end of the in-flight window.
    pub awaiting_window: u64,
}

impl ReleaseReport {
    /// Summarises the run for the log. Returns `None` if no key was due.
    pub(crate) fn sentence(&self) -> Option<String> {
        let Self {
            taken_over,
            rechecked,
            final_checks,
            completed,
            released,
            unclaimed,
            unknown,
            awaiting_window,
        } = self;
        let waiting = match awaiting_window {
            0 => String::new(),
            count => format!(" ({count} only waiting, because a call may still take effect)"),
        };
        (*self != Self::default()).then(|| {
            format!(
                "{taken_over} taken over, {rechecked} rechecked, {final_checks} final checks: \
                 {completed} completed, {released} released, {unclaimed} unclaimed, {unknown} \
                 unknown{waiting}"
            )
        })
    }

    /// Whether keys were due, and the outcome of each is as unknown as before. A key that only
    /// waits was not due to be settled.
    pub(crate) fn settled_nothing(&self) -> bool {
        self.unknown > self.awaiting_window && self.completed + self.released + self.unclaimed == 0
    }

    /// Counts an attempt, unless its request only waits for approval.
    pub(super) fn count_attempt(&mut self, ended: &AttemptResult) {
        if !ended.awaits_approval {
            self.awaiting_window += u64::from(ended.awaits_window);
            self.count(&ended.outcome);
        }
    }

    pub(super) fn count(&mut self, outcome: &Outcome) {
        match outcome {
            Outcome::Completed(_) | Outcome::CancellationRefused(_) => self.completed += 1,
            Outcome::Released => self.released += 1,
            Outcome::Unclaimed(_) => self.unclaimed += 1,
            Outcome::Pending => self.unknown += 1,
            Outcome::LeaseLost => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::booking::Refusal;
    use crate::booking::adapter::Fault;

    #[test]
    fn a_run_has_settled_nothing_if_every_key_stays_unknown() {
        let unclaimed = Outcome::Unclaimed(Fault::NoConnection(None));
        let refused = Outcome::CancellationRefused(Refusal::default());
        for (outcomes, expected) in [
            (&[][..], false),
            (&[&unclaimed], false),
            (&[&Outcome::Pending], true),
            (&[&Outcome::Pending, &Outcome::LeaseLost], true),
            (&[&Outcome::Pending, &refused], false),
            (&[&Outcome::Pending, &Outcome::Released], false),
            (&[&Outcome::Pending, &unclaimed], false),
            (&[&Outcome::Pending, &refused, &Outcome::Released], false),
            (&[&Outcome::Pending, &refused, &unclaimed], false),
            (&[&Outcome::Pending, &Outcome::Released, &unclaimed], false),
        ] {
            let mut report = ReleaseReport::default();
            outcomes.iter().for_each(|outcome| report.count(outcome));
            assert_eq!(report.settled_nothing(), expected, "{report:?}");
        }
    }
}
