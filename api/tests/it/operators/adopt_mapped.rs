//! Adoption through a mapping, which shows neither the item nor the guest.

use super::adopt_list::{command, ensure, expect, forget_all};
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms, ScriptedAction};
use crate::support::service::{Exit, Setup};

tests!(sqlite [
    omitted_times_come_from_the_lookup_and_the_note_does_not,
    omitted_times_come_from_the_parked_request,
    a_search_by_period_asks_for_the_start,
    a_pending_booking_is_adopted_after_its_approval,
    a_reused_booking_id_is_adopted,
    a_hash_gets_a_new_id_and_its_booking_no_second_reservation,
    each_row_that_is_not_adopted_shows_its_hash,
    a_hash_that_looks_like_a_uuid_is_looked_up,
    an_item_that_the_mapping_lacks_gives_a_warning,
    a_removed_item_is_adopted,
]);

pub(super) const START: &str = "2099-01-05T10:00:00Z";
const BY_PERIOD: (&str, &str) =
    ("query.reference", "query.from = '= window.start'\nquery.reference");
const HASHED: (&str, &str) =
    ("[create]", "[reference]\nalphabet = 'abcdefghijklmnop'\nlength = 16\n[create]");

/// The booking of one order.
pub(super) struct Booked<'a> {
    case: &'a Case,
    pub(super) rooms: Rooms,
    pub(super) service: Service,
    pub(super) id: String,
}

pub(super) fn order() -> Value {
    json!({
        "item_code": "ROOM", "quantity": 2, "reserved_by": "taro", "client_reference": "17",
        "starts_at": START, "ends_at": "2099-01-05T11:00:00Z"
    })
}

/// Each edit replaces a part of the usual mapping.
pub(super) fn write_mapping(case: &Case, edits: &[(&str, &str)]) {
    let mapping = edits.iter().fold(MAPPING.to_owned(), |text, (old, new)| text.replace(old, new));
    std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
}

impl<'a> Booked<'a> {
    async fn with(case: &'a Case, edits: &[(&str, &str)]) -> Self {
        Self::for_order(case, edits, &order()).await
    }

    pub(super) async fn for_order(case: &'a Case, edits: &[(&str, &str)], order: &Value) -> Self {
        write_mapping(case, edits);
        let rooms = Rooms::start().await;
        rooms
            .on("POST", ScriptedAction::Set(json!({"state": "booked", "note": "made by the API"})));
        let service = rooms.program(case, "api").set("BOOKING_TIMEOUT", "20s").start().await;
        let id = ensure(&service, order).await.id();
        Self { case, rooms, service, id }
    }

    pub(super) async fn and_lost(case: &'a Case, edits: &[(&str, &str)]) -> Self {
        let booked = Self::with(case, edits).await;
        forget_all(case).await;
        booked
    }

    pub(super) fn ctl(&self) -> Setup {
        self.rooms.program(self.case, "reservation-ctl").set("BOOKING_TIMEOUT", "20s")
    }

    pub(super) async fn adopt(&self, reference_and_flags: &str) -> Exit {
        let line = format!(
            "keys adopt {reference_and_flags} --booking-id 0 --account local --client-reference 17 \
             --item-code ROOM --quantity 2 --reserved-by taro --reason restored"
        );
        self.ctl().arguments(line.split(' ')).run().await
    }

    pub(super) async fn adopt_by_list(&self) -> Exit {
        let rest = format!(",item_code,reserved_by\n{},17,ROOM,taro", self.id);
        command(self.case, self.ctl(), &rest, "--account local --apply --reason r").run().await
    }

    /// Expects that the order gets its whole reservation, and books nothing.
    pub(super) async fn expect_restored(&self) {
        let stored = ensure(&self.service, &order()).await.json();
        assert_eq!(changed(&stored, order()), stored);
        assert_eq!((&stored["note"], self.rooms.calls("POST")), (&Value::Null, 1));
    }
}

async fn omitted_times_come_from_the_lookup_and_the_note_does_not(case: &Case) {
    let lost = Booked::and_lost(case, &[]).await;
    lost.adopt(&lost.id).await.expect_success();
    lost.expect_restored().await;
    for (times, status) in [
        (json!({"starts_at": null, "ends_at": null}), 200),
        (json!({"starts_at": "2099-01-05T09:00:00Z"}), 422),
        (json!({"ends_at": "2099-01-05T12:00:00Z"}), 422),
    ] {
        assert_eq!(ensure(&lost.service, &changed(&order(), times)).await.status, status);
    }
}

async fn omitted_times_come_from_the_parked_request(case: &Case) {
    let booked = Booked::with(case, &[BY_PERIOD]).await;
    super::adopt::restore_as_released(case).await;
    let park = "UPDATE idempotency_key SET state = 'outcome_unknown', expires_at_ms = NULL, parked_at_ms = 1";
    case.database.execute(park).await;
    booked.adopt(&booked.id).await.expect_success();
    booked.expect_restored().await;
}

