//! A private PostgreSQL server that a test can stop and start, unlike the shared server of the test
//! run.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use tempfile::TempDir;

/// The server programs. They refuse to run as root, so `owner` names another user if the tests run
/// as root.
#[derive(Clone)]
pub struct Programs {
    folder: PathBuf,
    owner: Option<String>,
}

impl Programs {
    /// Finds those in `POSTGRES_BIN`, or else the newest version on this machine, in the same way
    /// as `.ci/with-postgres`. Debian keeps them out of PATH.
    pub fn find() -> Option<Self> {
        let run = |command: &str| {
            let output = Command::new("sh").args(["-c", command]).output().expect("a shell");
            String::from_utf8_lossy(&output.stdout).trim().to_owned()
        };
        let newest =
            run("find /usr/lib/postgresql/*/bin -name initdb 2>/dev/null | sort -V | tail -n 1");
        let chosen = std::env::var("POSTGRES_BIN").unwrap_or_default();
        let initdb = if !chosen.is_empty() {
            format!("{chosen}/initdb")
        } else if newest.is_empty() {
            run("readlink -f \"$(command -v initdb)\" 2>/dev/null")
        } else {
            newest
        };
        let folder = Path::new(&initdb).parent().filter(|_| !initdb.is_empty())?.to_owned();
        let owner = (run("id -u") == "0").then(|| {
            if run("id -u postgres 2>/dev/null").is_empty() { "nobody" } else { "postgres" }.into()
        });
        Some(Self { folder, owner })
    }

    /// Creates a folder that the programs may write to.
    pub fn owned_folder(&self, prefix: &str) -> TempDir {
        let folder = TempDir::with_prefix(prefix).expect("a folder");
        if let Some(owner) = &self.owner {
            let status =
                Command::new("chown").arg(owner).arg(folder.path()).status().expect("chown runs");
            assert!(status.success(), "the folder cannot be given to {owner}");
        }
        folder
    }

    pub fn path_of(&self, program: &str) -> PathBuf {
        self.folder.join(program)
    }

    pub fn command(&self, program: &str) -> Command {
        self.command_at(&self.path_of(program))
    }

    /// A command that runs any program as the same user.
    pub fn command_at(&self, path: &Path) -> Command {
        match &self.owner {
            None => Command::new(path),
            Some(owner) => {
                let mut command = Command::new("runuser");
                command.args(["-u", owner, "--"]).arg(path);
                command
            }
        }
    }
}

/// One server. It stops when this is dropped.
pub struct Server {
    programs: Programs,
    folder: PathBuf,
    port: u16,
    /// `max_connections`.
    connections: u16,
    /// A program to run instead of `postgres`, which then replaces itself with `postgres`.
    pub wrapper: Option<PathBuf>,
    /// `unix_socket_directories`.
    pub sockets: String,
}

impl Server {
    /// Describes a server whose data will be in `folder/name`. It creates and starts nothing.
    pub fn new(
        programs: &Programs,
        folder: &Path,
        name: &str,
        port: u16,
        connections: u16,
    ) -> Self {
        Self {
            programs: programs.clone(),
            folder: folder.join(name),
            port,
            connections,
            wrapper: None,
            sockets: String::new(),
        }
    }

    /// Creates an empty cluster.
    pub async fn init(&self) {
        self.run(
            "initdb",
            &[
                "-D",
                &self.data(),
                "-U",
                "postgres",
                "-A",
                "trust",
                "-E",
                "UTF8",
                "--locale=C",
                "--no-sync",
            ],
        )
        .await;
    }

    pub fn data(&self) -> String {
        self.folder.display().to_string()
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Starts the server and waits until it accepts connections.
    pub async fn start(&self) {
        // A stop waits for a client that connects meanwhile and stays silent, as one behind a
        // broken link does. By default, it waits as long as `pg_ctl` does, which then fails.
        let options = format!(
            "-p {} -c listen_addresses=127.0.0.1 -c unix_socket_directories='{}' -c \
             max_connections={} -c fsync=off -c full_page_writes=off -c authentication_timeout=10s",
            self.port, self.sockets, self.connections
        );
        let (data, log) = (self.data(), self.log());
        let mut arguments = vec!["-D", &data, "-l", &log, "-o", &options, "-w", "-t", "60"];
        let wrapper = self.wrapper.as_ref().map(|path| path.display().to_string());
        arguments.extend(wrapper.iter().flat_map(|path| ["-p", path]));
        arguments.push("start");
        self.run("pg_ctl", &arguments).await;
    }

    /// Stops the server. `fast` ends all sessions and writes everything. `immediate` is like a
    /// crash, so the next start recovers.
    pub async fn stop(&self, mode: &str) {
        self.run("pg_ctl", &["-D", &self.data(), "-m", mode, "-w", "stop"]).await;
    }

    /// Runs a server program to its end.
    pub async fn run(&self, program: &str, arguments: &[&str]) {
        let mut command = self.programs.command(program);
        // The server outlives `pg_ctl` and would keep an inherited pipe open.
        let folder = self.folder.parent().expect("a parent folder");
        command
            .args(arguments)
            .current_dir(folder)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null());
        let status = tokio::task::spawn_blocking(move || command.status())
            .await
            .expect("no panic")
            .expect("a program");
        let log = std::fs::read_to_string(self.log()).unwrap_or_default();
        assert!(status.success(), "{program} {arguments:?}: {status}\n{log}");
    }

    fn log(&self) -> String {
        format!("{}.log", self.data())
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let mut command = self.programs.command("pg_ctl");
        let stop = command.args(["-D", &self.data(), "-m", "immediate", "-w", "stop"]);
        // This fails if the server has already stopped.
        let _ = stop
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status();
    }
}
