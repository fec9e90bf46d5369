//! Traces and the log: they follow a request everywhere, hold nothing secret, and cost no request
//! if the collector is away.

use crate::common::mock;
use crate::common::wire::{UnframedBody, response};
use crate::support::prelude::*;
use std::sync::{Arc, Mutex};

tests!(both [
    neither_log_nor_traces_hold_personal_data_or_secrets,
    a_take_over_links_to_the_trace_of_the_first_attempt
] sqlite [
    the_log_names_the_request_of_each_response,
    a_trace_goes_from_the_caller_to_the_booking_system,
    a_collector_that_hangs_delays_neither_requests_nor_the_stop,
    a_collector_that_refuses_is_warned_about_once,
    only_a_5xx_marks_its_span_as_an_error,
    a_failed_call_marks_its_span_as_an_error,
    the_resource_attributes_can_name_the_service,
    other_attributes_leave_the_name_of_the_service,
    the_variable_for_the_name_beats_the_attribute,
    a_span_names_its_route_method_and_status,
    a_span_keeps_its_name_and_its_fields_in_the_log,
    without_an_exporter_only_the_booking_system_gets_the_trace,
    the_exporter_otlp_sends_spans,
]);

/// A collector of OpenTelemetry. It keeps what it gets; one that `hangs` never answers.
async fn collector(hangs: bool) -> (String, Arc<Mutex<Vec<u8>>>) {
    let seen = Arc::<Mutex<Vec<u8>>>::default();
    let port = mock::serve(&(Arc::clone(&seen), hangs), |(spans, hangs), mut wire| async move {
        while let Ok(request) = wire.read(UnframedBody::Empty).await {
            spans.lock().unwrap().extend(request.body);
            if hangs {
                std::future::pending::<()>().await;
            }
            let _ = wire.write(
                b"HTTP/1.1 200 OK\r\nContent-Type: application/x-protobuf\r\nContent-Length: 0\r\n\r\n"
            ).await;
        }
    })
    .await;
    (format!("http://127.0.0.1:{port}"), seen)
}

fn contains(bytes: &[u8], text: &[u8]) -> bool {
    bytes.windows(text.len()).any(|window| window == text)
}

async fn a_trace_goes_from_the_caller_to_the_booking_system(case: &Case) {
    let (address, spans) = collector(false).await;
    let upstream = case.upstream().await;
    let service = case
        .api(&upstream)
        .set("OTEL_EXPORTER_OTLP_ENDPOINT", &address)
        .set("OTEL_BSP_SCHEDULE_DELAY", "100")
        .start()
        .await;
    let trace = "4bf92f3577b34da6a3ce929d0e0e4736";
    let (key, body) = (case.key(), case.body());
    let reply = service
        .post(&key, &body)
        .header("traceparent", format!("00-{trace}-00f067aa0ba902b7-01"))
        .await;
    reply.expect_created();
    let sent = upstream.posts(&body)[0].head.header("traceparent").unwrap_or_default().to_owned();
    assert!(sent.starts_with(&format!("00-{trace}-")), "{sent}");
    eventually("the spans arrive", async || {
        let spans = spans.lock().unwrap();
        let all =
            [reply.id().into_bytes(), b"reservation-api".to_vec(), hex::decode(trace).unwrap()];
        all.iter().all(|part| contains(&spans, part)).then_some(())
    })
    .await;
}

/// The first process dies before it sends any span.
async fn a_take_over_links_to_the_trace_of_the_first_attempt(case: &Case) {
    let (address, spans) = collector(false).await;
    let upstream = case.upstream().await;
    let setup =
        || case.api(&upstream).set("OTEL_EXPORTER_OTLP_ENDPOINT", &address).set("SCHEDULER", "off");
    let service = setup().set("OTEL_BSP_SCHEDULE_DELAY", "3600000").start().await;
    let (key, body, trace) = (case.key(), case.body(), "4bf92f3577b34da6a3ce929d0e0e4736");
    upstream.on_post(&body, [vec![Silence], vec![Answer]]);
    let first =
        service.post(&key, &body).header("traceparent", format!("00-{trace}-00f067aa0ba902b7-01"));
    let _connection = first.send().await.unwrap();
    upstream.wait_for_post(&body).await;
    service.kill_9();
    let has_trace = || contains(&spans.lock().unwrap(), &hex::decode(trace).unwrap());
    assert!(!has_trace());
    case.expire_leases().await;
    let service = setup().set("OTEL_BSP_SCHEDULE_DELAY", "100").start().await;
    service.settle(&key, &body).await.expect_reserved();
    eventually("the link arrives", async || has_trace().then_some(())).await;
}

