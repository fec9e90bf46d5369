//! `booking check`: tries the settings on the booking system, through any adapter. It fails if they
//! claim more than the system does.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::Duration;

use entity::extras::Extras;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use program::StopSignal;
use program::terminal::show;

use crate::booking::adapter::{Adapter, Fault, Lookup, WriteReply};
use crate::booking::rest::{CHECK_CREDENTIALS, Mapping};
use crate::booking::{Booking, Context, Created, NewBooking, Refusal, transcript};
use crate::engine::settle::SettleSettings;
use crate::process::boot_clock::BootInstant;

const HOUR_US: i64 = 3_600_000_000;
/// A room's mailbox decides sooner, and the check does not wait for a person.
const APPROVAL_TIMEOUT_MS: i64 = 60_000;
/// The guest of the bookings. The name is not ASCII, because some systems return it in another
/// character set.
pub(crate) const GUEST: &str = "Connection Check Jörg";
const ASCII_GUEST: &str = "Connection Check";

/// What a check that has passed has to add.
#[derive(Default)]
pub(crate) struct CheckFindings {
    /// The system refused [`GUEST`], and booked a name in ASCII.
    pub(crate) needs_ascii: bool,
    /// Nobody decided about the booking or its change.
    pub(crate) was_undecided: bool,
    /// The id of the booking that stays, because the mapping has no `[cancel]`.
    pub(crate) kept_id: Option<String>,
    /// How long the system took to refuse a second booking of the slot.
    pub(crate) clash_refused_in_ms: Option<i64>,
}

/// Reads only, unless there is a request to `book`. `items` are requests to look up; without any,
/// it looks up a bare reference, unless there is a `mapping`. Prints its steps.
/// After a signal it still cancels its bookings; a second one ends that, too.
/// With `clash`, it asks for the booked slot under a second reference.
///
/// # Errors
/// One line for each thing that is wrong, and for each booking that is left.
pub(crate) async fn run(
    system: &dyn Adapter,
    settings: &SettleSettings,
    items: &[Details],
    book: Option<&(Details, Extras)>,
    clash: bool,
    mapping: Option<&Mapping>,
    stop: &mut StopSignal,
) -> Result<CheckFindings, Vec<String>> {
    let check = BookingCheck { system, settings, mapping };
    let mut trials =
        book.map(|(details, extras)| [(); 5].map(|()| TrialBooking::new(details, extras)));
    let mut findings = CheckFindings::default();
    let (mut wrong, doubts) = transcript::record(async {
        let steps = async {
            check.run_read_only_checks(items).await?;
            let Some([first, in_ascii, rival, successor, second]) = &mut trials else {
                return Ok(());
            };
            let booked = match check.book_and_verify(first).await {
                Err(why) if first.was_refused && first.details.reserved_by == GUEST => {
                    print_step(format_args!("For \"{GUEST}\", {why}. Trying a name in ASCII"));
                    for trial in [&mut *in_ascii, &mut *rival, &mut *successor, &mut *second] {
                        trial.details.reserved_by = ASCII_GUEST.into();
                    }
                    check.book_and_verify(in_ascii).await?;
                    // The search has shown a later booking, so it would show this one too.
                    if settings.capabilities.lookup
                        && !is_absent_or_inactive(&check.look_up(first).await)
                    {
                        return Err(format!("{why}, but the lookup does not confirm that"));
                    }
                    findings.needs_ascii = true;
                    in_ascii
                }
                result => result.map(|()| first)?,
            };
            // A booking that waits need not block its slot.
            if clash && !booked.is_pending {
                findings.clash_refused_in_ms = check.try_conflicting_booking(rival).await?;
                check.expect_booking(booked).await?;
            }
            check.read_and_change(booked).await?;
            findings.was_undecided = booked.is_pending;
            if !check.can_cancel() {
                findings.kept_id = booked.ids.first().cloned();
                booked.may_exist = false;
                return Ok(());
            }
            if check.mapping_lacks_lookup() {
                check.cancel_and_check_id_reuse(booked, successor).await?;
            } else {
                check.cancel_twice(booked).await?;
            }
            if settings.capabilities.idempotent {
                check.check_concurrent_duplicates(second).await
            } else {
                Ok(())
            }
        };
        let mut wrong = Vec::from_iter(
            stop.unless("the booking system", steps).await.err().map(|error| error.to_string()),
        );
        for trial in trials.iter().flatten().filter(|trial| trial.may_exist) {
            if !matches!(
                stop.unless("the cancellation", async {
                    Ok::<_, String>(check.clean_up(trial).await)
                })
                .await,
                Ok(true)
            ) {
                let reference = system.form_of(&trial.reference);
                let ids: String = trial.ids.iter().map(|id| format!(" (id {id})")).collect();
                wrong.push(format!(
                    "a booking with the reference {reference}{ids} may be left; cancel it in \
                         the booking system"
                ));
            }
        }
        wrong
    })
    .await;
    wrong.splice(0..0, doubts);
    if wrong.is_empty() { Ok(findings) } else { Err(wrong) }
}

