//! Decides about each requirement of the installation.

use super::{
    facts::{ClusterFacts, FoundDaemonSet, FoundOperator},
    report::{
        Check, Finding, PreflightReport,
        PreflightResult::{Failed, Passed, Unknown, Warning},
    },
};
use crate::{
    base::text::{ShortList, node_count, quote},
    cli::{
        input::cluster::{cleanup_job::CleanupJob, operator_settings::OPENSHIFT},
        preview::source::live::WHEREABOUTS_GROUP,
        reports::kept_states::KeptStates,
    },
    k8s::apply::Kind,
    rules::{
        model::{Node, daemon_nodes::default_daemon_nodes},
        node::{
            config_daemon::host,
            kubelet::{K0S_DIRECTORY, is_k0s},
        },
    },
};

/// The oldest version of Kubernetes that the chart accepts.
pub(super) const OLDEST_KUBERNETES: (u32, u32) = (1, 30);
/// The default of the chart value `operator.cniBinPath`.
pub(super) const DEFAULT_CNI_DIRECTORY: &str = "/opt/cni/bin";
const K3S_CNI_DIRECTORY: &str = "/var/lib/rancher/k3s/data/cni";
const ENFORCE_LABEL: &str = "pod-security.kubernetes.io/enforce";

pub(super) fn run(facts: &ClusterFacts) -> PreflightReport {
    let mut checks = vec![
        ("kubernetes", "Kubernetes", kubernetes(facts)),
        ("nodes", "Nodes", nodes(facts)),
        ("multus", "Multus", multus(facts)),
        ("ipam", "IPAM", ipam(facts)),
        ("podSecurity", "Pod Security", pod_security(facts)),
        ("permissions", "Permissions", permissions(facts)),
        ("otherOperator", "Other operator", other_operator(facts)),
    ];
    if let Some(finding) = other_injector(facts) {
        checks.push(("otherInjector", "Other injector", finding));
    }
    if !facts.terminating.is_empty() {
        let objects: ShortList = facts.terminating.iter().collect();
        let fix = if is_installed(facts) {
            "If they stay, look for the cause with: kubectl sriov status"
        } else {
            "If they stay, finish the uninstallation with: kubectl sriov cleanup"
        };
        let finding = Failed
            .because(format!("objects are being deleted: {}", objects.join(", ")))
            .with_fix(fix);
        checks.push(("terminating", "Terminating", finding));
    }
    if let Some(kept) = &facts.kept_states {
        let finding = Warning
            .because(kept.problem())
            .with_fix(KeptStates::advice())
            .with_fix(kept.command());
        checks.push(("nodeStates", "Node states", finding));
    }
    for job in &facts.cleanup_jobs {
        let finding = Warning
            .because(job.problem())
            .with_fix(format!("{}.", CleanupJob::ADVICE))
            .with_fix(job.delete_command());
        checks.push(("cleanupJob", "Cleanup Job", finding));
    }
    let checks: Vec<Check> = checks
        .into_iter()
        .map(|(name, title, finding)| Check {
            name,
            title,
            finding,
        })
        .collect();
    PreflightReport {
        ready: checks
            .iter()
            .all(|check| matches!(check.finding.result, Passed | Warning)),
        namespace: facts.namespace.clone(),
        checks,
    }
}

pub(super) fn is_installed(facts: &ClusterFacts) -> bool {
    installed_operator(facts).is_some()
}

fn installed_operator(facts: &ClusterFacts) -> Option<&FoundOperator> {
    facts
        .operators
        .read()?
        .iter()
        .find(|it| it.is_own && it.namespace == facts.namespace)
}

fn kubernetes(facts: &ClusterFacts) -> Finding {
    let version = &facts.version;
    let mut numbers = version
        .trim_start_matches('v')
        .split(|it: char| !it.is_ascii_digit())
        .map(|number| number.parse::<u32>().ok());
    let (major, minor) = OLDEST_KUBERNETES;
    match numbers.next().flatten().zip(numbers.next().flatten()) {
        None => Unknown.because(format!(
            "the version {} has an unknown format",
            quote(version)
        )),
        Some(found) if found < OLDEST_KUBERNETES => Failed
            .because(format!("{version} is too old"))
            .with_fix(format!(
                "Upgrade the cluster to Kubernetes {major}.{minor} or newer."
            )),
        Some(_) if facts.api_groups.contains(OPENSHIFT) && !is_installed(facts) => Warning
            .because(format!("{version} of OpenShift, which needs a chart value"))
            .with_fix("Install the chart with --set operator.clusterType=openshift."),
        Some(_) if is_k0s(version) && !has_kubelet_directory(facts) => Warning
            .because(format!(
                "{version} of k0s, whose kubelet has its own directory"
            ))
            .with_fix(format!(
                "Set the chart value operator.kubeletRootDir to {K0S_DIRECTORY}, or to the \
                 directory that you have given the kubelet."
            )),
        Some(_) => Passed.because(version),
    }
}

