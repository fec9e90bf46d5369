//! Limits the memory of all requests that are in progress (`REQUEST_MEMORY`).

use std::sync::Arc;

use poem::{Endpoint, Request, Result};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use crate::body::declared_length;
use crate::problem::{Code, Problem};

/// Memory of a request beside its body: its connection, its task, and its call to the booking
/// system.
const REQUEST_BYTES: usize = 96 * 1024;
/// A body is there as received, and as stored with its key.
const COPIES_OF_A_BODY: usize = 2;

tokio::task_local! {
    static SHARE: MemoryShare;
}

/// The memory of one request. It is free again when the last clone is dropped.
pub(crate) type MemoryShare = Arc<OwnedSemaphorePermit>;

/// For work that goes on after its caller has hung up. `None` outside a request.
pub(crate) fn share() -> Option<MemoryShare> {
    SHARE.try_with(Arc::clone).ok()
}

#[derive(Debug, Clone)]
pub(crate) struct RequestMemory {
    free: Arc<Semaphore>,
    total_bytes: usize,
    /// `BODY_LIMIT`
    body_limit: usize,
}

impl RequestMemory {
    pub(crate) fn new(total_bytes: usize, body_limit: usize) -> Self {
        Self { free: Arc::new(Semaphore::new(total_bytes)), total_bytes, body_limit }
    }

    /// Handles the request if there is memory for it.
    ///
    /// # Errors
    /// `too-many-requests`; no byte of the body was read.
    pub(crate) async fn limit<E: Endpoint>(
        self,
        next: Arc<E>,
        mut request: Request,
    ) -> Result<E::Output> {
        let needed = u32::try_from(self.needed_bytes(&mut request)).unwrap_or(u32::MAX);
        let Ok(share) = self.free.try_acquire_many_owned(needed) else {
            let problem = Problem::new(
                Code::TooManyRequests,
                "The service is handling as many requests as it can. This attempt did nothing.",
            );
            return Err(problem.retry_after_s(rand::random_range(1..=5)).into());
        };
        SHARE.scope(Arc::new(share), next.call(request)).await
    }

    /// A single request always fits. A body of unknown length may be as long as allowed.
    fn needed_bytes(&self, request: &mut Request) -> usize {
        let body = request.take_body();
        let length = match declared_length(request.headers()) {
            Some(length) => usize::try_from(length).unwrap_or(usize::MAX).min(self.body_limit),
            None if body.is_empty() => 0,
            None => self.body_limit,
        };
        request.set_body(body);
        (REQUEST_BYTES + length * COPIES_OF_A_BODY).min(self.total_bytes)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use poem::http::StatusCode;
    use poem::{Body, get, handler};

    use super::*;

    /// Keeps the memory of its request, as the work for a caller that has hung up does.
    #[handler]
    fn keeps(kept: poem::web::Data<&Arc<std::sync::Mutex<Vec<MemoryShare>>>>) {
        kept.lock().unwrap().extend(share());
    }

    #[tokio::test]
    async fn requests_share_the_memory_by_the_length_of_their_bodies() {
        let body_limit = 64 * 1024;
        let memory = RequestMemory::new(
            (REQUEST_BYTES + COPIES_OF_A_BODY * body_limit) * 2 + REQUEST_BYTES * 2,
            body_limit,
        );
        let kept = Arc::new(std::sync::Mutex::new(Vec::<MemoryShare>::new()));
        let handler = Arc::new(poem::EndpointExt::data(get(keeps), Arc::clone(&kept)));
        let status = async |length: Option<&str>, body: Body| {
            let request = length
                .into_iter()
                .fold(Request::builder(), |request, length| {
                    request.header("content-length", length)
                })
                .body(body);
            match memory.clone().limit(Arc::clone(&handler), request).await {
                Ok(response) => poem::IntoResponse::into_response(response).status(),
                Err(error) => error.status(),
            }
        };
        let of_unknown_length =
            || Body::from_bytes_stream(futures_util::stream::iter([Ok::<_, std::io::Error>("{}")]));
        // There is memory for two long bodies and two requests without one.
        assert_eq!(status(Some("65536"), Body::empty()).await, StatusCode::OK);
        assert_eq!(status(None, of_unknown_length()).await, StatusCode::OK);
        assert_eq!(status(None, of_unknown_length()).await, StatusCode::TOO_MANY_REQUESTS);
        for _ in 0..2 {
            assert_eq!(status(None, Body::empty()).await, StatusCode::OK);
        }
        assert_eq!(status(None, Body::empty()).await, StatusCode::TOO_MANY_REQUESTS);
        kept.lock().unwrap().clear();
        assert_eq!(
            status(Some("99999999999"), Body::empty()).await,
            StatusCode::OK,
            "the handler refuses such a body"
        );
    }
}
