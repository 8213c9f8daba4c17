//! The values of settings. `tests/offline/settings.rs` tests how the program reads flags and
//! variables.

use super::{certificates::ProvidedBundles, values::PolicyPort};
use clap::Parser as _;

use super::*;

const REQUIRED: [(&str, &str); 3] = [
    ("NAMESPACE", "sriov"),
    ("CLUSTER_TYPE", "kubernetes"),
    ("RESOURCE_PREFIX", "openshift.io"),
];
const OPERATOR_SECRET: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_OPERATOR_SECRET_NAME";
const CERT_MANAGER: &str = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";

fn read(variables: &[(&str, &str)]) -> Result<Settings, SettingsError> {
    Settings::from_variables(REQUIRED.iter().chain(variables).copied())
}

fn error(variables: &[(&str, &str)]) -> String {
    read(variables).unwrap_err().to_string()
}

fn ca() -> String {
    let key = rcgen::KeyPair::generate().unwrap();
    let certificate = rcgen::CertificateParams::new(vec!["ca.test".to_owned()]).unwrap();
    certificate.self_signed(&key).unwrap().pem()
}

fn base64(text: &str) -> String {
    use base64::{Engine as _, engine::general_purpose::STANDARD};
    STANDARD.encode(text)
}

#[test]
fn the_definition_is_consistent() {
    Settings::command().debug_assert();
    WebhookSettings::command().debug_assert();
    let mut variables = std::collections::BTreeSet::new();
    for setting in Settings::command().get_arguments() {
        let variable = setting.get_env().unwrap();
        assert!(variables.insert(variable.to_owned()), "{variable:?}");
        assert!(setting.get_long().is_some(), "{variable:?}");
        assert!(setting.get_help_heading().is_some(), "{variable:?}");
    }
}

#[test]
fn the_rules_assume_the_default_delay_of_the_flag() {
    let delay = read(&[]).unwrap().components.missing_label_delay;
    assert_eq!(delay, MISSING_LABEL_DELAY);
}

#[test]
fn defaults() {
    let settings = read(&[]).unwrap();
    assert_eq!(settings.admission.bind_address.to_string(), ":6443");
    let process = &settings.process;
    assert_eq!(process.health_probe_bind_address.unwrap().port, 8081);
    assert_eq!(process.metrics_bind_address.unwrap().port, 8080);
    assert!(process.kubeconfig.is_empty());
    assert!(settings.leader_elect);
    assert_eq!(settings.leader_election.lease_duration.as_secs(), 15);
    assert_eq!(settings.leader_election.renew_deadline.as_secs(), 10);
    assert_eq!(settings.leader_election.retry_period.as_secs(), 2);
    assert_eq!(settings.certificate_mode(), CertificateMode::SelfSigned);
    let admission = &settings.admission;
    assert_eq!(admission.secret_names.operator, "operator-webhook-cert");
    assert_eq!(admission.client_ca(), None);
    assert_eq!(admission.injector.multus_namespace, "kube-system");
    let components = &settings.components;
    assert_eq!(components.injector_webhook.timeout_seconds, 10);
    assert_eq!(components.cni_bin_path, "/var/lib/cni/bin");
    assert_eq!(components.serving, AdmissionServing::InProcess);
    assert!(!components.metrics_exporter.prometheus_operator);
    assert_eq!(components.release_version(), "");
}

#[test]
fn multus_of_openshift_has_its_own_namespace() {
    for (variables, namespace) in [
        (vec![("CLUSTER_TYPE", "openshift")], "openshift-multus"),
        (
            vec![("CLUSTER_TYPE", "openshift"), ("MULTUS_NAMESPACE", "cni")],
            "cni",
        ),
        (vec![("MULTUS_NAMESPACE", "cni")], "cni"),
    ] {
        let settings = read(&variables).unwrap();
        assert_eq!(settings.admission.injector.multus_namespace, namespace);
    }
}

#[test]
fn an_empty_variable_is_ignored() {
    let variables: Vec<_> = Settings::command()
        .get_arguments()
        .map(|setting| (setting.get_env().unwrap().to_owned(), OsString::new()))
        .collect();
    let required = REQUIRED.map(|(name, value)| (name.into(), value.into()));
    let settings = Settings::from_variables(variables.into_iter().chain(required)).unwrap();
    assert_eq!(format!("{settings:?}"), format!("{:?}", read(&[]).unwrap()));
}

#[test]
fn flags_without_a_value_are_removed_before_parsing() {
    let arguments = [
        "run",
        "--log-format=",
        "--log-format",
        "",
        "--leader-elect",
        "--output=",
        "--output",
        "",
    ];
    assert_eq!(
        without_empty_flags(arguments.map(OsString::from)),
        ["run", "--leader-elect", "--output=", "--output", ""]
    );
}

