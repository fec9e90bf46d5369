//! The service behind PgBouncer.

use crate::common::proxy::{Disturbance, Proxy, ProxyAction};
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;
use crate::support::service::Setup;
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};
use std::sync::atomic::{AtomicUsize, Ordering};

tests!(postgres [
    three_processes_share_a_pooler_in_session_mode,
    three_processes_share_a_pooler_in_transaction_mode,
    the_index_is_built_and_repaired_behind_a_pooler,
    other_clients_of_a_shared_session_keep_their_settings,
    a_refused_start_leaves_no_setting_in_the_shared_session,
    an_unsupported_pooler_mode_is_refused_by_name,
    a_pooler_that_is_slow_to_connect_is_noticed,
    a_start_outlasts_a_pooler_that_fails_the_first_statement,
    a_pooler_without_a_free_session_is_named_as_the_cause,
    a_pooler_that_accepts_no_login_is_not_said_to_accept_it,
]);

/// This parameter allows transaction mode.
const SHARED: &str = "&statement-cache-capacity=0";

/// Runs two servers and a separate scheduler on one database. They handle new requests, many
/// duplicates, changes, pages, and the key of a dead worker.
async fn run_three_processes(case: &Case, url: &str) {
    let upstream = case.upstream_with(false, true).await;
    case.program("migration")
        .set("DATABASE_URL", url)
        .arguments(["up"])
        .run()
        .await
        .expect_success();
    let status =
        case.program("migration").set("DATABASE_URL", url).arguments(["status"]).run().await;
    assert!(!status.expect_success().stdout.contains("pending"), "{status:?}");
    let setup = || {
        case.api(&upstream)
            .set("DATABASE_URL", url)
            .set("SCHEDULER", "off")
            .set("DATABASE_POOL", "8")
    };
    let (one, two) = tokio::join!(setup().start(), setup().start());
    let jobs = case.jobs(&upstream).set("DATABASE_URL", url).set("DATABASE_POOL", "4").spawn();

    for _ in 0..5 {
        let (key, body) = (case.key(), case.body());
        let duplicates = together(
            (0..40).map(|n| if n % 2 == 0 { one.post(&key, &body) } else { two.post(&key, &body) }),
        )
        .await;
        let fresh: Vec<_> =
            duplicates.iter().filter(|reply| reply.status == 201 && !reply.is_replay()).collect();
        assert_eq!((fresh.len(), upstream.bookings_of(&body).len()), (1, 1));
        for reply in duplicates.iter().filter(|reply| reply.status != 201) {
            reply.expect_problem(409, "key-in-progress");
        }
        let bodies: Vec<_> = (0..40).map(|_| (case.key(), case.body())).collect();
        for reply in together(bodies.iter().map(|(key, body)| one.post(key, body))).await {
            reply.expect_created();
        }
        for (key, body) in &bodies[..5] {
            let made = two.post(key, body).await;
            assert!(made.is_replay(), "{made:?}");
            let change =
                one.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2})).await;
            assert_eq!((change.status, &change.json()["quantity"]), (200, &json!(2)), "{change:?}");
        }
    }
    assert_eq!(
        two.get("/reservations?limit=50").await.json()["items"].as_array().unwrap().len(),
        50
    );

    // One server dies during a booking, and the release job recovers the key.
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("never")]]);
    let interrupted = one.post(&key, &body).in_flight();
    upstream.wait_for_post(&body).await;
    one.kill_9();
    let _ = interrupted.await;
    case.expire_leases().await;
    case.end_in_flight_window("state = 'in_progress'").await;
    eventually("the key is settled or released", async || {
        let state = two.key_state(&key).await?;
        (state != "in_progress").then_some(())
    })
    .await;
    assert!(!jobs.has_exited(), "{}", jobs.log());
    case.jobs(&upstream)
        .set("DATABASE_URL", url)
        .arguments(["keys", "list"])
        .run()
        .await
        .expect_success();
}

