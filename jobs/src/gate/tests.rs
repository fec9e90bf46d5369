//! Tests of the limiter: traffic spikes against a simulated booking system, and the waiting for a
//! slot.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use super::*;
use crate::booking::adapter::{Fault, Sent};

const TIMEOUT: Duration = Duration::from_secs(10);

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn settings(concurrency: &str, rate: &str) -> GateSettings {
    GateSettings {
        concurrency: concurrency.parse().unwrap(),
        rate: rate.parse::<RateOrOff>().unwrap().0,
        timeout: TIMEOUT,
    }
}

fn lane(item: &str) -> Lane {
    Lane::new("shop", item, Kind::Send)
}

const fn send(ending: Ending) -> Option<Call> {
    Some(Call { kind: Kind::Send, ending, requests: 1 })
}

const BOOKED: Ending = Ending::Booked(ms(1));

impl<W> Schedule<W> {
    fn push(&mut self, lane: Lane, priority: Priority, waiter: W) {
        self.queue.push(lane, priority, Instant::now(), waiter);
    }

    /// Hands out every available slot.
    fn all(&mut self, now: Duration) -> Vec<(W, PlaceId)> {
        std::iter::from_fn(|| self.next(now)).collect()
    }
}

impl Schedule<()> {
    /// Makes a call that ends at once. Returns false if it gets no turn.
    fn call(&mut self, lane: Lane, priority: Priority, ending: Ending, now: Duration) -> bool {
        let id = self.queue.push(lane, priority, Instant::now(), ());
        let has_turn = self.next(now).is_some();
        self.ended(id, send(ending), now);
        has_turn
    }

    fn book(&mut self, item: &str, ending: Ending, now: Duration) -> bool {
        self.call(lane(item), Priority::New, ending, now)
    }

    /// Queues `count` more writes, and hands out every available slot.
    fn begin(&mut self, count: usize) -> Vec<((), PlaceId)> {
        (0..count).for_each(|_| self.push(lane("seat"), Priority::New, ()));
        self.all(ms(0))
    }

    fn end(&mut self, turns: &[((), PlaceId)], ending: Ending) {
        for ((), id) in turns {
            self.ended(*id, send(ending), ms(0));
        }
    }

    /// Queues `count` more writes, and completes all that get a slot after `took_ms`. Returns the
    /// new limit.
    fn batch(&mut self, count: usize, took_ms: u64) -> usize {
        let turns = self.begin(count);
        self.end(&turns, Ending::Booked(ms(took_ms)));
        self.limit().unwrap()
    }
}

/// Simulates processes under unlimited demand. Their booking system works through its queue even
/// after a call has timed out.
struct Rush {
    processes: Vec<Schedule<()>>,
    /// When each worker is free.
    workers: Vec<Duration>,
    under_way: BTreeMap<(Duration, u64), (usize, PlaceId, Ending)>,
    now: Duration,
    calls: u64,
}

#[derive(Debug, Default)]
struct Seen {
    answered: u64,
    timed_out: u64,
    slowest: Duration,
}

impl Rush {
    fn new(processes: usize, workers: usize) -> Self {
        let mut rush = Self {
            processes: vec![],
            workers: vec![ms(0); workers],
            under_way: BTreeMap::new(),
            now: ms(0),
            calls: 0,
        };
        (0..processes).for_each(|_| rush.join());
        rush
    }

    fn join(&mut self) {
        let mut process = Schedule::new(&settings("auto", "off"));
        process.push(lane("seat"), Priority::New, ());
        self.processes.push(process);
    }

    /// Runs the simulation for `seconds`. `takes` returns the duration of the n-th call.
    fn run(&mut self, seconds: u64, takes: impl Fn(u64) -> Duration) -> Seen {
        let end = self.now + Duration::from_secs(seconds);
        let mut seen = Seen::default();
        loop {
            for (index, process) in self.processes.iter_mut().enumerate() {
                while let Some(((), id)) = process.next(self.now) {
                    process.push(lane("seat"), Priority::New, ());
                    self.calls += 1;
                    let worker = self.workers.iter_mut().min().unwrap();
                    *worker = self.now.max(*worker) + takes(self.calls);
                    let took = *worker - self.now;
                    let ending =
                        if took > TIMEOUT { Ending::TimedOut } else { Ending::Booked(took) };
                    self.under_way
                        .insert((self.now + took.min(TIMEOUT), self.calls), (index, id, ending));
                }
            }
            let Some(next) = self.under_way.first_entry().filter(|next| next.key().0 <= end) else {
                self.now = end;
                return seen;
            };
            let ((at, _), (index, id, ending)) = next.remove_entry();
            self.now = at;
            self.processes[index].ended(id, send(ending), at);
            match ending {
                Ending::Booked(took) => {
                    (seen.answered, seen.slowest) = (seen.answered + 1, seen.slowest.max(took))
                }
                _ => seen.timed_out += 1,
            }
        }
    }
}

/// Returns call durations that vary between 0.5 and 1.5 times `mean_ms`.
fn varying(mean_ms: u64) -> impl Fn(u64) -> Duration {
    move |call| {
        ms(mean_ms / 2 + BuildHasherDefault::<DefaultHasher>::default().hash_one(call) % mean_ms)
    }
}

