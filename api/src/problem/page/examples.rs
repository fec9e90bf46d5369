//! The command that causes a problem, for its page. A page has one only where it gives that
//! problem, and where it cannot make a real booking.

use crate::body::BodyLimits;
use crate::problem::Code;

const KEY: &str = r#""8e03978e-40d5-43e8-bc93-6894a57f9324""#;
/// A second run of the command must not get the stored response of the first.
const NEW_KEY: &str = r#""example-'$RANDOM$RANDOM'""#;
const JSON: &str = "-H 'Content-Type: application/json'";
pub(super) const TOKEN_VARIABLE: &str = "$TOKEN";

/// The server that the commands call.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Server<'a> {
    pub url: &'a str,
    /// It takes callers without a token, and none behind a proxy.
    pub is_open: bool,
    pub uses_sandbox: bool,
    pub limits: BodyLimits,
}

impl Server<'_> {
    pub(super) fn command(self, code: Code) -> Option<String> {
        self.refused_command(code)
            .or_else(|| self.booking_command(code).filter(|_| self.uses_sandbox))
    }

    /// These requests never reach the booking system.
    fn refused_command(self, code: Code) -> Option<String> {
        let (url, room) = (self.url, body("ROOM-101"));
        Some(match code {
            Code::KeyMissing => format!("{} {JSON} \\\n  {room}", self.curl("")),
            Code::KeyMalformed => self.post("\"no closing quote", &room),
            Code::RequestInvalid => {
                self.post(KEY, r#"-d '{"item_code":"ROOM-101","quantity":1.0}'"#)
            }
            Code::Unauthenticated => {
                format!("curl -i {url}/reservations -H 'Authorization: Bearer wrong'")
            }
            Code::Forbidden if self.is_open => format!("{} -H 'Host: example.com'", self.curl("")),
            Code::NotFound => self.curl("/nothing-here"),
            Code::MethodNotAllowed => format!("{} -X PUT", self.curl("")),
            // A proxy would wait for the whole body.
            Code::RequestTimeout if self.is_open => {
                let seconds = self.limits.timeout.as_secs() + 3;
                format!("(printf '{{'; sleep {seconds}) | {}", self.post(KEY, "-X POST -T -"))
            }
            Code::BodyTooLarge => {
                let bytes = self.limits.limit_bytes + 1;
                format!("head -c {bytes} /dev/zero | {}", self.post(KEY, "--data-binary @-"))
            }
            Code::MediaTypeUnsupported => {
                self.post(KEY, "-d '{}'").replace("application/json", "text/plain")
            }
            _ => return None,
        })
    }

    /// These requests may book, and some need an item code of the sandbox.
    fn booking_command(self, code: Code) -> Option<String> {
        let room = body("ROOM-101");
        let patch = |if_match: &str| {
            format!(
                "{}\n{} -X PATCH {JSON} \\\n  -H 'Idempotency-Key: {NEW_KEY}' {if_match}-d \
                 '{{\"quantity\":2}}'",
                self.set_id(&room),
                self.curl("/$ID")
            )
        };
        Some(match code {
            Code::KeyInProgress => format!(
                "KEY=example-$RANDOM$RANDOM\nfor n in 1 2; do {}; done",
                self.post("\"'$KEY'\"", &format!("-H 'Prefer: wait=1' {}", body("SLOW-5")))
            ),
            Code::ReservationBusy => format!(
                "{}\n{} -X DELETE",
                self.set_id(&format!("-H 'Prefer: respond-async' {}", body("SLOW-5"))),
                self.curl("/$ID")
            ),
            Code::VersionStale => patch("-H 'If-Match: \"an-old-one\"' "),
            Code::IfMatchMissing => patch(""),
            Code::KeyReused => format!(
                "for n in 1 2; do {}; done",
                self.post("\"one-key\"", &room.replace(":1,", ":'$n',"))
            ),
            Code::ReferenceReused => format!(
                "for n in 1 2; do {} {JSON} \\\n  {}; done",
                self.curl("/ensure"),
                room.replace(":1,", r#":'$n',"client_reference":"order-reused","#)
            ),
            Code::BookingRejected => self.post("\"sold-out\"", &body("SOLD-OUT")),
            Code::BookingSystemBusy => self.post(NEW_KEY, &body("BUSY")),
            _ => return None,
        })
    }

    /// `path` follows `/reservations`.
    fn curl(self, path: &str) -> String {
        let curl = format!("curl -i {}/reservations{path}", self.url);
        if self.is_open {
            return curl;
        }
        format!("{curl} \\\n  -H \"Authorization: Bearer {TOKEN_VARIABLE}\"")
    }

    fn post(self, key: &str, arguments: &str) -> String {
        format!("{} {JSON} \\\n  -H 'Idempotency-Key: {key}' {arguments}", self.curl(""))
    }

    /// Makes a reservation, and keeps its id in `$ID`.
    fn set_id(self, arguments: &str) -> String {
        let post = self.post(NEW_KEY, &format!("-s {arguments}"));
        format!("ID=$({post} \\\n  | tr -d '\\r' | sed -n 's|^[Ll]ocation: .*/||p')")
    }
}

fn body(item_code: &str) -> String {
    format!(r#"-d '{{"item_code":"{item_code}","quantity":1,"reserved_by":"Hanako Yamada"}}'"#)
}
