//! The table `operator_action`: an audit log of what operators did to keys. Each row is written in
//! the commit that does it, and is never deleted.

use sea_orm::entity::prelude::*;
use sea_orm::{QueryOrder as _, QueryTrait as _};

use super::audit_word::AuditWord;
use crate::database::batch::{BatchSql, ColumnType};
use crate::database::sql::{ROW_ID, Sql, statement, tie_breaker};
use crate::database::{Database, StoreError, Transaction};
use crate::key::Record;
use crate::lifecycle::ERASED_NAME;

#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "operator_action")]
pub struct Model {
    #[sea_orm(primary_key)]
    pub id: i64,
    /// Milliseconds since the Unix epoch.
    pub at_ms: i64,
    pub reference: String,
    pub account: String,
    pub attempt: i64,
    /// Such as `not booked`, `look again`, `adopted`, `erased`, `refresh` or `cancelled here`.
    pub said: String,
    pub reason: String,
    /// The operator's name, as the operating system knows it, or `token` and its fingerprint.
    pub operator: String,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

/// An action to write. The fields are those of [`Model`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperatorAction {
    pub said: String,
    pub reason: String,
    pub operator: String,
}

/// What an action was done to.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AuditSubject<'a> {
    pub(crate) reference: &'a str,
    pub(crate) account: &'a str,
    /// 0 if there is no key.
    pub(crate) attempt: i64,
}

impl<'a> From<&'a Record> for AuditSubject<'a> {
    fn from(record: &'a Record) -> Self {
        Self { reference: &record.reference, account: &record.account, attempt: record.attempt }
    }
}

statement!(WRITE as Sql, {
    let insert = "INSERT INTO operator_action (id, at_ms, reference, account, attempt, said, \
         reason, operator) {with_id}";
    Sql::new(
        "write audit",
        &format!("{insert} VALUES ({ROW_ID} + $1, {{now}}, $2, $3, $4, $5, $6, $7)"),
    )
});

impl OperatorAction {
    /// Writes a row about a reservation in a commit of its own.
    pub async fn write_and_commit(
        &self,
        db: &Database,
        id: &str,
        account: &str,
    ) -> Result<(), StoreError> {
        let tx = db.begin().await?;
        self.write(&tx, AuditSubject { reference: id, account, attempt: 0 }).await?;
        tx.commit().await
    }

    pub(crate) async fn write<'a>(
        &self,
        tx: &Transaction<'_>,
        subject: impl Into<AuditSubject<'a>>,
    ) -> Result<(), StoreError> {
        self.write_each(tx, &[subject.into()]).await
    }

    /// The rows of one millisecond get consecutive ids. Random ones would meet in a long run.
    pub(crate) async fn write_each(
        &self,
        tx: &Transaction<'_>,
        subjects: &[AuditSubject<'_>],
    ) -> Result<(), StoreError> {
        let first = tie_breaker().next().unwrap_or_default();
        for (&AuditSubject { reference, account, attempt }, tie) in subjects.iter().zip(first..) {
            let mut values: Vec<Value> =
                vec![(tie % 1_000_000).into(), reference.into(), account.into(), attempt.into()];
            values.extend([&self.said, &self.reason, &self.operator].map(|it| it.as_str().into()));
            tx.execute(&WRITE, values).await?;
        }
        Ok(())
    }
}

/// Writes an action on a reservation before it is done, for one that has no commit of its own.
pub async fn write_before_action(
    db: &Database,
    reference: &str,
    account: &str,
    action: &OperatorAction,
) -> Result<(), StoreError> {
    let tx = db.begin().await?;
    action.write(&tx, AuditSubject { reference, account, attempt: 0 }).await?;
    tx.commit().await
}

/// Returns what operators did to the key of this reference, oldest first.
pub async fn of_reference(db: &Database, reference: &str) -> Result<Vec<Model>, StoreError> {
    let query = Entity::find()
        .filter(Column::Reference.eq(reference))
        .order_by_asc(Column::AtMs)
        .order_by_asc(Column::Id)
        .into_query();
    db.select_as("list operator actions", &query).await
}

// The audit log also knows the erasure of a request that made no reservation.
statement!(ERASED as BatchSql<1>, {
    let select = format!(
        " SELECT DISTINCT reference FROM operator_action \
         WHERE reference IN (SELECT wanted FROM batch) AND said = '{}' \
         AND coalesce((SELECT reserved_by FROM reservation WHERE id{{by_bytes}} = reference), \
         '{ERASED_NAME}') = '{ERASED_NAME}'",
        AuditWord::Erased.as_str()
    );
    BatchSql::new("find erasures", [("wanted", ColumnType::Text)], &select, &select)
});

/// Returns those of these reservation ids whose guest is erased.
pub async fn erased_among(db: &Database, ids: &[String]) -> Result<Vec<String>, StoreError> {
    let rows = db.read_batch(&ERASED, ids.iter().map(|id| [id.as_str().into()]).collect()).await?;
    rows.iter().map(|row| Ok(row.try_get_by_index(0)?)).collect()
}
