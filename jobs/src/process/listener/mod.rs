//! The accept loop. It serves an endpoint over HTTP/1.1 and HTTP/2 without TLS, and closes idle
//! connections.
//!
//! poem's own server has no timeout for request heads. Connections that send nothing, or half a
//! head, would stay open and delay every graceful stop. Here each connection has a task that closes
//! it when it is idle, and a stop waits only for requests that are running. hyper's own timeout for
//! heads would also close a connection that waits for its next request.

mod activity;
mod unread_body;

use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use hyper::body::Incoming;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::server::conn::auto;
use poem::endpoint::BoxEndpoint;
use poem::http::uri::Scheme;
use poem::http::{StatusCode, header};
use poem::web::{LocalAddr, RemoteAddr};
use poem::{Endpoint, EndpointExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::io::InspectReader;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use activity::ConnectionActivity;
use unread_body::UnreadBody;

/// How long a connection may stay open while it closes and no request is running.
const LINGER: Duration = Duration::from_millis(500);
/// Pause after an accept that failed because the process has no file descriptors or memory left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);
const H2_PING_EVERY: Duration = Duration::from_secs(20);
const H2_PING_TIMEOUT: Duration = Duration::from_secs(10);
const H2_MAX_STREAMS: u32 = 256;
const H2_MAX_HEAD_BYTES: u32 = 64 * 1024;

#[derive(Debug, Clone)]
pub struct Limits {
    /// Time for a whole request head to arrive, and for the first byte of a new connection.
    pub head_timeout: Duration,
    /// How long a connection may wait for its next request.
    pub idle_timeout: Duration,
    /// A connection is closed if its caller takes no byte of a response for this time.
    pub stall_timeout: Duration,
    /// Connections beyond this number wait in the backlog of the operating system.
    pub max_connections: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            head_timeout: Duration::from_secs(10),
            // Load balancers keep idle connections for 60 s. If we closed first, a request could
            // meet the closing.
            idle_timeout: Duration::from_secs(75),
            stall_timeout: Duration::from_secs(60),
            max_connections: 10_000,
        }
    }
}

/// Closes the connection of a request without sending another byte. Every request has it in its
/// extensions.
#[derive(Debug, Clone)]
pub struct ConnectionCutter(CancellationToken);

impl ConnectionCutter {
    /// Never returns: closing the connection drops the future that awaits this.
    pub async fn cut(&self) -> ! {
        self.0.cancel();
        std::future::pending().await
    }
}

/// Serves `endpoint` until `shutdown`. After that it accepts no new connections, closes idle ones,
/// and lets running requests finish for at most `grace`. Returns the number of connections that it
/// had to cut after `grace`.
///
/// A panic in a handler ends only its own connection, or on HTTP/2 its own stream.
pub fn serve(
    listener: TcpListener,
    endpoint: impl Endpoint + 'static,
    limits: Limits,
    shutdown: CancellationToken,
    grace: Duration,
) -> impl Future<Output = usize> {
    // With one type for all endpoints, the code of HTTP is compiled once.
    run_accept_loop(listener, endpoint.map_to_response().boxed(), limits, shutdown, grace)
}

