//! The metrics, the rules and the dashboard in `docs/monitoring`, and the page that explains them
//! all have the same names.

use crate::support::prelude::*;
use std::collections::BTreeSet;
use std::path::Path;

tests!(
    both [a_scrape_answers_while_the_database_is_away] sqlite [
        every_metric_is_explained_and_every_name_exists: "needs Linux",
        failures_of_every_call_are_counted_from_zero,
        prometheus_finds_what_the_rules_need: "needs Prometheus",
        the_dashboard_shows_a_scrape_per_minute: "needs promtool",
        the_dashboard_shows_a_scrape_per_15_seconds: "needs promtool",
    ]
);

const PREFIX: &str = "reservation_api_";

fn read(path: &str) -> String {
    std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(path))
        .unwrap()
}

/// The names of metrics in a text, without the endings that a histogram adds.
fn names(text: &str) -> BTreeSet<String> {
    let name = |rest: &str| {
        rest.chars().take_while(|c| c.is_ascii_lowercase() || *c == '_').collect::<String>()
    };
    let names = text.split(PREFIX).skip(1).map(name);
    names
        .map(|name| {
            ["_bucket", "_sum", "_count"]
                .iter()
                .fold(name, |name, end| name.trim_end_matches(end).to_owned())
        })
        .collect()
}

async fn every_metric_is_explained_and_every_name_exists(case: &Case) {
    let (_, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let text = eventually("the jobs have run", async || {
        let text = service.get("/metrics").await.text();
        text.contains("job_last_success_age_seconds{job=\"release").then_some(text)
    })
    .await;
    let samples: String = text
        .lines()
        .filter(|line| !line.starts_with('#'))
        .map(|line| format!("{line}\n"))
        .collect();
    let (served, explained) = (names(&samples), names(&read("reference/metrics.md")));
    assert_eq!(served, explained, "served and explained");
    for file in
        ["monitoring/alerts.yaml", "monitoring/dashboard.json", "monitoring/alerts.test.yaml"]
    {
        let unknown: Vec<_> = names(&read(file)).difference(&served).cloned().collect();
        assert!(unknown.is_empty(), "{file}: {unknown:?}");
    }
    let dashboard: Value = serde_json::from_str(&read("monitoring/dashboard.json")).unwrap();
    for panel in dashboard["panels"].as_array().unwrap() {
        for target in panel["targets"].as_array().unwrap() {
            let text = |name: &str| target[name].as_str().unwrap();
            expect_labels(text("expr"), text("legendFormat"), &samples);
        }
    }
}

/// The labels in the lists that appear between `open` and `close`.
fn labels<'a>(text: &'a str, open: &str, close: char) -> BTreeSet<&'a str> {
    let lists = text.split(open).skip(1).map(|rest| rest.split(close).next().unwrap());
    let pairs = lists.flat_map(|list| list.split(','));
    pairs.map(|pair| pair.split(['=', '!']).next().unwrap().trim()).collect()
}

/// A query may use only the labels of its metrics, and its legend only those that the query keeps.
fn expect_labels(query: &str, legend: &str, samples: &str) {
    let metrics = names(query);
    let lines = samples.lines().filter(|line| !names(line).is_disjoint(&metrics));
    let mut served: BTreeSet<_> = lines.flat_map(|line| labels(line, "{", '}')).collect();
    // Prometheus adds `instance`, and puts its own value into `job`.
    served.insert("instance");
    served.remove("job");
    let (grouped, selected) = (labels(query, " by (", ')'), labels(query, "{", '}'));
    assert!(grouped.is_subset(&served) && selected.is_subset(&served), "{query}: {served:?}");
    let is_aggregated = ["sum", "min", "max", "avg", "count"]
        .iter()
        .any(|word| query.contains(&format!("{word}(")) || query.contains(&format!("{word} by")));
    let kept = if is_aggregated { grouped } else { served };
    assert!(labels(legend, "{{", '}').is_subset(&kept), "{query} has no label for {legend}");
}

/// Prometheus sees no increase in a series that begins at 1.
async fn failures_of_every_call_are_counted_from_zero(case: &Case) {
    let (_, service) = case.start_service().await;
    let text = service.metrics().await;
    let expect_zero =
        |series: &str| assert!(text.contains(&format!("{PREFIX}{series} 0\n")), "{series}");
    for call in ["book", "confirm", "change", "cancel"] {
        for result in ["not accepted", "unknown", "no connection", "busy"] {
            expect_zero(&format!("booking_calls_total{{call=\"{call}\",result=\"{result}\"}}"));
        }
        expect_zero(&format!("booking_call_seconds_count{{call=\"{call}\"}}"));
    }
    expect_zero("booking_calls_total{call=\"look up\",result=\"unknown\"}");
    expect_zero("webhook_calls_total{result=\"failed\"}");
    expect_zero("http_request_seconds_count{method=\"POST\"}");
}

