//! Runs a command line of the program in the process of the test.

use std::{ffi::OsString, path::Path, process::ExitCode, thread, time::Duration};

use anyhow::{Result, anyhow};
use clap::Parser as _;
use tokio::{task::spawn_blocking, time::sleep};

use super::NAMESPACE;
pub(crate) use super::outcome::Outcome;
use crate::{base::time, cli};

/// The virtual time that a command takes. Without it, a wait would run hundreds of commands.
const DURATION: Duration = Duration::from_millis(500);

/// Runs `sriov-operator` with these arguments. The virtual clock stops meanwhile, so a command
/// cannot wait for the operator.
pub(crate) async fn run(kubeconfig: &Path, arguments: &[&str]) -> Result<Outcome> {
    let kubeconfig = format!("--kubeconfig={}", kubeconfig.display());
    let mut line = [&["sriov-operator"], arguments, &[&kubeconfig]].concat();
    if !arguments.contains(&"-n") {
        line.extend(["--namespace", NAMESPACE]);
    }
    // The program would end the process of all tests.
    if let Err(usage) = cli::Cli::try_parse_from(&line) {
        return Ok(Outcome {
            success: false,
            code: Some(usage.exit_code()),
            out: String::new(),
            err: usage.to_string(),
        });
    }
    let line: Vec<OsString> = line.into_iter().map(OsString::from).collect();
    let now = time::now();
    // A command starts its own runtime, which needs a thread without the runtime of the test.
    let command = thread::spawn(move || {
        time::set_now(now);
        (cli::run(&line), cli::output::take_printed())
    });
    let ended = spawn_blocking(|| command.join()).await?;
    let (status, [out, err]) = ended.map_err(|_| anyhow!("{arguments:?} has panicked"))?;
    sleep(DURATION).await;
    let code = (0..=u8::MAX).find(|code| ExitCode::from(*code) == status);
    Ok(Outcome {
        success: status == ExitCode::SUCCESS,
        code: code.map(i32::from),
        out,
        err,
    })
}
