//! The tables `webhook` and `webhook_event`: who is told about the keys of an account, and what it is told.
//!
//! A trigger writes the events, in the commit that settles a key (see the migration that makes the tables). Nothing here does.

use sea_orm::{FromQueryResult, Value};

use crate::database::batch::{ABSENT, BatchSql, Kind, WriteBatches as _};
use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};

/// How long the secret before the last rotation still signs, too.
const OLD_SECRET_MS: i64 = 86_400_000;

/// Times are milliseconds since the Unix epoch, by the database's clock.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct Webhook {
    pub id: i64,
    pub account: String,
    pub url: String,
    /// `whsec_` and base64.
    pub secret: String,
    /// The secret before the last rotation, as long as it is valid.
    pub old_secret: Option<String>,
    /// 1 if the name in `url` may lead to a private address.
    pub allows_private: i64,
    pub created_at_ms: i64,
    /// Its receiver answered 410. No events are written for it.
    pub disabled_at_ms: Option<i64>,
    /// Events that wait.
    pub waiting: i64,
}

/// An event for one webhook.
#[derive(Debug, Clone, PartialEq, Eq, FromQueryResult)]
pub struct Event {
    pub id: i64,
    pub webhook_id: i64,
    pub account: String,
    /// Such as `reservation.confirmed`.
    pub event_type: String,
    /// The operationId of the request.
    pub operation: String,
    pub reservation_id: String,
    /// The reference of the key.
    pub key_id: String,
    pub client_reference: Option<String>,
    pub created_at_ms: i64,
    pub attempts: i64,
    /// `None`: delivered, or given up.
    pub next_attempt_at_ms: Option<i64>,
    pub delivered_at_ms: Option<i64>,
    pub last_answer: Option<String>,
    pub now_ms: i64,
}

/// What became of an attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    Delivered,
    Again { in_ms: i64 },
    GiveUp,
}

/// Which events to list, newest first.
#[derive(Debug, Clone, Default)]
pub struct EventFilter {
    pub webhook_id: Option<i64>,
    pub undelivered: bool,
    /// Only events with a smaller id.
    pub before: Option<i64>,
    pub limit: u64,
}

/// Which events to send again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Again {
    One { id: i64 },
    Since { webhook_id: i64, ms_ago: i64 },
}

macro_rules! statements {
    ($($name:ident = $label:literal, $template:expr;)*) => {
        $(statement!($name = $label, "{}", $template);)*
    };
}

const EVENT: &str = "event.id, webhook_id, account, event_type, operation, reservation_id, key_id, client_reference, event.created_at_ms, attempts, \
     next_attempt_at_ms, delivered_at_ms, last_answer, {now} AS now_ms";

