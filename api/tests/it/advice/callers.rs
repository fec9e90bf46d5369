//! Callers obey problem details, problem pages and the description of an event.

use super::{active_bookings, between, detail, expire_keys, offers_without_warning};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::rooms::{Rooms, ScriptedAction};

tests!(sqlite [
    a_guest_who_edits_the_form_after_a_lost_response_gets_one_booking,
    two_guests_with_one_key_get_a_booking_each,
    a_late_not_booked_event_books_nothing_again,
    a_guest_who_picks_another_item_after_a_lost_response_keeps_one_booking,
    a_not_booked_event_does_not_revive_an_abandoned_order,
    a_change_of_a_booking_that_the_search_misses_leads_to_no_new_one,
    a_corrected_request_keeps_its_key,
    a_queued_request_is_not_called_unused,
    a_partly_cancelled_order_says_so,
    two_guests_with_one_order_number_get_a_booking_each,
    a_guest_who_edits_an_order_keeps_one_booking,
    a_storage_failure_does_not_deny_an_earlier_booking,
    a_cancelled_order_is_not_to_be_changed,
    without_deduplication_no_repetition_is_taken_for_a_refusal,
]);

async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    (upstream, service)
}

fn order(case: &Case, number: &str) -> Value {
    changed(&case.body(), json!({"client_reference": number}))
}

async fn a_guest_who_edits_the_form_after_a_lost_response_gets_one_booking(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    service.post(&key, &body).await.expect_created();
    let edited = changed(&body, json!({"quantity": 2}));
    let advice = detail(service.post(&key, &edited).await.expect_problem(422, "key-reused"));
    if offers_without_warning(&advice, &["new key"], "book twice") {
        service.post(&case.key(), &edited).await.expect_created();
    } else {
        let route = between(&advice, "GET ", ",").replace("{key}", &key);
        let record = service.get(&route).await.json();
        let reservation = service.reservation(record["reservation_id"].as_str().unwrap()).await;
        assert_eq!(reservation.json()["status"], "confirmed");
        let change = json!({"quantity": 2});
        service.patch(&reservation.id(), &case.key(), &reservation.etag(), &change).await;
    }
    let quantities = upstream.bookings().into_iter().map(|it| it.details["quantity"].clone());
    assert_eq!(Vec::from_iter(quantities), [2]);
}

/// Postman's import gives every request the key `string`.
async fn two_guests_with_one_key_get_a_booking_each(case: &Case) {
    let (upstream, service) = start(case).await;
    let body = case.body();
    let first = service.post("string", &body).await.expect_reserved();
    let other = changed(&body, json!({"reserved_by": "taro", "quantity": 2}));
    let refused = service.post("string", &other).await;
    let page = service.get("/problems/key-reused").unchecked().await.text();
    let key = case.key();
    for advice in [detail(refused.expect_problem(422, "key-reused")), page] {
        if advice.contains("If it is another order, leave it alone") {
            service.post(&key, &other).await.expect_reserved();
        } else {
            service.patch(&first.id(), &key, &first.etag(), &json!({"quantity": 2})).await;
        }
    }
    assert_eq!(service.reservation(&first.id()).await.json(), first.json());
    assert_eq!(active_bookings(&upstream), 2);
}

async fn a_late_not_booked_event_books_nothing_again(case: &Case) {
    let (upstream, service) = start(case).await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    receiver.verify_with(case.program("api").arguments(create).run().await.stdout.trim());
    let (key, keyed, ensured) = (case.key(), order(case, "keyed"), order(case, "ensured"));
    let post = || service.post(&key, &keyed);
    let ensure = || service.request("POST", "/reservations/ensure").json(&ensured);
    for (body, request) in [(&keyed, post()), (&ensured, ensure())] {
        upstream.on_post(body, [vec![Status(401)]]);
        assert_eq!(request.clone().prefer("respond-async, retry-for=1").await.status, 202);
        let released = "SELECT count(*) AS n FROM idempotency_key WHERE state = 'released'";
        eventually(released, async || (case.database.number(released).await == 1).then_some(()))
            .await;
        upstream.on_post(body, []);
        request.until_final().await.expect_created();
    }
    let events = eventually("both events arrive", async || {
        let mut events = receiver.accepted();
        events.retain(|(_, event)| event["type"] == "reservation.not_booked");
        (events.len() == 2).then_some(events)
    })
    .await;
    // The shop reads them only after the retention.
    expire_keys(case, &upstream).await;
    case.ledger.new_life(&key);

    let advice = advice_for_not_booked(&service).await;
    for (_, event) in events {
        let number = event["data"]["client_reference"].as_str().unwrap();
        if number == "ensured" {
            assert_eq!(ensure().await.status, 200);
        } else if advice.contains("Later, search by `client_reference`") {
            let found = service.get(&format!("/reservations?client_reference={number}")).await;
            assert_eq!(found.json()["items"][0]["status"], "confirmed");
        } else {
            post().await.expect_created();
        }
    }
    assert_eq!(active_bookings(&upstream), 2);
}

