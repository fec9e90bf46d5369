//! What a process has done with its database, for its metrics.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;

/// Clones share their values.
#[derive(Debug, Clone)]
pub struct Statistics {
    pub statements: Counter,
    /// From sending a statement to its result, including the wait for a connection. Transactions of
    /// several statements are not included.
    pub statement_seconds: Histogram,
    /// Rows that shared a commit.
    pub batch_rows: Histogram,
    pub deleted_keys: Counter,
    /// 1 if the last run of the cleanup has used up its time.
    pub cleanup_unfinished: Gauge,
}

impl Default for Statistics {
    fn default() -> Self {
        Self {
            statements: Counter::default(),
            statement_seconds: Histogram::new([0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 5.0]),
            batch_rows: Histogram::new([1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0]),
            deleted_keys: Counter::default(),
            cleanup_unfinished: Gauge::default(),
        }
    }
}
