//! Readiness of a process: could a booking be stored now? `api` and `jobs` share this check.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use entity::database::StoreError;
use entity::lifecycle::Keys;
use entity::tables::{job_run, webhook};
use serde::Serialize;
use tokio::sync::Mutex;

use super::boot_clock::BootInstant;
use super::schedule::{CLEANUP, RELEASE, WEBHOOKS};

/// The result of a test write counts for this long, so readiness costs few writes however often it
/// is asked for.
const SUCCESS_TTL: Duration = Duration::from_secs(5);
const FAILURE_TTL: Duration = Duration::from_secs(1);
/// Only a large test write notices a full disk, but it fills the write-ahead log of an idle service.
/// So the tests in between are small, unless a write has failed.
const LARGE_WRITE_INTERVAL: Duration = Duration::from_secs(60);

/// Clones share the results.
#[derive(Debug, Clone)]
pub struct Health(Arc<HealthInner>);

#[derive(Debug)]
struct HealthInner {
    keys: Keys,
    started_at: BootInstant,
    tested: Mutex<TestWrites>,
    /// An outcome or a test could not be stored since the last successful large test.
    suspect: AtomicBool,
}

#[derive(Debug, Default)]
struct TestWrites {
    last: Option<(Instant, Result<(), StoreError>)>,
    last_large_at: Option<Instant>,
}

/// The body of `/health/ready`.
#[derive(Debug, Serialize)]
pub struct Ready {
    jobs: Vec<JobHealth>,
    never_succeeded: Vec<MissingJob>,
    status: &'static str,
}

/// The last success of a job, in any process.
#[derive(Debug, Serialize)]
struct JobHealth {
    job: String,
    last_success_age_ms: i64,
    /// The job is stuck, or its runs fail.
    overdue: bool,
}

/// A job that has not succeeded in any process.
#[derive(Debug, Serialize)]
struct MissingJob {
    job: &'static str,
    /// It should have succeeded since this process started.
    overdue: bool,
}

impl Health {
    pub(crate) fn new(keys: Keys) -> Self {
        Self(Arc::new(HealthInner {
            keys,
            started_at: BootInstant::now(),
            tested: Mutex::default(),
            suspect: AtomicBool::new(false),
        }))
    }

    /// Succeeds if a booking could be stored now.
    ///
    /// # Errors
    /// [`StoreError`]: the database is away, full or read-only.
    pub async fn ready(
        &self,
        is_overdue: impl Fn(&job_run::LastSuccess) -> bool,
    ) -> Result<Ready, StoreError> {
        self.check_writable().await?;
        let runs = job_run::all(self.0.keys.db()).await?;
        let age_ms = self.0.started_at.elapsed_ms();
        let mut never_succeeded = Vec::new();
        // The refresh is optional, so it counts only once it has run.
        for job in [CLEANUP, WEBHOOKS, RELEASE] {
            if runs.iter().all(|run| run.job != job)
                && (job != WEBHOOKS || webhook::is_any_enabled(self.0.keys.db()).await?)
            {
                let overdue = is_overdue(&job_run::LastSuccess { job: job.into(), age_ms });
                never_succeeded.push(MissingJob { job, overdue });
            }
        }
        let jobs = runs.into_iter().map(|run| JobHealth {
            overdue: is_overdue(&run),
            job: run.job,
            last_success_age_ms: run.age_ms,
        });
        Ok(Ready { jobs: jobs.collect(), never_succeeded, status: "ready" })
    }

    /// Writes the rows of a booking. There is one test at a time, and other callers wait for
    /// its result.
    ///
    /// # Errors
    /// Like [`Health::ready`].
    pub async fn check_writable(&self) -> Result<(), StoreError> {
        let mut tested = self.0.tested.lock().await;
        if let Some((at, result)) = &tested.last {
            let counts_for = if result.is_ok() { SUCCESS_TTL } else { FAILURE_TTL };
            if at.elapsed() < counts_for
                && !(result.is_ok() && (self.is_suspect() || self.0.keys.are_claims_stuck()))
            {
                return result.clone();
            }
        }
        // An outcome that cannot be stored during the test makes the storage suspect again.
        let was_suspect = self.0.suspect.swap(false, Ordering::Relaxed);
        let has_write_failed = self.0.keys.db().take_write_failure();
        let is_large_due =
            tested.last_large_at.is_none_or(|at| at.elapsed() >= LARGE_WRITE_INTERVAL);
        let result = if was_suspect || has_write_failed || is_large_due {
            // If the caller leaves during this write, the next test must be large too.
            tested.last_large_at = None;
            let result = self.0.keys.check_writable().await;
            tested.last_large_at = Some(Instant::now());
            result
        } else {
            self.0.keys.check_small_write().await
        };
        self.0.suspect.fetch_or(result.is_err(), Ordering::Relaxed);
        // It counts from now on. Otherwise a slow failure would be over already for those who
        // waited for it.
        tested.last = Some((Instant::now(), result.clone()));
        result
    }

