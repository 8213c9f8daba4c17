//! `sriov-operator render`: prints the objects that a config deploys, without a cluster.
//!
//! The objects are those that the reconciler applies, except for what only the cluster knows: the
//! uids of owners, a `caBundle` that is not in the settings, the networks, and the private path.

mod config;

use std::path::PathBuf;

use anyhow::{Result, bail};
use clap::Arg;
use serde_json::Value;

use crate::{
    api::DEFAULT_CONFIG_NAME,
    base::text::quote,
    certs::bundle::Bundle,
    cli::{
        input::{cluster::operator_namespace::DEFAULT_NAMESPACE, files::images::default_images},
        output::{self, ObjectFormat},
    },
    process::{default_control_switches, load_renderer},
    rules::{
        inject::VfNetworks,
        model::daemon_nodes::linux_workers,
        render::{
            self, Component, DesiredComponent, Owners, RenderInput, WebhookRegistration,
            private_path,
        },
    },
    settings::{CertificateMode, ClusterType, DEFAULT_RESOURCE_PREFIX, Images, Settings},
};
use config::ConfigFile;

/// Print the objects that a SriovOperatorConfig deploys, without a cluster.
///
/// The command accepts all flags and variables of `sriov-operator run`, and prints the objects that
/// the operator would deploy with them. If you set no image, it uses those of
/// `sriov-operator images`. If a component has an error, the command prints the other components
/// and fails. If the config has a mistake that `check --offline` reports as an error, the command
/// prints a warning.
#[derive(Debug, clap::Args)]
#[command(mut_args(hide_setting), mut_arg("namespace", from_config))]
#[command(mut_arg("cluster_type", from_platform))]
#[command(mut_arg("resource_prefix", |prefix| prefix.required(false).default_value(DEFAULT_RESOURCE_PREFIX)))]
#[command(after_help = "Examples:
  kubectl sriov render --config config.yaml
  kubectl sriov render --config config.yaml --platform openshift --component injector")]
pub(crate) struct RenderCommand {
    /// YAML or JSON file with the SriovOperatorConfig. - means standard input.
    #[arg(short = 'f', long, visible_alias = "filename", value_name = "FILE")]
    config: PathBuf,
    /// Platform of the cluster. The default is kubernetes.
    #[arg(long, value_enum)]
    platform: Option<PlatformChoice>,
    /// Print only this component. You can repeat the flag.
    #[arg(long, value_name = "NAME", value_parser = component_names())]
    component: Vec<String>,
    /// Format of the objects.
    #[arg(short, long, value_enum, default_value_t)]
    output: ObjectFormat,
    #[command(flatten)]
    settings: Settings,
}

/// Hides the settings in the help text. `sriov-operator run --help` describes them.
fn hide_setting(argument: Arg) -> Arg {
    let is_setting = argument.get_help_heading().is_some();
    argument.hide(is_setting)
}

/// Makes the setting optional, because the config may contain the namespace.
fn from_config(namespace: Arg) -> Arg {
    namespace
        .short('n')
        .help("Namespace of the operator. The default is the namespace of the config")
        .help_heading(None)
        .hide(false)
        .required(false)
        .default_value("")
        .hide_default_value(true)
        .value_parser(clap::value_parser!(String))
}

