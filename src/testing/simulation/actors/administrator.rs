//! The actions of the administrator. Each changes the intent, and an action that changes nothing
//! does not count.

use std::{rc::Rc, time::Duration};

use jiff::{SignedDuration, Unit};
use tokio::{task::spawn_local, time::sleep};

use super::{
    installation, machine_pool,
    nic::{MAX_MTU, Nic},
};
use crate::{
    base::time,
    testing::simulation::{
        checks::{delays::GRACE, kept_pause},
        intent::{Holds, Intent, NO_ZONE, NicSettings, NodeChoice, Policy, Pool, Window},
        objects::ObjectFields,
        random::Random,
        world::World,
    },
};

pub(crate) const ZONES: [&str; 2] = ["a", "b"];
const MAX_POLICIES: usize = 5;

pub(crate) type AdminAction = fn(&World, &mut Intent);

/// The actions, each with its usual weight.
pub(crate) const ACTIONS: [(&str, u64, AdminAction); 17] = [
    ("create a policy", 3, create_policy),
    ("change a policy", 40, change_policy),
    ("give a node its own policy", 3, split_policy),
    ("revert the policies", 3, revert_policies),
    ("delete a policy", 2, delete_policy),
    ("create or change a pool", 2, change_pool),
    ("delete a pool", 1, delete_pool),
    ("revert the pools", 1, revert_pools),
    ("move a pool to DRA or back", 4, move_pool),
    ("move a node to another zone", 1, move_node),
    ("toggle disableDrain", 1, |_, intent| {
        intent.disables_drain ^= true;
    }),
    ("toggle disablePlugins", 4, toggle_firmware_plugin),
    ("pause or resume", 2, |world, intent| {
        some_holds(world, intent).is_paused ^= true;
    }),
    ("set canaries", 2, |world, intent| {
        some_holds(world, intent).canaries = canaries(&world.random, 80);
    }),
    ("set a window", 2, set_window),
    ("cordon or uncordon a node", 1, toggle_cordon),
    (
        "pause or resume the MachineConfigPool",
        4,
        toggle_machine_pool,
    ),
];

/// The further actions of a seed with accidents.
pub(crate) const RISKY_ACTIONS: [(&str, u64, AdminAction); 5] = [
    ("change two policies in one step", 6, change_two_policies),
    ("request an MTU that the NICs refuse", 2, |world, intent| {
        if let Some(number) = some_key(&world.random, intent.policies.keys()) {
            intent.policies.get_mut(&number).unwrap().settings.mtu = Some(MAX_MTU + 500);
        }
    }),
    ("require a reboot during a drain", 4, |world, intent| {
        if world.members().any(|it| world.state(it).is_in_drain()) {
            for policy in intent.policies.values_mut() {
                policy.settings.is_vfio = true;
            }
        }
    }),
    ("close a window during a drain", 3, close_window),
    ("remove the zone of a node", 2, remove_zone),
];

/// Changes the intent and its objects. Returns false if nothing has changed.
pub(crate) fn act(world: &World, name: &str, action: impl FnOnce(&World, &mut Intent)) -> bool {
    let before = world.intent();
    let mut intent = Intent::clone(&before);
    action(world, &mut intent);
    if intent == *before {
        return false;
    }
    world.journal.step(
        "administrator",
        format_args!("{name}: {}", difference(&before, &intent)),
    );
    for server in &world.servers {
        if !before.has_same_effect(&intent, &server.name, &server.truth().nics) {
            server.change(|truth| truth.has_only_accident = false);
        }
    }
    if before.holds.is_paused && !intent.holds.is_paused {
        kept_pause::record_resume(world);
    }
    world.push_intent(intent);
    world.stay_active_for(Duration::ZERO);
    installation::write_intent(world, &before, &world.intent());
    if before.disables_drain != world.intent().disables_drain {
        for server in &world.servers {
            // Without drains, nothing explains why a config daemon does not finish.
            server.change_host(|truth| {
                truth.is_failing |= truth.work.is_open && truth.work.is_asleep;
            });
        }
    }
    true
}

/// Returns the parts of an intent that another one lacks.
pub(crate) fn difference(before: &Intent, after: &Intent) -> String {
    fn parts(intent: &Intent) -> Vec<(String, String)> {
        let policies = intent
            .policies
            .iter()
            .map(|(number, it)| (format!("p{number}"), format!("{it:?}")));
        let pools = intent
            .pools
            .iter()
            .map(|(name, it)| (format!("pool {name}"), format!("{it:?}")));
        let others = [
            ("slip", format!("{:?}", intent.slip)),
            ("config", format!("{:?}", intent.holds)),
            ("disableDrain", intent.disables_drain.to_string()),
            (
                "disablePlugins",
                intent.disables_firmware_plugin.to_string(),
            ),
            ("zones", format!("{:?}", intent.zones)),
            ("cordoned", format!("{:?}", intent.cordoned)),
            ("protected", format!("{:?}", intent.protected)),
            (
                "MachineConfigPool paused",
                intent.pauses_machine_pool.to_string(),
            ),
        ];
        policies
            .chain(pools)
            .chain(others.map(|(name, text)| (name.to_owned(), text)))
            .collect()
    }
    let old = parts(before);
    let new = parts(after);
    let changed = new.iter().filter(|part| !old.contains(part));
    let deleted = old
        .iter()
        .filter(|(name, _)| new.iter().all(|(other, _)| other != name));
    let changed = changed.map(|(name, text)| format!("{name} = {text}"));
    let deleted = deleted.map(|(name, _)| format!("{name} is deleted"));
    changed.chain(deleted).collect::<Vec<_>>().join("; ")
}