async fn three_processes_share_a_pooler_in_session_mode(case: &Case) {
    let pooler = PgBouncer::start(case.database.server(), "session", 60).await;
    run_three_processes(case, &pooler.url(case.database.name(), "")).await;
}

/// There are fewer sessions than connections, so the processes share them.
async fn three_processes_share_a_pooler_in_transaction_mode(case: &Case) {
    let pooler = PgBouncer::start(case.database.server(), "transaction", 4).await;
    run_three_processes(case, &pooler.url(case.database.name(), SHARED)).await;
}

async fn the_index_is_built_and_repaired_behind_a_pooler(case: &Case) {
    let upstream = case.upstream().await;
    let pooler = PgBouncer::start(case.database.server(), "transaction", 3).await;
    let url = pooler.url(case.database.name(), SHARED);
    let migration = || case.program("migration").set("DATABASE_URL", &url).arguments(["up"]);
    let index = "indexrelid = to_regclass('reservation_start_idx')";
    let valid = format!("SELECT count(*) AS n FROM pg_index WHERE {index} AND indisvalid");
    migration().run().await.expect_success();
    case.database.execute("DROP INDEX reservation_start_idx").await;
    let built = migration().run().await;
    assert!(
        built.expect_success().stdout.contains("built index reservation_start_idx"),
        "{built:?}"
    );
    assert_eq!(case.database.number(&valid).await, 1, "the command waits for the build");

    case.database.execute(&format!("UPDATE pg_index SET indisvalid = false WHERE {index}")).await;
    let services =
        together((0..3).map(|_| case.api(&upstream).set("DATABASE_URL", &url).start())).await;
    eventually("the index is valid", async || {
        services[0].post(&case.key(), &case.body()).await.expect_created();
        (case.database.number(&valid).await == 1).then_some(())
    })
    .await;
    assert!(services.iter().all(|service| !service.log().contains("cannot build")));
}

/// The service changes settings of its transactions. Another client gets the same session with the
/// settings of the server.
async fn other_clients_of_a_shared_session_keep_their_settings(case: &Case) {
    let upstream = case.upstream().await;
    let pooler = PgBouncer::start(case.database.server(), "transaction", 1).await;
    let service = case
        .api(&upstream)
        .set("DATABASE_URL", pooler.url(case.database.name(), SHARED))
        .start()
        .await;
    service.post(&case.key(), &case.body()).await.expect_created();
    expect_default_settings(case, &pooler).await;
}

async fn a_refused_start_leaves_no_setting_in_the_shared_session(case: &Case) {
    let upstream = case.upstream().await;
    let pooler = PgBouncer::start(case.database.server(), "transaction", 1).await;
    let url = pooler.url(case.database.name(), "");
    let ended = case.api(&upstream).set("DATABASE_URL", url).run().await;
    assert!(ended.expect_refusal().stderr.contains("transaction mode"), "{ended:?}");
    expect_default_settings(case, &pooler).await;
}

async fn other_client(case: &Case, pooler: &PgBouncer) -> sea_orm::DatabaseConnection {
    let mut options = sea_orm::ConnectOptions::new(pooler.url(case.database.name(), SHARED));
    // PgBouncer refuses a parameter that sqlx sends by default.
    options.map_sqlx_postgres_opts(|options| options.extra_float_digits(None));
    sea_orm::Database::connect(options).await.unwrap()
}

async fn expect_default_settings(case: &Case, pooler: &PgBouncer) {
    let other = other_client(case, pooler).await;
    for (setting, value) in
        [("lock_timeout", "0"), ("enable_seqscan", "on"), ("row_security", "on")]
    {
        let check = format!("DO $$ BEGIN ASSERT current_setting('{setting}') = '{value}'; END $$");
        other.execute_unprepared(&check).await.unwrap_or_else(|error| panic!("{setting}: {error}"));
    }
}

