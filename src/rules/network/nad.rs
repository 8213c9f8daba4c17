//! The `NetworkAttachmentDefinition` that a network needs.

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::{NetworkKind, NetworkRef, NetworkSpec, PassedMetadata};
use crate::{
    api::{
        API_VERSION, OVSNetworkSpec, SriovIBNetworkSpec, SriovNetworkSpec,
        annotations::{OWNER_ANNOTATION, RESOURCE_ANNOTATION},
    },
    base::{
        field_error::{FieldError, decode_spec},
        fingerprint::fingerprint,
        json_scan::{MAX_VALUES, has_more_values},
        names::{check_dns_label, check_network_resource_name},
    },
    settings::Settings,
};

/// The settings that apply to all networks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NetworkSettings {
    /// The operator's namespace: only networks in it can be for other namespaces.
    pub(crate) operator_namespace: String,
    /// Networks outside the operator's namespace have an effect.
    pub(crate) in_all_namespaces: bool,
    /// The prefix of resource names.
    pub(crate) resource_prefix: String,
    /// The annotations of a `NetworkAttachmentDefinition` that name resources for the injector.
    pub(crate) resource_name_keys: Vec<String>,
}

impl NetworkSettings {
    /// Returns the settings of an operator in `operator_namespace`.
    pub(crate) fn new(settings: &Settings, operator_namespace: &str) -> Self {
        Self {
            operator_namespace: operator_namespace.to_owned(),
            in_all_namespaces: settings.components.networks_in_all_namespaces,
            resource_prefix: settings.components.resource_prefix.clone(),
            resource_name_keys: settings.admission.injector.resource_name_keys.clone(),
        }
    }
}

/// The `NetworkAttachmentDefinition` that a network needs. It has the name of the network.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct WantedNad {
    pub network: NetworkRef,
    /// The namespace of the `NetworkAttachmentDefinition`.
    pub namespace: String,
    /// Prefix and name of the resource, if the network names one.
    pub resource: Option<String>,
    /// The CNI configuration, as JSON.
    pub config: String,
    /// The uid of the network, if both are in one namespace, because an owner has to be in the
    /// namespace of its objects.
    pub(crate) owner_uid: Option<String>,
    /// The labels and annotations that are copied from the network.
    pub metadata: PassedMetadata,
}

impl WantedNad {
    /// Derives the `NetworkAttachmentDefinition` from the spec of a network. `spec` is null if the
    /// network has none, and `uid` is `None` if the network is not stored.
    ///
    /// # Errors
    /// Every error of the spec.
    pub(crate) fn new(
        network: &NetworkRef,
        uid: Option<&str>,
        spec: &Value,
        settings: &NetworkSettings,
    ) -> Result<Self, Vec<FieldError>> {
        let own = &settings.operator_namespace;
        if !settings.in_all_namespaces && network.namespace != *own {
            let detail = format!(
                "must be {own:?}, because NETWORKS_IN_ALL_NAMESPACES of the operator is false"
            );
            return Err(vec![FieldError::invalid(
                "metadata.namespace",
                &network.namespace,
                detail,
            )]);
        }
        match network.kind {
            NetworkKind::Sriov => Self::decode::<SriovNetworkSpec>(network, uid, spec, settings),
            NetworkKind::Ib => Self::decode::<SriovIBNetworkSpec>(network, uid, spec, settings),
            NetworkKind::Ovs => Self::decode::<OVSNetworkSpec>(network, uid, spec, settings),
        }
    }

    fn decode<S: NetworkSpec + DeserializeOwned + Default>(
        network: &NetworkRef,
        uid: Option<&str>,
        spec: &Value,
        settings: &NetworkSettings,
    ) -> Result<Self, Vec<FieldError>> {
        let spec: S = if spec.is_null() {
            S::default()
        } else {
            decode_spec(spec).map_err(|error| vec![error])?
        };
        let config = check_spec(network, &spec, &settings.operator_namespace)?;
        let fields = spec.common();
        let namespace = fields.network_namespace.unwrap_or(&network.namespace);
        let resource = Some(fields.resource_name).filter(|name| !name.is_empty());
        Ok(Self {
            network: network.clone(),
            namespace: namespace.to_owned(),
            resource: resource.map(|name| format!("{}/{name}", settings.resource_prefix)),
            config,
            owner_uid: if namespace == network.namespace {
                uid.map(str::to_owned)
            } else {
                None
            },
            metadata: PassedMetadata::default(),
        })
    }

