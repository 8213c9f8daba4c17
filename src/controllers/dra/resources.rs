//! Writes the base class, and the class and the attributes of each resource that a node of the
//! driver has.

use std::collections::BTreeMap;

use super::{DraController, key::DraKey};
use crate::{
    api::SriovOperatorConfig,
    k8s::call::CallError as Error,
    rules::node::dra::{
        ClassSettings, DRIVER, base_class, device_attributes, device_class, object_name,
    },
};

impl DraController {
    pub(super) async fn reconcile_resources(
        &self,
        config: Option<&SriovOperatorConfig>,
    ) -> Result<(), Error> {
        let nodes = self.dra_nodes();
        let mut resources: BTreeMap<String, Box<str>> = BTreeMap::new();
        let mut is_complete = true;
        let mut result = Ok(());
        if let Some(config) = config {
            result = self.apply_base_class(config).await;
            for node in &nodes {
                let state = self.states.get(&self.namespace, node);
                // A node whose node state is deleted keeps its VFs.
                is_complete &= state.is_some();
                let names = state
                    .iter()
                    .flat_map(|state| &state.vfs)
                    .map(|(name, _)| name);
                resources.extend(names.map(|name| (object_name(name), name.clone())));
            }
            for resource in resources.values() {
                // One resource must not delay the others.
                result = result.and(self.apply_resource(resource, config).await);
            }
        }
        let is_wanted =
            |name: &str| resources.contains_key(name) || (name == DRIVER && config.is_some());
        if is_complete {
            for objects in [&self.classes, &self.attributes] {
                for name in objects.names().iter().filter(|name| !is_wanted(name)) {
                    objects.delete(name).await?;
                }
            }
        }
        // A node offers only the resources that have a class.
        for node in nodes {
            self.queue.add(DraKey::Offer(node));
        }
        result
    }

    /// Applies the base class, unless the cluster has no classes, or has that one from others.
    async fn apply_base_class(&self, config: &SriovOperatorConfig) -> Result<(), Error> {
        let is_foreign = self.base_class.get("", DRIVER).is_some() && !self.classes.has(DRIVER);
        if is_foreign || self.base_class.health().is_unknown_kind() {
            return Ok(());
        }
        self.classes.apply(base_class(), config).await
    }

    async fn apply_resource(
        &self,
        resource: &str,
        config: &SriovOperatorConfig,
    ) -> Result<(), Error> {
        let prefix = &self.settings.components.resource_prefix;
        self.attributes
            .apply(device_attributes(prefix, resource), config)
            .await?;
        let settings = self
            .cluster
            .read(|cluster| ClassSettings::of_resource(cluster, resource));
        // While the policies are deleted or differ, the class stays as it is. The nodes report a
        // difference.
        match settings {
            Ok(Some(settings)) => {
                self.classes
                    .apply(device_class(prefix, resource, settings), config)
                    .await
            }
            Ok(None) | Err(_) => Ok(()),
        }
    }
}
