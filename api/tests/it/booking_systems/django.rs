//! The three files of `docs/connect/rest.md`, against the real Django REST framework.

use std::collections::BTreeMap;
use std::path::Path;

use super::own_systems::{
    BY_ROOM, COMPLETE, COMPLETE_FIELD, LISTED, LITERAL, TutorialFile, advised_line, expect_failure,
    expect_unsettled, request,
};
use crate::common::process::{Process, Program};
use crate::support::gateway::{Call, Fault, Gateway};
use crate::support::prelude::*;
use crate::support::real_systems::{Edits, call_as};
use crate::support::service::{Exit, Setup};

tests!("needs Django": sqlite [
    with_a_filter_the_search_recovers_a_lost_response,
    without_a_filter_the_check_fails_and_nothing_books_twice,
    a_list_by_room_with_a_literal_complete_books_once,
    an_ignored_page_size_books_once,
    the_check_names_the_page_size_and_its_advice_books_once,
    the_files_without_a_search_book_once,
    the_health_route_notices_a_broken_database,
    an_outage_of_a_minute_behind_nginx_needs_no_operator,
]);

#[derive(Clone, Copy, PartialEq)]
enum DjangoFilter {
    Installed,
    Missing,
}

struct Django<'a> {
    case: &'a Case,
    port: u16,
    gateway: Gateway,
    process: Process,
}

impl<'a> Django<'a> {
    async fn with_30_bookings(case: &'a Case, filter: DjangoFilter) -> Self {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let path = |name: &str| root.join(name).display().to_string();
        let python = root.join("target/django/bin/python");
        assert!(python.exists(), "Django is missing: run `make tools`");
        let mut settings = BTreeMap::from([("TMPDIR".into(), case.folder().display().to_string())]);
        if filter == DjangoFilter::Installed {
            settings.insert("PYTHONPATH".into(), path("target/django/filter"));
        }
        let port = free_port();
        let mut program = Program::new(python, settings, case.folder(), "django");
        program.arguments = vec![path("docs/connect/practice_system.py"), port.to_string()];
        let gateway = Gateway::to(port).await;
        let django = Self { case, port, gateway, process: Process::start(program) };
        let connects = async || tokio::net::TcpStream::connect(("127.0.0.1", port)).await.ok();
        eventually("Django listens", connects).await;
        for _ in 0..30 {
            let row = json!({"reference": case.key(), "room": "A", "guest": "other", "people": 1});
            assert_eq!(django.call("POST", &row).await.status, 201);
        }
        django
    }

    async fn call(&self, method: &str, body: &Value) -> Reply {
        call_as(self.port, method, "/bookings/", "Token practice", body).await
    }

    async fn count(&self) -> u64 {
        self.call("GET", &Value::Null).await.json()["count"].as_u64().unwrap()
    }

    fn program(&self, name: &'static str, file: TutorialFile, edits: Edits<'_>) -> Setup {
        file.program(self.case, name, self.gateway.port, edits)
    }

    async fn check(&self, file: TutorialFile, edits: Edits<'_>) -> Exit {
        let program = self.program("reservation-ctl", file, edits);
        program.arguments(["booking", "check", "--book", "A"]).run().await
    }

    fn lose_next_response(&self) {
        self.gateway.on("taro", Call::Create, Fault::LostResponse);
    }

    /// Our bookings are on the fourth page.
    async fn expect_no_proof_of_absence(&self, service: &Service) {
        let before = self.count().await;
        let id = service.settle(&self.case.key(), &request()).await.expect_reserved().id();
        self.case.age_reservations().await;
        assert_eq!(service.delete(&id).await.status, 503);
        self.lose_next_response();
        expect_unsettled(self.case, service, &self.case.key()).await;
        assert_eq!(self.count().await, before + 2);
    }
}

async fn with_a_filter_the_search_recovers_a_lost_response(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Installed).await;
    let checked = django.check(TutorialFile::Search, &[]).await;
    assert!(!checked.expect_success().stdout.contains("NOT PROVEN"), "{checked:?}");
    let api = || django.program("api", TutorialFile::Search, &[]);
    let key = case.key();
    let locked_out = api().set("BOOKING_TOKEN", "wrong").start().await;
    locked_out.post(&key, &request()).await.expect_problem(502, "booking-system-misconfigured");
    locked_out.kill_9();

    let service = api().start().await;
    django.lose_next_response();
    let id = service.settle(&key, &request()).await.expect_reserved().id();
    assert_eq!((django.gateway.pending(), django.count().await), (0, 31));
    let too_many = changed(&request(), json!({"quantity": 5}));
    let refused = service.settle(&case.key(), &too_many).await;
    refused.expect_problem(422, "booking-rejected");
    assert!(refused.text().contains("less than or equal to 4"), "{refused:?}");
    service.delete(&id).until_final().await.expect_no_content();
    assert_eq!(django.count().await, 30);
}

async fn without_a_filter_the_check_fails_and_nothing_books_twice(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Missing).await;
    expect_failure(&django.check(TutorialFile::Search, &[]).await, "ignores the filter");
    let service = django.program("api", TutorialFile::Search, &[]).start().await;
    django.expect_no_proof_of_absence(&service).await;
}

async fn a_list_by_room_with_a_literal_complete_books_once(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Installed).await;
    let edits = [BY_ROOM, LISTED, LITERAL];
    let service = django.program("api", TutorialFile::Search, &edits).start().await;
    django.expect_no_proof_of_absence(&service).await;
    expect_failure(&django.check(TutorialFile::Search, &edits).await, "shows a further page");
}

