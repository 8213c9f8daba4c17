//! The validation of custom resources on a running cluster: concurrent requests, changes of the
//! cluster and invalid stored objects. `src/rules/validate` has the tests of the rules.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::{Context, Result, ensure};
use futures::{StreamExt as _, TryStreamExt as _};
use http::Method;
use serde_json::{Value, json};

use crate::support::gateway::Trouble;
use crate::support::kinds::{
    ADMISSION_POLICY_BINDING, CONFIG, CONFIG_MAP, Kind, NAD, NETWORK, NODE_STATE, POLICY, POOL,
};
use crate::support::operator::binary;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::user::{Answer, DeniedBy, User};
use crate::support::wait::{Delays, eventually};
use crate::support::{NAMESPACE, assets, cli, world};

const ROUNDS: usize = 1_000;
/// The number of concurrent loops. Each loop uses its own virtual functions.
const LANES: usize = 8;

/// Returns a policy for these virtual functions of the Intel NIC that both workers have.
fn policy(name: &str, pf_name: &str) -> Value {
    let spec = json!({
        "resourceName": name.replace('-', "_"),
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 64,
        "nicSelector": { "pfNames": [pf_name] },
    });
    world::custom(POLICY, name, &spec)
}

/// Fails unless a webhook has denied the request with this message.
fn is_denied(answer: &Answer, part: &str) -> Result<()> {
    ensure!(
        answer.denied_by() == Some(DeniedBy::Webhook) && answer.message().contains(part),
        "expected a denial with {part:?}, got {} {}",
        answer.code,
        answer.message()
    );
    Ok(())
}

#[tokio::test]
async fn a_policy_is_compared_with_the_policy_before_it() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let lanes = (0..LANES).map(async |lane| {
        // Each loop uses four virtual functions, so that the loops do not affect each other.
        let first = lane * 4;
        let stored_range = format!("ens1f0#{first}-{}", first + 1);
        let free_range = format!("ens1f0#{}-{}", first + 2, first + 3);
        let overlapping = format!("ens1f0#{}-{}", first + 1, first + 2);
        let (stored, asked) = (format!("stored-{lane}"), format!("asked-{lane}"));
        for round in 0..ROUNDS / LANES {
            admin.create(&policy(&stored, &stored_range)).await?;
            let answer = admin.ask_create(&policy(&asked, &overlapping)).await?;
            is_denied(&answer, &format!("overlaps policy \"{stored}\""))
                .with_context(|| format!("lane {lane}, round {round}"))?;
            admin
                .ask_create(&policy(&asked, &free_range))
                .await?
                .object()?;
            admin.delete(POLICY, &stored).await?;
        }
        Ok::<_, anyhow::Error>(())
    });
    futures::future::try_join_all(lanes).await.map(drop)
}

#[tokio::test]
async fn concurrent_reviews_do_not_affect_each_other() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut too_many = policy("bad", "ens1f0");
    too_many["spec"]["numVfs"] = 65.into();
    let nowhere = policy("nowhere", "ens9f9");
    let mut off = world::config(&both_webhooks());
    off["spec"]["configDaemonEnvVars"] = json!({ "NODE_NAME": "x" });
    let network = |namespace: &str| {
        let spec = json!({ "resourceName": "r", "networkNamespace": "default" });
        let mut network = world::custom(NETWORK, "net", &spec);
        network["metadata"]["namespace"] = namespace.into();
        network
    };
    let reviews = [
        (policy("good", "ens1f0"), None),
        (too_many, Some("spec.numVfs")),
        (nowhere, Some("ens9f9")),
        (policy("good-range", "ens1f0#0-7"), None),
        (off, Some("spec.configDaemonEnvVars[NODE_NAME]")),
        (network(NAMESPACE), None),
        (network("default"), Some("spec.networkNamespace")),
        (world::pod("good", "fast"), None),
        (world::pod("bad", "a/b/c"), Some("a/b/c")),
    ];
    // Each round has about one valid and one invalid policy.
    let all = reviews.iter().cycle().take(2 * ROUNDS);
    futures::stream::iter(all)
        .map(async |(object, error)| {
            let answer = if object["kind"] == CONFIG.name {
                admin.ask_update(object).await?
            } else {
                admin.ask_create(object).await?
            };
            match error {
                None => answer.object().map(drop),
                Some(part) => is_denied(&answer, part),
            }
        })
        .buffer_unordered(32)
        .try_collect()
        .await
}

#[tokio::test]
async fn a_new_supported_nic_applies() -> Result<()> {
    change_supported_nics().await.map(drop)
}

