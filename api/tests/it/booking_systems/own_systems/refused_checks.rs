//! What `booking check` does after the system has refused its booking.

use super::{OwnSystem, Trouble, TutorialFile, expect_failure};
use crate::support::prelude::*;

tests!(sqlite [
    a_single_room_passes_with_one_guest,
    a_quantity_that_the_user_names_is_not_lowered,
    a_system_that_needs_times_gets_advice_that_works,
    an_item_that_the_file_lacks_gets_no_advice_about_times,
    the_first_error_names_a_refused_connection,
]);

async fn refusing(case: &Case, count: usize, body: Value) -> OwnSystem<'_> {
    let system = OwnSystem::start(case, TutorialFile::CancelById).await;
    system.state().troubles.extend((0..count).map(|_| Trouble::Responds(400, body.clone())));
    system
}

async fn a_single_room_passes_with_one_guest(case: &Case) {
    let system = refusing(case, 1, json!({"people": ["At most 1."]})).await;
    let checked = system.run("booking check --book A", &[]).await;
    let said = &checked.expect_success().stdout;
    assert!(said.contains("NOT PROVEN: the system refused a quantity of 2"), "{said}");
    assert_eq!(said.matches(r#""people":2"#).count(), 1, "{said}");
    assert!(!said.contains("ASCII"), "{said}");
    assert_eq!(system.count(), 0);
}

async fn a_quantity_that_the_user_names_is_not_lowered(case: &Case) {
    let system = refusing(case, 2, json!({"people": ["At most 1."]})).await;
    let checked = system.run(r#"booking check --book A --with {"quantity":2}"#, &[]).await;
    expect_failure(&checked, "At most 1.");
    assert!(!checked.stdout.contains(r#""people":1"#), "{checked:?}");
}

async fn an_item_that_the_file_lacks_gets_no_advice_about_times(case: &Case) {
    let system = OwnSystem::start(case, TutorialFile::CancelById).await;
    let checked = system.run("booking check --book B", &[("[items.\"*\"]", "[items.A]")]).await;
    expect_failure(&checked, "give --book an item of BOOKING_MAPPING");
    assert!(
        !checked.stderr.contains("--with") && !checked.stdout.contains("Trying"),
        "{checked:?}"
    );
}

async fn the_first_error_names_a_refused_connection(case: &Case) {
    let url = format!("http://127.0.0.1:{}", free_port());
    let check = case.program("jobs").set("BOOKING_URL", &url);
    let checked = check.arguments(["booking", "check", "--book", "A"]).run().await;
    let first = checked.expect_refusal().stderr.lines().next().unwrap();
    assert!(
        first.starts_with(&format!("jobs: no connection: {url}: Connection refused")),
        "{first}"
    );
}

async fn a_system_that_needs_times_gets_advice_that_works(case: &Case) {
    let system = refusing(case, 4, json!({"from": ["This field is required."]})).await;
    let times =
        [("json.room", "json.from = \"= starts_at\"\njson.until = \"= ends_at\"\njson.room")];
    let checked = system.run("booking check --book A", &times).await;
    expect_failure(&checked, "add --with '");
    let with = checked.stderr.split("--with '").nth(1).unwrap().split('\'').next().unwrap();
    let checked = system.run(&format!("booking check --book A --with {with}"), &times).await;
    assert!(checked.expect_success().stdout.contains("T10:00:00"), "{checked:?}");
}
