//! A pause beside a simulated Kustomization of Flux. The real API server keeps the field managers.

use anyhow::{Result, ensure};
use http::Method;
use serde_json::{Value, json};

use crate::offline::docs::pages::commands;
use crate::support::cli;
use crate::support::cluster::Cluster;
use crate::support::helm::Helm;
use crate::support::kinds::{CONFIG, Kind, POOL, text};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::{NAMESPACE, world};

const PAUSED: &str = "sriovnetwork.openshift.io/rollout-paused";
const FLUX: &str = "kustomize-controller";

/// Applies the object `default` as kustomize-controller 1.9 does: it takes the fields of kubectl,
/// so that its apply removes those that git lacks. Returns true if the object is paused afterwards.
async fn reconcile(admin: &User, kind: Kind, in_git: Option<&str>) -> Result<bool> {
    if let Some(live) = admin.get(kind, "default").await? {
        let entries = live["metadata"]["managedFields"].as_array();
        let (taken, mut kept): (Vec<Value>, Vec<Value>) =
            entries.into_iter().flatten().cloned().partition(|entry| {
                let manager = text(entry, "/manager");
                manager == FLUX || manager.starts_with("kubectl")
            });
        let mut own = json!({});
        for entry in &taken {
            json_patch::merge(&mut own, entry);
        }
        json_patch::merge(&mut own, &json!({ "manager": FLUX, "operation": "Apply" }));
        kept.push(own);
        let patch = json!({ "metadata": { "managedFields": kept } });
        admin.merge(kind, "default", &patch).await?;
    }
    let mut object = world::custom(kind, "default", &json!({}));
    object["metadata"]["labels"] = json!({ "kustomize.toolkit.fluxcd.io/name": "sriov" });
    if let Some(value) = in_git {
        object["metadata"]["annotations"] = json!({ PAUSED: value });
    }
    let all = kind.collection(Some(NAMESPACE));
    let path = format!("{all}/default?fieldManager={FLUX}&force=true");
    let apply = "application/apply-patch+yaml";
    let answer = admin.call(Method::PATCH, &path, apply, Some(&object));
    Ok(answer.await?.object()?["metadata"]["annotations"][PAUSED] == "true")
}

#[tokio::test]
async fn a_pause_lasts_until_it_is_resumed_or_leaves_git() -> Result<()> {
    let cluster = Cluster::installed().await?;
    let admin = cluster.admin();
    let shell = Shell::new(&cluster, Helm::Four)?;
    for (kind, flag) in [(CONFIG, None), (POOL, Some("--pool=default"))] {
        let rollout = async |verb: &str| {
            let arguments: Vec<&str> = ["rollout", verb].into_iter().chain(flag).collect();
            let outcome = cli::run(&cluster.admin_kubeconfig(), &arguments).await?;
            ensure!(outcome.code == Some(0), "{}", outcome.err);
            Ok(outcome)
        };
        let is_paused = async |in_git| reconcile(admin, kind, in_git).await;
        let resource = kind.plural;
        let annotate = format!("kubectl -n {NAMESPACE} annotate {resource} default {PAUSED}=true");
        is_paused(None).await?;
        shell.run(&annotate).await?;
        ensure!(!is_paused(None).await?, "Flux keeps the fields of kubectl");

        ensure!(rollout("pause").await?.err.is_empty());
        ensure!(is_paused(None).await?, "Flux has removed the pause");
        ensure!(rollout("resume").await?.err.is_empty());
        ensure!(!is_paused(None).await?);

        // Earlier plugins have the field manager of `kubectl annotate`.
        shell.run(&annotate).await?;
        ensure!(rollout("pause").await?.out.contains("is already paused"));
        ensure!(is_paused(None).await?, "the pause has no second owner");
        shell.run(&format!("{annotate} --overwrite")).await?;
        rollout("resume").await?;
        ensure!(!is_paused(None).await?);

        ensure!(is_paused(Some("true")).await?);
        rollout("pause").await?;
        ensure!(!is_paused(None).await?, "the pause has outlasted git");

        for (in_git, verb, result) in [("true", "resume", None), ("false", "pause", Some("true"))] {
            is_paused(Some(in_git)).await?;
            let warning = rollout(verb).await?.err;
            ensure!(warning.contains(FLUX), "{warning}");
            let live = admin.must_get(kind, "default").await?;
            ensure!(live["metadata"]["annotations"][PAUSED].as_str() == result);
        }
        rollout("resume").await?;
    }

    shell.run(&commands("e2e:pause")?).await?;
    ensure!(reconcile(admin, CONFIG, None).await?);
    shell.run(&commands("e2e:continue")?).await?;
    ensure!(!reconcile(admin, CONFIG, None).await?);
    Ok(())
}
