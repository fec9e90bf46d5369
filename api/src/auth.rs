//! Finds the account of a caller by its bearer token. An open server takes callers without a token
//! for the account `local`.

use std::collections::HashSet;
use std::time::Duration;

use entity::database::Database;
use entity::tables::api_token::{self, Principal, Role};
use entity::tables::api_token_use;
use jobs::process::boot_clock::{BootInstant, millis};
use moka::sync::Cache;
use poem::Request;
use poem::http::header;
use sha2::{Digest, Sha256};
use tokio_util::task::TaskTracker;
use tracing::Span;

use crate::problem::{Code, Problem};
use crate::storage;

/// How to make a token, for messages. `cargo run` builds only `api`, so its user has no
/// `reservation-ctl`.
pub(crate) const CREATE_TOKEN_ADVICE: &str = "`reservation-ctl token create --account NAME` (in the \
     repository: `cargo run --bin api token create --account NAME`)";

/// The manual's examples send this word, so an open server treats it like no token.
const PLACEHOLDER: &str = "TOKEN";

pub(crate) const LOCAL_ACCOUNT: &str = api_token::LOCAL_ACCOUNT;
/// A token stays valid for this long after the beginning of its last check, however long the check
/// took. So every process refuses a revoked token within 5 s.
const TOKEN_CACHE_TTL: Duration = Duration::from_secs(4);
/// How often a process records in the database that it uses a token.
const RECORD_USE_EVERY: Duration = Duration::from_secs(60);

/// The authenticated caller. Every operation takes it first, so nothing else is read before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Caller {
    pub principal: Principal,
    /// The SHA-256 of its token. `None` if an open server took it without one.
    token: Option<[u8; 32]>,
}

/// The operator behind a request. Only tokens with the role `operator` pass; an open server takes
/// every caller on its machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OperatorCaller {
    /// For the audit log: the fingerprint of the token, or `local`.
    pub name: String,
}

impl OperatorCaller {
    /// # Errors
    /// `unauthenticated` or `forbidden`.
    pub(crate) async fn of(
        authenticator: &Authenticator,
        request: &Request,
    ) -> Result<Self, Problem> {
        let caller = authenticator.authenticate(request).await?;
        if caller.principal.role != Role::Operator {
            return Err(Problem::new(
                Code::Forbidden,
                "This address needs a token with the role `operator`. This attempt did nothing.",
            ));
        }
        let name = caller.token.map_or_else(
            || LOCAL_ACCOUNT.into(),
            |token| format!("token {}", api_token::fingerprint(&token)),
        );
        Ok(Self { name })
    }
}

impl Caller {
    pub(crate) fn account(&self) -> &str {
        &self.principal.account
    }
}

#[derive(Debug)]
pub(crate) struct Authenticator {
    /// The server was started for its own machine, without a token.
    open: bool,
    /// The SHA-256 of each token in the `API_TOKENS` of this process.
    listed: HashSet<[u8; 32]>,
    db: Database,
    storage_timeout: Duration,
    /// A graceful stop waits for these.
    tasks: TaskTracker,
    known: TokenCache,
    /// Tokens whose use was recorded lately.
    noted: Cache<[u8; 32], ()>,
    /// Tells the uses of this process from those of others.
    process: i64,
}

/// Checked tokens by their SHA-256, with the time until which they are valid. The text of a token
/// is kept nowhere.
#[derive(Debug)]
struct TokenCache(Cache<[u8; 32], (BootInstant, Principal)>);

impl TokenCache {
    fn new() -> Self {
        Self(Cache::builder().max_capacity(10_000).time_to_live(TOKEN_CACHE_TTL).build())
    }

    fn find(&self, digest: &[u8; 32], now: BootInstant) -> Option<Principal> {
        let (valid_until, principal) = self.0.get(digest)?;
        (now < valid_until).then_some(principal)
    }

    fn insert(&self, digest: [u8; 32], checked_at: BootInstant, principal: Principal) {
        self.0.insert(digest, (checked_at.plus_ms(millis(TOKEN_CACHE_TTL)), principal));
    }
}

impl Authenticator {
    /// `open`: the server takes callers without a token. `listed`: the accounts and tokens of its
    /// `API_TOKENS`.
    pub(crate) fn new(
        open: bool,
        listed: &[(String, String)],
        db: Database,
        storage_timeout: Duration,
        tasks: TaskTracker,
    ) -> Self {
        let noted = Cache::builder().max_capacity(10_000).time_to_live(RECORD_USE_EVERY).build();
        Self {
            open,
            listed: listed.iter().map(|(_, token)| Sha256::digest(token).into()).collect(),
            db,
            storage_timeout,
            tasks,
            known: TokenCache::new(),
            noted,
            process: rand::random(),
        }
    }

    pub(crate) const fn is_open(&self) -> bool {
        self.open
    }

