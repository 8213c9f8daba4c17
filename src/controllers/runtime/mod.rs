//! Runs a controller: its trait, its caches, its queue, and the loop of the leader. Knows no
//! controller and no node.

pub(crate) mod controller;
pub(crate) mod failures;
pub(crate) mod inputs;
pub(crate) mod leader;
pub(crate) mod queue;

pub(crate) use self::{
    controller::Controller,
    failures::ReconcileFailures,
    inputs::ControllerInputs,
    queue::{Queue, ReconcileOutcome},
};
