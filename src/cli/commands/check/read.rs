//! Reads a running cluster. A tenant may read only the networks of a namespace, which is enough to
//! check pods.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::Value;

use crate::{
    cli::snapshot::{
        claims,
        client::ConnectedCluster,
        cluster_state::ClusterState,
        input::Document,
        kubectl_apply::warn_about_namespace,
        live, operator_settings,
        pod_networks::networks_of,
        readable::{ReadError, UnreadableCause},
        reader::FactReader,
        source::{SourceArgs, kinds},
        workload::Workload,
    },
    k8s::{apply::Kind, collection::Collection},
    rules::validate::ResourceKind,
};

const ASSUMED_INJECTOR: &str = "assuming that the injector is on and has its default settings, \
     because you have no permission to read the whole installation";

/// The kinds that the injector reads in the namespace of a pod.
const WORKLOAD_KINDS: [&str; 4] = [
    "Pod",
    "NetworkAttachmentDefinition",
    "ResourceClaim",
    "ResourceClaimTemplate",
];

/// Reads the objects that the documents depend on. Gives pods the namespace that kubectl would
/// choose.
pub(super) async fn read_cluster(
    source: &SourceArgs,
    documents: &mut [Document],
) -> Result<ClusterState> {
    let cluster = source.cluster.connect_to_installation().await?;
    warn_about_namespace(&cluster, documents);
    let whole = live::read(
        &cluster,
        &source.given_settings(),
        &kinds(documents),
        documents,
    )
    .await;
    let mut state = match whole {
        Ok(state) => {
            set_default_namespace(documents, cluster.client.default_namespace());
            state
        }
        Err(error) if is_forbidden(&error) && !has_custom_resource(documents) => {
            let mut state = read_as_tenant(source, cluster.clone(), documents).await?;
            state.ignored.push(ASSUMED_INJECTOR.to_owned());
            state
        }
        Err(error) => return Err(error),
    };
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
) -> Result<ClusterState> {
    // A tenant cannot see the operator, so the flag names the namespace of the pods, as with
    // kubectl.
    if let Some(namespace) = source.cluster.namespace_flag() {
        set_default_namespace(documents, namespace);
        cluster = source.cluster.connect_to(None).await?;
    } else {
        set_default_namespace(documents, cluster.client.default_namespace());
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

/// Gives this namespace to the pods, the workloads and their objects, if they have none.
fn set_default_namespace(documents: &mut [Document], namespace: &str) {
    for Document { object, .. } in documents {
        let is_workload = WORKLOAD_KINDS.iter().any(|kind| object["kind"] == *kind)
            || Workload::of(object).is_some();
        if is_workload
            && let Some(Value::Object(metadata)) = object.get_mut("metadata")
            && metadata
                .get("namespace")
                .is_none_or(|it| it.is_null() || it == "")
        {
            metadata.insert("namespace".to_owned(), namespace.into());
        }
    }
}
