//! The kinds of load, and the response that each request must get.

use std::sync::atomic::{AtomicU64, Ordering};

use clap::ValueEnum;

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Workload {
    /// Each request under a new key
    Fresh,
    /// Each request a new order for `POST /reservations/ensure`
    Ensure,
    /// The same with `Prefer: respond-async`
    HandOver,
    /// Each request a `PATCH` of another reservation
    Change,
    /// Each request a `DELETE` of another reservation
    Cancel,
    /// The first 20 confirmed reservations
    List,
    /// No requests: the webhook job delivers the events of earlier bookings
    Events,
    /// Replays of one key
    Hot,
    /// Replays of all prepared keys, at random
    Random,
    /// 409: duplicates of one request that is in progress
    Conflict,
    /// 80 % replays of 1,000 keys, 15 % fresh, 5 % conflicts
    Mixed,
    /// Requests to something that is not the API
    #[value(skip)]
    Limit,
}

impl Workload {
    pub const fn needs_reservations(self) -> bool {
        matches!(self, Self::Change | Self::Cancel)
    }
}

/// Number of keys that `Mixed` replays. Callers retry recent requests, not all of a day.
const RECENT_KEYS: u64 = 1000;

/// Prepared keys are smaller.
pub const FIRST_NEW_KEY: u64 = 1 << 32;

/// Next unused key. Cells share databases, so one counter serves the whole run.
static NEXT_KEY: AtomicU64 = AtomicU64::new(FIRST_NEW_KEY);

pub fn new_key() -> u64 {
    NEXT_KEY.fetch_add(1, Ordering::Relaxed)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExpectedResponse {
    /// 201, not a replay.
    Created,
    /// The same, to `POST /reservations/ensure`.
    Ensured,
    /// 202, to `POST /reservations/ensure` with `Prefer: respond-async`.
    HandedOver,
    /// 200, to a `PATCH`.
    Changed,
    /// 204, to a `DELETE`.
    Cancelled,
    /// 200, to `GET /reservations`.
    Listed,
    /// 201 with `Idempotent-Replayed: true`.
    Replay,
    /// 409.
    InProgress,
    /// 202, to `Prefer: respond-async`.
    Accepted,
    /// 200 or 201, from something that is not the API.
    Success,
}

/// Chooses the requests of one caller.
pub struct RequestPicker {
    pub workload: Workload,
    pub prepared_keys: u64,
    /// Key that is in progress for as long as the cell runs.
    pub held_key: u64,
    pub random: u64,
}

impl RequestPicker {
    /// Next key, and the response that its request must get.
    pub fn next(&mut self) -> (u64, ExpectedResponse) {
        match self.workload {
            Workload::Fresh | Workload::Events => (new_key(), ExpectedResponse::Created),
            Workload::Ensure => (new_key(), ExpectedResponse::Ensured),
            Workload::HandOver => (new_key(), ExpectedResponse::HandedOver),
            Workload::Change => (new_key(), ExpectedResponse::Changed),
            Workload::Cancel => (0, ExpectedResponse::Cancelled),
            Workload::List => (0, ExpectedResponse::Listed),
            Workload::Hot => (0, ExpectedResponse::Replay),
            Workload::Random => (self.below(self.prepared_keys), ExpectedResponse::Replay),
            Workload::Conflict => (self.held_key, ExpectedResponse::InProgress),
            Workload::Mixed => match self.below(100) {
                0..80 => {
                    (self.below(self.prepared_keys.min(RECENT_KEYS)), ExpectedResponse::Replay)
                }
                80..95 => (new_key(), ExpectedResponse::Created),
                _ => (self.held_key, ExpectedResponse::InProgress),
            },
            Workload::Limit => (0, ExpectedResponse::Success),
        }
    }

    /// xorshift64: a better generator would take the server's processor time.
    fn below(&mut self, limit: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        self.random % limit
    }
}
