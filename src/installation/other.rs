//! Finds an installation in another namespace. The operator and `sriov-operator cleanup` ask this
//! before they write outside of their own namespace.

use futures::{StreamExt, future::join_all, stream};
use k8s_openapi::api::core::v1::{Namespace, Node};
use kube::Client;

use super::list::list_by_name;
use crate::{
    api::DEVICE_PLUGIN_LABEL,
    k8s::{
        apply::{Applier, Error, Kind, ObjectRef, is_managed},
        call::{CallError, call, found},
        collection::Collection,
    },
    rules::render::{CONFIG_DAEMON, Component, inventory},
    settings::ClusterType,
};

/// The number of namespaces that are searched at the same time.
const AT_ONCE: usize = 16;

/// An installation in another namespace.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{object} belongs to the operator in namespace {namespace}: a cluster can have one \
     installation, so delete the other one first"
)]
pub(crate) struct OtherInstallation {
    /// The object that shows the installation.
    object: String,
    pub(crate) namespace: String,
}

/// Returns the installation that owns cluster-scoped objects or the nodes, unless it is the one in
/// `namespace`. `known` is the last result, which saves a search. An object that the caller may not
/// read is no evidence, because the user of that object reports the missing permission.
pub(crate) async fn find_other_installation(
    client: &Client,
    namespace: &str,
    cluster_type: ClusterType,
    known: Option<&OtherInstallation>,
) -> Result<Option<OtherInstallation>, Error> {
    let applier = Applier::new(client.clone(), namespace);
    let objects: Vec<ObjectRef> = Component::ALL
        .into_iter()
        .flat_map(|component| ObjectRef::all(inventory::objects(component, cluster_type)))
        .filter(|object| !object.kind.namespaced && object.kind.is_watched())
        .collect();
    let owners = join_all(
        objects
            .iter()
            .map(|object| applier.other_installation(object)),
    );
    for owner in owners.await {
        match owner {
            Ok(Some(Error::OtherInstallation { object, namespace })) => {
                let object = object.to_string();
                return Ok(Some(OtherInstallation { object, namespace }));
            }
            Err(error) if !error.is_forbidden() => return Err(error),
            _ => {}
        }
    }
    match Box::pin(find_owner_of_nodes(client, namespace, known)).await {
        Err(error) if error.is_forbidden() => Ok(None),
        owner => Ok(owner?),
    }
}

/// Finds an installation without webhooks, which has no cluster-scoped object. Users can create a
/// DaemonSet with any name, so it counts only if the Nodes have labels that our own cannot explain.
async fn find_owner_of_nodes(
    client: &Client,
    namespace: &str,
    known: Option<&OtherInstallation>,
) -> Result<Option<OtherInstallation>, CallError> {
    if find_daemon(client, namespace.to_owned()).await?.is_some() {
        return Ok(None);
    }
    if let Some(known) = known
        && let Some(other) = find_daemon(client, known.namespace.clone()).await?
    {
        return Ok(Some(other));
    }
    let labeled = Collection::of::<Node>(None)
        .selected_by(DEVICE_PLUGIN_LABEL.to_owned())
        .metadata_only()
        .only_first(1);
    if list_by_name(client, labeled, |_, _| ()).await?.is_empty() {
        return Ok(None);
    }
    // The operator may read a DaemonSet of another namespace only by its name.
    let namespaces = Collection::of::<Namespace>(None).metadata_only();
    let mut namespaces = list_by_name(client, namespaces, |_, _| ()).await?;
    namespaces.remove(namespace);
    let mut daemons = stream::iter(namespaces.into_keys())
        .map(|namespace| find_daemon(client, namespace))
        .buffered(AT_ONCE);
    while let Some(daemon) = daemons.next().await {
        if let Some(other) = daemon? {
            return Ok(Some(other));
        }
    }
    Ok(None)
}

/// Returns the installation in a namespace, if an operator has deployed a config daemon there.
async fn find_daemon(
    client: &Client,
    namespace: String,
) -> Result<Option<OtherInstallation>, CallError> {
    let object = format!("DaemonSet {CONFIG_DAEMON}");
    let api = Kind::DAEMON_SET.api(client, &namespace);
    let daemon = found(call("read", &object, api.get_metadata(CONFIG_DAEMON)).await)?;
    if daemon.is_some_and(|daemon| is_managed(&daemon.metadata)) {
        return Ok(Some(OtherInstallation { object, namespace }));
    }
    Ok(None)
}
