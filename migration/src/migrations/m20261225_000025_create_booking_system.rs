//! The table `booking_system` has one row once a server was started with a `BOOKING_URL`.

use sea_orm_migration::prelude::*;
use sea_orm_migration::sea_orm::DatabaseBackend;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        let mut table = Table::create();
        table.table("booking_system").col(ColumnDef::new("id").integer().not_null().primary_key());
        table.col(ColumnDef::new("origin").text().not_null());
        if manager.get_database_backend() == DatabaseBackend::Sqlite {
            table.extra("STRICT");
        }
        crate::run(manager, &[&manager.get_database_backend().build(&table).sql]).await
    }
}
