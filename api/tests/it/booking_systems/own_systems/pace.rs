//! How many lookups `booking check` sends, and how fast.

use std::time::{Duration, Instant};

use super::TutorialFile::Search;
use super::{BY_ROOM, OwnSystem};
use crate::support::prelude::*;

tests!(sqlite [
    one_item_stands_for_all_unless_the_search_uses_it,
    the_lookups_keep_to_the_rate,
]);

const FOUR_ITEMS: (&str, &str) = ("[items.\"*\"]", "[items.D]\n[items.C]\n[items.B]\n[items.A]");

async fn one_item_stands_for_all_unless_the_search_uses_it(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    for (edits, items) in [(&[FOUR_ITEMS][..], 1), (&[FOUR_ITEMS, BY_ROOM], 4)] {
        let checked = system.run("booking check", edits).await;
        let lookups = checked.expect_success().stdout.matches("Looking up an unused").count();
        assert_eq!(lookups, items, "{checked:?}");
    }
}

/// A slow machine only makes the check take longer, so this cannot fail by chance.
async fn the_lookups_keep_to_the_rate(case: &Case) {
    let system = OwnSystem::start(case, Search).await;
    let check = system.program("reservation-ctl", &[FOUR_ITEMS, BY_ROOM]);
    let began = Instant::now();
    check.set("BOOKING_RATE", "3/s").arguments(["booking", "check"]).run().await.expect_success();
    let pauses = u32::try_from(system.calls().len()).unwrap() - 1;
    assert!(pauses >= 6 && began.elapsed() >= Duration::from_secs(1) * pauses / 3);
}
