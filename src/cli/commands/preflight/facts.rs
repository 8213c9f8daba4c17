//! Reads what the checks need. Of the workloads of the cluster, only a few names stay in memory.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use k8s_openapi::api::{
    admissionregistration::v1::MutatingWebhookConfiguration,
    apps::v1::{DaemonSet, Deployment},
    core::v1::{ConfigMap, Namespace, Node, PodSpec},
};
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::ResourceExt;
use serde_json::Value;

use super::{injectors, permissions};
use crate::{
    api::{DEFAULT_CONFIG_NAME, GROUP, SriovOperatorConfig, webhook_entries::main_entry},
    certs::published::WebhookConfiguration,
    cli::{
        input::cluster::{
            ConnectedCluster, FactReader, Readable,
            cleanup_job::CleanupJob,
            operator_settings::{OPERATOR_VARIABLE, is_operator},
        },
        reports::kept_states::KeptStates,
    },
    k8s::{call::call, collection::Collection, object::RawObject},
    rules::model::{NodeSummary, Nodes},
};

#[derive(Clone, Debug)]
pub(super) struct ClusterFacts {
    /// The namespace of the operator.
    pub(super) namespace: String,
    /// The version of the API server, such as `v1.30.2+k3s1`.
    pub(super) version: String,
    pub(super) api_groups: BTreeSet<String>,
    /// `None` if the namespace does not exist.
    pub(super) namespace_labels: Readable<Option<BTreeMap<String, String>>>,
    pub(super) nodes: Readable<Nodes>,
    pub(super) daemon_sets: Readable<NetworkDaemonSets>,
    /// True if Cilium removes the configurations of other CNI plugins from the nodes.
    pub(super) has_exclusive_cilium: Readable<bool>,
    pub(super) operators: Readable<Vec<FoundOperator>>,
    /// The webhook configurations that have the names of ours, each with the namespace that it
    /// calls.
    pub(super) webhooks: Readable<Vec<(String, String)>>,
    /// The webhook configurations and the workloads of other injectors, each with its kind.
    pub(super) other_injectors: Vec<String>,
    /// The result of the list of all mutating webhook configurations.
    pub(super) listed_webhooks: Readable<()>,
    pub(super) missing_permissions: Readable<Vec<String>>,
    /// The node states of an earlier installation. `None` beside an operator.
    pub(super) kept_states: Option<KeptStates>,
    /// The Jobs that can uninstall the operator. Empty if the user may not list them.
    pub(super) cleanup_jobs: Vec<CleanupJob>,
    /// The kind and the name of each needed object that is being deleted.
    pub(super) terminating: Vec<String>,
}

/// The DaemonSets that the operator needs, or that compete with it.
#[derive(Clone, Debug, Default)]
pub(super) struct NetworkDaemonSets {
    pub(super) multus: Vec<FoundDaemonSet>,
    pub(super) device_plugins: Vec<FoundDaemonSet>,
}

#[derive(Clone, Debug)]
pub(super) struct FoundDaemonSet {
    pub(super) namespace: String,
    pub(super) name: String,
    pub(super) ready: i32,
    pub(super) desired: i32,
    /// The directory of the CNI plugins on the nodes.
    pub(super) cni_directory: Option<String>,
}

#[derive(Clone, Debug)]
pub(super) struct FoundOperator {
    pub(super) namespace: String,
    pub(super) name: String,
    /// False for the upstream operator.
    pub(super) is_own: bool,
    /// The directory into which the operator installs the CNI plugins.
    pub(super) cni_directory: Option<String>,
    /// True if the operator has a value for the directory of the kubelet.
    pub(super) has_kubelet_directory: bool,
}

