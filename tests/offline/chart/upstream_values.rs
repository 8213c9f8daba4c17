//! A values file that installs the upstream chart installs this chart, with the same meaning.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use sriov_operator::internals::Settings;

use crate::support::NAMESPACE;
use crate::support::helm::{Helm, Objects, RELEASE, chart, path, render, values_file};
use crate::support::kinds::text;

const UNKNOWN_VALUES: &str = "/metadata/annotations/sriovnetwork.openshift.io~1unknown-values";
const CERTIFICATES: &str = "operator.admissionControllers.certificates";

fn read_chart_file(name: &str) -> Result<Value> {
    let file = Path::new(&chart()).join(name);
    Ok(serde_saphyr::from_str(&fs::read_to_string(file)?)?)
}

/// Returns values that set these paths, as `--set` does.
pub(super) fn values<'a>(settings: impl IntoIterator<Item = (&'a str, Value)>) -> Value {
    let mut values = json!({});
    for (path, value) in settings {
        *path
            .split('.')
            .fold(&mut values, |group, key| &mut group[key]) = value;
    }
    values
}

pub(super) fn render_with(
    helm: Helm,
    chart: &str,
    values: &Value,
    flags: &[&str],
) -> Result<Objects> {
    let file = values_file(values)?;
    let file = path(file.path());
    let arguments = ["template", RELEASE, chart, "-n", NAMESPACE, "-f", &file];
    Objects::parse(&helm.run(&[&arguments, flags].concat())?)
}

/// Returns the text of `NOTES.txt`.
pub(super) fn notes(values: &Value) -> Result<String> {
    let file = values_file(values)?;
    let (chart, file) = (chart(), path(file.path()));
    let arguments = ["install", RELEASE, &chart, "--dry-run=client", "-f", &file];
    let output = Helm::Four.run(&arguments)?;
    let (_, notes) = output.split_once("\nNOTES:\n").context("no notes")?;
    Ok(notes.to_owned())
}

/// Returns the keys that `NOTES.txt` lists as without effect.
pub(super) fn ignored_keys(values: &Value) -> Result<Vec<String>> {
    let notes = notes(values)?;
    let list = notes.split("These values had no effect:").nth(1);
    let lines = list.unwrap_or_default().lines();
    Ok(lines
        .filter_map(|line| Some(line.trim().split_once(": ")?.0.to_owned()))
        .collect())
}

fn ensure_the_operator_starts(objects: &Objects) -> Result<()> {
    let mut environment = objects.environment()?;
    environment.insert("NAMESPACE".to_owned(), NAMESPACE.to_owned());
    environment.insert("POD_NAME".to_owned(), "pod".to_owned());
    Settings::from_variables(environment)?;
    Ok(())
}

