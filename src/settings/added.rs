//! The settings for which the released [`Settings`](super::Settings) has no field, because callers
//! can build that struct. Its command has their flags, so that help, `diff` and the reference know
//! them like all others.

use std::time::Duration;

use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use serde::Serialize;

use super::values::{List, boolean, directory, duration, list, named_nic, port};

/// The default of `--missing-label-delay`.
pub(crate) const MISSING_LABEL_DELAY: Duration = Duration::from_secs(120);
/// The default of `--kubelet-root-dir`, and of the kubelet's flag `--root-dir`.
pub(crate) const KUBELET_ROOT_DIR: &str = "/var/lib/kubelet";
/// The port of the Services of the webhooks in each installation, and in the templates.
pub(crate) const SERVICE_PORT: u16 = 443;

/// The values of the added settings. Templates read them in the variable `settings`.
#[derive(Clone, Debug, PartialEq, Args, Serialize)]
pub(crate) struct AddedSettings {
    /// Pods that are denied while the injector does not answer: with true, all pods with a network
    /// annotation, and with false, none. By default, these are the pods that would lack their VFs,
    /// unless you set --injector-failure-policy. Other pods follow that policy.
    #[arg(long, env, value_name = "BOOLEAN", value_parser = boolean)]
    #[arg(num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    #[arg(help_heading = "Injector")]
    pub(crate) require_injector: Option<bool>,
    /// Time for which a node keeps its settings, its pool and its holds after the key of a label
    /// has disappeared. Policies and pools have the same time to return after a new installation.
    /// With 0s, a missing label acts at once.
    #[arg(long, env, value_name = "DURATION", default_value = "2m", value_parser = duration)]
    #[arg(help_heading = "Rollouts")]
    pub(crate) missing_label_delay: Duration,
    /// Directory of the kubelet on the nodes, which is the value of its flag --root-dir.
    #[arg(long, env, value_name = "PATH", default_value = KUBELET_ROOT_DIR)]
    #[arg(value_parser = directory, help_heading = "Components")]
    pub(crate) kubelet_root_dir: String,
    /// NICs that the operator adds once to the ConfigMap supported-nic-ids, separated by commas,
    /// such as "X520=8086 154d 10ed". The OLM bundle sets this list, and has the permissions for
    /// it.
    #[arg(long, env, value_name = "NICS", default_value = "", value_parser = list(named_nic))]
    #[arg(help_heading = "OLM")]
    pub(crate) bundled_nics: List<(String, String)>,
    /// Port of the Services of the webhooks. Only the demo and the tests change it, because an
    /// ordinary user cannot listen on the default port.
    // The name must not end with "port", because the kubelet sets such variables for each Service.
    #[arg(long, env, hide = true, value_name = "PORT", value_parser = port)]
    #[arg(default_value_t = SERVICE_PORT, help_heading = "Injector")]
    pub(crate) port_of_webhook_services: u16,
}

/// Callers of the library cannot give these settings, so they get the defaults of the flags.
impl Default for AddedSettings {
    fn default() -> Self {
        Self {
            require_injector: None,
            missing_label_delay: MISSING_LABEL_DELAY,
            kubelet_root_dir: KUBELET_ROOT_DIR.to_owned(),
            bundled_nics: List::new(),
            port_of_webhook_services: SERVICE_PORT,
        }
    }
}

/// Returns the flags of [`AddedSettings`].
pub(super) fn flags() -> Vec<Arg> {
    let command = AddedSettings::augment_args(Command::new("added"));
    command.get_arguments().cloned().collect()
}

/// Reads [`AddedSettings`] in a command that has their flags through `Settings`.
#[derive(Clone, Debug)]
pub(crate) struct AddedValues(pub(crate) AddedSettings);

impl Args for AddedValues {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

impl FromArgMatches for AddedValues {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        AddedSettings::from_arg_matches(matches).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        self.0.update_from_arg_matches(matches)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flag_and_the_library_have_the_same_default() {
        let matches = Command::new("run").args(flags()).get_matches_from(["run"]);
        let settings = AddedSettings::from_arg_matches(&matches).unwrap();
        assert_eq!(settings, AddedSettings::default());
    }

    #[test]
    fn a_bundled_nic_is_a_name_and_three_pci_ids() {
        let nic = ("X520".to_owned(), "8086 154d 10ed".to_owned());
        assert_eq!(named_nic("X520=8086 154d 10ed"), Ok(nic));
        for text in [
            "8086 154d 10ed",
            "=8086 154d 10ed",
            "my nic=8086 154d 10ed",
            "a=8086 154d",
            "a=8086 154D 10ed",
            "a=0x8086 154d 10ed",
        ] {
            assert!(named_nic(text).is_err(), "{text}");
        }
    }
}
