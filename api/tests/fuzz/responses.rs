//! Responses of the booking system. The client must classify each one as in the table of
//! `docs/connect/protocol.md`.

use super::runner::{bytes, fuzz};
use entity::tables::reservation::Details;
use jobs::booking::adapter::{Adapter as _, Fault, Lookup, WriteReply};
use jobs::booking::http::HttpBookingSystem;
use jobs::booking::{Context, Created, HttpSettings, NewBooking, Refusal, Unknown};
use proptest::prelude::*;
use serde::de::IgnoredAny;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const REFERENCE: &str = "01900000-0000-7000-8000-000000000000";
const WORDS: &[&str] = &[
    "{",
    "}",
    "\"",
    ":",
    ",",
    "null",
    "\"booking_id\":",
    "\"reference\":",
    "\"01900000-0000-7000-8000-000000000000\"",
    "\"BK-1\"",
    "\\u0000",
    "[",
    "]",
    "1",
    "\"quantity\":",
    "<",
];

const WARNINGS: &[&str] = &[
    "Warning: x in {main} ",
    r#"Warning: unexpected token "{" "#,
    r#"Warning: Undefined array key "booking_id" "#,
    r#"Notice: {"booking_id":false} "#,
    r#"<script>form = {"id":1,"booking_id":""}</script>"#,
];

#[derive(Clone, Debug)]
struct Script {
    status: u16,
    content_type: &'static str,
    retry_after: &'static str,
    body: Vec<u8>,
    /// Whether the last byte is sent before the connection ends.
    whole: bool,
}

fn script() -> impl Strategy<Value = Script> {
    let known = vec![
        200_u16, 201, 202, 204, 301, 307, 400, 401, 402, 403, 404, 405, 408, 409, 410, 418, 422,
        425, 429, 500, 502, 503, 504,
    ];
    // 200 is frequent, because its meaning depends on the body.
    let status = prop_oneof![1 => Just(200), 3 => prop::sample::select(known), 1 => 200..600_u16];
    let content_type = prop::sample::select(vec![
        "application/json",
        "application/problem+json",
        "text/html",
        "Application/JSON; charset=utf-8",
        "",
    ]);
    let retry_after = prop::sample::select(vec![
        "",
        "7",
        "0",
        "-1",
        "1e3",
        "99999999999",
        "Wed, 02 Dec 2026 05:00:00 GMT",
        "soon",
    ]);
    let warning = || prop_oneof![5 => Just(""), 2 => prop::sample::select(WARNINGS)];
    let body = (warning(), bytes(include_str!("corpus/answers.txt"), WORDS), warning())
        .prop_map(|(before, body, after)| [before.as_bytes(), &body, after.as_bytes()].concat());
    (status, content_type, retry_after, body, prop::bool::weighted(0.9)).prop_map(
        |(status, content_type, retry_after, body, whole)| Script {
            status,
            content_type,
            retry_after,
            body,
            whole,
        },
    )
}

impl Script {
    fn has_body(&self) -> bool {
        !matches!(self.status, 204 | 304)
    }

    fn encoded(&self) -> Vec<u8> {
        let mut head =
            format!("HTTP/1.1 {} x\r\nContent-Length: {}\r\n", self.status, self.body.len());
        for (name, value) in
            [("Content-Type", self.content_type), ("Retry-After", self.retry_after)]
        {
            if !value.is_empty() {
                head += &format!("{name}: {value}\r\n");
            }
        }
        let mut response = format!("{head}\r\n").into_bytes();
        if self.has_body() {
            response.extend_from_slice(&self.body);
        }
        if !self.whole {
            response.pop();
        }
        response
    }

    /// The booking id in the body, if it is readable. `must_name` requires our reference. A
    /// duplicate field makes the body unreadable.
    fn booking_id(&self, must_name: bool) -> Option<String> {
        #[derive(serde::Deserialize)]
        struct Shown {
            booking_id: serde_json::Value,
            reference: Option<String>,
        }
        // serde would also accept an array of the values in the right order.
        let Shown { booking_id, reference } =
            serde_json::from_str(&self.text()).ok().filter(|_| self.body.contains(&b'{'))?;
        let booking_id = booking_id
            .as_str()
            .map(str::to_owned)
            .or_else(|| Some(booking_id.as_u64()?.to_string()))?;
        let named = reference.map_or(!must_name, |reference| reference == REFERENCE);
        let blank = booking_id.chars().all(char::is_whitespace);
        let length = booking_id.chars().count();
        let is_odd =
            booking_id.contains(|c: char| c.is_control() || c == char::REPLACEMENT_CHARACTER);
        (named && !blank && length <= 255 && !is_odd).then_some(booking_id)
    }

