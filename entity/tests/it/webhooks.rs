//! The events of settled keys, and who sends them when.

use entity::lifecycle::{Caller, NewKey, NextRecheck, Precondition, ReservationEffect, Transition};
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::Details;
use entity::tables::webhook::{self, DeliveryOutcome, Event, EventFilter, ResendSelection};
use entity::tables::withdrawal;
use sea_orm::{ConnectionTrait as _, TransactionTrait as _};

use crate::support::{
    LONG_MS, TestDatabase, all_due, booked, change_of, confirmed, details, lease,
    locks_in_this_order, new_key, record, response, to_version, until_one_waits,
};

crate::on_both_databases![
    every_settled_key_has_its_event,
    a_later_release_may_add_columns_under_a_running_process,
    an_unclaimed_creation_is_not_booked_and_a_change_says_nothing,
    an_account_without_a_webhook_has_no_events,
    events_of_one_reservation_are_sent_one_after_the_other,
    events_of_one_order_are_sent_one_after_the_other,
    events_behind_one_that_failed_are_not_due_before_it,
    only_one_event_stays_due_behind_one_in_progress,
    an_event_that_was_not_sent_keeps_its_attempts_and_its_place,
    a_webhook_that_is_off_or_paused_gets_nothing,
    nothing_holds_back_an_event_that_is_sent_again,
    an_answer_that_comes_late_changes_nothing_that_was_decided_since,
    undelivered_events_fill_no_batch_of_the_cleanup,
    the_cleanup_finishes_an_interrupted_deletion,
    an_event_that_is_resent_during_a_sweep_stays,
];

async fn hook(fresh: &TestDatabase, account: &str) -> i64 {
    webhook::create(&fresh.db, account, "https://shop.example/", "whsec_", false).await.unwrap()
}

/// All events, oldest first.
async fn events(fresh: &TestDatabase) -> Vec<Event> {
    let mut events =
        webhook::events(&fresh.db, &EventFilter { limit: 100, ..EventFilter::default() })
            .await
            .unwrap();
    events.reverse();
    events
}

async fn types(fresh: &TestDatabase) -> Vec<String> {
    events(fresh)
        .await
        .into_iter()
        .map(|event| event.event_type.trim_start_matches("reservation.").to_owned())
        .collect()
}

async fn a_later_release_may_add_columns_under_a_running_process(fresh: TestDatabase) {
    for round in ["first_added", "second_added"] {
        let id = hook(&fresh, "local").await;
        let key = lease(&fresh.keys, &new_key(round)).await;
        fresh.keys.finalize(&key.lease, &response("x"), &booked(&key), LONG_MS).await.unwrap();
        assert_eq!(webhook::take(&fresh.db, all_due(id), 9, LONG_MS).await.unwrap().len(), 1);
        withdrawal::request(&fresh.db, &key.record, 0).await.unwrap();
        assert_eq!(withdrawal::take_due(&fresh.db, LONG_MS, 9).await.unwrap().len(), 1);
        for table in ["webhook", "webhook_event", "withdrawal", "idempotency_key", "reservation"] {
            let add = format!("ALTER TABLE {table} ADD COLUMN {round} text");
            fresh.raw.execute_unprepared(&add).await.unwrap();
        }
    }
}

