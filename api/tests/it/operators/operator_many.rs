//! Many keys in one step: an operator finds them, and settles them by the booking system's list.

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    a_lookup_of_a_cancellation_counts_the_other_way_round,
    a_change_is_settled_as_its_booking_shows_it,
    a_recheck_that_died_counts_as_a_call,
    a_list_settles_many_keys: "slow",
    a_list_that_leaves_a_doubt_settles_nothing,
    the_export_of_another_day_is_not_complete,
    the_release_job_looks_at_all_keys_again,
    many_keys_are_settled_over_http,
    a_settlement_goes_on_without_its_operator,
    a_key_is_found_by_every_name_that_somebody_has,
    a_request_without_effect_is_explained,
    a_request_without_effect_is_found_by_its_order,
    the_report_counts_what_happened,
]);

/// A booking system that the service may not ask. Keys whose response is lost stay unknown.
async fn start(case: &Case) -> (Upstream, Service) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    (upstream, service)
}

async fn keys(case: &Case, upstream: &Upstream, arguments: &[&str]) -> Exit {
    case.jobs(upstream).arguments(["keys"].iter().chain(arguments).copied()).run().await
}

/// Loses the response to a new request, and returns its key and reference once its outcome is
/// unknown.
async fn lose(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    script: Vec<Step>,
) -> (String, String) {
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [script, vec![Answer]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    (key, upstream.posts(&body)[0].body["reference"].as_str().unwrap().to_owned())
}

/// The reference of the only unknown key.
async fn unknown_reference(case: &Case, upstream: &Upstream) -> String {
    let list = keys(case, upstream, &["list", "--state", "outcome_unknown"]).await.stdout;
    list.lines().nth(1).unwrap_or_else(|| panic!("{list}")).split(' ').next().unwrap().to_owned()
}

/// Repeats a command until no earlier request can arrive any more.
async fn once_nothing_arrives(command: impl AsyncFn() -> Exit) -> Exit {
    eventually("no request can arrive any more", async || {
        let ended = command().await;
        (!ended.stderr.contains("may still reach")).then_some(ended)
    })
    .await
}

async fn a_lookup_of_a_cancellation_counts_the_other_way_round(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "3s").start().await;
    for carried_out in [true, false] {
        let id = service.settle(&case.key(), &case.body()).await.id();
        upstream.on_change([if carried_out { vec![Book, Status(500)] } else { vec![Status(500)] }]);
        upstream.on_lookup([vec![Answer], vec![Status(500)]]);
        service.delete(&id).await.expect_problem(503, "outcome-pending");
        case.wait_for_workers().await;
        case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
        upstream.on_lookup([vec![Answer]]);
        let reference = unknown_reference(case, &upstream).await;
        let resolve = ["resolve", &reference, "--booking-id", "BK-1", "--reason", "r"];
        let release = ["release", &reference, "--reason", "r"];
        let (wrong, right) =
            if carried_out { (&release[..], &resolve[..]) } else { (&resolve[..], &release[..]) };
        let refused = once_nothing_arrives(async || keys(case, &upstream, wrong).await).await;
        assert!(refused.expect_refusal().stderr.contains("does not confirm this"), "{refused:?}");
        once_nothing_arrives(async || keys(case, &upstream, right).await).await.expect_success();
        let status = if carried_out { "cancelled" } else { "confirmed" };
        assert_eq!(service.reservation(&id).await.json()["status"], status);
    }
    upstream.on_change([]);
}

