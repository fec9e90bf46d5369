//! Completes a history from the versions that are kept with the reservation.

use chrono::{DateTime, Utc};
use entity::tables::audit_word::AuditWord;
use entity::tables::reservation::{Reservation, Status};
use entity::tables::reservation_versions::ReservationVersion;
use entity::timestamp::Timestamp;
use poem_openapi::types::Any;
use serde_json::{Map, Value, json};

use super::reservation_detail::ReservationEvent;

/// Gives the `creation` its values, and adds the changes whose keys are gone to the `later` steps.
/// Returns whether the values of some version are known neither way.
pub(super) fn backfill_history(
    reservation: &Reservation,
    versions: &[ReservationVersion],
    creation: &mut ReservationEvent,
    later: &mut Vec<ReservationEvent>,
) -> bool {
    let time =
        |version: &ReservationVersion| DateTime::<Utc>::from(Timestamp::from_millis(version.at_ms));
    let is_change = |step: &ReservationEvent| {
        (step.what == "change" && step.result == "done")
            || AuditWord::ChangeSynced.matches(&step.result)
    };
    // `lost` counts the versions that the reservation has not kept. `told` counts the events from
    // keys and the audit log that match no kept version. Each of those stands in for a lost one.
    let mut told = later.iter().filter(|step| is_change(step)).count() as i64
        + i64::from(creation.values.is_some());
    let mut lost = 0;
    let mut before = None::<&ReservationVersion>;
    // An erasure makes a version with the time and the values of the one before.
    let mut states = versions.chunk_by(|one, next| one.at_ms == next.at_ms).peekable();
    while let Some(same) = states.next() {
        let Some(version) = same.first() else { continue };
        let gap = version.number - 1 - before.map_or(0, |before| before.number);
        let is_cancellation = reservation.status == Status::Cancelled && states.peek().is_none();
        let is_first = version.at_ms == reservation.created_at_ms;
        // A cancellation leaves the values as they are.
        if is_first || (is_cancellation && gap == 1 && before.is_none()) {
            told -= i64::from(creation.values.is_some());
            creation.values = creation.values.take().or_else(|| changed_values(version, None));
        } else {
            lost += gap;
        }
        if !is_first && !is_cancellation {
            let at = time(version);
            let until = states.peek().and_then(|next| next.first()).map(time);
            let is_this = |step: &&mut ReservationEvent| match &*step.result {
                "done" | "erased" => step.what == "change" && step.at == at,
                said if AuditWord::ChangeSynced.matches(said) => {
                    step.at >= at && until.is_none_or(|until| step.at < until)
                }
                _ => false,
            };
            let what = "change".into();
            let result = "done".into();
            let values = changed_values(version, before.filter(|_| gap == 0));
            match later.iter_mut().find(is_this) {
                Some(step) if step.result == "erased" => {
                    (step.result, step.values) = (result, values)
                }
                Some(_) => told -= 1,
                None => later.push(ReservationEvent {
                    at,
                    what,
                    result,
                    values,
                    ..ReservationEvent::default()
                }),
            }
        }
        before = same.last();
    }
    lost > told
}

/// The fields that differ from the version `before`, or without one all that are set.
fn changed_values(
    version: &ReservationVersion,
    before: Option<&ReservationVersion>,
) -> Option<Any<Value>> {
    let fields =
        |of: &ReservationVersion| [json!(of.quantity), json!(of.starts_at), json!(of.ends_at)];
    let pairs = fields(version).into_iter().zip(before.map(fields).unwrap_or_default());
    let changed = ["quantity", "starts_at", "ends_at"].into_iter().zip(pairs);
    let changed = changed.filter(|(_, (new, old))| new != old);
    let values: Map<_, _> = changed.map(|(name, (new, _))| (name.to_owned(), new)).collect();
    (!values.is_empty()).then(|| Any(values.into()))
}
