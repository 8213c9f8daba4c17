//! Simulates a drain budget whose operator sees changes late, and restarts at any time. The budget
//! must never allow more drains than the limit. The simulation keeps the real state of the cluster,
//! and reports each change to the budget later.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use proptest::prelude::*;
use serde_json::json;

use super::{DrainBudget, Pool};
use crate::rules::model::LabelList;

const NODES: usize = 6;

#[derive(Clone, Copy, Debug)]
enum Move {
    /// A reconcile of a node that asks if it may drain. The write that starts the drain can fail.
    Claim { node: usize, fails: bool },
    /// The drain ends: the config daemon has finished, and the operator has written Idle.
    End { node: usize },
    /// The node is deleted with its node state, or is created again.
    Toggle { node: usize },
    /// The operator sees the next change of a node.
    Hear { node: usize },
    /// Another replica becomes the leader and lists all objects.
    Restart,
}

fn moves() -> impl Strategy<Value = Vec<Move>> {
    let node = 0..NODES;
    let one = prop_oneof![
        5 => (node.clone(), any::<bool>()).prop_map(|(node, fails)| Move::Claim { node, fails }),
        3 => node.clone().prop_map(|node| Move::End { node }),
        1 => node.clone().prop_map(|node| Move::Toggle { node }),
        4 => node.prop_map(|node| Move::Hear { node }),
        1 => Just(Move::Restart),
    ];
    prop::collection::vec(one, 1..200)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum News {
    Busy(bool),
    Present(bool),
}

struct World {
    limit: usize,
    /// The existing nodes. The value is true while the node drains.
    truth: BTreeMap<usize, bool>,
    /// The changes of each node that the operator has not seen yet.
    news: BTreeMap<usize, VecDeque<News>>,
    budget: DrainBudget,
    /// The nodes whose config daemon requests a drain, and those of them that wait for a reconcile.
    asking: BTreeSet<usize>,
    queue: BTreeSet<usize>,
}

fn name(node: usize) -> String {
    format!("node-{node}")
}

impl World {
    fn new(limit: usize) -> Self {
        let mut world = Self {
            limit,
            truth: (0..NODES).map(|node| (node, false)).collect(),
            news: BTreeMap::new(),
            budget: DrainBudget::default(),
            asking: BTreeSet::new(),
            queue: BTreeSet::new(),
        };
        world.restart();
        world
    }

    fn restart(&mut self) {
        self.news.clear();
        self.budget = DrainBudget::default();
        let spec = json!({"maxUnavailable": self.limit});
        let pool = Pool::new("pool", &serde_json::from_value(spec).unwrap()).unwrap();
        self.budget.set_pools(vec![pool]);
        for (node, busy) in &self.truth {
            self.budget
                .set_node(&name(*node), Some(&LabelList::default()));
            self.budget.set_draining(&name(*node), *busy);
        }
        self.queue.clone_from(&self.asking);
    }

    fn enqueue(&mut self, enqueued: &[Arc<str>]) {
        let node = |name: &Arc<str>| name.strip_prefix("node-")?.parse::<usize>().ok();
        self.queue.extend(enqueued.iter().filter_map(node));
    }

    fn tell(&mut self, node: usize, news: News) {
        self.news.entry(node).or_default().push_back(news);
    }

    fn play(&mut self, play: Move) {
        match play {
            Move::Claim { node, fails } => self.claim(node, fails),
            Move::End { node } => {
                if self.truth.get(&node) == Some(&true) {
                    self.truth.insert(node, false);
                    self.tell(node, News::Busy(false));
                }
            }
            Move::Toggle { node } => {
                let present = self.truth.remove(&node).is_none();
                if present {
                    self.truth.insert(node, false);
                }
                self.tell(node, News::Busy(false));
                self.tell(node, News::Present(present));
            }
            Move::Hear { node } => self.hear(node),
            Move::Restart => self.restart(),
        }
    }

    fn claim(&mut self, node: usize, fails: bool) {
        self.asking.insert(node);
        self.queue.remove(&node);
        if self.budget.claim(&name(node), None).is_err() {
            return;
        }
        // The write fails if the operator has not seen the last change of the node. The node counts
        // as draining until the operator sees this change.
        if self.news.get(&node).is_some_and(|news| !news.is_empty()) {
            self.queue.insert(node);
            return;
        }
        match self.truth.get(&node) {
            Some(false) if !fails => {
                self.truth.insert(node, true);
                self.asking.remove(&node);
                self.tell(node, News::Busy(true));
            }
            // The node drains already.
            Some(true) => drop(self.asking.remove(&node)),
            // The API server has denied the write, or the node does not exist. So the operator
            // knows that it wrote nothing.
            Some(false) | None => {
                let enqueued = self.budget.release_slot(&name(node));
                self.enqueue(&enqueued);
                self.queue.insert(node);
            }
        }
    }

    fn hear(&mut self, node: usize) {
        let enqueued = match self.news.entry(node).or_default().pop_front() {
            Some(News::Busy(busy)) => self.budget.set_draining(&name(node), busy),
            Some(News::Present(present)) => {
                let labels = present.then(LabelList::default);
                self.budget.set_node(&name(node), labels.as_ref())
            }
            None => return,
        };
        self.enqueue(&enqueued);
        if self.asking.contains(&node) {
            self.queue.insert(node);
        }
    }

    /// Continues until the operator has seen all changes, and no node waits for a reconcile.
    fn settle(&mut self) {
        loop {
            for node in 0..NODES {
                while self.news.get(&node).is_some_and(|news| !news.is_empty()) {
                    self.hear(node);
                }
            }
            let absent = |node: &usize| !self.truth.contains_key(node);
            let Some(node) = self.queue.iter().copied().find(|node| !absent(node)) else {
                return;
            };
            self.claim(node, false);
        }
    }

    fn busy(&self) -> usize {
        self.truth.values().filter(|busy| **busy).count()
    }
}

proptest! {
    #[test]
    fn the_budget_is_never_exceeded(limit in 0..4_usize, moves in moves()) {
        let mut world = World::new(limit);
        for play in moves {
            world.play(play);
            prop_assert!(world.busy() <= limit, "{} nodes drain after {play:?}", world.busy());
        }
    }

    #[test]
    fn no_node_waits_below_the_limit(limit in 1..4_usize, moves in moves()) {
        let mut world = World::new(limit);
        for play in moves {
            world.play(play);
        }
        world.settle();
        let waiting = world.asking.iter().filter(|node| world.truth.contains_key(node)).count();
        prop_assert!(waiting == 0 || world.busy() == limit, "{waiting} wait, {} drain", world.busy());
    }
}
