//! Shows the attempts that have no end in the call log.
//!
//! A worker logs a call after its response, so a crash during the call leaves no entry, and an
//! operator could conclude that nothing was sent. But the key counts every attempt.

use entity::key::{KeyMarks, Record, State};
use entity::tables::attempt_journal::{Model, SHOWN_PENDING, UNCONFIRMED};
use entity::tables::audit_word::AuditWord;
use entity::tables::call_log_words::EntryKind;

use super::{Finding, History};

const INTERRUPTED: &str = "interrupted: may have called";
/// Until its lease is over, a dead worker looks like one that waits for a response.
const UNFINISHED: &str = "unfinished: may have called";
/// Only so many of the latest attempts are checked.
const MAX_ATTEMPTS: i64 = 200;

impl History {
    /// Returns how long an entry took, or `None` if it was derived and nobody knows.
    pub fn duration_ms(entry: &Model) -> Option<i64> {
        (![INTERRUPTED, UNFINISHED].contains(&&*entry.result)).then_some(entry.duration_ms)
    }

    /// `is_cut`: the call log lacks its oldest entries.
    pub(super) fn add_interrupted(&mut self, key: &Record, marks: &KeyMarks, is_cut: bool) {
        // The mark *not sent* proves that no attempt has had an effect.
        if marks.is_unsent {
            return;
        }
        let oldest = self.journal.first().filter(|_| is_cut).map_or(1, |entry| entry.attempt);
        // The rechecks of a key that waits for approval log no end, and never send its request.
        let mut waits = is_cut && marks.awaits_approval;
        for attempt in oldest.max(key.attempt - MAX_ATTEMPTS)..=key.attempt {
            let entries = || self.journal.iter().filter(|entry| entry.attempt == attempt);
            let said = |word: AuditWord| {
                self.actions
                    .iter()
                    .any(|action| action.attempt == attempt && word.matches(&action.said))
            };
            waits |= entries().any(|entry| [SHOWN_PENDING, UNCONFIRMED].contains(&&*entry.result));
            // Parking counts as an attempt, but has no worker.
            let is_explained = waits
                || said(AuditWord::Parked)
                || entries().any(|it| it.what == EntryKind::Attempt.as_str());
            waits &= !said(Finding::NotBooked.audit_word(key.operation));
            if let Some(result) = unlogged_attempt_result(key, attempt).filter(|_| !is_explained) {
                self.insert_unlogged_attempt(key, attempt, result);
            }
        }
    }

    /// The entry gets the time of the one before it, because its own is not stored.
    fn insert_unlogged_attempt(&mut self, key: &Record, attempt: i64, result: &str) {
        let before = self.journal.iter().rposition(|entry| entry.attempt <= attempt);
        let entry = Model {
            id: 0,
            reference: key.reference.clone(),
            attempt,
            what: EntryKind::Attempt.as_str().into(),
            result: result.into(),
            status: None,
            duration_ms: 0,
            at_ms: before.map_or(key.created_at_ms, |at| self.journal[at].at_ms),
            worker: "-".into(),
            request_id: None,
            unclaimed: None,
        };
        self.journal.insert(before.map_or(0, |at| at + 1), entry);
    }
}

/// `None`: the key itself shows how this attempt ended.
fn unlogged_attempt_result(key: &Record, attempt: i64) -> Option<&'static str> {
    let lease_until_ms = match key.state {
        _ if attempt < key.attempt => return Some(INTERRUPTED),
        State::InProgress { lease_until_ms, ended_by_worker: false } => lease_until_ms,
        _ => key.recheck_until_ms?,
    };
    Some(if lease_until_ms > key.now_ms { UNFINISHED } else { INTERRUPTED })
}
