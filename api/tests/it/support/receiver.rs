//! The receiver of a webhook. It verifies signatures with the public library, and misbehaves as the
//! test says.

use crate::common::mock;
use crate::common::ports::free_port;
use crate::common::wire::{HttpConnection, Message, UnframedBody};
use reqwest::header::{HeaderMap, HeaderName};
use serde_json::Value;
use standardwebhooks::Webhook;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, OnceLock};
use tokio::sync::Semaphore;

const FORGED: &str = "400 Bad Signature";
const WORKERS: usize = 100_000;

/// How a receiver treats one request.
#[derive(Clone, Copy, Debug)]
pub enum ReceiverAction {
    /// A status, and further lines of the head.
    Say(&'static str),
    /// 200, with a body that arrives after the head.
    Body,
    /// A status, and a body that never comes.
    Stall(&'static str),
    /// Breaks the connection.
    Drop,
    /// Never answers.
    Hang,
}

/// Answers on loopback, and keeps what it saw. Clones share it.
#[derive(Clone)]
pub struct Receiver(Arc<Inner>);

struct Inner {
    port: u16,
    behave: Box<dyn Fn(usize) -> ReceiverAction + Send + Sync>,
    secret: OnceLock<Webhook>,
    /// Each request, and the status of its answer.
    seen: Mutex<Vec<(Message, &'static str)>>,
    /// Calls that the sender has given up.
    given_up: AtomicUsize,
    connections: AtomicUsize,
    most_open: AtomicUsize,
    stalls: Mutex<Vec<std::time::Duration>>,
    /// Each open connection holds a permit.
    workers: Semaphore,
    server: mock::Server,
}

impl Receiver {
    /// `behave` gets the number of the request, from 0.
    pub async fn start(behave: impl Fn(usize) -> ReceiverAction + Send + Sync + 'static) -> Self {
        let receiver = Self(Arc::new(Inner {
            port: free_port(),
            behave: Box::new(behave),
            secret: OnceLock::new(),
            seen: Mutex::default(),
            given_up: AtomicUsize::new(0),
            connections: AtomicUsize::new(0),
            most_open: AtomicUsize::new(0),
            stalls: Mutex::default(),
            workers: Semaphore::new(WORKERS),
            server: mock::Server::default(),
        }));
        receiver.open().await;
        receiver
    }

    pub async fn open(&self) {
        self.0.server.open(self.0.port, self, Self::serve).await;
    }

    /// Cuts open connections and refuses new ones.
    pub async fn close(&self) {
        self.0.server.close().await;
    }

    /// Serves one connection at a time, until the sender closes it.
    pub fn keep_one_worker(&self) {
        self.0.workers.forget_permits(WORKERS - 1);
    }

    async fn serve(self, mut wire: HttpConnection) {
        self.0.connections.fetch_add(1, Ordering::Relaxed);
        let _worker = self.0.workers.acquire().await;
        self.0.most_open.fetch_max(WORKERS - self.0.workers.available_permits(), Ordering::Relaxed);
        while let Ok(request) = wire.read(UnframedBody::Empty).await {
            let then = {
                let mut seen = self.0.seen.lock().unwrap();
                let then = if self.is_forged(&request) {
                    ReceiverAction::Say(FORGED)
                } else {
                    (self.0.behave)(seen.len())
                };
                seen.push((
                    request,
                    if let ReceiverAction::Say(status) = then { status } else { "" },
                ));
                then
            };
            match then {
                ReceiverAction::Say(head) => {
                    _ = wire
                        .write(format!("HTTP/1.1 {head}\r\nContent-Length: 0\r\n\r\n").as_bytes())
                        .await
                }
                ReceiverAction::Body => {
                    _ = wire.write(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n").await;
                    tokio::time::sleep(std::time::Duration::from_millis(5)).await;
                    _ = wire.write(b"ok").await;
                }
                ReceiverAction::Stall(head) => {
                    let head = format!("HTTP/1.1 {head}\r\nContent-Length: 2\r\n\r\n");
                    let began = std::time::Instant::now();
                    _ = wire.write(head.as_bytes()).await;
                    _ = wire.read(UnframedBody::Empty).await;
                    self.0.stalls.lock().unwrap().push(began.elapsed());
                    return;
                }
                ReceiverAction::Drop => return,
                ReceiverAction::Hang => {
                    let _ = wire.read(UnframedBody::Empty).await;
                    self.0.given_up.fetch_add(1, Ordering::Relaxed);
                    return;
                }
            }
        }
    }

    /// From now on, only requests with a valid signature are accepted.
    pub fn verify_with(&self, secret: &str) {
        assert!(self.0.secret.set(Webhook::new(secret).unwrap()).is_ok(), "it has a secret");
    }

    fn is_forged(&self, request: &Message) -> bool {
        let header = |(name, value): &(String, String)| {
            Some((name.parse::<HeaderName>().ok()?, value.parse().ok()?))
        };
        let headers: HeaderMap = request.headers.iter().filter_map(header).collect();
        self.0.secret.get().is_some_and(|secret| secret.verify(&request.body, &headers).is_err())
    }

    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}/hook", self.0.port)
    }

    pub fn requests(&self) -> Vec<Message> {
        self.0.seen.lock().unwrap().iter().map(|(request, _)| request.clone()).collect()
    }

    /// The `webhook-id` and the body of what it accepted, in this order.
    pub fn accepted(&self) -> Vec<(String, Value)> {
        let seen = self.0.seen.lock().unwrap();
        let accepted = seen.iter().filter(|(_, status)| status.starts_with('2'));
        accepted
            .map(|(request, _)| {
                (
                    request.header("webhook-id").unwrap().to_owned(),
                    serde_json::from_slice(&request.body).unwrap(),
                )
            })
            .collect()
    }

    pub fn accepted_ids(&self) -> BTreeSet<String> {
        let seen = self.0.seen.lock().unwrap();
        seen.iter()
            .filter(|(_, status)| status.starts_with('2'))
            .filter_map(|(request, _)| Some(request.header("webhook-id")?.to_owned()))
            .collect()
    }

    pub fn connections(&self) -> usize {
        self.0.connections.load(Ordering::Relaxed)
    }

    /// How long the sender has waited for each body that never came.
    pub fn stalls(&self) -> Vec<std::time::Duration> {
        self.0.stalls.lock().unwrap().clone()
    }

    /// The most connections that were open at the same time.
    pub fn most_open(&self) -> usize {
        self.0.most_open.load(Ordering::Relaxed)
    }

    /// The number of requests whose signature was wrong.
    pub fn forged(&self) -> usize {
        self.0.seen.lock().unwrap().iter().filter(|(_, status)| *status == FORGED).count()
    }

    /// The number of calls that the sender has given up.
    pub fn given_up(&self) -> usize {
        self.0.given_up.load(Ordering::Relaxed)
    }
}
