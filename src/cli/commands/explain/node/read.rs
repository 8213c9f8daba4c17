//! Reads the objects that the answers about a node need.

use anyhow::{Result, bail};
use k8s_openapi::api::core::v1::{Event, Node, Pod};

use super::{
    facts::{NodeFacts, name_of},
    policies, vfio_pods,
};
use crate::{
    base::time,
    cli::{
        commands::explain::{events::read_events, pod_vfs},
        input::cluster::{
            FactReader, Part, Readable, daemon_log::DaemonLog, installation,
            unused_nics::UsedModels,
        },
        preview::operator::held_nodes,
    },
    k8s::collection::Collection,
    rules::render::{CONFIG_DAEMON, DEVICE_PLUGIN},
};

impl NodeFacts {
    /// Reads the facts. Fails if neither the Node nor its node state exists.
    pub(crate) async fn read(reader: &FactReader<'_>, name: &str) -> Result<Self> {
        let cluster = reader.cluster;
        let nodes = Collection::of::<Node>(None);
        let pods = cluster.collection::<Pod>();
        let daemons = format!("app in ({CONFIG_DAEMON},{DEVICE_PLUGIN})");
        let event_selector =
            format!("involvedObject.kind=SriovNetworkNodeState,involvedObject.name={name}");
        let parts = [
            held_nodes::PARTS.as_slice(),
            &[Part::ConfigDaemon, Part::PluginConfig],
        ]
        .concat();
        let (snapshot, supported, is_operator_stopped, node, state, placed, unplaced, events) = tokio::join!(
            FactReader::keeping(cluster, &parts),
            // The list only adds a warning, so a missing permission is not reported.
            FactReader::keeping(cluster, &[Part::SupportedNics]),
            installation::is_stopped(reader),
            reader.get(&nodes, name),
            reader.get_own(name),
            reader.list_first(pods.clone().with_field("spec.nodeName", name)),
            // A DaemonSet pod has no `spec.nodeName` until the scheduler places it.
            reader.list_first(pods.with_field("spec.nodeName", "").selected_by(daemons)),
            read_events(
                reader,
                cluster.collection::<Event>().with_fields(event_selector)
            ),
        );
        if matches!(node, Readable::Read(None)) && !matches!(state, Readable::Read(Some(_))) {
            bail!("there is no node {name}. To see all nodes: kubectl get nodes");
        }
        let mut facts = Self {
            now: time::now(),
            name: name.to_owned(),
            namespace: reader.cluster.namespace.clone(),
            node,
            state,
            config: snapshot.one(Part::Config).await,
            policies: snapshot.all(Part::POLICIES).await,
            pools: snapshot.all(Part::POOLS).await,
            daemon_set: snapshot.one(Part::ConfigDaemon).await,
            supported_nics: supported.one(Part::SupportedNics).await,
            plugin_config: snapshot.all(Part::PluginConfig).await,
            pods: placed.and_then(|mut placed| {
                unplaced.map(|unplaced| {
                    placed.extend(unplaced);
                    placed
                })
            }),
            events,
            judged: None,
            log: None,
            held: None,
            is_operator_stopped,
            pod_problems: None,
            vfio_pods: Vec::new(),
            used_models: UsedModels::default(),
        };
        facts.judge();
        if let Some(state) = facts.state() {
            facts.pod_problems = pod_vfs::read(reader, state, facts.now).await;
        }
        facts.vfio_pods = vfio_pods::read(reader, &facts).await;
        if policies::can_overlook_nic(&facts) {
            // The models only improve an answer, so a missing permission is not reported.
            let states = Part::NodeStates.collection(&cluster.namespace);
            let add = |_: &_, state| facts.used_models.add(&state);
            FactReader::new(cluster).scan(&states, |_| true, add).await;
        }
        facts.held = match facts.judged() {
            Some(node) if node.shows_hold() => node.hold.clone(),
            // Ignore an error, because the reader has recorded its reason for the report.
            _ => held_nodes::read(&snapshot)
                .await
                .ok()
                .and_then(|mut all| all.remove(name)),
        };
        for reason in snapshot.unreadable() {
            reader.record(reason);
        }
        facts.log = facts.read_log(reader).await;
        Ok(facts)
    }

    /// Reads the log of the config daemon, if the config daemon has to do the next step.
    async fn read_log(&self, reader: &FactReader<'_>) -> Option<DaemonLog> {
        if !self.judged()?.has_daemon_work() {
            return None;
        }
        let pod = name_of(self.pod(CONFIG_DAEMON)?);
        let log = DaemonLog::read(
            &reader.cluster.client,
            &self.namespace,
            pod,
            self.state()?.metadata.generation,
        )
        .await;
        if let Readable::Unreadable(unreadable) = &log.errors {
            reader.record(unreadable.to_string());
        }
        Some(log)
    }
}
