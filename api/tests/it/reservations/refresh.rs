//! Staff cancel or change a booking in their own system, and a refresh finds out.

use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use std::sync::Arc;

tests!(both [
    a_cancellation_by_staff_is_followed_with_one_event: "slow",
    only_our_booking_shown_as_cancelled_or_expired_cancels,
    the_command_asks_about_all_that_have_not_ended,
    a_change_by_staff_is_taken_over_only_on_request,
    a_change_during_the_lookup_wins,
    a_change_or_cancellation_that_is_not_settled_wins,
    a_reservation_that_a_refresh_has_cancelled_is_like_any_cancelled_one,
] sqlite [
    a_reservation_that_is_not_settled_or_not_ours_is_not_asked_about,
    a_refresh_waits_behind_a_later_booking,
    an_erased_note_is_no_difference,
    the_command_fails_and_gives_up_if_the_booking_system_is_down,
    a_lookup_that_shows_a_cancelled_booking_confirms_nothing,
    a_response_that_shows_a_cancelled_booking_is_no_success,
]);

async fn refresh(service: &Service, id: &str) -> Reply {
    service.request("POST", &format!("/reservations/{id}/refresh")).await
}

/// A response to a lookup: the booking of this reservation, with some other fields.
fn showing(created: &Reply, fields: Value) -> Step {
    let booking = json!({"booking_id": created.json()["booking_id"], "reference": created.id()});
    Packed("identity", Arc::new(changed(&booking, fields).to_string().into_bytes()))
}

async fn a_cancellation_by_staff_is_followed_with_one_event(case: &Case) {
    for (number, system) in SYSTEMS.into_iter().enumerate() {
        let supplier = Supplier::start(case, system).await;
        let service = supplier.api(case).start().await;
        let body = json!({
            "item_code": "ROOM-101",
            "quantity": 1,
            "reserved_by": "hanako",
            "client_reference": "order-17"
        });
        let created = service.post(&case.key(), &body).await;
        let (id, receiver) =
            (created.id(), Receiver::start(|_| ReceiverAction::Say("204 Fine")).await);
        case.program("api")
            .arguments(["webhook", "create", "--account", "local", &receiver.url()])
            .run()
            .await
            .expect_success();
        assert_eq!(
            refresh(&service, &id).await.json(),
            json!({"result": "same", "differences": [], "reservation": created.json()})
        );

        let staff = match number {
            0 => service.request("DELETE", &format!("/bookings/{id}")),
            _ => service
                .request("POST", &format!("/bookings/{id}/cancel"))
                .json(&json!({"reason": "no show"})),
        };
        assert_eq!(staff.via_port(supplier.gateway.port).unchecked().await.status, 200);
        for reply in together((0..4).map(|_| refresh(&service, &id))).await {
            let body = reply.json();
            assert_eq!(
                (&body["result"], &body["reservation"]["status"]),
                (&json!("cancelled"), &json!("cancelled")),
                "{system:?}: {reply:?}"
            );
        }
        let (_, event) = eventually("the event arrives", async || receiver.accepted().pop()).await;
        let data = json!({
            "reservation_id": id,
            "operation": "refreshReservation",
            "key_id": id,
            "client_reference": "order-17"
        });
        assert_eq!((&event["type"], &event["data"]), (&json!("reservation.cancelled"), &data));
        service.delete(&id).await.expect_no_content();
        for table in ["webhook_event", "idempotency_key"] {
            assert_eq!(
                case.database
                    .number(&format!(
                        "SELECT count(*) AS n FROM {table} WHERE reservation_id = '{id}'"
                    ))
                    .await,
                1,
                "{table}"
            );
        }
        case.program("api")
            .arguments(["webhook", "delete", "--force", &(number + 1).to_string()])
            .run()
            .await
            .expect_success();
    }
}

