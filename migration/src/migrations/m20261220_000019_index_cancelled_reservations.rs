//! The index by status has cancelled reservations only, so a new reservation has one entry less.
//!
//! Most reservations are confirmed: their list finds them by the index of the account.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        if manager.get_database_backend() != DatabaseBackend::Postgres {
            return crate::run(
                manager,
                &[
                    "CREATE INDEX reservation_cancelled_idx ON reservation (account, id) \
                     WHERE status = 'cancelled'",
                    "DROP INDEX IF EXISTS reservation_account_status_idx",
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
                "DROP INDEX IF EXISTS reservation_account_status_c_idx",
                "SET LOCAL lock_timeout TO DEFAULT",
                "CREATE INDEX reservation_cancelled_idx ON reservation (account COLLATE \"C\", \
                 id COLLATE \"C\") WHERE status = 'cancelled'",
            ],
        )
        .await
    }
}
