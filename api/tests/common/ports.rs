//! Ports that no other test run takes while their process is down.

use std::net::TcpListener;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU16, Ordering};

/// Below the range for outgoing connections, and below the ports of the scripts in `.ci`.
const FIRST: u16 = 10_000;
const BLOCKS: u16 = 10;
const BLOCK: u16 = 1000;

/// Returns a free port. A port repeats only after 999 calls.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    let first = our_block();
    for _ in 1..BLOCK {
        let port = first + 1 + NEXT.fetch_add(1, Ordering::Relaxed) % (BLOCK - 1);
        if listen(port).is_some() {
            return port;
        }
    }
    panic!("no free port");
}

/// The port of a killed server is free for a moment. If another test run took it, callers would
/// reach the wrong server. So each run reserves a block of ports by listening on the first one.
fn our_block() -> u16 {
    static GUARD: OnceLock<(u16, TcpListener)> = OnceLock::new();
    let (first, _) = GUARD.get_or_init(|| {
        let start = (std::process::id() % u32::from(BLOCKS)) as u16;
        let blocks = (0..BLOCKS).map(|n| FIRST + (start + n) % BLOCKS * BLOCK);
        blocks
            .into_iter()
            .find_map(|first| Some((first, listen(first)?)))
            .expect("a free block of ports")
    });
    *first
}

fn listen(port: u16) -> Option<TcpListener> {
    TcpListener::bind(("127.0.0.1", port)).ok()
}
