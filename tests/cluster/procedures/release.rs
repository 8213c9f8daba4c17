//! A cluster in which the operator runs as the Deployment of a Helm release says.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::Value;

use crate::offline::docs::pages::commands;
use crate::support::cluster::Cluster;
use crate::support::config_daemons::{ConfigDaemons, set_ready};
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{CONFIG_MAP, DAEMON_SET, DEPLOYMENT, Kind, NODE, NODE_STATE, text};
use crate::support::load::is_answered;
use crate::support::operator::{Operator, binary};
use crate::support::proxy::{PROBED_OFTEN, ServiceProxy};
use crate::support::ready_pods::{DaemonSetPods, finish_rollout};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::wait::{PATIENCE, Wait, eventually};
use crate::support::workload::Workload;
use crate::support::world;

const TURN: Duration = Duration::from_millis(500);
/// Replaces the replicas.
pub(super) const RESTART: &str = "kubectl -n sriov-network-operator rollout restart deployment
kubectl -n sriov-network-operator rollout status deployment/sriov-network-operator
";
/// The DaemonSets of dedicated serving.
const SERVERS: [&str; 2] = ["operator-webhook", "network-resources-injector"];

/// A cluster with two nodes. One process stands for all replicas of the Deployment.
pub(super) struct Release {
    // The fields are dropped in this order.
    replica: Option<Operator>,
    /// One pod for each of [`SERVERS`], with the uid of its DaemonSet.
    servers: [Option<(Value, Workload)>; 2],
    proxy: ServiceProxy,
    _pods: DaemonSetPods,
    pub(super) cluster: Cluster,
    pub(super) shell: Shell,
    pub(super) daemons: ConfigDaemons,
    /// False if the Services lead to no new replica, as behind a firewall.
    pub(super) is_reachable: bool,
    /// The number of replicas that have started, which gives each one its address.
    started: u8,
}

impl Release {
    /// Returns a cluster with nodes, Multus and one definition, but nothing of the operator.
    pub(super) async fn missing(helm: Helm) -> Result<Self> {
        let cluster = Cluster::boot().await?;
        let admin = cluster.admin();
        let mut seeds = world::seeds()?;
        seeds.retain(|seed| Kind::of(seed).is_ok_and(|it| it != NODE_STATE && it != CONFIG_MAP));
        world::load(admin, &seeds).await?;
        for node in admin.list(NODE).await? {
            set_ready(admin, text(&node, "/metadata/name"), true).await?;
        }
        Ok(Self {
            replica: None,
            servers: [None, None],
            proxy: ServiceProxy::start(admin.client(), PROBED_OFTEN),
            _pods: DaemonSetPods::start(admin),
            shell: Shell::new(&cluster, helm)?,
            daemons: ConfigDaemons::default(),
            is_reachable: true,
            started: 0,
            cluster,
        })
    }

    /// Installs the chart as its page says, and waits until the API server calls the webhooks.
    pub(super) async fn installed(helm: Helm) -> Result<Self> {
        let mut release = Self::missing(helm).await?;
        release
            .follow(&["e2e:create-namespace", "e2e:install", "e2e:wait"])
            .await?;
        release.run("kubectl sriov status --wait").await?;
        is_answered(release.admin()).await?;
        Ok(release)
    }

    pub(super) fn admin(&self) -> &User {
        self.cluster.admin()
    }

    /// Runs the blocks of the pages with these marks in one shell.
    pub(super) async fn follow(&mut self, marks: &[&str]) -> Result<()> {
        let blocks = marks.iter().map(|mark| commands(mark));
        self.run(&blocks.collect::<Result<String>>()?).await
    }

    /// Runs a script, while the replicas follow the Deployment and the nodes follow their specs.
    pub(super) async fn run(&mut self, script: &str) -> Result<()> {
        let has_ended = Cell::new(false);
        let shell = self.shell.clone();
        let user = async {
            let result = shell.run(script).await;
            has_ended.set(true);
            result
        };
        let cluster = async {
            // The last turn begins after the last command.
            let mut is_last = false;
            while !is_last {
                is_last = has_ended.get();
                self.turn().await?;
                tokio::time::sleep(TURN).await;
            }
            Ok(())
        };
        tokio::try_join!(user, cluster).map(drop)
    }

