//! Any REST system, as a mapping file describes it (`docs/reference/mapping.md`).
//!
//! The file says what to send and how to read a response. It decides nothing that can book twice:
//! this adapter compares the references, and whatever the file does not explain is unknown.

mod advice;
mod ambiguity;
mod change;
mod change_plan;
mod change_reply;
mod comparisons;
mod document;
mod filters;
mod find;
mod health;
mod id_alone;
mod items;
mod language;
mod login;
mod mapping;
mod page_size;
mod paging;
mod paging_conventions;
mod pending;
mod record;
mod reference;
mod remarks;
mod request;
mod rows;
mod rules;
mod service_account;
mod settings;
mod stable_ids;
mod template;
mod unfiltered_rows;
mod uses;
mod warnings;
mod without_find;

use std::error::Error;
use std::sync::Arc;

use async_trait::async_trait;
use entity::extras::Extras;
use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;
use serde_json::{Map, Value, json};

pub use document::MappingError;
pub use mapping::Mapping;
pub(crate) use page_size::{MeasuredList, PagingAdvice};
pub use settings::RestArgs;

use crate::booking::adapter::{
    Adapter, AdapterProperties, Fault, InspectedBooking, Lookup, WriteReply,
};
use crate::booking::age::with_lookup_stamp;
use crate::booking::client::{Client, HttpSettings, TransportFailure};
use crate::booking::secrets::Secrets;
use crate::booking::{
    CheckError, Context, Created, NewBooking, Reason, Refusal, Standing, transcript,
};
use login::{LoginSession, Token};
use mapping::MappedCall;
use rows::{BookingRow, COMPARED_FIELDS, State};
use rules::{Response, RuleMeaning};
use template::VariableScope;

pub(crate) const CHECK_CREDENTIALS: &str = "check the credentials: the secrets of BOOKING_MAPPING, \
     and that its common `headers` are above the first table";
/// `window` reaches a day beyond each end of a booking.
pub(crate) const WINDOW_MARGIN_US: i64 = 86_400_000_000;

pub struct RestBookingSystem {
    client: Client,
    mapping: Arc<Mapping>,
    /// The secrets of the mapping, as `{"secret": {NAME: VALUE}}`.
    secrets: Value,
    /// `secrets`, as variables for expressions.
    secret_scope: VariableScope,
    session: Option<LoginSession>,
    lookup_failures: id_alone::LookupFailures,
}

/// Leaves out the secrets.
impl std::fmt::Debug for RestBookingSystem {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RestBookingSystem").finish_non_exhaustive()
    }
}

#[derive(Clone, Copy)]
enum CallPurpose {
    Book,
    LookUp,
    Change,
    Cancel,
}

/// A call did not give what it asked for.
enum CallFailure {
    Refused(Refusal),
    NoEffect(Fault),
    Unknown(Fault),
}

/// An expression failed while it read a response.
impl From<MappingError> for CallFailure {
    fn from(error: MappingError) -> Self {
        log_mapping_error(&error);
        Self::Unknown(Fault::unreadable("an expression of BOOKING_MAPPING failed"))
    }
}

impl<T> From<CallFailure> for WriteReply<T> {
    fn from(why: CallFailure) -> Self {
        match why {
            CallFailure::Refused(refusal) => Self::Refused(refusal),
            CallFailure::NoEffect(why) => Self::NoEffect(why),
            CallFailure::Unknown(why) => Self::Unknown(why),
        }
    }
}

/// The adapter refuses the request itself. `detail` is a sentence for the caller.
fn refused(detail: String) -> CallFailure {
    CallFailure::Refused(Refusal::before_sending(Reason::Other, detail))
}

fn log_mapping_error(mistake: &MappingError) {
    if !transcript::record_problem(mistake) {
        tracing::error!(%mistake, "an expression of BOOKING_MAPPING failed");
    }
}

/// An expression failed while it built a request.
fn report_build_failure(error: &MappingError) -> Fault {
    log_mapping_error(error);
    Fault::Expression
}

/// The fields of a request. Those that the caller has left out are none.
fn detail_variables(details: &Details) -> Value {
    let mut names = json!(details);
    for name in mapping::OPTIONAL_FIELDS {
        names[name] = names[name].take();
    }
    names
}

