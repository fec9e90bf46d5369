//! Compares what an operator typed with a stored name, address or telephone number.

use unicode_normalization::UnicodeNormalization as _;

use super::fold::{Folded, Marks, fold};

/// A text with fewer digits is no telephone number.
const FEWEST_DIGITS: usize = 6;
/// What stands before the last digits depends on the country from which one calls.
const COMPARED_DIGITS: usize = 9;

/// How well a text matches. The closest is the least.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Closeness {
    /// An id or an order number.
    Exact,
    /// The whole name, address or number.
    Whole,
    Words,
    Beginnings,
    Parts,
}

/// What an operator typed.
pub struct Wanted {
    typed: String,
    /// Folded with its punctuation, but without a leading `#`.
    id: String,
    name: Folded,
    /// If it has an `@`.
    address: Option<Folded>,
    /// Empty unless it is a telephone number.
    numbers: Vec<String>,
}

impl Wanted {
    #[must_use]
    pub fn new(typed: &str) -> Self {
        let (typed, mut name) = (typed.trim().to_owned(), fold(typed, Marks::AsGaps));
        let address = fold(&typed, Marks::Kept);
        // A Japanese keyboard gives the mark of a long vowel for the hyphen.
        let is_number = name.plain.chars().all(|c| matches!(c, '0'..='9' | ' ' | 'ー'));
        let mut numbers = if is_number { digits(&address.plain) } else { Vec::new() };
        numbers.retain(|number| number.len() >= FEWEST_DIGITS);
        if !numbers.is_empty() {
            // Its groups of digits are no words, which could stand anywhere.
            name.plain.retain(|c| c != ' ');
        }
        let id = without_hash(&address.plain).to_owned();
        Self { typed, id, name, address: address.plain.contains('@').then_some(address), numbers }
    }

    /// With a gap, it may also be a name and an address.
    fn only_address(&self) -> bool {
        self.address.is_some() && !self.typed.trim().contains(char::is_whitespace)
    }

