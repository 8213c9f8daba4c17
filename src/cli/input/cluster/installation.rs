//! Finds the installation of the operator in a cluster.

use std::collections::BTreeSet;

use anyhow::{Result, bail};
use k8s_openapi::api::{apps::v1::Deployment, coordination::v1::Lease, core::v1::Pod};
use kube::api::PartialObjectMeta;
use serde::de::IgnoredAny;

use super::{
    ConnectedCluster, FactReader, Part, Readable,
    cleanup_job::CLEANUP_POD_NAME,
    operator_namespace::{ClusterSigns, DEFAULT_NAMESPACE, is_reconciled},
};
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, OPERATOR_LABEL, OPERATOR_NAME, SriovNetworkNodeState,
        SriovOperatorConfig,
    },
    base::text::ShortList,
    cli::output::print_warning,
    k8s::{
        collection::Collection,
        lease::{LEASE_NAME, ObservedLease},
    },
};

/// The finding about an operator that has stopped.
pub(crate) const STOPPED: &str = "no replica of the operator runs, so no change reaches the nodes";

/// The user has named another namespace than that of the operator.
#[derive(Debug, thiserror::Error)]
#[error("{fact}. {advice}")]
struct OtherNamespace {
    fact: String,
    advice: String,
}

/// Replaces the advice about a wrong namespace, in a command whose user can mean that of the pods.
pub(crate) fn advise_about_namespace(mut error: anyhow::Error, advice: &str) -> anyhow::Error {
    if let Some(other) = error.downcast_mut::<OtherNamespace>() {
        advice.clone_into(&mut other.advice);
    }
    error
}

/// Returns the namespace of the operator, or the default namespace if the search finds none.
pub(crate) async fn find_namespace(cluster: &ConnectedCluster) -> Result<String> {
    let found = search(&FactReader::new(cluster)).await;
    let mut found = found.read().cloned().unwrap_or_default();
    if found.len() > 1 {
        let found: Vec<String> = found.into_iter().collect();
        bail!(
            "the operator can be in the namespaces {}. Choose one with --namespace",
            found.join(", ")
        );
    }
    Ok(found.pop_first().unwrap_or(DEFAULT_NAMESPACE.to_owned()))
}

/// Fails if the operator is in another namespace than the one that `source` names.
pub(crate) async fn check_namespace(reader: &FactReader<'_>, source: &str) -> Result<()> {
    let namespace = reader.cluster.namespace.as_str();
    let config = reader.one::<PartialObjectMeta>(Part::Config).await;
    let config = config.read().and_then(Option::as_ref);
    if config.is_some_and(|config| is_reconciled(config.metadata.finalizers.as_ref()))
        || has_any(reader, operators(Some(namespace))).await == Readable::Read(true)
    {
        return Ok(());
    }
    let Readable::Read(found) = search(reader).await else {
        return Ok(());
    };
    if config.is_none() {
        return check_among(&found, namespace, source);
    }
    if let Some(other) = found.first()
        && !found.contains(namespace)
        && has_any(reader, node_states(namespace)).await == Readable::Read(false)
    {
        bail!(
            "{source} names {namespace}, but the SriovOperatorConfig there has no effect, because \
             the nodes belong to the operator in namespace {other}. Omit {source}, or use \
             --namespace {other}"
        );
    }
    Ok(())
}

/// Fails if the operator was found, but not in the namespace that `source` names.
pub(crate) fn check_among(found: &BTreeSet<String>, given: &str, source: &str) -> Result<()> {
    if !found.is_empty() && !found.contains(given) {
        let found = found.iter().collect::<ShortList>().join(" or ");
        bail!(OtherNamespace {
            fact: format!("the operator is in namespace {found}, but {source} names {given}"),
            advice: format!("Omit {source}, or use --namespace {found}"),
        });
    }
    Ok(())
}

