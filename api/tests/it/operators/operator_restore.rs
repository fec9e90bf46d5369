//! What an operator needs after an incident: lookups, and the reservations that a restored
//! database has forgotten.

use super::operator::key_without_an_answer;
use crate::support::prelude::*;

tests!(both [
    the_booking_system_is_asked_before_an_operator_is_trusted,
    a_booking_that_is_shown_counts_even_without_lookups,
    an_expired_key_is_still_found,
    forgotten_bookings_are_found_and_adopted,
    a_booking_is_adopted_under_its_later_reference,
    a_booking_is_adopted_beside_its_released_key,
    reservations_that_a_complete_list_lacks_are_found,
    a_later_change_of_the_quantity_is_found,
    a_list_that_says_nothing_is_an_error,
    an_operator_says_what_the_booking_system_does_not_show,
]);

async fn the_booking_system_is_asked_before_an_operator_is_trusted(case: &Case) {
    let upstream = case.upstream().await;
    let (service, key, body, _) = key_without_an_answer(case, &upstream).await;
    let booking = upstream.bookings().remove(0);
    let keys = async |arguments: &[&str]| {
        case.jobs(&upstream).arguments(["keys"].iter().chain(arguments).copied()).run().await
    };
    let silent =
        keys(&["resolve", &booking.reference, "--booking-id", "BK-typo", "--reason", "r"]).await;
    assert!(silent.expect_refusal().stderr.contains("no clear answer"), "{silent:?}");
    upstream.on_lookup([]);
    let typo =
        keys(&["resolve", &booking.reference, "--booking-id", "BK-typo", "--reason", "r"]).await;
    assert!(typo.expect_refusal().stderr.contains(&booking.booking_id), "{typo:?}");
    let found = keys(&["lookup", &booking.reference]).await;
    assert_eq!(found.expect_success().stdout, format!("booked as {}\n", booking.booking_id));
    assert_eq!(
        keys(&["lookup", "0190a0a0-0000-7000-8000-000000000000"]).await.expect_success().stdout,
        "not booked\n"
    );
    keys(&["resolve", &booking.reference, "--booking-id", &booking.booking_id, "--reason", "r"])
        .await
        .expect_success();
    assert_eq!(service.post(&key, &body).await.json()["booking_id"], booking.booking_id.as_str());
}

/// The service may not ask, but a booking system that shows the booking leaves no doubt.
async fn a_booking_that_is_shown_counts_even_without_lookups(case: &Case) {
    case.use_short_timeouts();
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("BOOKING_LOOKUP", "false")
        .set("BOOKING_IDEMPOTENT", "false")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    let booking = upstream.bookings().remove(0);
    let release = async || {
        let jobs =
            case.jobs(&upstream).set("BOOKING_LOOKUP", "false").set("BOOKING_IDEMPOTENT", "false");
        jobs.arguments(["keys", "release", &booking.reference, "--reason", "r"]).run().await
    };
    let refused = eventually("no request can arrive any more", async || {
        let refused = release().await;
        (!refused.stderr.contains("may still reach")).then_some(refused)
    })
    .await;
    assert!(refused.expect_refusal().stderr.contains(&booking.booking_id), "{refused:?}");
    assert_eq!(service.key_state(&key).await.as_deref(), Some("outcome_unknown"));
}

async fn an_expired_key_is_still_found(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let reply = service.post(&key, &body).await;
    reply.expect_created();
    let show =
        async |name: &str| case.jobs(&upstream).arguments(["keys", "show", name]).run().await;
    for name in [key.clone(), format!("\"{key}\""), reply.id().to_uppercase()] {
        assert!(show(&name).await.expect_success().stdout.contains(&reply.id()), "found by {name}");
    }
    case.database.execute("UPDATE idempotency_key SET expires_at_ms = 1").await;
    case.jobs(&upstream).arguments(["--once", "--job", "cleanup"]).run().await.expect_success();
    assert_eq!(case.database.number("SELECT count(*) AS n FROM idempotency_key").await, 0);
    let shown = show(&reply.id()).await;
    let booking_id = reply.json()["booking_id"].as_str().unwrap().to_owned();
    for part in ["expired", "confirmed", &booking_id] {
        assert!(shown.expect_success().stdout.contains(part), "{part}: {shown:?}");
    }
}

