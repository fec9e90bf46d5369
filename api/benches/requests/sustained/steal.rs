//! Measures the steal time of a virtual machine: how long its processors waited while the host ran
//! something else. To the callers, that looks like a stall of the server.

use std::time::Duration;

use crate::process::TICKS_PER_SECOND;

#[derive(Default)]
pub struct StealTime {
    last_total: Option<f64>,
    /// The sum over all processors. Empty if the system does not tell.
    pub seconds_by_minute: Vec<f64>,
}

impl StealTime {
    /// Adds the steal time since the last sample to the minute that contains `since_start`.
    pub fn sample(&mut self, since_start: Duration) {
        let Some(total) = seconds_since_boot() else { return };
        let minute = (since_start.as_secs() / 60) as usize;
        self.seconds_by_minute.resize(minute + 1, 0.0);
        self.seconds_by_minute[minute] += total - self.last_total.replace(total).unwrap_or(total);
    }
}

fn seconds_since_boot() -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/stat").ok()?;
    // The first line is: cpu user nice system idle iowait irq softirq steal.
    let ticks: f64 = stat.split_whitespace().nth(8)?.parse().ok()?;
    Some(ticks / TICKS_PER_SECOND)
}
