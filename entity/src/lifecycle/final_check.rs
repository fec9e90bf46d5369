//! The final check of a released key: did a booking arrive late after all?
//!
//! It takes no lease, because the same request may claim the key meanwhile. Its statements compare
//! state, reference and attempt instead.

use super::fragments::SAME_ATTEMPT;
use super::{Keys, Transition};
use crate::database::StoreError;
use crate::database::sql::{Sql, guard, statement};
use crate::key::{COLUMNS, Event, Record};

const IS_DUE: &str = "next_look_at_ms <= {now}";

// MATERIALIZED stops PostgreSQL from running the subquery once per row, which could exceed the
// LIMIT.
statement!(TAKE as Sql, {
    let template = format!(
        "WITH due AS MATERIALIZED (SELECT digest FROM idempotency_key WHERE {state} \
         AND {IS_DUE} ORDER BY next_look_at_ms LIMIT $2 {{skip_locked}}) \
         UPDATE idempotency_key SET next_look_at_ms = {{now}} + $1 WHERE digest {{in_due}} \
         AND {state} AND {still_due} RETURNING {columns}",
        still_due = guard(IS_DUE),
        state = Event::FindLate.state_filter(),
        columns = *COLUMNS
    );
    Sql::new("take final checks", &template).in_index_order()
});

statement!(
    CONFIRM_ABSENCE = Event::ConfirmAbsence.as_str(),
    "UPDATE idempotency_key SET next_look_at_ms = NULL, expires_at_ms = {{now}} + $3 \
     WHERE {SAME_ATTEMPT} AND {} AND expires_at_ms IS NULL",
    Event::ConfirmAbsence.state_filter()
);

statement!(
    POSTPONE = "postpone final check",
    "UPDATE idempotency_key SET next_look_at_ms = {{now}} + $3, looks = looks + 1 \
     WHERE {SAME_ATTEMPT} AND {} AND expires_at_ms IS NULL",
    Event::ConfirmAbsence.state_filter()
);

impl Keys {
    /// Returns at most `limit` released keys whose final check is due. Each is postponed by
    /// `hold_ms`, so that no other process checks it meanwhile.
    ///
    /// # Errors
    /// [`StoreError`]: keys that were postponed all the same come up again.
    pub async fn take_final_checks(
        &self,
        hold_ms: i64,
        limit: u64,
    ) -> Result<Vec<Record>, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let values = vec![hold_ms.into(), limit.into()];
        Ok(Record::read_all(&self.db.write(&TAKE, values).await?))
    }

    /// Makes the release final and starts the retention, after the final check found no booking.
    /// Does nothing if the key has changed since `seen` was read.
    ///
    /// # Errors
    /// [`StoreError`]: the final check comes up again.
    pub async fn confirm_absence(
        &self,
        seen: &Record,
        retention_ms: i64,
    ) -> Result<Transition, StoreError> {
        let values = vec![seen.reference.clone().into(), seen.attempt.into(), retention_ms.into()];
        Ok(Transition::from_rows(self.db.execute(&CONFIRM_ABSENCE, values).await?))
    }

    /// Schedules another final check in `pause_ms`, after an inconclusive one.
    ///
    /// # Errors
    /// [`StoreError`]: the final check comes up again.
    pub async fn postpone_final_check(
        &self,
        seen: &Record,
        pause_ms: i64,
    ) -> Result<(), StoreError> {
        self.db
            .execute(
                &POSTPONE,
                vec![seen.reference.clone().into(), seen.attempt.into(), pause_ms.into()],
            )
            .await?;
        Ok(())
    }
}
