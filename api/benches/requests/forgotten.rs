//! Measures bookings per second while the network forgets every open connection to PostgreSQL. New
//! connections work.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::Outcome;
use crate::common::database::Engine;
use crate::common::proxy::Proxy;
use crate::connection::Connection;
use crate::server::{Server, Servers};
use crate::workload::{Expected, new_key};

const CALLERS: usize = 16;
const SECONDS: usize = 40;
/// The second at which the connections are forgotten.
const FORGOTTEN_AT: usize = 5;
/// A refused caller tries again after this long.
const PAUSE: Duration = Duration::from_millis(100);

pub async fn run(servers: &Servers) -> Outcome<()> {
    println!(
        "{CALLERS} callers; after {FORGOTTEN_AT} s the network forgets all connections to \
         PostgreSQL\n"
    );
    println!("| server | bookings in each second |\n|---|---|");
    for server in servers.all.iter().filter(|server| server.database.engine == Engine::Postgres) {
        let booked = measure(servers, server).await?;
        println!(
            "| {} | {} |",
            server.name,
            booked.iter().map(u64::to_string).collect::<Vec<_>>().join(" ")
        );
    }
    Ok(())
}

async fn measure(servers: &Servers, server: &Server) -> Outcome<Vec<u64>> {
    let network = Proxy::to(server.database.address()).await;
    let process =
        servers.start(server, &[("DATABASE_URL", &server.database.url_through(network.port()))])?;
    let booked: Arc<Vec<AtomicU64>> =
        Arc::new((0..SECONDS).map(|_| AtomicU64::default()).collect());
    let (began, mut callers) = (Instant::now(), JoinSet::new());
    for _ in 0..CALLERS {
        callers.spawn(call(process.port, began, Arc::clone(&booked)));
    }
    tokio::time::sleep_until((began + Duration::from_secs(FORGOTTEN_AT as u64)).into()).await;
    network.forget();
    tokio::time::sleep_until((began + Duration::from_secs(SECONDS as u64)).into()).await;
    callers.shutdown().await;
    Ok(booked.iter().map(|count| count.load(Ordering::Relaxed)).collect())
}

async fn call(port: u16, began: Instant, booked: Arc<Vec<AtomicU64>>) {
    loop {
        let Ok(mut connection) = Connection::open(port).await else { return };
        while connection.exchange(new_key(), Expected::Created).await.is_ok() {
            if let Some(second) = booked.get(began.elapsed().as_secs() as usize) {
                second.fetch_add(1, Ordering::Relaxed);
            }
        }
        tokio::time::sleep(PAUSE).await;
    }
}
