//! Changes networks, node states, policies and ConfigMaps at a constant rate, and records each
//! change in the history. After a failed write, it reads the object, so that the history stays
//! correct.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use serde_json::{Value, json};
use tokio::task::JoinSet;

use crate::history::{Fact, History};
use crate::model::{self, NETWORKS, NODES, node_name};
use crate::random::Random;
use crate::results::Results;
use crate::support::kinds::{CONFIG_MAP, NAD, NODE_STATE, POLICY};
use crate::support::user::User;

const PAUSE: Duration = Duration::from_millis(350);
const SUPPORTED: &str = "supported-nic-ids";
const CONTROL_SWITCHES: &str = "nri-control-switches";
/// The running changes. They stop when this is dropped.
pub(crate) struct ObjectChanges {
    stop: Arc<AtomicBool>,
    changes: Arc<AtomicUsize>,
    tasks: JoinSet<()>,
}

impl ObjectChanges {
    /// Starts about three changes per second.
    pub(crate) fn start(
        admin: &User,
        history: &Arc<History>,
        results: &Arc<Results>,
        mut random: Random,
    ) -> Self {
        let (stop, changes) = (Arc::default(), Arc::default());
        let mut tasks = JoinSet::new();
        let writer = Writer {
            admin: admin.clone(),
            history: Arc::clone(history),
            results: Arc::clone(results),
        };
        let (stopped, counted): (Arc<AtomicBool>, Arc<AtomicUsize>) =
            (Arc::clone(&stop), Arc::clone(&changes));
        tasks.spawn(async move {
            let mut order = facts();
            while !stopped.load(Ordering::Relaxed) {
                // Each object changes once per round, in random order, so that no object changes
                // faster than the comparison allows.
                random.shuffle(&mut order);
                for fact in &order {
                    if stopped.load(Ordering::Relaxed) {
                        return;
                    }
                    writer.change(*fact, &mut random).await;
                    counted.fetch_add(1, Ordering::Relaxed);
                    tokio::time::sleep(PAUSE).await;
                }
            }
        });
        Self {
            stop,
            changes,
            tasks,
        }
    }

    /// Returns the number of changes.
    pub(crate) fn changes(&self) -> usize {
        self.changes.load(Ordering::Relaxed)
    }

    /// Stops the changes.
    pub(crate) async fn stop(mut self) -> usize {
        self.stop.store(true, Ordering::Relaxed);
        while self.tasks.join_next().await.is_some() {}
        self.changes()
    }
}

/// Returns the facts that can change.
fn facts() -> Vec<Fact> {
    let networks = (0..NETWORKS).map(Fact::Network);
    let states = (0..NODES).map(Fact::State);
    let policy = (0..NODES).map(Fact::Policy);
    networks
        .chain(states)
        .chain(policy)
        .chain([Fact::NicIds, Fact::ControlSwitches])
        .collect()
}

/// Records the state before the first change.
pub(crate) async fn begin(admin: &User, history: &History) -> Result<()> {
    for fact in facts() {
        let requested = Instant::now();
        history.changed(fact, requested, read(admin, fact).await?);
    }
    for fact in [Fact::Defaulting, Fact::Validation, Fact::Injector] {
        history.changed(fact, Instant::now(), json!(true));
    }
    Ok(())
}

struct Writer {
    admin: User,
    history: Arc<History>,
    results: Arc<Results>,
}

impl Writer {
    async fn change(&self, fact: Fact, random: &mut Random) {
        let requested = Instant::now();
        self.history.changing(fact);
        let written = self.write(fact, random).await;
        let answered = Instant::now();
        if let Err(error) = written {
            self.results
                .failed(requested, answered, &format!("{fact:?}: {error:#}"));
        }
        let value = loop {
            match read(&self.admin, fact).await {
                Ok(value) => break value,
                Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
            }
        };
        self.history.changed(fact, requested, value);
    }

    async fn write(&self, fact: Fact, random: &mut Random) -> Result<()> {
        let admin = &self.admin;
        let is_there = self.history.latest(fact).is_object();
        match fact {
            Fact::Network(number) => {
                let name = format!("default/{}", model::network(number));
                let nad = model::nad(number, if random.below(2) == 0 { "one" } else { "two" });
                match (is_there, random.below(2)) {
                    (false, _) => admin.create(&nad).await.map(drop),
                    (true, 0) => admin.delete(NAD, &name).await,
                    (true, _) => admin.merge(NAD, &name, &nad).await.map(drop),
                }
            }
            Fact::State(number) => {
                let status = model::node_status(if random.below(2) == 0 { 16 } else { 64 });
                let name = node_name(number);
                admin
                    .merge_status(NODE_STATE, &name, &status)
                    .await
                    .map(drop)
            }
            Fact::Policy(number) if is_there => {
                admin.delete(POLICY, &format!("held-{number}")).await
            }
            Fact::Policy(number) => admin.create(&model::policy(number)).await.map(drop),
            Fact::NicIds => {
                let supported = (random.below(2) == 0).then_some("15b3 1017 1018");
                let data = json!({ "data": { "Nvidia_mlx5_ConnectX-5": supported } });
                admin.merge(CONFIG_MAP, SUPPORTED, &data).await.map(drop)
            }
            Fact::ControlSwitches => {
                let data = model::control_switches(random.below(2) == 0, random.below(2) == 0);
                let data = json!({ "data": data });
                admin
                    .merge(CONFIG_MAP, CONTROL_SWITCHES, &data)
                    .await
                    .map(drop)
            }
            Fact::Defaulting | Fact::Validation | Fact::Injector => Ok(()),
        }
    }
}

async fn read(admin: &User, fact: Fact) -> Result<Value> {
    let found = match fact {
        Fact::Network(number) => {
            let name = format!("default/{}", model::network(number));
            admin.get(NAD, &name).await?
        }
        Fact::State(number) => admin.get(NODE_STATE, &node_name(number)).await?,
        Fact::Policy(number) => admin.get(POLICY, &format!("held-{number}")).await?,
        Fact::NicIds => admin.get(CONFIG_MAP, SUPPORTED).await?,
        Fact::ControlSwitches => {
            let map = admin.must_get(CONFIG_MAP, CONTROL_SWITCHES).await?;
            Some(model::control_switches_text(&map))
        }
        Fact::Defaulting | Fact::Validation | Fact::Injector => None,
    };
    Ok(found.unwrap_or_default())
}