async fn every_settled_key_has_its_event(fresh: TestDatabase) {
    let keys = &fresh.keys;
    hook(&fresh, "local").await;
    // The other account's event belongs to its own webhook.
    let other = hook(&fresh, "other").await;

    let request =
        serde_json::to_vec(&Details { client_reference: Some("order \"17\"".into()), ..details() })
            .unwrap();
    let created = lease(keys, &NewKey { request, ..new_key("created") }).await;
    keys.renew(&created.lease, LONG_MS).await.unwrap();
    assert_eq!(types(&fresh).await, [""; 0]);
    let ReservationEffect::Create(mut new) = booked(&created) else { unreachable!() };
    new.details.client_reference = Some("order \"17\"".into());
    keys.finalize(&created.lease, &response("x"), &ReservationEffect::Create(new), LONG_MS)
        .await
        .unwrap();
    let reservation =
        entity::tables::reservation::find(&fresh.db, "local", &created.record.reservation_id)
            .await
            .unwrap()
            .unwrap();
    let changed = lease(keys, &change_of(&reservation, "changed", to_version(1))).await;
    let mut after = reservation.clone();
    after.version = 2;
    let mut ok = (*response("x")).clone();
    ok.status = 200;
    keys.finalize(
        &changed.lease,
        &ok.clone().into(),
        &ReservationEffect::Change { after, busy_for_ms: None, is_silent: false },
        LONG_MS,
    )
    .await
    .unwrap();
    let cancelled =
        lease(keys, &change_of(&reservation, "cancelled", Precondition::Cancel { version: None }))
            .await;
    ok.status = 204;
    let cancel = ReservationEffect::Cancel { id: reservation.id.clone(), at_ms: 1 };
    keys.finalize(&cancelled.lease, &ok.clone().into(), &cancel, LONG_MS).await.unwrap();
    assert_eq!(types(&fresh).await, ["confirmed", "changed", "cancelled"]);
    let all = events(&fresh).await;
    assert!(
        all.iter().all(|event| event.client_reference.as_deref() == Some("order \"17\"")),
        "{all:?}"
    );
    assert!(
        all.iter().all(|event| event.reservation_id == reservation.id && event.webhook_id != other),
        "{all:?}"
    );
    assert_eq!(
        (&all[1].key_id, all[1].operation.as_str()),
        (&changed.record.reference, "changeReservation")
    );

    let refused = lease(keys, &new_key("refused")).await;
    ok.status = 422;
    keys.finalize(&refused.lease, &ok.into(), &ReservationEffect::Refused, LONG_MS).await.unwrap();
    // Unknown once, however often it is rechecked; then the release counts only after the final
    // check.
    let unknown = lease(keys, &new_key("unknown")).await;
    keys.mark_unknown(&unknown.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    let again = keys.take_for_recheck("again", LONG_MS, 10).await.unwrap().remove(0);
    keys.mark_unknown(&again.lease, None, NextRecheck::Counted(Some(0))).await.unwrap();
    assert_eq!(types(&fresh).await[3..], ["rejected", "outcome_unknown"]);
    let seen = record(&fresh, &unknown.record).await;
    let said =
        OperatorAction { said: "not booked".into(), reason: "r".into(), operator: "o".into() };
    keys.resolve_not_booked(&seen, Some(0), LONG_MS, &said).await.unwrap();
    let released = keys.take_final_checks(LONG_MS, 10).await.unwrap().remove(0);
    assert_eq!(types(&fresh).await.len(), 5);
    keys.confirm_absence(&released, LONG_MS).await.unwrap();
    keys.release(
        &lease(keys, &new_key("released")).await.lease,
        None,
        None,
        LONG_MS,
        Caller::HasLeft,
    )
    .await
    .unwrap();
    assert_eq!(types(&fresh).await[5..], ["not_booked", "not_booked"]);

    // A lost lease settles nothing, so it says nothing.
    let lost = lease(keys, &new_key("lost")).await;
    keys.finalize(&crate::support::stolen(&lost.lease), &response("x"), &booked(&lost), LONG_MS)
        .await
        .unwrap();
    assert_eq!(types(&fresh).await.len(), 7);
}

async fn an_unclaimed_creation_is_not_booked_and_a_change_says_nothing(fresh: TestDatabase) {
    let keys = &fresh.keys;
    let reservation = confirmed(&fresh).await;
    hook(&fresh, "local").await;
    let is_stored =
        async |reference: &str| keys.find_by_reference(reference).await.unwrap().is_some();
    for precondition in [to_version(1), Precondition::Cancel { version: None }] {
        let change = lease(keys, &change_of(&reservation, "change", precondition)).await;
        assert_eq!(
            keys.unclaim(&change.lease, Caller::HasLeft).await.unwrap(),
            Transition::Applied
        );
    }
    let request =
        serde_json::to_vec(&Details { client_reference: Some("order-17".into()), ..details() })
            .unwrap();
    let creation = lease(keys, &NewKey { request, ..new_key("creation") }).await;
    assert_eq!(
        keys.unclaim(&crate::support::stolen(&creation.lease), Caller::HasLeft).await.unwrap(),
        Transition::NotApplied
    );
    assert!(is_stored(&creation.record.reference).await && events(&fresh).await.is_empty());

    assert_eq!(keys.unclaim(&creation.lease, Caller::HasLeft).await.unwrap(), Transition::Applied);
    assert!(!is_stored(&creation.record.reference).await);
    assert_eq!(types(&fresh).await, ["not_booked"]);
    let event = events(&fresh).await.remove(0);
    assert_eq!(
        (&event.reservation_id, event.client_reference.as_deref()),
        (&creation.record.reservation_id, Some("order-17"))
    );

    // The worker still has its token, but the key is no longer its to undo.
    let unknown = lease(keys, &new_key("unknown")).await;
    keys.mark_unknown(&unknown.lease, None, NextRecheck::Counted(None)).await.unwrap();
    assert_eq!(
        keys.unclaim(&unknown.lease, Caller::HasLeft).await.unwrap(),
        Transition::NotApplied
    );
}

async fn an_account_without_a_webhook_has_no_events(fresh: TestDatabase) {
    let settle = async |name: &str| {
        let leased = lease(&fresh.keys, &new_key(name)).await;
        fresh
            .keys
            .finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS)
            .await
            .unwrap();
    };
    let other = hook(&fresh, "o'ther").await;
    settle("before").await;
    let id = hook(&fresh, "local").await;
    settle("during").await;
    assert_eq!(types(&fresh).await, ["confirmed"]);
    assert!(
        webhook::delete(&fresh.db, id).await.unwrap()
            && !webhook::delete(&fresh.db, id).await.unwrap()
    );
    settle("after").await;
    assert_eq!(types(&fresh).await, [""; 0]);
    assert_eq!(webhook::all(&fresh.db).await.unwrap().len(), 1);
    webhook::delete(&fresh.db, other).await.unwrap();
    assert!(
        hook(&fresh, "local").await > id,
        "a late answer to the deleted one would count for the new one"
    );
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn two_accounts_that_get_their_webhooks_concurrently_both_have_events() {
    let fresh = TestDatabase::postgres().await;
    fresh
        .raw
        .execute_unprepared("ALTER FUNCTION webhook_watch SET lock_timeout = '60s'")
        .await
        .unwrap();
    let first = fresh.raw.begin().await.unwrap();
    let insert = "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
         VALUES ('local', '', '', 0, 0)";
    first.execute_unprepared(insert).await.unwrap();
    let db = fresh.db.clone();
    let second = tokio::spawn(async move { webhook::create(&db, "other", "", "", false).await });
    until_one_waits(&fresh).await;
    first.commit().await.unwrap();
    second.await.unwrap().unwrap();
    for account in ["local", "other"] {
        let leased =
            lease(&fresh.keys, &NewKey { account: account.into(), ..new_key(account) }).await;
        fresh.keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    }
    assert_eq!(types(&fresh).await, ["not_booked", "not_booked"]);
}

/// Its trigger is dropped with the last webhook, so that nobody pays for it.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_webhook_that_is_made_while_the_last_one_is_deleted_has_events() {
    let fresh = TestDatabase::postgres().await;
    fresh
        .raw
        .execute_unprepared("ALTER FUNCTION webhook_watch SET lock_timeout = '60s'")
        .await
        .unwrap();
    let triggers = async || {
        let count = "SELECT 1 FROM pg_trigger WHERE tgrelid = 'idempotency_key'::regclass AND NOT tgisinternal";
        fresh.raw.execute_unprepared(count).await.unwrap().rows_affected()
    };
    assert_eq!(triggers().await, 0);
    let last = hook(&fresh, "other").await;
    assert_eq!(triggers().await, 1);
    let making = fresh.raw.begin().await.unwrap();
    let insert = "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
         VALUES ('local', '', '', 0, 0) RETURNING id";
    making.execute_unprepared(insert).await.unwrap();
    let db = fresh.db.clone();
    let deleting = tokio::spawn(async move { webhook::delete(&db, last).await });
    until_one_waits(&fresh).await;
    making.commit().await.unwrap();
    assert!(deleting.await.unwrap().unwrap());
    fresh
        .keys
        .release(
            &lease(&fresh.keys, &new_key("k")).await.lease,
            None,
            None,
            LONG_MS,
            Caller::HasLeft,
        )
        .await
        .unwrap();
    assert_eq!(types(&fresh).await, ["not_booked"]);
    let made = events(&fresh).await[0].webhook_id;
    assert!(webhook::delete(&fresh.db, made).await.unwrap());
    assert_eq!(triggers().await, 0);
}

