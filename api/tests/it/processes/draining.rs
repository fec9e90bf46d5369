//! What callers and operators meet while a process starts or stops.

use crate::common::wire::{HttpConnection, UnframedBody};
use crate::support::prelude::*;
use tokio::net::TcpListener;

tests!(
    sqlite [
        a_draining_service_closes_kept_connections,
        jobs_stop_while_they_wait_for_a_supplier,
        a_stuck_log_stops_nothing: "slow"
    ]
);

/// A load balancer sends its next request on a kept connection. If the stop closed that one, the
/// request would be lost.
async fn a_draining_service_closes_kept_connections(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DRAIN_DELAY", "1h").start().await;
    let mut kept = HttpConnection::connect(service.port()).await.unwrap();
    let mut get = async || {
        kept.write(b"GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n").await.unwrap();
        kept.read(UnframedBody::UntilClose).await.unwrap().header("connection").map(str::to_owned)
    };
    assert_eq!(get().await, None);
    service.terminate();
    service.wait_for_readiness(503).await;
    assert_eq!(get().await.as_deref(), Some("close"));
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
}

async fn jobs_stop_while_they_wait_for_a_supplier(case: &Case) {
    let upstream = case.upstream().await;
    let silent = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let items = case.folder().join("items.toml");
    std::fs::write(&items, "[items.A]\nproduct = \"p\"\noption = \"o\"\nunit = \"u\"\n").unwrap();
    let setup = case
        .jobs(&upstream)
        .set("BOOKING_URL", format!("http://{}", silent.local_addr().unwrap()))
        .set("OCTO_ITEMS", items.display());
    let setup = setup
        .set("BOOKING_PROTOCOL", "octo")
        .set("BOOKING_TIMEOUT", "1h")
        .set("ANSWER_WITHIN", "1h")
        .set("KEY_RETENTION", "24h");
    let jobs = setup.spawn();
    let _connection = silent.accept().await.unwrap();
    jobs.terminate();
    assert_eq!(jobs.wait_for_exit().await, Some(1));
    assert!(jobs.log().contains("stopped while waiting for the booking system"), "{}", jobs.log());
}

/// Docker's default driver and the journal can stop reading. Both outputs then lead to a full
/// pipe.
async fn a_stuck_log_stops_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("RUST_LOG", "trace")
        .wrapped_by("mkfifo stuck && exec \"$@\" 1<>stuck 2>&1");
    let service = setup.start().await;
    let drops_lines = async || {
        let metrics = service.get("/metrics").await.text();
        let count = metrics
            .lines()
            .find_map(|line| line.strip_prefix("reservation_api_log_lines_dropped_total "));
        count.expect("the metric") != "0"
    };
    // A hundred rounds log many more lines than may wait.
    for _ in 0..100 {
        if drops_lines().await {
            break;
        }
        // Many requests at the same time on one connection.
        let mut wire = HttpConnection::connect(service.port()).await.unwrap();
        wire.write("GET /nowhere HTTP/1.1\r\nHost: localhost\r\n\r\n".repeat(150).as_bytes())
            .await
            .unwrap();
        for _ in 0..150 {
            wire.read(UnframedBody::Empty).await.unwrap();
        }
    }
    assert!(drops_lines().await, "the log was read");
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(service.get("/health/live").await.status, 200);
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
}