pub(super) async fn read(cluster: &ConnectedCluster) -> Result<ClusterFacts> {
    let reader = FactReader::new(cluster);
    let namespaces = Collection::of::<Namespace>(None);
    let namespace = reader
        .get::<Namespace>(&namespaces, &cluster.namespace)
        .await;
    let has_namespace = !matches!(namespace, Readable::Read(None));
    let mut nodes = Nodes::default();
    let mut daemon_sets = NetworkDaemonSets::default();
    let mut operators = Vec::new();
    let mut injector_webhooks = Vec::new();
    let mut injector_daemon_sets = Vec::new();
    let mut injector_deployments = Vec::new();
    let all_webhooks = Collection::of::<MutatingWebhookConfiguration>(None);
    let all_nodes = Collection::of::<Node>(None);
    let all_daemon_sets = Collection::of::<DaemonSet>(None);
    let all_deployments = Collection::of::<Deployment>(None);
    let (
        version,
        groups,
        listed_nodes,
        listed_daemon_sets,
        listed_operators,
        listed_webhooks,
        webhooks,
        missing_permissions,
    ) = tokio::join!(
        call("read", "the version", cluster.client.apiserver_version()),
        reader.api_groups(),
        reader.scan(
            &all_nodes,
            |_| true,
            |object, node| add_node(&mut nodes, &object.key.name, node)
        ),
        reader.for_each(&all_daemon_sets, |found: DaemonSet| {
            daemon_sets.add(&found);
            let template = found.spec.as_ref().map(|spec| &spec.template);
            injector_daemon_sets.extend(injectors::of_workload(
                &found,
                template,
                &cluster.namespace,
            ));
        }),
        reader.scan(
            &all_deployments,
            |it| it.text.contains(OPERATOR_VARIABLE) || injectors::names_injector(&it.text),
            |_, found: Deployment| {
                operators.extend(FoundOperator::new(&found));
                let template = found.spec.as_ref().map(|spec| &spec.template);
                injector_deployments.extend(injectors::of_workload(
                    &found,
                    template,
                    &cluster.namespace,
                ));
            }
        ),
        reader.for_each(&all_webhooks, |found| {
            injector_webhooks.extend(injectors::of_configuration(&found));
        }),
        read_webhooks(&reader),
        permissions::find_missing(cluster, has_namespace),
    );
    let version = version?.git_version;
    let api_groups = groups?;
    let mut kept_states = None;
    if listed_operators.read().is_some() && operators.is_empty() {
        // The check of the permissions reports a user who may not install the operator.
        let read = KeptStates::read(&cluster.client, &cluster.namespace).await;
        kept_states = read.ok().flatten();
    }
    Ok(ClusterFacts {
        kept_states,
        terminating: read_terminating(cluster).await,
        cleanup_jobs: CleanupJob::list_hooks(cluster).await,
        namespace: cluster.namespace.clone(),
        version,
        has_exclusive_cilium: read_exclusive_cilium(&reader, &api_groups).await,
        api_groups,
        namespace_labels: namespace.map(|found| found.map(|found| found.labels().clone())),
        nodes: listed_nodes.map(|()| nodes),
        daemon_sets: listed_daemon_sets.map(|()| daemon_sets),
        operators: listed_operators.map(|()| operators),
        other_injectors: [
            injector_webhooks,
            injector_deployments,
            injector_daemon_sets,
        ]
        .concat(),
        listed_webhooks,
        webhooks,
        missing_permissions,
    })
}

/// Returns the needed objects that are being deleted. The check of the permissions reports a user
/// who may not read them.
async fn read_terminating(cluster: &ConnectedCluster) -> Vec<String> {
    let reader = FactReader::new(cluster);
    let is_crd = |name: &str| name.ends_with(GROUP) || name.ends_with(".k8s.cni.cncf.io");
    let mut found = Vec::new();
    for (kind, all, is_needed) in [
        (
            "Namespace",
            Collection::of::<Namespace>(None).named(&cluster.namespace),
            (|_| true) as fn(&str) -> bool,
        ),
        (
            "CRD",
            Collection::of::<CustomResourceDefinition>(None),
            is_crd,
        ),
        (
            "SriovOperatorConfig",
            cluster.collection::<SriovOperatorConfig>(),
            |name| name == DEFAULT_CONFIG_NAME,
        ),
    ] {
        let add = |object: &RawObject, fields: Value| {
            if fields["metadata"]["deletionTimestamp"].is_string() {
                found.push(format!("{kind} {}", object.key.name));
            }
        };
        reader
            .scan(&all.metadata_only(), |it| is_needed(&it.key.name), add)
            .await;
    }
    found
}

