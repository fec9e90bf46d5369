//! The adapter for mappings, against scripted responses.

use std::assert_matches;
use std::sync::Arc;
use std::time::Duration;

use entity::tables::reservation::Details;
use jobs::booking::adapter::{Adapter as _, Fault, Lookup, WriteReply};
use jobs::booking::rest::{Mapping, RestBookingSystem};
use jobs::booking::{Context, Created, HttpSettings, NewBooking, Reason, Standing};
use serde_json::{Value, json};

use crate::booking::BookingSystem;
use crate::replies::{applied, status_fault, unreadable, worker_context};

mod health;
mod id_alone;
mod quirks;
mod surroundings;

const ID: &str = "01a2844c-c415-72ff-ac79-3d3a552dd1e2";
const EXPRESSION_FAILED: Fault = unreadable("an expression of BOOKING_MAPPING failed");
const FILE: &str = r#"format = 1
deduplicates = false
absent_after = "60s"
headers.X-Key = "= secret.KEY"
rules = [{ status = 401, is = "misconfigured" }, { status = 429, is = "busy" }]
keeps_cancelled = false
[items.A]
room = 7
max_quantity = 3
[create]
method = "POST"
path = "/rooms/{item.room}/"
json = { ref = "= reference", name = "= reserved_by", seats = "= [{'room': item.room}] * quantity", note = "= note or omit" }
rules = [
  { status = 201, is = "booked" },
  { status = 400, when = "= body.code == 'full'", is = "refused", reason = "sold_out", text = "= body.why" },
  { status = [400, 422], is = "refused" },
]
[find]
method = "GET"
path = "/search"
rules = [{ status = 200, is = "list", rows = "= body.rows", complete = "= body.next is none" }, { status = 404, when = "= text == '{}'", is = "absent" }]
[booking]
reference = "= row.ref"
id = "= row.id"
state = "= row.state"
note = "= row.note | default(none)"
[change]
members = ["note"]
method = "PUT"
path = "/bookings/{booking_id}"
json = { note = "= note", version = "= row.version" }
rules = [{ status = 200, is = "done" }]
[cancel]
method = "DELETE"
path = "/bookings/{booking_id}"
rules = [{ status = 200, is = "done" }]
"#;
const ABSENT_RULE: &str = r#"404, when = "= text == '{}'""#;
const LOGIN: (&str, &str) = (
    "[items.A]",
    r#"[login]
method = "POST"
path = "/token"
headers.Authorization = "= 'Basic ' ~ ('me:' ~ secret.KEY) | base64"
form = { grant_type = "client_credentials", scope = "a b&c" }
seconds = "= body.expires_in"
[items.A]"#,
);

fn edited(edits: &[(&str, &str)]) -> String {
    edits.iter().fold(FILE.to_owned(), |text, (old, new)| {
        assert!(text.contains(old), "{old}");
        text.replacen(old, new, 1)
    })
}

fn details(fields: &Value) -> Details {
    let mut all = json!({"item_code": "A", "quantity": 1, "reserved_by": "taro"});
    all.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    serde_json::from_value(all).unwrap()
}

fn row(id: u32, state: &str) -> Value {
    json!({"ref": ID, "id": id, "state": state, "version": 4})
}

fn list(rows: &[Value]) -> String {
    json!({"rows": rows, "next": null}).to_string()
}

async fn create(system: &RestBookingSystem, details: Details) -> WriteReply<Created> {
    let new =
        NewBooking { reference: ID, reservation_id: ID, details: &details, used_before: false };
    system.create(&new, &worker_context(ID)).await
}

struct MappedSystem {
    system: RestBookingSystem,
    server: BookingSystem,
}

impl MappedSystem {
    async fn with(edits: &[(&str, &str)]) -> Self {
        Self::of(&edited(edits)).await
    }

    async fn of(file: &str) -> Self {
        let server = BookingSystem::listen().await;
        let (url, timeout) =
            (format!("{}/v1", server.url).parse().unwrap(), Duration::from_secs(10));
        let settings = HttpSettings {
            url,
            token: None,
            timeout,
            connect_timeout: timeout,
            keep_connections: false,
            proxy: None,
            client_certificate: None,
        };
        let mapping = Arc::new(Mapping::parse(file).unwrap());
        Self {
            system: RestBookingSystem::new(&settings, mapping, |_| Some("k3y".into())).unwrap(),
            server,
        }
    }

