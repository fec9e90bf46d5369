//! A bad setting stops the start with one clear line.

use crate::support::prelude::*;
use crate::support::service::Setup;
use std::collections::BTreeSet;

tests!(sqlite [
    a_bad_setting_stops_the_start_and_is_named: "slow",
    an_empty_setting_is_named_or_harmless: "slow",
    a_misspelt_setting_stops_the_start,
    another_word_for_idempotent_gets_a_warning,
    a_failed_start_prints_no_secret: "slow",
    a_settings_file_with_crlf_is_named,
    a_public_address_without_a_token_names_api_tokens,
    a_port_in_use_stops_the_start,
    a_start_that_cannot_look_up_its_bookings_advises_no_deletion,
    help_lists_every_setting,
    a_flag_overrides_the_environment,
] postgres [
    a_read_only_database_stops_the_start,
]);

async fn a_bad_setting_stops_the_start_and_is_named(case: &Case) {
    let upstream = case.upstream().await;
    for (name, value) in [
        ("LEASE", "soon"),
        ("LEASE", "0s"),
        ("LEASE", "500ms"),         // less than twice the connect timeout
        ("KEY_RETENTION", "2s"),    // less than LEASE + BOOKING_TIMEOUT
        ("ANSWER_WITHIN", "500ms"), // less than BOOKING_TIMEOUT
        ("BOOKING_TIMEOUT", "-1s"),
        ("BOOKING_URL", "no address"),
        ("BOOKING_URL", "ftp://127.0.0.1/"),
        ("BOOKING_URL", "http:///bookings"),
        ("BOOKING_URL", "http://127.0.0.1/ /"),
        ("BOOKING_URL", "http://user@127.0.0.1/"),
        ("BOOKING_URL", "http://127.0.0.1/?a=b"),
        ("BOOKING_PROXY", "localhost:3128"),
        ("WEBHOOK_PROXY", "socks5://127.0.0.1:1080"),
        ("BOOKING_TOKEN", "two words"),
        ("BOOKING_TOKEN", "ünsichtbar"),
        ("BOOKING_KEY_RETENTION", "1s"), // not more than BOOKING_TIMEOUT + ABSENT_AFTER
        ("BOOKING_IDEMPOTENT", "perhaps"),
        ("ON_DUPLICATE", "perhaps"),
        ("ON_ABSENT", "perhaps"),
        ("KEY_SYNTAX", "loose"),
        ("SCHEDULER", "sometimes"),
        ("RELEASE_SCHEDULE", "often"),
        ("RELEASE_SCHEDULE", "0 0 0 31 2 *"), // a date that never comes
        ("CLEANUP_SCHEDULE", "61 * * * * *"),
        ("REFRESH_SCHEDULE", "never"),
        ("DATABASE_URL", "mysql://127.0.0.1/x"),
        ("DATABASE_URL", "sqlite::memory:"),
        ("DATABASE_URL", "sqlite://x.db?mode=ro"),
        ("DATABASE_POOL", "0"),
        ("BODY_LIMIT", "much"),
        ("RATE_LIMIT", "some"),
        ("PUBLIC_URL", "no address"),
        ("PUBLIC_URL", "http://book.example/b c"),
        ("CORS_ORIGINS", ""),
        ("CORS_ORIGINS", "https://a.example,,https://b.example"),
        ("PUBLIC_URL", "https://user:word@book.example/"),
        ("API_TOKENS", "no-colon"),
        ("API_TOKENS", ","),
        ("API_TOKENS", "acme:one-token,other:one-token"),
        ("BOOKING_URL", "https://booking.example"), // the tests have no CA certificates
        ("LISTEN", "no address"),
        ("LISTEN", "localhost:8000"),
        ("RUST_LOG", "jobs=loud"),
    ] {
        let ended = case.api(&upstream).set(name, value).run().await;
        let flag = format!("--{}", name.to_lowercase().replace('_', "-"));
        let stderr = &ended.expect_refusal().stderr;
        assert!(
            stderr.contains(name) || stderr.contains(&flag),
            "{name}={value} is not named: {stderr}"
        );
    }
    let ended = case.jobs(&upstream).set("RELEASE_SCHEDULE", "often").run().await;
    ended.expect_refusal();
    let ended = case.jobs(&upstream).arguments(["--once", "keys", "list"]).run().await;
    assert!(ended.expect_refusal().stderr.contains("--once"), "{ended:?}");
}

/// In a container, a setting is the only way to a token before the first start.
async fn a_public_address_without_a_token_names_api_tokens(case: &Case) {
    let ended = case.program("api").set("LISTEN", format!("0.0.0.0:{}", free_port())).run().await;
    assert!(ended.expect_refusal().stderr.contains("API_TOKENS="), "{ended:?}");
}

