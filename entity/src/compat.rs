//! Names and signatures of earlier versions. Programs may use them, and our own code does not.

use std::sync::Arc;

use crate::database::StoreError;
use crate::lifecycle::{ClaimMode, ClaimResult, CommitDecision, Keys, Lease, NewKey, Transition};
pub use crate::tables::{
    api_token, api_token_use, attempt_journal, booking_reference, daily_count, idempotency_key,
    job_run, operator_action, reservation, webhook,
};

pub type Verdict = CommitDecision;

impl Keys {
    /// Takes the key if it is new or released, or has a stale lease. Otherwise returns what it is,
    /// and writes nothing.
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

    /// Like [`Keys::claim`], but a claim whose caller was refused does not commit.
    ///
    /// # Errors
    /// Like [`Keys::claim`].
    pub async fn claim_unless_refused(
        &self,
        new: &Arc<NewKey>,
        mode: ClaimMode,
        decision: &CommitDecision,
    ) -> Result<ClaimResult, StoreError> {
        let order = new.digest.order(&new.account, &new.request);
        self.claim_key(new, order.as_deref(), mode, decision).await
    }

    /// Deletes the key of a claim that had no effect. It does so even after a 202, so the service
    /// then never carries that request out. `try_unclaim` can keep such a key.
    ///
    /// # Errors
    /// [`StoreError`]: the key may or may not be gone.
    pub async fn unclaim(&self, lease: &Lease) -> Result<Transition, StoreError> {
        self.try_unclaim(lease, true).await
    }

    /// Marks the key `released`. It does so even after a 202, so the service then never carries
    /// that request out. `try_release` can keep such a key, and explains the arguments.
    ///
    /// # Errors
    /// [`StoreError`]: the lease expires, and the release job takes the key again.
    pub async fn release(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        final_check_in_ms: Option<i64>,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        self.try_release(lease, last_sent_ms_ago, final_check_in_ms, retention_ms, true).await
    }
}

/// The entity of keys as it was released. [`idempotency_key::row`] has all columns.
pub(crate) mod first_key {
    use sea_orm::entity::prelude::*;

    use crate::key::{KeyState, Operation};

    #[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
    #[sea_orm(table_name = "idempotency_key")]
    pub struct Model {
        #[sea_orm(primary_key, auto_increment = false)]
        pub digest: Vec<u8>,
        pub account: String,
        pub operation: Operation,
        pub fingerprint_version: i64,
        pub fingerprint: Vec<u8>,
        pub request: Vec<u8>,
        pub change_to: Option<Vec<u8>>,
        pub reservation_id: String,
        pub reference: String,
        pub state: KeyState,
        pub attempt: i64,
        pub lease_token: Option<String>,
        pub lease_until_ms: Option<i64>,
        pub lease_ended_at_ms: Option<i64>,
        pub maybe_sent_until_ms: Option<i64>,
        pub next_look_at_ms: Option<i64>,
        pub looks: i64,
        pub answer_status: Option<i64>,
        pub answer_content_type: Option<String>,
        pub answer_location: Option<String>,
        pub answer_etag: Option<String>,
        pub answer_body: Option<Vec<u8>>,
        pub created_at_ms: i64,
        pub completed_at_ms: Option<i64>,
        pub expires_at_ms: Option<i64>,
        pub trace: Option<String>,
    }

    #[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
    pub enum Relation {}

    impl ActiveModelBehavior for ActiveModel {}
}

/// The entity of reservations as it was released. [`reservation::row`] has all columns.
pub(crate) mod first_reservation {
    use sea_orm::entity::prelude::*;

    use crate::tables::reservation::Status;

    #[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
    #[sea_orm(table_name = "reservation")]
    pub struct Model {
        #[sea_orm(primary_key, auto_increment = false)]
        pub id: String,
        pub account: String,
        pub status: Status,
        pub item_code: String,
        pub quantity: i64,
        pub reserved_by: String,
        pub starts_at_us: Option<i64>,
        pub ends_at_us: Option<i64>,
        pub note: Option<String>,
        pub client_reference: Option<String>,
        pub extras: Option<String>,
        pub booking_id: String,
        pub version: i64,
        pub busy_until_ms: Option<i64>,
        pub created_at_ms: i64,
        pub updated_at_ms: i64,
    }

    #[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
    pub enum Relation {}

    impl ActiveModelBehavior for ActiveModel {}
}
