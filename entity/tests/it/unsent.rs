//! The mark *not sent* and closed orders: each guard of their statements.

use std::assert_matches;

use crate::on_both_databases;
use crate::orders::order;
use crate::support::{LONG_MS, TestDatabase, claim, lease, new_key, response, until_one_waits};
use entity::lifecycle::Transition::{self, Applied, NotApplied};
use entity::lifecycle::{
    Caller, ClaimResult, Keys, Lease, LeasedKey, NewKey, OrderId, OwnLimit, QueueChoice,
    ReservationEffect, UnsentFacts, UnsentMark,
};
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

on_both_databases!(
    a_takeover_carries_the_mark_and_counts_no_send,
    a_takeover_by_an_earlier_version_voids_the_mark,
    only_the_latest_write_of_the_worker_counts,
    a_key_that_may_have_been_sent_gets_no_mark,
    a_202_outlives_its_worker_but_not_a_release,
    the_keys_of_a_blocked_item_are_passed_over,
    the_queue_gives_an_account_its_keys_by_their_due_times,
    no_choice_takes_a_key_that_a_worker_holds,
    a_pause_keeps_off_neither_a_caller_nor_the_deadline,
    a_refusal_and_sending_exclude_each_other,
    a_closed_order_is_neither_claimed_nor_sent,
    only_the_latest_closing_ends_the_checks,
    a_later_202_only_shortens_the_limit,
    a_key_with_a_202_is_never_deleted,
    a_cancellation_finds_an_unsent_key_with_or_without_its_order,
);

const NOT_SENT: UnsentMark = not_sent(None);
const OLDEST: QueueChoice<'_> =
    QueueChoice::Due { account: "local", skipped_items: &[], from_ms: 0 };

const fn not_sent(item_code: Option<String>) -> UnsentMark {
    let facts =
        UnsentFacts { item_code, order: None, has_failed: false, cause: None, due_at_ms: None };
    UnsentMark::NotSent(facts)
}

async fn mark(keys: &Keys, lease: &Lease, version: i64, mark: UnsentMark) -> Transition {
    let stored = keys.write_unsent_mark(lease, version, OwnLimit::default(), mark).await;
    stored.unwrap().map_or(NotApplied, |_| Applied)
}

fn stale(key: &str) -> NewKey {
    NewKey { lease_ms: 0, ..new_key(key) }
}

async fn marks(fresh: &TestDatabase, lease: &Lease) -> entity::key::KeyMarks {
    fresh.keys.marks(&fresh.keys.find(&lease.digest).await.unwrap().unwrap()).await.unwrap()
}

fn order_id(number: &str) -> OrderId {
    OrderId { account: "local".into(), number: number.into() }
}

async fn a_takeover_carries_the_mark_and_counts_no_send(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let first = lease(keys, &stale("k")).await.lease;
    assert_eq!(mark(keys, &first, 7, NOT_SENT).await, Applied);
    assert_eq!(keys.take_over_stale("t", LONG_MS, 9).await.unwrap(), []);
    let second = keys.take_from_queue("t", 0, 9, OLDEST).await.unwrap().remove(0);
    assert_eq!(second.record.maybe_sent_until_ms, None);
    assert!(marks(&fresh, &second.lease).await.is_unsent);
    assert_eq!(mark(keys, &first, 8, UnsentMark::Sending).await, NotApplied);
    assert_eq!(mark(keys, &second.lease, 1, UnsentMark::Sending).await, Applied);
    let third = keys.take_over_stale("u", LONG_MS, 9).await.unwrap().remove(0);
    assert!(third.record.maybe_sent_until_ms.is_some());
}

