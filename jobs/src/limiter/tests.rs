//! Tests of the limiter: traffic spikes against a simulated booking system, and the waiting for a
//! slot.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use super::*;
use crate::booking::adapter::{Fault, WriteReply};

const TIMEOUT: Duration = Duration::from_secs(10);

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

fn settings(concurrency: &str, rate: &str) -> LimiterSettings {
    LimiterSettings {
        concurrency: concurrency.parse().unwrap(),
        rate: rate.parse::<RateOrOff>().unwrap().0,
        timeout: TIMEOUT,
    }
}

fn lane(item: &str) -> Lane {
    Lane::new("shop", item, CallKind::Send)
}

const fn send(ending: CallOutcome) -> Option<FinishedCall> {
    Some(FinishedCall { kind: CallKind::Send, ending, requests: 1 })
}

const BOOKED: CallOutcome = CallOutcome::Booked(ms(1));

impl<W> SlotScheduler<W> {
    fn push(&mut self, lane: Lane, priority: Priority, waiter: W) {
        self.queue.push(lane, priority, Instant::now(), waiter);
    }

    /// Hands out every available slot.
    fn all(&mut self, now: Duration) -> Vec<(W, PlaceId)> {
        std::iter::from_fn(|| self.grant_next(now)).collect()
    }
}

impl SlotScheduler<()> {
    /// Makes a call that ends immediately. Returns false if it gets no slot.
    fn call(&mut self, lane: Lane, priority: Priority, ending: CallOutcome, now: Duration) -> bool {
        let id = self.queue.push(lane, priority, Instant::now(), ());
        let has_slot = self.grant_next(now).is_some();
        self.release_place(id, send(ending), now);
        has_slot
    }

    fn book(&mut self, item: &str, ending: CallOutcome, now: Duration) -> bool {
        self.call(lane(item), Priority::New, ending, now)
    }

    /// Queues `count` more writes, and hands out every available slot.
    fn begin(&mut self, count: usize) -> Vec<((), PlaceId)> {
        (0..count).for_each(|_| self.push(lane("seat"), Priority::New, ()));
        self.all(ms(0))
    }

    fn end(&mut self, slots: &[((), PlaceId)], ending: CallOutcome) {
        for ((), id) in slots {
            self.release_place(*id, send(ending), ms(0));
        }
    }

    /// Queues `count` more writes, and completes all that get a slot after `took_ms`. Returns the
    /// new limit.
    fn batch(&mut self, count: usize, took_ms: u64) -> usize {
        let slots = self.begin(count);
        self.end(&slots, CallOutcome::Booked(ms(took_ms)));
        self.limit().unwrap()
    }
}

/// Simulates processes under unlimited demand. Their booking system works through its queue even
/// after a call has timed out.
struct Spike {
    processes: Vec<SlotScheduler<()>>,
    /// When each worker is free.
    workers: Vec<Duration>,
    in_flight: BTreeMap<(Duration, u64), (usize, PlaceId, CallOutcome)>,
    now: Duration,
    calls: u64,
}

#[derive(Debug, Default)]
struct Observations {
    answered: u64,
    timed_out: u64,
    slowest: Duration,
}

impl Spike {
    fn new(processes: usize, workers: usize) -> Self {
        let mut spike = Self {
            processes: vec![],
            workers: vec![ms(0); workers],
            in_flight: BTreeMap::new(),
            now: ms(0),
            calls: 0,
        };
        (0..processes).for_each(|_| spike.join());
        spike
    }

    fn join(&mut self) {
        let mut process = SlotScheduler::new(&settings("auto", "off"));
        process.push(lane("seat"), Priority::New, ());
        self.processes.push(process);
    }

