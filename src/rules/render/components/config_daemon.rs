//! The config daemon, which configures the NICs of a node and installs the CNI plugins.

use crate::{
    api::RESERVED_VARIABLES,
    rules::render::{
        ComponentError, RenderInput, RenderWarning,
        catalog::{APPS, CONFIG_DAEMON, object},
        definition::{ComponentDefinition, ComponentValues},
    },
};

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "config-daemon",
    objects: &[object(APPS, "DaemonSet", CONFIG_DAEMON)],
    former_objects: &[],
    is_enabled: |_| true,
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    let variables = input.config.config_daemon_env_vars.iter().flatten();
    let (reserved, variables): (Vec<_>, Vec<_>) =
        variables.partition(|(name, _)| RESERVED_VARIABLES.contains(&name.as_str()));
    let warnings = reserved.into_iter().map(|(name, _)| name.clone());
    let values = ComponentValues {
        warnings: warnings.map(RenderWarning::ReservedVariable).collect(),
        ..ComponentValues::default()
    };
    Ok(Some(values.with("variables", variables)?))
}
