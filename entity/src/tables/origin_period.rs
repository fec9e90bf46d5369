//! The table `origin_period`. Each move to another origin begins a *period*, whose bookings went to
//! that origin. The table says of which periods a lookup at the stored origin has found a booking.

use std::collections::BTreeMap;
use std::ops::Range;

use sea_orm::QueryTrait as _;
use sea_orm::entity::prelude::*;

use super::{booking_system, origin_change};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

/// Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "origin_period")]
pub struct Model {
    /// The time of the move, or 0 for the first period.
    #[sea_orm(primary_key, auto_increment = false)]
    pub began_at_ms: i64,
    /// The beginning of the period in which a lookup found one of this period's bookings. It counts
    /// only while that period lasts, so every move voids it, also one that 0.18.0 stores.
    pub found_in_ms: Option<i64>,
    /// A reservation that was confirmed in this period. Its key may be from an earlier one, and
    /// then it is not among the latest reservations.
    pub confirmed_id: Option<String>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

// Keeps the beginning of the period that is about to end, because `origin_change` has only one row.
statement!(
    pub(super) KEEP_BEGINNING = "keep origin period",
    "INSERT INTO origin_period (began_at_ms) SELECT changed_at_ms FROM origin_change WHERE true \
     ON CONFLICT DO NOTHING"
);

// A process that has not noticed a move must not undo what the new origin has found.
statement!(
    STORE_FOUND = "store found period",
    "INSERT INTO origin_period (began_at_ms, found_in_ms) VALUES ($1, $2) \
     ON CONFLICT (began_at_ms) DO UPDATE SET found_in_ms = excluded.found_in_ms \
     WHERE coalesce(origin_period.found_in_ms, -1) < excluded.found_in_ms"
);

statement!(
    STORE_CONFIRMED = "store confirmed period",
    "INSERT INTO origin_period (began_at_ms, confirmed_id) VALUES ($1, $2) \
     ON CONFLICT (began_at_ms) DO UPDATE SET confirmed_id = excluded.confirmed_id"
);

/// The periods as they were read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Periods {
    /// The origin of the current period. `None`: no server has stored one.
    pub origin: Option<String>,
    /// The beginning of each period, and its row if it has one.
    rows: BTreeMap<i64, Option<Model>>,
}

impl Periods {
    pub async fn read(db: &Database) -> Result<Self, StoreError> {
        let rows: Vec<Model> = db.select_as("read periods", &Entity::find().into_query()).await?;
        let mut rows =
            BTreeMap::from_iter(rows.into_iter().map(|row| (row.began_at_ms, Some(row))));
        for began_at_ms in [0, origin_change::changed_at_ms(db).await?.unwrap_or(0)] {
            rows.entry(began_at_ms).or_default();
        }
        // The origin comes last. If a server moves meanwhile, the old origin must not get the new
        // period.
        Ok(Self { origin: booking_system::noted(db).await?.map(|row| row.origin), rows })
    }

    /// Returns the period that has this time.
    pub fn at(&self, at_ms: i64) -> Range<i64> {
        let beginnings = || self.rows.keys().copied();
        let start = beginnings().rfind(|began| *began <= at_ms).unwrap_or(0);
        start..beginnings().find(|began| *began > start).unwrap_or(i64::MAX)
    }

    pub fn current(&self) -> Range<i64> {
        self.at(i64::MAX)
    }

    /// Whether a lookup at the stored origin has found a booking of this period.
    pub fn has_found(&self, period: &Range<i64>) -> bool {
        self.row(period).and_then(|row| row.found_in_ms) == Some(self.current().start)
    }

    /// See [`Model::confirmed_id`].
    pub fn confirmed_id(&self, period: &Range<i64>) -> Option<&str> {
        self.row(period)?.confirmed_id.as_deref()
    }

    fn row(&self, period: &Range<i64>) -> Option<&Model> {
        self.rows.get(&period.start)?.as_ref()
    }

    /// Stores that the current period has confirmed this reservation.
    pub async fn store_confirmed(&self, db: &Database, id: &str) -> Result<(), StoreError> {
        db.execute(&STORE_CONFIRMED, vec![self.current().start.into(), id.into()]).await.map(drop)
    }

    /// Stores that a lookup at [`Periods::origin`] has found a booking of this period. It has no
    /// effect if a server has moved since these periods were read.
    pub async fn store_found(&self, db: &Database, period: &Range<i64>) -> Result<(), StoreError> {
        db.execute(&STORE_FOUND, vec![period.start.into(), self.current().start.into()]).await?;
        Ok(())
    }
}