/// Makes the setting optional, because `--platform` replaces it.
fn from_platform(cluster_type: Arg) -> Arg {
    cluster_type.required(false).default_value("kubernetes")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
enum PlatformChoice {
    /// Any Kubernetes.
    Kubernetes,
    /// OpenShift.
    Openshift,
    /// OpenShift with a hosted control plane.
    Hypershift,
}

impl PlatformChoice {
    const fn cluster_type(self) -> ClusterType {
        match self {
            Self::Kubernetes => ClusterType::Kubernetes,
            Self::Openshift | Self::Hypershift => ClusterType::OpenShift,
        }
    }
}

fn component_names() -> clap::builder::PossibleValuesParser {
    Component::ALL.map(Component::name).into()
}

impl RenderCommand {
    pub(crate) fn run(self) -> Result<()> {
        let output = self.output;
        let (objects, notes) = self.rendered()?;
        output::objects(&mut output::stdout(), output, &objects)?;
        for warning in &notes.warnings {
            output::print_warning(warning);
        }
        if !notes.errors.is_empty() {
            bail!("{}", notes.errors.join("; "));
        }
        Ok(())
    }

    /// Returns the objects in the order in which the operator applies them.
    fn rendered(self) -> Result<(Vec<Value>, RenderNotes)> {
        let config = ConfigFile::read(&self.config)?;
        let mut settings = self.settings;
        if let Some(platform) = self.platform {
            settings.components.cluster_type = platform.cluster_type();
        }
        if settings.components.images == Images::default() {
            settings.components.images = default_images()?;
        }
        if settings.process.namespace.is_empty() {
            let namespace = config.namespace.as_deref().unwrap_or(DEFAULT_NAMESPACE);
            namespace.clone_into(&mut settings.process.namespace);
        }
        let settings = settings.checked()?;
        let renderer = load_renderer(settings.components.templates_dir.as_deref())?;
        let [operator, injector] = registrations(&settings.certificate_mode());
        let input = RenderInput {
            config: &config.spec,
            settings: &settings,
            hypershift: self.platform == Some(PlatformChoice::Hypershift),
            cluster_tls: None,
            has_control_plane_nodes: true,
            default_nodes: &linux_workers(),
            operator_registration: &operator,
            validating_registration: &operator,
            injector_registration: &injector,
            private_segment: Some(private_path::PLACEHOLDER),
            control_switches: &default_control_switches(&settings.admission.injector),
            vf_networks: &VfNetworks::default(),
        };
        let mut notes = RenderNotes {
            warnings: config.warnings.clone(),
            errors: Vec::new(),
        };
        if let Some(namespace) = &config.namespace
            && *namespace != settings.process.namespace
        {
            notes.warnings.push(format!(
                "metadata.namespace is {}, but the operator uses only the SriovOperatorConfig \
                 {DEFAULT_CONFIG_NAME:?} in \
                 namespace {:?}",
                quote(namespace),
                settings.process.namespace
            ));
        }
        notes.warnings.extend(config.spec.features().warnings());
        let mut objects = Vec::new();
        for (component, desired) in render::all(&renderer, &input, &Owners::default()) {
            if !self.component.is_empty()
                && !self.component.iter().any(|name| name == component.name())
            {
                continue;
            }
            match desired {
                Ok(DesiredComponent::Off) => {}
                Ok(DesiredComponent::On(rendered)) => {
                    objects.extend(rendered.created_once);
                    objects.extend(rendered.objects);
                    let warnings = rendered.warnings.iter();
                    notes.warnings.extend(warnings.map(ToString::to_string));
                }
                Err(error) => {
                    notes.errors.push(format!("{component}: {error}"));
                }
            }
        }
        let denials = config.denials(&settings, &notes.warnings);
        notes.warnings.extend(denials);
        Ok((objects, notes))
    }
}

/// The messages that the command prints to standard error.
#[derive(Debug, Default, PartialEq, Eq)]
struct RenderNotes {
    warnings: Vec<String>,
    errors: Vec<String>,
}

/// Returns the registrations with the CA bundles that the settings contain.
fn registrations(mode: &CertificateMode) -> [WebhookRegistration; 2] {
    let CertificateMode::Provided(bundles) = mode else {
        return <[WebhookRegistration; 2]>::default();
    };
    [&bundles.operator, &bundles.injector].map(|pem| {
        let bundle = Bundle::from_pem(pem.as_bytes()).ok();
        WebhookRegistration {
            ca_bundle: bundle.map(|bundle| bundle.to_pem()),
            failure_policy: None,
        }
    })
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use clap::Parser as _;

    use super::*;

    #[derive(Debug, clap::Parser)]
    struct Line {
        #[command(flatten)]
        render: RenderCommand,
    }

    const CONFIG: &str = "apiVersion: sriovnetwork.openshift.io/v1
kind: SriovOperatorConfig
metadata: {name: default, namespace: sriov}
spec: {enableInjector: true, enableOperatorWebhook: true}
";

    const SETTINGS: &[&str] = &[
        "--resource-prefix=openshift.io",
        "--sriov-network-config-daemon-image=example.com/daemon",
        "--sriov-cni-image=example.com/cni",
        "--sriov-infiniband-cni-image=example.com/ib-cni",
        "--sriov-device-plugin-image=example.com/plugin",
    ];

    fn render(config: &str, arguments: &[&str]) -> Result<(Vec<Value>, RenderNotes)> {
        let mut file = tempfile::NamedTempFile::new()?;
        file.write_all(config.as_bytes())?;
        let path = file.path().to_str().unwrap_or_default();
        let line = ["render", "--config", path].into_iter();
        let arguments = SETTINGS.iter().chain(arguments).copied();
        let line = Line::try_parse_from(line.chain(arguments))?;
        line.render.rendered()
    }

    fn kinds(objects: &[Value]) -> Vec<&str> {
        objects
            .iter()
            .map(|object| object["kind"].as_str().unwrap())
            .collect()
    }

    #[test]
    fn printed_objects_have_no_values_of_the_cluster() {
        let (objects, notes) = render(CONFIG, &["--platform", "kubernetes"]).unwrap();
        assert_eq!(notes, RenderNotes::default());
        assert!(kinds(&objects).contains(&"DaemonSet"));
        for object in &objects {
            let metadata = &object["metadata"];
            assert_eq!(metadata.get("ownerReferences"), None, "{object}");
            if let Some(namespace) = metadata.get("namespace") {
                assert_eq!(namespace, "sriov", "the config's own namespace");
            }
            for webhook in object["webhooks"].as_array().into_iter().flatten() {
                assert_eq!(webhook["clientConfig"].get("caBundle"), None);
                assert_eq!(webhook["clientConfig"]["service"]["namespace"], "sriov");
            }
        }
    }

    #[test]
    fn nothing_but_a_config_is_required() {
        let config = CONFIG.replace(", namespace: sriov", "");
        let mut file = tempfile::NamedTempFile::new().unwrap();
        file.write_all(config.as_bytes()).unwrap();
        let path = file.path().to_str().unwrap();
        let line = Line::try_parse_from(["render", "--config", path]).unwrap();
        let (objects, notes) = line.render.rendered().unwrap();
        assert_eq!(notes, RenderNotes::default());
        let is_daemon = |object: &&Value| object["metadata"]["name"] == "sriov-device-plugin";
        let daemon = objects.iter().rfind(is_daemon).unwrap();
        assert_eq!(daemon["metadata"]["namespace"], DEFAULT_NAMESPACE);
        let image = &daemon["spec"]["template"]["spec"]["containers"][0]["image"];
        let images = default_images().unwrap();
        assert_eq!(*image, images.device_plugin);
    }

    #[test]
    fn one_component_is_printed_alone() {
        let arguments = ["--platform=kubernetes", "--component=operator-webhook"];
        let (objects, _) = render(CONFIG, &arguments).unwrap();
        assert_eq!(
            kinds(&objects),
            [
                "Service",
                "MutatingWebhookConfiguration",
                "ValidatingWebhookConfiguration"
            ]
        );
    }

    #[test]
    fn settings_are_those_of_run() {
        let arguments = [
            "--platform=kubernetes",
            "--cluster-type=openshift",
            "--namespace=elsewhere",
            "--injector-timeout=7s",
            "--require-injector",
        ];
        let (objects, notes) = render(CONFIG, &arguments).unwrap();
        let injector = objects
            .iter()
            .find(|object| object["metadata"]["name"] == "network-resources-injector-config")
            .unwrap();
        let webhook = &injector["webhooks"][0];
        assert_eq!(webhook["timeoutSeconds"], 7);
        assert_eq!(injector["webhooks"][2]["name"], render::REQUIRED_ENTRY);
        assert_eq!(
            webhook["clientConfig"]["service"]["namespace"], "elsewhere",
            "the setting wins over the config"
        );
        assert_eq!(
            notes.warnings,
            [
                "metadata.namespace is \"sriov\", but the operator uses only the SriovOperatorConfig \"default\" in namespace \
                 \"elsewhere\""
            ]
        );
    }

    #[test]
    fn an_error_of_one_component_does_not_affect_the_others() {
        let config = CONFIG.replace("spec: {", "spec: {configurationMode: systemd, ");
        let (objects, notes) = render(&config, &["--platform=hypershift"]).unwrap();
        assert!(kinds(&objects).contains(&"MutatingWebhookConfiguration"));
        assert_eq!(notes.errors.len(), 1, "{notes:?}");
        assert!(notes.errors[0].starts_with("machine-config: "), "{notes:?}");

        let config = CONFIG.replace("spec: {", "spec: {featureGates: {paralel: true}, ");
        let (_, notes) = render(&config, &["--platform=kubernetes"]).unwrap();
        assert_eq!(notes.warnings.len(), 1);
        assert!(notes.warnings[0].starts_with("spec.featureGates: \"paralel\" is unknown"));
    }

    #[test]
    fn a_no_break_space_that_empties_the_spec_is_named() {
        let config = "apiVersion: sriovnetwork.openshift.io/v1\nkind: SriovOperatorConfig\n\
            spec:\n\u{a0}\u{a0}enableInjector: true\n";
        let (_, notes) = render(config, &["--platform=kubernetes"]).unwrap();
        assert!(
            notes
                .warnings
                .concat()
                .contains("line 4 has a no-break space"),
            "{notes:?}"
        );
    }

    #[test]
    fn a_mistake_that_check_denies_is_named_and_changes_no_object() {
        let plain = CONFIG.replace("enableInjector: true, ", "");
        let (expected, _) = render(&plain, &["--platform=openshift"]).unwrap();
        let with_field = |field: &str| plain.replace("spec: {", &format!("spec: {{{field}, "));
        let pool = "apiVersion: sriovnetwork.openshift.io/v1\nkind: SriovNetworkPoolConfig\n\
            metadata: {name: a}\nspec: {maxUnavailable: many}";
        let hold = "{annotations: {sriovnetwork.openshift.io/rollout-paused: 'yes'}, name";
        for (config, said) in [
            (
                with_field("enableinjector: true"),
                "line 4: spec.enableinjector: ",
            ),
            (
                with_field("configurationMode: Systemd"),
                "line 4: spec.configurationMode: ",
            ),
            (
                format!("{plain}enableInjector: true"),
                "line 5: enableInjector: ",
            ),
            (plain.replace("{name", hold), "rollout-paused]: "),
            (
                with_field("configDaemonEnvVars: {NODE_NAME: a}"),
                "[NODE_NAME] has no effect",
            ),
            (plain.replace("name: default, ", ""), "metadata.name: "),
            (format!("{plain}---\n{pool}"), "spec.maxUnavailable: "),
            (
                format!("{plain}---\nspec: {{enableInjector: true}}"),
                "line 6",
            ),
        ] {
            let (objects, notes) = render(&config, &["--platform=openshift"]).unwrap();
            assert!(objects == expected && notes.errors.is_empty(), "{config}");
            assert!(
                matches!(&notes.warnings[..], [only] if only.contains(said)),
                "{config}: {notes:?}"
            );
        }
    }

    #[test]
    fn an_unusable_file_is_an_error_with_a_reason() {
        for (config, said) in [
            ("{", "must be YAML or JSON"),
            ("kind: ConfigMap", "must contain an object"),
            (&CONFIG.replace("default", "mine"), "\"mine\""),
            (&CONFIG.replace("true,", "maybe,"), "spec.enableInjector"),
            (&format!("{CONFIG}---\n{CONFIG}"), "only one"),
        ] {
            let error = render(config, &["--platform=kubernetes"]).unwrap_err();
            let error = format!("{error:#}");
            assert!(error.contains(said), "{error}");
        }
        let error = render(CONFIG, &["--component=injecter"]).unwrap_err();
        assert!(error.to_string().contains("injector"), "{error}");
    }

    #[test]
    fn the_flags_of_kubectl_name_the_config() {
        for flag in ["-f", "--filename", "--config"] {
            let line = Line::try_parse_from(["render", flag, "a.yaml"]).unwrap();
            assert_eq!(line.render.config, PathBuf::from("a.yaml"));
        }
    }
}
