//! Decides how much of each object `check` keeps while it reads the files. Most objects of a
//! repository have nothing to do with SR-IOV, and an object needs 30 times the size of its text.

use std::slice;

use anyhow::Result;

use crate::{
    base::object::ObjectTexts as _,
    cli::{
        input::{
            cluster::{
                operator_deployment::{deployments, find_operator},
                operator_namespace::DEFAULT_NAMESPACE,
                operator_settings,
            },
            files::{
                Document,
                input::Retention,
                workload::{self, PodTemplate},
            },
        },
        preview::{
            api_server::{checker::is_reviewed, workload_check::check_workload},
            state::ClusterState,
        },
    },
    rules::render::CONTROL_SWITCHES,
    settings::GivenSettings,
};

/// Returns the function that decides. It needs no cluster, because the files come first.
pub(super) fn rule() -> Result<impl Fn(&Document) -> Retention> {
    let settings = operator_settings::assume(DEFAULT_NAMESPACE, &GivenSettings(Vec::new()))?;
    let empty = ClusterState::new(settings);
    Ok(move |document: &Document| decide(&empty, document))
}

fn decide(empty: &ClusterState, document: &Document) -> Retention {
    let object = &document.object;
    // Each object in the default namespace is a sign that the operator runs there.
    if is_reviewed(object)
        || ClusterState::depends_on(object)
        || object.namespace() == DEFAULT_NAMESPACE
    {
        return Retention::Whole;
    }
    let templates = PodTemplate::all(object);
    if templates.is_empty() && document.warnings.is_empty() {
        return Retention::Nothing;
    }
    let has_claims = |it: &PodTemplate| !it.value["spec"]["resourceClaims"].is_null();
    // Only a built-in kind counts as a workload without its spec.
    let is_needed = !templates.is_empty() && !workload::is_built_in(object)
        || templates.iter().any(has_claims)
        || check_workload(empty, document).is_some()
        || find_operator(deployments(slice::from_ref(document))).is_some();
    if is_needed {
        Retention::Whole
    } else {
        Retention::Text
    }
}

/// Parses the workloads without networks again if a user-defined injection can give them one.
pub(super) fn restore_for_injections(
    state: &ClusterState,
    documents: &mut [Document],
) -> Result<()> {
    let has_switches = |Document { object, .. }: &Document| {
        [object.kind(), object.name()] == ["ConfigMap", CONTROL_SWITCHES.name]
    };
    if state.control_switches.injections.is_empty() && !documents.iter().any(has_switches) {
        return Ok(());
    }
    documents.iter_mut().try_for_each(Document::restore)
}
