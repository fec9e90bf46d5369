//! Compares what an operator typed with a stored name, address or telephone number.

use unicode_normalization::UnicodeNormalization as _;

use super::fold::{FoldedText, Punctuation, fold};

/// A text with fewer digits is no telephone number.
const MIN_PHONE_DIGITS: usize = 6;
/// What appears before the last digits depends on the country from which one calls.
const COMPARED_DIGITS: usize = 9;

/// How well a text matches. Better matches come first, so `min` picks the best one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum MatchQuality {
    /// An id or an order number.
    Exact,
    /// The whole name, address or number.
    Whole,
    Words,
    Beginnings,
    Parts,
}

/// What an operator typed.
pub struct SearchQuery {
    typed: String,
    /// Folded with its punctuation, but without a leading `#`.
    id: String,
    /// The stored spelling, if the text is a UUID. No order number is compared with it.
    reservation_id: Option<String>,
    name: FoldedText,
    /// If it has an `@`.
    address: Option<FoldedText>,
    /// Empty unless it is a telephone number.
    numbers: Vec<String>,
}

impl SearchQuery {
    pub fn new(typed: &str) -> Self {
        let (typed, mut name) = (typed.trim().to_owned(), fold(typed, Punctuation::AsGaps));
        let address = fold(&typed, Punctuation::Kept);
        // A Japanese keyboard gives the mark of a long vowel for the hyphen.
        let is_number = name.plain.chars().all(|c| matches!(c, '0'..='9' | ' ' | 'ー'));
        let mut numbers = if is_number { phone_digit_variants(&address.plain) } else { Vec::new() };
        numbers.retain(|number| number.len() >= MIN_PHONE_DIGITS);
        if !numbers.is_empty() {
            // Join the groups of a telephone number. As separate words, they would match any name
            // that contains them in any order.
            name.plain.retain(|c| c != ' ');
        }
        let id = without_hash(&address.plain).to_owned();
        let reservation_id = crate::spelling::operator_id(&id);
        let address = address.plain.contains('@').then_some(address);
        Self { typed, id, reservation_id, name, address, numbers }
    }

    /// Whether only an e-mail address was typed. A text with a space may also contain a name.
    fn is_email_only(&self) -> bool {
        self.address.is_some() && !self.typed.trim().contains(char::is_whitespace)
    }

    /// Whether a text of any kind has this name, address or number in it.
    pub fn occurs_in(&self, text: &str) -> bool {
        if let Some(address) = self.address.as_ref().filter(|_| self.is_email_only()) {
            let has = |part: &str| {
                let part = fold(part, Punctuation::Kept);
                part.spellings()
                    .any(|it| address.spellings().any(|typed| contains_email(it, typed)))
            };
            // Folding drops other punctuation than that of ASCII, and joins what stood around it.
            let is_gap = |c: char| !c.is_ascii() && !c.is_alphanumeric();
            return has(text)
                || (!text.is_ascii() && text.nfkc().collect::<String>().split(is_gap).any(has));
        }
        // In a free text, a name may begin anywhere and lack its gaps.
        let has_words = |stored: &str| {
            let (forwards, backwards): (String, String) =
                (stored.split(' ').collect(), stored.rsplit(' ').collect());
            self.name.spellings().filter(|typed| !typed.is_empty()).any(|typed| {
                typed.split(' ').all(|word| forwards.contains(word))
                    || backwards == typed.replace(' ', "")
            })
        };
        fold(text, Punctuation::AsGaps).spellings().any(has_words)
            || (self.name.plain.is_empty() && !self.typed.is_empty() && text.contains(&self.typed))
            || self.match_name(text).or(self.match_phone(text)).is_some()
    }

    /// Whether a text is this name, address or number, and nothing more.
    pub fn matches_whole(&self, text: &str) -> bool {
        [self.match_name(text), self.match_phone(text)].contains(&Some(MatchQuality::Whole))
    }

    /// The id of a reservation, if one was typed.
    pub(super) fn id(&self) -> &str {
        self.reservation_id.as_ref().unwrap_or(&self.id)
    }

