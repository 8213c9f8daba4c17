//! The `NetworkAttachmentDefinition`s of the networks, and the finalizers and annotations of the
//! networks.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use anyhow::Result;
use kube::api::DynamicObject;
use serde::Deserialize as _;
use serde_json::{Value, json};

use super::{cluster::DiffCluster, report::DiffReport};
use crate::{
    api::{NETWORK_FINALIZER, annotations::LAST_NAMESPACE_ANNOTATION},
    base::object::{Cached, ObjectTexts as _},
    k8s::apply::{AdoptedFields, Preview},
    rules::{
        model::NamespaceSummary,
        network::{
            NetworkRef, NetworkSettings, StoredNad,
            plan::{LastNamespaceChange, NadWrite, NetworkPlan, NetworkView, plan},
            stored_network::StoredNetwork,
        },
    },
};

const NAD_KIND: &str = "NetworkAttachmentDefinition";

/// The `NetworkAttachmentDefinition`s by namespace and name.
type StoredNads<'a> = BTreeMap<(&'a str, &'a str), Arc<Cached<StoredNad>>>;

/// Compares the objects of all networks with their specs.
pub(super) fn compare(cluster: &DiffCluster, report: &mut DiffReport) -> Result<()> {
    let network_settings =
        NetworkSettings::new(&cluster.state.settings, &cluster.connected.namespace);
    let mut nads = StoredNads::new();
    let mut marked: BTreeMap<NetworkRef, Vec<String>> = BTreeMap::new();
    for (namespace, name, live) in cluster.all_live(NAD_KIND) {
        let keys = &network_settings.resource_name_keys;
        let Ok(nad) = StoredNad::decode(&live.to_string(), keys) else {
            continue;
        };
        if let Some(network) = nad.marked_network().filter(|network| network.name == name) {
            marked
                .entry(network.clone())
                .or_default()
                .push(namespace.to_owned());
        }
        nads.insert((namespace, name), Arc::new(cached(live, nad)));
    }
    let is_installed = cluster.config().is_some();
    let stored: BTreeMap<NetworkRef, &Value> = cluster.state.networks().collect();
    let networks: BTreeSet<&NetworkRef> = stored.keys().chain(marked.keys()).collect();
    for network in networks {
        let object = stored.get(network).copied();
        let read = |it: &Value| StoredNetwork::decode(&it.to_string()).map(|body| cached(it, body));
        let view = object.map(read).transpose()?;
        let namespace = |name: &str| {
            let live = cluster.live("Namespace", "", name)?;
            Some(Arc::new(cached(
                live,
                NamespaceSummary::deserialize(live).ok()?,
            )))
        };
        let plan = plan(&NetworkView {
            network,
            object: view.as_ref(),
            settings: &network_settings,
            nad: &|namespace| {
                let nad = nads.get(&(namespace, network.name.as_str()));
                nad.cloned()
            },
            marked: marked.get(network).map_or_default(Vec::as_slice),
            is_installed,
            namespace: &namespace,
        });
        add_nads(cluster, network, &plan, report)?;
        if let Some(object) = object {
            report.add(with_metadata(object, &plan));
        }
        if let Some(ready) = plan.ready.filter(|ready| !ready.status) {
            report
                .warnings
                .push(format!("{network}: {}", ready.message));
        }
    }
    Ok(())
}

fn cached<T>(object: &Value, body: T) -> Cached<T> {
    Cached {
        uid: object.metadata("uid").into(),
        version: object
            .metadata("resourceVersion")
            .parse()
            .unwrap_or_default(),
        body,
    }
}

/// Adds the `NetworkAttachmentDefinition`s that the operator creates, changes or deletes for a
/// network.
fn add_nads(
    cluster: &DiffCluster,
    network: &NetworkRef,
    plan: &NetworkPlan,
    report: &mut DiffReport,
) -> Result<()> {
    let live = |namespace: &str| cluster.live(NAD_KIND, namespace, &network.name);
    for stale in &plan.delete {
        report.add(Preview {
            before: live(&stale.namespace).cloned(),
            after: None,
        });
    }
    let Some((wanted, write)) = plan.wanted.as_ref().zip(plan.write.as_ref()) else {
        return Ok(());
    };
    let live: Option<DynamicObject> = match write {
        NadWrite::Create => None,
        NadWrite::Change(_) => {
            let live = live(&wanted.namespace).cloned();
            live.map(serde_json::from_value).transpose()?
        }
    };
    report.add(Preview::of_apply(
        live.as_ref(),
        &wanted.object(),
        AdoptedFields::OfCreation,
    ));
    Ok(())
}

/// Returns a network before and after the operator changes its metadata.
fn with_metadata(object: &Value, plan: &NetworkPlan) -> Preview {
    let namespace = match &plan.last_namespace {
        LastNamespaceChange::None => None,
        LastNamespaceChange::Set(namespace) => Some(json!(namespace)),
        LastNamespaceChange::Remove => Some(Value::Null),
    };
    let patch =
        namespace.map(|it| json!({"metadata": {"annotations": {LAST_NAMESPACE_ANNOTATION: it}}}));
    let mut preview = Preview::of_patch(Some(object.clone()), patch);
    if let Some((change, after)) = plan.finalizer.zip(preview.after.as_mut()) {
        change.preview(after, NETWORK_FINALIZER);
    }
    preview
}
