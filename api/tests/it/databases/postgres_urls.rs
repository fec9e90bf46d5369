//! The ways in which `DATABASE_URL` leads to PostgreSQL: passwords, certificates, schemas and
//! versions.

use std::os::unix::fs::PermissionsExt as _;

use crate::common::database::Database;
use crate::common::postgres::{Programs, Server};
use crate::support::openssl::{openssl, version_1};
use crate::support::prelude::*;
use crate::support::service::Exit;
use tempfile::TempDir;

tests!(both [the_database_of_another_application_is_explained] postgres [
    what_only_psql_accepts_is_explained,
    a_ca_that_nothing_uses_is_warned_about,
    require_checks_the_certificate_against_a_named_ca,
    every_form_of_a_socket_is_taken,
    a_password_that_is_rotated_in_its_file_needs_no_restart,
    the_certificate_is_checked_against_those_of_the_system,
    without_tls_no_certificates_are_needed,
    the_migrations_of_another_application_are_not_ours,
    our_tables_in_a_later_schema_are_neither_used_nor_replaced,
    a_server_that_is_too_old_is_named,
    hostaddr_replaces_the_host_but_pghostaddr_is_only_a_default,
    the_password_file_is_searched_for_the_plain_address,
    the_default_user_is_that_of_the_process,
    no_timeout_of_the_database_ends_the_build_of_an_index,
]);

/// A server that has not started yet.
pub(super) async fn private_server() -> (Server, Programs, TempDir) {
    let programs = Programs::find().expect("PostgreSQL's server programs");
    let folder = programs.owned_folder("reservation-addresses-");
    let server = Server::new(&programs, folder.path(), "data", free_port(), 40);
    server.init().await;
    (server, programs, folder)
}

async fn migration(case: &Case, command: &str, parameters: &str) -> Exit {
    case.program("migration")
        .set("DATABASE_URL", format!("{}?{parameters}", case.database.url()))
        .arguments([command])
        .run()
        .await
}

async fn every_form_of_a_socket_is_taken(case: &Case) {
    let (mut server, _, folder) = private_server().await;
    let (folder, name) = (folder.path().display().to_string(), case.database.name());
    let rules = "host all postgres 127.0.0.1/32 trust\nlocal all app scram-sha-256\n";
    std::fs::write(format!("{}/pg_hba.conf", server.data()), rules).unwrap();
    server.sockets = format!("{folder},@{name}");
    server.start().await;
    let database = Database::create_on(format!("postgres://postgres@{}", server.address())).await;
    database.execute("CREATE ROLE app LOGIN PASSWORD 'a+b&c=@'").await;
    let (db, login, address) = (database.name(), "app:a+b&c=%40", server.address());
    let (port, encoded) = (address.split(':').nth(1).unwrap(), folder.replace('/', "%2F"));
    let status = |url: &str| {
        let setup = case.program("migration").set("DATABASE_URL", format!("postgresql://{url}"));
        setup.arguments(["status"])
    };
    for url in [
        format!("{login}@/{db}?host={folder}&port={port}"),
        format!("{login}@:{port}/{db}?host={encoded}&sslmode=require"),
        format!("{login}@{encoded}:{port}/{db}"),
        format!("{login}@?dbname={db}&host={folder}&port={port}"),
        format!("/{db}?host={folder}&port={port}&user=app&password=a%2Bb%26c%3D%40"),
        format!("/{db}?host={folder}&port={port}&user=app&password=a+b%26c%3D%40"),
        format!("{login}@:{port}/{db}?host=@{name}"),
        format!("{login}@%40{name}:{port}/{db}"),
    ] {
        let ended = status(&url).run().await;
        assert!(ended.stdout.starts_with("pending "), "{url}: {ended:?}");
    }
    let by_default = status(&format!("{login}@:{port}/{db}?host=")).set("PGHOST", &folder);
    by_default.run().await.expect_success();
    let ended = status(&format!("{login}@/{db}?host={folder}/none")).run().await;
    let socket = format!("{folder}/none/.s.PGSQL.5432");
    assert!(ended.expect_refusal().stderr.contains(&socket), "{ended:?}");
}

