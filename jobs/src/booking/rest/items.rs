//! The table `[items]`: what each `item_code` books, and which requests it refuses before anything
//! is sent.

use std::collections::BTreeMap;

use serde_json::Value;

use super::document::{Mistake, Node};
use super::uses::Uses;
use crate::booking::{Reason, Refusal};

/// The members that a request may lack. `metadata.NAME` is one, too.
pub(super) const OPTIONAL: [&str; 6] =
    ["starts_at", "ends_at", "note", "client_reference", "contact.email", "contact.phone"];

#[derive(Debug)]
pub(super) struct Items {
    pub(super) listed: BTreeMap<String, Item>,
    /// `[items."*"]`, which takes the codes that are not listed.
    pub(super) wildcard: Option<Item>,
}

impl Items {
    /// For the arguments, see [`Item::read`].
    pub(super) fn read(
        node: Node,
        created: &Uses,
        searched: &Uses,
        all: &Uses,
        tolerated: &mut Vec<Mistake>,
    ) -> Result<Self, Mistake> {
        let table = node.open_table()?;
        if table.members.is_empty() {
            return Err(table.place.mistake("is empty"));
        }
        let mut listed = BTreeMap::new();
        for (code, node) in table.members {
            if code == "*" && !created.has("item_code") {
                return Err(node.place.mistake(
                    "takes any code, but [create] does not send `item_code`, so all codes would \
                     book the same thing",
                ));
            }
            listed.insert(code, Item::read(node, created, searched, all, tolerated)?);
        }
        let wildcard = listed.remove("*");
        Ok(Self { listed, wildcard })
    }

    pub(super) fn get(&self, code: &str) -> Option<&Item> {
        self.listed.get(code).or_else(|| self.wildcard.as_ref().filter(|_| is_plain_code(code)))
    }
}

/// Whether a code is free of the characters with which a caller could alter a path or a filter.
fn is_plain_code(code: &str) -> bool {
    code.starts_with(char::is_alphanumeric)
        && code.chars().all(|c| c.is_alphanumeric() || "-_.".contains(c))
}

#[derive(Debug)]
pub(super) struct Item {
    /// Expressions see these as `item`.
    pub(super) values: Value,
    requires: Vec<String>,
    forbids: Vec<String>,
    max_quantity: u16,
}

impl Item {
    /// `created` and `searched` are the names that the requests of `[create]` and `[find]` use, and
    /// `all` those of the whole file. For `tolerated`, see [`Uses::check`].
    fn read(
        node: Node,
        created: &Uses,
        searched: &Uses,
        all: &Uses,
        tolerated: &mut Vec<Mistake>,
    ) -> Result<Self, Mistake> {
        let mut table = node.open_table()?;
        let mut members =
            |name| table.list(name).iter().map(optional_member).collect::<Result<Vec<_>, _>>();
        let mut requires = members("requires")?;
        let mut forbids = members("forbids")?;
        // Otherwise the service would confirm a time or a quantity that the booking system never
        // heard of.
        forbids.extend(
            ["starts_at", "ends_at"]
                .into_iter()
                .filter(|time| !created.has(time))
                .map(str::to_owned),
        );
        searched.check(tolerated, |searched| {
            let is_required = |field: &&String| {
                requires.contains(field) || (*field == "starts_at" && searched.has("window"))
            };
            match forbids.iter().find(is_required) {
                Some(both) => Err(table.place.mistake(format!(
                    "requires `{both}`, but forbids it, or [create] does not send it"
                ))),
                None => Ok(()),
            }
        })?;
        // No lookup could find a booking without its start.
        if searched.has("window") && !forbids.iter().any(|field| field == "starts_at") {
            requires.push("starts_at".to_owned());
        }
        let max_quantity =
            table.optional("max_quantity").map_or(Ok(1), |node| node.number(1, 10_000))?;
        if max_quantity > 1 && !created.has("quantity") {
            return Err(table
                .place
                .mistake("has a `max_quantity`, but [create] does not send `quantity`"));
        }
        if let Some((_, unused)) =
            table.members.iter().find(|(name, _)| !all.has(&format!("item.{name}")))
        {
            return Err(unused.place.mistake(
                "is used by no expression, and is not `requires`, `forbids` or `max_quantity`",
            ));
        }
        all.check(tolerated, |all| {
            match all.fields("item").find(|(name, _)| !table.members.contains_key(*name)) {
                Some((name, place)) => Err(table
                    .place
                    .mistake(format!("lacks `{name}`, which line {} uses", place.line))),
                None => Ok(()),
            }
        })?;
        let values =
            table.members.into_iter().map(|(name, node)| (name, node.into_json())).collect();
        Ok(Self { values, requires, forbids, max_quantity })
    }

    pub(super) const fn max_quantity(&self) -> u16 {
        self.max_quantity
    }

    pub(super) fn needs_times(&self) -> bool {
        self.requires.iter().any(|member| member == "starts_at" || member == "ends_at")
    }

    /// Removes from a request what the item forbids, and invents what it requires.
    pub(super) fn fit(&self, request: &mut Value) {
        if let Some(members) = request.as_object_mut() {
            members.retain(|name, _| !self.forbids.contains(name));
        }
        for member in &self.requires {
            let value = member.splitn(2, '.').fold(&mut *request, |whole, name| &mut whole[name]);
            if value.is_null() {
                *value = match member.as_str() {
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
    pub(super) fn accepts(&self, request: &Value) -> Result<(), Refusal> {
        let refused = |reason, detail| Err(Refusal::before_sending(reason, detail));
        let has = |member: &&String| {
            !member.splitn(2, '.').fold(request, |whole, name| &whole[name]).is_null()
        };
        let applies = |member: &&String| {
            member.split('.').next().is_some_and(|whole| request.get(whole).is_some())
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
        if let Some(member) = self.requires.iter().filter(applies).find(|member| !has(member)) {
            return refused(Reason::Other, format!("This item needs `{member}`."));
        }
        match self.forbids.iter().find(has) {
            Some(member) => {
                refused(Reason::Other, format!("This item cannot be booked with `{member}`."))
            }
            None => Ok(()),
        }
    }
}

fn optional_member(node: &Node) -> Result<String, Mistake> {
    match node.text()? {
        name if OPTIONAL.contains(&name) || name.starts_with("metadata.") => Ok(name.to_owned()),
        _ => Err(node.place.mistake(format!("can name {} and metadata.NAME", OPTIONAL.join(", ")))),
    }
}