async fn a_settings_file_with_crlf_is_named(case: &Case) {
    let run = async |program, arguments: &str, settings: &str| {
        std::fs::write(case.folder().join("settings"), settings).unwrap();
        let setup = case.program(program).arguments(arguments.split_whitespace());
        setup.wrapped_by(r#"set -a; . ./settings; exec "$@""#).run().await
    };
    for (program, arguments) in [("api", ""), ("reservation-ctl", "report"), ("migration", "up")] {
        let ended = run(program, arguments, "DATABASE_URL='sqlite://x.db?mode=rwc'\r\n").await;
        let stderr = &ended.expect_refusal().stderr;
        assert!(stderr.contains("DATABASE_URL ends with") && stderr.contains("CRLF"), "{stderr}");
    }
    for (settings, warns) in [("LEASE=30s\r\n", true), ("LEASE=30s\nNOT_OURS=1\r\n", false)] {
        let ended = run("api", "token create --account acme", settings).await;
        assert_eq!(ended.expect_success().stderr.contains("CRLF"), warns, "{ended:?}");
    }
}

async fn a_failed_start_prints_no_secret(case: &Case) {
    let upstream = case.upstream().await;
    let unused_port = free_port();
    for (name, value) in [
        ("DATABASE_URL", "mysql://user:s3cret@127.0.0.1/x".to_owned()),
        ("DATABASE_URL", "postgres://user:s3cret@127.0.0.1:port/x".to_owned()),
        ("DATABASE_URL", format!("postgres://user:s3cret@127.0.0.1:{unused_port}/x")),
        ("BOOKING_URL", "http://user:s3cret@127.0.0.1/".to_owned()),
        ("BOOKING_URL", "s3cret".to_owned()),
        ("BOOKING_PROXY", "http://user:s3cret#@127.0.0.1/".to_owned()),
        ("PUBLIC_URL", "https://user:s3cret@book.example/".to_owned()),
        ("PUBLIC_URL", "https://book.example/?token=s3cret".to_owned()),
        ("DATABASE_URL", "postgres://127.0.0.1/x?pasword=s3cret".to_owned()),
        ("BOOKING_TOKEN", "s3cret s3cret".to_owned()),
        ("API_TOKENS", "s3cret".to_owned()),
        ("API_TOKENS", "acme:s3 cret".to_owned()),
    ] {
        let quick = |setup: Setup| setup.set("DATABASE_ACQUIRE_TIMEOUT", "500ms").set(name, &value);
        for setup in [
            quick(case.api(&upstream)),
            quick(case.jobs(&upstream).arguments(["keys", "list"])),
            quick(case.program("migration").arguments(["up"])),
        ] {
            let ended = setup.run().await;
            assert!(
                !ended.stderr.contains("s3") && !ended.stdout.contains("s3"),
                "{name}: {ended:?}"
            );
            if value.contains(&unused_port.to_string()) {
                let stderr = &ended.expect_refusal().stderr;
                assert!(
                    stderr.contains(&format!("127.0.0.1:{unused_port}"))
                        && stderr.contains("refused"),
                    "{stderr}"
                );
            }
        }
        let help = case.program("api").set(name, &value).arguments(["--help"]).run().await;
        assert!(!help.expect_success().stdout.contains("s3"), "{name} is shown by --help");
    }
}

/// A standby is read-only, and so is a server that has run out of transaction ids.
async fn a_read_only_database_stops_the_start(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
    let url = format!("{}?options=-c%20default_transaction_read_only%3Don", case.database.url());
    let upstream = case.upstream().await;
    for setup in [case.api(&upstream), case.jobs(&upstream)] {
        let ended = setup.set("DATABASE_URL", &url).run().await;
        assert!(ended.expect_refusal().stderr.contains("read-only"), "{ended:?}");
    }
}

async fn a_port_in_use_stops_the_start(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ended =
        case.api(&upstream).set("LISTEN", format!("127.0.0.1:{}", service.port())).run().await;
    assert!(ended.expect_refusal().stderr.contains(&service.port().to_string()), "{ended:?}");
    service.post(&case.key(), &case.body()).await.expect_created();
}

async fn another_word_for_idempotent_gets_a_warning(case: &Case) {
    const HINT: &str = "is ignored; did you mean BOOKING_IDEMPOTENT?";
    let upstream = case.upstream().await;
    let with = |name| case.api(&upstream).set(name, false);
    for (name, warns) in [
        ("BOOKING_IDEMPOTENCY", true),
        ("BOOKING_IS_IDEMPOTENT", true),
        ("BOOKING_IDEMPOTENT_KEY", false),
    ] {
        let service = with(name).unset("BOOKING_IDEMPOTENT").start().await;
        assert_eq!(service.log().contains(HINT), warns, "{name}");
    }
    assert!(!with("BOOKING_IDEMPOTENCY").start().await.log().contains(HINT));
}

/// With `BOOKING_ULR` alone, the service would book in its sandbox.
async fn a_misspelt_setting_stops_the_start(case: &Case) {
    let upstream = case.upstream().await;
    for (setting, misspelt) in [
        ("BOOKING_URL", "BOOKING_ULR"),
        ("BOOKING_IDEMPOTENT", "BOOKING_IDEMPOTANT"),
        ("ABSENT_AFTER", "ABSENT_AFTR"),
        ("DATABASE_URL", "DATABASE_URI"),
    ] {
        let refused =
            case.api(&upstream).unset(setting).set(misspelt, "http://127.0.0.1:1").run().await;
        let line = format!("api: {misspelt} is not a setting; did you mean {setting}?");
        assert_eq!(refused.expect_refusal().stderr.trim(), line);
    }
    // The right one counts, and other programs have variables, too.
    case.api(&upstream)
        .set("BOOKING_ULR", "x")
        .set("RELEASE", "7")
        .set("LISTEN_FDS", "1")
        .start()
        .await;
    let service = case.api(&upstream).set("API_TOKEN", "s3cret").start().await;
    assert!(
        service.log().contains("API_TOKEN is not a setting and is ignored")
            && !service.log().contains("s3cret"),
        "{}",
        service.log()
    );
    case.api(&upstream)
        .unset("BOOKING_URL")
        .set("API_TOKEN", "x")
        .set("BOOKING_ULR", "x")
        .run()
        .await
        .expect_refusal();
}

/// `--help` and the tables in `docs/reference/settings.md` have the same settings and defaults.
async fn an_empty_setting_is_named_or_harmless(case: &Case) {
    let (upstream, _server) = case.start_service().await;
    for (program, words) in [("api", ""), ("jobs", "--once"), ("migration", "status")] {
        let help = case.program(program).arguments(["--help"]).run().await.stdout;
        let settings =
            help.split("[env:").skip(1).filter_map(|it| it.trim().split(['=', ']']).next());
        let names = Vec::from_iter(settings.chain(["LOG_FORMAT", "RUST_LOG"]));
        assert!(names.contains(&"DATABASE_URL"), "{help}");
        for name in names {
            let setup = case.program(program).set("BOOKING_URL", upstream.url()).set(name, "");
            let process = setup.arguments(words.split_whitespace()).spawn();
            let works = eventually("it ends or serves", async || {
                let serves = process.output().contains("http://").then_some(true);
                process.exit_status().map(|status| status.success()).or(serves)
            });
            if !works.await {
                let (log, flag) = (process.log(), name.to_lowercase().replace('_', "-"));
                let is_named = log.contains(name) || log.contains(&format!("--{flag}"));
                assert!(is_named && log.lines().count() == 1, "{program}, {name}=: {log}");
            }
        }
    }
}

async fn help_lists_every_setting(case: &Case) {
    let help = case.program("api").arguments(["--help"]).run().await;
    help.expect_success();
    let page = std::fs::read_to_string(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../docs/reference/settings.md"
    ))
    .unwrap();
    let name = |text: &str| {
        text.chars().take_while(|c| c.is_ascii_uppercase() || *c == '_').collect::<String>()
    };
    let mut rows: BTreeSet<String> = page.split("\n| `").map(name).collect();
    for setting in help.stdout.split("[env: ").skip(1) {
        let name = name(setting);
        assert!(rows.remove(&name), "{name} is not in the page");
        let default = setting
            .split_once(']')
            .and_then(|(_, rest)| rest.trim_start().strip_prefix("[default: ")?.split_once(']'));
        if let Some((default, _)) = default.filter(|(default, _)| *default != "\"\"") {
            let row = format!("| `{name}` | `{}` |", default.trim_matches('"'));
            assert!(page.contains(&row), "the page lacks {row}");
        }
    }
    // The settings of the log are no flags.
    assert!(
        rows.iter().eq(["", "LOG_FORMAT", "OTEL_EXPORTER_OTLP_ENDPOINT", "RUST_LOG"]),
        "{rows:?}"
    );
    for program in ["jobs", "migration"] {
        assert!(
            case.program(program)
                .arguments(["--help"])
                .run()
                .await
                .expect_success()
                .stdout
                .contains("DATABASE_URL"),
            "{program}"
        );
    }
}

