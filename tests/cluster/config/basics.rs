//! The most important functions: the config, the objects that the operator creates for it, and
//! their deletion.

use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use serde_json::{Value, json};

use crate::support::chart;
use crate::support::cluster::Cluster;
use crate::support::kinds::{
    CONFIG, DAEMON_SET, MUTATING, NAMESPACES, POD, POLICY, SERVICE, VALIDATING, text,
};
use crate::support::scene::{INJECTOR_WEBHOOK, OPERATOR_WEBHOOKS, PATIENCE, Scene, both_webhooks};
use crate::support::user::DeniedBy;
use crate::support::wait::{Delays, eventually, throughout};
use crate::support::{NAMESPACE, world};

const FINALIZER: &str = "operatorconfig.finalizers.sriovnetwork.openshift.io";
const BOTH: [&[&str]; 2] = [OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK];

/// Returns a policy for eight virtual functions of the Intel NIC that both workers have.
fn policy(name: &str) -> Value {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 8,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, name, &spec)
}

#[tokio::test]
async fn without_a_config_the_operator_is_ready_and_waits() -> Result<()> {
    let scene = Scene::running().await?;
    let before = scene.objects().await?;
    throughout(Duration::from_secs(2), "doing nothing", async || {
        ensure!(
            scene.objects().await? == before,
            "the operator created or changed objects"
        );
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_config_registers_both_webhooks_and_becomes_ready() -> Result<()> {
    let mut scene = Scene::running().await?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.has_webhooks(&BOTH.concat()).await?;

    let config = scene.admin().must_get(CONFIG, "default").await?;
    ensure!(config["metadata"]["finalizers"] == json!([FINALIZER]));
    for (kind, name, path) in [
        (
            MUTATING,
            "sriov-operator-webhook-config",
            "/mutating-custom-resource",
        ),
        (
            VALIDATING,
            "sriov-operator-webhook-config",
            "/validating-custom-resource",
        ),
        (MUTATING, "network-resources-injector-config", "/mutate"),
    ] {
        let registered = scene.admin().must_get(kind, name).await?;
        let called = &registered["webhooks"][0]["clientConfig"];
        ensure!(
            !text(called, "/caBundle").is_empty(),
            "{name} has no caBundle"
        );
        ensure!(
            text(called, "/service/path").split('/').nth(1) == path.strip_prefix('/'),
            "{name} is called at {called}"
        );
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_daemon_sets_for_the_nodes_are_deployed() -> Result<()> {
    let scene = Scene::registered().await?;
    for name in ["sriov-network-config-daemon", "sriov-device-plugin"] {
        let daemon_set = scene.admin().must_get(DAEMON_SET, name).await?;
        let owner = &daemon_set["metadata"]["ownerReferences"][0];
        ensure!(owner["kind"] == CONFIG.name, "{name} is owned by {owner}");
        ensure!(owner["controller"] == true, "{name} is owned by {owner}");
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_policy_gets_its_defaults() -> Result<()> {
    let scene = Scene::registered().await?;
    let stored = scene.admin().create(&policy("nics")).await?;
    ensure!(stored["spec"]["priority"] == 99);
    ensure!(stored["spec"]["deviceType"] == "netdevice");
    ensure!(stored["spec"]["isRdma"] == false);
    Ok(())
}

#[tokio::test]
async fn an_edit_adds_no_priority_to_a_policy_that_was_stored_without_the_webhook() -> Result<()> {
    let scene = Scene::installed().await?;
    let mut older = policy("nics");
    // `register` sends a policy for the first NIC.
    older["spec"]["nicSelector"]["pfNames"] = json!(["ens2f0"]);
    scene.admin().create(&older).await?;
    let scene = scene.register().await?;
    let edit = json!({ "spec": { "excludeTopology": true } });
    let stored = scene.admin().merge(POLICY, "nics", &edit).await?;
    ensure!(stored["spec"]["priority"].is_null(), "{stored}");
    Ok(())
}

#[tokio::test]
async fn an_update_that_turns_a_webhook_off_gets_one_warning() -> Result<()> {
    let scene = Scene::registered().await?;
    for field in ["enableInjector", "enableOperatorWebhook"] {
        for (off, said) in [(Some(false), "turns it off"), (None, "absent means off")] {
            let mut config = scene.admin().must_get(CONFIG, "default").await?;
            json_patch::merge(&mut config["spec"], &json!({ field: off }));
            let answer = scene.admin().ask_update(&config).await?;
            let [warning] = &answer.warnings[..] else {
                bail!("{answer:?}");
            };
            ensure!(
                answer.allowed() && warning.contains(field) && warning.contains(said),
                "{answer:?}"
            );
        }
    }
    Ok(())
}

#[tokio::test]
async fn an_invalid_policy_is_denied_with_all_errors() -> Result<()> {
    let scene = Scene::registered().await?;
    let mut impossible = policy("nics");
    impossible["spec"]["numVfs"] = 65.into();
    impossible["spec"]["resourceName"] = "fast.nics".into();
    let answer = scene.admin().ask_create(&impossible).await?;

    ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
    ensure!(
        answer.code == 422 && answer.body["reason"] == "Invalid",
        "{answer:?}"
    );
    let details = &answer.body["details"];
    ensure!(
        details["kind"] == POLICY.name && details["name"] == "nics",
        "{details}"
    );
    for field in ["spec.numVfs", "spec.resourceName"] {
        let named = answer.causes().iter().any(|cause| cause.starts_with(field));
        ensure!(named, "no cause is about {field}: {:?}", answer.causes());
        ensure!(answer.message().contains(field), "{}", answer.message());
    }
    ensure!(
        answer.message().contains("worker-0"),
        "{}",
        answer.message()
    );
    Ok(())
}

#[tokio::test]
async fn a_pod_gets_the_resources_of_its_networks() -> Result<()> {
    let scene = Scene::registered().await?;
    let pod = scene
        .admin()
        .create(&world::pod("app", "fast,fast"))
        .await?;
    let resources = &pod["spec"]["containers"][0]["resources"];
    for list in ["limits", "requests"] {
        ensure!(
            resources[list]["openshift.io/fast_nics"] == "2",
            "the container has {resources}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_pod_with_an_unknown_network_is_denied() -> Result<()> {
    let scene = Scene::registered().await?;
    let answer = scene.admin().ask_create(&world::pod("app", "slow")).await?;
    ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
    ensure!(answer.message().contains("slow"), "{}", answer.message());
    Ok(())
}

#[tokio::test]
async fn the_injector_can_be_disabled_and_enabled() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene
        .reconfigure(&json!({ "enableInjector": false }))
        .await?;
    scene.is_ready().await?;
    scene.has_webhooks(OPERATOR_WEBHOOKS).await?;
    scene
        .is_deleted(SERVICE, "network-resources-injector-service")
        .await?;
    let pod = scene
        .admin()
        .ask_create(&world::pod("app", "fast"))
        .await?
        .object()?;
    ensure!(
        pod["spec"]["containers"][0]["resources"] == json!({}),
        "injected: {pod}"
    );

    scene
        .reconfigure(&json!({ "enableInjector": true }))
        .await?;
    scene.is_ready().await?;
    scene.has_webhooks(&BOTH.concat()).await?;
    // The proxy needs a moment to find a new Service.
    eventually(PATIENCE, "the injector", async || {
        let pod = scene
            .admin()
            .ask_create(&world::pod("app", "fast"))
            .await?
            .object()?;
        ensure!(
            pod["spec"]["containers"][0]["resources"] != json!({}),
            "not injected: {pod}"
        );
        Ok(())
    })
    .await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_operator_webhook_can_be_disabled_and_enabled() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = &scene.admin().clone();
    let mut invalid = policy("invalid");
    invalid["spec"]["numVfs"] = 500.into();
    scene
        .ready_with(&json!({ "enableOperatorWebhook": false }))
        .await?;
    scene.has_webhooks(INJECTOR_WEBHOOK).await?;
    scene
        .is_deleted(SERVICE, "operator-webhook-service")
        .await?;
    eventually(PATIENCE, "the API server to stop its calls", async || {
        let stored = admin.ask_create(&invalid).await?.object()?;
        ensure!(stored["spec"]["priority"].is_null(), "defaulted: {stored}");
        Ok(())
    })
    .await?;

    scene
        .ready_with(&json!({ "enableOperatorWebhook": true }))
        .await?;
    scene.has_webhooks(&BOTH.concat()).await?;
    scene.is_called().await?;
    let answer = admin.ask_create(&invalid).await?;
    ensure!(answer.denied_by() == Some(DeniedBy::Webhook), "{answer:?}");
    scene.was_allowed_everything()
}

#[tokio::test]
async fn deleted_objects_are_created_again() -> Result<()> {
    delete_objects().await.map(drop)
}

/// Deletes objects of the operator, and waits until each exists again.
pub(crate) async fn delete_objects() -> Result<Delays> {
    let scene = Scene::registered().await?;
    let mut delays = Delays::default();
    for (kind, name) in [
        (MUTATING, "sriov-operator-webhook-config"),
        (VALIDATING, "sriov-operator-webhook-config"),
        (MUTATING, "network-resources-injector-config"),
        (SERVICE, "operator-webhook-service"),
        (DAEMON_SET, "sriov-device-plugin"),
    ] {
        scene.admin().delete(kind, name).await?;
        let what = format!("{} {name} to exist again", kind.name);
        delays
            .measure(&what, async || scene.admin().must_get(kind, name).await)
            .await?;
    }
    Ok(delays)
}

#[tokio::test]
async fn changed_objects_are_repaired() -> Result<()> {
    change_webhooks().await.map(drop)
}

/// Changes a webhook configuration, and waits for each repair.
pub(crate) async fn change_webhooks() -> Result<Delays> {
    let scene = Scene::registered().await?;
    let name = "network-resources-injector-config";
    let before = scene.admin().must_get(MUTATING, name).await?["webhooks"].clone();
    let mut changed = before.clone();
    changed[0]["clientConfig"]["caBundle"] = "".into();
    changed[0]["rules"] = json!([]);
    let mut delays = Delays::default();
    for _ in 0..3 {
        scene
            .admin()
            .merge(MUTATING, name, &json!({ "webhooks": changed }))
            .await?;
        delays
            .measure("the webhook to be restored", async || {
                let now = scene.admin().must_get(MUTATING, name).await?["webhooks"].clone();
                ensure!(now == before, "the webhooks are {now}");
                Ok(())
            })
            .await?;
    }
    Ok(delays)
}

#[tokio::test]
async fn the_deletion_of_the_config_leaves_nothing_behind() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = scene.objects().await?;
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.admin().delete(CONFIG, "default").await?;
    scene.is_as_before(&before).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_config_that_changes_and_is_deleted_within_a_second_leaves_nothing_behind() -> Result<()>
{
    let mut scene = Scene::running().await?;
    let before = scene.objects().await?;
    for pause in [0, 60, 250] {
        let pause = Duration::from_millis(pause);
        scene.configure(&both_webhooks()).await?;
        tokio::time::sleep(pause).await;
        scene
            .reconfigure(&json!({ "enableInjector": false }))
            .await?;
        tokio::time::sleep(pause).await;
        scene.admin().delete(CONFIG, "default").await?;
        scene.is_as_before(&before).await?;
    }
    // A new config gets the same objects as soon as the name is free, and owns them.
    for _ in 0..3 {
        scene.configure(&both_webhooks()).await?;
        scene.is_ready().await?;
        scene.admin().delete(CONFIG, "default").await?;
        let new = eventually(PATIENCE, "the name to be free", async || {
            let config = world::config(&both_webhooks());
            scene.admin().create(&config).await
        })
        .await?;
        scene.is_ready().await?;
        scene.has_webhooks(&BOTH.concat()).await?;
        for (kind, name) in [
            (DAEMON_SET, "sriov-device-plugin"),
            (SERVICE, "operator-webhook-service"),
        ] {
            let live = scene.admin().must_get(kind, name).await?;
            let owner = &live["metadata"]["ownerReferences"][0]["uid"];
            ensure!(*owner == new["metadata"]["uid"], "{name} is of {owner}");
        }
        scene.admin().delete(CONFIG, "default").await?;
        scene.is_as_before(&before).await?;
    }
    Ok(())
}

#[tokio::test]
async fn explicit_false_and_zero_survive_all_writes_of_the_operator() -> Result<()> {
    let mut scene = Scene::running().await?;
    let spec = json!({
        "enableInjector": false,
        "enableOperatorWebhook": false,
        "disableDrain": false,
        "useCDI": false,
        "logLevel": 0,
        "featureGates": { "parallelNicConfig": false },
    });
    scene.configure(&spec).await?;
    scene.is_ready().await?;
    let config = scene.admin().must_get(CONFIG, "default").await?;
    ensure!(config["metadata"]["finalizers"] == json!([FINALIZER]));
    let mut stored = config["spec"].clone();
    if let Some(fields) = stored.as_object_mut() {
        fields.retain(|field, _| spec.get(field).is_some());
    }
    ensure!(stored == spec, "the spec changed to {}", config["spec"]);
    scene.has_webhooks(&[]).await
}

#[tokio::test]
async fn an_operator_that_is_stopped_loses_nothing() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = scene.objects().await?;
    scene.configure(&both_webhooks()).await?;
    for life in [0, 100, 400, 1500] {
        scene.operator.start()?;
        tokio::time::sleep(Duration::from_millis(life)).await;
        let status = scene.operator.stop().await?;
        // A signal before the signal handler exists ends the process. This loses nothing either.
        let before_it_could_answer = status.signal() == Some(15);
        ensure!(
            status.success() || before_it_could_answer,
            "the operator ended with {status} after {life} ms"
        );
    }
    scene.operator.start()?;
    // The condition can be from the previous process.
    scene.operator.ready().await?;
    scene.is_ready().await?;
    scene.has_webhooks(&BOTH.concat()).await?;

    // The API server does not call the webhooks for a deletion. The operator handles the deletion
    // later.
    let status = scene.operator.stop().await?;
    ensure!(status.success(), "the operator ended with {status}");
    scene.admin().delete(CONFIG, "default").await?;
    scene.has_webhooks(&BOTH.concat()).await?;
    scene.operator.start()?;
    scene.is_as_before(&before).await
}

#[tokio::test]
async fn an_operator_that_is_killed_loses_nothing() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let before = scene.objects().await?;
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    tokio::time::sleep(Duration::from_millis(150)).await;
    scene.operator.kill();
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.has_webhooks(&BOTH.concat()).await?;

    scene.admin().delete(CONFIG, "default").await?;
    tokio::time::sleep(Duration::from_millis(20)).await;
    scene.operator.kill();
    scene.operator.start()?;
    scene.is_as_before(&before).await
}

#[tokio::test]
async fn the_webhooks_work_as_soon_as_the_operator_runs_again() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.operator.stop().await?;
    let answer = scene.admin().ask_create(&policy("nics")).await?;
    ensure!(
        answer.denied_by() == Some(DeniedBy::Failure),
        "the API server should deny the policy without a webhook: {answer:?}"
    );
    scene.operator.start()?;
    scene.operator.ready().await?;
    eventually(PATIENCE, "a webhook to validate the policy", async || {
        scene.admin().ask_create(&policy("nics")).await?.object()
    })
    .await
    .map(drop)
}

#[tokio::test]
async fn a_reconcile_without_a_change_writes_nothing() -> Result<()> {
    let scene = Scene::registered().await?;
    let writes = scene.settled_writes().await?;
    let objects = scene.objects().await?;
    for round in 0..3 {
        let note = json!({ "metadata": { "annotations": { "round": format!("{round}") } } });
        scene.admin().merge(CONFIG, "default", &note).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let since = scene.writes()?.split_off(writes);
    ensure!(since.is_empty(), "unexpected writes: {since:?}");
    ensure!(scene.objects().await? == objects, "objects changed");
    Ok(())
}

#[tokio::test]
async fn the_log_level_follows_the_config() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.argument("--log-format=json");
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    let levels = levels(&scene)?;
    ensure!(
        levels.contains("DEBUG") || levels.contains("TRACE"),
        "the levels in the log at level 2 are {levels:?}"
    );

    scene.reconfigure(&json!({ "logLevel": 0 })).await?;
    scene.is_ready().await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let before = scene.operator.log(usize::MAX).lines().count();
    scene
        .reconfigure(&json!({ "enableInjector": false }))
        .await?;
    scene.is_ready().await?;
    let log = scene.operator.log(usize::MAX);
    let loud = log
        .lines()
        .skip(before)
        .find(|line| line.contains("DEBUG") || line.contains("TRACE"));
    ensure!(loud.is_none(), "the log at level 0 has the line {loud:?}");
    Ok(())
}

/// Returns the levels of all log lines. Each line must be JSON.
fn levels(scene: &Scene) -> Result<BTreeSet<String>> {
    let log = scene.operator.log(usize::MAX);
    log.lines()
        .map(|line| {
            let line: Value = serde_json::from_str(line).with_context(|| line.to_owned())?;
            Ok(text(&line, "/level").to_owned())
        })
        .collect()
}

#[tokio::test]
async fn a_second_replica_serves_and_becomes_the_leader_after_the_first() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let mut second = scene.replica(2).await?;
    second.start()?;
    second.ready().await?;
    scene.operator.stop().await?;
    // The first replica has no shutdown delay, so it ends before a probe can notice this.
    scene.is_served_by(&second).await?;
    scene.admin().ask_create(&policy("nics")).await?.object()?;
    scene
        .admin()
        .delete(MUTATING, "network-resources-injector-config")
        .await?;
    eventually(PATIENCE, "the configuration to exist again", async || {
        scene
            .admin()
            .must_get(MUTATING, "network-resources-injector-config")
            .await
    })
    .await
    .map(drop)
    .with_context(|| second.log(40))
}

#[tokio::test]
async fn the_deletion_of_the_namespace_leaves_nothing_behind() -> Result<()> {
    let mut scene = Scene::on(Cluster::boot().await?.with_controller_manager()?).await?;
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.admin().delete(NAMESPACES, NAMESPACE).await?;
    eventually(
        Duration::from_secs(60),
        "the namespace to be deleted",
        async || {
            let namespace = scene.admin().get(NAMESPACES, NAMESPACE).await?;
            ensure!(
                namespace.is_none(),
                "the status of the Namespace is {:?}",
                namespace.map(|it| it["status"].clone())
            );
            Ok(())
        },
    )
    .await?;
    scene.has_webhooks(&[]).await
}

#[tokio::test]
async fn dedicated_serving_creates_the_workloads_of_both_webhooks() -> Result<()> {
    let mut scene = Scene::installed().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    scene.operator.set("ADMISSION_SERVING", "dedicated");
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    for name in ["operator-webhook", "network-resources-injector"] {
        let daemon_set = eventually(PATIENCE, &format!("DaemonSet {name}"), async || {
            scene.admin().must_get(DAEMON_SET, name).await
        })
        .await?;
        let container = &daemon_set["spec"]["template"]["spec"]["containers"][0];
        ensure!(
            container["image"] == "example.com/sriov-operator:test",
            "{container}"
        );
        let service = scene
            .admin()
            .must_get(SERVICE, &format!("{name}-service"))
            .await?;
        ensure!(
            service["spec"]["selector"] == json!({ "app": name }),
            "{service}"
        );
    }
    scene.was_allowed_everything()
}

#[tokio::test]
async fn an_invalid_setting_ends_the_process_with_an_error() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set("CLUSTER_TYPE", "openshfit");
    scene.operator.start()?;
    let status = scene.operator.ended(Duration::from_secs(10)).await?;
    ensure!(!status.success(), "the operator ended with {status}");
    let log = scene.operator.log(20);
    for said in ["CLUSTER_TYPE", "openshfit", "openshift", "kubernetes"] {
        ensure!(log.contains(said), "{said} is not in: {log}");
    }
    Ok(())
}

#[tokio::test]
async fn an_ordinary_pod_does_not_change() -> Result<()> {
    let scene = Scene::registered().await?;
    let mut pod = world::pod("app", "fast");
    pod["metadata"]["annotations"] = json!({ "team": "net" });
    let stored = scene.admin().create(&pod).await?;
    ensure!(
        stored["spec"]["containers"][0]["resources"] == json!({}),
        "{stored}"
    );
    ensure!(stored["spec"].get("volumes").is_none(), "{stored}");
    scene
        .admin()
        .must_get(POD, "default/app")
        .await
        .map(drop)
        .context("the pod is not stored")
}