async fn a_change_is_settled_as_its_booking_shows_it(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "3s").start().await;
    let first = service.settle(&case.key(), &case.body()).await;
    upstream.on_change([vec![Book, Status(500)]]);
    // A lookup that showed the change would settle it without an operator.
    let old =
        json!({"booking_id": first.json()["booking_id"], "reference": first.id(), "quantity": 1});
    upstream.on_lookup([vec![Raw(200, "application/json", &[], old.to_string())]]);
    service
        .patch(&first.id(), &case.key(), "*", &json!({"quantity": 7}))
        .await
        .expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    let reference = unknown_reference(case, &upstream).await;
    upstream.on_lookup([vec![Answer]]);
    let refused = once_nothing_arrives(async || {
        keys(case, &upstream, &["release", &reference, "--reason", "r"]).await
    })
    .await;
    assert!(refused.expect_refusal().stderr.contains("shows the change"), "{refused:?}");
    keys(case, &upstream, &["resolve", &reference, "--booking-id", "BK-1", "--reason", "r"])
        .await
        .expect_success();
    assert_eq!(service.reservation(&first.id()).await.json()["quantity"], 7);
}

/// The release job sent the request again and died. Its lease is over, but the request may still
/// book.
async fn a_recheck_that_died_counts_as_a_call(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, reference) = lose(case, &upstream, &service, vec![Status(500)]).await;
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let stale =
        "UPDATE idempotency_key SET lease_until_ms = created_at_ms WHERE state = 'outcome_unknown'";
    case.database.execute(stale).await;
    let release = case
        .jobs(&upstream)
        .set("ABSENT_AFTER", "1h")
        .arguments(["keys", "release", &reference, "--reason", "r"])
        .run()
        .await;
    assert!(
        release.expect_refusal().stderr.contains("may still reach the booking system"),
        "{release:?}"
    );
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));
}

async fn a_list_settles_many_keys(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = start(case).await;
    let known = service.post(&case.key(), &case.body()).await;
    let (booked, booked_reference) = lose(case, &upstream, &service, vec![Book, Status(500)]).await;
    let (lost, lost_reference) = lose(case, &upstream, &service, vec![Status(500)]).await;
    let file = case.folder().join("bookings.csv");
    let rows: String =
        upstream.bookings().iter().map(|b| format!("{},{}\n", b.reference, b.booking_id)).collect();
    std::fs::write(&file, format!("reference,booking_id\n{rows}")).unwrap();
    let file_name = file.display().to_string();
    let settle = async |more: &[&str]| {
        keys(case, &upstream, &[&["settle", "--bookings", &*file_name][..], more].concat()).await
    };
    #[expect(clippy::disallowed_methods, reason = "an operator reads the wall clock")]
    let now = || chrono::Utc::now().to_rfc3339();

    // A list that may have been made before our request arrived does not show that it was not
    // booked.
    let early = known.json()["created_at"].as_str().unwrap().to_owned();
    for incomplete in [&[][..], &["--complete", "--listed-at", &early]] {
        let text = settle(incomplete).await.expect_success().stdout.clone();
        assert!(text.contains(&format!("{booked_reference}  booked as BK-")), "{text}");
        assert!(
            text.contains(&format!("{lost_reference}  unclear: only a complete list")),
            "{text}"
        );
    }
    let text = eventually("no request can arrive any more", async || {
        let text =
            settle(&["--complete", "--listed-at", &now()]).await.expect_success().stdout.clone();
        text.contains(&format!("{lost_reference}  not booked")).then_some(text)
    })
    .await;
    assert!(text.contains("2 can be settled, 0 unclear; nothing has changed"), "{text}");
    assert_eq!(service.key_state(&booked).await.as_deref(), Some("outcome_unknown"));
    settle(&["--apply"]).await.expect_refusal();
    settle(&["--complete", "--listed-at", "2999-01-01T00:00:00Z"]).await.expect_refusal();

    settle(&["--complete", "--listed-at", &now(), "--apply", "--reason", "their list"])
        .await
        .expect_success();
    assert_eq!(service.key_state(&booked).await.as_deref(), Some("completed"));
    assert_eq!(service.key_state(&lost).await.as_deref(), Some("released"));
    assert_eq!(case.database.rows_with("their list").await, 2, "each key has its row in the audit");

    // The list lacks a booking that we know, so it proves nothing.
    lose(case, &upstream, &service, vec![Status(500)]).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let newest = upstream.bookings().len() - 1;
    let refused = eventually("the newest booking should be in the list", async || {
        let ended = settle(&["--complete", "--listed-at", &now()]).await;
        (ended.status != Some(0)).then_some(ended)
    })
    .await;
    assert!(
        refused.expect_refusal().stderr.contains(&upstream.bookings()[newest].booking_id),
        "{refused:?}"
    );
}

