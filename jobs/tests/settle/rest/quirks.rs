//! What ordinary systems and their staff do to a mapping.

use std::assert_matches;

use entity::lifecycle::ERASED_NAME;
use entity::tables::reservation::Reservation;
use tokio::io::AsyncWriteExt as _;

use super::*;

const KEEPS: (&str, &str) = ("keeps_cancelled = false", "keeps_cancelled = true");
/// The mapping also sends and reads a start.
const TIMED: [(&str, &str); 4] = [
    ("name = ", "at = \"= starts_at\", name = "),
    ("[change]", "starts_at = \"= row.at\"\n[change]"),
    ("[\"note\"]", "[\"note\", \"starts_at\"]"),
    ("version = ", "at = \"= starts_at\", version = "),
];

fn reservation(fields: &Value) -> Reservation {
    Reservation::new(ID.into(), "shop".into(), details(fields), "1".into(), 0)
}

fn row_with(id: u32, fields: &Value) -> Value {
    let mut row = row(id, "booked");
    row.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    row
}

impl MappedSystem {
    /// Looks up, and gets 200 with these lines in its head.
    async fn look_up_raw(&mut self, head: &str, body: &[u8]) -> Lookup {
        let respond = async {
            let head = format!("HTTP/1.1 200 OK\r\n{head}Content-Length: {}\r\n\r\n", body.len());
            let mut request = self.server.next_request().await;
            request.stream.write_all(&[head.as_bytes(), body].concat()).await.unwrap();
        };
        let context = worker_context(ID);
        tokio::join!(self.system.look_up(&context), respond).0
    }

    async fn change(
        &mut self,
        context: &Context<'_>,
        after: &Value,
        responses: &[(u16, &str)],
    ) -> WriteReply {
        let after = details(after);
        tokio::join!(self.system.change(context, "key", &after), self.server.respond(responses)).0
    }

    fn last_body(&self) -> Value {
        let request = self.server.seen().pop().unwrap();
        serde_json::from_str(request.split_once("\r\n\r\n").unwrap().1).unwrap()
    }
}

#[tokio::test]
async fn a_system_that_keeps_cancelled_bookings_cannot_lose_one() {
    let (mut mapped, ours) = (MappedSystem::with(&[KEEPS]).await, reservation(&json!({})));
    let (context, none) = (Context::of(ID, None, Some(&ours)), list(&[]));
    let absent = [(200, &*none)];
    assert_eq!(mapped.cancel(&context, &absent).await, WriteReply::NoEffect(Fault::Missing));
    let changed = mapped.change(&context, &json!({"note": "aisle"}), &absent).await;
    assert_eq!(changed, WriteReply::NoEffect(Fault::Missing));
    // After a refused cancellation, "not found" would count as cancelled.
    let (found, ()) = tokio::join!(mapped.system.look_up(&context), mapped.server.respond(&absent));
    assert_eq!(found, Lookup::Unknown(Fault::Missing));
    assert_eq!(mapped.look_up(&absent).await, Lookup::NotFound, "it was never confirmed");
}

#[tokio::test]
async fn every_line_of_a_header_counts() {
    let complete = ("body.next is none", "'next' not in headers.link");
    let (mut mapped, none) = (MappedSystem::with(&[complete]).await, list(&[]));
    let (next, last) = ("Link: </2>; rel=\"next\"\r\n", "Link: </9>; rel=\"last\"\r\n");
    let found = mapped.look_up_raw(&format!("{next}{last}"), none.as_bytes()).await;
    assert_eq!(found, Lookup::Unknown(Fault::ListIncomplete));
    assert_eq!(mapped.look_up_raw(last, none.as_bytes()).await, Lookup::NotFound);
}

#[tokio::test]
async fn a_booking_with_another_id_is_left_to_a_person() {
    let (mut mapped, ours) = (MappedSystem::with(&[]).await, reservation(&json!({})));
    let mut context = Context::of(ID, None, Some(&ours));
    let both = list(&[row(2, "booked"), row(1, "booked")]);
    let first = mapped.cancel(&context, &[(200, &both), (200, "{}")]).await;
    assert_eq!(first, WriteReply::Unknown(Fault::OtherBooking));

    context.was_sent = true;
    let copy = list(&[row(1, "cancelled"), row(2, "booked")]);
    assert_eq!(
        mapped.cancel(&context, &[(200, &copy)]).await,
        WriteReply::NoEffect(Fault::OtherBooking)
    );
    assert_eq!(mapped.targets(), ["GET /v1/search", "DELETE /v1/bookings/1", "GET /v1/search"]);
}

