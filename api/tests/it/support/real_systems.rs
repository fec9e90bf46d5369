//! The real programs that the files in `mappings/` describe.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::gateway::Gateway;
use super::prelude::*;
use super::service::Setup;
use crate::common::process::{Process, Program};
use crate::common::wire::{HttpConnection, UnframedBody};

/// Pairs of a text in a mapping and its replacement.
pub type Edits<'a> = &'a [(&'a str, &'a str)];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// One of our programs with a copy of a shipped mapping. A booking may show 5 s late, which allows
/// for a slow machine.
pub fn mapped(case: &Case, program: &'static str, name: &str, edits: Edits<'_>) -> Setup {
    let mut text = std::fs::read_to_string(root().join(format!("mappings/{name}.toml"))).unwrap();
    for (old, new) in [("absent_after = \"60s\"", "absent_after = \"5s\"")].iter().chain(edits) {
        assert!(text.contains(old), "{name}.toml has no {old}");
        text = text.replacen(old, new, 1);
    }
    let file = case.folder().join(format!("{}.toml", case.key()));
    std::fs::write(&file, text).unwrap();
    case.program(program)
        .unset("ABSENT_AFTER")
        .set("BOOKING_PROTOCOL", "rest")
        .set("BOOKING_MAPPING", file.display())
}

/// Calls the system as its staff would.
async fn call(port: u16, method: &str, target: &str, token: &str, body: &Value) -> Value {
    let reply = try_call(port, method, target, token, body).await;
    assert!(reply.status < 300, "{method} {target}: {reply:?}");
    reply.json()
}

async fn try_call(port: u16, method: &str, target: &str, token: &str, body: &Value) -> Reply {
    call_as(port, method, target, &format!("Token {token}"), body).await
}

/// HTTP/1.0 gets a response without chunks.
pub async fn call_as(port: u16, method: &str, target: &str, login: &str, body: &Value) -> Reply {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let head = format!(
        "Host: 127.0.0.1:{port}\r\nAuthorization: {login}\r\nContent-Type: \
         application/json\r\nContent-Length: {}",
        body.len()
    );
    let mut wire = HttpConnection::connect(port).await.unwrap();
    wire.write(format!("{method} {target} HTTP/1.0\r\n{head}\r\n\r\n{body}").as_bytes())
        .await
        .unwrap();
    Reply::new(wire.read(UnframedBody::UntilClose).await.unwrap())
}

pub struct JsonServer {
    port: u16,
    pub gateway: Gateway,
    _process: Process,
}

impl JsonServer {
    /// Its tests break calls, and wait for the in-flight window.
    pub async fn start(case: &Case) -> Self {
        case.use_short_timeouts();
        let path = root().join("target/json-server/node_modules/.bin/json-server");
        assert!(path.exists(), "json-server is missing: run `make tools`");
        let (port, data) = (free_port(), format!("{}.json", case.key()));
        std::fs::write(case.folder().join(&data), r#"{"bookings": [], "archive": []}"#).unwrap();
        let mut program = Program::new(
            path,
            BTreeMap::from([("PATH".into(), std::env::var("PATH").unwrap())]),
            case.folder(),
            "json-server",
        );
        program.arguments = ["--quiet", "--host", "127.0.0.1", "--port", &port.to_string(), &data]
            .map(str::to_owned)
            .to_vec();
        let server =
            Self { port, gateway: Gateway::to(port).await, _process: Process::start(program) };
        eventually("json-server listens", async || {
            tokio::net::TcpStream::connect(("127.0.0.1", port)).await.ok()
        })
        .await;
        // Its first response is slow.
        server.rows().await;
        server
    }

    pub fn program(&self, case: &Case, program: &'static str, edits: Edits<'_>) -> Setup {
        mapped(case, program, "json-server", edits)
            .set("BOOKING_URL", format!("http://127.0.0.1:{}", self.gateway.port))
    }

    pub async fn call(&self, method: &str, target: &str, body: &Value) -> Value {
        call(self.port, method, target, "none", body).await
    }

    pub async fn rows(&self) -> Vec<Value> {
        serde_json::from_value(self.call("GET", "/bookings", &Value::Null).await).unwrap()
    }
}

/// A new product in the pretix that `.ci/with-pretix` has started. It is the item `ROOM-101`.
pub struct Pretix {
    port: u16,
    pub token: String,
    pub product: u64,
    pub gateway: Gateway,
}

impl Pretix {
    const ORGANIZER: &str = "/api/v1/organizers/acme";
    const TIMEOUT: Duration = Duration::from_secs(8);

    pub async fn with_product(price: &str, seats: u32) -> Self {
        let setting = |name| std::env::var(name).expect("run `make test-pretix`");
        let port = setting("PRETIX_PORT").parse().unwrap();
        let mut pretix = Self {
            port,
            token: setting("PRETIX_TOKEN"),
            product: 0,
            gateway: Gateway::with_timeout(port, Self::TIMEOUT).await,
        };
        let product = json!({
            "name": {"en": "Ticket"},
            "default_price": price,
            "admission": true,
            "personalized": true
        });
        pretix.product = pretix.call("POST", "items/", &product).await["id"].as_u64().unwrap();
        pretix.call(
            "POST",
            "quotas/",
            &json!({"name": "Seats", "size": seats, "items": [pretix.product], "variations": []})
        ).await;
        pretix
    }

    /// Takes the event away from the team of the token, or gives it back. Its orders stay.
    pub async fn show_event(&self, is_shown: bool) {
        self.call_organizer("PATCH", "teams/1/", &json!({"all_events": is_shown})).await;
    }

    pub fn program(&self, case: &Case, program: &'static str, edits: Edits<'_>) -> Setup {
        let product = format!("product = {}\n", self.product);
        let setup = mapped(
            case,
            program,
            "pretix",
            &[&[("product = 1\n", &*product), ("items.TICKET", "items.ROOM-101")], edits].concat(),
        );
        let setup = setup.set(
            "BOOKING_URL",
            format!("http://127.0.0.1:{}{}", self.gateway.port, Self::ORGANIZER),
        );
        setup
            .set("BOOKING_TOKEN", &self.token)
            .set("BOOKING_TIMEOUT", format!("{}s", Self::TIMEOUT.as_secs()))
    }

    /// `target` is below the event.
    pub async fn call(&self, method: &str, target: &str, body: &Value) -> Value {
        self.call_organizer(method, &format!("events/conf/{target}"), body).await
    }

    pub async fn call_organizer(&self, method: &str, target: &str, body: &Value) -> Value {
        call(self.port, method, &format!("{}/{target}", Self::ORGANIZER), &self.token, body).await
    }

    pub async fn try_call_organizer(&self, method: &str, target: &str, body: &Value) -> Reply {
        try_call(self.port, method, &format!("{}/{target}", Self::ORGANIZER), &self.token, body)
            .await
    }

    /// The orders of the product that are not cancelled.
    pub async fn orders(&self) -> Vec<Value> {
        let mut orders = Vec::new();
        for page in 1.. {
            let page = self
                .call("GET", &format!("orders/?item={}&page={page}", self.product), &Value::Null)
                .await;
            orders.extend(
                page["results"]
                    .as_array()
                    .unwrap()
                    .iter()
                    .filter(|order| order["status"] != "c")
                    .cloned(),
            );
            if page["next"].is_null() {
                break;
            }
        }
        orders
    }
}
