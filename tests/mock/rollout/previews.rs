//! `plan`, `check`, `diff` and the controller get the same input, and must agree for each node.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};

use crate::steps::rollout::{PAUSED, Rollout, WORKER, policy};
use crate::support::kinds::{CONFIG_MAP, NODE, NODE_STATE, POLICY, POOL, text};
use crate::support::world::{self, custom};
use crate::support::{NAMESPACE, cli};

const MAPS: usize = 16;
/// The key of one node fills each ConfigMap, so the last node has no room.
const COUNT: usize = MAPS + 1;
const LAST: &str = "w-16";
const FULL: &str = "DevicePluginConfigFull";

/// What happens to a node.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Future {
    Stays,
    Changes,
    /// The node changes after a pause.
    Waits,
    /// The node keeps its settings until a user removes the cause, which has this reason.
    Blocked(&'static str),
}

impl Future {
    fn reason(self) -> Option<&'static str> {
        match self {
            Self::Stays | Self::Changes => None,
            Self::Waits => Some("Paused"),
            Self::Blocked(reason) => Some(reason),
        }
    }
}

/// The JSON of the three commands.
struct Previews {
    plan: Value,
    check: Value,
    diff: Value,
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Returns the item whose field has this value, or null.
fn find<'a>(list: &'a Value, pointer: &str, value: &str) -> &'a Value {
    let found = items(list).find(|item| text(item, pointer) == value);
    found.unwrap_or(&Value::Null)
}

/// Returns the reason of the wait in the conditions of a node state.
fn hold_of(state: &Value) -> Option<&str> {
    items(&state["status"]["conditions"])
        .map(|condition| text(condition, "/reason"))
        .find(|reason| ["Paused", FULL].contains(reason))
}

impl Previews {
    /// Checks what each command says about a node. `spec` is the one that the controller has left.
    fn check_node(&self, name: &str, future: Future, spec: &Value) -> Result<()> {
        let group = items(&self.plan["held"]).find(|it| items(&it["nodes"]).any(|it| it == name));
        let group = group.unwrap_or(&Value::Null);
        ensure!(group["reason"].as_str() == future.reason(), "plan: {group}");
        let planned = find(&self.plan["nodes"], "/name", name);
        let effect = match future {
            Future::Stays => None,
            Future::Changes | Future::Waits => Some("drain"),
            Future::Blocked(_) => Some("fail"),
        };
        ensure!(planned["effect"].as_str() == effect, "plan: {planned}");

        let checked = find(&self.check["nodeStates"], "/node", name);
        let changes = matches!(future, Future::Changes | Future::Waits);
        if future != Future::Stays || !checked.is_null() {
            ensure!(checked["changes"] == changes, "check: {checked}");
            ensure!(checked["held"]["text"] == group["text"], "check: {checked}");
            let has_spec = checked["spec"] == *spec;
            ensure!(has_spec != (future == Future::Waits), "{checked} {spec}");
        }

        let change = items(&self.diff["changes"]).find(|it| {
            it["before"]["kind"] == NODE_STATE.name && it["before"]["metadata"]["name"] == name
        });
        let written = change.map(|change| &change["after"]["spec"]);
        let expected = (future == Future::Changes).then_some(spec);
        ensure!(written == expected, "diff: {written:?} {spec}");
        if let Some(cause) = group["text"].as_str() {
            let mut warnings = items(&self.diff["warnings"]).filter_map(Value::as_str);
            ensure!(warnings.any(|it| it.contains(cause)), "diff lacks {cause}");
        }
        Ok(())
    }
}

impl Rollout {
    async fn states(&self) -> Result<BTreeMap<String, Value>> {
        let states = self.admin.list(NODE_STATE).await?.into_iter();
        Ok(states
            .map(|state| (text(&state, "/metadata/name").to_owned(), state))
            .collect())
    }

    /// Previews a file while the operator is stopped, applies the file, and starts the operator.
    async fn compare(&mut self, file: &Value, future_of: fn(&str) -> Future) -> Result<()> {
        let path = self.scene.cluster.directory().join("file.json");
        std::fs::write(&path, file.to_string())?;
        let kubeconfig = self.scene.cluster.admin_kubeconfig();
        let preview = async |command: &str| -> Result<Value> {
            let file = format!("--filename={}", path.display());
            let outcome = cli::run(&kubeconfig, &[command, "-o=json", &file]).await?;
            serde_json::from_str(&outcome.out).context(outcome.err)
        };
        let previews = Previews {
            plan: preview("plan").await?,
            check: preview("check").await?,
            diff: preview("diff").await?,
        };
        let before = self.states().await?;
        self.admin.apply(file).await?;
        self.scene.operator.start()?;
        self.run_until("the decisions of the controller", async |rollout| {
            Ok(rollout.states().await?.iter().all(|(name, state)| {
                let has_changed = state["spec"] != before[name]["spec"];
                let future = future_of(name);
                has_changed == (future == Future::Changes) && hold_of(state) == future.reason()
            }))
        })
        .await?;
        for (name, state) in self.states().await? {
            let checked = previews.check_node(&name, future_of(&name), &state["spec"]);
            checked.with_context(|| format!("node {name} with {file}"))?;
        }
        Ok(())
    }

