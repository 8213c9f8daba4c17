//! The four certificate modes: which component writes which object, which certificates are
//! accepted, and changes between the modes.

use std::time::Duration;

use anyhow::{Context, Result, ensure};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::Method;
use serde_json::{Value, json};

use crate::support::issuer::{
    CONFIGURATIONS, ENDPOINTS, Issuer, Role, StandIn, live_bundle, secret,
};
use crate::support::kinds::{CONFIG, Kind, POLICY, SECRET, SERVICE, text};
use crate::support::load::Load;
use crate::support::operator::Operator;
use crate::support::scene::{INJECTOR_WEBHOOK, OPERATOR_WEBHOOKS, PATIENCE, Scene, both_webhooks};
use crate::support::wait::{Delays, eventually, throughout};
use crate::support::world;

const CA_SECRET: &str = "sriov-operator-ca";
const CERT_MANAGER: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";
const CA_CRT: [&str; 2] = [
    "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_CA_CRT",
    "ADMISSION_CONTROLLERS_CERTIFICATES_INJECTOR_CA_CRT",
];

pub(super) fn policy() -> Value {
    let spec = json!({
        "resourceName": "fast_nics",
        "nodeSelector": { "node-role.kubernetes.io/worker": "" },
        "numVfs": 8,
        "nicSelector": { "pfNames": ["ens1f0"] },
    });
    world::custom(POLICY, "nics", &spec)
}

/// Waits until both webhooks respond with certificates that their bundles verify.
pub(super) async fn both_answer(scene: &Scene) -> Result<()> {
    eventually(PATIENCE, "both webhooks to answer", async || {
        let stored = scene.admin().ask_create(&policy()).await?.object()?;
        ensure!(stored["spec"]["priority"] == 99, "not defaulted: {stored}");
        let pod = scene.admin().ask_create(&world::pod("app", "fast")).await?;
        let pod = pod.object()?;
        let limits = &pod["spec"]["containers"][0]["resources"]["limits"];
        ensure!(
            limits["openshift.io/fast_nics"] == "1",
            "not injected: {pod}"
        );
        Ok(())
    })
    .await
}

/// Writes the data of a Secret like an administrator with `kubectl edit`.
async fn edit(scene: &Scene, name: &str, data: &Value) -> Result<()> {
    let patch = json!({ "data": data });
    scene.admin().merge(SECRET, name, &patch).await.map(drop)
}

async fn set_bundle(
    scene: &Scene,
    kind: Kind,
    name: &str,
    bundle: &Value,
    manager: &str,
) -> Result<()> {
    let mut webhooks = scene.admin().must_get(kind, name).await?["webhooks"].clone();
    for webhook in webhooks.as_array_mut().into_iter().flatten() {
        webhook["clientConfig"]["caBundle"] = bundle.clone();
    }
    let path = format!("{}/{name}?fieldManager={manager}", kind.collection(None));
    let merge = "application/merge-patch+json";
    let answer = scene
        .admin()
        .call(
            Method::PATCH,
            &path,
            merge,
            Some(&json!({ "webhooks": webhooks })),
        )
        .await?;
    answer.object().map(drop)
}

/// Returns the bundles of all webhook configurations and the data of all Secrets, for comparisons.
async fn everything(scene: &Scene) -> Result<Vec<Value>> {
    let mut all = Vec::new();
    for (kind, name) in CONFIGURATIONS {
        all.push(scene.admin().must_get(kind, name).await?["webhooks"].clone());
    }
    for (_, name) in ENDPOINTS {
        all.push(scene.admin().must_get(SECRET, name).await?["data"].clone());
    }
    Ok(all)
}

fn conditions(config: &Value, kind: &str) -> String {
    world::condition(config, kind).map_or_default(|condition| condition.to_string())
}

/// Waits until a condition contains all these texts.
pub(super) async fn says(scene: &Scene, kind: &str, parts: &[&str]) -> Result<()> {
    eventually(PATIENCE, &format!("condition {kind}"), async || {
        let config = scene.admin().must_get(CONFIG, "default").await?;
        let condition = conditions(&config, kind);
        for part in parts {
            ensure!(condition.contains(part), "{part:?} is not in {condition}");
        }
        Ok(())
    })
    .await
}

