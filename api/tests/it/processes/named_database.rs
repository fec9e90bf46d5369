//! A real booking system needs `DATABASE_URL`, because the default file depends on the folder.

use crate::advice::between;
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    no_program_opens_the_default_database_for_a_real_system,
    a_settings_file_that_loses_the_database_books_nothing,
    the_refusal_gives_the_line_for_an_existing_default_file,
    a_trial_and_a_check_need_no_database_url,
    the_built_in_sandbox_does_not_start_beside_a_booking_token,
]);

const REFUSED: &str = "BOOKING_URL is set, but DATABASE_URL is not";

/// Returns the last line of a refused start. Fails as soon as the process prints its banner.
pub(crate) async fn refusal(program: Setup) -> String {
    let process = program.spawn();
    let status = eventually("the process ends", async || {
        assert_eq!(process.output(), "", "it has started");
        process.exit_status()
    });
    assert_eq!(status.await.code(), Some(1), "{}", process.log());
    process.log().lines().last().unwrap().to_owned()
}

async fn no_program_opens_the_default_database_for_a_real_system(case: &Case) {
    let upstream = case.upstream().await;
    for (program, words) in [
        ("api", ""),
        ("api", "token create --account shop"),
        ("jobs", ""),
        ("jobs", "--once --job cleanup"),
        ("jobs", "migration up"),
        ("reservation-ctl", "webhook create --account shop https://shop.example/"),
        ("reservation-ctl", "keys list"),
        ("reservation-ctl", "database restore backup.db"),
        ("reservation-ctl", "migration up"),
        ("migration", "up"),
    ] {
        let setup = case.program(program).unset("DATABASE_URL").set("BOOKING_URL", upstream.url());
        // As in Compose, which names its sandbox also beside a real system.
        let setup = setup.set("BOOKING_SANDBOX_URL", "http://127.0.0.1:1");
        let said = refusal(setup.arguments(words.split_whitespace())).await;
        assert!(said.contains(REFUSED) && !said.contains("data/"), "{program} {words}: {said}");
        assert!(!case.folder().join("data").exists(), "{program} {words}");
    }
}

async fn a_settings_file_that_loses_the_database_books_nothing(case: &Case) {
    let upstream = case.upstream().await;
    let api = |settings: &str| {
        std::fs::write(case.folder().join("settings"), settings).unwrap();
        case.api(&upstream).unset("DATABASE_URL").wrapped_by(r#"set -a; . ./settings; exec "$@""#)
    };
    let url = "sqlite://keys.db?mode=rwc&cache=private";
    let right = format!("DATABASE_URL='{url}'\n");
    let (key, body) = (case.key(), case.body());
    let first = api(&right).start().await.post(&key, &body).await;
    first.expect_created();
    for wrong in ["\u{feff}DATABASE_URL='keys.db'\n".to_owned(), format!("DATABASE_URL={url}\n")] {
        assert!(refusal(api(&wrong)).await.contains(REFUSED), "{wrong}");
    }
    let with_flag = api("").arguments(["--database-url", url]).start().await;
    with_flag.post(&key, &body).await.expect_replay_of(&first);
}

async fn the_refusal_gives_the_line_for_an_existing_default_file(case: &Case) {
    let upstream = case.upstream().await;
    let folder = case.folder().join("kim's 予約 100%41?#");
    std::fs::create_dir(&folder).unwrap();
    let in_folder = || case.api(&upstream).wrapped_by(r#"cd kim*; exec "$@""#);
    let (key, body) = (case.key(), case.body());
    let named = in_folder().set("DATABASE_URL", "sqlite://data/reservations.db?mode=rwc");
    let first = named.start().await.post(&key, &body).await;
    first.expect_created();

    let said = refusal(in_folder().unset("DATABASE_URL")).await;
    let elsewhere = || case.api(&upstream).set("DATABASE_URL", between(&said, "URL='", "'"));
    elsewhere().start().await.post(&key, &body).await.expect_replay_of(&first);
    std::fs::remove_dir_all(folder.join("data")).unwrap();
    assert!(refusal(elsewhere()).await.contains("there is no database"), "{said}");
}

async fn a_trial_and_a_check_need_no_database_url(case: &Case) {
    let bare = |program| case.program(program).unset("DATABASE_URL").unset("ALLOW_ANONYMOUS");
    let address = format!("127.0.0.1:{}", free_port());
    let url = format!("http://{address}");
    let built_in = bare("api").set("SANDBOX_LISTEN", address).start().await;
    let (key, body) = (case.key(), case.body());
    let first = built_in.post(&key, &body).await;
    first.expect_created();

    let check = bare("reservation-ctl").set("BOOKING_URL", &url).arguments(["booking", "check"]);
    check.run().await.expect_success();
    let trial = |program| bare(program).set("BOOKING_URL", &url).set("BOOKING_SANDBOX_URL", &url);
    trial("api").start().await.post(&key, &body).await.expect_replay_of(&first);
    trial("jobs").arguments(["--once"]).run().await.expect_success();
    trial("migration").arguments(["up"]).run().await.expect_success();
}

async fn the_built_in_sandbox_does_not_start_beside_a_booking_token(case: &Case) {
    let api = || {
        let api = case.program("api").unset("DATABASE_URL").set("BOOKING_TOKEN", "s3cret");
        api.set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()))
    };
    let said = refusal(api()).await;
    assert!(said.contains("BOOKING_TOKEN is set, but BOOKING_URL is not"), "{said}");
    assert!(!said.contains("s3cret") && !case.folder().join("data").exists(), "{said}");
    let alone = api().set("BOOKING_URL", "http://127.0.0.1:1").arguments(["sandbox"]).spawn();
    eventually("it listens", async || alone.output().contains("http://").then_some(())).await;
}