/// The first webhook is from before the upgrade, and the second is made in the middle of it: its
/// transaction may still run the function of before.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn webhooks_go_on_after_an_upgrade() {
    const BEFORE: u32 = 14;
    let url = TestDatabase::postgres_database().await;
    let raw = sea_orm::Database::connect(&url).await.unwrap();
    migration::up_to(&raw, BEFORE).await.unwrap();
    let insert = |account| {
        format!(
            "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) \
             VALUES ('{account}', '', '', 0, 0)"
        )
    };
    raw.execute_unprepared(&insert("local")).await.unwrap();
    raw.execute_unprepared("ALTER FUNCTION webhook_watch SET lock_timeout = '60s'").await.unwrap();
    // The upgrade waits for this while it has its locks.
    let other = raw.begin().await.unwrap();
    other.execute_unprepared("ALTER FUNCTION webhook_event SET work_mem = '1MB'").await.unwrap();
    let until_so_many_wait = async |count| {
        let waits = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() \
             AND wait_event_type = 'Lock'";
        while raw.execute_unprepared(waits).await.unwrap().rows_affected() < count {}
    };
    let (upgrade, maker) = (sea_orm::Database::connect(&url).await.unwrap(), raw.clone());
    // Only the next migration: a later one locks the table too, and would hide a fault of this one.
    let upgrading = tokio::spawn(async move { migration::up_to(&upgrade, 1).await });
    until_so_many_wait(1).await;
    let making = tokio::spawn(async move { maker.execute_unprepared(&insert("other")).await });
    until_so_many_wait(2).await;
    other.rollback().await.unwrap();
    upgrading.await.unwrap().unwrap();
    making.await.unwrap().unwrap();

    let fresh = TestDatabase::connect(url, None).await;
    for account in ["local", "other"] {
        let leased =
            lease(&fresh.keys, &NewKey { account: account.into(), ..new_key(account) }).await;
        fresh.keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    }
    assert_eq!(types(&fresh).await, ["not_booked", "not_booked"]);
}