/// The same, with the extras.
fn request_variables(details: &Details, extras: &Extras) -> Value {
    let mut names = detail_variables(details);
    names["contact"] = json!({"email": extras.email(), "phone": extras.phone()});
    names["metadata"] = json!(extras.metadata);
    names
}

fn checked_secret(name: &str, value: Option<String>, line: usize) -> Result<String, String> {
    let missing = || format!("{name} is not set; line {line} of BOOKING_MAPPING uses it");
    let value = value.filter(|value| !value.is_empty()).ok_or_else(missing)?;
    if value.contains(char::is_control) {
        return Err(format!("{name} contains a line end or another control character; remove it"));
    }
    Ok(value)
}

impl RestBookingSystem {
    /// Prepares the client. It does not connect yet. `secret` reads an environment variable.
    ///
    /// # Errors
    /// One line for the user: a secret is not set, or the client cannot be made.
    pub fn new(
        settings: &HttpSettings,
        mapping: Arc<Mapping>,
        secret: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, Box<dyn Error>> {
        let mut secrets = Map::new();
        for (name, place) in mapping.uses.all.fields("secret") {
            secrets.insert(name.to_owned(), checked_secret(name, secret(name), place.line)?.into());
        }
        // The mapping says how to send a token.
        let settings = HttpSettings { token: None, ..settings.clone() };
        let client = Client::new(&settings)?;
        let secrets = json!({"secret": secrets});
        let secret_scope = VariableScope::of(&secrets);
        let open = |login| LoginSession::new(login, &client, &settings, &secrets);
        let session = mapping.login.as_ref().map(open).transpose()?;
        let lookup_failures = id_alone::LookupFailures::default();
        Ok(Self { client, mapping, secrets, secret_scope, session, lookup_failures })
    }

    /// The names that expressions have for a booking. Without `details`, an expression that needs
    /// them fails.
    fn scope(&self, context: &Context<'_>, details: Option<&Details>) -> VariableScope {
        let mut names =
            details.map_or_else(|| json!({}), |details| request_variables(details, context.extras));
        if let Some(item) = details.and_then(|details| self.mapping.items.get(&details.item_code)) {
            names["item"] = item.values.clone();
        }
        if details.is_some_and(|it| !self.mapping.items.listed.contains_key(&it.item_code)) {
            names[template::UNLISTED_CODE] = names["item_code"].clone();
        }
        let times = || {
            context
                .details
                .into_iter()
                .chain(context.changed_to)
                .flat_map(|one| [one.starts_at, one.ends_at])
                .flatten()
        };
        if let (Some(first), Some(last)) = (times().min(), times().max()) {
            let moved = |time: Timestamp, by_us| {
                Timestamp::from_micros(time.micros() + by_us).unwrap_or(time)
            };
            names["window"] = json!({"start": moved(first, -WINDOW_MARGIN_US), "end": moved(last, WINDOW_MARGIN_US)});
        }
        names["reference"] = self.form_of(context.reference).into();
        names["reservation_id"] = context.reference.into();
        VariableScope::of(&names)
    }

    /// The names `secret` and `login`, which only requests have.
    fn credentials(&self, token: Option<&Token>) -> VariableScope {
        let secrets = &self.secret_scope;
        token.map_or_else(|| secrets.clone(), |token| secrets.union(&token.scope))
    }

    /// Whether absence is an error: the booking was confirmed, and the system deletes none.
    fn is_absence_an_error(&self, context: &Context<'_>) -> bool {
        self.mapping.keeps_cancelled && context.booking_id.is_some()
    }

    /// `extras`: `None` for a change.
    fn check_item_accepts(
        &self,
        details: &Details,
        extras: Option<&Extras>,
    ) -> Result<(), CallFailure> {
        let item = self.mapping.items.get_or_refuse(&details.item_code);
        let request = extras
            .map_or_else(|| detail_variables(details), |extras| request_variables(details, extras));
        item.and_then(|item| item.validate_request(&request)).map_err(CallFailure::Refused)
    }

    /// Makes a call, after a login if the mapping has one. If the system no longer accepts the
    /// token, it logs in once more.
    async fn send_with_login<'a>(
        &'a self,
        purpose: CallPurpose,
        call: &'a MappedCall,
        scope: &VariableScope,
        context: &Context<'_>,
    ) -> Result<(&'a RuleMeaning, Response), CallFailure> {
        transcript::register_secrets(&self.secrets);

        let Some(session) = &self.session else {
            return self.send(purpose, call, scope, None, context).await;
        };
        let mut may_repeat = true;
        loop {
            let token = session.token(context.reference).await.map_err(CallFailure::NoEffect)?;
            let result = self.send(purpose, call, scope, Some(&token), context).await;
            match (&result, purpose) {
                (Err(CallFailure::NoEffect(Fault::NotAccepted { .. })), _) => {
                    session.forget_token(&token).await
                }
                // Without a rule for 401, only a lookup has certainly had no effect.
                (
                    Err(CallFailure::Unknown(Fault::Status { status: 401, .. })),
                    CallPurpose::LookUp,
                ) => {}
                _ => return result,
            }
            if !std::mem::take(&mut may_repeat) {
                return result;
            }
        }
    }

