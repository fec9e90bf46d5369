//! The table `[items]`: what each `item_code` books, and which requests it refuses before anything
//! is sent.

use std::collections::BTreeMap;

use serde_json::Value;
use unicode_normalization::char::is_combining_mark;

use super::document::{MappingError, TomlNode};
use super::uses::UsedVariables;
use crate::booking::{Reason, Refusal};

/// The fields that a request may lack. `metadata.NAME` is one, too.
pub(super) const OPTIONAL_FIELDS: [&str; 6] =
    ["starts_at", "ends_at", "note", "client_reference", "contact.email", "contact.phone"];

#[derive(Debug)]
pub(super) struct Items {
    pub(super) listed: BTreeMap<String, MappedItem>,
    /// `[items."*"]`, which takes the codes that are not listed.
    pub(super) wildcard: Option<MappedItem>,
}

impl Items {
    /// For the arguments, see [`MappedItem::read`].
    pub(super) fn read(
        node: TomlNode,
        created: &UsedVariables,
        searched: &UsedVariables,
        all: &UsedVariables,
    ) -> Result<Self, MappingError> {
        let table = node.into_table()?;
        if table.fields.is_empty() {
            return Err(table.place.error("is empty"));
        }
        let mut listed = BTreeMap::new();
        for (code, node) in table.fields {
            if code == "*" && !created.has("item_code") {
                return Err(node.place.error(
                    "takes any code, but [create] does not send `item_code`, so all codes would \
                     book the same thing",
                ));
            }
            listed.insert(code, MappedItem::read(node, created, searched, all)?);
        }
        let wildcard = listed.remove("*");
        Ok(Self { listed, wildcard })
    }

    pub(super) fn get(&self, code: &str) -> Option<&MappedItem> {
        self.listed.get(code).or_else(|| self.wildcard.as_ref().filter(|_| is_plain_code(code)))
    }

    pub(super) fn get_or_refuse(&self, code: &str) -> Result<&MappedItem, Refusal> {
        self.get(code).ok_or_else(|| {
            let detail = if self.wildcard.is_some() {
                "`item_code` must begin with a letter or a digit, and contain only letters, digits, \
                 `-`, `_` and `.`.".into()
            } else {
                format!("There is no item `{code}`.")
            };
            Refusal::before_sending(Reason::NotAvailable, detail)
        })
    }
}

/// Whether a code is free of the characters with which a caller could alter a path or a filter.
fn is_plain_code(code: &str) -> bool {
    code.starts_with(char::is_alphanumeric)
        && code.chars().all(|c| c.is_alphanumeric() || is_combining_mark(c) || "-_.".contains(c))
}

#[derive(Debug)]
pub(super) struct MappedItem {
    /// Expressions see these as `item`.
    pub(super) values: Value,
    requires: Vec<String>,
    forbids: Vec<String>,
    max_quantity: u16,
}

