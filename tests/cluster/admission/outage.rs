//! With the default settings, an outage denies the pods that would lack their VFs, and no others.

use std::time::Duration;

use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};

use super::injection::{control_switches, fast_nics, labeled, plain, set_control_switches};
use crate::support::kinds::{Kind, MUTATING, NAD};
use crate::support::scene::{PATIENCE, Scene};
use crate::support::user::User;
use crate::support::wait::eventually;
use crate::support::{cli, world};

const CONFIGURATION: &str = "network-resources-injector-config";
const DEFAULT_NETWORK: &str = "v1.multus-cni.io/default-network";
const FAST: &str = "openshift.io/fast_nics";

fn definition(name: &str, resource: &str) -> Value {
    let Kind {
        api_version,
        name: kind,
        ..
    } = NAD;
    let annotations = json!({ "k8s.v1.cni.cncf.io/resourceName": resource });
    json!({
        "apiVersion": api_version, "kind": kind, "spec": { "config": "{}" },
        "metadata": { "name": name, "namespace": "default", "annotations": annotations },
    })
}

fn with_limit(networks: &str, resource: &str, count: u8) -> Value {
    let mut pod = world::pod("app", networks);
    pod["spec"]["containers"][0]["resources"] = json!({ "limits": { resource: count } });
    pod
}

fn with_init_container(restart_policy: Option<&str>) -> Value {
    let mut pod = world::pod("app", "fast");
    pod["spec"]["initContainers"] = json!([{
        "name": "init", "image": "example.com/app:1", "restartPolicy": restart_policy,
        "resources": { "limits": { FAST: 1 } },
    }]);
    pod
}

/// Waits until the conditions of the required entry pass a test. Returns the generation.
pub(crate) async fn has_conditions(admin: &User, test: impl Fn(&str) -> bool) -> Result<u64> {
    eventually(PATIENCE, "the required entry", async || {
        let live = admin.must_get(MUTATING, CONFIGURATION).await?;
        let conditions = live["webhooks"][2]["matchConditions"].to_string();
        ensure!(test(&conditions), "{conditions}");
        Ok(live["metadata"]["generation"].as_u64().unwrap_or_default())
    })
    .await
}

async fn ensure_denied(admin: &User, pod: &Value) -> Result<()> {
    let answer = admin.ask_create(pod).await?;
    let is_denied = answer
        .message()
        .contains("failed calling webhook \"required.");
    ensure!(is_denied, "{pod}: {answer:?}");
    Ok(())
}

#[tokio::test]
async fn an_outage_denies_only_the_pods_that_would_lack_their_vfs() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = scene.admin().clone();
    admin.create(&scene.operator.deployment()).await?;
    let before = has_conditions(&admin, |text| text.contains(FAST)).await?;
    admin.create(&definition("istio-cni", "")).await?;
    admin
        .create(&definition("other", "example.com/other"))
        .await?;
    admin
        .create(&definition("vlan.100", "openshift.io/vlan"))
        .await?;
    let after = has_conditions(&admin, |text| text.contains("openshift.io/vlan")).await?;
    ensure!(after == before + 1, "{before}, {after}");
    let injections = [("with-vf", "fast"), ("with-mesh", "istio-cni")];
    set_control_switches(&admin, &control_switches(&json!({}), &injections)).await?;
    has_conditions(&admin, |text| text.contains("with-vf")).await?;
    let diff = cli::run(&scene.cluster.admin_kubeconfig(), &["diff"]).await?;
    ensure!(!diff.out.contains("WebhookConfiguration"), "{diff:?}");

    scene.operator.stop().await?;
    let mut replacing = plain("app");
    replacing["metadata"]["annotations"][DEFAULT_NETWORK] = "default/fast".into();
    for pod in [
        world::pod("app", "fast"),
        world::pod("app", "istio-cni, default/fast@net1"),
        world::pod("app", r#"[{"name": "vlan.100"}]"#),
        replacing,
        labeled("app", "with-vf", "true"),
        with_limit("fast", "openshift.io/gpu", 1),
        with_limit("fast", FAST, 0),
        with_init_container(None),
    ] {
        ensure_denied(&admin, &pod).await?;
    }
    for pod in [
        plain("app"),
        world::pod("app", "istio-cni"),
        world::pod(
            "app",
            "other, istio-cni@fast, fast/istio-cni, fast-er, vlanx100",
        ),
        labeled("app", "with-mesh", "true"),
        with_limit("fast", FAST, 1),
        with_init_container(Some("Always")),
    ] {
        admin.ask_create(&pod).await?.object()?;
    }

    scene.operator.start()?;
    eventually(PATIENCE, "the VF", async || {
        let pod = admin
            .ask_create(&world::pod("app", "fast"))
            .await?
            .object()?;
        ensure!(fast_nics(&pod) == "1", "{pod}");
        Ok(())
    })
    .await?;
    scene.is_ready().await?;
    ensure!(
        has_conditions(&admin, |_| true).await? == after + 1,
        "the restart has written"
    );
    Ok(())
}

/// The API server denies a pod whose conditions exceed its budget, even if the injector runs.
#[tokio::test]
async fn long_lists_and_annotations_deny_no_pod_while_the_injector_runs() -> Result<()> {
    let mut scene = Scene::registered().await?;
    let admin = scene.admin().clone();
    let before = has_conditions(&admin, |text| text.contains(FAST)).await?;
    let create = async |numbers: std::ops::Range<u32>| {
        let admin = &admin;
        let create = |number| async move {
            let resource = format!("openshift.io/r{}", number % 100);
            admin
                .create(&definition(&format!("net-{number:05}"), &resource))
                .await
                .map(drop)
        };
        let created = stream::iter(numbers).map(create).buffer_unordered(4);
        created.try_collect::<()>().await
    };
    let admits_large_pods = async || {
        for length in [8 * 1024, 120 * 1024, 200 * 1024] {
            for name in ["fast", "istio-cni"] {
                let text = format!(r#"[{{"name": "{name}", "namespace": "default"}}]"#);
                let text = text.clone() + &" ".repeat(length - text.len());
                let mut pod = world::pod("app", &text);
                if length < 200 * 1024 {
                    pod["metadata"]["annotations"][DEFAULT_NETWORK] = text.into();
                }
                admin.ask_create(&pod).await?.object()?;
            }
        }
        anyhow::Ok(())
    };
    admin.create(&definition("istio-cni", "")).await?;
    create(0..190).await?;
    has_conditions(&admin, |text| text.matches("net-0").count() == 190).await?;
    tokio::time::sleep(Duration::from_millis(200)).await;
    admits_large_pods().await?;

    create(190..1000).await?;
    let after = has_conditions(&admin, |text| !text.contains("net-0")).await?;
    ensure!(after - before <= 20, "{} writes", after - before);
    admits_large_pods().await?;
    scene.operator.stop().await?;
    ensure_denied(&admin, &world::pod("app", "net-00999")).await?;
    admin
        .ask_create(&with_limit("fast", FAST, 1))
        .await?
        .object()?;
    admin.ask_create(&plain("app")).await?.object().map(drop)
}
