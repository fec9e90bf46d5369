//! Lists with a second page, and conditions that would overlook it.

use super::TutorialFile::Search;
use super::{
    BY_ROOM, COMPLETE, LISTED, LITERAL, OwnSystem, end_in_flight_window, expect_failure,
    expect_log, request,
};
use crate::support::prelude::*;

tests!(sqlite [
    a_further_page_overrules_a_literal_complete,
    a_literal_complete_is_doubted_while_the_system_is_empty,
    an_ignored_filter_is_logged,
    no_condition_overlooks_the_second_page,
    conditions_that_were_right_keep_their_results,
]);

async fn a_further_page_overrules_a_literal_complete(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let edits = [LISTED, BY_ROOM, LITERAL];
    let service = system.program("api", &edits).start().await;
    let book = async || service.post(&case.key(), &request()).await.expect_reserved().id();
    let ids = [book().await, book().await, book().await];
    case.age_reservations().await;
    service.delete(&ids[2]).await.expect_problem(503, "booking-system-unavailable");
    expect_log(&service, "`find.rules.complete` is always true, but `count`").await;
    expect_failure(&system.run("booking check", &edits).await, "shows a further page");
    service.delete(&ids[0]).await.expect_no_content();

    system.kill_during(&service, service.post(&case.key(), &request())).await;
    for _ in 0..2 {
        assert_eq!(system.cron(&edits).await.pop().unwrap(), "outcome_unknown");
        end_in_flight_window(case).await;
    }
    system.state().rows.remove(0);
    assert_eq!(system.cron(&edits).await.pop().unwrap(), "completed");
}

async fn a_literal_complete_is_doubted_while_the_system_is_empty(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let edits = [LISTED, BY_ROOM, LITERAL];
    for command in ["booking check", "booking check --book A"] {
        let checked = system.run(command, &edits).await;
        let last = checked.expect_success().stdout.lines().last().unwrap();
        assert!(last.starts_with("NOT PROVEN: line ") && last.contains("book twice"), "{last}");
    }
    expect_log(&system.program("api", &edits).start().await, "a second page would book twice")
        .await;
    for edit in [BY_ROOM, LITERAL] {
        let checked = system.run("booking check", &[LISTED, edit]).await;
        assert!(!checked.expect_success().stdout.contains("book twice"), "{checked:?}");
    }
}

async fn an_ignored_filter_is_logged(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_other_bookings(1);
    let service = system.program("api", &[LISTED, LITERAL]).start().await;
    expect_log(&service, "ignores the filter").await;
}

impl OwnSystem<'_> {
    /// Returns what the check says if this `complete` proves no absence.
    async fn objection_to(&self, complete: &str, rows: usize) -> Option<String> {
        self.state().hides_count = true;
        self.set_other_bookings(rows);
        let exit = self.run("booking check", &[LISTED, BY_ROOM, (COMPLETE, complete)]).await;
        (exit.status != Some(0)).then_some(exit.stderr)
    }
}

async fn no_condition_overlooks_the_second_page(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let mut overlooked = Vec::new();
    for (complete, says) in [
        (COMPLETE, "more pages"),
        ("headers['x-has-more'] != true", "more pages"),
        ("not headers['x-more'] == true", "another word"),
        ("headers['x-offset'] + headers['x-limit'] >= headers['x-total']", "joins texts"),
        ("headers['x-offset'] * 2 >= headers['x-total']", "repeats one"),
        ("body | length <= 1", "the same list as `rows`"),
    ] {
        if !system.objection_to(complete, 5).await.is_some_and(|said| said.contains(says)) {
            overlooked.push(complete);
        }
    }
    assert_eq!(overlooked, [""; 0]);
}

async fn conditions_that_were_right_keep_their_results(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    for complete in [
        "headers['x-has-more'] != true and headers['x-has-more'] == 'false'",
        "headers['x-offset'] + headers['x-limit'] >= headers['x-total']",
        "headers['x-offset'] | int * 2 >= headers['x-total']",
        "headers['x-offset'] + '/' + headers['x-total'] == '1/2'",
        "headers['x-total'] is string and headers['x-total'] | length == 1",
        "body | length == 0 or body.results[0] | length == 2",
    ] {
        assert_eq!(system.objection_to(complete, 2).await, None, "{complete}");
    }
}