async fn the_log_names_the_request_of_each_response(case: &Case) {
    let (_, service) = case.start_service().await;
    let (key, body) = (case.key(), case.body());
    let first = service.post(&key, &body).await;
    let reused = service.post(&key, &changed(&body, json!({"quantity": 2}))).await;
    let unknown = service.get("/nowhere").await;
    let lines = |reply: &Reply| {
        let id = format!("id=\"{}\"", reply.header("request-id").unwrap());
        service
            .log()
            .lines()
            .filter(|line| line.contains(&id))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    let has = |reply: &Reply, words: &[&str]| {
        lines(reply).iter().any(|line| words.iter().all(|word| line.contains(word)))
    };
    // The log is written by a thread of its own.
    eventually("the last line is written", async || has(&unknown, &["responded"]).then_some(()))
        .await;
    assert!(
        has(&first, &["attempt ended", &first.id()]) && has(&first, &["responded", "status=201"]),
        "{:?}",
        lines(&first)
    );
    assert!(
        has(&reused, &["responded", "path=\"/reservations\"", "status=422", "key-reused"]),
        "{:?}",
        lines(&reused)
    );
    assert!(has(&unknown, &["responded", "status=404"]), "{:?}", lines(&unknown));
    assert_eq!(lines(&service.post(&key, &body).await), [""; 0], "replays are many");
}

async fn a_collector_that_hangs_delays_neither_requests_nor_the_stop(case: &Case) {
    let (address, _) = collector(true).await;
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("OTEL_EXPORTER_OTLP_ENDPOINT", &address)
        .set("OTEL_BSP_SCHEDULE_DELAY", "50");
    // The exporter itself would wait for an hour.
    let service = setup.set("OTEL_EXPORTER_OTLP_TIMEOUT", "3600000").start().await;
    for _ in 0..20 {
        service.post(&case.key(), &case.body()).await.expect_created();
    }
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
}

async fn a_collector_that_refuses_is_warned_about_once(case: &Case) {
    let exports = Arc::new(Mutex::new(0));
    let port = mock::serve(&exports, |exports, mut wire| async move {
        while wire.read(UnframedBody::Empty).await.is_ok() {
            *exports.lock().unwrap() += 1;
            let _ = wire.write(&response(401, "text/plain", &[], b"Sesame is wrong")).await;
        }
    });
    let setup = case
        .api(&case.upstream().await)
        .set("OTEL_EXPORTER_OTLP_ENDPOINT", format!("http://127.0.0.1:{}/Sesame", port.await))
        .set("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Sesame");
    let service = setup.set("OTEL_BSP_SCHEDULE_DELAY", "50").start().await;
    eventually("several exports fail", async || {
        service.get("/health/live").await;
        (*exports.lock().unwrap() > 3).then_some(())
    })
    .await;
    service.terminate();
    service.wait_for_exit().await;
    let log = service.log();
    let warnings = Vec::from_iter(log.lines().filter(|line| line.contains("the collector")));
    assert!(matches!(warnings[..], [line] if line.contains("status code: 401")), "{log}");
    assert!(!log.contains("Sesame"), "{log}");
}

/// `status { code: STATUS_CODE_ERROR }` of a span, in protobuf.
const ERROR_STATUS: &[u8] = &[0x7a, 2, 0x18, 2];

/// No request ends with a 5xx here, so only a call can be marked.
async fn a_failed_call_marks_its_span_as_an_error(case: &Case) {
    for (first, is_marked) in
        [(vec![Status(409)], false), (vec![Book, Status(500)], true), (vec![Book, Silence], true)]
    {
        let settings = [("BOOKING_TIMEOUT", "2s"), ("ANSWER_WITHIN", "20s")];
        let (spans, _) = record(case, &settings, async |upstream, service| {
            let body = case.body();
            upstream.on_post(&body, [first, vec![Answer]]);
            let reply = service.post(&case.key(), &body).await;
            assert!(reply.status < 500, "{reply:?}");
        })
        .await;
        assert_eq!(contains(&spans, ERROR_STATUS), is_marked);
    }
}

async fn only_a_5xx_marks_its_span_as_an_error(case: &Case) {
    let (address, spans) = collector(false).await;
    let upstream = case.upstream().await;
    let setup = case.api(&upstream).set("OTEL_EXPORTER_OTLP_ENDPOINT", &address);
    let service = setup.set("OTEL_BSP_SCHEDULE_DELAY", "50").start().await;
    let is_marked = async |reply: Reply| {
        let id = reply.header("request-id").unwrap().as_bytes();
        let has = |bytes: &[u8]| contains(&spans.lock().unwrap(), bytes);
        eventually("the span arrives", async || has(id).then_some(())).await;
        (reply.status, has(ERROR_STATUS))
    };
    assert_eq!(is_marked(service.get("/nowhere").await).await, (404, false));
    let body = case.body();
    upstream.on_post(&body, [vec![Status(401)]]);
    assert_eq!(is_marked(service.post(&case.key(), &body).await).await, (502, true));
}

/// Everything that a caller, an operator and the booking system say contains the word. Even the
/// most talkative log does not.
async fn neither_log_nor_traces_hold_personal_data_or_secrets(case: &Case) {
    const SECRET: &str = "Sesame";
    let (address, spans) = collector(false).await;
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("OTEL_EXPORTER_OTLP_ENDPOINT", &address)
        .set("OTEL_BSP_SCHEDULE_DELAY", "100");
    let setup = setup
        .set("API_TOKENS", format!("acme:{SECRET}-token-1"))
        .set("BOOKING_TOKEN", format!("{SECRET}-booking"));
    let service = setup.set("RUST_LOG", "trace").start().await;
    let mut body = case.body();
    body["reserved_by"] = json!(format!("{SECRET} Yamada"));
    body["note"] = json!(format!("{SECRET} note"));
    let key = format!("{SECRET}-{}", case.key());
    let first = service.post(&key, &body).await;
    first.expect_created();
    service
        .post(&key, &changed(&body, json!({"quantity": 2})))
        .await
        .expect_problem(422, "key-reused");
    let changed = service
        .patch(
            &first.id(),
            &format!("{SECRET}-change"),
            &first.etag(),
            &json!({"note": format!("{SECRET} again")}),
        )
        .await;
    assert_eq!(changed.status, 200, "{changed:?}");
    service.get(&format!("/idempotency-keys/{key}?operation=createReservation")).await;
    service
        .post(&key, &json!({"item_code": SECRET, SECRET: SECRET}))
        .await
        .expect_problem(400, "request-invalid");
    let metrics = service.metrics().await;
    service.terminate();
    service.wait_for_exit().await;
    assert!(service.log().len() > 10_000, "the log is talkative");
    let leaks: Vec<_> = service
        .log()
        .lines()
        .filter(|line| line.contains(SECRET))
        .take(5)
        .map(|line| line.chars().take(300).collect::<String>())
        .collect();
    assert!(leaks.is_empty(), "{leaks:#?}");
    assert!(!metrics.contains(SECRET) && !contains(&spans.lock().unwrap(), SECRET.as_bytes()));
    assert!(!spans.lock().unwrap().is_empty());
}

async fn expect_service_name(case: &Case, (setting, value): (&str, &str), name: &str) {
    let (address, spans) = collector(false).await;
    let setup = case.api(&case.upstream().await).set("OTEL_EXPORTER_OTLP_ENDPOINT", &address);
    let service = setup.set("OTEL_BSP_SCHEDULE_DELAY", "100").set(setting, value).start().await;
    service.get("/reservations").await;
    eventually("a span arrives", async || (!spans.lock().unwrap().is_empty()).then_some(())).await;
    assert!(contains(&spans.lock().unwrap(), name.as_bytes()), "{setting}={value}");
}

async fn the_resource_attributes_can_name_the_service(case: &Case) {
    let setting = ("OTEL_RESOURCE_ATTRIBUTES", "team=a, service.name=front-desk");
    expect_service_name(case, setting, "front-desk").await;
}

async fn other_attributes_leave_the_name_of_the_service(case: &Case) {
    let setting = ("OTEL_RESOURCE_ATTRIBUTES", "service.namespace=hotel");
    expect_service_name(case, setting, "reservation-api").await;
    expect_service_name(case, ("OTEL_SERVICE_NAME", "front-desk"), "front-desk").await;
}

/// Starts a server with these settings, lets `requests` use it, and stops it. Returns all its
/// spans and its log.
async fn record(
    case: &Case,
    settings: &[(&str, &str)],
    requests: impl AsyncFnOnce(&Upstream, &Service),
) -> (Vec<u8>, String) {
    let (address, spans) = collector(false).await;
    let upstream = case.upstream().await;
    let setup = case
        .api(&upstream)
        .set("OTEL_EXPORTER_OTLP_ENDPOINT", &address)
        .set("OTEL_BSP_SCHEDULE_DELAY", "50");
    let service =
        settings.iter().fold(setup, |setup, (name, value)| setup.set(name, value)).start().await;
    requests(&upstream, &service).await;
    if !settings.contains(&("OTEL_TRACES_EXPORTER", "none")) {
        // A stop waits only a second for the collector. Spans leave in the order of their ends.
        let last = service.get("/health/live").unchecked().await;
        let id = last.header("request-id").unwrap().as_bytes();
        let has_arrived = async || contains(&spans.lock().unwrap(), id).then_some(());
        eventually("the last span arrives", has_arrived).await;
    }
    service.terminate();
    service.wait_for_exit().await;
    let spans = spans.lock().unwrap().clone();
    (spans, service.log())
}

/// A short field of protobuf that has a length.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    [&[(number << 3) | 2, u8::try_from(content.len()).unwrap()], content].concat()
}

