//! The surroundings of a worker: a database file, a booking system, and keys in every situation.

use std::time::Duration;

use std::sync::Arc;

use entity::database::{Database, DatabaseSettings};
use entity::key::{Fingerprint, KeyDigest, Operation, Record, State};
use entity::lifecycle::{
    ClaimMode, ClaimResult, CommitDecision, Keys, LeasedKey, NewKey, OrderId, OwnLimit,
    Precondition, ReservationEffect,
};
use entity::tables::reservation::{self, Details, Reservation};
use jobs::booking::HttpSettings;
use jobs::booking::adapter::Adapter;
use jobs::booking::http::HttpBookingSystem;
use jobs::engine::representation;
use jobs::engine::settle::call_log::CallLog;
use jobs::engine::settle::policy::{Capabilities, Timing, Trigger};
use jobs::engine::settle::{Outcome, SettleSettings, Settler};
use jobs::limiter::{Concurrency, ConcurrencyLimiter, LimiterSettings};
use jobs::process::boot_clock::BootInstant;
use sea_orm::{ConnectionTrait as _, DatabaseConnection};
use tokio::task::JoinHandle;
use tokio_util::task::TaskTracker;
use uuid::Uuid;

use super::booking::BookingSystem;

pub const BOTH: Capabilities = Capabilities { idempotent: true, lookup: true };
pub const LOOKUP: Capabilities = Capabilities { idempotent: false, lookup: true };
pub const DEDUPLICATION: Capabilities = Capabilities { idempotent: true, lookup: false };
pub const NEITHER: Capabilities = Capabilities { idempotent: false, lookup: false };
/// The release job, with `ON_ABSENT=release`.
pub const JOB: Trigger = Trigger::Recovery { rebook: false };

const BOOKING_TIMEOUT_MS: i64 = 10_000;
const ABSENT_AFTER_MS: i64 = 10_000;
/// A call can take effect for this long.
pub const SETTLES_AFTER_MS: i64 = BOOKING_TIMEOUT_MS + ABSENT_AFTER_MS;
pub const LEASE_MS: i64 = 60_000;
pub const RETENTION: Duration = Duration::from_secs(3600);

pub struct World {
    pub keys: Keys,
    pub booking: BookingSystem,
    /// Without one, calls have no limit.
    pub limiter: Option<ConcurrencyLimiter>,
    /// `RETRY_ACCEPTED_FOR`.
    pub retry_accepted_for: Duration,
    file: String,
    _folder: tempfile::TempDir,
}

