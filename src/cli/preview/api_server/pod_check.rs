//! Checks one pod as the injector does.

use serde_json::Value;

use super::{CheckedObject, checked_object::ObjectError, skipped_pods};
use crate::{
    base::text::ShortList,
    cli::{input::cluster::pod_networks::networks_of, preview::state::ClusterState},
    rules::{
        inject::{self, Injection, KnownClaims, KnownNads, PodReview},
        render::Component,
    },
};

/// Adds the patch, the warnings and the errors of the injector to `checked`.
pub(super) fn check_pod(state: &ClusterState, object: &Value, checked: &mut CheckedObject) {
    if let Some(warnings) = warnings_without_injector(state, object, &checked.namespace) {
        checked.warnings = warnings;
        return;
    }
    let text = object.to_string();
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    let claims = KnownClaims::Read(&state.claims);
    let injection = PodReview::new(&checked.namespace, &text).map(|pod| {
        inject::decide_with_claims(
            &pod,
            known_nads(state),
            claims,
            &state.control_switches,
            multus_namespace,
        )
        .unwrap_or_else(Injection::from)
    });
    match injection {
        Ok(Injection::Unchanged { warnings }) => checked.warnings = warnings,
        Ok(Injection::Patched { patch, warnings }) => {
            checked.patch = serde_json::from_slice(&patch).ok();
            checked.warnings = warnings;
        }
        Ok(Injection::UnknownNetwork) => {
            checked.warnings.push(unknown_networks(state, object));
        }
        Ok(Injection::Denied { errors, warnings }) => {
            checked.warnings = warnings;
            checked.errors.extend(errors.iter().map(ObjectError::from));
        }
        Ok(Injection::Bug(message)) => checked.errors.push(ObjectError {
            line: None,
            field: "object".into(),
            reason: "InternalError",
            message,
        }),
        Err(error) => checked.errors.push((&error).into()),
    }
}

/// Returns the reasons why a pod cannot start by itself, or `None` if the injector receives it.
pub(super) fn warnings_without_injector(
    state: &ClusterState,
    object: &Value,
    namespace: &str,
) -> Option<Vec<String>> {
    let cause = if skipped_pods::is_skipped(state, namespace) {
        format!("the injector skips the namespace {namespace}")
    } else if state.stored_config().is_some()
        && !Component::Injector.is_enabled(&state.config().spec)
    {
        "the injector is off (spec.enableInjector of the SriovOperatorConfig)".to_owned()
    } else {
        return None;
    };
    let text = object.to_string();
    let pod = PodReview::new(namespace, &text).ok()?;
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    let claims = KnownClaims::Read(&state.claims);
    let mut warnings = Vec::new();
    match inject::find_unrequested(
        &pod,
        known_nads(state),
        claims,
        multus_namespace,
        &mut warnings,
    ) {
        Ok(Some(missing)) => warnings.extend(missing.iter().map(|(resource, count)| {
            format!(
                "the pod must request {count} more of {resource} for its networks, because {cause}"
            )
        })),
        Ok(None) => warnings.push(unknown_networks(state, object)),
        // Nothing denies this pod, but Multus fails with the same mistakes.
        Err(errors) => warnings.extend(errors.iter().map(ToString::to_string)),
    }
    Some(warnings)
}

fn known_nads(state: &ClusterState) -> KnownNads<'_> {
    if state.is_complete {
        KnownNads::listed(&state.nads, &state.nads)
    } else {
        KnownNads::watched(&state.nads)
    }
}

/// Returns the warning about the networks that only an unknown cluster can have.
fn unknown_networks(state: &ClusterState, pod: &Value) -> String {
    let warning = "the files do not contain all networks of the pod";
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    let unknown: ShortList = networks_of(pod, multus_namespace)
        .into_iter()
        .filter(|(namespace, name)| !state.nads.has_nad(namespace, name))
        .map(|(namespace, name)| format!("{namespace}/{name}"))
        .collect();
    if unknown.is_empty() {
        return warning.to_owned();
    }
    format!("{warning}: {}", unknown.join(", "))
}