/// Removes everything from the objects that keeps a node from its settings.
pub(crate) fn remove_obstacles(_: &World, intent: &mut Intent) {
    let pool_holds = intent.pools.values_mut().map(|pool| &mut pool.holds);
    for holds in pool_holds.chain([&mut intent.holds]) {
        (holds.is_paused, holds.window) = (false, None);
    }
    for pool in intent.pools.values_mut() {
        pool.max_unavailable = pool.max_unavailable.map(|count| count.max(1));
    }
    if intent.pools.len() > 1 {
        intent.pools.remove("all");
    }
    for policy in intent.policies.values_mut() {
        policy.settings.mtu = policy.settings.mtu.map(|mtu| mtu.min(MAX_MTU));
    }
    intent.cordoned.clear();
    intent.protected.clear();
    (intent.disables_firmware_plugin, intent.pauses_machine_pool) = (false, false);
}

pub(crate) fn new_policy(random: &Random, number: usize) -> Policy {
    Policy {
        nodes: random.weighted(&[
            (3, NodeChoice::All),
            (1, NodeChoice::Zone(random.pick(&ZONES))),
        ]),
        nic: random.weighted(&[(5, Some("ens1")), (2, Some("ens2")), (2, None)]),
        settings: NicSettings {
            num_vfs: random.number(2..=4),
            mtu: random.percent(30).then_some(9000),
            is_vfio: random.percent(10),
            resource: format!("nics{number}"),
        },
    }
}

pub(crate) fn new_pool(random: &Random) -> Pool {
    Pool {
        max_unavailable: random.weighted(&[(8, Some(1)), (6, Some(2)), (3, None), (1, Some(0))]),
        holds: Holds {
            canaries: canaries(random, 50),
            ..Holds::default()
        },
        uses_dra: false,
    }
}

pub(crate) fn canaries(random: &Random, percent: u64) -> Option<(usize, &'static str)> {
    let canaries = (random.pick(&[1, 1, 2]), random.pick(&["15s", "2m", "10m"]));
    random.percent(percent).then_some(canaries)
}

pub(crate) fn create_policy(world: &World, intent: &mut Intent) {
    let number = world.random.index(MAX_POLICIES);
    intent
        .policies
        .entry(number)
        .or_insert_with(|| new_policy(&world.random, number));
}

pub(crate) fn change_policy(world: &World, intent: &mut Intent) {
    if let Some(number) = some_key(&world.random, intent.policies.keys()) {
        edit_policy(
            &world.random,
            number,
            intent.policies.get_mut(&number).unwrap(),
        );
    }
}

fn change_two_policies(world: &World, intent: &mut Intent) {
    if intent.policies.len() > 1 {
        for (number, policy) in intent.policies.iter_mut().take(2) {
            edit_policy(&world.random, *number, policy);
        }
    }
}

pub(crate) fn edit_policy(random: &Random, number: usize, policy: &mut Policy) {
    let settings = &mut policy.settings;
    match random.number(1..=12) {
        1..=5 => settings.num_vfs = random.number(2..=6),
        6 => settings.mtu = random.pick(&[None, Some(1500), Some(9000)]),
        7 => settings.mtu = Some(MAX_MTU + 500),
        8..=10 => settings.is_vfio ^= true,
        11 => settings.resource = format!("nics{number}{}", random.pick(&["", "x"])),
        _ => policy.nodes = new_policy(random, number).nodes,
    }
}

/// Copies a policy for one node, with a higher priority.
fn split_policy(world: &World, intent: &mut Intent) {
    let Some(original) = some_key(&world.random, intent.policies.keys()) else {
        return;
    };
    if let Some(number) = (original..=MAX_POLICIES).find(|it| !intent.policies.contains_key(it)) {
        let mut policy = intent.policies[&original].clone();
        policy.nodes = NodeChoice::Node(some_node(world));
        policy.settings.resource = format!("nics{number}");
        intent.policies.insert(number, policy);
    }
}

fn revert_policies(world: &World, intent: &mut Intent) {
    if let Some(earlier) = earlier_intent(world, |it| it.policies != intent.policies) {
        intent.policies.clone_from(&earlier.policies);
    }
}

