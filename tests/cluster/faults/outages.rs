//! Outages and attacks: an API server that is away, slow or denies requests, and clients that may
//! not call the webhooks.

use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use rustls::CipherSuite;
use serde_json::{Value, json};

use crate::support::NAMESPACE;
use crate::support::caller::{Caller, Reply, creation};
use crate::support::cluster::Cluster;
use crate::support::gateway::{Trouble, most_repeated};
use crate::support::issuer::{CONFIGURATIONS, live_bundle, validating_path};
use crate::support::kinds::{DAEMON_SET, NAD, POLICY, SERVICE, text};
use crate::support::scene::{INJECTOR_WEBHOOK, PATIENCE, Scene, both_webhooks};
use crate::support::wait::eventually;
use crate::support::{is_long, world};

pub(crate) const POLICIES: [&str; 3] = [
    "sriovnetwork.openshift.io",
    "v1",
    "sriovnetworknodepolicies",
];
const PODS: [&str; 3] = ["", "v1", "pods"];

/// The time during which caches are certainly current. Their last event can be a minute old when
/// the API server stops.
const FRESH: Duration = Duration::from_secs(25);

/// The duration of each outage of the API server: some minutes with `LONG=1` (`make long`).
fn outage_duration() -> Duration {
    Duration::from_secs(if is_long() { 150 } else { 6 })
}

pub(crate) fn policy(vfs: u32) -> Value {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": vfs,
        "priority": 99,
        "deviceType": "netdevice",
        "isRdma": false,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, "nics", &spec)
}

fn network(name: &str) -> Value {
    json!({
        "apiVersion": NAD.api_version,
        "kind": NAD.name,
        "metadata": {
            "name": name,
            "namespace": "default",
            "annotations": { "k8s.v1.cni.cncf.io/resourceName": format!("openshift.io/{name}") },
        },
        "spec": { "config": "{}" },
    })
}

/// Calls the operator webhook like the API server.
pub(crate) async fn caller(scene: &Scene) -> Result<Caller> {
    let (kind, name) = CONFIGURATIONS[0];
    let bundle = live_bundle(scene.admin(), kind, name).await?;
    let name = format!("operator-webhook-service.{NAMESPACE}.svc");
    Caller::new(scene.operator.webhook(), &name, &bundle)
}

/// Checks that a pod with this network gets its resource.
pub(crate) async fn injects(scene: &Scene, name: &str) -> Result<()> {
    let pod = world::pod("app", name);
    let pod = scene.admin().ask_create(&pod).await?.object()?;
    let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
    let resource = match name {
        "fast" => "openshift.io/fast_nics".to_owned(),
        other => format!("openshift.io/{other}"),
    };
    ensure!(limits[&resource] == "1", "the pod's limits are {limits}");
    Ok(())
}

