//! Measures what a support desk waits for in a large database, and what its reads cost bookings.

use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::Outcome;
use crate::connection::Connection;
use crate::http::message_length;
use crate::process::Process;
use crate::server::Servers;
use crate::workload::{Expected, new_key};

const DAY: &str = "starts_from=2031-07-01T00:00:00Z&starts_before=2031-07-02T00:00:00Z";
const FROM: &str = "starts_from=2031-01-01T00:00:00Z";
/// Only the oldest reservation has this item.
const RARE: &str = "/reservations?item_code=RARE";
const NOBODY: &str = "nobody";
const PAGES: usize = 101;
const SCANS: usize = 3;
/// No round after the first [`SCANS`] begins later, because an earlier build may scan for each page.
const ROUNDS_WITHIN: Duration = Duration::from_secs(20);
const BETWEEN_BOOKINGS: Duration = Duration::from_millis(10);

const HEADS: [&str; 3] = [
    "a client's page of 100, ms | of a day ÷ that | of a day, all accounts ÷ that | from a start, \
     all accounts ÷ that | an order from a start ÷ that",
    "first search for nobody, s | nobody, s | a name, s | an address, s | a number, s | list of a \
     rare item, s | MiB before | most MiB",
    "booking alone, ms | beside 20 lists and 5 searches, ms | ratio | bookings | failed",
];

/// Prints medians. `Database::prepare_reservations` has made the guests. Bookings are sent for
/// `length` alone, and as long again beside the scans.
pub async fn run(servers: &Servers, length: Duration) -> Outcome<()> {
    let mut rows = Vec::new();
    for server in &servers.all {
        let process = servers.start(server, &[])?;
        let cells =
            [pages(&process).await?, scans(&process).await?, bookings(&process, length).await?];
        let name = format!("{} | {} | {}", server.database.product(), server.name, server.keys);
        rows.push((name, cells));
    }
    for (table, head) in HEADS.iter().enumerate() {
        let numbers = "---:|".repeat(head.split('|').count());
        println!("\n| database | server | reservations | {head} |\n|---|---|---:|{numbers}");
        for (name, cells) in &rows {
            println!("| {name} | {} |", cells[table]);
        }
    }
    Ok(())
}

async fn pages(process: &Process) -> Outcome<String> {
    let targets = [
        "/reservations?".into(),
        format!("/reservations?{DAY}&"),
        format!("/operator/reservations?{DAY}&status=confirmed&"),
        format!("/operator/reservations?{FROM}&"),
        format!("/reservations?client_reference={:032x}&{FROM}&", 17),
    ];
    let requests = targets.map(|target| (get(&format!("{target}limit=100")), true));
    let times = medians(process.port, &requests, PAGES).await?;
    let ratios: Vec<_> = times[1..].iter().map(|time| format!("{:.2}", time / times[0])).collect();
    Ok(format!("{:.2} | {}", times[0] * 1e3, ratios.join(" | ")))
}

async fn scans(process: &Process) -> Outcome<String> {
    let mut requests = vec![(search(NOBODY), false)];
    let texts = ["anna muller-17", "guest17@example.com", "090 1000 0017"];
    requests.extend(texts.map(|text| (search(text), true)));
    requests.push((get(RARE), true));
    process.forget_peak();
    let before = process.peak_mib();
    // The first search may have to read the table from the disk.
    let mut times = medians(process.port, &requests[..1], 1).await?;
    times.extend(medians(process.port, &requests, SCANS).await?);
    let times: Vec<_> = times.iter().map(|time| format!("{time:.2}")).collect();
    Ok(format!("{} | {before:.0} | {:.0}", times.join(" | "), process.peak_mib()))
}

async fn bookings(process: &Process, length: Duration) -> Outcome<String> {
    let (alone, _) = book(process.port, length).await?;
    let requests = [vec![get(RARE); 20], vec![search(NOBODY); 5]].concat();
    let scanning = try_join_all(requests.iter().map(|request| repeat(process.port, request)));
    let (beside, failed) = tokio::select! {
        booked = book(process.port, length) => booked?,
        ended = scanning => return Err(ended.err().unwrap_or_else(|| "the scans ended".into())),
    };
    let count = beside.len();
    let [alone, beside] = [alone, beside].map(|times| median(times) * 1e3);
    Ok(format!("{alone:.2} | {beside:.2} | {:.2} | {count} | {failed}", beside / alone))
}

/// Returns the time of each booking, and the number of those that failed.
async fn book(port: u16, length: Duration) -> Outcome<(Vec<f64>, usize)> {
    let mut connection = Connection::open(port).await?;
    let (mut times, mut failed, end) = (Vec::new(), 0, Instant::now() + length);
    while times.is_empty() || Instant::now() < end {
        tokio::time::sleep(BETWEEN_BOOKINGS).await;
        let began = Instant::now();
        failed += usize::from(connection.exchange(new_key(), Expected::Created).await.is_err());
        times.push(began.elapsed().as_secs_f64());
    }
    Ok((times, failed))
}

async fn repeat(port: u16, request: &str) -> Outcome<()> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    loop {
        exchange(&mut stream, request).await?;
    }
}

/// Returns seconds. The requests take turns, so that a busy moment slows all of them. Each says
/// whether it must find something.
async fn medians(port: u16, requests: &[(String, bool)], rounds: usize) -> Outcome<Vec<f64>> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await?;
    let (mut times, end) = (vec![Vec::new(); requests.len()], Instant::now() + ROUNDS_WITHIN);
    for _ in (0..rounds).take_while(|round| *round < SCANS || Instant::now() < end) {
        for ((request, finds), times) in requests.iter().zip(&mut times) {
            let began = Instant::now();
            let body = exchange(&mut stream, request).await?;
            let time = began.elapsed().as_secs_f64();
            match serde_json::from_str::<Value>(&body)?["items"].as_array() {
                Some(items) if items.is_empty() != *finds => times.push(time),
                Some(_) => return Err(format!("{request} got {body}").into()),
                // It was refused, which counts as never answered.
                None => times.push(f64::INFINITY),
            }
        }
    }
    Ok(times.into_iter().map(median).collect())
}

fn median(mut times: Vec<f64>) -> f64 {
    times.sort_unstable_by(f64::total_cmp);
    times[times.len() / 2]
}

fn get(target: &str) -> String {
    format!("GET {target} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
}

fn search(text: &str) -> String {
    let body = json!({"text": text}).to_string();
    format!(
        "POST /operator/search HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: \
         application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    )
}

/// Returns the body of the response.
async fn exchange(stream: &mut TcpStream, request: &str) -> Outcome<String> {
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
