//! The input of a claim: the row to insert, its precondition, and the decision to commit.

use std::sync::{Arc, OnceLock};

use crate::key::{Fingerprint, KeyDigest, KeyDigests, Operation};

/// The row to insert when a key is claimed.
///
/// Claiming it again has no further effect: the token tells whether the stored claim is this one.
/// So a claim whose acknowledgement was lost is simply repeated.
#[derive(Debug, Clone)]
pub struct NewKey {
    pub digest: KeyDigest,
    /// The digest of the same UUID in the other letter case ([`KeyDigests`]).
    pub other_case: Option<KeyDigest>,
    /// The order of a creation with `client_reference`. Closing that order stops the claim.
    pub order: Option<KeyDigests>,
    pub account: String,
    pub operation: Operation,
    /// The fingerprint of the request under each version of the rules that this release knows,
    /// newest first. The first one is stored.
    pub fingerprints: Vec<Fingerprint>,
    /// The validated body in the form of RFC 8785.
    pub request: Vec<u8>,
    /// The id of the reservation. For a creation, it is a new UUIDv7.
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

impl NewKey {
    pub const fn digests(&self) -> KeyDigests {
        KeyDigests { own: self.digest, other_case: self.other_case }
    }

    /// The values for `stays_open_sql`.
    pub(super) fn order_digests(&self) -> [Option<KeyDigest>; 2] {
        [self.order.map(|order| order.own), self.order.and_then(|order| order.other_case)]
    }
}

/// The state that the reservation must have. The statement that claims the key checks it.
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

/// Resolves the race between a slow claim and its request's timeout. Either the claim commits, or
/// the client hears that nothing was sent. The first clone to ask decides.
#[derive(Debug, Clone, Default)]
pub struct CommitDecision {
    commits: Arc<OnceLock<bool>>,
    pub(super) is_checked_by_batches: bool,
}

impl CommitDecision {
    /// Creations are claimed in batches, which check the decision only if `is_checked_by_batches`.
    /// That check costs two more round trips on PostgreSQL. Without it, a claim may commit after
    /// its client got an error, and must then be unclaimed.
    pub fn new(is_checked_by_batches: bool) -> Self {
        Self { is_checked_by_batches, ..Self::default() }
    }

    /// Decides that the claim commits. Returns false if [`Self::refuse`] came first.
    pub(crate) fn may_commit(&self) -> bool {
        *self.commits.get_or_init(|| true)
    }

    /// Decides that the client gets an error. Returns false if [`Self::may_commit`] came first: the
    /// claim may then commit at any moment.
    pub fn refuse(&self) -> bool {
        !*self.commits.get_or_init(|| false)
    }

    pub(super) fn is_refused(&self) -> bool {
        self.commits.get() == Some(&false)
    }
}