#[test]
fn a_rush_keeps_the_system_busy_and_its_queue_short() {
    for (processes, workers, call_ms) in
        [(1, 4, 200), (3, 4, 200), (8, 16, 200), (1, 1, 800), (3, 50, 1000), (1, 20, 50)]
    {
        let mut rush = Rush::new(processes, workers);
        let start = rush.run(30, varying(call_ms));
        let later = rush.run(120, varying(call_ms));
        let possible = 120_000 * workers as u64 / call_ms;
        let case =
            format!("{processes} processes, {workers} workers, {call_ms} ms: {start:?} {later:?}");
        assert!(
            start.timed_out + later.timed_out == 0 && later.answered * 100 >= possible * 95,
            "{case}"
        );
        // Exempt a single worker. The limit stays at 8 unless calls are lost, so its queue is
        // always long.
        assert!(later.slowest < ms(3000 + call_ms * 6) || workers == 1, "{case}");
    }
}

#[test]
fn processes_that_join_a_rush_do_not_push_its_queue_into_the_timeout() {
    let mut rush = Rush::new(1, 4);
    for _ in 0..2 {
        rush.run(20, varying(200));
        rush.join();
    }
    let seen = rush.run(1200, varying(200));
    assert!(seen.timed_out == 0 && seen.slowest < TIMEOUT / 2, "{seen:?}");
}

#[test]
fn a_slow_but_wide_system_gets_a_thousand_calls_within_twelve_seconds() {
    let mut rush = Rush::new(1, 2000);
    rush.run(12, |_| ms(2000));
    assert!(rush.processes[0].limit() >= Some(1000));
}

#[test]
fn calls_that_take_almost_the_timeout_are_not_taken_for_a_queue() {
    let mut rush = Rush::new(1, 1000);
    assert_eq!(rush.run(80, |_| ms(8500)).timed_out, 0);
    assert!(rush.processes[0].limit() >= Some(100));
}

/// Calls are so slow here that each one without a free worker times out.
#[test]
fn a_large_trial_that_goes_too_far_is_not_followed_by_a_larger_one() {
    for workers in (100..1000).step_by(50) {
        let lost = Rush::new(1, workers).run(150, |_| ms(6000)).timed_out;
        assert!(lost < workers as u64, "{workers} workers lose {lost} calls");
    }
}

#[test]
fn a_trial_is_made_once_and_its_result_decides_the_limit() {
    for (took, limit) in [(100, 72), (300, 8)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        schedule.batch(100, 100);
        let trial = schedule.all(ms(0));
        assert_eq!(trial.len(), 24);
        schedule.end(&trial[..16], Ending::Booked(ms(100)));
        assert!(schedule.all(ms(0)).is_empty(), "eight are under way");
        schedule.end(&trial[16..], Ending::Booked(ms(took)));
        assert_eq!(schedule.limit(), Some(limit));
    }
}

#[test]
fn a_system_that_becomes_slower_but_wider_is_used_in_full() {
    let mut rush = Rush::new(1, 4);
    rush.run(30, |_| ms(100));
    rush.workers.resize(300, rush.now);
    rush.run(60, |_| ms(2000));
    let seen = rush.run(20, |_| ms(2000));
    assert!(seen.answered >= 2700, "{seen:?}");
}

#[test]
fn one_quick_call_before_the_rush_does_not_keep_the_limit_low() {
    let mut rush = Rush::new(1, 300);
    let ((), id) = rush.processes[0].next(ms(0)).unwrap();
    rush.processes[0].push(lane("seat"), Priority::New, ());
    rush.processes[0].ended(id, send(Ending::Booked(ms(300))), ms(0));
    rush.run(40, varying(1000));
    let seen = rush.run(10, varying(1000));
    assert!(seen.answered >= 2700, "{seen:?}");
}

#[test]
fn the_full_rate_returns_after_a_slow_minute_and_after_a_hang() {
    for hangs in [false, true] {
        let mut rush = Rush::new(1, 4);
        rush.run(20, |_| ms(200));
        if hangs {
            rush.workers.fill(rush.now + ms(60_000));
        }
        let bad = rush.run(60, |_| ms(if hangs { 200 } else { 2000 }));
        assert!(bad.timed_out <= if hangs { 25 } else { 0 }, "{bad:?}");
        rush.run(15, |_| ms(200));
        let seen = rush.run(10, |_| ms(200));
        assert!(seen.answered >= 195 && seen.timed_out == 0, "{seen:?}");
    }
}

#[test]
fn lost_calls_halve_the_limit_once_and_only_a_used_limit_grows() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    for _ in 0..100 {
        schedule.book("seat", BOOKED, ms(0));
    }
    schedule.book("seat", Ending::TimedOut, ms(0));
    assert_eq!(schedule.limit(), Some(8), "one lost call may be chance");
    (0..9).for_each(|item| schedule.push(lane(&item.to_string()), Priority::New, ()));
    let turns = schedule.all(ms(0));
    assert_eq!(turns.len(), 8);
    schedule.end(&turns, Ending::TimedOut);
    assert_eq!(schedule.limit(), Some(4));
}

