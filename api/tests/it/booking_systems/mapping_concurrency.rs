//! A mapping's `concurrency`, with `mappings/indico.toml` and a mock that has Indico's race.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::common::mock;
use crate::common::wire::{HttpConnection, UnframedBody, response};
use crate::support::prelude::*;
use crate::support::real_systems::{Edits, mapped};

tests!(sqlite [
    one_of_ten_callers_gets_a_slot,
    a_setting_lowers_the_limit_of_a_mapping_but_does_not_raise_it,
]);

/// One room with one slot. A request first checks that the slot is free, and stores its booking later.
async fn serve(bookings: Arc<AtomicUsize>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let (status, body) = if request.start_line.starts_with("GET") {
            (200, json!({"results": [{"reservations": []}]}))
        } else if bookings.load(Ordering::SeqCst) > 0 {
            (418, json!({"message": "Reservation has no valid occurrences"}))
        } else {
            sleep_ms(500).await;
            let mut booking: Value = serde_json::from_slice(&request.body).unwrap();
            booking["id"] = (bookings.fetch_add(1, Ordering::SeqCst) + 1).into();
            booking["state"] = "accepted".into();
            booking["booking_reason"] = booking["reason"].take();
            (200, json!({"booking": booking}))
        };
        let body = body.to_string();
        let _ = wire.write(&response(status, "application/json", &[], body.as_bytes())).await;
    }
}

/// Ten callers want the slot. Returns how many get it.
async fn count_winners(case: &Case, edits: Edits<'_>, setting: Option<&str>) -> usize {
    let bookings = Arc::default();
    let port = mock::serve(&bookings, serve).await;
    let mut api = mapped(case, "api", "indico", edits)
        .set("BOOKING_URL", format!("http://127.0.0.1:{port}"))
        .set("BOOKING_TOKEN", "t");
    if let Some(setting) = setting {
        api = api.set("BOOKING_CONCURRENCY", setting);
    }
    let service = api.start().await;
    let body = json!({
        "item_code": "ROOM-101", "quantity": 1, "reserved_by": "hanako",
        "starts_at": "2090-01-10T10:00:00Z", "ends_at": "2090-01-10T11:00:00Z"
    });
    let keys = [(); 10].map(|()| case.key());
    let replies = together(keys.iter().map(|key| service.settle(key, &body))).await;
    let count = |status| replies.iter().filter(|reply| reply.status == status).count();
    let booked = bookings.load(Ordering::SeqCst);
    assert_eq!((count(201), count(422)), (booked, 10 - booked), "{replies:?}");
    booked
}

async fn one_of_ten_callers_gets_a_slot(case: &Case) {
    assert_eq!(count_winners(case, &[], None).await, 1);
}

async fn a_setting_lowers_the_limit_of_a_mapping_but_does_not_raise_it(case: &Case) {
    for (limit, setting) in [(1, "off"), (1, "8"), (8, "1")] {
        let own = Case::new(case.engine).await;
        let edit = ("\nconcurrency = 1", &*format!("\nconcurrency = {limit}"));
        assert_eq!(count_winners(&own, &[edit], Some(setting)).await, 1, "{limit}, {setting}");
        own.verify_and_remove().await;
    }
}