/// Fails if the namespace has no config, no Deployment of the operator and no node state.
pub(crate) async fn ensure_installed(reader: &FactReader<'_>) -> Result<()> {
    let namespace = &reader.cluster.namespace;
    let is_absent = |part: Readable<bool>| part == Readable::Read(false);
    let config = has_config(reader).await;
    if config.is_unknown_kind() {
        bail!(
            "the CRDs of the operator are missing, such as \
             sriovoperatorconfigs.sriovnetwork.openshift.io. Run `kubectl sriov preflight`, and \
             install the operator"
        );
    }
    if is_absent(config)
        && is_absent(has_any(reader, node_states(namespace)).await)
        && has_any(reader, operators(Some(namespace))).await != Readable::Read(true)
    {
        bail!(
            "the operator is not installed in namespace {namespace}. Install it, or choose \
             another --namespace or --context"
        );
    }
    Ok(())
}

/// Fails if the nodes can belong to an installation in another namespace. Their labels and cordons
/// do not show their owner.
pub(crate) async fn ensure_owns_nodes(cluster: &ConnectedCluster) -> Result<()> {
    let reader = FactReader::new(cluster);
    let namespace = &cluster.namespace;
    let is_true = |part: Readable<bool>| part == Readable::Read(true);
    // The Job of the chart also runs after the config and the Deployment are gone, and may not
    // search other namespaces.
    let job = Collection::of::<Pod>(Some(namespace)).with_label(OPERATOR_LABEL, CLEANUP_POD_NAME);
    for sign in [node_states(namespace), operators(Some(namespace)), job] {
        if is_true(has_any(&reader, sign).await) {
            return Ok(());
        }
    }
    match search(&reader).await {
        // Somebody can have applied a second config to the wrong namespace.
        Readable::Read(mut found) => {
            for sign in [configs(), operators(None)] {
                let others = namespaces(&reader, sign).await;
                found.extend(others.read().into_iter().flatten().cloned());
            }
            for other in found.iter().filter(|other| *other != namespace) {
                // The account of the operator sees the configs of other namespaces, but not their
                // node states.
                let owns_nodes = match has_any(&reader, node_states(other)).await {
                    Readable::Read(has_states) => has_states,
                    Readable::Unreadable(_) => !is_true(has_config(&reader).await),
                };
                if owns_nodes {
                    bail!(
                        "the nodes belong to the operator in namespace {other}, and not to \
                         {namespace}. Nothing was changed"
                    );
                }
            }
        }
        Readable::Unreadable(unreadable) if !is_true(has_config(&reader).await) => {
            bail!(
                "found no operator in namespace {namespace}, and it can be in another one: \
                 {unreadable}. Nothing was changed"
            );
        }
        Readable::Unreadable(_) => {}
    }
    Ok(())
}

/// Returns true if the last leader has released its Lease, or has not renewed it. With
/// `--leader-elect=false`, there is no Lease.
pub(crate) async fn is_stopped(reader: &FactReader<'_>) -> bool {
    let lease = read_lease(reader).await;
    let lease = lease.read().and_then(Option::as_ref);
    lease.is_some_and(|lease| !lease.is_held)
}

/// Prints a warning if the operator has stopped.
pub(crate) async fn warn_if_stopped(cluster: &ConnectedCluster) {
    if is_stopped(&FactReader::new(cluster)).await {
        print_warning(format_args!("{STOPPED}; see: kubectl sriov status"));
    }
}

/// Reads the Lease of the operator. This takes some seconds if its holder does not renew it.
pub(crate) async fn read_lease(reader: &FactReader<'_>) -> Readable<Option<ObservedLease>> {
    let cluster = reader.cluster;
    let lease = Box::pin(ObservedLease::read(
        &cluster.client,
        &cluster.namespace,
        LEASE_NAME,
    ))
    .await;
    reader
        .answer(&cluster.collection::<Lease>().right("get"), lease)
        .or_absent()
}

/// Returns the namespaces with the best sign of an installation.
async fn search(reader: &FactReader<'_>) -> Readable<BTreeSet<String>> {
    let mut signs = ClusterSigns::default();
    let add = |PartialObjectMeta { metadata, .. }: PartialObjectMeta| {
        if is_reconciled(metadata.finalizers.as_ref()) {
            signs.reconciled.extend(metadata.namespace.clone());
        }
        signs.with_config.extend(metadata.namespace);
    };
    let all = configs().metadata_only();
    let listed = reader.for_each(&all, add).await.or_absent();
    if signs.reconciled.is_empty() || signs.reconciled != signs.with_config {
        let running = namespaces(reader, operators(None)).await;
        signs.with_deployment = running.required().unwrap_or_default();
    }
    // A Deployment is enough for a user who may not list the configs.
    if signs.in_use().is_empty() && !signs.with_deployment.is_empty() {
        return Readable::Read(signs.best());
    }
    listed.map(|()| signs.best())
}