impl World {
    pub async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("test.db").display().to_string();
        // A busy disk may take seconds to create the file.
        let db = open(&file, Duration::from_secs(60)).await;
        db.migrate().await.unwrap();
        Self {
            keys: Keys::new(db),
            booking: BookingSystem::listen().await,
            limiter: None,
            retry_accepted_for: Duration::from_secs(300),
            file,
            _folder: folder,
        }
    }

    /// The worker waits only one second for a locked database, and then tries again.
    pub async fn with_short_lock_timeout() -> Self {
        let mut world = Self::new().await;
        world.keys = Keys::new(open(&world.file, Duration::from_secs(1)).await);
        world
    }

    /// Opens a connection outside the pool of the service.
    pub async fn connect(&self) -> DatabaseConnection {
        let mut options = sea_orm::ConnectOptions::new(format!("sqlite://{}", self.file));
        options.max_connections(1);
        sea_orm::Database::connect(options).await.unwrap()
    }

    pub async fn execute(&self, sql: &str) {
        self.connect().await.execute_unprepared(sql).await.unwrap();
    }

    pub fn settler(&self, capabilities: Capabilities) -> Settler {
        self.settler_with(capabilities, |_| {})
    }

    /// A settler for a booking system that forgets a key after `retention_ms`.
    pub fn settler_with_key_retention(
        &self,
        capabilities: Capabilities,
        retention_ms: i64,
    ) -> Settler {
        self.settler_with(capabilities, |settings| {
            settings.timing.booking_key_retention_ms = retention_ms
        })
    }

    pub fn settler_with(
        &self,
        capabilities: Capabilities,
        change: impl FnOnce(&mut SettleSettings),
    ) -> Settler {
        let system = HttpBookingSystem::new(&http_settings(&self.booking.url)).unwrap();
        self.settler_for(Arc::new(system), capabilities, change)
    }

    pub fn settler_for(
        &self,
        booking: Arc<dyn Adapter>,
        capabilities: Capabilities,
        change: impl FnOnce(&mut SettleSettings),
    ) -> Settler {
        let mut settings = SettleSettings {
            capabilities,
            timing: Timing {
                booking_timeout_ms: BOOKING_TIMEOUT_MS,
                absent_after_ms: ABSENT_AFTER_MS,
                booking_key_retention_ms: 86_400_000,
            },
            connect_timeout: Duration::from_secs(1),
            lease: Duration::from_millis(LEASE_MS.unsigned_abs()),
            retention: RETENTION,
            answer_within: Duration::from_secs(30),
            public_base: "http://localhost".into(),
            partial_patch: true,
            rebook: false,
            retry_accepted_for: self.retry_accepted_for,
        };
        change(&mut settings);
        let call_log = CallLog::start(self.keys.db().clone(), "test".into());
        let timeout = Duration::from_millis(settings.timing.booking_timeout_ms.unsigned_abs());
        let open = || {
            ConcurrencyLimiter::new(&LimiterSettings {
                concurrency: Concurrency::Off,
                rate: None,
                timeout,
            })
        };
        let (keys, limiter) = (self.keys.clone(), self.limiter.clone().unwrap_or_else(open));
        let tasks = TaskTracker::new();
        Settler::new(keys, booking, None, limiter, settings, call_log, tasks)
    }

    /// Claims a key with the order number 17, whose caller has a 202. `is_ensure`: it is the
    /// order's own key.
    pub async fn claim_order(&self, is_ensure: bool) -> LeasedKey {
        let details = Details { client_reference: Some("17".into()), ..details(1) };
        let new = NewKey { request: serde_json::to_vec(&details).unwrap(), ..new_key("k") };
        let digest = if is_ensure { KeyDigest::of_order("local", "17") } else { new.digest };
        let leased = self.claim_key(NewKey { digest, ..new }).await;
        self.keys.accept(&leased.lease, OwnLimit::default()).await.unwrap();
        leased
    }

    pub async fn close_order(&self) {
        let order = OrderId { account: "local".into(), number: "17".into() };
        self.keys.close_order(&order, 3_600_000).await.unwrap();
    }

    /// Claims a key for a new reservation.
    pub async fn claim(&self) -> LeasedKey {
        self.claim_key(new_key("k")).await
    }

    pub async fn claim_key(&self, new: NewKey) -> LeasedKey {
        let order = new.digest.order(&new.account, &new.request);
        let (new, decision) = (Arc::new(new), CommitDecision::default());
        match self.keys.claim(&new, order.as_deref(), ClaimMode::Insert, &decision).await.unwrap() {
            ClaimResult::Leased(leased) => leased,
            other => panic!("the key was not claimed: {other:?}"),
        }
    }

    /// Claims a key and takes it over from a worker that sent a request `sent_ms_ago` and does not
    /// know its effect.
    pub async fn claim_and_take_over(&self, sent_ms_ago: i64) -> LeasedKey {
        let leased = self.claim().await;
        self.take_over(&leased, Some(sent_ms_ago)).await
    }

    /// Ends the lease of the first worker and takes the key over. `sent_ms_ago`: when that worker
    /// last sent a request without knowing its effect; `None` if it never did.
    pub async fn take_over(&self, leased: &LeasedKey, sent_ms_ago: Option<i64>) -> LeasedKey {
        self.keys.end_lease(&leased.lease, sent_ms_ago).await.unwrap();
        self.keys.take_over_stale(&Uuid::new_v4().to_string(), LEASE_MS, 1).await.unwrap().remove(0)
    }

    /// Stores a confirmed reservation with quantity 1.
    pub async fn confirmed_reservation(&self) -> Reservation {
        let leased = self.claim_key(new_key("booked")).await;
        let effect = ReservationEffect::Create(Reservation::new(
            leased.record.reservation_id.clone(),
            "local".into(),
            details(1),
            "BK-1".into(),
            leased.record.created_at_ms,
        ));
        // No test reads the response.
        self.keys
            .finalize(&leased.lease, &representation::cancelled(), &effect, 60_000)
            .await
            .unwrap();
        self.reservation(&leased.record.reservation_id).await.unwrap()
    }

    /// Claims a key for changing the quantity of a reservation.
    pub async fn claim_change(&self, before: &Reservation, quantity: i32) -> LeasedKey {
        let change_to = serde_json::to_vec(&details(quantity)).unwrap();
        let precondition = Some(Precondition::Change { version: before.version, change_to });
        self.claim_key(NewKey {
            reservation_id: before.id.clone(),
            operation: Operation::Change,
            precondition,
            ..new_key("change")
        })
        .await
    }

    pub async fn claim_cancellation(&self, before: &Reservation) -> LeasedKey {
        let precondition = Some(Precondition::Cancel { version: None });
        self.claim_key(NewKey {
            reservation_id: before.id.clone(),
            operation: Operation::Cancel,
            precondition,
            ..new_key("cancel")
        })
        .await
    }

    pub async fn reservation(&self, id: &str) -> Option<Reservation> {
        reservation::find(self.keys.db(), "local", id).await.unwrap()
    }

    pub async fn record(&self, leased: &LeasedKey) -> Option<Record> {
        self.keys.find(&leased.lease.digest).await.unwrap()
    }

    pub async fn state(&self, leased: &LeasedKey) -> State {
        self.record(leased).await.unwrap().state
    }
}