    /// Runs the simulation for `seconds`. `takes` returns the duration of the n-th call.
    fn run(&mut self, seconds: u64, takes: impl Fn(u64) -> Duration) -> Observations {
        let end = self.now + Duration::from_secs(seconds);
        let mut seen = Observations::default();
        loop {
            for (index, process) in self.processes.iter_mut().enumerate() {
                while let Some(((), id)) = process.grant_next(self.now) {
                    process.push(lane("seat"), Priority::New, ());
                    self.calls += 1;
                    let worker = self.workers.iter_mut().min().unwrap();
                    *worker = self.now.max(*worker) + takes(self.calls);
                    let took = *worker - self.now;
                    let ending = if took > TIMEOUT {
                        CallOutcome::TimedOut
                    } else {
                        CallOutcome::Booked(took)
                    };
                    self.in_flight
                        .insert((self.now + took.min(TIMEOUT), self.calls), (index, id, ending));
                }
            }
            let Some(next) = self.in_flight.first_entry().filter(|next| next.key().0 <= end) else {
                self.now = end;
                return seen;
            };
            let ((at, _), (index, id, ending)) = next.remove_entry();
            self.now = at;
            self.processes[index].release_place(id, send(ending), at);
            match ending {
                CallOutcome::Booked(took) => {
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
fn a_spike_keeps_the_system_busy_and_its_queue_short() {
    for (processes, workers, call_ms) in
        [(1, 4, 200), (3, 4, 200), (8, 16, 200), (1, 1, 800), (3, 50, 1000), (1, 20, 50)]
    {
        let mut spike = Spike::new(processes, workers);
        let start = spike.run(30, varying(call_ms));
        let later = spike.run(120, varying(call_ms));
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
fn processes_that_join_a_spike_do_not_push_its_queue_into_the_timeout() {
    let mut spike = Spike::new(1, 4);
    for _ in 0..2 {
        spike.run(20, varying(200));
        spike.join();
    }
    let seen = spike.run(1200, varying(200));
    assert!(seen.timed_out == 0 && seen.slowest < TIMEOUT / 2, "{seen:?}");
}

#[test]
fn a_slow_but_wide_system_gets_a_thousand_calls_within_twelve_seconds() {
    let mut spike = Spike::new(1, 2000);
    spike.run(12, |_| ms(2000));
    assert!(spike.processes[0].limit() >= Some(1000));
}

#[test]
fn calls_that_take_almost_the_timeout_are_not_taken_for_a_queue() {
    let mut spike = Spike::new(1, 1000);
    assert_eq!(spike.run(80, |_| ms(8500)).timed_out, 0);
    assert!(spike.processes[0].limit() >= Some(100));
}

/// Calls are so slow here that each one without a free worker times out.
#[test]
fn a_large_trial_that_goes_too_far_is_not_followed_by_a_larger_one() {
    for workers in (100..1000).step_by(50) {
        let lost = Spike::new(1, workers).run(150, |_| ms(6000)).timed_out;
        assert!(lost < workers as u64, "{workers} workers lose {lost} calls");
    }
}

#[test]
fn a_trial_is_made_once_and_its_result_decides_the_limit() {
    for (took, limit) in [(100, 72), (300, 8)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        schedule.batch(100, 100);
        let trial = schedule.all(ms(0));
        assert_eq!(trial.len(), 24);
        schedule.end(&trial[..16], CallOutcome::Booked(ms(100)));
        assert!(schedule.all(ms(0)).is_empty(), "eight are under way");
        schedule.end(&trial[16..], CallOutcome::Booked(ms(took)));
        assert_eq!(schedule.limit(), Some(limit));
    }
}

#[test]
fn a_system_that_becomes_slower_but_wider_is_used_in_full() {
    let mut spike = Spike::new(1, 4);
    spike.run(30, |_| ms(100));
    spike.workers.resize(300, spike.now);
    spike.run(60, |_| ms(2000));
    let seen = spike.run(20, |_| ms(2000));
    assert!(seen.answered >= 2700, "{seen:?}");
}

#[test]
fn one_quick_call_before_the_spike_does_not_keep_the_limit_low() {
    let mut spike = Spike::new(1, 300);
    let ((), id) = spike.processes[0].grant_next(ms(0)).unwrap();
    spike.processes[0].push(lane("seat"), Priority::New, ());
    spike.processes[0].release_place(id, send(CallOutcome::Booked(ms(300))), ms(0));
    spike.run(40, varying(1000));
    let seen = spike.run(10, varying(1000));
    assert!(seen.answered >= 2700, "{seen:?}");
}

#[test]
fn the_full_rate_returns_after_a_slow_minute_and_after_a_hang() {
    for hangs in [false, true] {
        let mut spike = Spike::new(1, 4);
        spike.run(20, |_| ms(200));
        if hangs {
            spike.workers.fill(spike.now + ms(60_000));
        }
        let bad = spike.run(60, |_| ms(if hangs { 200 } else { 2000 }));
        assert!(bad.timed_out <= if hangs { 25 } else { 0 }, "{bad:?}");
        spike.run(15, |_| ms(200));
        let seen = spike.run(10, |_| ms(200));
        assert!(seen.answered >= 195 && seen.timed_out == 0, "{seen:?}");
    }
}

#[test]
fn lost_calls_halve_the_limit_once_and_only_a_used_limit_grows() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    for _ in 0..100 {
        schedule.book("seat", BOOKED, ms(0));
    }
    schedule.book("seat", CallOutcome::TimedOut, ms(0));
    assert_eq!(schedule.limit(), Some(8), "one lost call may be chance");
    (0..9).for_each(|item| schedule.push(lane(&item.to_string()), Priority::New, ()));
    let slots = schedule.all(ms(0));
    assert_eq!(slots.len(), 8);
    schedule.end(&slots, CallOutcome::TimedOut);
    assert_eq!(schedule.limit(), Some(4));
}

const ERROR: CallOutcome = CallOutcome::GatewayError(ms(1));
const LOOKED_UP: CallOutcome = CallOutcome::LookedUp(ms(1));

#[test]
fn an_incident_lowers_the_limit_again_only_after_a_later_send_is_answered() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let early = schedule.begin(1);
    for (item, limit) in [("a", 8), ("a", 4)] {
        schedule.book(item, CallOutcome::TimedOut, ms(0));
        assert_eq!(schedule.limit(), Some(limit));
    }
    schedule.end(&early, BOOKED);
    schedule.call(Lane::new("shop", "a", CallKind::Lookup), Priority::Settling, LOOKED_UP, ms(0));
    assert!((0..4).all(|_| schedule.book("b", CallOutcome::TimedOut, ms(0))));
    assert_eq!(schedule.limit(), Some(4));
    assert!(
        [BOOKED, CallOutcome::TimedOut, CallOutcome::TimedOut].iter().all(|end| schedule.book(
            "c",
            *end,
            ms(0)
        ))
    );
    assert!(schedule.limit() < Some(4));
}

#[test]
fn three_quick_errors_may_be_chance_but_a_slow_one_is_a_timeout() {
    for (ending, count, reason) in [
        (ERROR, 4, DropReason::Errors),
        (CallOutcome::GatewayError(ms(5000)), 2, DropReason::Timeouts),
        (CallOutcome::Busy(ms(1)), 2, DropReason::RateLimit),
    ] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let falls: Vec<_> = (schedule.begin(count).into_iter())
            .map(|((), id)| schedule.release_place(id, send(ending), ms(0)))
            .collect();
        let last = Some(LimitDrop { from: 8, to: 4, reason });
        assert_eq!(falls, [vec![None; count - 1], vec![last]].concat());
    }
}

#[test]
fn failures_of_lookups_and_reads_leave_the_limit_alone() {
    for lane in [Lane::new("shop", "seat", CallKind::Lookup), Lane::of_reads("shop")] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        assert!((0..5).all(|_| schedule.call(lane, Priority::New, CallOutcome::TimedOut, ms(0))));
        assert_eq!(schedule.limit(), Some(8));
    }
}

#[test]
fn reads_that_fail_block_only_reads() {
    let reads = Lane::of_reads("shop");
    let lookups = Lane::new("shop", "shop", CallKind::Lookup);
    for (ending, pauses_its_account, pauses_all) in [
        (ERROR, false, false),
        (CallOutcome::TimedOut, true, false),
        (CallOutcome::Busy(ms(5000)), true, false),
        (CallOutcome::Unavailable(ms(5000)), true, true),
    ] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let mut read = |lane, ending| schedule.call(lane, Priority::New, ending, ms(0));
        assert_eq!((0..6).all(|_| read(reads, ending)), !pauses_its_account, "{ending:?}");
        assert_eq!(read(Lane::of_reads("other"), LOOKED_UP), !pauses_all, "{ending:?}");
        assert!(read(lookups, LOOKED_UP) && schedule.book("shop", BOOKED, ms(0)), "{ending:?}");
    }
}

impl SlotScheduler<()> {
    /// Loses calls until the limit falls.
    fn fall(&mut self, now: Duration) {
        let before = self.limit();
        let fell =
            (0..4).any(|_| self.book("seat", CallOutcome::TimedOut, now) && self.limit() < before);
        assert!(fell, "{before:?}");
    }
}

#[test]
fn after_a_cooldown_any_answered_write_raises_a_low_limit_by_one() {
    for answer in [BOOKED, CallOutcome::Answered(ms(1))] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        schedule.fall(ms(0));
        // This loss does not lower the limit again, but it restarts the cooldown.
        schedule.book("seat", CallOutcome::TimedOut, ms(1000));
        let limits = [7900, 8100, 8100, 8100, 8100, 8100].map(|now| {
            assert!(schedule.book("seat", answer, ms(now)));
            schedule.limit().unwrap()
        });
        assert_eq!(limits, [4, 5, 6, 7, 8, 8], "{answer:?}");
    }
}

#[test]
fn the_cooldown_doubles_while_each_new_start_soon_loses_calls() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let mut now = ms(0);
    for (falls_after_s, calm_s) in
        [(0, 7), (1, 14), (119, 28), (1, 56), (1, 112), (1, 120), (1, 120), (121, 7)]
    {
        now += ms(falls_after_s * 1000);
        schedule.fall(now);
        now += ms(calm_s * 1000 + 100);
        for (at, limit) in [(now - ms(200), 4), (now, 8)] {
            assert!((0..4).all(|_| schedule.book("seat", CallOutcome::Answered(ms(1)), at)));
            assert_eq!(schedule.limit(), Some(limit), "{calm_s} s");
        }
    }
}

