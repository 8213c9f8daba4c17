//! Rules of `SriovOperatorConfig`.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::{
    operating_systems::warn_about_systemd_mode,
    protections::Protections,
    rollout::Rollout,
    subject::{ValidationSettings, ValidationSubject},
    validation::{Validation, WarningKind},
};
use crate::{
    api::{
        DEFAULT_CONFIG_NAME, RESERVED_VARIABLES, SriovOperatorConfigSpec,
        node_policy::DEFAULT_POLICY_NAME,
    },
    base::{
        field_error::{FieldError, entry_path, label_errors},
        text::{ShortList, quote},
    },
    rules::model::{
        Cluster, ClusterView, Node, Nodes,
        daemon_nodes::{default_daemon_nodes, describe_empty_selection},
        daemon_settings::DaemonSettings,
        node_policy::has_bridge,
    },
};

pub(crate) fn validate(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    former: Option<&Cluster>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    check_identity(subject, settings, validation);
    let Some(spec) = subject.decode::<SriovOperatorConfigSpec>(&[], validation) else {
        return;
    };
    warn_about_toggles(subject, validation);
    if spec.disable_drain == Some(true) {
        validation.add_warning(
            "spec.disableDrain: the config daemon changes NICs without a \
            drain, which can interrupt pods that use virtual functions",
        );
        check_no_drain_in_progress(subject, view, validation);
    }
    warn_about_nodes(subject, &spec, view, former, validation);
    let disables_drain = spec.disable_drain == Some(true);
    for gap in Protections::new(view).of_config(subject.annotations, disables_drain) {
        validation.add_warning_of(WarningKind::Protection, gap.to_string());
    }
    warn_about_ignored_fields(&spec, view, validation);
    warn_about_missing_units(&spec, view, validation);
    let node_selector = spec.config_daemon_node_selector.iter().flatten();
    validation.add_errors(label_errors("spec.configDaemonNodeSelector", node_selector));
    if validation.is_allowed()
        && let Some(selector) = &spec.config_daemon_node_selector
        && let Some(warning) = describe_empty_selection(view.cluster.nodes(), selector)
    {
        validation.add_warning_of(WarningKind::Nodes, warning);
    }
    for (name, _) in spec.config_daemon_env_vars.iter().flatten() {
        check_variable(name, validation);
    }
    for warning in spec.features().warnings() {
        validation.add_warning(warning);
    }
}

/// Warns about each webhook that an update turns off, or that a new config does not mention.
fn warn_about_toggles(subject: &ValidationSubject<'_>, validation: &mut Validation) {
    for (field, webhook, effect) in [
        (
            "enableInjector",
            "injector",
            "new pods get no VFs unless they request them",
        ),
        (
            "enableOperatorWebhook",
            "operator webhook",
            "the cluster stores invalid policies, pools and networks",
        ),
    ] {
        let was_on = subject.old_spec.map(|old| old[field] == true);
        let cause = match (was_on, subject.spec[field].as_bool()) {
            (Some(true), Some(false)) => "this update turns it off",
            (Some(true) | None, None) => "absent means off",
            _ => continue,
        };
        validation.add_warning(format!(
            "spec.{field}: {cause}; without the {webhook}, {effect}"
        ));
    }
}

/// Warns about the components and the settings that are deleted with the config.
pub(super) fn warn_about_deletion(settings: DaemonSettings, validation: &mut Validation) {
    validation.add_warning(
        "deleting the SriovOperatorConfig stops the config daemons, the device \
        plugins and the webhooks, and deletes the ConfigMap nri-control-switches; the nodes keep \
        their VFs, but new pods get none until you create the config again",
    );
    if settings.is_openshift && settings.uses_systemd {
        validation.add_warning(
            "the nodes will reboot, because the MachineConfig for \
            configurationMode systemd is deleted too",
        );
    }
}

/// Warns about the nodes that drain or restart, because new pods of the config daemon compare all
/// nodes with their specs.
fn warn_about_nodes(
    subject: &ValidationSubject<'_>,
    spec: &SriovOperatorConfigSpec,
    view: ClusterView<'_>,
    former: Option<&Cluster>,
    validation: &mut Validation,
) {
    let old = subject
        .old_spec
        .map(SriovOperatorConfigSpec::deserialize)
        .and_then(Result::ok)
        .unwrap_or_default();
    let settings = |spec: &SriovOperatorConfigSpec| DaemonSettings {
        is_openshift: view.cluster.daemon_settings().is_openshift,
        ..spec.into()
    };
    let before = settings(&old);
    let after = settings(spec);
    if after.replaces_daemon(before) {
        let mut rollout = Rollout::of_config(view, before, after);
        rollout.former = former;
        rollout.report(validation);
    }
    if after.uses_systemd {
        let nodes = view.cluster.nodes();
        let [old, new] = [&old, spec].map(|spec| daemon_selector(spec, nodes));
        let gets_mode =
            |node: &&Node| node.has_labels(&new) && !(before.uses_systemd && node.has_labels(&old));
        warn_about_systemd_mode(nodes.iter().filter(gets_mode).collect(), validation);
    }
}

