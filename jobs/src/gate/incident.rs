//! Tells a full booking system from a broken one. It uses no clock and no network.
//!
//! Both lose calls, and the limit falls for both. But only a full system is a reason to stay low.
//! TCP has the same problem, and two of its answers are here: one reduction per window, and the
//! undoing of a spurious reduction (RFC 4015).

/// So many answered sends in a row end an incident.
pub(super) const CALM: u32 = 16;
/// A load is *light* up to this share of one that the system has just served without losses.
const LIGHT: f64 = 0.7;
/// What remains of that load after each error under a light one. The system may have shrunk.
const FADES_TO: f64 = 0.9;

#[derive(Debug)]
pub(super) struct Incident {
    last_fall: LastFall,
    /// The sends that were answered since the last lost call.
    calm: u32,
    was_ever_answered: bool,
    /// The calls at once in the last round without a queue and without losses.
    served: f64,
    /// Whether the next fall at a proven load counts as spurious. A second one does not: the limit
    /// would climb into a full system again and again.
    has_excuse: bool,
    /// Whether a failed probe would undo the last fall. One that hangs may end long after it.
    awaits_probe: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LastFall {
    /// No send that began after it has been answered, so further losses are no news.
    Unanswered,
    /// It may still turn out to be spurious.
    Recent,
    Past,
}

impl Incident {
    pub(super) const fn new() -> Self {
        Self {
            last_fall: LastFall::Past,
            calm: 0,
            was_ever_answered: false,
            served: 0.0,
            has_excuse: true,
            awaits_probe: false,
        }
    }

    pub(super) fn may_fall(&self) -> bool {
        self.last_fall != LastFall::Unanswered
    }

    /// Returns whether this shows that the last fall was spurious. Each fall is undone only once, or
    /// a broken item would keep the limit climbing.
    pub(super) fn probe_failed(&mut self) -> bool {
        std::mem::take(&mut self.awaits_probe)
    }

    /// `has_recovered`: the limit is at least that of a new process.
    pub(super) fn send_answered(&mut self, has_recovered: bool) {
        self.calm = self.calm.saturating_add(1);
        self.was_ever_answered = true;
        if self.calm >= CALM {
            self.last_fall = LastFall::Past;
            self.has_excuse |= has_recovered;
        } else if self.last_fall == LastFall::Unanswered {
            self.last_fall = LastFall::Recent;
        }
    }

    pub(super) const fn call_lost(&mut self) {
        self.calm = 0;
    }

    /// Notes a quick error of a call that was one of `running`. Returns whether this shows that the
    /// last fall was spurious: under so light a load, a full system would have answered.
    pub(super) fn error_under_load(&mut self, running: f64) -> bool {
        let is_spurious =
            self.last_fall != LastFall::Past && running <= (LIGHT * self.served).max(1.0);
        if is_spurious {
            self.served *= FADES_TO;
            self.has_excuse = true;
        }
        is_spurious
    }

    pub(super) const fn round_passed(&mut self, trial: f64) {
        if self.calm >= CALM / 2 {
            self.served = trial;
        }
    }

    /// Notes a fall. Returns whether it counts as spurious.
    ///
    /// `in_trial`: the lost call went beyond the proven limit. `after_queue`: answers became slow
    /// before calls timed out. Both are what a full system does.
    pub(super) const fn fell(&mut self, in_trial: bool, after_queue: bool) -> bool {
        self.last_fall = LastFall::Unanswered;
        // If even the first calls were too many, the probe waits behind them.
        self.awaits_probe = !after_queue || self.served > 0.0;
        // Nothing has proven the first limit yet.
        self.has_excuse &= self.was_ever_answered;
        let is_spurious = !in_trial && !after_queue && self.has_excuse;
        self.has_excuse &= !is_spurious;
        is_spurious
    }
}
