//! A database that is migrated once per run. Copying it is far cheaper than migrating anew.

use std::path::Path;

use tokio::sync::OnceCell;

use super::Engine;
use crate::common::database::{Database, SQLITE_FILE};
use crate::common::process::{binary, command_without_settings};

/// Creates a migrated database: a file in the folder, or a database on the server of the run.
pub async fn copy(engine: Engine, folder: &Path) -> Database {
    static SQLITE: OnceCell<Vec<u8>> = OnceCell::const_new();
    static POSTGRES: OnceCell<Database> = OnceCell::const_new();
    match engine {
        Engine::Sqlite => {
            let bytes = SQLITE.get_or_init(migrated_file).await;
            std::fs::write(folder.join(SQLITE_FILE), bytes).unwrap();
            Database::create(engine, folder).await
        }
        Engine::Postgres => POSTGRES.get_or_init(|| migrated(engine, folder)).await.copy().await,
    }
}

async fn migrated_file() -> Vec<u8> {
    let folder = tempfile::tempdir().unwrap();
    let database = migrated(Engine::Sqlite, folder.path()).await;
    database.execute("PRAGMA wal_checkpoint(TRUNCATE)").await;
    std::fs::read(folder.path().join(SQLITE_FILE)).unwrap()
}

async fn migrated(engine: Engine, folder: &Path) -> Database {
    let database = Database::create(engine, folder).await;
    let mut migrate = command_without_settings(binary("migration"));
    migrate.args(["up", "--database-acquire-timeout=60s", "--database-url", &database.url(None)]);
    let output = migrate.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    // Earlier releases lack the table.
    if database.try_rows("SELECT 1 FROM origin_period").await.is_ok() {
        database.execute(&verify_every_origin(engine)).await;
    }
    database.close_idle_connection().await;
    database
}

/// A server looks up its first booking at each origin, at a moment that no test controls, and would
/// use up a scripted response. So in this database, a lookup has always found a booking already.
/// `recovery/denials.rs` undoes that.
fn verify_every_origin(engine: Engine) -> String {
    let verify = "INSERT INTO origin_period VALUES (new.changed_at_ms, NULL, NULL) ON CONFLICT DO NOTHING; \
         UPDATE origin_period SET found_in_ms = new.changed_at_ms;";
    let triggers = match engine {
        Engine::Sqlite => ["INSERT", "UPDATE"]
            .map(|event| {
                format!("CREATE TRIGGER verify_{event} AFTER {event} ON origin_change BEGIN {verify} END;")
            })
            .concat(),
        Engine::Postgres => format!(
            "CREATE FUNCTION verify() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {verify} \
             RETURN NULL; END $$; CREATE TRIGGER verify AFTER INSERT OR UPDATE ON origin_change \
             FOR EACH ROW EXECUTE FUNCTION verify();"
        ),
    };
    format!("INSERT INTO origin_period VALUES (0, 0, NULL); {triggers}")
}
