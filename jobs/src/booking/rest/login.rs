//! The table `[login]`: gets a token, such as by OAuth2 client credentials, and keeps it until
//! shortly before it ends.

use std::error::Error;
use std::sync::Arc;

use reqwest::{Method, RequestBuilder, Url, header};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::document::{MappingError, NodeContent, TomlNode};
use super::remarks;
use super::request::{self, HeaderTemplates, RequestTemplate};
use super::rules::Response;
use super::service_account::{self, ServiceAccount};
use super::template::{Template, VariableScope, as_text};
use super::uses::UsedVariables;
use crate::booking::adapter::Fault;
use crate::booking::client::{Client, HttpSettings};
use crate::booking::secrets::Secrets;
use crate::booking::transcript;
use crate::process::boot_clock::BootInstant;

/// The pause after each refusal in a row. Some providers lock an account after ten.
const REFUSAL_BACKOFF_S: [u64; 6] = [1, 4, 16, 64, 256, 900];
/// With these statuses the login has not reached anything that checks credentials, as during the
/// deploy of a gateway. It cannot lock an account, and a long pause would drop accepted requests.
const ROUTING_ERROR_STATUSES: [u16; 7] = [301, 307, 308, 404, 405, 410, 421];
/// A token is kept this long if the response does not say (RFC 6749, section 5.1).
const DEFAULT_SECONDS: u32 = 300;
const JWT_GRANT: &str = "grant_type=urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer";

#[derive(Debug)]
pub(super) struct Login {
    described: LoginMethod,
    seconds: Option<Arc<Template>>,
    /// The fields of the response that may hold the token, such as `data.token`.
    token_fields: Vec<String>,
}

#[derive(Debug)]
enum LoginMethod {
    /// With its base URL, if that is not `BOOKING_URL`.
    Request(Arc<RequestTemplate>, Option<Url>),
    ServiceAccount(Box<service_account::ServiceAccountConfig>),
}

impl Login {
    pub(super) fn read(node: TomlNode, uses: &mut UsedVariables) -> Result<Self, MappingError> {
        if matches!(&node.content, NodeContent::Table(all) if all.contains_key("service_account")) {
            let seconds =
                Template::expression("body.expires_in", node.place.clone(), &["body"], uses)?;
            let fields = Box::new(service_account::ServiceAccountConfig::read(node, uses)?);
            let described = LoginMethod::ServiceAccount(fields);
            return Ok(Self {
                described,
                seconds: Some(Arc::new(seconds)),
                token_fields: Vec::new(),
            });
        }
        let others = ["url", "seconds", "service_account"];
        let mut table = node.into_strict_table(&[&request::FIELDS[..], &others].concat())?;
        let url = table.optional("url").map(|node| {
            crate::process::values::base_url(node.text()?).map_err(|what| node.place.error(what))
        });
        let seconds = table.optional("seconds");
        let seconds =
            seconds.map(|node| Template::read_computed(node, &["body"], uses)).transpose()?;
        let url = url.transpose()?;
        let request = Arc::new(RequestTemplate::read(&mut table, &["secret"], uses)?);
        Ok(Self {
            described: LoginMethod::Request(request, url),
            seconds: seconds.map(Arc::new),
            token_fields: Vec::new(),
        })
    }

    /// Learns from the `uses` of the whole file where the token is. An expression such as
    /// `login[0]` names no field, so any response may then have a token.
    pub(super) fn with_token_fields(self, uses: &UsedVariables) -> Self {
        if uses.unsliced.0.contains_key("login") {
            return self;
        }
        let fields = uses.unsliced.0.keys().filter_map(|name| name.strip_prefix("login."));
        let token_fields = fields.filter(|field| *field != "token_type").map(Into::into).collect();
        Self { token_fields, ..self }
    }
}

/// The logins of this process.
pub(super) struct LoginSession {
    client: Client,
    credentials: Credentials,
    seconds: Option<Arc<Template>>,
    /// As in [`Login`].
    token_fields: Vec<String>,
    /// Has `secret`.
    secrets: Value,
    state: Mutex<LoginState>,
}

enum Credentials {
    Request(Arc<RequestTemplate>),
    ServiceAccount(Box<ServiceAccount>),
}