    async fn create(&mut self, fields: &Value, responses: &[(u16, &str)]) -> WriteReply<Created> {
        tokio::join!(create(&self.system, details(fields)), self.server.respond(responses)).0
    }

    async fn look_up(&mut self, responses: &[(u16, &str)]) -> Lookup {
        let context = worker_context(ID);
        tokio::join!(self.system.look_up(&context), self.server.respond(responses)).0
    }

    async fn cancel(&mut self, context: &Context<'_>, responses: &[(u16, &str)]) -> WriteReply {
        tokio::join!(self.system.cancel(context, "key"), self.server.respond(responses)).0
    }

    /// The method and the target of each request so far.
    fn targets(&self) -> Vec<String> {
        self.server
            .seen()
            .iter()
            .map(|request| request.split(" HTTP/").next().unwrap().to_owned())
            .collect()
    }
}

#[tokio::test]
async fn a_callers_text_stays_text() {
    let place = "/rooms/{reserved_by}/\"\nquery = { q = \"= reserved_by\", n = [1, 2] \
         }\nheaders.X-Name = \"= note or omit\"";
    let mut mapped = MappedSystem::with(&[("/rooms/{item.room}/\"", place)]).await;
    let name = "../a?b=1&c#%2e\\ {{secret.KEY}}\"";
    mapped.create(&json!({"reserved_by": name, "quantity": 2}), &[(500, "")]).await;
    let (segment, query) = (
        "..%2Fa%3Fb=1&c%23%252e%5C%20%7B%7Bsecret.KEY%7D%7D%22",
        "..%2Fa%3Fb%3D1%26c%23%252e%5C%20%7B%7Bsecret.KEY%7D%7D%22",
    );
    assert_eq!(mapped.targets(), [format!("POST /v1/rooms/{segment}/?n=1&n=2&q={query}")]);
    let request = mapped.server.seen().remove(0);
    let (head, body) = request.split_once("\r\n\r\n").unwrap();
    assert!(head.contains("x-key: k3y") && !head.contains("x-name"), "{head}");
    assert_eq!(
        serde_json::from_str::<Value>(body).unwrap(),
        json!({"ref": ID, "name": name, "seats": [{"room": 7}, {"room": 7}]})
    );

    for fields in [
        json!({"reserved_by": ".."}),
        json!({"reserved_by": ".\t."}),
        json!({"note": "a\r\nHost: b"}),
    ] {
        assert!(
            matches!(
                mapped.create(&fields, &[]).await,
                WriteReply::Refused(refusal) if refusal.status.is_none()
            ),
            "{fields}"
        );
    }
    assert_eq!(mapped.targets().len(), 1);
}

#[tokio::test]
async fn an_empty_value_of_an_item_is_no_final_refusal() {
    let mut mapped = MappedSystem::with(&[("room = 7", "room = \"\"")]).await;
    assert_eq!(mapped.create(&json!({}), &[]).await, WriteReply::NoEffect(Fault::Expression));
}

#[tokio::test]
async fn an_undefined_value_is_never_sent_as_null() {
    for expression in
        ["= {'a': metadata.typo}", "= [metadata.typo]", "= metadata.typo", "= 1 if false"]
    {
        let mut mapped = MappedSystem::with(&[("= note or omit", expression)]).await;
        assert_eq!(
            mapped.create(&json!({}), &[]).await,
            WriteReply::NoEffect(Fault::Expression),
            "{expression}"
        );
    }
}

