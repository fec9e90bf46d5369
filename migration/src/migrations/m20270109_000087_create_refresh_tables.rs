//! The tables of the refresh job: where its run is, and what it has found. The entities explain the
//! columns.

use sea_orm_migration::prelude::*;

#[derive(DeriveMigrationName)]
pub(crate) struct Migration;

const TABLES: [&str; 3] = [
    "CREATE TABLE refresh_run (
        id             {int} PRIMARY KEY NOT NULL,
        below_id       text,
        lookups        {int} NOT NULL,
        next_tick_ms   {int},
        lease_token    text NOT NULL,
        lease_until_ms {int} NOT NULL
    ){table_end}",
    "CREATE TABLE refresh_finding (
        reservation_id text {bytewise} PRIMARY KEY NOT NULL,
        kind           text NOT NULL,
        fields         text NOT NULL,
        shown          text NOT NULL,
        listed_at_ms   {int}
    ){table_end}",
    "CREATE INDEX refresh_finding_listed_idx ON refresh_finding (listed_at_ms)
        WHERE listed_at_ms IS NOT NULL",
];

#[async_trait::async_trait]
impl MigrationTrait for Migration {
    async fn up(&self, manager: &SchemaManager) -> Result<(), DbErr> {
        crate::run(manager, &TABLES).await
    }
}