/// Runs `keys settle` with a list that is called complete, at a time at which no request can arrive
/// any more.
async fn settle_by(case: &Case, upstream: &Upstream, list: &str, more: &[&str]) -> Exit {
    let file = case.folder().join("bookings");
    std::fs::write(&file, list).unwrap();
    let file = file.display().to_string();
    eventually("no request can arrive any more", async || {
        #[expect(clippy::disallowed_methods, reason = "an operator reads the wall clock")]
        let now = chrono::Utc::now().to_rfc3339();
        let ended = keys(
            case,
            upstream,
            &[&["settle", "--bookings", &file, "--complete", "--listed-at", &now][..], more]
                .concat(),
        )
        .await;
        (!ended.stdout.contains("only a complete list")).then_some(ended)
    })
    .await
}

async fn a_list_that_leaves_a_doubt_settles_nothing(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = start(case).await;
    let known = service.post(&case.key(), &case.body()).await.id();
    let (key, reference) = lose(case, &upstream, &service, vec![Status(500)]).await;
    let known_id = upstream.bookings()[0].booking_id.clone();
    let filled =
        |list: &str| list.replace('%', &known).replace("BK-1", &known_id).replace('@', &reference);
    let settle =
        async |list: &str, more: &[&str]| settle_by(case, &upstream, &filled(list), more).await;
    let clean = settle("reference,booking_id\n%,BK-1\n", &[]).await;
    assert!(clean.stdout.contains(&format!("{reference}  not booked")), "{clean:?}");
    let apply = ["--apply", "--reason", "their list"];
    for (list, said) in [
        (
            "booking_id,guest,reference\nBK-1,Taro,%\nBK-2,Sato, Hanako,@\n",
            "skipped line 3: it has 4 fields instead of 3",
        ),
        ("booking_id\tnote\treference\nBK-1\t\t%\nBK-2\tlate\narrival\t@\n", "skipped line 4"),
        (
            "reference,booking_id,note\n%,BK-1,\n,BK-2,for @\n",
            "unclear: its reference is in the list",
        ),
        (
            "reference,booking_id\n%,BK-1\nthe export was interrupted\n",
            "unclear: the list is not complete, because line 3",
        ),
        ("reference\tbooking_id\n@\tNULL\n", "skipped line 2: it has no readable booking id"),
        (
            "参照番号,予約番号,ステータス\n@,BK-2,キャンセル\n",
            "unclear: its booking has the status キャンセル",
        ),
        (
            "reference,booking_id,Order Status\n@,BK-2,failed\n",
            "booking id `booking_id`, status `Order Status`",
        ),
    ] {
        let text = settle(list, &apply).await.expect_success().stdout.clone();
        assert!(text.contains(said) && text.contains("0 settled, 1 left"), "{list}: {text}");
    }
    let page =
        settle(r#"{"data":[{"reference":"%","booking_id":"BK-1"}],"has_more":true}"#, &apply).await;
    assert!(page.expect_refusal().stderr.contains("the list is not complete"), "{page:?}");
    let guest = "Reference,Guest,Booking No\n@,Hanako Sato,BK-2\n";
    let mistyped = settle(guest, &["--booking-id-column", "Boking No"]).await;
    assert!(
        mistyped.expect_refusal().stderr.contains("Reference, Guest, Booking No"),
        "{mistyped:?}"
    );
    assert!(settle(guest, &[]).await.stdout.contains("booked as BK-2"));
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));

    // The same over HTTP, with codes.
    let post = async |path: &str, list: &str| {
        let request =
            service.request("POST", path).header("Content-Type", "application/octet-stream");
        request.bytes(filled(list)).unchecked().await.json()
    };
    let german = "Nr;Referenz;Lage\nBK-2;@;fest\nBK-1;%\n";
    assert_eq!(
        post("/operator/lists/preview", german).await["cause"],
        json!({"code": "no_reference_column", "value": "Nr, Referenz, Lage"})
    );
    let named = "reference_column=Referenz&booking_id_column=Nr&status_column=Lage";
    let reading = post(&format!("/operator/lists/preview?{named}"), german).await;
    assert_eq!(
        (&reading["status_columns"], &reading["skipped_rows"][0]["line"]),
        (&json!(["Lage"]), &json!(3)),
        "{reading}"
    );
    let proposals = post(&format!("/operator/settle/preview?{named}"), german).await;
    assert_eq!(
        proposals[0]["cause"],
        json!({"code": "status_unclear", "value": "fest"}),
        "{proposals}"
    );
    assert_eq!(
        post(&format!("/operator/settle/preview?{named}&confirmed_status=fest"), german).await[0]["booking_id"],
        "BK-2"
    );
}

