//! Tells which fields of a reservation may no longer be those of the request that made it.

use crate::database::sql::{Sql, statement};
use crate::database::{Database, StoreError};
use crate::lifecycle::Lease;
use crate::tables::audit_word::AuditWord;
use crate::tables::reservation::Details;

/// The fields that a `PATCH` can change. Each has the bit of its position in the column
/// `changed_members`.
pub const CHANGEABLE: [&str; 4] = ["quantity", "starts_at", "ends_at", "note"];

/// The bit that says that the last change left all fields as they were. Such a change undoes what
/// staff have changed.
const RESTORED: i64 = 16;

/// The bit that says that a change of ours has overwritten values that staff had set. It stays
/// until [`clear_overwritten_edit`]. The staff's values are not stored, so the service must assume
/// meanwhile that any further change returns to them.
const OVERWROTE_EDIT: i64 = 32;

/// Records a change in the statement that stores it. The new values are `$2` to `$5`.
pub(crate) const NOTE_CHANGE: &str = "changed_at_ms = {now}, \
     note_changed_at_ms = CASE WHEN note IS DISTINCT FROM $5 THEN {now} \
     ELSE note_changed_at_ms END, noted_changes = coalesce(noted_changes, 0) + 1, \
     changed_members = (coalesce(changed_members, 0) & 47) | coalesce(nullif( \
     CASE WHEN quantity IS DISTINCT FROM $2 THEN 1 ELSE 0 END \
     | CASE WHEN starts_at_us IS DISTINCT FROM $3 THEN 2 ELSE 0 END \
     | CASE WHEN ends_at_us IS DISTINCT FROM $4 THEN 4 ELSE 0 END \
     | CASE WHEN note IS DISTINCT FROM $5 THEN 8 ELSE 0 END, 0), 16)";

#[derive(Debug, Clone, Copy, Default)]
pub struct ChangeHistory {
    /// The number of changes whose fields are known. A refresh and an earlier version record none.
    pub noted_changes: i64,
    changed_fields: i64,
    /// When its creation or its last alteration was stored. Its own times are those of the claims,
    /// and a request may wait for minutes after its claim.
    pub stored_at_ms: i64,
    /// When the last `PATCH` was stored that may have reached the booking system, or 0. A refresh
    /// does not count: it stores what the search has shown.
    pub changed_at_ms: i64,
    pub now_ms: i64,
    /// An operator made the reservation from its booking.
    pub is_adopted: bool,
}

impl Details {
    /// The fields of [`CHANGEABLE`] in which `after` has another value.
    pub fn changed_fields(&self, after: &Self) -> Vec<&'static str> {
        let differs = [
            self.quantity != after.quantity,
            self.starts_at != after.starts_at,
            self.ends_at != after.ends_at,
            self.note != after.note,
        ];
        CHANGEABLE.into_iter().zip(differs).filter(|it| it.1).map(|it| it.0).collect()
    }
}

impl ChangeHistory {
    /// Whether a recorded change has given the field another value.
    pub fn has_changed(&self, field: &str) -> bool {
        let position = CHANGEABLE.iter().position(|name| *name == field);
        position.is_some_and(|position| self.changed_fields & (1 << position) != 0)
    }

    /// Whether a search may still show values that no version of the reservation has.
    pub const fn overwrote_staff_edit(&self) -> bool {
        self.changed_fields & OVERWROTE_EDIT != 0
    }

    /// Whether a recorded change may have given the field another value in the booking system.
    pub fn may_have_changed_remotely(&self, field: &str) -> bool {
        self.has_changed(field) || self.changed_fields & RESTORED != 0
    }
}

statement!(
    READ = "read past",
    "SELECT coalesce(noted_changes, 0), coalesce(changed_members, 0), {{now}}, \
     updated_at_ms, coalesce(changed_at_ms, 0), coalesce((SELECT completed_at_ms \
     FROM idempotency_key WHERE reference{{by_bytes}} = $1), 0), \
     (SELECT count(*) FROM operator_action WHERE reference = $1 AND said = '{}') \
     FROM reservation WHERE id{{by_bytes}} = $1",
    AuditWord::Adopted.as_str()
);

pub async fn of(db: &Database, reservation_id: &str) -> Result<ChangeHistory, StoreError> {
    let Some(row) = db.read(&READ, vec![reservation_id.into()]).await?.pop() else {
        return Ok(ChangeHistory::default());
    };
    let number = |index| row.try_get_by_index::<i64>(index);
    Ok(ChangeHistory {
        noted_changes: number(0)?,
        changed_fields: number(1)?,
        now_ms: number(2)?,
        changed_at_ms: number(4)?,
        stored_at_ms: number(3)?.max(number(4)?).max(number(5)?),
        is_adopted: number(6)? > 0,
    })
}

statement!(
    FORGET_CHANGE = "forget unsent change",
    "UPDATE reservation SET changed_at_ms = $3, changed_members = $4 \
     WHERE id{{by_bytes}} = $1 AND version = $2"
);

/// Says that the change which made this `version` sent nothing, so no search can lag behind it.
/// `before` was read under its key. If this is lost, callers only wait as after any other change.
pub async fn clear_unsent_change(
    db: &Database,
    reservation_id: &str,
    version: i64,
    before: &ChangeHistory,
) -> Result<(), StoreError> {
    let values = vec![
        reservation_id.into(),
        version.into(),
        before.changed_at_ms.into(),
        before.changed_fields.into(),
    ];
    db.execute(&FORGET_CHANGE, values).await.map(drop)
}

statement!(
    STORE_EDIT = "store overwritten edit",
    "UPDATE reservation SET changed_members = coalesce(changed_members, 0) | {OVERWROTE_EDIT} \
     WHERE id{{by_bytes}} = $1"
);

/// Call it before a change overwrites what staff have set.
pub async fn store_overwritten_edit(db: &Database, reservation_id: &str) -> Result<(), StoreError> {
    db.execute(&STORE_EDIT, vec![reservation_id.into()]).await.map(drop)
}

statement!(
    FORGET_EDIT = "forget overwritten edit",
    "UPDATE reservation SET changed_members = changed_members & ~{OVERWROTE_EDIT} \
     WHERE id{{by_bytes}} = $1 AND EXISTS (SELECT 1 FROM idempotency_key \
     WHERE digest = $2 AND lease_token = $3 AND state <> 'completed')"
);

/// Call it under the lease of a change, once no search can show the overwritten values. It does
/// nothing after that lease is lost, because a later change may have overwritten another edit.
pub async fn clear_overwritten_edit(
    db: &Database,
    reservation_id: &str,
    lease: &Lease,
) -> Result<(), StoreError> {
    let values = vec![reservation_id.into(), lease.digest.into(), lease.token.clone().into()];
    db.execute(&FORGET_EDIT, values).await.map(drop)
}

statement!(
    STORE_UNDONE = "store undone change",
    "UPDATE reservation SET changed_at_ms = {{now}}, \
     changed_members = coalesce(changed_members, 0) | {RESTORED} WHERE id{{by_bytes}} = $1"
);

/// The booking system has put the old values back, and a search may still show the change as
/// pending.
pub async fn store_undone_change(db: &Database, reservation_id: &str) -> Result<(), StoreError> {
    db.execute(&STORE_UNDONE, vec![reservation_id.into()]).await.map(drop)
}
