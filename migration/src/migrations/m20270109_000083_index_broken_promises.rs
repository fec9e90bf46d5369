//! A delivered `not_booked` event finds its row in `broken_promise` by the reference of the key.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const INDEX: &str = "CREATE INDEX broken_promise_reference_idx ON broken_promise (reference)";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &[INDEX]).await
    }
}
