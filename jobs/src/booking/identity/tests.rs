//! The table of the decision. Each row has only the facts that its verdict may cost.

use super::decision::Verdict::{Accept, DisableWebhooks, Refuse, Warn};
use super::decision::{BookingIds, Contents, Facts, Occasion, Verdict, decide};
use super::messages::Mismatch::*;
use super::messages::Warning::*;
use super::messages::{Counted, EarlierUse, Origins, RealUse};
use super::record::{MappingRecord, SystemRecord, WithoutFind};
use super::samples::Sample::{self, *};
use super::samples::SampleResult::{self, *};
use crate::booking::adapter::Fault;

const NOTHING: Contents = Contents {
    has_bookings: false,
    has_unsettled_keys: false,
    has_unparked_keys: false,
    is_of_sandbox: false,
};
const BOOKED: Contents = Contents { has_bookings: true, ..NOTHING };
const PARKED: Contents = Contents { has_unsettled_keys: true, ..BOOKED };
const UNSETTLED: Contents = Contents { has_unparked_keys: true, ..PARKED };
const SANDBOX: Contents = Contents { is_of_sandbox: true, ..BOOKED };
const OUTAGE: Fault = Fault::Status { status: 503, retry_after: None };

/// Each text has an origin, and may have the stored text of a mapping after a space.
fn change(stored: &str, own: &str) -> Facts {
    let record = |text: &str| {
        let mut words = text.split_whitespace();
        SystemRecord {
            origin: words.next().map(Into::into),
            mapping: words.next().map(MappingRecord::parse),
        }
    };
    Facts { stored: record(stored), own: record(own), ..Facts::default() }
}

impl Facts {
    fn with(self, contents: Contents) -> Self {
        Self { contents: Some(contents), ..self }
    }

    fn and(mut self, sample: Sample, result: SampleResult) -> Self {
        self.lookups.insert(sample, result);
        self
    }
}

fn denied() -> SampleResult {
    Denied { id: "1".into() }
}

fn failed(why: Fault) -> SampleResult {
    Failed { id: "1".into(), why }
}

fn origins() -> Origins {
    Origins { stored: "a".into(), own: "b".into() }
}

#[track_caller]
fn expect(occasion: Occasion, rows: impl IntoIterator<Item = (Facts, Verdict)>) {
    for (facts, verdict) in rows {
        assert_eq!(decide(occasion, &facts), Ok(verdict), "{facts:?}");
    }
}

#[test]
fn a_record_keeps_its_stored_text() {
    let file =
        |deduplicates, cancels| Some(WithoutFind { url_hash: "0f".into(), deduplicates, cancels });
    for (text, without_find) in [
        ("0-7", None),
        ("0-7-at-0f", file(false, true)),
        ("0-7-at-0f-deduplicates", file(true, true)),
        ("0-7-at-0f-never-cancels", file(false, false)),
        ("0-7-at-0f-deduplicates-never-cancels", file(true, false)),
    ] {
        let record = MappingRecord { sample_reference: "0-7".into(), without_find };
        assert_eq!(MappingRecord::parse(text), record);
        assert_eq!(record.to_string(), text);
    }
}

#[test]
fn a_start_compares_the_mappings() {
    let edit = || change("a x", "a y");
    let earlier = EarlierUse::OtherReference;
    let not_found = || Refuse(LatestNotFound { earlier, lacks_find: false });
    let rows = [
        (change("a x", "b x"), Accept),
        (edit().with(NOTHING), Accept),
        (edit().with(UNSETTLED), Refuse(UnsettledKeys(earlier))),
        (edit().with(BOOKED).and(Latest, FoundOnlyOlder), Accept),
        (edit().with(BOOKED).and(Latest, denied()), not_found()),
        (edit().with(BOOKED).and(Latest, FoundInOtherState), not_found()),
        (edit().with(BOOKED).and(Latest, failed(Fault::Unreadable(None))), not_found()),
        (edit().with(BOOKED).and(Latest, failed(OUTAGE)), Refuse(EditUnverified(earlier, OUTAGE))),
        (change("", "a x").with(SANDBOX).and(Latest, denied()), Refuse(MappingAfterSandbox)),
        (change("a x-at-1", "a x-at-2").with(BOOKED), Refuse(UrlChanged)),
        (change("a x-at-1", "a x-at-1-deduplicates").with(BOOKED), Accept),
        (change("a x-at-1", "a x-at-1-deduplicates").with(UNSETTLED), Refuse(BeginsToDeduplicate)),
        (change("a x-at-1", "a x-at-1-never-cancels").with(UNSETTLED), Refuse(LosesCancel)),
        (change("a x-at-1-deduplicates-never-cancels", "a x-at-1").with(UNSETTLED), Accept),
    ];
    expect(Occasion::Start, rows);
}

