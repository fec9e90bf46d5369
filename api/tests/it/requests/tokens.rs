//! Authentication: tokens, and servers without tokens.

use crate::support::prelude::*;
use sha2::{Digest, Sha256};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

tests!(both [
    without_a_valid_token_nothing_else_is_checked,
    a_new_token_works_and_is_never_stored_in_clear_text,
    the_first_token_counts_before_the_restart_and_after_it,
    the_first_token_warns_about_local_only_if_it_has_data,
    a_token_for_a_new_account_says_so,
    the_list_shows_the_last_use_of_a_token,
    a_revoked_token_is_refused_and_stays_revoked,
    checks_run_in_the_documented_order,
    a_token_rotation_under_load_refuses_no_request: "slow",
    the_operator_role_adds_no_rights_over_http,
] sqlite [
    a_refusal_names_an_error_in_the_header_and_nothing_about_the_token,
    an_open_server_accepts_only_loopback_host_names,
    an_open_server_refuses_requests_from_a_proxy,
    an_open_server_does_nothing_for_a_page_of_another_origin,
    a_public_server_needs_a_token
]);

/// A proxy on the same machine may add no header, so its requests look like those of this machine.
async fn a_public_server_needs_a_token(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("PUBLIC_URL", "https://shop.example/booking").start().await;
    let (key, body) = (case.key(), case.body());
    service.post(&key, &body).await.expect_problem(401, "unauthenticated");
    for target in ["/reservations", "/operator/summary", "/operator/keys"] {
        service.get(target).unchecked().await.expect_problem(401, "unauthenticated");
    }
    assert!(
        service.output().contains("reservation-ctl token create --account"),
        "{}",
        service.output()
    );
    let created =
        case.api(&upstream).arguments(["token", "create", "--account", "acme"]).run().await;
    service.post(&key, &body).token(created.expect_success().stdout.trim()).await.expect_created();
    let local =
        case.api(&upstream).set("PUBLIC_URL", "http://127.0.0.1:8000/booking").start().await;
    assert!(!local.output().contains("No token"), "{}", local.output());
}

async fn without_a_valid_token_nothing_else_is_checked(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let (key, body) = (case.key(), case.body());
    for credentials in [
        "Bearer wrong",
        "Bearer ",
        "Basic YWNtZTphY21lLXRva2VuLTE=",
        "acme-token-1",
        "Bearer acme-token-1 x",
        "",
    ] {
        let reply = service.post(&key, &body).header("Authorization", credentials).await;
        assert_eq!(
            (reply.status, reply.code().as_deref()),
            (401, Some("unauthenticated")),
            "{credentials}: {reply:?}"
        );
    }
    let twice = service
        .post(&key, &body)
        .header("Authorization", "Bearer acme-token-1")
        .header("Authorization", "Bearer wrong")
        .await;
    twice.expect_problem(401, "unauthenticated");
    for target in [
        "/reservations",
        &format!("/idempotency-keys/{key}?operation=createReservation"),
        "/reservations/x",
    ] {
        service.get(target).no_token().await.expect_problem(401, "unauthenticated");
    }
    assert_eq!(upstream.request_count(), 0);
    let first = service.post(&key, &body).await;
    first.expect_created();
    service.post(&key, &body).no_token().await.expect_problem(401, "unauthenticated");
    service.post(&key, &body).await.expect_replay_of(&first);
    // Public information needs no token.
    for target in ["/health/live", "/health/ready", "/openapi.json"] {
        assert_eq!(service.get(target).no_token().await.status, 200, "{target}");
    }
}

async fn a_refusal_names_an_error_in_the_header_and_nothing_about_the_token(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let detail = async |lines: &[&str]| {
        let request = service.get("/reservations").no_token();
        let reply = lines.iter().fold(request, |it, line| it.header("Authorization", line)).await;
        reply.expect_problem(401, "unauthenticated");
        reply.json()["detail"].as_str().unwrap().to_owned()
    };
    assert!(detail(&[]).await.contains("has no header"));
    assert!(detail(&["Bearer a", "Bearer b"]).await.contains("several headers"));
    assert!(detail(&["Bearer wrong"]).await.contains("needs a valid token"));
    for (before, words) in [
        ("Bearer Bearer ", "`Bearer` twice"),
        ("bearer  BEARER ", "`Bearer` twice"),
        ("Basic ", "does not begin with `Bearer`"),
        ("", "does not begin with `Bearer`"),
    ] {
        let right = detail(&[&format!("{before}acme-token-1")]).await;
        assert!(right.contains(words), "{before}: {right}");
        assert_eq!(detail(&[&format!("{before}wrong")]).await, right);
    }
}

