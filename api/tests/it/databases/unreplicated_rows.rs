//! A commit that waits for a synchronous standby becomes visible when its session ends or the
//! primary restarts. The service must not act on such a row, because a promotion loses it.

use tokio::task::JoinHandle;

use crate::support::cluster::{Cluster, Replication};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(postgres [
    a_claim_whose_session_ended_books_once,
    a_claim_whose_primary_restarted_books_once,
    a_withdrawal_whose_session_ended_books_nothing,
    a_withdrawal_whose_primary_restarted_books_nothing,
    a_withdrawal_that_lost_the_race_waits_for_the_standby_too,
    a_repeated_claim_that_renews_no_row_sends_nothing,
    a_refusal_that_is_gone_after_the_write_gives_no_204,
]);

const WAITING_COMMITS: &str = "pg_stat_activity WHERE wait_event = 'SyncRep'";

#[derive(Clone, Copy)]
enum Interruption {
    EndSession,
    RestartPrimary,
}

async fn has(cluster: &Cluster, rows: &str) -> bool {
    cluster.database().number(&format!("SELECT count(*) AS n FROM {rows}")).await > 0
}

/// Interrupts the commits that wait for the standby, until the primary shows these rows.
async fn interrupt_until_visible(cluster: &Cluster, interruption: Interruption, rows: &str) {
    eventually("the waiting commit is visible", async || {
        if has(cluster, WAITING_COMMITS).await {
            match interruption {
                Interruption::EndSession => {
                    let end =
                        format!("SELECT pg_terminate_backend(pid, 60000) FROM {WAITING_COMMITS}");
                    cluster.database().execute(&end).await;
                }
                Interruption::RestartPrimary => cluster.restart_primary().await,
            }
        }
        has(cluster, rows).await.then_some(())
    })
    .await;
}

fn api(case: &Case, upstream: &Upstream, cluster: &Cluster) -> Setup {
    case.api(upstream).set("DATABASE_URL", cluster.url()).set("SCHEDULER", "off")
}

async fn interrupt_a_claim_and_promote(case: &Case, interruption: Interruption) {
    let cluster = Cluster::start(Replication::Synchronous).await;
    let upstream = case.upstream().await;
    let service = api(case, &upstream, &cluster).start().await;
    let (key, body) = (case.key(), case.body());
    cluster.cut_replication();
    let first = service.post(&key, &body).in_flight();
    interrupt_until_visible(&cluster, interruption, "idempotency_key").await;
    eventually("the repeated claim has led to a write", async || {
        (has(&cluster, WAITING_COMMITS).await || first.is_finished()).then_some(())
    })
    .await;
    let early_calls = upstream.posts(&body).len();

    cluster.stop_primary().await;
    cluster.promote_standby().await;
    first.await.unwrap();
    service.settle(&key, &body).await.expect_reserved();
    assert_eq!((early_calls, upstream.bookings_of(&body).len()), (0, 1));
}

async fn a_claim_whose_session_ended_books_once(case: &Case) {
    interrupt_a_claim_and_promote(case, Interruption::EndSession).await;
}

async fn a_claim_whose_primary_restarted_books_once(case: &Case) {
    interrupt_a_claim_and_promote(case, Interruption::RestartPrimary).await;
}

/// Leaves an accepted request that no process has sent, and returns the id of its reservation.
async fn leave_unsent(case: &Case, setup: Setup, body: &Value) -> String {
    let service = setup.set("BOOKING_RATE", "1/h").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let id = service.post(&case.key(), body).prefer("respond-async").await.id();
    service.terminate();
    eventually("the process has ended", async || service.has_exited().then_some(())).await;
    id
}

async fn interrupt_a_withdrawal_and_promote(case: &Case, interruption: Interruption) {
    let cluster = Cluster::start(Replication::Synchronous).await;
    let (upstream, body) = (case.upstream().await, case.body());
    let id = leave_unsent(case, api(case, &upstream, &cluster), &body).await;
    let service = api(case, &upstream, &cluster).start().await;
    cluster.cut_replication();
    let first = service.delete(&id).in_flight();
    let refusal = "idempotency_key WHERE answer_status = 422";
    interrupt_until_visible(&cluster, interruption, refusal).await;
    first.await.unwrap().expect_problem(503, "storage-unavailable");
    // Any waiting commit ends the wait below, so that retry may read only after the promotion.
    service.delete(&id).await.expect_problem(503, "storage-unavailable");

    let retry = tokio::spawn(service.delete(&id).until_final());
    eventually("the retry waits for the standby, or has ended", async || {
        (has(&cluster, WAITING_COMMITS).await || retry.is_finished()).then_some(())
    })
    .await;
    cluster.stop_primary().await;
    cluster.promote_standby().await;
    retry.await.unwrap().expect_no_content();

    let jobs = case.jobs(&upstream).set("DATABASE_URL", cluster.url());
    jobs.arguments(["--once"]).run().await.expect_success();
    assert_eq!(upstream.bookings_of(&body).len(), 0, "it was booked after its 204");
    service.delete(&id).await.expect_no_content();
}

