//! The mistakes in files, for the commands that print them beside their own result.

use anyhow::{Result, anyhow, bail};

use super::CheckedObject;
use crate::cli::output::{print_error, print_warning};

/// The findings about files that the cluster stores.
#[derive(Debug, Default)]
pub(crate) struct FileFindings {
    pub(crate) warnings: Vec<String>,
    /// One text for each invalid object that no webhook denies.
    pub(crate) errors: Vec<String>,
}

impl FileFindings {
    pub(crate) fn print_warnings(&self) {
        self.warnings.iter().for_each(print_warning);
    }

    /// Fails if an object is invalid. A command prints its result first.
    pub(crate) fn require_valid(&self) -> Result<()> {
        let Some((last, others)) = self.errors.split_last() else {
            return Ok(());
        };
        for error in others {
            print_error(&anyhow!("{error}"));
        }
        bail!("{last}")
    }
}

/// Returns the errors of an object, and what an apply does despite them.
pub(crate) fn describe_denial(denied: &CheckedObject, has_others: bool) -> String {
    let CheckedObject {
        source, kind, name, ..
    } = denied;
    let errors: Vec<String> = denied.errors.iter().map(ToString::to_string).collect();
    let errors = errors.join("; ");
    if let Some(gap) = denied.gap {
        return format!("{source}: {gap}: {kind} {name}: {errors}");
    }
    let others = if has_others {
        ". kubectl still applies the other objects"
    } else {
        ""
    };
    format!("{source}: the cluster would deny {kind} {name}: {errors}{others}")
}
