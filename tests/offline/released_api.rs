//! The public names of the module `api`. If one disappears, this file does not compile.

#![allow(unused_imports, reason = "the imports are the test")]

use sriov_operator::api::annotations::{
    CANARY_NODES as _, CANARY_READY_FOR as _, CANARY_READY_SINCE as _, CANARY_SINCE as _,
    CORDONED_BY as _, CURRENT_STATE as _, DEFAULT_NETWORK as _, DESIRED_STATE as _,
    DRAIN_GIVEN_UP as _, DRAIN_STARTED as _, DRAIN_TIMEOUT as _, DRAIN_TIMEOUT_ACTION as _,
    EXTERNAL_DRAINER as _, INJECTED_RESOURCES as _, INSTALLATION_ANNOTATION as _,
    LAST_NAMESPACE_ANNOTATION as _, NETWORKS as _, NODE_SELECTOR as _, OWNER_ANNOTATION as _,
    PAUSED as _, RESOURCE_ANNOTATION as _, RESOURCES_CONTAINER as _, STATE as _,
    WAIT_FOR_CONFIG as _, WINDOW as _, WINDOW_APPLIES_TO as _,
};
use sriov_operator::api::condition::{
    Condition as _, ConditionsStatus as _, MatchedNodesStatus as _, READY as _,
};
use sriov_operator::api::crd::all as _;
use sriov_operator::api::features::{Feature as _, Features as _};
use sriov_operator::api::ib_network::{SriovIBNetwork as _, SriovIBNetworkSpec as _};
use sriov_operator::api::labels::{
    DEVICE_PLUGIN_LABEL as _, MACHINE_CONFIG_ROLE_LABEL as _, MANAGED_BY_LABEL as _,
    OPERATOR_LABEL as _,
};
use sriov_operator::api::network::{SriovNetwork as _, SriovNetworkSpec as _};
use sriov_operator::api::node_policy::{
    Bridge as _, DEFAULT_POLICY_NAME as _, E_SWITCH_LEGACY as _, E_SWITCH_SWITCHDEV as _,
    NicSelector as _, OvsBridge as _, OvsConfig as _, OvsInterface as _, OvsUplink as _,
    SriovNetworkNodePolicy as _, SriovNetworkNodePolicySpec as _,
};
use sriov_operator::api::node_state::{
    Bridges as _, Interface as _, InterfaceStatus as _, OvsBridgeState as _, OvsUplinkState as _,
    SriovNetworkNodeState as _, SriovNetworkNodeStateSpec as _, SriovNetworkNodeStateStatus as _,
    System as _, VfGroup as _, VirtualFunction as _,
};
use sriov_operator::api::operator_config::{
    SriovOperatorConfig as _, SriovOperatorConfigSpec as _, SriovOperatorConfigStatus as _,
    owner_reference as _,
};
use sriov_operator::api::ovs_network::{OVSNetwork as _, OVSNetworkSpec as _, Trunk as _};
use sriov_operator::api::pool_config::{
    CONTROL_PLANE_POOL as _, LabelSelector as _, LabelSelectorRequirement as _,
    OvsHardwareOffloadConfig as _, SriovNetworkPoolConfig as _, SriovNetworkPoolConfigSpec as _,
};
use sriov_operator::api::{self, features::Feature};
use sriov_operator::api::{
    API_VERSION as _, CA_SECRET as _, Condition as _, DEFAULT_CONFIG_NAME as _,
    DEVICE_PLUGIN_LABEL as _, FIELD_MANAGER as _, GROUP as _, MACHINE_CONFIG_GROUP as _,
    MANAGED_BY as _, MANAGED_BY_LABEL as _, NETWORK_FINALIZER as _, OPERATOR_CONFIG_FINALIZER as _,
    OPERATOR_LABEL as _, OPERATOR_NAME as _, OVSNetwork as _, OVSNetworkSpec as _,
    PLUGIN_DISABLED as _, PLUGIN_ENABLED as _, POOL_FINALIZER as _, RESERVED_VARIABLES as _,
    SriovIBNetwork as _, SriovIBNetworkSpec as _, SriovNetwork as _, SriovNetworkNodePolicy as _,
    SriovNetworkNodePolicySpec as _, SriovNetworkNodeState as _, SriovNetworkNodeStateSpec as _,
    SriovNetworkNodeStateStatus as _, SriovNetworkPoolConfig as _, SriovNetworkPoolConfigSpec as _,
    SriovNetworkSpec as _, SriovOperatorConfig as _, SriovOperatorConfigSpec as _,
    UPSTREAM_FIELD_MANAGER as _, VERSION as _, WAIT_FOR_CONFIG as _, annotations as _,
    condition as _, crd as _, features as _, ib_network as _, labels as _, network as _,
    node_policy as _, node_state as _, operator_config as _, ovs_network as _, pool_config as _,
};

/// Names the fields of each struct. A struct can get more fields.
macro_rules! name_fields {
    ($($module:ident::$name:ident { $($field:ident),* })*) => {
        $(const _: fn(&api::$module::$name) = |object| { $(let _ = &object.$field;)* };)*
    };
}

/// Names the methods, constants and variants of each type.
macro_rules! name_members {
    ($($type:ty { $($member:ident),* })*) => {
        $(const _: fn() = || { $(let _ = <$type>::$member;)* };)*
    };
}

name_fields! {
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
}

name_members! {
    api::Condition { new }
    api::SriovNetworkPoolConfigSpec { offload_pool }
    api::SriovOperatorConfigSpec { features }
    api::features::Features { is_enabled, warnings }
    Feature {
        KNOWN, description, is_enabled_by_default, name, ParallelNicConfig,
        ResourceInjectorMatchCondition, MetricsExporter, ManageSoftwareBridges,
        BlockDevicePluginUntilConfigured, MellanoxFirmwareReset, ResourceUseMetrics, DraPools
    }
}
