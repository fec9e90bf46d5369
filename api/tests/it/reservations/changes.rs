//! PATCH and DELETE. The service records each one before it sends it, and finishes it even after a
//! crash.

use crate::support::prelude::*;

tests!(both [
    a_change_is_made_once_and_only_for_its_version,
    if_match_is_compared_strongly_and_only_for_a_new_key,
    a_tag_that_a_proxy_altered_is_explained,
    a_refusal_names_its_reservation_in_the_language_of_the_caller,
    a_message_about_no_effect_names_the_operation,
    null_clears_a_field_and_absence_keeps_it,
    a_changed_start_or_end_is_checked_against_the_stored_one,
    one_of_several_concurrent_changes_wins,
    a_duplicate_is_not_refused_because_of_the_first_one: "slow",
    a_repeated_cancellation_has_the_same_result,
    a_repeated_cancellation_waits_only_for_the_rest_of_its_time,
    a_late_retry_does_not_book_a_cancelled_release,
    a_cancellation_respects_if_match,
    only_a_json_response_settles_a_cancellation,
    a_page_with_status_200_settles_nothing,
    a_cancelled_or_rejected_reservation_cannot_be_changed,
    the_release_job_finishes_a_change_after_a_crash,
    the_release_job_finishes_a_cancellation_after_a_crash,
] postgres [
    a_duplicate_that_was_overtaken_learns_that_its_key_is_in_progress,
    a_change_that_comes_second_learns_that_its_version_is_stale,
    an_accepted_change_that_cannot_be_read_is_pending,
]);

/// The number of sessions that wait for a lock.
const WAITING: &str = "SELECT count(*) AS n FROM pg_stat_activity \
     WHERE datname = current_database() AND wait_event_type = 'Lock'";

async fn reserve(case: &Case, service: &Service) -> Reply {
    service
        .settle(&case.key(), &changed(&case.body(), json!({"note": "window"})))
        .await
        .expect_reserved()
}

async fn a_change_is_made_once_and_only_for_its_version(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let (id, key) = (first.id(), case.key());
    let change = json!({
        "quantity": 3,
        "starts_at": "2031-05-06T10:00:00+09:00",
        "ends_at": "2031-05-06T11:00:00+09:00"
    });
    let done = service.patch(&id, &key, &first.etag(), &change).await;
    let now = done.json();
    assert_eq!(
        (done.status, &now["quantity"], &now["note"], &now["item_code"]),
        (200, &json!(3), &json!("window"), &first.json()["item_code"])
    );
    assert_ne!(done.etag(), first.etag());
    service.patch(&id, &key, &first.etag(), &change).await.expect_replay_of(&done);
    service
        .patch(&id, &key, &done.etag(), &json!({"quantity": 4}))
        .await
        .expect_problem(422, "key-reused");
    service
        .patch(&id, &case.key(), &first.etag(), &json!({"quantity": 4}))
        .await
        .expect_problem(412, "version-stale");
    service
        .patch(&id, &case.key(), &done.etag(), &json!({"item_code": "other"}))
        .await
        .expect_problem(400, "request-invalid");
    let read = service.reservation(&id).await;
    assert_eq!((read.json(), read.etag()), (now, done.etag()));
    let sent = upstream.requests("PATCH");
    assert_eq!((sent.len(), sent[0].path.as_str()), (1, format!("/bookings/{id}").as_str()));
    let booking_key = sent[0]
        .head
        .header("idempotency-key")
        .expect("a PATCH to the booking system carries a key");
    assert!(!booking_key.contains(&id), "the change was sent under the key of the booking");
    assert_eq!(sent[0].body["quantity"], 3);
    assert_eq!(
        sent[0].body.get("note"),
        None,
        "the PATCH has a field that the change does not set"
    );
}

