//! Tests of the test helpers: a simulated fault must really occur.

use super::Engine;
use super::wait::TIMEOUT;
use crate::support::prelude::*;
use sea_orm::ConnectionTrait;

tests!(
    both [blocked_writes_wait_until_the_release] postgres [
        a_write_with_a_lost_acknowledgement_is_committed
    ]
);

async fn committed_probes(case: &Case) -> Vec<String> {
    case.database.texts("SELECT CAST(n AS text) AS name FROM probe ORDER BY n").await
}

async fn blocked_writes_wait_until_the_release(case: &Case) {
    let writer = case.database.connect_like_the_service().await;
    writer.execute_unprepared("CREATE TABLE probe (n integer)").await.unwrap();
    let blocked = case.database.block_writes().await;
    let insert = "INSERT INTO probe VALUES (1)";
    let wait_at_most = |ms: u128| match case.engine {
        Engine::Sqlite => format!("PRAGMA busy_timeout = {ms}"),
        Engine::Postgres => format!("SET lock_timeout = {ms}"),
    };
    writer.execute_unprepared(&wait_at_most(1)).await.unwrap();
    let error = writer.execute_unprepared(insert).await.unwrap_err();
    assert!(error.to_string().contains("lock"), "{error}");

    writer.execute_unprepared(&wait_at_most(TIMEOUT.as_millis())).await.unwrap();
    let write = tokio::spawn(async move { writer.execute_unprepared(insert).await.unwrap() });
    assert!(committed_probes(case).await.is_empty());
    assert!(!write.is_finished());
    blocked.release().await;
    write.await.unwrap();
    assert_eq!(committed_probes(case).await, ["1"]);
}

async fn a_write_with_a_lost_acknowledgement_is_committed(case: &Case) {
    let link = case.database.link().await;
    let service = case.database.connect_like_the_service().await;
    service.execute_unprepared("CREATE TABLE probe (n integer)").await.unwrap();
    let insert = |n: i32| {
        let statement = sea_orm::Statement::from_sql_and_values(
            sea_orm::DbBackend::Postgres,
            "INSERT INTO probe VALUES ($1)",
            [n.into()],
        );
        service.execute_raw(statement)
    };
    insert(1).await.unwrap();
    link.lose_acknowledgement_after(1);
    insert(2).await.unwrap();
    assert!(insert(3).await.is_err());
    link.wait_for_lost_acknowledgement().await;
    assert_eq!(committed_probes(case).await, ["1", "2", "3"]);
    // Only one acknowledgement is lost. The next connection works normally.
    insert(4).await.unwrap();
    assert_eq!(committed_probes(case).await, ["1", "2", "3", "4"]);
}
