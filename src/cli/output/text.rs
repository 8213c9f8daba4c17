//! Text for people: templates and colors.

use std::borrow::Cow;

use anstyle::{AnsiColor, Style};
use minijinja::{
    AutoEscape, Environment, Error, ErrorKind, Output, State, UndefinedBehavior, Value as Variable,
    syntax::SyntaxConfig, value::Serde,
};
use serde::Serialize;

use super::{shortened::more, table::align_tables};
use crate::base::text::escape_control;

pub(crate) const GOOD: Style = AnsiColor::Green.on_default();
pub(crate) const BAD: Style = AnsiColor::Red.on_default();
pub(crate) const STRONG: Style = Style::new().bold();
/// The styles by the names of their filters.
const STYLES: [(&str, Style); 4] = [
    ("good", GOOD),
    ("bad", BAD),
    ("warn", AnsiColor::Yellow.on_default()),
    ("strong", STRONG),
];

/// A text whose color depends on its meaning. A template prints it with the filter `colored`.
#[derive(Debug, Serialize)]
pub(crate) struct ColoredText {
    text: String,
    /// The name of a style, or nothing.
    style: &'static str,
}

impl ColoredText {
    pub(crate) fn plain(text: impl Into<String>) -> Self {
        Self::new(text, "")
    }

    pub(crate) fn good(text: impl Into<String>) -> Self {
        Self::new(text, "good")
    }

    pub(crate) fn warn(text: impl Into<String>) -> Self {
        Self::new(text, "warn")
    }

    pub(crate) fn bad(text: impl Into<String>) -> Self {
        Self::new(text, "bad")
    }

    fn new(text: impl Into<String>, style: &'static str) -> Self {
        let text = text.into();
        Self { text, style }
    }
}

/// Colors the text of each line if `colors` is true. Control characters in the text must be escaped
/// already.
pub(crate) fn paint(text: &str, style: Style, colors: bool) -> String {
    let lines = text.split('\n').map(|line| match line {
        line if line.is_empty() || !colors => line.to_owned(),
        line => format!("{style}{line}{style:#}"),
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns an environment for templates of text for people.
///
/// Neighboring lines with tabs are the rows of a table. An undefined value is an error, so a
/// template must not read a field that the JSON can omit. The filters are:
///
/// - `good`, `bad`, `warn` and `strong` color a text if `colors` is true.
/// - `colored` prints a [`ColoredText`].
/// - `more` counts the items that a shortened list hides.
/// - `number` aligns the number of an item in a list.
/// - `json` writes a value as JSON.
pub(crate) fn templates(colors: bool) -> Result<Environment<'static>, Error> {
    let mut environment = Environment::new();
    let syntax = SyntaxConfig::builder()
        .trim_blocks(true)
        .lstrip_blocks(true)
        .build()?;
    environment.set_syntax(syntax);
    environment.set_undefined_behavior(UndefinedBehavior::Strict);
    environment.set_auto_escape_callback(|_| AutoEscape::None);
    environment.set_formatter(write_escaped);
    let painted = move |text: &Variable, name: Option<&str>| -> Result<Variable, Error> {
        let style = STYLES.into_iter().find(|it| Some(it.0) == name);
        let text = paint(
            &escaped(defined(text)?),
            style.unwrap_or_default().1,
            colors,
        );
        Ok(Variable::from_safe_string(text))
    };
    for (name, _) in STYLES {
        environment.add_filter(name, move |text: Variable| painted(&text, Some(name)));
    }
    environment.add_filter("colored", move |value: Variable| {
        painted(&value.get_attr("text")?, value.get_attr("style")?.as_str())
    });
    environment.add_filter("more", more);
    environment.add_filter("number", |number: usize| format!("{number:>2}"));
    environment.add_filter("json", |value: Variable| -> Result<String, Error> {
        Ok(serde_json::to_string(defined(&value)?).unwrap_or_default())
    });
    Ok(environment)
}

/// Renders a template, and aligns the columns of its tables.
pub(crate) fn render(template: &str, value: &impl Serialize) -> Result<String, Error> {
    let text = templates(false)?.render_str(template, Variable::from(Serde(value)))?;
    Ok(align_tables(&text, None))
}

fn write_escaped(out: &mut Output, _: &mut State, value: &Variable) -> Result<(), Error> {
    write!(out, "{}", escaped(value))?;
    Ok(())
}

/// Rejects an undefined argument of a filter, which even the strict mode passes on.
fn defined(value: &Variable) -> Result<&Variable, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    Ok(value)
}

fn escaped(value: &Variable) -> Cow<'static, str> {
    let text = value.to_string();
    if value.is_safe() {
        text.into()
    } else {
        escape_control(&text).into_owned().into()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_misspelled_field_is_an_error() {
        let value = json!({"row": {"name": "a"}});
        for template in [
            "{{ row.other }}",
            "{{ row.other or '-' }}",
            "{{ row.other | good }}",
            "{{ row.other | colored }}",
            "{{ row | colored }}",
            "{{ row.other | json }}",
            "{% if row.other %}a{% endif %}",
            "{% for it in row.other %}a{% endfor %}",
        ] {
            let error = render(template, &value).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::UndefinedError, "{template}");
        }
    }

    #[test]
    fn colors_do_not_move_columns_and_data_has_none() {
        let template = "{{ a | good }}\tx\n{{ b }}\t{{ a | strong }}\n";
        let value = json!({"a": "ok", "b": "\u{1b}[31m\tb"});
        let render = |colors| {
            let text = templates(colors)
                .unwrap()
                .render_str(template, Variable::from(Serde(&value)));
            align_tables(&text.unwrap(), None)
        };
        assert_eq!(render(false), "ok             x\n\\u001b[31m\\tb  ok\n");
        assert_eq!(
            render(true),
            "\u{1b}[32mok\u{1b}[0m             x\n\\u001b[31m\\tb  \u{1b}[1mok\u{1b}[0m\n"
        );
    }
}
