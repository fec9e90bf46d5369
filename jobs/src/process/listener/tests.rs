//! The accept loop over real sockets.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a test may panic")]

use std::net::SocketAddr;
use std::sync::Arc;

use poem::web::Data;
use poem::{Route, get, handler};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::sync::Notify;
use tokio::task::JoinHandle;

use super::*;

/// No test waits this long.
const NEVER: Duration = Duration::from_secs(3600);
/// Only a failing test waits this long.
const AT_LAST: Duration = Duration::from_secs(60);
const SHORT: Duration = Duration::from_millis(400);

/// Lets a test decide how long a request runs.
#[derive(Default)]
struct Hold {
    began: Notify,
    end: Notify,
}

#[handler]
async fn held(hold: Data<&Arc<Hold>>) -> &'static str {
    hold.began.notify_one();
    hold.end.notified().await;
    "done"
}

#[handler]
fn quick() -> &'static str {
    "quick"
}

#[handler]
fn panics() -> &'static str {
    panic!("on purpose")
}

struct Server {
    address: SocketAddr,
    shutdown: CancellationToken,
    task: JoinHandle<usize>,
    hold: Arc<Hold>,
}

async fn start(limits: Limits, grace: Duration) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let shutdown = CancellationToken::new();
    let routes =
        Route::new().at("/held", get(held)).at("/quick", get(quick)).at("/panics", get(panics));
    let hold = Arc::<Hold>::default();
    let routes = routes.data(Arc::clone(&hold));
    let task = tokio::spawn(serve(listener, routes, limits, shutdown.clone(), grace));
    Server { address, shutdown, task, hold }
}

