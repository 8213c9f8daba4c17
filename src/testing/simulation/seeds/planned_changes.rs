//! A part of a seed: in the settled cluster, the administrator runs `plan` for a change, and then
//! makes that change.

use serde_json::Value;

use crate::testing::{
    commands::Commands,
    simulation::{
        actors::{
            administrator::{ACTIONS, AdminAction, act, edit_policy, new_policy},
            installation,
            nic::MAX_MTU,
        },
        checks::{gaps::find_gap, plans},
        intent::Intent,
        objects::{NAMESPACE, ObjectFields},
        world::World,
    },
};

/// The number of changes in one seed.
const CHANGES: usize = 3;
/// The most attempts to find them. An action can change nothing, or write an invalid object.
const ATTEMPTS: usize = 12;

pub(crate) async fn plan_and_perform(world: &World) {
    if world.members().any(|it| find_gap(world, it).is_some()) {
        return world
            .journal
            .count("plan: none, because a node has a fault");
    }
    let mut changes = 0;
    for _ in 0..ATTEMPTS {
        let next = choose_intent(world);
        if next == *world.intent() {
            continue;
        }
        let Some(plan) = plan(world, &next).await else {
            continue;
        };
        let perform = || {
            act(world, "make a planned change", |_, intent| *intent = next);
        };
        plans::check(world, &plan, perform).await;
        changes += 1;
        if changes == CHANGES {
            return;
        }
    }
}

/// Returns the intent after one to three actions.
fn choose_intent(world: &World) -> Intent {
    let mut actions: Vec<(u64, AdminAction)> = vec![(12, edit_several_fields)];
    actions.extend(ACTIONS.map(|(_, weight, action)| (weight.clamp(2, 12), action)));
    let mut intent = Intent::clone(&world.intent());
    for _ in 0..world.random.number(1..=3) {
        world.random.weighted(&actions)(world, &mut intent);
    }
    // No report shows which MTU a driver refuses, so that refusal is a fault of the server.
    for policy in intent.policies.values_mut() {
        policy.settings.mtu = policy.settings.mtu.map(|mtu| mtu.min(MAX_MTU));
    }
    intent
}

fn edit_several_fields(world: &World, intent: &mut Intent) {
    let random = &world.random;
    for (number, policy) in intent.policies.iter_mut().take(2) {
        edit_policy(random, *number, policy);
        match random.number(1..=3) {
            1 => policy.settings.resource.push('y'),
            2 => policy.nic = new_policy(random, *number).nic,
            _ => edit_policy(random, *number, policy),
        }
    }
}

/// Returns the plan for the step to this intent, or `None` if `plan` calls an object invalid.
pub(super) async fn plan(world: &World, next: &Intent) -> Option<Value> {
    let stored = installation::files(world, &world.intent());
    let mut files = installation::files(world, next);
    let is_same = |a: &Value, b: &Value| a["kind"] == b["kind"] && a.name() == b.name();
    let prunes = stored
        .iter()
        .any(|old| !files.iter().any(|new| is_same(old, new)));
    files.retain(|file| prunes || !stored.contains(file));
    for file in &mut files {
        if let Some(old) = stored.iter().find(|old| is_same(old, file)) {
            mark_removed_fields(old, file);
        }
    }
    installation::prepare_for_commands(world);
    let flags: &[&str] = if prunes { &["--prune"] } else { &[] };
    let commands = Commands::new(world.api.client(), NAMESPACE);
    match commands.plan(flags, files).await {
        Ok(plan) => {
            world.journal.detail("plan", &plan);
            Some(plan)
        }
        Err(error) => {
            let error = format!("{error:#}");
            // The error about an invalid object begins with its file.
            assert!(error.starts_with("test: "), "{error}");
            world.journal.detail("plan", error);
            world
                .journal
                .count("plan: none, because an object is invalid");
            None
        }
    }
}

/// Writes null for each field that only the stored object has, so that `kubectl apply` removes it.
fn mark_removed_fields(stored: &Value, file: &mut Value) {
    if let (Value::Object(stored), Value::Object(file)) = (stored, file) {
        for (key, value) in stored {
            mark_removed_fields(value, file.entry(key).or_insert(Value::Null));
        }
    }
}
