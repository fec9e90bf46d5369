//! The readiness check: tests whether the database could store a claim and its outcome now.

use sea_orm::Value;
use uuid::Uuid;

use super::Keys;
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::{KeyDigest, Operation};

statement!(
    INSERT = "insert write check",
    "INSERT INTO idempotency_key (digest, account, operation, fingerprint_version, fingerprint, \
     request, reservation_id, reference, lease_token, lease_until_ms, state, attempt, \
     created_at_ms) VALUES ($1, 'write-check', 'createReservation', 0, $1, $2, $3, $3, $3, \
     {{now}}, 'in_progress', 1, {{now}})"
);
// The key gets an account that has a webhook, so that the trigger writes an event.
statement!(
    COMPLETE = "complete write check",
    "UPDATE idempotency_key SET account = coalesce((SELECT min(account) FROM webhook \
     WHERE disabled_at_ms IS NULL), account), state = 'completed', lease_until_ms = NULL, \
     answer_status = 204, answer_body = digest, completed_at_ms = {{now}}, expires_at_ms = {{now}} \
     WHERE digest = $1"
);
statement!(SAVE = "save write check", "SAVEPOINT claimed");
statement!(UNDO = "undo write check", "ROLLBACK TO claimed");
statement!(DELETE = "delete write check", "DELETE FROM idempotency_key WHERE digest = $1");
statement!(
    INSERT_RESERVATION = "insert reservation for write check",
    "INSERT INTO reservation (id, account, client_reference, status, item_code, quantity, \
     reserved_by, note, booking_id, created_at_ms, updated_at_ms) VALUES ($1, 'write-check', NULL, \
     'confirmed', 'write-check', 1, 'write-check', $2, $1, {{now}}, {{now}})"
);
statement!(
    DELETE_RESERVATION = "delete reservation for write check",
    "DELETE FROM reservation WHERE id{{by_bytes}} = $1"
);

/// The size of the test key's request: the default `BODY_LIMIT`. A small write could fit into an
/// existing page, and so succeed on a full disk.
const REQUEST_BYTES: usize = 64 * 1024;
/// The size of the test reservation's note. It rarely fits into an existing page, so the check
/// proves that the table can grow.
const NOTE_CHARACTERS: usize = 1600;

impl Keys {
    /// Whether new claims wait for a batch that the database does not answer. Other statements may
    /// work meanwhile, over other connections.
    pub fn are_claims_stuck(&self) -> bool {
        self.queues.claims.is_stuck()
    }

    /// Inserts a key and a reservation, completes the key, and removes all of it again in the same
    /// transaction, then commits. That takes the same rights, triggers and space as a booking, and
    /// no other process ever sees the rows.
    ///
    /// # Errors
    /// [`StoreError`]: a claim or its outcome could not be stored, either.
    pub async fn check_writable(&self) -> Result<(), StoreError> {
        let request = incompressible_bytes();
        let note = request[..NOTE_CHARACTERS].iter().map(|byte| char::from(b'0' + byte % 64));
        let note = Some(note.collect());
        self.write_and_remove(request, note).await
    }

    /// Like [`Keys::check_writable`], with small rows. It adds much less to the write-ahead log, but
    /// may succeed on a full disk.
    pub async fn check_small_write(&self) -> Result<(), StoreError> {
        self.write_and_remove(b"{}".to_vec(), None).await
    }

    /// Waits until a synchronous standby has every row that was read before this call. A commit
    /// that waits for the standby becomes visible when its session ends or the primary restarts, so
    /// only a later write proves that.
    ///
    /// # Errors
    /// [`StoreError`]: a promotion may still undo those rows.
    pub async fn wait_for_standby(&self) -> Result<(), StoreError> {
        if self.db.is_postgres() { self.check_small_write().await } else { Ok(()) }
    }

    async fn write_and_remove(
        &self,
        request: Vec<u8>,
        note: Option<String>,
    ) -> Result<(), StoreError> {
        if self.are_claims_stuck() {
            return Err(StoreError::timed_out());
        }
        let id = Uuid::new_v4().to_string();
        let digest: Value = KeyDigest::of("write-check", Operation::Create, &id).into();
        let tx = self.db.begin().await?;
        tx.execute(&INSERT, vec![digest.clone(), request.into(), id.clone().into()]).await?;
        tx.execute(&INSERT_RESERVATION, vec![id.clone().into(), note.into()]).await?;
        tx.execute(&SAVE, vec![]).await?;
        tx.execute(&COMPLETE, vec![digest.clone()]).await?;
        tx.execute(&UNDO, vec![]).await?;
        tx.execute(&DELETE_RESERVATION, vec![id.into()]).await?;
        tx.execute(&DELETE, vec![digest]).await?;
        tx.commit().await
    }
}

/// Returns pseudo-random filler bytes (xorshift). PostgreSQL would compress a constant filler, and
/// the check would then need no space.
fn incompressible_bytes() -> Vec<u8> {
    let mut filling = Vec::with_capacity(REQUEST_BYTES);
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    while filling.len() < REQUEST_BYTES {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        filling.extend_from_slice(&state.to_le_bytes());
    }
    filling
}