#[test]
fn a_new_search_must_find_the_oldest_reservation() {
    let oldest = |result| {
        change("a x-at-1", "a x").with(BOOKED).and(Latest, Found).and(OldestCurrent, result)
    };
    let rows = [
        (oldest(Found), Accept),
        (oldest(FoundInOtherState), Accept),
        (oldest(Empty), Accept),
        (oldest(denied()), Refuse(OldestNotFound { id: "1".into() })),
        (oldest(failed(Fault::Undecided)), Refuse(OldestNotFound { id: "1".into() })),
        (oldest(failed(OUTAGE)), Refuse(EditUnverified(EarlierUse::WithoutFind, OUTAGE))),
    ];
    expect(Occasion::Start, rows);
}

#[test]
fn a_server_compares_the_origins() {
    let after_sandbox = |result| change("", "a").with(SANDBOX).and(Latest, result);
    let moved = |result| change("a", "b").and(LatestUntilOutage, result);
    let rows = [
        (change("a", "a"), Accept),
        (change("", "a").with(UNSETTLED), Accept),
        (after_sandbox(Found), Accept),
        (after_sandbox(NotAsked), Warn(LooksLikeSandbox)),
        (after_sandbox(denied()), Refuse(BookingsOfSandbox)),
        (after_sandbox(failed(OUTAGE)), Refuse(SandboxUnverified(OUTAGE))),
        (moved(Found), Warn(OtherOrigin(origins()))),
        (moved(Empty), Warn(OtherOrigin(origins()))),
        (moved(FoundOnlyOlder).and(LatestSinceMove, Empty), Warn(MayMissBookings(origins()))),
        (
            moved(FoundOnlyOlder).and(LatestSinceMove, FoundOnlyOlder),
            Warn(MayMissBookings(origins())),
        ),
        (
            moved(FoundOnlyOlder).and(LatestSinceMove, denied()).with(UNSETTLED),
            Refuse(UnparkedKeys(origins(), Counted::SinceMove("1".into()))),
        ),
        (
            moved(FoundOnlyOlder).and(LatestSinceMove, failed(OUTAGE)).with(UNSETTLED),
            Refuse(MoveUnverified(origins(), OUTAGE)),
        ),
        (moved(NotAsked), Warn(CannotLookUp(origins()))),
        (moved(failed(OUTAGE)).with(UNSETTLED), Refuse(MoveUnverified(origins(), OUTAGE))),
        (moved(failed(OUTAGE)).with(PARKED), Warn(MayMissBookings(origins()))),
        (moved(denied()).with(PARKED), DisableWebhooks(origins())),
        (
            moved(denied()).with(UNSETTLED),
            Refuse(UnparkedKeys(origins(), Counted::Latest("1".into()))),
        ),
    ];
    expect(Occasion::ServerStart, rows);
}

#[test]
fn an_action_needs_the_system_of_the_server() {
    let since_move = |result| change("a", "b").and(LatestSinceMove, result);
    let latest = |result| since_move(Empty).and(Latest, result);
    let rows = [
        (change("a", "a"), Accept),
        (change("", "a"), Accept),
        (change("a x-at-1", "a x-at-2"), Refuse(OtherMappingSettings)),
        (change("a x", "a x-at-1"), Refuse(OtherMappingSettings)),
        (latest(Found), Accept),
        (latest(FoundInOtherState), Accept),
        (latest(FoundOnlyOlder), Warn(OtherOrigin(origins()))),
        (latest(Empty), Warn(OtherOrigin(origins()))),
        (latest(denied()), Refuse(OtherSystem(origins(), Counted::Latest("1".into())))),
        (latest(failed(OUTAGE)), Refuse(OriginUnverified(origins(), OUTAGE))),
        (since_move(NotAsked), Warn(OtherOrigin(origins()))),
        (since_move(Found), Accept),
        (since_move(denied()), Refuse(OtherSystem(origins(), Counted::SinceMove("1".into())))),
    ];
    expect(Occasion::Action, rows);
    expect(Occasion::Reading, [(change("a", "b"), Warn(OtherOrigin(origins())))]);
}