async fn if_match_is_compared_strongly_and_only_for_a_new_key(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let (id, mut etag) = (first.id(), first.etag());
    let change = |quantity: i32, if_match: &str| {
        service.patch(&id, &case.key(), if_match, &json!({"quantity": quantity}))
    };
    // RFC 9110, section 13.1.1: a weak tag never matches. The message must not claim that the
    // reservation has changed.
    expect_weak_tag_refused(&change(2, &format!("W/{etag}")).await);
    let stale = change(2, "\"other\"").await;
    stale.expect_problem(412, "version-stale");
    assert!(stale.json()["detail"].as_str().unwrap().contains("has changed"), "{stale:?}");
    for malformed in ["", etag.trim_matches('"'), "\"open", "*, \"a\"", "\"a\" \"b\""] {
        change(2, malformed).await.expect_problem(400, "request-invalid");
    }
    assert!(upstream.requests("PATCH").is_empty());
    for (quantity, form) in [(3, "{}"), (4, "\"other\" ,, {}"), (5, "W/\"other\", {}"), (6, "*")] {
        let done = change(quantity, &form.replace("{}", &etag)).await;
        assert_eq!(
            (done.status, &done.json()["quantity"]),
            (200, &json!(quantity)),
            "{form}: {done:?}"
        );
        etag = done.etag();
    }
    // None of this refuses a replay.
    let (key, body) = (case.key(), json!({"quantity": 7}));
    let done = service.patch(&id, &key, &etag, &body).await;
    for if_match in [etag.as_str(), "\"other\"", "malformed"] {
        service.patch(&id, &key, if_match, &body).await.expect_replay_of(&done);
    }
    service
        .request("PATCH", &format!("/reservations/{id}"))
        .key(&key)
        .json(&body)
        .await
        .expect_replay_of(&done);
}

async fn a_tag_that_a_proxy_altered_is_explained(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let id = first.id();
    let current = service.patch(&id, &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    for (etag, cause) in [(current.etag(), "a proxy has altered"), (first.etag(), "has changed")] {
        for form in ["\"{}-gzip\"", "\"other\", \"{}-br\"", "W/\"{}-gzip\""] {
            let tag = form.replace("{}", etag.trim_matches('"'));
            let change = service.patch(&id, &case.key(), &tag, &json!({"quantity": 3})).await;
            let cancellation = service.delete(&id).header("If-Match", &tag).await;
            for reply in [change, cancellation] {
                let problem = reply.expect_problem(412, "version-stale").json();
                assert!(problem["detail"].as_str().unwrap().contains(cause), "{tag}: {problem}");
            }
        }
    }
}

fn expect_weak_tag_refused(reply: &Reply) {
    reply.expect_problem(412, "version-stale");
    let problem = reply.json();
    let detail = problem["detail"].as_str().unwrap();
    assert!(
        detail.contains("weak") && detail.contains("without `W/`") && !detail.contains("changed"),
        "{detail}"
    );
}

async fn a_refusal_names_its_reservation_in_the_language_of_the_caller(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let id = first.id();
    let expect = |reply: &Reply| {
        reply.expect_problem(422, "booking-rejected");
        let problem = reply.json();
        assert!(
            problem["instance"]
                .as_str()
                .is_some_and(|i| i.ends_with(&format!("/reservations/{id}"))),
            "{problem}"
        );
        assert!(!problem["title"].as_str().unwrap().is_ascii(), "{problem}");
    };
    upstream.on_change([vec![Status(409)], vec![Answer]]);
    expect(&service.delete(&id).header("Accept-Language", "ja").await);
    service.delete(&id).await.expect_no_content();
    let key = case.key();
    for _ in 0..2 {
        expect(
            &service
                .patch(&id, &key, "*", &json!({"quantity": 2}))
                .header("Accept-Language", "ja")
                .await,
        );
    }
}

async fn a_message_about_no_effect_names_the_operation(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    let first = reserve(case, &service).await;
    let (change, cancellation) = (
        service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 2})),
        service.delete(&first.id()),
    );
    for (status, code) in [(401, "booking-system-misconfigured"), (429, "booking-system-busy")] {
        upstream.on_change([vec![Status(status)]]);
        for (request, detail) in [
            (&change, "This attempt changed nothing. You can retry with the same key."),
            (&cancellation, "This attempt cancelled nothing."),
        ] {
            let reply = request.clone().await;
            reply.expect_problem(if status == 401 { 502 } else { 503 }, code);
            assert!(reply.json()["detail"].as_str().unwrap().ends_with(detail), "{reply:?}");
        }
    }
    // A cancellation has no key, so its message must not mention one.
    service.kill_9();
    let service = case.api(&upstream).set("ANSWER_WITHIN", "3s").start().await;
    upstream.on_change([vec![Status(500)]]);
    let pending = service.delete(&first.id()).await;
    pending.expect_problem(503, "outcome-pending");
    assert!(!pending.json()["detail"].as_str().unwrap().contains("key"), "{pending:?}");
    upstream.on_change([vec![Answer]]);
    eventually("it is cancelled", async || {
        (service.delete(&first.id()).await.status == 204).then_some(())
    })
    .await;
}

