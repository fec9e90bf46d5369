//! Changes and cancels a booking.
//!
//! Both look the booking up first. Most systems name a booking by their own id, and some give the
//! id of a deleted booking to the next one. A repeated request would then hit another guest.

use entity::tables::reservation::Details;
use serde_json::{Value, json};

use super::mapping::Call;
use super::rows::{Owner, Row};
use super::rules::{Meaning, Response};
use super::template::Scope;
use super::{Purpose, RestBookingSystem, Unanswered};
use crate::booking::adapter::{Adapter as _, Fault, Sent};
use crate::booking::{Context, Reason, Refusal};

impl RestBookingSystem {
    pub(super) async fn send_change(
        &self,
        context: &Context<'_>,
        key: &str,
        after: &Details,
    ) -> Result<Sent, Unanswered> {
        let refused =
            |detail: String| Unanswered::Refused(Refusal::before_sending(Reason::Other, detail));
        let (call, members) = self
            .mapping
            .change
            .as_ref()
            .ok_or_else(|| refused("The booking system cannot change a booking.".into()))?;
        let before = context.details.ok_or(Unanswered::NoEffect(Fault::NotBuilt))?;
        let (old, new) = (json!(before), json!(after));
        let names = [&old, &new]
            .into_iter()
            .filter_map(Value::as_object)
            .flat_map(|members| members.keys());
        let mut changed =
            names.filter(|name| *name != "client_reference" && old[name] != new[name]);
        if let Some(fixed) = changed.find(|name| !members.contains(name)) {
            return Err(refused(format!("The booking system cannot change `{fixed}`.")));
        }
        self.accepts(after, None)?;
        let Some(row) = self.live_booking(context).await? else {
            return Err(refused("The booking system no longer has this booking.".into()));
        };
        let scope = self.scope(context, Some(after));
        let response = self.send_to(row, Purpose::Change, call, &scope, context, key).await?;
        // Some systems accept a change and ignore it. A body that is no booking says nothing.
        match response
            .body
            .map(|body| self.mapping.booking.owner(body, &self.form_of(context.reference), &scope))
        {
            Some(Ok(Owner::We(row))) if row.booking.shown.contradicts(before, after) => {
                Ok(Sent::Unknown(Fault::NotShown))
            }
            _ => Ok(Sent::Done { status: response.status, result: () }),
        }
    }

    pub(super) async fn send_cancellation(
        &self,
        context: &Context<'_>,
        key: &str,
    ) -> Result<Sent, Unanswered> {
        let status = match self.live_booking(context).await? {
            Some(row) => {
                self.send_to(
                    row,
                    Purpose::Cancel,
                    &self.mapping.cancel,
                    &self.scope(context, context.details),
                    context,
                    key,
                )
                .await?
                .status
            }
            None => 200,
        };
        Ok(Sent::Done { status, result: () })
    }

    /// The booking, unless it has ended. Nothing with an effect has been sent if this fails.
    async fn live_booking(&self, context: &Context<'_>) -> Result<Option<Row>, Unanswered> {
        match self.find(context, context.booking_id).await {
            Ok(None) if context.is_recent => Err(Unanswered::NoEffect(Fault::NotListedYet)),
            Ok(found) => Ok(found.filter(Row::stands)),
            Err(Unanswered::Unknown(why)) => Err(Unanswered::NoEffect(why)),
            Err(other) => Err(other),
        }
    }

    /// Returns the response if it means `done`.
    async fn send_to(
        &self,
        row: Row,
        purpose: Purpose,
        call: &Call,
        scope: &Scope,
        context: &Context<'_>,
        key: &str,
    ) -> Result<Response, Unanswered> {
        let scope = scope.and(&Scope::of(
            &json!({"key": key, "booking_id": row.booking.booking_id, "row": row.json}),
        ));
        match self.call(purpose, call, &scope, context).await? {
            (Meaning::Done, response) => Ok(response),
            _ => Err(Unanswered::Unknown(Fault::Unreadable(None))),
        }
    }
}
