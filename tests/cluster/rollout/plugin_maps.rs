//! A cluster that outgrows the ConfigMap of the device plugin.

use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{Rollout, policy};
use crate::support::{
    NAMESPACE,
    account::Account,
    cli,
    config_daemons::{COMPLETE, CURRENT, annotation},
    kinds::{CONFIG, CONFIG_MAP, DAEMON_SET, NODE, NODE_STATE, POLICY, ROLE, text},
    rights::wait_until_denied,
    scene::PATIENCE,
    wait::eventually,
    world::condition,
};

const FIRST: &str = "device-plugin-config";
const SECOND: &str = "device-plugin-config-1";
const PLUGIN: &str = "sriov-device-plugin";

/// Returns a policy that gives the node `w-1` a longer key.
fn longer_policy(num_vfs: i64) -> Value {
    let mut names = vec!["ens1f0".to_owned()];
    names.extend((0..20).map(|number| format!("other{number}")));
    let mut longer = policy(num_vfs);
    longer["metadata"]["name"] = "longer".into();
    longer["spec"]["priority"] = 5.into();
    longer["spec"]["nodeSelector"] = json!({ "size": "large" });
    longer["spec"]["nicSelector"]["pfNames"] = names.into();
    longer
}

impl Rollout {
    /// Starts two nodes. The key of `w-0` fills the ConfigMap with spaces, like many nodes would.
    async fn with_full_map(arguments: &[&str]) -> Result<Self> {
        let mut rollout = Self::with_nodes(2, arguments).await?;
        rollout.until_ready().await?;
        let label = json!({ "metadata": { "labels": { "size": "large" } } });
        rollout.admin.merge(NODE, "w-1", &label).await?;
        rollout.pad_first_key(1_000_000).await?;
        Ok(rollout)
    }

    async fn pad_first_key(&self, spaces: usize) -> Result<()> {
        let first = self.admin.must_get(CONFIG_MAP, FIRST).await?;
        let padded = text(&first, "/data/w-0").trim().to_owned() + &" ".repeat(spaces);
        let patch = json!({ "data": { "w-0": padded } });
        self.admin.merge(CONFIG_MAP, FIRST, &patch).await.map(drop)
    }

    async fn output_of(&self, arguments: &[&str]) -> Result<String> {
        let outcome = cli::run(&self.scene.cluster.admin_kubeconfig(), arguments).await?;
        ensure!(!outcome.out.is_empty(), "{arguments:?}: {outcome:?}");
        Ok(outcome.out)
    }

    /// Creates an object. Returns the plan from before the operator sees it.
    async fn plan_and_create(&mut self, object: &Value) -> Result<String> {
        self.scene.operator.kill();
        self.admin.create(object).await?;
        let plan = self.output_of(&["plan", "-o", "json"]).await?;
        self.scene.operator.start()?;
        Ok(plan)
    }

    /// Requests a drain like a config daemon, and ends it.
    async fn drain_second_node(&self) -> Result<()> {
        let admin = &self.admin;
        for (request, answer) in [("Drain_Required", COMPLETE), ("Idle", "Idle")] {
            for (kind, key) in [(NODE, "state"), (NODE_STATE, "desired-state")] {
                let annotations = json!({ format!("sriovnetwork.openshift.io/{key}"): request });
                let patch = json!({ "metadata": { "annotations": annotations } });
                admin.merge(kind, "w-1", &patch).await?;
            }
            eventually(PATIENCE * 2, answer, async || {
                let state = admin.must_get(NODE_STATE, "w-1").await?;
                ensure!(annotation(&state, CURRENT) == answer, "{state}");
                Ok(())
            })
            .await?;
        }
        Ok(())
    }

    async fn until_degraded(&mut self, reason: &str) -> Result<()> {
        self.run_until(reason, async |rollout| {
            let state = rollout.admin.must_get(NODE_STATE, "w-1").await?;
            Ok(condition(&state, "Degraded").is_ok_and(|it| it["reason"] == reason))
        })
        .await
    }
}

