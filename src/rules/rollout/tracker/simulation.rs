//! Simulates the controller of policies around a tracker, with pauses, canaries, failed writes and new leaders in any order. The
//! simulated controller does only the work that the tracker and the changes of objects ask for.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use jiff::Timestamp;
use proptest::{prelude::*, test_runner::RngSeed};

use super::{ChangeRelease, ReconcileStep, RolloutEvent, RolloutTracker};
use crate::{
    base::time::after,
    rules::{
        model::rollout_settings::{CANARY_NODES, PAUSED, RolloutSettings},
        rollout::hold::{
            CanaryMark, HoldDecision, MarkChange, PendingChange, RolloutNode, RolloutState, decide,
        },
    },
};

const NODES: [&str; 4] = ["a", "b", "c", "d"];

#[derive(Clone, Copy, Debug)]
enum Move {
    /// A policy gives a node another spec, which can be an earlier one.
    Change {
        node: usize,
        spec: u64,
    },
    Pause(bool),
    /// A reconcile reads the node, and gets as far as its write.
    Begin {
        node: usize,
    },
    /// The API server answers the write.
    End {
        node: usize,
        fails: bool,
    },
    Decide,
    NewLeader,
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let node = 0..NODES.len();
    let one = prop_oneof![
        4 => (node.clone(), 0..3_u64).prop_map(|(node, spec)| Move::Change { node, spec }),
        2 => any::<bool>().prop_map(Move::Pause),
        8 => node.clone().prop_map(|node| Move::Begin { node }),
        8 => (node, prop::bool::weighted(0.2)).prop_map(|(node, fails)| Move::End { node, fails }),
        5 => Just(Move::Decide),
        1 => Just(Move::NewLeader),
    ];
    prop::collection::vec(one, 1..200)
}

#[derive(Default)]
struct Node {
    wanted: u64,
    stored: u64,
    mark: Option<CanaryMark>,
}

#[derive(Default)]
struct World {
    tracker: RolloutTracker,
    nodes: BTreeMap<&'static str, Node>,
    has_canaries: bool,
    is_paused: bool,
    /// The nodes that the last decision holds.
    held: BTreeSet<&'static str>,
    queue: BTreeSet<&'static str>,
    /// The reconciles that run, with the spec that they write.
    running: BTreeMap<&'static str, Option<(u64, ChangeRelease)>>,
    needs_decision: bool,
    now: Timestamp,
}

impl World {
    fn new(has_canaries: bool) -> Self {
        let nodes = NODES.map(|name| (name, Node::default())).into();
        let mut world = Self {
            nodes,
            has_canaries,
            ..Self::default()
        };
        world.play(Move::NewLeader);
        world
    }

    fn send(&mut self, event: RolloutEvent<'_>) {
        let next = self
            .tracker
            .apply(event, tokio::time::Instant::now().into_std());
        self.needs_decision |= next.needs_decision;
        let is_released = |name: &&str| next.released.contains(&(*name).into());
        self.queue.extend(NODES.into_iter().filter(is_released));
    }

    fn step(&mut self, node: Option<&'static str>, step: ReconcileStep) {
        if matches!(step, ReconcileStep::Queued | ReconcileStep::Failed) {
            self.queue.extend(node);
        }
        self.send(RolloutEvent::Reconcile { node, step });
    }

    fn play(&mut self, play: Move) {
        match play {
            Move::Change { node, spec } => {
                self.nodes.get_mut(NODES[node]).unwrap().wanted = spec;
                self.step(Some(NODES[node]), ReconcileStep::Queued);
            }
            Move::Pause(is_paused) => (self.is_paused, self.needs_decision) = (is_paused, true),
            Move::Begin { node } => self.begin(NODES[node]),
            Move::End { node, fails } => self.end(NODES[node], fails),
            Move::Decide => self.decide(),
            Move::NewLeader => {
                self.send(RolloutEvent::LeadershipLost);
                self.running.clear();
                self.held.clear();
                self.send(RolloutEvent::LeadershipBegan);
                self.step(None, ReconcileStep::Began);
                self.send(RolloutEvent::NodesListed(&NODES.map(Box::from)));
                for node in NODES {
                    self.step(Some(node), ReconcileStep::Queued);
                }
                self.step(None, ReconcileStep::Succeeded);
            }
        }
    }

