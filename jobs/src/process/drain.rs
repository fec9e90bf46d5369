//! Graceful stop: running work gets time to finish, and something is left to write down what it
//! did.

use std::time::Duration;

use program::StopSignal;
use tokio::time::{Instant, timeout_at};

/// A fifth of the grace, and at most this, is reserved for the last writes.
const MAX_FINAL_WRITE_TIME: Duration = Duration::from_secs(2);

/// The part of the grace that running work may use.
pub fn for_work(grace: Duration) -> Duration {
    grace - (grace / 5).min(MAX_FINAL_WRITE_TIME)
}

/// Waits for `work`, then for `finish`, for at most `grace` in all and until the next signal. If
/// `work` takes too long, `finish` begins without it. Returns whether both ended.
pub(crate) async fn drain(
    grace: Duration,
    stop: &mut StopSignal,
    work: impl Future<Output = ()>,
    finish: impl Future<Output = ()>,
) -> bool {
    let began = Instant::now();
    let both = async {
        let done = timeout_at(began + for_work(grace), work).await.is_ok();
        let finished = timeout_at(began + grace, finish).await.is_ok();
        done && finished
    };
    tokio::select! {
        drained = both => drained,
        () = stop.requested() => false,
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use tokio::time::sleep;

    use super::*;

    #[test]
    fn a_fifth_of_the_grace_but_at_most_two_seconds_is_reserved() {
        assert_eq!(for_work(Duration::from_secs(20)), Duration::from_secs(18));
        assert_eq!(for_work(Duration::from_secs(1)), Duration::from_millis(800));
    }

    #[tokio::test]
    async fn work_that_does_not_end_leaves_time_to_finish() {
        let mut stop = StopSignal::receive().unwrap();
        let grace = Duration::from_secs(3);
        let mut finished = false;
        let finishing = async {
            sleep(Duration::from_millis(1)).await;
            finished = true;
        };
        assert!(!drain(grace, &mut stop, pending(), finishing).await);
        assert!(finished);
    }

    #[tokio::test]
    async fn a_stop_ends_with_its_work_or_with_the_grace() {
        let mut stop = StopSignal::receive().unwrap();
        assert!(drain(Duration::from_secs(600), &mut stop, ready(()), ready(())).await);
        assert!(!drain(Duration::from_millis(10), &mut stop, ready(()), pending()).await);
    }
}
