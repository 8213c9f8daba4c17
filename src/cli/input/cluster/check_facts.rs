//! Collects the facts for the checks of a node that its Node and its node state do not have.

use std::collections::HashMap;

use k8s_openapi::api::apps::v1::DaemonSet;

use super::{Readable, listed_state::ListedNodeState};
use crate::{
    api::{SriovNetworkNodePolicy, node_state::Interface},
    rules::{
        model::{
            nic_selector::Nic,
            supported_nics::{NicIds, SupportedNics},
        },
        rollout::checks::CommandFacts,
    },
    settings::DevMode,
};

/// The facts that all nodes share.
pub(crate) struct CheckFacts<'a> {
    namespace: &'a str,
    supported: Option<&'a NicIds>,
    /// The `pfNames` of each policy that has some.
    pf_names: HashMap<&'a str, &'a Vec<String>>,
}

impl<'a> CheckFacts<'a> {
    /// `daemon` is the DaemonSet of the config daemon.
    pub(crate) fn new(
        namespace: &'a str,
        policies: &'a Readable<Vec<SriovNetworkNodePolicy>>,
        supported: &'a Readable<Option<SupportedNics>>,
        daemon: &Readable<Option<&DaemonSet>>,
    ) -> Self {
        let pf_names = policies.read().into_iter().flatten().filter_map(|it| {
            let names = it.spec.as_ref()?.nic_selector.pf_names.as_ref()?;
            (!names.is_empty()).then_some((it.metadata.name.as_deref()?, names))
        });
        let uses_list = daemon
            .read()
            .is_some_and(|it| !it.is_some_and(has_dev_mode));
        // The condition `Degraded` of the config names a missing list.
        let list = supported.read().and_then(Option::as_ref);
        Self {
            namespace,
            supported: list.filter(|_| uses_list).map(|it| &it.ids),
            pf_names: pf_names.collect(),
        }
    }

    /// `has_node` is `None` if the Node cannot be read.
    pub(crate) fn of_node(
        &self,
        state: &ListedNodeState,
        has_node: Option<bool>,
        has_new_plugin: bool,
    ) -> CommandFacts<'a> {
        let mut nics = state.nics();
        CommandFacts {
            namespace: self.namespace,
            has_node,
            has_new_plugin,
            has_lost_name: nics
                .any(|(wanted, nic)| nic.is_some_and(|it| self.has_lost_name(wanted, it))),
            supported: self.supported,
        }
    }

    fn has_lost_name(&self, wanted: &Interface, nic: &Nic) -> bool {
        let is_own = |entry: &String| entry.split('#').next() == Some(&*nic.name);
        let groups = wanted.groups();
        let mut lists = groups.filter_map(|it| self.pf_names.get(it.policy_name.as_deref()?));
        nic.alt_names.is_empty() && !nic.is_virtual() && lists.any(|it| !it.iter().any(is_own))
    }
}

/// Returns true if the next config daemon reports all NICs.
fn has_dev_mode(daemon: &DaemonSet) -> bool {
    let pod = daemon
        .spec
        .as_ref()
        .and_then(|it| it.template.spec.as_ref());
    let containers = pod.into_iter().flat_map(|pod| &pod.containers);
    let mut variables = containers.flat_map(|it| it.env.iter().flatten());
    variables.any(|it| it.name == "DEV_MODE" && it.value.as_deref() == Some(DevMode::ENABLED))
}