async fn a_new_token_works_and_is_never_stored_in_clear_text(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    let created =
        case.api(&upstream).arguments(["token", "create", "--account", "acme"]).run().await;
    let token = created.expect_success().stdout.trim();
    assert!(
        token.len() >= 20 && !token.contains(char::is_whitespace),
        "not a token alone: {created:?}"
    );
    let again = service.post(&key, &body).token(token).await;
    again.expect_replay_of(&first);
    assert_eq!(case.database.rows_with(token).await, 0, "the token is stored in clear");
    assert_eq!(
        case.database.rows_with("acme-token-1").await,
        0,
        "a token of API_TOKENS is stored in clear"
    );
    assert!(
        !service.log().contains("acme-token-1") && !service.log().contains(token),
        "a token is in the log"
    );
}

/// A server that ignored the token until its restart would then find no key in the account of the
/// token, and book again.
async fn the_first_token_counts_before_the_restart_and_after_it(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let created =
        case.api(&upstream).arguments(["token", "create", "--account", "acme"]).run().await;
    let token = created.expect_success().stdout.trim();
    let first = service.post(&key, &body).token(token).await;
    first.expect_created();
    // Without a token, an open server still takes the caller for `local`.
    service.post(&case.key(), &case.body()).await.expect_created();
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
    service.restart().await;
    service.post(&key, &body).no_token().await.expect_problem(401, "unauthenticated");
    service.post(&key, &body).token(token).await.expect_replay_of(&first);
    assert_eq!(upstream.bookings_of(&body).len(), 1);
}

async fn the_list_shows_the_last_use_of_a_token(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("API_TOKENS", "acme:acme-token-1,other:acme-token-2");
    let services = [setup().start().await, setup().start().await];
    for service in &services {
        service.get("/reservations").token("acme-token-1").await;
    }
    let uses = async || {
        let list = case.api(&upstream).arguments(["token", "list"]).run().await;
        let line = |account| {
            list.stdout
                .lines()
                .find(|line| line.ends_with(account))
                .unwrap()
                .split_whitespace()
                .map(str::to_owned)
                .collect()
        };
        let (used, unused): (Vec<_>, Vec<_>) = (line("acme"), line("other"));
        (used[5] == "2").then(|| (used[4].clone(), unused[4].clone()))
    };
    let (used, unused) = eventually("both processes have noted the use", uses).await;
    assert!(used.starts_with("20") && unused == "-", "{used} {unused}");
}

async fn a_revoked_token_is_refused_and_stays_revoked(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("API_TOKENS", "acme:acme-token-1,acme:acme-token-2").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).token("acme-token-1").await;
    first.expect_created();
    let list = case.api(&upstream).arguments(["token", "list"]).run().await;
    let digest = hex::encode(Sha256::digest("acme-token-1"));
    assert!(
        list.expect_success().stdout.contains(&digest[..8]) && !list.stdout.contains("acme-token"),
        "{list:?}"
    );
    case.api(&upstream).arguments(["token", "revoke", &digest[..16]]).run().await.expect_success();
    eventually("the revoked token is refused", async || {
        (service.post(&key, &body).token("acme-token-1").await.status == 401).then_some(())
    })
    .await;
    // A token cannot be assigned to another account.
    let taken = case.api(&upstream).set("API_TOKENS", "other:acme-token-2").run().await;
    let stderr = &taken.expect_refusal().stderr;
    assert!(stderr.contains("API_TOKENS") && !stderr.contains("acme-token-2"), "{taken:?}");
    // The other token of the account still works, with the same keys.
    service.post(&key, &body).token("acme-token-2").await.expect_replay_of(&first);
    // `API_TOKENS` still contains the revoked token. A restart must not restore it.
    service.kill_9();
    service.restart().await;
    service.post(&key, &body).token("acme-token-1").await.expect_problem(401, "unauthenticated");
}

