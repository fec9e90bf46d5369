//! A caller that follows `docs/api/keys.md`: it creates one key per intent, keeps it across its own
//! crashes, and obeys `retry`.

use std::time::{Duration, Instant};

use serde_json::json;

use super::common::reply::Reply;
use super::common::seeded_rng::SeededRng;
use super::common::wire::{HttpConnection, UnframedBody};
use super::ledger::{Intent, LastKnownState};
use super::orders;
use super::settings::LEASE_MS;
use super::world::World;

/// After the faults have stopped, every server must accept a new reservation within this time.
const ACCEPTS_WITHIN: Duration = Duration::from_secs(30);

/// The end of a request, as seen by its caller.
pub enum RequestOutcome {
    Final(Reply),
    /// The outcome stays unknown.
    Unknown,
    /// Every attempt was told that nothing was sent, and the caller does not ask again.
    GivenUp,
}

/// The next step after a response or a failed attempt.
enum CallerStep {
    End(RequestOutcome),
    Retry(Duration),
}

/// Makes reservations until the period of faults is over. Each one is retried until it has ended.
pub async fn run(world: &World, name: &str) {
    for number in 0..10_000 {
        if world.is_calm() {
            return;
        }
        let mut rng = SeededRng::of(world.seed, &format!("caller {name} {number}"));
        reserve(world, &mut rng, &format!("{name}-{number}")).await;
        tokio::time::sleep(Duration::from_millis(rng.between(0, 150))).await;
    }
}

/// Creates a reservation, and may change and cancel it.
async fn reserve(world: &World, rng: &mut SeededRng, name: &str) {
    let forgotten = if world.forgets() { 12 } else { 0 };
    let kinds =
        [(forgotten, "FORGOTTEN"), (65 - forgotten, "ITEM"), (5, "SOLD-OUT"), (30, "SCARCE")];
    let item = format!("{}-{name}", rng.weighted(&kinds));
    if rng.percent(35) {
        return match rng.percent(40) {
            true => orders::cancel(world, rng, &item).await,
            false => orders::ensure(world, rng, &item).await,
        };
    }
    let create = Intent {
        method: "POST",
        target: "/reservations".into(),
        key: Some(new_key()),
        if_match: None,
        body: json!({"item_code": item, "quantity": 1, "reserved_by": "hanako"}).to_string(),
    };
    if rng.percent(35) {
        return accept_202(world, rng, &create).await;
    }
    let RequestOutcome::Final(mut latest) = retry_until_final(world, rng, &create).await else {
        return;
    };
    if latest.status != 201 {
        return;
    }
    let Some(id) = text(&latest, "id") else {
        return world.ledger.violation(format!("a reservation without an id: {latest:?}"));
    };
    let target = format!("/reservations/{id}");
    let mut last = LastKnownState { quantity: 1, cancelled: false };
    for _ in 0..3 {
        if world.is_calm() || !rng.percent(70) {
            break;
        }
        let quantity = i64::try_from(rng.between(2, 14)).unwrap_or_default();
        let change = Intent {
            method: "PATCH",
            target: target.clone(),
            key: Some(new_key()),
            if_match: latest.header("etag").map(str::to_owned),
            body: json!({"quantity": quantity}).to_string(),
        };
        match retry_until_final(world, rng, &change).await {
            RequestOutcome::Final(reply) if reply.status == 200 => {
                last.quantity = quantity;
                latest = reply;
            }
            RequestOutcome::Final(_) | RequestOutcome::GivenUp => {}
            RequestOutcome::Unknown => return,
        }
    }
    if !world.is_calm() && rng.percent(60) {
        let cancel =
            Intent { method: "DELETE", target, key: None, if_match: None, body: String::new() };
        match retry_until_final(world, rng, &cancel).await {
            RequestOutcome::Final(reply) => last.cancelled = reply.status == 204,
            RequestOutcome::GivenUp => {}
            RequestOutcome::Unknown => return,
        }
    }
    world.ledger.record_last_state(id, last);
}

