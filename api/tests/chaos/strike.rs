//! Runs one fault from its start to its end.

use std::time::Duration;

use super::behaviour::Behaviour;
use super::common::proxy::{Disturbance, Proxy};
use super::common::seeded_rng::SeededRng;
use super::faults::{Fault, NetworkFault, NetworkSide};
use super::process::{Process, ProcessControl};
use super::settings::{
    DEAF_MS, FULL_MS, HOLD_MS, LEASE_MS, PAUSE_MS, SILENCE_MS, SLEEP_MS, STEP_MS,
};
use super::traps::FaultPoint;
use super::world::World;

/// How long a fault waits for its moment before it gives up.
const SOON: Duration = Duration::from_secs(4);
/// Enough time to take over and settle the key of a worker that cannot store, and for a retry.
const TAKEN_OVER: Duration = Duration::from_secs(12);

/// Runs one fault. Returns false if it hit no process.
pub async fn strike(world: &World, rng: &mut SeededRng, fault: Fault) -> bool {
    // A server without responses from its database serves no requests, so only `jobs` processes are
    // interesting.
    let choice: Vec<_> = world
        .processes
        .iter()
        .filter(|process| fault != Fault::Deaf || process.port.is_none())
        .collect();
    let process = *rng.one_of(&choice);
    let hold = Duration::from_millis(rng.between(HOLD_MS.0, HOLD_MS.1));
    let mut length = |(least, most)| Duration::from_millis(rng.between(least, most));
    // These faults wait for their moment and record the trouble themselves.
    let waits_for_moment = matches!(
        fault,
        Fault::LateRefusal | Fault::CutWhenBooked | Fault::SilentWhileTrying | Fault::Gateway
    );
    let affected = (!fault.hits_all()).then_some(process.name.as_str());
    let _troubles: Vec<_> = world
        .ledgers_of(fault)
        .iter()
        .filter(|_| !waits_for_moment)
        .map(|ledger| ledger.troubles.begin(fault.kind(), affected))
        .collect();
    match (fault, process.database_link.as_ref()) {
        (Fault::Kill | Fault::Stop | Fault::Pause, _) => {
            let pause = length(PAUSE_MS);
            let Some(control) = process.take() else { return false };
            disturb_process(&control, fault, hold, pause).await;
            true
        }
        (Fault::Sleep, Some(proxy)) => {
            let Some(control) = process.take() else { return false };
            let asleep = async {
                tokio::time::sleep(Duration::from_millis(500)).await;
                control.signal("STOP");
                tokio::time::sleep(Duration::from_millis(SLEEP_MS)).await;
                control.signal("CONT");
            };
            tokio::join!(proxy.disturb(Disturbance::Hold, Duration::from_millis(600)), asleep);
            true
        }
        (Fault::Silence, Some(proxy)) => proxy.disturb(Disturbance::Hold, length(SILENCE_MS)).await,
        (Fault::Deaf, Some(proxy)) => {
            proxy.disturb(Disturbance::HoldResponses, length(DEAF_MS)).await
        }
        (Fault::LateRefusal, Some(_)) => refuse_late(world).await,
        (Fault::CutWhenBooked, Some(_)) => cut_when_booked(world).await,
        (Fault::SilentWhileTrying, Some(_)) => silence_while_trying(world).await,
        (Fault::Gateway, _) => hide_behind_a_gateway(world).await,
        (Fault::RevokedToken, _) => {
            world.booking.reject(Behaviour::REVOKED_TOKEN, hold * 3, hold * 3).await
        }
        (Fault::RateLimit, _) => {
            let pause = Duration::from_millis(500);
            world.booking.reject(Behaviour::RATE_LIMIT, pause, hold * 4).await
        }
        (Fault::Lock, _) => world.database.block_writes(hold * 3).await,
        (Fault::Sessions, _) => world.database.end_sessions().await,
        (Fault::Restart, _) => match &world.shared.server {
            Some(server) => {
                server.restart(if rng.percent(50) { "fast" } else { "immediate" }, hold).await
            }
            None => false,
        },
        (Fault::Full, _) => fill_the_disk(world, length(FULL_MS)).await,
        (Fault::Clock, _) => step_the_clock(world, rng).await,
        (Fault::WallClock, _) => world.wall_clock.as_ref().is_some_and(|clock| {
            clock.set(i64::try_from(rng.between(0, 14_400_000)).unwrap_or_default() - 7_200_000);
            true
        }),
        (Fault::Vanish, Some(proxy)) => {
            let Some(control) = process.take() else { return false };
            let vanishes = process.commits.stop_next(SOON).await;
            if vanishes {
                control.kill();
                proxy.forget();
                tokio::time::sleep(hold).await;
                control.restart();
            }
            vanishes
        }
        (Fault::Wire(NetworkSide::Booking, damage), _) => {
            disturb_proxy(&process.booking_link, damage, hold).await
        }
        (Fault::Wire(NetworkSide::Database, damage), Some(proxy)) => {
            disturb_proxy(proxy, damage, hold).await
        }
        (_, None) => false,
    }
}

