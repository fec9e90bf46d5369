//! Judges the gate in simulated time. `--nocapture` shows the figures.
//!
//! `world` runs the gate. `population` judges it on many systems that work, and `incidents` on the
//! same systems while they fail.

#![expect(clippy::print_stdout, reason = "the tests print their figures")]

mod incidents;
mod population;
mod world;

use std::ops::Range;

/// The seeds of the tests that draw at random. Set `GATE_SEEDS_FROM` to try others.
fn seeds() -> Range<u64> {
    let first = std::env::var("GATE_SEEDS_FROM").map_or(1000, |text| text.parse().unwrap());
    first..first + 200
}