/// Logical replication copies rows, but no counters.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn a_copy_of_the_database_goes_on_with_webhooks_and_events() {
    let fresh = TestDatabase::postgres().await;
    let replicated = "SET LOCAL session_replication_role = replica; INSERT INTO webhook (id, \
         account, url, secret, allows_private, created_at_ms) OVERRIDING SYSTEM VALUE \
         VALUES (1, 'local', '', '', 0, 0), (2, 'other', '', '', 0, 0)";
    fresh.raw.execute_unprepared(replicated).await.unwrap();
    for name in ["a", "b", "c", "d"] {
        let leased = lease(&fresh.keys, &new_key(name)).await;
        fresh
            .keys
            .finalize(&leased.lease, &response("x"), &booked(&leased), LONG_MS)
            .await
            .unwrap();
        if name == "c" {
            fresh
                .raw
                .execute_unprepared("ALTER TABLE webhook_event ALTER COLUMN id RESTART")
                .await
                .unwrap();
        }
    }
    assert_eq!(types(&fresh).await.len(), 4);
    assert!(hook(&fresh, "third").await > 2);

    let reservation = confirmed(&fresh).await;
    fresh.raw.execute_unprepared("ALTER TABLE webhook_event ALTER id RESTART").await.unwrap();
    let action =
        OperatorAction { said: "refresh".into(), reason: "gone".into(), operator: "kim".into() };
    assert!(fresh.keys.follow_cancellation(&reservation, &action).await.unwrap());
}

