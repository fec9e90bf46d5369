//! `mappings/pretix.toml` against the real pretix. `make test-pretix` installs it and runs these
//! tests.

use std::collections::BTreeMap;

use super::adapters::{self, SystemUnderTest};
use crate::support::Engine;
use crate::support::case::run;
use crate::support::gateway::Gateway;
use crate::support::prelude::*;
use crate::support::real_systems::{Edits, Pretix};
use crate::support::service::Setup;

impl SystemUnderTest for Pretix {
    fn name(&self) -> String {
        "pretix".into()
    }

    fn gateway(&self) -> &Gateway {
        &self.gateway
    }

    fn service(&self, case: &Case) -> Setup {
        self.program(case, "api", &[])
    }

    async fn bookings(&self, _: &Service) -> BTreeMap<String, (usize, usize)> {
        adapters::count_by_guest(
            self.orders().await.iter().map(|order| &order["positions"][0]["attendee_name"]),
        )
    }
}

fn request(quantity: u32) -> Value {
    json!({"item_code": "ROOM-101", "quantity": quantity, "reserved_by": "hanako"})
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn it_passes_the_conformance_suite() {
    let pretix = async || Pretix::with_product("0.00", 1000).await;
    run(Engine::Sqlite, "faults", async move |case| {
        adapters::books_once_whatever_breaks(case, &pretix().await).await
    });
    run(Engine::Sqlite, "crashes", async move |case| {
        adapters::books_once_after_a_crash(case, &pretix().await).await
    });
    for chaos_run in adapters::chaos_runs() {
        run(Engine::Postgres, "storm", async move |case| {
            adapters::survives_a_chaos_run(case, &pretix().await, chaos_run).await
        });
    }
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn tickets_are_booked_sold_out_changed_and_cancelled() {
    run(Engine::Sqlite, "tickets", async |case| {
        for price in ["0.00", "23.00"] {
            let pretix = Pretix::with_product(price, 3).await;
            let service = pretix
                .program(
                    case,
                    "api",
                    &[("max_quantity = 10", "max_quantity = 10\nrequires = \"contact.email\"")],
                )
                .start()
                .await;
            service.settle(&case.key(), &request(1)).await.expect_problem(422, "booking-rejected");
            let request = |quantity| {
                changed(&request(quantity), json!({"contact": {"email": "hanako@example.com"}}))
            };
            let booked = service.settle(&case.key(), &request(2)).await.expect_reserved();
            let code = booked.json()["booking_id"].clone();
            let sold_out = service.settle(&case.key(), &request(2)).await;
            assert_eq!(
                sold_out.expect_problem(422, "booking-rejected").json()["reason"],
                "sold_out"
            );
            let dated = changed(&request(1), json!({"starts_at": "2031-07-01T10:00:00Z"}));
            service.settle(&case.key(), &dated).await.expect_problem(422, "booking-rejected");

            let change = async |change| {
                service
                    .patch(&booked.id(), &case.key(), &booked.etag(), &change)
                    .until_final()
                    .await
            };
            change(json!({"quantity": 3})).await.expect_problem(422, "booking-rejected");
            assert_eq!(change(json!({"note": "aisle"})).await.status, 200);
            let [order] = &pretix.orders().await[..] else { panic!("one order") };
            assert_eq!(
                (&order["code"], &order["status"], &order["comment"]),
                (&code, &json!("p"), &json!("aisle"))
            );
            assert_eq!(
                (order["positions"].as_array().unwrap().len(), &order["email"]),
                (2, &json!("hanako@example.com"))
            );
            service.delete(&booked.id()).until_final().await.expect_no_content();
            assert!(pretix.orders().await.is_empty());
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn what_staff_end_there_is_compared_and_cancelled_here() {
    run(Engine::Sqlite, "staff", async |case| {
        let pretix = Pretix::with_product("23.00", 3).await;
        let service = pretix.service(case).start().await;
        let mut booked = Vec::new();
        for (actions, expected) in [
            (&[][..], "same"),
            (&["mark_canceled"], "cancelled"),
            (&["mark_pending", "mark_expired"], "cancelled"),
        ] {
            let reply = service.settle(&case.key(), &request(1)).await.expect_reserved();
            for action in actions {
                pretix
                    .call(
                        "POST",
                        &format!(
                            "orders/{}/{action}/",
                            reply.json()["booking_id"].as_str().unwrap()
                        ),
                        &json!({}),
                    )
                    .await;
            }
            booked.push((reply.id(), expected));
        }
        let list = case.folder().join("orders.json").display().to_string();
        std::fs::write(
            &list,
            pretix
                .call("GET", &format!("orders/?item={}", pretix.product), &Value::Null)
                .await
                .to_string(),
        )
        .unwrap();
        let columns = "--reference-column code --booking-id-column code --status-column status \
             --confirmed-status p";
        let compare = ["bookings", "compare", &list].into_iter().chain(columns.split(' '));
        let compared = pretix.program(case, "jobs", &[]).arguments(compare).run().await;
        assert!(
            compared.expect_success().stdout.contains("3 compared, 2 need attention"),
            "{compared:?}"
        );
        for (id, expected) in booked {
            assert_eq!(
                service.request("POST", &format!("/reservations/{id}/refresh")).await.json()["result"],
                expected
            );
            assert_eq!(
                service.get(&format!("/reservations/{id}")).await.json()["status"] == "cancelled",
                expected == "cancelled"
            );
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_wrong_product_is_no_final_refusal() {
    run(Engine::Sqlite, "wrong product", async |case| {
        let pretix = Pretix::with_product("0.00", 3).await;
        let service = pretix
            .program(case, "api", &[("item.product,", "item.product + 100000,")])
            .start()
            .await;
        service
            .post(&case.key(), &request(1))
            .await
            .expect_problem(502, "booking-system-misconfigured");
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn the_check_passes_the_mapping_and_catches_wrong_ones() {
    run(Engine::Sqlite, "check", async |case| {
        let pretix = Pretix::with_product("0.00", 100).await;
        let check = |edits: Edits<'_>| {
            pretix
                .program(case, "jobs", edits)
                .arguments(["booking", "check", "--book", "ROOM-101"])
        };
        let passed = check(&[]).run().await;
        assert!(
            !passed.expect_success().stdout.contains(&pretix.token)
                && pretix.orders().await.is_empty()
        );
        let quantity = [(
            "[\"note\"]",
            "[\"note\", \"quantity\"]\njson.positions = \"= [{'item': item.product}] * quantity\"",
        )];
        for (setup, expected) in [
            (check(&[]).set("BOOKING_TOKEN", "wrong"), "answers 401"),
            (check(&[("query.code", "query.cod")]), "ignores the filter"),
            (check(&[("body.results", "body.result")]), "`find.rules.rows` failed"),
            (check(&[("\"/orders/\"", "\"/events/other/orders/\"")]), "does not find the booking"),
            (
                check(&[("409, is = \"undecided\"", "409, is = \"refused\"")]),
                "says that 409 is `refused`",
            ),
            (check(&quantity), "a change that the booking does not show"),
        ] {
            let exit = setup.run().await;
            assert!(
                exit.status != Some(0) && exit.stderr.contains(expected),
                "{expected}: {exit:?}"
            );
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_spike_of_300_callers_gets_the_100_seats() {
    run(Engine::Postgres, "rush", async |case| {
        let pretix = Pretix::with_product("0.00", 100).await;
        let service = pretix.service(case).start().await;
        let caller = async |number: u32| {
            let (key, body) = (
                case.key(),
                changed(&request(1), json!({"reserved_by": format!("guest {number}")})),
            );
            loop {
                let reply = service.post(&key, &body).await;
                if reply.is_final() {
                    return reply;
                }
                sleep_ms(1000 * reply.retry_after()).await;
            }
        };
        let replies = together((0..300).map(caller)).await;
        let sold_out = replies.iter().filter(|reply| reply.json()["reason"] == "sold_out").count();
        let booked = replies.iter().filter(|reply| reply.status == 201).count();
        assert_eq!(
            (booked, sold_out, pretix.orders().await.len(), pretix.bookings(&service).await.len()),
            (100, 200, 100, 100)
        );
        assert_eq!(
            case.database
                .number("SELECT count(*) AS n FROM idempotency_key WHERE state <> 'completed'")
                .await,
            0
        );
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn an_order_that_the_token_cannot_see_is_not_cancelled() {
    run(Engine::Sqlite, "hidden", async |case| {
        let pretix = Pretix::with_product("23.00", 3).await;
        let service = pretix.program(case, "api", &[]).start().await;
        let id = service.settle(&case.key(), &request(1)).await.expect_reserved().id();
        service.kill_9();
        case.age_reservations().await;
        service.restart().await;
        pretix.show_event(false).await;
        let hidden = service.delete(&id).await;
        pretix.show_event(true).await;
        hidden.expect_problem(502, "booking-system-misconfigured");
        assert_eq!(pretix.orders().await.len(), 1);
        service.delete(&id).until_final().await.expect_no_content();
        assert!(pretix.orders().await.is_empty());
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn the_errors_of_an_operator_are_no_final_refusals() {
    run(Engine::Sqlite, "mistakes", async |case| {
        let mut pretix = Pretix::with_product("0.00", 3).await;
        // In an event in German, pretix would also answer in German.
        pretix.call("PATCH", "settings/", &json!({"locales": ["de", "en"], "locale": "de"})).await;
        let without_quota = json!({"name": {"en": "New"}, "default_price": "0.00"});
        let variations = json!({"has_variations": true, "variations": [{"value": {"en": "S"}}]});
        for product in [changed(&without_quota, variations), without_quota] {
            pretix.product = pretix.call("POST", "items/", &product).await["id"].as_u64().unwrap();
            let service = pretix.service(case).start().await;
            let reply = service.post(&case.key(), &request(1)).await;
            reply.expect_problem(502, "booking-system-misconfigured");
            service.kill_9();
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_guest_gets_the_link_and_the_codes_of_the_tickets() {
    run(Engine::Sqlite, "link", async |case| {
        let pretix = Pretix::with_product("23.00", 3).await;
        let service = pretix.service(case).start().await;
        let number = json!({"client_reference": "order-17"});
        let order = changed(&request(2), number.clone());
        let id = service.request("POST", "/reservations/ensure").json(&order).await.id();
        let booking = async || service.get(&format!("/reservations/{id}/booking")).await.json();
        let [order] = &pretix.orders().await[..] else { panic!("one order") };
        let codes = [&order["positions"][0]["secret"], &order["positions"][1]["secret"]];
        assert!(order["url"].as_str().unwrap().contains(order["secret"].as_str().unwrap()));
        assert_eq!(booking().await["details"], json!({"url": order["url"], "tickets": codes}));
        service.request("POST", "/reservations/cancel").json(&number).await.expect_no_content();
        assert!(pretix.orders().await.is_empty());
        let cancelled = booking().await;
        assert_eq!((&cancelled["status"], cancelled.get("details")), (&json!("cancelled"), None));
    });
}

/// pretix's search reads some digits as letters.
#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn staff_can_search_for_every_order_code() {
    run(Engine::Sqlite, "search", async |case| {
        let pretix = Pretix::with_product("0.00", 10).await;
        let service = pretix.service(case).start().await;
        for _ in 0..10 {
            let booked = service.settle(&case.key(), &request(1)).await.expect_reserved().json();
            let search = format!("orders/?search={}", booked["booking_id"].as_str().unwrap());
            assert_eq!(pretix.call("GET", &search, &Value::Null).await["count"], 1, "{search}");
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_missing_date_or_seat_is_no_final_refusal() {
    run(Engine::Sqlite, "seats", async |case| {
        let mut pretix = Pretix::with_product("0.00", 3).await;
        let seats = json!({"name": "Hall", "layout": {
            "name": "Hall",
            "categories": [{"name": "Stalls"}],
            "zones": [],
            "size": {"width": 9, "height": 9}
        }});
        let plan = pretix.call_organizer("POST", "seatingplans/", &seats).await["id"].clone();
        for slug in ["series", "seated"] {
            let event = json!({
                "name": {"en": slug},
                "slug": slug,
                "currency": "EUR",
                "date_from": "2031-07-01T10:00:00Z",
                "has_subevents": slug == "series",
                "plugins": ["pretix.plugins.manualpayment"]
            });
            pretix.call_organizer("POST", "events/", &event).await;
            let call = async |method, target: &str, body: Value| {
                pretix.call_organizer(method, &format!("events/{slug}/{target}"), &body).await
            };
            let product = json!({"name": {"en": "Ticket"}, "default_price": "0.00"});
            let product = call("POST", "items/", product).await["id"].as_u64().unwrap();
            if slug == "seated" {
                call("POST", "quotas/", json!({"name": "All", "items": [product]})).await;
                let categories = json!({"Stalls": product});
                call(
                    "PATCH",
                    "",
                    json!({"seating_plan": plan, "seat_category_mapping": categories}),
                )
                .await;
            }
            pretix.product = product;
            let edits = [("\"conf\"", &*format!("\"{slug}\""))];
            let service = pretix.program(case, "api", &edits).start().await;
            let reply = service.post(&case.key(), &request(1)).await;
            reply.expect_problem(502, "booking-system-misconfigured");
            eventually("the log names the item", async || {
                service.log().contains("check the item").then_some(())
            })
            .await;
            service.kill_9();
        }
    });
}

/// Books `quantity` tickets. Returns the id of the reservation, and the address of its order.
async fn book(case: &Case, service: &Service, quantity: u32) -> (String, String) {
    let booked = service.settle(&case.key(), &request(quantity)).await.expect_reserved();
    (booked.id(), format!("orders/{}/", booked.json()["booking_id"].as_str().unwrap()))
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_ticket_that_staff_have_cancelled_is_not_reported_as_restored() {
    run(Engine::Sqlite, "restore", async |case| {
        let pretix = Pretix::with_product("0.00", 3).await;
        let service = pretix.program(case, "api", &[("\"5s\"", "\"1h\"")]).start().await;
        let (id, order) = book(case, &service, 3).await;
        let ticket =
            &pretix.call("PATCH", &order, &json!({"comment": "ill"})).await["positions"][0];
        let cancel = json!({"cancel_positions": [{"position": ticket["id"]}]});
        pretix.call("POST", &format!("{order}change/"), &cancel).await;

        let restore = service.patch(&id, &case.key(), "*", &json!({"quantity": 3}));
        restore.await.expect_problem(422, "booking-rejected");
        let shown = pretix.call("GET", &order, &Value::Null).await;
        assert_eq!(
            (shown["positions"].as_array().unwrap().len(), &shown["comment"]),
            (2, &json!("ill"))
        );
        service.delete(&id).await.expect_no_content();
    });
}

/// The mapping says what pretix's books show, and has a line that avoids it.
#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_cancelled_order_keeps_its_payment_unless_its_price_is_zero() {
    let file = include_str!("../../../../mappings/pretix.toml");
    let line = |start| file.lines().find(|line| line.starts_with(start)).unwrap();
    let free = (line("json.positions"), line("#   json.positions").trim_start_matches(['#', ' ']));
    run(Engine::Sqlite, "payments", async move |case| {
        let pretix = Pretix::with_product("23.00", 10).await;
        pretix.call("PATCH", "settings/", &json!({"invoice_generate": "paid"})).await;
        for (edits, paid) in [(&[][..], "46.00"), (&[free], "0.00")] {
            let service = pretix.program(case, "api", edits).start().await;
            let (id, order) = book(case, &service, 2).await;
            let shown = pretix.call("GET", &order, &Value::Null).await;
            assert!(is_let_in(&pretix, &shown["positions"][0]).await);
            service.delete(&id).await.expect_no_content();
            let shown = pretix.call("GET", &order, &Value::Null).await;
            let [payment] = &shown["payments"].as_array().unwrap()[..] else { panic!("{shown}") };
            assert_eq!(
                json!([shown["status"], payment["state"], payment["amount"], shown["refunds"]]),
                json!(["c", "confirmed", paid, []])
            );
            let invoices = format!("invoices/?order={}", shown["code"].as_str().unwrap());
            let invoices = pretix.call("GET", &invoices, &Value::Null).await;
            assert_eq!(invoices["count"] == 0, paid == "0.00", "{invoices}");
            service.kill_9();
        }
        pretix.call("PATCH", "settings/", &json!({"invoice_generate": "False"})).await;
    });
}

/// Scans the ticket at a new door.
async fn is_let_in(pretix: &Pretix, ticket: &Value) -> bool {
    let door = json!({"name": "Door", "all_products": true, "limit_products": []});
    let door = pretix.call("POST", "checkinlists/", &door).await;
    let scan = json!({"secret": ticket["secret"], "lists": [door["id"]]});
    pretix.try_call_organizer("POST", "checkinrpc/redeem/", &scan).await.json()["status"] == "ok"
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn an_order_is_pending_while_the_door_refuses_it() {
    run(Engine::Sqlite, "unpaid", async |case| {
        let pretix = Pretix::with_product("23.00", 3).await;
        // pretix refuses this cancellation, because the fee is no number.
        let refused = [("json.send_email = false", "json.cancellation_fee = \"much\"")];
        let service = pretix.program(case, "api", &refused).start().await;
        let (id, order) = book(case, &service, 1).await;
        let one_more = json!({"create_positions": [{"item": pretix.product}]});
        let unpaid = pretix.call("POST", &format!("{order}change/"), &one_more).await;
        let booking = async || service.get(&format!("/reservations/{id}/booking")).await.json();
        for (is_valid, status) in [(false, "pending"), (true, "confirmed"), (false, "pending")] {
            pretix.call("PATCH", &order, &json!({"valid_if_pending": is_valid})).await;
            let shown = booking().await;
            assert_eq!(
                (&shown["status"], shown.get("details").is_some()),
                (&json!(status), is_valid)
            );
            assert_eq!(is_let_in(&pretix, &unpaid["positions"][0]).await, is_valid);
        }
        service.delete(&id).await.expect_problem(422, "booking-rejected");
        service.kill_9();

        let service = pretix.service(case).start().await;
        service.delete(&id).await.expect_no_content();
        assert!(pretix.orders().await.is_empty());
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_national_phone_number_stays_here() {
    run(Engine::Sqlite, "phone", async |case| {
        let pretix = Pretix::with_product("0.00", 3).await;
        let service = pretix.service(case).start().await;
        for (phone, kept) in [("030 901820", Value::Null), ("+49 30 901820", json!("+4930901820"))]
        {
            let body = changed(&request(1), json!({"contact": {"phone": phone}}));
            let booked = service.settle(&case.key(), &body).await.expect_reserved().json();
            let order = format!("orders/{}/", booked["booking_id"].as_str().unwrap());
            assert_eq!(pretix.call("GET", &order, &Value::Null).await["phone"], kept);
        }
    });
}

/// `docs/support/staff-changes.md` tells the desk how to notice both.
#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_split_or_reactivated_order_outlives_the_cancellation() {
    run(Engine::Sqlite, "split", async |case| {
        let pretix = Pretix::with_product("0.00", 3).await;
        let service = pretix.service(case).start().await;
        let (id, order) = book(case, &service, 2).await;
        let ticket = &pretix.call("GET", &order, &Value::Null).await["positions"][1];
        let split = json!({"split_positions": [{"position": ticket["id"]}]});
        pretix.call("POST", &format!("{order}change/"), &split).await;
        let refreshed = service.request("POST", &format!("/reservations/{id}/refresh")).await;
        assert_eq!(refreshed.json()["differences"], json!(["quantity"]));
        service.delete(&id).await.expect_no_content();
        let [other] = &pretix.orders().await[..] else { panic!("one order") };
        assert_eq!(other["api_meta"]["reservation_id"], id);

        pretix.call("POST", &format!("{order}reactivate/"), &json!({})).await;
        service.delete(&id).await.expect_no_content();
        assert_eq!(pretix.orders().await.len(), 2);
        let booking = service.get(&format!("/reservations/{id}/booking")).await;
        assert_eq!(booking.json()["status"], "confirmed");
    });
}

/// `docs/support/staff-changes.md` names this limit.
#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn an_expired_order_can_be_paid_after_the_cancellation() {
    run(Engine::Sqlite, "expired", async |case| {
        let pretix = Pretix::with_product("23.00", 3).await;
        let service = pretix.service(case).start().await;
        let (id, order) = book(case, &service, 1).await;
        let staff =
            async |action| pretix.call("POST", &format!("{order}{action}/"), &json!({})).await;
        staff("mark_pending").await;
        staff("mark_expired").await;
        service.delete(&id).await.expect_no_content();
        assert!(is_let_in(&pretix, &staff("mark_paid").await["positions"][0]).await);
        let booking = service.get(&format!("/reservations/{id}/booking")).await;
        assert_eq!(booking.json()["status"], "confirmed");
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn the_code_of_a_blocked_ticket_is_not_handed_out() {
    run(Engine::Sqlite, "blocked", async |case| {
        let pretix = Pretix::with_product("0.00", 3).await;
        let service = pretix.service(case).start().await;
        let (id, order) = book(case, &service, 2).await;
        let shown = pretix.call("GET", &order, &Value::Null).await;
        let [first, second] = [0, 1].map(|index| &shown["positions"][index]);
        for (action, valid) in [("add_block", &[second][..]), ("remove_block", &[first, second])] {
            let target = format!("orderpositions/{}/{action}/", first["id"]);
            pretix.call("POST", &target, &json!({"name": "admin"})).await;
            assert_eq!(is_let_in(&pretix, first).await, valid.contains(&first));
            let booking = service.get(&format!("/reservations/{id}/booking")).await.json();
            let codes = Value::from_iter(valid.iter().map(|ticket| ticket["secret"].clone()));
            assert_eq!((&booking["details"]["tickets"], &booking["quantity"]), (&codes, &json!(2)));
        }
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn an_add_on_is_no_ticket() {
    run(Engine::Sqlite, "add-on", async |case| {
        let (pretix, parking) =
            (Pretix::with_product("0.00", 3).await, Pretix::with_product("0.00", 3).await.product);
        let extras = json!({"name": {"en": "Extras"}, "is_addon": true});
        let extras = pretix.call("POST", "categories/", &extras).await["id"].clone();
        pretix.call("PATCH", &format!("items/{parking}/"), &json!({"category": extras})).await;
        let offer = json!({"addon_category": extras, "min_count": 0, "max_count": 1});
        pretix.call("POST", &format!("items/{}/addons/", pretix.product), &offer).await;
        let service = pretix.service(case).start().await;
        let (id, order) = book(case, &service, 1).await;
        let add_on = json!({"create_positions": [{"item": parking, "addon_to": 1}]});
        let shown = pretix.call("POST", &format!("{order}change/"), &add_on).await;
        let [ticket, add_on] = &shown["positions"].as_array().unwrap()[..] else {
            panic!("{shown}")
        };
        assert_eq!(add_on["addon_to"], ticket["id"]);

        let follow = format!("/reservations/{id}/refresh?follow=changes");
        assert_eq!(service.request("POST", &follow).await.json()["result"], "same");
        let booking = service.get(&format!("/reservations/{id}/booking")).await.json();
        assert_eq!(booking["details"]["tickets"], json!([ticket["secret"]]));
    });
}

#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn an_event_that_cannot_take_money_is_no_unknown_outcome_and_no_refusal() {
    run(Engine::Sqlite, "money", async |case| {
        let mut pretix = Pretix::with_product("0.00", 3).await;
        for (slug, currency, provider) in
            [("no-currency", "XXX", "\"manual\""), ("no-provider", "EUR", "\"banktransfer\"")]
        {
            let event = json!({"name": {"en": slug}, "slug": slug, "currency": currency,
                "date_from": "2031-07-01T10:00:00Z", "plugins": []});
            pretix.call_organizer("POST", "events/", &event).await;
            let call = async |target: &str, body: Value| {
                pretix.call_organizer("POST", &format!("events/{slug}/{target}"), &body).await
            };
            let product = json!({"name": {"en": "Ticket"}, "default_price": "23.00"});
            let product = call("items/", product).await["id"].as_u64().unwrap();
            call("quotas/", json!({"name": "All", "items": [product]})).await;
            pretix.product = product;
            let edits = [("\"conf\"", &*format!("\"{slug}\"")), ("\"manual\"", provider)];
            let service = pretix.program(case, "api", &edits).start().await;
            let reply = service.post(&case.key(), &request(1)).await;
            reply.expect_problem(502, "booking-system-misconfigured");
            service.kill_9();
        }
    });
}

/// A copy gets the array only if it arrives before the other has committed.
#[test]
#[ignore = "needs pretix: run `make test-pretix`"]
fn a_duplicate_submission_has_the_words_that_the_file_expects() {
    run(Engine::Sqlite, "duplicate", async |_| {
        let pretix = Pretix::with_product("0.00", 100).await;
        for number in 0..100 {
            let order =
                json!({"code": format!("SAME{number}"), "positions": [{"item": pretix.product}]});
            let copy = |_| pretix.try_call_organizer("POST", "events/conf/orders/", &order);
            let replies = together((0..4).map(copy)).await;
            if let Some(array) = replies.iter().find(|reply| reply.json().is_array()) {
                assert!(array.status == 400 && array.text().contains("duplicate submission"));
                return;
            }
        }
        panic!("no copies met");
    });
}
