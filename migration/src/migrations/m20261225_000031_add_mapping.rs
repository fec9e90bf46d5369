//! The column `mapping` of `booking_system` is NULL unless the bookings of this database are made
//! with `BOOKING_PROTOCOL=rest`.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &["ALTER TABLE booking_system ADD COLUMN mapping text"]).await
    }
}
