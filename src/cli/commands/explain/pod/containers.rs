//! Names the VFs that no network uses, and the container that has the VFs.

use std::collections::BTreeSet;

use k8s_openapi::api::core::v1::Container;

use super::{
    facts::{PodFacts, annotation},
    requests::{count, devices_of, needed_by, running_containers, running_devices},
};
use crate::{
    api::annotations::{NETWORKS, RESOURCES_CONTAINER},
    base::{field_error::annotation_path, text::ShortList},
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::pod_networks::selected_networks,
    },
    rules::{
        inject::{
            Nad,
            container_choice::{RunningContainer, suggested_container},
        },
        node::multus::Attachment,
    },
    settings::DEFAULT_RESOURCE_PREFIX,
};

/// The end of each note about a VF without a network.
const NO_ERROR: &str = "This is no error if the application uses the VF directly, as DPDK can.";

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let mut answers = explain_unused(facts).unwrap_or_default();
    answers.extend(explain_holders(facts));
    answers
}

/// Returns true if a network of the pod or a policy names the resource. A GPU can have the prefix
/// of the operator, so only the default prefix counts without the policies.
fn is_vf(facts: &PodFacts, resource: &str) -> bool {
    let mut nads = facts
        .networks
        .iter()
        .filter_map(|it| it.nad.read()?.as_ref());
    if nads.any(|nad| nad.resources().any(|it| it == resource)) {
        return true;
    }
    let Some((prefix, name)) = resource.split_once('/') else {
        return false;
    };
    prefix == facts.resource_prefix
        && facts
            .policies
            .read()
            .map_or(prefix == DEFAULT_RESOURCE_PREFIX, |policies| {
                let mut specs = policies.iter().filter_map(|policy| policy.spec.as_ref());
                specs.any(|spec| spec.resource_name == name)
            })
}

/// Returns the definition of each attachment, or `None` if one of them is unknown.
fn all_nads(facts: &PodFacts) -> Option<Vec<&Nad>> {
    let selected = selected_networks(&facts.pod.metadata, &facts.multus_namespace).ok()?;
    let nads = facts.networks.iter().map(|it| it.nad.read()?.as_ref());
    nads.collect::<Option<Vec<_>>>()
        .filter(|nads| nads.len() == selected.len())
}

/// Compares the VFs of the pod with its networks. Returns `None` if the comparison says nothing.
fn explain_unused(facts: &PodFacts) -> Option<Vec<Explanation>> {
    // No network can give such a pod an interface.
    if facts.uses_host_network() {
        return None;
    }
    let mut needed = needed_by(all_nads(facts)?.into_iter());
    let mut requested = running_devices(facts);
    requested.retain(|resource, _| is_vf(facts, resource));
    if requested.is_empty() {
        return Some(vec![explain_claimed(facts, needed.values().sum())?]);
    }
    // A running pod keeps its VFs if its networks get another resource later.
    let attachments = facts.attachments();
    let attached: BTreeSet<&str> = attachments
        .iter()
        .filter_map(Attachment::pci_address)
        .collect();
    let claimed = facts.claimed_vfs().count();
    let all: i64 = requested.values().sum();
    if i64::try_from(attached.len().saturating_sub(claimed)).ok()? >= all {
        return None;
    }
    let claims = facts
        .claim_objects
        .devices(&facts.namespace, &facts.claims.own());
    claims.subtract_from(&mut needed);
    let answers = requested.keys().filter_map(|resource| {
        let needed = needed.get(&**resource).copied().unwrap_or_default();
        let unused = count(&requested, resource).checked_sub(needed)?;
        (unused > 0).then(|| unused_answer(facts, resource, unused, needed))
    });
    Some(answers.collect())
}

fn unused_answer(facts: &PodFacts, resource: &str, unused: u64, needed: u64) -> Explanation {
    let network = facts.networks.iter().find(|network| {
        let nad = network.nad.read().and_then(Option::as_ref);
        nad.is_some_and(|nad| nad.resources().any(|it| it == resource))
    });
    let remedy = match network {
        Some(network) => {
            let name = if network.namespace == facts.namespace {
                network.name.clone()
            } else {
                format!("{}/{}", network.namespace, network.name)
            };
            format!("name the network once for each VF, as in {name},{name}")
        }
        None => "name a network of this resource in the annotation".to_owned(),
    };
    let text = format!(
        "The pod requests {} of {resource}, but its networks need {needed} of them, so {} no \
         network. For an interface, {remedy}. {NO_ERROR}",
        unused + needed,
        vfs_have(unused)
    );
    let mut evidence = vec![networks_evidence(facts)];
    evidence.extend(running_containers(facts).filter_map(|container| {
        let count = count(&devices_of(container), resource);
        (count > 0).then(|| requests_evidence(facts, container, &format!("{count} of {resource}")))
    }));
    Explanation::information(
        &text,
        evidence,
        facts.kubectl("get network-attachment-definitions"),
    )
}

