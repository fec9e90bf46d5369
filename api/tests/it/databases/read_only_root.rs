//! SQLite where only the folder of the database is writable, as with `docker run --read-only`.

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

async fn every_program_works_without_a_temporary_folder(case: &Case) {
    let upstream = case.upstream().await;
    let volume = case.folder().join("owner's data");
    let url = format!("sqlite://{}/reservations.db?mode=rwc", volume.display());
    let confined = |setup: Setup| setup.set("DATABASE_URL", &url).wrapped_by(READ_ONLY);
    confined(case.program("migration")).arguments(["up"]).run().await.expect_success();
    let service = confined(case.api(&upstream)).start().await;
    // SQLite keeps the journal of a statement in memory up to 512 KiB (`.cargo/config.toml`).
    let book = async || {
        let body = changed(&case.body(), json!({"note": "n".repeat(900)}));
        service.post(&case.key(), &body).await.expect_created();
    };
    for _ in 0..100 {
        together((0..8).map(|_| book())).await;
    }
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
