//! Measures every cell once per round, so that other work on the machine slows all of them alike.

use std::time::Instant;

use jobs::booking::rest::Mapping;

use crate::arguments::Arguments;
use crate::common::database::Engine;
use crate::limit::{Limit, Limits};
use crate::load::{Figures, Load};
use crate::server::{Server, Servers};
use crate::workload::Workload;
use crate::{Outcome, unless_stopped};
use crate::{growth, metrics, table};

const MAPPING: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/requests/mapping.toml");

#[derive(Clone, Copy)]
pub enum Subject<'a> {
    Server { server: &'a Server, variant: Variant },
    Limit(Limit),
}

/// How the server is set for a cell.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Variant {
    Usual,
    Uncached,
    /// Sends its traces to a collector. The booking system takes its place.
    Traced,
    /// Books through `mapping.toml`.
    Mapped,
}

impl Variant {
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
pub struct Cell<'a> {
    pub subject: Subject<'a>,
    pub workload: Workload,
    pub connections: usize,
    /// One result per round.
    pub figures: Vec<Figures>,
}

pub async fn run(arguments: &Arguments, servers: &Servers) -> Outcome<()> {
    let limits = Limits::prepare(arguments, servers).await?;
    let outcome = unless_stopped(measure(arguments, servers, &limits)).await;
    if let Some(pgbench) = limits.pgbench {
        pgbench.remove().await;
    }
    outcome
}

async fn measure(arguments: &Arguments, servers: &Servers, limits: &Limits) -> Outcome<()> {
    let mut cells = cells(arguments, servers);
    let began = Instant::now();
    for round in 0..arguments.rounds as usize {
        for at in order(cells.len(), round, arguments.rounds as usize) {
            let cell = &mut cells[at];
            let load = Load {
                workload: cell.workload,
                connections: cell.connections,
                prepared_keys: match cell.subject {
                    Subject::Server { server, .. } => server.keys,
                    Subject::Limit(_) => 1,
                },
                warm_up: arguments.warm_up,
                length: arguments.seconds,
            };
            let measured = match cell.subject {
                Subject::Limit(limit) => limits.measure(limit, &load, servers).await,
                Subject::Server { server, variant } => {
                    let collector = servers.booking.url();
                    let settings: &[_] = match variant {
                        Variant::Usual => &[],
                        Variant::Uncached => &[("ANSWER_CACHE", "off")],
                        Variant::Traced => &[("OTEL_EXPORTER_OTLP_ENDPOINT", &*collector)],
                        Variant::Mapped => &[
                            ("BOOKING_PROTOCOL", "rest"),
                            ("BOOKING_MAPPING", MAPPING),
                            ("BOOKING_TOKEN", "secret"),
                        ],
                    };
                    if arguments.mapped {
                        let mapping = (variant == Variant::Mapped)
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
fn cells<'a>(arguments: &Arguments, servers: &'a Servers) -> Vec<Cell<'a>> {
    let mut cells = Vec::new();
    let mut add = |subject, workload, connections| {
        cells.push(Cell { subject, workload, connections, figures: Vec::new() })
    };
    for &engine in &arguments.database {
        for &workload in &arguments.workload {
            for &connections in &arguments.connections {
                for server in servers.all.iter().filter(|server| server.database.engine == engine) {
                    if workload == Workload::Ensure && !server.knows_ensure {
                        continue;
                    }
                    add(Subject::Server { server, variant: Variant::Usual }, workload, connections);
                    if arguments.mapped && workload == Workload::Fresh {
                        add(
                            Subject::Server { server, variant: Variant::Mapped },
                            workload,
                            connections,
                        );
                    }
                    if arguments.traces {
                        add(
                            Subject::Server { server, variant: Variant::Traced },
                            workload,
                            connections,
                        );
                    }
                    if workload == Workload::Random && server.knows_answer_cache {
                        add(
                            Subject::Server { server, variant: Variant::Uncached },
                            workload,
                            connections,
                        );
                    }
                }
            }
        }
    }
    for limit in Limit::ALL {
        let is_needed = arguments.database.iter().any(|&engine| {
            arguments.workload.iter().any(|&workload| limit.concerns(engine, workload))
        });
        // There is one writer, however many callers wait for it.
        let connections =
            if limit == Limit::SqliteFresh { &[1][..] } else { &arguments.connections };
        for &connections in connections.iter().filter(|_| is_needed) {
            add(Subject::Limit(limit), Workload::Limit, connections);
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

impl Cell<'_> {
    /// Whether this is that limit, for so many connections.
    pub fn is_limit(&self, limit: Limit, connections: usize) -> bool {
        matches!(self.subject, Subject::Limit(own) if own == limit)
            && (self.connections == connections || limit == Limit::SqliteFresh)
    }

    /// All but the build; `None` for a limit.
    pub fn conditions(&self) -> Option<(Engine, Workload, usize, Variant)> {
        match self.subject {
            Subject::Server { server, variant } => {
                Some((server.database.engine, self.workload, self.connections, variant))
            }
            Subject::Limit(_) => None,
        }
    }

    pub fn name(&self) -> String {
        let connections = self.connections;
        match self.subject {
            Subject::Limit(limit) => format!("{}, connections: {connections}", limit.name()),
            Subject::Server { server, .. } => {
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
