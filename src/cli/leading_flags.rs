//! kubectl takes the flags that choose a cluster before the command as well as after it.

use std::ffi::OsString;

use clap::{Arg, Args, Command};

use super::input::cluster::ClusterArgs;

/// Moves the flags that choose a cluster behind the name of the command. A command that needs no
/// cluster ignores them, so that an alias with `--context` works for all commands.
pub(super) fn move_behind_command(program: &Command, arguments: &[OsString]) -> Vec<OsString> {
    let known = ClusterArgs::augment_args(Command::new("flags"));
    let mut rest = arguments.iter().peekable();
    let mut moved: Vec<OsString> = rest.next().cloned().into_iter().collect();
    let mut flags: Vec<(&Arg, Vec<&OsString>)> = Vec::new();
    let mut command = program;
    while let Some(word) = rest.peek().copied()
        && command.has_subcommands()
    {
        let text = word.to_string_lossy();
        if let Some(inner) = command.find_subcommand(word) {
            command = inner;
            moved.extend(rest.next().cloned());
        } else if let Some((flag, length)) = find_flag(&known, &text) {
            flags.push((flag, rest.by_ref().take(length).collect()));
        } else {
            break;
        }
    }
    let has_flag = |name| command.get_arguments().any(|own| own.get_long() == name);
    // A command that connects must reject a flag that it lacks, or it would use another cluster.
    flags.retain(|(flag, _)| has_flag(flag.get_long()) || has_flag(Some("kubeconfig")));
    for (flag, words) in flags {
        // `run` has `--namespace`, but not `-n`.
        let long = format!("--{}", flag.get_long().unwrap_or_default());
        match words[..] {
            [_, value] => moved.extend([long.into(), value.clone()]),
            _ => moved.extend(words.into_iter().cloned()),
        }
    }
    moved.extend(rest.cloned());
    moved
}

/// Returns the flag with which a word begins, and the number of its words.
pub(super) fn find_flag<'a>(known: &'a Command, word: &str) -> Option<(&'a Arg, usize)> {
    known.get_arguments().find_map(|flag| {
        let long = word
            .strip_prefix(&format!("--{}", flag.get_long()?))
            .filter(|value| value.is_empty() || value.starts_with('='));
        let value = long.or_else(|| word.strip_prefix(&format!("-{}", flag.get_short()?)))?;
        let has_next = value.is_empty() && !flag.is_require_equals_set();
        Some((flag, 1 + usize::from(has_next)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(line: &str) -> String {
        let leaf = |name| ClusterArgs::augment_args(Command::new(name));
        let program = Command::new("sriov").subcommands([
            leaf("status"),
            Command::new("crds"),
            Command::new("run").arg(Arg::new("kubeconfig").long("kubeconfig")),
            Command::new("rollout").subcommand(leaf("pause")),
        ]);
        let words: Vec<_> = line.split(' ').map(OsString::from).collect();
        let words = move_behind_command(&program, &words);
        words.join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn flags_before_the_command_follow_it() {
        for (line, expected) in [
            ("p -n status status -w", "p status --namespace status -w"),
            ("p -nx --as=me status", "p status -nx --as=me"),
            (
                "p --insecure-skip-tls-verify status",
                "p status --insecure-skip-tls-verify",
            ),
            (
                "p --as-group a rollout -n x pause b",
                "p rollout pause --as-group a --namespace x b",
            ),
            ("p --context a crds", "p crds"),
            ("p --context a run", "p run --context a"),
            ("p --context a --help", "p --help"),
            ("p --contexts a status", "p --contexts a status"),
            ("p status -n x", "p status -n x"),
        ] {
            assert_eq!(moved(line), expected);
        }
    }
}
