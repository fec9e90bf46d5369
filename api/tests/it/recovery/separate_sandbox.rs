//! Compose runs the sandbox as a process of its own, and falls back to it without `BOOKING_URL`.

use super::other_origin::{RELEASE, count_keys, crash_after_one_booking, run, start};
use crate::booking_systems::adapters::{SYSTEMS, Supplier};
use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(both [
    a_real_database_refuses_the_sandbox,
    a_trial_keeps_working_but_does_not_go_live,
    a_real_database_returns_after_five_fake_bookings,
    a_refused_list_stores_none_of_its_tokens,
] sqlite [
    the_recorded_origin_alone_makes_a_database_real,
    a_refused_token_records_no_origin,
    a_booking_token_refuses_the_sandbox,
]);

struct Compose {
    sandbox: Supplier,
    real: Upstream,
}

impl Compose {
    async fn start(case: &Case) -> Self {
        Self { sandbox: Supplier::start(case, SYSTEMS[0]).await, real: case.upstream().await }
    }

    fn on_sandbox(&self, case: &Case, program: &'static str) -> Setup {
        let url = format!("http://127.0.0.1:{}", self.sandbox.gateway.port);
        case.program(program).set("BOOKING_URL", &url).set("BOOKING_SANDBOX_URL", &url)
    }

    fn live(&self, case: &Case, program: &'static str) -> Setup {
        self.on_sandbox(case, program).set("BOOKING_URL", self.real.url())
    }

    /// The server as the file of 0.11.0 starts it.
    fn unguarded(&self, case: &Case) -> Setup {
        self.on_sandbox(case, "api").unset("BOOKING_SANDBOX_URL")
    }

    async fn expect_no_process_on_sandbox(&self, case: &Case, evidence: &str) {
        for program in ["api", "jobs"] {
            let said =
                refusal(self.on_sandbox(case, program).set("API_TOKENS", "demo:only-for-a-trial"))
                    .await;
            assert!(said.contains(REFUSED) && said.contains(evidence), "{program}: {said}");
        }
        assert_eq!(case.database.number("SELECT count(*) AS n FROM api_token").await, 0);
    }
}

const REFUSED: &str = "BOOKING_URL leads to the sandbox";

/// Fails as soon as the process prints its banner.
async fn refusal(process: Setup) -> String {
    let process = process.spawn();
    let status = eventually("the process ends", async || {
        assert_eq!(process.output(), "", "it has started");
        process.exit_status()
    });
    assert_eq!(status.await.code(), Some(1));
    process.log()
}

async fn book(case: &Case, service: &Service) -> String {
    service.settle(&case.key(), &case.body()).await.expect_reserved().id()
}

async fn a_real_database_refuses_the_sandbox(case: &Case) {
    let compose = Compose::start(case).await;
    let id = crash_after_one_booking(case, &compose.real).await;
    compose.expect_no_process_on_sandbox(case, &compose.real.url()).await;
    for words in [
        RELEASE,
        &format!("reservations cancel {id} --reason r"),
        &format!("keys lookup {id}"),
        "bookings refresh --dry-run",
        "booking moved --force --reason r",
    ] {
        let refused = run(compose.on_sandbox(case, "jobs"), words).await;
        assert!(refused.expect_refusal().stderr.contains(REFUSED), "{words}: {refused:?}");
    }
    for words in ["keys list", "reservations list", "--once --job cleanup"] {
        run(compose.on_sandbox(case, "jobs"), words).await.expect_success();
    }

    run(compose.live(case, "jobs"), RELEASE).await.expect_success();
    assert_eq!(count_keys(case, "state = 'completed'").await, 3);
    start(compose.live(case, "api")).await.delete(&id).await.expect_no_content();
    let cancelled = Vec::from_iter(compose.real.bookings().iter().map(|it| it.cancelled));
    assert_eq!(cancelled, [true, false, false]);
}

/// Compose drops a misspelt `BOOKING_URL`, and a new database has nothing that refuses the sandbox.
async fn a_booking_token_refuses_the_sandbox(case: &Case) {
    let compose = Compose::start(case).await;
    let said = refusal(compose.on_sandbox(case, "api").set("BOOKING_TOKEN", "s3cret")).await;
    assert!(said.contains("BOOKING_TOKEN is set, but BOOKING_URL is missing"), "{said}");
    assert!(!said.contains("s3cret"), "{said}");
    book(case, &start(compose.live(case, "api").set("BOOKING_TOKEN", "s3cret")).await).await;
}

async fn the_recorded_origin_alone_makes_a_database_real(case: &Case) {
    let compose = Compose::start(case).await;
    start(compose.on_sandbox(case, "api")).await;
    start(compose.live(case, "api")).await;
    compose.expect_no_process_on_sandbox(case, &compose.real.url()).await;
}

async fn a_trial_keeps_working_but_does_not_go_live(case: &Case) {
    let compose = Compose::start(case).await;
    let id = book(case, &start(compose.unguarded(case)).await).await;
    let said = refusal(compose.live(case, "api")).await;
    assert!(said.contains("reservations of the sandbox"), "{said}");
    assert!(said.contains("new project name") && !said.contains("sqlite://"), "{said}");

    start(compose.on_sandbox(case, "api")).await.delete(&id).await.expect_no_content();
    run(compose.on_sandbox(case, "jobs"), RELEASE).await.expect_success();

    let new_project = Case::new(case.engine).await;
    book(&new_project, &start(compose.live(&new_project, "api")).await).await;
    assert_eq!(compose.real.bookings().len(), 1);
    new_project.verify_and_remove().await;
}

async fn a_real_database_returns_after_five_fake_bookings(case: &Case) {
    let compose = Compose::start(case).await;
    let real = book(case, &start(compose.live(case, "api")).await).await;
    let fallen_back = start(compose.unguarded(case)).await;
    let mut fakes = Vec::new();
    for _ in 0..5 {
        fakes.push(book(case, &fallen_back).await);
    }
    fallen_back.kill_9();
    compose.expect_no_process_on_sandbox(case, &real).await;

    let returned = start(compose.live(case, "api")).await;
    case.age_reservations().await;
    let report = run(compose.live(case, "jobs"), "bookings refresh --dry-run").await;
    let lines = report.expect_success().stdout.lines();
    let not_found = lines.filter(|line| line.ends_with("not found"));
    assert_eq!(Vec::from_iter(not_found.filter_map(|line| line.split(' ').next())), fakes);
    returned.delete(&real).await.expect_no_content();
    assert_eq!(Vec::from_iter(compose.real.bookings().iter().map(|it| it.cancelled)), [true]);
}

async fn a_refused_token_records_no_origin(case: &Case) {
    let compose = Compose::start(case).await;
    let trial = || compose.on_sandbox(case, "api").set("API_TOKENS", "demo:only-for-a-trial");
    start(trial()).await;
    let said = refusal(compose.live(case, "api").set("API_TOKENS", "shop:only-for-a-trial")).await;
    assert!(said.contains("belongs to another account"), "{said}");
    start(trial()).await;
}

/// The trial would answer a live caller's token with a booking of the sandbox.
async fn a_refused_list_stores_none_of_its_tokens(case: &Case) {
    let compose = Compose::start(case).await;
    start(compose.on_sandbox(case, "api").set("API_TOKENS", "demo:only-for-a-trial")).await;
    let list = "web:for-a-live-caller,shop:only-for-a-trial";
    let said = refusal(compose.live(case, "api").set("API_TOKENS", list)).await;
    assert!(said.contains("shop belongs to another account"), "{said}");
    assert_eq!(case.database.number("SELECT count(*) AS n FROM api_token").await, 1);
}
