//! The errors that Multus and the CNI plugins return when they add or remove a network. The kubelet
//! quotes them in the Events of the pod.

mod table;
#[cfg(test)]
mod tests;

use self::table::SANDBOX_ERRORS;
pub(crate) use self::table::{ErrorPlace, SandboxError};
use crate::base::names::MAX_SUBDOMAIN;

/// The reason of the Event about networks that were not added.
pub(crate) const ADD_FAILED: &str = "FailedCreatePodSandBox";
/// The reason of the Event about a pod that was not stopped, for example because of its networks.
pub(crate) const STOP_FAILED: &str = "FailedKillPod";
/// The reason of the Event about a node without a CNI configuration.
pub(crate) const NOT_READY: &str = "NetworkNotReady";

/// The cause of a failed sandbox.
pub(crate) struct Diagnosis {
    /// The cause and the remedy, without a final period.
    pub(crate) advice: String,
    pub(crate) known: Option<&'static SandboxError>,
    pub(crate) is_cluster_network: bool,
}

/// Explains the message of an Event. `is_selected` knows the names of the pod's networks, and those
/// in their configurations.
pub(crate) fn diagnose(message: &str, is_selected: impl Fn(&str) -> bool) -> Diagnosis {
    let of_cluster = cluster_network_advice(message, is_selected);
    let known = find(message).filter(|_| of_cluster.is_none());
    Diagnosis {
        is_cluster_network: of_cluster.is_some(),
        advice: of_cluster
            .or(known.map(SandboxError::advice))
            .unwrap_or_else(|| {
                let author = author(message);
                format!(
                    "The error is from {author}, so look it up in the documentation of that program"
                )
            }),
        known,
    }
}

/// Returns the known error that the message of an Event contains.
fn find(message: &str) -> Option<&'static SandboxError> {
    SANDBOX_ERRORS
        .iter()
        .find(|known| known.texts.iter().any(|text| message.contains(text)))
}

/// Returns the name in the CNI configuration of the network that Multus failed to add or remove.
pub(crate) fn network(message: &str) -> Option<&str> {
    name_after(message, "error adding container to network ")
        .or_else(|| name_after(message, "error invoking ConflistDel - "))
}

/// Returns the name in a CNI configuration, under which Multus reports its errors.
pub(crate) fn config_name(config: &str) -> Option<String> {
    let config: serde_json::Value = serde_json::from_str(config).ok()?;
    config["name"].as_str().map(str::to_owned)
}

/// Returns the advice for an error of the cluster network, to which no row of the table applies.
fn cluster_network_advice(message: &str, is_selected: impl Fn(&str) -> bool) -> Option<String> {
    let name = match network(message) {
        Some(name) if is_selected(name) => return None,
        Some(name) => name,
        // The runtime calls the plugin of the cluster network itself until Multus has started.
        None if message.contains("pod sandbox") && !message.contains("multus") => {
            name_after(message, "plugin type=")?
        }
        None => return None,
    };
    Some(format!(
        "The cluster network {name} has failed, and not a network that the pod selects. Check the \
         pod of the cluster network on the node. After a reboot, this error can pass by itself"
    ))
}

/// Names the innermost program that a message shows, which has written the error.
fn author(message: &str) -> String {
    if let Some(ipam) = name_after(message, "IPAM plugin type ") {
        return format!("the IPAM plugin {ipam}");
    }
    if message.contains("error at storage engine") {
        return "the IPAM plugin whereabouts".to_owned();
    }
    // libcni names a plugin only if its configuration is a list.
    let plugin = name_after(message, "plugin type=")
        .filter(|name| !name.starts_with("multus"))
        .or_else(|| name_after(message, "error invoking DelegateDel - "))
        .or_else(|| message.contains("SRI-OV CNI").then_some("ib-sriov"))
        .or_else(|| message.contains("SRIOV-CNI").then_some("sriov"));
    match (plugin, network(message)) {
        (Some(plugin), _) => format!("the CNI plugin {plugin}"),
        (None, Some(network)) => format!("the CNI plugin of the network {network}"),
        (None, None) if message.contains("multus") || message.contains("Multus") => {
            "Multus".to_owned()
        }
        (None, None) => "the container runtime".to_owned(),
    }
}

/// Returns the name after the last `marker`. Each program that quotes the error escapes the quotes
/// around the name once more.
fn name_after<'a>(message: &'a str, marker: &str) -> Option<&'a str> {
    let (_, rest) = message.rsplit_once(marker)?;
    let is_end = |it: char| !it.is_ascii_alphanumeric() && !matches!(it, '-' | '_' | '.');
    let name = rest.trim_start_matches(['\\', '"']).split(is_end).next()?;
    (1..=MAX_SUBDOMAIN).contains(&name.len()).then_some(name)
}
