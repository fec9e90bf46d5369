//! Decides whether a process may use its booking system. It reads no database and makes no call.

use std::collections::HashMap;

use super::messages::{Counted, EarlierUse, Mismatch, Origins, RealUse, Warning};
use super::record::{SystemRecord, WithoutFind};
use super::samples::SampleResult::{
    Denied, Empty, Failed, Found, FoundInOtherState, FoundOnlyOlder, NotAsked,
};
use super::samples::{Sample, SampleResult};
use Verdict::{Accept, DisableWebhooks, Refuse, Warn};

/// What the process is about to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Occasion {
    /// Any process starts. This compares the mappings.
    Start,
    /// `api` or `jobs` has passed `Start`, and will call the booking system.
    WorkerStart,
    /// A server has passed `Start`, and will store its settings. This compares the origins.
    ServerStart,
    /// The release job or a command writes to the booking system, or stores what a lookup shows. A
    /// scheduler asks before each run, because a server may store other settings at any time.
    Action,
    /// A command only shows what the booking system says.
    Reading,
    /// `booking moved` stores the settings.
    Move,
    /// `booking moved --force` stores them. It makes no lookup.
    ForcedMove,
}

#[derive(Debug, Default)]
pub(super) struct Facts {
    /// The settings of the latest server.
    pub(super) stored: SystemRecord,
    pub(super) own: SystemRecord,
    /// The origin of `BOOKING_SANDBOX_URL`.
    pub(super) sandbox_origin: Option<String>,
    pub(super) booking_ids: Option<BookingIds>,
    pub(super) contents: Option<Contents>,
    pub(super) lookups: HashMap<Sample, SampleResult>,
}

/// Who has made the bookings of the database, to judge by the form of their ids.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum BookingIds {
    OnlyOfSandbox,
    Real { reservation: String },
}

/// What the database holds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Contents {
    pub(super) has_bookings: bool,
    pub(super) has_unsettled_keys: bool,
    /// `keys park` would take a key that is not parked yet.
    pub(super) has_unparked_keys: bool,
    /// The database has seen at most the built-in sandbox, or the one at `BOOKING_SANDBOX_URL`.
    pub(super) is_of_sandbox: bool,
}

/// A fact that costs statements or calls, so the caller gathers it only on demand.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum MissingFact {
    BookingIds,
    Contents,
    Lookup(Sample),
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    Accept,
    Warn(Warning),
    /// The server may start, but it has another booking system. So its database may be a practice
    /// copy, whose events the live receivers must not get.
    DisableWebhooks(Origins),
    Refuse(Mismatch),
}

/// Returns the verdict, or the next fact that it depends on.
pub(super) fn decide(occasion: Occasion, facts: &Facts) -> Result<Verdict, MissingFact> {
    // Commands that only read the database pass `Start` too. It calls the booking system only if
    // the mappings differ.
    let makes_no_call = occasion == Occasion::Start && facts.stored.mapping == facts.own.mapping;
    if facts.is_sandbox(&facts.own)
        && !makes_no_call
        && let Some(real_use) = facts.real_use()?
    {
        return Ok(Refuse(Mismatch::SandboxForRealDatabase(real_use)));
    }
    if facts.is_sandbox(&facts.stored) && facts.different_origins().is_some() {
        return when_leaving_sandbox(occasion, facts);
    }
    by_occasion(occasion, facts)
}