#[derive(Default)]
struct LoginState {
    latest: Option<LoginAttempt>,
    /// The refusals since the last login that succeeded.
    refusals: usize,
}

struct LoginAttempt {
    ends_at: BootInstant,
    result: Result<Token, Fault>,
}

#[derive(Clone)]
pub(super) struct Token {
    /// Has `login`, the body of the response.
    pub(super) scope: VariableScope,
    /// Tells one login from the next.
    number: u64,
}

impl LoginAttempt {
    /// A `Retry-After` counts down. Otherwise the concurrency limiter would begin its pause anew
    /// for each call.
    fn result(&self) -> Result<Token, Fault> {
        let left = self.ends_at.left();
        self.result.clone().map_err(|why| match why {
            Fault::Busy { .. } => {
                Fault::Busy { retry_after_s: left.as_secs() + u64::from(left.subsec_nanos() > 0) }
            }
            Fault::Status { status, retry_after } => {
                Fault::Status { status, retry_after: retry_after.map(|_| left) }
            }
            why => why,
        })
    }
}

impl LoginSession {
    /// `booking` and `settings` are those of the booking system. The error is one line for the
    /// user.
    pub(super) fn new(
        login: &Login,
        booking: &Client,
        settings: &HttpSettings,
        secrets: &Value,
    ) -> Result<Self, Box<dyn Error>> {
        let (url, credentials) = match &login.described {
            LoginMethod::Request(request, url) => {
                (url.clone(), Credentials::Request(Arc::clone(request)))
            }
            LoginMethod::ServiceAccount(fields) => {
                let account = fields
                    .load_key_file(&VariableScope::of(secrets))
                    .map_err(|error| format!("BOOKING_MAPPING: {error}"))?;
                (Some(account.token_uri.clone()), Credentials::ServiceAccount(Box::new(account)))
            }
        };
        let client =
            url.map_or_else(|| Ok(booking.clone()), |url| Client::for_login(settings, url))?;
        let seconds = login.seconds.clone();
        let secrets = secrets.clone();
        let token_fields = login.token_fields.clone();
        Ok(Self { client, credentials, seconds, token_fields, secrets, state: Mutex::default() })
    }

    /// The current token. Only one login runs at a time. All who waited for one that failed get its
    /// result, instead of trying one after the other.
    pub(super) async fn token(&self, trace: &str) -> Result<Token, Fault> {
        let mut state = self.state.lock().await;
        if let Some(attempt) = state.latest.as_ref().filter(|one| !one.ends_at.left().is_zero()) {
            return attempt.result();
        }
        let mut pause_s = 1;
        let attempt = match self.log_in(trace, &mut pause_s).await {
            Ok((ends_at, token)) => {
                state.refusals = 0;
                LoginAttempt { ends_at, result: Ok(token) }
            }
            Err(why) => {
                let may_lock_account = match &why {
                    Fault::LoginRefused { status, .. } => !ROUTING_ERROR_STATUSES.contains(status),
                    // Some providers refuse with 200 and a page.
                    why => matches!(why, Fault::Unreadable(_)),
                };
                if may_lock_account {
                    let step = state.refusals.min(REFUSAL_BACKOFF_S.len() - 1);
                    pause_s = pause_s.max(REFUSAL_BACKOFF_S[step]);
                    state.refusals += 1;
                }
                let pause_ms = i64::try_from(pause_s * 1000).unwrap_or(i64::MAX);
                LoginAttempt { ends_at: BootInstant::now().plus_ms(pause_ms), result: Err(why) }
            }
        };
        state.latest.insert(attempt).result.clone()
    }

    /// Forgets a token that the system did not accept, unless another call has already replaced it.
    pub(super) async fn forget_token(&self, token: &Token) {
        self.state.lock().await.latest.take_if(|attempt| {
            attempt.result.as_ref().is_ok_and(|latest| latest.number == token.number)
        });
    }