async fn a_takeover_by_an_earlier_version_voids_the_mark(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let first = lease(keys, &stale("k")).await;
    mark(keys, &first.lease, 1, NOT_SENT).await;
    let takeover = "UPDATE idempotency_key SET attempt = attempt + 1, lease_token = 'old'";
    fresh.raw.execute_unprepared(takeover).await.unwrap();
    assert_eq!(keys.refuse_unsent(&first.record, &response("x"), 1).await.unwrap(), NotApplied);
    assert_eq!(keys.take_from_queue("t", LONG_MS, 9, OLDEST).await.unwrap(), []);
    let next = keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0);
    assert!(next.record.maybe_sent_until_ms.is_some());
}

/// Puts a key in the queue that is due in `due_in_ms`.
async fn queued(keys: &Keys, new: &NewKey, due_in_ms: i64, retry_for_ms: Option<i64>) -> LeasedKey {
    let leased = lease(keys, new).await;
    let due_at_ms = Some(leased.record.now_ms + due_in_ms);
    let mark = UnsentMark::NotSent(UnsentFacts { due_at_ms, ..UnsentFacts::default() });
    let limit = OwnLimit { retry_for_ms, ends_at_ms: None };
    keys.write_unsent_mark(&leased.lease, 1, limit, mark).await.unwrap().unwrap();
    leased
}

async fn the_queue_gives_an_account_its_keys_by_their_due_times(fresh: TestDatabase) {
    let keys = &fresh.keys;
    assert_eq!(keys.queued_accounts().await.unwrap(), []);
    for (name, account, due_in_ms, retry_for_ms) in [
        ("second", "local", -600_000, None),
        ("first", "local", -700_000, Some(900_000)),
        ("ends first", "local", -100_000, Some(58_000)),
        ("ends later", "local", -200_000, Some(59_000)),
        ("paused", "local", 900_000, Some(59_000)),
        ("other", "Shop", -900_000, Some(59_000)),
        ("other paused", "shop", 900_000, None),
    ] {
        let new = NewKey { account: account.into(), ..new_key(name) };
        queued(keys, &new, due_in_ms, retry_for_ms).await;
    }
    let accounts = keys.queued_accounts().await.unwrap();
    let accounts = Vec::from_iter(accounts.iter().map(|it| (&*it.name, it.has_due_key)));
    assert_eq!(accounts, [("Shop", true), ("local", true), ("shop", false)]);

    let last_minute = QueueChoice::InLastMinute { account: "local", skipped_items: &[] };
    for (choice, expected) in
        [(last_minute, ["ends later", "ends first"]), (OLDEST, ["first", "second"])]
    {
        for name in expected {
            let taken = keys.take_from_queue("t", LONG_MS, 1, choice).await.unwrap();
            assert_eq!(taken[0].lease.digest, new_key(name).digest, "{name}");
        }
        assert_eq!(keys.take_from_queue("t", LONG_MS, 9, choice).await.unwrap(), []);
    }
}

async fn no_choice_takes_a_key_that_a_worker_holds(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for (name, retry_for_ms) in [("last minute", 59_000), ("overdue", 1)] {
        let own = lease(keys, &new_key(name)).await.lease;
        let limit = OwnLimit { retry_for_ms: Some(retry_for_ms), ends_at_ms: None };
        keys.write_unsent_mark(&own, 1, limit, NOT_SENT).await.unwrap().unwrap();
    }
    tokio::time::sleep(std::time::Duration::from_millis(5)).await;
    let last_minute = QueueChoice::InLastMinute { account: "local", skipped_items: &[] };
    for choice in [OLDEST, last_minute, QueueChoice::PastOwnLimit, QueueChoice::AcceptedFor(0)] {
        assert_eq!(keys.take_from_queue("t", LONG_MS, 9, choice).await.unwrap(), [], "{choice:?}");
    }
}

