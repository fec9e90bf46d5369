//! A system with our protocol whose times are not RFC 3339 still books, and gets a warning.

use crate::support::prelude::*;

tests!(sqlite [the_log_names_the_first_ignored_time, the_check_names_an_ignored_time_and_passes]);

const HARM: &str = "a change may be refused unless it names that field";

async fn the_log_names_the_first_ignored_time(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let body = changed(&case.body(), json!({"starts_at": "2031-05-01T01:00:00Z"}));
    let id = service.post(&case.key(), &body).await.id();
    for shown in ["2031-05-01T14:00+09:00", "2031-05-01 06:00:00 UTC"] {
        upstream.on_lookup([vec![Showing(json!({"starts_at": shown}))]]);
        let refresh = service.request("POST", &format!("/reservations/{id}/refresh")).await;
        refresh.expect_problem(503, "booking-system-unavailable");
    }
    service.terminate();
    service.wait_for_exit().await;
    let log = service.log();
    let warnings = Vec::from_iter(log.lines().filter(|line| line.contains(HARM)));
    assert!(matches!(warnings[..], [line] if line.contains("2031-05-01T14:00+09:00")), "{log}");
}

async fn the_check_names_an_ignored_time_and_passes(case: &Case) {
    let (upstream, body) = (case.upstream().await, case.body());
    upstream.apply_each_change_once();
    let item = body["item_code"].as_str().unwrap();
    let with = r#"{"starts_at": "2031-05-01T01:00:00Z"}"#;
    let check = || {
        case.jobs(&upstream).arguments(["booking", "check", "--book", item, "--with", with]).run()
    };
    assert!(!check().await.expect_success().stdout.contains(HARM));

    upstream
        .on_change([vec![Showing(json!({"starts_at": "2031-05-01T10:00:00+0900"}))], vec![Answer]]);
    let ended = check().await;
    let warning = ended.expect_success().stdout.lines().find(|line| line.contains(HARM));
    assert!(warning.is_some_and(|it| it.contains("2031-05-01T10:00:00+0900")), "{ended:?}");
}
