//! A start that has to wait for the database says why, and can be stopped.

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    output_contains_no_terminal_control_characters,
    every_program_starts_on_the_schema_of_the_next_release,
] sqlite [
    a_sqlite_file_is_created_only_with_its_mode,
    an_unusable_sqlite_side_file_is_named,
    a_start_that_waits_for_a_writer_names_its_process,
    a_start_waits_longer_than_a_request,
] postgres [
    a_start_that_waits_for_a_lock_names_its_holder_and_continues,
    a_waiting_start_can_be_stopped,
    an_index_that_was_not_built_is_shown_and_tried_again,
]);

const LOCK: &str = "LOCK TABLE seaql_migrations IN ACCESS EXCLUSIVE MODE";

/// All programs and arguments that open the database.
const PROGRAMS: [(&str, &[&str]); 6] = [
    ("api", &[]),
    ("api", &["token", "list"]),
    ("jobs", &[]),
    ("jobs", &["--once"]),
    ("jobs", &["keys", "list"]),
    ("migration", &["up"]),
];

fn program(
    case: &Case,
    upstream: &Upstream,
    (name, arguments): (&'static str, &'static [&'static str]),
) -> Setup {
    let setup = match name {
        "api" => case.api(upstream),
        "jobs" => case.jobs(upstream),
        name => case.program(name),
    };
    setup.arguments(arguments.iter().copied())
}

/// A slow machine may name the cause only in its second report.
async fn wait_for_log_line(service: &Service, words: &str) -> String {
    eventually(words, async || {
        service.log().lines().find(|line| line.contains(words)).map(str::to_owned)
    })
    .await
}

async fn a_start_that_waits_for_a_lock_names_its_holder_and_continues(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let lock =
        case.database.hold_lock(&format!("SET application_name = 'night dump'; {LOCK}")).await;
    let waiting = PROGRAMS.map(|command| (command, program(case, &upstream, command).spawn()));
    for ((name, _), process) in &waiting {
        let line =
            wait_for_log_line(process, "the table seaql_migrations is held by session").await;
        assert!(line.starts_with(&format!("{name}: still waiting for ")), "{line}");
        for words in ["night dump", "idle in transaction"] {
            assert!(line.contains(words), "{line}");
        }
        assert!(!process.has_exited(), "{name}: {}", process.log());
    }
    service.post(&case.key(), &case.body()).await.expect_created();
    lock.release().await;
    for ((name, arguments), process) in waiting {
        match (name, arguments) {
            ("api", []) => process.wait_until_ready().await,
            ("jobs", []) => {
                eventually("the scheduler runs", async || {
                    process.output().contains("the scheduler runs").then_some(())
                })
                .await;
                process.terminate();
            }
            _ => {}
        }
        if (name, arguments.is_empty()) != ("api", true) {
            assert_eq!(
                process.wait_for_exit().await,
                Some(0),
                "{name} {arguments:?}: {}",
                process.log()
            );
        }
    }
}

async fn a_waiting_start_can_be_stopped(case: &Case) {
    let (upstream, service) = case.start_service().await;
    drop(service);
    let lock = case.database.hold_lock(LOCK).await;
    let behind_a_lock = PROGRAMS.map(|command| program(case, &upstream, command).spawn());
    let link = case.database.link().await;
    for process in &behind_a_lock {
        wait_for_log_line(process, "still waiting for the migration").await;
        process.terminate();
        assert_eq!(process.wait_for_exit().await, Some(1), "{}", process.log());
        wait_for_log_line(process, "stopped while waiting for the migration").await;
    }
    lock.release().await;
    link.hold();
    let without_a_response = PROGRAMS.map(|command| program(case, &upstream, command).spawn());
    for process in &without_a_response {
        wait_for_log_line(process, "does not respond").await;
        process.terminate();
        assert_eq!(process.wait_for_exit().await, Some(1), "{}", process.log());
        wait_for_log_line(process, "stopped while waiting for the database").await;
    }
    link.resume();
}

async fn a_start_that_waits_for_a_writer_names_its_process(case: &Case) {
    let (upstream, service) = case.start_service().await;
    drop(service);
    let writer = case.database.block_writes().await;
    for command in PROGRAMS {
        let process = program(case, &upstream, command).spawn();
        let line =
            wait_for_log_line(&process, &format!("is locked by process {}", std::process::id()))
                .await;
        assert!(line.contains("still waiting for"), "{line}");
        process.terminate();
        assert_eq!(process.wait_for_exit().await, Some(1), "{}", process.log());
    }
    writer.release().await;
}

/// Another process may migrate the database for minutes. The first report comes after two seconds.
async fn a_start_waits_longer_than_a_request(case: &Case) {
    let (upstream, service) = case.start_service().await;
    drop(service);
    let writer = case.database.block_writes().await;
    let waiting = PROGRAMS.map(|command| {
        program(case, &upstream, command).set("DATABASE_ACQUIRE_TIMEOUT", "500ms").spawn()
    });
    for process in &waiting {
        wait_for_log_line(process, "still waiting for").await;
        assert!(!process.has_exited(), "{}", process.log());
    }
    writer.release().await;
    for ((name, arguments), process) in PROGRAMS.iter().zip(&waiting) {
        match (*name, arguments.is_empty()) {
            ("api", true) => process.wait_until_ready().await,
            ("jobs", true) => process.terminate(),
            _ => assert_eq!(process.wait_for_exit().await, Some(0), "{}", process.log()),
        }
    }
}

async fn a_sqlite_file_is_created_only_with_its_mode(case: &Case) {
    let file = case.folder().join("new").join("reservations.db");
    let url = format!("sqlite://{}", file.display());
    let migrate = async |url: &str| {
        case.program("migration").set("DATABASE_URL", url).arguments(["up"]).run().await
    };
    let ended = migrate(&url).await;
    assert!(ended.expect_refusal().stderr.contains("?mode=rwc"), "{ended:?}");
    assert!(!file.parent().unwrap().exists());
    migrate(&format!("{url}?mode=rwc")).await.expect_success();
    // An existing file needs no mode.
    migrate(&url).await.expect_success();
}

async fn an_unusable_sqlite_side_file_is_named(case: &Case) {
    for (name, folder) in [
        ("notes.db-wal", false),
        ("drawer.db-wal", true),
        ("drawer.db-shm", true),
        ("drawer.db-journal", true),
    ] {
        let file = case.folder().join(name);
        let database = name.split('-').next().unwrap();
        if folder {
            std::fs::create_dir(&file).unwrap();
        } else {
            std::fs::write(&file, "unrelated notes").unwrap();
        }
        let url = format!("sqlite://{}?mode=rwc", case.folder().join(database).display());
        let ended =
            case.program("migration").set("DATABASE_URL", &url).arguments(["up"]).run().await;
        assert!(ended.expect_refusal().stderr.contains(name), "{ended:?}");
        if folder {
            std::fs::remove_dir(&file).unwrap();
        } else {
            assert_eq!(std::fs::read_to_string(&file).unwrap(), "unrelated notes");
        }
    }
}

async fn output_contains_no_terminal_control_characters(case: &Case) {
    const CONTROL_CHARACTERS: &str = "\u{1b}[2J\u{9b}1m\u{202e}\rx";
    let (upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let is_printable =
        |text: &str| text.chars().all(|c| c == '\n' || !(c.is_control() || c == '\u{202e}'));
    for (name, arguments) in [
        ("api", &[CONTROL_CHARACTERS][..]),
        ("api", &["token", "create", "--account", CONTROL_CHARACTERS]),
        ("api", &["--listen", CONTROL_CHARACTERS]),
        ("jobs", &["keys", CONTROL_CHARACTERS]),
        ("jobs", &["keys", "list", "--state", CONTROL_CHARACTERS]),
        ("migration", &[CONTROL_CHARACTERS]),
        ("migration", &["up", "--database-url", CONTROL_CHARACTERS]),
    ] {
        let setup = if name == "jobs" { case.jobs(&upstream) } else { case.program(name) };
        let ended = setup.arguments(arguments.iter().copied()).run().await;
        assert!(
            ended.status.is_some_and(|status| status > 0)
                && is_printable(&ended.stderr)
                && is_printable(&ended.stdout),
            "{arguments:?}: {ended:?}"
        );
    }
    // The same holds for stored values.
    case.database
        .execute(&format!("UPDATE idempotency_key SET account = '{CONTROL_CHARACTERS}'"))
        .await;
    let list = case.jobs(&upstream).arguments(["keys", "list"]).run().await;
    assert!(
        list.expect_success().stdout.contains("\\u{1b}[2J") && is_printable(&list.stdout),
        "{list:?}"
    );
}

/// In the middle of an upgrade, a process of the older release may start again.
async fn every_program_starts_on_the_schema_of_the_next_release(case: &Case) {
    let (upstream, service) = case.start_service().await;
    case.database
        .execute(
            "INSERT INTO seaql_migrations (version, applied_at) \
             VALUES ('m20991231_000001_next_release', 0)",
        )
        .await;
    let older = case.api(&upstream).start().await;
    for command in [("jobs", &["--once"][..]), ("migration", &["up"]), ("migration", &["status"])] {
        let process = program(case, &upstream, command).spawn();
        assert_eq!(process.wait_for_exit().await, Some(0), "{command:?}: {}", process.log());
    }
    let (key, body) = (case.key(), case.body());
    assert_eq!(older.settle(&key, &body).await.status, 201);
    assert_eq!(service.settle(&key, &body).await.status, 201);
}

async fn an_index_that_was_not_built_is_shown_and_tried_again(case: &Case) {
    let migration = async |command| case.program("migration").arguments([command]).run().await;
    assert!(!migration("up").await.expect_success().stdout.contains("pending"));
    case.database.execute("DROP INDEX reservation_start_idx").await;
    // The build waits for this writer, so the test can interrupt it.
    let writer = case.database.hold_lock("LOCK TABLE reservation IN ROW EXCLUSIVE MODE").await;
    let interrupt = "SELECT pg_cancel_backend(pid) FROM pg_stat_activity \
         WHERE datname = current_database() AND query LIKE 'CREATE INDEX CONCURRENTLY%'";
    let (_, service) = case.start_service().await;
    eventually("the build fails", async || {
        case.database.execute(interrupt).await;
        service.log().contains("cannot build the index").then_some(())
    })
    .await;
    let status = migration("status").await;
    assert!(status.stdout.ends_with("pending index reservation_start_idx\n"), "{status:?}");
    writer.release().await;
    eventually("the index is built", async || {
        (!migration("status").await.expect_success().stdout.contains("pending")).then_some(())
    })
    .await;
}