    pub(crate) async fn authenticate(&self, request: &Request) -> Result<Caller, Problem> {
        let token = bearer_token(request);
        // An open server checks tokens, too: the first one may have been created since the start.
        // If it did not count yet, a retry after the restart would reach another account and book
        // again.
        let known = match &token {
            Some(token) => self.find(token).await?,
            None => None,
        };
        let caller = match known {
            Some(caller) => caller,
            None if !self.open => return Err(unauthenticated(request)),
            // This caller expects another server, and would take a sandbox's booking for a real one.
            None if token.is_some_and(|token| token != PLACEHOLDER) => {
                return Err(unknown_to_open_server());
            }
            None => Caller {
                principal: Principal { account: LOCAL_ACCOUNT.into(), role: Role::Operator },
                token: None,
            },
        };
        // Every log line about the request then names its caller.
        let span = Span::current();
        span.record("account", caller.account());
        if let Some(token) = &caller.token {
            span.record("token", api_token::fingerprint(token));
        }
        Ok(caller)
    }

    /// `None` if there is no such token, it was revoked, or our `API_TOKENS` no longer has it.
    async fn find(&self, token: &str) -> Result<Option<Caller>, Problem> {
        let digest: [u8; 32] = Sha256::digest(token).into();
        let caller = |principal| Caller { principal, token: Some(digest) };
        if let Some(principal) = self.known.find(&digest, BootInstant::now()) {
            return Ok(Some(caller(principal)));
        }
        let db = self.db.clone();
        let checked_at = BootInstant::now();
        let token = token.to_owned();
        let is_listed = self.listed.contains(&digest);
        let found = storage::run(self.storage_timeout, async move {
            api_token::authenticate(&db, &token, is_listed).await
        })
        .await?;
        if let Some(principal) = &found {
            self.known.insert(digest, checked_at, principal.clone());
            self.record_use(digest);
        }
        Ok(found.map(caller))
    }

    /// No request waits for this.
    fn record_use(&self, digest: [u8; 32]) {
        if self.noted.entry(digest).or_insert(()).is_fresh() {
            let db = self.db.clone();
            let noted = self.noted.clone();
            let process = self.process;
            self.tasks.spawn(async move {
                if let Err(error) = api_token_use::note(&db, &digest, process).await {
                    tracing::debug!(%error, "cannot note the use of a token");
                    noted.invalidate(&digest);
                }
            });
        }
    }
}

fn bearer_token(request: &Request) -> Option<String> {
    let mut lines = request.headers().get_all(header::AUTHORIZATION).iter();
    let (Some(line), None) = (lines.next(), lines.next()) else { return None };
    let (scheme, token) = line.to_str().ok()?.split_once(' ')?;
    let token = token.trim();
    (scheme.eq_ignore_ascii_case("bearer") && (1..=4096).contains(&token.len()))
        .then(|| token.to_owned())
}

fn unknown_to_open_server() -> Problem {
    Problem::new(
        Code::Unauthenticated,
        "This token is not valid here, and this server has started without tokens. It may have \
         lost its settings, so check its DATABASE_URL and BOOKING_URL. Only if it is meant to have \
         no tokens, send none: a sandbox confirms orders without booking them.",
    )
}

/// The detail depends on the form of the header alone, so it says nothing about a token.
fn unauthenticated(request: &Request) -> Problem {
    let lines: Vec<_> = request.headers().get_all(header::AUTHORIZATION).iter().collect();
    let is_bearer = |word: usize| {
        let words = lines.iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b' '));
        let mut words = words.filter(|word| !word.is_empty());
        words.nth(word).is_some_and(|word| word.eq_ignore_ascii_case(b"bearer"))
    };
    let detail = match lines.len() {
        0 => "This request has no header Authorization. Send `Authorization: Bearer TOKEN`.",
        2.. => "This request has several headers Authorization. Send only one.",
        _ if !is_bearer(0) => {
            "The header Authorization does not begin with `Bearer`. Send `Authorization: Bearer \
             TOKEN`."
        }
        _ if is_bearer(1) => {
            "The header Authorization has `Bearer` twice. Your tool adds that word, so give it the \
             token alone."
        }
        _ => "This request needs a valid token in the header Authorization.",
    };
    Problem::new(Code::Unauthenticated, detail)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_valid_from_the_beginning_of_its_check() {
        let known = TokenCache::new();
        let checked_at = BootInstant::now();
        let principal = Principal { account: "a".into(), role: Role::Client };
        known.insert([1; 32], checked_at, principal.clone());
        assert_eq!(known.find(&[1; 32], checked_at.plus_ms(3999)), Some(principal));
        assert_eq!(known.find(&[1; 32], checked_at.plus_ms(4000)), None);
        assert_eq!(known.find(&[2; 32], checked_at), None);
    }
}
