//! The log says when commits do not wait for the disk or the standby, and when they wait in vain.

use crate::processes::warnings::warnings;
use crate::support::cluster::{Cluster, Replication};
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;

tests!(postgres [
    a_setting_that_can_lose_commits_is_warned_about,
    without_a_standby_only_off_is_warned_about,
    an_absent_standby_is_named_once,
]);

const SETTING: &str = "synchronous_commit";

/// Gives the database to a role without any privilege. Returns its login and the server's address.
async fn create_plain_role(cluster: &Cluster) -> String {
    let db = cluster.database();
    let sql = format!("CREATE ROLE \"App\" LOGIN; ALTER DATABASE {} OWNER TO \"App\"", db.name());
    db.execute(&sql).await;
    format!("postgres://App@{}", db.address())
}

async fn a_setting_that_can_lose_commits_is_warned_about(case: &Case) {
    let (upstream, cluster) =
        (case.upstream().await, Cluster::start(Replication::Synchronous).await);
    let (server, db) = (create_plain_role(&cluster).await, cluster.database());
    let url = format!("{server}/{}", db.name());
    let warnings_at =
        async |url: &str| warnings(case.api(&upstream).set("DATABASE_URL", url), SETTING).await;
    for (value, harm) in [("off", "a crash"), ("local", "a promotion")] {
        let role = format!("\"App\" IN DATABASE {}", db.name());
        db.execute(&format!("ALTER ROLE {role} SET {SETTING} = {value}")).await;
        // The URL of the pooler names another role than the one that it logs in with.
        let pooler = PgBouncer::start(&server, "transaction", 4).await;
        let found = warnings_at(&pooler.url(db.name(), "&statement-cache-capacity=0")).await;
        assert!(found.len() == 1 && found[0].contains(harm), "{found:?}");
        let cron = case.jobs(&upstream).set("DATABASE_URL", &url).arguments(["--once"]).run().await;
        assert!(!cron.expect_success().stderr.contains(SETTING), "{cron:?}");

        db.execute(found[0].split('`').nth(1).expect("a statement")).await;
        assert_eq!(warnings_at(&url).await, [""; 0]);
    }
    let found = warnings_at(&format!("{url}?options=-c%20{SETTING}%3Doff")).await;
    assert!(found.len() == 1 && found[0].contains("options in DATABASE_URL"), "{found:?}");
}

async fn without_a_standby_only_off_is_warned_about(case: &Case) {
    let (upstream, db) = (case.upstream().await, &case.database);
    for (value, count) in [("DEFAULT", 0), ("local", 0), ("off", 1)] {
        db.execute(&format!("ALTER DATABASE {} SET {SETTING} = {value}", db.name())).await;
        assert_eq!(warnings(case.api(&upstream), SETTING).await.len(), count, "{value}");
    }
}

async fn an_absent_standby_is_named_once(case: &Case) {
    const CAUSE: &str = "synchronous standby";
    let (upstream, cluster) =
        (case.upstream().await, Cluster::start(Replication::Synchronous).await);
    let (server, db) = (create_plain_role(&cluster).await, cluster.database());
    let pooler = PgBouncer::start(&server, "transaction", 20).await;
    let mut services = Vec::new();
    for url in
        [format!("{server}/{}", db.name()), pooler.url(db.name(), "&statement-cache-capacity=0")]
    {
        // A request waits long enough for several probes.
        let api = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "7s");
        services.push(api.set("DATABASE_URL", url).start().await);
    }

    let began = std::time::Instant::now();
    cluster.pause_replication();
    let requests = services.iter().map(|service| service.post(&case.key(), &case.body()));
    for reply in together(requests).await {
        reply.expect_problem(503, "storage-unavailable");
    }
    for service in &services {
        let count = eventually("the log names the standby", async || {
            Some(service.log().matches(CAUSE).count()).filter(|count| *count > 0)
        });
        let (count, minutes) = (count.await, began.elapsed().as_secs() / 60);
        assert!(count <= 1 + usize::try_from(minutes).unwrap(), "{}", service.log());
    }
    assert!(upstream.bookings().is_empty());
}
