//! Adds and removes the operator's finalizer of the config.

use kube::{Client, ResourceExt};

use crate::{
    api::{OPERATOR_CONFIG_FINALIZER, SriovOperatorConfig},
    base::finalizers::{FinalizerChange, Finalizers},
    controllers::writes::calls::ResourceRef,
    k8s::call::CallError,
};

/// Returns whether the config has the operator's finalizer.
pub(crate) fn is_present(config: &SriovOperatorConfig) -> bool {
    config
        .finalizers()
        .iter()
        .any(|finalizer| finalizer == OPERATOR_CONFIG_FINALIZER)
}

/// Adds or removes the operator's finalizer, and returns the JSON text of the changed config. Fails
/// as outdated if the config has changed.
pub(crate) async fn change(
    client: &Client,
    config: &SriovOperatorConfig,
    change: FinalizerChange,
) -> Result<Option<String>, CallError> {
    let current = Finalizers::of(&config.metadata);
    ResourceRef::of_config(config)
        .change_finalizer(client, current, change, OPERATOR_CONFIG_FINALIZER)
        .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::fake_api::FakeApi;

    #[tokio::test(start_paused = true)]
    async fn a_write_without_an_answer_ends() {
        let server = FakeApi::default();
        server.set_silent(true);
        let mut config = SriovOperatorConfig::default();
        config.metadata.namespace = Some("sriov".into());
        let error = change(&server.client(), &config, FinalizerChange::Add)
            .await
            .unwrap_err();
        assert!(
            error.to_string().ends_with("no answer within 20s"),
            "{error}"
        );
    }
}
