//! `jobs database backup` and `jobs database restore`.

use crate::support::prelude::*;
use sea_orm::ConnectionTrait as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

tests!(sqlite [
    a_backup_under_load_is_restored_after_a_crash: "slow",
    a_restore_refuses_what_would_lose_data,
    a_restore_keeps_a_symbolic_link,
    a_read_only_backup_is_restored,
    a_backup_without_room_names_its_own_file,
    a_killed_backup_leaves_a_visible_part,
] postgres [
    postgresql_has_its_own_tools,
]);

async fn run(case: &Case, command: &str, file: &Path) -> crate::support::service::Exit {
    case.program("jobs").arguments(["database", command, file.to_str().unwrap()]).run().await
}

/// Bookings go on during the backup. Then the process is killed, and its write-ahead log stays
/// behind: it must not get into the restored file.
async fn a_backup_under_load_is_restored_after_a_crash(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let book = async |count: usize| {
        let bodies: Vec<_> = (0..count).map(|_| (case.key(), case.body())).collect();
        let replies = together(bodies.iter().map(|(key, body)| service.post(key, body))).await;
        bodies
            .into_iter()
            .zip(replies)
            .map(|((key, body), reply)| (key, body, reply))
            .collect::<Vec<_>>()
    };
    let before = book(100).await;
    let file = case.folder().join("backup.db");
    let mut meanwhile = Vec::new();
    let bookings = async {
        for _ in 0..5 {
            meanwhile.extend(book(20).await);
        }
    };
    let (saved, ()) = tokio::join!(run(case, "backup", &file), bookings);
    saved.expect_success();
    let later = book(50).await;
    for (_, _, reply) in before.iter().chain(&meanwhile).chain(&later) {
        reply.expect_created();
    }
    let used = run(case, "restore", &file).await;
    assert!(used.expect_refusal().stderr.contains("is in use by process"), "{used:?}");
    service.kill_9();
    assert!(case.folder().join("reservations.db-wal").exists(), "the crash leaves a log");

    let restored = run(case, "restore", &file).await;
    restored.expect_success();
    assert!(!case.folder().join("reservations.db-wal").exists());
    assert_eq!(
        case.database
            .number(
                "SELECT count(*) AS n FROM pragma_integrity_check WHERE integrity_check <> 'ok'"
            )
            .await,
        0
    );
    service.restart().await;
    for (key, body, reply) in &before {
        service.post(key, body).await.expect_replay_of(reply);
    }
    for (key, body, _) in &later {
        assert_eq!(service.key_state(key).await, None, "{body}");
    }
    assert_eq!(upstream.bookings().len(), before.len() + meanwhile.len() + later.len());

    // The replaced database is whole, so the restore can be undone.
    service.kill_9();
    run(case, "restore", &case.folder().join("reservations.db.replaced-1")).await.expect_success();
    service.restart().await;
    for (key, body, reply) in before.iter().chain(&later) {
        service.post(key, body).await.expect_replay_of(reply);
    }
}

