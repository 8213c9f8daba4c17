//! The plan of a file, compared with the plan after a real tool has applied the file. No replica
//! leads, so the second plan shows the result of all stored objects.

use std::fmt::Write as _;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use tokio::process::Command;

use crate::support::helm::Helm;
use crate::support::kinds::{LEASE, NODE_STATE, POLICY, POOL};
use crate::support::scene::Scene;
use crate::support::{NAMESPACE, assets, cli, world};

const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
/// The manifest in the directory of the chart.
const FILE: &str = "templates/objects.yaml";

#[derive(Clone, Copy, Debug, PartialEq)]
enum Tool {
    Apply,
    ServerSideApply,
    Replace,
    Helm(Helm),
}

const TOOLS: [Tool; 5] = [
    Tool::Apply,
    Tool::ServerSideApply,
    Tool::Replace,
    Tool::Helm(Helm::Three),
    Tool::Helm(Helm::Four),
];

/// A new version of the file.
struct Edit {
    /// The merge patches of the specs, by the name of the object.
    specs: Value,
    /// The field that only some tools remove.
    field: Option<&'static str>,
    /// The tools after which the two plans differ.
    differs: &'static [Tool],
}

/// Returns the edits, each of which builds on the previous one.
fn edits() -> [Edit; 5] {
    let edit = |specs, field, differs| Edit {
        specs,
        field,
        differs,
    };
    let linux = json!({"kubernetes.io/os": "linux"});
    // The policy `other` has no priority, so it gets its NIC only without the webhook.
    let first = json!({
        "fast": {
            "resourceName": "fast", "numVfs": 8, "priority": 50, "deviceType": "vfio-pci",
            "nicSelector": {"pfNames": ["ens1f0"]}, "nodeSelector": linux,
        },
        "other": {
            "resourceName": "other", "numVfs": 2, "nicSelector": {"vendor": "8086"},
            "nodeSelector": {"kubernetes.io/hostname": "worker-1"},
        },
        "pool": {"maxUnavailable": 2, "nodeSelector": {"matchLabels": linux}},
    });
    [
        edit(first, None, &[][..]),
        edit(json!({"other": {"numVfs": 3}}), None, &[]),
        edit(
            json!({"fast": {"deviceType": null}}),
            Some("spec.deviceType"),
            &TOOLS[2..],
        ),
        edit(
            json!({"pool": {"maxUnavailable": null}}),
            Some("spec.maxUnavailable"),
            &TOOLS[2..],
        ),
        edit(
            json!({"pool": {"maxUnavailable": 2}}),
            Some(PAUSED),
            &[Tool::Replace],
        ),
    ]
}

impl Tool {
    async fn apply(self, scene: &Scene, chart: &Path, is_first: bool) -> Result<()> {
        let kubectl = assets::binary("kubectl")?;
        let release = format!("{self:?}").to_lowercase().replace(['(', ')'], "");
        let (program, arguments) = match self {
            Self::Apply => (kubectl, vec!["apply", "-f", FILE]),
            Self::ServerSideApply => (kubectl, vec!["apply", "--server-side", "-f", FILE]),
            Self::Replace if is_first => (kubectl, vec!["create", "-f", FILE]),
            Self::Replace => (kubectl, vec!["replace", "-f", FILE]),
            Self::Helm(helm) => (helm.program()?, vec!["upgrade", "--install", &release, "."]),
        };
        let output = Command::new(program)
            .args(arguments)
            .args(["--namespace", NAMESPACE])
            .current_dir(chart)
            .env_clear()
            .env("HOME", scene.cluster.directory())
            .env("KUBECONFIG", scene.cluster.admin_kubeconfig())
            .output()
            .await?;
        ensure!(output.status.success(), "{self:?}: {output:?}");
        Ok(())
    }
}

/// Removes the warnings about kept fields from a plan, and returns them.
pub(super) fn take_kept_fields(plan: &mut Value) -> Vec<String> {
    let Some(Value::Array(warnings)) = plan.get_mut("warnings") else {
        return Vec::new();
    };
    let is_kept = |it: &mut Value| it.to_string().contains("the plan keeps");
    let kept = warnings.extract_if(.., is_kept);
    kept.map(|it| it.to_string()).collect()
}

