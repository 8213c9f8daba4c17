//! Every public path of release 0.8.0, which include those of all earlier releases. If one
//! disappears, this file does not compile. Add a hidden re-export then.
//!
//! The paths are those in the JSON of rustdoc with `--document-hidden-items`.

#![allow(unused_imports, reason = "the imports are the test")]

use sriov_operator::admission::{
    AdmissionRequest as _, AdmissionWebhook as _, CustomResource as _, Decision as _,
    DecisionError as _, DecisionResult as _, DefaultingWebhook as _, Denial as _, Operation as _,
    PodWebhook as _, ReviewLimits as _, ReviewObject as _, StatusDetails as _,
    ValidatingWebhook as _, new_pod as _, router as _,
};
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
use sriov_operator::base::field_error::{FieldError as _, FieldErrorKind as _, join_errors as _};
use sriov_operator::base::finalizers::{FinalizerChange as _, Finalizers as _};
use sriov_operator::base::fingerprint::fingerprint as _;
use sriov_operator::base::json_scan::{
    MAX_VALUES as _, Scanner as _, count_values as _, decode_collection as _, decode_limited as _,
    elements as _, has_more_levels as _, has_more_values as _, member as _, set_once as _,
    string as _,
};
use sriov_operator::base::names::{
    MAX_ANNOTATIONS as _, MAX_LABEL as _, MAX_SUBDOMAIN as _, NameError as _, check_dns_label as _,
    check_dns_subdomain as _, check_label_key as _, check_label_value as _,
    check_network_resource_name as _, check_resource_name as _,
};
use sriov_operator::base::object::{Cached as _, ObjectName as _};
use sriov_operator::base::quantity::ParsedQuantity as _;
use sriov_operator::base::text::{
    MAX_LINE as _, ShortList as _, error_chain as _, escape_control as _, json_error as _,
    limit_warnings as _, node_count as _, non_empty as _, one_line as _, panic_message as _,
    quote as _, quote_unless_long as _, quote_value as _, shorten as _,
};
use sriov_operator::base::time::{after as _, annotation_text as _, before as _, span as _};
use sriov_operator::base::{
    field_error as _, finalizers as _, fingerprint as _, json_scan as _, names as _, object as _,
    quantity as _, text as _, time as _,
};
use sriov_operator::caches::{
    Cache as _, CacheChange as _, CacheStatus as _, Cached as _, Caches as _, ClusterStores as _,
    NadListError as _, ObjectKey as _, PodStores as _, StoreUnavailable as _, has_no_node as _,
    node_selector as _,
};
use sriov_operator::certs::bundle::{Bundle as _, BundleError as _};
use sriov_operator::certs::ca::{CA_NAME as _, CaError as _};
use sriov_operator::certs::certificate::{Certificate as _, CertificateError as _};
use sriov_operator::certs::key::{CertificateWithKey as _, PrivateKey as _};
use sriov_operator::certs::lifetimes::{BACKDATE as _, MAX_CHECK_INTERVAL as _, Validity as _};
use sriov_operator::certs::names::{ServiceName as _, TlsEndpoint as _, endpoints as _};
use sriov_operator::certs::published::{PublishedWebhooks as _, WebhookConfiguration as _};
use sriov_operator::certs::rotation::serving_secret::{
    IssueReason as _, SecretAction as _, ServingSecret as _,
};
use sriov_operator::certs::rotation::state::{
    ALL_KEYS as _, CURRENT_CRT as _, CURRENT_KEY as _, CaState as _, NEXT_CRT as _, NEXT_KEY as _,
    NEXT_PUBLISHED as _, RETIRED as _, SuccessorCa as _,
};
use sriov_operator::certs::rotation::{
    CaChange as _, RotationInput as _, RotationPhase as _, RotationPlan as _, plan as _,
    serving_secret as _, state as _,
};
use sriov_operator::certs::secrets::removal::{
    SecretResults as _, delete_managed as _, delete_of_cert_manager as _, find_managed as _,
};
use sriov_operator::certs::secrets::{
    CertificateChange as _, NewIssuer as _, SecretError as _, SecretInput as _, SecretOutcome as _,
    SecretReconciler as _, removal as _,
};
use sriov_operator::certs::serving::slot::{
    CertificateSlot as _, ReloadCounts as _, ServingStatus as _, UNUSABLE_GRACE as _,
};
use sriov_operator::certs::serving::{
    ReloadCounts as _, ServingStatus as _, ServingStore as _, slot as _,
};
use sriov_operator::certs::serving_certificate::{
    CA_CRT as _, CertificateChain as _, TLS_CRT as _, TLS_KEY as _, UnusableCertificate as _,
};
use sriov_operator::certs::webhook_call::{WebhookCallError as _, call_webhook as _};
use sriov_operator::certs::{
    SecretData as _, bundle as _, ca as _, certificate as _, key as _, lifetimes as _, names as _,
    published as _, rotation as _, secrets as _, serving as _, serving_certificate as _,
    webhook_call as _,
};
use sriov_operator::change::ChangeOutcome as _;
use sriov_operator::cli::check::schema as _;
use sriov_operator::cli::check::schema::Schema as _;
use sriov_operator::cli::config_daemon::known_errors as _;
use sriov_operator::cli::config_daemon::known_errors::{KNOWN_ERRORS as _, KnownError as _};
use sriov_operator::cli::images::DeployedImage as _;
use sriov_operator::cli::{
    Cli as _, KubectlPlugin as _, check as _, config_daemon as _, images as _, main as _,
};
use sriov_operator::cluster::daemon_nodes::{default_daemon_nodes as _, linux_workers as _};
use sriov_operator::cluster::daemon_settings::DaemonSettings as _;
use sriov_operator::cluster::drain_timeout::{
    DRAIN_TIMEOUT as _, DRAIN_TIMEOUT_ACTION as _, DrainTimeout as _, DrainTimeoutSettings as _,
    TimeoutAction as _,
};
use sriov_operator::cluster::label_selector::ParsedLabelSelector as _;
use sriov_operator::cluster::maintenance_window::{
    ALLOWED_VALUES as _, MaintenanceWindow as _, WindowState as _,
};
use sriov_operator::cluster::max_unavailable::{FIELD as _, MaxUnavailable as _};
use sriov_operator::cluster::net_filter::{CloudProvider as _, NetFilter as _};
use sriov_operator::cluster::nic_selector::{
    MAX_ENTRIES as _, MELLANOX as _, MELLANOX_MAX_VFS as _, Nic as _, NicMismatch as _,
    NicQuery as _,
};
use sriov_operator::cluster::node_policy::{
    EFFECT_OF_INVALID as _, ParsedPolicy as _, bridge_errors as _, has_bridge as _,
    is_ethernet as _,
};
use sriov_operator::cluster::platform::{ApiServerConfig as _, Infrastructure as _, Platform as _};
use sriov_operator::cluster::pool::{
    Pool as _, WITHOUT_POOL as _, common_drain_limit as _, selecting_pools as _,
};
use sriov_operator::cluster::rollout_settings::{
    CANARY_NODES as _, CANARY_READY_FOR as _, CanarySettings as _, PAUSED as _,
    RolloutSettings as _, WINDOW as _, WINDOW_APPLIES_TO as _, WindowSettings as _,
};
use sriov_operator::cluster::supported_nics::{
    CONFIG_MAP as _, NicIds as _, SupportedNics as _, is_pci_id as _,
};
use sriov_operator::cluster::vf_range::{
    NicEntry as _, PfName as _, PfNameError as _, VfClaim as _, VfClaims as _, VfRange as _,
};
use sriov_operator::cluster::{
    CORDONED_BY_OPERATOR as _, Cluster as _, ClusterView as _, IgnoredObject as _, LabelList as _,
    NamespaceSummary as _, Node as _, NodeSelection as _, NodeSummary as _, Nodes as _,
    ParsedPolicy as _, ReportedState as _, daemon_nodes as _, daemon_settings as _,
    drain_timeout as _, label_selector as _, maintenance_window as _, max_unavailable as _,
    net_filter as _, nic_selector as _, node_policy as _, platform as _, pool as _,
    rollout_settings as _, supported_nics as _, vf_range as _,
};
use sriov_operator::controllers::config::{ConfigController as _, ConfigKey as _};
use sriov_operator::controllers::drain::{DrainController as _, DrainKey as _};
use sriov_operator::controllers::networks::NetworkController as _;
use sriov_operator::controllers::policies::{PolicyController as _, PolicyKey as _};
use sriov_operator::controllers::pools::PoolController as _;
use sriov_operator::controllers::rollout_status::{RolloutStatusController as _, StatusKey as _};
use sriov_operator::controllers::{
    Controller as _, ControllerContext as _, ControllerInputs as _, Error as _, FirstLists as _,
    NodeDelays as _, Queue as _, ReconcileOutcome as _, config as _, drain as _, networks as _,
    policies as _, pools as _, rollout_status as _, run as _, tasks as _,
};
use sriov_operator::drain::budget::{DrainBudget as _, DrainDenial as _};
use sriov_operator::drain::pause::{
    MachinePoolView as _, PAUSED as _, PauseStep as _, can_resume as _, fields_to_write as _,
    step_before_drain as _,
};
use sriov_operator::drain::pods::{
    EvictionRounds as _, PodView as _, is_to_evict as _, should_evict as _,
};
use sriov_operator::drain::protocol::{
    CordonAction as _, DrainNodeView as _, DrainRequest as _, DrainStep as _, NodeView as _,
    StateView as _, cordon_after_giving_up as _, find_next_step as _, has_drain_request as _,
    is_daemon_next as _, is_draining_or_drained as _,
};
use sriov_operator::drain::queue::{DrainQueue as _, drain_queues as _};
use sriov_operator::drain::{
    CORDONED_BY as _, CURRENT_STATE as _, CordonAction as _, DESIRED_STATE as _,
    DRAIN_COMPLETE as _, DRAIN_GIVEN_UP as _, DRAIN_REQUIRED as _, DRAIN_STARTED as _,
    DRAINING as _, DrainBudget as _, DrainDenial as _, DrainNodeView as _, DrainRequest as _,
    DrainStep as _, EXTERNAL_DRAINER as _, IDLE as _, MachinePool as _, NodeView as _, Pool as _,
    REBOOT_REQUIRED as _, STATE as _, StateView as _, TimeLimit as _, budget as _,
    find_next_step as _, pause as _, pods as _, protocol as _, queue as _,
};
use sriov_operator::field_error::{FieldError as _, FieldErrorKind as _, join_errors as _};
use sriov_operator::fingerprint::fingerprint as _;
use sriov_operator::health::{CheckResult as _, HealthChecks as _, HealthReport as _, router as _};
use sriov_operator::inject::selection::{
    DEFAULT_NETWORK as _, NETWORKS as _, SelectedNetwork as _, Selections as _, parse as _,
};
use sriov_operator::inject::{
    CONFIG_KEY as _, ControlSwitches as _, DEFAULT_NETWORK as _, INJECTED_RESOURCES as _,
    Injection as _, KnownNads as _, LoadedControlSwitches as _, NETWORKS as _, NODE_SELECTOR as _,
    Nad as _, NadKey as _, Nads as _, PodReview as _, RESOURCES_CONTAINER as _, decide as _,
    match_condition as _, selection as _,
};
use sriov_operator::json_scan::{
    MAX_VALUES as _, Scanner as _, count_values as _, decode_collection as _, decode_limited as _,
    elements as _, has_more_levels as _, has_more_values as _, member as _, set_once as _,
    string as _,
};
use sriov_operator::k8s::apply::{
    AdoptedFields as _, Applier as _, ApplyOutcome as _, Error as _, FIELD_MANAGER as _,
    FieldManagerConflict as _, FinalizerChange as _, Finalizers as _, INSTALLATION_ANNOTATION as _,
    Kind as _, KindWatch as _, LiveObject as _, LiveWebhookConfiguration as _, ObjectRef as _,
    Preview as _, RepairReason as _, Repairs as _, UnmanagedKind as _, adoption as _,
    is_controlled_by as _, is_created as _, is_managed as _, patch_params as _, post_params as _,
};
use sriov_operator::k8s::cache::{
    Cache as _, CacheChange as _, CacheStatus as _, Cached as _, Subscription as _, from_json as _,
    version_of as _,
};
use sriov_operator::k8s::call::{
    CALL_TIMEOUT as _, CallError as _, CallSlots as _, Deletion as _, call as _, call_within as _,
    delete as _, found as _, limit_time as _, patch_as_text as _, with_uid as _,
};
use sriov_operator::k8s::client::create_client as _;
use sriov_operator::k8s::collection::Collection as _;
use sriov_operator::k8s::health::WatchHealth as _;
use sriov_operator::k8s::lease::{
    Elector as _, LEASE_NAME as _, Leadership as _, current_holder as _, service_account as _,
};
use sriov_operator::k8s::reflectors::Reflectors as _;
use sriov_operator::k8s::{
    apply as _, cache as _, call as _, client as _, collection as _, health as _, lease as _,
    reflectors as _, watch as _,
};
use sriov_operator::machine_config::{
    ExistingObjects as _, MACHINE_CONFIG_GROUP as _, MachineConfigPlan as _, OffloadPool as _,
    ROLE as _, is_current as _, machine_config as _, machine_config_name as _,
    machine_pool_of as _, plan as _,
};
use sriov_operator::metrics::{
    InProgress as _, LabeledMetric as _, MetricKind as _, Metrics as _, router as _,
};
use sriov_operator::names::{
    MAX_ANNOTATIONS as _, MAX_LABEL as _, MAX_SUBDOMAIN as _, NameError as _, check_dns_label as _,
    check_dns_subdomain as _, check_label_key as _, check_label_value as _,
    check_network_resource_name as _, check_resource_name as _,
};
use sriov_operator::network_definition::{
    CommonFields as _, LAST_NAMESPACE_ANNOTATION as _, NetworkKind as _, NetworkRef as _,
    NetworkSettings as _, NetworkSpec as _, OWNER_ANNOTATION as _, PassedMetadata as _,
    RESOURCE_ANNOTATION as _, StoredNad as _, WantedNad as _, check_spec as _,
    config_fingerprint as _,
};
use sriov_operator::node_state::placement::{
    DaemonPlacement as _, SelectedNode as _, daemon_selector as _, find_placement as _,
    has_managed_bridges as _, manages_bridges as _,
};
use sriov_operator::node_state::plugin::{
    PluginFormat as _, Resource as _, Selectors as _, format_config as _,
};
use sriov_operator::node_state::rdma::{RdmaMode as _, find_mode as _};
use sriov_operator::node_state::{
    ConfiguredNics as _, NodePlan as _, NodeView as _, PolicyProblem as _, Resource as _,
    ResourceNames as _, WaitingNic as _, hash_spec as _, interfaces as _,
    is_same_plugin_config as _, placement as _, plan as _, plugin as _, policy_problems as _,
    rdma as _, waiting_nics as _,
};
use sriov_operator::observe::health::{
    CheckResult as _, HealthChecks as _, HealthReport as _, router as _,
};
use sriov_operator::observe::metrics::{
    InProgress as _, LabeledMetric as _, MetricKind as _, Metrics as _, router as _,
};
use sriov_operator::observe::{health as _, metrics as _};
use sriov_operator::process::supervisor::{
    ShutdownStage as _, ShutdownTimes as _, StopSignal as _, Supervisor as _, TaskError as _,
    TaskFailure as _, stop_signals as _,
};
use sriov_operator::process::telemetry::{LevelHandle as _, Verbosity as _, init as _};
use sriov_operator::process::{supervisor as _, telemetry as _};
use sriov_operator::quantity::ParsedQuantity as _;
use sriov_operator::render::machine_config::{
    ExistingObjects as _, MACHINE_CONFIG_GROUP as _, MachineConfigPlan as _, OffloadPool as _,
    ROLE as _, is_current as _, machine_config as _, machine_config_name as _,
    machine_pool_of as _, plan as _,
};
use sriov_operator::render::objects::{MANAGED_BY as _, MANAGED_BY_LABEL as _};
use sriov_operator::render::{
    CONFIG_DAEMON as _, CONTROL_SWITCHES as _, Component as _, ComponentError as _,
    DEVICE_PLUGIN as _, DEVICE_PLUGIN_CONFIG as _, DesiredComponent as _, EXPORTER_SERVICE as _,
    INJECTOR_PATH as _, INJECTOR_SERVICE as _, INJECTOR_WEBHOOK_CONFIG as _, MANAGED_BY as _,
    MANAGED_BY_LABEL as _, MUTATING_PATH as _, OPERATOR_SERVICE as _, OPERATOR_WEBHOOK_CONFIG as _,
    ObjectName as _, Owner as _, Owners as _, RenderError as _, RenderInput as _,
    RenderWarning as _, RenderedComponent as _, Renderer as _, VALIDATING_PATH as _,
    WebhookRegistration as _, all as _, machine_config as _, objects as _,
};
use sriov_operator::rollout_hold::{
    CANARY_READY_SINCE as _, CANARY_SINCE as _, CanaryMark as _, CanaryProgress as _,
    CurrentHolds as _, Hold as _, HoldDecision as _, HoldReason as _, MarkChange as _,
    PendingChange as _, RolloutDecisions as _, RolloutNode as _, RolloutState as _,
    UsedPolicies as _, decide as _, is_drain_needed as _, rollout_settings as _,
};
use sriov_operator::rollout_plan::known_errors::{KNOWN_ERRORS as _, KnownError as _};
use sriov_operator::rollout_plan::{
    AffectedNodes as _, NodeChange as _, NodeEffect as _, READ_WITHIN as _, ReportedNode as _,
    ReportedPf as _, ReportedVfs as _, RolloutView as _, certain_effect as _,
    first_difference as _, known_errors as _, possible_effect as _, predict_changes as _,
};
use sriov_operator::rollout_status::{
    ConditionKind as _, DaemonReport as _, DrainPhase as _, NodeHold as _, NodeProgress as _,
    NodeReadiness as _, OwnedFields as _, ProgressTimeout as _, STATUS_MANAGER as _,
    SelectedNodes as _, StoredConditions as _, WantedCondition as _, last_change as _,
};
use sriov_operator::rules::drain::budget::{DrainBudget as _, DrainDenial as _};
use sriov_operator::rules::drain::pause::{
    MachinePoolView as _, PAUSED as _, PauseStep as _, can_resume as _, fields_to_write as _,
    step_before_drain as _,
};
use sriov_operator::rules::drain::pods::{EvictionRounds as _, PodView as _, should_evict as _};
use sriov_operator::rules::drain::protocol::{
    CordonAction as _, DrainRequest as _, DrainStep as _, NodeView as _, StateView as _,
    cordon_after_giving_up as _, find_next_step as _, has_drain_request as _, is_daemon_next as _,
    is_draining_or_drained as _,
};
use sriov_operator::rules::drain::queue::{DrainQueue as _, drain_queues as _};
use sriov_operator::rules::drain::{
    CORDONED_BY as _, CURRENT_STATE as _, CordonAction as _, DESIRED_STATE as _,
    DRAIN_COMPLETE as _, DRAIN_GIVEN_UP as _, DRAIN_REQUIRED as _, DRAIN_STARTED as _,
    DRAINING as _, DrainBudget as _, DrainDenial as _, DrainRequest as _, DrainStep as _,
    EXTERNAL_DRAINER as _, IDLE as _, MachinePool as _, NodeView as _, Pool as _,
    REBOOT_REQUIRED as _, STATE as _, StateView as _, TimeLimit as _, budget as _,
    find_next_step as _, pause as _, pods as _, protocol as _, queue as _,
};
use sriov_operator::rules::inject::selection::{
    DEFAULT_NETWORK as _, NETWORKS as _, SelectedNetwork as _, Selections as _, parse as _,
};
use sriov_operator::rules::inject::{
    CONFIG_KEY as _, ControlSwitches as _, DEFAULT_NETWORK as _, INJECTED_RESOURCES as _,
    Injection as _, KnownNads as _, LoadedControlSwitches as _, NETWORKS as _, NODE_SELECTOR as _,
    Nad as _, NadKey as _, Nads as _, PodReview as _, RESOURCES_CONTAINER as _, decide as _,
    match_condition as _, selection as _,
};
use sriov_operator::rules::model::daemon_nodes::{default_daemon_nodes as _, linux_workers as _};
use sriov_operator::rules::model::daemon_settings::DaemonSettings as _;
use sriov_operator::rules::model::drain_timeout::{
    DRAIN_TIMEOUT as _, DRAIN_TIMEOUT_ACTION as _, DrainTimeout as _, DrainTimeoutSettings as _,
    TimeoutAction as _,
};
use sriov_operator::rules::model::label_selector::ParsedLabelSelector as _;
use sriov_operator::rules::model::maintenance_window::{
    ALLOWED_VALUES as _, MaintenanceWindow as _, WindowState as _,
};
use sriov_operator::rules::model::max_unavailable::{FIELD as _, MaxUnavailable as _};
use sriov_operator::rules::model::net_filter::{CloudProvider as _, NetFilter as _};
use sriov_operator::rules::model::nic_selector::{
    MAX_ENTRIES as _, MELLANOX as _, MELLANOX_MAX_VFS as _, Nic as _, NicMismatch as _,
    NicQuery as _,
};
use sriov_operator::rules::model::node_policy::{
    EFFECT_OF_INVALID as _, ParsedPolicy as _, bridge_errors as _, has_bridge as _,
    is_ethernet as _,
};
use sriov_operator::rules::model::platform::{
    ApiServerConfig as _, Infrastructure as _, Platform as _,
};
use sriov_operator::rules::model::pool::{
    Pool as _, WITHOUT_POOL as _, common_drain_limit as _, selecting_pools as _,
};
use sriov_operator::rules::model::rollout_settings::{
    CANARY_NODES as _, CANARY_READY_FOR as _, CanarySettings as _, PAUSED as _,
    RolloutSettings as _, WINDOW as _, WINDOW_APPLIES_TO as _, WindowSettings as _,
};
use sriov_operator::rules::model::supported_nics::{
    CONFIG_MAP as _, NicIds as _, SupportedNics as _, is_pci_id as _,
};
use sriov_operator::rules::model::vf_range::{
    NicEntry as _, PfName as _, PfNameError as _, VfClaim as _, VfClaims as _, VfRange as _,
};
use sriov_operator::rules::model::{
    CORDONED_BY_OPERATOR as _, Cluster as _, ClusterView as _, IgnoredObject as _, LabelList as _,
    NamespaceSummary as _, Node as _, NodeSelection as _, NodeSummary as _, Nodes as _,
    ParsedPolicy as _, ReportedState as _, daemon_nodes as _, daemon_settings as _,
    drain_timeout as _, label_selector as _, maintenance_window as _, max_unavailable as _,
    net_filter as _, nic_selector as _, node_policy as _, platform as _, pool as _,
    rollout_settings as _, supported_nics as _, vf_range as _,
};
use sriov_operator::rules::network::{
    CommonFields as _, LAST_NAMESPACE_ANNOTATION as _, NetworkKind as _, NetworkRef as _,
    NetworkSettings as _, NetworkSpec as _, OWNER_ANNOTATION as _, PassedMetadata as _,
    RESOURCE_ANNOTATION as _, StoredNad as _, WantedNad as _, check_spec as _,
    config_fingerprint as _,
};
use sriov_operator::rules::node::config_daemon as _;
use sriov_operator::rules::node::config_daemon::known_errors::{
    KNOWN_ERRORS as _, KnownError as _,
};
use sriov_operator::rules::node::config_daemon::{
    NodeChange as _, NodeEffect as _, READ_WITHIN as _, ReportedNode as _, ReportedPf as _,
    ReportedVfs as _, RolloutView as _, certain_effect as _, first_difference as _,
    known_errors as _, possible_effect as _, predict_changes as _,
};
use sriov_operator::rules::node_state::placement::{
    DaemonPlacement as _, SelectedNode as _, daemon_selector as _, find_placement as _,
    manages_bridges as _,
};
use sriov_operator::rules::node_state::plugin::{
    PluginFormat as _, Resource as _, Selectors as _, format_config as _,
};
use sriov_operator::rules::node_state::rdma::{RdmaMode as _, find_mode as _};
use sriov_operator::rules::node_state::{
    ConfiguredNics as _, NodePlan as _, NodeView as _, PolicyProblem as _, Resource as _,
    ResourceNames as _, WaitingNic as _, hash_spec as _, interfaces as _,
    is_same_plugin_config as _, placement as _, plan as _, plugin as _, policy_problems as _,
    rdma as _, waiting_nics as _,
};
use sriov_operator::rules::render::machine_config::{
    ExistingObjects as _, MACHINE_CONFIG_GROUP as _, MachineConfigPlan as _, OffloadPool as _,
    ROLE as _, is_current as _, machine_config as _, machine_config_name as _,
    machine_pool_of as _, plan as _,
};
use sriov_operator::rules::render::objects::{MANAGED_BY as _, MANAGED_BY_LABEL as _};
use sriov_operator::rules::render::{
    CONFIG_DAEMON as _, CONTROL_SWITCHES as _, Component as _, ComponentError as _,
    DEVICE_PLUGIN as _, DEVICE_PLUGIN_CONFIG as _, DesiredComponent as _, EXPORTER_SERVICE as _,
    INJECTOR_PATH as _, INJECTOR_SERVICE as _, INJECTOR_WEBHOOK_CONFIG as _, MANAGED_BY as _,
    MANAGED_BY_LABEL as _, MUTATING_PATH as _, OPERATOR_SERVICE as _, OPERATOR_WEBHOOK_CONFIG as _,
    ObjectName as _, Owner as _, Owners as _, RenderError as _, RenderInput as _,
    RenderWarning as _, RenderedComponent as _, Renderer as _, VALIDATING_PATH as _,
    WebhookRegistration as _, all as _, machine_config as _, objects as _,
};
use sriov_operator::rules::rollout::hold::{
    CANARY_READY_SINCE as _, CANARY_SINCE as _, CanaryMark as _, CanaryProgress as _,
    CurrentHolds as _, Hold as _, HoldDecision as _, HoldReason as _, MarkChange as _,
    PendingChange as _, RolloutDecisions as _, RolloutNode as _, RolloutState as _,
    UsedPolicies as _, decide as _, is_drain_needed as _, rollout_settings as _,
};
use sriov_operator::rules::rollout::plan::AffectedNodes as _;
use sriov_operator::rules::rollout::status::{
    ConditionKind as _, DaemonReport as _, DrainPhase as _, NodeHold as _, NodeProgress as _,
    NodeReadiness as _, OwnedFields as _, ProgressTimeout as _, STATUS_MANAGER as _,
    SelectedNodes as _, StoredConditions as _, WantedCondition as _, last_change as _,
};
use sriov_operator::rules::rollout::stored::{
    KEEP_UNTIL as _, NodeStateSummary as _, StoredPolicy as _, StoredPool as _, StoredStatus as _,
    WrittenState as _,
};
use sriov_operator::rules::rollout::{hold as _, plan as _, status as _, stored as _};
use sriov_operator::rules::validate::node_policy::{NicClaim as _, claims as _};
use sriov_operator::rules::validate::validation::{StatusCause as _, Validation as _};
use sriov_operator::rules::validate::{
    NicClaim as _, ResourceKind as _, StatusCause as _, Validation as _, ValidationSettings as _,
    ValidationSubject as _, claims as _, default_node_policy as _, node_policy as _, validate as _,
    validation as _,
};
use sriov_operator::rules::{
    drain as _, inject as _, model as _, network as _, node as _, node_state as _, render as _,
    rollout as _, validate as _,
};
use sriov_operator::server::tls::{SharedTlsConfig as _, TlsConfigError as _, configure as _};
use sriov_operator::server::{
    ListenerMetrics as _, ServerOptions as _, ServerShutdown as _, bind as _, serve as _, tls as _,
};
use sriov_operator::settings::tls::{
    CipherSuite as _, Curve as _, TlsOptions as _, TlsSettings as _, TlsVersion as _,
    TlsWarning as _,
};
use sriov_operator::settings::tls_profile::cluster_profile as _;
use sriov_operator::settings::{
    AdmissionServing as _, AdmissionSettings as _, BindAddress as _, CertificateMode as _,
    CertificateSettings as _, ClientCa as _, ClusterType as _, ComponentSettings as _,
    DEFAULT_RESOURCE_PREFIX as _, DaemonSetSettings as _, DevMode as _, ExporterSecret as _,
    FailurePolicy as _, GivenSettings as _, INJECTOR_CA_CRT as _, Images as _,
    InjectorSettings as _, InjectorWebhook as _, LeaderElection as _, Lifetimes as _,
    LogFormat as _, MULTUS_NAMESPACE as _, MetricsExporterSettings as _, OPERATOR_CA_CRT as _,
    PodSettings as _, PolicyPort as _, ProcessSettings as _, ProvidedBundles as _,
    ResourceSettings as _, SecretNames as _, Settings as _, SettingsError as _, Toleration as _,
    WebhookSettings as _, duration as _, flags_among as _, flags_of_variables as _,
    format_duration as _, invalid_setting as _, tls as _, tls_profile as _,
    without_empty_flags as _,
};
use sriov_operator::stores::{
    ApiServerConfig as _, CORDONED_BY_OPERATOR as _, Cache as _, CacheChange as _,
    CacheStatus as _, Cached as _, Caches as _, ClusterStores as _, Infrastructure as _,
    KEEP_UNTIL as _, MachinePool as _, NadListError as _, NamespaceSummary as _,
    NodeStateSummary as _, NodeSummary as _, ObjectKey as _, Platform as _, PodStores as _,
    StoreUnavailable as _, StoredNad as _, StoredPolicy as _, StoredPool as _, StoredStatus as _,
    SupportedNics as _, WrittenState as _, has_no_node as _, node_selector as _,
};
use sriov_operator::supervisor::{
    ShutdownStage as _, ShutdownTimes as _, StopSignal as _, Supervisor as _, TaskError as _,
    TaskFailure as _, stop_signals as _,
};
use sriov_operator::telemetry::{LevelHandle as _, Verbosity as _, init as _};
use sriov_operator::text::{
    MAX_LINE as _, ShortList as _, error_chain as _, escape_control as _, json_error as _,
    limit_warnings as _, node_count as _, non_empty as _, one_line as _, panic_message as _,
    quote as _, quote_unless_long as _, quote_value as _, shorten as _,
};
use sriov_operator::time::{after as _, annotation_text as _, before as _, span as _};
use sriov_operator::validate::node_policy::{NicClaim as _, claims as _};
use sriov_operator::validate::validation::{StatusCause as _, Validation as _};
use sriov_operator::validate::{
    NicClaim as _, ResourceKind as _, StatusCause as _, Validation as _, ValidationSettings as _,
    ValidationSubject as _, claims as _, default_node_policy as _, node_policy as _, validate as _,
    validation as _,
};
use sriov_operator::{
    admission as _, api as _, base as _, caches as _, certs as _, change as _, cli as _,
    cluster as _, controllers as _, drain as _, field_error as _, fingerprint as _, health as _,
    inject as _, installation as _, json_scan as _, k8s as _, machine_config as _, metrics as _,
    names as _, network_definition as _, node_state as _, observe as _, process as _,
    quantity as _, render as _, rollout_hold as _, rollout_plan as _, rollout_status as _,
    rules as _, server as _, settings as _, stores as _, supervisor as _, telemetry as _,
    text as _, time as _, validate as _,
};

#[test]
fn the_renderer_keeps_its_constructors() {
    use sriov_operator::render::Renderer;

    let templates = crate::support::manifests::root().join("templates");
    assert!(Renderer::new(None).is_ok() && Renderer::from_dir(&templates).is_ok());
    assert!(Renderer::new(Some(&templates.join("missing"))).is_err());
}
