//! Stores what a booking system said in its refusal, beside the response that callers get.

use super::{Keys, Lease};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::StoredResponse;

// An erasure changes the status, so words that come after it are dropped.
statement!(
    STORE = "store words of refusal",
    "UPDATE idempotency_key SET refusal_words = $3 WHERE digest = $1 AND lease_token = $2 \
     AND answer_status = {}",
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
