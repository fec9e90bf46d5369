//! Lists that hide their further pages from a plausible `complete`. The check measures their size,
//! and its advice is copied as printed.

use std::sync::{Arc, Mutex};

use chrono::{DateTime, SecondsFormat, TimeDelta};

use super::TutorialFile::Search;
use super::{
    BY_ROOM, COMPLETE_FIELD, LISTED, advised_line, end_in_flight_window, expect_unsettled_request,
    request,
};
use crate::common::mock;
use crate::common::wire::{HttpConnection, Message, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

tests!(sqlite [
    a_silently_capped_array_books_once: "slow",
    odata_with_top_books_once: "slow",
    a_laravel_paginator_inside_data_books_once: "slow",
    has_more_books_once: "slow",
    a_total_above_the_page_size_books_once: "slow",
    the_line_keeps_a_condition_of_the_file_and_always_offers_the_sign,
    a_whole_list_keeps_the_count_of_the_file: "slow",
    fewer_than_five_rows_give_no_count,
    a_failed_probe_ends_the_search_and_not_the_check,
    a_list_without_pages_and_a_search_by_reference_are_not_probed,
    a_sorted_list_is_complete_once_it_has_passed_the_period: "slow",
    the_item_of_book_is_probed,
    a_filter_in_rows_does_not_shrink_the_page: "slow",
    a_count_of_filtered_rows_is_doubted_although_it_rejects_the_list,
    rows_that_hide_their_list_get_no_line,
    a_misspelt_filter_books_once: "slow",
    the_probes_leave_the_rate_limit_to_the_booking,
    our_own_booking_causes_no_probe,
    no_probe_follows_a_signal,
]);

const PAGE_SIZE: usize = 10;
/// Thirty other guests have booked this day. Days count from today.
const BUSY_DAY: i64 = 20;
const QUIET_DAY: i64 = 60;
const COUNTS_ROWS: &str = "complete = \"= body | length < 100\"";
const FILTERED: (&str, &str) = ("rows = \"= body\"", "rows = \"= body | without('cancelled')\"");
const PROBES: &str = "Looking for the end of a page";

#[derive(Clone, Copy)]
enum Shape {
    Array,
    OData,
    WrappedLaravel,
    HasMore,
    NextToken,
    /// Has a field for the next link, but cuts its lists without one.
    UnusedNextLink,
}

impl Shape {
    const fn rows(self) -> &'static str {
        match self {
            Self::Array => "body",
            Self::OData => "body.value",
            Self::WrappedLaravel => "body.data.data",
            Self::HasMore | Self::NextToken => "body.data",
            Self::UnusedNextLink => "body.results",
        }
    }

    fn page(self, rows: &[&Value]) -> Value {
        let (page, has_more) = (&rows[..rows.len().min(PAGE_SIZE)], rows.len() > PAGE_SIZE);
        match self {
            Self::Array => json!(page),
            // The client has asked for no more than `$top`, so there is no next link.
            Self::OData => json!({"value": page}),
            Self::WrappedLaravel => json!({"data": {
                "data": page, "next_page_url": has_more.then_some("/?page=2"), "total": rows.len()
            }}),
            Self::HasMore => json!({"data": page, "has_more": has_more}),
            Self::UnusedNextLink => json!({"next": null, "previous": null, "results": page}),
            Self::NextToken => {
                json!({"data": page, "nextPageToken": if has_more { "2" } else { "" }, "partial": false})
            }
        }
    }
}

struct State {
    shape: Shape,
    rows: Vec<Value>,
    loses_next_response: bool,
    /// A search that reaches beyond this day gets 400.
    last_searchable_day: i64,
    searches: usize,
    /// The system answers so many more requests, and then sends 429.
    quota: usize,
    /// Searches lag, and show no booking.
    hides_rows: bool,
}

fn day(from_today: i64) -> String {
    let now = DateTime::UNIX_EPOCH + std::time::UNIX_EPOCH.elapsed().unwrap();
    (now + TimeDelta::days(from_today)).to_rfc3339_opts(SecondsFormat::Secs, true)
}

