//! The pods of a draining node, cut down to the parts that decide about an eviction.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::{pods::PodView, vf_resources::VfResources};
use crate::{
    api::{
        DEVICE_PLUGIN_APP, OPERATOR_NAME, WAIT_FOR_CONFIG,
        annotations::{NETWORK_STATUS, RESTART_AFTER_DRAIN},
    },
    base::{fingerprint::fingerprint, names::check_dns_subdomain, object::MIRROR_ANNOTATION},
    rules::{
        model::{
            pod_claims::{MAX_POD_CLAIMS, claim_names},
            pod_fields::PodFields,
            taint::NodeTaint,
            vf_use::{DeviceCounts, is_finished},
        },
        node::multus::attached_addresses,
    },
};

/// The most resources that the operator keeps of a pod.
const MAX_RESOURCES: usize = 32;

/// A pod of a draining node. Its size has a limit, because a user can bind any number of large pods
/// to a node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub(crate) struct DrainedPod {
    pub(crate) namespace: Box<str>,
    pub(crate) name: Box<str>,
    pub(crate) uid: Box<str>,
    pub(crate) node: Box<str>,
    /// The name of the DaemonSet that controls the pod, as the creator of the pod says. The
    /// DaemonSet may not exist.
    pub(crate) daemon_set: Option<Box<str>>,
    pub(crate) deletion: PodDeletion,
    /// The `ResourceClaim`s that decide if the pod has VFs. Empty if the pod alone shows this.
    pub(crate) claims: Box<[Box<str>]>,
    /// True if the pod has the label of the device plugin, as the pods of the DRA driver do.
    pub(crate) is_device_plugin: bool,
    /// True if the pod waits for the config daemon, as a new pod of the device plugin does.
    pub(crate) waits_for_daemon: bool,
    /// A requested resource whose VFs a process can have open, with its prefix.
    pub(crate) vfio_resource: Option<Box<str>>,
    /// True if a claim of the pod can have such a VF.
    has_vfio_claim: bool,
    /// True if the pod has the label of the operator. Each user can set this label.
    pub(crate) has_operator_label: bool,
    /// True if the scheduler can put the successor of the pod on the cordoned node.
    pub(crate) tolerates_cordon: bool,
    /// True if the successor can appear after the pod is gone, as for a `StatefulSet` or a Job.
    pub(crate) has_late_successor: bool,
    pub(crate) restart: RestartRule,
    /// The fingerprint of the uid of the controller.
    pub(crate) controller: Option<u64>,
    /// The requested resources with VFs, with their prefix.
    pub(crate) resources: Box<[Box<str>]>,
    /// The number of VFs for each entry of `resources`.
    counts: Box<[usize]>,
    /// The PCI addresses of the devices that Multus reports.
    pub(crate) addresses: Box<[Box<str>]>,
    /// The time when the pod got its networks.
    pub(crate) attached_at: Option<Timestamp>,
    /// True if the pod waits for its networks, for example after a reboot.
    pub(crate) lacks_sandbox: bool,
    pub(crate) is_ready: bool,
    /// True if the pod has got its devices. Its init containers can still be running.
    has_started: bool,
    is_mirror: bool,
    is_finished: bool,
    has_virtual_functions: bool,
}

/// Says when the operator deletes a pod that has stayed on a drained node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestartRule {
    /// [`RESTART_AFTER_DRAIN`] is `false`, or nothing would create the pod again.
    Never,
    /// The change destroys a VF of the pod.
    AfterLoss,
    /// [`RESTART_AFTER_DRAIN`] is `true`.
    Always,
}

impl RestartRule {
    fn new(annotations: &BTreeMap<String, String>, has_controller: bool) -> Self {
        match annotations.get(RESTART_AFTER_DRAIN).map(String::as_str) {
            _ if !has_controller || annotations.contains_key(MIRROR_ANNOTATION) => Self::Never,
            Some("true") => Self::Always,
            Some("false") => Self::Never,
            _ => Self::AfterLoss,
        }
    }
}

/// The progress of the deletion of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PodDeletion {
    /// Nobody deletes the pod.
    None,
    /// The pod stops, or a finalizer delays its end.
    Running,
    /// The pod should not exist any more. The API server first marks a pod as deleted, and then
    /// removes it. If the client disconnects in between, the pod stays until the kubelet or another
    /// client deletes it again. So does a pod that a server-side apply has created with a deletion
    /// time, but without a grace period.
    Interrupted,
}

