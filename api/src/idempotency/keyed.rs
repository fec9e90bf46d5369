//! A valid request, with the digest of its key and its fingerprints.

use entity::key::{Fingerprint, KeyDigest, KeyDigests, Operation};
use entity::tables::reservation::Details;
use jobs::engine::cancel::CancelKey;

use super::fingerprint;
use crate::entity_tag::IfMatch;
use crate::reservations::fields::{Change, Creation, OrderRequest};

/// What a request asks for.
#[derive(Debug)]
pub(crate) enum RequestIntent {
    Create {
        number: Option<String>,
        item_code: String,
    },
    /// A creation whose key is derived from its order number.
    Order {
        number: String,
        item_code: String,
    },
    Change {
        id: String,
        change: Change,
        if_match: IfMatch,
    },
    Cancel {
        id: String,
        if_match: IfMatch,
    },
}

impl RequestIntent {
    pub(super) const fn operation(&self) -> Operation {
        match self {
            Self::Create { .. } | Self::Order { .. } => Operation::Create,
            Self::Change { .. } => Operation::Change,
            Self::Cancel { .. } => Operation::Cancel,
        }
    }

    /// Returns the reservation id from the URL path, if the route has one.
    pub(super) fn path_id(&self) -> Option<&str> {
        match self {
            Self::Create { .. } | Self::Order { .. } => None,
            Self::Change { id, .. } | Self::Cancel { id, .. } => Some(id),
        }
    }

    /// Returns the `client_reference` of a creation on either route.
    pub(super) fn client_reference(&self) -> Option<&str> {
        match self {
            Self::Create { number, .. } => number.as_deref(),
            Self::Order { number, .. } => Some(number),
            Self::Change { .. } | Self::Cancel { .. } => None,
        }
    }

    /// Returns the number that takes the place of the key in an `ensure`.
    pub(super) fn order_number(&self) -> Option<&str> {
        match self {
            Self::Order { number, .. } => Some(number),
            Self::Create { .. } | Self::Change { .. } | Self::Cancel { .. } => None,
        }
    }
}

/// A request that has passed authentication.
#[derive(Debug)]
pub(crate) struct KeyedRequest {
    pub(crate) account: String,
    pub(crate) intent: RequestIntent,
    pub(crate) digest: KeyDigest,
    /// The digest of the same UUID in the other letter case.
    pub(super) other_case: Option<KeyDigest>,
    /// The body in the form of RFC 8785.
    pub(crate) body: Vec<u8>,
    /// One fingerprint per known version of the algorithm, newest first.
    pub(crate) fingerprints: Vec<Fingerprint>,
    /// Skips `RATE_LIMIT`, because this is a step of a larger request that was counted already.
    pub(crate) skips_rate_limit: bool,
    /// The caller may get another response than this one, so a stored refusal to cancel stays.
    pub(crate) keeps_refusal: bool,
}

impl KeyedRequest {
    /// `key` is the decoded idempotency key.
    pub(crate) fn create(account: String, key: &str, creation: Creation) -> Self {
        let digests = KeyDigests::of(&account, Operation::Create, key);
        let body = creation.canonical();
        let Details { client_reference: number, item_code, .. } = creation.details;
        let intent = RequestIntent::Create { number, item_code };
        Self::new(account, intent, digests, body)
    }

    pub(crate) fn order(
        account: String,
        OrderRequest { reference: number, creation }: OrderRequest,
    ) -> Self {
        let digests = KeyDigests::of_order(&account, &number);
        let body = creation.canonical();
        let intent = RequestIntent::Order { number, item_code: creation.details.item_code };
        Self::new(account, intent, digests, body)
    }

    pub(crate) fn change(
        account: String,
        key: &str,
        id: String,
        change: Change,
        if_match: IfMatch,
    ) -> Self {
        let digests = KeyDigests::of(&account, Operation::Change, key);
        let body = fingerprint::canonical(&change);
        Self::new(account, RequestIntent::Change { id, change, if_match }, digests, body)
    }

    pub(crate) fn cancel(account: String, id: String, if_match: IfMatch) -> Self {
        let CancelKey { digest, body, fingerprints } = CancelKey::of(&account, &id);
        Self {
            account,
            intent: RequestIntent::Cancel { id, if_match },
            digest,
            other_case: None,
            body,
            fingerprints,
            skips_rate_limit: false,
            keeps_refusal: false,
        }
    }

    pub(super) const fn digests(&self) -> KeyDigests {
        KeyDigests { own: self.digest, other_case: self.other_case }
    }

    fn new(account: String, intent: RequestIntent, digests: KeyDigests, body: Vec<u8>) -> Self {
        let fingerprints = fingerprint::fingerprints(intent.operation(), intent.path_id(), &body);
        Self {
            account,
            intent,
            digest: digests.own,
            other_case: digests.other_case,
            body,
            fingerprints,
            skips_rate_limit: false,
            keeps_refusal: false,
        }
    }
}
