//! Renders the chart with many values and both versions of Helm. The operator must accept the
//! environment, and Helm must explain invalid values.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use clap::CommandFactory as _;
use serde_json::{Value, json};
use sriov_operator::internals::Settings;

use crate::support::helm::{Helm, Objects, chart, everything, path, values_file};

/// Returns the cases: a description, the values, and the expected certificate mode.
fn cases() -> Result<Vec<(&'static str, Value, &'static str)>> {
    let ca = rcgen::generate_simple_self_signed(["ca".to_owned()])?
        .cert
        .pem();
    let certificates = |certificates: Value| json!({ "operator": { "admissionControllers": { "certificates": certificates } } });
    Ok(vec![
        ("the defaults", json!({}), "self-signed"),
        ("whatever can be on", everything(), "cert-manager"),
        (
            "dedicated serving",
            json!({ "operator": { "admissionControllers": { "serving": "dedicated" } } }),
            "self-signed",
        ),
        (
            "OpenShift",
            json!({ "operator": { "clusterType": "openshift" } }),
            "service-ca",
        ),
        (
            "OpenShift, the nodes' network",
            json!({ "operator": { "clusterType": "openshift", "hostNetwork": true } }),
            "service-ca",
        ),
        (
            "the nodes' network",
            json!({ "operator": { "hostNetwork": true } }),
            "self-signed",
        ),
        (
            "other ports",
            json!({ "operator": { "metricsBindAddress": "127.0.0.1:7000", "admissionControllers": { "port": 7443 } } }),
            "self-signed",
        ),
        (
            "one replica without metrics",
            json!({ "operator": { "replicas": 1, "metricsBindAddress": "0" } }),
            "self-signed",
        ),
        (
            "your Certificates of cert-manager",
            certificates(json!({ "certManager": { "enabled": true } })),
            "cert-manager",
        ),
        (
            "certificates in the values",
            certificates(json!({ "custom": {
                "enabled": true,
                "operator": { "caCrt": ca, "tlsCrt": ca, "tlsKey": "key" },
                "injector": { "caCrt": ca, "tlsCrt": ca, "tlsKey": "key" },
            } })),
            "provided",
        ),
        (
            "certificates in existing Secrets",
            certificates(
                json!({ "custom": { "enabled": true, "operator": { "caCrt": ca }, "injector": { "caCrt": ca } } }),
            ),
            "provided",
        ),
        (
            "limits and tolerations for DaemonSets",
            json!({ "daemonSets": {
                "configDaemon": { "resources": { "limits": { "cpu": 1, "memory": "1Gi" } }, "otherResources": {} },
                "injector": { "tolerations": [{ "key": "a", "operator": "Equal", "value": "b" }] },
            } }),
            "self-signed",
        ),
        (
            "TLS and texts that YAML would take for something else",
            json!({ "operator": {
                "resourcePrefix": "007",
                "staleNodeStateCleanupDelayMinutes": 0,
                "metricsExporter": { "port": 9111 },
                "externalDrainer": { "enabled": true },
                "tls": { "minVersion": "VersionTLS13", "curvePreferences": "X25519,secp256r1" },
                "extraEnv": { "RELEASEVERSION": "1.0", "DEV_MODE": "true", "MULTUS_NAMESPACE": "multus" },
            } }),
            "self-signed",
        ),
    ])
}

#[test]
#[ignore = "slow: make test-all"]
fn both_versions_of_helm_render_the_same_objects() -> Result<()> {
    for (name, values, _) in cases()? {
        let file = values_file(&values)?;
        for helm in Helm::BOTH {
            helm.run(&["lint", "--strict", &chart(), "--values", &path(file.path())])
                .context(name)?;
        }
        let [three, four] = Helm::BOTH.map(|helm| helm.render(&values));
        ensure!(
            sorted(three?) == sorted(four?),
            "{name}: Helm 3 and Helm 4 render different objects"
        );
    }
    Ok(())
}

fn sorted(mut objects: Objects) -> Objects {
    objects.0.sort_by_key(ToString::to_string);
    objects
}

#[test]
#[ignore = "slow: make test-all"]
fn the_operator_accepts_the_environment_of_the_chart() -> Result<()> {
    let command = Settings::command();
    let settings = command.get_arguments();
    let known: BTreeSet<&str> = settings
        .filter_map(|setting| setting.get_env()?.to_str())
        .collect();
    for (name, values, mode) in cases()? {
        let mut environment = Helm::Four.render(&values)?.environment()?;
        for variable in environment.keys() {
            ensure!(
                known.contains(variable.as_str()),
                "{name}: {variable} is no setting"
            );
        }
        environment.insert("NAMESPACE".to_owned(), "sriov".to_owned());
        environment.insert("POD_NAME".to_owned(), "pod".to_owned());
        let settings = Settings::from_variables(environment).context(name)?;
        ensure!(
            settings.certificate_mode().name() == mode,
            "{name}: the certificate mode is {:?}",
            settings.certificate_mode()
        );
    }
    Ok(())
}

#[test]
#[ignore = "slow: make test-all"]
fn helm_explains_invalid_values() -> Result<()> {
    let certificates = |certificates: Value| json!({ "operator": { "admissionControllers": { "certificates": certificates } } });
    for (values, words) in [
        (
            certificates(json!({ "secretNames": { "operator": "one", "injector": "one" } })),
            "Each webhook needs its own Secret",
        ),
        (
            certificates(json!({ "custom": { "enabled": true, "operator": { "tlsCrt": "x" } } })),
            "custom.operator: set both tlsCrt and tlsKey",
        ),
        (
            certificates(
                json!({ "custom": { "enabled": true, "injector": { "tlsCrt": "x", "tlsKey": "x" } } }),
            ),
            "custom.injector.caCrt is empty",
        ),
        (
            json!({ "operator": { "metricsBindAddress": "0" }, "monitoring": { "serviceMonitor": { "enabled": true } } }),
            "operator.metricsBindAddress turns the metrics off",
        ),
        (
            json!({ "operator": { "kubeletRootDir": "data/kubelet" } }),
            "operator.kubeletRootDir: \"data/kubelet\" must be an absolute path",
        ),
        (
            json!({ "monitoring": { "serviceMonitor": { "labels": { "a b": "c" } } } }),
            "a b",
        ),
        (
            json!({ "monitoring": { "prometheusRule": { "labels": { "release": "a,b" } } } }),
            "release",
        ),
        (json!({ "cleanup": null }), "--reset-then-reuse-values"),
        (json!({ "operator": { "replica": 3 } }), "replica"),
        (json!({ "operator": { "replicas": "two" } }), "replicas"),
        (json!({ "operator": { "replicas": -1 } }), "replicas"),
        (
            json!({ "operator": { "clusterType": "nomad" } }),
            "clusterType",
        ),
        (
            json!({ "sriovOperatorConfig": { "logLevel": 3 } }),
            "logLevel",
        ),
        (
            json!({ "daemonSets": { "configDaemon": { "toleration": [] } } }),
            "toleration",
        ),
        (
            json!({ "supportedExtraNICs": ["Acme: 0x1234 5678 9abc"] }),
            "supportedExtraNICs",
        ),
    ] {
        for helm in Helm::BOTH {
            let error_message = helm.error_message(&values)?;
            ensure!(
                error_message.contains(words),
                "{helm:?} rejects {values} with another message: {error_message}"
            );
        }
    }
    Ok(())
}
