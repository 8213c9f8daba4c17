//! The operator reacts to each change within its time limit. The tests in `tests/cluster` check the
//! reactions themselves.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::admission::{injection, validation};
use crate::cluster::certificates::modes;
use crate::cluster::config::{basics, components, drift};
use crate::cluster::faults::failures;
use crate::cluster::networks::nads;
use crate::support::scene::Scene;

const AT_ONCE: Duration = Duration::from_secs(2);

#[tokio::test]
async fn deleted_objects_are_created_again_immediately() -> Result<()> {
    basics::delete_objects().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn changed_objects_are_repaired_immediately() -> Result<()> {
    basics::change_webhooks().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn changes_of_each_kind_are_repaired_immediately() -> Result<()> {
    drift::change_each_kind().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn bundles_and_secrets_are_repaired_immediately() -> Result<()> {
    modes::damage_bundles_and_secrets()
        .await?
        .are_within(AT_ONCE)
}

#[tokio::test]
async fn a_lost_ca_is_replaced_immediately() -> Result<()> {
    modes::lose_the_ca().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn nads_are_repaired_immediately() -> Result<()> {
    nads::change_each_kind().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn a_component_that_hangs_delays_the_repair_of_no_other() -> Result<()> {
    failures::let_a_component_hang().await?.are_within(AT_ONCE)
}

#[tokio::test]
async fn changes_of_the_control_switches_apply_within_two_seconds_under_load() -> Result<()> {
    injection::change_control_switches()
        .await?
        .are_within(AT_ONCE)
}

#[tokio::test]
async fn a_new_supported_nic_applies_within_a_second() -> Result<()> {
    validation::change_supported_nics()
        .await?
        .are_within(Duration::from_secs(1))
}

#[tokio::test]
async fn a_change_of_the_config_is_deployed_within_half_a_second() -> Result<()> {
    let scene = Scene::registered().await?;
    // The condition `Ready` does not wait for the other controllers, and their first writes would
    // delay the changes.
    scene.settled_writes().await?;
    let delays = components::toggle_a_field(&scene).await?;
    delays.are_within(Duration::from_millis(500))
}
