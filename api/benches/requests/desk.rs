//! Measures what a support desk waits for in a large database, and what its reads and the
//! nightly commands cost bookings.
//!
//! A quick request is timed 101 times and a scan three times, alternating with its baseline. `inf`
//! marks a request that is refused or takes two minutes. With several `--server`, the run first
//! compares their rates for each `--workload`.
//!
//! The console's day, and the search for an id or an order number, should take at most 5 times as
//! long as a client's page. Beside 20 scanning lists, a search for a name should take at most 3
//! times as long as alone. Beside those and 5 searches, a booking should take at most twice as
//! long.
//!
//! Each nightly command runs once while four callers book every 10 ms, and no booking may fail. The
//! erasure by age hits one reservation in 400. The commands are `pg_dump` and the `reservation-ctl`
//! beside `api`, and the backup needs as much space as the database.

use std::cell::Cell;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::BenchResult;
use crate::common::database::Engine;
use crate::common::process::{self, Program};
use crate::connection::Connection;
use crate::http::message_length;
use crate::process::Process;
use crate::request::request;
use crate::server::{Server, Servers};
use crate::workload::{ExpectedResponse, new_key};

const DAY: &str = "starts_from=2031-07-01T00:00:00Z&starts_before=2031-07-02T00:00:00Z";
const FROM: &str = "starts_from=2031-01-01T00:00:00Z";
/// Only the oldest reservation has this item.
const RARE: &str = "/reservations?item_code=RARE";
const NOBODY: &str = "nobody";
/// The guest and the order number of one reservation.
const GUEST: &str = "Anna Müller-17";
const ORDER: &str = "00000000000000000000000000000011";
const LISTS: usize = 20;
/// The callers that book beside a command.
const CALLERS: usize = 4;
const PAGES: usize = 101;
const SCANS: usize = 3;
/// No round after the first [`SCANS`] begins later, because an earlier build may scan for each
/// page.
const ROUNDS_WITHIN: Duration = Duration::from_secs(20);
/// A later response counts as none.
const PATIENCE: Duration = Duration::from_secs(120);
const BETWEEN_BOOKINGS: Duration = Duration::from_millis(10);

const HEADS: [&str; 5] = [
    "a client's page of 100, ms | of a day ÷ that | of a day, all accounts ÷ that | from a start, \
     all accounts ÷ that | an order from a start ÷ that",
    "first search for nobody, s | nobody, s | a name, s | an address, s | a number, s | list of a \
     rare item, s | a history, s | MiB before | most MiB",
    "a client's page of 100, ms | an id ÷ that | an order number ÷ that | beside 20 lists: an id ÷ \
     that | an order number ÷ that | a name alone, s | beside 20 lists ÷ that",
    "booking alone, ms | beside 20 lists and 5 searches, ms | ratio | bookings | failed",
    "command | its time, s | booking beside it ÷ alone | slowest, ms | bookings | failed",
];

/// Prints medians. `Database::prepare_reservations` has made the guests. Bookings are sent for
/// `length` alone, and as long again beside the scans.
pub async fn run(servers: &Servers, length: Duration) -> BenchResult<()> {
    let mut rows = Vec::new();
    for server in &servers.all {
        let process = servers.start(server, &[])?;
        let id = newest_id(process.port).await?;
        let cells = [
            vec![pages(&process).await?],
            vec![scans(&process, &id).await?],
            vec![beside_lists(&process, &id).await?],
            vec![bookings(&process, length).await?],
            commands(servers, server, &process, length).await?,
        ];
        let name = format!("{} | {} | {}", server.database.product(), server.name, server.keys);
        rows.push((name, cells));
    }
    for (table, head) in HEADS.iter().enumerate() {
        let numbers = "---:|".repeat(head.split('|').count());
        println!("\n| database | server | reservations | {head} |\n|---|---|---:|{numbers}");
        for (name, cells) in &rows {
            cells[table].iter().for_each(|row| println!("| {name} | {row} |"));
        }
    }
    Ok(())
}

/// The ids of the prepared reservations are no UUIDs, but that of the newest one is.
async fn newest_id(port: u16) -> BenchResult<String> {
    let page = exchange(&mut connect(port).await?, &get("/reservations?limit=1")).await?;
    let id = &serde_json::from_str::<Value>(&page)?["items"][0]["id"];
    Ok(id.as_str().ok_or("there is no reservation")?.to_owned())
}

async fn pages(process: &Process) -> BenchResult<String> {
    let targets = [
        "/reservations?".into(),
        format!("/reservations?{DAY}&"),
        format!("/operator/reservations?{DAY}&status=confirmed&"),
        format!("/operator/reservations?{FROM}&"),
        format!("/reservations?client_reference={ORDER}&{FROM}&"),
    ];
    let requests = targets.map(|target| (get(&format!("{target}limit=100")), true));
    let times = medians(process.port, &requests, PAGES).await?;
    let ratios: Vec<_> = times[1..].iter().map(|time| format!("{:.2}", time / times[0])).collect();
    Ok(format!("{:.2} | {}", times[0] * 1e3, ratios.join(" | ")))
}

