//! The way of a change to the nodes. A module uses only the modules above it in this table.
//!
//! | module | subject |
//! | --- | --- |
//! | [`terms`] | the values that all steps share: phases, reasons, origins and versions |
//! | [`conditions`] | the conditions of node states, policies and pools |
//! | [`stored`] | these objects, cut down to the fields that the rules use |
//! | [`hold`] | decides which nodes may change now |
//! | [`change`] | names the next change of a node, and its writes |
//! | [`drains`] | decides about a requested drain, and about the pods that stay |
//! | [`progress`] | judges each node, and sums up policies and pools |
//! | [`checks`] | finds the problems of a node that no phase shows |

pub(crate) mod change;
pub(crate) mod checks;
pub(crate) mod conditions;
pub(crate) mod drains;
pub(crate) mod hold;
pub(crate) mod progress;
pub(crate) mod stored;
pub(crate) mod terms;
#[cfg(test)]
mod tests;
