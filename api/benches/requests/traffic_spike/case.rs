//! The cases of a traffic spike.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use clap::ValueEnum;

use crate::common::booking_system::{Limits, Quota, Slowdown, SystemCapabilities};

/// Unless a case says otherwise, 600 callers meet 4 workers that take 200 ms per call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum SpikeCaseName {
    /// 2 s per call and no limit; 1,000 callers book again and again
    Wide,
    /// Ten times the callers
    Tenfold,
    /// The booking system deduplicates and answers lookups
    Both,
    /// It only answers lookups
    Lookup,
    /// It does neither
    Neither,
    /// `both` with three processes
    #[value(name = "both-3")]
    Both3,
    /// `lookup` with three processes
    #[value(name = "lookup-3")]
    Lookup3,
    /// `neither` with three processes
    #[value(name = "neither-3")]
    Neither3,
    /// Its capacity falls to a tenth for a minute
    Tenth,
    /// It hangs for a minute
    Hang,
    /// It allows 120 calls per minute, and answers 429
    Rate,
    /// `rate` with `BOOKING_RATE`
    RateSet,
    /// `neither`, and the process is killed
    Kill,
}

pub struct SpikeCase {
    pub callers: usize,
    /// A caller that has its 201 makes another reservation.
    pub repeats: bool,
    pub processes: usize,
    pub kind: SystemCapabilities,
    pub limits: Limits,
    /// The service is told the quota of the booking system.
    pub sets_rate: bool,
    /// The process is killed when a sixth of the callers have their 201.
    pub kills: bool,
    pub settings: Vec<(&'static str, &'static str)>,
    /// The rate is measured in this time, or until the case ends.
    pub window: Range<Duration>,
    /// The case ends after this time at the latest.
    pub limit: Duration,
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

impl SpikeCaseName {
    pub fn case(self) -> SpikeCase {
        let limits = Limits {
            workers: Some(4),
            takes: Duration::from_millis(200),
            trouble: None,
            quota: None,
        };
        let usual = SpikeCase {
            callers: 600,
            repeats: false,
            processes: 1,
            kind: SystemCapabilities::Both,
            limits: limits.clone(),
            sets_rate: false,
            kills: false,
            settings: Vec::new(),
            window: Duration::ZERO..Duration::MAX,
            limit: seconds(170),
        };
        match self {
            Self::Both => usual,
            Self::Lookup => SpikeCase { kind: SystemCapabilities::Lookup, ..usual },
            Self::Neither => SpikeCase { kind: SystemCapabilities::Neither, ..usual },
            Self::Both3 => SpikeCase { processes: 3, ..usual },
            Self::Lookup3 => SpikeCase { processes: 3, kind: SystemCapabilities::Lookup, ..usual },
            Self::Neither3 => {
                SpikeCase { processes: 3, kind: SystemCapabilities::Neither, ..usual }
            }
            Self::Kill => SpikeCase { kills: true, kind: SystemCapabilities::Neither, ..usual },
            Self::Tenfold => SpikeCase { callers: 6000, limit: seconds(345), ..usual },
            Self::Tenth | Self::Hang => {
                let trouble = if self == Self::Hang { Slowdown::Hang } else { Slowdown::Tenth };
                let limits =
                    Limits { trouble: Some((trouble, seconds(10)..seconds(70))), ..limits };
                SpikeCase {
                    callers: 1500,
                    limits,
                    window: seconds(90)..seconds(100),
                    limit: seconds(240),
                    ..usual
                }
            }
            Self::Rate | Self::RateSet => {
                let limits =
                    Limits { quota: Some(Quota { calls: 120, per: seconds(60) }), ..limits };
                // Whole minutes, so that a burst at the start of a minute counts as much as an even
                // pace.
                let window = Duration::ZERO..seconds(180);
                SpikeCase {
                    callers: 480,
                    limits,
                    sets_rate: self == Self::RateSet,
                    window,
                    limit: seconds(310),
                    ..usual
                }
            }
            Self::Wide => {
                let limits = Limits { workers: None, takes: seconds(2), ..limits };
                SpikeCase {
                    callers: 1000,
                    repeats: true,
                    limits,
                    window: seconds(15)..seconds(25),
                    limit: seconds(25),
                    ..usual
                }
            }
        }
    }

    /// Whether it leaves the processors to other cases.
    pub fn mostly_waits(self) -> bool {
        self != Self::Wide
    }
}

impl fmt::Display for SpikeCaseName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().ok_or(fmt::Error)?.get_name())
    }
}

impl SpikeCase {
    /// The same events within seconds, for `--check`.
    pub fn tiny(self) -> Self {
        let limits = Limits {
            takes: Duration::from_millis(100),
            trouble: self.limits.trouble.map(|(trouble, _)| (trouble, Duration::ZERO..seconds(1))),
            quota: self.limits.quota.map(|_| Quota { calls: 4, per: seconds(1) }),
            ..self.limits
        };
        let mut settings = vec![("DATABASE_POOL", "4")];
        if self.kills {
            settings.push(("LEASE", "4s"));
        }
        Self {
            callers: 12,
            repeats: false,
            limits,
            settings,
            window: Duration::ZERO..Duration::MAX,
            limit: seconds(120),
            ..self
        }
    }

    /// Bookings per second that the booking system can make while it is well.
    pub fn full_rate(&self) -> f64 {
        let by_quota = self.limits.quota.map(|quota| quota.calls as f64 / quota.per.as_secs_f64());
        by_quota.unwrap_or_else(|| {
            self.limits.workers.unwrap_or(self.callers) as f64 / self.limits.takes.as_secs_f64()
        })
    }

    /// The least time in which the booking system can serve all callers, or `None` if they never
    /// stop.
    pub fn least_time(&self) -> Option<Duration> {
        (!self.repeats).then(|| self.limits.least_time(self.callers))
    }
}
