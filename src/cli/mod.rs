//! The command line. A module uses only the modules above it in this table.
//!
//! | module | subject |
//! | --- | --- |
//! | `output` | prints results |
//! | `input` | reads files and clusters |
//! | `preview` | predicts what files change in a cluster |
//! | `reports` | the reports that several commands need |
//! | `leading_flags` | the flags before the name of a command |
//! | `commands` | one file or folder for each command |
//!
//! The program looks at the name by which it is called. As `sriov-operator`, it has all commands.
//! As `kubectl-sriov`, it is a plugin of kubectl with the commands for administrators, and as
//! `kubectl_complete-sriov`, it completes them.

pub(crate) mod commands;
pub(crate) mod input;
mod leading_flags;
pub(crate) mod output;
pub(crate) mod preview;
pub(crate) mod reports;

use std::{env, ffi::OsString, path::Path, process::ExitCode};

use anyhow::Result;
use clap::{CommandFactory, Parser, Subcommand};

use self::{
    commands::{
        check::CheckCommand, cleanup, completion, crds, diff, explain, generate,
        images::ImagesCommand, man, nics, plan, preflight, probe, render, rollout, run, status,
        support_bundle, verify, version, vfs, webhook,
    },
    output::print_error,
};
use crate::{base::fips, settings};

/// SR-IOV network operator for Kubernetes and OpenShift.
#[derive(Debug, Parser)]
#[command(name = "sriov-operator", version, max_term_width = 100)]
pub struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// Administer the SR-IOV network operator.
#[derive(Debug, Parser)]
#[command(name = "kubectl-sriov", bin_name = "kubectl sriov")]
#[command(version, max_term_width = 100)]
pub struct KubectlPlugin {
    #[command(subcommand)]
    command: AdminCommand,
}

#[derive(Debug, Subcommand)]
enum Command {
    Run(Box<run::RunCommand>),
    Webhook(Box<webhook::WebhookCommand>),
    #[command(hide = true)]
    Probe(probe::ProbeCommand),
    #[command(flatten)]
    Admin(AdminCommand),
}

#[derive(Debug, Subcommand)]
enum AdminCommand {
    Preflight(preflight::PreflightCommand),
    Status(status::StatusCommand),
    Nics(nics::NicsCommand),
    Vfs(vfs::VfsCommand),
    Generate(Box<generate::GenerateCommand>),
    Check(CheckCommand),
    Plan(plan::PlanCommand),
    Diff(Box<diff::DiffCommand>),
    Rollout(rollout::RolloutCommand),
    Verify(verify::VerifyCommand),
    Explain(explain::ExplainCommand),
    SupportBundle(support_bundle::SupportBundleCommand),
    Cleanup(cleanup::CleanupCommand),
    Render(Box<render::RenderCommand>),
    Images(ImagesCommand),
    Crds(crds::CrdsCommand),
    #[command(alias = "completions")]
    Completion(completion::CompletionCommand),
    Man(man::ManCommand),
    Version(version::VersionCommand),
}

/// Runs the program.
pub fn main() -> ExitCode {
    if let Err(error) = fips::check_mode() {
        print_error(&error);
        return ExitCode::FAILURE;
    }
    let arguments: Vec<OsString> = env::args_os().collect();
    if completion::answer_script(Cli::command, &arguments) {
        return ExitCode::SUCCESS;
    }
    run(&arguments)
}

/// Runs a command line, whose first word is the name of the program.
pub(crate) fn run(arguments: &[OsString]) -> ExitCode {
    let path = arguments.first().map(Path::new);
    let name = path.and_then(|path| path.file_name()?.to_str());
    let result = match name {
        Some("kubectl-sriov") => parse::<KubectlPlugin>(arguments).and_then(|it| it.command.run()),
        Some("kubectl_complete-sriov") => complete(arguments),
        _ => parse::<Cli>(arguments).and_then(|it| it.command.run()),
    };
    result.unwrap_or_else(|error| {
        print_error(&error);
        ExitCode::FAILURE
    })
}