impl State {
    /// Returns the status, the body and the total.
    fn respond(&mut self, request: &Message) -> (u16, Value, usize) {
        let words = Vec::from_iter(request.start_line.split(' '));
        if !words[1].starts_with("/bookings/") {
            return (404, json!({}), 0);
        }
        let Some(quota) = self.quota.checked_sub(1) else { return (429, json!({}), 0) };
        self.quota = quota;
        if words[0] == "POST" {
            let sent = serde_json::from_slice(&request.body).unwrap();
            let row = changed(&sent, json!({"id": self.rows.len(), "cancelled": false}));
            self.rows.push(row.clone());
            return (if std::mem::take(&mut self.loses_next_response) { 502 } else { 201 }, row, 1);
        }
        if words[0] == "DELETE" {
            self.rows.retain(|row| words[1] != format!("/bookings/{}/", row["id"]));
            return (200, json!({}), 0);
        }
        self.searches += 1;
        let parameter = |name: &str| {
            words[1].split(['?', '&']).find_map(|it| it.strip_prefix(name)?.strip_prefix('='))
        };
        let period = parameter("from").unwrap()..=parameter("to").unwrap();
        if **period.end() > day(self.last_searchable_day)[..10] {
            return (400, json!({"detail": "The period is too long."}), 0);
        }
        let is_equal = |row: &Value, name: &str| parameter(name).is_none_or(|it| row[name] == it);
        let found = Vec::from_iter(self.rows.iter().filter(|row| {
            !self.hides_rows
                && is_equal(row, "room")
                && is_equal(row, "reference")
                && period.contains(&&row["from"].as_str().unwrap()[..10])
        }));
        (200, self.shape.page(&found), found.len())
    }
}

async fn serve(state: Arc<Mutex<State>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let (status, body, total) = state.lock().unwrap().respond(&request);
        let headers = [("X-Total-Count", &*total.to_string())];
        let reply = response(status, "application/json", &headers, body.to_string().as_bytes());
        let _ = wire.write(&reply).await;
    }
}

/// A system that lists the bookings of a room and a period, in pages of ten.
struct PagedSystem {
    state: Arc<Mutex<State>>,
    port: u16,
}

impl PagedSystem {
    async fn start(shape: Shape) -> Self {
        let state = Arc::new(Mutex::new(State {
            shape,
            rows: Vec::new(),
            loses_next_response: false,
            last_searchable_day: 1000,
            searches: 0,
            quota: usize::MAX,
            hides_rows: false,
        }));
        Self { port: mock::serve(&state, serve).await, state }
    }

    async fn with_a_busy_day(shape: Shape) -> Self {
        let system = Self::start(shape).await;
        system.add_bookings("A", BUSY_DAY, 30);
        system
    }

    fn add_bookings(&self, room: &str, on_day: i64, count: usize) {
        let row = json!({
            "id": "x", "room": room, "from": day(on_day), "guest": "Stranger", "cancelled": false
        });
        self.state.lock().unwrap().rows.extend(vec![row; count]);
    }

    fn cancel_first(&self, count: usize) {
        for row in &mut self.state.lock().unwrap().rows[..count] {
            row["cancelled"] = true.into();
        }
    }

    /// Loses the response to a booking that is not on the first page.
    async fn expect_one_booking(&self, case: &Case, complete: &str, edits: &[(&str, &str)]) {
        let service = self.program(case, "api", complete, edits).start().await;
        self.lose_next_response();
        expect_unsettled_request(case, &service, &case.key(), &request_on(BUSY_DAY)).await;
        assert_eq!(self.our_bookings(), 1);
    }

    fn check_with_booking(&self, case: &Case, edits: &[(&str, &str)]) -> Setup {
        let program = self.program(case, "reservation-ctl", COUNTS_ROWS, edits);
        program.arguments(["booking", "check", "--book", "A"])
    }

    fn our_bookings(&self) -> usize {
        self.state.lock().unwrap().rows.iter().filter(|row| row["guest"] == "taro").count()
    }

    fn lose_next_response(&self) {
        self.state.lock().unwrap().loses_next_response = true;
    }

    fn take_searches(&self) -> usize {
        std::mem::take(&mut self.state.lock().unwrap().searches)
    }

    /// `complete` is the whole field.
    fn program(
        &self,
        case: &Case,
        name: &'static str,
        complete: &str,
        edits: &[(&str, &str)],
    ) -> Setup {
        let shape = self.state.lock().unwrap().shape;
        let rows = format!("rows = \"= {}\"", shape.rows());
        let top = if matches!(shape, Shape::OData) { "query.'$top' = 10" } else { "" };
        let find = format!(
            "[find]\n{top}\nquery.from = \"= window.start | time('%F', 'UTC')\"\n\
             query.to = \"= window.end | time('%F', 'UTC')\""
        );
        let own = [
            LISTED,
            BY_ROOM,
            ("[create]", "[create]\njson.from = '= starts_at'\njson.until = '= ends_at'"),
            ("[find]", &find),
            ("rows = \"= body.results\"", &rows),
            (COMPLETE_FIELD, complete),
        ];
        Search.program(case, name, self.port, &[&own, edits].concat())
    }

