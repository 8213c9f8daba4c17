//! The name by which the user has called the program. Hints begin with this name, also those that
//! the operator has written.

use std::{env, path::Path};

const NAMES: [&str; 2] = ["sriov-operator", "kubectl sriov"];
/// The commands that both programs have.
const COMMANDS: [&str; 19] = [
    "check",
    "cleanup",
    "completion",
    "crds",
    "diff",
    "explain",
    "generate",
    "images",
    "man",
    "nics",
    "plan",
    "preflight",
    "render",
    "rollout",
    "status",
    "support-bundle",
    "verify",
    "version",
    "vfs",
];

pub(super) fn name() -> &'static str {
    let path = env::args_os().next().unwrap_or_default();
    let is_plugin = Path::new(&path)
        .file_name()
        .is_some_and(|name| name == "kubectl-sriov");
    NAMES[usize::from(is_plugin)]
}

/// Returns true if two words are the beginning of a command in a hint.
pub(super) fn begins_command(first: &str, second: &str) -> bool {
    let second = second.trim_end_matches(|c: char| c.is_ascii_punctuation());
    matches!(first, "kubectl" | "helm") || (first == NAMES[0] && COMMANDS.contains(&second))
}

/// Lets each command in a text begin with `program`.
pub(super) fn with_name(text: &str, program: &str) -> String {
    let other = NAMES[usize::from(program == NAMES[0])];
    let mut changed = String::new();
    let mut end = 0;
    for (start, _) in text.match_indices(other) {
        let before = &text[..start];
        let after = &text[start + other.len()..];
        let word = after
            .strip_prefix(' ')
            .and_then(|it| it.split(|c: char| !c.is_alphanumeric() && c != '-').next());
        // A namespace or a path can also end with the name.
        let is_value = before.ends_with("-n ")
            || before.ends_with("namespace ")
            || before.ends_with(|c: char| c.is_alphanumeric() || "-/=".contains(c));
        if word.is_some_and(|word| COMMANDS.contains(&word)) && !is_value {
            changed.extend([&text[end..start], program]);
            end = start + other.len();
        }
    }
    changed + &text[end..]
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn only_commands_get_the_name_of_the_program() {
        let text = "see: sriov-operator plan, or `kubectl sriov nics`";
        assert_eq!(
            with_name(text, NAMES[0]),
            "see: sriov-operator plan, or `sriov-operator nics`"
        );
        assert_eq!(
            with_name(text, NAMES[1]),
            "see: kubectl sriov plan, or `kubectl sriov nics`"
        );
        let values = "kubectl -n sriov-operator rollout restart; name=sriov-operator status; Lease sriov-operator is held";
        assert_eq!(with_name(values, NAMES[1]), values);
    }

    #[test]
    fn a_hint_can_name_each_command_of_the_plugin() {
        for command in crate::cli::KubectlPlugin::command().get_subcommands() {
            let name = command.get_name();
            assert_eq!(
                with_name(&format!("run sriov-operator {name}."), NAMES[1]),
                format!("run kubectl sriov {name}.")
            );
        }
    }
}
