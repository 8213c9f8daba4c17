//! The variants of drains. `tests/cluster/drain` proves each kind of request with a real API server.

mod device_plugin;
mod evictions;
mod holds;
mod moves;
mod needless;
mod openshift;
mod other_programs;
mod pod_restarts;
mod protocol;
mod reboots;
mod resources;
mod restarts;
mod time_limits;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::steps::drain::*;
use crate::support::NAMESPACE;
use crate::support::config_daemons::{
    COMPLETE, CURRENT, DESIRED, DRAIN, IDLE, REBOOT, STATE, annotation, set_drain_request,
};
use crate::support::kinds::{NODE, NODE_STATE, POD, text};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
