//! Checks that the NICs can create virtual functions.

use super::facts::NodeFacts;
use crate::{
    cli::{
        commands::explain::explanation::{Evidence, Explanation},
        input::cluster::judged_node::NodeWithVerdict,
    },
    rules::model::nic_selector::MELLANOX,
};

pub(super) fn explain(facts: &NodeFacts) -> Vec<Explanation> {
    let Some(state) = facts.state() else {
        return Vec::new();
    };
    let status = state.status.as_ref();
    let reported = status.and_then(|status| status.interfaces.as_ref());
    let wanted = state.spec.interfaces.iter().flatten();
    let unable = wanted.filter_map(|wanted| {
        let nic = reported
            .into_iter()
            .flatten()
            .find(|nic| nic.pci_address == wanted.pci_address)?;
        let is_able =
            nic.total_vfs.is_some_and(|total| total > 0) || nic.num_vfs.is_some_and(|vfs| vfs > 0);
        // The config daemon enables SR-IOV in the firmware of a Mellanox NIC, which reports no VFs
        // until the reboot.
        let can_become_able = nic.vendor.as_deref() == Some(MELLANOX)
            && !facts.judged().is_some_and(NodeWithVerdict::is_settled);
        if is_able || can_become_able || wanted.num_vfs.unwrap_or_default() == 0 {
            return None;
        }
        let name = wanted.name.as_deref().unwrap_or(&wanted.pci_address);
        let field = |part: &str, field: &str| format!("{part}.interfaces[{name}].{field}");
        let object = facts.state_name();
        Some(Explanation::problem(
            &format!(
                "{name} supports no virtual functions. Enable SR-IOV in the BIOS and in the \
                 firmware of the NIC."
            ),
            vec![
                Evidence::new(&object, &field("status", "totalvfs"), 0),
                Evidence::new(
                    &object,
                    &field("spec", "numVfs"),
                    wanted.num_vfs.unwrap_or_default(),
                ),
            ],
            facts.show_state(),
        ))
    });
    unable.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::cli::commands::explain::node::tests::{change_state, facts, problem};

    #[test]
    fn a_mellanox_nic_gets_its_virtual_functions_during_the_rollout() {
        let mut facts = facts();
        change_state(&mut facts, |state| {
            let nic = &mut state["status"]["interfaces"][0];
            (nic["vendor"], nic["totalvfs"], nic["numVfs"]) =
                (json!(MELLANOX), Value::Null, json!(0));
        });
        problem(&explain(&facts), &["BIOS"]);
        change_state(&mut facts, |state| {
            state["status"]["syncStatus"] = json!("InProgress");
        });
        assert_eq!(explain(&facts), []);
    }

    #[test]
    fn a_nic_without_virtual_functions_is_a_problem() {
        let mut facts = facts();
        assert_eq!(explain(&facts), []);
        change_state(&mut facts, |state| {
            state["status"]["interfaces"][0]["totalvfs"] = Value::Null;
            state["status"]["interfaces"][0]["numVfs"] = json!(0);
        });
        problem(
            &explain(&facts),
            &["ens1f0", "BIOS", "status.interfaces[ens1f0].totalvfs"],
        );
    }
}
