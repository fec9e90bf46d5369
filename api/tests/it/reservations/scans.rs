//! Reads that pass over a whole table leave the pool to bookings, and end with their caller.

use crate::databases::statements::statements;
use crate::support::prelude::*;

tests!(both [scans_end_when_their_callers_leave] sqlite [
    the_lists_of_clients_do_not_keep_an_operator_waiting,
] postgres [
    scans_take_one_connection_and_bookings_go_on,
]);

const RARE: &str = "/reservations?item_code=RARE";

/// Only the oldest has the rare item.
async fn fill(case: &Case, count: u32) {
    let insert = format!(
        "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers \
         WHERE n < {count}) INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference) \
         SELECT '00000000-0000-7000-8000-' || (100000000000 + n), 'local', 'confirmed', \
         CASE WHEN n = 1 THEN 'RARE' ELSE 'ROOM' END, 1, 'Anna', 'b', 1, 1, NULL FROM numbers"
    );
    case.database.execute(&insert).await;
}

async fn scans_end_when_their_callers_leave(case: &Case) {
    const CALLERS: u64 = 30;
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("DATABASE_ACQUIRE_TIMEOUT", "60s");
    let service = api.start().await;
    fill(case, 40_000).await;
    let search = service.request("POST", "/operator/search").json(&json!({"text": "nobody"}));
    for scan in [service.get(RARE).unchecked(), search.unchecked()] {
        let before = statements(&service).await;
        assert_eq!(scan.clone().await.status, 200);
        let began = statements(&service).await;
        let one = began - before;

        let mut callers = Vec::new();
        for _ in 0..CALLERS {
            callers.push(scan.send().await.unwrap());
        }
        crate::databases::statements::until_statement_after(began, &service).await;
        drop(callers);
        let left = statements(&service).await;
        // Scans take turns, so any that went on would have ended before this one.
        assert_eq!(scan.await.status, 200);
        let sent = statements(&service).await - left;
        assert!(sent < one * CALLERS / 3, "{sent} statements, and {one} for one scan");
    }
    case.database.execute("DELETE FROM reservation").await;
}

/// In one queue, each batch of the operator would wait for a batch of every client.
async fn the_lists_of_clients_do_not_keep_an_operator_waiting(case: &Case) {
    const CLIENTS: u64 = 40;
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("SCHEDULER", "off").set("DATABASE_ACQUIRE_TIMEOUT", "60s");
    let service = api.start().await;
    fill(case, 40_000).await;
    let list = service.get(RARE).unchecked();
    let before = statements(&service).await;
    assert_eq!(list.clone().await.status, 200);
    let one = statements(&service).await - before;

    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        clients.push(list.send().await.unwrap());
    }
    let began = statements(&service).await;
    assert_eq!(service.get(&format!("/operator{RARE}")).unchecked().await.status, 200);
    let sent = statements(&service).await - began;
    assert!(sent < one * CLIENTS * 2 / 3, "{sent} statements, and {one} for one list");
    case.database.execute("DELETE FROM reservation").await;
}

/// The lock stands for a table that takes long to read. No booking needs this table.
async fn scans_take_one_connection_and_bookings_go_on(case: &Case) {
    let upstream = case.upstream().await;
    let api = case.api(&upstream).set("DATABASE_POOL", "4").set("SCHEDULER", "off");
    let service = api.set("DATABASE_ACQUIRE_TIMEOUT", "60s").start().await;
    fill(case, 1000).await;
    let lock = case.database.hold_lock("LOCK TABLE closed_order").await;
    let search = service.request("POST", "/operator/search").json(&json!({"text": "nobody"}));
    let searches: Vec<_> = (0..8).map(|_| search.clone().unchecked().in_flight()).collect();
    let waiting = "SELECT pid::text AS name FROM pg_stat_activity WHERE wait_event_type = 'Lock' \
         AND datname = current_database()";
    eventually("a search waits", async || case.database.texts(waiting).await.pop()).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    // A client's scan does not wait for those of operators.
    assert_eq!(service.get(RARE).unchecked().await.status, 200);
    assert!(case.database.texts(waiting).await.len() <= 1);
    let exact = json!({"text": "nobody", "exact_only": true});
    let exact = service.request("POST", "/operator/search").json(&exact).unchecked();
    assert_eq!(exact.await.status, 200);
    assert!(searches.iter().any(|search| !search.is_finished()), "the booking came after them");
    lock.release().await;
    for search in searches {
        search.await.unwrap();
    }
    case.database.execute("DELETE FROM reservation WHERE booking_id = 'b'").await;
}
