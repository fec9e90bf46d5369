//! Other users of the machine and other roles of the database do not get guests' data.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;

use super::postgres_urls::private_server;
use super::released_databases::load;
use crate::common::database::Database;
use crate::support::pgbouncer::PgBouncer;
use crate::support::prelude::*;

tests!(sqlite [
    only_the_owner_may_read_new_files,
    an_existing_database_keeps_its_mode,
] postgres [
    the_roles_of_a_public_api_lose_their_rights,
    the_statistics_have_no_personal_data,
    a_column_that_a_users_object_needs_is_skipped,
]);

/// Starts a server with its sandbox on the database `own/r.db`, and books.
async fn book_in_the_sandbox(case: &Case) -> Service {
    let api = case.program("api").set("DATABASE_URL", "sqlite://own/r.db?mode=rwc");
    let api = api.set("SANDBOX_LISTEN", format!("127.0.0.1:{}", free_port()));
    let service = api.wrapped_by(r#"umask 022; exec "$@""#).start().await;
    let booking = service.post(&case.key(), &case.body()).unchecked().await;
    assert_eq!(booking.status, 201, "{booking:?}");
    service
}

/// The mode of each file, in octal digits.
fn modes(folder: &Path) -> BTreeMap<String, String> {
    let files = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
    let mode = |file: &Path| format!("{:o}", file.metadata().unwrap().permissions().mode() & 0o777);
    files.map(|file| (file.file_name().display().to_string(), mode(&file.path()))).collect()
}

async fn only_the_owner_may_read_new_files(case: &Case) {
    let folder = case.folder().join("own");
    let service = book_in_the_sandbox(case).await;
    let found = modes(&folder);
    assert!(found.len() == 4 && found.values().all(|mode| mode == "600"), "{found:?}");

    service.kill_9();
    std::fs::remove_dir_all(&folder).unwrap();
    std::fs::create_dir(&folder).unwrap();
    symlink("elsewhere.db", folder.join("r.db")).unwrap();
    let _service = book_in_the_sandbox(case).await;
    assert_eq!(modes(&folder)["elsewhere.db"], "600");
}

/// A group may read it, for example for backups.
async fn an_existing_database_keeps_its_mode(case: &Case) {
    let folder = case.folder().join("own");
    std::fs::create_dir(&folder).unwrap();
    File::create(folder.join("r.db"))
        .unwrap()
        .set_permissions(Permissions::from_mode(0o640))
        .unwrap();
    let _service = book_in_the_sandbox(case).await;
    let found = modes(&folder);
    assert_eq!(["r.db", "r.db-wal", "r.db-shm"].map(|name| &found[name]), ["640"; 3]);
}

/// The roles have fixed names, so the test needs a server of its own.
async fn the_roles_of_a_public_api_lose_their_rights(case: &Case) {
    const HOSTED: &str = "ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated; \
         ALTER DEFAULT PRIVILEGES GRANT ALL ON SEQUENCES TO anon, authenticated; \
         CREATE TABLE of_the_shop (id serial)";
    const GRANTED: &str = "SELECT string_agg(DISTINCT relname::text, ' ') FROM pg_class, \
         aclexplode(relacl) WHERE grantee IN ('anon'::regrole, 'authenticated'::regrole)";
    let (upstream, (server, _, _folder)) = (case.upstream().await, private_server().await);
    server.start().await;
    let create = || Database::create_on(format!("postgres://postgres@{}", server.address()));
    let (new, old) = (create().await, create().await);
    new.execute("CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE app LOGIN").await;
    new.execute(HOSTED).await;
    old.execute(HOSTED).await;
    old.execute(include_str!("../released/0.16.0.postgres.sql")).await;
    let pooler = PgBouncer::start(new.server(), "transaction", 2).await;
    let shared = pooler.url(old.name(), "&statement-cache-capacity=0");
    // The service's own role works through PUBLIC.
    new.execute("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO PUBLIC").await;
    for (db, url) in [(&new, new.url(None)), (&old, shared)] {
        let migrate = case.program("migration").set("DATABASE_URL", url).arguments(["up"]);
        migrate.run().await.expect_success();
        let granted: String = db.rows(GRANTED).await[0].try_get_by_index(0).unwrap();
        assert_eq!(granted, "of_the_shop of_the_shop_id_seq", "add new tables to own_tables.rs");
    }
    assert!(old.try_rows("SELECT set_config('role', 'anon', false)").await.is_ok());
    assert!(old.try_rows("TABLE reservation").await.is_err());

    let as_app = new.url(None).replace("//postgres@", "//app@");
    let service = case.api(&upstream).set("DATABASE_URL", as_app).start().await;
    service.post(&case.key(), &case.body()).await.expect_created();
}

/// Returns the columns whose statistics show the name, the note or the address of the guest in the
/// stored databases.
async fn columns_that_show_the_guest(case: &Case) -> Vec<String> {
    let columns = "SELECT DISTINCT attname::text AS name FROM pg_stats, \
         unnest(ARRAY['花子', 'quiet', 'hanako@']) AS word, \
         concat(most_common_vals, histogram_bounds) AS samples WHERE schemaname = 'public' \
         AND (strpos(samples, word) > 0 \
         OR strpos(samples, encode(convert_to(word, 'UTF8'), 'hex')) > 0) ORDER BY 1";
    case.database.texts(columns).await
}

async fn load_and_analyze(case: &Case) {
    load(case, "0.16.0").await;
    let fill_the_other_columns = "UPDATE idempotency_key SET unchecked_refusal = '花子'; \
         INSERT INTO failed_cancellation SELECT id, 1, 1, 'refused', reserved_by FROM reservation; \
         INSERT INTO idempotency_key SELECT (jsonb_populate_record(change, jsonb_build_object( \
         'digest', sha256(digest), 'reference', gen_random_uuid()))).* \
         FROM idempotency_key AS change WHERE change_to IS NOT NULL; ANALYZE";
    case.database.execute(fill_the_other_columns).await;
    assert_eq!(columns_that_show_the_guest(case).await.len(), 8);
}

async fn the_statistics_have_no_personal_data(case: &Case) {
    load_and_analyze(case).await;
    case.database.execute("CREATE INDEX by_name ON reservation (reserved_by)").await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    assert_eq!(columns_that_show_the_guest(case).await, [""; 0]);
    case.database.execute("ANALYZE").await;
    assert_eq!(columns_that_show_the_guest(case).await, [""; 0]);
}

async fn a_column_that_a_users_object_needs_is_skipped(case: &Case) {
    const INDEX_FILE: &str = "SELECT pg_relation_filenode('by_length')::bigint AS n";
    load_and_analyze(case).await;
    let db = &case.database;
    db.execute(
        "CREATE VIEW guests AS SELECT reserved_by FROM reservation; \
         CREATE INDEX by_length ON reservation (length(note)); \
         CREATE TABLE archive (entry failed_cancellation)",
    )
    .await;
    let index_file = db.number(INDEX_FILE).await;
    case.program("migration").arguments(["up"]).run().await.expect_success();
    assert_eq!(columns_that_show_the_guest(case).await, ["detail", "note", "reserved_by"]);
    assert_eq!(db.number(INDEX_FILE).await, index_file, "a build would stop all bookings");

    // As the manual says, `ANALYZE` still replaces the statistics of these columns.
    let erase = "UPDATE reservation SET reserved_by = '(erased)', note = NULL; \
         UPDATE failed_cancellation SET detail = NULL; ANALYZE";
    db.execute(erase).await;
    assert_eq!(columns_that_show_the_guest(case).await, [""; 0]);
}
