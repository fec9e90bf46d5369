//! Opens a pool, and says how its sessions work.

use migration::session::{Sessions, SettingScope, safety_sql};
use sea_orm::DatabaseConnection;
use sea_orm::sqlx::{AssertSqlSafe, Connection as _, Executor as _};
use tokio::time::timeout;

use super::idle::PING_IF_IDLE_FOR;
use super::outdated::LostSessionTracker;
use super::session::PING_TIMEOUT;
use super::{ConnectError, DatabaseSettings};

/// Settings of every session of PostgreSQL, beside those of [`safety_sql`].
///
/// The first two are for machines that vanish while they hold a row: their transaction ends after
/// ten seconds, and whoever needs the row gives up earlier and tries again, instead of keeping a
/// connection.
///
/// The others tell the planner that every statement finds its rows by an index. On a new, small
/// table it would prefer to read all of it, and a prepared statement keeps that plan while the
/// table grows. A bitmap scan has no order, so a list would read and sort a whole account for one
/// page. It would also plan each batch anew, which takes as long as running it.
/// Where no index fits, as for a list of all tokens, these settings make a plan look so expensive
/// that PostgreSQL would compile it to machine code first, which takes up to a second. So the
/// compiler (`jit`) is off. So are parallel workers: such a plan does not know that a batch is
/// small, and starting them takes ten times as long as reading it.
const SESSION_SETTINGS: [(&str, &str); 9] = [
    ("idle_in_transaction_session_timeout", "'10s'"),
    ("lock_timeout", "'5s'"),
    ("enable_seqscan", "off"),
    ("enable_bitmapscan", "off"),
    ("enable_hashjoin", "off"),
    ("enable_mergejoin", "off"),
    ("plan_cache_mode", "force_generic_plan"),
    ("jit", "off"),
    ("max_parallel_workers_per_gather", "0"),
];

/// Settings that leave the planner only the index that has the order of an `ORDER BY`.
pub(super) const INDEX_ORDER_SQL: &str =
    "SET LOCAL enable_sort = off; SET LOCAL enable_incremental_sort = off;";

/// The server looks after connections that carry nothing. So it ends the sessions of a machine that
/// vanished, and nothing in between forgets a connection because it is quiet.
const KEEPALIVE: [(&str, &str); 4] = [
    ("tcp_keepalives_idle", "10"),
    ("tcp_keepalives_interval", "5"),
    ("tcp_keepalives_count", "3"),
    ("tcp_user_timeout", "'25s'"),
];

fn set_statements(how: &str, settings: &[(&str, &str)]) -> String {
    settings.iter().map(|(name, value)| format!("{how} {name} = {value};")).collect()
}

/// What a transaction begins with. In a shared session it must not touch the settings of other
/// clients, and it drops all prepared statements:
/// sqlx uses the same names in every connection, so they would clash.
pub(super) fn transaction_setup_sql(sessions: Sessions) -> String {
    match sessions {
        Sessions::Own => String::new(),
        Sessions::Shared => {
            let safety = safety_sql(SettingScope::Transaction);
            format!("{safety}DEALLOCATE ALL;{}", set_statements("SET LOCAL", &SESSION_SETTINGS))
        }
    }
}

pub(super) async fn pool(
    settings: &DatabaseSettings,
    outdated: &LostSessionTracker,
) -> Result<DatabaseConnection, ConnectError> {
    let mut options = migration::connect::options(&settings.url)?;
    options.max_connections(settings.pool);
    if settings.url.starts_with("sqlite:") {
        options.test_before_acquire_if_idle_for(PING_IF_IDLE_FOR);
    } else {
        options.test_before_acquire(false);
    }
    if Sessions::of(&settings.url) == Sessions::Own {
        options.map_sqlx_postgres_pool_opts(|pool| {
            pool.after_connect(|session, _| {
                let settings = safety_sql(SettingScope::Session)
                    + &set_statements("SET", &SESSION_SETTINGS)
                    + &set_statements("SET", &KEEPALIVE);
                Box::pin(async move { session.execute(AssertSqlSafe(settings)).await.map(|_| ()) })
            })
        });
    }
    let outdated = outdated.clone();
    options.map_sqlx_postgres_before_acquire(move |connection, session| {
        let outdated = outdated.clone();
        Box::pin(async move {
            if outdated.predates_last_loss(session.age) {
                return Ok(false);
            }
            if session.idle_for < PING_IF_IDLE_FOR {
                return Ok(true);
            }
            let pong = timeout(PING_TIMEOUT, connection.ping()).await;
            if pong.is_err() {
                outdated.record_loss();
            }
            Ok(matches!(pong, Ok(Ok(()))))
        })
    });
    migration::connect::open(options, settings.acquire_timeout).await
}