/// Two processes run. An operator creates a new token, the callers switch to it, and the old one is
/// revoked. No request is refused meanwhile.
async fn a_token_rotation_under_load_refuses_no_request(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("API_TOKENS", "acme:acme-token-1");
    let services = [setup().start().await, setup().start().await];
    let token = std::sync::Mutex::new("acme-token-1".to_owned());
    let stop = AtomicBool::new(false);
    let sent: [AtomicUsize; 4] = Default::default();
    let load = together(sent.iter().enumerate().map(|(n, sent)| {
        let (token, stop, service) = (&token, &stop, &services[n % 2]);
        Box::pin(async move {
            while !stop.load(Ordering::SeqCst) {
                let (now, key, body) = (token.lock().unwrap().clone(), case.key(), case.body());
                service.post(&key, &body).token(&now).await.expect_created();
                sent.fetch_add(1, Ordering::SeqCst);
                // Leaves the processors to other tests while the old token runs out.
                sleep_ms(50).await;
            }
        })
    }));
    let count = || sent.each_ref().map(|sent| sent.load(Ordering::SeqCst));
    let rotate = async {
        for _ in 0..3 {
            let old = token.lock().unwrap().clone();
            let created =
                case.api(&upstream).arguments(["token", "create", "--account", "acme"]).run().await;
            let new = created.expect_success().stdout.trim().to_owned();
            *token.lock().unwrap() = new;
            let digest = hex::encode(Sha256::digest(&old));
            let before = count();
            let all_go_on = || count().iter().zip(before).all(|(now, before)| *now > before);
            eventually("no request with the old token is under way", async || {
                all_go_on().then_some(())
            })
            .await;
            case.api(&upstream)
                .arguments(["token", "revoke", &digest[..16]])
                .run()
                .await
                .expect_success();
            for service in &services {
                eventually("the old token is refused", async || {
                    (service.get("/reservations?limit=1").token(&old).await.status == 401)
                        .then_some(())
                })
                .await;
            }
        }
        stop.store(true, Ordering::SeqCst);
    };
    tokio::join!(load, rotate);
}

/// The rights of an operator exist only in the command line tools, which need the database. Over
/// HTTP, an operator's token reaches only its own account.
async fn the_operator_role_adds_no_rights_over_http(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    let create = |account| {
        case.api(&upstream)
            .arguments(["token", "create", "--account", account, "--role", "operator"])
            .run()
    };
    let (same, other) = (create("acme").await, create("ops").await);
    let (same, other) = (same.expect_success().stdout.trim(), other.expect_success().stdout.trim());
    service.post(&key, &body).token(same).await.expect_replay_of(&first);
    service.reservation(&first.id()).token(other).await.expect_problem(404, "not-found");
    service.delete(&first.id()).token(other).await.expect_problem(404, "not-found");
    let record = service
        .get(&format!("/idempotency-keys/{key}?operation=createReservation"))
        .token(other)
        .await;
    record.expect_problem(404, "not-found");
    assert_eq!(service.get("/reservations").token(other).await.json()["items"], json!([]));
    let list = case.api(&upstream).arguments(["token", "list"]).run().await;
    assert_eq!(list.expect_success().stdout.matches(" operator ").count(), 2, "{}", list.stdout);
}

async fn checks_run_in_the_documented_order(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    let post = || service.request("POST", "/reservations");
    post().token("wrong").raw_key("\"open").body("{").await.expect_problem(401, "unauthenticated");
    post().raw_key("\"open").body("{").await.expect_problem(400, "key-malformed");
    post().body("{").await.expect_problem(400, "key-missing");
    let (key, body) = (case.key(), case.body());
    post().key(&key).body("{").await.expect_problem(400, "request-invalid");
    let first = service.post(&key, &body).await;
    first.expect_created();
    let patch =
        |key: &str| service.request("PATCH", &format!("/reservations/{}", first.id())).key(key);
    let change = case.key();
    patch(&change).json(&json!({"quantity": 0})).await.expect_problem(400, "request-invalid");
    patch(&change).json(&json!({"quantity": 2})).await.expect_problem(428, "if-match-missing");
    let done = patch(&change).header("If-Match", first.etag()).json(&json!({"quantity": 2})).await;
    assert_eq!(done.status, 200, "{done:?}");
    // The version is stale now, and later the reservation is cancelled. A replay still works in
    // both cases.
    patch(&change)
        .header("If-Match", first.etag())
        .json(&json!({"quantity": 2}))
        .await
        .expect_replay_of(&done);
    service.delete(&first.id()).await.expect_no_content();
    patch(&change)
        .header("If-Match", first.etag())
        .json(&json!({"quantity": 2}))
        .await
        .expect_replay_of(&done);
    service.post(&key, &body).await.expect_replay_of(&first);
}

