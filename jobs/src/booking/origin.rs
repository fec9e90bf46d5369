//! Keeps a job or a command with a wrong `BOOKING_URL` from settling keys.
//!
//! Another booking system denies all our bookings. The release job would then release booked keys
//! and send accepted requests there, and a cancellation would leave its booking active. A different
//! origin alone proves nothing, because one system can have two names. So the lookups decide.

use entity::database::{Database, StoreError};
use entity::tables::booking_system;
use reqwest::Url;
use tokio::sync::Mutex;

use super::Unknown;
use super::adapter::Adapter;
use super::latest_bookings::{BookingsLookup, LatestBookings};

/// The origin of this process, and the different one that the latest server has stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DifferentOrigins {
    own: String,
    stored: String,
}

impl DifferentOrigins {
    /// Returns `None` if the origins are equal or none is stored. An operator who overrides the
    /// continuity check stores an empty one.
    async fn read(db: &Database, url: &Url) -> Result<Option<Self>, StoreError> {
        let own = url.origin().ascii_serialization();
        let stored = booking_system::noted(db).await?.map(|row| row.origin).unwrap_or_default();
        if stored.is_empty() || stored == own {
            return Ok(None);
        }
        Ok(Some(Self { own, stored }))
    }

    fn warn(&self) {
        tracing::warn!("{self}; make sure that both are the same booking system");
    }
}

impl std::fmt::Display for DifferentOrigins {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "BOOKING_URL leads to {}, but the latest server used {}", self.own, self.stored)
    }
}

/// Why a process may not act on its booking system.
#[derive(Debug, thiserror::Error)]
pub(crate) enum OriginError {
    #[error(
        "{0}. The system at BOOKING_URL has none of our latest bookings, so nothing was changed. \
         Set BOOKING_URL as for the server"
    )]
    OtherSystem(DifferentOrigins),
    #[error(
        "{0}. Our latest bookings cannot be looked up at BOOKING_URL ({1}), so nothing was \
         changed. Set BOOKING_URL as for the server, or try again"
    )]
    LookupFailed(DifferentOrigins, Unknown),
    #[error(
        "the latest server has another BOOKING_URL or BOOKING_MAPPING, and without [find] no lookup \
         can compare them, so nothing was changed. Use the settings of the server; to change them, \
         start `api` first"
    )]
    OtherMappingSettings,
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Only warns about a different origin. That suits a server, whose setting counts, and a command
/// that changes nothing.
///
/// # Errors
/// [`StoreError`]: nothing was compared.
pub async fn warn_of_other_origin(db: &Database, url: &Url) -> Result<(), StoreError> {
    if let Some(origins) = DifferentOrigins::read(db, url).await? {
        origins.warn();
    }
    Ok(())
}

/// Checks the origin of one process. A scheduler runs it before each run of the release job,
/// because a server may store another origin at any time.
#[derive(Debug, Default)]
pub(crate) struct OriginCheck {
    warned_of: Mutex<Option<DifferentOrigins>>,
    /// The latest reservations at the last successful lookup. Until they change, the lookup is not
    /// repeated, so an idle scheduler makes no calls.
    verified_ids: Mutex<Vec<String>>,
}

impl OriginCheck {
    /// Succeeds if the process may act on `system`, which is at `url`.
    pub(crate) async fn run(
        &self,
        db: &Database,
        url: &Url,
        system: &dyn Adapter,
        answers_lookups: bool,
    ) -> Result<(), OriginError> {
        let Some(origins) = DifferentOrigins::read(db, url).await? else { return Ok(()) };
        let latest = LatestBookings::read(db).await?;
        if !answers_lookups || latest.is_empty() {
            self.warn_once(origins).await;
            return Ok(());
        }
        let ids = latest.reservation_ids();
        if ids == *self.verified_ids.lock().await {
            return Ok(());
        }
        match latest.look_up(system).await {
            BookingsLookup::Found | BookingsLookup::FoundInOtherState => {
                *self.verified_ids.lock().await = ids;
                Ok(())
            }
            // A refusal would stop one system under two names whenever staff delete a booking.
            BookingsLookup::FoundOnlyOlder => {
                self.warn_once(origins).await;
                *self.verified_ids.lock().await = ids;
                Ok(())
            }
            BookingsLookup::Denied => Err(OriginError::OtherSystem(origins)),
            BookingsLookup::Failed(why) => Err(OriginError::LookupFailed(origins, why)),
        }
    }

    async fn warn_once(&self, origins: DifferentOrigins) {
        let mut warned_of = self.warned_of.lock().await;
        if warned_of.as_ref() != Some(&origins) {
            origins.warn();
            *warned_of = Some(origins);
        }
    }
}
