//! Limits the memory for the values of a file. A value such as `{"a":1}` needs a hundred times the
//! size of its text.

use anyhow::{Result, ensure};

use crate::base::json_scan::count_values;

/// The bytes of a decoded scalar or key, without its text.
pub(super) const SCALAR: usize = 64;
/// The bytes of a map or a list, without its items.
pub(super) const COLLECTION: usize = 640;

/// The memory that the values of one file may use.
pub(super) struct MemoryBudget {
    limit: usize,
    used: usize,
}

impl MemoryBudget {
    /// Returns the budget for objects that a user wrote. The commands keep their lines too, and
    /// copy them for a check.
    pub(super) fn for_objects() -> Self {
        Self {
            limit: 96 << 20,
            used: 0,
        }
    }

    /// Returns the budget for a dump of this size, which grows with the cluster.
    pub(super) fn for_dump(bytes: usize) -> Self {
        Self {
            limit: bytes.saturating_mul(12).max(640 << 20),
            used: 0,
        }
    }

    pub(super) fn spend(&mut self, bytes: usize) -> Result<()> {
        self.used = self.used.saturating_add(bytes);
        ensure!(
            self.used <= self.limit,
            "the values need more than {} MiB of memory, which is the limit; split the file",
            self.limit >> 20
        );
        Ok(())
    }

    /// Spends the memory for a JSON text before it is decoded.
    pub(super) fn spend_on_json(&mut self, text: &str) -> Result<()> {
        let collections = text.matches(['{', '[']).count() - text.matches("{}").count();
        self.spend(2 * SCALAR * count_values(text) + COLLECTION * collections)
    }
}