async fn forgotten_bookings_are_found_and_adopted(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let known = service.post(&case.key(), &case.body()).await;
    // Another database stands for the time after the backup.
    let later = Case::new(case.engine).await;
    let order = changed(&case.body(), json!({"client_reference": "order-17"}));
    let lost = later.api(&upstream).start().await.post(&case.key(), &order).await;
    let list: String =
        upstream.bookings().iter().map(|b| format!("{},{}\n", b.reference, b.booking_id)).collect();
    let file = case.folder().join("bookings.csv");
    std::fs::write(&file, list).unwrap();
    let compare = async || {
        case.jobs(&upstream)
            .arguments(["bookings", "compare", &file.display().to_string()])
            .run()
            .await
            .stdout
    };
    let booking_id = lost.json()["booking_id"].as_str().unwrap().to_owned();
    let expected = format!("missing  {}  {booking_id}\n2 compared, 1 need attention\n", lost.id());
    assert_eq!(compare().await, expected);

    let id = lost.id();
    let adopt = async |booking_id: &str| {
        let reservation = [
            "keys",
            "adopt",
            &id,
            "--booking-id",
            booking_id,
            "--account",
            "local",
            "--client-reference",
            "order-17",
        ];
        case.jobs(&upstream)
            .arguments(reservation.into_iter().chain(["--reason", "restored"]))
            .run()
            .await
    };
    adopt("BK-typo").await.expect_refusal();
    adopt(&booking_id).await.expect_success();
    adopt(&booking_id).await.expect_refusal();
    assert_eq!(compare().await, "2 compared, 0 need attention\n");
    // The reference was made a moment before its row.
    let untimed =
        |reply: &Reply| changed(&reply.json(), json!({"created_at": null, "updated_at": null}));
    assert_eq!(
        untimed(&service.reservation(&id).await),
        untimed(&lost),
        "as if it had never been lost"
    );
    assert_eq!(case.database.rows_with("restored").await, 1, "one audit row");
    known.expect_created();
    later.verify_and_remove().await;
}

async fn a_booking_is_adopted_under_its_later_reference(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let later = Case::new(case.engine).await;
    let lost = later.api(&upstream).start().await.post(&case.key(), &case.body()).await;
    let (booked_as, booking_id) =
        (lost.id(), lost.json()["booking_id"].as_str().unwrap().to_owned());
    let id = uuid::Uuid::now_v7().to_string();
    let keys = async |arguments: &[&str]| {
        case.jobs(&upstream).arguments(["keys"].iter().chain(arguments).copied()).run().await
    };
    let adopt =
        ["adopt", &id, "--booking-id", &booking_id, "--account", "local", "--reason", "restored"];
    keys(&adopt).await.expect_refusal();
    keys(&[&adopt[..], &["--booking-reference", &booked_as]].concat()).await.expect_success();
    assert_eq!(
        keys(&["lookup", &id]).await.expect_success().stdout,
        format!("booked as {booking_id}\n")
    );
    let adopt = [
        "adopt",
        &booked_as,
        "--booking-id",
        &booking_id,
        "--account",
        "local",
        "--reason",
        "twice",
    ];
    assert!(keys(&adopt).await.expect_refusal().stderr.contains("another reservation"));
    // A later cancellation names the booking as the booking system knows it, also after a
    // take-over, which reads the reference again.
    upstream.on_change([vec![Silence]]);
    let _connection = service.delete(&id).send().await.unwrap();
    let first = eventually("the cancellation is sent", async || {
        upstream.requests("DELETE").first().cloned()
    })
    .await;
    assert!(first.path.ends_with(&booked_as), "{first:?}");
    service.kill_9();
    upstream.on_change([vec![Answer]]);
    case.expire_leases().await;
    service.restart().await;
    eventually("the job cancels", async || {
        (service.reservation(&id).await.json()["status"] == "cancelled").then_some(())
    })
    .await;
    assert!(upstream.bookings().iter().all(|booking| booking.cancelled));
    service.delete(&id).await.expect_no_content();
    later.verify_and_remove().await;
}

