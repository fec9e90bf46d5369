//! A sorted map from a text to several texts, for the rows of a long list.

/// One vector holds all pairs. A set for each key would take several times the list's size.
#[derive(Debug, Default)]
pub(super) struct Multimap(Vec<(String, String)>);

impl FromIterator<(String, String)> for Multimap {
    fn from_iter<I: IntoIterator<Item = (String, String)>>(pairs: I) -> Self {
        let mut pairs = Vec::from_iter(pairs);
        pairs.sort_unstable();
        pairs.dedup();
        Self(pairs)
    }
}

impl Multimap {
    /// Returns each value of this key once, in sorted order.
    pub(super) fn get<'a>(&'a self, key: &str) -> impl Iterator<Item = &'a str> {
        let first = self.0.partition_point(|(other, _)| other.as_str() < key);
        let pairs = self.0[first..].iter().take_while(move |(other, _)| other == key);
        pairs.map(|(_, value)| value.as_str())
    }

    pub(super) fn first_key(&self) -> Option<&str> {
        self.0.first().map(|(key, _)| key.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_has_each_of_its_values_once() {
        let pairs = [("b", "2"), ("c", "3"), ("b", "1"), ("ab", "0"), ("b", "2"), ("bb", "4")];
        let map = Multimap::from_iter(pairs.map(|(key, value)| (key.into(), value.into())));
        assert_eq!(Vec::from_iter(map.get("b")), ["1", "2"]);
        assert_eq!(Vec::from_iter(map.get("c")), ["3"]);
        for absent in ["", "a", "ba", "d"] {
            assert_eq!(map.get(absent).next(), None, "{absent}");
        }
        assert_eq!(map.first_key(), Some("ab"));
    }
}