#[test]
fn losses_after_slow_answers_keep_the_limit_low_until_bookings_are_quick() {
    let refused = CallOutcome::Answered(ms(1));
    let slow = CallOutcome::Answered(ms(9000));
    for (before, after, limit) in [
        (refused, [refused, refused], 6),
        (refused, [slow, slow], 4),
        (refused, [refused, slow], 5),
        (slow, [refused, refused], 4),
        (slow, [CallOutcome::Booked(ms(5000)), BOOKED], 4),
        (slow, [BOOKED, refused], 6),
    ] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        schedule.book("seat", before, ms(0));
        schedule.fall(ms(0));
        assert!(after.iter().all(|ending| schedule.book("seat", *ending, ms(60_000))));
        assert_eq!(schedule.limit(), Some(limit), "{before:?} {after:?}");
    }
}

#[test]
fn after_a_cooldown_trials_are_as_large_as_at_the_start() {
    for (now, limit) in [(3000, 8), (8000, 24)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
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
    let repeat = |schedule: &mut SlotScheduler<()>, now| {
        schedule.call(lane("seat"), Priority::Settling, CallOutcome::NoUsableResponse, ms(now))
    };
    for (first, priority, now) in [
        (lane("seat"), Priority::New, 3000),
        (Lane::of_cancellations("shop", "seat"), Priority::Settling, 3000),
        // By this time, the unused breaker for first writes has been forgotten.
        (lane("seat"), Priority::New, 15_000),
    ] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        assert!((0..5).all(|_| schedule.book("seat", CallOutcome::NoUsableResponse, ms(0))));
        assert!(!repeat(&mut schedule, 0));
        let probes = [1000, 3000, 7000, 15_000].into_iter().filter(|at| *at <= now);
        assert!(probes.into_iter().all(|at| repeat(&mut schedule, at)));
        assert!(schedule.call(first, priority, BOOKED, ms(now)));
        assert!(repeat(&mut schedule, now), "its answer ends the pause");
    }
}

