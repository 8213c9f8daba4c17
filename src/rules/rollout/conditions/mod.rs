//! Computes how far a rollout is: the conditions of a node state, and the counts and conditions of
//! a policy or a pool.
//!
//! ```text
//! verdict of the judge, hold -+-> conditions of the node state -----------+
//!                             '-> readiness -> SelectedNodes: conditions -+-> StoredConditions: what differs
//!                                              of a policy or a pool
//! ```
//!
//! # The rules
//!
//! - A node is ready if it is up, its config daemon reports success for this spec, the NICs have
//!   its settings, and no drain runs.
//! - A node is degraded if its phase is a failure.
//! - A held node waits for an administrator: it is neither ready nor progressing. A change that
//!   runs already continues.
//! - A policy or a pool is ready if it selects nodes and all of them are ready. It is progressing or
//!   degraded if one of them is. `progress/selection.rs` adds the rules for resources.
//! - A policy with the annotation `wait-for-nodes` waits without nodes, and is degraded if it does
//!   not fit a node.
//! - The config daemon 1.7 applies `Ready` and `Progressing` of its node state. They stand while it
//!   reports `InProgress`. At each other time, the operator removes them, and applies its own.
//! - On a policy or a pool, a condition that another field manager applies belongs to that manager.
//!   The operator removes only those of the upstream operator.

mod changed_at;
mod condition;
mod health;
mod record;
mod selected_nodes;
mod stored;

pub(crate) use changed_at::{changed_at, last_change};
pub(crate) use condition::{ConditionKind, WantedCondition};
pub(crate) use health::{ObjectHealth, ObjectProblem};
pub(crate) use record::StoredVerdict;
pub(crate) use selected_nodes::SelectedNodes;
pub(crate) use stored::{OwnedFields, StoredConditions};

/// The field manager of the conditions and counts. It is not the field manager of the specs,
/// because an apply removes the fields that it leaves out.
pub(crate) const STATUS_MANAGER: &str = "sriov-operator-status";
