//! SQLite where only the folder of the database is writable, as with `docker run --read-only`.

use sea_orm::ConnectionTrait as _;

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!("needs unshare": sqlite [every_program_works_without_a_temporary_folder]);

/// The mounts exist only for this one process.
const READ_ONLY: &str = r#"exec unshare --map-root-user --mount sh -ec '
    mount --bind "$PWD" "$PWD"
    for folder in /var/tmp /usr/tmp /tmp; do
        if [ -d $folder ]; then mount --rbind $folder $folder; mount -o remount,bind,ro $folder; fi
    done
    cd /tmp
    exec "$@"' sh "$@""#;

/// SQLite keeps a small journal of a statement in memory. This trigger makes each outcome of a key
/// need a temporary file.
const LARGE_JOURNALS: &str = "CREATE TABLE ballast AS SELECT randomblob(2000000) AS bytes; \
     CREATE TRIGGER rewrite_ballast AFTER UPDATE OF state ON idempotency_key \
     BEGIN UPDATE ballast SET bytes = randomblob(2000000); END";

async fn every_program_works_without_a_temporary_folder(case: &Case) {
    let upstream = case.upstream().await;
    let volume = case.folder().join("owner's data");
    let url = format!("sqlite://{}/reservations.db?mode=rwc", volume.display());
    let confined = |setup: Setup| setup.set("DATABASE_URL", &url).wrapped_by(READ_ONLY);
    confined(case.program("migration")).arguments(["up"]).run().await.expect_success();
    let database = sea_orm::Database::connect(&url).await.unwrap();
    database.execute_unprepared(LARGE_JOURNALS).await.unwrap();
    database.close().await.unwrap();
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
