//! Which PostgreSQL databases the service accepts, and which rights its role needs.

use crate::support::prelude::*;

tests!(postgres [
    a_database_that_is_not_utf8_is_refused_at_the_start,
    a_role_with_only_row_rights_can_run_a_migrated_database,
    a_missing_right_to_create_the_schema_is_named,
    read_only_sessions_are_replaced_after_a_failover,
]);

/// Such a database may be unable to store the response after the booking.
async fn a_database_that_is_not_utf8_is_refused_at_the_start(case: &Case) {
    let upstream = case.upstream().await;
    for encoding in ["LATIN1", "SQL_ASCII"] {
        case.database.recreate(&format!("ENCODING '{encoding}' LC_COLLATE 'C' LC_CTYPE 'C'")).await;
        for start in
            [case.api(&upstream), case.jobs(&upstream), case.program("migration").arguments(["up"])]
        {
            let ended = start.run().await;
            let stderr = ended.expect_refusal().stderr.trim();
            let last = stderr.lines().last().unwrap_or_default();
            assert!(last.contains(encoding) && last.contains("UTF8"), "{ended:?}");
        }
        assert_eq!(
            case.database
                .number("SELECT count(*) AS n FROM pg_tables WHERE schemaname = 'public'")
                .await,
            0
        );
    }
    case.database.recreate("ENCODING 'UTF8'").await;
    let service = case.api(&upstream).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
}

/// The role may not even write to the migrations table.
async fn a_role_with_only_row_rights_can_run_a_migrated_database(case: &Case) {
    let upstream = case.upstream().await;
    case.database.execute("ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC").await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let url = case.database.role_url().await;
    let role = case.database.role();
    case.database
        .execute(&format!(
            "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {role}"
        ))
        .await;
    case.database
        .execute(&format!("REVOKE INSERT, UPDATE, DELETE ON seaql_migrations FROM {role}"))
        .await;

    let service = case.api(&upstream).set("DATABASE_URL", &url).start().await;
    let (key, body) = (case.key(), case.body());
    let made = service.post(&key, &body).await;
    made.expect_created();
    let changed =
        service.patch(&made.id(), &case.key(), &made.etag(), &json!({"quantity": 2})).await;
    assert_eq!(changed.status, 200, "{changed:?}");
    service.post(&key, &body).await.expect_replay_of(&made);
    for arguments in [&["--once"][..], &["keys", "list"]] {
        case.jobs(&upstream)
            .set("DATABASE_URL", &url)
            .arguments(arguments.iter().copied())
            .run()
            .await
            .expect_success();
    }
    case.program("migration")
        .set("DATABASE_URL", &url)
        .arguments(["status"])
        .run()
        .await
        .expect_success();

    // One migration is missing. The role cannot apply it and changes nothing, so another role can
    // still apply it.
    case.database.execute("DROP TABLE operator_action").await;
    case.database.execute(
        "DELETE FROM seaql_migrations WHERE version = 'm20261202_000006_create_operator_action'"
    ).await;
    let ended = case.jobs(&upstream).set("DATABASE_URL", &url).arguments(["--once"]).run().await;
    assert_eq!(ended.expect_refusal().stderr.trim().lines().count(), 1, "{ended:?}");
    assert!(
        ended.stderr.contains("CREATE on schema public") && ended.stderr.contains("`migration up`"),
        "{ended:?}"
    );
    case.program("migration").arguments(["up"]).run().await.expect_success();

    // The role lacks a right that the service needs.
    case.database.execute(&format!("REVOKE UPDATE ON idempotency_key FROM {role}")).await;
    let ended = case.jobs(&upstream).set("DATABASE_URL", &url).arguments(["--once"]).run().await;
    assert_eq!(ended.expect_refusal().stderr.trim().lines().count(), 1, "{ended:?}");
    assert!(
        ended.stderr.contains("idempotency_key") && ended.stderr.contains("UPDATE"),
        "{ended:?}"
    );
}

/// The database is empty.
async fn a_missing_right_to_create_the_schema_is_named(case: &Case) {
    let upstream = case.upstream().await;
    let url = case.database.role_url().await;
    for (schema, right) in
        [("public", "CREATE on schema public"), ("nowhere", "no schema has been selected")]
    {
        let url = format!("{url}?options=-c%20search_path%3D{schema}");
        for start in
            [case.api(&upstream), case.jobs(&upstream), case.program("migration").arguments(["up"])]
        {
            let ended = start.set("DATABASE_URL", &url).run().await;
            assert_eq!(ended.expect_refusal().stderr.trim().lines().count(), 1, "{ended:?}");
            assert!(
                ended.stderr.contains(right) && ended.stderr.contains("`migration up`"),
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

/// After a failover, old sessions stay open on a server that is now read-only. Meanwhile the
/// service serves stored responses and sends nothing. Once the address points to a primary, the
/// first request already succeeds.
async fn read_only_sessions_are_replaced_after_a_failover(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "5s").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    let set_read_only_for_new_sessions = async |read_only: &str| {
        let name = case.database.name();
        case.database
            .run_as_admin(&format!(
                "ALTER DATABASE {name} SET default_transaction_read_only = {read_only}"
            ))
            .await;
    };
    set_read_only_for_new_sessions("on").await;
    case.database.end_sessions(None).await;
    for _ in 0..3 {
        // These requests fill the connection pool.
        together((0..16).map(|_| service.get("/reservations"))).await;
        let refused = case.body();
        service.post(&case.key(), &refused).await.expect_problem(503, "storage-unavailable");
        assert!(upstream.posts(&refused).is_empty());
    }
    service.post(&key, &body).await.expect_replay_of(&first);
    together((0..16).map(|_| service.get("/reservations"))).await;

    set_read_only_for_new_sessions("off").await;
    let bodies: Vec<_> = (0..32).map(|_| (case.key(), case.body())).collect();
    service.post(&bodies[0].0, &bodies[0].1).await.expect_created();
    for reply in together(bodies[1..].iter().map(|(key, body)| service.post(key, body))).await {
        reply.expect_created();
    }
    service.wait_until_ready().await;
}
