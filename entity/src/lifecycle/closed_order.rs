//! Closes an order that was cancelled by its number. No creation with that number is claimed again.
//!
//! Once [`Keys::close_order`] has committed, each claim of the order has either committed or will
//! fail. So a read of its keys after that tells whether anything may still book.
//!
//! A number that is a UUID gets a row for each letter case, and each row has its own checks. So
//! releases up to 0.17.0, which know one spelling per order, also refuse and cancel both.

use sea_orm::{DbErr, EntityTrait as _, QueryResult, QueryTrait as _};

use super::Keys;
use super::fragments::{INDEXED_SENT, INDEXED_UNSENT, UNSENT};
use crate::database::StoreError;
use crate::database::sql::{Sql, guard, statement};
use crate::key::{COLUMNS, KeyDigest, Record};
use crate::spelling::other_case;
use crate::tables::closed_order::{Entity, Model};
use crate::tables::standing_booking::has_failing_cancellation_sql;

/// An order number within its account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrderId {
    pub account: String,
    pub number: String,
}

impl OrderId {
    pub fn digest(&self) -> KeyDigest {
        KeyDigest::of_order(&self.account, &self.number)
    }

    /// This order, and then its UUID in the other letter case.
    pub fn spellings(&self) -> Vec<Self> {
        let numbers = std::iter::once(self.number.clone()).chain(other_case(&self.number));
        numbers.map(|number| Self { account: self.account.clone(), number }).collect()
    }
}

/// One check of a closed order. It cannot mark the order as finished if a caller has closed the
/// order again since, because that caller may mean a booking that this check has not seen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OrderCheck {
    pub order: OrderId,
    pub(crate) closings: i64,
}

impl OrderCheck {
    fn read(row: &QueryResult) -> Result<Self, StoreError> {
        let (account, number, closings) = row.try_get_many_by_index()?;
        Ok(Self { order: OrderId { account, number }, closings })
    }
}

/// The condition that the order of this digest was open when the statement began.
pub(super) fn is_not_closed_sql(digest: &str) -> String {
    format!("(SELECT 1 FROM closed_order WHERE closed_order.digest = {digest}) IS NULL")
}

/// Returns the condition that stops the claim of a closed order, for PostgreSQL and for SQLite. A
/// key without an order number has a null `digest`, and always passes.
///
/// Nobody can close the order between this check and the claim's commit. On PostgreSQL,
/// `order_is_open` takes a lock that the closing needs too. SQLite has only one writer.
///
/// Releases up to 0.17.0 closed only one spelling, so `other_case` must be open too.
pub(super) fn stays_open_sql(digest: &str, other_case: &str) -> [String; 2] {
    let was_open = is_not_closed_sql(other_case);
    [format!("order_is_open({digest})"), is_not_closed_sql(digest)].map(|is_open| {
        format!("CASE WHEN {digest} IS NULL THEN true ELSE {is_open} AND {was_open} END")
    })
}

statement!(CLOSE as Sql, {
    let [postgres, sqlite] = ["order_is_locked(spelled_digest)", "true"].map(|is_locked| {
        format!(
            "INSERT INTO closed_order (digest, account, client_reference, \
             closed_at_ms, next_check_at_ms) SELECT spelled_digest, $1, number, {{now}}, {{now}} + $2 \
             FROM (SELECT $3 AS spelled_digest, $4 AS number UNION ALL SELECT $5, $6) AS spelling \
             WHERE CASE WHEN number IS NULL THEN false ELSE {is_locked} END \
             ON CONFLICT (digest) DO UPDATE \
             SET closings = closed_order.closings + 1, last_closed_at_ms = {{now}}, \
             next_check_at_ms = coalesce(closed_order.next_check_at_ms, excluded.next_check_at_ms) \
             RETURNING account, client_reference, closings"
        )
    });
    Sql::per_backend("close order", &postgres, &sqlite)
});

