//! A list of bookings takes memory by its size, whatever its shape.

use tokio::io::AsyncWriteExt as _;

use crate::support::prelude::*;

tests!(sqlite [
    no_shape_of_json_fills_the_memory: "needs Linux",
    small_objects_and_cells_take_little_memory: "needs Linux",
    a_list_that_settles_keys_takes_little_memory: "needs Linux",
    an_absurd_row_is_refused,
    an_upload_of_countless_tiny_rows_is_refused: "slow",
    a_command_refuses_a_huge_file_before_reading_it,
    a_list_with_another_status_key_in_each_row_is_read,
] postgres [
    an_upload_waits_for_another_only_while_its_caller_stays,
]);

fn booking(number: usize) -> Value {
    let reference = format!("017f22e2-79b0-7cc3-98c4-{number:012}");
    json!({"reference": reference, "id": format!("BK-{number}")})
}

async fn no_shape_of_json_fills_the_memory(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let idle_kib = service.peak_memory_kib().unwrap();
    let keyed_by_id = (0..2000).map(|number| {
        let other_channel = json!({"id": format!("BK-{number}"), "guest": "Hanako Sato"});
        (format!("BK-{number}"), if number % 2 == 0 { booking(number) } else { other_channel })
    });
    let with_own_fields =
        (0..3000).map(|number| changed(&booking(number), json!({format!("answer {number}"): 1})));
    let long_status = json!([{"status": "x".repeat(100_000), "bookings": Value::from_iter((0..1000).map(booking))}]);
    for (shape, list, ours) in [
        ("keyed by id", Value::from_iter(keyed_by_id), 1000),
        ("a field per booking", Value::from_iter(with_own_fields), 3000),
        ("a long shared field", long_status, 1000),
    ] {
        let request = service.request("POST", "/operator/lists/preview");
        let request = request.header("Content-Type", "application/octet-stream");
        let reading = request.bytes(list.to_string()).unchecked().await.json();
        assert_eq!(reading["ours"], ours, "{shape}: {reading}");
        let grown_kib = service.peak_memory_kib().unwrap().saturating_sub(idle_kib);
        assert!(grown_kib < 64 * 1024, "{shape}: {grown_kib} KiB");
    }
}

async fn preview(service: &Service, list: String) -> Reply {
    let request = service.request("POST", "/operator/lists/preview");
    request.header("Content-Type", "application/octet-stream").bytes(list).unchecked().await
}

