//! `bookings adopt`, and what both commands do with an order number.

use crate::support::prelude::*;
use crate::support::service::{Exit, Setup};

tests!(
    both [
        a_list_is_previewed_adopted_and_skipped,
        a_repetition_adds_only_a_missing_order_number,
        five_hundred_bookings_take_one_command_also_after_a_kill: "slow",
    ]
    sqlite [
        a_wrong_row_is_refused_and_the_next_is_adopted,
        an_erased_guest_is_adopted_only_without_the_name,
        a_changed_booking_is_followed_and_its_order_still_gets_200,
        other_uses_of_a_number_are_warnings,
        a_failed_lookup_is_no_answer_and_ten_end_the_run,
        a_list_needs_lookups_and_keeps_to_the_rate,
        the_preview_of_one_booking_shows_its_guest_and_order,
    ]
);

pub(super) const APPLY: &str = "--account local --apply --reason restored";

pub(super) fn order(case: &Case, number: &str) -> Value {
    changed(&case.body(), json!({"client_reference": number}))
}

pub(super) async fn ensure(service: &Service, order: &Value) -> Reply {
    service.request("POST", "/reservations/ensure").json(order).unchecked().await
}

async fn cancel_order(service: &Service, number: &str) {
    let body = json!({"client_reference": number});
    service.request("POST", "/reservations/cancel").json(&body).await.expect_no_content();
}

/// Leaves the database as a backup from before all bookings has it.
pub(super) async fn forget_all(case: &Case) {
    case.database.execute("DELETE FROM idempotency_key; DELETE FROM reservation").await;
}

async fn ensure_all(service: &Service, orders: &[Value]) -> Vec<String> {
    let mut ids = Vec::new();
    for some in orders.chunks(20) {
        ids.extend(together(some.iter().map(async |it| ensure(service, it).await.id())).await);
    }
    ids
}

/// Books these orders, and forgets them. Returns their ids.
pub(super) async fn lose(case: &Case, service: &Service, orders: &[Value]) -> Vec<String> {
    let ids = ensure_all(service, orders).await;
    forget_all(case).await;
    ids
}

/// `rest` continues the header after its two required columns.
pub(super) fn command(case: &Case, setup: Setup, rest: &str, flags: &str) -> Setup {
    command_for_text(case, setup, &format!("id,client_reference{rest}"), flags)
}

/// The command tells CSV from JSON by the text.
pub(super) fn command_for_text(case: &Case, setup: Setup, list: &str, flags: &str) -> Setup {
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    setup.arguments(format!("bookings adopt list.csv {flags}").split(' '))
}

pub(super) async fn adopt(case: &Case, upstream: &Upstream, rest: &str) -> Exit {
    command(case, case.jobs(upstream), rest, APPLY).run().await
}

#[track_caller]
pub(super) fn expect(exit: &Exit, status: i32, parts: &[&str]) {
    let text = format!("{}{}", exit.stdout, exit.stderr);
    assert!(exit.status == Some(status) && parts.iter().all(|it| text.contains(it)), "{exit:#?}");
}

pub(super) async fn stored(case: &Case) -> i64 {
    case.database.number("SELECT count(*) AS n FROM reservation").await
}

async fn a_list_is_previewed_adopted_and_skipped(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let gone = ensure(&service, &order(case, "gone")).await.id();
    service.delete(&gone).await.expect_no_content();
    let orders = [order(case, "007")];
    let id = lose(case, &service, &orders).await.remove(0);
    let writes = || upstream.request_count() - upstream.requests("GET").len();
    let (rows, writes_before) = (format!("\n{id},007\n{gone},gone"), writes());

    let preview =
        command(case, case.jobs(&upstream), &rows, "--account lokal --reason r").run().await;
    expect(&preview, 0, &["would be adopted  007  hanako", "does not show the account lokal"]);
    let booking = upstream.bookings().remove(1).booking_id;
    let one =
        format!("keys adopt {id} --booking-id {booking} --account lokal --reason r --dry-run");
    let preview = case.jobs(&upstream).arguments(one.split(' ')).run().await;
    expect(&preview, 0, &["the account lokal"]);
    assert_eq!(stored(case).await, 0);
    let applied = adopt(case, &upstream, &rows).await;
    expect(&applied, 0, &["1 adopted, 0 skipped, 1 no booking, 0 no answer, 0 refused"]);
    assert_eq!(applied.stderr, "");
    let again = ensure(&service, &orders[0]).await;
    assert_eq!((again.status, again.id()), (200, id.clone()));
    let other_values = format!(",reserved_by,quantity\n{id},007,taro,9");
    expect(&adopt(case, &upstream, &other_values).await, 0, &["0 adopted, 1 skipped"]);
    assert_eq!((writes(), case.database.rows_with("restored").await), (writes_before, 1));
}

