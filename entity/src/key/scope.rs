//! The scope in which a key is valid, and the digest that identifies a key in its scope. The key
//! itself is never stored.

#![expect(
    clippy::enum_variant_names,
    reason = "DeriveActiveEnum names variants after the stored text"
)]

use sea_orm::{DeriveActiveEnum, EnumIter};
use sha2::{Digest, Sha256};
use strum::{EnumString, IntoStaticStr, VariantArray};

/// An operation that uses an idempotency key. It is stored and shown as its operationId.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    Hash,
    EnumIter,
    DeriveActiveEnum,
    IntoStaticStr,
    EnumString,
    VariantArray,
)]
#[sea_orm(rs_type = "String", db_type = "Text")]
pub enum Operation {
    /// `POST /reservations`.
    #[sea_orm(string_value = "createReservation")]
    #[strum(serialize = "createReservation")]
    Create,
    /// `PATCH /reservations/{id}`.
    #[sea_orm(string_value = "changeReservation")]
    #[strum(serialize = "changeReservation")]
    Change,
    /// `DELETE /reservations/{id}`. The caller sends no key; the reservation's id is used as one.
    #[sea_orm(string_value = "cancelReservation")]
    #[strum(serialize = "cancelReservation")]
    Cancel,
}

impl Operation {
    /// The operationId.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    pub const fn method(self) -> &'static str {
        match self {
            Self::Create => "POST",
            Self::Change => "PATCH",
            Self::Cancel => "DELETE",
        }
    }

    pub const fn route(self) -> &'static str {
        match self {
            Self::Create => "/reservations",
            Self::Change | Self::Cancel => "/reservations/{id}",
        }
    }
}

/// SHA-256 over account, method, route and key, each preceded by its length. It is the primary key
/// of `idempotency_key`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct KeyDigest([u8; 32]);

impl KeyDigest {
    pub fn of(account: &str, operation: Operation, key: &str) -> Self {
        Self::of_parts([account, operation.method(), operation.route(), key])
    }

    /// The key of `POST /reservations/ensure`. It has a route of its own, so no `Idempotency-Key`
    /// has the same digest.
    pub fn of_order(account: &str, client_reference: &str) -> Self {
        Self::of_parts([account, "POST", "/reservations/ensure", client_reference])
    }

    /// Returns the digest under which the call log files an order whose request had no effect. It
    /// cannot collide with a real key, because keys contain no line break.
    pub fn of_unsent_order(account: &str, client_reference: &str) -> Self {
        Self::of(account, Operation::Create, &format!("client_reference\n{client_reference}"))
    }

    /// Returns the request's order number if this is the key of an `ensure`. It recomputes the
    /// digest to find out, because no column marks such keys.
    pub fn order(&self, account: &str, request: &[u8]) -> Option<String> {
        #[derive(serde::Deserialize)]
        struct Order {
            client_reference: Option<String>,
        }
        serde_json::from_slice::<Order>(request)
            .ok()?
            .client_reference
            .filter(|order| Self::of_order(account, order) == *self)
    }

    fn of_parts(parts: [&str; 4]) -> Self {
        let mut hash = Sha256::new();
        for part in parts {
            hash.update((part.len() as u64).to_be_bytes());
            hash.update(part);
        }
        Self(hash.finalize().into())
    }

    /// `None` unless there are 32 bytes.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.try_into().ok().map(Self)
    }

    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl From<KeyDigest> for sea_orm::Value {
    fn from(digest: KeyDigest) -> Self {
        digest.0.to_vec().into()
    }
}

impl sea_orm::sea_query::Nullable for KeyDigest {
    fn null() -> sea_orm::Value {
        Vec::<u8>::null()
    }
}

impl std::fmt::Display for KeyDigest {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.iter().try_for_each(|b| write!(f, "{b:02x}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_scopes_have_different_digests() {
        let digests = [
            KeyDigest::of("ab", Operation::Create, "c"),
            KeyDigest::of("a", Operation::Create, "bc"),
            KeyDigest::of("ab", Operation::Change, "c"),
            KeyDigest::of("ab", Operation::Cancel, "c"),
            KeyDigest::of("ab", Operation::Create, "C"),
            KeyDigest::of("xy", Operation::Create, "c"),
            KeyDigest::of_order("ab", "c"),
            KeyDigest::of_order("a", "bc"),
            // Without the lengths, these two would be the same text.
            KeyDigest::of("a", Operation::Create, "bPOST/reservationsc"),
            KeyDigest::of("aPOST/reservationsb", Operation::Create, "c"),
        ];
        for (i, a) in digests.iter().enumerate() {
            assert!(digests[i + 1..].iter().all(|b| a != b));
        }
    }
}
