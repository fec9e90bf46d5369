//! What the console and `keys` tell an operator about ids, refused orders and webhooks.

use crate::support::prelude::*;

tests!(both [
    the_order_number_of_a_refused_post_finds_its_key,
    late_events_are_counted_and_a_halted_webhook_is_named,
    an_open_page_learns_which_of_its_guests_are_erased,
] sqlite [
    only_a_lookup_lets_a_key_have_the_id_of_another_reservation,
]);

async fn read(service: &Service, path: &str) -> Value {
    service.get(&format!("/operator/{path}")).unchecked().await.json()
}

async fn last_reference(case: &Case) -> String {
    let references = "SELECT reference AS name FROM idempotency_key ORDER BY created_at_ms";
    case.database.texts(references).await.pop().unwrap()
}

async fn the_order_number_of_a_refused_post_finds_its_key(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let order = |number: &str| {
        let mut body = case.body();
        body["client_reference"] = number.into();
        body
    };
    let refuse = async |number: &str| {
        let body = order(number);
        upstream.on_post(&body, [vec![Status(409)]]);
        service.post(&case.key(), &body).await.expect_problem(422, "booking-rejected");
        last_reference(case).await
    };
    let show = async |arguments: &str| {
        case.jobs(&upstream)
            .arguments(["keys", "show"].into_iter().chain(arguments.split(' ')))
            .run()
            .await
    };
    refuse("B-1").await;
    let last = refuse("B-1").await;
    refuse("B-2").await;
    assert_eq!(read(&service, "keys/B-1").await["reference"], *last);
    for arguments in ["B-1", "B-1 --account local"] {
        assert!(show(arguments).await.expect_success().stdout.contains(&last), "{arguments}");
    }
    show("B-3").await.expect_refusal();
    show("B-1 --account other").await.expect_refusal();

    let running = order("B-2");
    upstream.on_post(&running, [vec![Barrier("running"), Book, Answer]]);
    let key = case.key();
    let post = service.request("POST", "/reservations").key(&key).json(&running);
    assert_eq!(post.header("Prefer", "respond-async").await.status, 202);
    show("B-2 --account local").await.expect_refusal();
    upstream.open_barrier("running");
    service.wait_for_state(&key, "completed").await;

    let booked = service.post(&case.key(), &order("B-1")).await;
    refuse("B-1").await;
    assert_eq!(read(&service, "keys/B-1").await["reference"], *booked.id());
    assert!(!show("B-1 --account local").await.stdout.contains(&last_reference(case).await));
}

async fn late_events_are_counted_and_a_halted_webhook_is_named(case: &Case) {
    let (_upstream, service) = case.start_without_scheduler().await;
    let webhook = "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
                   VALUES ('local', 'http://127.0.0.1:9/', 'whsec_AAAA', 1, 0)";
    case.database.execute(webhook).await;
    // On PostgreSQL, a start makes the trigger that writes the events.
    service.kill_9();
    service.restart().await;
    for _ in 0..4 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    let late = async || read(&service, "summary").await["late_events"].clone();
    assert_eq!(late().await, 0);
    for change in [
        "created_at_ms = created_at_ms - 180000",
        "next_attempt_at_ms = NULL WHERE id IN (SELECT id FROM webhook_event ORDER BY id LIMIT 2)",
        "delivered_at_ms = 1 WHERE id = (SELECT min(id) FROM webhook_event)",
    ] {
        case.database.execute(&format!("UPDATE webhook_event SET {change}")).await;
    }
    assert_eq!(late().await, 3);

    for (change, expected) in [
        ("paused_until_ms = 1", [false, false]),
        ("paused_until_ms = 9000000000000", [true, false]),
        ("disabled_at_ms = 1", [false, true]),
    ] {
        case.database.execute(&format!("UPDATE webhook SET {change}")).await;
        let event = &read(&service, "deliveries").await[0];
        let shown = ["webhook_paused_until", "webhook_disabled_at"].map(|at| event[at].is_string());
        assert_eq!(shown, expected, "{change}: {event}");
    }
}

async fn only_a_lookup_lets_a_key_have_the_id_of_another_reservation(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let program = || case.jobs(&upstream).set("BOOKING_LOOKUP", false);
    let service = case.api(&upstream).set("BOOKING_LOOKUP", false).start().await;
    let guest = service.post(&case.key(), &case.body()).await;
    let lose = async |script: Vec<Step>| {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [script]);
        service.post(&key, &body).await.expect_problem(503, "outcome-pending");
        service.wait_for_state(&key, "outcome_unknown").await;
        last_reference(case).await
    };
    let (unbooked, booked) = (lose(vec![Status(500)]).await, lose(vec![Book, Status(500)]).await);
    let shown = read(&service, &format!("keys/{booked}/booking")).await;
    let id = shown["booking_id"].as_str().unwrap();
    let give_guest = async |id: &str| {
        let update =
            format!("UPDATE reservation SET booking_id = '{id}' WHERE id = '{}'", guest.id());
        case.database.execute(&update).await;
    };
    give_guest(id).await;
    let resolve = async |key: &str| {
        program()
            .arguments(["keys", "resolve", key, "--booking-id", id, "--reason", "seen"])
            .run()
            .await
    };
    let refused = resolve(&unbooked).await;
    assert!(refused.expect_refusal().stderr.contains(&guest.id()), "{refused:?}");
    resolve(&booked).await.expect_success();
    give_guest(guest.json()["booking_id"].as_str().unwrap()).await;
}

async fn an_open_page_learns_which_of_its_guests_are_erased(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let mut ids = Vec::new();
    for is_refused in [false, true, false] {
        let body = case.body();
        if is_refused {
            upstream.on_post(&body, [vec![Status(409)]]);
        }
        assert!(service.post(&case.key(), &body).await.is_final());
        ids.push(last_reference(case).await);
    }
    let ask = async |ids: &[String]| {
        service.request("POST", "/operator/erased").json(&json!({"ids": ids})).unchecked().await
    };
    for none in [&ids[..], &[]] {
        assert_eq!(ask(none).await.json(), json!({"ids": []}));
    }
    for id in &ids[..2] {
        let erase = ["person", "erase", "--reservation", id, "--reason", "asked"];
        case.jobs(&upstream).arguments(erase).run().await.expect_success();
        assert_eq!(ask(&[id.clone(), ids[2].clone()]).await.json(), json!({"ids": [id]}));
    }
    // The page would otherwise clear itself again and again.
    case.database.execute("UPDATE reservation SET reserved_by = 'Named Again'").await;
    assert_eq!(ask(&ids).await.json(), json!({"ids": [ids[1]]}));
    assert_eq!(ask(&vec![ids[0].clone(); 501]).await.status, 400);
}