async fn open(file: &str, timeout: Duration) -> Database {
    let url = format!("sqlite://{file}?mode=rwc");
    Database::connect(&DatabaseSettings { url, pool: 4, acquire_timeout: timeout }).await.unwrap()
}

pub fn http_settings(url: &str) -> HttpSettings {
    HttpSettings {
        url: url.parse().unwrap(),
        token: None,
        timeout: Duration::from_millis(BOOKING_TIMEOUT_MS.unsigned_abs()),
        connect_timeout: Duration::from_millis(BOOKING_TIMEOUT_MS.unsigned_abs() / 2),
        keep_connections: false,
        proxy: None,
        client_certificate: None,
    }
}

pub fn details(quantity: i32) -> Details {
    Details {
        item_code: "ROOM-101".into(),
        quantity,
        reserved_by: "taro".into(),
        starts_at: None,
        ends_at: None,
        note: None,
        client_reference: None,
    }
}

pub fn new_key(key: &str) -> NewKey {
    let reference = Uuid::now_v7().to_string();
    NewKey {
        digest: KeyDigest::of("local", Operation::Create, key),
        other_case: None,
        order: None,
        account: "local".into(),
        operation: Operation::Create,
        fingerprints: vec![Fingerprint { version: 1, sha256: [7; 32] }],
        request: serde_json::to_vec(&details(1)).unwrap(),
        reservation_id: reference.clone(),
        reference,
        lease_token: Uuid::new_v4().to_string(),
        lease_ms: LEASE_MS,
        precondition: None,
        trace: None,
    }
}

/// The worker believes that its lease ends so soon after the claim.
pub fn ends_in(mut leased: LeasedKey, ms: i64) -> LeasedKey {
    let record = Arc::make_mut(&mut leased.record);
    if let State::InProgress { lease_until_ms, .. } = &mut record.state {
        *lease_until_ms = record.now_ms + ms;
    }
    leased
}

/// A booking in the JSON of the booking system.
pub fn booking_json(reference: &str, quantity: i32) -> String {
    format!(r#"{{"booking_id":"BK-1","reference":"{reference}","quantity":{quantity}}}"#)
}

/// Starts a worker for the key in its own task, as the service does.
pub fn start_worker(settler: Settler, leased: LeasedKey, trigger: Trigger) -> JoinHandle<Outcome> {
    tokio::spawn(async move { settler.run(leased, BootInstant::now(), trigger).await })
}

/// Whether the worker stored a response with this status.
pub fn is_completed(outcome: &Outcome, status: u16) -> bool {
    matches!(outcome, Outcome::Completed(response) if response.status == status)
}