/// The backup has the key from before its request was sent again. While the key is unsettled, the
/// release job makes the reservation; a released key stays as it is.
async fn a_booking_is_adopted_beside_its_released_key(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let reply = service.post(&case.key(), &case.body()).await;
    let (id, booking_id) = (reply.id(), reply.json()["booking_id"].as_str().unwrap().to_owned());
    case.database.execute(&format!("DELETE FROM reservation WHERE id = '{id}'")).await;
    let file = case.folder().join("bookings.csv");
    std::fs::write(
        &file,
        format!("reference,booking_id\r\n{},{booking_id}\r\n", id.to_uppercase()),
    )
    .unwrap();
    let file = file.display().to_string();
    let compare = async || {
        case.jobs(&upstream)
            .arguments(["bookings", "compare", &file])
            .run()
            .await
            .expect_success()
            .stdout
            .clone()
    };
    let adopt = [
        "keys",
        "adopt",
        &id,
        "--booking-id",
        &booking_id,
        "--account",
        "local",
        "--reason",
        "restored",
    ];
    let unsettle = "UPDATE idempotency_key SET state = 'outcome_unknown', answer_status = NULL, \
         answer_content_type = NULL, answer_location = NULL, answer_etag = NULL, \
         answer_body = NULL, completed_at_ms = NULL, expires_at_ms = NULL";
    case.database.execute(unsettle).await;
    assert_eq!(compare().await, "1 compared, 0 need attention\n");
    case.jobs(&upstream).arguments(adopt).run().await.expect_refusal();

    case.database
        .execute("UPDATE idempotency_key SET state = 'released', expires_at_ms = 9000000000000")
        .await;
    assert_eq!(
        compare().await,
        format!(
            "missing  {id}  {booking_id}  released; adopt it for local\n1 compared, 1 need attention\n"
        )
    );
    case.jobs(&upstream).arguments(adopt).run().await.expect_success();
    assert_eq!(service.reservation(&id).await.json()["status"], "confirmed");
}

async fn reservations_that_a_complete_list_lacks_are_found(case: &Case) {
    let (upstream, service) = case.start_service().await;
    for _ in 0..4 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    let bookings = upstream.bookings();
    service.delete(&bookings[2].reference).await.expect_no_content();
    let list = [0, 3]
        .map(|at| format!("{},{}\n", bookings[at].reference, bookings[at].booking_id))
        .concat();
    let file = case.folder().join("bookings.csv");
    std::fs::write(&file, list).unwrap();
    let file = file.display().to_string();
    let part = case.jobs(&upstream).arguments(["bookings", "compare", &file]).run().await;
    assert_eq!(part.expect_success().stdout, "2 compared, 0 need attention\n");
    let all =
        case.jobs(&upstream).arguments(["bookings", "compare", "--complete", &file]).run().await;
    let lacking = format!(
        "unlisted  {}  {}\n2 compared, 1 need attention\n",
        bookings[1].reference, bookings[1].booking_id
    );
    assert_eq!(all.expect_success().stdout, lacking);

    // The first two bookings are cancelled there. The second one is cancelled here, too, and the
    // last reference is unknown here.
    let forgotten = "0190a0a0-0000-7000-8000-000000000000,BK-forgotten,cancelled\n";
    let rows = [1, 2]
        .map(|at| format!("{},{},cancelled\n", bookings[at].reference, bookings[at].booking_id))
        .concat();
    let unclear = format!("{},{}", bookings[3].reference, bookings[3].booking_id);
    std::fs::write(
        &file,
        format!("reference,booking_id,status\n{rows}{forgotten}{unclear},storniert\n"),
    )
    .unwrap();
    let cancelled = case.jobs(&upstream).arguments(["bookings", "compare", &file]).run().await;
    let differs = format!(
        "cancelled  {}  {}  here confirmed\nunclear  {}  status storniert  here confirmed\n4 \
         compared, 2 need attention\n",
        bookings[1].reference,
        bookings[1].booking_id,
        unclear.replace(',', "  ")
    );
    assert_eq!(cancelled.expect_success().stdout, differs);

    // The third one is cancelled here, and its guest would pay.
    let standing = format!("{},{}", bookings[2].reference, bookings[2].booking_id);
    std::fs::write(&file, format!("reference,booking_id,status\n{standing},confirmed\n")).unwrap();
    let booked = case.jobs(&upstream).arguments(["bookings", "compare", &file]).run().await;
    let differs = format!(
        "booked  {}  here cancelled\n1 compared, 1 need attention\n",
        standing.replace(',', "  ")
    );
    assert_eq!(booked.expect_success().stdout, differs);
}