async fn scans(process: &Process, id: &str) -> BenchResult<String> {
    let mut requests = vec![(search(NOBODY), false)];
    let texts = ["anna muller-17", "guest17@example.com", "090 1000 0017"];
    requests.extend(texts.map(|text| (search(text), true)));
    requests.extend([RARE, &format!("/operator/reservations/{id}")].map(|it| (get(it), true)));
    process.forget_peak();
    let before = process.peak_mib();
    // The first search may have to read the table from the disk.
    let mut times = medians(process.port, &requests[..1], 1).await?;
    times.extend(medians(process.port, &requests, SCANS).await?);
    let times: Vec<_> = times.iter().map(|time| format!("{time:.2}")).collect();
    Ok(format!("{} | {before:.0} | {:.0}", times.join(" | "), process.peak_mib()))
}

/// The console sends the quick search first. A build that lacks it is shown with `inf`.
async fn beside_lists(process: &Process, id: &str) -> BenchResult<String> {
    let exact = |text| post(&json!({"text": text, "exact_only": true}));
    let quick = [get("/reservations?limit=100"), exact(id), exact(ORDER)].map(|it| (it, true));
    let name = [(search(GUEST), true)];
    let measure = async || -> BenchResult<_> {
        let times = medians(process.port, &quick, PAGES).await?;
        Ok((times, medians(process.port, &name, SCANS).await?[0]))
    };
    let (alone, name_alone) = measure().await?;
    let (beside, name_beside) =
        while_repeating(process, &vec![get(RARE); LISTS], measure()).await?;
    let page = alone[0];
    let ratios = alone[1..].iter().chain(&beside[1..]).map(|time| format!("{:.2}", time / page));
    let ratios = ratios.collect::<Vec<_>>().join(" | ");
    Ok(format!("{:.2} | {ratios} | {name_alone:.2} | {:.2}", page * 1e3, name_beside / name_alone))
}

async fn bookings(process: &Process, length: Duration) -> BenchResult<String> {
    let (alone, _) = book(process.port, 1, pause(length)).await?;
    let requests = [vec![get(RARE); LISTS], vec![search(NOBODY); 5]].concat();
    let (beside, failed) =
        while_repeating(process, &requests, book(process.port, 1, pause(length))).await?;
    let count = beside.len();
    let [alone, beside] = [alone, beside].map(|times| median(times) * 1e3);
    Ok(format!("{alone:.2} | {beside:.2} | {:.2} | {count} | {failed}", beside / alone))
}

/// Runs the erasure of one person and the commands of the manual's nightly lines, with the
/// `reservation-ctl` that lies beside the server's program.
async fn commands(
    servers: &Servers,
    server: &Server,
    process: &Process,
    length: Duration,
) -> BenchResult<Vec<String>> {
    let control = server.program.with_file_name("reservation-ctl");
    if !control.exists() {
        return Err(format!("{} is missing: build it too", control.display()).into());
    }
    let file = servers.folder.path().join("backup").display().to_string();
    let backup = match server.database.engine {
        Engine::Sqlite => (control.clone(), vec!["database", "backup", &file]),
        Engine::Postgres => {
            ("pg_dump".into(), vec!["--format=custom", "--file", &file, &server.database.url])
        }
    };
    let erase = |whom: [&'static str; 2]| {
        (control.clone(), [["person", "erase"], ["--reason", "benchmark"], whom].concat())
    };
    let alone = median(book(process.port, CALLERS, pause(length)).await?.0);
    let mut rows = Vec::new();
    for (name, (path, arguments)) in [
        ("erasure of one person", erase(["--reserved-by", GUEST])),
        ("backup", backup),
        ("erasure by age", erase(["--older-than", "400d"])),
        ("cleanup", (control.clone(), vec!["--once", "--job", "cleanup"])),
    ] {
        let arguments = arguments.into_iter().map(Into::into).collect();
        let program = Program { path, arguments, ..servers.program(server, &[]) };
        let began = Instant::now();
        let (times, failed) = book(process.port, CALLERS, to_its_end(name, program)).await?;
        let (time, count) = (began.elapsed().as_secs_f64(), times.len());
        let slowest = times.iter().copied().fold(0.0, f64::max) * 1e3;
        let ratio = median(times) / alone;
        rows.push(format!("{name} | {time:.1} | {ratio:.2} | {slowest:.0} | {count} | {failed}"));
    }
    std::fs::remove_file(&file)?;
    Ok(rows)
}

