//! The components that the config deploys. Each has a file with its objects, when it is enabled,
//! and the few values that its templates cannot compute.
//!
//! `docs/develop/changes.md` has the steps to add a component.

mod config_daemon;
mod device_plugin;
mod injector;
mod machine_config;
mod metrics_exporter;
mod operator_webhook;
mod webhook;

use std::fmt;

pub(crate) use self::injector::{REQUIRED_ENTRY, add_required_entry, skipped_namespaces};
pub(super) use self::webhook::set_service_port;
use super::{ObjectName, definition::ComponentDefinition};
use crate::api::SriovOperatorConfigSpec;

/// Defines [`Component`] from a table: each component with its module.
macro_rules! components {
    ($($name:ident: $file:ident,)*) => {
        /// A component that the config deploys.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Component {
            $($name,)*
        }

        impl Component {
            /// All components, in the order in which the operator reconciles them.
            pub const ALL: [Self; [$(stringify!($name)),*].len()] = [$(Self::$name),*];

            pub(super) const fn definition(self) -> &'static ComponentDefinition {
                match self {
                    $(Self::$name => &$file::DEFINITION,)*
                }
            }
        }
    };
}

components! {
    OperatorWebhook: operator_webhook,
    Injector: injector,
    ConfigDaemon: config_daemon,
    DevicePlugin: device_plugin,
    MetricsExporter: metrics_exporter,
    MachineConfig: machine_config,
}

impl Component {
    /// Returns whether the config enables the component. The platform can still rule it out.
    pub fn is_enabled(self, config: &SriovOperatorConfigSpec) -> bool {
        (self.definition().is_enabled)(config)
    }

    pub fn is_webhook(self) -> bool {
        matches!(self, Self::OperatorWebhook | Self::Injector)
    }

    /// Returns the name in conditions, metrics and on the command line.
    pub const fn name(self) -> &'static str {
        self.definition().name
    }

    /// Returns the name of the DaemonSet, if the component has one. Its pods have the label `app`
    /// with this value.
    pub(crate) fn daemon_set(self) -> Option<&'static str> {
        let daemon_set = self
            .objects()
            .iter()
            .find(|object| object.kind == "DaemonSet")?;
        Some(daemon_set.name)
    }

    /// Returns the RBAC objects that the upstream operator created. The operator deletes them.
    pub const fn former_objects(self) -> &'static [ObjectName] {
        self.definition().former_objects
    }

    /// Returns every object that the templates can create, in the order in which the operator
    /// applies them.
    pub const fn objects(self) -> &'static [ObjectName] {
        self.definition().objects
    }
}

impl fmt::Display for Component {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
