//! The lookups of the engine, the operators and the routes. Each returns its [`LookupStamp`], so a
//! caller cannot overlook that the result may be old. `freshness.rs` says what the stamp allows.
//!
//! `now_ms` is the database's clock at the start of the lookup, or earlier.

use entity::tables::reservation::Details;

use super::adapter::{Adapter, Fault, InspectedBooking, Lookup};
use super::age::with_lookup_stamp;
use super::freshness::LookupStamp;
use super::{Context, Standing};

/// Calls [`Adapter::look_up`].
pub(crate) async fn look_up(
    system: &dyn Adapter,
    context: &Context<'_>,
    now_ms: i64,
) -> (Lookup, LookupStamp) {
    with_lookup_stamp(now_ms, system.look_up(context)).await
}

/// Calls [`Adapter::standing`].
pub(crate) async fn look_up_status(
    system: &dyn Adapter,
    context: &Context<'_>,
    now_ms: i64,
) -> (Result<Standing, Fault>, LookupStamp) {
    with_lookup_stamp(now_ms, system.standing(context)).await
}

/// Calls [`Adapter::inspect`].
pub async fn inspect(
    system: &dyn Adapter,
    context: &Context<'_>,
    now_ms: i64,
) -> (Result<Option<InspectedBooking>, Fault>, LookupStamp) {
    with_lookup_stamp(now_ms, system.inspect(context)).await
}

/// Calls [`Adapter::describe`]. A blank item or guest counts as a missing one, because Go shows an
/// empty text for a field that it does not store.
pub(crate) async fn describe(
    system: &dyn Adapter,
    reference: &str,
    now_ms: i64,
) -> (Result<Option<Details>, Fault>, LookupStamp) {
    let (described, stamp) = with_lookup_stamp(now_ms, system.describe(reference)).await;
    let is_complete =
        |it: &Details| !it.item_code.trim().is_empty() && !it.reserved_by.trim().is_empty();
    (described.map(|details| details.filter(is_complete)), stamp)
}
