//! Changes and cancels a booking.
//!
//! Both look the booking up first. Most systems name a booking by their own id, and some give the
//! id of a deleted booking to the next one. A repeated request would then hit another guest.

use entity::key::BeforeChange;
use entity::tables::reservation::Details;
use serde_json::{Value, json};

use super::mapping::Call;
use super::pending::change_waits;
use super::rows::{Owner, Row, SHOWN, State};
use super::rules::{Meaning, Response};
use super::template::Scope;
use super::{Purpose, RestBookingSystem, Unanswered};
use crate::booking::adapter::{Adapter as _, Applied, Fault, Lookup, Sent};
use crate::booking::age::stamped;
use crate::booking::freshness::Writes;
use crate::booking::{Booking, Context, Reason, Refusal, Shows};

impl RestBookingSystem {
    pub(super) async fn send_change(
        &self,
        context: &Context<'_>,
        key: &str,
        after: &Details,
    ) -> Result<Sent, Unanswered> {
        let (call, members) = self
            .mapping
            .change
            .as_ref()
            .ok_or_else(|| refused("The booking system cannot change a booking.".into()))?;
        let before = context.details.ok_or(Unanswered::NoEffect(Fault::NotBuilt))?;
        let old = json!(before);
        let new = json!(after);
        let names = [&old, &new]
            .into_iter()
            .filter_map(Value::as_object)
            .flat_map(|members| members.keys());
        let mut changed =
            names.filter(|name| *name != "client_reference" && old[name] != new[name]);
        if let Some(fixed) = changed.find(|name| !members.contains(name)) {
            return Err(refused(format!("The booking system cannot change `{fixed}`.")));
        }
        if call.is_personal {
            context.check_person().map_err(Unanswered::Refused)?;
        }
        self.accepts(after, None)?;
        let (rows, context) = &self.existing(context, &SHOWN).await?;
        let Some(row) = ours(rows, context)?.cloned() else {
            return Err(refused("The booking system no longer has this booking.".into()));
        };
        let differences = row.booking.shown.differences(before);
        let set = context.members_to_set(after);
        let is_edited = differences.iter().any(|member| *member != "note" && set.contains(member));
        // After a change of nothing here, these members are all that is left to do.
        let to_restore: Vec<_> = differences
            .into_iter()
            .filter(|member| before == after && set.contains(member))
            .collect();
        self.check_restorable(&to_restore)?;
        // A system may replace the booking at each change. After a change of nothing, no value
        // would tell the old booking from the new one.
        if before == after && to_restore.is_empty() {
            let was_unsent = !context.was_sent;
            let result = Applied { was_unsent, ..Applied::to(Some(row.booking.booking_id)) };
            return Ok(Sent::Done { status: 200, result });
        }
        let sent = row.booking.shown.kept(after, &set);
        if call.sends.has("starts_at") {
            self.check_start(&sent, after)?;
        }
        let is_pending = row.state == State::Pending;
        let may_wait = change_waits(context, &row.booking.shown);
        // The search may not show the approval yet, and then the room decides about a move anew.
        let moves = set.iter().any(|member| member.ends_with("_at"));
        if may_wait && moves && !context.was_sent && is_pending && context.is_recent {
            return Err(Unanswered::NoEffect(Fault::NotListedYet));
        }
        let shown = match context.compare(&row.booking.shown) {
            Shows::Requested => BeforeChange::AsRequested,
            _ if is_edited && self.mapping.booking.may_be_pending => BeforeChange::Edited,
            _ => BeforeChange::Booked,
        };
        let may_ask_anew = self.mapping.booking.may_be_pending
            && !is_pending
            && shown == BeforeChange::AsRequested;
        let state = match context.before_change {
            BeforeChange::Booked | BeforeChange::Edited if may_ask_anew && context.was_sent => {
                BeforeChange::AsRepeated
            }
            stored if context.was_sent => stored,
            _ if is_pending => BeforeChange::Pending,
            BeforeChange::Pending => shown,
            // Another replica may not show the edit yet.
            stored => stored.max(shown),
        };
        if may_wait && state != context.before_change {
            return Err(Unanswered::NoEffect(Fault::StoreFirst(state)));
        }
        let scope = self.scope(context, Some(&sent));
        let response = self.send_to(&row, Purpose::Change, call, &scope, context, key).await?;
        let status = response.status;
        let reference = self.form_of(context.reference);
        // Some systems accept a change and ignore it. A body that is no booking says nothing.
        // Systems shorten texts, so a note may differ for good.
        let still_differs = |row: &Row| {
            let differences = row.booking.shown.differences(after);
            to_restore.iter().any(|member| *member != "note" && differences.contains(member))
        };
        let read = |body| self.mapping.booking.owner(body, &reference, &scope, &SHOWN);
        let (changed, stamp) = match response.body.map(read) {
            Some(Ok(Owner::We(row))) => (Some(*row), None),
            // The booking may have a new id.
            _ => {
                let (found, stamp) = stamped(context.now_ms, self.find(context, &[])).await;
                (found.ok().flatten(), Some(stamp))
            }
        };
        let writes = Writes { answered_at_ms: Some(context.now_ms), ..context.writes };
        let is_response = stamp.is_none();
        let is_believed = stamp.is_none_or(|stamp| writes.explain_values(stamp));
        match changed.clone().map(|row| row.into_lookup(context)) {
            Some(Lookup::Pending(Booking { booking_id, shown })) => {
                // The old value of a changed field confirms nothing, and a search may show any.
                let olds = [before, &row.booking.shown.kept(before, &[])];
                let is_old = |field: &&str| {
                    !is_response || olds.iter().any(|old| !shown.differences(old).contains(field))
                };
                let hidden = Vec::from_iter(set.into_iter().filter(is_old));
                let booking = Booking { booking_id, shown: shown.without(&hidden) };
                return Ok(Sent::pending(status, booking, context));
            }
            Some(Lookup::Declined) => return Ok(Sent::Declined),
            _ => {}
        }
        let lacks_change =
            |row: &Row| row.booking.shown.contradicts(before, after) || still_differs(row);
        if is_response && changed.as_ref().is_some_and(lacks_change) {
            return Ok(Sent::Unknown(Fault::NotShown));
        }
        // A response may show the cancelled predecessor, and a search may lag.
        let is_accepted =
            is_believed && changed.as_ref().is_some_and(|row| row.stands() && !lacks_change(row));
        let waits = may_wait && context.before_change != BeforeChange::Pending;
        if !is_accepted && waits && self.mapping.booking.may_be_pending {
            let booking = Booking { shown: row.booking.shown.without(&set), ..row.booking };
            return Ok(Sent::Pending { status, booking, is_shown: false });
        }
        let booking_id = changed.filter(Row::stands).unwrap_or(row).booking.booking_id;
        Ok(Sent::Done { status, result: Applied::to(Some(booking_id)) })
    }

