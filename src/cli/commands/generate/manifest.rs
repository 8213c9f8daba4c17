//! Writes the objects as YAML with comments.

use minijinja::{Error, Value as Variable, value::Serde};
use serde_json::{Value, json};

use super::{
    addresses::Ipam,
    cluster::KnownCluster,
    request::{IpamPlugin, NetworkRequest},
    targets::Targets,
    vfs::{NicChoice, VfDevice, VfSettings},
};
use crate::{
    api::API_VERSION, base::text::escape_control, cli::output::templates,
    rules::node::cni::RdmaMove,
};

/// The words that YAML 1.1, or a parser of numbers, does not read as text.
const KEYWORDS: [&str; 12] = [
    "y", "n", "yes", "no", "on", "off", "true", "false", "null", "inf", "infinity", "nan",
];

pub(super) fn write(
    request: &NetworkRequest,
    known: &KnownCluster,
    targets: &Targets<'_>,
    vfs: &VfSettings,
    ipam: Option<&Ipam>,
) -> Result<String, Error> {
    let name = request.name();
    let resource = request.resource();
    let policies: Vec<Value> = targets
        .policies
        .iter()
        .map(|it| json!({"name": it.name, "selector": it.selector}))
        .collect();
    let nics = match &vfs.nics {
        NicChoice::Physical {
            pf_names,
            root_devices,
            is_shared,
        } => json!({
            "netFilter": null,
            "pfNames": pf_names,
            "rootDevices": root_devices,
            "isShared": is_shared,
        }),
        NicChoice::Virtual(network) => json!({
            "netFilter": network,
            "pfNames": [],
            "rootDevices": [],
            "isShared": false,
        }),
    };
    let config = ipam.map(Ipam::config);
    let variables = json!({
        "apiVersion": API_VERSION,
        "namespace": known.state.namespace,
        "networkNamespace": request.network_namespace.as_ref().unwrap_or(&known.user_namespace),
        "name": name,
        "resource": resource,
        "fullResource": format!("{}/{resource}", known.state.settings.components.resource_prefix),
        "policies": policies,
        "nics": nics,
        "numVfs": vfs.num_vfs,
        "mtu": request.mtu,
        "vlan": request.vlan,
        "isInfiniband": vfs.is_infiniband,
        "needsRdmaPlugin": vfs.rdma_move == Some(RdmaMove::MetaPlugin),
        "isSwitchdev": vfs.is_switchdev,
        "isExternal": vfs.is_external,
        "device": match vfs.device {
            VfDevice::Kernel => "kernel",
            VfDevice::Rdma => "rdma",
            VfDevice::Vfio => "vfio",
            VfDevice::ConnectxDpdk => "connectxDpdk",
        },
        "ipam": config,
        "hasWhereabouts": ipam.is_some_and(|ipam| ipam.plugin == IpamPlugin::Whereabouts),
        "repeatsAddresses": ipam.is_some_and(|ipam| ipam.repeats),
        "nadConfig": nad_config(&name, vfs, config.as_deref()),
    });
    let mut environment = templates(false)?;
    // Each value passes through `scalar`, so that the template cannot forget one.
    environment.set_formatter(|out, _, value| {
        match value.as_str() {
            Some(text) => write!(out, "{}", scalar(text))?,
            None => write!(out, "{value}")?,
        }
        Ok(())
    });
    environment.render_str(
        include_str!("manifest.txt"),
        Variable::from(Serde(&variables)),
    )
}

/// Returns the CNI configuration of a network that no custom resource of the operator can describe.
fn nad_config(name: &str, vfs: &VfSettings, ipam: Option<&str>) -> Option<String> {
    let plugin = match (&vfs.nics, vfs.rdma_move) {
        (NicChoice::Virtual(_), _) => r#""type": "host-device""#,
        (_, Some(RdmaMove::Isolation)) => {
            r#""type": "ib-sriov", "link_state": "enable", "rdmaIsolation": true"#
        }
        _ => return None,
    };
    let name = json!(name);
    let ipam = ipam.map(|ipam| format!(r#", "ipam": {ipam}"#));
    let ipam = ipam.unwrap_or_default();
    Some(format!(
        r#"{{"cniVersion": "1.0.0", "name": {name}, {plugin}{ipam}}}"#
    ))
}

/// Returns a text as a YAML scalar on one line, with quotes unless every parser reads it as this
/// text.
pub(super) fn scalar(text: &str) -> String {
    let is_plain = text.starts_with(|it: char| it.is_ascii_alphabetic())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"_./-".contains(&byte))
        && !KEYWORDS
            .iter()
            .any(|keyword| keyword.eq_ignore_ascii_case(text));
    let is_json = text.contains('"') && text.bytes().all(|byte| matches!(byte, b' '..=b'~'));
    if is_plain {
        text.to_owned()
    } else if is_json {
        format!("'{}'", text.replace('\'', "''"))
    } else {
        escape_control(&json!(text).to_string()).into_owned()
    }
}