async fn null_clears_a_field_and_absence_keeps_it(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let key = case.key();
    let one = service.patch(&first.id(), &key, &first.etag(), &json!({"quantity": 2})).await;
    assert_eq!((one.status, &one.json()["note"]), (200, &json!("window")), "{one:?}");
    service
        .patch(&first.id(), &key, &first.etag(), &json!({"quantity": 2, "note": null}))
        .await
        .expect_problem(422, "key-reused");
    let two = service.patch(&first.id(), &case.key(), &one.etag(), &json!({"note": null})).await;
    assert_eq!(
        (two.status, two.json().get("note").unwrap_or(&Value::Null)),
        (200, &Value::Null),
        "{two:?}"
    );
    service
        .patch(&first.id(), &case.key(), &two.etag(), &json!({"quantity": null}))
        .await
        .expect_problem(400, "request-invalid");
    assert!(upstream.requests("PATCH")[1].body["note"].is_null());
}

/// The error points to a field that the caller sent.
async fn a_changed_start_or_end_is_checked_against_the_stored_one(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let body = changed(
        &case.body(),
        json!({"starts_at": "2031-05-06T10:00:00Z", "ends_at": "2031-05-06T11:00:00Z"}),
    );
    let first = service.post(&case.key(), &body).await;
    first.expect_created();
    for (change, pointer) in [
        (json!({"starts_at": "2031-05-06T11:00:00Z"}), "/starts_at"),
        (json!({"ends_at": "2031-05-06T10:00:00Z"}), "/ends_at"),
        (
            json!({"starts_at": "2031-05-06T11:00:00Z", "ends_at": "2031-05-06T11:00:00Z"}),
            "/ends_at",
        ),
    ] {
        let refused = service.patch(&first.id(), &case.key(), &first.etag(), &change).await;
        refused.expect_problem(400, "request-invalid");
        assert_eq!(refused.json()["errors"][0]["pointer"], pointer, "{refused:?}");
    }
}

async fn one_of_several_concurrent_changes_wins(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Delay(300), Answer]]);
    let changes = (2..7).map(|quantity| {
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": quantity}))
    });
    let replies = together(changes).await;
    let won: Vec<_> = replies.iter().filter(|r| r.status == 200).collect();
    assert_eq!(won.len(), 1, "{replies:?}");
    for reply in replies.iter().filter(|r| r.status != 200) {
        assert!(
            matches!(reply.code().as_deref(), Some("reservation-busy" | "version-stale")),
            "{reply:?}"
        );
    }
    assert_eq!(upstream.requests("PATCH").len(), 1);
    assert_eq!(
        service.reservation(&first.id()).await.json()["quantity"],
        won[0].json()["quantity"]
    );
    assert_eq!(upstream.bookings()[0].details["quantity"], won[0].json()["quantity"]);
}

/// A duplicate may read the key before the first request claims it, and the reservation after the
/// first request has changed it.
async fn a_duplicate_is_not_refused_because_of_the_first_one(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("BOOKING_TIMEOUT", "60s").set("ANSWER_WITHIN", "60s").start().await;
    let first = reserve(case, &service).await;
    let (id, mut etag) = (first.id(), first.etag());
    for quantity in 2..22 {
        let (key, change) = (case.key(), json!({"quantity": quantity}));
        let replies = together((0..12).map(|_| service.patch(&id, &key, &etag, &change))).await;
        for reply in &replies {
            assert!(
                reply.status == 200 || reply.code().as_deref() == Some("key-in-progress"),
                "{reply:?}"
            );
        }
        etag = replies
            .iter()
            .find(|reply| reply.status == 200)
            .expect("one of them is the first")
            .etag();
    }
}

