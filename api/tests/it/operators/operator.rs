//! `jobs keys`: an operator settles keys whose outcome is unknown.

use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(both [
    an_operator_can_report_that_it_was_booked,
    an_operator_can_report_that_it_was_not_booked,
    not_booked_is_refused_while_a_request_may_still_arrive,
    an_operator_can_decide_only_unknown_outcomes,
    a_list_can_be_filtered_and_a_dry_run_changes_nothing,
    one_of_two_conflicting_operators_wins_and_is_audited,
]);

async fn unknown_key(case: &Case) -> (Upstream, Service, String, Value) {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)], vec![Answer]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    (upstream, service, key, body)
}

/// A booked key whose outcome one run of the release job could not find out. No other run follows
/// by itself.
pub(crate) async fn key_without_an_answer(
    case: &Case,
    upstream: &Upstream,
) -> (Service, String, Value, Exit) {
    let service = case
        .api(upstream)
        .set("SCHEDULER", "off")
        .set("BOOKING_TIMEOUT", "1s")
        .set("ANSWER_WITHIN", "3s")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    upstream.on_lookup(vec![vec![Status(500)]; 200]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    let run = case.jobs(upstream).arguments(["--once", "--job", "release"]).run().await;
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));
    (service, key, body, run)
}

async fn an_operator_can_report_that_it_was_booked(case: &Case) {
    case.use_short_timeouts();
    let (upstream, service, key, body) = unknown_key(case).await;
    let booking = upstream.bookings().remove(0);
    let keys = |arguments: Vec<&str>| case.jobs(&upstream).arguments(arguments).run();
    let list = keys(vec!["keys", "list"]).await;
    assert!(list.expect_success().stdout.contains(&booking.reference), "{}", list.stdout);
    assert!(
        keys(vec!["keys", "show", &booking.reference])
            .await
            .expect_success()
            .stdout
            .contains("outcome_unknown")
    );
    // No booking system returns such an id. It is a typing error, and the decision could not be
    // undone.
    for invalid in ["", "  ", "a\nb", "\x1b[31m", &"9".repeat(256)] {
        let refused = keys(vec![
            "keys",
            "resolve",
            &booking.reference,
            "--booking-id",
            invalid,
            "--reason",
            "asked them",
        ])
        .await;
        assert!(refused.expect_refusal().stderr.contains("--booking-id"), "{refused:?}");
    }
    keys(vec![
        "keys",
        "resolve",
        &booking.reference,
        "--booking-id",
        &booking.booking_id,
        "--reason",
        "asked them",
    ])
    .await
    .expect_success();
    assert_eq!(case.database.rows_with("asked them").await, 1, "one audit row");
    assert!(
        keys(vec!["keys", "show", &booking.reference])
            .await
            .expect_success()
            .stdout
            .contains("asked them")
    );
    // A refused command changes nothing and leaves no audit entry.
    let again = [
        "keys",
        "resolve",
        &booking.reference,
        "--booking-id",
        "BK-other",
        "--reason",
        "asked others",
    ];
    keys(again.to_vec()).await.expect_refusal();
    assert_eq!(case.database.rows_with("asked others").await, 0);
    let reply = service.post(&key, &body).await;
    assert_eq!(
        (reply.status, reply.is_replay(), reply.id()),
        (201, true, booking.reference.clone()),
        "{reply:?}"
    );
    assert_eq!(reply.json()["booking_id"], booking.booking_id.as_str());
    case.expect_no_orphans(&upstream, &service).await;
    assert_eq!(upstream.posts(&body).len(), 1);
}

async fn an_operator_can_report_that_it_was_not_booked(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(500)], vec![Answer]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    let reference = upstream.posts(&body)[0].body["reference"].as_str().unwrap().to_owned();
    eventually("no request can arrive any more", async || {
        let release = case
            .jobs(&upstream)
            .arguments(["keys", "release", &reference, "--reason", "asked them"])
            .run()
            .await;
        (release.status == Some(0)).then_some(())
    })
    .await;
    assert_eq!(service.key_state(&key).await.as_deref(), Some("released"));
    let reply = service.settle(&key, &body).await;
    assert_eq!((reply.status, reply.id(), upstream.posts(&body).len()), (201, reference, 2));
}