#[tokio::test]
async fn a_cluster_grows_into_further_config_maps() -> Result<()> {
    let mut rollout = Rollout::with_full_map(&[]).await?;
    let admin = &rollout.admin.clone();
    let first = admin.must_get(CONFIG_MAP, FIRST).await?;
    let drains = rollout.drains().await?;
    let earlier = rollout.scene.cluster.calls()?;
    ensure!(earlier.iter().all(|call| !call.uri.contains(SECOND)));

    let plan = rollout.plan_and_create(&longer_policy(4)).await?;
    ensure!(plan.contains("each device plugin restarts once"), "{plan}");
    rollout
        .run_until("the node must get the policy", async |_| {
            let state = admin.must_get(NODE_STATE, "w-1").await?;
            Ok(state["spec"].to_string().contains("longer"))
        })
        .await?;
    rollout.until_ready().await?;
    let second = admin.must_get(CONFIG_MAP, SECOND).await?;
    ensure!(text(&second, "/data/w-1").contains("other19"), "{second}");
    ensure!(admin.must_get(CONFIG_MAP, FIRST).await?["data"] == first["data"]);
    let plugin = admin.must_get(DAEMON_SET, PLUGIN).await?;
    ensure!(plugin["spec"].to_string().contains(SECOND), "{plugin}");
    let version = |object: &Value| text(object, "/metadata/resourceVersion").parse::<u64>();
    ensure!(
        version(&plugin)? < version(&second)?,
        "the volume must come first"
    );
    ensure!(rollout.drains().await? == drains);

    // Neither a command nor a new leader takes the old key for the current one.
    let plan: Value = serde_json::from_str(&rollout.output_of(&["plan", "-o", "json"]).await?)?;
    ensure!(plan["nodes"] == json!([]), "{plan}");
    admin.create(&rollout.scene.operator.deployment()).await?;
    let diff = rollout.output_of(&["diff", "-o", "json"]).await?;
    ensure!(!diff.contains(FIRST), "{diff:.3000}");
    rollout.scene.operator.kill();
    admin.delete(CONFIG_MAP, FIRST).await?;
    rollout.scene.operator.start()?;
    eventually(PATIENCE, "the first ConfigMap", async || {
        let restored = admin.must_get(CONFIG_MAP, FIRST).await?;
        restored["data"].get("w-0").context("no key").map(drop)
    })
    .await?;
    rollout.scene.settled_writes().await?;
    ensure!(admin.must_get(CONFIG_MAP, SECOND).await? == second);
    ensure!(admin.must_get(DAEMON_SET, PLUGIN).await? == plugin);

    admin.delete(CONFIG, "default").await?;
    rollout.scene.is_deleted(CONFIG_MAP, SECOND).await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test]
async fn a_node_without_room_is_degraded_and_gets_its_drains() -> Result<()> {
    let template = include_str!("../../../templates/device-plugin/040-daemonset.yaml").replace(
        "configMap:\n            name: device-plugin-config",
        "projected:\n            sources: [configMap: {name: device-plugin-config}]",
    );
    let copies = tempfile::tempdir()?;
    let directory = copies.path().join("device-plugin");
    std::fs::create_dir(&directory)?;
    std::fs::write(directory.join("040-daemonset.yaml"), template)?;
    let argument = format!("--templates-dir={}", copies.path().display());
    let mut rollout = Rollout::with_full_map(&[&argument]).await?;
    let admin = &rollout.admin.clone();

    let cause = "the copied template of the device plugin";
    let plan = rollout.plan_and_create(&longer_policy(6)).await?;
    ensure!(plan.contains(cause), "{plan}");
    rollout.until_degraded("DevicePluginConfigFull").await?;
    ensure!(rollout.specs().await? == [4, 4]);
    eventually(PATIENCE, "a degraded policy", async || {
        let policy = admin.must_get(POLICY, "longer").await?;
        ensure!(
            condition(&policy, "Degraded")?["status"] == "True",
            "{policy}"
        );
        Ok(())
    })
    .await?;
    for command in [
        &["status", "-o=json"][..],
        &["explain", "node/w-1", "-o=json"],
    ] {
        let output = rollout.output_of(command).await?;
        ensure!(output.contains(cause), "{output}");
    }

    rollout.drain_second_node().await?;

    rollout.pad_first_key(0).await?;
    rollout.until(&[4, 6]).await?;
    rollout.until_degraded("NotDegraded").await?;
    rollout.scene.was_allowed_everything()
}

#[tokio::test]
async fn a_role_without_the_further_config_maps_stops_no_drain_and_no_cleanup() -> Result<()> {
    const OPERATOR: &str = "sriov-network-operator";
    let mut rollout = Rollout::with_full_map(&[]).await?;
    let admin = &rollout.admin.clone();
    let mut role = admin.must_get(ROLE, OPERATOR).await?;
    let rules = role["rules"].as_array_mut().context("no rules")?;
    rules.retain(|rule| rule["resourceNames"][0] != SECOND);
    // The Job of the cleanup has this permission beside those of the operator.
    rules.push(json!({ "apiGroups": ["sriovnetwork.openshift.io"], "resources": ["*"], "verbs": ["delete"] }));
    admin.replace(&role).await?;
    let request =
        json!({ "namespace": NAMESPACE, "verb": "get", "resource": "configmaps", "name": SECOND });
    wait_until_denied(admin, &request).await?;

    admin.create(&longer_policy(6)).await?;
    eventually(PATIENCE * 2, "the cause", async || {
        let degraded = condition(&admin.must_get(CONFIG, "default").await?, "Degraded")?;
        ensure!(text(&degraded, "/message").contains(SECOND), "{degraded}");
        Ok(())
    })
    .await?;
    rollout.drain_second_node().await?;

    rollout.scene.operator.kill();
    let account = Account::new(&rollout.scene.cluster, OPERATOR);
    let outcome = cli::run(
        &account.write_kubeconfig().await?,
        &["cleanup", "--timeout=20s"],
    )
    .await?;
    ensure!(!format!("{outcome:?}").contains(SECOND), "{outcome:?}");
    rollout.scene.is_deleted(CONFIG, "default").await
}
