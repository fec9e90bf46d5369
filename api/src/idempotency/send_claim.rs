//! Sends the statement of a claim, and cleans up after one that failed.
//!
//! A claim that fails or takes too long may be stored all the same, even after its caller has got
//! a 503.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use backon::Retryable as _;
use entity::database::StoreError;
use entity::lifecycle::{
    Caller, ClaimMode, ClaimResult, CommitDecision, Keys, Lease, NewKey, Transition,
};
use futures_util::future::BoxFuture;
use jobs::process::boot_clock::BootInstant;
use tokio::time::{Instant, timeout, timeout_at};

use super::problems;
use crate::problem::Problem;
use crate::state::Service;
use crate::storage::{backoff, retry_until, storage_problem};

/// The result of a claim, and when it was sent.
type TimedClaimResult = (ClaimResult, BootInstant);

pub(super) struct FailedClaim {
    service: Arc<Service>,
    key: Arc<NewKey>,
    error: StoreError,
    /// True if the caller is told that nothing was done. A claim that commits late must then be
    /// undone.
    is_refused: bool,
    /// The claim's statement, if it timed out and is still running.
    running_statement: Option<BoxFuture<'static, Result<TimedClaimResult, StoreError>>>,
    /// When the cleanup stops retrying. The claim's lease is stale by then.
    clean_up_until: Instant,
}

/// Runs the claim, with retries, and returns within `DATABASE_ACQUIRE_TIMEOUT`.
///
/// # Errors
/// The claim may still commit. Call [`FailedClaim::clean_up`] to clean up.
pub(super) async fn claim_with_timeout(
    service: &Arc<Service>,
    key: &Arc<NewKey>,
    order: Option<String>,
    mode: ClaimMode,
) -> Result<TimedClaimResult, Box<FailedClaim>> {
    let settings = service.settler.settings();
    let refuse_at = Instant::now() + service.storage_timeout;
    // A claim may commit after its caller got a 503, and this process may die before undoing it. If
    // the release job would then send the booking, make the batch check the decision before it
    // commits.
    let decision = CommitDecision::new(settings.rebook || !settings.capabilities.lookup);
    let mut claiming = Box::pin({
        let service = Arc::clone(service);
        let key = Arc::clone(key);
        let decision = decision.clone();
        async move {
            let has_tried = AtomicBool::new(false);
            let claim = || async {
                let is_repeated = has_tried.swap(true, Ordering::Relaxed);
                let sent_at = BootInstant::now();
                let keys = &service.keys;
                let result = keys.claim(&key, order.as_deref(), mode, &decision).await?;
                if is_repeated && let ClaimResult::Leased(leased) = &result {
                    confirm_claim(keys, &leased.lease, key.lease_ms).await?;
                }
                Ok((result, sent_at))
            };
            // The token stays the same, so a repeated claim finds an earlier one whose
            // acknowledgement was lost.
            claim.retry(backoff()).when(retry_until(refuse_at)).await
        }
    });
    let (error, running_statement) = match timeout_at(refuse_at, &mut claiming).await {
        Ok(Ok(taken)) => return Ok(taken),
        Ok(Err(error)) => (error, None),
        Err(_elapsed) => (StoreError::timed_out(), Some(claiming as BoxFuture<'_, _>)),
    };
    if matches!(error, StoreError::Unavailable(_)) {
        service.waiting_room.storage_failed.notify_waiters();
    }
    Err(Box::new(FailedClaim {
        service: Arc::clone(service),
        key: Arc::clone(key),
        error,
        is_refused: decision.refuse(),
        running_statement,
        clean_up_until: refuse_at + settings.lease,
    }))
}

/// Waits until a synchronous standby has the claim. A repeated claim may only have read the row of
/// its earlier try, whose session ended while its commit waited for the standby. A promotion would
/// lose that row, and the caller's retry would book again.
async fn confirm_claim(keys: &Keys, lease: &Lease, lease_ms: i64) -> Result<(), StoreError> {
    match keys.renew(lease, lease_ms).await? {
        Transition::Applied => Ok(()),
        // A promotion has lost the row, or another worker has the key. The next try finds out.
        Transition::NotApplied => Err(StoreError::claim_lost()),
    }
}

impl FailedClaim {
    pub(super) fn problem(&self) -> Problem {
        if self.is_refused {
            storage_problem(&self.error)
        } else {
            problems::outcome_pending_retry_soon()
        }
    }

    /// Cleans up a claim that may have committed late. If the caller heard that nothing was done,
    /// it unclaims the key, unless a duplicate has got a 202. Otherwise it ends the lease, so that
    /// the next worker can start immediately.
    pub(super) async fn clean_up(self) {
        let Self { service, key, is_refused, running_statement, clean_up_until, .. } = self;
        if let Some(statement) = running_statement {
            // Wait for the running statement first, so that it does not commit after the cleanup.
            let _ = timeout(service.settler.settings().lease, statement).await;
        }
        let keys = &service.keys;
        // The claim may have taken the key in either spelling. Only that one has the token.
        for digest in key.digests().both() {
            let lease = Lease { digest, token: key.lease_token.clone() };
            let leave = || async {
                // Most failed claims were never stored. Their writes would queue before those of
                // new requests, which then fail too.
                let holder = keys.find(&digest).await?.and_then(|record| record.lease_token);
                if holder.as_ref() != Some(&lease.token) {
                    return Ok(());
                }
                if is_refused
                    && keys.unclaim(&lease, Caller::GetsOutcome).await? == Transition::Applied
                {
                    return Ok(());
                }
                keys.end_lease(&lease, None).await.map(drop)
            };
            if let Err(error) = leave.retry(backoff()).when(retry_until(clean_up_until)).await {
                let reference = &key.reference;
                tracing::warn!(%error, %reference, "cannot undo a late claim; the release job settles it");
            }
            service.waiting.settled(&digest);
        }
    }
}