/// The latest server used the sandbox, either for a trial or because Compose fell back to it.
fn when_leaving_sandbox(occasion: Occasion, facts: &Facts) -> Result<Verdict, MissingFact> {
    let may_book = matches!(occasion, Occasion::ServerStart | Occasion::Action);
    Ok(match by_occasion(occasion, facts)? {
        // These refusals advise the earlier settings, which a real database refuses too.
        Refuse(
            Mismatch::UnsettledKeys(_)
            | Mismatch::UnparkedKeys(..)
            | Mismatch::MoveUnverified(..)
            | Mismatch::ForcedOverUnparkedKeys,
        ) if facts.has_fallen_back()? => Refuse(Mismatch::KeysAfterFallback),
        Refuse(Mismatch::LatestNotFound { .. }) if facts.has_fallen_back()? => {
            Refuse(Mismatch::MappingAfterFallback)
        }
        // A trial may have no booking to look up, but its unsettled orders would book for real.
        Warn(_) | DisableWebhooks(_)
            if may_book && !facts.has_fallen_back()? && facts.contents()?.has_unparked_keys =>
        {
            Refuse(Mismatch::KeysOfSandbox)
        }
        verdict => verdict,
    })
}

fn by_occasion(occasion: Occasion, facts: &Facts) -> Result<Verdict, MissingFact> {
    match occasion {
        Occasion::Start => at_start(facts),
        Occasion::WorkerStart => Ok(Accept),
        Occasion::ServerStart => match facts.different_origins() {
            Some(origins) if facts.is_sandbox(&facts.stored) => match at_first_origin(facts)? {
                Accept => at_new_origin(facts, origins),
                verdict => Ok(verdict),
            },
            Some(origins) => at_new_origin(facts, origins),
            None if facts.stored.origin.is_none() => at_first_origin(facts),
            None => Ok(Accept),
        },
        Occasion::Action => before_action(facts),
        Occasion::Reading => {
            Ok(facts.different_origins().map(Warning::OtherOrigin).map_or(Accept, Warn))
        }
        // Keys may be unsettled, because only the system at the new URL can settle them.
        Occasion::Move | Occasion::ForcedMove if facts.differ_at_most_in_url() => Ok(Accept),
        Occasion::Move if facts.own.without_find().is_some() => Ok(Refuse(Mismatch::MoreThanUrl)),
        Occasion::Move => Ok(Refuse(Mismatch::MoveWithLookups)),
        Occasion::ForcedMove => before_forced_move(facts),
    }
}

/// The mappings may differ, as when a mapping replaces a proxy, if no key is unsettled and the new
/// settings find our bookings.
fn at_start(facts: &Facts) -> Result<Verdict, MissingFact> {
    if facts.stored.mapping == facts.own.mapping {
        return Ok(Accept);
    }
    let contents = facts.contents()?;
    if !contents.has_unsettled_keys && !contents.has_bookings {
        return Ok(Accept);
    }
    if let Some((stored, own)) = facts.comparable_files()
        && stored.url_hash == own.url_hash
    {
        return Ok(new_claim(stored, own)
            .filter(|_| contents.has_unsettled_keys)
            .map_or(Accept, Refuse));
    }
    if facts.differ_at_most_in_url() {
        return Ok(Refuse(Mismatch::UrlChanged));
    }
    let earlier = facts.earlier_use(contents);
    // After a fallback, the earlier settings cannot settle the keys, so parking must suffice.
    let may_stay_parked = facts.has_fallen_back()? && !contents.has_unparked_keys;
    if contents.has_unsettled_keys && !may_stay_parked {
        return Ok(Refuse(Mismatch::UnsettledKeys(earlier)));
    }
    Ok(match facts.lookup(Sample::Latest)? {
        Found | FoundOnlyOlder if facts.stored.without_find().is_some() => {
            after_gaining_lookups(facts, earlier)?
        }
        Empty | NotAsked | Found | FoundOnlyOlder => Accept,
        Failed { why, .. } if why.is_outage() => Refuse(Mismatch::EditUnverified(earlier, why)),
        _ if contents.is_of_sandbox => Refuse(Mismatch::MappingAfterSandbox),
        // A system of another protocol may respond with anything.
        FoundInOtherState | Denied { .. } | Failed { .. } => {
            let lacks_find = facts.own.without_find().is_some();
            Refuse(Mismatch::LatestNotFound { earlier, lacks_find })
        }
    })
}