async fn advice_for_not_booked(service: &Service) -> String {
    let document = service.get("/openapi.json").await.json();
    let types = document["components"]["schemas"]["WebhookEventType"]["description"].as_str();
    between(types.unwrap(), "`reservation.not_booked`: ", "\n").to_owned()
}

async fn a_not_booked_event_does_not_revive_an_abandoned_order(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), order(case, "17"));
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    service.post(&key, &body).await.expect_problem(502, "booking-system-misconfigured");
    let cancel = service.request("POST", "/reservations/cancel");
    cancel.json(&json!({"client_reference": "17"})).until_final().await.expect_no_content();
    if !advice_for_not_booked(&service).await.contains("only if you still want it") {
        service.settle(&key, &body).await;
    }
    assert_eq!(active_bookings(&upstream), 0);
}

async fn a_guest_who_picks_another_item_after_a_lost_response_keeps_one_booking(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, edited) = (case.key(), order(case, "17"));
    service.post(&key, &order(case, "17")).await.expect_created();
    let advice = detail(service.post(&key, &edited).await.expect_problem(422, "key-reused"));
    let record = service.get(&between(&advice, "GET ", ",").replace("{key}", &key)).await.json();
    if advice.contains("cancel it by its id, and after the 204 book under a new key") {
        service.delete(record["reservation_id"].as_str().unwrap()).await.expect_no_content();
    }
    service.post(&case.key(), &edited).await.expect_created();
    assert_eq!((active_bookings(&upstream), upstream.bookings_of(&edited).len()), (1, 1));
}

async fn a_change_of_a_booking_that_the_search_misses_leads_to_no_new_one(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").start().await;
    let book = async || {
        rooms.on("POST", ScriptedAction::Set(json!({"state": "booked"})));
        let body = changed(&case.body(), json!({"item_code": "ROOM"}));
        service.settle(&case.key(), &body).await.expect_reserved().id()
    };
    let id = book().await;
    case.age_reservations().await;
    rooms.state().search = Some(Vec::new());
    let refused = service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).until_final().await;
    if !detail(refused.expect_problem(422, "booking-rejected")).contains("Ask them first") {
        book().await;
    }
    assert_eq!(rooms.states(), ["booked"]);
}

async fn a_corrected_request_keeps_its_key(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await.expect_reserved();
    let refused = service.post(&key, &changed(&body, json!({"quantity": "1"}))).await;
    let problem = refused.expect_problem(400, "request-invalid").json();
    let page = service.get(problem["type"].as_str().unwrap()).unchecked().await.text();
    let next_key = if page.contains("Keep its key") { key } else { case.key() };
    assert_eq!(service.post(&next_key, &body).await.id(), first.id());
    assert_eq!(active_bookings(&upstream), 1);
}