async fn the_preview_of_one_booking_shows_its_guest_and_order(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = lose(case, &service, &[order(case, "17")]).await.remove(0);
    let booking = upstream.bookings().remove(0).booking_id;
    for (flags, said) in [
        ("--dry-run", "ITEM-0, for hanako, with no order number\n"),
        ("--dry-run --client-reference 17", "ITEM-0, for hanako, with the order 17\n"),
        ("--client-reference 17", "is a confirmed reservation of local: 1 ITEM-0\n"),
    ] {
        let line = format!("keys adopt {id} --booking-id {booking} --account local --reason r");
        let arguments = line.split(' ').chain(flags.split(' '));
        expect(&case.jobs(&upstream).arguments(arguments).run().await, 0, &[said]);
    }
}

async fn a_repetition_adds_only_a_missing_order_number(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let orders = [order(case, "17")];
    let id = lose(case, &service, &orders).await.remove(0);
    expect(&adopt(case, &upstream, &format!("\n{id},")).await, 0, &["(no order number)"]);
    let booking = upstream.bookings().remove(0).booking_id;
    let repeat = async |booking: &str, account: &str, number: &str| {
        let flags =
            format!("--booking-id {booking} --account {account} --client-reference {number}");
        case.jobs(&upstream)
            .arguments(format!("keys adopt {id} {flags} --reason r").split(' '))
            .run()
            .await
    };
    expect(&repeat(&booking, "other", "17").await, 1, &["made for the account local"]);
    expect(&repeat("BK-typo", "local", "17").await, 1, &["has the booking"]);

    upstream.on_change([vec![Barrier("change"), Answer]]);
    let change = service.patch(&id, &case.key(), "*", &json!({"note": "cot"})).in_flight();
    eventually("the change is sent", async || upstream.requests("PATCH").pop()).await;
    expect(&repeat(&booking, "local", "17").await, 1, &["being changed"]);
    upstream.open_barrier("change");
    let before = change.await.unwrap();

    expect(&repeat(&booking, "local", "17").await, 0, &["is a reservation of the order 17"]);
    expect(&repeat(&booking, "local", "18").await, 1, &["another order number: 17"]);
    let after = ensure(&service, &orders[0]).await;
    assert!(after.status == 200 && after.etag() != before.etag(), "{after:?}");
    let more = changed(&orders[0], json!({"quantity": 2}));
    ensure(&service, &more).await.expect_problem(422, "reference-reused");
    assert_eq!(case.database.rows_with("order number added").await, 1);
    cancel_order(&service, "17").await;
    assert_eq!(Vec::from_iter(upstream.bookings().iter().map(|it| it.cancelled)), [true]);
}

async fn five_hundred_bookings_take_one_command_also_after_a_kill(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let orders = Vec::from_iter((1..=500).map(|number| order(case, &number.to_string())));
    let ids = lose(case, &service, &orders).await;
    let rows =
        String::from_iter(ids.iter().zip(1..).map(|(id, number)| format!("\n{id},{number}")));
    let slow = command(case, case.jobs(&upstream).set("BOOKING_RATE", "4/s"), &rows, APPLY).spawn();
    eventually("a row is printed", async || slow.output().contains("adopted").then_some(())).await;
    slow.kill_9();
    assert!((1..500).contains(&stored(case).await));

    adopt(case, &upstream, &rows).await.expect_success();
    assert_eq!(ensure_all(&service, &orders).await, ids);
    assert_eq!((upstream.bookings().len(), case.database.rows_with("restored").await), (500, 500));
}

async fn a_wrong_row_is_refused_and_the_next_is_adopted(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ids = lose(case, &service, &["1", "2", "3"].map(|number| order(case, number))).await;
    let [twice, shifted, right] = &ids[..] else { unreachable!() };
    let numbered = ensure(&service, &order(case, "4")).await.id();
    let plain = service.post(&case.key(), &case.body()).await.id();
    let rows = format!(
        ",reserved_by\n{twice},1,\n{twice},9,\n{shifted},2,taro\n{numbered},5,\n{plain},6,\n{right},3,ｈanako"
    );
    let causes = [
        "line 3  refused: the list has the id",
        "shows another reserved_by",
        "another order number: 4",
        "requested without an order number",
        "1 adopted, 0 skipped, 0 no booking, 0 no answer, 5 refused",
    ];
    expect(&adopt(case, &upstream, &rows).await, 1, &causes);
    assert_eq!(stored(case).await, 3);
    assert_eq!(service.reservation(right).await.json()["reserved_by"], "hanako");
}