#[tokio::test]
async fn self_signed_bundles_and_secrets_are_repaired_without_a_new_ca() -> Result<()> {
    damage_bundles_and_secrets().await.map(drop)
}

/// Damages each bundle and each serving Secret, and waits for the repairs.
pub(crate) async fn damage_bundles_and_secrets() -> Result<Delays> {
    let scene = Scene::registered().await?;
    both_answer(&scene).await?;
    let before = everything(&scene).await?;
    let untrusted = STANDARD.encode(Issuer::new("untrusted")?.bundle());

    let mut delays = Delays::default();
    for (index, (kind, name)) in CONFIGURATIONS.into_iter().enumerate() {
        // The bundle is emptied, replaced, and replaced with the field manager of the operator,
        // which field ownership does not show.
        for (bundle, manager) in [
            (json!(null), "kubectl"),
            (json!(untrusted), "kubectl"),
            (json!(untrusted), "sriov-operator"),
        ] {
            set_bundle(&scene, kind, name, &bundle, manager).await?;
            delays
                .measure(&format!("{name} to be repaired"), async || {
                    let now = &scene.admin().must_get(kind, name).await?["webhooks"];
                    ensure!(*now == before[index], "the webhooks of {name} are {now}");
                    Ok(())
                })
                .await?;
        }
    }

    let garbage = STANDARD.encode("garbage");
    for (_, name) in ENDPOINTS {
        for data in [
            json!({ "ca.crt": garbage }),
            json!({ "tls.key": garbage }),
            json!({ "tls.crt": null, "tls.key": null }),
        ] {
            edit(&scene, name, &data).await.ok();
            has_valid_certificate(&scene, name, &before[0], &mut delays).await?;
        }
        scene.admin().delete(SECRET, name).await?;
        has_valid_certificate(&scene, name, &before[0], &mut delays).await?;
    }
    for (index, (kind, name)) in CONFIGURATIONS.into_iter().enumerate() {
        let now = &scene.admin().must_get(kind, name).await?["webhooks"];
        ensure!(*now == before[index], "{name} has changed to {now}");
    }
    both_answer(&scene).await?;
    scene.was_allowed_everything()?;
    Ok(delays)
}

/// Waits until a serving Secret contains a certificate that the bundle in the webhook
/// configurations verifies.
async fn has_valid_certificate(
    scene: &Scene,
    name: &str,
    webhooks: &Value,
    delays: &mut Delays,
) -> Result<()> {
    let what = format!("Secret {name} to be whole");
    let is_whole = async || {
        let data = scene.admin().must_get(SECRET, name).await?["data"].clone();
        ensure!(
            data["ca.crt"] == webhooks[0]["clientConfig"]["caBundle"],
            "ca.crt is {}",
            data["ca.crt"]
        );
        for key in ["tls.crt", "tls.key"] {
            let value = STANDARD.decode(text(&data, &format!("/{key}")))?;
            ensure!(value.starts_with(b"-----BEGIN "), "{key} is no PEM");
        }
        Ok(())
    };
    delays.measure(&what, is_whole).await
}

#[tokio::test]
async fn a_lost_ca_is_replaced_without_a_failed_call() -> Result<()> {
    lose_the_ca().await.map(drop)
}

/// Empties and deletes the CA Secret, and waits for the new CAs.
pub(crate) async fn lose_the_ca() -> Result<Delays> {
    let mut scene = Scene::installed().await?;
    scene.operator.argument("--rotation-settle-time=1s");
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    both_answer(&scene).await?;
    let (kind, name) = CONFIGURATIONS[0];
    let old = live_bundle(scene.admin(), kind, name).await?;
    let mut delays = Delays::default();
    for emptied in [true, false] {
        if emptied {
            let nothing = json!({ "ca.crt": null, "ca.key": null });
            edit(&scene, CA_SECRET, &nothing).await?;
        } else {
            scene.admin().delete(SECRET, CA_SECRET).await?;
        }
        let is_replaced = async || {
            let data = scene.admin().must_get(SECRET, CA_SECRET).await?["data"].clone();
            let created = data["ca.crt"].is_string() || data["next.crt"].is_string();
            ensure!(created, "Secret {CA_SECRET} has no CA");
            let live = live_bundle(scene.admin(), kind, name).await?;
            ensure!(live.contains(old.trim()), "the old CA is not trusted");
            ensure!(live != old, "the new CA is not published");
            Ok(())
        };
        delays
            .measure("a new CA beside the old", is_replaced)
            .await?;
        throughout(Duration::from_secs(3), "every call answered", async || {
            let answer = scene.admin().ask_create(&policy()).await?;
            answer.object().map(drop)
        })
        .await?;
    }
    both_answer(&scene).await?;
    scene.was_allowed_everything()?;
    Ok(delays)
}

