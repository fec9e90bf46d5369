//! Systems that respond otherwise than the practice system.

use super::TutorialFile::CancelById;
use super::{OwnSystem, Trouble, request};
use crate::support::prelude::*;

tests!(sqlite [
    a_refusal_needs_no_readable_text,
    the_rule_for_errors_with_200_lets_a_null_error_pass,
    the_check_sends_only_a_start_to_a_system_without_an_end,
    the_check_advises_id_or_row_as_the_response_needs,
    the_check_names_the_cancellations_that_it_cannot_verify,
    an_id_beside_a_state_that_nothing_reads_is_warned_about,
]);

async fn a_refusal_needs_no_readable_text(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[]).start().await;
    for (body, is_shown) in [
        (json!({"detail": "painters"}), true),
        (json!({"error": "painters"}), false),
        (json!({"detail": null}), false),
        (json!({"detail": {"room": "painters"}}), false),
    ] {
        system.state().troubles.push_back(Trouble::Responds(422, body));
        let reply = service.post(&case.key(), &request()).await;
        let text = reply.expect_problem(422, "booking-rejected").text();
        assert_eq!(text.contains("painters"), is_shown, "{text}");
    }
    let id = service.post(&case.key(), &request()).await.expect_reserved().id();
    system.state().troubles.push_back(Trouble::Status(400));
    service.delete(&id).await.expect_problem(422, "booking-rejected");
}

async fn the_rule_for_errors_with_200_lets_a_null_error_pass(case: &Case) {
    let row =
        super::TUTORIAL.lines().find(|line| line.starts_with("| sends errors with 200")).unwrap();
    let rule = row.split('`').nth(1).unwrap().replace("\\|", "|");
    let system = OwnSystem::start(case, CancelById).await;
    let rules = format!("{rule}, {{ status = 200");
    let service = system.program("api", &[("{ status = 201", &rules)]).start().await;
    for (error, status) in [(json!("full"), 422), (Value::Null, 201)] {
        let body = json!({"id": 1, "people": 1, "error": error});
        system.state().troubles.push_back(Trouble::Responds(200, body));
        assert_eq!(service.post(&case.key(), &request()).await.status, status);
    }
}

const CHECK: &str = "booking check --book A";

async fn the_check_sends_only_a_start_to_a_system_without_an_end(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let start = ("[create]", "requires = ['starts_at']\n[create]\njson.at = '= starts_at'");
    assert!(system.run(CHECK, &[start]).await.expect_success().stdout.contains("T10:00:00Z"));
}

async fn the_check_advises_id_or_row_as_the_response_needs(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    for (body, id, advises_row) in [
        (json!({"id": 7}), "body.id", false),
        (json!(7), "body", false),
        (json!({"data": {"id": 7}}), "body.id", true),
    ] {
        system.state().troubles.push_back(Trouble::Responds(201, body));
        let steps = system.run(CHECK, &[]).await.stdout;
        assert!(steps.contains(&format!("id = \"= {id}\"")), "{steps}");
        assert_eq!(steps.contains("give the rule a `row`"), advises_row, "{steps}");
    }
}

async fn the_check_names_the_cancellations_that_it_cannot_verify(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let booked = |id| Trouble::Responds(201, json!({"id": id, "people": 2}));
    let error = || Trouble::Responds(200, json!({"ok": false}));
    system.state().troubles.extend([booked(37), error(), booked(38), error(), error()]);
    let checked = system.run(CHECK, &[]).await;
    let said = &checked.expect_success().stdout;
    assert!(said.contains("cancelled: 37, 38") && !said.contains("no booking is left"), "{said}");
}

async fn an_id_beside_a_state_that_nothing_reads_is_warned_about(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let only_id = ("is = \"booked\"", "is = 'booked', id = '= body.id'");
    let state = ("[booking]", "[booking]\nstate = \"= 'booked' if row.ok else 'pending'\"");
    for (edits, warns) in [(&[only_id, state][..], true), (&[only_id], false)] {
        let checked = system.run(CHECK, edits).await;
        assert_eq!(checked.expect_success().stderr.contains("a pending one gets 201"), warns);
    }
}
