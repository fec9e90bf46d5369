//! The OCTO adapter against single responses, which decide what a worker does next. `api/tests/it`
//! tests it against whole suppliers.

use entity::extras::Extras;
use entity::lifecycle::ERASED_NAME;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use jobs::booking::adapter::{Adapter as _, AppliedChange, Fault, Lookup, WriteReply};
use jobs::booking::octo::{Items, OctoBookingSystem};
use jobs::booking::{CheckError, Context, Created, NewBooking, Reason, Refusal, Standing};
use jobs::config::{self, BookingArgs, KeyArgs};
use reqwest::header::HeaderMap;
use serde_json::{Value, json};

use super::booking::{BookingSystem, respond_with_headers};
use super::replies::{applied, status_fault, unreadable, worker_context};
use super::world::{details, http_settings};

const ID: &str = "01a2844c-c415-72ff-ac79-3d3a552dd1e2";
const NOTHING: &str = "{}";
const GONE: &str = r#"{"error":"INVALID_BOOKING_UUID"}"#;

/// An item that is booked without a date, one that starts at certain times, one that needs a
/// contact, and one that is open for some hours.
const ITEMS: &str = r#"
    items.ROOM-101 = { product = "room", option = "o", unit = "u" }
    items.TOUR = { product = "tour", option = "o", unit = "u" }
    items.CRUISE = { product = "cruise", option = "o", unit = "u" }
    items.MUSEUM = { product = "museum", option = "o", unit = "u" }
"#;
/// The supplier also has a product that nobody can read.
const PRODUCTS: &str = r#"[
    {"id": "odd", "timeZone": 1, "options": "none"}, 7,
    {"id": "room", "availabilityRequired": false, "options": [{"id": "o", "units": [{"id": "u"}]}]},
    {"id": "tour", "timeZone": "Europe/London", "options": [{"id": "o", "units": [{"id": "u", "requiredContactFields": ["lastName"]}]}]},
    {"id": "cruise", "availabilityRequired": false, "options": [{"id": "o", "requiredContactFields": ["emailAddress"],
        "units": [{"id": "u", "requiredContactFields": ["phoneNumber"]}]}]},
    {"id": "museum", "timeZone": "Europe/London", "availabilityType": "OPENING_HOURS", "options": [{"id": "o", "units": [{"id": "u"}]}]}
]"#;

struct Supplier {
    system: OctoBookingSystem,
    server: BookingSystem,
}

impl Supplier {
    /// The adapter has not asked for the products yet.
    async fn unknown() -> Self {
        let server = BookingSystem::listen().await;
        let items = Items::parse(ITEMS).unwrap();
        let system =
            OctoBookingSystem::new(&http_settings(&server.url), HeaderMap::new(), items).unwrap();
        Self { system, server }
    }

    async fn new() -> Self {
        let mut supplier = Self::unknown().await;
        let (checked, ()) =
            tokio::join!(supplier.system.check(), supplier.server.respond(&[(200, PRODUCTS)]));
        checked.unwrap();
        supplier
    }

    async fn look_up(&mut self, responses: &[(u16, &str)]) -> Lookup {
        let context = worker_context(ID);
        tokio::join!(self.system.look_up(&context), self.server.respond(responses)).0
    }

    async fn create(
        &mut self,
        details: &Details,
        used_before: bool,
        responses: &[(u16, &str)],
    ) -> WriteReply<Created> {
        let new = NewBooking { reference: ID, reservation_id: ID, details, used_before };
        let context = worker_context(ID);
        tokio::join!(self.system.create(&new, &context), self.server.respond(responses)).0
    }

    async fn confirm(&mut self, responses: &[(u16, &str)]) -> WriteReply<jobs::booking::Booking> {
        let held = NewBooking {
            reference: ID,
            reservation_id: ID,
            details: &details(1),
            used_before: false,
        };
        let context = worker_context(ID);
        tokio::join!(self.system.confirm(&held, &context), self.server.respond(responses)).0
    }

    async fn change(&mut self, details: &Details, responses: &[(u16, &str)]) -> WriteReply {
        let context = worker_context(ID);
        tokio::join!(self.system.change(&context, "key", details), self.server.respond(responses)).0
    }

