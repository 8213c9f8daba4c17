//! Checks that a node keeps a resource without a policy while a network and a pod use it.

use super::{Check, specs};
use crate::testing::{
    fake_api::ObjectChange,
    simulation::{
        objects::{NETWORK_RESOURCE, NETWORKS, ObjectFields},
        world::World,
    },
};

pub(super) fn check_write(world: &World, write: &ObjectChange) {
    if write.path.plural() != "sriovnetworknodestates" || write.after.is_null() {
        return;
    }
    let intent = world.intent();
    let kept = specs::settings(&write.after["spec"]);
    for (number, settings) in specs::settings(&write.before["spec"]) {
        let resource = settings.full_resource();
        let mut policies = intent.policies.values();
        let server = world.server(&write.path.name).unwrap();
        let is_orphaned = !server.truth().lost_labels.is_empty()
            || !intent.policies.contains_key(&number)
                && policies.all(|it| it.settings.resource != settings.resource);
        if !is_orphaned || kept.iter().any(|(_, it)| it.resource == settings.resource) {
            continue;
        }
        let networks = world.api.list(NETWORKS);
        let has_network = networks
            .iter()
            .any(|it| it.annotation(NETWORK_RESOURCE) == resource);
        let pods = world.pods_on(&write.path.name);
        let user = pods.iter().find(|pod| {
            pod["spec"]["containers"][0]["resources"]["requests"][&resource].is_string()
        });
        if let Some(pod) = user.filter(|_| has_network) {
            let rule = "a node loses a resource in use with its last policy or its label";
            world.journal.fail(Check::Pods, rule, pod.name());
        }
    }
}
