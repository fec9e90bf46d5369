//! Limits: how fast the database, HTTP and the booking system are without the service. They are
//! measured in the same run, because a ratio to them says more about another machine than requests
//! per second.

use crate::BenchResult;
use crate::arguments::Arguments;
use crate::common::database::Engine;
use crate::load::{Load, LoadResult};
use crate::pgbench::Pgbench;
use crate::process::{Process, helper};
use crate::server::Servers;
use crate::sqlite;
use crate::workload::Workload;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Baseline {
    /// PostgreSQL, a claim and a finalize, each committed by itself.
    PostgresFresh,
    /// The same with plain statements on two small tables without CHECKs.
    PostgresPlain,
    /// PostgreSQL, one row by its primary key.
    PostgresReplay,
    /// SQLite, two commits of one writer.
    SqliteFresh,
    EmptyRoute,
    BookingSystem,
}

impl Baseline {
    pub const ALL: [Self; 6] = [
        Self::PostgresFresh,
        Self::PostgresPlain,
        Self::PostgresReplay,
        Self::SqliteFresh,
        Self::EmptyRoute,
        Self::BookingSystem,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::PostgresFresh => "pgbench: claim, commit, finalize, commit",
            Self::PostgresPlain => "pgbench: the same on two small tables",
            Self::PostgresReplay => "pgbench: one row by its primary key",
            Self::SqliteFresh => "SQLite: two commits of one writer",
            Self::EmptyRoute => "empty route behind the same listener",
            Self::BookingSystem => "booking system, called directly",
        }
    }

    /// The limit of the database for this workload.
    pub const fn of_database(engine: Engine, workload: Workload) -> Option<Self> {
        match (engine, workload) {
            (Engine::Postgres, Workload::Fresh) => Some(Self::PostgresFresh),
            (Engine::Postgres, Workload::Hot | Workload::Random | Workload::Conflict) => {
                Some(Self::PostgresReplay)
            }
            (Engine::Sqlite, Workload::Fresh) => Some(Self::SqliteFresh),
            _ => None,
        }
    }

    /// Whether a request of this workload needs what this limit measures.
    pub fn concerns(self, engine: Engine, workload: Workload) -> bool {
        match self {
            Self::EmptyRoute => true,
            Self::BookingSystem => workload == Workload::Fresh,
            Self::PostgresPlain => (engine, workload) == (Engine::Postgres, Workload::Fresh),
            _ => Self::of_database(engine, workload) == Some(self),
        }
    }
}

pub struct Baselines {
    pub pgbench: Option<Pgbench>,
    empty_route: Process,
}

impl Baselines {
    pub async fn prepare(arguments: &Arguments, servers: &Servers) -> BenchResult<Self> {
        let pgbench = if arguments.database.contains(&Engine::Postgres) {
            Pgbench::prepare(arguments.database_delay).await?
        } else {
            None
        };
        Ok(Self {
            pgbench,
            empty_route: Process::start(helper("empty-route", servers.folder.path())?)?,
        })
    }

    pub async fn measure(
        &self,
        limit: Baseline,
        load: &Load,
        servers: &Servers,
    ) -> BenchResult<LoadResult> {
        let pgbench = |script| match &self.pgbench {
            Some(pgbench) => {
                pgbench.run(script, load.connections, load.length).map(LoadResult::of_rate)
            }
            None => Ok(LoadResult::of_rate(f64::NAN)),
        };
        match limit {
            Baseline::PostgresFresh => pgbench("fresh.sql"),
            Baseline::PostgresPlain => pgbench("plain.sql"),
            Baseline::PostgresReplay => pgbench("replay.sql"),
            Baseline::SqliteFresh => {
                sqlite::commit_pairs_per_second(servers.folder.path(), load.length)
                    .await
                    .map(LoadResult::of_rate)
            }
            Baseline::EmptyRoute => load.run(&self.empty_route).await,
            Baseline::BookingSystem => load.run(&servers.booking).await,
        }
    }
}
