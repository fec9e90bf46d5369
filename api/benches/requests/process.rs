//! Processes that a benchmark starts and measures. Each prints its address in its first line.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::BenchResult;
use crate::common::process::{self, Program};

/// The unit of the times in `/proc`.
pub const TICKS_PER_SECOND: f64 = 100.0;

pub struct Process {
    pub port: u16,
    process: process::Process,
}

/// A program whose log is in this folder.
pub fn program(path: PathBuf, settings: BTreeMap<String, String>, folder: &Path) -> Program {
    Program::new(path, settings, folder, &uuid::Uuid::new_v4().to_string())
}

/// This program in another role.
pub fn helper(role: &str, folder: &Path) -> BenchResult<Program> {
    Ok(Program {
        arguments: vec![role.into()],
        ..program(std::env::current_exe()?, BTreeMap::new(), folder)
    })
}

impl Process {
    /// Starts the program and waits until it listens.
    #[expect(clippy::disallowed_methods, reason = "nothing is measured while a process starts")]
    pub fn start(program: Program) -> BenchResult<Self> {
        let process = process::Process::start(program);
        while !process.has_exited() && !process.output().contains('\n') {
            std::thread::sleep(Duration::from_millis(10));
        }
        let port =
            process.output().lines().next().and_then(|line| line.rsplit_once(':')?.1.parse().ok());
        let port = port.ok_or_else(|| {
            format!(
                "{} does not listen: {}",
                process.program().path.display(),
                process.log().trim()
            )
        })?;
        Ok(Self { port, process })
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.port)
    }

    pub fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Most memory held since the start, or since [`Process::forget_peak`].
    pub fn peak_mib(&self) -> f64 {
        self.process.peak_memory_kib().map_or(f64::NAN, |kib| kib as f64 / 1024.0)
    }

    pub fn forget_peak(&self) {
        // If the system refuses, the peak since the start is shown.
        let _ = std::fs::write(format!("/proc/{}/clear_refs", self.pid()), "5");
    }
}

/// User and system time of a process so far, or NaN if the system does not tell.
pub fn cpu_seconds(pid: u32) -> f64 {
    stat(pid).map_or(f64::NAN, |fields| (fields[USER] + fields[USER + 1]) / TICKS_PER_SECOND)
}

/// The same with its children, also those that have ended.
pub fn family_cpu_seconds(pid: u32) -> f64 {
    let own = |fields: Vec<f64>| fields[USER..USER + 4].iter().sum::<f64>() / TICKS_PER_SECOND;
    let processes = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let children = processes
        .filter_map(|entry| stat(entry.file_name().to_str()?.parse().ok()?))
        .filter(|fields| fields[PARENT] == f64::from(pid));
    stat(pid).map_or(f64::NAN, own) + children.map(own).sum::<f64>()
}

pub fn parent(pid: u32) -> Option<u32> {
    stat(pid).map(|fields| fields[PARENT] as u32)
}

/// Positions in [`stat`]. The system time and both times of ended children follow the user time.
const PARENT: usize = 1;
const USER: usize = 11;

/// The fields of `/proc/PID/stat` after the program's name, which may contain spaces.
fn stat(pid: u32) -> Option<Vec<f64>> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let fields = stat.rsplit_once(')')?.1.split_whitespace();
    Some(fields.map(|field| field.parse().unwrap_or(f64::NAN)).collect())
}
