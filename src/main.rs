//! Entry of the `sriov-operator` binary.

use std::process::ExitCode;

fn main() -> ExitCode {
    sriov_operator::main()
}
