//! Finds a reservation of an account, wherever it is stored.

use std::sync::Arc;

use entity::key::{Record, State, StoredResponse};
use entity::tables::reservation::{self, Reservation};
use jobs::engine::representation::UnreadableRequest;

use crate::problem::{Code, Problem};
use crate::state::Service;

/// A reservation of the caller's account.
pub(crate) enum FoundReservation {
    /// Confirmed or cancelled.
    Permanent(Arc<Reservation>),
    /// Pending, rejected or released. It exists only in the record of the key that creates it.
    KeyOnly(Box<Record>),
}

impl FoundReservation {
    /// # Errors
    /// `not-found`, or as [`Service::storage`].
    pub(crate) async fn find(service: &Service, account: &str, id: &str) -> Result<Self, Problem> {
        if !is_id(id) {
            return Err(Problem::new(
                Code::NotFound,
                "The path has no reservation id, so this attempt did nothing, and your reservation \
                 may still exist. Send its `id`: a UUID with its hyphens, and without braces or \
                 quotes.",
            ));
        }
        let keys = service.keys.clone();
        let account = account.to_owned();
        let id = id.to_owned();
        let found = service.storage(async move {
            if let Some(reservation) = reservation::find(keys.db(), &account, &id).await? {
                return Ok(Some(Self::Permanent(Arc::new(reservation))));
            }
            let Some(record) = keys.find_creation(&account, &id).await? else { return Ok(None) };
            // The key was finalized between the two reads.
            if let State::Completed { response, .. } = &record.state
                && response.status == StoredResponse::BOOKED
            {
                return Ok(reservation::find(keys.db(), &account, &id)
                    .await?
                    .map(Arc::new)
                    .map(Self::Permanent));
            }
            Ok(Some(Self::KeyOnly(Box::new(record))))
        });
        found.await?.ok_or_else(not_found)
    }
}

/// Whether the text is a UUID in the only form in which this service writes it.
pub(crate) fn is_id(text: &str) -> bool {
    uuid::Uuid::parse_str(text).is_ok_and(|uuid| uuid.to_string() == text)
}

fn not_found() -> Problem {
    Problem::new(Code::NotFound, "This account has no reservation with this id.")
}

/// The problem for a caller whose reservation exists only in a key that this release cannot read.
pub(crate) fn unreadable(error: &UnreadableRequest) -> Problem {
    tracing::error!(%error, "cannot read the request that is stored with a key");
    Problem::internal()
}
