//! Parses the settings `BOOKING_CONCURRENCY` and `BOOKING_RATE`.

use std::num::{NonZeroU32, NonZeroUsize};
use std::str::FromStr;
use std::time::Duration;

#[derive(Debug, Clone, Copy)]
pub struct LimiterSettings {
    pub concurrency: Concurrency,
    pub rate: Option<Rate>,
    /// `BOOKING_TIMEOUT`.
    pub timeout: Duration,
}

/// How many concurrent calls one process makes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concurrency {
    Auto,
    Fixed(NonZeroUsize),
    Off,
}

impl Concurrency {
    /// Applies the limit of a mapping. A setting may lower it, but never raise it.
    pub(crate) fn at_most(self, limit: Option<NonZeroUsize>) -> Self {
        match (self, limit) {
            (_, None) => self,
            (Self::Fixed(own), Some(limit)) => Self::Fixed(own.min(limit)),
            (Self::Auto | Self::Off, Some(limit)) => Self::Fixed(limit),
        }
    }
}

impl FromStr for Concurrency {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "auto" => Ok(Self::Auto),
            "off" => Ok(Self::Off),
            number => {
                number.parse().map(Self::Fixed).map_err(|_| "must be auto, off, or a number from 1")
            }
        }
    }
}

/// At most `count` in any `period`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rate {
    pub count: NonZeroU32,
    pub period: Duration,
}

/// A rate such as `120/m`, or `off`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RateOrOff(pub Option<Rate>);

impl FromStr for RateOrOff {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const EXPECTED: &str = "must be off, or a rate such as 100/s, 600/m or 5000/h";
        let (count, period_s) = match text.split_once('/') {
            None if text == "off" => return Ok(Self(None)),
            Some((count, "s")) => (count, 1),
            Some((count, "m")) => (count, 60),
            Some((count, "h")) => (count, 3600),
            _ => return Err(EXPECTED),
        };
        Ok(Self(Some(Rate {
            count: count.parse().map_err(|_| EXPECTED)?,
            period: Duration::from_secs(period_s),
        })))
    }
}
