//! The cluster for which the objects are generated.

use std::collections::{BTreeSet, HashMap};

use anyhow::{Result, bail};
use serde_json::Value;

use super::hosts::HostNetwork;
use crate::{
    cli::{
        output::print_to_stderr,
        snapshot::{
            client::ConnectedCluster,
            cluster_state::ClusterState,
            live::{Snapshot, WHEREABOUTS_GROUP, api_groups},
            operator_settings,
            part::Part,
            readable::Readable,
            reader::required,
        },
    },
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
        }
    }

    pub(super) async fn read(cluster: &ConnectedCluster, given: &GivenSettings) -> Result<Self> {
        let groups = api_groups(cluster).await?;
        if !groups.contains(crate::api::GROUP) {
            bail!("the CRDs of the operator are missing. Install the operator, or use --offline");
        }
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
        let snapshot = Snapshot::read(cluster, &[]).await;
        for part in Part::for_kinds(&BTreeSet::from(kinds.map(ResourceKind::as_str))) {
            let listed = snapshot
                .for_each(&[part], |object| known.insert(&object))
                .await;
            match Readable::with_right(&snapshot.right(part), listed) {
                Readable::Unreadable { unreadable, .. } if matches!(part, Part::Everywhere(_)) => {
                    print_to_stderr(format_args!(
                        "warning: other networks were not compared: {unreadable}"
                    ));
                }
                listed => required(listed)?,
            }
        }
        Ok(known)
    }

    pub(super) fn insert(&mut self, object: &Value) {
        self.state.insert(object);
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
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
