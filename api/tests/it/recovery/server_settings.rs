//! `jobs` and `reservation-ctl` follow the settings that the server has recorded.

use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms, ScriptedAction};
use crate::support::service::Setup;

tests!(both [
    cron_without_the_settings_of_the_server_books_nothing_twice,
    cron_retries_a_202_as_long_as_the_server_unless_it_has_a_longer_value,
    a_running_server_follows_the_times_of_a_later_one_and_nothing_else,
    cron_forgets_a_key_as_early_as_the_mapping_of_the_server,
] sqlite [
    cron_waits_as_long_as_the_server_and_warns_only_of_its_own_values,
    other_programs_wait_as_long_as_the_mapping_of_the_server,
    cron_forgets_a_key_as_early_as_the_server,
    cron_trusts_deduplication_only_if_the_server_does_and_nobody_objects,
    a_scheduler_reads_the_note_before_each_run,
    a_running_scheduler_delays_a_crashed_call_as_a_new_server_would,
    a_refresh_allows_for_the_lag_in_the_mapping_of_the_server,
    another_protocol_calls_no_booking_system_and_stops_no_other_job,
    without_a_note_the_release_job_warns_and_goes_on,
]);

/// A program with nothing but the two addresses.
fn bare(case: &Case, upstream: &Upstream, program: &'static str) -> Setup {
    let unset = ["BOOKING_TIMEOUT", "ABSENT_AFTER", "KEY_RETENTION"];
    unset.into_iter().fold(case.program(program), Setup::unset).set("BOOKING_URL", upstream.url())
}

fn cron(case: &Case, upstream: &Upstream) -> Setup {
    bare(case, upstream, "jobs").arguments(["--once"])
}

/// Leaves a key with a 202 whose send has reached the booking system.
async fn crash_during_a_send(case: &Case, upstream: &Upstream, server: Setup, first: Step) {
    let body = case.body();
    let service = server.set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "20s").start().await;
    upstream.on_post(&body, [vec![first, Silence], vec![Answer]]);
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    upstream.wait_for_post(&body).await;
    service.kill_9();
    case.expire_leases().await;
}

async fn state(case: &Case) -> String {
    case.database.texts("SELECT state AS name FROM idempotency_key").await.remove(0)
}

async fn cron_without_the_settings_of_the_server_books_nothing_twice(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    crash_during_a_send(case, &upstream, case.api(&upstream), Book).await;
    let run = cron(case, &upstream).run().await;
    assert_eq!((upstream.request_count(), &*state(case).await), (1, "outcome_unknown"));
    assert!(!run.expect_success().stderr.contains("WARN"), "{run:?}");
    let lookups = "SELECT booking_lookup AS n FROM server_settings";
    assert_eq!(case.database.number(lookups).await, 0, "only a server writes the note");
    // With its defaults, it would let the job ask a system that denies every booking.
    let command = ["keys", "look-again", "--all", "--reason", "r"];
    let refused = bare(case, &upstream, "reservation-ctl").arguments(command).run().await;
    assert!(refused.expect_refusal().stderr.contains("neither lookups nor"), "{refused:?}");
}

