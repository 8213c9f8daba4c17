//! The cluster as the operator would find it: the live objects, with the objects of the files as if
//! they were applied.

use std::collections::BTreeMap;

use anyhow::Result;
use k8s_openapi::api::{apps::v1::DaemonSet, core::v1::ConfigMap};
use serde_json::Value;

use super::stored_fields::StoredFields;
use crate::{
    api::SriovOperatorConfig,
    base::object::ObjectTexts as _,
    cli::{
        input::{
            cluster::{ConnectedCluster, FactReader, Part, platform::read_platform},
            files::Document,
        },
        output::print_warning,
        preview::{
            api_server::{
                ApplyArgs, Checker, DeletionArgs, FileFindings, NicListEffects,
                operator_webhook::toggle_warning,
            },
            source::live,
            state::ClusterState,
        },
    },
    rules::{model::platform::Platform, validate::ResourceKind},
    settings::{ClusterType, Settings},
};

/// Kind, namespace and name of a live object.
type LiveKey = [String; 3];

/// Everything that the controllers would read.
pub(super) struct DiffCluster {
    pub(super) connected: ConnectedCluster,
    /// The state of the cluster for admission, with the objects of the files and the settings of
    /// the operator.
    pub(super) state: ClusterState,
    /// The live DaemonSet of the config daemon.
    pub(super) daemon: Option<DaemonSet>,
    /// The live ConfigMaps of the device plugin.
    pub(super) plugins: Vec<ConfigMap>,
    /// The facts about OpenShift.
    pub(super) platform: Platform,
    pub(super) stored_fields: StoredFields,
    pub(super) nic_list: NicListEffects,
    pub(super) findings: FileFindings,
    /// The live nodes, node states, `NetworkAttachmentDefinition`s, `ConfigMap`s and namespaces,
    /// without their status.
    live: BTreeMap<LiveKey, Value>,
}

impl DiffCluster {
    /// Reads the cluster, and applies the deletions and the files. Fails if the cluster would deny
    /// one of the objects.
    pub(super) async fn read(
        connected: &ConnectedCluster,
        settings: Settings,
        deletions: &DeletionArgs,
        apply: &ApplyArgs,
        documents: &[Document],
    ) -> Result<Self> {
        let (reader, plugin_volume, version) = tokio::join!(
            FactReader::keeping(connected, &[Part::ConfigDaemon, Part::PluginConfig]),
            Box::pin(live::read_plugin_volume(connected)),
            live::read_version(connected),
        );
        let mut cluster = Self {
            daemon: reader.one(Part::ConfigDaemon).await.required()?,
            plugins: reader.all(Part::PluginConfig).await.required()?,
            connected: connected.clone(),
            state: ClusterState::new(settings).expecting(documents),
            platform: Platform::default(),
            stored_fields: StoredFields::default(),
            nic_list: NicListEffects::default(),
            findings: FileFindings::default(),
            live: BTreeMap::new(),
        };
        cluster.state.plugin_volume = plugin_volume;
        // A check of pods needs all `NetworkAttachmentDefinition`s.
        let kinds = ResourceKind::ALL.map(ResourceKind::as_str);
        let mut parts = Part::for_kinds(&kinds.into_iter().chain(["Pod"]).collect());
        parts.push(Part::Namespaces);
        reader
            .for_each_of(&parts, |object| cluster.insert(object))
            .await
            .required()?;
        for reason in reader.unreadable() {
            print_warning(reason);
        }
        if cluster.state.settings.components.cluster_type == ClusterType::OpenShift {
            cluster.platform = read_platform(&reader).await?;
        }
        cluster.state.set_version(version);
        cluster.state.knows_config = true;
        deletions.apply(&mut cluster.state)?;
        let mut checker = Checker::new(cluster.state).applying(apply);
        cluster.findings = checker.accept_all(documents)?;
        cluster.findings.print_warnings();
        if let Some(warning) = toggle_warning(&checker.after_toggle) {
            print_warning(warning);
        }
        cluster.state = checker.state;
        cluster.nic_list = checker.nic_list;
        Ok(cluster)
    }

    fn insert(&mut self, object: Value) {
        let mut object = self.stored_fields.prune(object, &self.connected.namespace);
        self.state.insert(&object);
        if let Some(fields) = object.as_object_mut() {
            fields.remove("status");
        }
        let key = [object.kind(), object.namespace(), object.name()].map(str::to_owned);
        if ResourceKind::parse(object.kind()).is_none() {
            self.live.insert(key, object);
        }
    }

    /// Returns a live object. Cluster-scoped objects have an empty namespace.
    pub(super) fn live(&self, kind: &str, namespace: &str, name: &str) -> Option<&Value> {
        self.live.get(&[kind, namespace, name].map(str::to_owned))
    }

    /// Returns all live objects of a kind with their namespaces and names.
    pub(super) fn all_live<'a>(
        &'a self,
        kind: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str, &'a Value)> {
        let live = self.live.iter().filter(move |(key, _)| key[0] == kind);
        live.map(|([_, namespace, name], object)| (namespace.as_str(), name.as_str(), object))
    }

    /// Returns the config of the operator, unless it is being deleted.
    pub(super) fn config(&self) -> Option<SriovOperatorConfig> {
        let config = serde_json::from_value(self.state.stored_config()?.clone());
        let exists = |it: &SriovOperatorConfig| it.metadata.deletion_timestamp.is_none();
        config.ok().filter(exists)
    }
}
