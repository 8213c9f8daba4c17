//! Calls the YAML parser, and describes its errors. The parser is a port of libyaml, like that of
//! kubectl.

use std::{
    io::{BufReader, Chain, Read as _},
    panic::{self, AssertUnwindSafe},
    sync::Once,
};

use anyhow::{Result, anyhow};
use libyaml_safer::{Encoding, Error, EventData, Mark, Parser};

use super::lines::{Excerpt, count_lines};

/// The events of the text between two separator lines.
pub(super) struct YamlEvents<'a> {
    excerpt: Excerpt<'a>,
    /// The buffer limits the memory, because the parser decodes all bytes that it can get.
    parser: Parser<BufReader<Chain<&'a [u8], &'a [u8]>>>,
    /// The line of the last event or error.
    pub(super) line: usize,
}

impl<'a> YamlEvents<'a> {
    pub(super) fn new(excerpt: Excerpt<'a>) -> Self {
        hide_panics_of_parser();
        let text = excerpt.text.trim_start_matches('\u{feff}');
        // kubectl ends the last line too, which changes a block scalar in that line.
        let end = if text.ends_with('\n') { "" } else { "\n" };
        let mut parser = Parser::new();
        parser.set_encoding(Encoding::Utf8);
        parser.set_input(BufReader::new(text.as_bytes().chain(end.as_bytes())));
        Self {
            excerpt,
            parser,
            line: excerpt.skipped + 1,
        }
    }

    /// Returns the next event. An error names the line, but does not quote it.
    pub(super) fn next(&mut self) -> Result<EventData> {
        match panic::catch_unwind(AssertUnwindSafe(|| self.parser.parse())) {
            Ok(Ok(event)) => {
                self.line = self.line_of(event.start_mark);
                Ok(event.data)
            }
            Ok(Err(error)) => Err(self.describe(&error)),
            Err(_) => Err(anyhow!(
                "failed to parse a value in or after line {}; add quotes to a text that begins \
                 with !",
                self.line
            )),
        }
    }

    fn line_of(&self, mark: Mark) -> usize {
        self.excerpt.skipped + 1 + usize::try_from(mark.line).unwrap_or_default()
    }

    fn describe(&mut self, error: &Error) -> anyhow::Error {
        let problem = error.problem();
        let Some(mark) = error.problem_mark() else {
            // Only the error about a forbidden character has no position.
            let is_forbidden = |it: char| {
                it.is_control() && !"\t\n\r\u{85}".contains(it) || "\u{fffe}\u{ffff}".contains(it)
            };
            let before = self.excerpt.text.split(is_forbidden).next();
            self.line = self.excerpt.skipped + 1 + count_lines(before.unwrap_or_default());
            return anyhow!("{problem} at line {}", self.line);
        };
        self.line = self.line_of(mark);
        let place = format!("line {}, column {}", self.line, mark.column + 1);
        let start = error.context_mark().map(|it| self.line_of(it));
        match error.context().zip(start) {
            Some((context, start)) if start != self.line => {
                anyhow!("{problem} at {place}, {context} that begins in line {start}")
            }
            _ => anyhow!("{problem} at {place}"),
        }
    }
}

/// Keeps a panic of the parser off the screen, because [`YamlEvents::next`] returns it as an error.
/// Version 0.3 panics at a tag before a comma, as in `[!a, b]`:
/// <https://github.com/simonask/libyaml-safer/issues/7>.
fn hide_panics_of_parser() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let print = panic::take_hook();
        panic::set_hook(Box::new(move |panic| {
            let file = panic.location().map_or("", |it| it.file());
            if !file.contains("libyaml-safer") {
                print(panic);
            }
        }));
    });
}
