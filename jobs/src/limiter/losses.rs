//! Decides when lost calls are too many to be chance. It uses no clock and no network.
//!
//! A write is *lost* if it times out or gets 429, 502, 503 or 504. Each loss adds a debt that later
//! responses pay off, so stray failures do not add up.

use super::limit::DropReason;

/// The debt per lost call: this many good responses pay it off.
const DEBT_PER_LOSS: f64 = 10.0;
/// This many quick 502, 503 or 504 responses are tolerated as chance.
const TOLERATED_GATEWAY_ERRORS: f64 = 3.0;

#[derive(Debug, Default)]
pub(super) struct LossTracker {
    /// The debt from quick 502, 503 and 504 responses. It carries over between rounds, because a
    /// small round would never collect enough.
    owed_for_errors: f64,
    /// The debt from this round's timeouts and 429s.
    owed_in_round: f64,
    /// Good responses in this round that offset later timeouts and 429s.
    credit: f64,
}

impl LossTracker {
    /// Pays off one unit of the debt from quick errors.
    pub(super) fn repay_error_debt(&mut self) {
        self.owed_for_errors = (self.owed_for_errors - 1.0).max(0.0);
    }

    /// Records a response that shows spare capacity. It adds to the credit until that reaches
    /// `max_credit`. After that, it pays off the debt from timeouts and 429s.
    pub(super) fn credit_success(&mut self, max_credit: f64) {
        if self.credit < max_credit {
            self.credit += 1.0;
        } else {
            self.owed_in_round = (self.owed_in_round - 1.0).max(0.0);
        }
    }

    /// Records a lost call, and returns whether the limit should drop. Losses up to a tenth of
    /// `limit` are always tolerated. With `may_be_chance`, so are three quick errors, or one
    /// timeout or 429.
    pub(super) fn record_lost_call(
        &mut self,
        reason: DropReason,
        limit: f64,
        may_be_chance: bool,
    ) -> bool {
        let chance = if may_be_chance { DEBT_PER_LOSS } else { 0.0 };
        let (owed, excused) = match reason {
            DropReason::Errors => (&mut self.owed_for_errors, TOLERATED_GATEWAY_ERRORS * chance),
            _ => (&mut self.owed_in_round, self.credit.max(chance)),
        };
        *owed += DEBT_PER_LOSS;
        *owed > excused.max(limit)
    }

    pub(super) const fn round_ended(&mut self) {
        self.owed_in_round = 0.0;
        self.credit = 0.0;
    }
}