fn attribute(name: &str, value: &[u8]) -> Vec<u8> {
    [field(1, name.as_bytes()), field(2, value)].concat()
}

fn text_attribute(name: &str, text: &str) -> Vec<u8> {
    attribute(name, &field(1, text.as_bytes()))
}

async fn the_variable_for_the_name_beats_the_attribute(case: &Case) {
    let attributes = ("OTEL_RESOURCE_ATTRIBUTES", "service.name=hotel,team=a");
    for (variable, name) in [("front-desk", "front-desk"), ("", "hotel")] {
        let settings = [attributes, ("OTEL_SERVICE_NAME", variable)];
        let (spans, _) = record(case, &settings, async |_, _| {}).await;
        assert!(contains(&spans, &text_attribute("service.name", name)), "{name}");
        assert!(contains(&spans, &text_attribute("team", "a")));
    }
}

async fn a_span_names_its_route_method_and_status(case: &Case) {
    /// `int_value: 201` in protobuf.
    const CREATED: &[u8] = &[0x18, 0xc9, 1];
    let (spans, _) = record(case, &[], async |_, service| {
        let id = service.post(&case.key(), &case.body()).await.id();
        service.delete(&id).await.expect_no_content();
        let order = json!({"client_reference": "order-17"});
        service.request("POST", "/reservations/cancel").json(&order).await;
        service.request("BREW", "/nowhere").unchecked().await;
    })
    .await;
    for route in ["/reservations", "/reservations/{id}", "/reservations/cancel"] {
        assert!(contains(&spans, &text_attribute("http.route", route)), "{route}");
    }
    for method in ["POST", "DELETE", "_OTHER"] {
        assert!(contains(&spans, &text_attribute("http.request.method", method)), "{method}");
    }
    assert!(contains(&spans, &attribute("http.response.status_code", CREATED)));
    for invented in [b"BREW".to_vec(), b"nowhere".to_vec(), text_attribute("http.route", "unknown")]
    {
        assert!(!contains(&spans, &invented), "{}", invented.escape_ascii());
    }
}

