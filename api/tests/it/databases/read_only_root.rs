//! SQLite's temporary files: bookings need none, and the other work finds a place for them where only
//! the folder of the database is writable, as with `docker run --read-only`.

use sea_orm::ConnectionTrait as _;

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    a_booking_writes_no_temporary_file: "needs Linux",
    every_program_works_without_a_temporary_folder: "needs unshare",
]);

/// The mounts exist only for this one process.
const READ_ONLY: &str = r#"exec unshare --map-root-user --mount sh -ec '
    mount --bind "$PWD" "$PWD"
    for folder in /var/tmp /usr/tmp /tmp; do
        if [ -d $folder ]; then mount --rbind $folder $folder; mount -o remount,bind,ro $folder; fi
    done
    cd /tmp
    exec "$@"' sh "$@""#;

/// Builds a trigger that rewrites so many bytes. SQLite copies their old state to the journal of the
/// statement, of which it keeps 64 KiB in memory by default.
fn large_journals(event: &str, bytes: u64) -> String {
    format!(
        "CREATE TABLE ballast AS SELECT randomblob({bytes}) AS bytes; \
         CREATE TRIGGER rewrite_ballast AFTER {event} \
         BEGIN UPDATE ballast SET bytes = randomblob({bytes}); END"
    )
}

/// A temporary file has no name, so the test counts what the server writes. The ballast goes to the
/// write-ahead log, and is too small for a checkpoint.
async fn a_booking_writes_no_temporary_file(case: &Case) {
    const BALLAST: u64 = 1_000_000;
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    case.database.execute(&large_journals("UPDATE OF state ON idempotency_key", BALLAST)).await;
    let written = || -> u64 {
        let io = std::fs::read_to_string(format!("/proc/{}/io", service.id())).unwrap();
        io.lines().find_map(|line| line.strip_prefix("wchar: ")).unwrap().parse().unwrap()
    };
    let before = written();
    service.post(&case.key(), &case.body()).await.expect_created();
    let bytes = written() - before;
    assert!((BALLAST..2 * BALLAST).contains(&bytes), "{bytes} bytes");
}

async fn every_program_works_without_a_temporary_folder(case: &Case) {
    let upstream = case.upstream().await;
    let volume = case.folder().join("owner's data");
    let url = format!("sqlite://{}/reservations.db?mode=rwc", volume.display());
    let confined = |setup: Setup| setup.set("DATABASE_URL", &url).wrapped_by(READ_ONLY);
    std::fs::create_dir(&volume).unwrap();
    let database = sea_orm::Database::connect(&url).await.unwrap();
    let migrations = "CREATE TABLE seaql_migrations (version text PRIMARY KEY, applied_at integer)";
    let ballast = large_journals("INSERT ON seaql_migrations", 200_000);
    database.execute_unprepared(&format!("{migrations}; {ballast}")).await.unwrap();
    database.close().await.unwrap();
    confined(case.program("migration")).arguments(["up"]).run().await.expect_success();
    let service = confined(case.api(&upstream)).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    service.kill_9();
    let backup = volume.join("backup.db").display().to_string();
    for words in [
        &["database", "backup", &backup][..],
        &["database", "restore", &backup],
        &["person", "erase", "--reserved-by", "hanako", "--reason", "r"],
        &["--once"],
    ] {
        confined(case.jobs(&upstream))
            .arguments(words.iter().copied())
            .run()
            .await
            .expect_success();
    }
}
