//! What a file sends: any item, its credentials, and slices of a request's fields.

use super::TutorialFile::{CancelById, Search};
use super::{BY_ROOM, LISTED, OwnSystem, Trouble, expect_failure, expect_log, request};
use crate::support::prelude::*;

tests!(sqlite [
    the_wildcard_takes_plain_codes_that_are_not_listed,
    an_unlisted_code_that_is_no_number_is_refused,
    int_cuts_every_fraction_but_that_of_a_new_unlisted_code,
    a_wrong_token_is_named,
    the_expression_of_the_manual_escapes_quotes_for_odata,
    only_a_401_without_a_rule_has_no_effect,
    names_inside_a_slice_count,
    a_mistake_inside_a_slice_stops_the_start,
]);

async fn the_wildcard_takes_plain_codes_that_are_not_listed(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let checked = system.run("booking check", &[BY_ROOM]).await;
    assert!(checked.expect_success().stdout.contains("NOT PROVEN"), "{checked:?}");
    let service = system.program("api", &[BY_ROOM]).start().await;
    let has_example = async || service.output().contains("\"YOUR-ITEM\"").then_some(());
    eventually("the example has a placeholder", has_example).await;
    assert_eq!(system.calls(), [""; 0]);
    let one_room = system.run("booking check", &[("= item_code", "A")]).await;
    expect_failure(&one_room, "does not send `item_code`");

    let service = system.program("api", &[("[create]", "[items.A]\n[create]")]).start().await;
    let book = async |code: &str| {
        let body = changed(&request(), json!({"item_code": code, "quantity": 2}));
        service.post(&case.key(), &body).await
    };
    for code in ["EQ-1999", "会議室_2.b", "7", "ห้อง1", "कक्ष1"] {
        book(code).await.expect_created();
        assert_eq!(system.state().rows.pop().unwrap()["room"], code);
    }
    // The listed item does not inherit `max_quantity`.
    for code in ["A", "*", "..", "-1", "a/b", "a,b", "a;b", "a'b", "a%"] {
        assert_eq!(book(code).await.status, 422, "{code}");
    }
    assert!(book("Room 101").await.text().contains("only letters, digits, `-`, `_` and `.`"));
    assert_eq!(system.count(), 0);
}

async fn an_unlisted_code_that_is_no_number_is_refused(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let edits = [("= item_code", "= item_code | int"), ("[create]", "[items.A]\n[create]")];
    let service = system.program("api", &edits).start().await;
    for (code, status) in [("17", 201), ("B", 422), ("A", 502)] {
        let body = changed(&request(), json!({"item_code": code}));
        assert_eq!(service.post(&case.key(), &body).await.status, status, "{code}");
    }
}

async fn int_cuts_every_fraction_but_that_of_a_new_unlisted_code(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let room = |code| changed(&request(), json!({"item_code": code, "note": "2.14"}));
    let elsewhere = [
        ("[create]", "[create]\njson.price = '= note | int'"),
        ("[find]", "[find]\nquery.floor = '= item_code | int'"),
        ("[cancel]", "[cancel]\nheaders.Floor = '= item_code | int'"),
    ];
    let service = system.program("api", &elsewhere).start().await;
    let id = service.post(&case.key(), &room("2.14")).await.expect_reserved().id();
    assert_eq!(system.state().rows[0]["price"], 2);
    service.delete(&id).await.expect_no_content();

    let edits = [("= item_code", "= item_code | int"), ("[create]", "[items.'3.5']\n[create]")];
    let service = system.program("api", &edits).start().await;
    service.post(&case.key(), &room("2.14")).await.expect_problem(422, "booking-rejected");
    service.post(&case.key(), &room("3.5")).await.expect_created();
    assert_eq!(system.state().rows[0]["room"], 3);
}

