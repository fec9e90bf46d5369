//! The state of a simulated booking system: every version of every order, and what its search
//! shows. A moment is the time since the Unix epoch, as in the records of keys.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use super::bookings::{Booking, StaffAction, Status, WrittenFields};
use super::profile::{IdBehaviour, Profile, Protocol, SearchBehaviour};
use crate::common::seeded_rng::SeededRng;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CallKind {
    Lookup,
    Create,
    Confirm,
    Change,
    Cancel,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The call has no effect, and gets 504.
    LostBefore,
    /// The call has its effect, and gets 504.
    LostAfter,
    /// The call gets 504, and has its effect this much later.
    Late(Duration),
    /// The response takes this long.
    Slow(Duration),
    /// The call is refused, and the response takes this long.
    Refused(Duration),
    Busy,
    /// The supplier refuses the reference, as after the expiry of its hold.
    Spent,
}

/// A request, whatever its protocol.
#[derive(Clone)]
pub struct Call {
    pub kind: CallKind,
    /// Our reference, or the system's id in a change or a cancellation of a mapping.
    pub target: String,
    /// The guest of a creation, whose name is that of the order.
    pub guest: Option<String>,
    pub key: Option<String>,
    pub fields: WrittenFields,
}

#[derive(Clone, Debug)]
pub enum Outcome {
    Done(Booking),
    Found(Vec<Booking>),
    Gone,
    Refused,
    Failed(u16),
}

pub struct Version {
    pub since: Duration,
    /// `None`: a write of ours has made it.
    pub staff: Option<StaffAction>,
    pub bookings: Vec<Booking>,
}

#[derive(Default)]
pub struct Order {
    pub versions: Vec<Version>,
    pub calls: Vec<(CallKind, Option<Fault>)>,
    /// When each response was made, and the moment that it showed.
    pub responses: Vec<(Duration, Duration)>,
    /// When the caller sent each request.
    pub requests: Vec<Duration>,
    /// When the caller last had a final response.
    pub judged_at: Duration,
    /// A write that the service must never send.
    pub violation: Option<&'static str>,
    /// Tells a script to refuse the writes of this order.
    pub is_locked: bool,
    bookings_made: usize,
}

impl Order {
    pub fn at(&self, moment: Duration) -> &[Booking] {
        let version = self.versions.iter().rfind(|version| version.since <= moment);
        version.map_or(&[], |version| &version.bookings)
    }

    pub fn active(&self) -> Option<&Booking> {
        self.at(Duration::MAX).iter().find(|booking| booking.is_active())
    }

    pub fn acts(&self) -> impl Iterator<Item = StaffAction> {
        self.versions.iter().filter_map(|version| version.staff)
    }

    pub fn count(&self, kind: CallKind) -> usize {
        self.calls.iter().filter(|call| call.0 == kind).count()
    }

    /// Whether a booking has expired that only one response had shown, which may have been lost. In
    /// OCTO, it then looks like an expired hold.
    fn has_expired_unseen(&self) -> bool {
        let expiry =
            self.versions.iter().find(|it| it.staff == Some(StaffAction::End(Status::Expired)));
        expiry.is_some_and(|expiry| {
            let moments = self.responses.iter().map(|it| it.1).filter(|at| *at < expiry.since);
            moments.filter(|at| self.at(*at).iter().any(Booking::is_active)).count() <= 1
        })
    }

    fn store(&mut self, bookings: Vec<Booking>, staff: Option<StaffAction>) {
        if bookings != self.at(Duration::MAX) {
            self.versions.push(Version { since: System::now(), staff, bookings });
        }
    }
}

/// Runs before a call of this order, and chooses its fault.
type Script = Box<dyn FnMut(&mut System, &str) -> Option<Fault> + Send>;

pub struct System {
    pub profile: Profile,
    orders: BTreeMap<String, Order>,
    /// The order of each reference and id.
    owners: BTreeMap<String, String>,
    /// When the cache made its copy for a reference.
    copies: BTreeMap<String, Duration>,
    /// The changes that the system recognises by their key.
    replays: BTreeMap<String, (Outcome, Duration)>,
    scripts: BTreeMap<CallKind, Script>,
    log: Vec<(Duration, String, String)>,
    last_id: u64,
}

impl System {
    pub(super) fn new(profile: Profile) -> Self {
        Self {
            profile,
            orders: BTreeMap::new(),
            owners: BTreeMap::new(),
            copies: BTreeMap::new(),
            replays: BTreeMap::new(),
            scripts: BTreeMap::new(),
            log: Vec::new(),
            last_id: 0,
        }
    }