#[tokio::test]
async fn a_change_keeps_what_staff_have_changed() {
    let (three, five) = ("2031-07-01T15:00:00Z", "2031-07-01T17:00:00Z");
    let (mut mapped, mut ours) =
        (MappedSystem::with(&TIMED).await, reservation(&json!({"starts_at": three})));
    let (moved, after) = (
        row_with(1, &json!({"at": five, "note": "hi"})),
        json!({"starts_at": three, "note": "hi"}),
    );
    let (found, changed) = (list(&[row_with(1, &json!({"at": five}))]), moved.to_string());
    let mut context = Context::of(ID, None, Some(&ours));
    context.is_recent = true;
    let result = mapped.change(&context, &after, &[(200, &found), (200, &changed)]).await;
    assert_matches!(result, WriteReply::Done { .. });
    assert_eq!(mapped.last_body(), json!({"at": five, "note": "hi", "version": 4}));

    // Right after a change of ours, the other time may be the one before it.
    ours.version = 2;
    let mut context = Context::of(ID, None, Some(&ours));
    for was_sent in [false, true] {
        (context.is_recent, context.was_sent) = (true, was_sent);
        let result = mapped.change(&context, &after, &[(200, &found)]).await;
        assert_eq!(result, WriteReply::NoEffect(Fault::NotListedYet));
    }
}

#[tokio::test]
async fn a_change_tells_the_new_id_of_the_booking() {
    let MappedSystem { system, mut server } = MappedSystem::with(&[]).await;
    let ours = reservation(&json!({}));
    let (context, after) = (Context::of(ID, None, Some(&ours)), details(&json!({"note": "hi"})));
    let new = row_with(2, &json!({"note": "hi"}));
    let (before, shown, both) =
        (list(&[row(1, "booked")]), new.to_string(), list(&[row(1, "cancelled"), new]));
    for responses in
        [&[(200, &*before), (200, &*shown)][..], &[(200, &before), (200, "{}"), (200, &both)]]
    {
        let (sent, ()) =
            tokio::join!(system.change(&context, "key", &after), server.respond(responses));
        let WriteReply::Done { result, .. } = sent else { panic!("{sent:?}") };
        assert_eq!(result.booking_id.as_deref(), Some("2"));
    }
}

#[tokio::test]
async fn a_day_stands_for_all_its_times() {
    let day = ("= row.at", "= row.at | read_time('%F', 'Africa/Cairo')");
    let mut mapped = MappedSystem::with(&[&TIMED[..], &[day]].concat()).await;
    let ours = reservation(&json!({"starts_at": "2031-04-24T13:00:00Z"}));
    let context = Context::of(ID, None, Some(&ours));
    let found = list(&[row_with(1, &json!({"at": "2031-04-24"}))]);
    // The clocks skip the midnight of the 25th.
    for (wanted, shown, is_done) in
        [(27, 27, true), (25, 25, true), (25, 24, false), (25, 26, false), (27, 25, false)]
    {
        let after = json!({"starts_at": format!("2031-04-{wanted}T12:00:00Z")});
        let shown = format!("2031-04-{shown}");
        let changed = row_with(1, &json!({"at": shown})).to_string();
        let result = mapped.change(&context, &after, &[(200, &found), (200, &changed)]).await;
        assert_eq!(matches!(result, WriteReply::Done { .. }), is_done, "{shown}: {result:?}");
    }
}

#[tokio::test]
async fn an_odd_name_leaves_a_list_readable() {
    let mut mapped = MappedSystem::with(&[]).await;
    let text = list(&[row_with(1, &json!({"name": "NAME"}))]);
    let (before, after) = text.split_once("NAME").unwrap();
    for (head, name) in [
        ("Content-Type: application/json; charset=ISO-8859-1\r\n", &b"J\xf6rg"[..]),
        ("", br"Ann \ud83c"),
    ] {
        let found =
            mapped.look_up_raw(head, &[before.as_bytes(), name, after.as_bytes()].concat()).await;
        assert!(matches!(found, Lookup::Found(_)), "{head}: {found:?}");
    }
}

