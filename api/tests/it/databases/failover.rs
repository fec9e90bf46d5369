//! The primary dies under load and its standby takes over. A synchronous standby keeps every
//! commit; an asynchronous one may miss the last ones.

use crate::support::cluster::{Cluster, Replication};
use crate::support::prelude::*;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

tests!(postgres [
    a_synchronous_standby_has_every_acknowledged_commit,
    an_asynchronous_standby_may_miss_the_last_commits,
    sessions_with_a_standby_are_replaced_by_the_primary,
]);

/// The number of callers. Each sends one request at a time.
const CALLERS: usize = 12;
/// The number of responses to wait for before the primary dies, and again afterwards.
const RESPONSES: usize = 60;

/// A key, its body and its final response.
type FinishedRequest = (String, Value, Reply);

/// Callers that send new requests, and retry them until they succeed, until [`Load::end`].
pub struct Load {
    stopped: Arc<AtomicBool>,
    responses: Arc<AtomicUsize>,
    callers: Vec<tokio::task::JoinHandle<Vec<FinishedRequest>>>,
}

impl Load {
    pub fn start(case: &Case, upstream: &Upstream, services: &[Service]) -> Self {
        let (stopped, responses) =
            (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
        let callers = (0..CALLERS).map(|number| {
            let (stopped, responses) = (Arc::clone(&stopped), Arc::clone(&responses));
            let (upstream, service) = (upstream.clone(), services[number % services.len()].clone());
            let bodies: Vec<_> = (0..2000).map(|_| (case.key(), case.body())).collect();
            tokio::spawn(async move {
                let mut finished = Vec::new();
                for (key, body) in bodies {
                    if stopped.load(Ordering::SeqCst) {
                        break;
                    }
                    upstream.on_post(&body, [vec![Delay(30), Answer]]);
                    let reply = service.settle(&key, &body).await;
                    responses.fetch_add(1, Ordering::SeqCst);
                    finished.push((key, body, reply));
                }
                finished
            })
        });
        let callers = callers.collect();
        Self { stopped, responses, callers }
    }

    /// Waits for [`RESPONSES`] more responses.
    pub async fn wait_for_more(&self) {
        let until = self.responses.load(Ordering::SeqCst) + RESPONSES;
        eventually("the callers get more responses", async || {
            (self.responses.load(Ordering::SeqCst) >= until).then_some(())
        })
        .await;
    }

    pub async fn end(self) -> Vec<FinishedRequest> {
        self.stopped.store(true, Ordering::SeqCst);
        together(self.callers)
            .await
            .into_iter()
            .flat_map(|finished| finished.expect("a caller does not panic"))
            .collect()
    }
}

/// Starts two processes on the database, and a booking system that does not deduplicate.
pub async fn start_services(case: &Case, url: &str) -> (Upstream, Vec<Service>) {
    let upstream = case.upstream_with(false, true).await;
    let setup = || {
        case.api(&upstream)
            .set("DATABASE_URL", url)
            .set("LEASE", "2s")
            .set("DATABASE_ACQUIRE_TIMEOUT", "6s")
    };
    // A process that remembers an answer still replays it, so these tests ask the database.
    let setup = || setup().set("ANSWER_CACHE", "off");
    let services = vec![setup().start().await, setup().start().await];
    (upstream, services)
}

async fn a_synchronous_standby_has_every_acknowledged_commit(case: &Case) {
    let cluster = Cluster::start(Replication::Synchronous).await;
    let (upstream, services) = start_services(case, &cluster.url()).await;

    // Before the standby confirms a claim, the service sends nothing.
    let (key, body) = (case.key(), case.body());
    cluster.pause_replication();
    services[0].post(&key, &body).await.expect_problem(503, "storage-unavailable");
    assert!(upstream.posts(&body).is_empty());
    cluster.resume_replication();
    let confirmed = services[0].settle(&key, &body).await;

    let load = Load::start(case, &upstream, &services);
    load.wait_for_more().await;
    cluster.kill_primary().await;
    cluster.promote_standby().await;
    load.wait_for_more().await;
    let mut finished = load.end().await;
    finished.push((key, body, confirmed));

    for (key, body, reply) in &finished {
        services[0].post(key, body).await.expect_replay_of(reply);
        let references: BTreeSet<_> =
            upstream.posts(body).iter().map(|post| post.body["reference"].to_string()).collect();
        assert_eq!(
            (references.len(), upstream.bookings_of(body).len()),
            (1, 1),
            "a claim was forgotten: {body}"
        );
    }
    case.expect_no_orphans(&upstream, &services[1]).await;
}

/// `docs/start/guarantees.md` describes this limit of asynchronous replication: a request whose
/// claim is lost may book again.
async fn an_asynchronous_standby_may_miss_the_last_commits(case: &Case) {
    let cluster = Cluster::start(Replication::Asynchronous).await;
    let (upstream, services) = start_services(case, &cluster.url()).await;
    let service = &services[0];
    let (kept, missed) = ((case.key(), case.body()), (case.key(), case.body()));
    let kept_reply = service.post(&kept.0, &kept.1).await;
    kept_reply.expect_created();
    cluster.wait_for_standby().await;
    cluster.pause_replication();
    let missed_reply = service.post(&missed.0, &missed.1).await;
    missed_reply.expect_created();
    cluster.stop_primary().await;
    cluster.promote_standby().await;
    service.wait_for_readiness(200).await;

    // The standby had this key.
    service.post(&kept.0, &kept.1).await.expect_replay_of(&kept_reply);
    // The standby did not have this key. The booking exists and the caller got its 201, but the
    // service no longer knows it.
    service.reservation(&missed_reply.id()).await.expect_problem(404, "not-found");
    assert_eq!(service.key_state(&missed.0).await, None);
    case.ledger.new_life(&missed.0);
    let again = service.post(&missed.0, &missed.1).await;
    again.expect_created();
    assert_ne!(again.id(), missed_reply.id());
    assert_eq!(upstream.bookings_of(&missed.1).len(), 2);
}

/// For a while the address points to a server in recovery. Sessions opened in that time stay open.
async fn sessions_with_a_standby_are_replaced_by_the_primary(case: &Case) {
    let cluster = Cluster::start(Replication::Asynchronous).await;
    let (upstream, services) = start_services(case, &cluster.url()).await;
    let (key, body) = (case.key(), case.body());
    let first = services[0].post(&key, &body).await;
    first.expect_created();
    cluster.wait_for_standby().await;
    cluster.point_service_at_standby();
    eventually("the service reads from the standby", async || {
        let reply = services[0].get("/reservations").await;
        (reply.status == 200).then_some(())
    })
    .await;
    let refused = case.body();
    services[0].post(&case.key(), &refused).await.expect_problem(503, "storage-unavailable");
    assert!(upstream.posts(&refused).is_empty());
    services[0].post(&key, &body).await.expect_replay_of(&first);
    for service in &services {
        together((0..16).map(|_| service.get("/reservations"))).await;
    }

    cluster.point_new_connections_at_primary();
    for service in &services {
        let bodies: Vec<_> = (0..20).map(|_| (case.key(), case.body())).collect();
        for reply in together(bodies.iter().map(|(key, body)| service.post(key, body))).await {
            // A key whose outcome is pending has been stored, too.
            assert!(
                reply.status == 201 || reply.code().as_deref() == Some("outcome-pending"),
                "{reply:?}"
            );
        }
    }
}
