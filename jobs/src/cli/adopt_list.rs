//! `reservation-ctl bookings adopt`

use std::collections::HashMap;
use std::error::Error;
use std::path::PathBuf;

use clap::builder::NonEmptyStringValueParser;
use encoding_rs::Encoding;
use entity::spelling::other_case;
use entity::tables::audit_word::AuditWord;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::Reservation;
use program::terminal::{print_warning, printable, show, show_progress};

use super::adopt::warn_of_unknown_account;
use super::{list_file, operator_name};
use crate::config::account;
use crate::operator::adoption::{Adopted, Adopter, Adoption, AdoptionError, Correction};
use crate::operator::booking_list::{self, ListContext, ListedReservation, read_reservations};
use crate::operator::outage::{MAX_TRIES, OutageDetector};
use crate::operator::{Operator, OperatorError};

#[derive(Debug, clap::Args)]
pub struct AdoptList {
    /// The caller's list, as CSV or JSON; `-` is standard input. Its columns are id and
    /// client_reference, and if known item_code, reserved_by, quantity, starts_at, ends_at and
    /// booking_id
    file: PathBuf,
    /// Account that made these reservations
    #[arg(long, value_parser = account)]
    account: String,
    /// Encoding of the list, if it is neither UTF-8 nor has a byte order mark: windows-1252,
    /// shift_jis, ...
    #[arg(long, value_parser = booking_list::encoding)]
    encoding: Option<&'static Encoding>,
    /// Store the reservations; without this, nothing changes
    #[arg(long, requires = "reason")]
    apply: bool,
    /// The reason, for the audit log
    #[arg(long, value_parser = NonEmptyStringValueParser::new())]
    reason: Option<String>,
}

/// Commits and prints each row by itself, because a signal may end a long run. Returns the summary.
///
/// # Errors
/// One line for the user, also if only some rows failed. The next run skips what this one stored.
pub(super) async fn run(operator: &Operator, list: &AdoptList) -> Result<String, Box<dyn Error>> {
    let system = operator.adapter()?;
    if !operator.settings.capabilities.lookup {
        return Err("the booking system answers no lookups (BOOKING_LOOKUP, or no [find] in \
             BOOKING_MAPPING), so nothing can be adopted; staff must manage these bookings there"
            .into());
    }
    let (name, bytes) = list_file::read_named(Some(&list.file)).await?;
    let context = ListContext {
        encoding: list.encoding,
        account: &list.account,
        has_stable_ids: system.properties().has_stable_ids,
    };
    let rows = read_reservations(&bytes, context).map_err(|why| format!("{name}: {why}"))?;
    let adoptions = Vec::from_iter(rows.iter().filter_map(|row| row.adoption.as_ref().ok()));
    warn_of_unknown_account(operator, &list.account).await?;
    warn_of_repeated_numbers(&adoptions);
    let adopter = Adopter::prepare(operator, &list.account, &adoptions).await?;
    let action = list.reason.clone().filter(|_| list.apply).map(|reason| OperatorAction {
        said: AuditWord::Adopted.into(),
        reason,
        operator: operator_name(),
    });

    let mut outage = OutageDetector::default();
    let mut report = Report { is_preview: !list.apply, ..Report::default() };
    for (done, ListedReservation { position, id, adoption }) in rows.iter().enumerate() {
        if outage.should_give_up() {
            report.not_tried = rows.len() - done;
            break;
        }
        show_progress(&format!("{done} of {} rows", rows.len()));
        let reference = id.as_deref().map(|id| system.form_of(id));
        match adoption {
            Ok(adoption) => {
                let result = adopt_with_retries(&adopter, adoption, action.as_ref()).await;
                match &result {
                    Err(AdoptionError::NoAnswer(why)) => outage.record(Some(why)),
                    Ok(_) | Err(AdoptionError::NoBooking | AdoptionError::NoBookingWithoutEnd) => {
                        outage.record(None);
                    }
                    // Most of these rows needed no lookup.
                    Err(_) => {}
                }
                report.add(&RowLabel { name: adoption.id.clone(), reference }, result)?;
            }
            Err(why) => report.refuse(&RowLabel { name: position.to_string(), reference }, why),
        }
    }
    show_progress("");
    report.finish()
}

async fn adopt_with_retries(
    adopter: &Adopter<'_>,
    adoption: &Adoption,
    action: Option<&OperatorAction>,
) -> Result<Adopted, AdoptionError> {
    for _ in 1..MAX_TRIES {
        match adopter.adopt(adoption, action).await {
            Err(AdoptionError::NoAnswer(why)) if why.is_429() => {}
            result => return result,
        }
    }
    adopter.adopt(adoption, action).await
}

fn warn_of_repeated_numbers(adoptions: &[&Adoption]) {
    let mut first_ids = HashMap::new();
    for Adoption { id, order_number, .. } in adoptions {
        let Some(number) = order_number else { continue };
        let spelling = other_case(number).filter(|other| first_ids.contains_key(other));
        let first = *first_ids.entry(spelling.unwrap_or_else(|| number.clone())).or_insert(id);
        if first != id {
            print_warning(format_args!(
                "warning: {id}: the list repeats the order number {number} of {first}"
            ));
        }
    }
}

