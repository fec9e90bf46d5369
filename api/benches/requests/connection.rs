//! A connection of the load generator. It competes with the server for processors, so a request is
//! built once and only its key changes.

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use crate::BenchResult;
use crate::common::booking_system::{HELD_ITEM, SLOW_ITEM};
use crate::http::{header, message_length};
use crate::workload::ExpectedResponse;

const ITEM: &str = "ROOM-101";

/// The key as it is sent.
pub fn key_text(key: u64) -> String {
    format!("{key:032x}")
}

pub struct Connection {
    stream: TcpStream,
    received: Vec<u8>,
    request: Request,
    held_request: Request,
    order: Request,
}

impl Connection {
    pub async fn open(port: u16) -> BenchResult<Self> {
        let stream = TcpStream::connect(("127.0.0.1", port)).await?;
        stream.set_nodelay(true)?;
        let (request, held_request) = (Request::new(ITEM, ""), Request::new(HELD_ITEM, ""));
        Ok(Self {
            stream,
            received: Vec::with_capacity(4096),
            request,
            held_request,
            order: Request::order(),
        })
    }

    /// Claims a key for a booking that never ends.
    pub async fn hold(&mut self, key: u64) -> BenchResult<()> {
        self.held_request = Request::new(HELD_ITEM, "Prefer: respond-async\r\n");
        self.exchange(key, ExpectedResponse::Accepted).await
    }

    /// Books an item for which the booking system takes long.
    pub async fn book_slowly(&mut self, key: u64) -> BenchResult<()> {
        self.request = Request::new(SLOW_ITEM, "");
        self.exchange(key, ExpectedResponse::Created).await
    }

    /// Sends one request and checks its response.
    pub async fn exchange(&mut self, key: u64, expected: ExpectedResponse) -> BenchResult<()> {
        let request = match expected {
            ExpectedResponse::InProgress | ExpectedResponse::Accepted => &mut self.held_request,
            ExpectedResponse::Created | ExpectedResponse::Replay | ExpectedResponse::Success => {
                &mut self.request
            }
            ExpectedResponse::Ensured => &mut self.order,
        };
        self.stream.write_all(request.under(key)).await?;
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
            ExpectedResponse::Accepted => status == b"202",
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

struct Request {
    bytes: Vec<u8>,
    /// Offset of the last 16 digits of the key.
    digits_at: usize,
}

impl Request {
    fn new(item: &str, headers: &str) -> Self {
        let body = format!(r#"{{"item_code":"{item}","quantity":1,"reserved_by":"taro"}}"#);
        let before = "POST /reservations HTTP/1.1\r\nHost: 127.0.0.1\r\nIdempotency-Key: \"";
        let key = key_text(0);
        let length = body.len();
        let after = format!(
            "\"\r\nContent-Type: application/json\r\n{headers}Content-Length: \
             {length}\r\n\r\n{body}"
        );
        Self {
            bytes: [before, &key, &after].concat().into_bytes(),
            digits_at: before.len() + key.len() - 16,
        }
    }

    /// The key is the number of the order.
    fn order() -> Self {
        let body = format!(
            r#"{{"item_code":"{ITEM}","quantity":1,"reserved_by":"taro","client_reference":"{}"}}"#,
            key_text(0)
        );
        let head = "POST /reservations/ensure HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json";
        let bytes = format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).into_bytes();
        Self { digits_at: bytes.len() - r#""}"#.len() - 16, bytes }
    }

    fn under(&mut self, key: u64) -> &[u8] {
        for (place, digit) in self.bytes[self.digits_at..][..16].iter_mut().enumerate() {
            *digit = b"0123456789abcdef"[(key >> (60 - 4 * place) & 15) as usize];
        }
        &self.bytes
    }
}