async fn a_queued_request_is_not_called_unused(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_CONCURRENCY", 1).start().await;
    let (ahead, key, body) = (case.body(), case.key(), case.body());
    upstream.on_post(&ahead, [vec![Barrier("slot")]]);
    let _ahead = service.post(&case.key(), &ahead).in_flight();
    upstream.wait_for_post(&ahead).await;
    let queued = service.post(&key, &body).in_flight();
    eventually("the request is queued", async || {
        service.get("/metrics").await.text().contains("booking_gate_waiting 1\n").then_some(())
    })
    .await;
    let unknown = service.get(&format!("/idempotency-keys/{key}")).await;
    let advice = detail(unknown.expect_problem(404, "not-found"));
    upstream.open_barrier("slot");
    let next_key = if advice.contains("again with the same key") { key } else { case.key() };
    service.settle(&next_key, &body).await.expect_reserved();
    queued.await.unwrap();
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn a_partly_cancelled_order_says_so(case: &Case) {
    let (upstream, service) = start(case).await;
    for _ in 0..2 {
        service.post(&case.key(), &order(case, "17")).await.expect_created();
    }
    upstream.on_change([vec![Answer], vec![Refuse(422, "Too late")]]);
    let number = json!({"client_reference": "17"});
    let refused = service.request("POST", "/reservations/cancel").json(&number).until_final().await;
    let advice = detail(refused.expect_problem(422, "booking-rejected"));
    assert!(advice.ends_with("List its reservations by client_reference."), "{advice}");
    assert!(!advice.contains("Nothing was changed"), "{advice}");
    let listed = service.get("/reservations?client_reference=17&status=confirmed").await.json();
    assert_eq!((listed["items"].as_array().unwrap().len(), active_bookings(&upstream)), (1, 1));
}

async fn ensure(service: &Service, order: &Value) -> Reply {
    service.request("POST", "/reservations/ensure").json(order).await
}

#[derive(Clone, Copy)]
enum AdviceSource {
    Detail,
    Page,
}

/// Sends an order whose number is taken. Returns the advice, and the id of the reservation that the
/// problem shows.
async fn reuse_number(service: &Service, order: &Value, source: AdviceSource) -> (String, String) {
    let refused = ensure(service, order).await;
    let problem = refused.expect_problem(422, "reference-reused").json();
    let advice = match source {
        AdviceSource::Detail => detail(&refused),
        AdviceSource::Page => service.get("/problems/reference-reused").unchecked().await.text(),
    };
    (advice, problem["reservation"]["id"].as_str().unwrap().to_owned())
}

fn renumbered(case: &Case, order: &Value) -> Value {
    changed(order, json!({"client_reference": case.key()}))
}

async fn two_guests_with_one_order_number_get_a_booking_each(case: &Case) {
    let (upstream, service) = start(case).await;
    for (number, source) in [("17", AdviceSource::Detail), ("18", AdviceSource::Page)] {
        let ann = changed(&order(case, number), json!({"reserved_by": "Ann", "quantity": 2}));
        let bob = changed(&ann, json!({"reserved_by": "Bob", "quantity": 1}));
        let booked = ensure(&service, &ann).await.json();
        let (advice, id) = reuse_number(&service, &bob, source).await;
        if !advice.contains("If it is another order, leave it alone") {
            service.delete(&id).await.expect_no_content();
        }
        assert_eq!(ensure(&service, &renumbered(case, &bob)).await.status, 201);
        assert_eq!(ensure(&service, &ann).await.json(), booked);
    }
    assert_eq!(active_bookings(&upstream), 4);
}

async fn a_guest_who_edits_an_order_keeps_one_booking(case: &Case) {
    let (upstream, service) = start(case).await;
    for (number, source) in [("17", AdviceSource::Detail), ("18", AdviceSource::Page)] {
        let first = order(case, number);
        ensure(&service, &first).await.expect_created();

        let more = json!({"quantity": 2});
        let (advice, id) = reuse_number(&service, &changed(&first, more.clone()), source).await;
        if advice.contains("this same order, change it") {
            service.patch(&id, &case.key(), "*", &more).until_final().await;
        }
        assert_eq!(upstream.bookings_of(&first)[0].details["quantity"], 2);

        let mut other_item = order(case, number);
        let (advice, id) = reuse_number(&service, &other_item, source).await;
        if advice.contains("for another item or name, cancel it by its id") {
            service.delete(&id).await.expect_no_content();
        }
        if advice.contains("after the 204 use a new number") {
            other_item = renumbered(case, &other_item);
        }
        ensure(&service, &other_item).await.expect_created();
    }
    assert_eq!(active_bookings(&upstream), 2);
}

async fn a_storage_failure_does_not_deny_an_earlier_booking(case: &Case) {
    let (upstream, first) = start(case).await;
    // This process does not have the response in its memory.
    let second = case.api(&upstream).set("DATABASE_ACQUIRE_TIMEOUT", "1s").start().await;
    let (key, body) = (case.key(), case.body());
    first.post(&key, &body).await.expect_created();
    case.database.execute("ALTER TABLE idempotency_key RENAME TO away").await;
    let failed = second.post(&key, &body).await;
    case.database.execute("ALTER TABLE away RENAME TO idempotency_key").await;

    let mut texts = vec![detail(failed.expect_problem(503, "storage-unavailable"))];
    let document = second.get("/openapi.json").await.json();
    for route in ["/reservations", "/reservations/ensure"] {
        let responses = &document["paths"][route]["post"]["responses"];
        texts.extend(["502", "503"].map(|status| responses[status]["description"].to_string()));
    }
    let is_about_one_attempt = texts.iter().all(|text| text.contains("this attempt"));
    first.settle(&if is_about_one_attempt { key } else { case.key() }, &body).await;
    assert_eq!(active_bookings(&upstream), 1, "{texts:?}");
}

async fn a_cancelled_order_is_not_to_be_changed(case: &Case) {
    let (_upstream, service) = start(case).await;
    let body = order(case, "17");
    let id = ensure(&service, &body).await.id();
    let advises_a_change = async || {
        let reused = ensure(&service, &changed(&body, json!({"quantity": 2}))).await;
        detail(reused.expect_problem(422, "reference-reused")).contains("change it")
    };
    assert!(advises_a_change().await);
    service.delete(&id).await.expect_no_content();
    assert!(!advises_a_change().await);
}

/// `docs/connect/protocol.md` advises this setting for a system that validates a repetition before
/// it recognises the key.
async fn without_deduplication_no_repetition_is_taken_for_a_refusal(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let service = case.api(&upstream).set("BOOKING_IDEMPOTENT", false).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(504)], vec![Refuse(422, "The time has passed")]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    service.post(&key, &body).await.expect_problem(409, "outcome-unknown");
    assert_eq!((upstream.posts(&body).len(), active_bookings(&upstream)), (1, 1));
}
