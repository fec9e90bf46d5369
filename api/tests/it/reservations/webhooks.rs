//! Webhooks: a receiver of our own fails, hangs and restarts, and the processes that send are
//! killed.

use crate::common::seeded_rng::SeededRng;
use crate::support::document::schema_fault;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use crate::support::service::{Exit, Setup};
use std::collections::{BTreeMap, BTreeSet};

tests!(both [
    every_event_arrives_in_order_although_everything_fails: "slow",
    a_202_is_followed_by_an_event_if_nothing_was_sent,
    the_events_of_an_order_arrive_in_order,
] sqlite [
    an_answer_decides_what_follows,
    a_webhook_that_answered_410_loses_no_event,
    send_again_does_not_wait_for_retry_after,
    an_event_outlasts_ten_429s_and_a_500,
    a_run_goes_on_after_a_short_pause,
    a_gateway_error_pauses_the_webhook,
    a_response_counts_although_its_body_never_comes,
    an_event_that_always_fails_is_given_up_and_can_be_sent_again,
    a_second_webhook_for_an_account_and_url_gets_a_warning,
    a_webhook_for_another_account_or_url_gets_no_warning,
    a_receiver_that_hangs_delays_no_other,
    operators_manage_webhooks_on_the_command_line,
    a_webhook_for_an_account_without_callers_says_so,
] postgres [a_role_that_owns_nothing_makes_webhooks]);

async fn webhook(case: &Case, arguments: &[&str]) -> Exit {
    case.program("api").arguments(["webhook"].iter().chain(arguments).copied()).run().await
}

async fn create(case: &Case, receiver: &Receiver) -> String {
    let created = webhook(case, &["create", "--account", "local", &receiver.url()]).await;
    let secret = created.expect_success().stdout.trim().to_owned();
    receiver.verify_with(&secret);
    secret
}

/// Makes a failed event due immediately. The later pauses last for hours. PostgreSQL may refuse this,
/// because answers are recorded at the same time.
async fn skip_pauses(case: &Case) {
    let skip = "UPDATE webhook_event SET next_attempt_at_ms = 1 WHERE attempts > 0 AND next_attempt_at_ms > 1";
    eventually("the pauses are skipped", async || {
        (!case.database.refuses(skip).await).then_some(())
    })
    .await;
}

/// Makes events due immediately that wait for longer than a call takes. Those in progress stay as
/// they are.
async fn skip_long_pauses(case: &Case) {
    #[expect(clippy::disallowed_methods, reason = "the database runs on this machine")]
    let now_ms = chrono::Utc::now().timestamp_millis();
    case.database
        .execute(&format!(
            "UPDATE webhook_event SET next_attempt_at_ms = 1 \
             WHERE next_attempt_at_ms > {now_ms} + 31000"
        ))
        .await;
}

/// Reserves and changes, and sometimes cancels or is refused. Returns the types of the events, in
/// their order.
async fn live(
    case: &Case,
    upstream: &Upstream,
    service: &Service,
    number: usize,
) -> Vec<&'static str> {
    let body = case.body();
    if number % 10 == 9 {
        upstream.on_post(&body, [vec![Status(409)]]);
        service
            .post(&case.key(), &body)
            .until_final()
            .await
            .expect_problem(422, "booking-rejected");
        return vec!["reservation.rejected"];
    }
    let created = service.post(&case.key(), &body).until_final().await;
    let changed = service
        .patch(&created.id(), &case.key(), &created.etag(), &json!({"quantity": 2}))
        .until_final()
        .await;
    assert_eq!(changed.status, 200, "{changed:?}");
    if !number.is_multiple_of(3) {
        return vec!["reservation.confirmed", "reservation.changed"];
    }
    service.delete(&created.id()).until_final().await.expect_no_content();
    vec!["reservation.confirmed", "reservation.changed", "reservation.cancelled"]
}