/// As above, but in a certain order: the test hides the key until the duplicate has read it, and
/// holds the reservation meanwhile.
async fn a_duplicate_that_was_overtaken_learns_that_its_key_is_in_progress(case: &Case) {
    let upstream = case.upstream().await;
    let services = [case.api(&upstream).start().await, case.api(&upstream).start().await];
    let reserved = reserve(case, &services[0]).await;
    let key = case.key();
    let change = |service: &Service| {
        service.patch(&reserved.id(), &key, &reserved.etag(), &json!({"quantity": 2})).in_flight()
    };
    upstream.on_change([vec![Barrier("answer"), Answer]]);
    let first = change(&services[0]);
    eventually("the change is sent", async || {
        (!upstream.requests("PATCH").is_empty()).then_some(())
    })
    .await;
    let hide_or_show = "UPDATE idempotency_key SET digest = set_byte(digest, 0, \
         255 - get_byte(digest, 0)) WHERE operation = 'changeReservation'";
    case.database.execute(hide_or_show).await;
    let held = case.database.hold_lock("LOCK TABLE reservation IN ACCESS EXCLUSIVE MODE").await;
    let duplicate = change(&services[1]);
    eventually("the duplicate reads the reservation", async || {
        (case.database.number(WAITING).await > 0).then_some(())
    })
    .await;
    case.database.execute(hide_or_show).await;
    held.release().await;
    duplicate.await.unwrap().expect_problem(409, "key-in-progress");
    upstream.open_barrier("answer");
    assert_eq!(first.await.unwrap().status, 200);
}

/// Another change is stored between the check of the version and the claim.
async fn a_change_that_comes_second_learns_that_its_version_is_stale(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let other = case
        .database
        .hold_lock(&format!(
            "UPDATE reservation SET version = version + 1, quantity = 7 WHERE id = '{}'",
            first.id()
        ))
        .await;
    let second =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).in_flight();
    eventually("the claim waits for the other change", async || {
        (case.database.number(WAITING).await > 0).then_some(())
    })
    .await;
    other.commit().await;
    second.await.unwrap().expect_problem(412, "version-stale");
    assert!(upstream.requests("PATCH").is_empty());
}

/// The change may have been sent, so its caller must not hear that nothing was done.
async fn an_accepted_change_that_cannot_be_read_is_pending(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("DATABASE_ACQUIRE_TIMEOUT", "5s")
        .set("BOOKING_TIMEOUT", "20s")
        .start()
        .await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Barrier("answer"), Answer]]);
    let change = service
        .patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2}))
        .header("Prefer", "wait=5")
        .in_flight();
    eventually("the change is sent", async || {
        (!upstream.requests("PATCH").is_empty()).then_some(())
    })
    .await;
    let held = case.database.hold_lock("LOCK TABLE reservation IN ACCESS EXCLUSIVE MODE").await;
    change.await.unwrap().expect_problem(503, "outcome-pending");
    held.release().await;
    upstream.open_barrier("answer");
}

async fn a_repeated_cancellation_has_the_same_result(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    upstream.on_change([vec![Delay(200), Answer]]);
    for reply in together((0..4).map(|_| service.delete(&first.id()))).await {
        reply.expect_no_content();
    }
    service.delete(&first.id()).raw_key("\"broken").await.expect_no_content();
    assert_eq!(service.reservation(&first.id()).await.json()["status"], "cancelled");
    assert!(upstream.bookings()[0].cancelled);
    assert_eq!(upstream.requests("DELETE").len(), 1);
    service.post(&key, &body).await.expect_replay_of(&first);
    // A booking that no longer exists in the booking system counts as cancelled.
    for status in [404, 410] {
        let other = reserve(case, &service).await;
        upstream.on_change([vec![Book, Absent(status)]]);
        service.delete(&other.id()).await.expect_no_content();
        assert_eq!(service.reservation(&other.id()).await.json()["status"], "cancelled");
    }
}

