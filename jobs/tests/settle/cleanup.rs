//! Tests of one run of the cleanup job beside another writer.

use std::time::Duration;

use jobs::scheduled::delete_expired_keys::DeleteExpiredKeys;
use sea_orm::ConnectionTrait as _;
use tokio_util::sync::CancellationToken;

use super::world::{World, new_key};

#[tokio::test]
async fn a_run_with_nothing_to_delete_needs_no_write_lock() {
    let world = World::new().await;
    world.confirmed_reservation().await;
    world.claim_key(new_key("in progress")).await;
    let job = DeleteExpiredKeys::new(world.keys.clone(), Duration::from_secs(60));
    let stop = CancellationToken::new();

    let writer = world.connect().await;
    writer.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
    assert_eq!(job.run_once(&stop).await.unwrap(), 0);

    let expire = "UPDATE idempotency_key SET expires_at_ms = 1 WHERE state = 'completed'; COMMIT";
    writer.execute_unprepared(expire).await.unwrap();
    assert_eq!(job.run_once(&stop).await.unwrap(), 1);
}