async fn the_export_of_another_day_is_not_complete(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = start(case).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let (_, reference) = lose(case, &upstream, &service, vec![Status(500)]).await;
    let later =
        settle_by(case, &upstream, &format!("{},BK-later\n", uuid::Uuid::now_v7()), &[]).await;
    assert!(
        later
            .stdout
            .contains(&format!("{reference}  unclear: its reservation is older than the list")),
        "{later:?}"
    );
    let earlier =
        settle_by(case, &upstream, "0190a0a0-0000-7000-8000-000000000000,BK-earlier\n", &[]).await;
    assert!(
        earlier.expect_refusal().stderr.contains(&upstream.bookings()[0].booking_id),
        "{earlier:?}"
    );
}

async fn the_release_job_looks_at_all_keys_again(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("SCHEDULER", "off").set("ANSWER_WITHIN", "3s").start().await;
    upstream.on_lookup([vec![Status(500)]]);
    let requests =
        [(case.key(), case.body()), (case.key(), case.body()), (case.key(), case.body())];
    for (key, body) in &requests {
        upstream.on_post(body, [vec![Book, Status(500)]]);
        service.post(key, body).await.expect_problem(503, "outcome-pending");
    }
    case.wait_for_workers().await;
    let release =
        async || case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    release().await;
    case.database
        .execute("UPDATE idempotency_key SET next_look_at_ms = next_look_at_ms + 3600000")
        .await;
    upstream.on_lookup([]);
    let one = keys(case, &upstream, &["list", "--limit", "1"]).await;
    assert!(one.stderr.contains("more keys") && one.stdout.lines().count() == 2, "{one:?}");
    let last = one.stdout.lines().last().unwrap().split(' ').next().unwrap().to_owned();
    assert_eq!(keys(case, &upstream, &["list", "--after", &last]).await.stdout.lines().count(), 3);

    keys(case, &upstream, &["look-again", "--all", "--reason", "it is back", "--dry-run"])
        .await
        .expect_success();
    release().await;
    assert_eq!(service.key_state(&requests[0].0).await.as_deref(), Some("outcome_unknown"));
    let looked = keys(case, &upstream, &["look-again", "--all", "--reason", "it is back"]).await;
    assert!(looked.expect_success().stdout.starts_with("3 keys are looked up"), "{looked:?}");
    release().await;
    for (key, _) in &requests {
        assert_eq!(service.key_state(key).await.as_deref(), Some("completed"));
    }
    assert_eq!(case.database.rows_with("it is back").await, 3);
}

