//! The way of a change to the nodes. A module uses only the modules above it in this table.
//!
//! | module | subject |
//! | --- | --- |
//! | [`terms`] | the values that all steps share: phases, reasons, origins and versions |
//! | [`conditions`] | the conditions of node states, policies and pools |
//! | [`stored`] | these objects, cut down to the fields that the rules use |
//! | [`hold`] | decides which nodes may change now |
//! | [`change`] | names the next change of a node, and its writes |
//! | [`drain_decision`] | chooses each step of a drain, and the pods that restart |
//! | [`progress`] | judges each node, and sums up policies and pools |
//! | [`checks`] | finds the problems of a node that no phase shows |

pub(crate) mod change;
pub(crate) mod checks;
pub(crate) mod conditions;
pub(crate) mod drain_decision;
pub(crate) mod hold;
pub(crate) mod progress;
pub(crate) mod stored;
pub(crate) mod terms;
#[cfg(test)]
mod tests;
