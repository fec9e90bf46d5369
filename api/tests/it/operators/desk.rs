//! A support desk finds a reservation, sees what happened, and cancels it: by the operator API and
//! by `reservation-ctl reservations`. `clients/browser` tries the page.

use crate::support::document::schema_fault;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::service::Exit;
use std::sync::Arc;

tests!(both [
    the_desk_sees_current_values_and_history_at_any_age,
    the_history_outlives_the_keys_and_never_guesses,
    an_operator_cancels_once_with_an_audit_row_and_an_event,
    only_a_booking_that_is_gone_is_cancelled_here_only,
    the_desk_learns_that_an_order_is_closed,
    the_desk_learns_that_an_order_met_an_outage,
    the_search_says_that_a_failed_lookup_held_an_order_back,
    the_desk_learns_that_an_order_got_no_slot,
    the_commands_list_show_and_cancel,
] sqlite [
    a_cancellation_that_fails_says_why_and_an_unknown_one_is_finished,
    the_desk_finds_a_reading_in_the_metadata_and_an_order_without_its_hash,
]);

/// Calls the operator API, and compares every response with its document.
pub struct OperatorClient<'a> {
    service: &'a Service,
    document: Value,
}

impl<'a> OperatorClient<'a> {
    pub async fn at(service: &'a Service) -> Self {
        Self { service, document: service.get("/operator/openapi.json").unchecked().await.json() }
    }

    pub async fn call(&self, template: &str, id: &str, body: Option<Value>) -> Reply {
        let target = format!("/operator/{}", template.replace("{id}", id));
        let (method, reply) = match body {
            Some(body) => ("post", self.service.request("POST", &target).json(&body)),
            None => ("get", self.service.get(&target)),
        };
        let reply = reply.unchecked().await;
        let path = format!("/operator/{}", template.split('?').next().unwrap());
        let described = &self.document["paths"][path][method]["responses"];
        let contents = described[reply.status.to_string()]["content"].as_object();
        let schema = &contents.unwrap().values().next().unwrap()["schema"];
        assert_eq!(schema_fault(&self.document, schema, &reply.json(), ""), None, "{reply:?}");
        reply
    }

    pub async fn search(&self, text: &str) -> Vec<Value> {
        let found = self.call("search", "", Some(json!({"text": text}))).await.json();
        let items = found["items"].as_array().unwrap().iter();
        items.map(|item| item["reservation"].clone()).collect()
    }

    pub async fn show(&self, id: &str) -> Value {
        self.call("reservations/{id}", id, None).await.json()
    }

    pub async fn history(&self, id: &str) -> Vec<String> {
        let words = |step: &Value| format!("{} {}", step["what"], step["result"]).replace('"', "");
        self.show(id).await["history"].as_array().unwrap().iter().map(words).collect()
    }

    pub async fn cancel(&self, id: &str, more: Value) -> Reply {
        let body = changed(&json!({"reason": "by phone", "version": 1}), more);
        self.call("reservations/{id}/cancel", id, Some(body)).await
    }

    /// The code of the cause for which a cancellation fails.
    async fn refusal(&self, id: &str, more: Value) -> Value {
        self.cancel(id, more).await.expect_problem(400, "request-invalid").json()["cause"]["code"]
            .clone()
    }
}

fn guest(case: &Case, name: &str) -> Value {
    let (start, contact) = ("2031-05-02T06:00:00Z", json!({"phone": "090-1234-5678"}));
    changed(&case.body(), json!({"reserved_by": name, "starts_at": start, "contact": contact}))
}

pub async fn listen(case: &Case) -> Receiver {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    case.program("api").arguments(create).run().await.expect_success();
    receiver
}

