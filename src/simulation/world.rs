//! Everything that the actors and the checks of one seed share.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use serde_json::Value;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{
    intent::Intent,
    journal::{Detail, Journal},
    objects::{NODES, ObjectFields, PODS, STATES},
    operator::{Operator, Platform},
    random::Random,
    server::Server,
};
use crate::k8s::fake_api::FakeApi;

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

    /// Returns a random server. Prefers one that waits or works, because disturbances matter most there.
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
            .servers
            .iter()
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