struct BookingCheck<'a> {
    system: &'a dyn Adapter,
    settings: &'a SettleSettings,
    /// A mapping lists the changes that the system can make, and sends no others.
    mapping: Option<&'a Mapping>,
}

/// A reference that the check tries to book.
struct TrialBooking {
    reference: String,
    details: Details,
    extras: Extras,
    /// The ids of its bookings. There should be one.
    ids: BTreeSet<String>,
    /// A request that may have booked was sent, and the cleanup has to deal with it.
    may_exist: bool,
    /// The response says that nothing was booked.
    was_declined: bool,
    /// The response is a final no.
    was_refused: bool,
    /// A lookup has shown it, so "not found" means that it is gone.
    was_found: bool,
    /// A change was made, which may have given the booking a new id.
    was_changed: bool,
    /// The last lookup before its cancellation showed that it waits for approval.
    is_pending: bool,
}

impl TrialBooking {
    fn new(details: &Details, extras: &Extras) -> Self {
        Self {
            reference: new_key(),
            details: details.clone(),
            extras: extras.clone(),
            ids: BTreeSet::new(),
            may_exist: false,
            was_declined: false,
            was_refused: false,
            was_found: false,
            was_changed: false,
            is_pending: false,
        }
    }

    fn context(&self) -> Context<'_> {
        let booking_id = self.ids.first().map(String::as_str);
        Context {
            details: Some(&self.details),
            extras: &self.extras,
            booking_id,
            is_recent: !self.was_found,
            ..Context::new(&self.reference)
        }
    }

    fn record_booking_id(&mut self, result: &WriteReply<Booking>) {
        if let WriteReply::Done { result: booking, .. } | WriteReply::Pending { booking, .. } =
            result
        {
            self.ids.insert(booking.booking_id.clone());
        }
    }
}

fn new_key() -> String {
    uuid::Uuid::now_v7().to_string()
}

fn print_step(what: impl Display) {
    show(&what.to_string());
}

