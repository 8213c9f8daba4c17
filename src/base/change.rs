//! The outcome of an operation that may change something.

/// Says if an operation has changed its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChangeOutcome {
    Changed,
    Unchanged,
}

impl ChangeOutcome {
    pub fn from_changed(is_changed: bool) -> Self {
        if is_changed {
            Self::Changed
        } else {
            Self::Unchanged
        }
    }

    pub fn is_changed(self) -> bool {
        self == Self::Changed
    }
}