#[test]
fn cancellations_that_fail_block_no_booking_and_only_their_timeouts_count() {
    let cancellations = Lane::of_cancellations("shop", "seat");
    for (ending, counts) in
        [(ERROR, false), (CallOutcome::NoUsableResponse, false), (CallOutcome::TimedOut, true)]
    {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let are_sent =
            (0..6).all(|_| schedule.call(cancellations, Priority::Settling, ending, ms(0)));
        assert_eq!((!are_sent, schedule.limit() == Some(4)), (counts, counts), "{ending:?}");
        assert!(schedule.book("seat", BOOKED, ms(0)), "{ending:?}");
    }
}

/// A retry queues to send, and its worker may look the booking up first.
#[test]
fn a_lookup_in_the_slot_of_a_write_closes_no_breaker_of_writes() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    assert!((0..5).all(|_| schedule.book("seat", CallOutcome::NoUsableResponse, ms(0))));
    (0..5).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    let [((), probe)] = schedule.all(ms(1000))[..] else { panic!("one probe") };
    let lookup = FinishedCall { kind: CallKind::Lookup, ending: LOOKED_UP, requests: 1 };
    schedule.release_place(probe, Some(lookup), ms(1000));
    assert_eq!(schedule.all(ms(1000)).len(), 1);
}

#[test]
fn stray_failures_of_a_quiet_day_leave_the_limit_alone() {
    for answer in [BOOKED, CallOutcome::Answered(ms(1))] {
        for (one_in, is_stray) in [(15, true), (7, false)] {
            let mut schedule = SlotScheduler::new(&settings("auto", "off"));
            for call in 1..500 {
                // Also lose two calls in a row, which can happen by chance.
                let is_lost = call > 50 && call % one_in == 0 || (30..32).contains(&call);
                schedule.book("seat", if is_lost { CallOutcome::TimedOut } else { answer }, ms(0));
            }
            assert_eq!(schedule.limit() == Some(8), is_stray, "{answer:?}, one in {one_in}");
        }
    }
}

#[test]
fn a_quiet_time_excuses_two_lost_calls_of_the_next_spike_and_no_more() {
    for answer in [BOOKED, CallOutcome::Answered(ms(1))] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        assert_eq!([8, 24].map(|count| schedule.batch(count, 1)), [24, 72]);
        assert!((0..300).all(|_| schedule.book("seat", answer, ms(0))));
        let trial = schedule.begin(40);
        schedule.end(&trial[..2], CallOutcome::TimedOut);
        assert_eq!(schedule.limit(), Some(72));
        schedule.end(&trial[2..3], CallOutcome::TimedOut);
        assert_eq!(schedule.limit(), Some(24), "{answer:?}");
    }
}

#[test]
fn refusals_in_a_spike_do_not_hide_lost_calls() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let slots = schedule.begin(7);
    schedule.end(&slots[..1], CallOutcome::TimedOut);
    assert!((0..50).all(|_| schedule.book("sold out", CallOutcome::Answered(ms(1)), ms(0))));
    schedule.end(&slots[1..2], CallOutcome::TimedOut);
    assert_eq!(schedule.limit(), Some(4));
}

#[test]
fn the_limit_stays_between_one_and_ten_thousand() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    for ending in [CallOutcome::TimedOut, CallOutcome::TimedOut, BOOKED].repeat(10) {
        assert!(schedule.book("seat", ending, ms(0)));
    }
    assert_eq!(schedule.limit(), Some(1));
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    for count in [30_000, 0, 0, 0, 0, 0, 0, 0] {
        schedule.batch(count, 1);
    }
    assert_eq!(schedule.limit(), Some(10_000));
}

#[test]
fn only_bookings_raise_the_limit() {
    for (call, limit) in [(send(BOOKED), 24), (send(CallOutcome::Answered(ms(1))), 8), (None, 8)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        (0..20).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
        for ((), id) in schedule.all(ms(0)) {
            schedule.release_place(id, call, ms(1));
        }
        assert_eq!(schedule.limit(), Some(limit));
        // The unmeasured calls have not used up the round's sample, so it can still raise the
        // limit.
        assert_eq!(schedule.batch(0, 1), 24);
    }
}

#[test]
fn a_trial_replaces_refusals_and_does_not_wait_for_lookups() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let first = schedule.begin(4);
    (0..4).for_each(|_| {
        schedule.push(Lane::new("shop", "seat", CallKind::Lookup), Priority::New, ())
    });
    let _hanging = schedule.all(ms(0));
    schedule.end(&first, BOOKED);
    schedule.batch(4, 1);
    let trial = schedule.begin(50);
    assert_eq!(trial.len(), 20);
    schedule.release_place(trial[0].1, send(CallOutcome::Answered(ms(1))), ms(0));
    assert_eq!(schedule.all(ms(0)).len(), 1);
}

