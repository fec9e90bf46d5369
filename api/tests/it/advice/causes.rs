//! A failed lookup names its real cause, so that people fix the right thing.

use super::{detail, run};
use crate::support::calendars::{Calendar, Vendor};
use crate::support::prelude::*;

tests!(sqlite [
    a_closed_port_is_no_broken_connection,
    a_refused_login_is_a_misconfiguration_on_every_route: "needs openssl",
]);

async fn a_closed_port_is_no_broken_connection(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).start().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.close().await;
    for command in [&format!("keys lookup {id}"), "bookings refresh"] {
        let exit = run(case.jobs(&upstream), command).await;
        assert!(exit.stdout.contains("no clear answer: no connection"), "{exit:?}");
    }
    let failed = service.request("POST", &format!("/reservations/{id}/refresh")).await;
    let said = detail(failed.expect_problem(503, "booking-system-unavailable"));
    assert_eq!(said, "The request did not reach the booking system.");
}

async fn a_refused_login_is_a_misconfiguration_on_every_route(case: &Case) {
    let calendar = Calendar::start(case, Vendor::Microsoft, false).await;
    let body = json!({
        "item_code": "ROOM-1", "quantity": 1, "reserved_by": "hanako",
        "starts_at": "2031-07-01T10:00:00Z", "ends_at": "2031-07-01T11:00:00Z"
    });
    let service = calendar.program(case, "api").start().await;
    let id = service.settle(&case.key(), &body).await.expect_reserved().id();
    case.age_reservations().await;
    calendar.state().is_revoked = true;
    calendar.state().has_expired = true;
    for (method, route) in [("POST", "refresh"), ("GET", "booking")] {
        let refused = service.request(method, &format!("/reservations/{id}/{route}")).await;
        refused.expect_problem(502, "booking-system-misconfigured");
    }
}
