//! The answer to a question, with the fields on which it is based and the next command.

use std::fmt::Display;

use serde::Serialize;

use crate::base::text::{MAX_LINE, one_line, shorten};

/// The longest answer, in bytes. It can contain text from the cluster.
const MAX_TEXT_BYTES: usize = 1024;
/// The longest message of another program, in bytes. The kubelet and Multus put long prefixes
/// before the cause.
pub(super) const MAX_MESSAGE: usize = 16 << 10;
/// The most fields that an answer names.
pub(super) const MAX_EVIDENCE: usize = 10;

/// The answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Explanation {
    /// False if the answer only informs.
    pub(crate) is_problem: bool,
    pub(crate) text: String,
    /// The fields on which the answer is based.
    pub(crate) evidence: Vec<Evidence>,
    /// The next command.
    pub(crate) next: String,
    /// The reason why the object is not ready yet. A report without problems ends with it.
    #[serde(skip)]
    pub(crate) wait: Option<String>,
}

/// A field of an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Evidence {
    /// Kind and name.
    object: String,
    field: String,
    value: String,
}

impl Explanation {
    /// Explains what is wrong.
    pub(crate) fn problem(text: &str, evidence: Vec<Evidence>, next: String) -> Self {
        Self::new(true, text, evidence, next)
    }

    /// Explains something that is not wrong.
    pub(crate) fn information(text: &str, evidence: Vec<Evidence>, next: String) -> Self {
        Self::new(false, text, evidence, next)
    }

    /// Explains something that is wrong only in some cases.
    pub(crate) fn new(
        is_problem: bool,
        text: &str,
        mut evidence: Vec<Evidence>,
        next: String,
    ) -> Self {
        evidence.truncate(MAX_EVIDENCE);
        Self {
            is_problem,
            text: shorten(&one_line(text), MAX_TEXT_BYTES).into_owned(),
            evidence,
            next,
            wait: None,
        }
    }

    /// Marks the answer as a reason why the object is not ready yet.
    pub(crate) fn with_wait(mut self, wait: &str) -> Self {
        self.wait = Some(shorten(&one_line(wait), MAX_TEXT_BYTES).into_owned());
        self
    }
}

impl Evidence {
    /// Quotes the whole message of another program, because the cause can be anywhere in it.
    pub(crate) fn message(object: &str, field: &str, message: &str) -> Self {
        Self {
            value: shorten(&one_line(message), MAX_MESSAGE).into_owned(),
            ..Self::new(object, field, "")
        }
    }

    pub(crate) fn new(object: &str, field: &str, value: impl Display) -> Self {
        let short = |text: &str| shorten(&one_line(text), MAX_LINE).into_owned();
        Self {
            object: short(object),
            field: short(field),
            value: short(&value.to_string()),
        }
    }
}
