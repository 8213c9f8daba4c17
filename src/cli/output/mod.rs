//! Prints objects and reports as YAML or JSON, and text for people with tables and colors. Text
//! from files and from the cluster can neither break a line nor control the terminal.

pub(crate) mod progress;
mod report;
mod shortened;
mod streams;
mod table;
mod text;

use std::sync::atomic::{AtomicBool, Ordering};
use std::{
    io::{self, ErrorKind, Write},
    process::ExitCode,
};

use anstream::AutoStream;
use anyhow::{Context, Result};
use clap::ColorChoice;
use serde::Serialize;
use serde_json::{Value, json};

#[cfg(test)]
pub(crate) use self::streams::take_printed;
pub(crate) use self::{
    report::{Report, TextStyle},
    shortened::{Shortened, join_names},
    streams::stdout,
    text::{BAD, ColoredText, GOOD, STRONG, paint, render, templates},
};
use crate::{
    base::text::{error_chain, escape_control},
    process,
};

/// The format of printed objects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum ObjectFormat {
    /// One YAML document for each object.
    #[default]
    Yaml,
    /// One JSON object of the kind List.
    Json,
}

/// The format of a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum ReportFormat {
    /// Text for people.
    #[default]
    #[value(alias = "table")]
    Text,
    /// Text with all rows and columns.
    Wide,
    /// JSON.
    Json,
    /// YAML.
    Yaml,
    /// JSON on one line.
    #[value(skip)]
    JsonLine,
}

/// The flags of a command that prints a [`Report`].
#[derive(Clone, Copy, Debug, clap::Args)]
#[command(about = None, long_about = None)]
pub(crate) struct ReportArgs {
    /// Format of the report.
    #[arg(short, long, value_enum, default_value_t)]
    pub(crate) output: ReportFormat,
    #[command(flatten)]
    color: ColorArgs,
}

impl ReportArgs {
    /// Prints a report. Returns false if the reader has exited, such as `head`.
    pub(crate) fn print(self, result: &impl Report) -> Result<bool> {
        let style =
            TextStyle::of_stdout(self.color.is_enabled(), self.output == ReportFormat::Wide);
        report(&mut stdout(), self.output, result, || {
            Ok(result.render(style)?)
        })
    }

    /// Reads a report and prints it. Returns the exit code of [`exit_code`].
    pub(crate) fn run<R: Report>(
        self,
        read: impl Future<Output = Result<R>>,
        is_good: fn(&R) -> bool,
    ) -> ExitCode {
        let report = process::runtime().and_then(|runtime| runtime.block_on(Box::pin(read)));
        exit_code(report.and_then(|report| self.print(&report).map(|_| is_good(&report))))
    }
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct ColorArgs {
    /// When to use colors. With auto, the command uses them on a terminal, unless the variable
    /// NO_COLOR is set.
    #[arg(long, value_enum, value_name = "WHEN", default_value_t)]
    color: ColorChoice,
}

impl ColorArgs {
    pub(crate) fn is_enabled(self) -> bool {
        match self.color {
            ColorChoice::Auto => AutoStream::choice(&io::stdout()) != anstream::ColorChoice::Never,
            choice => choice == ColorChoice::Always,
        }
    }
}

/// Prints objects.
pub(crate) fn objects(out: &mut impl Write, format: ObjectFormat, objects: &[Value]) -> Result<()> {
    let mut text = String::new();
    match format {
        ObjectFormat::Json => {
            let list = json!({"apiVersion": "v1", "kind": "List", "items": objects});
            text = to_text(ReportFormat::Json, &list)?;
        }
        ObjectFormat::Yaml => {
            for object in objects {
                text.push_str(&to_text(ReportFormat::Yaml, object)?);
            }
        }
    }
    print(out, &text).map(drop)
}

/// Prints a report. Returns false if the reader has exited, such as `head`.
///
/// `text` returns the text for people, in which control characters are escaped already.
pub(crate) fn report(
    out: &mut impl Write,
    format: ReportFormat,
    report: &impl Serialize,
    text: impl FnOnce() -> Result<String>,
) -> Result<bool> {
    match format {
        ReportFormat::Text | ReportFormat::Wide => print(out, &text()?),
        format => print(out, &to_text(format, report)?),
    }
}

/// Prints text as it is. Returns false if the reader has exited, such as `head`.
pub(crate) fn print(out: &mut impl Write, text: &str) -> Result<bool> {
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(false),
        result => result.map(|()| true).context("failed to print"),
    }
}

/// Prints one line about work in progress. The work continues if nobody reads the line.
pub(crate) fn print_progress(text: impl std::fmt::Display) {
    let _ = writeln!(stdout(), "{}", escape_control(&text.to_string()));
}

/// Prints one line to standard error.
pub(crate) fn print_to_stderr(text: impl std::fmt::Display) {
    let _ = writeln!(streams::stderr(), "{}", escape_control(&text.to_string()));
}

pub(crate) fn print_warning(text: impl std::fmt::Display) {
    HAS_WARNED.store(true, Ordering::Relaxed);
    print_to_stderr(format_args!("warning: {text}"));
}

/// Returns true if the process has printed a warning to standard error.
pub(crate) fn has_warned() -> bool {
    HAS_WARNED.load(Ordering::Relaxed)
}

/// Each step of a command can print a warning, and `--fail-on warning` must miss none.
static HAS_WARNED: AtomicBool = AtomicBool::new(false);
/// The exit code for a finding that `--fail-on` names.
pub(crate) const FOUND: u8 = 3;

pub(crate) fn print_error(error: &anyhow::Error) {
    let error = error_chain(error.as_ref());
    let path = std::path::PathBuf::from(std::env::args_os().next().unwrap_or_default());
    let program = if path.ends_with("kubectl-sriov") {
        "kubectl sriov"
    } else {
        "sriov-operator"
    };
    print_to_stderr(format_args!("{program}: {error}"));
}

/// Returns the exit code of a command that reports: 0 for a good result, 1 for a bad one, and 2
/// without a result. Prints the error.
pub(crate) fn exit_code(is_good: Result<bool>) -> ExitCode {
    match is_good {
        Ok(is_good) => ExitCode::from(u8::from(!is_good)),
        Err(error) => {
            print_error(&error);
            ExitCode::from(2)
        }
    }
}

/// Returns a report as YAML or JSON.
pub(crate) fn to_text(format: ReportFormat, value: &impl Serialize) -> Result<String> {
    let text = match format {
        ReportFormat::Yaml => serde_saphyr::to_string(value)
            .map(|text| format!("---\n{}", text.trim_end()))
            .context("failed to write YAML")?,
        ReportFormat::JsonLine => serde_json::to_string(value)?,
        ReportFormat::Json | ReportFormat::Text | ReportFormat::Wide => {
            serde_json::to_string_pretty(value)?
        }
    };
    Ok(escape_lines(&text) + "\n")
}

/// Escapes all control characters except tabs and the ends of lines.
fn escape_lines(text: &str) -> String {
    text.split_inclusive(['\n', '\t'])
        .flat_map(|part| {
            let end = part.len() - usize::from(part.ends_with(['\n', '\t']));
            let (line, end) = part.split_at(end);
            [escape_control(line), end.into()]
        })
        .collect()
}
