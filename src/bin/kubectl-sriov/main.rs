//! The plugin of kubectl: runs `sriov-operator` from the same directory under the name of this
//! program.
//!
//! `cargo install` creates no links, and a second copy of `sriov-operator` would take minutes to
//! build.

use std::{
    env, io,
    os::unix::process::CommandExt,
    process::{Command, ExitCode},
};

pub(crate) fn main() -> ExitCode {
    let error = run().err();
    eprintln!("failed to run sriov-operator: {error:?}");
    ExitCode::FAILURE
}

/// Replaces this program by `sriov-operator`. Returns only if that fails.
fn run() -> io::Result<()> {
    let own = env::current_exe()?;
    let mut command = Command::new(own.with_file_name("sriov-operator"));
    Err(command.arg0(own).args(env::args_os().skip(1)).exec())
}