impl DrainedPod {
    /// `resources` are those of the pod's node.
    pub(crate) fn new(pod: PodFields, resources: &VfResources) -> Self {
        let PodFields {
            metadata,
            spec,
            status,
        } = pod;
        let deletion = if metadata.deletion_timestamp.is_none() {
            PodDeletion::None
        } else if metadata.deletion_grace_period_seconds.unwrap_or(0) == 0
            && metadata.finalizers.is_none_or(|all| all.is_empty())
        {
            PodDeletion::Interrupted
        } else {
            PodDeletion::Running
        };
        let mut owners = metadata.owner_references.iter().flatten();
        let controller = owners.clone().find(|owner| owner.controller == Some(true));
        let controller = controller.map(|owner| fingerprint(&owner.uid));
        let has_late_successor =
            owners.any(|owner| !["ReplicaSet", "DaemonSet"].contains(&&*owner.kind));
        let daemon_set = metadata
            .owner_references
            .into_iter()
            .flatten()
            .find(|owner| {
                owner.controller == Some(true)
                && owner.kind == "DaemonSet"
                && owner.api_version.starts_with("apps/")
                // The API server does not check the name, which becomes a part of a path.
                && check_dns_subdomain(&owner.name).is_ok()
            });
        let is_finished = is_finished(status.phase.as_deref());
        let entries = spec
            .resource_claims
            .iter()
            .chain(&status.resource_claim_statuses)
            .flatten()
            .chain(&status.extended_resource_claim_status);
        // A finished pod has released its claims, and another pod can have them now.
        let mut claims = claim_names(entries);
        if is_finished {
            claims.clear();
        }
        let devices = spec.requested();
        let init_containers = spec.init_containers.into_iter().flatten();
        let containers = spec.containers.into_iter().chain(init_containers);
        let requests: BTreeSet<String> = containers
            .filter_map(|container| container.resources?.requests)
            .flat_map(BTreeMap::into_keys)
            .collect();
        let annotations = metadata.annotations.unwrap_or_default();
        let networks = annotations.get(NETWORK_STATUS);
        // Search the text, because a parser would miss the device if another entry of the
        // annotation is malformed.
        let has_pci_nic = networks.is_some_and(|networks| networks.contains(r#""pci-address""#));
        // A needless eviction does less harm than a pod that loses its VF.
        let requested = find_vf_requests(&requests, resources, has_pci_nic);
        let has_virtual_functions = claims.len() > MAX_POD_CLAIMS || !requested.is_empty();
        let has_vfio_claim = resources.has_vfio() && !claims.is_empty();
        let is_vfio = |resource: &String| resources.is_vfio(resource, has_pci_nic);
        let vfio_resource = requests.into_iter().find(is_vfio).map(Box::from);
        if has_virtual_functions {
            claims.clear();
        }
        Self {
            namespace: metadata.namespace.into(),
            name: metadata.name.into(),
            uid: metadata.uid.into(),
            node: spec.node_name.unwrap_or_default().into(),
            daemon_set: daemon_set.map(|owner| owner.name.into()),
            deletion,
            claims: claims.into_iter().map(Box::from).collect(),
            has_operator_label: metadata
                .labels
                .as_ref()
                .is_some_and(|labels| labels.name.as_deref() == Some(OPERATOR_NAME)),
            is_device_plugin: metadata
                .labels
                .and_then(|labels| labels.app)
                .is_some_and(|app| app == DEVICE_PLUGIN_APP),
            tolerates_cordon: NodeTaint::of_cordon().allows(&spec.tolerations.unwrap_or_default()),
            has_late_successor,
            waits_for_daemon: annotations.contains_key(WAIT_FOR_CONFIG),
            vfio_resource,
            has_vfio_claim,
            restart: RestartRule::new(&annotations, controller.is_some()),
            controller,
            counts: count_each(&requested, &devices),
            resources: requested,
            addresses: networks.map_or_default(|it| attached_addresses(it)),
            attached_at: status.sandbox_ready_at(),
            lacks_sandbox: status.lacks_sandbox(),
            is_ready: status.true_condition("Ready").is_some(),
            has_started: has_pci_nic || status.phase.as_deref() == Some("Running"),
            is_mirror: annotations.contains_key(MIRROR_ANNOTATION),
            is_finished,
            has_virtual_functions,
        }
    }

    /// Returns true if the pod has got its devices, and does not stop.
    pub(crate) fn is_running(&self) -> bool {
        self.has_started && !self.is_finished && self.deletion == PodDeletion::None
    }

    /// Returns the requested resources with VFs, without their prefix.
    pub(crate) fn resource_names(&self) -> impl Iterator<Item = &str> {
        self.resources.iter().filter_map(|it| it.rsplit('/').next())
    }

    /// Returns the resources of which the pod has more VFs than Multus names, without their prefix.
    /// Multus names only the VFs of networks. `resource_of` returns the resource of a PCI address.
    pub(crate) fn unnamed_resources<'a>(
        &self,
        resource_of: impl Fn(&str) -> Option<&'a str>,
    ) -> Vec<&str> {
        // The spec can be newer than the pod, and give a named VF to another resource.
        if self.addresses.len() >= self.counts.iter().sum() {
            return Vec::new();
        }
        let count_named = |name: &str| {
            let addresses = self.addresses.iter();
            addresses.filter(|it| resource_of(it) == Some(name)).count()
        };
        let requests = self.resource_names().zip(&self.counts);
        requests
            .filter_map(|(name, count)| (count_named(name) < *count).then_some(name))
            .collect()
    }

    /// Returns true if the pod can have a VF open, provided that it has a VF.
    pub(crate) fn can_block_change(&self) -> bool {
        (self.vfio_resource.is_some() || self.has_vfio_claim) && !self.is_finished
    }

    /// Returns the pod as the rules for evictions see it. `has_daemon_set` says if the DaemonSet of
    /// the pod exists.
    pub(crate) fn view(&self, has_daemon_set: bool) -> PodView {
        PodView {
            is_mirror: self.is_mirror,
            is_finished: self.is_finished,
            has_daemon_set,
            has_virtual_functions: self.has_virtual_functions,
        }
    }

    /// Returns the view for the case that each claim of the pod has a VF. The claims matter only if
    /// this view changes a decision.
    pub(crate) fn view_with_claims(&self, has_daemon_set: bool) -> PodView {
        PodView {
            has_virtual_functions: self.has_virtual_functions || !self.claims.is_empty(),
            ..self.view(has_daemon_set)
        }
    }
}

/// Returns the requests for VFs. A resource that only resembles ours counts if the pod has no other.
fn find_vf_requests(
    all: &BTreeSet<String>,
    resources: &VfResources,
    has_pci_nic: bool,
) -> Box<[Box<str>]> {
    let is_loose = has_pci_nic && !all.iter().any(|it| resources.is_vf(it, false));
    let found = all.iter().filter(|it| resources.is_vf(it, is_loose));
    found
        .take(MAX_RESOURCES)
        .map(|it| Box::from(&**it))
        .collect()
}

fn count_each(resources: &[Box<str>], devices: &DeviceCounts) -> Box<[usize]> {
    let count = |resource: &str| usize::try_from(*devices.get(resource)?).ok();
    let counts = resources.iter().map(|it| count(it).unwrap_or_default());
    counts.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn decode(pod: Value) -> DrainedPod {
        let resources = VfResources::new("openshift.io", ["x", "y"]);
        DrainedPod::new(serde_json::from_value(pod).unwrap(), &resources)
    }

    fn pod(metadata: &Value) -> DrainedPod {
        decode(json!({"metadata": metadata, "spec": {"containers": []}}))
    }

    /// The API server accepts later times than the library for times.
    #[test]
    fn a_time_that_cannot_be_decoded_does_not_hide_a_pod() {
        let late = "9999-12-31T23:59:59Z";
        let metadata = json!({"deletionTimestamp": late, "deletionGracePeriodSeconds": 30});
        let pod = decode(json!({"metadata": metadata, "status": {"startTime": late}}));
        assert_eq!(pod.deletion, PodDeletion::Running);
    }

    #[test]
    fn a_pod_has_the_resources_of_all_containers() {
        let pod = decode(json!({
            "metadata": {"name": "web", "namespace": "ns"},
            "spec": {
                "containers": [{"name": "app"}, {"name": "b", "resources": {"limits": {"cpu": "1"}}}],
                "initContainers": [{
                    "name": "proxy", "restartPolicy": "Always", "resources": {"requests": {"openshift.io/x": "1"}},
                }],
            },
            "status": {"phase": "Running"},
        }));
        let view = pod.view(false);
        assert!(view.has_virtual_functions);
        assert!(!view.is_finished && !view.is_mirror);
        assert_eq!(pod.deletion, PodDeletion::None);
    }

    #[test]
    fn a_resource_with_a_similar_name_is_no_virtual_function() {
        for resource in [
            "cpu",
            "openshift.io/gpu",
            "openshift.iox/y",
            "openshift.io",
            "example.com/openshift.io/y",
        ] {
            let container = json!({"resources": {"requests": {resource: "1"}}});
            let pod = decode(json!({"metadata": {}, "spec": {"containers": [container]}}));
            assert!(!pod.view(false).has_virtual_functions, "{resource}");
        }
    }

    #[test]
    fn the_status_of_multus_shows_a_vf_of_an_unknown_resource() {
        let has_vf = |network: Value| {
            let annotations = json!({NETWORK_STATUS: json!([network]).to_string()});
            let container = json!({"resources": {"requests": {"openshift.io/old": "1"}}});
            let pod = json!({"metadata": {"annotations": annotations}, "spec": {"containers": [container]}});
            decode(pod).view(false).has_virtual_functions
        };
        let device = json!({"type": "pci", "pci": {"pci-address": "0000:18:02.0"}});
        assert!(has_vf(json!({"name": "ns/fast", "device-info": device})));
        assert!(!has_vf(json!({"name": "cluster", "default": true})));
    }

    #[test]
    fn only_a_daemon_set_of_kubernetes_that_controls_the_pod_counts() {
        let named = |name: &str, api_version: &str, kind: &str, controller: bool| {
            let owner = json!({"apiVersion": api_version, "kind": kind, "name": name, "uid": "o", "controller": controller});
            pod(&json!({"ownerReferences": [owner]})).daemon_set
        };
        assert_eq!(named("../secrets", "apps/v1", "DaemonSet", true), None);
        let daemon_set = |api_version: &str, kind: &str, controller| {
            named("agent", api_version, kind, controller)
        };
        assert_eq!(
            daemon_set("apps/v1", "DaemonSet", true).as_deref(),
            Some("agent")
        );
        assert_eq!(daemon_set("apps/v1", "DaemonSet", false), None);
        assert_eq!(daemon_set("apps/v1", "ReplicaSet", true), None);
        assert_eq!(daemon_set("apps.kruise.io/v1", "DaemonSet", true), None);
    }

    #[test]
    fn an_interrupted_deletion_differs_from_one_that_takes_time() {
        let deletion = |grace: u8, finalizers: &[&str]| {
            let metadata = json!({
                "deletionTimestamp": "2026-01-01T00:00:00Z", "deletionGracePeriodSeconds": grace, "finalizers": finalizers,
                "annotations": {"kubernetes.io/config.mirror": "hash"},
            });
            let pod = pod(&metadata);
            assert!(pod.view(false).is_mirror);
            pod.deletion
        };
        assert_eq!(deletion(0, &[]), PodDeletion::Interrupted);
        assert_eq!(deletion(30, &[]), PodDeletion::Running);
        assert_eq!(deletion(0, &["example.com/hold"]), PodDeletion::Running);
        let created = pod(&json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}));
        assert_eq!(created.deletion, PodDeletion::Interrupted);
    }

    #[test]
    fn a_pod_has_the_claims_of_its_spec_and_its_status() {
        let named = |name: &str| json!({"name": "n", "resourceClaimName": name});
        let mut pod = json!({
            "metadata": {},
            "spec": {"resourceClaims": [named("a"), named("../x"), {"name": "t", "resourceClaimTemplateName": "t"}]},
            "status": {"resourceClaimStatuses": [named("b"), {"name": "u"}], "extendedResourceClaimStatus": named("c")},
        });
        let decoded = decode(pod.clone());
        assert_eq!(decoded.claims.join(" "), "a b c");
        assert!(!decoded.view(false).has_virtual_functions);
        assert!(decoded.view_with_claims(false).has_virtual_functions);

        pod["spec"]["resourceClaims"] = (0..MAX_POD_CLAIMS)
            .map(|index| named(&format!("c{index}")))
            .collect();
        let decoded = decode(pod.clone());
        assert!(decoded.claims.is_empty() && decoded.view(false).has_virtual_functions);

        pod["status"]["phase"] = "Succeeded".into();
        assert!(!decode(pod).view_with_claims(false).has_virtual_functions);
    }

    #[test]
    fn only_a_running_pod_with_the_annotation_and_a_controller_is_restarted() {
        let owners = |is_controller: bool| json!([{"apiVersion": "apps/v1", "kind": "DaemonSet", "name": "a", "uid": "1", "controller": is_controller}]);
        let attached = json!({"annotations": {NETWORK_STATUS: r#"[{"pci-address": "1"}]"#}});
        for (patch, phase, is_due) in [
            (json!({}), "Running", true),
            (json!({}), "Pending", false),
            (attached.clone(), "Pending", true),
            (attached, "Succeeded", false),
            (json!({"annotations": null}), "Running", false),
            (
                json!({"annotations": {RESTART_AFTER_DRAIN: "false"}}),
                "Running",
                false,
            ),
            (
                json!({"annotations": {MIRROR_ANNOTATION: "1"}}),
                "Running",
                false,
            ),
            (json!({"ownerReferences": owners(false)}), "Running", false),
            (
                json!({"deletionTimestamp": "2027-01-01T00:00:00Z"}),
                "Running",
                false,
            ),
        ] {
            let metadata = json!({"annotations": {RESTART_AFTER_DRAIN: "true"}, "ownerReferences": owners(true)});
            let metadata = crate::testing::merged(metadata, &patch);
            let pod = decode(json!({"metadata": metadata, "status": {"phase": phase}}));
            let asks = pod.restart == RestartRule::Always;
            assert_eq!(asks && pod.is_running(), is_due, "{patch} {phase}");
        }
    }
}
