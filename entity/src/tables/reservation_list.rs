//! Lists of reservations.
//!
//! One index gives the rows of a list in their order. A filter that this index does not answer may
//! pass over any number of them, so such a list is read in batches: one statement finds the end of
//! a batch in the index, and another one applies the filters up to there.

use sea_orm::{IdenStatic as _, QueryResult};
use uuid::Uuid;

use super::reservation::{Column, LATEST_REFERENCE, Reservation, Status, columns};
use crate::database::scan::BATCH_ROWS;
use crate::database::sql::{Sql, column_list};
use crate::database::{Database, ScanQueue, StoreError};
use crate::spelling::other_case;
use crate::timestamp::Timestamp;

/// What to list: newest first, or in the order of their starts if a time is given. An absent filter
/// matches every reservation.
#[derive(Debug, Clone, Default)]
pub struct ListSelection {
    pub account: Option<String>,
    pub status: Option<Status>,
    pub client_reference: Option<String>,
    pub item_code: Option<String>,
    pub starts_from: Option<Timestamp>,
    pub starts_before: Option<Timestamp>,
    pub after: Option<Cursor>,
}

impl ListSelection {
    const fn sorts_by_start(&self) -> bool {
        self.starts_from.is_some() || self.starts_before.is_some()
    }

    /// Whether the cursor comes from a list in the same order. Another one would skip reservations.
    pub fn cursor_matches_sort(&self) -> bool {
        self.after.as_ref().is_none_or(|after| after.start.is_some() == self.sorts_by_start())
    }
}

/// The place of the last reservation of a page. It holds its values, so it stays valid whatever
/// becomes of that reservation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cursor {
    pub(super) start: Option<Timestamp>,
    pub(super) id: String,
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.id)?;
        self.start.map_or(Ok(()), |start| write!(f, "_{}", start.micros()))
    }
}

impl std::str::FromStr for Cursor {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (id, start) = text.split_once('_').unwrap_or((text, ""));
        let start = start.parse().ok().and_then(|micros| Timestamp::from_micros(micros).ok());
        let cursor = Uuid::parse_str(id).ok().map(|id| Self { start, id: id.to_string() });
        cursor
            .filter(|cursor| cursor.to_string() == text)
            .ok_or("must be the `next_cursor` of a page")
    }
}

/// Returns at most `limit` reservations, and the cursor for the next ones if there are more.
pub async fn select(
    db: &Database,
    selection: ListSelection,
    limit: u64,
) -> Result<(Vec<Reservation>, Option<Cursor>), StoreError> {
    select_with_queue(db, ScanQueue::Clients, selection, limit).await
}

/// Like [`select`], with the scan permits of this queue.
pub async fn select_with_queue(
    db: &Database,
    queue: ScanQueue,
    selection: ListSelection,
    limit: u64,
) -> Result<(Vec<Reservation>, Option<Cursor>), StoreError> {
    // One more reservation shows whether there is a next page.
    let wanted = limit.saturating_add(1);
    let mut page = read_first(db, queue, selection.clone(), wanted).await?;
    // The index sorts the reservations of each spelling, so each is read by itself.
    if let Some(other) = selection.client_reference.as_deref().and_then(other_case) {
        let other = ListSelection { client_reference: Some(other), ..selection.clone() };
        page.extend(read_first(db, queue, other, wanted).await?);
        page.sort_by(|a, b| match selection.sorts_by_start() {
            true => (a.details.starts_at, &a.id).cmp(&(b.details.starts_at, &b.id)),
            false => b.id.cmp(&a.id),
        });
    }
    let has_more = page.len() as u64 > limit;
    page.truncate(usize::try_from(limit).unwrap_or(usize::MAX));
    let next = page.last().filter(|_| has_more).map(|last| Cursor {
        start: last.details.starts_at.filter(|_| selection.sorts_by_start()),
        id: last.id.clone(),
    });
    Ok((page, next))
}

/// Returns the first `wanted` reservations. It compares the order number exactly.
async fn read_first(
    db: &Database,
    queue: ScanQueue,
    mut selection: ListSelection,
    wanted: u64,
) -> Result<Vec<Reservation>, StoreError> {
    let mut page = Vec::new();
    // Most filters leave out little, so a small first batch fills the page and needs no scan
    // permit.
    let mut size = wanted.saturating_add(wanted / 4).min(BATCH_ROWS).next_multiple_of(16);
    let mut takes_permit = selection.spans_accounts() || !selection.is_sorted_by_index();
    loop {
        let batch = ListBatch { db: db.clone(), selection: selection.clone() };
        let read = batch.read(size, wanted - page.len() as u64);
        let (found, end) = db.read_with_timeout(takes_permit.then_some(queue), read).await?;
        page.extend(found);
        if end.is_none() || page.len() as u64 == wanted {
            break;
        }
        selection.after = end;
        size = BATCH_ROWS;
        takes_permit = true;
    }
    Ok(page)
}

impl ListSelection {
    /// The indexes of starts and of order numbers begin with the account.
    const fn spans_accounts(&self) -> bool {
        self.account.is_none() && (self.sorts_by_start() || self.client_reference.is_some())
    }

