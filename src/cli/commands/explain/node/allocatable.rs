//! Checks that pods can use the virtual functions that exist.

use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use serde_json::Value;

use super::{
    crashes::explain_plugin,
    facts::{NodeFacts, name_of},
};
use crate::{
    api::{DEVICE_PLUGIN_LABEL, PLUGIN_ENABLED, WAIT_FOR_CONFIG, annotations::DRA_DEVICES},
    base::field_error::annotation_path,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::node::is_pod_new,
    },
    rules::{
        model::allocation::AllocationMode,
        node::{
            dra::DRIVER_DAEMON_SET,
            kubelet::{K0S_DIRECTORY, is_k0s},
            multus::is_report_newer,
        },
        render::DEVICE_PLUGIN,
        rollout::{
            change::plugin_map::PluginMaps, progress::judge::short_resources, terms::NodePhase,
        },
        workload::pod::{container_starts, why_not_running},
    },
    settings::{DEFAULT_RESOURCE_PREFIX, KUBELET_ROOT_DIR},
};

/// The reason why the device plugin does not offer the virtual functions: the reason, the field and
/// the next command.
type AllocatableCause = (&'static str, Evidence, String);

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let Some(judged) = facts.judged() else {
        return Vec::new();
    };
    if !explain_plugin(facts).is_empty() {
        return Vec::new();
    }
    let is_new = facts
        .pod(DEVICE_PLUGIN)
        .is_some_and(|pod| is_pod_new(pod, facts.now));
    let has_finding = !judged.verdict.short.is_empty();
    let explain = match judged.verdict.phase {
        NodePhase::NotOffered => Explanation::problem,
        NodePhase::OfferLost if has_finding => Explanation::problem,
        NodePhase::Ready if !is_new => Explanation::problem,
        NodePhase::Offering if !is_new && has_finding => Explanation::problem,
        NodePhase::Offering if !is_new && judged.is_quiet() => Explanation::information,
        _ => return Vec::new(),
    };
    let prefix = facts.prefix();
    let is_dra = judged.node.allocation().mode == AllocationMode::Dra;
    let mut missing = Vec::new();
    let mut evidence = Vec::new();
    for short in short_resources(&judged.node, &judged.state, prefix) {
        let resource = &*short.resource;
        let offered = short.offered;
        let existing = short.existing;
        let field = if is_dra {
            format!("{resource} in {}", annotation_path(DRA_DEVICES))
        } else {
            format!(
                "status.allocatable[{}/{resource}]",
                prefix.unwrap_or(DEFAULT_RESOURCE_PREFIX)
            )
        };
        let value = format!("{offered}, but {existing} virtual functions exist");
        evidence.push(Evidence::new(&facts.node_name(), &field, value));
        missing.push(resource.to_owned());
    }
    if missing.is_empty() {
        return Vec::new();
    }
    let (reason, field, next) = if is_dra {
        driver_cause(facts)
    } else {
        cause(facts, &missing)
    };
    // The cause comes first, because the number of fields is limited.
    evidence.insert(0, field);
    let mut text = format!("Virtual functions exist, but pods cannot use all of them. {reason}");
    if let Some(hint) = directory_hint(facts) {
        text = format!("{text} {hint}");
    }
    vec![explain(&text, evidence, next)]
}

fn driver_cause(facts: &NodeFacts) -> AllocatableCause {
    let Some(pod) = facts.pod(DEVICE_PLUGIN) else {
        return (
            "The node has no pod of the DRA driver.",
            Evidence::new(
                &format!("DaemonSet {DRIVER_DAEMON_SET}"),
                "status",
                "no pod for this node",
            ),
            facts.kubectl(&format!("describe daemonset {DRIVER_DAEMON_SET}")),
        );
    };
    let name = name_of(pod);
    let object = format!("Pod {}", name_of(pod));
    match why_not_running(pod) {
        Some(reason) => (
            "The pod of the DRA driver does not run.",
            Evidence::new(&object, "status", reason),
            facts.kubectl(&format!("describe pod {name}")),
        ),
        None => (
            "The DRA driver has not published them, or their DeviceClass is missing. The driver \
             finds VFs only at its start.",
            Evidence::new(&object, "status", "running"),
            facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        ),
    }
}

/// Names the directory of the kubelet, if the kubelet may never have found the plugin.
fn directory_hint(facts: &NodeFacts) -> Option<String> {
    let resources = &facts.judged()?.state.vfs;
    let offers_none = resources
        .iter()
        .all(|(it, _)| offered(facts, it) == Some(0));
    let pod = facts.pod(DEVICE_PLUGIN)?;
    let runs = why_not_running(pod).is_none() && !pod.annotations().contains_key(WAIT_FOR_CONFIG);
    if !offers_none || !runs || !uses_default_directory(pod) {
        return None;
    }
    let info = facts.node()?.status.as_ref()?.node_info.as_ref();
    Some(if info.is_some_and(|it| is_k0s(&it.kubelet_version)) {
        format!(
            "On k0s, the kubelet has the directory {K0S_DIRECTORY} by default. In that case, only \
             the chart value operator.kubeletRootDir={K0S_DIRECTORY} helps."
        )
    } else {
        format!(
            "If the kubelet has another directory than {KUBELET_ROOT_DIR}, only the chart value \
             operator.kubeletRootDir helps."
        )
    })
}

