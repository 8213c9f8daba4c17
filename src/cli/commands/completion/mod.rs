//! Completes commands, flags and names. kubectl and the scripts of `sriov-operator completion` both
//! call the program, and get their answer from the engine of `clap_complete`.

mod names;

use std::{
    env,
    ffi::{OsStr, OsString},
    fmt::Write as _,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use anyhow::{Context as _, Result};
use clap::{Arg, Command};
use clap_complete::{
    ArgValueCompleter, CompleteEnv, CompletionCandidate, Shell, engine, env::Shells,
};

use self::names::NameKind;
use crate::cli::{leading_flags::move_behind_command, output};

/// The variable with which a script names its shell.
const SHELL_VARIABLE: &str = "SRIOV_OPERATOR_COMPLETE";
const PROGRAM: &str = "sriov-operator";
/// zsh runs a saved script for the first tab, which would otherwise only register the function.
const ZSH_FIRST_CALL: &str = "[[ $funcstack[1] != _sriov-operator ]] || $_comps[sriov-operator]\n";

/// Print a script that completes commands, flags and the names of objects in your shell.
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
    pub(crate) fn run(&self) -> Result<()> {
        output::print(&mut output::stdout(), &script(self.shell)?).map(drop)
    }
}

fn script(shell: Shell) -> Result<String> {
    let shells = Shells::builtins();
    let completer = shells.completer(&shell.to_string());
    let completer = completer.with_context(|| format!("{shell} is not supported"))?;
    let mut script = Vec::new();
    completer.write_registration(SHELL_VARIABLE, PROGRAM, PROGRAM, PROGRAM, &mut script)?;
    if shell == Shell::Zsh {
        script.extend(ZSH_FIRST_CALL.bytes());
    }
    Ok(String::from_utf8(script)?)
}

/// Answers the script of a shell. Returns false if no script has called the program.
pub(crate) fn answer_script(program: fn() -> Command, arguments: &[OsString]) -> bool {
    let words = arguments
        .splitn(2, |it| it == "--")
        .nth(1)
        .unwrap_or_default();
    let completer = CompleteEnv::with_factory(|| with_names(program(), words, &Arc::default()));
    let directory = env::current_dir().ok();
    let answer = completer
        .var(SHELL_VARIABLE)
        .try_complete(arguments, directory.as_deref());
    // An error would garble the line that the user types.
    answer.unwrap_or(true)
}

/// Returns the completions of the last word, in the format that kubectl expects from
/// `kubectl_complete-sriov`. The first word is the program.
///
/// Each line is a completion, a tab and a description. The last line tells the shell if it
/// completes file names as well, and if it adds a blank.
pub(crate) fn answer_kubectl(program: Command, words: &[OsString]) -> String {
    const FILES: u8 = 0;
    const NO_FILES: u8 = 4;
    const NO_FILES_AND_NO_BLANK: u8 = 6;
    let mut words = words.to_vec();
    words.resize(words.len().max(2), OsString::new());
    let last = words
        .last()
        .map_or_default(|it| it.to_string_lossy().into_owned());
    let is_name = Arc::default();
    let mut program = with_names(program, &words, &is_name);
    let index = words.len() - 1;
    let found = engine::complete(&mut program, words, index, None).unwrap_or_default();
    // kubectl completes only the value of `--flag=value`.
    let flag = last
        .split_inclusive('=')
        .next()
        .filter(|it| it.starts_with("--") && it.ends_with('='));
    let mut answer = String::new();
    let mut directive = if is_name.load(Ordering::Relaxed) {
        NO_FILES
    } else {
        FILES
    };
    for candidate in found {
        let value = candidate.get_value().to_string_lossy();
        let is_path = value.starts_with(['/', '~']) || value == ".";
        if value.starts_with('-') && !last.starts_with('-') || is_path {
            continue;
        }
        let value = flag.and_then(|it| value.strip_prefix(it)).unwrap_or(&value);
        let help = candidate.get_help().map_or_default(ToString::to_string);
        let _ = writeln!(
            answer,
            "{value}\t{}",
            help.lines().next().unwrap_or_default()
        );
        directive = directive.max(if value.ends_with('/') {
            NO_FILES_AND_NO_BLANK
        } else {
            NO_FILES
        });
    }
    format!("{answer}:{directive}\n")
}

/// Lets the arguments complete names from the cluster that `words` choose. `is_name` becomes true
/// if one of them does.
fn with_names(program: Command, words: &[OsString], is_name: &Arc<AtomicBool>) -> Command {
    let words: Arc<[OsString]> = move_behind_command(&program, words).into();
    add_completers(program, &words, is_name)
}

fn add_completers(command: Command, words: &Arc<[OsString]>, is_name: &Arc<AtomicBool>) -> Command {
    let name = command.get_name().to_owned();
    let add = |argument: Arg| {
        let Some(kind) = NameKind::of_argument(&name, argument.get_id().as_str()) else {
            return argument;
        };
        let (words, is_name) = (Arc::clone(words), Arc::clone(is_name));
        argument.add(ArgValueCompleter::new(move |typed: &OsStr| {
            is_name.store(true, Ordering::Relaxed);
            let names = names::complete(kind, &words, &typed.to_string_lossy());
            names.into_iter().map(CompletionCandidate::new).collect()
        }))
    };
    command
        .mut_args(add)
        .mut_subcommands(|it| add_completers(it, words, is_name))
}

#[cfg(test)]
mod tests {
    use clap::{CommandFactory, ValueEnum as _};

    use super::*;
    use crate::cli::KubectlPlugin;

    #[test]
    fn the_script_of_every_shell_calls_the_program() {
        for shell in Shell::value_variants() {
            let script = script(*shell).unwrap();
            assert!(
                script.contains(SHELL_VARIABLE) && script.contains(PROGRAM),
                "{script}"
            );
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
            (&["explain", "d"], &["deployment/", "daemonset/", ":6"]),
            (&["vfs", "--kubeconfig", "/missing", ""], &[":4"]),
            (&["check", "pol"], &[":0"]),
            (&["check", ""], &[":0"]),
            (&["check", "--kubeconfig", ""], &[":0"]),
        ] {
            let words: Vec<OsString> = ["sriov"].iter().chain(words).map(Into::into).collect();
            let completions = answer_kubectl(KubectlPlugin::command(), &words);
            let completions: Vec<&str> = completions
                .lines()
                .map(|line| line.split('\t').next().unwrap())
                .collect();
            assert_eq!(completions, expected, "{words:?}");
        }
    }
}