#[test]
fn booleans_need_no_value() {
    let required = REQUIRED.map(|(name, value)| {
        let flag = name.to_lowercase().replace('_', "-");
        format!("--{flag}={value}")
    });
    let flags = ["--honor-resources", "--dev-mode", "--leader-elect=FALSE"];
    let arguments = required.iter().map(String::as_str).chain(flags);
    let settings = Settings::try_parse_from(std::iter::once("run").chain(arguments)).unwrap();
    assert!(settings.admission.injector.honor_resources);
    assert!(settings.admission.dev_mode.is_enabled());
    assert!(!settings.leader_elect);
}

#[test]
fn an_error_about_daemon_sets_names_the_setting_and_the_field() {
    let error = error(&[(
        "DAEMON_SETS",
        "{configDaemon: {resources: {limits: {memory: 1GB}}}}",
    )]);
    assert_eq!(
        error,
        "--daemon-sets (DAEMON_SETS): \"{configDaemon: {resources: {limits: {memory: 1GB}}}}\" is invalid: \
         configDaemon.resources.limits[memory]: Invalid value: \"1GB\": must be a quantity such as 100m, 2 or 200Mi"
    );
}

#[test]
fn required_settings() {
    let error = Settings::from_variables([("NAMESPACE", "sriov")]).unwrap_err();
    assert_eq!(
        error.to_string(),
        "missing required settings: --cluster-type (CLUSTER_TYPE), --resource-prefix (RESOURCE_PREFIX)"
    );
}

