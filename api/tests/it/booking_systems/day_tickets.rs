//! Changes of a reservation without an end, in a system that shows a first and a last day.

use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms};

tests!(sqlite [
    the_quantity_of_a_day_ticket_changes,
    a_change_that_sends_no_start_keeps_the_last_day,
    a_later_last_day_stays_and_an_earlier_one_refuses_the_change,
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
    let case = &Case::new(case.engine).await;
    std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
    let rooms = Rooms::start().await;
    let service = rooms.program(case, "api").set("BOOKING_TIMEOUT", "20s").start().await;
    let ticket = json!({
        "item_code": "ROOM", "quantity": 2, "reserved_by": "taro",
        "starts_at": "2099-01-05T10:00:00Z"
    });
    let id = service.settle(&case.key(), &ticket).await.expect_reserved().id();
    rooms.set(0, json!({"from": days[0], "until": days[1]}));
    let reply = service.patch(&id, &case.key(), "*", &json!({"quantity": 3})).until_final().await;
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
