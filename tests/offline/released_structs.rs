//! Builds each released struct of `api` from all its fields, as a caller of the library can. With a
//! new field, this file does not compile, and neither would that caller. "Add a field" in
//! `docs/develop/changes.md` says where the field belongs instead. The same applies to the types
//! that the other recipes of that page would extend.

use std::collections::BTreeSet;

use anyhow::Result;
use sriov_operator::api::{self, features::Feature};
use sriov_operator::cluster::nic_selector::Nic;
use sriov_operator::controllers::config::ConfigKey;
use sriov_operator::node_state::NodePlan;
use sriov_operator::node_state::plugin::Selectors;
use sriov_operator::rollout_hold::HoldReason;
use sriov_operator::rollout_plan::{ReportedPf, ReportedVfs};
use sriov_operator::rules::render::Component;
use sriov_operator::rules::rollout::stored::{StoredPolicy, StoredPool, WrittenState};
use sriov_operator::settings::{DaemonSetSettings, PodSettings};

use crate::support::kinds::text;
use crate::support::manifests::root;

/// Builds each struct without `..`, and returns the names of the structs.
macro_rules! build {
    ($($module:ident::$name:ident { $($field:ident),* })*) => {{
        $(let _ = api::$module::$name { $($field: Default::default()),* };)*
        BTreeSet::from([$(stringify!($name).to_owned()),*])
    }};
}

#[test]
fn callers_can_build_each_public_struct_of_the_api() -> Result<()> {
    let mut built = build! {
        condition::Condition {
            type_, status, reason, message, last_transition_time, observed_generation
        }
        condition::ConditionsStatus { conditions }
        condition::MatchedNodesStatus { conditions, matched_node_count, ready_node_count }
        ib_network::SriovIBNetwork { types, metadata, spec, status }
        ib_network::SriovIBNetworkSpec {
            capabilities, ipam, link_state, meta_plugins, network_namespace, resource_name
        }
        network::SriovNetwork { types, metadata, spec, status }
        network::SriovNetworkSpec {
            capabilities, ipam, link_state, log_file, log_level, max_tx_rate, meta_plugins,
            min_tx_rate, network_namespace, resource_name, spoof_chk, trust, vlan, vlan_proto,
            vlan_qos
        }
        node_policy::SriovNetworkNodePolicy { types, metadata, spec, status }
        node_policy::SriovNetworkNodePolicySpec {
            bridge, device_type, e_switch_mode, exclude_topology, externally_managed, is_rdma,
            link_type, mtu, need_vhost_net, nic_selector, node_selector, num_vfs, priority,
            resource_name, vdpa_type
        }
        node_policy::NicSelector { device_id, net_filter, pf_names, root_devices, vendor }
        node_policy::Bridge { ovs }
        node_policy::OvsConfig { bridge, uplink }
        node_policy::OvsBridge { datapath_type, external_ids, fail_mode, other_config }
        node_policy::OvsUplink { interface }
        node_policy::OvsInterface { external_ids, mtu_request, options, other_config, type_ }
        node_state::SriovNetworkNodeState { types, metadata, spec, status }
        node_state::SriovNetworkNodeStateSpec { bridges, interfaces, system }
        node_state::SriovNetworkNodeStateStatus {
            bridges, conditions, interfaces, last_sync_error, sync_status, system
        }
        node_state::Bridges { ovs }
        node_state::OvsBridgeState { bridge, name, uplinks }
        node_state::OvsUplinkState { interface, name, pci_address }
        node_state::Interface {
            e_switch_mode, externally_managed, link_type, mtu, name, num_vfs, pci_address, vf_groups
        }
        node_state::VfGroup {
            device_type, is_rdma, mtu, policy_name, resource_name, vdpa_type, vf_range
        }
        node_state::InterfaceStatus {
            vfs, alt_names, device_id, driver, e_switch_mode, externally_managed, link_admin_state,
            link_speed, link_type, mac, mtu, name, net_filter, num_vfs, pci_address, total_vfs,
            vendor
        }
        node_state::VirtualFunction {
            vlan, assigned, device_id, driver, guid, mac, mtu, name, pci_address, representor_name,
            vdpa_type, vendor, vf_id
        }
        node_state::System { rdma_mode }
        operator_config::SriovOperatorConfig { types, metadata, spec, status }
        operator_config::SriovOperatorConfigSpec {
            config_daemon_env_vars, config_daemon_node_selector, configuration_mode, disable_drain,
            disable_plugins, enable_injector, enable_operator_webhook, enable_ovs_offload,
            feature_gates, log_level, use_cdi
        }
        operator_config::SriovOperatorConfigStatus { conditions, injector, operator_webhook }
        ovs_network::OVSNetwork { types, metadata, spec, status }
        ovs_network::OVSNetworkSpec {
            bridge, capabilities, interface_type, ipam, meta_plugins, mtu, network_namespace,
            resource_name, trunk, vlan
        }
        ovs_network::Trunk { id, max_id, min_id }
        pool_config::SriovNetworkPoolConfig { types, metadata, spec, status }
        pool_config::SriovNetworkPoolConfigSpec {
            max_unavailable, node_selector, ovs_hardware_offload_config, rdma_mode
        }
        pool_config::OvsHardwareOffloadConfig { name }
        pool_config::LabelSelector { match_expressions, match_labels }
        pool_config::LabelSelectorRequirement { key, operator, values }
    };
    // Its only field is private, so callers cannot build it.
    built.insert("Features".to_owned());
    assert_eq!(built, public_structs()?);
    Ok(())
}

