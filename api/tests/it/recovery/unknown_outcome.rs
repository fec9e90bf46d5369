//! The booking system books, but its response is lost or unreadable. The tests cover all
//! combinations of deduplication and lookup.

use crate::support::prelude::*;

tests!(both [
    faults_with_deduplication_and_lookup,
    faults_with_lookup_only,
    faults_with_deduplication_only,
    faults_without_deduplication_or_lookup,
    the_final_check_finds_a_late_booking,
    without_deduplication_a_404_is_trusted_only_after_absent_after,
    redirects_and_proxies_are_ignored,
    an_endless_response_costs_no_memory,
    a_full_accept_queue_unclaims_the_key: "needs Linux",
]);

/// Faults that leave the outcome unknown although the booking was made.
fn faults() -> Vec<Step> {
    vec![
        Silence,
        Status(500),
        Status(503),
        Status(504),
        Status(408),
        Status(418),
        Half,
        Garbage,
        Nameless,
        Close,
        Reset,
        Drip,
        Endless,
        Page(200),
        Page(502),
        Redirect(302, "/bookings".into()),
        Redirect(307, "/bookings".into()),
    ]
}

/// Prepares one request per fault, each with its own key.
fn requests(case: &Case, upstream: &Upstream) -> Vec<(Step, String, Value)> {
    let requests: Vec<_> =
        faults().into_iter().map(|fault| (fault, case.key(), case.body())).collect();
    for (fault, _, body) in &requests {
        upstream.on_post(body, [vec![Book, fault.clone()], vec![Answer]]);
    }
    requests
}

async fn server(case: &Case, upstream: &Upstream) -> Service {
    case.api(upstream).set("ABSENT_AFTER", "1s").start().await
}

/// Retries every request and expects a 201 for its only booking.
async fn expect_all_booked(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    requests: &[(Step, String, Value)],
) {
    let replies =
        together(requests.iter().map(|(_, key, body)| Box::pin(service.settle(key, body)))).await;
    for ((fault, _, body), reply) in requests.iter().zip(&replies) {
        let bookings = upstream.bookings_of(body);
        assert_eq!(bookings.len(), 1, "{fault:?}");
        assert_eq!(
            (reply.status, reply.id(), &reply.json()["booking_id"]),
            (201, bookings[0].reference.clone(), &json!(bookings[0].booking_id)),
            "{fault:?}"
        );
        let keys: Vec<_> = upstream
            .posts(body)
            .iter()
            .map(|p| p.head.header("idempotency-key").map(str::to_owned))
            .collect();
        assert!(
            keys.iter().all(|key| key.as_deref() == Some(&format!("\"{}\"", reply.id()))),
            "{fault:?}: {keys:?}"
        );
    }
    case.expect_no_orphans(upstream, service).await;
}

async fn faults_with_deduplication_and_lookup(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service = server(case, &upstream).await;
    expect_all_booked(case, &upstream, &service, &requests(case, &upstream)).await;
}

async fn faults_with_lookup_only(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = server(case, &upstream).await;
    let requests = requests(case, &upstream);
    expect_all_booked(case, &upstream, &service, &requests).await;
    for (fault, _, body) in &requests {
        assert_eq!(
            upstream.posts(body).len(),
            1,
            "{fault:?} was sent twice to a system that does not deduplicate"
        );
    }
}

async fn faults_with_deduplication_only(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(true, false).await;
    let service = server(case, &upstream).await;
    expect_all_booked(case, &upstream, &service, &requests(case, &upstream)).await;
    assert!(
        upstream.requests("GET").is_empty(),
        "a lookup was sent although the booking system has none"
    );
}

