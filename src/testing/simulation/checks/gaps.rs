//! Compares a server with what the administrator wants.

use crate::testing::simulation::{
    actors::{
        machine_pool,
        server::{Server, ServerFault},
    },
    objects::{ALLOCATION, ALLOCATION_MOVE, CORDONED_BY, ObjectFields},
    world::World,
};

pub(super) const MODE_GAP: &str = "the node lacks the device allocation of its pool";

/// Returns the first difference between a server and what the administrator wants.
pub(crate) fn find_gap(world: &World, server: &Server) -> Option<&'static str> {
    let intent = world.intent();
    let truth = server.truth();
    let node = world.node(server);

    for nic in &truth.nics {
        let Some((_, wanted)) = intent.wanted(&server.name, nic) else {
            if nic.num_vfs() > 0 && !nic.has_forgotten_vfs {
                return Some("a NIC has VFs without a policy");
            }
            continue;
        };
        if !wanted.are_on(nic) {
            return Some("a NIC lacks its settings");
        }
    }
    let mut resources = intent.resources(&server.name, &truth.nics);
    for count in resources.values_mut() {
        *count -= u64::from(truth.fault == Some(ServerFault::OffersTooFew));
    }
    let is_cordoned_by_others =
        intent.cordoned.contains(&server.name) || machine_pool::is_updating(&node);
    let uses_dra = intent.uses_dra(&server.name);
    let has_mode = (node.annotation(ALLOCATION) == "dra") == uses_dra
        || intent.blocks_move(&server.name, truth.runs_dra);
    let gaps = [
        (
            node.has_annotation(CORDONED_BY) || node.is_cordoned() && !is_cordoned_by_others,
            "the node has our cordon",
        ),
        (
            node.has_annotation(ALLOCATION_MOVE) || !has_mode && !resources.is_empty(),
            MODE_GAP,
        ),
        (
            resources != truth.offered,
            "the node does not offer its resources",
        ),
        (
            !world.state(server).is("Ready"),
            "the node state is not Ready",
        ),
    ];
    gaps.into_iter()
        .find_map(|(applies, gap)| applies.then_some(gap))
}