#[tokio::test]
async fn an_idle_operator_sends_no_requests_about_certificates() -> Result<()> {
    let scene = Scene::registered().await?;
    both_answer(&scene).await?;
    scene.settled_writes().await?;
    let mark = scene.mark()?;
    for round in 0..3 {
        let note = json!({ "metadata": { "annotations": { "round": format!("{round}") } } });
        scene.admin().merge(CONFIG, "default", &note).await?;
        tokio::time::sleep(Duration::from_millis(700)).await;
    }
    scene
        .stays_quiet(&mark, "after changes without an effect")
        .await?;

    let metrics = &scene.operator;
    for certificate in ["ca", "operator-webhook", "injector"] {
        let name = format!(
            "sriov_operator_certificate_expiry_timestamp_seconds{{certificate=\"{certificate}\"}}"
        );
        let expiry = metrics.metric(&name).await?.context(name)?;
        let now = jiff::Timestamp::now().as_duration().as_secs_f64();
        ensure!(expiry > now, "{certificate} expires at {expiry}");
    }
    for name in [
        "sriov_operator_rotation_phase{phase=\"stable\"}",
        "sriov_operator_certificate_reloads_total{certificate=\"injector\",result=\"succeeded\"}",
        "leader_election_master_status{name=\"sriov-operator\"}",
    ] {
        ensure!(metrics.metric(name).await? == Some(1.0), "{name} is not 1");
    }
    let fresh = "sriov_operator_store_fresh_timestamp_seconds{store=\"nodes\"}";
    ensure!(
        metrics.metric(fresh).await?.is_some(),
        "the metric {fresh} is missing"
    );
    let log = scene.operator.log(usize::MAX);
    ensure!(!log.contains("PRIVATE KEY"), "a key is in the log");
    Ok(())
}

#[tokio::test]
async fn a_secret_of_others_is_not_changed_and_the_condition_names_it() -> Result<()> {
    let scene = Scene::running().await?;
    let (service, name) = ENDPOINTS[0];
    let issuer = Issuer::new("somebody")?;
    let unmanaged = secret(
        name,
        "kubernetes.io/tls",
        &issuer.issue(service)?,
        &issuer.bundle(),
    );
    let unmanaged = scene.admin().create(&unmanaged).await?;
    scene.configure(&both_webhooks()).await?;
    says(&scene, "Ready", &["False", name, CA_CRT[0], "delete it"]).await?;
    // The other webhook is registered anyway.
    scene.has_webhooks(INJECTOR_WEBHOOK).await?;
    let now = scene.admin().must_get(SECRET, name).await?;
    ensure!(
        now["metadata"] == unmanaged["metadata"],
        "Secret {name} was changed"
    );

    scene.admin().delete(SECRET, name).await?;
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;
    both_answer(&scene).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn cert_manager_writes_secrets_and_bundles() -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.set(CERT_MANAGER, "true");
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;
    // Nothing verifies a certificate yet, so that the webhooks are registered without a bundle and
    // with the failure policy `Ignore`.
    for (kind, name) in CONFIGURATIONS {
        let live = scene.admin().must_get(kind, name).await?;
        ensure!(live["webhooks"][0]["failurePolicy"] == "Ignore", "{live}");
        ensure!(live_bundle(scene.admin(), kind, name).await? == "");
    }
    scene.admin().ask_create(&policy()).await?.object()?;

    let issuer = Issuer::new("cert-manager")?;
    let bundle = issuer.bundle();
    let stand_in = StandIn::start(scene.admin(), Role::CertManager, issuer);
    has_bundle_of_issuer(&mut scene, &bundle).await?;
    ensure!(
        scene.admin().get(SECRET, CA_SECRET).await?.is_none(),
        "Secret {CA_SECRET} exists"
    );

    // A new process changes nothing, and never writes the fields of cert-manager.
    scene.is_quiet("with the bundles of cert-manager,").await?;
    let before = everything(&scene).await?;
    scene.operator.stop().await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    scene.is_quiet("after its restart,").await?;
    ensure!(everything(&scene).await? == before, "something changed");
    both_answer(&scene).await?;

    // If a renewed Secret is incomplete or has another CA, the operator continues to serve the old
    // certificate and records an Event.
    drop(stand_in);
    let (service, name) = ENDPOINTS[0];
    let issuer = Issuer::new("somebody else")?;
    let issued = issuer.issue(service)?;
    let broken = [
        (
            json!({ "tls.crt": STANDARD.encode(&issued.certificate) }),
            "does not match",
        ),
        (
            json!({ "tls.key": STANDARD.encode(&issued.key) }),
            "does not verify",
        ),
        (json!({ "tls.crt": "" }), "missing or empty"),
    ];
    for (data, complaint) in broken {
        edit(&scene, name, &data).await?;
        says(&scene, "Degraded", &[name, complaint, "until"]).await?;
        scene
            .records_events(&[("InvalidCertificate", complaint)])
            .await?;
        both_answer(&scene).await?;
    }
    scene
        .records_events(&[
            ("InvalidCertificate", "does not match"),
            ("InvalidCertificate", "missing or empty"),
        ])
        .await?;
    let failed = "sriov_operator_certificate_reloads_total{certificate=\"operator-webhook\",result=\"failed\"}";
    let failed = scene.operator.metric(failed).await?.unwrap_or_default();
    ensure!(failed >= 3.0, "{failed} failed reloads are counted");
    scene.was_allowed_everything()
}