/// `EVENTS=10000 MINUTES=60` plays more of them.
async fn every_event_arrives_in_order_although_everything_fails(case: &Case) {
    let events: usize =
        std::env::var("EVENTS").map_or(200, |events| events.parse().expect("a number"));
    let at_once = (events / 100).clamp(4, 16);
    let upstream = case.upstream().await;
    // This test needs the machine for itself. If it does not get it, callers wait longer, and
    // another worker goes on sooner.
    let patient = |setup: Setup| {
        setup.set("BOOKING_TIMEOUT", "10s").set("BOOKING_CONNECT_TIMEOUT", "2s").set("LEASE", "10s")
    };
    let service = patient(case.api(&upstream)).set("SCHEDULER", "off").start().await;
    let receiver =
        Receiver::start(|number| match SeededRng::of(number as u64, "receiver").between(0, 999) {
            0..100 => ReceiverAction::Say("500 Oops"),
            100..150 => ReceiverAction::Drop,
            150..155 => ReceiverAction::Hang,
            155..157 => ReceiverAction::Say("503 Busy\r\nRetry-After: 1"),
            _ => ReceiverAction::Say("204 Fine"),
        })
        .await;
    create(case, &receiver).await;
    let sender = || patient(case.jobs(&upstream)).spawn();
    let mut senders = [sender(), sender()];
    let (mut expected, mut rng) = (BTreeMap::<_, usize>::new(), SeededRng::of(1, "kills"));
    let mut settled = 0;
    for batch in 0.. {
        for types in
            together((0..at_once).map(|at| live(case, &upstream, &service, at_once * batch + at)))
                .await
        {
            settled += types.len();
            *expected.entry(types).or_default() += 1;
        }
        match batch % 10 {
            3 | 7 => {
                let killed = &mut senders[rng.between(0, 1) as usize];
                killed.kill_9();
                *killed = sender();
                // What it had in progress would only come up again after half a minute.
                skip_pauses(case).await;
            }
            4 => receiver.close().await,
            5 => receiver.open().await,
            _ => {}
        }
        if batch == 6 {
            // The old secret is valid for another day.
            webhook(case, &["rotate", "1"]).await.expect_success();
        }
        if settled >= events && batch % 10 > 5 {
            break;
        }
    }
    skip_pauses(case).await;
    let mut arrived = 0;
    while arrived < settled {
        arrived = eventually("another event arrives", async || {
            skip_long_pauses(case).await;
            Some(receiver.accepted_ids().len()).filter(|now| *now > arrived)
        })
        .await;
    }

    let (mut seen, mut of_reservation, mut keys) =
        (BTreeSet::new(), BTreeMap::<_, Vec<String>>::new(), BTreeSet::new());
    let document = service.get("/openapi.json").await.json();
    for (id, event) in receiver.accepted() {
        let schema = &document["components"]["schemas"]["WebhookEvent"];
        assert_eq!(schema_fault(&document, schema, &event, ""), None);
        if seen.insert(id) {
            let text = |value: &Value| value.as_str().unwrap().to_owned();
            of_reservation
                .entry(text(&event["data"]["reservation_id"]))
                .or_default()
                .push(text(&event["type"]));
            keys.insert(text(&event["data"]["key_id"]));
        }
    }
    let mut found = BTreeMap::<_, usize>::new();
    of_reservation.values().for_each(|types| {
        *found.entry(types.iter().map(String::as_str).collect()).or_default() += 1
    });
    assert_eq!(found, expected, "events in the order in which they first arrived");
    let settled_keys = case
        .database
        .texts("SELECT reference AS name FROM idempotency_key WHERE state = 'completed'")
        .await;
    assert_eq!(keys, settled_keys.into_iter().collect());
    assert_eq!(receiver.forged(), 0, "the public library verifies every signature");
}

