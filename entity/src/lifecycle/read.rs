//! Reads of keys. They change nothing.

use std::collections::{BTreeMap, BTreeSet};

use sea_orm::sea_query::{BinOper, Expr, ExprTrait as _, Order, SelectStatement};
use sea_orm::{
    ActiveEnum, ColumnTrait as _, Condition, EntityTrait as _, FromQueryResult, QueryFilter as _,
    QueryOrder as _, QuerySelect as _, QueryTrait as _,
};

use super::fragments::{INDEXED_SENT, INDEXED_UNSENT, approval_column, does_not_only_wait_sql};
use super::{Keys, Lease};
use crate::database::batch::{BatchSql, ColumnType};
use crate::database::group_commit::BatchRow;
use crate::database::scan::{TableScan, keys_without_reservation_sql};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::key::{COLUMNS, KeyDigest, KeyMarks, KeyState, Operation, Record};
use crate::tables::idempotency_key::{Column, Entity};

/// Selects keys for an operator.
#[derive(Debug, Clone, Default)]
pub struct KeyFilter {
    /// Only keys whose stored response is a refusal.
    pub only_refused: bool,
    /// Only keys whose caller got a 202.
    pub only_accepted: bool,
    pub state: Option<KeyState>,
    pub account: Option<String>,
    /// Only keys that were first claimed at least this long ago.
    pub older_than_ms: Option<i64>,
    /// The cursor: the last reference of the previous page.
    pub after: Option<String>,
    pub limit: u64,
}

#[derive(Debug, Clone, Copy)]
pub enum KeyOrder {
    OldestFirst,
    NewestFirst,
}

/// The keys that are not settled. Ages are in milliseconds; `None` if there is no such key.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, FromQueryResult)]
pub struct Backlog {
    /// Keys in progress, including those with a stale lease.
    pub in_progress: i64,
    /// Keys in progress whose lease is stale, except accepted requests that wait after a failure.
    /// Those wait for the booking system, and not for a worker.
    pub lapsed: i64,
    /// Unknown keys, except those that only wait for approval.
    pub outcome_unknown: i64,
    /// Released keys that wait for their final check.
    pub released: i64,
    pub oldest_lapsed_ms: Option<i64>,
    pub oldest_unknown_ms: Option<i64>,
    /// How long the oldest expired key has waited for the cleanup job.
    pub oldest_expired_ms: Option<i64>,
    /// The database's clock, in milliseconds since the Unix epoch.
    pub now_ms: i64,
}

/// Matches an unknown key, unless it only waits for approval.
fn is_unknown_sql() -> String {
    format!(
        "state = 'outcome_unknown' AND (obstacle IS NOT NULL OR parked_at_ms IS NOT NULL \
         OR {} IS NULL)",
        approval_column("since_ms")
    )
}

statement!(
    OLDEST_UNKNOWN = "read oldest unknown key",
    "SELECT {{now}} - min(created_at_ms) FROM idempotency_key WHERE {} AND {}",
    is_unknown_sql(),
    does_not_only_wait_sql("$1")
);

statement!(BACKLOG as Sql, {
    // A key in the queue is due from its claim, but has waited only since its worker left it.
    let stale = format!(
        "(SELECT lease_until_ms FROM idempotency_key WHERE {INDEXED_SENT} \
         AND lease_until_ms <= {{now}} UNION ALL \
         SELECT coalesce(lease_ended_at_ms, lease_until_ms) FROM idempotency_key \
         WHERE {INDEXED_UNSENT} AND lease_until_ms <= {{now}} AND unsent_failed_at_ms IS NULL) AS stale"
    );
    let unknown = &is_unknown_sql();
    let count =
        |condition: &str| format!("(SELECT count(*) FROM idempotency_key WHERE {condition})");
    let oldest = |column: &str, condition: &str| {
        format!("(SELECT {{now}} - min({column}) FROM idempotency_key WHERE {condition})")
    };
    Sql::new(
        "read backlog",
        &format!(
            "SELECT {} AS in_progress, {} AS lapsed, {} AS outcome_unknown, {} AS released, \
             {} AS oldest_lapsed_ms, {} AS oldest_unknown_ms, {} AS oldest_expired_ms, \
             {{now}} AS now_ms",
            [INDEXED_SENT, INDEXED_UNSENT].map(count).join(" + "),
            format_args!("(SELECT count(*) FROM {stale})"),
            count(unknown),
            count("state = 'released' AND next_look_at_ms IS NOT NULL"),
            format_args!("(SELECT {{now}} - min(lease_until_ms) FROM {stale})"),
            oldest("created_at_ms", unknown),
            oldest("expires_at_ms", "expires_at_ms <= {now}"),
        ),
    )
});

