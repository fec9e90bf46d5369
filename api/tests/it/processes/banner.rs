//! The start says what runs.

use crate::support::Engine;
use crate::support::prelude::*;

tests!(both [
    the_banner_names_the_database_the_lease_and_the_schedules,
    a_start_that_creates_its_tables_says_so,
] sqlite [
    a_start_that_creates_its_file_says_so,
]);

fn line(service: &Service, label: &str) -> String {
    let output = service.output();
    let text = output.lines().find_map(|line| line.strip_prefix(label));
    text.unwrap_or_else(|| panic!("{label} is missing in {output}")).trim().to_owned()
}

async fn the_banner_names_the_database_the_lease_and_the_schedules(case: &Case) {
    let upstream = case.upstream().await;
    let mut url: reqwest::Url = case.database.url().parse().unwrap();
    let mut location = url.path().to_owned();
    if case.engine == Engine::Postgres {
        location = format!("{}:{}{location}", url.host().unwrap(), url.port().unwrap_or(5432));
        if url.password().is_none() {
            url.set_password(Some("s3cret")).unwrap();
        }
    }
    let api = || case.api(&upstream).set("DATABASE_URL", &url).set("LEASE", "45s");
    let embedded = api()
        .set("RELEASE_SCHEDULE", "* * * * * *")
        .set("CLEANUP_SCHEDULE", "0 0 3 * * *")
        .start()
        .await;
    assert_eq!(line(&embedded, "Keys"), "lease 45s, retention 1h");
    let schedules = "at '* * * * * *', deletes expired keys at '0 0 3 * * *' (UTC)";
    assert!(line(&embedded, "Scheduler").ends_with(schedules));

    let off = api().set("SCHEDULER", "off").start().await;
    assert!(line(&off, "Scheduler").starts_with("off; "));
    assert_eq!(line(&off, "Database"), location);
}

async fn a_start_that_creates_its_file_says_so(case: &Case) {
    let upstream = case.upstream().await;
    let file = case.folder().canonicalize().unwrap().join("data/reservations.db");
    for remark in [" (new: it knows no earlier keys)", ""] {
        let service = case.api(&upstream).unset("DATABASE_URL").start().await;
        assert_eq!(line(&service, "Database"), format!("{}{remark}", file.display()));
    }
}

/// The start in the default schema stands for a restored dump, whose role lacks its search path.
async fn a_start_that_creates_its_tables_says_so(case: &Case) {
    let upstream = case.upstream().await;
    let (own, default) = (case.database.sibling_url("own").await, case.database.url());
    for (url, is_new) in [(&own, true), (&own, false), (&default, true), (&default, false)] {
        let service = case.api(&upstream).set("DATABASE_URL", url).start().await;
        let database = line(&service, "Database");
        assert_eq!(database.ends_with(" (new: it knows no earlier keys)"), is_new, "{database}");
    }
}