async fn a_search_by_period_asks_for_the_start(case: &Case) {
    let lost = Booked::and_lost(case, &[BY_PERIOD]).await;
    expect(&lost.adopt(&lost.id).await, 1, &["add the booking's --starts-at"]);
    expect(&lost.adopt_by_list().await, 1, &["fill in starts_at"]);
    let wrong = lost.adopt(&format!("{} --starts-at 2099-01-05T09:00:00Z", lost.id)).await;
    expect(&wrong, 1, &["another starts_at"]);
    lost.adopt(&format!("{} --starts-at {START}", lost.id)).await.expect_success();
    lost.expect_restored().await;
}

async fn a_pending_booking_is_adopted_after_its_approval(case: &Case) {
    let lost = Booked::and_lost(case, &[]).await;
    lost.rooms.decide(0, "pending");
    for refused in [lost.adopt(&lost.id).await, lost.adopt_by_list().await] {
        expect(&refused, 1, &["waits for approval", "not even a cancellation"]);
        expect(&refused, 1, &["swapped its room", "pretix order is unpaid"]);
    }
    lost.rooms.decide(0, "booked");
    lost.adopt_by_list().await.expect_success();
    lost.expect_restored().await;
}

async fn a_reused_booking_id_is_adopted(case: &Case) {
    let older = Booked::with(case, &[]).await;
    case.database
        .execute("DELETE FROM idempotency_key; UPDATE reservation SET client_reference = '16'")
        .await;
    let newer = uuid::Uuid::now_v7().to_string();
    older.rooms.set(0, json!({"reference": newer}));
    older.adopt(&newer).await.expect_success();
    older.expect_restored().await;
}

async fn a_hash_gets_a_new_id_and_its_booking_no_second_reservation(case: &Case) {
    let lost = Booked::and_lost(case, &[HASHED]).await;
    let hash = lost.rooms.state().rows[0]["reference"].as_str().unwrap().to_owned();
    let adopted = lost.adopt(&hash).await;
    expect(&adopted, 0, &["this reservation gets a new one"]);
    expect(
        &lost.adopt_by_list().await,
        1,
        &["another reservation has this booking", &adopted.stdout[..36]],
    );
    lost.expect_restored().await;
}

async fn each_row_that_is_not_adopted_shows_its_hash(case: &Case) {
    let lost = Booked::and_lost(case, &[HASHED]).await;
    let hash = lost.rooms.state().rows[0]["reference"].as_str().unwrap().to_owned();
    for (state, number, result) in [
        ("booked", "17.0", "line 2  refused"),
        ("pending", "17", "refused"),
        ("unreadable", "17", "no answer"),
        ("cancelled", "17", "no booking"),
    ] {
        lost.rooms.decide(0, state);
        let rest = format!(",item_code,reserved_by\n{},{number},ROOM,taro", lost.id);
        let printed = command(case, lost.ctl(), &rest, "--account local").run().await.stdout;
        let row = printed.lines().next().unwrap();
        assert!(row.contains(result) && row.ends_with(&format!("reference is {hash}")), "{row}");
    }
}

async fn a_hash_that_looks_like_a_uuid_is_looked_up(case: &Case) {
    let form = "[reference]\nalphabet = '0123456789abcdef'\nlength = 32\n[create]";
    let lost = Booked::and_lost(case, &[("[create]", form)]).await;
    let hash = lost.rooms.state().rows[0]["reference"].as_str().unwrap().to_owned();
    expect(&lost.ctl().arguments(["keys", "lookup", &hash]).run().await, 0, &["booked as 0"]);
}

async fn an_item_that_the_mapping_lacks_gives_a_warning(case: &Case) {
    let order = changed(&order(), json!({"item_code": "0101"}));
    let lost = Booked::for_order(case, &[("items.ROOM", "items.0101")], &order).await;
    forget_all(case).await;
    let adopt = |item: &str, flags| {
        let rest = format!(",item_code,reserved_by\n{},17,{item},taro", lost.id);
        command(case, lost.ctl(), &rest, flags).run()
    };
    let warning = "BOOKING_MAPPING has no item `101`";
    expect(&adopt("101", "--account local").await, 0, &[warning, "1 would be adopted"]);
    let corrected = adopt("0101", "--account local --apply --reason r").await;
    assert!(!corrected.expect_success().stderr.contains("no item"), "{corrected:?}");
    assert_eq!((ensure(&lost.service, &order).await.status, lost.rooms.calls("POST")), (200, 1));
}

async fn a_removed_item_is_adopted(case: &Case) {
    let lost = Booked::and_lost(case, &[]).await;
    write_mapping(case, &[("items.ROOM", "items.HALL")]);
    expect(&lost.adopt_by_list().await, 0, &["1 adopted"]);
    lost.expect_restored().await;
}