    /// Otherwise the few reservations of an order are sorted.
    const fn is_sorted_by_index(&self) -> bool {
        self.client_reference.is_none() || (self.account.is_some() && !self.sorts_by_start())
    }

    /// Whether it lists one account by its ids.
    const fn is_whole_account(&self) -> bool {
        self.account.is_some() && self.client_reference.is_none() && !self.sorts_by_start()
    }

    fn uses_index_of_cancelled(&self) -> bool {
        self.is_whole_account() && self.status == Some(Status::Cancelled)
    }

    /// The conditions that the index does not answer. None of them may lead to another index.
    fn unindexed_conditions(&self) -> Vec<&'static str> {
        let status = self.status.filter(|_| !self.uses_index_of_cancelled());
        let status = status.map(|status| match status {
            Status::Confirmed => "status = 'confirmed'",
            Status::Cancelled => "status <> 'confirmed'",
        });
        status.into_iter().chain(self.item_code.as_ref().map(|_| "item_code = $3")).collect()
    }

    /// The sum keeps a list of an order away from the index of starts.
    const fn start_column_sql(&self) -> &'static str {
        if self.client_reference.is_some() { "starts_at_us + 0" } else { "starts_at_us" }
    }

    /// The conditions that the index answers, besides the account.
    fn indexed_conditions(&self, has_end: bool) -> Vec<String> {
        // These indexes are partial, and are used only if the statement has their conditions too.
        let of_order = "client_reference{by_bytes} = $2 AND client_reference <> ''";
        let mut range: Vec<String> = Vec::new();
        range.extend(self.client_reference.as_ref().map(|_| of_order.into()));
        if self.uses_index_of_cancelled() {
            range.push("status = 'cancelled'".into());
        } else if self.is_whole_account() {
            range.push(BY_ACCOUNT.into());
        }
        if !self.sorts_by_start() {
            // PostgreSQL must not take the index of ids for a cursor, and sort all that it finds.
            let before = if self.is_whole_account() {
                "(account{by_bytes}, id{by_bytes}) < ($1, $7)"
            } else if self.client_reference.is_some() {
                "(id{by_bytes} < $7) IS TRUE"
            } else {
                "id{by_bytes} < $7"
            };
            range.extend(self.after.as_ref().map(|_| before.into()));
            return range;
        }
        let start = self.start_column_sql();
        range.push(format!("{start} IS NOT NULL"));
        // With two bounds on one side, the database may read up to the wider one.
        range.extend(match &self.after {
            Some(after) if after.start.is_some() && after.start >= self.starts_from => {
                Some(format!("({start}, id{{by_bytes}}) > ($6, $7)"))
            }
            _ => self.starts_from.map(|_| format!("{start} >= $4")),
        });
        range.extend(if has_end {
            Some(format!("({start}, id{{by_bytes}}) <= ($8, $9)"))
        } else {
            self.starts_before.map(|_| format!("{start} < $5"))
        });
        range
    }

    fn order_by_sql(&self) -> String {
        match (self.sorts_by_start(), &self.account) {
            (true, _) => format!("{}, id{{by_bytes}}", self.start_column_sql()),
            (false, Some(_)) => "account{by_bytes} DESC, id{by_bytes} DESC".into(),
            (false, None) => "id{by_bytes} DESC".into(),
        }
    }
}

/// Every row meets this condition of the index of accounts. Only a list names it, so no other
/// statement can read a whole account to find one id or one order.
const BY_ACCOUNT: &str = "id <> ''";

/// Takes each account from an index in one step. It names [`BY_ACCOUNT`].
pub(crate) const ACCOUNTS: &str = "WITH RECURSIVE known (name) AS (SELECT (SELECT account{by_bytes} \
     FROM reservation WHERE account{by_bytes} >= '' AND id <> '' ORDER BY 1 LIMIT 1) \
     UNION ALL SELECT (SELECT account{by_bytes} FROM reservation WHERE account{by_bytes} > name \
     AND id <> '' ORDER BY 1 LIMIT 1) FROM known WHERE name IS NOT NULL)";

/// The part of a list that follows its cursor.
struct ListBatch {
    db: Database,
    selection: ListSelection,
}

impl ListBatch {
    /// Returns at most `limit` reservations from among the next `size` rows of each account, and
    /// the last of those rows if the list may have to go on after it.
    async fn read(
        self,
        size: u64,
        limit: u64,
    ) -> Result<(Vec<Reservation>, Option<Cursor>), StoreError> {
        let selection = &self.selection;
        let filters = self.selection.unindexed_conditions();
        let may_scan = !filters.is_empty() || selection.spans_accounts();
        let filters: Vec<_> = filters.into_iter().map(String::from).collect();
        let has_batches = may_scan && selection.is_sorted_by_index();
        if !has_batches || selection.sorts_by_start() {
            let end = if has_batches { self.find_end_cursor(size).await? } else { None };
            let conditions = [selection.indexed_conditions(end.is_some()), filters].concat();
            let rows = self.source_clauses_sql(self.account_condition(), conditions);
            return Ok((self.reservations(&rows, end.as_ref(), limit).await?, end));
        }
        // For a range of ids, PostgreSQL would read those of all accounts. So the batch is counted
        // off instead. A reservation that is stored meanwhile moves its end forward, never back.
        let batch =
            self.source_clauses_sql(self.account_condition(), selection.indexed_conditions(false));
        let rows = format!(
            "FROM (SELECT {} {batch} LIMIT {size}) AS reservation WHERE {} ORDER BY {}",
            column_list::<Column>(),
            filters.join(" AND "),
            selection.order_by_sql()
        );
        let mut found = self.reservations(&rows, None, limit).await?;
        let end =
            if found.len() as u64 == limit { None } else { self.find_end_cursor(size).await? };
        found.retain(|one| end.as_ref().is_none_or(|end| one.id >= end.id));
        Ok((found, end))
    }

