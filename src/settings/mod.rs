//! The settings of the process: flags and environment variables, read once at start.
//!
//! Each setting is one field of a clap struct. The field defines the flag, the variable, the
//! default, the check and the help text, and `docs/reference/settings.md` is generated from it.
//!
//! A flag wins over its variable. An empty flag or variable counts as not given.
//! [`Settings::checked`] compares settings that depend on each other.

mod admission;
pub(crate) mod certificates;
mod components;
mod daemon_sets;
mod error;
mod given;
mod installation;
mod process;
#[cfg(test)]
mod tests;
pub(crate) mod tls;
pub(crate) mod tls_profile;
mod values;

use std::{
    env,
    ffi::{OsStr, OsString},
};

use clap::{Arg, ArgAction, CommandFactory, builder::Resettable};

pub use admission::MULTUS_NAMESPACE;
pub(crate) use admission::{
    AdmissionSettings, ClientCa, DevMode, FailurePolicy, InjectorSettings, SecretNames,
};
pub(crate) use certificates::{
    CertificateMode, CertificateSettings, INJECTOR_CA_CRT, Lifetimes, OPERATOR_CA_CRT,
};
pub(crate) use components::{
    AdmissionServing, ClusterType, ComponentSettings, ExporterSecret, Images, KUBELET_ROOT_DIR,
    MISSING_LABEL_DELAY, SERVICE_PORT,
};
pub(crate) use error::SettingsError;
pub(crate) use given::{GivenSettings, flags_among, flags_of_variables};
pub(crate) use installation::InstallationSettings;
pub(crate) use process::{LeaderElection, LogFormat, ProcessSettings};
pub(crate) use values::{BindAddress, dns_label, dns_subdomain, duration, format_duration};

/// The resource prefix that the chart sets, for commands that cannot read the setting.
pub(crate) const DEFAULT_RESOURCE_PREFIX: &str = "openshift.io";

/// The settings of `sriov-operator run`.
#[derive(Clone, Debug, clap::Parser)]
#[command(mut_args(as_setting))]
pub struct Settings {
    #[command(flatten)]
    pub process: ProcessSettings,
    #[command(flatten)]
    pub admission: AdmissionSettings,
    /// Write to the cluster only while this replica holds the Lease sriov-operator. Required with
    /// more than one replica.
    #[arg(long, env, value_name = "BOOLEAN", help_heading = "Leader election")]
    #[arg(action = ArgAction::Set, default_value = "true", value_parser = values::boolean)]
    pub(crate) leader_elect: bool,
    #[command(flatten)]
    pub(crate) leader_election: LeaderElection,
    /// Time for which a new leader starts no drain and releases no held node, so that the last
    /// writes of the previous leader can end. Only tests without a previous leader may shorten it.
    #[arg(long, env, hide = true, value_name = "DURATION", default_value = "3s", value_parser = values::duration)]
    #[arg(help_heading = "Leader election")]
    pub(crate) leader_settle_time: std::time::Duration,
    #[command(flatten)]
    pub certificates: CertificateSettings,
    #[command(flatten)]
    pub(crate) lifetimes: Lifetimes,
    #[command(flatten)]
    pub components: ComponentSettings,
}

/// The settings of `sriov-operator webhook`.
#[derive(Clone, Debug, clap::Parser)]
#[command(mut_args(as_setting))]
pub struct WebhookSettings {
    #[command(flatten)]
    pub process: ProcessSettings,
    #[command(flatten)]
    pub admission: AdmissionSettings,
}

impl Settings {
    /// Compares the settings that depend on each other, and sets the defaults of the platform.
    pub(crate) fn checked(mut self) -> Result<Self, SettingsError> {
        let multus_namespace = &mut self.admission.injector.multus_namespace;
        let is_openshift = self.components.cluster_type == ClusterType::OpenShift;
        if is_openshift && multus_namespace == MULTUS_NAMESPACE {
            // On OpenShift, Multus is never in kube-system.
            "openshift-multus".clone_into(multus_namespace);
        }
        self.admission.check()?;
        // Dedicated servers have the file of the client CA only if custom templates mount it.
        let is_dedicated = self.components.serving == AdmissionServing::Dedicated;
        if is_dedicated
            && self.components.templates_dir.is_none()
            && self.admission.client_ca().is_some()
        {
            return Err(SettingsError(
                "--client-ca-file (CLIENT_CA_FILE) requires ADMISSION_SERVING=in-process, because \
                 dedicated servers do not have the file"
                    .to_owned(),
            ));
        }
        self.leader_election.check()?;
        self.certificates.check()?;
        self.lifetimes.check()?;
        if self.certificate_mode() == CertificateMode::SelfSigned {
            self.admission
                .secret_names
                .check(&self.components.metrics_exporter.secret.secret_name)?;
        }
        Ok(self)
    }

    /// Returns who issues the serving certificates.
    pub fn certificate_mode(&self) -> CertificateMode {
        self.certificates.mode(self.components.cluster_type)
    }
}

impl WebhookSettings {
    /// Compares the settings that depend on each other.
    pub(crate) fn checked(self) -> Result<Self, SettingsError> {
        self.admission.check()?;
        Ok(self)
    }
}

/// Completes the definition of a setting: `--leader-elect` means `--leader-elect=true`, and the
/// help text contains neither values from the environment nor empty defaults.
pub(crate) fn as_setting(setting: Arg) -> Arg {
    let setting = setting.hide_env_values(true);
    match setting.get_default_values() {
        [default] if default.is_empty() => setting.hide_default_value(true),
        [default] if default == "true" || default == "false" => setting
            .num_args(0..=1)
            .require_equals(true)
            .default_missing_value("true"),
        _ => setting,
    }
}

/// Makes clap ignore the variable of a setting if it is empty, because manifests set optional
/// variables to an empty text.
pub(crate) fn ignore_empty_variable(setting: Arg) -> Arg {
    let is_empty = |name: &OsStr| env::var_os(name).is_some_and(|value| value.is_empty());
    if setting.get_env().is_some_and(is_empty) {
        setting.env(Resettable::Reset)
    } else {
        setting
    }
}

/// Removes settings with an empty value, such as `--log-format=`, because manifests pass optional
/// settings in this form.
pub(crate) fn without_empty_flags(arguments: impl IntoIterator<Item = OsString>) -> Vec<OsString> {
    let command = Settings::command();
    let is_setting = |argument: &str| {
        let flag = argument.strip_prefix("--");
        flag.is_some()
            && command
                .get_arguments()
                .any(|setting| setting.get_long() == flag)
    };
    let mut kept: Vec<OsString> = Vec::new();
    for argument in arguments {
        let before_equals = argument.to_str().and_then(|text| text.strip_suffix('='));
        let previous = kept.last().and_then(|previous| previous.to_str());
        if argument.is_empty() && previous.is_some_and(is_setting) {
            kept.pop();
        } else if !before_equals.is_some_and(is_setting) {
            kept.push(argument);
        }
    }
    kept
}

/// Returns the error about an invalid setting, or `None` if the command line has another error.
pub(crate) fn invalid_setting(error: &clap::Error) -> Option<SettingsError> {
    SettingsError::from_clap(error, &Settings::command())
}
