//! A hard day with a backup in its middle, and then "After a restore" of `docs/operate/restore.md`.
//! `CHAOS_SEED` chooses what the callers do.

mod callers;
mod day;
mod operator;
mod page;
mod system;
mod verdict;

use crate::support::prelude::*;
use callers::Callers;
use operator::Operator;
use page::Terminal;
use system::{Protocol, System};
use verdict::Verdict;

tests!("slow":
    both [with_our_protocol, with_a_search_by_period, with_hashed_references, with_octo_and_approvals,
        without_lookups]
    sqlite [without_parking_it_books_twice, without_adoption_it_books_twice]
);

async fn with_our_protocol(case: &Case) {
    assert_eq!(drill(case, Protocol::Own, None).await, Verdict::default());
}

async fn with_a_search_by_period(case: &Case) {
    assert_eq!(drill(case, Protocol::ByPeriod, None).await, Verdict::default());
}

async fn with_hashed_references(case: &Case) {
    assert_eq!(drill(case, Protocol::Hashed, None).await, Verdict::default());
}

async fn with_octo_and_approvals(case: &Case) {
    assert_eq!(drill(case, Protocol::Octo, None).await, Verdict::default());
}

async fn without_lookups(case: &Case) {
    assert_eq!(drill(case, Protocol::WithoutLookups, None).await, Verdict::default());
}

async fn without_parking_it_books_twice(case: &Case) {
    let verdict = drill(case, Protocol::Own, Some("park")).await;
    assert!(!verdict.second_bookings.is_empty(), "{verdict:?}");
}

async fn without_adoption_it_books_twice(case: &Case) {
    let verdict = drill(case, Protocol::Own, Some("adopt")).await;
    assert!(!verdict.second_bookings.is_empty() && !verdict.orphans.is_empty(), "{verdict:?}");
}

/// The operator leaves out each command that has the `skipped` word.
async fn drill(case: &Case, protocol: Protocol, skipped: Option<&'static str>) -> Verdict {
    let system = System::start(protocol).await;
    let mut terminal = Terminal::new(case, &system, skipped);
    let tokens = [terminal.create_token(0).await, terminal.create_token(1).await];
    let mut callers = Callers { service: terminal.start_server().await, tokens };
    let mut orders = day::plan(&system);
    together(orders.iter_mut().map(|order| day::before_backup(order, &callers, &system))).await;
    let (erased, guest) = (day::book_for_operator(&callers, &system).await, day::ERASED_GUEST);
    terminal.back_up().await;
    Operator { terminal: &terminal, staff: system.staff() }.cancel_and_erase(&erased, guest).await;
    together(orders.iter_mut().map(|order| day::after_backup(order, &callers, &system))).await;
    callers.service.kill_9();
    system.state().faults.clear();

    terminal.restore().await;
    terminal.release_keys_of(day::RELEASED_GUEST).await;
    terminal.expire_keys().await;
    let operator = Operator { terminal: &terminal, staff: system.staff() };
    callers.tokens[1] = operator.park_and_replace_second_token().await;
    let mut notices = operator.adopt_and_settle(&callers::records(&orders)).await;
    notices.moved = operator.refresh().await;
    operator.check_unanswered_keys(&callers::records(&orders), &mut notices).await;
    callers.service = terminal.start_server().await;
    // The release job is faster than people are.
    eventually("the restored leases are taken over", async || {
        (!terminal.has_keys_in_progress().await).then_some(())
    })
    .await;
    if !system.staff().has_lookups() {
        callers.leave_forgotten_orders_to(&system.staff(), &mut orders).await;
    }
    callers.repair_and_resume(&mut orders, &notices).await;

    if !notices.held.is_empty() {
        system.decide_pending_bookings();
        let notices = operator.adopt_and_settle(&callers::records(&orders)).await;
        callers.repair_and_resume(&mut orders, &notices).await;
    }
    operator.cancel_and_erase(&erased, guest).await;
    let differences = operator.compare().await;
    let verdict = verdict::judge(&orders, &callers, &system, differences).await;
    eprintln!("{} orders: {verdict:?}", orders.len());
    callers.service.kill_9();
    terminal.remove_restored_database().await;
    verdict
}
