//! The column `earlier_versions` of a reservation holds the quantity and the times of the versions
//! that were replaced. It is NULL until the first one is, so a creation pays nothing for it.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const ADD: &str = "ALTER TABLE reservation ADD COLUMN earlier_versions text";

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::add_columns(manager, &[ADD]).await
    }
}
