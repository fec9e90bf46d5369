//! `booking check` meets the slips of a first implementation of our protocol. It names their cause,
//! and every booking that it may have left.

use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

tests!(sqlite [
    a_404_to_the_first_cancellation_fails,
    a_404_in_the_cleanup_fails,
    a_system_that_deletes_its_rows_or_answers_410_passes,
    without_lookups_the_ids_to_verify_are_listed,
    a_404_passes_if_lookups_show_the_cancellation,
    every_booking_of_one_reference_is_named,
    a_repetition_with_an_unknown_outcome_may_leave_a_booking,
    a_concurrent_copy_with_an_unknown_outcome_is_not_proven,
    a_cancellation_by_the_systems_own_id_gets_advice,
    a_refused_repetition_gets_advice,
    a_lookup_that_never_finds_gets_advice,
    without_lookups_only_a_unique_constraint_may_claim_deduplication,
    each_duty_is_tested_or_named_as_not_verified,
    a_system_that_ignores_the_key_of_a_change_earns_no_deduplication,
    a_stored_response_to_a_repeated_change_passes_but_a_refusal_fails,
    a_lookup_that_lags_hides_no_undone_change: "slow",
    a_revived_booking_earns_no_deduplication,
    a_patch_that_erases_the_guest_earns_no_changes,
    a_system_that_books_again_after_a_cancellation_earns_no_deduplication,
    a_declared_setting_that_cannot_be_verified_is_no_ok,
    a_run_without_deduplication_shows_the_way_and_does_not_award_it,
    a_server_says_at_its_start_what_its_setup_lacks,
    a_404_without_json_names_both_causes,
    a_404_to_a_change_names_the_route,
    a_patch_that_replaces_all_fields_passes_with_the_remedy,
    a_redirect_gets_a_hint,
    only_a_system_that_keeps_absent_fields_earns_partial_patches,
    a_change_that_the_system_never_shows_is_not_verified,
    a_url_that_ends_in_bookings_gets_a_hint,
]);

const FIRST_NOTE: &str = "Changed alone by a check of the connection";

fn item() -> Value {
    json!({"item_code": "ROOM"})
}

async fn system(case: &Case, deduplicates: bool, looks_up: bool) -> Upstream {
    let upstream = case.upstream_with(deduplicates, looks_up).await;
    upstream.apply_each_change_once();
    upstream
}

async fn check(program: Setup) -> Exit {
    program.arguments(["booking", "check", "--book", "ROOM"]).run().await
}

/// Answers the check's eight `PATCH` requests, and its `DELETE` requests with these scripts.
fn on_delete<const N: usize>(upstream: &Upstream, scripts: [Vec<Step>; N]) {
    upstream.on_change(std::iter::repeat_n(vec![Answer], 8).chain(scripts));
}

#[track_caller]
fn expect_failure(exit: &Exit, texts: &[&str]) {
    assert_eq!(exit.status, Some(1), "{exit:?}");
    assert!(texts.iter().all(|text| exit.stderr.contains(text)), "{}", exit.stderr);
}

#[track_caller]
fn expect_named_as_left(exit: &Exit, id: &str) {
    let is_named = exit.stderr.lines().any(|it| it.contains("may be left") && it.contains(id));
    assert!(is_named && exit.status == Some(1), "{exit:?}");
}

async fn a_404_to_the_first_cancellation_fails(case: &Case) {
    let upstream = system(case, true, false).await;
    on_delete(&upstream, [vec![Absent(404)]]);
    let exit = check(case.jobs(&upstream)).await;
    expect_failure(&exit, &["route of DELETE", "not the system's own id"]);
    expect_named_as_left(&exit, &upstream.bookings()[0].booking_id);
}

async fn a_404_in_the_cleanup_fails(case: &Case) {
    let upstream = system(case, true, false).await;
    on_delete(&upstream, [vec![Answer], vec![Absent(404)]]);
    let exit = check(case.jobs(&upstream)).await;
    expect_named_as_left(&exit, &upstream.bookings()[1].booking_id);
    assert_eq!(exit.stderr.matches("may be left").count(), 1, "{exit:?}");
}

