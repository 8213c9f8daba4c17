//! The lines of the fields of an object in its file.

use std::collections::BTreeMap;

/// The line of a value, and those of its parts. The default knows no line.
#[derive(Clone, Debug, Default)]
pub(super) struct Lines {
    pub(super) line: Option<usize>,
    /// The text of a number or a boolean, as the user wrote it.
    pub(super) unquoted: Option<Box<str>>,
    /// The fields by their names, or the items by their indexes.
    pub(super) parts: BTreeMap<String, Lines>,
}

impl Lines {
    /// Returns the line of a field such as `spec.nodeSelector[role]`. For a missing field, returns
    /// the line of its nearest parent.
    pub(super) fn find(&self, field: &str) -> Option<usize> {
        self.nearest(field).line
    }

    /// Returns a field, or its nearest parent.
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
