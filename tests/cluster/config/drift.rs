//! Changes of the operator's objects by others: the operator repairs them, records Events, and
//! backs off if the changes continue. An idle operator sends no requests.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use http::Method;
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::chart;
use crate::support::cluster::Cluster;
use crate::support::issuer::{Issuer, Role, StandIn};
use crate::support::kinds::{
    ACCOUNT, CLUSTER_ROLE_BINDING, CONFIG, CONFIG_MAP, DAEMON_SET, Kind, MUTATING, NAMESPACES,
    NETWORK_POLICY, ROLE_BINDING, SERVICE, VALIDATING, text,
};
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::user::User;
use crate::support::wait::{Delays, eventually, throughout};

const MANAGED_BY: &str = "app.kubernetes.io/managed-by";

/// Returns the parts of an object that users can see, without counters of the API server.
fn content(object: &Value) -> Value {
    let mut object = object.clone();
    if let Some(metadata) = object["metadata"].as_object_mut() {
        for field in [
            "resourceVersion",
            "uid",
            "generation",
            "creationTimestamp",
            "managedFields",
        ] {
            metadata.remove(field);
        }
        // The controller of DaemonSets counts in this annotation.
        if let Some(annotations) = metadata
            .get_mut("annotations")
            .and_then(Value::as_object_mut)
        {
            annotations.remove("deprecated.daemonset.template.generation");
        }
    }
    if let Some(fields) = object.as_object_mut() {
        fields.remove("status");
    }
    if let Some(spec) = object["spec"].as_object_mut() {
        // A new Service can get another address.
        spec.remove("clusterIP");
        spec.remove("clusterIPs");
    }
    object
}

async fn repaired(
    admin: &User,
    kind: Kind,
    name: &str,
    before: &Value,
    delays: &mut Delays,
) -> Result<()> {
    let what = format!("{} {name} to be repaired", kind.name);
    delays
        .measure(&what, async || {
            let now = content(&admin.must_get(kind, name).await?);
            ensure!(now == *before, "it is {now}, and was {before}");
            Ok(())
        })
        .await
}

/// Returns a JSON patch that changes an object of each kind.
fn patches_by_others() -> Vec<(Kind, &'static str, Value)> {
    let replace =
        |path: &str, value: Value| json!([{ "op": "replace", "path": path, "value": value }]);
    let orphan = json!([{ "op": "remove", "path": "/metadata/ownerReferences" }]);
    let nothing = json!([]);
    vec![
        (
            SERVICE,
            "operator-webhook-service",
            replace("/spec/selector", json!({ "app": "x" })),
        ),
        (ACCOUNT, "operator-webhook-sa", orphan.clone()),
        (
            ROLE_BINDING,
            "sriov-operator-device-plugin",
            replace("/subjects", nothing.clone()),
        ),
        (
            CLUSTER_ROLE_BINDING,
            "sriov-operator-metrics-exporter",
            replace("/subjects", nothing.clone()),
        ),
        (
            NETWORK_POLICY,
            "operator-webhook-allow-traffic-api-server",
            replace("/spec/ingress", nothing),
        ),
        (
            DAEMON_SET,
            "sriov-network-config-daemon",
            replace("/spec/template/spec/containers/0/image", "evil".into()),
        ),
        (
            MUTATING,
            "sriov-operator-webhook-config",
            replace("/webhooks/0/failurePolicy", "Ignore".into()),
        ),
        // With the rendered Service, this is invalid.
        (
            MUTATING,
            "network-resources-injector-config",
            replace(
                "/webhooks/0/clientConfig",
                json!({ "url": "https://localhost:1/" }),
            ),
        ),
        (
            VALIDATING,
            "sriov-operator-webhook-config",
            replace("/webhooks/0/clientConfig/caBundle", "".into()),
        ),
        (CONFIG_MAP, "nri-control-switches", orphan),
    ]
}

/// Returns a config with dedicated webhooks and the metrics exporter, so that an object of every
/// kind exists. No webhook server runs.
async fn everything() -> Result<Scene> {
    let mut scene = Scene::installed().await?;
    chart::grant(scene.admin(), "dedicated").await?;
    scene.operator.set("ADMISSION_SERVING", "dedicated");
    scene.lacks_webhook_server = true;
    scene.operator.set_exporter_images();
    scene.operator.start()?;
    let mut spec = both_webhooks();
    spec["featureGates"] = json!({ "metricsExporter": true });
    scene.configure(&spec).await?;
    let status = json!({ "currentNumberScheduled": 1, "desiredNumberScheduled": 1,
        "numberMisscheduled": 0, "numberReady": 1 });
    for name in ["operator-webhook", "network-resources-injector"] {
        eventually(PATIENCE, name, async || {
            scene.admin().merge_status(DAEMON_SET, name, &status).await
        })
        .await?;
    }
    scene.is_ready().await?;
    Ok(scene)
}