// Finds the keys of an order by scanning the unsettled keys. An index on the order number would
// slow every booking down, so only the keys that were not sent have one. 0.18.0 marks a key without
// its order. One statement reads all states, so it cannot miss a key that changes its state meanwhile.
statement!(UNSETTLED as Sql, {
    let unsent = format!("{INDEXED_UNSENT} AND {}", guard("operation = 'createReservation'"));
    let states = [
        INDEXED_SENT,
        &format!("{unsent} AND unsent_order = $3"),
        &format!("{unsent} AND unsent_order IS NULL"),
        "state = 'outcome_unknown'",
        "state = 'released' AND next_look_at_ms IS NOT NULL",
    ];
    let [postgres, sqlite] = ["position($2::bytea in request)", "instr(request, $2)"].map(|at| {
        let of_order = format!("account = $1 AND operation = 'createReservation' AND {at} = 1");
        let select = |state| {
            format!("SELECT {} FROM idempotency_key WHERE {state} AND {of_order}", *COLUMNS)
        };
        states.map(select).join(" UNION ALL ")
    });
    Sql::per_backend("find keys of order", &postgres, &sqlite)
});

statement!(
    END_CHECKS = "end order checks",
    "UPDATE closed_order SET next_check_at_ms = NULL, reviewed_closings = CASE WHEN $3 = 1 \
     THEN closings ELSE reviewed_closings END WHERE digest = $1 AND closings = $2"
);

/// The longest pause between two checks. A booking that completes during it is on no list.
const MAX_PAUSE_MS: i64 = 60_000;
/// The longest pause while a cancellation fails. An operator sees such an order already, and more
/// calls for it would take the release job's permits from withdrawals.
const MAX_FAILING_PAUSE_MS: i64 = 300_000;

/// A tenth of the order's age, up to `max_ms`.
fn pause_sql(max_ms: i64) -> String {
    let tenth = "({now} - closed_at_ms) / 10";
    format!("CASE WHEN {tenth} < {max_ms} THEN {tenth} ELSE {max_ms} END")
}

// Takes the closed orders that are due, and postpones their next check. It skips an order whose key
// may still book, so a long wait causes no writes.
//
// MATERIALIZED keeps PostgreSQL within the LIMIT. The UPDATE does not compare the time again: the
// rows are locked, and that condition could make PostgreSQL scan all due rows.
statement!(TAKE as Sql, {
    let template = format!(
        "WITH due AS MATERIALIZED (SELECT digest FROM closed_order WHERE next_check_at_ms <= {{now}} \
         AND (SELECT 1 FROM idempotency_key WHERE idempotency_key.digest = closed_order.digest \
         AND expires_at_ms IS NULL AND ({UNSENT}) IS NOT TRUE) IS NULL ORDER BY next_check_at_ms \
         LIMIT $2 {{skip_locked}}) UPDATE closed_order SET next_check_at_ms = {{now}} + $1 \
         + CASE WHEN {} THEN {} ELSE {} END WHERE digest {{in_due}} \
         RETURNING account, client_reference, closings",
        has_failing_cancellation_sql(),
        pause_sql(MAX_FAILING_PAUSE_MS),
        pause_sql(MAX_PAUSE_MS)
    );
    Sql::new("take closed orders", &template).in_index_order()
});

statement!(END_PAUSES as Sql, {
    let template = "WITH due AS MATERIALIZED (SELECT digest FROM closed_order \
         WHERE next_check_at_ms > {now} ORDER BY next_check_at_ms {skip_locked}) \
         UPDATE closed_order SET next_check_at_ms = {now} WHERE digest {in_due}";
    Sql::new("end order pauses", template).in_index_order()
});

statement!(
    SHORTEN_PAUSE = "shorten order pause",
    "UPDATE closed_order SET next_check_at_ms = {{now}} + {MAX_PAUSE_MS} WHERE digest = $1 AND {}",
    guard(&format!("next_check_at_ms > {{now}} + {MAX_PAUSE_MS}"))
);