// It leaves out the keys that `BACKLOG` counts as stale.
statement!(
    COUNT_QUEUED = "count queued requests",
    "SELECT count(*) FROM idempotency_key WHERE {INDEXED_UNSENT} \
     AND (lease_until_ms <= {{now}} AND unsent_failed_at_ms IS NULL) IS NOT TRUE"
);

// UNION ALL lets each state use its own partial index.
statement!(FOR_A_PERSON as Sql, {
    let columns = format!("{}, {} AS approval_since_ms", *COLUMNS, approval_column("since_ms"));
    let select = |condition| format!("SELECT {columns} FROM idempotency_key WHERE {condition}");
    let parts: [&str; 4] = [
        &format!(
            "state = 'outcome_unknown' AND (next_look_at_ms IS NULL OR obstacle IS NOT NULL \
             OR coalesce({}, CASE WHEN {} THEN created_at_ms + $2 END) <= {{now}})",
            approval_column("list_at_ms"),
            does_not_only_wait_sql("$3")
        ),
        &format!("{INDEXED_SENT} AND obstacle IS NOT NULL"),
        &format!("{INDEXED_UNSENT} AND obstacle IS NOT NULL"),
        "state = 'released' AND next_look_at_ms IS NOT NULL AND obstacle IS NOT NULL",
    ];
    let all = parts.map(select).join(" UNION ALL ");
    Sql::new("list keys for a person", &format!("{all} ORDER BY created_at_ms LIMIT $1"))
});

// These reads are prepared SQL instead of built queries, because every replay and every poll runs
// one.
statement!(pub(super) FIND = "find", "SELECT {} FROM idempotency_key WHERE digest = $1", *COLUMNS);
statement!(FIND_MANY as BatchSql<1>, {
    let select = format!(
        " SELECT {} FROM idempotency_key WHERE digest IN (SELECT wanted FROM batch)",
        *COLUMNS
    );
    BatchSql::new("find", [("wanted", ColumnType::Bytes)], &select, &select)
});

// UNION ALL lets each part use its own index.
statement!(UNCOMPLETED as BatchSql<1>, {
    let columns = format!("{}, {} AS approval_since_ms", *COLUMNS, approval_column("since_ms"));
    let select = format!(
        " SELECT {columns} FROM idempotency_key \
         WHERE reference{{by_bytes}} IN (SELECT wanted FROM batch) AND state <> 'completed' \
         UNION ALL SELECT {columns} FROM idempotency_key \
         WHERE reservation_id{{by_bytes}} IN (SELECT wanted FROM batch) AND operation <> '{}' \
         AND state IN ('in_progress', 'outcome_unknown')",
        Operation::Create.as_str()
    );
    BatchSql::new("find uncompleted keys", [("wanted", ColumnType::Text)], &select, &select)
});

statement!(
    OF_RESERVATION as Sql,
    keys_without_reservation_sql("find keys", &COLUMNS, "$3", "reservation_id = $3")
);

/// One key to read. Concurrent reads are batched into one statement.
pub(super) struct KeyRead(KeyDigest);

impl BatchRow for KeyRead {
    /// An unreadable record is an error for its own caller only.
    type Output = Result<Option<Record>, StoreError>;

    fn digest(&self) -> &KeyDigest {
        &self.0
    }

    fn bytes(&self) -> usize {
        size_of::<KeyDigest>()
    }

    async fn commit(db: &Database, rows: &[Self]) -> Result<Vec<Self::Output>, StoreError> {
        if let [Self(digest)] = rows {
            let found = db.read(&FIND, vec![(*digest).into()]).await?;
            return Ok(vec![found.first().map(Record::read).transpose()]);
        }
        let wanted: BTreeSet<_> = rows.iter().map(|Self(digest)| *digest).collect();
        let found = db
            .read_batch(&FIND_MANY, wanted.into_iter().map(|digest| [digest.into()]).collect())
            .await?;
        let mut by_digest = BTreeMap::new();
        for row in &found {
            let digest: Vec<u8> = row.try_get("", "digest")?;
            by_digest.insert(digest, Record::read(row));
        }
        Ok(rows
            .iter()
            .map(|Self(digest)| by_digest.get(digest.as_bytes().as_slice()).cloned().transpose())
            .collect())
    }
}

/// Writes the value into the text of the statement. A database uses an index
/// `WHERE state = 'outcome_unknown'` only if the text has this condition, not if the value is a
/// parameter.
fn sql_literal(value: &impl ActiveEnum<Value = String>) -> Expr {
    Expr::Constant(value.to_value().into())
}

