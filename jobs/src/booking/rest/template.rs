//! A value of the mapping: JSON in which a text that begins with `=` is an expression. The result
//! of an expression is data. Nothing reads it as an expression, a path or JSON again, so a caller's
//! text stays text.

use minijinja::value::{Serde, ValueKind, merge_maps};
use serde_json::Value;

use super::ambiguity::Ambiguity;
use super::document::{MappingError, NodeContent, SourceLocation, TomlNode};
use super::language::{self, Omit};
use super::uses::{UsedVariables, VariableNames};
use crate::booking::transcript;

const CALLER_INPUT_FIELDS: [&str; 5] =
    ["reserved_by", "note", "client_reference", "contact", "metadata"];
/// The scope has the `item_code` under this name too if `[items."*"]` has taken it.
pub(super) const UNLISTED_CODE: &str = "unlisted item_code";
/// The most values in the result of an expression.
const VALUE_LIMIT: usize = 200_000;

/// The names that an expression can use, with their values.
#[derive(Clone)]
pub(super) struct VariableScope(minijinja::Value);

impl VariableScope {
    /// The fields of the object are the names.
    pub(super) fn of(object: &Value) -> Self {
        Self(Serde(object).into())
    }

    pub(super) fn union(&self, other: &Self) -> Self {
        Self(merge_maps([self.0.clone(), other.0.clone()]))
    }

    /// The value of a name, or null.
    pub(super) fn json_of(&self, name: &str) -> Value {
        let value = self.0.get_attr(name).unwrap_or_default();
        serde_json::to_value(value).unwrap_or_default()
    }

    /// Whether the text is a part of an `item_code` that the caller has chosen freely.
    fn is_in_unlisted_code(&self, text: &str) -> bool {
        super::rows::mentions(&self.json_of(UNLISTED_CODE), &text.to_ascii_lowercase())
    }

    /// Whether the text is a part of one that the caller has sent.
    fn has_caller_input(&self, text: &str) -> bool {
        let sent = CALLER_INPUT_FIELDS.iter().filter_map(|name| self.0.get_attr(name).ok());
        let sent = sent.filter_map(|value| serde_json::to_value(value).ok());
        sent.into_iter().any(|value| super::rows::mentions(&value, &text.to_ascii_lowercase()))
    }
}

#[derive(Debug)]
pub(super) struct Template {
    pub(super) place: SourceLocation,
    form: TemplateForm,
}

#[derive(Debug)]
enum TemplateForm {
    Literal(Value),
    Expression {
        compiled: Box<minijinja::Expression<'static, 'static>>,
        is_secret: bool,
        is_callers: bool,
        uses_item_code: bool,
        /// Only a condition of `[find]` has any.
        ambiguities: Vec<Ambiguity>,
    },
    List(Vec<Template>),
    Table(Vec<(String, Template)>),
}

impl Template {
    /// Compiles a value whose expressions may use these `names`, and adds to `uses` what they do
    /// use.
    pub(super) fn read(
        node: TomlNode,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let form = match node.content {
            NodeContent::Scalar(value) => {
                match value.as_str().and_then(|text| text.trim_start().strip_prefix('=')) {
                    Some(source) => return Self::expression(source, node.place, names, uses),
                    None if let Some(slip) = value.as_str().and_then(|it| find_slip(it, names)) => {
                        return Err(node.place.error(slip));
                    }
                    None => TemplateForm::Literal(value),
                }
            }
            NodeContent::List(list) => TemplateForm::List(
                list.into_iter()
                    .map(|node| Self::read(node, names, uses))
                    .collect::<Result<_, _>>()?,
            ),
            NodeContent::Table(fields) => {
                let fields = fields
                    .into_iter()
                    .map(|(name, node)| Ok((name, Self::read(node, names, uses)?)));
                TemplateForm::Table(fields.collect::<Result<_, MappingError>>()?)
            }
        };
        Ok(Self { place: node.place, form })
    }

    /// Like [`Template::read`], for a value that makes no sense as a plain text. A forgotten `=`
    /// would make every booking somebody else's.
    pub(super) fn read_computed(
        node: TomlNode,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let template = Self::read(node, names, uses)?;
        match template.form {
            TemplateForm::Literal(Value::String(_)) => {
                Err(template.place.error("must be an expression, which begins with ="))
            }
            _ => Ok(template),
        }
    }

