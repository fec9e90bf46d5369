//! The settings of one run: its bounds, its assumptions and the rule that it breaks, if any.
//!
//! Time passes in ticks of one second, the shortest pause between two rechecks.

use entity::tables::call_log_words::EntryKind;
use jobs::engine::settle::late_calls::LateCommits;
use jobs::engine::settle::policy::{Capabilities, Timing};

use crate::mutations::Mutation;
use crate::reports::UnreadableSystem;

/// The length of a tick, equal to the first pause of `backoff_ms`.
pub const TICK_MS: i64 = 1000;

/// `LEASE`, in ticks. The service refuses to start if it is less than twice [`CONNECT_TIMEOUT`].
pub const LEASE: i8 = 2;
/// `BOOKING_CONNECT_TIMEOUT`, in ticks.
pub const CONNECT_TIMEOUT: i8 = 1;
/// `BOOKING_TIMEOUT`, in ticks.
pub const TIMEOUT: i8 = 1;
/// `ABSENT_AFTER` of a system that deduplicates, in ticks. Any other has none, because its wait is four
/// in-flight windows long, and each tick multiplies the states.
pub const ABSENT_AFTER: i8 = 2;
/// `KEY_RETENTION`, in ticks. The service refuses to start with less.
pub const RETENTION: i8 = LEASE + TIMEOUT;

/// The recheck count stops here, which also limits the pauses between rechecks.
pub const MAX_RECHECK_COUNT: u8 = 2;

/// Limits what may go wrong on one path. The order and the duration of all steps are free.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct FaultBudget {
    /// Requests that start a worker. Other requests only read the key, so the model leaves them
    /// out.
    pub requests: u8,
    /// Workers that vanish, at any step.
    pub crashes: u8,
    /// Calls to the booking system that do not succeed: a refusal, no effect, or no response.
    pub faults: u8,
}

#[derive(Debug, Clone, Copy)]
pub struct Settings {
    /// What the booking system can do.
    pub capabilities: Capabilities,
    /// `ON_ABSENT=rebook`.
    pub rebook: bool,
    /// `BOOKING_KEY_RETENTION`, in ticks. `None`: the booking system never forgets a key.
    pub booking_key_retention: Option<i8>,
    /// An operator resolves unknown keys and always says what is true.
    pub operator: bool,
    /// The key is that of an order (`POST /reservations/ensure`).
    pub order: bool,
    /// The order may be cancelled at any moment (`closing.rs`).
    pub closes: bool,
    /// Each claim gets a 202 (`unsent.rs`).
    pub accepts: bool,
    /// The deadline of a 202 may pass at any moment (`deadline.rs`).
    pub deadline_passes: bool,
    /// The system does not speak our protocol, whatever `capabilities` claims (`reports.rs`).
    pub unreadable: Option<UnreadableSystem>,
    /// The system has confirmed a booking of another key, but its lookups deny every booking.
    pub denies_all: bool,
    /// Number of workers at the same time, of all kinds and in all processes.
    pub workers: usize,
    /// Number of references. Each belongs to one life of the key.
    pub references: usize,
    pub budget: FaultBudget,
    /// Assumption: at most this many ticks pass between the check of the lease and the call.
    pub pause_before_send: i8,
    /// Assumption: a call takes effect less than this many ticks after that check, or never.
    pub takes_effect_within: i8,
    /// Breaks an assumption: even without lookups, a proxy may send our request twice. One copy
    /// books, and the other is refused.
    pub hidden_copies: bool,
    /// The rule that this run breaks.
    pub mutation: Option<Mutation>,
}

impl Settings {
    /// The default bounds, with every assumption kept.
    pub const fn new(idempotent: bool, lookup: bool) -> Self {
        Self {
            capabilities: Capabilities { idempotent, lookup },
            rebook: false,
            booking_key_retention: None,
            operator: false,
            order: false,
            closes: false,
            accepts: false,
            deadline_passes: false,
            unreadable: None,
            denies_all: false,
            workers: 2,
            references: 2,
            budget: FaultBudget { requests: 2, crashes: 1, faults: 1 },
            pause_before_send: CONNECT_TIMEOUT,
            // The manual promises this wait. It does not come from the rules, which it checks.
            takes_effect_within: if idempotent { TIMEOUT + ABSENT_AFTER } else { 4 * TIMEOUT },
            hidden_copies: false,
            mutation: None,
        }
    }

    pub fn has_mutation(&self, mutation: Mutation) -> bool {
        self.mutation == Some(mutation)
    }

    /// The in-flight window, in ticks. Ages stop counting there, because no rule distinguishes
    /// greater ones.
    pub const fn window(&self) -> i8 {
        if self.capabilities.idempotent { TIMEOUT + ABSENT_AFTER } else { TIMEOUT }
    }

    /// The age of a call one tick later.
    pub fn age_after_tick(&self, age: i8) -> i8 {
        age.saturating_add(1).min(self.window())
    }

    /// How many ticks later a call with an unknown outcome counts as having begun. A system that
    /// forgets keys is checked without the delay that it gets then, which is stricter.
    pub fn late_call_delay(&self) -> i8 {
        let delay_ms =
            LateCommits::default().delay_ms(EntryKind::Book, self.capabilities, &self.timing());
        i8::try_from(delay_ms / TICK_MS).unwrap_or(i8::MAX)
    }

    /// The durations in the form that the production rules expect.
    pub fn timing(&self) -> Timing {
        Timing {
            booking_timeout_ms: i64::from(TIMEOUT) * TICK_MS,
            absent_after_ms: i64::from(self.window() - TIMEOUT) * TICK_MS,
            booking_key_retention_ms: self
                .booking_key_retention
                .map_or(i64::MAX, |ticks| i64::from(ticks) * TICK_MS),
        }
    }

    /// The name of the run in the printed figures.
    pub fn name(&self) -> String {
        let mut name = match (self.capabilities.idempotent, self.capabilities.lookup) {
            (true, true) => String::from("both"),
            (false, true) => String::from("lookup"),
            (true, false) => String::from("deduplication"),
            (false, false) => String::from("neither"),
        };
        if self.rebook {
            name.push_str(", rebook");
        }
        if let Some(ticks) = self.booking_key_retention {
            name.push_str(&format!(", forgets after {ticks}"));
        }
        let parts = [
            (self.unreadable.is_some(), ", unreadable"),
            (self.denies_all, ", denies all"),
            (self.order, ", order"),
            (self.closes, ", cancelled"),
            (self.accepts, ", 202"),
            (self.deadline_passes, ", deadline"),
            (self.operator, ", operator"),
        ];
        name.extend(parts.into_iter().filter_map(|(is_set, part)| is_set.then_some(part)));
        name
    }
}
