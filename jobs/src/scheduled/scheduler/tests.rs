use std::sync::atomic::{AtomicUsize, Ordering};

use entity::database::DatabaseSettings;
use tempfile::TempDir;
use tokio::sync::Notify;

use super::*;

/// The timeout of these tests, generous enough for a slow machine.
const TEST_TIMEOUT: Duration = Duration::from_secs(60);

const NOTHING_DUE: RunReport =
    RunReport { sentence: None, settled_nothing: false, is_skipped: false };

type Ending = Pin<Box<dyn Future<Output = RunResult> + Send>>;

async fn database(folder: &TempDir) -> Database {
    let url = format!("sqlite://{}?mode=rwc", folder.path().join("jobs.db").display());
    let db = Database::connect(&DatabaseSettings { url, pool: 2, acquire_timeout: TEST_TIMEOUT })
        .await
        .unwrap();
    db.migrate().await.unwrap();
    db
}

/// Returns a job whose n-th run calls `run(n)`, and a counter of its runs.
async fn job(
    folder: &TempDir,
    run: impl Fn(usize) -> Ending + Send + Sync + 'static,
) -> (ScheduledJob, Arc<AtomicUsize>) {
    let runs = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&runs);
    let run: JobFunction = Arc::new(move |_| run(counted.fetch_add(1, Ordering::SeqCst)));
    let name = RELEASE;
    let db = database(folder).await;
    let stop = CancellationToken::new();
    (
        ScheduledJob {
            name,
            run,
            db,
            worker: "w".into(),
            running: Arc::default(),
            time_limit: TEST_TIMEOUT,
            hangs_after: TEST_TIMEOUT,
            stop,
        },
        runs,
    )
}

/// Triggers a scheduled run as if the last one were long ago.
async fn tick(job: &ScheduledJob) {
    if let Ok(mut last_began) = job.running.try_lock() {
        *last_began = None;
    }
    tokio::time::timeout(TEST_TIMEOUT, job.tick()).await.expect("a run ends, or is left behind");
}

async fn has_succeeded(job: &ScheduledJob) -> bool {
    !job_run::all(&job.db).await.unwrap().is_empty()
}

#[tokio::test]
async fn a_panic_or_an_error_costs_one_run() {
    let folder = TempDir::new().unwrap();
    let (job, runs) = job(&folder, |number| match number {
        0 => panic!("before there is a future"),
        1 => Box::pin(async { panic!("while it runs") }),
        2 => Box::pin(async { Err(StoreError::timed_out().into()) }),
        _ => Box::pin(async { Ok(NOTHING_DUE) }),
    })
    .await;
    for _ in 0..3 {
        tick(&job).await;
        assert!(!has_succeeded(&job).await, "a run that failed counts as a success");
    }
    tick(&job).await;
    assert!(has_succeeded(&job).await);
    assert_eq!(runs.load(Ordering::SeqCst), 4);
}

/// Such a run must count as a success. Otherwise the alert for a stuck job would fire in every
/// outage of the booking system.
#[tokio::test]
async fn a_run_counts_even_if_the_booking_system_left_everything_open() {
    let folder = TempDir::new().unwrap();
    let (job, _) = job(&folder, |_| {
        Box::pin(async {
            Ok(RunReport {
                sentence: Some("1 unknown".into()),
                settled_nothing: true,
                is_skipped: false,
            })
        })
    })
    .await;
    assert!(!job.run().await, "`jobs --once` would say that all is well");
    assert!(has_succeeded(&job).await);
}

#[tokio::test]
async fn a_run_that_hangs_is_left_behind() {
    let folder = TempDir::new().unwrap();
    let (mut job, runs) = job(&folder, |number| match number {
        0 => Box::pin(std::future::pending()),
        _ => Box::pin(async { Ok(NOTHING_DUE) }),
    })
    .await;
    job.hangs_after = Duration::from_millis(50);
    tick(&job).await;
    job.hangs_after = TEST_TIMEOUT;
    tick(&job).await;
    assert!(has_succeeded(&job).await);
    assert_eq!(runs.load(Ordering::SeqCst), 2);
}