async fn only_our_booking_shown_as_cancelled_or_expired_cancels(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let created = service.post(&case.key(), &case.body()).await;
    let ask = async |step: Step| {
        upstream.on_lookup([vec![step]]);
        refresh(&service, &created.id()).await
    };
    for (step, result, differences) in [
        (Absent(404), "not_found", json!([])),
        (
            showing(&created, json!({"quantity": 7, "note": "moved"})),
            "differs",
            json!(["quantity", "note"]),
        ),
        (
            showing(&created, json!({"status": "cancellation requested"})),
            "differs",
            json!(["status"]),
        ),
        (
            showing(&created, json!({"status": "cancelled", "booking_id": "BK-other"})),
            "differs",
            json!(["booking_id", "status"]),
        ),
    ] {
        assert_eq!(
            ask(step).await.json(),
            json!({"result": result, "differences": differences, "reservation": created.json()})
        );
    }
    for (step, status, code) in [
        (Page(404), 502, "booking-system-misconfigured"),
        (Status(410), 503, "booking-system-unavailable"),
        (
            showing(&created, json!({"status": "cancelled", "reference": "theirs"})),
            503,
            "booking-system-unavailable",
        ),
    ] {
        ask(step).await.expect_problem(status, code);
    }
    assert_eq!(service.reservation(&created.id()).await.etag(), created.etag());
    assert_eq!(
        ask(showing(&created, json!({"status": "EXPIRED"}))).await.json()["reservation"]["status"],
        "cancelled"
    );
    assert!(upstream.requests("DELETE").is_empty());
}

async fn a_change_by_staff_is_taken_over_only_on_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let times = json!({"starts_at": "2090-05-02T15:00:00Z", "ends_at": "2090-05-02T16:00:00Z"});
    let created = service.post(&case.key(), &changed(&case.body(), times)).await;
    let (id, receiver) = (created.id(), Receiver::start(|_| ReceiverAction::Say("204 Fine")).await);
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    case.program("api").arguments(create).run().await.expect_success();
    let ask = async |query: &str, fields: &Value| {
        upstream.on_lookup([vec![showing(&created, fields.clone())]]);
        service.request("POST", &format!("/reservations/{id}/refresh{query}")).await
    };
    let moved = json!({"booking_id": "BK-new", "quantity": 3, "note": "theirs",
        "starts_at": "2090-05-03T02:00:00+09:00", "ends_at": "2090-05-02T18:30:00Z"});
    ask("?follow=all", &moved).await.expect_problem(400, "request-invalid");
    assert_eq!(ask("", &moved).await.json()["result"], "differs");
    for stays in [
        json!({"note": "theirs"}),
        json!({"quantity": 0}),
        json!({"quantity": 3, "ends_at": "2090-05-02T14:00:00Z"}),
        json!({"quantity": 3, "status": "cancelled", "booking_id": "BK-new"}),
    ] {
        assert_eq!(ask("?follow=changes", &stays).await.json()["result"], "differs", "{stays}");
    }
    assert_eq!(service.reservation(&id).await.etag(), created.etag());

    let followed = ask("?follow=changes", &moved).await.json();
    let now = service.reservation(&id).await.json();
    let fields = ["quantity", "starts_at", "ends_at", "booking_id"];
    assert_eq!(followed, json!({"result": "changed", "differences": fields, "reservation": now}));
    assert_eq!(
        json!([fields.map(|field| &now[field]), now["note"]]),
        json!([[3, "2090-05-02T17:00:00Z", "2090-05-02T18:30:00Z", "BK-new"], null])
    );
    let (_, event) = eventually("the event arrives", async || receiver.accepted().pop()).await;
    let told = json!([event["type"], event["data"]["operation"]]);
    assert_eq!(told, json!(["reservation.changed", "changeReservation"]));
    let stale = service.patch(&id, &case.key(), &created.etag(), &json!({"quantity": 2})).await;
    stale.expect_problem(412, "version-stale");

    upstream.on_lookup([vec![showing(&created, changed(&moved, json!({"quantity": 4})))]]);
    for (more, line, summary) in [
        (&[][..], "differs: quantity, note", "0 cancelled, 1 differ"),
        (&["--follow-changes", "--dry-run"], "would be changed: quantity", "1 would be changed"),
        (&["--follow-changes"], "  changed: quantity\n", "0 cancelled, 1 changed, 0 differ"),
    ] {
        let command = ["bookings", "refresh"].iter().chain(more).copied();
        let run = case.jobs(&upstream).arguments(command).run().await;
        assert!(
            run.expect_success().stdout.contains(line) && run.stdout.contains(summary),
            "{run:?}"
        );
    }
    assert_eq!(service.reservation(&id).await.json()["quantity"], 4);
    let audit = "SELECT count(*) AS n FROM operator_action WHERE said = 'followed'";
    assert_eq!((case.database.number(audit).await, upstream.requests("PATCH").len()), (2, 0));
}