fn delete_policy(world: &World, intent: &mut Intent) {
    if let Some(number) = some_key(&world.random, intent.policies.keys()) {
        intent.policies.remove(&number);
    }
}

fn change_pool(world: &World, intent: &mut Intent) {
    let name = world.random.pick(&["a", "b", "all"]);
    let new = new_pool(&world.random);
    let max_unavailable = new.max_unavailable;
    intent.pools.entry(name).or_insert(new).max_unavailable = max_unavailable;
}

fn delete_pool(world: &World, intent: &mut Intent) {
    if let Some(name) = some_key(&world.random, intent.pools.keys()) {
        intent.pools.remove(name);
    }
}

fn revert_pools(world: &World, intent: &mut Intent) {
    if let Some(earlier) = earlier_intent(world, |it| it.pools != intent.pools) {
        intent.pools.clone_from(&earlier.pools);
    }
}

fn move_pool(world: &World, intent: &mut Intent) {
    if let Some(name) = some_key(&world.random, intent.pools.keys()) {
        intent.pools.get_mut(name).unwrap().uses_dra ^= world.platform.has_dra;
    }
}

fn move_node(world: &World, intent: &mut Intent) {
    intent
        .zones
        .insert(some_node(world), world.random.pick(&ZONES));
}

/// Removes a label for good. The operator waits for its return, and each new leader may wait again.
fn remove_zone(world: &World, intent: &mut Intent) {
    const LABEL_WAIT: Duration = Duration::from_secs(120);
    let server = world.some_server();
    if intent.zones[&server.name] == NO_ZONE || server.truth().former_zone.is_some() {
        return;
    }
    let zone = intent.zones.insert(server.name.clone(), NO_ZONE);
    server.change(|truth| truth.former_zone = zone);
    let operator = world.operator.clone();
    spawn_local(async move {
        sleep(LABEL_WAIT + GRACE).await;
        // The wait also begins again when the config daemon returns.
        let has_waited = || {
            let since = server.truth().has_daemon_since;
            operator.is_current_for(LABEL_WAIT + GRACE)
                && since.is_some_and(|at| at.elapsed() >= LABEL_WAIT + GRACE)
        };
        while !has_waited() {
            sleep(GRACE).await;
        }
        server.change(|truth| truth.former_zone = None);
    });
}

fn toggle_firmware_plugin(world: &World, intent: &mut Intent) {
    let has_mellanox = |name: &String| {
        world
            .server(name)
            .unwrap()
            .truth()
            .nics
            .iter()
            .any(Nic::is_mellanox)
    };
    intent.disables_firmware_plugin ^= intent.zones.keys().any(has_mellanox);
}

/// Sets a window that opens or closes within the next half hour.
fn set_window(world: &World, intent: &mut Intent) {
    let random = &world.random;
    let wait = random.seconds(60..=1800);
    let edge = (time::now() + wait).round(Unit::Minute).unwrap();
    let (opens, closes) = if random.percent(60) {
        (edge, edge + SignedDuration::from_hours(22))
    } else {
        (edge - SignedDuration::from_hours(1), edge)
    };
    let holds_all = random.percent(50);
    some_holds(world, intent).window = Some(Window {
        opens,
        closes,
        holds_all,
    });
    world.stay_active_for(wait);
}

/// Sets a window that has just closed.
fn close_window(world: &World, intent: &mut Intent) {
    if world.members().any(|it| world.state(it).is_in_drain()) {
        some_holds(world, intent).window = Some(Window::just_closed(world.random.percent(30)));
    }
}

fn toggle_cordon(world: &World, intent: &mut Intent) {
    if intent.cordoned.pop_first().is_none() {
        intent.cordoned.insert(some_node(world));
    }
}

fn toggle_machine_pool(world: &World, intent: &mut Intent) {
    // A pause of a pool that the operator has paused would change no object.
    let can_toggle = intent.pauses_machine_pool || !machine_pool::is_paused(world);
    intent.pauses_machine_pool ^= world.platform.is_openshift && can_toggle;
}

/// Returns the annotations of the config or of a pool.
fn some_holds<'a>(world: &World, intent: &'a mut Intent) -> &'a mut Holds {
    let index = world.random.index(intent.pools.len() + 1);
    let pool = intent.pools.values_mut().nth(index);
    pool.map_or(&mut intent.holds, |pool| &mut pool.holds)
}

fn some_node(world: &World) -> String {
    world.some_server().name.clone()
}

fn some_key<'a, K: Copy + 'a>(random: &Random, keys: impl Iterator<Item = &'a K>) -> Option<K> {
    let keys: Vec<K> = keys.copied().collect();
    (!keys.is_empty()).then(|| random.pick(&keys))
}

fn earlier_intent(world: &World, differs: impl Fn(&Intent) -> bool) -> Option<Rc<Intent>> {
    world
        .intents_within(Duration::MAX)
        .into_iter()
        .find(|it| differs(it))
}