async fn namespaces(reader: &FactReader<'_>, all: Collection) -> Readable<BTreeSet<String>> {
    let mut found = BTreeSet::new();
    let all = all.metadata_only();
    let add = |object: PartialObjectMeta| found.extend(object.metadata.namespace);
    let listed = reader.for_each(&all, add).await;
    listed.map(|()| found)
}

async fn has_config(reader: &FactReader<'_>) -> Readable<bool> {
    let config = reader.one::<IgnoredAny>(Part::Config).await;
    config.map(|config| config.is_some())
}

async fn has_any(reader: &FactReader<'_>, all: Collection) -> Readable<bool> {
    let first = all.metadata_only().only_first(1);
    let found = reader.list::<IgnoredAny>(&first).await;
    found.map(|found| !found.is_empty())
}

fn configs() -> Collection {
    Collection::of::<SriovOperatorConfig>(None).named(DEFAULT_CONFIG_NAME)
}

fn operators(namespace: Option<&str>) -> Collection {
    Collection::of::<Deployment>(namespace).with_label(OPERATOR_LABEL, OPERATOR_NAME)
}

fn node_states(namespace: &str) -> Collection {
    Collection::of::<SriovNetworkNodeState>(Some(namespace))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::{API_VERSION, OPERATOR_CONFIG_FINALIZER},
        testing::fake_api::FakeApi,
    };

    #[tokio::test]
    async fn the_best_sign_of_an_installation_decides() {
        // The columns have the namespaces with a reconciled config, another config and an operator.
        for (reconciled, other, running, expected) in [
            ("", "a", "", "a"),
            ("", "a", "b", "b"),
            ("b", "a", "", "b"),
            ("b", "", "a", "b"),
            ("", "a b", "b c", "b"),
            ("a", "b", "b", "a b"),
        ] {
            let api = FakeApi::default();
            for (namespaces, finalizer) in [(reconciled, OPERATOR_CONFIG_FINALIZER), (other, "a/b")]
            {
                for it in namespaces.split_whitespace() {
                    let path = format!("/apis/{API_VERSION}/namespaces/{it}/sriovoperatorconfigs");
                    let metadata =
                        json!({"name": "default", "namespace": it, "finalizers": [finalizer]});
                    api.put(&path, json!({"metadata": metadata}));
                }
            }
            for it in running.split_whitespace() {
                let path = format!("/apis/apps/v1/namespaces/{it}/deployments");
                let labels = json!({OPERATOR_LABEL: OPERATOR_NAME});
                let metadata = json!({"name": "operator", "namespace": it, "labels": labels});
                api.put(&path, json!({"metadata": metadata}));
            }
            let found = search(&FactReader::new(&ConnectedCluster::fake(&api))).await;
            let found: Vec<String> = found.required().unwrap().into_iter().collect();
            assert_eq!(
                found.join(" "),
                expected,
                "{reconciled}, {other}, {running}"
            );
        }
    }

    #[tokio::test]
    async fn a_config_in_another_namespace_owns_the_nodes_if_its_node_states_are_hidden() {
        let api = FakeApi::default();
        let path = format!("/apis/{API_VERSION}/namespaces/other/sriovoperatorconfigs");
        api.put(
            &path,
            json!({"metadata": {"name": "default", "namespace": "other"}}),
        );
        let cluster = ConnectedCluster::fake(&api);
        ensure_owns_nodes(&cluster).await.unwrap();
        api.fail("sriovnetworknodestates", Some(http::StatusCode::FORBIDDEN));
        let error = ensure_owns_nodes(&cluster).await.unwrap_err().to_string();
        assert!(error.contains("in namespace other"), "{error}");
    }
}
