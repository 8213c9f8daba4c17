//! Infers the namespace of the operator from the objects of a cluster, of a dump or of files.
//!
//! The best sign is an object that an operator has written. The next one is its Deployment, because
//! a user can have applied a config to the wrong namespace.

use std::collections::BTreeSet;

use k8s_openapi::api::apps::v1::Deployment;
use serde::Deserialize;
use serde_json::Value;

use super::operator_deployment::is_operator;
use crate::{
    api::{API_VERSION, OPERATOR_CONFIG_FINALIZER},
    base::names::check_dns_label,
    cli::input::files::Document,
    rules::validate::ResourceKind,
};

/// The namespace of the operator if nothing else is known.
pub(crate) const DEFAULT_NAMESPACE: &str = "sriov-network-operator";

/// Returns true for the finalizers of a config that an operator has reconciled.
pub(crate) fn is_reconciled(finalizers: Option<&Vec<String>>) -> bool {
    let mut finalizers = finalizers.into_iter().flatten();
    finalizers.any(|it| it == OPERATOR_CONFIG_FINALIZER)
}

/// The namespaces of a running cluster that have each sign of an installation.
#[derive(Default)]
pub(crate) struct ClusterSigns {
    pub(crate) with_config: BTreeSet<String>,
    pub(crate) reconciled: BTreeSet<String>,
    pub(crate) with_deployment: BTreeSet<String>,
}

impl ClusterSigns {
    /// Returns the namespaces whose config is reconciled, or has a Deployment beside it.
    pub(crate) fn in_use(&self) -> BTreeSet<String> {
        &self.reconciled | &(&self.with_config & &self.with_deployment)
    }

    /// Returns all namespaces with the best sign, so that the user must choose between several.
    pub(crate) fn best(self) -> BTreeSet<String> {
        let signs = [self.in_use(), self.with_deployment, self.with_config];
        signs
            .into_iter()
            .find(|it| !it.is_empty())
            .unwrap_or_default()
    }
}

/// Returns the namespace of the operator in a dump. A preview changes nothing, so it chooses one.
pub(crate) fn of_dump(dump: &[Document]) -> &str {
    let guess = of_files(dump);
    if !used_in_dump(dump).is_empty() {
        return guess;
    }
    namespaces(dump, is_own_deployment)
        .min_by_key(|it| *it != guess)
        .unwrap_or(guess)
}

/// Returns the namespaces of a dump in which an operator has run.
pub(crate) fn used_in_dump(dump: &[Document]) -> BTreeSet<&str> {
    namespaces(dump, is_in_use).collect()
}

/// Returns the namespaces of a dump that have any sign of an installation.
pub(crate) fn possible_in_dump(dump: &[Document]) -> BTreeSet<String> {
    let found = namespaces(dump, |it| is_of_installation(it) || is_own_deployment(it));
    found.map(str::to_owned).collect()
}

/// Returns the namespace of the objects that work only in the namespace of the operator, so that a
/// wrong default denies none of them.
pub(crate) fn of_files(documents: &[Document]) -> &str {
    let signs: [fn(&Value) -> bool; 6] = [
        is_node_state,
        is_in_use,
        is_of_installation,
        |it| {
            it["kind"] == ResourceKind::NodePolicy.as_str()
                || it["kind"] == ResourceKind::PoolConfig.as_str()
        },
        |it| {
            let own = &it["metadata"]["namespace"];
            let target = &it["spec"]["networkNamespace"];
            own == DEFAULT_NAMESPACE
                || (target.as_str().is_some_and(|it| !it.is_empty()) && own != target)
        },
        |it| it["apiVersion"] == API_VERSION,
    ];
    let best = |is_sign| namespaces(documents, is_sign).min_by_key(|it| *it != DEFAULT_NAMESPACE);
    signs
        .into_iter()
        .find_map(best)
        .unwrap_or(DEFAULT_NAMESPACE)
}

fn is_of_installation(object: &Value) -> bool {
    is_node_state(object) || object["kind"] == ResourceKind::OperatorConfig.as_str()
}

/// Returns true for an object that an operator in its namespace has written.
fn is_in_use(object: &Value) -> bool {
    let finalizers = Vec::<String>::deserialize(&object["metadata"]["finalizers"]);
    is_node_state(object) || is_reconciled(finalizers.ok().as_ref())
}

fn is_node_state(object: &Value) -> bool {
    object["kind"] == "SriovNetworkNodeState"
}

fn is_own_deployment(object: &Value) -> bool {
    let deployment = || Deployment::deserialize(object);
    object["kind"] == "Deployment" && deployment().is_ok_and(|it| is_operator(&it))
}

fn namespaces(documents: &[Document], is_sign: fn(&Value) -> bool) -> impl Iterator<Item = &str> {
    let signs = documents.iter().filter(move |it| is_sign(&it.object));
    let namespaces = signs.filter_map(|it| it.object["metadata"]["namespace"].as_str());
    namespaces.filter(|namespace| check_dns_label(namespace).is_ok())
}
