//! `pgbench` with fixed statements: what PostgreSQL alone can do on this machine, without HTTP and
//! without a booking system.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use sea_orm::ConnectionTrait;

use crate::BenchResult;
use crate::common::database::Engine;
use crate::database::{Database, connect};

/// Runs so far, which keep the keys of each apart. Run 0 are the keys that `tables.sql` makes.
static RUNS: AtomicU32 = AtomicU32::new(1);

pub struct Pgbench {
    program: PathBuf,
    database: Database,
}

impl Pgbench {
    /// `None` without a PostgreSQL server, or without `pgbench`.
    pub async fn prepare(delay_ms: Option<u64>) -> BenchResult<Option<Self>> {
        let Some(program) = find_program() else {
            println!("pgbench was not found, so nothing is compared with PostgreSQL alone.");
            return Ok(None);
        };
        let Some(database) = Database::create(Engine::Postgres, Path::new(""), delay_ms).await
        else {
            return Ok(None);
        };
        let connection = connect(&database.url).await?;
        connection.execute_unprepared(include_str!("pgbench/tables.sql")).await?;
        connection.execute_unprepared("VACUUM ANALYZE").await?;
        connection.close().await?;
        Ok(Some(Self { program, database }))
    }

    /// Runs of the script per second.
    pub fn run(&self, script: &str, clients: usize, length: Duration) -> BenchResult<f64> {
        let run = RUNS.fetch_add(1, Ordering::Relaxed);
        // Opening the sessions takes a part of the time, but is not in the rate.
        let seconds = length.as_secs_f64().ceil() as usize + clients / 64;
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/requests/pgbench");
        let output = Command::new(&self.program)
            .args(["--no-vacuum", "--protocol=prepared", "--define=n=0"])
            .arg(format!("--define=run={run}"))
            .arg(format!("--client={clients}"))
            .arg(format!("--jobs={}", clients.min(2)))
            .arg(format!("--time={seconds}"))
            .arg(format!("--file={}", folder.join(script).display()))
            .arg(&self.database.url)
            .output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        let complaint = String::from_utf8_lossy(&output.stderr);
        let rate = text
            .lines()
            .find_map(|line| line.strip_prefix("tps = ")?.split(' ').next()?.parse().ok());
        match rate {
            Some(rate) if output.status.success() && !complaint.contains("ERROR") => Ok(rate),
            _ => Err(complaint
                .lines()
                .find(|line| line.contains("ERROR"))
                .unwrap_or("no transaction ended in time")
                .into()),
        }
    }

    pub async fn remove(self) {
        self.database.remove().await;
    }
}

/// Debian keeps it out of PATH, beside the server's programs.
fn find_program() -> Option<PathBuf> {
    let beside = std::fs::read_dir("/usr/lib/postgresql")
        .into_iter()
        .flatten()
        .flatten()
        .map(|version| version.path().join("bin"));
    let mut folders: Vec<_> = beside.collect();
    folders.sort();
    folders.reverse();
    folders.extend(std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()));
    folders.into_iter().map(|folder| folder.join("pgbench")).find(|program| program.exists())
}
