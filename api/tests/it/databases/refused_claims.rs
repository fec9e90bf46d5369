//! A request that is refused while the database is locked leaves no work behind.

use crate::support::prelude::*;

tests!(sqlite[a_claim_that_was_never_stored_needs_no_write]);

/// Each write would queue before those of later requests, which would then be refused too.
async fn a_claim_that_was_never_stored_needs_no_write(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "2s").set("SCHEDULER", "off");
    let service = setup.set("LEASE", "10s").set("SHUTDOWN_GRACE", "2m").start().await;
    let blocked = case.database.block_writes().await;
    let requests = (0..8).map(|_| service.post(&case.key(), &case.body()).in_flight());
    for reply in Vec::from_iter(requests) {
        reply.await.unwrap().expect_problem(503, "storage-unavailable");
    }
    // A process that stops finishes what it has begun.
    service.terminate();
    service.wait_for_exit().await;
    blocked.release().await;
    assert!(!service.log().contains("cannot undo a late claim"), "{}", service.log());
}