/// Waits until all webhooks use the bundle of the other issuer.
async fn has_bundle_of_issuer(scene: &mut Scene, bundle: &str) -> Result<()> {
    eventually(PATIENCE, "bundles and policies of others", async || {
        for (kind, name) in CONFIGURATIONS {
            let live = scene.admin().must_get(kind, name).await?;
            let policy = &live["webhooks"][0]["failurePolicy"];
            let own = if name.starts_with("network-resources") {
                "Ignore"
            } else {
                "Fail"
            };
            ensure!(*policy == own, "{name} has {policy}");
            let filled = live_bundle(scene.admin(), kind, name).await?;
            ensure!(filled == bundle, "{name} has another CA bundle");
        }
        Ok(())
    })
    .await?;
    scene.is_ready().await?;
    both_answer(scene).await
}

#[tokio::test]
async fn cert_manager_and_the_operator_do_not_overwrite_each_others_secrets() -> Result<()> {
    let mut scene = Scene::registered().await?;
    // The Certificates exist before the operator uses cert-manager.
    let issuer = Issuer::new("cert-manager")?;
    let bundle = issuer.bundle();
    let _stand_in = StandIn::start(scene.admin(), Role::CertManager, issuer);
    says(
        &scene,
        "Ready",
        &["False", ENDPOINTS[0].1, ENDPOINTS[1].1, "cert-manager"],
    )
    .await?;
    let secrets = async || -> Result<Vec<Value>> {
        let mut all = Vec::new();
        for (_, name) in ENDPOINTS {
            all.push(scene.admin().must_get(SECRET, name).await?["data"]["tls.crt"].clone());
        }
        Ok(all)
    };
    let before = secrets().await?;
    throughout(
        Duration::from_secs(4),
        "the same certificates",
        async || {
            ensure!(secrets().await? == before, "a certificate was replaced");
            answers(&scene).await
        },
    )
    .await?;
    scene.operator.stop().await?;
    scene.operator.start()?;
    scene.operator.ready().await?;
    both_answer(&scene).await?;
    // The operator has published the CA of cert-manager, and keeps it when it uses cert-manager.
    scene.operator.stop().await?;
    scene.operator.set(CERT_MANAGER, "true");
    scene.operator.argument("--rotation-settle-time=1s");
    scene.operator.start()?;
    has_bundle_of_issuer(&mut scene, &bundle).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn secrets_that_cert_manager_has_left_behind_do_not_block_an_installation() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let issuer = Issuer::new("cert-manager")?;
    let stand_in = StandIn::start(scene.admin(), Role::CertManager, issuer);
    eventually(PATIENCE, "the Secrets", async || {
        for (_, name) in ENDPOINTS {
            scene.admin().must_get(SECRET, name).await?;
        }
        Ok(())
    })
    .await?;
    drop(stand_in);
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;
    both_answer(&scene).await?;
    says(&scene, "Ready", &["False", ENDPOINTS[0].1, "delete it"]).await?;
    // After that, the operator issues its own certificates.
    delete_serving_secrets(&scene).await?;
    scene.is_ready().await?;
    both_answer(&scene).await?;
    scene.was_allowed_everything()
}

