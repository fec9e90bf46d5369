//! Reads of reservations, lists, keys and the policy.

use crate::support::prelude::*;

tests!(both [
    a_reservation_is_read_with_a_strong_etag,
    a_reservation_is_found_by_the_callers_own_reference,
    pages_of_a_list_have_no_gaps,
    a_day_is_listed_by_start_without_gaps,
    a_page_has_a_strong_etag,
    new_reservations_do_not_shift_the_pages,
    unknown_ids_are_not_found,
    a_key_that_needs_escaping_can_be_read,
] sqlite [the_policy_matches_the_settings, proxies_may_compress_a_list_but_not_one_reservation]);

async fn a_reservation_is_read_with_a_strong_etag(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let first = service.post(&case.key(), &case.body()).await;
    let (id, etag) = (first.id(), first.etag());
    let read = service.reservation(&id).raw_key("\"broken").await;
    assert_eq!(
        (read.status, read.json(), read.etag()),
        (200, first.json(), etag.clone()),
        "a GET ignores the key"
    );
    for known in [etag.clone(), format!("W/{etag}"), format!("\"other\", {etag}"), "*".into()] {
        let reply = service.reservation(&id).header("If-None-Match", &known).await;
        assert_eq!(
            (reply.status, reply.body(), reply.etag()),
            (304, &b""[..], etag.clone()),
            "{known}"
        );
    }
    assert_eq!(service.reservation(&id).header("If-None-Match", "\"other\"").await.status, 200);
    let head = service.request("HEAD", &format!("/reservations/{id}")).unchecked().await;
    assert_eq!((head.status, head.body(), head.etag()), (200, &b""[..], etag), "{head:?}");
}

async fn a_reservation_is_found_by_the_callers_own_reference(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    assert_eq!(service.get("/idempotency-policy").await.json()["client_reference"], true);
    let without = service.post(&case.key(), &case.body()).await;
    without.expect_created();
    assert!(
        !without.text().contains("client_reference"),
        "saved entity tags must stay valid: {without:?}"
    );

    let reserve = async |reference: &str| {
        let (key, body) =
            (case.key(), changed(&case.body(), json!({"client_reference": reference})));
        let pending = service.post(&key, &body).prefer("respond-async").await;
        assert_eq!(
            (pending.status, pending.json()["client_reference"].as_str()),
            (202, Some(reference))
        );
        eventually("the reservation is confirmed", async || {
            (service.post(&key, &body).await.status == 201).then_some(())
        })
        .await;
        service.reservation(&pending.id()).await
    };
    let (first, other, second) =
        (reserve("order 17/é").await, reserve("Order 17/é").await, reserve("order 17/é").await);
    let changed =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 2})).await;
    assert_eq!(
        (changed.status, changed.json()["client_reference"].as_str()),
        (200, Some("order 17/é"))
    );
    service.delete(&first.id()).await.expect_no_content();

    let found = async |query: &str| {
        let page = service.get(&format!("/reservations?{query}")).await;
        assert_eq!(page.status, 200, "{page:?}");
        let page = page.json();
        let ids: Vec<_> = page["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|item| item["id"].as_str().unwrap().to_owned())
            .collect();
        (ids, page["next_cursor"].as_str().map(str::to_owned))
    };
    let order = "client_reference=order%2017%2F%C3%A9";
    assert_eq!(found(order).await, (vec![second.id(), first.id()], None));
    assert_eq!(found(&format!("{order}&status=cancelled")).await, (vec![first.id()], None));
    let (page, cursor) = found(&format!("{order}&limit=1")).await;
    assert_eq!(page, [second.id()]);
    assert_eq!(
        found(&format!("{order}&limit=1&cursor={}", cursor.unwrap())).await,
        (vec![first.id()], None)
    );
    assert_eq!(found("client_reference=Order+17/%C3%A9").await, (vec![other.id()], None));
    assert_eq!(found("client_reference=order").await, (vec![], None));
    for query in
        ["client_reference=", "client_reference=a%00", "client_reference=a&client_reference=b"]
    {
        service.get(&format!("/reservations?{query}")).await.expect_problem(400, "request-invalid");
    }
}

async fn pages_of_a_list_have_no_gaps(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let mut ids = Vec::new();
    for _ in 0..7 {
        ids.push(
            service.post(&case.key(), &case.body()).await.expect_created()["id"]
                .as_str()
                .unwrap()
                .to_owned(),
        );
    }
    service.delete(&ids[3]).await.expect_no_content();
    let cancelled = ids.remove(3);
    let mut listed = Vec::new();
    let mut target = "/reservations?status=confirmed&limit=4".to_owned();
    for _ in 0..5 {
        let page = service.get(&target).await;
        assert_eq!(page.status, 200, "{page:?}");
        let page = page.json();
        listed.extend(
            page["items"]
                .as_array()
                .unwrap()
                .iter()
                .map(|item| item["id"].as_str().unwrap().to_owned()),
        );
        let Some(cursor) = page["next_cursor"].as_str() else { break };
        target = format!("/reservations?status=confirmed&limit=4&cursor={cursor}");
    }
    listed.sort();
    ids.sort();
    assert_eq!(listed, ids);
    let gone = service.get("/reservations?status=cancelled").await.json();
    assert_eq!(
        (gone["items"].as_array().unwrap().len(), gone["items"][0]["id"].as_str()),
        (1, Some(cancelled.as_str()))
    );
    assert_eq!(service.get("/reservations").await.json()["items"].as_array().unwrap().len(), 7);
    for query in [
        "status=pending",
        "status=",
        "limit=0",
        "limit=x",
        "limit=-1",
        "limit=101",
        "limit=+5",
        "limit=1.0",
        "limit=",
        "cursor=",
        "cursor=%00",
        "surplus=1",
        "limit=1&limit=2",
    ] {
        service.get(&format!("/reservations?{query}")).await.expect_problem(400, "request-invalid");
    }
}