async fn a_reservation_that_is_not_settled_or_not_ours_is_not_asked_about(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "20s").start().await;
    let (slow, refused) = (case.body(), case.body());
    upstream.on_post(&slow, [vec![Barrier("booking")]]);
    upstream.on_post(&refused, [vec![Status(422)]]);
    upstream.on_change([vec![Barrier("change")]]);
    let pending = service.post(&case.key(), &slow).header("Prefer", "respond-async").await;
    service.post(&case.key(), &refused).await.expect_problem(422, "booking-rejected");
    let changing = service.post(&case.key(), &case.body()).await;
    service
        .patch(&changing.id(), &case.key(), &changing.etag(), &json!({"quantity": 2}))
        .header("Prefer", "respond-async")
        .await;
    let foreign = service.post(&case.key(), &case.body()).await.id();
    case.database
        .execute(&format!("UPDATE reservation SET account = 'other' WHERE id = '{foreign}'"))
        .await;
    let confirmed = service.post(&case.key(), &case.body()).await.id();
    let without_lookups = case.api(&upstream).set("BOOKING_LOOKUP", false).start().await;
    let lookups = upstream.requests("GET").len();

    refresh(&service, &pending.id()).await.expect_problem(409, "reservation-busy");
    refresh(&service, &changing.id()).await.expect_problem(409, "reservation-busy");
    refresh(&service, upstream.posts(&refused)[0].body["reference"].as_str().unwrap())
        .await
        .expect_problem(422, "booking-rejected");
    refresh(&service, &foreign).await.expect_problem(404, "not-found");
    refresh(&without_lookups, &confirmed).await.expect_problem(502, "booking-system-misconfigured");
    assert_eq!(upstream.requests("GET").len(), lookups);
}

/// Does something after the lookup of a refresh has arrived, and before the booking system shows
/// these `fields`.
async fn refresh_around(
    upstream: &Upstream,
    service: &Service,
    created: &Reply,
    fields: Value,
    meanwhile: impl Future<Output = ()>,
) -> Reply {
    let id = created.id();
    let (barrier, before): (&str, _) = (id.clone().leak(), upstream.requests("GET").len());
    upstream.on_lookup([vec![Barrier(barrier), showing(created, fields)], vec![Answer]]);
    let meanwhile = async {
        eventually("the lookup arrives", async || {
            (upstream.requests("GET").len() > before).then_some(())
        })
        .await;
        meanwhile.await;
        upstream.open_barrier(barrier);
    };
    tokio::join!(refresh(service, &id), meanwhile).0
}

async fn patient_service(case: &Case, upstream: &Upstream) -> Service {
    case.api(upstream)
        .set("BOOKING_TIMEOUT", "20s")
        .set("ANSWER_WITHIN", "20s")
        .set("SCHEDULER", "off")
        .start()
        .await
}

async fn a_change_during_the_lookup_wins(case: &Case) {
    let upstream = case.upstream().await;
    let service = patient_service(case, &upstream).await;
    for shown in [json!({"status": "cancelled"}), json!({"quantity": 5})] {
        let created = service.post(&case.key(), &case.body()).await;
        let change = async {
            assert_eq!(
                service
                    .patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 5}))
                    .await
                    .status,
                200
            );
        };
        refresh_around(&upstream, &service, &created, shown, change)
            .await
            .expect_problem(409, "reservation-busy");
        assert_eq!(service.reservation(&created.id()).await.json()["status"], "confirmed");
    }
}

