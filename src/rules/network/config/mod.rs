//! The CNI configuration of a network: from the spec to the text of `spec.config`.
//!
//! The order of keys and the layout are those of the upstream operator. Texts of users become checked JSON or encoded
//! strings, so that none of them can add a key.

use super::json::{self, ObjectText};
use crate::{
    api::{OVSNetworkSpec, SriovIBNetworkSpec, SriovNetworkSpec, ovs_network::Trunk},
    base::{field_error::FieldError, text::non_empty},
};

const CNI_VERSION: &str = "1.0.0";

/// The spec of any kind of network.
pub trait NetworkSpec {
    /// Returns the fields that all kinds have.
    fn common(&self) -> CommonFields<'_>;

    /// Returns the CNI configuration for a network with this name.
    ///
    /// # Errors
    /// Every error of the fields that become a part of the configuration.
    fn config(&self, name: &str) -> Result<String, Vec<FieldError>>;
}

/// The fields that all kinds of networks have. An empty text counts as absent.
#[derive(Clone, Copy, Debug)]
pub struct CommonFields<'a> {
    /// The name of the resource, without its prefix. It can be empty.
    pub resource_name: &'a str,
    /// The namespace that the network is for, if the user set one.
    pub network_namespace: Option<&'a str>,
    ipam: Option<&'a str>,
    capabilities: Option<&'a str>,
    meta_plugins: Option<&'a str>,
}

/// Implements `common` for a spec with the fields of all kinds.
macro_rules! common {
    () => {
        fn common(&self) -> CommonFields<'_> {
            CommonFields {
                resource_name: &self.resource_name,
                network_namespace: non_empty(self.network_namespace.as_ref()),
                ipam: non_empty(self.ipam.as_ref()),
                capabilities: non_empty(self.capabilities.as_ref()),
                meta_plugins: non_empty(self.meta_plugins.as_ref()),
            }
        }
    };
}

impl NetworkSpec for SriovNetworkSpec {
    common!();

    fn config(&self, name: &str) -> Result<String, Vec<FieldError>> {
        let json = JsonFields::parse(&self.common())?;
        let plugin = ObjectText::default()
            .value("type", "sriov")
            .value("vlan", self.vlan.unwrap_or_default())
            .value("spoofchk", non_empty(self.spoof_chk.as_ref()))
            .value("trust", non_empty(self.trust.as_ref()))
            .value("vlanQoS", self.vlan_qos.unwrap_or_default())
            .value("vlanProto", non_empty(self.vlan_proto.as_ref()))
            .value("min_tx_rate", self.min_tx_rate)
            .value("max_tx_rate", self.max_tx_rate)
            .json("capabilities", json.capabilities)
            .value("link_state", non_empty(self.link_state.as_ref()))
            .value("logLevel", non_empty(self.log_level.as_ref()))
            .value("logFile", non_empty(self.log_file.as_ref()));
        json.configuration(name, plugin)
    }
}

impl NetworkSpec for SriovIBNetworkSpec {
    common!();

    fn config(&self, name: &str) -> Result<String, Vec<FieldError>> {
        let json = JsonFields::parse(&self.common())?;
        let plugin = ObjectText::default()
            .value("type", "ib-sriov")
            .json("capabilities", json.capabilities)
            .value("link_state", non_empty(self.link_state.as_ref()));
        json.configuration(name, plugin)
    }
}

impl NetworkSpec for OVSNetworkSpec {
    common!();

    fn config(&self, name: &str) -> Result<String, Vec<FieldError>> {
        let json = JsonFields::parse(&self.common());
        // The schema has no minimum.
        let mtu = self.mtu.unwrap_or_default();
        let negative =
            (mtu < 0).then(|| FieldError::invalid("spec.mtu", mtu, "must not be negative"));
        let json = match (json, negative) {
            (Ok(json), None) => json,
            (json, negative) => {
                return Err(json.err().into_iter().flatten().chain(negative).collect());
            }
        };
        let trunk = self.trunk.as_deref().filter(|trunk| !trunk.is_empty());
        let plugin = ObjectText::default()
            .value("type", "ovs")
            .json("capabilities", json.capabilities)
            .value("bridge", non_empty(self.bridge.as_ref()))
            .value("vlan", self.vlan.filter(|vlan| *vlan != 0))
            .value("mtu", self.mtu.filter(|mtu| *mtu != 0))
            .json("trunk", trunk.map(trunk_text).as_deref())
            .value("interface_type", non_empty(self.interface_type.as_ref()));
        json.configuration(name, plugin)
    }
}

fn trunk_text(trunk: &[Trunk]) -> String {
    let text = |vlans: &Trunk| {
        ObjectText::default()
            .value("minID", vlans.min_id)
            .value("maxID", vlans.max_id)
            .value("id", vlans.id)
            .text()
    };
    let texts: Vec<String> = trunk.iter().map(text).collect();
    format!("[{}]", texts.join(","))
}

/// The fields that contain JSON.
struct JsonFields<'a> {
    ipam: &'a str,
    capabilities: Option<&'a str>,
    meta_plugins: Option<&'a str>,
}

impl<'a> JsonFields<'a> {
    fn parse(fields: &CommonFields<'a>) -> Result<Self, Vec<FieldError>> {
        let ipam = non_blank(fields.ipam).unwrap_or("{}");
        let ipam = json::object("spec.ipam", ipam);
        let capabilities = non_blank(fields.capabilities)
            .map(|text| json::object("spec.capabilities", text))
            .transpose();
        let meta_plugins = non_blank(fields.meta_plugins)
            .map(|text| json::plugins("spec.metaPlugins", text))
            .transpose();
        match (ipam, capabilities, meta_plugins) {
            (Ok(ipam), Ok(capabilities), Ok(meta_plugins)) => Ok(Self {
                ipam,
                capabilities,
                meta_plugins,
            }),
            (ipam, capabilities, meta_plugins) => {
                Err([ipam.err(), capabilities.err(), meta_plugins.err()]
                    .into_iter()
                    .flatten()
                    .collect())
            }
        }
    }

    /// Returns the whole configuration: the plugin alone, or a list that begins with the plugin.
    fn configuration(&self, name: &str, plugin: ObjectText) -> Result<String, Vec<FieldError>> {
        let plugin = plugin.json("ipam", Some(self.ipam));
        let head = ObjectText::default()
            .value("cniVersion", CNI_VERSION)
            .value("name", name);
        let config = match self.meta_plugins {
            Some(others) => head.json("plugins", Some(&format!("[{},{others}]", plugin.text()))),
            None => head.append(plugin),
        };
        json::indented(&config.text()).ok_or_else(|| {
            let limit = json::MAX_CONFIG_BYTES / 1024;
            let detail = format!(
                "the configuration of the NetworkAttachmentDefinition is longer than {limit} KiB: shorten ipam, capabilities or metaPlugins"
            );
            vec![FieldError::invalid("spec", None::<()>, detail)]
        })
    }
}

/// Returns the text of a field, unless it is blank.
fn non_blank(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.trim_ascii().is_empty())
}

#[cfg(test)]
mod tests;