#[tokio::test]
async fn a_post_without_a_body_says_so_and_a_semicolon_stays_in_its_segment() {
    let edits = [
        ("/rooms/{item.room}/", "/rooms;v=1/{reserved_by}"),
        ("json = { ref", "query = { ref"),
        (", seats = \"= [{'room': item.room}] * quantity\"", ", n = \"= quantity ~ item.room\""),
    ];
    let mut mapped = MappedSystem::with(&edits).await;
    mapped.create(&json!({"reserved_by": "..;a"}), &[(500, "")]).await;
    let request = mapped.server.seen().remove(0);
    assert!(
        request.starts_with("POST /v1/rooms;v=1/..%3Ba?")
            && request.contains("content-length: 0\r\n"),
        "{request}"
    );
}

#[tokio::test]
async fn a_cancellation_says_why_its_lookup_did_not_help() {
    let MappedSystem { system, mut server } = MappedSystem::with(&[]).await;
    let context = Context::new(ID);
    for (body, expected) in [
        (json!({"rows": [], "next": "page 2"}).to_string(), Fault::ListIncomplete),
        (" ".repeat((1 << 20) + 1), Fault::Unreadable(Some("the body is too long"))),
    ] {
        let responses = [(200, &*body)];
        let (sent, ()) = tokio::join!(system.cancel(&context, "key"), server.respond(&responses));
        assert_eq!(sent, WriteReply::NoEffect(expected));
    }
}