fn files_below(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(files_below(&path)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}

/// Helm does not promise the order in which it renders the files.
#[test]
fn every_template_reads_the_values_first() -> Result<()> {
    let first_line = "{{- include \"sriov-operator.readValues\" . -}}\n";
    let mut templates = files_below(&Path::new(&chart()).join("templates"))?;
    templates.retain(|file| file.extension().is_some_and(|ending| ending != "tpl"));
    ensure!(templates.len() > 20, "found {templates:?}");
    for file in templates {
        ensure!(
            fs::read_to_string(&file)?.starts_with(first_line),
            "{} must start with {first_line}",
            file.display()
        );
    }
    Ok(())
}

#[test]
fn the_templates_know_the_keys_of_the_values_and_of_the_schema() -> Result<()> {
    /// Adds the paths below a group, down to the known ones.
    fn collect(group: &Value, prefix: &str, known: &BTreeSet<String>, found: &mut Vec<String>) {
        let children = group.get("properties").unwrap_or(group).as_object();
        for (key, child) in children.into_iter().flatten() {
            let path = format!("{prefix}{key}");
            let below = format!("{path}.");
            if known.iter().any(|known| known.starts_with(&below)) {
                collect(child, &below, known, found);
            } else {
                found.push(path);
            }
        }
    }
    let table = read_chart_file("files/shared-values.yaml")?;
    let shared = table["shared"].as_object().context("no shared values")?;
    let own: Vec<String> = serde_json::from_value(table["own"].clone())?;
    let known: BTreeSet<String> = shared.keys().cloned().chain(own).collect();

    let mut schema = read_chart_file("values.schema.json")?;
    let certificate = schema["definitions"]["certificate"].clone();
    let custom = format!("{CERTIFICATES}.custom").replace('.', "/properties/");
    let custom = schema.pointer_mut(&format!("/properties/{custom}/properties"));
    let custom = custom.context("the schema has no custom certificates")?;
    for name in ["operator", "injector"] {
        custom[name] = certificate.clone();
    }
    for document in [read_chart_file("values.yaml")?, schema] {
        let mut found = Vec::new();
        collect(&document, "", &known, &mut found);
        let found = BTreeSet::from_iter(found);
        let different: Vec<_> = found.symmetric_difference(&known).collect();
        ensure!(
            different.is_empty(),
            "files/shared-values.yaml differs in {different:?}"
        );
    }
    Ok(())
}

#[test]
fn every_shared_value_can_be_empty() -> Result<()> {
    // The upstream operator does not start without these.
    let required = ["operator.resourcePrefix", "operator.clusterType"];
    let table = read_chart_file("files/shared-values.yaml")?;
    let shared = table["shared"].as_object().context("no shared values")?;
    for empty in [Value::Null, json!("")] {
        let paths = shared.keys().map(String::as_str);
        let paths = paths.filter(|path| !required.contains(path) && !path.starts_with("images."));
        let mut values = values(paths.map(|path| (path, empty.clone())));
        values["images"] = json!({ "ovsCni": empty, "rdmaCni": empty, "operator": empty });
        values["sriovOperatorConfig"]["deploy"] = json!(true);
        for helm in Helm::BOTH {
            let objects = helm.render(&values)?;
            ensure_the_operator_starts(&objects)?;
            ensure!(!objects.environment()?.contains_key("OVS_CNI_IMAGE"));
            ensure!(objects.pod()?["spec"]["tolerations"].is_null());
            ensure!(
                objects.get("SriovOperatorConfig", "default")?["spec"]
                    == json!({
                        "enableInjector": empty.is_null(),
                        "enableOperatorWebhook": empty.is_null(),
                        "logLevel": 0,
                        "disableDrain": false,
                        "configurationMode": "daemon",
                    })
            );
        }
    }
    Ok(())
}

#[test]
fn other_forms_of_a_value_render_the_same_objects() -> Result<()> {
    let nic = |line: &str| json!([line]);
    let cases = [
        (
            "operator.extraEnv",
            json!({ "DEV_MODE": true, "A": false, "B": 0, "C": 1.5, "D": null }),
            json!({ "DEV_MODE": "true", "A": "false", "B": "0", "C": "1.5" }),
        ),
        ("operator.nodeSelector", json!([]), json!({})),
        ("operator.tolerations", json!({}), json!([])),
        ("operator.metricsBindAddress", json!(0), json!("0")),
        (
            "operator.staleNodeStateCleanupDelayMinutes",
            json!("30m"),
            json!(""),
        ),
        (
            "operator.externalDrainer.enabled",
            json!("false"),
            json!(false),
        ),
        (
            "operator.metricsExporter.prometheusOperator.enabled",
            json!("True"),
            json!(true),
        ),
        (
            "operator.admissionControllers.enabled",
            json!("false"),
            json!(false),
        ),
        (CERTIFICATES, Value::Null, json!({})),
        // The upstream chart creates the config, and an upgrade must not delete it.
        ("sriovOperatorConfig.deploy", json!("false"), json!(true)),
        ("sriovOperatorConfig.logLevel", json!("1"), json!(1)),
        (
            "sriovOperatorConfig.disableDrain",
            json!("yes"),
            json!(true),
        ),
        (
            "sriovOperatorConfig.configDaemonEnvVars",
            json!({ "RETRIES": 5 }),
            json!({ "RETRIES": "5" }),
        ),
        (
            "sriovOperatorConfig.configDaemonNodeSelector",
            json!({ "sriov": true }),
            json!({ "sriov": "true" }),
        ),
        ("imagePullSecrets", json!([{ "name": "a" }]), json!(["a"])),
        (
            "supportedExtraNICs",
            nic("My_NIC:  '8086 1521 1520' # I350"),
            nic("My_NIC: \"8086 1521 1520\""),
        ),
        ("namespace", json!("sriov"), json!({})),
    ];
    let other = values(cases.iter().map(|case| (case.0, case.1.clone())));
    let usual = values(cases.iter().map(|case| (case.0, case.2.clone())));
    for helm in Helm::BOTH {
        let (other, usual) = (helm.render(&other)?, helm.render(&usual)?);
        ensure!(other.names() == usual.names());
        for (other, usual) in other.0.iter().zip(&usual.0) {
            ensure!(other == usual, "{helm:?} renders {other} and not {usual}");
        }
        ensure_the_operator_starts(&other)?;
        let environment = other.environment()?;
        ensure!(environment["A"] == "false" && environment["B"] == "0");
        let config = &other.get("SriovOperatorConfig", "default")?["spec"];
        ensure!(config["configDaemonEnvVars"] == json!({ "RETRIES": "5" }));
    }
    let local = values([("operator.metricsBindAddress", json!("localhost:8080"))]);
    ensure_the_operator_starts(&render(&local)?)
}

#[test]
fn the_notes_say_if_the_image_has_no_registry() -> Result<()> {
    for (image, has_registry) in [
        ("", false),
        ("sriov-operator:1.2", false),
        ("team/sriov-operator:1.2", false),
        ("localhost/sriov-operator:1", true),
        ("registry:5000/sriov-operator:1", true),
        ("registry.example.com/team/sriov-operator:1", true),
    ] {
        let notes = notes(&json!({ "images": { "operator": image } }))?;
        ensure!(
            notes.contains("has no registry") != has_registry,
            "{image}: {notes}"
        );
    }
    Ok(())
}

#[test]
fn the_notes_say_that_the_webhooks_are_off_unless_the_chart_creates_the_config() -> Result<()> {
    ensure!(notes(&json!({}))?.contains("webhooks are off"));
    let lenient = json!({ "operator": { "admissionControllers": { "requireInjector": false } } });
    ensure!(notes(&lenient)?.contains("requireInjector is false"));
    ensure!(!notes(&json!({}))?.contains("requireInjector"));
    let with_config = notes(&json!({ "sriovOperatorConfig": { "deploy": true } }))?;
    ensure!(!with_config.contains(" off, so "), "{with_config}");
    let file = std::fs::read_to_string(format!("{}/values-recommended.yaml", chart()))?;
    let recommended: Value = serde_saphyr::from_str(&file)?;
    let notes = notes(&recommended)?;
    ensure!(
        !notes.contains("webhooks are off") && !notes.contains("no effect"),
        "{notes}"
    );
    let objects = Helm::Four.render(&recommended)?;
    for value in [true, false] {
        let values = json!({"operator": {"admissionControllers": {"requireInjector": value}}});
        let environment = Helm::Four.render(&values)?.environment()?;
        ensure!(environment["REQUIRE_INJECTOR"] == value.to_string());
    }
    let defaults = Helm::Four.render(&json!({}))?.environment()?;
    ensure!(!defaults.contains_key("REQUIRE_INJECTOR"));
    let config = &objects.get("SriovOperatorConfig", "default")?["spec"];
    ensure!(config["enableInjector"] == true && config["enableOperatorWebhook"] == true);
    ensure!(config["logLevel"] == 0, "{config}");
    Ok(())
}

#[test]
fn the_notes_name_the_keys_that_had_no_effect() -> Result<()> {
    ensure!(ignored_keys(&json!({}))?.is_empty());
    let unknown = [
        "enabled",
        "images.sriovCNI",
        "operator.admissionControllers.certificates.certManager.issuer",
        "operator.replicaCount",
        "serviceAccount",
        "sriovOperatorConfig.useCDI",
    ];
    let unused = [
        ("images.webhook", json!("mirror.example.com/webhook:v1.6.0")),
        ("operator.admissionControllers.enabled", json!(true)),
        (
            "operator.admissionControllers.networkPolicy.injector.port",
            json!(443),
        ),
        ("operator.staleNodeStateCleanupDelayMinutes", json!("30m")),
        ("sriovOperatorConfig.disableDrain", json!(true)),
    ];
    let settings = unknown.map(|path| (path, json!(true)));
    let values = values(settings.iter().chain(&unused).cloned());
    let mut expected = [unknown.as_slice(), &unused.map(|(path, _)| path)].concat();
    expected.sort_unstable();
    let ignored = ignored_keys(&values)?;
    ensure!(ignored == expected, "{ignored:?}");

    let objects = render(&values)?;
    ensure!(text(objects.get("Deployment", RELEASE)?, UNKNOWN_VALUES) == unknown.join(", "));
    Ok(())
}

#[test]
fn an_unknown_key_does_not_restart_the_operator() -> Result<()> {
    let objects = render(&json!({ "unknown": 1, "operator.replicas": 3 }))?;
    let deployment = objects.get("Deployment", RELEASE)?;
    ensure!(text(deployment, UNKNOWN_VALUES) == "operator.replicas, unknown");
    ensure!(deployment["spec"] == render(&json!({}))?.get("Deployment", RELEASE)?["spec"]);
    Ok(())
}

#[test]
fn a_typo_in_a_key_of_only_this_chart_is_an_error() -> Result<()> {
    for (typo, words) in [
        ("restrictExternalIps", "Write restrictExternalIPs"),
        ("netwrokPolicy.enabled", "Write networkPolicy"),
        ("operator.hostNetworks", "Write operator.hostNetwork"),
        (
            "operator.admissionControllers.servng",
            "Write operator.admissionControllers.serving",
        ),
        ("networkPolicy.clients", "clients"),
        ("namespace.created", "created"),
    ] {
        let message = Helm::Four.error_message(&values([(typo, json!(true))]))?;
        ensure!(message.contains(words), "{typo}: {message}");
    }
    Ok(())
}

#[test]
fn the_chart_installs_as_a_subchart_with_the_name_of_the_upstream_chart() -> Result<()> {
    let parent = tempfile::tempdir()?;
    for file in files_below(Path::new(&chart()))? {
        let copy = parent.path().join("charts/sriov-operator");
        let copy = copy.join(file.strip_prefix(chart())?);
        fs::create_dir_all(copy.parent().context("the file has no folder")?)?;
        fs::copy(file, copy)?;
    }
    let alias = "sriov-network-operator";
    let dependency = json!({
        "name": "sriov-operator", "version": "*", "alias": alias, "condition": format!("{alias}.enabled"),
    });
    let metadata = json!({ "apiVersion": "v2", "name": "parent", "version": "1.0.0", "dependencies": [dependency] });
    fs::write(parent.path().join("Chart.yaml"), metadata.to_string())?;
    let own = json!({
        "operator": { "extraEnv": { "DEV_MODE": true }, "tolerations": null, "tls": { "minVersion": null } },
        "sriovOperatorConfig": { "deploy": true },
    });
    let mut of_parent = json!({ "global": { "site": "north" }, alias: own });
    of_parent[alias]["extraDeploy"] = json!([config_map("{{ .Values.global.site }}")]);
    fs::write(parent.path().join("values.yaml"), of_parent.to_string())?;
    let parent = path(parent.path());
    for helm in Helm::BOTH {
        let objects = render_with(helm, &parent, &json!({ alias: { "enabled": true } }), &[])?;
        let alone = helm.render(&own)?;
        ensure!(objects.get("Deployment", RELEASE)? == alone.get("Deployment", RELEASE)?);
        ensure!(objects.get("ConfigMap", "extra")?["data"]["text"] == "north");
        let off = render_with(helm, &parent, &json!({ alias: { "enabled": false } }), &[])?;
        ensure!(off.0.is_empty());
    }
    Ok(())
}

fn config_map(text: &str) -> Value {
    json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": "extra" }, "data": { "text": text } })
}

#[test]
fn the_name_helper_prefers_the_override_of_the_operator() -> Result<()> {
    let extra = [config_map(
        "{{ include \"sriov-network-operator.name\" . }}",
    )];
    let values =
        json!({ "nameOverride": "a", "operator": { "nameOverride": "b" }, "extraDeploy": extra });
    let objects = Helm::Four.render(&values)?;
    ensure!(objects.get("ConfigMap", "extra")?["data"]["text"] == "b");
    Ok(())
}

#[test]
fn extra_objects_are_templates_unless_they_are_those_of_another_program() -> Result<()> {
    let templates = [
        ("{{ .Release.Namespace }}", NAMESPACE),
        ("{{$.Values.site | upper}}", "NORTH"),
        (
            "{{ include \"sriov-network-operator.fullname\" . }}",
            RELEASE,
        ),
        ("{{ template \"sriov-network-operator.name\" . }}", RELEASE),
        ("{{ \"{{\" }} $labels.node }}", "{{ $labels.node }}"),
        ("{{`{{ $value }}`}}", "{{ $value }}"),
        ("{{ $value := .Values.site }}{{ $value }}", "north"),
    ];
    let foreign = [
        "{{ $labels.node }} has {{ $value | humanize }}",
        "{{ .Values.B }} on {{ $labels.node }}",
        "{{instance}}",
        "{{ .password | b64dec }}",
        "{{ .CommonLabels.Values }}",
        "{{ template \"slack.title\" . }}",
    ];
    let cases = [templates.as_slice(), &foreign.map(|text| (text, text))].concat();
    let mut extra = vec![json!(
        "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ print \"text\" }}\n  labels:\n    \
         {{- include \"sriov-network-operator.labels\" . | nindent 4 }}"
    )];
    for (index, (text, _)) in cases.iter().enumerate() {
        let mut object = config_map(text);
        object["metadata"]["name"] = json!(format!("extra-{index}"));
        extra.push(object);
    }
    let values = json!({ "site": "north", "extraDeploy": extra });
    for helm in Helm::BOTH {
        let objects = helm.render(&values)?;
        let labels = &objects.get("ConfigMap", "text")?["metadata"]["labels"];
        ensure!(labels["app.kubernetes.io/instance"] == RELEASE, "{labels}");
        for (index, (given, expected)) in cases.iter().enumerate() {
            let object = objects.get("ConfigMap", &format!("extra-{index}"))?;
            ensure!(object["data"]["text"] == *expected, "{given}: {object}");
        }
    }
    let notes = notes(&values)?;
    ensure!(notes.matches("did not render").count() == foreign.len());
    ensure!(
        !notes.contains("no effect"),
        "a template uses the key: {notes}"
    );

    for (mode, given, expected) in [
        ("always", "{{ upper \"a\" }}", "A"),
        ("never", "{{ .Release.Name }}", "{{ .Release.Name }}"),
    ] {
        let values = json!({ "extraDeployTemplates": mode, "extraDeploy": [config_map(given)] });
        ensure!(render(&values)?.get("ConfigMap", "extra")?["data"]["text"] == expected);
    }
    Ok(())
}

#[test]
fn a_certificate_switch_that_another_value_overrules_has_no_effect() -> Result<()> {
    let manager = json!({ "enabled": true });
    let custom = json!({ "enabled": true, "operator": { "tlsCrt": "without a key" } });
    for (given, same, ignored) in [
        (
            json!({ "certManager": manager, "custom": custom }),
            json!({ "certManager": manager }),
            ["custom.enabled", "custom.operator"].as_slice(),
        ),
        (
            json!({ "certManager": { "generateSelfSigned": true } }),
            json!({}),
            ["certManager.generateSelfSigned"].as_slice(),
        ),
    ] {
        let given = values([(CERTIFICATES, given)]);
        ensure!(render(&given)? == render(&values([(CERTIFICATES, same)]))?);
        let ignored = ignored.iter().map(|key| format!("{CERTIFICATES}.{key}"));
        ensure!(ignored.eq(ignored_keys(&given)?), "{given}");
    }
    Ok(())
}

/// The upstream chart creates no Certificate while the webhooks are off, so it installs without
/// cert-manager.
#[test]
fn webhooks_that_are_off_do_not_need_cert_manager() -> Result<()> {
    let manager = json!({ "certManager": { "enabled": true, "generateSelfSigned": true } });
    for (is_enabled, versions, certificates) in [
        (false, "apps/v1/Deployment", 0),
        (false, "apps/v1/Deployment,cert-manager.io/v1", 3),
        (true, "apps/v1/Deployment", 3),
        // Without a cluster, Helm knows no kinds.
        (false, "apps/v1", 3),
    ] {
        let values = values([
            (CERTIFICATES, manager.clone()),
            ("operator.admissionControllers.enabled", json!(is_enabled)),
        ]);
        let flags = ["--api-versions", versions];
        let objects = render_with(Helm::Four, &chart(), &values, &flags)?;
        ensure!(objects.of("Certificate").count() == certificates);
        let variable = "ADMISSION_CONTROLLERS_CERTIFICATES_CERT_MANAGER_ENABLED";
        ensure!(objects.environment()?.contains_key(variable) == (certificates > 0));
    }
    Ok(())
}

#[test]
fn the_images_of_an_upstream_release_give_a_working_operator() -> Result<()> {
    let upstream = "ghcr.io/k8snetworkplumbingwg";
    let daemon = format!("{upstream}/sriov-network-operator-config-daemon:v1.6.0");
    let mut values = json!({
        "images": {
            "operator": format!("{upstream}/sriov-network-operator:v1.6.0"),
            "webhook": format!("mirror.example.com/{upstream}/sriov-network-operator-webhook"),
            "resourcesInjector": format!("{upstream}/network-resources-injector@sha256:12"),
            "sriovConfigDaemon": daemon,
        },
        "operator": { "admissionControllers": { "serving": "dedicated" } },
        "sriovOperatorConfig": { "deploy": true },
    });
    let image = |objects: &Objects| -> Result<String> {
        Ok(text(objects.pod()?, "/spec/containers/0/image").to_owned())
    };
    let gates = |objects: &Objects| -> Result<Value> {
        Ok(objects.get("SriovOperatorConfig", "default")?["spec"]["featureGates"].clone())
    };
    let own = image(&render(&json!({}))?)?;
    let objects = render(&values)?;
    let environment = objects.environment()?;
    ensure!(image(&objects)? == own);
    ensure!(environment["SRIOV_NETWORK_WEBHOOK_IMAGE"] == own);
    ensure!(environment["NETWORK_RESOURCES_INJECTOR_IMAGE"] == own);
    ensure!(environment["SRIOV_NETWORK_CONFIG_DAEMON_IMAGE"] == daemon);
    ensure!(gates(&objects)? == json!({ "blockDevicePluginUntilConfigured": false }));
    let ignored = ignored_keys(&values)?;
    ensure!(
        ignored
            == [
                "images.operator",
                "images.resourcesInjector",
                "images.webhook"
            ]
    );

    let pushed = "registry.example.com/sriov-network-operator:0.1.0";
    let chosen = json!({ "blockDevicePluginUntilConfigured": true });
    values["images"]["operator"] = json!(pushed);
    values["sriovOperatorConfig"]["featureGates"] = chosen.clone();
    let objects = render(&values)?;
    ensure!(image(&objects)? == pushed && gates(&objects)? == chosen);
    Ok(())
}
