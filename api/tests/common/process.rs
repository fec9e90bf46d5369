//! Our programs as real processes.

use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

/// An `SSL_CERT_FILE` for a program that needs some CA to start. The machine may have none.
pub const UNUSED_CA: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/common/unused_ca.crt");

/// A program, and all that it gets from outside.
pub struct Program {
    pub path: PathBuf,
    pub arguments: Vec<String>,
    /// A line of shell that runs first. It must end with `exec "$@"`.
    pub shell: Option<String>,
    pub settings: BTreeMap<String, String>,
    pub folder: PathBuf,
    /// What it writes to standard error. Its standard output is beside it, with the extension
    /// `out`.
    pub log: PathBuf,
}

impl Program {
    /// The program runs in `folder` and writes to the file `label.log` there.
    pub fn new(
        path: PathBuf,
        settings: BTreeMap<String, String>,
        folder: &Path,
        label: &str,
    ) -> Self {
        Self {
            path,
            arguments: Vec::new(),
            shell: None,
            settings,
            folder: folder.to_owned(),
            log: folder.join(format!("{label}.log")),
        }
    }
}

/// A running program. Dropping it kills the process.
pub struct Process {
    program: Program,
    child: Mutex<Child>,
    disk_is_full: AtomicBool,
}

impl Process {
    pub fn start(program: Program) -> Self {
        Self { child: Mutex::new(run(&program)), program, disk_is_full: AtomicBool::default() }
    }

    pub fn id(&self) -> u32 {
        self.child.lock().unwrap().id()
    }

    pub fn log(&self) -> String {
        std::fs::read_to_string(&self.program.log).unwrap_or_default()
    }

    pub fn output(&self) -> String {
        std::fs::read_to_string(self.program.log.with_extension("out")).unwrap_or_default()
    }

    pub fn program(&self) -> &Program {
        &self.program
    }

    /// Kills the process with SIGKILL and waits until it is gone.
    pub fn kill(&self) {
        // A panic here would end the program while it unwinds.
        let mut child = self.child.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        let _ = child.kill();
        let _ = child.wait();
    }

    /// Starts the program again with the same settings. A process that still runs is killed, or it
    /// would keep the port and outlive the test.
    pub fn restart(&self) {
        self.kill();
        let mut child = self.child.lock().unwrap();
        *child = run(&self.program);
        if self.disk_is_full.load(Ordering::SeqCst) {
            limit_files(child.id(), true);
        }
    }

    /// Sends STOP, CONT or TERM. Returns false if the process has ended.
    pub fn signal(&self, name: &str) -> bool {
        // The process cannot be reaped meanwhile, so nobody else gets the signal.
        let mut child = self.child.lock().unwrap();
        let runs = child.try_wait().unwrap().is_none();
        runs && Command::new("sh")
            .args(["-c", &format!("kill -{name} {}", child.id())])
            .status()
            .expect("a shell")
            .success()
    }

    pub fn has_exited(&self) -> bool {
        self.exit_status().is_some()
    }

    pub fn exit_status(&self) -> Option<ExitStatus> {
        self.child.lock().unwrap().try_wait().unwrap()
    }

    /// Simulates a full disk: none of its files may grow. This also applies after a restart.
    /// Returns false if the process has ended.
    pub fn set_disk_full(&self, full: bool) -> bool {
        let child = self.child.lock().unwrap();
        self.disk_is_full.store(full, Ordering::SeqCst);
        limit_files(child.id(), full)
    }

    /// The highest memory use so far, or `None` if the system does not report it.
    pub fn peak_memory_kib(&self) -> Option<u64> {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.id())).ok()?;
        status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:"))?
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

fn limit_files(process: u32, full: bool) -> bool {
    let limit = if full { "--fsize=0:" } else { "--fsize=unlimited:" };
    let set = Command::new("prlimit")
        .args(["--pid", &process.to_string(), limit])
        .stderr(Stdio::null())
        .status();
    set.expect("prlimit (Debian: util-linux)").success()
}

/// The path of one of our binaries, in the folder `TEST_PROGRAMS` or else as built.
/// Cargo provides only the path of `api`; the others are in the same folder.
pub fn binary(name: &str) -> PathBuf {
    let built = Path::new(env!("CARGO_BIN_EXE_api")).with_file_name(name);
    let other = std::env::var_os("TEST_PROGRAMS").filter(|folder| !folder.is_empty());
    let path = other.map_or(built, |folder| Path::new(&folder).join(name));
    assert!(
        path.exists(),
        "{} is missing: build the whole workspace with this profile first (make does)",
        path.display()
    );
    path
}

/// A command for one of our programs or scripts. It inherits no setting from the shell that runs
/// the tests, which may export those of a real service.
pub fn command_without_settings(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env_clear();
    for name in ["PATH", "HOME", "LLVM_PROFILE_FILE"] {
        if let Some(value) = std::env::var_os(name) {
            command.env(name, value);
        }
    }
    command
}

fn run(program: &Program) -> Child {
    let append = |path: &Path| {
        File::options().create(true).append(true).open(path).expect("the log file opens")
    };
    let mut command = match &program.shell {
        None => command_without_settings(&program.path),
        Some(line) => {
            let mut command = command_without_settings("sh");
            command.args(["-c", line, "sh"]).arg(&program.path);
            command
        }
    };
    command.args(&program.arguments).current_dir(&program.folder);
    // As in a small container image, which has no CA certificates. Only the exporter of traces
    // needs some, even for plain HTTP.
    let exports_traces = program.settings.keys().any(|name| name.starts_with("OTEL_"));
    command
        .env("SSL_CERT_FILE", if exports_traces { UNUSED_CA } else { "/dev/null" })
        .envs(&program.settings)
        .stdin(Stdio::null())
        .stdout(append(&program.log.with_extension("out")))
        .stderr(append(&program.log));
    command.spawn().unwrap_or_else(|e| panic!("{} does not start: {e}", program.path.display()))
}

/// Reads `NAME=VALUE` from the command line of a benchmark.
pub fn pair(text: &str) -> Result<(String, String), String> {
    text.split_once('=')
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .ok_or_else(|| "a name, = and a value".into())
}
