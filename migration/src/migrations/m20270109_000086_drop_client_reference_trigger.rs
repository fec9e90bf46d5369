//! Only processes of 0.2.0 stored a reservation without its `client_reference`, and so needed a
//! trigger that copied it from the key.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            let drop = "DROP TRIGGER IF EXISTS reservation_client_reference";
            return crate::run(manager, &[drop]).await;
        }
        let statements = [
            // Requests queue behind these locks, so they wait briefly, and `up` tries again.
            "SET LOCAL lock_timeout = '500ms'",
            // Requests lock the tables in this order. The other one would end in a deadlock.
            "LOCK TABLE idempotency_key, reservation IN ACCESS EXCLUSIVE MODE",
            "DROP TRIGGER IF EXISTS reservation_client_reference ON reservation",
            "DROP FUNCTION IF EXISTS reservation_client_reference()",
            "SET LOCAL lock_timeout TO DEFAULT",
        ];
        crate::run(manager, &statements).await
    }
}
