//! What a request brings to its claim.

use std::sync::{Arc, OnceLock};

use crate::key::{Fingerprint, KeyDigest, Operation};

/// A key as a request wants to claim it.
///
/// Claiming it again has no further effect: the token tells whether the stored claim is this one.
/// So a claim whose acknowledgement was lost is simply repeated.
#[derive(Debug, Clone)]
pub struct NewKey {
    pub digest: KeyDigest,
    pub account: String,
    pub operation: Operation,
    /// The fingerprint of the request under each version of the rules that this release knows,
    /// newest first. The first one is stored.
    pub fingerprints: Vec<Fingerprint>,
    /// The validated body in the form of RFC 8785.
    pub request: Vec<u8>,
    /// The reservation. For a creation, a new UUIDv7.
    pub reservation_id: String,
    /// A new UUIDv7. For a creation, the same as `reservation_id`.
    pub reference: String,
    /// A new random token.
    pub lease_token: String,
    pub lease_ms: i64,
    /// `None` for a creation.
    pub precondition: Option<Precondition>,
    /// The `traceparent` (W3C Trace Context) of the request, if it is traced.
    pub trace: Option<String>,
}

/// Requires something of the reservation. The statement that claims the key checks it.
#[derive(Debug, Clone)]
pub enum Precondition {
    /// The reservation is confirmed, no other change of it is unsettled, and it has this version.
    Change {
        version: i64,
        /// All values of the reservation after the change, in the form of RFC 8785.
        change_to: Vec<u8>,
    },
    /// The reservation is confirmed and no other change of it is unsettled.
    Cancel {
        /// The version that the caller's `If-Match` named, if it sent one.
        version: Option<i64>,
    },
}

/// Decides once whether a claim commits or its caller is told that nothing was sent. Clones share
/// the decision.
#[derive(Debug, Clone, Default)]
pub struct CommitDecision {
    commits: Arc<OnceLock<bool>>,
    pub(super) is_asked_by_batches: bool,
}

impl CommitDecision {
    /// New keys without a precondition share their commit with others. If `is_asked_by_batches`,
    /// they obey the decision too, which on PostgreSQL costs two more round trips. Otherwise a
    /// refused one may commit all the same, and must be unclaimed.
    #[must_use]
    pub fn new(is_asked_by_batches: bool) -> Self {
        Self { is_asked_by_batches, ..Self::default() }
    }

    /// Returns false if the caller was refused.
    #[must_use]
    pub fn may_commit(&self) -> bool {
        *self.commits.get_or_init(|| true)
    }

    /// Returns false if the claim may commit at any moment.
    #[must_use]
    pub fn refuse(&self) -> bool {
        !*self.commits.get_or_init(|| false)
    }

    pub(super) fn is_refused(&self) -> bool {
        self.commits.get() == Some(&false)
    }
}