    async fn check(&self, case: &Case, complete: &str, edits: &[(&str, &str)]) -> Exit {
        let program = self.program(case, "reservation-ctl", complete, edits);
        let exit = program.arguments(["booking", "check"]).run().await;
        exit.expect_success();
        exit
    }

    /// The `plausible` expression books twice. The check names the page size, and its line does not.
    async fn expect_safe_advice(&self, case: &Case, plausible: &str) -> Exit {
        let plausible = format!("complete = \"= {plausible}\"");
        let checked = self.check(case, &plausible, &[]).await;
        assert!(checked.stdout.contains("which has 10 rows"), "{checked:?}");
        assert!(!checked.stdout.contains("Stranger"), "{checked:?}");
        let advised = advised_line(&checked).expect(&checked.stdout);
        let rechecked = self.check(case, advised, &[]).await;
        assert!(!rechecked.stdout.contains("NOT PROVEN"), "{rechecked:?}");

        let service = self.program(case, "api", advised, &[]).start().await;
        self.lose_next_response();
        service.settle(&case.key(), &request_on(QUIET_DAY)).await.expect_reserved();
        self.lose_next_response();
        expect_unsettled_request(case, &service, &case.key(), &request_on(BUSY_DAY)).await;
        assert_eq!(self.our_bookings(), 2);
        drop(service);

        let case = &Case::new(case.engine).await;
        let service = self.program(case, "api", &plausible, &[]).start().await;
        let (key, body) = (case.key(), request_on(BUSY_DAY));
        self.lose_next_response();
        eventually("the plausible expression books again", async || {
            end_in_flight_window(case).await;
            service.post(&key, &body).await.is_final().then_some(())
        })
        .await;
        assert_eq!(self.our_bookings(), 4);
        checked
    }
}

fn request_on(from_today: i64) -> Value {
    changed(&request(), json!({"starts_at": day(from_today)}))
}

async fn a_silently_capped_array_books_once(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.expect_safe_advice(case, "body | length < 100").await;
}

async fn odata_with_top_books_once(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::OData).await;
    system.expect_safe_advice(case, "not (body['@odata.nextLink'] | default(none))").await;
}

async fn a_laravel_paginator_inside_data_books_once(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::WrappedLaravel).await;
    system.expect_safe_advice(case, "not (body.next_page_url | default(none))").await;
}

async fn has_more_books_once(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::HasMore).await;
    // The quotes must survive the way through the output into the file.
    system.expect_safe_advice(case, r#"not (body[\"hasMore\"] | default(false))"#).await;
}

async fn a_total_above_the_page_size_books_once(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    // The widest search is incomplete, and as long as those that pass for complete.
    system.add_bookings("A", 200, 100);
    let checked = system.expect_safe_advice(case, "headers['x-total-count'] <= 100").await;
    let named = checked.stdout.split_once("Count the bookings of A from ").unwrap().1;
    let date = |text: &str| text[..10].parse::<chrono::NaiveDate>().unwrap();
    assert_eq!((date(&named[14..]) - date(named)).num_days(), 2 * 108);
}

async fn the_line_keeps_a_condition_of_the_file_and_always_offers_the_sign(case: &Case) {
    let system = PagedSystem::start(Shape::NextToken).await;
    system.add_bookings("A", BUSY_DAY, 7);
    let checked = system.check(case, "complete = \"= not body.partial\"", &[]).await;
    let line = advised_line(&checked).unwrap();
    assert!(line.contains("nextPageToken") && line.contains("not body.partial"), "{line}");
    assert!(checked.stdout.contains("copy it without its last `and`"), "{checked:?}");
    let without_count = format!("{}\"", line.rsplit_once(" and ").unwrap().0);
    let rechecked = system.check(case, &without_count, &[]).await;
    assert!(!rechecked.stdout.contains("without its last `and`"), "{rechecked:?}");
}

