//! Minimal HTTP/1.1 for both ends. It merges, checks and repairs nothing, so that tests see the
//! exact bytes.

use std::io::{Error, ErrorKind, Result};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// A request or response as it was received.
#[derive(Clone, Debug)]
pub struct Message {
    pub start_line: String,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Message {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(n, _)| n.eq_ignore_ascii_case(name)).map(|(_, v)| v.as_str())
    }
}

/// A whole response.
pub fn response(status: u16, media_type: &str, headers: &[(&str, &str)], body: &[u8]) -> Vec<u8> {
    let headers: String =
        headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    let head = format!(
        "HTTP/1.1 {status} Scripted\r\nContent-Type: {media_type}\r\nContent-Length: \
         {}\r\n{headers}\r\n",
        body.len()
    );
    [head.as_bytes(), body].concat()
}

/// How to read the body of a message without a length.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum UnframedBody {
    Empty,
    UntilClose,
    NeverAny,
}

/// A connection and the bytes that were read ahead.
pub struct HttpConnection {
    pub stream: TcpStream,
    buffer: Vec<u8>,
}

impl HttpConnection {
    pub fn new(stream: TcpStream) -> Self {
        // Some tests send a message in small pieces. Each piece must leave immediately.
        let _ = stream.set_nodelay(true);
        Self { stream, buffer: Vec::new() }
    }

    pub async fn connect(port: u16) -> Result<Self> {
        Ok(Self::new(TcpStream::connect(("127.0.0.1", port)).await?))
    }

    pub async fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.stream.write_all(bytes).await
    }

    /// Reads the next message and skips interim responses (1xx).
    pub async fn read(&mut self, unframed: UnframedBody) -> Result<Message> {
        let (start_line, headers) = loop {
            let head = self.take_until(b"\r\n\r\n").await?;
            let head = String::from_utf8_lossy(&head).into_owned();
            let mut lines = head.split("\r\n");
            let start_line = lines.next().unwrap_or_default().to_owned();
            if start_line.starts_with("HTTP/1.1 1") {
                continue;
            }
            let headers = lines
                .filter_map(|l| l.split_once(':'))
                .map(|(n, v)| (n.to_owned(), v.trim().to_owned()))
                .collect();
            break (start_line, headers);
        };
        let mut message = Message { start_line, headers, body: Vec::new() };
        let without_body = [" 204", " 304"]
            .iter()
            .any(|s| message.start_line.starts_with("HTTP/") && message.start_line.contains(s));
        if unframed == UnframedBody::NeverAny || without_body {
            return Ok(message);
        }
        if message.header("transfer-encoding").is_some_and(|v| v.contains("chunked")) {
            message.body = self.take_chunks().await?;
        } else if let Some(length) = message.header("content-length") {
            let length = length.parse().map_err(|_| broken("Content-Length is not a number"))?;
            message.body = self.take(length).await?;
        } else if unframed == UnframedBody::UntilClose {
            while self.more().await.is_ok() {}
            message.body = std::mem::take(&mut self.buffer);
        }
        Ok(message)
    }

    async fn more(&mut self) -> Result<()> {
        match self.stream.read_buf(&mut self.buffer).await? {
            0 => Err(broken("closed before the end of a message")),
            _ => Ok(()),
        }
    }

    async fn take(&mut self, length: usize) -> Result<Vec<u8>> {
        while self.buffer.len() < length {
            self.more().await?;
        }
        let rest = self.buffer.split_off(length);
        Ok(std::mem::replace(&mut self.buffer, rest))
    }

    /// Returns the bytes before the mark and drops the mark.
    async fn take_until(&mut self, mark: &[u8]) -> Result<Vec<u8>> {
        loop {
            if let Some(at) = self.buffer.windows(mark.len()).position(|w| w == mark) {
                let taken = self.take(at).await?;
                self.take(mark.len()).await?;
                return Ok(taken);
            }
            self.more().await?;
        }
    }

    async fn take_chunks(&mut self) -> Result<Vec<u8>> {
        let mut body = Vec::new();
        loop {
            let line = self.take_until(b"\r\n").await?;
            let size = String::from_utf8_lossy(&line);
            let size = usize::from_str_radix(size.split(';').next().unwrap_or_default().trim(), 16)
                .map_err(|_| broken("invalid chunk size"))?;
            if size == 0 {
                // An empty line ends the trailers, even if there are none.
                while !self.take_until(b"\r\n").await?.is_empty() {}
                return Ok(body);
            }
            body.extend(self.take(size).await?);
            self.take(2).await?;
        }
    }
}

fn broken(why: &str) -> Error {
    Error::new(ErrorKind::UnexpectedEof, why)
}
