//! The lines of the fields of an object in its file.

use std::mem;

/// The fields of a value by their names, or its items by their indexes.
pub(super) type Parts = Vec<(Box<str>, Lines)>;

/// The line of a value, and those of its parts. The default knows no line.
#[derive(Clone, Debug, Default)]
pub(super) struct Lines {
    pub(super) line: Option<usize>,
    /// The text of a number or a boolean, as the user wrote it.
    pub(super) unquoted: Option<Box<str>>,
    /// Sorted by key. A map would need more memory than the values themselves.
    parts: Box<[(Box<str>, Lines)]>,
}

impl Lines {
    pub(super) fn of_scalar(unquoted: Option<Box<str>>) -> Self {
        Self {
            unquoted,
            ..Self::default()
        }
    }

    /// Returns the lines of a map or a list. The last of two equal keys wins.
    pub(super) fn of_parts(mut parts: Parts) -> Self {
        parts.reverse();
        parts.sort_by(|a, b| a.0.cmp(&b.0));
        parts.dedup_by(|a, b| a.0 == b.0);
        Self {
            parts: parts.into(),
            ..Self::default()
        }
    }

    pub(super) fn into_parts(self) -> Parts {
        self.parts.into()
    }

    fn index_of(&self, key: &str) -> Option<usize> {
        self.parts.binary_search_by_key(&key, |it| &it.0).ok()
    }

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
            Some((
                &self.parts[self.index_of(key)?].1,
                rest.strip_prefix(']').unwrap_or(rest),
            ))
        });
        match part {
            Some((part, rest)) if !field.is_empty() => part.nearest(rest),
            _ => self,
        }
    }

    /// Removes a part, and returns its lines.
    pub(super) fn take(&mut self, key: &str) -> Self {
        let index = self.index_of(key);
        index.map_or_else(Self::default, |index| mem::take(&mut self.parts[index].1))
    }
}
