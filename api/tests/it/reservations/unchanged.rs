//! A change without a new value has no event, unless its caller may wait for one.

use crate::support::appointment::Appointment;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

tests!(both [
    a_change_without_a_new_value_is_sent_but_has_no_event,
    a_caller_with_a_202_gets_the_event,
] sqlite [
    a_caller_that_got_no_response_gets_the_event,
    a_caller_that_got_an_error_gets_the_event,
    a_new_difference_has_an_event,
]);

/// The receiver fails, so the events of earlier changes still wait.
async fn book_with_webhook(case: &Case) -> (Appointment<'_>, Receiver) {
    let booked = Appointment::book(case).await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("500 Oops")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    case.program("api").arguments(create).run().await.expect_success();
    (booked, receiver)
}

async fn events(case: &Case) -> i64 {
    let count = "SELECT count(*) AS n FROM webhook_event WHERE event_type = 'reservation.changed'";
    case.database.number(count).await
}

fn same() -> Value {
    json!({"quantity": 1, "note": "window"})
}

async fn a_change_without_a_new_value_is_sent_but_has_no_event(case: &Case) {
    let (booked, _receiver) = book_with_webhook(case).await;
    for (change, expected) in
        [(same(), 0), (json!({"note": "aisle"}), 1), (json!({"note": "aisle"}), 1)]
    {
        booked.change(change).await;
        assert_eq!(events(case).await, expected);
    }
    assert_eq!(booked.calls()[1], 3);
}

async fn a_caller_with_a_202_gets_the_event(case: &Case) {
    let (booked, _receiver) = book_with_webhook(case).await;
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &same());
    assert_eq!(patch.clone().prefer("respond-async").await.status, 202);
    assert_eq!(patch.until_final().await.status, 200);
    assert_eq!(events(case).await, 1);

    // Only a duplicate gets the 202.
    booked.upstream.on_change([vec![Barrier("accepted")]]);
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &same());
    let first = patch.clone().in_flight();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 2).then_some(())).await;
    assert_eq!(patch.prefer("respond-async").await.status, 202);
    booked.upstream.open_barrier("accepted");
    assert_eq!(first.await.unwrap().status, 200);
    assert_eq!(events(case).await, 2);
}

async fn a_caller_that_got_no_response_gets_the_event(case: &Case) {
    let (booked, _receiver) = book_with_webhook(case).await;
    booked.upstream.on_change([vec![Barrier("gone")]]);
    let patch = booked.service.patch(&booked.id, &case.key(), "*", &same());
    let mut connection = patch.send().await.unwrap();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 1).then_some(())).await;
    // The service closes its half of the connection when it drops the request.
    connection.stream.shutdown().await.unwrap();
    let _ = connection.stream.read_to_end(&mut Vec::new()).await;
    booked.upstream.open_barrier("gone");
    assert_eq!(patch.until_final().await.status, 200);
    assert_eq!(events(case).await, 1);
}

/// The caller's own retry completes the key.
async fn a_caller_that_got_an_error_gets_the_event(case: &Case) {
    let (booked, _receiver) = book_with_webhook(case).await;
    booked.service.kill_9();
    let service = case.api(&booked.upstream).set("SCHEDULER", "off").start().await;
    booked.upstream.on_change([vec![Silence], vec![Answer]]);
    let patch = service.patch(&booked.id, &case.key(), "*", &same());
    let _lost = patch.send().await.unwrap();
    eventually("the PATCH arrives", async || (booked.calls()[1] == 1).then_some(())).await;
    service.restart().await;
    case.expire_leases().await;
    assert_eq!(patch.until_final().await.status, 200);
    assert_eq!(events(case).await, 1);
}

async fn a_new_difference_has_an_event(case: &Case) {
    let (booked, _receiver) = book_with_webhook(case).await;
    booked.upstream.on_change([vec![Showing(json!({"quantity": 2}))]]);
    for _ in 0..2 {
        booked.change(same()).await;
        booked.staff_set(json!({"quantity": 2}));
        assert_eq!(events(case).await, 1);
    }
}
