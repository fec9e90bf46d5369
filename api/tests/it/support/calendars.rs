//! Mocks of Microsoft Graph, Google Calendar and Garoon, over TLS. They follow the vendors'
//! documents, and were never compared with a real tenant.

use std::collections::{BTreeMap, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use chrono::{DateTime, FixedOffset, Utc};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::{ServerConfig, crypto};

use super::openssl::openssl;
use super::prelude::*;
use super::service::Setup;
use crate::common::mock;
use crate::common::wire::{HttpConnection, Message, UnframedBody, response};
use Vendor::{Garoon, Google, Microsoft};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vendor {
    Microsoft,
    Google,
    Garoon,
}

impl Vendor {
    /// The shipped mapping, the path of `BOOKING_URL`, and the path of the events below it.
    const fn names(self) -> [&'static str; 3] {
        match self {
            Microsoft => ["microsoft-365", "/v1.0/users/desk@example.com", "/events"],
            Google => ["google-calendar", "/calendar/v3", "/calendars/primary/events"],
            Garoon => ["garoon", "/g/api/v1", "/schedule/events"],
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoomResponse {
    NotYet,
    Accepted,
    Declined,
    /// Staff have put another room in its place.
    Replaced,
}

/// How the next creation or deletion fails.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum InjectedFault {
    RequestLost,
    ResponseLost,
    Throttled,
    /// The event is gone between our lookup and our deletion.
    StaffWereFaster,
    /// The vendor answers with this status and code, and does nothing.
    Error(u16, &'static str),
}

#[derive(Clone)]
pub struct Event {
    /// The body of its creation.
    pub sent: Value,
    pub answer: RoomResponse,
    pub is_deleted: bool,
}

#[expect(clippy::struct_excessive_bools, reason = "each is a switch of its own")]
pub struct State {
    vendor: Vendor,
    /// Takes the other side of whatever the vendor leaves open: our room comes last and in
    /// capitals, a repeated id books again, deleted events vanish, and fields are left out.
    is_awkward: bool,
    pub events: Vec<Event>,
    pub troubles: VecDeque<InjectedFault>,
    /// The room waits for a person. Otherwise it answers before the next lookup.
    pub has_manager: bool,
    /// Lookups show nothing.
    pub lags: bool,
    /// Google shows only the dates of the events.
    pub is_all_day: bool,
    /// The one credential that works is gone. A new login brings another.
    pub has_expired: bool,
    /// The provider no longer accepts our secret.
    pub is_revoked: bool,
    pub logins: usize,
    pub lookups: usize,
}

pub struct Calendar {
    state: Arc<Mutex<State>>,
    folder: PathBuf,
    url: String,
}

/// Puts TLS in front of a port. `calendar.crt` in the folder is its certificate.
async fn with_tls(folder: &Path, plain: u16) -> u16 {
    openssl(
        folder,
        "req -x509 -newkey rsa:2048 -nodes -subj /CN=calendar -keyout calendar.key -out \
         calendar.crt -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE",
    );
    let certificate = CertificateDer::from_pem_file(folder.join("calendar.crt")).unwrap();
    let key = PrivateKeyDer::from_pem_file(folder.join("calendar.key")).unwrap();
    #[expect(deprecated, reason = "the programs use ring too")]
    let config = ServerConfig::builder_with_provider(crypto::ring::default_provider().into());
    let config = config.with_safe_default_protocol_versions().unwrap().with_no_client_auth();
    let tls = TlsAcceptor::from(Arc::new(config.with_single_cert(vec![certificate], key).unwrap()));
    mock::serve(&(tls, plain), |(tls, plain), wire| async move {
        let Ok(mut outer) = tls.accept(wire.stream).await else { return };
        let mut inner = HttpConnection::connect(plain).await.unwrap().stream;
        let _ = tokio::io::copy_bidirectional(&mut outer, &mut inner).await;
    })
    .await
}

impl Calendar {
    pub async fn start(case: &Case, vendor: Vendor, is_awkward: bool) -> Self {
        let state = Arc::new(Mutex::new(State {
            vendor,
            is_awkward,
            events: Vec::new(),
            troubles: VecDeque::new(),
            has_manager: false,
            lags: false,
            is_all_day: false,
            has_expired: false,
            is_revoked: false,
            logins: 0,
            lookups: 0,
        }));
        let folder = case.folder().to_owned();
        let port = with_tls(&folder, mock::serve(&state, serve).await).await;
        let (origin, [name, base, _]) = (format!("https://127.0.0.1:{port}"), vendor.names());
        let key = json!({
            "type": "service_account", "client_email": "rooms@example.com", "private_key_id": "1",
            "private_key": std::fs::read_to_string(folder.join("calendar.key")).unwrap(),
            "token_uri": format!("{origin}/token")
        });
        std::fs::write(folder.join("google.json"), key.to_string()).unwrap();
        let shipped = format!("{}/../mappings/{name}.toml", env!("CARGO_MANIFEST_DIR"));
        let file = std::fs::read_to_string(shipped).unwrap();
        let file = file.replace("https://login.microsoftonline.com", &origin);
        std::fs::write(folder.join("calendar.toml"), file).unwrap();
        Self { state, folder, url: format!("{origin}{base}") }
    }

    pub fn edit_mapping(&self, edit: impl FnOnce(String) -> String) {
        let file = self.folder.join("calendar.toml");
        std::fs::write(&file, edit(std::fs::read_to_string(&file).unwrap())).unwrap();
    }

    pub fn program(&self, case: &Case, program: &'static str) -> Setup {
        [
            ("BOOKING_PROTOCOL", "rest"),
            ("BOOKING_MAPPING", "calendar.toml"),
            ("BOOKING_URL", &self.url),
            ("BOOKING_TIMEOUT", "10s"),
            ("BOOKING_CONNECT_TIMEOUT", "8s"),
            ("SSL_CERT_FILE", "calendar.crt"),
            ("MICROSOFT_CLIENT_ID", "our-client"),
            ("MICROSOFT_CLIENT_SECRET", "s3cret"),
            ("GOOGLE_KEY_FILE", "google.json"),
            ("GOOGLE_ORGANISER", "desk@example.com"),
            ("GAROON_USER", "desk"),
            ("GAROON_PASSWORD", "s3cret"),
        ]
        .into_iter()
        .fold(case.program(program).unset("ABSENT_AFTER"), |all, (name, it)| all.set(name, it))
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

async fn serve(state: Arc<Mutex<State>>, mut wire: HttpConnection) {
    while let Ok(request) = wire.read(UnframedBody::Empty).await {
        let answer = state.lock().unwrap().answer(&request);
        let _ = wire.write(&answer).await;
    }
}

fn reply(status: u16, body: &Value) -> Vec<u8> {
    response(status, "application/json", &[], body.to_string().as_bytes())
}

fn fields(encoded: &[u8]) -> BTreeMap<String, String> {
    form_urlencoded::parse(encoded).into_owned().collect()
}

/// Graph writes the zone beside the time.
fn time(text: &str) -> DateTime<Utc> {
    text.parse().or_else(|_| format!("{text}Z").parse()).expect("a time")
}

fn period(sent: &Value) -> [DateTime<Utc>; 2] {
    ["start", "end"].map(|name| time(sent[name]["dateTime"].as_str().unwrap()))
}

impl State {
    /// The events that hold the room, or may still get it.
    pub fn standing(&self) -> usize {
        self.events
            .iter()
            .filter(|it| !it.is_deleted && it.answer != RoomResponse::Declined)
            .count()
    }

    pub fn newest(&mut self) -> &mut Event {
        self.events.last_mut().unwrap()
    }

    fn error(&self, status: u16, code: &str) -> Vec<u8> {
        let error = match self.vendor {
            Microsoft => json!({"code": code, "message": "No."}),
            Google => json!({"code": status, "errors": [{"reason": code}], "message": "No."}),
            Garoon if self.is_awkward && code != "GRN_REST_API_00220" => {
                return response(status, "text/html", &[("X-Cybozu-Error", code)], b"<html>");
            }
            Garoon => json!({"errorCode": code, "message": "No."}),
        };
        reply(status, &json!({"error": error}))
    }

    fn answer(&mut self, request: &Message) -> Vec<u8> {
        let words = Vec::from_iter(request.start_line.split(' '));
        let (path, query) = words[1].split_once('?').unwrap_or((words[1], ""));
        if path.ends_with("/token") {
            return self.log_in(&fields(&request.body));
        }
        let (header, credential) = match self.vendor {
            Garoon => ("x-cybozu-authorization", "ZGVzazpzM2NyZXQ=".to_owned()),
            _ => ("authorization", format!("Bearer token-number-{}", self.logins)),
        };
        if self.has_expired || request.header(header) != Some(&credential) {
            return self.error(401, "expired");
        }
        let Some(id) = path.strip_prefix(&self.vendor.names()[1..].concat()) else {
            return response(404, "text/plain", &[], b"Not Found");
        };
        let id = id.trim_start_matches('/');
        if words[0] == "GET" {
            return self.find(id, &fields(query.as_bytes()));
        }
        let trouble = self.troubles.pop_front();
        let body = serde_json::from_slice(&request.body).unwrap_or_default();
        let lost = response(504, "text/html", &[], b"<html>");
        let throttled = match self.vendor {
            Google => self.error(403, "rateLimitExceeded"),
            _ => response(429, "application/json", &[("Retry-After", "1")], b"{}"),
        };
        let answer = match (trouble, words[0]) {
            (Some(InjectedFault::RequestLost), _) => return lost,
            (Some(InjectedFault::Error(status, code)), _) => return self.error(status, code),
            (Some(InjectedFault::Throttled), _) if !(self.vendor == Google && self.is_awkward) => {
                return throttled;
            }
            (_, "POST") => self.create(body),
            (_, "PATCH") => self.change(id, body),
            _ => self.delete(id, trouble == Some(InjectedFault::StaffWereFaster)),
        };
        match trouble {
            Some(InjectedFault::ResponseLost) => lost,
            Some(InjectedFault::Throttled) => throttled,
            _ => answer,
        }
    }

    fn log_in(&mut self, form: &BTreeMap<String, String>) -> Vec<u8> {
        let has = |name: &str, text: &str| form.get(name).is_some_and(|it| it.contains(text));
        let is_valid = match self.vendor {
            Google => has("grant_type", "jwt-bearer") && has("assertion", "."),
            _ => has("client_secret", "s3cret") && has("scope", "graph.microsoft.com/.default"),
        };
        if !is_valid || self.is_revoked {
            return reply(400, &json!({"error": "invalid_client"}));
        }
        (self.logins, self.has_expired) = (self.logins + 1, false);
        let token = format!("token-number-{}", self.logins);
        reply(200, &json!({"access_token": token, "token_type": "Bearer", "expires_in": 3599}))
    }

    /// Whether another event than the one `at` this index holds the room.
    fn is_taken(&self, at: usize, sent: &Value) -> bool {
        let [start, end] = period(sent);
        self.events.iter().enumerate().any(|(other, it)| {
            let holds = other != at && !it.is_deleted && it.answer == RoomResponse::Accepted;
            holds && period(&it.sent)[0] < end && start < period(&it.sent)[1]
        })
    }

    /// Garoon decides immediately, unless a person must approve.
    fn garoon_decides(&self, at: usize, sent: &Value) -> Result<RoomResponse, Vec<u8>> {
        if period(sent)[1] > time("2038-01-01T00:00:00Z") {
            Err(self.error(400, "GRN_REST_API_00220"))
        } else if self.is_taken(at, sent) {
            Err(self.error(400, "GRN_SCHD_13208"))
        } else if self.has_manager {
            assert!(sent["facilityUsingPurpose"].is_string(), "{sent}");
            Ok(RoomResponse::NotYet)
        } else {
            Ok(RoomResponse::Accepted)
        }
    }

    fn create(&mut self, sent: Value) -> Vec<u8> {
        let at = self.events.len();
        let repeats = |name| self.events.iter().any(|it| it.sent[name] == sent[name]);
        let answer = match self.vendor {
            Microsoft if !self.is_awkward && repeats("transactionId") => {
                Err(self.error(400, "ErrorDuplicateTransactionId"))
            }
            Google if !self.is_awkward && repeats("id") => Err(self.error(409, "duplicate")),
            Garoon => self.garoon_decides(at, &sent),
            _ => Ok(RoomResponse::NotYet),
        };
        answer.map_or_else(std::convert::identity, |answer| {
            self.events.push(Event { sent, answer, is_deleted: false });
            reply(if self.vendor == Google { 200 } else { 201 }, &self.row(at))
        })
    }

    /// Only Garoon's file changes events. The awkward Garoon keeps an approval.
    fn change(&mut self, id: &str, change: Value) -> Vec<u8> {
        let at = self.index(id).unwrap();
        let sent = changed(&self.events[at].sent, change);
        self.garoon_decides(at, &sent).map_or_else(std::convert::identity, |answer| {
            let answer = if self.is_awkward { self.events[at].answer } else { answer };
            self.events[at] = Event { sent, answer, is_deleted: false };
            reply(200, &self.row(at))
        })
    }

    fn delete(&mut self, id: &str, is_gone: bool) -> Vec<u8> {
        let at = self.index(id).unwrap();
        let was_deleted = std::mem::replace(&mut self.events[at].is_deleted, true);
        match self.vendor {
            _ if !was_deleted && !is_gone => response(204, "text/plain", &[], b""),
            Microsoft => self.error(404, "ErrorItemNotFound"),
            Google => self.error(410, "deleted"),
            Garoon => self.error(if self.is_awkward { 400 } else { 404 }, "GRN_SCHD_13001"),
        }
    }

    fn index(&self, id: &str) -> Option<usize> {
        (0..self.events.len()).rfind(|at| self.row(*at)["id"] == id)
    }

    fn find(&mut self, id: &str, query: &BTreeMap<String, String>) -> Vec<u8> {
        self.lookups += 1;
        for at in 0..self.events.len() {
            if self.events[at].answer == RoomResponse::NotYet && !self.has_manager {
                let is_taken = self.is_taken(at, &self.events[at].sent);
                self.events[at].answer =
                    if is_taken { RoomResponse::Declined } else { RoomResponse::Accepted };
            }
        }
        let rows = |matches: &dyn Fn(&Value) -> bool| {
            let events = self.events.iter().enumerate();
            let shown = events.filter(|(_, it)| !self.lags && !it.is_deleted && matches(&it.sent));
            Vec::from_iter(shown.map(|(at, _)| self.row(at)))
        };
        match self.vendor {
            Microsoft => {
                let rows = rows(&|sent| {
                    let property = &sent["singleValueExtendedProperties"][0];
                    let [id, value] = ["id", "value"].map(|name| property[name].as_str().unwrap());
                    let test = format!("ep/id eq '{id}' and ep/value eq '{value}'");
                    query["$filter"] == format!("singleValueExtendedProperties/Any(ep: {test})")
                });
                reply(200, &json!({"value": rows}))
            }
            Google => match self.index(id).filter(|_| !self.lags) {
                Some(at) if !self.events[at].is_deleted => reply(200, &self.row(at)),
                Some(_) if !self.is_awkward => {
                    reply(200, &json!({"id": id, "status": "cancelled"}))
                }
                _ => self.error(404, "notFound"),
            },
            Garoon => {
                let [from, until] =
                    ["rangeStart", "rangeEnd"].map(|it| query.get(it).map(|it| time(it)));
                if from.max(until) > Some(time("2037-12-31T00:00:00+09:00")) {
                    return self.error(400, "GRN_REST_API_00220");
                }
                let rows = rows(&|sent| {
                    let [start, end] = period(sent);
                    sent["attendees"][0]["code"] == "desk"
                        && sent["notes"].as_str().unwrap().contains(&query["keyword"])
                        && from.is_none_or(|from| from < end)
                        && until.is_none_or(|until| start < until)
                });
                reply(200, &json!({"events": rows, "hasNext": false}))
            }
        }
    }

    /// The event as the vendor shows it.
    fn row(&self, at: usize) -> Value {
        let Event { sent, answer, .. } = &self.events[at];
        let word = |words: [&'static str; 3]| words[*answer as usize % 3];
        // The other room has always accepted.
        let rooms = |asked: &Value, word, accepted, entry: fn(String, &str) -> Value| {
            let asked = asked.as_str().unwrap();
            let name = if self.is_awkward { asked.to_uppercase() } else { asked.to_owned() };
            let other = self.is_awkward || *answer == RoomResponse::Replaced;
            let other = other.then(|| entry("other@example.com".into(), accepted));
            let ours = (*answer != RoomResponse::Replaced).then(|| entry(name, word));
            Vec::from_iter(other.into_iter().chain(ours))
        };
        let tokyo = FixedOffset::east_opt(9 * 3600).unwrap();
        let [start, end] = period(sent).map(|at| match self.vendor {
            Microsoft => {
                json!({"dateTime": at.format("%FT%T.0000000").to_string(), "timeZone": "UTC"})
            }
            Google if self.is_all_day => json!({"date": at.format("%F").to_string()}),
            _ => {
                json!({"dateTime": at.with_timezone(&tokyo).to_rfc3339(), "timeZone": "Asia/Tokyo"})
            }
        });
        let undecided = |one, other| if self.is_awkward { other } else { one };
        let own = match self.vendor {
            Microsoft => {
                let word = word([undecided("none", "tentativelyAccepted"), "accepted", "declined"]);
                let asked = &sent["attendees"][0]["emailAddress"]["address"];
                let attendees = rooms(
                    asked,
                    word,
                    "accepted",
                    |name, word| json!({"emailAddress": {"address": name}, "status": {"response": word}}),
                );
                json!({
                    "id": format!("AAkALg-{at}_Q=="), "isCancelled": false, "attendees": attendees,
                    "singleValueExtendedProperties": null
                })
            }
            Google => {
                let word = word([undecided("needsAction", "tentative"), "accepted", "declined"]);
                let attendees = rooms(
                    &sent["attendees"][0]["email"],
                    word,
                    "accepted",
                    |name, word| json!({"email": name, "responseStatus": word}),
                );
                json!({"status": "confirmed", "attendees": attendees})
            }
            Garoon => {
                let asked = sent["facilities"].as_array().unwrap().last().map(|it| &it["code"]);
                let word = word(["IN_PROGRESS", "APPROVED", "REJECTED"]);
                let requests = rooms(
                    asked.unwrap(),
                    word,
                    "APPROVED",
                    |name, word| json!({"facility": {"code": name}, "status": word}),
                );
                let held =
                    requests.iter().filter(|it| !self.is_awkward || it["status"] != "REJECTED");
                let facilities = Vec::from_iter(held.map(|it| it["facility"].clone()));
                let shows =
                    self.has_manager && !(self.is_awkward && *answer == RoomResponse::NotYet);
                json!({
                    "id": (at + 1).to_string(), "facilities": facilities,
                    "facilityUsageRequests": shows.then_some(requests)
                })
            }
        };
        changed(&changed(sent, own), json!({"start": start, "end": end}))
    }
}
