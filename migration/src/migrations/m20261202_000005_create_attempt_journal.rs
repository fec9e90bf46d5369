//! The table `attempt_journal` holds the calls of attempts to the booking system, with result and
//! duration. It has no foreign key, because the entries of a key stay for a while after the key is
//! deleted.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(
            manager,
            &[
                "CREATE TABLE attempt_journal (
                    id          {serial},
                    reference   text NOT NULL,
                    attempt     {int} NOT NULL,
                    what        text NOT NULL,
                    result      text NOT NULL,
                    status      {int},
                    duration_ms {int} NOT NULL,
                    at_ms       {int} NOT NULL,
                    worker      text NOT NULL
                ){table_end}",
                "CREATE INDEX attempt_journal_reference_idx ON attempt_journal (reference)",
                "CREATE INDEX attempt_journal_at_idx ON attempt_journal (at_ms)",
            ],
        )
        .await
    }
}