async fn faults_without_deduplication_or_lookup(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, false).await;
    let service = server(case, &upstream).await;
    let requests = requests(case, &upstream);
    let replies = together(requests.iter().map(|(_, key, body)| service.post(key, body))).await;
    for ((fault, ..), reply) in requests.iter().zip(&replies) {
        assert_eq!(
            (reply.status, reply.code().as_deref()),
            (503, Some("outcome-pending")),
            "{fault:?}: {reply:?}"
        );
    }
    for (fault, key, body) in &requests {
        service.wait_for_state(key, "outcome_unknown").await;
        service.post(key, body).await.expect_problem(409, "outcome-unknown");
        assert_eq!(upstream.posts(body).len(), 1, "{fault:?}");
    }
    assert!(upstream.requests("GET").is_empty());
}

/// The key was released before the booking took effect, and no caller retries. The final check must
/// still find the booking.
async fn the_final_check_finds_a_late_booking(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ABSENT_AFTER", "6s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Barrier("take effect late"), Book, Silence]]);
    let _connection = service.post(&key, &body).send().await.unwrap();
    let reference =
        upstream.wait_for_post(&body).await.body["reference"].as_str().unwrap().to_owned();
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    service.wait_for_state(&key, "released").await;
    let final_check = async |when: &str| {
        case.database.execute(&format!("UPDATE idempotency_key SET next_look_at_ms = {when}")).await
    };
    final_check("next_look_at_ms + 3600000").await;
    // The release is not final yet, so the reservation counts as busy.
    service.delete(&reference).await.expect_problem(409, "reservation-busy");
    upstream.open_barrier("take effect late");
    upstream.wait_for_booking(&body).await;
    final_check("1").await;
    case.expect_no_orphans(&upstream, &service).await;
    let reply = service.post(&key, &body).await;
    assert_eq!((reply.status, reply.is_replay(), reply.id()), (201, true, reference), "{reply:?}");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn without_deduplication_a_404_is_trusted_only_after_absent_after(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let setup = case.api(&upstream).set("ABSENT_AFTER", "10m").set("SCHEDULER", "off");
    let service = setup.set("ANSWER_WITHIN", "1s").start().await;
    let (late, never) = ((case.key(), case.body()), (case.key(), case.body()));
    // The first call takes effect long after its timeout, the second one never.
    upstream.on_post(&late.1, [vec![Barrier("book now"), Book, Silence], vec![Answer]]);
    upstream.on_post(&never.1, [vec![Silence], vec![Answer]]);
    for (key, body) in [&late, &never] {
        service.post(key, body).await.expect_problem(503, "outcome-pending");
        upstream.wait_for_post(body).await;
    }
    let recheck_after = async |minutes: u32| {
        let sql = format!(
            "UPDATE idempotency_key SET next_look_at_ms = 1, \
             maybe_sent_until_ms = maybe_sent_until_ms - {minutes} * 60000 \
             WHERE state = 'outcome_unknown'"
        );
        case.database.execute(&sql).await;
        let job = case.jobs(&upstream).set("ABSENT_AFTER", "10m");
        job.arguments(["--once", "--job", "release"]).run().await;
        [service.key_state(&late.0).await.unwrap(), service.key_state(&never.0).await.unwrap()]
    };
    let wait_for_states = async |states: [&str; 2]| {
        let what = format!("the keys are {states:?}");
        eventually(&what, async || (recheck_after(0).await == states).then_some(())).await;
    };
    wait_for_states(["outcome_unknown"; 2]).await;
    // The timeout has added five minutes.
    assert_eq!(recheck_after(10).await, ["outcome_unknown"; 2]);
    // The jitter adds up to a quarter to the five minutes that are left.
    let rechecked_in_time = "SELECT count(*) AS n FROM idempotency_key \
         WHERE next_look_at_ms BETWEEN created_at_ms AND maybe_sent_until_ms + 12 * 60000";
    assert_eq!(case.database.number(rechecked_in_time).await, 2);

    let in_100_s = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() + 100_000;
    case.database
        .execute(&format!("UPDATE idempotency_key SET next_look_at_ms = {in_100_s}, looks = 1"))
        .await;
    let reply = service.post(&never.0, &never.1).await;
    reply.expect_problem(409, "outcome-unknown");
    assert!((70..=110).contains(&reply.retry_after()), "the next check decides: {reply:?}");
    assert_eq!(upstream.posts(&never.1).len(), 1);

    upstream.open_barrier("book now");
    wait_for_states(["completed", "outcome_unknown"]).await;
    recheck_after(6).await;
    wait_for_states(["completed", "released"]).await;
    for (key, body) in [&late, &never] {
        service.settle(key, body).await.expect_reserved();
    }
    assert_eq!((upstream.posts(&late.1).len(), upstream.posts(&never.1).len()), (1, 2));
}