    fn begin(&mut self, node: &'static str) {
        if self.running.contains_key(node) || !self.queue.remove(node) {
            return;
        }
        self.step(Some(node), ReconcileStep::Began);
        let Node { wanted, stored, .. } = self.nodes[node];
        if wanted == stored {
            self.send(RolloutEvent::NoChange(node));
        } else {
            let change = PendingChange {
                has_new_spec: true,
                needs_drain: Some(true),
            };
            self.send(RolloutEvent::ChangeFound {
                node,
                spec_hash: wanted,
                change,
            });
        }
        let release = self.tracker.node(node).release();
        assert!(
            release.is_none() || !self.held.contains(node),
            "the held node {node} gets a spec"
        );
        self.running
            .insert(node, release.map(|release| (wanted, release)));
    }

    fn end(&mut self, name: &'static str, fails: bool) {
        let Some(write) = self.running.remove(name) else {
            return;
        };
        if fails {
            return self.step(Some(name), ReconcileStep::Failed);
        }
        if let Some((spec, release)) = write {
            let node = self.nodes.get_mut(name).unwrap();
            node.stored = spec;
            if release == ChangeRelease::Canary {
                node.mark = Some(CanaryMark::new(self.now));
            }
            // The watch shows the write.
            self.step(Some(name), ReconcileStep::Queued);
        }
        self.step(Some(name), ReconcileStep::Succeeded);
    }

    fn decide(&mut self) {
        if !std::mem::take(&mut self.needs_decision) {
            return;
        }
        self.now = after(self.now, Duration::from_secs(600));
        let config = RolloutSettings::of_config(|key| match key {
            PAUSED => self.is_paused.then_some("true"),
            CANARY_NODES => self.has_canaries.then_some("1"),
            _ => None,
        });
        let view = |name: &'static str| {
            let tracked = self.tracker.node(name);
            let is_chosen = tracked.release() == Some(ChangeRelease::Canary);
            RolloutNode {
                name,
                change: tracked.waiting.map(|waiting| waiting.change),
                canary: self.nodes[name]
                    .mark
                    .or(is_chosen.then(CanaryMark::default)),
                ..RolloutNode::default()
            }
        };
        let (nodes, is_complete) = (NODES.map(view), self.tracker.is_complete());
        let state = RolloutState {
            pools: &[],
            config: &config,
            nodes: &nodes,
            is_complete,
            now: self.now,
        };
        let decisions = decide(&state);
        let is_held =
            |name: &&str| matches!(decisions.nodes.get(name), Some(HoldDecision::Hold { .. }));
        self.held = NODES.into_iter().filter(is_held).collect();
        self.send(RolloutEvent::Decided(&decisions.nodes));
        self.needs_decision |= !is_complete || decisions.next.is_some();
        for (name, change) in &decisions.marks {
            let mut nodes = self.nodes.iter_mut();
            let (_, node) = nodes.find(|(known, _)| *known == name).unwrap();
            self.needs_decision |= node.mark.is_some();
            node.mark = node
                .mark
                .filter(|_| *change != MarkChange::Remove)
                .map(|mark| CanaryMark {
                    ready_since: (*change == MarkChange::Ready).then_some(self.now),
                    ..mark
                });
        }
    }

    /// Ends the pause, and does all work.
    fn settle(&mut self) {
        if self.is_paused {
            self.play(Move::Pause(false));
        }
        for _ in 0..20 {
            for node in NODES {
                self.end(node, false);
                self.begin(node);
                self.end(node, false);
            }
            self.decide();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_held_node_gets_no_spec_and_a_node_without_its_spec_is_never_ready(has_canaries in any::<bool>(), moves in moves()) {
        let mut world = World::new(has_canaries);
        for play in moves {
            world.play(play);
            for (name, node) in &world.nodes {
                let is_held = world.tracker.node(name).hold.is_some();
                prop_assert_eq!(is_held, world.held.contains(name));
                let is_ready = !is_held && !world.tracker.is_pending(name);
                prop_assert!(!is_ready || node.wanted == node.stored, "{name} is ready after {play:?}");
            }
        }
    }

    #[test]
    fn every_change_applies_after_its_hold(has_canaries in any::<bool>(), moves in moves()) {
        let mut world = World::new(has_canaries);
        for play in moves {
            world.play(play);
        }
        world.settle();
        for (name, node) in &world.nodes {
            prop_assert_eq!(node.stored, node.wanted, "{}", name);
            prop_assert!(!world.tracker.is_pending(name), "{name} is pending");
        }
        prop_assert!(!world.tracker.has_decisions(), "{:?}", world.tracker);
    }
}