async fn many_keys_are_settled_over_http(case: &Case) {
    let (upstream, service) = start(case).await;
    let (booked, reference) = lose(case, &upstream, &service, vec![Book, Status(500)]).await;
    let (changed_since, other) = lose(case, &upstream, &service, vec![Book, Status(500)]).await;
    let list: Vec<_> = upstream
        .bookings()
        .iter()
        .map(|b| json!({"reference": b.reference, "booking_id": b.booking_id}))
        .collect();
    let preview = async |list: String| {
        let request = service
            .request("POST", "/operator/settle/preview")
            .header("Content-Type", "application/octet-stream");
        request.bytes(list).unchecked().await
    };
    let proposals = preview(json!(list).to_string()).await.json();
    assert_eq!(
        (&proposals[0]["key"]["reference"], &proposals[0]["booking_id"]),
        (&json!(reference), &list[0]["booking_id"]),
        "{proposals}"
    );
    let empty = preview(String::new()).await;
    assert!(empty.status == 400 && empty.text().contains("empty"), "{empty:?}");

    // The second key is no longer as it was seen.
    let decision = |at: usize, attempt: i64| {
        json!({
            "reference": proposals[at]["key"]["reference"],
            "attempt": attempt,
            "booking_id": proposals[at]["booking_id"]
        })
    };
    let attempt = |at: usize| proposals[at]["key"]["attempt"].as_i64().unwrap();
    let keys = [decision(0, attempt(0)), decision(1, attempt(1) + 1)];
    let settle = async |dry_run: bool| {
        let body = json!({"keys": keys, "reason": "their list", "dry_run": dry_run});
        service.request("POST", "/operator/settle").json(&body).unchecked().await.json()
    };
    settle(true).await;
    assert_eq!(service.key_state(&booked).await.as_deref(), Some("outcome_unknown"));
    let settled = settle(false).await;
    let of = |reference: &str| {
        settled
            .as_array()
            .unwrap()
            .iter()
            .find(|key| key["reference"] == reference)
            .unwrap()
            .clone()
    };
    assert_eq!(of(&reference)["state"], "completed", "{settled}");
    assert!(of(&other)["left"].as_str().unwrap().contains("changed"), "{settled}");
    assert_eq!(service.key_state(&changed_since).await.as_deref(), Some("outcome_unknown"));
    let page = service.get(&format!("/operator/keys?after={reference}")).unchecked().await.json();
    assert_eq!((page.as_array().unwrap().len(), &page[0]["reference"]), (1, &json!(other)));
}

/// The operator closes the page, or a proxy loses its patience.
async fn a_settlement_goes_on_without_its_operator(case: &Case) {
    const CLOSED: &str = "after the page is closed";
    let (upstream, service) = start(case).await;
    let (key, reference) = lose(case, &upstream, &service, vec![Book, Status(500)]).await;
    let attempt =
        &service.get("/operator/keys?state=outcome_unknown").unchecked().await.json()[0]["attempt"];
    let decision = json!({
        "reference": reference,
        "attempt": attempt,
        "booking_id": upstream.bookings()[0].booking_id
    });
    upstream.on_lookup([vec![Barrier(CLOSED), Answer]]);
    let page = service
        .request("POST", "/operator/settle")
        .json(&json!({"keys": [decision], "reason": "their list"}))
        .send()
        .await
        .unwrap();
    eventually("the booking system is asked", async || {
        (!upstream.requests("GET").is_empty()).then_some(())
    })
    .await;
    drop(page);
    sleep_ms(200).await;
    upstream.open_barrier(CLOSED);
    service.wait_for_state(&key, "completed").await;
}