async fn a_password_that_is_rotated_in_its_file_needs_no_restart(case: &Case) {
    let (server, _, _folder) = private_server().await;
    let rules = "host all postgres 127.0.0.1/32 trust\nhost all app 127.0.0.1/32 scram-sha-256\n";
    std::fs::write(format!("{}/pg_hba.conf", server.data()), rules).unwrap();
    server.start().await;
    let database = Database::create_on(format!("postgres://postgres@{}", server.address())).await;
    database.execute("CREATE ROLE app LOGIN; GRANT ALL ON SCHEMA public TO app").await;
    let file = case.folder().join("pgpass");
    let rotate = async |password: &str| {
        std::fs::write(&file, format!("*:*:*:app:{password}\n")).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
        database.execute(&format!("ALTER ROLE app PASSWORD '{password}'")).await;
        database.execute(
            "SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE usename = 'app'"
        ).await;
    };
    rotate("first").await;
    let (upstream, url) = (case.upstream().await, database.url(None).replace("postgres@", "app@"));
    let service = case
        .api(&upstream)
        .set("DATABASE_URL", url)
        .set("PGPASSFILE", file.display())
        .start()
        .await;
    rotate("second").await;
    assert_eq!(service.get("/reservations").await.status, 200);
    service.post(&case.key(), &case.body()).await.expect_created();
}

async fn the_certificate_is_checked_against_those_of_the_system(case: &Case) {
    let (server, programs, _folder) = private_server().await;
    let certificate = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj \
         /CN=database -keyout server.key -out server.crt -addext subjectAltName=IP:127.0.0.1 \
         -addext basicConstraints=critical,CA:FALSE";
    let mut openssl = programs.command_at("openssl".as_ref());
    let made =
        openssl.args(certificate.split_whitespace()).current_dir(server.data()).output().unwrap();
    assert!(made.status.success(), "this test needs openssl: {made:?}");
    std::fs::write(format!("{}/postgresql.auto.conf", server.data()), "ssl = on\n").unwrap();
    server.start().await;
    let trusted = case.folder().join("our roots.pem");
    std::fs::copy(format!("{}/server.crt", server.data()), &trusted).unwrap();
    for parameters in [
        "sslmode=verify-full",
        "sslrootcert=system",
        "sslmode=verify-full&sslrootcert=system&connect_timeout=10",
    ] {
        let url = format!("postgres://postgres@{}/postgres?{parameters}", server.address());
        let status = || case.program("migration").set("DATABASE_URL", &url).arguments(["status"]);
        status().set("SSL_CERT_FILE", trusted.display()).run().await.expect_success();
        let unknown = status().run().await;
        assert!(
            unknown.expect_refusal().stderr.contains("certificate"),
            "{parameters}: {unknown:?}"
        );
    }
}

/// The variable may be set for another server. Every other mode that checks less than `verify-full`
/// is refused, as in libpq.
async fn without_tls_no_certificates_are_needed(case: &Case) {
    let status = |mode: &str| {
        let setup = case
            .program("migration")
            .set("DATABASE_URL", format!("{}?sslmode={mode}", case.database.url()));
        setup.set("PGSSLROOTCERT", "system").arguments(["status"]).run()
    };
    status("disable").await.expect_success();
    let weak = status("prefer").await;
    assert!(weak.expect_refusal().stderr.contains("needs sslmode=verify-full"), "{weak:?}");
}

async fn the_migrations_of_another_application_are_not_ours(case: &Case) {
    const PATH: &str = "options=-c%20search_path%3Dours,public";
    let other = "CREATE SCHEMA ours; CREATE TABLE seaql_migrations (version text, \
         applied_at bigint); INSERT INTO seaql_migrations \
         VALUES ('m20200101_000001_of_the_shop', 0)";
    case.database.execute(other).await;
    for command in ["status", "up"] {
        let ended = migration(case, command, PATH).await;
        assert!(!ended.expect_success().stdout.contains("of_the_shop"), "{ended:?}");
    }
    assert_eq!(case.database.number("SELECT count(*) AS n FROM public.seaql_migrations").await, 1);
    assert_eq!(case.database.number("SELECT count(*) AS n FROM ours.reservation").await, 0);
}

/// They may be another deployment's. Or they are ours, and somebody has made a schema with the name
/// of the role.
async fn our_tables_in_a_later_schema_are_neither_used_nor_replaced(case: &Case) {
    migration(case, "up", "").await.expect_success();
    case.database.execute("CREATE SCHEMA staging").await;
    let ended = migration(case, "up", "options=-c%20search_path%3Dstaging,public").await;
    assert!(
        ended
            .expect_refusal()
            .stderr
            .contains("set search_path to public to use them, or to staging alone"),
        "{ended:?}"
    );
    assert_eq!(
        case.database
            .number("SELECT count(*) AS n FROM pg_tables WHERE schemaname = 'staging'")
            .await,
        0
    );
    migration(case, "up", "options=-c%20search_path%3Dstaging").await.expect_success();
    migration(case, "up", "options=-c%20search_path%3Dstaging,public").await.expect_success();
}