impl BookingCheck<'_> {
    fn can_cancel(&self) -> bool {
        self.mapping.is_none_or(Mapping::has_cancel)
    }

    fn mapping_lacks_lookup(&self) -> bool {
        self.mapping.is_some_and(|mapping| !mapping.has_find())
    }

    async fn run_read_only_checks(&self, items: &[Details]) -> Result<(), String> {
        if self.mapping.is_none() || !items.is_empty() {
            print_step("Checking the address and the credentials");
        }
        self.system.check().await.map_err(|error| error.to_string())?;
        if self.mapping.is_none() && items.is_empty() {
            return self.expect_absence(None).await;
        }
        for details in items {
            self.expect_absence(Some(details)).await?;
        }
        Ok(())
    }

    async fn expect_absence(&self, details: Option<&Details>) -> Result<(), String> {
        if !self.settings.capabilities.lookup {
            return Ok(());
        }
        print_step(format_args!(
            "Looking up an unused reference{}",
            details.map(|one| format!(" for {}", one.item_code)).unwrap_or_default()
        ));
        match self.look_up_rejecting_cached(&Context { details, ..Context::new(&new_key()) }).await
        {
            Lookup::NotFound => Ok(()),
            Lookup::Unknown(why) => {
                Err(format!("a lookup does not tell that an unused reference is absent: {why}"))
            }
            _ => Err("a lookup finds a booking that was never made".into()),
        }
    }

    /// Sends the first request of a trial.
    async fn send_first_request(&self, trial: &mut TrialBooking) -> WriteReply<Booking> {
        print_step(format_args!(
            "Booking under the reference {}",
            self.system.form_of(&trial.reference)
        ));
        trial.may_exist = true;
        let result = self.create(trial, false).await;
        trial.may_exist = !matches!(result, WriteReply::Refused(Refusal { status: None, .. }));
        // A wrong rule may call a booking refused, so the lookup of the cleanup has to agree.
        trial.was_declined = matches!(result, WriteReply::Refused(_) | WriteReply::NoEffect(_));
        trial.was_refused = matches!(result, WriteReply::Refused(_));
        trial.record_booking_id(&result);
        result
    }

    /// Leaves a booking that is active, or that waits for approval.
    async fn book_and_verify(&self, trial: &mut TrialBooking) -> Result<(), String> {
        let result = self.send_first_request(trial).await;
        if self.mapping.is_some()
            && result == WriteReply::NoEffect(Fault::NotAccepted { status: 401 })
        {
            return Err(format!(
                "the booking gave {}; {CHECK_CREDENTIALS}",
                describe_result(&result)
            ));
        }
        if !was_received(&result) {
            return Err(format!("the booking gave {}", describe_result(&result)));
        }
        if self.mapping_lacks_lookup()
            && let WriteReply::Done { result: booking, .. } = &result
        {
            let fields = booking.shown.differences(&trial.details).join(", ");
            if !fields.is_empty() {
                return Err(format!("the response shows other values than were sent: {fields}"));
            }
        }
        self.expect_booking(trial).await?;
        // Only now is there certainly a booking that a search without its filter would return.
        self.expect_absence(Some(&trial.details)).await?;
        if self.settings.capabilities.idempotent {
            print_step("Sending the same booking again");
            let result = self.create(trial, true).await;
            trial.record_booking_id(&result);
            self.expect_booking(trial).await?;
            // Any other refusal, such as "full" or 429, says nothing about the next repetition.
            if !matches!(
                result,
                WriteReply::Done { .. }
                    | WriteReply::Pending { .. }
                    | WriteReply::Unknown(Fault::Exists)
            ) {
                let advice = if self.mapping_lacks_lookup() {
                    "; write `deduplicates = false`"
                } else {
                    self.advice_if_mapping("; add a rule `exists`, or write `deduplicates = false`")
                };
                return Err(format!(
                    "the repeated booking gave {}, which does not prove that the system \
                     deduplicates{advice}",
                    describe_result(&result)
                ));
            }
            if !self.settings.capabilities.lookup && !matches!(result, WriteReply::Done { .. }) {
                return Err(format!(
                    "without a lookup, a repeated request must return its booking, but it gave {}",
                    describe_result(&result)
                ));
            }
        }
        Ok(())
    }

    /// Asks for a slot that another trial holds. Returns how long the refusal took, or `None` if
    /// nobody decided.
    async fn try_conflicting_booking(
        &self,
        rival: &mut TrialBooking,
    ) -> Result<Option<i64>, String> {
        print_step("Asking for the same slot again, which the system must refuse");
        let began = BootInstant::now();
        let has_lookup = self.settings.capabilities.lookup;
        let twice = || {
            let advice =
                self.advice_if_mapping(", or `state` in [booking] does not read its answer");
            format!(
                "one slot is booked under two references, so two callers would both be confirmed: \
                 the system accepts overlaps{advice}"
            )
        };
        let found = match self.send_first_request(rival).await {
            WriteReply::Done { .. } => return Err(twice()),
            WriteReply::Refused(_) => {
                let took_ms = began.elapsed_ms();
                if has_lookup && !is_absent_or_inactive(&self.look_up(rival).await) {
                    return Err("the second booking of the slot gave a refusal, but the lookup \
                                does not confirm that"
                        .into());
                }
                return Ok(Some(took_ms));
            }
            result if has_lookup && was_received(&result) => {
                self.look_up_until(rival, "it is refused", |found| {
                    matches!(found, Lookup::Found(_) | Lookup::Refused(_))
                })
                .await
            }
            other => {
                let advice = self.advice_if_mapping("; add a rule `refused` for this response");
                return Err(format!(
                    "the second booking of the slot gave {}{advice}",
                    describe_result(&other)
                ));
            }
        };
        rival.was_found =
            matches!(found, Lookup::Found(_) | Lookup::Pending(_) | Lookup::Refused(_));
        match found {
            Lookup::Found(_) => Err(twice()),
            Lookup::Refused(_) => Ok(Some(began.elapsed_ms())),
            // It would get the slot as soon as the other booking leaves.
            Lookup::Pending(booking) => {
                rival.ids.insert(booking.booking_id);
                rival.is_pending = true;
                self.cancel_twice(rival).await.map(|()| None)
            }
            _ => Err("no lookup shows what became of the second booking of the slot, so its \
                      caller would get no answer"
                .into()),
        }
    }

    /// Callers cannot read or change a booking that waits for approval.
    async fn read_and_change(&self, trial: &mut TrialBooking) -> Result<(), String> {
        if self.settings.capabilities.lookup && !trial.is_pending {
            print_step("Reading it for a caller");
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

    /// Cancels without lookups, and tests `reuses_ids = false` with a second booking. The repeated
    /// cancellation comes after that test, because with a reused id it could hit a guest's booking.
    async fn cancel_and_check_id_reuse(
        &self,
        first: &mut TrialBooking,
        successor: &mut TrialBooking,
    ) -> Result<(), String> {
        let key = new_key();
        self.cancel_active(first, &key).await?;
        print_step("Booking once more, which must give another id");
        let result = self.send_first_request(successor).await;
        if !matches!(result, WriteReply::Done { .. }) {
            return Err(format!(
                "the booking after the cancellation gave {}",
                describe_result(&result)
            ));
        }
        if successor.ids == first.ids {
            return Err("the system gave the id of the cancelled booking to the next one, so a \
                        repeated cancellation would hit another guest. `reuses_ids = false` is \
                        wrong: add [find], or remove [cancel]"
                .into());
        }
        print_step("Repeating the first cancellation");
        let repeated = self.system.cancel(&first.context(), &key).await;
        if !matches!(repeated, WriteReply::Done { .. }) {
            return Err(format!(
                "the second cancellation gave {}; add a rule `done` whose `when` recognises a \
                 booking that is cancelled already",
                describe_result(&repeated)
            ));
        }
        self.cancel_active(successor, &new_key()).await
    }

    async fn cancel_active(&self, trial: &mut TrialBooking, key: &str) -> Result<(), String> {
        print_step("Cancelling");
        let result = self.system.cancel(&trial.context(), key).await;
        if !self.has_cancelled(&result) {
            return Err(format!(
                "the cancellation of an active booking gave {}; it needs a 2xx that a rule calls \
                 `done`, so check the path and the rules of [cancel]",
                describe_result(&result)
            ));
        }
        trial.may_exist = false;
        Ok(())
    }

    /// Whether a call has cancelled an active booking. Without `[find]` only a 2xx shows that,
    /// because a 404 that the file calls `done` may come from a wrong path.
    fn has_cancelled(&self, result: &WriteReply) -> bool {
        matches!(result, WriteReply::Done { status, .. } if *status < 300 || !self.mapping_lacks_lookup())
    }

    /// A proxy may send a request twice. The engine believes a refusal if a lookup then finds
    /// nothing.
    async fn check_concurrent_duplicates(&self, trial: &mut TrialBooking) -> Result<(), String> {
        print_step(format_args!(
            "Sending two copies at once under the reference {}",
            self.system.form_of(&trial.reference)
        ));
        trial.may_exist = true;
        let copy = async || {
            let result = self.create(trial, true).await;
            let is_believed = matches!(result, WriteReply::Refused(_))
                && (!self.settings.capabilities.lookup
                    || self.look_up(trial).await == Lookup::NotFound);
            (result, is_believed)
        };
        let ((one, one_is_believed), (other, other_is_believed)) = tokio::join!(copy(), copy());
        trial.record_booking_id(&one);
        trial.record_booking_id(&other);
        if one_is_believed && other_is_believed {
            trial.was_declined = true;
            return Err(format!("both copies gave {}", describe_result(&one)));
        }
        self.expect_booking(trial).await?;
        if one_is_believed || other_is_believed {
            return Err(
                "one copy counts as refused although the other booked; that response must count as \
                 undecided".into()
            );
        }
        Ok(())
    }

    async fn create(&self, trial: &TrialBooking, used_before: bool) -> WriteReply<Booking> {
        let reference = &*trial.reference;
        let details = &trial.details;
        let new = NewBooking {
            reference,
            reservation_id: reference,
            details,
            used_before,
            lease_lasts: &|| true,
        };
        let context =
            Context { awaits_decision: self.settings.capabilities.lookup, ..trial.context() };
        match self.system.create(&new, &context).await {
            WriteReply::Done { status, result: Created::Booked(result) } => {
                WriteReply::Done { status, result }
            }
            WriteReply::Done { result: Created::Held, .. } => {
                self.system.confirm(&new, &context).await
            }
            WriteReply::Refused(refusal) => WriteReply::Refused(refusal),
            WriteReply::Pending { status, booking, is_shown } => {
                WriteReply::Pending { status, booking, is_shown }
            }
            WriteReply::Declined => WriteReply::Declined,
            WriteReply::Spent => WriteReply::Spent,
            WriteReply::NoEffect(why) => WriteReply::NoEffect(why),
            WriteReply::Unknown(why) => WriteReply::Unknown(why),
        }
    }

    const fn advice_if_mapping(&self, advice: &'static str) -> &'static str {
        if self.mapping.is_some() { advice } else { "" }
    }

    /// Asks once, and takes "not found" as it is: the check itself allows for lag.
    async fn look_up(&self, trial: &TrialBooking) -> Lookup {
        let context = Context { is_recent: false, booking_id: None, ..trial.context() };
        self.look_up_rejecting_cached(&Context { awaits_decision: true, ..context }).await
    }

    /// The service could write nothing after a cached search, so the check names the cache.
    async fn look_up_rejecting_cached(&self, context: &Context<'_>) -> Lookup {
        let (found, stamp) =
            crate::booking::age::with_lookup_stamp(0, self.system.look_up(context)).await;
        if stamp.may_write_to_id() { found } else { Lookup::Unknown(Fault::Cached) }
    }

    /// Looks up until the result is the `wanted` one, which shows `what`, or the time is over in
    /// which the system may lag or decide.
    async fn look_up_until(
        &self,
        trial: &TrialBooking,
        what: &str,
        wanted: impl Fn(&Lookup) -> bool,
    ) -> Lookup {
        let began = BootInstant::now();
        let mut pause_ms = 250;
        loop {
            let mut left_ms = self.settings.timing.absent_after_ms - began.elapsed_ms();
            let found = self.look_up(trial).await;
            // After a withdrawal, a search that still shows it as pending lags.
            let waits = matches!(found, Lookup::Pending(_)) && !trial.is_pending;
            if waits {
                left_ms = left_ms.min(APPROVAL_TIMEOUT_MS - began.elapsed_ms());
                pause_ms = pause_ms.min(3_000);
            }
            if wanted(&found)
                || left_ms <= 0
                || matches!(&found, Lookup::Unknown(why) if !matches!(why, Fault::Undecided | Fault::ListIncomplete))
            {
                return found;
            }
            let why = match waits {
                true => "It waits for approval. The check waits".into(),
                false => format!("This does not show that {what}. The system may lag"),
            };
            print_step(format_args!(
                "{why} for {} s more; Ctrl-C gives up",
                (left_ms + 999) / 1000
            ));
            tokio::time::sleep(Duration::from_millis(left_ms.min(pause_ms).unsigned_abs())).await;
            pause_ms *= 4;
        }
    }

    /// Expects exactly one booking, which shows what was sent. It may still wait for approval.
    async fn expect_booking(&self, trial: &mut TrialBooking) -> Result<(), String> {
        if trial.ids.len() <= 1 && self.settings.capabilities.lookup {
            print_step("Looking it up");
            let differences = |booking: &Booking| booking.shown.differences(&trial.details);
            // Only after a change can a system that lags show other values.
            let is_final = |booking: &Booking| !trial.was_found || differences(booking).is_empty();
            let found = self
                .look_up_until(trial, "it is booked as sent", |found| match found {
                    Lookup::Found(one) => is_final(one),
                    // The check has waited for this decision before.
                    Lookup::Pending(_) => trial.is_pending,
                    Lookup::Refused(_) => !trial.was_changed,
                    _ => false,
                })
                .await;
            trial.is_pending = matches!(found, Lookup::Pending(_));
            let booking = match found {
                Lookup::Found(booking) | Lookup::Pending(booking) => booking,
                Lookup::Refused(_) => {
                    return Err("a lookup shows the booking as refused or cancelled; if its slot \
                                or that of the next day is taken, give other times in --with"
                        .into());
                }
                Lookup::NotFound => {
                    let advice = self.advice_if_mapping(
                        "; compare [find] with where [create] and [change] put the reference",
                    );
                    return Err(format!(
                        "a lookup does not find the booking, so a lost response would book \
                         twice{advice}"
                    ));
                }
                Lookup::Unknown(why) => {
                    return Err(format!("the lookup of the booking gave {why}"));
                }
                _ => return Err("a lookup shows the booking as not confirmed".into()),
            };
            let differences = differences(&booking).join(", ");
            trial.was_found = true;
            if trial.was_changed {
                if self.mapping.is_some_and(|mapping| mapping.stable_ids)
                    && trial.ids.insert(booking.booking_id.clone())
                {
                    return Err(
                        "a change has given the booking a new id; remove `stable_ids`".into()
                    );
                }
                trial.ids.clear();
            }
            trial.ids.insert(booking.booking_id);
            if !differences.is_empty() {
                return Err(format!(
                    "the booking shows other values than were sent: {differences}"
                ));
            }
        }
        match trial.ids.len() {
            0 => Err("no response names the booking".into()),
            1 => Ok(()),
            _ => {
                let advice = self.advice_if_mapping("; write `deduplicates = false`");
                Err(format!(
                    "one reference has the bookings {:?}: the system does not deduplicate, or \
                     shows another id{advice}",
                    trial.ids
                ))
            }
        }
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

    async fn cancel_twice(&self, trial: &mut TrialBooking) -> Result<(), String> {
        print_step(match trial.is_pending {
            true => "Nobody has decided. Withdrawing it, twice",
            false => "Cancelling, twice",
        });
        let key = new_key();
        let first = self.system.cancel(&trial.context(), &key).await;
        if !matches!(first, WriteReply::Done { .. } | WriteReply::Unknown(Fault::Undecided)) {
            return Err(format!("the cancellation gave {}", describe_result(&first)));
        }
        // Staff may have moved it out of the search, and may still approve it.
        if trial.is_pending
            && matches!(&first, WriteReply::Done { result, .. } if result.was_absent)
        {
            return Err("the booking left the search before it was withdrawn".into());
        }
        let mut is_kept = false;
        if self.settings.capabilities.lookup {
            let found = self.look_up_until(trial, "it has ended", is_absent_or_inactive).await;
            if !is_absent_or_inactive(&found) {
                return Err("a lookup does not show that the booking is cancelled".into());
            }
            is_kept = found != Lookup::NotFound;
        }
        trial.ids.clear();
        match (self.mapping.map(|mapping| mapping.keeps_cancelled), is_kept) {
            (Some(true), false) => {
                return Err(
                    "[find] does not show the cancelled booking; remove `keeps_cancelled`".into()
                );
            }
            (Some(false), true) if self.mapping.is_some_and(|it| it.forgets_cancelled) => {}
            (Some(false), true) => print_step(
                "    The system keeps cancelled bookings: write `keeps_cancelled = true`, or \
                 `false` if it forgets them later, as Google Calendar does",
            ),
            (Some(false), false) => print_step(
                "    The system hides cancelled bookings, so an absent one counts as cancelled",
            ),
            (Some(true), true) | (None, _) => {}
        }
        match self.system.cancel(&trial.context(), &key).await {
            WriteReply::Done { .. } => Ok(()),
            // The engine then looks the booking up.
            WriteReply::Refused(_) if self.settings.capabilities.lookup => Ok(()),
            second => Err(format!("the second cancellation gave {}", describe_result(&second))),
        }
    }

    /// Cancels what is left of a trial. Returns false if a booking may still be active.
    async fn clean_up(&self, trial: &TrialBooking) -> bool {
        print_step(format_args!("Cleaning up {}", self.system.form_of(&trial.reference)));
        let has_lookup = self.settings.capabilities.lookup;
        let mut ids: Vec<_> = trial.ids.iter().map(|id| Some(id.as_str())).collect();
        if ids.is_empty() {
            // No response has named it, but it may exist. A lookup that has never found it proves
            // little.
            if has_lookup && is_absent_or_inactive(&self.look_up(trial).await) {
                return trial.was_found || trial.was_declined;
            }
            ids.push(None);
        }
        // A booking that no lookup shows any more, although nothing has cancelled it, gets no
        // cancellation either.
        if has_lookup && trial.was_found && self.look_up(trial).await == Lookup::NotFound {
            return false;
        }
        let mut is_cancelled = true;
        for booking_id in ids {
            let result =
                self.system.cancel(&Context { booking_id, ..trial.context() }, &new_key()).await;
            is_cancelled &= self.has_cancelled(&result);
        }
        if has_lookup && !self.can_cancel() {
            return trial.was_found && is_absent_or_inactive(&self.look_up(trial).await);
        }
        if has_lookup {
            return is_absent_or_inactive(
                &self.look_up_until(trial, "it has ended", is_absent_or_inactive).await,
            ) && (is_cancelled || trial.was_found);
        }
        is_cancelled || trial.was_declined
    }
}

/// Whether the system has the request, so that a lookup must show it.
const fn was_received(result: &WriteReply<Booking>) -> bool {
    matches!(
        result,
        WriteReply::Done { .. }
            | WriteReply::Pending { .. }
            | WriteReply::Unknown(Fault::Undecided | Fault::Exists)
    )
}

const fn is_absent_or_inactive(found: &Lookup) -> bool {
    matches!(found, Lookup::NotFound | Lookup::Refused(_) | Lookup::HoldCancelled | Lookup::Spent)
}

fn describe_result<T>(result: &WriteReply<T>) -> String {
    match result {
        WriteReply::Done { status, .. } => format!("status {status}"),
        WriteReply::Refused(refusal) => {
            match refusal.detail.as_ref().or(refusal.reason_text.as_ref()) {
                Some(text) => format!("a refusal: {text}"),
                None => "a refusal".into(),
            }
        }
        WriteReply::Pending { .. } => "a booking that waits for approval".into(),
        WriteReply::Declined => "a refusal".into(),
        WriteReply::Spent => "an expired hold".into(),
        WriteReply::NoEffect(why @ Fault::NotAccepted { .. }) => {
            format!("\"misconfigured\" ({why})")
        }
        WriteReply::NoEffect(Fault::Busy { .. }) => "\"busy\"".into(),
        WriteReply::NoEffect(why) => format!("no effect ({why})"),
        WriteReply::Unknown(why) => format!("an unknown outcome ({why})"),
    }
}
