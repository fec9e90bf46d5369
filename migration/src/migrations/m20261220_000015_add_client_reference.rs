//! The column `client_reference` of a reservation holds the caller's own reference, such as an
//! order number.
//!
//! Processes of the release before may finish a request that has one. They do not know the column,
//! so their rows get its default, the empty text, and a trigger takes the reference from the key.
//! Otherwise a caller who looks for its order would not find the booking, and might book again.
//! This release writes NULL for a reservation without a reference, so its rows neither run the
//! trigger nor enter the index.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: &str = "ALTER TABLE reservation ADD COLUMN client_reference text DEFAULT ''";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return crate::run(
                manager,
                &[
                    ADD,
                    "CREATE INDEX reservation_client_reference_idx \
                     ON reservation (account, client_reference, id) WHERE client_reference <> ''",
                    "CREATE TRIGGER reservation_client_reference AFTER INSERT ON reservation \
                         WHEN NEW.client_reference = '' BEGIN
                        UPDATE reservation SET client_reference =
                            (SELECT json_extract(CAST(request AS text), '$.client_reference') \
                              FROM idempotency_key WHERE reference = NEW.id)
                        WHERE id = NEW.id;
                    END",
                ],
            )
            .await;
        }
        crate::run(
            manager,
            &[
                // Requests queue behind this lock while it waits for a long reader, so it waits
                // briefly, and `up` tries again.
                "SET LOCAL lock_timeout = '500ms'",
                // A later migration of the same transaction changes both tables. Requests lock them
                // in this order; the other one would end in a deadlock.
                "LOCK TABLE idempotency_key, reservation IN ACCESS EXCLUSIVE MODE",
                ADD,
                "SET LOCAL lock_timeout TO DEFAULT",
                "CREATE INDEX reservation_client_reference_idx ON reservation
                    (account COLLATE \"C\", client_reference COLLATE \"C\", id COLLATE \"C\") \
                      WHERE client_reference <> ''",
                "CREATE FUNCTION reservation_client_reference() RETURNS trigger LANGUAGE plpgsql \
                     SET search_path FROM CURRENT AS $$ BEGIN
                    NEW.client_reference := (SELECT convert_from(request, \
                      'UTF8')::json ->> 'client_reference'
                        FROM idempotency_key WHERE reference COLLATE \"C\" = NEW.id);
                    RETURN NEW;
                END $$",
                "CREATE TRIGGER reservation_client_reference BEFORE INSERT ON reservation \
                     FOR EACH ROW WHEN (NEW.client_reference = '')
                    EXECUTE FUNCTION reservation_client_reference()",
            ],
        )
        .await
    }
}
