//! `bookings compare` reads the database in batches.

use crate::common::aged::{KeyKind, id};
use crate::common::lists::ListShape;
use crate::support::prelude::*;

tests!(both [
    each_batch_shows_its_differences_in_the_order_of_the_list,
    only_a_uuid_is_the_same_in_capitals,
] sqlite [
    the_booking_of_a_released_key_is_marked_until_the_key_expires,
    an_unclear_status_names_the_option_that_chooses_its_column,
    without_lookups_no_adoption_is_advised,
] postgres [
    a_key_that_completes_during_the_comparison_is_not_missing,
]);

/// Makes this many reservations. No server runs afterwards, so nothing settles a key.
async fn prepare(case: &Case, reservations: usize) -> Upstream {
    let (upstream, api) = case.start_service().await;
    api.kill_9();
    case.database.age(reservations, "http://127.0.0.1:1/never-called").await;
    upstream
}

async fn compare(case: &Case, upstream: &Upstream, list: &str) -> String {
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    let command = case.jobs(upstream).arguments(["bookings", "compare", "list.csv", "--complete"]);
    command.run().await.expect_success().stdout.clone()
}

async fn each_batch_shows_its_differences_in_the_order_of_the_list(case: &Case) {
    let upstream = prepare(case, 1030).await;
    case.database.add_keys(1030..1031, KeyKind::Running).await;
    case.database.add_keys(1031..1033, KeyKind::Unknown).await;
    // These two become changes of other reservations.
    case.database.add_keys(2000..2002, KeyKind::Unknown).await;
    let change_of = |reservation| {
        format!("operation = 'cancelReservation', reservation_id = '{}'", id(reservation))
    };
    let park = "parked_at_ms = 1, next_look_at_ms = NULL";
    for (table, column, number, change) in [
        ("reservation", "id", 0, "booking_id = 'other'"),
        ("reservation", "id", 511, "status = 'cancelled'"),
        ("reservation", "id", 512, "quantity = 2"),
        ("reservation", "id", 600, "quantity = 3"),
        ("reservation", "id", 1024, "quantity = 4"),
        ("idempotency_key", "reference", 1032, park),
        ("idempotency_key", "reference", 2000, &change_of(600)),
        ("idempotency_key", "reference", 2001, &format!("{}, {park}", change_of(1024))),
    ] {
        let update = format!("UPDATE {table} SET {change} WHERE {column} = '{}'", id(number));
        case.database.execute(&update).await;
    }
    let list = ListShape::Csv.list(0..1034).replace("OLD-700,confirmed", "OLD-700,cancelled");
    let line = |what, number, more| format!("{what}  {}  OLD-{number}{more}\n", id(number));
    let expected = [
        line("differs", 0, "  here other"),
        line("booked", 511, "  here cancelled"),
        line("changed", 512, "  quantity 1  here 2"),
        line("cancelled", 700, "  here confirmed"),
        line("changed", 1024, "  quantity 1  here 4"),
        line("missing", 1032, "  parked; adopt it for local"),
        line("missing", 1033, ""),
        "1034 compared, 7 need attention\n".into(),
    ];
    assert_eq!(compare(case, &upstream, &list).await, expected.concat());
}

async fn the_booking_of_a_released_key_is_marked_until_the_key_expires(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    service.kill_9();
    super::adopt::restore_as_released(case).await;
    let list = format!("reference,booking_id\n{id},7");
    let expected = |more: &str| format!("missing  {id}  7{more}\n1 compared, 1 need attention\n");
    assert_eq!(compare(case, &upstream, &list).await, expected("  released; adopt it for local"));
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    assert_eq!(compare(case, &upstream, &list).await, expected(""));
}

