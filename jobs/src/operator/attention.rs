//! The list *Needs a person*: what the service cannot finish by itself. An entry goes when its
//! cause does.

use chrono::{DateTime, Utc};
use entity::database::StoreError;
use entity::key::Record;
use entity::tables::operator_action::OperatorAction;
use entity::tables::standing_booking::{self, Listed};
use entity::timestamp::Timestamp;
use poem_openapi::Object;
use serde_json::Value;

use super::cancel::{NotDone, cause_of};
use super::story::FailureCause;
use super::{Cause, Operator};

/// The list has at most this many bookings, and as many keys.
const SHOWN: u32 = 50;

/// What needs a person: refused cancellations, failing ones, and then unknown outcomes. The oldest
/// of each kind come first.
#[derive(Debug, Object)]
#[oai(rename = "AttentionList")]
pub struct Attention {
    pub items: Vec<Entry>,
    /// There are more than 50 bookings or more than 50 keys.
    pub more: bool,
}

/// A booking that a closed order still has, or a key that only a person can settle.
#[derive(Debug, Object)]
#[oai(rename = "AttentionEntry")]
pub struct Entry {
    /// `not_cancelled` (the service has given up; it can be dismissed), `cancellation_failing` (the
    /// service goes on) or `outcome_unknown`.
    pub kind: String,
    pub since: DateTime<Utc>,
    pub account: String,
    pub reservation_id: String,
    pub client_reference: Option<String>,
    pub item_code: Option<String>,
    /// The reference of the key whose outcome is unknown.
    pub key: Option<String>,
    /// Why, in English.
    pub text: String,
    pub cause: FailureCause,
}

impl Entry {
    fn of_booking(listed: Listed) -> Self {
        let cause = match listed.last_failure {
            Some(failure) => cause_of(&failure),
            None if listed.is_refused => Cause::new(
                "reason_not_stored",
                "no reason is stored: the cancellation was refused, or the booking came later",
            ),
            None => Cause::new("no_result_yet", "the cancellation has no result yet"),
        };
        Self {
            kind: if listed.is_refused { "not_cancelled" } else { "cancellation_failing" }.into(),
            since: Timestamp::from_millis(listed.listed_at_ms).into(),
            account: listed.account,
            reservation_id: listed.reservation_id,
            client_reference: listed.client_reference,
            item_code: Some(listed.item_code),
            key: None,
            cause: (&cause).into(),
            text: cause.text,
        }
    }

    fn of_key(key: Record) -> Self {
        let request: Value = serde_json::from_slice(&key.request).unwrap_or_default();
        let member = |name: &str| request[name].as_str().map(str::to_owned);
        let cause = Cause::new("cannot_find_out", "the service cannot find out what happened");
        Self {
            kind: "outcome_unknown".into(),
            since: Timestamp::from_millis(key.created_at_ms).into(),
            account: key.account,
            reservation_id: key.reservation_id,
            client_reference: member("client_reference"),
            item_code: member("item_code"),
            key: Some(key.reference),
            cause: (&cause).into(),
            text: cause.text,
        }
    }
}

#[doc(hidden)]
impl Operator {
    pub async fn attention(&self) -> Result<Attention, StoreError> {
        let bookings = standing_booking::list(self.keys.db(), (SHOWN + 1).into()).await?;
        let (keys, shown) = (self.keys.undecidable(SHOWN + 1).await?, SHOWN as usize);
        let more = bookings.len().max(keys.len()) > shown;
        let bookings = bookings.into_iter().take(shown).map(Entry::of_booking);
        let items = bookings.chain(keys.into_iter().take(shown).map(Entry::of_key)).collect();
        Ok(Attention { items, more })
    }

    /// Takes a refused cancellation off the list. The booking stands.
    pub async fn dismiss(
        &self,
        id: &str,
        reason: String,
        operator: String,
        dry_run: bool,
    ) -> Result<(), NotDone> {
        let seen = self.booked(id).await?;
        let action =
            (!dry_run).then(|| OperatorAction { said: "dismissed".into(), reason, operator });
        if standing_booking::dismiss(self.keys.db(), &seen, action.as_ref()).await? {
            return Ok(());
        }
        let text = "the list has no refused cancellation of this reservation, and nothing else can \
             be dismissed";
        Err(Cause::new("not_dismissible", text).into())
    }
}
