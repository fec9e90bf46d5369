//! Parts of SQL that several transitions share.

use super::late_calls::late_call_time_sql;

/// Matches an `outcome_unknown` key as the operator saw it, unless the release job is working on
/// it: that worker may be about to send something. The state is a
/// [`guard`](crate::database::sql::guard).
pub(super) const UNKNOWN_AND_IDLE: &str = "reference{by_bytes} = $1 AND attempt = $2 \
     AND (state = 'outcome_unknown') IS TRUE \
     AND (lease_until_ms IS NULL OR lease_until_ms <= {now})";

/// Matches a key that is marked as not sent (`unsent.rs`).
pub(super) const UNSENT: &str = "state = 'in_progress' AND unsent_attempt = attempt";

/// Like [`UNSENT`], for the indexes that hold only those keys. A statement with this condition cannot
/// use the index of all leases.
pub(crate) const INDEXED_UNSENT: &str =
    "unsent_attempt = attempt AND (state = 'in_progress') IS TRUE";

/// Matches the other keys in progress by their own index, so that it passes over no waiting request.
///
/// A frequent read of all keys in progress uses these two indexes too. The release job's ordered scans
/// mark their dead entries, which the index of all leases keeps until a vacuum.
pub(crate) const INDEXED_SENT: &str =
    "(unsent_attempt = attempt) IS NOT TRUE AND (state = 'in_progress') IS TRUE";

/// Returns the assignments that begin the next attempt.
///
/// A crashed worker may have called at any time during its lease, so `maybe_sent_until_ms` moves to
/// the end of that lease. There are two exceptions. A key that is marked as not sent passes the
/// mark on to the new attempt. A worker that ended its own lease has stored the time already.
///
/// `crash_delay` is the number of the first parameter of [`late_call_time_sql`], which makes that
/// time later still.
pub(super) fn next_attempt_sql(crash_delay: Option<usize>) -> String {
    let sent_ms = match crash_delay {
        Some(first) => late_call_time_sql("lease_until_ms", first),
        None => "lease_until_ms".into(),
    };
    format!(
        "attempt = attempt + 1, lease_ended_at_ms = NULL, unsent_attempt = CASE \
         WHEN {UNSENT} THEN attempt + 1 END, unsent_version = NULL, maybe_sent_until_ms = CASE \
         WHEN {UNSENT} THEN maybe_sent_until_ms WHEN lease_ended_at_ms IS NULL \
         AND lease_until_ms IS NOT NULL AND (maybe_sent_until_ms IS NULL \
         OR maybe_sent_until_ms < {sent_ms}) THEN {sent_ms} ELSE maybe_sent_until_ms END"
    )
}

/// Matches a key whose reference and attempt are as they were read, for statements without a lease.
/// The attempt alone is not enough, because it restarts at 1 after the key has expired.
pub(super) const SAME_ATTEMPT: &str = "reference{by_bytes} = $1 AND attempt = $2";

/// Returns SQL for the later of `column` and the time `ago` milliseconds ago. If `ago` is null, it
/// gives `column`.
pub(super) fn later_time_sql(column: &str, ago: &str) -> String {
    format!(
        "CASE WHEN {ago} IS NULL OR {column} >= {{now}} - {ago} THEN {column} \
         ELSE {{now}} - {ago} END"
    )
}

/// Matches an unsettled key unless it *only waits*: it is a creation whose call is inside the
/// in-flight window of `window_ms`, and that recovery will settle afterwards. No person can help it.
///
/// Each window ends with a counted recheck, so a key whose calls keep failing matches from the end of
/// its second window. Half a window more allows for the schedule of the release job.
pub(super) fn does_not_only_wait_sql(window_ms: &str) -> String {
    format!(
        "(operation = 'createReservation' AND looks <= 1 AND obstacle IS NULL \
         AND (state = 'in_progress' OR next_look_at_ms IS NOT NULL) \
         AND maybe_sent_until_ms + {window_ms} * 3 / 2 > {{now}}) IS NOT TRUE"
    )
}

/// Matches a key with its row in `waiting_key`.
pub(super) const JOIN_APPROVAL_ROW: &str = "waiting_key.digest = idempotency_key.digest \
     AND waiting_key.reference = idempotency_key.reference";

/// Returns a subquery for a column of `waiting_key`. It is null unless the key waits for approval.
pub(super) fn approval_column(column: &str) -> String {
    format!("(SELECT {column} FROM waiting_key WHERE {JOIN_APPROVAL_ROW})")
}