#[tokio::test]
async fn a_response_without_a_rule_or_with_an_error_in_one_is_unknown() {
    let mut mapped = MappedSystem::with(&[]).await;
    let others = json!({"ref": "theirs", "id": 1, "state": "booked"}).to_string();
    for (status, body, expected) in [
        (200, &*row(1, "booked").to_string(), status_fault(200)),
        (409, "{}", status_fault(409)),
        // The next rule would refuse.
        (400, r#"{"error": "full"}"#, EXPRESSION_FAILED),
        (422, "<html>a gateway</html>", status_fault(422)),
        (201, &others, unreadable("the booking does not have our reference")),
        (201, &row(1, "confirmed").to_string(), EXPRESSION_FAILED),
    ] {
        assert_eq!(
            mapped.create(&json!({}), &[(status, body)]).await,
            WriteReply::Unknown(expected),
            "{status} {body}"
        );
    }
    let WriteReply::Refused(refusal) =
        mapped.create(&json!({}), &[(400, r#"{"code": "full", "why": "Not enough"}"#)]).await
    else {
        panic!()
    };
    assert_eq!(
        (refusal.reason, refusal.reason_text.as_deref()),
        (Some(Reason::SoldOut), Some("Not enough"))
    );
    assert_eq!(
        mapped.create(&json!({}), &[(429, "slow down")]).await,
        WriteReply::NoEffect(Fault::Busy { retry_after_s: 1 })
    );
}

#[tokio::test]
async fn a_pending_booking_is_neither_booked_nor_absent() {
    let mut mapped = MappedSystem::with(&[]).await;
    let sent = mapped.create(&json!({}), &[(201, &row(1, "pending").to_string())]).await;
    let WriteReply::Pending { status: 201, booking, is_shown: true } = sent else {
        panic!("{sent:?}")
    };
    assert_eq!(booking.booking_id, "1");
    assert_eq!(
        mapped.look_up(&[(200, &list(&[row(1, "pending")]))]).await,
        Lookup::Pending(booking)
    );
}

#[tokio::test]
async fn an_id_may_stand_in_a_header() {
    let mut mapped = MappedSystem::with(&[
        ("is = \"booked\"", "is = \"booked\", id = \"= headers['content-length']\""),
        ("= row.state", "booked"),
    ])
    .await;
    let WriteReply::Done { result: Created::Booked(booking), .. } =
        mapped.create(&json!({}), &[(201, "")]).await
    else {
        panic!()
    };
    assert_eq!(booking.booking_id, "0");
}

#[tokio::test]
async fn absent_needs_a_complete_list_in_which_every_row_was_read() {
    let mut mapped = MappedSystem::with(&[]).await;
    let (other, unnamed) = (json!({"ref": "theirs", "id": 1, "state": "booked"}), json!({"id": 2}));
    assert_eq!(
        mapped.look_up(&[(200, &list(&[other.clone(), json!({"ref": null})]))]).await,
        Lookup::NotFound
    );
    assert_eq!(mapped.look_up(&[(404, "{}")]).await, Lookup::NotFound);
    let quoting = json!({"ref": null, "more": [{"text": format!("Ref. {}", ID.to_uppercase())}]});
    let first_page = |rows: &[Value]| json!({"rows": rows, "next": "page 2"}).to_string();
    let several = unreadable("several bookings have this reference");
    for (status, body, expected) in [
        (200, first_page(&[]), Fault::ListIncomplete),
        (200, first_page(&[row(1, "cancelled")]), Fault::ListIncomplete),
        (200, json!({"rows": []}).to_string(), EXPRESSION_FAILED),
        (200, json!({"rows": null, "next": null}).to_string(), EXPRESSION_FAILED),
        (200, list(&[other.clone(), unnamed.clone()]), EXPRESSION_FAILED),
        (200, list(&[json!({"ref": 478})]), EXPRESSION_FAILED),
        (200, list(&[quoting]), EXPRESSION_FAILED),
        (200, list(&[row(1, "booked"), row(2, "booked")]), several),
        (404, "<html>a gateway</html>".into(), status_fault(404)),
        (404, String::new(), status_fault(404)),
    ] {
        assert_eq!(mapped.look_up(&[(status, &body)]).await, Lookup::Unknown(expected), "{body}");
    }
    let Lookup::Found(booking) = mapped
        .look_up(&[(200, &list(&[other, unnamed, row(3, "cancelled"), row(4, "booked")]))])
        .await
    else {
        panic!()
    };
    assert_eq!(booking.booking_id, "4");
    assert!(matches!(
        mapped.look_up(&[(200, &list(&[row(1, "expired")]))]).await,
        Lookup::Refused(_)
    ));
}

#[tokio::test]
async fn only_a_booking_that_shows_as_cancelled_or_expired_has_ended() {
    let (MappedSystem { system, mut server }, context) =
        (MappedSystem::with(&[]).await, Context::new(ID));
    let mut standing = async |rows: &[Value]| {
        let body = list(rows);
        let responses = [(200, &*body)];
        tokio::join!(system.standing(&context), server.respond(&responses)).0.unwrap()
    };
    let ended = Standing::Ended { booking_id: "1".into() };
    for (state, expected) in [
        ("cancelled", ended.clone()),
        ("expired", ended),
        ("pending", Standing::Other),
        ("refused", Standing::Other),
    ] {
        assert_eq!(standing(&[row(1, state)]).await, expected, "{state}");
    }
    assert_eq!(
        standing(&[json!({"ref": "theirs", "id": 1, "state": "cancelled"})]).await,
        Standing::NotFound
    );
    assert!(matches!(
        standing(&[row(1, "cancelled"), row(2, "booked")]).await,
        Standing::Booked(_)
    ));
}

#[tokio::test]
async fn what_an_item_does_not_allow_is_refused_before_anything_is_sent() {
    let mut mapped = MappedSystem::with(&[(
        "room = 7",
        "room = 7\nrequires = \"client_reference\"\nforbids = [\"note\"]",
    )])
    .await;
    for (fields, expected) in [
        (json!({"item_code": "B"}), "There is no item `B`."),
        (json!({"quantity": 4}), "The largest quantity of this item is 3."),
        (json!({}), "This item needs `client_reference`."),
        (json!({"client_reference": "1", "note": "x"}), "This item cannot be booked with `note`."),
        // The mapping does not send it.
        (
            json!({"client_reference": "1", "starts_at": "2031-07-01T10:00:00Z"}),
            "This item cannot be booked with `starts_at`.",
        ),
    ] {
        let WriteReply::Refused(refusal) = mapped.create(&fields, &[]).await else {
            panic!("{fields}")
        };
        assert_eq!((refusal.status, refusal.detail.as_deref()), (None, Some(expected)));
    }
}

#[tokio::test]
async fn a_change_sends_only_what_the_system_can_change() {
    let MappedSystem { system, mut server } = MappedSystem::with(&[]).await;
    let before = details(&json!({}));
    let context = Context::of(ID, Some(&before), None);
    let WriteReply::Refused(refusal) =
        system.change(&context, "key", &details(&json!({"quantity": 2}))).await
    else {
        panic!()
    };
    assert_eq!(refusal.detail.as_deref(), Some("The booking system cannot change `quantity`."));
    let (after, found) = (details(&json!({"note": "aisle"})), list(&[row(9, "booked")]));
    let responses = [(200, &*found), (200, "{}"), (200, &*found)];
    let (changed, ()) =
        tokio::join!(system.change(&context, "key", &after), server.respond(&responses));
    assert_eq!(changed, applied(200, "9"));
    let request = server.seen().remove(1);
    assert!(
        request.starts_with("PUT /v1/bookings/9 ")
            && request.ends_with(r#"{"note":"aisle","version":4}"#),
        "{request}"
    );
}

#[tokio::test]
async fn a_change_that_the_response_contradicts_is_not_done() {
    let MappedSystem { system, mut server } = MappedSystem::with(&[]).await;
    let (before, after) = (details(&json!({})), details(&json!({"note": "aisle"})));
    let (context, found, unchanged) = (
        Context::of(ID, Some(&before), None),
        list(&[row(9, "booked")]),
        row(9, "booked").to_string(),
    );
    let responses = [(200, &*found), (200, &*unchanged)];
    let (changed, ()) =
        tokio::join!(system.change(&context, "key", &after), server.respond(&responses));
    assert_eq!(changed, WriteReply::Unknown(Fault::NotShown));
}

#[tokio::test]
async fn a_search_by_period_makes_the_period_required() {
    let edits = [
        ("\"/search\"", "\"/search/{window.start}\""),
        ("name = ", "at = \"= starts_at\", name = "),
    ];
    let WriteReply::Refused(refusal) =
        MappedSystem::with(&edits).await.create(&json!({}), &[]).await
    else {
        panic!()
    };
    assert_eq!(refusal.detail.as_deref(), Some("This item needs `starts_at`."));
}

#[tokio::test]
async fn a_new_booking_that_no_search_shows_yet_is_not_cancelled() {
    let (mut mapped, mut context) = (MappedSystem::with(&[]).await, Context::new(ID));
    assert_matches!(mapped.cancel(&context, &[(200, &list(&[]))]).await, WriteReply::Done { .. });
    assert_eq!(
        mapped.cancel(&context, &[(500, "")]).await,
        WriteReply::NoEffect(status_fault(500))
    );
    context.is_recent = true;
    assert_eq!(
        mapped.cancel(&context, &[(200, &list(&[]))]).await,
        WriteReply::NoEffect(Fault::NotListedYet)
    );
    assert!(matches!(
        mapped.cancel(&context, &[(200, &list(&[row(1, "cancelled")]))]).await,
        WriteReply::Done { .. }
    ));
    assert_eq!(mapped.server.methods(), ["GET"; 4]);
}

#[tokio::test]
async fn a_new_booking_that_no_search_shows_yet_is_not_absent() {
    let (MappedSystem { system, mut server }, mut context) =
        (MappedSystem::with(&[]).await, Context::new(ID));
    (context.is_recent, context.booking_id) = (true, Some("1"));
    let (found, ()) = tokio::join!(system.look_up(&context), server.respond(&[(404, "{}")]));
    assert_eq!(found, Lookup::Unknown(Fault::NotListedYet));
}

#[tokio::test]
async fn a_list_of_bare_ids_does_not_show_absence() {
    let mut mapped = MappedSystem::with(&[("= row.ref", "= row.ref | default(none)")]).await;
    assert_eq!(
        mapped.look_up(&[(200, &list(&[json!(1), json!(2)]))]).await,
        Lookup::Unknown(EXPRESSION_FAILED)
    );
}

#[tokio::test]
async fn a_refusal_shows_no_secret_that_the_system_quotes() {
    let mut mapped = MappedSystem::with(&[
        ("= secret.KEY", "= 'Basic ' ~ ('a?>:' ~ secret.KEY ~ '?>?') | base64"),
        ("= body.why", "= text"),
    ])
    .await;
    let quoted = r#"{"code":"full","key":"k3y","room":"Ak3y","sent":"YT8+OmszeT8+Pw=="}"#;
    let WriteReply::Refused(refusal) = mapped.create(&json!({}), &[(400, quoted)]).await else {
        panic!()
    };
    assert_eq!(
        refusal.reason_text.as_deref(),
        Some(r#"{"code":"full","key":"***","room":"Ak3y","sent":"***"}"#)
    );
    let other = quoted.replace("full", "odd");
    let WriteReply::Refused(refusal) = mapped.create(&json!({}), &[(400, &other)]).await else {
        panic!()
    };
    assert_eq!(refusal.reason_text, None);
    assert_eq!(refusal.words.as_deref(), Some("code: odd; key: ***; room: Ak3y; sent: ***"));
}

#[tokio::test]
async fn a_time_that_the_system_would_take_for_another_is_refused() {
    let mut mapped = MappedSystem::with(&[(
        "name = ",
        "at = \"= starts_at | time('%F %R', 'Europe/Berlin')\", name = ",
    )])
    .await;
    let WriteReply::Refused(refusal) =
        mapped.create(&json!({"starts_at": "2031-10-26T01:30:00Z"}), &[]).await
    else {
        panic!()
    };
    assert!(refusal.detail.unwrap().contains("occurs twice"));
}

#[tokio::test]
async fn a_change_needs_no_contact_because_it_may_be_erased() {
    let MappedSystem { system, mut server } =
        MappedSystem::with(&[("room = 7", "room = 7\nrequires = \"contact.email\"")]).await;
    let (before, after, found) =
        (details(&json!({})), details(&json!({"note": "aisle"})), list(&[row(9, "booked")]));
    let (context, responses) =
        (Context::of(ID, Some(&before), None), [(200, &*found), (200, "{}"), (200, &*found)]);
    assert!(matches!(
        tokio::join!(system.change(&context, "key", &after), server.respond(&responses)).0,
        WriteReply::Done { .. }
    ));
}

#[tokio::test]
async fn nothing_is_sent_after_the_lease_has_ended() {
    let (mut mapped, mut context) = (MappedSystem::with(&[]).await, Context::new(ID));
    context.before_write = &|| Err(Fault::LeaseTooShort);
    assert_eq!(
        mapped.cancel(&context, &[(200, &list(&[row(1, "booked")]))]).await,
        WriteReply::NoEffect(Fault::LeaseTooShort)
    );
}

#[tokio::test]
async fn a_token_is_kept_until_it_ends_or_is_rejected() {
    let mut mapped = MappedSystem::with(&[("= secret.KEY", "= login.access_token"), LOGIN]).await;
    let token =
        |name: &str, seconds: u32| json!({"access_token": name, "expires_in": seconds}).to_string();
    let absent = (404, "{}");
    for responses in [
        &[(200, &*token("one", 0)), absent][..],
        &[(200, &token("two", 3600)), absent],
        &[absent],
        &[(401, ""), (200, &token("three", 3600)), absent],
    ] {
        assert_eq!(mapped.look_up(responses).await, Lookup::NotFound);
    }
    let seen = mapped.server.seen();
    assert!(
        seen[0].contains("Basic bWU6azN5\r\n")
            && seen[0].ends_with("grant_type=client_credentials&scope=a%20b%26c"),
        "{}",
        seen[0]
    );
    let tokens: Vec<_> =
        seen.iter().filter_map(|request| request.split_once("x-key: ")?.1.lines().next()).collect();
    assert_eq!(tokens, ["one", "two", "two", "two", "three"]);
    let rejected =
        mapped.create(&json!({}), &[(401, ""), (400, r#"{"error": "invalid_client"}"#)]).await;
    let refused = Fault::LoginRefused { status: 400, code: Some("invalid_client".into()) };
    assert_eq!(rejected, WriteReply::NoEffect(refused));
}

/// Bookings in the system are found by this form, so it must never change.
#[tokio::test]
async fn a_short_reference_is_a_hash_of_the_whole_uuid() {
    let mapped = MappedSystem::with(&[(
        "[items.A]",
        "[reference]\nalphabet = \"ABCDEFGHJKLMNPQRSTUVWXYZ0123456789\"\nlength = 16\n[items.A]",
    )])
    .await;
    assert_eq!(mapped.system.form_of(ID), "0Y4GWBLY6LU9NW3Q");
}

#[test]
fn an_error_in_the_file_names_its_line() {
    let reference = |alphabet, length| {
        format!("[reference]\nalphabet = \"{alphabet}\"\nlength = {length}\n[items.A]")
    };
    for (old, new, expected) in [
        ("deduplicates = false\n", "", "line 1: the file lacks `deduplicates`"),
        ("absent_after = \"60s\"\n", "", "line 1: the file lacks `absent_after`"),
        ("deduplicates = false", "deduplicates = true", "line 2: `deduplicates` must be false"),
        ("format = 1", "format = 2", "line 1: `format` must be 1"),
        (
            "keeps_cancelled = false",
            "keeps_cancelled = \"yes\"",
            "line 6: `keeps_cancelled` must be true",
        ),
        (
            "keeps_cancelled = false\n",
            "",
            "line 1: the file lacks `keeps_cancelled`: above the first table, write `keeps_cancelled = true`",
        ),
        ("format = 1", "format = 1\ndetails = \"= row\"", "line 2: `details` must be a table"),
        (
            "format = 1",
            "format = 1\ndetails.a = \"= secret.KEY\"",
            "line 2: `details.a` uses `secret`",
        ),
        ("\"60s\"", "“60s”", "line 3: string values must be quoted, expected literal string"),
        ("[items.A]", &reference("0123456789", 19), "line 7: `reference` has only 63 bits"),
        ("[items.A]", &reference("abcABC", 40), "line 8: `reference.alphabet` must have"),
        ("max_quantity", "max_quantiy", "line 9: `items.A.max_quantiy` is used by no expression"),
        ("room = 7\n", "", "line 7: `items.A` lacks `room`, which line"),
        (
            "room = 7",
            "room = 7\nrequires = \"starts_at\"",
            "line 7: `items.A` requires `starts_at`, but",
        ),
        (" * quantity", "", "line 7: `items.A` has a `max_quantity`, but"),
        (
            "= reserved_by",
            "reserved_by",
            "line 13: `create.json.name` must be an expression: write \"= reserved_by\"",
        ),
        ("= reserved_by", "＝ reserved_by", "line 13: `create.json.name` must be an expression"),
        (
            "= reserved_by",
            "reserved_by\u{3000}",
            "line 13: `create.json.name` must be an expression",
        ),
        ("= reserved_by", "\u{200b}= reserved_by", "line 13: `create.json.name` must be an expr"),
        ("= reserved_by", "｛reserved_by｝", "line 13: `create.json.name` has a placeholder"),
        ("= reference", "= 'reference'", "line 10: `create` does not send `reference`"),
        ("= reserved_by", "= contact.mail", "line 13: `create.json.name` uses `contact.mail`"),
        ("= reserved_by", "= reserved_by |", "line 13: `create.json.name` is no expression"),
        ("= reserved_by", "Mx {{ reserved_by }}", "line 13: `create.json.name` has a placeholder"),
        ("= reserved_by", "{item.room}", "line 13: `create.json.name` has a placeholder"),
        (
            "= reserved_by",
            "=\u{a0}reserved_by",
            "line 13: `create.json.name` is no expression: unexpected character",
        ),
        ("= reserved_by", "= now()", "line 13: `create.json.name` uses `now`"),
        (
            "\"/rooms",
            "\"https://elsewhere.example/rooms",
            "line 12: `create.path` must begin with /",
        ),
        ("{item.room}/", "{secret.KEY}", "line 12: `create.path` uses `secret`"),
        ("X-Key", "Host", "line 4: `headers.Host` is no header"),
        ("= body.why", "= secret.KEY", "line 16: `create.rules.text` uses `secret`"),
        ("[400, 422]", "[400, 409]", "line 17: `create.rules` says that 409 is `refused`"),
        ("[400, 422]", "500", "line 17: `create.rules` says that 500 is `refused`"),
        (
            "= body.code == 'full'",
            "= status == 400",
            "line 16: `create.rules.when` must read `body`",
        ),
        (
            "\"/search\"",
            "\"/search/{note}\"",
            "line 29: `change.members` has `note`, by which [find] searches",
        ),
        ("\"/search\"", "\"/search/{reserved_by}\"", "line 21: `find.path` uses `reserved_by`"),
        ("429", "503", "line 5: `rules` says that 503 is `busy`"),
        (
            "429,",
            "503, when = \"= 'later' in text\",",
            "line 5: `rules` says that 503 is `busy`, but a booking may precede",
        ),
        (
            "= note or omit",
            "= 'Note: ' ~ note",
            "line 13: `create.json.note` joins `note`, which may be none",
        ),
        (
            "\"DELETE\"",
            "\"DELETE\"\nquery.a = \"= metadata.a\"",
            "line 36: `cancel.query.a` uses `metadata`",
        ),
        (ABSENT_RULE, "200", "line 22: `find.rules` says that 200 is `absent`"),
        (ABSENT_RULE, "404", "line 22: `find.rules` says that 404 is `absent`"),
        (ABSENT_RULE, "410", "line 22: `find.rules` says that 410 is `absent`"),
        (", complete = \"= body.next is none\"", "", "line 22: `find.rules` lacks `complete`"),
        (
            "= body.rows",
            "= body.rows | selectattr('ref')",
            "line 22: `find.rules.rows` has the unknown filter `selectattr`",
        ),
        ("= row.ref", "row.ref", "line 24: `booking.reference` must be an expression"),
        ("= row.ref", "= reference", "line 24: `booking.reference` uses `reference`"),
        (
            "[\"note\"]",
            "[\"quantity\"]",
            "line 29: `change.members` has `quantity`, which the request does not send",
        ),
        (
            "note = \"= row.note | default(none)\"\n",
            "",
            "line 28: `change.members` has `note`, which [booking] does not read",
        ),
        (
            "[items.A]",
            "concurrency = 0\n[items.A]",
            "line 7: `concurrency` must be a number from 1",
        ),
        ("[cancel]", "[cancle]", "line 34: `cancle` is unknown"),
    ] {
        let error = Mapping::parse(&edited(&[(old, new)]))
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default();
        assert!(error.starts_with(expected), "{expected}: {error}");
    }
}

#[test]
fn a_file_saved_on_windows_is_the_same_mapping() {
    let folder = tempfile::tempdir().unwrap();
    let read = |bytes: &[u8]| {
        std::fs::write(folder.path().join("mapping.toml"), bytes).unwrap();
        Mapping::read(&folder.path().join("mapping.toml")).map(|mapping| format!("{mapping:?}"))
    };
    let file = edited(&[
        ("items.A", "items.\"Süd\""),
        ("[change]", "[change]\nheaders.X = \"\"\"\none\ntwo\"\"\""),
    ]);
    let windows = format!("\u{feff}{}", file.replace('\n', "\r\n"));
    let clean = read(file.as_bytes()).unwrap();
    assert_eq!(read(windows.as_bytes()).unwrap(), clean);
    assert_eq!(
        read(&windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap(),
        clean
    );
    let latin_1: Vec<_> = file.chars().map(|c| u8::try_from(c).unwrap()).collect();
    assert_eq!(read(&latin_1).unwrap_err(), "line 7 is not UTF-8; save the file as UTF-8");
}
