//! A booking system that responds when the test says so, and records the requests.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::AsyncWriteExt as _;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;

/// The body of a 404 that means "no such booking". The response gets the reference of its request.
pub const NO_BOOKING: &str = r#"{"reference":"REFERENCE"}"#;

/// A request that waits for its response.
pub struct Request {
    pub stream: TcpStream,
    /// The last segment of its path.
    reference: String,
}

/// Accepts one request per connection and keeps it open until the test responds.
pub struct BookingSystem {
    pub url: String,
    seen: Arc<Mutex<Vec<String>>>,
    requests: mpsc::UnboundedReceiver<Request>,
}

impl BookingSystem {
    pub async fn listen() -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (sender, requests) = mpsc::unbounded_channel();
        let all = Arc::<Mutex<Vec<String>>>::default();
        let seen = Arc::clone(&all);
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (seen, sender) = (Arc::clone(&seen), sender.clone());
                tokio::spawn(async move {
                    let Some((request, stream)) = read(stream).await else { return };
                    let path = request.split(' ').nth(1).unwrap_or_default();
                    let reference = path.rsplit('/').next().unwrap_or_default().to_owned();
                    seen.lock().unwrap().push(request);
                    let _ = sender.send(Request { stream, reference });
                });
            }
        });
        Self { url, seen: all, requests }
    }

    /// The HTTP methods of all requests so far, in order.
    pub fn methods(&self) -> Vec<String> {
        self.seen()
            .iter()
            .filter_map(|request| Some(request.split_once(' ')?.0.to_owned()))
            .collect()
    }

    /// All requests so far, with their heads and bodies.
    pub fn seen(&self) -> Vec<String> {
        self.seen.lock().unwrap().clone()
    }

    /// Waits for the next requests and gives each its response, one after the other.
    pub async fn respond(&mut self, responses: &[(u16, &str)]) {
        for (status, body) in responses {
            respond(self.next_request().await, *status, body).await;
        }
    }

    /// Waits for the next request and leaves it without a response.
    pub async fn next_request(&mut self) -> Request {
        // Long enough for a slow machine, and short enough to notice a test that hangs.
        let time_limit = Duration::from_secs(120);
        tokio::time::timeout(time_limit, self.requests.recv())
            .await
            .expect("no request arrived")
            .unwrap()
    }
}

pub async fn respond(request: Request, status: u16, body: &str) {
    respond_with_headers(request, status, "", body).await;
}

/// Each of the `headers` ends with CRLF.
pub async fn respond_with_headers(mut request: Request, status: u16, headers: &str, body: &str) {
    let body = match body {
        NO_BOOKING => &body.replace("REFERENCE", &request.reference),
        _ => body,
    };
    let head = format!(
        "HTTP/1.1 {status} Scripted\r\nContent-Type: application/json\r\nContent-Length: {}\r\n",
        body.len()
    );
    // The worker may have closed the connection.
    let _ = request
        .stream
        .write_all(format!("{head}{headers}Connection: close\r\n\r\n{body}").as_bytes())
        .await;
}

/// Reads one whole request and returns its text.
async fn read(stream: TcpStream) -> Option<(String, TcpStream)> {
    let mut stream = BufReader::new(stream);
    let (mut lines, mut length) = (Vec::new(), 0);
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await.ok().filter(|read| *read > 0)?;
        if line == "\r\n" {
            lines.push(line);
            break;
        }
        if let Some((name, value)) = line.split_once(':')
            && name.eq_ignore_ascii_case("content-length")
        {
            length = value.trim().parse().ok()?;
        }
        lines.push(line);
    }
    let mut body = vec![0; length];
    stream.read_exact(&mut body).await.ok()?;
    lines.push(String::from_utf8(body).ok()?);
    Some((lines.concat(), stream.into_inner()))
}
