//! Compose drops each variable that `compose.yaml` does not list. A setting then keeps its default,
//! and that of `ABSENT_AFTER` can book twice.

use crate::support::prelude::*;
use std::collections::BTreeSet;

tests!(sqlite[compose_passes_on_every_setting]);

const COMPOSE: &str = include_str!("../../../../docs/deployment/compose.yaml");
/// These pages name the variables that are not flags, so `--help` lacks them.
const PAGES: [&str; 3] = [
    include_str!("../../../../docs/reference/settings.md"),
    include_str!("../../../../docs/operate/monitoring.md"),
    include_str!("../../../../docs/operate/access.md"),
];
/// The ports and health checks of the containers depend on these.
const NOT_PASSED_ON: [&str; 2] = ["LISTEN", "SANDBOX_LISTEN"];
const WITH_A_VALUE: [&str; 7] = [
    "API_TOKENS",
    "BOOKING_SANDBOX_URL",
    "BOOKING_URL",
    "DATABASE_URL",
    "DRAIN_DELAY",
    "PGPASSWORD",
    "SCHEDULER",
];

/// Returns the names and values in the environment that `api` and `jobs` share.
fn listed_variables() -> impl Iterator<Item = (&'static str, &'static str)> {
    let lines = COMPOSE.split_once("environment: &settings\n").expect("the list").1.lines();
    let entries = lines.map_while(|line| line.strip_prefix("      "));
    entries.filter(|entry| !entry.starts_with('#')).map(|entry| entry.split_once(':').unwrap())
}

fn variables_without_a_flag() -> impl Iterator<Item = &'static str> {
    // The pages name these only to say that they change nothing.
    let ignored = ["OTEL_EXPORTER_OTLP_CERTIFICATE", "OTEL_EXPORTER_OTLP_PROTOCOL"];
    let prefixes = ["OTEL_", "SSL_CERT_", "LOG_FORMAT", "RUST_LOG"];
    let words = PAGES.iter().flat_map(|page| page.split(['`', '=']));
    words.filter(move |word| {
        prefixes.iter().any(|prefix| word.starts_with(prefix)) && !ignored.contains(word)
    })
}

async fn compose_passes_on_every_setting(case: &Case) {
    let mut settings = BTreeSet::from_iter(WITH_A_VALUE.map(str::to_owned));
    for name in variables_without_a_flag() {
        settings.insert(name.to_owned());
        settings.insert(name.replace("_OTLP_", "_OTLP_TRACES_"));
    }
    for program in ["api", "jobs", "migration"] {
        let help = case.program(program).arguments(["--help"]).run().await;
        let flags = help.expect_success().stdout.split("[env:").skip(1);
        let names = Vec::from_iter(flags.filter_map(|it| it.trim().split(['=', ']']).next()));
        assert!(names.contains(&"DATABASE_URL"), "{help:?}");
        settings.extend(names.into_iter().map(str::to_owned));
    }
    settings.retain(|name| !NOT_PASSED_ON.contains(&name.as_str()));

    for (name, value) in listed_variables() {
        assert!(settings.remove(name), "compose.yaml must not list {name}, or lists it twice");
        // `${NAME:-}` would turn an unset variable into an empty one, which the programs refuse.
        assert_eq!(!value.is_empty(), WITH_A_VALUE.contains(&name), "{name}:{value}");
    }
    assert!(settings.is_empty(), "compose.yaml lacks a line without a value for {settings:?}");
}
