//! Reads a booking as a caller would, and changes each of its fields.

use entity::timestamp::Timestamp;

use super::BookingCheck;
use super::output::{describe_result, print_step};
use super::trial::{TrialBooking, new_key};
use crate::booking::Refusal;
use crate::booking::adapter::{Fault, WriteReply};

const HOUR_US: i64 = 3_600_000_000;

impl BookingCheck<'_> {
    /// Callers cannot read or change a booking that waits for approval.
    pub(super) async fn read_and_change(&self, trial: &mut TrialBooking) -> Result<(), String> {
        if self.settings.capabilities.lookup && !trial.is_pending {
            print_step("Reading it for a caller");
            self.pace.wait().await;
            match self.system.inspect(&trial.context()).await {
                Ok(found) => print_step(match found.and_then(|found| found.details) {
                    Some(details) => format!(
                        "    details: {}",
                        Vec::from_iter(details.into_iter().map(|(name, _)| name)).join(", ")
                    ),
                    None => "    no details".into(),
                }),
                Err(why) => return Err(format!("reading the booking gave {why}")),
            }
        }
        let booked = trial.details.clone();
        let mut is_refused = false;
        for field in ["note", "quantity", "period"] {
            is_refused |= !trial.is_pending && self.change_and_verify(trial, field).await?;
        }
        if is_refused && self.mapping.is_some() && trial.details == booked {
            return Err(
                "the system refused every change that [change] lists; check its address and its \
                 members"
                    .into(),
            );
        }
        Ok(())
    }

    /// The system may refuse a change. If it accepts it, the booking must show it, also after a
    /// repetition. Returns whether it refused.
    async fn change_and_verify(
        &self,
        trial: &mut TrialBooking,
        field: &str,
    ) -> Result<bool, String> {
        let mut after = trial.details.clone();
        let later =
            |time: Option<Timestamp>| Timestamp::from_micros(time?.micros() + 24 * HOUR_US).ok();
        match field {
            "note" => after.note = Some("Changed by a check of the connection".into()),
            "quantity" => after.quantity = if after.quantity > 1 { after.quantity - 1 } else { 2 },
            _ => (after.starts_at, after.ends_at) = (later(after.starts_at), later(after.ends_at)),
        }
        if after == trial.details {
            return Ok(false);
        }
        print_step(format_args!("Changing the {field}, twice"));
        let key = new_key();
        match self.system.change(&trial.context(), &key, &after).await {
            WriteReply::Done { .. } | WriteReply::Unknown(Fault::Undecided) => {
                let _ = self.system.change(&trial.context(), &key, &after).await;
                trial.details = after;
                trial.was_changed = true;
            }
            refused @ WriteReply::Refused(_) => {
                print_step(format_args!("    callers get {}", describe_result(&refused)));
                return Ok(!matches!(refused, WriteReply::Refused(Refusal { status: None, .. })));
            }
            other => {
                return Err(format!("the change of the {field} gave {}", describe_result(&other)));
            }
        }
        self.expect_booking(trial).await.map(|()| false)
    }
}