    /// Whether a text of any kind has this name, address or number in it.
    #[must_use]
    pub fn is_in(&self, text: &str) -> bool {
        if let Some(address) = self.address.as_ref().filter(|_| self.only_address()) {
            let has = |part: &str| {
                let part = fold(part, Marks::Kept);
                part.spellings().any(|it| address.spellings().any(|typed| has_address(it, typed)))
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
        fold(text, Marks::AsGaps).spellings().any(has_words)
            || (self.name.plain.is_empty() && !self.typed.is_empty() && text.contains(&self.typed))
            || self.in_name(text).or(self.in_phone(text)).is_some()
    }

    /// Whether a text is this name, address or number, and nothing more.
    #[must_use]
    pub fn is_all_of(&self, text: &str) -> bool {
        [self.in_name(text), self.in_phone(text)].contains(&Some(Closeness::Whole))
    }

    /// The id of a reservation, if one was typed.
    pub(super) fn id(&self) -> &str {
        &self.id
    }

    /// Whether this whole id or order number was typed.
    pub(super) fn is_id(&self, stored: &str) -> bool {
        let stored = stored.trim();
        if self.id.is_empty() {
            !stored.is_empty() && stored == self.typed
        } else if stored.is_ascii() {
            without_hash(stored).eq_ignore_ascii_case(&self.id)
        } else {
            without_hash(&fold(stored, Marks::Kept).plain) == self.id
        }
    }

    /// The likely spellings of an order number, for places where the stored one cannot be folded.
    /// The last one differs from the typed text only in its width.
    #[must_use]
    pub fn order_numbers(&self) -> [String; 8] {
        let narrow = self.typed.nfkc().collect::<String>().replace('ー', "-");
        let spellings = [&self.typed, &self.id, &self.id.to_ascii_uppercase(), &narrow];
        std::array::from_fn(|n| match (n < spellings.len(), spellings[n % spellings.len()]) {
            (true, text) if !self.id.is_empty() => {
                text.strip_prefix('#').map_or_else(|| format!("#{text}"), Into::into)
            }
            (_, text) => text.clone(),
        })
    }

    /// Every typed word must stand in the name, in any order. An address is not split into words.
    pub(super) fn in_name(&self, stored: &str) -> Option<Closeness> {
        let as_address = self.in_address(stored);
        if self.only_address() || as_address.is_some() {
            return as_address;
        }
        if self.name.plain.is_empty() {
            return self.is_id(stored).then_some(Closeness::Whole);
        }
        let stored = fold(stored, Marks::AsGaps);
        let place = |word| stored.spellings().filter_map(|name| place_of(word, name)).min();
        // Each word has its own spelling: `Jörg Schröder` finds Jorg Schroeder.
        let closeness = self.name.words().try_fold(Closeness::Words, |worst, spellings| {
            Some(worst.max(spellings.filter_map(place).min()?))
        });
        let letters = |text: &str| text.bytes().filter(|byte| *byte != b' ').count();
        let is_whole = |typed: &str| match closeness {
            Some(Closeness::Words) => stored.spellings().any(|it| letters(it) == letters(typed)),
            // The typed name may have gaps that the stored one lacks, or the other order.
            _ => stored.spellings().any(|name| is_same_but_for_gaps(typed, name)),
        };
        if self.name.spellings().any(is_whole) { Some(Closeness::Whole) } else { closeness }
    }

    pub(super) fn in_address(&self, stored: &str) -> Option<Closeness> {
        let typed = self.address.as_ref()?;
        let stored = fold(stored.trim(), Marks::Kept);
        let any = |fits: fn(&str, &str) -> bool| {
            stored.spellings().any(|stored| typed.spellings().any(|typed| fits(stored, typed)))
        };
        let closeness =
            if any(|stored, typed| stored == typed) { Closeness::Whole } else { Closeness::Parts };
        any(|stored, typed| stored.contains(typed)).then_some(closeness)
    }

    /// Either number may have a country code in the place of the other's leading zero.
    pub(super) fn in_phone(&self, stored: &str) -> Option<Closeness> {
        // Such as a short number, or one with the words for an extension.
        if self.is_id(stored) {
            return Some(Closeness::Whole);
        }
        if self.numbers.is_empty() {
            return None;
        }
        let stored = digits(&fold(stored, Marks::Kept).plain);
        let compare = |typed: &str, stored: &str| {
            let wanted = national(typed);
            let own = stored.trim_start_matches('0');
            let last = &wanted[wanted.len().saturating_sub(COMPARED_DIGITS)..];
            if stored.ends_with(last) || (own.len() >= FEWEST_DIGITS && typed.ends_with(own)) {
                Some(Closeness::Whole)
            } else {
                stored.contains(last).then_some(Closeness::Parts)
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
fn has_address(text: &str, address: &str) -> bool {
    text.match_indices(address).any(|(start, _)| {
        let before = text[..start].strip_suffix(['.', '-', '_', '+']).unwrap_or(&text[..start]);
        address.starts_with('@') || !before.ends_with(|c: char| c.is_ascii_alphanumeric())
    })
}

/// The digits of a folded number. `+49 (0)30` is dialled with and without its zero.
fn digits(number: &str) -> Vec<String> {
    let of = |text: &str| text.chars().filter(char::is_ascii_digit).collect();
    let mut forms = vec![of(number)];
    forms.extend(number.contains("(0)").then(|| of(&number.replace("(0)", ""))));
    forms
}

fn national(digits: &str) -> &str {
    let rest = digits.trim_start_matches('0');
    if rest.len() >= FEWEST_DIGITS { rest } else { digits.strip_prefix('0').unwrap_or(digits) }
}

fn is_same_but_for_gaps(typed: &str, name: &str) -> bool {
    let typed = || typed.bytes().filter(|byte| *byte != b' ');
    typed().eq(name.bytes().filter(|byte| *byte != b' '))
        || typed().eq(name.rsplit(' ').flat_map(str::bytes))
}

/// The best place of a word in a name. It may run across gaps, as `vanderberg` does. In Latin
/// letters it must then begin with a word, or `anna` would find Jan Nagel.
fn place_of(word: &str, name: &str) -> Option<Closeness> {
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
            (true, None | Some(b' ')) => Closeness::Words,
            (true, _) => Closeness::Beginnings,
            (false, _) => Closeness::Parts,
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
                let wanted = Wanted::new(typed);
                assert!(wanted.in_name(stored).is_some(), "{typed} in {stored}");
                assert!(wanted.is_in(stored), "{typed} in {stored}");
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
            assert_eq!(Wanted::new(typed).in_name(stored), None, "{typed} in {stored}");
        }
        assert!(!Wanted::new(" ").is_in("x y"));
    }

    #[test]
    fn a_whole_word_is_closer_than_a_part() {
        let found = ["林", "林 実", "林実", "小林 実"].map(|name| Wanted::new("林").in_name(name));
        assert!(found[0].is_some() && found.is_sorted_by(|one, next| one < next), "{found:?}");
    }

    #[test]
    fn an_address_keeps_its_punctuation() {
        let find = |typed| Wanted::new(typed).in_address("Jörg.M@Example.com");
        assert_eq!(find("\u{200b}ｊｏｅｒｇ．ｍ＠example.com"), Some(Closeness::Whole));
        assert_eq!(find("m@example"), Some(Closeness::Parts));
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
            let wanted = Wanted::new(typed);
            assert!(!wanted.is_in(stranger) && wanted.in_name(stranger).is_none(), "{stranger}");
        }
        let wanted = Wanted::new("m.ito@example.com");
        for text in ["M.Ito@example.com", "mail:m.ito@example.com.", "090、m.ito@example.comです"]
        {
            assert!(wanted.is_in(text), "{text}");
        }
        assert!(wanted.is_in("０９０、ｍ．ｉｔｏ＠ｅｘａｍｐｌｅ．ｃｏｍ"));
        assert!(wanted.is_in("連絡先はm.\u{200b}ito@example.com"));
        for text in
            ["kim.ito@example.com", "k.m.ito@example.com", "連絡先はkim.ito@example.comです"]
        {
            assert!(!wanted.is_in(text), "{text}");
        }
        assert!(wanted.is_in("see below...m.ito@example.com"));
        assert!(Wanted::new("Ito m.ito@example.com").is_in("Mika Ito <m.ito@example.com>"));
        assert!(Wanted::new("@example.com").is_in("m.ito@example.com"));
    }

    #[test]
    fn the_hash_before_an_order_number_does_not_matter() {
        let spellings = ["1042", "#1042", "＃１０４２"];
        for typed in spellings.map(Wanted::new) {
            assert!(spellings.iter().all(|stored| typed.is_id(stored)), "{}", typed.typed);
            assert!(
                ["1042", "#1042"].iter().all(|it| typed.order_numbers().contains(&(*it).into()))
            );
            assert!(!typed.is_id("10#42") && !typed.is_id("#"));
        }
    }

    #[test]
    fn an_order_number_is_found_from_any_keyboard() {
        let spellings = ["WEB-7731", "ｗｅｂー７７３１", "\u{202a}Web\u{2011}7731 \u{202c}"];
        for typed in spellings.map(Wanted::new) {
            assert!(spellings.iter().all(|stored| typed.is_id(stored)), "{}", typed.typed);
            assert!(!typed.is_id("WEB7731") && !typed.is_id("WEB-773"));
        }
        assert!(Wanted::new("Ｗｅｂー７").order_numbers().contains(&"Web-7".into()));
        assert!(!Wanted::new("\u{202a}").is_id("") && !Wanted::new("😀").is_id("🙂"));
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
                assert!(Wanted::new(typed).in_phone(stored).is_some(), "{typed} in {stored}");
            }
        }
        for (stored, typed) in [
            ("090 1234 5679", "090 1234 5678"),
            ("78", "090 1234 5678"),
            ("123456", "room 123456"),
            ("123456", "000000"),
        ] {
            assert!(!Wanted::new(typed).is_in(stored), "{typed} in {stored}");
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
            prop_assert_eq!(Wanted::new(&text).in_name(&text), Some(Closeness::Whole));
            let address = format!("{}@example.com", text.trim());
            prop_assert_eq!(Wanted::new(&address).in_address(&address), Some(Closeness::Whole));
            for phone in [&phone, &text] {
                prop_assert_eq!(Wanted::new(phone).in_phone(phone), Some(Closeness::Whole));
            }
        }

        #[test]
        fn the_form_of_unicode_does_not_matter(name in "[A-zÀ-ɏΆ-ӿḀ-ỿぁ-ゖァ-ヺ가-갛]{1,12}") {
            let (name, decomposed) = (format!("x{name}"), format!("x{}", name.nfd()));
            prop_assert_eq!(Wanted::new(&name).in_name(&decomposed), Some(Closeness::Whole));
            prop_assert!(Wanted::new(&name.to_lowercase()).in_name(&name).is_some());
        }
    }
}
