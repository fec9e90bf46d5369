//! Records the requests to each process. A request that got `storage-unavailable` must not cause a
//! call later.

use std::time::Instant;

/// A request to create a reservation, sent to one process.
#[derive(Debug)]
struct Request {
    process: String,
    item: String,
    left: Instant,
    /// The response said that nothing was sent to the booking system.
    sent_nothing: bool,
}

#[derive(Debug, Default)]
pub struct Requests(Vec<Request>);

/// The number of a recorded request.
pub struct RequestNumber(usize);

impl Requests {
    pub fn record(&mut self, process: &str, item: &str) -> RequestNumber {
        self.0.push(Request {
            process: process.to_owned(),
            item: item.to_owned(),
            left: Instant::now(),
            sent_nothing: false,
        });
        RequestNumber(self.0.len() - 1)
    }

    pub fn record_not_sent(&mut self, RequestNumber(number): &RequestNumber) {
        self.0[*number].sent_nothing = true;
    }

    /// Whether a recorded request explains a call for this item by this process at this time.
    pub fn explains_send(&self, process: &str, item: &str, arrived: Instant) -> bool {
        self.0
            .iter()
            .any(|r| !r.sent_nothing && r.left <= arrived && r.process == process && r.item == item)
    }
}