    /// Applies the valid policy, waits for the end of all holds, and stops the operator.
    async fn settle(&mut self, num_vfs: i64) -> Result<()> {
        self.admin.apply(&policy(num_vfs)).await?;
        self.until(&[num_vfs; COUNT]).await?;
        self.until_ready().await?;
        self.run_until("the end of the holds", async |rollout| {
            let states = rollout.states().await?;
            Ok(states.values().all(|state| hold_of(state).is_none()))
        })
        .await?;
        self.scene.operator.kill();
        Ok(())
    }

    /// Fills each ConfigMap with spaces in the key of one node, as many nodes would.
    async fn fill_config_maps(&self) -> Result<()> {
        const FIRST: &str = "device-plugin-config";
        let first = self.admin.must_get(CONFIG_MAP, FIRST).await?;
        for index in 0..MAPS {
            let node = format!("w-{index}");
            let padded = text(&first["data"], &format!("/{node}")).to_owned();
            let data = json!({ node: padded + &" ".repeat(1_000_000) });
            if index == 0 {
                let metadata = json!({ "annotations": { "sriovnetwork.openshift.io/device-plugin-config-extended": "true" } });
                let patch = json!({ "metadata": metadata, "data": data });
                self.admin.merge(CONFIG_MAP, FIRST, &patch).await?;
            } else {
                let metadata =
                    json!({ "name": format!("{FIRST}-{index}"), "namespace": NAMESPACE });
                let map = json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data });
                self.admin.create(&map).await?;
            }
        }
        Ok(())
    }
}

fn pool(max_unavailable: usize) -> Value {
    let selector = json!({ "matchLabels": { WORKER: "" } });
    let spec = json!({ "maxUnavailable": max_unavailable, "nodeSelector": selector });
    custom(POOL, "workers", &spec)
}

#[tokio::test(start_paused = true)]
#[ignore = "slow: make test-all"]
async fn the_commands_and_the_controller_agree_for_each_node() -> Result<()> {
    let mut rollout = Rollout::with_nodes(COUNT, &[]).await?;
    let admin = &rollout.admin.clone();
    let seeds = world::seeds()?;
    let nics = seeds.iter().find(|seed| seed["kind"] == CONFIG_MAP.name);
    admin.create(nics.context("no supported NICs")?).await?;
    admin.create(&rollout.scene.operator.deployment()).await?;
    admin.apply(&pool(COUNT)).await?;
    rollout.settle(4).await?;
    rollout.compare(&policy(6), |_| Future::Changes).await?;

    rollout.settle(6).await?;
    rollout.annotate(&json!({ PAUSED: "true" })).await?;
    rollout.compare(&policy(8), |_| Future::Waits).await?;
    admin.apply(&policy(6)).await?;
    rollout.annotate(&json!({ PAUSED: null })).await?;

    // The stored policy exceeds a limit of the NICs, and the file has the same policy.
    rollout.settle(6).await?;
    admin.apply(&policy(100)).await?;
    let blocked = |_: &str| Future::Blocked("Paused");
    rollout.compare(&policy(100), blocked).await?;

    // The stored policy cannot be parsed, and the file edits the pool.
    rollout.settle(6).await?;
    let range = json!({ "spec": { "nicSelector": { "pfNames": ["ens1f0#3-"] } } });
    admin.merge(POLICY, "fast", &range).await?;
    rollout.compare(&pool(COUNT - 1), blocked).await?;

    // All ConfigMaps are full, and one node needs a longer key for 16 VFs.
    rollout.settle(6).await?;
    rollout.fill_config_maps().await?;
    let label = json!({ "metadata": { "labels": { "size": "large" } } });
    admin.merge(NODE, LAST, &label).await?;
    let mut names = vec!["ens1f0#8-15".to_owned()];
    names.extend((0..20).map(|number| format!("other{number}")));
    let spec = json!({
        "resourceName": "more", "nodeSelector": { "size": "large" }, "numVfs": 16,
        "priority": 5, "nicSelector": { "pfNames": names },
    });
    let full = |node: &str| match node {
        LAST => Future::Blocked(FULL),
        _ => Future::Stays,
    };
    rollout.compare(&custom(POLICY, "more", &spec), full).await
}
