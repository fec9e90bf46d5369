//! The signs of a further page that frameworks send, beside a `complete` that only counts rows.

use super::TutorialFile::Search;
use super::{BY_ROOM, COMPLETE, LISTED, LITERAL, OwnSystem, expect_failure, expect_log, request};
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(sqlite [
    the_check_prints_an_expression_that_tells_the_last_page,
    the_expression_for_link_reads_the_relation_and_not_the_url,
    a_null_field_counts_except_in_a_search_by_reference,
    a_next_link_with_a_total_overrules_a_count_of_rows,
    a_next_link_alone_is_warned_about_once,
    an_unpaged_list_with_a_larger_total_can_say_so,
    the_tutorial_takes_no_empty_page_with_a_next_link_for_the_last,
]);

const COUNTS_ROWS: &str = "body.results | length < 100";

impl OwnSystem<'_> {
    fn set_paging(&self, fields: Value, link: &'static str) {
        let mut state = self.state();
        state.hides_count = true;
        state.paging = Some(fields);
        state.link = link;
    }

    async fn check_list_by_room(&self, complete: &str) -> Exit {
        self.run("booking check", &[LISTED, BY_ROOM, (COMPLETE, complete)]).await
    }
}

/// The expression that a passed check advises.
fn advice(checked: &Exit) -> Option<&str> {
    let last = checked.expect_success().stdout.lines().last()?.strip_prefix("NOT PROVEN: ")?;
    last.split_once("complete = \"= ")?.1.strip_suffix("\".")
}

async fn the_check_prints_an_expression_that_tells_the_last_page(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    for (first_page, link, last_page) in [
        (json!({}), "</?page=2>; rel=\"next\"", json!({})),
        (json!({"next": "/2"}), "", json!({"next": null})),
        (json!({"last": false}), "", json!({"last": true})),
        (json!({"page": {"totalPages": 2}}), "", json!({"page": {"totalPages": 0}})),
        (json!({"next_page_url": "/2"}), "", json!({"next_page_url": null})),
        (json!({"links": {"next": "/2"}}), "", json!({})),
        (json!({"_links": {"next": {"href": "/2"}}}), "", json!({"_links": {}})),
        (json!({"@odata.nextLink": "/2"}), "", json!({})),
        (json!({"d": {"__next": "/2"}}), "", json!({"d": {}})),
        (json!({"nextPageToken": "2"}), "", json!({"nextPageToken": ""})),
    ] {
        system.set_paging(first_page, link);
        let checked = system.check_list_by_room(COUNTS_ROWS).await;
        let complete = advice(&checked).expect(&checked.stdout);
        expect_failure(&system.check_list_by_room(complete).await, "more pages");
        system.set_paging(last_page, "</docs>; rel=\"help\"");
        assert_eq!(advice(&system.check_list_by_room(complete).await), None, "{complete}");
    }
}

async fn the_expression_for_link_reads_the_relation_and_not_the_url(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({}), "</nextcloud/b?page=1>; rel=\"first\"");
    let checked = system.check_list_by_room(COUNTS_ROWS).await;
    let complete = advice(&checked).expect(&checked.stdout);
    assert_eq!(advice(&system.check_list_by_room(complete).await), None);
    for link in [
        "</nextcloud/b?page=2>;REL=Next,</nextcloud/b>;rel=first",
        "</b?page=2>; rel=\"next last\"",
        "</b?page=2>; rel = 'next';title=more",
    ] {
        system.set_paging(json!({}), link);
        expect_failure(&system.check_list_by_room(complete).await, "more pages");
    }
}

async fn a_null_field_counts_except_in_a_search_by_reference(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({"next": null}), "");
    let by_room = system.run("booking check --book A", &[BY_ROOM, (COMPLETE, COUNTS_ROWS)]).await;
    assert_eq!(advice(&by_room), Some("not (body.next | default(none))"));
    assert_eq!(advice(&system.run("booking check", &[(COMPLETE, COUNTS_ROWS)]).await), None);
}

async fn a_next_link_with_a_total_overrules_a_count_of_rows(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({"links": {"next": "/2"}, "meta": {"total": 3}}), "");
    // In an empty search by reference, the total may count the whole system.
    system.run("booking check", &[(COMPLETE, COUNTS_ROWS)]).await.expect_success();
    expect_failure(&system.check_list_by_room(COUNTS_ROWS).await, "shows a further page");
    system.set_other_bookings(2);
    let service = system.program("api", &[BY_ROOM, (COMPLETE, COUNTS_ROWS)]).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    case.age_reservations().await;
    service.delete(&id).await.expect_problem(503, "booking-system-unavailable");
    expect_log(&service, "`body.links.next` with the total").await;
    system.check_list_by_room("true").await.expect_success();
}

async fn a_next_link_alone_is_warned_about_once(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({"next": "/always", "count": 1}), "");
    let service = system.program("api", &[BY_ROOM, (COMPLETE, COUNTS_ROWS)]).start().await;
    for _ in 0..2 {
        let id = service.post(&case.key(), &request()).await.expect_reserved().id();
        // Staff delete our booking.
        system.set_other_bookings(1);
        case.age_reservations().await;
        service.delete(&id).await.expect_no_content();
    }
    service.terminate();
    service.wait_for_exit().await;
    assert_eq!(service.log().matches("not (body.next | default(none))").count(), 1);
}

async fn an_unpaged_list_with_a_larger_total_can_say_so(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({"total": 50}), "");
    system.set_other_bookings(1);
    let literal = system.run("booking check", &[LISTED, BY_ROOM, LITERAL]).await;
    expect_failure(&literal, "complete = \"= true\"");
    for complete in ["true", COUNTS_ROWS] {
        assert_eq!(advice(&system.check_list_by_room(complete).await), None);
    }
}

async fn the_tutorial_takes_no_empty_page_with_a_next_link_for_the_last(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    system.set_paging(json!({"next": "/2"}), "");
    expect_failure(&system.run("booking check", &[]).await, "more pages");
}
