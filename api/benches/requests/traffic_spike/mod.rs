//! Measures a traffic spike: all callers come at the same time, and the booking system has limits.
//!
//! Each row is measured by a process of its own. Side by side, the rows would need more connections
//! than one process may open.

mod callers;
mod case;
mod measure;
mod report;

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use clap::ValueEnum as _;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tempfile::TempDir;
use tokio::sync::oneshot;

use case::SpikeCase;
pub use case::SpikeCaseName;

use crate::arguments::{Arguments, ServerBuild};
use crate::common::database::{Database, Engine};
use crate::{BenchResult, database, unless_stopped};

/// Cases side by side begin this long after each other, so that their first requests do not compete
/// for the processors.
const HEAD_START: Duration = Duration::from_secs(2);

struct SpikeRun {
    name: SpikeCaseName,
    build: ServerBuild,
    engine: Engine,
}

fn rows(arguments: &Arguments) -> Vec<SpikeRun> {
    let chosen = arguments
        .rush
        .as_deref()
        .filter(|names| !names.is_empty())
        .unwrap_or(SpikeCaseName::value_variants());
    let mut rows = Vec::new();
    for &engine in &arguments.database {
        for build in arguments.builds() {
            rows.extend(chosen.iter().map(|&name| SpikeRun { name, build: build.clone(), engine }));
        }
    }
    rows
}

pub async fn run(arguments: &Arguments) -> BenchResult<()> {
    let rows = rows(arguments);
    if let Some(number) = arguments.rush_row {
        return measure_row(arguments, rows.get(number).ok_or("no such row")?).await;
    }
    let mut rows: Vec<_> = rows.iter().enumerate().collect();
    if arguments.database.contains(&Engine::Postgres) && !database::has_postgres() {
        rows.retain(|(_, row)| row.engine != Engine::Postgres);
    }
    println!("{}", report::HEAD);
    let mut timelines = String::new();
    let together = |a: &SpikeRun, b: &SpikeRun| {
        arguments.side_by_side
            && (a.engine, &a.build.name) == (b.engine, &b.build.name)
            && a.name.mostly_waits()
            && b.name.mostly_waits()
    };
    for group in rows.chunk_by(|(_, a), (_, b)| together(a, b)) {
        let mut children = Vec::new();
        for (number, _) in group {
            if !children.is_empty() && !arguments.check {
                tokio::time::sleep(HEAD_START).await;
            }
            children.push(start(*number)?);
        }
        for child in children {
            let output = output_of(child)?;
            let (row, timeline) = output.split_once('\n').unwrap_or((&output, ""));
            println!("{row}");
            timelines.push_str(timeline);
        }
    }
    print!("{timelines}");
    Ok(())
}

/// Starts this program again, for one row.
fn start(row: usize) -> BenchResult<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(std::env::args_os().skip(1)).arg(format!("--rush-row={row}"));
    Ok(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?)
}

fn output_of(mut child: Child) -> BenchResult<String> {
    // Waiting would close it, and the child would stop.
    let _input = child.stdin.take();
    let output = child.wait_with_output()?;
    if output.status.success() {
        Ok(String::from_utf8(output.stdout)?)
    } else {
        Err("a case of the rush failed".into())
    }
}

/// Prints the row and its timeline. It stops early if the process that started it ends, which
/// closes its input.
async fn measure_row(arguments: &Arguments, row: &SpikeRun) -> BenchResult<()> {
    // Each caller has a connection, and many systems allow 1,024 unless a process asks for more.
    let Rlimit { maximum, .. } = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum })?;
    let (closed, input_closed) = oneshot::channel();
    std::thread::spawn(move || {
        closed.send(std::io::copy(&mut std::io::stdin(), &mut std::io::sink()))
    });
    let case = if arguments.check { row.name.case().tiny() } else { row.name.case() };
    let case = SpikeCase { limit: arguments.stop_after.unwrap_or(case.limit), ..case };
    let label = [row.name.to_string(), row.engine.name().to_owned(), row.build.name.clone()];

    let folder = TempDir::with_prefix("reservation-bench-")?;
    let store = Database::create(row.engine, folder.path()).await;
    let figures = tokio::select! {
        figures = unless_stopped(
            measure::run(&case, arguments, &row.build.program, &store, folder.path())
        ) => figures,
        _ = input_closed => Err("interrupted".into()),
    };
    store.remove().await;
    let checked =
        figures.and_then(|figures| figures.check(&case, arguments.check).map(|()| figures));
    let figures = checked.map_err(|error| format!("{}: {error}", label.join(", ")))?;
    println!("| {} | {} |", label.join(" | "), report::cells(&case, &figures).join(" | "));
    if arguments.timeline {
        println!("\n{}\n{}", label.join(", "), report::timeline(&figures.seconds));
    }
    Ok(())
}