/// Matches an enum without `_`, and returns its variants.
macro_rules! variants {
    ($name:ident { $($variant:ident),* }) => {
        [$($name::$variant),*].map(|variant @ ($($name::$variant)|*)| variant)
    };
}

#[test]
fn callers_can_match_each_feature_and_each_component() {
    let features = variants! {
        Feature {
            ParallelNicConfig, ResourceInjectorMatchCondition, MetricsExporter,
            ManageSoftwareBridges, BlockDevicePluginUntilConfigured, MellanoxFirmwareReset,
            ResourceUseMetrics, DraPools
        }
    };
    assert_eq!(features, Feature::KNOWN);
    let components = variants! {
        Component {
            OperatorWebhook, Injector, ConfigDaemon, DevicePlugin, MetricsExporter, MachineConfig
        }
    };
    assert_eq!(components, Component::ALL);
}

#[test]
fn callers_can_build_the_settings_of_the_daemon_sets() {
    let built = DaemonSetSettings {
        config_daemon: PodSettings::default(),
        device_plugin: PodSettings::default(),
        metrics_exporter: PodSettings::default(),
        operator_webhook: PodSettings::default(),
        injector: PodSettings::default(),
    };
    assert_eq!(built, DaemonSetSettings::default());
}

/// Takes each struct apart without `..`, as a caller can. The compiler is the only check.
macro_rules! take_apart {
    ($($name:ident { $($field:ident),* })*) => {
        $(const _: fn(&$name) = |$name { $($field: _),* }| ();)*
    };
}

take_apart! {
    Nic {
        name, alt_names, pci_address, vendor, device_id, total_vfs, num_vfs, mtu, link_type,
        e_switch_mode, net_filter
    }
    NodePlan { spec, enabled, resources, problems, waiting }
    ReportedPf {
        name, pci_address, is_mellanox, is_virtual, is_down, total_vfs, num_vfs, mtu, link_type,
        e_switch_mode, vfs, zero_guids, has_all_guids
    }
    ReportedVfs { range, driver, mtu, vdpa_type }
    Selectors {
        vendors, devices, pci_addresses, pf_names, root_devices, link_types, is_rdma,
        need_vhost_net, vdpa_type
    }
    StoredPolicy { parsed, status }
    StoredPool { nodes, offload, finalizers, is_terminating, drain_timeout, status }
    WrittenState {
        spec_hash, configures, policies, nics, resources, rdma_mode, owner, keep_until, away_until,
        canary
    }
}

// These patterns do not compile if their enum gets a variant.
const _: fn(ConfigKey) = |key| {
    let (ConfigKey::Config | ConfigKey::Certificates | ConfigKey::Component(_) | ConfigKey::Status) =
        key;
};
const _: fn() -> [HoldReason; 4] = || {
    variants! {
        HoldReason { Paused, WaitingForCanary, CanaryFailed, OutsideMaintenanceWindow }
    }
};

/// Returns the public structs in the source of `api`, so that the list above misses none.
fn public_structs() -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    // A macro declares the struct of each kind.
    for crd in api::crd::all() {
        names.insert(text(&crd, "/spec/names/kind").to_owned());
    }
    for file in std::fs::read_dir(root().join("src/api"))? {
        let source = std::fs::read_to_string(file?.path())?;
        let declarations = source
            .lines()
            .filter_map(|line| line.strip_prefix("pub struct "));
        for declaration in declarations {
            names.insert(declaration.trim_end_matches(" {").to_owned());
        }
    }
    Ok(names)
}
