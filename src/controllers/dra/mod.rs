//! The controller of the DRA driver. It writes the driver and its objects for the nodes that have
//! this mode, and records in each Node what the driver offers. It runs only if the driver has an
//! image, because the operator otherwise lacks the rights.
//!
//! ```text
//! config, DaemonSet of the device plugin -> DaemonSet of the driver
//! node states, policies ------------------> DeviceClass and DeviceAttributes of each resource, SriovResourcePolicy of each node
//! ResourceSlices -------------------------> annotation of the Node
//! ```
//!
//! It moves no node. [`crate::rules::rollout::change::moves`] describes who does.

mod driver;
mod key;
mod node;
mod objects;
mod resources;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
};

use kube::{Client, Resource};
use parking_lot::Mutex;
use tokio::sync::watch;

use self::{
    key::{BATCH_DELAY, DraKey},
    objects::DriverObjects,
};
use super::{
    runtime::{Controller, ControllerInputs, Queue, ReconcileOutcome},
    shared::{ControllerContext, template_wait::TemplateWait},
    writes::patcher::Patcher,
};
use crate::{
    api::{SriovOperatorConfig, event_reason::Reason},
    caches::ClusterStores,
    k8s::{
        apply::{Kind, LiveObject},
        cache::Cache,
        call::{CallError as Error, CallSlots},
        claims,
        events::Events,
    },
    rules::{
        model::{NodeSummary, allocation::AllocationMode},
        node::dra::{DRIVER, PublishedSlice},
        render::DEVICE_PLUGIN,
        rollout::stored::NodeStateSummary,
    },
    settings::Settings,
};

/// The node and the name of each slice, sorted by node.
type SliceIndex = BTreeSet<(Box<str>, Box<str>)>;

/// The controller of the DRA driver.
pub(crate) struct DraController {
    settings: Arc<Settings>,
    kubelet_root: String,
    namespace: String,
    queue: Queue<DraKey>,
    client: Client,
    patcher: Patcher<NodeSummary>,
    events: Events,
    cluster: Arc<ClusterStores>,
    config: Cache<SriovOperatorConfig>,
    nodes: Cache<NodeSummary>,
    states: Cache<NodeStateSummary>,
    daemon_sets: Cache<LiveObject>,
    slices: Cache<PublishedSlice>,
    slice_index: Arc<Mutex<SliceIndex>>,
    drivers: DriverObjects,
    driver_template: TemplateWait,
    /// True while the new pod template of the driver waits.
    driver_wait: watch::Sender<bool>,
    classes: DriverObjects,
    /// The base class, whoever has created it.
    base_class: Cache<LiveObject>,
    attributes: DriverObjects,
    policies: DriverObjects,
    /// The fingerprint of the inputs with which the `SriovResourcePolicy` of each node was compared
    /// last.
    compared: Mutex<HashMap<Box<str>, u64>>,
}

fn is_dra(node: &NodeSummary) -> bool {
    node.allocation().mode == AllocationMode::Dra
}

impl Controller for DraController {
    type Key = DraKey;

    const NAME: &'static str = "dra";
    const DUTY: &'static str = crate::api::condition::DRA_DUTY;
    const WORKERS: usize = 8;

    fn keys(&self) -> Vec<DraKey> {
        // The list needs no `DraKey::Offer`, because the reconcile of `Resources` queues them.
        let nodes = self.dra_nodes().into_iter().chain(self.policies.names());
        nodes
            .map(DraKey::Policy)
            .chain([DraKey::Driver, DraKey::Resources])
            .collect()
    }

    async fn reconcile(&self, key: &DraKey) -> Result<ReconcileOutcome, Error> {
        let config = self.config.installed();
        let config = config.as_ref().map(|config| &config.body);
        let done = |()| ReconcileOutcome::Done;
        let outcome = match key {
            DraKey::Driver => self.reconcile_driver(config).await,
            DraKey::Resources => self.reconcile_resources(config).await.map(done),
            DraKey::Policy(node) => self.reconcile_policy(node, config).await.map(done),
            DraKey::Offer(node) => self.reconcile_offer(node).await.map(done),
        };
        if let (Err(error), Some(config)) = (&outcome, config)
            && !error.is_outdated()
        {
            self.report(config, &error.to_string());
        }
        outcome
    }
}

