//! `reservation-ctl database move`. The database of each test is the target.

mod copies;
mod interruptions;
mod refusals;
mod service;

use std::path::PathBuf;

use sea_orm::QueryResult;

use super::released_databases::load;
use crate::common::database::SQLITE_FILE;
use crate::support::Engine;
use crate::support::database::Database;
use crate::support::prelude::*;
use crate::support::service::Setup;

type Columns = Vec<(String, Vec<String>)>;

/// A SQLite installation, and what it held before its move.
pub(super) struct Source {
    case: Case,
    columns: Columns,
    rows: Vec<String>,
}

impl Source {
    pub(super) async fn of_release(release: &str) -> Self {
        let case = Case::empty(Engine::Sqlite).await;
        load(&case, release).await;
        Self::of(case).await
    }

    /// Has keys in every state, a 202, a webhook and an event.
    async fn sample() -> Self {
        Self::of_release("0.9.0").await
    }

    async fn of(case: Case) -> Self {
        let columns = case.database.columns().await;
        let rows = rows(&case.database, &columns).await;
        Self { case, columns, rows }
    }

    fn file(&self, suffix: &str) -> PathBuf {
        self.case.folder().join(format!("{SQLITE_FILE}{suffix}"))
    }

    fn ctl(&self, words: &str) -> Setup {
        self.case.program("reservation-ctl").arguments(words.split(' '))
    }

    fn move_to(&self, url: &str) -> Setup {
        self.ctl(&format!("database move --to {url}"))
    }

    /// Moves, compares both sides, and returns what the command has printed.
    pub(super) async fn expect_move(&self, target: &Database) -> String {
        let moved = self.move_to(&target.url()).run().await;
        assert_eq!(moved.expect_success().stderr, "");
        let (audit, copies): (Vec<_>, Vec<_>) = (rows(target, &self.columns).await.into_iter())
            .partition(|row| row.contains("moved from SQLite"));
        assert_eq!((audit.len(), &copies), (1, &self.rows));
        assert!(!self.is_live().await);
        moved.stdout
    }

    /// Asks SQLite itself, as a release does that knows no notice.
    async fn is_live(&self) -> bool {
        assert!(self.file("").metadata().unwrap().len() > 0);
        self.case.database.try_rows("SELECT 1 FROM sqlite_master").await.is_ok()
    }
}

async fn has_keys(database: &Database) -> bool {
    database.try_rows("SELECT 1 FROM idempotency_key").await.is_ok_and(|rows| !rows.is_empty())
}

async fn migrate(case: &Case) {
    case.program("migration").arguments(["up"]).run().await.expect_success();
}

async fn expect_refusal(command: Setup, cause: &str) {
    let ended = command.run().await;
    let said = &ended.expect_refusal().stderr;
    assert!(said.contains(cause) && said.lines().count() == 1, "{cause}: {ended:?}");
    assert!(!said.contains("s3cret") && ended.stdout.is_empty(), "{ended:?}");
}

/// Every row, in a form that is the same for both databases.
async fn rows(database: &Database, columns: &Columns) -> Vec<String> {
    let mut rows = Vec::new();
    for (table, columns) in columns {
        for row in database.rows(&format!("SELECT * FROM {table}")).await {
            let values = Vec::from_iter(columns.iter().map(|column| value(&row, column)));
            rows.push(format!("{table} {}", values.join(" ")));
        }
    }
    rows.sort();
    rows
}

fn value(row: &QueryResult, column: &str) -> String {
    (row.try_get("", column).map(|it: Option<i64>| format!("{it:?}")))
        .or_else(|_| row.try_get("", column).map(|it: Option<i32>| format!("{it:?}")))
        .or_else(|_| row.try_get("", column).map(|it: Option<String>| format!("{it:?}")))
        .or_else(|_| row.try_get("", column).map(|it: Option<Vec<u8>>| format!("{it:?}")))
        .unwrap()
}
