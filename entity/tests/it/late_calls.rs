//! Which crashed calls count as having begun later.

use entity::lifecycle::{CallsAnswered, LateCallDelay};
use entity::tables::waiting_key;
use sea_orm::ConnectionTrait as _;

use crate::on_both_databases;
use crate::support::{LONG_MS, TestDatabase, lease, new_key, record};

on_both_databases!(a_crashed_call_gets_the_delay_unless_its_key_waits_for_approval);

const DELAY: LateCallDelay =
    LateCallDelay { delay_ms: 240_000, creation_from_age_ms: 0, change_from_age_ms: 0 };

async fn a_crashed_call_gets_the_delay_unless_its_key_waits_for_approval(fresh: TestDatabase) {
    let keys = fresh.keys.clone();
    keys.set_crash_delay(DELAY);
    for (name, waits, delay_ms) in [("unseen", false, DELAY.delay_ms), ("pending", true, 0)] {
        let leased = lease(&keys, &new_key(name)).await;
        if waits {
            let row = waiting_key::Model {
                digest: leased.record.digest.as_bytes().to_vec(),
                reference: leased.record.reference.clone(),
                booking_id: "BK-1".into(),
                since_ms: 0,
                slow_from_ms: 0,
                list_at_ms: 0,
                answered_until_ms: None,
                absent_since_ms: None,
                withdrawn_at_ms: None,
                refused_wish_ms: None,
                adjusted: None,
            };
            keys.store_approval_row(&leased.lease, row, None, CallsAnswered::All).await.unwrap();
        }
        let crash = "UPDATE idempotency_key SET lease_until_ms = created_at_ms";
        fresh.raw.execute_unprepared(crash).await.unwrap();
        let seen = record(&fresh, &leased.record).await;
        let taken = keys.lease_now(&seen, "next".into(), LONG_MS).await.unwrap().unwrap();
        assert_eq!(taken.record.maybe_sent_until_ms, Some(seen.created_at_ms + delay_ms), "{name}");
    }
}
