//! Stores what a booking system said in its refusal, beside the response that callers get.

use super::{ERASED_NAME, Keys, Lease};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::StoredResponse;

// Words that come after an erasure are dropped. It changes the status of a settled key, and leaves
// only the placeholder in the reservation if the key was claimed after it.
statement!(
    STORE = "store words of refusal",
    "UPDATE idempotency_key SET refusal_words = $3 WHERE digest = $1 AND lease_token = $2 \
     AND answer_status = {} AND NOT EXISTS (SELECT 1 FROM reservation \
     WHERE id{{by_bytes}} = idempotency_key.reservation_id AND reserved_by = '{ERASED_NAME}')",
    StoredResponse::REFUSED
);

impl Keys {
    /// Adds the words to the refusal that this lease has stored. They go when the key is deleted or
    /// erased.
    pub async fn store_refusal_words(&self, lease: &Lease, words: &str) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), words.into()];
        self.db.execute(&STORE, values).await.map(drop)
    }
}
