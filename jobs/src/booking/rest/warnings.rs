//! Warns about a mapping that works, but probably not as its author meant.

use std::sync::LazyLock;

use super::Mapping;
use super::rules::{Rule, RuleMeaning};
use crate::booking::transcript;
use crate::process::boot_clock::BootInstant;
use crate::process::log_limiter::LogLimiter;
use crate::process::values::{months_warning, retention_warning};

static LOGS: LazyLock<LogLimiter> = LazyLock::new(LogLimiter::default);

impl Mapping {
    /// The lines for the start of a server and for `booking check`.
    pub fn warnings(&self) -> Vec<String> {
        let is_quoted =
            |name: &&str| std::env::var(name).is_ok_and(|it| program::arguments::is_quoted(&it));
        let quoted =
            self.uses.all.fields("secret").map(|(name, _)| name).filter(is_quoted).map(|name| {
                format!(
                    "the value of {name} is in quotes, which are sent as a part of it; remove them \
                 unless they belong to the secret"
                )
            });
        let months = months_warning("`absent_after` in BOOKING_MAPPING", self.absent_after);
        let retention = self
            .deduplicates
            .and_then(|it| retention_warning("`deduplicates` in BOOKING_MAPPING", it));
        let doubts = self.pagination_warning().into_iter().chain(self.unread_state_warning());
        let doubts = doubts.map(|doubt| format!("BOOKING_MAPPING: {doubt}"));
        quoted.chain(months).chain(retention).chain(doubts).collect()
    }
}

/// Fails `booking check`. A running service only warns.
pub(super) fn warn_or_fail_check(what: &'static str) {
    report_mapping_problem(what, what);
}

/// Like [`warn_or_fail_check`], for a text that varies.
pub(super) fn report_mapping_problem(kind: &'static str, what: impl std::fmt::Display) {
    if !transcript::record_problem(&what) {
        log_mapping_problem(kind, what);
    }
}

/// The log gets one line per minute of each `kind`.
pub(super) fn log_mapping_problem(kind: &'static str, what: impl std::fmt::Display) {
    if LOGS.pass(kind, BootInstant::now()).is_some() {
        tracing::warn!("BOOKING_MAPPING: {what}");
    }
}

/// The log must not quote a response. But the condition that it has met names the cause, such as
/// `quotaExceeded`.
pub(super) fn log_matched_failure_rule(rule: &Rule, status: u16) {
    if let (RuleMeaning::Busy | RuleMeaning::Misconfigured, Some(when)) =
        (&rule.meaning, &rule.when_text)
        && let Some(left_out) = rule.logs.pass(rule.word, BootInstant::now())
    {
        let line = rule.place.line;
        let is = rule.word;
        tracing::warn!(status, line, when, is, left_out, "a rule of BOOKING_MAPPING has matched");
    }
}
