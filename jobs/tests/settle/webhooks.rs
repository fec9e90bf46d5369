//! Events of webhooks. `api/tests/it` tests them between real processes.

use std::time::Duration;

use entity::lifecycle::ReservationEffect;
use entity::tables::webhook::{self, EventFilter};
use jobs::engine::representation;
use jobs::process::metrics::Metrics;
use jobs::scheduled::deliver_webhooks::{DeliverWebhooks, DeliveryReport};
use jobs::webhooks::new_secret;
use tokio_util::sync::CancellationToken;

use super::booking::respond;
use super::world::World;

/// Otherwise the events of all other webhooks would wait, too.
#[tokio::test]
async fn a_call_that_hangs_outlasts_its_run_and_its_answer_still_counts() {
    let mut world = World::new().await;
    let db = world.keys.db().clone();
    webhook::create(&db, "local", &world.booking.url, &new_secret(), false).await.unwrap();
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

/// A receiver may know only the new secret as soon as `webhook rotate` has printed it.
#[tokio::test]
async fn the_next_event_of_a_run_is_signed_with_a_rotated_secret() {
    let mut world = World::new().await;
    let db = world.keys.db().clone();
    let id = webhook::create(&db, "local", &world.booking.url, &new_secret(), false).await.unwrap();
    let reservation = world.confirmed_reservation().await;
    let cancellation = world.claim_cancellation(&reservation).await;
    let effect = ReservationEffect::Cancel { id: reservation.id, at_ms: 1 };
    let response = representation::cancelled();
    world.keys.finalize(&cancellation.lease, &response, &effect, 60_000).await.unwrap();
    let job = DeliverWebhooks::new(db.clone(), None, Metrics::default(), Duration::from_secs(60));
    let stop = CancellationToken::new();

    let (report, ()) = tokio::join!(job.run_once(&stop), async {
        let first = world.booking.next_request().await;
        assert!(webhook::rotate(&db, id, &new_secret()).await.unwrap());
        respond(first, 204, "").await;
        respond(world.booking.next_request().await, 204, "").await;
    });

    assert_eq!(report.unwrap().delivered, 2);
    let signatures = world.booking.seen().into_iter().map(|call| call.matches("v1,").count());
    assert_eq!(Vec::from_iter(signatures), [1, 2]);
}