/// Finds a claim of the `own` file that may be untrue for the calls of unsettled keys.
const fn new_claim(stored: &WithoutFind, own: &WithoutFind) -> Option<Mismatch> {
    if own.deduplicates && !stored.deduplicates {
        // An earlier call may have had no key, so the system would not recognise its repetition.
        Some(Mismatch::BeginsToDeduplicate)
    } else if stored.cancels && !own.cancels {
        Some(Mismatch::LosesCancel)
    } else {
        None
    }
}

/// A file without `[find]` may have begun to send the reference at any time. So the latest bookings
/// do not show that a search finds the earlier ones.
fn after_gaining_lookups(facts: &Facts, earlier: EarlierUse) -> Result<Verdict, MissingFact> {
    Ok(match facts.lookup(Sample::OldestCurrent)? {
        Empty | NotAsked | Found | FoundOnlyOlder | FoundInOtherState => Accept,
        Failed { why, .. } if why.is_outage() => Refuse(Mismatch::EditUnverified(earlier, why)),
        Denied { id } | Failed { id, .. } => Refuse(Mismatch::OldestNotFound { id }),
    })
}

/// A server may move to another system, but must not repeat there what the old one may have booked.
/// A failed lookup counts like a denial, because no later start compares a recorded origin.
fn at_new_origin(facts: &Facts, origins: Origins) -> Result<Verdict, MissingFact> {
    let mut result = facts.lookup(Sample::LatestUntilOutage)?;
    let mut counted: fn(String) -> Counted = Counted::Latest;
    // The system that we left at the last move still has the older bookings, so finding those
    // proves nothing. Only the bookings since that move tell the two systems apart.
    if result == FoundOnlyOlder
        && let newer @ (Denied { .. } | Failed { .. }) = facts.lookup(Sample::LatestSinceMove)?
    {
        result = newer;
        counted = Counted::SinceMove;
    }
    Ok(match result {
        Denied { id } if facts.contents()?.has_unparked_keys => {
            Refuse(Mismatch::UnparkedKeys(origins, counted(id)))
        }
        Failed { why, .. } if facts.contents()?.has_unparked_keys => {
            Refuse(Mismatch::MoveUnverified(origins, why))
        }
        Denied { .. } => DisableWebhooks(origins),
        NotAsked => Warn(Warning::CannotLookUp(origins)),
        Failed { .. } | FoundOnlyOlder => Warn(Warning::MayMissBookings(origins)),
        Empty | Found | FoundInOtherState => Warn(Warning::OtherOrigin(origins)),
    })
}

/// `ensure` would show the reservations of the sandbox as booked.
fn at_first_origin(facts: &Facts) -> Result<Verdict, MissingFact> {
    let contents = facts.contents()?;
    if !contents.is_of_sandbox || !contents.has_bookings {
        return Ok(Accept);
    }
    Ok(match facts.lookup(Sample::Latest)? {
        Empty | Found | FoundOnlyOlder => Accept,
        NotAsked => Warn(Warning::LooksLikeSandbox),
        FoundInOtherState | Denied { .. } => Refuse(Mismatch::BookingsOfSandbox),
        Failed { why, .. } => Refuse(Mismatch::SandboxUnverified(why)),
    })
}

fn before_action(facts: &Facts) -> Result<Verdict, MissingFact> {
    // A scheduler may have passed `Start` while the database was empty.
    if let (Some(stored), Some(own)) = (&facts.stored.mapping, &facts.own.mapping)
        && (stored.without_find.is_some() || own.without_find.is_some())
        && stored != own
    {
        return Ok(Refuse(Mismatch::OtherMappingSettings));
    }
    let Some(origins) = facts.different_origins() else { return Ok(Accept) };
    // The system that the server has left still shows the bookings from before the move.
    let (result, counted): (_, fn(String) -> Counted) =
        match facts.lookup(Sample::LatestSinceMove)? {
            Empty => (facts.lookup(Sample::Latest)?, Counted::Latest),
            since_move => (since_move, Counted::SinceMove),
        };
    Ok(match result {
        Found | FoundInOtherState => Accept,
        // A refusal would stop one system under two names whenever staff delete a booking.
        Empty | NotAsked | FoundOnlyOlder => Warn(Warning::OtherOrigin(origins)),
        Denied { id } => Refuse(Mismatch::OtherSystem(origins, counted(id))),
        Failed { why, .. } => Refuse(Mismatch::OriginUnverified(origins, why)),
    })
}

