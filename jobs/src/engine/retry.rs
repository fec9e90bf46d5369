//! Jitter for rechecks, so that keys that got stuck in the same outage are not all rechecked
//! together.

/// Lengthens a pause by up to 25%. It never shortens one, because a recheck before the end of the
/// in-flight window would be useless.
pub(crate) fn add_jitter_ms(pause_ms: i64) -> i64 {
    pause_ms.saturating_add(rand::random_range(0..=max_jitter_ms(pause_ms)))
}

pub(crate) fn max_jitter_ms(pause_ms: i64) -> i64 {
    pause_ms.max(0) / 4
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn jitter_never_shortens_a_pause() {
        let pauses: Vec<i64> = (0..1000).map(|_| add_jitter_ms(300_000)).collect();
        assert!(pauses.iter().all(|pause| (300_000..=375_000).contains(pause)));
        let different: std::collections::BTreeSet<_> =
            pauses.iter().map(|pause| pause / 7_500).collect();
        assert!(different.len() >= 10, "{different:?}");
        assert_eq!((add_jitter_ms(0), add_jitter_ms(1)), (0, 1));
    }
}