/// RFC 9110, section 13.1.1: the server must not perform a request whose `If-Match` is false.
async fn a_cancellation_respects_if_match(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    let id = first.id();
    let now = service.patch(&id, &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    let cancel = |if_match: &str| service.delete(&id).header("If-Match", if_match);
    cancel(&first.etag()).await.expect_problem(412, "version-stale");
    expect_weak_tag_refused(&cancel(&format!("W/{}", now.etag())).await);
    cancel("no-tag").await.expect_problem(400, "request-invalid");
    assert!(upstream.requests("DELETE").is_empty());
    // When a change and a cancellation of one version race, one of them is done and the other is
    // refused.
    let (changed, cancelled) = (
        service.patch(&id, &case.key(), &now.etag(), &json!({"quantity": 3})),
        cancel(&now.etag()),
    );
    let (changed, cancelled) = tokio::join!(changed, cancelled);
    match cancelled.status {
        204 => assert!(matches!(changed.status, 409 | 422), "{changed:?}"),
        _ => {
            assert!(matches!(cancelled.status, 409 | 412), "{cancelled:?}");
            assert_eq!(changed.status, 200, "{changed:?}");
            cancel(&now.etag()).await.expect_problem(412, "version-stale");
            cancel(&format!("\"other\", {}", changed.etag())).await.expect_no_content();
        }
    }
    assert_eq!(service.reservation(&id).await.json()["status"], "cancelled");
    // The reservation is cancelled, as requested. So the version no longer matters.
    for if_match in [&first.etag(), &now.etag(), "*"] {
        cancel(if_match).await.expect_no_content();
    }
    assert_eq!(upstream.requests("DELETE").len(), 1);
}

async fn only_a_json_response_settles_a_cancellation(case: &Case) {
    let upstream = case.upstream().await;
    let (patient, service) = (
        case.api(&upstream).start().await,
        case.api(&upstream).set("ANSWER_WITHIN", "2s").start().await,
    );
    let first = reserve(case, &patient).await;
    upstream.on_change([vec![Status(409)]]);
    patient.delete(&first.id()).await.expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&first.id()).await.json()["status"], "confirmed");
    upstream.on_change([vec![Page(404)]]);
    let reply = service.delete(&first.id()).await;
    assert!(matches!(reply.status, 409 | 503), "{reply:?}");
    assert_ne!(service.reservation(&first.id()).await.json()["status"], "cancelled");
    let busy =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    busy.expect_problem(409, "reservation-busy");
    upstream.on_change([vec![Answer]]);
    eventually("the cancellation is settled", async || {
        (service.reservation(&first.id()).await.json()["status"] == "cancelled").then_some(())
    })
    .await;
    service.delete(&first.id()).await.expect_no_content();
    assert!(upstream.bookings()[0].cancelled);
}

/// A gateway answers with a page of its own, and the booking system never sees the request.
async fn a_page_with_status_200_settles_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Page(200)], vec![Answer]]);
    let changed = service
        .patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2}))
        .until_final()
        .await;
    assert_eq!(
        (changed.status, &upstream.bookings()[0].details["quantity"]),
        (200, &json!(2)),
        "{changed:?}"
    );
    upstream.on_change([vec![Page(200)], vec![Answer]]);
    eventually("it is cancelled", async || {
        (service.delete(&first.id()).await.status == 204).then_some(())
    })
    .await;
    assert!(upstream.bookings()[0].cancelled);
}

async fn a_cancelled_or_rejected_reservation_cannot_be_changed(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let cancelled = reserve(case, &service).await;
    service.delete(&cancelled.id()).await.expect_no_content();
    let etag = service.reservation(&cancelled.id()).await.etag();
    let change = json!({"quantity": 2});
    let refused = service.patch(&cancelled.id(), &case.key(), &etag, &change).await;
    refused.expect_problem(422, "booking-rejected");
    let body = case.body();
    upstream.on_post(&body, [vec![Status(409)]]);
    let rejected = service.post(&case.key(), &body).await;
    let id = rejected.json()["instance"].as_str().unwrap().rsplit('/').next().unwrap().to_owned();
    let etag = service.reservation(&id).await.header("etag").unwrap_or("\"1\"").to_owned();
    service.patch(&id, &case.key(), &etag, &change).await.expect_problem(422, "booking-rejected");
    assert!(upstream.requests("PATCH").is_empty());
}

