//! The caches of the kinds that the operator deploys. The applier and all other readers share them,
//! so that they see the same version of an object.

use std::sync::Arc;

use k8s_openapi::{
    api::{
        apps::v1::DaemonSet,
        core::v1::{ConfigMap, Service},
    },
    apimachinery::pkg::apis::meta::v1::ObjectMeta,
};
use kube::api::DynamicObject;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{
    Kind,
    ownership::{applied_entry, is_managed},
    webhook_configuration::LiveWebhookConfiguration,
};
use crate::{
    api::{MANAGED_BY, MANAGED_BY_LABEL},
    base::fingerprint::fingerprint,
    k8s::{
        cache::{Cache, from_json},
        collection::Collection,
        reflectors::Reflectors,
    },
};

/// An object of a kind that the operator deploys. It can belong to others.
#[derive(Debug)]
pub(crate) struct LiveObject {
    pub(super) metadata: AppliedMetadata,
    /// The operator manages the object, or the upstream operator did.
    pub(crate) is_managed: bool,
    content: Option<LiveContent>,
}

/// The content of an object, for the kinds whose content has a reader.
#[derive(Debug)]
enum LiveContent {
    ConfigMap(Box<ConfigMap>),
    DaemonSet(Box<DaemonSet>),
    Service(Box<Service>),
    /// A configuration, and its webhooks as JSON.
    WebhookConfiguration(Arc<LiveWebhookConfiguration>, Value),
}

impl LiveObject {
    /// Returns the cache of all objects of a kind in the namespace.
    pub(crate) fn watch_all(
        reflectors: &Reflectors,
        kind: &'static Kind,
        namespace: &str,
    ) -> Cache<Self> {
        Self::watch(reflectors, kind, Collection::new(kind.path(namespace)))
    }

    /// Returns the cache of one object.
    pub(crate) fn watch_named(
        reflectors: &Reflectors,
        kind: &'static Kind,
        namespace: &str,
        name: &str,
    ) -> Cache<Self> {
        Self::watch(
            reflectors,
            kind,
            Collection::new(kind.path(namespace)).named(name),
        )
    }

    /// Returns the cache of the objects that have the label of the operator.
    pub(super) fn watch_labeled(
        reflectors: &Reflectors,
        kind: &'static Kind,
        namespace: &str,
    ) -> Cache<Self> {
        let all = Collection::new(kind.path(namespace));
        Self::watch(
            reflectors,
            kind,
            all.with_label(MANAGED_BY_LABEL, MANAGED_BY),
        )
    }

    fn watch(reflectors: &Reflectors, kind: &'static Kind, collection: Collection) -> Cache<Self> {
        let collection = match *kind {
            Kind::DAEMON_SET
            | Kind::SERVICE
            | Kind::MUTATING_WEBHOOK_CONFIGURATION
            | Kind::VALIDATING_WEBHOOK_CONFIGURATION => collection,
            Kind::CONFIG_MAP => collection.required(),
            _ => collection.metadata_only(),
        };
        reflectors.cache_with(collection, |text| Self::decode(kind, text))
    }

    pub(super) fn decode(kind: &Kind, text: &str) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct MetadataOnly {
            metadata: ObjectMeta,
        }
        // The metadata can be large, so it is dropped before the content is decoded.
        let (metadata, is_managed) = from_json(text).map(|MetadataOnly { metadata }| {
            (AppliedMetadata::from(&metadata), is_managed(&metadata))
        })?;
        // An error in the content must not hide the object from the applier, which would repair it
        // without end.
        let content = match *kind {
            Kind::CONFIG_MAP => from_json(text).ok().map(|mut map: Box<ConfigMap>| {
                // These entries repeat each key of the data.
                map.metadata.managed_fields = None;
                LiveContent::ConfigMap(map)
            }),
            Kind::DAEMON_SET => from_json(text).ok().map(LiveContent::DaemonSet),
            Kind::SERVICE => from_json(text).ok().map(LiveContent::Service),
            Kind::MUTATING_WEBHOOK_CONFIGURATION | Kind::VALIDATING_WEBHOOK_CONFIGURATION => {
                let object: DynamicObject = from_json(text)?;
                let webhooks = object.data["webhooks"].clone();
                Some(LiveContent::WebhookConfiguration(
                    Arc::new(object.into()),
                    webhooks,
                ))
            }
            _ => None,
        };
        Ok(Self {
            metadata,
            is_managed,
            content,
        })
    }

    pub(crate) fn as_config_map(&self) -> Option<&ConfigMap> {
        match &self.content {
            Some(LiveContent::ConfigMap(config_map)) => Some(config_map),
            _ => None,
        }
    }

    pub(crate) fn as_daemon_set(&self) -> Option<&DaemonSet> {
        match &self.content {
            Some(LiveContent::DaemonSet(daemon_set)) => Some(daemon_set),
            _ => None,
        }
    }

    pub(crate) fn as_service(&self) -> Option<&Service> {
        match &self.content {
            Some(LiveContent::Service(service)) => Some(service),
            _ => None,
        }
    }

    pub(crate) fn as_webhook_configuration(&self) -> Option<&Arc<LiveWebhookConfiguration>> {
        match &self.content {
            Some(LiveContent::WebhookConfiguration(configuration, _)) => Some(configuration),
            _ => None,
        }
    }

    /// Returns the webhooks of a webhook configuration, or null.
    pub(crate) fn webhooks(&self) -> &Value {
        match &self.content {
            Some(LiveContent::WebhookConfiguration(_, webhooks)) => webhooks,
            _ => &Value::Null,
        }
    }
}