async fn a_pause_keeps_off_neither_a_caller_nor_the_deadline(fresh: TestDatabase) {
    let keys = &fresh.keys;
    queued(keys, &new_key("retried"), LONG_MS, None).await;
    let retry = lease(keys, &new_key("retried")).await;
    assert_eq!((retry.record.attempt, retry.record.maybe_sent_until_ms), (2, None));
    for (name, retry_for_ms, choice) in [
        ("own limit", Some(1), QueueChoice::PastOwnLimit),
        ("setting", None, QueueChoice::AcceptedFor(0)),
    ] {
        queued(keys, &new_key(name), LONG_MS, retry_for_ms).await;
        tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        assert_eq!(keys.take_from_queue("t", LONG_MS, 9, OLDEST).await.unwrap(), []);
        assert_eq!(keys.take_from_queue("t", LONG_MS, 9, choice).await.unwrap().len(), 1, "{name}");
    }
}

async fn only_the_latest_write_of_the_worker_counts(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let own = lease(keys, &new_key("k")).await.lease;
    let other = Lease { token: "other".into(), ..own.clone() };
    assert_eq!(mark(keys, &other, 1, NOT_SENT).await, NotApplied);
    assert_eq!(mark(keys, &own, 2, UnsentMark::Sending).await, Applied);
    assert_eq!(mark(keys, &own, 2, UnsentMark::Sending).await, Applied);
    assert_eq!(mark(keys, &own, 1, NOT_SENT).await, NotApplied);
    assert!(!marks(&fresh, &own).await.is_unsent);

    // The first write keeps the database busy, so the other two share a statement.
    let (_, set, sending) = tokio::join!(
        mark(keys, &other, 1, NOT_SENT),
        mark(keys, &own, 3, NOT_SENT),
        mark(keys, &own, 4, UnsentMark::Sending)
    );
    let is_marked = marks(&fresh, &own).await.is_unsent;
    assert_eq!(sending == Applied, !is_marked, "{set:?}");
}

async fn a_key_that_may_have_been_sent_gets_no_mark(fresh: TestDatabase) {
    lease(&fresh.keys, &stale("k")).await;
    let next = fresh.keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0);
    assert_eq!(mark(&fresh.keys, &next.lease, 1, NOT_SENT).await, NotApplied);
}

async fn a_202_outlives_its_worker_but_not_a_release(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let first = lease(keys, &stale("k")).await.lease;
    assert!(marks(&fresh, &first).await.acceptance.is_none());
    assert!(keys.accept(&first, OwnLimit::default()).await.unwrap().is_some());
    assert_eq!(keys.queued_requests(0).await.unwrap().failing_since_ms, None);
    keys.store_failure(&first, None).await.unwrap();
    assert!(keys.queued_requests(0).await.unwrap().failing_since_ms.is_some());

    let next = keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0).lease;
    assert!(keys.accept(&first, OwnLimit::default()).await.unwrap().is_none());
    let found = marks(&fresh, &next).await;
    assert!(found.acceptance.is_some() && !found.is_unsent && found.first_failure_ms_ago.is_some());

    keys.release(&next, None, None, LONG_MS, Caller::Has202).await.unwrap();
    assert!(keys.accept(&next, OwnLimit::default()).await.unwrap().is_none());
    assert_eq!(keys.queued_requests(0).await.unwrap().failing_since_ms, None);
    let retry = lease(keys, &new_key("k")).await.lease;
    assert_eq!(marks(&fresh, &retry).await, Default::default());
}