fn daemon_selector(spec: &SriovOperatorConfigSpec, nodes: &Nodes) -> BTreeMap<String, String> {
    spec.config_daemon_node_selector
        .clone()
        .filter(|selector| !selector.is_empty())
        .unwrap_or_else(|| default_daemon_nodes(nodes, None))
}

/// Warns about the fields of the config and of policies that have no effect with this config.
fn warn_about_ignored_fields(
    spec: &SriovOperatorConfigSpec,
    view: ClusterView<'_>,
    validation: &mut Validation,
) {
    if spec.enable_ovs_offload == Some(true) {
        validation.add_warning(
            "spec.enableOvsOffload: has no effect; use ovsHardwareOffloadConfig of a pool, or eSwitchMode of a policy",
        );
    }
    let policies = view.policies_except(DEFAULT_POLICY_NAME);
    let with_bridge: ShortList = policies
        .filter(|policy| has_bridge(policy.spec()))
        .map(|policy| quote(policy.name()))
        .collect();
    if !with_bridge.is_empty() && !DaemonSettings::from(spec).manages_bridges {
        validation.add_warning(format!(
            "spec.featureGates: without manageSoftwareBridges, the bridges of these policies have no effect: {}",
            with_bridge.join(", ")
        ));
    }
}

/// Warns about the nodes that do not get the systemd units on OpenShift. A node of the control
/// plane belongs only to the MachineConfigPool `master`, even if it is a worker too. This is no
/// error, because an administrator can have added the units.
fn warn_about_missing_units(
    spec: &SriovOperatorConfigSpec,
    view: ClusterView<'_>,
    validation: &mut Validation,
) {
    if !(view.cluster.daemon_settings().is_openshift && DaemonSettings::from(spec).uses_systemd) {
        return;
    }
    let nodes = view.cluster.nodes();
    let selector = daemon_selector(spec, nodes);
    let without_units: ShortList = nodes
        .iter()
        .filter(|node| {
            Nodes::CONTROL_PLANE_LABELS
                .iter()
                .any(|key| node.label(key).is_some())
        })
        .filter(|node| node.has_labels(&selector))
        .map(Node::name)
        .collect();
    if !without_units.is_empty() {
        validation.add_warning(format!(
            "spec.configurationMode: use daemon, or copy the MachineConfig sriov-config-service \
             for the role master. Without its systemd units, these control plane nodes reboot in \
             a loop: {}",
            without_units.join(", ")
        ));
    }
}

/// Denies every config except the one that the operator reads.
fn check_identity(
    subject: &ValidationSubject<'_>,
    settings: &ValidationSettings,
    validation: &mut Validation,
) {
    for (field, value, expected) in [
        ("metadata.name", subject.name, DEFAULT_CONFIG_NAME),
        ("metadata.namespace", subject.namespace, &settings.namespace),
    ] {
        if value != expected {
            let detail = format!(
                "the operator reads only the SriovOperatorConfig {DEFAULT_CONFIG_NAME:?} in namespace {:?}",
                settings.namespace
            );
            validation.add_error(FieldError::invalid(field, value, detail));
        }
    }
}

/// Denies `disableDrain` while a node drains, because the operator would never uncordon the node. A
/// new config, or one that already disables drains, changes nothing for the node.
fn check_no_drain_in_progress(
    subject: &ValidationSubject<'_>,
    view: ClusterView<'_>,
    validation: &mut Validation,
) {
    let was_disabled = |old: &Value| old.get("disableDrain").and_then(Value::as_bool) == Some(true);
    if subject.old_spec.is_none_or(was_disabled) {
        return;
    }
    let nodes: ShortList = view.cluster.in_progress().collect();
    if !nodes.is_empty() {
        let detail = format!(
            "must stay false until the config daemon has configured {}; try again later",
            nodes.join(", ")
        );
        validation.add_temporary_error(FieldError::forbidden("spec.disableDrain", detail));
    }
}

fn check_variable(name: &str, validation: &mut Validation) {
    let path = || entry_path("spec.configDaemonEnvVars", name);
    let is_allowed = |b: u8| (b' '..=b'~').contains(&b) && b != b'=';
    if name.is_empty() || !name.bytes().all(is_allowed) {
        validation.add_error(FieldError::invalid(
            path(),
            name,
            "the name of an environment variable must not be empty, and must consist of \
             printable ASCII characters without '='",
        ));
    } else if RESERVED_VARIABLES.contains(&name) {
        validation.add_error(FieldError::forbidden(
            path(),
            "the operator sets this variable",
        ));
    } else if !is_always_accepted(name) {
        validation.add_warning(format!(
            "spec.configDaemonEnvVars: only newer API servers accept the name {}; older ones deny \
             the pods of the config daemon",
            quote(name)
        ));
    }
}

/// Returns true if every supported API server accepts the name of an environment variable.
fn is_always_accepted(name: &str) -> bool {
    let is_allowed = |b: u8| b.is_ascii_alphanumeric() || b"-._".contains(&b);
    name.bytes().all(is_allowed)
        && !name.starts_with(|c: char| c.is_ascii_digit())
        && name != "."
        && !name.starts_with("..")
}