/// Two events of one reservation and one of another, as two processes see them.
async fn events_of_one_reservation_are_sent_one_after_the_other(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    let first = lease(&fresh.keys, &new_key("a")).await;
    fresh.keys.mark_unknown(&first.lease, None, NextRecheck::Counted(None)).await.unwrap();
    fresh
        .raw
        .execute_unprepared(
            "UPDATE idempotency_key SET state = 'released', next_look_at_ms = NULL, \
             expires_at_ms = 9000000000000000",
        )
        .await
        .unwrap();
    fresh
        .keys
        .release(
            &lease(&fresh.keys, &new_key("b")).await.lease,
            None,
            None,
            LONG_MS,
            Caller::HasLeft,
        )
        .await
        .unwrap();

    let take = async || webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap();
    let answer = async |event: &Event, text: &str, next| {
        webhook::answered(&fresh.db, &[(event.clone(), text.to_owned(), next)]).await.unwrap()
    };
    let names =
        |events: &[Event]| events.iter().map(|event| event.event_type.clone()).collect::<Vec<_>>();
    let mut taken = take().await;
    taken.sort_by_key(|event| event.id);
    assert_eq!(names(&taken), ["reservation.outcome_unknown", "reservation.not_booked"]);
    assert_ne!(taken[0].reservation_id, taken[1].reservation_id);
    assert_eq!(take().await, [], "the others hold them");
    answer(&taken[0], "500", DeliveryOutcome::Again { in_ms: 0 }).await;
    let again = take().await;
    assert_eq!(
        (again.len(), again[0].id, again[0].attempts),
        (1, taken[0].id, 2),
        "the next event waits for this one"
    );
    assert_eq!(again[0].message_id(), taken[0].message_id());
    // The first attempt ends late. The second one counts.
    answer(&taken[0], "200", DeliveryOutcome::Delivered).await;
    assert_eq!(take().await, []);
    answer(&again[0], "200", DeliveryOutcome::Delivered).await;
    let next = take().await;
    assert_eq!(names(&next), ["reservation.not_booked"]);
    assert_eq!(next[0].reservation_id, taken[0].reservation_id);
    answer(&next[0], "500", DeliveryOutcome::GiveUp).await;

    let undelivered = EventFilter { undelivered: true, limit: 10, ..EventFilter::default() };
    assert_eq!(webhook::events(&fresh.db, &undelivered).await.unwrap().len(), 2);
    assert_eq!(
        webhook::send_again(&fresh.db, ResendSelection::One { id: next[0].id }).await.unwrap(),
        1
    );
    assert_eq!(take().await.len(), 1);
    assert_eq!(
        webhook::send_again(&fresh.db, ResendSelection::Since { webhook_id: id, ms_ago: LONG_MS })
            .await
            .unwrap(),
        3
    );
    assert_eq!(take().await.len(), 2, "in order again");
}

/// Each try of an order has its own reservation id.
async fn events_of_one_order_are_sent_one_after_the_other(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    for (key, order) in [("a", "order-17"), ("b", "order-17"), ("c", "order-18")] {
        let details = Details { client_reference: Some(order.into()), ..details() };
        let new = NewKey { request: serde_json::to_vec(&details).unwrap(), ..new_key(key) };
        fresh
            .keys
            .release(&lease(&fresh.keys, &new).await.lease, None, None, LONG_MS, Caller::HasLeft)
            .await
            .unwrap();
    }
    let all: Vec<_> = events(&fresh).await.iter().map(|event| event.id).collect();
    let send = async |next| {
        let taken = webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap();
        let answers: Vec<_> = taken.iter().map(|it| (it.clone(), String::new(), next)).collect();
        if !answers.is_empty() {
            webhook::answered(&fresh.db, &answers).await.unwrap();
        }
        let mut ids: Vec<_> = taken.iter().map(|event| event.id).collect();
        ids.sort_unstable();
        ids
    };
    assert_eq!(send(DeliveryOutcome::Again { in_ms: LONG_MS }).await, [all[0], all[2]]);
    assert_eq!(send(DeliveryOutcome::Delivered).await, [0; 0]);
    assert_eq!(
        webhook::send_again(&fresh.db, ResendSelection::One { id: all[1] }).await.unwrap(),
        2
    );
    assert_eq!(send(DeliveryOutcome::Delivered).await, [all[0]]);
    assert_eq!(send(DeliveryOutcome::Delivered).await, [all[1]]);
}

async fn events_behind_one_that_failed_are_not_due_before_it(fresh: TestDatabase) {
    const HOLD_MS: i64 = 30_000;
    let id = hook(&fresh, "local").await;
    for (reservation, order) in [("a", "'o'"), ("b", "NULL"), ("c", "'o'"), ("b", "NULL")] {
        let insert = format!(
            "INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
             client_reference, created_at_ms, next_attempt_at_ms) \
             VALUES ({id}, '', '', '{reservation}', '', {order}, 1, 1)"
        );
        fresh.raw.execute_unprepared(&insert).await.unwrap();
    }
    let postpone = async || {
        webhook::postpone_blocked_events(&fresh.db, all_due(id), 10, HOLD_MS).await.unwrap()
    };
    let take = async || webhook::take(&fresh.db, all_due(id), 10, HOLD_MS).await.unwrap();
    let answer = async |events: Vec<Event>, next| {
        let answers: Vec<_> = events.into_iter().map(|it| (it, String::new(), next)).collect();
        webhook::answered(&fresh.db, &answers).await.unwrap();
    };
    let first = take().await;
    assert_eq!(postpone().await, 0, "the first ones may be delivered at any moment");
    answer(first, DeliveryOutcome::Again { in_ms: 10 * HOLD_MS }).await;
    assert_eq!(postpone().await, 2);
    assert_eq!(webhook::due(&fresh.db).await.unwrap().len(), 0);
    let all = events(&fresh).await;
    for (first, behind) in [(&all[0], &all[2]), (&all[1], &all[3])] {
        assert_eq!(behind.next_attempt_at_ms, first.next_attempt_at_ms);
        assert_eq!(
            webhook::send_again(&fresh.db, ResendSelection::One { id: first.id }).await.unwrap(),
            1
        );
        for expected in [first, behind] {
            let taken = take().await;
            assert_eq!(taken.iter().map(|event| event.id).collect::<Vec<_>>(), [expected.id]);
            answer(taken, DeliveryOutcome::Delivered).await;
        }
    }
}