fn uses_default_directory(pod: &Pod) -> bool {
    let registry = format!("{KUBELET_ROOT_DIR}/plugins_registry");
    let mut volumes = pod.spec.iter().flat_map(|it| it.volumes.iter().flatten());
    volumes.any(|volume| {
        volume
            .host_path
            .as_ref()
            .is_some_and(|it| it.path == registry)
    })
}

fn cause(facts: &NodeFacts, missing: &[String]) -> AllocatableCause {
    let label = facts
        .labels()
        .and_then(|labels| labels.get(DEVICE_PLUGIN_LABEL));
    if label.is_none_or(|label| label != PLUGIN_ENABLED) {
        let field = format!("metadata.labels[{DEVICE_PLUGIN_LABEL}]");
        let value = label.map_or("missing", String::as_str);
        return (
            "The device plugin does not run on the node, because the operator has not set the label.",
            Evidence::new(&facts.node_name(), &field, value),
            facts.operator_log(),
        );
    }
    let Some(pod) = facts.pod(DEVICE_PLUGIN) else {
        return (
            "The node has no pod of the device plugin.",
            Evidence::new(
                &format!("DaemonSet {DEVICE_PLUGIN}"),
                "status",
                "no pod for this node",
            ),
            facts.kubectl(&format!("describe daemonset {DEVICE_PLUGIN}")),
        );
    };
    let name = name_of(pod);
    let object = format!("Pod {}", name_of(pod));
    if let Some(reason) = why_not_running(pod) {
        return (
            "The pod of the device plugin does not run.",
            Evidence::new(&object, "status", reason),
            facts.kubectl(&format!("describe pod {name}")),
        );
    }
    if let Some(value) = pod.annotations().get(WAIT_FOR_CONFIG) {
        return (
            "The device plugin waits until the config daemon allows it to start.",
            Evidence::new(&object, &annotation_path(WAIT_FOR_CONFIG), value),
            facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        );
    }
    if let Some(resource) = missing
        .iter()
        .find(|resource| is_configured(facts, resource) == Some(false))
    {
        let maps = PluginMaps::new(facts.plugin_config.read().into_iter().flatten());
        return (
            "The operator has not configured the device plugin for the resource.",
            Evidence::new(
                &format!("ConfigMap {}", maps.name_of(&facts.name)),
                &format!("data[{}]", facts.name),
                format!("without {resource}"),
            ),
            facts.operator_log(),
        );
    }
    if let Some(resource) = missing.iter().find(|it| lacks_rdma(facts, it)) {
        return (
            "The device plugin drops each VF without an RDMA device if the policy has isRdma. \
             Check `rdma link show` on the node, and the log of the device plugin.",
            Evidence::new(
                &facts.state_name(),
                &format!("spec.interfaces[*].vfGroups[{resource}].isRdma"),
                true,
            ),
            facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        );
    }
    if has_seen_vfs(facts, pod) {
        return (
            "The device plugin has started after they were created, so a restart does not help. It \
             omits a VF that the default route of the host uses. Check `ip route show default` on \
             the node, and the log of the device plugin.",
            Evidence::new(&object, "status", "running"),
            facts.kubectl(&format!("logs {name} --all-containers --tail=100")),
        );
    }
    (
        "The device plugin has not found them. Restart it, so that it searches again.",
        Evidence::new(&object, "status", "running"),
        facts.kubectl(&format!("delete pod {name}")),
    )
}

/// Returns true if the VFs of the last report existed when the device plugin searched for them.
fn has_seen_vfs(facts: &NodeFacts, plugin: &Pod) -> bool {
    let reported_at = facts.judged().and_then(|it| it.state.times.report);
    let times = reported_at.zip(container_starts(plugin).max());
    times.is_some_and(|(reported, started)| !is_report_newer(reported, started))
}

fn offered(facts: &NodeFacts, resource: &str) -> Option<u32> {
    facts.judged()?.node.offered(facts.prefix(), resource)
}

/// Returns true if a resource needs RDMA devices, and the node offers none of its VFs.
fn lacks_rdma(facts: &NodeFacts, resource: &str) -> bool {
    let nics = facts
        .state()
        .into_iter()
        .flat_map(|it| it.spec.interfaces.iter().flatten());
    let mut groups = nics.flat_map(|nic| nic.vf_groups.iter().flatten());
    offered(facts, resource) == Some(0)
        && groups
            .any(|it| it.is_rdma == Some(true) && it.resource_name.as_deref() == Some(resource))
}

