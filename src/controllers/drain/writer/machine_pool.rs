//! Reads, pauses and resumes MachineConfigPools.

use serde_json::json;

use super::{DrainWriter, annotate};
use crate::{
    api::annotations::STATE,
    base::object::Cached,
    controllers::writes::patcher::for_version,
    k8s::{apply::Kind, call::CallError as Error},
    rules::drain::{MachinePool, pause},
};

impl DrainWriter {
    /// Reads the name of the MachineConfigPool that a MachineConfig was rendered for.
    pub(crate) async fn read_owner(&self, machine_config: &str) -> Result<Option<Box<str>>, Error> {
        let api = Kind::MACHINE_CONFIG.api(&self.client, "");
        let object = format!("MachineConfig {machine_config}");
        let read = self
            .slots
            .call("read", object, api.get_metadata(machine_config));
        let mut owners = read.await?.metadata.owner_references.into_iter().flatten();
        let owner = owners.find(|owner| owner.kind == "MachineConfigPool");
        Ok(owner.map(|owner| owner.name.into()))
    }

    /// Reads a MachineConfigPool from the API server.
    pub(crate) async fn read_pool(&self, name: &str) -> Result<Cached<MachinePool>, Error> {
        let api = Kind::MACHINE_CONFIG_POOL.api(&self.client, "");
        let object = format!("MachineConfigPool {name}");
        Cached::read(&self.slots.call("read", object, api.get(name)).await?)
    }

    /// Pauses or resumes a MachineConfigPool, and records it.
    pub(crate) async fn pause_pool(
        &self,
        name: &str,
        pool: &Cached<MachinePool>,
        pause: bool,
    ) -> Result<(), Error> {
        let Some(pools) = &self.machine_pools else {
            return Ok(());
        };
        let (record, paused) = pause::fields_to_write(pause);
        let mut patch = annotate(json!({ STATE: record }));
        patch["spec"] = json!({ "paused": paused });
        let verb = if pause { "pause" } else { "resume" };
        pools.send(verb, name, for_version(pool, patch)).await
    }
}
