//! HTTP/2 without TLS, and HTTP/1.1 connections that stay open, follow the same contract.

use crate::common::wire::{HttpConnection, UnframedBody};
use crate::support::h2::{H2, keyed};
use crate::support::ledger::problem_fault;
use crate::support::prelude::*;
use bytes::Bytes;

tests!(both [
    a_reset_stream_or_a_cut_connection_does_not_stop_the_work,
    many_streams_of_one_connection_book_once,
] sqlite [
    a_key_is_the_same_over_both_protocols,
    an_error_ends_only_its_own_stream,
    an_error_leaves_a_keep_alive_connection_usable,
    expect_continue_gets_100_or_the_refusal,
    a_sub_path_works_over_http_2,
]);

async fn a_key_is_the_same_over_both_protocols(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let h2 = H2::connect(&service).await;
    let (key, body) = (case.key(), case.body());
    let first = h2.post(&key, &body).await;
    first.expect_created();
    h2.post(&key, &body).await.expect_replay_of(&first);
    service.post(&key, &body).await.expect_replay_of(&first);
    H2::connect(&service).await.post(&key, &body).await.expect_replay_of(&first);
    h2.post(&key, &changed(&body, json!({"quantity": 2}))).await.expect_problem(422, "key-reused");
    let other = (case.key(), case.body());
    let first = service.post(&other.0, &other.1).await;
    h2.post(&other.0, &other.1).await.expect_replay_of(&first);
    assert_eq!(upstream.bookings().len(), 2);
}

async fn a_reset_stream_or_a_cut_connection_does_not_stop_the_work(case: &Case) {
    let upstream = case.upstream().await;
    // The lease outlasts the test, so only the first attempt can complete the key.
    let service =
        case.api(&upstream).set("LEASE", "60s").set("BOOKING_TIMEOUT", "20s").start().await;
    for (reset, barrier) in [(true, "after the reset"), (false, "after the cut")] {
        let h2 = H2::connect(&service).await;
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Barrier(barrier), Answer]]);
        service.ledger().record_request(
            "",
            "POST /reservations",
            &key,
            body.to_string().as_bytes(),
        );
        let mut stream = h2.open("POST", "/reservations", &keyed(&format!("\"{key}\""))).await;
        stream.body.send_data(Bytes::from(body.to_string()), true).expect("the body is sent");
        upstream.wait_for_post(&body).await;
        if reset {
            stream.reset().await;
            // Other streams of the connection still work.
            h2.post(&case.key(), &case.body()).await.expect_created();
        } else {
            h2.cut();
        }
        sleep_ms(200).await;
        upstream.open_barrier(barrier);
        let reply = service.settle(&key, &body).await;
        assert_eq!((reply.status, reply.is_replay()), (201, true), "{reply:?}");
        assert_eq!(service.key_record(&key).await.unwrap()["attempt"], 1);
        assert_eq!(upstream.posts(&body).len(), 1);
    }
}

