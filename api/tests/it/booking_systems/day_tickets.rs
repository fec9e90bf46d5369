//! Changes of a reservation without an end, in a system that shows a first and a last day.

use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms};

tests!(sqlite [
    the_quantity_of_a_day_ticket_changes,
    a_change_that_sends_no_start_keeps_the_last_day,
    a_later_last_day_stays_and_an_earlier_one_refuses_the_change,
    a_mapping_that_sends_days_keeps_the_last_day,
    a_whole_time_is_sent_only_if_the_mapping_falls_back_on_the_start,
    a_request_that_cannot_be_built_equals_no_other,
    the_compared_requests_have_all_variables_and_the_token,
    a_move_or_a_cleared_end_sends_no_start_as_the_end,
    a_process_warns_once_if_a_null_end_would_build_another_request,
    a_refused_change_and_a_mapping_that_falls_back_get_no_warning,
    advice_1_keeps_an_end_that_is_read_as_a_whole_time,
    advice_2_moves_the_last_day_with_the_first,
    advice_3_leaves_the_end_to_the_system,
    advice_1_and_3_need_an_end_in_a_move,
    advice_2_and_3_cannot_clear_an_end,
    the_fallback_shortens_the_bookings_that_advice_2_excludes,
    the_omission_shortens_the_booking_that_advice_3_excludes,
]);

fn mapping() -> String {
    MAPPING
        .replace("= row.state", "booked")
        .replace("= starts_at", "= starts_at | time('%F', 'UTC')")
        .replace("= ends_at", "= (ends_at or starts_at) | time('%F', 'UTC')")
        .replace("= row.from", "= row.from | read_time('%F', 'UTC')")
        .replace("= row.until", "= row.until | read_time('%F', 'UTC')")
}

/// Books the 5th at 10:00, lets the system show the first and the last of these `days`, and asks
/// for three places. Expects that the days stay, and returns the status and the booked places.
async fn resize(case: &Case, mapping: &str, days: [&str; 2]) -> (u16, Value) {
    let Ticket { service, rooms, id, case } = &Ticket::book(case, mapping, None).await;
    rooms.set(0, json!({"from": days[0], "until": days[1]}));
    let reply = service.patch(id, &case.key(), "*", &json!({"quantity": 3})).until_final().await;
    let row = rooms.state().rows[0].clone();
    assert_eq!(json!([row["from"], row["until"]]), json!(days));
    (reply.status, row["people"].clone())
}

async fn the_quantity_of_a_day_ticket_changes(case: &Case) {
    assert_eq!(resize(case, &mapping(), ["2099-01-05"; 2]).await, (200, json!(3)));
    assert_eq!(
        resize(case, &mapping(), ["2099-01-07"; 2]).await,
        (200, json!(3)),
        "staff have moved it"
    );
}

async fn a_later_last_day_stays_and_an_earlier_one_refuses_the_change(case: &Case) {
    assert_eq!(resize(case, &mapping(), ["2099-01-05", "2099-01-06"]).await, (200, json!(3)));
    assert_eq!(resize(case, &mapping(), ["2099-01-05", "2099-01-04"]).await, (422, json!(2)));
}

async fn a_change_that_sends_no_start_keeps_the_last_day(case: &Case) {
    let mapping = mapping().replace("(ends_at or starts_at)", "ends_at");
    let (before, change) = mapping.split_once("[change]").unwrap();
    let without_start =
        change.replacen("json.from", "# json.from", 1).replacen("\"starts_at\", ", "", 1);
    assert_ne!(without_start, change);
    let mapping = format!("{before}[change]{without_start}");
    assert_eq!(resize(case, &mapping, ["2099-01-05"; 2]).await, (200, json!(3)));
}

const DAY: &str = "2099-01-05";
const START: &str = "2099-01-05T10:00:00Z";
const DAY_OR_NULL: &str = r#"json.until = "= ends_at | time('%F', 'UTC') if ends_at else none""#;

/// Replaces the line of `[change]` that sends the end.
fn sending_end(lines: &str) -> String {
    let mapping = mapping();
    let (before, rest) = mapping.rsplit_once("json.until").unwrap();
    format!("{before}{lines}\n{}", rest.split_once('\n').unwrap().1)
}

/// A booking of two places from [`START`] on.
struct Ticket {
    service: Service,
    rooms: Rooms,
    id: String,
    case: Case,
}

impl Ticket {
    async fn book(case: &Case, mapping: &str, ends_at: Option<&str>) -> Self {
        let case = Case::new(case.engine).await;
        std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
        let rooms = Rooms::start().await;
        let api = rooms.program(&case, "api").set("ROOMS_PASSWORD", "s3cret");
        let service = api.set("BOOKING_TIMEOUT", "20s").start().await;
        let ticket = json!({
            "item_code": "ROOM", "quantity": 2, "reserved_by": "taro",
            "starts_at": START, "ends_at": ends_at
        });
        let id = service.settle(&case.key(), &ticket).await.expect_reserved().id();
        Self { service, rooms, id, case }
    }

