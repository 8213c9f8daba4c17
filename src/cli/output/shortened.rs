//! Shortens the lists of the default output, so that it fits one screen.

use serde::Serialize;

use crate::base::text::ShortList;

/// The first items of a list, and the number of the others.
#[derive(Debug, Serialize)]
pub(crate) struct Shortened<T> {
    pub(crate) shown: Vec<T>,
    pub(crate) hidden: usize,
}

impl<T> Shortened<T> {
    /// Keeps `limit` items, or all for the wide output. Pass problems and changes first.
    pub(crate) fn new(items: impl IntoIterator<Item = T>, limit: usize, is_wide: bool) -> Self {
        let limit = if is_wide { usize::MAX } else { limit };
        let mut items = items.into_iter().fuse();
        Self {
            shown: items.by_ref().take(limit).collect(),
            hidden: items.count(),
        }
    }

    /// Converts the shown items.
    pub(crate) fn map<U>(self, convert: impl FnMut(T) -> U) -> Shortened<U> {
        Shortened {
            shown: self.shown.into_iter().map(convert).collect(),
            hidden: self.hidden,
        }
    }
}

/// Joins the first names and counts the others. The wide output gets all names.
pub(crate) fn join_names(names: &[String], is_wide: bool) -> String {
    if is_wide {
        names.join(", ")
    } else {
        names.iter().collect::<ShortList>().join(", ")
    }
}

/// Returns the line that counts the hidden items. `noun` is in the singular.
pub(super) fn more(hidden: usize, noun: &str) -> String {
    let ending = if hidden == 1 { "" } else { "s" };
    format!("and {hidden} more {noun}{ending}, which --output wide shows")
}
