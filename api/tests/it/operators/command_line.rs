//! `reservation-ctl`: its help, its spellings, and its runs from cron.

use crate::common::backlog;
use crate::common::clock::Clock;
use crate::support::Engine;
use crate::support::prelude::*;
use crate::support::service::Setup;
use std::collections::BTreeSet;

tests!(both [
    a_command_creates_no_tables_in_an_empty_database,
    token_create_and_keys_show_name_their_database,
    a_single_cleanup_deletes_all_and_says_so: "needs Linux",
] sqlite [
    one_tool_has_every_command_and_the_earlier_spellings_work,
    a_group_without_a_command_lists_its_commands,
    a_job_runs_by_the_name_that_it_prints,
    a_mistyped_command_gets_advice_in_one_line,
    the_help_of_the_server_begins_with_the_main_settings,
    the_manual_links_every_command_to_a_guide,
    the_help_of_a_command_shows_only_its_settings,
    a_command_in_another_folder_creates_no_database,
    the_first_token_may_create_the_database,
    wide_and_combining_characters_keep_a_table_aligned,
    a_single_run_that_runs_out_of_time_fails: "needs Linux",
    a_single_run_shows_its_progress_on_a_terminal: "needs Linux",
    an_empty_list_says_so_only_on_a_terminal: "needs Linux",
]);

/// These need what a server has stored.
const COMMANDS: [&str; 6] =
    ["--once", "--once --job cleanup", "keys list", "report", "token list", "webhook list"];

fn ctl(case: &Case, arguments: &str) -> Setup {
    case.program("reservation-ctl").arguments(arguments.split_whitespace())
}

async fn with_expired_keys(case: &Case, count: usize) {
    ctl(case, "migration up").run().await.expect_success();
    case.database.execute(&backlog::expired_keys(case.engine == Engine::Postgres, count)).await;
}

async fn one_tool_has_every_command_and_the_earlier_spellings_work(case: &Case) {
    ctl(case, "token create --account acme").run().await.expect_success();
    ctl(case, "webhook create --account acme https://shop.example/").run().await.expect_success();
    for (program, command, shown) in [
        ("api", "token list", "acme"),
        ("api", "webhook list", "shop.example"),
        ("jobs", "keys list", "REFERENCE"),
        ("jobs", "--once --job cleanup", "nothing was due"),
    ] {
        let direct = case.program(program).arguments(command.split(' '));
        for setup in [ctl(case, command), ctl(case, &format!("{program} {command}")), direct] {
            let ended = setup.run().await;
            assert!(ended.expect_success().stdout.contains(shown), "{ended:?}");
        }
    }
    assert!(
        ctl(case, "migration status")
            .set("BOOKING_URL", "")
            .run()
            .await
            .expect_success()
            .stdout
            .starts_with("applied ")
    );
    assert!(
        ctl(case, "migration --version")
            .run()
            .await
            .expect_success()
            .stdout
            .starts_with("migration ")
    );
    assert!(
        ctl(case, "octo check")
            .run()
            .await
            .expect_refusal()
            .stderr
            .starts_with("reservation-ctl: BOOKING_URL is not set")
    );
    let scheduler = ctl(case, "").set("BOOKING_URL", case.upstream().await.url()).spawn();
    case.wait_for_jobs().await;
    assert!(!scheduler.has_exited());
}

async fn a_group_without_a_command_lists_its_commands(case: &Case) {
    for (group, command) in [
        ("", "webhook"),
        ("", "api"),
        ("", "jobs"),
        ("keys", "resolve"),
        ("token", "revoke"),
        ("migration", "status"),
    ] {
        // A setting in the environment counts as an argument.
        for setup in [ctl(case, group), ctl(case, group).unset("DATABASE_URL")] {
            let ended = setup.run().await;
            let lists = ended.stderr.contains(&format!("Usage: reservation-ctl {group}"))
                && ended.stderr.contains(&format!("\n  {command} "));
            assert!(
                lists && !ended.stderr.contains("[env: ") && ended.status == Some(2),
                "{ended:?}"
            );
        }
    }
}

async fn a_job_runs_by_the_name_that_it_prints(case: &Case) {
    let (upstream, _service) = case.start_service().await;
    let all = case.jobs(&upstream).arguments(["--once"]).run().await;
    assert_eq!(all.expect_success().stdout.lines().count(), 3);
    for line in all.stdout.lines() {
        let (name, _) = line.split_once(':').unwrap();
        let one = case.jobs(&upstream).arguments(["--once", "--job", name]).run().await;
        assert_eq!(one.expect_success().stdout.trim(), line);
    }
}

