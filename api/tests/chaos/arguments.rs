//! The arguments of `make chaos`.

use std::time::Duration;

use super::common::database::Engine;
use super::faults::{self, Fault};

/// The longest chaos test. A longer run consists of several chaos tests. So each has few keys, the
/// pauses between rechecks stay short, and violations are easier to analyse.
const CHAOS_RUN: Duration = Duration::from_secs(20);
const SHORT_CHAOS_RUN: Duration = Duration::from_secs(8);

#[derive(Clone)]
pub struct Arguments {
    /// The seed of the first chaos test. Each further chaos test uses the next number.
    pub seed: u64,
    pub chaos_runs: u64,
    pub chaos_run: Duration,
    /// The run also ends after this many faults have hit a process.
    pub max_faults: Option<u64>,
    pub kinds: Vec<(u64, &'static str, Fault)>,
    /// The original value of `FAULTS`.
    faults: Option<String>,
}

impl Arguments {
    /// Without arguments, a run is one short chaos test with a fixed seed.
    pub fn read() -> Self {
        let seconds = number("SECONDS");
        let max_faults = number("MAX_FAULTS");
        if max_faults == Some(0) {
            refuse("MAX_FAULTS: at least 1");
        }
        let seed = match number("SEED") {
            Some(seed) => seed,
            None if seconds.is_some() => u64::from(rand::random::<u32>()),
            None => 1,
        };
        let faults = argument("FAULTS");
        let total = seconds.map_or(SHORT_CHAOS_RUN, Duration::from_secs);
        let chaos_runs = total.as_secs().div_ceil(CHAOS_RUN.as_secs()).max(1);
        Self {
            seed,
            chaos_runs,
            chaos_run: total.min(CHAOS_RUN),
            max_faults,
            kinds: kinds(faults.as_deref()),
            faults,
        }
    }

    /// Removes a fault that is impossible on this machine, and prints why if it would have applied.
    pub fn remove(&mut self, what: Fault, engine: Engine, why: &str) {
        for (_, name, _) in self
            .kinds
            .extract_if(.., |(_, _, fault)| *fault == what)
            .filter(|_| what.applies(engine))
        {
            println!("{name} is left out: {why}");
        }
    }

    /// The command that repeats one chaos test.
    pub fn repeat_command(&self, database: &str, seed: u64) -> String {
        let faults =
            self.faults.as_ref().map_or(String::new(), |faults| format!(" FAULTS={faults}"));
        let programs =
            argument("PROGRAMS").map_or(String::new(), |folder| format!(" PROGRAMS={folder}"));
        format!(
            "make chaos DB={database} SEED={seed} SECONDS={}{faults}{programs}",
            self.chaos_run.as_secs()
        )
    }
}

/// An argument of `make chaos`, which passes it with the prefix `CHAOS_`.
fn argument(name: &str) -> Option<String> {
    std::env::var(format!("CHAOS_{name}")).ok().filter(|value| !value.is_empty())
}

fn number(name: &str) -> Option<u64> {
    argument(name).map(|value| {
        value.parse().unwrap_or_else(|_| refuse(&format!("{name}: a whole number, not '{value}'")))
    })
}

/// Exits with one line about the invalid argument.
fn refuse(why: &str) -> ! {
    eprintln!("chaos: {why}");
    std::process::exit(2);
}

/// The requested kinds of fault, or all kinds with a weight.
fn kinds(wanted: Option<&str>) -> Vec<(u64, &'static str, Fault)> {
    let mut kinds = faults::all();
    if let Some(wanted) = wanted {
        let names: Vec<_> =
            wanted.split(',').map(str::trim).filter(|name| *name != "none").collect();
        let known = names.iter().all(|name| kinds.iter().any(|(_, kind, _)| kind == name));
        if !known {
            refuse(&format!(
                "FAULTS: none, or some of {}",
                kinds.iter().map(|(_, name, _)| *name).collect::<Vec<_>>().join(",")
            ));
        }
        kinds.retain(|(_, name, _)| names.contains(name));
        kinds.iter_mut().for_each(|(weight, ..)| *weight = (*weight).max(1));
    }
    kinds.retain(|(weight, ..)| *weight > 0);
    kinds
}
