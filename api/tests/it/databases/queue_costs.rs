//! What a long queue costs, beside one that is a tenth as long. `api/benches/README.md` says how to
//! print the figures for another length.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;

tests!(postgres[neither_the_calls_nor_the_reads_of_a_run_grow_with_the_queue]);

#[derive(Debug, Clone, Copy, PartialEq)]
enum Trouble {
    WrongToken,
    ClosedPort,
    /// The queue's item gets 429, and good orders of another item wait behind it.
    BlockedItem,
}

fn setting(name: &str, default: i64) -> i64 {
    std::env::var(name).map_or(default, |value| value.parse().expect("a number"))
}

/// Copies the first key of this item, so that `count` of them were claimed `ago_ms` ago.
async fn multiply(case: &Case, body: &Value, count: i64, ago_ms: i64) {
    let item = body["item_code"].as_str().unwrap();
    let copies = format!(
        "INSERT INTO idempotency_key SELECT (jsonb_populate_record(first, jsonb_build_object(\
         'digest', sha256(id::bytea), 'unsent_order', sha256(id::bytea), 'reference', id, \
         'reservation_id', id, 'created_at_ms', created_at_ms - {ago_ms} + n, \
         'lease_until_ms', created_at_ms - {ago_ms} + n))).* FROM idempotency_key AS first, \
         (SELECT n, gen_random_uuid()::text AS id FROM generate_series(2, {count}) AS n) AS copies \
         WHERE unsent_item = '{item}'"
    );
    case.database.execute(&copies).await;
}

/// Returns how many keys PostgreSQL has read during `work`. A session reports its counts when it ends.
async fn rows_read_by(case: &Case, work: impl Future<Output = ()>) -> i64 {
    let read = async || {
        case.database.close_idle_connection().await;
        let others = "SELECT count(pg_terminate_backend(pid)) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND pid <> pg_backend_pid()";
        eventually(others, async || (case.database.number(others).await == 0).then_some(())).await;
        let rows = "SELECT ((SELECT sum(idx_tup_read) FROM pg_stat_user_indexes \
             WHERE relname = 'idempotency_key') + (SELECT seq_tup_read FROM pg_stat_user_tables \
             WHERE relname = 'idempotency_key'))::bigint AS n";
        case.database.number(rows).await
    };
    let before = read().await;
    work.await;
    read().await - before
}

/// Books every request, and notes its reference. The scripted system searches all its bookings for
/// each call, so it would be the slowest part of a long drain.
async fn book_all(references: Arc<Mutex<Vec<Value>>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let (status, body) = match serde_json::from_slice::<Value>(&request.body) {
            Ok(body) => {
                references.lock().unwrap().push(body["reference"].clone());
                (201, changed(&body, json!({"booking_id": body["reference"]})))
            }
            Err(_) => {
                let path = request.start_line.split(' ').nth(1).unwrap();
                (404, json!({"reference": path.rsplit('/').next()}))
            }
        };
        let _ = wire
            .write(&response(status, "application/json", &[], body.to_string().as_bytes()))
            .await;
    }
}

/// Returns the time until there are `wanted` bookings.
async fn drain(wanted: i64, bookings: impl Fn() -> usize) -> Duration {
    let began = Instant::now();
    while i64::try_from(bookings()).unwrap() < wanted {
        sleep_ms(100).await;
    }
    began.elapsed()
}

