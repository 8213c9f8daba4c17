//! The objects that policies and pools cause for nodes.

mod pools;
mod states;
