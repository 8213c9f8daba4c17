//! Names the pods for which the config daemon can wait, because they have a VF open through
//! `vfio-pci` or vhost vDPA.

use k8s_openapi::api::core::v1::Pod;

use super::facts::NodeFacts;
use crate::{
    api::annotations::RESTART_AFTER_DRAIN,
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::{
            FactReader,
            claims::{claims_of, drop_pods_without_vfs},
        },
    },
    k8s::collection::Collection,
    rules::{
        drain::{
            VfResources,
            drained_pod::{DrainedPod, RestartRule},
            node_vfs::NodeVfs,
            vfio::can_restart_early,
        },
        model::{daemon_settings::DaemonSettings, pod_fields::PodFields, vf_use::HOLDING_PODS},
        rollout::{
            drain_decision::{
                pod_restart::{SeenDrain, is_resource_gone},
                restarted_pods::is_deleted_early,
            },
            terms::DrainPhase,
        },
    },
    settings::DEFAULT_RESOURCE_PREFIX,
};

/// Returns the pods that can block the config daemon. Sends no request unless it changes the NICs
/// of a node that has such VFs.
pub(super) async fn read(reader: &FactReader<'_>, facts: &NodeFacts) -> Vec<DrainedPod> {
    let Some(resources) = changing_resources(facts) else {
        return Vec::new();
    };
    let fields = format!("spec.nodeName={},{HOLDING_PODS}", facts.name);
    let all = Collection::of::<Pod>(None).with_fields(fields);
    let mut pods = Vec::new();
    let add = |_: &_, pod: PodFields| {
        let pod = DrainedPod::new(pod, &resources);
        if pod.can_block_change() {
            let claims = claims_of(&pod);
            pods.push((pod, claims));
        }
    };
    reader.scan(&all, |_| true, add).await;
    drop_pods_without_vfs(reader, &mut pods).await;
    pods.into_iter().map(|(pod, _)| pod).collect()
}

/// Returns the resources of the node, if a pod can have one of its VFs open, and the config daemon
/// may remove them now.
fn changing_resources(facts: &NodeFacts) -> Option<VfResources> {
    let judged = facts.judged()?;
    let state = &judged.state;
    let vfio = state.details.vfio.as_ref()?;
    let config = facts.config.read().and_then(Option::as_ref);
    let settings = config.map(|it| DaemonSettings::from(&it.spec));
    let settings = settings.unwrap_or_default();
    let may_change = judged.verdict.drain == DrainPhase::Drained || settings.disables_drain;
    // Before a reboot, only a reset of the firmware removes VFs.
    let reboots = state.details.pending_reboot.is_expected(settings);
    if !state.is_in_progress || !may_change || reboots && !judged.verdict.phase.is_failure() {
        return None;
    }
    let prefix = facts.prefix().unwrap_or(DEFAULT_RESOURCE_PREFIX);
    let resources = VfResources::new(prefix, state.resource_names(&judged.node));
    Some(resources.with_vfio(Some(vfio)))
}

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let vfs = facts.state().map_or_default(NodeVfs::new);
    let pods = facts.vfio_pods.iter();
    pods.filter_map(|pod| explain_pod(facts, pod, &vfs))
        .collect()
}

