//! The operator API. `clients/browser/console.test.mjs` tries the console on top of it.

use super::operator::key_without_an_answer;
use crate::support::client::Request;
use crate::support::document::schema_fault;
use crate::support::prelude::*;
use sha2::Digest as _;

tests!(both [
    an_operator_settles_a_key_over_http_once,
    only_operator_tokens_open_it,
    an_operator_lets_the_release_job_look_again_on_an_open_server,
    an_operator_is_known_before_the_body_is_read,
    every_response_is_as_documented,
    only_documented_query_parameters_are_accepted,
] sqlite [every_operation_is_documented]);

const OPERATOR: &str = "an-operator-token-1";

/// A service with a key whose outcome only a person knows, and a token for an operator.
async fn start(case: &Case) -> (Service, String) {
    let upstream = case.upstream_with(false, false).await;
    let created = case
        .api(&upstream)
        .arguments(["token", "create", "--account", "ops", "--role", "operator"])
        .run()
        .await;
    let token = created.expect_success().stdout.trim().to_owned();
    let service = case
        .api(&upstream)
        .set("API_TOKENS", "acme:acme-token-1")
        .set("BODY_TIMEOUT", "1s")
        .start()
        .await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    (service, token)
}

fn post(service: &Service, path: &str, token: &str, body: &Value) -> Request {
    service.request("POST", path).json(body).token(token).unchecked()
}

async fn an_operator_settles_a_key_over_http_once(case: &Case) {
    let (service, token) = start(case).await;
    let get = async |path: &str| service.get(path).token(&token).unchecked().await.json();
    assert_eq!(get("/operator/summary").await["outcome_unknown"], 1);
    let keys = get("/operator/keys?state=outcome_unknown&account=acme").await;
    let (reference, attempt) = (keys[0]["reference"].as_str().unwrap(), &keys[0]["attempt"]);
    let path = format!("/operator/keys/{reference}/resolve");
    let resolve = async |body: Value| post(&service, &path, &token, &body).await;

    let preview = resolve(
        json!({"reason": "seen there", "attempt": attempt, "booking_id": "BK-9", "dry_run": true}),
    )
    .await;
    assert_eq!(preview.json(), json!({"state": "completed", "done": false}));
    for (body, why) in [
        (json!({"reason": " ", "attempt": attempt, "not_booked": true}), "reason"),
        (json!({"reason": "r", "attempt": 99, "not_booked": true}), "changed"),
        (json!({"reason": "r", "attempt": attempt}), "not_booked"),
        (json!({"reason": "r", "attempt": attempt, "bookingId": "BK-9"}), "/bookingId"),
        (json!({"reason": "r", "attempt": attempt, "booking_id": "a\nb"}), "booking_id"),
    ] {
        let refused = resolve(body).await;
        assert!(refused.status == 400 && refused.text().contains(why), "{why}: {refused:?}");
    }
    // The service may not ask, so it announces no lookup.
    let again = post(
        &service,
        &format!("/operator/keys/{reference}/look-again"),
        &token,
        &json!({"reason": "look", "attempt": attempt}),
    )
    .await;
    assert!(again.status == 400 && again.text().contains("check there yourself"), "{again:?}");
    let done = json!({"reason": "seen there", "attempt": attempt, "booking_id": "BK-9"});
    assert_eq!(resolve(done.clone()).await.json(), json!({"state": "completed", "done": true}));
    assert_eq!(resolve(done).await.status, 400, "a second click changes nothing");

    let detail = get(&format!("/operator/keys/{reference}")).await;
    assert_eq!(
        (&detail["reservation_status"], &detail["booking_id"]),
        (&json!("confirmed"), &json!("BK-9"))
    );
    let said = detail["history"]
        .as_array()
        .unwrap()
        .iter()
        .rev()
        .find(|event| event["what"] == "operator")
        .unwrap();
    assert_eq!(said["result"], "booked as BK-9: seen there");
    assert!(said["by"].as_str().unwrap().starts_with("token "), "{said}");
    assert_eq!(case.database.rows_with(&token).await, 0, "the token itself is stored nowhere");
}

async fn only_operator_tokens_open_it(case: &Case) {
    let (service, token) = start(case).await;
    for path in ["/operator/summary", "/operator/keys", "/operator/keys/x"] {
        assert_eq!(service.get(path).no_token().unchecked().await.status, 401, "{path}");
        assert_eq!(service.get(path).unchecked().await.status, 403, "{path}: a caller's token");
        let other_site =
            service.get(path).token(&token).header("Sec-Fetch-Site", "cross-site").unchecked();
        assert_eq!(other_site.await.status, 403, "{path}: a page of another site");
    }
    assert_ne!(service.get("/operator/summary").token(OPERATOR).unchecked().await.status, 200);
    assert_eq!(service.get("/console").no_token().unchecked().await.status, 200);
}