    /// The body of the latest request.
    fn last_body(&self) -> Value {
        let seen = self.server.seen();
        serde_json::from_str(seen.last().unwrap().split_once("\r\n\r\n").unwrap().1).unwrap()
    }

    async fn cancel(&mut self, responses: &[(u16, &str)]) -> WriteReply {
        let context = worker_context(ID);
        tokio::join!(self.system.cancel(&context, "key"), self.server.respond(responses)).0
    }
}

/// A booking of one unit, with other fields if `more` has them.
fn booking(status: &str, more: &Value) -> String {
    let mut booking = json!({"id": "OC-1", "uuid": ID, "status": status, "productId": "room",
        "optionId": "o",
        "unitItems": [
            {"uuid": "1", "unitId": "u"}
        ], "contact": {"fullName": "taro"}, "notes": null});
    booking.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    booking.to_string()
}

fn confirmed() -> String {
    booking("CONFIRMED", &json!({}))
}

fn refused(status: u16) -> Refusal {
    Refusal::with_status(status)
}

fn at(time: &str) -> Option<Timestamp> {
    Some(Timestamp::parse(time).unwrap())
}

#[tokio::test]
async fn a_lookup_believes_only_a_clear_response() {
    let mut supplier = Supplier::new().await;
    let other = booking("CONFIRMED", &json!({"uuid": "another"}));
    for (status, body, expected) in [
        (404, GONE, Lookup::NotFound),
        (404, NOTHING, Lookup::Unknown(Fault::Bare404("the code INVALID_BOOKING_UUID"))),
        (400, GONE, Lookup::NotFound),
        (404, "no JSON", Lookup::Unknown(Fault::NotAccepted { status: 404 })),
        (500, NOTHING, Lookup::Unknown(status_fault(500))),
        (300, &confirmed(), Lookup::Unknown(status_fault(300))),
        (200, &other, Lookup::Unknown(unreadable("`uuid` is not ours"))),
        (200, &booking("ON_HOLD", &json!({})), Lookup::Held),
    ] {
        assert_eq!(supplier.look_up(&[(status, body)]).await, expected, "{status} {body}");
    }
}

#[tokio::test]
async fn a_lookup_tells_how_the_supplier_has_decided_about_a_change() {
    let Supplier { system, mut server } = Supplier::new().await;
    let (before, after) = (details(2), details(1));
    let mut context = worker_context(ID);
    (context.details, context.changed_to) = (Some(&before), Some(&after));
    let mut look_up = async |status| {
        let body = booking(status, &json!({}));
        let responses = [(200, &*body)];
        tokio::join!(system.look_up(&context), server.respond(&responses)).0
    };
    assert!(matches!(look_up("PENDING").await, Lookup::Pending(_)));
    assert!(matches!(look_up("CONFIRMED").await, Lookup::Found(_)));
    assert_eq!(look_up("REJECTED").await, Lookup::Declined);
    assert_eq!(look_up("CANCELLED").await, Lookup::Lost);
}

#[tokio::test]
async fn a_reference_that_was_used_before_is_looked_up() {
    let mut supplier = Supplier::new().await;
    let (room, held) = (details(1), booking("ON_HOLD", &json!({})));
    let expired = booking("EXPIRED", &json!({}));
    let hold = |status| WriteReply::Done { status, result: Created::Held };
    for (used_before, responses, expected) in [
        (false, &[(200, &*held)][..], hold(200)),
        (false, &[(500, NOTHING)], WriteReply::Unknown(status_fault(500))),
        (false, &[(400, GONE), (200, &held.replace(ID, &ID.to_uppercase()))], hold(400)),
        (true, &[(500, NOTHING), (200, &held)], hold(500)),
        (true, &[(500, NOTHING), (404, GONE)], WriteReply::Unknown(status_fault(500))),
        (true, &[(504, NOTHING), (200, &expired)], WriteReply::Unknown(status_fault(504))),
        (true, &[(400, GONE), (404, GONE)], WriteReply::Spent),
        (true, &[(429, NOTHING)], WriteReply::NoEffect(Fault::Busy { retry_after_s: 1 })),
    ] {
        assert_eq!(
            supplier.create(&room, used_before, responses).await,
            expected,
            "{used_before} {responses:?}"
        );
    }
}