async fn a_mistyped_command_gets_advice_in_one_line(case: &Case) {
    for (typed, advice) in [
        ("tokens list", "; did you mean 'token'?"),
        ("keys lst", "; did you mean 'list'?"),
        ("keys resolve KEY --booked", "; see --help"),
        ("cleanup", "; did you mean '--once --job cleanup'?"),
        ("jobs cleanup", "; did you mean '--once --job cleanup'?"),
        ("--once release-stale-leases", "; did you mean '--once --job release'?"),
        ("webhooks list", "; did you mean 'webhook'?"),
        ("token cleanup", "; see --help"),
    ] {
        let ended = ctl(case, typed).run().await;
        assert_eq!((ended.status, ended.stderr.lines().count()), (Some(2), 1), "{ended:?}");
        assert!(ended.stderr.trim_end().ends_with(advice), "{ended:?}");
    }
}

async fn the_help_of_the_server_begins_with_the_main_settings(case: &Case) {
    let help = case.program("api").arguments(["-h"]).run().await.stdout;
    let flags: Vec<_> = help.split_whitespace().filter(|word| word.starts_with("--")).collect();
    assert_eq!(flags[..3], ["--database-url", "--booking-url", "--listen"]);
}

async fn the_help_of_a_command_shows_only_its_settings(case: &Case) {
    let shown = async |setup: Setup| -> BTreeSet<String> {
        let help = setup.run().await.expect_success().stdout.clone();
        help.split("[env:")
            .skip(1)
            .map(|rest| rest.trim_start().split(['=', ']']).next().unwrap().to_owned())
            .collect()
    };
    for setup in [
        ctl(case, "token create --help"),
        ctl(case, "api token create --help"),
        ctl(case, "keys list --help"),
    ] {
        assert_eq!(
            Vec::from_iter(shown(setup).await),
            ["DATABASE_ACQUIRE_TIMEOUT", "DATABASE_URL"]
        );
    }
    let resolve = shown(ctl(case, "keys resolve --help")).await;
    assert!(
        resolve.contains("BOOKING_URL")
            && resolve.contains("ABSENT_AFTER")
            && !resolve.contains("CLEANUP_SCHEDULE"),
        "{resolve:?}"
    );
    assert!(shown(ctl(case, "jobs --help")).await.contains("CLEANUP_SCHEDULE"));
    // A flag that the help leaves out is accepted, and one before the command counts.
    ctl(case, "migration up").run().await.expect_success();
    ctl(case, &format!("--database-url {} token list --lease 9s", case.database.url()))
        .unset("DATABASE_URL")
        .run()
        .await
        .expect_success();
}

/// An empty new database would answer every question with "nothing".
async fn a_command_in_another_folder_creates_no_database(case: &Case) {
    let file = case.folder().canonicalize().unwrap().join("data/reservations.db");
    for command in COMMANDS {
        let ended = ctl(case, command).unset("DATABASE_URL").run().await;
        assert!(
            ended
                .expect_refusal()
                .stderr
                .contains(&format!("there is no database {};", file.display())),
            "{ended:?}"
        );
        assert!(!case.folder().join("data").exists(), "{command}");
    }
}

async fn a_command_creates_no_tables_in_an_empty_database(case: &Case) {
    if case.engine == Engine::Sqlite {
        std::fs::write(case.folder().join("reservations.db"), "").unwrap();
    }
    case.database.execute("CREATE TABLE of_another_program (n bigint)").await;
    for command in COMMANDS {
        let ended = ctl(case, command).run().await;
        assert!(ended.expect_refusal().stderr.contains("no tables of this service"), "{ended:?}");
    }
    assert!(case.database.refuses("SELECT 1 FROM idempotency_key").await);
}

async fn the_first_token_may_create_the_database(case: &Case) {
    let file = case.folder().canonicalize().unwrap().join("data/reservations.db");
    for is_first in [true, false] {
        let ended = ctl(case, "token create --account acme").unset("DATABASE_URL").run().await;
        assert_eq!(
            ended
                .expect_success()
                .stderr
                .contains(&format!("created the database {};", file.display())),
            is_first,
            "{ended:?}"
        );
    }
}

