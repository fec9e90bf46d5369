//! Databases that earlier releases have written, with keys in every state, reservations and a
//! token. They must open whole with this release, also after a move from SQLite to PostgreSQL.
//!
//! The programs of each release wrote its files in `released`, one per database:
//!
//! 1. Start `api sandbox`, and `api` with its `BOOKING_URL`, `API_TOKENS`, `SCHEDULER=off`,
//!    `KEY_RETENTION=3600d`, `BOOKING_IDEMPOTENT=false`, `BOOKING_LOOKUP=false` and
//!    `BOOKING_CONCURRENCY=1`.
//! 2. Send the first five of the test's `KEYS`. Change the quantity of `booked` to 3, and delete
//!    `cancelled`.
//! 3. Ensure `order-booked`, `order-unknown` and `order-cancelled`. Cancel `order-cancelled` and
//!    `order-closed`.
//! 4. Run `jobs --once --job release` and `jobs keys release released --reason sample --force`.
//! 5. Create a webhook with `--allow-private`, and book `ROOM-103` as `order-17`.
//! 6. Send `working`, and then `waiting` with `Prefer: respond-async`. Kill `api` while both are
//!    open.
//! 7. Save the output of `sqlite3 FILE .dump`, or of `pg_dump --inserts --no-owner --no-privileges
//!    URL | grep -vE '^(--|SET |\\|$)'`.
//!
//! The file `0.17.0-open` has only steps 1, 2 and 7, without `API_TOKENS` and `DATABASE_URL`.
//!
//! If the records of a client library have changed, also add some to the tests of its stores.
//!
//! The webhook is there from 0.3.0 on, the orders from 0.4.0 on, and the closed orders and the
//! request with a 202 from 0.5.0 on.

use super::move_to_postgres::Source;
use crate::advice::between;
use crate::processes::named_database::refusal;
use crate::support::Engine;
use crate::support::prelude::*;
use crate::support::receiver::{Receiver, ReceiverAction};
use sea_orm::ConnectionTrait as _;

/// Gives each release a module with its tests. Its database must pass the function `check`.
macro_rules! releases {
    ($($module:ident: $release:literal => $check:ident,)*) => {$(
        mod $module {
            use super::*;

            tests!(both [its_database_opens_whole] postgres [its_sqlite_database_moves_whole]);

            async fn its_database_opens_whole(case: &Case) {
                load(case, $release).await;
                $check(case).await;
            }

            async fn its_sqlite_database_moves_whole(case: &Case) {
                Source::of_release($release).await.expect_move(&case.database).await;
                $check(case).await;
            }
        }
    )*};
}

releases! {
    release_0_1: "0.1.0" => opens_and_can_be_parked,
    release_0_2: "0.2.0" => opens_whole,
    release_0_3: "0.3.0" => opens_with_a_webhook,
    release_0_4: "0.4.0" => opens_with_orders,
    release_0_5: "0.5.0" => opens_with_closed_orders_and_a_202,
    release_0_6: "0.6.0" => opens_with_closed_orders_and_a_202,
    release_0_7: "0.7.0" => opens_with_closed_orders_and_a_202,
    release_0_8: "0.8.0" => opens_with_closed_orders_and_a_202,
    release_0_9: "0.9.0" => opens_with_closed_orders_and_a_202,
    release_0_10: "0.10.0" => opens_with_closed_orders_and_a_202,
    release_0_11: "0.11.0" => opens_with_closed_orders_and_a_202,
    release_0_12: "0.12.0" => opens_with_closed_orders_and_a_202,
    release_0_13: "0.13.0" => opens_with_closed_orders_and_a_202,
    release_0_14: "0.14.0" => opens_with_closed_orders_and_a_202,
    release_0_15: "0.15.0" => opens_with_closed_orders_and_a_202,
    release_0_16: "0.16.0" => opens_with_closed_orders_and_a_202,
    release_0_17: "0.17.0" => opens_with_closed_orders_and_a_202,
    release_0_18: "0.18.0" => opens_with_closed_orders_and_a_202,
    release_0_19: "0.19.0" => opens_with_closed_orders_and_a_202,
}

