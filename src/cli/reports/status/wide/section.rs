//! The parts that the sections of the wide screen share.

use std::fmt::Display;

use serde::Serialize;

use crate::cli::input::cluster::Readable;

/// A table, and the text beside its label.
#[derive(Serialize)]
pub(super) struct Section<Row> {
    pub(super) summary: String,
    pub(super) rows: Vec<Row>,
}

impl<Row> Section<Row> {
    /// Describes a part of the cluster, or says why it cannot be read.
    pub(super) fn of<'a, T>(part: &'a Readable<T>, describe: impl FnOnce(&'a T) -> Self) -> Self {
        match part {
            Readable::Read(read) => describe(read),
            Readable::Unreadable(unreadable) => Self {
                summary: not_shown(unreadable),
                rows: Vec::new(),
            },
        }
    }

    /// Returns a section whose summary is the number of its rows.
    pub(super) fn counted(rows: Vec<Row>) -> Self {
        let summary = match rows.len() {
            0 => "none".to_owned(),
            count => count.to_string(),
        };
        Self { summary, rows }
    }
}

pub(super) fn not_shown(reason: impl Display) -> String {
    format!("not shown: {reason}")
}

/// Joins the items, or returns `fallback` if there is none.
pub(super) fn join_or(
    items: impl Iterator<Item = String>,
    separator: &str,
    fallback: &str,
) -> String {
    let items: Vec<String> = items.collect();
    if items.is_empty() {
        fallback.to_owned()
    } else {
        items.join(separator)
    }
}