    fn can_change(&self, member: &str) -> bool {
        self.mapping.change.iter().flat_map(|(_, members)| members).any(|name| name == member)
    }

    /// Refuses if `[change]` cannot put one of these members back.
    fn check_restorable(&self, members: &[&str]) -> Result<(), Unanswered> {
        // A system that takes only the start moves the end by itself.
        let follows_start = |member| member == "ends_at" && members.contains(&"starts_at");
        match members
            .iter()
            .copied()
            .find(|member| !self.can_change(member) && !follows_start(*member))
        {
            Some(fixed) => Err(refused(format!(
                "The booking system shows another `{fixed}`, and cannot change it."
            ))),
            None => Ok(()),
        }
    }

    /// Refuses if the start to send does not belong to the end that the system shows. `ours` has the
    /// times of the reservation.
    fn check_start(&self, sent: &Details, ours: &Details) -> Result<(), Unanswered> {
        let Some((start, end)) = sent.starts_at.zip(sent.ends_at) else { return Ok(()) };
        // Staff may have moved the booking or extended it, and nothing tells which.
        let is_guess = !self.mapping.booking.shows("starts_at")
            && ours.ends_at.is_some_and(|ours| ours != end);
        let shows = match (end < start, is_guess) {
            (true, _) => "an end before `starts_at`",
            (false, true) => "another `ends_at`, and no start",
            (false, false) => return Ok(()),
        };
        Err(refused(format!("The booking system shows {shows}. Nothing was sent.")))
    }

