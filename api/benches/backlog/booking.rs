//! A booking system that can be down, and that counts concurrent lookups.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::common::mock;
use crate::common::wire::{Message, Unframed, Wire, response};

/// The duration of one call.
const CALL_TIME: Duration = Duration::from_millis(20);

#[derive(Default)]
struct Inner {
    down: AtomicBool,
    /// The references of its bookings.
    booked: Mutex<HashSet<String>>,
    posts: AtomicUsize,
    at_once: AtomicUsize,
    peak: AtomicUsize,
}

/// Clones share the booking system.
#[derive(Clone, Default)]
pub struct Booking {
    inner: Arc<Inner>,
    pub url: String,
}

impl Booking {
    pub async fn start() -> Self {
        let booking = Self::default();
        Self {
            url: format!("http://127.0.0.1:{}", mock::serve(&booking, Self::serve).await),
            ..booking
        }
    }

    /// While it is down, it responds to everything with 503, but still makes every second booking.
    pub fn set_down(&self, down: bool) {
        self.inner.down.store(down, Ordering::SeqCst);
    }

    /// Resets the peak.
    pub fn reset_peak(&self) {
        self.inner.peak.store(0, Ordering::SeqCst);
    }

    /// The highest number of concurrent lookups. Only the recovery makes lookups here, not the live
    /// requests.
    pub fn peak(&self) -> usize {
        self.inner.peak.load(Ordering::SeqCst)
    }

    async fn serve(self, mut wire: Wire) {
        while let Ok(request) = wire.read(Unframed::Empty).await {
            let (status, body) = self.respond(&request).await;
            if wire
                .write(&response(status, "application/json", &[], body.as_bytes()))
                .await
                .is_err()
            {
                return;
            }
        }
    }

    async fn respond(&self, request: &Message) -> (u16, String) {
        let inner = &self.inner;
        let down = inner.down.load(Ordering::SeqCst);
        if request.start_line.starts_with("POST ") {
            let number = inner.posts.fetch_add(1, Ordering::SeqCst);
            let body = String::from_utf8_lossy(&request.body);
            let reference = body
                .split("\"reference\":\"")
                .nth(1)
                .and_then(|rest| rest.split('"').next())
                .expect("a reference");
            if !down || number.is_multiple_of(2) {
                inner.booked.lock().expect("no panic").insert(reference.to_owned());
            }
            if down {
                return (503, "{}".to_owned());
            }
            tokio::time::sleep(CALL_TIME).await;
            return found(reference);
        }
        if down {
            return (503, "{}".to_owned());
        }
        let path = request.start_line.split(' ').nth(1).unwrap_or_default();
        let reference = path.rsplit('/').next().unwrap_or_default();
        let known = inner.booked.lock().expect("no panic").contains(reference);
        inner.peak.fetch_max(inner.at_once.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
        tokio::time::sleep(CALL_TIME).await;
        inner.at_once.fetch_sub(1, Ordering::SeqCst);
        if known { found(reference) } else { (404, "{}".to_owned()) }
    }
}

fn found(reference: &str) -> (u16, String) {
    (200, format!("{{\"booking_id\":\"BK-{reference}\",\"reference\":\"{reference}\"}}"))
}