async fn cron_waits_as_long_as_the_server_and_warns_only_of_its_own_values(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let server = case.api(&upstream).set("ABSENT_AFTER", "10m").set("KEY_RETENTION", "30d");
    crash_during_a_send(case, &upstream, server, Delay(0)).await;
    // A crashed call gets its in-flight window and five more minutes. That is 25 minutes with both
    // of the server's times, and about 15 with only one of them.
    let age = "UPDATE idempotency_key SET lease_until_ms = lease_until_ms - 18 * 60000";
    case.database.execute(age).await;
    case.database.execute("UPDATE server_settings SET booking_timeout_ms = 600000").await;
    let own = ["--once", "--job", "release", "--absent-after=1s"];
    let run = bare(case, &upstream, "jobs").arguments(own).run().await;
    assert_eq!((upstream.requests("POST").len(), &*state(case).await), (1, "outcome_unknown"));
    let warnings = Vec::from_iter(run.stderr.lines().filter(|line| line.contains("the safer")));
    assert!(
        matches!(&warnings[..], [one] if ["ABSENT_AFTER", "1s", "10m"].iter().all(|it| one.contains(it))),
        "{run:?}"
    );
    case.end_in_flight_window("state = 'outcome_unknown'").await;
    let is_due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
    case.database.execute(is_due).await;
    cron(case, &upstream).run().await.expect_success();
    let kept_days = "SELECT (expires_at_ms - completed_at_ms) / 86400000 AS n FROM idempotency_key";
    assert_eq!(case.database.number(kept_days).await, 30);

    let other = case.api(&upstream).set("ABSENT_AFTER", "11m").start().await;
    let warns =
        |line: &str| ["WARN", "ABSENT_AFTER", "10m", "11m"].iter().all(|it| line.contains(it));
    eventually("the server warns", async || other.log().lines().any(warns).then_some(())).await;
}

fn with_older_mapping(case: &Case, rooms: &Rooms, program: &'static str) -> Setup {
    let older = case.folder().join("older.toml");
    std::fs::write(&older, MAPPING.replace("10m", "0s")).unwrap();
    rooms.program(case, program).set("BOOKING_MAPPING", older.display())
}

/// A terminal may have no mapping, and cron an older copy of it.
async fn other_programs_wait_as_long_as_the_mapping_of_the_server(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").set("SCHEDULER", "off").start().await;
    rooms.on("POST", ScriptedAction::Fail(500));
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    service.post(&case.key(), &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    service.kill_9();
    case.expire_leases().await;
    let earlier = "UPDATE idempotency_key SET maybe_sent_until_ms = maybe_sent_until_ms - 300000";
    case.database.execute(earlier).await;

    with_older_mapping(case, &rooms, "jobs").arguments(["--once", "--job", "release"]).run().await;
    assert_eq!(state(case).await, "outcome_unknown");

    let reference = case.database.texts("SELECT reference AS name FROM idempotency_key").await;
    let release = ["keys", "release", &reference[0], "--reason", "searched"];
    let run = case.program("reservation-ctl").arguments(release).run().await;
    assert!(run.expect_refusal().stderr.contains("may still reach"), "{run:?}");

    let other = with_older_mapping(case, &rooms, "api").start().await;
    let warns = |line: &str| ["WARN", "absent_after in", "10m"].iter().all(|it| line.contains(it));
    eventually("the server warns", async || other.log().lines().any(warns).then_some(())).await;
}

async fn a_running_server_follows_the_times_of_a_later_one_and_nothing_else(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let earlier = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let id = earlier.post(&case.key(), &case.body()).await.expect_reserved().id();
    let later = case.api(&upstream).set("ABSENT_AFTER", "10m").unset("BOOKING_PARTIAL_PATCH");
    let later = later.set("SCHEDULER", "off").start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(500)], vec![Answer]]);
    later.post(&key, &body).await.expect_problem(503, "outcome-pending");
    case.wait_for_workers().await;
    // The earlier server's own wait is over by then.
    let ago = "UPDATE idempotency_key SET maybe_sent_until_ms = created_at_ms - 300000 \
         WHERE state = 'in_progress'";
    case.database.execute(ago).await;
    let wait_ends_at = async |server: &Service| {
        let keys = server.get("/operator/keys?state=in_progress").unchecked().await.json();
        keys[0]["wait_ends_at"].as_str().map(str::to_owned)
    };
    let expected = wait_ends_at(&later).await;
    eventually("it follows", async || (wait_ends_at(&earlier).await == expected).then_some(()))
        .await;
    earlier.post(&key, &body).await.expect_problem(503, "outcome-pending");
    assert_eq!(upstream.posts(&body).len(), 1);
    assert_eq!(earlier.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await.status, 200);
}