/// Large trials are costly: a crash leaves each call in flight unknown, and each extra call may get
/// a 429.
#[test]
fn trials_stay_small_once_a_queue_has_shown() {
    let mut spike = Spike::new(1, 4);
    spike.run(5, |_| ms(200));
    for _ in 0..60 {
        let seen = spike.run(1, |_| ms(200));
        assert!(seen.slowest <= ms(800), "{seen:?}");
    }
}

#[test]
fn slow_first_calls_do_not_hide_a_queue_permanently() {
    for (workers, least, most) in [(4, 8, 16), (40, 36, 80)] {
        let mut spike = Spike::new(1, workers);
        spike.workers.fill(ms(1500));
        spike.run(10, |_| ms(200));
        let limit = spike.processes[0].limit().unwrap();
        assert!((least..=most).contains(&limit), "{limit} for {workers} workers");
    }
}

#[test]
fn the_check_of_the_baseline_corrects_the_limit_by_its_error() {
    for (at_eight, limit) in [(600, 39), (200, 16)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let limits = [600, 600, 1300, at_eight].map(|took| schedule.batch(100, took));
        assert_eq!(limits, [24, 72, 8, limit]);
    }
}

#[test]
fn the_check_of_the_baseline_ignores_earlier_losses_and_never_raises_the_limit() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    schedule.batch(8, 200);
    schedule.batch(24, 200);
    let trial = schedule.begin(72);
    schedule.end(&trial[3..], CallOutcome::Booked(ms(450)));
    schedule.end(&trial[..3], CallOutcome::TimedOut);
    assert_eq!(schedule.limit(), Some(8));
    // The next traffic spike comes an hour later, and the system has become slower.
    for count in [[1; 50].as_slice(), &[8]].concat() {
        schedule.batch(count, 2000);
    }
    assert!((24..72).contains(&schedule.limit().unwrap()), "{:?}", schedule.limit());
}

/// A trial may end before its queue has fully formed. Half as many calls can then take just as
/// long, although the system is not slower.
#[test]
fn half_of_a_trial_that_takes_as_long_is_no_proof_of_a_slower_system() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let limits = [2000, 2000, 5000, 5000].map(|took| schedule.batch(100, took));
    assert!(limits[2] * 2 <= limits[1] && limits[3] < limits[2], "{limits:?}");
}

/// If the latency stays the same after the limit is halved, the system itself is slower. If it
/// rises, another process may have added load.
#[test]
fn half_the_calls_prove_a_slower_system_only_if_they_take_no_longer() {
    for (took, is_proof) in [(7500, true), (9000, false)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let limits = [2500, 2500, 2500, 7500, 7500, took].map(|took| schedule.batch(300, took));
        assert_eq!(limits[5] > limits[4], is_proof, "{limits:?}");
    }
}

#[test]
fn the_search_begins_anew_only_if_no_queue_of_ours_explains_the_time() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    assert_eq!([200, 200, 2000, 2000].map(|took| schedule.batch(100, took)), [24, 72, 8, 23]);
    // With one worker, the eighth concurrent call takes eight times as long as the baseline.
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    assert!((0..30).all(|_| schedule.batch(1, 1000) == 8));
    for (slot, place) in schedule.begin(8).into_iter().zip(1..) {
        schedule.end(&[slot], CallOutcome::Booked(ms(place * 1000)));
    }
    assert_eq!(schedule.limit(), Some(4));
}

#[test]
fn a_trial_that_is_refused_never_raises_the_limit() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    assert_eq!(schedule.batch(32, 100), 24);
    let trial = schedule.begin(0);
    schedule.end(&trial[9..], CallOutcome::Unavailable(ms(1000)));
    assert_eq!(schedule.limit(), Some(8));
}

#[test]
fn the_limit_recovers_from_lost_calls_although_calls_are_near_the_timeout() {
    let mut spike = Spike::new(1, 1000);
    assert!(spike.run(15, |_| ms(11_000)).timed_out > 0);
    spike.run(600, |_| ms(6000));
    assert!(spike.processes[0].limit() >= Some(100), "{:?}", spike.processes[0].limit());
}

