//! The NICs that the stand-in for the config daemon configures. `interfaces` is always the list in
//! the spec of a node state.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::kinds::text;

const MELLANOX: &str = "15b3";

/// Returns the items of a list that can be missing.
pub(super) fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn num_vfs(interface: &Value) -> i64 {
    interface["numVfs"].as_i64().unwrap_or_default()
}

pub(super) fn count_vfs(interfaces: &[Value]) -> i64 {
    interfaces.iter().map(num_vfs).sum()
}

/// Returns the settings of a NIC, which are null if no policy selects it.
fn settings_of<'a>(nic: &Value, interfaces: &'a [Value]) -> &'a Value {
    let found = interfaces
        .iter()
        .find(|it| it["pciAddress"] == nic["pciAddress"]);
    found.unwrap_or(&Value::Null)
}

fn is_vfio(interface: &Value) -> bool {
    interface["vfGroups"][0]["deviceType"] == "vfio-pci"
}

/// Returns true if new interfaces change a NIC that has VFs.
pub(super) fn changes_vfs(applied: &[Value], wanted: &[Value]) -> bool {
    applied.iter().filter(|old| num_vfs(old) > 0).any(|old| {
        let new = settings_of(old, wanted);
        let is_switchdev = |it: &Value| it["eSwitchMode"] == "switchdev";
        num_vfs(new) != num_vfs(old)
            || new["mtu"].as_i64() > old["mtu"].as_i64()
            || is_switchdev(new) != is_switchdev(old)
            || is_vfio(new) != is_vfio(old)
    })
}

/// Returns the NICs of a status with these settings. A node without NICs gets one.
pub(super) fn reported(nics: &Value, interfaces: &[Value]) -> Vec<Value> {
    let mut nics = items(nics).to_vec();
    if nics.is_empty() {
        nics.push(json!({
            "name": "ens1f0", "pciAddress": "0000:18:00.0", "vendor": "8086", "deviceID": "158b",
            "totalvfs": 64, "mtu": 1500, "linkType": "ETH",
        }));
    }
    for nic in &mut nics {
        let settings = settings_of(nic, interfaces);
        let count = num_vfs(settings);
        json_patch::merge(
            nic,
            &json!({ "numVfs": count, "eSwitchMode": settings["eSwitchMode"] }),
        );
        // To keep the node states small, the report lists only VFs with `vfio-pci`.
        if is_vfio(settings) {
            let vf = |id| json!({ "vfID": id, "pciAddress": format!("0000:18:02.{id}"), "driver": "vfio-pci" });
            nic["Vfs"] = (0..count).map(vf).collect();
        } else if nic["Vfs"][0]["driver"] == "vfio-pci" {
            json_patch::merge(nic, &json!({ "Vfs": null }));
        }
        if let Some(mtu) = settings.get("mtu") {
            nic["mtu"] = mtu.clone();
        }
        if let Some(link_type) = settings["linkType"].as_str() {
            nic["linkType"] = link_type.to_uppercase().into();
        }
        // The config daemon writes the number into the firmware.
        if nic["vendor"] == MELLANOX && count > 0 {
            nic["totalvfs"] = count.into();
        }
    }
    nics
}

/// Returns the number of VFs of each resource.
pub(super) fn resources(interfaces: &[Value]) -> Result<BTreeMap<String, i64>> {
    let mut counts = BTreeMap::new();
    for group in interfaces.iter().flat_map(|it| items(&it["vfGroups"])) {
        let range = text(group, "/vfRange").split_once('-');
        let (first, last) = range.with_context(|| format!("{group} has no range"))?;
        let count = counts
            .entry(text(group, "/resourceName").to_owned())
            .or_default();
        *count += last.parse::<i64>()? - first.parse::<i64>()? + 1;
    }
    Ok(counts)
}
