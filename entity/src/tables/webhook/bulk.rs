//! Changes any number of events in short commits. One statement for a million events would keep
//! SQLite's write lock from the bookings for many seconds.

use sea_orm::entity::prelude::*;
use sea_orm::{QueryOrder as _, QuerySelect as _, QueryTrait as _};
use tokio::time::{Instant, sleep};

use super::event::{Column, Entity};
use crate::database::cleanup::is_listed_sql;
use crate::database::sql::Sql;
use crate::database::{Database, Planning, StoreError};

const BATCH_SIZE: usize = 1000;

/// Builds `change` for the events whose ids `$1` lists. It locks them in the order of their ids.
/// Otherwise two statements that change several could wait for each other.
pub(super) fn change_listed_sql(name: &'static str, change: &str) -> Sql {
    let [postgres, sqlite] = is_listed_sql("webhook_event", "ORDER BY id FOR UPDATE")
        .map(|is_listed| format!("{change} WHERE {is_listed}"));
    Sql::per_backend(name, &postgres, &sqlite)
}

/// Gives `change` the ids of the events that meet `which`, batch by batch and oldest first. Returns
/// the sum of its results. The search takes no lock. After an error, the earlier batches stay
/// changed.
pub(super) async fn in_batches<F: Future<Output = Result<u64, StoreError>>>(
    db: &Database,
    which: Expr,
    change: impl Fn(Vec<i64>) -> F,
) -> Result<u64, StoreError> {
    let (mut changed, mut last_id) = (0, 0);
    loop {
        let next = Entity::find()
            .select_only()
            .column(Column::Id)
            .filter(which.clone())
            .filter(Column::Id.gt(last_id))
            .order_by_asc(Column::Id)
            .limit(BATCH_SIZE as u64)
            .into_query();
        let rows = db.select_with(Planning::IndexOrder, "find events", &next).await?;
        let ids: Vec<i64> =
            rows.iter().map(|row| row.try_get_by_index(0)).collect::<Result<_, _>>()?;
        let Some(&last) = ids.last() else { return Ok(changed) };
        let is_full = ids.len() == BATCH_SIZE;
        let began = Instant::now();
        changed += change(ids).await?;
        if !is_full {
            return Ok(changed);
        }
        last_id = last;
        if !db.is_postgres() {
            // Other processes only poll for the write lock, so they need a pause to get it.
            sleep(began.elapsed()).await;
        }
    }
}