#[test]
fn an_error_names_the_setting_the_value_and_the_allowed_values() {
    assert_eq!(
        error(&[("CLUSTER_TYPE", "k8s")]),
        "--cluster-type (CLUSTER_TYPE): \"k8s\" must be one of kubernetes, openshift"
    );
    for (variable, value) in [
        ("NAMESPACE", "My_NS"),
        ("RESOURCE_PREFIX", "a/b"),
        ("RESOURCE_PREFIX", "{{x}}"),
        ("ADMISSION_SERVING", "dedicate"),
        ("LOG_FORMAT", "xml"),
        ("METRICS_EXPORTER_SERVICE_MONITOR_LABELS", "release=a"),
        ("METRICS_EXPORTER_SERVICE_MONITOR_LABELS", r#"{"a":1}"#),
        ("METRICS_EXPORTER_SERVICE_MONITOR_LABELS", r#"{"a b":"c"}"#),
        ("METRICS_EXPORTER_PROMETHEUS_RULE_LABELS", r#"{"a":"b,c"}"#),
        ("WEBHOOK_BIND_ADDRESS", "0"),
        ("WEBHOOK_BIND_ADDRESS", ":0"),
        ("METRICS_BIND_ADDRESS", "localhost:80"),
        ("LEADER_ELECT", "yes"),
        ("DEV_MODE", "1"),
        ("CA_LIFETIME", "0s"),
        ("CA_LIFETIME", "500y"),
        ("TLS_CIPHER_SUITES", "TLS_MADE_UP"),
        ("TLS_MIN_VERSION", "1.2"),
        ("TLS_CURVE_PREFERENCES", "29"),
        ("INJECTOR_FAILURE_POLICY", "fail"),
        ("INJECTOR_TIMEOUT", "31s"),
        ("INJECTOR_TIMEOUT", "1500ms"),
        ("INJECTOR_EXEMPT_NAMESPACES", "a,B"),
        ("IMAGE_PULL_SECRETS", "my secret"),
        ("SRIOV_CNI_IMAGE", "a b"),
        ("SRIOV_CNI_BIN_PATH", "opt/cni"),
        ("SRIOV_CNI_BIN_PATH", "/opt/../etc"),
        ("KUBELET_ROOT_DIR", "data/kubelet"),
        ("STALE_NODE_STATE_CLEANUP_DELAY_MINUTES", "-1"),
        ("OPERATOR_WEBHOOK_NETWORK_POLICY_PORT", "0"),
        ("OPERATOR_WEBHOOK_NETWORK_POLICY_PORT", "a--b"),
        ("WEBHOOK_CLIENTS", "10.0.0.0/28"),
        ("WEBHOOK_CLIENTS", "[{}]"),
        ("WEBHOOK_CLIENTS", r#"[{"ipblock":{"cidr":"10.0.0.0/28"}}]"#),
        ("METRICS_EXPORTER_PORT", "65536"),
        (OPERATOR_CA_CRT, "bm8="),
        ("NETWORK_RESOURCE_NAME_KEYS", " , "),
    ] {
        let error = error(&[(variable, value)]);
        assert!(error.contains(variable), "{variable}: {error}");
        assert!(error.contains(&format!("{value:?}")), "{error}");
        assert!(error.contains("must"), "{error}");
    }
}

#[test]
fn an_error_about_a_list_names_the_item() {
    let suites = "TLS_AES_128_GCM_SHA256,TLS_AES_256_GCM_SHA384,TLS_MADE_UP";
    let error = error(&[("TLS_CIPHER_SUITES", suites)]);
    assert!(error.contains("\"TLS_MADE_UP\" must be"), "{error}");
}

#[test]
fn an_error_contains_no_private_key() {
    let key = rcgen::KeyPair::generate().unwrap().serialize_pem();
    let body: String = key.lines().filter(|line| !line.starts_with('-')).collect();
    let encoded = base64(&key);
    for setting in Settings::command().get_arguments() {
        let variable = setting.get_env().unwrap().to_str().unwrap();
        for value in [&key, &body, &encoded, &base64(&encoded)] {
            if let Err(error) = read(&[(variable, value)]) {
                let error = error.to_string();
                let secret = value[value.len() - 40..value.len() - 30].to_owned();
                assert!(!error.contains(&secret), "{error}");
                assert!(error.contains(variable), "{error}");
            }
        }
    }
    assert!(read(&[(OPERATOR_CA_CRT, &key)]).is_err());
}

#[test]
fn settings_that_depend_on_each_other() {
    for (variables, names) in [
        (
            &[("LEADER_ELECT_RENEW_DEADLINE", "15s")][..],
            ["renew-deadline is 15s", "lease-duration, which is 15s"],
        ),
        (
            &[("LEADER_ELECT_RETRY_PERIOD", "9s")],
            ["retry-period is 9s", "renew-deadline, which is 10s"],
        ),
        (
            &[("METRICS_EXPORTER_SECRET_NAME", "sriov-operator-ca")],
            [
                "--metrics-exporter-secret-name",
                "must be different Secrets",
            ],
        ),
        (&[("CA_LIFETIME", "40000d")], ["--ca-lifetime", "36500d"]),
        (
            &[("CERTIFICATE_LIFETIME", "4000d")],
            ["--certificate-lifetime", "--ca-lifetime"],
        ),
        (
            &[("ROTATION_SETTLE_TIME", "200d")],
            ["--rotation-settle-time", "--certificate-lifetime"],
        ),
        (
            &[
                ("CLIENT_CA_FILE", "/ca.crt"),
                ("ADMISSION_SERVING", "dedicated"),
            ],
            ["--client-ca-file", "in-process"],
        ),
        (
            &[("CLIENT_ALLOWED_NAMES", "a")],
            ["--client-allowed-names", "--client-ca-file"],
        ),
        (
            &[(OPERATOR_SECRET, "network-resources-injector-cert")],
            ["--operator-secret", "--injector-secret"],
        ),
        (
            &[(OPERATOR_CA_CRT, &ca())],
            [OPERATOR_CA_CRT, INJECTOR_CA_CRT],
        ),
    ] {
        let error = error(variables);
        assert!(names.iter().all(|name| error.contains(name)), "{error}");
    }
    let lifetimes = [
        ("CA_LIFETIME", "60s"),
        ("CERTIFICATE_LIFETIME", "20s"),
        ("ROTATION_SETTLE_TIME", "2s"),
    ];
    assert_eq!(read(&lifetimes).unwrap().lifetimes.ca.as_secs(), 60);
}

#[test]
fn durations() {
    for (text, milliseconds) in [
        ("90s", 90_000),
        ("5m", 300_000),
        ("1h30m", 5_400_000),
        ("30m1h", 5_400_000),
        ("3650d", 315_360_000_000),
        ("1d12h", 129_600_000),
        ("250ms", 250),
        ("0", 0),
        ("0s", 0),
    ] {
        let expected = std::time::Duration::from_millis(milliseconds);
        assert_eq!(duration(text), Ok(expected), "{text}");
        let written = format_duration(expected);
        assert_eq!(duration(&written), Ok(expected), "{written}");
    }
    for text in [
        "",
        "5",
        "s",
        "-5s",
        "1h30",
        "99999999d",
        "18446744073709551615s1000ms",
    ] {
        assert!(duration(text).is_err(), "{text}");
    }
}

#[test]
fn addresses_and_ports() {
    let settings = |name, value| read(&[(name, value)]).unwrap();
    for address in ["127.0.0.1:8080", "[::1]:8080", ":1"] {
        let settings = settings("WEBHOOK_BIND_ADDRESS", address);
        assert_eq!(settings.admission.bind_address.to_string(), address);
    }
    let process = settings("METRICS_BIND_ADDRESS", "0").process;
    assert_eq!(process.metrics_bind_address, None);
    for (text, port) in [
        ("443", PolicyPort::Number(443)),
        ("https-api", PolicyPort::Name("https-api".to_owned())),
    ] {
        let settings = settings("INJECTOR_WEBHOOK_NETWORK_POLICY_PORT", text);
        assert_eq!(settings.components.injector_api_server_port, port);
    }
}

#[test]
fn lists_ignore_blanks_and_repeated_items() {
    let settings = read(&[
        ("IMAGE_PULL_SECRETS", " a, ,b,a,"),
        ("KUBECONFIG", "/a:/b:"),
        ("CLIENT_CA_FILE", "/ca.crt"),
        ("CLIENT_ALLOWED_NAMES", "a, b"),
        ("TLS_CURVE_PREFERENCES", "X25519, secp256r1"),
    ])
    .unwrap();
    assert_eq!(settings.components.image_pull_secrets, ["a", "b"]);
    assert_eq!(
        settings.admission.client_ca().unwrap().allowed_names,
        ["a", "b"]
    );
    assert_eq!(settings.admission.tls.curves.len(), 2);
    let kubeconfig = settings.process.kubeconfig;
    assert_eq!(kubeconfig, ["/a", "/b"].map(std::path::PathBuf::from));
}

#[test]
fn releaseversion_wins_over_release_version() {
    let version = |variables| {
        let components = read(variables).unwrap().components;
        components.release_version().to_owned()
    };
    assert_eq!(version(&[("RELEASE_VERSION", "4.20")]), "4.20");
    assert_eq!(
        version(&[("RELEASE_VERSION", "4.20"), ("RELEASEVERSION", "4.21")]),
        "4.21"
    );
}

#[test]
fn the_config_daemon_gets_dev_mode_in_its_format() {
    let dev_mode = |text| read(&[("DEV_MODE", text)]).unwrap().admission.dev_mode;
    assert_eq!(dev_mode("true").as_str(), "TRUE");
    assert!(dev_mode("TRUE").is_enabled());
    assert_eq!(dev_mode("FALSE").as_str(), "FALSE");
    assert!(!dev_mode("").is_enabled());
}

#[test]
fn the_first_certificate_mode_that_applies_wins() {
    let pem = ca();
    let encoded = base64(&pem);
    let mode = |variables: &[(&str, &str)]| {
        let provided = [(OPERATOR_CA_CRT, encoded.as_str()), (INJECTOR_CA_CRT, &pem)];
        let variables: Vec<_> = provided.iter().chain(variables).copied().collect();
        read(&variables).unwrap().certificate_mode()
    };
    let bundles = ProvidedBundles {
        operator: pem.clone(),
        injector: pem.clone(),
    };
    assert_eq!(mode(&[]), CertificateMode::Provided(bundles));
    assert_eq!(
        mode(&[(CERT_MANAGER, "True")]),
        CertificateMode::CertManager
    );
    assert_eq!(
        mode(&[(CERT_MANAGER, "True"), ("CLUSTER_TYPE", "openshift")]),
        CertificateMode::ServiceCa
    );
}

#[test]
fn a_ca_bundle_is_pem_or_base64_and_files_may_be_joined() {
    let first = ca();
    let second = ca();
    let both = format!("{first}{second}");
    let encoded = base64(&both);
    for value in [
        both.clone(),
        encoded.clone(),
        format!("{}\n{}\n", &encoded[..76], &encoded[76..]),
        base64(&encoded),
        format!("{}{second}", first.trim_end()),
    ] {
        let settings = read(&[(OPERATOR_CA_CRT, &value), (INJECTOR_CA_CRT, &first)]).unwrap();
        let CertificateMode::Provided(bundles) = settings.certificate_mode() else {
            panic!("the mode is {:?}", settings.certificate_mode());
        };
        assert_eq!(bundles.operator, both);
    }
}

#[test]
fn a_bundled_nic_is_a_name_and_three_pci_ids() {
    let nic = ("X520".to_owned(), "8086 154d 10ed".to_owned());
    assert_eq!(values::named_nic("X520=8086 154d 10ed"), Ok(nic));
    for text in [
        "8086 154d 10ed",
        "=8086 154d 10ed",
        "my nic=8086 154d 10ed",
        "a=8086 154d",
        "a=8086 154D 10ed",
        "a=0x8086 154d 10ed",
    ] {
        assert!(values::named_nic(text).is_err(), "{text}");
    }
}
