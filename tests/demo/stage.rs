//! Starts a cluster and an operator for the demo, or uses the cluster that `KUBECONFIG_DEMO` names.
//! In that case, it deletes the objects of the demo at the end.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::endpoints::Endpoints;
use crate::kubelet::Kubelet;
use crate::support::cluster::{self, Cluster};
use crate::support::config_daemons::set_ready;
use crate::support::kinds::{CONFIG, DAEMON_SET, Kind, NAMESPACES, NODE, text};
use crate::support::operator::Operator;
use crate::support::proxy::{PROBED_OFTEN, ServiceProxy};
use crate::support::ready_pods::{DaemonSetPods, finish_rollout};
use crate::support::user::User;
use crate::support::wait::{PATIENCE, eventually};
use crate::support::{NAMESPACE, manifests, world};

/// The cluster and the operator of the demo.
pub(crate) struct Stage {
    // Fields are dropped in this order.
    pub(crate) operator: Operator,
    _proxy: ServiceProxy,
    _endpoints: Option<Endpoints>,
    _pods: Option<DaemonSetPods>,
    pub(crate) kubelet: Option<Kubelet>,
    pub(crate) admin: User,
    /// The objects that existed before the operator ran.
    pub(crate) found: BTreeMap<String, String>,
    /// Objects to delete at the end, in the order of their creation. None if the cluster ends with
    /// the demo.
    created: Vec<Value>,
    pub(crate) kubeconfig: PathBuf,
    pub(crate) cluster: Option<Cluster>,
    pub(crate) directory: TempDir,
}

impl Stage {
    /// Starts the control plane. The operator does not run yet.
    pub(crate) async fn prepare() -> Result<Self> {
        let directory = tempfile::Builder::new()
            .prefix("sriov-operator-demo-")
            .tempdir()?;
        match std::env::var_os("KUBECONFIG_DEMO").filter(|path| !path.is_empty()) {
            Some(kubeconfig) => Self::given(directory, kubeconfig.into()).await,
            None => Self::booted(directory).await,
        }
    }

    async fn booted(directory: TempDir) -> Result<Self> {
        let cluster = Cluster::boot()
            .await
            .context("failed to boot a control plane")?;
        let admin = cluster.admin().clone();
        manifests::install(&admin).await?;
        create_add_ons(&admin).await?;
        let found = world::inventory(&admin).await?;
        let operator = cluster.operator(1).await?;
        Ok(Self {
            _proxy: proxy(&admin, &operator),
            _endpoints: None,
            _pods: Some(DaemonSetPods::start(&admin)),
            kubelet: Some(Kubelet::start(&cluster).await?),
            operator,
            admin,
            found,
            created: Vec::new(),
            kubeconfig: cluster.admin_kubeconfig(),
            cluster: Some(cluster),
            directory,
        })
    }

    async fn given(directory: TempDir, kubeconfig: PathBuf) -> Result<Self> {
        let text = std::fs::read_to_string(&kubeconfig)
            .with_context(|| format!("KUBECONFIG_DEMO={}", kubeconfig.display()))?;
        let admin = User::new(cluster::client(&text).await?);
        if admin.get(NAMESPACES, NAMESPACE).await?.is_some() {
            bail!(
                "KUBECONFIG_DEMO={}: this cluster has a namespace {NAMESPACE} already, and the demo would delete it",
                kubeconfig.display()
            );
        }
        let mut objects = manifests::shipped()?;
        let mut created = Vec::new();
        for object in objects.iter().chain(&seeds()?) {
            if !exists(&admin, object).await? {
                created.push(object.clone());
            }
        }
        objects.retain(|object| created.contains(object));
        let prepared = async {
            manifests::apply(&admin, &objects).await?;
            let address = Ipv4Addr::LOCALHOST;
            let operator = Operator::new(&admin, &text, directory.path(), address).await?;
            Ok((operator, world::inventory(&admin).await?))
        };
        let (operator, found) = match prepared.await {
            Ok(ready) => ready,
            Err(error) => {
                clear(&admin, &created).await?;
                return Err(error);
            }
        };
        let endpoints = Endpoints::publish(admin.clone(), operator.webhook().port());
        Ok(Self {
            _proxy: proxy(&admin, &operator),
            _endpoints: Some(endpoints),
            _pods: None,
            kubelet: None,
            operator,
            admin,
            found,
            created,
            kubeconfig,
            cluster: None,
            directory,
        })
    }