#[tokio::test]
async fn any_401_ends_a_token_and_its_lifetime_is_optional() {
    let no_rule = ("{ status = 401, is = \"misconfigured\" }, ", "");
    let mut mapped =
        MappedSystem::with(&[("= secret.KEY", "= login.access_token"), LOGIN, no_rule]).await;
    let (token, absent) = ((200, r#"{"access_token": "t"}"#), (404, "{}"));
    // Without a rule, nobody knows whether it has booked, so it is not sent again.
    let created = mapped.create(&json!({}), &[token, (401, "")]).await;
    assert_eq!(created, WriteReply::Unknown(status_fault(401)));
    for responses in [&[token, absent][..], &[absent], &[(401, ""), token, absent]] {
        assert_eq!(mapped.look_up(responses).await, Lookup::NotFound);
    }
    assert_eq!(mapped.targets().iter().filter(|target| *target == "POST /v1/token").count(), 3);
}

#[tokio::test]
async fn a_default_text_stands_for_an_absent_note() {
    let mut mapped = MappedSystem::with(&[("note or omit", "note | default('') ~ '!'")]).await;
    mapped.create(&json!({}), &[(500, "")]).await;
    assert_eq!(mapped.last_body()["note"], "!");
}

#[tokio::test]
async fn a_text_that_is_no_number_is_the_error_of_whoever_wrote_it() {
    let caller = json!({"note": "seven"});
    let sent =
        MappedSystem::with(&[("note or omit", "note | int")]).await.create(&caller, &[]).await;
    assert_matches!(sent, WriteReply::Refused(_));
    let edits = [("note or omit", "[note, item.room | int]"), ("room = 7", "room = \"blue\"")];
    let sent = MappedSystem::with(&edits).await.create(&caller, &[]).await;
    assert_eq!(sent, WriteReply::NoEffect(Fault::Expression));
}

#[tokio::test]
async fn the_booking_of_an_erased_person_can_be_cancelled() {
    let by_email = ("\"DELETE\"", "\"DELETE\"\nquery.by = \"= contact.email\"");
    let (mut mapped, ours) =
        (MappedSystem::with(&[by_email]).await, reservation(&json!({"reserved_by": ERASED_NAME})));
    let found = list(&[row(1, "booked")]);
    let sent =
        mapped.cancel(&Context::of(ID, None, Some(&ours)), &[(200, &found), (200, "{}")]).await;
    assert_matches!(sent, WriteReply::Done { .. });
    assert_eq!(mapped.targets()[1], "DELETE /v1/bookings/1?by=erased%40example.invalid");
}

#[tokio::test]
async fn our_reference_in_another_note_matters_only_without_our_own_row() {
    let (mut mapped, quoting) =
        (MappedSystem::with(&[]).await, json!({"ref": "theirs", "note": ID}));
    let with_ours = list(&[quoting.clone(), row(1, "cancelled")]);
    assert_matches!(mapped.look_up(&[(200, &with_ours)]).await, Lookup::Refused(_));
    assert_eq!(
        mapped.look_up(&[(200, &list(&[quoting]))]).await,
        Lookup::Unknown(EXPRESSION_FAILED)
    );
}

#[tokio::test]
async fn a_cancelled_predecessor_does_not_stand_for_our_booking() {
    let mut mapped = MappedSystem::with(&[KEEPS]).await;
    let ours = Reservation { booking_id: "2".into(), ..reservation(&json!({})) };
    let context = Context::of(ID, None, Some(&ours));
    let edited = row_with(2, &json!({"ref": format!("{ID} called back")}));
    for (rows, expected) in [
        (list(&[row(1, "cancelled")]), Fault::Missing),
        (list(&[row(1, "cancelled"), edited]), EXPRESSION_FAILED),
    ] {
        let responses = [(200, &*rows)];
        let sent = mapped.cancel(&context, &responses).await;
        assert_eq!(sent, WriteReply::NoEffect(expected.clone()), "{rows}");
        let (found, ()) =
            tokio::join!(mapped.system.look_up(&context), mapped.server.respond(&responses));
        assert_eq!(found, Lookup::Unknown(expected), "{rows}");
    }
}

#[tokio::test]
async fn a_change_sends_the_values_and_the_period_that_its_caller_names() {
    let [three, four, five] = [15, 16, 17].map(|hour| format!("2031-07-01T{hour}:00:00Z"));
    let with_end = [
        ("[change]", "ends_at = \"= row.until\"\n[change]"),
        ("version = ", "until = \"= ends_at\", version = "),
    ];
    let mut mapped = MappedSystem::with(&[&TIMED[..], &with_end].concat()).await;
    let ours = reservation(&json!({"starts_at": three}));
    // The system has chosen an end, and staff have moved the start.
    let found = list(&[row_with(1, &json!({"at": "2031-07-01T14:00:00Z", "until": four}))]);
    for start in [&five, &three] {
        let changed = row_with(1, &json!({"at": start, "until": null})).to_string();
        let (mut context, after) =
            (Context::of(ID, None, Some(&ours)), json!({"starts_at": start}));
        // Before a first call, the adapter would have the engine store the start of staff.
        context.was_sent = true;
        mapped.change(&context, &after, &[(200, &found), (200, &changed)]).await;
        let sent = mapped.last_body();
        assert_eq!((&sent["at"], &sent["until"]), (&json!(start), &Value::Null));
    }
}

#[tokio::test]
async fn a_predecessor_that_still_shows_as_booked_is_not_cancelled_for_ours() {
    let mut mapped = MappedSystem::with(&[]).await;
    let ours = Reservation { booking_id: "2".into(), version: 2, ..reservation(&json!({})) };
    let mut context = Context::of(ID, None, Some(&ours));
    context.is_recent = true;
    let sent = mapped.cancel(&context, &[(200, &list(&[row(1, "booked")]))]).await;
    assert_eq!(sent, WriteReply::NoEffect(Fault::NotListedYet));
}

/// The response to the last change did not show its new id, so the stored one is the predecessor's.
#[tokio::test]
async fn nothing_is_cancelled_until_the_search_shows_the_last_change() {
    let mut mapped = MappedSystem::with(&[]).await;
    let ours = Reservation { version: 2, ..reservation(&json!({"note": "new"})) };
    let mut context = Context::of(ID, None, Some(&ours));
    context.is_recent = true;
    for fields in [json!({"note": "old"}), json!({"note": "new", "state": "cancelled"})] {
        let sent = mapped.cancel(&context, &[(200, &list(&[row_with(1, &fields)]))]).await;
        assert_eq!(sent, WriteReply::NoEffect(Fault::NotListedYet), "{fields}");
    }
    let shown = list(&[row_with(1, &json!({"note": "new"}))]);
    let sent = mapped.cancel(&context, &[(200, &shown), (200, "{}")]).await;
    assert_matches!(sent, WriteReply::Done { .. });

    // After a takeover, only a booking with the last change can be the one that we cancelled.
    context.was_sent = true;
    for (note, state, is_done) in
        [("old", "booked", false), ("old", "cancelled", false), ("new", "cancelled", true)]
    {
        let shown = list(&[row_with(1, &json!({"note": note, "state": state}))]);
        let sent = mapped.cancel(&context, &[(200, &shown)]).await;
        let is_right = match sent {
            WriteReply::Done { .. } => is_done,
            WriteReply::NoEffect(Fault::NotListedYet) => !is_done,
            _ => false,
        };
        assert!(is_right, "{note}, {state}: {sent:?}");
    }
}

/// After a refusal, the same outdated row would say that the change was made.
#[tokio::test]
async fn a_change_back_waits_until_the_search_shows_the_last_change() {
    let mut mapped = MappedSystem::with(&[]).await;
    let ours = Reservation { version: 2, ..reservation(&json!({"note": "new"})) };
    let mut context = Context::of(ID, None, Some(&ours));
    context.is_recent = true;
    let old = json!({"note": "old"});
    let sent = mapped.change(&context, &old, &[(200, &list(&[row_with(1, &old)]))]).await;
    assert_eq!(sent, WriteReply::NoEffect(Fault::NotListedYet));
}

#[tokio::test]
async fn a_repeated_change_waits_unless_the_search_shows_it_or_the_last_one() {
    let mut mapped = MappedSystem::with(&[]).await;
    let ours = Reservation { version: 2, ..reservation(&json!({"note": "second"})) };
    let mut context = Context::of(ID, None, Some(&ours));
    (context.is_recent, context.was_sent) = (true, true);
    let (first, third) = (json!({"note": "first"}), json!({"note": "third"}));
    let sent = mapped.change(&context, &third, &[(200, &list(&[row_with(1, &first)]))]).await;
    assert_eq!(sent, WriteReply::NoEffect(Fault::NotListedYet));
    let changed = row_with(1, &third).to_string();
    for shown in [&json!({"note": "second"}), &third] {
        let found = list(&[row_with(1, shown)]);
        let sent = mapped.change(&context, &third, &[(200, &found), (200, &changed)]).await;
        assert!(matches!(sent, WriteReply::Done { .. }), "{shown}: {sent:?}");
    }
}

/// The other copy has made the order. `make test-pretix` checks that pretix still uses these words.
#[tokio::test]
async fn no_array_of_pretix_is_a_refusal() {
    let mut mapped = MappedSystem::of(include_str!("../../../../mappings/pretix.toml")).await;
    let ticket = json!({"item_code": "TICKET"});
    for (text, expected) in [
        ("Integrity error, possibly duplicate submission of same order.", Fault::Exists),
        ("Other words.", status_fault(400)),
    ] {
        let sent = mapped.create(&ticket, &[(400, &json!([text]).to_string())]).await;
        assert_eq!(sent, WriteReply::Unknown(expected), "{text}");
    }
    let no_currency = r#"["Paid products not supported without a valid currency."]"#;
    assert_eq!(
        mapped.create(&ticket, &[(400, no_currency)]).await,
        WriteReply::NoEffect(Fault::NotAccepted { status: 400 })
    );
}

#[tokio::test]
async fn a_change_of_nothing_is_not_sent() {
    let (mut mapped, same) = (MappedSystem::with(&[]).await, json!({"note": "hi"}));
    let (ours, found) = (reservation(&same), list(&[row_with(1, &same)]));
    let sent = mapped.change(&Context::of(ID, None, Some(&ours)), &same, &[(200, &found)]).await;
    assert_matches!(sent, WriteReply::Done { .. });
    assert_eq!(mapped.targets(), ["GET /v1/search"]);
}

#[tokio::test]
async fn a_field_that_tells_of_a_lag_must_be_readable() {
    let mut mapped = MappedSystem::with(&TIMED).await;
    let moved = reservation(&json!({"starts_at": "2031-07-01T15:00:00Z"}));
    let ours = Reservation { version: 2, ..moved };
    let mut context = Context::of(ID, None, Some(&ours));
    context.is_recent = true;
    let found = list(&[row_with(1, &json!({"at": "soon"}))]);
    let sent = mapped.cancel(&context, &[(200, &found)]).await;
    assert_eq!(sent, WriteReply::NoEffect(EXPRESSION_FAILED));
}