async fn a_change_or_cancellation_that_is_not_settled_wins(case: &Case) {
    let upstream = case.upstream().await;
    let service = patient_service(case, &upstream).await;
    for method in ["PATCH", "DELETE"] {
        let created = service.post(&case.key(), &case.body()).await;
        let id = created.id();
        upstream.on_change([vec![Barrier(method), Answer]]);
        let change = async {
            eventually("the lookup arrives", async || {
                upstream.requests("GET").into_iter().find(|get| get.path.ends_with(&id))
            })
            .await;
            match method {
                "PATCH" => service.patch(&id, &case.key(), "*", &json!({"quantity": 5})).await,
                _ => service.delete(&id).await,
            }
        };
        let refreshes = async {
            let sent = async {
                drop(
                    eventually("the change arrives", async || upstream.requests(method).pop())
                        .await,
                )
            };
            let refreshed =
                refresh_around(&upstream, &service, &created, json!({"status": "cancelled"}), sent)
                    .await;
            refreshed.expect_problem(409, "reservation-busy");
            refresh(&service, &id).await.expect_problem(409, "reservation-busy");
            assert_eq!(service.reservation(&id).await.etag(), created.etag());
            upstream.open_barrier(method);
        };
        let (changed, ()) = tokio::join!(change, refreshes);
        assert_eq!(
            changed.status,
            if method == "PATCH" { 200 } else { 204 },
            "its worker could store the outcome"
        );
    }
}

async fn a_reservation_that_a_refresh_has_cancelled_is_like_any_cancelled_one(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let created = service.post(&key, &body).await;
    let id = created.id();
    upstream.on_lookup([vec![showing(&created, json!({"status": "cancelled"}))]]);
    let cancelled = refresh(&service, &id).await.json();
    assert_eq!(cancelled["result"], "cancelled");

    let read =
        service.get(&format!("/reservations/{id}")).header("If-None-Match", created.etag()).await;
    assert_eq!((read.status, &read.json()), (200, &cancelled["reservation"]));
    assert_eq!(
        service.get("/reservations?status=cancelled").await.json()["items"],
        json!([read.json()])
    );
    service.post(&key, &body).await.expect_replay_of(&created);
    service
        .patch(&id, &case.key(), &created.etag(), &json!({"quantity": 5}))
        .await
        .expect_problem(422, "booking-rejected");
    service.delete(&id).header("If-Match", created.etag()).await.expect_no_content();
    assert_eq!(refresh(&service, &id).await.json(), cancelled);
    assert_eq!(upstream.request_count(), 2, "the booking and one lookup");
}

async fn a_refresh_waits_behind_a_later_booking(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("BOOKING_TIMEOUT", "20s")
        .set("ANSWER_WITHIN", "20s")
        .set("BOOKING_CONCURRENCY", 1)
        .start()
        .await;
    let id = service.post(&case.key(), &case.body()).await.id();
    let (first, later) = (case.body(), case.body());
    upstream.on_post(&first, [vec![Barrier("first"), Answer]]);
    upstream.on_post(&later, [vec![Barrier("later"), Answer]]);
    service.post(&case.key(), &first).prefer("respond-async").await;
    let book = async {
        let waits = async || {
            service.get("/metrics").await.text().contains("booking_gate_waiting 1\n").then_some(())
        };
        eventually("the refresh waits", waits).await;
        service.post(&case.key(), &later).prefer("respond-async").await;
        upstream.open_barrier("first");
        eventually("the later booking arrives", async || upstream.posts(&later).pop()).await;
        assert!(upstream.requests("GET").is_empty());
        upstream.open_barrier("later");
    };
    assert_eq!(tokio::join!(refresh(&service, &id), book).0.json()["result"], "same");
}

