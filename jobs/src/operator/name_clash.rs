//! One text can be the key of one request and the order number of another. If an operator releases
//! the wrong one, its retry books twice.

use std::collections::BTreeSet;

use entity::key::{KeyState, Operation, Record};
use entity::spelling::operator_id;

use super::find::{KEYED_OPERATIONS, digests_of_key};
use super::{Cause, CauseCode, KeyName, KeyTrace, Operator, OperatorError};

/// The result of [`Operator::find`], and what else the operator may have meant.
pub(crate) struct NameMatches {
    pub(crate) chosen: Result<KeyTrace, OperatorError>,
    /// The ids of the other reservations, booked or unsettled, whose order number is the name.
    pub(crate) other_orders: BTreeSet<String>,
    /// The references of the `outcome_unknown` keys with this name, if it is the order number of
    /// at least one.
    unknown: BTreeSet<String>,
}

impl NameMatches {
    const fn only(chosen: Result<KeyTrace, OperatorError>) -> Self {
        Self { chosen, other_orders: BTreeSet::new(), unknown: BTreeSet::new() }
    }

    /// Refuses a write that could settle either of two keys.
    pub(crate) fn check_for_write(&self) -> Result<(), OperatorError> {
        if self.unknown.len() < 2 {
            return Ok(());
        }
        let references = Vec::from_iter(self.unknown.iter().map(String::as_str)).join(", ");
        let text = format!(
            "several requests with an unknown outcome have this key or order number: \
             {references}; look at each, and name the right one by its reference"
        );
        let code = match self.chosen {
            Err(OperatorError::Ambiguous) => CauseCode::SeveralAccounts,
            _ => CauseCode::SeveralReservations,
        };
        Err(OperatorError::Declined(Cause::with_value(code, &references, text)))
    }
}

impl Operator {
    /// Like [`Operator::find_key`], but refuses a name that fits several unknown outcomes.
    pub async fn find_key_for_write(&self, name: &KeyName) -> Result<Record, OperatorError> {
        let matches = self.match_name(name).await?;
        matches.check_for_write()?;
        matches.chosen?.into_key()
    }

    pub(crate) async fn match_name(&self, name: &KeyName) -> Result<NameMatches, OperatorError> {
        let (text, chosen) = self.find_with_spelling(name).await;
        // A reference always wins, because it is the way out of a clash.
        let is_reference = chosen
            .as_ref()
            .is_ok_and(|found| Some(found.reference()) == operator_id(text).as_deref());
        if is_reference || matches!(chosen, Err(OperatorError::Store(_))) {
            return Ok(NameMatches::only(chosen));
        }
        let (accounts, operations) = match name {
            KeyName::Any(_) => (self.accounts().await?, KEYED_OPERATIONS),
            KeyName::Key { account, operation: Operation::Create, .. } => {
                (BTreeSet::from([account.clone()]), &[Operation::Create][..])
            }
            // An order number names only a creation.
            KeyName::Key { .. } => return Ok(NameMatches::only(chosen)),
        };

        // The keys come first, so an order that is booked meanwhile shows in one of the two reads.
        // Released keys have no index, and no write can settle one, so they are left out.
        let unsettled = [KeyState::InProgress, KeyState::OutcomeUnknown];
        let mut keys = self.keys_of_order(text, &unsettled).await?;
        if let KeyName::Key { account, .. } = name {
            keys.retain(|key| key.account == *account);
        }
        let mut other_orders =
            BTreeSet::from_iter(self.reservations_of_order(&accounts, text).await?);
        other_orders.extend(keys.iter().map(|key| key.reference.clone()));
        match &chosen {
            Ok(KeyTrace::Key(key)) => other_orders.retain(|id| *id != key.reservation_id),
            Ok(trace) => other_orders.retain(|id| id != trace.reference()),
            Err(_) => {}
        }

        let is_unknown = |key: &Record| key.key_state() == KeyState::OutcomeUnknown;
        if keys.iter().any(is_unknown) {
            for digests in digests_of_key(&accounts, operations, text) {
                keys.extend(self.keys.find_in_either_case(digests).await?);
            }
            // The name may also be the `Request-Id` of the chosen key.
            if let Ok(KeyTrace::Key(key)) = &chosen {
                keys.push(Record::clone(key));
            }
        }
        let unknown = keys.into_iter().filter(is_unknown).map(|key| key.reference).collect();
        Ok(NameMatches { chosen, other_orders, unknown })
    }
}
