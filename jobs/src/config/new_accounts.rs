//! Checks the accounts of tokens before these are stored. Keys belong to an account, so a caller
//! whose new token has another account books every order again.

use std::error::Error;

use entity::database::{Database, StoreError};
use entity::lifecycle::{KeyFilter, Keys};
use entity::tables::api_token::{self, LOCAL_ACCOUNT};
use entity::tables::{closed_order, reservation};

use super::BookingArgs;
use super::real_system::{has_real_system, is_real_database};

const LOCAL_HAS_DATA: &str = "Existing reservations and keys belong to the account `local`, and a \
     retry under another account books again. To keep using them, create a token with --account \
     local.";

/// Returns a warning if these `accounts` would leave no way to the data of an open server's trial.
///
/// # Errors
/// One line for the user. Store none of the tokens.
pub async fn check(
    db: &Database,
    booking: &BookingArgs,
    accounts: &[&str],
) -> Result<Option<&'static str>, Box<dyn Error>> {
    let tokens = api_token::all(db).await?;
    let known = Vec::from_iter(tokens.iter().map(|token| token.account.as_str()));
    refuse_other_case(db, &known, accounts).await?;
    let strands_local =
        known.is_empty() && !accounts.contains(&LOCAL_ACCOUNT) && local_has_data(db).await?;
    if strands_local && (has_real_system(booking) || is_real_database(db, booking).await?) {
        return Err("the first token must be for the account `local`, because the keys and \
             reservations of this database belong to it, and a retry under another account books \
             again. Run `reservation-ctl token create --account local`, and give that token to the \
             callers that have booked so far"
            .into());
    }
    Ok(strands_local.then_some(LOCAL_HAS_DATA))
}

/// Earlier releases allowed two such accounts, so each one that exists may get further tokens.
async fn refuse_other_case(
    db: &Database,
    known: &[&str],
    accounts: &[&str],
) -> Result<(), Box<dyn Error>> {
    for &account in accounts.iter().filter(|account| !known.contains(account)) {
        let is_similar = |other: &&str| *other != account && other.eq_ignore_ascii_case(account);
        let mut similar = known.iter().chain(accounts).copied().find(is_similar);
        if is_similar(&LOCAL_ACCOUNT) && local_has_data(db).await? {
            similar = Some(LOCAL_ACCOUNT);
        }
        if let Some(similar) = similar
            && !has_data(db, account).await?
        {
            return Err(format!(
                "the new account `{account}` differs from `{similar}` only in letter case, and a \
                 retry under another account books again. Use `{similar}` for the same caller, or \
                 a clearly different name for another one"
            )
            .into());
        }
    }
    Ok(())
}

/// Returns a warning if the account has neither a token nor a reservation.
pub(crate) async fn warning(db: &Database, account: &str) -> Result<Option<String>, StoreError> {
    let is_known = account == LOCAL_ACCOUNT
        || api_token::all(db).await?.iter().any(|token| token.account == account)
        || has_data(db, account).await?;
    Ok((!is_known).then(|| {
        format!(
            "The account `{account}` is new in this database. If its caller has booked before, \
             compare the name with `token list`, because a retry under another account books again."
        )
    }))
}

/// Whether an open server has stored anything that a retry depends on.
pub async fn local_has_data(db: &Database) -> Result<bool, StoreError> {
    has_data(db, LOCAL_ACCOUNT).await
}

/// For an account without a token. An adoption can give any account a reservation. Only `local` can
/// have keys and closed orders, which have no index by account.
async fn has_data(db: &Database, account: &str) -> Result<bool, StoreError> {
    let first = reservation::Filter { limit: 1, ..Default::default() };
    if !reservation::list(db, account, first).await?.is_empty() {
        return Ok(true);
    }
    let keys = KeyFilter { account: Some(account.to_owned()), limit: 1, ..KeyFilter::default() };
    Ok(account == LOCAL_ACCOUNT
        && (!Keys::new(db.clone()).list(&keys).await?.is_empty()
            || closed_order::any_of(db, account).await?))
}