async fn an_answer_decides_what_follows(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let elsewhere = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let location: &'static str = format!("302 Found\r\nLocation: {}", elsewhere.url()).leak();
    let gone = Receiver::start(|_| ReceiverAction::Say("410 Gone")).await;
    let busy = Receiver::start(|_| ReceiverAction::Say("429 Slow Down\r\nRetry-After: 3600")).await;
    let moved = Receiver::start(move |_| ReceiverAction::Say(location)).await;
    for receiver in [&gone, &busy, &moved] {
        create(case, receiver).await;
    }
    let order = changed(&case.body(), json!({"client_reference": "order-17"}));
    let created = service.post(&case.key(), &order).await;
    let listed = eventually("each receiver has answered", async || {
        let listed = webhook(case, &["deliveries"]).await.expect_success().stdout.clone();
        (["410", "429", "302"]
            .iter()
            .all(|status| listed.contains(&format!("last answer: {status}"))))
        .then_some(listed)
    })
    .await;
    assert_eq!(listed.matches(&created.id()).count(), 3, "{listed}");
    assert_eq!(webhook(case, &["list"]).await.stdout.matches("off since").count(), 1);

    service.post(&case.key(), &case.body()).await.expect_created();
    eventually("the next event has come", async || {
        skip_pauses(case).await;
        (moved.requests().len() >= 3).then_some(())
    })
    .await;
    assert_eq!(
        (gone.requests().len(), busy.requests().len(), elsewhere.requests().len()),
        (1, 1, 0)
    );
    let event: Value = serde_json::from_slice(&gone.requests()[0].body).unwrap();
    assert_eq!(
        (event["type"].as_str(), event["data"]["client_reference"].as_str()),
        (Some("reservation.confirmed"), Some("order-17"))
    );
    assert!(!event.to_string().contains("hanako"), "no personal data: {event}");
}

async fn a_202_is_followed_by_an_event_if_nothing_was_sent(case: &Case) {
    let upstream = case.upstream().await;
    let setup = || case.api(&upstream).set("RETRY_ACCEPTED_FOR", "1s");
    let busy = setup().start().await;
    let away = setup()
        .set("BOOKING_URL", format!("http://127.0.0.1:{}", free_port()))
        .set("SCHEDULER", "off")
        .start()
        .await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    create(case, &receiver).await;
    for service in [&busy, &away] {
        let body = case.body();
        upstream.on_post(&body, [vec![Status(429)]]);
        let accepted = service.post(&case.key(), &body).header("Prefer", "respond-async").await;
        assert_eq!(accepted.status, 202, "{accepted:?}");
        let is_its =
            |(_, event): &(String, Value)| event["data"]["reservation_id"] == accepted.id();
        let (_, event) =
            eventually("the event arrives", async || receiver.accepted().into_iter().find(is_its))
                .await;
        assert_eq!(event["type"], "reservation.not_booked");
    }
}

async fn a_webhook_that_answered_410_loses_no_event(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let receiver = Receiver::start(|number| {
        ReceiverAction::Say(if number == 0 { "410 Gone" } else { "204 Fine" })
    })
    .await;
    create(case, &receiver).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let is_off = async || {
        service
            .get("/metrics")
            .await
            .text()
            .contains("\nreservation_api_disabled_webhooks 1\n")
            .then_some(())
    };
    eventually("the metric shows it", is_off).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    case.wait_for_jobs().await;
    assert_eq!(receiver.requests().len(), 1);
    webhook(case, &["enable", "1"]).await.expect_success();
    eventually("both events arrive", async || (receiver.accepted_ids().len() == 2).then_some(()))
        .await;
}

async fn send_again_does_not_wait_for_retry_after(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let receiver = Receiver::start(|number| {
        ReceiverAction::Say(if number == 0 { "503 Away\r\nRetry-After: 86400" } else { "204 Fine" })
    })
    .await;
    create(case, &receiver).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    eventually("the answer is noted", async || {
        webhook(case, &["deliveries"]).await.stdout.contains("last answer: 503").then_some(())
    })
    .await;
    webhook(case, &["send-again", "1"]).await.expect_success();
    eventually("the event arrives", async || (receiver.accepted().len() == 1).then_some(())).await;
}

