//! Our references as a booking system shows them that accepts no UUID. Such a form is a hash, so
//! only the database can say whose it is.

use std::collections::HashMap;

use entity::tables::reservation;
use unicode_normalization::UnicodeNormalization as _;

use super::cells;
use crate::operator::find::UNCOMPLETED_STATES;
use crate::operator::{Operator, OperatorError};

/// Reservations that are read per page.
const PAGE_SIZE: u64 = 1000;

/// The forms of all references that we know. The default is for a system that shows them as they
/// are.
#[derive(Debug, Default)]
pub struct ReferenceForms {
    /// `None`: there are no forms.
    length: Option<usize>,
    /// The ids of the reservations, by their forms in capitals.
    ids: HashMap<String, String>,
}

impl ReferenceForms {
    /// Whether the text looks like a form, known or not.
    pub(crate) fn looks_like_hashed_reference(&self, text: &str) -> bool {
        self.length == Some(text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
    }

    /// Like [`cells::extract_references`], and the ids of the known forms in the field.
    pub(crate) fn extract_references(&self, field: &str) -> Vec<String> {
        let mut found = cells::extract_references(field);
        let Some(length) = self.length else { return found };
        let field = field.nfkc().collect::<String>().to_ascii_uppercase();
        for word in field.split(|c: char| !c.is_ascii_alphanumeric()) {
            for id in (length..=word.len()).filter_map(|end| self.ids.get(&word[end - length..end]))
            {
                if !found.contains(id) {
                    found.push(id.clone());
                }
            }
        }
        found
    }
}

impl Operator {
    /// Computes the forms. If the booking system has any, this reads every reservation.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn forms(&self) -> Result<ReferenceForms, OperatorError> {
        let any = uuid::Uuid::nil().to_string();
        let Some(booking) = self.adapter().ok().filter(|booking| booking.form_of(&any) != any)
        else {
            return Ok(ReferenceForms::default());
        };
        let mut ids = HashMap::new();
        // Keys come first: one that is settled meanwhile has its reservation by then.
        self.for_each_key_in(UNCOMPLETED_STATES, |key| {
            _ = ids.insert(
                booking.form_of(&key.reservation_id).to_ascii_uppercase(),
                key.reservation_id,
            )
        })
        .await?;
        let mut after = String::new();
        loop {
            let page = reservation::page(self.keys.db(), &after, PAGE_SIZE).await?;
            let Some(last) = page.last() else {
                return Ok(ReferenceForms { length: Some(booking.form_of(&any).len()), ids });
            };
            after.clone_from(&last.id);
            for one in page {
                ids.insert(
                    booking.form_of(one.booked_as.as_ref().unwrap_or(&one.id)).to_ascii_uppercase(),
                    one.id,
                );
            }
        }
    }
}
