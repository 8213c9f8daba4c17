//! Prints objects and reports as YAML or JSON, and text for people with tables and colors. Text from files and from
//! the cluster can neither break a line nor control the terminal.

use std::{
    borrow::Cow,
    env,
    io::{ErrorKind, IsTerminal, Write, stdout},
};

use anyhow::{Context, Result};
use clap::ColorChoice;
use minijinja::{
    AutoEscape, Environment, Error, Output, State, UndefinedBehavior, Value as Variable,
    syntax::SyntaxConfig, value::Serde,
};
use serde::Serialize;
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr;

use crate::base::text::{error_chain, escape_control};

/// The codes of the colors.
pub(crate) const GOOD: u8 = 32;
pub(crate) const BAD: u8 = 31;
const WARN: u8 = 33;
pub(crate) const STRONG: u8 = 1;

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
    /// JSON.
    Json,
    /// YAML.
    Yaml,
    /// JSON on one line.
    #[value(skip)]
    JsonLine,
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct ColorArgs {
    /// The use of colors. With auto, the command uses them on a terminal, unless the variable NO_COLOR is set.
    #[arg(long, value_enum, value_name = "WHEN", default_value_t)]
    color: ColorChoice,
}

impl ColorArgs {
    pub(crate) fn is_enabled(self) -> bool {
        let is_set = |name: &str| env::var_os(name).is_some_and(|value| !value.is_empty());
        match self.color {
            ColorChoice::Always => true,
            ColorChoice::Never => false,
            ColorChoice::Auto => {
                let has_colors = env::var_os("TERM").is_some_and(|terminal| terminal != "dumb");
                has_colors && !is_set("NO_COLOR") && stdout().is_terminal()
            }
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
        ReportFormat::Text => print(out, &text()?),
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
    let _ = writeln!(std::io::stderr(), "{}", escape_control(&text.to_string()));
}

pub(crate) fn print_error(error: &anyhow::Error) {
    let error = error_chain(error.as_ref());
    print_to_stderr(format_args!("sriov-operator: {error}"));
}

/// Colors the text of each line if `colors` is true. Control characters in the text must be escaped already.
pub(crate) fn paint(text: &str, code: u8, colors: bool) -> String {
    if !colors {
        return text.to_owned();
    }
    let lines = text.split('\n').map(|line| match line {
        "" => String::new(),
        line => format!("\x1b[{code}m{line}\x1b[0m"),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns a report as YAML or JSON.
pub(crate) fn to_text(format: ReportFormat, value: &impl Serialize) -> Result<String> {
    let text = match format {
        ReportFormat::Yaml => serde_saphyr::to_string(value)
            .map(|text| format!("---\n{}", text.trim_end()))
            .context("failed to write YAML")?,
        ReportFormat::JsonLine => serde_json::to_string(value)?,
        ReportFormat::Json | ReportFormat::Text => serde_json::to_string_pretty(value)?,
    };
    Ok(escape_lines(&text) + "\n")
}

/// Escapes all control characters except tabs and the ends of lines.
fn escape_lines(text: &str) -> String {
    let parts = text.split_inclusive(['\n', '\t']).flat_map(|part| {
        let end = part.len() - usize::from(part.ends_with(['\n', '\t']));
        let (line, end) = part.split_at(end);
        [escape_control(line), end.into()]
    });
    parts.collect()
}

/// Returns an environment for templates of text for people.
///
/// Neighboring lines with tabs are the rows of a table. The filters `good`, `bad`, `warn` and `strong` color a text if `colors` is
/// true, and `json` writes a value as JSON.
pub(crate) fn templates(colors: bool) -> Result<Environment<'static>, Error> {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder()
        .trim_blocks(true)
        .lstrip_blocks(true)
        .build()?;
    environment.set_syntax(syntax);
    environment.set_undefined_behavior(UndefinedBehavior::Chainable);
    // Marks the text of macros as safe, so that it is not escaped again.
    environment.set_auto_escape_callback(|_| AutoEscape::Html);
    environment.set_formatter(write_escaped);
    for (name, code) in [
        ("good", GOOD),
        ("bad", BAD),
        ("warn", WARN),
        ("strong", STRONG),
    ] {
        environment.add_filter(name, move |text: Variable| {
            Variable::from_safe_string(paint(&escaped(&text), code, colors))
        });
    }
    environment.add_filter("json", |value: Variable| {
        serde_json::to_string(&value).unwrap_or_default()
    });
    Ok(environment)
}

/// Renders a template, and aligns the columns of its tables.
pub(crate) fn render(
    environment: &Environment<'_>,
    template: &str,
    value: &impl Serialize,
) -> Result<String, Error> {
    let text = environment.render_str(template, Variable::from(Serde(value)))?;
    Ok(align_tables(&text))
}

fn write_escaped(out: &mut Output, _: &mut State, value: &Variable) -> Result<(), Error> {
    write!(out, "{}", escaped(value))?;
    Ok(())
}

fn escaped(value: &Variable) -> Cow<'static, str> {
    if value.is_undefined() {
        return "".into();
    }
    let text = value.to_string();
    if value.is_safe() {
        text.into()
    } else {
        escape_control(&text).into_owned().into()
    }
}

/// The widest column. A longer cell does not widen its column, because cells contain texts of users.
const MAX_COLUMN: usize = 256;

/// Aligns the columns of tables. Neighboring lines with tabs are the rows of a table, and the tabs separate their cells.
fn align_tables(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let mut aligned = String::new();
    for table in lines.chunk_by(|a, b| a.contains('\t') && b.contains('\t')) {
        let mut widths: Vec<usize> = Vec::new();
        for row in table {
            for (column, cell) in row.split('\t').enumerate() {
                let width = width(cell).min(MAX_COLUMN);
                match widths.get_mut(column) {
                    Some(widest) => *widest = width.max(*widest),
                    None => widths.push(width),
                }
            }
        }
        for row in table {
            let cells = row.split('\t').zip(&widths);
            let cells: Vec<String> = cells
                .map(|(cell, widest)| {
                    cell.to_owned() + &" ".repeat(widest.saturating_sub(width(cell)))
                })
                .collect();
            aligned.push_str(cells.join("  ").trim_end());
            aligned.push('\n');
        }
    }
    aligned
}

/// Returns the number of columns that a cell takes in a terminal. A color begins with an escape character and ends with `m`.
fn width(cell: &str) -> usize {
    let mut parts = cell.split('\x1b');
    let first = parts.next().unwrap_or_default();
    let colored = parts.filter_map(|part| part.split_once('m'));
    let texts = colored.map(|(_, text)| text);
    texts.chain([first]).map(UnicodeWidthStr::width).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_very_long_cell_does_not_widen_the_other_rows() {
        let aligned = align_tables(&format!("a\tb\n{}\tc", "x".repeat(70_000)));
        assert_eq!(aligned.lines().next().unwrap().len(), MAX_COLUMN + 3);
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let aligned = align_tables("網絡\tx\nabcde\ty");
        assert_eq!(
            aligned.lines().collect::<Vec<_>>(),
            ["網絡   x", "abcde  y"]
        );
    }

    #[test]
    fn colors_do_not_move_columns_and_data_has_none() {
        let template = "{{ a | good }}\tx\n{{ b }}\t{{ a | strong }}\n";
        let value = json!({"a": "ok", "b": "\u{1b}[31m\tb"});
        let render = |colors| render(&templates(colors).unwrap(), template, &value).unwrap();
        assert_eq!(render(false), "ok             x\n\\u001b[31m\\tb  ok\n");
        assert_eq!(
            render(true),
            "\u{1b}[32mok\u{1b}[0m             x\n\\u001b[31m\\tb  \u{1b}[1mok\u{1b}[0m\n"
        );
    }
}
