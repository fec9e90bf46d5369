//! Operators see what a booking system said in its refusal. Callers and the log do not.

use crate::support::prelude::*;

tests!(both[the_words_of_any_refusal_are_shown_until_they_are_erased]);

const TOKEN: &str = "the-token-of-the-system";

fn refuse(media_type: &'static str, body: &str) -> [Vec<Step>; 1] {
    [vec![Raw(400, media_type, &[], body.into())]]
}

async fn the_words_of_any_refusal_are_shown_until_they_are_erased(case: &Case) {
    let upstream = case.upstream().await;
    let setup =
        case.api(&upstream).set("BOOKING_TOKEN", TOKEN).set("RUST_LOG", "jobs=debug,api=debug");
    let service = setup.set("BOOKING_PARTIAL_PATCH", "true").start().await;
    let ctl = async |words: &str| {
        let ended = case.jobs(&upstream).arguments(words.split(' ')).run().await;
        ended.expect_success().stdout.clone()
    };
    let order = || changed(&case.body(), json!({"reserved_by": "hanako"}));
    let mut replies = Vec::new();
    for (media_type, said, shown) in [
        ("application/json", r#"{"starts_at":["Not for Yamada."]}"#, "starts_at: Not for Yamada."),
        ("text/html", "<h1>Not for Yamada</h1>", "Not for Yamada"),
        ("text/xml", r#"<error text="Yamada"/>"#, r#"<error text="Yamada"/>"#),
        ("text/plain", &format!("Yamada? Bearer {TOKEN}"), "Yamada? Bearer ***"),
        (
            "application/json",
            r#"{"message":"Invalid","errors":{"note":["Yamada"]}}"#,
            "other: Invalid; errors.note: Yamada",
        ),
    ] {
        let (key, body) = (case.key(), order());
        upstream.on_post(&body, refuse(media_type, said));
        let reply = service.post(&key, &body).await;
        reply.expect_problem(422, "booking-rejected");
        replies.push(reply);
        let text = ctl(&format!("keys show {key}")).await;
        assert!(text.contains(&format!("\nrefused           {shown}\n")), "{text}");
    }

    let id = service.post(&case.key(), &order()).await.id();
    upstream.on_change(refuse("application/json", r#"{"quantity":["Yamada has one"]}"#));
    replies.push(service.patch(&id, &case.key(), "*", &json!({"quantity": 7})).await);
    upstream.on_change(refuse("application/json", r#"["Yamada has arrived"]"#));
    replies.push(service.delete(&id).await);
    let history = ctl(&format!("reservations show {id}")).await;
    for words in ["quantity: Yamada has one", "Yamada has arrived"] {
        assert!(history.contains(words), "{history}");
    }
    for reply in replies {
        assert!(reply.status == 422 && !reply.json().to_string().contains("Yamada"), "{reply:?}");
    }
    assert!(!service.log().contains("Yamada"), "{}", service.log());

    let stored = "SELECT count(refusal_words) + (SELECT count(detail) FROM failed_cancellation) \
         AS n FROM idempotency_key";
    assert_eq!(case.database.number(stored).await, 7);
    ctl("person erase --reserved-by hanako --reason asked").await;
    assert_eq!(case.database.number(stored).await, 0);

    upstream.on_change(refuse("application/json", r#"{"quantity":["Yamada has one"]}"#));
    let later = service.patch(&id, &case.key(), "*", &json!({"quantity": 7})).await;
    later.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.requests("PATCH").len(), 2);
    assert_eq!(case.database.number(stored).await, 0);
}