statements! {
    CREATE = "create webhook",
        "INSERT INTO webhook (account, url, secret, allows_private, created_at_ms) VALUES ($1, $2, $3, $4, {now}) RETURNING id";
    LIST = "list webhooks",
        "SELECT id, account, url, secret, CASE WHEN old_secret_until_ms > {now} THEN old_secret END AS old_secret, allows_private, \
         created_at_ms, disabled_at_ms, (SELECT count(*) FROM webhook_event WHERE webhook_id = webhook.id AND next_attempt_at_ms IS NOT NULL) \
         AS waiting FROM webhook ORDER BY id";
    DUE = "find due webhooks",
        "SELECT id, account, url, secret, CASE WHEN old_secret_until_ms > {now} THEN old_secret END AS old_secret, allows_private, \
         created_at_ms, disabled_at_ms, CAST(1 AS bigint) AS waiting FROM webhook \
         WHERE disabled_at_ms IS NULL AND (paused_until_ms IS NULL OR paused_until_ms <= {now}) \
         AND EXISTS (SELECT 1 FROM webhook_event WHERE webhook_id = webhook.id AND next_attempt_at_ms <= {now})";
    TEST = "test webhook",
        "SELECT CAST(0 AS bigint) AS id, $1 AS webhook_id, $2 AS account, 'webhook.test' AS event_type, 'test' AS operation, \
         $3 AS reservation_id, $3 AS key_id, CAST(NULL AS text) AS client_reference, {now} AS created_at_ms, CAST(1 AS bigint) AS attempts, \
         CAST(NULL AS bigint) AS next_attempt_at_ms, CAST(NULL AS bigint) AS delivered_at_ms, CAST(NULL AS text) AS last_answer, \
         {now} AS now_ms";
    ROTATE = "rotate secret",
        "UPDATE webhook SET old_secret = secret, old_secret_until_ms = {now} + $3, secret = $2 WHERE id = $1";
    ENABLE = "enable webhook", "UPDATE webhook SET disabled_at_ms = NULL, paused_until_ms = NULL WHERE id = $1";
    DISABLE = "disable webhook", "UPDATE webhook SET disabled_at_ms = {now} WHERE id = $1 AND disabled_at_ms IS NULL";
    GIVE_UP = "give up events",
        &in_order("webhook_id = $1 AND next_attempt_at_ms IS NOT NULL", "UPDATE webhook_event SET next_attempt_at_ms = NULL");
    PAUSE = "pause webhook", "UPDATE webhook SET paused_until_ms = {now} + $2 WHERE id = $1";
    DELETE_EVENTS = "delete events", &in_order("webhook_id = $1", "DELETE FROM webhook_event");
    DELETE = "delete webhook", "DELETE FROM webhook WHERE id = $1";
    // An event waits until all earlier ones of its reservation are delivered or given up. MATERIALIZED: as for the sweeps of keys.
    TAKE = "take events",
        "WITH due AS MATERIALIZED (SELECT id FROM webhook_event AS later WHERE webhook_id = $1 AND next_attempt_at_ms <= {now} \
         AND NOT EXISTS (SELECT 1 FROM webhook_event AS earlier WHERE earlier.webhook_id = $1 \
         AND earlier.reservation_id{by_bytes} = later.reservation_id{by_bytes} AND earlier.id < later.id AND earlier.next_attempt_at_ms IS NOT NULL) \
         ORDER BY next_attempt_at_ms LIMIT $2 {skip_locked}) \
         UPDATE webhook_event SET attempts = attempts + 1, next_attempt_at_ms = {now} + $3 \
         WHERE id IN (SELECT id FROM due) AND next_attempt_at_ms <= {now} \
         RETURNING id, webhook_id, '' AS account, event_type, operation, reservation_id, key_id, client_reference, created_at_ms, attempts, \
         next_attempt_at_ms, delivered_at_ms, last_answer, {now} AS now_ms";
    SEND_ONE = "send event again",
        "UPDATE webhook_event SET attempts = 0, next_attempt_at_ms = {now}, delivered_at_ms = NULL WHERE id = $1 \
         AND webhook_id IN (SELECT id FROM webhook WHERE disabled_at_ms IS NULL)";
    SEND_SINCE = "send events again",
        &in_order(
            "webhook_id = $1 AND created_at_ms >= {now} - $2 AND webhook_id IN (SELECT id FROM webhook WHERE disabled_at_ms IS NULL)",
            "UPDATE webhook_event SET attempts = 0, next_attempt_at_ms = {now}, delivered_at_ms = NULL",
        );
    // A key that is settled while its webhook is switched off or deleted may leave an event that nobody sends.
    OLDEST = "oldest waiting event",
        "SELECT {now} - created_at_ms AS age_ms FROM webhook_event WHERE next_attempt_at_ms IS NOT NULL \
         AND webhook_id IN (SELECT id FROM webhook WHERE disabled_at_ms IS NULL) ORDER BY id LIMIT 1";
    // The oldest rows come first, so this never reads more than it may delete.
    DELETE_OLD = "delete old events",
        "DELETE FROM webhook_event WHERE id IN (SELECT id FROM (SELECT id, created_at_ms FROM webhook_event ORDER BY id LIMIT $2) AS oldest \
         WHERE created_at_ms < {now} - $1)";
}

/// Changes several events and locks them in the order of their ids. Otherwise two such statements could wait for each other.
fn in_order(which: &str, change: &str) -> String {
    format!(
        "WITH locked AS MATERIALIZED (SELECT id FROM webhook_event WHERE {which} ORDER BY id {{for_update}}) \
         {change} WHERE id IN (SELECT id FROM locked)"
    )
}

impl Event {
    /// For a person.
    #[must_use]
    pub const fn state(&self) -> &'static str {
        match (self.next_attempt_at_ms, self.delivered_at_ms) {
            (Some(_), _) => "waiting",
            (None, Some(_)) => "delivered",
            (None, None) => "given up",
        }
    }

    /// The `webhook-id`, the same for every attempt. The time is part of it, because a restored database counts on from an old number.
    #[must_use]
    pub fn message_id(&self) -> String {
        format!("msg_{}_{}", self.created_at_ms, self.id)
    }
}

