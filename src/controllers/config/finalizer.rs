//! Adds and removes the operator's finalizer of the config.

use json_patch::Patch as JsonPatch;
use kube::{Api, api::Patch};

use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_CONFIG_FINALIZER, SriovOperatorConfig},
    k8s::{
        apply::{finalizers, patch_params},
        call::{CallError, call, found},
    },
};

/// Returns whether the config has the operator's finalizer.
pub(crate) fn is_present(config: &SriovOperatorConfig) -> bool {
    finalizers(config)
        .iter()
        .any(|finalizer| finalizer == OPERATOR_CONFIG_FINALIZER)
}

/// Adds the operator's finalizer, and returns the changed config. Fails as outdated if the config has changed since it was read.
pub(crate) async fn add(
    api: &Api<SriovOperatorConfig>,
    config: &SriovOperatorConfig,
) -> Result<Option<SriovOperatorConfig>, CallError> {
    let version = config.metadata.resource_version.as_deref();
    let addition = finalizers::addition(version, finalizers(config), OPERATOR_CONFIG_FINALIZER);
    patch("add the finalizer of", api, addition).await
}

/// Removes the operator's finalizer.
pub(crate) async fn remove(
    api: &Api<SriovOperatorConfig>,
    config: &SriovOperatorConfig,
) -> Result<(), CallError> {
    let uid = config.metadata.uid.as_deref();
    let removal = finalizers::removal(uid, finalizers(config), OPERATOR_CONFIG_FINALIZER);
    patch("remove the finalizer of", api, removal)
        .await
        .map(drop)
}

async fn patch(
    verb: &'static str,
    api: &Api<SriovOperatorConfig>,
    patch: Option<JsonPatch>,
) -> Result<Option<SriovOperatorConfig>, CallError> {
    let Some(patch) = patch else {
        return Ok(None);
    };
    let (params, patch) = (patch_params(), Patch::Json::<()>(patch));
    let request = api.patch(DEFAULT_CONFIG_NAME, &params, &patch);
    found(call(verb, "SriovOperatorConfig default", request).await)
}

pub(crate) fn finalizers(config: &SriovOperatorConfig) -> &[String] {
    config.metadata.finalizers.as_deref().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::k8s::fake_api::FakeApi;

    #[tokio::test(start_paused = true)]
    async fn a_write_without_an_answer_ends() {
        let server = FakeApi::default();
        server.set_silent(true);
        let api = Api::namespaced(server.client(), "sriov");
        let error = add(&api, &SriovOperatorConfig::default())
            .await
            .unwrap_err();
        assert!(
            error.to_string().ends_with("no answer within 20s"),
            "{error}"
        );
    }
}
