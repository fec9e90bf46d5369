//! `reservation-ctl report`

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use entity::database::StoreError;
use entity::tables::daily_count;
use entity::timestamp::Timestamp;
use program::terminal::printable;

use crate::config::duration;
use crate::engine::settle::counts;
use crate::operator::Operator;
use crate::process::boot_clock::millis;

#[derive(Debug, clap::Args)]
pub struct Report {
    /// Count from the beginning of the day (UTC) this long ago
    #[arg(long, value_name = "DURATION", default_value = "7d", value_parser = duration)]
    since: Duration,
}

const GROUPS: [&str; 8] = [
    counts::BOOKINGS,
    counts::CHANGES,
    counts::CANCELLATIONS,
    counts::REFUSALS,
    counts::CONFLICTS,
    counts::UNKNOWN,
    counts::SETTLED,
    counts::GIVEN_UP_REQUESTS,
];

/// Prints what happened: a line per day, and the sums with their details.
pub(crate) async fn run(
    operator: &Operator,
    Report { since }: &Report,
) -> Result<String, StoreError> {
    let mut days = BTreeMap::<i64, [i64; GROUPS.len()]>::new();
    let mut details = BTreeMap::<(usize, String), i64>::new();
    for daily_count::Model { day, name, count } in
        daily_count::since(operator.keys.db(), millis(*since)).await?
    {
        let (group, detail) = name.split_once('/').unwrap_or((&name, ""));
        let Some(at) = GROUPS.iter().position(|known| *known == group) else { continue };
        days.entry(day).or_default()[at] += count;
        *details.entry((at, detail.to_owned())).or_default() += count;
    }
    let mut text = String::from(
        "DAY         BOOKINGS  CHANGES  CANCELLATIONS  REFUSALS  CONFLICTS  UNKNOWN\n",
    );
    for (day, [bookings, changes, cancellations, refusals, conflicts, unknown, ..]) in &days {
        let date = Timestamp::from_millis(day * daily_count::DAY_MS).to_string();
        let _ = writeln!(
            text,
            "{}  {bookings:>8}  {changes:>7}  {cancellations:>13}  {refusals:>8}  {conflicts:>9}  {unknown:>7}",
            &date[..10]
        );
    }
    text.push('\n');
    for (at, group) in GROUPS.iter().enumerate() {
        let _ = writeln!(text, "{group}: {}", days.values().map(|day| day[at]).sum::<i64>());
        for ((_, detail), count) in
            details.iter().filter(|((of, detail), _)| *of == at && !detail.is_empty())
        {
            let _ = writeln!(text, "  {}: {count}", printable(detail));
        }
    }
    Ok(text)
}
