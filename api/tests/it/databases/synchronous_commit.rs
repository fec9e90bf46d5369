//! Commits wait for the disk and the standby, whatever the default is. The log says when they wait
//! in vain.

use super::postgres_urls::private_server;
use super::unsafe_defaults::Routes;
use crate::common::database::Database;
use crate::common::postgres::Server;
use crate::support::cluster::{Cluster, Replication};
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;
use crate::support::service::Setup;
use tempfile::TempDir;

tests!(postgres [
    a_crash_loses_no_key_although_the_default_is_off,
    only_off_and_local_are_raised,
    a_reload_does_not_lower_the_setting_of_a_running_server,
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

/// Starts a server that would keep an asynchronous commit in its memory for ten seconds.
async fn server_that_writes_late(case: &Case) -> (Server, Database, TempDir) {
    let (server, _, folder) = private_server().await;
    let settings = "wal_writer_delay = '10s'\nautovacuum = off\n";
    std::fs::write(format!("{}/postgresql.auto.conf", server.data()), settings).unwrap();
    server.start().await;
    let db = Database::create_on(format!("postgres://postgres@{}", server.address())).await;
    let migrate = case.program("migration").set("DATABASE_URL", db.url(None)).arguments(["up"]);
    migrate.run().await.expect_success();
    (server, db, folder)
}

/// Books, crashes the server and PostgreSQL, and expects that a retry gets the stored response.
async fn book_crash_and_retry(case: &Case, first: Service, server: &Server, retry: Setup) {
    let (key, body) = (case.key(), case.body());
    let booked = first.post(&key, &body).await;
    booked.expect_created();
    first.kill_9();
    server.stop("immediate").await;
    server.start().await;
    retry.start().await.post(&key, &body).await.expect_replay_of(&booked);
}

async fn a_crash_loses_no_key_although_the_default_is_off(case: &Case) {
    let (upstream, (server, db, _folder)) =
        (case.upstream().await, server_that_writes_late(case).await);
    db.execute(&format!("ALTER DATABASE {} SET {SETTING} = off", db.name())).await;
    let at = |url: &str| case.api(&upstream).set("DATABASE_URL", url).set("SCHEDULER", "off");
    let pooler = PgBouncer::start(db.server(), "transaction", 4).await;
    for url in [pooler.url(db.name(), "&statement-cache-capacity=0"), db.url(None)] {
        book_crash_and_retry(case, at(&url).start().await, &server, at(&db.url(None))).await;
    }
}

async fn a_reload_does_not_lower_the_setting_of_a_running_server(case: &Case) {
    let (upstream, (server, db, _folder)) =
        (case.upstream().await, server_that_writes_late(case).await);
    let api = || case.api(&upstream).set("DATABASE_URL", db.url(None)).set("SCHEDULER", "off");
    let first = api().set("DATABASE_POOL", 1).start().await;
    db.execute(&format!("ALTER SYSTEM SET {SETTING} = off")).await;
    db.execute("SELECT pg_reload_conf()").await;
    let is_off = format!("SELECT (current_setting('{SETTING}') = 'off')::int::bigint AS n");
    eventually("the server has reloaded", async || (db.number(&is_off).await == 1).then_some(()))
        .await;
    book_crash_and_retry(case, first, &server, api()).await;
}

async fn only_off_and_local_are_raised(case: &Case) {
    let db = &case.database;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    db.execute(&format!(
        "CREATE TABLE seen (name text); CREATE FUNCTION see() RETURNS trigger LANGUAGE plpgsql \
         AS $$ BEGIN INSERT INTO seen VALUES (current_setting('{SETTING}')); RETURN NULL; END $$; \
         CREATE TRIGGER see AFTER INSERT ON api_token EXECUTE FUNCTION see()"
    ))
    .await;
    for (default, used) in [("off", "on"), ("local", "on"), ("remote_apply", "remote_apply")] {
        db.execute(&format!(
            "TRUNCATE seen; ALTER DATABASE {} SET {SETTING} = {default}",
            db.name()
        ))
        .await;
        for url in &Routes::to(&db.url()).await.urls {
            let create = "token create --account local".split(' ');
            case.program("jobs")
                .set("DATABASE_URL", url)
                .arguments(create)
                .run()
                .await
                .expect_success();
        }
        assert_eq!(db.texts("TABLE seen").await, [used; 3], "{default}");
    }
}

/// The role's default would let its commits go on without the standby.
async fn an_absent_standby_is_named_once(case: &Case) {
    const CAUSE: &str = "synchronous standby";
    let (upstream, cluster) =
        (case.upstream().await, Cluster::start(Replication::Synchronous).await);
    let (server, db) = (create_plain_role(&cluster).await, cluster.database());
    db.execute(&format!("ALTER ROLE \"App\" SET {SETTING} = local")).await;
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
