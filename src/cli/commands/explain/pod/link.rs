//! Checks that the NICs of the pod's virtual functions have a link.

use super::facts::{PodFacts, without_prefix};
use crate::{
    api::{SriovNetworkNodeState, node_state::InterfaceStatus},
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::judged_node::{NodeContext, NodeWithVerdict},
        reports::pod_nics::{has_vf, nic_name, resources_of},
    },
    rules::{
        model::vf_use::requested_devices,
        node::{config_daemon::link::nics_without_link, multus::Attachment},
    },
};

pub(super) fn explain(facts: &PodFacts) -> Vec<Explanation> {
    let Some((state, status)) = facts
        .node_state
        .as_ref()
        .and_then(|state| Some((state, state.status.as_ref()?)))
    else {
        return Vec::new();
    };
    // After a change, the config daemon reports a NIC before its link is negotiated.
    let judged = NodeWithVerdict::new(None, state, NodeContext::default(), facts.now);
    if judged.is_some_and(|node| !node.is_quiet()) {
        return Vec::new();
    }
    let node = state.metadata.name.as_deref().unwrap_or_default();
    let nics = nics_without_link(&state.spec, status).filter(|nic| is_used(facts, state, nic));
    nics.map(|nic| {
        let name = nic_name(nic);
        let field = format!("status.interfaces[{name}].linkSpeed");
        let speed = nic.link_speed.as_deref().unwrap_or("missing");
        Explanation::problem(
            &format!(
                "{name} has no link, so the pod cannot reach other nodes. Check the cable \
                and the port of the switch."
            ),
            vec![Evidence::new(
                &format!("SriovNetworkNodeState {node}"),
                &field,
                speed,
            )],
            format!("kubectl sriov explain node/{node}"),
        )
    })
    .collect()
}

/// Returns true if the pod has a VF of the NIC. If Multus names no address, only the resource shows
/// this.
fn is_used(facts: &PodFacts, state: &SriovNetworkNodeState, nic: &InterfaceStatus) -> bool {
    if facts.claimed_vfs().any(|vf| has_vf(nic, &vf.pci_address)) {
        return true;
    }
    let attached = facts.attachments();
    let mut addresses = attached
        .iter()
        .filter_map(Attachment::pci_address)
        .peekable();
    if addresses.peek().is_some() {
        return addresses.any(|address| has_vf(nic, address));
    }
    let requested = requested_devices(&facts.pod);
    resources_of(nic, state).any(|name| requested.keys().any(|it| without_prefix(it) == name))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{
        api::annotations::NETWORK_STATUS,
        cli::commands::explain::pod::tests::{change_pod, facts, problem},
        testing::object,
    };

    #[test]
    fn only_the_link_of_a_nic_that_the_pod_uses_is_a_problem() {
        let state = |resource: &str, speed: &str| {
            let nic = json!({"name": "ens1", "pciAddress": "a", "linkSpeed": speed, "Vfs": [{"vfID": 0, "pciAddress": "0000:01:10.0"}]});
            object(json!({
                "metadata": {"name": "worker-1"}, "status": {"interfaces": [nic]},
                "spec": {"interfaces": [{"pciAddress": "a", "vfGroups": [{"resourceName": resource}]}]},
            }))
        };
        let mut facts = facts();
        for healthy in [state("fast", "1000 Mb/s"), state("other", "-1 Mb/s")] {
            facts.node_state = healthy;
            assert_eq!(explain(&facts), []);
        }
        facts.node_state = state("fast", "-1 Mb/s");
        problem(
            &explain(&facts),
            &["ens1 has no link", "explain node/worker-1"],
        );
        let mut early = facts.clone();
        early
            .node_state
            .as_mut()
            .unwrap()
            .metadata
            .creation_timestamp = object(json!("2027-01-15T07:59:50Z"));
        assert_eq!(explain(&early), [], "the link is being negotiated");
        change_pod(&mut facts, |pod| {
            pod["metadata"]["annotations"][NETWORK_STATUS] =
                json!(r#"[{"device-info": {"pci": {"pci-address": "0000:02:10.0"}}}]"#);
        });
        assert_eq!(explain(&facts), [], "the VF is of another NIC");
    }
}