const ERROR: Ending = Ending::GatewayError(ms(1));
const LOOKED_UP: Ending = Ending::LookedUp(ms(1));

#[test]
fn an_incident_lowers_the_limit_again_only_after_a_later_send_is_answered() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let early = schedule.begin(1);
    for (item, limit) in [("a", 8), ("a", 4)] {
        schedule.book(item, Ending::TimedOut, ms(0));
        assert_eq!(schedule.limit(), Some(limit));
    }
    schedule.end(&early, BOOKED);
    schedule.call(Lane::new("shop", "a", Kind::Lookup), Priority::Settling, LOOKED_UP, ms(0));
    assert!((0..4).all(|_| schedule.book("b", Ending::TimedOut, ms(0))));
    assert_eq!(schedule.limit(), Some(4));
    assert!([BOOKED, Ending::TimedOut, Ending::TimedOut].iter().all(|end| schedule.book(
        "c",
        *end,
        ms(0)
    )));
    assert!(schedule.limit() < Some(4));
}

#[test]
fn three_quick_errors_may_be_chance_but_a_slow_one_is_a_timeout() {
    for (ending, count, reason) in [
        (ERROR, 4, Reason::Errors),
        (Ending::GatewayError(ms(5000)), 2, Reason::Timeouts),
        (Ending::Busy(ms(1)), 2, Reason::RateLimit),
    ] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let falls: Vec<_> = (schedule.begin(count).into_iter())
            .map(|((), id)| schedule.ended(id, send(ending), ms(0)))
            .collect();
        let last = Some(Fall { from: 8, to: 4, reason });
        assert_eq!(falls, [vec![None; count - 1], vec![last]].concat());
    }
}

#[test]
fn failures_of_lookups_and_reads_leave_the_limit_alone() {
    for lane in [Lane::new("shop", "seat", Kind::Lookup), Lane::of_reads("shop")] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        assert!((0..5).all(|_| schedule.call(lane, Priority::New, Ending::TimedOut, ms(0))));
        assert_eq!(schedule.limit(), Some(8));
    }
}

#[test]
fn reads_that_fail_pause_only_reads() {
    let reads = Lane::of_reads("shop");
    let lookups = Lane::new("shop", "shop", Kind::Lookup);
    for (ending, pauses_its_account, pauses_all) in [
        (ERROR, false, false),
        (Ending::TimedOut, true, false),
        (Ending::Busy(ms(5000)), true, false),
        (Ending::Unavailable(ms(5000)), true, true),
    ] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let mut read = |lane, ending| schedule.call(lane, Priority::New, ending, ms(0));
        assert_eq!((0..6).all(|_| read(reads, ending)), !pauses_its_account, "{ending:?}");
        assert_eq!(read(Lane::of_reads("other"), LOOKED_UP), !pauses_all, "{ending:?}");
        assert!(read(lookups, LOOKED_UP) && schedule.book("shop", BOOKED, ms(0)), "{ending:?}");
    }
}

impl Schedule<()> {
    /// Loses calls until the limit falls.
    fn fall(&mut self, now: Duration) {
        let before = self.limit();
        let fell =
            (0..4).any(|_| self.book("seat", Ending::TimedOut, now) && self.limit() < before);
        assert!(fell, "{before:?}");
    }
}

#[test]
fn after_a_calm_time_any_answered_send_raises_a_low_limit_by_one() {
    for answer in [BOOKED, Ending::Answered(ms(1))] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        schedule.fall(ms(0));
        // This loss does not lower the limit again, but it restarts the cooldown.
        schedule.book("seat", Ending::TimedOut, ms(1000));
        let limits = [7900, 8100, 8100, 8100, 8100, 8100].map(|now| {
            assert!(schedule.book("seat", answer, ms(now)));
            schedule.limit().unwrap()
        });
        assert_eq!(limits, [4, 5, 6, 7, 8, 8], "{answer:?}");
    }
}

#[test]
fn the_calm_time_doubles_while_each_new_start_soon_loses_calls() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let mut now = ms(0);
    for (falls_after_s, calm_s) in
        [(0, 7), (1, 14), (119, 28), (1, 56), (1, 112), (1, 120), (1, 120), (121, 7)]
    {
        now += ms(falls_after_s * 1000);
        schedule.fall(now);
        now += ms(calm_s * 1000 + 100);
        for (at, limit) in [(now - ms(200), 4), (now, 8)] {
            assert!((0..4).all(|_| schedule.book("seat", Ending::Answered(ms(1)), at)));
            assert_eq!(schedule.limit(), Some(limit), "{calm_s} s");
        }
    }
}

#[test]
fn losses_after_slow_answers_keep_the_limit_low_until_bookings_are_quick() {
    let refused = Ending::Answered(ms(1));
    let slow = Ending::Answered(ms(9000));
    for (before, after, limit) in [
        (refused, [refused, refused], 6),
        (refused, [slow, slow], 4),
        (refused, [refused, slow], 5),
        (slow, [refused, refused], 4),
        (slow, [Ending::Booked(ms(5000)), BOOKED], 4),
        (slow, [BOOKED, refused], 6),
    ] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        schedule.book("seat", before, ms(0));
        schedule.fall(ms(0));
        assert!(after.iter().all(|ending| schedule.book("seat", *ending, ms(60_000))));
        assert_eq!(schedule.limit(), Some(limit), "{before:?} {after:?}");
    }
}

