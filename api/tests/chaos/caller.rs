//! A caller that follows `docs/api/keys.md`: it creates one key per intent, keeps it across its own
//! crashes, and obeys `retry`.

use std::time::{Duration, Instant};

use serde_json::json;

use super::common::dice::Dice;
use super::common::reply::Reply;
use super::common::wire::{Unframed, Wire};
use super::ledger::{Intent, Last};
use super::orders;
use super::settings::LEASE_MS;
use super::world::World;

const ACCEPTS_WITHIN: Duration = Duration::from_secs(30);

/// The end of a request, as seen by its caller.
pub enum End {
    Final(Reply),
    /// The outcome stays unknown.
    Unknown,
    /// Every attempt was told that nothing was sent, and the caller does not ask again.
    GivenUp,
}

/// The next step after a response or a failed attempt.
enum Next {
    End(End),
    Retry(Duration),
}

/// Makes reservations until the storm is over. Each one is retried until it has ended.
pub async fn run(world: &World, name: &str) {
    for number in 0..10_000 {
        if world.is_calm() {
            return;
        }
        let mut dice = Dice::of(world.seed, &format!("caller {name} {number}"));
        reserve(world, &mut dice, &format!("{name}-{number}")).await;
        tokio::time::sleep(Duration::from_millis(dice.between(0, 150))).await;
    }
}

/// Creates a reservation, and may change and cancel it.
async fn reserve(world: &World, dice: &mut Dice, name: &str) {
    let forgotten = if world.forgets() { 12 } else { 0 };
    let kinds =
        [(forgotten, "FORGOTTEN"), (65 - forgotten, "ITEM"), (5, "SOLD-OUT"), (30, "SCARCE")];
    let item = format!("{}-{name}", dice.weighted(&kinds));
    if dice.percent(35) {
        return match dice.percent(40) {
            true => orders::cancel(world, dice, &item).await,
            false => orders::ensure(world, dice, &item).await,
        };
    }
    let create = Intent {
        method: "POST",
        target: "/reservations".into(),
        key: Some(new_key()),
        if_match: None,
        body: json!({"item_code": item, "quantity": 1, "reserved_by": "hanako"}).to_string(),
    };
    if dice.percent(35) {
        return accept_202(world, dice, &create).await;
    }
    let End::Final(mut latest) = retry_until_final(world, dice, &create).await else { return };
    if latest.status != 201 {
        return;
    }
    let Some(id) = text(&latest, "id") else {
        return world.ledger.violation(format!("a reservation without an id: {latest:?}"));
    };
    let target = format!("/reservations/{id}");
    let mut last = Last { quantity: 1, cancelled: false };
    for _ in 0..3 {
        if world.is_calm() || !dice.percent(70) {
            break;
        }
        let quantity = i64::try_from(dice.between(2, 14)).unwrap_or_default();
        let change = Intent {
            method: "PATCH",
            target: target.clone(),
            key: Some(new_key()),
            if_match: latest.header("etag").map(str::to_owned),
            body: json!({"quantity": quantity}).to_string(),
        };
        match retry_until_final(world, dice, &change).await {
            End::Final(reply) if reply.status == 200 => {
                last.quantity = quantity;
                latest = reply;
            }
            End::Final(_) | End::GivenUp => {}
            End::Unknown => return,
        }
    }
    if !world.is_calm() && dice.percent(60) {
        let cancel =
            Intent { method: "DELETE", target, key: None, if_match: None, body: String::new() };
        match retry_until_final(world, dice, &cancel).await {
            End::Final(reply) => last.cancelled = reply.status == 204,
            End::GivenUp => {}
            End::Unknown => return,
        }
    }
    world.ledger.record_last_state(id, last);
}

/// Asks for a 202 and stays away for good or for a while, or deletes the pending reservation.
async fn accept_202(world: &World, dice: &mut Dice, create: &Intent) {
    world.ledger.record_intent(create);
    let accepted = attempt_with(world, dice, create, "Prefer: respond-async\r\n").await;
    if let Some(id) = accepted.filter(|reply| reply.status == 202).and_then(|r| text(&r, "id")) {
        if dice.percent(40) {
            return world.ledger.record_promise(create, id);
        }
        if dice.percent(50) {
            let target = format!("/reservations/{id}");
            let delete =
                Intent { method: "DELETE", target, key: None, if_match: None, body: String::new() };
            if attempt(world, dice, &delete).await.is_some_and(|reply| reply.status == 204) {
                world.record_cancelled(&item_of(create), "deleted after their 202");
            }
        } else {
            tokio::time::sleep(Duration::from_millis(dice.between(0, 3 * LEASE_MS))).await;
        }
    }
    retry(world, dice, create, false).await;
}

/// Retries until the response is final.
pub async fn retry_until_final(world: &World, dice: &mut Dice, intent: &Intent) -> End {
    retry(world, dice, intent, true).await
}

