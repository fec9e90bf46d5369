//! Erase a person's data, and show what has a similar name and is left.

use std::collections::BTreeSet;

use entity::extras::Extras;
use entity::lifecycle::{ErasureCounts, KeyFilter, Person};
use entity::search::SearchQuery;
use entity::tables::operator_action::OperatorAction;
use entity::tables::reservation::{self, Details};

use super::{Operator, OperatorError};
use crate::engine::representation;

/// Text by which a reservation may still name a person: its `reserved_by`, its `note`, its
/// `contact`, or a name or value of its `metadata`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SimilarText {
    pub reservation_id: String,
    pub text: String,
}

impl Operator {
    /// Erases the person, or only counts without an `action`. A replay of an erased response then
    /// gets 410 `answer-erased`.
    ///
    /// # Errors
    /// [`OperatorError::Unsettled`]: nothing was erased.
    pub(crate) async fn erase(
        &self,
        person: &Person,
        action: Option<&OperatorAction>,
    ) -> Result<ErasureCounts, OperatorError> {
        let response = representation::erased(&self.settings.public_base);
        let erased = self.keys.erase(person, &response, action).await?;
        match erased {
            ErasureCounts { reservations: 0, keys: 0, .. } => {
                Err(OperatorError::Nobody(self.similar_names_hint(person).await?))
            }
            ErasureCounts { unsettled: 1.., .. } if action.is_some() => {
                Err(OperatorError::Unsettled(erased.unsettled))
            }
            _ => Ok(erased),
        }
    }

    /// Finds the reservations and requests that name somebody similar, and that [`Operator::erase`]
    /// leaves: the same name in other letters, in another order or with other spaces, or a note
    /// that contains it. Texts that have nothing else in them come first. It reads everything.
    pub(crate) async fn similar(&self, name: &str) -> Result<Vec<SimilarText>, OperatorError> {
        const PAGE_SIZE: u64 = 1000;
        let wanted = SearchQuery::new(name);
        let mut found = BTreeSet::new();
        let mut look_at = |id: &str, details: &Details, extras: &Extras| {
            // A reservation of exactly this name is erased with its note.
            if details.reserved_by == name {
                return;
            }
            let texts = [&details.reserved_by].into_iter().chain(&details.note);
            for text in texts.map(String::as_str).chain(extras.texts()) {
                if wanted.occurs_in(text) {
                    found.insert((!wanted.matches_whole(text), id.to_owned(), text.to_owned()));
                }
            }
        };
        let mut after = String::new();
        loop {
            let page = reservation::page(self.keys.db(), &after, PAGE_SIZE).await?;
            let Some(last) = page.last() else { break };
            after.clone_from(&last.id);
            page.iter().for_each(|reservation| {
                look_at(&reservation.id, &reservation.details, &reservation.extras)
            });
        }
        // A refused request has no reservation, and an earlier note may appear only in the request.
        let mut filter = KeyFilter::default();
        loop {
            let page = self.next_page(&mut filter).await?;
            if page.is_empty() {
                break;
            }
            for key in &page {
                if let Ok((details, extras)) = representation::stored_creation(key) {
                    look_at(&key.reservation_id, &details, &extras);
                }
            }
        }
        Ok(found
            .into_iter()
            .map(|(_, reservation_id, text)| SimilarText { reservation_id, text })
            .collect())
    }

    /// The end of a sentence that says that nobody has this name.
    async fn similar_names_hint(&self, person: &Person) -> Result<String, OperatorError> {
        let Person::Name(name) = person else { return Ok(String::new()) };
        let similar = self.similar(name).await?;
        let shown: Vec<_> = similar
            .iter()
            .take(50)
            .map(|SimilarText { reservation_id, text }| format!("{text:?} ({reservation_id})"))
            .collect();
        let more = if similar.len() > shown.len() {
            format!(" and {} more", similar.len() - shown.len())
        } else {
            String::new()
        };
        Ok(if shown.is_empty() {
            String::new()
        } else {
            format!("; similar: {}{more}", shown.join(", "))
        })
    }
}
