//! On an ordinary day nothing fails, so each request must get its final status at the first try.
//!
//! Other tests shorten the in-flight window and retry, which hides a needless wait. This one has
//! the default settings, and never repeats a request.

use std::time::Duration;

use futures_util::{StreamExt, stream};

use super::simulation::Protocol::{Mapping, Octo, Own};
use super::simulation::{
    CallKind, Caller, CancelRoute, Change, Fault, KeyedRequest, Profile, SearchBehaviour,
    Simulation, StaffAction,
};
use crate::support::Engine;
use crate::support::prelude::*;

tests!("slow": sqlite[each_request_gets_its_final_status_at_the_first_try]);

/// Per booking system.
const CONCURRENT_CALLERS: usize = 8;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Action {
    /// Moves the booking to an hour that it never had.
    Change,
    /// Moves it to its first hour. Without an earlier change, it has that hour already.
    ChangeBack,
    RefusedChange,
    Refresh,
    ReadBooking,
    RefusedCancellation,
    Cancel,
}

const ACTIONS: [Action; 7] = [
    Action::Change,
    Action::ChangeBack,
    Action::RefusedChange,
    Action::Refresh,
    Action::ReadBooking,
    Action::RefusedCancellation,
    Action::Cancel,
];

/// A request that may get no final status. Its sequence ends with it.
struct DocumentedWait {
    system: fn(&Profile) -> bool,
    action: Action,
    after: Action,
    page: &'static str,
}

const EXCEPTIONS: [DocumentedWait; 1] = [DocumentedWait {
    system: |profile| profile.decides_later,
    action: Action::ChangeBack,
    after: Action::Change,
    page: "docs/api/approvals.md#waits-after-a-decision",
}];

/// Every pair, and the triples that begin with a change.
fn sequences() -> Vec<Vec<Action>> {
    let mut sequences = Vec::new();
    for first in ACTIONS {
        for second in ACTIONS {
            sequences.push(vec![first, second]);
            sequences.push(vec![Action::Change, first, second]);
        }
    }
    sequences
}

async fn each_request_gets_its_final_status_at_the_first_try(_: &Case) {
    let room = Profile::with_approval(Mapping);
    let mut days = Vec::new();
    for profile in [Profile::of(Own), Profile::of(Octo), Profile::of(Mapping), room] {
        for search in [SearchBehaviour::Current, SearchBehaviour::ConstantAge(0)] {
            days.push(run_day(Profile { search, ..profile.with_default_settings() }));
        }
    }
    let failures = together(days).await.concat();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Runs all sequences against one booking system, and returns one line per failure.
async fn run_day(profile: Profile) -> Vec<String> {
    let case = Case::new(Engine::Sqlite).await;
    let simulation = Simulation::start(&case, profile).await;
    // The room responds with "pending", and has approved by the next lookup.
    simulation.system().on_each(CallKind::Lookup, |system, order| {
        system.staff(order, StaffAction::Approve);
        None
    });
    for kind in [CallKind::Change, CallKind::Cancel] {
        simulation.system().on_each(kind, |system, order| {
            system.order(order).is_locked.then_some(Fault::Refused(Duration::ZERO))
        });
    }
    let runs = stream::iter(sequences()).map(|actions| run_sequence(&simulation, actions));
    let results: Vec<_> = runs.buffer_unordered(CONCURRENT_CALLERS).collect().await;
    let mut failures = Vec::from_iter(results.into_iter().filter_map(Result::err));
    failures.extend(simulation.failed_calls().await);
    drop(simulation);
    case.verify_and_remove().await;
    failures.iter().map(|failure| format!("{}: {failure}", name_of(&profile))).collect()
}

fn name_of(profile: &Profile) -> String {
    let approval = if profile.decides_later { " with approval" } else { "" };
    format!("{:?}{approval}, {:?}", profile.protocol, profile.search)
}

async fn run_sequence(simulation: &Simulation<'_>, actions: Vec<Action>) -> Result<(), String> {
    let profile = simulation.system().profile;
    let caller = simulation.caller(&format!("{actions:?}"));
    if caller.try_once(&KeyedRequest::creation()).await != Some(201) {
        return Err(format!("the booking before {actions:?} got no 201"));
    }
    for (position, &action) in actions.iter().enumerate() {
        let earlier = &actions[..position];
        let status = send(&caller, action, position).await;
        let exception = EXCEPTIONS.iter().find(|wait| {
            (wait.system)(&profile) && wait.action == action && earlier.contains(&wait.after)
        });
        if let (None, Some(wait)) = (status, exception) {
            eprintln!("{}: {action:?} after {earlier:?} waits ({})", name_of(&profile), wait.page);
            return Ok(());
        }
        if status != Some(expected_status(action, earlier)) {
            return Err(format!("{action:?} after {earlier:?} got the final status {status:?}"));
        }
    }
    caller.require(caller.agrees().await, "the reservation is not what the system holds");
    Ok(())
}

fn expected_status(action: Action, earlier: &[Action]) -> u16 {
    let is_cancelled = earlier.contains(&Action::Cancel);
    match action {
        Action::Change | Action::ChangeBack if is_cancelled => 422,
        Action::RefusedCancellation if is_cancelled => 204,
        Action::Change | Action::ChangeBack | Action::Refresh | Action::ReadBooking => 200,
        Action::RefusedChange | Action::RefusedCancellation => 422,
        Action::Cancel => 204,
    }
}

/// Sends one request, and returns its status if it is final.
async fn send(caller: &Caller<'_>, action: Action, position: usize) -> Option<u16> {
    let is_refused = matches!(action, Action::RefusedChange | Action::RefusedCancellation);
    caller.simulation.system().order(&caller.order).is_locked = is_refused;
    let change = async |change| caller.try_once(&KeyedRequest::change(change)).await;
    match action {
        Action::Change => change(Change::Move(10 + position as u64)).await,
        Action::ChangeBack => change(Change::Move(8)).await,
        Action::RefusedChange => change(Change::Resize(3)).await,
        Action::Refresh => caller.refresh().await.map(|_| 200),
        Action::ReadBooking => caller.read_booking().await.map(|_| 200),
        Action::RefusedCancellation | Action::Cancel => caller.try_cancel(CancelRoute::ById).await,
    }
}
