//! Events of webhooks. `api/tests/it` tests them between real processes.

use std::time::Duration;

use entity::tables::webhook::{self, EventFilter};
use jobs::process::metrics::Metrics;
use jobs::scheduled::deliver_webhooks::{DeliverWebhooks, DeliveryReport};
use tokio_util::sync::CancellationToken;

use super::booking::respond;
use super::world::World;

/// Otherwise the events of all other webhooks would wait, too.
#[tokio::test]
async fn a_call_that_hangs_outlasts_its_run_and_its_answer_still_counts() {
    let mut world = World::new().await;
    let db = world.keys.db().clone();
    webhook::create(&db, "local", &world.booking.url, &jobs::webhooks::new_secret(), false)
        .await
        .unwrap();
    world.confirmed_reservation().await;
    let job =
        DeliverWebhooks::new(db.clone(), None, Metrics::default(), Duration::from_millis(100));
    assert_eq!(
        job.run_once(&CancellationToken::new()).await.unwrap(),
        DeliveryReport::default(),
        "no call has ended"
    );

    respond(world.booking.next_request().await, 204, "").await;
    let delivered = async {
        while webhook::events(&db, &EventFilter { limit: 1, ..EventFilter::default() })
            .await
            .unwrap()[0]
            .delivered_at_ms
            .is_none()
        {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), delivered).await.expect("the answer is noted");
}
