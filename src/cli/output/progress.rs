//! Shows the progress of long work on standard error, so that standard output contains only the
//! result.

use std::{
    env,
    io::{self, IsTerminal, Write},
    time::Duration,
};

use tokio::time::Instant;

use super::{print_to_stderr, streams::stderr};
use crate::settings::format_duration;

const CLEAR_LINE: &str = "\r\x1b[K";
const SPINNER: [char; 4] = ['|', '/', '-', '\\'];

/// Prints each new line about the work once. On a terminal, a last line shows the elapsed time.
pub(crate) struct ProgressLines {
    shown: Vec<String>,
    started: Instant,
    is_terminal: bool,
    updates: usize,
}

impl ProgressLines {
    pub(crate) fn start() -> Self {
        let can_erase = env::var_os("TERM").is_some_and(|terminal| terminal != "dumb");
        Self {
            shown: Vec::new(),
            started: Instant::now(),
            is_terminal: can_erase && io::stderr().is_terminal(),
            updates: 0,
        }
    }

    /// Shows the current step.
    pub(crate) fn show(&mut self, line: impl Into<String>) {
        self.show_all(vec![line.into()]);
    }

    /// Shows the current state. Prints only the lines that the previous state did not have.
    pub(crate) fn show_all(&mut self, lines: Vec<String>) {
        self.clear();
        for line in lines.iter().filter(|line| !self.shown.contains(line)) {
            print_to_stderr(line);
        }
        self.shown = lines;
        if self.is_terminal {
            self.updates += 1;
            let spinner = SPINNER[self.updates % SPINNER.len()];
            let elapsed = Duration::from_secs(self.started.elapsed().as_secs());
            let _ = write!(stderr(), "{spinner} {}", format_duration(elapsed));
        }
    }

    fn clear(&self) {
        if self.is_terminal {
            let _ = write!(stderr(), "{CLEAR_LINE}");
        }
    }
}

impl Drop for ProgressLines {
    fn drop(&mut self) {
        self.clear();
    }
}
