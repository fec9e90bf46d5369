//! Writes the values of a statement into its text, for PostgreSQL. Only integers are written, so no
//! input can become SQL.

use sea_orm::sea_query::ArrayType;
use sea_orm::{Statement, Value};

/// Returns `None` if a value is neither an integer nor an array of integers. Each `$` in the text
/// must begin a parameter.
pub(super) fn with_integers(statement: &Statement) -> Option<String> {
    let values = statement.values.as_ref().map_or(&[][..], |values| &values.0);
    let mut parts = statement.sql.split('$');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
        let position: usize = part.strip_suffix(rest)?.parse().ok()?;
        text.push_str(&literal(values.get(position.checked_sub(1)?)?)?);
        text.push_str(rest);
    }
    Some(text)
}

fn literal(value: &Value) -> Option<String> {
    match value {
        // The brackets keep a minus after another one from beginning a comment.
        Value::BigInt(Some(number)) => Some(format!("({number})::bigint")),
        Value::BigUnsigned(Some(number)) => Some(format!("({number})::bigint")),
        Value::Array(ArrayType::BigInt, Some(elements)) => {
            let elements: Vec<_> = elements.iter().map(literal).collect::<Option<_>>()?;
            Some(format!("ARRAY[{}]::bigint[]", elements.join(", ")))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use sea_orm::DatabaseBackend;

    use super::*;

    fn inlined(sql: &str, values: Vec<Value>) -> Option<String> {
        with_integers(&Statement::from_sql_and_values(DatabaseBackend::Postgres, sql, values))
    }

    #[test]
    fn each_parameter_gets_its_own_integer() {
        let values = (1..=10_i64).map(|number| (-number).into()).collect();
        assert_eq!(
            inlined("SELECT $10-$1, $10", values).unwrap(),
            "SELECT (-10)::bigint-(-1)::bigint, (-10)::bigint"
        );
        let array = Value::Array(ArrayType::BigInt, Some(Box::new(vec![7_i64.into()])));
        assert_eq!(
            inlined("unnest($1)", vec![array]).unwrap(),
            "unnest(ARRAY[(7)::bigint]::bigint[])"
        );
    }

    #[test]
    fn a_text_stays_a_parameter() {
        assert_eq!(inlined("SELECT $1, $2", vec![1_i64.into(), "it's".into()]), None);
    }
}
