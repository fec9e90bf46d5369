//! Looks for the end of a page. If `complete` accepts a list that the system has cut, a booking
//! behind the cut counts as absent, and the service books it again.

use entity::tables::reservation::Details;
use entity::timestamp::Timestamp;

use super::Pace;
use super::output::print_step;
use crate::booking::rest::{MeasuredList, PagingAdvice, RestBookingSystem, WINDOW_MARGIN_US};
use crate::booking::sample_details;
use crate::process::schedule::utc_now;

/// The searches reach so many days to each side of today. They grow in steps, because a system may
/// refuse a long period, and a long list may exceed the limit of a response.
const DAYS_AROUND_TODAY: [i64; 5] = [4, 12, 36, 108, 324];
/// A shorter list is hardly a full page, and its count as a limit would block most lookups.
const SMALLEST_PAGE: usize = 5;
const DAY_US: i64 = 86_400_000_000;

/// What the searches say about `complete`. Both texts are absent if it has noticed that the longest
/// list may be cut.
#[derive(Default)]
pub(super) struct PagingFinding {
    /// A search has failed, or no list was long enough to be a full page.
    pub(super) unverified: Option<String>,
    /// `complete` may accept a full page. The text ends with the line for the file, if any.
    pub(super) unproven: Option<String>,
}

/// Asks for ever longer lists of the `item`. A failed search only ends that, and the finding
/// then says `how_to_repeat` it.
pub(super) async fn measure(
    system: &RestBookingSystem,
    item: &Details,
    pace: &Pace,
    how_to_repeat: &str,
) -> PagingFinding {
    print_step("Looking for the end of a page");
    let mut lists = Vec::new();
    let mut failure = None;
    for request in requests(system, item) {
        let scope = describe_scope(system, &request);
        pace.wait().await;
        match system.measure_list(&request).await {
            Ok(Some(list)) => {
                let MeasuredList { row_count, is_complete, .. } = list;
                print_step(format_args!("    rows{scope}: {row_count}, `complete`: {is_complete}"));
                let is_noticed = !list.may_pass_for_complete();
                lists.push((list, scope));
                if is_noticed {
                    break;
                }
            }
            Ok(None) => print_step(format_args!("    rows{scope}: not counted under this rule")),
            Err(why) => {
                print_step(format_args!("    rows{scope}: not counted ({why})"));
                failure = Some(why);
                break;
            }
        }
    }
    let longest = lists.iter().map(|(list, _)| list.row_count).max().unwrap_or(0);
    let unverified = match (failure, lists.last()) {
        (Some(why), Some((list, scope))) => Some(format!(
            "It was measured up to the {} rows{scope}, and the next search failed ({why}). \
             {how_to_repeat}",
            list.row_count
        )),
        (Some(why), None) => {
            Some(format!("A search failed before any list was measured ({why}). {how_to_repeat}"))
        }
        (None, _) => (longest < SMALLEST_PAGE).then(|| {
            "No list was long enough to show the end of a page, so run the check again when your \
             system has many bookings."
                .into()
        }),
    };
    PagingFinding { unverified, unproven: describe_doubt(&lists, longest) }
}

/// The advice after a failed search. Without `--book`, the check measures the `first_item`.
pub(super) fn how_to_repeat(booked: Option<&Details>, first_item: Option<&Details>) -> String {
    let how = match booked.map(|item| &item.item_code) {
        None => "later".into(),
        Some(code) if first_item.is_some_and(|first| first.item_code == *code) => {
            "without --book".into()
        }
        Some(code) => format!("without --book, on a copy of the file that lists only {code}"),
    };
    format!(
        "Repeat the check {how}. If the system is slow or limits requests, adjust \
         BOOKING_TIMEOUT or BOOKING_RATE."
    )
}

