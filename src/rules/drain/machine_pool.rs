//! The parts of a MachineConfigPool that drains use.

use serde::Deserialize;

use super::pause::MachinePoolView;
use crate::api::pool_config::LabelSelector;

/// A MachineConfigPool.
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct MachinePool {
    metadata: MachinePoolMetadata,
    #[serde(default)]
    spec: MachinePoolSpec,
    #[serde(default)]
    status: Option<StoredMachinePoolStatus>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachinePoolMetadata {
    #[serde(default)]
    annotations: Option<MachinePoolAnnotations>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachinePoolAnnotations {
    #[serde(rename = "sriovnetwork.openshift.io/state")]
    record: Option<Box<str>>,
}

#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "camelCase")]
struct MachinePoolSpec {
    paused: Option<bool>,
    configuration: Option<MachineConfigName>,
    node_selector: Option<LabelSelector>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct StoredMachinePoolStatus {
    configuration: Option<MachineConfigName>,
}

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct MachineConfigName {
    name: Option<Box<str>>,
}

impl MachinePool {
    /// The pool as the rules for pauses see it.
    pub(crate) fn view(&self) -> MachinePoolView<'_> {
        fn name(configuration: Option<&MachineConfigName>) -> Option<&str> {
            configuration?
                .name
                .as_deref()
                .filter(|name| !name.is_empty())
        }
        let annotations = self.metadata.annotations.as_ref();
        let status = self.status.as_ref();
        MachinePoolView {
            record: annotations.and_then(|annotations| annotations.record.as_deref()),
            paused: self.spec.paused.unwrap_or_default(),
            target: name(self.spec.configuration.as_ref()),
            reached: name(status.and_then(|status| status.configuration.as_ref())),
        }
    }

    /// Selects the nodes of the pool.
    pub(crate) fn node_selector(&self) -> Option<&LabelSelector> {
        self.spec.node_selector.as_ref()
    }
}
