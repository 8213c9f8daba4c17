//! Prints the report: one screen by default, or everything in the wide output.

use serde::Serialize;

use super::{report::StatusReport, summary::StatusSummary, wide::WideScreen};
use crate::cli::output::Report;

#[derive(Serialize)]
#[serde(untagged)]
enum StatusScreen<'a> {
    Summary(Box<StatusSummary<'a>>),
    Wide(Box<WideScreen<'a>>),
}

impl Report for StatusReport {
    fn template(is_wide: bool) -> &'static str {
        if is_wide {
            include_str!("wide/screen.txt")
        } else {
            include_str!("summary.txt")
        }
    }

    fn screen(&self, is_wide: bool) -> impl Serialize {
        if is_wide {
            StatusScreen::Wide(Box::new(WideScreen::new(self)))
        } else {
            StatusScreen::Summary(Box::new(StatusSummary::new(self)))
        }
    }
}
