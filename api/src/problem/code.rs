//! The table of problems: code, status, retry advice and title (`docs/api/errors.md`).

use poem::http::StatusCode;
use poem_openapi::Enum;
use strum::{EnumString, IntoStaticStr, VariantArray};

use crate::problem::language::Language;

/// The field `code`, and the last segment of `type`.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, Hash, Enum, EnumString, IntoStaticStr, VariantArray,
)]
#[oai(rename = "ProblemCode", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Code {
    KeyMissing,
    KeyMalformed,
    RequestInvalid,
    Unauthenticated,
    Forbidden,
    NotFound,
    AnswerErased,
    MethodNotAllowed,
    RequestTimeout,
    TooManyRequests,
    KeyInProgress,
    ReservationBusy,
    OutcomeUnknown,
    VersionStale,
    IfMatchMissing,
    BodyTooLarge,
    MediaTypeUnsupported,
    KeyReused,
    BookingRejected,
    Internal,
    BookingSystemMisconfigured,
    BookingSystemUnavailable,
    BookingSystemBusy,
    OutcomePending,
    StorageUnavailable,
    ReferenceReused,
}

/// Advice for the caller.
///
/// - `same_key`: wait for the seconds in `Retry-After`, then send the same request again.
/// - `corrected`: correct the request, and keep its key. An earlier attempt may have taken effect.
/// - `new_key`: this key belongs to an earlier request, which may have taken effect. Read the key first: a new key on a `POST` can book twice.
/// - `never`: the response is final.
/// - `ask`: the outcome is unknown. Ask again under this key, and do not create a new one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Enum, IntoStaticStr)]
#[oai(rename = "RetryAdvice", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Retry {
    SameKey,
    Corrected,
    NewKey,
    Never,
    Ask,
}

impl Retry {
    pub(crate) fn as_str(self) -> &'static str {
        self.into()
    }
}

impl Code {
    pub(crate) fn as_str(self) -> &'static str {
        self.into()
    }

    pub(crate) fn status(self) -> StatusCode {
        // Every number in the table is a valid status.
        StatusCode::from_u16(self.definition().0).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }

    pub(crate) fn retry(self) -> Retry {
        self.definition().1
    }

    pub(crate) fn title(self, language: Language) -> &'static str {
        let (_, _, english, japanese) = self.definition();
        match language {
            Language::English => english,
            Language::Japanese => japanese,
        }
    }

    /// Status, advice, and the title in English and in Japanese.
    fn definition(self) -> (u16, Retry, &'static str, &'static str) {
        use Retry::{Ask, Corrected, Never, NewKey, SameKey};
        match self {
            Self::KeyMissing => (400, Corrected, "Idempotency key missing", "冪等キーがありません"),
            Self::KeyMalformed => {
                (400, Corrected, "Idempotency key malformed", "冪等キーの形式が正しくありません")
            }
            Self::RequestInvalid => {
                (400, Corrected, "Request invalid", "リクエストの内容が正しくありません")
            }
            Self::Unauthenticated => (401, Corrected, "Not authenticated", "認証されていません"),
            Self::Forbidden => (403, Corrected, "Forbidden", "許可されていません"),
            Self::NotFound => (404, Corrected, "Not found", "見つかりません"),
            Self::AnswerErased => (410, Never, "Answer erased", "レスポンスは消去されました"),
            Self::MethodNotAllowed => {
                (405, Corrected, "Method not allowed", "このメソッドは使えません")
            }
            Self::RequestTimeout => (
                408,
                SameKey,
                "Request took too long to arrive",
                "リクエストの受信がタイムアウトしました",
            ),
            Self::TooManyRequests => (429, SameKey, "Too many requests", "リクエストが多すぎます"),
            Self::KeyInProgress => (
                409,
                SameKey,
                "A request with this key is in progress",
                "このキーのリクエストは処理中です",
            ),
            Self::ReservationBusy => (
                409,
                SameKey,
                "Reservation busy with another request",
                "この予約は別のリクエストで処理中です",
            ),
            Self::OutcomeUnknown => {
                (409, Ask, "Outcome of this request unknown", "このリクエストの結果は不明です")
            }
            Self::VersionStale => (
                412,
                Corrected,
                "Reservation has changed since it was read",
                "予約は読み取った後に変更されています",
            ),
            Self::IfMatchMissing => (428, Corrected, "If-Match missing", "If-Match がありません"),
            Self::BodyTooLarge => (413, Corrected, "Body too large", "ボディが大きすぎます"),
            Self::MediaTypeUnsupported => (
                415,
                Corrected,
                "Media type not supported",
                "このメディアタイプには対応していません",
            ),
            Self::KeyReused => (
                422,
                NewKey,
                "Key already used for another request",
                "このキーは別のリクエストに使われています",
            ),
            Self::ReferenceReused => (
                422,
                Never,
                "Reference already used for another request",
                "この参照番号は別のリクエストに使われています",
            ),
            Self::BookingRejected => {
                (422, Never, "Booking rejected", "予約は受け付けられませんでした")
            }
            Self::Internal => (500, SameKey, "Internal error", "内部エラーが発生しました"),
            Self::BookingSystemMisconfigured => (
                502,
                SameKey,
                "Booking system misconfigured",
                "予約システムへの接続設定に誤りがあります",
            ),
            Self::BookingSystemUnavailable => {
                (503, SameKey, "Booking system unavailable", "予約システムに接続できません")
            }
            Self::BookingSystemBusy => {
                (503, SameKey, "Booking system busy", "予約システムが混み合っています")
            }
            Self::OutcomePending => {
                (503, SameKey, "Outcome not known yet", "結果はまだ分かっていません")
            }
            Self::StorageUnavailable => {
                (503, SameKey, "Storage unavailable", "データベースを利用できません")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use poem_openapi::types::ToJSON;

    #[test]
    fn the_api_description_uses_the_names_of_the_responses() {
        for code in Code::VARIANTS {
            assert_eq!(code.to_json(), Some(code.as_str().into()));
            assert_eq!(code.retry().to_json(), Some(code.retry().as_str().into()));
            assert!(
                code.title(Language::English).is_ascii()
                    && !code.title(Language::Japanese).is_ascii(),
                "{code:?}"
            );
        }
    }

    #[test]
    fn the_page_lists_every_code_with_its_status_and_advice() {
        let rows: Vec<Vec<&str>> = include_str!("../../../docs/api/errors.md")
            .lines()
            .map(|line| line.split('|').collect())
            .collect();
        for code in Code::VARIANTS {
            let name = format!("`{}`", code.as_str());
            let found: Vec<_> =
                rows.iter().filter(|cells| cells.len() == 6 && cells[2].contains(&name)).collect();
            let [row] = found[..] else { panic!("{name} is in {} rows", found.len()) };
            assert!(row[1].contains(code.status().as_str()), "the status of {name}");
            assert_eq!(
                row[3].trim().trim_matches('`'),
                code.retry().as_str(),
                "the advice of {name}"
            );
        }
    }
}