    pub fn now() -> Duration {
        UNIX_EPOCH.elapsed().unwrap()
    }

    pub fn order(&mut self, name: &str) -> &mut Order {
        self.orders.entry(name.to_owned()).or_default()
    }

    pub fn on_each(
        &mut self,
        kind: CallKind,
        script: impl FnMut(&mut Self, &str) -> Option<Fault> + Send + 'static,
    ) {
        self.scripts.insert(kind, Box::new(script));
    }

    pub fn on_next(
        &mut self,
        kind: CallKind,
        script: impl FnOnce(&mut Self, &str) -> Option<Fault> + Send + 'static,
    ) {
        let mut script = Some(script);
        self.on_each(kind, move |system, order| script.take()?(system, order));
    }

    pub fn stop_faults(&mut self) {
        self.scripts.clear();
    }

    /// Staff act on the active booking of the order, if it has one.
    pub fn staff(&mut self, order: &str, act: StaffAction) {
        let mut bookings = self.order(order).at(Duration::MAX).to_vec();
        if let Some(booking) = bookings.iter_mut().find(|booking| booking.is_active()) {
            booking.undergo(act);
            self.note(order, format!("staff   {act:?}: {booking:?}"));
            self.order(order).store(bookings, Some(act));
        }
    }

    pub fn note(&mut self, subject: &str, event: String) {
        self.log.push((Self::now(), subject.to_owned(), event));
    }

    pub(super) fn note_at(&mut self, moment: Duration, order: &str, event: String) {
        let place = self.log.partition_point(|entry| entry.0 <= moment);
        self.log.insert(place, (moment, order.to_owned(), event));
    }

    /// One line per event of the order, with the seconds since the first.
    pub(super) fn history(&self, order: &str) -> String {
        let events = Vec::from_iter(self.log.iter().filter(|entry| self.owner(&entry.1) == order));
        let lines = events.iter().map(|(at, _, event)| {
            format!("{:8.3} {event}", at.saturating_sub(events[0].0).as_secs_f64())
        });
        Vec::from_iter(lines).join("\n")
    }

    pub(super) fn assign(&mut self, target: &str, order: &str) {
        self.owners.insert(target.to_owned(), order.to_owned());
    }

    /// A reference that no order has used yet stands for itself.
    fn owner(&self, target: &str) -> String {
        self.owners.get(target).map_or(target, String::as_str).to_owned()
    }

    /// Counts the call, and returns its fault.
    pub(super) fn receive(&mut self, call: &Call) -> Option<Fault> {
        if let Some(guest) = &call.guest {
            self.assign(&call.target, guest);
        }
        let order = self.owner(&call.target);
        if call.kind == CallKind::Change
            && self.profile.protocol == Protocol::Mapping
            && call.fields.start.is_some_and(|start| self.order(&order).has_declined(start))
        {
            self.order(&order).violation = Some("a declined move was sent again");
        }
        let fault = self.scripts.remove(&call.kind).and_then(|mut script| {
            let fault = script(self, &order);
            self.scripts.insert(call.kind, script);
            fault
        });
        self.order(&order).calls.push((call.kind, fault));
        if let Some(fault) = fault {
            self.note(&order, format!("fault   {:?}: {fault:?}", call.kind));
        }
        fault
    }

    /// Returns the outcome, and the `Age` that a cache gives it.
    pub(super) fn carry_out(&mut self, call: &Call) -> (Outcome, Option<u64>) {
        let order = self.owner(&call.target);
        let key = call.key.as_ref().filter(|_| self.profile.deduplicates);
        let (outcome, shows, age) = if call.kind == CallKind::Lookup {
            let ((shows, age), profile) = (self.search(&order, &call.target), self.profile);
            let mut found = self.order(&order).at(shows).to_vec();
            found.retain(|one| one.reference == call.target && !one.is_deleted(&profile));
            (Outcome::Found(found), shows, age)
        } else if let Some((outcome, shows)) = key.and_then(|key| self.replays.get(key)) {
            (outcome.clone(), *shows, None)
        } else {
            (self.write(&order, call), Self::now(), None)
        };
        if let (Some(key), CallKind::Change, Outcome::Done(_)) = (key, call.kind, &outcome) {
            self.replays.insert(key.clone(), (outcome.clone(), shows));
        }
        self.order(&order).responses.push((Self::now(), shows));
        let is_stale = self.order(&order).versions.last().is_some_and(|last| last.since > shows);
        let stale = if is_stale { " (stale)" } else { "" };
        let header = age.map(|age| format!(" Age: {age}")).unwrap_or_default();
        self.note(&order, format!("system  {:?}: {outcome:?}{header}{stale}", call.kind));
        (outcome, age)
    }

