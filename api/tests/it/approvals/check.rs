//! `booking check --book` with a room that decides later.

use crate::support::prelude::*;
use crate::support::rooms::{Rooms, ScriptedAction};
use crate::support::service::Setup;

tests!(sqlite [
    the_check_withdraws_what_nobody_decides_and_says_so,
    the_check_fails_unless_the_search_shows_the_pending_row_and_its_end,
    the_check_expects_a_refusal_of_a_taken_slot,
    the_check_fails_if_a_slot_is_booked_twice,
]);

/// The check of a room that needs times and cannot change a booking. It waits for `lag`.
fn check(case: &Case, rooms: &Rooms, lag: &str, options: &[&str]) -> Setup {
    let setup = rooms.program(case, "reservation-ctl").set("BOOKING_TIMEOUT", "20s");
    let text = std::fs::read_to_string(case.folder().join("rooms.toml")).unwrap();
    let text = text
        .replace("\"10m\"", &format!("\"{lag}\""))
        .replace("[items.ROOM]", "[items.ROOM]\nrequires = [\"starts_at\"]");
    let (before, after) = (text.find("[change]").unwrap(), text.find("[cancel]").unwrap());
    let file = case.folder().join("check.toml");
    std::fs::write(&file, [&text[..before], &text[after..]].concat()).unwrap();
    let arguments = [&["booking", "check", "--book", "ROOM"], options].concat();
    setup.set("BOOKING_MAPPING", file.display()).arguments(arguments)
}

/// A room that answers the first requests immediately, with these states.
async fn answering(states: &[&str]) -> Rooms {
    let rooms = Rooms::start().await;
    for state in states {
        rooms.on("POST", ScriptedAction::Set(json!({"state": state})));
    }
    rooms
}

async fn decide_later(rooms: &Rooms, row: usize, state: &str) {
    eventually("the room is asked", async || (rooms.states().len() > row).then_some(())).await;
    rooms.decide(row, state);
}

async fn the_check_withdraws_what_nobody_decides_and_says_so(case: &Case) {
    let rooms = answering(&[]).await;
    let exit = check(case, &rooms, "1s", &["--clash"]).run().await;
    for line in ["NOT PROVEN: that an approval", "NOT PROVEN: that a taken slot"] {
        assert!(exit.expect_success().stdout.contains(line), "{exit:?}");
    }
    assert_eq!(rooms.states(), ["cancelled"]);

    let from = rooms.state().rows[0]["from"].as_str().unwrap().to_owned();
    let ahead = chrono::DateTime::parse_from_rfc3339(&from).unwrap().timestamp()
        - i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_secs()).unwrap();
    assert!((1..30).contains(&(ahead / 86_400)), "{from}");
}

async fn the_check_fails_unless_the_search_shows_the_pending_row_and_its_end(case: &Case) {
    let (hidden, kept) = (answering(&[]).await, answering(&[]).await);
    hidden.lag();
    kept.on("DELETE", ScriptedAction::Set(json!({"state": "pending"})));
    for (rooms, why) in
        [(hidden, "does not find the booking"), (kept, "that the booking is cancel")]
    {
        let exit = check(case, &rooms, "1s", &[]).run().await;
        assert!(exit.status == Some(1) && exit.stderr.contains(why), "{exit:?}");
    }
}

async fn the_check_expects_a_refusal_of_a_taken_slot(case: &Case) {
    let rooms = answering(&["booked", "refused"]).await;
    let at_once = check(case, &rooms, "10m", &["--clash"]).run().await;
    let rooms = answering(&[]).await;
    let room = async {
        decide_later(&rooms, 0, "booked").await;
        decide_later(&rooms, 1, "refused").await;
    };
    let (later, ()) = tokio::join!(check(case, &rooms, "10m", &["--clash"]).run(), room);
    for exit in [at_once, later] {
        let said = &exit.expect_success().stdout;
        assert!(said.contains("of the slot after ") && !said.contains("NOT PROVEN"), "{said}");
    }
    assert_eq!(rooms.states(), ["cancelled", "refused"]);

    let rooms = answering(&["booked"]).await;
    let silent = check(case, &rooms, "1s", &["--clash"]).run().await;
    assert!(silent.expect_success().stdout.contains("NOT PROVEN: that a taken slot"), "{silent:?}");
    assert_eq!(rooms.states(), ["cancelled", "cancelled"]);
}

async fn the_check_fails_if_a_slot_is_booked_twice(case: &Case) {
    for states in [&["booked", "booked"][..], &["booked"]] {
        let rooms = answering(states).await;
        let room = async {
            if states.len() == 1 {
                decide_later(&rooms, 1, "booked").await;
            }
        };
        let (exit, ()) = tokio::join!(check(case, &rooms, "10m", &["--clash"]).run(), room);
        assert!(exit.status == Some(1) && exit.stderr.contains("two references"), "{exit:?}");
        assert_eq!(rooms.states(), ["cancelled", "cancelled"]);
    }
}
