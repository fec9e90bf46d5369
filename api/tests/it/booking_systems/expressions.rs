//! Expressions of a mapping whose result is easy to get wrong, against a system with two rows per
//! page.

use std::sync::{Arc, Mutex};

use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

tests!(sqlite [
    a_booking_on_the_second_page_is_not_made_again: "slow",
    numbers_in_texts_are_compared_as_numbers,
    values_without_an_order_prove_no_list_complete,
    a_format_with_a_part_of_a_time_is_reported,
    the_sum_and_a_slice_of_lists_are_lists,
    months_and_quoted_secrets_are_warned_about,
    months_of_retries_and_of_deduplication_are_warned_about,
    a_login_without_the_token_in_brackets_is_refused,
    with_stable_ids_a_single_row_with_another_id_is_not_cancelled,
]);

const FILE: &str = r#"format = 1
deduplicates = false
keeps_cancelled = false
absent_after = "0s"
items.A = {}
[create]
method = "POST"
path = "/bookings"
json.ref = "= reference"
rules = [{ status = 201, is = "booked" }]
[find]
method = "GET"
path = "/bookings"
rules = [{ status = 200, is = "list", rows = "= body", complete = "= true" }]
[booking]
reference = "= row.ref"
id = "= row.id"
state = "booked"
[cancel]
method = "DELETE"
path = "/bookings/{booking_id}"
rules = [{ status = 200, is = "done" }]
"#;
const HEADERS: [(&str, &str); 4] =
    [("X-Per-Page", "2"), ("Page", "9"), ("Pages", "10"), ("Total", "many")];

type Rows = Arc<Mutex<Vec<Value>>>;

struct System<'a> {
    case: &'a Case,
    rows: Rows,
    port: u16,
}

/// The response to the third booking gets lost.
async fn serve(rows: Rows, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let (status, body) = {
            let mut rows = rows.lock().unwrap();
            match request.start_line.split(' ').next() {
                Some("POST") => {
                    let sent = serde_json::from_slice(&request.body).unwrap();
                    let row = changed(&sent, json!({"id": rows.len()}));
                    rows.push(row.clone());
                    (if rows.len() == 3 { 504 } else { 201 }, row)
                }
                Some("DELETE") => (200, json!(rows.pop())),
                _ => (200, rows.iter().take(2).cloned().collect()),
            }
        };
        let reply = response(status, "application/json", &HEADERS, body.to_string().as_bytes());
        let _ = wire.write(&reply).await;
    }
}

impl<'a> System<'a> {
    async fn with_other_bookings(case: &'a Case, count: usize) -> Self {
        let rows = Arc::new(Mutex::new(vec![json!({"ref": "theirs", "id": 99}); count]));
        Self { case, port: mock::serve(&rows, serve).await, rows }
    }

    fn program(&self, name: &'static str, edits: &[(&str, &str)]) -> Setup {
        let file = edits.iter().fold(FILE.to_owned(), |file, (old, new)| {
            assert!(file.contains(old), "{old}");
            file.replacen(old, new, 1)
        });
        std::fs::write(self.case.folder().join("mapping.toml"), file).unwrap();
        let setup = self.case.program(name).unset("ABSENT_AFTER").set("BOOKING_PROTOCOL", "rest");
        let setup = setup.set("BOOKING_TIMEOUT", "10s").set("BOOKING_CONNECT_TIMEOUT", "8s");
        let url = format!("http://127.0.0.1:{}", self.port);
        setup.set("BOOKING_MAPPING", "mapping.toml").set("BOOKING_URL", url)
    }

    async fn check(&self, edits: &[(&str, &str)]) -> Exit {
        self.program("reservation-ctl", edits).arguments(["booking", "check"]).run().await
    }

    fn count(&self) -> usize {
        self.rows.lock().unwrap().len()
    }
}

fn request() -> Value {
    json!({"item_code": "A", "quantity": 1, "reserved_by": "taro"})
}