/// Removes and adds a supported NIC, and waits until the webhook knows each change.
pub(crate) async fn change_supported_nics() -> Result<Delays> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let asked = policy("nics", "ens1f0");
    let none = json!({ "Intel_i40e_XXV710": null, "Intel_ice_E810-C": null });
    let one = json!({ "Intel_i40e_XXV710": "8086 158b 154c" });
    let mut delays = Delays::default();
    for (lines, allowed) in [(none, false), (one, true)] {
        admin
            .merge(CONFIG_MAP, "supported-nic-ids", &json!({ "data": lines }))
            .await?;
        delays
            .measure("the list to count", async || {
                let answer = admin.ask_create(&asked).await?;
                ensure!(answer.allowed() == allowed, "{}", answer.message());
                if !allowed {
                    is_denied(&answer, "supported-nic-ids")?;
                }
                Ok(())
            })
            .await?;
    }
    Ok(delays)
}

#[tokio::test]
async fn with_dev_mode_unsupported_nics_are_allowed() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene
        .admin()
        .delete(CONFIG_MAP, "supported-nic-ids")
        .await?;
    scene.operator.set("DEV_MODE", "TRUE");
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.is_validating().await?;
    let answer = scene.admin().ask_create(&policy("nics", "ens1f0")).await?;
    answer.object()?;
    // The other rules still apply.
    let mut too_many = policy("nics", "ens1f0");
    too_many["spec"]["numVfs"] = 65.into();
    is_denied(&scene.admin().ask_create(&too_many).await?, "spec.numVfs")
}

#[tokio::test]
async fn invalid_stored_objects_are_ignored() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let admin = scene.admin();
    // The webhook is not registered yet, so that the objects are stored.
    admin.create(&policy("broken", "ens1#3")).await?;
    admin.create(&policy("stored", "ens1f0#0-3")).await?;
    let mut without_status = world::custom(NODE_STATE, "worker-9", &json!({}));
    without_status["spec"] = json!({});
    admin.create(&without_status).await?;
    let line = json!({ "data": { "upper_case": "8086 1572 154C" } });
    admin.merge(CONFIG_MAP, "supported-nic-ids", &line).await?;

    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene.is_ready().await?;
    scene.is_validating().await?;
    let admin = scene.admin();
    for _ in 0..3 {
        admin
            .ask_create(&policy("asked", "ens1f0#4-7"))
            .await?
            .object()?;
        let answer = admin.ask_create(&policy("asked", "ens1f0#3-4")).await?;
        is_denied(&answer, "overlaps policy \"stored\"")?;
    }
    // Users can correct an invalid object.
    let corrected = admin.ask_update(&policy("broken", "ens1f0#8-9")).await?;
    corrected.object()?;

    let (_, metrics) = scene.operator.metrics().get("/metrics").await?;
    let log = scene.operator.log(usize::MAX);
    for (store, name) in [
        ("sriovnetworknodepolicies", "broken"),
        ("configmaps/supported-nic-ids", "upper_case"),
    ] {
        let metric = format!("sriov_operator_store_ignored_total{{store=\"{store}\"}} 1\n");
        ensure!(metrics.contains(&metric), "no {metric} in {metrics}");
        let lines = log
            .lines()
            .filter(|line| line.contains("ignoring malformed object") && line.contains(name));
        ensure!(lines.count() == 1, "not one line about {name}");
    }
    Ok(())
}