#[tokio::test]
async fn the_service_ca_writes_secrets_and_bundles() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let values = json!({ "operator": { "clusterType": "openshift" } });
    crate::support::chart::grant_for(scene.admin(), &values).await?;
    scene.operator.set("CLUSTER_TYPE", "openshift");
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    let issuer = Issuer::new("service-ca")?;
    let bundle = issuer.bundle();
    let _stand_in = StandIn::start(scene.admin(), Role::ServiceCa, issuer);
    has_bundle_of_issuer(&mut scene, &bundle).await?;
    for (service, name) in ENDPOINTS {
        let service = scene.admin().must_get(SERVICE, service).await?;
        let annotations = &service["metadata"]["annotations"];
        ensure!(annotations["service.alpha.openshift.io/serving-cert-secret-name"] == name);
    }
    // If a Secret is deleted, its issuer creates the Secret again, and no call fails.
    scene.admin().delete(SECRET, ENDPOINTS[0].1).await?;
    throughout(Duration::from_secs(2), "every call answered", async || {
        let answer = scene.admin().ask_create(&policy()).await?;
        answer.object().map(drop)
    })
    .await?;
    both_answer(&scene).await
}

#[tokio::test]
async fn provided_certificates_are_used_if_the_given_bundles_verify_them() -> Result<()> {
    let mut scene = Scene::installed().await?;
    let issuer = Issuer::new("administrator")?;
    scene
        .operator
        .set(CA_CRT[0], &STANDARD.encode(issuer.bundle()));
    scene.operator.set(CA_CRT[1], &issuer.bundle());
    scene.operator.start()?;
    scene.configure(&both_webhooks()).await?;
    says(&scene, "Ready", &["False", ENDPOINTS[0].1]).await?;
    scene.has_webhooks(&[]).await?;

    let untrusted = Issuer::new("untrusted")?;
    let ((operator, first), (injector, second)) = (ENDPOINTS[0], ENDPOINTS[1]);
    for (name, issued) in [
        (first, untrusted.issue(operator)?),
        (second, issuer.issue("another-service")?),
    ] {
        let wrong = secret(name, "Opaque", &issued, &untrusted.bundle());
        scene.admin().create(&wrong).await?;
    }
    says(&scene, "Degraded", &["does not verify", "does not cover"]).await?;
    scene.has_webhooks(&[]).await?;

    for (service, name) in [(operator, first), (injector, second)] {
        let right = secret(name, "Opaque", &issuer.issue(service)?, "");
        edit(&scene, name, &right["data"]).await?;
    }
    scene
        .has_webhooks(&[OPERATOR_WEBHOOKS, INJECTOR_WEBHOOK].concat())
        .await?;
    scene.is_ready().await?;
    both_answer(&scene).await?;
    for (kind, name) in CONFIGURATIONS {
        let live = live_bundle(scene.admin(), kind, name).await?;
        ensure!(live == issuer.bundle(), "{name} has the CA bundle {live}");
    }
    // The operator does not change the Secrets of the administrator.
    let now = scene.admin().must_get(SECRET, first).await?;
    ensure!(now["metadata"]["labels"].is_null() && now["type"] == "Opaque");
    scene.was_allowed_everything()
}

/// The issuer of the certificates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    SelfSigned,
    CertManager,
    ServiceCa,
    Provided,
}

