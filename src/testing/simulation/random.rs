//! Random numbers that follow from a seed.

use std::{cell::Cell, ops::RangeInclusive, time::Duration};

/// The generator SplitMix64.
pub(super) struct Random(Cell<u64>);

impl Random {
    pub(super) fn new(seed: u64) -> Self {
        Self(Cell::new(seed))
    }

    /// Returns an independent generator, so that the numbers of one actor do not depend on the
    /// steps of the others.
    pub(super) fn fork(&self) -> Self {
        Self::new(self.next())
    }

    fn next(&self) -> u64 {
        self.0.set(self.0.get().wrapping_add(0x9e37_79b9_7f4a_7c15));
        let mut value = self.0.get();
        value = (value ^ (value >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        value = (value ^ (value >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        value ^ (value >> 31)
    }

    pub(super) fn number(&self, range: RangeInclusive<u64>) -> u64 {
        range.start() + self.next() % (range.end() - range.start() + 1)
    }

    pub(super) fn index(&self, length: usize) -> usize {
        usize::try_from(self.next() % length as u64).unwrap()
    }

    /// Returns true in this share of the calls.
    pub(super) fn percent(&self, percent: u64) -> bool {
        self.next() % 100 < percent
    }

    pub(super) fn pick<T: Clone>(&self, choices: &[T]) -> T {
        choices[self.index(choices.len())].clone()
    }

    /// Returns one of the choices, each as often as its weight says.
    pub(super) fn weighted<T: Clone>(&self, choices: &[(u64, T)]) -> T {
        let mut rest = self.next() % choices.iter().map(|(weight, _)| weight).sum::<u64>();
        for (weight, choice) in choices {
            if rest < *weight {
                return choice.clone();
            }
            rest -= weight;
        }
        unreachable!("the number is below the sum of the weights")
    }

    /// Returns a duration in a range of seconds.
    pub(super) fn seconds(&self, range: RangeInclusive<u64>) -> Duration {
        Duration::from_millis(self.number(range.start() * 1000..=range.end() * 1000))
    }
}
