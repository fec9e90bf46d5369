//! An HTTP/1.1 caller that writes each request byte by byte and records each response in the
//! ledger.

use super::ledger::Ledger;
use super::service::Service;
use super::upstream::Upstream;
use super::wait::{TIMEOUT, eventually};
use crate::common::reply::Reply;
use crate::common::wire::{HttpConnection, UnframedBody};
use serde_json::Value;
use std::future::IntoFuture;
use std::io::{Error, ErrorKind, Result};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Instant;
use tokio::task::JoinHandle;

/// A request to send. Its header lines are sent in the order in which they were added, unchecked,
/// duplicates included.
#[derive(Clone)]
pub struct Request {
    port: u16,
    ledger: Arc<Ledger>,
    tokens: Vec<(String, String)>,
    method: String,
    target: String,
    headers: Vec<(String, Vec<u8>)>,
    token: Option<String>,
    key: Option<String>,
    body: Option<Vec<u8>>,
    watched: bool,
}

impl Service {
    pub fn request(&self, method: &str, target: &str) -> Request {
        let tokens = self.tokens();
        Request {
            port: self.port(),
            ledger: Arc::clone(self.ledger()),
            token: tokens.first().map(|(token, _)| token.clone()),
            tokens,
            method: method.to_owned(),
            target: target.to_owned(),
            headers: Vec::new(),
            key: None,
            body: None,
            watched: true,
        }
    }

    pub fn get(&self, target: &str) -> Request {
        self.request("GET", target)
    }

    pub fn post(&self, key: &str, body: &Value) -> Request {
        self.request("POST", "/reservations").key(key).json(body)
    }

    pub fn patch(&self, id: &str, key: &str, etag: &str, body: &Value) -> Request {
        self.request("PATCH", &format!("/reservations/{id}"))
            .key(key)
            .header("If-Match", etag)
            .json(body)
    }

    pub fn delete(&self, id: &str) -> Request {
        self.request("DELETE", &format!("/reservations/{id}"))
    }

    pub fn reservation(&self, id: &str) -> Request {
        self.get(&format!("/reservations/{id}"))
    }

    /// The record of a key, or `None` if the service does not know the key.
    pub async fn key_record(&self, key: &str) -> Option<Value> {
        let reply = self.get(&format!("/idempotency-keys/{key}?operation=createReservation")).await;
        match reply.status {
            404 => None,
            200 => Some(reply.json()),
            _ => panic!("unexpected response to a read of the key: {reply:?}"),
        }
    }

    pub async fn key_state(&self, key: &str) -> Option<String> {
        self.key_record(key)
            .await
            .map(|record| record["state"].as_str().unwrap_or_default().to_owned())
    }

    pub async fn wait_for_state(&self, key: &str, state: &str) {
        eventually(&format!("the key is {state}"), async || {
            (self.key_state(key).await? == state).then_some(())
        })
        .await;
    }

    /// Waits until `/health/ready` returns this status.
    pub async fn wait_for_readiness(&self, status: u16) {
        eventually("the readiness changes", async || {
            let reply = self.get("/health/ready").attempt().await.ok()?;
            (reply.status == status).then_some(())
        })
        .await;
    }

    /// Retries as a client should, until a response is final.
    pub async fn settle(&self, key: &str, body: &Value) -> Reply {
        self.post(key, body).until_final().await
    }

    /// Retries until the call has arrived at the booking system, and returns the last request. With
    /// a short lease or timeout, an attempt may end before its call. The booking system must delay
    /// its response, with a `Barrier` for example.
    pub async fn post_until_sent(
        &self,
        upstream: &Upstream,
        key: &str,
        body: &Value,
    ) -> JoinHandle<Reply> {
        let mut request = self.post(key, body).in_flight();
        eventually("a POST arrives at the booking system", async || {
            let has_ended = request.is_finished();
            if !upstream.posts(body).is_empty() {
                return Some(());
            }
            if has_ended {
                let reply = (&mut request).await.unwrap();
                assert!(matches!(reply.status, 409 | 503), "{reply:?}");
                request = self.post(key, body).in_flight();
            }
            None
        })
        .await;
        request
    }

    /// The text of `/metrics`, once it has the gauges of the database. A scrape does not wait long
    /// for them.
    pub async fn metrics(&self) -> String {
        eventually("a scrape reads the database", async || {
            Some(self.get("/metrics").await.text())
                .filter(|it| it.contains("reservation_api_keys{"))
        })
        .await
    }
}

impl Request {
    pub fn header(mut self, name: &str, value: impl AsRef<[u8]>) -> Self {
        self.headers.push((name.to_owned(), value.as_ref().to_vec()));
        self
    }

    /// Adds the key as a quoted string. The ledger compares all final responses under one key.
    pub fn key(mut self, key: &str) -> Self {
        self.key = Some(key.to_owned());
        self.header(
            "Idempotency-Key",
            format!("\"{}\"", key.replace('\\', "\\\\").replace('"', "\\\"")),
        )
    }

    /// Sends exactly these bytes as the `Idempotency-Key` header.
    pub fn raw_key(self, value: impl AsRef<[u8]>) -> Self {
        self.header("Idempotency-Key", value)
    }

    pub fn prefer(self, preference: &str) -> Self {
        self.header("Prefer", preference)
    }

    pub fn json(self, body: &Value) -> Self {
        self.body(body.to_string())
    }

    /// Sends these bytes as `application/json`.
    pub fn body(self, body: impl AsRef<[u8]>) -> Self {
        self.header("Content-Type", "application/json").bytes(body)
    }