impl Mode {
    /// Returns the annotation with which a webhook configuration requests its bundle.
    fn annotation(self) -> Option<&'static str> {
        match self {
            Self::CertManager => Some("cert-manager.io/inject-ca-from"),
            Self::ServiceCa => Some("service.beta.openshift.io/inject-cabundle"),
            Self::SelfSigned | Self::Provided => None,
        }
    }

    /// Sets the variables of the mode, and removes those of the other modes.
    pub(super) fn set(self, operator: &mut Operator, bundle: &str) {
        let (platform, cert_manager, given) = match self {
            Self::SelfSigned => ("kubernetes", "", ""),
            Self::CertManager => ("kubernetes", "true", ""),
            Self::ServiceCa => ("openshift", "", ""),
            Self::Provided => ("kubernetes", "", bundle),
        };
        operator.set("CLUSTER_TYPE", platform);
        operator.set(CERT_MANAGER, cert_manager);
        for variable in CA_CRT {
            operator.set(variable, given);
        }
    }

    /// Creates the roles of the platform that the mode needs.
    pub(super) async fn grant(self, scene: &Scene) -> Result<()> {
        let platform = match self {
            Self::ServiceCa => "openshift",
            _ => "kubernetes",
        };
        let values = json!({ "operator": { "clusterType": platform } });
        crate::support::chart::grant_for(scene.admin(), &values).await
    }
}

/// Restarts the operator in another mode. The operator serves the old certificate until the new
/// issuer has written its Secrets. Returns the stand-in of the new issuer.
async fn change_to(scene: &mut Scene, from: Mode, to: Mode) -> Result<Option<StandIn>> {
    println!("from {from:?} to {to:?}");
    scene.operator.keep_waits();
    let issuer = Issuer::new(&format!("{to:?}"))?;
    let bundle = issuer.bundle();
    scene.operator.stop().await?;
    to.grant(scene).await?;
    to.set(&mut scene.operator, &bundle);
    scene.operator.start()?;
    scene.operator.ready().await?;
    both_answer(scene).await?;
    // The service CA replaces a whole bundle, so that calls can fail for a moment. Only OpenShift
    // has it, and there it never changes.
    let load = if [from, to].contains(&Mode::ServiceCa) {
        None
    } else {
        Some(Load::start(scene.admin(), 10).await?)
    };
    let mut stand_in = None;
    match to {
        Mode::CertManager => {
            throughout(Duration::from_secs(1), "service by the old", async || {
                answers(scene).await
            })
            .await?;
            // The operator knows the CAs that it has published, but not the CA of the service CA.
            let role = if from == Mode::ServiceCa {
                Role::OldCertManager
            } else {
                Role::CertManager
            };
            stand_in = Some(StandIn::start(scene.admin(), role, issuer));
        }
        Mode::ServiceCa => {
            stand_in = Some(StandIn::start(scene.admin(), Role::ServiceCa, issuer));
            // The service CA never writes into a Secret that others created, so that the test
            // deletes these Secrets. The operator deletes its own ones.
            if from != Mode::SelfSigned {
                says(scene, "Ready", &["False", ENDPOINTS[0].1, "delete it"]).await?;
                delete_serving_secrets(scene).await?;
            }
        }
        Mode::Provided => {
            says(scene, "Ready", &["False", ENDPOINTS[0].1, CA_CRT[0]]).await?;
            both_answer(scene).await?;
            for (service, name) in ENDPOINTS {
                let issued = issuer.issue(service)?;
                let wanted = secret(name, "kubernetes.io/tls", &issued, &bundle);
                if from == Mode::ServiceCa {
                    scene.admin().delete(SECRET, name).await?;
                    scene.admin().create(&wanted).await?;
                } else {
                    edit(scene, name, &wanted["data"]).await?;
                }
                answers(scene).await?;
            }
        }
        Mode::SelfSigned => {
            says(scene, "Ready", &["False", ENDPOINTS[0].1, "delete it"]).await?;
            both_answer(scene).await?;
            delete_serving_secrets(scene).await?;
        }
    }
    let expected = (to != Mode::SelfSigned).then_some(bundle);
    // Several reconciles follow each other, with the waits of a real cluster between them.
    eventually(4 * PATIENCE, &format!("{to:?} alone"), async || {
        other_modes_left_nothing(scene, to, expected.as_deref()).await
    })
    .await?;
    scene.is_ready().await?;
    both_answer(scene).await?;
    throughout(Duration::from_secs(1), "service by the new", async || {
        answers(scene).await
    })
    .await?;
    if let Some(load) = load {
        load.stop().await.has_no_failures(1)?;
    }
    Ok(stand_in)
}