async fn a_whole_list_keeps_the_count_of_the_file(case: &Case) {
    let system = PagedSystem::start(Shape::UnusedNextLink).await;
    system.add_bookings("A", BUSY_DAY, 7);
    let mut edited = String::new();
    for own in ["(body.results) | length <= 9", "body.results | length < 10"] {
        let checked = system.check(case, &format!("complete = \"= {own}\""), &[]).await;
        let advice = "If you count exactly 7, copy it with your own limit of 10 in place of 7:";
        assert!(checked.stdout.contains(advice), "{checked:?}");
        edited = advised_line(&checked).unwrap().replace('7', "10");
    }
    system.add_bookings("A", BUSY_DAY, 5);
    system.expect_one_booking(case, &edited, &[]).await;
}

async fn fewer_than_five_rows_give_no_count(case: &Case) {
    let system = PagedSystem::start(Shape::Array).await;
    system.add_bookings("A", -300, 4);
    let checked = system.check(case, COUNTS_ROWS, &[]).await;
    assert!(checked.stdout.contains("Not verified: paging"), "{checked:?}");
    assert!(!checked.stdout.contains("NOT PROVEN") && !checked.stdout.contains("length <"));

    system.add_bookings("A", 300, 1);
    let checked = system.check(case, "complete = true", &[]).await;
    assert_eq!(advised_line(&checked), Some("complete = \"= (true) and (body) | length < 5\""));
    assert!(checked.stdout.contains("Unless you count exactly 5, copy"), "{checked:?}");
    assert!(checked.stdout.contains("cancelled bookings, count those too"), "{checked:?}");
    assert!(!checked.stdout.contains("Not verified: paging"), "{checked:?}");
}

async fn a_failed_probe_ends_the_search_and_not_the_check(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.state.lock().unwrap().last_searchable_day = 50;
    let checked = system.check(case, COUNTS_ROWS, &[]).await;
    assert_eq!(checked.stdout.matches("not counted (status 400)").count(), 1, "{checked:?}");
    assert!(advised_line(&checked).unwrap().ends_with("length < 10\""));

    // An expression that fails only on a long list is no finding of a probe either.
    let fails = "complete = \"= body == [] or body.typo\"";
    let checked = system.check(case, fails, &[]).await;
    assert!(checked.stdout.contains("Not verified: paging"), "{checked:?}");
}

async fn a_list_without_pages_and_a_search_by_reference_are_not_probed(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.check(case, COUNTS_ROWS, &[]).await;
    let with_probes = system.take_searches();
    let by_reference = [(BY_ROOM.1, BY_ROOM.0)];
    for (complete, edits) in [("complete = \"= true\"", &[][..]), (COUNTS_ROWS, &by_reference)] {
        let checked = system.check(case, complete, edits).await;
        assert_eq!(system.take_searches(), with_probes - 6);
        assert!(!checked.stdout.contains("NOT PROVEN") && !checked.stdout.contains("paging"));
    }

    // The system ignores this filter, which shows once it returns a row.
    system.add_bookings("A", 7, 1);
    let ignored = [(BY_ROOM.1, "query.ref = '= reference'")];
    assert!(advised_line(&system.check(case, COUNTS_ROWS, &ignored).await).is_some());
}

/// The rules are those of the manual. The system ignores the end of the period, and sorts by start.
async fn a_sorted_list_is_complete_once_it_has_passed_the_period(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    let manual = include_str!("../../../../../docs/reference/mapping-lists.md");
    let first = manual.lines().find(|line| line.contains("| last).from")).unwrap();
    let rules = format!("rules = [{first}\n{{ status = 200, is = \"list\"");
    let edits = [
        ("\"= window.end | time('%F', 'UTC')\"", &*format!("'{}'", &day(900)[..10])),
        ("rules = [{ status = 200, is = \"list\"", &rules),
    ];
    let complete = "complete = \"= body | length < 10\"";
    let checked = system.check(case, complete, &edits).await;
    assert!(!checked.stdout.contains("NOT PROVEN"), "{checked:?}");
    system.expect_one_booking(case, complete, &edits).await;
}

async fn the_item_of_book_is_probed(case: &Case) {
    let system = PagedSystem::start(Shape::Array).await;
    system.add_bookings("B", BUSY_DAY, 30);
    let edits = [("[items.A]", "[items.B]\n[items.A]")];
    assert_eq!(advised_line(&system.check(case, COUNTS_ROWS, &edits).await), None);
    let program = system.program(case, "reservation-ctl", COUNTS_ROWS, &edits);
    let checked = program.arguments(["booking", "check", "--book", "B"]).run().await;
    assert!(checked.expect_success().stdout.contains("Count the bookings of B "), "{checked:?}");
}

