//! The renewal of a lease, as a row of a batch.

use sea_orm::DatabaseBackend;

use crate::database::batch::{Batch, BatchSql, ColumnType};
use crate::database::sql::statement;
use crate::key::Event;
use crate::lifecycle::Lease;

pub(crate) struct RenewalRow {
    pub lease: Lease,
    pub lease_ms: i64,
}

impl RenewalRow {
    /// The statement returns the leases that it renewed.
    pub(super) fn batch(backend: DatabaseBackend, rows: &[&Self]) -> Batch {
        let values = |Self { lease, lease_ms }: &&Self| {
            [lease.digest.into(), lease.token.clone().into(), (*lease_ms).into()]
        };
        RENEW.batch(backend, rows.iter().map(values).collect())
    }
}

statement!(RENEW as BatchSql<3>, {
    let columns = [
        ("leased_digest", ColumnType::Bytes),
        ("leased_token", ColumnType::Text),
        ("lease_ms", ColumnType::Number),
    ];
    // Require `lease_until_ms`, so that a delayed renewal cannot lease a key that its worker has
    // marked unknown. That key still has the worker's token.
    let template = format!(
        " UPDATE idempotency_key SET lease_until_ms = {{now}} + lease_ms \
         FROM batch WHERE digest = leased_digest AND lease_token = leased_token \
         AND lease_until_ms IS NOT NULL AND lease_ended_at_ms IS NULL AND {} \
         RETURNING digest, lease_token",
        Event::Renew.state_filter()
    );
    BatchSql::new(Event::Renew.as_str(), columns, &template, &template)
});
