//! How the booking system treats a request: whether and when it takes effect, and what the response
//! is.

use super::common::seeded_rng::SeededRng;

/// When a request takes effect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum EffectTiming {
    Now,
    /// After this many milliseconds, even if the caller has gone.
    Late(u64),
    None,
}

/// The response to a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ResponseKind {
    Truthful,
    /// Only half of the true response.
    Half,
    Garbage,
    Status(u16),
    /// A gateway's page.
    Page(u16),
    Silence,
    Close,
    Reset,
}

#[derive(Clone, Copy)]
pub struct Behaviour {
    pub name: &'static str,
    pub wait_ms: u64,
    pub effect: EffectTiming,
    pub response: ResponseKind,
    /// Whether a scarce item is refused.
    pub is_out_of_stock: bool,
}

/// The longest delay of an effect. Together with all other delays it stays within `ABSENT_AFTER`
/// (`settings.rs`).
pub const LATEST_MS: u64 = 1000;

impl Behaviour {
    pub const GOOD: Self = Self {
        name: "normal",
        wait_ms: 0,
        effect: EffectTiming::Now,
        response: ResponseKind::Truthful,
        is_out_of_stock: false,
    };

    /// Every write fails and its outcome stays unknown. Some faults need this for a while.
    pub const OUT_OF_ORDER: Self = Self {
        name: "out of order",
        response: ResponseKind::Page(503),
        effect: EffectTiming::None,
        ..Self::GOOD
    };

    /// Every lookup gets the 404 page of a gateway.
    pub const BEHIND_GATEWAY: Self = Self {
        name: "gateway 404 again",
        response: ResponseKind::Page(404),
        effect: EffectTiming::None,
        ..Self::GOOD
    };

    /// The workers are busy and the queue is full.
    pub const QUEUE_FULL: Self = Self {
        name: "queue full, 429",
        response: ResponseKind::Status(429),
        effect: EffectTiming::None,
        ..Self::GOOD
    };

    pub const RATE_LIMIT: Self = Self { name: "rate limit, 429", ..Self::QUEUE_FULL };

    pub const REVOKED_TOKEN: Self = Self {
        name: "revoked token, 401",
        response: ResponseKind::Status(401),
        ..Self::QUEUE_FULL
    };

    /// Whether the request took effect but the caller cannot know.
    pub fn loses_response(self) -> bool {
        self.effect == EffectTiming::Now && self.response != ResponseKind::Truthful
    }

    /// Whether the request had no effect but the caller cannot know.
    pub fn fails_silently(self) -> bool {
        self.effect == EffectTiming::None
            && !matches!(self.response, ResponseKind::Truthful | ResponseKind::Status(_))
    }

    /// Whether the response shows that the call had no effect.
    pub fn reports_no_effect(self) -> bool {
        self.effect == EffectTiming::None
            && matches!(self.response, ResponseKind::Status(401 | 405 | 429))
    }

    pub fn roll(rng: &mut SeededRng, method: &str) -> Self {
        use EffectTiming::{Late, None, Now};
        use ResponseKind::{Close, Garbage, Half, Page, Reset, Silence, Status, Truthful};
        let sends = [
            (50, ("normal", Now, Truthful)),
            (8, ("slow", Now, Truthful)),
            (5, ("applied late, no response", Late(0), Silence)),
            (3, ("applied late, 504", Late(0), Page(504))),
            (3, ("applied late, closed", Late(0), Close)),
            (5, ("applied, no response", Now, Silence)),
            (4, ("applied, closed", Now, Close)),
            (3, ("applied, reset", Now, Reset)),
            (5, ("applied, 500", Now, Status(500))),
            (3, ("applied, half a response", Now, Half)),
            (3, ("applied, garbage", Now, Garbage)),
            (4, ("not applied, no response", None, Silence)),
            (3, ("not applied, 503", None, Page(503))),
            (3, ("not applied, gateway 200", None, Page(200))),
            (3, ("not applied, closed", None, Close)),
            (4, ("not applied, 429", None, Status(429))),
            (1, ("not applied, 401", None, Status(401))),
            (1, ("not applied, 405", None, Status(405))),
        ];
        let look_ups = [
            (73, ("normal", None, Truthful)),
            (10, ("slow", None, Truthful)),
            (4, ("no response", None, Silence)),
            (4, ("500", None, Status(500))),
            (3, ("gateway 404", None, Page(404))),
            (2, ("gateway 200", None, Page(200))),
            (2, ("garbage", None, Garbage)),
            (2, ("closed", None, Close)),
        ];
        let (name, effect, response) =
            if method == "GET" { rng.weighted(&look_ups) } else { rng.weighted(&sends) };
        let wait_ms = if name == "slow" { rng.between(100, 600) } else { rng.between(0, 20) };
        let effect = match effect {
            Late(_) => Late(rng.between(50, LATEST_MS)),
            Now | None => effect,
        };
        Self { name, wait_ms, effect, response, is_out_of_stock: rng.percent(50) }
    }
}
