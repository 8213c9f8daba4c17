//! Text for people: templates, tables and colors.

use std::borrow::Cow;

use minijinja::{
    AutoEscape, Environment, Error, Output, State, UndefinedBehavior, Value as Variable,
    syntax::SyntaxConfig, value::Serde,
};
use serde::Serialize;
use unicode_width::UnicodeWidthStr;

use crate::base::text::{ShortList, escape_control};

/// The codes of the colors.
pub(crate) const GOOD: u8 = 32;
pub(crate) const BAD: u8 = 31;
const WARN: u8 = 33;
pub(crate) const STRONG: u8 = 1;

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

/// Returns an environment for templates of text for people.
///
/// Neighboring lines with tabs are the rows of a table. The filters `good`, `bad`, `warn` and `strong` color a text if `colors` is
/// true, `json` writes a value as JSON, and `few` writes the first items of a list and the number of the others.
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
    environment.add_filter("few", |items: Vec<String>| {
        items.into_iter().collect::<ShortList>().join(", ")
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
    use serde_json::json;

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
