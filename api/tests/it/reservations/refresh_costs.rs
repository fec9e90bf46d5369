//! The lookups and the reads of a run of the refresh job follow its budget, and neither the number
//! of open reservations nor that of the servers.
//!
//! `REFRESH_OPEN=1000000 MINUTES=20` compares whole runs beside 100 and beside so many
//! reservations, and `--nocapture` prints the counts. Without it, most of the budget is spent.

use crate::common::aged::{FUTURE_MS, id};
use crate::support::prelude::*;

tests!(postgres[two_servers_share_one_budget_and_read_one_batch]);

const BUDGET: usize = 300;
/// A run finds the end of a batch of 2,000 reservations, and then reads it.
const BATCH_READS: i64 = 4000;

async fn two_servers_share_one_budget_and_read_one_batch(case: &Case) {
    let (sizes, budget) = match std::env::var("REFRESH_OPEN") {
        Ok(open) => ([100, open.parse().expect("a number")], BUDGET),
        Err(_) => ([2, 20_000], 3),
    };
    for open in sizes {
        let case = Case::new(case.engine).await;
        let (lookups, read) = measure(&case, open, budget).await;
        assert_eq!(lookups, open.min(budget));
        assert!(read < BATCH_READS + 10 * lookups as i64 + 100, "{read} reservations");
        case.database.remove().await;
    }
}

/// Returns the lookups of one run, and the reservations that it reads.
async fn measure(case: &Case, open: usize, budget: usize) -> (usize, i64) {
    let upstream = case.upstream().await;
    let never = "0 0 0 29 2 *";
    // The row keeps every run from beginning, and its trigger every run after the first.
    let hold_back = format!(
        "INSERT INTO refresh_run VALUES (1, NULL, 0, NULL, 'test', {FUTURE_MS}); \
         CREATE FUNCTION one_run() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
         IF new.lookups = 0 THEN new.lookups = {}; END IF; \
         IF new.lease_until_ms = 0 THEN new.lease_until_ms = {FUTURE_MS}; END IF; \
         RETURN new; END $$; \
         CREATE TRIGGER one_run BEFORE UPDATE ON refresh_run FOR EACH ROW EXECUTE FUNCTION one_run()",
        BUDGET - budget
    );
    case.database.execute(&hold_back).await;
    let server = async || {
        let setup = case.api(&upstream).set("REFRESH_SCHEDULE", "* * * * * *");
        setup.set("RELEASE_SCHEDULE", never).set("CLEANUP_SCHEDULE", never).start().await
    };
    let servers = [server().await, server().await];
    case.database.stop_autovacuum().await;
    case.database.add_open_reservations(0..open).await;
    case.database.execute("VACUUM ANALYZE reservation").await;
    let port = upstream.url().rsplit(':').next().unwrap().parse().unwrap();
    for number in open.saturating_sub(budget)..open {
        let booking = json!({"reference": id(number), "item_code": "ROOM-101", "quantity": 1});
        servers[0].request("POST", "/bookings").json(&booking).via_port(port).unchecked().await;
        upstream.edit(&id(number), |booking| booking.booking_id = format!("OLD-{number}"));
    }

    let before = case.database.rows_read_by_table().await;
    case.database.execute("UPDATE refresh_run SET lease_until_ms = 1").await;
    let lookups = || upstream.requests("GET").len();
    for made in 1..=open.min(budget) {
        eventually("the next lookup", async || (lookups() >= made).then_some(())).await;
    }
    let ended = "SELECT count(*) AS n FROM job_run WHERE job = 'refresh-reservations'";
    eventually("the run ends", async || (case.database.number(ended).await == 1).then_some(()))
        .await;
    servers.iter().for_each(Service::kill_9);
    let mut read = case.database.rows_read_by_table().await;
    read.iter_mut().for_each(|(table, rows)| *rows -= before[table]);
    read.retain(|_, rows| *rows > 0);
    eprintln!("{open} open reservations: {} lookups, rows read: {read:?}", lookups());
    assert_eq!(case.database.number("SELECT count(*) AS n FROM refresh_finding").await, 0);
    (lookups(), read["reservation"])
}
