//! Fuzz tests on stable Rust for code that reads untrusted bytes. `cargo test -p api --test fuzz`
//! runs each target briefly. `FUZZ_SECONDS=300 cargo test --release -p api --test fuzz --
//! --nocapture` runs each for 300 s and prints the number of executions.
//!
//! Inputs are mutated lines of `corpus/` or random bytes. `regressions/` keeps failing inputs, and
//! every later run tries them first.
#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::print_stderr,
    missing_docs,
    reason = "a test that cannot continue reports why and stops"
)]

mod bodies;
mod fingerprints;
mod keys;
mod mappings;
mod responses;
mod runner;