    async fn reservations(
        &self,
        rows: &str,
        end: Option<&Cursor>,
        limit: u64,
    ) -> Result<Vec<Reservation>, StoreError> {
        let columns: Vec<_> = columns().map(|column| column.as_str()).collect();
        let text = format!(
            "SELECT {}, {LATEST_REFERENCE} AS booked_as, {{now}} AS now_ms {rows} LIMIT $10",
            columns.join(", ")
        );
        self.run(&text, end, limit).await?.iter().map(Reservation::read).collect()
    }

    async fn find_end_cursor(&self, size: u64) -> Result<Option<Cursor>, StoreError> {
        let selection = &self.selection;
        let last = |account| {
            format!(
                "{} LIMIT 1 OFFSET $10",
                self.source_clauses_sql(account, selection.indexed_conditions(false))
            )
        };
        let text = if selection.spans_accounts() {
            // The batch of the account that ends first decides.
            let each = last(Some("account{by_bytes} = name".into()));
            let ends = self
                .in_subquery_sql("id", &format!("{ACCOUNTS} SELECT (SELECT id {each}) FROM known"));
            format!(
                "SELECT id, starts_at_us {} LIMIT 1",
                self.source_clauses_sql(Some(ends), Vec::new())
            )
        } else if selection.sorts_by_start() {
            format!("SELECT id, starts_at_us {}", last(self.account_condition()))
        } else {
            format!("SELECT id, CAST(NULL AS bigint) {}", last(self.account_condition()))
        };
        let Some(row) = self.run(&text, None, size - 1).await?.pop() else { return Ok(None) };
        let (id, start): (String, Option<i64>) = row.try_get_many_by_index()?;
        let start = start.map(Timestamp::from_micros).transpose();
        let start = start.map_err(|_| StoreError::Unreadable("reservation.starts_at_us".into()))?;
        Ok(Some(Cursor { start, id }))
    }

    fn account_condition(&self) -> Option<String> {
        if self.selection.account.is_none() {
            let all =
                || self.in_subquery_sql("account", &format!("{ACCOUNTS} SELECT name FROM known"));
            return self.selection.spans_accounts().then(all);
        }
        // The cursor is the upper bound. Beside `=`, a scan would begin at the account's last id.
        if self.selection.is_whole_account() && self.selection.after.is_some() {
            return Some("account{by_bytes} >= $1".into());
        }
        // For a single account, PostgreSQL may read all ids downwards instead, past the
        // reservations of all others. From two accounts, even if they are the same, only the index
        // of the account gives the rows in this order.
        let twice = self.db.is_postgres() && !self.selection.sorts_by_start();
        Some(format!("account{{by_bytes}} {}", if twice { "IN ($1, $1)" } else { "= $1" }))
    }

    /// With `IN`, PostgreSQL may read a whole index and test each row.
    fn in_subquery_sql(&self, column: &str, select: &str) -> String {
        if self.db.is_postgres() {
            format!("{column}{{by_bytes}} = ANY (ARRAY({select}))")
        } else {
            format!("{column} IN ({select})")
        }
    }

    fn source_clauses_sql(&self, of_account: Option<String>, conditions: Vec<String>) -> String {
        let all: Vec<_> = of_account.into_iter().chain(conditions).collect();
        let all = if all.is_empty() { "true".into() } else { all.join(" AND ") };
        format!("FROM reservation WHERE {all} ORDER BY {}", self.selection.order_by_sql())
    }

    /// Every statement gets all values, so each has the same number everywhere.
    async fn run(
        &self,
        text: &str,
        end: Option<&Cursor>,
        count: u64,
    ) -> Result<Vec<QueryResult>, StoreError> {
        let ListSelection {
            account,
            client_reference,
            item_code,
            starts_from,
            starts_before,
            after,
            status: _,
        } = self.selection.clone();
        let mut values: Vec<sea_orm::Value> =
            vec![account.into(), client_reference.into(), item_code.into()];
        values.extend([starts_from, starts_before].map(|at| at.map(Timestamp::micros).into()));
        for place in [after.as_ref(), end] {
            values.push(place.and_then(|place| place.start).map(Timestamp::micros).into());
            values.push(place.map(|place| place.id.clone()).into());
        }
        values.push(i64::try_from(count).unwrap_or(i64::MAX).into());
        self.db.read(&Sql::new("list reservations", text), values).await
    }
}
