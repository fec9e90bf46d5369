//! The mark *not sent* and closed orders: each guard of their statements.

use crate::on_both_databases;
use crate::orders::order;
use crate::support::{LONG_MS, TestDatabase, claim, lease, new_key, response, until_one_waits};
use entity::lifecycle::Transition::{Applied, NotApplied};
use entity::lifecycle::{
    Caller, ClaimResult, Lease, NewKey, OrderId, ReservationEffect, UnsentMark,
};
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

on_both_databases!(
    a_takeover_carries_the_mark_and_counts_no_send,
    a_takeover_by_an_earlier_version_voids_the_mark,
    only_the_latest_write_of_the_worker_counts,
    a_key_that_may_have_been_sent_gets_no_mark,
    a_202_outlives_its_worker_but_not_a_release,
    the_keys_of_a_blocked_item_are_passed_over,
    a_listed_key_is_taken_only_while_it_is_stale_and_unsent,
    a_refusal_and_sending_exclude_each_other,
    a_closed_order_is_neither_claimed_nor_sent,
    only_the_latest_closing_ends_the_checks,
);

const NOT_SENT: UnsentMark = UnsentMark::NotSent { has_failed: false, leave_for_ms: None };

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
    assert_eq!(keys.write_unsent_mark(&first, 7, NOT_SENT).await.unwrap(), Applied);
    assert_eq!(keys.take_over_stale("t", LONG_MS, 9).await.unwrap(), []);
    let second = keys.take_over_unsent("t", 0, 9, &[]).await.unwrap().remove(0);
    assert_eq!(second.record.maybe_sent_until_ms, None);
    assert!(marks(&fresh, &second.lease).await.is_unsent);
    assert_eq!(keys.write_unsent_mark(&first, 8, UnsentMark::Sending).await.unwrap(), NotApplied);
    assert_eq!(
        keys.write_unsent_mark(&second.lease, 1, UnsentMark::Sending).await.unwrap(),
        Applied
    );
    let third = keys.take_over_stale("u", LONG_MS, 9).await.unwrap().remove(0);
    assert!(third.record.maybe_sent_until_ms.is_some());
}

async fn a_takeover_by_an_earlier_version_voids_the_mark(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let first = lease(keys, &stale("k")).await;
    keys.write_unsent_mark(&first.lease, 1, NOT_SENT).await.unwrap();
    let takeover = "UPDATE idempotency_key SET attempt = attempt + 1, lease_token = 'old'";
    fresh.raw.execute_unprepared(takeover).await.unwrap();
    assert_eq!(keys.refuse_unsent(&first.record, &response("x"), 1).await.unwrap(), NotApplied);
    assert_eq!(keys.take_over_unsent("t", LONG_MS, 9, &[]).await.unwrap(), []);
    let next = keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0);
    assert!(next.record.maybe_sent_until_ms.is_some());
}

async fn a_listed_key_is_taken_only_while_it_is_stale_and_unsent(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let mut leases = Vec::new();
    for name in ["renewed", "sent", "left", "not listed"] {
        let leased = lease(keys, &stale(name)).await.lease;
        keys.write_unsent_mark(&leased, 1, NOT_SENT).await.unwrap();
        leases.push(leased);
        // Each key gets another time of arrival.
        tokio::time::sleep(std::time::Duration::from_millis(2)).await;
    }
    let listed = keys.oldest_unsent(3, &[]).await.unwrap();
    keys.store_item_code(&leases[0], "BLOCKED").await.unwrap();
    keys.store_item_code(&leases[1], "FREE").await.unwrap();
    assert_eq!(keys.oldest_unsent(2, &["BLOCKED".into()]).await.unwrap(), listed[1..]);
    keys.renew(&leases[0], LONG_MS).await.unwrap();
    keys.write_unsent_mark(&leases[1], 2, UnsentMark::Sending).await.unwrap();
    let taken = keys.take_over_listed("t", LONG_MS, &listed).await.unwrap();
    assert_eq!(Vec::from_iter(taken.iter().map(|key| key.lease.digest)), [leases[2].digest]);
}

async fn only_the_latest_write_of_the_worker_counts(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let own = lease(keys, &new_key("k")).await.lease;
    let other = Lease { token: "other".into(), ..own.clone() };
    assert_eq!(keys.write_unsent_mark(&other, 1, NOT_SENT).await.unwrap(), NotApplied);
    assert_eq!(keys.write_unsent_mark(&own, 2, UnsentMark::Sending).await.unwrap(), Applied);
    assert_eq!(keys.write_unsent_mark(&own, 2, UnsentMark::Sending).await.unwrap(), Applied);
    assert_eq!(keys.write_unsent_mark(&own, 1, NOT_SENT).await.unwrap(), NotApplied);
    assert!(!marks(&fresh, &own).await.is_unsent);

    // The first write keeps the database busy, so the other two share a statement.
    let (_, set, sending) = tokio::join!(
        keys.write_unsent_mark(&other, 1, NOT_SENT),
        keys.write_unsent_mark(&own, 3, NOT_SENT),
        keys.write_unsent_mark(&own, 4, UnsentMark::Sending)
    );
    let is_marked = marks(&fresh, &own).await.is_unsent;
    assert_eq!(sending.unwrap() == Applied, !is_marked, "{set:?}");
}

