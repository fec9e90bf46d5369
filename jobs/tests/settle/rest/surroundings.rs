//! The provider of the login, and a cache in front of the system.

use std::assert_matches;

use jobs::booking::adapter::{Adapter as _, Fault, Lookup};
use jobs::booking::age::with_lookup_stamp;
use jobs::process::boot_clock::skip_for_test;
use tokio::io::AsyncWriteExt as _;

use super::{Context, Duration, ID, LOGIN, MappedSystem, list, row};

/// Looks up, and gives each request this response. Returns the result and the number of requests.
async fn ask(mapped: &mut MappedSystem, status: u16, header: &str, body: &str) -> (Lookup, usize) {
    let (before, context) = (mapped.server.seen().len(), Context::new(ID));
    let response = format!("HTTP/1.1 {status} Scripted\r\nConnection: close\r\n{header}\r\n{body}");
    let serve = async {
        loop {
            mapped.server.next_request().await.stream.write_all(response.as_bytes()).await.unwrap();
        }
    };
    let found = tokio::select! {
        found = mapped.system.look_up(&context) => found,
        () = serve => unreachable!(),
    };
    (found, mapped.server.seen().len() - before)
}

#[tokio::test]
async fn a_refused_login_backs_off() {
    let refused = Fault::LoginRefused { status: 401, code: Some("invalid_client".into()) };
    for (status, body) in [(401, r#"{"error":"invalid_client"}"#), (200, "<html>Wrong password")] {
        let mut mapped = MappedSystem::with(&[LOGIN]).await;
        let mut logins = 0;
        for _ in 0..3600 {
            let (found, sent) = ask(&mut mapped, status, "", body).await;
            assert_matches!(found, Lookup::Unknown(why) if (why == refused) == (status == 401));
            logins += sent;
            skip_for_test(Duration::from_secs(1));
        }
        assert_eq!(logins, 9, "in an hour, after {status}");
    }
}

/// Counts the logins of a process that calls once per second for 100 s.
async fn logins_in_100_s(mapped: &mut MappedSystem, status: u16, body: &str) -> usize {
    for _ in 0..100 {
        ask(mapped, status, "", body).await;
        skip_for_test(Duration::from_secs(1));
    }
    mapped.targets().iter().filter(|target| *target == "POST /v1/token").count()
}

#[tokio::test]
async fn a_login_that_nobody_has_judged_does_not_back_off() {
    for status in [307, 404, 405, 408] {
        let mut mapped = MappedSystem::with(&[LOGIN]).await;
        assert_eq!(logins_in_100_s(&mut mapped, status, "<html>No route").await, 100, "{status}");
    }
}

#[tokio::test]
async fn a_login_without_a_token_is_refused() {
    for (header, body, is_refused) in [
        ("= login.access_token", r#"{"error":"invalid_client"}"#, true),
        ("= login.token_type ~ login.token", r#"{"token_type":"Bearer","token":""}"#, true),
        ("= login.data.token", r#"{"data":{"token":null}}"#, true),
        ("= login.data.token", r#"{"data":{"token":"t"}}"#, false),
        ("= login.id_token | default(login.token)", r#"{"token":"t"}"#, false),
        ("= login.tokens[0].value", r#"{"tokens":[{"value":"t"}]}"#, false),
        ("= login['x-token']", r#"{"x-token":"t"}"#, false),
    ] {
        let mut mapped = MappedSystem::with(&[("= secret.KEY", header), LOGIN]).await;
        let (found, _) = ask(&mut mapped, 200, "", body).await;
        let says_so = matches!(found, Lookup::Unknown(Fault::LoginRefused { status: 200, .. }));
        let logins = logins_in_100_s(&mut mapped, 200, body).await;
        assert_eq!((says_so, logins), (is_refused, if is_refused { 5 } else { 1 }), "{body}");
    }
}

#[tokio::test]
async fn a_login_waits_for_its_retry_after() {
    for status in [400, 429, 503] {
        let mut mapped = MappedSystem::with(&[LOGIN]).await;
        for logins in [1, 0, 1] {
            assert_eq!(ask(&mut mapped, status, "Retry-After: 5000\r\n", "").await.1, logins);
            skip_for_test(Duration::from_secs(3000));
        }
    }
}

#[tokio::test]
async fn the_fault_of_a_login_repeats_no_secret() {
    for error in ["k3y", "wrong_k3y", "bWU6azN5", "a text for people"] {
        let body = format!(r#"{{"error":"{error}"}}"#);
        let (found, _) = ask(&mut MappedSystem::with(&[LOGIN]).await, 400, "", &body).await;
        assert_eq!(found, Lookup::Unknown(Fault::LoginRefused { status: 400, code: None }));
    }
}

#[tokio::test]
async fn an_absence_from_a_cache_proves_nothing() {
    let mut mapped = MappedSystem::with(&[]).await;
    for (status, body) in [(200, list(&[])), (404, "{}".into())] {
        for age in ["Age: 1\r\n", "Age: 0, 90\r\n", "Age: 99999999999999999999\r\n"] {
            let ((found, _), stamp) =
                with_lookup_stamp(0, ask(&mut mapped, status, age, &body)).await;
            assert_eq!((found, stamp.as_of_ms() >= -1999), (Lookup::NotFound, false), "{age}");
        }
        assert_eq!(ask(&mut mapped, status, "Age: 0\r\n", &body).await.0, Lookup::NotFound);
    }
    let (found, _) = ask(&mut mapped, 200, "Age: 90\r\n", &list(&[row(1, "booked")])).await;
    assert_matches!(found, Lookup::Found(_));
}

#[tokio::test]
async fn a_lookup_asks_caches_to_pass_it_on_unless_the_file_says_otherwise() {
    let own = [("\"/search\"", "\"/search\"\nheaders.Cache-Control = \"max-age=0\"")];
    for (edits, expected) in [(&own[..0], "no-cache"), (&own[..], "max-age=0")] {
        let mut mapped = MappedSystem::with(edits).await;
        mapped.look_up(&[(404, "{}")]).await;
        let request = mapped.server.seen().remove(0);
        let sent = request.lines().filter_map(|line| line.strip_prefix("cache-control: "));
        assert_eq!(sent.collect::<Vec<_>>(), [expected]);
    }
}

#[tokio::test]
async fn a_warning_before_the_json_is_not_blamed_on_the_file() {
    let body = format!("<b>Warning</b>: Undefined variable{}", list(&[]));
    let (found, _) = ask(&mut MappedSystem::with(&[]).await, 200, "", &body).await;
    assert_eq!(found, Lookup::Unknown(Fault::Unreadable(Some("the body is not JSON"))));
}