async fn an_open_server_accepts_only_loopback_host_names(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for host in
        ["attacker.example", "attacker.example:8000", "192.0.2.1", "127.0.0.1.attacker.example"]
    {
        service
            .post(&case.key(), &case.body())
            .header("Host", host)
            .await
            .expect_problem(403, "forbidden");
    }
    assert_eq!(upstream.request_count(), 0);
    for host in ["localhost", "127.0.0.1:8000", "[::1]:8000"] {
        service.post(&case.key(), &case.body()).header("Host", host).await.expect_created();
    }
}

/// A proxy on this machine connects from loopback on behalf of remote callers.
async fn an_open_server_refuses_requests_from_a_proxy(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    for (name, value) in [
        ("Forwarded", "for=192.0.2.60"),
        ("Via", "1.1 proxy"),
        ("X-Real-IP", "192.0.2.60"),
        ("CF-Connecting-IP", "192.0.2.60"),
        ("True-Client-IP", "192.0.2.60"),
        ("X-Forwarded-For", "127.0.0.1"),
        ("X-Forwarded-Host", ""),
    ] {
        let refused = service.post(&key, &body).header(name, value).await;
        refused.expect_problem(403, "forbidden");
        let detail = refused.json()["detail"].as_str().unwrap().to_lowercase();
        assert!(
            detail.contains(&name.to_lowercase())
                && detail.contains("reservation-ctl token create"),
            "{detail}"
        );
        service.get("/reservations").header(name, value).await.expect_problem(403, "forbidden");
    }
    assert_eq!(
        (upstream.request_count(), service.key_state(&key).await),
        (0, None),
        "a refused request claimed its key"
    );
    // A server with tokens accepts such a request.
    let closed = case.api(&upstream).set("API_TOKENS", "acme:acme-token-1").start().await;
    closed.post(&key, &body).header("X-Forwarded-For", "192.0.2.60").await.expect_created();
}

async fn the_first_token_warns_about_local_only_if_it_has_data(case: &Case) {
    let warns = async |account: &str| {
        let created =
            case.program("api").arguments(["token", "create", "--account", account]).run().await;
        assert!(created.expect_success().stderr.contains("first token"), "{created:?}");
        case.database.execute("DELETE FROM api_token").await;
        created.stderr.contains("`local`")
    };
    assert!(!warns("acme").await);
    let trial = case.program("api").set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()));
    let service = trial.start().await;
    let refused = changed(&case.body(), json!({"item_code": "SOLD-OUT"}));
    service.settle(&case.key(), &refused).await.expect_problem(422, "booking-rejected");
    assert!(warns("acme").await, "it has a key");
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    case.database.execute("DELETE FROM idempotency_key").await;
    assert!(warns("acme").await && !warns("local").await, "it has a reservation");
}

async fn an_open_server_does_nothing_for_a_page_of_another_origin(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("CORS_ORIGINS", "https://shop.example").start().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    let refresh = format!("/reservations/{id}/refresh?follow=changes");
    for (method, target, site, origin, status) in [
        ("POST", &*refresh, "cross-site", "https://other.example", 403),
        ("POST", &refresh, "same-site", "http://127.0.0.1:3000", 403),
        ("POST", &refresh, "cross-site", "https://shop.example", 200),
        ("POST", &refresh, "same-origin", "http://127.0.0.1", 200),
        ("GET", "/reservations", "cross-site", "https://other.example", 200),
    ] {
        let request = service.request(method, target).header("Sec-Fetch-Site", site);
        assert_eq!(request.header("Origin", origin).await.status, status, "{site} {origin}");
    }
}

async fn a_token_for_a_new_account_says_so(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("API_TOKENS", "shop:shop-token-1").start().await;
    let is_new = async |account: &str| {
        let created =
            case.program("api").arguments(["token", "create", "--account", account]).run().await;
        assert_eq!(created.expect_success().stdout.split_whitespace().count(), 1, "{created:?}");
        created.stderr.contains(&format!("The account `{account}` is new"))
    };
    assert!(!is_new("shop").await && !is_new("local").await);
    assert!(is_new("shops").await);
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    case.program("api").arguments(["token", "revoke", "--all"]).run().await.expect_success();
    assert!(!is_new("shops").await, "it has a revoked token");
    case.database.execute("UPDATE reservation SET account = 'adopted'").await;
    assert!(!is_new("adopted").await, "it has a reservation");
}
