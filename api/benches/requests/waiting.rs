//! Measures how long many callers wait for a slow booking system at the same time, and how much
//! memory each of them needs.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Barrier;
use tokio::task::JoinSet;

use crate::BenchResult;
use crate::common::booking_system::SLOW_TAKES;
use crate::connection::Connection;
use crate::server::{Server, Servers};
use crate::workload::{ExpectedResponse, new_key};

pub async fn run(callers: usize, servers: &Servers) -> BenchResult<()> {
    println!(
        "{callers} callers at once; the booking system takes {SLOW_TAKES:?}; DATABASE_POOL=10\n"
    );
    println!(
        "| database | server | all answered after, s | KiB per waiting request |\n\
         |---|---|---:|---:|"
    );
    for server in &servers.all {
        measure(callers, servers, server)
            .await
            .map_err(|error| format!("{}: {error}", server.name))?;
    }
    Ok(())
}

async fn measure(callers: usize, servers: &Servers, server: &Server) -> BenchResult<()> {
    let process =
        servers.start(server, &[("DATABASE_POOL", "10"), ("BOOKING_CONCURRENCY", "off")])?;
    // The first requests fill the pools.
    Connection::open(process.port).await?.exchange(new_key(), ExpectedResponse::Created).await?;
    let before = process.peak_mib();
    let all_connected = Arc::new(Barrier::new(callers + 1));
    let mut waiting = JoinSet::new();
    for _ in 0..callers {
        let (port, all_connected) = (process.port, Arc::clone(&all_connected));
        waiting.spawn(async move {
            let mut connection = Connection::open(port).await?;
            all_connected.wait().await;
            connection.book_slowly(new_key()).await
        });
    }
    all_connected.wait().await;
    let began = Instant::now();
    while let Some(answered) = waiting.join_next().await {
        answered??;
    }
    println!(
        "| {} | {} | {:.2} | {:.1} |",
        server.database.engine.name(),
        server.name,
        began.elapsed().as_secs_f64(),
        (process.peak_mib() - before) * 1024.0 / callers as f64
    );
    Ok(())
}
