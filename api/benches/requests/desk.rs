//! Measures what a support desk waits for in a large database: a day's list, and a search.

use std::time::Instant;

use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::Outcome;
use crate::http::message_length;
use crate::server::Servers;

const DAY: &str = "starts_from=2031-07-01T00:00:00Z&starts_before=2031-07-02T00:00:00Z";
const PAGES: usize = 201;
const SEARCHES: usize = 3;

/// Prints medians. `Database::prepare_reservations` has made the guests.
pub async fn run(servers: &Servers) -> Outcome<()> {
    println!(
        "| database | reservations | first page, ms | page of a day, ms | name, ms | e-mail \
         address, ms | telephone number, ms |\n|---|---:|---:|---:|---:|---:|---:|"
    );
    for server in &servers.all {
        let process = servers.start(server, &[])?;
        let mut stream = TcpStream::connect(("127.0.0.1", process.port)).await?;
        let get =
            |query: &str| format!("GET /reservations?{query} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
        let search = |text: &str| {
            let body = json!({"text": text}).to_string();
            format!(
                "POST /operator/search HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: \
                 application/json\r\nContent-Length: {}\r\n\r\n{body}",
                body.len()
            )
        };
        let pages = medians(&mut stream, &[get(""), get(DAY)], PAGES).await?;
        let texts = ["anna muller-17", "guest17@example.com", "090 1000 0017"];
        let searches = medians(&mut stream, &texts.map(search), SEARCHES).await?;
        let cells: Vec<_> = pages.iter().chain(&searches).map(|ms| format!("{ms:.2}")).collect();
        println!("| {} | {} | {} |", server.database.product(), server.keys, cells.join(" | "));
    }
    Ok(())
}

/// The requests take turns, so that a busy moment slows all of them. Each must find something.
async fn medians(stream: &mut TcpStream, requests: &[String], rounds: usize) -> Outcome<Vec<f64>> {
    let mut times = vec![Vec::new(); requests.len()];
    for _ in 0..rounds {
        for (request, times) in requests.iter().zip(&mut times) {
            let began = Instant::now();
            stream.write_all(request.as_bytes()).await?;
            let mut received = Vec::new();
            while message_length(&received).is_none() {
                if stream.read_buf(&mut received).await? == 0 {
                    return Err("the connection was closed before the response was complete".into());
                }
            }
            times.push(began.elapsed());
            let response = String::from_utf8(received)?;
            let body = response.split_once("\r\n\r\n").unwrap_or_default().1;
            if serde_json::from_str::<Value>(body)?["items"][0].is_null() {
                return Err(format!("nothing was found: {body}").into());
            }
        }
    }
    times.iter_mut().for_each(|times| times.sort_unstable());
    Ok(times.iter().map(|times| times[rounds / 2].as_secs_f64() * 1e3).collect())
}