async fn run_accept_loop(
    listener: TcpListener,
    endpoint: BoxEndpoint<'static>,
    limits: Limits,
    shutdown: CancellationToken,
    grace: Duration,
) -> usize {
    let endpoint = Arc::new(endpoint);
    let slots = Arc::new(Semaphore::new(limits.max_connections));
    let connections = TaskTracker::new();
    let cut_all = CancellationToken::new();

    loop {
        let (slot, accepted) = tokio::select! {
            biased;
            () = shutdown.cancelled() => break,
            // Waiting for a slot first means that a connection over the limit uses no file
            // descriptor.
            accepted = async {
                (Arc::clone(&slots).acquire_owned().await, listener.accept().await)
            } => accepted,
        };
        let (stream, remote) = match accepted {
            Ok(accepted) => accepted,
            Err(error) if concerns_one_connection(&error) => continue,
            Err(error) => {
                tracing::warn!(%error, "cannot accept connections; trying again in 100 ms");
                sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        let connection = Connection {
            endpoint: Arc::clone(&endpoint),
            remote: RemoteAddr(remote.into()),
            limits: limits.clone(),
            shutdown: shutdown.clone(),
            cut: cut_all.child_token(),
        };
        connections.spawn(async move {
            connection.run(stream).await;
            drop(slot);
        });
    }

    drop(listener);
    connections.close();
    if timeout(grace, connections.wait()).await.is_ok() {
        return 0;
    }
    let cut = connections.len();
    cut_all.cancel();
    connections.wait().await;
    cut
}

/// These errors mean that one connection broke before it was accepted. The next one can be accepted
/// immediately.
fn concerns_one_connection(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::ConnectionAborted
            | io::ErrorKind::ConnectionReset
            | io::ErrorKind::ConnectionRefused
    )
}

struct Connection {
    endpoint: Arc<BoxEndpoint<'static>>,
    remote: RemoteAddr,
    limits: Limits,
    shutdown: CancellationToken,
    cut: CancellationToken,
}

impl Connection {
    async fn run(self, stream: TcpStream) {
        // Without this option, small responses wait for the caller's delayed acknowledgement.
        let _ = stream.set_nodelay(true);
        let Ok(local) = stream.local_addr() else { return };
        let local = LocalAddr(local.into());
        let activity = Arc::new(ConnectionActivity::new());

        let service = hyper::service::service_fn(|mut request: hyper::Request<Incoming>| {
            let running = activity.request_begins(request.version());
            let endpoint = Arc::clone(&self.endpoint);
            let coding_known = is_chunked_once_or_plain(&request);
            request.extensions_mut().insert(ConnectionCutter(self.cut.clone()));
            let mut request =
                poem::Request::from((request, local.clone(), self.remote.clone(), Scheme::HTTP));
            let body = if coding_known {
                UnreadBody::of(&mut request, activity.body_begins())
            } else {
                None
            };
            // On the heap, because hyper would copy this large future twice.
            Box::pin(async move {
                let response = if coding_known {
                    endpoint.get_response(request).await
                } else {
                    unknown_transfer_coding()
                };
                if let Some(body) = body {
                    body.discard();
                }
                let response: hyper::Response<_> = response.into();
                Ok::<_, !>(response.map(|body| running.response_begins(body)))
            })
        });
        let received = Arc::clone(&activity);
        let stream =
            InspectReader::new(stream, move |bytes: &[u8]| received.on_bytes_received(bytes));
        let builder = http_connection_builder();
        let mut http = pin!(builder.serve_connection(TokioIo::new(stream), service));
        let mut closing = false;
        let mut timer = pin!(sleep(self.limits.head_timeout));
        loop {
            let idle = poll_fn(|context| {
                let left = self.time_left(&activity, closing);
                if left.is_zero() {
                    return Poll::Ready(());
                }
                // The first byte of a head brings the end forward. If the timer never runs for
                // longer than a head may take, it need not be set again for each request, which
                // would wake another thread.
                let end = Instant::now() + left.min(self.limits.head_timeout);
                if end < timer.deadline() || timer.is_elapsed() {
                    timer.as_mut().reset(end);
                }
                timer.as_mut().poll(context)
            });
            tokio::select! {
                // The connection is polled first, so a request that arrived before the stop still
                // gets its response.
                biased;
                _ended = http.as_mut() => return,
                () = self.cut.cancelled() => return,
                () = self.shutdown.cancelled(), if !closing => {
                    closing = true;
                    http.as_mut().graceful_shutdown();
                }
                () = idle => {
                    if !self.time_left(&activity, closing).is_zero() {
                        continue;
                    }
                    if closing {
                        return;
                    }
                    closing = true;
                    http.as_mut().graceful_shutdown();
                }
            }
        }
    }

    /// Returns how long the connection may stay idle from now on, or zero if it must close.
    fn time_left(&self, activity: &ConnectionActivity, closing: bool) -> Duration {
        let (limit, since) = if activity.is_responding() {
            (self.limits.stall_timeout, activity.idle_for())
        } else if closing {
            (LINGER, activity.idle_for())
        } else if let Some(head_age) = activity.head_age() {
            (self.limits.head_timeout, head_age)
        } else if activity.saw_request() {
            (self.limits.idle_timeout, activity.idle_for())
        } else {
            (self.limits.head_timeout, activity.idle_for())
        };
        let left = limit.saturating_sub(since);
        // A closing connection is checked more often, because the end of a response does not wake
        // the timer.
        if closing { left.min(LINGER) } else { left }
    }
}

/// hyper decodes only one `chunked`. It passes on other codings, such as `gzip`, as if they were
/// the body.
fn is_chunked_once_or_plain<B>(request: &hyper::Request<B>) -> bool {
    let mut codings = request.headers().get_all(header::TRANSFER_ENCODING).iter();
    match (codings.next(), codings.next()) {
        (None, _) => true,
        (Some(coding), None) => coding.as_bytes().trim_ascii().eq_ignore_ascii_case(b"chunked"),
        (Some(_), Some(_)) => false,
    }
}

/// The end of such a message is unknown (RFC 9112, section 6.1), so this response also closes the
/// connection.
fn unknown_transfer_coding() -> poem::Response {
    poem::Response::builder()
        .status(StatusCode::NOT_IMPLEMENTED)
        .header(header::CONNECTION, "close")
        .finish()
}

fn http_connection_builder() -> auto::Builder<TokioExecutor> {
    let mut builder = auto::Builder::new(TokioExecutor::new());
    builder.http1().timer(TokioTimer::new()).header_read_timeout(None);
    builder
        .http2()
        .timer(TokioTimer::new())
        .keep_alive_interval(H2_PING_EVERY)
        .keep_alive_timeout(H2_PING_TIMEOUT)
        .max_concurrent_streams(H2_MAX_STREAMS)
        .max_header_list_size(H2_MAX_HEAD_BYTES);
    builder
}

#[cfg(test)]
mod tests;
