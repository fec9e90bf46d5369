//! A final no of the booking system, and why.

use serde::{Deserialize, Serialize};

use super::refusal_words;

/// The longest text of a booking system that callers get, in characters.
const TEXT_LIMIT: usize = 200;

/// Why the booking system refused. Callers decide by these names, so the set is closed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    /// Nothing is left.
    SoldOut,
    /// The item cannot be booked, or not at this time.
    NotAvailable,
    /// The quantity is larger than what is left or allowed.
    TooMany,
    Other,
}

/// A final no.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Refusal {
    /// `None`: the request that books was not sent, because the answer was clear before.
    pub status: Option<u16>,
    /// Our own sentences for the caller; `None` for the usual one.
    pub detail: Option<String>,
    /// `None` if the booking system did not say why.
    pub reason: Option<Reason>,
    /// The words of the booking system, made safe to show (`sanitize_text`).
    pub reason_text: Option<String>,
    /// What else the response says. Only operators see it, because it may name another guest or the
    /// system's internals. It must stay out of the log.
    pub words: Option<String>,
}

/// The `reason` of a request that was cancelled before it took effect.
pub(crate) const CANCELLED: &str = "cancelled";
/// The `reason` of an accepted request that was given up at its deadline.
pub(crate) const DEADLINE: &str = "deadline";

// Only these words tell our own refusals from others once they are stored, so they must not change.
const WITHDRAWN: &str = "The reservation was cancelled before it was booked.";
const CHANGE_WITHDRAWN: &str = "A request to cancel the reservation withdrew this change.";
const CHANGE_OVERDUE: &str = "This change did not reach the booking system by its deadline";

/// Reads why a stored refusal was made. Its `reason` has only the words of the booking system.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct RefusalBody {
    pub(crate) detail: String,
    reason: Option<String>,
    pub(crate) reason_text: Option<String>,
}

impl RefusalBody {
    pub(crate) fn parse(body: &[u8]) -> Self {
        serde_json::from_slice(body).unwrap_or_default()
    }

    /// Returns a [`Reason`], [`CANCELLED`] or [`DEADLINE`], if it is known.
    pub(crate) fn reason(&self) -> Option<&str> {
        let own =
            [(WITHDRAWN, CANCELLED), (CHANGE_WITHDRAWN, CANCELLED), (CHANGE_OVERDUE, DEADLINE)];
        let own = own.into_iter().find(|(words, _)| self.detail.starts_with(words));
        own.map(|(_, reason)| reason).or(self.reason.as_deref())
    }
}

impl Refusal {
    pub const fn with_status(status: u16) -> Self {
        Self { status: Some(status), detail: None, reason: None, reason_text: None, words: None }
    }

    /// Nothing was sent that could book.
    pub const fn before_sending(reason: Reason, detail: String) -> Self {
        Self {
            status: None,
            detail: Some(detail),
            reason: Some(reason),
            reason_text: None,
            words: None,
        }
    }

    /// The booking system accepted a change, and still shows the old values after the time in which
    /// it could have made it.
    pub(crate) fn not_made() -> Self {
        let detail = Some("The booking system accepted this change, but did not make it.".into());
        Self { detail, reason: Some(Reason::Other), ..Self::with_status(200) }
    }

    /// An accepted change was not sent by its deadline.
    pub(crate) fn overdue() -> Self {
        let detail = format!(
            "{CHANGE_OVERDUE}, so the reservation is unchanged. If you still want it, send it under \
             a new key."
        );
        Self { detail: Some(detail), ..Self::default() }
    }

    pub(crate) fn withdrawn() -> Self {
        Self { detail: Some(WITHDRAWN.into()), ..Self::default() }
    }

    /// It does not say that the reservation is cancelled, because the cancellation can still fail.
    pub(crate) fn change_withdrawn() -> Self {
        let detail = Some(format!("{CHANGE_WITHDRAWN} Nothing was changed."));
        Self { detail, ..Self::default() }
    }

    /// What the response of the booking system says about its refusal.
    pub fn said(status: u16, code: Option<&str>, text: Option<&str>) -> Self {
        let reason_text = text.and_then(|text| sanitize_text(text, TEXT_LIMIT));
        let known =
            [code, reason_text.as_deref()].into_iter().flatten().find_map(Reason::from_keywords);
        let reason =
            known.or_else(|| (code.is_some() || reason_text.is_some()).then_some(Reason::Other));
        Self { status: Some(status), detail: None, reason, reason_text, words: None }
    }

    /// Adds the words of the response, unless the reason and its text explain the refusal. Storing
    /// them takes a commit, which a rush on a sold-out item should not need.
    pub(super) fn with_words_of(self, body: &[u8]) -> Self {
        let reason = self.reason.filter(|reason| *reason != Reason::Other);
        if reason.is_some() && self.reason_text.is_some() {
            return self;
        }
        let is_known = |text: &str| {
            reason.is_some_and(|reason| text == reason.as_str())
                || sanitize_text(text, TEXT_LIMIT) == self.reason_text
        };
        let words = refusal_words::of(&String::from_utf8_lossy(body), &is_known);
        Self { words: sanitize_text(&words, refusal_words::LIMIT), ..self }
    }

    /// All that an operator can learn from the response.
    pub(crate) fn text_for_operators(&self) -> Option<String> {
        Self::join_texts(self.reason_text.as_deref(), self.words.as_deref())
    }

