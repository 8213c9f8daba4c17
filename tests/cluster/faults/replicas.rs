//! Several replicas: all of them serve the webhooks, one writes, and the others continue if a
//! replica stops.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde_json::json;

use crate::support::kinds::{DAEMON_SET, LEASE, SECRET, text};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;

const LEASE_NAME: &str = "sriov-operator";
const LEADS: &str = "leader_election_master_status{name=\"sriov-operator\"}";
/// The time limit until all tasks notice the end of leadership, also on a busy machine.
pub(crate) const AT_ONCE: Duration = Duration::from_secs(5);
pub(crate) const LEASE_DURATION: Duration = Duration::from_secs(10);

pub(crate) fn elect(operator: &mut Operator) {
    operator.argument("--leader-elect-lease-duration=10s");
    operator.argument("--leader-elect-renew-deadline=8s");
    operator.argument("--leader-elect-retry-period=1s");
}

pub(crate) async fn leads(operator: &Operator) -> Result<bool> {
    Ok(operator.metric(LEADS).await? == Some(1.0))
}

pub(crate) async fn holder(scene: &Scene) -> Result<String> {
    let lease = scene.admin().must_get(LEASE, LEASE_NAME).await?;
    Ok(text(&lease, "/spec/holderIdentity").to_owned())
}

#[tokio::test]
async fn without_the_lease_a_replica_stops_writing_but_continues_to_serve() -> Result<()> {
    let scene = Scene::installed().await?;
    let mut scene = scene;
    elect(&mut scene.operator);
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let load = Load::start(scene.admin(), 20).await?;
    let identity = holder(&scene).await?;
    let other_holder = json!({ "spec": {
        "holderIdentity": "somebody-else",
        // Long enough for the checks below on a busy machine.
        "leaseDurationSeconds": 15,
        // The clock of the other replica can differ. Only the time of the observed change counts.
        "renewTime": "2099-01-01T00:00:00.000000Z",
    } });
    scene
        .admin()
        .merge(LEASE, LEASE_NAME, &other_holder)
        .await?;
    eventually(LEASE_DURATION, "leadership to end", async || {
        ensure!(!leads(&scene.operator).await?, "the replica still leads");
        Ok(())
    })
    .await?;
    let phase = "sriov_operator_rotation_phase{phase=\"stable\"}";
    eventually(
        AT_ONCE,
        "the metric of the rotation to disappear",
        async || {
            let value = scene.operator.metric(phase).await?;
            ensure!(value.is_none(), "the metric of the rotation exists");
            Ok(())
        },
    )
    .await?;
    // The replica does not write, but is ready.
    let name = "sriov-device-plugin";
    scene.admin().delete(DAEMON_SET, name).await?;
    tokio::time::sleep(Duration::from_secs(2)).await;
    ensure!(
        scene.admin().get(DAEMON_SET, name).await?.is_none(),
        "the replica writes without the Lease"
    );
    scene.operator.health().ready().await?;

    // The other replica never renews the Lease. This replica becomes the leader again, and applies
    // the changes.
    eventually(PATIENCE, "the replica to lead again", async || {
        ensure!(
            holder(&scene).await? == identity,
            "another replica holds the Lease"
        );
        scene.admin().must_get(DAEMON_SET, name).await.map(drop)
    })
    .await?;
    load.stop().await.has_no_failures(50)?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_readiness_probe_fails_if_the_webhooks_cannot_respond() -> Result<()> {
    let mut scene = Scene::installed().await?;
    // The bundles are provided, but the Secrets do not exist yet, so that no webhook can respond.
    let issuer = crate::support::issuer::Issuer::new("administrator")?;
    for of in ["OPERATOR", "INJECTOR"] {
        let variable = format!("ADMISSION_CONTROLLERS_CERTIFICATES_{of}_CA_CRT");
        scene.operator.set(&variable, &issuer.bundle());
    }
    scene.operator.start()?;
    scene.operator.ready().await?;
    let probe = scene.operator.health();
    let (code, body) = probe.get("/readyz?verbose").await?;
    ensure!(code == 200, "/readyz without a config answers {code}");
    for check in [
        "shutdown",
        "config-store",
        "cluster-stores",
        "pod-stores",
        "webhook-configurations",
        "serving",
    ] {
        ensure!(body.contains(&format!("[+]{check} ok")), "{body}");
    }
    scene.configure(&both_webhooks()).await?;
    let name = "operator-webhook-cert";
    eventually(PATIENCE, "the replica not to be ready", async || {
        let (code, body) = probe.get("/readyz").await?;
        ensure!(code == 503 && body.contains("[-]serving failed"), "{body}");
        ensure!(body.contains(name), "{body}");
        Ok(())
    })
    .await?;
    for (service, name) in crate::support::issuer::ENDPOINTS {
        let issued = issuer.issue(service)?;
        let issued = crate::support::issuer::secret(name, "Opaque", &issued, "");
        scene.admin().create(&issued).await?;
    }
    scene.operator.ready().await?;
    scene.is_ready().await?;
    ensure!(scene.admin().get(SECRET, name).await?.is_some());
    ensure!(probe.get("/healthz").await?.0 == 200);
    Ok(())
}

#[tokio::test]
async fn a_second_signal_ends_the_process_immediately() -> Result<()> {
    let mut scene = Scene::installed().await?;
    // After one signal, the process serves for this time.
    scene.operator.argument("--shutdown-delay=60s");
    scene.operator.start()?;
    eventually(PATIENCE, "the replica to lead", async || {
        ensure!(leads(&scene.operator).await?, "the replica does not lead");
        Ok(())
    })
    .await?;
    scene.operator.signal("TERM")?;
    // The Lease is released first, so that the next replica does not wait.
    eventually(PATIENCE, "the Lease to be released", async || {
        ensure!(holder(&scene).await?.is_empty(), "the Lease is held");
        Ok(())
    })
    .await?;
    scene.operator.signal("INT")?;
    let status = scene.operator.ended(Duration::from_secs(10)).await?;
    ensure!(status.code().context("a signal ended the process")? != 0);
    Ok(())
}
