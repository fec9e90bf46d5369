//! Draws the booking system of a seed and its faults, within what the guarantees assume.

use std::time::Duration;

use crate::common::dice::Dice;
use crate::rooms::simulation::Protocol::{Mapping, Octo, Own};
use crate::rooms::simulation::{Fault, Ids, Kind, Profile, Search, System};

pub fn profile(seed: u64) -> Profile {
    let mut dice = Dice::of(seed, "system");
    let protocol = *dice.one_of(&[Mapping, Mapping, Mapping, Octo, Octo, Own]);
    let lag = Duration::from_millis(*dice.one_of(&[600, 1500, 2500, 2500]));
    let cache = Search::Cache(Duration::from_secs(*dice.one_of(&[2, 4, 7, 12])));
    let constant = Search::ConstantAge(*dice.one_of(&[1, 1, 2, 3]));
    let (lags, replicas) = (Search::Lags(lag), Search::Replicas(lag));
    // Only a mapping can say that its search lags, and only it writes to the system's ids.
    let (search, ids) = match protocol {
        Mapping => (
            *dice.one_of(&[
                Search::Current,
                lags,
                lags,
                replicas,
                replicas,
                cache,
                cache,
                constant,
            ]),
            *dice.one_of(&[Ids::Kept, Ids::Kept, Ids::Replaced, Ids::Reused]),
        ),
        Octo | Own => (
            *dice.one_of(&[Search::Current, cache, cache, constant]),
            *dice.one_of(&[Ids::Kept, Ids::Kept, Ids::Replaced]),
        ),
    };
    Profile {
        search,
        ids,
        deletes_cancelled: dice.percent(40) || ids == Ids::Reused,
        decides_later: dice.percent(70) && protocol != Own,
        deduplicates: dice.percent(35) || protocol == Octo,
        always_sends_age: dice.percent(50) && matches!(search, Search::Cache(_)),
        timeout: Duration::from_secs(1),
        absent_after: Duration::from_secs(3),
        lease: Duration::from_secs(3),
        ..Profile::of(protocol)
    }
}

/// Each kind of call has its own rate of faults, because some bugs need several calls that succeed
/// quickly before one that fails.
pub fn faults(seed: u64, system: &mut System) {
    let mut dice = Dice::of(seed, "faults");
    for (kind, rates) in [
        (Kind::Lookup, [0, 0, 10]),
        (Kind::Create, [5, 15, 40]),
        (Kind::Confirm, [5, 15, 40]),
        (Kind::Change, [10, 25, 50]),
        (Kind::Cancel, [25, 50, 70]),
    ] {
        let rate = *dice.one_of(&rates);
        system.on_each(kind, move |system, order| {
            let number = system.order(order).count(kind);
            let mut dice = Dice::of(seed, &format!("{order} {kind:?} {number}"));
            dice.percent(rate).then(|| fault(&mut dice, kind, &system.profile))
        });
    }
}

fn fault(dice: &mut Dice, kind: Kind, profile: &Profile) -> Fault {
    let share = dice.between(0, 100) as u32;
    match dice.between(1, if kind == Kind::Lookup { 3 } else { 11 }) {
        1 => Fault::Slow(profile.timeout * share / 70),
        2..=3 => Fault::LostBefore,
        4..=7 => Fault::LostAfter,
        8..=9 => Fault::Late(profile.longest_delay() * share / 100),
        _ => Fault::Refused(profile.timeout * share / 200),
    }
}
