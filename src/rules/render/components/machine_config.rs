//! The systemd units that configure the NICs at boot on OpenShift, as a MachineConfig.

use crate::rules::render::{
    ComponentError, RenderInput,
    catalog::{MACHINE_CONFIGURATION, object},
    definition::{ComponentDefinition, ComponentValues},
};

pub(crate) const DEFINITION: ComponentDefinition = ComponentDefinition {
    name: "machine-config",
    objects: &[object(
        MACHINE_CONFIGURATION,
        "MachineConfig",
        "sriov-config-service",
    )],
    former_objects: &[],
    is_enabled: |config| config.configuration_mode.as_deref() == Some("systemd"),
    values,
};

fn values(input: &RenderInput<'_>) -> Result<Option<ComponentValues>, ComponentError> {
    if !input.is_openshift() {
        return Ok(None);
    }
    if input.hypershift {
        return Err(ComponentError::Unsupported(
            "spec.configurationMode is systemd, which a hosted control plane (Hypershift) does not support: \
             it must be daemon",
        ));
    }
    // Without the role, no MachineConfigPool selects the object.
    let mut labels = input.node_selector().cloned().unwrap_or_default();
    labels.insert(
        "machineconfiguration.openshift.io/role".to_owned(),
        "worker".to_owned(),
    );
    Ok(Some(ComponentValues::default().with("labels", labels)?))
}