/// `sent_nothing`: no earlier request can have booked, so the caller may give up while it is told
/// the same.
pub async fn retry(world: &World, dice: &mut Dice, intent: &Intent, mut sent_nothing: bool) -> End {
    world.ledger.record_intent(intent);
    let mut pause_ms = 100;
    while world.has_time() {
        let copies = if dice.percent(12) { dice.between(2, 3) } else { 1 };
        let mut dice_of_copies: Vec<Dice> =
            (0..copies).map(|n| Dice::of(dice.between(0, u64::MAX - 1), &n.to_string())).collect();
        let replies = futures_util::future::join_all(
            dice_of_copies.iter_mut().map(|dice| attempt(world, dice, intent)),
        )
        .await;
        let mut wait = Duration::from_millis(dice.between(pause_ms / 2, pause_ms));
        sent_nothing &= replies.iter().all(|reply| {
            reply
                .as_ref()
                .is_some_and(|reply| reply.code().as_deref() == Some("storage-unavailable"))
        });
        if sent_nothing && !world.is_calm() && dice.percent(40) {
            world.ledger.record_given_up(intent);
            return End::GivenUp;
        }
        for reply in replies {
            match next_step(world, intent, reply) {
                Next::End(end) => return end,
                Next::Retry(after) => wait = wait.max(after),
            }
        }
        pause_ms = (2 * pause_ms).min(1600);
        tokio::time::sleep(wait).await;
    }
    world.ledger.violation(format!(
        "a caller that retries as documented got no final response in time: {intent:?}"
    ));
    End::Unknown
}

fn next_step(world: &World, intent: &Intent, reply: Option<Reply>) -> Next {
    let Some(reply) = reply else { return Next::Retry(Duration::ZERO) };
    if reply.is_final() || (intent.method == "DELETE" && reply.status == 204) {
        return Next::End(End::Final(reply));
    }
    if reply.status == 202 {
        return Next::Retry(Duration::from_secs(1));
    }
    if reply.status == 500 {
        world.ledger.violation(format!("an unexpected 500: {intent:?}: {reply:?}"));
    }
    let after = reply.header("retry-after").and_then(|v| v.parse().ok()).map(Duration::from_secs);
    match (text(&reply, "retry").as_deref(), after) {
        (Some("same_key"), Some(after)) => Next::Retry(after),
        // A late copy of the refused request holds the key of the order for a moment.
        (Some("never"), None)
            if intent.body.contains("ITEM-instead-of-")
                && !reply.text().contains("\"reservation\":") =>
        {
            Next::Retry(Duration::ZERO)
        }
        // Only an operator could settle this key, and the test has none.
        (Some("ask"), None) if world.needs_operator() => Next::End(End::Unknown),
        (Some("ask"), Some(after)) => Next::Retry(after),
        _ => {
            world.ledger.violation(format!("an undocumented response: {intent:?}: {reply:?}"));
            Next::End(End::Unknown)
        }
    }
}

/// After all faults have ended, this server must make a new reservation within [`ACCEPTS_WITHIN`].
pub async fn expect_new_reservation(world: &World, process: &str, port: u16) {
    let item = format!("ITEM-after-{process}");
    let body = json!({"item_code": item, "quantity": 1, "reserved_by": "hanako"}).to_string();
    let intent = Intent {
        method: "POST",
        target: "/reservations".into(),
        key: Some(new_key()),
        if_match: None,
        body,
    };
    world.ledger.record_intent(&intent);
    let began = Instant::now();
    let mut last = String::new();
    while began.elapsed() < ACCEPTS_WITHIN {
        world.ledger.record_request(process, &item);
        match tokio::time::timeout(Duration::from_secs(8), exchange(port, &intent, "")).await {
            Ok(Ok(reply)) if reply.is_final() => return world.ledger.record_final(&intent, &reply),
            Ok(Ok(reply)) => last = format!("{reply:?}"),
            Ok(Err(error)) => last = error.to_string(),
            Err(_) => last = "no response".into(),
        }
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    world.ledger.violation(format!(
        "{process} accepts no reservation {ACCEPTS_WITHIN:?} after the last fault: {last}"
    ));
}

/// Sends the request to one of the servers. Returns `None` if the connection or the caller fails.
pub async fn attempt(world: &World, dice: &mut Dice, intent: &Intent) -> Option<Reply> {
    let prefer =
        dice.weighted(&[(6, ""), (2, "Prefer: wait=1\r\n"), (1, "Prefer: respond-async\r\n")]);
    attempt_with(world, dice, intent, prefer).await
}

pub async fn attempt_with(
    world: &World,
    dice: &mut Dice,
    intent: &Intent,
    prefer: &str,
) -> Option<Reply> {
    let servers: Vec<_> = world.servers().collect();
    let (process, port) = *dice.one_of(&servers);
    // A caller that crashes returns later with the same key.
    let timeout_ms =
        if dice.percent(12) && !world.is_calm() { dice.between(1, 400) } else { 8_000 };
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
    let mut wire = Wire::connect(port).await?;
    wire.write(format!("{head}\r\n{}", intent.body).as_bytes()).await?;
    Ok(Reply::new(wire.read(Unframed::UntilClose).await?))
}

/// Returns a text member of the body.
pub fn text(reply: &Reply, member: &str) -> Option<String> {
    serde_json::from_slice::<serde_json::Value>(reply.body()).ok()?[member]
        .as_str()
        .map(str::to_owned)
}

pub fn new_key() -> String {
    uuid::Uuid::new_v4().to_string()
}
