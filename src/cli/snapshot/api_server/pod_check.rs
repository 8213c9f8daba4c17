//! Checks one pod as the injector does.

use serde_json::Value;

use super::{
    checked_object::{CheckedObject, ObjectError},
    cluster_state::ClusterState,
    skipped_pods,
};
use crate::{
    base::text::ShortList,
    cli::snapshot::pod_networks::networks_of,
    rules::{
        inject::{self, Injection, KnownClaims, KnownNads, PodReview},
        render::Component,
    },
};

/// The warning about a pod that would get its VFs from the injector.
pub(crate) const INJECTOR_OFF: &str = "the injector is off, so a pod gets a VF only if its \
    containers request the resource. To turn it on, set spec.enableInjector of the \
    SriovOperatorConfig";

/// Adds the patch, the warnings and the errors of the injector to `checked`.
pub(super) fn check_pod(state: &ClusterState, object: &Value, checked: &mut CheckedObject) {
    let ClusterState {
        nads,
        control_switches,
        ..
    } = state;
    let nads = if state.is_complete {
        KnownNads::listed(nads, nads)
    } else {
        KnownNads::watched(nads)
    };
    let text = object.to_string();
    let multus_namespace = &state.settings.admission.injector.multus_namespace;
    let claims = KnownClaims::Read(&state.claims);
    let injection = PodReview::new(&checked.namespace, &text).map(|pod| {
        inject::decide_with_claims(&pod, nads, claims, control_switches, multus_namespace)
            .unwrap_or_else(Injection::from)
    });
    let is_off =
        state.stored_config().is_some() && !Component::Injector.is_enabled(&state.config().spec);
    let not_injected = if skipped_pods::is_skipped(state, &checked.namespace) {
        Some(skipped_pods::warning(&checked.namespace))
    } else {
        let is_unknown = matches!(injection, Ok(Injection::UnknownNetwork));
        (is_off && !is_unknown).then(|| INJECTOR_OFF.to_owned())
    };
    match injection {
        Ok(Injection::Patched { .. } | Injection::UnknownNetwork) if not_injected.is_some() => {
            checked.warnings.extend(not_injected);
        }
        // Nothing denies this pod, but Multus fails with the same mistakes.
        Ok(Injection::Denied { errors, .. }) if not_injected.is_some() => {
            checked.warnings.extend(not_injected);
            checked
                .warnings
                .extend(errors.iter().map(ToString::to_string));
        }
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