#[test]
fn after_a_calm_time_trials_are_as_large_as_at_the_start() {
    for (now, limit) in [(3000, 8), (8000, 24)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        schedule.batch(8, 1);
        let trial = schedule.begin(24);
        schedule.end(&trial[12..], ERROR);
        schedule.end(&trial[..12], BOOKED);
        assert_eq!(schedule.limit(), Some(8));
        assert!(schedule.book("seat", BOOKED, ms(now)), "a probe");
        (0..8).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
        let round = schedule.all(ms(now));
        schedule.end(&round, BOOKED);
        assert_eq!(schedule.limit(), Some(limit));
    }
}

#[test]
fn repetitions_take_no_probe_from_a_new_request_or_a_cancellation() {
    let repeat = |schedule: &mut Schedule<()>, now| {
        schedule.call(lane("seat"), Priority::Settling, Ending::NoUsableResponse, ms(now))
    };
    for (first, priority, now) in [
        (lane("seat"), Priority::New, 3000),
        (Lane::of_cancellations("shop", "seat"), Priority::Settling, 3000),
        // By this time, the unused breaker for first writes has been forgotten.
        (lane("seat"), Priority::New, 15_000),
    ] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        assert!((0..5).all(|_| schedule.book("seat", Ending::NoUsableResponse, ms(0))));
        assert!(!repeat(&mut schedule, 0));
        let probes = [1000, 3000, 7000, 15_000].into_iter().filter(|at| *at <= now);
        assert!(probes.into_iter().all(|at| repeat(&mut schedule, at)));
        assert!(schedule.call(first, priority, BOOKED, ms(now)));
        assert!(repeat(&mut schedule, now), "its answer ends the pause");
    }
}

#[test]
fn cancellations_that_fail_pause_no_booking_and_only_their_timeouts_count() {
    let cancellations = Lane::of_cancellations("shop", "seat");
    for (ending, counts) in
        [(ERROR, false), (Ending::NoUsableResponse, false), (Ending::TimedOut, true)]
    {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let are_sent =
            (0..6).all(|_| schedule.call(cancellations, Priority::Settling, ending, ms(0)));
        assert_eq!((!are_sent, schedule.limit() == Some(4)), (counts, counts), "{ending:?}");
        assert!(schedule.book("seat", BOOKED, ms(0)), "{ending:?}");
    }
}

/// A retry lines up to send, and its worker may look the booking up first.
#[test]
fn a_lookup_in_the_turn_of_a_send_ends_no_pause_of_sends() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    assert!((0..5).all(|_| schedule.book("seat", Ending::NoUsableResponse, ms(0))));
    (0..5).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    let [((), probe)] = schedule.all(ms(1000))[..] else { panic!("one probe") };
    let lookup = Call { kind: Kind::Lookup, ending: LOOKED_UP, requests: 1 };
    schedule.ended(probe, Some(lookup), ms(1000));
    assert_eq!(schedule.all(ms(1000)).len(), 1);
}

#[test]
fn stray_failures_of_a_quiet_day_leave_the_limit_alone() {
    for answer in [BOOKED, Ending::Answered(ms(1))] {
        for (one_in, is_stray) in [(15, true), (7, false)] {
            let mut schedule = Schedule::new(&settings("auto", "off"));
            for call in 1..500 {
                // Also lose two calls in a row, which can happen by chance.
                let is_lost = call > 50 && call % one_in == 0 || (30..32).contains(&call);
                schedule.book("seat", if is_lost { Ending::TimedOut } else { answer }, ms(0));
            }
            assert_eq!(schedule.limit() == Some(8), is_stray, "{answer:?}, one in {one_in}");
        }
    }
}

#[test]
fn a_quiet_time_excuses_two_lost_calls_of_the_next_rush_and_no_more() {
    for answer in [BOOKED, Ending::Answered(ms(1))] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        assert_eq!([8, 24].map(|count| schedule.batch(count, 1)), [24, 72]);
        assert!((0..300).all(|_| schedule.book("seat", answer, ms(0))));
        let trial = schedule.begin(40);
        schedule.end(&trial[..2], Ending::TimedOut);
        assert_eq!(schedule.limit(), Some(72));
        schedule.end(&trial[2..3], Ending::TimedOut);
        assert_eq!(schedule.limit(), Some(24), "{answer:?}");
    }
}

#[test]
fn refusals_in_a_rush_do_not_hide_lost_calls() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let turns = schedule.begin(7);
    schedule.end(&turns[..1], Ending::TimedOut);
    assert!((0..50).all(|_| schedule.book("sold out", Ending::Answered(ms(1)), ms(0))));
    schedule.end(&turns[1..2], Ending::TimedOut);
    assert_eq!(schedule.limit(), Some(4));
}

#[test]
fn the_limit_stays_between_one_and_ten_thousand() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    for ending in [Ending::TimedOut, Ending::TimedOut, BOOKED].repeat(10) {
        assert!(schedule.book("seat", ending, ms(0)));
    }
    assert_eq!(schedule.limit(), Some(1));
    let mut schedule = Schedule::new(&settings("auto", "off"));
    for count in [30_000, 0, 0, 0, 0, 0, 0, 0] {
        schedule.batch(count, 1);
    }
    assert_eq!(schedule.limit(), Some(10_000));
}

