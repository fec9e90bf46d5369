//! Changes of a reservation: one at a time, and only of the version that the caller saw.

use crate::support::{
    LONG_MS, TestDatabase, change_of, claim, confirmed, lease, response, stolen, to_version,
};
use entity::lifecycle::{Caller, ClaimResult, Precondition, ReservationEffect, Transition};
use entity::tables::change_history;
use entity::tables::reservation::{self, Reservation, Status};

crate::on_both_databases![
    a_reservation_has_one_unsettled_change_and_only_of_its_version,
    a_change_that_could_be_undone_keeps_the_reservation_busy,
    only_the_worker_of_an_unsettled_change_forgets_an_overwritten_edit
];

async fn a_reservation_has_one_unsettled_change_and_only_of_its_version(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = confirmed(&fresh).await;
    let leased = lease(keys, &change_of(&before, "c1", to_version(1))).await;
    assert!(matches!(
        claim(keys, &change_of(&before, "c2", to_version(1))).await,
        ClaimResult::PreconditionFailed
    ));
    assert!(matches!(
        claim(keys, &change_of(&before, &before.id, Precondition::Cancel { version: None })).await,
        ClaimResult::PreconditionFailed
    ));
    let unsettled = keys.find_unsettled_change(&before.id).await.unwrap().unwrap();
    assert_eq!(unsettled.reference, leased.record.reference);

    let after = Reservation { version: 2, ..before.clone() };
    let effect = ReservationEffect::Change { after, busy_for_ms: None, is_silent: false };
    assert_eq!(
        keys.finalize(&leased.lease, &response("y"), &effect, LONG_MS).await.unwrap(),
        Transition::Applied
    );
    assert!(matches!(
        claim(keys, &change_of(&before, "c3", to_version(1))).await,
        ClaimResult::PreconditionFailed
    ));
    let leased = lease(keys, &change_of(&before, "c3", to_version(2))).await;
    keys.unclaim(&leased.lease, Caller::HasLeft).await.unwrap();

    assert!(matches!(
        claim(keys, &change_of(&before, &before.id, Precondition::Cancel { version: Some(1) }))
            .await,
        ClaimResult::PreconditionFailed
    ));
    let cancellation =
        lease(keys, &change_of(&before, &before.id, Precondition::Cancel { version: Some(2) }))
            .await;
    let effect = ReservationEffect::Cancel {
        id: before.id.clone(),
        at_ms: cancellation.record.created_at_ms,
    };
    assert_eq!(
        keys.finalize(&cancellation.lease, &response("z"), &effect, LONG_MS).await.unwrap(),
        Transition::Applied
    );
    let cancelled = reservation::find(db, "local", &before.id).await.unwrap().unwrap();
    assert_eq!((cancelled.status, cancelled.version), (Status::Cancelled, 3));
    assert!(matches!(
        claim(keys, &change_of(&before, "c4", to_version(3))).await,
        ClaimResult::PreconditionFailed
    ));
}

async fn a_change_that_could_be_undone_keeps_the_reservation_busy(fresh: TestDatabase) {
    let (db, keys) = (&fresh.db, &fresh.keys);
    let before = confirmed(&fresh).await;
    let leased = lease(keys, &change_of(&before, "c1", to_version(1))).await;
    let effect = ReservationEffect::Change {
        after: Reservation { version: 2, ..before.clone() },
        busy_for_ms: Some(LONG_MS),
        is_silent: false,
    };
    keys.finalize(&leased.lease, &response("y"), &effect, LONG_MS).await.unwrap();
    assert!(matches!(
        claim(keys, &change_of(&before, "c2", to_version(2))).await,
        ClaimResult::PreconditionFailed
    ));
    let busy = reservation::find(db, "local", &before.id).await.unwrap().unwrap();
    assert!((1..=LONG_MS).contains(&busy.busy_for_ms.unwrap()));
}

async fn only_the_worker_of_an_unsettled_change_forgets_an_overwritten_edit(fresh: TestDatabase) {
    let before = confirmed(&fresh).await;
    let ours = lease(&fresh.keys, &change_of(&before, "c1", to_version(1))).await.lease;
    let forgets = async |lease| {
        change_history::store_overwritten_edit(&fresh.db, &before.id).await.unwrap();
        change_history::clear_overwritten_edit(&fresh.db, &before.id, &lease).await.unwrap();
        !change_history::of(&fresh.db, &before.id).await.unwrap().overwrote_staff_edit()
    };
    assert!(forgets(ours.clone()).await);
    assert!(!forgets(stolen(&ours)).await);
    fresh.keys.finalize(&ours, &response("y"), &ReservationEffect::Refused, LONG_MS).await.unwrap();
    assert!(!forgets(ours).await);
}
