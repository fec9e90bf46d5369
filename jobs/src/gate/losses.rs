//! Counts lost calls, and says when they are too many for chance. It uses no clock and no network.
//!
//! A send is *lost* if it times out or gets 429, 502, 503 or 504. Each leaves a debt that later
//! answers pay off, so stray failures do not add up.

use super::limit::Reason;

/// So many answers make up for one lost call.
const LOSS: f64 = 10.0;
/// So many quick 502, 503 or 504 may be chance.
const STRAY_ERRORS: f64 = 3.0;

#[derive(Debug, Default)]
pub(super) struct Losses {
    /// The answers that must still make up for quick errors. It outlasts a round, because a small
    /// round would forget them.
    owed_for_errors: f64,
    /// The answers that must still make up for the timeouts and 429s of this round.
    owed_in_round: f64,
    /// The answers of this round that count in advance.
    credit: f64,
}

impl Losses {
    /// Any answer makes up for a quick error.
    pub(super) fn call_answered(&mut self) {
        self.owed_for_errors = (self.owed_for_errors - 1.0).max(0.0);
    }

    /// Notes an answer that a full system would not have given. It makes up for a timeout or a 429.
    /// Up to `in_advance` such answers excuse later ones.
    pub(super) fn room_shown(&mut self, in_advance: f64) {
        if self.credit < in_advance {
            self.credit += 1.0;
        } else {
            self.owed_in_round = (self.owed_in_round - 1.0).max(0.0);
        }
    }

    /// Counts a lost call, and returns whether there are too many now. A tenth of the `limit` never
    /// is. With `may_be_chance`, neither are three quick errors, or one timeout or 429.
    pub(super) fn call_lost(&mut self, reason: Reason, limit: f64, may_be_chance: bool) -> bool {
        let chance = if may_be_chance { LOSS } else { 0.0 };
        let (owed, excused) = match reason {
            Reason::Errors => (&mut self.owed_for_errors, STRAY_ERRORS * chance),
            _ => (&mut self.owed_in_round, self.credit.max(chance)),
        };
        *owed += LOSS;
        *owed > excused.max(limit)
    }

    pub(super) const fn round_ended(&mut self) {
        (self.owed_in_round, self.credit) = (0.0, 0.0);
    }
}
