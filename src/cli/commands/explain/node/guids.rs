//! Checks that the VFs for InfiniBand and RoCE have GUIDs.

use super::{
    facts::{NodeFacts, name_of},
    findings,
};
use crate::{
    api::node_state::Interface,
    cli::commands::explain::explanation::{Evidence, Explanation},
    rules::{
        model::nic_selector::Nic,
        node::{config_daemon::guid::nics_without_guids, roce},
        render::CONFIG_DAEMON,
        rollout::checks::NO_GUIDS,
    },
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let (Some(judged), Some(state)) = (facts.judged(), facts.state()) else {
        return Vec::new();
    };
    let has_finding = findings::find(facts).iter().any(|it| it.check == NO_GUIDS);
    let Some(status) = &state.status else {
        return Vec::new();
    };
    let infiniband = nics_without_guids(&state.spec, status).filter(|_| has_finding);
    let infiniband = infiniband.map(|(_, settings)| (settings, true));
    let roce = roce::nics_without_guids(&state.spec, status).map(|settings| (settings, false));
    let answers = infiniband
        .chain(roce)
        .filter_map(|(settings, is_infiniband)| {
            // Only the texts of these NICs are safe in a command.
            let mut usable = judged.state.nics.iter();
            let nic = usable.find(|nic| *nic.pci_address == *settings.pci_address)?;
            Some(answer(facts, nic, settings, is_infiniband))
        });
    answers.collect()
}

/// Pods start with a RoCE VF that has no GUID, so only an InfiniBand VF is a problem.
fn answer(facts: &NodeFacts, nic: &Nic, settings: &Interface, is_infiniband: bool) -> Explanation {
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
        (remedy, format!("kubectl sriov vfs {}", facts.name))
    };
    let field = format!("status.interfaces[{name}].Vfs[*].guid");
    let effect = if is_infiniband {
        "a pod starts only if it brings its own"
    } else {
        "RoCE connections that use rdma_cm can fail"
    };
    Explanation::new(
        is_infiniband,
        &format!("VFs of {name} lack GUIDs, so {effect}. {remedy}"),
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

    #[test]
    fn roce_vfs_without_guids_get_a_note() {
        let (zero, set) = ("00:00:00:00:00:00:00:00", "5e:21:0c:7a:90:b3:44:02");
        for (is_rdma, guid, notes) in [
            (true, zero, 1),
            (true, set, 0),
            (true, "", 0),
            (false, zero, 0),
        ] {
            let mut facts = facts();
            change_state(&mut facts, |state| {
                let vf =
                    |id| json!({"vfID": id, "pciAddress": "", "driver": "mlx5_core", "guid": guid});
                state["status"]["interfaces"][0]["Vfs"] = (0..4).map(vf).collect();
                state["spec"]["interfaces"][0]["vfGroups"][0]["isRdma"] = json!(is_rdma);
            });
            let answers = explain(&facts);
            assert!(answers.iter().all(|it| !it.is_problem), "{answers:?}");
            let found = answers
                .iter()
                .filter(|it| it.text.contains("ens1f0 lack GUIDs, so RoCE"));
            assert_eq!(found.count(), notes, "{is_rdma} {guid}");
        }
    }
}