/// A request that is still in progress would book besides the caller's retry.
async fn not_booked_is_refused_while_a_request_may_still_arrive(case: &Case) {
    let (upstream, service, key, _) = unknown_key(case).await;
    let reference = upstream.bookings().remove(0).reference;
    let release = async |more: &[&str]| {
        let arguments = ["keys", "release", &reference, "--reason", "r"]
            .into_iter()
            .chain(more.iter().copied());
        case.jobs(&upstream).set("ABSENT_AFTER", "1h").arguments(arguments).run().await
    };
    for arguments in [&[][..], &["--dry-run"]] {
        let refused = release(arguments).await;
        assert!(
            refused.expect_refusal().stderr.contains("may still reach the booking system"),
            "{refused:?}"
        );
    }
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));
    release(&["--force"]).await.expect_success();
    assert_eq!(service.key_state(&key).await.as_deref(), Some("released"));
}

async fn an_operator_can_decide_only_unknown_outcomes(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let first = service.post(&case.key(), &case.body()).await;
    for arguments in [
        ["keys", "release", &first.id(), "--reason", "r"].as_slice(),
        &["keys", "resolve", &first.id(), "--booking-id", "BK-1", "--reason", "r"],
        &["keys", "show", "no-such-key"],
    ] {
        case.jobs(&upstream).arguments(arguments.iter().copied()).run().await.expect_refusal();
    }
    assert_eq!(service.reservation(&first.id()).await.json(), first.json());
}

async fn a_list_can_be_filtered_and_a_dry_run_changes_nothing(case: &Case) {
    let (upstream, service, key, _) = unknown_key(case).await;
    let booking = upstream.bookings().remove(0);
    let completed = service.post(&case.key(), &case.body()).await;
    completed.expect_created();
    let keys = async |arguments: &[&str]| {
        let ended =
            case.jobs(&upstream).arguments(["keys"].iter().chain(arguments).copied()).run().await;
        ended.expect_success();
        ended.stdout
    };
    for (arguments, shows_unknown, shows_completed) in [
        (&["list"][..], true, true),
        (&["list", "--state", "outcome_unknown"], true, false),
        (&["list", "--state", "completed"], false, true),
        (&["list", "--account", "local"], true, true),
        (&["list", "--account", "nobody"], false, false),
        (&["list", "--older-than", "1ms"], true, true),
        (&["list", "--older-than", "1h"], false, false),
    ] {
        let list = keys(arguments).await;
        let shown = (list.contains(&booking.reference), list.contains(&completed.id()));
        assert_eq!(shown, (shows_unknown, shows_completed), "{arguments:?}: {list}");
    }
    let before = keys(&["show", &booking.reference]).await;
    keys(&[
        "resolve",
        &booking.reference,
        "--booking-id",
        &booking.booking_id,
        "--reason",
        "r",
        "--dry-run",
    ])
    .await;
    keys(&["release", &booking.reference, "--reason", "r", "--force", "--dry-run"]).await;
    assert_eq!(keys(&["show", &booking.reference]).await, before);
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));
}

async fn one_of_two_conflicting_operators_wins_and_is_audited(case: &Case) {
    let (upstream, service, key, _) = unknown_key(case).await;
    let booking = upstream.bookings().remove(0);
    let resolve = [
        "keys",
        "resolve",
        &booking.reference,
        "--booking-id",
        &booking.booking_id,
        "--reason",
        "said-by-one",
    ];
    let release = ["keys", "release", &booking.reference, "--reason", "said-by-two", "--force"];
    let both = [case.jobs(&upstream).arguments(resolve), case.jobs(&upstream).arguments(release)];
    let ended = together(both.map(|setup| Box::pin(setup.run()))).await;
    let decided: Vec<_> = ended.iter().map(|ended| ended.status == Some(0)).collect();
    assert!(decided == [true, false] || decided == [false, true], "{ended:?}");
    let state = if decided[0] { "completed" } else { "released" };
    assert_eq!(service.key_state(&key).await.as_deref(), Some(state));
    let shown =
        case.jobs(&upstream).arguments(["keys", "show", &booking.reference]).run().await.stdout;
    assert_eq!(
        (shown.contains("said-by-one"), shown.contains("said-by-two")),
        (decided[0], decided[1]),
        "{shown}"
    );
}