    /// Like [`Template::read_computed`], for a condition that may prove a booking absent. See
    /// [`super::comparisons::compare`].
    pub(super) fn read_condition(
        node: TomlNode,
        names: &[&str],
        uses: &mut UsedVariables,
        is_strict: bool,
    ) -> Result<Self, MappingError> {
        let source = node.text().unwrap_or_default().replacen('=', "", 1);
        let mut template = Self::read_computed(node, names, uses)?;
        if let TemplateForm::Expression { compiled, ambiguities, .. } = &mut template.form {
            let code = language::strip_string_literals(&source);
            if code.contains(['+', '*']) {
                ambiguities.push(Ambiguity::ArithmeticOnTexts);
            }
            if is_strict && code.contains("length") {
                ambiguities.push(Ambiguity::LengthOfObject);
            }
            **compiled = language::compile_condition(&source, is_strict)
                .map_err(|_| template.place.error("has a comparison that cannot be read"))?;
        }
        Ok(template)
    }

    pub(super) fn expression(
        source: &str,
        place: SourceLocation,
        names: &[&str],
        uses: &mut UsedVariables,
    ) -> Result<Self, MappingError> {
        let compiled = language::compile(source).map_err(|what| place.error(what))?;
        let mut used = Vec::from_iter(compiled.undeclared_variables(true));
        if used.iter().any(|name| name == "login")
            && let Some(fields) = login_fields(source)
        {
            used.retain(|name| name != "login");
            used.extend(fields);
        }
        let placed = |used: &[String]| {
            VariableNames(used.iter().map(|name| (name.clone(), place.clone())).collect())
        };
        let unsliced = placed(&used);
        used.extend(language::variables_in(source));
        let own = UsedVariables { all: placed(&used), unsliced };
        let mut wholes = own.all.0.keys().filter_map(|name| name.split('.').next());
        if let Some(whole) = wholes.find(|whole| *whole != "omit" && !names.contains(whole)) {
            return Err(place.error(format!("uses `{whole}`; this place has {}", names.join(", "))));
        }
        uses.add(&own);
        let form = TemplateForm::Expression {
            compiled: Box::new(compiled),
            is_secret: own.has("secret") || own.has("login"),
            is_callers: CALLER_INPUT_FIELDS.iter().any(|name| own.has(name)),
            uses_item_code: own.has("item_code"),
            ambiguities: Vec::new(),
        };
        Ok(Self { place, form })
    }

    pub(super) const fn is_literal_true(&self) -> bool {
        matches!(self.form, TemplateForm::Literal(Value::Bool(true)))
    }

    pub(super) fn literal(text: &str, place: SourceLocation) -> Self {
        Self { place, form: TemplateForm::Literal(text.into()) }
    }

    /// Whether it is an expression that uses a text of the caller.
    pub(super) const fn has_caller_input(&self) -> bool {
        matches!(self.form, TemplateForm::Expression { is_callers: true, .. })
    }

    /// `None`: the value is `omit`.
    pub(super) fn evaluate_optional(
        &self,
        scope: &VariableScope,
    ) -> Result<Option<Value>, MappingError> {
        Ok(Some(match &self.form {
            TemplateForm::Literal(value) => value.clone(),
            TemplateForm::List(list) => list
                .iter()
                .filter_map(|one| one.evaluate_optional(scope).transpose())
                .collect::<Result<_, _>>()?,
            TemplateForm::Table(fields) => {
                let field = |(name, one): &(String, Self)| {
                    one.evaluate_optional(scope)
                        .map(|value| Some((name.clone(), value?)))
                        .transpose()
                };
                fields.iter().filter_map(field).collect::<Result<_, _>>()?
            }
            TemplateForm::Expression {
                compiled, is_secret, is_callers, uses_item_code, ..
            } => {
                let is_from_code = |text: &str| *uses_item_code && scope.is_in_unlisted_code(text);
                let value = compiled.eval(scope.0.clone()).map_err(|error| {
                    let is_from_caller =
                        |text| (*is_callers && scope.has_caller_input(text)) || is_from_code(text);
                    if language::unparsable_input(&error).is_some_and(is_from_caller) {
                        super::remarks::record_invalid_input(
                            "A text of this request is not the number or the time that the booking \
                             system needs.",
                        );
                    }
                    language::redacted_cause(&error)
                });
                super::remarks::classify_truncated_numbers(is_from_code);
                let value = value
                    .and_then(|value| json(&value, &mut { VALUE_LIMIT }).map_err(str::to_owned));
                let Some(value) =
                    value.map_err(|cause| self.place.error(format!("failed: {cause}")))?
                else {
                    return Ok(None);
                };
                if *is_secret {
                    transcript::register_secrets(&value);
                    super::remarks::record_secret(&value);
                }
                value
            }
        }))
    }

    pub(super) fn evaluate(&self, scope: &VariableScope) -> Result<Value, MappingError> {
        self.evaluate_optional(scope)?.ok_or_else(|| self.place.error("cannot be omitted"))
    }

    /// The value, if `convert` accepts it. `expected` says what it accepts.
    pub(super) fn evaluate_as<T>(
        &self,
        scope: &VariableScope,
        expected: &str,
        convert: impl FnOnce(Value) -> Option<T>,
    ) -> Result<T, MappingError> {
        convert(self.evaluate(scope)?)
            .ok_or_else(|| self.place.error(format!("did not give {expected}")))
    }