tests!(both [migration_up_says_what_it_did] sqlite [the_default_file_of_an_open_server_upgrades_by_the_printed_steps]);

/// The token of the account `acme` in each of these databases.
const TOKEN: &str = "Bearer sample-token-of-acme-0123456789abcdef";

/// Each key, the item that its request wants, and the state of the key.
const KEYS: [(&str, &str, &str); 6] = [
    ("booked", "ROOM-101", "completed"),
    ("cancelled", "ROOM-102", "completed"),
    ("refused", "SOLD-OUT", "completed"),
    ("unknown", "DROP", "outcome_unknown"),
    ("released", "TIMEOUT", "released"),
    ("working", "SLOW-60", "in_progress"),
];

async fn the_default_file_of_an_open_server_upgrades_by_the_printed_steps(case: &Case) {
    load(case, "0.17.0-open").await;
    let answers = "SELECT CAST(answer_body AS TEXT) AS name FROM idempotency_key \
         WHERE state = 'completed'";
    let answers = case.database.texts(answers).await;
    std::fs::create_dir(case.folder().join("data")).unwrap();
    let file = case.folder().join("data/reservations.db");
    case.database.execute(&format!("VACUUM INTO '{}'", file.display())).await;
    let upstream = case.upstream_with(false, false).await;
    let as_before = || case.api(&upstream).unset("DATABASE_URL").unset("ALLOW_ANONYMOUS");

    let said = refusal(as_before()).await;
    let url = between(&said, "DATABASE_URL='", "'");
    assert_eq!(url, format!("sqlite://{}", file.display()));
    let said = refusal(as_before().set("DATABASE_URL", url)).await;
    let words = between(&said, "`reservation-ctl ", "`").split(' ');
    let create = case.program("reservation-ctl").set("DATABASE_URL", url).arguments(words);
    let created = create.run().await;
    let token = created.expect_success().stdout.trim();

    let service = as_before().set("DATABASE_URL", url).start().await;
    for (key, item, _) in KEYS.into_iter().filter(|(.., state)| *state == "completed") {
        let body = json!({
            "item_code": item, "quantity": 1, "reserved_by": "花子", "note": "late, \"quiet\""
        });
        let replay = service.post(key, &body).token(token).await;
        assert!(replay.is_replay() && answers.contains(&replay.text()), "{replay:?}");
    }
    assert_eq!(upstream.request_count(), 0);
}

async fn opens_and_can_be_parked(case: &Case) {
    opens_whole(case).await.1.kill_9();
    let parked = case.program("reservation-ctl").arguments(["keys", "park"]).run().await;
    assert!(parked.expect_success().stdout.contains("\n2 keys are parked"), "{parked:?}");
}

async fn opens_with_a_webhook(case: &Case) {
    let (upstream, service) = opens_whole(case).await;
    its_webhook_gets_old_and_new_events(case, &upstream, &service).await;
}

async fn opens_with_orders(case: &Case) {
    let (upstream, service) = opens_whole(case).await;
    its_orders_are_known(&service).await;
    assert_eq!(upstream.request_count(), 0);
    its_webhook_gets_old_and_new_events(case, &upstream, &service).await;
}

async fn opens_with_closed_orders_and_a_202(case: &Case) {
    let (upstream, service) = opens_whole(case).await;
    its_orders_are_known(&service).await;
    let cancelled = ensure(&service, &order("ROOM-105", "order-cancelled")).await;
    assert_eq!((cancelled.status, &cancelled.json()["status"]), (200, &json!("cancelled")));
    let closed = ensure(&service, &order("ROOM-105", "order-closed")).await;
    closed.expect_problem(422, "booking-rejected");
    assert_eq!(upstream.request_count(), 0);
    its_webhook_gets_old_and_new_events(case, &upstream, &service).await;

    // The release job sends an accepted request, and sends nothing else. That request is a day old.
    case.expire_leases().await;
    let job = case.jobs(&upstream).set("RETRY_ACCEPTED_FOR", "2d");
    job.arguments(["--once", "--job", "release"]).run().await.expect_success();
    let waiting = json!({
        "item_code": "ROOM-106", "quantity": 1, "reserved_by": "花子", "note": "late, \"quiet\""
    });
    let replay = service.post("waiting", &waiting).header("Authorization", TOKEN).await;
    assert_eq!((replay.status, replay.is_replay()), (201, true), "{replay:?}");
    assert_eq!(upstream.request_count(), 2);
}