#[test]
fn only_bookings_raise_the_limit() {
    for (call, limit) in [(send(BOOKED), 24), (send(Ending::Answered(ms(1))), 8), (None, 8)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        (0..20).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
        for ((), id) in schedule.all(ms(0)) {
            schedule.ended(id, call, ms(1));
        }
        assert_eq!(schedule.limit(), Some(limit));
        // The unmeasured calls have not used up the round's sample, so it can still raise the
        // limit.
        assert_eq!(schedule.batch(0, 1), 24);
    }
}

#[test]
fn a_trial_replaces_refusals_and_does_not_wait_for_lookups() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let first = schedule.begin(4);
    (0..4).for_each(|_| schedule.push(Lane::new("shop", "seat", Kind::Lookup), Priority::New, ()));
    let _hanging = schedule.all(ms(0));
    schedule.end(&first, BOOKED);
    schedule.batch(4, 1);
    let trial = schedule.begin(50);
    assert_eq!(trial.len(), 20);
    schedule.ended(trial[0].1, send(Ending::Answered(ms(1))), ms(0));
    assert_eq!(schedule.all(ms(0)).len(), 1);
}

/// Large trials are costly: a crash leaves each call in flight unknown, and each extra call may get
/// a 429.
#[test]
fn trials_stay_small_once_a_queue_has_shown() {
    let mut rush = Rush::new(1, 4);
    rush.run(5, |_| ms(200));
    for _ in 0..60 {
        let seen = rush.run(1, |_| ms(200));
        assert!(seen.slowest <= ms(800), "{seen:?}");
    }
}

#[test]
fn slow_first_calls_do_not_hide_a_queue_for_good() {
    for (workers, least, most) in [(4, 8, 16), (40, 36, 80)] {
        let mut rush = Rush::new(1, workers);
        rush.workers.fill(ms(1500));
        rush.run(10, |_| ms(200));
        let limit = rush.processes[0].limit().unwrap();
        assert!((least..=most).contains(&limit), "{limit} for {workers} workers");
    }
}

#[test]
fn the_check_of_the_baseline_corrects_the_limit_by_its_error() {
    for (at_eight, limit) in [(600, 39), (200, 16)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let limits = [600, 600, 1300, at_eight].map(|took| schedule.batch(100, took));
        assert_eq!(limits, [24, 72, 8, limit]);
    }
}

#[test]
fn the_check_of_the_baseline_ignores_earlier_losses_and_never_raises_the_limit() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    schedule.batch(8, 200);
    schedule.batch(24, 200);
    let trial = schedule.begin(72);
    schedule.end(&trial[3..], Ending::Booked(ms(450)));
    schedule.end(&trial[..3], Ending::TimedOut);
    assert_eq!(schedule.limit(), Some(8));
    // The next rush comes an hour later, and the system has become slower.
    for count in [[1; 50].as_slice(), &[8]].concat() {
        schedule.batch(count, 2000);
    }
    assert!((24..72).contains(&schedule.limit().unwrap()), "{:?}", schedule.limit());
}

/// A trial may end before its queue has fully formed. Half as many calls can then take just as
/// long, although the system is not slower.
#[test]
fn half_of_a_trial_that_takes_as_long_is_no_proof_of_a_slower_system() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let limits = [2000, 2000, 5000, 5000].map(|took| schedule.batch(100, took));
    assert!(limits[2] * 2 <= limits[1] && limits[3] < limits[2], "{limits:?}");
}

/// A higher latency after halving proves nothing, because another process may have added load.
#[test]
fn half_the_calls_prove_a_slower_system_only_if_they_take_no_longer() {
    for (took, is_proof) in [(7500, true), (9000, false)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let limits = [2500, 2500, 2500, 7500, 7500, took].map(|took| schedule.batch(300, took));
        assert_eq!(limits[5] > limits[4], is_proof, "{limits:?}");
    }
}

#[test]
fn the_search_begins_anew_only_if_no_queue_of_ours_explains_the_time() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    assert_eq!([200, 200, 2000, 2000].map(|took| schedule.batch(100, took)), [24, 72, 8, 23]);
    // With one worker, the eighth concurrent call takes eight times as long as the baseline.
    let mut schedule = Schedule::new(&settings("auto", "off"));
    assert!((0..30).all(|_| schedule.batch(1, 1000) == 8));
    for (turn, place) in schedule.begin(8).into_iter().zip(1..) {
        schedule.end(&[turn], Ending::Booked(ms(place * 1000)));
    }
    assert_eq!(schedule.limit(), Some(4));
}

#[test]
fn a_trial_that_is_refused_never_raises_the_limit() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    assert_eq!(schedule.batch(32, 100), 24);
    let trial = schedule.begin(0);
    schedule.end(&trial[9..], Ending::Unavailable(ms(1000)));
    assert_eq!(schedule.limit(), Some(8));
}

