//! The digests under which a key may be stored.

use super::{KeyDigest, Operation};
use crate::spelling::other_case;

/// A UUID is the same key in small letters and in capitals, and each spelling has its own digest.
///
/// A new key is always stored under the spelling that its caller sent. Releases up to 0.17.0 stored
/// it there, and look only there. With one digest for both spellings, a retry would book again
/// during an upgrade, or after a rollback.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct KeyDigests {
    pub own: KeyDigest,
    pub other_case: Option<KeyDigest>,
}

impl KeyDigests {
    pub fn of(account: &str, operation: Operation, key: &str) -> Self {
        Self::of_spellings(key, |key| KeyDigest::of(account, operation, key))
    }

    /// See [`KeyDigest::of_order`].
    pub fn of_order(account: &str, number: &str) -> Self {
        Self::of_spellings(number, |number| KeyDigest::of_order(account, number))
    }

    /// See [`KeyDigest::of_unsent_order`].
    pub fn of_unsent_order(account: &str, number: &str) -> Self {
        Self::of_spellings(number, |number| KeyDigest::of_unsent_order(account, number))
    }

    fn of_spellings(text: &str, digest: impl Fn(&str) -> KeyDigest) -> Self {
        Self { own: digest(text), other_case: other_case(text).as_deref().map(digest) }
    }

    /// The caller's own spelling comes first.
    pub fn both(self) -> impl Iterator<Item = KeyDigest> {
        std::iter::once(self.own).chain(self.other_case)
    }
}
