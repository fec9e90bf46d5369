//! The kinds of fault, and the loop that starts them at random. Several can last at the same time.

use std::sync::Arc;
use std::time::Duration;

use super::common::database::Engine;
use super::common::proxy::Disturbance;
use super::common::seeded_rng::SeededRng;
use super::fault_periods::FaultEffect;
use super::strike::strike;
use super::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// SIGKILL, then a restart.
    Kill,
    /// SIGTERM, then a restart.
    Stop,
    /// SIGSTOP for longer than a lease, then SIGCONT.
    Pause,
    /// Like `Pause`, but it starts while the process waits for its database. It lasts until the
    /// others assume that the process sent nothing.
    Sleep,
    /// Nothing passes between a process and its database for longer than a lease. Then everything
    /// arrives.
    Silence,
    /// A `jobs` process gets the responses of its database only after others have settled the keys
    /// that it took over.
    Deaf,
    /// A worker cannot store a refusal until another worker sends for the same key. Then it tries
    /// to store it.
    LateRefusal,
    /// A worker loses its database connections at the moment when it learns that it has booked.
    CutWhenBooked,
    /// A worker must send again and again, while its database does not respond for longer than its
    /// lease.
    SilentWhileTrying,
    /// The response to a booking is lost, and a gateway answers the lookups with its own 404 page.
    Gateway,
    /// The booking system refuses our token.
    RevokedToken,
    /// The booking system takes two calls a second, and answers the others with 429.
    RateLimit,
    /// All writes wait.
    Lock,
    /// PostgreSQL ends every session.
    Sessions,
    /// The PostgreSQL server of all worlds stops, properly or as in a crash, and starts again.
    Restart,
    /// No process of a world can write to a file.
    Full,
    /// The database's clock steps.
    Clock,
    /// The wall clock of all processes is set by up to two hours, but not that of the database.
    WallClock,
    /// A process and its machine vanish while a transaction is open. The database is not told.
    Vanish,
    Wire(NetworkSide, NetworkFault),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkSide {
    Database,
    Booking,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NetworkFault {
    Cut,
    Down,
    /// The open connections carry nothing any more.
    Forgotten,
    Disturb(Disturbance),
}

/// Every kind with its weight and its name in `FAULTS`. A kind with weight 0 runs only if it is
/// named, because it can cause what `docs/start/guarantees.md` lists as a remaining risk.
pub fn all() -> Vec<(u64, &'static str, Fault)> {
    let mut all = vec![
        (6, "kill", Fault::Kill),
        (2, "stop", Fault::Stop),
        (4, "pause", Fault::Pause),
        (0, "sleep", Fault::Sleep),
        (1, "silence", Fault::Silence),
        (2, "deaf", Fault::Deaf),
        (6, "late-refusal", Fault::LateRefusal),
        (5, "cut-when-booked", Fault::CutWhenBooked),
        (4, "silent-while-trying", Fault::SilentWhileTrying),
        (2, "gateway", Fault::Gateway),
        (1, "revoked-token", Fault::RevokedToken),
        (1, "rate-limit", Fault::RateLimit),
        (2, "lock", Fault::Lock),
        (1, "sessions", Fault::Sessions),
        (1, "restart", Fault::Restart),
        (1, "full", Fault::Full),
        (1, "clock", Fault::Clock),
        (1, "wall-clock", Fault::WallClock),
        (3, "vanish", Fault::Vanish),
    ];
    for (side, prefix) in [(NetworkSide::Database, "database"), (NetworkSide::Booking, "booking")] {
        for (weight, name, damage) in [
            (2, "cut", NetworkFault::Cut),
            (1, "down", NetworkFault::Down),
            (1, "forgotten", NetworkFault::Forgotten),
            (2, "hold", NetworkFault::Disturb(Disturbance::Hold)),
            (1, "slow", NetworkFault::Disturb(Disturbance::Slow(40))),
            (3, "lose-answers", NetworkFault::Disturb(Disturbance::LoseResponses)),
            (1, "lose-questions", NetworkFault::Disturb(Disturbance::LoseRequests)),
            (1, "half-close", NetworkFault::Disturb(Disturbance::HalfClose)),
        ] {
            // A few names per run, so the leak does not matter.
            all.push((weight, &*format!("{prefix}-{name}").leak(), Fault::Wire(side, damage)));
        }
    }
    all
}

impl Fault {
    /// Whether the fault is possible on this database. On SQLite there is no connection to disturb.
    pub const fn applies(self, engine: Engine) -> bool {
        match self {
            Self::Sleep
            | Self::Silence
            | Self::Deaf
            | Self::LateRefusal
            | Self::CutWhenBooked
            | Self::SilentWhileTrying
            | Self::WallClock
            | Self::Vanish => {
                matches!(engine, Engine::Postgres)
            }
            Self::Sessions | Self::Restart | Self::Wire(NetworkSide::Database, _) => {
                matches!(engine, Engine::Postgres)
            }
            // On PostgreSQL, the limit would hit the shared server.
            Self::Full => matches!(engine, Engine::Sqlite),
            Self::Kill
            | Self::Stop
            | Self::Pause
            | Self::Gateway
            | Self::RevokedToken
            | Self::RateLimit
            | Self::Lock
            | Self::Clock
            | Self::Wire(NetworkSide::Booking, _) => true,
        }
    }

    /// How the fault affects a process.
    pub const fn kind(self) -> FaultEffect {
        match self {
            Self::Kill
            | Self::Stop
            | Self::Pause
            | Self::Sleep
            | Self::Vanish
            | Self::Gateway
            | Self::RevokedToken
            | Self::RateLimit
            | Self::Wire(NetworkSide::Booking, _) => FaultEffect::Sending,
            Self::Sessions
            | Self::CutWhenBooked
            | Self::Wire(NetworkSide::Database, NetworkFault::Cut) => FaultEffect::Sudden,
            Self::Silence
            | Self::Deaf
            | Self::LateRefusal
            | Self::SilentWhileTrying
            | Self::Wire(NetworkSide::Database, _) => FaultEffect::Storing,
            Self::Lock | Self::Restart | Self::Full => FaultEffect::Storing,
            // Nothing that concerns a lease depends on the wall clock.
            Self::WallClock => FaultEffect::Sudden,
            Self::Clock => FaultEffect::Stepped,
        }
    }

    /// Whether the fault hits all processes of a world.
    pub const fn hits_all(self) -> bool {
        matches!(
            self,
            Self::Lock
                | Self::RevokedToken
                | Self::RateLimit
                | Self::Sessions
                | Self::Restart
                | Self::Full
                | Self::Clock
                | Self::WallClock
        )
    }

    /// Whether the fault hits the processes of all worlds, because they share one PostgreSQL
    /// server.
    pub const fn hits_all_worlds(self, engine: Engine) -> bool {
        matches!((self, engine), (Self::Restart | Self::Clock, Engine::Postgres))
    }
}

/// Starts faults until the period of faults is over, and returns when all of them have ended.
pub async fn run(world: &Arc<World>, kinds: &[(u64, &'static str, Fault)]) {
    let kinds: Vec<_> =
        kinds.iter().filter(|(_, _, fault)| fault.applies(world.database.engine)).collect();
    let mut rng = SeededRng::of(world.seed, "faults");
    let mut running = tokio::task::JoinSet::new();
    while !world.is_calm() && !kinds.is_empty() {
        let choice: Vec<_> =
            kinds.iter().enumerate().map(|(at, (weight, ..))| (*weight, at)).collect();
        let (_, name, fault) = *kinds[rng.weighted(&choice)];
        let (world_of_fault, mut own) =
            (Arc::clone(world), SeededRng::of(rng.between(0, u64::MAX - 1), name));
        running.spawn(async move {
            if strike(&world_of_fault, &mut own, fault).await {
                world_of_fault.ledger.count("faults", name);
                world_of_fault.shared.fault_limit.count_one();
            }
        });
        tokio::time::sleep(Duration::from_millis(rng.between(100, 500))).await;
    }
    while let Some(ended) = running.join_next().await {
        ended.expect("a fault does not panic");
    }
}