/// A spent reference is replaced, so an old absence would book again beside the confirmed booking.
#[tokio::test]
async fn a_cached_absence_does_not_spend_a_reference() {
    let Supplier { system, mut server } = Supplier::new().await;
    let details = &details(1);
    let new = NewBooking { reference: ID, reservation_id: ID, details, used_before: true };
    let serve = async {
        server.respond(&[(400, GONE)]).await;
        respond_with_headers(server.next_request().await, 404, "Age: 1\r\n", GONE).await;
    };
    let context = worker_context(ID);
    let (reply, ()) = tokio::join!(system.create(&new, &context), serve);
    assert_eq!(reply, WriteReply::Unknown(Fault::Outdated));
}

#[tokio::test]
async fn a_refused_question_before_the_booking_sends_no_booking() {
    let tour = Details {
        item_code: "TOUR".into(),
        starts_at: at("2031-07-01T10:00:00+01:00"),
        ..details(1)
    };
    let mut supplier = Supplier::new().await;
    let refusal = supplier.create(&tour, false, &[(400, r#"{"error":"INVALID_OPTION_ID"}"#)]).await;
    assert_eq!(
        refusal,
        WriteReply::Refused(Refusal {
            status: None,
            words: Some("error: INVALID_OPTION_ID".into()),
            ..Refusal::said(400, Some("INVALID_OPTION_ID"), None)
        })
    );
    // The products are asked for first, and only once in a second.
    let mut supplier = Supplier::unknown().await;
    let misconfigured = WriteReply::NoEffect(Fault::NotAccepted { status: 401 });
    assert_eq!(supplier.create(&tour, false, &[(401, NOTHING)]).await, misconfigured);
    assert_eq!(
        supplier.create(&tour, false, &[]).await,
        WriteReply::NoEffect(Fault::NoConnection(Some("the products could not be read".into())))
    );
}

/// A bar that is open from six in the evening until two belongs to the day on which it opens.
#[tokio::test]
async fn opening_hours_may_last_past_midnight() {
    let mut supplier = Supplier::new().await;
    let night = |day: &str, next: &str| {
        json!(
            [
                {
                    "id": day,
                    "localDateTimeStart": format!("{day}T18:00:00+01:00"),
                    "localDateTimeEnd": format!("{next}T02:00:00+01:00")
                }
            ]
        )
        .to_string()
    };
    let (first, second) = (night("2031-07-01", "2031-07-02"), night("2031-07-02", "2031-07-03"));
    let held = booking("ON_HOLD", &json!({}));
    let bar = |time| Details { item_code: "MUSEUM".into(), starts_at: at(time), ..details(1) };
    for (time, responses, id) in [
        (
            "2031-07-02T01:30:00+01:00",
            &[(200, &*second), (200, &*first), (200, &*held)][..],
            "2031-07-01",
        ),
        ("2031-07-02T19:00:00+01:00", &[(200, &second), (200, &held)], "2031-07-02"),
    ] {
        assert_eq!(
            supplier.create(&bar(time), false, responses).await,
            WriteReply::Done { status: 200, result: Created::Held }
        );
        assert_eq!(supplier.last_body()["availabilityId"], id, "{time}");
    }
    let closed = bar("2031-07-02T02:00:00+01:00");
    for before in [(200, &*first), (400, r#"{"error":"BAD_REQUEST"}"#)] {
        let WriteReply::Refused(refusal) =
            supplier.create(&closed, false, &[(200, &second), before]).await
        else {
            panic!("it is closed")
        };
        assert_eq!((refusal.status, refusal.reason), (None, Some(Reason::NotAvailable)));
    }
    let sold_out = first.replace("\"id\"", "\"available\":false,\"status\":\"SOLD_OUT\",\"id\"");
    let WriteReply::Refused(refusal) = supplier
        .create(&bar("2031-07-02T01:30:00+01:00"), false, &[(200, &second), (200, &sold_out)])
        .await
    else {
        panic!("it is sold out")
    };
    assert_eq!(refusal.reason, Some(Reason::SoldOut));
    let unanswered = supplier.create(&closed, false, &[(200, &second), (500, NOTHING)]).await;
    assert_eq!(unanswered, WriteReply::NoEffect(status_fault(500)));
}

#[tokio::test]
async fn a_confirmation_of_a_lost_hold_is_spent() {
    let mut supplier = Supplier::new().await;
    assert_eq!(supplier.confirm(&[(404, GONE)]).await, WriteReply::Spent);
    assert_eq!(supplier.confirm(&[(404, NOTHING)]).await, WriteReply::Unknown(status_fault(404)));
    assert_eq!(supplier.confirm(&[(500, NOTHING)]).await, WriteReply::Unknown(status_fault(500)));
}

#[tokio::test]
async fn a_change_is_done_if_the_booking_shows_its_units() {
    let mut supplier = Supplier::new().await;
    let before = confirmed();
    let after = booking(
        "CONFIRMED",
        &json!({"unitItems": [{"uuid": "1", "unitId": "u"}, {"uuid": "2", "unitId": "u"}]}),
    );
    let done = |status| applied(status, "OC-1");
    for (responses, expected) in [
        (&[(200, &*after)][..], done(200)),
        (&[(200, &before), (201, &after)], done(201)),
        (&[(200, &before), (200, &before)], WriteReply::Unknown(Fault::NotShown)),
        (&[(200, &before), (404, GONE)], WriteReply::Refused(refused(404))),
        (&[(200, &before), (500, NOTHING)], WriteReply::Unknown(status_fault(500))),
        (&[(404, GONE)], WriteReply::Refused(refused(404))),
    ] {
        assert_eq!(supplier.change(&details(2), responses).await, expected, "{responses:?}");
    }
}

/// Otherwise the reservation would stay busy until somebody finds out what became of a change that
/// was never sent.
#[tokio::test]
async fn a_change_whose_first_question_is_not_answered_has_no_effect() {
    let mut supplier = Supplier::new().await;
    for (response, expected) in [
        ((500, NOTHING), status_fault(500)),
        ((200, "no JSON"), unreadable("the body is not JSON")),
        ((401, NOTHING), Fault::NotAccepted { status: 401 }),
        ((200, &*booking("PENDING", &json!({}))), Fault::EarlierChangeUndecided),
    ] {
        assert_eq!(
            supplier.change(&details(2), &[response]).await,
            WriteReply::NoEffect(expected),
            "{response:?}"
        );
    }
    let nobody =
        tokio::net::TcpListener::bind(("127.0.0.1", 0)).await.unwrap().local_addr().unwrap();
    let url = format!("http://{nobody}");
    let system = OctoBookingSystem::new(
        &http_settings(&url),
        HeaderMap::new(),
        Items::parse(ITEMS).unwrap(),
    )
    .unwrap();
    let sent = system.change(&worker_context(ID), "key", &details(2)).await;
    assert!(matches!(sent, WriteReply::NoEffect(Fault::NoConnection(_))), "{sent:?}");
}

/// Suppliers trim and shorten texts. Some remove a note for an empty text, others for null, and
/// some never.
#[tokio::test]
async fn a_note_is_never_unknown() {
    let noted = |note: &str| booking("CONFIRMED", &json!({"notes": note}));
    let (window, aisle, none) = (noted("window"), noted("aisle"), confirmed());
    let done = applied(200, "OC-1");
    let kept = Refusal {
        detail: Some("The booking system keeps the old note.".into()),
        reason: Some(Reason::Other),
        ..refused(200)
    };
    let kept = WriteReply::Refused(kept);
    for (note, responses, expected, last) in [
        (Some("window \n"), &[(200, &*window)][..], &done, None),
        (Some("aisle seat"), &[(200, &window), (200, &aisle)], &done, Some(json!("aisle seat"))),
        // The service may have sent it before, and the supplier shows it in its own form.
        (Some("window seat"), &[(200, &window), (200, &window)], &done, Some(json!("window seat"))),
        (None, &[(200, &window), (200, &none)], &done, Some(json!(""))),
        (None, &[(200, &window), (200, &window), (200, &none)], &done, Some(Value::Null)),
        (None, &[(200, &window), (200, &window), (200, &window)], &kept, Some(Value::Null)),
    ] {
        let mut supplier = Supplier::new().await;
        let details = Details { note: note.map(str::to_owned), ..details(1) };
        assert_eq!(supplier.change(&details, responses).await, *expected, "{note:?} {responses:?}");
        if let Some(last) = last {
            assert_eq!(supplier.last_body()["notes"], last, "{note:?}");
        }
    }
}

/// A booking of the item at this time.
fn visit(product: &str, start: &str, end: &str) -> String {
    let availability = json!({"id": start, "localDateTimeStart": start, "localDateTimeEnd": end});
    booking("CONFIRMED", &json!({"productId": product, "availability": availability}))
}

#[tokio::test]
async fn another_time_is_booked_and_the_same_one_is_not() {
    let mut supplier = Supplier::new().await;
    let going =
        |item: &str, time| Details { item_code: item.into(), starts_at: at(time), ..details(1) };
    let done = applied(200, "OC-1");
    // The supplier shows the opening hours instead of the visitor's time.
    let museum = visit("museum", "2031-07-01T09:00:00+01:00", "2031-07-01T17:00:00+01:00");
    assert_eq!(
        supplier.change(&going("MUSEUM", "2031-07-01T10:30:00+01:00"), &[(200, &museum)]).await,
        done
    );
    // Other tours, and an open date that gets one.
    let next = "2031-07-02T09:00:00+01:00";
    let list = format!(r#"[{{"id": "next", "localDateTimeStart": "{next}"}}, 7]"#);
    let moved = |item: &str| visit(item, "2031-07-02T08:00Z", "2031-07-05T09:00:00+01:00");
    let three_days = visit("tour", "2031-07-01T09:00:00+01:00", "2031-07-04T09:00:00+01:00");
    for (item, before, after) in
        [("TOUR", &three_days, moved("tour")), ("ROOM-101", &confirmed(), moved("room"))]
    {
        assert_eq!(
            supplier
                .change(&going(item, next), &[(200, before), (200, &list), (200, &after)])
                .await,
            done,
            "{item}"
        );
        assert_eq!(supplier.last_body()["availabilityId"], "next", "{item}");
        let ignored = supplier
            .change(&going(item, next), &[(200, before), (200, &list), (200, &three_days)])
            .await;
        assert_eq!(ignored, WriteReply::Unknown(Fault::NotShown), "{item}");
        let WriteReply::Refused(refusal) =
            supplier.change(&going(item, next), &[(200, before), (200, "[]")]).await
        else {
            panic!("{item} cannot be booked then")
        };
        assert_eq!((refusal.status, refusal.reason), (None, Some(Reason::NotAvailable)), "{item}");
    }
}

#[tokio::test]
async fn a_change_has_the_limits_of_a_new_booking() {
    let mut supplier = Supplier::new().await;
    let start = "2031-07-01T09:00:00+01:00";
    let more = Details { item_code: "TOUR".into(), starts_at: at(start), ..details(3) };
    let list = format!(
        r#"[{{"id": "a", "localDateTimeStart": "{start}", "vacancies": 9, "maxUnits": 2}}]"#
    );
    let result = supplier.change(&more, &[(200, &visit("tour", start, start)), (200, &list)]).await;
    assert!(
        matches!(&result, WriteReply::Refused(refusal) if refusal.reason == Some(Reason::TooMany)),
        "{result:?}"
    );
}

#[tokio::test]
async fn both_steps_of_a_booking_name_the_parts_of_the_name_if_they_must() {
    let mut supplier = Supplier::new().await;
    let start = "2031-07-01T09:00:00+01:00";
    let tour = Details {
        item_code: "TOUR".into(),
        starts_at: at(start),
        reserved_by: "Taro Yamada".into(),
        ..details(1)
    };
    let list = format!(r#"[{{"id": "a", "localDateTimeStart": "{start}"}}]"#);
    let held = booking("ON_HOLD", &json!({}));
    let contact = json!({"fullName": "Taro Yamada", "firstName": "Taro", "lastName": "Yamada"});
    supplier.create(&tour, false, &[(200, &list), (200, &held)]).await;
    assert_eq!(supplier.last_body()["contact"], contact);
    let new = NewBooking { reference: ID, reservation_id: ID, details: &tour, used_before: false };
    let booked = confirmed();
    let responses = [(200, &*booked)];
    let context = worker_context(ID);
    let (confirmed, ()) =
        tokio::join!(supplier.system.confirm(&new, &context), supplier.server.respond(&responses));
    assert!(matches!(confirmed, WriteReply::Done { .. }), "{confirmed:?}");
    assert_eq!(supplier.last_body()["contact"], contact);
}

#[tokio::test]
async fn a_required_contact_is_sent_or_nothing_is() {
    let mut supplier = Supplier::new().await;
    let cruise = Details { item_code: "CRUISE".into(), reserved_by: "taro".into(), ..details(1) };
    let new =
        NewBooking { reference: ID, reservation_id: ID, details: &cruise, used_before: false };
    let extras =
        |contact: Value| serde_json::from_value::<Extras>(json!({"contact": contact})).unwrap();
    for (given, missing) in [
        (Value::Null, "`contact.email` and `contact.phone`"),
        (json!({"phone": "110"}), "`contact.email`"),
        (json!({"email": "t@example.com"}), "`contact.phone`"),
    ] {
        let refusal = Refusal::before_sending(
            Reason::Other,
            format!("A booking of this item needs {missing}."),
        );
        assert_eq!(
            supplier.system.create(&new, &Context::new(ID).or_extras(&extras(given))).await,
            WriteReply::Refused(refusal)
        );
    }
    let given = extras(json!({"email": "t@example.com", "phone": "110"}));
    let given = Context::new(ID).or_extras(&given);
    let contact =
        json!({"fullName": "taro", "emailAddress": "t@example.com", "phoneNumber": "110"});
    let (held, booked) = (booking("ON_HOLD", &json!({})), confirmed());
    let (held, booked) = ([(200, &*held)], [(200, &*booked)]);
    let (result, ()) =
        tokio::join!(supplier.system.create(&new, &given), supplier.server.respond(&held));
    assert_eq!(result, WriteReply::Done { status: 200, result: Created::Held });
    assert_eq!(
        (&supplier.last_body()["contact"], &supplier.last_body()["unitItems"][0]["contact"]),
        (&contact, &contact)
    );
    let (result, ()) =
        tokio::join!(supplier.system.confirm(&new, &given), supplier.server.respond(&booked));
    assert!(matches!(result, WriteReply::Done { .. }), "{result:?}");
    assert_eq!(supplier.last_body()["contact"], contact);
}

#[tokio::test]
async fn a_list_of_products_has_a_limited_length() {
    let mut supplier = Supplier::unknown().await;
    let endless = format!("[{}]", " ".repeat(9 << 20));
    let responses = [(200, &*endless)];
    let (checked, ()) = tokio::join!(supplier.system.check(), supplier.server.respond(&responses));
    assert_eq!(
        checked,
        Err(CheckError::Unavailable("an unreadable response: the body is too long".into()))
    );
}

/// Reads only flags, because the shell that runs the tests may export other settings.
#[derive(clap::Parser)]
#[command(mut_args = |setting| setting.env(None))]
struct Settings {
    #[command(flatten)]
    booking: BookingArgs,
    #[command(flatten)]
    keys: KeyArgs,
}

#[tokio::test]
async fn the_settings_choose_the_protocol_and_its_headers() {
    use clap::Parser as _;
    let read = |more: &[&str]| {
        Settings::try_parse_from([&["octo", "--octo-items", "items.toml"][..], more].concat())
            .unwrap()
    };
    let forgotten = read(&[]);
    let refused = config::check(&forgotten.booking, &forgotten.keys).unwrap_err();
    assert!(refused.starts_with("OCTO_ITEMS is set, but BOOKING_PROTOCOL is not"), "{refused}");
    let chosen = read(&[
        "--booking-protocol",
        "octo",
        "--octo-env",
        "test",
        "--octo-capabilities",
        "octo/content",
    ]);
    assert_eq!(config::check(&chosen.booking, &chosen.keys), Ok(()));

    let mut server = BookingSystem::listen().await;
    let booking = BookingArgs { octo_items: None, ..chosen.booking };
    let system = config::octo(&booking, server.url.parse().unwrap(), Some(ITEMS)).unwrap();
    let (checked, ()) = tokio::join!(system.check(), server.respond(&[(200, PRODUCTS)]));
    checked.unwrap();
    let request = server.seen().remove(0).to_lowercase();
    assert!(
        request.contains("\r\nocto-env: test\r\n")
            && request.contains("\r\nocto-capabilities: octo/content\r\n"),
        "{request}"
    );
}

#[tokio::test]
async fn a_cancellation_uses_the_older_url_if_the_newer_one_does_not_exist() {
    let mut supplier = Supplier::new().await;
    let cancelled = booking("CANCELLED", &json!({}));
    let done = WriteReply::Done { status: 200, result: AppliedChange::default() };
    for (responses, expected) in [
        (&[(200, &*cancelled)][..], done.clone()),
        (&[(404, NOTHING), (200, &cancelled)], done.clone()),
        (&[(405, NOTHING), (200, &cancelled)], done),
        (&[(404, NOTHING), (404, NOTHING)], WriteReply::Unknown(status_fault(404))),
        (&[(404, GONE)], WriteReply::Refused(refused(404))),
        (&[(500, NOTHING)], WriteReply::Unknown(status_fault(500))),
        (&[(200, &confirmed())], WriteReply::Unknown(Fault::Undecided)),
    ] {
        assert_eq!(supplier.cancel(responses).await, expected, "{responses:?}");
    }
}

#[tokio::test]
async fn an_operator_learns_what_a_booking_says() {
    let mut supplier = Supplier::new().await;
    let tour = Details {
        item_code: "TOUR".into(),
        starts_at: at("2031-07-01T09:00:00+01:00"),
        ..details(1)
    };
    let opaque = booking("CONFIRMED", &json!({"productId": "tour", "availabilityId": "slot 7"}));
    for (booked, expected) in [
        (confirmed(), Some(details(1))),
        // A time without an offset is one of the product's time zone.
        (visit("tour", "2031-07-01T09:00:00", "2031-07-01T11:00:00"), Some(tour)),
        // The reservation would lack its time.
        (opaque, None),
    ] {
        let responses = [(200, &*booked)];
        let (described, ()) =
            tokio::join!(supplier.system.describe(ID), supplier.server.respond(&responses));
        assert_eq!(described, Ok(expected), "{booked}");
    }
}

#[tokio::test]
async fn a_change_of_the_note_keeps_the_units_that_staff_have_added() {
    let mut supplier = Supplier::new().await;
    let (before, after) = (details(1), Details { note: Some("hi".into()), ..details(1) });
    let units = json!([{"uuid": "1", "unitId": "u"}, {"uuid": "2", "unitId": "u"}]);
    let shown = booking("CONFIRMED", &json!({"unitItems": units}));
    let (context, responses) = (Context::of(ID, Some(&before), None), [(200, &*shown); 2]);
    let (sent, ()) = tokio::join!(
        supplier.system.change(&context, "key", &after),
        supplier.server.respond(&responses)
    );
    assert!(matches!(sent, WriteReply::Done { .. }), "{sent:?}");
    assert_eq!(supplier.last_body(), json!({"notes": "hi"}));
}

/// Each unit of the cruise has a contact.
#[tokio::test]
async fn no_unit_is_added_in_the_name_of_an_erased_person() {
    let units =
        |count| booking("CONFIRMED", &json!({"unitItems": vec![json!({"unitId": "u"}); count]}));
    let mut supplier = Supplier::new().await;
    for (item, count, is_sent) in [("CRUISE", 3, false), ("CRUISE", 1, true), ("ROOM-101", 3, true)]
    {
        let before =
            Details { item_code: item.into(), reserved_by: ERASED_NAME.into(), ..details(2) };
        let after = Details { quantity: count.try_into().unwrap(), ..before.clone() };
        let (context, old, new) = (Context::of(ID, Some(&before), None), units(2), units(count));
        let responses = [(200, &*old), (200, &*new)];
        let (sent, ()) = tokio::join!(
            supplier.system.change(&context, "key", &after),
            supplier.server.respond(&responses[..=usize::from(is_sent)])
        );
        let is_right = match &sent {
            WriteReply::Done { .. } => is_sent,
            WriteReply::Refused(refusal) => !is_sent && refusal.status.is_none(),
            _ => false,
        };
        assert!(is_right, "{item} {count}: {sent:?}");
    }
}

fn tour() -> Details {
    Details { item_code: "TOUR".into(), starts_at: at("2031-07-01T09:00:00+01:00"), ..details(1) }
}

#[tokio::test]
async fn a_time_without_an_offset_is_read_in_the_zone_of_the_product() {
    let Supplier { system, mut server } = Supplier::new().await;
    let (ours, moved) = (tour(), visit("tour", "2031-07-01T14:00:00", "2031-07-01T15:00:00"));
    let (context, responses) = (Context::of(ID, Some(&ours), None), [(200, &*moved)]);
    let (standing, ()) = tokio::join!(system.standing(&context), server.respond(&responses));
    let Ok(Standing::Booked(booking)) = standing else { panic!("{standing:?}") };
    assert_eq!(booking.shown.quantity_and_period().1, at("2031-07-01T14:00:00+01:00"));
}

/// Neither booking shows `allDay` or `openingHours`. The second day has 25 hours.
#[tokio::test]
async fn a_visit_during_the_booked_hours_is_no_difference() {
    let Supplier { system, mut server } = Supplier::new().await;
    for (start, end, time) in [
        ("2031-07-01T09:00:00+01:00", "2031-07-01T13:00:00+01:00", "2031-07-01T10:30:00+01:00"),
        ("2031-10-26T00:00:00+01:00", "2031-10-27T00:00:00Z", "2031-10-26T23:30:00Z"),
    ] {
        let ours = Details { item_code: "MUSEUM".into(), starts_at: at(time), ..details(1) };
        let (context, booked) = (Context::of(ID, Some(&ours), None), visit("museum", start, end));
        let responses = [(200, &*booked)];
        let (standing, ()) = tokio::join!(system.standing(&context), server.respond(&responses));
        let Ok(Standing::Booked(booking)) = standing else { panic!("{standing:?}") };
        assert!(!booking.shown.contradicts(&details(1), &ours), "{time}");
    }
}

#[tokio::test]
async fn a_change_of_the_note_moves_no_guest_back() {
    let (before, after) = (tour(), Details { note: Some("hi".into()), ..tour() });
    let opaque = booking("CONFIRMED", &json!({"productId": "tour", "availabilityId": "slot 7"}));
    for moved in [visit("tour", "2031-07-01T14:00:00", "2031-07-01T15:00:00"), opaque] {
        let mut supplier = Supplier::new().await;
        let (context, responses) = (Context::of(ID, Some(&before), None), [(200, &*moved); 2]);
        let (sent, ()) = tokio::join!(
            supplier.system.change(&context, "key", &after),
            supplier.server.respond(&responses)
        );
        assert!(matches!(sent, WriteReply::Done { .. }), "{moved}: {sent:?}");
        assert_eq!(supplier.last_body(), json!({"notes": "hi"}));
    }
}

/// The second case is a repetition after a lost response.
#[tokio::test]
async fn a_change_tells_the_new_id_of_the_booking() {
    let Supplier { system, mut server } = Supplier::new().await;
    let (before, after) = (details(1), Details { note: Some("hi".into()), ..details(1) });
    let (old, new) = (confirmed(), booking("CONFIRMED", &json!({"id": "OC-2", "notes": "hi"})));
    let context = Context::of(ID, Some(&before), None);
    for responses in [&[(200, &*old), (200, &*new)][..], &[(200, &new)]] {
        let (sent, ()) =
            tokio::join!(system.change(&context, "key", &after), server.respond(responses));
        let WriteReply::Done { result, .. } = sent else { panic!("{sent:?}") };
        assert_eq!(result.booking_id.as_deref(), Some("OC-2"));
    }
}