/// Compares the VFs of the claims with the number that the networks need. Without any network, the
/// DRA driver can add the interfaces itself.
fn explain_claimed(facts: &PodFacts, needed: u64) -> Option<Explanation> {
    let claimed = u64::try_from(facts.claimed_vfs().count()).ok()?;
    (claimed > needed && needed > 0).then(|| {
        let text = format!(
            "The claims of the pod have {claimed} VFs, but its networks need {needed}, so {} no \
             network. For an interface, name a network once for each VF. {NO_ERROR}",
            vfs_have(claimed - needed)
        );
        let next = facts.kubectl("get resourceclaims");
        Explanation::information(&text, vec![networks_evidence(facts)], next)
    })
}

fn vfs_have(count: u64) -> String {
    match count {
        1 => "1 VF has".to_owned(),
        _ => format!("{count} VFs have"),
    }
}

/// Says which of several containers have the VFs.
fn explain_holders(facts: &PodFacts) -> Option<Explanation> {
    running_containers(facts).nth(1)?;
    let mut holders = Vec::new();
    let mut evidence = Vec::new();
    for container in running_containers(facts) {
        let vfs = devices_of(container)
            .into_iter()
            .filter(|(it, _)| is_vf(facts, it));
        let vfs: ShortList = vfs.map(|(it, count)| format!("{count} of {it}")).collect();
        if !vfs.is_empty() {
            holders.push(container.name.as_str());
            evidence.push(requests_evidence(facts, container, &vfs.join(", ")));
        }
    }
    let subject = match holders[..] {
        [] => return None,
        [name] => format!("The container {name} has the VFs{}", doubt(facts, name)),
        _ => {
            let names: ShortList = holders.iter().collect();
            format!("The containers {} have the VFs", names.join(", "))
        }
    };
    let text = format!(
        "{subject}. All containers share the interfaces, but DPDK and RDMA work only in the \
         container with the request. To choose another one, name it in the annotation \
         {RESOURCES_CONTAINER}, or move your own request there. Then create the pod again."
    );
    let next = facts.kubectl(&format!("get pod {} -o yaml", facts.name));
    Some(Explanation::information(&text, evidence, next))
}

/// Returns a clause if the first container has the VFs, although the pod suggests another one.
fn doubt(facts: &PodFacts, holder: &str) -> String {
    let containers = running_containers(facts).map(|container| {
        let resources = container.resources.iter();
        let amounts = resources
            .flat_map(|it| [&it.requests, &it.limits])
            .flatten();
        RunningContainer::new(&container.name, amounts.flatten().map(|(name, _)| name))
    });
    let containers: Vec<RunningContainer<'_>> = containers.collect();
    let value =
        |key: &str| Some(annotation(&facts.pod, key).to_owned()).filter(|it| !it.is_empty());
    let is_default = value(RESOURCES_CONTAINER).is_none()
        && containers.first().is_some_and(|first| first.name == holder);
    match suggested_container(&containers, value) {
        Some((other, reason)) if is_default => format!(", but {other} {reason}"),
        _ => String::new(),
    }
}

fn networks_evidence(facts: &PodFacts) -> Evidence {
    let value = Some(annotation(&facts.pod, NETWORKS)).filter(|it| !it.is_empty());
    Evidence::new(
        &facts.object(),
        &annotation_path(NETWORKS),
        value.unwrap_or("missing"),
    )
}