    pub(super) async fn send_cancellation(
        &self,
        context: &Context<'_>,
        key: &str,
    ) -> Result<Sent, Unanswered> {
        let Some(call) = &self.mapping.cancel else {
            return Err(refused(
                "Only staff can cancel this booking, in the booking system.".into(),
            ));
        };
        let rows = if self.mapping.has_find() {
            // Whatever else staff have entered, it must not keep the booking from being cancelled.
            self.existing(context, &self.lagging(context)).await?.0
        } else {
            vec![super::without_find::stored_row(context)?]
        };
        let Some(row) = ours(&rows, context)? else {
            let result = Applied { was_absent: rows.is_empty(), ..Applied::default() };
            return Ok(Sent::Done { status: 200, result });
        };
        // Our earlier request may have cancelled ours, and staff may have made this one since.
        if context.was_sent && context.booking_id.is_some() && !row.has_id(context.booking_id) {
            return Err(Unanswered::NoEffect(Fault::OtherBooking));
        }
        let scope = self.scope(context, context.details);
        let response = match self.send_to(row, Purpose::Cancel, call, &scope, context, key).await {
            // Nothing was sent. Without a stand-in, nobody could cancel this booking any more.
            Err(Unanswered::NoEffect(Fault::Expression)) if context.is_erased() => {
                let contact = json!({"contact": {"email": "erased@example.invalid", "phone": "0"}});
                let scope = scope.and(&Scope::of(&contact));
                self.send_to(row, Purpose::Cancel, call, &scope, context, key).await?
            }
            result => result?,
        };
        if rows.len() > 1 {
            return Err(Unanswered::Unknown(Fault::OtherBooking));
        }
        Ok(Sent::Done { status: response.status, result: Applied::default() })
    }

    /// As [`Self::find_all`], before a write. It also returns the context at the time that the search
    /// speaks for. Nothing with an effect has been sent if this fails.
    async fn existing<'a>(
        &self,
        context: &Context<'a>,
        needed: &[&str],
    ) -> Result<(Vec<Row>, Context<'a>), Unanswered> {
        let (found, stamp) = stamped(context.now_ms, self.find_all(context, needed)).await;
        let context = context.as_of(stamp);
        let why = match found {
            Ok(_) if !stamp.may_write_to_id() => Fault::Cached,
            Ok(_) if !stamp.may_prepare_mapped_write(&context.writes) => Fault::Outdated,
            Ok(rows) if self.may_be_outdated(&rows, &context) => Fault::NotListedYet,
            Ok(rows) if rows.iter().any(|row| row.tells_of(context.booking_id)) => {
                return Ok((rows, context));
            }
            Ok(_) if self.must_show(&context) => Fault::Missing,
            Err(Unanswered::Unknown(why)) => why,
            other => return other.map(|_| (Vec::new(), context)),
        };
        Err(Unanswered::NoEffect(why))
    }

    /// Whether the search may not show the new booking yet, or shows it as it was before our last
    /// change. That change may have left a predecessor, and then the stored id may be the
    /// predecessor's too.
    pub(super) fn may_be_outdated(&self, rows: &[Row], context: &Context<'_>) -> bool {
        let is_current = |row: &Row| match context.was_changed {
            true => shows_last_change(row, context, &self.lagging(context)),
            false => row.tells_of(context.booking_id),
        };
        context.is_recent && !rows.iter().any(is_current)
    }

    /// The members that the search may still show as they were before a change of ours.
    fn lagging(&self, context: &Context<'_>) -> Vec<&'static str> {
        let may_lag = |member: &&str| self.can_change(member) && context.may_lag_in(member);
        SHOWN.into_iter().filter(may_lag).collect()
    }

    /// Returns the response if it means `done`.
    async fn send_to(
        &self,
        row: &Row,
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

fn refused(detail: String) -> Unanswered {
    Unanswered::Refused(Refusal::before_sending(Reason::Other, detail))
}

/// The booking that stands. Of several, only the one with the stored id is ours.
fn ours<'a>(rows: &'a [Row], context: &Context<'_>) -> Result<Option<&'a Row>, Unanswered> {
    if rows.len() <= 1 {
        return Ok(rows.first().filter(|row| row.stands()));
    }
    let named = rows.iter().find(|row| row.has_id(context.booking_id));
    named.map(Some).ok_or(Unanswered::NoEffect(Fault::SEVERAL))
}

/// Whether the row is the booking as our last change has left it. Our own earlier request may have
/// cancelled it since, or changed it again.
fn shows_last_change(row: &Row, context: &Context<'_>, lagging: &[&str]) -> bool {
    let shows = |values| {
        !row.booking.shown.differences(values).iter().any(|member| lagging.contains(member))
    };
    (row.stands() || context.was_sent)
        && row.has_id(context.booking_id)
        && (context.details.is_none_or(shows)
            || (context.was_sent && context.changed_to.is_some_and(shows)))
}
