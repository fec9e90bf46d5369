//! What a key stores beside its state. `ARCHITECTURE.md` says who sets and clears each mark.
//!
//! [`Record`](super::Record) is released and cannot grow, so the marks are read beside it.

use sea_orm::{DeriveActiveEnum, EnumIter, QueryResult};

use super::KeyState;
use super::record::Row;
use crate::database::StoreError;

/// A lookup has shown something that only a person can put right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, DeriveActiveEnum)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
pub enum Obstacle {
    /// Several bookings have our reference, or one that is not ours has it.
    SeveralBookings,
    /// Lookups no longer show a booking that was pending.
    Vanished,
    /// A booking that was pending is approved with other values than were asked for.
    OtherValues,
    /// The cancellation of a pending booking does not get through.
    NotWithdrawn,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Marks {
    /// The key is marked as not sent.
    pub is_unsent: bool,
    /// Its caller has a 202.
    pub is_accepted: bool,
    pub first_failure_ms_ago: Option<i64>,
    pub doubted_reference: Option<String>,
    pub is_parked: bool,
    pub obstacle: Option<Obstacle>,
    /// The booking was pending before the first send of this change.
    pub was_pending: bool,
    /// The booking system has shown the request as pending.
    pub is_waiting: bool,
}

impl Marks {
    pub(crate) fn read(row: &QueryResult) -> Result<Self, StoreError> {
        let Row { key, now_ms } = Row::read(row)?;
        Ok(Self {
            is_unsent: key.state == KeyState::InProgress && key.unsent_attempt == Some(key.attempt),
            is_accepted: key.accepted_at_ms.is_some(),
            first_failure_ms_ago: key.unsent_failed_at_ms.map(|at| now_ms - at),
            doubted_reference: key.doubted_reference,
            is_parked: key.state == KeyState::OutcomeUnknown && key.parked_at_ms.is_some(),
            obstacle: key.obstacle,
            was_pending: key.was_pending == Some(1),
            is_waiting: row.try_get::<Option<i64>>("", "waiting_since_ms")?.is_some(),
        })
    }
}