/// Asks for a 202 and stays away permanently or for a while, or deletes the pending reservation.
async fn accept_202(world: &World, rng: &mut SeededRng, create: &Intent) {
    world.ledger.record_intent(create);
    let accepted = attempt_with(world, rng, create, "Prefer: respond-async\r\n").await;
    if let Some(id) = accepted.filter(|reply| reply.status == 202).and_then(|r| text(&r, "id")) {
        if rng.percent(40) {
            return world.ledger.record_guarantee(create, id);
        }
        if rng.percent(50) {
            let target = format!("/reservations/{id}");
            let delete =
                Intent { method: "DELETE", target, key: None, if_match: None, body: String::new() };
            if attempt(world, rng, &delete).await.is_some_and(|reply| reply.status == 204) {
                world.record_cancelled(&item_of(create), "deleted after their 202");
            }
        } else {
            tokio::time::sleep(Duration::from_millis(rng.between(0, 3 * LEASE_MS))).await;
        }
    }
    retry(world, rng, create, false).await;
}

/// Retries until the response is final.
pub async fn retry_until_final(
    world: &World,
    rng: &mut SeededRng,
    intent: &Intent,
) -> RequestOutcome {
    retry(world, rng, intent, true).await
}

/// `sent_nothing`: no earlier request can have booked, so the caller may give up while it is told
/// the same.
pub async fn retry(
    world: &World,
    rng: &mut SeededRng,
    intent: &Intent,
    mut sent_nothing: bool,
) -> RequestOutcome {
    world.ledger.record_intent(intent);
    let mut pause_ms = 100;
    while world.has_time() {
        let copies = if rng.percent(12) { rng.between(2, 3) } else { 1 };
        let mut rng_of_copies: Vec<SeededRng> = (0..copies)
            .map(|n| SeededRng::of(rng.between(0, u64::MAX - 1), &n.to_string()))
            .collect();
        let replies = futures_util::future::join_all(
            rng_of_copies.iter_mut().map(|rng| attempt(world, rng, intent)),
        )
        .await;
        let mut wait = Duration::from_millis(rng.between(pause_ms / 2, pause_ms));
        sent_nothing &= replies.iter().all(|reply| {
            reply
                .as_ref()
                .is_some_and(|reply| reply.code().as_deref() == Some("storage-unavailable"))
        });
        if sent_nothing && !world.is_calm() && rng.percent(40) {
            world.ledger.record_given_up(intent);
            return RequestOutcome::GivenUp;
        }
        for reply in replies {
            match next_step(world, intent, reply) {
                CallerStep::End(end) => return end,
                CallerStep::Retry(after) => wait = wait.max(after),
            }
        }
        pause_ms = (2 * pause_ms).min(1600);
        tokio::time::sleep(wait).await;
    }
    world.ledger.violation(format!(
        "a caller that retries as documented got no final response in time: {intent:?}"
    ));
    RequestOutcome::Unknown
}

fn next_step(world: &World, intent: &Intent, reply: Option<Reply>) -> CallerStep {
    let Some(reply) = reply else { return CallerStep::Retry(Duration::ZERO) };
    if reply.is_final() || (intent.method == "DELETE" && reply.status == 204) {
        return CallerStep::End(RequestOutcome::Final(reply));
    }
    if reply.status == 202 {
        return CallerStep::Retry(Duration::from_secs(1));
    }
    if reply.status == 500 {
        world.ledger.violation(format!("an unexpected 500: {intent:?}: {reply:?}"));
    }
    let after = reply.header("retry-after").and_then(|v| v.parse().ok()).map(Duration::from_secs);
    match (text(&reply, "retry").as_deref(), after) {
        (Some("same_key"), Some(after)) => CallerStep::Retry(after),
        // A late copy of the refused request holds the key of the order for a moment.
        (Some("never"), None)
            if intent.body.contains("ITEM-instead-of-")
                && !reply.text().contains("\"reservation\":") =>
        {
            CallerStep::Retry(Duration::ZERO)
        }
        // Only an operator could settle this key, and the test has none.
        (Some("ask"), None) if world.needs_operator() => CallerStep::End(RequestOutcome::Unknown),
        // The operator settles a report without proof, even after the period of faults.
        (Some("ask"), None) if world.booking.gave_unreadable_success(&item_of(intent)) => {
            CallerStep::Retry(Duration::from_secs(1))
        }
        (Some("ask"), Some(after)) => CallerStep::Retry(after),
        _ => {
            world.ledger.violation(format!("an undocumented response: {intent:?}: {reply:?}"));
            CallerStep::End(RequestOutcome::Unknown)
        }
    }
}