async fn the_expression_of_the_manual_escapes_quotes_for_odata(case: &Case) {
    let page = include_str!("../../../../../docs/reference/mapping.md");
    let expression = page.split_once("For OData, write `").unwrap().1.split_once('`').unwrap().0;
    let create = format!("[create]\njson.escaped = {:?}", format!("= {expression}"));
    let system = OwnSystem::start(case, Search).await;
    let service = system.program("api", &[("[create]", &create)]).start().await;
    for (order, escaped) in [(json!("O'Brien's"), "O''Brien''s"), (Value::Null, "")] {
        let body = changed(&request(), json!({"client_reference": order}));
        service.post(&case.key(), &body).await.expect_created();
        assert_eq!(system.state().rows.pop().unwrap()["escaped"], escaped);
    }
}

async fn a_wrong_token_is_named(case: &Case) {
    for file in [Search, CancelById] {
        let system = OwnSystem::start(case, file).await;
        let edits = [LISTED, ("'Token '", "'Bearer '")];
        let service = system.program("api", &edits).start().await;
        let reply = service.post(&case.key(), &request()).await;
        reply.expect_problem(502, "booking-system-misconfigured");
        expect_log(&service, "credentials").await;
        expect_failure(
            &system.run("booking check --book A", &edits).await,
            "check the credentials",
        );
    }
}

async fn only_a_401_without_a_rule_has_no_effect(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    for (status, rule) in [
        (403, ""),
        (429, ""),
        (401, "{ status = 401, is = 'unknown' }"),
        (401, "{ status = 401, when = '= body.token is defined', is = 'misconfigured' }"),
    ] {
        let rules = format!("rules = [{rule}]\nformat");
        let service = system.program("api", &[("format", &rules)]).start().await;
        system.state().troubles.push_back(Trouble::StatusAfterEffect(status));
        let key = case.key();
        for _ in 0..2 {
            assert!(!service.post(&key, &request()).await.is_final(), "{status} {rule}");
        }
    }
    assert_eq!(system.count(), 4);
}

async fn names_inside_a_slice_count(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let change = r#"note = "= row.note | default(none)"
[change]
members = ["note"]
method = "PATCH"
path = "/bookings/{booking_id}/"
json = { note = "= (note or '')[:40]", guest = "= reserved_by[:30]" }
rules = [{ status = 200, is = "done" }]
[cancel]"#;
    let edits = [
        LISTED,
        ("[cancel]", change),
        ("json.room", "json.day = \"= starts_at[:10]\"\njson.room"),
        ("secret.BOOKING_TOKEN", "secret.BOOKING_TOKEN[:8]"),
    ];
    let service = system.program("api", &edits).start().await;
    let body = changed(&request(), json!({"starts_at": "2031-07-01T10:00:00Z"}));
    let id = service.post(&case.key(), &body).await.expect_reserved().id();
    assert_eq!(system.state().rows[0]["day"], "2031-07-01");
    let erase = format!("person erase --reservation {id} --reason asked");
    system.run(&erase, &edits).await.expect_success();
    let reply = service.patch(&id, &case.key(), "*", &json!({"note": "late"})).await;
    assert!(reply.expect_problem(422, "booking-rejected").text().contains("erased"), "{reply:?}");
}

async fn a_mistake_inside_a_slice_stops_the_start(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    for (table, expression, says) in [
        ("[find]", "reserved_by[:3]", "uses `reserved_by`"),
        ("[find]", "window.start[:10]", "requires `starts_at`"),
        ("[cancel]", "contact.fax[:3]", "uses `contact.fax`"),
        ("[cancel]", "item.floor[:3]", "lacks `floor`"),
        ("[cancel]", "secret.UNSET[:3]", "UNSET is not set"),
    ] {
        let edits = [LISTED, (table, &format!("{table}\nquery.x = \"= {expression}\""))];
        let ended = system.program("api", &edits).run().await;
        assert!(ended.expect_refusal().stderr.contains(says), "{ended:?}");
    }
}