    /// The moment that a lookup shows, and its `Age`.
    fn search(&mut self, order: &str, reference: &str) -> (Duration, Option<u64>) {
        let now = Self::now();
        match self.profile.search {
            SearchBehaviour::Current | SearchBehaviour::ConstantAge(_) => (now, None),
            SearchBehaviour::Lags(lag) => (now - lag, None),
            SearchBehaviour::Replicas(lag) => {
                // The old replica does most harm while a decision is open, or after staff have set
                // values.
                let status = self.order(order).active().map(|booking| booking.status);
                let act = self.order(order).versions.last().and_then(|version| version.staff);
                let chance = match (status, act) {
                    (Some(Status::Pending), _) => 70,
                    (_, Some(StaffAction::Restore | StaffAction::Move(_))) => 55,
                    _ => 25,
                };
                let lags =
                    SeededRng::of(self.order(order).calls.len() as u64, order).percent(chance);
                (if lags { now - lag } else { now }, None)
            }
            SearchBehaviour::StuckAt(moment) => (moment.max(now - self.profile.absent_after), None),
            SearchBehaviour::OldCopy(age) => (now - Duration::from_secs(age), Some(age)),
            SearchBehaviour::OneCopy { made_at, lifetime } => {
                let age = now.saturating_sub(made_at);
                if age < lifetime { (made_at, Some(age.as_secs())) } else { (now, None) }
            }
            SearchBehaviour::Cache(lifetime) => {
                let made = self.copies.entry(reference.to_owned()).or_insert(now);
                if *made + lifetime <= now {
                    *made = now;
                }
                (*made, Some(now.saturating_sub(*made).as_secs()))
            }
        }
    }

    fn write(&mut self, name: &str, call: &Call) -> Outcome {
        self.last_id += 1;
        let (profile, new_id) = (self.profile, self.last_id);
        self.assign(&new_id.to_string(), name);
        let had_fault = self.log.iter().any(|it| it.1 == name && it.2.starts_with("fault"));
        let order = self.order(name);
        let is_target =
            |one: &Booking| one.reference == call.target || one.id.to_string() == call.target;
        let mut bookings = order.at(Duration::MAX).to_vec();
        if call.kind == CallKind::Create
            && !(profile.deduplicates && bookings.iter().any(is_target))
        {
            bookings.push(Booking::new(new_id, &call.target, &call.fields));
        }
        let Some(booking) = bookings.iter_mut().rfind(|one| is_target(one)) else {
            return Outcome::Gone;
        };
        let (was_held, is_octo) =
            (booking.status == Status::Held, profile.protocol == Protocol::Octo);
        let mut predecessor = None;
        match call.kind {
            CallKind::Create if is_octo => {}
            CallKind::Create => booking.confirm(&profile),
            _ if booking.is_deleted(&profile) => {
                let long_ago = order.at(Self::now() - profile.reuses_ids_after());
                if profile.ids == IdBehaviour::Reused && long_ago.contains(booking) {
                    order.violation = Some("a write has hit a stranger's booking");
                }
                return Outcome::Gone;
            }
            CallKind::Confirm => booking.confirm(&profile),
            CallKind::Change if is_octo && booking.status == Status::Pending => {
                return Outcome::Refused;
            }
            CallKind::Change if booking.is_active() => {
                predecessor = booking.change(&call.fields, new_id, &profile);
            }
            CallKind::Cancel if booking.is_active() || was_held => {
                booking.status = Status::Cancelled
            }
            CallKind::Change | CallKind::Cancel | CallKind::Lookup => return Outcome::Refused,
        }
        order.bookings_made += usize::from(was_held && booking.is_active());
        // No search can show a booking that staff have deleted before anybody saw it.
        let deleted =
            order.acts().filter(|act| *act == StaffAction::Cancel && profile.deletes_cancelled);
        let expired = usize::from(is_octo && had_fault && order.has_expired_unseen());
        if order.bookings_made > 1 + deleted.count() + expired {
            order.violation = Some("the order was booked twice");
        }
        let outcome = Outcome::Done(booking.clone());
        order.store(predecessor.into_iter().chain(bookings).collect(), None);
        outcome
    }
}