    /// Whether the response is a success that shows no booking, and is no page of a gateway.
    fn reports_booking(&self) -> bool {
        let is_success = (200..300).contains(&self.status);
        if !self.whole {
            return is_success && self.has_body() && !self.body.is_empty();
        }
        let is_page = !self.content_type.to_lowercase().contains("json")
            && serde_json::from_str::<IgnoredAny>(&self.text()).is_err();
        match self.status {
            200 => self.booking_id(false).is_none() && !is_page,
            201 => self.booking_id(false).is_none(),
            _ => is_success,
        }
    }

    fn names_reference(&self) -> bool {
        let json: serde_json::Value = serde_json::from_str(&self.text()).unwrap_or_default();
        json["reference"] == REFERENCE
    }

    /// A byte that is not UTF-8 becomes U+FFFD.
    fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }

    fn is_json(&self) -> bool {
        self.content_type.to_lowercase().contains("json")
            && serde_json::from_str::<IgnoredAny>(&self.text()).is_ok()
    }
}

/// The bytes of the next response.
type NextResponse = Arc<Mutex<Vec<u8>>>;

async fn serve(listener: tokio::net::TcpListener, next: NextResponse) {
    while let Ok((mut stream, _)) = listener.accept().await {
        let response = next.lock().unwrap().clone();
        tokio::spawn(async move {
            let mut seen = Vec::new();
            let mut part = [0; 4096];
            // The client sends only a head, or a head and a JSON object.
            loop {
                let n = stream.read(&mut part).await.unwrap_or(0);
                seen.extend_from_slice(&part[..n]);
                let whole = if seen.starts_with(b"POST") || seen.starts_with(b"PATCH") {
                    seen.ends_with(b"}")
                } else {
                    seen.ends_with(b"\r\n\r\n")
                };
                if n == 0 || whole {
                    break;
                }
            }
            let _ = stream.write_all(&response).await;
        });
    }
}

/// A reply as the table shows it.
#[derive(Debug, PartialEq, Eq)]
enum Class {
    Done(u16),
    Refused(Refusal),
    NoEffect(Fault),
    Unknown(Unknown),
}

impl Class {
    fn of<T: std::fmt::Debug>(reply: WriteReply<T>) -> Self {
        match reply {
            WriteReply::Done { status, .. } => Self::Done(status),
            WriteReply::Refused(refusal) => Self::Refused(Refusal { words: None, ..refusal }),
            WriteReply::NoEffect(why) => Self::NoEffect(why),
            WriteReply::Unknown(why) => Self::Unknown(why.into()),
            other => panic!("our protocol has no {other:?}"),
        }
    }
}