    fn build_request(
        &self,
        call: &MappedCall,
        scope: &VariableScope,
        token: Option<&Token>,
        context: &Context<'_>,
    ) -> (Result<reqwest::RequestBuilder, MappingError>, remarks::EvaluationNotes) {
        let names = scope.union(&self.credentials(token));
        remarks::collect(|| {
            call.request.build(&self.client, &self.mapping.headers, &names, context.reference)
        })
    }

    /// Sends one request, and finds the rule for its response. The meanings that all calls share
    /// become errors.
    async fn send<'a>(
        &'a self,
        purpose: CallPurpose,
        call: &'a MappedCall,
        scope: &VariableScope,
        token: Option<&Token>,
        context: &Context<'_>,
    ) -> Result<(&'a RuleMeaning, Response), CallFailure> {
        let (request, remarks) = self.build_request(call, scope, token, context);
        // A search or a cancellation may be vague about a time, and a booking may not.
        if let Some(why) =
            remarks.unfit.filter(|_| matches!(purpose, CallPurpose::Book | CallPurpose::Change))
        {
            return Err(refused(why.into()));
        }
        // Refuse only a new booking. An existing one must stay findable where it was made.
        if remarks.truncates_unlisted_code && matches!(purpose, CallPurpose::Book) {
            return Err(refused("The booking system needs a whole number as `item_code`.".into()));
        }
        let request =
            request.map_err(|error| CallFailure::NoEffect(report_build_failure(&error)))?;
        // Skip the health check after a call in doubt. The outcome is unknown already, and only a
        // repetition may settle it.
        if !matches!(purpose, CallPurpose::LookUp) && !context.was_sent && !context.is_duplicate {
            self.send_health_check(token, context.reference)
                .await
                .map_err(CallFailure::NoEffect)?;
        }
        if !matches!(purpose, CallPurpose::LookUp) {
            context.before_write.check().await.map_err(CallFailure::NoEffect)?;
        }
        let reply = match purpose {
            CallPurpose::Book => self.client.send_instrumented("book", request).await,
            CallPurpose::LookUp => self.client.send_lookup(request).await,
            CallPurpose::Change => self.client.send_instrumented("change", request).await,
            CallPurpose::Cancel => self.client.send_instrumented("cancel", request).await,
        };
        let reply = reply.map_err(|failed| match failed {
            TransportFailure::NotSent(why) => CallFailure::NoEffect(why),
            TransportFailure::Unknown(why) | TransportFailure::UnreadBody { why, .. } => {
                CallFailure::Unknown(why)
            }
        })?;
        let response = Response::of(&reply, scope);
        let status = response.status;
        if let (401, Some(session), Some(token)) = (status, &self.session, token) {
            session.forget_token(token).await;
        }
        for rule in call.rules.iter().chain(&self.mapping.rules) {
            if !rule
                .matches(&response)
                .map_err(|error| response.report_expression_failure(error))?
            {
                continue;
            }
            transcript::print_note(format_args!("rule in line {}: {}", rule.place.line, rule.word));
            warnings::log_matched_failure_rule(rule, status);
            return Err(match &rule.meaning {
                RuleMeaning::Refused { reason, text } => {
                    let mut secrets = Secrets::default();
                    remarks
                        .secrets
                        .iter()
                        .chain([&self.secrets])
                        .for_each(|value| secrets.add(value));
                    CallFailure::Refused(response.refusal(*reason, text.as_ref(), &secrets))
                }
                RuleMeaning::Busy => {
                    CallFailure::NoEffect(Fault::Busy { retry_after_s: response.retry_after_s })
                }
                RuleMeaning::Misconfigured => CallFailure::NoEffect(Fault::NotAccepted { status }),
                RuleMeaning::Exists => CallFailure::Unknown(Fault::Exists),
                RuleMeaning::Undecided => CallFailure::Unknown(Fault::Undecided),
                RuleMeaning::Unknown => CallFailure::Unknown(reply.status_fault()),
                meaning => return Ok((meaning, response)),
            });
        }
        // 403 and 429 get no default: they can follow a booking, and the retry would book again.
        if status == 401 && self.mapping.has_default_for_401() {
            transcript::print_note("default rule for 401: misconfigured");
            return Err(CallFailure::NoEffect(Fault::NotAccepted { status }));
        }
        advice::for_response_without_rule(&self.mapping, &response);
        Err(CallFailure::Unknown(reply.status_fault()))
    }

    async fn book(
        &self,
        new: &NewBooking<'_>,
        &Context { extras, awaits_decision, was_sent, is_duplicate, before_write, .. }: &Context<
            '_,
        >,
    ) -> Result<WriteReply<Created>, CallFailure> {
        self.check_item_accepts(new.details, Some(extras))?;
        let context = Context {
            details: Some(new.details),
            extras,
            awaits_decision,
            was_sent,
            is_duplicate,
            before_write,
            ..Context::new(new.reference)
        };
        let scope = self
            .scope(&context, context.details)
            .union(&VariableScope::of(&json!({"key": new.reference})));
        let (meaning, response) =
            self.send_with_login(CallPurpose::Book, &self.mapping.create, &scope, &context).await?;
        let booking = match meaning {
            RuleMeaning::BookedAs { id, has_condition } => {
                let booking_id = rows::booking_id(id, &response.scope)
                    .map_err(|error| response.report_expression_failure(error))?;
                let reply =
                    self.reply_for_id_alone(response.status, booking_id, *has_condition, &context);
                return Ok(reply.await);
            }
            _ => match self
                .read_single_booking(
                    meaning,
                    &response,
                    &self.form_of(new.reference),
                    &scope,
                    &COMPARED_FIELDS,
                )
                .inspect_err(|_| advice::for_booked_rule(&self.mapping, meaning, &response))?
            {
                BookingRow { state: State::Booked, booking, .. } => booking,
                BookingRow { state: State::Pending, booking, .. } => {
                    return Ok(WriteReply::pending(response.status, booking, &context));
                }
                BookingRow { .. } => {
                    return Err(CallFailure::Refused(Refusal::with_status(response.status)));
                }
            },
        };
        Ok(WriteReply::Done { status: response.status, result: Created::Booked(booking) })
    }
}