    /// Whether this whole id or order number was typed.
    pub(super) fn matches_id(&self, stored: &str) -> bool {
        let stored = stored.trim();
        if self.id.is_empty() {
            !stored.is_empty() && stored == self.typed
        } else if stored.is_ascii() {
            without_hash(stored).eq_ignore_ascii_case(&self.id)
        } else {
            without_hash(&fold(stored, Punctuation::Kept).plain) == self.id
        }
    }

    /// The likely spellings of an order number, for places where the stored one cannot be folded.
    /// The last one differs from the typed text only in its width.
    pub fn order_number_spellings(&self) -> [String; 8] {
        let narrow = self.typed.nfkc().collect::<String>().replace('ー', "-");
        let spellings = [&self.typed, &self.id, &self.id.to_ascii_uppercase(), &narrow];
        std::array::from_fn(|n| match (n < spellings.len(), spellings[n % spellings.len()]) {
            (true, text) if !self.id.is_empty() => {
                text.strip_prefix('#').map_or_else(|| format!("#{text}"), Into::into)
            }
            (_, text) => text.clone(),
        })
    }

    /// Every typed word must appear in the name, in any order. An address is not split into words.
    pub(super) fn match_name(&self, stored: &str) -> Option<MatchQuality> {
        let email_match = self.match_email(stored);
        if self.is_email_only() || email_match.is_some() {
            return email_match;
        }
        if self.name.plain.is_empty() {
            return self.matches_id(stored).then_some(MatchQuality::Whole);
        }
        let stored = fold(stored, Punctuation::AsGaps);
        let place = |word| stored.spellings().filter_map(|name| match_word(word, name)).min();
        // Each word has its own spelling: `Jörg Schröder` finds Jorg Schroeder.
        let closeness = self.name.words().try_fold(MatchQuality::Words, |worst, spellings| {
            Some(worst.max(spellings.filter_map(place).min()?))
        });
        let letters = |text: &str| text.bytes().filter(|byte| *byte != b' ').count();
        let is_whole = |typed: &str| match closeness {
            Some(MatchQuality::Words) => stored.spellings().any(|it| letters(it) == letters(typed)),
            // The typed name may have gaps that the stored one lacks, or the other order.
            _ => stored.spellings().any(|name| equals_ignoring_spaces(typed, name)),
        };
        if self.name.spellings().any(is_whole) { Some(MatchQuality::Whole) } else { closeness }
    }

    pub(super) fn match_email(&self, stored: &str) -> Option<MatchQuality> {
        let typed = self.address.as_ref()?;
        let stored = fold(stored.trim(), Punctuation::Kept);
        let any = |fits: fn(&str, &str) -> bool| {
            stored.spellings().any(|stored| typed.spellings().any(|typed| fits(stored, typed)))
        };
        let closeness = if any(|stored, typed| stored == typed) {
            MatchQuality::Whole
        } else {
            MatchQuality::Parts
        };
        any(|stored, typed| stored.contains(typed)).then_some(closeness)
    }

    /// Either number may have a country code in the place of the other's leading zero.
    pub(super) fn match_phone(&self, stored: &str) -> Option<MatchQuality> {
        // Such as a short number, or one with the words for an extension.
        if self.matches_id(stored) {
            return Some(MatchQuality::Whole);
        }
        if self.numbers.is_empty() {
            return None;
        }
        let stored = phone_digit_variants(&fold(stored, Punctuation::Kept).plain);
        let compare = |typed: &str, stored: &str| {
            let wanted = national_number(typed);
            let own = stored.trim_start_matches('0');
            let last = &wanted[wanted.len().saturating_sub(COMPARED_DIGITS)..];
            if stored.ends_with(last) || (own.len() >= MIN_PHONE_DIGITS && typed.ends_with(own)) {
                Some(MatchQuality::Whole)
            } else {
                stored.contains(last).then_some(MatchQuality::Parts)
            }
        };
        let pairs = self.numbers.iter().flat_map(|typed| stored.iter().map(move |it| (typed, it)));
        pairs.filter_map(|(typed, stored)| compare(typed, stored)).min()
    }
}