async fn a_later_202_only_shortens_the_limit(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for (name, retry_for_ms, ends_in_ms, expected_ms) in [
        ("none", None, None, None),
        ("own", Some(LONG_MS), None, Some(LONG_MS)),
        ("ended", Some(LONG_MS), Some(-1), Some(LONG_MS)),
        ("ends later", Some(LONG_MS), Some(LONG_MS * 9), Some(LONG_MS)),
        ("ends first", Some(LONG_MS * 9), Some(LONG_MS), None),
        ("only ends", None, Some(LONG_MS), None),
    ] {
        let LeasedKey { lease: own, record, .. } = lease(keys, &new_key(name)).await;
        let ends_at_ms = ends_in_ms.map(|ms| record.now_ms + ms);
        let first =
            keys.accept(&own, OwnLimit { retry_for_ms, ends_at_ms }).await.unwrap().unwrap();
        assert_eq!(
            first.retry_until_ms,
            expected_ms.map(|ms| first.at_ms + ms).or(ends_at_ms),
            "{name}"
        );

        if first.retry_until_ms.is_some() {
            let longer = OwnLimit { retry_for_ms: Some(LONG_MS * 20), ends_at_ms: None };
            assert_eq!(keys.accept(&own, longer).await.unwrap(), Some(first), "{name}");
        }
        let shorter = OwnLimit { retry_for_ms: Some(LONG_MS / 2), ends_at_ms: None };
        let cut = keys.accept(&own, shorter).await.unwrap().unwrap();
        assert_eq!(cut.at_ms, first.at_ms, "{name}");
        assert!(cut.retry_until_ms.is_some_and(|ms| ms < first.at_ms + LONG_MS), "{name}");
        let none = OwnLimit { retry_for_ms: None, ends_at_ms: None };
        assert_eq!(keys.write_unsent_mark(&own, 1, none, NOT_SENT).await.unwrap(), Some(cut));
    }
}

async fn a_key_with_a_202_is_never_deleted(fresh: TestDatabase) {
    let own = lease(&fresh.keys, &new_key("k")).await.lease;
    fresh.keys.accept(&own, OwnLimit::default()).await.unwrap();
    for caller in [Caller::GetsOutcome, Caller::HasLeft, Caller::Has202] {
        assert_eq!(fresh.keys.unclaim(&own, caller).await.unwrap(), NotApplied);
    }
}

