//! Random tests. `seed` has the course of one, with the parts `cluster`, `mistakes`, `late_watches`,
//! `planned_changes`, `slips`, `renames` and `resets`.
//! `summary` runs many, and `situations` pins the rare ones.

pub(super) mod cluster;
pub(super) mod late_watches;
pub(super) mod mistakes;
pub(super) mod pinned;
mod planned_changes;
pub(super) mod renames;
mod resets;
pub(super) mod seed;
pub(super) mod situations;
pub(super) mod slips;
pub(super) mod summary;
