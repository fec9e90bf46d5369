//! What a key stores beside its state. `marks.md` says who sets and clears each mark.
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

/// How the booking was before a change was sent. 0.7.0 reads every number but 1 as booked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum BeforeChange {
    #[default]
    Booked = 0,
    /// The change does not wait for approval.
    Pending = 1,
    /// Staff had set other values.
    Edited = 2,
    /// Staff had set the requested values, so a lookup that shows them proves no approval.
    AsRequested = 3,
    /// The booking had those values before a repetition. Our first call may have set them, so the
    /// worker doubts them only while the request waits for approval.
    AsRepeated = 4,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Marks {
    // A call with an unknown outcome
    pub doubted_reference: Option<String>,
    pub unchecked_refusal: Option<String>,

    // An accepted request (202)
    pub is_accepted: bool,
    /// The key is marked as not sent.
    pub is_unsent: bool,
    pub first_failure_ms_ago: Option<i64>,

    // Approval
    /// The booking system has shown the request as pending.
    pub is_waiting: bool,
    pub before_change: BeforeChange,

    // A need for a person
    pub is_parked: bool,
    pub obstacle: Option<Obstacle>,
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
            unchecked_refusal: key.unchecked_refusal,
            before_change: match key.was_pending {
                Some(1) => BeforeChange::Pending,
                Some(2) => BeforeChange::Edited,
                Some(3) => BeforeChange::AsRequested,
                Some(4) => BeforeChange::AsRepeated,
                _ => BeforeChange::Booked,
            },
            is_waiting: row.try_get::<Option<i64>>("", "waiting_since_ms")?.is_some(),
        })
    }
}