async fn add_events_of_one_order(fresh: &TestDatabase, webhook_id: i64, count: usize) {
    let insert = format!(
        "INSERT INTO webhook_event (webhook_id, event_type, operation, reservation_id, key_id, \
         client_reference, created_at_ms, next_attempt_at_ms, last_answer) \
         VALUES ({webhook_id}, '', '', 'a', '', 'o', 1, 1, '500');"
    );
    fresh.raw.execute_unprepared(&insert.repeat(count)).await.unwrap();
}

async fn only_one_event_stays_due_behind_one_in_progress(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    add_events_of_one_order(&fresh, id, 6).await;
    let tried = "UPDATE webhook_event SET attempts = 1 WHERE id = 4";
    fresh.raw.execute_unprepared(tried).await.unwrap();
    let postponed = webhook::postpone_blocked_events(&fresh.db, all_due(id), 10, LONG_MS).await;
    assert_eq!(postponed.unwrap(), 3);
    for expected in events(&fresh).await {
        let (_, due) = webhook::due(&fresh.db).await.unwrap().remove(0);
        let [event] = webhook::take(&fresh.db, due, 10, LONG_MS).await.unwrap().try_into().unwrap();
        assert_eq!(event.id, expected.id);
        let delivered = (event, String::new(), DeliveryOutcome::Delivered);
        webhook::answered(&fresh.db, &[delivered]).await.unwrap();
    }
}

async fn an_event_that_was_not_sent_keeps_its_attempts_and_its_place(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    add_events_of_one_order(&fresh, id, 2).await;
    let take = async || webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap();
    let [first] = take().await.try_into().unwrap();
    let unsent = (first.clone(), String::new(), DeliveryOutcome::NotSent);
    webhook::answered(&fresh.db, &[unsent]).await.unwrap();
    let [again] = take().await.try_into().unwrap();
    assert_eq!((again.id, again.attempts, again.last_answer), (first.id, 1, Some("500".into())));
}

async fn a_webhook_that_is_off_or_paused_gets_nothing(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    let settle = async |name: &str| {
        let leased = lease(&fresh.keys, &new_key(name)).await;
        fresh.keys.release(&leased.lease, None, None, LONG_MS, Caller::HasLeft).await.unwrap();
    };
    settle("a").await;
    let due = async || webhook::due(&fresh.db).await.unwrap().len();
    assert_eq!(due().await, 1);
    assert!(webhook::oldest_waiting_ms(&fresh.db).await.unwrap().is_some());
    webhook::pause(&fresh.db, id, LONG_MS).await.unwrap();
    assert_eq!(due().await, 0);
    assert_eq!(webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap(), []);
    webhook::pause(&fresh.db, id, 0).await.unwrap();
    assert_eq!(due().await, 0, "a shorter pause does not end a longer one");
    fresh.raw.execute_unprepared("UPDATE webhook SET paused_until_ms = 1").await.unwrap();
    assert_eq!(due().await, 1);
    webhook::disable(&fresh.db, id).await.unwrap();
    settle("b").await;
    assert_eq!((due().await, webhook::oldest_waiting_ms(&fresh.db).await.unwrap()), (0, None));
    assert_eq!(webhook::count_disabled(&fresh.db).await.unwrap(), 1);
    assert_eq!(
        webhook::send_again(&fresh.db, ResendSelection::Since { webhook_id: id, ms_ago: LONG_MS })
            .await
            .unwrap(),
        0
    );
    assert!(webhook::enable(&fresh.db, id).await.unwrap());
    assert_eq!((due().await, webhook::count_disabled(&fresh.db).await.unwrap()), (1, 0));
    assert_eq!(
        webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap().len(),
        2,
        "no event was lost while it was off"
    );
}

