//! Prints medians over the rounds, with the least and the greatest value.

use clap::ValueEnum as _;

use crate::arguments::Arguments;
use crate::limit::Baseline;
use crate::load::LoadResult;
use crate::rounds::{BenchTarget, ResultCell, ServerVariant};
use crate::workload::Workload;

pub fn print(arguments: &Arguments, cells: &[ResultCell<'_>]) {
    let cores = std::thread::available_parallelism().map_or(0, std::num::NonZero::get);
    println!(
        "{} rounds of {} s a cell; {cores} processors shared by load, server, database and booking \
         system",
        arguments.rounds,
        arguments.seconds.as_secs_f64()
    );
    for (name, value) in &arguments.set {
        println!("{name}={value}");
    }
    println!("\n| limit | connections | per second |\n|---|---:|---:|");
    for cell in cells {
        if let BenchTarget::Limit(limit) = cell.subject {
            println!(
                "| {} | {} | {} |",
                limit.name(),
                cell.connections,
                spread(cell.figures.iter().map(|f| f.per_second))
            );
        }
    }
    let mut head = vec![
        "database",
        "requests",
        "connections",
        "server",
        "requests/s",
        "p50 ms",
        "p99 ms",
        "CPU of api, µs per request",
    ];
    head.extend([
        "peak memory of api, MiB",
        "load generator, % of CPU",
        "÷ database",
        "÷ plain statements",
        "÷ empty route",
        "÷ booking system",
        "÷ fresh",
    ]);
    // Builds and sizes are compared with the first one.
    let first = cells.iter().find_map(|cell| match cell.subject {
        BenchTarget::Server { server, .. } => Some(format!("÷ {}", server.name)),
        BenchTarget::Limit(_) => None,
    });
    let first = first.filter(|_| arguments.server.len() > 1 || arguments.keys.len() > 1);
    head.extend(first.as_deref());
    println!("\n| {} |\n|---|---|---:|---{}|", head.join(" | "), "|---:".repeat(head.len() - 4));
    for cell in cells {
        if let Some(mut row) = row(cells, cell) {
            row.extend(first.iter().map(|_| {
                ratio(cell, cells.iter().find(|other| other.conditions() == cell.conditions()))
            }));
            println!("| {} |", row.join(" | "));
        }
    }
    // The same server with our own protocol is the cell before.
    for (own, mapped) in cells.iter().zip(cells.iter().skip(1)) {
        if matches!(mapped.subject, BenchTarget::Server { variant: ServerVariant::Mapped, .. }) {
            println!("\nmapping ÷ own protocol, {}: {}", mapped.name(), ratio(mapped, Some(own)));
        }
    }
}

/// `None` for a limit.
fn row(cells: &[ResultCell<'_>], cell: &ResultCell<'_>) -> Option<Vec<String>> {
    let BenchTarget::Server { server, variant } = cell.subject else { return None };
    let engine = server.database.engine;
    let column = |of: fn(&LoadResult) -> f64| spread(cell.figures.iter().map(of));
    let limit = |limit: Option<Baseline>| {
        let limit = limit.filter(|limit| limit.concerns(engine, cell.workload));
        ratio(
            cell,
            limit.and_then(|limit| {
                cells.iter().find(|other| other.is_limit(limit, cell.connections))
            }),
        )
    };
    let is_fresh = |other: &&ResultCell<'_>| {
        other.conditions() == Some((engine, Workload::Fresh, cell.connections, variant))
            && matches!(
                other.subject, BenchTarget::Server { server: its, .. } if its.name == server.name
            )
    };
    Some(vec![
        server.database.product().to_owned(),
        cell.workload
            .to_possible_value()
            .map_or_else(String::new, |value| value.get_name().to_owned()),
        cell.connections.to_string(),
        format!("{}{}", server.name, variant.label()),
        column(|f| f.per_second),
        column(|f| f.p50_ms),
        column(|f| f.p99_ms),
        column(|f| f.cpu_us),
        column(|f| f.peak_mib),
        column(|f| f.load_share * 100.0),
        limit(Baseline::of_database(engine, cell.workload)),
        limit(Some(Baseline::PostgresPlain)),
        limit(Some(Baseline::EmptyRoute)),
        limit(Some(Baseline::BookingSystem)),
        ratio(cell, cells.iter().find(is_fresh).filter(|_| cell.workload == Workload::Ensure)),
    ])
}

/// Requests per second compared with another cell, round by round.
fn ratio(cell: &ResultCell<'_>, other: Option<&ResultCell<'_>>) -> String {
    let pairs = cell.figures.iter().zip(other.into_iter().flat_map(|other| &other.figures));
    spread(pairs.map(|(ours, theirs)| ours.per_second / theirs.per_second))
}

/// `median (least..greatest)`.
fn spread(values: impl Iterator<Item = f64>) -> String {
    let mut values: Vec<f64> = values.filter(|value| value.is_finite()).collect();
    values.sort_unstable_by(f64::total_cmp);
    match (values.first(), values.last()) {
        (Some(least), Some(greatest)) => {
            let median = f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2]);
            format!("{} ({}..{})", short(median), short(*least), short(*greatest))
        }
        _ => "-".to_owned(),
    }
}

fn short(value: f64) -> String {
    match value {
        100.0.. => format!("{value:.0}"),
        10.0.. => format!("{value:.1}"),
        0.1.. => format!("{value:.2}"),
        _ => format!("{value:.3}"),
    }
}
