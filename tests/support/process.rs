//! A child process. It ends when it is dropped. If this process is killed, the kernel ends the
//! child (if `setpriv` is installed). The output goes to a file.

use std::fs::{File, OpenOptions};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::{LazyLock, OnceLock, mpsc};
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use super::wait;

/// A child process, which can have ended.
pub(crate) struct Process {
    name: String,
    child: Child,
    log: PathBuf,
}

/// The parameters of a new process.
pub(crate) struct Launch<'a> {
    /// The name for messages.
    pub(crate) name: &'a str,
    /// The executable.
    pub(crate) program: &'a Path,
    pub(crate) arguments: Vec<String>,
    /// The whole environment.
    pub(crate) environment: Vec<(String, String)>,
    /// The output is appended to this file.
    pub(crate) log: PathBuf,
}

impl Process {
    /// Starts the process.
    pub(crate) fn start(launch: Launch<'_>) -> Result<Self> {
        let output = open_log(&launch.log)?;
        let mut command = if has_setpriv() {
            let mut command = Command::new("setpriv");
            command
                .args(["--pdeathsig", "KILL", "--"])
                .arg(launch.program);
            // Ctrl-C would end the control plane before the demo has taken its last steps.
            command.process_group(0);
            command
        } else {
            Command::new(launch.program)
        };
        command
            .args(&launch.arguments)
            .env_clear()
            .env("PATH", std::env::var_os("PATH").unwrap_or_default())
            .envs(launch.environment)
            .stdin(Stdio::null())
            .stdout(output.try_clone()?)
            .stderr(output);
        let child = spawn(command)
            .with_context(|| format!("failed to start {}", launch.program.display()))?;
        Ok(Self {
            name: launch.name.to_owned(),
            child,
            log: launch.log,
        })
    }

    /// Fails with the end of the log if the process has ended.
    pub(crate) fn check_running(&mut self) -> Result<()> {
        match self.child.try_wait()? {
            None => Ok(()),
            Some(status) => Err(anyhow!(
                "{} ended ({status}):\n{}",
                self.name,
                self.log_tail(40)
            )),
        }
    }

    /// The process id.
    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal by its short name, such as `TERM`.
    pub(crate) fn signal(&self, signal: &str) -> Result<()> {
        let status = Command::new("sh")
            .args(["-c", r#"kill -s "$0" "$1""#, signal])
            .arg(self.child.id().to_string())
            .status()?;
        anyhow::ensure!(status.success(), "failed to send {signal} to {}", self.name);
        Ok(())
    }

    /// Waits until the process ends by itself.
    pub(crate) async fn ended(&mut self, within: Duration) -> Result<ExitStatus> {
        let what = format!("{} to end", self.name);
        wait::eventually(within, &what, async || {
            self.child.try_wait()?.context("still running")
        })
        .await
    }

    /// Kills the process.
    pub(crate) fn kill(&mut self) {
        // Both calls fail only if the process has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }

    /// Returns the last lines of the output.
    pub(crate) fn log_tail(&self, lines: usize) -> String {
        tail(&self.log, lines)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Starts a command from a thread that never ends. The kernel kills a child when the thread of its
/// start ends, and each test has its own thread.
fn spawn(command: Command) -> Result<Child> {
    type Order = (Command, mpsc::Sender<std::io::Result<Child>>);
    static ORDERS: LazyLock<mpsc::Sender<Order>> = LazyLock::new(|| {
        let (sender, orders) = mpsc::channel::<Order>();
        std::thread::spawn(move || {
            for (mut command, answer) in orders {
                // The caller waits for the answer.
                let _ = answer.send(command.spawn());
            }
        });
        sender
    });
    let (answer, child) = mpsc::channel();
    ORDERS.send((command, answer))?;
    Ok(child.recv()??)
}

/// Returns the last lines of a file, or the error.
pub(crate) fn tail(path: &Path, lines: usize) -> String {
    match std::fs::read(path) {
        Ok(bytes) => {
            let text = String::from_utf8_lossy(&bytes);
            let all: Vec<&str> = text.lines().collect();
            let skipped = all.len().saturating_sub(lines);
            all.into_iter().skip(skipped).collect::<Vec<_>>().join("\n")
        }
        Err(error) => format!("({}: {error})", path.display()),
    }
}

fn open_log(path: &Path) -> Result<File> {
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(path)
        .with_context(|| format!("failed to open {}", path.display()))
}

fn has_setpriv() -> bool {
    static FOUND: OnceLock<bool> = OnceLock::new();
    *FOUND.get_or_init(|| {
        Command::new("setpriv")
            .args(["--pdeathsig", "KILL", "--", "true"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status()
            .is_ok_and(|status| status.success())
    })
}
