//! The modules of release 0.1.0 that have moved. `lib.rs` re-exports them.

pub use crate::{
    base::{field_error, fingerprint, json_scan, names, quantity, text, time},
    observe::{health, metrics},
    process::{supervisor, telemetry},
    rules::{
        inject, model as cluster, network as network_definition, render,
        render::machine_config,
        rollout::{hold as rollout_hold, status as rollout_status},
        validate,
    },
};

pub mod change {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ChangeOutcome {
        Changed,
        Unchanged,
    }

    impl ChangeOutcome {
        pub fn from_changed(is_changed: bool) -> Self {
            if is_changed {
                Self::Changed
            } else {
                Self::Unchanged
            }
        }

        pub fn is_changed(self) -> bool {
            self == Self::Changed
        }
    }
}

pub mod drain {
    pub use crate::rules::drain::{NodeView as DrainNodeView, *};

    pub mod pods {
        pub use crate::rules::drain::pods::{should_evict as is_to_evict, *};
    }

    pub mod protocol {
        pub use crate::rules::drain::protocol::{NodeView as DrainNodeView, *};
    }
}

pub mod node_state {
    pub use crate::rules::node_state::*;

    pub mod placement {
        pub use crate::rules::node_state::placement::{manages_bridges as has_managed_bridges, *};
    }
}

pub mod stores {
    pub use crate::{
        caches::*,
        rules::{
            drain::MachinePool,
            model::{
                CORDONED_BY_OPERATOR, NamespaceSummary, NodeSummary,
                platform::{ApiServerConfig, Infrastructure, Platform},
                supported_nics::SupportedNics,
            },
            network::StoredNad,
            rollout::stored::{
                KEEP_UNTIL, NodeStateSummary, StoredPolicy, StoredPool, StoredStatus, WrittenState,
            },
        },
    };
}

pub mod rollout_plan {
    pub use crate::rules::{node::config_daemon::*, rollout::plan::AffectedNodes};
}
