//! `reservation-ctl token create|list|revoke`

use clap::Subcommand;
use entity::database::Database;
use entity::tables::api_token::{self, Role, Source};
use entity::tables::api_token_use;
use entity::timestamp::Timestamp;

use crate::config::new_accounts;
use crate::config::{BookingArgs, account};

const FIRST_TOKEN: &str = "This is its first token. If a server already runs on it without \
     tokens, restart that server, so that every request needs one.";

#[derive(Debug, Subcommand)]
pub enum TokenCommand {
    /// Create a token and print it on standard output; it is never shown again
    Create {
        /// Account of the token; an account may have several tokens
        #[arg(long, value_parser = account)]
        account: String,
        /// Role of the token: client or operator
        #[arg(long, default_value = "client", value_parser = role)]
        role: Role,
    },
    /// List the fingerprints of all tokens
    List,
    /// Revoke a token; running servers refuse it within 5 s
    Revoke {
        /// Fingerprint from `list`: the first 8 or more hexadecimal digits of the token's SHA-256
        #[arg(value_parser = fingerprint, required_unless_present = "all", conflicts_with = "all")]
        fingerprint: Option<String>,
        /// Revoke every token, such as after the restore of an old backup
        #[arg(long)]
        all: bool,
        /// With --all: a token to keep; may be repeated
        #[arg(long, value_name = "FINGERPRINT", value_parser = fingerprint, requires = "all")]
        except: Vec<String>,
    },
}

fn role(text: &str) -> Result<Role, String> {
    text.parse().map_err(|_| "must be client or operator".into())
}

fn fingerprint(text: &str) -> Result<String, String> {
    let hex = text.len() >= 8 && text.len() <= 64 && text.bytes().all(|b| b.is_ascii_hexdigit());
    if hex {
        Ok(text.to_ascii_lowercase())
    } else {
        Err("must be 8 to 64 hexadecimal digits".into())
    }
}

/// Returns the text for standard output, and a note for standard error. A new token is the only
/// text of its output, and is never shown again.
///
/// # Errors
/// One line for the user. If the database failed, `reservation-ctl token list` shows whether the
/// command took effect.
pub(crate) async fn run(
    db: &Database,
    booking: &BookingArgs,
    command: &TokenCommand,
) -> Result<(String, Option<String>), Box<dyn std::error::Error>> {
    match command {
        TokenCommand::Create { account, role } => {
            let first = !api_token::any(db).await?;
            let stranded = new_accounts::check(db, booking, &[account]).await?;
            let new_account = new_accounts::warning(db, account).await?;
            let token = new_token();
            api_token::add(db, &token, account, *role, Source::Command).await?;
            let stored = format!("The token is for the database {}.", db.location());
            let notes =
                [Some(&*stored), first.then_some(FIRST_TOKEN), stranded, new_account.as_deref()];
            let notes = Vec::from_iter(notes.into_iter().flatten());
            Ok((format!("{token}\n"), Some(notes.join(" "))))
        }
        TokenCommand::List => {
            let mut text = String::from(
                "FINGERPRINT  ROLE      CREATED                   REVOKED                   LAST \
                 USED                 PROCESSES  ACCOUNT\n",
            );
            let uses = api_token_use::all(db).await?;
            let tokens = api_token::all(db).await?;
            for token in &tokens {
                let at = |ms| Timestamp::from_millis(ms).to_string();
                let uses: Vec<_> =
                    uses.iter().filter(
                        |one| one.token_sha256 == token.token_sha256
                    ).map(|one| one.last_used_at_ms).collect();
                let last = uses.iter().copied().max();
                // Each process records its use once a minute, so an older note is of one that has
                // stopped.
                let processes = uses.iter().filter(
                    |at_ms| last.is_some_and(|last| **at_ms > last - 120_000)
                ).count();
                text.push_str(&format!(
                    "{}     {:<8}  {:<24}  {:<24}  {:<24}  {:>9}  {}\n",
                    token.fingerprint(),
                    token.role,
                    at(token.created_at_ms),
                    token.revoked_at_ms.map_or_else(|| "-".into(), at),
                    last.map_or_else(|| "-".into(), at),
                    processes,
                    token.account
                ));
            }
            Ok((text, unlisted_note(&tokens)))
        }
        TokenCommand::Revoke { fingerprint: None, except, .. } => {
            let revoked = api_token::revoke_all(db, except).await?;
            let revoked = revoked.ok_or(
                "nothing was revoked: --except names a token that does not exist or is revoked"
            )?;
            Ok(
                (
                    String::new(),
                    Some(
                        format!("revoked {revoked} tokens; running servers refuse them within 5 s")
                    )
                )
            )
        }
        TokenCommand::Revoke {
            fingerprint: Some(fingerprint),
            ..
        } => match api_token::revoke(db, fingerprint).await? {
            0 => Err(
                "nothing was revoked: no token has this fingerprint, several have it, or the token \
                 is already revoked".into()
            ),
            _ => Ok(
                (String::new(), Some("revoked; running servers refuse the token within 5 s".into()))
            ),
        },
    }
}

/// Names the tokens that the list shows as not revoked, although the latest server refuses them.
fn unlisted_note(tokens: &[api_token::Model]) -> Option<String> {
    let unlisted = tokens
        .iter()
        .filter(|token| token.source == Some(Source::Unlisted) && token.revoked_at_ms.is_none());
    let fingerprints = Vec::from_iter(unlisted.map(api_token::Model::fingerprint));
    (!fingerprints.is_empty()).then(|| {
        format!(
            "the latest server refuses these tokens, because its API_TOKENS no longer has them: {}",
            fingerprints.join(", ")
        )
    })
}

fn new_token() -> String {
    format!("rsv_{}", hex::encode(rand::random::<[u8; 32]>()))
}
