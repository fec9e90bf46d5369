//! `person erase` finds one person everywhere, and leaves all others alone.

use crate::support::prelude::*;

tests!(both [
    who_has_a_similar_name_is_shown_and_left,
    a_telephone_number_and_a_name_of_metadata_are_found,
    an_address_lists_its_owner_first_and_no_stranger,
    a_person_is_erased_everywhere,
]);

async fn who_has_a_similar_name_is_shown_and_left(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let reserve = async |name: &str, note: &str| {
        let body = changed(&case.body(), json!({"reserved_by": name, "note": note}));
        service.post(&case.key(), &body).await.id()
    };
    let erased = reserve("Hanako Sat\u{f4}", "for Hanako Sat\u{f4}").await;
    let similar = [
        reserve("hanako sato\u{302}", "x").await,
        reserve("SAT\u{d4}, Hanako", "x").await,
        reserve("taro", "for Hanako Sat\u{f4}").await,
    ];
    let other = reserve("Hanako Suzuki", "x").await;
    let erase = async |name: &str| {
        case.jobs(&upstream)
            .arguments(["person", "erase", "--reserved-by", name, "--reason", "asked to"])
            .run()
            .await
    };
    assert!(
        erase("HANAKO SAT\u{f4}").await.expect_refusal().stderr.contains(&erased),
        "nobody has exactly this name"
    );
    let text = erase("Hanako Sat\u{f4}").await.expect_success().stdout.clone();
    assert!(text.contains("reservations: 1") && text.contains("similar and left: 3"), "{text}");
    assert!(
        similar.iter().all(|id| text.contains(id))
            && ![erased, other].iter().any(|id| text.contains(id)),
        "{text}"
    );
    let (_, spaced) = (reserve("佐藤花子", "x").await, reserve("佐藤 花子", "x").await);
    assert!(erase("佐藤花子").await.expect_success().stdout.contains(&spaced));
}

async fn a_telephone_number_and_a_name_of_metadata_are_found(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let erase = async |how: &str, whom: &str| {
        let arguments = ["person", "erase", how, whom, "--reason", "asked to"];
        case.jobs(&upstream).arguments(arguments).run().await
    };
    for (extras, wanted, stored) in [
        (json!({"contact": {"phone": "+81 90-1234-5678"}}), "090 1234 5678", "90-1234"),
        (json!({"metadata": {"Grace Hopper": "vegan"}}), "Grace Hopper", "Hopper"),
    ] {
        let id = service.post(&case.key(), &changed(&case.body(), extras)).await.id();
        let found = erase("--reserved-by", wanted).await;
        assert!(found.expect_refusal().stderr.contains(&id), "{found:?}");
        erase("--reservation", &id).await.expect_success();
        assert_eq!(case.database.rows_with(stored).await, 0);
    }
}

async fn an_address_lists_its_owner_first_and_no_stranger(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let book = async |more| service.post(&case.key(), &changed(&case.body(), more)).await.id();
    for email in ["mai.saito5@example.com", "kim.ito@example.com"] {
        book(json!({"contact": {"email": email}})).await;
    }
    let friend = book(json!({"note": "ask m.ito@example.com"})).await;
    let owner = book(json!({"contact": {"email": "M.Ito@example.com"}})).await;
    let erase = ["person", "erase", "--reserved-by", "m.ito@example.com", "--reason", "asked to"];
    let found = case.jobs(&upstream).arguments(erase.into_iter().chain(["--dry-run"])).run().await;
    let similar = found.expect_refusal().stderr.trim().split_once("similar: ").unwrap().1;
    assert_eq!(
        similar,
        format!(r#""M.Ito@example.com" ({owner}), "ask m.ito@example.com" ({friend})"#)
    );
}

async fn a_person_is_erased_everywhere(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    let (key, mut body, other) = (case.key(), case.body(), case.body());
    body["reserved_by"] = json!("Grace \"G\" Höpper");
    body["note"] = json!("allergic to Höppernuts");
    let first = service.post(&key, &body).await;
    let kept = service.post(&case.key(), &other).await;
    let change =
        service.patch(&first.id(), &case.key(), &first.etag(), &json!({"quantity": 3})).await;
    assert_eq!(change.status, 200, "{change:?}");
    let erase = async |more: &[&str]| {
        let arguments =
            ["person", "erase", "--reserved-by", "Grace \"G\" Höpper", "--reason", "asked to"];
        case.jobs(&upstream)
            .arguments(arguments.into_iter().chain(more.iter().copied()))
            .run()
            .await
    };
    assert!(
        erase(&["--dry-run"])
            .await
            .expect_success()
            .stdout
            .contains("would be erased: reservations: 1, keys: 2")
    );
    assert!(case.database.rows_with("Höpper").await > 0, "a dry run changes nothing");
    erase(&[]).await.expect_success();
    assert_eq!(case.database.rows_with("Höpper").await, 0);
    let erased = service.post(&key, &body).unchecked().await;
    erased.expect_problem(410, "answer-erased");
    assert!(erased.header("link").unwrap().contains("/problems/answer-erased"), "{erased:?}");
    assert_eq!(service.reservation(&first.id()).await.json()["reserved_by"], "(erased)");
    assert_eq!(service.reservation(&kept.id()).await.json(), kept.json());
    assert_eq!(upstream.posts(&body).len(), 1, "the retry booked nothing");
}
