//! A TOML file as a tree in which every value knows its line, so that a message can name it.

use std::collections::BTreeMap;

use serde_json::Value;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Something wrong in the file, found at the start or when an expression fails. The message
/// contains no value of a request or a response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct Mistake {
    pub line: usize,
    pub message: String,
}

/// Where a value stands.
#[derive(Debug, Clone)]
pub(super) struct Place {
    pub(super) line: usize,
    /// Such as `create.json.note`.
    name: String,
}

impl Place {
    /// `what` continues a sentence that begins with the name of the value.
    pub(super) fn mistake(&self, what: impl std::fmt::Display) -> Mistake {
        let message = if self.name.is_empty() {
            format!("the file {what}")
        } else {
            format!("`{}` {what}", self.name)
        };
        Mistake { line: self.line, message }
    }
}

pub(super) struct Node {
    pub(super) place: Place,
    pub(super) content: Content,
}

pub(super) enum Content {
    Scalar(Value),
    List(Vec<Node>),
    Table(BTreeMap<String, Node>),
}

/// A table whose reader takes the members out.
pub(super) struct Table {
    pub(super) place: Place,
    pub(super) members: BTreeMap<String, Node>,
}

pub(super) fn parse(text: &str) -> Result<Node, Mistake> {
    let lines = Lines(text.match_indices('\n').map(|(at, _)| at).collect());
    let root = DeTable::parse(text).map_err(|error| {
        let line = lines.of(error.span().map_or(0, |span| span.start));
        let written = text.lines().nth(line - 1).unwrap_or_default();
        let message =
            typing_slip(written).map_or_else(|| error.message().replace('\n', " "), str::to_owned);
        Mistake { line, message }
    })?;
    lines.node(String::new(), Spanned::new(0..0, DeValue::Table(root.into_inner())))
}

/// Names what a word processor or a web page may have done to a text that cannot be parsed.
pub(super) fn typing_slip(text: &str) -> Option<&'static str> {
    if text.contains('\u{a0}') {
        return Some("a space here is a no-break space; type it again");
    }
    text.contains(['“', '”', '‘', '’'])
        .then_some("the quotation marks here are typographic; type straight ones instead")
}

/// The offsets of the line ends.
struct Lines(Vec<usize>);

impl Lines {
    fn of(&self, offset: usize) -> usize {
        1 + self.0.partition_point(|end| *end < offset)
    }

    fn node(&self, name: String, value: Spanned<DeValue<'_>>) -> Result<Node, Mistake> {
        let place = Place { line: self.of(value.span().start), name };
        let number = |number: Option<Value>| {
            number.map(Content::Scalar).ok_or_else(|| place.mistake("is no number that JSON has"))
        };
        let content = match value.into_inner() {
            DeValue::String(text) => Content::Scalar(text.as_ref().into()),
            DeValue::Boolean(value) => Content::Scalar(value.into()),
            DeValue::Integer(digits) => {
                number(i64::from_str_radix(digits.as_str(), digits.radix()).ok().map(Value::from))?
            }
            DeValue::Float(digits) => number(
                digits
                    .as_str()
                    .parse()
                    .ok()
                    .and_then(serde_json::Number::from_f64)
                    .map(Value::from),
            )?,
            DeValue::Datetime(_) => return Err(place.mistake("is a date; put it in quotes")),
            DeValue::Array(list) => Content::List(
                list.into_iter()
                    .map(|one| self.node(place.name.clone(), one))
                    .collect::<Result<_, _>>()?,
            ),
            DeValue::Table(table) => {
                let mut members = BTreeMap::new();
                for (key, value) in table {
                    let key = key.into_inner().into_owned();
                    let name = if place.name.is_empty() {
                        key.clone()
                    } else {
                        format!("{}.{key}", place.name)
                    };
                    members.insert(key, self.node(name, value)?);
                }
                Content::Table(members)
            }
        };
        Ok(Node { place, content })
    }
}

impl Node {
    pub(super) const fn scalar(&self) -> Option<&Value> {
        match &self.content {
            Content::Scalar(value) => Some(value),
            Content::List(_) | Content::Table(_) => None,
        }
    }

    pub(super) fn text(&self) -> Result<&str, Mistake> {
        self.scalar()
            .and_then(Value::as_str)
            .ok_or_else(|| self.place.mistake("must be a text in quotes"))
    }

    pub(super) fn number(&self, least: u16, most: u16) -> Result<u16, Mistake> {
        let number =
            self.scalar().and_then(Value::as_u64).and_then(|number| u16::try_from(number).ok());
        number
            .filter(|n| (least..=most).contains(n))
            .ok_or_else(|| self.place.mistake(format!("must be a number from {least} to {most}")))
    }

    /// Returns the value that the word stands for.
    pub(super) fn choice<T: Clone>(&self, choices: &[(&str, T)]) -> Result<T, Mistake> {
        let text = self.text()?;
        let names = || choices.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        let chosen = choices.iter().find(|(name, _)| *name == text);
        chosen
            .map(|(_, value)| value.clone())
            .ok_or_else(|| self.place.mistake(format!("must be one of {}", names())))
    }

    /// A single value counts as a list of one.
    pub(super) fn list(self) -> Vec<Self> {
        match self.content {
            Content::List(list) => list,
            Content::Scalar(_) | Content::Table(_) => vec![self],
        }
    }

    /// A table with any members.
    pub(super) fn open_table(self) -> Result<Table, Mistake> {
        match self.content {
            Content::Table(members) => Ok(Table { place: self.place, members }),
            Content::Scalar(_) | Content::List(_) => Err(self.place.mistake("must be a table")),
        }
    }

    /// A table with no other members than these.
    pub(super) fn table(self, known: &[&str]) -> Result<Table, Mistake> {
        let table = self.open_table()?;
        match table.members.iter().find(|(name, _)| !known.contains(&name.as_str())) {
            Some((_, node)) => {
                Err(node.place.mistake(format!("is unknown; this place has {}", known.join(", "))))
            }
            None => Ok(table),
        }
    }

    pub(super) fn into_json(self) -> Value {
        match self.content {
            Content::Scalar(value) => value,
            Content::List(list) => list.into_iter().map(Self::into_json).collect(),
            Content::Table(members) => {
                members.into_iter().map(|(name, node)| (name, node.into_json())).collect()
            }
        }
    }
}

impl Table {
    pub(super) fn optional(&mut self, name: &str) -> Option<Node> {
        self.members.remove(name)
    }

    /// `meaning` tells the user what to write.
    pub(super) fn required(&mut self, name: &str, meaning: &str) -> Result<Node, Mistake> {
        self.optional(name).ok_or_else(|| self.place.mistake(format!("lacks `{name}`: {meaning}")))
    }

    /// The elements of a list that may be absent.
    pub(super) fn list(&mut self, name: &str) -> Vec<Node> {
        self.optional(name).map(Node::list).unwrap_or_default()
    }
}