async fn disturb_process(
    control: &ProcessControl<'_>,
    fault: Fault,
    hold: Duration,
    pause: Duration,
) {
    match fault {
        Fault::Kill => {
            control.kill();
            tokio::time::sleep(hold / 2).await;
            control.restart();
        }
        Fault::Stop => {
            control.terminate(Duration::from_secs(3)).await;
            control.restart();
        }
        _ => {
            control.signal("STOP");
            tokio::time::sleep(pause).await;
            control.signal("CONT");
        }
    }
}

/// The worker stores a refusal after its lease has expired. The database must reject this.
/// Otherwise the refusal would complete a key that another worker is just booking.
async fn refuse_late(world: &World) -> bool {
    // Without deduplication and lookup, nothing is sent again, so the moment never comes.
    if world.needs_operator() {
        return false;
    }
    let Some(caught) = world.booking.traps().wait(FaultPoint::Refused, SOON).await else {
        return false;
    };
    let Some((process, proxy)) = database_proxy(world, &caught.process) else { return false };
    let _trouble = world.ledger.troubles.begin(Fault::LateRefusal.kind(), Some(&process.name));
    let sent_again = async {
        let reference = caught.reference.clone();
        drop(caught);
        world.booking.traps().wait(FaultPoint::Sent { reference }, TAKEN_OVER).await
    };
    let Some(another) = proxy.disturb_until(Disturbance::Hold, sent_again).await else {
        return false;
    };
    // Give the first worker time to store the refusal before the second one gets a response.
    tokio::time::sleep(Duration::from_millis(500)).await;
    another.is_some()
}

/// The worker still has its lease and can open new connections, so it must retry its finalize.
async fn cut_when_booked(world: &World) -> bool {
    let Some(caught) = world.booking.traps().wait(FaultPoint::Booked, SOON).await else {
        return false;
    };
    let Some((process, proxy)) = database_proxy(world, &caught.process) else { return false };
    let _trouble = world.ledger.troubles.begin(Fault::CutWhenBooked.kind(), Some(&process.name));
    proxy.cut();
    world.ledger.record_cut_when_booked(caught.reference.clone());
    true
}

/// The worker cannot renew its lease. It must stop sending when the lease expires (`lease.rs`
/// checks this), even before `ANSWER_WITHIN`.
async fn silence_while_trying(world: &World) -> bool {
    let Some(caught) = world.booking.traps().wait(FaultPoint::Unknown, SOON).await else {
        return false;
    };
    let Some((process, proxy)) = database_proxy(world, &caught.process) else { return false };
    let _trouble =
        world.ledger.troubles.begin(Fault::SilentWhileTrying.kind(), Some(&process.name));
    let reference = caught.reference.clone();
    world.booking.set_out_of_order(&reference, true);
    let trying = async {
        drop(caught);
        tokio::time::sleep(Duration::from_millis(2500)).await;
    };
    let silent = proxy.disturb_until(Disturbance::Hold, trying).await;
    world.booking.set_out_of_order(&reference, false);
    silent.is_some()
}

/// This lasts longer than the time after which a real 404 would be believed.
async fn hide_behind_a_gateway(world: &World) -> bool {
    let Some(lost) = world.booking.traps().wait(FaultPoint::Lost, SOON).await else { return false };
    let reference = lost.reference.clone();
    world.booking.set_behind_gateway(&reference, true);
    drop(lost);
    tokio::time::sleep(TAKEN_OVER).await;
    world.booking.set_behind_gateway(&reference, false);
    true
}

/// Fills the disk for all processes of a world, including those that start meanwhile.
async fn fill_the_disk(world: &World, length: Duration) -> bool {
    let Some(_disk) = world.take_disk() else { return false };
    // This fails for a process that has ended, which does not matter.
    let set_full =
        |full| world.processes.iter().for_each(|process| _ = process.process.set_disk_full(full));
    set_full(true);
    tokio::time::sleep(length).await;
    set_full(false);
    true
}

/// The fault lasts for one lease, because leases from before the step are affected.
async fn step_the_clock(world: &World, rng: &mut SeededRng) -> bool {
    let Some(clock) = world.clock() else { return false };
    clock.set(i64::try_from(rng.between(0, STEP_MS)).unwrap_or_default());
    tokio::time::sleep(Duration::from_millis(LEASE_MS)).await;
    true
}

fn database_proxy<'a>(world: &'a World, name: &str) -> Option<(&'a Process, &'a Proxy)> {
    let process = world.processes.iter().find(|process| process.name == name)?;
    Some((process, process.database_link.as_ref()?))
}

async fn disturb_proxy(proxy: &Proxy, damage: NetworkFault, length: Duration) -> bool {
    match damage {
        NetworkFault::Cut => {
            proxy.cut();
            true
        }
        NetworkFault::Down => proxy.take_down(length).await,
        NetworkFault::Forgotten => {
            proxy.forget();
            true
        }
        NetworkFault::Disturb(disturbance) => proxy.disturb(disturbance, length).await,
    }
}
