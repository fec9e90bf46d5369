//! Finds the key that a command names, and tells the operator of other orders with that name.

use entity::key::Record;
use program::terminal::print_warning;

use crate::operator::name_clash::NameMatches;
use crate::operator::{KeyName, KeyTrace, Operator, OperatorError};

pub(super) async fn for_read(
    operator: &Operator,
    name: &KeyName,
) -> Result<KeyTrace, OperatorError> {
    choose_and_warn(operator.match_name(name).await?)
}

pub(super) async fn for_write(
    operator: &Operator,
    name: &KeyName,
) -> Result<Record, OperatorError> {
    let matches = operator.match_name(name).await?;
    matches.check_for_write()?;
    choose_and_warn(matches)?.into_key()
}

fn choose_and_warn(matches: NameMatches) -> Result<KeyTrace, OperatorError> {
    let chosen = matches.chosen?;
    if !matches.other_orders.is_empty() {
        print_warning(format_args!(
            "warning: this command uses the key with the reference {}, but the name is also the \
             order number of {}",
            chosen.reference(),
            Vec::from_iter(matches.other_orders).join(", ")
        ));
    }
    Ok(chosen)
}
