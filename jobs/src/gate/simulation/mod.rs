//! Judges the gate in simulated time. `--nocapture` shows the figures.
//!
//! `world` runs the gate. `population` judges it on many systems that work, and `incidents` on the
//! same systems while they fail.

#![expect(clippy::print_stdout, reason = "the tests print their figures")]

mod incidents;
mod population;
mod world;
