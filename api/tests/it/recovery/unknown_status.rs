//! Only a few words in `status` confirm a new booking.

use crate::support::prelude::*;

tests!(both [
    an_unknown_word_confirms_nothing_and_is_named,
] sqlite [
    later_words_block_nothing,
    the_check_names_the_word,
]);

fn booking(status: u16, reference: &str, word: &str) -> Vec<Step> {
    let body = json!({"booking_id": "BK-1", "reference": reference, "status": word});
    vec![Raw(status, "application/json", &[], body.to_string())]
}

fn created(word: &str) -> Vec<Step> {
    let body = json!({"booking_id": "BK-1", "status": word});
    vec![Raw(201, "application/json", &[], body.to_string())]
}

async fn an_unknown_word_confirms_nothing_and_is_named(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_WITHIN", "2s").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [[vec![Barrier("scripted")], created("pending")].concat()]);
    let id = service.post(&key, &body).prefer("respond-async").await.id();
    upstream.on_lookup([booking(200, &id, "on_hold")]);
    upstream.open_barrier("scripted");
    service.wait_for_state(&key, "outcome_unknown").await;
    let shown = case.jobs(&upstream).arguments(["keys", "show", &key]).run().await.stdout;
    for text in [shown, service.log()] {
        assert!(text.contains("`status` \"pending\"") && text.contains("\"on_hold\""), "{text}");
    }

    upstream.on_lookup([booking(200, &id, "Rejected")]);
    case.complete_after_the_window(&service, &key).await;
    service.post(&key, &body).await.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn later_words_block_nothing(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_lookup([booking(200, &id, "checked_in")]);
    let lookup = case.jobs(&upstream).arguments(["keys", "lookup", &id]).run().await;
    assert_eq!(lookup.stdout, "booked as BK-1\n");
    upstream.on_change([vec![Refuse(409, "too late")]]);
    service.delete(&id).await.expect_problem(422, "booking-rejected");
}

async fn the_check_names_the_word(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    upstream.on_post(&json!({"item_code": "ROOM"}), [created("success")]);
    let exit = case.jobs(&upstream).arguments(["booking", "check", "--book", "ROOM"]).run().await;
    assert_eq!(exit.status, Some(1), "{exit:?}");
    assert!(exit.stderr.contains("\"success\", which BOOKING_STATUSES"), "{exit:?}");
}