fn requests_evidence(facts: &PodFacts, container: &Container, value: &str) -> Evidence {
    let field = format!("the requests of the container {}", container.name);
    Evidence::new(&facts.object(), &field, value)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        cli::{
            commands::explain::pod::tests::{attach, change_pod, claiming, facts},
            input::cluster::Readable,
        },
        rules::node::dra::DRIVER,
        testing::{
            claims::{allocated, claim, objects, request},
            object, policy_spec,
        },
    };

    const FAST: &str = "openshift.io/fast";

    fn container(name: &str, requests: &Value) -> Value {
        json!({"name": name, "resources": {"requests": requests}})
    }

    fn with_containers(containers: &[Value]) -> PodFacts {
        let mut facts = facts();
        change_pod(&mut facts, |pod| {
            pod["spec"]["containers"] = json!(containers);
        });
        facts
    }

    /// Asserts that the first answer is a note with all these texts.
    #[track_caller]
    fn note(facts: &PodFacts, said: &[&str]) {
        let answer = explain(facts).remove(0);
        assert!(!answer.is_problem, "{answer:?}");
        let all = json!(answer).to_string();
        for said in said {
            assert!(all.contains(said), "{said} is missing in {all}");
        }
    }

    #[test]
    fn a_vf_without_a_network_gets_a_note() {
        let mut facts = with_containers(&[container("a", &json!({FAST: "2"}))]);
        attach(&mut facts, "0000:01:10.2", "2027-01-15T07:00:00Z");
        note(&facts, &["1 VF has no network", "fast,fast", "DPDK"]);
        let mut on_host = facts.clone();
        change_pod(&mut on_host, |pod| pod["spec"]["hostNetwork"] = json!(true));
        assert_eq!(explain(&on_host), []);
        facts.networks[0].nad = Readable::from_failure("denied");
        assert_eq!(explain(&facts), []);

        let each = ["a", "b", "c"].map(|name| container(name, &json!({FAST: "1"})));
        note(&with_containers(&each), &["2 VFs have", "the container c"]);
    }

    #[test]
    fn only_the_resource_of_a_policy_is_a_vf_without_any_network() {
        let requests = json!({FAST: "1", "openshift.io/slow": "1", "nvidia.com/slow": "1"});
        let mut facts = with_containers(&[container("a", &requests)]);
        assert_eq!(explain(&facts), []);
        let spec = policy_spec("ens1f0", &json!({"resourceName": "slow"}));
        facts.policies = Readable::Read(vec![object(json!({"metadata": {}, "spec": spec}))]);
        note(
            &facts,
            &["1 of openshift.io/slow", "a network of this resource"],
        );
        assert_eq!(explain(&facts).len(), 1);
    }

    #[test]
    fn a_running_pod_whose_network_has_a_new_resource_uses_its_vf() {
        let mut facts = with_containers(&[container("a", &json!({"openshift.io/old": "1"}))]);
        facts.policies = Readable::from_failure("denied");
        note(&facts, &["openshift.io/old"]);
        attach(&mut facts, "0000:01:10.2", "2027-01-15T07:00:00Z");
        assert_eq!(explain(&facts), []);
    }

    #[test]
    fn the_vfs_of_claims_count() {
        let mut facts = claiming(claim("c", &[request(FAST, 1)]));
        assert_eq!(explain(&facts), []);
        change_pod(&mut facts, |pod| {
            pod["spec"]["containers"] = json!([container("a", &json!({FAST: "1"}))]);
        });
        note(&facts, &["1 VF has no network"]);

        let mut two = allocated("c", DRIVER, "worker-1", "0000-18-02-0");
        let mut facts = claiming(two.clone());
        assert_eq!(explain(&facts), []);
        let results = &mut two["status"]["allocation"]["devices"]["results"];
        let mut second = results[0].clone();
        second["device"] = "0000-18-02-1".into();
        results.as_array_mut().unwrap().push(second);
        facts.claim_objects = objects(&[two]);
        note(&facts, &["claims of the pod have 2 VFs"]);
    }

    #[test]
    fn the_container_with_the_vfs_is_named() {
        let proxy = container("istio-proxy", &json!({FAST: "1"}));
        let mut facts = with_containers(&[proxy.clone(), json!({"name": "app"})]);
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"]["kubectl.kubernetes.io/default-container"] =
                json!("app");
        });
        let said = "The container istio-proxy has the VFs, but app is the default container.";
        note(&facts, &[said, RESOURCES_CONTAINER]);

        let mut sidecar = proxy;
        sidecar["restartPolicy"] = "Always".into();
        change_pod(&mut facts, |pod| {
            pod["spec"] = json!({"containers": [{"name": "app"}], "initContainers": [sidecar]});
        });
        note(&facts, &["The container istio-proxy has the VFs."]);
    }
}
