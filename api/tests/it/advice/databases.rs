//! A start refuses a database that seems to belong to the sandbox, and the operator obeys.

use super::{active_bookings, between, offers_without_warning};
use crate::support::Engine;
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [the_refusal_names_the_database_without_its_password] sqlite [
    real_bookings_in_the_default_folder_survive_the_advice,
    the_new_database_for_trials_leaves_the_old_one,
]);

fn in_default_folder(setup: Setup) -> Setup {
    setup.set("DATABASE_URL", "sqlite://data/reservations.db?mode=rwc")
}

async fn book_in_sandbox(case: &Case, api: Setup) {
    let service = api.set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port())).start().await;
    service.settle(&case.key(), &case.body()).await.expect_reserved();
}

/// The first releases stored no booking system, so their real bookings can look like trials.
async fn real_bookings_in_the_default_folder_survive_the_advice(case: &Case) {
    let (ours, other) = (case.upstream().await, case.upstream().await);
    let (key, body) = (case.key(), case.body());
    case.api(&ours).start().await.post(&key, &body).await.expect_created();
    case.database.execute("DELETE FROM booking_system").await;
    case.database.execute("UPDATE reservation SET booking_id = 'BK-37e5c69d049c'").await;
    let data = case.folder().join("data");
    std::fs::create_dir(&data).unwrap();
    let file = data.join("reservations.db");
    case.database.execute(&format!("VACUUM INTO '{}'", file.display())).await;

    let advice = in_default_folder(case.api(&other)).run().await.expect_refusal().stderr.clone();
    if advice.contains("delete")
        || offers_without_warning(&advice, &["DATABASE_URL"], "would book again")
    {
        std::fs::remove_dir_all(&data).unwrap();
    }
    let service = in_default_folder(case.api(&ours)).start().await;
    service.post(&key, &body).await.expect_reserved();
    assert_eq!(active_bookings(&ours), 1);
}

async fn the_new_database_for_trials_leaves_the_old_one(case: &Case) {
    book_in_sandbox(case, in_default_folder(case.program("api"))).await;
    let real = case.upstream().await;
    let advice = in_default_folder(case.api(&real)).run().await.expect_refusal().stderr.clone();
    let old = between(&advice, "If all bookings in ", " are trials");
    let new = between(&advice, "DATABASE_URL='", "'");
    let service = case.api(&real).set("DATABASE_URL", new).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    assert_eq!(active_bookings(&real), 1);
    assert!(old.ends_with("/data/reservations.db") && std::fs::exists(old).unwrap(), "{advice}");
}

async fn the_refusal_names_the_database_without_its_password(case: &Case) {
    let mut url: reqwest::Url = case.database.url().parse().unwrap();
    if case.engine == Engine::Postgres && url.password().is_none() {
        url.set_password(Some("s3cret")).unwrap();
    }
    book_in_sandbox(case, case.program("api")).await;
    let refused = case.api(&case.upstream().await).set("DATABASE_URL", &url).run().await;
    let advice = &refused.expect_refusal().stderr;
    assert!(
        between(advice, "If all bookings in ", " are trials").ends_with(url.path()),
        "{advice}"
    );
    assert!(url.password().is_none_or(|password| !advice.contains(&format!(":{password}@"))));
}
