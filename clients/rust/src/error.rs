//! The errors of this crate.

use crate::models::explain;
use crate::{Problem, Retry};

/// The ways in which a call can fail. Messages about an intent begin with its name.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The booking system rejected the request. This is final. Later calls under the same intent
    /// return it again.
    ///
    /// After a rejected change or cancellation the booking may still be active, so a new order
    /// would book twice.
    #[error("{}{}", prefix(intent), describe(problem))]
    Rejected {
        /// The name that you passed, or `None` for operations without an intent.
        intent: Option<String>,
        /// The server's refusal.
        problem: Box<Problem>,
        /// Number of HTTP requests that the call sent.
        attempts: u32,
    },
    /// The server refused the request or the token. Correct it and call again under the same
    /// intent; the key is kept.
    ///
    /// If an earlier attempt got no final response, it may have booked. The intent then accepts
    /// only the same request.
    /// Call [`Client::look_up`](crate::Client::look_up), or use another token of the same account.
    /// A token of another account would book twice.
    #[error("{}{}", prefix(intent), describe(problem))]
    NeedsCorrection {
        /// The name that you passed, or `None` for operations without an intent.
        intent: Option<String>,
        /// The server's refusal.
        problem: Box<Problem>,
        /// Number of HTTP requests that the call sent.
        attempts: u32,
    },
    /// The key or the reference belongs to a different request, which may have taken effect.
    ///
    /// If that is this same order, repeat that request, and change its reservation once confirmed.
    /// For another item or name, cancel it by its id, and then use a new intent or reference.
    /// Before the cancellation succeeds, a new one could book twice. If it is another order, leave
    /// it alone: each order needs its own intent or reference.
    #[error("{}{}", prefix(intent), describe(problem))]
    KeyReused {
        /// The name that you passed, or `None` for operations without an intent.
        intent: Option<String>,
        /// The server's refusal.
        problem: Box<Problem>,
        /// Number of HTTP requests that the call sent.
        attempts: u32,
    },
    /// The request may have taken effect. Make the same call again later, because a new intent or
    /// reference could book twice.
    #[error("{}the outcome is unknown: {reason}", prefix(intent))]
    OutcomeUnknown {
        /// The name that you passed, or `None` for operations without an intent.
        intent: Option<String>,
        /// Explains why, for instance how the last attempt ended.
        reason: String,
        /// The last problem document that the server sent, if any.
        problem: Option<Box<Problem>>,
        /// Number of HTTP requests that the call sent.
        attempts: u32,
    },
    /// This intent belongs to another request, which may have taken effect. Repeat that one,
    /// because a new intent could book twice.
    #[error(
        "intent {intent:?}: this intent was started with another request, which may have taken \
         effect; repeat that request, because a new intent could book twice. If it booked this \
         same order with another item or name, cancel that reservation by its id, and use a new \
         intent only after that has succeeded"
    )]
    IntentMismatch {
        /// The name that you passed.
        intent: String,
    },
    /// The store failed, or it holds something else than a valid record of this intent
    /// ([`InvalidData`]).
    ///
    /// The request may have been sent. Repair the store, then make the same call again, never under
    /// a new intent.
    /// Do not delete a damaged record: without its key, the next call could book twice.
    ///
    /// [`InvalidData`]: std::io::ErrorKind::InvalidData
    #[error("the store failed for intent {intent:?}: {source}")]
    Store {
        /// The name that you passed.
        intent: String,
        /// The store's own error.
        source: std::io::Error,
    },
    /// A setting is invalid. The setter returns this error, so nothing was sent.
    #[error("{name} must be {wanted}")]
    Setting {
        /// The setting, such as `pause`.
        name: &'static str,
        /// The valid values, and the invalid one without a token or a password.
        wanted: String,
    },
    /// The request could not be built, for instance because `if_match` is not a valid header value.
    /// Nothing was sent.
    #[error("the request is invalid and was not sent")]
    Request(#[from] reqwest::Error),
}

impl Error {
    /// The last problem document that the server sent, if any.
    #[must_use]
    pub fn problem(&self) -> Option<&Problem> {
        match self {
            Self::Rejected { problem, .. }
            | Self::NeedsCorrection { problem, .. }
            | Self::KeyReused { problem, .. } => Some(problem),
            Self::OutcomeUnknown { problem, .. } => problem.as_deref(),
            Self::IntentMismatch { .. }
            | Self::Store { .. }
            | Self::Setting { .. }
            | Self::Request(_) => None,
        }
    }

