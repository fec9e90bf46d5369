//! Systems that respond otherwise than the practice system.

use super::TutorialFile::CancelById;
use super::{OwnSystem, Trouble, request};
use crate::support::prelude::*;

tests!(sqlite [
    a_refusal_needs_no_readable_text,
]);

async fn a_refusal_needs_no_readable_text(case: &Case) {
    let system = OwnSystem::start(case, CancelById).await;
    let service = system.program("api", &[(" | default(text)", "")]).start().await;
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