impl MappedItem {
    /// `created` and `searched` are the names that the requests of `[create]` and `[find]` use, and
    /// `all` those of the whole file.
    fn read(
        node: TomlNode,
        created: &UsedVariables,
        searched: &UsedVariables,
        all: &UsedVariables,
    ) -> Result<Self, MappingError> {
        let mut table = node.into_table()?;
        let mut fields =
            |name| table.list(name).iter().map(optional_field).collect::<Result<Vec<_>, _>>();
        let mut requires = fields("requires")?;
        let mut forbids = fields("forbids")?;
        // Otherwise the service would confirm a time or a quantity that the booking system never
        // heard of.
        forbids.extend(
            ["starts_at", "ends_at"]
                .into_iter()
                .filter(|time| !created.has(time))
                .map(str::to_owned),
        );
        let is_required = |field: &&String| {
            requires.contains(field) || (*field == "starts_at" && searched.has("window"))
        };
        if let Some(both) = forbids.iter().find(is_required) {
            return Err(table.place.error(format!(
                "requires `{both}`, but forbids it, or [create] does not send it"
            )));
        }
        // No lookup could find a booking without its start.
        if searched.has("window") && !forbids.iter().any(|field| field == "starts_at") {
            requires.push("starts_at".to_owned());
        }
        let max_quantity =
            table.optional("max_quantity").map_or(Ok(1), |node| node.number(1, 10_000))?;
        if max_quantity > 1 && !created.has("quantity") {
            return Err(table
                .place
                .error("has a `max_quantity`, but [create] does not send `quantity`"));
        }
        if let Some((_, unused)) =
            table.fields.iter().find(|(name, _)| !all.has(&format!("item.{name}")))
        {
            return Err(unused.place.error(
                "is used by no expression, and is not `requires`, `forbids` or `max_quantity`",
            ));
        }
        if let Some((name, place)) =
            all.all.fields("item").find(|(name, _)| !table.fields.contains_key(*name))
        {
            return Err(table
                .place
                .error(format!("lacks `{name}`, which line {} uses", place.line)));
        }
        let values =
            table.fields.into_iter().map(|(name, node)| (name, node.into_json())).collect();
        Ok(Self { values, requires, forbids, max_quantity })
    }

    pub(super) const fn max_quantity(&self) -> u16 {
        self.max_quantity
    }

    pub(super) fn needs_times(&self) -> bool {
        self.requires("starts_at") || self.requires("ends_at")
    }

    pub(super) fn requires(&self, field: &str) -> bool {
        self.requires.iter().any(|name| name == field)
    }

    pub(super) fn forbids(&self, field: &str) -> bool {
        self.forbids.iter().any(|name| name == field)
    }

    /// Removes from a request what the item forbids, and invents what it requires.
    pub(super) fn adapt_example_request(&self, request: &mut Value) {
        if let Some(fields) = request.as_object_mut() {
            fields.retain(|name, _| !self.forbids.contains(name));
        }
        for field in &self.requires {
            let value = field.splitn(2, '.').fold(&mut *request, |whole, name| &mut whole[name]);
            if value.is_null() {
                *value = match field.as_str() {
                    "contact.email" => "taro@example.com",
                    "contact.phone" => "+819012345678",
                    // An expression may read it as a number.
                    _ => "1",
                }
                .into();
            }
        }
    }

    /// `request` is the reservation as JSON. A change has no `contact` and `metadata` to check: it
    /// cannot alter them, and an erasure removes them.
    pub(super) fn validate_request(&self, request: &Value) -> Result<(), Refusal> {
        let refused = |reason, detail| Err(Refusal::before_sending(reason, detail));
        let has = |field: &&String| {
            !field.splitn(2, '.').fold(request, |whole, name| &whole[name]).is_null()
        };
        let applies = |field: &&String| {
            field.split('.').next().is_some_and(|whole| request.get(whole).is_some())
        };
        if request["quantity"]
            .as_u64()
            .is_none_or(|quantity| quantity > u64::from(self.max_quantity))
        {
            return refused(
                Reason::TooMany,
                format!("The largest quantity of this item is {}.", self.max_quantity),
            );
        }
        if let Some(field) = self.requires.iter().filter(applies).find(|field| !has(field)) {
            return refused(Reason::Other, format!("This item needs `{field}`."));
        }
        match self.forbids.iter().find(has) {
            Some(field) => {
                refused(Reason::Other, format!("This item cannot be booked with `{field}`."))
            }
            None => Ok(()),
        }
    }
}

fn optional_field(node: &TomlNode) -> Result<String, MappingError> {
    match node.text()? {
        name if OPTIONAL_FIELDS.contains(&name) || name.starts_with("metadata.") => {
            Ok(name.to_owned())
        }
        _ => Err(node
            .place
            .error(format!("can name {} and metadata.NAME", OPTIONAL_FIELDS.join(", ")))),
    }
}
