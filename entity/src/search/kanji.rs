//! Maps the old and variant forms of a kanji to its usual form.

use std::collections::HashMap;
use std::sync::LazyLock;

/// The pairs that the library lacks, each with the usual form last. The first three lines complete
/// the variants that Japan allows in given names (`kJinmeiyoKanji` in Unicode's Unihan database).
const EXTRA_VARIANTS: &str = "\
    儉倹 凉涼 卽即 單単 圈圏 埜野 寢寝 巢巣 帶帯 彈弾 徵徴 愼慎 戰戦 拔抜 揭掲 搖揺 搜捜 \
    擊撃 晄晃 晚晩 晝昼 檜桧 每毎 涉渉 淨浄 渴渇 溫温 滯滞 狹狭 疊畳 盃杯 盜盗 碎砕 祕秘 \
    禰祢 禪禅 緖緒 縱縦 萠萌 薗園 謠謡 賣売 郞郎 釀醸 飜翻 駈駆 髮髪 默黙 黑黒 \
    內内 冰氷 區区 姬姫 彥彦 悅悦 戶戸 溪渓 澀渋 甁瓶 皋皐 硏研 絲糸 羣群 舍舎 螢蛍 譽誉 \
    豫予 鄕郷 錢銭 餠餅 麥麦 淸清 靑青 栁柳 桒桑 舘館 槗橋 曻昇 舩船 籔藪 寳宝 渊淵 苅刈 \
    靍鶴 靏鶴 杦杉 枩松";

static USUAL_FORMS: LazyLock<HashMap<char, char>> = LazyLock::new(|| {
    let mut usual: HashMap<_, _> =
        kaiji::variants::variant_map().iter().map(|(old, new)| (*old, *new)).collect();
    for pair in extra_variant_pairs() {
        // The library may know a third form, such as that of simplified Chinese.
        let [old, new] = pair.map(|c| *usual.get(&c).unwrap_or(&c));
        usual.values_mut().filter(|c| **c == old).for_each(|c| *c = new);
        usual.insert(old, new);
    }
    usual
});

fn extra_variant_pairs() -> impl Iterator<Item = [char; 2]> {
    EXTRA_VARIANTS.split(' ').filter_map(|pair| Vec::from_iter(pair.chars()).try_into().ok())
}

pub(super) fn normalize_kanji(c: char) -> char {
    *USUAL_FORMS.get(&c).unwrap_or(&c)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_pair_splits_another() {
        assert_eq!(extra_variant_pairs().count(), EXTRA_VARIANTS.split(' ').count());
        let library = kaiji::variants::variant_map().iter().map(|(old, new)| [*old, *new]);
        for [old, new] in extra_variant_pairs().chain(library) {
            assert_eq!(normalize_kanji(old), normalize_kanji(new), "{old}{new}");
        }
    }
}
