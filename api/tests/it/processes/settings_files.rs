//! The files that settings name: mappings, items, certificates and keys.

use crate::common::mock;
use crate::support::prelude::*;
use crate::support::rooms::{MAPPING, Rooms};
use crate::support::service::Setup;

tests!(sqlite [
    a_file_above_the_limit_is_refused,
    a_certificate_of_the_database_above_the_limit_is_refused,
    a_file_at_the_limit_and_a_pipe_are_read,
    an_unusual_space_is_shown_in_its_line,
    a_full_width_space_may_stand_in_a_string_or_a_comment,
]);

const LIMIT: usize = 16 << 20;
const TOO_LARGE: &str = "larger than 16 MiB";

/// No parser takes long for this file, because it is no text.
fn write_dump(case: &Case, bytes: usize) {
    std::fs::write(case.folder().join("dump"), [vec![0xff], vec![0; bytes - 1]].concat()).unwrap();
}

async fn refusal(program: Setup) -> String {
    program.run().await.expect_refusal().stderr.clone()
}

fn with_items(api: Setup, file: &str) -> Setup {
    let api = api.unset("BOOKING_MAPPING").set("BOOKING_PROTOCOL", "octo");
    api.set("BOOKING_TOKEN", "token").set("OCTO_ITEMS", file)
}

async fn a_file_above_the_limit_is_refused(case: &Case) {
    write_dump(case, LIMIT + 1);
    let login = format!(
        "headers.Token = '= login.token'{MAPPING}[login]\nservice_account = 'dump'\nscope = 'all'"
    );
    std::fs::write(case.folder().join("login.toml"), login).unwrap();
    let rooms = Rooms::start().await;
    let api = || rooms.program(case, "api");
    let with_tls = api().set("BOOKING_URL", format!("https://{}", rooms.address()));
    for (setting, program) in [
        ("BOOKING_MAPPING", api().set("BOOKING_MAPPING", "dump")),
        ("BOOKING_MAPPING", api().set("BOOKING_MAPPING", pipe_of(case, "dump"))),
        ("service_account", api().set("BOOKING_MAPPING", "login.toml")),
        ("OCTO_ITEMS", with_items(api(), "dump")),
        ("BOOKING_CLIENT_CERTIFICATE", with_tls.set("BOOKING_CLIENT_CERTIFICATE", "dump")),
    ] {
        let said = refusal(program).await;
        assert!(said.contains(setting) && said.contains(TOO_LARGE), "{said}");
    }
}

/// Makes a named pipe that delivers this file once.
fn pipe_of(case: &Case, file: &str) -> &'static str {
    let content = std::fs::read(case.folder().join(file)).unwrap();
    let pipe = case.folder().join("pipe");
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    std::thread::spawn(move || std::fs::write(pipe, content));
    "pipe"
}

async fn a_certificate_of_the_database_above_the_limit_is_refused(case: &Case) {
    write_dump(case, LIMIT + 1);
    let port = mock::serve(&std::sync::Arc::new(()), |_, wire| async move { drop(wire) }).await;
    let status = |query: &str| {
        let url = format!("postgres://app@127.0.0.1:{port}/app?sslmode=verify-full{query}");
        case.program("migration").set("DATABASE_URL", url).arguments(["status"])
    };
    for name in ["sslrootcert", "sslcert", "sslkey"] {
        let variable = format!("PG{}", name.to_uppercase());
        for (setting, program) in [
            (name, status(&format!("&{name}=dump"))),
            (&variable, status("").set(&variable, "dump")),
        ] {
            let said = refusal(program).await;
            assert!(said.contains(setting) && said.contains(TOO_LARGE), "{said}");
        }
    }
    for unlimited in [
        status("").set("SSL_CERT_FILE", "dump"),
        status("&sslmode=disable&sslrootcert=dump&sslkey=dump"),
    ] {
        let said = refusal(unlimited).await;
        assert!(said.contains("cannot open the database") && !said.contains(TOO_LARGE), "{said}");
    }
}

async fn a_file_at_the_limit_and_a_pipe_are_read(case: &Case) {
    write_dump(case, LIMIT);
    let rooms = Rooms::start().await;
    let said = refusal(rooms.program(case, "api").set("BOOKING_MAPPING", "dump")).await;
    assert!(said.contains("line 1 is not UTF-8"), "{said}");
    rooms.program(case, "api").set("BOOKING_MAPPING", pipe_of(case, "rooms.toml")).start().await;
}

async fn an_unusual_space_is_shown_in_its_line(case: &Case) {
    let rooms = Rooms::start().await;
    let api = || rooms.program(case, "api");
    let items = || with_items(api(), "rooms.toml");
    let in_mapping = |old: &str, new: &str| MAPPING.replace(old, new);
    for (program, text, shown) in [
        (api(), in_mapping("\"10m\"", "\"10m\"\u{3000}# 十分"), r#""10m"\u{3000}# 十分"#),
        (api(), in_mapping("format = 1", "format = 1\u{a0}# one"), r"format = 1\u{a0}# one"),
        (api(), in_mapping("= quantity", "=\u{3000}quantity"), r"=\u{3000}quantity"),
        (items(), "[items.A]\u{3000}".into(), r"[items.A]\u{3000}"),
        (items(), "[items.A]\r\n\u{200b}unit = 'u'".into(), r"\u{200b}unit = 'u'"),
    ] {
        std::fs::write(case.folder().join("rooms.toml"), text).unwrap();
        let said = refusal(program).await;
        assert!(said.contains(shown), "{said}");
    }
}

async fn a_full_width_space_may_stand_in_a_string_or_a_comment(case: &Case) {
    let mapping = MAPPING.replace("= note\"", "= note or '\u{3000}'\" #\u{3000}備考");
    std::fs::write(case.folder().join("rooms.toml"), mapping).unwrap();
    Rooms::start().await.program(case, "api").start().await;
}
