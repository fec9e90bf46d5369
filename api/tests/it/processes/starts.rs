//! A start that has to wait for the database says why, and can be stopped.

use crate::common::backlog;
use crate::support::Engine;
use crate::support::database::HeldLock;
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    output_contains_no_terminal_control_characters,
    every_program_starts_on_the_schema_of_the_next_release,
    a_command_gives_up_behind_a_lock_and_a_server_waits: "needs Linux",
    a_command_that_meets_a_lock_later_names_its_holder: "needs Linux",
] sqlite [
    a_sqlite_file_is_created_only_with_its_mode,
    an_unusable_sqlite_side_file_is_named,
    a_start_that_waits_for_a_writer_names_its_process: "slow",
    a_start_waits_longer_than_a_request,
] postgres [
    a_start_that_waits_for_a_lock_names_its_holder_and_continues,
    a_waiting_start_can_be_stopped,
    a_command_gives_up_on_a_migration_that_a_reader_blocks,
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

/// The minute is over immediately, and no single try takes long.
fn impatient(setup: Setup) -> Setup {
    setup.set("GIVE_UP_AFTER_MS", 1000).set("DATABASE_ACQUIRE_TIMEOUT", "2s")
}

/// Leaves a transaction open. Returns it with the words that name it.
async fn forgotten_transaction(case: &Case, on_postgres: &str) -> (HeldLock, String) {
    match case.engine {
        Engine::Sqlite => {
            (case.database.block_writes().await, format!("by process {}", std::process::id()))
        }
        Engine::Postgres => {
            let lock = format!("SET application_name = 'forgotten'; {on_postgres}");
            (case.database.hold_lock(&lock).await, "(forgotten, role ".into())
        }
    }
}

/// A busy machine may not find the holder in time, so this repeats the command.
async fn failure_that_names(holder: &str, command: impl Fn() -> Setup) -> String {
    eventually(&format!("a command fails and says {holder}"), async || {
        let process = command().spawn();
        assert_eq!(process.wait_for_exit().await, Some(1), "{}", process.log());
        let log = process.log();
        let is_result = |line: &str| !line.contains("still waiting") && line.contains(holder);
        log.lines().any(is_result).then_some(log)
    })
    .await
}

async fn a_command_gives_up_behind_a_lock_and_a_server_waits(case: &Case) {
    let upstream = case.upstream().await;
    let up = ("migration", &["up"][..]);
    program(case, &upstream, up).run().await.expect_success();
    let (lock, holder) =
        forgotten_transaction(case, "CREATE INDEX ON idempotency_key (reference)").await;
    let patient = [("api", &[][..]), up]
        .map(|command| program(case, &upstream, command).set("GIVE_UP_AFTER_MS", 0).spawn());
    let commands: [(_, &[_]); 3] = [
        ("jobs", &["--once", "--job", "cleanup"]),
        ("jobs", &["keys", "list"]),
        ("api", &["token", "create", "--account", "acme"]),
    ];
    let gives_up = async |command| {
        let log =
            failure_that_names(&holder, || impatient(program(case, &upstream, command))).await;
        assert!(log.contains("gave up after") && !log.contains("migration of"), "{log}");
    };
    together(commands.map(gives_up)).await;
    for process in &patient {
        wait_for_log_line(process, "still waiting for the database").await;
        assert!(!process.has_exited(), "{}", process.log());
    }
    lock.release().await;
    patient[0].wait_until_ready().await;
    assert_eq!(patient[1].wait_for_exit().await, Some(0), "{}", patient[1].log());

    drop(patient);
    let (lock, _) = forgotten_transaction(case, LOCK).await;
    gives_up(("migration", &["status"])).await;
    lock.release().await;
}

/// The start does not need what is locked on PostgreSQL. On SQLite, the lock comes after the start.
async fn a_command_that_meets_a_lock_later_names_its_holder(case: &Case) {
    let ctl = |arguments: &str| case.program("reservation-ctl").arguments(arguments.split(' '));
    ctl("token create --account acme").run().await.expect_success();
    if case.engine == Engine::Postgres {
        ctl("--once --job cleanup").run().await.expect_success();
        let rows = "UPDATE api_token SET role = role; UPDATE job_run SET job = job";
        let (lock, holder) = forgotten_transaction(case, rows).await;
        let fails = async |command| failure_that_names(&holder, || ctl(command)).await;
        together(["token revoke --all", "--once --job cleanup"].map(fails)).await;
        return lock.release().await;
    }
    const KEYS: usize = 30_000;
    case.database.execute(&backlog::expired_keys(false, KEYS)).await;
    let cleanup = ctl("--once --job cleanup").set("DATABASE_ACQUIRE_TIMEOUT", "2s").spawn();
    eventually("the cleanup has begun", async || {
        let left = case.database.number("SELECT count(*) AS n FROM idempotency_key").await;
        (left < KEYS as i64).then_some(())
    })
    .await;
    let (lock, holder) = forgotten_transaction(case, "").await;
    assert_eq!(cleanup.wait_for_exit().await, Some(1), "{}", cleanup.log());
    let result = wait_for_log_line(&cleanup, "delete-expired-keys: failed").await;
    assert!(result.contains(&holder), "{result}");
    lock.release().await;
}

async fn a_command_gives_up_on_a_migration_that_a_reader_blocks(case: &Case) {
    let ctl = |arguments: &str| case.program("reservation-ctl").arguments(arguments.split(' '));
    ctl("migration up").run().await.expect_success();
    let undo = "ALTER TABLE reservation DROP COLUMN earlier_versions; \
         DELETE FROM seaql_migrations WHERE version LIKE '%add_earlier_versions'";
    case.database.execute(undo).await;
    let (lock, holder) = forgotten_transaction(case, "TABLE reservation").await;
    let log = failure_that_names(&holder, || ctl("keys list").set("GIVE_UP_AFTER_MS", 4000)).await;
    assert!(log.contains("still waiting for the migration of its schema"), "{log}");
    lock.release().await;
    ctl("keys list").run().await.expect_success();
}

async fn a_waiting_start_can_be_stopped(case: &Case) {
    let (upstream, service) = case.start_service().await;
    drop(service);
    let lock = case.database.hold_lock(LOCK).await;
    let behind_a_lock = PROGRAMS.map(|command| program(case, &upstream, command).spawn());
    let link = case.database.link().await;
    for process in &behind_a_lock {
        wait_for_log_line(process, "still waiting for the database").await;
        process.terminate();
        assert_eq!(process.wait_for_exit().await, Some(1), "{}", process.log());
        wait_for_log_line(process, "stopped while waiting for the database").await;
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
    together(
        PROGRAMS
            .map(async |command| {
                // With one database, each would have to wait for the commits of the others after its start.
                let case = Case::new(case.engine).await;
                let (upstream, service) = case.start_service().await;
                drop(service);
                let writer = case.database.block_writes().await;
                let process = program(&case, &upstream, command)
                    .set("DATABASE_ACQUIRE_TIMEOUT", "500ms")
                    .spawn();
                wait_for_log_line(&process, "still waiting for").await;
                assert!(!process.has_exited(), "{}", process.log());
                writer.release().await;
                match command {
                    ("api", []) => process.wait_until_ready().await,
                    ("jobs", []) => process.terminate(),
                    _ => assert_eq!(process.wait_for_exit().await, Some(0), "{}", process.log()),
                }
                drop(process);
                case.verify_and_remove().await;
            })
            .map(Box::pin),
    )
    .await;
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
