//! The stand-in for the config daemon makes the same steps as the real one in the recordings.

use std::fs;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::support::config_daemons::{COMPLETE, ConfigDaemon, DaemonBehavior, DaemonStep, IDLE};
use crate::support::kinds::text;
use crate::support::manifests;

/// Returns the steps of the real config daemon for the first change of the spec.
fn recorded_steps(recording: &Value) -> Result<Vec<&str>> {
    let observed = recording["observed"].as_array().context("no entries")?;
    let mut changes = observed.split(|entry| entry["field"] == "generation");
    let entries = changes.nth(1).context("no new spec")?.iter();
    // The first pod of a node starts before the config daemon does anything.
    let entries = entries.skip_while(|entry| entry["field"] != "syncStatus");
    let mut pods = Vec::new();
    let steps = entries.filter_map(|entry| {
        let (object, value) = (text(entry, "/object"), text(entry, "/value"));
        match (object, text(entry, "/field")) {
            ("nodeState", "syncStatus") | ("node", "desired-state") => Some(value),
            ("node", "bootID") => Some("boot"),
            _ if object.contains("device-plugin")
                && value == "pending"
                && !pods.contains(&object) =>
            {
                pods.push(object);
                Some("plugin")
            }
            _ => None,
        }
    });
    Ok(steps.collect())
}

fn own_steps(mut daemon: ConfigDaemon, wanted: i64, fails: bool) -> Vec<&'static str> {
    let (mut steps, mut progress, mut sync_status) = (Vec::new(), IDLE, "Succeeded");
    for _ in 0..20 {
        for step in daemon.next_steps(2, &[json!({ "numVfs": wanted })], progress, fails) {
            steps.extend(match step {
                DaemonStep::Report(new, _) => {
                    (std::mem::replace(&mut sync_status, new) != new).then_some(new)
                }
                DaemonStep::Ask(what) => {
                    progress = if what == IDLE { IDLE } else { COMPLETE };
                    Some(what)
                }
                DaemonStep::ReplacePlugin => Some("plugin"),
                DaemonStep::Boot => Some("boot"),
                DaemonStep::ShutDown | DaemonStep::Offer => None,
            });
        }
    }
    steps
}

#[test]
fn the_stand_in_makes_the_recorded_steps() -> Result<()> {
    use DaemonBehavior::{Configure, LoopWith, Reboot};
    // Another number of VFs takes the place of another MTU or driver.
    for (name, before, wanted, behavior, fails) in [
        ("01-first-policy", 0, 4, Configure, false),
        ("03-num-vfs-up", 4, 6, Configure, false),
        ("04-num-vfs-down", 6, 4, Configure, false),
        ("06-resource-name", 4, 4, Configure, false),
        ("10-mtu-refused", 4, 5, Configure, true),
        ("14-vfio-without-grubby", 2, 3, LoopWith(3), false),
        ("15-vfio", 2, 3, Reboot, false),
    ] {
        let path = manifests::root().join(format!("tests/data/recordings/{name}.json"));
        let recording: Value = serde_json::from_str(&fs::read_to_string(path)?)?;
        let mut daemon = ConfigDaemon::default();
        daemon.interfaces = vec![json!({ "numVfs": before })];
        daemon.behavior = behavior;
        let (mut own, mut recorded) = (
            own_steps(daemon, wanted, fails),
            recorded_steps(&recording)?,
        );
        if !recorded.contains(&"Succeeded") {
            // Both repeat their last steps for some time.
            ensure!(!own.contains(&"Succeeded"), "{name}: {own:?}");
            own.truncate(7);
            recorded.truncate(7);
        }
        ensure!(
            own == recorded,
            "{name}: {own:?}, but the real steps are {recorded:?}"
        );
    }
    Ok(())
}