async fn a_system_that_deletes_its_rows_or_answers_410_passes(case: &Case) {
    for script in [vec![Answer], vec![Book, Absent(410)]] {
        let upstream = system(case, true, false).await;
        on_delete(&upstream, [script]);
        let exit = check(case.jobs(&upstream)).await;
        exit.expect_success();
        assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
    }
}

async fn without_lookups_the_ids_to_verify_are_listed(case: &Case) {
    for miss in [Raw(204, "text/plain", &[], String::new()), Absent(410)] {
        let upstream = system(case, true, false).await;
        on_delete(&upstream, [vec![miss]]);
        let exit = check(case.jobs(&upstream)).await;
        let ids = Vec::from_iter(upstream.bookings().into_iter().map(|it| it.booking_id));
        let listed = format!("these ids are cancelled: {}, {}.", ids[0], ids[1]);
        assert!(exit.expect_success().stdout.contains(&listed), "{exit:?}");
        assert!(!exit.stdout.contains("no booking is left"), "{exit:?}");
    }
}

async fn a_404_passes_if_lookups_show_the_cancellation(case: &Case) {
    let upstream = system(case, true, true).await;
    on_delete(&upstream, [vec![Book, Absent(404)]]);
    let exit = check(case.jobs(&upstream)).await;
    assert!(exit.expect_success().stdout.contains("hides cancelled bookings (duty 8)"), "{exit:?}");
}

async fn every_booking_of_one_reference_is_named(case: &Case) {
    // The case does not know this system, because it would fail for the second booking.
    let upstream = Upstream::start(false, true).await;
    let exit = check(case.jobs(&upstream).set("BOOKING_IDEMPOTENT", true)).await;
    expect_failure(&exit, &["its first booking", "BOOKING_IDEMPOTENT=false"]);
    let bookings = upstream.bookings();
    assert_eq!(bookings.len(), 2);
    bookings.iter().for_each(|booking| expect_named_as_left(&exit, &booking.booking_id));
    check(case.jobs(&upstream).set("BOOKING_IDEMPOTENT", false)).await.expect_success();
}

async fn a_repetition_with_an_unknown_outcome_may_leave_a_booking(case: &Case) {
    let upstream = system(case, true, true).await;
    upstream.on_post(&item(), [vec![Answer], vec![Status(500)]]);
    let exit = check(case.jobs(&upstream)).await;
    expect_named_as_left(&exit, &upstream.bookings()[0].reference);
    expect_named_as_left(&exit, "a second one with another id");
}

async fn a_concurrent_copy_with_an_unknown_outcome_is_not_proven(case: &Case) {
    for (reply, is_proven) in [(Status(500), false), (Half, false), (Busy(409, "1"), true)] {
        let upstream = system(case, true, true).await;
        upstream.on_post(&item(), std::iter::repeat_n(vec![Answer], 4).chain([vec![reply]]));
        let exit = check(case.jobs(&upstream)).await;
        let says = |text: &str| exit.expect_success().stdout.contains(text);
        assert_eq!(says("no booking is left"), is_proven, "{exit:?}");
        assert_eq!(says("\nOK: "), is_proven, "{exit:?}");
        assert_eq!(says("NOT PROVEN: that two concurrent copies"), !is_proven, "{exit:?}");
        let reference = &upstream.bookings()[1].reference;
        assert_eq!(says(&format!("{reference} may be left")), !is_proven, "{exit:?}");
    }
}

async fn a_cancellation_by_the_systems_own_id_gets_advice(case: &Case) {
    for response in [Absent(404), Status(422)] {
        let upstream = system(case, true, true).await;
        on_delete(&upstream, [vec![response]]);
        expect_failure(&check(case.jobs(&upstream)).await, &["not the system's own id"]);
    }
}

async fn a_refused_repetition_gets_advice(case: &Case) {
    let upstream = system(case, true, true).await;
    upstream.on_post(&item(), [vec![Answer], vec![Refuse(409, "duplicate")]]);
    let exit = check(case.jobs(&upstream)).await;
    expect_failure(&exit, &["its first booking", "BOOKING_IDEMPOTENT=false"]);
}