impl Keys {
    /// Finds a key, even if it has expired ([`Record::is_expired`]).
    pub async fn find(&self, digest: &KeyDigest) -> Result<Option<Record>, StoreError> {
        self.finds.commit(&self.db, KeyRead(*digest)).await?
    }

    /// Finds the key that creates this reservation, if it belongs to `account` and has not expired.
    pub async fn find_creation(
        &self,
        account: &str,
        reservation_id: &str,
    ) -> Result<Option<Record>, StoreError> {
        let of_account = Column::Account.eq(account).and(Column::Operation.eq(Operation::Create));
        let found = self
            .find_one(
                "find creation",
                self.db.bytewise(Column::Reference).eq(reservation_id).and(of_account),
            )
            .await?;
        Ok(found.filter(|record| !record.is_expired()))
    }

    /// Finds the change or cancellation of this reservation that is not settled yet. There is at
    /// most one.
    pub async fn find_unsettled_change(
        &self,
        reservation_id: &str,
    ) -> Result<Option<Record>, StoreError> {
        let unsettled = Column::State
            .into_expr()
            .is_in([sql_literal(&KeyState::InProgress), sql_literal(&KeyState::OutcomeUnknown)]);
        let change =
            Column::Operation.into_expr().ne(sql_literal(&Operation::Create)).and(unsettled);
        self.find_one(
            "find unsettled change",
            self.db.bytewise(Column::ReservationId).eq(reservation_id).and(change),
        )
        .await
    }

    /// Finds a key by its reference, for any account and operation.
    pub async fn find_by_reference(&self, reference: &str) -> Result<Option<Record>, StoreError> {
        self.find_one("find by reference", self.db.bytewise(Column::Reference).eq(reference)).await
    }

    /// Finds two kinds of keys of these reservations, in one statement:
    ///
    /// - keys that are not completed, and whose reference is one of the ids;
    /// - changes and cancellations that are in progress or have an unknown outcome.
    pub async fn find_uncompleted(
        &self,
        reservation_ids: &[&str],
    ) -> Result<Vec<(Record, KeyMarks)>, StoreError> {
        let ids = reservation_ids.iter().map(|id| [(*id).into()]).collect();
        let rows = self.db.read_batch(&UNCOMPLETED, ids).await?;
        rows.iter().map(|row| Ok((Record::read(row)?, KeyMarks::read(row)?))).collect()
    }

    /// Finds every key of this reservation, oldest first. It reads the whole table.
    pub async fn of_reservation(&self, reservation_id: &str) -> Result<Vec<Record>, StoreError> {
        let mut scan = TableScan::keys(&self.db, &OF_RESERVATION, vec![reservation_id.into()]);
        let mut keys = Vec::new();
        while let Some(rows) = scan.next().await? {
            keys.extend(Record::read_all(&rows));
        }
        keys.sort_by_key(|key| key.created_at_ms);
        Ok(keys)
    }

    /// Lists keys, oldest first. An unreadable row is skipped and logged.
    pub async fn list(&self, filter: &KeyFilter) -> Result<Vec<Record>, StoreError> {
        self.list_in_order(filter, KeyOrder::OldestFirst).await
    }

    /// Like [`Keys::list`]. The cursor of the filter follows the `order`.
    pub async fn list_in_order(
        &self,
        filter: &KeyFilter,
        order: KeyOrder,
    ) -> Result<Vec<Record>, StoreError> {
        let (order, follows) = match order {
            KeyOrder::OldestFirst => (Order::Asc, BinOper::GreaterThan),
            KeyOrder::NewestFirst => (Order::Desc, BinOper::SmallerThan),
        };
        let reference = self.db.bytewise(Column::Reference);
        let reference = match filter.state {
            // These states have small indexes. The `||` keeps the database from reading all keys in
            // the order of their references instead.
            Some(KeyState::InProgress | KeyState::OutcomeUnknown) => {
                reference.binary(BinOper::Custom("||"), Expr::Constant("".into()))
            }
            Some(KeyState::Completed | KeyState::Released) | None => reference,
        };
        let conditions = Condition::all()
            .add_option(filter.state.map(|state| Column::State.into_expr().eq(sql_literal(&state))))
            .add_option(filter.account.as_ref().map(|account| Column::Account.eq(account)))
            .add_option(filter.only_refused.then(|| Column::AnswerStatus.eq(422)))
            .add_option(filter.only_accepted.then(|| Column::AcceptedAtMs.is_not_null()))
            .add_option(
                filter
                    .older_than_ms
                    .map(|age| Expr::col(Column::CreatedAtMs).lte(self.db.ago(age))),
            )
            .add_option(
                filter.after.as_ref().map(|after| reference.clone().binary(follows, after)),
            );
        // References are UUIDs of version 7, so their index has the keys in the order of their
        // creation.
        let query =
            Entity::find().filter(conditions).order_by(reference, order).limit(filter.limit);
        let db = self.db.clone();
        let query = self.with_now_column(query);
        let read = async move { Ok(Record::read_all(&db.select("list keys", &query).await?)) };
        // Completed keys have no index for these filters, so such a list must queue with the other
        // scans.
        let may_scan = matches!(filter.state, None | Some(KeyState::Completed))
            && (filter.account.is_some()
                || filter.older_than_ms.is_some()
                || filter.only_refused
                || filter.only_accepted);
        if may_scan { self.db.with_scan_permit(read).await } else { read.await }
    }