/// Prints one line, and returns the attempts per minute and the rows that the job has read.
async fn measure(trouble: Trouble, orders: i64) -> (i64, i64) {
    /// Two drains at once would share the processors, and double both times.
    static DRAIN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    let seconds = setting("QUEUE_SECONDS", 3);
    let to_drain = setting("QUEUE_DRAIN", 20).min(orders);
    let behind_count = setting("QUEUE_DRAIN", 20).min(1000);
    let case = &Case::new(crate::support::Engine::Postgres).await;
    let (upstream, service) = case.start_without_scheduler().await;
    let (body, behind) = (case.body(), case.body());
    upstream.close().await;
    for body in [&body, &behind] {
        assert_eq!(service.post(&case.key(), body).prefer("respond-async").await.status, 202);
    }
    case.wait_for_workers().await;
    service.kill_9();
    multiply(case, &body, orders, 3_600_000).await;
    multiply(case, &behind, behind_count, 60_000).await;
    match trouble {
        Trouble::WrongToken => upstream.on_lookup([vec![Status(401)]]),
        Trouble::BlockedItem => upstream.on_post(&body, [vec![Busy(429, "3600")]]),
        Trouble::ClosedPort => {}
    }
    if trouble != Trouble::ClosedPort {
        upstream.open().await;
    }

    let scrape = rows_read_by(case, async {
        let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
        service.get("/metrics").await;
        service.kill_9();
    });
    let scrape = scrape.await;
    let cleanup = rows_read_by(case, async {
        case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    });
    let cleanup = cleanup.await;
    let start_jobs = || {
        let jobs = case.jobs(&upstream).unset("RELEASE_SCHEDULE");
        jobs.set("CLEANUP_SCHEDULE", "0 0 0 1 1 *").spawn()
    };
    let mut drained = String::new();
    let job = rows_read_by(case, async {
        let jobs = start_jobs();
        let has_begun = "SELECT count(*) AS n FROM attempt_journal WHERE attempt = 2";
        eventually(has_begun, async || (case.database.number(has_begun).await > 0).then_some(()))
            .await;
        let window = sleep_ms(seconds.unsigned_abs() * 1000);
        match trouble {
            Trouble::BlockedItem => {
                let took =
                    tokio::join!(drain(behind_count, || upstream.bookings().len()), window).0;
                drained = format!("The {behind_count} behind them are booked in {took:.1?}.");
            }
            Trouble::WrongToken | Trouble::ClosedPort => window.await,
        }
        jobs.kill_9();
    });
    let job = job.await;
    let attempts =
        "SELECT sum(attempt - 1)::bigint AS n FROM idempotency_key WHERE state = 'in_progress'";
    let per_minute = case.database.number(attempts).await * 60 / seconds;

    if trouble != Trouble::BlockedItem {
        let _alone = DRAIN.lock().await;
        upstream.close().await;
        let port = upstream.url().rsplit(':').next().unwrap().parse().unwrap();
        let references = Arc::default();
        mock::Server::default().open(port, &references, book_all).await;
        let bookings = || references.lock().unwrap().len();
        let mut took = Duration::ZERO;
        let rows = rows_read_by(case, async {
            let jobs = start_jobs();
            drain(1, bookings).await;
            took = drain(to_drain, bookings).await;
            jobs.kill_9();
        });
        let rows = rows.await;
        drained = format!("After the repair, it books {to_drain} in {took:.1?} and reads {rows}.");
        let references = references.lock().unwrap();
        let distinct = std::collections::HashSet::<_>::from_iter(&*references);
        assert_eq!(distinct.len(), references.len());
    }
    eprintln!(
        "{trouble:?}, {orders} orders: {per_minute} attempts per minute. The job reads {job} rows in \
         {seconds} s, a scrape {scrape}, the cleanup {cleanup}. {drained}"
    );
    case.database.remove().await;
    (per_minute, job)
}

async fn neither_the_calls_nor_the_reads_of_a_run_grow_with_the_queue(_: &Case) {
    let orders = setting("QUEUE_ORDERS", 10_000);
    let compare =
        async |trouble| (measure(trouble, orders / 10).await, measure(trouble, orders).await);
    let troubles = [Trouble::WrongToken, Trouble::ClosedPort];
    for (trouble, (_, (per_minute, rows))) in
        troubles.iter().zip(together(troubles.map(&compare)).await)
    {
        assert!(per_minute < orders / 5 && rows < orders / 2, "{trouble:?}: {per_minute}, {rows}");
    }
    // Each search passes over the keys of a blocked item, so its reads do grow.
    compare(Trouble::BlockedItem).await;
}
