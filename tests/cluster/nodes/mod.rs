//! The objects that policies and pools cause for nodes.

mod pools;
mod resource_metrics;
mod states;
mod upgrade;
