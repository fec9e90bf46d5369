//! A TOML file as a tree in which every value knows its line, so that a message can name it.

use std::collections::BTreeMap;

use serde_json::Value;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Something wrong in the file, found at the start or when an expression fails. The message
/// contains no value of a request or a response.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct MappingError {
    pub line: usize,
    pub message: String,
}

/// Where a value appears.
#[derive(Debug, Clone)]
pub(super) struct SourceLocation {
    pub(super) line: usize,
    /// Such as `create.json.note`.
    name: String,
}

impl SourceLocation {
    /// `what` continues a sentence that begins with the name of the value.
    pub(super) fn error(&self, what: impl std::fmt::Display) -> MappingError {
        let message = if self.name.is_empty() {
            format!("the file {what}")
        } else {
            format!("`{}` {what}", self.name)
        };
        MappingError { line: self.line, message }
    }
}

pub(super) struct TomlNode {
    pub(super) place: SourceLocation,
    pub(super) content: NodeContent,
}

pub(super) enum NodeContent {
    Scalar(Value),
    List(Vec<TomlNode>),
    Table(BTreeMap<String, TomlNode>),
}

/// A table whose reader takes the fields out.
pub(super) struct TomlTable {
    pub(super) place: SourceLocation,
    pub(super) fields: BTreeMap<String, TomlNode>,
}

pub(super) fn parse(text: &str) -> Result<TomlNode, MappingError> {
    let lines = LineIndex(text.match_indices('\n').map(|(at, _)| at).collect());
    let root = DeTable::parse(text).map_err(|error| {
        let line = lines.line_at(error.span().map_or(0, |span| span.start));
        MappingError { line, message: error.message().replace('\n', " ") }
    })?;
    lines.build_node(String::new(), Spanned::new(0..0, DeValue::Table(root.into_inner())))
}

/// The offsets of the line ends.
struct LineIndex(Vec<usize>);

impl LineIndex {
    fn line_at(&self, offset: usize) -> usize {
        1 + self.0.partition_point(|end| *end < offset)
    }

    fn build_node(
        &self,
        name: String,
        value: Spanned<DeValue<'_>>,
    ) -> Result<TomlNode, MappingError> {
        let place = SourceLocation { line: self.line_at(value.span().start), name };
        let number = |number: Option<Value>| {
            number.map(NodeContent::Scalar).ok_or_else(|| place.error("is no number that JSON has"))
        };
        let content = match value.into_inner() {
            DeValue::String(text) => NodeContent::Scalar(text.as_ref().into()),
            DeValue::Boolean(value) => NodeContent::Scalar(value.into()),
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
            DeValue::Datetime(_) => return Err(place.error("is a date; put it in quotes")),
            DeValue::Array(list) => NodeContent::List(
                list.into_iter()
                    .map(|one| self.build_node(place.name.clone(), one))
                    .collect::<Result<_, _>>()?,
            ),
            DeValue::Table(table) => {
                let mut fields = BTreeMap::new();
                for (key, value) in table {
                    let key = key.into_inner().into_owned();
                    let name = if place.name.is_empty() {
                        key.clone()
                    } else {
                        format!("{}.{key}", place.name)
                    };
                    fields.insert(key, self.build_node(name, value)?);
                }
                NodeContent::Table(fields)
            }
        };
        Ok(TomlNode { place, content })
    }
}

impl TomlNode {
    pub(super) const fn scalar(&self) -> Option<&Value> {
        match &self.content {
            NodeContent::Scalar(value) => Some(value),
            NodeContent::List(_) | NodeContent::Table(_) => None,
        }
    }

    pub(super) fn text(&self) -> Result<&str, MappingError> {
        self.scalar()
            .and_then(Value::as_str)
            .ok_or_else(|| self.place.error("must be a text in quotes"))
    }

    pub(super) fn number(&self, least: u16, most: u16) -> Result<u16, MappingError> {
        let number =
            self.scalar().and_then(Value::as_u64).and_then(|number| u16::try_from(number).ok());
        number
            .filter(|n| (least..=most).contains(n))
            .ok_or_else(|| self.place.error(format!("must be a number from {least} to {most}")))
    }

    /// Returns the value that the word stands for.
    pub(super) fn choice<T: Clone>(&self, choices: &[(&str, T)]) -> Result<T, MappingError> {
        let text = self.text()?;
        let names = || choices.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", ");
        let chosen = choices.iter().find(|(name, _)| *name == text);
        chosen
            .map(|(_, value)| value.clone())
            .ok_or_else(|| self.place.error(format!("must be one of {}", names())))
    }

    /// A single value counts as a list of one.
    pub(super) fn list(self) -> Vec<Self> {
        match self.content {
            NodeContent::List(list) => list,
            NodeContent::Scalar(_) | NodeContent::Table(_) => vec![self],
        }
    }

    /// A table with any fields.
    pub(super) fn into_table(self) -> Result<TomlTable, MappingError> {
        match self.content {
            NodeContent::Table(fields) => Ok(TomlTable { place: self.place, fields }),
            NodeContent::Scalar(_) | NodeContent::List(_) => {
                Err(self.place.error("must be a table"))
            }
        }
    }

    /// A table with no other fields than these.
    pub(super) fn into_strict_table(self, known: &[&str]) -> Result<TomlTable, MappingError> {
        let table = self.into_table()?;
        match table.fields.iter().find(|(name, _)| !known.contains(&name.as_str())) {
            Some((_, node)) => {
                Err(node.place.error(format!("is unknown; this place has {}", known.join(", "))))
            }
            None => Ok(table),
        }
    }

    pub(super) fn into_json(self) -> Value {
        match self.content {
            NodeContent::Scalar(value) => value,
            NodeContent::List(list) => list.into_iter().map(Self::into_json).collect(),
            NodeContent::Table(fields) => {
                fields.into_iter().map(|(name, node)| (name, node.into_json())).collect()
            }
        }
    }
}

impl TomlTable {
    pub(super) fn optional(&mut self, name: &str) -> Option<TomlNode> {
        self.fields.remove(name)
    }

    /// `meaning` tells the user what to write.
    pub(super) fn required(&mut self, name: &str, meaning: &str) -> Result<TomlNode, MappingError> {
        self.optional(name).ok_or_else(|| self.place.error(format!("lacks `{name}`: {meaning}")))
    }

    /// The elements of a list that may be absent.
    pub(super) fn list(&mut self, name: &str) -> Vec<TomlNode> {
        self.optional(name).map(TomlNode::list).unwrap_or_default()
    }
}