    /// Adds the labels and annotations of the network. Drops annotations that name a resource,
    /// because they would give pods devices of other networks.
    #[must_use]
    pub(crate) fn with_metadata(
        mut self,
        metadata: PassedMetadata,
        settings: &NetworkSettings,
    ) -> Self {
        self.metadata = metadata;
        for key in &settings.resource_name_keys {
            self.metadata.annotations.remove(key);
        }
        self
    }

    /// Returns the object, with only the fields that the operator owns.
    pub(crate) fn object(&self) -> Value {
        let mut annotations = json!(self.metadata.annotations);
        annotations[OWNER_ANNOTATION] = self.network.to_string().into();
        if let Some(resource) = &self.resource {
            annotations[RESOURCE_ANNOTATION] = resource.as_str().into();
        }
        let mut metadata = json!({
            "name": self.network.name,
            "namespace": self.namespace,
            "annotations": annotations,
        });
        if !self.metadata.labels.is_empty() {
            metadata["labels"] = json!(self.metadata.labels);
        }
        if let Some(uid) = &self.owner_uid {
            metadata["ownerReferences"] = json!([{
                "apiVersion": API_VERSION,
                "kind": self.network.kind.as_str(),
                "name": self.network.name,
                "uid": uid,
            }]);
        }
        json!({
            "apiVersion": "k8s.cni.cncf.io/v1",
            "kind": "NetworkAttachmentDefinition",
            "metadata": metadata,
            "spec": { "config": self.config },
        })
    }
}

/// Returns the fingerprint of a CNI configuration. It is the same for the same JSON in another
/// layout.
pub(crate) fn config_fingerprint(config: &str) -> u64 {
    if has_more_values(config, MAX_VALUES) {
        return fingerprint(config);
    }
    match serde_json::from_str::<Value>(config) {
        Ok(json) => fingerprint(json),
        Err(_) => fingerprint(config),
    }
}

/// Returns the CNI configuration of a network, if its spec is valid.
///
/// # Errors
/// Every error of the spec.
pub(crate) fn check_spec(
    network: &NetworkRef,
    spec: &impl NetworkSpec,
    operator_namespace: &str,
) -> Result<String, Vec<FieldError>> {
    let mut errors = Vec::new();
    let fields = spec.common();
    if let Some(target) = fields.network_namespace {
        let field = "spec.networkNamespace";
        if network.namespace != operator_namespace {
            let detail = format!(
                "networkNamespace cannot be set outside namespace {operator_namespace:?}; other \
                 networks are for their own namespace"
            );
            errors.push(FieldError::forbidden(field, detail));
        } else if let Err(detail) = check_dns_label(target) {
            errors.push(FieldError::invalid(field, target, detail));
        }
    }
    if let Err(detail) = check_network_resource_name(fields.resource_name) {
        errors.push(FieldError::invalid(
            "spec.resourceName",
            fields.resource_name,
            detail,
        ));
    }
    match spec.config(&network.name) {
        Ok(config) if errors.is_empty() => Ok(config),
        config => {
            errors.extend(config.err().into_iter().flatten());
            Err(errors)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fingerprint_stands_for_the_json_and_not_for_its_layout() {
        let same = config_fingerprint(r#"{"a": [1, "x"], "b": {}}"#);
        assert_eq!(config_fingerprint(r#"{"b":{},"a":[1,"x"]}"#), same);
        for other in [
            r#"{"b":{},"a":[1,"y"]}"#,
            r#"{"b":{},"a":["x",1]}"#,
            r#"{"a": [1, "x"], "b": {}"#,
            "",
        ] {
            assert_ne!(config_fingerprint(other), same, "{other}");
        }
    }
}