#[tokio::test]
async fn a_job_never_overlaps_itself_and_a_burst_is_one_run() {
    let folder = TempDir::new().unwrap();
    let go_on = Arc::new(Notify::new());
    let waits = Arc::clone(&go_on);
    let (job, runs) = job(&folder, move |_| {
        let waits = Arc::clone(&waits);
        Box::pin(async move {
            waits.notified().await;
            Ok(NOTHING_DUE)
        })
    })
    .await;
    let first = tokio::spawn({
        let job = job.clone();
        async move { job.tick().await }
    });
    let began = std::time::Instant::now();
    while runs.load(Ordering::SeqCst) == 0 {
        assert!(began.elapsed().as_secs() < 60, "the run never begins");
        tokio::task::yield_now().await;
    }
    for _ in 0..5 {
        job.tick().await;
    }
    assert_eq!(runs.load(Ordering::SeqCst), 1, "it ran while it was running");
    go_on.notify_one();
    first.await.unwrap();
    // Simulate the burst of missed ticks that the library fires after a pause.
    *job.running.lock().await = Some(BootInstant::now());
    for _ in 0..5 {
        job.tick().await;
    }
    assert_eq!(runs.load(Ordering::SeqCst), 1, "a burst ran");
}

/// The library would stop all jobs after a panic, so our wrapper must catch it first.
#[tokio::test]
async fn a_job_that_always_panics_stops_neither_itself_nor_the_other() {
    let folder = TempDir::new().unwrap();
    let (panics, panicked) = job(&folder, |_| panic!("always")).await;
    let (works, worked) = job(&folder, |_| Box::pin(async { Ok(NOTHING_DUE) })).await;
    let every_second = || "* * * * * *".to_owned();
    let scheduler =
        Scheduler::start(vec![(every_second(), panics), (every_second(), works)]).await.unwrap();
    tokio::time::timeout(TEST_TIMEOUT, async {
        while panicked.load(Ordering::SeqCst) < 2 || worked.load(Ordering::SeqCst) < 3 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await
    .expect("both are run again and again");
    scheduler.stop().await;
}

/// After the wall clock was set back, the library starts nothing until that clock has caught up.
#[tokio::test]
async fn runs_go_on_while_the_library_starts_none() {
    let folder = TempDir::new().unwrap();
    let (job, runs) = job(&folder, |_| Box::pin(async { Ok(NOTHING_DUE) })).await;
    let going = tokio::spawn(start_missed_runs("* * * * * *".into(), job.clone(), Arc::default()));
    tokio::time::timeout(TEST_TIMEOUT, async {
        while runs.load(Ordering::SeqCst) < 2 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await
    .expect("it runs again and again");
    job.stop.cancel();
    going.await.unwrap();
}

/// The process closes the database after the stop, so such a run would log an error.
#[tokio::test]
async fn a_tick_after_the_stop_starts_no_run() {
    let folder = TempDir::new().unwrap();
    let (job, runs) = job(&folder, |_| Box::pin(async { Ok(NOTHING_DUE) })).await;
    let scheduler = Scheduler::start(vec![("0 0 0 1 1 *".into(), job.clone())]).await.unwrap();
    scheduler.stop().await;
    tick(&job).await;
    assert_eq!(runs.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn a_stop_waits_for_the_run_in_progress() {
    let folder = TempDir::new().unwrap();
    let (mut job, _) = job(&folder, |_| unreachable!()).await;
    job.run = Arc::new(|stop| {
        Box::pin(async move {
            stop.cancelled().await;
            Ok(NOTHING_DUE)
        })
    });
    let scheduler = Scheduler::start(vec![("0 0 0 1 1 *".into(), job.clone())]).await.unwrap();
    tokio::join!(biased; tick(&job), async {
        scheduler.stop().await;
        assert!(has_succeeded(&job).await);
    });
}