async fn an_erased_guest_is_adopted_only_without_the_name(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let order = order(case, "17");
    let id = ensure(&service, &order).await.id();
    forget_all(case).await;
    upstream.edit(&id, |booking| booking.details["reserved_by"] = json!("anonymous"));
    let named = adopt(case, &upstream, &format!(",reserved_by\n{id},17,hanako")).await;
    expect(&named, 1, &["shows another reserved_by"]);
    adopt(case, &upstream, &format!(",reserved_by\n{id},17,")).await.expect_success();
    assert_eq!(case.database.rows_with("hanako").await, 0);
    let problem = ensure(&service, &order).await.expect_problem(422, "reference-reused").text();
    assert!(problem.contains(&id), "{problem}");
    assert_eq!(upstream.bookings().len(), 1);
}

async fn a_changed_booking_is_followed_and_its_order_still_gets_200(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let order = changed(&order(case, "17"), json!({"note": "quiet"}));
    let first = ensure(&service, &order).await;
    service.patch(&first.id(), &case.key(), "*", &json!({"quantity": 3, "note": "cot"})).await;
    forget_all(case).await;
    adopt(case, &upstream, &format!(",quantity\n{},17,1", first.id())).await.expect_success();
    let again = ensure(&service, &order).await;
    assert_eq!((&again.json()["quantity"], &again.json()["note"]), (&json!(3), &json!("cot")));
    assert_ne!(again.etag(), first.etag());
}

async fn other_uses_of_a_number_are_warnings(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let orders = ["closed", "a", "b", "c"].map(|number| order(case, number));
    let ids = lose(case, &service, &orders).await;
    cancel_order(&service, "closed").await;
    let unsettled = order(case, "open");
    upstream.on_post(&unsettled, [vec![Silence]]);
    assert_eq!(service.post(&case.key(), &unsettled).prefer("respond-async").await.status, 202);
    let numbers = ids.iter().zip(["closed", "shared", "shared", "open"]);
    let rows = String::from_iter(numbers.map(|(id, number)| format!("\n{id},{number}")));
    let warnings = [
        "closed is closed; if it is unwanted, cancel it again",
        "repeats the order number shared",
        "shared also has the reservation",
        "open also has the unsettled key",
        "4 adopted",
    ];
    expect(&adopt(case, &upstream, &rows).await, 0, &warnings);
    cancel_order(&service, "closed").await;
    assert!(upstream.bookings().iter().any(|it| it.reference == ids[0] && it.cancelled));
}

async fn a_failed_lookup_is_no_answer_and_ten_end_the_run(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let row = format!("\n{},17", lose(case, &service, &[order(case, "17")]).await[0]);
    upstream.on_lookup([vec![Answer], vec![Status(401)]]);
    let more = String::from_iter((0..11).map(|_| format!("\n{},", uuid::Uuid::now_v7())));
    let failed = adopt(case, &upstream, &format!("{row}{more}")).await;
    expect(&failed, 1, &["0 no booking, 10 no answer, 0 refused", "the last 2 were not tried"]);
    upstream.on_lookup([vec![Status(429)], vec![Answer]]);
    expect(&adopt(case, &upstream, &row).await, 0, &["1 adopted"]);
}

async fn a_list_needs_lookups_and_keeps_to_the_rate(case: &Case) {
    let upstream = case.upstream().await;
    let rows = String::from_iter((0..2).map(|_| format!("\n{},", uuid::Uuid::now_v7())));
    let blind = case.jobs(&upstream).set("BOOKING_LOOKUP", false);
    expect(&command(case, blind, &rows, APPLY).run().await, 1, &["nothing can be adopted"]);
    assert_eq!(upstream.request_count(), 0);
    let slow = command(case, case.jobs(&upstream).set("BOOKING_RATE", "1/h"), &rows, APPLY).spawn();
    eventually("a row is printed", async || slow.output().contains("no booking").then_some(()))
        .await;
    sleep_ms(500).await;
    assert_eq!(upstream.request_count(), 1);
}
