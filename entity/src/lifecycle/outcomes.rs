//! The ways in which a worker leaves a key without a final response.

use super::fragments::later_of;
use super::{Keys, Lease, Transition};
use crate::database::StoreError;
use crate::database::sql::{Sql, statement};
use crate::key::Event;

statement!(
    pub(super) UNCLAIM = Event::Unclaim.as_str(),
    "DELETE FROM idempotency_key WHERE digest = $1 AND lease_token = $2 AND {}",
    Event::Unclaim.state_filter()
);

statement!(
    RELEASE = Event::Release.as_str(),
    "UPDATE idempotency_key SET state = 'released', lease_until_ms = NULL, lease_ended_at_ms = NULL, looks = 0, maybe_sent_until_ms = {}, \
     next_look_at_ms = {{now}} + $4, expires_at_ms = {{now}} + $5 WHERE digest = $1 AND lease_token = $2 AND {}",
    later_of("maybe_sent_until_ms", "$3"),
    Event::Release.state_filter()
);

statement!(
    MARK_UNKNOWN = Event::MarkUnknown.as_str(),
    "UPDATE idempotency_key SET state = 'outcome_unknown', lease_until_ms = NULL, lease_ended_at_ms = NULL, looks = looks + 1, \
     next_look_at_ms = {{now}} + $4, maybe_sent_until_ms = {} WHERE digest = $1 AND lease_token = $2 AND {}",
    later_of("maybe_sent_until_ms", "$3"),
    Event::MarkUnknown.state_filter()
);

impl Keys {
    /// Undoes the claim: deletes the key. Only allowed if no request to the booking system can have had an effect.
    ///
    /// # Errors
    /// [`StoreError`]: the key may or may not be gone.
    pub async fn unclaim(&self, lease: &Lease) -> Result<Transition, StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into()];
        Ok(Transition::from_rows(self.db.execute(&UNCLAIM, values).await?))
    }

    /// Marks the key `released`: there is no such booking, and the same request may run again.
    ///
    /// With `final_check_in_ms` the release job looks once more at that time, and only then is the release final. Without it the release is
    /// final at once. The retention of `retention_ms` begins with the final release. `last_sent_ms_ago` is as in [`Keys::end_lease`].
    ///
    /// # Errors
    /// [`StoreError`]: the lease lapses, and the release job takes the key again.
    pub async fn release(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        final_check_in_ms: Option<i64>,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let expires_in_ms = if final_check_in_ms.is_some() { None } else { Some(retention_ms) };
        let values =
            vec![lease.digest.into(), lease.token.clone().into(), last_sent_ms_ago.into(), final_check_in_ms.into(), expires_in_ms.into()];
        Ok(Transition::from_rows(self.db.execute(&RELEASE, values).await?))
    }

    /// Marks the key `outcome_unknown`. The release job asks again in `next_check_in_ms`; without it only an operator can settle the key.
    /// `last_sent_ms_ago` is as in [`Keys::end_lease`].
    ///
    /// # Errors
    /// [`StoreError`]: the lease lapses, and the release job takes the key again.
    pub async fn mark_unknown(
        &self,
        lease: &Lease,
        last_sent_ms_ago: Option<i64>,
        next_check_in_ms: Option<i64>,
    ) -> Result<Transition, StoreError> {
        let values = vec![lease.digest.into(), lease.token.clone().into(), last_sent_ms_ago.into(), next_check_in_ms.into()];
        Ok(Transition::from_rows(self.db.execute(&MARK_UNKNOWN, values).await?))
    }
}
