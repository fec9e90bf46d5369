//! What a few callers notice of hundreds of others whose bodies arrive one byte a second, or never
//! end.

use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;

use crate::Outcome;
use crate::load::{Figures, Load};
use crate::server::{Server, Servers};
use crate::workload::Workload;

/// Senders of each kind.
const SENDERS: u64 = 100;
/// Callers beside them.
const CALLERS: usize = 4;
/// A sender that was refused goes on for this long, like a client that does not read.
const STUBBORN_FOR: Duration = Duration::from_secs(8);

#[derive(Clone, Copy)]
enum Slowness {
    /// Announced with its length, then one byte a second.
    Dripping,
    /// Chunked, 16 KiB every 20 ms for as long as the server takes it.
    Endless,
}

#[derive(Default)]
struct Refused {
    timed_out: AtomicU64,
    too_large: AtomicU64,
}

pub async fn run(length: Duration, servers: &Servers) -> Outcome<()> {
    println!(
        "{CALLERS} callers of fresh requests for {length:?}, alone and beside {SENDERS} senders of \
         a byte a second and {SENDERS} of endless bodies\n"
    );
    println!(
        "| database | server | beside slow senders | requests/s | p50 ms | p99 ms | peak memory of \
         api, MiB | refused with 408 | refused with 413 |"
    );
    println!("|---|---|---|---:|---:|---:|---:|---:|---:|");
    for server in &servers.all {
        measure(length, servers, server)
            .await
            .map_err(|error| format!("{}: {error}", server.name))?;
    }
    Ok(())
}

async fn measure(length: Duration, servers: &Servers, server: &Server) -> Outcome<()> {
    let process = servers.start(server, &[("BODY_TIMEOUT", "5s")])?;
    let warm_up = Duration::from_secs(3);
    let load =
        Load { workload: Workload::Fresh, connections: CALLERS, prepared_keys: 1, warm_up, length };
    let alone = load.run(&process).await?;
    print(server, "no", &alone, ["-", "-"]);

    process.forget_peak();
    let refused = Arc::new(Refused::default());
    let mut senders = JoinSet::new();
    for number in 0..SENDERS {
        senders.spawn(send(process.port, Slowness::Dripping, number, Arc::clone(&refused)));
        senders.spawn(send(process.port, Slowness::Endless, number, Arc::clone(&refused)));
    }
    let beside = tokio::select! {
        figures = load.run(&process) => figures?,
        Some(ended) = senders.join_next() => return Err(ended?),
    };
    let [timed_out, too_large] =
        [&refused.timed_out, &refused.too_large].map(|count| count.load(Ordering::Relaxed));
    print(server, "yes", &beside, [timed_out, too_large]);
    println!(
        "| {} | {} | ratio | {:.2} | {:.2} | {:.2} | | | |",
        server.database.engine.name(),
        server.name,
        beside.per_second / alone.per_second,
        beside.p50_ms / alone.p50_ms,
        beside.p99_ms / alone.p99_ms
    );
    if too_large == 0 {
        return Err("no endless body was refused".into());
    }
    Ok(())
}

/// `refused`: with 408, and with 413.
fn print(server: &Server, beside: &str, figures: &Figures, refused: [impl Display; 2]) {
    let Figures { per_second, p50_ms, p99_ms, peak_mib, .. } = figures;
    let [timed_out, too_large] = refused;
    println!(
        "| {} | {} | {beside} | {per_second:.0} | {p50_ms:.2} | {p99_ms:.2} | {peak_mib:.1} | \
         {timed_out} | {too_large} |",
        server.database.engine.name(),
        server.name
    );
}

/// Sends one body after the other, each on a new connection. Ends only with a response that no such
/// body may get.
async fn send(
    port: u16,
    slowness: Slowness,
    number: u64,
    refused: Arc<Refused>,
) -> Box<dyn std::error::Error + Send + Sync> {
    let mut round = 0;
    loop {
        round += 1;
        let Ok(stream) = TcpStream::connect(("127.0.0.1", port)).await else { continue };
        match one_body(stream, slowness, &format!("slow-{}-{number}-{round}", slowness as u8))
            .await
            .as_deref()
        {
            Some("HTTP/1.1 408") => refused.timed_out.fetch_add(1, Ordering::Relaxed),
            Some("HTTP/1.1 413") => refused.too_large.fetch_add(1, Ordering::Relaxed),
            // The response was lost with the connection, from which the sender had not read.
            None => 0,
            Some(other) => return format!("a body without an end got {other}").into(),
        };
    }
}

/// The status line, as far as it was read.
async fn one_body(stream: TcpStream, slowness: Slowness, key: &str) -> Option<String> {
    let (length, piece, pause) = match slowness {
        Slowness::Dripping => ("Content-Length: 60000", b" ".to_vec(), Duration::from_secs(1)),
        Slowness::Endless => (
            "Transfer-Encoding: chunked",
            [b"4000\r\n".as_slice(), &[b' '; 0x4000], b"\r\n"].concat(),
            Duration::from_millis(20),
        ),
    };
    let (mut from, mut to) = stream.into_split();
    let head = format!(
        "POST /reservations HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: \
         application/json\r\nIdempotency-Key: \"{key}\"\r\n{length}\r\n\r\n"
    );
    let sending = async {
        to.write_all(head.as_bytes()).await?;
        loop {
            to.write_all(&piece).await?;
            tokio::time::sleep(pause).await;
        }
    };
    let reading = async {
        let mut start = [0; 12];
        from.read_exact(&mut start).await.ok()?;
        Some(String::from_utf8_lossy(&start).into_owned())
    };
    let sending = tokio::time::timeout(STUBBORN_FOR, sending);
    let (start, _sent): (_, Result<std::io::Result<()>, _>) = tokio::join!(reading, sending);
    start
}