async fn a_flag_overrides_the_environment(case: &Case) {
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("KEY_SYNTAX", "lenient")
        .arguments(["--key-syntax", "strict"])
        .start()
        .await;
    service
        .request("POST", "/reservations")
        .raw_key("bare")
        .json(&case.body())
        .await
        .expect_problem(400, "key-malformed");
}

async fn a_start_that_cannot_look_up_its_bookings_advises_no_deletion(case: &Case) {
    let listen = format!("127.0.0.1:{}", free_port());
    let sandboxed = case.program("api").set("SANDBOX_LISTEN", listen).start().await;
    sandboxed.post(&case.key(), &case.body()).await.expect_created();
    sandboxed.kill_9();
    let upstream = case.upstream().await;
    let expect = async |words: &str| {
        let exit = case.api(&upstream).run().await;
        let line = exit.expect_refusal().stderr.lines().last().unwrap();
        assert!(
            line.contains(words) && !line.contains("delete") && !line.contains("--force"),
            "{line}"
        );
    };
    upstream.on_lookup([vec![Page(200)]]);
    expect("gives no clear answer").await;
    upstream.close().await;
    expect("cannot be reached").await;
    case.database.execute("INSERT INTO booking_system VALUES (1, '', 'a-mapping')").await;
    expect("cannot be reached").await;
}