async fn a_receiver_that_hangs_delays_no_other(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let hangs = Receiver::start(|_| ReceiverAction::Hang).await;
    let works = Receiver::start(|_| ReceiverAction::Say("200 OK")).await;
    create(case, &hangs).await;
    create(case, &works).await;
    for round in 1..=2 {
        service.post(&case.key(), &case.body()).await.expect_created();
        eventually("the other receiver has the event", async || {
            (works.accepted().len() == round).then_some(())
        })
        .await;
    }
    assert_eq!(
        (hangs.requests().is_empty(), hangs.given_up()),
        (false, 0),
        "the first call still hangs"
    );
}

async fn a_webhook_for_an_account_without_callers_says_so(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let says = async |account: &str| {
        webhook(case, &["create", "--account", account, "https://shop.example/"])
            .await
            .expect_success()
            .stderr
            .clone()
    };
    assert!(says("acme").await.contains("all reservations belong to the account `local`"));
    assert!(!says("local").await.contains("yet"));
    case.program("api")
        .arguments(["token", "create", "--account", "acme"])
        .run()
        .await
        .expect_success();
    assert!(!says("acme").await.contains("yet"));
    assert!(says("local").await.contains("No token belongs to this account yet"));
}

async fn operators_manage_webhooks_on_the_command_line(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    for address in ["http://shop.example/hook", "shop", "https://user:secret@shop.example/"] {
        webhook(case, &["create", "--account", "local", address]).await.expect_refusal();
    }
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let secret = create(case, &receiver).await;
    assert!(secret.starts_with("whsec_"), "{secret}");
    assert!(webhook(case, &["test", "1"]).await.expect_success().stdout.contains("204"));
    let signatures = || {
        receiver.requests().last().unwrap().header("webhook-signature").unwrap().split(' ').count()
    };
    assert_eq!(signatures(), 1);
    assert_ne!(webhook(case, &["rotate", "1"]).await.expect_success().stdout.trim(), secret);
    webhook(case, &["test", "1"]).await.expect_success();
    assert_eq!(signatures(), 2, "both secrets are valid for a day");

    service.post(&case.key(), &case.body()).await.expect_created();
    let delivery = eventually("the event is delivered", async || {
        let listed = service.get("/operator/deliveries?webhook=1").unchecked().await.json();
        (listed[0]["state"] == "delivered").then(|| listed[0].clone())
    })
    .await;
    assert_eq!(
        (delivery["last_answer"].as_str(), delivery["event_type"].as_str()),
        (Some("204"), Some("reservation.confirmed"))
    );
    let cut = webhook(case, &["deliveries", "--limit", "0"]).await;
    assert!(cut.expect_success().stderr.contains("there are more events"), "{cut:?}");
    let id = delivery["id"].to_string();
    let calls = receiver.requests().len();
    webhook(case, &["send-again", &id]).await.expect_success();
    eventually("the event is sent again", async || {
        (receiver.requests().len() > calls).then_some(())
    })
    .await;
    webhook(case, &["send-again", "--webhook", "1", "--since", "1h"]).await.expect_success();
    eventually("it is sent a third time", async || {
        (receiver.requests().len() > calls + 1).then_some(())
    })
    .await;
    let again =
        service.request("POST", &format!("/operator/deliveries/{id}/send-again")).unchecked().await;
    assert_eq!((again.status, again.json()["count"].as_i64()), (200, Some(1)));
    let since = json!({"webhook": 1, "since_s": 3600});
    let again =
        service.request("POST", "/operator/deliveries/send-again").json(&since).unchecked().await;
    assert_eq!((again.status, again.json()["count"].as_i64()), (200, Some(1)));
    let unknown = service.request("POST", "/operator/deliveries/99/send-again").unchecked().await;
    assert_eq!(unknown.status, 404);

    eventually("the last event is delivered", async || {
        (webhook(case, &["delete", "1"]).await.status == Some(0)).then_some(())
    })
    .await;
    for command in ["delete", "rotate", "enable", "test", "send-again"] {
        webhook(case, &[command, "1"]).await.expect_refusal();
    }
    assert_eq!(webhook(case, &["list"]).await.expect_success().stdout, "");
}