    /// Returns the status, and the end that the booking has afterwards.
    async fn change(&self, fields: Value) -> (u16, Value) {
        let reply = self.service.patch(&self.id, &self.case.key(), "*", &fields).await;
        (reply.status, self.rooms.state().rows[0]["until"].clone())
    }
}

async fn a_mapping_that_sends_days_keeps_the_last_day(case: &Case) {
    let required = r#"json.until = "= ends_at | time('%F', 'UTC')""#;
    let indexed = r#"json.until = "= ends_at | split('T') | first""#;
    for end in [DAY_OR_NULL, required, indexed] {
        let ticket = Ticket::book(case, &sending_end(end), None).await;
        // A form repeats the start, which sets no time.
        for fields in [json!({"quantity": 3}), json!({"note": "cot", "starts_at": START})] {
            assert_eq!(ticket.change(fields).await, (200, json!(DAY)), "{end}");
        }
        ticket.service.delete(&ticket.id).await.expect_no_content();
    }
}

async fn a_whole_time_is_sent_only_if_the_mapping_falls_back_on_the_start(case: &Case) {
    let falls_back = sending_end("json.end = '= ends_at or starts_at'");
    let ticket = Ticket::book(case, &falls_back, None).await;
    assert_eq!(ticket.change(json!({"quantity": 3})).await, (200, json!(DAY)));
    assert_eq!(ticket.rooms.state().rows[0]["end"], START);
    for end in [
        "json.until = '= ends_at'",
        "query.until = '= ends_at'",
        "headers.Until = '= ends_at or omit'",
    ] {
        let ticket = Ticket::book(case, &sending_end(end), None).await;
        assert_eq!(ticket.change(json!({"quantity": 3})).await, (422, json!(DAY)), "{end}");
        assert_eq!(ticket.rooms.calls("PATCH"), 0);
        ticket.service.delete(&ticket.id).await.expect_no_content();
    }
}

async fn a_request_that_cannot_be_built_equals_no_other(case: &Case) {
    let ticket =
        Ticket::book(case, &sending_end("json.until = '= [ends_at, row.no.such]'"), None).await;
    assert_eq!(ticket.change(json!({"quantity": 3})).await, (422, json!(DAY)));
}

