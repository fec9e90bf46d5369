//! Chooses the language of titles and pages by `Accept-Language` (RFC 9110, section 12.5.4).

use std::cmp::Reverse;

use poem::http::{HeaderMap, header::ACCEPT_LANGUAGE};
use strum::{EnumString, IntoStaticStr};

/// The names are language tags (RFC 5646).
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumString, IntoStaticStr)]
pub(crate) enum Language {
    #[strum(serialize = "en")]
    English,
    #[strum(serialize = "ja")]
    Japanese,
}

impl Language {
    /// Returns the language that the caller prefers, and English if the caller names neither.
    pub(crate) fn of(headers: &HeaderMap) -> Self {
        let lines = headers.get_all(ACCEPT_LANGUAGE).iter().filter_map(|line| line.to_str().ok());
        let mut ranges: Vec<_> =
            lines.flat_map(|line| line.split(',')).filter_map(weighted_language).collect();
        // `*` stands for the languages that no range names. Of ranges with equal weight, the first
        // one counts.
        ranges.sort_by_key(|(language, weight)| (Reverse(*weight), *language == "*"));
        let rank = |tag: &str| {
            let find = |name: &str| {
                ranges.iter().position(|(language, _)| language.eq_ignore_ascii_case(name))
            };
            find(tag).or_else(|| find("*")).filter(|at| ranges[*at].1 > 0).unwrap_or(usize::MAX)
        };
        if rank("ja") < rank("en") { Self::Japanese } else { Self::English }
    }

    /// Reads a tag such as `ja-JP`, or a locale such as `ja_JP`.
    pub(crate) fn of_tag(tag: &str) -> Option<Self> {
        tag.split(['-', '_']).next()?.to_ascii_lowercase().parse().ok()
    }

    pub(crate) fn tag(self) -> &'static str {
        self.into()
    }
}

/// Reads `en-GB;q=0.8` as the language `en` with a weight of 800 thousandths. A malformed element
/// is skipped.
fn weighted_language(element: &str) -> Option<(&str, u16)> {
    let (range, weight) = element.split_once(';').unwrap_or((element, "q=1"));
    let weight: f32 = weight.trim().strip_prefix(['q', 'Q'])?.strip_prefix('=')?.parse().ok()?;
    let language = range.trim().split('-').next()?;
    (!language.is_empty() && (0.0..=1.0).contains(&weight))
        .then_some((language, (weight * 1000.0).round() as u16))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
    use super::*;
    use poem::http::HeaderValue;

    #[test]
    fn the_preferred_language_wins() {
        for (lines, japanese) in [
            (&[][..], false),
            (&["*"], false),
            (&["ja"], true),
            (&["JA-jp"], true),
            (&["jav"], false),
            (&["en;q=0.5, ja-JP"], true),
            (&["ja;q=0.5, en"], false),
            (&["ja, en"], true),
            (&["en, ja"], false),
            (&["en", "ja"], false),
            (&["fr, ja;q=0.1"], true),
            (&["ja;q=0"], false),
            (&["ja;q=0, *"], false),
            (&["en;q=0, *"], true),
            (&["*, ja"], true),
            (&["*, ja;q=0.9"], false),
            (&["ja;q=2, en;q=0.1"], false),
            (&["ja; q=1.000 , en;q=0.999"], true),
            (&["", ",,;"], false),
        ] {
            let mut headers = HeaderMap::new();
            for line in lines {
                headers.append(ACCEPT_LANGUAGE, HeaderValue::from_str(line).unwrap());
            }
            let want = if japanese { Language::Japanese } else { Language::English };
            assert_eq!(Language::of(&headers), want, "{lines:?}");
        }
    }
}