/// A function that comes before PostgreSQL's own one makes the server report version 13.
async fn a_server_that_is_too_old_is_named(case: &Case) {
    let older = "CREATE FUNCTION public.current_setting(name text) RETURNS text \
         LANGUAGE sql AS $$ SELECT CASE name WHEN 'server_version_num' THEN '130016' \
         ELSE pg_catalog.current_setting(name) END $$";
    case.database.execute(older).await;
    let ended = migration(case, "up", "options=-c%20search_path%3Dpublic,pg_catalog").await;
    assert!(
        ended.expect_refusal().stderr.contains("PostgreSQL 13, but this service needs 14"),
        "{ended:?}"
    );
}

async fn the_database_of_another_application_is_explained(case: &Case) {
    let up = || case.program("migration").arguments(["up"]).run();
    up().await.expect_success();
    case.database.execute("UPDATE seaql_migrations SET version = version || '_of_the_shop'").await;
    let ended = up().await;
    assert!(ended.expect_refusal().stderr.contains("of its own"), "{ended:?}");
}

/// A server that demands TLS and the password `pl+um` of `app`. `root.crt` is its certificate.
async fn server_with_tls(case: &Case, is_version_1: bool) -> (Server, TempDir) {
    let (mut server, programs, folder) = private_server().await;
    server.sockets = folder.path().display().to_string();
    let key = "genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 -out server.key";
    let mut as_owner = programs.command_at("openssl".as_ref());
    assert!(as_owner.args(key.split(' ')).current_dir(server.data()).status().unwrap().success());
    let data = std::path::PathBuf::from(server.data());
    let sign = "req -x509 -key server.key -subj /CN=database -addext subjectAltName=DNS:localhost \
         -addext basicConstraints=CA:FALSE";
    let certificate =
        if is_version_1 { version_1(&data, "server.key") } else { openssl(&data, sign) };
    let rules = "host all postgres 127.0.0.1/32 trust\nlocal all app scram-sha-256\n\
         hostssl all app 127.0.0.1/32 scram-sha-256";
    for (name, text) in [
        ("server.crt", &*certificate),
        ("pg_hba.conf", rules),
        ("postgresql.auto.conf", "ssl = on"),
    ] {
        std::fs::write(data.join(name), text).unwrap();
    }
    std::fs::write(case.folder().join("root.crt"), certificate).unwrap();
    server.start().await;
    if !is_version_1 {
        let database =
            Database::create_on(format!("postgres://postgres@{}", server.address())).await;
        database.execute("CREATE ROLE app SUPERUSER LOGIN PASSWORD 'pl+um'").await;
    }
    (server, folder)
}

fn url_of(server: &Server, parameters: &str) -> String {
    let address = server.address().replace("127.0.0.1", "localhost");
    format!("postgres://app:pl+um@{address}/postgres?{parameters}")
}

async fn what_only_psql_accepts_is_explained(case: &Case) {
    let (old, _old_folder) = server_with_tls(case, true).await;
    let (server, _folder) = server_with_tls(case, false).await;
    let status = |url| case.program("migration").set("DATABASE_URL", url).arguments(["status"]);
    status(url_of(&server, "password=pl%2Bum")).run().await.expect_success();
    for (server, parameters, says) in [
        (&server, "password=pl+um", "%2B"),
        (&server, "sslmode=allow", "sslmode=allow never uses TLS"),
        (&server, "sslmode=verify-full&sslrootcert=root.crt&hostaddr=127.0.0.1", "remove hostaddr"),
        (&old, "sslmode=require", "version 3"),
    ] {
        let ended = status(url_of(server, parameters)).run().await;
        let message = &ended.expect_refusal().stderr;
        assert!(message.contains(says) && !message.contains("pl+um"), "{parameters}: {message}");
    }
}

async fn a_ca_that_nothing_uses_is_warned_about(case: &Case) {
    let ((server, _folder), upstream) = (server_with_tls(case, false).await, case.upstream().await);
    for (parameters, warns) in [
        ("sslmode=require&sslrootcert=root.crt", false),
        ("sslrootcert=root.crt", true),
        ("sslmode=require", false),
        ("sslmode=verify-full&sslrootcert=root.crt", false),
    ] {
        let api = case.api(&upstream).set("DATABASE_URL", url_of(&server, parameters));
        let service = api.start().await;
        service.terminate();
        service.wait_for_exit().await;
        assert_eq!(service.log().contains("set sslmode=verify-full"), warns, "{parameters}");
    }
}

