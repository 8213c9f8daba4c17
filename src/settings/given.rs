//! Settings from several places: the flags and variables of a command, and the Deployment of an
//! operator. All of them become flags, and the last flag of a setting counts.

use std::ffi::{OsStr, OsString};

use clap::{
    Arg, ArgMatches, Args, Command, CommandFactory, FromArgMatches, builder::Resettable,
    parser::ValueSource,
};

use super::{Settings, SettingsError, invalid_setting, without_empty_flags};

/// The settings that a user gives to a command, as flags. The command accepts all flags and
/// variables of `sriov-operator run`, and requires none.
#[derive(Clone, Debug, Default)]
pub(crate) struct GivenSettings(pub Vec<OsString>);

impl Args for GivenSettings {
    fn augment_args(mut command: Command) -> Command {
        for setting in Settings::command().get_arguments() {
            let is_known = |argument: &Arg| argument.get_id() == setting.get_id();
            if !command.get_arguments().any(is_known) {
                // `sriov-operator run --help` describes them.
                command = command.arg(setting.clone().required(false).hide(true));
            }
        }
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for GivenSettings {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let command = Settings::command();
        let given = command.get_arguments().filter_map(|setting| {
            let id = setting.get_id().as_str();
            matches
                .value_source(id)
                .filter(|source| *source != ValueSource::DefaultValue)?;
            flag(setting, matches.get_raw(id)?.next()?)
        });
        Ok(Self(given.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Settings {
    /// Reads the settings from these flags only, and not from the process. The last flag of a
    /// setting counts.
    pub(crate) fn from_flags(
        flags: impl IntoIterator<Item = OsString>,
    ) -> Result<Self, SettingsError> {
        let invalid = |error: clap::Error| {
            invalid_setting(&error).unwrap_or_else(|| SettingsError(error.to_string()))
        };
        let matches = Self::command()
            .no_binary_name(true)
            .args_override_self(true)
            .mut_args(|setting| setting.env(Resettable::Reset))
            .try_get_matches_from(without_empty_flags(flags))
            .map_err(invalid)?;
        Self::from_arg_matches(&matches).map_err(invalid)?.checked()
    }

    /// Returns the variables of all images, for callers that need every component.
    pub fn image_variables() -> Vec<String> {
        let command = Self::command();
        let variables = command
            .get_arguments()
            .filter_map(|setting| setting.get_env()?.to_str());
        let images = variables.filter(|variable| variable.ends_with("_IMAGE"));
        images.map(str::to_owned).collect()
    }

    /// Reads the settings from these variables only, and not from the process.
    pub fn from_variables<K, V>(
        variables: impl IntoIterator<Item = (K, V)>,
    ) -> Result<Self, SettingsError>
    where
        K: AsRef<OsStr>,
        V: AsRef<OsStr>,
    {
        Self::from_flags(flags_of_variables(variables))
    }
}

/// Returns the flags that mean the same as these variables. Ignores variables that are no settings.
pub(crate) fn flags_of_variables<K, V>(variables: impl IntoIterator<Item = (K, V)>) -> Vec<OsString>
where
    K: AsRef<OsStr>,
    V: AsRef<OsStr>,
{
    let command = Settings::command();
    variables
        .into_iter()
        .filter_map(|(name, value)| {
            let mut settings = command.get_arguments();
            let setting = settings.find(|setting| setting.get_env() == Some(name.as_ref()))?;
            flag(setting, value.as_ref())
        })
        .collect()
}

/// Returns the settings among the arguments of a container. Ignores unknown flags, because another
/// version can have them.
pub(crate) fn flags_among(arguments: &[String]) -> Vec<OsString> {
    let command = Settings::command();
    let flags = arguments.iter().enumerate().filter_map(|(index, text)| {
        let text = text.strip_prefix("--")?;
        let (name, value) = text.split_once('=').unwrap_or_else(|| {
            let next = arguments.get(index + 1).map(String::as_str);
            let value = next.filter(|next| !next.starts_with('-'));
            (text, value.unwrap_or("true"))
        });
        let mut settings = command.get_arguments();
        let setting = settings.find(|setting| setting.get_long() == Some(name))?;
        flag(setting, value.as_ref())
    });
    flags.collect()
}

fn flag(setting: &Arg, value: &OsStr) -> Option<OsString> {
    let mut flag = OsString::from(format!("--{}=", setting.get_long()?));
    flag.push(value);
    Some(flag)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        /// The command has its own meaning for this flag.
        #[arg(long)]
        namespace: Option<String>,
        #[command(flatten)]
        settings: GivenSettings,
    }

    #[test]
    fn only_given_settings_become_flags() {
        let line = [
            "diff",
            "--injector-timeout=7s",
            "--dev-mode",
            "--namespace=a",
        ];
        let line = Line::try_parse_from(line).unwrap();
        assert_eq!(line.namespace.as_deref(), Some("a"));
        let mut flags = line.settings.0;
        flags.sort();
        assert_eq!(flags, ["--dev-mode=true", "--injector-timeout=7s"]);
        assert!(
            Line::try_parse_from(["diff"])
                .unwrap()
                .settings
                .0
                .is_empty()
        );
        assert!(Line::try_parse_from(["diff", "--injector-timeout=x"]).is_err());
    }

    #[test]
    fn the_last_place_wins_and_unknown_settings_are_ignored() {
        let arguments = [
            "run",
            "--injector-timeout",
            "5s",
            "--leader-elect",
            "--of-another-version=1",
        ];
        let mut flags = flags_of_variables([
            ("CLUSTER_TYPE", "kubernetes"),
            ("RESOURCE_PREFIX", "example.com"),
            ("NAMESPACE", "sriov"),
            ("INJECTOR_TIMEOUT", "9s"),
            ("OTHER", "x"),
        ]);
        flags.extend(flags_among(&arguments.map(str::to_owned)));
        let settings = Settings::from_flags(flags).unwrap();
        assert_eq!(settings.components.injector_webhook.timeout_seconds, 5);
        assert_eq!(settings.components.resource_prefix, "example.com");
    }
}