#[test]
fn the_limit_recovers_from_lost_calls_although_calls_are_near_the_timeout() {
    let mut rush = Rush::new(1, 1000);
    assert!(rush.run(15, |_| ms(11_000)).timed_out > 0);
    rush.run(600, |_| ms(6000));
    assert!(rush.processes[0].limit() >= Some(100), "{:?}", rush.processes[0].limit());
}

/// Returns the order in which these waiters get the only slot.
fn order(waiting: &[(&'static str, &'static str, Priority)]) -> String {
    let mut schedule = Schedule::new(&settings("1", "off"));
    for (account, item, priority) in waiting {
        schedule.push(Lane::new(account, item, Kind::Send), *priority, *item);
    }
    let mut order = String::new();
    while let Some((item, id)) = schedule.next(ms(0)) {
        assert!(schedule.next(ms(0)).is_none(), "a number is a hard limit");
        order += item;
        schedule.ended(id, send(BOOKED), ms(0));
    }
    assert!(schedule.queue.is_empty());
    order
}

#[test]
fn settling_goes_first_but_cannot_starve_new_requests() {
    let waiting = [vec![("a", "n", Priority::New); 2], vec![("a", "s", Priority::Settling); 7]];
    assert_eq!(order(&waiting.concat()), "sssnsssns");
}

#[test]
fn background_calls_get_only_the_turns_that_nobody_else_wants() {
    let waiting = [
        vec![("b", "b", Priority::Background); 2],
        vec![("a", "n", Priority::New); 2],
        vec![("a", "s", Priority::Settling); 4],
    ];
    assert_eq!(order(&waiting.concat()), "sssnsnbb");

    let mut schedule = Schedule::new(&settings("auto", "off"));
    for _ in 0..schedule.limit().unwrap() {
        schedule.push(lane("hangs"), Priority::New, "hangs");
        schedule.next(ms(0)).unwrap();
    }
    schedule.push(lane("refresh"), Priority::Background, "refresh");
    assert!(schedule.next(ms(0)).is_none(), "none beyond the limit");
    schedule.push(lane("other"), Priority::New, "other");
    assert_eq!(schedule.next(ms(0)).unwrap().0, "other");
}

#[test]
fn accounts_share_the_turns_and_so_do_the_items_of_an_account() {
    let waiting = [
        vec![("rush", "x", Priority::New); 3],
        vec![("rush", "y", Priority::New); 2],
        vec![("other", "o", Priority::New); 2],
    ];
    assert_eq!(order(&waiting.concat()), "xoyoxyx");
}

#[test]
fn an_item_that_hangs_leaves_turns_to_the_others() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    for _ in 0..50 {
        schedule.push(lane("hangs"), Priority::New, "hangs");
    }
    assert_eq!(schedule.all(ms(0)).len(), 8);
    schedule.push(lane("other"), Priority::New, "other");
    let (item, id) = schedule.next(ms(0)).unwrap();
    assert_eq!(item, "other", "before anything has timed out");
    schedule.ended(id, send(BOOKED), ms(0));
}

#[test]
fn several_items_that_hang_leave_a_turn_too() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    for item in ["a", "b", "c"].repeat(10) {
        schedule.push(lane(item), Priority::New, item);
    }
    assert_eq!(schedule.all(ms(0)).len(), 8);
    for item in ["x", "y", "z"] {
        schedule.push(lane(item), Priority::New, item);
    }
    assert_eq!(schedule.all(ms(0)).into_iter().map(|(item, _)| item).collect::<String>(), "xy");
}

/// Returns the start times of all calls in the first `seconds`, with a queue that never empties.
/// `respond` gives the result for each start time.
fn beginnings(
    rate: &str,
    seconds: u64,
    respond: impl Fn(Duration) -> Option<Call>,
) -> Vec<Duration> {
    let mut schedule = Schedule::new(&settings("1", rate));
    let mut began = Vec::new();
    schedule.push(lane("seat"), Priority::New, ());
    for now in (0..seconds * 1000).step_by(10).map(ms) {
        if let Some(((), id)) = schedule.next(now) {
            schedule.push(lane("seat"), Priority::New, ());
            schedule.ended(id, respond(now), now);
            began.push(now);
        }
    }
    began
}

#[test]
fn no_period_has_more_requests_than_the_rate() {
    for (rate, count, period_s, requests) in
        [("120/m", 120, 60, 1), ("120/m", 120, 60, 2), ("2/s", 2, 1, 1), ("1/m", 1, 60, 1)]
    {
        let began = beginnings(rate, period_s * 10, |_| {
            Some(Call { kind: Kind::Send, ending: BOOKED, requests })
        });
        let calls = count / requests as usize;
        let period = Duration::from_secs(period_s);
        assert!(
            began.windows(calls + 1).all(|window| window[calls] - window[0] > period),
            "{rate}"
        );
        assert!(began.len() >= calls * 9, "{rate}: {}", began.len());
    }
    assert_eq!(beginnings("1/h", 1, |_| None).len(), 100, "a turn without a call is not counted");
}