async fn a_later_change_of_the_quantity_is_found(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service
        .post(&case.key(), &changed(&case.body(), json!({"quantity": 2})))
        .await
        .expect_created();
    let booking = upstream.bookings().remove(0);
    let (reference, id, file) =
        (&booking.reference, &booking.booking_id, case.folder().join("bookings.csv"));
    let changed =
        format!("changed  {reference}  {id}  quantity 5  here 2\n1 compared, 1 need attention\n");
    let same = "1 compared, 0 need attention\n";
    let skipped = format!(
        "skipped the quantity in line 2, and 0 more: write `2.000` as a whole number, in digits \
         alone\n{same}"
    );
    for (quantity, expected) in [("2", same), ("5", &changed), ("", same), ("2.000", &skipped)] {
        std::fs::write(
            &file,
            format!("reference,booking_id,quantity\n{reference},{id},{quantity}\n"),
        )
        .unwrap();
        let compared = case
            .jobs(&upstream)
            .arguments(["bookings", "compare", &file.display().to_string()])
            .run()
            .await;
        assert_eq!(compared.expect_success().stdout, expected);
    }
}

/// "0 compared" would mean that all is fine. Bookings of other sales channels are shown.
async fn a_list_that_says_nothing_is_an_error(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let booking = upstream.bookings().remove(0);
    let file = case.folder().join("bookings");
    let compare = async |text: String| {
        std::fs::write(&file, text).unwrap();
        case.jobs(&upstream)
            .arguments(["bookings", "compare", &file.display().to_string()])
            .run()
            .await
    };
    for text in [
        "",
        "reference,booking_id\n",
        "[]",
        "reference;booking_id\nORDER-17;BK-2\n",
        "reference,id\nSato, Hanako,BK-2\n",
    ] {
        compare(text.into()).await.expect_refusal();
    }
    let (reference, id) = (booking.reference.to_uppercase(), &booking.booking_id);
    let with_total = compare(format!("reference,id\n{reference},{id}\nTotal: 1\n")).await;
    assert!(with_total.expect_success().stdout.starts_with("skipped line 3"), "{with_total:?}");
    compare(format!("reference,guest,id\n{reference},Taro,{id}\n{reference},Sato, Hanako,{id}\n"))
        .await
        .expect_refusal();
    let list = compare(format!(
        "\u{feff}Status;Booking \
             ID;Reference\r\nconfirmed;BK-2;ORDER-17\r\nconfirmed;{id};{reference}\r\n"
    ))
    .await;
    let expected = "other sales channel  ORDER-17  BK-2\n1 compared, 0 need attention, 1 of other \
         sales channels\n";
    assert_eq!(list.expect_success().stdout, expected);
    let json = compare(json!([{"reference": reference, "booking_id": id}]).to_string()).await;
    assert_eq!(json.expect_success().stdout, "1 compared, 0 need attention\n");
}

async fn an_operator_says_what_the_booking_system_does_not_show(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let later = Case::new(case.engine).await;
    let lost = later.api(&upstream).start().await.post(&case.key(), &case.body()).await;
    let (id, booking_id) = (lost.id(), lost.json()["booking_id"].as_str().unwrap().to_owned());
    upstream.on_lookup([vec![Showing(json!({}))]]);
    let adopt = async |more: &[&str]| {
        let arguments = [
            "keys",
            "adopt",
            &id,
            "--booking-id",
            &booking_id,
            "--account",
            "local",
            "--reason",
            "restored",
        ];
        case.jobs(&upstream)
            .arguments(arguments.into_iter().chain(more.iter().copied()))
            .run()
            .await
    };
    assert!(adopt(&[]).await.expect_refusal().stderr.contains("--item-code"));
    adopt(&["--item-code", "ROOM-101"]).await.expect_refusal();
    let booked = [
        "--item-code",
        "ROOM-101",
        "--quantity",
        "2",
        "--reserved-by",
        "taro",
        "--starts-at",
        "2031-05-06T10:00:00Z",
    ];
    adopt(&booked).await.expect_success();
    let reservation = service.reservation(&id).await.json();
    assert_eq!(
        (&reservation["quantity"], &reservation["starts_at"]),
        (&json!(2), &json!("2031-05-06T10:00:00Z"))
    );
    later.verify_and_remove().await;
}