/// The first token may have been created since the start.
async fn an_operator_lets_the_release_job_look_again_on_an_open_server(case: &Case) {
    let upstream = case.upstream().await;
    let (service, key, body, _) = key_without_an_answer(case, &upstream).await;
    let created = case
        .api(&upstream)
        .arguments(["token", "create", "--account", "local", "--role", "operator"])
        .run()
        .await;
    let token = created.expect_success().stdout.trim().to_owned();

    let keys =
        service.get("/operator/keys?state=outcome_unknown").token(&token).unchecked().await.json();
    let path = format!("/operator/keys/{}", keys[0]["reference"].as_str().unwrap());
    let action = json!({"reason": "r", "attempt": keys[0]["attempt"]});
    assert_eq!(post(&service, &format!("{path}/look-again"), &token, &action).await.status, 200);
    let detail = service.get(&path).token(&token).unchecked().await.json();
    let said = detail["history"]
        .as_array()
        .unwrap()
        .iter()
        .find(|event| event["what"] == "operator")
        .unwrap();
    assert!(said["by"].as_str().unwrap().starts_with("token "), "{said}");
    assert_eq!(detail["request"], body, "to find it in the booking system");

    // The next recheck was due later.
    upstream.on_lookup([]);
    case.jobs(&upstream).arguments(["--once", "--job", "release"]).run().await;
    assert_eq!(service.key_state(&key).await.as_deref(), Some("completed"));
}

async fn every_operation_is_documented(case: &Case) {
    let (service, token) = start(case).await;
    let document = service.get("/operator/openapi.json").unchecked().await.json();
    let paths: Vec<_> = document["paths"].as_object().unwrap().keys().cloned().collect();
    assert_eq!(paths.len(), 21, "{paths:?}");
    for reference in
        document.to_string().split("\"$ref\":\"#").skip(1).filter_map(|rest| rest.split('"').next())
    {
        assert!(document.pointer(reference).is_some(), "the document lacks {reference}");
    }
    let path = "/operator/keys/{reference}/resolve";
    let plain = service
        .request("POST", &path.replace("{reference}", "x"))
        .header("Content-Type", "text/plain")
        .bytes("{}");
    assert_eq!(plain.token(&token).unchecked().await.status, 415);
    for status in ["408", "413", "415"] {
        assert!(
            document["paths"][path]["post"]["responses"][status].is_object(),
            "{status} is not declared"
        );
    }
    let callers = service.get("/openapi.json").await.text();
    assert!(!callers.contains("/operator"), "clients for callers do not contain it");
}

/// A body that never comes keeps nobody waiting, and a large one takes no memory.
async fn an_operator_is_known_before_the_body_is_read(case: &Case) {
    let (service, token) = start(case).await;
    let request = || {
        service
            .request("POST", "/operator/keys/x/resolve")
            .header("Content-Type", "application/json")
            .unchecked()
    };
    let stalled = || request().header("Content-Length", "300000000");
    stalled().no_token().await.expect_problem(401, "unauthenticated");
    stalled().await.expect_problem(403, "forbidden");
    stalled().token(&token).await.expect_problem(413, "body-too-large");
    request()
        .token(&token)
        .header("Content-Length", "10")
        .await
        .expect_problem(408, "request-timeout");
}

