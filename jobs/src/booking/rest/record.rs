//! What the database stores of a mapping. `booking/identity` compares it.

use reqwest::Url;
use sha2::{Digest as _, Sha256};

use super::Mapping;
use crate::booking::identity::{MappingRecord, WithoutFind};

const SAMPLE_REFERENCE: &str = "00000000-0000-7000-8000-000000000000";

impl Mapping {
    pub fn record(&self) -> MappingRecord {
        let hashed = self.reference.as_ref().map(|form| form.hash_uuid(SAMPLE_REFERENCE));
        MappingRecord {
            sample_reference: hashed.unwrap_or_else(|| SAMPLE_REFERENCE.to_owned()),
            without_find: (!self.has_find()).then(|| WithoutFind {
                url_hash: self.url_hash.clone(),
                deduplicates: self.deduplicates.is_some(),
                cancels: self.has_cancel(),
            }),
        }
    }

    /// Adds `BOOKING_URL` for the record. It is hashed, because its path may hold a secret.
    pub(super) fn with_url_hash(self, url: &Url) -> Self {
        let hash = Sha256::digest(url.as_str().trim_end_matches('/'));
        Self { url_hash: hash[..8].iter().map(|byte| format!("{byte:02x}")).collect(), ..self }
    }
}
