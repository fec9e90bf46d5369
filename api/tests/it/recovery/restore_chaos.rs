//! A backup in the middle of an outage, and its restore by the steps of `docs/operate/restore.md`.
//! `CHAOS_SEED` chooses what the callers do.

use std::fmt::Write as _;

use crate::common::seeded_rng::{SeededRng, seed};
use crate::support::prelude::*;

tests!(sqlite[after_a_restore_by_the_manual_every_202_is_booked_once_or_listed: "slow"]);

async fn after_a_restore_by_the_manual_every_202_is_booked_once_or_listed(case: &Case) {
    case.use_short_timeouts();
    let (upstream, mut rng) = (case.upstream().await, SeededRng::of(seed(), "restore"));
    let try_ctl = async |words: &str| case.jobs(&upstream).arguments(words.split(' ')).run().await;
    let ctl = async |words: &str| try_ctl(words).await.expect_success().stdout.clone();
    let [backup, list] = ["backup.db", "list.csv"].map(|name| case.folder().join(name));
    let (backup, csv) = (backup.display(), list.display());
    let ensure = |to: &Service, body| to.request("POST", "/reservations/ensure").json(body);
    let orders = Vec::from_iter((0..16).map(|number| {
        let body = changed(&case.body(), json!({"client_reference": format!("order-{number}")}));
        // The call has its effect or none, or is turned away.
        let scripts = [vec![Book, Close], vec![Close], vec![Status(429)]];
        upstream.on_post(&body, [rng.one_of(&scripts).clone()]);
        body
    }));
    let service = case.api(&upstream).set("ON_ABSENT", "rebook").start().await;
    // A list says nothing about keys that are older than its first booking.
    service.settle(&case.key(), &case.body()).await.expect_reserved();
    upstream.on_lookup([vec![Status(500)]]);
    let ask = |body| ensure(&service, body).prefer("respond-async").unchecked();
    let replies = together(orders.iter().map(ask)).await;
    let accepted = orders.iter().zip(replies).filter(|(_, reply)| reply.status == 202);
    let accepted = Vec::from_iter(accepted.map(|(body, _)| body));
    assert!(!accepted.is_empty());
    ctl(&format!("database backup {backup}")).await;

    // Accepted requests that booked nothing are given up, and some of their callers book again.
    service.kill_9();
    upstream.on_lookup([]);
    for body in &orders {
        upstream.on_post(body, []);
        if upstream.bookings_of(body).is_empty() {
            let item = body["item_code"].as_str().unwrap();
            let key = format!("FROM idempotency_key WHERE instr(request, '\"{item}\"') > 0");
            case.database.execute(&format!("DELETE {key}")).await;
        }
    }
    case.expire_leases().await;
    service.restart().await;
    for body in orders.iter().filter(|_| rng.percent(60)) {
        ensure(&service, body).unchecked().until_final().await;
    }
    service.kill_9();

    ctl(&format!("database restore {backup}")).await;
    // A release without this command goes on, so that the checks below show what it does.
    let parked = try_ctl("keys park").await;
    sleep_ms(2000).await;
    let listed_at = jiff::Timestamp::now().strftime("%FT%T%.3fZ").to_string();
    let mut rows = "reference,booking_id\n".to_owned();
    for booking in upstream.bookings() {
        writeln!(rows, "{},{}", booking.reference, booking.booking_id).unwrap();
    }
    std::fs::write(&list, rows).unwrap();
    let compared = try_ctl(&format!("bookings compare {csv}")).await.stdout;
    for (body, booking) in orders.iter().flat_map(|b| Some((b, upstream.bookings_of(b).pop()?))) {
        let (reference, order) = (booking.reference, body["client_reference"].as_str().unwrap());
        if compared.contains(&format!("missing  {reference}")) {
            let whose = format!("--account local --client-reference {order} --reason r");
            ctl(&format!("keys adopt {reference} --booking-id {} {whose}", booking.booking_id))
                .await;
        }
    }
    let settle = format!("keys settle --bookings {csv} --complete --listed-at {listed_at}");
    try_ctl(&format!("{settle} --apply --reason r")).await;
    case.expire_leases().await;
    service.restart().await;
    case.wait_for_jobs().await;

    let listed = ctl("attention list").await;
    for body in accepted.iter().filter(|body| upstream.bookings_of(body).is_empty()) {
        let order = body["client_reference"].as_str().unwrap();
        assert!(listed.split_whitespace().any(|word| word == order), "{order} is lost:\n{listed}");
    }
    for body in &orders {
        let reservation = ensure(&service, body).unchecked().until_final().await.json();
        let bookings = Vec::from_iter(upstream.bookings_of(body).into_iter().map(|b| b.booking_id));
        assert_eq!(bookings, [reservation["booking_id"].as_str().unwrap()], "{body}");
    }
    parked.expect_success();
}