/// Returns the order in which these waiters get the only slot.
fn order(waiting: &[(&'static str, &'static str, Priority)]) -> String {
    let mut schedule = SlotScheduler::new(&settings("1", "off"));
    for (account, item, priority) in waiting {
        schedule.push(Lane::new(account, item, CallKind::Send), *priority, *item);
    }
    let mut order = String::new();
    while let Some((item, id)) = schedule.grant_next(ms(0)) {
        assert!(schedule.grant_next(ms(0)).is_none(), "a number is a hard limit");
        order += item;
        schedule.release_place(id, send(BOOKED), ms(0));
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
fn background_calls_get_only_the_slots_that_nobody_else_wants() {
    let waiting = [
        vec![("b", "b", Priority::Background); 2],
        vec![("a", "n", Priority::New); 2],
        vec![("a", "s", Priority::Settling); 4],
    ];
    assert_eq!(order(&waiting.concat()), "sssnsnbb");

    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    for _ in 0..schedule.limit().unwrap() {
        schedule.push(lane("hangs"), Priority::New, "hangs");
        schedule.grant_next(ms(0)).unwrap();
    }
    schedule.push(lane("refresh"), Priority::Background, "refresh");
    assert!(schedule.grant_next(ms(0)).is_none(), "none beyond the limit");
    schedule.push(lane("other"), Priority::New, "other");
    assert_eq!(schedule.grant_next(ms(0)).unwrap().0, "other");
}

#[test]
fn accounts_share_the_slots_and_so_do_the_items_of_an_account() {
    let waiting = [
        vec![("rush", "x", Priority::New); 3],
        vec![("rush", "y", Priority::New); 2],
        vec![("other", "o", Priority::New); 2],
    ];
    assert_eq!(order(&waiting.concat()), "xoyoxyx");
}

#[test]
fn an_item_that_hangs_leaves_slots_to_the_others() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    for _ in 0..50 {
        schedule.push(lane("hangs"), Priority::New, "hangs");
    }
    assert_eq!(schedule.all(ms(0)).len(), 8);
    schedule.push(lane("other"), Priority::New, "other");
    let (item, id) = schedule.grant_next(ms(0)).unwrap();
    assert_eq!(item, "other", "before anything has timed out");
    schedule.release_place(id, send(BOOKED), ms(0));
}

#[test]
fn several_items_that_hang_leave_a_slot_too() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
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
    respond: impl Fn(Duration) -> Option<FinishedCall>,
) -> Vec<Duration> {
    let mut schedule = SlotScheduler::new(&settings("1", rate));
    let mut began = Vec::new();
    schedule.push(lane("seat"), Priority::New, ());
    for now in (0..seconds * 1000).step_by(10).map(ms) {
        if let Some(((), id)) = schedule.grant_next(now) {
            schedule.push(lane("seat"), Priority::New, ());
            schedule.release_place(id, respond(now), now);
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
            Some(FinishedCall { kind: CallKind::Send, ending: BOOKED, requests })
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
                send(CallOutcome::Busy(Duration::from_secs(retry_after_s)))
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
fn a_429_blocks_its_item_and_that_of_a_second_item_blocks_all() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let busy = CallOutcome::Busy(ms(30_000));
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
fn the_gap_never_exceeds_retry_after_although_two_items_are_limited() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let busy = CallOutcome::Busy(ms(1000));
    assert!(schedule.book("a", busy, ms(0)) && schedule.book("b", busy, ms(0)));
    for second in 1..30 {
        let item = if second % 2 == 0 { "a" } else { "b" };
        assert!(!schedule.book(item, busy, ms(second * 1000 - 1)), "before second {second}");
        assert!(schedule.book(item, busy, ms(second * 1000)), "in second {second}");
    }
}

#[test]
fn a_lookup_precedes_the_probe_of_an_outage_except_every_five_minutes() {
    let booking_probes_s = |ending| {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        (0..5).for_each(|_| _ = schedule.book("seat", ending, ms(0)));
        let is_booking = |second: &u64| {
            schedule.push(lane("seat"), Priority::New, ());
            let now = ms(second * 1000);
            let ((), probe) = schedule.grant_next(now).unwrap();
            let needs_lookup = schedule.needs_lookup_first(probe, now);
            schedule.release_place(probe, send(ending), now);
            !needs_lookup
        };
        Vec::from_iter((10..=600).step_by(10).filter(is_booking))
    };
    assert_eq!(booking_probes_s(CallOutcome::GatewayError(ms(1))), [300, 600]);
    assert_eq!(booking_probes_s(CallOutcome::Busy(ms(1000))).len(), 60);
}

#[test]
fn a_booking_probes_alone_after_it_has_failed_behind_a_successful_lookup() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    (0..5).for_each(|_| _ = schedule.book("seat", CallOutcome::GatewayError(ms(1)), ms(0)));
    let (breakers, item) = (&mut schedule.breakers, lane("seat").item);
    assert!(breakers.needs_lookup_first(item, ms(1000)));
    breakers.first_lookup_ended(item, LOOKED_UP, ms(1000));
    assert!(!breakers.needs_lookup_first(item, ms(3000)));
    assert!(breakers.needs_lookup_first(item, ms(7000)));
}

#[test]
fn the_lookup_before_a_probe_replaces_the_probe_of_lookups() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    let (lookups, failed) = (Lane::new("shop", "seat", CallKind::Lookup), CallOutcome::TimedOut);
    (0..5).for_each(|_| {
        schedule.breakers.call_ended((lookups.item, lane::Circuit::Lookups), false, failed, ms(0))
    });
    schedule.breakers.first_lookup_ended(lookups.item, failed, ms(900));
    assert!(!schedule.call(lookups, Priority::Settling, failed, ms(2000)));
    schedule.breakers.first_lookup_ended(lookups.item, LOOKED_UP, ms(2000));
    assert!(schedule.call(lookups, Priority::Settling, LOOKED_UP, ms(2000)));
}

