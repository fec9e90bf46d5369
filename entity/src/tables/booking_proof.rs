//! Reads whether the service has ever understood a booking of the present booking system.

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{ExprTrait as _, Order, Query};

use super::audit_word::AuditWord;
use super::reservation::{Status, row as reservation};
use super::{operator_action, origin_change};
use crate::database::{Database, StoreError};

/// Bounds the read, because an old database may have no proof after a move.
const NEWEST_RESERVATIONS: u64 = 1000;

/// Whether one of the newest reservations was confirmed by the system at the stored origin.
///
/// An operator's word does not count, because operators enter the very bookings that the service
/// cannot read. Nor does a cancelled reservation, which may be from a trial with the sandbox.
pub async fn exists(db: &Database) -> Result<bool, StoreError> {
    use reservation::Column::{CreatedAtMs, Id};

    let moved_at_ms = origin_change::changed_at_ms(db).await?;
    let newest = Query::select()
        .columns([Id, reservation::Column::Status, CreatedAtMs])
        .from(reservation::Entity)
        .order_by_expr(db.bytewise(Id), Order::Desc)
        .limit(NEWEST_RESERVATIONS)
        .to_owned();
    // This counts, because PostgreSQL may read the whole audit log for a `NOT EXISTS`.
    let entries_by_operators = Query::select()
        .expr(operator_action::Column::Said.count())
        .from(operator_action::Entity)
        .and_where(Expr::col(operator_action::Column::Reference).equals(("newest", Id)))
        .and_where(AuditWord::Adopted.condition().or(AuditWord::BookedAs.condition()))
        .to_owned();
    let proof = Query::select()
        .column(Id)
        .from_subquery(newest, "newest")
        .and_where(Expr::col(reservation::Column::Status).eq(Status::Confirmed))
        .and_where_option(moved_at_ms.map(|at| Expr::col(CreatedAtMs).gte(at)))
        .and_where(Expr::expr(entries_by_operators).eq(0))
        .limit(1)
        .to_owned();
    Ok(!db.in_index_order().select("find proof of a booking", &proof).await?.is_empty())
}
