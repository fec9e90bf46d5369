//! Starts the real `api` and `jobs`.

use std::collections::BTreeMap;
use std::path::Path;

use crate::arguments::Arguments;
use crate::common::ports::free_port;
use crate::common::process::{self, Program};
use crate::store::Store;

pub struct Process {
    pub port: u16,
    process: process::Process,
}

/// The log folder and the common settings of all processes of a part.
pub struct ProcessSetup<'a> {
    folder: &'a Path,
    settings: BTreeMap<String, String>,
}

impl<'a> ProcessSetup<'a> {
    pub fn new(
        folder: &'a Path,
        store: &Store,
        booking_url: String,
        arguments: &Arguments,
    ) -> Self {
        let addresses = [
            ("DATABASE_URL".to_owned(), store.process_url()),
            ("BOOKING_URL".to_owned(), booking_url),
            ("ALLOW_ANONYMOUS".to_owned(), "true".to_owned()),
        ];
        Self {
            folder,
            settings: addresses.into_iter().chain(arguments.settings.iter().cloned()).collect(),
        }
    }

    /// Starts the server and waits until it accepts connections.
    pub async fn api(&self, settings: &[(&str, &str)]) -> Process {
        let process = self.start("api", &[], settings);
        while tokio::net::TcpStream::connect(("127.0.0.1", process.port)).await.is_err() {
            assert!(
                !process.process.has_exited(),
                "the server does not listen: {}",
                process.process.log()
            );
            tokio::time::sleep(std::time::Duration::from_millis(50)).await;
        }
        process
    }

    /// Starts a separate scheduler.
    pub fn jobs(&self, settings: &[(&str, &str)]) -> Process {
        self.start("jobs", &[], settings)
    }

    /// Runs one job once, and waits for its end.
    pub async fn run_job(&self, job: &str) {
        self.run_command(&["--once", "--job", job]).await;
    }

    /// Runs `jobs` until it ends. Returns its output, and its peak memory in MiB.
    pub async fn run_command(&self, arguments: &[&str]) -> (String, f64) {
        let Process { process, .. } = self.start("jobs", arguments, &[]);
        let mut peak_mib = f64::NAN;
        while !process.has_exited() {
            peak_mib = process.peak_memory_kib().map_or(peak_mib, |kib| kib as f64 / 1024.0);
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
        let succeeded = process.exit_status().is_some_and(|status| status.success());
        assert!(succeeded, "{arguments:?} failed: {}", process.log());
        (process.output(), peak_mib)
    }

    fn start(&self, name: &'static str, arguments: &[&str], more: &[(&str, &str)]) -> Process {
        let (port, mut settings) = (free_port(), self.settings.clone());
        settings.extend(more.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
        settings.insert("REFRESH_SCHEDULE".into(), "off".into());
        if name == "api" {
            settings.insert("LISTEN".into(), format!("127.0.0.1:{port}"));
        }
        let mut program =
            Program::new(process::binary(name), settings, self.folder, &format!("{name}-{port}"));
        program.arguments = arguments.iter().map(|&argument| argument.to_owned()).collect();
        Process { port, process: process::Process::start(program) }
    }
}

impl Process {
    /// Kills the process with SIGKILL.
    pub fn kill(self) {
        drop(self);
    }

    /// The number of log lines about errors.
    pub fn errors(&self) -> usize {
        let log = self.process.log();
        log.lines()
            .filter(|line| {
                line.contains(" ERROR ") || line.contains("deadlock") || line.contains("locked")
            })
            .count()
    }
}