async fn a_restore_refuses_what_would_lose_data(case: &Case) {
    let (_, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let made = service.post(&key, &body).await;
    made.expect_created();
    let file = |name: &str| case.folder().join(name);
    run(case, "backup", &file("backup.db")).await.expect_success();
    let again = run(case, "backup", &file("backup.db")).await;
    assert!(again.expect_refusal().stderr.contains("exists already"), "{again:?}");
    service.terminate();
    service.wait_for_exit().await;

    let whole = std::fs::read(file("backup.db")).unwrap();
    let mut damaged = whole.clone();
    damaged[4096..12288].fill(7);
    let other =
        sea_orm::Database::connect(format!("sqlite://{}?mode=rwc", file("other.db").display()))
            .await
            .unwrap();
    other.execute_unprepared("CREATE TABLE note (text text)").await.unwrap();
    other.close().await.unwrap();
    for (name, bytes, reason) in [
        ("empty.db", &b""[..], "not a database"),
        ("cut.db", &whole[..whole.len() / 2], "cut.db cannot be used"),
        ("damaged.db", &damaged[..], "damaged.db cannot be used"),
        ("text.db", &b"id,name\n1,taro\n"[..], "not a database"),
    ] {
        std::fs::write(file(name), bytes).unwrap();
        let refused = run(case, "restore", &file(name)).await;
        assert!(refused.expect_refusal().stderr.contains(reason), "{refused:?}");
    }
    for (name, reason) in [
        ("other.db", "not a database"),
        ("missing.db", "No such file"),
        ("reservations.db", "is the database itself"),
    ] {
        let refused = run(case, "restore", &file(name)).await;
        assert!(refused.expect_refusal().stderr.contains(reason), "{refused:?}");
    }
    service.restart().await;
    service.post(&key, &body).await.expect_replay_of(&made);
}

/// Returns a backup that has no row in `job_run`. The database has one.
async fn older_backup(case: &Case) -> PathBuf {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let file = case.folder().join("backup.db");
    run(case, "backup", &file).await.expect_success();
    case.database
        .execute("INSERT INTO job_run (job, last_success_ms, worker) VALUES ('later', 1, 'w')")
        .await;
    file
}

/// The database is on another disk, which may also have lost it.
async fn a_restore_keeps_a_symbolic_link(case: &Case) {
    let backup = older_backup(case).await;
    let (link, target) =
        (case.folder().join("reservations.db"), case.folder().join("disk/real.db"));
    std::fs::create_dir(case.folder().join("disk")).unwrap();
    std::fs::rename(&link, &target).unwrap();
    std::os::unix::fs::symlink("disk/real.db", &link).unwrap();
    for _ in ["it is there", "it is lost"] {
        run(case, "restore", &backup).await.expect_success();
        assert!(link.is_symlink());
        assert_eq!(case.database.number("SELECT count(*) AS n FROM job_run").await, 0);
        std::fs::remove_file(&target).unwrap();
    }
}

/// The backup is a copy of the file, so SQLite has to change its journal mode.
async fn a_read_only_backup_is_restored(case: &Case) {
    let backup = older_backup(case).await;
    std::fs::copy(case.folder().join("reservations.db"), &backup).unwrap();
    case.database.execute("DELETE FROM job_run").await;
    std::fs::set_permissions(&backup, std::fs::Permissions::from_mode(0o400)).unwrap();
    // Root ignores file permissions, so drop its capabilities.
    let without_root_rights = "if [ \"$(id -u)\" = 0 ]; then exec setpriv --inh-caps=-all \
         --bounding-set=-all \"$@\"; else exec \"$@\"; fi";
    let restore = case.program("jobs").arguments(["database", "restore", backup.to_str().unwrap()]);
    restore.wrapped_by(without_root_rights).run().await.expect_success();
    assert_eq!(case.database.number("SELECT count(*) AS n FROM job_run").await, 1);
}

async fn a_backup_without_room_names_its_own_file(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let file = case.folder().join("backup.db");
    let backup = case.program("jobs").arguments(["database", "backup", file.to_str().unwrap()]);
    let ended = backup.wrapped_by("trap '' XFSZ; ulimit -f 80; exec \"$@\"").run().await;
    let message = &ended.expect_refusal().stderr;
    assert!(
        message.contains("backup.db: it cannot be written") && !message.contains("reservations.db"),
        "{ended:?}"
    );
    assert!(!file.exists());
}

async fn postgresql_has_its_own_tools(case: &Case) {
    for command in ["backup", "restore"] {
        let refused = run(case, command, &case.folder().join("backup.db")).await;
        assert!(refused.expect_refusal().stderr.contains("pg_dump"), "{refused:?}");
    }
}

async fn a_killed_backup_leaves_a_visible_part(case: &Case) {
    case.program("jobs").arguments(["migration", "up"]).run().await.expect_success();
    let folder = case.folder().join("backups");
    std::fs::create_dir(&folder).unwrap();
    let file = folder.join("monday.db");
    let names = || {
        let entries = std::fs::read_dir(&folder).unwrap();
        Vec::from_iter(entries.map(|it| it.unwrap().file_name().into_string().unwrap()))
    };
    // The backup waits for this lock after it has made its part.
    let lock =
        case.database.hold_lock("COMMIT; PRAGMA journal_mode = DELETE; BEGIN EXCLUSIVE").await;
    let backup = case.program("jobs").arguments(["database", "backup", file.to_str().unwrap()]);
    let backup = backup.spawn();
    let part = eventually("the part exists", async || names().pop()).await;
    backup.kill_9();
    lock.release().await;
    assert!(part.starts_with("monday.db.") && part.ends_with(".part"), "{part}");
    run(case, "backup", &file).await.expect_success();
    assert!(names().contains(&part), "it may be the part of a backup that is running");
}
