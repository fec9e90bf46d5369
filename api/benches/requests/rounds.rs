//! Measures every cell once per round, so that other work on the machine slows all of them alike.

use std::time::Instant;

use jobs::booking::rest::Mapping;

use crate::arguments::Arguments;
use crate::common::database::Engine;
use crate::limit::{Baseline, Baselines};
use crate::load::{Load, LoadResult};
use crate::server::{Server, Servers};
use crate::workload::Workload;
use crate::{BenchResult, unless_stopped};
use crate::{growth, metrics, table, webhook};

const MAPPING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/requests/mapping.toml");

#[derive(Clone, Copy)]
pub enum BenchTarget<'a> {
    Server { server: &'a Server, variant: ServerVariant },
    Limit(Baseline),
}

/// How the server is set for a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ServerVariant {
    Usual,
    Uncached,
    /// Sends its traces to a collector. The booking system takes its place.
    Traced,
    /// Books through `mapping.toml`.
    Mapped,
}

impl ServerVariant {
    pub const fn label(self) -> &'static str {
        match self {
            Self::Usual => "",
            Self::Uncached => ", ANSWER_CACHE=off",
            Self::Traced => ", with traces",
            Self::Mapped => ", with a mapping",
        }
    }
}

/// One row of the result.
pub struct ResultCell<'a> {
    pub subject: BenchTarget<'a>,
    pub workload: Workload,
    pub connections: usize,
    /// One result per round.
    pub figures: Vec<LoadResult>,
}

pub async fn run(arguments: &Arguments, servers: &Servers) -> BenchResult<()> {
    let limits = Baselines::prepare(arguments, servers).await?;
    let outcome = unless_stopped(measure(arguments, servers, &limits)).await;
    if let Some(pgbench) = limits.pgbench {
        pgbench.remove().await;
    }
    outcome
}

async fn measure(arguments: &Arguments, servers: &Servers, limits: &Baselines) -> BenchResult<()> {
    let mut cells = cells(arguments, servers);
    let began = Instant::now();
    for round in 0..arguments.rounds as usize {
        for at in order(cells.len(), round, arguments.rounds as usize) {
            let cell = &mut cells[at];
            let load = Load {
                workload: cell.workload,
                connections: cell.connections,
                prepared_keys: match cell.subject {
                    BenchTarget::Server { server, .. } => server.keys,
                    BenchTarget::Limit(_) => 1,
                },
                warm_up: arguments.warm_up,
                length: arguments.seconds,
            };
            let measured = match cell.subject {
                BenchTarget::Limit(limit) => limits.measure(limit, &load, servers).await,
                BenchTarget::Server { server, .. } if cell.workload == Workload::Events => {
                    if arguments.mapped {
                        server.database.switch_to(None).await?;
                    }
                    webhook::measure(server, servers, load.length).await
                }
                BenchTarget::Server { server, variant } => {
                    let collector = servers.booking.url();
                    let settings: &[_] = match variant {
                        ServerVariant::Usual => &[],
                        ServerVariant::Uncached => &[("ANSWER_CACHE", "off")],
                        ServerVariant::Traced => &[("OTEL_EXPORTER_OTLP_ENDPOINT", &*collector)],
                        ServerVariant::Mapped => &[
                            ("BOOKING_PROTOCOL", "rest"),
                            ("BOOKING_MAPPING", MAPPING),
                            ("BOOKING_TOKEN", "secret"),
                        ],
                    };
                    if arguments.mapped {
                        let mapping = (variant == ServerVariant::Mapped)
                            .then(|| Mapping::read(MAPPING.as_ref()))
                            .transpose()?;
                        server.database.switch_to(mapping.as_ref()).await?;
                    }
                    load.run(&servers.start(server, settings)?).await
                }
            };
            cell.figures.push(measured.map_err(|error| format!("{}: {error}", cell.name()))?);
        }
        if !arguments.check {
            eprintln!(
                "round {} of {} ended after {} s",
                round + 1,
                arguments.rounds,
                began.elapsed().as_secs()
            );
        }
    }
    if arguments.check {
        println!("{} cells: every request got the response it must get", cells.len());
        return Ok(());
    }
    println!("{}", servers.describe().await?);
    table::print(arguments, &cells);
    metrics::print();
    if arguments.keys.len() > 1 { growth::print(servers).await } else { Ok(()) }
}

/// Builds are neighbours under the same conditions, so that a round measures them shortly after
/// each other.
fn cells<'a>(arguments: &Arguments, servers: &'a Servers) -> Vec<ResultCell<'a>> {
    let mut cells = Vec::new();
    let mut add = |subject, workload, connections| {
        cells.push(ResultCell { subject, workload, connections, figures: Vec::new() })
    };
    for &engine in &arguments.database {
        for &workload in &arguments.workload {
            for &connections in &arguments.connections {
                for server in servers.all.iter().filter(|server| server.database.engine == engine) {
                    if workload == Workload::Ensure && !server.knows_ensure {
                        continue;
                    }
                    add(
                        BenchTarget::Server { server, variant: ServerVariant::Usual },
                        workload,
                        connections,
                    );
                    if arguments.mapped && workload == Workload::Fresh {
                        add(
                            BenchTarget::Server { server, variant: ServerVariant::Mapped },
                            workload,
                            connections,
                        );
                    }
                    if arguments.traces {
                        add(
                            BenchTarget::Server { server, variant: ServerVariant::Traced },
                            workload,
                            connections,
                        );
                    }
                    if workload == Workload::Random && server.knows_answer_cache {
                        add(
                            BenchTarget::Server { server, variant: ServerVariant::Uncached },
                            workload,
                            connections,
                        );
                    }
                }
            }
        }
    }
    for limit in Baseline::ALL {
        let is_needed = arguments.database.iter().any(|&engine| {
            arguments.workload.iter().any(|&workload| limit.concerns(engine, workload))
        });
        // There is one writer, however many callers wait for it.
        let connections =
            if limit == Baseline::SqliteFresh { &[1][..] } else { &arguments.connections };
        for &connections in connections.iter().filter(|_| is_needed) {
            add(BenchTarget::Limit(limit), Workload::Limit, connections);
        }
    }
    cells
}

/// Each round begins with another cell and every second round runs backwards, so that no cell
/// always follows the same one.
fn order(cells: usize, round: usize, rounds: usize) -> Vec<usize> {
    let mut order: Vec<usize> = (0..cells).collect();
    order.rotate_left(cells * round / rounds);
    if round % 2 == 1 {
        order.reverse();
    }
    order
}

impl ResultCell<'_> {
    /// Whether this is that limit, for so many connections.
    pub fn is_limit(&self, limit: Baseline, connections: usize) -> bool {
        matches!(self.subject, BenchTarget::Limit(own) if own == limit)
            && (self.connections == connections || limit == Baseline::SqliteFresh)
    }

    /// All but the build; `None` for a limit.
    pub fn conditions(&self) -> Option<(Engine, Workload, usize, ServerVariant)> {
        match self.subject {
            BenchTarget::Server { server, variant } => {
                Some((server.database.engine, self.workload, self.connections, variant))
            }
            BenchTarget::Limit(_) => None,
        }
    }

    pub fn name(&self) -> String {
        let connections = self.connections;
        match self.subject {
            BenchTarget::Limit(limit) => format!("{}, connections: {connections}", limit.name()),
            BenchTarget::Server { server, .. } => {
                format!(
                    "{} on {}, {:?}, connections: {connections}",
                    server.name,
                    server.database.product(),
                    self.workload
                )
            }
        }
    }
}
