//! Finds the networks that a namespace loses or that get another VLAN, and their users.

use std::{
    collections::{BTreeMap, BTreeSet},
    slice,
};

use serde_json::Value;

use crate::{
    base::{object::ObjectTexts as _, text::ShortList},
    cli::{
        input::{
            cluster::pod_networks::networks_of,
            files::{Document, workload},
        },
        preview::{
            definitions::{Definition, network_of},
            state::ClusterState,
        },
    },
    rules::network::NetworkRef,
};

/// The running pods, by the namespace and the name of their network.
pub(crate) type NetworkPods = BTreeMap<(String, String), ShortList>;

/// Returns the networks whose running pods [`warnings`] needs, each without a pod yet.
pub(crate) fn endangered(state: &ClusterState) -> NetworkPods {
    let all = state.definitions.iter();
    all.filter(|(.., it)| it.is_lost || it.changed_segment().is_some())
        .map(|(namespace, name, _)| {
            (
                (namespace.to_owned(), name.to_owned()),
                ShortList::default(),
            )
        })
        .collect()
}

/// Returns a warning for each definition that the operator deletes, or that separates new pods from
/// the running ones. `running` is `None` if the pods are unknown. The user knows about the deletion
/// of a network, so that gets a warning only if something can use the network.
pub(crate) fn warnings(
    state: &ClusterState,
    documents: &[Document],
    running: Option<&NetworkPods>,
) -> Vec<String> {
    let users = find_users(state, documents, |it| it.is_lost);
    let in_files = in_files(state, documents);
    let warnings = state.definitions.iter().filter_map(|(namespace, name, definition)| {
        let pods = || {
            let pods = running?.get(&(namespace.to_owned(), name.to_owned()))?;
            (!pods.is_empty()).then(|| pods.join(", "))
        };
        let is_used = || running.is_none() || pods().is_some();
        let text = if let Some([old, new]) = definition.changed_segment().filter(|_| is_used()) {
            format!("new pods of the network {namespace}/{name} get {new}, but running pods keep {old}")
        } else {
            let network = definition.network.as_ref().filter(|_| definition.is_lost)?;
            let new = match users.get(&(namespace.to_owned(), network)) {
                Some(users) => format!("of {}", users.join(", ")),
                None if in_files.contains(network) || is_used() => "that use it".to_owned(),
                None => return None,
            };
            format!("the namespace {namespace} loses the network {name}, so new pods {new} do not start")
        };
        Some(match pods() {
            Some(pods) => format!("{text}. These pods use it: {pods}"),
            None => text,
        })
    });
    warnings.collect()
}

/// Returns a note about the used networks that the files lack, but that `--prune` keeps.
pub(crate) fn describe_unpruned(state: &ClusterState, documents: &[Document]) -> Option<String> {
    let in_files = in_files(state, documents);
    let is_unpruned = |it: &Definition| {
        !it.is_lost && it.network.as_ref().is_some_and(|it| !in_files.contains(it))
    };
    let users = find_users(state, documents, is_unpruned);
    let networks: ShortList = users.keys().map(|(_, network)| network.label()).collect();
    (!networks.is_empty()).then(|| {
        format!(
            "workloads in the files use networks that the files lack. The plan assumes that they \
             are not pruned: {}",
            networks.join(", ")
        )
    })
}

/// Returns a warning about the networks that keep a `networkNamespace` which their files lack.
pub(crate) fn describe_kept_namespaces(
    state: &ClusterState,
    documents: &[Document],
) -> Option<String> {
    let without_field: BTreeSet<NetworkRef> = documents
        .iter()
        .filter(|it| it.object["spec"]["networkNamespace"].is_null())
        .filter_map(|it| network_of(&it.object, &state.namespace))
        .collect();
    let mut kept = BTreeSet::new();
    for (network, stored) in state.networks().filter(|it| without_field.contains(&it.0)) {
        let target = stored["spec"]["networkNamespace"]
            .as_str()
            .unwrap_or_default();
        if !target.is_empty() && target != network.namespace {
            kept.insert(network.label());
        }
    }
    (!kept.is_empty()).then(|| {
        format!(
            "the plan keeps spec.networkNamespace of {}, although the files lack it. If your tool \
             removes it, as Helm, Flux and kubectl replace can, that namespace loses the network",
            kept.iter().collect::<ShortList>().join(", ")
        )
    })
}

/// Returns the networks among the documents.
pub(super) fn in_files(state: &ClusterState, documents: &[Document]) -> BTreeSet<NetworkRef> {
    let objects = documents.iter().map(|it| &it.object);
    objects
        .filter_map(|it| network_of(it, &state.namespace))
        .collect()
}

/// Returns the documents that use one of these definitions, by its namespace and its network.
fn find_users<'a>(
    state: &'a ClusterState,
    documents: &[Document],
    is_wanted: impl Fn(&Definition) -> bool,
) -> BTreeMap<(String, &'a NetworkRef), ShortList> {
    let mut users: BTreeMap<_, ShortList> = BTreeMap::new();
    if !state.definitions.iter().any(|(.., it)| is_wanted(it)) {
        return users;
    }
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    for document in documents {
        let object = &document.object;
        let used: BTreeSet<_> = workload::pods(slice::from_ref(document))
            .flat_map(|pod| networks_of(&pod, multus_namespace))
            .chain(networks_of_machine(object))
            .collect();
        for (namespace, name) in used {
            let definition = state
                .definitions
                .get(&namespace, &name)
                .filter(|it| is_wanted(it));
            if let Some(network) = definition.and_then(|it| it.network.as_ref()) {
                let (kind, name) = (object.kind(), object.name());
                let user = || format!("{kind} {}/{name}", workload::namespace_of(object));
                users.entry((namespace, network)).or_default().add(user);
            }
        }
    }
    users
}

/// Returns the namespace and the name of each network of a virtual machine of `KubeVirt`, which
/// writes the annotation of its pod itself.
fn networks_of_machine(object: &Value) -> impl Iterator<Item = (String, String)> {
    let specs = [&object["spec"], &object["spec"]["template"]["spec"]];
    let networks = specs
        .into_iter()
        .filter_map(|it| it["networks"].as_array())
        .flatten();
    networks.filter_map(|network| {
        let name = network["multus"]["networkName"].as_str()?;
        let (namespace, name) = name
            .split_once('/')
            .unwrap_or((workload::namespace_of(object), name));
        Some((namespace.to_owned(), name.to_owned()))
    })
}
