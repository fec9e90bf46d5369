//! A command's output is valid and complete, or the command says why it is not.

use tokio::net::TcpListener;
use tokio::net::unix::pipe;

use crate::support::prelude::*;
use crate::support::service::Setup;

tests!(sqlite [
    json_keeps_separators_and_marks_of_direction,
    json_keeps_other_texts,
    a_command_reports_that_a_full_disk_lost_its_output: "needs Linux",
    a_full_disk_stops_neither_a_server_nor_its_jobs: "needs Linux",
    a_closed_pipe_is_no_failure,
    ctrl_c_names_the_booking_system,
    ctrl_c_names_the_receiver_of_a_webhook,
    ctrl_c_ends_the_wait_for_a_list,
]);

const FULL_DISK: &str = "exec \"$@\" >/dev/full";

fn jobs(case: &Case, words: &str) -> Setup {
    case.program("jobs").arguments(words.split(' '))
}

/// Expects this note in the JSON of each command, and returns all that they have printed.
async fn print_as_json(case: &Case, note: &str) -> String {
    let (_upstream, service) = case.start_service().await;
    let id = service.post(&case.key(), &changed(&case.body(), json!({"note": note}))).await.id();
    let mut printed = String::new();
    for (words, pointer) in [
        (&*format!("show {id}"), "/reservation/note"),
        ("list", "/items/0/reservation/note"),
        ("list --search hanako", "/items/0/reservation/note"),
    ] {
        let exit = jobs(case, &format!("reservations {words} --json")).run().await;
        let json: Value = serde_json::from_str(&exit.expect_success().stdout).expect(words);
        assert_eq!(json.pointer(pointer), Some(&json!(note)), "{words}");
        printed += &exit.stdout;
    }
    printed
}

async fn json_keeps_separators_and_marks_of_direction(case: &Case) {
    let marks = ('\u{2028}'..='\u{202e}').chain('\u{2066}'..='\u{2069}');
    let printed = print_as_json(case, &format!("a\\{}b", String::from_iter(marks))).await;
    assert!(printed.is_ascii(), "{printed:?}");
}

async fn json_keeps_other_texts(case: &Case) {
    assert!(print_as_json(case, "予約 😀\n\"a\" \\u{202a}").await.contains("予約 😀"));
}

async fn a_command_reports_that_a_full_disk_lost_its_output(case: &Case) {
    for (program, words) in [
        ("jobs", "token create --account acme"),
        ("jobs", "--help"),
        ("api", "openapi"),
        ("migration", "status"),
    ] {
        let command = case.program(program).arguments(words.split(' '));
        let exit = command.wrapped_by(FULL_DISK).run().await;
        assert_eq!(exit.status, Some(1), "{words}: {exit:?}");
        for part in ["output was lost", "No space left", "nothing was undone"] {
            assert_eq!(exit.stderr.matches(part).count(), 1, "{words}: {exit:?}");
        }
    }
    assert!(jobs(case, "token list").run().await.stdout.contains("acme"));
}

async fn a_full_disk_stops_neither_a_server_nor_its_jobs(case: &Case) {
    let upstream = case.upstream().await;
    let service = case.api(&upstream).wrapped_by(FULL_DISK).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    service.terminate();
    assert_eq!(service.wait_for_exit().await, Some(0));
    case.jobs(&upstream).arguments(["--once"]).wrapped_by(FULL_DISK).run().await.expect_success();
}

async fn a_closed_pipe_is_no_failure(case: &Case) {
    let closed_pipe = "mkfifo pipe; exec 3<>pipe >pipe 3<&-; exec \"$@\"";
    let exit = jobs(case, "token list").wrapped_by(closed_pipe).run().await;
    assert_eq!(exit.expect_success().stderr, "");
}

async fn expect_stop(command: &Service, awaited: &str) {
    assert!(command.signal("INT"));
    assert_eq!(command.wait_for_exit().await, Some(1));
    let said = command.log();
    assert!(said.contains(&format!("stopped while waiting for {awaited}")), "{said}");
}

async fn ctrl_c_names_the_booking_system(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let id = service.post(&case.key(), &case.body()).await.id();
    upstream.on_change([vec![Silence]]);
    let words = ["reservations", "cancel", &id, "--reason", "asked"];
    let command = case.jobs(&upstream).arguments(words).spawn();
    eventually("the call arrives", async || upstream.requests("DELETE").pop()).await;
    expect_stop(&command, "the booking system").await;
}

async fn ctrl_c_names_the_receiver_of_a_webhook(case: &Case) {
    let silent = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
    let create = format!("webhook create --account local http://{}", silent.local_addr().unwrap());
    jobs(case, &create).run().await.expect_success();
    let command = jobs(case, "webhook test 1").spawn();
    let _connection = silent.accept().await.unwrap();
    expect_stop(&command, "the webhook's receiver").await;
}

async fn ctrl_c_ends_the_wait_for_a_list(case: &Case) {
    let command = jobs(case, "keys settle --bookings pipe");
    let command = command.wrapped_by("mkfifo pipe; exec \"$@\"").spawn();
    let open = async || pipe::OpenOptions::new().open_sender(case.folder().join("pipe")).ok();
    let _silent_writer = eventually("the command opens its list", open).await;
    expect_stop(&command, "the list").await;
}