/// The receiver answered the first of two events with a long `Retry-After`, and is repaired now.
async fn nothing_holds_back_an_event_that_is_sent_again(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    let reservation = confirmed(&fresh).await;
    let change = lease(&fresh.keys, &change_of(&reservation, "b", to_version(1))).await;
    fresh.keys.mark_unknown(&change.lease, None, NextRecheck::Counted(None)).await.unwrap();
    fresh
        .raw
        .execute_unprepared(
            "UPDATE webhook_event SET created_at_ms = 1 WHERE event_type = 'reservation.confirmed'",
        )
        .await
        .unwrap();
    let mut first = webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap().remove(0);
    for again in [
        ResendSelection::One { id: events(&fresh).await[1].id },
        ResendSelection::Since { webhook_id: id, ms_ago: LONG_MS },
    ] {
        webhook::pause(&fresh.db, id, LONG_MS).await.unwrap();
        webhook::answered(
            &fresh.db,
            &[(first, "429".into(), DeliveryOutcome::Again { in_ms: LONG_MS })],
        )
        .await
        .unwrap();
        assert_eq!(webhook::send_again(&fresh.db, again).await.unwrap(), 2);
        assert_eq!(webhook::due(&fresh.db).await.unwrap().len(), 1, "the pause is over");
        first = webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap().remove(0);
        assert_eq!(first.event_type, "reservation.confirmed");
    }
}

/// An operator sends the event again, or a process of release 0.3.0 gives it up after a 410, while
/// a call is in flight.
async fn an_answer_that_comes_late_changes_nothing_that_was_decided_since(fresh: TestDatabase) {
    let id = hook(&fresh, "local").await;
    fresh
        .keys
        .release(
            &lease(&fresh.keys, &new_key("a")).await.lease,
            None,
            None,
            LONG_MS,
            Caller::HasLeft,
        )
        .await
        .unwrap();
    // The holds differ, because a test may take an event twice within a millisecond.
    let take =
        async |hold_ms| webhook::take(&fresh.db, all_due(id), 10, hold_ms).await.unwrap().remove(0);
    let answer = async |event: &Event, next| {
        webhook::answered(&fresh.db, &[(event.clone(), "x".into(), next)]).await.unwrap()
    };
    let state = async || events(&fresh).await[0].state();
    let first = take(LONG_MS).await;
    webhook::send_again(&fresh.db, ResendSelection::One { id: first.id }).await.unwrap();
    let second = take(2 * LONG_MS).await;
    assert_eq!((first.attempts, second.attempts), (1, 1));
    answer(&first, DeliveryOutcome::Delivered).await;
    assert_eq!(state().await, "waiting", "the second call may fail");
    fresh
        .raw
        .execute_unprepared("UPDATE webhook_event SET next_attempt_at_ms = NULL")
        .await
        .unwrap();
    answer(&second, DeliveryOutcome::Again { in_ms: 0 }).await;
    assert_eq!(state().await, "given up");
    answer(&second, DeliveryOutcome::Delivered).await;
    assert_eq!(state().await, "delivered");
}

/// Calls end in any order, and an operator may send all events again meanwhile. Each changes
/// several rows.
#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn events_are_locked_in_the_order_of_their_ids() {
    let fresh = TestDatabase::postgres().await;
    let id = hook(&fresh, "local").await;
    for name in ["a", "b"] {
        fresh
            .keys
            .release(
                &lease(&fresh.keys, &new_key(name)).await.lease,
                None,
                None,
                LONG_MS,
                Caller::HasLeft,
            )
            .await
            .unwrap();
    }
    let mut taken = webhook::take(&fresh.db, all_due(id), 10, LONG_MS).await.unwrap();
    taken.sort_by_key(|event| event.id);
    let rows = [&taken[0], &taken[1]].map(|event| format!("webhook_event WHERE id = {}", event.id));
    let rows = rows.each_ref().map(String::as_str);
    // In the table, the first row now appears behind the second.
    let later = format!(
        "UPDATE webhook_event SET next_attempt_at_ms = next_attempt_at_ms + 1 WHERE id = {}",
        taken[0].id
    );
    let answers: Vec<_> = taken
        .into_iter()
        .rev()
        .map(|event| (event, String::new(), DeliveryOutcome::GiveUp))
        .collect();

    let db = fresh.db.clone();
    // It waits for a second at most, so it may fail.
    let _ =
        locks_in_this_order(&fresh, rows, async move { webhook::answered(&db, &answers).await })
            .await;
    fresh.raw.execute_unprepared(&later).await.unwrap();
    let (db, again) =
        (fresh.db.clone(), ResendSelection::Since { webhook_id: id, ms_ago: LONG_MS });
    assert_eq!(
        locks_in_this_order(&fresh, rows, async move { webhook::send_again(&db, again).await })
            .await
            .unwrap(),
        2
    );
    fresh.raw.execute_unprepared(&later).await.unwrap();
    let db = fresh.db.clone();
    assert!(
        locks_in_this_order(&fresh, rows, async move { webhook::delete(&db, id).await })
            .await
            .unwrap()
    );
}

