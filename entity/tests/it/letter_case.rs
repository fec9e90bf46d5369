//! A UUID in both letter cases: races that only a statement can lose.

use std::assert_matches;

use crate::on_both_databases;
use crate::orders::{claim_during, order};
use crate::support::{LONG_MS, TestDatabase, claim, lease, new_key};
use entity::key::{KeyDigests, Operation};
use entity::lifecycle::{Caller, ClaimResult, LeaseOrigin, NewKey, OrderId};
use sea_orm::ConnectionTrait as _;

on_both_databases!(
    both_spellings_in_one_batch_get_one_lease,
    of_two_released_spellings_one_is_claimed,
    a_closing_stores_both_spellings,
    a_released_order_is_not_claimed_if_its_other_case_is_closed_or_booked,
);

const SMALL: &str = "8e03978e-40d5-43e8-bc93-6894a57f9324";
const CAPITALS: &str = "8E03978E-40D5-43E8-BC93-6894A57F9324";

fn uuid_key(key: &str) -> NewKey {
    NewKey {
        other_case: KeyDigests::of("local", Operation::Create, key).other_case,
        ..new_key(key)
    }
}

fn uuid_order(number: &str) -> NewKey {
    NewKey { other_case: KeyDigests::of_order("local", number).other_case, ..order(number) }
}

fn order_id(number: &str) -> OrderId {
    OrderId { account: "local".into(), number: number.into() }
}

fn insert_reservation_sql(number: &str) -> String {
    format!(
        "INSERT INTO reservation (id, account, status, item_code, quantity, reserved_by, \
         booking_id, created_at_ms, updated_at_ms, client_reference) \
         VALUES ('1', 'local', 'confirmed', 'ROOM', 1, 'taro', 'b', 1, 1, '{number}')"
    )
}

/// The first claim goes alone, and the others share the next statement.
async fn both_spellings_in_one_batch_get_one_lease(fresh: TestDatabase) {
    let new = [new_key("first"), uuid_key(SMALL), uuid_key(CAPITALS), uuid_key(SMALL)];
    let claimed =
        futures_util::future::join_all(new.iter().map(|new| claim(&fresh.keys, new))).await;
    let leases = claimed[1..].iter().filter(|result| matches!(result, ClaimResult::Leased(_)));
    assert_eq!(leases.count(), 1, "{claimed:?}");
}

/// Releases up to 0.17.0 have stored both.
async fn of_two_released_spellings_one_is_claimed(fresh: TestDatabase) {
    let keys = &fresh.keys;
    for round in 0..10 {
        let spellings = [SMALL, CAPITALS].map(|uuid| format!("{round}{}", &uuid[1..]));
        for key in &spellings {
            let leased = lease(keys, &new_key(key)).await;
            keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
        }
        let [one, other] = spellings.map(|key| uuid_key(&key));
        let claimed = <[_; 2]>::from(tokio::join!(claim(keys, &one), claim(keys, &other)));
        let leases = claimed.iter().filter(|result| matches!(result, ClaimResult::Leased(_)));
        assert_eq!(leases.count(), 1, "{claimed:?}");
    }
}

/// Releases up to 0.17.0 read only the row of the spelling that they get.
async fn a_closing_stores_both_spellings(fresh: TestDatabase) {
    assert_eq!(fresh.keys.close_order(&order_id(SMALL), 0).await.unwrap().len(), 2);
    for number in [SMALL, CAPITALS] {
        let row = fresh.keys.closed_order(&order_id(number)).await.unwrap();
        assert_eq!(row.unwrap().client_reference, number);
    }
}

async fn a_released_order_is_not_claimed_if_its_other_case_is_closed_or_booked(
    fresh: TestDatabase,
) {
    let keys = &fresh.keys;
    let leased = lease(keys, &uuid_order(SMALL)).await;
    keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    keys.close_order(&order_id(SMALL), 0).await.unwrap();
    for history in [
        // Releases up to 0.17.0 closed one spelling.
        format!("DELETE FROM closed_order WHERE client_reference = '{SMALL}'"),
        format!("DELETE FROM closed_order; {}", insert_reservation_sql(CAPITALS)),
    ] {
        fresh.raw.execute_unprepared(&history).await.unwrap();
        for number in [SMALL, CAPITALS] {
            let claimed = claim(keys, &uuid_order(number)).await;
            assert!(matches!(claimed, ClaimResult::PreconditionFailed), "{history}: {claimed:?}");
        }
    }
    fresh.raw.execute_unprepared("DELETE FROM reservation").await.unwrap();
    let again = lease(keys, &uuid_order(CAPITALS)).await;
    assert_eq!(
        (again.origin, again.lease.digest),
        (LeaseOrigin::AfterRelease, leased.lease.digest)
    );
}

/// The statement of the claim began before the claim of the other spelling committed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_claim_sees_the_other_case_that_commits_meanwhile() {
    for fresh in
        [TestDatabase::postgres().await, TestDatabase::postgres_with_shared_sessions().await]
    {
        lease(&fresh.keys, &new_key("stand-in")).await;
        let [small, capitals] = [SMALL, CAPITALS].map(|key| new_key(key).digest);
        let claim_capitals = format!(
            "UPDATE idempotency_key SET digest = '\\x{capitals}' \
             WHERE key_is_free('\\x{capitals}', '\\x{small}')"
        );
        let claimed = claim_during(&fresh, &claim_capitals, uuid_key(SMALL)).await;
        assert_matches!(claimed, ClaimResult::InProgress(_));
    }
}

/// The statement of the claim does not see the new reservation, and no key is in its way any more.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn an_order_whose_other_case_is_booked_and_deleted_during_a_claim_is_not_claimed() {
    let fresh = TestDatabase::postgres().await;
    let capitals = lease(&fresh.keys, &uuid_order(CAPITALS)).await.lease.digest;
    let small = order(SMALL).digest;
    let book_and_delete = format!(
        "SELECT key_is_free('\\x{capitals}', '\\x{small}'); DELETE FROM idempotency_key; {}",
        insert_reservation_sql(CAPITALS)
    );
    let claimed = claim_during(&fresh, &book_and_delete, uuid_order(SMALL)).await;
    assert!(!matches!(claimed, ClaimResult::Leased(_)), "{claimed:?}");
}