async fn a_span_keeps_its_name_and_its_fields_in_the_log(case: &Case) {
    const NAME: u8 = 5;
    let (spans, log) = record(case, &[("LOG_FORMAT", "json")], async |_, service| {
        service.post(&case.key(), &case.body()).await.expect_created();
    })
    .await;
    assert!(
        contains(&spans, &field(NAME, b"POST /reservations"))
            && contains(&spans, &field(1, b"status"))
    );
    let line = log.lines().find(|line| line.contains(r#""status":201"#)).expect(&log);
    let line: Value = serde_json::from_str(line).unwrap();
    let mut fields = Vec::from_iter(line["span"].as_object().unwrap().keys());
    fields.retain(|name| !["account", "token"].contains(&name.as_str()));
    fields.sort();
    assert_eq!(fields, ["id", "name", "otel.kind", "otel.name", "status"]);
}

/// Books as a part of a trace, which must reach the booking system. Returns the spans and the log.
async fn book_with_exporter(case: &Case, exporter: &str) -> (Vec<u8>, String) {
    let settings = [("OTEL_TRACES_EXPORTER", exporter), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")];
    record(case, &settings, async |upstream, service| {
        let (body, trace) = (case.body(), "00-4bf92f3577b34da6a3ce929d0e0e4736-");
        let request = service.post(&case.key(), &body);
        request.header("traceparent", format!("{trace}00f067aa0ba902b7-01")).await.expect_created();
        let sent = upstream.posts(&body)[0].head.header("traceparent").unwrap().to_owned();
        assert!(sent.starts_with(trace) && sent.ends_with("-01"), "{sent}");
    })
    .await
}

async fn without_an_exporter_only_the_booking_system_gets_the_trace(case: &Case) {
    let (spans, log) = book_with_exporter(case, "none").await;
    assert_eq!(spans.len(), 0);
    assert!(!log.contains("spans are always sent"), "{log}");
}

async fn the_exporter_otlp_sends_spans(case: &Case) {
    let (spans, log) = book_with_exporter(case, "otlp").await;
    assert!(contains(&spans, b"createReservation"));
    assert!(log.contains("spans are always sent"), "{log}");
}