    /// Runs a script like [`Self::run`], and returns its standard output.
    pub(super) async fn output(&mut self, script: &str) -> Result<String> {
        self.run(&format!("{{ {script}; }} >output")).await?;
        Ok(std::fs::read_to_string(self.shell.home().join("output"))?)
    }

    /// Repeats `attempt` until it succeeds, while the replicas and the nodes work as in
    /// [`Self::run`].
    pub(super) async fn until<T>(
        &mut self,
        what: &str,
        attempt: impl AsyncFn(&User) -> Result<T>,
    ) -> Result<T> {
        let mut wait = Wait::new(PATIENCE * 2, what);
        loop {
            self.turn().await?;
            match attempt(self.admin()).await {
                Ok(value) => return Ok(value),
                Err(error) => wait.sees(&format!("{error:#}"))?,
            }
            tokio::time::sleep(TURN / 2).await;
        }
    }

    async fn turn(&mut self) -> Result<()> {
        match self.admin().get(DEPLOYMENT, RELEASE).await? {
            Some(deployment) if deployment["metadata"]["deletionTimestamp"].is_null() => {
                let generation = &deployment["metadata"]["generation"];
                if deployment["status"]["observedGeneration"] != *generation {
                    self.roll_out(&deployment).await?;
                }
            }
            _ => self.replace_replica(None).await?,
        }
        self.follow_servers().await?;
        // Only the operator deploys the config daemons.
        if self.started > 0 {
            self.daemons.turn(self.cluster.admin()).await?;
        }
        Ok(())
    }

    /// Runs a webhook server while its DaemonSet exists.
    async fn follow_servers(&mut self) -> Result<()> {
        for ((name, server), number) in SERVERS.into_iter().zip(&mut self.servers).zip(200..) {
            let live = self.cluster.admin().get(DAEMON_SET, name).await?;
            let uid = live.as_ref().map(|live| &live["metadata"]["uid"]);
            if let Some((_, old)) = server.take_if(|(known, _)| Some(&*known) != uid) {
                self.proxy.remove(old.pod().ip);
            }
            if let (None, Some(live)) = (&server, &live) {
                let pod = self.cluster.pod_of(live, number).await?;
                self.proxy.add(pod.pod());
                *server = Some((live["metadata"]["uid"].clone(), pod));
            }
        }
        Ok(())
    }

    /// Stops the old replica after the new one is ready, as a rolling update does.
    async fn roll_out(&mut self, deployment: &Value) -> Result<()> {
        let mut next = None;
        if deployment["spec"]["replicas"] != 0 {
            next = Some(self.start_replica(deployment).await?);
        }
        self.replace_replica(next).await?;
        finish_rollout(self.admin(), deployment).await
    }

    async fn replace_replica(&mut self, next: Option<Operator>) -> Result<()> {
        if let Some(mut old) = std::mem::replace(&mut self.replica, next) {
            self.proxy.remove(old.pod().ip);
            old.stop().await?;
        }
        Ok(())
    }

    async fn start_replica(&mut self, deployment: &Value) -> Result<Operator> {
        self.started += 1;
        let mut replica = self.cluster.operator(self.started).await?;
        replica.set_environment_of(deployment)?;
        replica.argument("--rotation-settle-time=3s");
        // With `PREVIOUS_OPERATOR`, the first rollout is an upgrade.
        if self.started == 1 {
            replica.start()?;
        } else {
            replica.start_program(&binary()?)?;
        }
        replica.ready().await?;
        if self.is_reachable {
            self.proxy.add(replica.pod());
            eventually(PATIENCE, "the proxy to know the replica", async || {
                ensure!(self.proxy.is_ready(replica.pod().ip), "it is not ready");
                Ok(())
            })
            .await?;
        }
        Ok(replica)
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        if let Some(replica) = &self.replica {
            eprintln!("the end of the operator's log:\n{}", replica.log(60));
        }
    }
}
