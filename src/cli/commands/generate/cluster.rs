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
        let groups = reader.api_groups().await?;
        let mut known = Self::new(ClusterState::new(
            operator_settings::read(cluster, given).await?,
        ));
        known.has_whereabouts = Some(groups.contains(WHEREABOUTS_GROUP));
        cluster
            .client
            .default_namespace()
            .clone_into(&mut known.user_namespace);
        let kinds = [
            ResourceKind::NodePolicy,
            ResourceKind::Network,
            ResourceKind::IbNetwork,
        ];
        for part in Part::for_kinds(&BTreeSet::from(kinds.map(ResourceKind::as_str))) {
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
        let namespace = request
            .network_namespace
            .as_ref()
            .unwrap_or(&known.user_namespace);
        let found = reader
            .get::<IgnoredAny>(&Collection::of::<Namespace>(None), namespace)
            .await;
        known.lacks_namespace = matches!(found, Readable::Read(None));
        let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(namespace));
        known.nad = reader.get(&nads, &request.name()).await;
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
