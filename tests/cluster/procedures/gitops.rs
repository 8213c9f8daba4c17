//! The recipes of `docs/operate/gitops.md`, with the real Argo CD.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use super::argocd::{ArgoCd, first_sync, has_synced, health, install, is_idle};
use super::job_pod::JobPod;
use super::release::Release;
use crate::offline::docs::pages::commands;
use crate::support::account::Account;
use crate::support::helm::{Helm, RELEASE};
use crate::support::kinds::{
    APPLICATION, CONFIG, CONFIG_MAP, DEPLOYMENT, EVENT, NAMESPACES, NETWORK, NODE_STATE, POD,
    POLICY, POOL, text,
};
use crate::support::load::is_answered;
use crate::support::rights::has_right;
use crate::support::user::User;
use crate::support::world::{condition, custom};
use crate::support::{NAMESPACE, manifests};

const NODES: [&str; 2] = ["worker-0", "worker-1"];
const WORKER: &str = "node-role.kubernetes.io/worker";
/// A time after which the wait for a deleted policy has ended.
const AFTER_THE_WAIT: Duration = Duration::from_secs(7);

/// Returns a pool and a network in the first sync wave, and a policy in the second.
fn objects(name: &str, num_vfs: i64) -> [Value; 3] {
    let pool = json!({ "maxUnavailable": 1, "nodeSelector": { "matchLabels": { WORKER: "" } } });
    let network = json!({ "resourceName": "fast", "ipam": "{}" });
    let spec = json!({
        "resourceName": "fast", "nodeSelector": { WORKER: "" }, "numVfs": num_vfs,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    let mut policy = custom(POLICY, name, &spec);
    policy["metadata"]["annotations"] = json!({ "argocd.argoproj.io/sync-wave": "1" });
    [
        custom(POOL, "workers", &pool),
        custom(NETWORK, "net", &network),
        policy,
    ]
}

/// Checks that the spec of each node has this policy and number of VFs.
async fn have_specs(admin: &User, policy: &str, num_vfs: i64) -> Result<()> {
    for node in NODES {
        let nic = &admin.must_get(NODE_STATE, node).await?["spec"]["interfaces"][0];
        let has_spec = nic["numVfs"] == num_vfs && nic["vfGroups"][0]["policyName"] == policy;
        ensure!(has_spec, "{node} has {nic}");
    }
    Ok(())
}

async fn has_health(admin: &User, name: &str, expected: &str) -> Result<()> {
    let health = health(admin, name).await?;
    ensure!(health["status"] == expected, "{name} is {health}");
    Ok(())
}

/// Returns the uid and the generation of each node state.
async fn generations(admin: &User) -> Result<Vec<(String, i64)>> {
    let states = admin.list(NODE_STATE).await?;
    let generation = |state: &Value| {
        let generation = state["metadata"]["generation"].as_i64().unwrap_or_default();
        (text(state, "/metadata/uid").to_owned(), generation)
    };
    Ok(states.iter().map(generation).collect())
}

/// A cluster whose objects come from git.
struct GitCluster {
    // The fields are dropped in this order.
    argocd: ArgoCd,
    release: Release,
}

impl GitCluster {
    async fn start(mut release: Release) -> Result<Self> {
        install(release.admin()).await?;
        release.follow(&["e2e:argocd"]).await?;
        let argocd = ArgoCd::start(&release.cluster, &release.shell).await?;
        Ok(Self { argocd, release })
    }

    /// Applies the policy `fast` by the Application of the page, and gives each node a pod with a
    /// VF.
    async fn configure(&mut self) -> Result<()> {
        // The garbage collector finds later CRDs only after 30 seconds.
        self.release.cluster.start_controller_manager()?;
        self.argocd.write(&objects("fast", 4))?;
        self.argocd.commit().await?;
        self.argocd
            .create_application("test:argocd-objects")
            .await?;
        self.until_ready("fast", 4).await?;
        for node in NODES {
            let resources = json!({ "limits": { "openshift.io/fast": "1" } });
            let container = json!({ "name": "c", "image": "c", "resources": resources });
            let pod = json!({
                "apiVersion": "v1", "kind": "Pod",
                "metadata": { "name": node, "namespace": "default" },
                "spec": { "nodeName": node, "terminationGracePeriodSeconds": 0, "containers": [container] },
            });
            self.release.admin().create(&pod).await?;
        }
        Ok(())
    }

    /// Commits the objects with this policy, and waits until Argo CD has applied them. Returns the
    /// revision.
    async fn push(&mut self, policy: &str, num_vfs: i64) -> Result<String> {
        self.argocd.write(&objects(policy, num_vfs))?;
        let revision = self.argocd.commit().await?;
        let is_synced = async |admin: &User| has_synced(admin, "sriov", &revision).await;
        self.release.until("the sync", is_synced).await?;
        Ok(revision)
    }

    async fn until_ready(&mut self, policy: &str, num_vfs: i64) -> Result<()> {
        self.release
            .until("a healthy policy", async |admin| {
                have_specs(admin, policy, num_vfs).await?;
                let ready = condition(&admin.must_get(POLICY, policy).await?, "Ready")?;
                ensure!(ready["status"] == "True", "{ready}");
                has_health(admin, policy, "Healthy").await
            })
            .await?;
        let reported = self.release.daemons.reported();
        ensure!(reported == [num_vfs; 2], "the nodes have {reported:?}");
        Ok(())
    }

    async fn has_drained_no_node(&self) -> Result<()> {
        let admin = self.release.admin();
        for node in NODES {
            admin.must_get(POD, &format!("default/{node}")).await?;
        }
        let events = admin.list(EVENT).await?;
        let drain = events.iter().find(|it| it["reason"] == "DrainStarted");
        ensure!(drain.is_none(), "{drain:?}");
        Ok(())
    }

    /// Plans a rename and a deletion with the account of the page.
    async fn plan_pull_requests(&mut self) -> Result<()> {
        self.release.follow(&["test:create-ci-account"]).await?;
        has_right(self.release.admin(), "sriov-ci", "list", POLICY).await?;
        let account = Account::new(&self.release.cluster, "sriov-ci");
        let script = format!(
            "export KUBECONFIG={}\ncd {}\n{{ {}}} >~/plan",
            account.write_kubeconfig().await?.display(),
            self.argocd.repository().display(),
            commands("test:plan-pull-request")?
        );
        let renamed = objects("faster", 4);
        // The pods keep their VFs until the network goes too, and the drains follow.
        for (files, drains, says) in [
            (&renamed[..], " 0 drain", ""),
            (&renamed[..2], " 2 drain", "the change waits until you"),
            (&renamed[..1], " 2 drain", "because the files have none"),
        ] {
            self.argocd.write(files)?;
            self.release.run(&script).await?;
            let plan = std::fs::read_to_string(self.release.shell.home().join("plan"))?;
            let pruned = plan.lines().nth(1).unwrap_or_default();
            ensure!(pruned.ends_with(" fast") && plan.contains(drains), "{plan}");
            ensure!(plan.contains(says), "{plan}");
        }
        Ok(())
    }

    /// Renames the policy ten times, and twice without the garbage collector.
    async fn rename(&mut self) -> Result<()> {
        let mut expected = generations(self.release.admin()).await?;
        let mut old = "fast".to_owned();
        for round in 1..=10 {
            let name = format!("fast-{}", round % 10);
            let has_no_collector = round % 5 == 0;
            if has_no_collector {
                self.release.cluster.signal_controller_manager("STOP")?;
            }
            let admin = self.release.admin().clone();
            let before = admin.must_get(APPLICATION, "argocd/sriov").await?;
            let revision = self.push(&name, 4).await?;
            let operation = first_sync(&admin, &before, &revision).await?;
            ensure!(
                operation["retryCount"].is_null(),
                "rename {round} needed a retry: {}",
                self.argocd.failed_syncs()?
            );
            let applied = Instant::now();
            self.release
                .until("the new name", async |admin| {
                    have_specs(admin, &name, 4).await?;
                    let has_waited = applied.elapsed() > AFTER_THE_WAIT;
                    ensure!(has_waited || !has_no_collector, "the wait has not ended");
                    Ok(())
                })
                .await?;
            if has_no_collector {
                let old = self.release.admin().must_get(POLICY, &old).await?;
                ensure!(old["metadata"]["finalizers"] == json!(["foregroundDeletion"]));
                self.release.cluster.signal_controller_manager("CONT")?;
            }
            let is_idle = async |admin: &User| is_idle(admin, &revision).await;
            self.release.until("an idle Argo CD", is_idle).await?;
            // A second write would be a spec without the VFs.
            for (_, generation) in &mut expected {
                *generation += 1;
            }
            let found = generations(self.release.admin()).await?;
            ensure!(found == expected, "rename {round}: {found:?}");
            old = name;
        }
        self.until_ready(&old, 4).await?;
        self.has_drained_no_node().await
    }

    /// Reverts one change during a pause, and resumes the rollout of the next one.
    async fn pause_and_resume(&mut self, policy: &str) -> Result<()> {
        let before = generations(self.release.admin()).await?;
        let is_suspended = async |admin: &User| has_health(admin, policy, "Suspended").await;
        self.release.run("kubectl sriov rollout pause").await?;
        self.push(policy, 6).await?;
        self.release.until("the pause", is_suspended).await?;
        self.push(policy, 4).await?;
        self.until_ready(policy, 4).await?;
        self.push(policy, 8).await?;
        self.release.until("the pause", is_suspended).await?;
        ensure!(generations(self.release.admin()).await? == before);
        self.has_drained_no_node().await?;
        self.release.run("kubectl sriov rollout resume").await?;
        self.until_ready(policy, 8).await
    }

    /// Reverts a change while it makes the pool of the earlier sync wave `Degraded`.
    async fn revert(&mut self, policy: &str) -> Result<()> {
        self.release.daemons.fail_with(64);
        self.push(policy, 64).await?;
        self.release
            .until("the failure", async |admin| {
                let degraded = condition(&admin.must_get(POOL, "workers").await?, "Degraded")?;
                ensure!(degraded["status"] == "True", "{degraded}");
                has_health(admin, policy, "Degraded").await
            })
            .await?;
        self.push(policy, 8).await?;
        self.until_ready(policy, 8).await
    }

    async fn install_operator(&mut self, revision: &str) -> Result<()> {
        self.argocd
            .create_application("test:argocd-operator")
            .await?;
        self.release
            .until("the installation", async |admin| {
                has_synced(admin, "sriov-operator", revision).await?;
                let ready = condition(&admin.must_get(CONFIG, "default").await?, "Ready")?;
                ensure!(ready["status"] == "True", "{ready}");
                Ok(())
            })
            .await
    }

    /// Deletes the Application of the chart, and runs the command of its hook.
    async fn uninstall_operator(&mut self) -> Result<()> {
        const NAME: &str = "argocd/sriov-operator";
        let hook = format!("{RELEASE}-pre-delete-hook");
        self.release.admin().delete(APPLICATION, NAME).await?;
        let pod = JobPod::of(&mut self.release, &hook).await?;
        pod.complete(&mut self.release).await?;
        self.release
            .until("the uninstallation", async |admin| {
                for (kind, name) in [(DEPLOYMENT, RELEASE), (APPLICATION, NAME)] {
                    ensure!(admin.get(kind, name).await?.is_none(), "{name} exists");
                }
                Ok(())
            })
            .await
    }
}

#[tokio::test]
#[ignore = "needs Argo CD: make test-argocd"]
async fn commits_take_no_vf_and_a_revert_arrives() -> Result<()> {
    let mut cluster = GitCluster::start(Release::installed(Helm::Four).await?).await?;
    cluster.configure().await?;
    cluster.plan_pull_requests().await?;
    cluster.rename().await?;
    cluster.pause_and_resume("fast-0").await?;
    cluster.revert("fast-0").await
}

#[tokio::test]
#[ignore = "needs Argo CD: make long"]
async fn a_new_application_of_the_chart_changes_no_spec() -> Result<()> {
    reinstall("annotation").await
}

#[tokio::test]
#[ignore = "needs Argo CD: make long"]
async fn an_application_that_is_tracked_by_a_label_is_uninstalled_too() -> Result<()> {
    reinstall("label").await
}

async fn reinstall(tracking: &str) -> Result<()> {
    let mut cluster = GitCluster::start(Release::missing(Helm::Three).await?).await?;
    let data = json!({ "data": { "application.resourceTrackingMethod": tracking } });
    let admin = cluster.release.admin();
    admin.merge(CONFIG_MAP, "argocd/argocd-cm", &data).await?;
    let deploy = cluster.argocd.repository().join("deploy");
    let chart = manifests::root().join("deploy/chart");
    let (deploy, chart) = (deploy.display(), chart.display());
    let copy = format!("mkdir '{deploy}' && cp -RL '{chart}' '{deploy}'");
    cluster.release.run(&copy).await?;
    let revision = cluster.argocd.commit().await?;
    cluster.install_operator(&revision).await?;
    is_answered(cluster.release.admin()).await?;
    cluster.configure().await?;
    let admin = &cluster.release.admin().clone();
    let before = generations(admin).await?;
    let deployment = admin.must_get(DEPLOYMENT, RELEASE).await?;
    let id = &deployment["metadata"]["annotations"]["argocd.argoproj.io/tracking-id"];
    ensure!(id.is_string() == (tracking == "annotation"), "{id}");

    cluster.uninstall_operator().await?;
    let namespace = admin.must_get(NAMESPACES, NAMESPACE).await?;
    ensure!(namespace["status"]["phase"] == "Active", "{namespace}");
    let objects = admin.must_get(APPLICATION, "argocd/sriov").await?;
    let revision = objects["status"]["sync"]["revision"].as_str();
    cluster
        .install_operator(revision.context("no revision")?)
        .await?;
    cluster.release.run("kubectl sriov status --wait").await?;
    cluster.until_ready("fast", 4).await?;
    ensure!(generations(admin).await? == before);
    cluster.has_drained_no_node().await
}
