//! The move from the upstream operator 1.7.0 and back, with the objects that it has written.
//! `tests/data/migration/README.md` describes them.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use crate::cluster::drain::openshift;
use crate::offline::docs::pages::commands;
use crate::support::config_daemons::{
    COMPLETE, CURRENT, DRAIN, IDLE, annotation, apply_report, offer, set_drain_request,
};
use crate::support::helm::Helm;
use crate::support::kinds::{
    CONFIG, CRD, DAEMON_SET, Kind, MACHINE_CONFIG, NODE_STATE, POLICY, POOL, text,
};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::shell::Shell;
use crate::support::user::User;
use crate::support::wait::{eventually, throughout};
use crate::support::{NAMESPACE, cli, manifests, world};

const UPSTREAM: &str = "sriov-network-operator";
const PLAIN: &str = "plain-0";

/// Creates the recorded objects with their field managers. Owners come before their dependents.
async fn load(admin: &User, recording: &str) -> Result<()> {
    let mut crds = world::seeds()?;
    crds.retain(|it| it["kind"] == CRD.name);
    world::load(admin, &crds).await?;
    let path = format!("tests/data/migration/{recording}.json");
    let objects: Vec<Value> =
        serde_json::from_slice(&std::fs::read(manifests::root().join(path))?)?;
    let mut uids = BTreeMap::<String, Value>::new();
    for mut object in objects {
        let (kind, name) = (
            Kind::of(&object)?,
            text(&object, "/metadata/name").to_owned(),
        );
        let managers = object["metadata"]["managedFields"].take();
        let uid = object["metadata"]["uid"].take();
        let owners = object.pointer_mut("/metadata/ownerReferences");
        for owner in owners.and_then(Value::as_array_mut).into_iter().flatten() {
            owner["uid"] = uids[text(owner, "/uid")].clone();
        }
        if kind == CONFIG {
            object["spec"]["enableOperatorWebhook"] = false.into();
        }
        let created = admin.create(&object).await?;
        uids.insert(
            text(&uid, "").to_owned(),
            created["metadata"]["uid"].clone(),
        );
        let conditions = object.pointer_mut("/status/conditions");
        for condition in conditions
            .and_then(Value::as_array_mut)
            .into_iter()
            .flatten()
        {
            if let Some(generation) = condition.get_mut("observedGeneration") {
                *generation = 1.into();
            }
        }
        if object["status"].is_object() && created["status"] != object["status"] {
            admin.merge_status(kind, &name, &object["status"]).await?;
        }
        let patch = json!({ "metadata": { "managedFields": managers } });
        admin.merge(kind, &name, &patch).await?;
    }
    Ok(())
}

async fn specs(admin: &User, kinds: &[Kind]) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for kind in kinds {
        let objects = admin.list(*kind).await?.into_iter();
        all.extend(objects.map(|it| json!([it["metadata"]["generation"], it["spec"]])));
    }
    Ok(all)
}

/// Returns the objects whose conditions both operators write.
async fn with_conditions(admin: &User) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for kind in [NODE_STATE, POLICY, POOL] {
        all.append(&mut admin.list(kind).await?);
    }
    Ok(all)
}

/// Returns true if the upstream operator owns a condition, or has left an annotation.
fn has_traces(object: &Value) -> bool {
    let mut managers = object["metadata"]["managedFields"]
        .as_array()
        .into_iter()
        .flatten();
    let owns_condition = |it: &Value| {
        it["manager"] == UPSTREAM && it["fieldsV1"].to_string().contains(r#"k:{\"type\""#)
    };
    let revisions = annotation(object, "sriovnetwork.openshift.io/policy-revisions");
    managers.any(owns_condition) || !revisions.is_empty()
}

/// Changes the number of VFs, and takes the steps of the config daemon.
async fn change_num_vfs(admin: &User, shell: &Shell) -> Result<()> {
    admin
        .merge(POLICY, "fast", &json!({ "spec": { "numVfs": 2 } }))
        .await?;
    let state = eventually(PATIENCE, "the new spec", async || {
        let state = admin.must_get(NODE_STATE, PLAIN).await?;
        ensure!(state["spec"]["interfaces"][0]["numVfs"] == 2, "{state}");
        Ok(state)
    })
    .await?;
    let mut status =
        json!({ "syncStatus": "InProgress", "interfaces": state["status"]["interfaces"] });
    apply_report(admin, &state, status.clone()).await?;
    set_drain_request(admin, PLAIN, DRAIN).await?;
    eventually(PATIENCE, "the drain", async || {
        let state = admin.must_get(NODE_STATE, PLAIN).await?;
        ensure!(annotation(&state, CURRENT) == COMPLETE, "{state}");
        let ready = world::condition(&admin.must_get(POLICY, "fast").await?, "Ready")?;
        ensure!(ready["status"] == "False", "{ready}");
        Ok(())
    })
    .await?;
    set_drain_request(admin, PLAIN, IDLE).await?;
    status["syncStatus"] = "Succeeded".into();
    status["interfaces"][0]["numVfs"] = 2.into();
    if let Some(vfs) = status["interfaces"][0]["Vfs"].as_array_mut() {
        vfs.truncate(2);
    }
    apply_report(admin, &state, status).await?;
    offer(admin, PLAIN, "fast", 2).await?;
    let wait = "wait sriovnetworknodepolicies --all --for=condition=Ready --timeout=2m";
    shell.run(&format!("kubectl -n {NAMESPACE} {wait}")).await
}

async fn has_loss(scene: &Scene, text: &str) -> Result<bool> {
    let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &["diff"]).await?;
    println!("{}", outcome.err);
    ensure!(outcome.code == Some(1), "the migration changes objects");
    Ok(outcome.out.contains(text) || outcome.err.contains(text))
}

