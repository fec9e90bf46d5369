//! Paths at which SQLite works today, but loses its keys at a later start.

use crate::processes::warnings::warnings;
use crate::support::prelude::*;
use crate::support::service::Setup;
use std::fs::{File, create_dir, create_dir_all};

tests!(sqlite [
    no_program_creates_a_database_at_a_path_for_a_shell,
    a_database_at_a_path_for_a_shell_keeps_its_keys,
    a_file_that_is_mounted_without_its_folder_is_warned_about: "needs unshare",
]);

async fn no_program_creates_a_database_at_a_path_for_a_shell(case: &Case) {
    let upstream = case.upstream().await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let backup = case.program("jobs").arguments(["database", "backup", "backup.db"]);
    backup.run().await.expect_success();
    let absolute = format!("{}/$STAGE", case.folder().display());
    for folder in ["~", "$HOME", "${HOME}", &absolute] {
        for (program, words, query) in [
            ("migration", "up", "?mode=rwc"),
            ("jobs", "token create --account shop", "?mode=rwc"),
            ("jobs", "database restore backup.db", ""),
            ("api", "", "?mode=rwc"),
            ("api", "", ""),
        ] {
            let setup = case.program(program).set("BOOKING_URL", upstream.url());
            let setup = setup.set("DATABASE_URL", format!("sqlite://{folder}/r.db{query}"));
            let ended = setup.arguments(words.split_whitespace()).run().await;
            assert!(ended.expect_refusal().stderr.contains("look for that file"), "{ended:?}");
            assert!(!case.folder().join(folder).exists(), "{program} {words} made {folder}");
        }
    }

    // An absolute path may lead through a folder that really has such a name.
    let migrate = |folder: &str| {
        let url = format!("sqlite://{folder}/r.db?mode=rwc");
        create_dir(case.folder().join(folder)).unwrap();
        case.program("migration").set("DATABASE_URL", url).arguments(["up"]).run()
    };
    migrate(&absolute).await.expect_success();
    migrate("~").await.expect_refusal();
}

async fn a_database_at_a_path_for_a_shell_keeps_its_keys(case: &Case) {
    const FIRST_FOLDER: &str = "kim's 100%25?";
    let upstream = case.upstream_with(false, true).await;
    // An earlier version has created this file.
    let home = case.folder().join(FIRST_FOLDER).join("~");
    create_dir_all(&home).unwrap();
    File::create(home.join("r.db")).unwrap();
    let literal = |setup: Setup| setup.set("DATABASE_URL", "sqlite://~/r.db?mode=rwc");
    let in_first_folder =
        |setup: Setup| literal(setup).wrapped_by(&format!("cd \"{FIRST_FOLDER}\" && exec \"$@\""));
    let (key, body) = (case.key(), case.body());
    let first = in_first_folder(case.api(&upstream)).start().await.post(&key, &body).await;
    first.expect_created();

    let found = warnings(in_first_folder(case.api(&upstream)), "nothing expands the ~").await;
    assert_eq!(found.len(), 1, "{found:?}");
    let cron = in_first_folder(case.jobs(&upstream)).arguments(["--once"]).run().await;
    assert!(!cron.expect_success().stderr.contains("expands"), "{cron:?}");
    literal(case.api(&upstream)).run().await.expect_refusal();

    let setting = found[0].split_once("; set ").and_then(|(_, rest)| rest.split_once(". Do not"));
    let advice = format!("export {}; exec \"$@\"", setting.expect("a setting").0);
    let advised = || case.api(&upstream).wrapped_by(&advice);
    advised().start().await.post(&key, &body).await.expect_replay_of(&first);
    assert_eq!(upstream.bookings().len(), 1);
    assert_eq!(warnings(advised(), "expands").await, [""; 0]);
}

/// Runs a program as in a container that mounts `volume/r.db`, or all of `volume` if `mounted` is
/// empty. The mount exists only for this process, and needs no root.
fn in_container(case: &Case, setup: Setup, name: &str, mounted: &str) -> Setup {
    create_dir(case.folder().join(name)).unwrap();
    File::create(case.folder().join(name).join("r.db")).unwrap();
    setup.set("DATABASE_URL", format!("sqlite://./{name}/r.db")).wrapped_by(&format!(
        r#"exec unshare --map-root-user --mount sh -ec '
            mount --bind "volume/{mounted}" "{name}/{mounted}"
            exec "$@"' sh "$@""#
    ))
}

async fn a_file_that_is_mounted_without_its_folder_is_warned_about(case: &Case) {
    const WARNING: &str = "mount the file's folder";
    let upstream = case.upstream_with(false, true).await;
    // A migration may leave the schema in the `-wal` file, which no container sees. A backup has it.
    case.program("migration").arguments(["up"]).run().await.expect_success();
    create_dir(case.folder().join("volume")).unwrap();
    let copy = case.program("jobs").arguments(["database", "backup", "volume/r.db"]);
    copy.run().await.expect_success();
    let back_up = async |name: &str, mounted: &str| {
        let file = format!("{name}.db");
        let command = case.program("jobs").arguments(["database", "backup", &file]);
        in_container(case, command, name, mounted).run().await
    };

    let service = in_container(case, case.api(&upstream), "first server", "r.db").start().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    first.expect_created();
    let backup = back_up("first backup", "r.db").await;
    assert!(backup.expect_success().stderr.contains(WARNING), "{backup:?}");
    assert!(!backup.stdout.contains("complete"), "{backup:?}");
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
    assert_eq!(service.log().matches(WARNING).count(), 1, "{}", service.log());
    let cron = in_container(case, case.jobs(&upstream), "cron", "r.db").arguments(["--once"]);
    assert!(!cron.run().await.expect_success().stderr.contains(WARNING));

    // A server whose stop takes too long is killed, and leaves its log in the container.
    let service = in_container(case, case.api(&upstream), "killed server", "r.db").start().await;
    let (later_key, later_body) = (case.key(), case.body());
    let later = service.post(&later_key, &later_body).await;
    service.kill_9();
    let [left, host] =
        ["killed server", "volume"].map(|it| case.folder().join(it).join("r.db-wal"));
    std::fs::copy(left, host).unwrap();

    let service = in_container(case, case.api(&upstream), "last server", "").start().await;
    service.post(&key, &body).await.expect_replay_of(&first);
    service.post(&later_key, &later_body).await.expect_replay_of(&later);
    assert_eq!(upstream.bookings().len(), 2);
    let backup = back_up("second backup", "").await;
    assert_eq!(backup.expect_success().stderr, "");
    assert!(backup.stdout.contains("is a complete backup"), "{backup:?}");
    assert!(!service.log().contains(WARNING), "{}", service.log());
}
