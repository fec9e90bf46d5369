//! The table `waiting_key`: the keys whose booking or change the booking system has, and about
//! which it still decides. Only the holder of the key's lease writes a row.
//!
//! A row counts only while its key is unsettled, so no commit that completes a key pays for it. The
//! cleanup job deletes the row later.

use sea_orm::entity::prelude::*;

/// Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "waiting_key")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub digest: Vec<u8>,
    /// A later key with the same digest has another one.
    pub reference: String,
    /// The id of the pending booking.
    pub booking_id: String,
    pub since_ms: i64,
    /// From then on, the key shares one slot of the release job with all others that wait.
    pub slow_from_ms: i64,
    /// When it goes on the list for a person.
    pub list_at_ms: i64,
    /// While this equals the key's `maybe_sent_until_ms`, the response to every write has named
    /// `booking_id`. A worker of any release that sends again changes that column.
    pub answered_until_ms: Option<i64>,
    /// Since when lookups do not show the booking.
    pub absent_since_ms: Option<i64>,
    /// When a worker may have cancelled the booking. It is committed before that call.
    pub withdrawn_at_ms: Option<i64>,
    /// The time of the latest request to withdraw it that the booking system has refused.
    pub refused_wish_ms: Option<i64>,
    /// The quantity, the start and the end that the response showed, as a JSON array, unless they
    /// are the requested ones.
    pub adjusted: Option<String>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}
