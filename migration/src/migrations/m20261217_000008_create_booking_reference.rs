//! The table `booking_reference` holds later references of a booking. Only some booking systems
//! need them (OCTO).

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(
            manager,
            &[
                "CREATE TABLE booking_reference (
                    id             {serial},
                    reference      text NOT NULL,
                    reservation_id text NOT NULL,
                    created_at_ms  {int} NOT NULL
                ){table_end}",
                "CREATE INDEX booking_reference_reservation_idx \
                 ON booking_reference (reservation_id)",
            ],
        )
        .await
    }
}