    /// Describes the cluster in one line.
    pub(crate) fn describe(&self) -> String {
        self.cluster.as_ref().map_or_else(
            || format!("the cluster of {}", self.kubeconfig.display()),
            Cluster::describe,
        )
    }

    /// Creates the objects that the demo needs, unless they exist.
    pub(crate) async fn seed(&mut self) -> Result<()> {
        let mut missing = Vec::new();
        for object in seeds()? {
            if !exists(&self.admin, &object).await? {
                missing.push(object);
            }
        }
        world::load(&self.admin, &missing).await?;
        self.found = world::inventory(&self.admin).await?;
        Ok(())
    }

    /// Starts the operator. A cluster of the demo also gets the objects that kubelets and
    /// controllers would write, because `status` would report their absence.
    pub(crate) async fn start_operator(&mut self) -> Result<()> {
        self.operator.set_exporter_images();
        self.operator.start()?;
        self.operator.ready().await?;
        let Some(kubelet) = &self.kubelet else {
            return Ok(());
        };
        for node in self.admin.list(NODE).await? {
            let name = text(&node, "/metadata/name");
            self.admin
                .merge_status(NODE, name, &kubelet.node_status())
                .await?;
            set_ready(&self.admin, name, true).await?;
        }
        let mut deployment = self.operator.deployment();
        deployment["spec"]["template"]["spec"]["nodeSelector"] =
            json!({ "node-role.kubernetes.io/control-plane": "" });
        let deployment = self.admin.create(&deployment).await?;
        finish_rollout(&self.admin, &deployment).await
    }

    /// Stops the operator, and deletes the objects of the demo in a cluster that continues to run.
    pub(crate) async fn clear(mut self) -> Result<()> {
        if self.cluster.is_none() {
            // The operator must still run, because it removes the finalizer.
            let admin = self.admin.clone();
            admin.delete(CONFIG, "default").await?;
            let deleted = eventually(
                PATIENCE,
                "the SriovOperatorConfig to be deleted",
                async || match admin.get(CONFIG, "default").await? {
                    Some(_) => bail!("it exists"),
                    None => Ok(()),
                },
            )
            .await;
            self.operator.kill();
            clear(&admin, &self.created).await?;
            deleted?;
        }
        Ok(())
    }
}

/// Returns the first objects of the tests. Their network gets another name, because the steps of
/// the README create the network `fast`. Each node gets links and a second port, because `generate`
/// warns about the only port with a link.
fn seeds() -> Result<Vec<Value>> {
    let mut seeds = world::seeds()?;
    for seed in &mut seeds {
        if seed["kind"] == "NetworkAttachmentDefinition" {
            seed["metadata"]["name"] = "demo".into();
        }
        if let Some(Value::Array(nics)) = seed.pointer_mut("/status/interfaces") {
            let mut port = nics.first().context("a node has no NIC")?.clone();
            json_patch::merge(
                &mut port,
                &json!({ "name": "ens1f1", "pciAddress": "0000:18:00.1" }),
            );
            nics.insert(1, port);
            for nic in nics {
                json_patch::merge(
                    nic,
                    &json!({ "linkAdminState": "up", "linkSpeed": "25000 Mb/s" }),
                );
            }
        }
    }
    Ok(seeds)
}

async fn create_add_ons(admin: &User) -> Result<()> {
    for object in manifests::read_yaml(&manifests::root().join("tests/demo/add-ons.yaml"))? {
        admin.create(&object).await?;
    }
    let ready = json!({ "desiredNumberScheduled": 2, "numberReady": 2 });
    admin
        .merge_status(DAEMON_SET, "kube-system/multus", &ready)
        .await
        .map(drop)
}

fn proxy(admin: &User, operator: &Operator) -> ServiceProxy {
    let proxy = ServiceProxy::start(admin.client(), PROBED_OFTEN);
    proxy.add(operator.pod());
    proxy
}

/// Deletes the objects in the reverse order of their creation.
async fn clear(admin: &User, created: &[Value]) -> Result<()> {
    for object in created.iter().rev() {
        admin.delete(Kind::of(object)?, &name_of(object)).await?;
    }
    Ok(())
}

async fn exists(admin: &User, object: &Value) -> Result<bool> {
    let found = admin.get(Kind::of(object)?, &name_of(object)).await?;
    Ok(found.is_some())
}

fn name_of(object: &Value) -> String {
    let name = text(object, "/metadata/name");
    match object["metadata"]["namespace"].as_str() {
        Some(namespace) => format!("{namespace}/{name}"),
        None => name.to_owned(),
    }
}