async fn a_day_is_listed_by_start_without_gaps(case: &Case) {
    let upstream = case.upstream().await;
    let tokens = "acme:acme-token-1,other:other-token-1";
    let service = case.api(&upstream).set("API_TOKENS", tokens).start().await;
    let book = async |token: &str, item: &str, start: Option<&str>| {
        let start = start.map(|start| format!("2031-05-{start}+09:00"));
        let body = changed(&case.body(), json!({"item_code": item, "starts_at": start}));
        service.post(&case.key(), &body).token(token).await.id()
    };
    let mut ids = Vec::new();
    for (item, start) in [
        ("BOAT", Some("02T23:59:59.999999")),
        ("ROOM", Some("02T15:00:00")),
        ("BOAT", Some("02T15:00:00")),
        ("ROOM", Some("02T15:00:00")),
        ("ROOM", Some("02T00:00:00")),
        ("ROOM", Some("03T00:00:00")),
        ("ROOM", Some("01T23:59:59")),
        ("BOAT", None),
    ] {
        ids.push(book("acme-token-1", item, start).await);
    }
    book("other-token-1", "ROOM", Some("02T15:00:00")).await;
    service.delete(&ids[3]).await.expect_no_content();
    let list = async |query: &str| {
        let (mut listed, mut cursor) = (Vec::new(), String::new());
        for _ in &ids {
            let page = service.get(&format!("/reservations?{query}&limit=2{cursor}")).await.json();
            let place = |item: &Value| ids.iter().position(|id| item["id"] == **id).unwrap();
            listed.extend(page["items"].as_array().unwrap().iter().map(place));
            let Some(next) = page["next_cursor"].as_str() else { break };
            cursor = format!("&cursor={next}");
        }
        listed
    };
    // One `+` arrives as a space.
    let (from, before) =
        ("starts_from=2031-05-02T00:00:00+09:00", "starts_before=2031-05-03T00:00:00%2B09:00");
    assert_eq!(list(&format!("{from}&{before}")).await, [4, 1, 2, 3, 0]);
    assert_eq!(list(from).await, [4, 1, 2, 3, 0, 5]);
    // As the SDKs of OpenAPI Generator for Python and for Ruby write it.
    for same in [
        "02T00:00:00.000000%2B0900",
        "02T00:00:00+0900",
        "01T09:30:00-0530",
        "02%2000:00:00%20%2B0900",
        "01+15:00:00+UTC",
    ] {
        assert_eq!(list(&format!("starts_from=2031-05-{same}")).await, [4, 1, 2, 3, 0, 5]);
    }
    let body = changed(&case.body(), json!({"starts_at": "2031-05-02T00:00:00 09:00"}));
    service.post(&case.key(), &body).await.expect_problem(400, "request-invalid");
    assert_eq!(list(before).await, [6, 4, 1, 2, 3, 0]);
    assert_eq!(list(&format!("{from}&item_code=ROOM&status=confirmed")).await, [4, 1, 5]);
    assert_eq!(list("item_code=BOAT").await, [7, 2, 0]);

    let id = &ids[0];
    for query in [
        "starts_from=2031-05-02",
        "starts_from=2031-05-02+00:00",
        "starts_from=2031-05-02T00:00:00",
        "starts_from=2031-05-02T00:00:00%2B09",
        "starts_before=",
        "item_code=",
        "item_code=%00",
        &format!("{from}&starts_before=2031-05-01T00:00:00Z"),
        &format!("{from}&cursor={id}"),
        &format!("{from}&cursor={id}_x"),
        &format!("cursor={id}_1"),
    ] {
        service.get(&format!("/reservations?{query}")).await.expect_problem(400, "request-invalid");
    }
}

async fn a_page_has_a_strong_etag(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let page = service.get("/reservations").await;
    let etag = page.etag();
    assert!(etag.starts_with('"'), "{etag}");
    for known in [etag.clone(), format!("W/{etag}"), format!("\"other\", {etag}"), "*".into()] {
        let reply = service.get("/reservations").header("If-None-Match", &known).await;
        assert_eq!(
            (reply.status, reply.body(), reply.etag()),
            (304, &b""[..], etag.clone()),
            "{known}"
        );
    }
    service.post(&case.key(), &case.body()).await.expect_created();
    let page = service.get("/reservations").header("If-None-Match", &etag).await;
    assert_eq!((page.status, page.etag() == etag), (200, false), "{page:?}");
}

