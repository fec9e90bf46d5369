//! What arrives in the target, and what stays behind.

use std::collections::BTreeSet;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

use super::{Columns, Source, expect_refusal, has_keys, migrate};
use crate::common::backlog::expired_keys;
use crate::support::database::Database;
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;

tests!(postgres [
    every_column_of_every_table_is_copied,
    old_rows_stay_as_they_are_and_no_id_is_given_again,
    a_value_that_postgres_cannot_store_is_named,
    a_copy_that_differs_is_not_committed,
    only_a_restore_replaces_the_notice,
    a_pooler_may_share_its_sessions,
]);

/// Gives every table a row, and every column a value.
async fn fill(database: &Database) {
    database.execute("UPDATE api_token SET source = 'command'").await;
    for (table, columns) in database.columns().await {
        let samples = format!(
            r#"SELECT CASE lower(type) WHEN 'integer' THEN CAST(cid + 1 AS TEXT)
                WHEN 'text' THEN quote(name || ' 席\N"' || char(9, 10))
                ELSE quote(randomblob(32)) END AS name FROM pragma_table_info('{table}')"#
        );
        let samples = database.texts(&samples).await;
        let row = samples.join(", ");
        database.execute(&format!("INSERT OR IGNORE INTO {table} VALUES ({row})")).await;
        for (column, sample) in columns.iter().zip(samples) {
            let count = format!("SELECT count({column}) AS n FROM {table}");
            if database.number(&count).await == 0 {
                database
                    .execute(&format!("UPDATE OR IGNORE {table} SET {column} = {sample}"))
                    .await;
                assert!(database.number(&count).await > 0, "give {table}.{column} a valid sample");
            }
        }
    }
}

async fn every_column_of_every_table_is_copied(case: &Case) {
    let old = Source::sample().await.case;
    migrate(&old).await;
    fill(&old.database).await;
    // These need more than one batch.
    old.database.execute(&expired_keys(false, 2000)).await;
    let source = Source::of(old).await;
    let printed = source.expect_move(&case.database).await;
    assert!(printed.contains(" 2014  idempotency_key\n"), "{printed}");

    let names = |tables: Columns| {
        BTreeSet::from_iter(tables.into_iter().map(|(name, it)| (name, BTreeSet::from_iter(it))))
    };
    assert_eq!(names(case.database.columns().await), names(source.columns));
    let analysed = "SELECT count(*) AS n FROM pg_stats WHERE tablename = 'reservation'";
    assert!(case.database.number(analysed).await > 0);
}

async fn old_rows_stay_as_they_are_and_no_id_is_given_again(case: &Case) {
    let old = Source::sample().await.case;
    old.database.execute("UPDATE reservation SET client_reference = ''").await;
    old.database.execute("UPDATE sqlite_sequence SET seq = iif(name = 'webhook', 7, 70)").await;
    Source::of(old).await.expect_move(&case.database).await;

    assert_eq!(case.database.number("SELECT nextval('webhook_id_seq') AS n").await, 8);
    assert_eq!(case.database.number("SELECT nextval('webhook_event_id_seq') AS n").await, 71);
    let triggers = "SELECT count(*) AS n FROM pg_trigger WHERE tgenabled <> 'D' \
         AND tgname = 'webhook_event'";
    assert_eq!(case.database.number(triggers).await, 1);
}

async fn a_value_that_postgres_cannot_store_is_named(case: &Case) {
    let source = Source::sample().await;
    let (database, url) = (&source.case.database, case.database.url());
    let id = "SELECT id AS name FROM reservation WHERE client_reference = 'order-booked'";
    let row = format!("id = '{}'", database.texts(id).await[0]);
    let set = |value| format!("UPDATE reservation SET client_reference = {value} WHERE {row}");
    let too_long_for_an_index = "hex(randomblob(9000))";
    for value in ["'s3cret' || char(0)", "CAST(x'ff' AS TEXT)", too_long_for_an_index] {
        database.execute(&set(value)).await;
        let cause = format!("cannot store the row of reservation where {row}");
        expect_refusal(source.move_to(&url), &cause).await;
    }
    database.execute(&set("'order-booked'")).await;
    database.execute("UPDATE booking_system SET id = 4294967297").await;
    expect_refusal(source.move_to(&url), "booking_system where id = 4294967297").await;
    database.execute("UPDATE booking_system SET id = 1").await;
    source.ctl("keys list").run().await.expect_success();
    source.expect_move(&case.database).await;
}

async fn a_copy_that_differs_is_not_committed(case: &Case) {
    let source = Source::sample().await;
    migrate(case).await;
    for (meddling, cause) in [
        ("UPDATE reservation SET note = 'other'", "in the row of reservation where id = '"),
        ("DELETE FROM job_run", "in the row of job_run where job = '"),
        ("INSERT INTO job_run VALUES ('~', 1, '')", "in the number of rows of job_run"),
    ] {
        let trigger = format!(
            "CREATE OR REPLACE FUNCTION meddle() RETURNS trigger LANGUAGE plpgsql
                 AS $$ BEGIN {meddling}; RETURN NULL; END $$;
             CREATE OR REPLACE TRIGGER meddle AFTER INSERT ON webhook EXECUTE FUNCTION meddle()"
        );
        case.database.execute(&trigger).await;
        expect_refusal(source.move_to(&case.database.url()), cause).await;
        assert!(source.is_live().await && !has_keys(&case.database).await);
    }
}

async fn only_a_restore_replaces_the_notice(case: &Case) {
    let source = Source::sample().await;
    std::fs::set_permissions(source.file(""), std::fs::Permissions::from_mode(0o640)).unwrap();
    let url = case.database.owner_url().await.replace(":owner@", ":s3cret@");
    case.database.execute(&format!("ALTER ROLE {} PASSWORD 's3cret'", case.database.name())).await;
    let moved = source.move_to(&url).set("RUST_LOG", "trace").run().await;
    assert!(moved.expect_success().stdout.contains(".retired-1 holds personal data"), "{moved:?}");
    let notice = std::fs::read_to_string(source.file("")).unwrap();
    assert!(!format!("{moved:?}{notice}").contains("s3cret"));
    let id = "SELECT reference AS name FROM operator_action WHERE said = 'moved from SQLite'";
    assert!(notice.contains(&case.database.texts(id).await[0]), "{notice}");

    let upstream = case.upstream().await;
    for program in [
        source.case.api(&upstream),
        source.case.jobs(&upstream).arguments(["--once"]),
        source.ctl("migration up"),
        source.ctl("token create --account shop"),
        source.ctl("database backup backup.db"),
    ] {
        let target = format!("postgres://{}/{}", case.database.address(), case.database.name());
        expect_refusal(program, &target).await;
    }
    assert_eq!(std::fs::read_to_string(source.file("")).unwrap(), notice);

    let restored = source.ctl("database restore reservations.db.retired-1").run().await;
    assert!(restored.expect_success().stdout.contains("both can book"), "{restored:?}");
    assert!(has_keys(&source.case.database).await);
    assert_eq!(source.file("").metadata().unwrap().mode() & 0o777, 0o640);
}

async fn a_pooler_may_share_its_sessions(case: &Case) {
    let source = Source::sample().await;
    let pooler = PgBouncer::start(case.database.server(), "transaction", 1).await;
    let url = pooler.url(case.database.name(), "&statement-cache-capacity=0");
    source.move_to(&url).run().await.expect_success();
    // The id counts under any address of the target.
    assert!(source.expect_move(&case.database).await.contains("has already moved"));
}