    /// The name that you passed, or `None` for operations without an intent.
    #[must_use]
    pub fn intent(&self) -> Option<&str> {
        match self {
            Self::Rejected { intent, .. }
            | Self::NeedsCorrection { intent, .. }
            | Self::KeyReused { intent, .. }
            | Self::OutcomeUnknown { intent, .. } => intent.as_deref(),
            Self::IntentMismatch { intent } | Self::Store { intent, .. } => Some(intent),
            Self::Setting { .. } | Self::Request(_) => None,
        }
    }

    pub(crate) fn with_intent(mut self, name: &str) -> Self {
        if let Self::Rejected { intent, .. }
        | Self::NeedsCorrection { intent, .. }
        | Self::KeyReused { intent, .. }
        | Self::OutcomeUnknown { intent, .. } = &mut self
        {
            *intent = Some(name.to_owned());
        }
        self
    }

    /// The members of the request that the server refused, each with the reason.
    #[must_use]
    pub fn fields(&self) -> Vec<(String, String)> {
        self.problem().map(fields).unwrap_or_default()
    }

    /// Why the booking system refused: `sold_out`, `not_available`, `too_many` or `other`.
    #[must_use]
    pub fn reason(&self) -> Option<&str> {
        explain(&self.problem()?.detail).1
    }

    /// The booking system's own words for its refusal.
    #[must_use]
    pub fn reason_text(&self) -> Option<&str> {
        explain(&self.problem()?.detail).2
    }

    /// The reservation that the error is about, if the server named it.
    #[must_use]
    pub fn reservation_id(&self) -> Option<&str> {
        let (_, id) = self.problem()?.instance.as_deref()?.rsplit_once("/reservations/")?;
        (!id.is_empty() && !id.contains(['/', '?', '#'])).then_some(id)
    }

    /// With [`Error::OutcomeUnknown`]: the URL that shows what is booked so far, if it is known. A
    /// list omits unsettled requests.
    #[must_use]
    pub fn location(&self) -> Option<&str> {
        // The variant has no field for it, so that programs which name all its fields still
        // compile.
        let Self::OutcomeUnknown { reason, .. } = self else { return None };
        reason.rsplit_once(SEE).map(|(_, location)| location)
    }

    pub(crate) fn with_location(mut self, location: &str) -> Self {
        if let Self::OutcomeUnknown { reason, .. } = &mut self {
            *reason = format!("{reason}{SEE}{location}");
        }
        self
    }

    /// Number of HTTP requests that the failed call sent.
    #[must_use]
    pub fn attempts(&self) -> u32 {
        match self {
            Self::Rejected { attempts, .. }
            | Self::NeedsCorrection { attempts, .. }
            | Self::KeyReused { attempts, .. }
            | Self::OutcomeUnknown { attempts, .. } => *attempts,
            Self::IntentMismatch { .. }
            | Self::Store { .. }
            | Self::Setting { .. }
            | Self::Request(_) => 0,
        }
    }
}

fn prefix(intent: &Option<String>) -> String {
    intent.as_ref().map(|intent| format!("intent {intent:?}: ")).unwrap_or_default()
}

/// Separates the reason of an unknown outcome from the address that shows what was booked.
const SEE: &str = "; see ";

fn describe(problem: &Problem) -> String {
    let fields = fields(problem).into_iter().map(|(name, detail)| format!("{name}: {detail}"));
    let (detail, reason, reason_text) = explain(&problem.detail);
    let more: Vec<String> = fields.chain(reason_text.or(reason).map(str::to_owned)).collect();
    let more = if more.is_empty() { String::new() } else { format!(" ({})", more.join("; ")) };
    format!("{}: {detail}{more}", problem.title)
}

fn fields(problem: &Problem) -> Vec<(String, String)> {
    let name = |pointer: &str| {
        pointer.strip_prefix('/').unwrap_or(pointer).replace("~1", "/").replace("~0", "~")
    };
    problem.errors.iter().map(|error| (name(&error.pointer), error.detail.clone())).collect()
}

/// The error for a final response that is no success.
pub(crate) fn refusal(problem: Box<Problem>, attempts: u32) -> Error {
    match problem.retry {
        // As `Rejected`, a shop would call an order refused although its reference has a
        // reservation.
        Retry::Never if problem.code != "reference-reused" => {
            Error::Rejected { intent: None, problem, attempts }
        }
        Retry::Corrected => Error::NeedsCorrection { intent: None, problem, attempts },
        _ => Error::KeyReused { intent: None, problem, attempts },
    }
}
