//! Checks that the InfiniBand VFs have GUIDs.

use super::facts::{NodeFacts, name_of};
use crate::{
    api::node_state::Interface,
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        model::nic_selector::Nic, node::config_daemon::guid::nics_without_guids,
        render::CONFIG_DAEMON, rollout::judge::NodeFinding,
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let (Some(judged), Some(state)) = (facts.judged(), facts.state()) else {
        return Vec::new();
    };
    let mut findings = judged.verdict.findings.iter();
    let has_finding = findings.any(|it| matches!(it, NodeFinding::NoGuids(_)));
    let Some(status) = state.status.as_ref().filter(|_| has_finding) else {
        return Vec::new();
    };
    let answers = nics_without_guids(&state.spec, status).filter_map(|(_, settings)| {
        // Only the texts of these NICs are safe in a command.
        let mut usable = judged.state.nics.iter();
        let nic = usable.find(|nic| *nic.pci_address == *settings.pci_address)?;
        Some(answer(facts, nic, settings))
    });
    answers.collect()
}

fn answer(facts: &NodeFacts, nic: &Nic, settings: &Interface) -> Explanation {
    let name = nic.label();
    let (remedy, next) = if settings.externally_managed == Some(true) {
        let remedy = "Restart the config daemon, which then drains the node and sets them.";
        let next = match facts.pod(CONFIG_DAEMON) {
            Some(pod) => facts.kubectl(&format!("delete pod {}", name_of(pod))),
            None => facts.kubectl("get pods -o wide"),
        };
        (remedy.to_owned(), next)
    } else {
        let remedy = format!(
            "The config daemon sets them when it creates the VFs, so let nothing else create VFs \
             at boot. Delete the pods that use the NIC, and run \
             `echo 0 > /sys/bus/pci/devices/{}/sriov_numvfs` on the node. The config daemon then \
             creates the VFs again.",
            nic.pci_address
        );
        (remedy, format!("sriov-operator vfs {}", facts.name))
    };
    let field = format!("status.interfaces[{name}].Vfs[*].guid");
    Explanation::problem(
        &format!("VFs of {name} lack GUIDs, so a pod starts only if it brings its own. {remedy}"),
        vec![Evidence::new(&facts.state_name(), &field, "zero")],
        next,
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::cli::commands::explain::node::{
        explain,
        tests::{change_state, facts, problem},
    };

    #[test]
    fn vfs_without_guids_are_a_problem_of_a_node_that_stays_ready() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            let guid = "00:00:00:00:00:00:00:00";
            let vf =
                |id| json!({"vfID": id, "pciAddress": "", "driver": "mlx5_core", "guid": guid});
            let nic = &mut state["status"]["interfaces"][0];
            nic["linkType"] = json!("IB");
            nic["Vfs"] = (0..4).map(vf).collect();
        });
        assert!(facts.judged().unwrap().verdict.readiness().is_ready());
        let said = ["ens1f0 lack GUIDs", "0000:18:00.0/sriov_numvfs"];
        problem(&explain(&facts), &said);
        change_state(&mut facts, |state| {
            state["spec"]["interfaces"][0]["externallyManaged"] = json!(true);
        });
        problem(&explain(&facts), &["lack GUIDs", "delete pod daemon-x"]);
    }
}
