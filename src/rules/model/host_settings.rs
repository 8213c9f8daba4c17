//! The settings of a whole host. They come from its pool, and are `spec.system` of its node state.

use std::sync::Arc;

use serde_json::{Value, json};

use crate::{
    api::{
        SriovNetworkNodeStateSpec, SriovNetworkPoolConfigSpec,
        node_state::System,
        pool_config::{OtherConfig, is_default_offload},
    },
    base::{fingerprint::stable_hash_of, text::non_empty},
};

pub(crate) const OVS_CONFIG: &str = "ovsConfig";

/// The settings of a host. Without any, the value needs no memory on the heap.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct HostSettings(Option<Arc<System>>);

impl HostSettings {
    fn new(mut system: System) -> Self {
        system.rdma_mode.take_if(|mode| mode.is_empty());
        Self((!system.is_empty()).then(|| system.into()))
    }

    pub(crate) fn none() -> &'static Self {
        &Self(None)
    }

    pub(crate) fn of_pool(spec: &SriovNetworkPoolConfigSpec) -> Self {
        Self::new(System {
            ovs_config: spec.custom_offload().cloned(),
            rdma_mode: spec.rdma_mode.clone(),
        })
    }

    pub(crate) fn of_spec(spec: &SriovNetworkNodeStateSpec) -> Self {
        Self::new(spec.system.clone().unwrap_or_default())
    }

    pub(crate) fn to_system(&self) -> System {
        self.0.as_deref().cloned().unwrap_or_default()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    pub(crate) fn rdma_mode(&self) -> Option<&str> {
        non_empty(self.0.as_ref()?.rdma_mode.as_ref())
    }

    pub(crate) fn ovs_config(&self) -> Option<&OtherConfig> {
        self.0.as_ref()?.ovs_config.as_ref()
    }

    /// Returns the name of each setting, with a text that differs for each value. A setting that
    /// has its default has no text, so that an upgrade that adds the setting begins no trial.
    pub(crate) fn versions(&self) -> impl Iterator<Item = (&'static str, Option<String>)> + use<> {
        // Without `..`, so that the compiler reports a new field.
        let System {
            ovs_config,
            rdma_mode,
        } = self.to_system();
        let ovs_config = ovs_config
            .filter(|config| !is_default_offload(config))
            .map(|config| format!("{:08x}", stable_hash_of(&config)));
        [(OVS_CONFIG, ovs_config), ("rdmaMode", rdma_mode)].into_iter()
    }

    /// Returns true if both hosts have a setting with the same value, which is not its default.
    pub(crate) fn shares_setting(&self, other: &Self) -> bool {
        let mut pairs = self.versions().zip(other.versions());
        pairs.any(|(own, theirs)| own.1.is_some() && own == theirs)
    }

    /// Returns the merge patch that changes `spec.system` from these settings to `after`.
    pub(crate) fn patch_to(&self, after: &Self) -> Value {
        let mut patch = json!(after.to_system());
        add_removals(&json!(self.to_system()), &mut patch);
        patch
    }
}

/// Sets each key to null that only `before` has, because a merge patch keeps each omitted key.
fn add_removals(before: &Value, patch: &mut Value) {
    if let (Value::Object(before), Value::Object(patch)) = (before, patch) {
        for (key, old) in before {
            add_removals(old, patch.entry(key).or_insert(Value::Null));
        }
    }
}