fn order(item: &str, number: &str) -> Value {
    json!({
        "item_code": item, "quantity": 1, "reserved_by": "花子", "note": "late, \"quiet\"",
        "client_reference": number, "metadata": {"席": "12A"},
        "contact": {"email": "hanako@example.com", "phone": "+81 3 0000 0000"},
    })
}

async fn ensure(service: &Service, order: &Value) -> Reply {
    service.request("POST", "/reservations/ensure").header("Authorization", TOKEN).json(order).await
}

async fn its_orders_are_known(service: &Service) {
    let booked = order("ROOM-104", "order-booked");
    let found = ensure(service, &booked).await;
    assert_eq!((found.status, changed(&found.json(), booked)), (200, found.json()));
    let unknown = ensure(service, &order("DROP", "order-unknown")).await;
    assert_eq!(unknown.json()["code"], "outcome-unknown", "{unknown:?}");
}

async fn its_webhook_gets_old_and_new_events(case: &Case, upstream: &Upstream, service: &Service) {
    let ordered = service
        .get("/reservations?client_reference=order-17")
        .header("Authorization", TOKEN)
        .await
        .json();
    assert_eq!(
        (ordered["items"].as_array().unwrap().len(), &ordered["items"][0]["item_code"]),
        (1, &json!("ROOM-103")),
        "{ordered}"
    );

    // The stored event and a new one reach the webhook, signed with the stored secret.
    let receiver = Receiver::start(|_| ReceiverAction::Say("204 Fine")).await;
    receiver.verify_with(&case.database.texts("SELECT secret AS name FROM webhook").await[0]);
    case.database.execute(&format!("UPDATE webhook SET url = '{}'", receiver.url())).await;
    let body = changed(&case.body(), json!({"client_reference": "order-18"}));
    service.post(&case.key(), &body).header("Authorization", TOKEN).await.expect_created();
    case.jobs(upstream).arguments(["--once", "--job", "webhooks"]).run().await.expect_success();
    let events: Vec<_> =
        receiver.accepted().into_iter().map(|(_, event)| event.to_string()).collect();
    assert_eq!((events.len(), receiver.forged()), (2, 0), "{events:?}");
    for order in ["order-17", "order-18"] {
        assert!(
            events
                .iter()
                .any(|event| event.contains(order) && event.contains("reservation.confirmed")),
            "{events:?}"
        );
    }
}

pub(super) async fn load(case: &Case, release: &str) {
    let dump = format!(
        "{}/tests/it/released/{release}.{}.sql",
        env!("CARGO_MANIFEST_DIR"),
        case.engine.name()
    );
    let database = case.database.connect_like_the_service().await;
    database.execute_unprepared(&std::fs::read_to_string(dump).unwrap()).await.unwrap();
    database.close().await.unwrap();
    move_times_to_yesterday(case).await;
}

/// Moves the columns with times so that the last key is a day old. The events are then due and no
/// key has expired, whatever the date is.
async fn move_times_to_yesterday(case: &Case) {
    // A smaller number is a duration, and not a time after 2001.
    const EARLIEST_TIME_MS: i64 = 1_000_000_000_000;
    let last_key = "SELECT max(created_at_ms) AS n FROM idempotency_key";
    #[expect(clippy::disallowed_methods, reason = "the database runs on this machine")]
    let yesterday = chrono::Utc::now() - chrono::Days::new(1);
    let shift_ms = yesterday.timestamp_millis() - case.database.number(last_key).await;
    let mut updates = Vec::new();
    for (table, columns) in case.database.columns().await {
        let moved: Vec<_> = columns
            .iter()
            .filter(|name| name.ends_with("_ms"))
            .map(|name| {
                let shift =
                    format!("CASE WHEN {name} < {EARLIEST_TIME_MS} THEN 0 ELSE {shift_ms} END");
                format!("{name} = {name} + {shift}")
            })
            .collect();
        if !moved.is_empty() {
            updates.push(format!("UPDATE {table} SET {};", moved.join(", ")));
        }
    }
    case.database.execute(&format!("BEGIN; {} COMMIT", updates.concat())).await;
}