async fn a_booking_on_the_second_page_is_not_made_again(case: &Case) {
    let system = System::with_other_bookings(case, 2).await;
    let setup = system.program("api", &[("true", "body | length < headers['x-per-page']")]);
    let setup = setup.set("BOOKING_TIMEOUT", "1s").set("BOOKING_CONNECT_TIMEOUT", "900ms");
    let (service, key) = (setup.set("ANSWER_WITHIN", "1s").start().await, case.key());
    let due = "UPDATE idempotency_key SET next_look_at_ms = 1 WHERE state = 'outcome_unknown'";
    eventually("three later attempts have looked", async || {
        let reply = service.post(&key, &request()).await;
        assert!(!reply.is_final(), "{} bookings: {reply:?}", system.count() - 2);
        case.end_in_flight_window("state = 'outcome_unknown'").await;
        case.database.execute(due).await;
        (service.key_record(&key).await?["attempt"].as_u64()? > 4).then_some(())
    })
    .await;
    system.rows.lock().unwrap().drain(..2);
    service.settle(&key, &request()).await.expect_reserved();
    assert_eq!(system.count(), 1);
}

async fn numbers_in_texts_are_compared_as_numbers(case: &Case) {
    let system = System::with_other_bookings(case, 2).await;
    for (complete, holds) in [
        ("body | length < headers['x-per-page']", false),
        ("body|length!=headers['x-per-page']", false),
        ("headers.page >= headers.pages", false),
        ("not headers.pages <= body | length * 5", false),
        ("{'a': [1 < 3 < headers['x-per-page']]}.a[0:1][0] if body is not none else 1 > 0", false),
        ("body | length == headers['x-per-page'] and (headers.page < headers.pages)", true),
        ("not body or body | length == headers.total or body[0].id != 'unknown'", true),
        ("'07' != '7' and '2031-01-09' < '2031-01-10' and none != 0 and '1.5' < 2", true),
        (r"'a\\' < b, or' | length == 10 and 'x' not in headers", true),
    ] {
        let ended = system.check(&[("true", complete)]).await;
        let seen = (ended.status == Some(0), ended.stderr.contains("more pages"));
        assert_eq!(seen, (holds, !holds), "{complete}: {ended:?}");
    }
    for (when, holds) in [("2 < headers['x-per-page']", false), ("body and none < 1", true)] {
        let ended = system.check(&[("rows =", &format!("when = \"= {when}\", rows ="))]).await;
        assert_eq!(ended.status == Some(0), holds, "{when}: {ended:?}");
    }
}

async fn values_without_an_order_prove_no_list_complete(case: &Case) {
    let system = System::with_other_bookings(case, 0).await;
    for (complete, says) in [
        ("body | length < headers.total", "`| int`"),
        ("headers.page < headers.total", "`| int`"),
        ("body | length != headers.total", "`| int`"),
        ("not (true and body | length == headers.total)", "`| int`"),
        ("body | length >= none", "with the page size"),
        ("body | length != headers.typo", "undefined value"),
    ] {
        let ended = system.check(&[("true", complete)]).await;
        assert!(ended.status == Some(1) && ended.stderr.contains(says), "{complete}: {ended:?}");
    }
    // A list that has our booking need not be complete.
    let service = system.program("api", &[("true", "body | length < headers.total")]).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    service.delete(&id).await.expect_no_content();
    eventually("the log says why", async || service.log().contains("`| int`").then_some(())).await;
}

async fn a_format_with_a_part_of_a_time_is_reported(case: &Case) {
    let system = System::with_other_bookings(case, 0).await;
    let time = "\"= '2031-07-01 09:30' | read_time('%F %I:%M', 'UTC')\"";
    let (sends, reads) =
        (format!("[create]\njson.at = {time}"), format!("[booking]\nends_at = {time}"));
    for (edit, status) in [(("[create]", &*sends), 502), (("[booking]", &*reads), 201)] {
        let service = system.program("api", &[edit]).start().await;
        assert_eq!(service.post(&case.key(), &request()).await.status, status);
        eventually("the log says why", async || service.log().contains("%p").then_some(())).await;
        let check = system.program("reservation-ctl", &[edit]);
        let ended = check.arguments(["booking", "check", "--book", "A"]).run().await;
        assert!(ended.status == Some(1) && ended.stderr.contains("%p"), "{ended:?}");
    }
}