#[async_trait]
impl Adapter for RestBookingSystem {
    /// Looks up a reference that nobody has used.
    async fn check(&self) -> Result<(), CheckError> {
        let Some(&item_code) = self.mapping.sample_items().first() else { return Ok(()) };
        let reference = uuid::Uuid::now_v7().to_string();
        let sample = crate::booking::sample_details(item_code);
        let wrong_credentials = |status: u16| {
            Err(CheckError::Unavailable(format!("it answers {status}; {CHECK_CREDENTIALS}")))
        };
        let error = |what: String| Err(CheckError::Mistakes(vec![what]));
        match self
            .find(
                &Context { details: sample.as_ref(), ..Context::new(&reference) },
                &COMPARED_FIELDS,
            )
            .await
        {
            Ok(None) => Ok(()),
            Ok(Some(_)) => {
                error("[find] in BOOKING_MAPPING finds a booking that was never made".into())
            }
            Err(CallFailure::NoEffect(why @ Fault::LoginRefused { .. })) => error(format!(
                "{why}; check [login] and its secrets. `reservation-ctl booking check` shows the \
                 provider's explanation"
            )),
            Err(
                CallFailure::NoEffect(Fault::NotAccepted { status: 407 })
                | CallFailure::Unknown(Fault::Status { status: 407, .. }),
            ) => Err(CheckError::Unavailable(
                "the proxy answers 407; check the user and the password in BOOKING_PROXY".into(),
            )),
            // Only a rule of the file stops the start. Without one, replays go on.
            Err(CallFailure::NoEffect(Fault::NotAccepted { status: 401 }))
                if self.mapping.has_default_for_401() =>
            {
                wrong_credentials(401)
            }
            Err(CallFailure::Unknown(Fault::Status { status: status @ (401 | 403), .. })) => {
                wrong_credentials(status)
            }
            Err(CallFailure::NoEffect(Fault::NotAccepted { status })) => error(format!(
                "the booking system answers {status}: check BOOKING_URL, the secrets, and that \
                     the common `headers` stand above the first table"
            )),
            Err(CallFailure::Unknown(Fault::Status { status, .. })) => {
                Err(CheckError::Unavailable(format!(
                    "no rule of [find] explains status {status}; check the path of BOOKING_URL"
                )))
            }
            Err(why) => Err(CheckError::Unavailable(lookup_fault(why).to_string())),
        }
    }

