//! Callers that book at the offered rate.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use super::Plan;
use crate::BenchResult;
use crate::connection::Connection;
use crate::workload::{ExpectedResponse, new_key};

/// How long after the end the callers still send the requests that were due before it.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// How long a booking took from the time when it was due.
pub struct Latency {
    /// Counts from the start of the load.
    pub due: Duration,
    pub took: Duration,
}

pub struct Callers {
    tasks: JoinSet<BenchResult<()>>,
    latencies: Arc<Mutex<Vec<Latency>>>,
}

impl Callers {
    /// A latency counts from the time when its request was due. Otherwise a stall would delay the
    /// next requests, and hide how long they have waited.
    pub fn start(port: u16, plan: &Plan, began: Instant) -> Self {
        let mut callers = Self { tasks: JoinSet::new(), latencies: Arc::default() };
        let (rate, connections, end) = (plan.rate, plan.connections, began + plan.length);
        for first in 0..connections as u64 {
            let latencies = Arc::clone(&callers.latencies);
            callers.tasks.spawn(async move {
                let mut connection = Connection::open(port).await?;
                for number in (first..).step_by(connections) {
                    let now = Instant::now();
                    let due =
                        rate.map_or(now, |rate| began + Duration::from_secs(number) / rate.get());
                    if due >= end || now >= end + GRACE_PERIOD {
                        break;
                    }
                    if due > now {
                        tokio::time::sleep_until(due.into()).await;
                    }
                    connection.exchange(new_key(), ExpectedResponse::Created).await?;
                    latencies
                        .lock()
                        .unwrap()
                        .push(Latency { due: due - began, took: due.elapsed() });
                }
                Ok(())
            });
        }
        callers
    }

    /// Fails if a caller has got a wrong response.
    pub fn check(&mut self) -> BenchResult<()> {
        while let Some(ended) = self.tasks.try_join_next() {
            ended??;
        }
        Ok(())
    }

    pub async fn finish(&mut self) -> BenchResult<()> {
        while let Some(ended) = self.tasks.join_next().await {
            ended??;
        }
        Ok(())
    }

    /// Returns one latency per booking since the last call.
    pub fn take_latencies(&self) -> Vec<Latency> {
        std::mem::take(&mut self.latencies.lock().unwrap())
    }
}
