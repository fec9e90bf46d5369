//! Judges the limiter in simulated time. `--nocapture` shows the figures.
//!
//! `world` runs the limiter. `population` judges it on many systems that work, and `incidents` on
//! the same systems while they fail.
//!
//! The 27 typical and 400 random systems take 0.05 to 8 s per call, evenly or with a long tail, and
//! up to five processes share each. The bounds of the tests hold for the default seeds.
//!
//! Some misses are expected. A slow system with few workers looks like one with spare workers until
//! it loses calls, so the limiter is cautious with both. A hanging system looks like a full one.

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
