//! Reads a running cluster. A tenant may read only the networks of a namespace, which is enough to
//! check pods.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;

use crate::{
    cli::{
        input::{
            cluster::{
                ConnectedCluster, FactReader, ReadError, UnreadableCause, claims, misplaced,
                operator_settings, part::changes_nodes, pod_networks::networks_of,
            },
            files::{Document, workload::set_namespace},
        },
        preview::{
            api_server::kubectl_apply::use_context,
            source::{
                flags::{SourceArgs, kinds},
                live,
            },
            state::ClusterState,
        },
    },
    k8s::{apply::Kind, collection::Collection},
    rules::validate::ResourceKind,
};

const ASSUMED_INJECTOR: &str = "assuming that the injector is on and has its default settings, \
     because you have no permission to read the whole installation";

/// Reads the objects that the documents depend on. Gives pods the namespace that kubectl would
/// choose.
pub(super) async fn read_cluster(
    source: &SourceArgs,
    documents: &mut [Document],
) -> Result<ClusterState> {
    let cluster = source.cluster.connect_to_installation().await?;
    misplaced::warn_in_preview(&cluster, misplaced::ALL_KINDS, documents).await;
    let without_namespace = use_context(&cluster, documents);
    let whole = live::read(
        &cluster,
        &source.given_settings(),
        &kinds(documents),
        documents,
    )
    .await;
    let mut state = match whole {
        Ok(state) => state,
        Err(error) if is_forbidden(&error) && !has_custom_resource(documents) => {
            let mut state =
                read_as_tenant(source, cluster.clone(), documents, &without_namespace).await?;
            state.ignored.push(ASSUMED_INJECTOR.to_owned());
            state
        }
        Err(error) => return Err(error),
    };
    let kinds = kinds(documents);
    if changes_nodes(&kinds) {
        live::read_networks(&cluster, &kinds, &mut state).await;
    }
    state.claims = claims::read_for_documents(&cluster.client, documents).await;
    Ok(state)
}

fn is_forbidden(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<ReadError>()
        .is_some_and(|error| error.cause == UnreadableCause::Forbidden)
}

fn has_custom_resource(documents: &[Document]) -> bool {
    kinds(documents)
        .into_iter()
        .any(|kind| ResourceKind::parse(kind).is_some())
}

/// Reads only the networks that the pods and workloads select. Fails if the user may not read that
/// of a pod, because it decides the verdict.
async fn read_as_tenant(
    source: &SourceArgs,
    mut cluster: ConnectedCluster,
    documents: &mut [Document],
    without_namespace: &[usize],
) -> Result<ClusterState> {
    // A tenant cannot see the operator, so the flag names the namespace of the pods, as with
    // kubectl.
    if let Some(namespace) = source.cluster.namespace_flag() {
        for index in without_namespace {
            set_namespace(&mut documents[*index].object, namespace);
        }
        cluster = source.cluster.connect_to(None).await?;
    }
    let settings = operator_settings::read(&cluster, &source.given_settings()).await?;
    let multus_namespace = &settings.admission.injector.multus_namespace;
    let networks: BTreeSet<(String, String)> = documents
        .iter()
        .filter(|document| document.object["kind"] == "Pod")
        .flat_map(|pod| networks_of(&pod.object, multus_namespace))
        .collect();
    let mut state = ClusterState::new(settings).expecting(documents);
    let reader = FactReader::new(&cluster);
    for (namespace, name) in networks {
        let nads = Collection::new(Kind::NETWORK_ATTACHMENT_DEFINITION.path(&namespace));
        if let Some(nad) = reader.get::<Value>(&nads, &name).await.required()? {
            state.insert(&nad);
        }
    }
    live::read_workload_networks(&cluster, documents, &mut state).await;
    Ok(state)
}