/// Identifies a row that is not adopted.
struct RowLabel {
    /// Its id, or its position in the list.
    name: String,
    /// As the booking system's export shows it. The operator looks for it there next.
    reference: Option<String>,
}

impl RowLabel {
    fn print(&self, result: &str) {
        match self.reference.as_ref().filter(|reference| **reference != self.name) {
            Some(reference) => {
                print_row(&self.name, &format!("{result}; its reference is {reference}"))
            }
            None => print_row(&self.name, result),
        }
    }
}

/// Prints and counts the results of the rows.
#[derive(Debug, Default)]
struct Report {
    is_preview: bool,
    adopted: usize,
    skipped: usize,
    no_booking: usize,
    no_answer: usize,
    refused: usize,
    not_tried: usize,
    /// The last line repeats it, because it may be hundreds of rows further up.
    first_failure: Option<String>,
}

impl Report {
    /// # Errors
    /// The database failed, as it would for the other rows.
    fn add(
        &mut self,
        row: &RowLabel,
        result: Result<Adopted, AdoptionError>,
    ) -> Result<(), OperatorError> {
        match result {
            Ok(adopted) => self.add_adopted(&adopted),
            Err(AdoptionError::Operator(error @ OperatorError::Store(_))) => return Err(error),
            Err(AdoptionError::Operator(OperatorError::Exists)) => self.skipped += 1,
            Err(AdoptionError::Operator(error @ OperatorError::KeyExists)) => {
                self.skipped += 1;
                row.print(&format!("skipped: {error}"));
            }
            Err(AdoptionError::NoBooking) => {
                self.no_booking += 1;
                row.print("no booking");
            }
            Err(AdoptionError::NoBookingWithoutEnd) => {
                self.no_booking += 1;
                row.print(
                    "no booking; the search by period can miss it without the end that its item \
                     requires, so fill in ends_at and repeat the command",
                );
            }
            Err(AdoptionError::NoAnswer(why)) => {
                self.no_answer += 1;
                self.print_failure(row, &format!("no answer: {why}"));
            }
            Err(error) => self.refuse(row, &with_advice_for_lists(&error)),
        }
        Ok(())
    }

    fn add_adopted(&mut self, Adopted { reservation, correction, warnings }: &Adopted) {
        self.adopted += 1;
        let Reservation { id, booking_id, details, .. } = reservation;
        let (done, previewed) = match correction {
            None => ("adopted", "would be adopted"),
            Some(Correction::NumberAdded) => ("got its order number", "would get its order number"),
            Some(Correction::TimeCleared) => {
                ("lost an unusable time", "would lose an unusable time")
            }
            Some(Correction::Both) => (
                "got its order number, and lost an unusable time",
                "would get its order number, and lose an unusable time",
            ),
        };
        let what = if self.is_preview { previewed } else { done };
        let number = details.client_reference.as_deref().unwrap_or("(no order number)");
        let start = details.starts_at.map(|start| format!("  {start}")).unwrap_or_default();
        let booked = format!("{} {}{start}", details.quantity, details.item_code);
        print_row(
            id,
            &format!("{what}  {number}  {}  {booked}  {booking_id}", details.reserved_by),
        );
        for warning in warnings {
            print_warning(format_args!("warning: {id}: {warning}"));
        }
    }

    fn refuse(&mut self, row: &RowLabel, why: &str) {
        self.refused += 1;
        self.print_failure(row, &format!("refused: {why}"));
    }

    fn print_failure(&mut self, row: &RowLabel, failure: &str) {
        row.print(failure);
        self.first_failure.get_or_insert_with(|| format!("{}, {failure}", row.name));
    }

    fn finish(self) -> Result<String, Box<dyn Error>> {
        let Self { adopted, skipped, no_booking, no_answer, refused, not_tried, .. } = self;
        let (would, hint) = match self.is_preview {
            true => ("would be ", "; nothing has changed (--apply --reason TEXT adopts them)"),
            false => ("", ""),
        };
        let summary = format!(
            "{adopted} {would}adopted, {skipped} skipped, {no_booking} no booking, {no_answer} no \
             answer, {refused} refused{hint}"
        );
        let Some(first) = self.first_failure else { return Ok(summary) };
        show(&summary);
        let rest = match not_tried {
            0 => String::new(),
            rows => format!(", and the last {rows} were not tried"),
        };
        Err(format!(
            "{} of the rows failed{rest}; remove the causes and repeat the command, because an \
             order that is not adopted can book again; the first was {first}",
            no_answer + refused
        )
        .into())
    }
}

fn print_row(row: &str, result: &str) {
    show_progress("");
    show(&format!("{row}  {}", printable(result)));
}

/// Names columns where `keys adopt` names flags.
fn with_advice_for_lists(error: &AdoptionError) -> String {
    match error {
        AdoptionError::NeedsStart => {
            "BOOKING_MAPPING searches by period; fill in starts_at, item_code and reserved_by"
                .into()
        }
        AdoptionError::Operator(error @ OperatorError::NotDescribed) => {
            format!("{}; fill in item_code, reserved_by and quantity", error.cause())
        }
        AdoptionError::OtherValues(_) => format!(
            "{error}; ask the caller whether the id belongs to this order, and only then empty \
             the cells that differ"
        ),
        error => error.to_string(),
    }
}