async fn the_desk_sees_current_values_and_history_at_any_age(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("RUST_LOG", "debug").start().await;
    let desk = OperatorClient::at(&service).await;
    let id = service.post(&case.key(), &guest(case, "Jörg Müller")).await.id();
    upstream.on_change([vec![Status(422)], vec![Answer]]);
    for (quantity, status) in [(9, 422), (3, 200)] {
        let change = service.patch(&id, &case.key(), "*", &json!({"quantity": quantity})).await;
        assert_eq!(change.status, status);
    }
    service.delete(&id).await.expect_no_content();
    let refused = guest(case, "Anna Müller");
    upstream.on_post(&refused, [vec![Status(409)]]);
    service.post(&case.key(), &refused).await.expect_problem(422, "booking-rejected");

    let found = desk.search("muller").await;
    let shown: Vec<_> = found.iter().map(|one| json!([one["status"], one["quantity"]])).collect();
    assert_eq!(shown, [json!(["rejected", 1]), json!(["cancelled", 3])]);
    let rejected = found[0]["id"].as_str().unwrap();
    assert_eq!(desk.history(rejected).await, ["create refused"]);
    assert_eq!(desk.refusal(rejected, json!({})).await, "never_confirmed");
    let told = ["create done", "change refused", "change done", "cancel done"];
    assert_eq!(desk.history(&id.to_uppercase()).await, told);
    assert_eq!(desk.show(&id).await["history"][2]["values"], json!({"quantity": 3}));

    case.database.execute("DELETE FROM idempotency_key").await;
    assert_eq!(desk.search("+81 90 1234 5678").await, found[1..]);
    assert_eq!(desk.history(&id).await, ["create done", "change done", "cancel done"]);
    let day = "reservations?starts_from=2031-05-02T00:00:00Z&starts_before=2031-05-03T00:00:00Z";
    assert_eq!(desk.call(day, "", None).await.json()["items"][0]["reservation"], found[1]);
    for id in [rejected, "nonsense"] {
        desk.call("reservations/{id}", id, None).await.expect_problem(404, "not-found");
    }
    for text in ["", " ", "a\0b", &"x".repeat(256)] {
        let reply = desk.call("search", "", Some(json!({"text": text}))).await;
        reply.expect_problem(400, "request-invalid");
    }
    assert!(!service.log().contains("muller"));
}