    pub(crate) fn join_texts(reason_text: Option<&str>, words: Option<&str>) -> Option<String> {
        let parts = Vec::from_iter(reason_text.into_iter().chain(words));
        (!parts.is_empty()).then(|| parts.join("; "))
    }
}

impl Reason {
    /// For metrics and logs.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::SoldOut => "sold_out",
            Self::NotAvailable => "not_available",
            Self::TooMany => "too_many",
            Self::Other => "other",
        }
    }

    /// Finds the reason in a code such as `SOLD_OUT`, or in the words of a text: many systems have
    /// no code of their own for it.
    fn from_keywords(said: &str) -> Option<Self> {
        const REASON_KEYWORDS: [(&str, Reason); 9] = [
            ("sold out", Reason::SoldOut),
            ("no availability", Reason::SoldOut),
            ("fully booked", Reason::SoldOut),
            ("too many", Reason::TooMany),
            ("not enough", Reason::TooMany),
            ("not available", Reason::NotAvailable),
            ("unavailable", Reason::NotAvailable),
            ("invalid availability", Reason::NotAvailable),
            ("closed", Reason::NotAvailable),
        ];
        let said = said.to_lowercase().replace(['_', '-'], " ");
        REASON_KEYWORDS.iter().find(|(words, _)| said.contains(words)).map(|(_, reason)| *reason)
    }
}

/// A text of another system that callers may show to people: on one line, at most `limit` characters,
/// without characters that control a terminal or the direction of the text. `None` if nothing is
/// left.
fn sanitize_text(text: &str, limit: usize) -> Option<String> {
    let is_control = |c: char| {
        c.is_control()
            || matches!(
                c,
                '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
            )
    };
    let spaced: String = text
        .chars()
        .map(|c| if c.is_whitespace() { ' ' } else { c })
        .filter(|c| !is_control(*c))
        .collect();
    let line = spaced.split_whitespace().collect::<Vec<_>>().join(" ");
    let cut: String = line.chars().take(limit).collect();
    Some(cut.trim_end().to_owned()).filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_says_why_in_a_closed_set() {
        for (code, text, reason) in [
            (Some("sold_out"), None, Some(Reason::SoldOut)),
            (Some("SOLD-OUT"), Some("Too many people like it"), Some(Reason::SoldOut)),
            (Some("not_available"), None, Some(Reason::NotAvailable)),
            (Some("INVALID_AVAILABILITY_ID"), None, Some(Reason::NotAvailable)),
            (Some("too_many"), None, Some(Reason::TooMany)),
            (
                Some("UNPROCESSABLE_ENTITY"),
                Some("There is no availability left"),
                Some(Reason::SoldOut),
            ),
            (Some("cutoff_elapsed"), Some("Ask us by phone"), Some(Reason::Other)),
            (None, Some("Ask us by phone"), Some(Reason::Other)),
            (None, Some(" \u{200b}\n"), None),
            (None, None, None),
        ] {
            assert_eq!(Refusal::said(409, code, text).reason, reason, "{code:?} {text:?}");
        }
        for reason in [Reason::SoldOut, Reason::NotAvailable, Reason::TooMany, Reason::Other] {
            assert_eq!(serde_json::json!(reason), reason.as_str());
        }
    }

    #[test]
    fn a_body_of_any_shape_has_words() {
        let words = |body: &str| Refusal::with_status(400).with_words_of(body.as_bytes()).words;
        for (body, expected) in [
            (r#"{"starts_at":["May not be null."]}"#, "starts_at: May not be null."),
            (
                r#"{"detail":[{"loc":["note"],"msg":"Too long","url":null}]}"#,
                "detail.loc: note; detail.msg: Too long",
            ),
            (r#"{"error":{"code":17,"text":"\u6e80\u5ba4"}}"#, "error.code: 17; error.text: 満室"),
            (r#"["No room"]"#, "No room"),
            ("No\r\nroom\u{1b}", "No room"),
            ("<!doctype html><style>p { top: 0 }</style><h1>No</h1><p>room", "No room"),
        ] {
            assert_eq!(words(body).as_deref(), Some(expected), "{body}");
        }
        assert_eq!(["", "{}", "null", r#"{"errors":[""]}"#].map(words), [None, None, None, None]);
        let wide = format!(r#"{{"{}":[{}1]}}"#, "ü".repeat(200_000), "1,".repeat(200_000));
        assert_eq!(words(&wide), Some("ü".repeat(refusal_words::LIMIT)));
    }

    #[test]
    fn the_words_do_not_repeat_the_text() {
        let body = br#"{"message":"Invalid data","errors":{"note":["Too long"]}}"#;
        let refusal = Refusal::said(422, None, Some("Invalid data")).with_words_of(body);
        assert_eq!(
            refusal.text_for_operators().as_deref(),
            Some("Invalid data; errors.note: Too long")
        );
        assert_eq!(Refusal::said(409, None, Some("Sold out")).with_words_of(body).words, None);
    }

    #[test]
    fn a_text_of_another_system_is_short_and_controls_nothing() {
        let shown = |text: &str| Refusal::said(409, None, Some(text)).reason_text;
        assert_eq!(
            shown(" Sold\r\n\tout:\u{1b}[2J \u{202e}予約\u{2066} ").as_deref(),
            Some("Sold out:[2J 予約")
        );
        assert_eq!(shown(&"ü".repeat(300)), Some("ü".repeat(200)));
    }
}
