//! Reads what has become of an accepted request (202), for its caller and for operators.

use std::time::Duration;

use chrono::{DateTime, Utc};
use entity::database::StoreError;
use entity::key::{KeyMarks, KeyState, Record};
use entity::lifecycle::{Keys, OrderId};
use entity::tables::reservation;
use entity::timestamp::Timestamp;
use poem_openapi::Object;

use super::representation::stored_details;
use super::settle::deadline::deadline_ms;

/// A request whose caller got a 202, and that has no stored response.
#[derive(Debug, Clone, Object)]
pub struct AcceptedRequest {
    /// When its caller got the first 202.
    pub at: DateTime<Utc>,
    /// After this time, the service gives it up instead of sending it.
    pub deadline: DateTime<Utc>,
    /// Whether it waits for the booking system. No call has had an effect, so it can be cancelled.
    pub waiting: bool,
    /// Whether the service has given it up at its deadline.
    pub missed_deadline: bool,
    /// Why its last call failed, in English.
    #[oai(skip_serializing_if_is_none)]
    pub last_failure: Option<String>,
}

impl AcceptedRequest {
    /// Returns `None` if the key has had no 202 since its last claim, or has a stored response.
    pub async fn of(
        keys: &Keys,
        key: &Record,
        marks: &KeyMarks,
        retry_accepted_for: Duration,
    ) -> Result<Option<Self>, StoreError> {
        let first_202 = marks.acceptance.filter(|_| key.key_state() != KeyState::Completed);
        let Some(first_202) = first_202 else { return Ok(None) };
        let deadline_ms = deadline_ms(key, first_202, retry_accepted_for);
        // An operator's "not booked" leaves neither a cause nor a call in doubt.
        let is_by_service = marks.has_cause || key.maybe_sent_until_ms.is_some();
        let is_released = key.key_state() == KeyState::Released;
        let missed_deadline = is_released
            && is_by_service
            && deadline_ms <= key.now_ms
            && !was_unwanted(keys, key, deadline_ms).await?;
        Ok(Some(Self {
            at: Timestamp::from_millis(first_202.at_ms).into(),
            deadline: Timestamp::from_millis(deadline_ms).into(),
            // The marks may be newer than the key.
            waiting: marks.is_unsent && key.key_state() == KeyState::InProgress,
            missed_deadline,
            last_failure: marks.last_fault.clone(),
        }))
    }

    /// Like [`AcceptedRequest::of`], but reads the marks.
    pub async fn read(
        keys: &Keys,
        key: &Record,
        retry_accepted_for: Duration,
    ) -> Result<Option<Self>, StoreError> {
        if key.key_state() == KeyState::Completed {
            return Ok(None);
        }
        Self::of(keys, key, &keys.marks(key).await?, retry_accepted_for).await
    }
}

/// Whether its order was closed by this time, or another request had begun to book it. The service
/// then releases a key before its deadline, and the key does not say when.
async fn was_unwanted(keys: &Keys, key: &Record, at_ms: i64) -> Result<bool, StoreError> {
    let Some(number) = stored_details(key).ok().and_then(|details| details.client_reference) else {
        return Ok(false);
    };
    let order = OrderId { account: key.account.clone(), number };
    Ok(keys.closed_order(&order).await?.is_some_and(|closed| closed.closed_at_ms <= at_ms)
        || (order.digest() == key.digest
            && reservation::of_order(keys.db(), &order.account, &order.number)
                .await?
                .is_some_and(|booked| booked.created_at_ms <= at_ms)))
}
