//! Says when the node programs may get new pod templates. Collects the facts for
//! [`crate::rules::workload::daemon_update`] from the caches.

use k8s_openapi::api::apps::v1::DaemonSet;
use kube::ResourceExt as _;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::Instant;

use crate::{
    base::{fingerprint::fingerprint, time},
    caches::Caches,
    controllers::shared::{
        component_pods::component_pods,
        template_wait::{TemplateWait, changes_field, replaces_pods},
    },
    k8s::{
        apply::{Applier, LiveObject, is_created},
        cache::Cache,
    },
    rules::{
        node::dra::{DRIVER_DAEMON_SET, is_upstream_driver},
        render::{CONFIG_DAEMON, DEVICE_PLUGIN},
        rollout::stored::NodeStateSummary,
        workload::{
            component_pod::ComponentPod,
            daemon_set::{count_outdated, has_unread_spec},
            daemon_update::{DaemonWait, PluginPod, PluginUpdate},
        },
    },
};

/// The API server counts the templates of a DaemonSet in this annotation. The other source, the
/// `ControllerRevision` objects, would need a permission.
const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";

/// Lets new templates wait for young pods, and lets the device plugin try its new template before
/// the config daemons get theirs.
pub(crate) struct UpdateOrder {
    namespace: String,
    daemon_sets: Cache<LiveObject>,
    pods: Cache<ComponentPod>,
    states: Cache<NodeStateSummary>,
    /// The fingerprint of an update of the device plugin, and the time since which the config
    /// daemons have waited for it without an error. A new leader waits the whole time again.
    untested: Mutex<Option<(u64, Instant)>>,
    daemon_template: TemplateWait,
    plugin_template: TemplateWait,
}

impl UpdateOrder {
    pub(crate) fn new(caches: &Caches) -> Self {
        Self {
            namespace: caches.namespace().to_owned(),
            daemon_sets: caches.daemon_sets(),
            pods: component_pods(caches),
            states: caches.node_states(),
            untested: Mutex::default(),
            daemon_template: TemplateWait::default(),
            plugin_template: TemplateWait::default(),
        }
    }

    pub(crate) fn has_upstream_driver(&self) -> bool {
        let driver = self.daemon_sets.get(&self.namespace, DRIVER_DAEMON_SET);
        driver.is_some_and(|it| it.as_daemon_set().is_some_and(is_upstream_driver))
    }

    /// Returns true if the rendering creates a node program, or gives it a new pod template.
    pub(crate) fn starts_pods(&self, name: &str, rendering: &Value) -> bool {
        let live = self.daemon_sets.get(&self.namespace, name);
        let live = live.as_ref().and_then(|live| live.as_daemon_set());
        [CONFIG_DAEMON, DEVICE_PLUGIN].contains(&name)
            && live.is_none_or(|live| replaces_pods(live, rendering))
    }

    /// Returns true if the rendered DaemonSet with this name must wait for its young pods.
    pub(crate) fn waits_for_young_pods(
        &self,
        applier: &Applier,
        name: &str,
        rendering: &Value,
    ) -> bool {
        let wait = match name {
            CONFIG_DAEMON => &self.daemon_template,
            DEVICE_PLUGIN => &self.plugin_template,
            _ => return false,
        };
        let live = self.daemon_sets.get(&self.namespace, name);
        let live = live.as_ref().and_then(|live| live.as_daemon_set());
        wait.delays(live, rendering, applier.has_applied(rendering))
    }

    /// Returns why the operator must not apply the rendered DaemonSet of the config daemon yet.
    /// `render_plugin` returns that of the device plugin, unless its template has an error.
    pub(crate) fn daemon_wait(
        &self,
        applier: &Applier,
        daemon: &Value,
        render_plugin: impl FnOnce() -> Option<Value>,
    ) -> Option<DaemonWait> {
        if applier.has_applied(daemon) || !self.is_plain_update(daemon) {
            return None;
        }
        let wanted = render_plugin();
        let unapplied = wanted
            .as_ref()
            .filter(|plugin| !applier.has_applied(plugin));
        let live = self.daemon_sets.get(&self.namespace, DEVICE_PLUGIN)?;
        let plugin = live.as_daemon_set()?;
        let status = plugin.status.as_ref()?;
        let is_read = !has_unread_spec(plugin)
            && !unapplied.is_some_and(|wanted| replaces_pods(plugin, wanted));
        if is_read && count_outdated(plugin) == 0 {
            return None;
        }
        let pods = self.plugin_pods();
        let generation = plugin.annotations().get(TEMPLATE_GENERATION);
        let update = PluginUpdate {
            generation: generation.filter(|_| is_read).map(String::as_str),
            pods: pods.as_deref(),
            lacks_pods: status.current_number_scheduled < status.desired_number_scheduled,
        };
        self.decide(fingerprint((&wanted, generation)), update)
    }

    /// Returns true if the rendering replaces our own config daemons on the same nodes. After a
    /// creation, an adoption or a new node selector, only a new config daemon can unblock the new
    /// device plugins.
    fn is_plain_update(&self, rendering: &Value) -> bool {
        let live = self.daemon_sets.get(&self.namespace, CONFIG_DAEMON);
        let Some(live) = live.as_ref().and_then(|live| live.as_daemon_set()) else {
            return false;
        };
        is_created(&live.metadata)
            && !changes_nodes(live, rendering)
            && replaces_pods(live, rendering)
    }

    fn plugin_pods(&self) -> Option<Vec<PluginPod>> {
        self.pods.health().is_filled().then(|| {
            let pods = self.pods.list();
            pods.iter()
                .filter_map(|pod| {
                    let plugin = pod.plugin.as_deref()?.clone();
                    let state = self
                        .states
                        .get(&self.namespace, pod.node.as_deref().unwrap_or_default());
                    let is_node_busy = state.is_some_and(|it| it.is_in_progress);
                    Some(PluginPod {
                        is_node_busy,
                        ..plugin
                    })
                })
                .collect()
        })
    }

    fn decide(&self, update_id: u64, update: PluginUpdate<'_>) -> Option<DaemonWait> {
        let mut untested = self.untested.lock();
        untested.take_if(|(known, _)| *known != update_id);
        let (_, since) = untested.get_or_insert_with(|| (update_id, Instant::now()));
        let wait = update.daemon_wait(since.elapsed(), time::now())?;
        // If a user deletes a failing pod, its successor needs some time to show the error again.
        if wait != DaemonWait::Untested {
            *since = Instant::now();
        }
        Some(wait)
    }
}

fn changes_nodes(live: &DaemonSet, rendering: &Value) -> bool {
    changes_field(live, rendering, "/spec/template/spec/nodeSelector")
}
