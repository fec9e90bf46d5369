//! After a refused change or cancellation, a lookup decides whether it took effect.

use crate::support::prelude::*;

tests!(both [
    a_reused_key_is_named_before_what_is_wrong_with_the_reservation,
    a_refusal_of_a_duplicated_change_is_not_believed,
    a_refusal_of_a_single_send_is_final_whatever_the_lookup_shows,
    a_200_that_shows_the_old_values_is_not_stored_as_the_change,
    an_applied_change_is_never_stored_as_refused,
    an_inconclusive_lookup_leaves_the_outcome_unknown,
    an_unreadable_lookup_does_not_settle_a_refused_change,
]);

async fn reserve(case: &Case, service: &Service) -> Reply {
    let period = json!({
        "note": "window",
        "starts_at": "2031-05-06T10:00:00.25Z",
        "ends_at": "2031-05-06T12:00:00Z"
    });
    service.settle(&case.key(), &changed(&case.body(), period)).await.expect_reserved()
}

async fn start_with_short_timeouts(case: &Case, upstream: &Upstream) -> Service {
    // The tests wait for the in-flight window. A call gets nearly all of it.
    case.use_short_timeouts();
    let setup = case.api(upstream);
    setup.set("ABSENT_AFTER", "100ms").set("ANSWER_WITHIN", "5s").start().await
}

async fn a_refusal_of_a_duplicated_change_is_not_believed(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Book, Status(409)]]);
    let key = case.key();
    let done = service.patch(&first.id(), &key, "*", &json!({"quantity": 7})).await;
    assert_eq!((done.status, &done.json()["quantity"]), (200, &json!(7)), "{done:?}");
    service.patch(&first.id(), &key, "*", &json!({"quantity": 7})).await.expect_replay_of(&done);
    service.delete(&first.id()).await.expect_no_content();
    assert_eq!((upstream.requests("PATCH").len(), upstream.requests("DELETE").len()), (1, 1));
    assert_eq!(service.reservation(&first.id()).await.json()["status"], "cancelled");
}

/// Nothing else was sent, so no earlier call can have taken effect.
async fn a_refusal_of_a_single_send_is_final_whatever_the_lookup_shows(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Status(409)]]);
    for shown in [vec![Answer], vec![Showing(json!({}))], vec![Showing(json!({"quantity": 5}))]] {
        upstream.on_lookup([shown]);
        let key = case.key();
        let refused = service.patch(&first.id(), &key, "*", &json!({"quantity": 7})).await;
        refused.expect_problem(422, "booking-rejected");
        service
            .patch(&first.id(), &key, "*", &json!({"quantity": 7}))
            .await
            .expect_replay_of(&refused);
    }
    service.delete(&first.id()).await.expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&first.id()).await.json(), first.json());
}

/// The change is applied, its response is lost, and every repeated send is refused.
async fn an_applied_change_is_never_stored_as_refused(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_with_short_timeouts(case, &upstream).await;
    let change = json!({"starts_at": "2031-05-06T11:00:00.75Z"});
    // The lookup shows the new time as it is, in another offset, cut to the second, or rounded. It
    // also omits unchanged fields, or shows one that the booking system stores differently.
    for shown in [
        Answer,
        Showing(json!({"starts_at": "2031-05-06T20:00:00.750+09:00"})),
        Showing(json!({"starts_at": "2031-05-06T11:00:00Z", "ends_at": "2031-05-06T12:00:00Z"})),
        Showing(json!({"starts_at": "2031-05-06T11:00:01Z", "note": "WINDOW"})),
    ] {
        let first = reserve(case, &service).await;
        upstream.on_change([vec![Book, Close], vec![Status(409)]]);
        upstream.on_lookup([vec![Answer], vec![shown.clone()]]);
        let key = case.key();
        let done = service.patch(&first.id(), &key, "*", &change).until_final().await;
        assert_eq!(
            (done.status, &done.json()["starts_at"]),
            (200, &json!("2031-05-06T11:00:00.750Z")),
            "{shown:?}: {done:?}"
        );
    }
    // The change was not applied, and the lookup shows the old time.
    let first = reserve(case, &service).await;
    upstream.on_change([vec![Close], vec![Status(409)]]);
    upstream.on_lookup([vec![Showing(json!({"starts_at": "2031-05-06T10:00:00Z"}))]]);
    service
        .patch(&first.id(), &case.key(), "*", &change)
        .until_final()
        .await
        .expect_problem(422, "booking-rejected");
}

