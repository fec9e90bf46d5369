//! Names and signatures of earlier versions. Each only forwards to what replaced it.

use std::sync::Arc;

use crate::database::StoreError;
use crate::lifecycle::{ClaimMode, ClaimResult, CommitDecision, Keys, NewKey};
pub use crate::tables::{
    api_token, api_token_use, attempt_journal, booking_reference, daily_count, idempotency_key,
    job_run, operator_action, reservation, webhook,
};

pub type Verdict = CommitDecision;

impl Keys {
    /// Takes the key if it is new, released or lapsed. Otherwise returns what it is, and writes
    /// nothing.
    ///
    /// # Errors
    /// [`StoreError`]: the claim may or may not be stored. Claim again with the same token to find
    /// out.
    pub async fn claim(
        &self,
        new: &Arc<NewKey>,
        mode: ClaimMode,
    ) -> Result<ClaimResult, StoreError> {
        self.claim_unless_refused(new, mode, &CommitDecision::default()).await
    }

    /// As [`Keys::claim`], but a claim whose caller was refused does not commit.
    ///
    /// # Errors
    /// As [`Keys::claim`].
    pub async fn claim_unless_refused(
        &self,
        new: &Arc<NewKey>,
        mode: ClaimMode,
        decision: &CommitDecision,
    ) -> Result<ClaimResult, StoreError> {
        let order = new.digest.order(&new.account, &new.request);
        self.claim_key(new, order.as_deref(), mode, decision).await
    }
}
