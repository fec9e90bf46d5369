//! Parts of SQL that several transitions share.

/// Matches an `outcome_unknown` key as the operator saw it, unless the release job is working on
/// it: that worker may be about to send something.
pub(super) const UNKNOWN_AND_IDLE: &str = "reference{by_bytes} = $1 AND attempt = $2 \
     AND state = 'outcome_unknown' AND (lease_until_ms IS NULL OR lease_until_ms <= {now})";

/// Matches a key that is marked as not sent (`unsent.rs`).
pub(super) const UNSENT: &str = "state = 'in_progress' AND unsent_attempt = attempt";

/// Begins the next attempt. A worker that vanished may have sent its request until its lease was
/// over, so it counts as having done so, unless its key is marked as not sent. Then the new attempt
/// gets the mark. A worker that ended its lease stored when it last sent.
pub(super) fn new_attempt() -> String {
    format!(
        "attempt = attempt + 1, lease_ended_at_ms = NULL, unsent_attempt = CASE \
         WHEN {UNSENT} THEN attempt + 1 END, unsent_version = NULL, maybe_sent_until_ms = CASE \
         WHEN {UNSENT} THEN maybe_sent_until_ms WHEN lease_ended_at_ms IS NULL \
         AND lease_until_ms IS NOT NULL AND (maybe_sent_until_ms IS NULL \
         OR maybe_sent_until_ms < lease_until_ms) THEN lease_until_ms ELSE maybe_sent_until_ms END"
    )
}

/// Matches a key without a lease, as it was seen: reference `$1`, attempt `$2`. The number of the
/// attempt alone is not enough, because it starts again at 1 after the key has expired.
pub(super) const SAME_ATTEMPT: &str = "reference{by_bytes} = $1 AND attempt = $2";

/// `column` becomes the time `ago` milliseconds ago, unless it is later already or `ago` is null.
pub(super) fn later_of(column: &str, ago: &str) -> String {
    format!(
        "CASE WHEN {ago} IS NULL OR {column} >= {{now}} - {ago} THEN {column} \
         ELSE {{now}} - {ago} END"
    )
}

/// Matches a key with its row in `waiting_key`.
pub(super) const ITS_WAIT: &str = "waiting_key.digest = idempotency_key.digest \
     AND waiting_key.reference = idempotency_key.reference";

/// A column of the key's row in `waiting_key`. Null if the key does not wait.
pub(super) fn waiting(column: &str) -> String {
    format!("(SELECT {column} FROM waiting_key WHERE {ITS_WAIT})")
}
