//! A new reservation, as a caller sends it.

use entity::extras::Extras;
use entity::tables::reservation::Details;
use serde::Serialize;

use crate::idempotency::fingerprint;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Creation {
    #[serde(flatten)]
    pub details: Details,
    #[serde(flatten)]
    pub extras: Extras,
}

impl Creation {
    /// The form that a key stores and that its fingerprint covers (RFC 8785). Without extras, it is
    /// that of earlier releases.
    #[expect(clippy::expect_used, reason = "texts and integers always have a JSON form")]
    pub fn canonical(&self) -> Vec<u8> {
        match self.extras.is_empty() {
            true => fingerprint::canonical(&self.details),
            // Slower, but it sorts the fields, and the names in `metadata` by their UTF-16 form.
            false => serde_json_canonicalizer::to_vec(self).expect("a plain struct serializes"),
        }
    }
}