/// The first request is an ordinary one. The others widen `window`, if the search has it.
fn requests(system: &RestBookingSystem, item: &Details) -> Vec<Details> {
    let with_times = |starts_at, ends_at| Details { starts_at, ends_at, ..item.clone() };
    let mut requests = vec![match sample_details(&item.item_code) {
        Some(near) if item.starts_at.is_none() => with_times(near.starts_at, near.ends_at),
        _ => item.clone(),
    }];
    if system.mapping().find_uses("window") {
        let now_us = utc_now().timestamp() * 1_000_000;
        requests.extend(DAYS_AROUND_TODAY.map(|days| {
            let reach_us = days * DAY_US - WINDOW_MARGIN_US;
            let time = |offset_us: i64| Timestamp::from_micros(now_us + offset_us).ok();
            with_times(time(-reach_us), time(reach_us))
        }));
    }
    requests
}

/// Names the bookings that the search asks for, as in " of ROOM-1 from 2031-07-01 to 2031-07-09".
fn describe_scope(system: &RestBookingSystem, request: &Details) -> String {
    let mapping = system.mapping();
    let mut scope = String::new();
    if mapping.searches_by_item() {
        scope = format!(" of {}", request.item_code);
    }
    let has_window = mapping.find_uses("window");
    let margin_us = if has_window { WINDOW_MARGIN_US } else { 0 };
    let day = |time: Option<Timestamp>, offset_us: i64| {
        Some(chrono::DateTime::from_timestamp_micros(time?.micros() + offset_us)?.date_naive())
    };
    if (has_window || mapping.find_uses("starts_at") || mapping.find_uses("ends_at"))
        && let Some(first) = day(request.starts_at, -margin_us)
        && let Some(last) = day(request.ends_at.or(request.starts_at), margin_us)
    {
        scope = format!("{scope} from {first} to {last}");
    }
    scope
}

fn describe_doubt(lists: &[(MeasuredList, String)], longest: usize) -> Option<String> {
    if longest < SMALLEST_PAGE {
        return None;
    }
    // An incomplete list of the same length excuses nothing: a test of the total notices the cut
    // only above its own limit. The widest period is the likeliest to have more bookings.
    let (list, scope) = lists
        .iter()
        .rfind(|(list, _)| list.may_pass_for_complete() && list.row_count == longest)?;
    let evidence = if list.is_complete {
        "It accepted the longest list"
    } else {
        "It counts only the rows that `rows` keeps, so it may accept a list like the longest"
    };
    let advice = match &list.advice {
        Some(advice) => describe_advice(advice, longest, scope),
        None => {
            "The check advises no line, because `rows` filters, slices or joins lists in a way \
                 that hides the size of a page. Let `complete` count the list as the system sends \
                 it, or write `rows` as that list with only `| without(...)` after it and repeat \
                 the check (docs/reference/mapping-lists.md)."
                .into()
        }
    };
    let counted = if list.advice.is_some() { "" } else { " after `rows`" };
    Some(format!(
        "that `complete` notices the end of a page. {evidence}, which has {longest} \
         rows{counted}. If that is a full page, a booking on the next one would be made \
         again.\n{advice}"
    ))
}

fn describe_advice(advice: &PagingAdvice, longest: usize, scope: &str) -> String {
    let PagingAdvice { line, has_filter, adds_sign, own_limit } = advice;
    let filtered = if *has_filter { ", including those that `rows` leaves out" } else { "" };
    let otherwise = if *adds_sign {
        // The file's count must stay, because the system may cut a longer list without a sign.
        let edit = own_limit.map_or("without its last `and` and the count".into(), |limit| {
            format!("with your own limit of {limit} in place of {longest}")
        });
        format!(
            " If you count exactly {longest}, copy it {edit}: `complete` must read the sign of a \
             further page in any case."
        )
    } else {
        String::new()
    };
    format!(
        "Count the bookings{scope} in your system{filtered}. If its search lists cancelled \
         bookings, count those too, also the ones of this check. Unless you count exactly \
         {longest}, copy the line below into the `list` rule. If you count fewer, also correct the \
         search, because the system ignores one of its filters.{otherwise}\n\
         A list of {longest} rows then proves no absence, so the search must be narrow enough to \
         stay below that (docs/reference/mapping-lists.md).\n\
         {line}"
    )
}