async fn a_lookup_that_never_finds_gets_advice(case: &Case) {
    let upstream = system(case, true, false).await;
    upstream.on_change([vec![Absent(404)]]);
    let exit = check(case.jobs(&upstream).set("BOOKING_LOOKUP", true)).await;
    expect_failure(&exit, &["not the system's own id", "BOOKING_LOOKUP=false, and check again"]);
    expect_named_as_left(&exit, &upstream.bookings()[0].booking_id);

    upstream.on_lookup([vec![Refuse(422, "not an integer")]]);
    let exit = check(case.jobs(&upstream).set("BOOKING_LOOKUP", true)).await;
    expect_failure(&exit, &["not the system's own id"]);
}

async fn without_lookups_only_a_unique_constraint_may_claim_deduplication(case: &Case) {
    for deduplicates in [true, false] {
        let upstream = system(case, deduplicates, false).await;
        upstream.on_change([vec![Absent(404)]]);
        let exit = check(case.jobs(&upstream).set("BOOKING_LOOKUP", true)).await;
        expect_failure(&exit, &["not the system's own id", "BOOKING_LOOKUP=false"]);
        for advice in ["BOOKING_IDEMPOTENT=false", "unique constraint"] {
            assert_eq!(exit.stderr.contains(advice), deduplicates, "{}", exit.stderr);
        }
    }
}

