//! SQLite's temporary files: bookings need none, and the other work finds a place for them where only
//! the folder of the database is writable, as with `docker run --read-only`.

use std::fs::File;
use std::time::UNIX_EPOCH;

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    a_booking_writes_no_temporary_file,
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

/// With this trigger, the journal of each outcome outgrows what SQLite keeps in memory by default.
const LARGE_JOURNALS: &str = "CREATE TABLE ballast AS SELECT randomblob(2000000) AS bytes; \
     CREATE TRIGGER rewrite_ballast AFTER UPDATE OF state ON idempotency_key \
     BEGIN UPDATE ballast SET bytes = randomblob(2000000); END";

/// SQLite deletes a temporary file immediately, so only the time of its folder shows it.
async fn a_booking_writes_no_temporary_file(case: &Case) {
    let upstream = case.upstream().await;
    let folder = case.folder().join("temporary");
    std::fs::create_dir(&folder).unwrap();
    let service =
        case.api(&upstream).set("SQLITE_TMPDIR", folder.display().to_string()).start().await;
    case.database.execute(LARGE_JOURNALS).await;
    File::open(&folder).unwrap().set_modified(UNIX_EPOCH).unwrap();
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(folder.metadata().unwrap().modified().unwrap(), UNIX_EPOCH);
}

async fn every_program_works_without_a_temporary_folder(case: &Case) {
    let upstream = case.upstream().await;
    let volume = case.folder().join("owner's data");
    let url = format!("sqlite://{}/reservations.db?mode=rwc", volume.display());
    let confined = |setup: Setup| setup.set("DATABASE_URL", &url).wrapped_by(READ_ONLY);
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
