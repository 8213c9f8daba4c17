//! Turns the result of a command into text for people.

use std::io::stdout;

use minijinja::{Error, Value as Variable, value::Serde};
use serde::Serialize;
use terminal_size::{Width, terminal_size_of};

use super::{table::align_tables, text::templates};

/// The look of a text for people.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TextStyle {
    pub(crate) colors: bool,
    /// True for all rows and columns. Templates have it as `wide`.
    pub(crate) is_wide: bool,
    /// The width into which the text must fit.
    pub(crate) columns: Option<u16>,
}

/// The result of a command. Its JSON is also the input of its template.
pub(crate) trait Report: Serialize + Sized {
    fn template(is_wide: bool) -> &'static str;

    /// Chooses, sorts and words the rows of the text. The template has the result as `screen`, and
    /// only lays it out.
    fn screen(&self, is_wide: bool) -> impl Serialize;

    /// Returns the text for people.
    fn render(&self, style: TextStyle) -> Result<String, Error> {
        let mut environment = templates(style.colors)?;
        environment.add_global("wide", style.is_wide);
        let screen = self.screen(style.is_wide);
        environment.add_global("screen", Variable::from(Serde(&screen)));
        let template = Self::template(style.is_wide);
        let text = environment.render_str(template, Variable::from(Serde(self)))?;
        Ok(align_tables(&text, style.columns))
    }

    /// Returns the default text, as a pipe gets it.
    #[cfg(test)]
    fn text(&self, colors: bool) -> Result<String, Error> {
        self.render(TextStyle {
            colors,
            ..TextStyle::default()
        })
    }

    #[cfg(test)]
    fn wide_text(&self, colors: bool) -> Result<String, Error> {
        self.render(TextStyle {
            colors,
            is_wide: true,
            ..TextStyle::default()
        })
    }

    /// Returns the default text on a terminal of 80 columns.
    #[cfg(test)]
    fn narrow_text(&self) -> Result<String, Error> {
        self.render(TextStyle {
            columns: Some(80),
            ..TextStyle::default()
        })
    }
}

impl TextStyle {
    /// Returns the style for the standard output. A pipe and the wide output get whole rows.
    pub(super) fn of_stdout(colors: bool, is_wide: bool) -> Self {
        let columns = terminal_size_of(stdout()).map(|(Width(columns), _)| columns);
        // A unit test reads the output as a pipe gets it, also if it runs on a terminal.
        let is_captured = cfg!(test);
        Self {
            colors: colors && !is_captured,
            is_wide,
            columns: columns.filter(|_| !is_wide && !is_captured),
        }
    }
}