#[tokio::test]
async fn without_the_api_server_the_webhooks_respond_and_everything_resumes() -> Result<()> {
    let mut scene = Scene::registered().await?;
    injects(&scene, "fast").await?;
    let caller = caller(&scene).await?;
    let path = &*validating_path(scene.admin()).await?;
    let pod = creation(PODS, &world::pod("app", "fast"));
    let policies = [policy(8), policy(500)].map(|policy| creation(POLICIES, &policy));
    // The client must try again.
    let later = |reply: &Reply| reply.code == 503 && reply.head.contains("retry-after: 1");
    let check_answers = async |away: Duration| -> Result<()> {
        let pod = caller.review("/mutate", &pod).await?;
        let old = later(&pod) && away > FRESH;
        ensure!(old || pod.body["response"]["patch"].is_string(), "{pod:?}");
        for (policy, allowed) in policies.iter().zip([true, false]) {
            let reply = caller.review(path, policy).await?;
            // The operator does not check conflicts with a list that can be outdated.
            ensure!(
                later(&reply) || reply.body["response"]["allowed"] == allowed,
                "{reply:?}"
            );
        }
        Ok(())
    };
    check_answers(Duration::ZERO).await?;
    let open = scene.operator.open_files()?;
    scene.probe_rarely();

    for _ in 0..2 {
        scene.cluster.stop_api_server();
        let away = Instant::now();
        while away.elapsed() < outage_duration() {
            check_answers(away.elapsed())
                .await
                .context("with the API server away")?;
            // The replica stays ready during the whole outage, because no replica could answer the
            // first calls otherwise.
            scene.operator.health().ready().await?;
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        // A network that is not in the cache cannot be found. The response says so, and the API
        // server tries again.
        let unknown = creation(PODS, &world::pod("app", "unknown"));
        let reply = caller.review("/mutate", &unknown).await?;
        ensure!(later(&reply), "{reply:?}");
        scene.cluster.start_api_server().await?;
    }

    // The watches, the webhooks and the Lease work again.
    scene.admin().create(&network("later")).await?;
    eventually(PATIENCE, "the caches to be current", async || {
        injects(&scene, "later").await
    })
    .await?;
    let (kind, name) = CONFIGURATIONS[2];
    eventually(PATIENCE, "the repairs to continue", async || {
        scene.admin().delete(kind, name).await?;
        tokio::time::sleep(Duration::from_secs(1)).await;
        scene.admin().must_get(kind, name).await.map(drop)
    })
    .await?;
    scene.is_ready().await?;
    scene.operator.ready().await?;
    eventually(PATIENCE, "the old connections to be closed", async || {
        let now = scene.operator.open_files()?;
        ensure!(now <= open + 12, "{now} files are open, {open} were before");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_operator_waits_for_an_api_server_that_denies_or_does_not_respond() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let gateway = scene.cluster.gateway(21).await?;
    scene.operator.reach(&gateway.url())?;
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.is_called().await?;
    injects(&scene, "fast").await?;

    for (index, trouble) in [
        Trouble::TooManyRequests(2),
        Trouble::Gone,
        Trouble::Broken,
        Trouble::Silence,
    ]
    .into_iter()
    .enumerate()
    {
        gateway.asked();
        gateway.make(trouble);
        tokio::time::sleep(Duration::from_secs(5)).await;
        injects(&scene, "fast")
            .await
            .with_context(|| format!("under {trouble:?}"))?;
        let asked = gateway.asked();
        println!("{trouble:?}: {} requests", asked.len());
        // The operator continues to try, with pauses.
        ensure!(asked.len() < 400, "{} requests in 5 s", asked.len());
        if trouble == Trouble::TooManyRequests(2) {
            // The watch of the config sends only a few requests in this time.
            let (count, request) = most_repeated(&asked);
            ensure!(count <= 15, "{count} times {request}");
        }
        gateway.make(Trouble::None);
        let name = format!("after-{index}");
        scene.admin().create(&network(&name)).await?;
        eventually(Duration::from_secs(60), "current caches", async || {
            injects(&scene, &name).await
        })
        .await
        .with_context(|| format!("after {trouble:?}"))?;
        let (kind, name) = CONFIGURATIONS[0];
        let uid = scene.admin().must_get(kind, name).await?["metadata"]["uid"].clone();
        scene.admin().delete(kind, name).await?;
        eventually(Duration::from_secs(60), "repairs", async || {
            let again = scene.admin().must_get(kind, name).await?;
            ensure!(again["metadata"]["uid"] != uid);
            Ok(())
        })
        .await
        .with_context(|| format!("after {trouble:?}"))?;
    }
    scene.is_ready().await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_webhook_server_runs_longer_than_its_registration() -> Result<()> {
    let scene = Scene::registered().await?;
    let service = "operator-webhook-service";
    let off = json!({ "enableOperatorWebhook": false });
    let began = Instant::now();
    scene.reconfigure(&off).await?;
    scene.is_deleted(SERVICE, service).await?;
    // The server still answers calls of an API server that does not know about the deletion.
    ensure!(
        began.elapsed() >= Duration::from_secs(1),
        "the Service was deleted too early"
    );
    ensure!(scene.webhooks().await? == INJECTOR_WEBHOOK);
    Ok(())
}

#[tokio::test]
async fn the_configured_tls_versions_and_cipher_suites_are_used() -> Result<()> {
    let suites = [
        (
            CipherSuite::TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
            &rustls::version::TLS12,
        ),
        (
            CipherSuite::TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
            &rustls::version::TLS12,
        ),
        (
            CipherSuite::TLS13_AES_128_GCM_SHA256,
            &rustls::version::TLS13,
        ),
    ];
    let mut scene = Scene::registered().await?;
    for (suites_set, minimum, accepted) in [
        ("", "", [true, true, true]),
        (
            "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,TLS_AES_256_GCM_SHA384,TLS_RSA_WITH_AES_128_CBC_SHA",
            "",
            [true, false, false],
        ),
        ("", "VersionTLS13", [false, false, true]),
        ("", "VersionTLS10", [true, true, true]),
    ] {
        scene.operator.stop().await?;
        scene.operator.set("TLS_CIPHER_SUITES", suites_set);
        scene.operator.set("TLS_MIN_VERSION", minimum);
        scene.operator.start()?;
        scene.operator.ready().await?;
        let caller = caller(&scene).await?;
        for ((suite, version), accepted) in suites.iter().zip(accepted) {
            let caller = caller.clone().with_version(version).with_suites(&[*suite]);
            let answer = caller.connect().await;
            ensure!(
                answer.is_ok() == accepted,
                "{suite:?} with {suites_set:?} {minimum:?}: {answer:?}"
            );
        }
        // Every setting contains a version and a cipher suite of the API server. The proxy needs a
        // moment to find the new process.
        eventually(PATIENCE, "the injector", async || {
            injects(&scene, "fast").await
        })
        .await?;
    }
    Ok(())
}

#[tokio::test]
async fn with_a_client_ca_only_the_api_server_can_call() -> Result<()> {
    let cluster = Cluster::boot_with_client_certificate().await?;
    let mut scene = Scene::on(cluster).await?;
    let ca = scene.cluster.pki().file("ca.crt");
    scene.operator.argument(&format!("--client-ca-file={ca}"));
    scene
        .operator
        .set("CLIENT_ALLOWED_NAMES", "admin,kube-apiserver");
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    scene.is_called().await?;
    // The API server presents its certificate, and gets a response.
    injects(&scene, "fast").await?;
    let answer = scene.admin().ask_create(&policy(500)).await?;
    ensure!(answer.message().contains("spec.numVfs"), "{answer:?}");

    let caller = caller(&scene).await?;
    let path = &*validating_path(scene.admin()).await?;
    let review = creation(POLICIES, &policy(8));
    let pki = scene.cluster.pki();
    let known = caller
        .clone()
        .with_identity(&pki.admin_certificate, &pki.admin_key);
    let reply = known.review(path, &review).await?;
    ensure!(reply.body["response"]["allowed"] == true, "{reply:?}");
    let untrusted = crate::support::issuer::Issuer::new("untrusted")?.issue_for("admin")?;
    let untrusted = caller
        .clone()
        .with_identity(&untrusted.certificate, &untrusted.key);
    for denied in [&caller, &untrusted] {
        ensure!(
            denied.review(path, &review).await.is_err(),
            "a client without a certificate of the CA gets an answer"
        );
    }

    // A certificate of the same CA with another name is not accepted.
    scene.operator.stop().await?;
    scene.operator.set("CLIENT_ALLOWED_NAMES", "kube-apiserver");
    scene.operator.start()?;
    scene.operator.ready().await?;
    ensure!(
        known.review(path, &review).await.is_err(),
        "a client with another name gets an answer"
    );
    let answer = scene.admin().ask_create(&policy(8)).await?;
    ensure!(!answer.allowed(), "the policy was not denied: {answer:?}");
    ensure!(!text(&answer.body, "/message").is_empty());
    Ok(())
}

/// Returns JSON whose strings contain JSON, and so on. A decoder that follows the strings reaches a
/// depth of 17,000.
fn nested_in_strings() -> String {
    let (open, close) = ("[".repeat(120), "]".repeat(120));
    (0..140).fold("0".to_owned(), |inner, _| {
        let inner = inner.replace('\\', "\\u005c").replace('"', "\\u0022");
        format!(r#"{open}{{"$serde_json::private::RawValue":"{inner}"}}{close}"#)
    })
}

#[tokio::test]
async fn json_in_strings_does_not_overflow_the_stack() -> Result<()> {
    let scene = Scene::registered().await?;
    let nested = nested_in_strings();
    let mut nad = network("nested");
    nad["spec"]["config"] = nested.clone().into();
    scene.admin().create(&nad).await?;
    injects(&scene, "nested").await?;

    let caller = caller(&scene).await?;
    let path = &*validating_path(scene.admin()).await?;
    let networks = format!(r#"[{{"name":"fast","cni-args":{{"x":{nested}}}}}]"#);
    let pod = creation(PODS, &world::pod("app", &networks));
    let mut nics = policy(8);
    nics["spec"] = serde_json::from_str(&nested)?;
    for (path, review) in [("/mutate", pod), (path, creation(POLICIES, &nics))] {
        let reply = caller.review(path, &review).await?;
        ensure!(reply.code == 200, "{reply:?}");
    }
    injects(&scene, "fast").await
}

#[tokio::test]
async fn the_operator_continues_after_a_restore_of_etcd() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene
        .configure(&json!({ "enableInjector": false, "enableOperatorWebhook": false }))
        .await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    let backup = scene.cluster.directory().join("backup");
    let saved = scene.cluster.change_etcd(|data| {
        let status = Command::new("cp")
            .arg("-a")
            .args([data, &backup])
            .status()?;
        ensure!(status.success(), "failed to copy the data of etcd");
        Ok(())
    });
    saved.await?;

    // The restored cluster needs minutes to reach the versions that the operator has seen.
    scene.admin().create(&network("lost")).await?;
    for number in 0..500 {
        let change = json!({ "metadata": { "labels": { "number": number.to_string() } } });
        scene.admin().merge(NAD, "default/lost", &change).await?;
    }
    scene.ready_with(&json!({ "logLevel": 1 })).await?;
    // A restore takes longer than the pause between two attempts of a watch.
    scene.cluster.stop_api_server();
    tokio::time::sleep(Duration::from_secs(11)).await;
    let restored = scene.cluster.change_etcd(|data| {
        std::fs::remove_dir_all(data)?;
        Ok(std::fs::rename(&backup, data)?)
    });
    restored.await?;

    scene.reconfigure(&json!({ "useCDI": true })).await?;
    eventually(PATIENCE * 2, "the change of the config", async || {
        let plugin = scene
            .admin()
            .must_get(DAEMON_SET, "sriov-device-plugin")
            .await?;
        ensure!(plugin.to_string().contains("--use-cdi"), "{plugin}");
        Ok(())
    })
    .await
}

/// Every pod can fill the priority level that all ServiceAccounts share, with requests whose bodies
/// never end.
#[tokio::test]
async fn the_operator_shares_no_priority_level_with_other_pods() -> Result<()> {
    // The metrics of a control plane from the pool also count the requests of earlier tests.
    let scene = Scene::on(Cluster::boot().await?).await?.register().await?;
    let request = http::Request::get("/metrics").body(Vec::new())?;
    let metrics = scene.admin().client().request_text(request).await?;
    let has_requests = |schema: &str, level: &str| {
        metrics.contains(&format!(
            "apiserver_flowcontrol_dispatched_requests_total{{flow_schema=\"{schema}\",priority_level=\"{level}\"}}"
        ))
    };
    ensure!(has_requests(
        "sriov-network-operator",
        "sriov-network-operator"
    ));
    ensure!(has_requests(
        "sriov-network-operator-lease",
        "leader-election"
    ));
    ensure!(!has_requests("service-accounts", "workload-low"));
    Ok(())
}