/// Makes a webhook. It gets an event for every key that is settled after this commit.
///
/// # Errors
/// [`StoreError`]
pub async fn create(db: &Database, account: &str, url: &str, secret: &str, allows_private: bool) -> Result<i64, StoreError> {
    let rows = db.write(&CREATE, vec![account.into(), url.into(), secret.into(), i64::from(allows_private).into()]).await?;
    Ok(rows.first().ok_or_else(StoreError::timed_out)?.try_get("", "id")?)
}

/// Returns an event that only tests the webhook. It is not stored.
///
/// # Errors
/// [`StoreError`]
pub async fn test_event(db: &Database, webhook: &Webhook) -> Result<Event, StoreError> {
    let nothing = uuid::Uuid::nil().to_string();
    let values = vec![webhook.id.into(), webhook.account.clone().into(), nothing.into()];
    read(db, &TEST, values).await?.pop().ok_or_else(StoreError::timed_out)
}

/// Returns all webhooks, oldest first.
///
/// # Errors
/// [`StoreError`]
pub async fn all(db: &Database) -> Result<Vec<Webhook>, StoreError> {
    read(db, &LIST, vec![]).await
}

/// Returns the webhooks that may be called and have events to send.
///
/// # Errors
/// [`StoreError`]
pub async fn due(db: &Database) -> Result<Vec<Webhook>, StoreError> {
    read(db, &DUE, vec![]).await
}

async fn read<T: FromQueryResult>(db: &Database, sql: &Sql, values: Vec<Value>) -> Result<Vec<T>, StoreError> {
    Ok(db.read(sql, values).await?.iter().map(|row| T::from_query_result(row, "")).collect::<Result<_, _>>()?)
}

/// Gives the webhook a new secret. The old one signs as well for another day. Returns false if there is no such webhook.
///
/// # Errors
/// [`StoreError`]
pub async fn rotate(db: &Database, id: i64, secret: &str) -> Result<bool, StoreError> {
    Ok(db.execute(&ROTATE, vec![id.into(), secret.into(), OLD_SECRET_MS.into()]).await? > 0)
}

/// Switches the webhook on again. Returns false if there is no such webhook.
///
/// # Errors
/// [`StoreError`]
pub async fn enable(db: &Database, id: i64) -> Result<bool, StoreError> {
    Ok(db.execute(&ENABLE, vec![id.into()]).await? > 0)
}

/// Switches the webhook off, and gives up what waits.
///
/// # Errors
/// [`StoreError`]
pub async fn disable(db: &Database, id: i64) -> Result<(), StoreError> {
    let tx = db.begin().await?;
    tx.execute(&DISABLE, vec![id.into()]).await?;
    tx.execute(&GIVE_UP, vec![id.into()]).await?;
    tx.commit().await
}

/// Sends nothing to the webhook for a while.
///
/// # Errors
/// [`StoreError`]
pub async fn pause(db: &Database, id: i64, ms: i64) -> Result<(), StoreError> {
    db.execute(&PAUSE, vec![id.into(), ms.into()]).await.map(|_| ())
}

/// Deletes the webhook and its events. Returns false if there is no such webhook.
///
/// These are two commits: on PostgreSQL no key can be settled during the first, and there may be many events. After a crash in between, they are
/// deleted when they are old.
///
/// # Errors
/// [`StoreError`]
pub async fn delete(db: &Database, id: i64) -> Result<bool, StoreError> {
    let deleted = db.execute(&DELETE, vec![id.into()]).await? > 0;
    db.execute(&DELETE_EVENTS, vec![id.into()]).await?;
    Ok(deleted)
}

/// Takes at most `limit` events of a webhook that are due. If nobody notes an answer within `hold_ms`, they come up again.
///
/// # Errors
/// [`StoreError`]: they may have been taken.
pub async fn take(db: &Database, webhook_id: i64, limit: usize, hold_ms: i64) -> Result<Vec<Event>, StoreError> {
    let limit = i64::try_from(limit).unwrap_or(i64::MAX);
    let rows = db.write(&TAKE, vec![webhook_id.into(), limit.into(), hold_ms.into()]).await?;
    Ok(rows.iter().map(|row| Event::from_query_result(row, "")).collect::<Result<_, _>>()?)
}

