//! Tracks the requests and responses of one connection, so that its task notices when the
//! connection is idle.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use hyper::Version;
use hyper::body::{Body, Frame, SizeHint};

/// Counts running handlers and unfinished responses, and remembers when the connection was last
/// active.
///
/// Relaxed atomics are enough: a reader that misses the latest change reads again soon.
#[derive(Debug)]
pub(super) struct ConnectionActivity {
    began: Instant,
    /// Milliseconds after `began`.
    active_at_ms: AtomicU64,
    /// When the first byte of an incomplete request head arrived, in milliseconds after `began`; 0
    /// without one.
    head_began_ms: AtomicU64,
    /// Bodies that may still arrive, also after their responses.
    receiving: AtomicUsize,
    saw_request: AtomicBool,
    /// On HTTP/2, bytes also arrive between requests.
    is_http2: AtomicBool,
    running: AtomicUsize,
    responding: AtomicUsize,
}

impl ConnectionActivity {
    pub(super) fn new() -> Self {
        Self {
            began: Instant::now(),
            active_at_ms: AtomicU64::new(0),
            head_began_ms: AtomicU64::new(0),
            receiving: AtomicUsize::new(0),
            saw_request: AtomicBool::new(false),
            is_http2: AtomicBool::new(false),
            running: AtomicUsize::new(0),
            responding: AtomicUsize::new(0),
        }
    }

    /// The handler of the request counts as running until the result is dropped or becomes a
    /// response.
    pub(super) fn request_begins(self: &Arc<Self>, version: Version) -> HandlerGuard {
        self.head_began_ms.store(0, Ordering::Relaxed);
        self.is_http2.store(version == Version::HTTP_2, Ordering::Relaxed);
        self.saw_request.store(true, Ordering::Relaxed);
        self.running.fetch_add(1, Ordering::Relaxed);
        HandlerGuard(Arc::clone(self))
    }

    /// Until the result is dropped, the caller may send the body of a request.
    pub(super) fn body_begins(self: &Arc<Self>) -> ReceivingGuard {
        self.receiving.fetch_add(1, Ordering::Relaxed);
        ReceivingGuard(Arc::clone(self))
    }

    /// Called with the bytes that the caller sent. Between two requests they begin a head.
    pub(super) fn on_bytes_received(&self, bytes: &[u8]) {
        let busy = [&self.running, &self.responding, &self.receiving]
            .iter()
            .any(|count| count.load(Ordering::Relaxed) > 0);
        let between = !busy && !self.is_http2.load(Ordering::Relaxed);
        if between && !bytes.is_empty() {
            let _ = self.head_began_ms.compare_exchange(
                0,
                self.now_ms().max(1),
                Ordering::Relaxed,
                Ordering::Relaxed,
            );
        }
    }

    /// `None` if no request head has begun to arrive.
    pub(super) fn head_age(&self) -> Option<Duration> {
        let began_ms = self.head_began_ms.load(Ordering::Relaxed);
        (began_ms > 0).then(|| self.began.elapsed().saturating_sub(Duration::from_millis(began_ms)))
    }

    pub(super) fn saw_request(&self) -> bool {
        self.saw_request.load(Ordering::Relaxed)
    }

    pub(super) fn is_responding(&self) -> bool {
        self.responding.load(Ordering::Relaxed) > 0
    }

    /// Returns zero while a handler runs: handlers limit their own time.
    pub(super) fn idle_for(&self) -> Duration {
        if self.running.load(Ordering::Relaxed) > 0 {
            return Duration::ZERO;
        }
        self.began
            .elapsed()
            .saturating_sub(Duration::from_millis(self.active_at_ms.load(Ordering::Relaxed)))
    }

    fn touch(&self) {
        self.active_at_ms.store(self.now_ms(), Ordering::Relaxed);
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

pub(super) struct ReceivingGuard(Arc<ConnectionActivity>);

impl Drop for ReceivingGuard {
    fn drop(&mut self) {
        self.0.touch();
        self.0.receiving.fetch_sub(1, Ordering::Relaxed);
    }
}

pub(super) struct HandlerGuard(Arc<ConnectionActivity>);

impl HandlerGuard {
    pub(super) fn response_begins<B>(self, body: B) -> TrackedBody<B> {
        self.0.responding.fetch_add(1, Ordering::Relaxed);
        TrackedBody { body, activity: Arc::clone(&self.0) }
    }
}

impl Drop for HandlerGuard {
    fn drop(&mut self) {
        self.0.touch();
        self.0.running.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The body of a response. The response counts as unfinished until hyper has taken all of it.
pub(super) struct TrackedBody<B> {
    body: B,
    activity: Arc<ConnectionActivity>,
}

impl<B: Body + Unpin> Body for TrackedBody<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        if polled.is_ready() {
            self.activity.touch();
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl<B> Drop for TrackedBody<B> {
    fn drop(&mut self) {
        self.activity.touch();
        self.activity.responding.fetch_sub(1, Ordering::Relaxed);
    }
}
