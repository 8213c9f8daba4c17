//! The CNI configuration of a network: from the spec to the text of `spec.config`.
//!
//! The order of keys and the layout are those of the upstream operator. Texts of users become
//! checked JSON or encoded strings, so that none of them can add a key.

use serde_json::{Map, Value};

use super::json::{self, ObjectText};
use crate::{
    api::{OVSNetworkSpec, SriovIBNetworkSpec, SriovNetworkSpec, ovs_network::Trunk},
    base::{
        field_error::FieldError,
        text::{non_empty, quote},
    },
    rules::node::{cni, whereabouts},
};

const CNI_VERSION: &str = "1.0.0";

/// The spec of any kind of network.
pub(crate) trait NetworkSpec {
    /// Returns the fields that all kinds have.
    fn common(&self) -> CommonFields<'_>;

    /// Returns the CNI configuration for a network with this name.
    ///
    /// # Errors
    /// Every error of the fields that become a part of the configuration.
    fn config(&self, name: &str) -> Result<String, Vec<FieldError>>;

    /// Returns a warning for each field that the CNI plugin ignores.
    fn warnings(&self) -> Vec<String> {
        json_warnings(&self.common())
    }
}

/// The fields that all kinds of networks have. An empty text counts as absent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CommonFields<'a> {
    /// The name of the resource, without its prefix. It can be empty.
    pub(crate) resource_name: &'a str,
    /// The namespace that the network is for, if the user set one.
    pub(crate) network_namespace: Option<&'a str>,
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
        let json = JsonFields::parse(&self.common(), |_| cni::sriov_errors(self))?;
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
        let json = JsonFields::parse(&self.common(), |ipam| {
            cni::infiniband_error(ipam).into_iter().collect()
        })?;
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
        let json = JsonFields::parse(&self.common(), |_| {
            let mut errors = cni::ovs_errors(self);
            // The schema has no minimum.
            if let Some(mtu) = self.mtu.filter(|mtu| *mtu < 0) {
                errors.push(FieldError::invalid("spec.mtu", mtu, "must not be negative"));
            }
            errors
        })?;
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

    fn warnings(&self) -> Vec<String> {
        let mut warnings = cni::ovs_warnings(self);
        warnings.extend(json_warnings(&self.common()));
        warnings
    }
}

fn json_warnings(fields: &CommonFields<'_>) -> Vec<String> {
    let ipam = fields
        .ipam
        .and_then(|text| json::object("spec.ipam", text).ok());
    let mut warnings = Vec::from_iter(ipam.as_ref().and_then(cni::ipam_warning));
    warnings.extend(ipam.as_ref().and_then(whereabouts::gateway_warning));
    // The upstream operator removes all white space from `ipam`, also inside a text.
    let texts = [
        ("spec.ipam", fields.ipam, true),
        ("spec.capabilities", fields.capabilities, false),
        ("spec.metaPlugins", fields.meta_plugins, false),
    ];
    for (field, text, is_inside_wrong) in texts {
        if let Some(pasted) = text.and_then(|text| json::find_blank(text, is_inside_wrong)) {
            warnings.push(format!(
                "{field}: the text {} contains white space or an invisible character, which the \
                 CNI plugin gets unchanged",
                quote(&pasted)
            ));
        }
    }
    warnings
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
    /// Checks the fields. `plugin_errors` gets the members of `ipam`, and returns the errors that
    /// only one CNI plugin finds.
    fn parse(
        fields: &CommonFields<'a>,
        plugin_errors: impl FnOnce(&Map<String, Value>) -> Vec<FieldError>,
    ) -> Result<Self, Vec<FieldError>> {
        let texts = Self {
            ipam: non_blank(fields.ipam).unwrap_or("{}"),
            capabilities: non_blank(fields.capabilities),
            meta_plugins: non_blank(fields.meta_plugins),
        };
        let mut errors = Vec::new();
        let ipam = json::object("spec.ipam", texts.ipam).unwrap_or_else(|error| {
            errors.push(error);
            Map::new()
        });
        errors.extend(cni::ipam_error(&ipam));
        if let Some(text) = texts.capabilities {
            let capabilities = json::object("spec.capabilities", text);
            errors.extend(capabilities.map_or_else(Some, |it| cni::capabilities_error(&it)));
        }
        if let Some(text) = texts.meta_plugins {
            errors.extend(json::plugins("spec.metaPlugins", text).err());
        }
        errors.extend(plugin_errors(&ipam));
        if errors.is_empty() {
            Ok(texts)
        } else {
            Err(errors)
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
                "the configuration of the NetworkAttachmentDefinition is longer than {limit} KiB: \
                 shorten ipam, capabilities or metaPlugins"
            );
            vec![FieldError::invalid("spec", None::<()>, detail)]
        })
    }
}

/// Returns the text of a field, unless it is blank.
fn non_blank(text: Option<&str>) -> Option<&str> {
    text.filter(|text| !text.chars().all(json::is_blank))
}

#[cfg(test)]
mod tests;