/// Notes the answers to attempts, all in one commit. An event that was taken, sent again or given up meanwhile stays as it is, but one that was given up
/// may still turn out to be delivered.
///
/// # Errors
/// [`StoreError`]: the events come up again.
pub async fn answered(db: &Database, answers: &[(Event, String, Next)]) -> Result<(), StoreError> {
    let values = |(event, answer, next): &(Event, String, Next)| -> [Value; 6] {
        let (pause_ms, delivered) = match next {
            Next::Delivered => (ABSENT, 1),
            Next::Again { in_ms } => (*in_ms, 0),
            Next::GiveUp => (ABSENT, 0),
        };
        let held_until_ms = event.next_attempt_at_ms.unwrap_or(ABSENT);
        [event.id.into(), event.attempts.into(), held_until_ms.into(), answer.clone().into(), pause_ms.into(), i64::from(delivered).into()]
    };
    // Sorted, as `in_order` locks them.
    let mut answers: Vec<_> = answers.iter().collect();
    answers.sort_by_key(|(event, ..)| event.id);
    db.write_batches(vec![ANSWERED.batch(db.backend(), answers.into_iter().map(values).collect())]).await.map(|_| ())
}

// After an event is sent again, its attempts are counted anew. So their number does not tell them apart, but the end of the hold does.
statement!(ANSWERED as BatchSql<6>, {
    let columns = [
        ("event_id", Kind::Number),
        ("attempt", Kind::Number),
        ("held_until_ms", Kind::Number),
        ("answer", Kind::Text),
        ("pause_ms", Kind::Number),
        ("is_delivered", Kind::Number),
    ];
    let update = format!(
        " UPDATE webhook_event SET last_answer = answer, next_attempt_at_ms = {{now}} + NULLIF(pause_ms, {ABSENT}), \
         delivered_at_ms = CASE WHEN is_delivered = 1 THEN {{now}} ELSE delivered_at_ms END \
         FROM batch WHERE id = event_id AND attempts = attempt \
         AND (next_attempt_at_ms = held_until_ms OR (next_attempt_at_ms IS NULL AND is_delivered = 1))"
    );
    BatchSql::new("note answers", columns, &update, &update)
});

/// Lists events of all accounts.
///
/// # Errors
/// [`StoreError`]
pub async fn events(db: &Database, filter: &EventFilter) -> Result<Vec<Event>, StoreError> {
    let webhook = filter.webhook_id.map_or_else(|| "1 = 1".to_owned(), |id| format!("webhook_id = {id}"));
    let undelivered = if filter.undelivered { "delivered_at_ms IS NULL" } else { "1 = 1" };
    let sql = format!(
        "SELECT {EVENT} FROM webhook_event AS event JOIN webhook ON webhook.id = webhook_id \
         WHERE event.id < $1 AND {webhook} AND {undelivered} ORDER BY event.id DESC LIMIT $2"
    );
    let limit = i64::try_from(filter.limit).unwrap_or(i64::MAX);
    read(db, &Sql::new("list events", &sql), vec![filter.before.unwrap_or(i64::MAX).into(), limit.into()]).await
}

/// Makes events due again, also delivered ones, and returns their number. A webhook that is switched off gets none.
///
/// # Errors
/// [`StoreError`]
pub async fn send_again(db: &Database, which: Again) -> Result<u64, StoreError> {
    match which {
        Again::One { id } => db.execute(&SEND_ONE, vec![id.into()]).await,
        Again::Since { webhook_id, ms_ago } => db.execute(&SEND_SINCE, vec![webhook_id.into(), ms_ago.into()]).await,
    }
}

/// Returns the age of the oldest event that waits.
///
/// # Errors
/// [`StoreError`]
pub async fn oldest_waiting_ms(db: &Database) -> Result<Option<i64>, StoreError> {
    Ok(db.read(&OLDEST, vec![]).await?.first().map(|row| row.try_get("", "age_ms")).transpose()?)
}

/// Deletes at most `limit` events that are older than `keep_ms`, and returns their number.
///
/// # Errors
/// [`StoreError`]
pub async fn delete_old(db: &Database, keep_ms: i64, limit: u64) -> Result<u64, StoreError> {
    db.execute(&DELETE_OLD, vec![keep_ms.into(), i64::try_from(limit).unwrap_or(i64::MAX).into()]).await
}
