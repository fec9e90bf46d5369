//! A reference is *doubted* if a booking system that makes holds answered its repetition with 5xx.
//! The reference may be spent, or the request may still take effect.
//!
//! A refusal is *unchecked* while every lookup is older than it.
//!
//! A lost note only costs time: the next worker sends under the same reference again.

use super::{Keys, Lease};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};

statement!(
    DOUBT = "doubt reference",
    "UPDATE idempotency_key SET doubted_reference = $3 WHERE digest = $1 AND lease_token = $2"
);

statement!(
    UNCHECKED_REFUSAL = "store unchecked refusal",
    "UPDATE idempotency_key SET unchecked_refusal = $3 WHERE digest = $1 AND lease_token = $2"
);

#[doc(hidden)]
impl Keys {
    pub async fn store_unchecked_refusal(
        &self,
        lease: &Lease,
        json: &str,
    ) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), json.into()];
        self.db.execute(&UNCHECKED_REFUSAL, values).await.map(drop)
    }

    /// Notes the doubt for all later attempts of the key, also after a release.
    pub async fn doubt(&self, lease: &Lease, reference: &str) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), reference.into()];
        self.db.execute(&DOUBT, values).await.map(drop)
    }
}