/// `kinds` are those whose specs must stay.
async fn migrate(scene: &mut Scene, recording: &str, kinds: &[Kind]) -> Result<()> {
    let admin = &scene.admin().clone();
    load(admin, recording).await?;
    ensure!(!has_loss(scene, "can drain or reboot").await?);
    for (num_vfs, is_pending) in [(5, true), (3, false)] {
        admin
            .merge(POLICY, "fast", &json!({ "spec": { "numVfs": num_vfs } }))
            .await?;
        ensure!(has_loss(scene, "differ from the specs of plain-0").await? == is_pending);
    }
    let before = specs(admin, kinds).await?;
    ensure!(with_conditions(admin).await?.iter().all(has_traces));
    scene.operator.start()?;
    eventually(PATIENCE, "the adoption of the conditions", async || {
        for object in with_conditions(admin).await? {
            ensure!(!has_traces(&object), "{object}");
            // A pool for a MachineConfig has no conditions.
            let is_offload_pool = object["spec"]["ovsHardwareOffloadConfig"]["name"].is_string();
            let ready = world::condition(&object, "Ready").ok();
            let expected = (!is_offload_pool).then(|| json!("True"));
            ensure!(ready.map(|it| it["status"].clone()) == expected, "{object}");
        }
        Ok(())
    })
    .await?;
    throughout(Duration::from_secs(2), "the specs", async || {
        let now = specs(admin, kinds).await?;
        ensure!(now == before, "{now:#?}");
        Ok(())
    })
    .await?;
    change_num_vfs(admin, &Shell::new(&scene.cluster, Helm::Four)?).await
}

async fn go_back(scene: &mut Scene) -> Result<()> {
    scene.operator.stop().await?;
    let shell = Shell::new(&scene.cluster, Helm::Four)?;
    shell.run(&commands("test:remove-own-status")?).await?;
    for object in with_conditions(scene.admin()).await? {
        let origin = annotation(&object, "sriovnetwork.openshift.io/spec-origin");
        ensure!(
            object["status"]["conditions"].is_null() && origin.is_empty(),
            "{object}"
        );
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_pool_with_other_config_keeps_its_specs() -> Result<()> {
    let mut scene = Scene::empty().await?;
    migrate(&mut scene, "kubernetes", &[NODE_STATE]).await?;

    let labels = json!({ "app": "driver" });
    let pod = json!({ "metadata": { "labels": labels }, "spec": { "containers": [{ "name": "a", "image": "a" }] } });
    let driver = json!({
        "apiVersion": DAEMON_SET.api_version, "kind": DAEMON_SET.name,
        "metadata": { "name": "sriov-dra-driver", "namespace": NAMESPACE },
        "spec": { "selector": { "matchLabels": labels }, "template": pod },
    });
    let admin = scene.admin();
    admin.create(&driver).await?;
    admin.delete(DAEMON_SET, "sriov-device-plugin").await?;
    eventually(
        PATIENCE,
        "the report of upstream's DRA driver",
        async || {
            let ready = world::condition(&admin.must_get(CONFIG, "default").await?, "Ready")?;
            ensure!(
                text(&ready, "/message").contains("sriov-dra-driver"),
                "{ready}"
            );
            ensure!(
                admin
                    .get(DAEMON_SET, "sriov-device-plugin")
                    .await?
                    .is_none()
            );
            Ok(())
        },
    )
    .await?;
    go_back(&mut scene).await
}

#[tokio::test]
async fn an_offload_pool_of_openshift_keeps_its_machine_config() -> Result<()> {
    let mut scene = openshift::installed().await?;
    migrate(&mut scene, "openshift", &[NODE_STATE, MACHINE_CONFIG]).await?;
    go_back(&mut scene).await
}