    /// A worker could not store an outcome. A full disk may still have room for a claim, so until a
    /// test write succeeds, new requests must not be sent to the booking system.
    pub(crate) fn outcome_not_stored(&self) {
        self.0.suspect.store(true, Ordering::Relaxed);
    }

    /// Whether to call [`Health::check_writable`] before the booking system gets a new request.
    pub fn is_suspect(&self) -> bool {
        self.0.suspect.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use entity::database::{Database, DatabaseSettings};
    use sea_orm::ConnectionTrait as _;

    use super::*;

    #[tokio::test]
    async fn a_test_write_counts_for_a_while_unless_an_outcome_was_not_stored() {
        let folder = tempfile::TempDir::new().unwrap();
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("health.db").display());
        let db = Database::connect(&DatabaseSettings {
            url,
            pool: 2,
            acquire_timeout: Duration::from_secs(60),
        })
        .await
        .unwrap();
        db.migrate().await.unwrap();
        let health = Health::new(Keys::new(db.clone()));
        health.check_writable().await.unwrap();
        let statements = db.statements();
        health.check_writable().await.unwrap();
        assert_eq!(db.statements(), statements, "it wrote again");
        health.outcome_not_stored();
        assert!(health.is_suspect());
        health.check_writable().await.unwrap();
        assert!(db.statements() > statements && !health.is_suspect());
    }

    #[tokio::test]
    async fn a_test_write_is_large_once_a_minute_and_after_a_failure() {
        const NEARLY_FULL: &str = "CREATE TRIGGER no_room BEFORE INSERT ON idempotency_key \
             WHEN length(NEW.request) > 1000 BEGIN SELECT RAISE(ABORT, 'full'); END";
        let folder = tempfile::TempDir::new().unwrap();
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("health.db").display());
        let settings = DatabaseSettings { url, pool: 2, acquire_timeout: Duration::from_secs(60) };
        let keys = Keys::new(Database::connect(&settings).await.unwrap());
        keys.db().migrate().await.unwrap();
        let other = sea_orm::Database::connect(&settings.url).await.unwrap();
        let health = Health::new(keys.clone());
        let next_test = async || {
            health.0.tested.lock().await.last = None;
            health.check_writable().await
        };
        for cause in ["a lost outcome", "another failed write", "a minute"] {
            next_test().await.unwrap();
            other.execute_unprepared(NEARLY_FULL).await.unwrap();
            next_test().await.unwrap();
            match cause {
                "a lost outcome" => health.outcome_not_stored(),
                "another failed write" => assert!(keys.check_writable().await.is_err()),
                _ => {
                    let long_ago = Instant::now().checked_sub(LARGE_WRITE_INTERVAL);
                    health.0.tested.lock().await.last_large_at = long_ago;
                }
            }
            for _ in 0..2 {
                assert!(next_test().await.is_err() && health.is_suspect(), "after {cause}");
            }
            other.execute_unprepared("DROP TRIGGER no_room").await.unwrap();
        }
    }

    /// Otherwise each of them would try again by itself, one after the other, for as long as the
    /// database does not answer.
    #[tokio::test]
    async fn everybody_who_waited_for_a_test_write_gets_its_failure() {
        let folder = tempfile::TempDir::new().unwrap();
        let url = format!("sqlite://{}?mode=rwc", folder.path().join("health.db").display());
        let settings = DatabaseSettings { url, pool: 2, acquire_timeout: Duration::from_secs(60) };
        Database::connect(&settings).await.unwrap().migrate().await.unwrap();
        let other = sea_orm::Database::connect(
            sea_orm::ConnectOptions::new(&settings.url).max_connections(1).clone(),
        )
        .await
        .unwrap();
        // The test write fails later than its failure counts.
        let acquire_timeout = FAILURE_TTL + Duration::from_millis(500);
        let health = Health::new(Keys::new(
            Database::connect(&DatabaseSettings { acquire_timeout, ..settings }).await.unwrap(),
        ));
        other.execute_unprepared("BEGIN IMMEDIATE").await.unwrap();
        let test = async {
            let tested = health.check_writable().await;
            other.execute_unprepared("ROLLBACK").await.unwrap();
            tested
        };
        let (tested, waited) = tokio::join!(test, health.check_writable());
        assert!(tested.is_err() && waited.is_err(), "{tested:?} {waited:?}");
    }
}