    /// Lists the keys that need an operator, oldest first: those without a recheck, those with an
    /// obstacle, and unknown ones older than `patience_ms`, unless they only wait for the end of their
    /// in-flight window. A key that waits for approval is listed at its own `list_at_ms` instead.
    pub async fn list_needing_operator(
        &self,
        patience_ms: i64,
        window_ms: i64,
        limit: u32,
    ) -> Result<Vec<(Record, KeyMarks)>, StoreError> {
        let values = vec![i64::from(limit).into(), patience_ms.into(), window_ms.into()];
        let rows = self.db.read(&FOR_A_PERSON, values);
        let read = |row| Some((Record::read(row).ok()?, KeyMarks::read(row).ok()?));
        Ok(rows.await?.iter().filter_map(read).collect())
    }

    /// Reads the marks of a key. Returns empty marks if another attempt has begun since `seen` was
    /// read.
    pub async fn marks(&self, seen: &Record) -> Result<KeyMarks, StoreError> {
        Ok(self.find_marks(seen, None).await?.unwrap_or_default())
    }

    /// Reads the marks for the worker that has just `taken` a key. Returns `None` if it has lost the
    /// lease since. A cancellation ends the lease of a key that is marked as not sent, and that mark
    /// with it. A worker that saw no mark would send without the write that fails in this case.
    pub async fn marks_under_lease(
        &self,
        taken: &Record,
        lease: &Lease,
    ) -> Result<Option<KeyMarks>, StoreError> {
        self.find_marks(taken, Some(Column::LeaseToken.eq(&lease.token))).await
    }

    async fn find_marks(
        &self,
        seen: &Record,
        condition: Option<Expr>,
    ) -> Result<Option<KeyMarks>, StoreError> {
        let same = Entity::find()
            .filter(self.db.bytewise(Column::Reference).eq(&seen.reference))
            .filter(Column::Attempt.eq(seen.attempt))
            .apply_if(condition, |select, condition| select.filter(condition))
            .expr_as(Expr::cust(approval_column("since_ms")), "approval_since_ms");
        let row = self.db.select("read marks", &self.with_now_column(same)).await?.pop();
        row.as_ref().map(KeyMarks::read).transpose()
    }

    /// Counts the keys that are not settled, and measures how long the oldest ones wait. The
    /// indexes answer this, however many keys are completed.
    pub async fn backlog(&self) -> Result<Backlog, StoreError> {
        let rows = self.db.read(&BACKLOG, Vec::new()).await?;
        Ok(rows
            .first()
            .map(|row| Backlog::from_query_result(row, ""))
            .transpose()?
            .unwrap_or_default())
    }

    /// Counts the keys in progress that wait for the booking system, and have no stale lease.
    pub async fn count_queued(&self) -> Result<i64, StoreError> {
        let row = self.db.read(&COUNT_QUEUED, Vec::new()).await?.pop();
        Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.unwrap_or_default())
    }

    /// Like [`Backlog::oldest_unknown_ms`], but leaves out a key that only waits for the end of its
    /// in-flight window.
    pub async fn oldest_overdue_unknown_ms(
        &self,
        window_ms: i64,
    ) -> Result<Option<i64>, StoreError> {
        let row = self.db.read(&OLDEST_UNKNOWN, vec![window_ms.into()]).await?.pop();
        Ok(row.map(|row| row.try_get_by_index(0)).transpose()?.flatten())
    }

    async fn find_one(&self, name: &str, condition: Expr) -> Result<Option<Record>, StoreError> {
        let query = self.with_now_column(Entity::find().filter(condition));
        self.db.select(name, &query).await?.first().map(Record::read).transpose()
    }

    /// Adds the database's clock, which [`Record::read`] needs.
    fn with_now_column(&self, query: sea_orm::Select<Entity>) -> SelectStatement {
        query.expr_as(self.db.now(), "now_ms").into_query()
    }
}