async fn cron_forgets_a_key_as_early_as_the_mapping_of_the_server(case: &Case) {
    let rooms = Rooms::start().await;
    let with = |program, deduplicates: &str| {
        let file = case.folder().join(format!("{program}.toml"));
        let line = format!("deduplicates = {deduplicates}");
        std::fs::write(&file, MAPPING.replace("deduplicates = false", &line)).unwrap();
        rooms.program(case, program).set("BOOKING_MAPPING", file.display())
    };
    let service = with("api", "false").set("SCHEDULER", "off").start().await;
    rooms.on("POST", ScriptedAction::Fail(500));
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    case.wait_for_workers().await;
    with("jobs", "'1d'").arguments(["--once", "--job", "release"]).run().await;
    assert_eq!((rooms.calls("POST"), &*state(case).await), (1, "outcome_unknown"));
}

async fn cron_forgets_a_key_as_early_as_the_server(case: &Case) {
    let upstream = case.upstream_with(true, false).await;
    let server = case.api(&upstream).set("BOOKING_KEY_RETENTION", "1h");
    crash_during_a_send(case, &upstream, server, Book).await;
    case.database
        .execute("UPDATE idempotency_key SET created_at_ms = created_at_ms - 3600000")
        .await;
    cron(case, &upstream).run().await;
    assert_eq!((upstream.request_count(), &*state(case).await), (1, "outcome_unknown"));
}

async fn cron_trusts_deduplication_only_if_the_server_does_and_nobody_objects(case: &Case) {
    for (of_server, of_cron, expected) in [
        (true, None, "completed"),
        (true, Some(false), "outcome_unknown"),
        (false, Some(true), "outcome_unknown"),
    ] {
        let upstream = case.upstream_with(true, false).await;
        let server = case.api(&upstream).set("BOOKING_IDEMPOTENT", of_server);
        crash_during_a_send(case, &upstream, server, Book).await;
        let own = of_cron.into_iter();
        own.fold(cron(case, &upstream), |cron, own| cron.set("BOOKING_IDEMPOTENT", own))
            .run()
            .await;
        assert_eq!(state(case).await, expected, "{of_server} {of_cron:?}");
        case.database.execute("DELETE FROM idempotency_key; DELETE FROM reservation").await;
    }
}

async fn a_scheduler_reads_the_note_before_each_run(case: &Case) {
    let upstream = case.upstream_with(false, false).await;
    let scheduler = bare(case, &upstream, "jobs").spawn();
    eventually("it runs", async || scheduler.output().contains("scheduler runs").then_some(()))
        .await;
    // The run that may be in progress has found no key.
    crash_during_a_send(case, &upstream, case.api(&upstream), Book).await;
    eventually("the job takes the key", async || {
        (state(case).await != "in_progress").then_some(())
    })
    .await;
    assert_eq!((upstream.request_count(), &*state(case).await), (1, "outcome_unknown"));

    case.database.execute("UPDATE server_settings SET booking_protocol = 'octo'").await;
    eventually("its runs fail", async || {
        scheduler.log().contains("BOOKING_PROTOCOL=octo").then_some(())
    })
    .await;
}

async fn a_running_scheduler_delays_a_crashed_call_as_a_new_server_would(case: &Case) {
    let upstream = case.upstream_with(false, true).await;
    let scheduler = bare(case, &upstream, "jobs").spawn();
    eventually("it runs", async || scheduler.output().contains("scheduler runs").then_some(()))
        .await;
    let server = case.api(&upstream).set("ABSENT_AFTER", "10m");
    crash_during_a_send(case, &upstream, server, Delay(0)).await;
    eventually("the job takes the key", async || {
        (state(case).await != "in_progress").then_some(())
    })
    .await;
    // That is the longest delay.
    let delay = "SELECT maybe_sent_until_ms - created_at_ms AS n FROM idempotency_key";
    assert_eq!(case.database.number(delay).await, 300_000);
}