async fn only_a_uuid_is_the_same_in_capitals(case: &Case) {
    const LOWER: &str = "8e03978e-40d5-43e8-bc93-6894a57f9324";
    const UPPER: &str = "F81D4FAE-7DEC-11D0-A765-00A0C91E6BF6";
    let upstream = prepare(case, 4).await;
    for (number, stored) in [(1, LOWER), (2, UPPER)] {
        let store =
            format!("UPDATE reservation SET booking_id = '{stored}' WHERE id = '{}'", id(number));
        case.database.execute(&store).await;
    }
    let list = (ListShape::Csv.list(0..4).replace("OLD-1", &LOWER.to_uppercase()))
        .replace("OLD-2", &UPPER.to_lowercase())
        .replace("OLD-3", "old-3");
    let expected = format!(
        "differs  {0}  old-3  here OLD-3\nunlisted  {0}  OLD-3\n4 compared, 2 need attention\n",
        id(3)
    );
    assert_eq!(compare(case, &upstream, &list).await, expected);
}

/// In the export of pretix, `State` belongs to the invoice address.
async fn an_unclear_status_names_the_option_that_chooses_its_column(case: &Case) {
    let upstream = prepare(case, 1).await;
    let list = format!("reference,booking_id,Status,State\n{},OLD-0,paid,TX", id(0));
    std::fs::write(case.folder().join("list.csv"), list).unwrap();
    let compare = async |flags: &[&str]| {
        let arguments = [&["bookings", "compare", "list.csv"], flags].concat();
        case.jobs(&upstream).arguments(arguments).run().await
    };
    let unclear = compare(&[]).await;
    assert!(unclear.expect_success().stdout.starts_with("unclear"), "{unclear:?}");
    assert!(unclear.stderr.contains("`Status` or `State`; --status-column"), "{unclear:?}");
    let clear = compare(&["--status-column", "Status"]).await;
    assert_eq!((&*clear.stdout, &*clear.stderr), ("1 compared, 0 need attention\n", ""));
}

/// A lock stops the read of the keys, which joins `waiting_key`. Meanwhile the key goes, and its
/// reservation appears.
async fn a_key_that_completes_during_the_comparison_is_not_missing(case: &Case) {
    const WAITING: &str = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND wait_event_type = 'Lock' \
         AND query LIKE 'WITH batch(wanted)%'";
    let upstream = prepare(case, 1).await;
    case.database.add_keys(1..2, KeyKind::Running).await;
    let lock = case.database.hold_lock("LOCK TABLE waiting_key").await;
    let complete = async {
        eventually("the command reads the keys", async || {
            (case.database.number(WAITING).await > 0).then_some(())
        })
        .await;
        let swap = format!(
            "WITH gone AS (DELETE FROM idempotency_key) \
             UPDATE reservation SET id = '{}', booking_id = 'OLD-1'",
            id(1)
        );
        case.database.rows(&swap).await;
        lock.release().await;
    };
    let list = ListShape::Csv.list(1..2);
    let (output, ()) = tokio::join!(compare(case, &upstream, &list), complete);
    assert_eq!(output, "1 compared, 0 need attention\n");
}

/// The restore drill follows this advice, and counts the bookings.
async fn without_lookups_no_adoption_is_advised(case: &Case) {
    for (deduplicates, advice_if_released) in [
        (true, "  released; leave it alone if its request is unanswered and still wanted"),
        (false, "  released; if its request is unanswered, let staff cancel it before"),
    ] {
        let case = &Case::new(case.engine).await;
        let upstream = case.upstream_with(deduplicates, false).await;
        let service = case.api(&upstream).start().await;
        let id = service.settle(&case.key(), &case.body()).await.id();
        service.kill_9();
        let expect = async |advice: &str| {
            let said = compare(case, &upstream, &format!("reference,booking_id\n{id},7")).await;
            assert!(said.contains(advice) && said.contains(" for local\n"), "{said}");
        };
        super::adopt::restore_as_released(case).await;
        expect(advice_if_released).await;
        let park = "UPDATE idempotency_key SET state = 'outcome_unknown', expires_at_ms = NULL, \
             parked_at_ms = 1";
        case.database.execute(park).await;
        expect("  parked; leave it alone").await;
    }
}