#[test]
fn every_response_is_classified_as_documented() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let next = NextResponse::default();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    runtime.spawn(serve(listener, Arc::clone(&next)));
    let second = Duration::from_secs(10);
    let settings = HttpSettings {
        url,
        token: None,
        timeout: second,
        connect_timeout: second,
        keep_connections: false,
        proxy: None,
        client_certificate: None,
    };
    let system = HttpBookingSystem::new(&settings).unwrap();
    let details = Details {
        item_code: "A".into(),
        quantity: 1,
        reserved_by: "b".into(),
        starts_at: None,
        ends_at: None,
        note: None,
        client_reference: None,
    };
    let new = NewBooking {
        reference: REFERENCE,
        reservation_id: REFERENCE,
        details: &details,
        used_before: false,
    };
    fuzz("answers", script(), |script| {
        *next.lock().unwrap() = script.encoded();
        let context = &Context::new(REFERENCE);
        let (booked, changed, cancelled, lookup) = runtime.block_on(async {
            (
                system.create(&new, context).await,
                system.change(context, "k", &details).await,
                system.cancel(context, "k").await,
                system.look_up(context).await,
            )
        });
        let is_report = matches!(booked, WriteReply::Unknown(Fault::ReportedCreated { .. }));
        prop_assert_eq!(is_report, script.reports_booking());
        let booking_id = match &booked {
            WriteReply::Done { result: Created::Booked(booking), .. } => {
                Some(booking.booking_id.clone())
            }
            _ => None,
        };
        let (booked, changed, cancelled) =
            (Class::of(booked), Class::of(changed), Class::of(cancelled));
        let lookup_failure =
            if let Lookup::Unknown(why) = &lookup { Some(why.clone().into()) } else { None };
        let done = Class::Done(script.status);
        let status = script.status;
        let refused = || Refusal::with_status(status);
        let is_cut = !script.whole && script.has_body() && !script.body.is_empty();
        let cut_head = !script.whole && (!script.has_body() || script.body.is_empty());
        if is_cut || cut_head {
            let unknown = Class::Unknown(Unknown::Disconnected);
            prop_assert_eq!(
                (booked, &changed, &cancelled),
                (Class::Unknown(Unknown::Disconnected), &unknown, &unknown)
            );
            prop_assert_eq!(lookup_failure, Some(Unknown::Disconnected));
            return Ok(());
        }
        match status {
            200 | 201 => match script.booking_id(false) {
                Some(want) => prop_assert_eq!(booking_id, Some(want)),
                None => prop_assert_eq!(&booked, &Class::Unknown(Unknown::Unreadable)),
            },
            409 if !script.retry_after.is_empty() => {
                prop_assert_eq!(&booked, &Class::Unknown(Unknown::Status(409)))
            }
            400 | 402 | 409 | 410 | 422 => {
                prop_assert_eq!(&booked, &Class::Refused(refused()))
            }
            401 | 403 | 404 | 405 | 407 => {
                prop_assert_eq!(&booked, &Class::NoEffect(Fault::NotAccepted { status }))
            }
            429 => {
                let Class::NoEffect(Fault::Busy { retry_after_s }) = booked else {
                    panic!("{booked:?}")
                };
                prop_assert!((1..=86_400).contains(&retry_after_s));
                prop_assert!(script.retry_after != "7" || retry_after_s == 7);
            }
            _ => prop_assert_eq!(&booked, &Class::Unknown(Unknown::Status(status))),
        }
        let json = script.is_json();
        match (status, json) {
            (204, _) => prop_assert_eq!((&changed, &cancelled), (&done, &done)),
            (200, _) if script.booking_id(true).is_some() => {
                prop_assert_eq!((&changed, &cancelled), (&done, &done))
            }
            // A gateway may answer 200 with a page of its own.
            (200, _) => {
                let unknown = Class::Unknown(Unknown::Unreadable);
                prop_assert_eq!((&changed, &cancelled), (&unknown, &unknown));
            }
            (404 | 410, _) => {
                // The page of a gateway says nothing about the booking, and neither does its JSON.
                let unknown = Class::Unknown(Unknown::Status(status));
                let expected = match (script.names_reference(), status, json) {
                    (true, ..) => &done,
                    (false, 404, true) => &Class::Unknown(Unknown::Unreadable),
                    _ => &unknown,
                };
                prop_assert_eq!(&cancelled, expected);
                prop_assert_eq!(changed, if json { Class::Refused(refused()) } else { unknown });
            }
            (400 | 402 | 409 | 422, _) if status != 409 || script.retry_after.is_empty() => {
                prop_assert_eq!(
                    (&changed, &cancelled),
                    (&Class::Refused(refused()), &Class::Refused(refused()))
                )
            }
            (401 | 403 | 405 | 407 | 429, _) => {
                prop_assert!(matches!(
                    (&changed, &cancelled),
                    (Class::NoEffect(_), Class::NoEffect(_))
                ))
            }
            _ => prop_assert!(matches!(
                (&changed, &cancelled),
                (Class::Unknown(_), Class::Unknown(_))
            )),
        }
        match (status, script.booking_id(true)) {
            (200, Some(want)) => {
                prop_assert!(
                    matches!(&lookup, Lookup::Found(booking) if booking.booking_id == want),
                    "{:?}",
                    lookup
                )
            }
            (200, None) => prop_assert_eq!(lookup_failure, Some(Unknown::Unreadable)),
            (404, _) if script.names_reference() => prop_assert_eq!(lookup, Lookup::NotFound),
            (410, _) if script.names_reference() => {
                prop_assert_eq!(lookup, Lookup::Refused(refused()))
            }
            (404, _) if json => prop_assert_eq!(lookup_failure, Some(Unknown::Unreadable)),
            (status, _) => prop_assert_eq!(lookup_failure, Some(Unknown::Status(status))),
        }
        Ok(())
    });
}