#[test]
fn a_429_holds_calls_back_until_its_time_or_until_a_probe_succeeds() {
    let seconds = |retry_after_s: u64, busy_until_s: u64| {
        let respond = |now: Duration| {
            if now.as_secs() < busy_until_s {
                send(Ending::Busy(Duration::from_secs(retry_after_s)))
            } else {
                send(BOOKED)
            }
        };
        beginnings("off", 60, respond).iter().take(6).map(Duration::as_secs).collect::<Vec<_>>()
    };
    assert_eq!(seconds(3, 1), [0, 3, 3, 3, 3, 3]);
    assert_eq!(seconds(86_400, 1), [0, 5, 5, 5, 5, 5]);
    assert_eq!(seconds(86_400, 50), [0, 5, 15, 35, 55, 55]);
}

#[test]
fn a_429_pauses_its_item_and_that_of_a_second_item_pauses_all() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    let busy = Ending::Busy(ms(30_000));
    assert!(schedule.book("hot", busy, ms(0)));
    assert!(!schedule.book("hot", BOOKED, ms(1)) && schedule.book("other", BOOKED, ms(1)));
    assert!(schedule.book("hot", busy, ms(5000)), "a probe");
    assert!(schedule.book("other", busy, ms(5001)) && !schedule.book("third", BOOKED, ms(5002)));
    assert!(schedule.book("third", BOOKED, ms(10_001)), "a probe");
    assert!(
        schedule.book("third", BOOKED, ms(10_002)) && !schedule.book("hot", BOOKED, ms(10_002))
    );
}

#[test]
fn an_outage_gets_single_probes_until_a_send_is_answered() {
    for (ending, wait) in [(Ending::Unavailable(ms(3000)), 3000), (Ending::NoConnection, 250)] {
        let mut schedule = Schedule::new(&settings("off", "off"));
        schedule.book("seat", ending, ms(0));
        (0..10).for_each(|_| schedule.push(lane("other"), Priority::New, ()));
        assert!(schedule.all(ms(wait - 1)).is_empty());
        let lookup = Lane::new("shop", "other", Kind::Lookup);
        assert!(schedule.call(lookup, Priority::Settling, LOOKED_UP, ms(wait)));
        for (call, now) in [(None, wait), (send(ending), wait), (send(BOOKED), wait * 2)] {
            let [((), probe)] = schedule.all(ms(now))[..] else { panic!("{ending:?} {call:?}") };
            assert!(schedule.is_probe(probe));
            schedule.ended(probe, call, ms(now));
        }
        assert_eq!(schedule.all(ms(wait * 2)).len(), 7);
    }
}

#[test]
fn five_failures_in_a_row_pause_their_item_and_those_of_five_items_pause_all() {
    for ending in [Ending::TimedOut, Ending::NoUsableResponse] {
        let mut off = Schedule::new(&settings("off", "off"));
        assert!((0..10).all(|_| off.book("broken", ending, ms(0))));
        let mut schedule = Schedule::new(&settings("4", "off"));
        for ending in [[ending; 4].as_slice(), &[BOOKED], &[ending; 5]].concat() {
            assert!(schedule.book("broken", ending, ms(0)));
        }
        assert!(!schedule.book("broken", BOOKED, ms(0)) && schedule.book("other", BOOKED, ms(0)));
        assert!(["a", "b", "c", "d", "e"].iter().all(|item| schedule.book(item, ending, ms(0))));
        assert!(!schedule.book("other", BOOKED, ms(0)));
    }
    let began = beginnings("off", 40, |_| send(Ending::TimedOut));
    assert_eq!(began[5..].iter().map(Duration::as_secs).collect::<Vec<_>>(), [1, 3, 7, 15, 25, 35]);
}

fn unknown(fault: Fault) -> Ending {
    Ending::of(&Sent::<()>::Unknown(fault), ms(1), true)
}

#[test]
fn a_page_in_place_of_a_response_opens_the_breaker_but_no_word_of_a_working_system_does() {
    let status = |status| Fault::Status { status, retry_after: None };
    let of_a_page = [status(200), status(302), status(307), Fault::Unreadable(None)];
    let of_a_working_system = [
        Fault::Undecided,
        Fault::Exists,
        Fault::EarlierChangeUndecided,
        Fault::NotListedYet,
        Fault::NotShown,
        Fault::SEVERAL,
        status(202),
        status(409),
    ];
    for (faults, sent) in [(&of_a_page[..], 5), (&of_a_working_system[..], 40)] {
        for fault in faults {
            let mut schedule = Schedule::new(&settings("auto", "off"));
            let ending = unknown(fault.clone());
            let count = (0..40).filter(|_| schedule.book("seat", ending, ms(0))).count();
            assert_eq!((count, schedule.limit()), (sent, Some(8)), "{fault:?}");
        }
    }
}

#[test]
fn pending_ends_a_row_of_failures_and_a_pause() {
    for works in [unknown(Fault::Undecided), unknown(Fault::Exists)] {
        let mut schedule = Schedule::new(&settings("auto", "off"));
        let broken = Ending::NoUsableResponse;
        for ending in [[broken; 4].as_slice(), &[works], &[broken; 5]].concat() {
            assert!(schedule.book("seat", ending, ms(0)));
        }
        assert!(schedule.book("seat", works, ms(1000)), "a probe");
        assert_eq!(schedule.pauses.since(lane("seat").item, lane::Circuit::FirstSends), None);
    }
}