/// 0.18.0 marks a key without its order.
async fn a_cancellation_finds_an_unsent_key_with_or_without_its_order(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for (key, order) in [("new", Some(order_id("17").digest())), ("old", None)] {
        let new = NewKey { request: br#"{"client_reference":"17"}"#.to_vec(), ..new_key(key) };
        let facts = UnsentFacts { order, ..UnsentFacts::default() };
        mark(keys, &lease(keys, &new).await.lease, 1, UnsentMark::NotSent(facts)).await;
    }
    assert_eq!(keys.unsettled_keys_of_order(&order_id("17")).await.unwrap().len(), 2);
    assert_eq!(keys.unsettled_keys_of_order(&order_id("1")).await.unwrap(), []);
}

async fn the_keys_of_a_blocked_item_are_passed_over(fresh: TestDatabase) {
    let (keys, paused) = (&fresh.keys, ["a \"予\", b".to_owned()]);
    for (key, item) in [("paused", Some(&*paused[0])), ("other", Some("予")), ("new", None)] {
        let own = lease(keys, &stale(key)).await.lease;
        mark(keys, &own, 1, not_sent(item.map(str::to_owned))).await;
    }
    assert_eq!(
        keys.take_from_queue(
            "t",
            LONG_MS,
            9,
            QueueChoice::Due { account: "local", skipped_items: &paused, from_ms: 0 }
        )
        .await
        .unwrap()
        .len(),
        2
    );
    let left = keys.take_from_queue("u", LONG_MS, 9, OLDEST).await.unwrap().remove(0);
    assert_eq!(left.record.digest, new_key("paused").digest);
}

async fn a_refusal_and_sending_exclude_each_other(fresh: TestDatabase) {
    let (keys, refusal) = (&fresh.keys, response("refused"));
    let (sent, refused) = (lease(keys, &new_key("s")).await, lease(keys, &new_key("r")).await);
    for leased in [&sent, &refused] {
        mark(keys, &leased.lease, 1, NOT_SENT).await;
    }
    mark(keys, &sent.lease, 2, UnsentMark::Sending).await;
    assert_eq!(keys.refuse_unsent(&sent.record, &refusal, LONG_MS).await.unwrap(), NotApplied);
    assert_eq!(keys.refuse_unsent(&refused.record, &refusal, LONG_MS).await.unwrap(), Applied);
    assert_eq!(mark(keys, &refused.lease, 2, UnsentMark::Sending).await, NotApplied);
    let own = response("own");
    let finalized = keys.finalize(&refused.lease, &own, &ReservationEffect::Refused, LONG_MS).await;
    assert_eq!(finalized.unwrap(), NotApplied);
}

async fn a_closed_order_is_neither_claimed_nor_sent(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let (waits, released) = (lease(keys, &order("waits")).await, lease(keys, &order("free")).await);
    mark(keys, &waits.lease, 1, NOT_SENT).await;
    keys.release(&released.lease, None, Some(LONG_MS), LONG_MS, Caller::HasLeft).await.unwrap();
    for number in ["new", "waits", "free"] {
        keys.close_order(&order_id(number), 0).await.unwrap();
    }
    for number in ["new", "free"] {
        let claimed = claim(keys, &order(number)).await;
        assert!(matches!(claimed, ClaimResult::PreconditionFailed), "{number}: {claimed:?}");
    }
    assert_eq!(mark(keys, &waits.lease, 2, UnsentMark::Sending).await, NotApplied);
    let checks = keys.take_closed_orders(LONG_MS, 9).await.unwrap();
    let mut due: Vec<_> = checks.into_iter().map(|check| check.order).collect();
    due.sort_by(|a, b| a.number.cmp(&b.number));
    assert_eq!(due, [order_id("new"), order_id("waits")], "the other waits for its final check");
    assert_eq!(keys.take_closed_orders(LONG_MS, 9).await.unwrap(), []);
}

/// The second caller may mean a booking that the first has not seen.
async fn only_the_latest_closing_ends_the_checks(fresh: TestDatabase) {
    let (keys, order) = (&fresh.keys, order_id("o"));
    let first = keys.close_order(&order, 0).await.unwrap().remove(0);
    let second = keys.close_order(&order, 0).await.unwrap();
    keys.end_order_checks(&first).await.unwrap();
    let due = keys.take_closed_orders(-LONG_MS, 9).await.unwrap();
    assert_eq!(due, second);
    keys.end_order_checks(&due[0]).await.unwrap();
    assert_eq!(keys.take_closed_orders(0, 9).await.unwrap(), []);
}

/// The claim has found the order open. The closing must not pass it, or its
/// caller would get 204 before the key shows.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_closing_waits_for_a_claim_that_has_not_committed() {
    let fresh = TestDatabase::postgres().await;
    let digest = order_id("o").digest();
    let claim = fresh.raw.begin().await.unwrap();
    claim.execute_unprepared(&format!("SELECT order_is_open('\\x{digest}')")).await.unwrap();
    let keys = fresh.keys.clone();
    let mut closing = tokio::spawn(async move { keys.close_order(&order_id("o"), 0).await });
    tokio::select! {
        () = until_one_waits(&fresh) => {}
        _ = &mut closing => panic!("the order was closed beside a claim"),
    }
    claim.commit().await.unwrap();
    closing.await.unwrap().unwrap();
}

/// The statement of the claim began before the closing committed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_claim_sees_a_closing_that_commits_meanwhile() {
    let fresh = TestDatabase::postgres().await;
    let digest = order_id("o").digest();
    let close = format!(
        "INSERT INTO closed_order SELECT '\\x{digest}', 'local', 'o', 1, 1 \
         WHERE order_is_locked('\\x{digest}')"
    );
    let claimed = crate::orders::claim_during(&fresh, &close, order("o")).await;
    assert_matches!(claimed, ClaimResult::PreconditionFailed);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn no_order_is_closed_where_a_claim_could_miss_it() {
    let fresh = TestDatabase::postgres().await;
    let tx = fresh.raw.begin().await.unwrap();
    tx.execute_unprepared("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ").await.unwrap();
    let refused = tx.execute_unprepared("SELECT order_is_locked('')").await.unwrap_err();
    assert!(refused.to_string().contains("read committed"), "{refused}");
}