    async fn check_health(&self) -> Result<(), Fault> {
        transcript::register_secrets(&self.secrets);
        let trace = uuid::Uuid::now_v7().to_string();
        match &self.session {
            Some(session) => {
                self.send_health_check(Some(&session.token(&trace).await?), &trace).await
            }
            None => self.send_health_check(None, &trace).await,
        }
    }

    async fn create(&self, new: &NewBooking<'_>, context: &Context<'_>) -> WriteReply<Created> {
        let sent = self.book(new, context).await.unwrap_or_else(Into::into);
        self.ignore_refusal_of_retry(sent, context)
    }

    async fn change(&self, context: &Context<'_>, key: &str, details: &Details) -> WriteReply {
        self.send_change(&Context { changed_to: Some(details), ..*context }, key, details)
            .await
            .unwrap_or_else(Into::into)
    }

    async fn cancel(&self, context: &Context<'_>, key: &str) -> WriteReply {
        let sent = self.send_cancellation(context, key).await.unwrap_or_else(Into::into);
        // No earlier attempt has sent anything either: `booking/identity` keeps a file without
        // `[find]` from losing its `[cancel]` while a key is unsettled.
        if !self.mapping.has_cancel() {
            return sent;
        }
        self.ignore_refusal_of_retry(sent, context)
    }

    async fn look_up(&self, context: &Context<'_>) -> Lookup {
        // After a refused cancellation, only the state of the booking matters.
        let is_cancellation = context.has_reservation && context.changed_to.is_none();
        let find = self.find(context, if is_cancellation { &[] } else { &COMPARED_FIELDS });
        let (found, stamp) = with_lookup_stamp(context.now_ms, find).await;
        if let Ok(Some(row)) = &found
            && row.is_ended_replacement(&self.mapping, context)
        {
            return Lookup::Lost;
        }
        match found.map(|row| row.filter(|row| row.is_relevant_to(context.booking_id))) {
            // This system would show the booking if our withdrawal had arrived.
            Ok(None)
                if context.writes.is_withdrawal_in_doubt() && self.is_absence_an_error(context) =>
            {
                Lookup::Unknown(Fault::Missing)
            }
            // The engine knows whether we may have deleted it.
            Ok(None) if context.awaits_approval => Lookup::NotFound,
            // The booking exists, and the search lags. After a refused cancellation, "not found"
            // would count as cancelled.
            Ok(None) if context.as_of(stamp).is_recent && context.booking_id.is_some() => {
                Lookup::Unknown(Fault::NotListedYet)
            }
            Ok(None) if self.is_absence_an_error(context) => Lookup::Unknown(Fault::Missing),
            Ok(None) => Lookup::NotFound,
            Ok(Some(row)) => row.into_lookup(context),
            Err(why) => Lookup::Unknown(lookup_fault(why)),
        }
    }