async fn require_checks_the_certificate_against_a_named_ca(case: &Case) {
    let (server, _folder) = server_with_tls(case, false).await;
    let other = include_str!("../../common/unused_ca.crt");
    std::fs::write(case.folder().join("other.crt"), other).unwrap();
    for (parameters, variable, connects) in [
        ("sslmode=require&sslrootcert=other.crt", None, false),
        ("sslmode=require", Some(("PGSSLROOTCERT", "other.crt")), false),
        ("sslrootcert=other.crt", Some(("PGSSLMODE", "require")), false),
        // The certificate does not name this address.
        ("sslmode=require&sslrootcert=root.crt&host=127.0.0.1", None, true),
        ("sslmode=require", Some(("SSL_CERT_FILE", "other.crt")), true),
        ("sslmode=require&sslrootcert=", None, true),
    ] {
        let status = case.program("migration").set("DATABASE_URL", url_of(&server, parameters));
        let status = variable.into_iter().fold(status, |it, (name, value)| it.set(name, value));
        let ended = status.arguments(["status"]).run().await;
        assert_eq!(ended.status == Some(0), connects, "{parameters}: {ended:?}");
        assert!(connects || ended.stderr.contains("UnknownIssuer"), "{parameters}: {ended:?}");
    }
}

async fn hostaddr_replaces_the_host_but_pghostaddr_is_only_a_default(case: &Case) {
    let (server, _folder) = server_with_tls(case, false).await;
    let status = |url| case.program("migration").set("DATABASE_URL", url).arguments(["status"]);
    // Nothing listens at ::1.
    let verified = url_of(&server, "sslmode=verify-full&sslrootcert=root.crt");
    status(verified).set("PGHOSTADDR", "::1").run().await.expect_success();
    status(url_of(&server, "hostaddr=::1&host=localhost")).run().await.expect_success();
    // Without a host name, the URL also wins over the default socket.
    let nameless = |parameters| {
        let url = url_of(&server, parameters).replace("localhost", "");
        status(url).set("PGHOST", case.folder().display())
    };
    nameless("hostaddr=127.0.0.1").run().await.expect_success();
    nameless("").set("PGHOSTADDR", "127.0.0.1").run().await.expect_success();
}

async fn the_password_file_is_searched_for_the_plain_address(case: &Case) {
    let (server, _folder) = server_with_tls(case, false).await;
    let file = case.folder().join("pgpass");
    // The socket lets this test run on a machine without IPv6.
    let socket = format!("host={}", server.sockets);
    for (host, parameters, entry) in
        [("@[::1]", socket.as_str(), "\\:\\:1"), ("@localhost", "hostaddr=127.0.0.1", "127.0.0.1")]
    {
        std::fs::write(&file, format!("{entry}:*:*:app:pl+um\n")).unwrap();
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o600)).unwrap();
        let url = url_of(&server, parameters).replace(":pl+um@localhost", host);
        let setup = case.program("migration").set("DATABASE_URL", url).set("PGPASSFILE", "pgpass");
        setup.arguments(["status"]).run().await.expect_success();
    }
}

async fn the_default_user_is_that_of_the_process(case: &Case) {
    let (mut server, _, folder) = private_server().await;
    server.sockets = folder.path().display().to_string();
    server.start().await;
    let user = std::process::Command::new("id").arg("-un").output().unwrap().stdout;
    let user = String::from_utf8(user).unwrap();
    let database = Database::create_on(format!("postgres://postgres@{}", server.address())).await;
    if user.trim() != "postgres" {
        database.execute(&format!("CREATE ROLE \"{}\" LOGIN", user.trim())).await;
    }
    let port = server.address().replace("127.0.0.1:", "");
    let url = format!("postgresql:///postgres?host={}&port={port}", server.sockets);
    let setup = case.program("migration").set("DATABASE_URL", url);
    setup.arguments(["status"]).run().await.expect_success();
}

/// The build waits for the transaction of a dump. `transaction_timeout` needs PostgreSQL 17.
async fn no_timeout_of_the_database_ends_the_build_of_an_index(case: &Case) {
    migration(case, "up", "").await.expect_success();
    case.database.execute("DROP INDEX reservation_start_idx").await;
    let snapshot = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; TABLE reservation";
    let dump = case.database.hold_lock(snapshot).await;
    let timeouts = "SELECT '-c ' || name || '=5s' AS name FROM pg_settings \
         WHERE name IN ('lock_timeout', 'statement_timeout', 'transaction_timeout')";
    let options = case.database.texts(timeouts).await.join(" ");
    let build = case.program("migration").set("PGOPTIONS", options).arguments(["up"]).spawn();
    let has_outlasted = "SELECT count(*) AS n FROM pg_stat_activity \
         WHERE datname = current_database() AND query LIKE 'CREATE INDEX%' AND state = 'active' \
         AND now() - query_start > '6 s'";
    eventually("the build outlasts the timeouts", async || {
        assert!(!build.has_exited(), "{}", build.log());
        (case.database.number(has_outlasted).await > 0).then_some(())
    })
    .await;
    dump.release().await;
    assert_eq!(build.wait_for_exit().await, Some(0));
}
