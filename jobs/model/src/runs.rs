//! The tests. The guarantees hold, every broken rule is found, and every assumption is needed.
//!
//! This command prints the number of states and the counter-examples:
//! `cargo test -p model -- --nocapture --test-threads=1`.
//! `MODEL_BOUNDS=large` selects larger bounds, which need a release build.

use std::time::Instant;

use entity::key::Event;
use stateright::{Checker, HasDiscoveries, Model};

use crate::mutations::Mutation;
use crate::properties::{
    ACCEPTED_IS_BOOKED, ACCEPTED_KEY_IS_KEPT, CANCELLED_PERMANENTLY, GIVEN_UP_TRULY, NO_LATE_CALL,
    NO_ORPHAN, ONE_BOOKING,
};
use crate::reports::{BrokenAssumption, UnreadableSystem};
use crate::settings::{ABSENT_AFTER, FaultBudget, LEASE, Settings, TIMEOUT};
use crate::{ModelCheck, trace};

const BOTH: Settings = Settings::new(true, true);
const DEDUPLICATION: Settings = Settings::new(true, false);
const LOOKUP: Settings = Settings::new(false, true);
const NEITHER: Settings = Settings::new(false, false);

/// The booking system forgets a key after this many ticks. That is late enough to send again once,
/// and early enough for paths on which the key is forgotten.
const EXPIRING_DEDUPLICATION: Settings =
    Settings { booking_key_retention: Some(LEASE + TIMEOUT + ABSENT_AFTER), ..BOTH };

fn with_bounds(settings: Settings) -> Settings {
    let large = std::env::var_os("MODEL_BOUNDS").is_some_and(|bounds| bounds == "large");
    if large {
        Settings {
            budget: FaultBudget { requests: 3, crashes: 1, faults: 2 },
            references: 2,
            ..settings
        }
    } else {
        settings
    }
}

/// Visits every state and checks every guarantee in it. Returns the events that never happened.
fn assert_guarantees_hold(settings: Settings) -> Vec<Event> {
    let settings = with_bounds(settings);
    let began = Instant::now();
    let checker = ModelCheck::new(settings)
        .checker()
        .threads(2)
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_bfs()
        .join();
    println!(
        "{:<42} {:>9} states, {:>10} steps, depth {:>3}, {:>5.1} s",
        settings.name(),
        checker.unique_state_count(),
        checker.state_count(),
        checker.max_depth(),
        began.elapsed().as_secs_f64(),
    );
    let broken: Vec<_> = checker
        .discoveries()
        .into_iter()
        .map(|(name, path)| format!("{name}:\n{}", trace::describe_path(path.into_vec())))
        .collect();
    assert!(broken.is_empty(), "{} breaks a promise: {}", settings.name(), broken.join("\n"));
    checker.model().seen.missing()
}

/// Checks that there is a counter-example to `guarantee`, and prints it. `reason`: what is wrong in
/// this run.
fn assert_guarantee_violated(settings: Settings, reason: &str, guarantee: &'static str) {
    let stop = HasDiscoveries::AnyOf(std::iter::once(guarantee).collect());
    // Some counter-examples need two faults.
    let settings = Settings { budget: FaultBudget { faults: 2, ..settings.budget }, ..settings };
    // With one thread, every run finds the same counter-example, and no shorter one exists.
    let checker =
        ModelCheck::new(settings).checker().threads(1).finish_when(stop).spawn_bfs().join();
    let path = checker.assert_any_discovery(guarantee);
    let states = checker.unique_state_count();
    let continuation = if [NO_ORPHAN, ACCEPTED_IS_BOOKED].contains(&guarantee) {
        checker.model().path_to_violation(path.last_state())
    } else {
        Vec::new()
    };
    println!(
        "{reason}, {}: breaks \"{guarantee}\" ({states} states)\n{}",
        settings.name(),
        trace::describe_path(path.into_vec())
    );
    if !continuation.is_empty() {
        println!(
            "  If all workers vanish now, it continues like this:\n{}",
            trace::describe_path(continuation)
        );
    }
}

