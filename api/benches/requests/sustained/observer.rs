//! Reads from the database what the background work has done. It relies on no counter of the
//! server, so it also measures earlier builds.

use jobs::process::boot_clock::millis;
use jobs::scheduled::scheduler::CLEANUP;
use sea_orm::{ConnectionTrait as _, DatabaseConnection, Statement, TryGetableMany};

use super::Plan;
use crate::BenchResult;
use crate::common::database::Engine;
use crate::database::{Database, connect};
use crate::process::parent;

/// A successful run of the cleanup job. Its times count from the start of the load.
pub struct Cleanup {
    pub due_ms: i64,
    pub ended_ms: i64,
    pub waiting_keys: i64,
    pub waiting_entries: i64,
}

/// Numbers of bookings.
#[derive(Default)]
pub struct CallLogs {
    pub checked: i64,
    pub incomplete: i64,
}

/// All times are by the database's clock, in milliseconds since the Unix epoch.
pub struct Observer<'a> {
    connection: DatabaseConnection,
    engine: Engine,
    plan: &'a Plan,
    began_ms: i64,
    last_cleanup_ms: i64,
    /// The logs of the keys that expire until this time have been checked.
    checked_until_ms: i64,
}

impl<'a> Observer<'a> {
    pub async fn connect(database: &Database, plan: &'a Plan) -> BenchResult<Self> {
        let (connection, engine) = (connect(&database.url).await?, database.engine);
        if engine == Engine::Postgres {
            // The statistics show an empty call log, and a scan would slow down the bookings.
            connection.execute_unprepared("SET enable_seqscan = off; SET jit = off").await?;
        }
        let began_ms = now_ms(&connection, engine).await?;
        Ok(Self {
            connection,
            engine,
            plan,
            began_ms,
            last_cleanup_ms: began_ms,
            // An earlier run on this database has checked its own keys, which expire until then.
            checked_until_ms: began_ms + millis(plan.retention - plan.log_deadline()),
        })
    }

    /// Checks each booking whose log has become due since the last call. A complete log has the
    /// call and the end of the attempt. They share a row if the end has the call's status.
    pub async fn check_logs(&mut self, logs: &mut CallLogs) -> BenchResult<()> {
        let now_ms = now_ms(&self.connection, self.engine).await?;
        let until_ms = now_ms + millis(self.plan.retention - self.plan.log_deadline());
        let from_ms = std::mem::replace(&mut self.checked_until_ms, until_ms);
        let sql = format!(
            "SELECT count(*), count(*) FILTER (WHERE (SELECT count(*) + count(*) FILTER \
             (WHERE what = 'attempt' AND status IS NOT NULL) FROM attempt_journal \
             WHERE attempt_journal.reference = idempotency_key.reference) < 2) \
             FROM idempotency_key WHERE expires_at_ms > {from_ms} AND expires_at_ms <= {until_ms}"
        );
        let (checked, incomplete): (i64, i64) = read_row(&self.connection, &sql).await?;
        logs.checked += checked;
        logs.incomplete += incomplete;
        Ok(())
    }

    /// Returns the cleanup that has ended since the last call, if there is one.
    pub async fn new_cleanup(&mut self) -> BenchResult<Option<Cleanup>> {
        let sql = format!("SELECT max(last_success_ms) FROM job_run WHERE job = '{CLEANUP}'");
        let ended_ms: Option<i64> = read_row(&self.connection, &sql).await?;
        let Some(ended_ms) = ended_ms.filter(|at| *at > self.last_cleanup_ms) else {
            return Ok(None);
        };
        // Runs never overlap, so this one was due at the first tick after the last one. Only the
        // first run may have been due before the load began.
        let period_ms = millis(self.plan.period);
        let due_ms = (self.last_cleanup_ms / period_ms + 1).min(ended_ms / period_ms) * period_ms;
        self.last_cleanup_ms = ended_ms;
        let sql = format!(
            "SELECT (SELECT count(*) FROM idempotency_key WHERE expires_at_ms <= {ended_ms}), \
             (SELECT count(*) FROM attempt_journal WHERE at_ms BETWEEN {} AND {})",
            self.began_ms,
            ended_ms - millis(self.plan.retention)
        );
        let (waiting_keys, waiting_entries) = read_row(&self.connection, &sql).await?;
        Ok(Some(Cleanup {
            due_ms: due_ms - self.began_ms,
            ended_ms: ended_ms - self.began_ms,
            waiting_keys,
            waiting_entries,
        }))
    }

    /// The first process of PostgreSQL, if that runs on this machine.
    pub async fn postgres_pid(&self) -> BenchResult<Option<u32>> {
        if self.engine != Engine::Postgres {
            return Ok(None);
        }
        let session: i32 = read_row(&self.connection, "SELECT pg_backend_pid()").await?;
        let pid = u32::try_from(session)?;
        let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
        if name.trim() != "postgres" {
            println!("PostgreSQL runs elsewhere, so its processor time is left out");
            return Ok(None);
        }
        Ok(parent(pid))
    }

    pub async fn close(self) -> BenchResult<()> {
        Ok(self.connection.close().await?)
    }
}

async fn now_ms(connection: &DatabaseConnection, engine: Engine) -> BenchResult<i64> {
    let seconds = match engine {
        Engine::Sqlite => "unixepoch('subsec')",
        Engine::Postgres => "extract(epoch FROM now())",
    };
    read_row(connection, &format!("SELECT CAST({seconds} * 1000 AS bigint)")).await
}

async fn read_row<T: TryGetableMany>(connection: &DatabaseConnection, sql: &str) -> BenchResult<T> {
    let statement = Statement::from_string(connection.get_database_backend(), sql);
    let row = connection.query_one_raw(statement).await?.ok_or("the query returned no row")?;
    Ok(row.try_get_many_by_index()?)
}