#[test]
fn one_request_that_hangs_again_and_again_holds_nobody_back() {
    let mut schedule = Schedule::new(&settings("auto", "off"));
    schedule.book("seat", Ending::TimedOut, ms(0));
    assert!((0..20).all(|_| schedule.call(
        lane("seat"),
        Priority::Settling,
        Ending::TimedOut,
        ms(0)
    )));
    (0..9).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    assert_eq!(schedule.all(ms(0)).len(), 8);
}

#[test]
fn a_gate_is_too_narrow_only_if_the_system_shows_no_queue() {
    for (workers, seconds, is_too_narrow) in
        [(1000, 13, true), (1000, 1, false), (4, 13, false), (8, 5, false), (8, 13, false)]
    {
        let mut rush = Rush::new(1, workers);
        rush.run(seconds, |_| ms(4000));
        assert_eq!(rush.processes[0].is_too_narrow(), is_too_narrow, "{workers}, {seconds} s");
    }
    let mut rush = Rush::new(1, 20);
    rush.run(5, varying(200));
    for _ in 0..100 {
        rush.run(1, varying(200));
        assert!(!rush.processes[0].is_too_narrow(), "a trial says nothing yet");
    }
}

#[test]
fn a_call_from_before_the_429_does_not_end_the_pause() {
    let mut schedule = Schedule::new(&settings("off", "off"));
    (0..3).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    let first = schedule.next(ms(0)).unwrap().1;
    let second = schedule.next(ms(0)).unwrap().1;
    schedule.ended(first, send(Ending::Busy(ms(3000))), ms(1));
    schedule.ended(second, send(Ending::Booked(ms(2))), ms(2));
    assert!(schedule.next(ms(2000)).is_none());
}

#[test]
fn a_rate_needs_its_unit() {
    for bad in ["120", "0/m", "120/min", "/m", "-1/s", ""] {
        assert!(bad.parse::<RateOrOff>().is_err(), "{bad}");
    }
    assert!("0".parse::<Concurrency>().is_err());
}

#[tokio::test]
async fn a_dropped_place_passes_its_turn_on() {
    let gate = Gate::new(&settings("1", "off"));
    let [mut first, gone, unaware, mut last] =
        [(); 4].map(|()| gate.line_up(lane("seat"), Priority::New));
    assert!(first.has_turn() && !last.has_turn());
    drop((gone, first, unaware));
    assert!(last.has_turn());
    drop(last);
    assert!(gate.lock().schedule.queue.is_empty());
}

#[tokio::test]
async fn a_closed_gate_keeps_only_calls_that_settle() {
    let gate = Gate::new(&settings("1", "off"));
    let [first, mut new, mut settling, mut background] =
        [Priority::New, Priority::New, Priority::Settling, Priority::Background]
            .map(|priority| gate.line_up(lane("a"), priority));
    gate.close();
    assert_eq!(gate.lock().schedule.queue.waiting(), 1);
    assert!(!new.wait().await && !new.wait().await && !background.wait().await);
    drop(first);
    assert!(settling.wait().await);
}

#[tokio::test]
async fn a_kept_place_is_served_after_the_stop_in_its_order_of_arrival() {
    let gate = Gate::new(&settings("1", "off"));
    let earlier = Instant::now() - ms(1);
    let [first, mut kept] = [(); 2].map(|()| gate.line_up(lane("a"), Priority::New));
    kept.keep_through_stop();
    gate.close();
    let mut again = gate.line_up_since(lane("a"), Priority::New, earlier);
    assert!(!again.wait().await);
    again.keep_through_stop();
    drop(first);
    assert!(again.has_turn() && !kept.has_turn());
    drop(again);
    assert!(kept.wait().await);
}

#[tokio::test]
async fn a_timer_gives_the_turn_that_only_the_rate_held_back() {
    let gate = Gate::new(&settings("off", "10/s"));
    for _ in 0..3 {
        let turn = gate.turn(lane("a"), Priority::New, Duration::from_secs(60)).await.unwrap();
        turn.call(async { crate::booking::LookupResult::NotFound }).await;
    }
}

#[tokio::test]
async fn callers_are_spread_further_if_the_queue_is_long() {
    let gate = Gate::new(&settings("1", "off"));
    let spread =
        || (0..500).map(|_| gate.retry_after_s()).collect::<std::collections::BTreeSet<_>>();
    assert!(spread().into_iter().eq(1..=2));
    let _waiting: Vec<_> = (0..41).map(|_| gate.line_up(lane("a"), Priority::New)).collect();
    assert!(spread().into_iter().eq(1..=11));
}

#[tokio::test]
async fn a_cancellation_proves_no_capacity_even_in_the_turn_of_a_booking() {
    for (cancels, limit) in [(true, 8), (false, 24)] {
        let gate = Gate::new(&settings("auto", "off"));
        for place in [(); 8].map(|()| gate.line_up(lane("seat"), Priority::New)) {
            let turn = place.turn().await.unwrap();
            let done = async { Sent::Done { status: 200, result: () } };
            let _ = if cancels { turn.cancel(done).await } else { turn.call(done).await };
        }
        assert_eq!(gate.lock().schedule.limit(), Some(limit));
    }
}
