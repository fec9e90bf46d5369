//! The programs as services of systemd.

use crate::common::process::command_without_settings;
use crate::support::prelude::*;
use crate::support::wait::TIMEOUT;
use tokio::net::UnixDatagram;

tests!(
    sqlite [
        systemd_learns_when_a_program_is_ready,
        the_journal_learns_the_severity_of_each_line: "needs Linux",
        a_slow_start_is_a_warning_in_the_journal: "needs Linux",
        sighup_ends_a_program_and_its_unit_asks_for_a_restart: "needs Linux",
        a_person_runs_commands_as_the_service,
        the_package_sends_the_live_token_to_no_other_url,
    ]
);

const TO_THE_JOURNAL: &str =
    r#"export JOURNAL_STREAM="$(stat -L -c %d:%i /proc/self/fd/2)"; exec "$@""#;

/// So `systemctl start` returns when requests are served, and fails if a setting is wrong.
async fn systemd_learns_when_a_program_is_ready(case: &Case) {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("notify");
    let socket = UnixDatagram::bind(&path).unwrap();
    let upstream = case.upstream().await;
    for setup in [case.api(&upstream), case.jobs(&upstream)] {
        let is_api = setup.program() == "api";
        let process = setup.set("NOTIFY_SOCKET", path.display()).spawn();
        let mut message = [0; 100];
        let length = tokio::time::timeout(TIMEOUT, socket.recv(&mut message))
            .await
            .expect("a message")
            .unwrap();
        assert_eq!(&message[..length], b"READY=1\n");
        if is_api {
            assert_eq!(process.get("/health/ready").await.status, 200);
        }
    }
}

/// `make test-package` shows the restart under systemd.
async fn sighup_ends_a_program_and_its_unit_asks_for_a_restart(case: &Case) {
    for unit in [
        include_str!("../../../../docs/deployment/debian/reservation-api.service"),
        include_str!("../../../../docs/deployment/debian/reservation-jobs.service"),
    ] {
        assert!(unit.contains("\nRestartForceExitStatus=SIGHUP\n"), "{unit}");
    }
    let upstream = case.upstream().await;
    // Under `nohup`, the server would inherit that the signal is ignored.
    let wrapper = r#"echo $$ >pid; exec env --default-signal=HUP "$@""#;
    let service = case.api(&upstream).wrapped_by(wrapper).start().await;
    let mut kill = std::process::Command::new("sh");
    kill.args(["-c", "kill -HUP $(cat pid)"]).current_dir(case.folder());
    assert!(kill.status().unwrap().success());
    assert_eq!(service.wait_for_exit().await, None, "that line covers only a death by the signal");
}

/// `journalctl -p err` shows errors only.
async fn the_journal_learns_the_severity_of_each_line(case: &Case) {
    let upstream = case.upstream().await;
    let failed = case.api(&upstream).set("LEASE", "soon").wrapped_by(TO_THE_JOURNAL).run().await;
    assert!(failed.expect_refusal().stderr.starts_with("<3>api: "), "{failed:?}");
    for format in ["text", "json"] {
        let service =
            case.api(&upstream).set("LOG_FORMAT", format).wrapped_by(TO_THE_JOURNAL).start().await;
        let body = case.body();
        upstream.on_post(&body, [vec![Book, Status(500)], vec![Answer]]);
        service.post(&case.key(), &body).await;
        let log = eventually("a warning is logged", async || {
            Some(service.log()).filter(|log| log.contains("<4>"))
        })
        .await;
        assert!(
            !log.is_empty()
                && log.lines().all(|line| line.starts_with("<4>") || line.starts_with("<6>")),
            "{log}"
        );
    }
}

async fn a_slow_start_is_a_warning_in_the_journal(case: &Case) {
    let (upstream, first) = case.start_service().await;
    drop(first);
    let lock = case.database.block_writes().await;
    let service = case.api(&upstream).wrapped_by(TO_THE_JOURNAL).spawn();
    let line = eventually("the start says what it waits for", async || {
        service.log().lines().find(|line| line.contains("still waiting")).map(str::to_owned)
    })
    .await;
    assert!(line.starts_with("<4>api: still waiting for "), "{line}");
    lock.release().await;
    service.wait_until_ready().await;
}