/// Shows what the command says, so that a reader sees that it had work.
async fn to_its_end(name: &str, program: Program) -> BenchResult<()> {
    let command = process::Process::start(program);
    while !command.has_exited() {
        tokio::time::sleep(BETWEEN_BOOKINGS).await;
    }
    let said = command.output() + &command.log();
    said.lines().take(3).for_each(|line| eprintln!("{name}: {line}"));
    let succeeded = command.exit_status().is_some_and(|status| status.success());
    if succeeded { Ok(()) } else { Err(format!("the {name} failed").into()) }
}

async fn pause(length: Duration) -> BenchResult<()> {
    tokio::time::sleep(length).await;
    Ok(())
}

/// Books until `work` has ended. Returns the time of each booking, and the number of those that
/// failed.
async fn book(
    port: u16,
    callers: usize,
    work: impl Future<Output = BenchResult<()>>,
) -> BenchResult<(Vec<f64>, usize)> {
    let (has_ended, failed) = (Cell::new(false), Cell::new(0));
    let caller = async |_| -> BenchResult<_> {
        let (mut connection, mut times) = (Connection::open(port).await?, Vec::new());
        while times.is_empty() || !has_ended.get() {
            tokio::time::sleep(BETWEEN_BOOKINGS).await;
            let began = Instant::now();
            if connection.exchange(new_key(), ExpectedResponse::Created).await.is_err() {
                failed.set(failed.get() + 1);
            }
            times.push(began.elapsed().as_secs_f64());
        }
        Ok(times)
    };
    let work = async { work.await.map(|()| has_ended.set(true)) };
    let (times, ()) = tokio::try_join!(try_join_all((0..callers).map(caller)), work)?;
    Ok((times.concat(), failed.get()))
}

/// Sends each request again and again, on a connection of its own, until `work` has ended.
async fn while_repeating<T>(
    process: &Process,
    requests: &[String],
    work: impl Future<Output = BenchResult<T>>,
) -> BenchResult<T> {
    let repeat = async |request: &String| -> BenchResult<()> {
        let mut stream = connect(process.port).await?;
        loop {
            exchange(&mut stream, request).await?;
        }
    };
    // The first batch of a list needs no scan permit, so the queue needs a moment to form.
    let work = async {
        pause(Duration::from_millis(500)).await?;
        work.await
    };
    tokio::select! {
        done = work => done,
        ended = try_join_all(requests.iter().map(repeat)) => {
            Err(ended.err().unwrap_or_else(|| "the scans ended".into()))
        }
    }
}

/// Returns seconds. The requests take turns, so that a busy moment slows all of them. Each says
/// whether it must find something.
async fn medians(port: u16, requests: &[(String, bool)], rounds: usize) -> BenchResult<Vec<f64>> {
    let mut stream = connect(port).await?;
    let (mut times, end) = (vec![Vec::new(); requests.len()], Instant::now() + ROUNDS_WITHIN);
    for _ in (0..rounds).take_while(|round| *round < SCANS || Instant::now() < end) {
        for ((request, finds), times) in requests.iter().zip(&mut times) {
            let began = Instant::now();
            let Ok(body) = tokio::time::timeout(PATIENCE, exchange(&mut stream, request)).await
            else {
                times.push(f64::INFINITY);
                stream = connect(port).await?;
                continue;
            };
            let (body, time) = (body?, began.elapsed().as_secs_f64());
            let json: Value = serde_json::from_str(&body)?;
            match json["items"].as_array().or(json["history"].as_array()) {
                Some(items) if items.is_empty() != *finds => times.push(time),
                Some(_) => return Err(format!("{request} got {body}").into()),
                // It was refused, which counts as never answered.
                None => times.push(f64::INFINITY),
            }
        }
    }
    Ok(times.into_iter().map(median).collect())
}

async fn connect(port: u16) -> BenchResult<TcpStream> {
    Ok(TcpStream::connect(("127.0.0.1", port)).await?)
}

fn median(mut times: Vec<f64>) -> f64 {
    times.sort_unstable_by(f64::total_cmp);
    times[times.len() / 2]
}

fn get(target: &str) -> String {
    request("GET", target, &[], "")
}

fn search(text: &str) -> String {
    post(&json!({"text": text}))
}

fn post(search: &Value) -> String {
    request("POST", "/operator/search", &[], &search.to_string())
}

/// Returns the body of the response.
async fn exchange(stream: &mut TcpStream, request: &str) -> BenchResult<String> {
    stream.write_all(request.as_bytes()).await?;
    let mut received = Vec::new();
    while message_length(&received).is_none() {
        if stream.read_buf(&mut received).await? == 0 {
            return Err("the connection was closed before the response was complete".into());
        }
    }
    let response = String::from_utf8(received)?;
    Ok(response.split_once("\r\n\r\n").unwrap_or_default().1.to_owned())
}
