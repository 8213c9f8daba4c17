//! The requests of the controller of pools.

use kube::{
    Api, Client,
    api::{DynamicObject, Patch, PatchParams},
};

use crate::{
    api::{FIELD_MANAGER, POOL_FINALIZER},
    base::{
        finalizers::{FinalizerChange, Finalizers},
        object::Cached,
    },
    controllers::writes::calls::{POOL, ResourceRef},
    k8s::{
        apply::Kind,
        call::{CallError as Error, Deletion, call, delete, found, with_uid},
    },
    rules::{
        render::machine_config::{Offload, live_drop_in, machine_config, machine_config_name},
        rollout::stored::StoredPool,
    },
};

pub(crate) struct PoolWriter {
    client: Client,
    namespace: String,
}

impl PoolWriter {
    pub(crate) fn new(client: Client, namespace: &str) -> Self {
        Self {
            client,
            namespace: namespace.to_owned(),
        }
    }

    /// The operator's namespace.
    pub(crate) fn namespace(&self) -> &str {
        &self.namespace
    }

    /// Returns the drop-in of a MachineConfig that exists, and needs no other repair.
    pub(crate) async fn read_drop_in(&self, name: &str) -> Result<Option<String>, Error> {
        let api = self.machine_configs();
        let live = found(call("read", described(name), api.get(name)).await)?;
        Ok(live_drop_in(
            &serde_json::to_value(live).unwrap_or_default(),
        ))
    }

    /// Applies the MachineConfig of a MachineConfigPool.
    pub(crate) async fn apply(&self, offload: &Offload) -> Result<DynamicObject, Error> {
        let name = machine_config_name(&offload.machine_pool);
        let params = PatchParams::apply(FIELD_MANAGER).force();
        let patch = Patch::Apply(machine_config(offload));
        let api = self.machine_configs();
        let applied = api.patch(&name, &params, &patch);
        call("apply", &described(&name), applied).await
    }

    /// Deletes the MachineConfig with this uid.
    pub(crate) async fn delete(&self, name: &str, uid: &str) -> Result<Deletion, Error> {
        let api = self.machine_configs();
        let params = with_uid(uid);
        call("delete", described(name), delete(&api, name, &params)).await
    }

    /// Adds or removes the finalizer of a pool. Returns its JSON text, unless there is nothing to
    /// do or it does not exist.
    pub(crate) async fn change_finalizer(
        &self,
        name: &str,
        pool: &Cached<StoredPool>,
        change: FinalizerChange,
    ) -> Result<Option<String>, Error> {
        let current = Finalizers {
            uid: &pool.uid,
            version: &pool.version.to_string(),
            names: &pool.finalizers,
        };
        ResourceRef::new(POOL, &self.namespace, name, &pool.uid)
            .change_finalizer(&self.client, current, change, POOL_FINALIZER)
            .await
    }

    fn machine_configs(&self) -> Api<DynamicObject> {
        Kind::MACHINE_CONFIG.api(&self.client, "")
    }
}

fn described(name: &str) -> String {
    format!("MachineConfig {name}")
}