/// Fails unless the webhook allows a policy now.
pub(super) async fn answers(scene: &Scene) -> Result<()> {
    let answer = scene.admin().ask_create(&policy()).await?;
    answer.object().map(drop)
}

pub(super) async fn delete_serving_secrets(scene: &Scene) -> Result<()> {
    for (_, name) in ENDPOINTS {
        scene.admin().delete(SECRET, name).await?;
    }
    Ok(())
}

/// Waits until bundles, annotations, policies and Secrets belong only to this mode. The bundle is
/// the expected one, or contains only the CA of the operator.
async fn other_modes_left_nothing(scene: &Scene, mode: Mode, expected: Option<&str>) -> Result<()> {
    let admin = scene.admin();
    let managed = admin.get(SECRET, CA_SECRET).await?;
    ensure!(
        managed.is_some() == (mode == Mode::SelfSigned),
        "there is {}CA of the operator",
        if managed.is_some() { "a " } else { "no " }
    );
    let bundle = match (expected, &managed) {
        (Some(expected), _) => STANDARD.encode(expected),
        (None, Some(managed)) => text(managed, "/data/ca.crt").to_owned(),
        (None, None) => String::new(),
    };
    for (kind, name) in CONFIGURATIONS {
        let live = admin.must_get(kind, name).await?;
        for webhook in live["webhooks"].as_array().into_iter().flatten() {
            let carried = &webhook["clientConfig"]["caBundle"];
            ensure!(*carried == bundle, "{name} has another CA bundle");
        }
        let annotations = live["metadata"]["annotations"].as_object();
        let annotations: Vec<&str> = annotations
            .into_iter()
            .flat_map(|annotations| annotations.keys().map(String::as_str))
            .collect();
        let mut wanted = vec!["admissions.enforcer/disabled"];
        wanted.extend(mode.annotation());
        ensure!(annotations == wanted, "{name} has {annotations:?}");
        let proper = if name.starts_with("network-resources") {
            "Ignore"
        } else {
            "Fail"
        };
        let policy = &live["webhooks"][0]["failurePolicy"];
        ensure!(*policy == proper, "{name} has {policy}");
    }
    for (service, name) in ENDPOINTS {
        let metadata = &admin.must_get(SECRET, name).await?["metadata"];
        // The service CA makes the Service an owner of its Secret.
        let mut owners = metadata["ownerReferences"].as_array().into_iter().flatten();
        let marked = !metadata["labels"].is_null() || owners.any(|it| it["kind"] != SERVICE.name);
        ensure!(
            marked == (mode == Mode::SelfSigned),
            "{name} is marked: {metadata}"
        );
        let service = admin.must_get(SERVICE, service).await?;
        let annotation = "service.alpha.openshift.io/serving-cert-secret-name";
        ensure!(
            service["metadata"]["annotations"][annotation].is_string() == (mode == Mode::ServiceCa),
            "the Service has {}",
            service["metadata"]["annotations"]
        );
    }
    Ok(())
}

/// Changes through all these modes, starting with the self-signed mode.
async fn walk(modes: &[Mode]) -> Result<()> {
    let mut scene = Scene::installed().await?;
    scene.operator.argument("--rotation-settle-time=1s");
    scene.configure(&both_webhooks()).await?;
    scene.operator.start()?;
    scene.is_ready().await?;
    both_answer(&scene).await?;
    let mut from = Mode::SelfSigned;
    for &to in modes {
        // The previous issuer stops when the next one starts.
        let stand_in = change_to(&mut scene, from, to).await?;
        drop(stand_in);
        from = to;
    }
    scene.was_allowed_everything()
}

// These two tests cover all changes between the modes.

#[tokio::test]
async fn the_mode_changes_between_all_modes_of_kubernetes_without_a_failed_call() -> Result<()> {
    let (own, other, given) = (Mode::SelfSigned, Mode::CertManager, Mode::Provided);
    walk(&[other, own, given, other, given, own]).await
}

#[tokio::test]
async fn the_mode_changes_to_and_from_the_service_ca() -> Result<()> {
    let service_ca = Mode::ServiceCa;
    walk(&[
        service_ca,
        Mode::CertManager,
        service_ca,
        Mode::Provided,
        service_ca,
        Mode::SelfSigned,
    ])
    .await
}
