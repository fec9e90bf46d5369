//! The servers under test: each build of `api` on a database of its own, since releases may differ
//! in their schema.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use tempfile::TempDir;

use crate::BenchResult;
use crate::arguments::Arguments;
use crate::common::database::Engine;
use crate::common::process::Program;
use crate::database::{Database, describe_postgres};
use crate::process::{Process, helper, program};

pub struct Server {
    /// Name of the build.
    pub name: String,
    pub program: PathBuf,
    pub database: Database,
    /// Completed keys in the database at the start.
    pub keys: u64,
    /// Whether `ANSWER_CACHE=off` means anything to this build.
    pub knows_answer_cache: bool,
    /// Whether this build has `POST /reservations/ensure`.
    pub knows_ensure: bool,
}

/// All servers, and what they share.
pub struct Servers {
    pub all: Vec<Server>,
    pub booking: Process,
    pub folder: TempDir,
    settings: Vec<(String, String)>,
}

impl Servers {
    /// Creates the databases and their completed keys.
    pub async fn prepare(arguments: &Arguments) -> BenchResult<Self> {
        let folder = TempDir::with_prefix("reservation-bench-")?;
        let booking = Process::start(helper("booking-system", folder.path())?)?;
        let mut servers =
            Self { all: Vec::new(), booking, folder, settings: arguments.set.clone() };
        for build in arguments.builds() {
            let knows_answer_cache = accepts(&build.program, "--answer-cache=off")?;
            let document = Command::new(&build.program).arg("openapi").output()?.stdout;
            let knows_ensure = String::from_utf8_lossy(&document).contains("ensureReservation");
            for (&engine, &keys) in arguments
                .database
                .iter()
                .flat_map(|engine| arguments.keys.iter().map(move |keys| (engine, keys)))
            {
                let folder = servers.folder.path().join(servers.all.len().to_string());
                let Some(database) =
                    Database::create(engine, &folder, arguments.database_delay).await
                else {
                    continue;
                };
                let name = if arguments.keys.len() > 1 {
                    format!("{}, {keys} keys", build.name)
                } else {
                    build.name.clone()
                };
                let server = Server {
                    name,
                    keys,
                    program: build.program.clone(),
                    database,
                    knows_answer_cache,
                    knows_ensure,
                };
                // Only this build can make its schema.
                drop(servers.start(&server, &[("ALLOW_ANONYMOUS", "true")])?);
                server.database.add_tokens().await?;
                let process = servers.start(&server, &[])?;
                server.database.prepare_keys(process.port, keys).await?;
                if arguments.reservations {
                    server.database.prepare_reservations().await?;
                }
                servers.all.push(server);
            }
        }
        Ok(servers)
    }

    /// Starts a new process. Each cell gets one, so that its peak of memory is not that of an
    /// earlier cell.
    pub fn start(&self, server: &Server, settings: &[(&str, &str)]) -> BenchResult<Process> {
        Process::start(self.program(server, settings))
    }

    /// Settings keep their defaults where the benchmark allows it.
    pub fn program(&self, server: &Server, more: &[(&str, &str)]) -> Program {
        let booking = self.booking.url();
        let settings = [
            ("DATABASE_URL", &*server.database.url),
            ("BOOKING_URL", &booking),
            ("LISTEN", "127.0.0.1:0"),
            ("BOOKING_PARTIAL_PATCH", "true"),
            ("REFRESH_SCHEDULE", "off"),
        ]
        .into_iter()
        // The held request must stay in progress until its cell ends.
        .chain([("BOOKING_TIMEOUT", "1h"), ("ANSWER_WITHIN", "1h")])
        .chain(self.settings.iter().map(|(name, value)| (&**name, &**value)))
        .chain(more.iter().copied());
        program(
            server.program.clone(),
            settings.map(|(name, value)| (name.into(), value.into())).collect(),
            self.folder.path(),
        )
    }

    /// Settings that decide how long a commit takes.
    pub async fn describe(&self) -> BenchResult<String> {
        let mut described = Vec::new();
        if self.all.iter().any(|server| server.database.engine == Engine::Sqlite) {
            described.push("SQLite: journal_mode=WAL, synchronous=FULL".to_owned());
        }
        if let Some(server) =
            self.all.iter().find(|server| server.database.engine == Engine::Postgres)
        {
            described
                .push(format!("PostgreSQL: {}", describe_postgres(&server.database.url).await?));
        }
        Ok(described.join("\n"))
    }

    pub async fn remove(self) {
        for server in self.all {
            server.database.remove().await;
        }
    }
}

/// Whether the program knows this option. Printing the API description is the cheapest thing that
/// reads all options.
fn accepts(program: &Path, option: &str) -> BenchResult<bool> {
    let tried = Command::new(program)
        .args([option, "openapi"])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    Ok(tried.map_err(|error| format!("cannot run {}: {error}", program.display()))?.success())
}
