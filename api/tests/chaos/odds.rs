//! Weights for [`SeededRng`], which only chaos tests need.

use super::common::seeded_rng::SeededRng;

impl SeededRng {
    /// Picks one element according to the weights.
    pub fn weighted<T: Copy>(&mut self, all: &[(u64, T)]) -> T {
        let mut left = self.between(1, all.iter().map(|(weight, _)| weight).sum());
        for (weight, one) in all {
            if left <= *weight {
                return *one;
            }
            left -= weight;
        }
        unreachable!("the weights are summed up above")
    }
}
