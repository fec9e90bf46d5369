//! Judges the gate in simulated time. `--nocapture` shows the figures.
//!
//! `population` drives the limit alone, on many systems that work. `incidents` drives the whole
//! gate of `world`, on the same systems while they fail.

#![expect(clippy::print_stdout, reason = "the tests print their figures")]

mod incidents;
mod population;
mod world;