async fn a_refresh_allows_for_the_lag_in_the_mapping_of_the_server(case: &Case) {
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").start().await;
    let approve = || ScriptedAction::Set(json!({"state": "booked"}));
    rooms.on("POST", approve());
    let body = changed(&case.body(), json!({"item_code": "ROOM"}));
    let id = service.post(&case.key(), &body).until_final().await.id();
    rooms.lag();
    rooms.on("PATCH", approve());
    let change = service.patch(&id, &case.key(), "*", &json!({"quantity": 2}));
    assert_eq!(change.until_final().await.status, 200);
    for (passed_ms, quantity) in [(70_000, 2), (600_000, 1)] {
        let earlier = format!(
            "UPDATE reservation SET changed_at_ms = changed_at_ms - {passed_ms}, \
             updated_at_ms = updated_at_ms - {passed_ms}; \
             UPDATE idempotency_key SET completed_at_ms = completed_at_ms - {passed_ms}"
        );
        case.database.execute(&earlier).await;
        let refresh = ["bookings", "refresh", "--follow-changes"];
        with_older_mapping(case, &rooms, "jobs").arguments(refresh).run().await.expect_success();
        assert_eq!(service.reservation(&id).await.json()["quantity"], quantity);
    }
}

async fn another_protocol_calls_no_booking_system_and_stops_no_other_job(case: &Case) {
    let upstream = case.upstream().await;
    crash_during_a_send(case, &upstream, case.api(&upstream), Book).await;
    case.database.execute("UPDATE server_settings SET booking_protocol = 'octo'").await;
    let id = upstream.requests("POST")[0].body["reference"].as_str().unwrap().to_owned();
    for words in ["--once", "--once --job release", "", &format!("keys lookup {id}")] {
        let run = bare(case, &upstream, "jobs").arguments(words.split_whitespace()).run().await;
        let lines =
            Vec::from_iter(run.expect_refusal().stderr.lines().filter(|it| !it.contains("INFO")));
        assert!(matches!(lines[..], [one] if one.contains("BOOKING_PROTOCOL=octo")), "{run:?}");
        assert_eq!(run.stdout.contains("delete-expired-keys"), words == "--once", "{run:?}");
    }
    for words in ["--once --job cleanup", "--once --job webhooks", "keys list", "attention list"] {
        bare(case, &upstream, "jobs").arguments(words.split(' ')).run().await.expect_success();
    }
    assert_eq!(upstream.request_count(), 1);
}

async fn without_a_note_the_release_job_warns_and_goes_on(case: &Case) {
    let upstream = case.upstream().await;
    crash_during_a_send(case, &upstream, case.api(&upstream), Book).await;
    case.database.execute("DELETE FROM server_settings").await;
    let run = cron(case, &upstream).run().await;
    assert!(run.expect_success().stderr.contains("no server has noted its settings"), "{run:?}");
    assert_eq!(state(case).await, "completed");
}

async fn cron_retries_a_202_as_long_as_the_server_unless_it_has_a_longer_value(case: &Case) {
    let (upstream, body) = (case.upstream().await, case.body());
    let server = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "2h").set("BOOKING_RATE", "1/h");
    let service = server.set("SCHEDULER", "off").start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(service.post(&case.key(), &body).prefer("respond-async").await.status, 202);
    service.kill_9();
    upstream.on_post(&body, [vec![Status(403)]]);
    let earlier = "UPDATE idempotency_key SET accepted_at_ms = accepted_at_ms - 3000000, \
         created_at_ms = created_at_ms - 3000000";
    let own = |limit| cron(case, &upstream).set("RETRY_ACCEPTED_FOR", limit);
    let unset = || cron(case, &upstream);
    for (run, expected) in
        [(own("5m"), (1, 0)), (unset(), (2, 0)), (own("3h"), (3, 0)), (unset(), (3, 1))]
    {
        case.database.execute(earlier).await;
        case.expire_leases().await;
        run.run().await;
        let given_up = case.database.number("SELECT count(*) AS n FROM broken_promise").await;
        assert_eq!((upstream.posts(&body).len(), given_up), expected);
    }
}