async fn an_ignored_page_size_books_once(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Installed).await;
    let page_size = ("[find]", "[find]\nquery.page_size = 100");
    let edits = [BY_ROOM, page_size, (COMPLETE, "body.results | length < 100")];
    let service = django.program("api", TutorialFile::Search, &edits).start().await;
    django.expect_no_proof_of_absence(&service).await;
}

async fn the_check_names_the_page_size_and_its_advice_books_once(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Installed).await;
    let page_size = ("[find]", "[find]\nquery.page_size = 100");
    let plausible = (COMPLETE, "body.results | length < 100");
    let checked =
        django.check(TutorialFile::Search, &[LISTED, BY_ROOM, page_size, plausible]).await;
    assert!(checked.stdout.contains("which has 10 rows"), "{checked:?}");
    let advised = advised_line(&checked).unwrap();
    assert_eq!(
        advised,
        "complete = \"= (not (body.next | default(none))) and (body.results) | length < 10\""
    );

    let edits = [BY_ROOM, page_size, (COMPLETE_FIELD, advised)];
    let service = django.program("api", TutorialFile::Search, &edits).start().await;
    django.expect_no_proof_of_absence(&service).await;
    // The list of another room fits one page, so its lost response needs no operator.
    let before = django.count().await;
    django.lose_next_response();
    let other_room = changed(&request(), json!({"item_code": "B"}));
    service.settle(&case.key(), &other_room).await.expect_reserved();
    assert_eq!((django.gateway.pending(), django.count().await), (0, before + 1));
}

async fn the_health_route_notices_a_broken_database(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Missing).await;
    let service = django.program("api", TutorialFile::CancelById, &[]).start().await;
    let mut files =
        std::fs::read_dir(case.folder()).unwrap().map(|it| it.unwrap().path().join("db"));
    let database = files.find(|file| file.is_file()).unwrap();
    let content = std::fs::read(&database).unwrap();
    std::fs::write(&database, "no database").unwrap();
    let key = case.key();
    service.post(&key, &request()).await.expect_problem(503, "booking-system-unavailable");
    assert_eq!(service.key_state(&key).await, None);
    std::fs::write(&database, content).unwrap();
    service.settle(&key, &request()).await.expect_reserved();
    assert_eq!(django.count().await, 31);
}

async fn the_files_without_a_search_book_once(case: &Case) {
    for filter in [DjangoFilter::Installed, DjangoFilter::Missing] {
        let case = &Case::new(case.engine).await;
        let django = Django::with_30_bookings(case, filter).await;
        django.check(TutorialFile::CancelById, &[]).await.expect_success();
        let service = django.program("api", TutorialFile::CancelById, &[]).start().await;
        let id = service.settle(&case.key(), &request()).await.expect_reserved().id();
        service.delete(&id).until_final().await.expect_no_content();
        assert_eq!(django.count().await, 30);
        django.lose_next_response();
        let key = case.key();
        assert!(!service.post(&key, &request()).await.is_final());
        service.wait_for_state(&key, "outcome_unknown").await;
        assert!(!service.post(&key, &request()).await.is_final());
        assert_eq!(django.count().await, 31);

        // The unsettled key was sent without an Idempotency-Key, so this file needs a new database.
        let case = &Case::new(case.engine).await;
        let django = Django { case, ..django };
        django.check(TutorialFile::Deduplication, &[]).await.expect_success();
        let service = django.program("api", TutorialFile::Deduplication, &[]).start().await;
        django.lose_next_response();
        let id = service.settle(&case.key(), &request()).await.expect_reserved().id();
        service.delete(&id).await.expect_problem(422, "booking-rejected");
        assert_eq!((django.gateway.pending(), django.count().await), (0, 33));
    }
}

/// Starts nginx in front of this port, and returns its own.
async fn nginx_before(case: &Case, upstream: u16) -> (Process, u16) {
    let paths = ["/usr/sbin/nginx", "/usr/bin/nginx", "/usr/local/bin/nginx"].map(Path::new);
    let path = paths.iter().find(|path| path.exists()).expect("nginx is missing: run `make tools`");
    let port = free_port();
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    let temporary = temporary.map(|name| format!("{name}_temp_path {name};")).concat();
    let settings = format!(
        "daemon off; master_process off; pid nginx.pid; events {{}}
         http {{ access_log off; {temporary} server {{
             listen 127.0.0.1:{port}; location / {{ proxy_pass http://127.0.0.1:{upstream}; }}
         }} }}"
    );
    std::fs::write(case.folder().join("nginx.conf"), settings).unwrap();
    let mut program = Program::new(path.into(), BTreeMap::new(), case.folder(), "nginx");
    program.arguments = ["-p", ".", "-c", "nginx.conf", "-e", "stderr"].map(str::to_owned).into();
    let nginx = Process::start(program);
    let connects = async || tokio::net::TcpStream::connect(("127.0.0.1", port)).await.ok();
    eventually("nginx listens", connects).await;
    (nginx, port)
}

async fn an_outage_of_a_minute_behind_nginx_needs_no_operator(case: &Case) {
    let django = Django::with_30_bookings(case, DjangoFilter::Missing).await;
    let (_nginx, port) = nginx_before(case, django.port).await;
    let api = TutorialFile::CancelById.program(case, "api", port, &[]);
    let service = api.with_default_settings().start().await;
    service.settle(&case.key(), &request()).await.expect_reserved();

    django.process.kill();
    let keys = [(); 60].map(|()| case.key());
    for key in &keys {
        let (reply, ()) = tokio::join!(service.post(key, &request()).into_future(), sleep_ms(1000));
        assert_eq!(reply.status, 503);
        assert_eq!(service.key_state(key).await, None);
    }
    // The practice system starts without its earlier bookings.
    django.process.restart();
    for key in &keys {
        service.settle(key, &request()).await.expect_reserved();
    }
    assert_eq!(django.count().await, 60);
}