    async fn standing(&self, context: &Context<'_>) -> Result<Standing, Fault> {
        let Some(row) = self.find(context, &COMPARED_FIELDS).await.map_err(lookup_fault)? else {
            return Ok(Standing::NotFound);
        };
        Ok(match row.state {
            // Without the item's table, nothing can be compared.
            State::Booked if context.details.is_none_or(|it| self.lacks_item(&it.item_code)) => {
                Standing::Booked(row.booking)
            }
            State::Booked => {
                let scope = self.scope(context, context.details);
                let is_other = self.mapping.booking.has_other_item(&row.json, &scope);
                // The booking is active all the same, and safety checks rely on seeing that.
                let is_other = is_other.inspect_err(log_mapping_error).unwrap_or(false);
                Standing::Booked(row.booking).with_other_item(is_other)
            }
            State::Refused if !row.has_id(context.booking_id) => Standing::Other,
            State::Cancelled | State::Expired | State::Refused => {
                Standing::Ended { booking_id: row.booking.booking_id }
            }
            State::Pending => Standing::Other,
        })
    }

    async fn inspect(&self, context: &Context<'_>) -> Result<Option<InspectedBooking>, Fault> {
        let (found, stamp) =
            with_lookup_stamp(context.now_ms, self.find(context, &COMPARED_FIELDS)).await;
        let found = found.map_err(lookup_fault)?;
        // Some systems replace a booking at each change. A search that lags then shows the old
        // booking, whose tickets are void.
        if self.may_be_outdated(found.as_slice(), &context.as_of(stamp)) {
            return Err(Fault::NotListedYet);
        }
        let Some(row) = found else { return Ok(None) };
        let mut details = None;
        if let Some(template) = self.mapping.details.as_ref().filter(|_| row.state == State::Booked)
        {
            let scope = self
                .scope(context, context.details)
                .union(&VariableScope::of(&json!({"row": row.json})));
            let table = template.evaluate_as(&scope, "a table", |value| value.as_object().cloned());
            details = Some(table.map_err(|error| lookup_fault(error.into()))?);
        }
        let details = details.filter(|details| !details.is_empty());
        Ok(Some(InspectedBooking { details, ..InspectedBooking::new(row.booking, row.state) }))
    }

    fn form_of(&self, reference: &str) -> String {
        match &self.mapping.reference {
            // Only our UUIDs have hyphens. Any other reference is a hash under which an operator
            // has adopted a booking, and hashing it again would miss that booking.
            Some(form) if reference.contains('-') => form.hash_uuid(reference),
            _ => reference.to_owned(),
        }
    }

    fn lacks_item(&self, item_code: &str) -> bool {
        self.mapping.items.get(item_code).is_none()
    }

    fn can_look_up_item(&self, item_code: &str) -> bool {
        let needs_item = self.mapping.find.iter().any(|find| find.sends.has("item"));
        !needs_item || self.mapping.items.get(item_code).is_some()
    }

    fn item_forbids(&self, item_code: &str, field: &str) -> bool {
        self.mapping.items.get(item_code).is_some_and(|item| item.forbids(field))
    }

    fn item_requires(&self, item_code: &str, field: &str) -> bool {
        self.mapping.items.get(item_code).is_some_and(|item| item.requires(field))
    }

    fn properties(&self) -> AdapterProperties {
        AdapterProperties {
            is_mapping: true,
            has_own_protocol: false,
            delays_lookups: false,
            never_cancels: !self.mapping.has_cancel(),
            never_changes: self.mapping.change.is_none(),
            searches_by_period: self.mapping.find.iter().any(|find| find.sends.has("window")),
            has_stable_ids: self.mapping.stable_ids,
            composes_names: false,
            holds: false,
            asks_first: true,
            repeats_changes: true,
            lags: true,
            decides_later: self.mapping.has_find() && self.mapping.booking.may_be_pending,
            sets_end: self.mapping.change.iter().any(|(call, _)| call.sends.has("ends_at")),
        }
    }
}

/// Why a lookup tells nothing.
fn lookup_fault(why: CallFailure) -> Fault {
    match why {
        CallFailure::Unknown(why) | CallFailure::NoEffect(why) => why,
        CallFailure::Refused(_) => Fault::Unreadable(None),
    }
}
