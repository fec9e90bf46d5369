//! A booking system responds with 500 to one value of a change. The operator obeys the messages,
//! with default settings, until the guest's cancellation gets 204.

use super::{active_bookings, between, run};
use crate::operators::desk::OperatorClient;
use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

tests!(both [
    the_lists_and_a_busy_cancellation_name_the_change,
] sqlite [
    an_operator_releases_it_when_the_command_says_so,
    a_system_that_does_not_deduplicate_needs_no_stopped_release_job,
    a_long_window_needs_a_stopped_release_job,
    a_change_that_partly_took_effect_is_resolved_as_changed,
    a_parked_change_needs_only_the_wait,
]);

const ORDER: &str = "order-1";

/// A reservation whose change has an unknown outcome. The test runs the release job, and moves the
/// times of the key instead of waiting.
struct Blocked<'a> {
    case: &'a Case,
    upstream: Upstream,
    service: Service,
    id: String,
    /// The reference of the change.
    key: String,
    absent_after: Option<&'static str>,
}

impl<'a> Blocked<'a> {
    async fn start(case: &'a Case, absent_after: Option<&'static str>) -> Self {
        Self::start_at(case, case.upstream().await, absent_after).await
    }

    async fn start_at(
        case: &'a Case,
        upstream: Upstream,
        absent_after: Option<&'static str>,
    ) -> Self {
        let api = with_settings(case.api(&upstream), absent_after);
        let service = api.set("SCHEDULER", "off").start().await;
        let body = changed(&case.body(), json!({"client_reference": ORDER}));
        let id = service.post(&case.key(), &body).await.id();
        upstream.on_change([vec![Status(500)]]);
        let change = json!({"quantity": 3, "note": "🎂"});
        let _connection = service.patch(&id, &case.key(), "*", &change).send().await.unwrap();
        eventually("the call arrives", async || upstream.requests("PATCH").pop()).await;
        service.kill_9();
        case.expire_leases().await;
        service.restart().await;
        let change = "SELECT reference AS name FROM idempotency_key WHERE state = 'in_progress'";
        let key = case.database.texts(change).await.remove(0);
        let blocked = Self { case, upstream, service, id, key, absent_after };
        blocked.run("--once --job release").await;
        blocked
    }

    async fn run(&self, words: &str) -> Exit {
        run(with_settings(self.case.jobs(&self.upstream), self.absent_after), words).await
    }

    async fn release(&self) -> Exit {
        self.run(&format!("keys release {} --reason unchanged", self.key)).await
    }

    async fn age_key(&self, ms: i64) {
        let sql = format!(
            "UPDATE idempotency_key SET created_at_ms = created_at_ms - {ms}, \
             maybe_sent_until_ms = maybe_sent_until_ms - {ms}, \
             next_look_at_ms = next_look_at_ms - {ms} WHERE state = 'outcome_unknown'"
        );
        self.case.database.execute(&sql).await;
    }

    /// Lets the time pass, while the release job repeats the change whenever it is due.
    async fn wait(&self, seconds: i64) {
        let due_at =
            "SELECT next_look_at_ms AS n FROM idempotency_key WHERE state = 'outcome_unknown'";
        let mut left_ms = seconds * 1000;
        loop {
            let now_ms = jiff::Timestamp::now().as_millisecond();
            let due_in_ms = (self.case.database.number(due_at).await - now_ms).max(0);
            self.age_key(due_in_ms.min(left_ms)).await;
            if due_in_ms > left_ms {
                return;
            }
            left_ms -= due_in_ms;
            self.run("--once --job release").await;
        }
    }

    async fn cancel_order(&self) -> Reply {
        let order = json!({"client_reference": ORDER});
        self.service.request("POST", "/reservations/cancel").json(&order).await
    }

    async fn expect_that_the_guest_can_cancel(&self) {
        self.upstream.on_change([vec![Answer]]);
        self.service.delete(&self.id).await.expect_no_content();
        assert_eq!(active_bookings(&self.upstream), 0);
    }
}

fn with_settings(setup: Setup, absent_after: Option<&str>) -> Setup {
    let setup = setup.with_default_settings();
    match absent_after {
        Some(duration) => setup.set("ABSENT_AFTER", duration),
        None => setup,
    }
}

fn seconds(advice: &str, before: &str) -> i64 {
    between(advice, before, " s").trim_start_matches("about ").parse().unwrap()
}

