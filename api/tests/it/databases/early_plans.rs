//! A server keeps the plans that it made beside a few reservations.
//!
//! It serves each route, the tables grow, and it serves each route again. So this also covers the
//! statements that are built for each call, which `entity/src/database/stale_plans.rs` cannot see.

use crate::common::aged::{Reads, id};
use crate::common::database::Database;
use crate::support::prelude::*;

tests!(postgres[no_route_reads_a_table_that_has_grown]);

const ROWS: usize = 20_000;

/// A search by the second column of an index passes over pages, but returns one entry.
const PAGES: &str = "SELECT sum(idx_blks_hit + idx_blks_read)::bigint AS n \
     FROM pg_statio_user_indexes WHERE relname = 'reservation'";

/// The sessions that have added rows report their reads at the latest when they end.
async fn forget_own_reads(database: &Database) {
    let open = "SELECT count(*) AS n FROM pg_stat_activity WHERE datname = current_database() \
         AND query LIKE 'INSERT%WITH RECURSIVE%'";
    eventually("they end", async || (database.number(open).await == 0).then_some(())).await;
    database.execute("SELECT pg_stat_reset()").await;
}

async fn use_each_route(case: &Case, api: &Service) {
    let (key, body, order) = (case.key(), case.body(), case.key());
    let made = api.post(&key, &body).await;
    let change = api.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2}));
    assert_eq!(change.await.status, 200);
    assert_eq!(api.post(&key, &body).await.status, 201);
    let number = json!({"client_reference": order});
    let of_order = changed(&case.body(), number.clone());
    for _ in 0..2 {
        assert!(api.request("POST", "/reservations/ensure").json(&of_order).await.status < 300);
    }
    for path in [
        &format!("/idempotency-keys/{key}?operation=createReservation"),
        &format!("/reservations/{}", made.id()),
        "/reservations?limit=10",
        &format!("/reservations?limit=10&cursor={}", id(ROWS / 2)),
        &format!("/reservations?limit=10&status=cancelled&cursor={}", id(ROWS / 2)),
        &format!("/reservations?client_reference={order}&cursor={}", id(ROWS / 2)),
        "/reservations?limit=10&status=confirmed",
        "/reservations?limit=10&status=cancelled",
        "/reservations?limit=10&item_code=ROOM-101",
        &format!("/reservations?client_reference={order}"),
        "/reservations?limit=10&starts_from=1970-01-01T00:00:00Z",
        "/reservations?limit=10&starts_from=1970-01-01T00:00:00Z&status=confirmed",
        "/reservations?limit=10&starts_from=1970-01-01T00:00:00Z&starts_before=2000-01-01T00:00:00Z",
    ] {
        assert_eq!(api.get(path).unchecked().await.status, 200, "{path}");
    }
    let refresh = api.request("POST", &format!("/reservations/{}/refresh", made.id()));
    assert_eq!(refresh.await.status, 200);
    api.delete(&made.id()).await.expect_no_content();
    api.request("POST", "/reservations/cancel").json(&number).await.expect_no_content();
}

async fn no_route_reads_a_table_that_has_grown(case: &Case) {
    let upstream = case.upstream().await;
    let mut excessive = Vec::new();
    for (rows, is_analyzed) in [(0, false), (125, false), (0, true), (1, true)] {
        let database = Database::create(case.engine, case.folder()).await;
        let setup = case.api(&upstream).set("DATABASE_URL", database.url(None));
        let setup =
            setup.set("BOOKING_TIMEOUT", "2m").set("ANSWER_WITHIN", "2m").set("LEASE", "30m");
        let setup =
            setup.set("DATABASE_POOL", 1).set("ANSWER_CACHE", "off").set("SCHEDULER", "off");
        let api = setup.start().await;
        database.stop_autovacuum().await;
        if rows > 0 {
            database.add_bookings(0..rows).await;
        }
        if is_analyzed {
            database.execute("ANALYZE").await;
        }
        use_each_route(case, &api).await;
        database.add_bookings(rows..ROWS).await;
        forget_own_reads(&database).await;
        use_each_route(case, &api).await;
        api.kill_9();
        let read = database.rows_read(Reads::All).await + database.number(PAGES).await;
        let line = format!(
            "planned beside {rows} rows, analyzed: {is_analyzed}; read {read} rows and pages"
        );
        eprintln!("{line}");
        excessive.extend((read > ROWS as i64 / 10).then_some(line));
        database.remove().await;
    }
    assert!(excessive.is_empty(), "{excessive:#?}");
}