/// A shop prints `#1042`, and its guest says 1042.
fn without_hash(number: &str) -> &str {
    number.trim().trim_start_matches('#').trim_start()
}

/// The address `ito@example.com` is not in `m.ito@example.com`, which is somebody else's.
fn contains_email(text: &str, address: &str) -> bool {
    text.match_indices(address).any(|(start, _)| {
        let before = text[..start].strip_suffix(['.', '-', '_', '+']).unwrap_or(&text[..start]);
        address.starts_with('@') || !before.ends_with(|c: char| c.is_ascii_alphanumeric())
    })
}

/// The digits of a folded number. `+49 (0)30` is dialled with and without its zero.
fn phone_digit_variants(number: &str) -> Vec<String> {
    let of = |text: &str| text.chars().filter(char::is_ascii_digit).collect();
    let mut forms = vec![of(number)];
    forms.extend(number.contains("(0)").then(|| of(&number.replace("(0)", ""))));
    forms
}

fn national_number(digits: &str) -> &str {
    let rest = digits.trim_start_matches('0');
    if rest.len() >= MIN_PHONE_DIGITS { rest } else { digits.strip_prefix('0').unwrap_or(digits) }
}

fn equals_ignoring_spaces(typed: &str, name: &str) -> bool {
    let typed = || typed.bytes().filter(|byte| *byte != b' ');
    typed().eq(name.bytes().filter(|byte| *byte != b' '))
        || typed().eq(name.rsplit(' ').flat_map(str::bytes))
}