    pub(super) fn is_true(&self, scope: &VariableScope) -> Result<bool, MappingError> {
        let evaluate = |scope: &VariableScope| {
            self.evaluate_as(scope, "true or false", |value| value.as_bool())
        };
        let result = evaluate(scope)?;
        if let TemplateForm::Expression { ambiguities, .. } = &self.form {
            for ambiguity in ambiguities {
                if evaluate(&ambiguity.scope_with_other_meaning(scope)) == Ok(!result) {
                    return Err(self.place.error(ambiguity.advice()));
                }
            }
        }
        Ok(result)
    }
}

/// The expression in this value, without its `=`. Empty if the value is no text.
pub(super) fn source_of(node: &TomlNode) -> String {
    node.text().unwrap_or_default().replacen('=', "", 1).trim().to_owned()
}

/// Returns `login.x-token` for `login['x-token']`, which the library reports as the whole `login`.
/// `None`: the expression may read other fields too.
fn login_fields(source: &str) -> Option<Vec<String>> {
    let field = |rest: &str| {
        let quoted = rest.strip_prefix('[')?.split_once(']')?.0.trim();
        let name = quoted.strip_prefix(['\'', '"'])?.strip_suffix(['\'', '"'])?;
        (!name.contains(['.', '\\', '\'', '"'])).then(|| format!("login.{name}"))
    };
    let is_reported =
        |rest: &str| rest.strip_prefix('.').is_some_and(|it| it.starts_with(char::is_alphabetic));
    source.split("login").skip(1).filter(|rest| !is_reported(rest)).map(field).collect()
}

/// Explains a plain text that was meant as an expression. Otherwise every guest would have a name
/// such as "reserved_by".
fn find_slip(text: &str, names: &[&str]) -> Option<String> {
    // A Japanese keyboard types the full-width form of each ASCII character.
    let narrow = |c: char| match c {
        '！'..='～' => char::from_u32(u32::from(c) - 0xfee0).unwrap_or(c),
        _ => c,
    };
    let is_blank = |c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}');
    let typed = String::from_iter(text.trim_matches(is_blank).chars().map(narrow));
    if has_placeholder(&typed, names) {
        return Some(
            "has a placeholder, which would be sent as it is; write an expression, such as \
             \"= 'No. ' ~ reference\""
                .into(),
        );
    }
    let source = typed.strip_prefix('=').or(is_variable_path(&typed, names).then_some(&typed))?;
    Some(format!(
        "must be an expression: write \"= {}\", or \"= '{text}'\" for this very text",
        source.trim()
    ))
}

/// Whether the text has `{name}` or `{{ name }}`, as other tools want it.
fn has_placeholder(text: &str, names: &[&str]) -> bool {
    text.split('{').skip(1).any(|rest| {
        rest.trim_start().split(['}', '.', ' ']).next().is_some_and(|name| names.contains(&name))
    })
}

/// Whether the text is one of these names, or a field of one.
fn is_variable_path(text: &str, names: &[&str]) -> bool {
    text.chars().all(|c| c.is_alphanumeric() || "_.".contains(c))
        && text.split('.').next().is_some_and(|whole| names.contains(&whole))
}

/// A text, an integer or a truth value as it appears in a URL or a header.
pub(super) fn as_text(value: Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text),
        Value::Number(number) if !number.is_f64() => Some(number.to_string()),
        Value::Bool(value) => Some(value.to_string()),
        _ => None,
    }
}

/// The library's own conversion would write an undefined value as null.
fn json(value: &minijinja::Value, left: &mut usize) -> Result<Option<Value>, &'static str> {
    *left = left.checked_sub(1).ok_or("the result is too large")?;
    if value.downcast_object_ref::<Omit>().is_some() {
        return Ok(None);
    }
    let no_json = "the result is no JSON";
    Ok(Some(match value.kind() {
        ValueKind::Undefined => return Err("undefined value"),
        ValueKind::None => Value::Null,
        ValueKind::Bool | ValueKind::Number | ValueKind::String => {
            serde_json::to_value(value).ok().filter(|value| !value.is_null()).ok_or(no_json)?
        }
        ValueKind::Seq | ValueKind::Iterable => value
            .try_iter()
            .map_err(|_| no_json)?
            .filter_map(|one| json(&one, left).transpose())
            .collect::<Result<_, _>>()?,
        ValueKind::Map => {
            let mut fields = serde_json::Map::new();
            for name in value.try_iter().map_err(|_| no_json)? {
                if let Some(field) = json(&value.get_item(&name).map_err(|_| no_json)?, left)? {
                    fields.insert(name.as_str().ok_or(no_json)?.to_owned(), field);
                }
            }
            Value::Object(fields)
        }
        _ => return Err(no_json),
    }))
}