async fn a_withdrawal_whose_session_ended_books_nothing(case: &Case) {
    interrupt_a_withdrawal_and_promote(case, Interruption::EndSession).await;
}

async fn a_withdrawal_whose_primary_restarted_books_nothing(case: &Case) {
    interrupt_a_withdrawal_and_promote(case, Interruption::RestartPrimary).await;
}

/// Both read the unsent request. One stores the refusal, while the other waits for that row.
async fn a_withdrawal_that_lost_the_race_waits_for_the_standby_too(case: &Case) {
    let cluster = Cluster::start(Replication::Synchronous).await;
    let upstream = case.upstream().await;
    let setup = || api(case, &upstream, &cluster).set("DATABASE_ACQUIRE_TIMEOUT", "6s");
    let id = leave_unsent(case, setup(), &case.body()).await;
    let services = [setup().start().await, setup().start().await];
    cluster.cut_replication();
    let withdrawals = services.each_ref().map(|service| service.delete(&id).in_flight());
    eventually("one withdrawal waits for the other, or has ended", async || {
        let is_blocked = has(&cluster, "pg_stat_activity WHERE wait_event_type = 'Lock'").await;
        (is_blocked || withdrawals.iter().any(JoinHandle::is_finished)).then_some(())
    })
    .await;
    let refusal = "idempotency_key WHERE answer_status = 422";
    interrupt_until_visible(&cluster, Interruption::EndSession, refusal).await;
    for withdrawal in withdrawals {
        withdrawal.await.unwrap().expect_problem(503, "storage-unavailable");
    }
}

/// The trigger stands for a promotion between the read of the claim and its renewal.
async fn a_repeated_claim_that_renews_no_row_sends_nothing(case: &Case) {
    let (upstream, link) = (case.upstream().await, case.database.link().await);
    let setup = case.api(&upstream).set("SCHEDULER", "off");
    let service = setup.set("DATABASE_ACQUIRE_TIMEOUT", "6s").start().await;
    let skip_renewals = "CREATE FUNCTION skip() RETURNS trigger LANGUAGE plpgsql \
         AS 'BEGIN RETURN NULL; END'; CREATE TRIGGER skip BEFORE UPDATE ON idempotency_key \
         FOR EACH ROW WHEN (NEW.state = 'in_progress') EXECUTE FUNCTION skip()";
    case.database.execute(skip_renewals).await;
    let body = case.body();
    link.lose_acknowledgement_after(0);
    service.post(&case.key(), &body).await.expect_problem(503, "storage-unavailable");
    assert!(upstream.posts(&body).is_empty());
    // A first try needs no renewal.
    service.settle(&case.key(), &case.body()).await.expect_reserved();
}

/// The deletion stands for a promotion between the read of the refusal and the write.
async fn a_refusal_that_is_gone_after_the_write_gives_no_204(case: &Case) {
    const BLOCKED: &str = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND wait_event_type = 'Lock'";
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("SCHEDULER", "off");
    let id = leave_unsent(case, setup(), &case.body()).await;
    let service = setup().start().await;
    service.delete(&id).await.expect_no_content();

    let lose =
        "LOCK reservation IN SHARE MODE; DELETE FROM idempotency_key WHERE answer_status = 422";
    let loss = case.database.hold_lock(lose).await;
    let repeated = service.delete(&id).in_flight();
    eventually("the write waits, or the request has ended", async || {
        (case.database.number(BLOCKED).await > 0 || repeated.is_finished()).then_some(())
    })
    .await;
    loss.commit().await;
    let reply = repeated.await.unwrap();
    assert_eq!(reply.json()["retry"], "same_key", "{reply:?}");
}
