//! A key that is a UUID may be stored in the other letter case ([`KeyDigests`]).
//!
//! The statement that inserts a key checks that the other spelling is not stored. So only releases
//! up to 0.17.0 have stored both.

use super::Keys;
use crate::database::StoreError;
use crate::key::{KeyDigests, Record, State};

/// Returns the condition that no key has the digest `other`, for PostgreSQL and for SQLite. A null
/// always passes.
///
/// Nobody can insert that key between this check and the claim's commit. On PostgreSQL,
/// `key_is_free` takes a lock that both spellings share. SQLite has only one writer.
pub(super) fn has_no_other_case_sql(own: &str, other: &str) -> [String; 2] {
    [format!("key_is_free({own}, {other})"), has_no_key_sql(other)]
        .map(|is_free| format!("CASE WHEN {other} IS NULL THEN true ELSE {is_free} END"))
}

/// Returns the condition that the key with the digest `other` is released, expired or absent. A null
/// always passes.
///
/// If both spellings are released, two retries may claim one each. So the condition locks both rows,
/// in one order, and the later claim sees the earlier one.
pub(super) fn other_case_is_idle_sql(own: &str, other: &str) -> String {
    format!(
        "CASE WHEN {other} IS NULL THEN true ELSE (SELECT count(CASE WHEN spelling.digest = {other} \
         AND spelling.state <> 'released' \
         AND (spelling.expires_at_ms IS NULL OR spelling.expires_at_ms > {{now}}) THEN 1 END) \
         FROM (SELECT digest, state, expires_at_ms FROM idempotency_key \
         WHERE digest IN ({own}, {other}) ORDER BY digest {{for_update}}) AS spelling) = 0 END"
    )
}

/// Returns the condition that no key had this digest when the statement began.
pub(super) fn has_no_key_sql(digest: &str) -> String {
    format!("(SELECT 1 FROM idempotency_key WHERE digest = {digest}) IS NULL")
}

/// How much a stored spelling says about its request, from least to most.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    Expired,
    /// A retry would book, so the other spelling answers if it has booked or may book.
    Released,
    Decisive,
}

fn weight(record: &Record) -> Weight {
    match record.state {
        _ if record.is_expired() => Weight::Expired,
        State::Released { .. } => Weight::Released,
        State::InProgress { .. } | State::Completed { .. } | State::OutcomeUnknown { .. } => {
            Weight::Decisive
        }
    }
}

impl Keys {
    /// Like [`Keys::find`], for both spellings. If both are stored, each finds its own key, unless
    /// that one has expired or was released.
    pub async fn find_in_either_case(
        &self,
        digests: KeyDigests,
    ) -> Result<Option<Record>, StoreError> {
        let own = self.find(&digests.own).await?;
        self.or_other_case(own, digests).await
    }

    /// Finishes [`Keys::find_in_either_case`] for a caller that has read its `own` spelling.
    pub(super) async fn or_other_case(
        &self,
        own: Option<Record>,
        digests: KeyDigests,
    ) -> Result<Option<Record>, StoreError> {
        let own_weight = own.as_ref().map(weight);
        let other = match digests.other_case {
            Some(other) if own_weight != Some(Weight::Decisive) => self.find(&other).await?,
            Some(_) | None => None,
        };
        Ok(if other.as_ref().map(weight) > own_weight { other } else { own })
    }
}