fn assert_mutation_breaks(mutation: Mutation, settings: Settings, guarantee: &'static str) {
    assert_guarantee_violated(
        Settings { mutation: Some(mutation), ..settings },
        &format!("{mutation:?}"),
        guarantee,
    );
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_with_deduplication_and_lookup() {
    let missing = assert_guarantees_hold(Settings { operator: true, ..BOTH });
    assert_eq!(missing, [], "these events never happened in the model");
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_with_deduplication_alone() {
    assert_guarantees_hold(Settings { operator: true, ..DEDUPLICATION });
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_with_lookup_alone() {
    assert_guarantees_hold(Settings { operator: true, ..LOOKUP });
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_with_neither() {
    assert_guarantees_hold(Settings { operator: true, ..NEITHER });
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_if_the_release_job_rebooks() {
    for settings in [BOTH, DEDUPLICATION, LOOKUP, NEITHER] {
        assert_guarantees_hold(Settings { rebook: true, ..settings });
    }
}

#[test]
#[ignore = "slow"]
fn the_guarantees_hold_if_the_booking_system_forgets_keys() {
    assert_guarantees_hold(Settings {
        capabilities: DEDUPLICATION.capabilities,
        ..EXPIRING_DEDUPLICATION
    });
    assert_guarantees_hold(EXPIRING_DEDUPLICATION);
}

#[test]
#[ignore = "slow"]
fn an_order_has_one_booking_in_all_lives_of_its_key() {
    for settings in [BOTH, DEDUPLICATION, LOOKUP, NEITHER] {
        assert_guarantees_hold(Settings { order: true, operator: true, ..settings });
    }
}

#[test]
#[ignore = "slow"]
fn every_broken_rule_of_an_order_breaks_a_guarantee() {
    let order = Settings { order: true, ..BOTH };
    assert_mutation_breaks(Mutation::ReservationCheckedBeforeClaim, order, ONE_BOOKING);
    assert_mutation_breaks(Mutation::ReplacedBeforeFinalCheck, order, ONE_BOOKING);
    assert_mutation_breaks(Mutation::ReplacedWithoutAttempt, order, NO_ORPHAN);
}

/// With one life of the key, because a second one multiplies the states.
const fn with_202(settings: Settings) -> Settings {
    Settings { accepts: true, deadline_passes: true, references: 1, ..settings }
}

#[test]
#[ignore = "slow"]
fn a_request_that_got_202_is_booked_once_or_given_up_at_its_deadline() {
    for settings in [BOTH, DEDUPLICATION, LOOKUP, NEITHER] {
        assert_guarantees_hold(Settings { operator: true, ..with_202(settings) });
    }
}

#[test]
#[ignore = "slow"]
fn the_deadline_holds_if_the_release_job_rebooks() {
    for settings in [BOTH, LOOKUP] {
        assert_guarantees_hold(Settings { rebook: true, ..with_202(settings) });
    }
}

#[test]
#[ignore = "slow"]
fn every_broken_rule_of_the_deadline_breaks_its_guarantee() {
    for (mutation, settings, guarantee) in [
        (Mutation::DeadlineNotChecked, LOOKUP, NO_LATE_CALL),
        (Mutation::DeadlineNotChecked, Settings { rebook: true, ..BOTH }, NO_LATE_CALL),
        (Mutation::GiveUpDeletesKey, BOTH, ACCEPTED_KEY_IS_KEPT),
        (Mutation::OverdueReleasedImmediately, BOTH, GIVEN_UP_TRULY),
    ] {
        assert_mutation_breaks(mutation, with_202(settings), guarantee);
    }
}

#[test]
#[ignore = "slow"]
fn every_broken_rule_of_the_mark_breaks_a_guarantee() {
    for (mutation, settings, guarantee) in [
        (Mutation::SendingNotCommitted, NEITHER, ONE_BOOKING),
        (Mutation::SendingWithoutToken, NEITHER, NO_ORPHAN),
        (Mutation::MarkWithoutVersion, NEITHER, ONE_BOOKING),
        (Mutation::MarkAfterUnknownCall, DEDUPLICATION, NO_ORPHAN),
        (Mutation::MarkedKeyReleased, BOTH, ACCEPTED_IS_BOOKED),
        (Mutation::SentKeyReleased, LOOKUP, ACCEPTED_IS_BOOKED),
        (Mutation::WithdrawWithoutMark, BOTH, NO_ORPHAN),
    ] {
        assert_mutation_breaks(mutation, with_202(settings), guarantee);
    }
}

/// The deadline does not pass here, because it multiplies the states of two requests.
const fn with_order_cancellation(settings: Settings) -> Settings {
    Settings { order: true, closes: true, deadline_passes: false, ..with_202(settings) }
}

#[test]
#[ignore = "slow"]
fn no_booking_of_a_cancelled_order_is_active() {
    for settings in [BOTH, DEDUPLICATION, LOOKUP, NEITHER] {
        assert_guarantees_hold(Settings { operator: true, ..with_order_cancellation(settings) });
    }
}

#[test]
#[ignore = "slow"]
fn a_request_that_is_given_up_leaves_no_booking_of_a_cancelled_order() {
    for settings in [BOTH, DEDUPLICATION, LOOKUP, NEITHER] {
        assert_guarantees_hold(Settings {
            deadline_passes: true,
            operator: true,
            budget: FaultBudget { requests: 1, ..settings.budget },
            ..with_order_cancellation(settings)
        });
    }
}

#[test]
#[ignore = "slow"]
fn every_broken_rule_of_a_cancelled_order_breaks_its_guarantee() {
    for mutation in [
        Mutation::ClosingCheckedBeforeClaim,
        Mutation::CancelledBeforeFinalCheck,
        Mutation::ReservationsReadBeforeKey,
    ] {
        assert_mutation_breaks(mutation, with_order_cancellation(BOTH), CANCELLED_PERMANENTLY);
    }
}

#[test]
#[ignore = "slow"]
fn a_post_with_an_order_number_leaves_no_booking_after_its_cancellation() {
    let keyed = Settings { order: false, accepts: false, ..with_order_cancellation(LOOKUP) };
    assert_guarantees_hold(keyed);
    assert_mutation_breaks(Mutation::PostIgnoresClosing, keyed, CANCELLED_PERMANENTLY);
}

#[test]
#[ignore = "slow"]
fn a_system_whose_lookups_find_nothing_books_once() {
    let blind = Settings { denies_all: true, operator: true, ..LOOKUP };
    assert_guarantees_hold(blind);
    assert_guarantees_hold(with_202(blind));
    assert_mutation_breaks(Mutation::EveryDenialBelieved, blind, ONE_BOOKING);
}

#[test]
#[ignore = "slow"]
fn every_broken_rule_breaks_a_guarantee() {
    assert_mutation_breaks(Mutation::FinalizeWithoutToken, LOOKUP, NO_ORPHAN);
    assert_mutation_breaks(Mutation::UnclaimAfterUnknownCall, BOTH, NO_ORPHAN);
    assert_mutation_breaks(Mutation::AbsenceBelievedImmediately, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::ReleaseWithoutLookup, DEDUPLICATION, NO_ORPHAN);
    assert_mutation_breaks(Mutation::RetentionFromClaim, BOTH, ONE_BOOKING);
    assert_mutation_breaks(Mutation::TakeoverSendsBlindly, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::RefusalBelievedImmediately, BOTH, NO_ORPHAN);
    assert_mutation_breaks(Mutation::NoLeaseCheck, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::VanishedWorkerNotCounted, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::ShortWaitAfterFailure, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::ShortWaitAfterCrash, LOOKUP, ONE_BOOKING);
    assert_mutation_breaks(Mutation::NoFinalCheck, BOTH, NO_ORPHAN);
    assert_mutation_breaks(Mutation::FinalCheckWithoutAttempt, BOTH, NO_ORPHAN);
    assert_mutation_breaks(
        Mutation::ResolveUnderLease,
        Settings { operator: true, ..DEDUPLICATION },
        NO_ORPHAN,
    );
    assert_mutation_breaks(
        Mutation::DeduplicationNotRechecked,
        EXPIRING_DEDUPLICATION,
        ONE_BOOKING,
    );
    assert_mutation_breaks(Mutation::RefusalStoredWithoutLookup, BOTH, NO_ORPHAN);
}

#[test]
#[ignore = "slow"]
fn every_broken_assumption_breaks_a_guarantee() {
    let paused = |settings| Settings { pause_before_send: i8::MAX, ..settings };
    assert_guarantee_violated(
        paused(LOOKUP),
        "a pause of any length between check and send",
        ONE_BOOKING,
    );
    assert_guarantee_violated(
        paused(DEDUPLICATION),
        "a pause of any length between check and send",
        NO_ORPHAN,
    );
    let late = |settings: Settings| Settings {
        takes_effect_within: settings.takes_effect_within + 1,
        ..settings
    };
    assert_guarantee_violated(late(LOOKUP), "a send takes effect later than assumed", ONE_BOOKING);
    assert_guarantee_violated(late(BOTH), "a send takes effect later than assumed", NO_ORPHAN);
    let copied = |settings| Settings { hidden_copies: true, ..settings };
    assert_guarantee_violated(
        copied(DEDUPLICATION),
        "one copy of a send books, and another is refused",
        NO_ORPHAN,
    );
}

/// The settings claim lookups, or deduplication without them. Only the second claim is true.
const fn unreadable(claims: Settings, broken_assumption: Option<BrokenAssumption>) -> Settings {
    let system = UnreadableSystem { deduplicates: !claims.capabilities.lookup, broken_assumption };
    Settings { unreadable: Some(system), operator: true, ..claims }
}

#[test]
#[ignore = "slow"]
fn a_system_that_responds_unreadably_and_denies_its_booking_books_once() {
    for claims in [BOTH, LOOKUP, DEDUPLICATION] {
        assert_guarantees_hold(unreadable(claims, None));
        assert_guarantees_hold(Settings { rebook: true, ..unreadable(claims, None) });
    }
}

#[test]
#[ignore = "slow"]
fn without_the_rule_for_reports_such_a_system_breaks_a_guarantee() {
    for (claims, guarantee) in
        [(BOTH, ONE_BOOKING), (LOOKUP, ONE_BOOKING), (DEDUPLICATION, NO_ORPHAN)]
    {
        assert_mutation_breaks(Mutation::NoReportRule, unreadable(claims, None), guarantee);
    }
}

#[test]
#[ignore = "slow"]
fn the_rule_for_reports_needs_each_of_its_assumptions() {
    for broken in [
        BrokenAssumption::ResponseIsLost,
        BrokenAssumption::WorkerVanishes,
        BrokenAssumption::LeaseExpires,
    ] {
        let reason = format!("{broken:?}");
        assert_guarantee_violated(unreadable(BOTH, Some(broken)), &reason, ONE_BOOKING);
    }
    // Without lookups, the service repeats the request.
    let system = UnreadableSystem { deduplicates: false, broken_assumption: None };
    assert_guarantee_violated(
        Settings { unreadable: Some(system), ..DEDUPLICATION },
        "no lookups, and no deduplication in spite of the claim",
        ONE_BOOKING,
    );
}
