//! Every claim with an order number calls `order_is_open`, so it starts one query instead of two.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

/// The lock stays the same, because the release before closes orders beside us.
const FUNCTION: &str =
    "CREATE OR REPLACE FUNCTION order_is_open(wanted bytea) RETURNS boolean LANGUAGE plpgsql AS $$
    DECLARE
        locked text := pg_advisory_xact_lock_shared(hashtextextended(encode(wanted, 'hex'), 0));
    BEGIN
        PERFORM FROM closed_order WHERE digest = wanted;
        RETURN NOT FOUND;
    END $$";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return Ok(());
        }
        crate::run(manager, &[FUNCTION]).await
    }
}