    fn request(&self, trace: &str) -> Result<RequestBuilder, Fault> {
        match &self.credentials {
            Credentials::Request(request) => request
                .build(
                    &self.client,
                    &HeaderTemplates::default(),
                    &VariableScope::of(&self.secrets),
                    trace,
                )
                .map_err(|error| super::report_build_failure(&error)),
            Credentials::ServiceAccount(account) => {
                let jwt = account.jwt().ok_or(Fault::NotBuilt)?;
                // A provider may quote one of its parts.
                let secret = json!([jwt, jwt.split('.').collect::<Vec<_>>()]);
                transcript::register_secrets(&secret);
                remarks::record_secret(&secret);
                let request = self.client.request(Method::POST, &[], trace);
                Ok(request
                    .header(header::CONTENT_TYPE, "application/x-www-form-urlencoded")
                    .body(format!("{JWT_GRANT}&assertion={jwt}")))
            }
        }
    }

    /// Sets `pause_s` to the `Retry-After` of the response.
    async fn log_in(&self, trace: &str, pause_s: &mut u64) -> Result<(BootInstant, Token), Fault> {
        let began = BootInstant::now();
        let (request, remarks) = remarks::collect(|| self.request(trace));
        let reply =
            transcript::without_response_body(self.client.send_instrumented("log in", request?))
                .await?;
        *pause_s = reply.retry_after_s;
        let response = Response::of(&reply, &VariableScope::of(&json!({})));
        match response.status {
            200..300 if response.is_page => {
                return Err(Fault::unreadable("the body of the login is not JSON"));
            }
            200..300 if self.lacks_token(&response) => {
                let fields = self.token_fields.join("` or `");
                transcript::print_note(format_args!("the response to the login has no `{fields}`"));
                return Err(self.refusal(&response, &remarks.secrets));
            }
            200..300 => {}
            407 => return Err(Fault::NotAccepted { status: 407 }),
            429 => return Err(Fault::Busy { retry_after_s: response.retry_after_s }),
            408 | 425 | 500.. => return Err(reply.status_fault()),
            _ => return Err(self.refusal(&response, &remarks.secrets)),
        }
        let seconds = self.seconds.as_ref().and_then(|seconds| {
            let read = |value| as_text(value)?.parse::<u32>().ok();
            seconds
                .evaluate_as(&response.scope, "a number of seconds", read)
                .inspect_err(|error| {
                    transcript::print_note(format_args!(
                        "{error}; a token is kept for {DEFAULT_SECONDS} s"
                    ));
                })
                .ok()
        });
        let seconds = seconds.unwrap_or(DEFAULT_SECONDS);
        for value in response
            .body
            .iter()
            .filter_map(|body| body.as_object())
            .flat_map(|fields| fields.values())
        {
            // Shorter ones, such as `bearer`, are no tokens.
            if value.as_str().is_some_and(|text| text.len() > 7) {
                transcript::register_secrets(value);
            }
        }
        let token = Token {
            scope: VariableScope::of(&json!({"login": response.body})),
            number: rand::random(),
        };
        // Nine tenths, so that a token does not end on its way.
        Ok((began.plus_ms(i64::from(seconds) * 900), token))
    }

    /// One field is enough, because an expression may have a default for the others.
    fn lacks_token(&self, response: &Response) -> bool {
        let value_of = |field: &String| {
            field.split('.').try_fold(response.body.as_ref()?, |value, name| value.get(name))
        };
        let mut values = self.token_fields.iter().filter_map(value_of);
        !self.token_fields.is_empty() && values.all(|value| value.is_null() || value == "")
    }

    /// The fault goes into the log, so it keeps `error` only if that is a word without a secret.
    /// Only the check shows the provider's texts.
    fn refusal(&self, response: &Response, sent: &[Value]) -> Fault {
        let said = |name: &str| response.body.as_ref()?.get(name)?.as_str();
        for name in ["error", "error_description"] {
            if let Some(text) = said(name) {
                transcript::print_note(format_args!("{name}: {text}"));
            }
        }
        let mut secrets = Secrets::default();
        for value in sent.iter().chain([&self.secrets]) {
            secrets.add(value);
        }
        let is_code = |text: &&str| {
            (1..=64).contains(&text.len())
                && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
                && secrets.redact(text) == *text
        };
        let code = said("error").filter(is_code).map(str::to_owned);
        Fault::LoginRefused { status: response.status, code }
    }
}