/// While there is no fault, this server must make a new reservation within [`ACCEPTS_WITHIN`].
pub async fn expect_new_reservation(world: &World, process: &str, port: u16) {
    let new_intent = || {
        let key = new_key();
        let item = format!("ITEM-after-{process}-{}", &key[key.len() - 8..]);
        let intent = Intent {
            method: "POST",
            target: "/reservations".into(),
            key: Some(key),
            if_match: None,
            body: json!({"item_code": item, "quantity": 1, "reserved_by": "hanako"}).to_string(),
        };
        world.ledger.record_intent(&intent);
        intent
    };
    let mut intent = new_intent();
    let began = Instant::now();
    let mut last = String::new();
    while began.elapsed() < ACCEPTS_WITHIN {
        world.ledger.record_request(process, &item_of(&intent));
        match tokio::time::timeout(Duration::from_secs(8), exchange(port, &intent, "")).await {
            Ok(Ok(reply)) if reply.is_final() => return world.ledger.record_final(&intent, &reply),
            // The call has timed out on a busy machine, and only an operator could settle its key.
            Ok(Ok(reply))
                if world.needs_operator() && text(&reply, "retry").as_deref() == Some("ask") =>
            {
                last = format!("{reply:?}");
                intent = new_intent();
            }
            Ok(Ok(reply)) => last = format!("{reply:?}"),
            Ok(Err(error)) => last = error.to_string(),
            Err(_) => last = "no response".into(),
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    world.ledger.violation(format!(
        "{process} accepts no reservation in {ACCEPTS_WITHIN:?} without a fault: {last}"
    ));
}

/// Sends the request to one of the servers. Returns `None` if the connection or the caller fails.
pub async fn attempt(world: &World, rng: &mut SeededRng, intent: &Intent) -> Option<Reply> {
    let prefer =
        rng.weighted(&[(6, ""), (2, "Prefer: wait=1\r\n"), (1, "Prefer: respond-async\r\n")]);
    attempt_with(world, rng, intent, prefer).await
}

pub async fn attempt_with(
    world: &World,
    rng: &mut SeededRng,
    intent: &Intent,
    prefer: &str,
) -> Option<Reply> {
    let servers: Vec<_> = world.servers().collect();
    let (process, port) = *rng.one_of(&servers);
    // A caller that crashes returns later with the same key.
    let timeout_ms = if rng.percent(12) && !world.is_calm() { rng.between(1, 400) } else { 8_000 };
    let number =
        (intent.method == "POST").then(|| world.ledger.record_request(process, &item_of(intent)));
    let reply =
        tokio::time::timeout(Duration::from_millis(timeout_ms), exchange(port, intent, prefer))
            .await;
    let kind = match &reply {
        Ok(Ok(reply)) => match reply.code() {
            Some(code) => format!("{} {code}", reply.status),
            None => reply.status.to_string(),
        },
        Ok(Err(_)) => "none: connection failed".into(),
        Err(_) if timeout_ms < 8_000 => "none: caller crashed".into(),
        Err(_) => "none: timeout".into(),
    };
    world.ledger.count("responses", kind);
    let reply = reply.ok()?.ok()?;
    if let (Some(number), Some("storage-unavailable")) = (&number, reply.code().as_deref()) {
        world.ledger.record_not_sent(number);
    }
    if reply.is_final() {
        world.ledger.record_final(intent, &reply);
    }
    Some(reply)
}

fn item_of(intent: &Intent) -> String {
    let body: serde_json::Value = serde_json::from_str(&intent.body).unwrap_or_default();
    body["item_code"].as_str().unwrap_or_default().to_owned()
}

pub async fn exchange(port: u16, intent: &Intent, more: &str) -> std::io::Result<Reply> {
    let mut head = format!(
        "{} {} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\nConnection: close\r\n{more}",
        intent.method, intent.target
    );
    if let Some(key) = &intent.key {
        head += &format!("Idempotency-Key: \"{key}\"\r\n");
    }
    if !intent.body.is_empty() {
        head +=
            &format!("Content-Type: application/json\r\nContent-Length: {}\r\n", intent.body.len());
    }
    if let Some(if_match) = &intent.if_match {
        head += &format!("If-Match: {if_match}\r\n");
    }
    let mut wire = HttpConnection::connect(port).await?;
    wire.write(format!("{head}\r\n{}", intent.body).as_bytes()).await?;
    Ok(Reply::new(wire.read(UnframedBody::UntilClose).await?))
}

/// Returns a text field of the body.
pub fn text(reply: &Reply, field: &str) -> Option<String> {
    serde_json::from_slice::<serde_json::Value>(reply.body()).ok()?[field]
        .as_str()
        .map(str::to_owned)
}

pub fn new_key() -> String {
    uuid::Uuid::new_v4().to_string()
}
