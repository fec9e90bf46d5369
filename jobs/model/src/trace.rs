//! Describes a path in words, for a reader of a counter-example.

use entity::key::KeyState;

use crate::actions::{Action, Reply};
use crate::state::{Key, Outcome, State, Worker, WorkerKind, WorkerStage};
use crate::{closing, unsent};

/// Writes one line per step, with the state of the key after it.
pub fn describe_path(path: Vec<(State, Option<Action>)>) -> String {
    let mut text = String::new();
    let states: Vec<_> = path.iter().map(|(state, _)| state.clone()).collect();
    for (n, (before, action)) in path.into_iter().enumerate() {
        let Some(action) = action else { continue };
        let after = states.get(n + 1).map_or_else(String::new, describe_key);
        text.push_str(&format!(
            "  {:>2}. {:<66} {after}\n",
            n + 1,
            describe_action(&before, action)
        ));
    }
    text
}

fn describe_key(state: &State) -> String {
    let bookings: Vec<_> = state.references.iter().map(|r| r.bookings.to_string()).collect();
    let name = match state.key {
        None => String::from("(none)"),
        Some(Key { state, response: Some(response), .. }) => {
            format!("{state}: {}", if response.booked { "booked" } else { "rejected" })
        }
        Some(Key { state, is_marked: true, .. }) => format!("{state}: not sent"),
        Some(Key { state, .. }) => state.to_string(),
    };
    format!(
        "{name}; bookings {}",
        if bookings.is_empty() { String::from("0") } else { bookings.join(" + ") }
    )
}

fn worker_label(worker: &Worker) -> &'static str {
    match (worker.kind, worker.has_token) {
        (WorkerKind::Request, true) => "request",
        (WorkerKind::Request, false) => "request (lost its lease)",
        (WorkerKind::Job, true) => "release job",
        (WorkerKind::Job, false) => "release job (lost its lease)",
        (WorkerKind::FinalCheck, true) => "final check",
        (WorkerKind::FinalCheck, false) => "final check (outdated)",
    }
}

fn describe_action(state: &State, action: Action) -> String {
    let by =
        |worker: usize, text: &str| format!("{}: {text}", worker_label(&state.workers[worker]));
    match action {
        Action::Tick => String::from("a tick passes"),
        Action::DeadlinePasses => String::from("the deadline passes"),
        Action::Request => match state.key {
            Some(Key { state: KeyState::InProgress, .. }) => {
                String::from("a request takes over the key")
            }
            _ => String::from("a request claims the key"),
        },
        Action::FindNoReservation => String::from("a request finds no reservation for its order"),
        Action::ReadForOtherBody => String::from("a request with another body reads the key"),
        Action::ReplaceKey => String::from("the request with another body tries to delete the key"),
        Action::Unsent(step) => match step {
            unsent::UnsentStep::Mark { worker, is_late: false } => by(worker, "writes the mark"),
            unsent::UnsentStep::Mark { worker, .. } => {
                by(worker, "writes the mark; that is delayed")
            }
            unsent::UnsentStep::LateMark => String::from("the delayed mark arrives"),
            unsent::UnsentStep::Sending { worker } => by(worker, r#"tries to commit "sending""#),
            unsent::UnsentStep::Stop { worker } => by(worker, "stops waiting for its slot"),
            unsent::UnsentStep::Withdraw => String::from("a DELETE stores a refusal"),
        },
        Action::Closing(step) => String::from(match step {
            closing::ClosingStep::Close => "the order is closed",
            closing::ClosingStep::SettleKey => {
                "the key of the closed order is found settled, or refused"
            }
            closing::ClosingStep::CancelReservations => {
                "the reservations of the order are cancelled"
            }
            closing::ClosingStep::FindOpen => "a request finds its order open",
        }),
        Action::TakeOver => String::from("the release job takes over the key"),
        Action::Recheck => String::from("the release job rechecks the key"),
        Action::FinalCheck => String::from("the release job starts a final check"),
        Action::Resolve => String::from("an operator resolves the key"),
        Action::Crash { worker, takes_effect: true } => {
            by(worker, "vanishes; its send is under way")
        }
        Action::Crash { worker, takes_effect: false } => by(worker, "vanishes"),
        Action::Renew { worker } => by(worker, "renews its lease"),
        Action::NoticeLostLease { worker, .. } => {
            by(worker, "finds that its lease is lost, and stops")
        }
        Action::ReadBooking { worker } => by(worker, "looks up; the booking system reads"),
        Action::LookupReturns { worker } => {
            let found =
                matches!(state.workers[worker].stage, WorkerStage::LookupRead { found: true, .. });
            by(worker, if found { r#"gets "found""# } else { r#"gets "not found""# })
        }
        Action::LookupFails { worker, .. } => by(worker, "gets no response to its lookup"),
        Action::CheckLease { worker } => by(worker, "checks its lease"),
        Action::Send { worker } => by(worker, "sends"),
        Action::SendReturns { worker, reply, .. } => by(
            worker,
            match reply {
                Reply::Booked => r#"gets "booked""#,
                Reply::Unreadable(_) => "gets an unreadable response; its send has booked",
                Reply::Refused { copy_books: false } => r#"gets "refused""#,
                Reply::Refused { copy_books: true } => r#"gets "refused", but a copy books"#,
                Reply::NoEffect => r#"gets "no effect""#,
                Reply::Unknown { takes_effect: true } => "gets no response; its send is under way",
                Reply::Unknown { takes_effect: false } => "gets no response; its send is lost",
            },
        ),
        Action::StoreReport { worker, .. } => by(worker, "stores the report"),
        Action::TakeEffect { .. } => String::from("a send that no worker waits for takes effect"),
        Action::StoreOutcome { worker } => {
            let WorkerStage::Ending(outcome) = state.workers[worker].stage else {
                return String::new();
            };
            by(
                worker,
                match outcome {
                    Outcome::Booked => "finalizes the key as booked",
                    Outcome::Rejected => "finalizes the key as rejected",
                    Outcome::Unclaim => "unclaims the key",
                    Outcome::Release => "releases the key",
                    Outcome::FinalRelease => "releases the key without a final check",
                    Outcome::MarkUnknown { .. } => "marks the outcome unknown",
                    Outcome::EndLease => "ends its lease",
                    Outcome::PutBack => "marks the key and ends its lease",
                    Outcome::FindLate => "finds a late booking and stores it",
                    Outcome::ConfirmAbsence => "confirms the absence",
                    Outcome::Postpone => "is postponed",
                },
            )
        }
    }
}