async fn many_streams_of_one_connection_book_once(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("LEASE", "30s").set("BOOKING_TIMEOUT", "20s").start().await;
    let h2 = H2::connect(&service).await;
    let (key, body) = (case.key(), case.body());
    let replies = together((0..100).map(|_| Box::pin(h2.post(&key, &body)))).await;
    let fresh: Vec<_> =
        replies.iter().filter(|reply| reply.status == 201 && !reply.is_replay()).collect();
    assert_eq!(fresh.len(), 1, "{replies:?}");
    for reply in replies.iter().filter(|reply| reply.status != 201) {
        reply.expect_problem(409, "key-in-progress");
    }
    assert!(
        replies
            .iter()
            .filter(|reply| reply.status == 201)
            .all(|reply| reply.stored_part() == fresh[0].stored_part())
    );
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn an_error_ends_only_its_own_stream(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let h2 = H2::connect(&service).await;
    let key = format!("\"{}\"", case.key());
    let large = " ".repeat(1_000_000);
    let json = keyed(&key);
    for (status, code, reply) in [
        (400, "key-missing", h2.send("POST", "/reservations", &json[..1], "{}").await),
        (400, "key-malformed", h2.send("POST", "/reservations", &keyed("\"open"), "{}").await),
        (400, "request-invalid", h2.send("POST", "/reservations", &json, "{").await),
        (413, "body-too-large", h2.send("POST", "/reservations", &json, &large).await),
        (415, "media-type-unsupported", h2.send("POST", "/reservations", &json[1..], "{}").await),
        (404, "not-found", h2.send("GET", "/nowhere", &[], "").await),
        (405, "method-not-allowed", h2.send("PUT", "/reservations", &json, "{}").await),
    ] {
        reply.expect_problem(status, code);
    }
    assert_eq!(upstream.request_count(), 0);
    h2.post(&case.key(), &case.body()).await.expect_created();
    // Repeated header lines are refused over HTTP/2 as well.
    let twice = [json[0], json[1], ("idempotency-key", "\"other\"")];
    h2.send("POST", "/reservations", &twice, &case.body().to_string())
        .await
        .expect_problem(400, "key-malformed");
}

/// The server reads a refused body to its end, so the connection stays usable.
async fn an_error_leaves_a_keep_alive_connection_usable(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let mut wire = HttpConnection::connect(service.port()).await.unwrap();
    let keep = |method: &str, target: &str| {
        service.request(method, target).header("Connection", "keep-alive")
    };
    let post = || keep("POST", "/reservations").key(&case.key());
    for (status, code, request) in [
        (404, "not-found", keep("GET", "/nowhere")),
        (400, "key-missing", keep("POST", "/reservations").body("{}")),
        (400, "request-invalid", post().body("{")),
        (405, "method-not-allowed", keep("PUT", "/reservations").body("{}")),
        (415, "media-type-unsupported", post().header("Content-Type", "text/plain").bytes("{}")),
        (413, "body-too-large", post().body(" ".repeat(70_000))),
        (
            413,
            "body-too-large",
            post()
                .header("Transfer-Encoding", "chunked")
                .body(format!("11170\r\n{}\r\n0\r\n\r\n", " ".repeat(70_000))),
        ),
    ] {
        wire.write(&request.encoded()).await.unwrap_or_else(|error| panic!("{code}: {error}"));
        let reply = Reply::new(
            wire.read(UnframedBody::UntilClose)
                .await
                .unwrap_or_else(|error| panic!("{code}: {error}")),
        );
        reply.expect_problem(status, code);
        assert_eq!(problem_fault(&reply), None);
        if reply.header("connection").is_some_and(|c| c.eq_ignore_ascii_case("close")) {
            panic!("{code}: the server closes the connection");
        }
    }
    assert_eq!(upstream.request_count(), 0);
    let (key, body) = (case.key(), case.body());
    let request = keep("POST", "/reservations").key(&key).json(&body);
    service.ledger().record_request("", "POST /reservations", &key, body.to_string().as_bytes());
    wire.write(&request.encoded()).await.unwrap();
    let first = Reply::new(wire.read(UnframedBody::UntilClose).await.unwrap());
    first.expect_created();
    wire.write(&request.encoded()).await.unwrap();
    Reply::new(wire.read(UnframedBody::UntilClose).await.unwrap()).expect_replay_of(&first);
}

async fn expect_continue_gets_100_or_the_refusal(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let text = body.to_string();
    let head_only = |key: &str, length: usize| {
        let request =
            service.request("POST", "/reservations").key(key).header("Expect", "100-continue");
        request.header("Content-Length", length.to_string()).body("")
    };
    // The server refuses the head and never asks for the body.
    let mut refused = head_only(&case.key(), 1_000_000).send().await.unwrap();
    Reply::new(refused.read(UnframedBody::UntilClose).await.unwrap())
        .expect_problem(413, "body-too-large");
    let mut malformed =
        service.request("POST", "/reservations").raw_key("\"open").header("Expect", "100-continue");
    malformed = malformed.header("Content-Length", "10").body("");
    let mut refused = malformed.send().await.unwrap();
    Reply::new(refused.read(UnframedBody::UntilClose).await.unwrap())
        .expect_problem(400, "key-malformed");
    assert_eq!(upstream.request_count(), 0);
    // The server sends 100 before the caller sends the body.
    service.ledger().record_request("", "POST /reservations", &key, text.as_bytes());
    let mut wire = head_only(&key, text.len()).send().await.unwrap();
    let mut seen = [0; 12];
    tokio::io::AsyncReadExt::read_exact(&mut wire.stream, &mut seen).await.unwrap();
    assert_eq!(&seen, b"HTTP/1.1 100");
    tokio::io::AsyncReadExt::read_exact(&mut wire.stream, &mut [0; 13]).await.unwrap();
    wire.write(text.as_bytes()).await.unwrap();
    let first = Reply::new(wire.read(UnframedBody::UntilClose).await.unwrap());
    first.expect_created();
    // HTTP/2 sends no interim 100, because its flow control already regulates the body.
    let h2 = H2::connect(&service).await;
    let quoted = format!("\"{key}\"");
    let headers = [keyed(&quoted)[0], keyed(&quoted)[1], ("expect", "100-continue")];
    h2.send("POST", "/reservations", &headers, &text).await.expect_replay_of(&first);
}

async fn a_sub_path_works_over_http_2(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("PUBLIC_URL", "http://localhost/booking").start().await;
    let h2 = H2::connect(&service).await;
    let (key, body) = (format!("\"{}\"", case.key()), case.body().to_string());
    let first = h2.send("POST", "/booking/reservations", &keyed(&key), &body).await;
    first.expect_created();
    assert_eq!(
        first.header("location"),
        Some(format!("http://localhost/booking/reservations/{}", first.id()).as_str())
    );
    h2.send("POST", "/reservations", &keyed(&key), &body).await.expect_replay_of(&first);
    let problem = h2.send("GET", "/booking/nowhere", &[], "").await;
    problem.expect_problem(404, "not-found");
    assert_eq!(problem.json()["type"], "http://localhost/booking/problems/not-found");
}
