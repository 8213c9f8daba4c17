//! Drains: the operator drains a node if its config daemon requests a drain, limits the number of
//! concurrent drains, and ends the drain if the config daemon no longer needs it.

mod away;
mod claims;
mod device_plugin;
mod evictions;
mod lost_vfs;
mod moves;
mod needless;
pub(crate) mod openshift;
mod pod_restarts;
mod protocol;
mod reboots;
mod restarts;
mod stalled;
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