    /// Sends these bytes without a `Content-Type`.
    pub fn bytes(mut self, body: impl AsRef<[u8]>) -> Self {
        self.body = Some(body.as_ref().to_vec());
        self
    }

    /// Sends the request to this port instead, for example to a proxy.
    pub fn via_port(mut self, port: u16) -> Self {
        self.port = port;
        self
    }

    pub fn token(mut self, token: &str) -> Self {
        self.token = Some(token.to_owned());
        self
    }

    pub fn no_token(mut self) -> Self {
        self.token = None;
        self
    }

    /// Skips the ledger's check of the response.
    pub fn unchecked(mut self) -> Self {
        self.watched = false;
        self
    }

    /// Sends the request in the background.
    pub fn in_flight(self) -> JoinHandle<Reply> {
        tokio::spawn(self.into_future())
    }

    /// Sends a duplicate of a running request that waits for up to a minute. Returns when the
    /// service has found the key in progress for a second duplicate, which arrived later.
    pub async fn waiting_in_flight(self) -> JoinHandle<Reply> {
        let waiter = self.clone().prefer("wait=60");
        let wire = waiter.send().await.expect("a connection");
        self.await.expect_problem(409, "key-in-progress");
        tokio::spawn(async move { waiter.receive(wire).await.expect("a response") })
    }

    /// The bytes of the request.
    pub fn encoded(&self) -> Vec<u8> {
        let has = |name: &str| self.headers.iter().any(|(n, _)| n.eq_ignore_ascii_case(name));
        let mut bytes = format!("{} {} HTTP/1.1\r\n", self.method, self.target).into_bytes();
        let mut line = |name: &str, value: &[u8]| {
            bytes.extend_from_slice(name.as_bytes());
            bytes.extend_from_slice(b": ");
            bytes.extend_from_slice(value);
            bytes.extend_from_slice(b"\r\n");
        };
        if !has("Host") {
            line("Host", format!("127.0.0.1:{}", self.port).as_bytes());
        }
        if let Some(token) = self.token.as_ref().filter(|_| !has("Authorization")) {
            line("Authorization", format!("Bearer {token}").as_bytes());
        }
        if let Some(body) =
            self.body.as_ref().filter(|_| !has("Content-Length") && !has("Transfer-Encoding"))
        {
            line("Content-Length", body.len().to_string().as_bytes());
        }
        if !has("Connection") {
            line("Connection", b"close");
        }
        for (name, value) in &self.headers {
            line(name, value);
        }
        bytes.extend_from_slice(b"\r\n");
        bytes.extend_from_slice(self.body.as_deref().unwrap_or_default());
        bytes
    }

    /// Sends the request on a new connection and hands the connection to the test.
    pub async fn send(&self) -> Result<HttpConnection> {
        if let Some(key) = &self.key {
            self.ledger.record_request(
                &self.account(),
                &self.operation(),
                key,
                self.body.as_deref().unwrap_or_default(),
            );
        }
        let mut wire = HttpConnection::connect(self.port).await?;
        // The server may refuse the request and close before all of it is written. The response
        // decides, so ignore write errors.
        let _ = wire.write(&self.encoded()).await;
        Ok(wire)
    }

    /// The response, or the error that broke the connection.
    pub async fn attempt(self) -> Result<Reply> {
        let wire = tokio::time::timeout(2 * TIMEOUT, self.send())
            .await
            .map_err(|_| Error::new(ErrorKind::TimedOut, "the request was not read"))??;
        self.receive(wire).await
    }

    /// Reads the response from the connection that [`Request::send`] has returned.
    pub async fn receive(self, mut wire: HttpConnection) -> Result<Reply> {
        let unframed =
            if self.method == "HEAD" { UnframedBody::NeverAny } else { UnframedBody::UntilClose };
        let message = tokio::time::timeout(2 * TIMEOUT, wire.read(unframed))
            .await
            .map_err(|_| Error::new(ErrorKind::TimedOut, "no response"))??;
        let reply = Reply::new(message);
        if self.watched {
            self.ledger.check_response(&self.method, &self.target, &reply);
        }
        if let Some(key) = &self.key {
            self.ledger.record_response(&self.account(), &self.operation(), key, &reply);
        }
        Ok(reply)
    }

    /// Retries until a response is final.
    pub async fn until_final(self) -> Reply {
        let end = Instant::now() + TIMEOUT;
        loop {
            let reply = self.clone().attempt().await;
            let reply = match reply {
                Ok(reply) if reply.is_final() => return reply,
                Ok(reply) => {
                    assert!(
                        matches!(reply.status, 202 | 409 | 503),
                        "unexpected response to a retry: {reply:?}"
                    );
                    format!("{reply:?}")
                }
                Err(error) => error.to_string(),
            };
            assert!(Instant::now() < end, "no final response; the last one is {reply}");
            tokio::time::sleep(std::time::Duration::from_millis(250)).await;
        }
    }

    fn account(&self) -> String {
        let account = self
            .tokens
            .iter()
            .find(|(token, _)| Some(token) == self.token.as_ref())
            .map(|(_, account)| account.clone());
        account.unwrap_or_else(|| self.token.clone().unwrap_or_default())
    }

    fn operation(&self) -> String {
        format!("{} {}", self.method, self.target)
    }
}

impl IntoFuture for Request {
    type Output = Reply;
    type IntoFuture = Pin<Box<dyn Future<Output = Reply> + Send>>;

    /// The response. Panics if the connection breaks.
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let operation = self.operation();
            self.attempt().await.unwrap_or_else(|error| panic!("{operation}: {error}"))
        })
    }
}
