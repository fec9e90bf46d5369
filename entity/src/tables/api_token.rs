//! The table `api_token`. An account may have several tokens at the same time; only the SHA-256 of
//! each is stored.

use std::collections::{HashMap, HashSet};

use sea_orm::entity::prelude::*;
use sea_orm::sea_query::{OnConflict, Query};
use sea_orm::{QueryOrder as _, QuerySelect as _, QueryTrait as _};
use sha2::{Digest, Sha256};
use strum::{Display, EnumString};

use crate::database::{Database, StoreError};

/// The account of every request while there is no token.
pub const LOCAL_ACCOUNT: &str = "local";

/// Times are milliseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, DeriveEntityModel)]
#[sea_orm(table_name = "api_token")]
pub struct Model {
    #[sea_orm(primary_key, auto_increment = false)]
    pub token_sha256: Vec<u8>,
    pub account: String,
    pub role: Role,
    pub created_at_ms: i64,
    pub revoked_at_ms: Option<i64>,
    /// `None` if a release before 0.18.0 stored the token or `move-account` moved it, until an
    /// `API_TOKENS` has it.
    pub source: Option<Source>,
}

#[derive(Debug, Clone, Copy, EnumIter, DeriveRelation)]
pub enum Relation {}

impl ActiveModelBehavior for ActiveModel {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, DeriveActiveEnum, EnumString, Display)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Role {
    /// Uses the reservations and keys of its account.
    Client,
    /// Operates the service as well.
    Operator,
}

/// Where a token came from. A process accepts one from `API_TOKENS` only while its own list has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, EnumIter, DeriveActiveEnum)]
#[sea_orm(rs_type = "String", db_type = "Text", rename_all = "snake_case")]
pub enum Source {
    /// `token create` made it.
    Command,
    /// It is in the `API_TOKENS` of the latest server.
    Listed,
    /// It was only in the `API_TOKENS` of an earlier server. It may have leaked, so `move-account`
    /// does not make it valid in the new cell.
    Unlisted,
}

/// The account behind a token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Principal {
    pub account: String,
    pub role: Role,
}

impl Model {
    /// The first 8 hexadecimal digits of the token's SHA-256. They name a token in lists and logs.
    pub fn fingerprint(&self) -> String {
        fingerprint(&self.token_sha256)
    }

    fn matches(&self, fingerprint: &str) -> bool {
        hex::encode(&self.token_sha256).starts_with(&fingerprint.to_ascii_lowercase())
    }
}

/// Names a token by its SHA-256 without revealing it.
pub fn fingerprint(sha256: &[u8]) -> String {
    hex::encode(sha256.get(..4).unwrap_or(sha256))
}

fn digest(token: &str) -> Vec<u8> {
    Sha256::digest(token).to_vec()
}

/// Finds the account behind a token; `None` if the token is unknown or revoked, or if it came from
/// `API_TOKENS` and this process does not list it. The lookup compares digests, so its duration
/// tells nothing about the token.
pub async fn authenticate(
    db: &Database,
    token: &str,
    is_in_own_list: bool,
) -> Result<Option<Principal>, StoreError> {
    let query =
        Entity::find_by_id(digest(token)).filter(Column::RevokedAtMs.is_null()).into_query();
    let found = db.select_as::<Model>("authenticate", &query).await?.into_iter().next();
    Ok(found
        .filter(|token| is_in_own_list || matches!(token.source, None | Some(Source::Command)))
        .map(|token| Principal { account: token.account, role: token.role }))
}

/// Adds a token. One that exists stays as it is, even if it is revoked. Returns false if it belongs
/// to another account.
pub async fn add(
    db: &Database,
    token: &str,
    account: &str,
    role: Role,
    source: Source,
) -> Result<bool, StoreError> {
    let columns =
        [Column::TokenSha256, Column::Account, Column::Role, Column::CreatedAtMs, Column::Source];
    let mut insert = Query::insert();
    insert
        .into_table(Entity)
        .columns(columns)
        .on_conflict(OnConflict::new().do_nothing().to_owned());
    insert.values_panic([
        digest(token).into(),
        account.into(),
        role.into(),
        db.now(),
        source.into(),
    ]);
    if db.execute_uncounted("add token", &insert).await? > 0 {
        return Ok(true);
    }
    let ours = Entity::find_by_id(digest(token)).filter(Column::Account.eq(account)).into_query();
    Ok(!db.select("find token", &ours).await?.is_empty())
}