#[tokio::test]
async fn a_call_without_a_slot_counts_towards_the_rate() {
    let limiter = ConcurrencyLimiter::new(&settings("off", "1/m"));
    limiter.call_without_slot(async { crate::booking::traffic::count_request() }).await;
    assert!(!limiter.enqueue(lane("seat"), Priority::New).has_slot());
}

#[test]
fn an_outage_gets_single_probes_until_a_write_is_answered() {
    for (ending, wait) in
        [(CallOutcome::Unavailable(ms(3000)), 3000), (CallOutcome::NoConnection, 250)]
    {
        let mut schedule = SlotScheduler::new(&settings("off", "off"));
        schedule.book("seat", ending, ms(0));
        (0..10).for_each(|_| schedule.push(lane("other"), Priority::New, ()));
        assert!(schedule.all(ms(wait - 1)).is_empty());
        let lookup = Lane::new("shop", "other", CallKind::Lookup);
        assert!(schedule.call(lookup, Priority::Settling, LOOKED_UP, ms(wait)));
        for (call, now) in [(None, wait), (send(ending), wait), (send(BOOKED), wait * 2)] {
            let [((), probe)] = schedule.all(ms(now))[..] else { panic!("{ending:?} {call:?}") };
            assert!(schedule.is_probe(probe));
            schedule.release_place(probe, call, ms(now));
        }
        assert_eq!(schedule.all(ms(wait * 2)).len(), 7);
    }
}

#[test]
fn five_failures_in_a_row_block_their_item_and_those_of_five_items_block_all() {
    for ending in [CallOutcome::TimedOut, CallOutcome::NoUsableResponse] {
        let mut off = SlotScheduler::new(&settings("off", "off"));
        assert!((0..10).all(|_| off.book("broken", ending, ms(0))));
        let mut schedule = SlotScheduler::new(&settings("4", "off"));
        for ending in [[ending; 4].as_slice(), &[BOOKED], &[ending; 5]].concat() {
            assert!(schedule.book("broken", ending, ms(0)));
        }
        assert!(!schedule.book("broken", BOOKED, ms(0)) && schedule.book("other", BOOKED, ms(0)));
        assert!(["a", "b", "c", "d", "e"].iter().all(|item| schedule.book(item, ending, ms(0))));
        assert!(!schedule.book("other", BOOKED, ms(0)));
    }
    let began = beginnings("off", 40, |_| send(CallOutcome::TimedOut));
    assert_eq!(began[5..].iter().map(Duration::as_secs).collect::<Vec<_>>(), [1, 3, 7, 15, 25, 35]);
}

fn unknown(fault: Fault) -> CallOutcome {
    CallOutcome::of(&WriteReply::<()>::Unknown(fault), ms(1), true)
}

#[test]
fn a_201_whose_body_times_out_counts_as_a_timeout() {
    let created = Fault::ReportedCreated(Fault::TimedOut.into());
    assert!(matches!(unknown(created), CallOutcome::TimedOut));
}

#[test]
fn a_page_in_place_of_a_response_opens_the_breaker_but_no_word_of_a_working_system_does() {
    let status = |status| Fault::Status { status, retry_after: None };
    let created = Fault::ReportedCreated(Fault::Unreadable(None).into());
    let of_a_page = [status(200), status(302), status(307), Fault::Unreadable(None), created];
    let of_a_working_system = [
        Fault::Undecided,
        Fault::Exists,
        Fault::EarlierChangeUndecided,
        Fault::NotListedYet,
        Fault::NotShown,
        Fault::SEVERAL_BOOKINGS,
        status(202),
        status(409),
    ];
    for (faults, sent) in [(&of_a_page[..], 5), (&of_a_working_system[..], 40)] {
        for fault in faults {
            let mut schedule = SlotScheduler::new(&settings("auto", "off"));
            let ending = unknown(fault.clone());
            let count = (0..40).filter(|_| schedule.book("seat", ending, ms(0))).count();
            assert_eq!((count, schedule.limit()), (sent, Some(8)), "{fault:?}");
        }
    }
}

#[test]
fn pending_ends_a_row_of_failures_and_closes_the_breaker() {
    for works in [unknown(Fault::Undecided), unknown(Fault::Exists)] {
        let mut schedule = SlotScheduler::new(&settings("auto", "off"));
        let broken = CallOutcome::NoUsableResponse;
        for ending in [[broken; 4].as_slice(), &[works], &[broken; 5]].concat() {
            assert!(schedule.book("seat", ending, ms(0)));
        }
        assert!(schedule.book("seat", works, ms(1000)), "a probe");
        assert_eq!(
            schedule.breakers.opened_at(lane("seat").item, lane::Circuit::FirstWrites),
            None
        );
    }
}

#[test]
fn one_request_that_hangs_again_and_again_holds_nobody_back() {
    let mut schedule = SlotScheduler::new(&settings("auto", "off"));
    schedule.book("seat", CallOutcome::TimedOut, ms(0));
    assert!((0..20).all(|_| schedule.call(
        lane("seat"),
        Priority::Settling,
        CallOutcome::TimedOut,
        ms(0)
    )));
    (0..9).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    assert_eq!(schedule.all(ms(0)).len(), 8);
}

