//! Removes the differences between texts that a person at a desk does not hear: case, accents,
//! width, the kind and size of kana, and the old forms of kanji.

use unicode_normalization::char::{
    canonical_combining_class, compose, decompose_compatible, is_combining_mark,
};

use super::kanji::normalize_kanji;

/// What becomes of the characters that are neither letters nor digits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Punctuation {
    /// They separate words, as one space.
    AsGaps,
    /// Those of ASCII stay, because they tell addresses and order numbers apart.
    Kept,
}

/// A folded text. `Müller` is `muller`, and is spelt out as `mueller`.
pub(super) struct FoldedText {
    pub(super) plain: String,
    /// Only if it differs. It has as many words as `plain`.
    spelt_out: Option<String>,
}

impl FoldedText {
    pub(super) fn spellings(&self) -> impl Iterator<Item = &str> {
        [self.plain.as_str()].into_iter().chain(self.spelt_out.as_deref())
    }

    /// The spellings of each word.
    pub(super) fn words(&self) -> impl Iterator<Item = impl Iterator<Item = &str>> {
        let mut spelt_out = self.spelt_out.iter().flat_map(|text| text.split(' '));
        self.plain.split(' ').map(move |plain| [plain].into_iter().chain(spelt_out.next()))
    }
}

/// Folds a text for comparison. Stored and typed texts must be folded alike, or they never match.
pub(super) fn fold(text: &str, marks: Punctuation) -> FoldedText {
    let write = |spells_out| {
        let text_so_far = String::with_capacity(text.len());
        let mut writer = TextFolder {
            text: text_so_far,
            marks,
            spells_out,
            has_umlaut: false,
            is_in_gap: false,
        };
        for c in text.chars() {
            if c.is_ascii() {
                writer.push_ascii(c);
            } else {
                decompose_compatible(c, |part| writer.push_decomposed(part));
            }
        }
        writer
    };
    let plain = write(false);
    FoldedText { spelt_out: plain.has_umlaut.then(|| write(true).text), plain: plain.text }
}

/// Many systems store only large kana, as in `ﾊﾂﾄﾘ`, and `ヶ` in a name is written `ケ` too.
fn large_hiragana(kana: char) -> char {
    let shifted = |c: char, by: i32| char::from_u32(u32::from(c).wrapping_add_signed(by));
    let hiragana = if kana >= 'ァ' { shifted(kana, -0x60).unwrap_or(kana) } else { kana };
    match hiragana {
        'ゕ' => 'か',
        'ゖ' => 'け',
        'ぁ' | 'ぃ' | 'ぅ' | 'ぇ' | 'ぉ' | 'っ' | 'ゃ' | 'ゅ' | 'ょ' | 'ゎ' => {
            shifted(hiragana, 1).unwrap_or(hiragana)
        }
        _ => hiragana,
    }
}

struct TextFolder {
    text: String,
    marks: Punctuation,
    spells_out: bool,
    has_umlaut: bool,
    /// The space is written with the next letter, so that none appears at the end.
    is_in_gap: bool,
}

impl TextFolder {
    fn push_ascii(&mut self, c: char) {
        if c.is_ascii_alphanumeric() || self.marks == Punctuation::Kept {
            self.push(c.to_ascii_lowercase());
        } else {
            self.is_in_gap = true;
        }
    }

    fn push_decomposed(&mut self, c: char) {
        const DIAERESIS: char = '\u{308}';
        const RING: char = '\u{30a}';
        match c {
            '\0'..='\x7f' => self.push_ascii(c),
            DIAERESIS if self.text.ends_with(['a', 'o', 'u']) => self.expand_umlaut('e'),
            RING if self.text.ends_with('a') => self.expand_umlaut('a'),
            'ø' | 'Ø' => {
                self.push('o');
                self.expand_umlaut('e');
            }
            // Passports write the Azerbaijani schwa as `a`, and people also as `e`.
            'ə' | 'Ə' => {
                self.has_umlaut = true;
                self.push(if self.spells_out { 'e' } else { 'a' });
            }
            // A Japanese keyboard gives the mark of a long vowel for the hyphen.
            'ー' | '\u{2010}'..='\u{2015}' | '\u{2212}' if self.marks == Punctuation::Kept => {
                self.push('-')
            }
            // The voicing marks of kana, and the later parts of a Korean syllable.
            '\u{3099}' | '\u{309a}' | '\u{1161}'..='\u{11c2}' if self.compose_with_last(c) => {}
            _ if canonical_combining_class(c) != 0 => {}
            // Such as a variation selector. The vowel signs of Indian scripts count as letters.
            _ if is_combining_mark(c) && !c.is_alphabetic() => {}
            // Unicode counts these apostrophes as letters.
            'ʹ'..='ʿ' => self.is_in_gap = true,
            _ if !c.is_alphanumeric() => self.is_in_gap = self.marks == Punctuation::AsGaps,
            'ぁ'..='ゖ' | 'ァ'..='ヶ' | 'ヽ' => self.push(large_hiragana(c)),
            '\u{3000}'.. if !c.is_lowercase() && !c.is_uppercase() => {
                self.push(normalize_kanji(c));
            }
            'ς' => self.push('σ'),
            // The tatweel only stretches an Arabic word.
            '\u{640}' => {}
            // Arabic and Persian keyboards differ in yeh and kaf, and a last letter often lacks its
            // dots.
            '\u{649}' | '\u{6cc}' => self.push('\u{64a}'),
            '\u{6a9}' => self.push('\u{643}'),
            '\u{629}' => self.push('\u{647}'),
            _ => c.to_lowercase().for_each(|small| self.push_letter(small)),
        }
    }

    /// Latin letters and all digits become ASCII. Other scripts stay: their transcriptions differ
    /// from country to country.
    fn push_letter(&mut self, c: char) {
        let is_latin = matches!(c, '\0'..='\u{2af}' | '\u{1e00}'..='\u{1eff}');
        let ascii = (is_latin || c.is_numeric()).then(|| deunicode::deunicode_char(c)).flatten();
        match ascii.filter(|ascii| ascii.bytes().all(|byte| byte.is_ascii_alphanumeric())) {
            Some(ascii) if !ascii.is_empty() => ascii.chars().for_each(|c| self.push_ascii(c)),
            _ => self.push(c),
        }
    }

    fn expand_umlaut(&mut self, c: char) {
        self.has_umlaut = true;
        if self.spells_out {
            self.text.push(c);
        }
    }

    /// Makes one character of the last one and `c`, if there is such a one.
    fn compose_with_last(&mut self, c: char) -> bool {
        let Some(whole) = self.text.chars().next_back().and_then(|last| compose(last, c)) else {
            return false;
        };
        self.text.pop();
        self.text.push(whole);
        // A voicing mark that is typed alone decomposes into a space and the mark.
        self.is_in_gap = false;
        true
    }

    fn push(&mut self, c: char) {
        if std::mem::take(&mut self.is_in_gap) && !self.text.is_empty() {
            self.text.push(' ');
        }
        self.text.push(c);
    }
}
