//! Finds reservations of all accounts by what a guest knows: a name, an e-mail address, a telephone
//! number, an order number or an id.
//!
//! A search reads every reservation and every key, because an index would make each booking dearer.
//! The two databases know upper and lower case only in ASCII, or only under some locales. So a
//! pattern lists the forms of each letter.

use sea_orm::{DbErr, Value};
use unicode_normalization::UnicodeNormalization as _;

use crate::database::sql::Sql;
use crate::database::{Database, StoreError};

/// A text with fewer digits is no telephone number.
const FEWEST_DIGITS: usize = 6;
/// What stands before the last digits depends on the country from which one calls.
const COMPARED_DIGITS: usize = 9;
const PHONE_GAPS: [char; 8] = [' ', '-', '.', '/', '(', ')', '+', '\u{2010}'];
const NAME_GAPS: [char; 3] = [' ', '\u{3000}', '・'];

/// Returns the ids of at most `limit` reservations, also of those that exist only in their key.
/// Those with this order number or id come first, and within each group the newest.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn search(db: &Database, text: &str, limit: usize) -> Result<Vec<String>, StoreError> {
    let read = async |table: Table| {
        let mut query = Query { is_postgres: db.is_postgres(), values: Vec::new() };
        let sql = Sql::new("search", &query.select(&table, text, limit));
        let rows = db.read(&sql, query.values).await?;
        let found = rows.iter().map(|row| row.try_get_many_by_index::<(i32, String)>());
        Ok::<_, StoreError>(found.collect::<Result<Vec<_>, DbErr>>()?)
    };
    let (booked, unbooked) =
        tokio::join!(read(Table::reservations()), read(Table::keys(db.is_postgres())));
    let mut found = [booked?, unbooked?].concat();
    found.sort_unstable_by(|one, other| other.cmp(one));
    // A key may have been finalized between the two reads.
    found.dedup_by(|one, other| one.1 == other.1);
    Ok(found.into_iter().take(limit).map(|(_, id)| id).collect())
}

/// Returns the accounts that have closed the order with this number.
///
/// # Errors
/// [`StoreError`]: nothing is known.
pub async fn closed_in(db: &Database, number: &str) -> Result<Vec<String>, StoreError> {
    let is_it = is_same(db.is_postgres(), "client_reference", "$1");
    let select = format!("SELECT DISTINCT account FROM closed_order WHERE {is_it} ORDER BY 1");
    let number = number.trim().to_ascii_lowercase();
    let rows = db.read(&Sql::new("search closed orders", &select), vec![number.into()]).await?;
    let accounts = rows.iter().map(|row| row.try_get_by_index(0));
    Ok(accounts.collect::<Result<Vec<String>, DbErr>>()?)
}

/// Compares a column with a text in lower case.
fn is_same(is_postgres: bool, column: &str, text: &str) -> String {
    if is_postgres {
        format!("lower({column} COLLATE \"C\") = {text}")
    } else {
        format!("{column} = {text} COLLATE NOCASE")
    }
}

/// Where a table has each value, as SQL.
struct Table {
    /// The table and the beginning of its condition.
    rows: &'static str,
    id: &'static str,
    booking_id: &'static str,
    order: String,
    name: String,
    /// JSON that has the `contact`.
    extras: String,
}

impl Table {
    fn reservations() -> Self {
        Self {
            rows: "reservation WHERE",
            id: "id",
            booking_id: "booking_id",
            order: "client_reference".into(),
            name: "reserved_by".into(),
            extras: "extras".into(),
        }
    }

    /// Pending, rejected and released reservations. An unreadable request matches only by its id.
    fn keys(is_postgres: bool) -> Self {
        let request = if is_postgres {
            "(CASE WHEN substr(request, 1, 2) = '\\x7b22' THEN convert_from(request, 'UTF8') END)"
        } else {
            "(CASE WHEN json_valid(CAST(request AS text)) THEN CAST(request AS text) END)"
        };
        Self {
            rows: "idempotency_key WHERE coalesce(answer_status, 0) <> 201 \
                 AND operation = 'createReservation' AND",
            id: "reference",
            booking_id: "CAST(NULL AS text)",
            order: member(is_postgres, request, &["client_reference"]),
            name: member(is_postgres, request, &["reserved_by"]),
            extras: request.into(),
        }
    }
}

fn member(is_postgres: bool, json: &str, path: &[&str]) -> String {
    if is_postgres {
        format!("json_extract_path_text({json}::json, '{}')", path.join("', '"))
    } else {
        format!("json_extract({json}, '$.{}')", path.join("."))
    }
}

/// What the operator typed goes into `values`, never into the text.
struct Query {
    is_postgres: bool,
    values: Vec<Value>,
}