async fn the_desk_finds_a_reading_in_the_metadata_and_an_order_without_its_hash(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let book = async |more| service.post(&case.key(), &changed(&case.body(), more)).await.id();
    let named = book(json!({"reserved_by": "はまさき えみり 1042"})).await;
    let metadata = json!({"furigana": "ハマサキ エミ"});
    let read = book(json!({"client_reference": "#1042", "metadata": metadata})).await;
    let ids = async |body: Value| {
        let found = desk.call("search", "", Some(body)).await.json();
        let items = found["items"].as_array().unwrap().iter();
        items.map(|item| item["reservation"]["id"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(ids(json!({"text": "ﾊﾏｻｷ ｴﾐ"})).await, [&*named, &*read]);
    assert_eq!(ids(json!({"text": "furigana"})).await, [""; 0]);
    assert_eq!(ids(json!({"text": "1042"})).await, [&*read, &*named]);
    assert_eq!(ids(json!({"text": "1042", "exact_only": true})).await, [&*read]);
    let shown = case.program("jobs").arguments(["reservations", "show", "1042"]).run().await;
    assert!(shown.expect_success().stdout.contains(&read), "{shown:?}");

    let padded = changed(&case.body(), json!({"client_reference": " 1042"}));
    let padded = service.post(&case.key(), &padded).await.id();
    let shown = case.program("jobs").arguments(["reservations", "show", "1042"]).run().await;
    assert!(shown.expect_success().stdout.contains(&padded), "{shown:?}");

    let order = json!({"client_reference": "#1043"});
    service.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
    let closed = desk.call("search", "", Some(json!({"text": "1043"}))).await.json();
    assert_eq!(closed["closed_in"], json!(["local"]));
}

async fn the_history_outlives_the_keys_and_never_guesses(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let (second, ninth) = ("2031-05-02T06:00:00Z", "2031-05-09T06:00:00Z");
    let book = async || service.post(&case.key(), &guest(case, "Anna")).await.id();
    let change = async |id: &str, body: Value| {
        assert_eq!(service.patch(id, &case.key(), "*", &body).await.status, 200);
    };
    let values = async |id: &str| {
        let shown = desk.show(id).await;
        let steps = shown["history"].as_array().unwrap().iter();
        let values: Vec<_> = steps.map(|step| step["values"].clone()).collect();
        (json!(values), shown["values_missing"] == true)
    };
    let forget = async || case.database.execute("DELETE FROM idempotency_key").await;
    // An earlier release changes a reservation and keeps no version.
    let as_earlier_release = async |id: &str| {
        let cut = format!("UPDATE reservation SET earlier_versions = NULL WHERE id = '{id}'");
        case.database.execute(&cut).await;
    };
    let booked = json!({"quantity": 1, "starts_at": second});

    let created = service.post(&case.key(), &guest(case, "Anna")).await;
    let id = created.id();
    change(&id, json!({"starts_at": ninth, "note": "for Anna"})).await;
    upstream.edit(&id, |booking| booking.details["quantity"] = json!(4));
    let follow = Some(json!({"follow_changes": true}));
    assert_eq!(
        desk.call("reservations/{id}/refresh", &id, follow).await.json()["result"],
        "changed"
    );
    change(&id, json!({"starts_at": null})).await;
    let erase = ["person", "erase", "--reservation", &id, "--reason", "asked"];
    case.jobs(&upstream).arguments(erase).run().await.expect_success();
    service.delete(&id).await.expect_no_content();
    let all =
        json!([booked, {"starts_at": ninth}, {"quantity": 4}, {"starts_at": null}, null, null]);
    assert_eq!(values(&id).await, (all.clone(), false));
    forget().await;
    assert_eq!(values(&id).await, (all, false));
    assert_eq!(case.database.rows_with("Anna").await, 0);

    let (cancelled, old) = (book().await, book().await);
    service.delete(&cancelled).await.expect_no_content();
    as_earlier_release(&cancelled).await;
    change(&old, json!({"quantity": 2})).await;
    as_earlier_release(&old).await;
    change(&old, json!({"quantity": 3})).await;
    assert_eq!(values(&old).await, (json!([booked, {"quantity": 2}, {"quantity": 3}]), false));
    forget().await;
    assert_eq!(values(&cancelled).await, (json!([booked, null]), false));
    let known = json!([null, {"quantity": 2, "starts_at": second}, {"quantity": 3}]);
    assert_eq!(values(&old).await, (known, true));
    service.delete(&old).await.expect_no_content();
    as_earlier_release(&old).await;
    assert_eq!(values(&old).await, (json!([null, null]), true));
}

async fn an_operator_cancels_once_with_an_audit_row_and_an_event(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    assert_eq!(service.patch(&id, &case.key(), "*", &json!({"quantity": 2})).await.status, 200);
    let receiver = listen(case).await;
    assert_eq!(desk.refusal(&id, json!({})).await, "reservation_changed");
    assert_eq!(desk.cancel(&id, json!({"version": 2, "reason": " "})).await.status, 400);
    let trial = desk.cancel(&id, json!({"version": 2, "dry_run": true})).await;
    assert_eq!(trial.json(), json!({"state": "cancelled", "done": false}));
    assert!(upstream.requests("DELETE").is_empty());

    let done = desk.cancel(&id, json!({"version": 2})).await;
    assert_eq!(done.json(), json!({"state": "cancelled", "done": true}));
    assert_eq!(desk.refusal(&id, json!({"version": 2})).await, "cancelled_already");
    service.delete(&id).await.expect_no_content();
    assert!(upstream.requests("DELETE").len() == 1 && upstream.bookings()[0].cancelled);
    assert_eq!(desk.history(&id).await[2..], ["operator cancel requested", "cancel done"]);
    assert_eq!(desk.show(&id).await["history"][2]["text"], "by phone");
    let (_, event) = eventually("the event arrives", async || receiver.accepted().pop()).await;
    assert_eq!(event["type"], "reservation.cancelled");
}

async fn a_cancellation_that_fails_says_why_and_an_unknown_one_is_finished(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let id = service.post(&case.key(), &case.body()).await.id();
    let wordless = Raw(422, "application/json", &[], "{}".into());
    for (step, cause) in [(wordless, "cancellation_refused"), (Status(401), "call_not_accepted")] {
        upstream.on_change([vec![step]]);
        assert_eq!(desk.refusal(&id, json!({})).await, cause);
    }
    let asked = "operator cancel requested";
    assert_eq!(desk.history(&id).await[1..], [asked, "cancel refused", asked, "cancel failed"]);
    let last = desk.show(&id).await["history"][4].clone();
    assert_eq!((&last["cause"]["value"], &last["booking_stands"]), (&json!("401"), &json!(true)));
    service.kill_9();
    let service = case.api(&upstream).set("ANSWER_WITHIN", "3s").start().await;
    let desk = OperatorClient::at(&service).await;
    upstream.on_change([vec![Status(500)]]);
    assert_eq!(desk.cancel(&id, json!({})).await.json()["state"], "pending");
    for here_only in [false, true] {
        assert_eq!(desk.refusal(&id, json!({"here_only": here_only})).await, "reservation_busy");
    }
    assert_eq!(desk.history(&id).await.last().unwrap(), "cancel pending");
    assert!(!desk.show(&id).await.to_string().contains("booking_stands"), "nobody knows yet");
    upstream.on_change([]);
    eventually("the release job cancels", async || {
        (desk.show(&id).await["reservation"]["status"] == "cancelled").then_some(())
    })
    .await;
}

async fn only_a_booking_that_is_gone_is_cancelled_here_only(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let created = service.post(&case.key(), &case.body()).await;
    let (id, receiver) = (created.id(), listen(case).await);
    let ask = async || desk.call("reservations/{id}/refresh", &id, Some(json!({}))).await.json();
    assert_eq!(ask().await["result"], "same");
    assert_eq!(desk.refusal(&id, json!({"here_only": true})).await, "booking_stands");
    let moved = json!({"booking_id": created.json()["booking_id"], "reference": id, "quantity": 4});
    upstream.on_lookup([vec![Packed("identity", Arc::new(moved.to_string().into_bytes()))]]);
    assert_eq!(ask().await["there"]["quantity"], 4);
    assert_eq!(desk.refusal(&id, json!({"here_only": true})).await, "booking_stands");

    let replaced = json!({"booking_id": "another", "reference": id}).to_string();
    upstream.on_lookup([vec![Packed("identity", Arc::new(replaced.into_bytes()))]]);
    assert_eq!(desk.refusal(&id, json!({"here_only": true})).await, "booking_stands");

    upstream.on_lookup([vec![Absent(404)]]);
    assert_eq!(ask().await["result"], "not_found");
    assert_eq!(desk.cancel(&id, json!({"here_only": true})).await.json()["state"], "cancelled");
    assert_eq!(service.reservation(&id).await.json()["status"], "cancelled");
    assert_eq!(desk.history(&id).await, ["create done", "operator cancelled here"]);
    let (_, event) = eventually("the event arrives", async || receiver.accepted().pop()).await;
    assert_eq!(event["type"], "reservation.cancelled");
    assert!(upstream.requests("DELETE").is_empty());
}

async fn the_desk_learns_that_an_order_is_closed(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let body = changed(&case.body(), json!({"client_reference": "Order-1"}));
    let id = service.post(&case.key(), &body).await.id();
    for (number, booked) in [("Order-1", 1), ("Order-2", 0)] {
        let text = json!({"text": number.to_uppercase().replace('-', "ー")});
        assert_eq!(
            desk.call("search", "", Some(text.clone())).await.json()["closed_in"],
            json!([])
        );
        let order = json!({"client_reference": number});
        service.request("POST", "/reservations/cancel").json(&order).await.expect_no_content();
        let found = desk.call("search", "", Some(text)).await.json();
        assert_eq!(found["closed_in"], json!(["local"]));
        assert_eq!(found["items"].as_array().unwrap().len(), booked);
    }
    assert_eq!(desk.history(&id).await, ["create done", "close done", "cancel done"]);
}

async fn the_desk_learns_that_an_order_met_an_outage(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let desk = OperatorClient::at(&service).await;
    let body = changed(&case.body(), json!({"client_reference": "order-7"}));
    let search = async || desk.call("search", "", Some(json!({"text": "order-7"}))).await.json();
    assert!(search().await["unsent"].is_null());
    upstream.on_post(&body, [vec![Status(401)], vec![Answer]]);
    assert_eq!(service.post(&case.key(), &body).await.status, 502);
    let unsent = eventually("the journal has it", async || search().await.get("unsent").cloned());
    assert_eq!(unsent.await["code"], "call_not_accepted");
    let shown = case.jobs(&upstream).arguments(["reservations", "show", "order-7"]).run().await;
    assert!(shown.expect_refusal().stderr.contains("nothing was booked"), "{shown:?}");

    let booked = service.post(&case.key(), &body).await;
    assert!(search().await["unsent"].is_null());
    // For the shop, this is another order.
    let alike = changed(&case.body(), json!({"client_reference": "ORDER-7"}));
    upstream.on_post(&alike, [vec![Status(401)]]);
    assert_eq!(service.post(&case.key(), &alike).await.status, 502);
    eventually("the command explains the other order", async || {
        let shown = case.jobs(&upstream).arguments(["reservations", "show", "ORDER-7"]).run().await;
        shown.expect_refusal().stderr.contains("nothing was booked").then_some(())
    })
    .await;
    assert!(search().await["unsent"].is_null());
    let wide =
        case.jobs(&upstream).arguments(["reservations", "show", "ｏｒｄｅｒー７"]).run().await;
    assert!(wide.expect_success().stdout.contains(&booked.id()));
    assert!(!wide.stderr.contains("nothing was booked"), "{wide:?}");
    let booking = desk.call("reservations/{id}/booking", &booked.id(), None).await;
    assert_eq!(booking.json()["booking_id"], booked.json()["booking_id"]);

    // Newer matches push its reservation out of the list, but it is still booked.
    for _ in 0..50 {
        let newer = changed(&case.body(), json!({"client_reference": "Order-7"}));
        service.post(&case.key(), &newer).await.expect_created();
    }
    let found = search().await;
    assert_eq!(json!([found["more"], found["unsent"]]), json!([true, null]));
}

/// The reservation of another account with the same number does not hide that.
async fn the_desk_learns_that_an_order_got_no_slot(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("BOOKING_RATE", "1/h").set("ANSWER_WITHIN", "2s");
    let service = setup.start().await;
    let order = || changed(&case.body(), json!({"client_reference": "WEB-7"}));
    service.settle(&case.key(), &order()).await.expect_reserved();
    case.database.execute("UPDATE reservation SET account = 'other'").await;
    service.post(&case.key(), &order()).await.expect_problem(503, "booking-system-busy");

    let desk = OperatorClient::at(&service).await;
    let found = eventually("the journal has it", async || {
        let found = desk.call("search", "", Some(json!({"text": "ｗｅｂー７"}))).await.json();
        found.get("unsent").is_some().then_some(found)
    })
    .await;
    assert_eq!(found["items"][0]["account"], "other");
    assert_eq!([&found["unsent"]["account"], &found["unsent"]["code"]], ["local", "not_sent"]);
    let key = format!("/operator/keys/{}", found["unsent"]["reference"].as_str().unwrap());
    assert_eq!(
        service.get(&key).unchecked().await.json()["nothing_done_cause"]["code"],
        "not_sent"
    );
    let cancel = service.request("POST", "/reservations/cancel");
    cancel.json(&json!({"client_reference": "WEB-7"})).await.expect_no_content();
    assert!(
        desk.call("search", "", Some(json!({"text": "WEB-7"}))).await.json()["unsent"].is_null()
    );
}

async fn the_commands_list_show_and_cancel(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let run = async |words: &str| -> Exit {
        case.jobs(&upstream)
            .arguments(["reservations"].into_iter().chain(words.split(' ')))
            .run()
            .await
    };
    let out = async |words: &str| run(words).await.expect_success().stdout.clone();
    let first = service.post(&case.key(), &guest(case, "Jörg \u{1b}[2J")).await.id();
    let order = changed(&guest(case, "Anna \u{9b}"), json!({"client_reference": "order-1"}));
    let second = service.post(&case.key(), &order).await.id();
    let desk = OperatorClient::at(&service).await;
    let as_json = async |words: &str| {
        let text = out(&format!("{words} --json")).await;
        assert!(!text.trim_end().contains(char::is_control), "{text:?}");
        serde_json::from_str::<Value>(&text).unwrap()
    };
    assert_eq!(as_json("show order-1").await, desk.show(&second).await);
    let page = desk.call("reservations?limit=1", "", None).await.json();
    assert_eq!(as_json("list --limit 1").await, page);
    assert_eq!(as_json("list --search anna").await["items"], page["items"]);
    assert_eq!(as_json("list --starts-from 2031-05-04").await["items"], json!([]));
    let again = changed(&case.body(), json!({"client_reference": "order-1"}));
    service.post(&case.key(), &again).await.expect_created();
    assert!(run("show order-1").await.expect_refusal().stderr.contains(&second));

    let found = out("list --search jorg").await;
    assert!(found.contains(&first) && !found.contains(&second) && !found.contains('\u{1b}'));
    let day = "list --starts-from 2031-05-02T00:00:00+00:00 --limit 1";
    let page = run(day).await;
    assert!(page.stdout.contains(&first) && !page.stdout.contains(&second), "{page:?}");
    let cursor = page.stderr.trim().rsplit(' ').next().unwrap();
    assert!(out(&format!("{day} --cursor {cursor}")).await.contains(&second));
    for wrong in [&*format!("list --cursor {cursor}"), "list --search a --account b", "show x"] {
        assert_ne!(run(wrong).await.status, Some(0), "{wrong}");
    }

    let cancel = format!("cancel {first} --reason phoned");
    assert!(out(&format!("{cancel} --dry-run")).await.contains("would be cancelled"));
    let is_active = run(&format!("{cancel} --here-only")).await;
    assert!(is_active.expect_refusal().stderr.contains("still has this booking"), "{is_active:?}");
    assert!(upstream.requests("DELETE").is_empty());
    let done = run(&cancel).await;
    assert!(done.expect_success().stdout.contains("is cancelled"));
    assert!(!done.stderr.contains("INFO"), "{done:?}");
    assert_eq!(upstream.requests("DELETE").len(), 1);
    let shown = out(&format!("show {first}")).await;
    for words in ["cancelled", "090-1234-5678", "cancel requested  phoned; by "] {
        assert!(shown.contains(words), "{shown}");
    }
}

async fn the_search_says_that_a_failed_lookup_held_an_order_back(case: &Case) {
    let (upstream, service) = case.start_without_scheduler().await;
    upstream.close().await;
    let order = || changed(&case.body(), json!({"client_reference": "WEB-7"}));
    let search = ["reservations", "list", "--search", "WEB-7"];
    eventually("a lookup probes the outage in the order's place", async || {
        assert_eq!(service.post(&case.key(), &order()).await.status, 503);
        sleep_ms(300).await;
        let said = case.jobs(&upstream).arguments(search).run().await.stderr;
        assert!(!said.contains("unknown"), "{said}");
        said.contains("not sent to the booking system, because a lookup before it failed")
            .then_some(())
    })
    .await;
}
