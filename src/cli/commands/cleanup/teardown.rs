//! Deletes the config, and then the components and the certificates, as the leader does.

use futures::future::join_all;
use kube::Resource;

use super::{CONFIG, Cleaner, problem::CleanupProblem};
use crate::{
    api::{DEFAULT_CONFIG_NAME, OPERATOR_CONFIG_FINALIZER},
    certs::secrets::removal,
    installation::keep_pause,
    k8s::{
        apply::{ObjectRef, teardown},
        call::CallError,
    },
    rules::{
        render::{Component, inventory},
        rollout::hold::TRIALS,
    },
};

impl Cleaner {
    /// Deletes the config, so that a running operator deploys nothing more. No webhook denies a
    /// deletion. Returns false if the config has to stay, because its pause would get lost.
    pub(super) async fn delete_config(&mut self) -> bool {
        let config = match self.read(&self.configs, CONFIG, DEFAULT_CONFIG_NAME).await {
            Ok(Some(config)) => config,
            Ok(None) => return true,
            Err(error) => {
                self.problems.push(error.into());
                return true;
            }
        };
        match Box::pin(keep_pause(&self.client, &config, self.dry_run)).await {
            Ok(true) => self.print_step(&format!("keep the pause in ConfigMap {TRIALS}")),
            Ok(false) => {}
            Err(error) => {
                self.problems.push(error.into());
                return false;
            }
        }
        if let Some(uid) = &config.metadata.uid {
            self.applier.set_config_uid(uid);
        }
        self.owner = config.controller_owner_ref(&()).unwrap_or_default();
        if config.metadata.deletion_timestamp.is_some() {
            return true;
        }
        self.print_step(&format!("remove {CONFIG} {DEFAULT_CONFIG_NAME}"));
        if let Err(error) = self.delete(&self.configs, CONFIG, &config.metadata).await {
            self.problems.push(error.into());
        }
        true
    }

    /// Does what the operator does when its config is deleted: deletes the components and the
    /// certificates, and removes the finalizer.
    pub(super) async fn tear_down(&mut self) -> Vec<CleanupProblem> {
        self.applier.forget();
        let mut problems = Vec::new();
        let with_further_maps = self.can_read_all_plugin_config_maps().await;
        let removals = Component::ALL.map(|component| {
            let objects =
                ObjectRef::all(inventory::objects_to_clean_up(component, with_further_maps));
            teardown::remove(&self.applier, objects)
        });
        let removals = join_all(removals).await;
        let is_registered = removals.iter().any(|removal| removal.is_registered);
        for removal in removals {
            for object in removal.removed {
                self.print_step(&format!("remove {object}"));
            }
            problems.extend(removal.errors.into_iter().map(CleanupProblem::from));
        }
        if is_registered {
            return problems;
        }
        for secret in removal::delete_managed(&self.namespaced(), &self.secrets, &self.owner).await
        {
            match secret {
                Ok(secret) => self.print_step(&format!(
                    "remove Secret {}",
                    secret.name.unwrap_or_default()
                )),
                Err(error) => problems.push(error.into()),
            }
        }
        if problems.is_empty()
            && let Err(error) = self.release_config().await
        {
            problems.push(error.into());
        }
        problems
    }

    /// Removes the finalizer of the config.
    async fn release_config(&mut self) -> Result<(), CallError> {
        let config = self
            .read(&self.configs, CONFIG, DEFAULT_CONFIG_NAME)
            .await?;
        let Some(config) = config else {
            return Ok(());
        };
        let what = format!("{CONFIG} {}/{DEFAULT_CONFIG_NAME}", self.namespace);
        let removed = self.remove_from(
            &self.configs,
            &what,
            config.metadata,
            OPERATOR_CONFIG_FINALIZER,
        );
        if removed.await? {
            let step = format!("remove finalizer {OPERATOR_CONFIG_FINALIZER} of {CONFIG} default");
            self.print_step(&step);
        }
        Ok(())
    }
}
