//! The table `[login]`: gets a token, such as by OAuth2 client credentials, and keeps it until
//! shortly before it ends.

use reqwest::Url;
use serde_json::json;
use tokio::sync::Mutex;

use super::document::{Mistake, Node};
use super::request::{self, Headers, Request};
use super::rules::Response;
use super::template::{Scope, Template, Uses, as_text};
use crate::booking::adapter::Fault;
use crate::booking::client::Client;
use crate::booking::transcript;
use crate::process::boot_clock::BootInstant;

/// All who waited for a login that failed get its result, instead of trying one after the other.
const FAILURE_LASTS_MS: i64 = 1000;
/// A token is kept this long if the response does not say (RFC 6749, section 5.1).
const DEFAULT_SECONDS: u32 = 300;

#[derive(Debug)]
pub(super) struct Login {
    /// The base address, if it is not `BOOKING_URL`.
    pub(super) url: Option<Url>,
    request: Request,
    seconds: Option<Template>,
}

impl Login {
    pub(super) fn read(node: Node, uses: &mut Uses) -> Result<Self, Mistake> {
        let mut table = node.table(&[&request::MEMBERS[..], &["url", "seconds"]].concat())?;
        let url = table.optional("url").map(|node| {
            crate::process::values::base_address(node.text()?)
                .map_err(|what| node.place.mistake(what))
        });
        let seconds = table.optional("seconds");
        let seconds =
            seconds.map(|node| Template::read_computed(node, &["body"], uses)).transpose()?;
        Ok(Self {
            url: url.transpose()?,
            request: Request::read(&mut table, &["secret"], uses)?,
            seconds,
        })
    }
}

/// The latest login of this process.
pub(super) struct Session {
    client: Client,
    latest: Mutex<Option<Attempt>>,
}

#[derive(Clone)]
struct Attempt {
    ends_at: BootInstant,
    result: Result<Token, Fault>,
}

#[derive(Clone)]
pub(super) struct Token {
    /// Has `login`, the body of the response.
    pub(super) scope: Scope,
    /// Tells one login from the next.
    number: u64,
}

impl Session {
    pub(super) fn new(client: Client) -> Self {
        Self { client, latest: Mutex::default() }
    }

    /// The current token. Only one login runs at a time.
    pub(super) async fn token(
        &self,
        login: &Login,
        secrets: &Scope,
        trace: &str,
    ) -> Result<Token, Fault> {
        let mut latest = self.latest.lock().await;
        if let Some(attempt) = latest.as_ref().filter(|attempt| !attempt.ends_at.left().is_zero()) {
            return attempt.result.clone();
        }
        let attempt = match self.log_in(login, secrets, trace).await {
            Ok((ends_at, token)) => Attempt { ends_at, result: Ok(token) },
            Err(why) => {
                Attempt { ends_at: BootInstant::now().plus_ms(FAILURE_LASTS_MS), result: Err(why) }
            }
        };
        latest.insert(attempt).result.clone()
    }

    /// Forgets a token that the system did not accept, unless another call has already replaced it.
    pub(super) async fn forget(&self, token: &Token) {
        self.latest.lock().await.take_if(|attempt| {
            attempt.result.as_ref().is_ok_and(|latest| latest.number == token.number)
        });
    }

    async fn log_in(
        &self,
        login: &Login,
        secrets: &Scope,
        trace: &str,
    ) -> Result<(BootInstant, Token), Fault> {
        let began = BootInstant::now();
        let request = login
            .request
            .build(&self.client, &Headers::default(), secrets, trace)
            .map_err(|mistake| super::unsent(&mistake))?;
        let reply =
            transcript::without_response_body(self.client.exchange("log in", request)).await?;
        let response = Response::of(&reply, &Scope::of(&json!({})));
        match response.status {
            200..300 => {}
            429 => return Err(Fault::Busy { retry_after_s: response.retry_after_s }),
            500.. => return Err(reply.inconclusive()),
            status => return Err(Fault::NotAccepted { status }),
        }
        let seconds = login.seconds.as_ref().and_then(|seconds| {
            let read = |value| as_text(value)?.parse::<u32>().ok();
            seconds
                .typed(&response.scope, "a number of seconds", read)
                .inspect_err(|mistake| {
                    transcript::note(format_args!(
                        "{mistake}; a token is kept for {DEFAULT_SECONDS} s"
                    ));
                })
                .ok()
        });
        let seconds = seconds.unwrap_or(DEFAULT_SECONDS);
        for value in response
            .body
            .iter()
            .filter_map(|body| body.as_object())
            .flat_map(|members| members.values())
        {
            // Shorter ones, such as `bearer`, are no tokens.
            if value.as_str().is_some_and(|text| text.len() > 7) {
                transcript::hide(value);
            }
        }
        let token =
            Token { scope: Scope::of(&json!({"login": response.body})), number: rand::random() };
        // Nine tenths, so that a token does not end on its way.
        Ok((began.plus_ms(i64::from(seconds) * 900), token))
    }
}
