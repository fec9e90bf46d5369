//! A program waits for its database at the start. A signal can stop it at any time. If a step takes
//! long, the program says what it is waiting for, and which process or session blocks it.

use std::error::Error;
use std::future::Future;
use std::time::Duration;

use program::terminal;

use crate::locks::{self, LockWaitTimeout};

pub use program::{StopSignal, Stopped, tell_systemd_ready};

/// A step that takes longer than this says what it is waiting for.
const FIRST_REPORT_AFTER: Duration = Duration::from_secs(2);
const NEXT_REPORT_AFTER: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub struct Start<'a> {
    pub database_url: &'a str,
    pub stop: &'a mut StopSignal,
}

impl Start<'_> {
    /// Does one step of the start. `awaited` tells the user what the program is waiting for.
    ///
    /// # Errors
    /// [`Stopped`], or the error of the step. In both cases the database rolls back what the step
    /// began.
    pub async fn step<T, E: Into<Box<dyn Error>>>(
        &mut self,
        awaited: &str,
        step: impl Future<Output = Result<T, E>>,
    ) -> Result<T, Box<dyn Error>> {
        let database_url = self.database_url;
        let reported = async {
            let mut blocker = None;
            let done = tokio::select! {
                done = step => done.map_err(Into::into),
                never = report_waiting(database_url, awaited, &mut blocker) => match never {},
            };
            match done {
                Err(error) if error.is::<LockWaitTimeout>() => {
                    // A reader blocks only a migration, so it shows only while that waits.
                    let holder = locks::find_holder(database_url).await.or(blocker);
                    Err(LockWaitTimeout { holder }.into())
                }
                done => done,
            }
        };
        self.stop.unless(awaited, reported).await
    }
}

async fn report_waiting(database_url: &str, awaited: &str, blocker: &mut Option<String>) -> ! {
    tokio::time::sleep(FIRST_REPORT_AFTER).await;
    loop {
        *blocker = find_blocker(database_url).await;
        match blocker {
            Some(blocker) => {
                terminal::print_warning(format_args!("still waiting for {awaited}: {blocker}"))
            }
            None => terminal::print_warning(format_args!("still waiting for {awaited}")),
        }
        tokio::time::sleep(NEXT_REPORT_AFTER).await;
    }
}

/// Returns a sentence that says why the database does not answer, if that can be found out.
pub async fn find_blocker(database_url: &str) -> Option<String> {
    locks::find_blocker(database_url).await
}