async fn the_command_asks_about_all_that_have_not_ended(case: &Case) {
    let supplier = Supplier::start(case, SYSTEMS[0]).await;
    let service = supplier.api(case).start().await;
    let (past, future) = ("2001-01-01T10:00:00Z", "2090-01-01T10:00:00Z");
    let mut cancelled_there = Vec::new();
    for (period, has_ended) in [
        (json!({}), false),
        (json!({"starts_at": future}), false),
        (json!({"starts_at": past, "ends_at": future}), false),
        (json!({"starts_at": past}), true),
        (json!({"ends_at": past}), true),
    ] {
        let id = service.post(&case.key(), &changed(&case.body(), period)).await.id();
        service
            .request("DELETE", &format!("/bookings/{id}"))
            .via_port(supplier.gateway.port)
            .unchecked()
            .await;
        cancelled_there.push((id, has_ended));
    }
    service.post(&case.key(), &case.body()).await.expect_created();
    let run = async |flags: &str| {
        let ctl = case
            .program("reservation-ctl")
            .set("BOOKING_URL", format!("http://127.0.0.1:{}", supplier.gateway.port));
        let ctl = ctl
            .set("BOOKING_TIMEOUT", "20s")
            .arguments(["bookings", "refresh"].into_iter().chain(flags.split_whitespace()));
        ctl.run().await.expect_success().stdout.clone()
    };
    assert!(run("--dry-run").await.contains("\n1 same, 3 would be cancelled, "));
    let printed = run("").await;
    assert!(
        printed
            .ends_with("\n1 same, 3 cancelled, 0 differ, 0 not found, 0 skipped, 0 unanswered\n"),
        "{printed}"
    );
    for (id, has_ended) in &cancelled_there {
        assert_eq!(
            service.reservation(id).await.json()["status"],
            if *has_ended { "confirmed" } else { "cancelled" }
        );
        assert_eq!(printed.contains(id), !has_ended);
    }
    assert!(run("").await.starts_with("1 same, 0 cancelled, "));
    assert_eq!(case.database.number("SELECT count(*) AS n FROM operator_action").await, 3);
}

async fn the_command_fails_and_gives_up_if_the_booking_system_is_down(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for _ in 0..11 {
        service.settle(&case.key(), &case.body()).await;
    }
    let busy = case.jobs(&upstream).set("BOOKING_TIMEOUT", "2s").arguments(["bookings", "refresh"]);
    upstream.on_lookup([vec![Status(429)], vec![Answer]]);
    assert!(
        busy.run().await.expect_success().stdout.starts_with("11 same, "),
        "it asks again after a 429"
    );
    upstream.on_lookup([vec![Status(500)]]);
    let ended = case.jobs(&upstream).arguments(["bookings", "refresh"]).run().await;
    assert!(
        ended
            .expect_refusal()
            .stderr
            .contains("for 10 reservations, and the rest was not asked about"),
        "{ended:?}"
    );
    let ended = case
        .jobs(&upstream)
        .set("BOOKING_LOOKUP", false)
        .arguments(["bookings", "refresh"])
        .run()
        .await;
    assert!(ended.expect_refusal().stderr.contains("BOOKING_LOOKUP"), "{ended:?}");
}

/// The response was lost, and staff have cancelled the booking before anybody asked.
async fn a_lookup_that_shows_a_cancelled_booking_confirms_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let (key, body) = crate::recovery::jobs::abandoned_keys(case, &upstream, 1).await.remove(0);
    let booking = upstream.bookings().remove(0);
    let shown = json!({
        "booking_id": booking.booking_id, "reference": booking.reference, "status": "cancelled"
    });
    upstream.on_lookup([vec![Packed("identity", Arc::new(shown.to_string().into_bytes()))]]);
    let service = case.api(&upstream).start().await;
    case.complete_after_the_window(&service, &key).await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
}

async fn a_response_that_shows_a_cancelled_booking_is_no_success(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(
        &body,
        [vec![Packed(
            "identity",
            Arc::new(br#"{"booking_id":"BK-old","status":"cancelled"}"#.to_vec()),
        )]],
    );
    let created = service.settle(&case.key(), &body).await;
    assert_eq!(created.json()["booking_id"], upstream.bookings()[0].booking_id, "a lookup decides");
    upstream.on_lookup([vec![showing(&created, json!({"status": "cancelled"}))]]);
    upstream.on_change([vec![showing(&created, json!({"status": "cancelled"}))]]);
    let changed = service
        .patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2}))
        .until_final()
        .await;
    changed.expect_problem(422, "booking-rejected");
}

async fn an_erased_note_is_no_difference(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let created = service.post(&case.key(), &changed(&case.body(), json!({"note": "vegan"}))).await;
    case.jobs(&upstream)
        .arguments(["person", "erase", "--reservation", &created.id(), "--reason", "asked"])
        .run()
        .await
        .expect_success();
    upstream.on_lookup([vec![showing(&created, json!({"note": "vegan"}))]]);
    assert_eq!(refresh(&service, &created.id()).await.json()["result"], "same");
}
