//! Limits the memory for the values of a file. A value such as `{"a":1}` needs a hundred times the
//! size of its text.
//!
//! The values draw on a small reserve, which each complete object refills according to the size of
//! its text. So a long file of ordinary objects passes, and a dense one fails early.

use std::{error::Error, fmt};

use crate::base::json_scan::count_values;

/// The bytes of a decoded scalar or key, without its text.
pub(super) const SCALAR: usize = 64;
/// The bytes of a map or a list, without its items.
pub(super) const COLLECTION: usize = 640;
/// The bytes for the line of a field or an item.
pub(super) const LINE: usize = 96;
/// The bytes that one byte of an object returns to the reserve. Ordinary objects need up to 40.
const REFILL: usize = 48;

/// The memory that the values of one file may use.
#[derive(Clone)]
pub(super) struct MemoryBudget {
    limit: usize,
    used: usize,
    reserve: usize,
    drawn: usize,
}

/// The limit that a file exceeds, in bytes.
#[derive(Debug)]
pub(super) enum BudgetError {
    File(usize),
    Reserve(usize),
}

impl fmt::Display for BudgetError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (values, limit) = match self {
            Self::File(limit) => ("its values", limit),
            Self::Reserve(limit) => ("unusually large or dense objects", limit),
        };
        write!(
            f,
            "{values} need more than {} MiB of memory, which is the limit; split the file",
            limit >> 20
        )
    }
}

impl Error for BudgetError {}

impl MemoryBudget {
    /// Returns the budget for objects that a user wrote. The commands copy an object for its check.
    pub(super) fn for_objects() -> Self {
        Self::new(800 << 20, 96 << 20)
    }

    /// Returns the budget for a dump of this size, which grows with the cluster.
    pub(super) fn for_dump(bytes: usize) -> Self {
        let limit = bytes.saturating_mul(12).max(640 << 20);
        Self::new(limit, limit)
    }

    fn new(limit: usize, reserve: usize) -> Self {
        Self {
            limit,
            used: 0,
            reserve,
            drawn: 0,
        }
    }

    pub(super) fn spend(&mut self, bytes: usize) -> Result<(), BudgetError> {
        self.used = self.used.saturating_add(bytes);
        self.drawn = self.drawn.saturating_add(bytes);
        if self.used > self.limit {
            Err(BudgetError::File(self.limit))
        } else if self.drawn > self.reserve {
            Err(BudgetError::Reserve(self.reserve))
        } else {
            Ok(())
        }
    }

    /// Refills the reserve after an object whose text has this size.
    pub(super) fn end_object(&mut self, bytes: usize) {
        self.drawn = self.drawn.saturating_sub(bytes.saturating_mul(REFILL));
    }

    /// Fails if the values of one object need more than the whole reserve.
    pub(super) fn check_object(&self, bytes: usize) -> Result<(), BudgetError> {
        Self::new(self.limit, self.reserve).spend(bytes)
    }

    /// Spends the memory for a JSON text before it is decoded.
    pub(super) fn spend_on_json(&mut self, text: &str) -> Result<(), BudgetError> {
        let collections = text.matches(['{', '[']).count() - text.matches("{}").count();
        self.spend(2 * SCALAR * count_values(text) + COLLECTION * collections)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refill_raises_neither_the_reserve_nor_the_limit() {
        let mut budget = MemoryBudget::new(250, 100);
        for _ in 0..2 {
            budget.end_object(1_000);
            assert!(matches!(
                budget.clone().spend(101),
                Err(BudgetError::Reserve(100))
            ));
            budget.spend(100).unwrap();
        }
        budget.end_object(1_000);
        assert!(matches!(budget.spend(51), Err(BudgetError::File(250))));
    }
}
