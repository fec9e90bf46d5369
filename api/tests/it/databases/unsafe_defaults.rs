//! A stricter isolation level and row level security make no request book twice.

use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;

tests!(postgres [
    a_default_of_serializable_fails_no_request,
    hidden_rows_fail_requests_and_starts,
    row_level_security_that_spares_the_owner_changes_nothing,
]);

/// Three ways to one database: direct, and through a pooler in session and in transaction mode.
pub(super) struct Routes {
    pub(super) urls: [String; 3],
    _poolers: [PgBouncer; 2],
}

impl Routes {
    pub(super) async fn to(url: &str) -> Self {
        let (server, database) = url.rsplit_once('/').expect("the name of a database");
        let own = PgBouncer::start(server, "session", 40).await;
        let shared = PgBouncer::start(server, "transaction", 8).await;
        let through_shared = shared.url(database, "&statement-cache-capacity=0");
        Self { urls: [url.into(), own.url(database, ""), through_shared], _poolers: [own, shared] }
    }
}

async fn a_default_of_serializable_fails_no_request(case: &Case) {
    let (upstream, db) = (case.upstream().await, &case.database);
    let default = "default_transaction_isolation = serializable";
    db.execute(&format!("ALTER DATABASE {} SET {default}", db.name())).await;
    let routes = Routes::to(&db.url()).await;
    // All wait for the lock of the migrations, so two must see what the first has committed since.
    let lock = db.hold_lock("SELECT pg_advisory_xact_lock(x'7265736572766501'::bigint)").await;
    let migrate = |url| case.program("migration").set("DATABASE_URL", url).arguments(["up"]).run();
    let (migrations, ()) = tokio::join!(together(routes.urls.iter().map(migrate)), async {
        let waiting = "SELECT count(*) AS n FROM pg_stat_activity \
             WHERE datname = current_database() AND wait_event = 'advisory'";
        eventually("all wait", async || (db.number(waiting).await == 3).then_some(())).await;
        lock.release().await;
    });
    for ended in migrations {
        ended.expect_success();
    }
    let start = |url| case.api(&upstream).set("DATABASE_URL", url).start();
    for service in together(routes.urls.iter().map(start)).await {
        let orders: Vec<_> = (0..40).map(|_| json!({"client_reference": case.key()})).collect();
        let ensure = |order: &Value| {
            let body = changed(&case.body(), order.clone());
            service.request("POST", "/reservations/ensure").json(&body)
        };
        for reply in together(orders.iter().map(ensure)).await {
            assert_eq!(reply.status, 201, "{reply:?}");
        }
        let cancel = service.request("POST", "/reservations/cancel").json(&orders[0]);
        cancel.await.expect_no_content();
    }
    for url in &routes.urls {
        let jobs = case.jobs(&upstream).set("DATABASE_URL", url).arguments(["--once"]);
        jobs.run().await.expect_success();
    }
}

async fn hidden_rows_fail_requests_and_starts(case: &Case) {
    let (upstream, db) = (case.upstream().await, &case.database);
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let routes = Routes::to(&db.role_url().await).await;
    db.execute(&format!(
        "GRANT ALL ON ALL TABLES IN SCHEMA public TO {}; \
         CREATE TABLE of_the_shop (); ALTER TABLE of_the_shop ENABLE ROW LEVEL SECURITY",
        db.role()
    ))
    .await;
    for url in &routes.urls {
        let api = || case.api(&upstream).set("DATABASE_URL", url).set("SCHEDULER", "off");
        let service = api().start().await;
        let id = service.post(&case.key(), &case.body()).await.id();
        for table in ["api_token", "reservation"] {
            db.execute(&format!("ALTER TABLE {table} ENABLE ROW LEVEL SECURITY")).await;
        }
        service.reservation(&id).await.expect_problem(503, "storage-unavailable");
        eventually("the log names the cause", async || {
            service.log().contains("row-level security policy").then_some(())
        })
        .await;
        service.kill_9();

        let ended = api().run().await;
        let message = ended.expect_refusal().stderr.trim();
        let (advice, tables) = message.split_once("` for ").expect("a statement and its tables");
        assert_eq!(tables, "api_token, reservation");
        for table in tables.split(", ") {
            db.execute(&advice.split_once('`').unwrap().1.replace("NAME", table)).await;
        }
        assert_eq!(api().start().await.reservation(&id).await.status, 200);
    }
}

/// Supabase advises it for every table, and its usual role owns them.
async fn row_level_security_that_spares_the_owner_changes_nothing(case: &Case) {
    let (upstream, db) = (case.upstream().await, &case.database);
    let routes = Routes::to(&db.owner_url().await).await;
    let migrate = case.program("migration").set("DATABASE_URL", &routes.urls[0]).arguments(["up"]);
    migrate.run().await.expect_success();
    for table in ["api_token", "idempotency_key", "reservation", "seaql_migrations"] {
        db.execute(&format!("ALTER TABLE {table} ENABLE ROW LEVEL SECURITY")).await;
    }
    let (key, body) = (case.key(), case.body());
    for url in &routes.urls {
        let service = case.api(&upstream).set("DATABASE_URL", url).start().await;
        assert_eq!(service.post(&key, &body).await.status, 201);
    }
    assert_eq!(upstream.bookings().len(), 1);
}