#[test]
fn a_limiter_is_too_narrow_only_if_the_system_shows_no_queue() {
    for (workers, seconds, is_too_narrow) in
        [(1000, 13, true), (1000, 1, false), (4, 13, false), (8, 5, false), (8, 13, false)]
    {
        let mut spike = Spike::new(1, workers);
        spike.run(seconds, |_| ms(4000));
        assert_eq!(spike.processes[0].is_limit_too_low(), is_too_narrow, "{workers}, {seconds} s");
    }
    let mut spike = Spike::new(1, 20);
    spike.run(5, varying(200));
    for _ in 0..100 {
        spike.run(1, varying(200));
        assert!(!spike.processes[0].is_limit_too_low(), "a trial says nothing yet");
    }
}

#[test]
fn a_call_from_before_the_429_does_not_close_the_breaker() {
    let mut schedule = SlotScheduler::new(&settings("off", "off"));
    (0..3).for_each(|_| schedule.push(lane("seat"), Priority::New, ()));
    let first = schedule.grant_next(ms(0)).unwrap().1;
    let second = schedule.grant_next(ms(0)).unwrap().1;
    schedule.release_place(first, send(CallOutcome::Busy(ms(3000))), ms(1));
    schedule.release_place(second, send(CallOutcome::Booked(ms(2))), ms(2));
    assert!(schedule.grant_next(ms(2000)).is_none());
}

#[test]
fn a_rate_needs_its_unit() {
    for bad in ["120", "0/m", "120/min", "/m", "-1/s", ""] {
        assert!(bad.parse::<RateOrOff>().is_err(), "{bad}");
    }
    assert!("0".parse::<Concurrency>().is_err());
}

#[tokio::test]
async fn a_dropped_place_passes_its_slot_on() {
    let limiter = ConcurrencyLimiter::new(&settings("1", "off"));
    let [mut first, gone, unaware, mut last] =
        [(); 4].map(|()| limiter.enqueue(lane("seat"), Priority::New));
    assert!(first.has_slot() && !last.has_slot());
    drop((gone, first, unaware));
    assert!(last.has_slot());
    drop(last);
    assert!(limiter.lock().schedule.queue.is_empty());
}

#[tokio::test]
async fn a_closed_limiter_keeps_only_calls_that_settle() {
    let limiter = ConcurrencyLimiter::new(&settings("1", "off"));
    let [first, mut new, mut settling, mut background] =
        [Priority::New, Priority::New, Priority::Settling, Priority::Background]
            .map(|priority| limiter.enqueue(lane("a"), priority));
    limiter.close();
    assert_eq!(limiter.lock().schedule.queue.waiting(), 1);
    assert!(!new.wait().await && !new.wait().await && !background.wait().await);
    drop(first);
    assert!(settling.wait().await);
}

#[tokio::test]
async fn a_kept_place_is_served_after_the_stop_in_its_order_of_arrival() {
    let limiter = ConcurrencyLimiter::new(&settings("1", "off"));
    let earlier = Instant::now() - ms(1);
    let [first, mut kept] = [(); 2].map(|()| limiter.enqueue(lane("a"), Priority::New));
    kept.keep_during_shutdown();
    limiter.close();
    let mut again = limiter.enqueue_since(lane("a"), Priority::New, earlier);
    assert!(!again.wait().await);
    again.keep_during_shutdown();
    drop(first);
    assert!(again.has_slot() && !kept.has_slot());
    drop(again);
    assert!(kept.wait().await);
}

#[tokio::test]
async fn a_timer_gives_the_slot_that_only_the_rate_held_back() {
    let limiter = ConcurrencyLimiter::new(&settings("off", "10/s"));
    let began = Instant::now();
    for earlier_calls in 0..3 {
        let slot = limiter.slot(lane("a"), Priority::New, Duration::from_secs(60)).await.unwrap();
        // A slow machine cannot break a lower bound.
        assert!(began.elapsed() >= ms(100) * earlier_calls, "the rate held nothing back");
        slot.call(async { crate::booking::adapter::Lookup::NotFound }).await;
    }
}

#[tokio::test]
async fn callers_are_spread_further_if_the_queue_is_long() {
    let limiter = ConcurrencyLimiter::new(&settings("1", "off"));
    let spread =
        || (0..500).map(|_| limiter.retry_after_s()).collect::<std::collections::BTreeSet<_>>();
    assert!(spread().into_iter().eq(1..=2));
    let _waiting: Vec<_> = (0..41).map(|_| limiter.enqueue(lane("a"), Priority::New)).collect();
    assert!(spread().into_iter().eq(1..=11));
}

#[tokio::test]
async fn a_cancellation_proves_no_capacity_even_in_the_slot_of_a_booking() {
    for (cancels, limit) in [(true, 8), (false, 24)] {
        let limiter = ConcurrencyLimiter::new(&settings("auto", "off"));
        for place in [(); 8].map(|()| limiter.enqueue(lane("seat"), Priority::New)) {
            let slot = place.slot().await.unwrap();
            let done = async { WriteReply::Done { status: 200, result: () } };
            let _ = if cancels {
                slot.run_cancellation_call(done).await
            } else {
                slot.call(done).await
            };
        }
        assert_eq!(limiter.lock().schedule.limit(), Some(limit));
    }
}