impl Server {
    async fn connect(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    /// Connects and writes without yielding to the server, which runs on the same thread. So no
    /// pause of the machine can fall between the server's `accept` and the first bytes.
    fn connect_and_write(&self, bytes: &[u8]) -> TcpStream {
        let mut stream = std::net::TcpStream::connect(self.address).unwrap();
        std::io::Write::write_all(&mut stream, bytes).unwrap();
        stream.set_nonblocking(true).unwrap();
        TcpStream::from_std(stream).unwrap()
    }
}

async fn send(stream: &mut TcpStream, path: &str) {
    stream
        .write_all(format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n").as_bytes())
        .await
        .unwrap();
}

async fn read_until(stream: &mut TcpStream, end: &str) -> String {
    let mut seen = Vec::new();
    while !String::from_utf8_lossy(&seen).contains(end) {
        let mut part = [0; 1024];
        let n = timeout(AT_LAST, stream.read(&mut part)).await.expect("a response").unwrap();
        assert!(n > 0, "closed after {:?}", String::from_utf8_lossy(&seen));
        seen.extend_from_slice(&part[..n]);
    }
    String::from_utf8_lossy(&seen).into_owned()
}

async fn closed_within(stream: &mut (impl AsyncRead + Unpin), limit: Duration) -> bool {
    timeout(limit, async { while !matches!(stream.read(&mut [0; 64]).await, Ok(0) | Err(_)) {} })
        .await
        .is_ok()
}

/// A test shortens only the limit that it is about, so no other one can close its connection.
fn endless() -> Limits {
    Limits { head_timeout: NEVER, idle_timeout: NEVER, stall_timeout: NEVER, ..Limits::default() }
}

#[tokio::test]
async fn a_connection_without_a_whole_head_is_closed() {
    let server = start(Limits { head_timeout: SHORT, ..endless() }, NEVER).await;
    let mut silent = server.connect().await;
    let mut partial = server.connect().await;
    partial.write_all(b"GET /quick HTTP/1.1\r\nHost:").await.unwrap();
    let mut preface = server.connect().await;
    preface.write_all(b"PRI * HT").await.unwrap();
    let (mut dripping, mut writer) = server.connect().await.into_split();
    let drip = tokio::spawn(async move {
        for byte in
            b"GET /quick HTTP/1.1\r\nX-Long: aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
                .iter()
                .cycle()
        {
            if writer.write_all(&[*byte]).await.is_err() {
                return;
            }
            sleep(Duration::from_millis(30)).await;
        }
    });
    assert!(closed_within(&mut silent, AT_LAST).await);
    assert!(closed_within(&mut partial, AT_LAST).await);
    assert!(closed_within(&mut preface, AT_LAST).await);
    assert!(closed_within(&mut dripping, AT_LAST).await);
    timeout(AT_LAST, drip).await.unwrap().unwrap();
}

/// A load balancer may send a request at any time within its own, shorter idle timeout.
#[tokio::test]
async fn a_kept_connection_outlives_the_time_for_a_head() {
    let server = start(Limits { head_timeout: SHORT, ..endless() }, NEVER).await;
    let mut kept = server.connect_and_write(b"GET /quick HTTP/1.1\r\nHost: localhost\r\n\r\n");
    read_until(&mut kept, "quick").await;
    assert!(!closed_within(&mut kept, SHORT * 3).await);
    send(&mut kept, "/quick").await;
    read_until(&mut kept, "quick").await;
    kept.write_all(b"GET /quick HTTP/1.1\r\nHost:").await.unwrap();
    assert!(closed_within(&mut kept, AT_LAST).await, "half a head");
}

/// A proxy often sends the body after the head, and a refusal does not wait for it. The late bytes
/// begin no other request.
#[tokio::test]
async fn a_body_that_arrives_after_the_response_leaves_the_connection_open() {
    let server = start(Limits { head_timeout: SHORT, ..endless() }, NEVER).await;
    let mut kept = server
        .connect_and_write(b"GET /quick HTTP/1.1\r\nHost: localhost\r\nContent-Length: 5\r\n\r\n");
    read_until(&mut kept, "quick").await;
    kept.write_all(b"abcde").await.unwrap();
    assert!(!closed_within(&mut kept, SHORT * 3).await);
    send(&mut kept, "/quick").await;
    read_until(&mut kept, "quick").await;
}

#[tokio::test]
async fn a_graceful_stop_waits_for_running_requests_only() {
    let server = start(endless(), NEVER).await;
    let mut idle = server.connect().await;
    send(&mut idle, "/quick").await;
    read_until(&mut idle, "quick").await;
    let mut partial = server.connect().await;
    partial.write_all(b"GET /quick HT").await.unwrap();
    let mut running = server.connect().await;
    send(&mut running, "/held").await;
    server.hold.began.notified().await;

    server.shutdown.cancel();
    assert!(closed_within(&mut idle, AT_LAST).await);
    assert!(!server.task.is_finished());
    server.hold.end.notify_one();
    let response = read_until(&mut running, "done").await;
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    assert_eq!(timeout(AT_LAST, server.task).await.unwrap().unwrap(), 0);
    assert!(TcpStream::connect(server.address).await.is_err());
}

#[tokio::test]
async fn a_request_that_outlasts_the_grace_is_cut_and_counted() {
    let server = start(endless(), Duration::from_millis(100)).await;
    let mut running = server.connect().await;
    send(&mut running, "/held").await;
    server.hold.began.notified().await;
    server.shutdown.cancel();
    assert_eq!(timeout(AT_LAST, server.task).await.unwrap().unwrap(), 1);
    assert!(closed_within(&mut running, AT_LAST).await);
}

#[tokio::test]
async fn http2_works_without_tls_and_is_closed_when_idle() {
    let server = start(Limits { idle_timeout: SHORT, ..endless() }, NEVER).await;
    let mut stream = server.connect().await;
    stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await.unwrap();
    // An empty SETTINGS frame, then HEADERS of stream 1 with END_STREAM and END_HEADERS:
    // :method GET and :scheme http from the static table, :path /quick and :authority a as
    // literals.
    stream.write_all(&[0, 0, 0, 4, 0, 0, 0, 0, 0]).await.unwrap();
    let block = [&[0x82, 0x86, 0x04, 6][..], b"/quick", &[0x01, 1], b"a"].concat();
    let length = u8::try_from(block.len()).unwrap();
    stream.write_all(&[&[0, 0, length, 1, 5, 0, 0, 0, 1][..], &block].concat()).await.unwrap();
    read_until(&mut stream, "quick").await;
    assert!(closed_within(&mut stream, AT_LAST).await);
}

#[tokio::test]
async fn a_connection_over_the_limit_waits_for_a_slot() {
    let server = start(Limits { max_connections: 1, ..endless() }, NEVER).await;
    let mut first = server.connect().await;
    send(&mut first, "/quick").await;
    read_until(&mut first, "quick").await;
    let mut second = server.connect().await;
    send(&mut second, "/quick").await;
    assert!(timeout(Duration::from_millis(200), second.read_u8()).await.is_err());
    drop(first);
    read_until(&mut second, "quick").await;
}

#[tokio::test]
async fn a_panic_ends_its_own_connection_only() {
    let server = start(endless(), NEVER).await;
    let mut other = server.connect().await;
    let mut broken = server.connect().await;
    send(&mut broken, "/panics").await;
    assert!(closed_within(&mut broken, AT_LAST).await);
    send(&mut other, "/quick").await;
    read_until(&mut other, "quick").await;
    server.shutdown.cancel();
    assert_eq!(timeout(AT_LAST, server.task).await.unwrap().unwrap(), 0);
}

/// Sends a request with these header lines and a chunked body.
async fn send_coded(server: &Server, lines: &str) -> TcpStream {
    let mut stream = server.connect().await;
    let request =
        format!("GET /quick HTTP/1.1\r\nHost: localhost\r\n{lines}\r\n1\r\n5\r\n0\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

/// RFC 9112, section 6.1
#[tokio::test]
async fn an_unsupported_transfer_coding_is_refused_and_ends_the_connection() {
    let server = start(endless(), NEVER).await;
    let lines = [
        "Transfer-Encoding: gzip, chunked\r\n",
        "Transfer-Encoding: chunked, chunked\r\n",
        "Transfer-Encoding: gzip\r\nTransfer-Encoding: chunked\r\n",
    ];
    for lines in lines {
        let mut stream = send_coded(&server, lines).await;
        let response = read_until(&mut stream, "\r\n\r\n").await;
        assert!(
            response.starts_with("HTTP/1.1 501 ")
                && response.to_lowercase().contains("connection: close"),
            "{lines}: {response}"
        );
        assert!(closed_within(&mut stream, AT_LAST).await, "{lines}");
    }
    for coding in ["chunked", "Chunked", " chunked "] {
        let mut stream = send_coded(&server, &format!("Transfer-Encoding: {coding}\r\n")).await;
        assert!(read_until(&mut stream, "quick").await.starts_with("HTTP/1.1 200 "), "{coding}");
        send(&mut stream, "/quick").await;
        read_until(&mut stream, "quick").await;
    }
}
