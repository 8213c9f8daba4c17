//! The drop-in of `ovs-vswitchd.service` that sets the entries of `other_config`.
//!
//! Open vSwitch keeps its entries across a reboot. So a drop-in records its keys in an external id,
//! as that of the upstream operator 1.7 does, and first removes the keys of the last one.

use serde_json::Value;

use crate::api::pool_config::{HW_OFFLOAD, OtherConfig, default_offload};

/// The drop-in for the default entries. It records no keys.
const PLAIN: &str = "[Service]\nExecStartPre=/bin/ovs-vsctl --no-wait set Open_vSwitch . \
    other_config:hw-offload=true\n";
const OWNED_KEYS: &str = "external_ids:sriov-operator-owned-keys";

/// Returns the drop-in for these entries, or for the default. That is the live one if it has the
/// same effect, because each other text reboots the nodes.
pub(super) fn wanted(custom: Option<&OtherConfig>, live: Option<&str>) -> String {
    let recording = live.filter(|text| text.contains(OWNED_KEYS));
    if custom.is_none() && recording.is_none() {
        return PLAIN.to_owned();
    }
    let settings = settings(custom.unwrap_or(&default_offload()));
    match recording {
        Some(live) if live.trim_end().ends_with(&settings) => live.to_owned(),
        // The prefix `:` keeps systemd from expanding the variables.
        _ => format!(
            "[Service]\nExecStartPre=-:/bin/sh -c 'for key in {HW_OFFLOAD} $(/bin/ovs-vsctl -t 5 \
             --if-exists get Open_vSwitch . {OWNED_KEYS} | tr -cd \"A-Za-z0-9_ -\"); do \
             /bin/ovs-vsctl --no-wait -t 5 remove Open_vSwitch . other_config \"$key\"; done'\n\
             {settings}\n"
        ),
    }
}

/// Returns the commands that record and set the entries.
fn settings(config: &OtherConfig) -> String {
    let keys: Vec<&str> = config.keys().map(String::as_str).collect();
    // systemd reads the escapes of a JSON string, and replaces the specifiers that begin with `%`.
    let quote = |(key, value): (&String, &String)| {
        Value::from(format!("other_config:{key}={}", value.replace('%', "%%"))).to_string()
    };
    let entries: Vec<String> = config.iter().map(quote).collect();
    format!(
        "ExecStartPre=:/bin/ovs-vsctl --no-wait -t 5 set Open_vSwitch . \"{OWNED_KEYS}={}\"\n\
         ExecStartPre=:/bin/ovs-vsctl --no-wait set Open_vSwitch . {}",
        keys.join(" "),
        entries.join(" ")
    )
}
