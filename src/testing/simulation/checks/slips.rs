//! Checks that a slip in a policy harms no server, and that the administrator learns of it.

use futures::StreamExt as _;
use serde_json::Value;

use super::{
    Check,
    activity::{is_cordon_by_operator, is_eviction},
    gaps::find_gap,
};
use crate::testing::{
    commands::Commands,
    simulation::{
        actors::{installation, server::Server},
        intent::policy_name,
        journal::describe,
        objects::{NAMESPACE, ObjectFields, POLICIES},
        world::World,
    },
};

/// Runs steps that change nothing which the administrator wants. All servers must keep their pods
/// and their VFs meanwhile, and be ready afterwards.
pub(crate) async fn expect_no_harm(world: &World, steps: impl Future<Output = ()>) {
    let devices = |server: &Server| {
        let truth = server.truth();
        let vfs: Vec<_> = truth
            .nics
            .iter()
            .map(|nic| (nic.num_vfs(), nic.mtu))
            .collect();
        (vfs, truth.offered.clone())
    };
    let before: Vec<_> = world.members().map(|it| devices(it)).collect();
    let mut changes = world.api.observe();
    let observe = async {
        while let Some(change) = changes.next().await {
            let fail = |rule| world.journal.fail(Check::Slips, rule, describe(&change));
            if is_eviction(&change) || is_cordon_by_operator(&change) {
                fail("a slip drains a node");
            }
            if world
                .members()
                .zip(&before)
                .any(|(server, had)| devices(server) != *had)
            {
                fail("a slip takes VFs from a node");
            }
        }
    };
    tokio::select! {
        biased;
        () = observe => {}
        () = steps => {}
    }
    for gap in world.members().filter_map(|it| find_gap(world, it)) {
        world.journal.fail(
            Check::Slips,
            "a revert does not end the hold of a slip",
            gap,
        );
    }
}

/// Checks that each output names the field of the slip and the way out. `server` has VFs of the
/// policy.
pub(crate) async fn check_messages(world: &World, server: &Server, plan: &Value) {
    let (number, slip) = world.intent().slip.unwrap();
    let policy = world.api.read(POLICIES, &policy_name(number)).unwrap();
    installation::prepare_for_commands(world);
    let commands = Commands::new(world.api.client(), NAMESPACE);
    for (name, output) in [
        ("plan", plan["nodes"].to_string()),
        ("Ready", policy.condition("Ready").to_string()),
        ("status", commands.status().await["problems"].to_string()),
        (
            "explain",
            commands.explain_node(&server.name).await.to_string(),
        ),
    ] {
        if !output.contains(&format!("{}: ", slip.field)) || !output.contains("correct or delete") {
            world.journal.fail(
                Check::Slips,
                "an output lacks the field of a slip, or the way out",
                format_args!("{name}: {output}"),
            );
        }
    }
}
