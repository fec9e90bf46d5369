//! Reads one operation as JSON from standard input, runs it and prints its outcome as JSON.
//! ../../cases uses it.

use std::time::Duration;

use reservation_client::{Answer, Client, Error, Extras, FileStore, NewReservation};
use serde_json::{Value, json};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    env_logger::init_from_env(env_logger::Env::new().default_filter_or("warn"));
    let task: Value = serde_json::from_reader(std::io::stdin())?;
    let text = |name: &str| task[name].as_str().unwrap_or_default();
    let seconds = |name: &str| task[name].as_f64().map(Duration::from_secs_f64);

    let store = match FileStore::new(text("store")) {
        Ok(store) => store,
        Err(error) => {
            println!("{}", json!({"result": "store-failed", "message": error.to_string()}));
            return Ok(());
        }
    };
    let create_client = || {
        let client = if matches!(text("operation"), "ensure" | "hand-over" | "cancel-order") {
            Client::without_store(text("base_url"))
        } else {
            Client::new(text("base_url"), store)
        }?
        .deadline(seconds("deadline").unwrap_or_default())
        .attempt_timeout(seconds("attempt_timeout").unwrap_or_default())?
        .pause(seconds("pause").unwrap_or_default())?
        .keep_for(seconds("keep_for").unwrap_or(Duration::from_secs(72000)))?
        .respond_async(task["respond_async"] == true);
        if let Some(token) = task["token"].as_str() { client.token(token) } else { Ok(client) }
    };
    let client = match create_client() {
        Ok(client) => client,
        Err(error @ Error::Setting { .. }) => {
            println!("{}", json!({"result": "invalid-setting", "message": error.to_string()}));
            return Ok(());
        }
        Err(error) => return Err(error.into()),
    };

    let outcome = match text("operation") {
        "ensure" => {
            let (body, extras) = order(&task["body"])?;
            describe_with_extras(client.ensure_with_extras(text("intent"), &body, &extras).await)?
        }
        "hand-over" => {
            let (body, extras) = order(&task["body"])?;
            let outcome = client.hand_over(text("intent"), &body, &extras, seconds("retry_for"));
            describe(outcome.await.map(Some))?
        }
        "cancel-order" => match client.cancel_order(text("intent")).await {
            Ok(()) => json!({"result": "done"}),
            Err(error) => describe(Err(error))?,
        },
        "get-booking" => match client.get_booking(text("id")).await {
            Ok(booking) => json!({"result": "done", "booking": booking}),
            Err(error) => describe(Err(error))?,
        },
        "get" => describe_with_extras(client.get_with_extras(text("id")).await)?,
        "create" => {
            let body = serde_json::from_value(task["body"].clone())?;
            if let Some(earlier) = task["earlier"].as_str() {
                client.create(earlier, &body).await?;
            }
            describe(client.create(text("intent"), &body).await.map(Some))?
        }
        "change" => describe(
            client
                .change(text("intent"), text("id"), &change(&task["body"]), text("if_match"))
                .await
                .map(Some),
        )?,
        "hand-over-change" => {
            let (body, tag, limit) =
                (change(&task["body"]), text("if_match"), seconds("retry_for"));
            describe(client.hand_over_change(text("intent"), text("id"), &body, tag, limit).await)?
        }
        "look-up" => describe(client.look_up(text("intent")).await)?,
        "unfinished" => json!({"result": "done", "intents": client.unfinished()?}),
        "resume" => {
            let wanted = task["wanted"].as_array().cloned().unwrap_or_default();
            let mut outcomes = serde_json::Map::new();
            for (intent, outcome) in
                client.resume(|intent| wanted.iter().any(|name| name == intent)).await?
            {
                outcomes.insert(intent, describe(outcome.map(Some))?["result"].take());
            }
            json!({"result": "done", "outcomes": outcomes})
        }
        _ => match client.cancel(text("id")).await {
            Ok(()) => json!({"result": "done"}),
            Err(error) => describe(Err(error))?,
        },
    };
    println!("{outcome}");
    Ok(())
}

fn describe(outcome: Result<Option<Answer>, Error>) -> Result<Value, String> {
    Ok(match outcome {
        Ok(None) => json!({"result": "nothing"}),
        Ok(Some(answer)) => json!({
            "result": "done",
            "id": answer.reservation.id,
            "status": answer.reservation.status,
            "quantity": answer.reservation.quantity,
            "etag": answer.etag,
            "replayed": answer.replayed,
            "attempts": answer.attempts,
        }),
        Err(error) => json!({
            "result": result_of(&error).ok_or_else(|| error.to_string())?,
            "intent": error.intent(),
            "code": error.problem().map(|problem| &problem.code),
            "attempts": error.attempts(),
            "fields": error.fields().into_iter().collect::<std::collections::BTreeMap<_, _>>(),
            "reason": error.reason(),
            "reason_text": error.reason_text(),
            "reservation_id": error.reservation_id(),
            "where": error.location(),
            "message": error.to_string(),
        }),
    })
}

fn describe_with_extras(outcome: Result<(Answer, Extras), Error>) -> Result<Value, String> {
    let extras = json!(outcome.as_ref().ok().map(|(_, extras)| extras));
    let mut described = describe(outcome.map(|(answer, _)| Some(answer)))?;
    for name in ["contact", "metadata"] {
        described[name] = extras[name].clone();
    }
    Ok(described)
}

fn order(body: &Value) -> serde_json::Result<(NewReservation, Extras)> {
    Ok((serde_json::from_value(body.clone())?, serde_json::from_value(body.clone())?))
}

fn change(body: &Value) -> reservation_client::ChangeReservation {
    let quantity = body["quantity"].as_i64().and_then(|quantity| quantity.try_into().ok());
    let [starts_at, ends_at, note] = ["starts_at", "ends_at", "note"]
        .map(|name| body.get(name).map(|text| text.as_str().map(str::to_owned)));
    let clear = serde_json::from_value(body["clear"].clone()).unwrap_or_default();
    reservation_client::ChangeReservation { quantity, starts_at, ends_at, note, clear }
}

fn result_of(error: &Error) -> Option<&'static str> {
    match error {
        Error::Rejected { .. } => Some("rejected"),
        Error::NeedsCorrection { .. } => Some("needs-correction"),
        Error::KeyReused { .. } => Some("key-reused"),
        Error::OutcomeUnknown { .. } => Some("unknown"),
        Error::IntentMismatch { .. } => Some("intent-mismatch"),
        Error::Store { source, .. } if source.kind() == std::io::ErrorKind::InvalidData => {
            Some("damaged")
        }
        Error::Store { .. } => Some("store-failed"),
        _ => None,
    }
}
