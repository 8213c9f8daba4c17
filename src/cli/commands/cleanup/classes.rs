//! Deletes the `DeviceClass`es of DRA pools. They have no namespace, so Kubernetes does not delete
//! them with the config.

use kube::{ResourceExt, api::ListParams};

use super::Cleaner;
use crate::{
    api::{MANAGED_BY, MANAGED_BY_LABEL},
    cli::output,
    k8s::{call::call, claims},
};

impl Cleaner {
    pub(super) async fn delete_classes(&mut self) {
        let api = claims::DEVICE_CLASS.api(&self.client, "");
        let params = ListParams::default().labels(&format!("{MANAGED_BY_LABEL}={MANAGED_BY}"));
        let classes = match call("list", "DeviceClasses", api.list_metadata(&params)).await {
            Ok(classes) => classes.items,
            // Without this permission or this API, the operator has created no class.
            Err(error) if error.is_forbidden() || error.is_unknown_kind() => return,
            Err(error) => return self.problems.push(error.into()),
        };
        for class in classes {
            match self.delete(&api, "DeviceClass", &class.metadata).await {
                Ok(()) => self.print_step(&format!("remove DeviceClass {}", class.name_any())),
                // The chart value was turned off too early. A class without a driver must not stop
                // the uninstallation.
                Err(error) if error.is_forbidden() => output::print_to_stderr(error),
                Err(error) => self.problems.push(error.into()),
            }
        }
    }
}
