//! The harness of the mock API server. Its modules have the names of those in `tests/support`, and
//! it shares each one that only sends requests.

#![allow(dead_code, reason = "the cluster tests use the other parts")]

pub(crate) mod cli;
pub(crate) mod cluster;
pub(crate) mod gateway;
pub(crate) mod operator;
mod roles;
pub(crate) mod scene;

#[path = "../../support/audit.rs"]
pub(crate) mod audit;
#[path = "../../support/config_daemons.rs"]
pub(crate) mod config_daemons;
#[path = "../../support/kinds.rs"]
pub(crate) mod kinds;
#[path = "../../support/manifests.rs"]
pub(crate) mod manifests;
#[path = "../../support/nics.rs"]
mod nics;
#[path = "../../support/outcome.rs"]
mod outcome;
#[path = "../../support/released.rs"]
pub(crate) mod released;
#[path = "../../support/scene_config.rs"]
mod scene_config;
#[path = "../../support/user.rs"]
pub(crate) mod user;
#[path = "../../support/wait.rs"]
pub(crate) mod wait;
#[path = "../../support/world.rs"]
pub(crate) mod world;

pub(crate) use crate::testing::NAMESPACE;