/// Gives both nodes VFs, so that a change drains them.
pub(super) async fn report_vfs(scene: &Scene) -> Result<()> {
    let admin = scene.admin();
    for node in ["worker-0", "worker-1"] {
        let mut nics = admin.must_get(NODE_STATE, node).await?["status"]["interfaces"].take();
        nics[0]["numVfs"] = 4.into();
        admin
            .merge_status(NODE_STATE, node, &json!({"interfaces": nics}))
            .await?;
    }
    Ok(())
}

async fn plan(scene: &Scene, flags: &[&str]) -> Result<Value> {
    let arguments = [&["plan", "-o=json"], flags].concat();
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
    Ok(serde_json::from_str(&outcome.succeeded()?)?)
}

async fn compare_plans(scene: &Scene) -> Result<()> {
    report_vfs(scene).await?;
    let chart = tempfile::tempdir()?;
    std::fs::create_dir(chart.path().join("templates"))?;
    let description = "apiVersion: v2\nname: objects\nversion: 1.0.0\n";
    std::fs::write(chart.path().join("Chart.yaml"), description)?;
    let file = chart.path().join(FILE);
    let objects = [(POLICY, "fast"), (POLICY, "other"), (POOL, "pool")];
    let mut wrong = String::new();
    for tool in TOOLS {
        let mut flags = vec!["-f", file.to_str().context("the path is not UTF-8")?];
        flags.extend((tool == Tool::ServerSideApply).then_some("--server-side"));
        let mut specs = json!({});
        for (step, edit) in edits().into_iter().enumerate() {
            if edit.field == Some(PAUSED) {
                let pause = json!({"metadata": {"annotations": {PAUSED: "true"}}});
                scene.admin().merge(POOL, "pool", &pause).await?;
            }
            json_patch::merge(&mut specs, &edit.specs);
            let texts = objects
                .map(|(kind, name)| format!("---\n{}\n", world::custom(kind, name, &specs[name])));
            std::fs::write(&file, texts.concat())?;

            let mut predicted = plan(scene, &flags).await?;
            let kept = take_kept_fields(&mut predicted);
            // With the flags from the manual, the plan for Helm 4 is exact.
            let mut exact = None;
            if tool == Tool::Helm(Helm::Four) && edit.differs.contains(&tool) {
                let of_helm = ["--server-side", "--field-manager=helm"];
                exact = Some(plan(scene, &[&flags[..], &of_helm].concat()).await?);
            }
            tool.apply(scene, chart.path(), step == 0).await?;
            let result = plan(scene, &[]).await?;
            ensure!(exact.iter().all(|it| *it == result), "{exact:?}\n{result}");
            let differs = predicted != result;
            // No file has the pause, so the plan keeps it for each tool.
            let is_named = match edit.field.filter(|field| differs || *field == PAUSED) {
                Some(field) => kept.len() == 1 && kept[0].contains(field),
                None => kept.is_empty(),
            };
            if !is_named || differs != edit.differs.contains(&tool) {
                writeln!(
                    wrong,
                    "{tool:?}, edit {step}: {kept:?}\n{predicted}\n{result}"
                )?;
            }
        }
        for (kind, name) in objects {
            scene.admin().delete(kind, name).await?;
        }
    }
    ensure!(wrong.is_empty(), "{wrong}");
    Ok(())
}

#[tokio::test]
async fn without_the_webhook_a_plan_is_exact_or_names_the_field() -> Result<()> {
    let scene = Scene::installed().await?;
    scene.configure(&json!({})).await?;
    compare_plans(&scene).await
}

#[tokio::test]
async fn with_the_webhook_a_plan_is_exact_or_names_the_field() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.operator.kill();
    let lease = json!({"spec": {"holderIdentity": "other", "leaseDurationSeconds": 3600}});
    scene.admin().merge(LEASE, "sriov-operator", &lease).await?;
    scene.has_no_endpoint().await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    scene.is_called().await?;
    compare_plans(&scene).await
}
