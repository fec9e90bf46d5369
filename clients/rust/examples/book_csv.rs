//! Books every row of a CSV file exactly once, even if you kill it at any moment and run it again.
//!
//!     book_csv http://127.0.0.1:8000 reservations.csv [FOLDER]
//!
//! The file has the columns order, item_code, quantity and reserved_by. It is checked as a whole
//! before anything is booked.
//! An order number is text: 0017 and 17 are different orders, and a spreadsheet may turn one into
//! the other.
//! The server remembers each order number, so it must be unique in your account, also across files.
//! It does not remember a refusal for long, so a later run may book a row that was refused. Remove
//! such a row if you gave it up.
//! Earlier versions of this program kept keys in FOLDER ("intents" by default). Their orders go on
//! under these keys.

use std::collections::HashSet;
use std::error::Error;
use std::process::ExitCode;

use reservation_client::{Client, FileStore, IntentStore as _, NewReservation, Status};

const COLUMNS: [&str; 4] = ["order", "item_code", "quantity", "reserved_by"];

/// Fails if an order could be missed, or taken for another one.
fn read(content: &[u8]) -> Result<Vec<(String, NewReservation)>, Box<dyn Error>> {
    let text = decode(content)?;
    let first_line = text.lines().next().unwrap_or_default();
    let count = |separator: &u8| first_line.bytes().filter(|byte| byte == separator).count();
    let delimiter = *b"\t;,".iter().max_by_key(|separator| count(separator)).unwrap_or(&b',');
    check_quotes(&text, delimiter.into())?;
    let mut reader = csv::ReaderBuilder::new()
        .trim(csv::Trim::All)
        .flexible(true)
        .delimiter(delimiter)
        .from_reader(text.as_bytes());
    let header: Vec<String> = reader.headers()?.iter().map(str::to_lowercase).collect();
    let missing: Vec<&str> = COLUMNS
        .into_iter()
        .filter(|name| header.iter().filter(|other| other == name).count() != 1)
        .collect();
    if !missing.is_empty() {
        return Err(format!(
            "line 1 must name each of the columns {} once; check {}",
            COLUMNS.join(", "),
            missing.join(", ")
        )
        .into());
    }
    let mut seen = HashSet::new();
    let mut orders = Vec::new();
    for row in reader.records() {
        let row = row?;
        if row.iter().all(str::is_empty) {
            continue; // spreadsheets leave empty rows at the end
        }
        let line = row.position().map_or(0, csv::Position::line);
        let refuse = |reason: String| Err(format!("line {line}: {reason}").into());
        if row.len() != header.len() {
            let separator = char::from(delimiter);
            return refuse(format!(
                "{} cells, not {}; put a text that contains {separator:?} in quotes",
                row.len(),
                header.len()
            ));
        }
        let cell = |name: &str| {
            header.iter().position(|other| other == name).map_or("", |column| &row[column])
        };
        let [order, item_code, quantity, reserved_by] = COLUMNS.map(cell);
        if let Some(name) = COLUMNS.into_iter().find(|name| cell(name).is_empty()) {
            return refuse(format!("{name} is missing"));
        }
        if order.contains(['E', 'e']) && order.replace(',', ".").parse::<f64>().is_ok() {
            return refuse(format!(
                "a spreadsheet has rounded the order number to {order}; format the column as text \
                 and restore the original number, because another one books again"
            ));
        }
        if !seen.insert(order.to_owned()) {
            return refuse(format!("order {order} is there twice"));
        }
        let Some(quantity) = quantity.parse().ok().filter(|quantity| *quantity >= 0) else {
            return refuse(format!("the quantity must be a whole number, not {quantity:?}"));
        };
        let wanted = NewReservation {
            item_code: item_code.into(),
            quantity,
            reserved_by: reserved_by.into(),
            ..Default::default()
        };
        orders.push((order.to_owned(), wanted));
    }
    Ok(orders)
}