async fn a_filter_in_rows_does_not_shrink_the_page(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.cancel_first(2);
    let checked = system.check(case, COUNTS_ROWS, &[FILTERED]).await;
    let line = advised_line(&checked).unwrap();
    system.cancel_first(3);
    system.expect_one_booking(case, line, &[FILTERED]).await;
    assert!(line.ends_with(" and (body) | length < 10\""), "{line}");
    assert!(checked.stdout.contains("including those that `rows` leaves out"), "{checked:?}");
}

/// 0.11.0 has advised this line.
async fn a_count_of_filtered_rows_is_doubted_although_it_rejects_the_list(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.cancel_first(2);
    let old =
        "complete = \"= (body | length < 100) and (body | without('cancelled')) | length < 8\"";
    let checked = system.check(case, old, &[FILTERED]).await;
    let line = advised_line(&checked).expect(&checked.stdout);
    assert!(line.ends_with(" and (body) | length < 10\""), "{line}");
    let respelt = [(FILTERED.0, "rows = \"= body | without('cancelled') | default([])\"")];
    assert_eq!(advised_line(&system.check(case, old, &respelt).await), Some(line));
    let rechecked = system.check(case, line, &[FILTERED]).await;
    assert!(!rechecked.stdout.contains("NOT PROVEN"), "{rechecked:?}");
}

async fn rows_that_hide_their_list_get_no_line(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    let edits = [(FILTERED.0, "rows = \"= body | without('cancelled') if body else []\"")];
    let checked = system.check(case, COUNTS_ROWS, &edits).await;
    assert_eq!(advised_line(&checked), None);
    assert!(checked.stdout.contains("advises no line, because `rows` filters"), "{checked:?}");
    let rechecked = system.check(case, "complete = \"= body | length < 10\"", &edits).await;
    assert!(!rechecked.stdout.contains("NOT PROVEN"), "{rechecked:?}");
}

/// The user counts six bookings of the room, and the check ten rows.
async fn a_misspelt_filter_books_once(case: &Case) {
    let system = PagedSystem::start(Shape::Array).await;
    system.add_bookings("A", BUSY_DAY, 6);
    system.add_bookings("B", BUSY_DAY, 20);
    let misspelt = [("query.room", "query.rom")];
    let checked = system.check(case, COUNTS_ROWS, &misspelt).await;
    let copies = checked.stdout.contains("Unless you count exactly 10, copy the line");
    let complete = advised_line(&checked).filter(|_| copies).unwrap_or(COUNTS_ROWS);
    system.expect_one_booking(case, complete, &misspelt).await;
    assert!(checked.stdout.contains("If you count fewer, also correct the search"), "{checked:?}");
}

async fn the_probes_leave_the_rate_limit_to_the_booking(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    system.state.lock().unwrap().quota = 12;
    let checked = system.check_with_booking(case, &[]).run().await;
    for part in ["It was measured up to the", "(status 429). Repeat the check without --book."] {
        assert!(checked.expect_success().stdout.contains(part), "{checked:?}");
    }
    assert_eq!(system.state.lock().unwrap().rows.len(), 30);

    system.state.lock().unwrap().quota = 12;
    let repeated = system.check(case, COUNTS_ROWS, &[]).await;
    assert!(advised_line(&repeated).unwrap().ends_with("length < 10\""));
    assert!(!repeated.stdout.contains("Not verified: paging"), "{repeated:?}");
}

async fn our_own_booking_causes_no_probe(case: &Case) {
    let system = PagedSystem::with_a_busy_day(Shape::Array).await;
    let checked = system.check_with_booking(case, &[(BY_ROOM.1, BY_ROOM.0)]).run().await;
    assert!(!checked.expect_success().stdout.contains(PROBES), "{checked:?}");
}

async fn no_probe_follows_a_signal(case: &Case) {
    let system = PagedSystem::start(Shape::Array).await;
    system.state.lock().unwrap().hides_rows = true;
    let check = system.check_with_booking(case, &[]).spawn();
    eventually("the check waits", async || check.output().contains("may lag").then_some(())).await;
    check.terminate();
    assert_eq!(check.wait_for_exit().await, Some(1));
    let output = check.output();
    assert!(output.contains("Cleaning up") && !output.contains(PROBES), "{output}");
}
