//! The error about an invalid setting.

use std::{error::Error, time::Duration};

use clap::{
    Arg, Command,
    error::{ContextKind, ContextValue, ErrorKind},
};

use super::values::format_duration;
use crate::base::text::quote_unless_long;

/// An invalid setting. The message names the setting, its value and the allowed values.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SettingsError(pub(super) String);

impl SettingsError {
    /// Translates an error of clap if it is about one of the settings in `command`, so that the
    /// message also names the variable and contains no private key.
    pub(super) fn from_clap(error: &clap::Error, command: &Command) -> Option<Self> {
        let name = |argument: &String| {
            let flag = argument.split([' ', '=', '[']).next()?.strip_prefix("--")?;
            let mut settings = command.get_arguments();
            settings
                .find(|setting| setting.get_long() == Some(flag))
                .map(setting_name)
        };
        let message = match (error.kind(), error.get(ContextKind::InvalidArg)?) {
            (ErrorKind::MissingRequiredArgument, ContextValue::Strings(missing)) => {
                let names: Option<Vec<String>> = missing.iter().map(name).collect();
                format!("missing required settings: {}", names?.join(", "))
            }
            (
                ErrorKind::ValueValidation | ErrorKind::InvalidValue,
                ContextValue::String(argument),
            ) => {
                let Some(ContextValue::String(value)) = error.get(ContextKind::InvalidValue) else {
                    return None;
                };
                if value.is_empty() {
                    return None;
                }
                let allowed = match error.get(ContextKind::ValidValue) {
                    Some(ContextValue::Strings(allowed)) => {
                        format!("must be one of {}", allowed.join(", "))
                    }
                    _ => error.source()?.to_string(),
                };
                format!(
                    "{}: {} {allowed}",
                    name(argument)?,
                    quote_unless_long(value)
                )
            }
            _ => return None,
        };
        Some(Self(message))
    }

    /// Returns the error for a duration that is not shorter than another setting, or than a part of
    /// it such as "a third of ".
    pub(super) fn too_long(
        name: &str,
        duration: Duration,
        part: &str,
        limit_name: &str,
        limit: Duration,
    ) -> Self {
        let duration = format_duration(duration);
        let limit = format_duration(limit);
        Self(format!(
            "{name} is {duration}, but must be shorter than {part}{limit_name}, which is {limit}"
        ))
    }
}

/// Returns the flag and the variable of a setting, such as `--log-format (LOG_FORMAT)`.
fn setting_name(setting: &Arg) -> String {
    let flag = setting.get_long().unwrap_or_default();
    let variable = setting.get_env().unwrap_or_default();
    format!("--{flag} ({})", variable.display())
}