async fn a_key_is_found_by_every_name_that_somebody_has(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"client_reference": "order-17"})));
    let first = service.post(&key, &body).await;
    let (booking_id, request_id) = (
        first.json()["booking_id"].as_str().unwrap().to_owned(),
        first.header("request-id").unwrap().to_owned(),
    );
    for name in [key, first.id(), booking_id, request_id, "order-17".to_owned()] {
        eventually("the key is found", async || {
            let shown = keys(case, &upstream, &["show", &name]).await;
            (shown.status == Some(0) && shown.stdout.contains(&first.id())).then_some(())
        })
        .await;
        assert_eq!(
            service.get(&format!("/operator/keys/{name}")).unchecked().await.json()["reference"],
            first.id().as_str()
        );
    }
    keys(case, &upstream, &["show", "no-such-name"]).await.expect_refusal();
}

/// The order was refused because the booking system was away. Its key is deleted.
async fn a_request_without_effect_is_explained(case: &Case) {
    let (upstream, service) = case.start_service().await;
    upstream.close().await;
    let key = case.key();
    service.post(&key, &case.body()).await.expect_problem(503, "booking-system-unavailable");
    eventually("the journal is written", async || {
        let shown = keys(case, &upstream, &["show", &key]).await;
        shown
            .stdout
            .contains("nothing was booked: there was no connection to the booking system")
            .then_some(())
    })
    .await;
    let detail = service.get(&format!("/operator/keys/{key}")).unchecked().await.json();
    assert!(detail["nothing_done"].as_str().unwrap().starts_with("nothing was booked"), "{detail}");
}

async fn a_request_without_effect_is_found_by_its_order(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), changed(&case.body(), json!({"client_reference": "order-17"})));
    upstream.close().await;
    service.post(&key, &body).await.expect_problem(503, "booking-system-unavailable");
    let show = async || keys(case, &upstream, &["show", "order-17"]).await.stdout;
    let shown = eventually("the journal is written", async || {
        Some(show().await).filter(|shown| shown.contains("nothing was booked"))
    })
    .await;
    assert_eq!(shown.matches("unclaimed").count(), 1, "{shown}");
    let detail = service.get("/operator/keys/order-17").unchecked().await.json();
    assert_eq!(
        detail["nothing_done_cause"],
        json!({"code": "no_connection", "value": null}),
        "{detail}"
    );
    // The retry has booked, so the earlier answer would be wrong now.
    upstream.open().await;
    let id = service.settle(&key, &body).await.id();
    let shown = show().await;
    assert!(shown.contains(&id) && !shown.contains("nothing was booked"), "{shown}");
}

async fn the_report_counts_what_happened(case: &Case) {
    let (upstream, service) = start(case).await;
    let (key, body, sold_out) = (case.key(), case.body(), case.body());
    let first = service.post(&key, &body).await;
    service.post(&key, &body).await.expect_replay_of(&first);
    service.post(&key, &case.body()).await.expect_problem(422, "key-reused");
    assert_eq!(
        service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 2})).await.status,
        200
    );
    service.delete(&first.id()).await.expect_no_content();
    upstream.on_post(&sold_out, [vec![Status(409)]]);
    service.post(&case.key(), &sold_out).await.expect_problem(422, "booking-rejected");
    let (_, reference) = lose(case, &upstream, &service, vec![Book, Status(500)]).await;
    let booking_id = upstream.bookings().last().unwrap().booking_id.clone();
    keys(case, &upstream, &["resolve", &reference, "--booking-id", &booking_id, "--reason", "r"])
        .await
        .expect_success();
    service.terminate();
    service.wait_for_exit().await;

    let report = case
        .jobs(&upstream)
        .arguments(["report", "--since", "1d"])
        .run()
        .await
        .expect_success()
        .stdout
        .clone();
    for line in [
        "bookings: 2",
        "changes: 1",
        "cancellations: 1",
        "refusals: 1",
        "conflicts: 1",
        "  key-reused: 1",
        "unknown outcomes: 1",
        "unknown outcomes settled: 1",
        "  carried out, said an operator: 1",
    ] {
        assert!(report.lines().any(|found| found == line), "{line}: {report}");
    }
}