/// The csv crate accepts a quote that is never closed, and takes the orders after it for a part of
/// the cell.
fn check_quotes(text: &str, delimiter: char) -> Result<(), String> {
    let edges = [delimiter, '\r', '\n'];
    let pieces: Vec<&str> = text.split('"').collect();
    let last = pieces.len() - 1;
    let mut line = 1;
    for (number, piece) in pieces.iter().enumerate() {
        let is_outside = number % 2 == 0;
        let is_edge = piece.is_empty()
            || (number == 0 || piece.starts_with(edges))
                && (number == last || piece.ends_with(edges));
        if is_outside && !is_edge || !is_outside && number == last {
            return Err(format!(
                "line {line}: a quote is not closed, or not at the edge of its cell"
            ));
        }
        line += piece.matches('\n').count();
    }
    Ok(())
}

/// Spreadsheets mark UTF-8 and UTF-16 with a byte-order mark. Any other encoding could only be
/// guessed.
fn decode(content: &[u8]) -> Result<String, Box<dyn Error>> {
    let utf_16 = |unit: fn([u8; 2]) -> u16| {
        let units: Vec<u16> = content[2..].as_chunks().0.iter().copied().map(unit).collect();
        Ok(String::from_utf16(&units)?)
    };
    match content {
        [0xFF, 0xFE, ..] => utf_16(u16::from_le_bytes),
        [0xFE, 0xFF, ..] => utf_16(u16::from_be_bytes),
        _ => match std::str::from_utf8(content) {
            Ok(text) => Ok(text.trim_start_matches('\u{feff}').to_owned()),
            Err(error) => {
                let line =
                    content[..error.valid_up_to()].iter().filter(|byte| **byte == b'\n').count()
                        + 1;
                Err(format!("line {line} is not UTF-8; save the file as CSV UTF-8").into())
            }
        },
    }
}

/// Returns whether every order was booked.
async fn book() -> Result<bool, Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let (Some(base_url), Some(file)) = (arguments.next(), arguments.next()) else {
        return Err("usage: book_csv URL ROWS.csv [FOLDER]".into());
    };
    let intents = arguments.next().unwrap_or_else(|| "intents".to_owned());
    let orders = read(&std::fs::read(file)?)?;
    // `ensure` may not see an order that was begun under a key. So a folder that cannot be read is
    // an error, not an absent one.
    let is_absent = std::fs::symlink_metadata(&intents)
        .is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
    let keys = (!is_absent).then(|| FileStore::new(&intents)).transpose()?;
    let mut client = if keys.is_some() {
        Client::new(&base_url, FileStore::new(&intents)?)?
    } else {
        Client::without_store(&base_url)?
    };
    if let Ok(token) = std::env::var("RESERVATION_TOKEN") {
        client = client.token(token)?;
    }
    let mut all_booked = true;
    for (order, wanted) in orders {
        // not the row's position, which changes when somebody adds a row
        let reference = format!("order-{order}");
        let outcome = match &keys {
            Some(keys) if keys.find_intent(&reference)?.is_some() => {
                client.create(&reference, &wanted).await
            }
            _ => client.ensure(&reference, &wanted).await,
        };
        match outcome {
            Ok(answer) if answer.reservation.status == Status::Cancelled => {
                eprintln!(
                    "book_csv: {reference} was booked, but its reservation {} is cancelled",
                    answer.reservation.id
                );
                all_booked = false;
            }
            Ok(answer) => println!("{order} {}", answer.reservation.id),
            // A row that is sold out or invalid must not stop the orders after it.
            Err(error)
                if matches!(error, reservation_client::Error::Rejected { .. })
                    || !error.fields().is_empty() =>
            {
                eprintln!("book_csv: {error}");
                all_booked = false;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(all_booked)
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    env_logger::init_from_env(env_logger::Env::new().default_filter_or("warn"));
    match book().await {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("book_csv: {error}");
            ExitCode::FAILURE
        }
    }
}