async fn the_lists_and_a_busy_cancellation_name_the_change(case: &Case) {
    let blocked = Blocked::start(case, None).await;
    let Blocked { id, key, service, .. } = &blocked;
    let block = format!("the change {key} blocks every cancellation");
    let cancel = blocked.run(&format!("reservations cancel {id} --reason phone")).await;
    let advice = &cancel.expect_refusal().stderr;
    assert!(advice.contains(&block), "{advice}");
    let shown = blocked.run(between(advice, "`", "`")).await.stdout;
    assert!(shown.contains(&format!("keys resolve {key} --not-booked")), "{shown}");

    blocked.cancel_order().await.expect_problem(409, "reservation-busy");
    blocked.age_key(600_000).await;
    case.database.execute("UPDATE standing_booking SET listed_at_ms = 1").await;
    let list = blocked.run("attention list").await.stdout;
    assert_eq!(list.matches(&block).count(), 2, "{list}");

    let operator = OperatorClient::at(service).await;
    let cause = |code| json!({"code": code, "subcode": "blocked_by_change", "value": key});
    let entries = operator.call("attention", "", None).await.json()["items"].take();
    assert_eq!(entries[0]["cause"], cause("no_result_yet"));
    assert_eq!(entries[1]["cause"], cause("unknown_for_long"));
    let body = json!({"reason": "phone", "version": 1});
    let refused = operator.call("reservations/{id}/cancel", id, Some(body)).await;
    assert_eq!(refused.json()["cause"], cause("reservation_busy"));
}

async fn an_operator_releases_it_when_the_command_says_so(case: &Case) {
    let blocked = Blocked::start(case, None).await;
    blocked.service.delete(&blocked.id).await.expect_problem(409, "reservation-busy");
    let mut exit = blocked.release().await;
    assert!(exit.stderr.contains("the release job repeats this change"), "{exit:?}");
    // The first time is an estimate. The last one is exact.
    for _ in 0..3 {
        if exit.status != Some(0) {
            blocked.wait(seconds(&exit.stderr, "a release can succeed in ")).await;
            exit = blocked.release().await;
        }
    }
    let advice = &exit.expect_success().stdout;
    assert!(advice.contains("first correct a value that always fails"), "{advice}");
    blocked.expect_that_the_guest_can_cancel().await;
}

async fn a_system_that_does_not_deduplicate_needs_no_stopped_release_job(case: &Case) {
    let blocked = Blocked::start_at(case, case.upstream_with(false, true).await, None).await;
    for _ in 0..10 {
        let release = blocked.release().await;
        if release.status == Some(0) {
            return blocked.expect_that_the_guest_can_cancel().await;
        }
        assert!(release.stderr.contains("for 280 s"), "{release:?}");
        blocked.wait(seconds(&release.stderr, "can succeed in ")).await;
    }
    panic!("the advice leads to no release");
}

async fn a_long_window_needs_a_stopped_release_job(case: &Case) {
    let blocked = Blocked::start(case, Some("10m")).await;
    let advice = blocked.release().await.expect_refusal().stderr.clone();
    assert!(advice.contains("first stop the release job"), "{advice}");
    blocked.age_key(seconds(&advice, "; wait ") * 1000).await;
    blocked.release().await.expect_success();
    blocked.expect_that_the_guest_can_cancel().await;
}

async fn a_change_that_partly_took_effect_is_resolved_as_changed(case: &Case) {
    let blocked = Blocked::start(case, None).await;
    let Blocked { id, key, service, upstream, .. } = &blocked;
    upstream.on_lookup([vec![Showing(json!({"quantity": 3, "note": null}))]]);
    blocked.age_key(600_000).await;
    let refusal = blocked.release().await.expect_refusal().stderr.clone();
    assert!(refusal.contains("its booking shows the change"), "{refusal}");
    let shown = blocked.run(&format!("keys show {key}")).await.stdout;
    assert!(shown.contains("if partly changed use --booking-id"), "{shown}");
    blocked.run(between(&shown, "\nif changed ", "\n").trim()).await.expect_success();
    assert_eq!(service.reservation(id).await.json()["note"], "🎂");
    blocked.expect_that_the_guest_can_cancel().await;
}

async fn a_parked_change_needs_only_the_wait(case: &Case) {
    let blocked = Blocked::start(case, None).await;
    blocked.run("keys park").await.expect_success();
    let advice = blocked.release().await.expect_refusal().stderr.clone();
    assert!(!advice.contains("repeats"), "{advice}");
    blocked.age_key(seconds(&advice, "in the next ") * 1000).await;
    blocked.release().await.expect_success();
    blocked.expect_that_the_guest_can_cancel().await;
}
