//! The key of an order: races that only a statement can lose.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use crate::on_both_databases;
use crate::support::{
    LONG_MS, TestDatabase, claim, claim_in_mode, details, lease, new_key, response,
};
use entity::key::{Fingerprint, KeyDigests};
use entity::lifecycle::{Caller, ClaimMode, ClaimResult, NewKey, OrderId, ReservationEffect};
use entity::tables::reservation::{Details, Reservation};
use sea_orm::{ConnectionTrait as _, DatabaseBackend, Statement, TransactionTrait as _};

on_both_databases!(orders_and_keys_share_a_batch, only_a_failing_cancellation_allows_a_long_pause);

pub fn order(reference: &str) -> NewKey {
    let request = format!(r#"{{"client_reference":"{reference}"}}"#).into_bytes();
    let order = KeyDigests::of_order("local", reference);
    NewKey { digest: order.own, order: Some(order), request, ..new_key("") }
}

pub async fn book(fresh: &TestDatabase, reference: &str) {
    let leased = lease(&fresh.keys, &order(reference)).await;
    let details = Details { client_reference: Some(reference.into()), ..details() };
    let new = Reservation::new(
        leased.record.reservation_id.clone(),
        "local".into(),
        details,
        "BK-1".into(),
        1,
    );
    fresh
        .keys
        .finalize(&leased.lease, &response("x"), &ReservationEffect::Create(new), LONG_MS)
        .await
        .unwrap();
}

async fn orders_and_keys_share_a_batch(fresh: TestDatabase) {
    book(&fresh, "old").await;
    fresh.raw.execute_unprepared("DELETE FROM idempotency_key").await.unwrap();
    let keyed = NewKey { request: order("old").request, ..new_key("k") };
    let [first, old, keyed, new] = [new_key("first"), order("old"), keyed, order("new")];
    let keys = &fresh.keys;
    let claimed = tokio::join!(
        claim(keys, &first),
        claim(keys, &old),
        claim(keys, &keyed),
        claim(keys, &new)
    );
    assert!(
        matches!(
            claimed,
            (_, ClaimResult::PreconditionFailed, ClaimResult::Leased(_), ClaimResult::Leased(_))
        ),
        "{claimed:?}"
    );
    assert_eq!(keys.find(&old.digest).await.unwrap(), None);
}

async fn only_a_failing_cancellation_allows_a_long_pause(fresh: TestDatabase) {
    for number in ["failing", "refused", "cancelled", "untried"] {
        book(&fresh, number).await;
    }
    let history = "INSERT INTO standing_booking (reservation_id, closings, is_refused) \
         SELECT id, 1, CASE client_reference WHEN 'refused' THEN 1 ELSE 0 END FROM reservation \
         WHERE client_reference <> 'untried'; UPDATE reservation SET status = 'cancelled' \
         WHERE client_reference = 'cancelled'";
    fresh.raw.execute_unprepared(history).await.unwrap();
    for (account, number, age_ms, pause_ms) in [
        ("local", "failing", 3_600_000, 300_000),
        ("local", "failing", 1_200_000, 120_000),
        ("other", "failing", 3_600_000, 60_000),
        ("local", "refused", 3_600_000, 60_000),
        ("local", "cancelled", 3_600_000, 60_000),
        ("local", "untried", 3_600_000, 60_000),
        ("local", "untried", 100_000, 10_000),
    ] {
        let order = OrderId { account: account.into(), number: number.into() };
        let began = std::time::Instant::now();
        fresh.keys.close_order(&order, 0).await.unwrap();
        let age = format!("UPDATE closed_order SET closed_at_ms = closed_at_ms - {age_ms}");
        fresh.raw.execute_unprepared(&age).await.unwrap();
        assert_eq!(fresh.keys.take_closed_orders(0, 9).await.unwrap().len(), 1);
        let row = fresh.keys.closed_order(&order).await.unwrap().unwrap();
        let actual_ms = row.next_check_at_ms.unwrap() - row.closed_at_ms - age_ms;
        let slack_ms = 1000 + 2 * i64::try_from(began.elapsed().as_millis()).unwrap();
        assert!((actual_ms - pause_ms).abs() < slack_ms, "{order:?}: {actual_ms}");
        fresh.raw.execute_unprepared("DELETE FROM closed_order").await.unwrap();
    }
}

/// Commits `sql` while the claim runs: as soon as the claim waits for its rows, or else after the
/// claim.
pub async fn claim_during(fresh: &TestDatabase, sql: &str, new: NewKey) -> ClaimResult {
    let tx = fresh.raw.begin().await.unwrap();
    tx.execute_unprepared(sql).await.unwrap();
    let keys = fresh.keys.clone();
    let claiming = tokio::spawn(async move {
        claim_in_mode(&keys, &Arc::new(new), ClaimMode::Insert).await.unwrap()
    });
    let waits = "SELECT 1 FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))";
    while !claiming.is_finished()
        && tx
            .query_one_raw(Statement::from_string(DatabaseBackend::Postgres, waits))
            .await
            .unwrap()
            .is_none()
    {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
    tx.commit().await.unwrap();
    claiming.await.unwrap()
}

/// The statement of the claim does not see the new reservation, and no key is in its way any more.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_key_that_is_booked_and_deleted_during_a_claim_is_not_claimed_anew() {
    let fresh = TestDatabase::postgres().await;
    lease(&fresh.keys, &order("o")).await;
    let book_and_delete = "DELETE FROM idempotency_key; INSERT INTO reservation (id, account, \
         status, item_code, quantity, reserved_by, booking_id, created_at_ms, updated_at_ms, \
         client_reference) VALUES ('1', 'local', 'confirmed', 'ROOM', 1, 'taro', 'b', 1, 1, 'o')";
    let claimed = claim_during(&fresh, book_and_delete, order("o")).await;
    assert_matches!(claimed, ClaimResult::InProgress(_));
    assert_eq!(fresh.keys.find(&order("o").digest).await.unwrap(), None);
}

/// Meanwhile the first body ran again and was released again. Its new send may still book.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_key_that_was_claimed_again_does_not_give_way() {
    let fresh = TestDatabase::postgres().await;
    let leased = lease(&fresh.keys, &order("o")).await;
    fresh.keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    let again = "UPDATE idempotency_key SET attempt = 2, next_look_at_ms = expires_at_ms, expires_at_ms = NULL";
    let other_body =
        NewKey { fingerprints: vec![Fingerprint { version: 1, sha256: [8; 32] }], ..order("o") };
    let claimed = claim_during(&fresh, again, other_body).await;
    assert_matches!(claimed, ClaimResult::Mismatch(_));
}
