//! `api` warns about a setup that lets strangers in. Runs from cron stay silent.

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    clear_text_to_another_machine_is_warned_about_once,
    a_first_token_from_the_settings_warns_about_local,
    an_unsupported_protocol_for_spans_is_warned_about,
] postgres [
    other_roles_that_may_write_tokens_are_named,
]);

/// Returns the lines of the log with these words, once the server has stopped.
pub async fn warnings(api: Setup, words: &str) -> Vec<String> {
    let service = api.start().await;
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0), "{}", service.log());
    service.log().lines().filter(|line| line.contains(words)).map(str::to_owned).collect()
}

async fn clear_text_to_another_machine_is_warned_about_once(case: &Case) {
    let upstream = case.upstream().await;
    // Every call goes to the scripted system, so nothing looks the name up.
    let at = |url: &str, setup: Setup| {
        setup.set("BOOKING_URL", url).set("BOOKING_PROXY", upstream.url())
    };
    let (elsewhere, secure) = ("http://booking.invalid", "https://booking.invalid");
    for (url, count) in [(elsewhere, 1), (&upstream.url(), 0)] {
        assert_eq!(warnings(at(url, case.api(&upstream)), "in clear").await.len(), count, "{url}");
    }
    for (url, command, count) in [
        (elsewhere, "booking check", 1),
        (secure, "booking check", 0),
        (elsewhere, "--once", 0),
        (elsewhere, "bookings refresh", 0),
    ] {
        let ended = at(url, case.jobs(&upstream)).arguments(command.split(' ')).run().await;
        assert_eq!(ended.stderr.matches("in clear").count(), count, "{ended:?}");
    }
}

async fn a_first_token_from_the_settings_warns_about_local(case: &Case) {
    const SHOP: &str = "shop:a-token-of-the-shop";
    let upstream = case.upstream().await;
    // A real booking system refuses such a token.
    let trial = || case.api(&upstream).set("BOOKING_SANDBOX_URL", upstream.url());
    let count = async |tokens: &str| {
        warnings(trial().set("API_TOKENS", tokens), "--account local").await.len()
    };
    let reopen = async || case.database.execute("DELETE FROM api_token").await;
    assert_eq!(count(SHOP).await, 0, "`local` has no data");
    reopen().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Status(409)]]);
    let first = trial().start().await.settle(&key, &body).await;
    assert!(warnings(trial(), "--account local").await.is_empty());
    assert_eq!(count(&format!("{SHOP},local:a-token-of-local-too")).await, 0);
    reopen().await;
    assert_eq!([count(SHOP).await, count(SHOP).await], [1, 0]);

    let create = case.jobs(&upstream).arguments(["token", "create", "--account", "local"]);
    let token = format!("local:{}", create.run().await.expect_success().stdout.trim());
    let service = trial().set("API_TOKENS", token).start().await;
    service.post(&key, &body).await.expect_replay_of(&first);
}

async fn an_unsupported_protocol_for_spans_is_warned_about(case: &Case) {
    let upstream = case.upstream().await;
    for (protocol, count) in [("grpc", 1), ("http/protobuf", 0)] {
        let api = case
            .api(&upstream)
            .set("OTEL_EXPORTER_OTLP_ENDPOINT", upstream.url())
            .set("OTEL_TRACES_SAMPLER", "always_off")
            .set("OTEL_EXPORTER_OTLP_PROTOCOL", protocol);
        assert_eq!(warnings(api, "http/protobuf").await.len(), count, "{protocol}");
    }
}

async fn other_roles_that_may_write_tokens_are_named(case: &Case) {
    let (upstream, db) = (case.upstream().await, &case.database);
    let (owner_url, app_url) = (db.owner_url().await, db.role_url().await);
    let (owner, app) = (db.name(), db.role());
    let [anon, gateway, group] = ["anon", "gateway", "group"].map(|role| format!("{owner}_{role}"));
    db.execute(&format!(
        "CREATE ROLE {anon}; CREATE ROLE {group} ROLE {app}; \
         CREATE ROLE {gateway} LOGIN NOINHERIT; \
         ALTER DEFAULT PRIVILEGES FOR ROLE {owner} GRANT ALL ON TABLES TO {group}; \
         ALTER DEFAULT PRIVILEGES FOR ROLE {owner} IN SCHEMA public GRANT ALL ON TABLES TO {anon}"
    ))
    .await;
    let migrate = case.program("migration").set("DATABASE_URL", &owner_url).arguments(["up"]);
    migrate.run().await.expect_success();
    let expect = async |url: &str, roles: Option<&str>| {
        let found = warnings(case.api(&upstream).set("DATABASE_URL", url), "api_token").await;
        match (&found[..], roles) {
            ([], None) => {}
            ([line], Some(roles)) if line.ends_with(&format!("roles=\"{roles}\"")) => {
                assert!(line.contains("docs/operate/postgresql.md#a-schema-of-its-own"), "{line}");
            }
            _ => panic!("{found:?} should name {roles:?}"),
        }
    };
    expect(&app_url, Some(&anon)).await;
    // A superuser has the rights of every role, but belongs to none.
    expect(&db.url(), Some(&format!("{anon}, {group}, {app} (as {group})"))).await;
    let ended = case.jobs(&upstream).set("DATABASE_URL", &app_url).arguments(["--once"]);
    assert!(!ended.run().await.expect_success().stderr.contains("api_token"));

    // As on Supabase, where the usual role belongs to `anon` too.
    db.execute(&format!("GRANT {anon} TO {app}, {gateway}")).await;
    expect(&app_url, Some(&format!("{gateway} (as {anon})"))).await;

    db.execute(&format!(
        "REVOKE ALL ON api_token FROM {anon}; GRANT SELECT ON api_token TO {anon}"
    ))
    .await;
    expect(&app_url, None).await;
    db.execute("GRANT UPDATE (role) ON api_token TO PUBLIC").await;
    expect(&app_url, Some("PUBLIC")).await;
    db.execute(&format!(
        "GRANT ALL ON api_token TO {anon}; REVOKE ALL ON SCHEMA public FROM PUBLIC"
    ))
    .await;
    expect(&app_url, None).await;
    db.execute(&format!("DROP OWNED BY {anon}, {group}; DROP ROLE {anon}, {gateway}, {group}"))
        .await;
}