/// Adds one event per age in days, to a new webhook. All of them wait.
async fn add_aged_events(fresh: &TestDatabase, ages: &[i64]) {
    hook(fresh, "local").await;
    for (number, days) in ages.iter().enumerate() {
        let key = lease(&fresh.keys, &new_key(&number.to_string())).await;
        fresh.keys.finalize(&key.lease, &response("x"), &booked(&key), LONG_MS).await.unwrap();
        let age = format!(
            "UPDATE webhook_event SET created_at_ms = created_at_ms - {} \
             WHERE id = (SELECT max(id) FROM webhook_event)",
            days * 86_400_000
        );
        fresh.raw.execute_unprepared(&age).await.unwrap();
    }
}

const DELIVER: &str = "UPDATE webhook_event SET next_attempt_at_ms = NULL, delivered_at_ms = 1";

async fn undelivered_events_fill_no_batch_of_the_cleanup(fresh: TestDatabase) {
    add_aged_events(&fresh, &[400, 400, 9, 400, 9, 9, 1]).await;
    let settle = format!(
        "{DELIVER} WHERE id IN (3, 5, 6, 7); \
         UPDATE webhook_event SET next_attempt_at_ms = NULL WHERE id = 2"
    );
    fresh.raw.execute_unprepared(&settle).await.unwrap();
    for deleted in [2, 1, 0] {
        assert_eq!(webhook::delete_obsolete_events(&fresh.db, 2).await.unwrap(), deleted);
    }
    assert_eq!(Vec::from_iter(events(&fresh).await.iter().map(|event| event.id)), [1, 2, 4, 7]);
}

async fn the_cleanup_finishes_an_interrupted_deletion(fresh: TestDatabase) {
    for _ in 0..3 {
        hook(&fresh, "local").await;
    }
    add_aged_events(&fresh, &[0, 0, 0]).await;
    let interrupt = "UPDATE webhook_event SET next_attempt_at_ms = NULL WHERE id <= 4; \
         DELETE FROM webhook WHERE id IN (2, 4)";
    fresh.raw.execute_unprepared(interrupt).await.unwrap();
    for deleted in [2, 2, 1, 1, 0] {
        assert_eq!(webhook::delete_obsolete_events(&fresh.db, 2).await.unwrap(), deleted);
    }
    assert_eq!(events(&fresh).await.len(), 6, "the other webhooks keep theirs");
}

async fn an_event_that_is_resent_during_a_sweep_stays(fresh: TestDatabase) {
    add_aged_events(&fresh, &[9]).await;
    fresh.raw.execute_unprepared(DELIVER).await.unwrap();
    let resend = fresh.raw.begin().await.unwrap();
    let make_due = "UPDATE webhook_event SET next_attempt_at_ms = 1, delivered_at_ms = NULL";
    resend.execute_unprepared(make_due).await.unwrap();
    if fresh.raw.get_database_backend() == sea_orm::DatabaseBackend::Postgres {
        // This lets the read pass and holds the delete back, as SQLite's write lock does.
        resend.execute_unprepared("LOCK webhook_event IN EXCLUSIVE MODE").await.unwrap();
    }
    let (deleted, ()) = tokio::join!(webhook::delete_obsolete_events(&fresh.db, 10), async {
        until_one_waits(&fresh).await;
        resend.commit().await.unwrap();
    });
    assert_eq!((deleted.unwrap(), events(&fresh).await.len()), (0, 1));
}
