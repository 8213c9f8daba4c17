//! Completes commands and flags: `sriov-operator completion` prints a script for a shell, and
//! `kubectl_complete-sriov` answers kubectl.

use anyhow::Result;
use clap::{Arg, Command, builder::StyledStr};
use clap_complete::Shell;

use crate::cli::output;

/// Print a script that completes commands and flags in your shell.
///
/// kubectl completes `kubectl sriov` without a script if the program kubectl_complete-sriov is on
/// the PATH.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:
  source <(kubectl sriov completion bash)
  kubectl sriov completion zsh > _sriov-operator
  kubectl sriov completion fish > sriov-operator.fish")]
pub(crate) struct CompletionCommand {
    #[arg(value_enum)]
    shell: Shell,
}

impl CompletionCommand {
    /// Prints the script for `program`.
    pub(crate) fn run(&self, mut program: Command) -> Result<()> {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut program, "sriov-operator", &mut script);
        let script = String::from_utf8(script)?;
        output::print(&mut output::stdout(), &script).map(drop)
    }
}

/// Returns the completions of the last word, in the format that kubectl expects from
/// `kubectl_complete-sriov`.
///
/// Each line is a completion, a tab and a description. The last line tells the shell if it
/// completes file names as well.
pub(crate) fn complete(program: &Command, words: &[String]) -> String {
    const FILES: &str = ":0\n";
    const NO_FILES: &str = ":4\n";
    let (last, before) = match words.split_last() {
        Some((last, before)) => (last.as_str(), before),
        None => ("", words),
    };
    let command = before.iter().fold(program, |command, word| {
        command.find_subcommand(word).unwrap_or(command)
    });
    // A flag and its value are one word or two.
    let (flag, prefix) = match last.split_once('=') {
        Some((flag, value)) => (Some(flag), value),
        None => (before.last().map(String::as_str), last),
    };
    let flag = flag.and_then(|flag| command.get_arguments().find(|known| is_called(known, flag)));
    let mut found = Vec::new();
    if let Some(flag) = flag.filter(|flag| flag.get_action().takes_values()) {
        found.extend(values(flag));
    } else if last.starts_with('-') {
        let flags = command.get_arguments().filter(|flag| !flag.is_hide_set());
        found
            .extend(flags.filter_map(|flag| {
                Some(line(&format!("--{}", flag.get_long()?), flag.get_help()))
            }));
    } else {
        let subcommands = command.get_subcommands();
        found.extend(subcommands.map(|command| line(command.get_name(), command.get_about())));
        found.extend(command.get_positionals().flat_map(values));
    }
    found.retain(|line| line.starts_with(prefix));
    found.push(if found.is_empty() { FILES } else { NO_FILES }.to_owned());
    found.concat()
}

fn is_called(argument: &Arg, flag: &str) -> bool {
    match flag.strip_prefix("--") {
        Some(long) => argument.get_long() == Some(long),
        None => argument
            .get_short()
            .is_some_and(|short| flag == format!("-{short}")),
    }
}

fn values(argument: &Arg) -> Vec<String> {
    let values = argument.get_possible_values();
    let values = values.iter().filter(|value| !value.is_hide_set());
    values
        .map(|value| line(value.get_name(), value.get_help()))
        .collect()
}

fn line(completion: &str, help: Option<&StyledStr>) -> String {
    let help = help.map_or_default(ToString::to_string);
    format!(
        "{completion}\t{}\n",
        help.lines().next().unwrap_or_default()
    )
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, ValueEnum as _};

    use super::*;
    use crate::cli::{Cli, KubectlPlugin};

    #[test]
    fn every_shell_knows_every_command() {
        for shell in Shell::value_variants() {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut Cli::command(), "sriov-operator", &mut script);
            let script = String::from_utf8(script).unwrap();
            for command in Cli::command().get_subcommands() {
                let name = command.get_name();
                assert!(script.contains(name), "{shell} does not know {name}");
            }
        }
    }

    #[test]
    fn kubectl_gets_commands_flags_and_values() {
        for (words, expected) in [
            (&["st"][..], &["status", ":4"][..]),
            (&["status", "--out"], &["--output", ":4"]),
            (
                &["status", "--output", ""],
                &["text", "wide", "json", "yaml", ":4"],
            ),
            (&["status", "-o", "j"], &["json", ":4"]),
            (&["status", "--output=y"], &["yaml", ":4"]),
            (&["rollout", "status", "--time"], &["--timeout", ":4"]),
            (&["completion", "b"], &["bash", ":4"]),
            (&["check", "pol"], &[":0"]),
            (&["check", "--kubeconfig", ""], &[":0"]),
        ] {
            let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
            let completions = complete(&KubectlPlugin::command(), &words);
            let completions: Vec<&str> = completions
                .lines()
                .map(|line| line.split('\t').next().unwrap())
                .collect();
            assert_eq!(completions, expected, "{words:?}");
        }
    }
}