impl Keys {
    /// Closes the order. The release job checks it in `check_in_ms`, and again until
    /// [`Keys::end_order_checks`]. So its bookings are cancelled even if this process dies now.
    /// Returns one check per spelling of its number.
    ///
    /// # Errors
    /// [`StoreError`]: the order may or may not be closed. Closing it again is harmless.
    pub async fn close_order(
        &self,
        order: &OrderId,
        check_in_ms: i64,
    ) -> Result<Vec<OrderCheck>, StoreError> {
        // Two closings in different spellings take their locks in the same order.
        let mut spellings = order.spellings();
        spellings.sort_by_key(OrderId::digest);
        let mut values = vec![order.account.clone().into(), check_in_ms.into()];
        for spelling in [spellings.first(), spellings.get(1)] {
            values.push(spelling.map(OrderId::digest).into());
            values.push(spelling.map(|order| order.number.clone()).into());
        }
        let rows = self.db.write(&CLOSE, values).await?;
        if rows.len() != spellings.len() {
            return Err(DbErr::RecordNotInserted.into());
        }
        rows.iter().map(OrderCheck::read).collect()
    }

    /// Whether the order is closed in any spelling of its number.
    pub async fn is_order_closed(&self, order: &OrderId) -> Result<bool, StoreError> {
        for spelling in order.spellings() {
            if self.closed_order(&spelling).await?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// `None` if this spelling of the order was never closed.
    pub async fn closed_order(&self, order: &OrderId) -> Result<Option<Model>, StoreError> {
        let query = Entity::find_by_id(order.digest().as_bytes().to_vec()).into_query();
        Ok(self.db.select_as("find closed order", &query).await?.pop())
    }

    /// The unsettled creations with the number of this order, by `ensure` or under a key of their
    /// caller. It finds only this spelling of the number.
    pub async fn unsettled_keys_of_order(
        &self,
        order: &OrderId,
    ) -> Result<Vec<Record>, StoreError> {
        // The canonical form of a request begins with its order number.
        let number = serde_json::Value::from(order.number.as_str());
        let beginning = format!("{{\"client_reference\":{number}").into_bytes();
        let values = vec![order.account.clone().into(), beginning.into(), order.digest().into()];
        self.db.read(&UNSETTLED, values).await?.iter().map(Record::read).collect()
    }

    /// Returns at most `limit` closed orders whose check is due. Each is postponed by `hold_ms`, so
    /// that no other process checks it meanwhile, and by a tenth of its age, up to a minute. While
    /// one of its cancellations fails, that limit is five minutes.
    pub async fn take_closed_orders(
        &self,
        hold_ms: i64,
        limit: u64,
    ) -> Result<Vec<OrderCheck>, StoreError> {
        let limit = i64::try_from(limit).unwrap_or(i64::MAX);
        let rows = self.db.write(&TAKE, vec![hold_ms.into(), limit.into()]).await?;
        rows.iter().map(OrderCheck::read).collect()
    }

    /// Makes the check of every unfinished order due now. One that is under way then runs twice, which
    /// is as harmless as a second request.
    pub async fn end_order_pauses(&self) -> Result<(), StoreError> {
        self.db.execute(&END_PAUSES, Vec::new()).await.map(drop)
    }

    /// Makes the next check due within a minute. Call it once no cancellation of the order fails,
    /// because the pause was chosen before this check. After a crash in between, the long one stays.
    pub async fn shorten_order_pause(&self, check: &OrderCheck) -> Result<(), StoreError> {
        self.db.execute(&SHORTEN_PAUSE, vec![check.order.digest().into()]).await.map(drop)
    }

    /// Stops the release job's checks of an order. Call it once the order cannot book any more, and
    /// each cancellation has succeeded or was refused. The cleanup job later looks for bookings
    /// that this check missed.
    pub async fn end_order_checks(&self, check: &OrderCheck) -> Result<(), StoreError> {
        self.end_checks(check, false).await
    }

    /// Like [`Keys::end_order_checks`], for an order whose bookings are all cancelled. The cleanup
    /// job need not review it.
    pub async fn store_order_cancelled(&self, check: &OrderCheck) -> Result<(), StoreError> {
        self.end_checks(check, true).await
    }

    async fn end_checks(&self, check: &OrderCheck, is_cancelled: bool) -> Result<(), StoreError> {
        let is_cancelled = i64::from(is_cancelled).into();
        let values = vec![check.order.digest().into(), check.closings.into(), is_cancelled];
        self.db.execute(&END_CHECKS, values).await.map(drop)
    }
}
