//! The images of vendors, and rebuilds of the upstream images.

use anyhow::{Result, ensure};
use serde_json::json;

use crate::support::helm::render;
use crate::support::kinds::text;

#[test]
#[ignore = "slow: make test-all"]
fn the_gate_is_off_if_the_tag_shows_a_config_daemon_without_its_command() -> Result<()> {
    for (image, is_off) in [
        ("example.com/daemon:network-operator-24.7.0", true),
        (
            "example.com:5000/daemon:network-operator-v25.10.0@sha256:12",
            true,
        ),
        ("example.com/daemon:network-operator-v26.1.0-beta.7", true),
        ("example.com/hardened-daemon:v1.6.0-build20250402", true),
        ("daemon:1.5", true),
        ("example.com/daemon:network-operator-v26.1.0", false),
        ("example.com/daemon:v1.10.0", false),
        ("example.com/daemon:v1.6.0-212-g249e20012", false),
        ("example.com/v1.6.0/daemon@sha256:12", false),
    ] {
        let values = json!({ "images": { "sriovConfigDaemon": image }, "sriovOperatorConfig": { "deploy": true } });
        let objects = render(&values)?;
        let gates = &objects.get("SriovOperatorConfig", "default")?["spec"]["featureGates"];
        let expected = is_off.then(|| json!({ "blockDevicePluginUntilConfigured": false }));
        ensure!(*gates == json!(expected), "{image}: {gates}");
    }
    Ok(())
}

#[test]
fn the_operator_of_nvidia_is_replaced_in_any_repository() -> Result<()> {
    let image = "example.com/cloud-native/sriov-network-operator:network-operator-24.7.0";
    let objects = render(&json!({ "images": { "operator": image } }))?;
    let image = text(objects.pod()?, "/spec/containers/0/image");
    ensure!(image.starts_with("sriov-operator:"), "{image}");
    Ok(())
}
