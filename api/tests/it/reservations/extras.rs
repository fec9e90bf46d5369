//! `contact` and `metadata`, from the request to the booking system, and until they are erased.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};

tests!(both [
    they_stay_with_the_reservation_and_reach_the_booking_system,
    a_recovery_sends_and_stores_them,
    an_operator_who_settles_the_key_stores_them,
    they_are_erased_and_no_log_or_event_has_them: "slow",
    erasing_a_name_leaves_a_request_that_has_it_in_its_metadata,
] sqlite [
    they_are_part_of_the_request_unless_they_are_empty,
    an_error_names_its_field_and_claims_nothing,
    an_unknown_field_of_a_creation_points_to_them,
    the_sandboxes_keep_them,
]);

fn extras() -> Value {
    json!({
        "contact": {"email": "hanako@guests.example", "phone": "+81 3-5550-0117"},
        "metadata": {"seat": "window \"7\"", "座席": ""}
    })
}

fn extras_of(whole: &Value) -> Value {
    json!({"contact": whole["contact"], "metadata": whole["metadata"]})
}

fn sent(upstream: &Upstream, method: &str) -> Vec<Value> {
    upstream.requests(method).iter().map(|request| extras_of(&request.body)).collect()
}

async fn they_stay_with_the_reservation_and_reach_the_booking_system(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), changed(&case.body(), extras()));
    let first = service.post(&key, &body).await;
    assert_eq!(extras_of(&first.expect_created()), extras());
    service.reservation(&first.id()).await.expect_same_reservation(&first);
    assert_eq!(service.get("/reservations").await.json()["items"], json!([first.json()]));

    service
        .patch(&first.id(), &case.key(), &first.etag(), &json!({"metadata": {}}))
        .await
        .expect_problem(400, "request-invalid");
    let second =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 3})).await;
    assert_eq!((second.status, extras_of(&second.json())), (200, extras()));
    service.reservation(&first.id()).await.expect_same_reservation(&second);
    assert_eq!(
        (sent(&upstream, "POST"), sent(&upstream, "PATCH")),
        (vec![extras()], vec![extras_of(&Value::Null)])
    );
    service.post(&key, &body).await.expect_replay_of(&first);

    let plain = case.body();
    let shown = service.post(&case.key(), &plain).await.expect_created();
    for without in [shown, upstream.posts(&plain)[0].body.clone()] {
        assert!(without.get("contact").is_none() && without.get("metadata").is_none(), "{without}");
    }
}

async fn a_recovery_sends_and_stores_them(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), changed(&case.body(), extras()));
    upstream.on_post(&body, [vec![Book, Silence], vec![Answer]]);
    let accepted = service.post(&key, &body).prefer("respond-async").await;
    assert_eq!((accepted.status, extras_of(&accepted.json())), (202, extras()));
    upstream.wait_for_booking(&body).await;
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    let recovered = service.post(&key, &body).until_final().await;
    assert_eq!((recovered.status, extras_of(&recovered.json())), (201, extras()));
    assert_eq!(sent(&upstream, "POST"), [extras(), extras()]);
    service.reservation(&accepted.id()).await.expect_same_reservation(&recovered);
}

async fn an_operator_who_settles_the_key_stores_them(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), changed(&case.body(), extras()));
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    let booking = upstream.bookings().remove(0);
    let resolve = [
        "keys",
        "resolve",
        &booking.reference,
        "--booking-id",
        &booking.booking_id,
        "--reason",
        "asked them",
    ];
    case.jobs(&upstream).arguments(resolve).run().await.expect_success();
    let settled = service.post(&key, &body).await;
    assert_eq!((settled.status, extras_of(&settled.json())), (201, extras()));
    service.reservation(&settled.id()).await.expect_same_reservation(&settled);
}

async fn they_are_erased_and_no_log_or_event_has_them(case: &Case) {
    const TEXTS: [&str; 3] = ["guests.example", "5550-0117", "座席"];
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("ANSWER_CACHE", "off").set("RUST_LOG", "debug").start().await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 No Content")).await;
    let webhook = case
        .program("api")
        .arguments(["webhook", "create", "--account", "local", &receiver.url()])
        .run()
        .await;
    receiver.verify_with(webhook.expect_success().stdout.trim());
    let person = || changed(&changed(&case.body(), extras()), json!({"reserved_by": "Hanako"}));
    let first = service.post(&case.key(), &person()).await;
    assert_eq!(
        service
            .patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 3}))
            .await
            .status,
        200
    );
    let refused = person();
    upstream.on_post(&refused, [vec![Status(409)]]);
    service.post(&case.key(), &refused).await.expect_problem(422, "booking-rejected");
    eventually("the events arrive", async || (receiver.accepted_ids().len() == 3).then_some(()))
        .await;
    for text in TEXTS {
        assert!(case.database.rows_with(text).await > 0, "{text}");
        assert!(
            !service.log().contains(text) && !format!("{:?}", receiver.accepted()).contains(text),
            "{text}"
        );
    }

    case.jobs(&upstream)
        .arguments(["person", "erase", "--reserved-by", "Hanako", "--reason", "asked to"])
        .run()
        .await
        .expect_success();
    for text in TEXTS {
        assert_eq!(case.database.rows_with(text).await, 0, "{text}");
    }
    assert_eq!(extras_of(&service.reservation(&first.id()).await.json()), extras_of(&json!({})));
}