async fn an_unsupported_pooler_mode_is_refused_by_name(case: &Case) {
    let upstream = case.upstream().await;
    for (mode, parameters) in [("transaction", ""), ("statement", ""), ("statement", SHARED)] {
        let pooler = PgBouncer::start(case.database.server(), mode, 4).await;
        let url = pooler.url(case.database.name(), parameters);
        for start in
            [case.api(&upstream), case.jobs(&upstream), case.program("migration").arguments(["up"])]
        {
            let ended = start.set("DATABASE_URL", &url).run().await;
            assert_eq!(ended.expect_refusal().stderr.trim().lines().count(), 1, "{ended:?}");
            assert!(
                ended.stderr.contains(&format!("{mode} mode"))
                    && ended.stderr.contains("pool_mode = session"),
                "{ended:?}"
            );
        }
    }
    assert_eq!(
        case.database
            .number("SELECT count(*) AS n FROM pg_tables WHERE schemaname = 'public'")
            .await,
        0
    );
}

/// Each round trip takes more than a second.
async fn a_pooler_that_is_slow_to_connect_is_noticed(case: &Case) {
    let pooler = PgBouncer::start(case.database.server(), "transaction", 4).await;
    let url = pooler.url(case.database.name(), "");
    let address = url.split(['@', '/']).nth(3).unwrap();
    let proxy = Proxy::to(address.into()).await;
    proxy.set(Disturbance::Slow(550));
    let url = url.replace(address, &format!("127.0.0.1:{}", proxy.port()));
    let ended =
        case.program("migration").set("DATABASE_URL", url).arguments(["status"]).run().await;
    assert!(ended.status == Some(1) && ended.stderr.contains("transaction mode"), "{ended:?}");
}

/// While its server is away, PgBouncer accepts a login and closes at the first statement. The proxy
/// does that to two connections.
async fn a_start_outlasts_a_pooler_that_fails_the_first_statement(case: &Case) {
    let connections = AtomicUsize::new(0);
    let proxy = Proxy::inspected(case.database.address(), move || {
        let fails = connections.fetch_add(1, Ordering::SeqCst) < 2;
        Box::new(move |is_request, piece| match piece {
            [b'Q', ..] if is_request && fails => ProxyAction::Cut,
            _ => ProxyAction::Pass,
        })
    })
    .await;
    let url = (*case.database).url(Some(proxy.port()));
    let service = case.api(&case.upstream().await).set("DATABASE_URL", url).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
}

async fn failed_start(program: Setup, url: &str) -> String {
    let ended = program.set("DATABASE_URL", url).set("DATABASE_ACQUIRE_TIMEOUT", "1s").run().await;
    assert!(ended.expect_refusal().stderr.contains("cannot open the database"), "{ended:?}");
    ended.stderr
}

async fn a_pooler_without_a_free_session_is_named_as_the_cause(case: &Case) {
    let upstream = case.upstream().await;
    let pooler = PgBouncer::start(case.database.server(), "transaction", 1).await;
    let url = pooler.url(case.database.name(), SHARED);
    let other = other_client(case, &pooler).await;
    let only_session = other.begin().await.unwrap();
    for arguments in [&[][..], &["token", "list"]] {
        let error = eventually("a busy machine completes the login in time", async || {
            let program = case.api(&upstream).arguments(arguments.iter().copied());
            let error = failed_start(program, &url).await;
            (!error.contains("does not respond")).then_some(error)
        })
        .await;
        assert!(error.contains("accepts the login, but ran no statement in time"), "{error}");
        assert!(error.contains("the pooler's log"), "{error}");
    }
    only_session.rollback().await.unwrap();
    let service = case.api(&upstream).set("DATABASE_URL", url).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
}

/// PgBouncer completes no login before it has reached its server once.
async fn a_pooler_that_accepts_no_login_is_not_said_to_accept_it(case: &Case) {
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let server = format!("postgres://postgres@{}", silent.local_addr().unwrap());
    let pooler = PgBouncer::start(&server, "session", 1).await;
    let url = pooler.url(case.database.name(), "");
    let error = failed_start(case.api(&case.upstream().await), &url).await;
    assert!(!error.contains("accepts the login") && !error.contains("pool timed out"), "{error}");
}