/// The outcome stays unknown until an operator settles it.
async fn an_inconclusive_lookup_leaves_the_outcome_unknown(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_with_short_timeouts(case, &upstream).await;
    let first = reserve(case, &service).await;
    for shown in
        [json!({}), json!({"note": "window"}), json!({"quantity": 5}), json!({"quantity": "seven"})]
    {
        upstream.on_change([vec![Book, Close], vec![Status(409)]]);
        upstream.on_lookup([vec![Answer], vec![Showing(shown.clone())]]);
        let (key, change) = (case.key(), json!({"quantity": 7}));
        let sent_before = upstream.requests("PATCH").len();
        service.patch(&first.id(), &key, "*", &change).await.expect_problem(503, "outcome-pending");
        eventually("the outcome is unknown", async || {
            let reply = service.patch(&first.id(), &key, "*", &change).await;
            assert!(!reply.is_final(), "{shown}: {reply:?}");
            (reply.code().as_deref() == Some("outcome-unknown")).then_some(())
        })
        .await;
        assert!(
            upstream.requests("PATCH").len() > sent_before + 1,
            "the change was not sent again"
        );
        let which = unknown_reference(case, &upstream).await;
        let resolve =
            ["keys", "resolve", &which, "--booking-id", "BK-1", "--reason", "checked by hand"];
        eventually("the operator decides", async || {
            (case.jobs(&upstream).arguments(resolve).run().await.status == Some(0)).then_some(())
        })
        .await;
        let done = service.patch(&first.id(), &key, "*", &change).await;
        assert_eq!((done.status, &done.json()["quantity"]), (200, &json!(7)), "{shown}: {done:?}");
        upstream.on_change([vec![Answer]]);
        upstream.on_lookup([vec![Answer]]);
        let back = service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 1})).await;
        assert_eq!(back.status, 200, "{back:?}");
    }
}

/// Reads the reference of the only `outcome_unknown` key from `keys list`.
async fn unknown_reference(case: &Case, upstream: &Upstream) -> String {
    let list = case
        .jobs(upstream)
        .arguments(["keys", "list", "--state", "outcome_unknown"])
        .run()
        .await
        .stdout;
    let line = list.lines().last().unwrap_or_else(|| panic!("the list is empty"));
    line.split_whitespace().next().unwrap_or_else(|| panic!("{list}")).to_owned()
}

async fn an_unreadable_lookup_does_not_settle_a_refused_change(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("ANSWER_WITHIN", "1s")
        .set("BOOKING_TIMEOUT", "1s")
        .set("ABSENT_AFTER", "1s")
        .start()
        .await;
    for applied in [true, false] {
        let first = reserve(case, &service).await;
        upstream.on_change([
            if applied { vec![Book, Status(409)] } else { vec![Status(409)] },
            vec![Status(409)],
        ]);
        upstream.on_lookup([vec![Answer], vec![Page(200)]]);
        let (key, change) = (case.key(), json!({"quantity": 7}));
        service.patch(&first.id(), &key, "*", &change).await.expect_problem(503, "outcome-pending");
        upstream.on_lookup([vec![Answer]]);
        let done = service.patch(&first.id(), &key, "*", &change).until_final().await;
        assert_eq!(done.status, if applied { 200 } else { 422 }, "{done:?}");
        let now = service.reservation(&first.id()).await;
        assert_eq!(
            now.json()["quantity"],
            if applied { json!(7) } else { first.json()["quantity"].clone() }
        );
    }
}

async fn a_200_that_shows_the_old_values_is_not_stored_as_the_change(case: &Case) {
    let upstream = case.upstream().await;
    let service = start_with_short_timeouts(case, &upstream).await;
    let (first, change) = (reserve(case, &service).await, json!({"quantity": 5}));
    let old = vec![Showing(json!({"quantity": 1}))];
    upstream.on_change([old.clone()]);
    upstream.on_lookup([old]);
    service
        .patch(&first.id(), &case.key(), "*", &change)
        .until_final()
        .await
        .expect_problem(422, "booking-rejected");
    assert_eq!(service.reservation(&first.id()).await.json(), first.json());
    // The booking system may keep a field that does not change in a form of its own.
    upstream
        .on_change([vec![Showing(json!({"quantity": 5, "starts_at": "2031-05-06T15:00:00Z"}))]]);
    assert_eq!(service.patch(&first.id(), &case.key(), "*", &change).await.status, 200);
    service.kill_9();

    // Without a lookup, nothing proves that the booking has its old values.
    let upstream = case.upstream_with(true, false).await;
    let service = start_with_short_timeouts(case, &upstream).await;
    let (first, key) = (reserve(case, &service).await, case.key());
    upstream.on_change([vec![Showing(json!({"quantity": 1}))]]);
    eventually("the change is sent again after the first one had its time", async || {
        let reply = service.patch(&first.id(), &key, "*", &change).await;
        assert!(!reply.is_final(), "{reply:?}");
        (upstream.requests("PATCH").len() >= 4).then_some(())
    })
    .await;
}

/// The second process has never seen the key.
async fn a_reused_key_is_named_before_what_is_wrong_with_the_reservation(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, change, refused) = (case.key(), json!({"quantity": 2}), case.body());
    let id = service.post(&case.key(), &case.body()).await.id();
    assert_eq!(service.patch(&id, &key, "*", &change).await.status, 200);
    upstream.on_post(&refused, [vec![Status(409)]]);
    let refusal = service.post(&case.key(), &refused).await.json();
    let rejected = refusal["instance"].as_str().unwrap().rsplit('/').next().unwrap();
    for service in [&service, &case.api(&upstream).start().await] {
        for id in [rejected, "01a23514-c809-7725-b0df-027ff534f0c3"] {
            service.patch(id, &key, "*", &change).await.expect_problem(422, "key-reused");
        }
    }
}
