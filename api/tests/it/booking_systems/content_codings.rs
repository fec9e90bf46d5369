//! The booking system, or a gateway in front of it, may compress its responses (RFC 9110, section
//! 8.4).

use std::io::{Read, repeat};
use std::sync::Arc;

use crate::support::coding::encode_one;
use crate::support::prelude::*;

tests!(sqlite [
    a_compressed_response_is_read_for_every_operation,
    an_unknown_content_coding_is_logged_and_recovered_from,
    the_limit_counts_decoded_bytes,
    a_success_with_a_damaged_body_books_once,
    decompression_bombs_cost_no_memory: "slow",
]);

const CODINGS: [&str; 4] = ["gzip", "deflate", "br", "zstd"];

async fn a_compressed_response_is_read_for_every_operation(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = case.start_service().await;
    for coding in CODINGS {
        let (key, body) = (case.key(), case.body());
        upstream.on_post(&body, [vec![Coded(coding)]]);
        upstream.on_change([vec![Coded(coding)]]);
        let first = service.post(&key, &body).await;
        first.expect_created();
        let changed = service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 2})).await;
        assert_eq!(changed.status, 200, "{coding}: {changed:?}");
        service.delete(&first.id()).await.expect_no_content();
        // Responses to lookups are compressed, too, both for a booking that exists and for one that
        // does not.
        let (found, absent) = (case.body(), case.body());
        upstream.on_lookup([vec![Coded(coding)]]);
        upstream.on_post(&found, [vec![Book, Close]]);
        upstream.on_post(&absent, [vec![Close], vec![Answer]]);
        service.post(&case.key(), &found).await.expect_created();
        service.post(&case.key(), &absent).await.expect_created();
        assert_eq!(
            (
                upstream.posts(&body).len(),
                upstream.posts(&found).len(),
                upstream.posts(&absent).len()
            ),
            (1, 1, 2),
            "{coding}"
        );
    }
    for method in ["POST", "GET", "PATCH", "DELETE"] {
        let accepts_all = upstream
            .requests(method)
            .iter()
            .all(|r| r.head.header("accept-encoding") == Some("gzip, br, zstd"));
        assert!(accepts_all, "{method}");
    }
}

async fn an_unknown_content_coding_is_logged_and_recovered_from(case: &Case) {
    let upstream = case.upstream().await;
    let service =
        case.api(&upstream).set("ANSWER_WITHIN", "3s").set("BOOKING_TIMEOUT", "1s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Coded("compress-x")]]);
    upstream.on_lookup([vec![Coded("compress-y")]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    let reference = upstream.bookings_of(&body)[0].reference.clone();
    for coding in ["compress-x", "compress-y"] {
        assert!(service.log().contains(coding), "{}", service.log());
        eventually("the journal names the coding", async || {
            let keys_show =
                case.jobs(&upstream).arguments(["keys", "show", &reference]).run().await.stdout;
            keys_show.contains(coding).then_some(())
        })
        .await;
    }
    upstream.on_lookup([vec![Answer]]);
    let settled = service.settle(&key, &body).await;
    assert_eq!(
        (settled.status, settled.id(), upstream.bookings_of(&body).len()),
        (201, reference, 1)
    );
}

async fn the_limit_counts_decoded_bytes(case: &Case) {
    let upstream = case.upstream().await;
    for coding in CODINGS {
        for (length, is_too_long) in [(1 << 20, false), ((1 << 20) + 1, true), (8 << 20, true)] {
            let bomb = encode_one(coding, &mut repeat(b' ').take(length));
            assert!(bomb.len() < 1 << 17, "{coding}");
            upstream.on_lookup([vec![Packed(coding, bomb.into())]]);
            let ended = case.jobs(&upstream).arguments(["booking", "check"]).run().await;
            let said = &ended.expect_refusal().stderr;
            assert_eq!(
                said.contains("the decoded body is too long"),
                is_too_long,
                "{coding}: {said}"
            );
        }
    }
}

/// This system does not deduplicate, so a repetition would book again.
async fn a_success_with_a_damaged_body_books_once(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, true).await;
    let service = case.api(&upstream).start().await;
    for coding in CODINGS {
        let mut cut = encode_one(coding, &mut &br#"{"booking_id":"DAMAGED"}"#[..]);
        cut.truncate(cut.len() - 3);
        for damaged in [cut, vec![0xff; 9]] {
            let (key, body) = (case.key(), case.body());
            upstream.on_post(&body, [vec![Packed(coding, damaged.into())], vec![Answer]]);
            let reply = service.settle(&key, &body).await.expect_reserved();
            assert!(!reply.text().contains("DAMAGED"), "{coding}: {reply:?}");
            assert_eq!(upstream.posts(&body).len(), 1, "{coding}");
        }
    }
}

async fn decompression_bombs_cost_no_memory(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service) = case.start_service().await;
    for coding in CODINGS {
        let bomb = Arc::new(encode_one(coding, &mut repeat(b' ').take(64 << 20)));
        let requests: Vec<_> = (0..16).map(|_| (case.key(), case.body())).collect();
        for (_, body) in &requests {
            upstream.on_post(body, [vec![Packed(coding, Arc::clone(&bomb))], vec![Answer]]);
        }
        upstream.on_lookup([vec![Packed(coding, bomb)], vec![Answer]]);
        let replies =
            together(requests.iter().map(|(key, body)| Box::pin(service.settle(key, body)))).await;
        for ((_, body), reply) in requests.iter().zip(replies) {
            assert_eq!(
                (reply.status, upstream.bookings_of(body).len()),
                (201, 1),
                "{coding}: {reply:?}"
            );
        }
    }
    if let Some(peak) = service.peak_memory_kib() {
        assert!(peak < 400 * 1024, "{peak} KiB");
    }
}
