//! Finds the objects of the operator that still exist, and the reason why each of them does.

use futures::{StreamExt, stream};
use kube::ResourceExt;

use super::{
    AT_ONCE, CONFIG, Cleaner,
    problem::{CleanupProblem, RemainingObject},
};
use crate::{
    api::DEFAULT_CONFIG_NAME,
    certs::secrets::removal,
    k8s::apply::{Kind, ObjectRef},
    rules::render::{Component, inventory, plugin_volume::PLUGIN_MAPS},
};

impl Cleaner {
    /// Returns false if the role names only the first ConfigMap of the device plugin. Only a large
    /// cluster needs the others, and the garbage collector deletes them with the config too.
    pub(super) async fn can_read_all_plugin_config_maps(&self) -> bool {
        let map = ObjectRef {
            kind: &Kind::CONFIG_MAP,
            name: PLUGIN_MAPS[1].into(),
        };
        !self
            .applier
            .get_managed(&map)
            .await
            .is_err_and(|error| error.is_forbidden())
    }

    /// Returns the objects of the operator that still exist, and the errors of those that cannot be
    /// read.
    pub(super) async fn remaining_objects(&self) -> (Vec<RemainingObject>, Vec<CleanupProblem>) {
        let mut remaining = Vec::new();
        let mut problems = Vec::new();
        match self.read(&self.configs, CONFIG, DEFAULT_CONFIG_NAME).await {
            Ok(Some(config)) if !self.dry_run => remaining.push(RemainingObject {
                object: format!("{CONFIG} {DEFAULT_CONFIG_NAME}"),
                reason: describe_finalizers(config.finalizers()),
            }),
            Ok(_) => {}
            Err(error) => problems.push(error.into()),
        }
        let with_further_maps = self.can_read_all_plugin_config_maps().await;
        let objects = Component::ALL
            .into_iter()
            .flat_map(|component| {
                ObjectRef::all(inventory::objects_to_clean_up(component, with_further_maps))
            })
            .map(|object| async move { (self.applier.get_managed(&object).await, object) });
        let mut objects = stream::iter(objects).buffered(AT_ONCE);
        while let Some((live, object)) = objects.next().await {
            match live {
                Ok(Some(live)) => remaining.push(RemainingObject {
                    object: object.to_string(),
                    reason: describe_finalizers(
                        &serde_json::from_value::<Vec<String>>(
                            live["metadata"]["finalizers"].clone(),
                        )
                        .unwrap_or_default(),
                    ),
                }),
                Ok(None) => {}
                Err(error) => problems.push(error.into()),
            }
        }
        for secret in removal::find_managed(&self.namespaced(), &self.secrets, &self.owner).await {
            match secret {
                Ok(metadata) => remaining.push(RemainingObject {
                    object: format!("Secret {}", metadata.name.unwrap_or_default()),
                    reason: describe_finalizers(&metadata.finalizers.unwrap_or_default()),
                }),
                Err(error) => problems.push(error.into()),
            }
        }
        (remaining, problems)
    }
}

/// Returns the reason why an object exists although the operator deletes it.
fn describe_finalizers(finalizers: &[String]) -> String {
    if finalizers.is_empty() {
        "it is being deleted".to_owned()
    } else {
        format!("it is kept by the finalizers {}", finalizers.join(", "))
    }
}
