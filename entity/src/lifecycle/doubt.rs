//! Stores the marks that pass an open question on to the next worker.
//!
//! A reference is *doubted* if a booking system with holds responded with 5xx when we reused it.
//! Either the system rejects used references, or the call may still take effect. Losing this mark
//! is harmless: the next worker calls under the same reference again.
//!
//! A booking is *reported as created* if an unreadable response said so. Only our own protocol sets
//! this mark. It has no holds, so the mark can share the column of the doubted reference.
//!
//! A refusal is *unchecked* until a lookup from after the refusal confirms it. The same mark says
//! that the hold of a refused booking may have been cancelled.

use super::{Keys, Lease, Transition};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::REPORTED_CREATED;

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

    /// Marks `reference` as doubted, so that no later attempt books under it, even after a release.
    pub async fn mark_reference_doubted(
        &self,
        lease: &Lease,
        reference: &str,
    ) -> Result<(), StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), reference.into()];
        self.db.execute(&DOUBT, values).await.map(drop)
    }

    /// Tells later attempts that the booking system has reported a booking for this key.
    pub async fn mark_reported_created(&self, lease: &Lease) -> Result<(), StoreError> {
        self.mark_reference_doubted(lease, REPORTED_CREATED).await
    }
}