async fn erasing_a_name_leaves_a_request_that_has_it_in_its_metadata(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    service
        .post(&case.key(), &changed(&case.body(), json!({"reserved_by": "Hanako"})))
        .await
        .expect_created();
    let (key, body) =
        (case.key(), changed(&case.body(), json!({"metadata": {"reserved_by": "Hanako"}})));
    let other = service.post(&key, &body).await;
    let erased = case
        .jobs(&upstream)
        .arguments(["person", "erase", "--reserved-by", "Hanako", "--reason", "asked to"])
        .run()
        .await;
    let said = format!("{}{}", erased.expect_success().stdout, erased.stderr);
    assert!(said.contains("reservations: 1, keys: 1"), "{said}");
    assert!(said.contains(&other.id()), "the operator learns what is left: {said}");
    service.post(&key, &body).await.expect_replay_of(&other);
}

async fn they_are_part_of_the_request_unless_they_are_empty(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    for empty in [
        json!({"contact": null, "metadata": null}),
        json!({"contact": {}, "metadata": {}}),
        json!({"contact": {"email": null}}),
    ] {
        let mut same = body.clone();
        same.as_object_mut().unwrap().extend(empty.as_object().unwrap().clone());
        service.post(&key, &same).await.expect_replay_of(&first);
    }
    let other = service.post(&key, &changed(&body, extras())).await;
    assert_eq!(
        other.expect_problem(422, "key-reused").json()["mismatch"],
        json!(["/contact", "/metadata"])
    );
}

async fn an_error_names_its_field_and_claims_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let wrong = json!({"contact": {"email": "hanako", "mail": "x"}, "metadata": {"a/b": 7}});
    let refused = service.post(&key, &changed(&body, wrong)).await;
    let errors = refused.expect_problem(400, "request-invalid").json()["errors"].clone();
    let pointers: Vec<_> =
        errors.as_array().unwrap().iter().map(|error| error["pointer"].as_str().unwrap()).collect();
    assert_eq!(pointers, ["/contact/mail", "/contact/email", "/metadata/a~1b"]);
    assert_eq!(upstream.request_count(), 0);
    service.post(&key, &body).await.expect_created();
}

async fn an_unknown_field_of_a_creation_points_to_them(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let only_error = |reply: Reply| {
        let errors = reply.expect_problem(400, "request-invalid").json()["errors"].clone();
        assert_eq!(errors.as_array().unwrap().len(), 1, "{errors}");
        let text = |name: &str| errors[0][name].as_str().unwrap().to_owned();
        (text("pointer"), text("detail"))
    };
    let body = changed(&case.body(), json!({"client_reference": "17", "phone": "555"}));
    let ensure = service.request("POST", "/reservations/ensure").json(&body);
    for creation in [service.post(&case.key(), &body), ensure] {
        let (pointer, detail) = only_error(creation.await);
        assert_eq!(pointer, "/phone");
        assert!(detail.starts_with("this request has no such member"), "{detail}");
        assert!(detail.contains("in contact") && detail.contains("in metadata"), "{detail}");
    }

    // A change cannot carry either of them.
    let booked = service.post(&case.key(), &case.body()).await;
    let change = service.patch(&booked.id(), &case.key(), "*", &json!({"price": 1})).await;
    assert_eq!(only_error(change), ("/price".into(), "this request has no such member".into()));
}

async fn the_sandboxes_keep_them(case: &Case) {
    for (index, system) in SYSTEMS[..2].iter().enumerate() {
        let supplier = Supplier::start(case, *system).await;
        let service = supplier.api(case).start().await;
        let body = changed(
            &json!({"item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako"}),
            extras(),
        );
        let id = service.post(&case.key(), &body).await.expect_reserved().id();
        let there = service
            .get(&format!("/bookings/{id}"))
            .via_port(supplier.gateway.port)
            .unchecked()
            .await
            .json();
        let contact = json!({
            "fullName": "hanako",
            "emailAddress": "hanako@guests.example",
            "phoneNumber": "+81 3-5550-0117"
        });
        assert_eq!(
            extras_of(&there),
            [extras(), json!({"contact": contact, "metadata": null})][index]
        );
    }
}
