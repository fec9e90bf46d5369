//! A connection of the load generator, which checks each response.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::common::booking_system::{HELD_ITEM, SLOW_ITEM};
use crate::http::{header, message_length};
use crate::workload::{ExpectedResponse, new_key};
use crate::{BenchResult, request};

const RESPOND_ASYNC: (&str, &str) = ("Prefer", "respond-async");

pub struct Connection {
    stream: TcpStream,
    received: Vec<u8>,
    /// The `Location` and the `ETag` of each reservation that a later request may use.
    booked: Vec<[String; 2]>,
}

impl Connection {
    pub async fn open(port: u16) -> BenchResult<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.set_nodelay(true)?;
        Ok(Self { stream, received: Vec::with_capacity(4096), booked: Vec::new() })
    }

    /// Claims a key for a booking that never ends.
    pub async fn hold(&mut self, key: u64) -> BenchResult<()> {
        self.exchange(key, ExpectedResponse::Accepted).await
    }

    /// Books an item for which the booking system takes long.
    pub async fn book_slowly(&mut self, key: u64) -> BenchResult<()> {
        self.send(&request::create(key, SLOW_ITEM, &[]), ExpectedResponse::Created).await
    }

    /// Books a reservation for one later change or cancellation.
    pub async fn book_for_later(&mut self) -> BenchResult<()> {
        self.exchange(new_key(), ExpectedResponse::Created).await?;
        let value = |name| header(&self.received, name).map(String::from_utf8_lossy);
        self.booked.push(["location", "etag"].map(|name| value(name).unwrap_or_default().into()));
        Ok(())
    }

    pub fn has_reservations(&self) -> bool {
        !self.booked.is_empty()
    }

    /// Sends one request and checks its response.
    pub async fn exchange(&mut self, key: u64, expected: ExpectedResponse) -> BenchResult<()> {
        let mut booked = || self.booked.pop().ok_or("no reservation is left");
        let request = match expected {
            ExpectedResponse::InProgress => request::create(key, HELD_ITEM, &[]),
            ExpectedResponse::Accepted => request::create(key, HELD_ITEM, &[RESPOND_ASYNC]),
            ExpectedResponse::Created | ExpectedResponse::Replay | ExpectedResponse::Success => {
                request::create(key, request::ITEM, &[])
            }
            ExpectedResponse::Ensured => request::ensure(key, &[]),
            ExpectedResponse::HandedOver => request::ensure(key, &[RESPOND_ASYNC]),
            ExpectedResponse::Changed => {
                let [location, etag] = booked()?;
                request::change(key, &location, &etag)
            }
            ExpectedResponse::Cancelled => request::cancel(&booked()?[0]),
            ExpectedResponse::Listed => request::list(),
        };
        self.send(&request, expected).await
    }

    async fn send(&mut self, request: &str, expected: ExpectedResponse) -> BenchResult<()> {
        self.stream.write_all(request.as_bytes()).await?;
        self.received.clear();
        while message_length(&self.received).is_none() {
            if self.stream.read_buf(&mut self.received).await? == 0 {
                return Err("the connection was closed before the response was complete".into());
            }
        }
        let status = self.received.get(9..12).unwrap_or_default();
        let is_replay = || header(&self.received, "idempotent-replayed") == Some(b"true");
        let as_expected = match expected {
            ExpectedResponse::Created | ExpectedResponse::Ensured => {
                status == b"201" && !is_replay()
            }
            ExpectedResponse::Replay => status == b"201" && is_replay(),
            ExpectedResponse::InProgress => status == b"409",
            ExpectedResponse::Accepted | ExpectedResponse::HandedOver => status == b"202",
            ExpectedResponse::Changed | ExpectedResponse::Listed => status == b"200",
            ExpectedResponse::Cancelled => status == b"204",
            ExpectedResponse::Success => status == b"200" || status == b"201",
        };
        if as_expected { Ok(()) } else { Err(unexpected(expected, &self.received).into()) }
    }
}

fn unexpected(expected: ExpectedResponse, response: &[u8]) -> String {
    let text = String::from_utf8_lossy(response);
    let (head, body) = text.split_once("\r\n\r\n").unwrap_or((&text, ""));
    let replay = if header(response, "idempotent-replayed").is_some() { " (a replay)" } else { "" };
    format!("expected {expected:?}, got {}{replay} {body}", head.lines().next().unwrap_or_default())
}
