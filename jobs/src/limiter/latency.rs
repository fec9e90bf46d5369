//! Compares the latencies of two groups of calls, allowing for random variation.

/// The moving mean covers about this many calls.
pub(super) const SAMPLE_SIZE: f64 = 32.0;

/// A moving mean and variance of the logarithms of durations. Logarithms keep one slow call from
/// looking like an overload.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct LatencyStats {
    pub(super) count: f64,
    mean: f64,
    variance: f64,
}

impl LatencyStats {
    pub(super) fn add(&mut self, seconds: f64) {
        self.merge(Self { count: 1.0, mean: seconds.ln(), variance: 0.0 });
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.count = (self.count + other.count).min(SAMPLE_SIZE);
        let weight = other.count / self.count;
        let distance = other.mean - self.mean;
        self.mean += weight * distance;
        self.variance = (1.0 - weight) * (self.variance + weight * distance * distance)
            + weight * other.variance;
    }

    pub(super) fn geometric_mean_seconds(self) -> f64 {
        self.mean.exp()
    }

    /// Returns a lower bound for how many times slower these calls are than `other`. It subtracts
    /// two standard errors to allow for chance.
    pub(super) fn slowdown_lower_bound(self, other: Self) -> f64 {
        let variance = (self.variance * self.count + other.variance * other.count)
            / (self.count + other.count - 2.0);
        let error = (variance / self.count + variance / other.count).sqrt();
        (self.mean - other.mean - 2.0 * error).exp()
    }
}