/// A new webhook changes a trigger of a table that the role may only write to.
async fn a_role_that_owns_nothing_makes_webhooks(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let (url, role) = (case.database.role_url().await, case.database.role());
    case.database
        .execute(&format!(
            "GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO {role}"
        ))
        .await;
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let create = ["webhook", "create", "--account", "local", &receiver.url()];
    case.program("api").set("DATABASE_URL", url).arguments(create).run().await.expect_success();
    service.post(&case.key(), &case.body()).await.expect_created();
    eventually("the event has arrived", async || (receiver.accepted().len() == 1).then_some(()))
        .await;
}

/// The first try meets a busy booking system, and its event a failing receiver.
async fn the_events_of_an_order_arrive_in_order(case: &Case) {
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("RETRY_ACCEPTED_FOR", "0s");
    let service = setup.set("SCHEDULER", "off").start().await;
    let receiver =
        Receiver::start(|n| ReceiverAction::Say(if n == 0 { "500 Oops" } else { "204 Fine" }))
            .await;
    create(case, &receiver).await;
    let order = changed(&case.body(), json!({"client_reference": "order-17"}));
    let ensure = || service.request("POST", "/reservations/ensure").json(&order);
    let deliver = async || {
        case.jobs(&upstream).arguments(["--once", "--job", "webhooks"]).run().await;
    };
    upstream.on_post(&order, [vec![Busy(429, "1")], vec![Answer]]);
    assert_eq!(ensure().prefer("respond-async").await.status, 202);
    case.wait_for_workers().await;
    deliver().await;
    let much_later = "UPDATE webhook_event SET next_attempt_at_ms = next_attempt_at_ms + 3600000";
    case.database.execute(much_later).await;
    ensure().until_final().await.expect_created();
    deliver().await;
    skip_pauses(case).await;
    deliver().await;
    let types: Vec<_> =
        receiver.accepted().iter().map(|(_, event)| event["type"].clone()).collect();
    assert_eq!(types, ["reservation.not_booked", "reservation.confirmed"]);
}

/// Books once, and returns the booking system. The event waits, because no job runs.
async fn add_waiting_event(case: &Case, receiver: &Receiver) -> Upstream {
    let (upstream, service) = case.start_without_scheduler().await;
    create(case, receiver).await;
    service.post(&case.key(), &case.body()).await.expect_created();
    upstream
}

async fn run_job(case: &Case, upstream: &Upstream, job: &str) {
    case.jobs(upstream).arguments(["--once", "--job", job]).run().await.expect_success();
}

/// Skips all pauses until no event waits.
async fn deliver_to_the_end(case: &Case, upstream: &Upstream) {
    let waiting = "SELECT count(*) AS n FROM webhook_event WHERE next_attempt_at_ms IS NOT NULL";
    for _ in 0..30 {
        if case.database.number(waiting).await == 0 {
            return;
        }
        skip_pauses(case).await;
        case.database.execute("UPDATE webhook SET paused_until_ms = NULL").await;
        run_job(case, upstream, "webhooks").await;
    }
    panic!("an event is retried without end");
}

/// Adds 40 events of different reservations. They wait, because no job runs.
async fn add_backlog(case: &Case, receivers: &[Receiver]) -> Upstream {
    let (upstream, service) = case.start_without_scheduler().await;
    for receiver in receivers {
        create(case, receiver).await;
    }
    for _ in 0..40 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    upstream
}

async fn a_run_goes_on_after_a_short_pause(case: &Case) {
    let receiver = Receiver::start(|number| {
        ReceiverAction::Say(if number == 0 {
            "429 Slow Down\r\nRetry-After: 1"
        } else {
            "204 Fine"
        })
    })
    .await;
    let upstream = add_backlog(case, std::slice::from_ref(&receiver)).await;
    run_job(case, &upstream, "webhooks").await;
    assert_eq!((receiver.requests().len(), receiver.accepted().len()), (41, 40));
}