async fn new_reservations_do_not_shift_the_pages(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let mut before = Vec::new();
    for _ in 0..9 {
        before.push(service.post(&case.key(), &case.body()).await.id());
    }
    let (mut listed, mut target) = (Vec::new(), "/reservations?limit=2".to_owned());
    loop {
        let page = service.get(&target).await.json();
        listed.extend(
            page["items"]
                .as_array()
                .unwrap()
                .iter()
                .map(|item| item["id"].as_str().unwrap().to_owned()),
        );
        let Some(cursor) = page["next_cursor"].as_str() else { break };
        target = format!("/reservations?limit=2&cursor={cursor}");
        for reply in together((0..3).map(|_| service.post(&case.key(), &case.body()))).await {
            reply.expect_created();
        }
    }
    before.reverse();
    assert_eq!(listed, before, "expected the old reservations, newest first, each exactly once");
}

async fn unknown_ids_are_not_found(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let unknown = uuid::Uuid::now_v7().to_string();
    for id in [unknown.as_str(), "no-id", "0", "%00", "%F0%9F%98%80"] {
        service.reservation(id).await.expect_problem(404, "not-found");
        service.delete(id).await.expect_problem(404, "not-found");
        service
            .patch(id, &case.key(), "\"1\"", &json!({"quantity": 2}))
            .await
            .expect_problem(404, "not-found");
    }
    assert_eq!(upstream.request_count(), 0);
    assert_eq!(service.key_record(&case.key()).await, None);
}

async fn a_key_that_needs_escaping_can_be_read(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let first = service.post("a/b \"c\"%", &case.body()).await;
    first.expect_created();
    let record =
        service.get("/idempotency-keys/a%2Fb%20%22c%22%25?operation=createReservation").await;
    assert_eq!(record.status, 200, "{record:?}");
    assert_eq!(
        (record.json()["key"].as_str(), record.json()["reservation_id"].as_str()),
        (Some("a/b \"c\"%"), Some(first.id().as_str()))
    );
    let quoted = service.get("/idempotency-keys/%22a%2Fb%20%5C%22c%5C%22%25%22").await;
    assert_eq!(quoted.json(), record.json(), "the key as its header has it");
    let other =
        service.get("/idempotency-keys/a%2Fb%20%22c%22%25?operation=changeReservation").await;
    other.expect_problem(404, "not-found");
    service
        .get("/idempotency-keys/a?operation=somethingElse")
        .await
        .expect_problem(400, "request-invalid");
    service
        .get("/idempotency-keys/a?operation=cancelReservation")
        .await
        .expect_problem(400, "request-invalid");
    // An invalid key cannot exist, so it is not found.
    for key in ["%E4%BA%88", "%ff", "%zz", "%00", "%20a", "a%0d%0ab"] {
        service.get(&format!("/idempotency-keys/{key}")).await.expect_problem(404, "not-found");
    }
    service.reservation(&first.id().replace('-', "%2d")).await.expect_same_reservation(&first);
    for other in
        [format!("{}/", first.id()), format!("{{{}}}", first.id()), first.id().replace('-', "")]
    {
        service.reservation(&other).await.expect_problem(404, "not-found");
    }
}

async fn the_policy_matches_the_settings(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("LEASE", "17s")
        .set("KEY_RETENTION", "41h")
        .set("KEY_SYNTAX", "strict")
        .start()
        .await;
    let policy = service.get("/idempotency-policy").await;
    let (status, policy) = (policy.status, policy.json());
    let settings = (&policy["lease_ms"], &policy["retention_ms"], &policy["key_syntax"]);
    assert_eq!(
        (status, settings),
        (200, (&json!(17_000), &json!(147_600_000), &json!("strict"))),
        "{policy}"
    );
}

async fn proxies_may_compress_a_list_but_not_one_reservation(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let id = service.post(&key, &body).await.id();
    let order = changed(&case.body(), json!({"client_reference": "17"}));
    let ensure = service.request("POST", "/reservations/ensure").json(&order);
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
    let (write, read) = ("no-store, no-transform", "private, no-cache, no-transform");
    for (request, status, expected) in [
        (service.post(&case.key(), &case.body()), 201, write),
        (service.post(&key, &body), 201, write),
        (service.post(&case.key(), &case.body()).prefer("respond-async"), 202, write),
        (ensure.clone(), 201, write),
        (ensure, 200, write),
        (service.request("POST", &format!("/reservations/{id}/refresh")), 200, "no-store"),
        (change.clone(), 200, write),
        (change, 200, write),
        (service.reservation(&id), 200, read),
        (service.reservation(&id).header("If-None-Match", "*"), 304, read),
        (service.get("/reservations"), 200, "private, no-cache"),
        (service.delete(&id), 204, "no-store"),
    ] {
        let reply = request.await;
        let got = (reply.status, reply.header("cache-control"));
        assert_eq!(got, (status, Some(expected)), "{reply:?}");
    }
}