fn has_kubelet_directory(facts: &ClusterFacts) -> bool {
    installed_operator(facts).is_some_and(|it| it.has_kubelet_directory)
}

fn nodes(facts: &ClusterFacts) -> Finding {
    Finding::of(&facts.nodes, |nodes| {
        let selector = default_daemon_nodes(nodes, None);
        let selected = nodes
            .selection(&selector)
            .map_or_default(|selection| nodes.selected(&selection));
        let labels: Vec<String> = selector
            .iter()
            .map(|(key, value)| format!("{key}={value}"))
            .collect();
        let message = format!(
            "the default selector of the config daemon selects {} of {}: {}",
            selected.len(),
            node_count(nodes.iter().count()),
            labels.join(",")
        );
        if !selected.is_empty() {
            let mut finding = Passed.because(message);
            warn_about_systems(&selected, &mut finding);
            return finding;
        }
        Warning.because(message).with_fix(
            "Add Linux nodes with SR-IOV NICs, or set the chart value sriovOperatorConfig.configDaemonNodeSelector.",
        )
    })
}

fn warn_about_systems(nodes: &[&Node], finding: &mut Finding) {
    let mut unusable = ShortList::default();
    let mut manual = ShortList::default();
    for node in nodes {
        let system = node.operating_system();
        let name = || format!("{} ({})", node.name(), system.name());
        if !host::can_run_daemon(system) {
            unusable.add(name);
        } else if host::needs_manual_arguments(system) {
            manual.add(name);
        }
    }
    if !unusable.is_empty() {
        finding.add_warning(
            &format!("The config daemon cannot work on {}", unusable.join(", ")),
            "Exclude them with the chart value sriovOperatorConfig.configDaemonNodeSelector.",
        );
    }
    if !manual.is_empty() {
        let problem = format!(
            "With vfio-pci or rdmaMode, a missing kernel argument causes a reboot loop of {}",
            manual.join(", ")
        );
        finding.add_warning(
            &problem,
            "Before you use these settings, see docs/install/prepare-nodes.md.",
        );
    }
}

fn multus(facts: &ClusterFacts) -> Finding {
    let mut finding = multus_pods(facts);
    if let Some(directory) = needed_cni_directory(facts) {
        finding.add_warning(
            "Multus looks for the CNI plugins in another directory",
            format!(
                "Set the chart value operator.cniBinPath to {}, where Multus has its plugins.",
                quote(directory)
            ),
        );
    }
    let step = "Set cni.exclusive=false in the chart of Cilium.";
    if facts.has_exclusive_cilium.read() == Some(&true) {
        finding.add_warning("Cilium disables the configuration of Multus", step);
    } else if let Some(reason) = facts.has_exclusive_cilium.reason() {
        finding.add_warning(&format!("Cilium can disable Multus, and {reason}"), step);
    }
    finding
}

/// Returns the directory of the plugins of Multus, if the operator uses another one.
fn needed_cni_directory(facts: &ClusterFacts) -> Option<&str> {
    let of_multus = facts
        .daemon_sets
        .read()?
        .multus
        .iter()
        .max_by_key(|multus| multus.ready)
        .and_then(|multus| multus.cni_directory.as_deref());
    let needed = match of_multus {
        Some(directory) => directory,
        None if facts.version.contains("+k3s") => K3S_CNI_DIRECTORY,
        None => return None,
    };
    let used = match installed_operator(facts) {
        Some(operator) => operator.cni_directory.as_deref()?,
        None => DEFAULT_CNI_DIRECTORY,
    };
    (needed != used).then_some(needed)
}

fn multus_pods(facts: &ClusterFacts) -> Finding {
    const INSTALL: &str = "Install Multus: https://github.com/k8snetworkplumbingwg/multus-cni";
    if !facts
        .api_groups
        .contains(Kind::NETWORK_ATTACHMENT_DEFINITION.group)
    {
        return Failed
            .because("the CRD network-attachment-definitions.k8s.cni.cncf.io is missing, so pods cannot attach to a second network")
            .with_fix(INSTALL);
    }
    Finding::of(&facts.daemon_sets, |daemon_sets| {
        let Some(multus) = daemon_sets.multus.iter().max_by_key(|it| it.ready) else {
            return Warning
                .because(
                    "the CRD exists, but no DaemonSet runs Multus. Ignore this if your nodes \
                    get Multus in another way",
                )
                .with_fix(INSTALL);
        };
        let FoundDaemonSet {
            namespace,
            name,
            ready,
            desired,
            ..
        } = multus;
        let message =
            format!("the DaemonSet {namespace}/{name} has {ready} of {desired} pods ready");
        let result = match *ready {
            0 => Failed,
            ready if ready < *desired => Warning,
            _ => Passed,
        };
        let mut finding = result.because(message);
        if result != Passed {
            finding = finding.with_fix(format!("kubectl -n {namespace} describe daemonset {name}"));
        }
        finding
    })
}

