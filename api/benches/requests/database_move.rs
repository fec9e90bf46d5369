//! Measures `reservation-ctl database move`. Each reservation has its key and two call log entries.
//!
//! 300,000 should move in about a minute on two cores, within 150 MiB, and a tenth of them should
//! need about the same memory. The baseline is a backup, which also reads, writes and checks each
//! row.

use std::time::{Duration, Instant};

use crate::BenchResult;
use crate::common::database::{Database, Engine};
use crate::common::process::{Process, Program};
use crate::database::has_postgres;
use crate::server::{Server, Servers};

struct Cost {
    seconds: f64,
    peak_mib: f64,
}

pub async fn run(servers: &Servers) -> BenchResult<()> {
    if !has_postgres() {
        return Ok(());
    }
    println!("\n| reservations | move, s | ÷ backup | peak memory, MiB |\n|---:|---:|---:|---:|");
    for server in servers.all.iter().filter(|server| server.database.engine == Engine::Sqlite) {
        let backup = measure(servers, server, &["database", "backup", "backup.db"]).await?;
        std::fs::remove_file(servers.folder.path().join("backup.db"))?;
        let target = Database::create(Engine::Postgres, servers.folder.path()).await;
        let moved =
            measure(servers, server, &["database", "move", "--to", &target.url(None)]).await;
        let count = target.try_rows("SELECT count(*) FROM reservation").await;
        target.remove().await;
        let Cost { seconds, peak_mib } = moved?;
        let count: i64 = count?[0].try_get_by_index(0)?;
        println!("| {count} | {seconds:.1} | {:.1} | {peak_mib:.0} |", seconds / backup.seconds);
    }
    Ok(())
}

async fn measure(servers: &Servers, server: &Server, arguments: &[&str]) -> BenchResult<Cost> {
    let began = Instant::now();
    let process = Process::start(Program {
        path: server.program.with_file_name("reservation-ctl"),
        arguments: arguments.iter().map(|&argument| argument.into()).collect(),
        ..servers.program(server, &[])
    });
    let mut peak_mib = f64::NAN;
    while !process.has_exited() {
        peak_mib = process.peak_memory_kib().map_or(peak_mib, |kib| kib as f64 / 1024.0);
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    if !process.exit_status().is_some_and(|status| status.success()) {
        return Err(process.log().into());
    }
    Ok(Cost { seconds: began.elapsed().as_secs_f64(), peak_mib })
}
