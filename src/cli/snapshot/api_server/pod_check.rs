//! Checks one pod as the injector does.

use serde_json::Value;

use super::{
    checked_object::{CheckedObject, ObjectError},
    cluster_state::ClusterState,
    skipped_pods,
};
use crate::rules::{
    inject::{self, Injection, KnownClaims, KnownNads, PodReview},
    render::Component,
};

/// The warning about a pod that would get its VFs from the injector.
pub(crate) const INJECTOR_OFF: &str = "the injector is off, so a pod gets a VF only if its containers request the resource. To turn it on, set spec.enableInjector of the SriovOperatorConfig";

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
    let is_skipped = skipped_pods::is_skipped(state, &checked.namespace);
    match injection {
        Ok(Injection::Patched { .. } | Injection::Denied { .. } | Injection::UnknownNetwork)
            if is_skipped =>
        {
            checked
                .warnings
                .push(skipped_pods::warning(&checked.namespace));
        }
        Ok(Injection::Patched { .. } | Injection::Denied { .. }) if is_off => {
            checked.warnings.push(INJECTOR_OFF.to_owned());
        }
        Ok(Injection::Unchanged { warnings }) => checked.warnings = warnings,
        Ok(Injection::Patched { patch, warnings }) => {
            checked.patch = serde_json::from_slice(&patch).ok();
            checked.warnings = warnings;
        }
        Ok(Injection::UnknownNetwork) => {
            let warning = "the files do not contain all networks of the pod";
            checked.warnings.push(warning.to_owned());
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