async fn a_key_that_may_have_been_sent_gets_no_mark(fresh: TestDatabase) {
    lease(&fresh.keys, &stale("k")).await;
    let next = fresh.keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0);
    assert_eq!(fresh.keys.write_unsent_mark(&next.lease, 1, NOT_SENT).await.unwrap(), NotApplied);
}

async fn a_202_outlives_its_worker_but_not_a_release(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let first = lease(keys, &stale("k")).await.lease;
    assert!(!marks(&fresh, &first).await.is_accepted);
    assert_eq!(keys.accept(&first).await.unwrap(), Applied);
    assert_eq!(keys.oldest_accepted_at_risk_ms(0).await.unwrap(), None);
    keys.store_first_failure(&first).await.unwrap();
    assert!(keys.oldest_accepted_at_risk_ms(0).await.unwrap().is_some());

    let next = keys.take_over_stale("t", LONG_MS, 9).await.unwrap().remove(0).lease;
    assert_eq!(keys.accept(&first).await.unwrap(), NotApplied);
    let found = marks(&fresh, &next).await;
    assert!(found.is_accepted && !found.is_unsent && found.first_failure_ms_ago.is_some());

    keys.release(&next, None, None, LONG_MS, Caller::Has202).await.unwrap();
    assert_eq!(keys.accept(&next).await.unwrap(), NotApplied);
    assert_eq!(keys.oldest_accepted_at_risk_ms(0).await.unwrap(), None);
    let retry = lease(keys, &new_key("k")).await.lease;
    assert_eq!(marks(&fresh, &retry).await, Default::default());
}

async fn the_keys_of_a_blocked_item_are_passed_over(fresh: TestDatabase) {
    let (keys, paused) = (&fresh.keys, ["a \"予\", b".to_owned()]);
    for (key, item) in [("paused", Some(&*paused[0])), ("other", Some("予")), ("new", None)] {
        let own = lease(keys, &stale(key)).await.lease;
        keys.write_unsent_mark(&own, 1, NOT_SENT).await.unwrap();
        if let Some(item) = item {
            keys.store_item_code(&own, item).await.unwrap();
        }
    }
    assert_eq!(keys.take_over_unsent("t", LONG_MS, 9, &paused).await.unwrap().len(), 2);
    let left = keys.take_over_unsent("u", LONG_MS, 9, &[]).await.unwrap().remove(0);
    assert_eq!(left.record.digest, new_key("paused").digest);
}

async fn a_refusal_and_sending_exclude_each_other(fresh: TestDatabase) {
    let (keys, refusal) = (&fresh.keys, response("refused"));
    let (sent, refused) = (lease(keys, &new_key("s")).await, lease(keys, &new_key("r")).await);
    for leased in [&sent, &refused] {
        keys.write_unsent_mark(&leased.lease, 1, NOT_SENT).await.unwrap();
    }
    keys.write_unsent_mark(&sent.lease, 2, UnsentMark::Sending).await.unwrap();
    assert_eq!(keys.refuse_unsent(&sent.record, &refusal, LONG_MS).await.unwrap(), NotApplied);
    assert_eq!(keys.refuse_unsent(&refused.record, &refusal, LONG_MS).await.unwrap(), Applied);
    assert_eq!(
        keys.write_unsent_mark(&refused.lease, 2, UnsentMark::Sending).await.unwrap(),
        NotApplied
    );
    let own = response("own");
    let finalized = keys.finalize(&refused.lease, &own, &ReservationEffect::Refused, LONG_MS).await;
    assert_eq!(finalized.unwrap(), NotApplied);
}

async fn a_closed_order_is_neither_claimed_nor_sent(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let (waits, released) = (lease(keys, &order("waits")).await, lease(keys, &order("free")).await);
    keys.write_unsent_mark(&waits.lease, 1, NOT_SENT).await.unwrap();
    keys.release(&released.lease, None, Some(LONG_MS), LONG_MS, Caller::HasLeft).await.unwrap();
    for number in ["new", "waits", "free"] {
        keys.close_order(&order_id(number), 0).await.unwrap();
    }
    for number in ["new", "free"] {
        let claimed = claim(keys, &order(number)).await;
        assert!(matches!(claimed, ClaimResult::PreconditionFailed), "{number}: {claimed:?}");
    }
    assert_eq!(
        keys.write_unsent_mark(&waits.lease, 2, UnsentMark::Sending).await.unwrap(),
        NotApplied
    );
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
    assert!(matches!(claimed, ClaimResult::PreconditionFailed), "{claimed:?}");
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