async fn each_duty_is_tested_or_named_as_not_verified(case: &Case) {
    const PAGE: &str = include_str!("../../../../docs/connect/protocol.md");
    let section =
        PAGE.split("\n## ").find(|it| it.starts_with("What your system must do")).unwrap();
    let numbers = section.lines().filter_map(|line| line.split_once(". ")?.0.parse::<u8>().ok());
    let duties = Vec::from_iter(numbers.map(|number| format!("duty {number}")));
    assert!(duties.len() >= 13, "{duties:?}");
    for (is_best, expected) in [(true, &["duty 9"][..]), (false, &[])] {
        let upstream = system(case, is_best, is_best).await;
        if !is_best {
            upstream.on_change([vec![Status(422)], vec![Answer]]);
        }
        let exit = check(case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", is_best)).await;
        let (verdict, open) = exit.expect_success().stdout.split_once("Not verified:").unwrap();
        let tested = verdict.lines().find_map(|line| line.strip_prefix("Tested in full: "));
        let tested =
            Vec::from_iter(tested.iter().flat_map(|it| it.split([',', '('])).map(str::trim));
        for duty in &duties {
            let is_open = open.contains(&format!("\n- {duty}, in your code: that "));
            let is_tested = tested.contains(&duty.as_str());
            assert_eq!(is_tested, expected.contains(&duty.as_str()), "{duty}: {exit:?}");
            assert_ne!(is_tested, is_open, "{duty}: {exit:?}");
        }
    }
}

async fn a_system_that_ignores_the_key_of_a_change_earns_no_deduplication(case: &Case) {
    for looks_up in [true, false] {
        let upstream = case.upstream_with(true, looks_up).await;
        let exit = check(case.jobs(&upstream)).await;
        expect_failure(&exit, &["has undone a later change", "store the Idempotency-Key"]);
        assert!(upstream.bookings().iter().all(|booking| booking.cancelled));

        let exit = check(case.jobs(&upstream).set("BOOKING_IDEMPOTENT", false)).await;
        let stdout = &exit.expect_success().stdout;
        assert!(stdout.contains("misses duty 9") && !stdout.contains("seems"), "{stdout}");
        assert!(!stdout.contains("Tested in full"), "{stdout}");
    }
}

async fn a_stored_response_to_a_repeated_change_passes_but_a_refusal_fails(case: &Case) {
    for (reply, passes) in [(Showing(json!({"note": FIRST_NOTE})), true), (Status(409), false)] {
        let upstream = system(case, true, false).await;
        upstream.on_change(std::iter::repeat_n(vec![Answer], 6).chain([vec![reply], vec![Answer]]));
        let exit = check(case.jobs(&upstream)).await;
        assert_eq!(exit.stdout.contains("IDEMPOTENT=true BOOKING_PARTIAL"), passes, "{exit:?}");
        assert_eq!(exit.stderr.contains("a repeated PATCH gave a refusal"), !passes, "{exit:?}");
    }
}

async fn a_system_that_books_again_after_a_cancellation_earns_no_deduplication(case: &Case) {
    let second_row = Raw(201, "application/json", &[], json!({"booking_id": "BK-2"}).to_string());
    for (reply, left) in [(second_row, "BK-2"), (Status(500), "a second one")] {
        let upstream = system(case, true, true).await;
        upstream.on_post(&item(), [vec![Answer], vec![Answer], vec![reply], vec![Answer]]);
        let exit = check(case.jobs(&upstream)).await;
        expect_failure(&exit, &["a repeated POST after the cancellation"]);
        expect_named_as_left(&exit, left);
    }
}

/// The booking keeps its id, so only a lookup or a change shows that it is active again.
async fn a_revived_booking_earns_no_deduplication(case: &Case) {
    for looks_up in [true, false] {
        let upstream = system(case, true, looks_up).await;
        upstream.on_post(&item(), [vec![Answer], vec![Answer], vec![Barrier("revived"), Answer]]);
        let revive = async {
            let third = async || upstream.posts(&item()).into_iter().nth(2);
            let reference =
                eventually("the last copy arrives", third).await.body["reference"].clone();
            upstream.edit(reference.as_str().unwrap(), |booking| booking.cancelled = false);
            upstream.open_barrier("revived");
        };
        let (exit, ()) = tokio::join!(check(case.jobs(&upstream)), revive);
        expect_failure(&exit, &["after the cancellation has booked again"]);
        assert!(upstream.bookings()[0].cancelled);
    }
}

async fn a_declared_setting_that_cannot_be_verified_is_no_ok(case: &Case) {
    let shows_nothing = vec![vec![Book, Raw(204, "text/plain", &[], String::new())]];
    let refuses_a_second_note = [Answer, Answer, Status(422), Answer].map(|step| vec![step]).into();
    for (scripts, setting) in
        [(shows_nothing, "BOOKING_PARTIAL_PATCH"), (refuses_a_second_note, "BOOKING_IDEMPOTENT")]
    {
        for is_declared in [true, false] {
            let upstream = system(case, true, false).await;
            upstream.on_change(scripts.clone());
            let exit = check(case.jobs(&upstream).set(setting, is_declared)).await;
            let stdout = &exit.expect_success().stdout;
            assert_eq!(stdout.contains("\nOK: "), !is_declared, "{stdout}");
            let doubt = format!("\nNOT PROVEN: {setting}=true");
            assert_eq!(stdout.contains(&doubt), is_declared, "{stdout}");
            let earned = stdout.lines().last().unwrap();
            assert!(earned.contains(&format!("{setting}=false")), "{stdout}");
        }
    }
}

async fn a_run_without_deduplication_shows_the_way_and_does_not_award_it(case: &Case) {
    let upstream = system(case, true, true).await;
    let program = || {
        let program = case.jobs(&upstream).set("BOOKING_IDEMPOTENT", false);
        program.set("BOOKING_TIMEOUT", "10s").set("ABSENT_AFTER", "60s")
    };
    let exit = check(program()).await;
    let stdout = &exit.expect_success().stdout;
    for text in ["seems to deduplicate", "a wait of 280 s", "1. Confirm in your schema"] {
        assert!(stdout.contains(text), "{text}: {stdout}");
    }
    assert!(stdout.ends_with("BOOKING_IDEMPOTENT=false BOOKING_PARTIAL_PATCH=true\n"), "{stdout}");
    assert_eq!(upstream.posts(&item()).len(), 1);

    let advice = stdout.lines().find(|line| line.starts_with("2. ")).unwrap();
    let option = advice.split('`').nth(3).unwrap().split(' ');
    let words = ["booking", "check", "--book", "ROOM"].into_iter().chain(option);
    let exit = program().arguments(words).run().await;
    let earned = "BOOKING_IDEMPOTENT=true BOOKING_PARTIAL_PATCH=true\n";
    assert!(exit.expect_success().stdout.ends_with(earned), "{exit:?}");
}

async fn a_server_says_at_its_start_what_its_setup_lacks(case: &Case) {
    for (deduplicates, changes) in [(true, true), (true, false), (false, true), (false, false)] {
        let upstream = system(case, deduplicates, true).await;
        let case = Case::new(case.engine).await;
        let service = case.api(&upstream).set("BOOKING_PARTIAL_PATCH", changes).start().await;
        let log = service.output();
        let line = log.lines().find(|line| line.starts_with("Limited ")).unwrap_or_default();
        let says = ["no deduplication", "no changes", "booking check"].map(|it| line.contains(it));
        assert_eq!(says, [!deduplicates, !changes, !(deduplicates && changes)], "{log}");
        drop(service);
        case.verify_and_remove().await;
    }
}

async fn a_404_without_json_names_both_causes(case: &Case) {
    let causes = ["status 404", "the route /bookings/{reference}", "BOOKING_LOOKUP=false"];
    let (upstream, service) = case.start_service().await;
    upstream.on_lookup([vec![Page(404)]]);
    expect_failure(&check(case.jobs(&upstream)).await, &causes);

    let body = case.body();
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    upstream.on_lookup([vec![Page(404)], vec![Answer]]);
    service.settle(&case.key(), &body).await.expect_reserved();
    let line = eventually("the lookup is logged", async || {
        service.log().lines().find(|line| line.contains(causes[0])).map(str::to_owned)
    })
    .await;
    assert!(causes.iter().all(|cause| line.contains(cause)), "{line}");
}

async fn a_404_to_a_change_names_the_route(case: &Case) {
    for (reply, names_route) in [(Status(404), true), (Status(422), false)] {
        let upstream = system(case, true, true).await;
        upstream.on_change([vec![reply], vec![Answer]]);
        let exit = check(case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", false)).await;
        let stdout = &exit.expect_success().stdout;
        assert_eq!(stdout.contains("check the route of PATCH"), names_route, "{stdout}");
        assert!(stdout.ends_with("BOOKING_PARTIAL_PATCH=false\n"), "{stdout}");
    }
}

async fn a_patch_that_replaces_all_fields_passes_with_the_remedy(case: &Case) {
    const TIMES: &str = r#"{"starts_at":"2090-05-01T10:00:00Z","ends_at":"2090-05-01T11:00:00Z"}"#;
    for (looks_up, with) in [(true, "{}"), (true, TIMES), (false, "{}"), (false, TIMES)] {
        let upstream = system(case, false, looks_up).await;
        upstream.on_change([vec![EraseAbsent, Answer]]);
        let check = |is_on: bool| {
            let program = case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", is_on);
            program.arguments(["booking", "check", "--book", "ROOM", "--with", with]).run()
        };
        let exit = check(false).await;
        let stdout = &exit.expect_success().stdout;
        for text in ["\nOK: ", "cannot change a booking", "update only those in its body"] {
            assert!(stdout.contains(text), "{text}: {stdout}");
        }
        assert!(stdout.ends_with("BOOKING_PARTIAL_PATCH=false\n"), "{stdout}");
        expect_failure(&check(true).await, &["keeps absent ones"]);
        assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
        let changes = upstream.requests("PATCH");
        assert!(changes.iter().all(|it| it.body.as_object().unwrap().len() == 2), "{changes:?}");
    }
}

async fn only_a_system_that_keeps_absent_fields_earns_partial_patches(case: &Case) {
    let erased_note = Showing(json!({"quantity": 2, "note": null}));
    for (alone, earns) in [
        ([Answer, Answer], true),
        ([Status(400), Answer], false),
        ([Showing(json!({"quantity": 0, "note": FIRST_NOTE})), Answer], false),
        ([Answer, erased_note], false),
    ] {
        for is_on in [false, true] {
            let upstream = system(case, false, true).await;
            let scripts = alone.clone().into_iter().chain([Answer]);
            upstream.on_change(scripts.map(|step| vec![step]));
            let exit = check(case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", is_on)).await;
            if is_on && !earns {
                expect_failure(&exit, &["keeps absent ones"]);
            } else {
                let settings = "BOOKING_LOOKUP=true BOOKING_IDEMPOTENT=false BOOKING_PARTIAL_PATCH";
                let stdout = &exit.expect_success().stdout;
                assert!(stdout.ends_with(&format!("{settings}={earns}\n")), "{alone:?} {stdout}");
            }
            assert_eq!(upstream.requests("PATCH")[0].body.as_object().unwrap().len(), 2);
            assert!(upstream.bookings()[0].cancelled);
        }
    }
}

async fn a_change_that_the_system_never_shows_is_not_verified(case: &Case) {
    let upstream = system(case, false, false).await;
    let quantities = [1, 1, 1, 1, 2].map(|quantity| vec![Showing(json!({"quantity": quantity}))]);
    upstream.on_change(quantities);
    let exit = check(case.jobs(&upstream).set("BOOKING_PARTIAL_PATCH", false)).await;
    let (_, not_verified) = exit.expect_success().stdout.split_once("Not verified:").unwrap();
    assert!(not_verified.contains("a change of the note: the system never shows it"), "{exit:?}");
    assert!(!not_verified.contains("a change of the quantity"), "{exit:?}");
    assert!(not_verified.ends_with("BOOKING_PARTIAL_PATCH=false\n"), "{exit:?}");
}

async fn a_redirect_gets_a_hint(case: &Case) {
    let upstream = system(case, true, true).await;
    upstream.on_post(&item(), [vec![Redirect(307, "/bookings/".into())]]);
    expect_failure(&check(case.jobs(&upstream)).await, &["status 307", "trailing slash"]);
    upstream.on_lookup([vec![Redirect(301, "/bookings/x/".into())]]);
    expect_failure(&check(case.jobs(&upstream)).await, &["status 301", "trailing slash"]);
}

async fn a_url_that_ends_in_bookings_gets_a_hint(case: &Case) {
    const HINT: &str = "BOOKING_URL ends in /bookings";
    let upstream = system(case, true, true).await;
    let program = || case.jobs(&upstream).set("BOOKING_URL", upstream.url() + "/bookings/");
    let passed = check(program()).await;
    assert!(!format!("{:?}", passed.expect_success()).contains(HINT));
    assert!(program().arguments(["booking", "check"]).run().await.stdout.contains(HINT));
    upstream.on_post(&item(), [vec![Status(404)]]);
    expect_failure(&check(program()).await, &[HINT]);
}

async fn a_lookup_that_lags_hides_no_undone_change(case: &Case) {
    let upstream = system(case, true, true).await;
    upstream.on_lookup([vec![Answer], vec![Delay(2000), Answer], vec![Answer]]);
    let no_content = vec![Raw(204, "text/plain", &[], String::new())];
    let changes = std::iter::repeat_n(vec![Answer], 6);
    upstream.on_change(changes.chain([no_content.clone(), no_content, vec![Answer]]));
    let show_late = async {
        let last = async || upstream.requests("PATCH").into_iter().nth(7);
        let reference = eventually("the last change arrives", last).await.body["reference"].clone();
        sleep_ms(300).await;
        upstream.edit(reference.as_str().unwrap(), |it| it.details["note"] = FIRST_NOTE.into());
    };
    let (exit, ()) = tokio::join!(check(case.jobs(&upstream)), show_late);
    expect_failure(&exit, &["has undone a later change"]);
}

async fn a_patch_that_erases_the_guest_earns_no_changes(case: &Case) {
    let upstream = system(case, false, true).await;
    upstream.on_change([vec![Barrier("erased"), Answer], vec![Answer]]);
    let erase = async {
        let change =
            eventually("a change arrives", async || upstream.requests("PATCH").pop()).await;
        let reference = change.body["reference"].as_str().unwrap();
        upstream.edit(reference, |booking| booking.details["reserved_by"] = Value::Null);
        upstream.open_barrier("erased");
    };
    let (exit, ()) = tokio::join!(check(case.jobs(&upstream)), erase);
    expect_failure(&exit, &["no longer shows its `reserved_by`"]);
}
