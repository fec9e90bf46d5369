//! Prints the figures of a traffic spike. `api/benches/README.md` explains the columns.

use std::time::Duration;

use super::case::SpikeCase;
use super::measure::{SpikeResult, StateAtKill, TimelineEntry};

pub const HEAD: &str = "| case | database | server | confirmed | booked | time, s | ÷ least | \
     sends + lookups | calls per booking | 429s \
    | unknown | in progress | in seconds | 201/s | ÷ full rate | bookings/s | requests of callers \
    | MiB of api, before and peak | at the kill |\n\
    |---|---|---|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---:|---|";

/// The cells of a row, from "confirmed" on.
pub fn cells(case: &SpikeCase, figures: &SpikeResult) -> Vec<String> {
    let SpikeResult { took, callers, system, memory_mib: (before, peak), .. } = figures;
    let (confirmed, booked) = (callers.confirmed_at.len(), system.booked_at.len());
    let least = case.least_time().filter(|_| confirmed == case.callers);
    let window = case.window.start..case.window.end.min(*took);
    let rate = |times: &[Duration]| {
        let count = times.iter().filter(|time| window.contains(*time)).count();
        (!window.is_empty()).then(|| count as f64 / (window.end - window.start).as_secs_f64())
    };
    vec![
        if case.repeats {
            confirmed.to_string()
        } else {
            format!("{confirmed} of {}", case.callers)
        },
        booked.to_string(),
        format!("{:.1}", took.as_secs_f64()),
        number(least.map(|least| took.div_duration_f64(least)), 2),
        format!("{} + {}", system.sends, system.lookups),
        // Calls that are still in progress at the end of an endless case would count as wasted.
        number(
            (booked > 0).then(|| {
                (system.sends + system.lookups - if case.repeats { system.in_flight } else { 0 })
                    as f64
                    / booked as f64
            }),
            2,
        ),
        system.refused_with_429.to_string(),
        figures.unknown_keys.to_string(),
        figures.keys_in_progress.to_string(),
        if window.is_empty() {
            "-".to_owned()
        } else {
            format!("{}..{}", window.start.as_secs(), window.end.as_secs())
        },
        number(rate(&callers.confirmed_at), 1),
        number(rate(&callers.confirmed_at).map(|rate| rate / case.full_rate()), 2),
        number(rate(&system.booked_at), 1),
        callers.requests.to_string(),
        format!("{before:.0}, {peak:.0}"),
        figures.kill.as_ref().map_or_else(String::new, kill),
    ]
}

fn kill(&StateAtKill { sends, confirmed, accepted }: &StateAtKill) -> String {
    format!(
        "{sends} sends, {} of them without a 201; {accepted} keys had a 202",
        sends.saturating_sub(confirmed)
    )
}

pub fn timeline(seconds: &[TimelineEntry]) -> String {
    let mut lines =
        vec!["second confirmed  booked  served  queued lookups    429s   limit waiting".to_owned()];
    lines.extend(seconds.iter().map(
        |TimelineEntry {
             at,
             confirmed,
             booked,
             being_served,
             queued,
             lookups,
             refused_with_429,
             limiter,
         }| {
            let (at, [limit, waiting]) = (at.as_secs(), limiter.map(|value| number(value, 0)));
            format!(
                "{at:6} {confirmed:9} {booked:7} {being_served:7} {queued:7} {lookups:7} \
             {refused_with_429:7} {limit:>7} {waiting:>7}"
            )
        },
    ));
    lines.join("\n")
}

fn number(value: Option<f64>, decimals: usize) -> String {
    value.map_or_else(|| "-".to_owned(), |value| format!("{value:.decimals$}"))
}
