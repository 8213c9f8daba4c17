//! Reads the content of a bundle. It never lists Secrets, and reads only the ConfigMaps of the
//! operator.

use std::{collections::BTreeSet, io::Write};

use anyhow::Result;
use futures::{StreamExt, stream};
use jiff::Timestamp;
use k8s_openapi::api::{
    apps::v1::{DaemonSet, Deployment},
    coordination::v1::Lease,
    core::v1::{Event, Pod, Service},
    networking::v1::NetworkPolicy,
    policy::v1::PodDisruptionBudget,
};
use kube::Resource;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{
    archive::{BundleArchive, ObjectList},
    logs::{self, LoggingPod},
    redact::Redactor,
};
use crate::{
    certs::published::WebhookConfiguration,
    cli::{
        input::cluster::{ConnectedCluster, FactReader, Part, operator_settings::read_deployment},
        output::{Report, ReportFormat, TextStyle, progress::ProgressLines, to_text},
        reports::{
            status::StatusReport,
            version::{ClusterVersions, PLUGIN_VERSION},
        },
    },
    k8s::{collection::Collection, lease::LEASE_NAME},
    rules::validate::ResourceKind,
    settings::SecretNames,
};

/// The most Events of each list.
const MAX_EVENTS: usize = 10_000;
/// The number of logs that are read at the same time.
const PARALLEL_LOGS: usize = 4;

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BundleContents {
    pub(super) entries: Vec<String>,
    /// The parts that the archive lacks, with the reasons.
    pub(super) not_read: BTreeSet<String>,
}

pub(super) struct Collector<'a, W: Write> {
    reader: FactReader<'a>,
    archive: BundleArchive<W>,
    redactor: Redactor,
    not_read: BTreeSet<String>,
    now: Timestamp,
}

impl<'a, W: Write> Collector<'a, W> {
    pub(super) fn new(cluster: &'a ConnectedCluster, out: W, now: Timestamp) -> Self {
        Self {
            reader: FactReader::new(cluster),
            archive: BundleArchive::new(out, now),
            redactor: Redactor::new(),
            not_read: BTreeSet::new(),
            now,
        }
    }

    /// Writes the archive. The objects come first, so that the redactor knows their secret values
    /// when it sees the logs.
    pub(super) async fn collect(
        mut self,
        secrets: &SecretNames,
        nodes: &[String],
    ) -> Result<BundleContents> {
        let mut progress = ProgressLines::start();
        progress.show("reading the nodes and the custom resources");
        // The status needs the largest lists too.
        let cluster = self.reader.cluster;
        let part = |it: Part| it.collection(&cluster.namespace);
        let lists = [
            part(Part::Nodes),
            part(Part::NodeStates),
            cluster.collection::<Pod>(),
        ];
        self.reader = self.reader.and_lists(&lists).await;
        self.add_cluster_state().await?;
        progress.show("reading the workloads and the Events");
        let pods = self.add_workloads().await?;
        self.add_events().await?;
        progress.show("reading the status");
        let troubled = self.add_status(secrets).await?;
        let (sources, omitted) = logs::choose(&pods, nodes, &troubled);
        self.not_read.extend(omitted);
        let step = format!("reading {} logs", sources.len());
        let read = sources.iter().map(async |it| (it, it.read(cluster).await));
        let mut read = stream::iter(read).buffered(PARALLEL_LOGS);
        progress.show(&step);
        while let Some((source, log)) = read.next().await {
            progress.show(&step);
            match log {
                Ok(log) => {
                    let log = self.redactor.clean_message(&log);
                    self.archive.add_text(&source.path(), &log)?;
                }
                Err(error) if error.is_forbidden() => {
                    let permission = format!("get pods/log in namespace {}", cluster.namespace);
                    self.reader.answer::<()>(&permission, Err(error));
                }
                Err(error) => drop(self.not_read.insert(error.to_string())),
            }
        }
        self.finish().await
    }

    /// Adds everything that `--cluster-state` reads.
    async fn add_cluster_state(&mut self) -> Result<()> {
        let mut list = ObjectList::new();
        let mut parts = vec![Part::SupportedNics, Part::Nodes, Part::NodeStates];
        parts.extend(ResourceKind::ALL.map(Part::Everywhere));
        parts.extend([Part::Nads, Part::ControlSwitches]);
        parts.extend([Part::ConfigDaemon, Part::PluginConfig, Part::Trials]);
        self.reader.read_ahead(&parts).await;
        parts.reverse();
        while let Some(part) = parts.pop() {
            let add = |object| list.push(&self.redactor.clean_object(object));
            let listed = self.reader.for_each_of(&[part], add).await;
            // A pod of the operator may list most kinds only in its own namespace.
            if let (Part::Everywhere(kind), None) = (part, listed.read()) {
                parts.push(Part::Own(kind));
            }
        }
        if let Ok(Some(deployment)) = read_deployment(self.reader.cluster).await {
            let deployment = serde_json::to_value(deployment)?;
            list.push(&self.redactor.clean_object(deployment));
        }
        Ok(self.archive.add_list("cluster-state.json", list)?)
    }