async fn the_compared_requests_have_all_variables_and_the_token(case: &Case) {
    let port = mock::serve(&std::sync::Arc::new(()), |_, mut wire: HttpConnection| async move {
        while wire.read(UnframedBody::Empty).await.is_ok() {
            let _ = wire.write(&response(200, "application/json", &[], br#"{"token":"T"}"#)).await;
        }
    })
    .await;
    let names = "json.names = '= [login.token, secret.ROOMS_PASSWORD, key, booking_id, row.id]'";
    let mapping = format!(
        "{}\n[login]\nurl = 'http://127.0.0.1:{port}'\nmethod = 'POST'\npath = '/login'",
        sending_end(&format!("{DAY_OR_NULL}\n{names}"))
    );
    let ticket = Ticket::book(case, &mapping, None).await;
    assert_eq!(ticket.change(json!({"quantity": 3})).await, (200, json!(DAY)));
    assert_eq!(ticket.rooms.state().rows[0]["names"][0], "T");
}

async fn a_move_or_a_cleared_end_sends_no_start_as_the_end(case: &Case) {
    for (end, fields) in [
        (None, json!({"starts_at": "2099-01-05T12:00:00Z"})),
        (Some("2099-01-05T11:00:00Z"), json!({"ends_at": null})),
    ] {
        let ticket = Ticket::book(case, &sending_end(DAY_OR_NULL), end).await;
        assert_eq!(ticket.change(fields).await, (200, Value::Null));
    }
}

/// Changes the quantity twice, and counts the warnings.
async fn warnings_with(case: &Case, mapping: &str, status: u16) -> usize {
    let ticket = Ticket::book(case, mapping, None).await;
    for quantity in [3, 4] {
        assert_eq!(ticket.change(json!({"quantity": quantity})).await, (status, json!(DAY)));
    }
    ticket.service.terminate();
    ticket.service.wait_for_exit().await;
    ticket.service.log().matches("mapping-changes.md#day-tickets").count()
}

async fn a_process_warns_once_if_a_null_end_would_build_another_request(case: &Case) {
    for end in [DAY_OR_NULL, r#"json.kind = "= 'stay' if ends_at else 'day'""#] {
        assert_eq!(warnings_with(case, &sending_end(end), 200).await, 1, "{end}");
    }
}

async fn a_refused_change_and_a_mapping_that_falls_back_get_no_warning(case: &Case) {
    for (end, status) in [("ends_at", 422), (FALLBACK, 200), (OMISSION, 200)] {
        assert_eq!(warnings_with(case, &with_days(end), status).await, 0, "{end}");
    }
}

const PAGE: &str = include_str!("../../../../docs/reference/mapping-changes.md");
const FALLBACK: &str = "(ends_at or starts_at) | time('%F', 'UTC')";
const OMISSION: &str = "ends_at | time('%F', 'UTC') if ends_at and ends_at > starts_at else omit";
const END_OR_NULL: &str = "ends_at | time('%F', 'UTC')";

const END: &str = "2099-01-05T18:00:00Z";
const NEW_DAY: &str = "2099-01-09";
const NEW_START: &str = "2099-01-09T10:00:00Z";
const NEW_END: &str = "2099-01-09T18:00:00Z";

fn with_days(end: &str) -> String {
    sending_end(&format!("json.until = \"= {end}\""))
}

fn with_whole_times(end: &str) -> String {
    with_days(end).replace("'%F'", "'%FT%TZ'")
}

fn sending_whole_times_and_reading_days(end: &str) -> String {
    let as_day = "time('%F', 'UTC') | read_time('%F'";
    with_whole_times(end).replace("read_time('%FT%TZ'", as_day)
}

/// Books without an end, and lets the system choose `end`. Changes the quantity, and then moves the
/// start to [`NEW_START`] and the end to `new_end`. Returns the booking's end after each change.
async fn resize_and_move(
    case: &Case,
    mapping: &str,
    end: Option<&str>,
    new_end: Option<&str>,
) -> Value {
    let ticket = Ticket::book(case, mapping, None).await;
    ticket.rooms.set(0, json!({"until": end}));
    let resized = ticket.change(json!({"quantity": 3})).await;
    let moved = ticket.change(json!({"starts_at": NEW_START, "ends_at": new_end})).await;
    assert_eq!((resized.0, moved.0), (200, 200), "{mapping}");
    let row = ticket.rooms.state().rows[0].clone();
    assert!(row["people"] == 3 && row["from"].as_str().unwrap().starts_with(NEW_DAY), "{row}");
    ticket.service.delete(&ticket.id).await.expect_no_content();
    json!([resized.1, moved.1])
}

async fn advice_1_keeps_an_end_that_is_read_as_a_whole_time(case: &Case) {
    for end in [END_OR_NULL, FALLBACK] {
        let ends = resize_and_move(case, &with_whole_times(end), Some(END), Some(NEW_END)).await;
        assert_eq!(ends, json!([END, NEW_END]), "{end}");
    }
}

async fn advice_2_moves_the_last_day_with_the_first(case: &Case) {
    assert!(PAGE.contains(FALLBACK));
    let ends = resize_and_move(case, &with_days(FALLBACK), Some(DAY), None).await;
    assert_eq!(ends, json!([DAY, NEW_DAY]));
}

async fn advice_3_leaves_the_end_to_the_system(case: &Case) {
    assert!(PAGE.contains(OMISSION));
    for (mapping, end, moved_end) in [
        (with_days(OMISSION), Some(DAY), NEW_DAY),
        (with_days(OMISSION), Some("2099-01-07"), NEW_DAY),
        (with_days(OMISSION), None, NEW_DAY),
        (sending_whole_times_and_reading_days(OMISSION), Some(END), NEW_END),
    ] {
        let ends = resize_and_move(case, &mapping, end, Some(NEW_END)).await;
        assert_eq!(ends, json!([end, moved_end]));
    }
}

async fn advice_1_and_3_need_an_end_in_a_move(case: &Case) {
    for (mapping, end, wrong_end) in [
        (with_whole_times(END_OR_NULL), END, None),
        (with_whole_times(FALLBACK), END, Some(NEW_START)),
        (with_days(OMISSION), DAY, Some(DAY)),
    ] {
        assert_eq!(resize_and_move(case, &mapping, Some(end), None).await, json!([end, wrong_end]));
    }
}

async fn advice_2_and_3_cannot_clear_an_end(case: &Case) {
    for (end, shown) in [(FALLBACK, DAY), (OMISSION, NEW_DAY)] {
        let ticket = Ticket::book(case, &with_days(end), Some(NEW_END)).await;
        assert_eq!(ticket.change(json!({"ends_at": null})).await, (503, json!(shown)), "{end}");
    }
}

async fn the_fallback_shortens_the_bookings_that_advice_2_excludes(case: &Case) {
    for (mapping, end, ends) in [
        (sending_whole_times_and_reading_days(FALLBACK), Some(END), [START, NEW_START]),
        (with_days(FALLBACK), None, [DAY, NEW_DAY]),
        (with_days(FALLBACK), Some("2099-01-07"), ["2099-01-07", NEW_DAY]),
    ] {
        assert_eq!(resize_and_move(case, &mapping, end, None).await, json!(ends));
    }
}

async fn the_omission_shortens_the_booking_that_advice_3_excludes(case: &Case) {
    let mapping = sending_whole_times_and_reading_days(OMISSION);
    let end = "2099-01-07T18:00:00Z";
    for (own_end, kept_end) in [(None, "2099-01-07T00:00:00Z"), (Some(end), end)] {
        let ticket = Ticket::book(case, &mapping, own_end).await;
        ticket.rooms.set(0, json!({"until": end}));
        assert_eq!(ticket.change(json!({"quantity": 3})).await, (200, json!(kept_end)));
    }
}