/// The part of an object that shows if somebody has changed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct AppliedMetadata {
    pub(super) uid: Option<String>,
    /// The fingerprint of the fields and the time of the operator's last apply. The time also
    /// changes if another process applies other values with the same field manager.
    pub(super) entry: Option<u64>,
    /// The fields of this apply that the operator still owns.
    pub(super) fields: Value,
    /// The fingerprint of everything that can decide about the owner of the object. The status is
    /// not a part of it.
    pub(super) owner: u64,
}

impl From<&ObjectMeta> for AppliedMetadata {
    fn from(metadata: &ObjectMeta) -> Self {
        let entry = applied_entry(metadata);
        let managers: Vec<_> = metadata
            .managed_fields
            .iter()
            .flatten()
            .filter(|entry| entry.subresource.is_none())
            .map(|entry| &entry.manager)
            .collect();
        Self {
            uid: metadata.uid.clone(),
            entry: entry.map(|entry| fingerprint(json!([entry.fields_v1, entry.time]))),
            fields: json!(entry.map(|entry| &entry.fields_v1)),
            owner: fingerprint(json!([
                metadata.generation,
                metadata.labels,
                metadata.annotations,
                metadata.owner_references,
                managers,
            ])),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Edit = fn(&mut Value);

    fn metadata(change: impl FnOnce(&mut Value)) -> AppliedMetadata {
        let mut object = json!({"metadata": {"generation": 1, "labels": {"a": "b"}, "managedFields": [
            {"manager": "kubectl", "operation": "Update", "time": "2026-01-01T00:00:00Z"},
            {"manager": "sriov-operator", "operation": "Apply", "time": "2026-01-01T00:00:00Z", "fieldsV1": {"f:a": {}}},
        ]}});
        change(&mut object["metadata"]);
        LiveObject::decode(&Kind::MACHINE_CONFIG, &object.to_string())
            .unwrap()
            .metadata
    }

    #[test]
    fn a_change_of_the_operators_entry_or_of_the_owner_is_visible_and_others_are_not() {
        let before = metadata(|_| {});
        let status = metadata(|metadata| {
            metadata["resourceVersion"] = "2".into();
            metadata["managedFields"][0]["time"] = "2026-01-01T00:00:09Z".into();
            let entry =
                json!({"manager": "controller", "operation": "Update", "subresource": "status"});
            metadata["managedFields"]
                .as_array_mut()
                .unwrap()
                .push(entry);
        });
        assert_eq!(status, before);
        let of_entry: [Edit; 3] = [
            |metadata| metadata["managedFields"][1]["fieldsV1"] = json!({}),
            |metadata| metadata["managedFields"][1]["time"] = "2026-01-01T00:00:07Z".into(),
            |metadata| metadata["managedFields"][1]["operation"] = "Update".into(),
        ];
        for edit in of_entry {
            let after = metadata(edit);
            assert_ne!(after.entry, before.entry);
            assert_eq!(after.owner, before.owner);
        }
        let of_owner: [Edit; 4] = [
            |metadata| metadata["generation"] = 2.into(),
            |metadata| metadata["labels"] = json!({"a": "c"}),
            |metadata| {
                metadata["ownerReferences"] =
                    json!([{"apiVersion": "v1", "kind": "K", "name": "n", "uid": "x"}]);
            },
            |metadata| metadata["managedFields"][0]["manager"] = "helm".into(),
        ];
        for edit in of_owner {
            let after = metadata(edit);
            assert_eq!(after.entry, before.entry);
            assert_ne!(after.owner, before.owner);
        }
    }

    #[test]
    fn a_machine_config_of_either_operator_is_managed() {
        for (metadata, is_managed) in [
            (
                json!({"labels": {"app.kubernetes.io/managed-by": "sriov-operator"}}),
                true,
            ),
            (
                json!({"labels": {"app.kubernetes.io/managed-by": "helm"}}),
                false,
            ),
            (
                json!({"managedFields": [{"manager": "kubectl"}, {"manager": "sriov-network-operator"}]}),
                true,
            ),
            (
                json!({"managedFields": [{"manager": "sriov-operator"}]}),
                true,
            ),
            (json!({"managedFields": [{"manager": "kubectl"}]}), false),
            (
                json!({"managedFields": [{"manager": "sriov-operator", "subresource": "status"}]}),
                false,
            ),
        ] {
            let text = json!({ "metadata": metadata }).to_string();
            let config = LiveObject::decode(&Kind::MACHINE_CONFIG, &text).unwrap();
            assert_eq!(config.is_managed, is_managed, "{metadata}");
        }
    }
}