async fn a_scrape_answers_while_the_database_is_away(case: &Case) {
    let (_, service) = case.start_service().await;
    service.metrics().await;
    let lock = case.database.block_writes().await;
    let scrape = service.get("/metrics").await.text();
    assert!(scrape.contains("reservation_api_keys{"), "the last values stay");
    drop(lock);
}

/// Runs Prometheus with the configuration and the rules that we ship. It changes labels when it
/// scrapes.
async fn prometheus_finds_what_the_rules_need(case: &Case) {
    let (upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let file = |name: &str| case.folder().join(name);
    std::fs::write(
        file("alerts.yaml"),
        read("monitoring/alerts.yaml").replace("for: 1m", "for: 1s"),
    )
    .unwrap();
    let configuration = read("monitoring/prometheus.yaml")
        .replace("15s", "1s")
        .replace("\"127.0.0.1:9000\"", "")
        .replace("127.0.0.1:8000", &format!("127.0.0.1:{}", service.port()));
    std::fs::write(file("prometheus.yaml"), configuration).unwrap();
    let port = free_port();
    let mut command = std::process::Command::new("prometheus");
    command.arg(format!("--config.file={}", file("prometheus.yaml").display()));
    command
        .arg(format!("--storage.tsdb.path={}", file("prometheus").display()))
        .arg(format!("--web.listen-address=127.0.0.1:{port}"));
    let log =
        || std::fs::File::options().create(true).append(true).open(file("prometheus.log")).unwrap();
    let _prometheus = KillOnDrop(
        command.stdout(log()).stderr(log()).spawn().expect("Prometheus (Debian: prometheus)"),
    );

    let finds = async |query: &str| {
        let answer = std::process::Command::new("promtool")
            .args(["query", "instant", &format!("http://127.0.0.1:{port}"), query])
            .output()
            .unwrap();
        (answer.status.success() && !answer.stdout.trim_ascii().is_empty()).then_some(())
    };
    for query in [
        "up{job=\"reservation-api\"} == 1",
        "reservation_api_job_last_success_age_seconds{scheduled_job=\"release-stale-leases\"}",
        "reservation_api_http_request_seconds_bucket{method=\"POST\"}",
    ] {
        eventually(query, async || finds(query).await).await;
    }
    let order = json!({"client_reference": "order-1"});
    service.post(&case.key(), &changed(&case.body(), order.clone())).await.expect_created();
    upstream.on_change([vec![Status(409)]]);
    assert_eq!(service.request("POST", "/reservations/cancel").json(&order).await.status, 422);
    let is_active = "ALERTS{alertname=\"ReservationOrderNotCancelled\", alertstate=\"firing\"}";
    eventually("the alert about the booking fires", async || finds(is_active).await).await;
    service.kill_9();
    let alert = format!(
        "ALERTS{{alertname=\"ReservationProcessDown\", alertstate=\"firing\", \
         instance=\"127.0.0.1:{}\"}}",
        service.port()
    );
    eventually("the alert about the dead process fires", async || finds(&alert).await).await;
}

/// Prometheus scrapes once a minute by default.
async fn the_dashboard_shows_a_scrape_per_minute(case: &Case) {
    expect_no_empty_query(case, "1m").await;
}

async fn the_dashboard_shows_a_scrape_per_15_seconds(case: &Case) {
    expect_no_empty_query(case, "15s").await;
}

/// Evaluates the dashboard's queries over a range of time, with the series that a server has.
async fn expect_no_empty_query(case: &Case, scrape_interval: &str) {
    let (_, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    let dashboard: Value = serde_json::from_str(&read("monitoring/dashboard.json")).unwrap();
    let panels = dashboard["panels"].as_array().unwrap().iter();
    let targets = panels.flat_map(|panel| panel["targets"].as_array().unwrap());
    let queries = targets.map(|target| target["expr"].as_str().unwrap());
    let queries = Vec::from_iter(queries.filter(|query| query.contains('[')));
    assert!(queries.len() >= 10, "{queries:?}");
    let (metrics, used) = (service.metrics().await, names(&queries.join(" ")));
    let samples =
        metrics.lines().filter(|it| !it.starts_with('#') && !names(it).is_disjoint(&used));
    let series =
        samples.map(|it| json!({"series": it.rsplit_once(' ').unwrap().0, "values": "0+1x60"}));
    let checks = queries.iter().map(|query| {
        json!({"expr": format!("absent({query})"), "eval_time": "10m10s", "exp_samples": []})
    });
    let test = json!({"tests": [{
        "interval": scrape_interval,
        "input_series": Vec::from_iter(series),
        "promql_expr_test": Vec::from_iter(checks),
    }]});
    let file = case.folder().join("dashboard.test.yaml");
    std::fs::write(&file, test.to_string()).unwrap();
    let run = std::process::Command::new("promtool").args(["test", "rules"]).arg(file).output();
    let run = run.expect("promtool (Debian: prometheus)");
    assert!(
        run.status.success(),
        "{}",
        String::from_utf8_lossy(&[run.stdout, run.stderr].concat())
    );
}

/// Ends the process with the test.
struct KillOnDrop(std::process::Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
