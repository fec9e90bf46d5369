//! Reads JSON one level at a time. A tree of `serde_json::Value` takes up to 75 times the size of
//! its text.

use std::borrow::Cow;
use std::fmt;

use serde::de::{self, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::value::RawValue;
use serde_json::{Error, Value};

/// The fields of an object, sorted by name. Of several with one name, the last counts.
pub(super) type Object<'a> = Vec<(Cow<'a, str>, &'a RawValue)>;

/// The top level of a value.
pub(super) enum Level<'a> {
    Array(Array<'a>),
    Object(Object<'a>),
    Scalar(Value),
}

pub(super) enum Array<'a> {
    Brackets(&'a RawValue),
    /// Some systems write one object per line.
    Lines(&'a str),
}

impl<'a> Level<'a> {
    /// Checks the whole text first. That limits its depth, and so the recursion of every caller.
    pub(super) fn of_document(text: &'a str) -> Result<Self, Error> {
        let mut values = serde_json::Deserializer::from_str(text).into_iter::<Checked>();
        match values.try_fold(0_usize, |count, value| value.map(|Checked| count + 1))? {
            1 => Self::of(serde_json::from_str(text)?),
            _ => Ok(Self::Array(Array::Lines(text))),
        }
    }

    pub(super) fn of(value: &'a RawValue) -> Result<Self, Error> {
        Ok(match value.get().as_bytes().first() {
            Some(b'[') => Self::Array(Array::Brackets(value)),
            Some(b'{') => Self::Object(value.deserialize_map(ObjectVisitor)?),
            _ => Self::Scalar(serde_json::from_str(value.get())?),
        })
    }
}

impl<'a> Array<'a> {
    pub(super) fn try_for_each<E: From<Error>>(
        &self,
        mut visit: impl FnMut(&'a RawValue) -> Result<(), E>,
    ) -> Result<(), E> {
        match *self {
            Self::Brackets(array) => array.deserialize_seq(ElementVisitor(visit))?,
            Self::Lines(text) => serde_json::Deserializer::from_str(text)
                .into_iter()
                .try_for_each(|value| visit(value?)),
        }
    }
}

/// Whether an object at any depth of the value has a field with such a name.
pub(super) fn has_field(value: &RawValue, is_wanted: &dyn Fn(&str) -> bool) -> Result<bool, Error> {
    FieldSearch(is_wanted).deserialize(value)
}

/// Appends the value without white space and needless escapes, which could hide a reference.
pub(super) fn write_compact(value: &RawValue, text: &mut String) -> Result<(), Error> {
    let mut separator = "";
    match Level::of(value)? {
        Level::Scalar(value) => text.push_str(&value.to_string()),
        Level::Array(array) => {
            text.push('[');
            array.try_for_each(|value| {
                text.push_str(std::mem::replace(&mut separator, ","));
                write_compact(value, text)
            })?;
            text.push(']');
        }
        Level::Object(object) => {
            text.push('{');
            for (name, value) in object {
                text.push_str(std::mem::replace(&mut separator, ","));
                text.push_str(&serde_json::to_string(&name)?);
                text.push(':');
                write_compact(value, text)?;
            }
            text.push('}');
        }
    }
    Ok(())
}

/// serde borrows a `Cow` only in a field.
#[derive(Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

struct ObjectVisitor;

impl<'a> Visitor<'a> for ObjectVisitor {
    type Value = Object<'a>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<Object<'a>, A::Error> {
        let mut object = Object::new();
        while let Some((Name(name), value)) = map.next_entry()? {
            object.push((name, value));
        }
        // A later field has a higher address. A stable sort would need a copy of the fields.
        object.sort_unstable_by(|(a, first), (b, second)| {
            a.cmp(b).then(second.get().as_ptr().cmp(&first.get().as_ptr()))
        });
        object.dedup_by(|(a, _), (b, _)| a == b);
        Ok(object)
    }
}

struct ElementVisitor<F>(F);

impl<'a, E, F: FnMut(&'a RawValue) -> Result<(), E>> Visitor<'a> for ElementVisitor<F> {
    type Value = Result<(), E>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'a>>(mut self, mut array: A) -> Result<Self::Value, A::Error> {
        let mut result = Ok(());
        // serde_json fails unless the array is read to its end.
        while let Some(value) = array.next_element()? {
            result = result.and_then(|()| (self.0)(value));
        }
        Ok(result)
    }
}

/// Unlike `IgnoredAny`, this is refused wherever a `Value` would be, such as for its depth.
struct Checked;

impl<'a> Deserialize<'a> for Checked {
    fn deserialize<D: Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        FieldSearch(&|_| false).deserialize(deserializer).map(|_| Self)
    }
}

#[derive(Clone, Copy)]
struct FieldSearch<'f>(&'f dyn Fn(&str) -> bool);

impl FieldSearch<'_> {
    /// Spares the rest of the value the test of its names, once one was found.
    fn unless(self, is_found: bool) -> Self {
        if is_found { Self(&|_| true) } else { self }
    }
}

impl<'a> DeserializeSeed<'a> for FieldSearch<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'a>>(self, deserializer: D) -> Result<bool, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'a> Visitor<'a> for FieldSearch<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("any value")
    }

    fn visit_map<A: MapAccess<'a>>(self, mut map: A) -> Result<bool, A::Error> {
        let mut is_found = false;
        while let Some(Name(name)) = map.next_key()? {
            is_found = is_found || (self.0)(&name);
            is_found |= map.next_value_seed(self.unless(is_found))?;
        }
        Ok(is_found)
    }

    fn visit_seq<A: SeqAccess<'a>>(self, mut array: A) -> Result<bool, A::Error> {
        let mut is_found = false;
        while let Some(has_it) = array.next_element_seed(self.unless(is_found))? {
            is_found |= has_it;
        }
        Ok(is_found)
    }

    fn visit_unit<E: de::Error>(self) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_bool<E: de::Error>(self, _: bool) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_i64<E: de::Error>(self, _: i64) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_u64<E: de::Error>(self, _: u64) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_f64<E: de::Error>(self, _: f64) -> Result<bool, E> {
        Ok(false)
    }

    fn visit_str<E: de::Error>(self, _: &str) -> Result<bool, E> {
        Ok(false)
    }
}