impl Command {
    fn run(self) -> Result<ExitCode> {
        match self {
            Self::Run(run) => run.run()?,
            Self::Webhook(webhook) => webhook.run()?,
            Self::Probe(probe) => return Ok(probe.run()),
            Self::Admin(command) => return command.run(),
        }
        Ok(ExitCode::SUCCESS)
    }
}

impl AdminCommand {
    fn run(self) -> Result<ExitCode> {
        match self {
            Self::Status(status) => return Ok(status.run()),
            Self::Preflight(preflight) => return Ok(preflight.run()),
            Self::Nics(nics) => return Ok(nics.run()),
            Self::Generate(generate) => return Ok(generate.run()),
            Self::Vfs(vfs) => return Ok(vfs.run()),
            Self::Rollout(rollout) => return Ok(rollout.run()),
            Self::Verify(verify) => return Ok(verify.run()),
            Self::SupportBundle(support_bundle) => return Ok(support_bundle.run()),
            Self::Explain(explain) => return Ok(explain.run()),
            Self::Check(check) => return Ok(check.run()),
            Self::Plan(plan) => return Ok(plan.run()),
            Self::Diff(diff) => return Ok(diff.run()),
            Self::Cleanup(cleanup) => cleanup.run()?,
            Self::Render(render) => render.run()?,
            Self::Images(images) => images.run()?,
            Self::Crds(crds) => crds.run()?,
            Self::Completion(completion) => completion.run()?,
            Self::Man(man) => man.run(Cli::command())?,
            Self::Version(version) => version.run()?,
        }
        Ok(ExitCode::SUCCESS)
    }
}

/// Reads the flags and the environment variables. Ends the process after help, or after an error
/// with examples if the usage is wrong.
fn parse<P: Parser>(arguments: &[OsString]) -> Result<P> {
    let command = P::command();
    let arguments = leading_flags::move_behind_command(&command, arguments);
    let arguments = settings::without_empty_flags(arguments);
    let ignore_empty = |command: clap::Command| command.mut_args(settings::ignore_empty_variable);
    let parsed = change_commands(command.clone(), &ignore_empty)
        .try_get_matches_from(&arguments)
        .and_then(|matches| P::from_arg_matches(&matches));
    let error = match parsed {
        Ok(parsed) => return Ok(parsed),
        Err(error) => error,
    };
    if let Some(error) = settings::invalid_setting(&error) {
        let error = anyhow::Error::from(error);
        // `diff` fails with exit code 2, because 1 means that it has found a difference.
        if arguments.get(1).is_some_and(|name| name == "diff") {
            print_error(&error);
            std::process::exit(2);
        }
        return Err(error);
    }
    // Parses again, so that the help text contains the names of empty variables.
    let again = command.clone().try_get_matches_from(&arguments);
    let error = again.err().unwrap_or(error);
    let mut subcommands = arguments
        .iter()
        .filter_map(|name| command.find_subcommand(name));
    let examples = subcommands.next().and_then(clap::Command::get_after_help);
    // Ignores a failure to print, because it cannot be reported.
    let _ = error.print();
    if let Some(examples) = examples
        && error.use_stderr()
    {
        eprintln!("\n{examples}");
    }
    std::process::exit(error.exit_code())
}

/// Changes the commands of a program, and their own commands.
fn change_commands(
    program: clap::Command,
    change: &dyn Fn(clap::Command) -> clap::Command,
) -> clap::Command {
    program.mut_subcommands(|command| change(change_commands(command, change)))
}

fn complete(arguments: &[OsString]) -> Result<ExitCode> {
    let completions = completion::answer_kubectl(KubectlPlugin::command(), arguments);
    output::print(&mut output::stdout(), &completions)?;
    Ok(ExitCode::SUCCESS)
}