#[tokio::test]
async fn changes_of_each_kind_are_repaired_and_recorded() -> Result<()> {
    change_each_kind().await.map(drop)
}

/// Changes and deletes an object of each kind, and waits for the repairs and their Events.
pub(crate) async fn change_each_kind() -> Result<Delays> {
    let scene = everything().await?;
    scene.is_quiet("with workloads of their own").await?;
    let mut delays = Delays::default();
    for (kind, name, change) in &patches_by_others() {
        let path = format!("{}/{name}?fieldManager=other-tool", kind.collection(None));
        let before = content(&scene.admin().must_get(*kind, name).await?);
        let label = json!([{ "op": "remove", "path": format!("/metadata/labels/{}", MANAGED_BY.replace('/', "~1")) }]);
        for patch in [change, &label] {
            scene
                .admin()
                .call(
                    Method::PATCH,
                    &path,
                    "application/json-patch+json",
                    Some(patch),
                )
                .await?
                .object()
                .with_context(|| format!("{} {name}", kind.name))?;
            repaired(scene.admin(), *kind, name, &before, &mut delays).await?;
            if *kind == SERVICE {
                // Changes during one repair share an Event, so the next change waits.
                let note = "Service operator-webhook-service was changed by other-tool";
                scene.records_events(&[("DriftRepaired", note)]).await?;
            }
        }
        scene.admin().delete(*kind, name).await?;
        repaired(scene.admin(), *kind, name, &before, &mut delays).await?;
    }
    scene
        .records_events(&[
            (
                "DriftRepaired",
                "RoleBinding sriov-operator-device-plugin was deleted",
            ),
            (
                "DriftRepaired",
                "ConfigMap nri-control-switches was deleted",
            ),
        ])
        .await?;

    fields_of_others_stay(&scene).await?;
    scene.was_allowed_everything()?;
    Ok(delays)
}

/// Adds a variable to a container and a label, which the operator does not own.
async fn fields_of_others_stay(scene: &Scene) -> Result<()> {
    let path = format!(
        "{}/sriov-device-plugin?fieldManager=other-tool",
        DAEMON_SET.collection(None)
    );
    let addition = json!([
        { "op": "add", "path": "/spec/template/spec/containers/0/env/-", "value": { "name": "UNMANAGED", "value": "1" } },
        { "op": "add", "path": "/metadata/labels/unmanaged", "value": "yes" },
    ]);
    let unmanaged = scene
        .admin()
        .call(
            Method::PATCH,
            &path,
            "application/json-patch+json",
            Some(&addition),
        )
        .await?
        .object()?;
    throughout(Duration::from_secs(2), "what others added", async || {
        let now = scene
            .admin()
            .must_get(DAEMON_SET, "sriov-device-plugin")
            .await?;
        ensure!(
            now["metadata"]["resourceVersion"] == unmanaged["metadata"]["resourceVersion"],
            "the object was changed"
        );
        Ok(())
    })
    .await
}