async fn token_create_and_keys_show_name_their_database(case: &Case) {
    let database = migration::database_location(&case.database.url());
    let mut token = String::new();
    for is_first in [true, false] {
        let created = ctl(case, "token create --account acme").run().await;
        let said = &created.expect_success().stderr;
        assert!(said.contains(&format!("for the database {database}.")), "{said}");
        // No server has run here, so none was open.
        assert!(!said.contains("no longer open"), "{said}");
        assert_eq!(said.contains("If a server already runs"), is_first, "{said}");
        token = created.stdout;
    }
    let ((_upstream, service), key) = (case.start_service().await, case.key());
    let show = || ctl(case, &format!("keys show {key}")).run();
    let missing = show().await;
    let expected = format!("no such key in the database {database}");
    assert!(missing.expect_refusal().stderr.contains(&expected), "{missing:?}");
    service.post(&key, &case.body()).token(token.trim()).await.expect_created();
    let shown = show().await;
    let expected = format!("\ndatabase          {database}\n");
    assert!(shown.expect_success().stdout.contains(&expected), "{shown:?}");
}

async fn a_single_cleanup_deletes_all_and_says_so(case: &Case) {
    with_expired_keys(case, 450).await;
    let clock = Clock::new(case.folder(), "clock");
    let ended =
        ctl(case, "--once --job cleanup").clock(&clock).set("FAST_BOOT_CLOCK", 1).run().await;
    assert_eq!(
        case.database.number("SELECT count(*) AS n FROM idempotency_key").await,
        0,
        "{ended:?}"
    );
    assert_eq!(ended.expect_success().stdout, "delete-expired-keys: 450 deleted\n");
    assert!(!ended.stderr.contains("so far"), "cron would mail it: {ended:?}");
}

async fn a_single_run_that_runs_out_of_time_fails(case: &Case) {
    ctl(case, "migration up").run().await.expect_success();
    let (upstream, clock) = (case.upstream().await, Clock::new(case.folder(), "clock"));
    for job in ["release", "webhooks"] {
        let ended = case
            .jobs(&upstream)
            .arguments(["--once", "--job", job])
            .clock(&clock)
            .set("FAST_BOOT_CLOCK", 1)
            .run()
            .await;
        assert!(ended.status == Some(1) && ended.stderr.contains("more may be due"), "{ended:?}");
    }
}

async fn a_single_run_shows_its_progress_on_a_terminal(case: &Case) {
    with_expired_keys(case, 4000).await;
    let ended = ctl(case, "--once --job cleanup").on_a_terminal().run().await;
    assert!(
        ended.expect_success().stdout.contains("00 deleted so far")
            && ended.stdout.contains("4000 deleted\r\n"),
        "{ended:?}"
    );
}

async fn an_empty_list_says_so_only_on_a_terminal(case: &Case) {
    ctl(case, "migration up").run().await.expect_success();
    for command in ["reservations list", "reservations list --search nobody"] {
        assert_eq!(ctl(case, command).run().await.expect_success().stderr, "", "{command}");
        let ended = ctl(case, command).on_a_terminal().run().await;
        assert!(ended.expect_success().stdout.contains("no reservation matches"), "{ended:?}");
    }
}

async fn wide_and_combining_characters_keep_a_table_aligned(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    // Each of these takes seven columns of a terminal.
    let items = ["ROOM-10", "会議室A", "Cafe\u{301}-10"];
    for item in items {
        let body = changed(&case.body(), json!({"item_code": item}));
        service.settle(&case.key(), &body).await.expect_reserved();
    }
    let ended = ctl(case, "reservations list").run().await;
    let table = &ended.expect_success().stdout;
    for item in items {
        let (_, rest) = table.split_once(item).unwrap();
        assert_eq!(rest.find(|character| character != ' '), Some(2), "{table}");
    }
}

async fn the_manual_links_every_command_to_a_guide(case: &Case) {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/commands.md");
    let page = std::fs::read_to_string(page).unwrap();
    let (mut commands, mut linked) = (vec![String::new()], 0);
    while let Some(command) = commands.pop() {
        let help = ctl(case, &format!("{command} --help")).run().await.stdout;
        let Some((_, list)) = help.split_once("\nCommands:\n") else {
            let name = format!("`{}`", command.trim());
            let mut rows = page.lines().filter(|line| line.contains(" | ["));
            assert!(rows.any(|row| row.contains(&name)), "{command}");
            linked += 1;
            continue;
        };
        let names = list.lines().map_while(|line| line.strip_prefix("  ")?.split(' ').next());
        let names = names.filter(|name| !["", "help"].contains(name));
        commands.extend(names.map(|name| format!("{command} {name}")));
    }
    assert!(linked > 30, "{linked}");
}
