//! Reads the *proof*: whether the booking system has confirmed a reservation that we could read.
//!
//! No list of bodies that mean "booked" is complete, so `report_policy.rs` lets this history decide
//! what an unclear success means.

use std::sync::atomic::Ordering;
use std::time::Duration;

use entity::tables::booking_proof;
use tokio::time::timeout;

use super::attempt::Attempt;

/// The log target of this file. It must not change, because operators filter by it.
const LOG_TARGET: &str = "jobs::engine::settle::unproven_system";

/// The report is stored only after the read, so a stop during the read loses it. This limit is well
/// below the default `SHUTDOWN_GRACE`, so a clean stop outlasts a read that is blocked or fails.
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether the system has confirmed a reservation. Reads that each time, because a move or a restore
/// can void the proof. If the read fails, the last successful read of this process counts. Otherwise
/// a restart of the database would turn every gateway's page into a report.
pub(super) async fn has_proof(attempt: &Attempt<'_>) -> bool {
    let read = attempt.retry_statement(|| booking_proof::exists(attempt.settler.keys().db()));
    let proof = timeout(READ_TIMEOUT, read).await.unwrap_or_else(|_| {
        tracing::error!(
            target: LOG_TARGET,
            reference = %attempt.record.reference,
            "cannot read in time whether the system has confirmed a reservation, so its response \
             counts as a report unless this process has read that before"
        );
        None
    });
    let last_read = attempt.settler.last_read_proof();
    match proof {
        Some(has_proof) => {
            last_read.store(has_proof, Ordering::Relaxed);
            has_proof
        }
        None => last_read.load(Ordering::Relaxed),
    }
}
