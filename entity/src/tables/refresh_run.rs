//! The table `refresh_run`. Its only row lets all processes share one run of the refresh job: its
//! lease, its budget of lookups, and its place among the reservations.
//!
//! The lease protects only the budget. Two refreshes of one reservation are safe.

use sea_orm::entity::prelude::*;
use uuid::Uuid;

use super::audit_word::AuditWord;
use super::reservation::has_not_ended_sql;
use crate::database::scan::TableScan;
use crate::database::sql::{Sql, guard, statement};
use crate::database::{Database, StoreError};

/// Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "refresh_run")]
pub struct Model {
    /// Always 1.
    #[sea_orm(primary_key, auto_increment = false)]
    pub id: i64,
    /// The last reservation that a run has finished. Runs go from the newest to the oldest, so new
    /// bookings cannot keep them from ever coming round.
    pub below_id: Option<String>,
    /// The lookups that the latest run has begun.
    pub lookups: i64,
    /// When the schedule fires after the latest scheduled run. Processes compute the same value for
    /// one tick, even if their clocks differ.
    pub next_tick_ms: Option<i64>,
    pub lease_token: String,
    pub lease_until_ms: i64,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

// A tick is compared for equality, so a clock that was far ahead once stops no later run.
statement!(
    CLAIM = "claim refresh run",
    "INSERT INTO refresh_run (id, lookups, next_tick_ms, lease_token, lease_until_ms) \
     VALUES (1, 0, $1, $2, {{now}} + $3) ON CONFLICT (id) DO UPDATE SET lookups = 0, \
     next_tick_ms = coalesce(excluded.next_tick_ms, refresh_run.next_tick_ms), \
     lease_token = excluded.lease_token, lease_until_ms = excluded.lease_until_ms \
     WHERE refresh_run.lease_until_ms <= {{now}} \
     AND (refresh_run.next_tick_ms = excluded.next_tick_ms) IS NOT TRUE RETURNING below_id"
);

statement!(
    TAKE_LOOKUP = "renew refresh run",
    "UPDATE refresh_run SET lookups = lookups + 1, below_id = $2, lease_until_ms = {{now}} + $3 \
     WHERE lease_token = $1 AND lookups < $4"
);

statement!(
    END = "end refresh run",
    "UPDATE refresh_run SET below_id = $2, lease_until_ms = 0 WHERE lease_token = $1"
);

statement!(CANDIDATES as Sql, {
    let is_wanted = guard(&format!(
        "{} AND (status = 'confirmed' OR (updated_at_ms > {{now}} - $3 AND (SELECT 1 \
         FROM operator_action WHERE reference = reservation.id AND said = '{}' LIMIT 1) IS NOT NULL))",
        has_not_ended_sql(),
        AuditWord::CancellationSynced.as_str()
    ));
    let template = format!(
        "SELECT id FROM reservation WHERE id{{by_bytes}} >= $1 AND id{{by_bytes}} < $2 \
         AND {is_wanted}"
    );
    // A plan from the time of an empty audit log would read all of it for each cancelled row.
    Sql::new("scan reservations to refresh", &template).in_index_order()
});

/// The run that this process has claimed.
#[derive(Debug)]
pub struct ClaimedRun {
    db: Database,
    token: String,
    lease_ms: i64,
    /// As [`Model::below_id`]. The next statement stores it, so a crash repeats one lookup.
    pub below_id: Option<String>,
}

impl ClaimedRun {
    /// Returns `None` while another run has the lease, or if one has begun for the same tick. A run
    /// by hand has no tick.
    pub async fn claim(
        db: &Database,
        next_tick_ms: Option<i64>,
        lease_ms: i64,
    ) -> Result<Option<Self>, StoreError> {
        let token = Uuid::new_v4().to_string();
        let values = vec![next_tick_ms.into(), token.clone().into(), lease_ms.into()];
        let Some(row) = db.write(&CLAIM, values).await?.pop() else { return Ok(None) };
        Ok(Some(Self { db: db.clone(), token, lease_ms, below_id: row.try_get_by_index(0)? }))
    }

    /// Counts one lookup and renews the lease. Returns false if the run has made `budget` lookups,
    /// or another run has taken over.
    pub async fn take_lookup(&self, budget: i64) -> Result<bool, StoreError> {
        let values = vec![
            self.token.clone().into(),
            self.below_id.clone().into(),
            self.lease_ms.into(),
            budget.into(),
        ];
        Ok(self.db.execute(&TAKE_LOOKUP, values).await? == 1)
    }

    pub async fn end(self) -> Result<(), StoreError> {
        self.db.execute(&END, vec![self.token.into(), self.below_id.into()]).await.map(drop)
    }
}

/// Goes once round the reservations that have not ended: the confirmed ones, and those that a
/// refresh has cancelled. No index has them, so it reads the table batch by batch.
pub struct Candidates {
    scan: TableScan,
    /// The scan from the newest reservation down to the id at which the round began.
    rest: Option<(TableScan, String)>,
    last_id: String,
}

impl Candidates {
    pub fn below(db: &Database, id: Option<String>, cancelled_within_ms: i64) -> Self {
        let all = || TableScan::reservations(db, &CANDIDATES, vec![cancelled_within_ms.into()]);
        let scan = id.clone().map_or_else(all, |id| all().below(id));
        Self { scan, rest: id.map(|id| (all(), id)), last_id: String::new() }
    }

    /// Returns the ids in the next batch, newest first. A batch may have none.
    pub async fn next_batch(&mut self) -> Result<Option<Vec<String>>, StoreError> {
        if self.scan.has_passed(&self.last_id) {
            let Some(rest) = self.rest.take() else { return Ok(None) };
            (self.scan, self.last_id) = rest;
        }
        let rows = self.scan.next().await?.unwrap_or_default();
        let ids = rows.iter().map(|row| row.try_get_by_index::<String>(0));
        let mut ids = ids.collect::<Result<Vec<_>, _>>()?;
        ids.retain(|id| *id >= self.last_id);
        ids.sort_unstable_by(|one, other| other.cmp(one));
        Ok(Some(ids))
    }
}
