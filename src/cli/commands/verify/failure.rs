//! The result of a look at the test pods, and the causes for which a test fails.

use std::time::Duration;

use serde::Serialize;
use tokio::time::Instant;

use crate::base::text::{one_line, shorten};

/// The longest text of a failure, in bytes. It can quote the cluster.
const MAX_TEXT_BYTES: usize = 2048;

/// The cause of a failure. Scripts can rely on the names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum FailureCause {
    UserspaceDriver,
    ResourceNotOffered,
    NoFreeVf,
    Unschedulable,
    PodRejected,
    ImagePullFailed,
    CniError,
    ImageWithoutProbe,
    ProbeFailed,
    NetworkNotAttached,
    NoAddress,
    DuplicateAddress,
    NoLink,
    NoAnswer,
    MtuMismatch,
    MtuNotCarried,
    Timeout,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct TestFailure {
    pub(super) cause: FailureCause,
    pub(super) what: String,
    pub(super) remedy: String,
}

impl FailureCause {
    pub(super) fn with(self, what: impl AsRef<str>, remedy: impl Into<String>) -> TestFailure {
        TestFailure {
            cause: self,
            what: shorten(&one_line(what.as_ref()), MAX_TEXT_BYTES).into_owned(),
            remedy: remedy.into(),
        }
    }
}

/// The first of several failures in a row with the same cause. Their messages differ, for example
/// in the ID of the sandbox, so the progress shows only this one.
pub(super) struct LastingFailure {
    cause: FailureCause,
    pub(super) since: Instant,
    pub(super) what: String,
}

impl LastingFailure {
    /// Replaces `known` if the failure has another cause.
    pub(super) fn follow<'a>(known: &'a mut Option<Self>, failure: &TestFailure) -> &'a Self {
        known.take_if(|known| known.cause != failure.cause);
        known.get_or_insert_with(|| Self {
            cause: failure.cause,
            since: Instant::now(),
            what: failure.what.clone(),
        })
    }
}

/// The state of a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TestVerdict {
    /// Contains the step that has not ended.
    Waiting(String),
    /// The test fails unless the state changes within this time.
    Failing(TestFailure, Duration),
    Failed(TestFailure),
    Passed,
}