#[tokio::test]
async fn an_idle_operator_sends_no_requests_and_backs_off_from_a_conflict() -> Result<()> {
    let mut scene = Scene::registered().await?;
    scene.is_quiet("while idle").await?;

    // Changes of the status or of other fields do not trigger a reconcile.
    let mark = scene.mark()?;
    let status = json!({ "injector": "unmanaged" });
    scene
        .admin()
        .merge_status(CONFIG, "default", &status)
        .await?;
    let note = json!({ "metadata": { "annotations": { "note": "unmanaged" } } });
    scene.admin().merge(CONFIG, "default", &note).await?;
    scene
        .stays_quiet(&mark, "after a change of the status")
        .await?;

    // A change of the config that changes no object only writes the status of the new generation.
    let before = scene.requests()?.len();
    scene.ready_with(&json!({ "disableDrain": true })).await?;
    tokio::time::sleep(Duration::from_secs(1)).await;
    let since = scene.requests()?.split_off(before);
    ensure!(
        since.len() == 1 && since[0].uri.contains("/default/status"),
        "it asked {since:?}"
    );

    // The operator names a field manager that continues, and repairs the object less and less
    // often.
    let name = "network-resources-injector-service";
    let evil = json!({ "spec": { "selector": { "app": "unmanaged" } } });
    let path = format!("{}/{name}?fieldManager=insister", SERVICE.collection(None));
    let before = scene.writes()?.len();
    let keep_changing = async || -> Result<()> {
        loop {
            let merge = "application/merge-patch+json";
            let answer = scene.admin().call(Method::PATCH, &path, merge, Some(&evil));
            answer.await?.object()?;
            tokio::time::sleep(Duration::from_millis(30)).await;
        }
    };
    // The conflict ends with the next repair, so the changes continue until the condition names it.
    let is_named = async {
        tokio::time::sleep(Duration::from_secs(4)).await;
        let texts = ["Service network-resources-injector-service", "insister"];
        scene.is_not_ready("OperatorConfigSyncFailed", &texts).await
    };
    tokio::select! {
        failed = keep_changing() => failed?,
        named = is_named => drop(named?),
    }
    let repairs = scene
        .writes()?
        .split_off(before)
        .iter()
        .filter(|call| call.uri.contains(name))
        .count();
    ensure!(
        (5..=8).contains(&repairs),
        "it was repaired {repairs} times"
    );
    scene
        .records_events(&[("FieldManagerConflict", "insister")])
        .await?;
    // After the other field manager stops, the object is correct.
    eventually(PATIENCE, "the last repair", async || {
        let service = scene.admin().must_get(SERVICE, name).await?;
        ensure!(
            service["spec"]["selector"] == json!({ "app.kubernetes.io/name": "sriov-operator" }),
            "{service}"
        );
        Ok(())
    })
    .await?;
    scene.is_ready().await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn an_idle_operator_sends_no_requests_with_certificates_of_others() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set(
        "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED",
        "true",
    );
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    let issuer = Issuer::new("cert-manager")?;
    let _stand_in = StandIn::start(scene.admin(), Role::CertManager, issuer);
    scene.is_ready().await?;
    scene.is_quiet("with cert-manager").await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn a_deletion_leaves_nothing_behind_without_an_operator() -> Result<()> {
    let mut scene = Scene::on(Cluster::boot().await?.with_controller_manager()?).await?;
    // The controller manager starts in the background, and its ServiceAccount must not count as an
    // object of the operator.
    eventually(PATIENCE, "the default ServiceAccount", async || {
        scene.admin().must_get(ACCOUNT, "default").await
    })
    .await?;
    let before = scene.objects().await?;
    scene.operator.set_exporter_images();
    scene.operator.start()?;
    let mut spec = both_webhooks();
    spec["featureGates"] = json!({ "metricsExporter": true });
    for _ in 0..2 {
        scene.configure(&spec).await?;
        scene.is_ready().await?;
        scene.admin().delete(CONFIG, "default").await?;
        scene.is_as_before(&before).await?;
    }

    // The Namespace is deleted while no operator runs. The cluster-scoped objects are deleted with
    // it.
    scene.configure(&spec).await?;
    scene.is_ready().await?;
    let owned = scene
        .admin()
        .must_get(CLUSTER_ROLE_BINDING, "sriov-operator-metrics-exporter")
        .await?;
    ensure!(
        owned["metadata"]["ownerReferences"][0]["kind"] == "Namespace",
        "{owned}"
    );
    scene.operator.kill();
    scene
        .admin()
        .merge(
            CONFIG,
            "default",
            &json!({ "metadata": { "finalizers": null } }),
        )
        .await?;
    scene.admin().delete(NAMESPACES, NAMESPACE).await?;
    eventually(
        Duration::from_secs(90),
        "everything to be deleted",
        async || {
            let namespace = scene.admin().get(NAMESPACES, NAMESPACE).await?;
            ensure!(namespace.is_none(), "the Namespace is there");
            let left = scene.webhooks().await?;
            ensure!(left.is_empty(), "these objects still exist: {left:?}");
            let binding = scene
                .admin()
                .get(CLUSTER_ROLE_BINDING, text(&owned, "/metadata/name"))
                .await?;
            ensure!(binding.is_none(), "the ClusterRoleBinding is there");
            Ok(())
        },
    )
    .await
}
