//! `person erase --ended-before` and `--older-than`.

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    only_what_has_ended_and_is_settled_is_erased: "slow",
    only_a_reservation_without_times_ages_by_its_creation,
    every_batch_is_erased: "slow",
]);

async fn erase(case: &Case, words: &str) -> Exit {
    let command = ["person", "erase", "--reason", "retention"].into_iter();
    let program = case.program("jobs").set("TZ", "JST-9");
    program.arguments(command.chain(words.split_whitespace())).run().await
}

async fn only_what_has_ended_and_is_settled_is_erased(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("ANSWER_CACHE", "off").start().await;
    let at = |time: &str| format!("2020-05-{time}:00+09:00");
    let mut booked = Vec::new();
    for (name, times) in [
        ("Gone-ended", json!({"starts_at": at("01T10:00"), "ends_at": at("10T00:00")})),
        ("Gone-started", json!({"starts_at": at("09T00:00")})),
        ("Kept-ends", json!({"starts_at": at("01T10:00"), "ends_at": at("10T00:01")})),
        ("Kept-started", json!({"starts_at": at("09T00:01")})),
        ("Kept-timeless", json!({})),
        ("Kept-changing", json!({"starts_at": at("01T10:00")})),
    ] {
        let person = json!({"reserved_by": name, "note": name, "metadata": {"of": name}});
        let (key, body) = (case.key(), changed(&changed(&case.body(), person), times));
        booked.push((service.post(&key, &body).await.id(), key, body));
    }
    let note = json!({"note": "Gone-note"});
    assert_eq!(service.patch(&booked[0].0, &case.key(), "*", &note).await.status, 200);
    upstream.on_change([vec![Refuse(409, "Gone-started has checked in")]]);
    assert_eq!(service.delete(&booked[1].0).await.status, 422);
    // Its key has expired, and would be counted or not as the cleanup job comes.
    case.database.execute("DELETE FROM idempotency_key WHERE answer_status = 422").await;
    upstream.on_change([vec![Status(500)]]);
    let (key, more) = (case.key(), json!({"quantity": 2}));
    let change = service.patch(&booked[5].0, &key, "*", &more);
    assert_eq!(change.clone().prefer("respond-async").await.status, 202);

    let before = case.database.rows_with("Gone-").await;
    for wrong in [
        "",
        "--ended-before 9999-01-01",
        "--ended-before 20-05-10",
        "--older-than 6m",
        "--older-than 6m15d",
        "--older-than 1d --reserved-by Gone-ended",
        "--undated-by-creation",
        "--undated-by-creation --reserved-by Gone-ended",
    ] {
        assert_ne!(erase(case, wrong).await.status, Some(0), "{wrong}");
    }
    let counts = "erased: reservations: 2, keys: 3, ended by 2020-05-09T15:00:00Z\n\
         skipped: without times: 1, with an unsettled change: 1";
    let trial = erase(case, "--ended-before 2020-05-10 --dry-run").await;
    assert!(trial.expect_success().stdout.contains(&format!("would be {counts}")), "{trial:?}");
    assert_eq!(case.database.rows_with("Gone-").await, before);

    let kept = case.database.rows_with("Kept-").await;
    let done = erase(case, "--ended-before 2020-05-10").await;
    assert!(done.expect_success().stdout.contains(counts), "{done:?}");
    assert_eq!(case.database.rows_with("Gone-").await, 0);
    assert_eq!(case.database.rows_with("Kept-").await, kept);
    let (_, key, body) = &booked[0];
    service.post(key, body).unchecked().await.expect_problem(410, "answer-erased");

    upstream.on_change([]);
    assert_eq!(change.until_final().await.status, 200);
    let rest = erase(case, "--older-than 400d").await;
    assert!(rest.expect_success().stdout.contains("reservations: 3, keys: 4,"), "{rest:?}");
    let again = erase(case, "--older-than 400d").await;
    assert!(again.expect_success().stdout.contains("reservations: 0, keys: 0,"), "{again:?}");
}

async fn only_a_reservation_without_times_ages_by_its_creation(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let later = "2999-05-01T10:00:00Z";
    for guest in [
        json!({"reserved_by": "Gone-old"}),
        json!({"reserved_by": "Kept-starts", "starts_at": later}),
        json!({"reserved_by": "Kept-ends", "starts_at": "2020-05-01T10:00:00Z", "ends_at": later}),
        json!({"reserved_by": "Kept-new"}),
    ] {
        service.post(&case.key(), &changed(&case.body(), guest)).await.expect_created();
    }
    let age = "UPDATE reservation SET created_at_ms = created_at_ms - 86400000 * \
         CAST(CASE reserved_by WHEN 'Kept-new' THEN 399 ELSE 401 END AS bigint)";
    case.database.execute(age).await;
    let kept = case.database.rows_with("Kept-").await;
    for (flags, erased, skipped) in [
        ("", "reservations: 0, keys: 0,", "without times: 2,"),
        ("--undated-by-creation --dry-run", "reservations: 1, keys: 1,", "without times: 0,"),
        ("--undated-by-creation", "reservations: 1, keys: 1,", "without times: 0,"),
    ] {
        let done = erase(case, &format!("--older-than 400d {flags}")).await;
        let said = &done.expect_success().stdout;
        assert!(said.contains(erased) && said.contains(skipped), "{flags}: {said}");
    }
    assert_eq!(case.database.rows_with("Gone-").await, 0);
    assert_eq!(case.database.rows_with("Kept-").await, kept);
}

async fn every_batch_is_erased(case: &Case) {
    let _running = case.start_service().await;
    let insert = "WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers \
         WHERE n < 2500) INSERT INTO reservation (id, account, status, item_code, quantity, \
         reserved_by, booking_id, created_at_ms, updated_at_ms, client_reference, ends_at_us) \
         SELECT '00000000-0000-7000-8000-' || (100000000000 + n), 'local', 'confirmed', 'ROOM', \
         1, CASE WHEN n % 10 = 1 THEN 'Gone-' ELSE 'Kept-' END, 'b', 1, 1, NULL, \
         CASE WHEN n % 10 = 1 THEN n ELSE 200000000000000000 END FROM numbers";
    case.database.execute(insert).await;
    let done = erase(case, "--older-than 1d").await;
    assert!(done.expect_success().stdout.contains("reservations: 250,"), "{done:?}");
    assert_eq!(case.database.rows_with("Gone-").await, 0);
    assert_eq!(case.database.rows_with("Kept-").await, 2250);
    assert_eq!(case.database.rows_with("retention").await, 250, "each has a row in the audit");
    case.database.execute("DELETE FROM reservation").await;
}