async fn the_sum_and_a_slice_of_lists_are_lists(case: &Case) {
    let system = System::with_other_bookings(case, 2).await;
    let all = "(body + body) | pluck('id') | join == '99999999' and body[1:] | without('id') == [] \
         and (body[:1] | pick('id', 99)).ref == 'theirs' and body[2:] | pick('id', 1) is none \
         and (body | pluck('id'))[1:] | string == '[99]'";
    system.check(&[("true", all)]).await.expect_success();
    assert_eq!(
        system.check(&[("true", "headers.typo[1:] | pluck('id') == []")]).await.status,
        Some(1)
    );
}

async fn months_and_quoted_secrets_are_warned_about(case: &Case) {
    let system = System::with_other_bookings(case, 0).await;
    for (time, secret, warns) in [("2M", "'s3cret'", true), ("2m", "'s3cret", false)] {
        let edits = [("0s", time), ("items.A", "headers.Key = \"= secret.OUR_KEY\"\nitems.A")];
        let program = |name| {
            system
                .program(name, &edits)
                .set("OUR_KEY", secret)
                .set("LEASE", time)
                .set("KEY_RETENTION", "12M")
        };
        let service = program("api").start().await;
        service.terminate();
        service.wait_for_exit().await;
        let check = program("reservation-ctl").arguments(["booking", "check"]).run().await;
        assert_eq!(service.log().contains("LEASE is 2months"), warns);
        for text in [&service.log(), &check.expect_success().stderr] {
            let says =
                ["BOOKING_MAPPING is 2months", "OUR_KEY is in quotes", "s3cret", "KEY_RETENTION"];
            assert_eq!(says.map(|it| text.contains(it)), [warns, warns, false, false], "{text}");
        }
    }
}

async fn months_of_retries_and_of_deduplication_are_warned_about(case: &Case) {
    let system = System::with_other_bookings(case, 0).await;
    for (time, warns) in [("10M", true), ("90d", false), ("forever", false)] {
        let ended = system.check(&[("false", &format!("'{time}'"))]).await;
        assert_eq!(ended.expect_success().stderr.contains("M means months"), warns, "{time}");
    }
    let setup = case.program("api").set("RETRY_ACCEPTED_FOR", "2M");
    let service = setup.set("BOOKING_KEY_RETENTION", "10M").start().await;
    service.terminate();
    service.wait_for_exit().await;
    for says in ["RETRY_ACCEPTED_FOR is 2months", "BOOKING_KEY_RETENTION is 10months"] {
        assert!(service.log().contains(says), "{says}");
    }
}

/// The system echoes the body of the login.
async fn a_login_without_the_token_in_brackets_is_refused(case: &Case) {
    for (reads, field, is_refused) in [
        ("login['x-token']", "error", true),
        ("login['x-token']", "x-token", false),
        ("login['x.token']", "x.token", false),
        ("login['a'] | default(login['x-' ~ 'token'])", "x-token", false),
    ] {
        let system = System::with_other_bookings(case, 0).await;
        let login = format!(
            "headers.Key = \"= {reads}\"\n[login]\nmethod = 'POST'\npath = '/token'\n\
             json = {{ ref = 'theirs', '{field}' = 'abc' }}\n[create]"
        );
        let ended = system.check(&[("[create]", &login)]).await;
        let seen = (ended.stderr.contains("the login failed"), ended.status == Some(0));
        assert_eq!(seen, (is_refused, !is_refused), "{reads}: {ended:?}");
    }
}

async fn with_stable_ids_a_single_row_with_another_id_is_not_cancelled(case: &Case) {
    let system = System::with_other_bookings(case, 0).await;
    let first =
        r#"when = "= body != []", is = "found", row = "= body[0]" }, { status = 200, is = "list""#;
    let edits = [("items.A", "stable_ids = true\nitems.A"), ("is = \"list\"", first)];
    let service = system.program("api", &edits).start().await;
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    case.age_reservations().await;
    system.rows.lock().unwrap()[0]["id"] = 7.into();
    assert_eq!((service.delete(&id).await.status, system.count()), (503, 1));
}