/// Once the settings are stored, no start compares them. So every refusal for unsettled keys that a
/// start could give applies here.
fn before_forced_move(facts: &Facts) -> Result<Verdict, MissingFact> {
    let is_new_origin = facts.stored.origin != facts.own.origin;
    Ok(match at_start(facts)? {
        Accept if is_new_origin && facts.contents()?.has_unparked_keys => {
            Refuse(Mismatch::ForcedOverUnparkedKeys)
        }
        verdict => verdict,
    })
}

impl Facts {
    fn contents(&self) -> Result<Contents, MissingFact> {
        self.contents.ok_or(MissingFact::Contents)
    }

    fn lookup(&self, sample: Sample) -> Result<SampleResult, MissingFact> {
        self.lookups.get(&sample).cloned().ok_or(MissingFact::Lookup(sample))
    }

    pub(super) fn is_sandbox(&self, record: &SystemRecord) -> bool {
        self.sandbox_origin.is_some() && record.origin == self.sandbox_origin
    }

    fn has_fallen_back(&self) -> Result<bool, MissingFact> {
        Ok(self.is_sandbox(&self.stored) && !self.contents()?.is_of_sandbox)
    }

    /// The ids count too, because a server of an earlier release may have stored the sandbox's
    /// origin over the real one.
    fn real_use(&self) -> Result<Option<RealUse>, MissingFact> {
        if let Some(origin) = &self.stored.origin
            && !self.is_sandbox(&self.stored)
        {
            return Ok(Some(RealUse::Origin(origin.clone())));
        }
        Ok(match self.booking_ids.clone().ok_or(MissingFact::BookingIds)? {
            BookingIds::OnlyOfSandbox => None,
            BookingIds::Real { reservation } => Some(RealUse::Reservation(reservation)),
        })
    }

    fn different_origins(&self) -> Option<Origins> {
        let origins =
            Origins { own: self.own.origin.clone()?, stored: self.stored.origin.clone()? };
        (origins.own != origins.stored).then_some(origins)
    }

    /// Returns the stored file and our own, if both lack `[find]` and have the same `[reference]`.
    fn comparable_files(&self) -> Option<(&WithoutFind, &WithoutFind)> {
        let stored = self.stored.mapping.as_ref()?;
        let own = self.own.mapping.as_ref()?;
        let files = (stored.without_find.as_ref()?, own.without_find.as_ref()?);
        (stored.sample_reference == own.sample_reference).then_some(files)
    }

    fn differ_at_most_in_url(&self) -> bool {
        self.comparable_files().is_some_and(|(stored, own)| {
            stored.deduplicates == own.deduplicates && stored.cancels == own.cancels
        })
    }

    /// Says how the stored mapping differs from our own.
    const fn earlier_use(&self, contents: Contents) -> EarlierUse {
        match (&self.stored.mapping, &self.own.mapping) {
            (None, _) if contents.is_of_sandbox => EarlierUse::Sandbox,
            (None, _) => EarlierUse::WithoutMapping,
            (Some(_), None) => EarlierUse::WithMapping,
            (Some(stored), Some(own)) => match (&stored.without_find, &own.without_find) {
                (Some(_), None) => EarlierUse::WithoutFind,
                (None, Some(_)) => EarlierUse::WithFind,
                (None, None) => EarlierUse::OtherReference,
                (Some(_), Some(_)) => EarlierUse::OtherReferenceOrUrl,
            },
        }
    }
}
