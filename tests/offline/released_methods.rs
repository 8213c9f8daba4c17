//! The public methods and constants of the types of release 0.8.0. If one disappears, this file
//! does not compile.
//!
//! The names are those in the JSON of rustdoc with `--document-hidden-items`. Generic methods and
//! the methods of generic types are missing, because their paths need type arguments.

#![allow(
    clippy::disallowed_methods,
    reason = "the list has the functions of `compat` too"
)]

/// Names each member of each type. The compiler is the only check.
macro_rules! name_members {
    ($($($segment:ident)::+ { $($member:ident),* })*) => {
        $(const _: fn() = || {
            use sriov_operator::$($segment)::+ as Released;
            $(let _ = Released::$member;)*
        };)*
    };
}

name_members! {
    admission::CustomResource { new, subject }
    admission::Decision { allow, allow_with, deny, deny_with, from_injection, from_validation }
    admission::Operation { as_str }
    api::Condition { new }
    api::SriovNetworkPoolConfigSpec { offload_pool }
    api::SriovOperatorConfigSpec { features }
    api::features::Feature { KNOWN, description, is_enabled_by_default, name }
    api::features::Features { is_enabled, warnings }
    base::field_error::FieldError { field, kind, message, with_effect }
    base::field_error::FieldErrorKind { reason }
    base::finalizers::FinalizerChange { preview }
    base::finalizers::Finalizers { of, patch }
    base::json_scan::Scanner { is_at_end, is_at_object, new, skip_null, value }
    base::quantity::ParsedQuantity { billionths, count, from_json, parse, stored_text }
    base::text::ShortList { add_unlisted, is_empty, join, new, with_noun }
    caches::Caches {
        api_server, blocked_duties, config, control_switches, daemon_sets, infrastructure,
        machine_configs, machine_pools, nads, namespace, namespaces, new, node_states, nodes,
        platform, plugin_config, policies, pools, reflectors, secret, services, status,
        supported_nics, with_resource_keys
    }
    caches::ClusterStores { check_filled, new }
    caches::ObjectKey { new }
    caches::PodStores {
        check_filled, control_switches, is_watching, list_unwatched, new, watch_control_switches
    }
    certs::bundle::Bundle {
        certificates, from_live, from_pem, has_all, has_certificate, insert, intersection, is_empty,
        to_pem, unexpired, without
    }
    certs::certificate::Certificate {
        can_serve_tls, can_sign, common_name, der, is_ca, is_signed_by, issuer_common_name, parse,
        to_pem, validity
    }
    certs::key::CertificateWithKey {
        certificate, certified_key, from_secret, issue, key, load, new_ca, read, to_secret, verify
    }
    certs::key::PrivateKey { expose }
    certs::lifetimes::Validity { is_valid_at, renew_at, urgent_at }
    certs::names::ServiceName { dns_names, server_name }
    certs::published::PublishedWebhooks { caches, common_bundle, get, is_complete, record_write }
    certs::published::WebhookConfiguration { ALL, OF_INJECTOR, OF_OPERATOR, component, kind, name }
    certs::rotation::RotationPhase { name }
    certs::rotation::RotationPlan { phase }
    certs::rotation::serving_secret::ServingSecret { new }
    certs::rotation::state::CaState { bundle, decode, encode }
    certs::secrets::SecretError { is_transient }
    certs::secrets::SecretReconciler {
        cas_of_cert_manager, check_service_ca, reconcile, release_to_issuer, remove
    }
    certs::serving::ServingStore {
        certificate, changes, endpoints, follow_secrets, is_filled, pick, recheck, status,
        update_live_bundle, update_secret
    }
    certs::serving::slot::CertificateSlot {
        choose_again, current, endpoint, is_filled, new, recheck, set_live, set_secret, status
    }
    certs::serving_certificate::CertificateChain { certificate, certificates, verify }
    change::ChangeOutcome { from_changed, is_changed }
    cli::check::schema::Schema { complete, errors, of, unknown_fields }
    cli::images::DeployedImage { all }
    controllers::Error {
        is_already_exists, is_conflict, is_expired, is_forbidden, is_invalid, is_not_found,
        is_outdated, is_result_unknown, is_timeout, is_unanswered, is_unknown_kind, message, status
    }
    k8s::apply::Applier {
        apply, apply_to, create_once, follow_kinds, forget, get_managed, new, other_installation,
        preview, preview_once, preview_removal, remove, set_config_uid
    }
    k8s::apply::Error { is_forbidden }
    k8s::apply::Kind {
        CONFIG_MAP, DAEMON_SET, MACHINE_CONFIG, MACHINE_CONFIG_POOL, MUTATING_WEBHOOK_CONFIGURATION,
        NETWORK_ATTACHMENT_DEFINITION, NODE, SERVICE, VALIDATING_WEBHOOK_CONFIGURATION, api,
        api_in_all_namespaces, api_version, find, in_cluster, in_namespace, is_watched,
        is_webhook_configuration, path, watch
    }
    k8s::apply::LiveObject {
        as_config_map, as_daemon_set, as_service, as_webhook_configuration, watch_all, watch_named
    }
    k8s::apply::LiveWebhookConfiguration { bundle }
    k8s::apply::ObjectRef { find, of }
    k8s::apply::Preview { of_apply, of_finalizer }
    k8s::call::CallSlots { acquire, new }
    k8s::collection::Collection {
        in_small_pages, metadata_only, name, named, only_first, required, selected_by, with_field,
        with_fields, with_label
    }
    k8s::health::WatchHealth {
        duties, error, ignored, is_filled, is_fresh, is_live, is_unknown_kind, lasting_error,
        refresh, silence, wait_filled, wait_known_kind
    }
    k8s::lease::Elector { leadership, new, owned_by, run, without_election }
    k8s::reflectors::Reflectors { new, status }
    observe::health::HealthChecks { new, run }
    observe::health::HealthReport { first_error, is_ok }
    observe::metrics::InProgress { enter }
    observe::metrics::Metrics {
        encode, forget_ca, new, record_reconcile, sample, set_rotation_phase, set_validity
    }
    process::supervisor::Supervisor { new, run, shutdown_token, stop_token }
    process::telemetry::LevelHandle { set }
    process::telemetry::Verbosity { from_log_level }
    rules::drain::DrainBudget {
        claim, find_waiting_for, pool_of, release_slot, set_draining, set_node, set_pools
    }
    rules::drain::DrainDenial { is_lasting }
    rules::drain::MachinePool { node_selector, view }
    rules::drain::Pool {
        can_hold, name, new, rdma_mode, rollout, selected_nodes, selector_error, selector_problem,
        with_annotations
    }
    rules::drain::TimeLimit { exceeded_message, given_up, remaining }
    rules::drain::pods::EvictionRounds { remaining }
    rules::inject::KnownNads { listed, watched }
    rules::inject::LoadedControlSwitches { parse }
    rules::inject::Nad { node_selector, resources }
    rules::inject::Nads { get, has_nad, insert, is_empty, len, remove }
    rules::inject::PodReview { from_parts, new }
    rules::model::Cluster {
        daemon_nodes, daemon_settings, in_progress, insert_object, insert_policy, insert_state,
        invalid_policies, nic_ids, nics, nodes, policies_of, pools, remove_node, remove_policy,
        remove_state, set_daemon_settings, set_nic_ids, set_pool, shared_nics
    }
    rules::model::ClusterView { policies_except }
    rules::model::LabelList { get, iter }
    rules::model::NamespaceSummary { is_terminating }
    rules::model::Node { has_labels, label, name, provider_id }
    rules::model::NodeSelection { is_match }
    rules::model::NodeSummary { drain_request, machine_config, view }
    rules::model::Nodes {
        CONTROL_PLANE_LABELS, get, has_control_plane, has_label, is_empty, iter, label_values,
        names, selected, selection
    }
    rules::model::ParsedPolicy {
        compare_strength, e_switch_mode, is_externally_managed, is_topology_excluded, link_type,
        mtu, name, new, nics, node_selector, parse, priority, spec, vf_count
    }
    rules::model::ReportedState { is_in_progress }
    rules::model::label_selector::ParsedLabelSelector { parse }
    rules::model::maintenance_window::MaintenanceWindow { parse, state }
    rules::model::max_unavailable::MaxUnavailable { node_count, parse }
    rules::model::net_filter::CloudProvider { as_str, is_named_by }
    rules::model::net_filter::NetFilter { parse }
    rules::model::nic_selector::Nic { label, max_vfs, names }
    rules::model::nic_selector::NicQuery {
        can_match, claimed_vfs, claims, common_claims, has_same_name, is_match, is_name_of,
        is_nic_supported, mismatch, names, net_filter, new
    }
    rules::model::platform::Infrastructure { is_hosted }
    rules::model::rollout_settings::RolloutSettings { can_hold, owner }
    rules::model::supported_nics::NicIds {
        devices, has_device, has_pf, has_vendor, has_vf, is_empty, parse, pfs_of_vf, vendors,
        vfs_of_pf
    }
    rules::model::vf_range::NicEntry { path }
    rules::model::vf_range::PfName { parse }
    rules::model::vf_range::VfClaims { iter, overlapping, overlaps }
    rules::model::vf_range::VfRange { common, end, has_overlap, joined, new, parse, start, whole }
    rules::network::NetworkKind { ALL, as_str, parse, plural }
    rules::network::NetworkRef { parse }
    rules::network::NetworkSettings { new }
    rules::network::PassedMetadata { new }
    rules::network::WantedNad { new, object, with_metadata }
    rules::node::config_daemon::NodeChange { unknown }
    rules::node::config_daemon::ReportedNode { assumed }
    rules::node_state::placement::SelectedNode { plan, set_nics }
    rules::render::Component {
        ALL, daemon_set, former_objects, is_enabled, is_webhook, name, objects, render
    }
    rules::render::Renderer { embedded, from_dir, from_texts, new }
    rules::rollout::hold::CanaryMark { new }
    rules::rollout::hold::CanaryProgress { of_error }
    rules::rollout::hold::CurrentHolds { changes_at, hold, new }
    rules::rollout::hold::HoldReason { ALL, as_str }
    rules::rollout::hold::UsedPolicies { find_hold, new, unknown }
    rules::rollout::plan::AffectedNodes { add, set_limit, set_partial, warning }
    rules::rollout::status::ConditionKind { ALL, name }
    rules::rollout::status::DaemonReport { stalled_text }
    rules::rollout::status::DrainPhase { new }
    rules::rollout::status::NodeProgress { conditions, readiness }
    rules::rollout::status::NodeReadiness { UNCHECKED, is_ready }
    rules::rollout::status::OwnedFields { has_condition }
    rules::rollout::status::ProgressTimeout { time_left }
    rules::rollout::status::SelectedNodes { add, conditions, matched, ready }
    rules::rollout::status::StoredConditions { is_empty, is_equal_to, next, written }
    rules::rollout::stored::NodeStateSummary {
        created, drain_given_up, drain_progress, drain_started, idle_since, rollout_node, view,
        with_conditions, with_spec
    }
    rules::rollout::stored::StoredStatus { with }
    rules::rollout::stored::WrittenState { new }
    rules::validate::ResourceKind { ALL, as_str, parse }
    rules::validate::Validation {
        admitted, causes, errors, is_allowed, is_temporary, status_message, warnings
    }
    rules::validate::ValidationSubject { new }
    server::ListenerMetrics { new }
    server::ServerOptions { for_probes }
    server::ServerShutdown { for_probes }
    settings::AdmissionSettings { client_ca }
    settings::CertificateMode { name }
    settings::ComponentSettings { release_version }
    settings::DevMode { as_str, is_enabled }
    settings::LeaderElection { defaults }
    settings::Settings { certificate_mode, checked, image_variables }
    settings::WebhookSettings { checked }
    settings::tls::CipherSuite { from_name }
    settings::tls::Curve { from_name }
    settings::tls::TlsOptions { proxy_arguments, served, webhook_arguments }
}