impl DraController {
    /// Creates the controller at the beginning of a leadership.
    pub(super) fn new(context: &ControllerContext, inputs: &mut ControllerInputs<DraKey>) -> Self {
        let caches = &context.caches;
        let nodes = inputs.watch(caches.nodes(), |change, queue| {
            let name = &change.key.name;
            if !change
                .before
                .into_iter()
                .chain(change.after)
                .any(|node| is_dra(node))
            {
                return;
            }
            queue.add(DraKey::Offer(name.clone()));
            if change.has_changed(|node| (is_dra(node), &node.labels)) {
                queue.add(DraKey::Policy(name.clone()));
                queue.add_after(DraKey::Resources, BATCH_DELAY);
                queue.add_after(DraKey::Driver, BATCH_DELAY);
            }
        });
        let known = nodes.clone();
        let states = inputs.watch(caches.node_states(), move |change, queue| {
            let name = &change.key.name;
            if known.get("", name).is_some_and(|node| is_dra(&node))
                && change.has_changed(|state| {
                    (
                        state.generation,
                        &state.report,
                        state.details.report_id,
                        state.drain_progress(),
                    )
                })
            {
                queue.add(DraKey::Policy(name.clone()));
                queue.add_after(DraKey::Resources, BATCH_DELAY);
            }
        });
        inputs.watch(caches.policies(), |change, queue| {
            if change.has_changed(|policy| &policy.parsed) {
                queue.add_after(DraKey::Resources, BATCH_DELAY);
            }
        });
        let config = inputs.watch(caches.config(), |_, queue| {
            queue.add(DraKey::Driver);
            queue.add_after(DraKey::Resources, BATCH_DELAY);
        });
        let daemon_sets = inputs.watch(caches.daemon_sets(), |change, queue| {
            if *change.key.name == *DEVICE_PLUGIN {
                queue.add_after(DraKey::Driver, BATCH_DELAY);
            }
        });
        let slice_index: Arc<Mutex<SliceIndex>> = Arc::default();
        let index = Arc::clone(&slice_index);
        let slices = inputs.watch(
            caches.get::<PublishedSlice>(claims::slices(DRIVER)),
            move |change, queue| {
                let (mut index, name) = (index.lock(), &change.key.name);
                if let Some(slice) = change.before {
                    index.remove(&(slice.node.clone(), name.clone()));
                }
                index.extend(change.after.map(|slice| (slice.node.clone(), name.clone())));
                for slice in change.before.into_iter().chain(change.after) {
                    queue.add(DraKey::Offer(slice.node.clone()));
                }
            },
        );
        let base_class = inputs.watch(caches.device_class(DRIVER), |_, queue| {
            queue.add_after(DraKey::Resources, BATCH_DELAY);
        });
        let slots = CallSlots::default();
        let mut watch = |kind: Kind, key: fn(&str) -> DraKey| {
            DriverObjects::watch(context, inputs, &slots, kind, key)
        };
        Self {
            drivers: watch(Kind::DAEMON_SET, |_| DraKey::Driver),
            classes: watch(claims::DEVICE_CLASS, |_| DraKey::Resources),
            attributes: watch(objects::DEVICE_ATTRIBUTES, |_| DraKey::Resources),
            policies: watch(objects::RESOURCE_POLICY, |name| DraKey::Policy(name.into())),
            driver_template: TemplateWait::default(),
            driver_wait: context.shared.driver_wait.clone(),
            compared: Mutex::default(),
            settings: Arc::clone(&context.settings),
            kubelet_root: context.settings.components.kubelet_root_dir.clone(),
            namespace: caches.namespace().to_owned(),
            client: context.client.clone(),
            events: context.events.clone(),
            cluster: Arc::clone(&context.cluster),
            queue: inputs.queue().clone(),
            patcher: Patcher::new(&context.client, &slots, Kind::NODE, "", &nodes),
            config,
            nodes,
            states,
            daemon_sets,
            slices,
            slice_index,
            base_class,
        }
    }

    fn report(&self, config: &SriovOperatorConfig, note: &str) {
        self.events
            .publish_once(&config.object_ref(&()), Reason::DraDriverFailed, note);
    }

    /// Returns the names of the nodes that have the mode of the driver.
    fn dra_nodes(&self) -> Vec<Box<str>> {
        self.nodes.find_names(is_dra)
    }
}
