//! Counts instructions per request with valgrind, and says in which crates they are. Other work on
//! the machine hardly changes them.

use std::collections::HashMap;
use std::path::Path;
use std::process::Command;

use crate::BenchResult;
use crate::common::process::Program;
use crate::connection::Connection;
use crate::process::{Process, helper};
use crate::server::Servers;
use crate::workload::{ExpectedResponse, new_key};

/// Requests before the count begins, and requests that are counted.
const USUAL: (u64, u64) = (300, 2000);
/// For `--check`.
const FEW: (u64, u64) = (50, 200);
/// A replay from memory: check the token, parse the request, compute its fingerprint, and respond. In
/// an unoptimised build, and a fifth more than measured.
const MOST_FOR_A_REPLAY: u64 = 1_375_000;
/// The scheduler works by the clock, so on a busy machine it would add more to each request.
const WITHOUT_JOBS: [(&str, &str); 1] = [("SCHEDULER", "off")];

/// With `check`, only replays are counted, and too many instructions are an error.
pub async fn run(servers: &Servers, check: bool) -> BenchResult<()> {
    if check {
        return run_check(servers).await;
    }
    println!(
        "| database | server | requests | instructions a request | share of the crates, % \
         |\n|---|---|---|---:|---|"
    );
    let folder = servers.folder.path();
    let process = valgrind(helper("empty-route", folder)?)?;
    println!(
        "| - | - | empty route | {} |",
        count(&process, folder, ExpectedResponse::Success, USUAL).await?.describe()
    );
    drop(process);
    for server in &servers.all {
        for (name, expected) in
            [("fresh", ExpectedResponse::Created), ("hot", ExpectedResponse::Replay)]
        {
            let process = valgrind(servers.program(server, &WITHOUT_JOBS))?;
            let instructions = count(&process, folder, expected, USUAL).await?;
            println!(
                "| {} | {} | {name} | {} |",
                server.database.product(),
                server.name,
                instructions.describe()
            );
        }
    }
    Ok(())
}

async fn run_check(servers: &Servers) -> BenchResult<()> {
    let folder = servers.folder.path();
    for server in &servers.all {
        let process = valgrind(servers.program(server, &WITHOUT_JOBS))?;
        let instructions = count(&process, folder, ExpectedResponse::Replay, FEW).await?.each;
        println!(
            "a replay from memory takes {instructions} instructions; allowed: {MOST_FOR_A_REPLAY}"
        );
        if instructions > MOST_FOR_A_REPLAY {
            return Err(
                "a replay has become slower: find out why, or raise the limit in instructions.rs"
                    .into(),
            );
        }
    }
    Ok(())
}

struct Instructions {
    /// Of one request.
    each: u64,
    /// The share of each crate, greatest first. Inlined functions count for the crate that calls
    /// them.
    shares: Vec<(String, f64)>,
}

impl Instructions {
    fn describe(&self) -> String {
        let shares: Vec<_> = self
            .shares
            .iter()
            .take(10)
            .map(|(name, share)| format!("{name} {:.0}", share * 100.0))
            .collect();
        format!("{} | {}", self.each, shares.join(", "))
    }
}

/// valgrind and `callgrind_control` name their pipes after the user and the host in their
/// environment. Neither gets one.
fn valgrind(program: Program) -> BenchResult<Process> {
    let counts = format!("--callgrind-out-file={}", program.folder.join("callgrind").display());
    let mut arguments = vec![
        "--tool=callgrind".into(),
        counts,
        pipes(&program.folder),
        program.path.display().to_string(),
    ];
    arguments.extend(program.arguments);
    Process::start(Program { path: "valgrind".into(), arguments, ..program })
}

async fn count(
    process: &Process,
    folder: &Path,
    expected: ExpectedResponse,
    (warm_up, counted): (u64, u64),
) -> BenchResult<Instructions> {
    let mut connection = Connection::open(process.port).await?;
    for number in 0..warm_up + counted {
        if number == warm_up {
            control(process, folder, "--zero")?;
        }
        connection
            .exchange(if expected == ExpectedResponse::Created { new_key() } else { 0 }, expected)
            .await?;
    }
    control(process, folder, "--dump")?;
    let dump = std::fs::read_to_string(folder.join("callgrind.1"))?;
    std::fs::remove_file(folder.join("callgrind.1"))?;
    let by_crate = by_crate(&dump);
    let total: u64 = by_crate.values().sum();
    let mut shares: Vec<_> =
        by_crate.into_iter().map(|(name, own)| (name, own as f64 / total as f64)).collect();
    shares.sort_by(|(_, one), (_, other)| other.total_cmp(one));
    if total == 0 {
        Err("valgrind counted nothing".into())
    } else {
        Ok(Instructions { each: total / counted, shares })
    }
}

/// Adds up what the functions of each crate cost themselves. `fn=(ID) NAME` begins a function,
/// later `fn=(ID)` alone. The line after `calls=` is the cost of the called function.
fn by_crate(dump: &str) -> HashMap<String, u64> {
    let (mut names, mut costs) = (HashMap::new(), HashMap::new());
    let (mut current, mut is_call) = (String::new(), false);
    for line in dump.lines() {
        if let Some((id, name)) = line
            .strip_prefix("fn=")
            .or(line.strip_prefix("cfn="))
            .map(|name| name.split_once(' ').unwrap_or((name, "")))
        {
            if !name.is_empty() {
                names.insert(id, crate_of(name));
            }
            if line.starts_with("fn=") {
                current = names.get(id).cloned().unwrap_or_default();
            }
        } else if line.starts_with("calls=") {
            is_call = true;
        } else if line.starts_with(|first: char| first.is_ascii_digit() || "+-*".contains(first))
            && !std::mem::take(&mut is_call)
        {
            let cost = line.split(' ').nth(1).and_then(|cost| cost.parse::<u64>().ok());
            *costs.entry(current.clone()).or_default() += cost.unwrap_or_default();
        }
    }
    costs
}

/// `<&mut tokio::io::Reader as ...>::poll` is in `tokio`. A function of a C library stands for
/// itself. Valgrind counts every byte that `memcpy` copies.
fn crate_of(name: &str) -> String {
    let path = name
        .trim_start_matches(['<', '&', '(', '[', '*'])
        .trim_start_matches("mut ")
        .trim_start_matches("dyn ");
    path.split_once("::").map_or(name, |(first, _)| first).to_owned()
}

fn control(process: &Process, folder: &Path, what: &str) -> BenchResult<()> {
    let mut command = Command::new("callgrind_control");
    let output =
        command.env_clear().arg(pipes(folder)).arg(what).arg(process.pid().to_string()).output()?;
    if output.status.success() {
        Ok(())
    } else {
        Err(format!("callgrind_control: {}", String::from_utf8_lossy(&output.stderr)).into())
    }
}

/// Folder in which both programs look for these pipes.
fn pipes(folder: &Path) -> String {
    format!("--vgdb-prefix={}", folder.join("vgdb").display())
}