#[tokio::test]
async fn check_has_the_same_result_as_the_webhook() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    admin.create(&policy("stored", "ens1f0#0-3")).await?;
    let mut many_errors = policy("many", "ens1f0#2-70");
    many_errors["spec"]["resourceName"] = "a.b".into();
    many_errors["spec"]["mtu"] = 9_000.into();
    // The request replaces the config, but `check` applies it, which would keep an omitted toggle.
    let unknown_gate = json!({
        "enableInjector": false, "enableOperatorWebhook": true,
        "featureGates": { "parallelNics": true },
    });
    let asked = [
        policy("fine", "ens1f0#4-7"),
        policy("nowhere", "ens1f9"),
        policy("clash", "ens1f0#3-5"),
        policy("stored", "ens1f0#0-8"),
        many_errors,
        world::custom(POOL, "pool", &json!({ "maxUnavailable": "120%" })),
        world::custom(CONFIG, "other", &unknown_gate),
        world::custom(CONFIG, "default", &unknown_gate),
        world::pod("fine", "fast"),
        world::pod("missing", "slow"),
    ];
    for object in &asked {
        // The watch shows the same objects as a list, after a short delay.
        eventually(PATIENCE, "the same outcome", async || {
            let served = served(admin, object).await?;
            let checked = checked(&scene, object)?;
            ensure!(checked == served, "check: {checked:?}, server: {served:?}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn the_webhook_and_the_commands_warn_about_firmware_and_taken_names() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut status = admin.must_get(NODE_STATE, "worker-0").await?["status"].take();
    status["interfaces"][1]["linkSpeed"] = "100000 Mb/s".into();
    let nics = json!({ "interfaces": status["interfaces"] });
    admin.merge_status(NODE_STATE, "worker-0", &nics).await?;
    let mut infiniband = policy("infiniband", "ens2f0");
    json_patch::merge(
        &mut infiniband["spec"],
        &json!({ "numVfs": 4, "linkType": "ib", "isRdma": true }),
    );
    let spec = json!({ "resourceName": "r", "networkNamespace": "default" });
    let network = world::custom(NETWORK, "fast", &spec);
    let taken = "default/fast exists, and the operator did not create it";
    for (object, said) in [
        (&infiniband, "These become IB: ens2f0 on worker-0"),
        (&network, taken),
    ] {
        eventually(PATIENCE, "the warning", async || {
            for (allowed, _, warnings) in [served(admin, object).await?, checked(&scene, object)?] {
                ensure!(
                    allowed && warnings.iter().any(|it| it.contains(said)),
                    "{warnings:?}"
                );
            }
            Ok(())
        })
        .await?;
    }

    admin.create(&network).await?;
    let file = scene.cluster.directory().join("network.json");
    std::fs::write(&file, network.to_string())?;
    for line in [
        &format!("plan -f {}", file.display()),
        "generate --nic ens1f0 --vfs 4 --subnet 192.0.2.0/24 --ipam whereabouts --name fast",
        "verify fast --image=example.com/operator:1 --timeout=1s",
    ] {
        let arguments: Vec<&str> = line.split(' ').collect();
        let outcome = cli::run(&scene.cluster.admin_kubeconfig(), &arguments).await?;
        ensure!(outcome.err.contains(taken), "{line}: {outcome:?}");
    }

    // The own definition of a network is no conflict.
    let mut own = world::custom(NETWORK, "stored", &spec);
    admin.create(&own).await?;
    eventually(PATIENCE, "the definition", async || {
        admin.must_get(NAD, "default/stored").await
    })
    .await?;
    own["spec"]["vlan"] = 7.into();
    for (_, _, warnings) in [served(admin, &own).await?, checked(&scene, &own)?] {
        ensure!(
            warnings.iter().all(|it| !it.starts_with("metadata.name")),
            "{warnings:?}"
        );
    }
    Ok(())
}

/// The decision, the errors and the warnings.
type Outcome = (bool, BTreeSet<String>, BTreeSet<String>);

async fn served(admin: &User, object: &Value) -> Result<Outcome> {
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let answer = if name == "stored" || name == "default" {
        admin.ask_update(object).await?
    } else {
        admin.ask_create(object).await?
    };
    let mut errors: BTreeSet<String> = answer.causes().into_iter().collect();
    if errors.is_empty() && !answer.allowed() {
        let message = answer.message();
        let denial = message.split_once("denied the request: ");
        errors.insert(denial.map_or(message, |(_, denial)| denial).to_owned());
    }
    let warnings = answer.warnings.iter().cloned().collect();
    Ok((answer.allowed(), errors, warnings))
}

fn checked(scene: &Scene, object: &Value) -> Result<Outcome> {
    let file = tempfile::NamedTempFile::new()?;
    std::fs::write(file.path(), object.to_string())?;
    let output = Command::new(binary()?)
        .args(["check", "-o", "json", "--kubeconfig"])
        .arg(scene.cluster.admin_kubeconfig())
        .arg(file.path())
        .output()?;
    let report: Value = serde_json::from_slice(&output.stdout)
        .with_context(|| String::from_utf8_lossy(&output.stderr).into_owned())?;
    let allowed = report["allowed"] == true;
    ensure!(output.status.code() == Some(i32::from(!allowed)));
    let result = &report["objects"][0];
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let errors = result["errors"].as_array().into_iter().flatten();
    let errors = errors.map(|error| match text(&error["field"]).as_str() {
        "" => text(&error["message"]),
        field => format!("{field}: {}", text(&error["message"])),
    });
    let warnings = result["warnings"].as_array().into_iter().flatten();
    Ok((allowed, errors.collect(), warnings.map(text).collect()))
}

/// Before Kubernetes 1.38, the API server removes the deletion time from a POST, but not from a
/// server-side apply. It cannot read this time again, because its year in UTC has five digits.
#[tokio::test]
async fn a_new_object_cannot_have_a_deletion_time() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let apply = async |kind: Kind, spec: Value| {
        let mut object = world::custom(kind, "deleted", &spec);
        object["metadata"]["deletionTimestamp"] = "9999-12-31T23:59:59-05:00".into();
        let path = format!(
            "{}/deleted?fieldManager=a&dryRun=All",
            kind.collection(None)
        );
        let content_type = "application/apply-patch+yaml";
        admin
            .call(Method::PATCH, &path, content_type, Some(&object))
            .await
    };
    let reason = "a new object cannot have metadata.deletionTimestamp";
    let removes_time = assets::kubernetes_minor()? >= 38;
    let is_harmless = |answer: &Answer| {
        let is_denied = answer.denied_by() == Some(DeniedBy::Webhook);
        let lacks_time = answer.allowed() && answer.body["metadata"]["deletionTimestamp"].is_null();
        removes_time && (is_denied || lacks_time)
    };

    // No webhook gets these kinds.
    for kind in [NODE_STATE, NAD] {
        eventually(PATIENCE, "the denial", async || {
            let answer = apply(kind, json!({})).await?;
            // The whole answer has a new uid each time, which would count as progress.
            let (code, message) = (answer.code, answer.message());
            ensure!(
                is_harmless(&answer) || message.contains(reason),
                "{code} {message}"
            );
            Ok(())
        })
        .await?;
    }

    let mut generated = world::custom(NAD, "generated", &json!({}));
    generated["metadata"]["deletionTimestamp"] = Value::Null;
    admin.apply(&generated).await?;

    // The Operator Lifecycle Manager installs no admission policy.
    let binding = "new-objects.sriovnetwork.openshift.io";
    admin.delete(ADMISSION_POLICY_BINDING, binding).await?;
    for (kind, spec) in [
        (POLICY, policy("a", "ens1f0")["spec"].clone()),
        (POOL, json!({})),
        (CONFIG, json!({})),
        (NETWORK, json!({ "resourceName": "a" })),
    ] {
        eventually(PATIENCE, "the denial", async || {
            let answer = apply(kind, spec.clone()).await?;
            if is_harmless(&answer) {
                return Ok(());
            }
            is_denied(&answer, reason)
        })
        .await?;
    }
    Ok(())
}

/// Before Kubernetes 1.38, the API server drops such a time, and keeps the object.
#[tokio::test]
async fn an_invalid_deletion_time_does_not_skip_the_validation_of_an_update() -> Result<()> {
    let scene = Scene::registered().await?;
    let admin = scene.admin();
    let mut network = world::custom(NETWORK, "net", &json!({ "resourceName": "a" }));
    admin.create(&network).await?;
    network["spec"]["ipam"] = "{".into();
    let path = format!("{}/net?fieldManager=a&force=true", NETWORK.collection(None));
    for time in ["0001-01-01T00:00:00Z", "never"] {
        network["metadata"]["deletionTimestamp"] = time.into();
        let content_type = "application/apply-patch+yaml";
        let answer = admin.call(Method::PATCH, &path, content_type, Some(&network));
        let answer = answer.await?;
        if assets::kubernetes_minor()? < 38 || answer.code != 422 {
            is_denied(&answer, "spec.ipam")?;
        }
        let stored = admin.must_get(NETWORK, "net").await?;
        ensure!(stored["spec"]["ipam"].is_null(), "{stored}");
    }
    Ok(())
}

#[tokio::test]
async fn a_slow_list_of_the_policies_hides_no_conflict() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let gateway = scene.cluster.gateway(20).await?;
    scene.operator.reach(&gateway.url())?;
    let scene = scene.register().await?;
    let admin = scene.admin();
    admin.create(&policy("stored", "ens1f0#0-3")).await?;
    gateway.make(Trouble::SlowList(POLICY.plural, 3));
    let answer = admin.ask_create(&policy("a", "ens1f0#3-3")).await?;
    ensure!(answer.code == 403, "{answer:?}");
    is_denied(&answer, r#"overlaps policy "stored""#)?;

    gateway.make(Trouble::SlowList(POLICY.plural, 25));
    is_denied(
        &admin.ask_create(&policy("a", "ens1f0#3-3")).await?,
        "overlaps",
    )?;
    admin.create(&policy("first", "ens1f0#4-5")).await?;
    tokio::time::sleep(std::time::Duration::from_secs(4)).await;
    let answer = admin.ask_create(&policy("second", "ens1f0#4-5")).await?;
    is_denied(&answer, r#"overlaps policy "first""#)
}
