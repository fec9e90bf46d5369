//! A reference is *doubted* if a booking system that makes holds answered its repetition with 5xx.
//! The reference may be spent, or the request may still take effect.
//! If that mark is lost, the next worker only sends under the same reference again.
//!
//! A refusal is *unchecked* while every lookup is older than it, or its hold is not yet cancelled.

use super::{Keys, Lease, Transition};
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
    ) -> Result<Transition, StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), json.into()];
        Ok(Transition::from_rows(self.db.execute(&UNCHECKED_REFUSAL, values).await?))
    }

    /// Notes the doubt for all later attempts of the key, also after a release.
    pub async fn doubt(&self, lease: &Lease, reference: &str) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), reference.into()];
        self.db.execute(&DOUBT, values).await.map(drop)
    }
}