/// Stores the `API_TOKENS` of a server, given as pairs of account and token. If one belongs to
/// another account, it adds none, and returns the account that asked for it. Only a process that
/// takes a token in the same moment can leave the earlier ones added.
pub async fn store_list<'a>(
    db: &Database,
    tokens: &'a [(String, String)],
) -> Result<Option<&'a str>, StoreError> {
    let stored = all(db).await?.into_iter();
    let mut owners: HashMap<_, _> = stored.map(|it| (it.token_sha256, it.account)).collect();
    for (account, token) in tokens {
        if owners.entry(digest(token)).or_insert_with(|| account.clone()) != account {
            return Ok(Some(account));
        }
    }
    for (account, token) in tokens {
        if !add(db, token, account, Role::Client, Source::Listed).await? {
            return Ok(Some(account));
        }
    }
    mark_list(db, &tokens.iter().map(|(_, token)| digest(token)).collect()).await?;
    Ok(None)
}

/// Records which tokens the latest list has. A usual restart writes nothing.
async fn mark_list(db: &Database, listed: &HashSet<Vec<u8>>) -> Result<(), StoreError> {
    for token in all(db).await? {
        let source = match (token.source, listed.contains(&token.token_sha256)) {
            // Only `token create` makes an operator's token.
            (None | Some(Source::Unlisted), true) if token.role == Role::Client => Source::Listed,
            (Some(Source::Listed), false) => Source::Unlisted,
            _ => continue,
        };
        let mark = Entity::update_many()
            .col_expr(Column::Source, source.into())
            .filter(Column::TokenSha256.eq(token.token_sha256));
        db.execute_uncounted("mark token", &mark.into_query()).await?;
    }
    Ok(())
}

/// Revokes the token whose SHA-256 begins with `fingerprint` (8 or more hexadecimal digits).
/// Returns the number of revoked tokens: 0 or 1.
pub async fn revoke(db: &Database, fingerprint: &str) -> Result<u64, StoreError> {
    let tokens = all(db).await?;
    let mut matching = tokens.iter().filter(|token| token.matches(fingerprint));
    let (Some(token), None) = (matching.next(), matching.next()) else { return Ok(0) };
    let revoke = Entity::update_many()
        .col_expr(Column::RevokedAtMs, db.now())
        .filter(Column::TokenSha256.eq(token.token_sha256.clone()))
        .filter(Column::RevokedAtMs.is_null());
    db.execute_uncounted("revoke token", &revoke.into_query()).await
}

/// Revokes every token except those whose SHA-256 begins with one of these fingerprints. Returns
/// the number of revoked tokens; `None` if a fingerprint matches no valid token, and then none is
/// revoked.
pub async fn revoke_all(db: &Database, except: &[String]) -> Result<Option<u64>, StoreError> {
    let tokens = all(db).await?;
    let is_valid = |kept: &String| {
        tokens.iter().any(|token| token.revoked_at_ms.is_none() && token.matches(kept))
    };
    if !except.iter().all(is_valid) {
        return Ok(None);
    }
    let leave = tokens.into_iter().filter(|token| {
        token.revoked_at_ms.is_none() && !except.iter().any(|kept| token.matches(kept))
    });
    let revoke = Entity::update_many()
        .col_expr(Column::RevokedAtMs, db.now())
        .filter(Column::TokenSha256.is_in(leave.map(|token| token.token_sha256)));
    db.execute_uncounted("revoke tokens", &revoke.into_query()).await.map(Some)
}

/// Returns all tokens, oldest first.
pub async fn all(db: &Database) -> Result<Vec<Model>, StoreError> {
    let query = Entity::find()
        .order_by_asc(Column::CreatedAtMs)
        .order_by_asc(db.bytewise(Column::Account))
        .into_query();
    db.select_as("list tokens", &query).await
}

/// Whether there is a token, revoked or not. Only a server without one can be open.
pub async fn any(db: &Database) -> Result<bool, StoreError> {
    Ok(!db.select("any token", &Entity::find().limit(1).into_query()).await?.is_empty())
}
