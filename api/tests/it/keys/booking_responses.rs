//! Responses of real booking systems that are easy to misread.

use crate::support::prelude::*;
use std::sync::Arc;

tests!(both [
    a_conflict_with_retry_after_is_no_refusal,
    an_unreadable_response_is_explained_without_its_values
] sqlite [
    an_integer_is_a_booking_id,
]);

fn answer(body: &Value) -> Vec<Step> {
    vec![Packed("identity", Arc::new(body.to_string().into_bytes()))]
}

/// A proxy has sent the request twice. The first copy is still running, so the lookup finds nothing
/// yet.
async fn a_conflict_with_retry_after_is_no_refusal(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(&body, [vec![Book, Busy(409, "5")], vec![Answer]]);
    upstream.on_lookup([vec![Absent(404)], vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    case.expect_no_orphans(&upstream, &service).await;
}

async fn an_integer_is_a_booking_id(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = case.body();
    upstream.on_post(&body, [answer(&json!({"booking_id": 48151}))]);
    upstream.on_lookup([vec![Status(500)]]);
    assert_eq!(service.post(&case.key(), &body).await.expect_created()["booking_id"], "48151");
}

async fn an_unreadable_response_is_explained_without_its_values(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for (response, cause) in [
        (json!({"id": "Yamada"}), "`booking_id` is missing"),
        (json!({"booking_id": ["Yamada"]}), "`booking_id` is neither a string nor"),
        (json!({"booking_id": "BK-1", "reference": "Yamada"}), "`reference` is not ours"),
        (json!(["Yamada"]), "the body is not a JSON object"),
    ] {
        let body = case.body();
        upstream.on_post(&body, [answer(&response)]);
        service.settle(&case.key(), &body).await.expect_reserved();
        let in_call_log =
            format!("SELECT count(*) AS n FROM attempt_journal WHERE result LIKE '%{cause}%'");
        eventually(cause, async || {
            (service.log().contains(cause) && case.database.number(&in_call_log).await > 0)
                .then_some(())
        })
        .await;
    }
    assert!(!service.log().contains("Yamada") && case.database.rows_with("Yamada").await == 0);
}
