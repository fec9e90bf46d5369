//! Reads and discards the rest of a request body that the handler did not read, within limits.
//! Closing a connection with unread bytes resets it, and a caller that is still sending would then
//! not see the response.

use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::stream::{BoxStream, Fuse};
use futures_util::{Stream, StreamExt};
use hyper::body::Bytes;
use poem::http::header;
use poem::{Body, Request};

use super::activity::ReceivingGuard;

const LIMIT_BYTES: usize = 8 * 1024 * 1024;
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

type Chunks = Fuse<BoxStream<'static, std::io::Result<Bytes>>>;

/// The unread rest of a body. The request shares it and may read it.
#[derive(Clone)]
pub(super) struct UnreadBody {
    chunks: Arc<Mutex<Chunks>>,
    _receiving: Arc<ReceivingGuard>,
}

impl UnreadBody {
    /// Returns `None` if there is no body, or if the caller waits for `100 Continue` before it
    /// sends the body.
    pub(super) fn of(request: &mut Request, receiving: ReceivingGuard) -> Option<Self> {
        let headers = request.headers();
        let has_body = headers.contains_key(header::TRANSFER_ENCODING)
            || headers.get(header::CONTENT_LENGTH).is_some_and(|length| length.as_bytes() != b"0");
        if !has_body || headers.contains_key(header::EXPECT) {
            return None;
        }
        let chunks = Arc::new(Mutex::new(request.take_body().into_bytes_stream().boxed().fuse()));
        let body = Self { chunks, _receiving: Arc::new(receiving) };
        request.set_body(Body::from_bytes_stream(body.clone()));
        Some(body)
    }

    /// Reads the rest in a separate task, so the response does not wait for it.
    pub(super) fn discard(mut self) {
        if self.chunks.lock().unwrap_or_else(PoisonError::into_inner).is_done() {
            return;
        }
        tokio::spawn(tokio::time::timeout(DISCARD_TIMEOUT, async move {
            let mut seen_bytes = 0;
            while seen_bytes <= LIMIT_BYTES
                && let Some(Ok(chunk)) = self.next().await
            {
                seen_bytes += chunk.len();
            }
        }));
    }
}

impl Stream for UnreadBody {
    type Item = std::io::Result<Bytes>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.chunks.lock().unwrap_or_else(PoisonError::into_inner).poll_next_unpin(context)
    }
}