/// The best place of a word in a name. It may run across gaps, as `vanderberg` does. In Latin
/// letters it must then begin with a word, or `anna` would find Jan Nagel.
fn match_word(word: &str, name: &str) -> Option<MatchQuality> {
    let (word, name, is_latin) = (word.as_bytes(), name.as_bytes(), word.is_ascii());
    let at = |start: usize| {
        let begins = start == 0 || name[start - 1] == b' ';
        let mut rest = &name[start..];
        for byte in word {
            if begins || !is_latin {
                rest = rest.strip_prefix(b" ").unwrap_or(rest);
            }
            rest = rest.strip_prefix(&[*byte])?;
        }
        Some(match (begins, rest.first()) {
            (true, None | Some(b' ')) => MatchQuality::Words,
            (true, _) => MatchQuality::Beginnings,
            (false, _) => MatchQuality::Parts,
        })
    };
    (0..name.len()).filter(|start| word.first() == name.get(*start)).filter_map(at).min()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn a_name_is_found_as_people_type_it() {
        for (stored, typed) in [
            ("ｶﾄｳ ﾐｷ", &["カトウ", "かとうみき", "ミキ カトウ", "ミキカトウ"][..]),
            ("ﾔﾏﾀﾞ ｼﾛｳ", &["ヤマダ シロウ", "やまだ", "やまた゛しろう"]),
            ("ﾊﾂﾄﾘ ｼﾞﾕﾝ", &["はっとり じゅん", "ハットリ"]),
            ("松ヶ崎", &["松ケ崎"]),
            ("Trần Văn Đức", &["tran duc"]),
            ("Søren Weiß", &["soren weiss", "Soeren", "WEIẞ"]),
            ("Łukasz Yılmaz", &["LUKASZ YILMAZ"]),
            ("İbrahim Kjær", &["ibrahim kjaer"]),
            ("Garci\u{301}a", &["garcia", "García"]),
            ("Anna Müller", &["mueller", "muller", "Müller, Anna", "ＡＮＮＡ", "ller"]),
            ("Jürgen Mueller", &["Jürgen Müller"]),
            ("Jorg Schroeder", &["Jörg Schröder"]),
            ("Əliyev", &["aliyev", "eliyev"]),
            ("淸水 愼太郞", &["清水 慎太郎"]),
            ("Samuel Größer", &["el", "Grosser", "Groesser"]),
            ("O’Connor", &["oconnor", "o'connor", "Oʼ Connor"]),
            ("van der Berg", &["vanderberg"]),
            ("Annemarie", &["Anne-Marie"]),
            ("Νίκος", &["ΝΙΚΟΣ", "νικος"]),
            ("Пётр", &["ПЕТР"]),
            ("髙橋", &["高橋"]),
            ("渡邊 齋藤 山﨑", &["渡辺", "渡邉", "斎藤", "山崎"]),
            ("青栁 桒原 古舘 高槗 黑田", &["青柳", "桑原", "古館", "高橋", "黒田"]),
            ("葛\u{e0100}城 花子", &["葛城", "城花"]),
            ("\u{1100}\u{1175}\u{11b7}민준", &["김", "김 민준"]),
            ("مُحَمَّد", &["محمد"]),
        ] {
            for typed in typed {
                let wanted = SearchQuery::new(typed);
                assert!(wanted.match_name(stored).is_some(), "{typed} in {stored}");
                assert!(wanted.occurs_in(stored), "{typed} in {stored}");
            }
        }
        for (stored, typed) in [
            ("Jan Nagel", "anna"),
            ("サトウ", "サドウ"),
            ("김민준", "기"),
            ("佐藤 太郎", "佐藤花子"),
            ("O'Brien", "'"),
            ("😀", "🙂"),
            ("x", " "),
            (" ", ""),
        ] {
            assert_eq!(SearchQuery::new(typed).match_name(stored), None, "{typed} in {stored}");
        }
        assert!(!SearchQuery::new(" ").occurs_in("x y"));
    }

    #[test]
    fn a_whole_word_is_closer_than_a_part() {
        let found =
            ["林", "林 実", "林実", "小林 実"].map(|name| SearchQuery::new("林").match_name(name));
        assert!(found[0].is_some() && found.is_sorted_by(|one, next| one < next), "{found:?}");
    }

    #[test]
    fn an_address_keeps_its_punctuation() {
        let find = |typed| SearchQuery::new(typed).match_email("Jörg.M@Example.com");
        assert_eq!(find("\u{200b}ｊｏｅｒｇ．ｍ＠example.com"), Some(MatchQuality::Whole));
        assert_eq!(find("m@example"), Some(MatchQuality::Parts));
        assert_eq!([find("jorgm@example.com"), find("jorg-m@example.com")], [None, None]);
    }

    #[test]
    fn an_address_or_a_number_is_not_split_into_words() {
        for (typed, stranger) in [
            ("m.ito@example.com", "mai.saito5@example.com"),
            ("m.ito@example.com", "ito.m@example.com"),
            ("090-1234-5678", "090-5678-1234"),
            ("03 12 34 56", "guest 56, room 1203, 34 nights"),
        ] {
            let wanted = SearchQuery::new(typed);
            assert!(
                !wanted.occurs_in(stranger) && wanted.match_name(stranger).is_none(),
                "{stranger}"
            );
        }
        let wanted = SearchQuery::new("m.ito@example.com");
        for text in ["M.Ito@example.com", "mail:m.ito@example.com.", "090、m.ito@example.comです"]
        {
            assert!(wanted.occurs_in(text), "{text}");
        }
        assert!(wanted.occurs_in("０９０、ｍ．ｉｔｏ＠ｅｘａｍｐｌｅ．ｃｏｍ"));
        assert!(wanted.occurs_in("連絡先はm.\u{200b}ito@example.com"));
        for text in
            ["kim.ito@example.com", "k.m.ito@example.com", "連絡先はkim.ito@example.comです"]
        {
            assert!(!wanted.occurs_in(text), "{text}");
        }
        assert!(wanted.occurs_in("see below...m.ito@example.com"));
        assert!(
            SearchQuery::new("Ito m.ito@example.com").occurs_in("Mika Ito <m.ito@example.com>")
        );
        assert!(SearchQuery::new("@example.com").occurs_in("m.ito@example.com"));
    }

    #[test]
    fn the_hash_before_an_order_number_does_not_matter() {
        let spellings = ["1042", "#1042", "＃１０４２"];
        for typed in spellings.map(SearchQuery::new) {
            assert!(spellings.iter().all(|stored| typed.matches_id(stored)), "{}", typed.typed);
            assert!(
                ["1042", "#1042"]
                    .iter()
                    .all(|it| typed.order_number_spellings().contains(&(*it).into()))
            );
            assert!(!typed.matches_id("10#42") && !typed.matches_id("#"));
        }
    }

    #[test]
    fn an_order_number_is_found_from_any_keyboard() {
        let spellings = ["WEB-7731", "ｗｅｂー７７３１", "\u{202a}Web\u{2011}7731 \u{202c}"];
        for typed in spellings.map(SearchQuery::new) {
            assert!(spellings.iter().all(|stored| typed.matches_id(stored)), "{}", typed.typed);
            assert!(!typed.matches_id("WEB7731") && !typed.matches_id("WEB-773"));
        }
        assert!(SearchQuery::new("Ｗｅｂー７").order_number_spellings().contains(&"Web-7".into()));
        assert!(
            !SearchQuery::new("\u{202a}").matches_id("")
                && !SearchQuery::new("😀").matches_id("🙂")
        );
    }

    #[test]
    fn a_telephone_number_is_found_in_any_spelling() {
        for spellings in [
            &[
                "+81 70-1234-5678",
                "070ー1234ー5678",
                "+81 (0)70 12345678",
                "０７０－１２３４－５６７８",
            ][..],
            &["41234567", "\u{202a}+47 412\u{a0}34\u{a0}567\u{202c}", "0047 41234567", "٤١٢٣٤٥٦٧"],
            &["0 62 21 / 12 34", "+49 6221 1234", "+49 (0)6221 1234"],
        ] {
            for (stored, typed) in
                spellings.iter().flat_map(|a| spellings.iter().map(move |b| (a, b)))
            {
                assert!(
                    SearchQuery::new(typed).match_phone(stored).is_some(),
                    "{typed} in {stored}"
                );
            }
        }
        for (stored, typed) in [
            ("090 1234 5679", "090 1234 5678"),
            ("78", "090 1234 5678"),
            ("123456", "room 123456"),
            ("123456", "000000"),
        ] {
            assert!(!SearchQuery::new(typed).occurs_in(stored), "{typed} in {stored}");
        }
    }

    /// Any characters, and many of those that folding changes.
    fn text() -> impl Strategy<Value = String> {
        prop_oneof![
            "\\PC{1,12}",
            "[ -ɏ\u{300}-\u{345}Ά-ӿḀ-ỿ]{1,12}",
            "[ 　ぁ-ヿ一-丿０-ｚｦ-ﾟᄀ-ᇂ가-갛髙﨑]{1,8}",
        ]
        .prop_filter("a search needs a text", |text| !text.trim().is_empty())
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            cases: 2000,
            rng_seed: RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn every_name_address_and_number_finds_itself(text in text(), phone in "[0-9０-９ ()+ー-]{0,20}1") {
            prop_assert_eq!(SearchQuery::new(&text).match_name(&text), Some(MatchQuality::Whole));
            let address = format!("{}@example.com", text.trim());
            prop_assert_eq!(SearchQuery::new(&address).match_email(&address), Some(MatchQuality::Whole));
            for phone in [&phone, &text] {
                prop_assert_eq!(SearchQuery::new(phone).match_phone(phone), Some(MatchQuality::Whole));
            }
        }

        #[test]
        fn the_form_of_unicode_does_not_matter(name in "[A-zÀ-ɏΆ-ӿḀ-ỿぁ-ゖァ-ヺ가-갛]{1,12}") {
            let (name, decomposed) = (format!("x{name}"), format!("x{}", name.nfd()));
            prop_assert_eq!(SearchQuery::new(&name).match_name(&decomposed), Some(MatchQuality::Whole));
            prop_assert!(SearchQuery::new(&name.to_lowercase()).match_name(&name).is_some());
        }
    }
}
