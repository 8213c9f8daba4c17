//! The running process of the commands `run` and `webhook`: its start, its listeners, its probes,
//! its logs and its shutdown. `operator` joins the parts of `run`.

mod liveness;
pub(crate) mod missing;
pub(crate) mod operator;
mod readiness;
mod replica_metrics;
pub(crate) mod serving;
mod standing;
mod start;
pub(crate) mod supervisor;
pub(crate) mod telemetry;
mod templates;

pub(crate) use start::{Process, default_control_switches, runtime};
pub(crate) use templates::load_renderer;
