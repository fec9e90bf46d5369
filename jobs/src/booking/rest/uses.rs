//! Collects the names that expressions use. The checks of a mapping work on these names.

use std::collections::BTreeMap;

use super::comparisons::next_token;
use super::document::SourceLocation;

/// Names such as `item.room`, each with one of its places.
#[derive(Debug, Default)]
pub(super) struct VariableNames(pub(super) BTreeMap<String, SourceLocation>);

impl VariableNames {
    /// Whether an expression uses this name, a field of it, or the whole of which it is a field.
    pub(super) fn has(&self, name: &str) -> bool {
        let is_within = |part: &str, whole: &str| {
            part.strip_prefix(whole).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
        };
        self.0.keys().any(|used| is_within(used, name) || is_within(name, used))
    }

    /// The fields of `whole` that expressions use.
    pub(super) fn fields<'a>(
        &'a self,
        whole: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a SourceLocation)> {
        self.0.iter().filter_map(move |(used, place)| {
            Some((used.strip_prefix(whole)?.strip_prefix('.')?.split('.').next()?, place))
        })
    }
}

/// The names that a part of the file uses.
#[derive(Debug, Default)]
pub(super) struct UsedVariables {
    pub(super) all: VariableNames,
    /// The names that are used outside a slice, so their values are not cut.
    pub(super) unsliced: VariableNames,
}

impl UsedVariables {
    pub(super) fn has(&self, name: &str) -> bool {
        self.all.has(name)
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.all.0.extend(other.all.0.clone());
        self.unsliced.0.extend(other.unsliced.0.clone());
    }
}

/// Turns each slice of a valid expression into subscripts: `note[:40]` becomes `note[0][40]`.
/// MiniJinja's `undeclared_variables` skips whatever is sliced, so the names come from this copy.
pub(super) fn without_slices(mut source: &str) -> String {
    let mut copy = String::new();
    let mut open_brackets = Vec::new();
    while !source.is_empty() {
        let token = next_token(&mut source);
        let is_colon_of_slice = token == ":" && open_brackets.last() == Some(&"[");
        if (is_colon_of_slice || token == "]") && copy.trim_end().ends_with('[') {
            copy.push('0');
        }
        match token {
            "(" | "[" | "{" => open_brackets.push(token),
            ")" | "]" | "}" => _ = open_brackets.pop(),
            _ => {}
        }
        copy.push_str(if is_colon_of_slice { "][" } else { token });
    }
    copy
}

#[cfg(test)]
mod tests {
    use super::without_slices;

    #[test]
    fn only_the_colons_of_slices_are_replaced() {
        for (source, copy) in [
            ("(note or '')[:40]", "(note or '')[0][40]"),
            ("a[b[1:] | length : ][::-1]", "a[b[1][0] | length ][ 0][0][0][-1]"),
            ("[{'a': '[:]'}][0]['x:y']", "[{'a': '[:]'}][0]['x:y']"),
        ] {
            assert_eq!(without_slices(source), copy);
        }
    }
}