    /// Adds the other objects of the operator. Returns its pods.
    async fn add_workloads(&mut self) -> Result<Vec<LoggingPod>> {
        let mut pods = Vec::new();
        let own_pod = |pod: &Value| {
            let is_own = is_of_operator(&pod["metadata"]);
            // `status` names a malformed pod.
            if is_own && let Ok(pod) = Pod::deserialize(pod) {
                pods.push(LoggingPod::new(&pod));
            }
            is_own
        };
        self.add_kind::<Pod>(own_pod).await?;
        let own = |workload: &Value| is_of_operator(&workload["spec"]["template"]["metadata"]);
        self.add_kind::<Deployment>(own).await?;
        self.add_kind::<DaemonSet>(own).await?;
        self.add_kind::<Service>(|_| true).await?;
        self.add_kind::<NetworkPolicy>(|_| true).await?;
        self.add_kind::<PodDisruptionBudget>(|_| true).await?;
        self.add_kind::<Lease>(|lease| lease["metadata"]["name"] == LEASE_NAME)
            .await?;
        let mut list = ObjectList::new();
        for configuration in WebhookConfiguration::ALL {
            let all = Collection::new(configuration.kind().path(""));
            if let Ok(Some(object)) = self.reader.get(&all, configuration.name()).await.required() {
                list.push(&self.redactor.clean_object(object));
            }
        }
        self.archive
            .add_list("objects/webhookconfigurations.json", list)?;
        Ok(pods)
    }

    /// Adds objects of a kind in the namespace of the operator.
    async fn add_kind<K: Resource<DynamicType = ()>>(
        &mut self,
        mut is_wanted: impl FnMut(&Value) -> bool,
    ) -> Result<()> {
        let all = self.reader.cluster.collection::<K>();
        let mut list = ObjectList::new();
        let add = |_: &_, object: Value| {
            if is_wanted(&object) {
                list.push(&self.redactor.clean_object(with_kind::<K>(object)));
            }
        };
        self.reader.scan(&all, |_| true, add).await;
        let name = format!("objects/{}.json", all.name());
        Ok(self.archive.add_list(&name, list)?)
    }

    async fn add_events(&mut self) -> Result<()> {
        let about_nodes = Collection::of::<Event>(None).with_field("involvedObject.kind", "Node");
        for (name, events) in [
            (
                "events/namespace.json",
                self.reader.cluster.collection::<Event>(),
            ),
            ("events/nodes.json", about_nodes),
        ] {
            let events = events.only_first(MAX_EVENTS);
            let mut list = ObjectList::new();
            let mut count = 0;
            let add = |_: &_, event: Value| {
                let mut event = self.redactor.clean_object(with_kind::<Event>(event));
                self.redactor.clean_messages(&mut event["message"]);
                list.push(&event);
                count += 1;
            };
            self.reader.scan(&events, |_| true, add).await;
            if count >= MAX_EVENTS {
                let reason = format!("{name} has only the first {MAX_EVENTS} Events");
                self.not_read.insert(reason);
            }
            self.archive.add_list(name, list)?;
        }
        Ok(())
    }

    /// Adds the output of `status`. Returns the nodes that have not finished.
    async fn add_status(&mut self, secrets: &SecretNames) -> Result<BTreeSet<String>> {
        let report = StatusReport::read(&self.reader, secrets).await;
        let wide = TextStyle {
            is_wide: true,
            ..TextStyle::default()
        };
        let screen = self.redactor.clean_message(&report.render(wide)?);
        self.archive.add_text("status.txt", &screen)?;
        self.add_json("status.json", json!(report))?;
        Ok(report.unfinished_nodes())
    }

    fn add_json(&mut self, name: &str, mut value: Value) -> Result<()> {
        self.redactor.clean_messages(&mut value);
        let text = to_text(ReportFormat::Json, &value)?;
        Ok(self.archive.add_text(name, &text)?)
    }

    async fn finish(mut self) -> Result<BundleContents> {
        self.not_read.extend(self.reader.unreadable());
        let mut summary = json!(ClusterVersions::read(self.reader.cluster).await);
        summary["plugin"] = json!({"version": PLUGIN_VERSION});
        summary["createdAt"] = json!(self.now);
        summary["notRead"] = json!(self.not_read);
        self.add_json("summary.json", summary)?;
        let entries = self.archive.entries.clone();
        self.archive.finish()?;
        Ok(BundleContents {
            entries,
            not_read: self.not_read,
        })
    }
}

/// The items of a list have no kind.
fn with_kind<K: Resource<DynamicType = ()>>(mut object: Value) -> Value {
    object["apiVersion"] = K::api_version(&()).into();
    object["kind"] = K::kind(&()).into();
    object
}

/// Returns true for the metadata of a pod of the operator or of a component. Other programs can
/// share the namespace.
fn is_of_operator(metadata: &Value) -> bool {
    let mut names = ["app", "name", "app.kubernetes.io/name"]
        .into_iter()
        .filter_map(|label| metadata["labels"][label].as_str());
    names.any(|name| {
        name.starts_with("sriov-")
            || ["operator-webhook", "network-resources-injector"].contains(&name)
    })
}
