//! `sriov-operator man`: prints the manual pages.

use std::{fs, path::PathBuf};

use anyhow::{Context, Result};
use clap::Command;
use clap_mangen::Man;

use crate::cli::output;

/// Print the manual page, or write one for each command.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  kubectl sriov man > sriov-operator.1")]
pub(crate) struct ManCommand {
    /// Write a page for each command into this directory, such as /usr/local/share/man/man1.
    #[arg(long, value_name = "DIRECTORY")]
    directory: Option<PathBuf>,
}

impl ManCommand {
    /// Prints or writes the pages of `program`.
    pub(crate) fn run(&self, program: Command) -> Result<()> {
        for (name, page) in pages(program)? {
            let Some(directory) = &self.directory else {
                return output::print(&mut output::stdout(), &page).map(drop);
            };
            let path = directory.join(format!("{name}.1"));
            fs::write(&path, page)
                .with_context(|| format!("failed to write {}", path.display()))?;
        }
        Ok(())
    }
}

/// Returns the pages by name. The page of the program is the first one.
fn pages(mut program: Command) -> Result<Vec<(String, String)>> {
    program.build();
    let commands = program
        .get_subcommands()
        .filter(|command| command.get_name() != "help" && !command.is_hide_set());
    let commands = [&program].into_iter().chain(commands);
    commands
        .map(|command| {
            // The display name contains the name of the program.
            let name = command.get_display_name().unwrap_or(command.get_name());
            let mut page = Vec::new();
            Man::new(command.clone())
                .render(&mut page)
                .context("failed to write the manual page")?;
            Ok((name.to_owned(), String::from_utf8(page)?))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;
    use crate::cli::Cli;

    #[test]
    fn every_command_has_a_page_with_its_flags() {
        let pages = pages(Cli::command()).unwrap();
        assert_eq!(pages[0].0, "sriov-operator");
        let run = pages
            .iter()
            .find(|(name, _)| name == "sriov-operator-run")
            .unwrap();
        assert!(run.1.contains("webhook\\-bind\\-address"), "{}", run.1);
        assert!(run.1.contains("WEBHOOK_BIND_ADDRESS"), "{}", run.1);
    }
}