async fn redirects_and_proxies_are_ignored(case: &Case) {
    let (upstream, other) = (case.upstream().await, Upstream::start(true, true).await);
    let mut setup = case.api(&upstream);
    for name in ["HTTP_PROXY", "http_proxy", "HTTPS_PROXY", "https_proxy", "ALL_PROXY", "all_proxy"]
    {
        setup = setup.set(name, other.url());
    }
    let service = setup.start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    for status in [301, 302, 303, 307, 308] {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(
            &body,
            [vec![Redirect(status, format!("{}/bookings", other.url()))], vec![Answer]],
        );
        assert_eq!(service.settle(&key, &body).await.status, 201);
        assert_eq!(upstream.bookings_of(&body).len(), 1);
    }
    assert_eq!((other.connections(), other.request_count()), (0, 0));
    // Proxy variables are ignored for a host name, too, whatever `NO_PROXY` says and even if a
    // proxy address is invalid.
    for (no_proxy, proxy) in [
        ("*", other.url()),
        ("", other.url()),
        ("localhost", "http://127.0.0.1:1".into()),
        ("", "no address".into()),
    ] {
        let setup = case
            .api(&upstream)
            .set("BOOKING_URL", upstream.url().replace("127.0.0.1", "localhost"));
        let setup = setup
            .set("NO_PROXY", no_proxy)
            .set("no_proxy", no_proxy)
            .set("HTTP_PROXY", &proxy)
            .set("ALL_PROXY", proxy);
        setup.start().await.post(&case.key(), &case.body()).await.expect_created();
    }
    assert_eq!((other.connections(), other.request_count()), (0, 0));
}

/// The listener's queue is full, so connection attempts get no response.
async fn a_full_accept_queue_unclaims_the_key(case: &Case) {
    let upstream = case.upstream().await;
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let listener = socket.listen(0).unwrap();
    let address = listener.local_addr().unwrap();
    let mut waiting = Vec::new();
    while let Ok(connection) = tokio::time::timeout(
        std::time::Duration::from_millis(300),
        tokio::net::TcpStream::connect(address),
    )
    .await
    {
        waiting.push(connection.unwrap());
        assert!(waiting.len() < 100, "the queue never fills up");
    }
    let service = case
        .api(&upstream)
        .set("BOOKING_URL", format!("http://{address}"))
        .set("BOOKING_CONNECT_TIMEOUT", "300ms");
    let service = service.start().await;
    let (key, body) = (case.key(), case.body());
    let reply = service.post(&key, &body).await;
    reply.expect_problem(503, "booking-system-unavailable");
    assert!(reply.retry_after() >= 1);
    assert_eq!(service.key_state(&key).await, None);
    case.api(&upstream).start().await.post(&key, &body).await.expect_created();
}

async fn an_endless_response_costs_no_memory(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("BOOKING_TIMEOUT", "5s").set("LEASE", "4s").start().await;
    let requests: Vec<_> = (0..16).map(|_| (Endless, case.key(), case.body())).collect();
    for (_, _, body) in &requests {
        upstream.on_post(body, [vec![Book, Endless], vec![Answer]]);
    }
    expect_all_booked(case, &upstream, &service, &requests).await;
    if let Some(peak) = service.peak_memory_kib() {
        assert!(peak < 400 * 1024, "{peak} KiB");
    }
}