fn ipam(facts: &ClusterFacts) -> Finding {
    if facts.api_groups.contains(WHEREABOUTS_GROUP) {
        return Passed.because("the CRDs of Whereabouts exist");
    }
    Warning
        .because(
            "Whereabouts is missing, and host-local gives pods on two nodes the same addresses",
        )
        .with_fix(
            "For a network on several nodes, use DHCP, or install \
            https://github.com/k8snetworkplumbingwg/whereabouts",
        )
}

fn pod_security(facts: &ClusterFacts) -> Finding {
    let namespace = &facts.namespace;
    let label =
        format!("kubectl label --overwrite namespace {namespace} {ENFORCE_LABEL}=privileged");
    Finding::of(&facts.namespace_labels, |labels| {
        let Some(labels) = labels else {
            return Passed.because(
                "the namespace does not exist yet, and the steps of the installation create it",
            );
        };
        match labels.get(ENFORCE_LABEL).map(String::as_str) {
            Some("privileged") => Passed.because("the namespace allows privileged pods"),
            Some(level) => Failed
                .because(format!(
                    "the namespace enforces the level {level}, which denies the pods \
                    of the config daemon"
                ))
                .with_fix(label),
            None => Warning
                .because(
                    "the namespace has no level, and the default of the cluster may deny the \
                    pods of the config daemon",
                )
                .with_fix(label),
        }
    })
}

fn permissions(facts: &ClusterFacts) -> Finding {
    Finding::of(&facts.missing_permissions, |missing| {
        if missing.is_empty() {
            return Passed.because("you may install the chart");
        }
        // An installed operator works without the permissions of this user.
        let result = if is_installed(facts) { Warning } else { Failed };
        result
            .because(format!(
                "to install or upgrade the chart, you lack: {}",
                missing.join(", ")
            ))
            .with_fix("Use an account with the ClusterRole cluster-admin.")
    })
}

fn other_operator(facts: &ClusterFacts) -> Finding {
    let namespace = &facts.namespace;
    Finding::of(&facts.operators, |operators| {
        if let Some(other) = operators
            .iter()
            .find(|it| !it.is_own || it.namespace != *namespace)
        {
            let place = format!("the Deployment {}/{}", other.namespace, other.name);
            return if other.is_own {
                Failed
                    .because(format!(
                        "{place} runs this operator, and a cluster can have only one"
                    ))
                    .with_fix("Upgrade that installation, or uninstall it first.")
            } else {
                Failed
                    .because(format!("{place} runs another SR-IOV network operator, and a cluster can have only one"))
                    .with_fix("Migrate in place as docs/install/migrate.md describes, or \
                        uninstall that operator first.")
            };
        }
        Finding::of(&facts.webhooks, |webhooks| {
            if let Some((webhook, called)) = webhooks.iter().find(|(_, called)| called != namespace)
            {
                return Failed
                    .because(format!(
                        "the {webhook} of another installation calls the namespace {called}"
                    ))
                    .with_fix(format!(
                        "If that installation is gone: kubectl delete {}",
                        webhook.to_lowercase()
                    ));
            }
            let mut finding = other_device_plugin(facts);
            if operators.is_empty() && !webhooks.is_empty() {
                let names: ShortList = webhooks.iter().map(|(name, _)| name).collect();
                finding.add_warning(
                    &format!("No operator answers the {}", names.join(", ")),
                    "They can deny pods and policies. To remove them: kubectl sriov cleanup",
                );
            }
            finding
        })
    })
}

fn other_device_plugin(facts: &ClusterFacts) -> Finding {
    Finding::of(&facts.daemon_sets, |daemon_sets| {
        let others: ShortList = daemon_sets
            .device_plugins
            .iter()
            .filter(|it| it.namespace != facts.namespace)
            .map(|it| format!("{}/{}", it.namespace, it.name))
            .collect();
        if !others.is_empty() {
            Warning
                .because(format!(
                    "another SR-IOV device plugin can offer the same VFs: {}",
                    others.join(", ")
                ))
                .with_fix("Delete its DaemonSet, or keep it away from the nodes of your policies.")
        } else if is_installed(facts) {
            Passed.because("none, and this operator is installed already")
        } else {
            Passed.because("none")
        }
    })
}

fn other_injector(facts: &ClusterFacts) -> Option<Finding> {
    let others: ShortList = facts.other_injectors.iter().collect();
    let message = if others.is_empty() {
        format!(
            "failed to look for another injector: {}",
            facts.listed_webhooks.reason()?
        )
    } else {
        format!(
            "with two injectors, the API server can deny each pod with a VF: {}",
            others.join(", ")
        )
    };
    Some(Warning.because(message).with_fix(
        "Keep one injector. Delete the webhook configuration of the other one and then its \
         workload, or set spec.enableInjector of the SriovOperatorConfig to false.",
    ))
}