async fn a_gateway_error_pauses_the_webhook(case: &Case) {
    let mut receivers = Vec::new();
    for status in ["502 Bad Gateway", "503 Away", "504 Timeout", "500 Oops"] {
        receivers.push(Receiver::start(move |_| ReceiverAction::Say(status)).await);
    }
    let upstream = add_backlog(case, &receivers).await;
    run_job(case, &upstream, "webhooks").await;
    let got_all = Vec::from_iter(receivers.iter().map(|it| it.requests().len() >= 40));
    assert_eq!(got_all, [false, false, false, true]);
}

async fn a_response_counts_although_its_body_never_comes(case: &Case) {
    let receiver = Receiver::start(|_| ReceiverAction::Stall("200 OK")).await;
    let upstream = add_waiting_event(case, &receiver).await;
    run_job(case, &upstream, "webhooks").await;
    assert_eq!((receiver.requests().len(), case.database.waiting_events().await), (1, 0));
}

async fn an_event_outlasts_ten_429s_and_a_500(case: &Case) {
    let receiver = Receiver::start(|number| {
        ReceiverAction::Say(match number {
            0..10 => "429 Slow Down\r\nRetry-After: 5",
            10 => "500 Oops",
            _ => "204 Fine",
        })
    })
    .await;
    let upstream = add_waiting_event(case, &receiver).await;
    deliver_to_the_end(case, &upstream).await;
    assert_eq!((receiver.requests().len(), receiver.accepted().len()), (12, 1));
}

async fn an_event_that_always_fails_is_given_up_and_can_be_sent_again(case: &Case) {
    let receiver =
        Receiver::start(|n| ReceiverAction::Say(if n < 19 { "500 Oops" } else { "204 Fine" }))
            .await;
    let upstream = add_waiting_event(case, &receiver).await;
    deliver_to_the_end(case, &upstream).await;
    assert_eq!((receiver.requests().len(), receiver.accepted().len()), (19, 0));
    webhook(case, &["send-again", "1"]).await.expect_success();
    run_job(case, &upstream, "webhooks").await;
    assert_eq!(receiver.accepted().len(), 1);
}

/// Following the warning leaves one webhook, which has lost no event.
async fn a_second_webhook_for_an_account_and_url_gets_a_warning(case: &Case) {
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    let (upstream, service) = case.start_without_scheduler().await;
    let url = receiver.url();
    let create = async |url| webhook(case, &["create", "--account", "local", url]).await;
    create(&url).await.expect_success();
    service.post(&case.key(), &case.body()).await.expect_created();
    let in_capitals = url.replace("http", "HTTP");
    let second = create(&in_capitals).await;
    let secret = &second.expect_success().stdout;
    assert!(secret.starts_with("whsec_") && secret.lines().count() == 1, "{second:?}");
    for words in ["warning: webhook 1 ", "rotate 1`", "delete 2 --force`"] {
        assert!(second.stderr.contains(words), "{second:?}");
    }
    assert!(!second.stderr.contains("enable"), "{second:?}");
    service.post(&case.key(), &case.body()).await.expect_created();
    receiver.verify_with(webhook(case, &["rotate", "1"]).await.expect_success().stdout.trim());
    webhook(case, &["delete", "2", "--force"]).await.expect_success();
    run_job(case, &upstream, "webhooks").await;
    assert_eq!((receiver.requests().len(), receiver.accepted().len()), (2, 2));

    case.database.execute("UPDATE webhook SET disabled_at_ms = 1").await;
    assert!(create(&url).await.expect_success().stderr.contains("`webhook enable 1`"));
}

async fn a_webhook_for_another_account_or_url_gets_no_warning(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let port = free_port();
    for (account, path) in [("acme", "a"), ("acme", "b"), ("local", "a")] {
        let url = format!("http://127.0.0.1:{port}/{path}");
        let created = webhook(case, &["create", "--account", account, &url]).await;
        assert!(!created.expect_success().stderr.contains("warning"), "{created:?}");
    }
}