/// A misspelt filter would show every key, and `?dry_run=true` in the address would settle one.
async fn only_documented_query_parameters_are_accepted(case: &Case) {
    let (service, token) = start(case).await;
    let document = service.get("/operator/openapi.json").unchecked().await.json();
    let key = service.get("/operator/keys").token(&token).unchecked().await.json()[0].clone();
    let reference = key["reference"].as_str().unwrap();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for (method, operation) in operations.as_object().unwrap() {
            let target = path
                .replace("{reference}", reference)
                .replace("{name}", reference)
                .replace("{id}", "1");
            let body = match path.rsplit('/').next().unwrap() {
                "resolve" => {
                    json!({"reason": "r", "attempt": key["attempt"], "booking_id": "BK-9"})
                }
                "look-again" => json!({"reason": "r", "attempt": key["attempt"]}),
                "settle" => {
                    json!({
                        "reason": "r",
                        "keys": [
                            {
                                "reference": reference,
                                "attempt": key["attempt"],
                                "booking_id": "BK-9"
                            }
                        ]
                    })
                }
                "search" => json!({"text": "hanako"}),
                "erased" => json!({"ids": []}),
                "refresh" => json!({}),
                "dismiss" => json!({"reason": "r"}),
                "cancel" => json!({"reason": "r", "version": 1}),
                "send-again" => json!({"webhook": 1, "since_s": 1}),
                _ => json!([{"reference": reference, "booking_id": "BK-9", "status": "confirmed"}]),
            };
            let ask = async |query: &str| {
                let request = service
                    .request(&method.to_uppercase(), &format!("{target}?{query}"))
                    .token(&token)
                    .unchecked();
                let binary = path
                    .ends_with("preview")
                    .then(|| request.clone().header("Content-Type", "application/octet-stream"));
                match (method.as_str(), binary) {
                    ("get", _) => request.await,
                    (_, Some(binary)) => binary.bytes(body.to_string()).await,
                    (_, None) => request.json(&body).await,
                }
            };
            let refused = ask("dry_run=true").await;
            refused.expect_problem(400, "request-invalid");
            assert!(
                refused.text().contains("the query parameter `dry_run` is not in"),
                "{method} {path}: {refused:?}"
            );
            let documented = operation["parameters"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|parameter| parameter["in"] == "query");
            let query: Vec<_> = documented
                .map(|parameter| match parameter["name"].as_str().unwrap() {
                    "state" => "state=released".to_owned(),
                    name @ ("undelivered" | "newest_first" | "only_accepted") => {
                        format!("{name}=true")
                    }
                    "complete_at" => "complete_at=2020-01-01T00:00:00Z".into(),
                    "status" => "status=confirmed".into(),
                    "cursor" => format!("cursor={reference}_1"),
                    name @ ("starts_from" | "starts_before") => {
                        format!("{name}=2020-01-01T00:00:00Z")
                    }
                    "encoding" => "encoding=utf-8".into(),
                    name @ ("reference_column" | "booking_id_column" | "status_column") => {
                        format!("{name}={}", name.replace("_column", ""))
                    }
                    name => format!("{name}=1"),
                })
                .collect();
            if !query.is_empty() {
                assert_eq!(ask(&query.join("&")).await.status, 200, "{method} {path}: {query:?}");
            }
        }
    }
    for path in [
        "summary",
        "keys",
        &format!("keys/{reference}"),
        &format!("keys/{reference}/booking"),
        "deliveries",
    ] {
        let reply = service.get(&format!("/operator/{path}?_=1")).token(&token).unchecked().await;
        assert!(reply.expect_problem(400, "request-invalid").text().contains("`_`"), "{path}");
    }
    let trial =
        json!({"reason": "r", "attempt": key["attempt"], "booking_id": "BK-9", "dry_run": true});
    let path = format!("/operator/keys/{reference}/resolve?_=1");
    let reply = service.request("POST", &path).token(&token).unchecked().json(&trial).await;
    assert!(reply.expect_problem(400, "request-invalid").text().contains("`_`"), "{reply:?}");
    let misspelt = service.get("/operator/keys?state=unknown").token(&token).unchecked().await;
    assert!(misspelt.text().contains("the query parameter `state` cannot be read"), "{misspelt:?}");
    let now = service.get(&format!("/operator/keys/{reference}")).token(&token).unchecked().await;
    assert_eq!(now.json()["key"]["state"], "outcome_unknown", "nothing was done");
}

async fn every_response_is_as_documented(case: &Case) {
    let (service, token) = start(case).await;
    let document = service.get("/operator/openapi.json").unchecked().await.json();
    let get = async |path: &str| service.get(path).token(&token).unchecked().await;
    let reference = get("/operator/keys").await.json()[0]["reference"].as_str().unwrap().to_owned();
    for (path, template) in [
        ("/operator/summary".to_owned(), "/operator/summary"),
        ("/operator/keys".to_owned(), "/operator/keys"),
        (format!("/operator/keys/{reference}"), "/operator/keys/{name}"),
        ("/operator/keys/nothing-here".to_owned(), "/operator/keys/{name}"),
        ("/operator/keys/a%00b".to_owned(), "/operator/keys/{name}"),
        ("/operator/keys?account=a%00b".to_owned(), "/operator/keys"),
    ] {
        let reply = get(&path).await;
        let contents =
            &document["paths"][template]["get"]["responses"][reply.status.to_string()]["content"];
        let content = contents
            .as_object()
            .and_then(|contents| contents.values().next())
            .unwrap_or_else(|| panic!("{path}: {reply:?}"));
        assert_eq!(
            schema_fault(&document, &content["schema"], &reply.json(), ""),
            None,
            "{path}: {reply:?}"
        );
        assert_eq!(
            reply.status,
            if path.contains("%00") {
                400
            } else if path.contains("nothing") {
                404
            } else {
                200
            },
            "{path}"
        );
    }
    eventually("the log names the path and the operator", async || {
        let fingerprint = &hex::encode(sha2::Sha256::digest(&token))[..8];
        let words: [&str; 4] = [
            "path=\"/operator/keys/{name}\"",
            "status=404",
            "account=\"ops\"",
            &format!("token=\"{fingerprint}\""),
        ];
        let names_it = |line: &str| words.iter().all(|word| line.matches(word).count() == 1);
        service.log().lines().any(names_it).then_some(())
    })
    .await;
}
