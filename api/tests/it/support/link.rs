//! A proxy between the service and PostgreSQL that can also lose exactly one acknowledgement.
//!
//! This takes some knowledge of PostgreSQL's protocol. Counting packets is not enough: sqlx
//! prepares a statement once per connection and then executes it by name.

use super::wait::eventually;
use crate::common::proxy::{Disturbance, Proxy, ProxyAction};
use std::collections::HashMap;
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

pub struct Link {
    proxy: Proxy,
    losses: Arc<Losses>,
}

#[derive(Default)]
struct Losses {
    /// The number of writes to acknowledge before one acknowledgement is lost. `None` loses none.
    writes_before: Mutex<Option<usize>>,
    count: AtomicUsize,
}

impl Deref for Link {
    type Target = Proxy;

    fn deref(&self) -> &Proxy {
        &self.proxy
    }
}

impl Link {
    pub async fn to(server: String) -> Self {
        let losses = Arc::<Losses>::default();
        let for_each = Arc::clone(&losses);
        let proxy = Proxy::inspected(server, move || {
            let mut session = Session::new(Arc::clone(&for_each));
            Box::new(move |is_request: bool, piece: &[u8]| session.inspect(is_request, piece))
        });
        Self { proxy: proxy.await, losses }
    }

    /// Sends new connections to this server and cuts open ones.
    pub fn redirect_to(&self, server: String) {
        self.redirect_new_connections_to(server);
        self.cut();
    }

    /// Holds all traffic in both directions until [`Self::resume`].
    pub fn hold(&self) {
        self.set(Disturbance::Hold);
    }

    pub fn resume(&self) {
        self.set(Disturbance::None);
    }

    /// Lets `writes_before` more writes pass. The server then commits one more, but the proxy drops
    /// its acknowledgement and the connection.
    pub fn lose_acknowledgement_after(&self, writes_before: usize) {
        *self.losses.writes_before.lock().unwrap() = Some(writes_before);
    }

    /// Waits until the acknowledgement is lost.
    pub async fn wait_for_lost_acknowledgement(&self) {
        eventually("an acknowledgement is lost", async || {
            (self.losses.count.load(Ordering::SeqCst) > 0).then_some(())
        })
        .await;
    }
}

/// One connection to PostgreSQL.
struct Session {
    losses: Arc<Losses>,
    requests: Vec<u8>,
    responses: Vec<u8>,
    /// The first request has no type byte.
    typed: usize,
    /// Whether each prepared statement writes.
    writing: HashMap<Vec<u8>, bool>,
    bound_writes: bool,
    loses: bool,
}

impl Session {
    fn new(losses: Arc<Losses>) -> Self {
        Self {
            losses,
            requests: Vec::new(),
            responses: Vec::new(),
            typed: 0,
            writing: HashMap::new(),
            bound_writes: false,
            loses: false,
        }
    }

    fn inspect(&mut self, is_request: bool, piece: &[u8]) -> ProxyAction {
        if is_request {
            self.requests.extend(piece);
            while let Some(message) = next_message(&mut self.requests, self.typed) {
                self.typed = 1;
                self.loses |= self.writes(&message) && self.losses.take();
            }
            return ProxyAction::Pass;
        }
        self.responses.extend(piece);
        while let Some(message) = next_message(&mut self.responses, 1) {
            // ReadyForQuery: the statement is committed.
            if self.loses && message[0] == b'Z' {
                self.losses.count.fetch_add(1, Ordering::SeqCst);
                return ProxyAction::Cut;
            }
        }
        if self.loses { ProxyAction::Lose } else { ProxyAction::Pass }
    }

    /// Whether this message makes the server write.
    fn writes(&mut self, message: &[u8]) -> bool {
        let mut texts = message.get(5..).unwrap_or_default().split(|b| *b == 0);
        let mut text = || texts.next().unwrap_or_default().to_vec();
        match message[0] {
            b'Q' => is_write(&text()),
            b'P' => {
                let (name, sql) = (text(), text());
                self.writing.insert(name, is_write(&sql));
                false
            }
            b'B' => {
                let (_portal, name) = (text(), text());
                self.bound_writes = self.writing.get(&name).copied().unwrap_or_default();
                false
            }
            b'E' => self.bound_writes,
            _ => false,
        }
    }
}

impl Losses {
    /// Whether the acknowledgement of this write is to be lost.
    fn take(&self) -> bool {
        let mut writes_before = self.writes_before.lock().unwrap();
        let loses = *writes_before == Some(0);
        *writes_before = writes_before.and_then(|writes| writes.checked_sub(1));
        loses
    }
}

/// Removes one complete message from the buffer. `typed` is 1 if a type byte precedes the length,
/// else 0.
fn next_message(buffer: &mut Vec<u8>, typed: usize) -> Option<Vec<u8>> {
    let length = buffer.get(typed..typed + 4)?;
    let length = u32::from_be_bytes(length.try_into().ok()?) as usize + typed;
    (buffer.len() >= length).then(|| buffer.drain(..length).collect())
}

fn is_write(sql: &[u8]) -> bool {
    let sql = String::from_utf8_lossy(sql).to_uppercase();
    // COMMIT counts as a write, because the writes of a transaction take effect there.
    ["INSERT", "UPDATE", "DELETE"].iter().any(|verb| sql.contains(&format!("{verb} ")))
        || sql.trim_start().starts_with("COMMIT")
}
