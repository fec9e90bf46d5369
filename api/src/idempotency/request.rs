//! A valid request, with the digest of its key and its fingerprints.

use entity::key::{Fingerprint, KeyDigest, Operation};
use entity::tables::reservation::Details;

use super::fingerprint;
use super::precondition::IfMatch;
use crate::reservations::fields::{Change, Creation};

/// A requested operation with its valid headers and body.
#[derive(Debug, Clone)]
pub enum Action {
    Create(Details),
    Change { id: String, change: Change, if_match: IfMatch },
    Cancel { id: String, if_match: IfMatch },
}

impl Action {
    #[must_use]
    pub const fn operation(&self) -> Operation {
        match self {
            Self::Create(_) => Operation::Create,
            Self::Change { .. } => Operation::Change,
            Self::Cancel { .. } => Operation::Cancel,
        }
    }

    /// The reservation in the path.
    #[must_use]
    pub fn path_id(&self) -> Option<&str> {
        match self {
            Self::Create(_) => None,
            Self::Change { id, .. } | Self::Cancel { id, .. } => Some(id),
        }
    }
}

/// A request that has passed authentication.
#[derive(Debug, Clone)]
pub struct IdempotentRequest {
    pub account: String,
    pub action: Action,
    pub digest: KeyDigest,
    /// The body in the form of RFC 8785.
    pub body: Vec<u8>,
    /// The fingerprint of the request under each version of the rules that this release knows,
    /// newest first.
    pub fingerprints: Vec<Fingerprint>,
}

impl IdempotentRequest {
    /// `key` is the decoded idempotency key.
    #[must_use]
    pub fn new(account: String, action: Action, key: &str) -> Self {
        let body = match &action {
            Action::Create(details) => fingerprint::canonical(details),
            Action::Change { change, .. } => fingerprint::canonical(change),
            Action::Cancel { .. } => fingerprint::canonical(&()),
        };
        Self::with_body(account, action, key, body)
    }

    /// A creation with its extras.
    #[must_use]
    pub fn of_creation(account: String, creation: Creation, key: &str) -> Self {
        let body = creation.canonical();
        Self::with_body(account, Action::Create(creation.details), key, body)
    }

    fn with_body(account: String, action: Action, key: &str, body: Vec<u8>) -> Self {
        let digest = KeyDigest::of(&account, action.operation(), key);
        let fingerprints = fingerprint::fingerprints(action.operation(), action.path_id(), &body);
        Self { account, action, digest, body, fingerprints }
    }
}

impl IdempotentRequest {
    /// The `client_reference`, if this is a request to `POST /reservations/ensure`.
    pub(super) fn order(&self) -> Option<&str> {
        let Action::Create(details) = &self.action else { return None };
        details
            .client_reference
            .as_deref()
            .filter(|order| KeyDigest::of_order(&self.account, order) == self.digest)
    }
}
