//! The cluster for which the objects are generated.

use std::collections::{BTreeSet, HashMap};

use anyhow::Result;
use k8s_openapi::api::core::v1::Namespace;
use serde::de::IgnoredAny;
use serde_json::Value;

use super::{hosts::HostNetwork, request::NetworkRequest};
use crate::{
    base::object::ObjectTexts as _,
    cli::{
        input::cluster::{ConnectedCluster, FactReader, Part, Readable, operator_settings},
        output::print_warning,
        preview::{source::live::WHEREABOUTS_GROUP, state::ClusterState},
    },
    k8s::{apply::Kind, collection::Collection},
    rules::validate::ResourceKind,
    settings::{GivenSettings, Settings},
};

pub(super) struct KnownCluster {
    pub(super) state: ClusterState,
    /// The own networks of the nodes, by node.
    pub(super) hosts: HashMap<String, HostNetwork>,
    /// `None` without a cluster.
    pub(super) has_whereabouts: Option<bool>,
    /// The namespace of the context.
    pub(super) user_namespace: String,
    /// True if the namespace of the network is known to be missing.
    pub(super) lacks_namespace: bool,
    /// The NetworkAttachmentDefinition with the name of the network.
    pub(super) nad: Readable<Option<Value>>,
}

impl KnownCluster {
    /// Returns a cluster of which only the settings of the operator are known.
    pub(super) fn unknown(settings: Settings) -> Self {
        Self::new(ClusterState::unknown(settings, &[]))
    }

    pub(super) fn new(state: ClusterState) -> Self {
        Self {
            state,
            hosts: HashMap::new(),
            has_whereabouts: None,
            user_namespace: "default".to_owned(),
            lacks_namespace: false,
            nad: Readable::Read(None),
        }
    }

    pub(super) async fn read(
        cluster: &ConnectedCluster,
        given: &GivenSettings,
        request: &NetworkRequest,
    ) -> Result<Self> {
        let reader = FactReader::new(cluster);
        let kinds = [
            ResourceKind::NodePolicy,
            ResourceKind::Network,
            ResourceKind::IbNetwork,
        ];
        let parts = Part::for_kinds(&BTreeSet::from(kinds.map(ResourceKind::as_str)));
        let user_namespace = cluster.client.default_namespace();
        let namespace = request
            .network_namespace
            .as_deref()
            .unwrap_or(user_namespace);
        let namespaces = Collection::of::<Namespace>(None);
        let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(namespace));
        let name = request.name();
        let (groups, settings, (), found, nad) = tokio::join!(
            reader.api_groups(),
            operator_settings::read(cluster, given),
            reader.read_ahead(&parts),
            reader.get::<IgnoredAny>(&namespaces, namespace),
            reader.get(&nads, &name),
        );
        let mut known = Self {
            has_whereabouts: Some(groups?.contains(WHEREABOUTS_GROUP)),
            user_namespace: user_namespace.to_owned(),
            lacks_namespace: matches!(found, Readable::Read(None)),
            nad,
            ..Self::new(ClusterState::new(settings?))
        };
        for part in parts {
            let mut listed = reader.for_each_of(&[part], |it| known.insert(&it)).await;
            if let (Part::Everywhere(kind), Some(reason)) = (part, listed.reason()) {
                print_warning(format_args!("other networks were not compared: {reason}"));
                if request.name.is_some() {
                    continue;
                }
                // A network with the default name must be found, or the objects would replace it.
                listed = reader
                    .for_each_of(&[Part::Own(kind)], |it| known.insert(&it))
                    .await;
            }
            listed.required()?;
        }
        Ok(known)
    }

    pub(super) fn insert(&mut self, object: &Value) {
        self.state.insert(object);
        let name = object.name();
        match object["kind"].as_str() {
            Some("Node") => self
                .hosts
                .entry(name.to_owned())
                .or_default()
                .add_node(object),
            Some("SriovNetworkNodeState") => self
                .hosts
                .entry(name.to_owned())
                .or_default()
                .add_state(object),
            _ => {}
        }
    }
}