/// Runs the package's `reservation-ctl`. Its `systemd-run` prints the arguments and the input. The
/// only setting of the service is `BOOKING_URL`.
fn run_wrapper(case: &Case, arguments: &str) -> std::process::Output {
    const SYSTEMD_RUN: &str = r#"#!/bin/sh
case $* in
    *"printenv BOOKING_URL"*) echo https://live.example ;;
    *printenv*) ;;
    *) echo "$*"; cat ;;
esac
"#;
    let script = std::path::Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../docs/deployment/debian/reservation-ctl");
    let shown = case.folder().join("systemd-run");
    if !shown.exists() {
        std::fs::write(&shown, SYSTEMD_RUN).unwrap();
        let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(&shown, executable).unwrap();
    }
    let path = format!("{}:{}", case.folder().display(), std::env::var("PATH").unwrap());
    let mut command = command_without_settings("sh");
    command
        .arg(&script)
        .args(arguments.split(' '))
        .current_dir(case.folder())
        .env("PATH", path)
        .env("SUDO_USER", "kim");
    command.stdin(std::process::Stdio::null()).output().unwrap()
}

async fn the_package_sends_the_live_token_to_no_other_url(case: &Case) {
    for arguments in [
        "booking check --booking-url https://s3cret@test.example",
        "--booking-url=https://s3cret@test.example keys lookup ID",
        "jobs --once --booking-url https://live.example.test.example",
        "api --booking-url https://live.example --booking-proxy http://s3cret@test.example",
    ] {
        let ended = run_wrapper(case, arguments);
        let said = String::from_utf8_lossy(&ended.stderr);
        assert!(ended.status.code() == Some(2) && ended.stdout.is_empty(), "{ended:?}");
        assert!(said.contains("nothing was done") && !said.contains("s3cret"), "{said}");
    }
    for arguments in [
        "booking check --booking-url https://live.example",
        "keys park --reason=--booking-url=https://test.example",
    ] {
        let passed = String::from_utf8(run_wrapper(case, arguments).stdout).unwrap();
        assert!(passed.ends_with(&format!(" {arguments}\n")), "{passed}");
    }
}

/// The service's user may not read the person's files, and the audit log must name the person. The
/// journal must name no guest.
async fn a_person_runs_commands_as_the_service(case: &Case) {
    std::fs::write(case.folder().join("list.csv"), "their list").unwrap();
    std::fs::write(case.folder().join("r"), "a file that has the name of a reason").unwrap();
    let run = |arguments: &str| String::from_utf8(run_wrapper(case, arguments).stdout).unwrap();
    for (arguments, passed, list) in [
        (
            "jobs bookings compare --complete list.csv",
            "bookings compare --complete -\n",
            "their list",
        ),
        (
            "bookings compare --encoding utf-8 list.csv",
            "bookings compare --encoding utf-8 -\n",
            "their list",
        ),
        (
            "keys settle --reason r --bookings list.csv",
            "keys settle --reason r --bookings -\n",
            "their list",
        ),
        ("keys list", "keys list\n", ""),
        ("keys settle --reason $50,${HOME}$$", "keys settle --reason $$50,$${HOME}$$$$\n", ""),
    ] {
        let text = run(arguments);
        let program = if arguments.starts_with("jobs") {
            "/usr/bin/reservation-jobs"
        } else {
            "/usr/lib/reservation-api/reservation-ctl"
        };
        assert!(
            text.contains("--setenv=SUDO_USER=kim ")
                && text.contains(" --description=reservation-ctl ")
                && text.ends_with(&format!("{program} {passed}{list}")),
            "{text}"
        );
    }
    assert!(run("api token list").contains("/usr/bin/reservation-api token list"));
}