/// The process dies during its change. The booking system may or may not have applied it.
async fn the_release_job_finishes_a_change_after_a_crash(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "5s").start().await;
    let first = reserve(case, &service).await;
    let key = case.key();
    upstream.on_change([vec![Silence], vec![Answer]]);
    let change = json!({"quantity": 5});
    let _connection =
        service.patch(&first.id(), &key, &first.etag(), &change).send().await.unwrap();
    eventually("the change is sent", async || upstream.requests("PATCH").first().cloned()).await;
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    eventually("the job finishes the change", async || {
        (service.reservation(&first.id()).await.json()["quantity"] == 5).then_some(())
    })
    .await;
    let reply = service.patch(&first.id(), &key, &first.etag(), &change).await;
    assert_eq!(
        (reply.status, reply.is_replay(), &reply.json()["quantity"]),
        (200, true, &json!(5)),
        "{reply:?}"
    );
    assert_eq!(upstream.bookings()[0].details["quantity"], 5);
    let keys: std::collections::BTreeSet<_> = upstream
        .requests("PATCH")
        .iter()
        .map(|r| r.head.header("idempotency-key").map(str::to_owned))
        .collect();
    assert_eq!(keys.len(), 1, "the change was sent again under another key: {keys:?}");
}

async fn the_release_job_finishes_a_cancellation_after_a_crash(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "5s").start().await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Silence], vec![Answer]]);
    let _connection = service.delete(&first.id()).send().await.unwrap();
    eventually("the cancellation is sent", async || upstream.requests("DELETE").first().cloned())
        .await;
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    let busy =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    assert!(
        busy.code().as_deref() == Some("reservation-busy") || upstream.bookings()[0].cancelled,
        "{busy:?}"
    );
    eventually("the job finishes the cancellation", async || {
        (service.reservation(&first.id()).await.json()["status"] == "cancelled").then_some(())
    })
    .await;
    assert!(upstream.bookings()[0].cancelled);
    service.delete(&first.id()).await.expect_no_content();
}

async fn a_late_retry_does_not_book_a_cancelled_release(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("ANSWER_WITHIN", "1s").set("ABSENT_AFTER", "1h");
    let service = setup.set("RETRY_ACCEPTED_FOR", "0s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Close]]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    eventually("the key is released", async || {
        let end_window = "UPDATE idempotency_key SET maybe_sent_until_ms = 1, next_look_at_ms = 1 \
             WHERE state = 'outcome_unknown'";
        case.database.execute(end_window).await;
        (service.key_state(&key).await? == "released").then_some(())
    })
    .await;
    upstream.on_post(&body, [vec![Answer]]);
    service.delete(&id).await.expect_problem(409, "reservation-busy");
    case.database.execute("UPDATE idempotency_key SET next_look_at_ms = 1").await;
    eventually("the release is final", async || {
        (service.delete(&id).await.status == 204).then_some(())
    })
    .await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    service.delete(&id).await.expect_no_content();
    assert!(upstream.bookings().is_empty());
}

/// The second request waits for the first one, which has no effect, and then sends the cancellation
/// itself.
async fn a_repeated_cancellation_waits_only_for_the_rest_of_its_time(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("ANSWER_WITHIN", "6s").set("BOOKING_TIMEOUT", "6s").start().await;
    let id = service.settle(&case.key(), &case.body()).await.id();
    upstream.on_change([vec![Delay(4500), Status(429)], vec![Delay(4500)]]);
    let _first = service.delete(&id).in_flight();
    eventually("the first one is sent", async || upstream.requests("DELETE").pop()).await;
    service.delete(&id).await.expect_problem(503, "outcome-pending");
    service.delete(&id).until_final().await.expect_no_content();
}
