//! Everything that the actors and the checks of one seed share.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use serde_json::Value;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::{
    actors::{
        operator::{Operator, Platform},
        server::{Membership, Server},
    },
    checks::delays::GRACE,
    intent::{Intent, NodeGroup},
    journal::{Detail, Journal},
    objects::{NODES, ObjectFields, PODS, STATES},
    random::Random,
};
use crate::testing::fake_api::FakeApi;

pub(super) struct World {
    pub(super) api: FakeApi,
    pub(super) platform: Platform,
    pub(super) servers: Vec<Rc<Server>>,
    pub(super) operator: Operator,
    pub(super) journal: Journal,
    /// The numbers that choose the disturbances.
    pub(super) random: Random,
    /// Ends all disturbances that last until a person acts.
    pub(super) repair: CancellationToken,
    /// An accident has deleted an object, which has not returned yet.
    pub(super) lacks_object: Cell<bool>,
    /// The end of the last accident.
    accident_ends_at: Cell<Option<Instant>>,
    /// Each intent, with the time at which it began.
    intents: RefCell<Vec<(Instant, Rc<Intent>)>>,
    /// The last progress of a node, or the end of the last planned disturbance.
    active_until: Cell<Instant>,
    names: Cell<u64>,
}

impl World {
    pub(super) fn new(
        platform: Platform,
        servers: Vec<Server>,
        intent: Intent,
        random: Random,
        detail: Detail,
    ) -> Self {
        let api = FakeApi::default();
        Self {
            operator: Operator::new(&api, random.fork()),
            api,
            platform,
            servers: servers.into_iter().map(Rc::new).collect(),
            journal: Journal::new(detail),
            random,
            repair: CancellationToken::new(),
            intents: RefCell::new(vec![(Instant::now(), Rc::new(intent))]),
            active_until: Cell::new(Instant::now()),
            names: Cell::new(0),
            lacks_object: Cell::new(false),
            accident_ends_at: Cell::new(None),
        }
    }

    pub(super) fn intent(&self) -> Rc<Intent> {
        Rc::clone(&self.intents.borrow().last().unwrap().1)
    }

    pub(super) fn push_intent(&self, intent: Intent) {
        self.intents
            .borrow_mut()
            .push((Instant::now(), Rc::new(intent)));
    }

    /// Returns all intents that applied at some moment of this last period, the newest first.
    pub(super) fn intents_within(&self, period: Duration) -> Vec<Rc<Intent>> {
        let intents = self.intents.borrow();
        let recent = intents
            .iter()
            .rev()
            .take_while(|(since, _)| since.elapsed() < period);
        let all = intents.iter().rev().take(recent.count() + 1);
        all.map(|(_, intent)| Rc::clone(intent)).collect()
    }

    /// Returns each intent that the operator may follow now. Each cache has its own delay, so the
    /// operator can combine old labels, pools and annotations with new policies.
    pub(super) fn possible_intents(&self) -> Vec<Intent> {
        self.intents_with_holds_within(GRACE)
    }

    /// Like [`Self::possible_intents`], if the config and the pools are at most this old.
    pub(super) fn intents_with_holds_within(&self, period: Duration) -> Vec<Intent> {
        let mut intents = vec![Intent::clone(&self.intent())];
        for old in &self.intents_within(GRACE)[1..] {
            add_variants(&mut intents, |it| it.policies.clone_from(&old.policies));
            add_variants(&mut intents, |it| it.zones.clone_from(&old.zones));
        }
        for old in &self.intents_within(period)[1..] {
            add_variants(&mut intents, |it| it.pools.clone_from(&old.pools));
            add_variants(&mut intents, |it| {
                it.holds.clone_from(&old.holds);
                it.disables_drain = old.disables_drain;
                it.disables_firmware_plugin = old.disables_firmware_plugin;
            });
        }
        for server in &self.servers {
            if let Some(zone) = server.truth().former_zone {
                add_variants(&mut intents, |it| {
                    it.zones.insert(server.name.clone(), zone);
                });
            }
        }
        intents
    }

    /// Returns each group in which the operator may see a node now.
    pub(super) fn possible_groups(&self, node: &str) -> Vec<NodeGroup> {
        let mut groups = Vec::new();
        for intent in self.possible_intents() {
            let group = intent.group_of(node);
            if !groups.contains(&group) {
                groups.push(group);
            }
        }
        groups
    }

    /// Records that an accident lasts at least for this time.
    pub(super) fn record_accident_for(&self, time: Duration) {
        let end = Some(Instant::now() + time);
        self.accident_ends_at
            .set(self.accident_ends_at.get().max(end));
        self.stay_active_for(time);
    }

    pub(super) fn has_accident_within(&self, period: Duration) -> bool {
        self.lacks_object.get()
            || self
                .accident_ends_at
                .get()
                .is_some_and(|end| Instant::now() < end + period)
    }

    /// Waits until the objects that an accident has deleted are back.
    pub(super) async fn wait_for_objects(&self) {
        while self.lacks_object.get() {
            sleep(Duration::from_secs(1)).await;
        }
    }

    /// Returns the servers that belong to the cluster now.
    pub(super) fn members(&self) -> impl Iterator<Item = &Rc<Server>> + Clone {
        self.servers
            .iter()
            .filter(|it| it.truth().membership == Membership::Member)
    }

    pub(super) fn active_until(&self) -> Instant {
        self.active_until.get()
    }

    /// Records that the cluster does not settle within this time.
    pub(super) fn stay_active_for(&self, time: Duration) {
        self.active_until
            .set(self.active_until().max(Instant::now() + time));
    }

    pub(super) fn unique_name(&self, prefix: &str) -> String {
        self.names.set(self.names.get() + 1);
        format!("{prefix}-{}", self.names.get())
    }

    pub(super) fn server(&self, name: &str) -> Option<&Rc<Server>> {
        self.servers.iter().find(|server| server.name == name)
    }

    /// Returns a random server. Prefers one that waits or works, because disturbances matter most
    /// there.
    pub(super) fn some_server(&self) -> Rc<Server> {
        let weight = |server: &Server| {
            let state = self.state(server);
            if state.is("Ready") {
                1
            } else if state.is_in_drain() {
                2
            } else {
                4
            }
        };
        let servers: Vec<_> = self
            .members()
            .map(|it| (weight(it), Rc::clone(it)))
            .collect();
        self.random.weighted(&servers)
    }

    /// Returns the Node of a server, or null.
    pub(super) fn node(&self, server: &Server) -> Arc<Value> {
        self.api.read(NODES, &server.name).unwrap_or_default()
    }

    /// Returns the node state of a server, or null.
    pub(super) fn state(&self, server: &Server) -> Arc<Value> {
        self.api.read(STATES, &server.name).unwrap_or_default()
    }

    pub(super) fn pods_on(&self, node: &str) -> Vec<Arc<Value>> {
        let mut pods = self.api.list(PODS);
        pods.retain(|pod| pod["spec"]["nodeName"].text() == node);
        pods
    }
}

/// Adds a changed copy of each intent, unless the list has it already.
fn add_variants(intents: &mut Vec<Intent>, change: impl Fn(&mut Intent)) {
    for mut variant in intents.clone() {
        change(&mut variant);
        if !intents.contains(&variant) {
            intents.push(variant);
        }
    }
}