fn add_node(nodes: &mut Nodes, name: &str, node: NodeSummary) {
    nodes.insert(name, node.labels, "");
    nodes.set_operating_system(name, node.operating_system);
}

async fn read_exclusive_cilium(
    reader: &FactReader<'_>,
    api_groups: &BTreeSet<String>,
) -> Readable<bool> {
    if !api_groups.contains("cilium.io") {
        return Readable::Read(false);
    }
    let configs = Collection::of::<ConfigMap>(None).named("cilium-config");
    let mut is_exclusive = false;
    let add = |config: Value| is_exclusive |= config["data"]["cni-exclusive"] == "true";
    let listed = reader.for_each(&configs, add).await;
    listed.map(|()| is_exclusive)
}

async fn read_webhooks(reader: &FactReader<'_>) -> Readable<Vec<(String, String)>> {
    let mut found = Readable::Read(Vec::new());
    for configuration in WebhookConfiguration::ALL {
        let all = Collection::new(configuration.kind().path(""));
        let live = reader.get::<Value>(&all, configuration.name()).await;
        found = found.and_then(|mut found| {
            live.map(|live| {
                let live = live.unwrap_or_default();
                let called =
                    main_entry(&live["webhooks"])["clientConfig"]["service"]["namespace"].as_str();
                found.extend(called.map(|called| (configuration.to_string(), called.to_owned())));
                found
            })
        });
    }
    found
}

impl NetworkDaemonSets {
    pub(super) fn add(&mut self, daemon_set: &DaemonSet) {
        let Some(pod) = daemon_set
            .spec
            .as_ref()
            .and_then(|spec| spec.template.spec.as_ref())
        else {
            return;
        };
        let name = daemon_set.name_any();
        let has_image = |part: &str| {
            let mut images = pod.containers.iter().filter_map(|it| it.image.as_deref());
            images.any(|image| image.contains(part))
        };
        // The images of OpenShift have only digests. Other DaemonSets there have names that begin
        // with `multus-`.
        let list = if name == "multus" || has_image("multus-cni") || has_image("multus-thick") {
            &mut self.multus
        } else if has_image("sriov-network-device-plugin") || has_image("sriov-device-plugin") {
            &mut self.device_plugins
        } else {
            return;
        };
        let status = daemon_set.status.as_ref();
        list.push(FoundDaemonSet {
            namespace: daemon_set.namespace().unwrap_or_default(),
            name,
            ready: status.map_or(0, |status| status.number_ready),
            desired: status.map_or(0, |status| status.desired_number_scheduled),
            cni_directory: cni_directory(pod),
        });
    }
}

/// Returns the path of the volume into which the manifests of Multus install the plugin.
fn cni_directory(pod: &PodSpec) -> Option<String> {
    let volume = pod
        .volumes
        .iter()
        .flatten()
        .find(|it| it.name == "cnibin")?;
    Some(
        volume
            .host_path
            .as_ref()?
            .path
            .trim_end_matches('/')
            .to_owned(),
    )
}

impl FoundOperator {
    /// Returns `None` if the Deployment is no SR-IOV operator.
    pub(super) fn new(deployment: &Deployment) -> Option<Self> {
        let pod = deployment.spec.as_ref()?.template.spec.as_ref()?;
        let variable = |name: &str| {
            pod.containers
                .iter()
                .flat_map(|container| container.env.iter().flatten())
                .find(|variable| variable.name == name)
        };
        variable(OPERATOR_VARIABLE)?;
        Some(Self {
            namespace: deployment.namespace().unwrap_or_default(),
            name: deployment.name_any(),
            is_own: is_operator(deployment),
            has_kubelet_directory: variable("KUBELET_ROOT_DIR").is_some(),
            cni_directory: variable("SRIOV_CNI_BIN_PATH")
                .and_then(|variable| variable.value.as_deref())
                .map(|path| path.trim_end_matches('/').to_owned()),
        })
    }
}
