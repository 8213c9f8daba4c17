//! The lines of the fields of an object in its file.

use std::collections::HashMap;

/// A part of the text of a file.
#[derive(Clone, Copy, Debug)]
pub(super) struct Excerpt<'a> {
    pub(super) text: &'a str,
    /// The lines of the file before the text.
    pub(super) skipped: usize,
}

impl Excerpt<'_> {
    /// Removes this many bytes from the beginning, and returns them.
    pub(super) fn take(&mut self, bytes: usize) -> Self {
        let (text, rest) = self.text.split_at(bytes);
        let taken = Self { text, ..*self };
        self.text = rest;
        self.skipped += count_lines(text);
        taken
    }
}

/// Returns the number of line breaks.
pub(super) fn count_lines(text: &str) -> usize {
    memchr::memchr_iter(b'\n', text.as_bytes()).count()
}

/// The line of a value, and those of its parts. The default knows no line.
#[derive(Clone, Debug, Default)]
pub(super) struct Lines {
    pub(super) line: Option<usize>,
    /// The text of a number or a boolean, as the user wrote it.
    pub(super) unquoted: Option<Box<str>>,
    /// The fields by their names, or the items by their indexes.
    pub(super) parts: HashMap<String, Lines>,
}

impl Lines {
    /// Returns a field such as `spec.nodeSelector[role]`, or its nearest parent if it is missing.
    pub(super) fn nearest(&self, field: &str) -> &Self {
        let (path, ends) = match field.strip_prefix('[') {
            Some(path) => (path, &[']'][..]),
            None => (field.strip_prefix('.').unwrap_or(field), &['.', '['][..]),
        };
        // A key can contain dots, so the longest key that exists wins.
        let ends = path.rmatch_indices(ends).map(|(end, _)| end);
        let part = [path.len()].into_iter().chain(ends).find_map(|end| {
            let (key, rest) = path.split_at(end);
            Some((self.parts.get(key)?, rest.strip_prefix(']').unwrap_or(rest)))
        });
        match part {
            Some((part, rest)) if !field.is_empty() => part.nearest(rest),
            _ => self,
        }
    }

    /// Removes a part, and returns its lines.
    pub(super) fn take(&mut self, key: &str) -> Self {
        self.parts.remove(key).unwrap_or_default()
    }
}