fn explain_pod(facts: &NodeFacts, pod: &DrainedPod, vfs: &NodeVfs) -> Option<Explanation> {
    let judged = facts.judged()?;
    // After a revert, the config daemon can still wait because of the earlier spec.
    let is_failure = judged.verdict.phase.is_failure();
    let names_all = !pod.addresses.is_empty() && vfs.unnamed_resources(pod).is_empty();
    if !is_failure && names_all && !vfs.is_blocked_by(pod) {
        return None;
    }
    let is_drained = judged.verdict.drain == DrainPhase::Drained;
    let config = facts.config.read().and_then(Option::as_ref);
    let mut drain = SeenDrain::default();
    drain.record(&judged.node, &judged.state);
    let operator_helps = drain.allows_change(&judged.node, &judged.state)
        && config.is_some_and(|it| can_restart_early(&it.spec, &judged.node));
    let is_automatic = operator_helps && is_deleted_early(pod, vfs);
    let (namespace, name) = (&pod.namespace, &pod.name);
    let mut next = format!("kubectl -n {namespace} delete pod {name}");
    let way_out = if pod.view(false).is_mirror {
        next = format!("kubectl -n {namespace} get pod {name} -o yaml");
        "Remove the manifest of this static pod from the node until the change has ended.".into()
    } else if is_automatic {
        "The operator deletes the pod when the device plugin has stopped. If the pod stays, delete \
         it yourself."
            .into()
    } else if operator_helps && pod.restart == RestartRule::Never && pod.controller.is_some() {
        format!(
            "Delete the pod. Without the annotation {RESTART_AFTER_DRAIN} in its template, the \
             operator does that in later drains."
        )
    } else {
        "Delete the pod.".to_owned()
    };
    let mut text = format!(
        "The pod {namespace}/{name} can block the change, because Linux removes no VF that a \
         process has open through vfio-pci or vhost vDPA. {way_out}"
    );
    if !is_automatic && !is_resource_gone(pod, &judged.node) {
        text.push_str(
            " The node still offers its old VFs, so delete the new pod too when the change has ended.",
        );
    }
    let device = pod.vfio_resource.as_deref().unwrap_or("a claim");
    let evidence = vec![
        Evidence::new(&format!("Pod {namespace}/{name}"), "spec", device),
        Evidence::new(
            &facts.state_name(),
            "status.interfaces[*].Vfs",
            "vfio-pci or vhost",
        ),
    ];
    // Without a drain, most changes leave these VFs alone.
    let is_problem = is_failure || is_drained && !is_automatic;
    Some(Explanation::new(is_problem, &text, evidence, next))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        api::annotations::{CURRENT_STATE, DESIRED_STATE, NETWORK_STATUS, STATE},
        cli::{
            commands::explain::node::tests::{change_node, change_state, facts, problem},
            input::cluster::{ConnectedCluster, Readable},
        },
        rules::{
            drain::{DRAIN_REQUIRED, IDLE, REBOOT_REQUIRED},
            node::config_daemon::VFIO,
        },
        testing::{fake_api::FakeApi, object},
    };

    /// Returns the metadata of a pod of a DaemonSet that has this annotation.
    fn annotated(key: &str) -> Value {
        let owner = json!({"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "a", "uid": "1", "controller": true});
        json!({"ownerReferences": [owner], "annotations": {key: "true"}})
    }

    /// Returns the answers for a node that gets more VFs, and has one pod with this metadata.
    async fn answers(
        driver: &str,
        drain: &str,
        config: Value,
        metadata: Value,
    ) -> Vec<Explanation> {
        let request = if drain == IDLE { IDLE } else { DRAIN_REQUIRED };
        answers_for(request, driver, drain, config, metadata).await
    }

    async fn answers_for(
        request: &str,
        driver: &str,
        drain: &str,
        config: Value,
        metadata: Value,
    ) -> Vec<Explanation> {
        let mut facts = facts();
        facts.config = Readable::Read(Some(object(json!({"metadata": {}, "spec": config}))));
        change_node(&mut facts, |node| {
            node["metadata"]["annotations"] = json!({STATE: request});
        });
        change_state(&mut facts, |state| {
            state["metadata"]["annotations"] =
                json!({DESIRED_STATE: request, CURRENT_STATE: drain});
            state["metadata"]["creationTimestamp"] = "2027-01-15T07:59:00Z".into();
            state["spec"]["interfaces"][0]["numVfs"] = 8.into();
            state["status"]["syncStatus"] = "InProgress".into();
            state["status"]["interfaces"][0]["Vfs"] =
                json!([{"vfID": 0, "pciAddress": "0000:18:02.0", "driver": driver}]);
        });
        let container = json!({"resources": {"requests": {"example.com/fast": "1"}}});
        let spec = json!({"nodeName": "worker-1", "containers": [container]});
        let mut pod = json!({"metadata": metadata, "spec": spec, "status": {"phase": "Running"}});
        pod["metadata"]["namespace"] = "apps".into();
        pod["metadata"]["name"] = "router".into();
        let api = FakeApi::default();
        api.put("/api/v1/pods", pod);
        let cluster = ConnectedCluster::fake(&api);
        facts.vfio_pods = read(&FactReader::new(&cluster), &facts).await;
        explain(&facts)
    }

    #[tokio::test]
    async fn a_pod_that_can_block_a_drained_node_is_named_with_the_way_out() {
        let drained =
            async |config, key| answers(VFIO, "DrainComplete", config, annotated(key)).await;
        let delete = "kubectl -n apps delete pod router";
        let mut declining = annotated("a");
        declining["annotations"][RESTART_AFTER_DRAIN] = "false".into();
        problem(
            &answers(VFIO, "DrainComplete", json!({}), declining).await,
            &[delete, RESTART_AFTER_DRAIN, "delete the new pod too"],
        );
        let mirror = drained(json!({}), "kubernetes.io/config.mirror").await;
        problem(&mirror, &["Remove the manifest"]);
        let no_gate = json!({"featureGates": {"blockDevicePluginUntilConfigured": false}});
        problem(&drained(no_gate, RESTART_AFTER_DRAIN).await, &[delete]);

        let automatic = drained(json!({}), RESTART_AFTER_DRAIN).await;
        let undrained = answers(VFIO, "Idle", json!({"disableDrain": true}), annotated("a")).await;
        for (answers, says) in [
            (automatic, "The operator deletes"),
            (drained(json!({}), "a").await, "The operator deletes"),
            (undrained, "Delete the"),
        ] {
            let [answer] = &answers[..] else {
                panic!("{answers:?}")
            };
            assert!(
                !answer.is_problem && answer.text.contains(says),
                "{answer:?}"
            );
        }
    }

    #[tokio::test]
    async fn a_pod_with_a_vf_that_the_change_leaves_alone_is_not_named() {
        for (address, count) in [("0000:18:02.0", 1), ("0000:20:02.0", 0)] {
            let mut pod = annotated("a");
            let networks = json!([{"device-info": {"pci": {"pci-address": address}}}]);
            pod["annotations"][NETWORK_STATUS] = networks.to_string().into();
            let answers = answers(VFIO, "DrainComplete", json!({}), pod).await;
            assert_eq!(answers.len(), count, "{answers:?}");
        }
    }

    #[tokio::test]
    async fn the_operator_deletes_no_pod_that_blocks_a_reboot() {
        let pod = annotated(RESTART_AFTER_DRAIN);
        let answers = answers_for(REBOOT_REQUIRED, VFIO, "DrainComplete", json!({}), pod).await;
        problem(&answers, &["Delete the pod."]);
    }

    #[tokio::test]
    async fn no_pod_is_named_before_the_end_of_the_drain_or_with_another_driver() {
        for (driver, drain) in [
            (VFIO, "Idle"),
            (VFIO, "Draining"),
            ("iavf", "DrainComplete"),
        ] {
            assert_eq!(answers(driver, drain, json!({}), json!({})).await, []);
        }
    }
}
