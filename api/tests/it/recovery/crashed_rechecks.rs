//! A recheck may repeat a call. Operators allow for that call before any takeover has stored its time.

use super::other_origin::run;
use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};

tests!(both [] sqlite [
    a_lookup_from_inside_the_wait_releases_nothing,
    a_key_that_was_read_during_a_recheck_is_not_resolved,
]);

const NOW_MS: &str = "CAST(unixepoch('subsec') * 1000 AS INTEGER)";

/// Leaves the only unsettled key to a recheck whose lease ends so many seconds from now. Returns its
/// reference.
async fn recheck_until(case: &Case, seconds: i64) -> String {
    let recheck = format!(
        "UPDATE idempotency_key SET state = 'outcome_unknown', maybe_sent_until_ms = NULL, \
         lease_ended_at_ms = NULL, lease_until_ms = {NOW_MS} + {seconds} * 1000 \
         WHERE state <> 'completed'"
    );
    case.database.execute(&recheck).await;
    let unknown = "SELECT reference AS name FROM idempotency_key WHERE state = 'outcome_unknown'";
    case.database.texts(unknown).await.remove(0)
}

async fn a_lookup_from_inside_the_wait_releases_nothing(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").set("SCHEDULER", "off").start().await;
    rooms.on("POST", ScriptedAction::Fail(500));
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    // With this mapping, the wait ends 902 s after the lease.
    let reference = recheck_until(case, -910).await;

    let shown = service.get(&format!("/operator/keys/{reference}")).unchecked().await.json();
    let wait = format!(
        "SELECT unixepoch({}) - lease_until_ms / 1000 AS n FROM idempotency_key",
        shown["key"]["wait_ends_at"].to_string().replace('"', "'")
    );
    assert_eq!(case.database.number(&wait).await, 902);

    let release = format!("keys release {reference} --reason searched");
    rooms.state().age = 200;
    run(rooms.program(case, "jobs"), &release).await.expect_refusal();
    rooms.state().age = 0;
    run(rooms.program(case, "jobs"), &release).await.expect_success();
}

/// The recheck's call could otherwise commit after the next change, and undo it.
async fn a_key_that_was_read_during_a_recheck_is_not_resolved(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let created = service.post(&case.key(), &case.body()).until_final().await;
    upstream.on_change([vec![Book, Silence]]);
    let change =
        service.patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2}));
    let _caller = change.send().await.unwrap();
    eventually("the call hangs", async || upstream.requests("PATCH").pop()).await;
    service.kill_9();
    let reference = recheck_until(case, 600).await;

    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let finding = json!({"reason": "r", "attempt": 1, "booking_id": created.json()["booking_id"]});
    let target = format!("/operator/keys/{reference}/resolve");
    let resolve = || service.request("POST", &target).json(&finding).unchecked();
    let preview = changed(&finding, json!({"dry_run": true}));
    assert_eq!(service.request("POST", &target).json(&preview).unchecked().await.status, 400);
    upstream.on_lookup([vec![Barrier("slow"), Answer]]);
    let lookups = upstream.requests("GET").len();
    let early = resolve().in_flight();
    eventually("its lookup hangs", async || upstream.requests("GET").get(lookups).map(drop)).await;
    recheck_until(case, 0).await;
    upstream.open_barrier("slow");
    let refused = early.await.unwrap().json();
    assert_eq!(refused["cause"]["code"], "key_changed", "{refused}");
    assert_eq!(resolve().await.status, 200);
}
