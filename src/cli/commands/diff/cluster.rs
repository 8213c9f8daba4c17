//! The cluster as the operator would find it: the live objects, with the objects of the files as if they were applied.

use std::collections::BTreeMap;

use anyhow::Result;
use kube::Client;
use serde_json::{Value, json};

use crate::{
    api::SriovOperatorConfig,
    cli::snapshot::{
        checker::Checker,
        client::ConnectedCluster,
        cluster_state::ClusterState,
        input::Document,
        lists::{allow_unknown_kind, for_each, list},
        live::read_each,
    },
    k8s::collection::Collection,
    rules::{
        model::platform::{ApiServerConfig, Infrastructure, Platform},
        validate::ResourceKind,
    },
    settings::{ClusterType, Settings},
};

/// The uid of an object that is not in the cluster yet.
const NEW_UID: &str = "(set by the API server)";

/// Kind, namespace and name of a live object.
type LiveKey = (String, String, String);

/// Everything that the controllers would read.
pub(super) struct DiffCluster {
    pub(super) connected: ConnectedCluster,
    /// The state of the cluster for admission, with the objects of the files.
    pub(super) state: ClusterState,
    /// The facts about OpenShift.
    pub(super) platform: Platform,
    /// The live nodes, node states, `NetworkAttachmentDefinition`s, `ConfigMap`s and namespaces, without their status.
    live: BTreeMap<LiveKey, Value>,
}

impl DiffCluster {
    pub(super) async fn read(
        connected: &ConnectedCluster,
        settings: &Settings,
        documents: Vec<Document>,
    ) -> Result<Self> {
        let client = &connected.client;
        let mut cluster = Self {
            connected: connected.clone(),
            state: ClusterState::new(settings.clone()),
            platform: Platform::default(),
            live: BTreeMap::new(),
        };
        // The kind `Pod` makes `read_each` read all `NetworkAttachmentDefinition`s.
        let kinds = ResourceKind::ALL.map(ResourceKind::as_str);
        let kinds = kinds.into_iter().chain(["Pod"]).collect();
        read_each(connected, &kinds, |object| cluster.insert(object)).await?;
        let add = |mut namespace: Value| {
            namespace["kind"] = "Namespace".into();
            cluster.insert(namespace);
        };
        for_each(client, &Collection::new("/api/v1/namespaces"), add).await?;
        if settings.components.cluster_type == ClusterType::OpenShift {
            cluster.platform = read_platform(client).await?;
        }
        cluster.with_documents(documents)
    }

    fn insert(&mut self, mut object: Value) {
        self.state.insert(&object);
        if let Some(fields) = object.as_object_mut() {
            fields.remove("status");
        }
        let text = |field: &Value| field.as_str().unwrap_or_default().to_owned();
        let metadata = &object["metadata"];
        let key = (
            text(&object["kind"]),
            text(&metadata["namespace"]),
            text(&metadata["name"]),
        );
        if ResourceKind::parse(&key.0).is_none() {
            self.live.insert(key, object);
        }
    }

    /// Adds the objects of the files. Fails if admission would deny one of them.
    fn with_documents(mut self, mut documents: Vec<Document>) -> Result<Self> {
        for document in &mut documents {
            self.complete_metadata(&mut document.object);
        }
        let mut checker = Checker::new(self.state);
        checker.accept_all(&documents)?;
        self.state = checker.state;
        Ok(self)
    }

    /// Adds the stored metadata to a custom resource of a file, because `kubectl apply` keeps it.
    fn complete_metadata(&self, object: &mut Value) {
        let kind = object["kind"].as_str().unwrap_or_default();
        if ResourceKind::parse(kind).is_none() || !object["metadata"].is_object() {
            return;
        }
        if object["metadata"]["namespace"].is_null() {
            object["metadata"]["namespace"] = self.connected.namespace.as_str().into();
        }
        let stored = self.state.stored(object);
        let mut metadata =
            stored.map_or_else(|| json!({"uid": NEW_UID}), |it| it["metadata"].clone());
        // `ClusterState::insert` decides which of the stored annotations stay.
        json_patch::merge(&mut metadata, &json!({"annotations": null}));
        json_patch::merge(&mut metadata, &object["metadata"]);
        object["metadata"] = metadata;
    }

    /// Returns a live object. Cluster-scoped objects have an empty namespace.
    pub(super) fn live(&self, kind: &str, namespace: &str, name: &str) -> Option<&Value> {
        let key = (kind.to_owned(), namespace.to_owned(), name.to_owned());
        self.live.get(&key)
    }

    /// Returns all live objects of a kind with their namespaces and names.
    pub(super) fn all_live<'a>(
        &'a self,
        kind: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str, &'a Value)> {
        let live = self
            .live
            .iter()
            .filter(move |((known, ..), _)| known == kind);
        live.map(|((_, namespace, name), object)| (namespace.as_str(), name.as_str(), object))
    }

    /// Returns the config of the operator, unless it is being deleted.
    pub(super) fn config(&self) -> Option<SriovOperatorConfig> {
        let config = serde_json::from_value(self.state.stored_config()?.clone());
        let config: SriovOperatorConfig = config.ok()?;
        config
            .metadata
            .deletion_timestamp
            .is_none()
            .then_some(config)
    }
}

async fn read_platform(client: &Client) -> Result<Platform> {
    let read = async |plural: &str| -> Result<Option<Value>> {
        let path = format!("/apis/config.openshift.io/v1/{plural}");
        let only = Collection::new(path).named("cluster");
        Ok(allow_unknown_kind(list(client, &only).await)?.pop())
    };
    let infrastructure = read("infrastructures").await?;
    let infrastructure =
        infrastructure.and_then(|it| serde_json::from_value::<Infrastructure>(it).ok());
    let api_server = read("apiservers").await?.map(ApiServerConfig::from);
    Ok(Platform {
        is_hosted: infrastructure.is_some_and(|infrastructure| infrastructure.is_hosted()),
        tls_profile: api_server.and_then(|config| config.tls_profile),
    })
}