/// An upload of 8 MiB may take 150 MiB, so these lists of 1 MiB get an eighth of that.
async fn small_objects_and_cells_take_little_memory(case: &Case) {
    let ours = booking(1);
    let small = vec![r#"{"a":1}"#; 130_000].join(",");
    let cells = ",1".repeat(500);
    let rows = format!("{},BK-1{cells}\n", ours["reference"]).repeat(1000);
    for (shape, list) in [
        ("beside the bookings", format!(r#"{{"bookings":[{ours}],"rooms":[{small}]}}"#)),
        ("in a booking", format!(r#"[{ours},{{"reference":"","rooms":[{small}]}}]"#)),
        ("CSV", format!("reference,booking_id{cells}\n{rows}")),
    ] {
        // The allocator keeps some of an earlier list's memory, so each list gets its own process.
        let (_upstream, service) = case.start_service().await;
        preview(&service, ours.to_string()).await;
        let idle_kib = service.peak_memory_kib().unwrap();
        let reply = preview(&service, list).await;
        assert_eq!(reply.status, 200, "{shape}: {}", reply.text());
        let grown_kib = service.peak_memory_kib().unwrap().saturating_sub(idle_kib);
        assert!(grown_kib < 150 * 1024 / 8, "{shape}: {grown_kib} KiB");
    }
}

/// This list has 2 MiB, so it gets a quarter of the 150 MiB.
async fn a_list_that_settles_keys_takes_little_memory(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let settle = async |rows: usize| {
        let row = |number| format!("017f22e2-79b0-7cc3-98c4-{number:012},BK-{number}\n");
        let list = format!("reference,booking_id\n{}", String::from_iter((0..rows).map(row)));
        let request = service.request("POST", "/operator/settle/preview");
        let request = request.header("Content-Type", "application/octet-stream");
        let reply = request.bytes(list).unchecked().await;
        assert_eq!(reply.status, 200, "{}", reply.text());
        service.peak_memory_kib().unwrap()
    };
    let idle_kib = settle(1).await;
    let grown_kib = settle(45_000).await.saturating_sub(idle_kib);
    assert!(grown_kib < 150 * 1024 / 4, "{grown_kib} KiB");
}

async fn an_absurd_row_is_refused(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let csv =
        |row: String| format!("reference,booking_id\n{},BK-1\n{row}\n", booking(1)["reference"]);
    let wide = Value::from_iter((0..16_385).map(|number| (number.to_string(), 1)));
    for (list, place) in [
        (csv("1,".repeat(16_384)), "line 3"),
        (csv(",".repeat(4 << 20)), "line 3"),
        (format!("{} BK-1\n{}", booking(1)["reference"], "x".repeat(2 << 20)), "line 2"),
        // If the reader stopped silently at its limit, the rows below would count as not booked.
        (csv(format!("x,\"{}\"", "a long note\n".repeat(100_000))), "line 3"),
        (json!([booking(1), wide]).to_string(), "object 2"),
    ] {
        let reply = preview(&service, list).await;
        assert!(reply.text().contains(&format!("{place} has more than 16384")), "{}", reply.text());
    }
}

async fn an_upload_of_countless_tiny_rows_is_refused(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    let ours = booking(1);
    for list in [
        format!("[{}{ours}]", "{},".repeat(250_000)),
        format!("reference,booking_id\n{}{},BK-1", ",1\n".repeat(250_000), ours["reference"]),
    ] {
        let reply = preview(&service, list).await;
        assert!(reply.text().contains("more than 250000 rows"), "{}", reply.text());
    }
}

async fn an_upload_waits_for_another_only_while_its_caller_stays(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).set("SCHEDULER", "off").start().await;
    let upload = |route: &str| {
        let request = service.request("POST", &format!("/operator/{route}/preview"));
        let request = request.header("Content-Type", "application/octet-stream");
        request.bytes(json!([booking(1)]).to_string()).unchecked()
    };
    // Only the preview of a settlement reads the keys.
    let lock = case.database.hold_lock("LOCK TABLE idempotency_key").await;
    let mut abandoned = upload("settle").send().await.unwrap();
    let waiting = "SELECT pid::text AS name FROM pg_stat_activity WHERE wait_event_type = 'Lock' \
         AND datname = current_database()";
    eventually("the upload waits", async || case.database.texts(waiting).await.pop()).await;
    let mut second = std::pin::pin!(async { upload("lists").await });
    let early = tokio::time::timeout(std::time::Duration::from_secs(1), &mut second).await;
    assert!(early.is_err(), "two lists were in memory");
    abandoned.stream.shutdown().await.unwrap();
    assert_eq!(second.await.json()["ours"], 1);
    assert!(!service.log().contains("lock timeout"), "{}", service.log());
    lock.release().await;
}

async fn a_command_refuses_a_huge_file_before_reading_it(case: &Case) {
    let (upstream, _service) = case.start_service().await;
    let path = case.folder().join("bookings.csv");
    // The file is sparse, so it takes no room.
    std::fs::File::create(&path).unwrap().set_len((512 << 20) + 1).unwrap();
    let compare = case.jobs(&upstream).arguments(["bookings", "compare", path.to_str().unwrap()]);
    let ended = compare.run().await;
    assert!(ended.expect_refusal().stderr.contains("larger than 512 MiB"), "{ended:?}");
}

/// Reading every column for every row would take minutes.
async fn a_list_with_another_status_key_in_each_row_is_read(case: &Case) {
    const ROWS: usize = 20_000;
    let (_upstream, service) = case.start_service().await;
    let row = |number| changed(&booking(number), json!({format!("status {number}"): "ok"}));
    let request = service.request("POST", "/operator/lists/preview");
    let request = request.header("Content-Type", "application/octet-stream");
    let list = Value::from_iter((0..ROWS).map(row)).to_string();
    assert_eq!(request.bytes(list).unchecked().await.json()["ours"], ROWS);
}
