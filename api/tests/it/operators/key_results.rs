//! An operator sees what became of a request, and why.

use crate::support::prelude::*;

tests!(
    both [a_lease_is_stale_by_the_clock_of_the_database]
    sqlite [only_the_key_of_ensure_is_an_order, a_refusal_shows_its_reason_until_it_is_erased]
);

async fn latest_key(service: &Service) -> Value {
    service.get("/operator/keys?newest_first=true&limit=1").unchecked().await.json()[0].clone()
}

async fn a_lease_is_stale_by_the_clock_of_the_database(case: &Case) {
    let (upstream, body) = (case.upstream().await, case.body());
    let setup = case.api(&upstream).set("SCHEDULER", "off").set("BOOKING_TIMEOUT", "20s");
    let service = setup.start().await;
    upstream.on_post(&body, [vec![Book, Silence]]);
    service.post(&case.key(), &body).prefer("respond-async").await;
    upstream.wait_for_booking(&body).await;
    assert_eq!(latest_key(&service).await["stale_lease"], false);
    service.kill_9();
    case.expire_leases().await;
    service.restart().await;
    let key = latest_key(&service).await;
    assert!(key["stale_lease"] == true && key["waits_for_approval"] == false, "{key}");
}

async fn only_the_key_of_ensure_is_an_order(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let order = |number: &str| changed(&case.body(), json!({"client_reference": number}));
    service.post("order-1", &order("order-1")).await.expect_created();
    let key = latest_key(&service).await;
    assert!(key["is_order"] == false && key["client_reference"] == "order-1", "{key}");
    service.request("POST", "/reservations/ensure").json(&order("order-2")).await;
    assert_eq!(latest_key(&service).await["is_order"], true);
}

async fn a_refusal_shows_its_reason_until_it_is_erased(case: &Case) {
    let service = crate::booking_systems::sandbox::start_with_sandbox(case).await;
    let ctl = async |words: &str| {
        case.program("jobs").arguments(words.split(' ')).run().await.expect_success().stdout.clone()
    };
    let body = json!({"item_code": "SOLD-OUT", "quantity": 1, "reserved_by": "hanako"});
    service.post("too-late", &body).await.expect_problem(422, "booking-rejected");
    let refusal = json!({"reason": "sold_out", "text": "The item is sold out."});
    assert_eq!(latest_key(&service).await["refusal"], refusal);
    let shown = ctl("keys show too-late").await;
    assert!(shown.contains("\nrefused           sold_out: The item is sold out.\n"), "{shown}");

    ctl("person erase --reserved-by hanako --reason asked").await;
    let key = latest_key(&service).await;
    assert!(key["response_status"] == 410 && key["refusal"].is_null(), "{key}");
    let shown = ctl("keys show too-late").await;
    assert!(!shown.contains("\nrefused") && !shown.contains("sold"), "{shown}");
}
