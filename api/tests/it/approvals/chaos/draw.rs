//! Draws the booking system of a seed and its faults, within what the guarantees assume.

use std::time::Duration;

use crate::approvals::simulation::Protocol::{Mapping, Octo, Own};
use crate::approvals::simulation::{
    CallKind, Fault, IdBehaviour, Profile, SearchBehaviour, System,
};
use crate::common::seeded_rng::SeededRng;

pub fn profile(seed: u64) -> Profile {
    let mut rng = SeededRng::of(seed, "system");
    let protocol = *rng.one_of(&[Mapping, Mapping, Mapping, Octo, Octo, Own]);
    let lag = Duration::from_millis(*rng.one_of(&[600, 1500, 2500, 2500]));
    let cache = SearchBehaviour::Cache(Duration::from_secs(*rng.one_of(&[2, 4, 7, 12])));
    let constant = SearchBehaviour::ConstantAge(*rng.one_of(&[1, 1, 2, 3]));
    let (lags, replicas) = (SearchBehaviour::Lags(lag), SearchBehaviour::Replicas(lag));
    // Only a mapping can say that its search lags, and only it writes to the system's ids.
    let (search, ids) = match protocol {
        Mapping => (
            *rng.one_of(&[
                SearchBehaviour::Current,
                lags,
                lags,
                replicas,
                replicas,
                cache,
                cache,
                constant,
            ]),
            *rng.one_of(&[
                IdBehaviour::Kept,
                IdBehaviour::Kept,
                IdBehaviour::Replaced,
                IdBehaviour::Reused,
            ]),
        ),
        Octo | Own => (
            *rng.one_of(&[SearchBehaviour::Current, cache, cache, constant]),
            *rng.one_of(&[IdBehaviour::Kept, IdBehaviour::Kept, IdBehaviour::Replaced]),
        ),
    };
    let profile = Profile {
        search,
        ids,
        deletes_cancelled: rng.percent(40) || ids == IdBehaviour::Reused,
        decides_later: rng.percent(70) && protocol != Own,
        deduplicates: rng.percent(35) || protocol == Octo,
        always_sends_age: rng.percent(50) && matches!(search, SearchBehaviour::Cache(_)),
        reads_only_id: rng.percent(30),
        timeout: Duration::from_secs(1),
        absent_after: Duration::from_secs(3),
        lease: Duration::from_secs(3),
        ..Profile::of(protocol)
    };
    // A search that lags keeps the rule without `when`, because it tests the wait for an unseen id.
    let is_current = matches!(search, SearchBehaviour::Current | SearchBehaviour::ConstantAge(_));
    let id_has_condition = protocol == Mapping && is_current && rng.percent(50);
    Profile {
        reads_only_id: profile.reads_only_id || id_has_condition,
        id_has_condition,
        ..profile
    }
}

/// Each kind of call has its own rate of faults, because some bugs need several calls that succeed
/// quickly before one that fails.
pub fn faults(seed: u64, system: &mut System) {
    let mut rng = SeededRng::of(seed, "faults");
    for (kind, rates) in [
        (CallKind::Lookup, [0, 0, 10]),
        (CallKind::Create, [5, 15, 40]),
        (CallKind::Confirm, [5, 15, 40]),
        (CallKind::Change, [10, 25, 50]),
        (CallKind::Cancel, [25, 50, 70]),
    ] {
        let rate = *rng.one_of(&rates);
        system.on_each(kind, move |system, order| {
            let number = system.order(order).count(kind);
            let mut rng = SeededRng::of(seed, &format!("{order} {kind:?} {number}"));
            rng.percent(rate).then(|| fault(&mut rng, kind, &system.profile))
        });
    }
}

fn fault(rng: &mut SeededRng, kind: CallKind, profile: &Profile) -> Fault {
    let share = rng.between(0, 100) as u32;
    match rng.between(1, if kind == CallKind::Lookup { 3 } else { 11 }) {
        1 => Fault::Slow(profile.timeout * share / 70),
        2..=3 => Fault::LostBefore,
        4..=7 => Fault::LostAfter,
        8..=9 => Fault::Late(profile.longest_delay() * share / 100),
        _ => Fault::Refused(profile.timeout * share / 200),
    }
}