async fn opens_whole(case: &Case) -> (Upstream, Service) {
    let mut written = case.database.columns().await;
    // Each start saves its booking system and its settings, and the test has other ones.
    written.retain(|(table, _)| {
        !["booking_system", "origin_change", "origin_period", "server_settings"]
            .contains(&table.as_str())
    });
    let rows = case.database.rows_of(&written).await;
    assert!(rows.len() >= 15, "{rows:?}");
    let as_text = |column: &str| match case.engine {
        Engine::Sqlite => format!("CAST({column} AS TEXT)"),
        Engine::Postgres => format!("convert_from({column}, 'UTF8')"),
    };

    let upstream = case.upstream_with(false, false).await;
    let mut api = case.api(&upstream).unset("ALLOW_ANONYMOUS");
    // From 0.18.0 on, a token of the list is valid only while the list has it.
    if rows.iter().any(|row| row.starts_with("api_token ") && row.contains("'listed'")) {
        api = api.set("API_TOKENS", TOKEN.replace("Bearer ", "acme:"));
    }
    let service = api.set("SCHEDULER", "off").start().await;
    assert_eq!(case.database.rows_of(&written).await, rows);
    for (key, item, state) in KEYS {
        let body = json!({
            "item_code": item, "quantity": 1, "reserved_by": "花子", "note": "late, \"quiet\""
        });
        let record = service
            .get(&format!("/idempotency-keys/{key}?operation=createReservation"))
            .header("Authorization", TOKEN)
            .await;
        assert_eq!((record.status, &record.json()["state"]), (200, &json!(state)), "{record:?}");
        if state == "completed" {
            let stored = format!(
                "SELECT {} AS name FROM idempotency_key WHERE {} LIKE '%{item}%'",
                as_text("answer_body"),
                as_text("request")
            );
            let stored = case.database.texts(&stored).await;
            let replay = service.post(key, &body).header("Authorization", TOKEN).await;
            assert_eq!((replay.is_replay(), vec![replay.text()]), (true, stored), "{replay:?}");
        }
    }
    let list = service.get("/reservations").header("Authorization", TOKEN).await.json();
    let shown: Vec<_> = list["items"]
        .as_array()
        .unwrap()
        .iter()
        .map(|item| (&item["item_code"], &item["status"], &item["quantity"]))
        .collect();
    assert!(shown.contains(&(&json!("ROOM-101"), &json!("confirmed"), &json!(3))), "{list}");
    assert!(shown.contains(&(&json!("ROOM-102"), &json!("cancelled"), &json!(1))), "{list}");
    assert_eq!(service.get("/reservations").no_token().await.status, 401);
    assert_eq!(upstream.request_count(), 0);
    (upstream, service)
}

async fn migration_up_says_what_it_did(case: &Case) {
    let up = async |url: &str| {
        let ended =
            case.program("migration").set("DATABASE_URL", url).arguments(["up"]).run().await;
        ended.expect_success().stdout.clone()
    };
    load(case, "0.17.0").await;
    let count = async || case.database.number("SELECT count(*) AS n FROM seaql_migrations").await;
    let before = count().await;
    let said = up(&case.database.url()).await;
    assert_eq!(said.matches("applied m2").count() as i64, count().await - before, "{said}");
    assert!(said.ends_with("\nupgraded the existing schema\n"), "{said}");

    let new = case.database.sibling_url("new").await;
    assert_eq!(up(&new).await, "created the schema in a new database\n");
    assert_eq!(up(&new).await, "the schema was up to date already\n");
}