#[test]
fn a_move_changes_only_the_url() {
    let rows = [
        (change("a x-at-1", "b x-at-2"), Accept),
        (change("a x-at-1", "b y-at-2"), Refuse(MoreThanUrl)),
        (change("a x-at-1", "b x-at-2-deduplicates"), Refuse(MoreThanUrl)),
        (change("a x", "b x"), Refuse(MoveWithLookups)),
    ];
    expect(Occasion::Move, rows);
}

#[test]
fn force_overrides_no_refusal_for_unsettled_keys() {
    let rows = [
        (change("a x-at-1", "b x-at-2"), Accept),
        (change("a x", "b y").with(BOOKED).and(Latest, NotAsked), Accept),
        (change("a x", "a y").with(PARKED), Refuse(UnsettledKeys(EarlierUse::OtherReference))),
        (change("a x-at-1", "a x-at-1-never-cancels").with(UNSETTLED), Refuse(LosesCancel)),
        (change("", "a").with(SANDBOX), Accept),
        (change("a", "b").with(PARKED), Accept),
        (change("a", "b").with(UNSETTLED), Refuse(ForcedOverUnparkedKeys)),
    ];
    expect(Occasion::ForcedMove, rows);
}

#[test]
fn a_separate_sandbox_is_kept_apart_from_real_bookings() {
    use Occasion::*;
    let beside_a = |stored, own| Facts { sandbox_origin: Some("a".into()), ..change(stored, own) };
    let with_ids = |stored, ids| Facts { booking_ids: Some(ids), ..beside_a(stored, "a") };
    let real = || BookingIds::Real { reservation: "1".into() };
    let by_origin = || Refuse(SandboxForRealDatabase(RealUse::Origin("b".into())));
    let by_id = || Refuse(SandboxForRealDatabase(RealUse::Reservation("1".into())));
    for occasion in [WorkerStart, ServerStart, Action, Reading, ForcedMove] {
        let rows = [
            (beside_a("b", "a"), by_origin()),
            (with_ids("a", real()), by_id()),
            (with_ids("", real()), by_id()),
            (with_ids("a", BookingIds::OnlyOfSandbox), Accept),
            (beside_a("b", "b"), Accept),
        ];
        expect(occasion, rows);
    }
    expect(Start, [(beside_a("b", "a"), Accept), (beside_a("b x", "a"), by_origin())]);

    let trial = |result| beside_a("a", "b").with(SANDBOX).and(Latest, result);
    let returning = |contents| beside_a("a", "b").with(contents).and(LatestUntilOutage, denied());
    let rows = [
        (trial(denied()), Refuse(BookingsOfSandbox)),
        (trial(NotAsked), Warn(LooksLikeSandbox)),
        (returning(BOOKED), DisableWebhooks(origins())),
        (returning(UNSETTLED), Refuse(KeysAfterFallback)),
    ];
    expect(ServerStart, rows);

    let to_mapping = |contents| beside_a("a", "b x").with(contents);
    let rows = [
        (to_mapping(UNSETTLED), Refuse(KeysAfterFallback)),
        (to_mapping(PARKED).and(Latest, denied()), Refuse(MappingAfterFallback)),
    ];
    expect(Start, rows);
    let rows = [
        (to_mapping(UNSETTLED), Refuse(KeysAfterFallback)),
        (to_mapping(PARKED).and(Latest, NotAsked), Accept),
    ];
    expect(ForcedMove, rows);

    for occasion in [ServerStart, Action] {
        let interrupted = Contents { has_bookings: false, is_of_sandbox: true, ..UNSETTLED };
        let samples = [Latest, LatestUntilOutage, LatestSinceMove].into_iter();
        let trial =
            samples.fold(beside_a("a", "b").with(interrupted), |it, one| it.and(one, Empty));
        expect(occasion, [(trial, Refuse(KeysOfSandbox))]);
    }
}
