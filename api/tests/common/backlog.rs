//! SQL that inserts many expired keys, with the same columns as keys completed by real requests.
//! Creating them through the API would take minutes.

/// `{digest}`, `{reference}` and `{bytes}` stand for expressions that differ between the databases.
const EXPIRED: &str = "INSERT INTO idempotency_key (digest, account, operation, \
     fingerprint_version, fingerprint, request, reservation_id, reference, state, attempt, \
     lease_token, answer_status, answer_content_type, answer_location, answer_etag, answer_body, \
     created_at_ms, completed_at_ms, expires_at_ms) SELECT {digest}, 'local', 'createReservation', \
     1, {digest}, {bytes}, {reference}, {reference}, 'completed', 1, {reference}, 201, \
     'application/json', '/reservations/' || {reference}, '\"1\"', {bytes}, 1000, 2000, 3000 + n \
     FROM number";
const BODY: &str = "'{\"id\":\"01a23500-6027-72cd-a98e-07770609ce4f\",\"status\":\"confirmed\",\"item_code\":\"ROOM-101\",\"quantity\":1,\
     \"reserved_by\":\"taro\",\"starts_at\":null,\"ends_at\":null,\"note\":null,\"booking_id\":\"BK-8e03978e\"}'";

/// Counts the expired keys, whose expiry times are consecutive and which are deleted in that order.
/// It reads two index entries: a query that counts them one by one slows down what the benchmark
/// measures.
pub const COUNT: &str = "SELECT coalesce((SELECT max(expires_at_ms) FROM idempotency_key \
     WHERE expires_at_ms < 1000000000000) - (SELECT min(expires_at_ms) FROM idempotency_key \
     WHERE expires_at_ms < 1000000000000) + 1, 0) AS n";

/// Adds a trigger that records in the table `batch` how many keys each statement deletes
/// (PostgreSQL).
pub const WATCH: &str = "CREATE TABLE batch (n bigint NOT NULL); CREATE FUNCTION note_batch() \
     RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO batch SELECT count(*) \
     FROM gone; RETURN NULL; END'; CREATE TRIGGER note_batch AFTER DELETE ON idempotency_key \
     REFERENCING OLD TABLE AS gone FOR EACH STATEMENT EXECUTE FUNCTION note_batch();";

pub fn expired_keys(postgres: bool, rows: usize) -> String {
    let (numbers, digest, reference, bytes) = if postgres {
        let numbers = format!("WITH number AS (SELECT n FROM generate_series(1, {rows}) AS n)");
        (
            numbers,
            "sha256(n::text::bytea)",
            "lpad(n::text, 36, '0')",
            format!("convert_to({BODY}, 'UTF8')"),
        )
    } else {
        let numbers = format!(
            "WITH RECURSIVE number(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM number \
             WHERE n < {rows})"
        );
        (numbers, "randomblob(32)", "printf('%036d', n)", format!("CAST({BODY} AS BLOB)"))
    };
    let insert = EXPIRED
        .replace("{digest}", digest)
        .replace("{reference}", reference)
        .replace("{bytes}", &bytes);
    let (into, select) = insert.split_once(" SELECT ").unwrap_or((&insert, ""));
    format!("{into} {numbers} SELECT {select}")
}
