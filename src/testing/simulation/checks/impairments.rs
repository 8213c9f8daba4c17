//! Compares the reported pods without VFs, and the reported links, with the servers.

use std::collections::BTreeSet;

use serde_json::Value;

use super::Check;
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        actors::{
            agents::{SILENT, has_vf},
            kubelet::key,
            server::Server,
        },
        journal::describe,
        objects::ObjectFields,
        world::World,
    },
};

/// Returns the running pods that have lost a VF which Multus names.
pub(crate) fn lost_pods(world: &World, server: &Server) -> BTreeSet<String> {
    let pods = world.pods_on(&server.name);
    let lost = pods.iter().filter(|pod| {
        let stops = pod["metadata"]["deletionTimestamp"].is_string();
        pod.label("app") == SILENT && pod.is("Ready") && !stops && !has_vf(server, pod)
    });
    lost.map(|pod| key(pod)).collect()
}

/// Returns the objects of the causes with this reason.
pub(crate) fn reported(state: &Value, reason: &str) -> BTreeSet<String> {
    let causes = state.condition("Causes")["message"].text();
    let causes: Value = serde_json::from_str(causes).unwrap_or_default();
    let own = causes.items().iter().filter(|it| it["reason"] == reason);
    own.map(|it| it["object"].text().to_owned()).collect()
}

/// Checks that a write of a node state names no pod that has its VF.
pub(super) fn check_write(world: &World, server: &Server, change: &ObjectChange) {
    let [before, after] = [&change.before, &change.after].map(|it| reported(it, "PodWithoutVf"));
    for name in after.difference(&before) {
        let pods = world.pods_on(&server.name);
        if pods
            .iter()
            .any(|pod| key(pod) == *name && has_vf(server, pod))
        {
            let rule = "a pod with its VF is reported";
            world
                .journal
                .fail(Check::Impairments, rule, describe(change));
        } else {
            world
                .journal
                .count("phase: a pod without its VF is reported");
        }
    }
}

/// Checks a server that has had time to report.
pub(crate) fn check_reports(world: &World, server: &Server) {
    let state = world.state(server);
    let lost = lost_pods(world, server);
    let lacks_link = server.truth().nics.iter().any(|nic| !nic.has_cable);
    let runs_dra = server.truth().runs_dra;
    let intents = world.possible_intents();
    let cannot_move = intents
        .iter()
        .any(|it| it.blocks_move(&server.name, runs_dra));
    let is_unmoved = !reported(&state, "NotMoved").is_empty();
    let has_other_port = !reported(&state, "OtherPort").is_empty();
    let rules = [
        (
            has_other_port && !server.truth().has_exchanged_names,
            "a resource that has kept its port is reported",
        ),
        (
            is_unmoved && !cannot_move,
            "a node that can move is reported",
        ),
        (
            reported(&state, "PodWithoutVf") != lost,
            "the reported pods are not those without their VFs",
        ),
        (
            reported(&state, "NoLink").is_empty() == lacks_link,
            "the reported link is not that of the server",
        ),
        (
            state.is("Impaired")
                != (lacks_link || !lost.is_empty() || is_unmoved || has_other_port),
            "the condition Impaired does not match the server",
        ),
        (!state.is("Ready"), "a cable or a pod makes a node unready"),
    ];
    for (_, rule) in rules.into_iter().filter(|it| it.0) {
        let facts = format_args!(
            "{}: {lost:?}, {}",
            server.name, state["status"]["conditions"]
        );
        world.journal.fail(Check::Impairments, rule, facts);
    }
}