/// Returns whether the configuration of the device plugin contains a resource, or `None` if it
/// cannot be read.
fn is_configured(facts: &NodeFacts, resource: &str) -> Option<bool> {
    let config = PluginMaps::new(facts.plugin_config.read()?).get(&facts.name);
    let config: Value = serde_json::from_str(config.unwrap_or("{}")).ok()?;
    let mut resources = config["resourceList"].as_array().into_iter().flatten();
    Some(resources.any(|known| known["resourceName"] == resource))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        cli::{
            commands::explain::node::tests::{
                change_node, change_state, facts, plugin_pod, problem,
            },
            input::cluster::Readable,
        },
        testing::object,
    };

    /// Returns facts about a node on which pods can use one of four virtual functions.
    fn one_of_four() -> NodeFacts {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_node(&mut facts, |node| {
            node["status"]["allocatable"]["example.com/fast"] = json!("1");
        });
        facts
    }

    #[test]
    fn a_device_plugin_that_has_just_started_is_no_problem() {
        let mut facts = one_of_four();
        let mut pod = plugin_pod();
        pod["metadata"]["creationTimestamp"] = json!("2027-01-15T07:59:30Z");
        facts.pods = Readable::Read(vec![object(pod)]);
        facts.judge();
        assert_eq!(explain(&facts), []);
    }

    #[test]
    fn only_a_device_plugin_that_is_older_than_the_vfs_needs_a_restart() {
        for (started, said) in [
            ("06:00:00", ["Restart it", "delete pod plugin-x"]),
            ("06:59:55", ["default route", "logs plugin-x"]),
            ("07:10:00", ["default route", "logs plugin-x"]),
        ] {
            let mut facts = one_of_four();
            let mut pod = plugin_pod();
            let running = json!({"running": {"startedAt": format!("2027-01-15T{started}Z")}});
            pod["status"]["containerStatuses"] =
                json!([{"name": "a", "ready": true, "state": running}]);
            facts.pods = Readable::Read(vec![object(pod)]);
            change_state(&mut facts, |state| {
                let write = json!({"manager": "daemon", "subresource": "status", "time": "2027-01-15T07:00:00Z"});
                state["metadata"]["managedFields"] = json!([write]);
            });
            problem(&explain(&facts), &said);
        }
    }

    #[test]
    fn an_rdma_resource_without_devices_needs_no_restart() {
        let mut facts = facts();
        change_node(&mut facts, |node| {
            node["status"]["allocatable"]["example.com/fast"] = json!("0");
        });
        problem(&explain(&facts), &["Restart it"]);
        change_state(&mut facts, |state| {
            state["spec"]["interfaces"][0]["vfGroups"][0]["isRdma"] = json!(true);
        });
        problem(
            &explain(&facts),
            &["without an RDMA device", "logs plugin-x"],
        );
    }

    #[test]
    fn the_directory_of_the_kubelet_is_a_cause_while_the_pod_has_the_default_one() {
        for (version, path, says, names_value) in [
            (
                "v1.34.3+k0s",
                "plugins_registry",
                "/var/lib/k0s/kubelet",
                true,
            ),
            ("v1.34.3", "plugins_registry", "Restart it", true),
            ("v1.34.3+k0s", "device-plugins", "Restart it", false),
        ] {
            let mut facts = facts();
            let mut pod = plugin_pod();
            let path = format!("/var/lib/kubelet/{path}");
            pod["spec"]["volumes"] = json!([{"name": "a", "hostPath": {"path": path}}]);
            facts.pods = Readable::Read(vec![object(pod)]);
            change_node(&mut facts, |node| {
                node["status"]["allocatable"]["example.com/fast"] = json!("0");
                node["status"]["nodeInfo"] = json!({"kubeletVersion": version});
            });
            let answers = explain(&facts);
            problem(&answers, &[says]);
            let text = json!(answers).to_string();
            assert_eq!(
                text.contains("operator.kubeletRootDir"),
                names_value,
                "{text}"
            );
        }
    }

    #[test]
    fn the_cause_is_found_along_the_way_from_the_label_to_the_device_plugin() {
        let said = ["1, but 4 virtual functions exist", "delete pod plugin-x"];
        problem(&explain(&one_of_four()), &said);

        let mut unlabeled = one_of_four();
        change_node(&mut unlabeled, |node| {
            node["metadata"]["labels"][DEVICE_PLUGIN_LABEL] = json!("Disabled");
        });
        problem(&explain(&unlabeled), &["has not set the label", "Disabled"]);

        let mut missing = one_of_four();
        missing.pods = Readable::Read(Vec::new());
        missing.judge();
        problem(&explain(&missing), &["no pod of the device plugin"]);

        let mut waiting = one_of_four();
        let mut pod = plugin_pod();
        pod["metadata"]["annotations"] = json!({WAIT_FOR_CONFIG: "true"});
        waiting.pods = Readable::Read(vec![object(pod)]);
        waiting.judge();
        problem(
            &explain(&waiting),
            &["waits until the config daemon", WAIT_FOR_CONFIG],
        );

        let mut unconfigured = one_of_four();
        unconfigured.plugin_config = Readable::Read(Vec::new());
        problem(
            &explain(&unconfigured),
            &["has not configured", "without fast"],
        );
    }
}
