//! Mistakes in `PGPASSFILE` and `PGSSLMODE`.

use std::os::unix::fs::PermissionsExt as _;

use super::postgres_urls::private_server;
use crate::support::prelude::*;

tests!(postgres [
    a_wrong_password_file_is_explained_and_never_logged,
    a_misspelt_mode_does_not_skip_the_check_of_the_certificate,
]);

async fn a_wrong_password_file_is_explained_and_never_logged(case: &Case) {
    let (server, _, _folder) = private_server().await;
    let rules = "host all postgres 127.0.0.1/32 trust\nhost all app 127.0.0.1/32 scram-sha-256\n";
    std::fs::write(format!("{}/pg_hba.conf", server.data()), rules).unwrap();
    server.start().await;
    let (upstream, file) = (case.upstream().await, case.folder().join("pgpass"));
    let run = |login: &str, filter, format| {
        let url = format!("postgres://{login}@{}/postgres", server.address());
        let api = case.api(&upstream).set("DATABASE_URL", url).set("PGPASSFILE", file.display());
        api.set("DATABASE_ACQUIRE_TIMEOUT", "30s")
            .set("RUST_LOG", filter)
            .set("LOG_FORMAT", format)
            .run()
    };
    for (content, mode, filter, format) in [
        ("s3cret\n", 0o600, "", "text"),
        ("*:*:*:s3cret\n", 0o600, "trace", "json"),
        ("s3cret", 0o600, "sqlx_postgres::options::pgpass[{line}]=trace", "text"),
        ("*:*:*:app:s3cret\n", 0o644, "trace", "text"),
    ] {
        std::fs::write(&file, content).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(mode)).unwrap();
        let ended = run("app", filter, format).await;
        assert!(!format!("{ended:?}").contains("s3cret"), "{ended:?}");
        let advice = format!("DATABASE:USER:PASSWORD and mode 0600 (its mode is 0{mode:o})");
        assert!(ended.status == Some(1) && ended.stderr.contains(&advice), "{ended:?}");
    }
    let url = format!("postgres://app@{}/postgres", server.address());
    for (name, value, says) in
        [("PGPASSFILE", "s3cret", "cannot be read"), ("PGPASSWORD", "", "PGPASSWORD is empty")]
    {
        let api = case.api(&upstream).set("DATABASE_URL", &url).set("RUST_LOG", "debug");
        let ended = api.set("DATABASE_ACQUIRE_TIMEOUT", "30s").set(name, value).run().await;
        assert!(ended.stderr.contains(says) && !ended.stderr.contains("s3cret"), "{ended:?}");
    }
    let without_file = run("app:wrong", "", "text").await;
    assert!(!without_file.expect_refusal().stderr.contains("PGPASSFILE"), "{without_file:?}");
}

async fn a_misspelt_mode_does_not_skip_the_check_of_the_certificate(case: &Case) {
    let (mut server, _, folder) = private_server().await;
    server.sockets = folder.path().display().to_string();
    server.start().await;
    let tcp = format!("postgres://postgres@{}/postgres", server.address());
    let status = |url: &str, mode| {
        let program = case.program("migration").set("DATABASE_URL", url).set("PGSSLMODE", mode);
        program.arguments(["status"]).run()
    };
    for mode in ["verify_full", "\"verify-full\"", "verify-full\r", "VERIFY"] {
        let ended = status(&tcp, mode).await;
        assert!(ended.expect_refusal().stderr.contains("PGSSLMODE="), "{ended:?}");
    }
    for (url, mode) in [
        (tcp.clone(), "required"),
        (format!("{tcp}?sslmode=disable"), "verify_full"),
        (format!("{tcp}?host={}", server.sockets), "verify_full"),
    ] {
        let ended = status(&url, mode).await;
        assert_eq!(ended.expect_success().stderr.matches("warning: PGSSLMODE=").count(), 1);
    }
    for (url, mode) in [(&*tcp, "PREFER"), (&tcp, ""), ("sqlite://x.db?mode=rwc", "verify_full")] {
        assert_eq!(status(url, mode).await.expect_success().stderr, "");
    }
    for url in [&tcp, &format!("{tcp}?sslrootcert=system")] {
        let ended = status(url, "VERIFY-FULL").await;
        assert!(ended.expect_refusal().stderr.contains("does not support TLS"), "{ended:?}");
    }
}