impl Query {
    fn select(&mut self, table: &Table, typed: &str, limit: usize) -> String {
        let Table { rows, id, booking_id, order, name, extras } = table;
        let whole = self.bind(typed.trim().to_ascii_lowercase());
        let is_whole = |column: &str| is_same(self.is_postgres, column, &whole);
        let exact = format!("{id} = {whole} OR {} OR {}", is_whole(order), is_whole(booking_id));

        let text: String = typed.trim().nfkc().collect();
        let mut matches = vec![exact.clone()];
        let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        let mut words: Vec<_> = words.collect();
        // The longest word most likely rules a row out.
        words.sort_by_key(|word| std::cmp::Reverse(word.len()));
        let words: Vec<_> = words.into_iter().map(|word| self.has_word(name, word)).collect();
        matches.extend((!words.is_empty()).then(|| words.join(" AND ")));
        if text.contains('@') {
            let address = self.bind(text.to_ascii_lowercase());
            matches.push(self.contains(&format!("lower({extras}{{by_bytes}})"), &address));
        }
        if let Some(digits) = phone_digits(&text) {
            let phone = member(self.is_postgres, extras, &["contact", "phone"]);
            matches.push(self.has_despite_gaps(extras, &phone, &digits, &PHONE_GAPS));
        }
        format!(
            "SELECT CASE WHEN {exact} THEN 1 ELSE 0 END AS is_exact, {id} FROM {rows} ({}) \
             ORDER BY is_exact DESC, {id}{{by_bytes}} DESC LIMIT {limit}",
            matches.join(" OR ")
        )
    }

    /// `word` has only letters and digits, so none of them means anything in a pattern.
    fn has_word(&mut self, name: &str, word: &str) -> String {
        // Japanese names are written with and without a gap.
        if !word.chars().any(|c| c.is_lowercase() || c.is_uppercase() || c.is_ascii()) {
            return self.has_despite_gaps(name, name, word, &NAME_GAPS);
        }
        let plain = self.bind(format!("%{}%", word.chars().map(base).collect::<String>()));
        let pattern: String = word.chars().map(|c| format!("[{}]", forms(c))).collect();
        let (in_ascii, in_any) = if self.is_postgres {
            let name = format!("{name} COLLATE \"C\"");
            (format!("lower({name}) LIKE {plain}"), format!("{name} ~ {}", self.bind(pattern)))
        } else {
            let pattern = self.bind(format!("*{pattern}*"));
            (format!("{name} LIKE {plain}"), format!("{name} GLOB {pattern}"))
        };
        // The pattern takes several times as long, and a name in ASCII does not need it.
        format!(
            "CASE WHEN {in_ascii} THEN true WHEN octet_length({name}) > length({name}) \
             THEN {in_any} ELSE false END"
        )
    }

    /// Most rows fail the first condition, which costs far less than taking `value` out of `column`
    /// and its gaps out of `value`.
    fn has_despite_gaps(&mut self, column: &str, value: &str, part: &str, gaps: &[char]) -> String {
        let spread = self.bind(part.chars().fold("%".into(), |all, c| format!("{all}{c}%")));
        let part = self.bind(part.into());
        let remove = |text, gap| format!("replace({text}, '{gap}', '')");
        let value = gaps.iter().fold(value.to_owned(), remove);
        format!("{column} LIKE {spread} AND {}", self.contains(&value, &part))
    }

    fn contains(&self, text: &str, part: &str) -> String {
        format!("{}({text}, {part}) > 0", if self.is_postgres { "strpos" } else { "instr" })
    }

    fn bind(&mut self, value: String) -> String {
        self.values.push(value.into());
        format!("${}", self.values.len())
    }
}

/// A Latin letter in lower case, without its accent.
fn base(letter: char) -> char {
    letter.nfkd().next().unwrap_or(letter).to_ascii_lowercase()
}

/// The letter in both cases. A Latin one also stands for its forms with accents and in full width.
fn forms(letter: char) -> String {
    let plain = base(letter);
    let latin = ('0'..='ž').chain('０'..='ｚ').filter(|c| c.is_alphanumeric() && base(*c) == plain);
    let own = [letter].into_iter().chain(letter.to_lowercase()).chain(letter.to_uppercase());
    own.chain(latin).collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

/// The digits by which a telephone number is compared, if the text is one.
fn phone_digits(text: &str) -> Option<String> {
    let digits = text.replace(PHONE_GAPS, "");
    (digits.len() >= FEWEST_DIGITS && digits.bytes().all(|byte| byte.is_ascii_digit())).then(|| {
        let national = digits.strip_prefix('0').unwrap_or(&digits);
        national[national.len().saturating_sub(COMPARED_DIGITS)..].to_owned()
    })
}
