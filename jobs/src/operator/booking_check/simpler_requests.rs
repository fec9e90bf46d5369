//! After a refusal, tries the booking without what the check itself has added to it.

use entity::tables::reservation::Details;
use serde_json::json;

use super::output::print_step;
use super::trial::TrialBooking;
use super::{BookingCheck, CheckFindings, GUEST, is_absent_or_inactive};
use crate::booking::sample_details;

const ASCII_GUEST: &str = "Connection Check";

impl BookingCheck<'_> {
    /// Returns the first trial that the system accepts. Each try has a reference of its own.
    pub(super) async fn book_until_accepted<'t>(
        &self,
        trials: &'t mut [TrialBooking; 4],
        findings: &mut CheckFindings,
    ) -> Result<&'t mut TrialBooking, String> {
        let asked = trials[0].details.clone();
        let may_lower = self.chooses_quantity && asked.quantity > 1;
        let may_rename = asked.reserved_by == GUEST;
        let tries = [
            (false, false, ""),
            (true, false, "a quantity of 1"),
            (false, true, "a name in ASCII"),
            (true, true, "a quantity of 1 and a name in ASCII"),
        ];
        let tries = tries
            .into_iter()
            .filter(|(lowers, renames, _)| (may_lower || !lowers) && (may_rename || !renames));
        let mut refused = Vec::<(&TrialBooking, String)>::new();
        for ((lowers, renames, what), trial) in tries.zip(trials) {
            if let Some((_, why)) = refused.last() {
                print_step(format_args!("    {why}\nTrying {what}"));
            }
            if lowers {
                trial.details.quantity = 1;
            }
            if renames {
                trial.details.reserved_by = ASCII_GUEST.into();
            }
            match self.book_and_verify(trial).await {
                // No other quantity, name or time helps.
                Err(why) if self.system.lacks_item(&asked.item_code) => {
                    let file =
                        if self.mapping.is_some() { "BOOKING_MAPPING" } else { "OCTO_ITEMS" };
                    return Err(format!("{why}\ngive --book an item of {file}"));
                }
                Err(why) if trial.was_refused => refused.push((trial, why)),
                Err(why) => return Err(why),
                Ok(()) => {
                    self.expect_no_bookings(&refused).await?;
                    findings.needs_ascii = renames;
                    findings.unproven.extend(lowers.then(|| {
                        "the system refused a quantity of 2, so nothing shows that it gets the \
                         quantity. If the item takes only 1, write max_quantity = 1"
                            .to_owned()
                    }));
                    return Ok(trial);
                }
            }
        }
        let why = refused.pop().map(|(_, why)| why).unwrap_or_default();
        let (item, advice) = (&asked.item_code, self.advice_for_refusal(&asked));
        Err(format!(
            "{why}\ncheck that the system has the item `{item}`, and that it is free\n{advice}"
        ))
    }

    fn advice_for_refusal(&self, asked: &Details) -> String {
        if asked.starts_at.or(asked.ends_at).is_some() {
            return "if the system needs other times or more fields, give them with --with".into();
        }
        let times = sample_details(&asked.item_code)
            .map(|near| json!({"starts_at": near.starts_at, "ends_at": near.ends_at}));
        format!(
            "the request had no times; if the system needs them{}, add --with '{}'",
            self.advice_if_mapping(", send them in [create]"),
            times.unwrap_or_default()
        )
    }

    /// The search has shown a later booking, so it would show these too.
    async fn expect_no_bookings(&self, refused: &[(&TrialBooking, String)]) -> Result<(), String> {
        for (trial, why) in refused {
            if self.settings.capabilities.lookup
                && !is_absent_or_inactive(&self.look_up(trial).await)
            {
                return Err(format!("{why}, but the lookup does not confirm that"));
            }
        }
        Ok(())
    }
}
